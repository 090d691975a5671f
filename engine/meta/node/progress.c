// Detects at startup that all disks of a node were rolled back together, as by restoring a snapshot of its machine. Nothing on those
// disks is newer, so the evidence has to be in the cluster's metadata: the broker keeps a counter, its *progress*, and its registration
// has a copy.
//
// The broker raises the counter at each start and after appends, makes it durable, and only then *reports* it by registering again
// (lifecycle.c). Reports are rate limited. A start that finds a higher counter in the metadata than on the disk registers as a broker
// that may have lost records.
//
// If the file cannot be written, a warning is logged and the old value stays. If it cannot be read, this start detects no rollback.
//
// <metadata.log.dir>/sluice.progress has the format of Kafka's offset checkpoints, with the one row `progress 0 N`.
#include "engine/meta/node/node_private.h"

#include "engine/base/file_names.h"
#include "engine/log/recover/points.h"
#include "engine/meta/replica_needs.h"

#include <stdio.h>

#define ROW_NAME "progress"
// Caps a value from the file, which may be corrupt.
static const int64_t PROGRESS_MAX = INT64_C(1) << 56;

enum {
    BROKERS_PER_BEAT = 3, // brokers that report in one heartbeat interval; bounds the metadata's growth
    BURST = 8,            // reports that may follow each other sooner, after a quiet time
    PAUSE_MS = 100,       // the least time between such reports
    FOREIGN_MS = 60000,   // between reports to other controllers, which log and publish each one
};

// ---- the file ---------------------------------------------------------------------------------------------
void progress_load(struct node *n)
{
    struct points rows;
    fiber_mutex_init(&n->progress.lock);
    int rc = points_load(&rows, n->m->dir, PROGRESS_FILE);
    // A disk that has an incarnation but no counter is from before the first report, so its progress is 0. An empty disk or a corrupt
    // file proves nothing, and gives -1.
    bool precedes = !rc && !rows.n && !sl_uuid_is_zero(&n->self.id);
    n->progress.found = precedes ? 0 : points_find(&rows, ROW_NAME, 0);
    points_free(&rows);
}

// Reads the metadata's state, because no new image is made for a registration that changes only the progress.
static int64_t registered_progress(const struct node *n)
{
    const struct broker_state *s = state_broker(n->m, n->m->id.node_id);
    return s ? meta_broker_progress(&s->b) : 0;
}

bool progress_went_back(const struct node *n)
{
    const struct progress *x = &n->progress;
    const struct broker_state *s = state_broker(n->m, n->m->id.node_id);
    bool is_this_run = x->sent && s && sl_uuid_eq(&s->b.incarnation, &n->self.id);
    return x->found >= 0 && !is_this_run && registered_progress(n) > x->found && !SL_CANARY(PROGRESS_IGNORED);
}

static int store(const struct node *n, int64_t value)
{
    struct points rows = {0};
    points_set(&rows, ROW_NAME, 0, value);
    return points_write(&rows, n->m->dir, PROGRESS_FILE);
}

// Fiber. Raises the counter and stores it. After a failure the last value still holds; the disk's health is judged elsewhere.
// A start takes an odd value, and keeps it until it is registered. A running broker takes an even value above any that a start could have
// taken meanwhile. So a clone that waits to register, and restarts, never gets ahead of an original that takes writes.
static void raise_counter(struct node *n, bool starts)
{
    struct progress *x = &n->progress;
    fiber_lock(&x->lock);
    int64_t own = SL_MIN(SL_MAX(x->found, x->stored), PROGRESS_MAX), registered = registered_progress(n);
    int64_t last = SL_MAX(own, registered);
    int64_t next = starts ? SL_MAX(own, registered + 1) | 1 : history_next_report(n, last);
    int rc = store(n, next);
    if (rc)
        SL_LOG_EVERY(60000, SL_WARN, "node", "writing %s/" PROGRESS_FILE " failed: %s", n->m->dir,
                     strerror(-rc));
    else
        x->stored = next;
    fiber_unlock(&x->lock);
}

