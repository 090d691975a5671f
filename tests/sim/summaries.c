#include "tests/sim/summaries.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/batch/compress.h"
#include "engine/batch/record.h"
#include "engine/log/recover/judge.h"
#include "engine/log/summary.h"

enum { PLAIN_MAX = 4 << 20, SLICE = 64 << 10 };

struct keys {
    struct sim_host *host;
    int64_t from, upto;
    int64_t *v; // hashes
    uint32_t n, cap;
    struct decompress_ctx unpack;
};

static void add_batch(struct keys *k, const uint8_t *p, const struct batch_info *b)
{
    static uint8_t plain[PLAIN_MAX + SLICE];
    struct decompressor d;
    struct record_iter it;
    struct record r;
    size_t n = 0;
    if (decompressor_init(&d, &k->unpack, batch_attr_codec(b->attributes), p + BATCH_RECORDS,
                          b->size - BATCH_RECORDS, PLAIN_MAX))
        return;
    for (ssize_t got; (got = decompressor_next(&d, plain + n, SLICE)) > 0;)
        n += (size_t)got;
    decompressor_destroy(&d);
    record_iter_init(&it, plain, n, b->record_count);
    while (record_iter_next(&it, &r) > 0) {
        int64_t offset = b->base_offset + r.offset_delta;
        if (r.key.len < 0 || offset < k->from || offset >= k->upto)
            continue;
        MUST_ROOM(k->v, k->n, k->cap);
        k->v[k->n++] = (int64_t)sl_hash64(r.key.p, (size_t)r.key.len, 0);
    }
}

static void add_file(void *arg, const char *path, uint64_t size)
{
    struct keys *k = arg;
    struct batch_info b;
    if (strcmp(strrchr(path, '.') ? strrchr(path, '.') : "", ".log") != 0 ||
        strtoll(strrchr(path, '/') + 1, NULL, 10) >= k->upto)
        return;
    uint8_t *p = must_calloc(1, size + 1);
    int64_t n = sim_disk_read(k->host, path, 0, p, size);
    for (int64_t at = 0; at < n && !batch_parse(p + at, (size_t)(n - at), &b) && b.size <= n - at;
         at += b.size)
        if (!batch_info_is_control(&b) && batch_crc_ok(p + at))
            add_batch(k, p + at, &b);
    free(p);
}

void summaries_check_first_dirty(struct run *r, struct sim_host *host, const char *dir, const struct log *l,
                                 int64_t first_dirty)
{
    char path[SL_PATH_BYTES];
    struct keys k = {.host = host, .from = log_outline(l).start, .upto = first_dirty};
    if (first_dirty <= k.from)
        return;
    snprintf(path, sizeof(path), "%s/%s-%d", dir, log_topic(l), log_partition(l));
    sim_disk_walk(host, path, add_file, &k);
    sl_sort(k.v, k.n, sizeof(*k.v), sl_compare_i64);
    for (uint32_t i = 1; i < k.n; i++)
        if (k.v[i] == k.v[i - 1])
            run_fail(r, "%s counts as compacted up to %lld, but has a key twice there", path,
                     (long long)first_dirty);
    free(k.v);
    decompress_ctx_destroy(&k.unpack);
}

void summaries_check_recovered(struct run *r, struct sim_host *host, const char *dir, const struct log *l)
{
    if (log_outline(l).lacks_bytes)
        run_fail(r, "closed segments of %s-%d count as missing", log_topic(l), log_partition(l));
    summaries_check_first_dirty(r, host, dir, l, log_first_dirty(l));
}
