// Jobs go round between several threads and their inbox: each runs once a round, and no bell is missed.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/io/offload.h"

#include <semaphore.h>
#include <unistd.h>

enum { JOBS = 16, ROUNDS = 200 };

struct counted {
    struct offload_job job;
    uint32_t worked, done;
};
static struct offload *pool;
static struct offload_inbox inbox;
static sem_t bell;

static void ring(struct io *from, struct io *to)
{
    sem_post(&bell);
}

static void work(struct offload_job *j)
{
    SL_CONTAINER_OF(j, struct counted, job)->worked++;
}

static void done(struct offload_job *j)
{
    struct counted *c = SL_CONTAINER_OF(j, struct counted, job);
    assert_int_equal(++c->done, c->worked);
    if (c->done < ROUNDS)
        offload_submit(pool, &inbox, j);
}

static void test_rounds(void **state)
{
    static const struct io_vtable vt = {.doorbell = ring};
    struct io io = {.vt = &vt};
    struct counted jobs[JOBS];
    sem_init(&bell, 0, 0);
    offload_inbox_init(&inbox, &io);
    pool = offload_create("test", 3);
    for (int i = 0; i < JOBS; i++) {
        jobs[i] = (struct counted){.job = {.work = work, .done = done}};
        offload_submit(pool, &inbox, &jobs[i].job);
    }
    while (inbox.expected && sem_wait(&bell) == 0)
        offload_drain(&inbox);
    offload_destroy(pool);
    for (int i = 0; i < JOBS; i++)
        assert_int_equal(jobs[i].done, ROUNDS);
}

static sem_t begun, may_end;

static void blocks(struct offload_job *j)
{
    sem_post(&begun);
    sem_wait(&may_end);
}

static void forget(struct offload_job *j) {}

// So many of the jobs run at once.
static void run_together(int threads)
{
    struct offload_job jobs[JOBS];
    for (int i = 0; i < JOBS; i++) {
        jobs[i] = (struct offload_job){.work = blocks, .done = forget};
        offload_submit(pool, &inbox, &jobs[i]);
    }
    for (int i = 0; i < threads; i++)
        sem_wait(&begun);
    usleep(20000); // one too many would have begun, mostly
    assert_int_not_equal(sem_trywait(&begun), 0);
    for (int i = 0; i < JOBS; i++)
        sem_post(&may_end);
    for (int i = threads; i < JOBS; i++)
        sem_wait(&begun);
    while (inbox.expected && sem_wait(&bell) == 0)
        offload_drain(&inbox);
}

static void test_threads_change(void **state)
{
    static const struct io_vtable vt = {.doorbell = ring};
    struct io io = {.vt = &vt};
    sem_init(&bell, 0, 0);
    sem_init(&begun, 0, 0);
    sem_init(&may_end, 0, 0);
    offload_inbox_init(&inbox, &io);
    pool = offload_create("test", 1);
    offload_set_threads(pool, 4);
    run_together(4);
    offload_set_threads(pool, 0);
    run_together(1);
    offload_set_threads(pool, UINT32_MAX);
    run_together(JOBS);
    offload_destroy(pool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rounds), cmocka_unit_test(test_threads_change)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
