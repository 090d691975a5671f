/* sluice bench: the arguments of the load generator (bench/load), and the cluster that they name. */
#include <argp.h>
#include <stdlib.h>
#include <string.h>

#include "bench/load/about.h"
#include "bench/load/compare/compare.h"
#include "bench/load/input.h"
#include "bench/load/load.h"
#include "bench/load/merge.h"
#include "bench/load/replay/replay.h"
#include "bench/load/run.h"
#include "bench/load/suite/suite.h"
#include "engine/base/must.h"
#include "tools/cli/profile.h"
#include "tools/cli/when.h"
#include "tools/sluice/bench_record.h"
#include "tools/sluice/command.h"

enum { FILES_MAX = 16 };

enum action { RUN, COMPARE, SUITE, MERGE, RECORD, SHOW };

struct options {
    enum action action;
    struct plan *plan;
    char *profile, *files[FILES_MAX]; // of -X
    uint32_t files_n;
    const char *json, *clusters[2];
    uint32_t clusters_n;
    const char **words; // record's patterns, or the files of show and merge
    uint32_t words_n;
    const char *recording; // of -w
    struct schedule *schedule;
    const char **scripts; // of --at and --between
    uint32_t scripts_n;
    bool quiet, estimate, compare_options, load_options;
    struct bench_record_options record;
    struct compare_config compare;
    char err[4096];
};

enum { OPT_KEYS = 0x100, OPT_LIST, OPT_ROUNDS, OPT_WARM, OPT_HTML, OPT_A_CONFIG, OPT_B_CONFIG };
enum { OPT_LABEL = 0x180, OPT_A_LABEL, OPT_B_LABEL, OPT_BETWEEN, OPT_ESTIMATE, OPT_AT };
enum { OPT_SAME_CLUSTER = 0x200, OPT_KEEP_TOPICS, OPT_FOR, OPT_FROM, OPT_RATE, OPT_NAMES, OPT_REQUIRE };

static const struct argp_option OPTIONS[] = {
    {"brokers", 'b', "HOST:PORT,...", 0,
     "Bootstrap servers, as brokers= (default: those of -X, then SLUICE_BROKERS, the current profile, "
     "localhost:9092)",
     0},
    {"profile", 'P', "NAME", 0, "Use this profile from the configuration file", 0},
    {"command-config", 'X', "FILE", 0,
     "Client properties file: bootstrap.servers, security.protocol, ssl.*, sasl.*", 0},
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
     "and lost or repeated records; repeatable",
     0},
    {"quiet", 'q', NULL, 0, "No progress", 0},
    {"keys", OPT_KEYS, NULL, 0, "Print all keys and exit", 0},
    {"list-workloads", OPT_LIST, NULL, 0, "Print the built-in workloads and exit", 0},
    {NULL, 0, NULL, 0, "Options of compare and suite:", 1},
    {"rounds", OPT_ROUNDS, "N", 0, "Measured runs of each load on each cluster (default: 8; suite: 10)", 1},
    {"warm", OPT_WARM, "SECONDS", 0, "Unmeasured run of each load on each cluster (default: 10)", 1},
    {"a-label", OPT_A_LABEL, "TEXT", 0, "What the report calls A, as with --label", 1},
    {"b-label", OPT_B_LABEL, "TEXT", 0, "The same for B", 1},
    {"a-config", OPT_A_CONFIG, "KEY=VALUE,...", 0, "Settings of A's topics, on top of topic.config", 1},
    {"b-config", OPT_B_CONFIG, "KEY=VALUE,...", 0, "The same for B; flush.messages=1 makes Kafka sync", 1},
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
    "topic.config.\n\n`compare` runs the same load on two clusters in turn. A and B are bootstrap servers or "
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
    "record was due until a consumer has it\n\nExamples:\n  sluice bench produce -b kafka1:9092 topic=t12 "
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
    o->compare_options = true;
    if (key == OPT_A_LABEL || key == OPT_B_LABEL)
        o->compare.labels[key == OPT_B_LABEL] = text;
    else if (key == OPT_BETWEEN)
        o->compare.between = o->scripts[o->scripts_n++] = text;
    else if (key == OPT_A_CONFIG || key == OPT_B_CONFIG)
        return take_topic_config(o, key == OPT_B_CONFIG, text);
    else if (key == OPT_WARM && number && value >= 0 && value <= 3600)
        o->compare.warm_s = value;
    else if (key == OPT_ROUNDS && number && value >= 1 && value <= COMPARE_ROUNDS_MAX &&
             value == (uint32_t)value)
        o->compare.rounds = (uint32_t)value;
    else if (key == OPT_WARM)
        return snprintf(o->err, sizeof(o->err), "--warm %s: must be a number of seconds from 0 to 3600",
                        text);
    else
        return snprintf(o->err, sizeof(o->err), "--rounds %s: must be a whole number from 1 to %d", text,
                        COMPARE_ROUNDS_MAX);
    return 0;
}

