// The two ways in which io_uring makes a write durable: engine/io/uring/synced.c.
#include "io_test.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "engine/io/uring/uring_private.h"

static char dir[128];
static char path[256];

// No real write is late by this clock, and no while is over, unless the test says so.
static uint64_t standing_clock(struct io *io)
{
    return TEST_SECOND;
}

static struct io *begin(io_file *f, uint32_t flags, bool linked)
{
    struct io *io = test_io_with(&(struct io_config){.entries = 64});
    static struct io_vtable vt;
    vt = *io->vt;
    vt.now_ns = standing_clock;
    io->vt = &vt;
    snprintf(path, sizeof(path), "%s/file", dir);
    *f = test_open(io, path, IO_RDWR | IO_CREATE | IO_TRUNC | flags);
    up_ring(io)->synced = (struct up_synced){.linked = linked, .until_us = linked ? UINT64_MAX : 0};
    return io;
}

static int32_t op_writev(struct io *io, io_file f, const struct iovec *v, uint32_t n, uint64_t pos)
{
    struct test_op t;
    test_op_init(&t);
    io_writev(io, &t.op, f, v, n, pos, IO_WRITE_DSYNC);
    int32_t res = test_wait(io, &t);
    assert_int_equal(t.runs, 1);
    return res;
}

static int32_t op_read(struct io *io, io_file f, void *buf, uint32_t len, uint64_t pos)
{
    struct test_op t;
    test_op_init(&t);
    io_read(io, &t.op, f, buf, len, pos);
    return test_wait(io, &t);
}

// Whole writes of one piece and of several, many at a time: each ends once, with its length.
static void test_linked(void **state)
{
    enum { N = 200 };
    io_file f;
    struct io *io = begin(&f, IO_DIRECT, true);
    struct test_op ops[N];
    uint8_t *w = test_pages(8192), *r = test_pages(8192);
    memset(w, 'w', 8192);
    for (uint32_t i = 0; i < N; i++) {
        test_op_init(&ops[i]);
        io_write(io, &ops[i].op, f, w, 4096, i * 4096ull, IO_WRITE_DSYNC);
    }
    for (uint32_t i = 0; i < N; i++) {
        assert_int_equal(test_wait(io, &ops[i]), 4096);
        assert_int_equal(ops[i].runs, 1);
    }
    assert_int_equal(op_writev(io, f, (struct iovec[]){{w, 4096}, {w + 4096, 4096}}, 2, N * 4096ull), 8192);
    assert_int_equal(op_read(io, f, r, 8192, N * 4096ull), 8192);
    assert_memory_equal(r, w, 8192);
    assert_int_equal(io_counter(io, IO_CTR_DSYNC_WRITES), N + 1);
    assert_true(io_counter(io, IO_CTR_LINKED_SYNCS) > N / 2);
    assert_int_equal(up_ring(io)->file_ops, 0);
    test_close(io, f);
    free(w);
    free(r);
    test_io_end(io);
}

// A write that a limit cuts short is made again by flag, whole: what it gives is what it would have given by flag alone.
static void test_short(void **state)
{
    io_file f;
    struct rlimit was, cut;
    char text[8192];
    memset(text, 't', sizeof(text));
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &was), 0);
    cut = (struct rlimit){6000, was.rlim_max};
    void (*handler)(int) = signal(SIGXFSZ, SIG_IGN);
    for (int linked = 0; linked < 2; linked++) {
        struct io *io = begin(&f, 0, linked);
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &cut), 0);
        int32_t part = op_writev(io, f, &(struct iovec){text, 8192}, 1, 0);
        int32_t none = op_writev(io, f, &(struct iovec){text, 100}, 1, 6000);
        assert_int_equal(setrlimit(RLIMIT_FSIZE, &was), 0);
        assert_int_equal(part, 6000);
        assert_int_equal(none, -EFBIG);
        assert_int_equal(io_counter(io, IO_CTR_LINKED_SYNCS), linked ? 2 : 0);
        assert_int_equal(up_ring(io)->file_ops, 0);
        assert_int_equal(op_read(io, f, text, 8192, 0), 6000);
        test_close(io, f);
        test_io_end(io);
    }
    signal(SIGXFSZ, handler);
}

