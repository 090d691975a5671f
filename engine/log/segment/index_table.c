// Keeps parts of offset and time index files in a shard's bounded cache, and searches them. index_table.h has the contract.
//
// A table has a sorted array of *chunks*, each with consecutive entries in the file's format. Appends fill small chunks, which stay until
// they are written. Written chunks are evicted, least recently used first. A search narrows its range in the cached chunks, and then reads
// the file: first where interpolation expects the entry, then by bisection. What it reads becomes new chunks.
//
// Entries from a file must *rise*: each value is above the previous one, and so is each offset (a time index may repeat one). When a file
// is opened, the table ends before the first entry that does not. A search returns -EBADMSG for it, and the caller rebuilds the index.
#include "engine/log/segment/index_table.h"

#include "engine/base/bytes.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/log/format/index.h"
#include "engine/log/format/timeindex.h"

#include <errno.h>
#include <string.h>

// Numbers of entries.
enum {
    APPEND_LEAST = 4,  // the first chunk that appends fill: small, because each partition has one
    APPEND_MOST = 64,  // later chunks grow to this size
    READ_MOST = 512,   // the most that a search reads at a time
    TAIL = 32,         // so many last entries are checked when a file is opened
    TRANSFER = 1 << 13 // the size of one sequential read or write
};
enum { CHUNK_OVERHEAD = 32 }; // bytes: the allocator's header, and the table's pointers

struct index_chunk {
    struct list_node lru; // on index_cache.lru while all of its entries are written
    struct index_table *table;
    uint32_t first;    // the number of its first entry
    uint16_t n, cap;   // entries that it has, and has room for
    uint8_t entries[]; // as in the file
};

// ---- entries ------------------------------------------------------------------------------------------------------------------
size_t index_table_bytes(const struct index_table *t, uint32_t entries)
{
    return (size_t)entries * (t->kind == INDEX_OF_TIMES ? TIME_INDEX_ENTRY_SIZE : OFFSET_INDEX_ENTRY_SIZE);
}

// Returns the entry that stands for "none", and that every valid first entry rises above.
static struct index_entry no_entry(const struct index_table *t)
{
    return (struct index_entry){.value = t->kind == INDEX_OF_TIMES ? -1 : 0};
}

static struct index_entry decode(const struct index_table *t, const uint8_t *entries, uint32_t i)
{
    const uint8_t *p = entries + index_table_bytes(t, i);
    if (t->kind == INDEX_OF_TIMES)
        return (struct index_entry){.offset = be32_load(p + 8), .value = (int64_t)be64_load(p)};
    return (struct index_entry){.offset = be32_load(p), .value = be32_load(p + 4)};
}

static void encode(const struct index_table *t, uint8_t *p, struct index_entry e)
{
    if (t->kind == INDEX_OF_TIMES) {
        be64_store(p, (uint64_t)e.value);
        be32_store(p + 8, (uint32_t)e.offset);
    } else {
        be32_store(p, (uint32_t)e.offset);
        be32_store(p + 4, (uint32_t)e.value);
    }
}

static bool rises(const struct index_table *t, struct index_entry before, struct index_entry e)
{
    bool same_offset = t->kind == INDEX_OF_TIMES && e.offset == before.offset;
    return e.value > before.value && (e.offset > before.offset || same_offset) && e.offset <= INT32_MAX;
}

// Reads `n` entries from number `first` on into `buf`. Returns how many of them rise from *last without exceeding `max_value`, or -errno.
// *last becomes the last such entry.
static int read_rising(const struct index_table *t, io_file f, uint8_t *buf, uint32_t first, uint32_t n,
                       int64_t max_value, struct index_entry *last)
{
    int got = fio_read(f, buf, index_table_bytes(t, n), index_table_bytes(t, first));
    if (got < 0)
        return got;
    reactor_count(t->cache->r, METRIC_INDEX_READ_BYTES, (uint64_t)got);
    uint32_t i = 0;
    for (; index_table_bytes(t, i + 1) <= (size_t)got; i++) {
        struct index_entry e = decode(t, buf, i);
        if (!rises(t, *last, e) || e.value > max_value)
            break;
        *last = e;
    }
    return (int)i;
}

