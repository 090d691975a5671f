// A lane is a queue of file operations, with the threads that take from it.
//
// A thread that has ended an operation first looks for its next one, or says that it is idle, and reports then: so a
// reactor that answers a completion with the next write, as a journal does, finds the thread that has just been at it, awake.

#include "engine/io/threads/threads_private.h"

#include <errno.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { IDLE_S = 10 };
// Syncs that run together share a commit of the file system, reads keep a drive busy; commits do not wait for a thread.
static const uint32_t threads_max[TL_COUNT] = {[TL_READ] = 16, [TL_WRITE] = 16, [TL_COMMIT] = 256};
static const char *const threads_name[TL_COUNT] = {"io-read", "io-write", "io-commit"};

struct th_worker {
    struct th_worker *next; // idle
    struct th_lane *lane;
    struct io_op *op; // handed over with `wake`
    sem_t wake;
};

static cpu_set_t cpus;
static pid_t pid;

void th_pool_start(void)
{
    if (pid == getpid())
        return;
    if (pid)
        th_dirs_forget();
    pid = getpid();
    if (sched_getaffinity(0, sizeof(cpus), &cpus) < 0)
        CPU_ZERO(&cpus);
}

void th_lane_init(struct th_lane *l, enum th_lane_kind kind, struct th_dir *d)
{
    *l = (struct th_lane){.kind = kind, .dir = d};
    if (pthread_mutex_init(&l->lock, NULL) != 0)
        sl_panic("pthread_mutex_init failed");
}

// ---- threads -----------------------------------------------------------------------------------------------------------

// The lane's next operation; without one the thread is idle from here on.
static struct io_op *next_or_idle(struct th_worker *w)
{
    struct th_lane *l = w->lane;
    pthread_mutex_lock(&l->lock);
    struct io_op *op = sys_fifo_pop(&l->q);
    if (op) {
        th_of(op)->state = TS_RUNNING;
    } else {
        w->next = l->idle;
        l->idle = w;
    }
    pthread_mutex_unlock(&l->lock);
    return op;
}

// After a while without work. False: somebody has just taken it from the idle ones, and its operation comes.
static bool leave(struct th_worker *w)
{
    struct th_lane *l = w->lane;
    pthread_mutex_lock(&l->lock);
    struct th_worker **at = &l->idle;
    while (*at && *at != w)
        at = &(*at)->next;
    bool found = *at == w;
    if (found) {
        *at = w->next;
        l->threads--;
    }
    pthread_mutex_unlock(&l->lock);
    return found;
}

static bool wait_for_work(struct th_worker *w)
{
    struct timespec until;
    int rc;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += IDLE_S;
    while ((rc = sem_timedwait(&w->wake, &until)) < 0 && errno == EINTR)
        ;
    if (rc == 0)
        return true;
    if (leave(w))
        return false;
    while (sem_wait(&w->wake) < 0)
        ;
    return true;
}

static void *worker_main(void *arg)
{
    struct th_worker *w = arg;
    struct io_op *op = next_or_idle(w);
    (void)pthread_setname_np(pthread_self(), threads_name[w->lane->kind]);
    if (CPU_COUNT(&cpus)) // where there is room, not where the reactor that made it is pinned
        (void)sched_setaffinity(0, sizeof(cpus), &cpus);
    for (;;) {
        if (!op) {
            if (!wait_for_work(w))
                break;
            op = w->op;
        }
        int32_t res = th_run(op);
        struct io_op *next = next_or_idle(w);
        th_publish(op, res);
        op = next;
    }
    sem_destroy(&w->wake);
    free(w);
    return NULL;
}

static int worker_start(struct th_lane *l)
{
    struct th_worker *w = calloc(1, sizeof(*w));
    pthread_attr_t attr;
    pthread_t t;
    sigset_t all, before;
    if (!w || pthread_attr_init(&attr)) {
        free(w);
        return -ENOMEM;
    }
    w->lane = l;
    sem_init(&w->wake, 0, 0);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
    rc = rc ? rc : pthread_attr_setstacksize(&attr, 256 << 10);
    rc = rc ? rc : pthread_create(&t, &attr, worker_main, w);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attr);
    if (rc) {
        sem_destroy(&w->wake);
        free(w);
    }
    return -rc;
}

// ---- the reactor's side ------------------------------------------------------------------------------------------------

// No thread can be had, and none is there: better late than never.
static void run_here(struct th_lane *l)
{
    for (;;) {
        pthread_mutex_lock(&l->lock);
        struct io_op *op = l->threads ? NULL : sys_fifo_pop(&l->q);
        if (op)
            th_of(op)->state = TS_RUNNING;
        pthread_mutex_unlock(&l->lock);
        if (!op)
            return;
        th_publish(op, th_run(op));
    }
}

void th_lane_push(struct th_lane *l, struct io_op *op)
{
    struct th_op *o = th_of(op);
    bool start = false;
    op->buf = (uint8_t *)l;
    atomic_fetch_add_explicit(&o->io->jobs, 1, memory_order_relaxed);
    pthread_mutex_lock(&l->lock);
    struct th_worker *w = l->idle;
    if (w) {
        l->idle = w->next;
        w->op = op;
        o->state = TS_RUNNING;
    } else {
        o->state = TS_QUEUED;
        sys_fifo_push(&l->q, op);
        start = l->threads < threads_max[l->kind];
        l->threads += start;
    }
    pthread_mutex_unlock(&l->lock);
    if (w) {
        sem_post(&w->wake);
    } else if (start && worker_start(l)) {
        pthread_mutex_lock(&l->lock);
        l->threads--;
        pthread_mutex_unlock(&l->lock);
        run_here(l);
    }
}

bool th_lane_cancel(struct io_op *op)
{
    struct th_lane *l = (struct th_lane *)(void *)op->buf;
    pthread_mutex_lock(&l->lock);
    bool queued = th_of(op)->state == TS_QUEUED;
    if (queued)
        sys_fifo_remove(&l->q, op);
    pthread_mutex_unlock(&l->lock);
    if (queued)
        atomic_fetch_sub_explicit(&th_of(op)->io->jobs, 1, memory_order_relaxed);
    return queued;
}
