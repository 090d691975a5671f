/* sluice bench: the arguments of the load generator (bench/load), and the cluster that they name. */
#include <argp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/load/about.h"
#include "bench/load/compare/compare.h"
#include "bench/load/input.h"
#include "bench/load/load.h"
#include "bench/load/merge.h"
#include "bench/load/replay/replay.h"
#include "bench/load/run.h"
#include "bench/load/suite/suite.h"
#include "bench/load/unused.h"
#include "engine/base/must.h"
#include "tools/cli/profile.h"
#include "tools/cli/when.h"
#include "tools/sluice/bench_files.h"
#include "tools/sluice/bench_record.h"
#include "tools/sluice/command.h"

enum action { RUN, COMPARE, SUITE, MERGE, RECORD, SHOW };

struct options {
    enum action action;
    struct plan *plan;
    const char *profile;
    const char **settings, **workloads; // of -X and -w
    uint32_t settings_n, workloads_n;
    const char *json, *clusters[2];
    uint32_t clusters_n;
    const char **words; // record's patterns, or the files of show and merge
    uint32_t words_n;
    const char *recording;     // of -w
    struct schedule *schedule; // two: A's or a single run's, and B's
    const char **scripts; // of --at and --between, and properties of -X: reports show only their first word
    uint32_t scripts_n;
    bool quiet, estimate, compare_options, session_options, load_options;
    struct bench_record_options record;
    struct compare_config compare;
    char err[4096];
};

enum { OPT_KEYS = 0x100, OPT_LIST, OPT_ROUNDS, OPT_WARM, OPT_HTML, OPT_A_CONFIG, OPT_B_CONFIG };
enum { OPT_LABEL = 0x180, OPT_A_LABEL, OPT_B_LABEL, OPT_BETWEEN, OPT_ESTIMATE, OPT_AT, OPT_TIMEOUT };
enum { OPT_A_AT = 0x1c0, OPT_B_AT, OPT_SETTLE, OPT_A_METRICS, OPT_B_METRICS, OPT_A_PIDS, OPT_B_PIDS };
enum { OPT_SAME_CLUSTER = 0x200, OPT_KEEP_TOPICS, OPT_FOR, OPT_FROM, OPT_RATE, OPT_NAMES, OPT_REQUIRE };

