// sluice tier recall: makes a stopped broker's tiered logs whole again, and its directories those of a broker without tiering.
//
//   1. Plan each partition: fitting objects from its local start down to its log start. Nothing is written unless all have them.
//   2. Stage them as segments. A local segment that begins below the local start gets its tail staged: its front does not count.
//   3. For each partition: the tail takes its name, all files below the local start go, and the staged segments take their names.
//   4. For each directory: log-start-offset-checkpoint gets the log starts. Only now do the new segments count.
//   5. The files sluice.tier go, then data format 5, then the embedded store.
// A broker can start after a crash at any point. The next run keeps what was staged, and repeats step 3 if step 4 did not follow.
#include "tools/sluice/tier.h"

#include <errno.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/bucket/backend.h"
#include "engine/io/space.h"
#include "engine/log/format/tier_file.h"
#include "engine/log/recover/points.h"
#include "engine/meta/tier_restore.h"
#include "tools/sluice/logfile.h"
#include "tools/sluice/tier_segment.h"

#define STARTS_FILE "log-start-offset-checkpoint"
enum { DIRS_MAX = 64, GET_BYTES = 8 << 20, LOCK_WAIT_MS = 1000, PATH_BYTES = STAGED_PATH_BYTES };

struct piece {
    struct tier_object object;
    int64_t end; // of what is taken from it
};

struct part {
    struct offset_checkpoint name; // with the log start
    struct sl_uuid id;
    char path[1300];
    int64_t local_start;
    int64_t split; // the base of the local segment that has the local start inside it; -1: none
    struct piece *pieces;
    uint32_t pieces_n, pieces_cap;
    uint64_t bytes;
};

struct dir {
    struct store *store;
    struct points starts;
    struct part *parts;
    uint32_t parts_n, parts_cap;
};

struct recall {
    struct tier_tool *t;
    struct dir dirs[DIRS_MAX];
    uint32_t dirs_n;
    uint64_t done, total;
    struct sbuf buffer;
};

static int file_failed(struct recall *r, int rc, const char *path)
{
    return rc ? tier_fail(r->t, rc, "%s: %s", path, rc == -EBADMSG ? "it is damaged" : strerror(-rc)) : 0;
}

static struct staged staged_of(const struct part *p, const struct piece *x)
{
    return (struct staged){p->path, x->object.base, x->end, x->object.epoch};
}

static struct staged tail_of(const struct part *p)
{
    return (struct staged){p->path, p->local_start, INT64_MAX, 0};
}

// The offset in a name like 00000000000000000042.index; -1: it has none.
static int64_t offset_in(const char *name)
{
    return strspn(name, "0123456789") == 20 && name[20] == '.' ? strtoll(name, NULL, 10) : -1;
}

// ---- 1. the plan --------------------------------------------------------------------------------------------------------
struct bases {
    int64_t start, first, below; // the lowest base, and the highest that is at most `start`; -1: none
};

static int on_segment(void *arg, const struct io_dirent *e)
{
    struct bases *b = arg;
    int64_t base = logfile_number(e->name, ".log");
    if (base >= 0 && (b->first < 0 || base < b->first))
        b->first = base;
    if (base <= b->start)
        b->below = SL_MAX(b->below, base);
    return 0;
}

// Of the objects that hold the record before `end`, the one that reaches back furthest.
static const struct tier_object *object_before(const struct survey_partition *x,
                                               const struct epoch_cache *epochs, int64_t end)
{
    const struct tier_object *best = NULL;
    for (const struct tier_object *o = x->objects; o < x->objects + x->objects_n; o++)
        if (o->base < end && o->end >= end && (!best || o->base < best->base) && survey_fits(epochs, o))
            best = o;
    return best;
}

