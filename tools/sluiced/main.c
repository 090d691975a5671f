// sluiced: the broker daemon. Reads the configuration, probes the kernel, builds one io per reactor, runs the broker.
#include "engine/config/config.h"
#include "engine/config/config_env.h"
#include "engine/config/config_start.h"
#include "engine/config/free_ports.h"
#include "engine/base/allocator.h"
#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/machine.h"
#include "engine/config/memory_plan.h"
#include "engine/base/version.h"
#include "engine/io/group.h"
#include "engine/io/make.h"
#include "engine/io/sys/buffers.h"
#include "engine/io/sys/names.h"
#include "engine/io/sys/ports.h"
#include "tools/broker/broker.h"
#include "tools/broker/cores.h"
#include "tools/broker/syncs.h"
#include "tools/sluiced/console.h"
#include "tools/sluiced/metrics.h"
#include "tools/sluiced/reach.h"
#include "tools/sluiced/registry.h"
#include "tools/sluiced/sandbox.h"
#include "tools/sluiced/signals.h"
#include "tools/sluiced/takeover.h"
#include "tools/sluiced/zookeeper.h"

#include <argp.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

const char *argp_program_version = "sluiced " SLUICE_VERSION;

enum { LOG_WAIT_MS = 1000 };
enum { KEY_SET = 's', KEY_CONFIG = 'c', KEY_PRINT = 0x100, KEY_LEVEL, KEY_METRICS, KEY_ENV };

struct args {
    struct config *cfg;
    bool print, metrics;
    char err[1024];
};

static const struct argp_option OPTIONS[] = {
    {"config", KEY_CONFIG, "FILE", 0, "Read a server.properties file", 0},
    {"set", KEY_SET, "KEY=VALUE", 0, "Set one key; wins over the file", 0},
    {"override", 0, NULL, OPTION_ALIAS, NULL, 0},
    {"from-env", KEY_ENV, NULL, 0,
     "Take settings from KAFKA_ variables and mounted files, as Kafka's container images do", 0},
    {"print-config", KEY_PRINT, NULL, 0, "Print the configuration in force and exit", 0},
    {"metrics", KEY_METRICS, NULL, 0, "Print all counters to standard output after the stop", 0},
    {"log-level", KEY_LEVEL, "LEVEL", 0, "debug, info (default), warn or error", 0},
    {0}};

static error_t set_level(struct argp_state *state, const char *arg)
{
    static const char *const names[] = {"debug", "info", "warn", "error"};
    static const int levels[] = {SL_DEBUG, SL_INFO, SL_WARN, SL_ERROR};
    for (size_t i = 0; i < SL_ARRAY_LEN(names); i++)
        if (!strcmp(arg, names[i])) {
            sl_log_set_level(levels[i]);
            return 0;
        }
    argp_error(state, "--log-level %s: allowed are debug, info, warn, error", arg);
    return EINVAL;
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct args *a = state->input;
    int rc = 0;
    switch (key) {
    case KEY_CONFIG:
        rc = config_load_file(a->cfg, arg, a->err, sizeof(a->err));
        break;
    case KEY_SET:
        rc = config_set_pair(a->cfg, arg, CFG_FROM_COMMAND_LINE, a->err, sizeof(a->err));
        break;
    case KEY_ENV:
        rc = config_load_container(a->cfg, "", (const char *const *)environ, a->err, sizeof(a->err));
        break;
    case KEY_PRINT:
        a->print = true;
        break;
    case KEY_METRICS:
        a->metrics = true;
        break;
    case KEY_LEVEL:
        return set_level(state, arg);
    case ARGP_KEY_ARG: // upstream's start script takes the file as an argument
        rc = config_load_file(a->cfg, arg, a->err, sizeof(a->err));
        break;
    default:
        return ARGP_ERR_UNKNOWN;
    }
    if (rc) {
        fprintf(stderr, "sluiced: %s\n", a->err);
        exit(2);
    }
    return 0;
}

static bool has_secured_listener(const struct config *cfg)
{
    size_t n;
    const struct cfg_listener *listeners = cfg_listeners(cfg, &n);
    for (size_t i = 0; i < n; i++)
        if (listeners[i].protocol != CFG_PLAINTEXT)
            return true;
    return false;
}

