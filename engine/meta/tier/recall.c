// `sluice tier recall`: downloads a stopped broker's remote records, and makes its log directories those of a broker without tiering. It
// fetches the records between each partition's log start and its *local start*, the first offset on the disk.
//
// tier_recall takes each of the five steps of recall.h for all directories before it begins the next:
//   1. plan_dir chooses the objects, and checks the free space. It writes nothing.
//   2. stage_dir downloads them as segments, under names that no broker reads (staging.h).
//   3. commit_dir gives those segments their real names.
//   4. put_starts lowers the offsets in log-start-offset-checkpoint, which makes the new segments count.
//   5. finish_dir removes the traces of tiering: data format 5 in meta.properties, and each partition's file sluice.tier.
//
// The first error ends the recall, with a text for the operator. A broker can start from any state between, and the next recall keeps the
// staged segments that are intact. A missing object fails step 1. So does a partition that has lost sluice.tier while the store has
// earlier records of it, since the recall would silently drop those (T18).
#include "engine/meta/tier/recall.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/batch/legacy.h"
#include "engine/log/format/tier_file.h"
#include "engine/log/recover/points.h"
#include "engine/meta/tier/binding.h"
#include "engine/meta/tier/staging.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// One GET takes at most GET_BYTES, unless a block is larger. A copy of local batches is written whenever that many have gathered.
enum { GET_BYTES = 8 << 20, SMALL_FILE_MAX = 1 << 30 };

// The part of one object that becomes one segment.
struct piece {
    struct tier_object object;
    int64_t base, end; // the offsets [base, end) that are taken from the object
};

// A partition that is or may be tiered.
struct part {
    struct offset_checkpoint name; // its topic and number, and its log start as `offset`
    struct sl_uuid id;             // the topic id
    char path[SL_DIR_BYTES];       // its directory
    struct tier_file file;         // the content of its sluice.tier
    int64_t local_start;           // the first offset that it has locally
    int64_t split;        // the base offset of a local segment that has the local start inside it; -1: none
    struct piece *pieces; // from the local start downwards
    uint32_t pieces_n, pieces_cap;
    uint64_t bytes; // the size of the pieces' objects
};

struct dir {
    struct store *store;
    struct points starts; // the content of its log-start-offset-checkpoint
    struct part *parts;
    uint32_t parts_n, parts_cap;
};

struct recall {
    struct tier_recall *t; // the caller's arguments
    struct dir *dirs;      // t->dirs_n of them
    struct bucket_why why;
    uint64_t done, total; // bytes downloaded so far, and to download in all
    struct sbuf buffer;   // for one GET, or for the batches of a tail
    // TIER_STARTS_FILE: the local starts that a broker only inferred from a first segment
    struct points inferred;
    bool is_own_store; // check_store has succeeded
};

#define fail(t, rc, ...) sl_fail((t)->err, sizeof((t)->err), rc, __VA_ARGS__)

struct file {
    uint8_t *data; // the caller frees it in any case
    size_t len;
};

static int read_file(struct file *f, const char *path)
{
    *f = (struct file){0};
    return fio_read_file(path, SMALL_FILE_MAX, &f->data, &f->len);
}

static int file_failed(struct recall *r, int rc, const char *path)
{
    return rc ? fail(r->t, rc, "%s: %s", path, rc == -EBADMSG ? "it is damaged" : strerror(-rc)) : 0;
}

static struct staged staged_of(const struct part *p, const struct piece *x)
{
    return (struct staged){p->path, x->base, x->end, x->object.epoch};
}

// Names the partition's staged *tail*: the batches of the segment `split` from the local start on.
static struct staged tail_of(const struct part *p)
{
    return (struct staged){p->path, p->local_start, INT64_MAX, 0};
}

// Returns the offset in a file name like 00000000000000000042.index, or -1 if it has none.
static int64_t offset_in(const char *name)
{
    int64_t offset = file_name_offset(name);
    return offset >= 0 && name[FILE_OFFSET_DIGITS] == '.' ? offset : -1;
}

// ---- 1. the plan --------------------------------------------------------------------------------------------------------
// The base offsets of a partition's segment files. `start` is the input: the higher of the local start in the checkpoint file and the log
// start in sluice.tier.
struct bases {
    int64_t start, first, below; // `first`: the lowest base; `below`: the highest up to `start`; -1: none
};

