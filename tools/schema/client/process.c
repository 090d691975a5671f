// See process_private.h.
#include "tools/schema/client/process_private.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/time_units.h"
#include "engine/config/config_env.h"
#include "tools/schema/client/checker_pipe.h"

// A checker's limit is on CPU time. Its wait only has to end where the process is stopped or starved.
enum {
    CHECK_WAIT_SECONDS = 60,
    WAIT_SECONDS = 20,
    IDLE_TICKS = 300,
    BLOCK_MS = 2,
    SLEEP_NS = 3000000,
    SHORT_SLEEP_NS = 50000
};

static uint64_t now(void)
{
    return io_now_ns(reactor_io(reactor_current()));
}

static int wait_seconds(const struct process *p)
{
    return p->checks_schemas ? CHECK_WAIT_SECONDS : WAIT_SECONDS;
}

// ---- life ---------------------------------------------------------------------------------------------------------------
static const char *program_path(char path[PATH_MAX])
{
    ssize_t n = readlink("/proc/self/exe", path, PATH_MAX - sizeof(PIPE_PROGRAM));
    char *slash = n > 0 ? memrchr(path, '/', (size_t)n) : NULL;
    if (!slash)
        return PIPE_PROGRAM;
    memcpy(slash + 1, PIPE_PROGRAM, sizeof(PIPE_PROGRAM));
    return access(path, X_OK) ? PIPE_PROGRAM : path;
}

// What it needs to load its libraries and, from FOR_LOADING on, to reach a registry. The rest of a broker's environment may hold passwords.
static const char *const INHERITED[] = {
    "LD_LIBRARY_PATH", "QEMU_LD_PREFIX", "OPENSSL_CONF", "OPENSSL_MODULES", "SSL_CERT_DIR",
    "SSL_CERT_FILE",   "http_proxy",     "https_proxy",  "HTTPS_PROXY",     "all_proxy",
    "ALL_PROXY",       "no_proxy",       "NO_PROXY",     "LOCALDOMAIN",     "RES_OPTIONS"};
enum { FOR_LOADING = 2 };

// Of KAFKA_OPTS it gets only the truststore, which web_send reads.
static void put_truststore(struct sbuf *out)
{
    static const char *const options[] = {"javax.net.ssl.trustStore", "javax.net.ssl.trustStorePassword"};
    sbuf_puts(out, "KAFKA_OPTS=");
    for (size_t i = 0; i < SL_ARRAY_LEN(options); i++) {
        char *value = config_java_option(getenv("KAFKA_OPTS"), options[i]);
        const char *quote = !value || !strpbrk(value, " \t\r\n") ? "" : strchr(value, '"') ? "'" : "\"";
        if (value)
            sbuf_printf(out, " -D%s=%s%s%s", options[i], quote, value, quote);
        free(value);
    }
}

// Fills `env`, whose entries point into `text`.
static void make_environment(const struct process *p, struct sbuf *text,
                             char *env[SL_ARRAY_LEN(INHERITED) + 2])
{
    for (size_t i = 0; i < (p->checks_schemas ? FOR_LOADING : SL_ARRAY_LEN(INHERITED)); i++) {
        const char *value = getenv(INHERITED[i]);
        if (value)
            sbuf_printf(text, "%s=%s%c", INHERITED[i], value, 0);
    }
    if (!p->checks_schemas)
        put_truststore(text);
    for (size_t at = 0; at < text->len; at += strlen(text->data + at) + 1)
        *env++ = text->data + at;
    *env = NULL;
}

