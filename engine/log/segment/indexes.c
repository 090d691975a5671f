// Loads, extends, searches, rebuilds and writes the offset index and the time index of a segment (Kafka's .index and .timeindex). indexes.h
// has the invariants, and index_table.h the cache that holds their entries.
//
//   - An append adds entries in memory. They are written at a checkpoint, when the segment is sealed, or when unwritten entries *crowd* the
//     cache by taking more than half of it.
//   - The first use of an existing segment loads its indexes: it checks the files' last entries, and then *walks* the headers of the
//     batches after them to add what is missing. A rebuild is the same walk from position 0.
//   - A search looks in memory, and then in the file.
//
// Indexes are only hints (S10), so a missing or corrupt file is rebuilt from the batches. A shortage of memory, space or descriptors is
// returned instead. If the walk meets a corrupt batch, the segment is reported for repair; enum build_mode says what becomes of the
// indexes. A *finished* segment is one that is sealed, completely written and synced.
#include "engine/log/segment/segment.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/io/file_error.h"
#include "engine/log/segment/trash.h"

#include <errno.h>
#include <stdlib.h>

// Numbers of unwritten entries. A checkpoint does not write fewer than FEW: after a crash they are quickly found again in the batches, and
// so the files of thousands of logs are not opened for a few entries each. MANY are worth a write between checkpoints.
enum { FEW = 64, MANY = 512 };

static struct index_cache *cache_of(const struct segment *s)
{
    return &s->log->env->indexes;
}

// Returns MANY, or less for a small cache.
static uint32_t many(const struct segment *s)
{
    return (uint32_t)SL_MIN(cache_of(s)->limit / 256 + 2, (uint64_t)MANY);
}

// ---- memory -------------------------------------------------------------------------------------------------------------------
static void pair_init(struct index_pair *p, const struct segment *s)
{
    *p = (struct index_pair){.stale = true};
    for (enum index_kind k = 0; k < INDEX_KINDS; k++)
        index_table_init(&p->of[k], cache_of(s), k);
}

static void pair_clear(struct index_pair *p)
{
    for (enum index_kind k = 0; k < INDEX_KINDS; k++)
        index_table_clear(&p->of[k]);
    p->bytes_since = 0;
    p->stale = true;
}

static uint32_t unwritten(const struct index_pair *p)
{
    return p->of[INDEX_OF_OFFSETS].count - p->of[INDEX_OF_OFFSETS].written;
}

// Whether `entries` more fit in segment.index.bytes. A *stretched* segment, which grows beyond its log's settings because the broker has
// too many segments, may have at least Kafka's default.
static bool has_room(const struct segment *s, const struct index_table *t, uint32_t entries)
{
    enum { STRETCHED_BYTES = 10 << 20 }; // Kafka's default
    return index_table_bytes(t, t->count + entries) <=
           SL_MAX(s->log->cfg.segment_index_bytes, s->stretched ? (uint32_t)STRETCHED_BYTES : 0);
}

// Indexes the batch at `pos` by Kafka's rule: an entry after every index.interval.bytes. `newest` is the largest timestamp so far, with its
// offset. The time index keeps its last place free for the entry that seals it. Without memory, a later batch gets the entry.
static void pair_add(struct index_pair *p, const struct segment *s, uint32_t pos, const struct batch_info *b,
                     struct index_entry newest)
{
    struct index_table *offsets = &p->of[INDEX_OF_OFFSETS], *times = &p->of[INDEX_OF_TIMES];
    if (p->bytes_since > s->log->cfg.index_interval_bytes && has_room(s, offsets, 1)) {
        struct index_entry e = {.offset = batch_info_last_offset(b) - s->base_offset, .value = pos};
        int rc = has_room(s, times, 2) ? index_table_append(times, newest) : 0;
        if (rc != -ENOMEM && !index_table_append(offsets, e))
            p->bytes_since = 0;
    }
    p->bytes_since += b->size;
}

