// An index table is the content of one offset or time index file (format/index.h, format/timeindex.h). Only some *chunks* of it, which
// are runs of consecutive entries, are in memory.
//
//   0 .................................. written .......... count
//   |- in the file, and perhaps cached --|- in memory only --|
//
// The tables of a shard share one cache, which evicts the chunks that were used longest ago. A chunk with unwritten entries
// stays. Nobody holds a written chunk across a suspension, so nobody ever waits for the cache's memory.
//
// All functions run on the shard's reactor. Those that take a file suspend, and the owner runs one of them at a time on a
// table; index_table_append and index_table_peek may run meanwhile.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_INDEX_TABLE_H
#define SLUICE_ENGINE_LOG_SEGMENT_INDEX_TABLE_H

#include "engine/io/fiber.h"

struct log_home;

struct index_cache {
    struct reactor *r;
    uint64_t limit;       // bytes; written chunks may always have half of this, however many are unwritten
    uint64_t bytes;       // of all chunks
    uint64_t evictable;   // bytes of the chunks on `lru`
    struct list_node lru; // the chunk that was used longest ago comes first
    // While the cache is crowded, this lets only one finished segment at a time do a long rebuild of its indexes.
    struct fiber_mutex walk;
    // Asks for the log's unwritten entries to be written soon. It does not suspend.
    void (*write_later)(struct log_home *log);
};

// The cache begins without a limit.
void index_cache_init(struct index_cache *c, struct reactor *r, void (*write_later)(struct log_home *log));
// Whether chunks with unwritten entries take more than half of the limit.
static inline bool index_cache_is_crowded(const struct index_cache *c)
{
    return c->bytes - c->evictable > c->limit / 2;
}

enum index_kind { INDEX_OF_OFFSETS, INDEX_OF_TIMES, INDEX_KINDS };

struct index_entry {
    int64_t offset; // relative to the segment's base offset
    int64_t value;  // a position in the segment, or a timestamp in ms
};

struct index_table {
    struct index_cache *cache;
    struct index_chunk **chunks; // those in memory, in the order of their entries
    uint32_t chunks_n, chunks_cap;
    uint32_t count, written; // entries in all; how many of them the file has
    enum index_kind kind;
    struct index_entry last; // the last entry; without entries: offset 0, and position 0 or timestamp -1
};

void index_table_init(struct index_table *t, struct index_cache *cache, enum index_kind kind);
// Frees the table's memory and leaves it empty.
void index_table_clear(struct index_table *t);
// `to` gets the entries of `from` in place of its own, and `from` is left empty.
void index_table_replace(struct index_table *to, struct index_table *from);
// Moves the table's chunks to another cache.
void index_table_move(struct index_table *t, struct index_cache *to);
// Returns 0, -ENOMEM, or -EINVAL if the entry is out of range or does not rise above the last one.
int index_table_append(struct index_table *t, struct index_entry e);

// A search for the last entry whose offset, value or number (from 0) is at most `key`.
enum index_field { INDEX_BY_OFFSET, INDEX_BY_VALUE, INDEX_BY_NUMBER };
struct index_search {
    enum index_field by;
    int64_t key;
    // The result. A search that fails, or is incomplete, leaves an earlier entry here, or none.
    struct index_entry found; // if there is none: the same as `last` of an empty table
    uint32_t count;           // the number of entries up to and including `found`
    // The entries [count, end) were not examined. The search is complete if that range is empty.
    uint32_t end;
};
// Searches in memory only. Returns false if the file may have a better entry.
bool index_table_peek(const struct index_table *t, struct index_search *q);
// Fiber. Searches the file too, by bisection. Returns 0 or -errno; -EBADMSG if the file is too short or its entries do not rise.
int index_table_search(struct index_table *t, io_file f, struct index_search *q);

// Fiber. Makes an empty table stand for the file's first `count` entries, as far as they rise and their values are at most `max_value`.
// Unless `read_all` is set, it reads only the last few entries if those are valid. It caches nothing. Returns 0 or -errno.
int index_table_open(struct index_table *t, io_file f, uint32_t count, int64_t max_value, bool read_all);
// Removes the entries after the result of a search, from the table only. All entries must be written.
void index_table_truncate(struct index_table *t, const struct index_search *q);
// Fiber. Writes the entries from `written` up to `upto`. Returns 0 or -errno. They stay in memory until index_table_set_written.
int index_table_write(const struct index_table *t, io_file f, uint32_t upto);
void index_table_set_written(struct index_table *t, uint32_t upto);
// Returns the length of a file with so many entries.
size_t index_table_bytes(const struct index_table *t, uint32_t entries);

#endif
