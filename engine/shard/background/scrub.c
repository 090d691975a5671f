// A shard's *scrubber* reads all its logs in the background, to find corruption before a consumer does. scrub.h has the schedule.
//
// A *pass* begins with a plan: the shard's partitions in a fixed order, each with its *cost*, about the bytes to read. A timer decides
// when the next *step* is due, and a short-lived fiber takes it: it checks one piece of one log. The pause after a step is proportional
// to its cost. The *mark* is the position in the pass. It is saved to a file now and then, so that a restart continues there.
//
// A corrupt segment is reported for repair, and the pass goes on. A step that fails is retried for about a minute, and then its partition
// is left to the next pass. If the mark's file is missing or corrupt at startup, the pass starts over. EIO on writing that file takes the
// directory offline.
#include "engine/shard/background/scrub.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/base/time_units.h"
#include "engine/io/expiry_clock.h"
#include "engine/log/scrub/scrub.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdio.h>

// Fractions of sluice.scrub.interval.ms: how often a pass begins, when it should be done, how long it takes on an idle disk, and how
// long at the highest rate.
static const double PASS_EVERY = 0.5, PASS_DUE = 0.45, PASS_IDLE = 0.125, PASS_FASTEST = 0.0625;
enum {
    INTERVAL_MIN_MS = 100,
    LOOK_MS = 5000,  // the setting is read at least this often
    SAVE_MS = 60000, // the longest pause between two saves of a changed mark
    RETRY_MS = 100,
    RETRIES = 600, // of one step, before its partition is left to the next pass
    // A commit may queue behind a read. So beside commits reads are small, unless that would take too many of the disk's IOPS.
    SMALL_READ = 64 << 10,
    SMALL_READS_PER_SECOND = 100,
};

// One partition of a pass.
struct planned {
    struct part_key key;
    int64_t end;   // its log end offset when the pass was planned
    uint64_t cost; // bytes that are left
};

struct scrubber {
    struct shard *s;
    struct timer timer;
    bool working;        // its fiber runs
    int64_t interval_ms; // sluice.scrub.interval.ms; 0: scrubbing is off
    struct scrub_mark mark;
    bool unsaved, progressed; // since the last save: the mark has changed; a step was taken
    uint64_t saved_at;        // ns of the reactor's clock, like step_at
    // The current pass; NULL between passes.
    struct planned *plan;
    uint32_t plan_n, next;       // `next` is the index of the partition in progress
    struct log_scrub *log;       // the state of checking plan[next]; NULL until that has begun
    uint64_t total, remaining;   // the cost of the whole pass, and of its rest, in bytes
    uint64_t step_at, step_cost; // when the last step began, and its cost
    uint32_t retries;            // failures of the current step
};

// Returns the ms since a stored time. A time in the future is lowered to now: a wall clock that was set back must not postpone the
// pass.
static int64_t ms_since(const struct scrubber *x, int64_t *wall_ms)
{
    *wall_ms = SL_MIN(*wall_ms, expiry_stamp_ms(x->s->r));
    return expiry_stamp_ms(x->s->r) - *wall_ms;
}

// For how long data has certainly gone unchecked. A jump of the wall clock does not count until the expiry clock has accepted it.
static int64_t unchecked_ms(struct scrubber *x)
{
    int64_t earliest = expiry_now_ms(x->s->r), doubt = earliest ? expiry_stamp_ms(x->s->r) - earliest : 0;
    return SL_MAX(ms_since(x, &x->mark.covered_ms) - doubt, INT64_C(0));
}

