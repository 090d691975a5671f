// Sockets through io_uring, beyond the contract (test_contract_sock.c): zero copy, budgets.
#include "sock_test.h"

#include <linux/sockios.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "engine/io/uring/uring_private.h"

// Above a peer's default receive buffer, and below net.core.wmem_max, which is 208 KiB on many systems.
enum { UNREAD_BYTES = 192 << 10 };

struct zc {
    struct io_op op;
    int32_t res;
    uint32_t firsts;
    uint32_t notifs;
    bool copied;
    bool expect_notif;
    bool done;
};

static void zc_done(struct io_op *op, int32_t res)
{
    struct zc *z = SL_CONTAINER_OF(op, struct zc, op);
    if (op->flags & IO_OP_NOTIF) {
        assert_int_equal(res, 0);
        assert_false(op->flags & IO_OP_MORE);
        z->notifs++;
        z->copied = op->flags & IO_OP_ZC_COPIED;
        z->done = true;
        return;
    }
    z->firsts++;
    z->res = res;
    z->expect_notif = op->flags & IO_OP_MORE;
    z->done = !z->expect_notif;
}

static void zc_case(struct io *io, io_sock s[2], struct iovec *iov, uint32_t n, size_t total)
{
    struct zc z = {.op = {.done = zc_done}};
    uint8_t *got = malloc(total);
    assert_non_null(got);
    io_send(io, &z.op, s[0], iov, n, IO_SEND_ZC);
    sock_recv_all(io, s[1], got, (uint32_t)total);
    test_until(io, &z.done);
    assert_int_equal(z.res, total);
    assert_int_equal(z.firsts, 1);
    assert_int_equal(z.notifs, z.expect_notif ? 1 : 0);
    if (up_ring(io)->features & UP_ZC_REPORT)
        assert_true(z.copied); // loopback always copies
    size_t at = 0;
    for (uint32_t i = 0; i < n; at += iov[i++].iov_len)
        assert_memory_equal(got + at, iov[i].iov_base, iov[i].iov_len);
    free(got);
}