static struct index_entry newest_of(const struct segment *s)
{
    return (struct index_entry){.offset = s->max_timestamp_offset - s->base_offset,
                                .value = s->max_timestamp};
}

void segment_index_init(struct segment *s)
{
    s->index = (struct segment_index){.loaded = true, .usable = {UINT32_MAX, UINT32_MAX}};
    pair_init(&s->index.tables, s);
    fiber_mutex_init(&s->index.lock);
}

void segment_index_unload(struct segment *s)
{
    for (enum index_kind k = 0; k < INDEX_KINDS && s->index.loaded; k++)
        s->index.usable[k] = s->index.tables.of[k].written;
    pair_clear(&s->index.tables);
    s->index.loaded = false;
}

void segment_index_move(struct segment *s, struct index_cache *to)
{
    for (enum index_kind k = 0; k < INDEX_KINDS; k++)
        index_table_move(&s->index.tables.of[k], to);
}

void segment_index_add(struct segment *s, uint32_t pos, const struct batch_info *b)
{
    SL_ASSERT(s->index.loaded);
    pair_add(&s->index.tables, s, pos, b, newest_of(s));
}

bool segment_index_is_full(const struct segment *s)
{
    const struct index_table *of = s->index.tables.of;
    return !has_room(s, &of[INDEX_OF_OFFSETS], 1) || !has_room(s, &of[INDEX_OF_TIMES], 2);
}

bool segment_index_wants_write(const struct segment *s)
{
    uint32_t n = unwritten(&s->index.tables);
    return s->finished ? n > 0 : index_cache_is_crowded(cache_of(s)) && n >= many(s);
}

// ---- reading the files ----------------------------------------------------------------------------------------------------------
// A segment that has left its log has its files in the trash (trash.h), under other names. Its old names may belong to a compacted segment
// by now.
static void path_of(const struct segment *s, enum index_kind kind, char path[SL_PATH_BYTES])
{
    enum segment_file which = kind == INDEX_OF_TIMES ? SEG_TIMEINDEX : SEG_INDEX;
    if (s->trash_no)
        trash_path(s->log->dir, s->base_offset, s->trash_no, which, path, SL_PATH_BYTES);
    else
        segment_path(s, which, path, SL_PATH_BYTES);
}

// Opens an index file, and starts over if the segment went to the trash meanwhile. Returns the file or -errno. `st` may be NULL.
static io_file open_to_read(const struct segment *s, enum index_kind kind, struct io_stat *st)
{
    for (;;) {
        char path[SL_PATH_BYTES];
        uint64_t trash_no = s->trash_no;
        path_of(s, kind, path);
        int rc = st ? fio_stat(path, st) : 0;
        io_file f = rc ? rc : fio_open(path, IO_RDONLY, 0);
        if (s->trash_no == trash_no)
            return f;
        if (f >= 0)
            fio_close(f);
    }
}

static int search_table(const struct segment *s, struct index_table *t, struct index_search *q)
{
    if (index_table_peek(t, q))
        return 0;
    io_file f = open_to_read(s, t->kind, NULL);
    if (f < 0)
        return f;
    int rc = index_table_search(t, f, q);
    fio_close(f);
    return rc;
}

// ---- loading and rebuilding -----------------------------------------------------------------------------------------------------
// Why indexes are built. In their order: to load them, because a file is missing or corrupt, because an entry was wrong, and the same in
// the background. At a corrupt batch the first two end the indexes there, except during recovery. The other two fail and keep the old
// indexes, which lead past that batch.
enum build_mode { BUILD_FROM_FILES, BUILD_FOR_FILES, BUILD_ANEW, BUILD_ANEW_YIELDING };

// A load or rebuild under way.
struct build {
    bool partial; // the walk has stopped at a corrupt batch
    struct segment *s;
    enum build_mode mode;
    struct index_pair tables; // the new indexes; they replace the segment's only on success
    struct segment_scan scan; // reads the batch headers
};

