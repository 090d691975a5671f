// Threads are started when a job finds none idle, and end after a minute without work. The one that was busy last is used first, since
// its connection is the least likely to be closed.
//
// They have a low priority, and reactors take the same lock. So a thread holds it only briefly, and never while it wakes a reactor,
// which would preempt it.
#include "engine/base/clock.h"
#include "engine/base/machine.h"
#include "engine/bucket/workers_private.h"
#include "engine/io/fiber.h"

#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum {
    IDLE_MS = 60000,
    CLOSE_MS = 2000,
    LOOK_MS = 200,
    FAILING_MS = 300000,
    NICENESS = 5,
    STACK_BYTES = 1 << 20,
    PIECE_ALIGN = 4096
};

struct workers {
    struct store store;
    uint32_t threads_max, uploads_max;
    cpu_set_t *cpus; // of the thread that opened the bucket; a reactor that starts a thread is pinned
    size_t cpus_size;
    atomic_uint progress;
    _Atomic int64_t failed_ms[JOB_MD5 + 1]; // by kind of job; 0: the latest one went well

    pthread_mutex_t lock;
    struct list_node waiting_uploads, waiting_others, idle;
    uint32_t threads, uploads;
    bool closing, left_behind;
    pthread_cond_t none_left;
    bool has_ended;
    pthread_t ended; // the last thread that did; the next one joins it
};

struct idler {
    struct list_node node;
    pthread_cond_t called;
};

static struct timespec in_ms(uint32_t ms)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    int64_t ns = t.tv_nsec + (int64_t)ms * 1000000;
    return (struct timespec){t.tv_sec + ns / 1000000000, ns % 1000000000};
}

static bool wait_until(struct workers *w, pthread_cond_t *cond, const struct timespec *deadline)
{
    return pthread_cond_timedwait(cond, &w->lock, deadline) != ETIMEDOUT;
}

void bucket_cond_init(pthread_cond_t *cond)
{
    pthread_condattr_t attr;
    pthread_condattr_init(&attr);
    pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
    pthread_cond_init(cond, &attr);
    pthread_condattr_destroy(&attr);
}

// Marks and tombstones are empty, and do not wait behind segments.
static bool is_upload(const struct task *t)
{
    return t->job.kind == JOB_PUT && t->job.bytes;
}

static void task_free(struct task *t)
{
    page_free(&t->job.page);
    sbuf_free(&t->job.cursor);
    pthread_cond_destroy(&t->changed);
    pthread_mutex_destroy(&t->dst_lock);
    free(t->pieces);
    free(t);
}

// ---- waking callers -----------------------------------------------------------------------------------------------------
// Under the lock. Returns the port to pass to ring() after it, or NULL.
static struct bucket_port *notify(struct task *t)
{
    struct bucket_port *p = t->port;
    if (p && !p->r)
        pthread_cond_broadcast(&t->changed);
    if (!p || !p->r || list_linked(&t->news))
        return NULL;
    list_push_back(&p->news, &t->news);
    if (atomic_exchange(&p->has_news, true))
        return NULL;
    p->ringing++;
    return p;
}

static void ring(struct bucket_port *p)
{
    if (!p)
        return;
    io_doorbell(NULL, reactor_io(p->r));
    p->ringing--;
}

static void wake(struct task *t)
{
    // A fiber that is in its source's read is not waiting for this.
    if (t->woken)
        return;
    t->woken = true;
    fiber_wake(t->fiber);
}

bool workers_flush(struct workers *w, struct bucket_port *p)
{
    if (!p->has_news)
        return false;
    pthread_mutex_lock(&w->lock);
    p->has_news = false;
    for (struct list_node *n; (n = list_pop_front(&p->news));)
        wake(list_entry(n, struct task, news));
    pthread_mutex_unlock(&w->lock);
    return true;
}

void workers_cancel(struct workers *w, struct bucket_port *p)
{
    pthread_mutex_lock(&w->lock);
    list_foreach(n, &p->jobs)
    {
        ring(notify(list_entry(n, struct task, of_port)));
    }
    pthread_mutex_unlock(&w->lock);
}

// ---- threads ------------------------------------------------------------------------------------------------------------
static struct task *take(struct workers *w)
{
    struct list_node *n = w->uploads < w->uploads_max ? list_pop_front(&w->waiting_uploads) : NULL;
    w->uploads += n != NULL;
    if (!n)
        n = list_pop_front(&w->waiting_others);
    return n ? list_entry(n, struct task, queued) : NULL;
}