// It inherits no file of the broker. In its own process group Ctrl-C does not reach it: it ends with its socket.
static int spawn(struct process *p, int socket)
{
    char path[PATH_MAX], name[] = PIPE_PROGRAM, decoding[] = PIPE_ARGUMENT, checking[] = CHECKING_ARGUMENT;
    char *argv[] = {name, p->checks_schemas ? checking : decoding, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    char *env[SL_ARRAY_LEN(INHERITED) + 2];
    struct sbuf variables = {0};
    sigset_t none;
    make_environment(p, &variables, env);
    sigemptyset(&none);
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
    int rc = posix_spawn_file_actions_adddup2(&files, socket, STDIN_FILENO);
    rc = rc ? rc : posix_spawn_file_actions_adddup2(&files, socket, STDOUT_FILENO);
    rc = rc ? rc : posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    rc = rc ? rc : posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    rc = rc ? rc : posix_spawnp(&p->pid, program_path(path), &files, &attributes, argv, env);
    sbuf_free(&variables);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    return rc;
}

static bool start(struct process *p)
{
    int pair[2];
    if (now() < p->next_start)
        return false;
    p->start_error = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) ? errno : 0;
    if (!p->start_error) {
        p->start_error = spawn(p, pair[1]);
        p->socket = pair[0];
        close(pair[1]);
        if (p->start_error)
            close(pair[0]);
    }
    if (p->start_error) {
        p->pid = 0;
        p->next_start = now() + SECOND;
    }
    return p->pid;
}

// Its wait status. That of a process which was ending already is not changed by the signal. A large process takes a while to end.
static int stop(struct process *p)
{
    int status = 0, options = p->checks_schemas && p->busy.held && !p->given_up ? WNOHANG : 0;
    pid_t pid = p->pid, ended;
    if (!pid)
        return 0;
    kill(pid, SIGKILL);
    close(p->socket);
    p->pid = 0;
    while (!(ended = waitpid(pid, &status, options)) || (ended < 0 && errno == EINTR))
        if (options)
            fiber_sleep(SLEEP_NS / 3);
    return status;
}

void process_init(struct process *p, bool yields, uint32_t json_max)
{
    *p = (struct process){.yields = yields, .json_max = json_max};
    fiber_mutex_init(&p->busy);
}

void process_retire(struct process *p)
{
    shutdown(p->socket, SHUT_RDWR);
}

void process_free(struct process *p)
{
    stop(p);
    sbuf_free(&p->settings);
}

void process_tick(struct process *p)
{
    if (!p->pid || p->busy.held)
        return;
    if (waitpid(p->pid, NULL, WNOHANG)) {
        close(p->socket);
        p->pid = 0;
    } else if (++p->idle_ticks > IDLE_TICKS) {
        process_retire(p);
    }
}

// ---- requests -----------------------------------------------------------------------------------------------------------
// Most responses take microseconds. So a decoder blocks for a moment before it lets other fibers run, and a checker, whose reactor serves
// reads meanwhile, begins with short sleeps. 0, -ETIMEDOUT or -EPIPE.
static int transfer(struct process *p, bool sending, void *data, size_t n)
{
    uint64_t pause = SHORT_SLEEP_NS;
    for (char *at = data; n;) {
        struct pollfd ready = {.fd = p->socket, .events = sending ? POLLOUT : POLLIN};
        ssize_t done = sending ? send(p->socket, at, n, MSG_DONTWAIT | MSG_NOSIGNAL)
                               : recv(p->socket, at, n, MSG_DONTWAIT);
        if (done > 0) {
            at += done;
            n -= (size_t)done;
            pause = SHORT_SLEEP_NS;
        } else if (!done || (errno != EAGAIN && errno != EINTR)) {
            return -EPIPE;
        } else if (p->given_up || now() > p->deadline) {
            return -ETIMEDOUT;
        } else if (p->checks_schemas) {
            fiber_sleep(pause);
            pause = SL_MIN(pause + pause / 2, (uint64_t)SLEEP_NS);
        } else if (poll(&ready, 1, p->yields ? BLOCK_MS : 100) <= 0 && p->yields) {
            fiber_sleep(SLEEP_NS);
        }
    }
    return 0;
}

int process_send(struct process *p, uint32_t kind, const struct record_bytes parts[PIPE_PARTS])
{
    struct pipe_head head = {.kind = kind};
    for (int i = 0; i < PIPE_PARTS; i++)
        head.n[i] = (uint32_t)parts[i].len;
    int rc = transfer(p, true, &head, sizeof(head));
    for (int i = 0; i < PIPE_PARTS && !rc; i++)
        rc = transfer(p, true, (void *)parts[i].p, head.n[i]);
    return rc;
}