// Returns 1 if the table has the whole file, 0 if it has less, or the -errno of a shortage. An unreadable file has no entries.
static int open_table(struct build *b, enum index_kind kind)
{
    const struct segment *s = b->s;
    struct index_table *t = &b->tables.of[kind];
    struct io_stat st = {0};
    io_file f = open_to_read(s, kind, &st);
    int rc = SL_MIN(f, 0);
    if (!rc) {
        uint64_t count = SL_MIN(st.size / index_table_bytes(t, 1), (uint64_t)s->index.usable[kind]);
        int64_t max_value = kind == INDEX_OF_TIMES ? INT64_MAX : (int64_t)s->size - 1;
        rc = index_table_open(t, f, (uint32_t)count, max_value, s->index.trust == INDEX_UNSYNCED);
        fio_close(f);
    }
    return io_is_shortage(rc) ? rc : !rc && st.size == index_table_bytes(t, t->count);
}

// Checks whether the time index lacks its end, which shows in a batch after its last entry that is newer. If so, the offset index is
// truncated to that entry, and the walk finds the rest of both anew. Valid files stay as they are.
static int check_times(struct build *b)
{
    struct index_table *offsets = &b->tables.of[INDEX_OF_OFFSETS];
    const struct index_entry newest = b->tables.of[INDEX_OF_TIMES].last;
    struct index_search q = {.by = INDEX_BY_OFFSET, .key = newest.offset};
    struct batch_info i = {.max_timestamp = -1};
    int rc = search_table(b->s, offsets, &q);
    if (q.count == offsets->count)
        return 0;
    for (int64_t pos = q.found.value; !rc && pos <= offsets->last.value && i.max_timestamp <= newest.value;
         pos += i.size)
        rc = segment_scan_header(&b->scan, (uint32_t)pos, &i);
    if (io_is_shortage(rc))
        return rc;
    if (rc || i.max_timestamp > newest.value) {
        index_table_truncate(offsets, &q);
        b->tables.stale = true;
    }
    return 0;
}

// Checks the last offset entry against its batch, and sets *pos after that batch. If they do not match, all entries are dropped.
static int check_last(struct build *b, uint32_t *pos)
{
    const struct index_entry last = b->tables.of[INDEX_OF_OFFSETS].last;
    struct batch_info i = {0};
    int rc = last.value ? segment_header_at(b->s, (uint32_t)last.value, &i) : -EBADMSG;
    if (!rc && (SL_CANARY(INDEX_BELIEVED) || batch_info_last_offset(&i) - b->s->base_offset == last.offset)) {
        *pos = (uint32_t)last.value + i.size;
        b->tables.bytes_since = i.size;
    } else {
        pair_clear(&b->tables);
    }
    return rc == -EBADMSG ? 0 : rc;
}

// Takes from the files what can be trusted, and sets *pos to where the walk has to go on.
static int open_tables(struct build *b, uint32_t *pos)
{
    int offsets = open_table(b, INDEX_OF_OFFSETS);
    int times = offsets < 0 ? offsets : open_table(b, INDEX_OF_TIMES);
    if (times < 0)
        return times;
    b->tables.stale = !offsets || !times;
    bool doubted = b->s->index.trust != INDEX_TRUSTED || !times || !b->tables.of[INDEX_OF_TIMES].count;
    int rc = doubted ? check_times(b) : 0;
    return rc ? rc : check_last(b, pos);
}

