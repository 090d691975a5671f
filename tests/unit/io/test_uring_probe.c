// The probe, its words for every refusal, and what older kernels get.
#include "bell_test.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include "engine/io/uring/uring_private.h"

static struct io *ring_io(void)
{
    return test_io_with(&(struct io_config){.entries = 64, .recv_buffers = 64, .recv_size = 4096});
}

static void test_probe(void **state)
{
    struct uring_probe p;
    int rc = uring_probe(&p);
    printf("  %s\n", rc == 0 ? p.line : p.why);
    assert_int_equal(rc, 0); // these tests need it anyway
    assert_string_equal(p.why, "");
    assert_non_null(strstr(p.line, p.kernel));
    assert_non_null(strstr(p.line, "msg_ring=yes"));
    assert_null(strchr(p.line, '\n'));
    assert_true(p.features & UP_RECV_MULTI);
}

// A distribution's kernel with an old number and a newer io_uring, as RHEL's: what it offers counts. Here the number is Linux
// 2.6's (setarch(8), --uname-2.6).
static void test_number(void **state)
{
    struct uring_probe p, old;
    int before = personality(0xffffffff);
    assert_int_equal(uring_probe(&p), 0);
    assert_true(personality((unsigned long)before | UNAME26) >= 0);
    int rc = uring_probe(&old);
    assert_true(personality((unsigned long)before) >= 0);
    assert_int_equal(strncmp(old.kernel, "2.6.", 4), 0);
    assert_string_equal(old.why, "");
    assert_int_equal(rc, 0);
    assert_int_equal(old.features, p.features);
}

static void explain(int err, int disabled, char *out)
{
    up_explain_setup(err, disabled, 8u << 20, "5.4.0-test", out, 512);
}

static void test_words(void **state)
{
    char why[512];
    explain(ENOSYS, -1, why);
    assert_non_null(strstr(why, "5.4.0-test has no io_uring"));
    explain(EPERM, 2, why);
    assert_non_null(strstr(why, "kernel.io_uring_disabled=2"));
    assert_null(strstr(why, "seccomp"));
    explain(EPERM, 1, why);
    assert_non_null(strstr(why, "kernel.io_uring_disabled=1"));
    assert_non_null(strstr(why, "kernel.io_uring_group"));
    explain(EPERM, 0, why);
    assert_non_null(strstr(why, "seccomp profile"));
    assert_non_null(strstr(why, "Docker"));
    explain(EPERM, -1, why);
    assert_non_null(strstr(why, "seccomp profile"));
    explain(ENOMEM, 0, why);
    assert_non_null(strstr(why, "8192 KiB"));
    assert_non_null(strstr(why, "LimitMEMLOCK"));
    explain(EMFILE, 0, why);
    assert_non_null(strstr(why, "ulimit -n"));
    explain(EIO, 0, why);
    assert_non_null(strstr(why, "5.4.0-test"));
}

// What Docker does: io_uring_setup answers EPERM. 0 if the probe then names the profile.
static int probe_under_seccomp(void)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_setup, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog prog = {.len = SL_ARRAY_LEN(filter), .filter = filter};
    struct uring_probe p;
    char err[512];
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &prog) < 0)
        return 77;
    if (uring_probe(&p) != -EPERM || !strstr(p.why, "seccomp"))
        return 1;
    struct io_config cfg = {.entries = 8};
    struct io *io;
    if (!uring_create(&cfg, &io, err, sizeof(err)) || !strstr(err, "seccomp"))
        return 2;
    return 0;
}

static void test_seccomp(void **state)
{
    int status;
    pid_t pid = fork();
    if (pid == 0)
        _exit(probe_under_seccomp());
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    if (WEXITSTATUS(status) == 77)
        skip();
    assert_int_equal(WEXITSTATUS(status), 0);
}

// What older kernels get: COOP_TASKRUN, and no flag at all.
static void test_fallbacks(void **state)
{
    for (up_setup_skip = 1; up_setup_skip <= 2; up_setup_skip++) {
        struct io *io = ring_io();
        struct uring *u = up_ring(io);
        struct io_stat st = {0};
        struct test_op ops[200];
        assert_false(u->features & UP_DEFER_TASKRUN);
        assert_int_equal(u->ring.flags & IORING_SETUP_COOP_TASKRUN,
                         up_setup_skip == 1 ? IORING_SETUP_COOP_TASKRUN : 0);
        for (int i = 0; i < 200; i++) {
            test_op_init(&ops[i]);
            io_stat(io, &ops[i].op, "/", &st);
        }
        for (int i = 0; i < 200; i++)
            assert_int_equal(test_wait(io, &ops[i]), 0);
        assert_true(st.is_dir);
        test_io_end(io);
        bell_case(ring_io, true, false);
        bell_case(ring_io, false, false);
        bell_case(ring_io, true, true);
    }
    up_setup_skip = 0;
}

// Some kernels charge both queues of every ring to `ulimit -l`.
static void test_rings_fit_locked_memory(void **state)
{
    enum { USUAL_LIMIT = 8 << 20, PAGE = 4096 };
    struct rlimit was, limit;
    assert_int_equal(getrlimit(RLIMIT_MEMLOCK, &was), 0);
    limit = (struct rlimit){SL_MIN(was.rlim_max, (rlim_t)USUAL_LIMIT), was.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_MEMLOCK, &limit), 0);
    for (uint32_t rings = 1; rings <= 64; rings *= 2) {
        struct io *io = test_io_with(&(struct io_config){.entries = 1024, .sockets = 8192, .sharing = rings});
        const struct io_uring_sq *sq = &up_ring(io)->ring.sq;
        size_t bytes =
            SL_ALIGN_UP(sq->ring_sz, (size_t)PAGE) + sq->ring_entries * sizeof(struct io_uring_sqe);
        assert_in_range(rings * bytes, 1, USUAL_LIMIT / 4 * 3);
        test_io_end(io);
    }
    assert_int_equal(setrlimit(RLIMIT_MEMLOCK, &was), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_probe),     cmocka_unit_test(test_number),
        cmocka_unit_test(test_words),     cmocka_unit_test(test_seccomp),
        cmocka_unit_test(test_fallbacks), cmocka_unit_test(test_rings_fit_locked_memory),
    };
    return TEST_RUN_RING(tests, NULL, NULL);
}
