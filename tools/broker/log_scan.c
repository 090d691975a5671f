#include "tools/broker/log_scan.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/vec.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/recover/points.h"
#include "engine/meta/node/node.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { PARTITIONS_MAX = 1 << 20 };

int32_t scan_parse_name(const struct io_dirent *e, size_t *topic_len)
{
    const char *dash = strrchr(e->name, '-');
    char *end;
    if ((!e->is_dir && !e->is_link) || !dash || !isdigit((unsigned char)dash[1]) ||
        (dash[1] == '0' && dash[2]))
        return -1;
    long n = strtol(dash + 1, &end, 10);
    *topic_len = (size_t)(dash - e->name);
    return *end || n >= PARTITIONS_MAX || !topic_name_ok(e->name, *topic_len) ? -1 : (int32_t)n;
}

int scan_read_id(const struct bdir *d, const char *topic, int32_t partition, struct sl_uuid *id)
{
    char path[1400];
    uint8_t *text = NULL;
    size_t n = 0;
    snprintf(path, sizeof(path), "%s/%s-%d/partition.metadata", d->path, topic, partition);
    int rc = fio_read_file(path, 4096, &text, &n);
    if (!rc)
        rc = partition_metadata_parse((const char *)text, n, id);
    free(text);
    return rc;
}

static bool is_segment(void *arg, const struct io_dirent *e)
{
    size_t n = strlen(e->name);
    return n > strlen(".log") && !strcmp(e->name + n - strlen(".log"), ".log");
}

bool scan_has_records(const struct bdir *d, const char *topic, int32_t partition)
{
    char dir[1400], path[1700];
    struct sbuf names;
    struct io_stat st = {0};
    bool expired = false;
    sbuf_init(&names);
    snprintf(dir, sizeof(dir), "%s/%s-%d", d->path, topic, partition);
    int rc = fio_names(dir, is_segment, NULL, &names);
    for (size_t at = 0; !rc && !st.size && at < names.len; at += strlen(names.data + at) + 1) {
        snprintf(path, sizeof(path), "%s/%s", dir, names.data + at);
        rc = fio_stat(path, &st);
        expired |= file_name_offset(names.data + at) > 0 && !SL_CANARY(UNNAMED_EXPIRED_IS_NEW);
    }
    sbuf_free(&names);
    return st.size > 0 || expired;
}

// ---- listing --------------------------------------------------------------------------------------------------------------
static int on_dirent(void *arg, const struct io_dirent *e)
{
    struct found *f = arg;
    size_t len;
    int32_t partition = scan_parse_name(e, &len);
    if (partition < 0 || !strcmp(e->name, META_TOPIC_NAME "-0"))
        return 0;
    if (!VEC_ROOM(f->v, f->n, f->cap))
        return -ENOMEM;
    char *name = strndup(e->name, len);
    if (name)
        f->v[f->n++] = (struct found_log){
            .topic = {.name = name, .name_len = (uint16_t)len}, .partition = partition, .linked = e->is_link};
    return name ? 0 : -ENOMEM;
}

static int on_other_file(void *arg, const struct io_dirent *e)
{
    *(bool *)arg |= strncmp(e->name, "partition.metadata", strlen("partition.metadata")) != 0;
    return 0;
}

// A crash cut its creation short. The replica may be created in another directory now, and Kafka refuses to start with both.
// After a failure the next start tries again.
static void remove_unfinished(const struct bdir *d, const struct found_log *l)
{
    static const char *const FILES[] = {"partition.metadata", "partition.metadata.tmp"};
    char dir[1400], path[1500];
    bool has_more = false;
    snprintf(dir, sizeof(dir), "%s/%s-%d", d->path, l->topic.name, l->partition);
    if (fio_listdir(dir, on_other_file, &has_more) || has_more)
        return;
    for (size_t i = 0; i < SL_ARRAY_LEN(FILES); i++) {
        snprintf(path, sizeof(path), "%s/%s", dir, FILES[i]);
        (void)fio_unlink(path, false);
    }
    (void)fio_unlink(dir, true);
}