// Indexes the batches from `pos` to the segment's end, which may move meanwhile. It does not suspend after it has reached the end. While
// the cache is crowded, long walks of finished segments take turns. An unfinished segment does not queue for that, because appends and
// checkpoints wait for it. Returns 0 or -errno; -ERANGE if the time index names an offset beyond the last batch.
static int walk(struct build *b, uint32_t pos)
{
    struct segment *s = b->s;
    struct index_entry newest = b->tables.of[INDEX_OF_TIMES].last;
    struct batch_info i;
    bool has_turn = false;
    int64_t last = -1, stored = b->tables.of[INDEX_OF_TIMES].count ? newest.offset : INT64_MIN;
    int rc = 0;
    for (; pos < s->size && !(rc = segment_scan_header(&b->scan, pos, &i)); pos += i.size) {
        // A batch whose offset goes back is corrupt, and an index entry for it would confirm the wrong offset.
        if (i.base_offset <= last && s->log->env->suspected) {
            rc = segment_suspect(s);
            break;
        }
        last = batch_info_last_offset(&i);
        if (b->mode == BUILD_ANEW_YIELDING && (gate_is_taken(&s->log->gate) || s->log->env->stopping)) {
            rc = -ECANCELED;
            break;
        }
        if (i.max_timestamp > newest.value)
            newest = (struct index_entry){batch_info_last_offset(&i) - s->base_offset, i.max_timestamp};
        pair_add(&b->tables, s, pos, &i, newest);
        if (!has_turn && s->finished && unwritten(&b->tables) > many(s) &&
            index_cache_is_crowded(cache_of(s))) {
            fiber_lock(&cache_of(s)->walk);
            has_turn = true;
        }
    }
    if (has_turn)
        fiber_unlock(&cache_of(s)->walk);
    // A torn time entry would be taken for the segment's newest timestamp, and might keep the segment from ever expiring.
    if (!rc && stored > SL_MAX(last - s->base_offset, b->tables.of[INDEX_OF_OFFSETS].last.offset))
        return -ERANGE;
    b->partial = rc == -EBADMSG && b->mode < BUILD_ANEW && s->log->env->suspected;
    if (b->partial)
        rc = 0;
    if (!rc && newest.value >= SL_MAX(s->max_timestamp, 0)) {
        s->max_timestamp = newest.value;
        s->max_timestamp_offset = s->base_offset + newest.offset;
    }
    return rc;
}

// Loads or rebuilds both indexes. On failure the old ones stay. The caller holds s->index.lock.
static int build(struct segment *s, enum build_mode mode)
{
    bool from_files = mode == BUILD_FROM_FILES;
    struct segment_index *x = &s->index;
    struct build b = {.s = s, .mode = mode, .scan = {.seg = s}};
    uint32_t pos = 0;
    pair_init(&b.tables, s);
    int rc = from_files ? open_tables(&b, &pos) : 0;
    if (!rc)
        rc = walk(&b, pos);
    if (rc == -ERANGE) {
        pair_clear(&b.tables);
        rc = walk(&b, 0);
    }
    free(b.scan.buf);
    if (rc) {
        pair_clear(&b.tables);
        return rc;
    }
    for (enum index_kind k = 0; k < INDEX_KINDS; k++)
        index_table_replace(&x->tables.of[k], &b.tables.of[k]);
    x->tables.bytes_since = b.tables.bytes_since;
    x->tables.stale = b.tables.stale;
    x->loaded = true;
    x->trust = INDEX_TRUSTED;
    x->rebuilds += !from_files;
    s->damage.unindexed = b.partial;
    if (!from_files && s->log->env->suspected)
        reactor_count(s->log->env->r, METRIC_INDEXES_REBUILT, 1);
    if (segment_index_wants_write(s))
        cache_of(s)->write_later(s->log);
    return 0;
}

// The caller has the lock afterwards, whatever the result.
static int lock_and_load(struct segment *s)
{
    fiber_lock(&s->index.lock);
    return s->index.loaded ? 0 : build(s, BUILD_FROM_FILES);
}

static int unlock(struct segment *s, int rc)
{
    fiber_unlock(&s->index.lock);
    return rc;
}

int segment_load_index(struct segment *s)
{
    return s->index.loaded ? 0 : unlock(s, lock_and_load(s));
}