static int choose_pieces(struct recall *r, struct part *p, const struct survey_partition *x,
                         const struct epoch_cache *epochs)
{
    // The leader may have expired more while this broker was stopped.
    const struct tier_footer own = {.log_start = p->name.offset, .epochs = *epochs};
    p->name.offset = SL_MAX(p->name.offset, SL_MIN(survey_log_start(x, &own), p->local_start));
    for (int64_t end = p->local_start; end > p->name.offset;) {
        const struct tier_object *o = object_before(x, epochs, end);
        if (!o)
            return tier_fail(r->t, -ENODATA,
                             "%s has no object with offset %" PRId64
                             " of %s-%d. Nothing was changed. If this is "
                             "the right store, start the broker and delete the records before offset %" PRId64
                             " (kafka-delete-records)",
                             bucket_name(r->t->bucket), end - 1, p->name.topic, p->name.partition, end);
        MUST_ROOM(p->pieces, p->pieces_n, p->pieces_cap);
        p->pieces[p->pieces_n++] = (struct piece){*o, end};
        p->bytes += o->bytes;
        end = o->base;
    }
    return 0;
}

static int plan_pieces(struct recall *r, struct part *p)
{
    struct tier_tool *t = r->t;
    char path[PATH_BYTES], prefix[TIER_PREFIX_MAX];
    struct survey_partition x = {0};
    struct epoch_cache epochs = {0};
    struct logfile f;
    snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", p->path);
    int rc = logfile_open(&f, path);
    rc = file_failed(r, rc ? rc : epoch_cache_parse(&epochs, (const char *)f.data, f.len), path);
    logfile_close(&f);
    if (!rc && !t->port)
        rc = tier_connect(t);
    tier_prefix_print(prefix, t->cluster_id, p->name.topic, &p->id, p->name.partition);
    if (!rc && (rc = survey_partition_list(t->port, prefix, &x, &t->why)))
        tier_fail(t, rc, "%s", t->why.text);
    rc = rc ? rc : choose_pieces(r, p, &x, &epochs);
    survey_partition_free(&x);
    epoch_cache_destroy(&epochs);
    return rc;
}

static int plan_part(struct recall *r, const struct dir *d, struct part *p, const struct tier_file *file)
{
    char path[PATH_BYTES];
    struct logfile f;
    struct bases b = {SL_MAX(points_find(&d->starts, p->name.topic, p->name.partition), file->log_start), -1,
                      -1};
    snprintf(path, sizeof(path), "%s/partition.metadata", p->path);
    int rc = logfile_open(&f, path);
    rc = file_failed(r, rc ? rc : partition_metadata_parse((const char *)f.data, f.len, &p->id), path);
    logfile_close(&f);
    rc = rc ? rc : file_failed(r, fio_listdir(p->path, on_segment, &b), p->path);
    p->local_start = SL_MAX(b.start, b.first);
    p->name.offset = file->remote ? file->log_start : p->local_start;
    if (!rc && p->name.offset < p->local_start)
        rc = plan_pieces(r, p);
    p->split = p->pieces_n && b.below < p->local_start ? b.below : -1;
    return rc;
}

static int plan_entry(struct recall *r, struct dir *d, const char *name)
{
    const char *dash = strrchr(name, '-');
    char path[PATH_BYTES], *end;
    struct tier_file file;
    struct logfile f;
    long partition = dash ? strtol(dash + 1, &end, 10) : -1;
    if (!dash || end == dash + 1 || *end || partition > INT32_MAX ||
        !topic_name_ok(name, (size_t)(dash - name)))
        return 0;
    snprintf(path, sizeof(path), "%.1000s/%.255s/" TIER_FILE_NAME, store_dir(d->store), name);
    int rc = logfile_open(&f, path);
    rc = rc ? rc : tier_file_decode(f.data, f.len, &file);
    logfile_close(&f);
    if (rc == -EBADMSG)
        return tier_fail(r->t, rc, "%s is damaged: start the broker, which repairs it from the store", path);
    if (rc)
        return rc == -ENOENT || rc == -ENOTDIR ? 0 : file_failed(r, rc, path);
    MUST_ROOM(d->parts, d->parts_n, d->parts_cap);
    struct part *p = &d->parts[d->parts_n++];
    *p = (struct part){.name.partition = (int32_t)partition};
    snprintf(p->name.topic, sizeof(p->name.topic), "%.*s", (int)(dash - name), name);
    snprintf(p->path, sizeof(p->path), "%.1000s/%.255s", store_dir(d->store), name);
    return plan_part(r, d, p, &file);
}

