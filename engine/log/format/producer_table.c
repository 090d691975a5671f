// Stores a log's producer entries (producer_state.h), finds them by producer id, and tracks which ones a checkpoint has saved.
//
// The entries form a dense array, in pages of PRODUCER_PAGE; a removal moves the last entry into the gap. A few entries are searched
// linearly, and more through a hash table. A log may have millions, so adding one normally takes constant time: full pages never move, and
// a larger hash table is filled a few entries at a time beside the table in use. A smaller table is filled at once, when few entries are
// left. A bitmap has a bit for each entry that is saved and has not changed since.
//
// Only producer_table_reserve and producer_state_track can fail, with -ENOMEM. An entry is added in reserved room, which cannot fail.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/hash.h"
#include "engine/base/prefetch.h"
#include "engine/log/format/producer_prefetch.h"
#include "engine/log/format/producer_state_private.h"

enum {
    SCAN_MAX = 8,  // up to so many producers a scan is as fast as a table
    FILL_STEP = 8, // entries that each producer_table_reserve copies to the next, larger table
    SPARSE = 32,   // the table shrinks when it has more than so many slots for each entry
    WORD_BITS = 64,
};

// ---- the hash table: linear probing, with an entry's index + 1 in a slot, or 0 -----------------------------------------------------
// Returns the slot at which the search for a producer begins.
static uint32_t home_of(const struct producer_index *x, int64_t producer_id)
{
    return (uint32_t)sl_hash_u64((uint64_t)producer_id) & x->mask;
}

// Returns the first slot that holds `value`, searching from the home slot of the entry at `index`. With `value` 0 that is a free slot.
static uint32_t probe(const struct producer_state *s, const struct producer_index *x, uint32_t index,
                      uint32_t value)
{
    uint32_t at = home_of(x, producer_state_at(s, index)->producer_id);
    while (x->slots[at] != value)
        at = (at + 1) & x->mask;
    return at;
}

// Adds the first entry that the hash table `x` does not have yet.
static void index_extend(const struct producer_state *s, struct producer_index *x)
{
    x->slots[probe(s, x, x->count, 0)] = x->count + 1;
    x->count++;
}

static void index_free(struct producer_index *x)
{
    free(x->slots);
    *x = (struct producer_index){0};
}

// Removes an entry from the hash table. Later slots of the same cluster move into the gap, so that no search ends there too early.
static void index_erase(struct producer_state *s, uint32_t index)
{
    struct producer_index *x = &s->index;
    uint32_t gap = probe(s, x, index, index + 1);
    for (uint32_t at = (gap + 1) & x->mask; x->slots[at]; at = (at + 1) & x->mask) {
        uint32_t home = home_of(x, producer_state_at(s, x->slots[at] - 1)->producer_id);
        if (((at - home) & x->mask) >= ((at - gap) & x->mask)) {
            x->slots[gap] = x->slots[at];
            gap = at;
        }
    }
    x->slots[gap] = 0;
    x->count--;
}

// Makes room in the hash table for one more entry. At half load it begins a table of twice the size, and switches to it when it has all
// entries. Removals discard that next table, so at three quarters load it is completed at once.
static int index_reserve(struct producer_state *s)
{
    struct producer_index *next = &s->next_index;
    uint32_t size = s->index.slots ? s->index.mask + 1 : 2 * SCAN_MAX;
    if (s->count < size / 2)
        return 0;
    if (!next->slots)
        next->slots = calloc(2 * (size_t)size, sizeof(*next->slots));
    if (!next->slots)
        return -ENOMEM;
    next->mask = 2 * size - 1;
    uint32_t upto = s->count >= size / 4 * 3 ? s->count : SL_MIN(next->count + FILL_STEP, s->count);
    while (next->count < upto)
        index_extend(s, next);
    if (next->count == s->count) {
        free(s->index.slots);
        s->index = *next;
        *next = (struct producer_index){0};
    }
    return 0;
}

uint32_t producer_table_find(const struct producer_state *s, int64_t producer_id)
{
    const struct producer_index *x = &s->index;
    if (!x->slots) {
        uint32_t i = 0;
        while (i < s->count && s->entries[i].producer_id != producer_id)
            i++;
        return i;
    }
    for (uint32_t at = home_of(x, producer_id); x->slots[at]; at = (at + 1) & x->mask)
        if (producer_state_at(s, x->slots[at] - 1)->producer_id == producer_id)
            return x->slots[at] - 1;
    return s->count;
}

