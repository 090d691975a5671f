// The factory: what programs get where io_uring is allowed, and where it is refused.
#include "io_test.h"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

static int make(enum io_kind kind, struct io **ios, uint32_t n, struct io_made *made)
{
    const struct io_config cfg = {.kind = kind, .entries = 8, .recv_buffers = 4, .recv_size = 64};
    return io_make(&cfg, ios, n, made);
}

static void destroy(struct io **ios, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        io_destroy(ios[i]);
}

static void test_allowed(void **state)
{
    struct io *ios[3];
    struct io_made made;
    bool ring = test_has_ring();
    assert_int_equal(make(IO_AUTO, ios, 3, &made), 0);
    assert_int_equal(made.kind, ring ? IO_URING : IO_THREADS);
    assert_int_equal(made.warn[0] != 0, !ring);
    for (int i = 0; i < 3; i++)
        assert_string_equal(ios[i]->vt->name, ring ? "io_uring" : "threads");
    destroy(ios, 3);
    assert_int_equal(make(IO_THREADS, ios, 3, &made), 0);
    assert_int_equal(made.kind, IO_THREADS);
    assert_string_equal(made.warn, ""); // it was asked for
    destroy(ios, 3);
}

// With a filter that answers `error` to the system call `call`. The line that failed, or 0.
static int refused(unsigned call, int error, const char *word)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | (unsigned)error),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog prog = {.len = SL_ARRAY_LEN(filter), .filter = filter};
    struct io *ios[2];
    struct io_made made;
    struct io_stat st = {0};
    struct test_op t;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &prog) < 0)
        return 77;
    if (make(IO_URING, ios, 2, &made) >= 0 || !made.err[0])
        return 1;
    if (make(IO_AUTO, ios, 2, &made) || made.kind != IO_THREADS || !strstr(made.warn, word))
        return 2;
    test_op_init(&t);
    io_stat(ios[1], &t.op, "/", &st);
    return test_wait(ios[1], &t) == 0 && st.is_dir ? 0 : 3;
}

static void test_refused(void **state)
{
    static const struct {
        unsigned call;
        int error;
        const char *word;
    } cases[] = {{SYS_io_uring_setup, EPERM, "seccomp"},
                 {SYS_io_uring_setup, ENOSYS, "no io_uring"},
                 {SYS_io_uring_setup, ENOMEM, "memory"},
                 {SYS_io_uring_setup, EINVAL, "too old"}, // what Linux 5.1 to 5.17 say to newer flags
                 {SYS_io_uring_setup, EIO, "Input/output error"},
                 {SYS_io_uring_enter, EPERM, "seccomp"},
                 {SYS_io_uring_register, EPERM, "lacks"}};
    if (!test_has_ring())
        skip(); // by another filter
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        int status;
        fflush(NULL);
        pid_t pid = fork();
        if (pid == 0)
            _exit(refused(cases[i].call, cases[i].error, cases[i].word));
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        if (WEXITSTATUS(status) == 77)
            skip();
        assert_int_equal(WEXITSTATUS(status), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_allowed), cmocka_unit_test(test_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