static int list_dir(struct broker *b, uint32_t dir, struct found *f)
{
    uint32_t first = f->n;
    int rc = fio_listdir(b->dirs[dir].path, on_dirent, f);
    for (uint32_t i = first; i < f->n; i++) {
        struct found_log *l = &f->v[i];
        l->dirs = 1u << dir;
        l->linked <<= dir;
        if (rc)
            continue;
        rc = scan_read_id(&b->dirs[dir], l->topic.name, l->partition, &l->topic.id);
        if (rc == -ENOENT || rc == -EBADMSG) {
            l->topic.id = (struct sl_uuid){0};
            if (!l->linked && cfg_clustered(b->cfg) && !SL_CANARY(UNFINISHED_DIR_STAYS))
                remove_unfinished(&b->dirs[dir], l);
            rc = 0;
        }
    }
    return rc ? dir_give_up(b, dir, rc, strerror(-rc)) : 0;
}

static int by_name(const void *a, const void *b)
{
    const struct found_log *x = a, *y = b;
    int c = strcmp(x->topic.name, y->topic.name);
    return c ? c : x->partition - y->partition;
}

static int by_id(const void *a, const void *b)
{
    const struct found_log *x = a, *y = b;
    int c = sl_uuid_cmp(&x->topic.id, &y->topic.id);
    return c ? c : x->partition - y->partition;
}

static int by_name_and_id(const void *a, const void *b)
{
    int c = by_name(a, b);
    return c ? c : by_id(a, b);
}

// No broker makes a copy under another name.
static int check_single(struct broker *b, struct found *f)
{
    qsort(f->v, f->n, sizeof(*f->v), by_id);
    for (const struct found_log *x = f->v, *y = x + 1; y < f->v + f->n; x++, y++)
        if (!by_id(x, y) && !sl_uuid_is_zero(&x->topic.id) && by_name(x, y))
            return boot_fail(
                b, -EUCLEAN,
                "%s/%s-%d and %s/%s-%d are the same partition: delete the one that is out of date",
                b->dirs[__builtin_ctz(x->dirs)].path, x->topic.name, x->partition,
                b->dirs[__builtin_ctz(y->dirs)].path, y->topic.name, y->partition);
    return 0;
}

int scan_list(struct broker *b, struct found *f)
{
    int rc = 0;
    for (uint32_t i = 0; i < b->dirs_n && !rc; i++)
        if (b->dirs[i].data && dir_up(&b->dirs[i]))
            rc = list_dir(b, i, f);
    if (rc || !f->n)
        return rc;
    rc = check_single(b, f);
    qsort(f->v, f->n, sizeof(*f->v), by_name_and_id);
    for (struct found_log *x = f->v; x < f->v + f->n; x++)
        for (struct found_log *y = x; y < f->v + f->n && !by_name_and_id(x, y); y++) {
            x->copies |= y->dirs;
            y->copies |= x->dirs;
        }
    return rc;
}

void scan_free(struct found *f)
{
    for (uint32_t i = 0; i < f->n; i++)
        free((char *)f->v[i].topic.name);
    free(f->v);
}

// ---- several copies -------------------------------------------------------------------------------------------------------
static int64_t end_of(const struct found_log *l)
{
    struct log_ends e = {0};
    if (l->log)
        log_get_ends(l->log, &e);
    return e.appended_end;
}

void scan_name_longest(struct broker *b, const struct found *f)
{
    const struct found_log *best = NULL;
    for (const struct found_log *l = f->v; l < f->v + f->n; l++) {
        if (l->copies == l->dirs || !l->log || (best && !by_id(best, l) && end_of(l) <= end_of(best)))
            continue;
        best = l;
        meta_found(b->meta, &l->topic, l->partition, (uint32_t)__builtin_ctz(l->dirs));
    }
}

// ---- logs that may be short -----------------------------------------------------------------------------------------------
static int note(struct broker *b, struct doubts *list)
{
    int rc = node_note_doubts(b->meta, list, b->text, sizeof(b->text));
    doubts_free(list);
    return rc;
}

struct journal_scan {
    const struct bdir *d;
    struct doubts *list;
};

static void list_flagged(void *arg, const struct store_log_id *id)
{
    const struct journal_scan *s = arg;
    doubts_add(s->list, &(struct doubt){.kind = DOUBT_UNSYNCED,
                                        .dir = s->d->id,
                                        .topic_id = id->topic_id,
                                        .partition = id->partition});
}

