/* The partitions of a log directory. Where the journals of an unclean stop know a log, its segments are checked as the next
 * start will leave them: with the journals' bytes laid over the files, up to the end that the journals say. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/base/file_names.h"
#include "engine/base/sort.h"
#include "engine/base/text.h"
#include "engine/log/format/producer_state.h"
#include "engine/base/vec.h"
#include "engine/io/fiber.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/format/tier_file.h"
#include "engine/meta/meta.h"
#include "tools/sluice/log_check.h"

struct bases {
    int64_t *v;
    size_t n, cap;
};

static bool add_base(struct bases *x, int64_t base)
{
    if (!VEC_ROOM(x->v, x->n, x->cap))
        return false;
    x->v[x->n++] = base;
    return true;
}

static void check_producers(struct check_log *l, const char *name)
{
    char path[SL_PATH_BYTES];
    struct logfile f;
    struct producer_state s;
    snprintf(path, sizeof(path), "%.1300s/%.60s", l->path, name);
    int rc = logfile_open(&f, path);
    producer_state_init(&s, 0);
    if (!rc)
        rc = producer_state_snapshot_load(&s, f.data, f.len, f.base_offset, 0, INT64_MAX);
    producer_state_destroy(&s);
    logfile_close(&f);
    if (rc)
        check_problem(l->c, path, "%s", rc == -EBADMSG ? "its length or CRC is wrong" : strerror(-rc));
}

static void check_tier_file(struct check_log *l)
{
    char path[SL_PATH_BYTES];
    struct logfile f;
    struct tier_file state;
    snprintf(path, sizeof(path), "%s/" TIER_FILE_NAME, l->path);
    int rc = logfile_open(&f, path);
    if (!rc)
        rc = tier_file_decode(f.data, f.len, &state);
    logfile_close(&f);
    if (rc)
        check_problem(l->c, path, "%s",
                      rc == -EBADMSG ? "damaged: the broker will take the log start from the remote store"
                                     : strerror(-rc));
}

static void list_files(struct check_log *l, struct bases *segments)
{
    DIR *d = opendir(l->path);
    if (!d) {
        check_problem(l->c, l->path, "%s", strerror(errno));
        return;
    }
    for (struct dirent *e; (e = readdir(d));) {
        int64_t base = logfile_number(e->d_name, ".log");
        if (base >= 0 && !add_base(segments, base))
            check_problem(l->c, l->path, "out of memory: not checked whole");
        if (logfile_number(e->d_name, ".snapshot") >= 0)
            check_producers(l, e->d_name);
        if (strcmp(e->d_name, TIER_FILE_NAME) == 0)
            check_tier_file(l);
    }
    closedir(d);
}

static bool has_base(const struct bases *x, int64_t base)
{
    for (size_t i = x->n; i-- > 0;)
        if (x->v[i] == base)
            return true;
    return false;
}

/* Segments whose file had no name of its own when the broker ended (engine/log/ahead.c): the journals hold all of them. */
static void list_unnamed(struct check_log *l, struct bases *segments)
{
    const struct store_log *sl = l->sl;
    for (uint32_t i = 0; sl && i < sl->entries_n; i++) {
        const struct jentry *e = &sl->entries[i].e;
        bool finished =
            e->segment_base < sl->settled || (sl->has_checkpoint && e->segment_base < sl->ckpt.segment_base);
        if (e->type != JE_BATCH || sl->entries[i].state_only || finished ||
            has_base(segments, e->segment_base))
            continue;
        if (!add_base(segments, e->segment_base))
            check_problem(l->c, l->path, "out of memory: not checked whole");
    }
}