static const struct argp_option OPTIONS[] = {
    {"brokers", 'b', "HOST:PORT,...", 0,
     "Bootstrap servers, as brokers= (default: those of -X, then SLUICE_BROKERS, the current profile, "
     "localhost:9092)",
     0},
    {"bootstrap-server", 0, NULL, OPTION_ALIAS, NULL, 0},
    {"broker-list", 0, NULL, OPTION_ALIAS | OPTION_HIDDEN, NULL, 0},
    {"profile", 'P', "NAME", 0, "Use this profile from the configuration file", 0},
    {"command-config", 'X', "FILE|KEY=VALUE", 0,
     "Java or librdkafka client properties, as a file or one by one (repeatable): bootstrap.servers, "
     "security.protocol, ssl.*, sasl.*",
     0},
    {"consumer.config", 0, NULL, OPTION_ALIAS | OPTION_HIDDEN, NULL, 0},
    {"producer.config", 0, NULL, OPTION_ALIAS | OPTION_HIDDEN, NULL, 0},
    {"timeout", OPT_TIMEOUT, "TIME", 0, "Request timeout, as timeout.ms= (default: 30s)", 0},
    {"workload", 'w', "NAME|FILE", 0,
     "Read keys from a built-in workload or a file; later arguments win. Or replay a recording", 0},
    {"same-cluster", OPT_SAME_CLUSTER, NULL, 0, "Allow a replay on the cluster that was recorded", 0},
    {"keep-topics", OPT_KEEP_TOPICS, NULL, 0, "Do not delete the topics of a replay or a comparison", 0},
    {"json", 'j', "FILE", 0, "Write the whole result as JSON; - is standard output, without the summary", 0},
    {"html", OPT_HTML, "FILE", 0, "Write a self-contained report with plots", 0},
    {"label", OPT_LABEL, "TEXT", 0, "What that report calls the cluster: product, version, hardware", 0},
    {"require", OPT_REQUIRE, "BOUND", 0,
     "Exit with status 3 unless the result meets this, as in 'latency.p99<=20' (ms) or "
     "'produced.mb_per_s>=100'; repeatable",
     0},
    {"at", OPT_AT, "SECONDS[:LABEL]=COMMAND", 0,
     "Run a shell command so long after the warm-up, and report the pause, the time until latency is normal, "
     "and lost or repeated records; repeatable. In a comparison it runs in each round, with "
     "SLUICE_BENCH_SIDE set to a or b",
     0},
    {"quiet", 'q', NULL, 0, "No progress", 0},
    {"keys", OPT_KEYS, NULL, 0, "Print all keys and exit", 0},
    {"list-workloads", OPT_LIST, NULL, 0, "Print the built-in workloads and exit", 0},
    {NULL, 0, NULL, 0, "Options of compare, suite and ramp:", 1},
    {"rounds", OPT_ROUNDS, "N", 0,
     "Measured runs of each load on each cluster (default: 8; suite: 10; ramp: 3, which confirm its result)",
     1},
    {"warm", OPT_WARM, "SECONDS", 0,
     "Unmeasured run of each load on each cluster (default: 10; ramp: until its speed is steady)", 1},
    {"a-label", OPT_A_LABEL, "TEXT", 0, "What the report calls A, as with --label", 1},
    {"b-label", OPT_B_LABEL, "TEXT", 0, "The same for B", 1},
    {"a-config", OPT_A_CONFIG, "KEY=VALUE,...", 0, "Settings of A's topics, on top of topic.config", 1},
    {"b-config", OPT_B_CONFIG, "KEY=VALUE,...", 0, "The same for B; flush.messages=1 makes Kafka sync", 1},
    {"a-metrics", OPT_A_METRICS, "HOST:PORT,...", 0,
     "Prometheus endpoint of each of A's brokers, for their CPU and memory, as metrics=", 1},
    {"b-metrics", OPT_B_METRICS, "HOST:PORT,...", 0, "The same for B", 1},
    {"a-pids", OPT_A_PIDS, "PID,...", 0,
     "Or the process id of each, if they run on this machine, as pids=", 1},
    {"b-pids", OPT_B_PIDS, "PID,...", 0, "The same for B", 1},
    {"a-at", OPT_A_AT, "SECONDS[:LABEL]=COMMAND", 0, "As --at, in A's rounds only (not in the suite)", 1},
    {"b-at", OPT_B_AT, "SECONDS[:LABEL]=COMMAND", 0, "The same for B, at the same times", 1},
    {"settle", OPT_SETTLE, "SECONDS", 0,
     "Longest wait for a healthy cluster before each round (default: 120)", 1},
    {"between", OPT_BETWEEN, "COMMAND", 0,
     "Shell command before each run, such as sync if A and B share a disk", 1},
    {"estimate", OPT_ESTIMATE, NULL, 0,
     "Only size the suite, and say how long it takes and how much it writes", 1},
    {NULL, 0, NULL, 0, "Options of record:", 2},
    {"output", 'o', "FILE", 0, "Write the recording here", 2},
    {"for", OPT_FOR, "DURATION", 0, "Length of the recording, as in 90s (default: 5m)", 2},
    {"from", OPT_FROM, "TIME", 0,
     "Read the past from then on, as in 2026-01-31T10:30, or 2h for two hours ago", 2},
    {"rate", OPT_RATE, "BYTES", 0, "Read at most this much per second (default: 50MB)", 2},
    {"names", OPT_NAMES, NULL, 0, "Keep the names of topics and groups", 2},
    {0}};

