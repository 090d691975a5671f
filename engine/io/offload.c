// See offload.h.
#include "engine/io/offload.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>

struct offload {
    pthread_mutex_t lock;
    pthread_cond_t more;
    struct list_node jobs;
    bool stopping;
    uint32_t n;
    pthread_t threads[];
};

static struct offload_job *next_job(struct offload *p)
{
    struct list_node *n = NULL;
    pthread_mutex_lock(&p->lock);
    while (!p->stopping && !(n = list_pop_front(&p->jobs)))
        pthread_cond_wait(&p->more, &p->lock);
    pthread_mutex_unlock(&p->lock);
    return n ? list_entry(n, struct offload_job, node) : NULL;
}

static void *serve(void *arg)
{
    struct offload_job *j;
    while ((j = next_job(arg))) {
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

struct offload *offload_create(const char *name, uint32_t threads)
{
    struct offload *p = calloc(1, sizeof(*p) + threads * sizeof(pthread_t));
    sigset_t all, before;
    int rc = 0;
    if (!p)
        return NULL;
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->more, NULL);
    list_init(&p->jobs);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    while (p->n < threads && !(rc = pthread_create(&p->threads[p->n], NULL, serve, p)))
        (void)pthread_setname_np(p->threads[p->n++], name);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!rc)
        return p;
    offload_destroy(p);
    errno = rc;
    return NULL;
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