void progress_raise_at_start(struct node *n)
{
    raise_counter(n, true);
}

// ---- while the broker runs --------------------------------------------------------------------------------
bool progress_has_own_controller(const struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    for (const struct meta_broker *c = img->controllers; c < img->controllers + img->controllers_n; c++)
        if (c->id == img->controller_id)
            return meta_broker_progress(c) > 0;
    return false;
}

// Kafka's controllers before 3.7.1 fence a broker that registers again, so they get no reports. Nor is one needed in a cluster of one
// broker, which has no other replica to elect.
static bool can_report(const struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    return node_admitted(n) && img->brokers_n > 1 &&
           (progress_has_own_controller(n) || meta_feature_level(img, "metadata.version") >= MV_AMENDS);
}

// Returns the record bytes that all reactors have appended in this run.
static uint64_t appended_bytes(const struct node *n)
{
    struct reactor_group *g = reactor_get_group(n->m->r);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < reactor_group_size(g); i++) {
        const struct metrics *m = reactor_metrics(reactor_group_get(g, i));
        sum +=
            m ? metrics_value(m, METRIC_JOURNAL_INLINE_BYTES) + metrics_value(m, METRIC_JOURNAL_DIRECT_BYTES)
              : 0;
    }
    return sum;
}

static uint32_t serving_brokers(const struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    uint32_t count = 0;
    for (uint32_t i = 0; i < img->brokers_n; i++)
        count += !img->brokers[i].fenced;
    return count;
}

// Returns the mean time between this broker's reports.
static uint64_t period_ns(const struct node *n)
{
    uint32_t beats = (n->m->image->pub.brokers_n + BROKERS_PER_BEAT - 1) / BROKERS_PER_BEAT;
    uint64_t own = beats * node_setting_ns(n, CFG_BROKER_HEARTBEAT_INTERVAL_MS);
    return progress_has_own_controller(n) ? own : SL_MAX(own, FOREIGN_MS * NODE_MS);
}

// A report is due after appends, within the rate limit. That limit does not apply when another broker was fenced, because this broker may
// then be elected on the strength of its disk alone.
bool progress_is_due(const struct node *n)
{
    const struct progress *x = &n->progress;
    return can_report(n) && appended_bytes(n) != x->appended && !SL_CANARY(PROGRESS_NOT_PERIODIC) &&
           (x->paid_until <= reactor_now(n->m->r) + BURST * period_ns(n) || serving_brokers(n) < x->serving);
}

// Raises the counter, and has the heartbeat loop report it. This is a fiber of its own, because heartbeats must not wait for the disk.
void progress_fiber(void *node)
{
    struct node *n = node;
    struct progress *x = &n->progress;
    while (!node_leaving(n)) {
        uint32_t serving = serving_brokers(n);
        bool is_due = progress_is_due(n), is_urgent = serving < x->serving;
        x->serving = serving;
        if (!is_due && !(is_urgent && x->sent < x->stored)) {
            fiber_cond_wait(&n->changed, UINT64_MAX);
            continue;
        }
        if (is_due) {
            x->appended = appended_bytes(n);
            x->paid_until = SL_MAX(x->paid_until, reactor_now(n->m->r)) + period_ns(n);
            raise_counter(n, false);
        }
        x->urgent = is_urgent ? x->stored : x->urgent;
        n->beat_due = true;
        fiber_cond_broadcast(&n->changed);
        node_pause(n, PAUSE_MS);
    }
    fiber_wait_done(&n->fibers);
}

void progress_raise_at_stop(struct node *n)
{
    if (can_report(n) && appended_bytes(n) != n->progress.appended && !SL_CANARY(PROGRESS_NOT_AT_STOP))
        raise_counter(n, false);
}

bool progress_is_unreported(const struct node *n)
{
    return n->progress.stored > n->progress.reported && can_report(n);
}