static const char HELP[] =
    "Benchmarks a Kafka cluster's throughput and latency.\vModes, which set keys: produce, consume, e2e, "
    "mixed, commit, txn, ramp. `--keys` lists the keys. The topic (default: bench) is created if it is "
    "missing, and stays. An existing one is refused if it contradicts partitions, replication or "
    "topic.config.\n\n`ramp` searches for the highest rate with a p99 within ramp.p99.ms, on one cluster or "
    "with `compare` on "
    "two. It takes up to 15 minutes, overloads the clusters, and deletes its topics and groups afterwards. "
    "Its load is JSON with keys and lz4 "
    "on 48 partitions, which three groups read, or that of another mode: `commit ramp`, `txn ramp`. It exits "
    "with 4 if it "
    "confirms no rate.\n\n`compare` runs the same load on two clusters in turn. A and B are bootstrap "
    "servers or "
    "profiles; -X applies to both. Without a mode or a workload it measures latency at 10,000 records a "
    "second (rate=), then the highest throughput, which can write many GB. It creates topics of its own, and "
    "deletes them afterwards.\n\n`suite` does so with six loads, on one cluster or two: many producers with "
    "keys, fan-out, transactions, retention, a backlog and a rising rate. It sizes them from the slower "
    "cluster, and first says how long it takes and how much it writes.\n\n"
    "`merge` adds up the --json results of several machines, which each ran the same command with "
    "generators=N, start=TIME and a generator= from 0 to N-1.\n\n"
    "`record` writes the sizes and times of a cluster's batches to a file, "
    "without keys, values or names, "
    "and `show` describes it. TOPIC is a name, a pattern with *, or a regular expression. With -w the file "
    "is replayed in "
    "topics of its own, at scale= times the load. With ramp.p99.ms= the result is the highest scale within "
    "that bound.\n\nTimes in the result, in ms:\n  latency     from when a record was due to "
    "its acknowledgement\n  service     from when its request was sent: latency without the\n              "
    "wait in the producer (linger, a full window)\n  late        how far the generator itself fell behind "
    "its schedule;\n              part of latency, and not caused by the broker\n  end-to-end  from when a "
    "record was due until a consumer has it\n\nExamples:\n  sluice bench compare old:9092 new:9092 ramp "
    "--html report.html\n  sluice bench produce -b kafka1:9092 topic=t12 "
    "partitions=12 producers=4\n  sluice bench e2e -P staging rate=5000 duration.s=30\n  sluice bench -w "
    "omb-simple duration.s=10\n  sluice bench compare old:9092 new:9092 replication=3 --html report.html"
    "\n  sluice bench record -P prod 'orders.*' --for 5m -o orders.load\n  sluice bench compare old new -w "
    "orders.load ramp.p99.ms=20";

static int take_word(struct options *o, const char *word)
{
    static const char *const ACTIONS[] = {
        [COMPARE] = "compare", [SUITE] = "suite", [MERGE] = "merge", [RECORD] = "record", [SHOW] = "show"};
    if (o->action == MERGE || o->action == RECORD || o->action == SHOW) {
        o->words[o->words_n++] = word;
        return 0;
    }
    for (enum action a = COMPARE; o->action == RUN && a <= SHOW; a++) {
        if (strcmp(word, ACTIONS[a]) == 0) {
            o->action = a;
            return 0;
        }
    }
    o->load_options = true;
    if (strchr(word, '='))
        return plan_set_pair(o->plan, word, o->err, sizeof(o->err));
    if ((o->action == COMPARE || o->action == SUITE) && o->clusters_n < 2) {
        o->clusters[o->clusters_n++] = word;
        return 0;
    }
    return plan_set_mode(o->plan, word, o->err, sizeof(o->err));
}

static int take_topic_config(struct options *o, int side, const char *text)
{
    if (!strchr(text, '=') || o->compare.topic_config[side])
        return snprintf(o->err, sizeof(o->err), "--%c-config %.200s: must be given once, as key=value,...",
                        'a' + side, text);
    o->compare.topic_config[side] = text;
    return 0;
}