static int on_segment(void *arg, const struct io_dirent *e)
{
    struct bases *b = arg;
    int64_t base = offset_in(e->name);
    if (base < 0 || strcmp(strchr(e->name, '.'), ".log") != 0)
        return 0;
    if (b->first < 0 || base < b->first)
        b->first = base;
    if (base <= b->start)
        b->below = SL_MAX(b->below, base);
    return 0;
}

// Of the objects that hold the record before `end`, returns the one that reaches back furthest, or NULL. Unless `epochs` is NULL, the
// object must *fit*: the epoch of its last record must be the same in `epochs`.
static const struct tier_object *object_before(const struct survey_partition *x,
                                               const struct epoch_cache *epochs, int64_t end)
{
    const struct tier_object *best = NULL;
    for (const struct tier_object *o = x->objects; o < x->objects + x->objects_n; o++)
        if (o->base < end && o->end >= end && (!best || o->base < best->base) &&
            (!epochs || survey_fits(epochs, o)))
            best = o;
    return best;
}

static void prefix_of(const struct recall *r, const struct part *p, char out[TIER_PREFIX_MAX])
{
    tier_prefix_print(out, r->t->cluster_id, p->name.topic, &p->id, p->name.partition);
}

// Sets piece->base to the base offset of the object's first batch, after which a segment must be named. That is the object's BASE if
// another object ends there. Otherwise BASE may be a log start that DeleteRecords has put inside the batch, so the batch header is read.
static int find_base(struct recall *r, const struct part *p, const struct survey_partition *x,
                     const struct epoch_cache *epochs, struct piece *piece)
{
    const struct tier_object *o = &piece->object;
    char prefix[TIER_PREFIX_MAX], key[BUCKET_KEY_MAX];
    uint8_t head[BATCH_HEADER_SIZE];
    struct batch_info b;
    piece->base = o->base;
    for (uint32_t i = 0; i < x->objects_n; i++)
        if (x->objects[i].end == o->base && survey_fits(epochs, &x->objects[i]))
            return 0;
    if (!o->base || o->bytes < sizeof(head) || SL_CANARY(TIER_RECALL_MISNAMES))
        return 0;
    prefix_of(r, p, prefix);
    survey_object_key(key, prefix, o);
    int rc = bucket_get(r->t->port, key, 0, head, sizeof(head), &r->why);
    if (rc)
        return fail(r->t, rc, "%s", r->why.text);
    rc = stored_parse(head, sizeof(head), &b); // staging finds out if this is damaged
    if ((!rc || rc == -EAGAIN) && b.base_offset >= 0 && b.base_offset < o->base)
        piece->base = b.base_offset;
    return 0;
}

static int no_object(struct recall *r, const struct part *p, const struct survey_partition *x, int64_t end)
{
    const char *advice =
        object_before(x, NULL, end)
            ? "One has other leader epochs than leader-epoch-checkpoint: let the broker run for "
              "a minute, which corrects that file if it is wrong, and try again. Otherwise, if"
            : "If";
    return fail(r->t, -ENODATA,
                "%s has no object with offset %" PRId64 " of %s-%d. Nothing was changed. %s this is "
                "the right store, start the broker and delete the records before offset %" PRId64
                " (kafka-delete-records)",
                r->t->store_name, end - 1, p->name.topic, p->name.partition, advice, end);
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
            return no_object(r, p, x, end);
        MUST_ROOM(p->pieces, p->pieces_n, p->pieces_cap);
        struct piece *piece = &p->pieces[p->pieces_n++];
        *piece = (struct piece){.object = *o, .end = end};
        int rc = find_base(r, p, x, epochs, piece);
        if (rc)
            return rc;
        p->bytes += o->bytes;
        end = piece->base;
    }
    return 0;
}

// Lists the partition's objects, and connects to the store first if need be. Call survey_partition_free afterwards, also after an error.
static int list_part(struct recall *r, const struct part *p, struct survey_partition *x)
{
    struct tier_recall *t = r->t;
    char prefix[TIER_PREFIX_MAX];
    int rc = t->port ? 0 : t->connect(t);
    if (rc)
        return rc;
    prefix_of(r, p, prefix);
    rc = survey_partition_list(t->port, prefix, x, &r->why);
    return rc ? fail(t, rc, "%s", r->why.text) : 0;
}