// ---- the cache ----------------------------------------------------------------------------------------------------------------
void index_cache_init(struct index_cache *c, struct reactor *r, void (*write_later)(struct log_home *log))
{
    *c = (struct index_cache){.r = r, .limit = UINT64_MAX, .write_later = write_later};
    list_init(&c->lru);
    fiber_mutex_init(&c->walk);
}

static uint64_t chunk_cost(const struct index_chunk *k)
{
    return sizeof(*k) + index_table_bytes(k->table, k->cap) + CHUNK_OVERHEAD;
}

static void set_evictable(struct index_chunk *k, bool evictable)
{
    struct index_cache *c = k->table->cache;
    if (list_linked(&k->lru)) {
        list_remove(&k->lru);
        c->evictable -= chunk_cost(k);
    }
    if (evictable) {
        list_push_back(&c->lru, &k->lru);
        c->evictable += chunk_cost(k);
    }
}

// Makes the chunk the most recently used one. It is evictable only if all of its entries are written.
static void chunk_touch(struct index_chunk *k)
{
    set_evictable(k, k->first + k->n <= k->table->written);
}

static void cache_add(struct index_chunk *k)
{
    k->table->cache->bytes += chunk_cost(k);
    reactor_count(k->table->cache->r, METRIC_INDEX_CACHE_BYTES, chunk_cost(k));
    chunk_touch(k);
}

static void cache_remove(struct index_chunk *k)
{
    set_evictable(k, false);
    k->table->cache->bytes -= chunk_cost(k);
    reactor_count(k->table->cache->r, METRIC_INDEX_CACHE_BYTES, -chunk_cost(k));
}

// Returns the index in t->chunks of the chunk that has entry `number`, or else of the next chunk.
static uint32_t place_of(const struct index_table *t, uint32_t number)
{
    return SL_LOWER_BOUND(uint32_t, i, t->chunks_n, t->chunks[i]->first + t->chunks[i]->n <= number);
}

static void evict(struct index_chunk *k)
{
    struct index_table *t = k->table;
    uint32_t at = place_of(t, k->first);
    SL_ASSERT(at < t->chunks_n && t->chunks[at] == k && k->first + k->n <= t->written);
    reactor_count(t->cache->r, METRIC_INDEX_EVICTED_BYTES, chunk_cost(k));
    cache_remove(k);
    free(k);
    memmove(t->chunks + at, t->chunks + at + 1, (--t->chunks_n - at) * sizeof(struct index_chunk *));
    if (t->chunks_n >= t->chunks_cap / 4)
        return;
    struct index_chunk **fewer = reallocarray(t->chunks, t->chunks_cap / 2, sizeof(struct index_chunk *));
    if (fewer) {
        t->chunks = fewer;
        t->chunks_cap /= 2;
    }
}

// Evicts down to the limit, but leaves half of the limit to written chunks, however many unwritten ones there are.
static void cache_trim(struct index_cache *c)
{
    while (c->bytes > c->limit && c->evictable > c->limit / 2)
        evict(list_entry(c->lru.next, struct index_chunk, lru));
}

// Adds a chunk with a copy of `n` entries. If they are written, it may be evicted at once.
static int chunk_add(struct index_table *t, uint32_t first, const uint8_t *entries, uint32_t n, uint32_t cap)
{
    struct index_chunk *k = malloc(sizeof(*k) + index_table_bytes(t, cap));
    if (!k || !VEC_ROOM(t->chunks, t->chunks_n, t->chunks_cap)) {
        free(k);
        return -ENOMEM;
    }
    *k = (struct index_chunk){.table = t, .first = first, .n = (uint16_t)n, .cap = (uint16_t)cap};
    list_init(&k->lru);
    memcpy(k->entries, entries, index_table_bytes(t, n));
    uint32_t at = place_of(t, first);
    SL_ASSERT(at == t->chunks_n || t->chunks[at]->first >= first + n);
    memmove(t->chunks + at + 1, t->chunks + at, (t->chunks_n++ - at) * sizeof(struct index_chunk *));
    t->chunks[at] = k;
    cache_add(k);
    cache_trim(t->cache);
    return 0;
}

// ---- tables -------------------------------------------------------------------------------------------------------------------
void index_table_init(struct index_table *t, struct index_cache *cache, enum index_kind kind)
{
    *t = (struct index_table){.cache = cache, .kind = kind};
    t->last = no_entry(t);
}