int process_receive(struct process *p, struct decoded *out)
{
    struct pipe_head head;
    int rc = transfer(p, false, &head, sizeof(head));
    if (rc)
        return rc;
    if (head.n[2] > p->json_max)
        return -EFBIG;
    if ((head.kind != PIPE_RESPONSE && head.kind != PIPE_LAST) || head.n[0] >= sizeof(out->format) ||
        head.n[1] >= sizeof(out->problem) || sbuf_reserve(&out->json, head.n[2]))
        return -EPROTO;
    rc = transfer(p, false, out->format, head.n[0]);
    rc = rc ? rc : transfer(p, false, out->problem, head.n[1]);
    rc = rc ? rc : transfer(p, false, out->json.data, head.n[2]);
    out->format[rc ? 0 : head.n[0]] = 0;
    out->problem[head.n[1]] = 0;
    out->json.len = rc ? 0 : head.n[2];
    out->json.data[out->json.len] = 0;
    if (!rc && head.kind == PIPE_LAST)
        stop(p);
    return rc;
}

static int explain(struct process *p, int rc, struct decoded *out)
{
    char *to = out->problem;
    size_t cap = sizeof(out->problem);
    bool ran = p->pid;
    int status = stop(p);
    if (!ran && p->start_error == ENOENT)
        (void)snprintf(to, cap, PIPE_PROGRAM " is not installed beside this program or on PATH");
    else if (!ran)
        (void)snprintf(to, cap, "cannot start " PIPE_PROGRAM ": %s", strerror(p->start_error));
    else if (rc == -ETIMEDOUT)
        (void)snprintf(to, cap, PIPE_PROGRAM " did not respond within %d s", wait_seconds(p));
    else if (rc == -EFBIG)
        (void)snprintf(to, cap, "its JSON is larger than %u MiB", p->json_max >> 20);
    else if (rc == -EPROTO)
        (void)snprintf(to, cap, PIPE_PROGRAM " sent an invalid response");
    else if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF)
        (void)snprintf(to, cap, "decoding took more than %d s of CPU time", PIPE_CPU_SECONDS);
    else if (WIFSIGNALED(status))
        (void)snprintf(
            to, cap, PIPE_PROGRAM " died (%s): the record or its schema is malformed, too deep or too large",
            strsignal(WTERMSIG(status)));
    else
        (void)snprintf(to, cap, PIPE_PROGRAM " exited with status %d: run it by hand to see why",
                       WEXITSTATUS(status));
    return status;
}

int process_acquire(struct process *p)
{
    fiber_lock(&p->busy);
    const struct record_bytes settings[PIPE_PARTS] = {
        record_bytes_make(sbuf_cstr(&p->settings), p->settings.len)};
    struct pollfd gone = {.fd = p->socket, .events = POLLIN};
    if (p->given_up)
        return -ECANCELED;
    if (p->pid && poll(&gone, 1, 0) > 0) // it ended between requests, which is not this one's fault
        stop(p);
    p->deadline = now() + (uint64_t)wait_seconds(p) * SECOND;
    p->idle_ticks = 0;
    if (p->pid)
        return 0;
    return !start(p) ? -ENOENT : p->checks_schemas ? 0 : process_send(p, PIPE_SETTINGS, settings);
}

int process_release(struct process *p, int rc, struct decoded *out)
{
    int status = 0;
    if (rc == -ECANCELED)
        (void)snprintf(out->problem, sizeof(out->problem), "shutting down");
    else if (rc)
        status = explain(p, rc, out);
    fiber_unlock(&p->busy);
    return status;
}

bool process_ask(struct process *p, enum pipe_kind kind, const struct record_bytes parts[PIPE_PARTS],
                 struct decoded *out)
{
    for (int i = 0; i < PIPE_PARTS; i++) {
        if (parts[i].len > PIPE_PART_MAX) {
            (void)snprintf(out->problem, sizeof(out->problem), "it is larger than %d MiB",
                           PIPE_PART_MAX >> 20);
            return false;
        }
    }
    int rc = process_acquire(p);
    rc = rc ? rc : process_send(p, kind, parts);
    rc = rc ? rc : process_receive(p, out);
    process_release(p, rc, out);
    return !rc;
}