// One rebuild serves all readers that met the same wrong entry: those that waited for the lock meanwhile do not repeat it.
int segment_rebuild_index(struct segment *s)
{
    uint32_t rebuilds = s->index.rebuilds;
    fiber_lock(&s->index.lock);
    return unlock(s, s->index.rebuilds == rebuilds ? build(s, BUILD_ANEW) : 0);
}

int segment_rebuild_index_yielding(struct segment *s)
{
    fiber_lock(&s->index.lock);
    return unlock(s, build(s, BUILD_ANEW_YIELDING));
}

static int rebuild_for_file(struct segment *s, int why)
{
    sl_log(SL_WARN, "log", "an index file is %s: rebuilding it dir=%s segment=%lld",
           why == -ENOENT ? "missing" : "damaged", s->log->dir, (long long)s->base_offset);
    return build(s, BUILD_FOR_FILES);
}

// ---- searching ----------------------------------------------------------------------------------------------------------------
// Searches, and rebuilds the indexes if the file is missing or corrupt. A segment that has left its log is not rebuilt: its files may be
// gone, and its last readers walk on from an earlier entry.
static int search_locked(struct segment *s, enum index_kind kind, struct index_search *q)
{
    int rc = search_table(s, &s->index.tables.of[kind], q);
    if (!rc || io_is_shortage(rc))
        return rc;
    if (s->trash_no)
        return 0;
    rc = rebuild_for_file(s, rc);
    return rc ? rc : search_table(s, &s->index.tables.of[kind], q);
}

static bool peek(const struct segment *s, enum index_kind kind, struct index_search *q)
{
    return index_table_peek(&s->index.tables.of[kind], q) && s->index.loaded;
}

static int search(struct segment *s, enum index_kind kind, struct index_search *q)
{
    if (peek(s, kind, q))
        return 0;
    int rc = lock_and_load(s);
    return unlock(s, rc ? rc : search_locked(s, kind, q));
}

// Returns a search for the last entry at or below the absolute `offset`.
static struct index_search up_to(const struct segment *s, int64_t offset)
{
    return (struct index_search){.by = INDEX_BY_OFFSET,
                                 .key = offset < s->base_offset ? -1 : offset - s->base_offset};
}

static struct offset_position position_found(const struct segment *s, const struct index_search *q)
{
    return (struct offset_position){.offset = s->base_offset + q->found.offset,
                                    .position = (uint32_t)q->found.value};
}

bool segment_index_peek(const struct segment *s, int64_t offset, struct offset_position *out)
{
    struct index_search q = up_to(s, offset);
    bool exact = peek(s, INDEX_OF_OFFSETS, &q);
    *out = position_found(s, &q);
    return exact;
}

bool segment_index_peek_position(const struct segment *s, uint32_t end, struct offset_position *out)
{
    struct index_search q = {.by = INDEX_BY_VALUE, .key = (int64_t)end - 1};
    bool exact = peek(s, INDEX_OF_OFFSETS, &q);
    *out = position_found(s, &q);
    return exact;
}

void segment_index_prefetch(struct segment *s, uint32_t end)
{
    struct index_search q = {.by = INDEX_BY_VALUE, .key = (int64_t)end - 1};
    if (s->index.lock.held)
        return;
    fiber_lock(&s->index.lock);
    (void)unlock(s, search_table(s, &s->index.tables.of[INDEX_OF_OFFSETS], &q));
}

int segment_index_find(struct segment *s, int64_t offset, struct offset_position *out)
{
    struct index_search q = up_to(s, offset);
    int rc = offset > s->base_offset ? search(s, INDEX_OF_OFFSETS, &q) : 0; // the first batch has no entry
    *out = position_found(s, &q);
    return rc;
}

static int search_times(struct segment *s, struct index_search q, struct timestamp_offset *out)
{
    int rc = search(s, INDEX_OF_TIMES, &q);
    *out = (struct timestamp_offset){.timestamp = q.found.value, .offset = s->base_offset + q.found.offset};
    return rc;
}