static void list_unsynced(const struct bdir *d, struct doubts *list)
{
    int rc = store_read_caching(d->store, list_flagged, &(struct journal_scan){d, list});
    if (!rc)
        return;
    sl_log(SL_WARN, "broker",
           "the caching flags cannot be read, so every log counts as flagged dir=%s error=%s", d->path,
           strerror(-rc));
    doubts_add(list, &(struct doubt){.kind = DOUBT_UNSYNCED, .dir = d->id});
}

int scan_note_short_dirs(struct broker *b)
{
    struct doubts list = {0};
    for (const struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++) {
        if (!d->data || !dir_up(d))
            continue;
        bool removed = store_lost_journal(d->store) && !SL_CANARY(LOST_JOURNAL_TRUSTED);
        if (removed)
            sl_log(SL_WARN, "broker", "the journal was removed after an unclean shutdown dir=%s", d->path);
        if (removed || d->went_back || cfg_bool(b->cfg, CFG_SLUICE_UNREADABLE_IS_TORN))
            doubts_add(&list, &(struct doubt){.kind = DOUBT_SHORT, .dir = d->id});
        list_unsynced(d, &list);
    }
    return note(b, &list);
}

// The end of the log with that name in `dir` or, if it was moved from there by hand, of the longest elsewhere.
static int64_t end_by_name(const struct found *f, const struct offset_checkpoint *point, uint32_t dir)
{
    const struct found_log key = {.topic.name = point->topic, .partition = point->partition};
    const struct found_log *l = f->n ? bsearch(&key, f->v, f->n, sizeof(key), by_name) : NULL;
    int64_t end = 0;
    while (l && l > f->v && !by_name(l - 1, l))
        l--;
    for (; l && l < f->v + f->n && !by_name(l, &key); l++) {
        if (l->dirs >> dir & 1)
            return end_of(l);
        end = SL_MAX(end, end_of(l));
    }
    return end;
}

static void list_by_points(const struct broker *b, uint32_t dir, const struct found *f, struct doubts *list)
{
    const struct bdir *d = &b->dirs[dir];
    struct points p;
    if (points_load(&p, d->path, RECOVERY_POINTS_FILE))
        doubts_add(list, &(struct doubt){.kind = DOUBT_SHORT, .dir = d->id});
    for (const struct offset_checkpoint *x = p.v; x < p.v + p.n; x++) {
        if (end_by_name(f, x, dir) >= x->offset || !topic_name_ok(x->topic, strlen(x->topic)) ||
            x->partition < 0)
            continue;
        SL_LOG_EVERY(1000, SL_WARN, "broker", "%s/%s-%d is missing, or shorter than it was", d->path,
                     x->topic, x->partition);
        doubts_add(
            list,
            &(struct doubt){.kind = DOUBT_SHORT, .dir = d->id, .topic = x->topic, .partition = x->partition});
    }
    points_free(&p);
}

static void list_unused(void *arg, const struct store_log *l)
{
    const struct journal_scan *s = arg;
    doubts_add(s->list,
               &(struct doubt){
                   .kind = DOUBT_SHORT, .dir = s->d->id, .topic_id = l->topic_id, .partition = l->partition});
}

int scan_note_short(struct broker *b, const struct found *f)
{
    struct doubts list = {0};
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        const struct bdir *d = &b->dirs[i];
        if (!d->data || !dir_up(d))
            continue;
        uint32_t missing = store_logs_unused(d->store, list_unused, &(struct journal_scan){d, &list});
        if (missing)
            sl_log(SL_WARN, "broker", "partitions=%u that the journal of %s knows are missing", missing,
                   d->path);
        if (store_kind(d->store) != STORE_OURS)
            list_by_points(b, i, f, &list);
    }
    for (const struct found_log *l = f->v; l < f->v + f->n; l++)
        if (l->partial && !SL_CANARY(PARTIAL_COPY_REJOINS))
            doubts_add(&list, &(struct doubt){.kind = DOUBT_PARTIAL,
                                              .dir = b->dirs[__builtin_ctz(l->dirs)].id,
                                              .topic_id = l->topic.id,
                                              .partition = l->partition});
    return note(b, &list);
}