static int plan_pieces(struct recall *r, struct part *p)
{
    char path[SL_PATH_BYTES];
    struct survey_partition x = {0};
    struct epoch_cache epochs = {0};
    struct file f;
    snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", p->path);
    int rc = read_file(&f, path);
    rc = rc ? rc : epoch_cache_parse(&epochs, (const char *)f.data, f.len);
    free(f.data);
    if (rc == -EBADMSG || rc == -ENOENT)
        fail(r->t, rc, "%s is missing or damaged: start the broker, which repairs it from the store", path);
    else
        file_failed(r, rc, path);
    rc = rc ? rc : list_part(r, p, &x);
    rc = rc ? rc : choose_pieces(r, p, &x, &epochs);
    survey_partition_free(&x);
    epoch_cache_destroy(&epochs);
    return rc;
}

// Fails unless the store has the claim of this cluster, if the broker remembers one. The wrong store would have no objects of the
// partition either, which would prove nothing (T17).
static int check_store(struct recall *r, const struct part *p)
{
    struct tier_binding bound;
    struct tier_catalog catalog = {0};
    if (r->is_own_store)
        return 0;
    tier_binding_load(r->t->cfg, &bound);
    int rc = catalog_list(r->t->port, r->t->cluster_id, &catalog, &r->why);
    r->is_own_store = !rc && (sl_uuid_is_zero(&bound.owner) || catalog_has_claim(&catalog, &bound.owner));
    catalog_free(&catalog);
    if (rc)
        return fail(r->t, rc, "%s", r->why.text);
    if (r->is_own_store)
        return 0;
    return fail(r->t, -ENODATA,
                "%s is not this cluster's store, so it cannot show whether %s has remote records: correct "
                "sluice.tier.url. If it has none, run this with remote.log.storage.system.enable=false",
                r->t->store_name, p->path);
}

// Whether the store has unexpired records below `end`. `head` is the latest footer, or NULL if none can be read. Without its epochs, the
// offset of a mark (the object that announces an expiry) is no log start, since later epochs may have used lower offsets again (T7).
static bool has_records_before(const struct survey_partition *x, const struct tier_footer *head, int64_t end)
{
    if (head)
        return survey_log_start(x, head) < end;
    for (const struct tier_object *o = x->objects; o < x->objects + x->objects_n; o++)
        if (o->base < end && !survey_expired(x, o))
            return true;
    return false;
}

// Fails if the store has records before the partition's local start. Without a current sluice.tier a partition looks like one that was
// never tiered, and its local start would become its log start.
static int check_untiered(struct recall *r, const struct part *p)
{
    struct survey_partition x = {0};
    struct tier_footer head = {0};
    char prefix[TIER_PREFIX_MAX];
    int rc = list_part(r, p, &x);
    if (!rc && !x.objects_n)
        rc = check_store(r, p);
    if (!rc && object_before(&x, NULL, p->local_start)) {
        prefix_of(r, p, prefix);
        rc = survey_head(r->t->port, prefix, &x, &head, &r->why);
        if (rc < 0)
            fail(r->t, rc, "%s", r->why.text);
        else if (has_records_before(&x, rc ? &head : NULL, p->local_start) && !SL_CANARY(TIER_RECALLS_BLIND))
            rc = fail(
                r->t, -ENODATA,
                "%s/" TIER_FILE_NAME
                " is missing or out of date, and the store has earlier records of the partition: "
                "start the broker, which repairs the file from the store. If the topic is no longer tiered, "
                "run this with remote.log.storage.system.enable=false",
                p->path);
    }
    tier_footer_free(&head);
    survey_partition_free(&x);
    return SL_MIN(rc, 0);
}

// Lowers the local start to the base offset of the batch that it lies in, so that the tail begins with a whole batch.
static int find_straddler(void *arg, const uint8_t *batch, const struct batch_info *b)
{
    struct part *p = arg;
    if (batch_info_last_offset(b) < p->local_start)
        return 0;
    p->local_start = SL_MIN(p->local_start, b->base_offset);
    return 1;
}