static int check_space(struct recall *r, const struct dir *d)
{
    uint64_t needed = 0, size, usable;
    for (const struct part *p = d->parts; p < d->parts + d->parts_n; p++)
        for (uint32_t i = 0; i < p->pieces_n; i++) {
            const struct staged s = staged_of(p, &p->pieces[i]);
            needed += staged_exists(&s) ? 0 : p->pieces[i].object.bytes;
        }
    r->total += needed;
    if (io_space(store_dir(d->store), &size, &usable) || needed <= usable)
        return 0;
    return tier_fail(r->t, -ENOSPC,
                     "%s has %" PRIu64 " MiB free, and its remote records need %" PRIu64 " MiB",
                     store_dir(d->store), usable >> 20, (needed >> 20) + 1);
}

static int plan_dir(struct recall *r, struct dir *d)
{
    const char *dir = store_dir(d->store);
    struct sbuf names = {0};
    int rc = points_load(&d->starts, dir, STARTS_FILE);
    if (rc)
        return tier_fail(r->t, rc, "%s/" STARTS_FILE " cannot be read: start and stop the broker", dir);
    rc = file_failed(r, fio_names(dir, NULL, NULL, &names), dir);
    for (size_t at = 0; at < names.len && !rc; at += strlen(names.data + at) + 1)
        rc = plan_entry(r, d, names.data + at);
    sbuf_free(&names);
    return rc ? rc : check_space(r, d);
}

static int open_dir(struct recall *r, const char *path)
{
    struct tier_tool *t = r->t;
    struct io_stat st;
    int rc = file_failed(r, fio_stat(path, &st), path);
    rc = rc ? rc : tier_check_user(t, path);
    if (!rc && r->dirs_n == DIRS_MAX)
        rc = tier_fail(t, -EINVAL, "log.dirs: at most %d directories", DIRS_MAX);
    struct store *s =
        rc ? NULL : store_open(reactor_current(), path, LOCK_WAIT_MS, t->err, sizeof(t->err), &rc);
    if (!s)
        return rc;
    r->dirs[r->dirs_n++].store = s;
    if (store_kind(s) == STORE_CLEAN)
        return 0;
    return tier_fail(t, -EUCLEAN, "%s is not that of a cleanly stopped broker: start the broker and stop it",
                     path);
}

// ---- 2. staging ---------------------------------------------------------------------------------------------------------
static int download(struct recall *r, struct staging *w, const char *key, const struct tier_footer *f)
{
    struct tier_tool *t = r->t;
    uint32_t blocks = f->blocks_n ? tier_block_for(f, w->id.end - 1) + 1 : 0;
    int rc = 0;
    for (uint32_t i = 0, behind; i < blocks && !rc; i = behind) {
        uint32_t from = f->blocks[i].position;
        for (behind = i + 1; behind < blocks && tier_block_end_position(f, behind) - from <= GET_BYTES;)
            behind++;
        uint32_t n = tier_block_end_position(f, behind - 1) - from;
        const uint8_t *p = must_have(sbuf_reserve(&r->buffer, n) ? NULL : r->buffer.data);
        if ((rc = bucket_get(t->port, key, from, r->buffer.data, n, &t->why)))
            return tier_fail(t, rc, "%s", t->why.text);
        for (uint32_t k = i; k < behind && !rc; k++)
            rc = tier_block_is_sound(f, k, p + (f->blocks[k].position - from)) ? 0 : -EBADMSG;
        rc = rc ? rc : staging_add(w, p, n);
        tier_progress(t, r->done + from + n, r->total, NULL);
    }
    return file_failed(r, rc, rc == -EBADMSG ? key : w->id.dir);
}

