/* A thread writes the log lines, which wait for it in a ring of bytes.
 *
 * [head, head + len) waits, modulo the size. The thread writes it from where it lies, without the lock: who logs only
 * adds behind it.
 */
#include "engine/base/log_private.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { WRITE_MAX = 16 << 10 }; /* bytes a call: who waits for room does not wait for all of it */
enum { EXIT_WAIT_MS = 1000 };

static struct {
    pthread_mutex_t lock;
    pthread_cond_t filled, emptied;
    bool running, sleeps;
    size_t head, len;
    uint64_t dropped; /* lines, not told of yet */
    char bytes[SL_LOG_QUEUE];
} queue = {.lock = PTHREAD_MUTEX_INITIALIZER,
           .filled = PTHREAD_COND_INITIALIZER,
           .emptied = PTHREAD_COND_INITIALIZER};

/* All of these with the lock held. */
static bool queue_add(const char *line, size_t len)
{
    size_t at = (queue.head + queue.len) % SL_LOG_QUEUE, first = SL_MIN(len, SL_LOG_QUEUE - at);
    if (len > SL_LOG_QUEUE - queue.len)
        return false;
    memcpy(queue.bytes + at, line, first);
    memcpy(queue.bytes, line + first, len - first);
    queue.len += len;
    return true;
}

static void queue_tell_dropped(void)
{
    char line[256];
    size_t n = log_format_head(line, sizeof(line), SL_WARN, "log");
    n += (size_t)snprintf(line + n, sizeof(line) - n,
                          "lines were dropped because stderr was not read in time lines=%llu\n",
                          (unsigned long long)queue.dropped);
    if (queue_add(line, n))
        queue.dropped = 0;
}

static void *queue_thread(void *arg)
{
    (void)arg;
    pthread_mutex_lock(&queue.lock);
    for (;;) {
        while (!queue.len) {
            queue.sleeps = true;
            pthread_cond_broadcast(&queue.emptied);
            pthread_cond_wait(&queue.filled, &queue.lock);
        }
        queue.sleeps = false;
        size_t n = SL_MIN(SL_MIN(queue.len, SL_LOG_QUEUE - queue.head), (size_t)WRITE_MAX);
        const char *from = queue.bytes + queue.head;
        pthread_mutex_unlock(&queue.lock);
        log_write_stderr(from, n);
        pthread_mutex_lock(&queue.lock);
        queue.head = (queue.head + n) % SL_LOG_QUEUE;
        queue.len -= n;
        if (queue.dropped)
            queue_tell_dropped();
    }
    return NULL;
}

bool log_queue_put(const char *line, size_t len)
{
    if (!__atomic_load_n(&queue.running, __ATOMIC_ACQUIRE))
        return false;
    pthread_mutex_lock(&queue.lock);
    /* One that fits behind others that did not would hide that they are missing. */
    if (queue.dropped || !queue_add(line, len))
        queue.dropped++;
    else if (queue.sleeps)
        pthread_cond_signal(&queue.filled);
    pthread_mutex_unlock(&queue.lock);
    return true;
}

/* Written lines stay in the ring until new ones replace them. */
size_t sl_log_recent(char out[SL_LOG_QUEUE])
{
    pthread_mutex_lock(&queue.lock);
    size_t end = (queue.head + queue.len) % SL_LOG_QUEUE;
    size_t older = queue.bytes[end] ? SL_LOG_QUEUE - end : 0; /* zero until the ring has wrapped */
    memcpy(out, queue.bytes + end, older);
    memcpy(out + older, queue.bytes, end);
    pthread_mutex_unlock(&queue.lock);
    const char *newline = older ? memchr(out, '\n', SL_LOG_QUEUE) : NULL;
    size_t partial = newline ? (size_t)(newline + 1 - out) : 0;
    memmove(out, out + partial, older + end - partial);
    return older + end - partial;
}

static void queue_at_exit(void)
{
    sl_log_drain(EXIT_WAIT_MS);
}

int sl_log_start(void)
{
    pthread_t t;
    sigset_t all, before;
    if (atexit(queue_at_exit))
        return -ENOMEM;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* signals are for the others */
    int rc = pthread_create(&t, NULL, queue_thread, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc)
        return -rc;
    (void)pthread_setname_np(t, "log");
    (void)pthread_detach(t);
    __atomic_store_n(&queue.running, true, __ATOMIC_RELEASE);
    return 0;
}

void sl_log_drain(uint32_t ms)
{
    struct timespec until;
    if (!__atomic_load_n(&queue.running, __ATOMIC_ACQUIRE))
        return;
    clock_gettime(CLOCK_REALTIME, &until);
    uint64_t ns = (uint64_t)until.tv_nsec + (uint64_t)ms * 1000000u;
    until.tv_sec += (time_t)(ns / 1000000000u);
    until.tv_nsec = (long)(ns % 1000000000u);
    if (pthread_mutex_timedlock(&queue.lock, &until))
        return;
    while (queue.len && pthread_cond_timedwait(&queue.emptied, &queue.lock, &until) != ETIMEDOUT)
        ;
    pthread_mutex_unlock(&queue.lock);
}
