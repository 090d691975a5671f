// What engine/io/threads promises beyond the contract (threads.h): files that keep their number, errors that nobody misses,
// directories that do not wait for each other.
#include "io_test.h"

#include <sys/stat.h>

#include "engine/io/fiber.h"
#include "engine/io/threads/threads_private.h"

enum { MORE_THAN_THREADS = 300 }; // of one lane

static char dir[128];
static char path[300], kept[300];

static const char *in_dir(const char *sub, const char *name)
{
    snprintf(path, sizeof(path), "%s/%s/%s", dir, sub, name);
    return path;
}

static struct io *io_new(void)
{
    char err[256] = "";
    struct io *io;
    if (threads_create(&(struct io_config){.entries = 64}, &io, err, sizeof(err)))
        fail_msg("threads_create: %s", err);
    return io;
}

// A log directory: made, and locked.
static int dir_new(struct io *io, const char *sub)
{
    snprintf(path, sizeof(path), "%s/%s", dir, sub);
    assert_true(mkdir(path, 0755) == 0 || errno == EEXIST);
    int lock = io_lock_file(io, in_dir(sub, "lock"), false, 0);
    assert_true(lock >= 0);
    return lock;
}

static int32_t write_at(struct io *io, io_file f, const void *p, uint32_t n, uint64_t pos, uint32_t fl)
{
    struct test_op t;
    test_op_init(&t);
    io_write(io, &t.op, f, p, n, pos, fl);
    return test_wait(io, &t);
}

// ---- a drive that hangs ------------------------------------------------------------------------------------------------

// Opening a pipe that nobody reads waits for as long as one likes: each takes a thread of the directory's.
struct hang {
    struct test_op ops[MORE_THAN_THREADS];
    int n;
    char pipe[300];
};

static void hang_start(struct hang *h, struct io *io, const char *sub, int n, uint32_t flags)
{
    snprintf(h->pipe, sizeof(h->pipe), "%s", in_dir(sub, flags ? "write-pipe" : "read-pipe"));
    assert_int_equal(mkfifo(h->pipe, 0600), 0);
    h->n = n;
    for (int i = 0; i < n; i++) {
        test_op_init(&h->ops[i]);
        io_open(io, &h->ops[i].op, h->pipe, flags, 0600);
    }
}

static bool has_begun(struct io_op *op)
{
    struct th_lane *l = (struct th_lane *)(void *)op->buf;
    pthread_mutex_lock(&l->lock);
    bool begun = th_of(op)->state == TS_RUNNING;
    pthread_mutex_unlock(&l->lock);
    return begun;
}

static void hang_end(struct hang *h, struct io *io)
{
    int fd = open(h->pipe, O_RDWR | O_NONBLOCK);
    assert_true(fd >= 0);
    for (int i = 0; i < h->n; i++) {
        int32_t f = test_wait(io, &h->ops[i]);
        assert_true(f >= 0 || f == -ECANCELED);
        if (f >= 0)
            test_close(io, f);
    }
    close(fd);
}

static void test_directories_are_apart(void **state)
{
    struct io *io = io_new();
    static struct hang reads, writes;
    struct test_op t;
    struct io_stat st;
    int a = dir_new(io, "bad"), b = dir_new(io, "good");
    io_file journal = test_open(io, in_dir("bad", "journal"), IO_RDWR | IO_CREATE | IO_COMMITS);
    assert_true(journal >= 0);
    hang_start(&writes, io, "bad", 40, IO_CREATE);
    assert_int_equal(write_at(io, journal, "x", 1, 0, IO_WRITE_DSYNC), 1); // commits wait for no other write
    test_op_init(&t);
    io_stat(io, &t.op, in_dir("bad", "journal"), &st);
    assert_int_equal(test_wait(io, &t), 0); // nor do reads
    hang_start(&reads, io, "bad", 40, 0);
    assert_int_equal(write_at(io, journal, "x", 1, 0, IO_WRITE_DSYNC), 1);
    test_op_init(&t);
    snprintf(kept, sizeof(kept), "%s", in_dir("bad", "journal"));
    io_stat(io, &t.op, kept, &st);
    for (int i = 0; i < 5 || !has_begun(&reads.ops[0].op); i++)
        io_poll(io, TEST_SECOND / 100);
    assert_false(t.done);
    io_file f = test_open(io, in_dir("good", "file"), IO_RDWR | IO_CREATE);
    assert_int_equal(write_at(io, f, "x", 1, 0, 0), 1); // the other directory is whole
    io_cancel(io, &t.op);
    assert_int_equal(test_wait(io, &t), -ECANCELED); // it had not begun
    io_cancel(io, &reads.ops[39].op);
    io_cancel(io, &reads.ops[0].op);
    hang_end(&writes, io);
    hang_end(&reads, io);
    assert_int_equal(reads.ops[39].res, -ECANCELED);
    assert_true(reads.ops[0].res >= 0); // it had
    test_close(io, f);
    test_close(io, journal);
    io_unlock(io, a);
    io_unlock(io, b);
    test_io_end(io);
}

