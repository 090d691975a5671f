/* Two pools with limits. Both belong to one thread.
 *
 * struct obj_pool: objects of one size, from slabs that are allocated on demand and kept until the pool is
 * destroyed.
 *
 * struct buf_pool: buffers of a power of two of bytes, 4 KiB to 2 MiB, cut from slabs of 2 MiB by halving (a
 * buddy allocator), each aligned to its own size. Slabs lie side by side in one range of addresses that is
 * reserved at the start and backed with memory on demand, so an address gives its slab by division.
 * Larger buffers are mapped one by one. All memory held, free slabs included, counts against one limit.
 *
 * The first touch of a slab costs milliseconds. A pool with a thread for it (prefault.h) has a few slabs got ready
 * before they are needed: as many as are in use, at most `ahead`, and up to twice as many while it grows faster than
 * that. They count as free slabs, and while they are worked on as reserved. When none is ready in time, a
 * slab is used as it is.
 *
 * A pool with a lender (lender.h) borrows what it holds beyond its limit, which is then its own reserve. Free slabs
 * are not kept on loan: they count as a surplus whatever keep_free says, unless keeps_loan is set.
 *
 * A pool whose buffers cache what is on disk has a budget (cache_budget.h). Beyond it the pool has no spare memory, so its owner
 * frees old buffers for new ones.
 *
 * Memory goes back with MADV_DONTNEED, never with MADV_FREE. Some kernels (on x86 from Linux 6.6, and RHEL 9's) forget that a huge
 * page was written to after MADV_FREE, and later replace it with zeros.
 *
 * A busy pool gives memory back gradually (on_surplus). Memory that is needed again costs a page fault, and a
 * virtual machine that reports free pages to its host can lose its disk for 0.3 ms for each MiB that is freed.
 */
#ifndef SLUICE_BASE_POOL_H
#define SLUICE_BASE_POOL_H

#include "engine/base/err.h"
#include "engine/base/list.h"
#include "engine/base/prefault.h"

/* ---- objects ---- */

struct obj_pool {
    size_t obj_size; /* rounded up to obj_align */
    size_t obj_align;
    size_t per_slab;
    size_t limit;  /* objects */
    size_t made;   /* objects in slabs so far */
    size_t in_use; /* objects out */
    size_t peak;
    void *free;  /* singly linked through the objects' first word */
    void *slabs; /* singly linked */
};

SL_EXTERN_C_BEGIN

/* Objects of `size` bytes (> 0), at most `limit` of them, aligned to 16; sizes of 64 and more to a cache
 * line. Allocates nothing yet. */
void obj_pool_init(struct obj_pool *p, size_t size, size_t limit);

/* Frees all slabs; no object may be out. */
void obj_pool_destroy(struct obj_pool *p);

/* An object, its content undefined; NULL at the limit or when memory is short. */
void *obj_pool_alloc(struct obj_pool *p);

/* As obj_pool_alloc, all zero. */
void *obj_pool_zalloc(struct obj_pool *p);

/* Gives an object back. Debug builds fill it with 0xdd; ASan builds forbid touching it. */
void obj_pool_free(struct obj_pool *p, void *obj);

/* ---- buffers ---- */

#define BUF_POOL_MIN_SHIFT   12
#define BUF_POOL_MAX_SHIFT   21
#define BUF_POOL_MIN         ((size_t)1 << BUF_POOL_MIN_SHIFT)
#define BUF_POOL_SLAB        ((size_t)1 << BUF_POOL_MAX_SHIFT)
#define BUF_POOL_ORDERS      (BUF_POOL_MAX_SHIFT - BUF_POOL_MIN_SHIFT + 1)
#define BUF_POOL_DECAY_NS    (UINT64_C(1000) * 1000 * 1000)
#define BUF_POOL_DECAY_SLABS 8u
#define BUF_POOL_DECAY_AHEAD 120u /* periods */

struct cache_budget;
struct lender;

