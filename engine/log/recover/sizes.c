// Converts between a log's description and its *rows* in sluice.sizes, the file in which a clean shutdown notes each log's offsets and
// size, so that the next startup can notice missing segments. sizes.h lists the rows.
//
// The rows live in a struct points, the table of an offset checkpoint file, under the name TOPIC_ID.suffix. log_sizes_note sets them at
// the shutdown, and the other functions read them at startup. The caller reads and writes the file. A missing row reads as -1, which
// means unknown.
#include "engine/log/recover/sizes.h"

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/log/recover/recover.h"

#include <stdio.h>

enum { NAME_BYTES = SL_UUID_TEXT_LEN + sizeof(".deleted") };
enum size_row {
    ROW_BYTES,
    ROW_DIR,
    ROW_EPOCH,
    ROW_END,
    ROW_START,
    ROW_DIRTY,
    ROW_NAME,
    ROW_CRC,
    ROW_DELETED,
    SIZE_ROWS
};

static const char *name_row(char out[NAME_BYTES], const struct sl_uuid *topic, enum size_row row)
{
    static const char *const SUFFIXES[] = {"bytes", "dir",  "epoch", "end",    "start",
                                           "dirty", "name", "crc",   "deleted"};
    sl_uuid_to_text(topic, out);
    snprintf(out + SL_UUID_TEXT_LEN, NAME_BYTES - SL_UUID_TEXT_LEN, ".%s", SUFFIXES[row]);
    return out;
}

static int64_t get_row(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                       enum size_row row)
{
    char name[NAME_BYTES];
    return points_find(sizes, name_row(name, topic, row), partition);
}

int64_t log_sizes_end(const struct points *sizes, const struct sl_uuid *topic, int32_t partition)
{
    return get_row(sizes, topic, partition, ROW_END);
}

// Returns 63 bits of a directory.id, so that the value is not negative.
static int64_t dir_hash(const struct sl_uuid *dir)
{
    return (int64_t)(be64_load(dir->b) >> 1);
}

bool log_sizes_was_in(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      const struct sl_uuid *dir)
{
    return get_row(sizes, topic, partition, ROW_DIR) == dir_hash(dir);
}

struct sl_uuid log_sizes_id_of(const struct points *sizes, const char *topic, int32_t partition,
                               const struct sl_uuid *dir)
{
    struct sl_uuid id, latest = {0};
    int64_t hash = crc32c(0, topic, strlen(topic));
    for (const struct point_row *row = sizes->rows; row; row = row->hh.next)
        if (row->offset == hash && !sl_uuid_from_text(row->topic, strcspn(row->topic, "."), &id) &&
            get_row(sizes, &id, partition, ROW_NAME) == hash && log_sizes_was_in(sizes, &id, partition, dir))
            latest = id;
    return latest;
}

void log_sizes_expect(const struct points *sizes, const struct sl_uuid *topic, int32_t partition,
                      struct log_expected *e)
{
    int64_t size[SIZE_ROWS];
    for (enum size_row row = 0; row < SIZE_ROWS; row++)
        size[row] = get_row(sizes, topic, partition, row);
    if (e->end >= 0 && e->end != size[ROW_END])
        return;
    e->start = size[ROW_START];
    e->end = size[ROW_END];
    e->bytes = size[ROW_BYTES];
    e->epoch = size[ROW_EPOCH];
    e->epochs_crc = size[ROW_CRC];
    e->first_dirty = SL_MAX(size[ROW_DIRTY], 0);
}

void log_sizes_note(struct points *sizes, struct log *l, const struct sl_uuid *dir)
{
    char name[NAME_BYTES];
    struct log_found f = log_outline(l);
    struct log_ends ends;
    log_get_ends(l, &ends);
    if (ends.local_start > f.start) { // a tiered log has expired segments, which the next start deletes
        f.start = ends.local_start;
        f.bytes = -1;
    }
    if (log_awaits_missing_records(l)) // the next start has to look for the gap again
        f.bytes = f.bytes >= 0 && log_missing_bytes(l) ? f.bytes + log_missing_bytes(l) : -1;
    // A log that starts with its first segment needs no row. It may also have lost earlier ones, which another copy still has.
    int64_t deleted = l->segments_n && l->segments[0]->base_offset != ends.log_start ? ends.log_start : -1;
    int64_t hash = crc32c(0, l->topic, strlen(l->topic)), crc = recover_epochs_crc(l, f.end);
    // The values are in the order of enum size_row.
    const int64_t rows[] = {f.bytes,       dir_hash(dir), f.epoch, f.end,  f.start,
                            f.first_dirty, hash,          crc,     deleted};
    for (enum size_row row = 0; row < SIZE_ROWS; row++)
        points_set(sizes, name_row(name, &l->topic_id, row), l->partition, rows[row]);
}

int64_t log_sizes_moved_start(const struct points *sizes, const struct log *l, const struct sl_uuid *dir)
{
    int64_t start = get_row(sizes, &l->topic_id, l->partition, ROW_DELETED);
    if (start < 0 || start > l->appended.offset || log_sizes_was_in(sizes, &l->topic_id, l->partition, dir))
        return -1;
    bool is_written = log_sizes_end(sizes, &l->topic_id, l->partition) != l->appended.offset ||
                      epoch_cache_latest(&l->epochs) > get_row(sizes, &l->topic_id, l->partition, ROW_EPOCH);
    return is_written ? -1 : start;
}

void log_sizes_check_first_dirty(const struct points *sizes, struct log *l)
{
    struct log_expected e = LOG_NOTHING_EXPECTED;
    const struct log_found f = log_outline(l);
    log_sizes_expect(sizes, &l->topic_id, l->partition, &e);
    if (e.first_dirty) // also after a move by hand, which leaves cleaner-offset-checkpoint behind
        log_note_compaction(l);
    bool is_changed = f.end != e.end || f.epoch > e.epoch || (e.bytes >= 0 && f.bytes != e.bytes);
    if (is_changed && f.first_dirty == e.first_dirty && !SL_CANARY(CHANGED_LOG_KEEPS_DIRTY))
        log_lower_first_dirty(l, 0);
}
