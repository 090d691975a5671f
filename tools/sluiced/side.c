#include "tools/sluiced/side.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "engine/io/make.h"

enum { STALL_MS = 60000 }; // it may block

struct side {
    struct io *io;
    pthread_t thread;
    fiber_fn fn;
    void *arg;
    _Atomic bool called, stop;
    sem_t returned, rung;
};

static void await(sem_t *s)
{
    while (sem_wait(s)) // a signal
        ;
}

static void call_fiber(void *arg)
{
    struct side *s = arg;
    s->fn(s->arg);
    sem_post(&s->returned);
}

static void *run(void *arg)
{
    struct side *s = arg;
    struct reactor_group *g = reactor_group_create(1, &s->io, 16, NULL);
    SL_ASSERT(g);
    struct reactor *r = reactor_group_get(g, 0);
    reactor_group_set_stall(g, STALL_MS);
    reactor_turn(r, 0);
    sem_post(&s->returned);
    while (!s->stop) {
        if (atomic_exchange(&s->called, false))
            SL_ASSERT(fiber_spawn(r, call_fiber, s, 0));
        reactor_turn(r, 1000000000);
    }
    await(&s->rung);
    reactor_group_destroy(g);
    io_destroy(s->io);
    return NULL;
}

struct side *side_start(const struct config *cfg, const char *name, char *err, size_t cap)
{
    struct io_made made;
    sigset_t all, before;
    bool threads = !strcmp(cfg_str(cfg, CFG_SLUICE_IO), "threads");
    const struct io_config ic = {.kind = threads ? IO_THREADS : IO_AUTO, .entries = 64, .sockets = 1024};
    struct side *s = calloc(1, sizeof(*s));
    SL_ASSERT(s);
    if (io_make(&ic, &s->io, 1, &made)) {
        snprintf(err, cap, "%s", made.err);
        free(s);
        return NULL;
    }
    sem_init(&s->returned, 0, 0);
    sem_init(&s->rung, 0, 0);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&s->thread, NULL, run, s);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc) {
        snprintf(err, cap, "no thread for the %s (ulimit -u): %s", name, strerror(rc));
        io_destroy(s->io);
        free(s);
        return NULL;
    }
    pthread_setname_np(s->thread, name);
    await(&s->returned);
    return s;
}

void side_call(struct side *s, fiber_fn fn, void *arg)
{
    s->fn = fn;
    s->arg = arg;
    s->called = true;
    io_doorbell(NULL, s->io);
    await(&s->returned);
}

void side_stop(struct side *s)
{
    s->stop = true;
    io_doorbell(NULL, s->io);
    sem_post(&s->rung);
    pthread_join(s->thread, NULL);
    free(s);
}