static int take_compare_option(struct options *o, int key, const char *text)
{
    char *end;
    double value = strtod(text, &end);
    bool number = *text && !*end;
    bool of_a_side = key == OPT_A_LABEL || key == OPT_B_LABEL || key == OPT_A_CONFIG || key == OPT_B_CONFIG;
    *(of_a_side ? &o->compare_options : &o->session_options) = true;
    o->compare.warm_given |= key == OPT_WARM;
    if (key == OPT_A_LABEL || key == OPT_B_LABEL)
        o->compare.labels[key == OPT_B_LABEL] = text;
    else if (key == OPT_BETWEEN)
        o->compare.between = o->scripts[o->scripts_n++] = text;
    else if (key == OPT_A_CONFIG || key == OPT_B_CONFIG)
        return take_topic_config(o, key == OPT_B_CONFIG, text);
    else if ((key == OPT_WARM || key == OPT_SETTLE) && number && value >= 0 && value <= 3600)
        *(key == OPT_WARM ? &o->compare.warm_s : &o->compare.settle_s) = value;
    else if (key == OPT_ROUNDS && number && value >= 1 && value <= COMPARE_ROUNDS_MAX &&
             value == (uint32_t)value)
        o->compare.rounds = (uint32_t)value;
    else if (key != OPT_ROUNDS)
        return snprintf(o->err, sizeof(o->err), "--%s %s: must be a number of seconds from 0 to 3600",
                        key == OPT_WARM ? "warm" : "settle", text);
    else
        return snprintf(o->err, sizeof(o->err), "--rounds %s: must be a whole number from 1 to %d", text,
                        COMPARE_ROUNDS_MAX);
    return 0;
}

// The value is tried on a plan here, because a comparison only sets it once it has begun.
static int take_cost_option(struct options *o, int key, const char *text)
{
    bool is_pids = key == OPT_A_PIDS || key == OPT_B_PIDS;
    struct plan *trial = plan_new();
    int rc = plan_set(trial, is_pids ? "pids" : "metrics", text, o->err, sizeof(o->err));
    plan_free(trial);
    (is_pids ? o->compare.pids : o->compare.metrics)[key == OPT_B_METRICS || key == OPT_B_PIDS] = text;
    o->compare_options = true;
    return rc;
}

static int take_command(struct options *o, int key, const char *text)
{
    const char *script = schedule_add(&o->schedule[key == OPT_B_AT], text, o->err, sizeof(o->err));
    if (script && key == OPT_AT)
        script = schedule_add(&o->schedule[1], text, o->err, sizeof(o->err));
    o->compare_options |= key != OPT_AT;
    o->compare.schedules = o->schedule;
    o->scripts[o->scripts_n++] = script;
    return !script;
}

static int take_workload(struct options *o, const char *name)
{
    o->load_options = true;
    o->workloads[o->workloads_n++] = name;
    if (!recording_is_meant(name))
        return plan_load(o->plan, name, o->err, sizeof(o->err));
    if (o->recording)
        return snprintf(o->err, sizeof(o->err), "-w %.200s: only one recording can be replayed", name);
    o->recording = name;
    return 0;
}

static int take_connection_option(struct options *o, int key, const char *arg)
{
    char number[24];
    int64_t ms;
    if (key == 'b')
        return plan_set(o->plan, "brokers", arg, o->err, sizeof(o->err));
    if (key == 'P')
        o->profile = arg;
    if (key == 'X')
        o->settings[o->settings_n++] = arg;
    if (key == 'X' && arg[strcspn(arg, "/=")] == '=')
        o->scripts[o->scripts_n++] = arg;
    if (key != OPT_TIMEOUT)
        return 0;
    if (!when_duration(arg, &ms))
        return snprintf(o->err, sizeof(o->err),
                        "--timeout %.100s: must be a duration such as 500ms, 30s or 2m", arg);
    snprintf(number, sizeof(number), "%lld", (long long)ms);
    return plan_set(o->plan, "timeout.ms", number, o->err, sizeof(o->err));
}