void producer_state_prefetch_slot(const struct producer_state *s, int64_t producer_id)
{
    if (s->index.slots)
        __builtin_prefetch(&s->index.slots[home_of(&s->index, producer_id)]);
    for (uint32_t i = 0; !s->index.slots && i < s->count; i++)
        __builtin_prefetch(&s->entries[i]);
}

void producer_state_prefetch_entry(const struct producer_state *s, int64_t producer_id)
{
    const struct producer_index *x = &s->index;
    // In a hash table this is only the first candidate, because comparing its id would wait for the memory.
    // An empty slot gives UINT32_MAX.
    uint32_t index = x->slots ? x->slots[home_of(x, producer_id)] - 1 : producer_table_find(s, producer_id);
    if (index < s->count)
        prefetch_range(producer_state_at(s, index), sizeof(struct producer_entry));
}

// ---- entries ----------------------------------------------------------------------------------------------------------------------
static int grow_first_page(struct producer_state *s)
{
    uint32_t cap = s->cap < 4 ? s->cap + 1 : SL_MIN(s->cap + s->cap / 2, (uint32_t)PRODUCER_PAGE);
    struct producer_entry *entries = reallocarray(s->entries, cap, sizeof(*entries));
    if (!entries)
        return -ENOMEM;
    s->entries = entries;
    s->cap = cap;
    return 0;
}

static int add_page(struct producer_state *s)
{
    uint32_t n = s->cap / PRODUCER_PAGE;
    struct producer_entry **pages = reallocarray(s->pages, n, sizeof(struct producer_entry *));
    if (!pages)
        return -ENOMEM;
    s->pages = pages;
    pages[n - 1] = malloc(PRODUCER_PAGE * sizeof(struct producer_entry));
    if (!pages[n - 1])
        return -ENOMEM;
    s->cap += PRODUCER_PAGE;
    return 0;
}

static void free_unused_pages(struct producer_state *s)
{
    while (s->cap > PRODUCER_PAGE && s->cap - s->count > PRODUCER_PAGE) {
        s->cap -= PRODUCER_PAGE;
        free(s->pages[s->cap / PRODUCER_PAGE - 1]);
    }
}

int producer_table_reserve(struct producer_state *s)
{
    int rc = 0;
    if (s->count == s->cap)
        rc = s->cap < PRODUCER_PAGE ? grow_first_page(s) : add_page(s);
    return rc ? rc : index_reserve(s);
}

static void mark_unsaved(struct producer_state *s, uint32_t index)
{
    if (index / WORD_BITS < s->saved_words)
        s->saved[index / WORD_BITS] &= ~(UINT64_C(1) << index % WORD_BITS);
}

struct producer_entry *producer_state_add(struct producer_state *s, int64_t producer_id)
{
    SL_ASSERT(s->count < s->cap);
    producer_budget_count(s->budget, s->count, s->count + 1);
    struct producer_entry *e = producer_state_at(s, s->count++);
    *e = (struct producer_entry){.producer_id = producer_id,
                                 .last_timestamp = BATCH_NO_TIMESTAMP,
                                 .txn_first_offset = -1,
                                 .coordinator_epoch = -1,
                                 .epoch = BATCH_NO_PRODUCER_EPOCH};
    if (s->index.slots)
        index_extend(s, &s->index);
    return e;
}

struct producer_entry *producer_table_change(struct producer_state *s, int64_t producer_id)
{
    uint32_t index = producer_table_find(s, producer_id);
    if (index == s->count)
        return producer_state_add(s, producer_id);
    if (!SL_CANARY(PRODUCER_CHANGE_UNSAVED))
        mark_unsaved(s, index);
    return producer_state_at(s, index);
}

