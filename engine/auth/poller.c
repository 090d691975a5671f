#include "engine/auth/poller.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "engine/base/clock.h"

struct poller {
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    poller_fn *fn;
    void *arg;
    int64_t last_ms, next_ms;
    bool ran, stopping;
};

static void wait_until(struct poller *p, int64_t ms)
{
    struct timespec until = {ms / 1000, ms % 1000 * 1000000};
    pthread_cond_clockwait(&p->changed, &p->lock, CLOCK_MONOTONIC, &until);
}

static void *run(void *arg)
{
    struct poller *p = arg;
    pthread_mutex_lock(&p->lock);
    while (!p->stopping) {
        if (sl_monotonic_ms() < p->next_ms) {
            wait_until(p, p->next_ms);
            continue;
        }
        pthread_mutex_unlock(&p->lock);
        int64_t pause = p->fn(p->arg);
        pthread_mutex_lock(&p->lock);
        p->last_ms = sl_monotonic_ms();
        p->next_ms = p->last_ms + SL_MIN(pause, INT64_MAX / 2);
        p->ran = true;
        pthread_cond_broadcast(&p->changed);
    }
    pthread_mutex_unlock(&p->lock);
    return NULL;
}

struct poller *poller_start(poller_fn *fn, void *arg, int32_t wait_ms)
{
    struct poller *p = malloc(sizeof(*p));
    sigset_t all, before;
    if (!p)
        return NULL;
    *p = (struct poller){
        .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER, .fn = fn, .arg = arg};
    sigfillset(&all); // SIGPIPE above all
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&p->thread, NULL, run, p);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc) {
        free(p);
        return NULL;
    }
    pthread_mutex_lock(&p->lock);
    for (int64_t end = sl_monotonic_ms() + wait_ms; !p->ran && sl_monotonic_ms() < end;)
        wait_until(p, end);
    pthread_mutex_unlock(&p->lock);
    return p;
}

void poller_hurry(struct poller *p, int64_t apart_ms)
{
    pthread_mutex_lock(&p->lock);
    if (p->last_ms + apart_ms < p->next_ms) {
        p->next_ms = p->last_ms + apart_ms;
        pthread_cond_broadcast(&p->changed);
    }
    pthread_mutex_unlock(&p->lock);
}

void poller_stop(struct poller *p)
{
    if (!p)
        return;
    pthread_mutex_lock(&p->lock);
    p->stopping = true;
    pthread_cond_broadcast(&p->changed);
    pthread_mutex_unlock(&p->lock);
    pthread_join(p->thread, NULL);
    free(p);
}