// Finds the partition's local start and log start, and the pieces between them. `file` is its sluice.tier. If that is NULL, the partition
// is only checked for remote records.
static int plan_part(struct recall *r, const struct dir *d, struct part *p, const struct tier_file *file)
{
    char path[SL_PATH_BYTES];
    struct file f;
    int64_t start = points_find(&d->starts, p->name.topic, p->name.partition);
    struct bases b = {SL_MAX(start, file ? file->log_start : 0), -1, -1};
    snprintf(path, sizeof(path), "%s/partition.metadata", p->path);
    int rc = read_file(&f, path);
    rc = rc ? rc : partition_metadata_parse((const char *)f.data, f.len, &p->id);
    free(f.data);
    if (rc && !file) // no broker would serve this directory
        return rc == -ENOENT || rc == -ENOTDIR || rc == -EBADMSG ? 0 : file_failed(r, rc, path);
    rc = rc ? file_failed(r, rc, path) : file_failed(r, fio_listdir(p->path, on_segment, &b), p->path);
    p->local_start = SL_MAX(b.start, b.first);
    bool is_unrecorded =
        b.first > b.start || points_find(&r->inferred, p->name.topic, p->name.partition) == p->local_start;
    bool is_inferred = file ? !file->remote && file->log_start < p->local_start && is_unrecorded
                            : is_unrecorded || store_is_tiered(d->store);
    if (!rc && is_inferred && p->local_start && cfg_bool(r->t->cfg, CFG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE))
        rc = check_untiered(r, p);
    if (rc || !file)
        return rc;
    p->name.offset = file->remote ? file->log_start : p->local_start;
    if (p->name.offset < p->local_start && b.below >= 0 && b.below < p->local_start) {
        text_segment_path(path, sizeof(path), p->path, b.below, "log");
        rc = file_failed(r, staged_each_batch(path, find_straddler, p), path);
    }
    if (!rc && p->name.offset < p->local_start)
        rc = plan_pieces(r, p);
    p->split = p->pieces_n && b.below < p->local_start ? b.below : -1;
    return rc;
}

// Plans the directory entry `name`, if it is a partition. Only those with a sluice.tier are added to d->parts.
static int plan_entry(struct recall *r, struct dir *d, const char *name)
{
    char path[SL_PATH_BYTES];
    struct tier_file file;
    struct file f;
    size_t topic_len;
    int32_t partition = text_parse_partition(name, &topic_len);
    if (partition < 0)
        return 0;
    struct part p = {.name.partition = partition};
    snprintf(p.name.topic, sizeof(p.name.topic), "%.*s", (int)topic_len, name);
    snprintf(p.path, sizeof(p.path), "%.1000s/%.255s", store_dir(d->store), name);
    snprintf(path, sizeof(path), "%s/" TIER_FILE_NAME, p.path);
    int rc = read_file(&f, path);
    rc = rc ? rc : tier_file_decode(f.data, f.len, &file);
    free(f.data);
    if (rc == -EBADMSG)
        return fail(r->t, rc, "%s is damaged: start the broker, which repairs it from the store", path);
    if (rc == -ENOENT && cfg_bool(r->t->cfg, CFG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE))
        return plan_part(r, d, &p, NULL);
    if (rc)
        return rc == -ENOENT || rc == -ENOTDIR ? 0 : file_failed(r, rc, path);
    MUST_ROOM(d->parts, d->parts_n, d->parts_cap);
    p.file = file;
    d->parts[d->parts_n] = p;
    return plan_part(r, d, &d->parts[d->parts_n++], &file);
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
    if (!r->t->free_space || r->t->free_space(store_dir(d->store), &size, &usable) || needed <= usable)
        return 0;
    return fail(r->t, -ENOSPC, "%s has %" PRIu64 " MiB free, and its remote records need %" PRIu64 " MiB",
                store_dir(d->store), usable >> 20, (needed >> 20) + 1);
}

