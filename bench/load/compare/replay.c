// The sessions that replay a recording, on two clusters or on one.
#include "bench/load/compare/compare_private.h"

#include "bench/load/load.h"
#include "bench/load/replay/replay.h"
#include "bench/load/replay/target.h"

static int inspect(const struct contender *k, struct target *out)
{
    char err[1024];
    return target_inspect(k->plan, k->security, out, err, sizeof(err)) ? compare_fail(k, err) : 0;
}

// ---- before the first run -------------------------------------------------------------------------------------------
static bool has_room(const struct replay *replay, const struct plan *plan, double seconds,
                     const struct target *t)
{
    return target_has_room(t, replay_bytes(replay, plan, seconds),
                           replay_partition_bytes(replay, plan, seconds));
}

// Of a ramp only the first step is known.
static int check_room(const struct session *s, const struct contender *k, const struct target *t)
{
    const struct replay *replay = s->config->replay;
    bool ramp = plan_is_scale_ramp(k->plan);
    double runs = ramp ? 1 : s->rounds;
    double seconds = s->config->warm_s + runs * (k->plan->warmup_s + k->plan->duration_s);
    double bytes = replay_bytes(replay, k->plan, seconds),
           partition = replay_partition_bytes(replay, k->plan, seconds);
    const char *when = ramp ? " up to the ramp's first step" : "";
    bool fits = has_room(replay, k->plan, seconds, t);
    if (t->free_bytes < 0)
        load_say("warning: %s does not report its free space (DescribeLogDirs): check that it has room for "
                 "%.3f GB%s",
                 k->label, bytes / 1e9, when);
    else if (!s->config->quiet || !fits)
        load_say(
            "%s: the replay writes %.3f GB%s, about %.3f GB to one broker, and the fullest has %.3f GB free",
            k->label, bytes / 1e9, when, target_broker_bytes(t, bytes, partition) / 1e9, t->free_bytes / 1e9);
    if (!fits)
        load_say("that could fill its disks (one partition gets %.3f GB, and one log directory has %.3f GB "
                 "free): lower duration.s, "
                 "--rounds, scale or share",
                 partition / 1e9, t->dir_free_bytes / 1e9);
    return !fits;
}

static double unit_mb_per_s(const struct replay *replay, const struct plan *plan)
{
    double bytes = 0;
    for (uint32_t i = 0; i < replay->topics_n; i++)
        bytes += (double)replay->topics[i].bytes;
    return bytes * plan->speed / 1e3 / replay->file->length_ms;
}

int compare_replay_admit(struct session *s)
{
    struct replay *replay = s->config->replay;
    struct contender *k = s->contenders[0];
    struct target targets[2];
    for (uint32_t side = 0; side < compare_sides(&s->result); side++) {
        if (inspect(&k[side], &targets[side]))
            return 1;
        if (targets[side].cluster && targets[side].cluster == replay->file->cluster &&
            !s->config->same_cluster) {
            load_say("%s is the cluster that was recorded, and a replay could overload it: name another one, "
                     "or add --same-cluster",
                     k[side].label);
            return 1;
        }
        replay->brokers = SL_MIN(replay->brokers, targets[side].brokers); // both get the same topics
    }
    for (uint32_t side = 0; side < compare_sides(&s->result); side++)
        if (check_room(s, &k[side], &targets[side]))
            return 1;
    replay_compress(replay, k->plan);
    s->result.unit = replay_unit(replay, k->plan);
    compare_note(s, COMPARE_WHOLE, "A scale of 1 is %s: %.3g MB/s on average.", s->result.unit,
                 unit_mb_per_s(replay, k->plan));
    replay_notes(replay, k->plan, &s->result.notes);
    return 0;
}

// ---- one cluster ----------------------------------------------------------------------------------------------------
static int report_alone(const struct conduct *c, void *arg)
{
    const struct contender *k = arg;
    return load_interrupted() ? 1 : compare_report_run(k->session->config, c, sbuf_cstr(&k->result->notes));
}

int compare_replay_alone(struct session *s)
{
    return compare_run_once(&s->contenders[0][0], s->contenders[0][0].plan, report_alone);
}
