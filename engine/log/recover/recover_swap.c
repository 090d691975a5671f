// Compacted segments that upstream was about to put in the place of others when it ended. Its names differ from ours
// (compact_swap.c): <base>.log.cleaned while they are written, and <base>.log.swap, with their indexes, from the moment that
// they count. By then some of the old segments may be gone, so a start that passed over them would lose records.
//
// As upstream's own start does it (LogLoader, KAFKA-6264):
//   1. *.cleaned is removed. So is a *.swap whose base is not below the least *.cleaned: the swap that it belongs to, of one
//      segment into several, had not come to its end.
//   2. Segments from the least base of a .log.swap up to where the last one ends are removed.
//   3. What is called *.swap loses that ending, the log last: a crash before that comes here again.
#include "engine/log/recover/recover.h"

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/log/format/textfiles.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool recover_is_upstream_swap(const char *name)
{
    static const char *const kinds[] = {".index.", ".timeindex.", ".txnindex.", ".log."};
    if (file_name_offset(name) < 0)
        return false;
    const char *p = name + FILE_OFFSET_DIGITS;
    for (size_t i = 0; i < SL_ARRAY_LEN(kinds); i++) {
        size_t n = strlen(kinds[i]);
        if (!strncmp(p, kinds[i], n))
            return !strcmp(p + n, "cleaned") || !strcmp(p + n, "swap");
    }
    return false;
}

struct swaps {
    struct log *l;
    const struct sbuf *names; // each with its NUL
    int64_t cleaned;          // least base of a *.cleaned
    int64_t from, to;         // offsets that the swapped segments stand for
    uint32_t n;               // of .log.swap files that count
};

// Calls fn for each of the names that ends so. `suffix` is what follows the base and its dot.
static int each(struct swaps *x, const char *end,
                int (*fn)(struct swaps *x, int64_t base, const char *suffix))
{
    int rc = 0;
    for (size_t at = 0; !rc && at < x->names->len; at += strlen(x->names->data + at) + 1) {
        const char *name = x->names->data + at;
        if (recover_is_upstream_swap(name) && strstr(name, end))
            rc = fn(x, file_name_offset(name), name + FILE_OFFSET_DIGITS + 1);
    }
    return rc == -ENOENT ? 0 : rc;
}

static int on_cleaned(struct swaps *x, int64_t base, const char *suffix)
{
    x->cleaned = SL_MIN(x->cleaned, base);
    return 0;
}

static int drop_incomplete(struct swaps *x, int64_t base, const char *suffix)
{
    return base >= x->cleaned ? recover_unlink(x->l, base, suffix) : 0;
}

// The offset behind the last batch of a file. Everything in it was synced before it got its name; where a batch's header
// does not hold all the same, the segment ends, as it will when the log is read.
static int find_end(struct log *l, const char *path, int64_t base, int64_t *end)
{
    struct io_stat st;
    struct batch_info b;
    int rc = fio_stat(path, &st);
    if (rc)
        return rc;
    struct segment *s = segment_new(&l->home, base);
    if (!s)
        return -ENOMEM;
    struct segment_scan sc = {.seg = s};
    *end = base;
    segment_set_on_disk(s, (uint32_t)SL_MIN(st.size, (uint64_t)UINT32_MAX));
    s->file = fio_open(path, IO_RDONLY | IO_DIRECT, 0);
    rc = s->file < 0 ? (int)s->file : 0;
    for (uint32_t pos = 0; !rc && pos < s->size && !(rc = segment_scan_header(&sc, pos, &b)); pos += b.size)
        *end = batch_info_last_offset(&b) + 1;
    if (s->file >= 0)
        (void)fio_close(s->file);
    s->file = -1;
    free(sc.buf);
    segment_free(s);
    return rc == -EBADMSG ? 0 : rc;
}

static int on_swap(struct swaps *x, int64_t base, const char *suffix)
{
    char path[SL_PATH_BYTES];
    int64_t end;
    if (base >= x->cleaned)
        return 0;
    text_segment_path(path, sizeof(path), x->l->dir, base, suffix);
    int rc = find_end(x->l, path, base, &end);
    x->from = SL_MIN(x->from, base);
    x->to = SL_MAX(x->to, rc ? base : end);
    x->n++;
    return rc;
}

static int drop_replaced(struct swaps *x)
{
    struct recover_dir d = {0};
    int rc = x->n ? recover_list(x->l->dir, &d) : 0;
    for (uint32_t i = 0; i < d.logs.n && !rc; i++)
        if (d.logs.v[i] >= x->from && d.logs.v[i] < x->to)
            rc = recover_unlink_segment(x->l, d.logs.v[i]);
    recover_dir_free(&d);
    return rc ? rc : fio_sync_dir(x->l->dir);
}

static int give_name(struct swaps *x, int64_t base, const char *suffix)
{
    char path[SL_PATH_BYTES], to[SL_PATH_BYTES];
    text_segment_path(path, sizeof(path), x->l->dir, base, suffix);
    snprintf(to, sizeof(to), "%.*s", (int)(strlen(path) - strlen(".swap")), path);
    int rc = fio_rename(path, to);
    return rc == -ENOENT ? 0 : rc; // it was dropped above
}

static int name_others(struct swaps *x, int64_t base, const char *suffix)
{
    return !strcmp(suffix, "log.swap") ? 0 : give_name(x, base, suffix);
}

int recover_upstream_swaps(struct log *l, const struct sbuf *names)
{
    struct swaps x = {.l = l, .names = names, .cleaned = INT64_MAX, .from = INT64_MAX};
    int rc = each(&x, "cleaned", on_cleaned);
    // The swaps go before what tells that they do not count.
    if (!rc)
        rc = each(&x, "swap", drop_incomplete);
    if (!rc)
        rc = fio_sync_dir(l->dir);
    if (!rc)
        rc = each(&x, "cleaned", drop_incomplete);
    if (!rc)
        rc = each(&x, "log.swap", on_swap);
    if (!rc && x.n)
        rc = log_aborted_doubt(l, x.from, SL_MAX(x.to, x.from + 1), "Kafka's compaction was interrupted");
    if (!rc)
        rc = drop_replaced(&x);
    if (!rc)
        rc = each(&x, "swap", name_others);
    if (!rc)
        rc = each(&x, "log.swap", give_name);
    if (!rc && x.n)
        sl_log(SL_INFO, "log",
               "%s: a compaction that upstream had begun is ended: %u segments for offsets %lld to %lld",
               l->dir, x.n, (long long)x.from, (long long)x.to);
    return rc;
}