// Logins and ACLs guard nothing that every local user can read from the disk. An open broker's files follow the umask.
static void close_files_to_others(const struct config *cfg)
{
    if (*cfg_str(cfg, CFG_AUTHORIZER_CLASS_NAME) || has_secured_listener(cfg))
        umask(umask(0) | S_IRWXO);
}

// ---- one io per reactor ------------------------------------------------------------------------------------------------
static uint32_t reactor_count_wanted(const struct config *cfg, const struct machine *m)
{
    int64_t n = cfg_int(cfg, CFG_SLUICE_REACTORS);
    return (uint32_t)SL_MIN(n ? n : (int64_t)machine_reactors(m), (int64_t)REACTOR_MAX);
}

// With fewer reactors than cores the kernel finds better places: other programs' reactors would be pinned to the same ones.
static bool pin_wanted(const struct config *cfg, const struct machine *m, uint32_t n)
{
    return cfg_bool(cfg, CFG_SLUICE_PIN_CORES) && n == machine_cores(m) && n == m->allowed;
}

static void say_limits(const struct config *cfg, const struct machine *m)
{
    if ((m->limit != MACHINE_PHYSICAL && m->limit < MACHINE_ADDRESSES) || machine_cores(m) < m->allowed)
        sl_log(SL_INFO, "machine", "control groups allow cores=%u of %u memory_mib=%llu", machine_cores(m),
               m->allowed, (unsigned long long)(m->memory >> 20));
    sl_log(SL_INFO, "memory", "plan: %s", cfg_str(cfg, CFG_SLUICE_MEMORY_PLAN));
}

// False: the limit is too small to serve.
static bool check_memory(const struct config *cfg, const struct machine *m, const struct memory_plan *p)
{
    if (p->limit < p->least) {
        sl_log_plain("sluiced: too little memory to serve: raise %s to at least %llu MiB", p->source,
                     (unsigned long long)(machine_limit_for(m->limit, p->least) >> 20));
        return false;
    }
    if (p->reactors < p->reactors_wanted)
        sl_log(cfg_int(cfg, CFG_SLUICE_REACTORS) ? SL_WARN : SL_INFO, "memory",
               "the memory limit allows fewer reactors: reactors=%u wanted=%u limit_mib=%llu", p->reactors,
               p->reactors_wanted, (unsigned long long)(p->limit >> 20));
    if (p->total > p->limit)
        sl_log(
            SL_WARN, "memory",
            "the configuration exceeds the memory limit, and the kernel may kill the broker: lower or unset "
            "sluice.pool.bytes and log.cleaner.dedupe.buffer.size, or raise %s: total_mib=%llu "
            "limit_mib=%llu",
            p->source, (unsigned long long)(p->total >> 20), (unsigned long long)(p->limit >> 20));
    return true;
}

// Descriptors: one per connection, one per open segment. As many as the system lets us have.
static void raise_limits(void)
{
    struct rlimit rl;
    if (getrlimit(RLIMIT_NOFILE, &rl) == 0 && rl.rlim_cur < rl.rlim_max) {
        rl.rlim_cur = rl.rlim_max;
        setrlimit(RLIMIT_NOFILE, &rl);
    }
}

// A core file would have keys and passwords in it. The limit alone does not bind a core_pattern that is a pipe. LeakSanitizer
// traces the process at its end, and cannot once it is not dumpable.
static void keep_secrets(const struct config *cfg)
{
    if (!has_secured_listener(cfg) || cfg_bool(cfg, CFG_SLUICE_CORE_DUMPS))
        return;
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
#ifndef SLUICE_SANITIZED
    prctl(PR_SET_DUMPABLE, 0);
#endif
}

