#include "engine/log/recover/points.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/base/must.h"
#include "engine/io/file_error.h"
#include "engine/log/recover/log_start.h"
#include "engine/log/recover/recover.h"

enum { ROWS_PER_TURN = 256 };

static struct point_row *find(const struct points *p, const char *topic, int32_t partition)
{
    char key[sizeof(partition) + TEXT_TOPIC_MAX];
    size_t n = strnlen(topic, TEXT_TOPIC_MAX);
    struct point_row *row = NULL;
    memcpy(key, &partition, sizeof(partition));
    memcpy(key + sizeof(partition), topic, n);
    HASH_FIND(hh, p->rows, key, sizeof(partition) + n, row);
    return row;
}

int64_t points_find(const struct points *p, const char *topic, int32_t partition)
{
    const struct point_row *row = find(p, topic, partition);
    return row ? row->offset : -1;
}

void points_set(struct points *p, const char *topic, int32_t partition, int64_t offset)
{
    size_t n = strlen(topic);
    struct point_row *row = find(p, topic, partition);
    if (!row) {
        row = must_calloc(1, sizeof(*row) + n + 1);
        row->partition = partition;
        memcpy(row->topic, topic, n);
        HASH_ADD_KEYPTR(hh, p->rows, (char *)row + offsetof(struct point_row, partition),
                        sizeof(partition) + n, row);
        if (++p->n % ROWS_PER_TURN == 0)
            fiber_yield();
    }
    row->offset = offset;
}

bool points_lower(struct points *p, const char *topic, int32_t partition, int64_t offset)
{
    struct point_row *row = find(p, topic, partition);
    if (!row || row->offset <= offset)
        return false;
    row->offset = offset;
    return true;
}

static int add(void *points, const struct offset_checkpoint *c)
{
    if (c->partition >= 0 && topic_name_ok(c->topic, strlen(c->topic)))
        points_set(points, c->topic, c->partition, c->offset);
    return 0;
}

int points_load(struct points *p, const char *dir, const char *name)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t len = 0;
    *p = (struct points){0};
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    int rc = fio_read_file(path, 128u << 20, &text, &len);
    rc = rc ? rc : offset_checkpoint_parse((const char *)text, len, add, p);
    free(text);
    if (rc)
        points_free(p);
    return rc == -ENOENT ? 0 : rc;
}

int points_write(struct points *p, const char *dir, const char *name)
{
    char path[SL_PATH_BYTES];
    struct sbuf text = {0};
    uint32_t n = 0;
    for (const struct point_row *row = p->rows; row; row = row->hh.next)
        n += row->offset >= 0;
    int rc = offset_checkpoint_print_begin(&text, n);
    for (const struct point_row *row = p->rows; row && !rc; row = row->hh.next) {
        rc = row->offset < 0 ? 0 : offset_checkpoint_print(&text, row->topic, row->partition, row->offset);
        if (++n % ROWS_PER_TURN == 0)
            fiber_yield();
    }
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    rc = rc ? rc : fio_write_file(path, text.data, text.len);
    sbuf_free(&text);
    points_free(p);
    return rc;
}

void points_free(struct points *p)
{
    struct point_row *row = p->rows;
    HASH_CLEAR(hh, p->rows);
    for (struct point_row *next; row; row = next) {
        next = row->hh.next;
        free(row);
    }
    p->n = 0;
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

int start_points_apply(const struct start_points *p, struct log *l)
{
    int rc = log_choose_start(l, p);
    int64_t first_dirty = points_find(&p->cleaned, log_topic(l), log_partition(l));
    if (store_lost_journal(l->env->store)) // an earlier release has left the file as it was before that run
        first_dirty = SL_MIN(first_dirty, 1);
    if (!rc && first_dirty > 0)
        log_restore_first_dirty(l, first_dirty);
    if (!rc && p->loaded)
        log_restore_high_watermark(l, points_find(&p->replicated, log_topic(l), log_partition(l)));
    return rc;
}

int points_lower_first_dirty(const char *dir)
{
    char path[SL_PATH_BYTES];
    struct points p;
    bool changed = false;
    int rc = points_load(&p, dir, FIRST_DIRTY_FILE);
    for (struct point_row *row = p.rows; row; row = row->hh.next) {
        changed |= row->offset > 1;
        row->offset = SL_MIN(row->offset, 1);
    }
    if (changed)
        rc = points_write(&p, dir, FIRST_DIRTY_FILE);
    points_free(&p);
    if (!rc || (changed && !io_is_shortage(rc)))
        return rc;
    snprintf(path, sizeof(path), "%s/" FIRST_DIRTY_FILE, dir); // it is unreadable, or the disk is full
    rc = fio_unlink(path, false);
    return rc && rc != -ENOENT ? rc : fio_sync_dir(dir);
}

void start_points_free(struct start_points *p)
{
    points_free(&p->recovery);
    points_free(&p->starts);
    points_free(&p->cleaned);
    points_free(&p->replicated);
}
