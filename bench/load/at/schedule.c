#include "bench/load/at/schedule.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "bench/load/about.h"
#include "bench/load/load.h"

enum { POLL_US = 5000, GRACE_US = 3000000, RUN_MAX_S = 86400, DEFAULT_SLACK_NS = 50000, NOT_RUN = 127 };

// ---- arguments ------------------------------------------------------------------------------------------------------
// A message must not repeat the text, whose command may have a secret.
const char *schedule_add(struct schedule *s, const char *text, char *err, size_t cap)
{
    char *end;
    struct scheduled c = {.at_s = strtod(text, &end)};
    const char *equals = strchr(text, '='), *label = end + (*end == ':');
    if (end == text || end != text + strspn(text, "0123456789.") || !equals || (*end != ':' && *end != '='))
        snprintf(err, cap,
                 "--at takes SECONDS=COMMAND or SECONDS:LABEL=COMMAND, as in '2.5:stop=docker stop b1'");
    else if (!equals[1 + strspn(equals + 1, " \t\n")])
        snprintf(err, cap, "--at %g: the command is empty", c.at_s);
    else if (equals - label > SCHEDULE_LABEL_MAX)
        snprintf(err, cap, "--at %g: a label has at most %d bytes", c.at_s, SCHEDULE_LABEL_MAX);
    else if (s->n == TIMELINE_COMMANDS_MAX)
        snprintf(err, cap, "--at: at most %d commands", TIMELINE_COMMANDS_MAX);
    else
        c.script = equals + 1;
    if (!c.script)
        return NULL;
    struct sbuf shown = {0};
    about_script(c.script, &shown);
    snprintf(c.shown, sizeof(c.shown), "%s", sbuf_cstr(&shown));
    sbuf_free(&shown);
    if (label < equals)
        snprintf(c.label, sizeof(c.label), "%.*s", (int)(equals - label), label);
    else
        memcpy(c.label, c.shown, sizeof(c.label));
    uint32_t i = s->n++;
    for (; i && s->commands[i - 1].at_s > c.at_s; i--)
        s->commands[i] = s->commands[i - 1];
    s->commands[i] = c;
    return c.script;
}

bool schedule_matches(const struct schedule *a, const struct schedule *b)
{
    for (uint32_t i = 0; i < SL_MIN(a->n, b->n); i++)
        if (a->commands[i].at_s != b->commands[i].at_s)
            return false;
    return a->n == b->n;
}

static const char *unfit(const struct plan *p)
{
    if (!p->producers || p->recorded || plan_is_ramp(p))
        return "a steady load with producers: use the mode produce, e2e or mixed";
    if (p->generators > 1)
        return "a single generator: let the others add load to a topic of their own";
    if (p->rate == 0)
        return "a rate, so that records fall due while the cluster stalls: add rate=N";
    if (p->records || p->duration_s == 0 || p->warmup_s + p->duration_s > RUN_MAX_S)
        return "a load that ends by the clock: set duration.s, up to a day, and not records";
    if (p->acks == PLAN_ACKS_NONE)
        return "acknowledgements: set acks=all or acks=1";
    if (p->backlog || (plan_given(p, "stamp") && !p->stamp))
        return "a stamp in each record, to find those that are lost: remove stamp=0 and backlog";
    return NULL;
}

int schedule_fit(const struct schedule *s, struct plan *plan, char *err, size_t cap)
{
    if (!s->n)
        return 0;
    if (unfit(plan))
        return sl_fail(err, cap, -EINVAL, "--at needs %s", unfit(plan));
    if (s->commands[s->n - 1].at_s >= plan->duration_s)
        return sl_fail(err, cap, -EINVAL, "--at %g: the load ends before that: raise duration.s=%g",
                       s->commands[s->n - 1].at_s, plan->duration_s);
    plan_default(plan, "stamp", "1");
    return 0;
}

// ---- running --------------------------------------------------------------------------------------------------------
static uint64_t now_us(void)
{
    struct timespec ts;
    clock_gettime(CLOCK_MONOTONIC, &ts);
    return (uint64_t)ts.tv_sec * 1000000 + (uint64_t)ts.tv_nsec / 1000;
}