static int make_ios(const struct config *cfg, struct io **ios, uint32_t n, struct metrics *metrics)
{
    const char *wanted = cfg_str(cfg, CFG_SLUICE_IO);
    const struct io_config ic = {.kind = !strcmp(wanted, "uring")     ? IO_URING
                                         : !strcmp(wanted, "threads") ? IO_THREADS
                                                                      : IO_AUTO,
                                 .entries = 1024,
                                 .recv_buffers = memory_plan_of(cfg).recv_buffers,
                                 .recv_size = MEMORY_RECV_BUFFER_BYTES,
                                 .sockets = 8192};
    struct io_made made;
    if (io_make(&ic, ios, n, &made)) {
        sl_log_plain("sluiced: %s", made.err);
        return -1;
    }
    if (made.warn[0])
        sl_log(SL_WARN, "io", "%s", made.warn);
    sl_log(SL_INFO, "io", "%s", made.line);
    if (metrics)
        metric_set(metrics, made.kind == IO_URING ? METRIC_IO_URING : METRIC_IO_THREADS, 1);
    return 0;
}

// Before any thread is pinned. The broker does without it.
static struct prefault *start_prefault(void)
{
    struct prefault *f = prefault_create();
    int rc = f ? prefault_start(f) : -ENOMEM;
    if (!rc)
        return f;
    sl_log(SL_WARN, "broker", "no thread to get memory ready: %s", strerror(-rc));
    prefault_destroy(f);
    return NULL;
}

// Behind an error that a limit on threads may be the reason of: without one the kernel cancels what needs a worker of its own.
static const char *thread_hint(int rc)
{
    return rc == -EAGAIN || rc == -ECANCELED ? " (no further thread: look at the limit on processes, ulimit "
                                               "-u, pids.max, TasksMax= in systemd)"
                                             : "";
}

static void start_cleaner_threads(struct broker *b)
{
    int rc = broker_start_cleaner_threads(b);
    if (rc)
        sl_log(SL_WARN, "broker", "compaction has no thread of its own, and will delay producers: %s%s",
               strerror(-rc), thread_hint(rc));
}

// The owner of a directory or, if it does not exist, of its parent. 0: root, or unknown.
static uid_t owner_of(const char *dir)
{
    char parent[PATH_MAX];
    struct stat st;
    const char *slash = strrchr(dir, '/');
    snprintf(parent, sizeof(parent), "%.*s", slash ? (int)(slash - dir) : 0, dir);
    return stat(dir, &st) == 0 || stat(parent, &st) == 0 ? st.st_uid : 0;
}

// A directory that somebody else made, as a container's volume often is: with what gives it to this user.
static void say_whose(const struct config *cfg, int rc)
{
    const struct cfg_list *dirs = cfg_list(cfg, CFG_LOG_DIRS);
    if (rc != -EACCES)
        return;
    sl_log_plain("sluiced: this is user %u of group %u; `chown -R %u:%u %s` gives it the director%s",
                 geteuid(), getegid(), geteuid(), getegid(), dirs->count == 1 ? dirs->items[0] : "DIR...",
                 dirs->count == 1 ? "y" : "ies");
    uid_t owner = config_has_env(cfg) ? owner_of(dirs->items[0]) : 0;
    if (owner && owner != geteuid())
        sl_log_plain(
            "sluiced: or run the container as the owner of the volume: `user: \"%u\"` in a compose file, "
            "`docker run --user %u`",
            owner, owner);
}

// With ZooKeeper it is known only now whether the broker is standalone.
static void warn_of_single_replica(const struct config *cfg)
{
    for (int i = 0; i < CFG_KEY_COUNT && cfg_uses_zookeeper(cfg) && !cfg_clustered(cfg); i++) {
        struct cfg_view v;
        config_view(cfg, (enum cfg_key)i, &v);
        const char *lost = config_single_replica(v.name, v.value);
        if (lost)
            sl_log(SL_WARN, "config", "no other broker is known from ZooKeeper: %s=%s %s", v.name, v.value,
                   lost);
    }
}

static void abandon_shutdown(void)
{
    sl_log(SL_ERROR, "broker",
           "stuck requests prevent a clean shutdown, exiting; the next start recovers as after a crash");
    sl_log_drain(LOG_WAIT_MS);
    _exit(1);
}

