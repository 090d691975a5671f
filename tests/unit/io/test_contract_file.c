// Files, names, locks and clocks, as io.h promises them.
#include "contract.h"

#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <time.h>

static int32_t op_read(struct io *io, io_file f, void *buf, uint32_t len, uint64_t pos)
{
    struct test_op t;
    test_op_init(&t);
    io_read(io, &t.op, f, buf, len, pos);
    return test_wait(io, &t);
}

static int32_t op_write(struct io *io, io_file f, const void *buf, uint32_t len, uint64_t pos, uint32_t fl)
{
    struct test_op t;
    test_op_init(&t);
    io_write(io, &t.op, f, buf, len, pos, fl);
    return test_wait(io, &t);
}

static int32_t op_fsync(struct io *io, io_file f, bool datasync)
{
    struct test_op t;
    test_op_init(&t);
    io_fsync(io, &t.op, f, datasync);
    return test_wait(io, &t);
}

static int32_t op_stat(struct io *io, const char *p, struct io_stat *st)
{
    struct test_op t;
    test_op_init(&t);
    io_stat(io, &t.op, p, st);
    return test_wait(io, &t);
}

static void test_round_trip(void **state)
{
    struct io *io = contract_io();
    char buf[64] = {0};
    io_file f = test_open(io, in_dir("a"), IO_RDWR | IO_CREATE | IO_EXCL);
    assert_true(f >= 0);
    assert_int_equal(op_write(io, f, "hello world", 11, 0, 0), 11);
    assert_int_equal(op_fsync(io, f, true), 0);
    assert_int_equal(op_read(io, f, buf, sizeof(buf), 6), 5); // short: the end
    assert_string_equal(buf, "world");
    assert_int_equal(op_read(io, f, buf, sizeof(buf), 11), 0);
    if (on->kernel)
        assert_int_equal(fcntl(f, F_GETFD) & FD_CLOEXEC, FD_CLOEXEC);
    test_close(io, f);
    assert_int_equal(test_open(io, path, IO_RDWR | IO_CREATE | IO_EXCL), -EEXIST);
    assert_int_equal(test_open(io, in_dir("missing"), IO_RDONLY), -ENOENT);
    assert_int_equal(test_open(io, in_dir("a/b"), IO_RDWR | IO_CREATE), -ENOTDIR);
    f = test_open(io, in_dir("a"), IO_RDONLY);
    assert_int_equal(op_write(io, f, "x", 1, 0, 0), -EBADF);
    test_close(io, f);
    assert_int_equal(io_counter(io, IO_CTR_FSYNCS), 1);
    contract_end(io);
}

static void test_direct(void **state)
{
    struct io *io = contract_io();
    uint8_t *w = test_pages(1 << 20);
    uint8_t *r = test_pages(1 << 20);
    struct io_stat st = {0};
    struct test_op t;
    io_file f = test_open(io, in_dir("direct"), IO_RDWR | IO_CREATE | IO_DIRECT);
    assert_true(f >= 0);
    if (on->kernel)
        assert_int_equal(fcntl(f, F_GETFL) & O_DIRECT, O_DIRECT);
    test_op_init(&t);
    io_fallocate(io, &t.op, f, 0, 4 << 20);
    assert_int_equal(test_wait(io, &t), 0);
    assert_int_equal(op_stat(io, path, &st), 0);
    assert_int_equal(st.size, 4 << 20);
    assert_false(st.is_dir);
    for (int i = 0; i < 1 << 20; i++)
        w[i] = (uint8_t)(i * 7 + i / 4096);
    assert_int_equal(op_write(io, f, w, 1 << 20, 1 << 20, IO_WRITE_DSYNC), 1 << 20);
    assert_int_equal(op_read(io, f, r, 1 << 20, 1 << 20), 1 << 20);
    assert_memory_equal(w, r, 1 << 20);
    assert_int_equal(op_read(io, f, r, 4096, 0), 4096); // allocated, not written: zeros
    assert_true(r[0] == 0 && memcmp(r, r + 1, 4095) == 0);
    assert_int_equal(op_write(io, f, w + 1, 4096, 0, 0), -EINVAL); // not aligned
    test_op_init(&t);
    io_ftruncate(io, &t.op, f, 6000);
    assert_int_equal(test_wait(io, &t), 0);
    assert_int_equal(op_read(io, f, r, 8192, 0), 6000); // a short direct read
    assert_int_equal(io_counter(io, IO_CTR_DSYNC_WRITES), 1);
    test_close(io, f);
    free(w);
    free(r);
    contract_end(io);
}

