#include "engine/base/spsc.h"

#include <stdlib.h>
#include <sys/mman.h>

#define SPSC_CAPACITY_MAX (1u << 24)
#define SPSC_MAPPED       ((size_t)4096)
#define SPSC_HUGE         ((size_t)2 << 20)

SL_STATIC_ASSERT(offsetof(struct spsc, tail) % SL_CACHE_LINE == 0, "tail has a line of its own");
SL_STATIC_ASSERT(offsetof(struct spsc, taken) % SL_CACHE_LINE == 0, "the consumer has a line of its own");
SL_STATIC_ASSERT(offsetof(struct spsc, head) % SL_CACHE_LINE == 0, "head has a line of its own");
SL_STATIC_ASSERT(sizeof(struct spsc) == 4 * SL_CACHE_LINE, "two lines a side");
SL_STATIC_ASSERT(sizeof(struct sl_sleep_flag) == SL_CACHE_LINE, "the flag shares its line with nothing");

/* Untouched until messages come by: of n reactors' n x n rings most carry little, and a container has its limit. */
static struct spsc_msg *slots_new(size_t bytes)
{
    if (bytes < SPSC_MAPPED)
        return aligned_alloc(SL_CACHE_LINE, bytes);
    void *p = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    if (bytes >= SPSC_HUGE)
        (void)madvise(p, bytes, MADV_HUGEPAGE); /* advice: nothing to do if refused */
    return p;
}

struct spsc *spsc_create(uint32_t capacity)
{
    SL_ASSERT(capacity > 0 && capacity <= SPSC_CAPACITY_MAX && (capacity & (capacity - 1)) == 0);
    struct spsc *s = aligned_alloc(SL_CACHE_LINE, sizeof(*s));
    struct spsc_msg *slots = s ? slots_new((size_t)capacity * sizeof(struct spsc_msg)) : NULL;
    if (!slots) {
        free(s);
        return NULL;
    }
    memset(s, 0, sizeof(*s));
    s->capacity = s->capacity_c = capacity;
    s->slots = s->slots_c = slots;
    return s;
}

void spsc_destroy(struct spsc *s)
{
    for (struct spsc *next; s; s = next) {
        size_t bytes = (size_t)s->capacity * sizeof(struct spsc_msg);
        next = s->next;
        if (bytes < SPSC_MAPPED)
            free(s->slots);
        else
            (void)munmap(s->slots, bytes);
        free(s);
    }
}

struct spsc *spsc_extend(struct spsc *s)
{
    struct spsc *next = spsc_create((uint32_t)s->capacity);
    (void)spsc_publish(s);
    __atomic_store_n(&s->next, next, __ATOMIC_RELEASE);
    return next;
}
