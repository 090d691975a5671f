#include "tools/sluice/launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/err.h"

enum { CANNOT_RUN = 127 };

const char *launcher_find_sluiced(char *out, size_t cap)
{
    ssize_t n = readlink("/proc/self/exe", out, cap - 1);
    out[n > 0 ? n : 0] = 0;
    char *slash = strrchr(out, '/');
    char *name = slash ? slash + 1 : out;
    (void)snprintf(name, cap - (size_t)(name - out), "sluiced");
    return out;
}

pid_t launcher_fork(int death_signal)
{
    sigset_t none;
    pid_t parent = getpid();
    (void)fflush(NULL);
    pid_t pid = fork();
    if (pid)
        return pid;
    // The parent may have ended before the death signal was set.
    if (prctl(PR_SET_PDEATHSIG, death_signal) || getppid() != parent)
        _exit(CANNOT_RUN);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    return 0;
}

int launcher_exit_status(int wait_status)
{
    return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : 128 + WTERMSIG(wait_status);
}

// A response on the broker's port could come from another program that listens there, so the broker itself must report that it serves.
// Returns the socket, or -errno. The kernel chooses its abstract name (unix(7)), which is written to `address` as NOTIFY_SOCKET has it.
static int open_reports(struct sockaddr_un *address)
{
    socklen_t len = sizeof(*address);
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -errno;
    if (bind(fd, (struct sockaddr *)address, sizeof(sa_family_t)) ||
        getsockname(fd, (struct sockaddr *)address, &len)) {
        int rc = -errno;
        close(fd);
        return rc;
    }
    address->sun_path[0] = '@';
    return fd;
}

static void become_broker(const char *sluiced, const char *const *settings, size_t n, const char *log,
                          const char *reports)
{
    const char **argv = calloc(2 * n + 2, sizeof(*argv));
    int output = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (argv && output >= 0 && input >= 0 && dup2(input, STDIN_FILENO) >= 0 &&
        dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0 && setsid() >= 0 &&
        !setenv("NOTIFY_SOCKET", reports, 1)) {
        argv[0] = sluiced;
        for (size_t i = 0; i < n; i++) {
            argv[2 * i + 1] = "--set";
            argv[2 * i + 2] = settings[i];
        }
        execv(sluiced, (char *const *)argv);
    }
    (void)dprintf(STDERR_FILENO, "cannot run %s with the log %s: %s\n", sluiced, log, strerror(errno));
    _exit(CANNOT_RUN);
}

int launcher_start(struct launched *b, const char *sluiced, const char *const *settings, size_t n,
                   const char *log)
{
    struct sockaddr_un address;
    SL_ASSERT(!b->pid);
    int reports = open_reports(&address);
    if (reports < 0)
        return reports;
    pid_t pid = launcher_fork(SIGKILL);
    if (pid == 0)
        become_broker(sluiced, settings, n, log, address.sun_path);
    if (pid < 0) {
        int rc = -errno;
        close(reports);
        return rc;
    }
    *b = (struct launched){.pid = pid, .reports = reports};
    return 0;
}

static void reap(struct launched *b, int flags)
{
    int status = 0;
    if (!b->pid || TEMP_FAILURE_RETRY(waitpid(b->pid, &status, flags)) == 0)
        return;
    close(b->reports);
    *b = (struct launched){.status = launcher_exit_status(status)};
}

bool launcher_check(struct launched *b)
{
    static const char SERVING[] = "STATUS=Serving";
    char report[sizeof(SERVING)];
    ssize_t n;
    while (b->pid && (n = recv(b->reports, report, sizeof(report), 0)) >= 0)
        b->serving |= (size_t)n == strlen(SERVING) && memcmp(report, SERVING, (size_t)n) == 0;
    reap(b, WNOHANG);
    return b->pid;
}

void launcher_signal(const struct launched *b, int sig)
{
    if (b->pid)
        kill(b->pid, sig);
}

void launcher_wait(struct launched *b)
{
    reap(b, 0);
}