static error_t parse_record_option(struct bench_record_options *o, int key, const char *arg)
{
    if (key == OPT_NAMES)
        o->names = true;
    else if (key == 'o' || key == OPT_FOR || key == OPT_FROM || key == OPT_RATE)
        *(key == 'o' ? &o->path : key == OPT_FOR ? &o->length : key == OPT_FROM ? &o->from : &o->rate) = arg;
    else
        return ARGP_ERR_UNKNOWN;
    o->given = true;
    return 0;
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct options *o = state->input;
    int rc = 0;
    switch (key) {
    case 'b':
    case 'P':
    case 'X':
    case OPT_TIMEOUT:
        rc = take_connection_option(o, key, arg);
        break;
    case OPT_REQUIRE:
        rc = plan_set(o->plan, "require", arg, o->err, sizeof(o->err));
        break;
    case 'w':
        rc = take_workload(o, arg);
        break;
    case OPT_SAME_CLUSTER:
        o->compare.same_cluster = o->load_options = true;
        break;
    case OPT_KEEP_TOPICS:
        o->compare.keep_topics = o->load_options = true;
        break;
    case 'j':
        o->json = o->compare.json = arg;
        break;
    case OPT_HTML:
        o->compare.html = arg;
        break;
    case OPT_LABEL:
        o->compare.labels[0] = arg;
        break;
    case OPT_AT:
    case OPT_A_AT:
    case OPT_B_AT:
        rc = take_command(o, key, arg);
        break;
    case 'q':
    case OPT_ESTIMATE:
        *(key == 'q' ? &o->quiet : &o->estimate) = true;
        break;
    case OPT_KEYS:
        plan_print_keys(stdout);
        exit(0);
    case OPT_LIST:
        plan_print_workloads(stdout);
        exit(0);
    case OPT_BETWEEN:
    case OPT_ROUNDS:
    case OPT_WARM:
    case OPT_SETTLE:
    case OPT_A_LABEL:
    case OPT_B_LABEL:
    case OPT_A_CONFIG:
    case OPT_B_CONFIG:
        rc = take_compare_option(o, key, arg);
        break;
    case ARGP_KEY_ARG:
        rc = take_word(o, arg);
        break;
    default:
        if (key < OPT_A_METRICS || key > OPT_B_PIDS)
            return parse_record_option(&o->record, key, arg);
        rc = take_cost_option(o, key, arg);
    }
    if (rc)
        argp_failure(state, CLI_WRONG, 0, "%s", o->err);
    return 0;
}

// Sets c->brokers and a finished c->security, by the code of every other command. `address` may be NULL, and goes last, as the value
// of `address_option`. False after a message.
static bool connect_by(struct options *o, struct cli *c, const char *profile, const char *address_option,
                       const char *address)
{
    static const struct cli_command BENCH = {.name = "bench"};
    const char **words = must_array(&c->arena, 2 * (size_t)o->settings_n + 4, sizeof(*words));
    int n = 0;
    for (uint32_t i = 0; i < o->settings_n + 2; i++) {
        const char *value = i < o->settings_n ? o->settings[i] : i == o->settings_n ? profile : address;
        words[n] = i < o->settings_n ? "--command-config" : i == o->settings_n ? "--profile" : address_option;
        words[n + 1] = value;
        n += value ? 2 : 0;
    }
    c->command = &BENCH;
    c->args->common = cli_common;
    c->args->given_n = 0;
    if (!args_read(c->args, n, (char **)words)) {
        load_say("%s", c->args->err);
        return false;
    }
    if (!profile_brokers(c))
        return false;
    int rc = link_security_finish(c->security, o->err, sizeof(o->err));
    if (rc)
        load_say("%s", o->err);
    return !rc;
}

static bool find_cluster(struct options *o, struct cli *c)
{
    return connect_by(o, c, o->profile, "--brokers",
                      plan_given(o->plan, "brokers") ? o->plan->brokers : NULL);
}

