#include "tools/broker/log_sizes.h"

#include "engine/base/crc32c.h"
#include "engine/log/recover/recover.h"

#include <stdio.h>

enum { PATH_BYTES = 1100, NAME_BYTES = SL_UUID_TEXT_LEN + 8 };

static const char *name_row(char out[NAME_BYTES], const struct sl_uuid *topic, enum size_row row)
{
    static const char *const SUFFIXES[] = {"bytes", "dir", "epoch", "end", "start", "dirty", "name", "crc"};
    sl_uuid_to_text(topic, out);
    snprintf(out + SL_UUID_TEXT_LEN, NAME_BYTES - SL_UUID_TEXT_LEN, ".%s", SUFFIXES[row]);
    return out;
}

int64_t log_sizes_get(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      enum size_row row)
{
    char name[NAME_BYTES];
    return points_find(sizes, name_row(name, topic, row), partition);
}

static int64_t dir_hash(const struct bdir *d)
{
    return (int64_t)(be64_load(d->id.b) >> 1);
}

bool log_sizes_was_in(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      const struct bdir *d)
{
    return log_sizes_get(sizes, topic, partition, ROW_DIR) == dir_hash(d);
}

struct sl_uuid log_sizes_id_of(const struct points *sizes, const char *topic, int32_t partition,
                               const struct bdir *d)
{
    struct sl_uuid id, latest = {0};
    int64_t hash = crc32c(0, topic, strlen(topic));
    for (const struct point_row *row = sizes->rows; row; row = row->hh.next)
        if (row->offset == hash && !sl_uuid_from_text(row->topic, strcspn(row->topic, "."), &id) &&
            log_sizes_get(sizes, &id, partition, ROW_NAME) == hash &&
            log_sizes_was_in(sizes, &id, partition, d))
            latest = id;
    return latest;
}

void log_sizes_remove(const struct broker *b)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" LOG_SIZES_FILE, b->dirs[b->meta_dir].path);
    (void)fio_unlink(path, false);
}

struct listing {
    struct points sizes;
    const struct bdir *d;
};

static int list_log(void *arg, struct log *l)
{
    struct listing *x = arg;
    char name[NAME_BYTES];
    struct log_found f = log_outline(l);
    struct log_ends ends;
    log_get_ends(l, &ends);
    if (ends.local_start > f.start) { // a tiered log has expired segments, which the next start deletes
        f.start = ends.local_start;
        f.bytes = -1;
    }
    for (uint32_t i = 0; i < l->segments_n; i++) {
        const struct segment *s = l->segments[i];
        if (s->lacks_end || s->damage.lacks_end) // the next start has to look for the gap again
            f.bytes = -1;
    }
    int64_t hash = crc32c(0, l->topic, strlen(l->topic)), crc = recover_epochs_crc(l, f.end);
    const int64_t rows[] = {f.bytes, dir_hash(x->d), f.epoch, f.end, f.start, f.first_dirty, hash, crc};
    for (enum size_row row = 0; row < SIZE_ROWS && !sl_uuid_eq(&l->topic_id, &meta_topic_uuid); row++)
        points_set(&x->sizes, name_row(name, &l->topic_id, row), l->partition, rows[row]);
    return 0;
}

void log_sizes_store(const struct broker *b)
{
    struct listing x;
    if (b->dirs[b->meta_dir].offline)
        return;
    (void)points_load(&x.sizes, b->dirs[b->meta_dir].path, LOG_SIZES_FILE);
    for (x.d = b->dirs; x.d < b->dirs + b->dirs_n; x.d++)
        for (uint32_t i = 0; x.d->data && dir_up(x.d) && !x.d->offline && i < x.d->shards_n; i++)
            if (!shard_stop_error(x.d->shards[i]))
                (void)shard_each_log(x.d->shards[i], list_log, &x);
    if (!x.sizes.n || points_write(&x.sizes, b->dirs[b->meta_dir].path, LOG_SIZES_FILE))
        log_sizes_remove(b);
}
