// All reactors of a process: making them, and running each on a thread of its own.

#include "engine/io/reactor_private.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/log.h"
#include "engine/base/machine.h"
#include "engine/io/group.h"
#include "engine/io/uring/uring.h"

// ---- making ------------------------------------------------------------------------------------------------------

static struct reactor *reactor_make(struct reactor_group *g, uint32_t id, struct metrics *m)
{
    size_t size = SL_ALIGN_UP(sizeof(struct reactor) + g->n * sizeof(struct peer), (size_t)SL_CACHE_LINE);
    struct reactor *r = aligned_alloc(SL_CACHE_LINE, size);
    if (!r)
        return NULL;
    memset(r, 0, size);
    r->group = g;
    r->io = g->ios[id];
    r->metrics = m ? metrics_at(m, id) : NULL;
    r->id = id;
    r->n = g->n;
    heap_init(&r->timers);
    list_init(&r->ready);
    fiber_reactor_init(r);
    return r;
}

struct reactor_group *reactor_group_create(uint32_t n, struct io *const *ios, uint32_t slots,
                                           struct metrics *m)
{
    SL_ASSERT(n >= 1 && n <= REACTOR_MAX);
    SL_ASSERT(slots >= 1 && (slots & (slots - 1)) == 0);
    struct reactor_group *g = aligned_alloc(SL_CACHE_LINE, sizeof(*g));
    if (!g)
        return NULL;
    memset(g, 0, sizeof(*g));
    g->n = n;
    for (uint32_t i = 0; i < n; i++)
        g->ios[i] = ios[i];
    for (uint32_t i = 0; i < n; i++) {
        g->reactors[i] = reactor_make(g, i, m);
        if (!g->reactors[i])
            goto err;
    }
    for (uint32_t i = 0; i < n * n; i++) {
        struct spsc *ring = spsc_create(slots);
        if (!ring)
            goto err;
        g->reactors[i / n]->peers[i % n].out = g->reactors[i % n]->peers[i / n].in = ring;
    }
    return g;
err:
    reactor_group_destroy(g);
    return NULL;
}

void reactor_group_destroy(struct reactor_group *g)
{
    for (uint32_t i = 0; i < g->n && g->reactors[i]; i++) {
        fiber_reactor_destroy(g->reactors[i]);
        for (uint32_t from = 0; from < g->n; from++)
            spsc_destroy(g->reactors[i]->peers[from].in);
        free(g->reactors[i]);
    }
    free(g);
}

struct reactor *reactor_group_get(struct reactor_group *g, uint32_t i)
{
    SL_ASSERT(i < g->n);
    return g->reactors[i];
}

uint32_t reactor_group_size(const struct reactor_group *g)
{
    return g->n;
}

void reactor_group_set_stall(struct reactor_group *g, uint32_t warn_ms)
{
    for (uint32_t i = 0; i < g->n; i++)
        g->reactors[i]->stall_ns = (uint64_t)warn_ms * 1000000u;
}

// ---- running -----------------------------------------------------------------------------------------------------

// The CPUs that reactors share out among them.
struct cpus {
    cpu_set_t *set; // NULL: nobody is pinned
    size_t size;
    const uint32_t *chosen; // by reactor; NULL: they take the set in turn
};

static void cpus_get(struct cpus *c, bool pin)
{
    c->set = pin ? machine_affinity(&c->size) : NULL;
    if (pin && !c->set)
        sl_log(SL_WARN, "reactor", "cannot tell the cores of this process, reactors are not pinned: %s",
               strerror(errno));
}

// That of reactor `n`.
static size_t nth_cpu(const struct cpus *c, uint32_t n)
{
    if (c->chosen)
        return c->chosen[n];
    size_t cpu = 0;
    n %= (uint32_t)CPU_COUNT_S(c->size, c->set);
    while (!CPU_ISSET_S(cpu, c->size, c->set) || n--)
        cpu++;
    return cpu;
}

static void pin_to(pthread_t t, const struct cpus *c, uint32_t n)
{
    cpu_set_t *one = c->set ? calloc(1, c->size) : NULL;
    if (!one)
        return;
    size_t cpu = nth_cpu(c, n);
    CPU_SET_S(cpu, c->size, one);
    int rc = pthread_setaffinity_np(t, c->size, one);
    if (rc != 0)
        sl_log(SL_WARN, "reactor", "cannot pin reactor=%u cpu=%zu: %s", n, cpu, strerror(rc));
    free(one);
}

int reactor_hold_lock(struct reactor *r, int lock)
{
    SL_ASSERT(r->held_locks_n < REACTOR_LOCKS_MAX);
    int rc = io_lock_register(r->io, lock);
    if (!rc)
        r->held_locks[r->held_locks_n++] = lock;
    return rc;
}

static void reactor_loop(struct reactor *r)
{
    while (!reactor_group_stopped(r->group))
        reactor_turn(r, UINT64_MAX);
    while (r->held_locks_n)
        io_lock_unregister(r->io, r->held_locks[--r->held_locks_n]);
}

static void *reactor_thread(void *arg)
{
    reactor_loop(arg);
    return NULL;
}

static int run(struct reactor_group *g, bool pin, const uint32_t *chosen)
{
    pthread_t threads[REACTOR_MAX];
    struct cpus cpus = {.chosen = chosen};
    uint32_t made = 1;
    int rc = 0;
    cpus_get(&cpus, pin);
    for (uint32_t i = 0; cpus.set && i < g->n; i++)
        uring_keep_workers_off(g->ios[i], nth_cpu(&cpus, i));
    for (; made < g->n && rc == 0; made++) {
        char name[32];
        rc = -pthread_create(&threads[made], NULL, reactor_thread, g->reactors[made]);
        if (rc < 0)
            break;
        snprintf(name, sizeof(name), "reactor-%u", made); // at most 15 bytes: REACTOR_MAX
        (void)pthread_setname_np(threads[made], name);
        pin_to(threads[made], &cpus, made);
    }
    if (rc == 0) {
        pin_to(pthread_self(), &cpus, 0);
        reactor_loop(g->reactors[0]);
        if (cpus.set)
            (void)pthread_setaffinity_np(pthread_self(), cpus.size, cpus.set);
    } else { // not all of them run: no orderly stop is possible, nothing was served
        __atomic_store_n(&g->stop_step, STOP_DONE, __ATOMIC_RELEASE);
        for (uint32_t i = 0; i < made; i++)
            io_doorbell(NULL, g->ios[i]);
    }
    for (uint32_t i = 1; i < made; i++)
        pthread_join(threads[i], NULL);
    CPU_FREE(cpus.set);
    return rc;
}

int reactor_group_run(struct reactor_group *g, bool pin)
{
    return run(g, pin, NULL);
}

int reactor_group_run_on(struct reactor_group *g, const uint32_t *cpus)
{
    return run(g, cpus != NULL, cpus);
}

const struct peer_security *reactor_group_security(const struct reactor_group *g)
{
    return g->security;
}

void reactor_group_set_security(struct reactor_group *g, const struct peer_security *s)
{
    g->security = s;
}
