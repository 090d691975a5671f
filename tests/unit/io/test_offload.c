// Jobs go round between several threads and their inbox: each runs once a round, and no bell is missed.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/io/offload.h"

#include <semaphore.h>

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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rounds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