// Frees spare memory after a removal. Otherwise each log that was once flooded with producers would keep memory that the limit on entries
// does not count. If an allocation fails, the larger array or table stays.
static void shrink(struct producer_state *s)
{
    free_unused_pages(s);
    if (s->count < s->cap / 4 && s->cap <= PRODUCER_PAGE) {
        struct producer_entry *entries = reallocarray(s->entries, 2 * (size_t)s->count, sizeof(*entries));
        s->entries = entries ? entries : s->entries;
        s->cap = entries ? 2 * s->count : s->cap;
    }
    uint32_t size = s->index.mask + 1;
    struct producer_index small = {.mask = size / 8 - 1};
    if (s->count < SCAN_MAX && size <= SCAN_MAX * SPARSE)
        index_free(&s->index);
    if (!s->index.slots || s->count >= size / SPARSE ||
        !(small.slots = calloc(size / 8, sizeof(*small.slots))))
        return;
    while (small.count < s->count)
        index_extend(s, &small);
    free(s->index.slots);
    s->index = small;
    free(s->saved); // the next checkpoint saves the few remaining entries again
    s->saved = NULL;
    s->saved_words = 0;
}

void producer_table_remove(struct producer_state *s, uint32_t index)
{
    SL_ASSERT(index < s->count);
    uint32_t last = s->count - 1;
    index_free(&s->next_index);
    if (s->index.slots)
        index_erase(s, index);
    if (index != last) {
        if (s->index.slots)
            s->index.slots[probe(s, &s->index, last, last + 1)] = index + 1;
        *producer_state_at(s, index) = *producer_state_at(s, last);
        mark_unsaved(s, index);
    }
    mark_unsaved(s, last);
    producer_budget_count(s->budget, s->count, last);
    if (--s->count)
        shrink(s);
    else
        producer_table_free(s);
}

void producer_table_free(struct producer_state *s)
{
    producer_budget_count(s->budget, s->count, 0);
    s->count = 0;
    free_unused_pages(s);
    free(s->entries);
    free(s->pages);
    free(s->saved);
    index_free(&s->index);
    index_free(&s->next_index);
    s->entries = NULL;
    s->pages = NULL;
    s->saved = NULL;
    s->cap = s->saved_words = 0;
}

// ---- what a checkpoint has saved --------------------------------------------------------------------------------------------------
// Whether the bitmap s->saved refers to this copy on disk. Any other copy lacks all entries.
static bool is_tracking(const struct producer_state *s, struct producer_copy copy)
{
    return s->saved_in.owner == copy.owner && s->saved_in.number == copy.number;
}

uint32_t producer_state_unsaved(const struct producer_state *s, struct producer_copy copy)
{
    uint32_t n = s->count, words = is_tracking(s, copy) ? s->saved_words : 0;
    for (uint32_t i = 0; i < words; i++)
        n -= (uint32_t)__builtin_popcountll(s->saved[i]);
    SL_ASSERT(n <= s->count);
    return n;
}

int producer_state_track(struct producer_state *s, struct producer_copy copy)
{
    uint32_t words = (s->count + WORD_BITS - 1) / WORD_BITS;
    if (!is_tracking(s, copy))
        s->saved_words = 0;
    s->saved_in = copy;
    if (words <= s->saved_words)
        return 0;
    uint64_t *saved = reallocarray(s->saved, words, sizeof(*saved));
    if (!saved)
        return -ENOMEM;
    memset(saved + s->saved_words, 0, (words - s->saved_words) * sizeof(*saved));
    s->saved = saved;
    s->saved_words = words;
    return 0;
}

uint32_t producer_state_next_unsaved(const struct producer_state *s, uint32_t from, uint32_t to)
{
    SL_ASSERT(to <= (uint64_t)s->saved_words * WORD_BITS);
    for (; from < to; from += WORD_BITS - from % WORD_BITS) {
        uint64_t unsaved = ~s->saved[from / WORD_BITS] >> from % WORD_BITS;
        if (unsaved)
            return SL_MIN(from + (uint32_t)__builtin_ctzll(unsaved), to);
    }
    return to;
}

void producer_state_save(struct producer_state *s, uint32_t index, uint8_t *dst)
{
    SL_ASSERT(index < s->count && index / WORD_BITS < s->saved_words);
    producer_entry_encode(producer_state_at(s, index), dst);
    s->saved[index / WORD_BITS] |= UINT64_C(1) << index % WORD_BITS;
}