// ---- errors ------------------------------------------------------------------------------------------------------------

// /proc/self/mem has nothing at its beginning: a write there fails with EIO, as one to a broken drive.
static void test_an_error_is_everybodys(void **state)
{
    struct io *io = io_new();
    char c;
    struct test_op t;
    int a = dir_new(io, "broken"), b = dir_new(io, "whole");
    assert_int_equal(symlink("/proc/self/mem", in_dir("broken", "mem")), 0);
    io_file bad = test_open(io, path, IO_RDWR);
    io_file f = test_open(io, in_dir("broken", "f"), IO_RDWR | IO_CREATE);
    io_file other = test_open(io, in_dir("whole", "f"), IO_RDWR | IO_CREATE);
    assert_true(bad >= 0 && f >= 0 && other >= 0);
    assert_int_equal(write_at(io, f, "x", 1, 0, IO_WRITE_DSYNC), 1);
    assert_int_equal(write_at(io, bad, "x", 1, 0, 0), -EIO);
    assert_int_equal(write_at(io, f, "y", 1, 0, 0), -EIO);
    assert_int_equal(write_at(io, f, "y", 1, 0, IO_WRITE_DSYNC), -EIO);
    test_op_init(&t);
    io_fsync(io, &t.op, f, true);
    assert_int_equal(test_wait(io, &t), -EIO);
    test_op_init(&t);
    io_read(io, &t.op, f, &c, 1, 0);
    assert_int_equal(test_wait(io, &t), 1); // what is there is there
    assert_int_equal(write_at(io, other, "x", 1, 0, IO_WRITE_DSYNC), 1);
    io_unlock(io, a);
    a = dir_new(io, "broken"); // another life
    assert_int_equal(write_at(io, f, "y", 1, 0, IO_WRITE_DSYNC), 1);
    test_close(io, bad);
    test_close(io, f);
    test_close(io, other);
    io_unlock(io, a);
    io_unlock(io, b);
    test_io_end(io);
}

// A full disk is not a broken one.
static void test_no_space_is_none(void **state)
{
    struct io *io = io_new();
    int a = dir_new(io, "full");
    assert_int_equal(symlink("/dev/full", in_dir("full", "full")), 0);
    io_file full = test_open(io, path, IO_RDWR);
    io_file f = test_open(io, in_dir("full", "f"), IO_RDWR | IO_CREATE);
    assert_int_equal(write_at(io, full, "x", 1, 0, 0), -ENOSPC);
    assert_int_equal(write_at(io, f, "x", 1, 0, IO_WRITE_DSYNC), 1);
    test_close(io, full);
    test_close(io, f);
    io_unlock(io, a);
    test_io_end(io);
}

// ---- numbers -----------------------------------------------------------------------------------------------------------