static void test_writev(void **state)
{
    struct io *io = contract_io();
    uint8_t *w = test_pages(3 * 4096);
    uint8_t *r = test_pages(3 * 4096);
    struct test_op t;
    memset(w, 'a', 4096);
    memset(w + 4096, 'b', 4096);
    memset(w + 8192, 'c', 4096);
    const struct iovec iov[2] = {{w + 8192, 4096}, {w, 8192}};
    io_file f = test_open(io, in_dir("vec"), IO_RDWR | IO_CREATE | IO_DIRECT);
    test_op_init(&t);
    io_writev(io, &t.op, f, iov, 2, 0, IO_WRITE_DSYNC);
    assert_int_equal(test_wait(io, &t), 3 * 4096);
    test_op_init(&t);
    io_writev(io, &t.op, f, iov, 1, 3 * 4096, 0);
    assert_int_equal(test_wait(io, &t), 4096);
    assert_int_equal(op_read(io, f, r, 3 * 4096, 4096), 3 * 4096);
    assert_true(r[0] == 'a' && r[4096] == 'b' && r[8192] == 'c');
    test_close(io, f);
    free(w);
    free(r);
    contract_end(io);
}

// Never made by the caller, and of no effect on a file that is open for reading.
static void test_ftruncate(void **state)
{
    struct io *io = contract_io();
    struct io_stat st;
    struct test_op t;
    int64_t begun = on->kernel ? time(NULL) * 1000 : io_wall_ms(io); // files go by the tick, as time(2) does
    io_file f = test_open(io, in_dir("cut"), IO_RDWR | IO_CREATE);
    io_file g = test_open(io, in_dir("cut"), IO_RDONLY);
    for (int len = 10000; len >= 0; len -= 5000) {
        test_op_init(&t);
        io_ftruncate(io, &t.op, f, (uint64_t)len);
        assert_int_equal(t.runs, 0);
        assert_int_equal(test_wait(io, &t), 0);
        assert_int_equal(op_stat(io, in_dir("cut"), &st), 0);
        assert_int_equal(st.size, len);
        assert_in_range(st.modified_ms, begun, io_wall_ms(io));
    }
    test_op_init(&t);
    io_ftruncate(io, &t.op, g, 1);
    assert_int_equal(test_wait(io, &t), -EINVAL);
    test_close(io, f);
    test_close(io, g);
    contract_end(io);
}

static int count_entries(void *arg, const struct io_dirent *e)
{
    int *seen = arg;
    if (strcmp(e->name, "sub") == 0)
        *seen += e->is_dir ? 100 : 1000;
    else
        *seen += 1;
    return strcmp(e->name, "stop") == 0 ? 42 : 0;
}