/* Where the log's bytes in the segment end by checkpoint and entries; *settled: they do not concern it. */
static size_t known_end(const struct check_log *l, int64_t base, size_t file_len, bool *settled)
{
    const struct store_log *sl = l->sl;
    size_t end = 0;
    *settled = !sl || base < sl->settled || (sl->has_checkpoint && base < sl->ckpt.segment_base);
    if (*settled)
        return file_len;
    if (l->cut)
        return 0;
    if (sl->has_checkpoint && base == sl->ckpt.segment_base)
        end = sl->ckpt.end_position;
    for (uint32_t i = 0; i < sl->entries_n; i++) {
        const struct jentry *e = &sl->entries[i].e;
        if (e->type == JE_BATCH && e->segment_base == base)
            end = SL_MAX(end, (size_t)e->position + e->bytes);
    }
    return end;
}

/* Below which offset direct batches must hold. */
static int64_t confirmed_end(const struct store_log *sl)
{
    int64_t end = sl->has_checkpoint ? sl->ckpt.end_offset : 0;
    for (uint32_t i = 0; i < sl->entries_n; i++)
        if (sl->entries[i].e.type == JE_CONFIRMED)
            end = SL_MAX(end, sl->entries[i].e.last_offset);
    return end;
}

/* Lays the entry's bytes. False: it is a direct batch that does not hold. */
static bool lay_entry(const struct store_entry *se, uint8_t *p)
{
    const struct jentry *e = &se->e;
    uint32_t head, tail;
    if (e->flags & JE_INLINE) {
        memcpy(p + e->position, se->payload, e->bytes);
        return true;
    }
    if (e->type != JE_BATCH)
        return true;
    if (jentry_held_edges(e, &head, &tail)) {
        memcpy(p + e->position, se->payload, head);
        memcpy(p + e->position + e->bytes - tail, se->payload + head, tail);
    }
    return e->bytes >= BATCH_HEADER_SIZE && jentry_batch_ok(e, p + e->position);
}

/* The same for a direct batch that only a cache ring has whole. */
static bool lay_cached(struct check_log *l, const struct jentry *e, uint8_t *p)
{
    uint8_t *batch = NULL;
    if (store_read_cached(l->c->store, e, &batch))
        return false;
    memcpy(p + e->position, batch, e->bytes);
    free(batch);
    return true;
}

/* The segment's bytes as recovery will leave them, in new memory; *len is less where the log ends earlier. */
static uint8_t *lay_over(struct check_log *l, int64_t base, const struct logfile *f, size_t *len)
{
    uint8_t *p = calloc(1, *len + 1);
    int64_t confirmed = confirmed_end(l->sl);
    if (!p)
        return NULL;
    if (f->data) /* in a reused file, direct batches may follow blocks that only the journal has */
        memcpy(p, f->data, SL_MIN(*len, f->len + f->old_bytes));
    for (uint32_t i = 0; i < l->sl->entries_n && !l->cut; i++) {
        const struct store_entry *se = &l->sl->entries[i];
        const struct jentry *e = &se->e;
        bool bytes = (e->type == JE_BATCH || e->type == JE_PREFIX) && !se->state_only;
        if (!bytes || e->segment_base != base || (size_t)e->position + e->bytes > *len)
            continue;
        l->cut = !lay_entry(se, p) && e->last_offset >= confirmed && !lay_cached(l, e, p);
        if (l->cut)
            *len = e->position;
    }
    return p;
}

/* False: the rest of the log is not looked at. */
static bool check_segment(struct check_log *l, int64_t base, bool last)
{
    char path[SL_PATH_BYTES];
    struct logfile f;
    text_segment_path(path, sizeof(path), l->path, base, "log");
    int rc = logfile_open(&f, path);
    if (rc == -ENOENT && l->sl) {
        f = (struct logfile){0};
        rc = 0;
    }
    if (rc || base < l->end) {
        check_problem(l->c, path, "%s",
                      rc ? strerror(-rc) : "the segment begins below the end of the one before it");
        logfile_close(&f);
        return false;
    }
    struct check_segment s = {.log = l, .base = base, .data = f.data, .last = last};
    s.len = known_end(l, base, f.len, &s.settled);
    uint8_t *laid = s.settled ? NULL : lay_over(l, base, &f, &s.len);
    if (laid)
        s.data = laid;
    bool sound = s.settled || laid;
    if (!sound)
        check_problem(l->c, path, "out of memory: not checked");
    else if (l->c->kind == STORE_UPSTREAM && last)
        check_note(l->c, path, "may end in the middle of a batch after an unclean stop of Kafka");
    sound = sound && check_batches(&s);
    if (sound)
        check_txns(&s);
    if (sound && s.settled)
        check_indexes(&s);
    free(laid);
    logfile_close(&f);
    return sound;
}

