// The sessions that replay a recording, on two clusters or on one.
#include "bench/load/compare/compare_private.h"

#include <math.h>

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

// ---- the ramp -------------------------------------------------------------------------------------------------------
static int keep_step(const struct conduct *c, void *arg)
{
    struct contender *k = arg;
    struct ramp *ramp = &k->result->ramps[k->side];
    if (compare_check_faults(c, arg))
        return 1;
    if (!c->total.ack.count && !c->unacknowledged)
        return compare_fail(k, "no batch was due in the measured time: raise duration.s");
    struct ramp_step step = {
        .scale = c->run->plan->scale,
        .mb_per_s = (double)c->total.acked_bytes / 1e6 / report_seconds(c, true),
        .p50_ms = (double)hist_percentile(&c->total.ack, 50) / 1e3,
        .p99_ms = (double)hist_percentile(&c->total.ack, 99) / 1e3,
        .late_ms = report_was_late(c) ? (double)hist_percentile(&c->total.late, 99) / 1e3 : 0,
        .limited = c->failed[CHECK_CPU][0] != 0,
        .fell_behind = c->unacknowledged || c->unread ||
                       (c->total.skipped + c->drained.skipped && report_replayed(c) < REPLAYED_ENOUGH)};
    ramp_add(ramp, step);
    compare_keep_run(k->result, k->load, k->side, c);
    if (!k->session->config->quiet) {
        struct sbuf text;
        sbuf_init(&text);
        ramp_step_text(ramp, &step, &text);
        load_say("%s: %g times, %.1f MB/s: p99 ms %s", k->label, step.scale, step.mb_per_s, sbuf_cstr(&text));
        sbuf_free(&text);
    }
    return 0;
}

static int run_step(struct contender *k, double scale)
{
    struct plan *plan = plan_copy(k->plan);
    struct target target;
    plan->scale = scale;
    int status = inspect(k, &target);
    if (!status && !has_room(k->session->config->replay, plan, plan->warmup_s + plan->duration_s, &target))
        k->result->ramps[k->side].no_room = true;
    else if (!status)
        status = compare_run_once(k, plan, keep_step);
    plan_free(plan);
    return status;
}

static uint32_t rounds_held(const struct compare_side *side, double bound_ms)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < side->rounds; i++)
        n += side->values[COMPARE_P99_MS][i] <= bound_ms && side->flaws[COMPARE_UNACKNOWLEDGED][i] +
                                                                    side->flaws[COMPARE_UNREAD][i] +
                                                                    side->flaws[COMPARE_HELD_BACK][i] <=
                                                                0;
    return n;
}

// One stall can end a search early. So the verdict comes from new runs, at the scale where the clusters seem to differ.
static int confirm(struct session *s, const struct plan *given)
{
    bool exact;
    double scale = fmax(ramp_result(&s->ramps[0], &exact), ramp_result(&s->ramps[1], &exact));
    if (scale <= 0)
        return 0;
    struct plan *plan = plan_copy(given);
    plan->scale = scale;
    plan->ramp_p99_ms = -1; // no search
    uint32_t load = compare_add(s, "confirmation",
                                "Do the clusters differ at the highest scale that one of them held?", plan);
    plan_free(plan);
    for (const struct contender *k = s->contenders[load]; k < s->contenders[load] + 2; k++) {
        struct target target;
        if (inspect(k, &target))
            return 1;
        if (check_room(s, k, &target)) {
            compare_note(s, 0,
                         "Warning: a verdict would take %u rounds at %g times, and %s has no room for them.",
                         s->rounds, scale, k->label);
            return 0;
        }
    }
    int status = compare_measure(s, load);
    const struct compare_side *sides = s->result.loads[load].sides;
    if (!status)
        compare_note(s, load,
                     "At %g times, A kept up with a p99 under %g ms in %u of %u rounds, and B in %u.", scale,
                     given->ramp_p99_ms, rounds_held(&sides[0], given->ramp_p99_ms), s->rounds,
                     rounds_held(&sides[1], given->ramp_p99_ms));
    return status;
}

int compare_replay_ramp(struct session *s, const struct plan *given)
{
    struct contender *k = s->contenders[0];
    uint32_t sides = compare_sides(&s->result);
    double highest = fmin(k->plan->ramp_to, replay_scale_max(s->config->replay));
    int status = 0;
    for (uint32_t side = 0; side < sides && !status; side++) {
        s->result.ramps[side] =
            (struct ramp){.bound_ms = k->plan->ramp_p99_ms, .first = k->plan->scale, .highest = highest};
        status = compare_run_once(&k[side], k[side].plan, NULL);
    }
    for (uint32_t side = 0; side < sides && !status; side++)
        status = compare_warm(&k[side]);
    // A B, B A, A B, until both are through.
    for (uint32_t i = 0; i < sides * RAMP_STEPS_MAX && !status; i++) {
        uint32_t side = (i + i / 2) % sides;
        double scale = ramp_next(&s->result.ramps[side]);
        status = scale > 0 ? run_step(&k[side], scale) : 0;
    }
    return status || s->config->alone ? status : confirm(s, given);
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