static int run(const struct config *cfg, uint32_t n, bool pin, struct io **ios, struct metrics *metrics,
               struct prefault *prefault)
{
    const char *text = "";
    struct broker *b = broker_create(cfg, n, ios, metrics);
    if (b) {
        broker_set_prefault(b, prefault);
        start_cleaner_threads(b);
        broker_check_levels_first(b);
        daemon_zookeeper_attach(b);
        broker_on_stuck_shutdown(b, abandon_shutdown);
        broker_set_endpoint(b, daemon_metrics_endpoint());
        broker_set_tls_borrowers(b, reach_borrowers());
    }
    if (!b || broker_boot(b)) {
        sl_log_plain("sluiced: out of memory");
        return 1;
    }
    struct reactor *first = reactor_group_get(broker_group(b), 0);
    reactor_run_until(first, broker_booted(b));
    int refused = broker_error(b, &text);
    bool locked = refused == -EAGAIN; // another broker has a directory
    if (!refused)
        refused = daemon_zookeeper_start(b, &text);
    if (refused) {
        sl_log_plain("sluiced: %s%s", text, locked ? "" : thread_hint(refused));
        say_whose(cfg, refused);
        if (refused == -EUCLEAN || refused == -EIO)
            sl_log_plain("sluiced: acknowledged records are at stake; docs/RECOVERY.md, \"Going on after "
                         "damage\", says what to do");
        // Half of a broker is there, and fibers hold parts of it: the process's end is its end.
        fflush(NULL);
        sl_log_drain(LOG_WAIT_MS);
        _exit(1);
    }
    warn_of_single_replica(cfg);
    signals_stop_group(broker_group(b));
    for (size_t i = 0; i < cfg_list(cfg, CFG_LOG_DIRS)->count; i++)
        if (syncs_warn(cfg_list(cfg, CFG_LOG_DIRS)->items[i]) && metrics)
            metric_add(metrics, METRIC_UNSYNCED_DIRS, 1);
    daemon_console_start();
    daemon_registry_start();
    bool no_port = !daemon_metrics_insist();
    if (no_port)
        reactor_group_stop(broker_group(b));
    struct cores cores = pin ? cores_choose(b) : (struct cores){0};
    int rc = reactor_group_run_on(broker_group(b), cores.chosen ? cores.cpus : NULL);
    cores_release(&cores);
    if (rc)
        sl_log_plain("sluiced: the %u reactors cannot run: %s%s", n, strerror(-rc), thread_hint(rc));
    else if ((rc = broker_finish(b)))
        sl_log_plain("sluiced: no clean stop: %s", strerror(-rc));
    else
        reactor_run_until(first, broker_finished(b));
    rc = rc || no_port || broker_error(b, &text) ? 1 : 0;
    daemon_zookeeper_close(!rc);
    signals_hold();
    broker_destroy(b);
    return rc;
}

static void print_metrics(struct metrics *metrics, uint32_t n)
{
    struct metrics *sum = metrics_create(1);
    struct sbuf text;
    sbuf_init(&text);
    if (sum) {
        metrics_snapshot(metrics, n, sum);
        metrics_print(sum, &text);
    }
    fputs(sbuf_cstr(&text), stdout);
    sbuf_free(&text);
    metrics_destroy(sum);
}

// Kafka's sample file spells out the default, so that value is nobody's wish for a small, fixed buffer.
static void size_socket_buffer(const struct config *cfg, enum cfg_key key, enum sys_buffer which,
                               const char *limit)
{
    enum { KAFKA_DEFAULT = 102400 };
    int bytes = (int)cfg_int(cfg, key);
    int granted = bytes > 0 && bytes != KAFKA_DEFAULT ? sys_listener_buffer(which, bytes) : bytes;
    if (granted < bytes)
        sl_log(SL_WARN, "config",
               "%s=%d is above %s=%d, so the kernel sizes the buffer automatically instead",
               cfg_key_name(key), bytes, limit, granted);
}

// The kernel would queue 4 MiB for each paused consumer, and a control group counts that as the broker's memory.
static void limit_unsent(uint64_t memory)
{
    enum { PART = 2048, LEAST = 128 << 10, KERNEL_DEFAULT = 4 << 20 };
    if (memory / PART < KERNEL_DEFAULT)
        sys_listener_unsent((int)SL_MAX(memory / PART, (uint64_t)LEAST));
}

// Only for a new broker: later a missing parent means a missing disk. The directory's own error follows when it is opened.
static void make_parents(const struct config *cfg)
{
    char err[1024];
    if (!config_dirs_formatted(cfg) && config_make_parents(cfg, err, sizeof(err)))
        sl_log(SL_WARN, "broker", "%s", err);
}