static void load_epochs(struct check_log *l)
{
    char path[SL_PATH_BYTES];
    struct logfile f;
    snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", l->path);
    int rc = logfile_open(&f, path);
    if (!rc)
        rc = epoch_cache_parse(&l->epochs, (const char *)f.data, f.len);
    if (rc && rc != -ENOENT)
        check_problem(l->c, path, "%s", rc == -EBADMSG ? "cannot be parsed" : strerror(-rc));
    l->has_epochs = !rc && l->c->kind == STORE_CLEAN; /* behind the batches after an unclean stop */
    logfile_close(&f);
}

static bool load_identity(struct check_log *l, int32_t partition)
{
    char path[SL_PATH_BYTES];
    struct logfile f;
    struct sl_uuid id;
    snprintf(path, sizeof(path), "%s/partition.metadata", l->path);
    int rc = logfile_open(&f, path);
    if (!rc)
        rc = partition_metadata_parse((const char *)f.data, f.len, &id);
    logfile_close(&f);
    if (rc) {
        check_problem(l->c, path, "%s: the log has no topic id, and may not be served",
                      rc == -EBADMSG ? "cannot be parsed" : strerror(-rc));
        return false;
    }
    l->sl = l->c->kind == STORE_OURS ? store_find_log(l->c->store, &id, partition) : NULL;
    if (l->sl)
        l->sl->used = true;
    return true;
}

/* The recall of 0.2.0 named a segment after the log start, even inside of a batch. Returns the base that it has afterwards. */
static int64_t check_first_name(struct check_log *l, int64_t base)
{
    static const char *const suffixes[] = {"index", "timeindex", "txnindex", "log"};
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES];
    struct logfile f;
    struct batch_info b;
    text_segment_path(from, sizeof(from), l->path, base, "log");
    bool inside = !logfile_open(&f, from) && !batch_parse(f.data, f.len, &b) && batch_crc_ok(f.data) &&
                  b.base_offset >= 0 && b.base_offset < base && batch_info_holds(&b, base) &&
                  l->start >= base;
    logfile_close(&f);
    if (!inside || l->c->kind != STORE_CLEAN)
        return base;
    check_problem(l->c, from, "its first batch begins before the offset in its name: --repair renames it");
    int rc = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(suffixes) && l->c->repair && (!rc || rc == -ENOENT); i++) {
        text_segment_path(from, sizeof(from), l->path, base, suffixes[i]);
        text_segment_path(to, sizeof(to), l->path, b.base_offset, suffixes[i]);
        /* The entries of the first two are relative to the name. */
        rc = i < 2 ? fio_unlink(from, false) : fio_rename(from, to);
    }
    if (!l->c->repair || rc || fio_sync_dir(l->path))
        return base;
    check_note(l->c, to, "renamed after its first batch");
    l->c->repaired++;
    return b.base_offset;
}

