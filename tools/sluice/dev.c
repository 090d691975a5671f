// `sluice dev` starts brokers, runs a command or serves until it is stopped, and then removes what it has made.
//
// The stop signals are blocked from the start, so that none can end this process while a node or the temporary directory exists.
#include "tools/sluice/dev.h"

#include <argp.h>
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "tools/sluice/command.h"

bool dev_error(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)fputs("sluice dev: ", stderr);
    (void)vfprintf(stderr, fmt, args);
    (void)fputc('\n', stderr);
    va_end(args);
    return false;
}

// ---- options --------------------------------------------------------------------------------------------------------------
enum { KEY_NODES = 'n', KEY_PORT = 'p', KEY_TOPIC = 't', KEY_SET = 's', KEY_DIR = 'd' };
enum { KEY_REGISTRY = 0x100, KEY_CONSOLE, KEY_JSON, KEY_PRINT };

static const struct argp_option OPTIONS[] = {
    {"nodes", KEY_NODES, "N", 0, "Number of nodes; several form a KRaft cluster (default: 1)", 0},
    {"port", KEY_PORT, "PORT", 0, "Port of node 1, which the others follow (default: free ports)", 0},
    {"topic", KEY_TOPIC, "TOPIC", 0,
     "Create NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY]]] unless it exists (repeatable)", 0},
    {"set", KEY_SET, "KEY=VALUE", 0, "Set a broker configuration key on every node (repeatable)", 0},
    {"registry", KEY_REGISTRY, "PORT", OPTION_ARG_OPTIONAL, "Serve the schema registry on node 1", 0},
    {"console", KEY_CONSOLE, "PORT", OPTION_ARG_OPTIONAL, "Serve the web console on node 1", 0},
    {"dir", KEY_DIR, "DIRECTORY", 0, "Keep data and logs there (default: a temporary directory)", 0},
    {"json", KEY_JSON, NULL, 0, "Print the addresses and pids as one line of JSON", 0},
    {"print-settings", KEY_PRINT, NULL, 0, "Print each node's settings to standard error before it starts",
     0},
    {0}};

static uint16_t number(struct argp_state *state, const char *option, const char *arg, long most)
{
    char *end;
    long n = strtol(arg, &end, 10);
    if (*end || n < 1 || n > most)
        argp_error(state, "--%s %s: must be a number from 1 to %ld", option, arg, most);
    return (uint16_t)n;
}

static struct dev_port optional_port(struct argp_state *state, const char *option, const char *arg)
{
    return (struct dev_port){true, arg ? number(state, option, arg, UINT16_MAX) : 0};
}

static void add_topics(struct argp_state *state, struct dev *d, const char *arg)
{
    const struct declared_topic *list = declared_topics_read(arg, NULL, &d->arena);
    if (!list)
        argp_error(state, "--topic needs a name");
    for (const struct declared_topic *t = list; t; t = t->next) {
        if (t->problem)
            argp_error(state, "--topic %s: %s", t->entry, t->problem);
        struct declared_topic *copy = must_array(&d->arena, 1, sizeof(*copy));
        *copy = *t;
        copy->next = d->topics;
        d->topics = copy;
    }
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct dev *d = state->input;
    switch (key) {
    case KEY_NODES:
        d->nodes_n = number(state, "nodes", arg, DEV_NODES_MAX);
        break;
    case KEY_PORT:
        d->first_port = number(state, "port", arg, UINT16_MAX - DEV_NODES_MAX);
        break;
    case KEY_TOPIC:
        add_topics(state, d, arg);
        break;
    case KEY_SET:
        if (!strchr(arg, '='))
            argp_error(state, "--set %s: must be KEY=VALUE", arg);
        d->sets[d->sets_n++] = arg;
        break;
    case KEY_REGISTRY:
        d->registry = optional_port(state, "registry", arg);
        break;
    case KEY_CONSOLE:
        d->console = optional_port(state, "console", arg);
        break;
    case KEY_DIR:
        d->kept_dir = arg;
        break;
    case KEY_JSON:
        d->json = true;
        break;
    case KEY_PRINT:
        d->print_settings = true;
        break;
    case ARGP_KEY_ARGS:
        d->command = state->argv + state->next;
        if (state->quoted != state->next)
            argp_error(state,
                       "%s: write -- before a command, and = before the port of --registry or --console",
                       *d->command);
        break;
    case ARGP_KEY_SUCCESS:
        if (state->quoted && !d->command) // An empty variable must not leave a CI job serving for ever.
            argp_error(state, "a command must follow --");
        break;
    default:
        return ARGP_ERR_UNKNOWN;
    }
    return 0;
}