// The ports must be known before the broker registers, which is before it listens.
static bool choose_ports(struct config *cfg)
{
    int rc = config_choose_free_ports(cfg, sys_reserve_port);
    if (rc)
        sl_log_plain("sluiced: listeners: no free port for port 0: %s", strerror(-rc));
    return !rc;
}

// Only sanitized builds have these modes.
static void choose_test_mode(void)
{
#ifdef SLUICE_CANARIES
    const char *mode = getenv("SLUICE_TEST_DETACH");
    if (mode && !strcmp(mode, "at-once"))
        sl_canary_detach = SL_DETACH_AT_ONCE;
    else if (mode && !strcmp(mode, "and-fail"))
        sl_canary_detach = SL_DETACH_AND_FAIL;
#endif
}

int main(int argc, char **argv)
{
    allocator_configure();
    choose_test_mode();
    signals_begin();
    struct args a = {.cfg = config_new()};
    const struct argp argp = {OPTIONS, parse, "[server.properties]", "A Kafka broker on io_uring.", NULL,
                              NULL,    NULL};
    struct machine machine;
    argp_parse(&argp, argc, argv, 0, NULL, &a);
    config_load_java_options(a.cfg, getenv("KAFKA_OPTS"));
    machine_read(&machine, "");
    if (config_finish(a.cfg, a.err, sizeof(a.err))) {
        fprintf(stderr, "sluiced: %s\n", a.err);
        config_free(a.cfg);
        return 2;
    }
    const struct memory_plan plan = memory_plan_make(&machine, a.cfg, reactor_count_wanted(a.cfg, &machine));
    memory_plan_adopt(a.cfg, &plan);
    int rc = sl_log_start();
    if (rc)
        sl_log(SL_WARN, "log", "no thread for the log, who reads it must not stand still: %s", strerror(-rc));
    const char *notice;
    bool warning;
    for (size_t i = 0; (notice = config_notice(a.cfg, i, &warning)); i++)
        sl_log(warning ? SL_WARN : SL_INFO, "config", "%s", notice);
    bool fits = check_memory(a.cfg, &machine, &plan);
    if (a.print)
        config_print(a.cfg, stdout);
    if (a.print || !fits) {
        config_free(a.cfg);
        return fits ? 0 : 2;
    }
    sl_log(SL_INFO, "broker", "starting version=%s commit=%s", SLUICE_VERSION, sl_commit);
    sys_names_in_background();
    size_socket_buffer(a.cfg, CFG_SOCKET_SEND_BUFFER_BYTES, SYS_SEND_BUFFER, "net.core.wmem_max");
    size_socket_buffer(a.cfg, CFG_SOCKET_RECEIVE_BUFFER_BYTES, SYS_RECEIVE_BUFFER, "net.core.rmem_max");
    limit_unsent(plan.limit);
    say_limits(a.cfg, &machine);
    sandbox_warn(a.cfg);
    close_files_to_others(a.cfg);
    make_parents(a.cfg);
    raise_limits();
    keep_secrets(a.cfg);
    struct io *ios[REACTOR_MAX] = {0};
    uint32_t n = plan.reactors;
    struct metrics *metrics = metrics_create(n);
    rc = 1;
    if (choose_ports(a.cfg) && takeover(a.cfg) && daemon_zookeeper_open(a.cfg) &&
        !make_ios(a.cfg, ios, n, metrics) && daemon_metrics_open(a.cfg) &&
        daemon_console_open(a.cfg, metrics, n) && daemon_registry_open(a.cfg)) {
        struct prefault *prefault = start_prefault();
        rc = run(a.cfg, n, pin_wanted(a.cfg, &machine, n), ios, metrics, prefault);
        prefault_destroy(prefault);
    }
    daemon_console_close();
    daemon_registry_close();
    daemon_metrics_close();
    if (a.metrics)
        print_metrics(metrics, n);
    for (uint32_t i = 0; i < n; i++)
        if (ios[i])
            io_destroy(ios[i]);
    metrics_destroy(metrics);
    config_free(a.cfg);
    return rc || signals_received() ? rc : daemon_zookeeper_again(argv);
}