// A cluster of a comparison. As a property, its address wins over those of -X, and does not bring in the current profile.
static bool find_side(struct options *o, struct cli *c, uint32_t side)
{
    const char *name = o->clusters[side];
    struct link_security *unused = link_security_new();
    const char *brokers = cli_brokers_of(c, name, unused);
    link_security_free(unused);
    if (!brokers)
        return false;
    size_t cap = strlen(brokers) + sizeof("bootstrap.servers=");
    char *property = must_array(&c->arena, cap, 1);
    snprintf(property, cap, "bootstrap.servers=%s", brokers);
    bool ok = connect_by(o, c, brokers == name ? NULL : name, "--command-config", property);
    o->compare.brokers[side] = c->brokers;
    o->compare.security[side] = c->security;
    c->security = NULL;
    return ok;
}

static int print_result(const struct conduct *c, void *arg)
{
    return compare_report_run(&((const struct options *)arg)->compare, c, NULL);
}

// A replay and a search have topics of their own, as a comparison has.
static int run_alone(struct options *o, const struct cli *c)
{
    struct compare_config config = o->compare;
    config.brokers[0] = c->brokers;
    if (!plan_is_search(o->plan))
        config.rounds = 1;
    if (!config.warm_given)
        config.warm_s = 0;
    config.quiet = o->quiet;
    config.alone = true;
    return compare_run(&config, o->plan);
}

static int run_one(struct options *o, struct cli *c)
{
    if (!find_cluster(o, c) || !compare_can_write(&o->compare))
        return CLI_WRONG;
    o->compare.security[0] = c->security;
    if (o->recording || plan_is_search(o->plan))
        return run_alone(o, c);
    unused_warn(o->plan);
    SL_ASSERT(plan_set(o->plan, "brokers", c->brokers, o->err, sizeof(o->err)) == 0);
    struct load l = {.plan = o->plan,
                     .security = c->security,
                     .command = o->compare.command,
                     .schedule = o->schedule->n ? o->schedule : NULL,
                     .catch_signals = true,
                     .quiet = o->quiet,
                     .done = print_result,
                     .arg = o};
    int status = load_run(&l);
    if (l.err[0])
        load_say("%s", l.err);
    return load_interrupted() ? 128 + load_last_signal() : status;
}

static int run_session(struct options *o)
{
    o->compare.quiet = o->quiet;
    o->compare.alone = o->clusters_n < 2;
    return o->action == SUITE ? suite_run(&o->compare, o->plan, o->estimate)
                              : compare_run(&o->compare, o->plan);
}

static int run_compare(struct options *o, struct cli *c)
{
    struct compare_config *config = &o->compare;
    bool ok = true;
    if (o->action == SUITE && !o->clusters_n) {
        ok = find_cluster(o, c);
        config->brokers[0] = c->brokers;
        config->security[0] = c->security;
        return ok ? run_session(o) : CLI_WRONG;
    }
    if ((o->action == COMPARE && o->clusters_n < 2) || o->profile || plan_given(o->plan, "brokers")) {
        load_say("%s clusters, each as HOST:PORT or a profile's name, and no -b, -P or brokers=",
                 o->action == SUITE ? "suite takes either -b or -P, or one or two" : "compare takes two");
        return CLI_WRONG;
    }
    for (uint32_t side = 0; side < o->clusters_n && ok; side++)
        ok = find_side(o, c, side);
    int status = ok ? run_session(o) : CLI_WRONG;
    for (int side = 0; side < 2; side++)
        link_security_free(config->security[side]);
    return status;
}

static int run_merge(struct options *o)
{
    struct merge *m = merge_new();
    struct sbuf text = {0};
    int rc = 0;
    for (uint32_t i = 0; i < o->words_n && !rc; i++) {
        sbuf_reset(&text);
        rc = input_read(o->words[i], &text, o->err, sizeof(o->err));
        if (!rc)
            rc = merge_add(m, o->words[i], &text, o->err, sizeof(o->err));
    }
    const struct conduct *result = rc ? NULL : merge_finish(m, o->plan->require, o->err, sizeof(o->err));
    if (!result)
        load_say("%s", o->err);
    int status = result ? print_result(result, o) : CLI_FAILED;
    sbuf_free(&text);
    merge_free(m);
    return status;
}

