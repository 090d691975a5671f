// Reading the metadata log at boot: segment files and snapshots, batch by batch. The shard that will own the
// log does not run yet, which is why the files are read here.
#include "engine/meta/meta_private.h"

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/batch/record.h"
#include "engine/log/format/index.h"
#include "engine/log/format/textfiles.h"
#include "proto/gen/kraft_version_record.h"
#include "proto/gen/voters_record.h"

#include <errno.h>
#include <stdlib.h>

enum { READ_STEP = 1 << 20, BATCH_MAX = 64 << 20, INDEX_MAX = 16 << 20 };

struct reader {
    io_file f;
    uint8_t *buf;
    size_t at, len, cap; // the cursor in buf, and the bytes there
    uint64_t pos;        // of the cursor in the file
    bool eof;
};

// Makes `need` bytes follow the cursor, unless the file ends first. The part of a batch at the buffer's end is read again.
static int reader_fill(struct reader *rd, size_t need)
{
    if (rd->len - rd->at >= need || rd->eof)
        return 0;
    rd->at = rd->len = 0;
    if (need > rd->cap) {
        size_t cap = SL_MAX(need, (size_t)READ_STEP);
        uint8_t *p = realloc(rd->buf, cap);
        if (!p)
            return -ENOMEM;
        rd->buf = p;
        rd->cap = cap;
    }
    while (rd->len < need && !rd->eof) {
        int n = fio_read(rd->f, rd->buf + rd->len, rd->cap - rd->len, rd->pos + rd->len);
        if (n < 0)
            return n;
        rd->len += (size_t)n;
        rd->eof = n == 0;
    }
    return 0;
}

// The batch at the cursor. 1: *b is filled; 0: the end of the file.
static int reader_batch(struct reader *rd, struct batch_info *b)
{
    int rc = reader_fill(rd, BATCH_HEADER_SIZE);
    if (rc || rd->at == rd->len)
        return rc;
    rc = batch_parse(rd->buf + rd->at, rd->len - rd->at, b);
    if (rc == -EAGAIN && rd->len - rd->at >= BATCH_HEADER_SIZE) {
        if (b->size > BATCH_MAX)
            return -EBADMSG;
        rc = reader_fill(rd, b->size);
        rc = rc ? rc : batch_parse(rd->buf + rd->at, rd->len - rd->at, b);
    }
    if (rc)
        return rc == -EAGAIN ? -EBADMSG : rc;
    return batch_crc_ok(rd->buf + rd->at) ? 1 : -EBADMSG;
}

static void reader_next(struct reader *rd, const struct batch_info *b)
{
    rd->at += b->size;
    rd->pos += b->size;
}

static void reader_seek(struct reader *rd, uint64_t pos)
{
    rd->pos = pos;
    rd->at = rd->len = 0;
    rd->eof = false;
}

static int reader_open(struct reader *rd, const char *path)
{
    *rd = (struct reader){0};
    rd->f = fio_open(path, IO_RDONLY, 0);
    return rd->f < 0 ? rd->f : 0;
}

// A segment of a log, and the first offset that is wanted of it.
struct segment_from {
    const char *dir;
    int64_t base, from;
};