int segment_index_find_time(struct segment *s, int64_t timestamp, struct timestamp_offset *out)
{
    return search_times(s, (struct index_search){.by = INDEX_BY_VALUE, .key = timestamp}, out);
}

int segment_index_newest_below(struct segment *s, int64_t end, struct timestamp_offset *out)
{
    return search_times(s, up_to(s, end - 1), out);
}

int segment_index_next_position(struct segment *s, uint32_t *pos)
{
    struct index_search q = {.by = INDEX_BY_VALUE, .key = *pos};
    int rc = search(s, INDEX_OF_OFFSETS, &q);
    q = (struct index_search){.by = INDEX_BY_NUMBER, .key = q.count};
    if (!rc)
        rc = search(s, INDEX_OF_OFFSETS, &q);
    if (rc || q.found.value <= *pos)
        return rc ? rc : -ENOENT;
    *pos = (uint32_t)q.found.value;
    return 0;
}

// ---- writing ------------------------------------------------------------------------------------------------------------------
// Durably truncates an index file to so many entries, if the file exists.
static int truncate_file(const struct segment *s, enum index_kind kind, uint32_t entries)
{
    char path[SL_PATH_BYTES];
    path_of(s, kind, path);
    io_file f = fio_open(path, IO_RDWR, 0);
    if (f < 0)
        return f == -ENOENT ? 0 : f;
    int rc = fio_ftruncate(f, index_table_bytes(&s->index.tables.of[kind], entries));
    if (!rc)
        rc = fio_fsync(f, false);
    fio_close(f);
    return rc;
}

static int write_file(const struct segment *s, enum index_kind kind, uint32_t upto, bool sync)
{
    char path[SL_PATH_BYTES];
    const struct index_table *t = &s->index.tables.of[kind];
    path_of(s, kind, path);
    io_file f = fio_open(path, IO_RDWR | (t->written ? 0 : IO_CREATE), 0644);
    if (f < 0)
        return f;
    int rc = index_table_write(t, f, upto);
    if (!rc && s->index.tables.stale)
        rc = fio_ftruncate(f, index_table_bytes(t, upto));
    if (!rc && sync)
        rc = fio_fsync(f, false);
    fio_close(f);
    return rc;
}

// Returns the number of entries below the offset `end`, but at least the written ones. The others are in memory, so this needs no file.
static uint32_t count_below(const struct segment *s, enum index_kind kind, int64_t end)
{
    struct index_search q = up_to(s, end - 1);
    (void)peek(s, kind, &q);
    return SL_MAX(q.count, s->index.tables.of[kind].written);
}

// Writes the entries below `end`. INT64_MAX also seals the time index with the segment's newest timestamp.
static int write_files(struct segment *s, int64_t end, bool sync)
{
    struct index_pair *p = &s->index.tables;
    if (end == INT64_MAX && has_room(s, &p->of[INDEX_OF_TIMES], 1) &&
        index_table_append(&p->of[INDEX_OF_TIMES], newest_of(s)) == -ENOMEM)
        return -ENOMEM;
    uint32_t times = count_below(s, INDEX_OF_TIMES, end), offsets = count_below(s, INDEX_OF_OFFSETS, end);
    int rc = write_file(s, INDEX_OF_TIMES, times, sync);
    if (!rc)
        rc = write_file(s, INDEX_OF_OFFSETS, offsets, sync);
    if (rc)
        return rc;
    index_table_set_written(&p->of[INDEX_OF_TIMES], times);
    index_table_set_written(&p->of[INDEX_OF_OFFSETS], offsets);
    p->stale = false;
    return 0;
}

// As write_files, but if a file has vanished it rebuilds the indexes and writes them anew.
static int write_locked(struct segment *s, int64_t end, bool sync)
{
    SL_ASSERT(s->index.loaded && !s->trash_no);
    int rc = write_files(s, end, sync);
    if (rc == -ENOENT && !(rc = rebuild_for_file(s, rc)))
        rc = write_files(s, end, sync);
    return rc;
}

