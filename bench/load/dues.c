// The times lie in a ring of words: a batch's key, the number of its times, and those times. An index finds a batch's position by
// its key. A reader checks afterwards that no writer has come round to the words that it copied.
#include "bench/load/dues.h"

#include <stdatomic.h>

#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/batch/batch.h"

enum { BUCKETS = 1 << 15, WAYS = 8, POSITION_BITS = 48, HEAD_WORDS = 2, PRODUCER_BITS = 1 << 20 };
#define POSITION_MASK ((UINT64_C(1) << POSITION_BITS) - 1)

struct dues {
    _Atomic uint64_t index[BUCKETS][WAYS]; // the top bits of a key, and its position; 0: empty
    _Atomic uint64_t words[DUES_WORDS];
    _Atomic uint64_t next;                          // position; it counts on when the ring wraps
    _Atomic uint64_t producers[PRODUCER_BITS / 64]; // a bit for the hash of each id
};

struct dues *dues_new(void)
{
    struct dues *d = must_have(aligned_alloc(64, sizeof(*d) + 64 - sizeof(*d) % 64));
    memset(d, 0, sizeof(*d)); // its page faults come before the load
    d->next = DUES_WORDS;     // so the position of an empty entry counts as overwritten
    return d;
}

void dues_free(struct dues *d)
{
    free(d);
}

uint64_t dues_key(const uint8_t *header, uint32_t part)
{
    int64_t producer = batch_producer_id(header);
    uint32_t which = producer >= 0 ? (uint32_t)batch_base_sequence(header) : batch_crc(header);
    uint64_t sender = sl_hash_pair((uint64_t)producer, (uint64_t)part << 32 | which);
    return sl_hash_pair(sender,
                        (uint64_t)batch_base_timestamp(header) << 20 ^ (uint32_t)batch_record_count(header));
}

static uint64_t bit_of(int64_t id)
{
    return sl_hash_pair((uint64_t)id, 0) % PRODUCER_BITS;
}

bool dues_has_producer(const struct dues *d, int64_t id)
{
    return d->producers[bit_of(id) / 64] >> bit_of(id) % 64 & 1;
}

void dues_note_producer(struct dues *d, int64_t id)
{
    if (!dues_has_producer(d, id))
        d->producers[bit_of(id) / 64] |= UINT64_C(1) << bit_of(id) % 64;
}

static uint64_t word_at(const struct dues *d, uint64_t position)
{
    return atomic_load_explicit(&d->words[position % DUES_WORDS], memory_order_acquire);
}

static void word_set(struct dues *d, uint64_t position, uint64_t value)
{
    atomic_store_explicit(&d->words[position % DUES_WORDS], value, memory_order_release);
}

static bool leads_to(const struct dues *d, uint64_t entry, uint64_t key)
{
    return !((entry ^ key) >> POSITION_BITS) && word_at(d, entry & POSITION_MASK) == key;
}

void dues_note(struct dues *d, uint64_t key, const uint64_t *times, uint32_t n)
{
    _Atomic uint64_t *bucket = d->index[key % BUCKETS];
    uint64_t oldest = UINT64_MAX;
    uint32_t way = 0;
    n = n > DUES_BATCH_MAX ? 0 : n;
    for (uint32_t i = 0; i < WAYS; i++) {
        uint64_t entry = atomic_load_explicit(&bucket[i], memory_order_acquire);
        if (leads_to(d, entry, key)) { // a reader could not tell which of the two it has
            way = i;
            n = 0;
            break;
        }
        way = (entry & POSITION_MASK) < oldest ? i : way;
        oldest = SL_MIN(oldest, entry & POSITION_MASK);
    }
    uint64_t at = atomic_fetch_add(&d->next, HEAD_WORDS + n);
    word_set(d, at, key);
    word_set(d, at + 1, n);
    for (uint32_t i = 0; i < n; i++)
        word_set(d, at + HEAD_WORDS + i, times[i]);
    atomic_store_explicit(&bucket[way], (key & ~POSITION_MASK) | (at & POSITION_MASK), memory_order_release);
}

uint32_t dues_find(const struct dues *d, uint64_t key, uint64_t *times)
{
    for (uint32_t way = 0; way < WAYS; way++) {
        uint64_t entry = atomic_load_explicit(&d->index[key % BUCKETS][way], memory_order_acquire);
        if (!leads_to(d, entry, key))
            continue;
        uint64_t at = entry & POSITION_MASK, n = word_at(d, at + 1);
        for (uint64_t i = 0; i < n && n <= DUES_BATCH_MAX; i++)
            times[i] = word_at(d, at + HEAD_WORDS + i);
        return n <= DUES_BATCH_MAX && atomic_load(&d->next) - at <= DUES_WORDS ? (uint32_t)n : 0;
    }
    return 0;
}