void index_table_clear(struct index_table *t)
{
    for (uint32_t i = 0; i < t->chunks_n; i++) {
        cache_remove(t->chunks[i]);
        free(t->chunks[i]);
    }
    free(t->chunks);
    index_table_init(t, t->cache, t->kind);
}

void index_table_replace(struct index_table *to, struct index_table *from)
{
    SL_ASSERT(to->cache == from->cache && to->kind == from->kind);
    index_table_clear(to);
    *to = *from;
    for (uint32_t i = 0; i < to->chunks_n; i++)
        to->chunks[i]->table = to;
    index_table_init(from, to->cache, to->kind);
}

void index_table_move(struct index_table *t, struct index_cache *to)
{
    for (uint32_t i = 0; i < t->chunks_n; i++)
        cache_remove(t->chunks[i]);
    t->cache = to;
    for (uint32_t i = 0; i < t->chunks_n; i++)
        cache_add(t->chunks[i]);
    cache_trim(to);
}

int index_table_append(struct index_table *t, struct index_entry e)
{
    struct index_chunk *k = t->chunks_n ? t->chunks[t->chunks_n - 1] : NULL;
    if (!rises(t, t->last, e))
        return -EINVAL;
    if (k && k->n < k->cap && k->first + k->n == t->count) {
        encode(t, k->entries + index_table_bytes(t, k->n++), e);
        set_evictable(k, false);
    } else {
        uint8_t bytes[TIME_INDEX_ENTRY_SIZE];
        uint32_t cap = SL_MIN(t->count + APPEND_LEAST, (uint32_t)APPEND_MOST);
        encode(t, bytes, e);
        if (chunk_add(t, t->count, bytes, 1, cap))
            return -ENOMEM;
    }
    t->count++;
    t->last = e;
    return 0;
}

void index_table_truncate(struct index_table *t, const struct index_search *q)
{
    SL_ASSERT(t->written == t->count && q->count <= t->count);
    index_table_clear(t);
    t->count = t->written = q->count;
    t->last = q->found;
}

// ---- searching ----------------------------------------------------------------------------------------------------------------
static int64_t key_of(const struct index_search *q, struct index_entry e, uint32_t number)
{
    return q->by == INDEX_BY_OFFSET ? e.offset : q->by == INDEX_BY_VALUE ? e.value : number;
}

static bool matches(const struct index_search *q, struct index_entry e, uint32_t number)
{
    return key_of(q, e, number) <= q->key;
}

// Narrows the search by `n` entries, which begin with number `first`.
static void narrow(const struct index_table *t, struct index_search *q, const uint8_t *entries,
                   uint32_t first, uint32_t n)
{
    uint32_t below = SL_LOWER_BOUND(uint32_t, i, n, matches(q, decode(t, entries, i), first + i));
    if (below) {
        q->found = decode(t, entries, below - 1);
        q->count = first + below;
    }
    if (below < n)
        q->end = first + below;
}

static bool chunk_matches(const struct index_search *q, const struct index_chunk *k)
{
    return matches(q, decode(k->table, k->entries, 0), k->first);
}

bool index_table_peek(const struct index_table *t, struct index_search *q)
{
    q->found = t->last;
    q->count = q->end = t->count;
    if (!t->count || matches(q, t->last, t->count - 1))
        return true;
    q->found = no_entry(t);
    q->count = 0;
    uint32_t next = t->chunks_n;
    if (next && !chunk_matches(q, t->chunks[next - 1])) // most searches end in the last chunk
        next = SL_LOWER_BOUND(uint32_t, i, next - 1, chunk_matches(q, t->chunks[i]));
    if (next < t->chunks_n)
        q->end = t->chunks[next]->first;
    if (next) {
        struct index_chunk *k = t->chunks[next - 1];
        narrow(t, q, k->entries, k->first, k->n);
        chunk_touch(k);
    }
    return q->count == q->end;
}

// Estimates the number of the wanted entry, assuming that the keys rise evenly from the entry found so far to the last one.
static uint32_t interpolate(const struct index_table *t, const struct index_search *q)
{
    double low = (double)key_of(q, q->found, q->count), high = (double)key_of(q, t->last, t->count);
    double part = high > low ? ((double)q->key - low) / (high - low) : 0;
    return q->count + (uint32_t)(SL_MIN(SL_MAX(part, 0.0), 1.0) * (t->count - q->count));
}

