// sluice-sim: the storage engine in a simulated world, seed by seed.
//
//   sluice-sim --seed N [--verbose] [--trace]     one seed, replayed exactly
//   sluice-sim --seeds A..B [--jobs J]            many; exit 1 at the first that fails, with its number
//   sluice-sim --seeds A..B --seconds S           those, and the following ones until all have used S seconds of CPU
//   sluice-sim --broker ...                       the whole broker over sockets, not the storage rooms alone
//   sluice-sim --groups ...                       the whole broker, with members of groups
//   sluice-sim --txns ...                         the whole broker, with producers of transactions
//   sluice-sim --shares ...                       the whole broker, or with --cluster a cluster, with members of share groups
//   sluice-sim --dirs ...                         the whole broker, with two or three log directories, drives of which break
//   sluice-sim --quorum ...                       the metadata quorum alone, on several machines
//   sluice-sim --follower ...                     storage alone, as a replica whose leader has it cut its logs
//   sluice-sim --cluster ...                      two to five whole nodes, whose links break and whose power goes
//   sluice-sim --cluster --origin NAME ...        every cluster has that origin (cluster/origins.c)
//   sluice-sim --tier ...                         with tiered storage: the whole broker; or with --txns, or with --cluster
//   sluice-sim --mirror ...                       a cluster that mirrors a standalone broker, up to the promotion; also with --tier
//   sluice-sim --registry ...                     a cluster with three schema registries
//   sluice-sim --latency ...                      a cluster's latency while one node is slow, and when none is
//   sluice-sim --maintenance ...                  the same while one node catches up
//   sluice-sim --plots ...                        a cluster's rare histories, step by step: the seed picks one
//   sluice-sim --progress NAME ...                a script in which many clients exhaust one resource (progress/scripts.c)
//   sluice-sim --saturated ...                    one shard on a disk with rate limits, at full load
//   sluice-sim --shapes ...                       the same with a drawn shape of load, on each write path
//   sluice-sim --keep-going ...                   does not stop at a failing seed
//   sluice-sim --canary NAME ...                  with one rule broken: exit 0 if a seed notices, 1 if none does
//   sluice-sim --canaries [--seeds A..B]          every canary in turn, in its own story (canaries.h), from seed 1 or with those seeds
//   sluice-sim --canaries --tenth N               only the Nth tenth of them, from 1 to 10
//   sluice-sim --canary NAME --rate N             goes on until N seeds have noticed; exit 1 if that takes more than 5 N seeds
//   sluice-sim --set NAME=NUMBER,... ...          fixes choices of the story (steer.h)
//   sluice-sim --script STEP,... ...              injects faults at named points in the code (script.h)
//   sluice-sim --salt N ...                       changes all random draws of the world, as a change of the code would
//   sluice-sim --without LIST ...                 leaves parts out: deletes,faults,tight-disk,imitation,kills,cuts,caching,front,keyed
//   sluice-sim --with LIST ...                    every seed has them: faults,tight-disk,imitation,caching,direct,keyed,stops,shortages
//                                                 README.md lists those of --cluster
//   sluice-sim --replay-check ...                 runs every seed twice and compares the hashes of all events
//
// Each seed runs in a process of its own: a crash is that seed's failure, and what a killed life leaves in memory goes.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/log.h"
#include "tests/sim/alarms.h"
#include "tests/sim/fetch_ends.h"
#include "tests/sim/canaries.h"
#include "tests/sim/cluster/latency/latency.h"
#include "tests/sim/cluster/latency/maintenance.h"
#include "tests/sim/cluster/plots/plots.h"
#include "tests/sim/progress/scripts.h"
#include "tests/sim/quorum.h"
#include "tests/sim/run.h"
#include "tests/sim/saturated.h"
#include "tests/sim/script.h"
#include "tests/sim/speed.h"
#include "tests/sim/steer.h"

enum { MAX_JOBS = 64, SEED_SECONDS = 120, LIST_BYTES = 400 };

