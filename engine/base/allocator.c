#include "engine/base/allocator.h"

#include <stdio.h>
#include <sys/types.h>

// jemalloc(3). Weak, because builds with sanitizers have another allocator.
extern int mallctl(const char *name, void *old, size_t *old_len, void *value, size_t len)
    __attribute__((weak));

// jemalloc calls pages that have been through MADV_FREE "muzzy", and skips that state if their decay time is 0.
void allocator_configure(void)
{
    ssize_t at_once = 0;
    unsigned arenas = 0;
    size_t len = sizeof(arenas);
    if (!mallctl || mallctl("arenas.narenas", &arenas, &len, NULL, 0))
        return;
    (void)mallctl("arenas.muzzy_decay_ms", NULL, NULL, &at_once, sizeof(at_once));
    for (unsigned i = 0; i < arenas; i++) { // one that does not exist yet refuses, and will get the default
        char name[48];
        snprintf(name, sizeof(name), "arena.%u.muzzy_decay_ms", i);
        (void)mallctl(name, NULL, NULL, &at_once, sizeof(at_once));
    }
}

void allocator_purge(void)
{
    char name[48];
    unsigned arena = 0;
    size_t len = sizeof(arena);
    if (!mallctl || mallctl("thread.arena", &arena, &len, NULL, 0))
        return;
    (void)snprintf(name, sizeof(name), "arena.%u.purge", arena);
    (void)mallctl(name, NULL, NULL, NULL, 0);
}