void check_partition(struct check *c, const char *name, int32_t partition)
{
    struct check_log l = {.c = c, .last_epoch = -1};
    struct bases segments = {0};
    snprintf(l.path, sizeof(l.path), "%s/%s", c->dir, name);
    c->partitions++;
    if (!load_identity(&l, partition))
        return;
    load_epochs(&l);
    list_files(&l, &segments);
    list_unnamed(&l, &segments);
    if (segments.n)
        qsort(segments.v, segments.n, sizeof(int64_t), sl_compare_i64);
    char topic[TEXT_TOPIC_MAX + 1];
    snprintf(topic, sizeof(topic), "%.*s", (int)(strrchr(name, '-') - name), name);
    l.start = l.sl ? store_log_start(l.sl) : points_find(&c->starts, topic, partition);
    if (segments.n)
        segments.v[0] = check_first_name(&l, segments.v[0]);
    check_txns_begin(&l, segments.n ? segments.v[0] : 0);
    for (size_t i = 0; i < segments.n; i++) {
        if (!check_segment(&l, segments.v[i], i + 1 == segments.n))
            break;
    }
    if (l.sl && l.sl->has_checkpoint && l.end < l.sl->ckpt.end_offset &&
        l.sl->ckpt.log_start < l.sl->ckpt.end_offset)
        check_problem(c, l.path, "it ends at offset %" PRId64 ", and its checkpoint says %" PRId64, l.end,
                      l.sl->ckpt.end_offset);
    free(segments.v);
    txn_walk_end(&l.txns);
    epoch_cache_destroy(&l.epochs);
}

/* The partition number of a name like topic-12, or -1. */
static int32_t partition_of(const char *name)
{
    const char *dash = strrchr(name, '-');
    char *end;
    if (!dash || dash[1] < '0' || dash[1] > '9' || !topic_name_ok(name, (size_t)(dash - name)))
        return -1;
    long v = strtol(dash + 1, &end, 10);
    return *end || v > INT32_MAX ? -1 : (int32_t)v;
}

static bool is_directory(const struct check *c, const char *name)
{
    char path[SL_PATH_BYTES];
    struct stat st;
    snprintf(path, sizeof(path), "%s/%.255s", c->dir, name);
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static void check_entry(struct check *c, const char *name)
{
    char path[SL_PATH_BYTES];
    if (name[0] == '.' || !is_directory(c, name) || strcmp(name, JOURNAL_DIR) == 0 ||
        strcmp(name, TIER_OWN_DIR) == 0 || strcmp(name, META_TOPIC_NAME "-0") == 0)
        return;
    snprintf(path, sizeof(path), "%s/%s", c->dir, name);
    int32_t partition = partition_of(name);
    if (partition >= 0)
        check_partition(c, name, partition);
    else if (text_ends_with(name, "-delete") || text_ends_with(name, "-stray"))
        check_note(c, path, "put aside: not checked");
    else if (strcmp(name, RESCUE_DIR) == 0)
        check_note(c, path, "rescued topics: Sluice ignores it, but Kafka refuses to start beside it");
    else if (strcmp(name, "lost+found") == 0)
        check_note(c, path,
                   "belongs to the file system: Sluice ignores it, but Kafka refuses to start beside it");
    else
        check_problem(c, path, "not a partition's directory: Kafka refuses to start beside it");
}

void check_directory(struct check *c)
{
    struct dirent **names = NULL;
    (void)points_load(&c->starts, c->dir, LOG_STARTS_FILE);
    check_metadata(c);
    int n = scandir(c->dir, &names, NULL, alphasort);
    if (n < 0)
        check_problem(c, c->dir, "%s", strerror(errno));
    for (int i = 0; i < n; i++) {
        check_entry(c, names[i]->d_name);
        free(names[i]);
    }
    free(names);
    points_free(&c->starts);
    struct store_log *sl;
    for (uint32_t i = 0; c->kind == STORE_OURS && (sl = store_log_at(c->store, i)); i++) {
        char id[SL_UUID_TEXT_LEN + 1];
        if (sl->used || sl->deleted || sl_uuid_eq(&sl->topic_id, &meta_topic_uuid))
            continue;
        sl_uuid_to_text(&sl->topic_id, id);
        check_note(c, c->dir,
                   "the journal knows partition %d of topic id %s, which has no directory: sound only if "
                   "that topic was deleted",
                   sl->partition, id);
    }
}