struct options {
    uint64_t from, to;
    uint32_t jobs;
    bool broker, groups, shares, txns, several, verbose, trace, replay_check, canaries, keep_going;
    bool follower, cluster, tiered, mirror, registry;
    bool ranged;      // seeds were given
    bool tests_speed; // on any seed: for a canary, or for the plots
    bool quorum, plots, saturated, shapes, latency, maintenance;
    const struct progress_script *script;
    enum sl_canary canary;
    uint32_t without, with, origin;
    uint64_t salt, rate, tenth, seconds;
    char set[LIST_BYTES], steps[LIST_BYTES];
    char form[1024]; // the arguments that decide what a seed plays, each after a space
};

struct job {
    pid_t pid;
    uint64_t seed;
    struct totals *sum; // shared with the child
};

static void on_log_line(void *options, enum sl_log_level level, const char *line, size_t len)
{
    (void)level;
    alarms_see_line(line);
    if (((const struct options *)options)->verbose)
        fprintf(stderr, "%.*s", (int)len, line);
}

static void child(const struct options *o, uint64_t seed, struct totals *sum)
{
    // Of the processor: how busy the machine is says nothing of the seed.
    struct rlimit cpu = {.rlim_cur = SEED_SECONDS, .rlim_max = SEED_SECONDS + 5};
    (void)setrlimit(RLIMIT_CPU, &cpu);
    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0,
                0); // a short life touches little of each huge page, and clearing one is dear
    sl_log_set_sink(on_log_line, (void *)o);
    if (o->canary != SL_CANARY_NONE && !o->verbose && !freopen("/dev/null", "w", stderr))
        _exit(2);
    struct run r = {.seed = seed,
                    .salt = o->salt,
                    .verbose = o->verbose,
                    .trace = o->trace,
                    .broker = o->broker || ((o->tiered || o->shares) && !o->cluster),
                    .groups = o->groups,
                    .txns = o->txns,
                    .shares = o->shares,
                    .several = o->several || (o->txns && seed % 3 == 0) ||
                               (o->tiered && !o->cluster && seed % 6 == 0),
                    .tiered = o->tiered,
                    .follower = o->follower,
                    .cluster = o->cluster,
                    .mirror = o->mirror,
                    .registry = o->registry,
                    .without = o->without,
                    .with = o->with,
                    .origin = o->origin,
                    .sum = sum};
    speed_begin_seed(seed <= SPEED_FIXED_SEEDS && !o->salt, o->tests_speed);
    script_start(&r);
    fetch_ends_watch(&r);
    if (o->quorum)
        story_quorum(&r);
    else if (o->script)
        progress_script_play(o->script, &r);
    else if (o->saturated)
        story_saturated(&r);
    else if (o->shapes)
        story_shapes(&r);
    else if (o->latency)
        story_latency(&r);
    else if (o->maintenance)
        story_maintenance(&r);
    else if (o->plots)
        story_plot(&r);
    else
        scenario_run(&r);
#ifdef SLUICE_COVERAGE
    exit(0); // writes the counters
#else
    _exit(0);
#endif
}

static void start(struct job *j, const struct options *o, uint64_t seed)
{
    j->seed = seed;
    memset(j->sum, 0, sizeof(*j->sum));
    fflush(NULL);
    j->pid = fork();
    if (j->pid < 0) {
        perror("fork");
        exit(2);
    }
    if (j->pid == 0)
        child(o, seed, j->sum);
}

static void add(struct totals *a, const struct totals *b)
{
    uint64_t *x = (uint64_t *)a;
    const uint64_t *y = (const uint64_t *)b;
    for (size_t k = 0; k < sizeof(*a) / sizeof(*x); k++)
        x[k] += y[k];
}