static int plan_dir(struct recall *r, struct dir *d)
{
    const char *dir = store_dir(d->store);
    struct sbuf names = {0};
    int rc = points_load(&d->starts, dir, LOG_STARTS_FILE);
    if (rc)
        return fail(r->t, rc, "%s/" LOG_STARTS_FILE " cannot be read: start and stop the broker", dir);
    rc = file_failed(r, fio_names(dir, NULL, NULL, &names), dir);
    for (size_t at = 0; at < names.len && !rc; at += strlen(names.data + at) + 1)
        rc = plan_entry(r, d, names.data + at);
    sbuf_free(&names);
    return rc ? rc : check_space(r, d);
}

// ---- 2. staging ---------------------------------------------------------------------------------------------------------
// Downloads the blocks of the object `key` that the staged segment needs, checks their CRCs, and appends their batches.
static int download(struct recall *r, struct staging *w, const char *key, const struct tier_footer *f)
{
    struct tier_recall *t = r->t;
    uint32_t blocks = f->blocks_n ? tier_block_for(f, w->id.end - 1) + 1 : 0;
    int rc = 0;
    for (uint32_t i = 0, behind; i < blocks && !rc; i = behind) {
        uint32_t from = f->blocks[i].position;
        for (behind = i + 1; behind < blocks && tier_block_end_position(f, behind) - from <= GET_BYTES;)
            behind++;
        uint32_t n = tier_block_end_position(f, behind - 1) - from;
        const uint8_t *p = must_have(sbuf_reserve(&r->buffer, n) ? NULL : r->buffer.data);
        if ((rc = bucket_get(t->port, key, from, r->buffer.data, n, &r->why)))
            return fail(t, rc, "%s", r->why.text);
        for (uint32_t k = i; k < behind && !rc; k++)
            rc = tier_block_is_sound(f, k, p + (f->blocks[k].position - from)) ? 0 : -EBADMSG;
        rc = rc ? rc : staging_add(w, p, n);
        if (t->progress)
            t->progress(t->arg, r->done + from + n, r->total);
    }
    return file_failed(r, rc, rc == -EBADMSG ? key : w->id.dir);
}

static int stage_piece(struct recall *r, const struct part *p, const struct piece *x)
{
    struct tier_recall *t = r->t;
    const struct staged s = staged_of(p, x);
    char prefix[TIER_PREFIX_MAX], key[BUCKET_KEY_MAX];
    struct tier_footer f;
    struct staging w;
    // A segment that an earlier recall has staged is kept, but only if it is still intact.
    if (staged_exists(&s) && !staged_verify(&s, x->object.base))
        return 0;
    prefix_of(r, p, prefix);
    survey_object_key(key, prefix, &x->object);
    int rc = survey_footer(t->port, prefix, &x->object, &f, &r->why);
    if (rc)
        return fail(t, rc, "%s", r->why.text);
    rc = file_failed(r, staging_begin(&w, &s, t->set_time), p->path);
    rc = rc ? rc : download(r, &w, key, &f);
    if (!rc && x->end == f.end && x->end < p->local_start && f.producers_bytes)
        rc = file_failed(r, staging_snapshot(&w, f.producers, f.producers_bytes), p->path);
    int ended = staging_end(&w, rc, f.aborted, f.aborted_n, x->object.newest_ms);
    tier_footer_free(&f);
    r->done += x->object.bytes;
    rc = rc ? rc : file_failed(r, ended, p->path);
    if (!rc && (rc = staged_verify(&s, x->object.base)))
        fail(t, rc, "%s: the copy of %s cannot be read back: %s", p->path, key,
             rc == -EBADMSG ? "it is damaged" : strerror(-rc));
    return rc;
}

static int read_aborted(const char *path, struct aborted_txn **v, uint32_t *n)
{
    struct file f;
    int rc = read_file(&f, path);
    *n = rc ? 0 : (uint32_t)(f.len / TXN_INDEX_ENTRY_SIZE);
    *v = must_calloc(*n, sizeof(**v));
    for (uint32_t i = 0; i < *n && !rc; i++)
        rc = aborted_txn_decode(f.data + (size_t)i * TXN_INDEX_ENTRY_SIZE, &(*v)[i]);
    free(f.data);
    return rc == -ENOENT ? 0 : rc;
}

struct copying {
    struct staging *to;
    struct sbuf *batches; // batches that are not written yet
};

