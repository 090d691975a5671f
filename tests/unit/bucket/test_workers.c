// The threads of a bucket, with a driver that holds each job until it is let go; and a bucket that has none.
#include "bucket_test.h"

#include "engine/bucket/bucket_private.h"

#include <dirent.h>
#include <sched.h>
#include <semaphore.h>
#include <sys/resource.h>

enum { THREADS = 8 };

static sem_t let_go;
static atomic_int running[JOB_MD5], late_deliveries, cpus_seen, nice_seen, pieces_read;

static int hold(void *store, void **local, struct job *j)
{
    cpu_set_t cpus;
    size_t n = 0;
    sched_getaffinity(0, sizeof(cpus), &cpus);
    cpus_seen = CPU_COUNT(&cpus);
    nice_seen = getpriority(PRIO_PROCESS, 0);
    if (j->kind == JOB_PUT && j->bytes)
        job_next_piece(j, &n);
    running[j->kind]++;
    sem_wait(&let_go);
    for (uint64_t at = n; j->kind == JOB_PUT && at < j->bytes && job_next_piece(j, &n);)
        at += n;
    if (j->kind == JOB_GET && !job_deliver(j, 0, "", 1))
        late_deliveries++;
    running[j->kind]--;
    return 0;
}

static int tier_threads(void)
{
    DIR *d = opendir("/proc/self/task");
    int n = 0;
    for (const struct dirent *e; (e = readdir(d));) {
        char name[32] = "";
        FILE *f = fopen(text("/proc/self/task/%s/comm", e->d_name), "r");
        n += f && fgets(name, sizeof(name), f) && !strcmp(name, "tier\n");
        if (f)
            fclose(f);
    }
    closedir(d);
    return n;
}

#define turn_until(condition)                                                                                \
    for (int turns = 0; !(condition); reactor_turn(rig.r, 1000000))                                          \
    assert_true(++turns < 120000)

static void get_one(void *expected)
{
    assert_result(get("x", 0, 1), expected ? *(int *)expected : 0);
}

static int count_piece(void *arg, uint8_t *dst, size_t n)
{
    pieces_read++;
    return 0;
}

static void upload(void *arg)
{
    assert_result(
        bucket_put(rig.port, "x", &(struct bucket_source){.bytes = 4L * MIB, .read = count_piece}, &why), 0);
}

static void mark(void *arg)
{
    assert_result(bucket_put_empty(rig.port, "x", &why), 0);
}

static void finish_all(const struct spawned *callers, int n)
{
    for (int i = 0; i < n; i++)
        sem_post(&let_go);
    for (int i = 0; i < n; i++)
        join(&callers[i]);
}

enum { RATE = 40000 };

static int check_paced_piece(void *content, uint8_t *dst, size_t n)
{
    assert_in_range(n, 1, RATE / (THREADS / 4));
    return read_content(content, dst, n);
}

static void upload_at_a_rate(void *arg)
{
    struct content c;
    content_init(&c, MIB + 1);
    c.source.read = check_paced_piece;
    c.source.rate = RATE;
    assert_result(bucket_put(rig.port, "x", &c.source, &why), 0);
    assert_int_equal(c.at, MIB + 1);
}

static void test_uploads_under_a_rate_limit_each_send_every_second(void **state)
{
    struct spawned callers[3];
    for (int i = 0; i < 3; i++)
        spawn(&callers[i], upload_at_a_rate, NULL);
    finish_all(callers, 3);
}

static void test_threads_come_on_demand_and_uploads_get_a_quarter(void **state)
{
    struct spawned callers[20];
    assert_int_equal(tier_threads(), 0);
    for (int i = 0; i < 5; i++)
        spawn(&callers[i], upload, NULL);
    // Each reads one piece ahead of the one that is being sent.
    turn_until(running[JOB_PUT] == THREADS / 4 && pieces_read == 2 * THREADS / 4);
    spawn(&callers[5], mark, NULL);
    for (int i = 6; i < 20; i++)
        spawn(&callers[i], get_one, NULL);
    turn_until(running[JOB_PUT] + running[JOB_GET] == THREADS);
    assert_int_equal(running[JOB_PUT], THREADS / 4 + 1);
    assert_int_equal(pieces_read, 2 * THREADS / 4);
    assert_int_equal(tier_threads(), THREADS);
    finish_all(callers, 20);
    assert_int_equal(pieces_read, 5 * 4);
}

