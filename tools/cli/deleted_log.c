// See deleted_log.h. The segments are walked twice: first for the transactions' outcomes and for what is missing, then for the records.
#include "tools/cli/deleted_log.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/base/bytes.h"
#include "engine/base/must.h"
#include "engine/base/table.h"
#include "engine/base/text.h"
#include "engine/batch/compress.h"
#include "engine/batch/legacy.h"
#include "engine/log/format/textfiles.h"
#include "tools/cli/logfile.h"
#include "tools/cli/progress.h"

enum { LEGACY_BYTES_MAX = 1 << 30, PARTITIONS_MAX = 1000000 };

// ---- the directory --------------------------------------------------------------------------------------------------------
// Of TOPIC-N, TOPIC-N.ID-delete or TOPIC-N.ID-stray, which may be a symbolic link; -1: it is no such name.
// `path` then ends with TOPIC.
static int32_t partition_of(const char *dir, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s", dir);
    for (size_t n = strlen(path); n && path[n - 1] == '/';)
        path[--n] = 0;
    char *dot = strrchr(path, '.');
    if (dot && (text_ends_with(path, "-delete") || text_ends_with(path, "-stray")))
        *dot = 0;
    char *dash = strrchr(path, '-');
    char *end = NULL;
    long n = dash && dash[1] >= '0' && dash[1] <= '9' ? strtol(dash + 1, &end, 10) : -1;
    if (n < 0 || n >= PARTITIONS_MAX || *end)
        return -1;
    *dash = 0;
    return (int32_t)n;
}

bool deleted_log_is_of(const struct deleted_log *l, const char *topic)
{
    enum { WHOLE_BYTES = 200 }; // a deletion may shorten a longer name
    char path[PATH_MAX];
    (void)partition_of(l->dir, path);
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    size_t n = strlen(name);
    return !strncmp(name, topic, n) && (!topic[n] || n >= WHOLE_BYTES);
}

static int open_in(const struct deleted_log *l, const char *name, struct logfile *f)
{
    char path[PATH_MAX];
    *f = (struct logfile){0};
    int n = snprintf(path, sizeof(path), "%s/%s", l->dir, name);
    int rc = n >= (int)sizeof(path) ? -ENAMETOOLONG : logfile_open(f, path);
    if (rc)
        f->len = 0;
    return rc;
}