struct offset_position replay_index_hint(const char *dir, int64_t base, int64_t offset)
{
    char path[SL_PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t n = 0;
    struct offset_index index;
    struct offset_position hit = {0};
    text_segment_path(path, sizeof(path), dir, base, "index");
    offset_index_init(&index, base, INDEX_MAX);
    if (!fio_read_file(path, INDEX_MAX, &bytes, &n) && !offset_index_load(&index, bytes, n, UINT32_MAX))
        hit = offset_index_lookup(&index, offset);
    offset_index_destroy(&index);
    free(bytes);
    return hit;
}

// Skips what a snapshot holds. The index is a hint (S10): its entry counts only if the batch there is the one that it names.
static void reader_skip(struct reader *rd, const struct segment_from *seg)
{
    struct batch_info b;
    if (seg->from <= seg->base)
        return;
    struct offset_position hit = replay_index_hint(seg->dir, seg->base, seg->from);
    reader_seek(rd, hit.position);
    if (hit.position && (reader_batch(rd, &b) != 1 || !batch_info_holds(&b, hit.offset)))
        reader_seek(rd, 0);
}

static int reader_close(struct reader *rd, int rc)
{
    int e = fio_close(rd->f);
    free(rd->buf);
    return rc ? rc : e;
}

// ---- records of a batch -----------------------------------------------------------------------------------
struct sink {
    struct meta *m;
    struct replay_peek *peek; // only look, instead of applying; then `m` is NULL
    bool only_control;        // skip the data records
    int64_t end;              // of the last batch
    bool after_loss;          // skip the records that do not fit the state
    char *err;
    size_t cap;
};

static int on_voters(struct sink *s, const struct record *r)
{
    struct kp_voters_record v;
    arena_reset(&s->m->decode);
    if (kp_voters_record_decode(&v, r->value.p, (size_t)SL_MAX(r->value.len, 0), 0, &s->m->decode) < 0)
        return sl_fail(s->err, s->cap, -EUCLEAN, "a KRaftVoters record cannot be decoded");
    if (v.voters_n != 1 || v.voters[0].voter_id != s->m->id.node_id)
        return sl_fail(s->err, s->cap, -EPROTONOSUPPORT, META_OF_CLUSTER, s->m->dir);
    return 0;
}

static int on_kraft_version(struct sink *s, const struct record *r)
{
    struct kp_kraft_version_record k;
    struct arena a;
    arena_init(&a, 0);
    int64_t rc = kp_kraft_version_record_decode(&k, r->value.p, (size_t)SL_MAX(r->value.len, 0), 0, &a);
    arena_free(&a);
    if (rc < 0 || k.kraft_version < 0)
        return sl_fail(s->err, s->cap, -EUCLEAN, "a KRaftVersion record cannot be decoded");
    *(s->peek ? &s->peek->kraft_version : &s->m->kraft_version) = k.kraft_version;
    return features_check_level(KP_STR_LIT("kraft.version"), k.kraft_version, s->err, s->cap);
}

static int on_control(struct sink *s, const struct record *r)
{
    switch (record_control_type(r->key)) {
    case RECORD_CONTROL_KRAFT_VERSION:
        return on_kraft_version(s, r);
    case RECORD_CONTROL_KRAFT_VOTERS:
        return s->peek ? 0 : on_voters(s, r);
    default:
        return 0;
    }
}

static int on_batch(struct sink *s, const uint8_t *p, const struct batch_info *b, int64_t from)
{
    struct record_iter it;
    struct record r;
    int rc;
    if (batch_attr_codec(b->attributes) != BATCH_CODEC_NONE)
        return sl_fail(s->err, s->cap, -EPROTONOSUPPORT, "a compressed metadata batch at offset %lld",
                       (long long)b->base_offset);
    s->end = batch_info_last_offset(b) + 1;
    record_iter_init(&it, p + BATCH_RECORDS, b->size - BATCH_RECORDS, b->record_count);
    while ((rc = record_iter_next(&it, &r)) > 0) {
        int64_t offset = b->base_offset + r.offset_delta;
        if (offset < from || (s->only_control && !batch_info_is_control(b)))
            continue;
        if (batch_info_is_control(b))
            rc = on_control(s, &r);
        else if (s->peek)
            rc = s->peek->visit(s->peek->arg, r.value.p, (size_t)SL_MAX(r.value.len, 0));
        else
            rc = meta_apply(s->m, offset, r.value.p, (size_t)SL_MAX(r.value.len, 0), s->err, s->cap);
        if (rc == -EUCLEAN && s->after_loss)
            s->err[0] = 0;
        else if (rc)
            return rc;
    }
    return rc == -EBADMSG ? sl_fail(s->err, s->cap, -EUCLEAN, "a broken record in the batch at offset %lld",
                                    (long long)b->base_offset)
                          : rc;
}

int replay_batch(struct meta *m, const uint8_t *p, const struct batch_info *b, int64_t from, bool after_loss,
                 char *err, size_t cap)
{
    return on_batch(&(struct sink){.m = m, .after_loss = after_loss, .err = err, .cap = cap}, p, b, from);
}

// `seg`: NULL for a snapshot.
static int replay_file(struct sink *s, const char *path, const struct segment_from *seg)
{
    struct reader rd;
    struct batch_info b;
    int rc = reader_open(&rd, path);
    if (rc)
        return sl_fail(s->err, s->cap, rc, "%s: %s", path, strerror(-rc));
    if (seg)
        reader_skip(&rd, seg);
    while ((rc = reader_batch(&rd, &b)) == 1) {
        rc = on_batch(s, rd.buf + rd.at, &b, seg ? seg->from : INT64_MIN);
        if (rc)
            break;
        reader_next(&rd, &b);
    }
    if (rc == -EBADMSG)
        rc = sl_fail(s->err, s->cap, -EUCLEAN, "%s: no sound batch at position %llu", path,
                     (unsigned long long)rd.pos);
    return reader_close(&rd, rc);
}

int replay_snapshot(struct meta *m, const struct snapshot_id *id, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    snapshot_path(m->dir, id, path, sizeof(path));
    return replay_file(&(struct sink){.m = m, .only_control = !id->offset, .err = err, .cap = cap}, path,
                       NULL);
}

static int collect(void *recs, const uint8_t *p, size_t n)
{
    return recs_add_raw(recs, p, n);
}

int replay_bootstrap(struct meta *m, const char *path, char *err, size_t cap)
{
    struct replay_peek peek = {.visit = collect, .arg = &m->bootstrap};
    return replay_file(&(struct sink){.peek = &peek, .err = err, .cap = cap}, path, NULL);
}

// ---- the log's segments -----------------------------------------------------------------------------------
struct bases {
    int64_t *v;
    uint32_t n, cap;
};

int64_t replay_segment_base(const struct io_dirent *e)
{
    return e->is_dir ? -1 : file_segment_base(e->name);
}

static int add_base(void *arg, const struct io_dirent *e)
{
    struct bases *b = arg;
    int64_t base = replay_segment_base(e);
    if (base < 0)
        return 0;
    if (!VEC_ROOM(b->v, b->n, b->cap))
        return -ENOMEM;
    b->v[b->n++] = base;
    return 0;
}

static int list_bases(const char *dir, struct bases *b)
{
    int rc = fio_listdir(dir, add_base, b);
    if (b->n)
        qsort(b->v, b->n, sizeof(*b->v), sl_compare_i64);
    return rc;
}

int replay_peek_file(const char *path, struct replay_peek *peek)
{
    char err[128];
    return replay_file(&(struct sink){.peek = peek, .err = err, .cap = sizeof(err)}, path, NULL);
}

int replay_peek(const char *log_dir, struct replay_peek *peek)
{
    char dir[SL_DIR_BYTES], path[SL_PATH_BYTES], err[128];
    struct sink s = {.peek = peek, .err = err, .cap = sizeof(err)};
    struct snapshots all;
    struct bases b = {0};
    int64_t from = 0;
    int rc = snapshots_list(log_dir, &all);
    if (!rc && all.n) {
        from = all.v[all.n - 1].offset;
        snapshot_path(log_dir, &all.v[all.n - 1], path, sizeof(path));
        rc = replay_file(&s, path, NULL);
    }
    s.end = from;
    snapshots_free(&all);
    snprintf(dir, sizeof(dir), "%s/%s-0", log_dir, META_TOPIC_NAME);
    if (!rc)
        rc = list_bases(dir, &b);
    for (uint32_t i = 0; i < b.n && !rc; i++) {
        text_segment_path(path, sizeof(path), dir, b.v[i], "log");
        if (i + 1 == b.n || b.v[i + 1] > from)
            rc = replay_file(&s, path, &(struct segment_from){dir, b.v[i], from});
    }
    peek->end = SL_MAX(s.end, from);
    free(b.v);
    return rc;
}