const struct argp command_dev_argp = {.options = OPTIONS,
                                      .parser = parse,
                                      .args_doc = "[-- COMMAND...]",
                                      .doc = "Starts a broker or a cluster on loopback, with free ports and "
                                             "a temporary directory. With a COMMAND, "
                                             "runs it with KAFKA_BROKERS and SLUICE_BROKERS set, and exits "
                                             "with its status. Without one, prints the "
                                             "addresses and serves until it is stopped."};

// ---- what the user gets ---------------------------------------------------------------------------------------------------
static const char *url_of(struct dev *d, struct dev_port port)
{
    return port.wanted ? arena_text(&d->arena, "http://" DEV_HOST ":%u", port.number) : NULL;
}

static void describe_as_json(struct dev *d, struct sbuf *out)
{
    json_open(out, NULL, '{');
    json_put_text(out, "brokers", d->brokers);
    json_put_text(out, "registry", url_of(d, d->registry));
    json_put_text(out, "console", url_of(d, d->console));
    json_put_text(out, "dir", d->dir);
    json_open(out, "nodes", '[');
    for (int i = 0; i < d->nodes_n; i++) {
        json_open(out, NULL, '{');
        json_put_int(out, "id", i + 1);
        json_put_text(out, "address", arena_text(&d->arena, DEV_HOST ":%u", d->nodes[i].port.number));
        json_put_int(out, "pid", d->nodes[i].process.pid);
        json_put_text(out, "log", d->nodes[i].log);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}\n");
}

static void describe_as_text(struct dev *d, struct sbuf *out)
{
    sbuf_printf(out, "brokers   %s\n", d->brokers);
    if (d->registry.wanted)
        sbuf_printf(out, "registry  %s\n", url_of(d, d->registry));
    if (d->console.wanted)
        sbuf_printf(out, "console   %s\n", url_of(d, d->console));
    for (int i = 0; i < d->nodes_n; i++)
        sbuf_printf(out, "node %d    " DEV_HOST ":%u, pid %d, log %s\n", i + 1, d->nodes[i].port.number,
                    (int)d->nodes[i].process.pid, d->nodes[i].log);
}

static bool describe(struct dev *d, FILE *to)
{
    struct sbuf text;
    sbuf_init(&text);
    (d->json ? describe_as_json : describe_as_text)(d, &text);
    bool written = fputs(sbuf_cstr(&text), to) >= 0 && !fflush(to);
    sbuf_free(&text);
    return written;
}

static void become_command(struct dev *d)
{
    enum { NOT_EXECUTABLE = 126, NOT_FOUND = 127 };
    const char *pids = "";
    for (int i = 0; i < d->nodes_n; i++)
        pids = arena_text(&d->arena, "%s%s%d", pids, i ? "," : "", (int)d->nodes[i].process.pid);
    if (!setenv("KAFKA_BROKERS", d->brokers, 1) && !setenv("SLUICE_BROKERS", d->brokers, 1) &&
        !setenv("SLUICE_PIDS", pids, 1) &&
        (!d->registry.wanted || !setenv("SCHEMA_REGISTRY_URL", url_of(d, d->registry), 1)))
        execvp(*d->command, d->command);
    int error = errno;
    dev_error("cannot run %s: %s", *d->command, strerror(error));
    _exit(error == ENOENT ? NOT_FOUND : NOT_EXECUTABLE);
}