// Under the lock. NULL: this thread is to end.
static struct task *next_task(struct workers *w, struct idler *me)
{
    struct timespec deadline = in_ms(IDLE_MS);
    struct task *t;
    for (bool patient = true; !(t = take(w)) && patient && !w->closing;) {
        list_push_front(&w->idle, &me->node);
        patient = wait_until(w, &me->called, &deadline);
        list_remove(&me->node);
    }
    return t;
}

// Is called with the lock, and returns with it.
static void run(struct workers *w, struct task *t, void **local)
{
    int rc = 0;
    t->state = TASK_RUNNING;
    t->progress = w->progress + 1;
    struct bucket_port *p = is_upload(t) ? notify(t) : NULL;
    pthread_mutex_unlock(&w->lock);
    ring(p);
    if (t->job.kind == JOB_MD5)
        bucket_md5_update(t->sum, t->data, t->job.bytes);
    else
        rc = w->store.driver->run(w->store.state, local, &t->job);
    w->progress++;
    if (rc != -ECANCELED)
        w->failed_ms[t->job.kind] = rc == -EIO || rc == -EACCES ? sl_monotonic_ms() : 0;

    pthread_mutex_lock(&w->lock);
    w->uploads -= is_upload(t);
    t->rc = rc;
    t->state = TASK_ENDED;
    bool abandoned = !t->port;
    p = notify(t);
    pthread_mutex_unlock(&w->lock);
    ring(p);
    if (abandoned)
        task_free(t);
    pthread_mutex_lock(&w->lock);
}

static void workers_free(struct workers *w)
{
    w->store.driver->close(w->store.state);
    pthread_cond_destroy(&w->none_left);
    pthread_mutex_destroy(&w->lock);
    free(w->cpus);
    free(w);
}

// Is called with the lock, and releases it.
static void leave(struct workers *w)
{
    pthread_t before = w->ended;
    bool join = w->has_ended, alone = w->left_behind, last = !--w->threads;
    w->ended = pthread_self();
    w->has_ended = !alone;
    if (last)
        pthread_cond_signal(&w->none_left);
    pthread_mutex_unlock(&w->lock);
    if (join)
        pthread_join(before, NULL);
    if (alone)
        pthread_detach(pthread_self());
    if (alone && last)
        workers_free(w);
}

static void *serve(void *arg)
{
    struct workers *w = arg;
    struct idler me;
    void *local = NULL;
    (void)pthread_setname_np(pthread_self(), "tier");
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &(struct sched_param){0});
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + NICENESS); // in Linux, of this thread
    bucket_cond_init(&me.called);
    pthread_mutex_lock(&w->lock);
    for (;;) {
        struct task *t = next_task(w, &me);
        if (!t && local) {
            pthread_mutex_unlock(&w->lock);
            w->store.driver->free_local(local);
            local = NULL;
            pthread_mutex_lock(&w->lock);
            t = take(w);
        }
        if (!t)
            break;
        run(w, t, &local);
    }
    pthread_cond_destroy(&me.called);
    leave(w);
    return NULL;
}

static int start_thread(struct workers *w)
{
    pthread_t thread;
    pthread_attr_t attr;
    sigset_t all, before;
    int rc = pthread_attr_init(&attr);
    if (rc)
        return rc;
    (void)pthread_attr_setstacksize(&attr, STACK_BYTES);
    if (w->cpus)
        (void)pthread_attr_setaffinity_np(&attr, w->cpus_size, w->cpus);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = pthread_create(&thread, &attr, serve, w);
    if (rc == EINVAL) // the process was moved to other CPUs
        rc = pthread_create(&thread, NULL, serve, w);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attr);
    w->threads += !rc;
    return rc;
}

struct workers *workers_create(const struct store *s, uint32_t threads)
{
    struct workers *w = calloc(1, sizeof(*w));
    if (!w)
        return NULL;
    w->store = *s;
    w->threads_max = threads;
    w->uploads_max = SL_MAX(threads / 4, 1u);
    w->cpus = machine_affinity(&w->cpus_size);
    pthread_mutex_init(&w->lock, NULL);
    bucket_cond_init(&w->none_left);
    list_init(&w->waiting_uploads);
    list_init(&w->waiting_others);
    list_init(&w->idle);
    return w;
}

void workers_destroy(struct workers *w)
{
    struct timespec deadline = in_ms(CLOSE_MS);
    pthread_mutex_lock(&w->lock);
    w->closing = true;
    list_foreach(n, &w->idle)
    {
        pthread_cond_signal(&list_entry(n, struct idler, node)->called);
    }
    while (w->threads && wait_until(w, &w->none_left, &deadline)) {
    }
    pthread_t last = w->ended;
    bool join = w->has_ended, hanging = w->threads > 0;
    w->has_ended = false;
    w->left_behind = hanging;
    pthread_mutex_unlock(&w->lock);
    if (join)
        pthread_join(last, NULL);
    if (!hanging)
        workers_free(w);
}