static int take_workload(struct options *o, const char *name)
{
    o->load_options = true;
    if (!recording_is_meant(name))
        return plan_load(o->plan, name, o->err, sizeof(o->err));
    if (o->recording)
        return snprintf(o->err, sizeof(o->err), "-w %.200s: only one recording can be replayed", name);
    o->recording = name;
    return 0;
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
        rc = plan_set(o->plan, "brokers", arg, o->err, sizeof(o->err));
        break;
    case OPT_REQUIRE:
        rc = plan_set(o->plan, "require", arg, o->err, sizeof(o->err));
        break;
    case 'P':
        o->profile = arg;
        break;
    case 'X':
        if (o->files_n == FILES_MAX)
            argp_failure(state, CLI_WRONG, 0, "-X: at most %d files", FILES_MAX);
        o->files[o->files_n++] = arg;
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
        rc = !(o->scripts[o->scripts_n++] = schedule_add(o->schedule, arg, o->err, sizeof(o->err)));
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
        return parse_record_option(&o->record, key, arg);
    }
    if (rc)
        argp_failure(state, CLI_WRONG, 0, "%s", o->err);
    return 0;
}

// Adds all files of -X, in order. False after a message.
static bool finish_security(struct options *o, struct link_security *security)
{
    int rc = 0;
    for (uint32_t i = 0; i < o->files_n && !rc; i++)
        rc = link_security_load(security, o->files[i], o->err, sizeof(o->err));
    if (!rc)
        rc = link_security_finish(security, o->err, sizeof(o->err));
    if (rc)
        load_say("%s", o->err);
    return !rc;
}

// Sets c->brokers and c->security as for every other command. False after a message.
static bool find_cluster(struct options *o, struct cli *c)
{
    char *values[] = {plan_given(o->plan, "brokers") ? o->plan->brokers : NULL, o->profile,
                      o->files_n ? o->files[o->files_n - 1] : NULL};
    char *names[] = {"--brokers", "--profile", "--command-config"}, *words[2 * SL_ARRAY_LEN(names)];
    int n = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(names); i++) {
        if (values[i]) {
            words[n++] = names[i];
            words[n++] = values[i];
        }
    }
    c->args->common = cli_common;
    if (!args_read(c->args, n, words)) {
        load_say("%s", c->args->err);
        return false;
    }
    return profile_brokers(c) && finish_security(o, c->security);
}

static int print_result(const struct conduct *c, void *arg)
{
    return compare_report_run(&((const struct options *)arg)->compare, c, NULL);
}

static int replay_on(struct options *o, const struct cli *c)
{
    struct compare_config config = o->compare;
    config.brokers[0] = c->brokers;
    config.rounds = 1;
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
    if (o->recording)
        return replay_on(o, c);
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
    for (uint32_t side = 0; side < o->clusters_n && ok; side++) {
        config->security[side] = link_security_new();
        config->brokers[side] = cli_brokers_of(c, o->clusters[side], config->security[side]);
        ok = config->brokers[side] && finish_security(o, config->security[side]);
    }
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
    int status = read_start(o) || schedule_fit(o->schedule, o->plan, o->err, sizeof(o->err)) ||
                         plan_check_given(o->plan, o->err, sizeof(o->err))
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
    if (o->compare_options && o->action != COMPARE && o->action != SUITE)
        return "--rounds, --warm, --between, --a-label, --b-label, --a-config and --b-config are options of "
               "`sluice bench compare A B` and `sluice bench suite`";
    if (o->schedule->n && o->action != RUN)
        return "--at is an option of a single run, such as `sluice bench e2e`: run it on each cluster in "
               "turn";
    if (o->estimate && o->action != SUITE)
        return "--estimate is an option of `sluice bench suite`";
    if (o->action == SUITE && o->clusters_n < 2 && (o->compare.labels[1] || o->compare.topic_config[1]))
        return "--b-label and --b-config need two clusters: sluice bench suite A B";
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

static int run_action(struct options *o, struct cli *c)
{
    o->plan->recorded = o->recording != NULL;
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
    struct options o = {.plan = plan_new(),
                        .words = must_calloc((size_t)argc, sizeof(char *)),
                        .schedule = must_calloc(1, sizeof(struct schedule)),
                        .scripts = must_calloc((size_t)argc + 1, sizeof(char *)),
                        .compare = {.warm_s = 10}};
    argp_parse(&command_bench_argp, argc, argv, ARGP_IN_ORDER, NULL, &o);
    about_command(argc, argv, o.scripts, &command);
    o.compare.command = sbuf_cstr(&command);
    struct cli c = {.args = calloc(1, sizeof(*c.args))};
    SL_ASSERT(c.args);
    arena_init(&c.arena, 0);
    int status = run_action(&o, &c);
    link_security_free(c.security);
    arena_free(&c.arena);
    free(c.args);
    sbuf_free(&command);
    free(o.words);
    free(o.scripts);
    free(o.schedule);
    plan_free(o.plan);
    return status;
}
