/* A bump allocator for things that die together: one request, one recovery step. Owner thread only.
 *
 * Chunks come from malloc, start at 4 KiB and double up to 1 MiB; a larger request gets a chunk of its own
 * size. `limit` bounds the bytes taken from malloc, so a request cannot grow without end (design: a limit on
 * everything).
 *
 * An arena may also draw on a budget that it shares with others (budget.h), for all but its first ARENA_UNCOUNTED
 * bytes. When the budget has no room, work that runs under arena_try is abandoned. Other work overdraws the budget,
 * so that code which cannot stop halfway never sees a failure; `refused` tells its owner afterwards.
 */
#ifndef SLUICE_BASE_ARENA_H
#define SLUICE_BASE_ARENA_H

#include "engine/base/err.h"

#define ARENA_ALIGN       16u
#define ARENA_CHUNK_FIRST 4096u
#define ARENA_CHUNK_MAX   (1u << 20)
#define ARENA_UNCOUNTED   (64u << 10)

struct arena_chunk;
struct arena_attempt;
struct budget;

struct arena {
    struct arena_chunk *first;   /* kept by arena_reset */
    struct arena_chunk *current; /* last chunk of the list, the one that serves */
    uint8_t *pos;                /* next free byte of current */
    uint8_t *end;
    size_t reserved; /* bytes taken from malloc */
    size_t limit;
    struct budget *budget;         /* set by the owner after arena_init; NULL: none */
    size_t beside;                 /* bytes outside of the arena that count as its own: arena_count */
    size_t charged;                /* bytes taken from the budget; other threads use arena_charged */
    size_t refused;                /* the largest charge that the budget had no room for; 0: none */
    struct arena_attempt *attempt; /* of arena_try */
};

SL_EXTERN_C_BEGIN

/* Sets up an empty arena that allocates nothing yet. limit: most bytes to take from malloc, headers included;
 * 0 means no limit. */
void arena_init(struct arena *a, size_t limit);

/* The general path behind arena_alloc. */
void *arena_alloc_slow(struct arena *a, size_t n);

/* n zeroed bytes, or NULL. */
void *arena_zalloc(struct arena *a, size_t n);

/* count elements of elem_size bytes, not zeroed; NULL at the limit or when the product overflows. */
void *arena_array(struct arena *a, size_t count, size_t elem_size);

/* A copy of n bytes at s with a NUL behind them, or NULL. */
char *arena_strndup(struct arena *a, const char *s, size_t n);

/* Everything allocated so far becomes invalid; the first chunk is kept for the next use, unless one large
 * request made it larger than ARENA_CHUNK_MAX. */
void arena_reset(struct arena *a);

/* Gives all memory back, to the budget too; the arena is as after arena_init, and keeps its budget. */
void arena_free(struct arena *a);

/* Runs work(arg). If an allocation from `a` finds no room in the budget, or malloc fails, work is left at that
 * point by longjmp and the result is false. So until it calls arena_commit, work may own nothing but memory of
 * arenas, and nothing that outlives it may point there. Attempts on one arena do not nest. */
bool arena_try(struct arena *a, void (*work)(void *arg), void *arg);

/* The work under arena_try, if there is any, runs to its end from here on. Call it before the arena is lent to
 * another thread or its owner is freed. */
void arena_commit(struct arena *a);

/* Sets how many bytes outside of the arena count as its own, until arena_free. If the budget has no room, that is
 * dealt with as for an allocation. What a lower figure leaves over stays charged, and pays for later allocations. */
void arena_count(struct arena *a, size_t beside);

/* Takes from the budget ahead of need, until `bytes` are charged. False: there is no room; `refused` says so too. */
bool arena_reserve(struct arena *a, size_t bytes);

/* What would be charged with `beside` bytes outside of the arena. */
size_t arena_charge_with(const struct arena *a, size_t beside);

/* `charged`, for any thread. */
size_t arena_charged(const struct arena *a);

SL_EXTERN_C_END

/* n bytes, aligned to 16, not zeroed, valid until arena_reset or arena_free. n of 0 gives a valid pointer to
 * nothing. NULL when the limit is reached or malloc fails. */
static inline void *arena_alloc(struct arena *a, size_t n)
{
#ifndef SLUICE_SANITIZED
    size_t left = (size_t)(a->end - a->pos);
    /* Nothing at all takes the other path: there may be no chunk yet. */
    if (sl_likely(n - 1 < left)) {
        uint8_t *p = a->pos;
        size_t take = (n + (ARENA_ALIGN - 1)) & ~(size_t)(ARENA_ALIGN - 1);
        /* Chunk lengths are multiples of 16, so the rounded length fits too. */
        a->pos = p + take;
        return p;
    }
#endif
    return arena_alloc_slow(a, n);
}

#endif