// Sets the metrics. A reactor's shards, its *row*, share them, so this adds up all of those.
static void publish(const struct shard *s)
{
    struct metrics *m = reactor_metrics(s->r);
    uint64_t total = 0, remaining = 0, age_ms = 0;
    bool overdue = false;
    if (!m)
        return;
    for (uint32_t i = 0; i < s->row->n; i++) {
        struct scrubber *x = s->row->shards[i]->scrubber;
        if (!x || !x->interval_ms || x->s->env.failed)
            continue;
        int64_t age = unchecked_ms(x);
        total += x->total;
        remaining += x->remaining;
        age_ms = SL_MAX(age_ms, (uint64_t)age);
        overdue |= age > x->interval_ms;
    }
    metric_set(m, METRIC_SCRUB_PASS_BYTES, total);
    metric_set(m, METRIC_SCRUB_REMAINING, remaining);
    metric_set(m, METRIC_SCRUB_AGE, age_ms / 1000);
    metric_set(m, METRIC_SCRUB_OVERDUE, overdue);
}

// ---- the file -----------------------------------------------------------------------------------------------------------------
static io_file open_file(const struct shard *s, uint32_t flags)
{
    char path[SL_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/" SCRUB_FILE, s->cfg.dir);
    return fio_open(path, flags, 0644);
}

static void load(struct scrubber *x)
{
    const struct shard *s = x->s;
    const size_t most = (size_t)REACTOR_MAX * SCRUB_SLOT;
    struct scrub_mark found;
    io_file f = SL_CANARY(SCRUB_FORGETS) ? -ENOENT : open_file(s, IO_RDONLY);
    if (f < 0)
        return;
    uint8_t *p = must_have(malloc(most));
    int n = fio_read_once(f, p, most, 0);
    if (n > 0 && scrub_file_resume(p, (size_t)n, s->cfg.shard, s->cfg.shards, &found))
        x->mark = found;
    free(p);
    (void)fio_close(f);
}

// Errors other than EIO, such as a full disk, are ignored: the next start then only repeats some reads.
static void save(struct scrubber *x)
{
    struct shard *s = x->s;
    uint8_t slot[SCRUB_SLOT];
    scrub_file_encode(&x->mark, slot);
    x->unsaved = x->progressed = false;
    x->saved_at = reactor_now(s->r);
    io_file f = shard_failure(s) ? -ECANCELED : open_file(s, IO_RDWR | IO_CREATE);
    if (f < 0)
        return;
    int rc = fio_write(f, slot, sizeof(slot), (uint64_t)s->cfg.shard * SCRUB_SLOT, 0);
    (void)fio_close(f);
    if (rc == -EIO)
        background_fail(s, "writing " SCRUB_FILE, rc);
}

static bool save_is_due(const struct scrubber *x)
{
    if (x->s->stopping)
        return x->progressed;
    uint64_t pause = (uint64_t)SL_MIN(x->interval_ms / 64, (int64_t)SAVE_MS) * MS;
    return x->unsaved && x->interval_ms && reactor_now(x->s->r) >= x->saved_at + SL_MAX(pause, 1000 * MS);
}

// ---- a pass -------------------------------------------------------------------------------------------------------------------
static int by_key(const void *a, const void *b)
{
    const struct part_key *x = a, *y = b;
    return scrub_order(&x->topic_id, x->partition, &y->topic_id, y->partition);
}

static int compare_with_mark(const struct scrubber *x, const struct part_key *key)
{
    return scrub_order(&key->topic_id, key->partition, &x->mark.topic_id, x->mark.partition);
}

// Moves the mark to plan[next], or ends the pass.
static void mark_next(struct scrubber *x)
{
    x->unsaved = true;
    if (x->next == x->plan_n) {
        SL_ASSERT(!x->remaining);
        free(x->plan);
        x->plan = NULL;
        x->mark.complete = true;
        x->mark.covered_ms = x->mark.began_ms;
        reactor_count(x->s->r, METRIC_SCRUB_PASSES, 1);
    } else if (compare_with_mark(x, &x->plan[x->next].key)) {
        x->mark.topic_id = x->plan[x->next].key.topic_id;
        x->mark.partition = x->plan[x->next].key.partition;
        x->mark.at = (struct scrub_position){0};
    }
}

// Begins a pass, or goes on with that of the previous run.
static void plan_pass(struct scrubber *x)
{
    struct shard *s = x->s;
    if (x->mark.complete)
        x->mark = (struct scrub_mark){
            .shards = s->cfg.shards, .began_ms = expiry_stamp_ms(s->r), .covered_ms = x->mark.covered_ms};
    x->plan = must_calloc(HASH_COUNT(s->parts), sizeof(*x->plan));
    x->plan_n = x->next = 0;
    x->total = x->remaining = 0;
    for (const struct part *p = s->parts; p; p = p->hh.next) {
        struct log_ends ends;
        int order = compare_with_mark(x, &p->key);
        uint64_t cost = log_scrub_cost(p->log, &(struct scrub_position){0});
        x->total += cost;
        if (order < 0)
            continue;
        if (!order)
            cost = log_scrub_cost(p->log, &x->mark.at);
        log_get_ends(p->log, &ends);
        x->plan[x->plan_n++] = (struct planned){.key = p->key, .end = ends.appended_end, .cost = cost};
        x->remaining += cost;
    }
    sl_sort(x->plan, x->plan_n, sizeof(*x->plan), by_key);
    x->step_at = reactor_now(s->r);
    // A late pass takes its first step at once. Otherwise a broker that always restarts within one pause would never take a step.
    bool late = (double)ms_since(x, &x->mark.began_ms) >= PASS_DUE * (double)x->interval_ms;
    x->step_cost = late ? 0 : SCRUB_FILES_COST;
    mark_next(x);
}

// ---- pacing -------------------------------------------------------------------------------------------------------------------
static bool disk_is_idle(const struct shard *s)
{
    for (enum io_class c = 0; c < IO_CLASSES; c++)
        if (s->env.sched.queues[c].transfers)
            return false;
    return !disk_has_commits(s->env.sched.disk, reactor_now(s->r));
}

// The pause between two steps, in ms for each byte that the earlier one has cost.
static double pace(struct scrubber *x, bool idle)
{
    double interval = (double)x->interval_ms, even = interval / (double)x->total;
    double since_step = (double)(reactor_now(x->s->r) - x->step_at) / (double)MS;
    double left = PASS_DUE * interval - (double)ms_since(x, &x->mark.began_ms) + since_step;
    double slowest = SL_MAX(left / (double)(x->remaining + x->step_cost + 1), PASS_FASTEST * even);
    return idle ? SL_MIN(slowest, PASS_IDLE * even) : slowest;
}

static uint64_t pause_ns(struct scrubber *x, bool idle)
{
    return (uint64_t)(SL_MIN(pace(x, idle) * (double)x->step_cost, (double)x->interval_ms) * (double)MS);
}

// Returns when the next step or pass is due, or when to check whether the disk has become idle. UINT64_MAX: never.
static uint64_t due_at(struct scrubber *x)
{
    uint64_t now = reactor_now(x->s->r);
    if (!x->interval_ms || x->s->stopping || x->s->env.failed)
        return UINT64_MAX;
    if (!x->plan) {
        int64_t wait_ms = (int64_t)(PASS_EVERY * (double)x->interval_ms) - ms_since(x, &x->mark.began_ms);
        return x->mark.complete && wait_ms > 0 ? now + (uint64_t)wait_ms * MS : now;
    }
    if (x->retries)
        return x->step_at + RETRY_MS * MS;
    if (disk_is_idle(x->s))
        return x->step_at + pause_ns(x, true);
    return SL_MIN(x->step_at + pause_ns(x, false), now + SL_MAX(pause_ns(x, true), RETRY_MS * MS));
}

static uint32_t read_bytes(struct scrubber *x)
{
    bool few = pace(x, false) * SMALL_READ * SMALL_READS_PER_SECOND >= 1000;
    return few && !disk_is_idle(x->s) ? SMALL_READ : DISK_REQUEST_BYTES;
}

// ---- steps --------------------------------------------------------------------------------------------------------------------
// Returns whether the partition is done.
static bool step_in_part(struct scrubber *x, struct part *p)
{
    struct scrub_step step;
    if (!x->log)
        x->log = log_scrub_begin(&x->mark.at, x->plan[x->next].end);
    int rc = part_is_frozen(p) ? -ECANCELED : log_scrub_step(p->log, x->log, read_bytes(x), &step);
    if (rc && ++x->retries < RETRIES)
        return false;
    x->retries = 0;
    if (rc) {
        sl_log(SL_WARN, "scrub", "a partition is left to the next pass partition=%s-%d error=%s",
               log_topic(p->log), p->key.partition, strerror(-rc));
        return true;
    }
    if (step.found) {
        reactor_count(x->s->r, METRIC_SCRUB_FOUND_SEGMENT, 1);
        damage_report(p, &step.damage);
    }
    x->mark.at = step.at;
    x->step_cost = step.cost;
    return step.done;
}

static void take_step(struct scrubber *x)
{
    struct planned *item = &x->plan[x->next];
    struct part *p = shard_take_part(x->s, &item->key);
    x->step_at = reactor_now(x->s->r);
    x->step_cost = 0;
    bool done = !p || step_in_part(x, p);
    if (p)
        shard_part_unref(p);
    uint64_t spent = done ? item->cost : SL_MIN(item->cost, x->step_cost);
    item->cost -= spent;
    x->remaining -= spent;
    x->unsaved = x->progressed = true;
    if (!done)
        return;
    free(x->log);
    x->log = NULL;
    x->retries = 0;
    x->next++;
    mark_next(x);
}

static void arm(struct scrubber *x)
{
    struct shard *s = x->s;
    publish(s);
    if (!s->stopping && !s->env.failed)
        timer_set(s->r, &x->timer, SL_MIN(due_at(x), reactor_now(s->r) + LOOK_MS * MS));
}

static void work_fiber(void *arg)
{
    struct scrubber *x = arg;
    if (due_at(x) <= reactor_now(x->s->r))
        (x->plan ? take_step : plan_pass)(x);
    if (save_is_due(x))
        save(x);
    x->working = false;
    arm(x);
    shard_fiber_ends(x->s);
}

static void spawn(struct scrubber *x, fiber_fn fn)
{
    SL_ASSERT(!x->working);
    x->working = true;
    shard_spawn(x->s, fn, x);
}

static void read_setting(struct scrubber *x)
{
    int64_t ms = x->s->cfg.scrub_interval_ms(x->s->ready_arg, x->s->r);
    x->interval_ms = ms ? SL_MAX(ms, (int64_t)INTERVAL_MIN_MS) : 0;
}

static void on_timer(struct timer *t)
{
    struct scrubber *x = SL_CONTAINER_OF(t, struct scrubber, timer);
    read_setting(x);
    if (due_at(x) <= reactor_now(x->s->r) || save_is_due(x))
        spawn(x, work_fiber);
    else
        arm(x);
}

// ---- start and stop -----------------------------------------------------------------------------------------------------------
static void first_fiber(void *arg)
{
    load(arg);
    read_setting(arg);
    work_fiber(arg);
}

void scrub_start(struct shard *s)
{
    if (!s->cfg.scrub_interval_ms || s->stopping)
        return;
    struct scrubber *x = s->scrubber = must_calloc(1, sizeof(*x));
    int64_t now_ms = expiry_stamp_ms(s->r);
    x->s = s;
    x->mark = (struct scrub_mark){.shards = s->cfg.shards, .began_ms = now_ms, .covered_ms = now_ms};
    x->saved_at = reactor_now(s->r);
    timer_init(&x->timer, on_timer);
    spawn(x, first_fiber);
}

void scrub_stop(struct shard *s)
{
    struct scrubber *x = s->scrubber;
    if (!x)
        return;
    timer_cancel(s->r, &x->timer);
    if (!x->working && save_is_due(x))
        spawn(x, work_fiber);
}

void scrub_destroy(struct shard *s)
{
    if (!s->scrubber)
        return;
    free(s->scrubber->plan);
    free(s->scrubber->log);
    free(s->scrubber);
}