static void test_names(void **state)
{
    struct io *io = contract_io();
    struct test_op t;
    struct io_stat st = {0};
    char to[512], root[256];
    int seen = 0;
    snprintf(root, sizeof(root), "%s/names", dir);
    test_op_init(&t);
    io_mkdir(io, &t.op, root, 0755);
    assert_int_equal(test_wait(io, &t), 0);
    snprintf(to, sizeof(to), "%s/sub", root);
    test_op_init(&t);
    io_mkdir(io, &t.op, to, 0755);
    assert_int_equal(test_wait(io, &t), 0);
    assert_int_equal(op_stat(io, to, &st), 0);
    assert_true(st.is_dir);
    test_close(io, test_open(io, in_dir("names/x"), IO_RDWR | IO_CREATE));
    snprintf(to, sizeof(to), "%s/y", root);
    test_op_init(&t);
    io_rename(io, &t.op, in_dir("names/x"), to);
    assert_int_equal(test_wait(io, &t), 0);
    assert_int_equal(op_stat(io, in_dir("names/x"), &st), -ENOENT);
    assert_int_equal(op_stat(io, to, &st), 0);
    io_file d = test_open(io, root, IO_RDONLY | IO_DIRECTORY);
    assert_int_equal(op_fsync(io, d, false), 0);
    test_close(io, d);
    assert_int_equal(io_listdir(io, root, count_entries, &seen), 0);
    assert_int_equal(seen, 101);
    test_close(io, test_open(io, in_dir("names/stop"), IO_RDWR | IO_CREATE));
    assert_int_equal(io_listdir(io, root, count_entries, &seen), 42);
    assert_int_equal(io_listdir(io, in_dir("nowhere/at/all"), count_entries, &seen), -ENOENT);
    assert_int_equal(io_listdir(io, in_dir("names/stop"), count_entries, &seen), -ENOTDIR);
    test_op_init(&t);
    io_unlink(io, &t.op, root, true);
    assert_int_equal(test_wait(io, &t), -ENOTEMPTY);
    test_op_init(&t);
    io_unlink(io, &t.op, to, false);
    assert_int_equal(test_wait(io, &t), 0);
    snprintf(to, sizeof(to), "%s/sub", root);
    test_op_init(&t);
    io_unlink(io, &t.op, to, true);
    assert_int_equal(test_wait(io, &t), 0);
    contract_end(io);
}

// Whatever a sync says is the end of the file (file_error.h). A device that has none says EINVAL.
static void test_failed_sync(void **state)
{
    struct io *io = contract_io();
    struct test_op t;
    io_file f = test_open(io, "/dev/null", IO_RDWR);
    assert_true(f >= 0);
    for (int i = 0; i < 2; i++) {
        test_op_init(&t);
        io_fsync(io, &t.op, f, i);
        assert_int_equal(test_wait(io, &t), -EIO);
    }
    test_close(io, f);
    contract_end(io);
}

// Far more operations at once than the io was made for: they queue, and all complete.
static void test_many(void **state)
{
    enum { N = 5000 };
    struct io *io = contract_io_with(&(struct io_config){.entries = 8});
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
    test_close(io, f);
    free(ops);
    free(got);
    free(want);
    contract_end(io);
}

// A cancel ends what had not begun; the rest has its result, and each has one end.
static void test_cancel(void **state)
{
    enum { N = 64 };
    struct io *io = contract_io_with(&(struct io_config){.entries = 4});
    struct test_op ops[N];
    char byte[N];
    io_file f = test_open(io, in_dir("cancel"), IO_RDWR | IO_CREATE);
    assert_int_equal(op_write(io, f, "x", 1, 0, 0), 1);
    memset(byte, 0, sizeof(byte));
    for (int i = 0; i < N; i++) {
        test_op_init(&ops[i]);
        io_read(io, &ops[i].op, f, &byte[i], 1, 0);
    }
    for (int i = N - 1; i >= 0; i -= 3)
        io_cancel(io, &ops[i].op);
    for (int i = 0; i < N; i++) {
        int32_t res = test_wait(io, &ops[i]);
        assert_true(res == 1 || (res == -ECANCELED && i % 3 == 0));
        assert_int_equal(byte[i], res == 1 ? 'x' : 0);
    }
    io_cancel(io, &ops[1].op); // done already: nothing happens
    test_close(io, f);
    for (int i = 0; i < N; i++)
        assert_int_equal(ops[i].runs, 1);
    contract_end(io);
}