// This does nothing while the lock is held, because a checkpoint must not wait for a rebuild, which reads the whole segment. Nor does it
// write before the .log file has its name, because a start takes an index without its .log for a lost segment.
int segment_write_indexes(struct segment *s, int64_t durable_end)
{
    if (!s->index.loaded || s->index.lock.held || s->name != SEG_NAMED)
        return 0;
    uint32_t n = count_below(s, INDEX_OF_OFFSETS, durable_end) - s->index.tables.of[INDEX_OF_OFFSETS].written;
    if (n < SL_MIN(many(s), (uint32_t)FEW))
        return 0;
    fiber_lock(&s->index.lock);
    return unlock(s, write_locked(s, durable_end, false));
}

int segment_put_indexes(struct segment *s, bool sync)
{
    int rc = lock_and_load(s);
    return unlock(s, rc ? rc : write_locked(s, INT64_MAX, sync));
}

// The offset index shrinks first and grows last, so it never reaches further than the time index.
static int repair_locked(struct segment *s)
{
    int rc = truncate_file(s, INDEX_OF_OFFSETS, s->index.tables.of[INDEX_OF_OFFSETS].written);
    return rc ? rc : write_locked(s, INT64_MAX, true);
}

int segment_repair_indexes(struct segment *s)
{
    int rc = lock_and_load(s);
    if (!rc)
        rc = repair_locked(s);
    if (!rc)
        s->index.removed = false;
    if (rc && index_cache_is_crowded(cache_of(s))) // on a full disk, rebuilt indexes must not fill the memory
        segment_index_unload(s);
    return unlock(s, rc);
}

// Truncates both files to the entries below the offset `end`, and unloads the indexes.
static int truncate_locked(struct segment *s, int64_t end)
{
    struct index_search q[INDEX_KINDS] = {up_to(s, end - 1), up_to(s, end - 1)};
    // Writing the new entries first only saves the next load a walk, so a full disk does not stop the truncation.
    int rc = !unwritten(&s->index.tables) ? 0 : write_locked(s, end, false);
    if (io_is_shortage(rc))
        rc = 0;
    for (enum index_kind k = 0; k < INDEX_KINDS && !rc; k++)
        rc = search_locked(s, k, &q[k]);
    if (rc)
        return rc;
    segment_index_unload(s);
    for (enum index_kind k = 0; k < INDEX_KINDS; k++)
        s->index.usable[k] = SL_MIN(s->index.usable[k], q[k].count);
    for (enum index_kind k = 0; k < INDEX_KINDS && !rc; k++)
        rc = truncate_file(s, k, s->index.usable[k]);
    return rc;
}

// Durably removes both files. The offset index goes first, because Kafka rebuilds both if that one is missing.
static int remove_locked(struct segment *s)
{
    for (enum index_kind k = 0; k < INDEX_KINDS; k++) {
        char path[SL_PATH_BYTES];
        path_of(s, k, path);
        int rc = fio_unlink(path, false);
        if (rc && rc != -ENOENT)
            return rc;
    }
    return fio_sync_dir(s->log->dir);
}

int segment_remove_indexes(struct segment *s)
{
    fiber_lock(&s->index.lock);
    return unlock(s, remove_locked(s));
}

// A finished segment's files are removed, not shortened. If the truncation gave up or crashed, nothing would complete shortened files
// again, and Kafka would trust them.
int segment_truncate_indexes(struct segment *s, int64_t end, struct segment *heir)
{
    heir->index.loaded = false;
    if (s->finished) {
        fiber_lock(&s->index.lock);
        segment_index_unload(s);
        s->index.removed = true;
        return unlock(s, remove_locked(s));
    }
    int rc = lock_and_load(s);
    return unlock(s, rc ? rc : truncate_locked(s, end));
}
