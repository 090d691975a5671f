// See offload.h.
#include "engine/io/offload.h"

#include "engine/io/fiber.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

struct offload {
    char name[16];
    cpu_set_t cpus; // of its creator; none: they are not known
    pthread_mutex_t lock;
    pthread_cond_t more;
    struct list_node jobs;
    bool stopping;
    uint32_t most;            // jobs at a time
    uint32_t queued, working; // jobs
    uint32_t n, cap;
    pthread_t threads[];
};

// `finished`: this thread has had a job.
static struct offload_job *next_job(struct offload *p, bool finished)
{
    struct list_node *n = NULL;
    pthread_mutex_lock(&p->lock);
    p->working -= finished;
    while (!p->stopping && (p->working >= p->most || !(n = list_pop_front(&p->jobs))))
        pthread_cond_wait(&p->more, &p->lock);
    p->queued -= n != NULL;
    p->working += n != NULL;
    pthread_mutex_unlock(&p->lock);
    return n ? list_entry(n, struct offload_job, node) : NULL;
}

static void *serve(void *arg)
{
    for (struct offload_job *j = next_job(arg, false); j; j = next_job(arg, true)) {
        struct offload_inbox *in = j->inbox;
        j->work(j);
        pthread_mutex_lock(&in->lock);
        // Rung under the lock: once the reactor has its last job, its io may go.
        if (list_empty(&in->done))
            io_doorbell(NULL, in->io);
        list_push_back(&in->done, &j->node);
        pthread_mutex_unlock(&in->lock);
    }
    return NULL;
}

// 0, or an errno.
static int add_thread(struct offload *p)
{
    pthread_attr_t attr;
    sigset_t all, before;
    int rc = pthread_attr_init(&attr);
    if (rc)
        return rc;
    if (CPU_COUNT(&p->cpus)) // or it would share the core of the pinned reactor that starts it
        (void)pthread_attr_setaffinity_np(&attr, sizeof(p->cpus), &p->cpus);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(&p->threads[p->n], &attr, serve, p);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attr);
    if (!rc)
        (void)pthread_setname_np(p->threads[p->n++], p->name);
    return rc;
}

struct offload *offload_create(const char *name, uint32_t threads)
{
    uint32_t cap = SL_MAX(threads, (uint32_t)OFFLOAD_GROWN_MAX);
    struct offload *p = calloc(1, sizeof(*p) + cap * sizeof(pthread_t));
    int rc = 0;
    if (!p)
        return NULL;
    (void)snprintf(p->name, sizeof(p->name), "%s", name);
    p->cap = cap;
    p->most = threads;
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->more, NULL);
    list_init(&p->jobs);
    while (p->n < threads && !rc)
        rc = add_thread(p);
    // Only now, since the first threads inherit it: a sandbox may forbid setting it.
    (void)pthread_getaffinity_np(pthread_self(), sizeof(p->cpus), &p->cpus);
    if (!rc)
        return p;
    offload_destroy(p);
    errno = rc;
    return NULL;
}

void offload_set_threads(struct offload *pool, uint32_t threads)
{
    pthread_mutex_lock(&pool->lock);
    uint32_t before = pool->most;
    pool->most = SL_MIN(SL_MAX(threads, 1U), pool->cap);
    if (pool->most > before)
        pthread_cond_broadcast(&pool->more);
    pthread_mutex_unlock(&pool->lock);
}

void offload_destroy(struct offload *pool)
{
    if (!pool)
        return;
    pthread_mutex_lock(&pool->lock);
    pool->stopping = true;
    pthread_cond_broadcast(&pool->more);
    pthread_mutex_unlock(&pool->lock);
    for (uint32_t i = 0; i < pool->n; i++)
        pthread_join(pool->threads[i], NULL);
    pthread_cond_destroy(&pool->more);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}

void offload_inbox_init(struct offload_inbox *in, struct io *io)
{
    *in = (struct offload_inbox){.io = io, .lock = PTHREAD_MUTEX_INITIALIZER};
    list_init(&in->done);
}

void offload_submit(struct offload *pool, struct offload_inbox *in, struct offload_job *j)
{
    j->inbox = in;
    in->expected++;
    list_init(&j->node);
    pthread_mutex_lock(&pool->lock);
    list_push_back(&pool->jobs, &j->node);
    if (++pool->queued + pool->working > pool->n && pool->n < pool->most && !pool->stopping)
        (void)add_thread(pool); // without it the job waits for one of the others
    pthread_mutex_unlock(&pool->lock);
    pthread_cond_signal(&pool->more);
}

bool offload_drain(struct offload_inbox *in)
{
    bool any = false;
    while (in->expected) {
        pthread_mutex_lock(&in->lock);
        struct list_node *n = list_pop_front(&in->done);
        pthread_mutex_unlock(&in->lock);
        if (!n)
            break;
        struct offload_job *j = list_entry(n, struct offload_job, node);
        in->expected--;
        j->done(j);
        any = true;
    }
    return any;
}

struct awaited {
    struct offload_job job;
    void (*work)(void *arg);
    void *arg;
    struct fiber *fiber;
    bool done;
};

static void awaited_work(struct offload_job *j)
{
    const struct awaited *a = SL_CONTAINER_OF(j, struct awaited, job);
    a->work(a->arg);
}

static void awaited_done(struct offload_job *j)
{
    struct awaited *a = SL_CONTAINER_OF(j, struct awaited, job);
    a->done = true;
    fiber_wake(a->fiber);
}

// Mostly as long as a thread takes to wake, and now and then as if it had to wait for a core.
static void pause_as_drawn(struct io *io)
{
    enum { USUAL_NS = 100000, LONG_NS = 5000000, LONG_ONE_IN = 32 };
    uint32_t drawn[2];
    io_random(io, drawn, sizeof(drawn));
    fiber_sleep(1 + drawn[0] % (drawn[1] % LONG_ONE_IN ? USUAL_NS : LONG_NS));
}

void offload_run(struct offload *pool, struct offload_inbox *in, void (*work)(void *arg), void *arg)
{
    if (!pool) {
        pause_as_drawn(in->io);
        work(arg);
        pause_as_drawn(in->io);
        return;
    }
    struct awaited a = {.job = {.work = awaited_work, .done = awaited_done},
                        .work = work,
                        .arg = arg,
                        .fiber = fiber_current()};
    offload_submit(pool, in, &a.job);
    fiber_park_until(&a.done);
}