static int flush_batches(struct copying *c)
{
    int rc = staging_add(c->to, (const uint8_t *)c->batches->data, c->batches->len);
    c->batches->len = 0;
    return rc;
}

static int add_batch(void *copying, const uint8_t *batch, const struct batch_info *b)
{
    struct copying *c = copying;
    int rc = sbuf_append(c->batches, batch, b->size);
    return rc || c->batches->len < GET_BYTES ? rc : flush_batches(c);
}

// Copies the batches of the segment `split` from the local start on to a staged segment. The earlier ones come from the store.
static int stage_tail(struct recall *r, const struct part *p)
{
    const struct staged s = tail_of(p);
    char path[SL_PATH_BYTES];
    struct aborted_txn *aborted;
    uint32_t aborted_n;
    struct io_stat st = {0};
    struct staging w;
    struct copying c = {&w, &r->buffer};
    text_segment_path(path, sizeof(path), p->path, p->split, "txnindex");
    int rc = read_aborted(path, &aborted, &aborted_n);
    if (!rc) {
        text_segment_path(path, sizeof(path), p->path, p->split, "log");
        rc = staging_begin(&w, &s, r->t->set_time);
        rc = rc ? rc : fio_stat(path, &st);
        rc = rc ? rc : staged_each_batch(path, add_batch, &c);
        rc = rc ? rc : flush_batches(&c);
        rc = staging_end(&w, rc, aborted, aborted_n, st.modified_ms);
        rc = rc ? rc : staged_verify(&s, s.base);
    }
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
    char path[SL_PATH_BYTES];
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

// Writes log-start-offset-checkpoint. This frees d->starts.
static int write_starts(struct recall *r, struct dir *d)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" LOG_STARTS_FILE, store_dir(d->store));
    return file_failed(r, points_write(&d->starts, store_dir(d->store), LOG_STARTS_FILE), path);
}

// Makes sure that log-start-offset-checkpoint has each local start before step 3, so that a broker ignores the new segments while some of
// their files are missing. A partition that was moved here by hand has no line there yet.
static int keep_local_starts(struct recall *r, struct dir *d)
{
    const char *dir = store_dir(d->store);
    bool changed = false;
    for (const struct part *p = d->parts; p < d->parts + d->parts_n; p++)
        if (p->pieces_n && points_find(&d->starts, p->name.topic, p->name.partition) < p->local_start) {
            points_set(&d->starts, p->name.topic, p->name.partition, p->local_start);
            changed = true;
        }
    int rc = changed ? write_starts(r, d) : 0;
    return rc || !changed ? rc : file_failed(r, points_load(&d->starts, dir, LOG_STARTS_FILE), dir);
}

static int commit_dir(struct recall *r, struct dir *d)
{
    int rc = keep_local_starts(r, d);
    for (struct part *p = d->parts; p < d->parts + d->parts_n && !rc; p++)
        rc = p->pieces_n ? file_failed(r, commit_part(p), p->path) : 0;
    return rc;
}

// Step 4. This also lowers the lines for partitions that are in other directories now. A directory that a partition has left by hand
// still has its old local start, which would delete the recalled records if the partition returned.
static int put_starts(struct recall *r, struct dir *d)
{
    bool changed = d->parts_n;
    for (const struct dir *other = r->dirs; other < r->dirs + r->t->dirs_n; other++)
        for (const struct part *p = other->parts; p < other->parts + other->parts_n; p++)
            changed |=
                p->file.remote && points_lower(&d->starts, p->name.topic, p->name.partition, p->name.offset);
    for (const struct part *p = d->parts; p < d->parts + d->parts_n; p++)
        points_set(&d->starts, p->name.topic, p->name.partition, p->name.offset);
    return changed ? write_starts(r, d) : 0;
}

// Removes the lines of TIER_STARTS_FILE that a sluice.tier overrules. They would count again once step 5 has removed that file.
static int drop_confirmed_starts(struct recall *r)
{
    const char *dir = cfg_str(r->t->cfg, CFG_METADATA_LOG_DIR);
    bool changed = false;
    for (const struct dir *d = r->dirs; d < r->dirs + r->t->dirs_n; d++)
        for (const struct part *p = d->parts; p < d->parts + d->parts_n; p++)
            if (p->file.remote || p->file.log_start >= p->local_start)
                changed |= points_lower(&r->inferred, p->name.topic, p->name.partition, -1);
    return changed ? file_failed(r, points_write(&r->inferred, dir, TIER_STARTS_FILE), dir) : 0;
}

