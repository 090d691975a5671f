#include "engine/log/recover/points.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/point.h"
#include "engine/base/arena.h"
#include "engine/base/vec.h"
#include "engine/log/clean/compact.h"
#include "engine/log/recover/recover.h"

enum { ROWS_PER_TURN = 2048 };

static int by_partition(const void *a, const void *b)
{
    const struct offset_checkpoint *x = a, *y = b;
    int c = strcmp(x->topic, y->topic);
    return c ? c : (x->partition > y->partition) - (x->partition < y->partition);
}

// The rows of a file that is being read. They are large, so only pointers to them are grown and sorted.
struct loading {
    struct arena arena;
    const struct offset_checkpoint **rows;
    size_t n, cap, steps;
};

static void step(struct loading *l)
{
    if (++l->steps % ROWS_PER_TURN == 0)
        fiber_yield();
}

static int add(void *arg, const struct offset_checkpoint *c)
{
    struct loading *l = arg;
    struct offset_checkpoint *copy = arena_alloc(&l->arena, sizeof(*copy));
    if (!copy || !VEC_ROOM(l->rows, l->n, l->cap))
        return -ENOMEM;
    *copy = *c;
    l->rows[l->n++] = copy;
    step(l);
    return 0;
}

static int by_row(const void *a, const void *b)
{
    return by_partition(*(const void *const *)a, *(const void *const *)b);
}

// A merge sort, since qsort cannot yield. `spare` has room for half of the n rows.
static void sort_rows(struct loading *l, const struct offset_checkpoint **v, size_t n,
                      const struct offset_checkpoint **spare)
{
    size_t half = n / 2;
    if (n <= ROWS_PER_TURN) {
        qsort(v, n, sizeof(void *), by_row);
        return;
    }
    sort_rows(l, v, half, spare);
    sort_rows(l, v + half, n - half, spare);
    memcpy(spare, v, half * sizeof(void *));
    for (size_t a = 0, b = half, to = 0; a < half; step(l))
        v[to++] = b < n && by_partition(v[b], spare[a]) < 0 ? v[b++] : spare[a++];
}

static int take_sorted(struct points *p, struct loading *l)
{
    const struct offset_checkpoint **spare = arena_array(&l->arena, l->n / 2, sizeof(void *));
    p->v = spare ? malloc(l->n * sizeof(*p->v)) : NULL;
    if (!p->v)
        return -ENOMEM;
    sort_rows(l, l->rows, l->n, spare);
    for (; p->n < l->n; p->n++, step(l))
        p->v[p->n] = *l->rows[p->n];
    p->cap = p->n;
    return 0;
}

int points_load(struct points *p, const char *dir, const char *name)
{
    char path[1300];
    uint8_t *text = NULL;
    size_t len = 0;
    *p = (struct points){0};
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    int rc = fio_read_file(path, 64u << 20, &text, &len);
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    struct loading l = {0};
    arena_init(&l.arena, 0);
    rc = offset_checkpoint_parse((const char *)text, len, add, &l);
    free(text);
    if (!rc && l.n)
        rc = take_sorted(p, &l);
    free(l.rows);
    arena_free(&l.arena);
    return rc;
}

static struct offset_checkpoint *find(const struct points *p, const char *topic, int32_t partition)
{
    struct offset_checkpoint key = {.partition = partition};
    snprintf(key.topic, sizeof(key.topic), "%s", topic);
    return p->n ? bsearch(&key, p->v, p->n, sizeof(*p->v), by_partition) : NULL;
}

int64_t points_find(const struct points *p, const char *topic, int32_t partition)
{
    const struct offset_checkpoint *c = find(p, topic, partition);
    return c ? c->offset : -1;
}

void points_forget(struct points *p, const char *topic, int32_t partition)
{
    struct offset_checkpoint *c = find(p, topic, partition);
    if (c)
        c->offset = -1;
}

void points_free(struct points *p)
{
    free(p->v);
    *p = (struct points){0};
}

static void warn_left_out(int rc, const char *dir, const char *name, const char *then)
{
    if (rc)
        sl_log(SL_WARN, "log", "%s/%s is left out (%s): %s", dir, name,
               rc == -EBADMSG ? "damaged" : strerror(-rc), then);
}

static void load_or_warn(struct points *p, const char *dir, const char *name, const char *then)
{
    warn_left_out(points_load(p, dir, name), dir, name, then);
}

// Nothing else knows them. A damaged file is lost for good, but a failed read may succeed at the next startup.
static void load_starts(struct start_points *p, const char *dir)
{
    SL_POINT("log-starts-loading");
    int rc = points_load(&p->starts, dir, LOG_STARTS_FILE);
    SL_POINT("log-starts-loaded");
    if (rc == -EBADMSG || rc == -EFBIG || (rc && SL_CANARY(UNREAD_STARTS_IGNORED)))
        warn_left_out(rc, dir, LOG_STARTS_FILE, "records that were deleted may show again");
    else
        p->starts_error = rc;
}

void start_points_load(struct start_points *p, const char *dir, enum store_kind kind)
{
    *p = (struct start_points){0};
    if (kind == STORE_OURS)
        return;
    if (kind == STORE_UPSTREAM)
        load_or_warn(&p->recovery, dir, RECOVERY_POINTS_FILE, "every segment is checked");
    load_or_warn(&p->cleaned, dir, FIRST_DIRTY_FILE, "logs are compacted from their start");
    load_starts(p, dir);
    load_or_warn(&p->replicated, dir, HIGH_WATERMARKS_FILE, "replicas have to report again");
    p->loaded = true;
}

int start_points_check(const struct start_points *p, const char *dir, char *err, size_t cap)
{
    if (!p->starts_error)
        return 0;
    return sl_fail(err, cap, p->starts_error,
                   "cannot read %s/" LOG_STARTS_FILE
                   ": %s. If it stays so, remove it; then records that were "
                   "deleted may show again",
                   dir, strerror(-p->starts_error));
}

int64_t start_points_recovery(const struct start_points *p, const char *topic, int32_t partition)
{
    return SL_MAX(points_find(&p->recovery, topic, partition), 0);
}

int start_points_apply(const struct start_points *p, struct log *l)
{
    int rc = log_start_at(l, points_find(&p->starts, log_topic(l), log_partition(l)));
    if (!rc)
        log_set_first_dirty(l, points_find(&p->cleaned, log_topic(l), log_partition(l)));
    if (!rc && p->loaded)
        log_restore_high_watermark(l, points_find(&p->replicated, log_topic(l), log_partition(l)));
    return rc;
}

void start_points_free(struct start_points *p)
{
    points_free(&p->recovery);
    points_free(&p->starts);
    points_free(&p->cleaned);
    points_free(&p->replicated);
}