static double seconds(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void say_died(const struct options *o, const struct job *j, int status)
{
    if (o->canary != SL_CANARY_NONE && !o->verbose)
        return;
    if (WIFSIGNALED(status))
        fprintf(stderr, "FAILED seed=%" PRIu64 ": signal %d%s\n", j->seed, WTERMSIG(status),
                WTERMSIG(status) == SIGXCPU ? " (too slow)" : "");
    fprintf(stderr, "to see it: sluice-sim%s --seed %" PRIu64 " --verbose --trace\n", o->form, j->seed);
}

static struct job *slot(struct job *jobs, uint32_t n, pid_t pid)
{
    for (uint32_t k = 0; k < n; k++)
        if (jobs[k].pid == pid)
            return &jobs[k];
    return NULL;
}

static uint64_t failing; // seeds of the last play
static bool too_slow;    // the one that it returned failed by a bound on speed

static bool is_due(const struct options *o, uint64_t seed)
{
    struct rusage used;
    SL_ASSERT(!getrusage(RUSAGE_CHILDREN, &used));
    timeradd(&used.ru_utime, &used.ru_stime, &used.ru_utime);
    return seed <= o->to || (uint64_t)used.ru_utime.tv_sec < o->seconds;
}

// Returns a failing seed, 0 if there was none: the first to end, or the last when it keeps going. Seeds run, in *ran.
static uint64_t play(const struct options *o, struct totals *sum, uint64_t *ran)
{
    struct job jobs[MAX_JOBS];
    struct totals *shared =
        mmap(NULL, sizeof(*shared) * MAX_JOBS, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED)
        exit(2);
    for (uint32_t k = 0; k < MAX_JOBS; k++)
        jobs[k] = (struct job){.sum = &shared[k]};
    uint64_t next = o->from, bad = 0;
    uint32_t running = 0;
    *ran = failing = 0;
    too_slow = false;
    if (!steer_load(o->set) || !script_load(o->steps))
        exit(2);
    while (running || (is_due(o, next) && (!bad || o->keep_going))) {
        struct job *j;
        while (running < o->jobs && is_due(o, next) && (!bad || o->keep_going) &&
               (j = slot(jobs, o->jobs, 0))) {
            start(j, o, next++);
            running++;
        }
        int status;
        pid_t pid = waitpid(-1, &status, 0);
        j = slot(jobs, o->jobs, pid);
        if (!j)
            continue;
        running--;
        j->pid = 0;
        ++*ran;
        add(sum, j->sum);
        if (status && (!bad || o->keep_going)) {
            bad = j->seed;
            failing++;
            too_slow = WIFEXITED(status) && WEXITSTATUS(status) == SPEED_EXIT;
            say_died(o, j, status);
        }
    }
    munmap(shared, sizeof(*shared) * MAX_JOBS);
    return bad;
}

static void summary_of_clusters(const struct totals *s)
{
    printf("origins:");
    for (int i = 0; i < ORIGINS; i++)
        printf(" %s %" PRIu64 "%s", origin_names[i], s->origins[i], i + 1 < ORIGINS ? "," : "\n");
    printf("disks lost while all nodes were down %" PRIu64 ", progress checks %" PRIu64
           ", requests held %" PRIu64 "\n",
           s->outage_wipes, s->progress_checks, s->requests_held);
    printf("starts with the wrong disks %" PRIu64 ", journals and logs removed %" PRIu64 "\n",
           s->wrong_mounts, s->removals);
    printf("slow followers removed %" PRIu64 ", hand-overs of slow leaders %" PRIu64 "\n", s->slow_removals,
           s->slow_hand_overs);
    printf("times that cached records were lost, after a crash of all eligible replicas %" PRIu64 "\n",
           s->cache_losses);
}

static void summary(const struct totals *s, uint64_t seeds, double took)
{
    printf("seeds %" PRIu64 ", %.1f s; simulated %.2f h; lives %" PRIu64 ": clean stops %" PRIu64
           ", kills %" PRIu64 ", power cuts %" PRIu64 ", ended while starting %" PRIu64 "\n",
           seeds, took, (double)s->virtual_ns / 3600e9, s->lives, s->clean_stops, s->kills, s->power_cuts,
           s->boots_broken);
    printf("batches acknowledged %" PRIu64 " (%" PRIu64 " records, %" PRIu64 " MiB), read %" PRIu64
           ", duplicates %" PRIu64 " (without offset %" PRIu64 "); topics created %" PRIu64
           ", deleted %" PRIu64 "; records deleted %" PRIu64 " times, log starts moved %" PRIu64
           "; records seen to be gone by compaction %" PRIu64 "\n",
           s->batches_acked, s->records_acked, s->bytes_acked >> 20, s->batches_read, s->duplicates,
           s->unplaced, s->creates, s->deletes, s->trims, s->starts, s->compacted);
    printf("full disks that healed %" PRIu64 ", files of earlier lives that came back %" PRIu64
           ", rot refused %" PRIu64 ", spare files left by crashes %" PRIu64 "; faults %" PRIu64
           ", late writes %" PRIu64 ", sectors lost %" PRIu64 ", torn %" PRIu64
           ", writes from changing buffers %" PRIu64 "; events %" PRIu64 "\n",
           s->heals, s->strays, s->refused, s->spares, s->faults, s->late_writes, s->lost_sectors,
           s->garbage_sectors, s->unstable_writes, s->events);
    if (s->reused)
        printf("segments in reused files %" PRIu64
               ", deleted batches that a crash left with a new offset %" PRIu64 "\n",
               s->reused, s->joined);
    if (s->shortages)
        printf("calls that found no descriptor or no memory %" PRIu64 "\n", s->shortages);
    if (s->meta_trims)
        printf("metadata logs cut behind a snapshot at the end %" PRIu64 "\n", s->meta_trims);
    if (s->quorum_leaders)
        printf("quorum: leaders %" PRIu64 ", snapshots read %" PRIu64 ", disks lost %" PRIu64 "\n",
               s->quorum_leaders, s->quorum_snapshots, s->quorum_wipes);
    if (s->elections)
        printf("leaders elected %" PRIu64 ", partitions moved %" PRIu64 ", transactions committed %" PRIu64
               ", offsets %" PRIu64 "\n",
               s->elections, s->moves, s->commits, s->offsets);
    if (s->objects_put)
        printf("objects uploaded %" PRIu64 ", ranges downloaded %" PRIu64 ", objects deleted %" PRIu64
               ", restores %" PRIu64 ", recalls %" PRIu64 "\n",
               s->objects_put, s->objects_read, s->objects_deleted, s->restores, s->recalls);
    if (s->mirrored)
        printf("mirrors: steps of the operator %" PRIu64 ", records compared %" PRIu64
               ", kills of source and copiers %" PRIu64 ", topics restarted %" PRIu64 "\n",
               s->mirror_steps, s->mirrored, s->mirror_kills, s->mirror_restarts);
    if (s->schemas)
        printf("registries: ids acknowledged %" PRIu64 ", kills %" PRIu64 "\n", s->schemas,
               s->registry_kills);
    if (s->cuts)
        printf("logs cut %" PRIu64 "\n", s->cuts);
    if (s->drives_broken)
        printf("drives that broke under a broker with others %" PRIu64 "\n", s->drives_broken);
    if (s->damages || s->moves_by_hand)
        printf("starts with the wrong disks %" PRIu64 ", files damaged or removed %" PRIu64
               ", partitions moved or copied by hand %" PRIu64 "\n",
               s->wrong_mounts, s->damages, s->moves_by_hand);
    if (s->shared)
        printf("records delivered to members of share groups %" PRIu64 ", dead letters %" PRIu64 "\n",
               s->shared, s->dead_letters);
    if (s->joins)
        printf("members of consumer groups: joined %" PRIu64 " times, thrown out %" PRIu64
               ", began anew %" PRIu64 "\n",
               s->joins, s->fenced, s->switches);
}

static int run_seeds(const struct options *o)
{
    struct totals sum = {0}, twice = {0};
    uint64_t ran;
    double t0 = seconds();
    speed_collect();
    uint64_t bad = play(o, &sum, &ran);
    for (uint64_t more; o->seconds && !bad && ran < speed_seeds_needed(); ran += more) {
        struct options further = *o;
        further.from = o->from + ran;
        further.to = o->from + speed_seeds_needed() - 1;
        bad = play(&further, &sum, &more);
    }
    summary(&sum, ran, seconds() - t0);
    bool fast_enough = speed_report(ran);
    if (o->cluster)
        summary_of_clusters(&sum);
    if (bad || !fast_enough)
        return 1;
    if (!o->replay_check)
        return 0;
    bad = play(o, &twice, &ran);
    if (bad || memcmp(&sum, &twice, sizeof(sum)) != 0) {
        fprintf(stderr, "FAILED: the same seeds gave other events the second time\n");
        return 1;
    }
    printf("the second time all events were the same\n");
    return 0;
}

// ---- canaries ----------------------------------------------------------------------------------------------------------
enum { STORAGE_RULES = 20, STORY_WORDS = 32 };
// One seed in ONE_IN should detect a canary. Then one search in 7,500 takes more than RARE_SEEDS, and none reaches SEARCH_SEEDS.
enum { ONE_IN = 5, RARE_SEEDS = 40, SEARCH_SEEDS = 300 };

static bool parse(struct options *o, int argc, char **argv);
static void note_form(struct options *o, int argc, char **argv);

static bool names_story(const struct options *o)
{
    return o->broker || o->shares || o->follower || o->cluster || o->tiered || o->quorum || o->plots ||
           o->saturated || o->shapes || o->latency || o->maintenance || o->script;
}

static void add_options(struct options *o, const char *options)
{
    char text[sizeof(o->form)], *words[STORY_WORDS] = {NULL}, *rest;
    int n = 1;
    snprintf(text, sizeof(text), "%s", options);
    for (char *w = strtok_r(text, " ", &rest); w && n < STORY_WORDS; w = strtok_r(NULL, " ", &rest))
        words[n++] = w;
    SL_ASSERT(parse(o, n, words));
    note_form(o, n, words);
}

// A seed that fails anyway says nothing of the canary. Many canaries share a story and a seed, which is played once.
static bool passes_unbroken(struct options o, uint64_t seed)
{
    static struct {
        char form[sizeof(o.form)];
        uint64_t seed;
    } passed[SL_CANARY_COUNT];
    static uint32_t passed_n;
    struct totals sum = {0};
    uint64_t ran;
    for (uint32_t i = 0; i < passed_n; i++)
        if (passed[i].seed == seed && !strcmp(passed[i].form, o.form))
            return true;
    o.canary = SL_CANARY_NONE;
    o.from = o.to = seed;
    enum sl_canary active = sl_canary_active;
    sl_canary_active = SL_CANARY_NONE;
    uint64_t bad = play(&o, &sum, &ran);
    sl_canary_active = active;
    if (bad || passed_n == SL_ARRAY_LEN(passed))
        return !bad;
    memcpy(passed[passed_n].form, o.form, sizeof(o.form));
    passed[passed_n++].seed = seed;
    return true;
}

// With a salt the seed is a fresh one, which may miss a bound on speed by chance. Call it when the seed has failed with the canary.
static bool is_slow_anyway(const struct options *o, uint64_t seed)
{
    return o->salt && too_slow && !passes_unbroken(*o, seed) && too_slow;
}

struct search {
    uint64_t seed; // that fails with the canary; 0: none
    uint64_t tried, noticed;
};

// One seed at a time, so that the result does not depend on --jobs. A canary with a plot gets the rounds of that plot.
static struct search search(struct options o)
{
    struct totals sum = {0};
    struct search s = {0};
    uint64_t plot = o.plots ? plot_seed_of(o.canary) : 0, ran;
    if (o.ranged) {
        s.seed = play(&o, &sum, &s.tried);
        s.noticed = failing;
        return s;
    }
    for (; s.noticed < (o.rate ? o.rate : 1) && s.tried < (o.rate ? ONE_IN * o.rate : SEARCH_SEEDS);
         s.tried++) {
        o.from = o.to = plot ? plot + s.tried * plot_count() : s.tried + 1;
        if (play(&o, &sum, &ran) && !is_slow_anyway(&o, o.from) && !s.noticed++)
            s.seed = o.from;
    }
    return s;
}

// True: some seed noticed the broken rule. A story, --set or --script on the command line replaces the canary's own story.
static bool run_canary(const struct options *o, enum sl_canary c)
{
    const char *name = sl_canary_name(c),
               *story = names_story(o) || o->set[0] || o->steps[0] ? "" : canary_story(c);
    struct options with = *o;
    if (!story) {
        printf("canary %-24s has NO story: add it to tests/sim/canaries.c, or give it a plot\n", name);
        return false;
    }
    add_options(&with, story);
    with.tests_speed = true;
    with.canary = sl_canary_active = c;
    struct search s = search(with);
    sl_canary_active = SL_CANARY_NONE;
    if (!s.seed) {
        printf("canary %-24s NOT noticed in %" PRIu64 " seeds: %s\n", name, s.tried, sl_canary_text(c));
        return false;
    }
    if (!passes_unbroken(with, s.seed)) {
        printf("canary %-24s NOT noticed: seed %" PRIu64 " fails without it too\n", name, s.seed);
        return false;
    }
    bool rare = s.noticed < o->rate || s.tried > RARE_SEEDS * s.noticed;
    printf("canary %-24s noticed: %" PRIu64 " of %" PRIu64 " seeds (%s%sseed %" PRIu64 ")%s\n", name,
           s.noticed, s.tried, story + (story[0] == ' '), story[0] ? " --" : "--", s.seed,
           rare ? ", too rarely: steer its story" : "");
    return s.noticed >= o->rate;
}

// Whether some canary's text names rule S`rule`.
static bool rule_has_canary(int rule)
{
    char name[8];
    int n = snprintf(name, sizeof(name), "S%d:", rule);
    for (unsigned c = 1; c < SL_CANARY_COUNT; c++)
        if (strncmp(sl_canary_text((enum sl_canary)c), name, (size_t)n) == 0)
            return true;
    return false;
}

// The others are played with their canaries. Returns how many fail.
static int run_other_plots(struct options o)
{
    struct totals sum = {0};
    uint64_t ran;
    int failed = 0;
    add_options(&o, "--plots");
    o.tests_speed = !o.salt;
    for (o.from = o.to = 1; o.to <= plot_count(); o.from = ++o.to)
        failed += !plot_has_canary(o.to) && play(&o, &sum, &ran);
    return failed;
}

// The same for the scripts of --progress.
static int run_other_scripts(struct options o)
{
    struct totals sum = {0};
    uint64_t ran;
    int failed = 0;
    o.from = o.to = 1;
    for (size_t i = 0; (o.script = progress_script_at(i)); i++) {
        snprintf(o.form, sizeof(o.form), " --progress %s", o.script->name);
        failed += o.script->canaries[0] == SL_CANARY_NONE && play(&o, &sum, &ran);
    }
    return failed;
}

static int run_canaries(const struct options *o)
{
    int missed = names_story(o) || o->tenth > 1 ? 0 : run_other_plots(*o) + run_other_scripts(*o);
    for (unsigned c = 1; c < SL_CANARY_COUNT; c++)
        if (!o->tenth || o->tenth == c * 10 / SL_CANARY_COUNT + 1)
            missed += !run_canary(o, (enum sl_canary)c);
    for (int rule = 1; rule <= STORAGE_RULES; rule++)
        if (!rule_has_canary(rule)) {
            printf("rule S%d has NO canary\n", rule);
            missed++;
        }
    if (!missed && !o->tenth)
        printf("each of the rules S1 to S%d is broken by a canary, and each canary was noticed\n",
               STORAGE_RULES);
    return missed ? 1 : 0;
}

static int usage(void)
{
    fprintf(
        stderr,
        "usage: sluice-sim [--seed N | --seeds A..B] [--jobs N] [--verbose] [--trace] [--replay-check]\n"
        "                  [--broker] [--groups] [--txns] [--shares] [--dirs] [--follower] [--quorum]\n"
        "                  [--cluster [--origin NAME]] [--mirror] [--registry] [--tier] [--plots] "
        "[--saturated] "
        "[--shapes] [--latency] [--maintenance] [--progress NAME]\n"
        "                  [--without LIST] [--with LIST] [--keep-going] [--canary NAME | --canaries]\n"
        "                  [--set NAME=NUMBER,...] [--script STEP,...] [--salt N] [--rate N] [--tenth N]\n"
        "                  [--seconds N]\n"
        "canaries:\n");
    for (unsigned c = 1; c < SL_CANARY_COUNT; c++)
        fprintf(stderr, "  %-24s %s\n", sl_canary_name((enum sl_canary)c), sl_canary_text((enum sl_canary)c));
    steer_print_names();
    script_print_names();
    return 2;
}

static bool parse_range(const char *s, struct options *o)
{
    char *end;
    o->from = strtoull(s, &end, 10);
    if (end == s || strncmp(end, "..", 2) != 0)
        return false;
    const char *b = end + 2;
    o->to = strtoull(b, &end, 10);
    o->ranged = true;
    return end != b && *end == 0 && o->to >= o->from;
}

static bool parse_parts(const char *s, uint32_t *parts)
{
    static const char *const names[] = {
        "deletes",       "faults",       "tight-disk",      "imitation",      "kills",
        "cuts",          "direct",       "caching",         "front",          "keyed",
        "stops",         "wipes",        "pipelining",      "held-requests",  "full-leader",
        "frozen-leader", "slow-leader",  "isolated-leader", "blocked-leader", "default-timeouts",
        "shortages",     "store-faults", "mistakes",        "bounds",         "crowds",
        "clocks"};
    while (*s) {
        size_t n = strcspn(s, ","), k = 0;
        while (k < SL_ARRAY_LEN(names) && (strlen(names[k]) != n || strncmp(names[k], s, n) != 0))
            k++;
        if (k == SL_ARRAY_LEN(names))
            return false;
        *parts |= 1u << k;
        s += n + (s[n] == ',');
    }
    return true;
}

static bool parse_origin(const char *name, struct options *o)
{
    for (uint32_t i = 0; i < ORIGINS; i++)
        if (strcmp(name, origin_names[i]) == 0)
            o->origin = i + 1;
    return o->origin != 0;
}

static bool extend_list(char list[LIST_BYTES], const char *more)
{
    size_t n = strlen(list);
    return (size_t)snprintf(list + n, LIST_BYTES - n, "%s%s", n ? "," : "", more) < LIST_BYTES - n;
}

// An option that has a value.
static bool parse_value(struct options *o, const char *a, const char *v)
{
    if (strcmp(a, "--seeds") == 0)
        return parse_range(v, o);
    if (strcmp(a, "--without") == 0)
        return parse_parts(v, &o->without);
    if (strcmp(a, "--with") == 0)
        return parse_parts(v, &o->with);
    if (strcmp(a, "--origin") == 0)
        return parse_origin(v, o);
    if (strcmp(a, "--progress") == 0)
        return (o->script = progress_script_named(v)) != NULL;
    if (strcmp(a, "--set") == 0)
        return extend_list(o->set, v);
    if (strcmp(a, "--script") == 0)
        return extend_list(o->steps, v);
    if (strcmp(a, "--canary") == 0)
        return (o->canary = sl_canary_find(v)) != SL_CANARY_NONE;
    char *end;
    uint64_t number = strtoull(v, &end, 10);
    if (strcmp(a, "--seed") == 0) {
        o->from = o->to = number;
        o->ranged = true;
    } else if (strcmp(a, "--jobs") == 0)
        o->jobs = (uint32_t)number;
    else if (strcmp(a, "--salt") == 0)
        o->salt = number;
    else if (strcmp(a, "--seconds") == 0)
        o->seconds = number;
    else if (strcmp(a, "--rate") == 0)
        o->rate = number;
    else if (strcmp(a, "--tenth") == 0 && number >= 1 && number <= 10)
        o->tenth = number;
    else
        return false;
    return end != v && !*end;
}

static bool parse(struct options *o, int argc, char **argv)
{
    for (int k = 1; k < argc; k++) {
        const char *a = argv[k], *v = k + 1 < argc ? argv[k + 1] : NULL;
        if (strcmp(a, "--verbose") == 0)
            o->verbose = true;
        else if (strcmp(a, "--trace") == 0)
            o->trace = true;
        else if (strcmp(a, "--replay-check") == 0)
            o->replay_check = true;
        else if (strcmp(a, "--broker") == 0)
            o->broker = true;
        else if (strcmp(a, "--groups") == 0)
            o->broker = o->groups = true;
        else if (strcmp(a, "--txns") == 0)
            o->broker = o->txns = true;
        else if (strcmp(a, "--shares") == 0)
            o->shares = true;
        else if (strcmp(a, "--dirs") == 0)
            o->broker = o->several = true;
        else if (strcmp(a, "--follower") == 0)
            o->follower = true;
        else if (strcmp(a, "--cluster") == 0)
            o->cluster = true;
        else if (strcmp(a, "--mirror") == 0)
            o->cluster = o->mirror = true;
        else if (strcmp(a, "--registry") == 0)
            o->cluster = o->registry = true;
        else if (strcmp(a, "--tier") == 0)
            o->tiered = true;
        else if (strcmp(a, "--keep-going") == 0)
            o->keep_going = true;
        else if (strcmp(a, "--quorum") == 0)
            o->quorum = true;
        else if (strcmp(a, "--plots") == 0)
            o->plots = true;
        else if (strcmp(a, "--saturated") == 0)
            o->saturated = true;
        else if (strcmp(a, "--shapes") == 0)
            o->shapes = true;
        else if (strcmp(a, "--latency") == 0)
            o->latency = true;
        else if (strcmp(a, "--maintenance") == 0)
            o->maintenance = true;
        else if (strcmp(a, "--canaries") == 0)
            o->canaries = true;
        else if (v && parse_value(o, a, v))
            k++;
        else
            return false;
    }
    if (o->seconds && (o->replay_check || o->canaries || o->canary != SL_CANARY_NONE))
        return false; // these play a seed more than once
    return o->jobs >= 1 && o->jobs <= MAX_JOBS;
}

// After parse. All arguments but those that choose seeds, jobs, output and canaries.
static void note_form(struct options *o, int argc, char **argv)
{
    for (int k = 1; k < argc; k++) {
        const char *a = argv[k];
        size_t n = strlen(o->form);
        if (!strcmp(a, "--seed") || !strcmp(a, "--seeds") || !strcmp(a, "--jobs") || !strcmp(a, "--rate") ||
            !strcmp(a, "--canary") || !strcmp(a, "--tenth") || !strcmp(a, "--seconds"))
            k++;
        else if (strcmp(a, "--verbose") != 0 && strcmp(a, "--trace") != 0 && strcmp(a, "--keep-going") != 0 &&
                 strcmp(a, "--canaries") != 0)
            snprintf(o->form + n, sizeof(o->form) - n, " %s", a);
    }
}

int main(int argc, char **argv)
{
    struct options o = {.from = 1, .to = 100, .jobs = 1};
    if (!parse(&o, argc, argv))
        return usage();
    note_form(&o, argc, argv);
    if (o.canaries)
        return run_canaries(&o);
    if (o.canary != SL_CANARY_NONE)
        return run_canary(&o, o.canary) ? 0 : 1;
    return run_seeds(&o);
}