// ---- the caller's side --------------------------------------------------------------------------------------------------
static void on_timer(struct timer *timer)
{
    struct task *t = SL_CONTAINER_OF(timer, struct task, timer);
    t->timer_fired = true;
    wake(t);
}

struct task *task_create(struct workers *w, enum job_kind kind, const char *key)
{
    struct task *t = calloc(1, sizeof(*t));
    if (!t)
        return NULL;
    t->workers = w;
    t->job.kind = kind;
    snprintf(t->job.key, sizeof(t->job.key), "%s", key);
    t->woken = true;
    pthread_mutex_init(&t->dst_lock, NULL);
    bucket_cond_init(&t->changed);
    list_init(&t->queued);
    list_init(&t->news);
    timer_init(&t->timer, on_timer);
    return t;
}

void task_submit(struct task *t, struct bucket_port *p)
{
    struct workers *w = t->workers;
    t->fiber = p->r ? fiber_current() : NULL;
    SL_ASSERT(t->fiber || !p->r);
    pthread_mutex_lock(&w->lock);
    t->port = p;
    list_push_back(&p->jobs, &t->of_port);
    list_push_back(is_upload(t) ? &w->waiting_uploads : &w->waiting_others, &t->queued);
    bool may_run = !is_upload(t) || w->uploads < w->uploads_max;
    struct list_node *idle = may_run ? list_pop_front(&w->idle) : NULL;
    if (idle)
        pthread_cond_signal(&list_entry(idle, struct idler, node)->called);
    int failed = may_run && !idle && w->threads < w->threads_max ? start_thread(w) : 0;
    if (failed && !w->threads) {
        list_remove(&t->queued);
        t->state = TASK_ENDED;
        if (t->job.kind == JOB_MD5) // which has no way to fail
            bucket_md5_update(t->sum, t->data, t->job.bytes);
        else
            t->rc = bucket_fail(&t->job.why, -EIO, "cannot start a thread: %s", strerror(failed));
    }
    pthread_mutex_unlock(&w->lock);
}

void task_release(struct task *t)
{
    struct workers *w = t->workers;
    pthread_mutex_lock(&t->dst_lock);
    t->job.abandoned = true;
    pthread_mutex_unlock(&t->dst_lock);
    pthread_mutex_lock(&w->lock);
    bool running = t->state == TASK_RUNNING;
    t->port = NULL;
    list_remove(&t->queued);
    list_remove(&t->of_port);
    list_remove(&t->news);
    pthread_cond_broadcast(&t->changed);
    pthread_mutex_unlock(&w->lock);
    if (!running)
        task_free(t);
}

// Is called with the lock, and returns with it. False: `ms`, unless 0, have passed.
static bool await_change(struct task *t, uint32_t ms)
{
    struct workers *w = t->workers;
    struct reactor *r = t->port->r;
    if (!r) {
        struct timespec deadline = in_ms(ms);
        return ms ? wait_until(w, &t->changed, &deadline) : !pthread_cond_wait(&t->changed, &w->lock);
    }
    pthread_mutex_unlock(&w->lock);
    t->woken = t->timer_fired = false;
    if (ms)
        timer_set(r, &t->timer, reactor_now(r) + (uint64_t)ms * 1000000);
    fiber_park_until(&t->woken);
    timer_cancel(r, &t->timer);
    pthread_mutex_lock(&w->lock);
    return !t->timer_fired;
}

static bool wants_piece(const struct task *t)
{
    return is_upload(t) && t->state == TASK_RUNNING && t->filled * t->job.piece_bytes < t->job.bytes &&
           t->filled < t->released + 2;
}

// A job in the queue is fine as long as any other gets on.
static uint32_t progress_of(const struct task *t)
{
    return t->state == TASK_QUEUED ? t->workers->progress : t->progress;
}

int task_wait(struct task *t, struct bucket_why *why)
{
    struct workers *w = t->workers;
    bool sum = t->job.kind == JOB_MD5, stalled = false;
    int rc;
    pthread_mutex_lock(&w->lock);
    for (;;) {
        if (t->state == TASK_ENDED) {
            rc = t->rc;
            if (rc)
                *why = t->job.why;
        } else if (t->port->cancelled &&
                   !(sum && t->state == TASK_RUNNING)) { // that reads the caller's memory
            rc = -ECANCELED;
        } else if (wants_piece(t)) {
            rc = TASK_WANTS_PIECE;
        } else if (stalled) {
            rc = bucket_fail(why, -EIO, "the file system of %s hangs: no response for %u ms",
                             t->port->bucket->name, w->store.stall_ms);
            job_timed_out(&t->job);
        } else {
            uint32_t before = progress_of(t);
            stalled = !await_change(t, sum ? 0 : w->store.stall_ms) && progress_of(t) == before;
            continue;
        }
        break;
    }
    pthread_mutex_unlock(&w->lock);
    return rc;
}