static int stage_piece(struct recall *r, const struct part *p, const struct piece *x)
{
    struct tier_tool *t = r->t;
    const struct staged s = staged_of(p, x);
    char prefix[TIER_PREFIX_MAX], key[BUCKET_KEY_MAX];
    struct tier_footer f;
    struct staging w;
    if (staged_exists(&s))
        return 0;
    tier_prefix_print(prefix, t->cluster_id, p->name.topic, &p->id, p->name.partition);
    survey_object_key(key, prefix, &x->object);
    int rc = survey_footer(t->port, prefix, &x->object, &f, &t->why);
    if (rc)
        return tier_fail(t, rc, "%s", t->why.text);
    rc = file_failed(r, staging_begin(&w, &s), p->path);
    rc = rc ? rc : download(r, &w, key, &f);
    if (!rc && x->end == f.end && x->end < p->local_start && f.producers_bytes)
        rc = file_failed(r, staging_snapshot(&w, f.producers, f.producers_bytes), p->path);
    int ended = staging_end(&w, rc, f.aborted, f.aborted_n, x->object.newest_ms);
    tier_footer_free(&f);
    r->done += x->object.bytes;
    return rc ? rc : file_failed(r, ended, p->path);
}

static int read_aborted(const char *path, struct aborted_txn **v, uint32_t *n)
{
    struct logfile f;
    int rc = logfile_open(&f, path);
    *n = rc ? 0 : (uint32_t)(f.len / TXN_INDEX_ENTRY_SIZE);
    *v = must_calloc(*n, sizeof(**v));
    for (uint32_t i = 0; i < *n && !rc; i++)
        rc = aborted_txn_decode(f.data + (size_t)i * TXN_INDEX_ENTRY_SIZE, &(*v)[i]);
    logfile_close(&f);
    return rc == -ENOENT ? 0 : rc;
}

static int stage_tail(struct recall *r, const struct part *p)
{
    const struct staged s = tail_of(p);
    char path[PATH_BYTES];
    struct aborted_txn *aborted;
    uint32_t aborted_n;
    struct io_stat st = {0};
    struct logfile f = {0};
    struct staging w;
    text_segment_path(path, sizeof(path), p->path, p->split, "txnindex");
    int rc = read_aborted(path, &aborted, &aborted_n);
    if (!rc) {
        text_segment_path(path, sizeof(path), p->path, p->split, "log");
        rc = staging_begin(&w, &s);
        rc = rc ? rc : fio_stat(path, &st);
        rc = rc ? rc : logfile_open(&f, path);
        rc = rc ? rc : staging_add(&w, f.data, f.len);
        rc = staging_end(&w, rc, aborted, aborted_n, st.modified_ms);
    }
    logfile_close(&f);
    free(aborted);
    return file_failed(r, rc, path);
}

static int stage_dir(struct recall *r, struct dir *d)
{
    int rc = 0;
    for (const struct part *p = d->parts; p < d->parts + d->parts_n && !rc; p++) {
        for (uint32_t i = 0; i < p->pieces_n && !rc; i++)
            rc = stage_piece(r, p, &p->pieces[i]);
        if (!rc && p->split >= 0)
            rc = stage_tail(r, p);
    }
    return rc;
}

// ---- 3. to 5. -----------------------------------------------------------------------------------------------------------
static bool is_below(void *arg, const struct io_dirent *e)
{
    int64_t offset = offset_in(e->name);
    return offset >= 0 && offset < ((const struct part *)arg)->local_start && !strstr(e->name, STAGED_INFIX);
}

static bool is_leftover(void *arg, const struct io_dirent *e)
{
    (void)arg;
    return (offset_in(e->name) >= 0 && strstr(e->name, STAGED_INFIX)) || !strcmp(e->name, TIER_FILE_NAME);
}

static int remove_files(struct part *p, bool (*want)(void *arg, const struct io_dirent *e))
{
    char path[PATH_BYTES];
    struct sbuf names = {0};
    int rc = fio_names(p->path, want, p, &names);
    for (size_t at = 0; at < names.len && !rc; at += strlen(names.data + at) + 1) {
        snprintf(path, sizeof(path), "%s/%.255s", p->path, names.data + at);
        rc = fio_unlink(path, false);
    }
    sbuf_free(&names);
    return rc ? rc : fio_sync_dir(p->path);
}