static int by_offset(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a;
    int64_t y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

// Returns the segments' bytes.
static int64_t list_segments(struct cli *c, DIR *d, struct deleted_log *l)
{
    int64_t *bases = NULL;
    int64_t bytes = 0;
    uint32_t cap = 0;
    for (const struct dirent *e; (e = readdir(d));) {
        struct stat st;
        int64_t base = logfile_number(e->d_name, ".log");
        if (base < 0)
            continue;
        MUST_ROOM(bases, l->bases_n, cap);
        bases[l->bases_n++] = base;
        bytes += fstatat(dirfd(d), e->d_name, &st, 0) ? 0 : st.st_size;
    }
    l->bases = must_array(&c->arena, l->bases_n, sizeof(*bases));
    if (bases)
        qsort(memcpy(l->bases, bases, l->bases_n * sizeof(*bases)), l->bases_n, sizeof(*bases), by_offset);
    free(bases);
    return bytes;
}

static int64_t find_end(const struct deleted_log *l);

bool deleted_log_open(struct cli *c, const char *dir, struct deleted_log *out)
{
    struct logfile f;
    char path[PATH_MAX];
    DIR *d = opendir(dir);
    if (!d)
        return !cli_error(c, "%s: %s", dir, strerror(errno));
    *out = (struct deleted_log){.dir = dir, .partition = partition_of(dir, path)};
    int64_t bytes = list_segments(c, d, out);
    closedir(d);
    if (out->partition < 0)
        return !cli_error(c, "%s is not a partition's directory: its name must be TOPIC-N.ID-delete", dir);
    if (open_in(out, "partition.metadata", &f) || !f.len ||
        partition_metadata_parse((const char *)f.data, f.len, &out->topic_id))
        out->topic_id = (struct sl_uuid){0};
    logfile_close(&f);
    out->noted = !open_in(out, DELETED_FILE, &f) &&
                 !removed_file_parse((const char *)f.data, f.len, &out->note) &&
                 out->note.partitions <= PARTITIONS_MAX;
    logfile_close(&f);
    out->intact = out->noted && bytes == out->note.bytes && !out->note.gaps;
    out->end_known = out->noted && out->note.leader;
    int64_t first = out->bases_n ? out->bases[0] : 0;
    if (out->noted)
        return true;
    out->note = (struct removed_file){
        .log_start = first, .local_start = first, .high_watermark = INT64_MAX, .log_end = INT64_MAX};
    out->unnoted_end = find_end(out);
    return true;
}

void deleted_log_take_all(struct cli *c, struct deleted_log *l)
{
    if (l->note.high_watermark == l->note.log_end)
        return;
    cli_note(c, "partition %d: offsets %lld to %lld lay above the high watermark, and are copied too",
             l->partition, (long long)l->note.high_watermark, (long long)l->note.log_end - 1);
    l->note.high_watermark = l->note.log_end;
}

// ---- transactions ---------------------------------------------------------------------------------------------------------
enum outcome { OUTCOME_OPEN, OUTCOME_COMMITTED, OUTCOME_ABORTED, OUTCOME_UNKNOWN, OUTCOMES };

struct open_txn {
    int64_t producer_id;
    uint32_t number; // in walk.outcomes
    UT_hash_handle hh;
};

struct walk {
    struct cli *c; // NULL: nothing is reported
    const struct deleted_log *l;
    deleted_take_fn take;        // NULL in the first pass
    deleted_batch_fn take_batch; // may be NULL
    void *arg;
    bool stopped;
    bool changed;     // a file has shrunk
    int64_t next;     // the offset behind the last sound batch
    int64_t reached;  // the same, but not raised over what is lost
    bool damaged;     // bytes behind that batch could not be read
    uint64_t batches; // sound ones
    uint64_t unused;  // offsets between batches that had no record when the topic was deleted
    struct open_txn *open;
    uint8_t *outcomes; // of all transactions, by their first batches
    uint32_t outcomes_n, outcomes_cap, begun;
    uint64_t records[OUTCOMES];
    struct decompress_ctx ctx;
};

static void end_txn(struct walk *w, struct open_txn *t, enum outcome outcome)
{
    if (!w->take)
        w->outcomes[t->number] = (uint8_t)outcome;
    free(t);
}

static void end_txns(struct walk *w, enum outcome outcome)
{
    struct open_txn *next = w->open;
    HASH_CLEAR(hh, w->open);
    for (struct open_txn *t; (t = next);) {
        next = t->hh.next;
        end_txn(w, t, outcome);
    }
}

static enum outcome outcome_of(int control_type)
{
    if (control_type == RECORD_CONTROL_COMMIT)
        return OUTCOME_COMMITTED;
    return control_type == RECORD_CONTROL_ABORT ? OUTCOME_ABORTED : OUTCOME_UNKNOWN;
}

// The outcome of the batch's transaction, which only the second pass knows.
static enum outcome follow_txn(struct walk *w, const uint8_t *batch, const struct batch_info *b)
{
    struct open_txn *t = NULL;
    HASH_FIND(hh, w->open, &b->producer_id, sizeof(b->producer_id), t);
    if (batch_info_is_control(b)) {
        if (t) {
            HASH_DEL(w->open, t);
            end_txn(w, t, outcome_of(record_control_of(batch, b)));
        }
        return OUTCOME_UNKNOWN;
    }
    if (!t) {
        t = must_calloc(1, sizeof(*t));
        *t = (struct open_txn){.producer_id = b->producer_id, .number = w->begun++};
        HASH_ADD(hh, w->open, producer_id, sizeof(t->producer_id), t);
    }
    if (!w->take && t->number == w->outcomes_n) {
        MUST_ROOM(w->outcomes, w->outcomes_n, w->outcomes_cap);
        w->outcomes[w->outcomes_n++] = OUTCOME_OPEN;
    }
    return t->number < w->outcomes_n ? (enum outcome)w->outcomes[t->number] : OUTCOME_UNKNOWN;
}

// ---- batches --------------------------------------------------------------------------------------------------------------
static void missing(struct cli *c, const struct deleted_log *l, int64_t from, int64_t upto, const char *why)
{
    if (!c || from >= upto)
        return;
    progress_end();
    if (upto == INT64_MAX)
        cli_error(c, "partition %d: offsets from %lld on are missing: %s", l->partition, (long long)from,
                  why);
    else
        cli_error(c, "partition %d: offsets %lld to %lld are missing: %s", l->partition, (long long)from,
                  (long long)upto - 1, why);
}

// Nothing sound lies between the last batch and `offset`. `boundary`: a file ends or begins there. What is lost may have had
// markers, so a producer's next one may be that of a later transaction.
static void reach(struct walk *w, int64_t offset, bool boundary)
{
    const struct removed_file *note = &w->l->note;
    int64_t from = SL_MAX(w->next, note->local_start);
    int64_t upto = SL_MIN(offset, note->high_watermark);
    bool lost = w->damaged || note->gaps || (boundary && !w->l->intact);
    if (lost && w->next < upto)
        end_txns(w, OUTCOME_UNKNOWN);
    if (lost && !w->take)
        missing(w->c, w->l, from, upto, w->damaged ? "their segment is damaged" : "no segment has them");
    if (!lost && from < upto)
        w->unused += (uint64_t)(upto - from);
    w->next = SL_MAX(w->next, offset);
    w->damaged = false;
}

static void take_records(struct walk *w, const uint8_t *batch, const struct batch_info *b,
                         enum outcome outcome)
{
    uint8_t *plain = NULL;
    size_t n = b->size - BATCH_HEADER_SIZE;
    struct record_iter it;
    struct record r;
    int64_t next = b->base_offset;
    uint64_t before = w->records[OUTCOME_COMMITTED];
    int rc = batch_attr_codec(b->attributes) && b->record_count ? log_inflate(batch, b, &plain, &n) : 0;
    record_iter_init(&it, plain ? plain : batch + BATCH_RECORDS, n, b->record_count);
    while (rc >= 0 && b->record_count && !w->stopped && (rc = record_iter_next(&it, &r)) == 1) {
        int64_t offset = b->base_offset + SL_MIN(SL_MAX(r.offset_delta, 0), b->last_offset_delta);
        int64_t created = (int64_t)((uint64_t)b->base_timestamp + (uint64_t)r.timestamp_delta);
        next = offset + 1;
        if (offset < w->l->note.log_start || offset >= w->l->note.high_watermark)
            continue;
        w->records[outcome]++;
        if (outcome == OUTCOME_COMMITTED)
            w->stopped =
                !w->take(w->arg, batch_attr_codec(b->attributes),
                         b->attributes & BATCH_ATTR_LOG_APPEND_TIME ? b->max_timestamp : created, &r);
    }
    if (rc < 0)
        missing(w->c, w->l, w->take_batch ? b->base_offset : next, batch_info_last_offset(b) + 1,
                "their batch cannot be decoded");
    else if (w->take_batch && w->records[OUTCOME_COMMITTED] > before)
        w->stopped = !w->take_batch(w->arg, batch, b);
    free(plain);
}

// The CRC does not cover the offsets, so they have to lie between the last batch and `limit`. False: they do not.
static bool visit(struct walk *w, const uint8_t *batch, const struct batch_info *b, int64_t limit)
{
    if (b->base_offset < w->next || b->last_offset_delta < 0 ||
        b->last_offset_delta >= limit - b->base_offset)
        return false;
    reach(w, b->base_offset, false);
    w->reached = w->next = batch_info_last_offset(b) + 1;
    w->batches++;
    if (b->base_offset >= w->l->note.high_watermark)
        return true;
    enum outcome outcome = batch_info_is_transactional(b) ? follow_txn(w, batch, b) : OUTCOME_COMMITTED;
    if (w->take && !batch_info_is_control(b))
        take_records(w, batch, b, outcome);
    return true;
}

static bool visit_legacy(struct walk *w, const uint8_t *message, int64_t limit)
{
    const struct legacy_unpack how = {.ctx = &w->ctx, .limit = LEGACY_BYTES_MAX};
    struct batch_info b;
    uint8_t *batch = NULL;
    size_t cap = 0;
    bool sound = !legacy_to_batch(&how, message, &batch, &cap) &&
                 !batch_parse(batch, batch_size(batch), &b) && visit(w, batch, &b, limit);
    free(batch);
    return sound;
}

// Reads the next batch into *p, which has *cap bytes. `left`: bytes up to the end of the file. False: no whole batch is there.
static bool read_batch(FILE *f, size_t left, uint8_t **p, size_t *cap, struct batch_info *b)
{
    uint8_t head[sizeof(int64_t) + sizeof(int32_t)]; // the offset, and the length of the rest
    if (left < sizeof(head) || fread(head, sizeof(head), 1, f) != 1)
        return false;
    size_t rest = be32_load(head + sizeof(int64_t));
    if (rest > left - sizeof(head))
        return false;
    if (!*p || sizeof(head) + rest > *cap) {
        free(*p);
        *cap = sizeof(head) + rest;
        *p = must_calloc(1, *cap);
    }
    memcpy(*p, head, sizeof(head));
    return fread(*p + sizeof(head), 1, rest, f) == rest && !stored_parse(*p, sizeof(head) + rest, b);
}

// A damaged batch is skipped by its length. No batch is searched for, since a record's value may look like one.
static void walk_batches(struct walk *w, FILE *f, size_t len, int64_t limit)
{
    struct batch_info b;
    uint8_t *p = NULL;
    size_t cap = 0;
    size_t at = 0;
    for (; at < len && !w->stopped && read_batch(f, len - at, &p, &cap, &b); at += b.size)
        if (!stored_crc_ok(p) ||
            !(b.magic < BATCH_MAGIC_V2 ? visit_legacy(w, p, limit) : visit(w, p, &b, limit)))
            w->damaged = true;
    free(p);
    w->changed |= feof(f) != 0;
    if (limit == INT64_MAX && !fseeko(f, (off_t)at, SEEK_SET))
        while (at < len && !getc(f)) // space that was allocated ahead
            at++;
    w->damaged |= at < len;
}

// The file is not mapped, because a broker may truncate it meanwhile, which would raise SIGBUS.
static void walk_file(struct walk *w, int64_t base, int64_t limit)
{
    char path[PATH_MAX];
    struct stat st;
    int n = snprintf(path, sizeof(path), "%s/%020lld.log", w->l->dir, (long long)base);
    errno = ENAMETOOLONG;
    FILE *f = n < (int)sizeof(path) ? fopen(path, "re") : NULL;
    bool opened = f && !fstat(fileno(f), &st);
    int64_t end = opened ? logfile_segment_end(fileno(f), path, base, (size_t)st.st_size) : 0;
    if (end < 0) {
        errno = (int)-end;
        opened = false;
    }
    if (opened)
        walk_batches(w, f, (size_t)end, limit);
    if (!opened || ferror(f)) {
        w->damaged = true;
        if (w->c)
            cli_error(w->c, "%s: %s", path, strerror(errno));
    }
    if (f)
        (void)fclose(f);
}

static void walk(struct walk *w)
{
    const struct deleted_log *l = w->l;
    w->next = l->bases_n ? SL_MIN(l->bases[0], l->note.local_start) : l->note.local_start;
    w->batches = w->unused = w->begun = 0;
    w->damaged = false;
    for (uint32_t i = 0; i < l->bases_n && !w->stopped; i++) {
        reach(w, l->bases[i], true);
        walk_file(w, l->bases[i], i + 1 < l->bases_n ? l->bases[i + 1] : l->note.log_end);
    }
    if (l->noted || w->damaged)
        reach(w, l->note.log_end, true);
    end_txns(w, OUTCOME_OPEN);
}

static int64_t find_end(const struct deleted_log *l)
{
    struct walk w = {.l = l};
    walk(&w);
    free(w.outcomes);
    decompress_ctx_destroy(&w.ctx);
    return SL_MAX(w.reached, l->bases_n ? l->bases[l->bases_n - 1] : 0);
}

void deleted_log_preview(const struct deleted_log *l, deleted_take_fn take, void *arg)
{
    struct walk w = {.l = l, .arg = arg};
    walk(&w);
    w.take = take;
    walk(&w);
    free(w.outcomes);
    decompress_ctx_destroy(&w.ctx);
}

static void say_bounds(struct cli *c, const struct deleted_log *l)
{
    const struct removed_file *note = &l->note;
    if (!l->noted)
        cli_error(c,
                  "partition %d: %s has no sound " DELETED_FILE ": the newest records may be missing, and "
                  "trimmed or uncommitted ones may be copied",
                  l->partition, l->dir);
    else if (!l->end_known)
        cli_error(c,
                  "partition %d: the end at offset %lld is unverified, because %s is not the leader's "
                  "directory: the leader's may have more",
                  l->partition, (long long)note->high_watermark, l->dir);
    if (note->log_start)
        cli_note(c, "partition %d: offsets below %lld had been deleted before the topic was", l->partition,
                 (long long)note->log_start);
    missing(c, l, note->log_start, note->local_start, "they were only in the remote store");
    missing(c, l, note->high_watermark, note->log_end,
            "they lay above this replica's high watermark; the leader's directory may have more, and "
            "--above-watermark copies them");
}

static struct deleted_counts read_log(struct cli *c, const struct deleted_log *l, deleted_take_fn take,
                                      deleted_batch_fn take_batch, void *arg)
{
    struct walk w = {.c = c, .l = l, .take_batch = take_batch};
    progress_end();
    say_bounds(c, l);
    walk(&w);
    uint64_t batches = w.batches;
    if (w.unused)
        cli_note(
            c,
            "partition %d: the log had gaps of %llu offsets before it was deleted, as compaction leaves them",
            l->partition, (unsigned long long)w.unused);
    w.take = take;
    w.arg = arg;
    walk(&w);
    progress_end();
    if (w.changed || (!w.stopped && w.batches != batches))
        cli_error(c, "partition %d: %s changed while it was read: move it out of the log directory first",
                  l->partition, l->dir);
    if (w.records[OUTCOME_UNKNOWN])
        cli_error(
            c, "partition %d: %llu records are left out, because the outcome of their transactions is lost",
            l->partition, (unsigned long long)w.records[OUTCOME_UNKNOWN]);
    free(w.outcomes);
    decompress_ctx_destroy(&w.ctx);
    return (struct deleted_counts){w.records[OUTCOME_COMMITTED], w.records[OUTCOME_ABORTED],
                                   w.records[OUTCOME_OPEN]};
}

struct deleted_counts deleted_log_read(struct cli *c, const struct deleted_log *l, deleted_take_fn take,
                                       void *arg)
{
    return read_log(c, l, take, NULL, arg);
}

static bool only_count(void *arg, unsigned codec, int64_t timestamp, const struct record *r)
{
    (void)arg, (void)codec, (void)timestamp, (void)r;
    return true;
}

struct deleted_counts deleted_log_read_batches(struct cli *c, const struct deleted_log *l,
                                               deleted_batch_fn take, void *arg)
{
    return read_log(c, l, only_count, take, arg);
}
