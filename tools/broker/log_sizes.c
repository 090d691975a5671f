// See log_sizes.h.
#include "tools/broker/log_sizes.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/log/clean/compact.h"
#include "engine/log/recover/recover.h"

#include <stdio.h>

enum { PATH_BYTES = 1100, NAME_BYTES = SL_UUID_TEXT_LEN + 8 };
enum row { ROW_BYTES, ROW_DIR, ROW_EPOCH, ROW_END, ROWS };

static void name_row(char out[NAME_BYTES], const struct sl_uuid *topic, enum row row)
{
    static const char *const SUFFIXES[ROWS] = {"bytes", "dir", "epoch", "end"};
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(topic, id);
    snprintf(out, NAME_BYTES, "%s.%s", id, SUFFIXES[row]);
}

static int64_t find_row(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                        enum row row)
{
    char name[NAME_BYTES];
    name_row(name, topic, row);
    return points_find(sizes, name, partition);
}

static int64_t measure(const struct broker *b, const struct log *l, uint32_t dir, enum row row)
{
    if (row == ROW_BYTES)
        return (int64_t)recover_needed_bytes(l);
    if (row == ROW_DIR)
        return (int64_t)(be64_load(b->dirs[dir].id.b) >> 1);
    return row == ROW_END ? l->appended.offset : SL_MAX(epoch_cache_latest(&l->epochs), 0);
}

static void path_of(const struct broker *b, char out[PATH_BYTES])
{
    snprintf(out, PATH_BYTES, "%s/" LOG_SIZES_FILE, b->dirs[b->meta_dir].path);
}

void log_sizes_load(const struct broker *b, struct points *sizes)
{
    (void)points_load(sizes, b->dirs[b->meta_dir].path, LOG_SIZES_FILE);
}

int64_t log_sizes_find(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                       int64_t epoch)
{
    return find_row(sizes, topic, partition, ROW_EPOCH) == epoch
               ? find_row(sizes, topic, partition, ROW_BYTES)
               : -1;
}

bool log_sizes_check(const struct broker *b, const struct points *sizes, const struct log *l, uint32_t dir)
{
    int64_t had = find_row(sizes, &l->topic_id, l->partition, ROW_BYTES), has = measure(b, l, dir, ROW_BYTES);
    if (has >= had)
        return false;
    for (enum row row = ROW_EPOCH; row <= ROW_END; row++)
        if (measure(b, l, dir, row) > find_row(sizes, &l->topic_id, l->partition, row))
            return false;
    SL_LOG_EVERY(1000, SL_WARN, "broker",
                 "a log is smaller than at the last clean shutdown: were segments removed, or not copied? "
                 "dir=%s bytes=%lld expected=%lld",
                 l->dir, (long long)has, (long long)had);
    // Operators remove the oldest segments in place to free a disk, often on all replicas.
    return find_row(sizes, &l->topic_id, l->partition, ROW_DIR) != measure(b, l, dir, ROW_DIR) ||
           (!log_first_dirty(l) && recover_has_gap(l) && !SL_CANARY(HOLE_IN_PLACE_LEADS));
}

void log_sizes_forget(const struct broker *b, bool some_offline)
{
    char path[PATH_BYTES];
    for (uint32_t i = 0; i < b->dirs_n; i++)
        some_offline |= !dir_up(&b->dirs[i]);
    path_of(b, path);
    if (!some_offline)
        (void)fio_unlink(path, false);
}

enum { ROWS_PER_TURN = 2048 };

struct listing {
    const struct broker *b;
    uint32_t dir, rows;
    struct points kept; // of logs that this run has not opened; the offsets of the others become -1
    struct sbuf text;
};

static int list_log(void *arg, struct log *l)
{
    struct listing *x = arg;
    char name[NAME_BYTES];
    int rc = 0;
    for (enum row row = 0; row < ROWS && !rc && !sl_uuid_eq(&l->topic_id, &meta_topic_uuid); row++) {
        name_row(name, &l->topic_id, row);
        points_forget(&x->kept, name, l->partition);
        rc = offset_checkpoint_print(&x->text, name, l->partition, measure(x->b, l, x->dir, row));
        if (++x->rows % ROWS_PER_TURN == 0) // the shards have stopped, so their logs stay
            fiber_yield();
    }
    return rc;
}

static int list_all(struct listing *x)
{
    int rc = 0;
    for (x->dir = 0; x->dir < x->b->dirs_n; x->dir++) {
        const struct bdir *d = &x->b->dirs[x->dir];
        for (uint32_t i = 0; d->data && dir_up(d) && !d->offline && i < d->shards_n && !rc; i++)
            rc = shard_stop_error(d->shards[i]) ? 0 : shard_each_log(d->shards[i], list_log, x);
    }
    for (const struct offset_checkpoint *c = x->kept.v; c < x->kept.v + x->kept.n && !rc; c++) {
        rc = c->offset < 0 ? 0 : offset_checkpoint_print(&x->text, c->topic, c->partition, c->offset);
        x->rows += c->offset >= 0;
    }
    return rc;
}

void log_sizes_store(const struct broker *b)
{
    char path[PATH_BYTES];
    struct listing x = {.b = b};
    struct sbuf file;
    if (b->dirs[b->meta_dir].offline)
        return;
    sbuf_init(&x.text);
    sbuf_init(&file);
    log_sizes_load(b, &x.kept);
    path_of(b, path);
    int rc = list_all(&x);
    rc = rc ? rc : offset_checkpoint_print_begin(&file, x.rows);
    rc = rc ? rc : sbuf_puts(&file, sbuf_cstr(&x.text));
    if (rc || !x.rows || fio_write_file(path, file.data, file.len))
        (void)fio_unlink(path, false);
    points_free(&x.kept);
    sbuf_free(&x.text);
    sbuf_free(&file);
}