static int commit_part(struct part *p)
{
    const struct staged tail = tail_of(p);
    int rc = p->split >= 0 ? staged_commit(&tail) : 0;
    rc = rc ? rc : fio_sync_dir(p->path);
    rc = rc ? rc : remove_files(p, is_below);
    for (uint32_t i = 0; i < p->pieces_n && !rc; i++) {
        const struct staged s = staged_of(p, &p->pieces[i]);
        rc = staged_commit(&s);
    }
    return rc ? rc : fio_sync_dir(p->path);
}

static int put_text(struct recall *r, const struct dir *d, const char *name, struct sbuf *text)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", store_dir(d->store), name);
    int rc = text->failed ? -ENOMEM : fio_write_file(path, text->data, text->len);
    sbuf_free(text);
    return file_failed(r, rc, path);
}

static int by_name(const void *a, const void *b)
{
    const struct offset_checkpoint *x = a, *y = b;
    int order = strcmp(x->topic, y->topic);
    return order ? order : x->partition < y->partition ? -1 : x->partition > y->partition;
}

static int put_starts(struct recall *r, const struct dir *d)
{
    struct sbuf lines = {0}, text = {0};
    uint32_t n = d->parts_n;
    for (const struct part *p = d->parts; p < d->parts + d->parts_n; p++)
        (void)offset_checkpoint_print(&lines, p->name.topic, p->name.partition, p->name.offset);
    for (const struct offset_checkpoint *c = d->starts.v; c < d->starts.v + d->starts.n; c++)
        if (!bsearch(c, d->parts, d->parts_n, sizeof(*d->parts), by_name)) {
            (void)offset_checkpoint_print(&lines, c->topic, c->partition, c->offset);
            n++;
        }
    (void)offset_checkpoint_print_begin(&text, n);
    (void)sbuf_append(&text, lines.data, lines.len);
    text.failed |= lines.failed;
    sbuf_free(&lines);
    return put_text(r, d, STARTS_FILE, &text);
}

static int put_plain_format(struct recall *r, const char *dir)
{
    char path[PATH_BYTES];
    struct meta_properties m = {0};
    struct sbuf text = {0};
    struct logfile f;
    snprintf(path, sizeof(path), "%s/meta.properties", dir);
    int rc = logfile_open(&f, path);
    rc = rc ? rc : meta_properties_parse((const char *)f.data, f.len, &m);
    logfile_close(&f);
    if (!rc && m.tiered) {
        m.tiered = false;
        rc = meta_properties_print(&text, &m);
        rc = rc ? rc : fio_write_file(path, text.data, text.len);
    }
    sbuf_free(&text);
    return file_failed(r, rc, path);
}