// The first read is a guess, which is right for a reader that has just left a chunk or is near the end. A small cache gets small chunks.
// Without memory for a chunk the search goes on uncached.
int index_table_search(struct index_table *t, io_file f, struct index_search *q)
{
    uint8_t buf[READ_MOST * TIME_INDEX_ENTRY_SIZE];
    uint32_t most = (uint32_t)SL_MIN(t->cache->limit / 256 + 2, (uint64_t)READ_MOST);
    (void)index_table_peek(t, q);
    for (bool guess = true; q->count < q->end; guess = false) {
        SL_ASSERT(q->end <= t->written);
        uint32_t n = SL_MIN(q->end - q->count, most);
        uint32_t middle = guess ? interpolate(t, q) : q->count + (q->end - q->count) / 2;
        uint32_t first = SL_MIN(SL_MAX(middle, q->count + n / 2) - n / 2, q->end - n);
        struct index_entry last = q->found;
        int rc = read_rising(t, f, buf, first, n, t->last.value, &last);
        if (rc != (int)n)
            return rc < 0 ? rc : -EBADMSG;
        narrow(t, q, buf, first, n);
        (void)chunk_add(t, first, buf, n, n);
    }
    return 0;
}

// ---- files --------------------------------------------------------------------------------------------------------------------
// Sets t->count and t->last by reading the entries from number `first` on, as far as they rise. It trusts those before `first`.
static int open_from(struct index_table *t, io_file f, uint32_t first, uint32_t count, int64_t max_value)
{
    uint8_t *buf = malloc(index_table_bytes(t, SL_MIN(count - first, (uint32_t)TRANSFER)));
    int rc = buf ? TRANSFER : -ENOMEM;
    t->last = no_entry(t);
    for (t->count = first; t->count < count && rc == TRANSFER; t->count += (uint32_t)SL_MAX(rc, 0))
        rc = read_rising(t, f, buf, t->count, SL_MIN(count - t->count, (uint32_t)TRANSFER), max_value,
                         &t->last);
    free(buf);
    return SL_MIN(rc, 0);
}

int index_table_open(struct index_table *t, io_file f, uint32_t count, int64_t max_value, bool read_all)
{
    SL_ASSERT(!t->count);
    uint32_t first = read_all || count < TAIL ? 0 : count - TAIL;
    int rc = count ? open_from(t, f, first, count, max_value) : 0;
    if (!rc && first && t->count < count)
        rc = open_from(t, f, 0, count, max_value);
    t->written = t->count;
    if (rc)
        index_table_clear(t);
    return rc;
}

static void copy_unwritten(const struct index_table *t, uint32_t from, uint32_t to, uint8_t *dst)
{
    for (uint32_t at = place_of(t, from); from < to; at++) {
        SL_ASSERT(at < t->chunks_n && t->chunks[at]->first <= from);
        const struct index_chunk *k = t->chunks[at];
        uint32_t n = SL_MIN(to, k->first + k->n) - from;
        memcpy(dst, k->entries + index_table_bytes(t, from - k->first), index_table_bytes(t, n));
        dst += index_table_bytes(t, n);
        from += n;
    }
}

int index_table_write(const struct index_table *t, io_file f, uint32_t upto)
{
    SL_ASSERT(t->written <= upto && upto <= t->count);
    if (upto == t->written)
        return 0;
    uint8_t *buf = malloc(index_table_bytes(t, SL_MIN(upto - t->written, (uint32_t)TRANSFER)));
    int rc = buf ? 0 : -ENOMEM;
    for (uint32_t from = t->written; from < upto && !rc; from += TRANSFER) {
        uint32_t n = SL_MIN(upto - from, (uint32_t)TRANSFER);
        copy_unwritten(t, from, from + n, buf);
        rc = fio_write(f, buf, index_table_bytes(t, n), index_table_bytes(t, from), 0);
    }
    free(buf);
    return rc;
}

void index_table_set_written(struct index_table *t, uint32_t upto)
{
    SL_ASSERT(t->written <= upto && upto <= t->count);
    uint32_t at = place_of(t, t->written);
    t->written = upto;
    for (; at < t->chunks_n; at++)
        chunk_touch(t->chunks[at]);
    cache_trim(t->cache);
}