static void test_clock_random(void **state)
{
    struct io *io = contract_io();
    uint8_t a[32] = {0}, b[32] = {0};
    uint64_t t0 = io_now_ns(io);
    // Nothing to come: the time passes. The kernel cuts a wait short for each earlier ring that it takes down meanwhile.
    for (int polls = 0; io_now_ns(io) - t0 < 19000000; polls++) {
        assert_true(polls < (on->kernel ? 32 : 1));
        assert_int_equal(io_poll(io, 20000000), 0);
    }
    assert_true(io_now_ns(io) - t0 < TEST_PATIENCE);
    assert_true(io_wall_ms(io) > 1600000000000);
    io_random(io, a, sizeof(a));
    io_random(io, b, sizeof(b));
    assert_memory_not_equal(a, b, sizeof(a));
    contract_end(io);
}

static void test_locks(void **state)
{
    struct io *io = contract_io();
    int a = io_lock_file(io, in_dir("lock"), false, 0);
    assert_true(a >= 0);
    assert_int_equal(io_lock_register(io, a), 0);
    uint64_t t0 = io_now_ns(io);
    assert_int_equal(io_lock_file(io, path, false, 30), -EAGAIN);
    assert_true(io_now_ns(io) - t0 >= 30000000);
    io_unlock(io, a); // although a ring has it registered
    int b = io_lock_file(io, path, false, 0);
    assert_true(b >= 0);
    io_unlock(io, b);
    int j = io_lock_file(io, in_dir(".lock"), true, 0);
    assert_true(j >= 0);
    pid_t child = on->kernel ? fork() : -1;
    if (child == 0) { // record locks are per process
        struct flock fl = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
        int fd = open(path, O_RDWR);
        _exit(fcntl(fd, F_SETLK, &fl) < 0 && (errno == EAGAIN || errno == EACCES) ? 7 : 1);
    }
    int status;
    if (on->kernel) {
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_equal(WEXITSTATUS(status), 7);
    }
    io_unlock(io, j);
    assert_true(io_lock_file(io, "nowhere/lock", false, 0) == -ENOENT);
    contract_end(io);
}

static int32_t op_check_in_place(struct io *io, io_file f)
{
    struct test_op t;
    test_op_init(&t);
    io_check_in_place(io, &t.op, f);
    return test_wait(io, &t);
}

// On XFS a real clone is the reference. The check itself changes nothing.
static void test_check_in_place(void **state)
{
    static const char block[IO_BLOCK] = "kept";
    char read[2 * IO_BLOCK];
    struct statfs fs = {.f_type = EXT4_SUPER_MAGIC};
    struct io *io = contract_io();
    assert_true(!on->kernel || !statfs(dir, &fs));
    io_file f = test_open(io, in_dir("a"), IO_RDWR | IO_CREATE);
    io_file copy = test_open(io, in_dir("copy"), IO_RDWR | IO_CREATE);
    assert_int_equal(op_write(io, f, block, IO_BLOCK, 0, 0), IO_BLOCK);
    int32_t rc = op_check_in_place(io, f);
    bool in_place = fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == XFS_SUPER_MAGIC;
    bool shares = fs.f_type == XFS_SUPER_MAGIC && !ioctl(copy, FICLONE, f);
    assert_int_equal(rc, shares ? IO_MAY_SHARE : in_place ? 0 : -EOPNOTSUPP);
    test_close(io, copy);
    assert_int_equal(op_read(io, f, read, sizeof(read), 0), IO_BLOCK);
    assert_memory_equal(read, block, IO_BLOCK);
    test_close(io, f);
    if (on->kernel) {
        f = test_open(io, "/proc/version", IO_RDONLY);
        assert_int_equal(op_check_in_place(io, f), -EOPNOTSUPP);
        test_close(io, f);
    }
    contract_end(io);
}

int main(void)
{
    const struct contract_test tests[] = {
        CONTRACT(test_round_trip),     CONTRACT(test_direct),
        CONTRACT(test_writev),         CONTRACT(test_ftruncate),
        CONTRACT(test_names),          CONTRACT(test_many),
        CONTRACT(test_cancel),         CONTRACT(test_clock_random),
        CONTRACT(test_locks),          CONTRACT_KERNEL(test_failed_sync),
        CONTRACT(test_check_in_place),
    };
    return contract_run(tests, SL_ARRAY_LEN(tests));
}