static void test_a_thread_is_not_pinned_like_its_reactor_and_yields_to_it(void **state)
{
    struct spawned caller;
    cpu_set_t all, one;
    sched_getaffinity(0, sizeof(all), &all);
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
    spawn(&caller, get_one, NULL);
    finish_all(&caller, 1);
    sched_setaffinity(0, sizeof(all), &all);
    assert_int_equal(cpus_seen, CPU_COUNT(&all));
    assert_int_equal(nice_seen, SL_MIN(getpriority(PRIO_PROCESS, 0) + 5, 19));
}

static void test_a_cancelled_get_is_not_written_to(void **state)
{
    struct spawned callers[THREADS + 2];
    int cancelled = -ECANCELED;
    for (int i = 0; i < THREADS + 2; i++)
        spawn(&callers[i], get_one, &cancelled);
    turn_until(running[JOB_GET] == THREADS);
    bucket_port_cancel(rig.port);
    for (int i = 0; i < THREADS + 2; i++)
        join(&callers[i]);
    finish_all(callers, THREADS);
    turn_until(late_deliveries == THREADS && !running[JOB_GET]);
}

static void *cancel_when_running(void *arg)
{
    while (!running[JOB_GET])
        usleep(1000);
    bucket_port_cancel(rig.port);
    return NULL;
}

static void test_another_thread_cancels_a_blocking_call(void **state)
{
    pthread_t thread;
    bucket_port_destroy(rig.port);
    rig.port = bucket_port_create(rig.bucket, NULL);
    pthread_create(&thread, NULL, cancel_when_running, NULL);
    assert_result(get("x", 0, 1), -ECANCELED);
    pthread_join(thread, NULL);
    sem_post(&let_go);
    turn_until(!running[JOB_GET]);
}

static int direct_get(void *store, struct bucket_port *p, const char *key, uint64_t pos, void *dst, size_t n,
                      struct bucket_why *reason)
{
    assert_non_null(fiber_current());
    fiber_yield();
    fill(dst, pos, n);
    return *key == 'x' ? 0 : bucket_fail(reason, -ENOENT, "no %s", key);
}

static void use_direct(void *arg)
{
    static uint8_t zeros[100000];
    uint8_t sum[BUCKET_MD5_SIZE];
    struct bucket_md5 *m = bucket_md5_begin();
    assert_result(get("x", 5, 10), 0);
    assert_result(get("y", 5, 10), -ENOENT);
    assert_result(bucket_md5_add(rig.port, m, zeros, sizeof(zeros)), 0);
    bucket_md5_end(m, sum);
    assert_memory_equal(sum, "\x00\x19\xd2\x3b\xef\x56\xa1\x36\xa1\x89\x12\x11\xd7\x00\x7f\x6f", sizeof(sum));
}

static void test_a_table_of_operations_needs_no_thread(void **state)
{
    static const struct bucket_ops ops = {.get = direct_get};
    store_close();
    rig.bucket = bucket_from_ops("memory", &ops, NULL);
    rig.port = bucket_port_create(rig.bucket, rig.r);
    perform(use_direct, NULL);
    assert_int_equal(tier_threads(), 0);
    assert_int_equal(metric_get(rig.metrics, METRIC_TIER_REQUESTS_GET), 2);
    assert_int_equal(metric_get(rig.metrics, METRIC_TIER_ERRORS_GET), 1);
}

static int start(void **state)
{
    static const struct driver driver = {hold, free, free};
    reactor_make();
    turn_until(!tier_threads()); // one that was joined may still be listed
    late_deliveries = pieces_read = 0;
    rig.bucket = bucket_from_store("held", &(struct store){&driver}, THREADS);
    rig.port = bucket_port_create(rig.bucket, rig.r);
    return 0;
}

static int shut_down(void **state)
{
    store_close();
    reactor_remove();
    return 0;
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, start, shut_down)
    const struct CMUnitTest tests[] = {
        TEST(test_threads_come_on_demand_and_uploads_get_a_quarter),
        TEST(test_uploads_under_a_rate_limit_each_send_every_second),
        TEST(test_a_thread_is_not_pinned_like_its_reactor_and_yields_to_it),
        TEST(test_a_cancelled_get_is_not_written_to),
        TEST(test_another_thread_cancels_a_blocking_call),
        TEST(test_a_table_of_operations_needs_no_thread),
    };
    sem_init(&let_go, 0, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