// Takes data format 5 out of the directory's meta.properties, so that Kafka accepts the directory.
static int put_plain_format(struct recall *r, const char *dir)
{
    char path[SL_PATH_BYTES];
    struct meta_properties m = {0};
    struct sbuf text = {0};
    struct file f;
    snprintf(path, sizeof(path), "%s/meta.properties", dir);
    int rc = read_file(&f, path);
    rc = rc ? rc : meta_properties_parse((const char *)f.data, f.len, &m);
    free(f.data);
    if (!rc && m.tiered) {
        m.tiered = false;
        rc = meta_properties_print(&text, &m);
        rc = rc ? rc : fio_write_file(path, text.data, text.len);
    }
    sbuf_free(&text);
    return file_failed(r, rc, path);
}

// Rewrites sluice.tier to say that all records are local. The file cannot be removed yet: in data format 5 a missing one counts as lost.
static int put_local_state(struct recall *r, const struct part *p)
{
    char path[SL_PATH_BYTES];
    const struct tier_file file = {
        .log_start = p->name.offset, .epoch = p->file.epoch, .halted = p->file.halted};
    uint8_t *image = must_calloc(1, TIER_FILE_BYTES);
    snprintf(path, sizeof(path), "%s/" TIER_FILE_NAME, p->path);
    tier_file_encode(&file, image);
    int rc = p->file.remote ? fio_write_file(path, image, TIER_FILE_BYTES) : 0;
    free(image);
    return file_failed(r, rc, path);
}

static int finish_dir(struct recall *r, struct dir *d)
{
    struct tier_recall *t = r->t;
    int rc = 0;
    for (const struct part *p = d->parts; p < d->parts + d->parts_n && !rc; p++)
        rc = put_local_state(r, p);
    rc = rc ? rc : put_plain_format(r, store_dir(d->store));
    for (struct part *p = d->parts; p < d->parts + d->parts_n && !rc; p++) {
        const struct tier_recalled done = {&p->name, SL_MAX(p->local_start - p->name.offset, (int64_t)0),
                                           p->pieces_n, p->bytes};
        rc = file_failed(r, remove_files(p, is_leftover), p->path);
        if (!rc && t->report)
            t->report(t->arg, &done);
    }
    return rc;
}

int tier_recall(struct tier_recall *x)
{
    struct recall r = {.t = x, .dirs = must_calloc(x->dirs_n, sizeof(*r.dirs))};
    struct dir *end = r.dirs + x->dirs_n;
    int rc = 0;
    (void)points_load(&r.inferred, cfg_str(x->cfg, CFG_METADATA_LOG_DIR), TIER_STARTS_FILE);
    for (uint32_t i = 0; i < x->dirs_n && !rc; i++) {
        r.dirs[i].store = x->dirs[i];
        rc = plan_dir(&r, &r.dirs[i]);
    }
    for (struct dir *d = r.dirs; d < end && !rc; d++)
        rc = stage_dir(&r, d);
    for (struct dir *d = r.dirs; d < end && !rc; d++)
        rc = commit_dir(&r, d);
    for (struct dir *d = r.dirs; d < end && !rc; d++)
        rc = put_starts(&r, d);
    rc = rc ? rc : drop_confirmed_starts(&r);
    for (struct dir *d = r.dirs; d < end && !rc; d++)
        rc = finish_dir(&r, d);
    rc = rc ? rc : put_plain_format(&r, cfg_str(x->cfg, CFG_METADATA_LOG_DIR));
    for (struct dir *d = r.dirs; d < end; d++) {
        for (uint32_t i = 0; i < d->parts_n; i++)
            free(d->parts[i].pieces);
        free(d->parts);
        points_free(&d->starts);
    }
    free(r.dirs);
    points_free(&r.inferred);
    sbuf_free(&r.buffer);
    return rc;
}