// Operations that still wait when their file is closed are made on it, not on the file that gets its number.
static void test_a_close_comes_last(void **state)
{
    enum { N = 200 };
    struct io *io = io_new();
    static struct test_op ops[N];
    struct test_op closing;
    struct io_stat st;
    static struct hang writes;
    int a = dir_new(io, "close");
    io_file f = test_open(io, in_dir("close", "first"), IO_RDWR | IO_CREATE);
    hang_start(&writes, io, "close", 16, IO_CREATE); // all its threads: what follows waits
    for (int i = 0; i < N; i++) {
        test_op_init(&ops[i]);
        io_write(io, &ops[i].op, f, "1", 1, (uint64_t)i, 0);
    }
    test_op_init(&closing);
    io_close(io, &closing.op, f);
    io_cancel(io, &ops[N - 1].op);
    io_cancel(io, &closing.op); // a close is made all the same
    io_poll(io, TEST_SECOND / 100);
    assert_false(closing.done);
    hang_end(&writes, io);
    assert_int_equal(test_wait(io, &closing), 0);
    for (int i = 0; i < N - 1; i++)
        assert_int_equal(test_wait(io, &ops[i]), 1);
    assert_int_equal(test_wait(io, &ops[N - 1]), -ECANCELED);
    struct test_op t;
    test_op_init(&t);
    io_stat(io, &t.op, in_dir("close", "first"), &st);
    assert_int_equal(test_wait(io, &t), 0);
    assert_int_equal(st.size, N - 1);
    io_unlock(io, a);
    test_io_end(io);
}

// The last operation before a close may be one that a cancel took back.
static void test_a_cancel_lets_a_close_go(void **state)
{
    struct io *io = io_new();
    struct test_op w, closing;
    static struct hang writes;
    int a = dir_new(io, "cancel");
    io_file f = test_open(io, in_dir("cancel", "f"), IO_RDWR | IO_CREATE);
    hang_start(&writes, io, "cancel", 16, IO_CREATE);
    test_op_init(&w);
    io_write(io, &w.op, f, "1", 1, 0, 0);
    test_op_init(&closing);
    io_close(io, &closing.op, f);
    io_cancel(io, &w.op);
    assert_int_equal(test_wait(io, &w), -ECANCELED);
    hang_end(&writes, io);
    assert_int_equal(test_wait(io, &closing), 0);
    io_unlock(io, a);
    test_io_end(io);
}

// One thread closes a file, another opens the next under its number, and only the kernel is between them: for ThreadSanitizer.
static void test_a_number_changes_hands(void **state)
{
    struct io *io = io_new();
    struct test_op closing, opening;
    int a = dir_new(io, "number");
    io_file f = test_open(io, in_dir("number", "f"), IO_RDWR | IO_CREATE);
    test_op_init(&closing);
    io_close(io, &closing.op, f);
    while (fcntl(f, F_GETFD) >= 0)
        usleep(1000);
    test_op_init(&opening);
    io_open(io, &opening.op, path, 0, 0);
    assert_int_equal(test_wait(io, &opening), f);
    assert_int_equal(test_wait(io, &closing), 0);
    test_close(io, f);
    io_unlock(io, a);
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

// Writes from its own stack, for ever.
static void writing_fiber(void *arg)
{
    char bytes[4096] = "x";
    io_file f = fio_open(arg, IO_RDWR | IO_CREATE, 0600);
    while (f >= 0 && !fio_write(f, bytes, sizeof(bytes), 0, IO_WRITE_DSYNC))
        continue;
    fail_msg("writing ended");
}

// Stacks go with the fibers, and a thread may be writing from one, or about to say there how it went.
static void test_fibers_are_abandoned_amid_writes(void **state)
{
    for (int round = 0; round < 20; round++) {
        struct io *io = io_new();
        struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
        struct reactor *r = reactor_group_get(g, 0);
        int lock = dir_new(io, "abandoned");
        for (int i = 0; i < 8; i++)
            assert_non_null(fiber_spawn(r, writing_fiber, (void *)(uintptr_t)in_dir("abandoned", "f"), 0));
        for (int i = 0; i < 10 + round; i++)
            reactor_turn(r, 1000000);
        fiber_abandon_all(r);
        io_unlock(io, lock);
        reactor_group_destroy(g);
        io_destroy(io);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_directories_are_apart),
        cmocka_unit_test(test_an_error_is_everybodys),
        cmocka_unit_test(test_no_space_is_none),
        cmocka_unit_test(test_a_close_comes_last),
        cmocka_unit_test(test_a_cancel_lets_a_close_go),
        cmocka_unit_test(test_a_number_changes_hands),
        cmocka_unit_test(test_fibers_are_abandoned_amid_writes),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