static void test_zero_copy(void **state)
{
    enum { N = 256 << 10 };
    struct io *io = test_io_with(&(struct io_config){.entries = 64, .recv_buffers = 64, .recv_size = 4096});
    io_sock s[2];
    uint8_t *p = mmap(NULL, N, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(p != MAP_FAILED);
    sock_pair(io, s);
    for (size_t i = 0; i < N; i++)
        p[i] = (uint8_t)(i >> 4);
    struct iovec one[1] = {{p, N}};
    zc_case(io, s, one, 1, N);
    struct iovec two[3] = {{p + 4096, 100000}, {p, 10}, {p + 150000, 50000}};
    zc_case(io, s, two, 3, 150010);
    assert_int_equal(up_ring(io)->ops, 0);
    sock_close(io, s[0]);
    sock_close(io, s[1]);
    test_io_end(io);
    munmap(p, N);
}

// A peer that reads nothing keeps a zero-copy send's pages, a shutdown or not; an abort gives them back.
static void test_abort(void **state)
{
    enum { N = 1 << 20 };
    struct io *io = test_io_with(&(struct io_config){.entries = 64, .recv_buffers = 64, .recv_size = 4096});
    io_sock s[2];
    uint8_t *p = mmap(NULL, N, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), b;
    assert_true(p != MAP_FAILED);
    memset(p, 7, N);
    sock_pair(io, s);
    struct zc z = {.op = {.done = zc_done}};
    struct iovec one = {p, N};
    io_send(io, &z.op, s[0], &one, 1, IO_SEND_ZC);
    for (int i = 0; i < 20 && !z.done; i++)
        io_poll(io, TEST_SECOND / 100);
    if (up_ring(io)->features & UP_SEND_ZC) {
        assert_false(z.done);
        io_shutdown(io, s[0]);
        for (int i = 0; i < 20; i++)
            io_poll(io, TEST_SECOND / 100);
        assert_false(z.done && z.res == N);
    }
    io_abort(io, s[0]);
    test_until(io, &z.done);
    int32_t n;
    while ((n = sock_recv(io, s[1], &b, 1)) > 0)
        ;
    assert_int_equal(n, -ECONNRESET);
    io_abort(io, s[0]); // twice does no harm
    sock_close(io, s[0]);
    sock_close(io, s[1]);
    munmap(p, N);
    test_io_end(io);
}

// More receives than the submission queue holds all reach the kernel, and do not hold up files.
static void test_many_idle_receives(void **state)
{
    enum { N = 200 };
    struct io *io = test_io_with(&(struct io_config){.entries = 64, .recv_buffers = 64, .recv_size = 4096});
    struct uring *u = up_ring(io);
    io_sock s[2];
    struct test_op r[N], w;
    char c[N];
    sock_pair(io, s);
    for (int i = 0; i < N; i++) {
        test_op_init(&r[i]);
        io_recv(io, &r[i].op, s[0], &c[i], 1);
    }
    assert_int_equal(io_poll(io, TEST_SECOND / 200), 0);
    assert_int_equal(u->ops, N);
    test_op_init(&w);
    struct io_stat st;
    io_stat(io, &w.op, "/", &st);
    assert_int_equal(test_wait(io, &w), 0);
    assert_true(st.is_dir);
    char bytes[N];
    memset(bytes, 'y', N);
    assert_int_equal(send(s[1], bytes, N, 0), N);
    for (int i = 0; i < N; i++) {
        assert_int_equal(test_wait(io, &r[i]), 1);
        assert_int_equal(c[i], 'y');
    }
    assert_int_equal(u->ops, 0);
    sock_close(io, s[0]);
    sock_close(io, s[1]);
    test_io_end(io);
}

// More idle receives than the completion queue holds keep no send from leaving.
static void test_send_beside_idle_receives(void **state)
{
    struct io *io = test_io_with(&(struct io_config){.entries = 64});
    uint32_t n = up_ring(io)->ring.cq.ring_entries + 1;
    struct test_op *idle = calloc(n, sizeof(*idle)), sent;
    io_sock s[2];
    char byte = 'x';
    struct iovec one = {&byte, 1};
    sock_pair(io, s);
    for (uint32_t i = 0; i < n; i++) {
        test_op_init(&idle[i]);
        io_recv(io, &idle[i].op, s[0], &byte, 1);
    }
    test_op_init(&sent);
    io_send(io, &sent.op, s[0], &one, 1, 0);
    assert_int_equal(test_wait(io, &sent), 1);
    for (uint32_t i = 0; i < n; i++) {
        io_cancel(io, &idle[i].op);
        assert_int_equal(test_wait(io, &idle[i]), -ECANCELED);
    }
    free(idle);
    sock_close(io, s[0]);
    sock_close(io, s[1]);
    test_io_end(io);
}

// Sends more than the peer's buffer takes, so the rest stays in the sender's queue while the peer does not read.
static void send_unread(struct io *io, io_sock s, struct zc *z, uint32_t flags)
{
    static uint8_t bytes[UNREAD_BYTES];
    static struct iovec iov = {bytes, sizeof(bytes)};
    int room = 2 * UNREAD_BYTES;
    assert_int_equal(setsockopt(s, SOL_SOCKET, SO_SNDBUF, &room, sizeof(room)), 0);
    *z = (struct zc){.op = {.done = zc_done}};
    io_send(io, &z->op, s, &iov, 1, flags);
    for (uint64_t deadline = io_now_ns(io) + TEST_PATIENCE; !z->firsts; io_poll(io, TEST_SECOND))
        assert_true(io_now_ns(io) < deadline);
    int unsent = 0;
    assert_int_equal(ioctl(s, SIOCOUTQNSD, &unsent), 0);
    assert_true(unsent > 0);
}

static void die_with_unread_send(const char *lock_path, uint16_t port, bool shut_down)
{
    struct io *io = test_io_with(&(struct io_config){.entries = 64});
    struct zc z;
    int lock = io_lock_file(io, lock_path, false, 0);
    if (lock < 0 || io_lock_register(io, lock))
        _exit(1);
    io_sock s = sock_connect(io, "127.0.0.1", port);
    send_unread(io, s, &z, IO_SEND_ZC);
    if (shut_down)
        io_shutdown(io, s);
    raise(SIGKILL);
}

// A ring keeps the directory's lock until its last operation has ended (S1), and a stalled peer must not prolong that.
static void test_stalled_peer_keeps_no_lock(void **state)
{
    struct io *io = test_io_with(&(struct io_config){.entries = 64});
    char lock_dir[128], lock_path[160];
    test_dir(lock_dir);
    snprintf(lock_path, sizeof(lock_path), "%s/lock", lock_dir);
    for (int shut_down = 0; shut_down < 2; shut_down++) {
        struct acceptor a;
        int status;
        uint16_t port = acceptor_start(&a, io, "127.0.0.1", 1);
        fflush(NULL);
        pid_t pid = fork();
        if (pid == 0)
            die_with_unread_send(lock_path, port, shut_down);
        test_until(io, &a.full);
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
        int lock = io_lock_file(io, lock_path, false, TEST_PATIENCE / 4000000);
        assert_true(lock >= 0);
        io_unlock(io, lock);
        sock_close(io, a.socks[0]);
        acceptor_stop(&a);
    }
    test_dir_remove(lock_dir);
    test_io_end(io);
}

static void test_close_after_zero_copy_delivers(void **state)
{
    static uint8_t got[UNREAD_BYTES];
    struct io *io = test_io_with(&(struct io_config){.entries = 64});
    struct zc z;
    io_sock s[2];
    sock_pair(io, s);
    zc_case(io, s, &(struct iovec){got, 4096}, 1, 4096);
    send_unread(io, s[0], &z, 0);
    assert_int_equal(z.res, UNREAD_BYTES);
    io_shutdown(io, s[0]);
    sock_close(io, s[0]);
    sock_recv_all(io, s[1], got, UNREAD_BYTES);
    assert_int_equal(sock_recv(io, s[1], got, 1), 0);
    sock_close(io, s[1]);
    test_io_end(io);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_zero_copy),
        cmocka_unit_test(test_abort),
        cmocka_unit_test(test_stalled_peer_keeps_no_lock),
        cmocka_unit_test(test_close_after_zero_copy_delivers),
        cmocka_unit_test(test_many_idle_receives),
        cmocka_unit_test(test_send_beside_idle_receives),
    };
    return TEST_RUN_RING(tests, NULL, NULL);
}