static int commit_dir(struct recall *r, struct dir *d)
{
    struct out *o = &r->t->out;
    int rc = 0;
    if (d->parts_n)
        qsort(d->parts, d->parts_n, sizeof(*d->parts), by_name);
    for (struct part *p = d->parts; p < d->parts + d->parts_n && !rc; p++)
        rc = p->pieces_n ? file_failed(r, commit_part(p), p->path) : 0;
    if (!rc && d->parts_n)
        rc = put_starts(r, d);
    tier_progress_end();
    for (struct part *p = d->parts; p < d->parts + d->parts_n && !rc; p++) {
        if ((rc = file_failed(r, remove_files(p, is_leftover), p->path)))
            break;
        out_text(o, p->name.topic);
        out_int(o, p->name.partition);
        out_int(o, p->name.offset);
        out_int(o, p->local_start - p->name.offset);
        out_int(o, p->pieces_n);
        out_size(o, (int64_t)p->bytes);
    }
    return rc ? rc : put_plain_format(r, store_dir(d->store));
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

static bool has_partition(const struct recall *r, const struct survey_topic *topic, int32_t partition)
{
    char path[PATH_BYTES];
    struct sl_uuid id;
    struct logfile f;
    bool has = false;
    for (uint32_t i = 0; i < r->dirs_n && !has; i++) {
        snprintf(path, sizeof(path), "%.1000s/%s-%d/partition.metadata", store_dir(r->dirs[i].store),
                 topic->name, partition);
        has = !logfile_open(&f, path) && !partition_metadata_parse((const char *)f.data, f.len, &id) &&
              sl_uuid_eq(&id, &topic->id);
        logfile_close(&f);
    }
    return has;
}

// Whether the embedded store holds only copies now. It may not, if it is not in use or log.dirs lacks a directory.
static bool holds_only_copies(struct recall *r)
{
    struct tier_tool *t = r->t;
    struct tier_survey s = {0};
    bool only = !*cfg_str(t->cfg, CFG_SLUICE_TIER_URL) && (t->port || !tier_connect(t)) &&
                !tier_survey_list(t->port, t->cluster_id, NULL, &s, &t->why);
    for (const struct survey_topic *x = s.topics; x < s.topics + s.topics_n; x++)
        for (uint32_t i = 0; i < x->parts_n && !x->deleted; i++)
            only &= has_partition(r, x, x->parts[i].partition);
    tier_survey_free(&s);
    return only;
}

// Kafka refuses a log directory with this one in it.
static int remove_own_dir(struct recall *r, const char *dir)
{
    char path[PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/" TIER_EMBEDDED, dir);
    if (!fio_stat(path, &st) && !holds_only_copies(r))
        return tier_fail(r->t, -EEXIST,
                         "all records are local now, but Kafka refuses %s, which may hold "
                         "other records: move it out of the log directory, and run this again",
                         path);
    snprintf(path, sizeof(path), "%s/" TIER_OWN_DIR, dir);
    if (nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) && errno != ENOENT)
        return file_failed(r, -errno, path);
    return file_failed(r, fio_sync_dir(dir), dir);
}

// The file that keeps a restored copy from writing to the original's store has to go with its directory.
static int check_not_restored(struct recall *r, const char *dir)
{
    char path[PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/" TIER_RESTORED, dir);
    if (fio_stat(path, &st) || cfg_bool(r->t->cfg, CFG_SLUICE_TIER_READ_ONLY))
        return 0;
    return tier_fail(r->t, -EPERM,
                     "%s is a restored copy that has not taken over, and after a recall it could "
                     "write to the original's store: set sluice.tier.read.only=true first",
                     dir);
}

static int recall(struct recall *r)
{
    const struct cfg_list *dirs = cfg_list(r->t->cfg, CFG_LOG_DIRS);
    int rc = check_not_restored(r, dirs->items[0]);
    if (!rc && cfg_value_from(r->t->cfg, CFG_SLUICE_CLUSTER_ID) == CFG_FROM_COMMAND_LINE)
        rc = tier_fail(r->t, -EINVAL, "recall takes the cluster id from the log directories");
    for (size_t i = 0; i < dirs->count && !rc; i++)
        rc = open_dir(r, dirs->items[i]);
    for (uint32_t i = 0; i < r->dirs_n && !rc; i++)
        rc = plan_dir(r, &r->dirs[i]);
    for (uint32_t i = 0; i < r->dirs_n && !rc; i++)
        rc = stage_dir(r, &r->dirs[i]);
    out_begin(&r->t->out, "topic #partition #log_start #records #segments #bytes");
    for (uint32_t i = 0; i < r->dirs_n && !rc; i++)
        rc = commit_dir(r, &r->dirs[i]);
    out_end(&r->t->out);
    rc = rc ? rc : put_plain_format(r, cfg_str(r->t->cfg, CFG_METADATA_LOG_DIR));
    return rc ? rc : remove_own_dir(r, dirs->items[0]);
}

int tier_command_recall(struct tier_tool *t)
{
    struct recall r = {.t = t};
    int rc = recall(&r);
    if (!rc)
        out_say(&t->out,
                "All records are local. A broker with tiered storage removes them again, unless their "
                "topics have remote.log.copy.disable=true.");
    for (struct dir *d = r.dirs; d < r.dirs + r.dirs_n; d++) {
        for (uint32_t i = 0; i < d->parts_n; i++)
            free(d->parts[i].pieces);
        free(d->parts);
        points_free(&d->starts);
        store_close(d->store);
    }
    sbuf_free(&r.buffer);
    return rc ? TIER_EXIT_FAILED : 0;
}