void job_timed_out(struct job *j)
{
    SL_CONTAINER_OF(j, struct task, job)->workers->failed_ms[j->kind] = sl_monotonic_ms();
}

bool bucket_is_failing(const struct bucket *b)
{
    for (int kind = 0; b->workers && kind < JOB_MD5; kind++) {
        int64_t at = b->workers->failed_ms[kind];
        if (at && sl_monotonic_ms() < at + FAILING_MS)
            return true;
    }
    return false;
}

bool task_ended(struct task *t)
{
    pthread_mutex_lock(&t->workers->lock);
    bool ended = t->state == TASK_ENDED;
    pthread_mutex_unlock(&t->workers->lock);
    return ended;
}

static uint8_t *piece_at(const struct task *t, uint64_t i, size_t *n)
{
    *n = SL_MIN(t->job.bytes - i * t->job.piece_bytes, (uint64_t)t->job.piece_bytes);
    return t->pieces + i % 2 * t->job.piece_bytes;
}

void task_set_rate(struct task *t, uint64_t rate)
{
    uint64_t bytes = rate ? rate / t->workers->uploads_max : PIECE_BYTES; // a turn each second
    t->job.piece_bytes = (uint32_t)SL_MIN(SL_MAX(bytes, UINT64_C(1)), (uint64_t)PIECE_BYTES);
}

uint8_t *task_piece(struct task *t, size_t *n)
{
    size_t room = SL_MIN(t->job.bytes, (uint64_t)2 * t->job.piece_bytes);
    if (!t->pieces)
        t->pieces = aligned_alloc(PIECE_ALIGN, SL_ALIGN_UP(room, PIECE_ALIGN));
    return t->pieces ? piece_at(t, t->filled, n) : NULL;
}

void task_piece_filled(struct task *t)
{
    pthread_mutex_lock(&t->workers->lock);
    t->filled++;
    pthread_mutex_unlock(&t->workers->lock);
    pthread_cond_broadcast(&t->changed);
}

// ---- the driver's side --------------------------------------------------------------------------------------------------
void job_progress(struct job *j)
{
    struct task *t = SL_CONTAINER_OF(j, struct task, job);
    t->progress++;
    t->workers->progress++;
}

bool job_wait(const struct job *j, pthread_cond_t *cond, pthread_mutex_t *lock, int64_t until_ms)
{
    struct timespec deadline =
        in_ms((uint32_t)SL_MAX(SL_MIN(until_ms - sl_monotonic_ms(), (int64_t)LOOK_MS), INT64_C(0)));
    (void)pthread_cond_timedwait(cond, lock, &deadline);
    return !j->abandoned && sl_monotonic_ms() < until_ms;
}

bool job_deliver(struct job *j, uint64_t at, const void *data, size_t n)
{
    struct task *t = SL_CONTAINER_OF(j, struct task, job);
    SL_ASSERT(at <= j->bytes && n <= j->bytes - at);
    job_progress(j);
    pthread_mutex_lock(&t->dst_lock);
    bool wanted = !j->abandoned;
    if (wanted)
        memcpy(t->dst + at, data, n);
    pthread_mutex_unlock(&t->dst_lock);
    return wanted;
}

const uint8_t *job_next_piece(struct job *j, size_t *n)
{
    struct task *t = SL_CONTAINER_OF(j, struct task, job);
    struct workers *w = t->workers;
    job_progress(j);
    pthread_mutex_lock(&w->lock);
    SL_ASSERT(t->taken * j->piece_bytes < j->bytes);
    t->released = t->taken;
    struct bucket_port *p = wants_piece(t) ? notify(t) : NULL;
    pthread_mutex_unlock(&w->lock);
    ring(p);
    pthread_mutex_lock(&w->lock);
    while (t->port && t->filled == t->taken)
        pthread_cond_wait(&t->changed, &w->lock);
    const uint8_t *piece = t->port ? piece_at(t, t->taken++, n) : NULL;
    pthread_mutex_unlock(&w->lock);
    return piece;
}

bool job_rewind(struct job *j)
{
    struct task *t = SL_CONTAINER_OF(j, struct task, job);
    pthread_mutex_lock(&t->workers->lock);
    bool can = !t->released;
    if (can)
        t->taken = 0;
    pthread_mutex_unlock(&t->workers->lock);
    return can;
}
