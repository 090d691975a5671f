// Files through io_uring, beyond the contract (test_contract_file.c): budgets, what a thread does.
#include "io_test.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include "engine/io/uring/uring_private.h"
#include "tests/unit/base/sample.h"

static char dir[128];
static char path[256];

static const char *in_dir(const char *name)
{
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    return path;
}

static int32_t op_write(struct io *io, io_file f, const void *buf, uint32_t len, uint64_t pos, uint32_t fl)
{
    struct test_op t;
    test_op_init(&t);
    io_write(io, &t.op, f, buf, len, pos, fl);
    return test_wait(io, &t);
}

static int32_t op_stat(struct io *io, const char *p, struct io_stat *st)
{
    struct test_op t;
    test_op_init(&t);
    io_stat(io, &t.op, p, st);
    return test_wait(io, &t);
}

// By the operation, where there is one, and by a thread, as on kernels before 6.9.
static void test_ftruncate(void **state)
{
    struct io *io = test_io_with(&(struct io_config){.entries = 64, .recv_buffers = 64, .recv_size = 4096});
    struct io_stat st;
    struct test_op t;
    io_file f = test_open(io, in_dir("cut"), IO_RDWR | IO_CREATE);
    io_file g = test_open(io, in_dir("cut"), IO_RDONLY);
    for (int thread = 0; thread < 2; thread++) {
        if (thread)
            up_ring(io)->features &= ~(uint32_t)UP_FTRUNCATE;
        for (int len = 10000; len >= 0; len -= 5000) {
            test_op_init(&t);
            io_ftruncate(io, &t.op, f, (uint64_t)len);
            assert_int_equal(test_wait(io, &t), 0);
            assert_int_equal(op_stat(io, in_dir("cut"), &st), 0);
            assert_int_equal(st.size, len);
        }
        test_op_init(&t);
        io_ftruncate(io, &t.op, g, 1);
        assert_int_equal(test_wait(io, &t), -EINVAL);
    }
    test_close(io, f);
    test_close(io, g);
    test_io_end(io);
}

// Handing a synced write over does not wait for the disk's flush, however fast the write itself was.
static void test_dsync_never_waits(void **state)
{
    const unsigned writes = sample_of(200, 2000);
    struct io *io = test_io_with(&(struct io_config){.entries = 64, .recv_buffers = 64, .recv_size = 4096});
    uint8_t *w = test_pages(4096);
    struct rusage before, after;
    struct test_op t;
    long slept = 0;
    io_file f = test_open(io, in_dir("dsync"), IO_RDWR | IO_CREATE | IO_DIRECT);
    for (uint64_t i = 0; i < 16; i++)
        assert_int_equal(op_write(io, f, w, 4096, i * 4096, IO_WRITE_DSYNC), 4096);
    for (uint64_t i = 0; i < writes; i++) {
        test_op_init(&t);
        io_write(io, &t.op, f, w, 4096, i % 16 * 4096, IO_WRITE_DSYNC);
        assert_int_equal(getrusage(RUSAGE_THREAD, &before), 0);
        assert_true(io_poll(io, 0) >= 0);
        assert_int_equal(getrusage(RUSAGE_THREAD, &after), 0);
        slept += after.ru_nvcsw - before.ru_nvcsw;
        assert_int_equal(test_wait(io, &t), 4096);
    }
    print_message("of %u synced writes, %ld waited while they were handed over\n", writes, slept);
    // The kernel may wait for something else, and often where others load the disk.
    assert_true(slept < writes / sample_of(2, 100));
    test_close(io, f);
    free(w);
    test_io_end(io);
}

// Far more operations at once than the rings hold: they queue, all complete, and the CQ never overflows.
static void test_budget(void **state)
{
    enum { N = 5000 };
    struct io *io = test_io_with(&(struct io_config){.entries = 8});
    struct test_op *ops = calloc(N, sizeof(*ops));
    uint32_t *got = calloc(N, sizeof(*got));
    uint32_t *want = calloc(N, sizeof(*want));
    io_file f = test_open(io, in_dir("many"), IO_RDWR | IO_CREATE);
    for (uint32_t i = 0; i < N; i++) {
        want[i] = i * 2654435761u;
        test_op_init(&ops[i]);
        io_write(io, &ops[i].op, f, &want[i], 4, i * 4, 0);
    }
    assert_int_equal(ops[0].runs, 0); // never from inside the call
    assert_true(up_ring(io)->file_ops <= up_ring(io)->file_ops_max);
    assert_non_null(up_ring(io)->file_queue.first);
    for (uint32_t i = 0; i < N; i++)
        assert_int_equal(test_wait(io, &ops[i]), 4);
    for (uint32_t i = 0; i < N; i++) {
        test_op_init(&ops[i]);
        io_read(io, &ops[i].op, f, &got[i], 4, i * 4);
    }
    for (uint32_t i = 0; i < N; i++) {
        assert_int_equal(test_wait(io, &ops[i]), 4);
        assert_int_equal(ops[i].runs, 1);
    }
    assert_memory_equal(got, want, N * sizeof(*got));
    assert_int_equal(up_ring(io)->file_ops, 0);
    test_close(io, f);
    free(ops);
    free(got);
    free(want);
    test_io_end(io);
}

static void test_cancel_queued(void **state)
{
    enum { N = 64 };
    struct io *io = test_io_with(&(struct io_config){.entries = 4});
    struct test_op ops[N];
    char byte[N];
    int cancelled = 0;
    io_file f = test_open(io, in_dir("cancel"), IO_RDWR | IO_CREATE);
    assert_int_equal(op_write(io, f, "x", 1, 0, 0), 1);
    for (int i = 0; i < N; i++) {
        test_op_init(&ops[i]);
        io_read(io, &ops[i].op, f, &byte[i], 1, 0);
    }
    io_cancel(io, &ops[N - 1].op); // the queue's last, its middle, and one that is with the kernel
    io_cancel(io, &ops[N / 2].op);
    io_cancel(io, &ops[0].op);
    for (int i = 0; i < N; i++) {
        int32_t res = test_wait(io, &ops[i]);
        assert_true(res == 1 || res == -ECANCELED);
        cancelled += res == -ECANCELED;
    }
    assert_true(cancelled >= 2 && cancelled <= 3);
    assert_int_equal(ops[N - 1].res, -ECANCELED);
    assert_int_equal(ops[N / 2].res, -ECANCELED);
    io_cancel(io, &ops[1].op); // done already: nothing happens
    test_close(io, f);
    assert_int_equal(ops[1].runs, 1);
    test_io_end(io);
}

static int setup(void **state)
{
    test_dir(dir);
    return 0;
}

static int teardown(void **state)
{
    test_dir_remove(dir);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ftruncate),
        cmocka_unit_test(test_dsync_never_waits),
        cmocka_unit_test(test_budget),
        cmocka_unit_test(test_cancel_queued),
    };
    return TEST_RUN_RING(tests, setup, teardown);
}