// A relative time would differ between generators, so it counts back from 0 here and is refused.
static int read_start(struct options *o)
{
    struct plan *p = o->plan;
    if (!p->start[0] ||
        (when_moment(p->start, 0, &p->start_ms) && p->start_ms > 0 && p->start_ms < INT64_MAX / 1000000))
        return 0;
    return snprintf(o->err, sizeof(o->err),
                    "start=%.100s: must be a time such as 2026-01-31T10:30:00Z, or @ and seconds since 1970",
                    p->start);
}

static int run_load(struct options *o, struct cli *c)
{
    struct recording *file = NULL;
    int status = read_start(o) ||
                         (o->action == RUN && schedule_fit(o->schedule, o->plan, o->err, sizeof(o->err))) ||
                         plan_check_given(o->plan, o->err, sizeof(o->err)) ||
                         (o->action != SUITE && plan_check_ramp_keys(o->plan, o->err, sizeof(o->err)))
                     ? CLI_WRONG
                     : CLI_OK;
    if (!status && o->recording) {
        file = recording_open(o->recording, o->err, sizeof(o->err));
        o->compare.replay = file ? replay_new(file, o->plan, o->err, sizeof(o->err)) : NULL;
        status = o->compare.replay ? CLI_OK : file ? CLI_WRONG : CLI_FAILED;
    }
    if (o->compare.replay)
        replay_default_times(o->compare.replay, o->plan);
    if (status)
        load_say("%s", o->err);
    else
        status = o->action == RUN ? run_one(o, c) : run_compare(o, c);
    replay_free(o->compare.replay);
    recording_free(file);
    return status;
}

// NULL, or why the options do not suit the action.
static const char *misplaced(const struct options *o)
{
    bool searches = o->action == RUN && plan_is_search(o->plan);
    if ((o->compare_options || (o->session_options && !searches)) && o->action != COMPARE &&
        o->action != SUITE)
        return "--rounds, --warm, --settle, --between and all that begin with --a- or --b- are options of "
               "`sluice bench compare A B` and `sluice bench suite`; the first four also of `sluice bench "
               "ramp`";
    if (o->compare.schedules && o->action != RUN && o->action != COMPARE)
        return "--at is an option of a single run, such as `sluice bench e2e`, and of `sluice bench compare`";
    if (!schedule_matches(&o->schedule[0], &o->schedule[1]))
        return "each --a-at needs a --b-at at the same time: give a side that has nothing to do the command "
               "true";
    if (o->estimate && o->action != SUITE)
        return "--estimate is an option of `sluice bench suite`";
    if (o->action == SUITE && o->clusters_n < 2 && (o->compare.labels[1] || o->compare.topic_config[1]))
        return "--b-label and --b-config need two clusters: sluice bench suite A B";
    if (o->clusters_n < 2 && (o->compare.metrics[1] || o->compare.pids[1]))
        return "--b-metrics and --b-pids need two clusters";
    if (o->clusters_n == 2 && (o->plan->metrics[0] || o->plan->pids[0]))
        return "metrics= and pids= name one cluster's brokers: use --a-metrics and --b-metrics, or --a-pids "
               "and --b-pids";
    if (o->plan->require[0] && ((o->action != RUN && o->action != MERGE) || plan_is_scale_ramp(o->plan)))
        return "bounds apply to a single run, a replay at one scale, or `sluice bench merge`";
    if ((o->plan->start[0] || o->plan->generators > 1) && (o->action != RUN || o->recording))
        return "start and generators are keys of a single run without a recording";
    if (o->action == MERGE && (!o->words_n || o->load_options))
        return "merge takes the generators' results, and no mode, keys or workload: sluice bench merge "
               "FILE.json...";
    if (o->record.given && o->action != RECORD)
        return "-o, --for, --from, --rate and --names are options of `sluice bench record`";
    if (o->load_options && (o->action == RECORD || o->action == SHOW))
        return "record and show take no mode, keys or workload";
    if ((o->compare.html || o->compare.labels[0]) && (o->action == RECORD || o->action == SHOW))
        return "record and show take no --html or --label";
    if (o->action == RECORD && (!o->words_n || !o->record.path))
        return "record takes topics and a file: sluice bench record TOPIC... -o FILE.load";
    return o->action == SHOW && o->words_n != 1 ? "show takes one recording: sluice bench show FILE.load"
                                                : NULL;
}