struct buf_pool_config {
    size_t limit; /* bytes held at most; rounded down to whole slabs, at least one */
    size_t most;  /* what buf_pool_allow and loans may raise it to: addresses, not memory. 0: nothing more */
    size_t max_large;          /* largest buffer; up to BUF_POOL_SLAB: no buffers above 2 MiB. E.g. 128 MiB */
    size_t keep_free;          /* bytes of wholly free slabs that are kept rather than given back */
    struct lender *lender;     /* outlives the pool. NULL: it does not borrow */
    struct prefault *prefault; /* gets slabs ready; outlives the pool. NULL: nobody does */
    uint32_t ahead;            /* slabs to have ready; at most keep_free, and an eighth of the limit */
    bool keeps_loan; /* free and ready slabs may be on loan; the owner returns them with buf_pool_trim */
    struct cache_budget *budget; /* outlives the pool. NULL: only the limit applies */
    size_t floor;                /* bytes that the budget does not count */
    void *ctx;
    /* More than keep_free is free: call buf_pool_decay from now on, until it returns false. NULL: the surplus
     * is given back at once. */
    void (*on_surplus)(void *ctx);
    /* The pool has grown above its floor, or was asked whether it can: keep the budget current. May be NULL. */
    void (*on_demand)(void *ctx);
};

struct buf_pool_stats {
    size_t limit;                       /* without loans */
    size_t most;                        /* with all the loans that it has addresses for */
    size_t borrowed;                    /* the part of `reserved` that is on loan */
    size_t reserved;                    /* bytes held: slabs with memory, and large buffers */
    size_t in_use;                      /* bytes handed out, rounded up to their classes */
    size_t peak;                        /* largest in_use so far */
    uint64_t refused;                   /* allocations that failed */
    uint32_t slabs;                     /* slabs with memory */
    uint32_t slabs_free;                /* of these, wholly free */
    uint32_t slabs_pending;             /* being got ready: reserved, but not among `slabs` yet */
    uint64_t opened_ready, opened_cold; /* slabs that came into use touched, and untouched */
};

struct buf_pool;

/* Reserves addresses, not memory. NULL when even that fails. */
struct buf_pool *buf_pool_create(const struct buf_pool_config *cfg);

/* Gives everything back; no buffer may be out. Waits until no slab is being got ready. */
void buf_pool_destroy(struct buf_pool *p);

/* A buffer of buf_pool_size(n) bytes (n >= 1), content undefined, aligned to its size (above 2 MiB: to 4
 * KiB). NULL at the limit, above max_large, or when memory is short. */
void *buf_pool_alloc(struct buf_pool *p, size_t n);

/* Gives a buffer back; n as it was allocated (or any n of the same class). */
void buf_pool_free(struct buf_pool *p, void *ptr, size_t n);

/* Whether a buffer of `n` bytes, from 1 to BUF_POOL_SLAB, fits into a slab that is partly in use. */
bool buf_pool_has_gap(const struct buf_pool *p, size_t n);

/* Raises the limit to `bytes`, as far as `most` allows. True: it is that now, or was more. */
bool buf_pool_allow(struct buf_pool *p, size_t bytes);

/* Lowers the limit towards `bytes`, a whole number of slabs, as far as free slabs and loans allow. Returns the limit. */
size_t buf_pool_lower(struct buf_pool *p, size_t bytes);

/* Gives wholly free slabs beyond `keep` bytes back to the system; returns bytes given back. */
size_t buf_pool_trim(struct buf_pool *p, size_t keep);

/* Call every BUF_POOL_DECAY_NS. Gives back at most BUF_POOL_DECAY_SLABS of the slabs beyond keep_free that were
 * not needed since the previous call, nor will be if the use grows as it has for BUF_POOL_DECAY_AHEAD further calls.
 * True: a surplus remains. */
bool buf_pool_decay(struct buf_pool *p);

/* Whether `bytes` can be allocated, perhaps in pieces, without a page fault on this thread. Without a prefault thread: whether
 * limit and budget allow them. The pool is expected to grow, so as many slabs as keep_free allows are got ready. */
bool buf_pool_has_spare(struct buf_pool *p, size_t bytes);

/* Whether the budget allows another slab. */
bool buf_pool_may_grow(const struct buf_pool *p);

/* The bytes that count against the budget. */
size_t buf_pool_above_floor(const struct buf_pool *p);

/* Gives one free slab beyond keep_free back to the system. False: there is none. */
bool buf_pool_shed(struct buf_pool *p);

void buf_pool_get_stats(const struct buf_pool *p, struct buf_pool_stats *out);

SL_EXTERN_C_END

/* Bytes of the buffer that a request of n (>= 1) gets: the power of two from 4 KiB to 2 MiB, above that whole
 * pages. */
static inline size_t buf_pool_size(size_t n)
{
    if (n <= BUF_POOL_MIN)
        return BUF_POOL_MIN;
    if (n > BUF_POOL_SLAB)
        return SL_ALIGN_UP(n, (size_t)4096);
    return (size_t)1 << (64 - __builtin_clzll((unsigned long long)n - 1));
}

#endif