// 0 or an errno.
static int spawn(struct scheduled *c)
{
    char *words[] = {"sh", "-c", (char *)c->script, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t none, ignored;
    sigemptyset(&none);
    sigemptyset(&ignored);
    sigaddset(&ignored, SIGPIPE);
    SL_ASSERT(!posix_spawn_file_actions_init(&files) && !posix_spawnattr_init(&attributes));
    posix_spawnattr_setflags(&attributes,
                             POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &ignored);
    int rc = posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    rc = rc ? rc : posix_spawn_file_actions_adddup2(&files, STDERR_FILENO, STDOUT_FILENO);
    rc = rc ? rc : posix_spawn(&c->pid, "/bin/sh", &files, &attributes, words, environ);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    return rc;
}

static void note_end(struct schedule *s, struct scheduled *c, int status)
{
    c->ended = now_us();
    c->status = status;
    s->ended_n++;
}

static void start(struct schedule *s, struct scheduled *c)
{
    timeline_start(&s->starts, now_us());
    int rc = spawn(c);
    if (!rc)
        return;
    load_say("--at %g: /bin/sh: %s", c->at_s, strerror(rc));
    c->pid = 0;
    note_end(s, c, NOT_RUN);
}

// A shell that has ended is not reaped yet, so that no other process group can get its number.
static void look_for_ends(struct schedule *s)
{
    for (struct scheduled *c = s->commands; c < s->commands + s->starts.n; c++) {
        siginfo_t info = {0};
        if (!c->ended && !waitid(P_PID, (id_t)c->pid, &info, WEXITED | WNOHANG | WNOWAIT) && info.si_pid)
            note_end(s, c, info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status);
    }
}

// Returns the µs until the next command is due.
static uint64_t start_due(struct schedule *s)
{
    uint64_t wait = UINT64_MAX;
    pthread_mutex_lock(&s->lock);
    if (s->starts.n < s->n && !s->closed && !load_interrupted()) {
        struct scheduled *next = &s->commands[s->starts.n];
        uint64_t due = s->zero + (uint64_t)(next->at_s * 1e6);
        wait = due - SL_MIN(due, now_us());
        if (!wait)
            start(s, next);
    }
    pthread_mutex_unlock(&s->lock);
    return wait;
}

static void *run(void *arg)
{
    struct schedule *s = arg;
    prctl(PR_SET_TIMERSLACK,
          DEFAULT_SLACK_NS); // a broker that a command starts must not inherit the generator's
    while (!s->over) {
        uint64_t wait = start_due(s);
        usleep((useconds_t)SL_MIN(wait, (uint64_t)(schedule_is_busy(s) ? POLL_US : 10 * POLL_US)));
        look_for_ends(s);
    }
    return NULL;
}

void schedule_begin(struct schedule *s, uint64_t zero)
{
    s->zero = zero;
    (void)signal(SIGCHLD, SIG_DFL); // if it is ignored, no exit status is kept
    SL_ASSERT(pthread_mutex_init(&s->lock, NULL) == 0);
    SL_ASSERT(pthread_create(&s->thread, NULL, run, s) == 0);
}

void schedule_close(struct schedule *s)
{
    pthread_mutex_lock(&s->lock);
    s->closed = true;
    pthread_mutex_unlock(&s->lock);
}

bool schedule_has_pending(const struct schedule *s)
{
    return !s->closed && s->starts.n < s->n;
}

bool schedule_is_busy(const struct schedule *s)
{
    return s->ended_n < s->starts.n;
}

// Whether any of the groups has a process left. Those that have none are forgotten.
static bool signal_groups(struct schedule *s, int number)
{
    bool any = false;
    for (struct scheduled *c = s->commands; c < s->commands + s->starts.n; c++) {
        if (!c->pid)
            continue;
        (void)waitpid(c->pid, NULL, WNOHANG);
        if (kill(-c->pid, number))
            c->pid = 0;
        any |= c->pid != 0;
    }
    return any;
}

void schedule_end(struct schedule *s)
{
    s->over = true;
    SL_ASSERT(pthread_join(s->thread, NULL) == 0);
    pthread_mutex_destroy(&s->lock);
    signal_groups(s, SIGTERM);
    for (uint64_t limit = now_us() + GRACE_US; signal_groups(s, SIGCONT) && now_us() < limit;)
        usleep(POLL_US);
    signal_groups(s, SIGKILL);
    for (struct scheduled *c = s->commands; c < s->commands + s->starts.n; c++)
        if (c->pid)
            (void)waitpid(c->pid, NULL, 0);
}