// ---- the processes --------------------------------------------------------------------------------------------------------
static void block_signals(struct dev *d)
{
    static const int stops[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    sigemptyset(&d->stop_signals);
    for (size_t i = 0; i < SL_ARRAY_LEN(stops); i++) {
        struct sigaction action;
        if (!sigaction(stops[i], NULL, &action) && action.sa_handler != SIG_IGN) // as under nohup
            sigaddset(&d->stop_signals, stops[i]);
    }
    sigset_t blocked = d->stop_signals;
    sigaddset(&blocked, SIGCHLD);
    sigaddset(&blocked, SIGPIPE);
    sigprocmask(SIG_BLOCK, &blocked, NULL);
    (void)signal(SIGCHLD, SIG_DFL); // If the caller ignored it, no exit status could be read.
}

static bool start_nodes(struct dev *d)
{
    char sluiced[PATH_MAX];
    launcher_find_sluiced(sluiced, sizeof(sluiced));
    for (int i = 0; i < d->nodes_n; i++) {
        struct dev_node *n = &d->nodes[i];
        for (size_t k = 0; d->print_settings && k < n->settings_n; k++)
            (void)fprintf(stderr, "%s%s\n", k ? "" : arena_text(&d->arena, "# node %d\n", i + 1),
                          n->settings[k]);
        int rc = launcher_start(&n->process, sluiced, n->settings, n->settings_n, n->log);
        if (rc)
            return dev_error("cannot start %s: %s", sluiced, strerror(-rc));
    }
    return true;
}

// Reports the nodes that have ended since the last call, and returns how many still run.
static int count_running(struct dev *d)
{
    int running = 0;
    for (int i = 0; i < d->nodes_n; i++) {
        if (!d->nodes[i].process.pid)
            continue;
        if (launcher_check(&d->nodes[i].process))
            running++;
        else
            dev_report_end(d, i);
    }
    return running;
}

// Waits for a stop signal or for SIGCHLD.
static siginfo_t await_signal(const struct dev *d)
{
    siginfo_t info = {0};
    sigset_t awaited = d->stop_signals;
    sigaddset(&awaited, SIGCHLD);
    TEMP_FAILURE_RETRY(sigwaitinfo(&awaited, &info));
    return info;
}

// A test may kill nodes on purpose, so the others go on.
static int serve(struct dev *d)
{
    if (!describe(d, stdout))
        return EXIT_FAILURE;
    while (count_running(d))
        if (await_signal(d).si_signo != SIGCHLD)
            return EXIT_SUCCESS;
    return EXIT_FAILURE;
}

// The nodes outlive the command, whose clean-up may need them.
static int run_command(struct dev *d)
{
    int status = 0;
    if (d->json || d->nodes_n > 1 || d->console.wanted)
        (void)describe(d, stderr);
    pid_t command = launcher_fork(SIGTERM);
    if (command == 0)
        become_command(d);
    if (command < 0) {
        dev_error("cannot run %s: %s", *d->command, strerror(errno));
        return EXIT_FAILURE;
    }
    while (waitpid(command, &status, WNOHANG) == 0) {
        siginfo_t info = await_signal(d);
        // The keys of a terminal signal the whole process group. A second SIGINT would make some test runners skip their clean-up.
        bool from_keys = info.si_code == SI_KERNEL && info.si_signo != SIGHUP;
        if (info.si_signo != SIGCHLD && !from_keys)
            kill(command, info.si_signo);
        count_running(d);
    }
    return launcher_exit_status(status);
}

// Data that is about to be removed needs no clean shutdown. Another stop signal cuts one short.
static void stop_nodes(struct dev *d)
{
    int sig = d->kept_dir ? SIGTERM : SIGKILL;
    for (bool signals = true, runs = true; runs;) {
        runs = false;
        for (int i = 0; i < d->nodes_n; i++) {
            struct launched *node = &d->nodes[i].process;
            if (signals) {
                launcher_signal(node, sig);
                launcher_signal(node, SIGCONT); // A test may have paused it.
            }
            runs |= launcher_check(node);
        }
        signals = runs && await_signal(d).si_signo != SIGCHLD;
        sig = SIGKILL;
    }
}

// A shell goes on with its script after Ctrl-C unless its child has died of SIGINT.
static void die_of_interrupt(void)
{
    sigset_t interrupt;
    sigemptyset(&interrupt);
    sigaddset(&interrupt, SIGINT);
    (void)raise(SIGINT);
    sigprocmask(SIG_UNBLOCK, &interrupt, NULL);
}

static int status_of_failed_start(const struct dev *d)
{
    int sig = sigtimedwait(&d->stop_signals, NULL, &(struct timespec){0});
    return sig > 0 ? 128 + sig : EXIT_FAILURE;
}

int command_dev(int argc, char **argv)
{
    struct dev d = {.nodes_n = 1};
    arena_init(&d.arena, SIZE_MAX);
    d.sets = must_array(&d.arena, (size_t)argc, sizeof(*d.sets));
    argp_err_exit_status = 2;
    argp_parse(&command_dev_argp, argc, argv, ARGP_IN_ORDER, NULL, &d);
    block_signals(&d);
    bool ready = dev_plan(&d) && start_nodes(&d) && dev_await_ready(&d);
    int status = !ready ? status_of_failed_start(&d) : d.command ? run_command(&d) : serve(&d);
    stop_nodes(&d);
    if (!dev_remove_dir(&d) && !status)
        status = EXIT_FAILURE;
    arena_free(&d.arena);
    if (status == 128 + SIGINT)
        die_of_interrupt();
    return status;
}