// A kernel that is short of memory takes only part of a submission. The write waits at a full pipe, whose sync would end at once.
static void test_short_submission(void **state)
{
    static char bytes[4096];
    struct test_op write_op, other;
    io_file f;
    int ends[2];
    struct io *io = begin(&f, 0, true);
    struct io_uring *ring = &up_ring(io)->ring;
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(fcntl(ends[1], F_SETPIPE_SZ, sizeof(bytes)), sysconf(_SC_PAGESIZE));
    for (long n = 0; n < sysconf(_SC_PAGESIZE); n += (long)sizeof(bytes))
        assert_int_equal(write(ends[1], bytes, sizeof(bytes)), sizeof(bytes));
    test_op_init(&write_op);
    io_write(io, &write_op.op, ends[1], bytes, sizeof(bytes), 0, IO_WRITE_DSYNC);
    io_uring_smp_store_release(ring->sq.ktail, ring->sq.sqe_tail);
    assert_int_equal(syscall(SYS_io_uring_enter, ring->ring_fd, 1, 0, 0, NULL, 0), 1);
    for (int i = 0; i < 20; i++) {
        test_op_init(&other);
        io_fsync(io, &other.op, f, true);
        assert_int_equal(test_wait(io, &other), 0);
    }
    assert_int_equal(write_op.runs, 0);
    for (long n = 0; n < sysconf(_SC_PAGESIZE); n += (long)sizeof(bytes))
        assert_int_equal(read(ends[0], bytes, sizeof(bytes)), sizeof(bytes));
    assert_true(test_wait(io, &write_op) < 0); // a pipe cannot be synced
    assert_int_equal(close(ends[0]) | close(ends[1]), 0);
    test_close(io, f);
    test_io_end(io);
}

static void took_so(struct uring *u, enum up_kind kind, uint64_t us)
{
    struct up_op o = {.kind = (uint8_t)kind, .res = (int64_t)(io_now_ns(&u->io) / 1000 - us)};
    up_synced_took(u, &o);
}

// A write by flag that took so long.
static void took(struct uring *u, uint64_t us)
{
    took_so(u, UK_SYNCED, us);
}

// Where most linked writes are late as well, they are made by flag, and for a while no late one changes that.
static void test_crowded(void **state)
{
    io_file f;
    struct io *io = begin(&f, 0, true);
    struct uring *u = up_ring(io);
    for (int i = 0; i < 640; i++)
        took_so(u, UK_LINKED, i % 2 ? 100 : 4000);
    assert_true(u->synced.linked);
    for (int i = 0; i < 64; i++)
        took_so(u, UK_LINKED, 4000);
    assert_false(u->synced.linked);
    for (int i = 0; i < 1000; i++)
        took(u, 4000);
    assert_false(u->synced.linked);
    u->synced.crowded_until_us = 0;
    took(u, 4000);
    assert_true(u->synced.linked);
    test_close(io, f);
    test_io_end(io);
}

static void test_choice(void **state)
{
    io_file f;
    struct io *io = begin(&f, 0, false);
    struct uring *u = up_ring(io);
    took(u, 4000);
    took(u, 100);
    took(u, 4000);
    assert_false(u->synced.linked); // never two in a row
    took(u, 4000);
    assert_true(u->synced.linked);
    assert_int_equal(u->synced.hold_ms, 1000);
    // The time is over: one write by flag, and it is late.
    for (uint32_t hold = 2000; hold < 100000; hold *= 2) {
        struct up_synced on_trial = {.late = 1, .hold_ms = u->synced.hold_ms};
        u->synced.until_us = 0;
        assert_int_equal(op_writev(io, f, &(struct iovec){"x", 1}, 1, 0), 1);
        u->synced = on_trial; // however long the real one took
        took(u, 4000);
        assert_true(u->synced.linked);
        assert_int_equal(u->synced.hold_ms, SL_MIN(hold, 32000u));
    }
    assert_int_equal(io_counter(io, IO_CTR_LINKED_SYNCS), 0);
    test_close(io, f);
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
        cmocka_unit_test(test_linked), cmocka_unit_test(test_short_submission), cmocka_unit_test(test_short),
        cmocka_unit_test(test_choice), cmocka_unit_test(test_crowded),
    };
    return TEST_RUN_RING(tests, setup, teardown);
}