// False after a message.
static bool check_outputs(const struct options *o)
{
    const char *options[] = {"--json", "--html", "-o"}, *paths[] = {o->json, o->compare.html, o->record.path};
    bool ok = true;
    for (size_t i = 0; i < SL_ARRAY_LEN(paths) && ok; i++) {
        ok = bench_file_is_meant(options[i], paths[i]) &&
             bench_file_spares(options[i], paths[i], o->plan->payload_file);
        for (size_t k = 0; k < i; k++)
            ok = ok && bench_file_spares(options[i], paths[i], paths[k]);
        for (uint32_t k = 0; k < o->settings_n; k++)
            ok = ok && bench_file_spares(options[i], paths[i], o->settings[k]);
        for (uint32_t k = 0; k < o->workloads_n; k++)
            ok = ok &&
                 (access(o->workloads[k], F_OK) || bench_file_spares(options[i], paths[i], o->workloads[k]));
        for (uint32_t k = 0; k < o->words_n && o->action != RECORD; k++)
            ok = ok && bench_file_spares(options[i], paths[i], o->words[k]);
    }
    return ok;
}

static int run_action(struct options *o, struct cli *c)
{
    o->plan->recorded = o->recording != NULL;
    if (!check_outputs(o))
        return CLI_WRONG;
    if (misplaced(o)) {
        load_say("%s", misplaced(o));
        return CLI_WRONG;
    }
    if (o->action == MERGE)
        return run_merge(o);
    if (o->action == SHOW)
        return bench_show(o->words[0], o->json);
    if (o->action != RECORD)
        return run_load(o, c);
    o->record.json = o->json;
    o->record.quiet = o->quiet;
    o->record.timeout_ms = (uint32_t)o->plan->timeout_ms;
    return find_cluster(o, c) ? bench_record(c, &o->record, o->words, o->words_n) : CLI_WRONG;
}

const struct argp command_bench_argp = {
    .options = OPTIONS,
    .parser = parse,
    .args_doc =
        "[produce|consume|e2e|mixed|commit|txn|ramp] [KEY=VALUE...]\ncompare A B [MODE] [KEY=VALUE...]\n"
        "suite [A [B]] [KEY=VALUE...]\nmerge FILE...\nrecord TOPIC... -o FILE\nshow FILE",
    .doc = HELP};

int command_bench(int argc, char **argv)
{
    struct sbuf command = {0};
    struct cli c = {.args = must_calloc(1, sizeof(*c.args))};
    struct options o = {.plan = plan_new(),
                        .schedule = must_calloc(2, sizeof(*o.schedule)),
                        .compare = {.warm_s = 10, .settle_s = 120}};
    const char ***lists[] = {&o.words, &o.scripts, &o.settings, &o.workloads};
    arena_init(&c.arena, 0);
    for (size_t i = 0; i < SL_ARRAY_LEN(lists); i++)
        *lists[i] = must_array(&c.arena, (size_t)argc + 1, sizeof(char *));
    argp_err_exit_status = CLI_WRONG;
    argp_parse(&command_bench_argp, argc, argv, ARGP_IN_ORDER, NULL, &o);
    about_command(argc, argv, o.scripts, &command);
    o.compare.command = sbuf_cstr(&command);
    int status = run_action(&o, &c);
    link_security_free(c.security);
    arena_free(&c.arena);
    free(c.args);
    sbuf_free(&command);
    free(o.schedule);
    plan_free(o.plan);
    return status;
}
