#include "engine/io/disk.h"

#include "engine/base/backoff.h"
#include "engine/base/canary.h"
#include "engine/base/time_units.h"

#define LOAD(x)     atomic_load_explicit(&(x), memory_order_relaxed)
#define STORE(x, v) atomic_store_explicit(&(x), v, memory_order_relaxed)
#define ADD(x, v)   atomic_fetch_add_explicit(&(x), v, memory_order_relaxed)

// A window ends after WINDOW_NS if it has enough commits for a mean, else after WINDOW_MAX_NS.
static const uint64_t WINDOW_NS = 20 * MS, WINDOW_MAX_NS = 100 * MS;
static const uint64_t COMMITS_NS = 50 * MS;
static const uint64_t SAVED_NS = 2 * MS;     // of a configured rate that was not used
static const uint64_t SPENT_NS = 20 * MS;    // that commits may run ahead of it
static const uint64_t STAGGER_NS = 400 * US; // overlapping commits start about so far apart, at least
static const uint64_t BACKOFF_NS = 50 * MS, BACKOFF_MAX_NS = 10 * SECOND;
static const uint64_t TOLERATED_MAX_NS =
    2 * SECOND; // whatever the budget, only DEPTH_MAX is ahead of a commit
enum {
    TIMES_BUDGET = 5,
    WINDOW_COMMITS = 8,
    FIRST_COMMITS = 16, // of which the fastest is the first estimate of the round trip
    FIRST_WINDOWS = 16, // in which that estimate still rises quickly, and commits do not overlap
    SLOWER_WINDOWS = 3, // from which the disk counts as having become slower; a stall spoils two at most
    IDLE_BYTES_PER_MS = 20 << 10, // background work at its floors stays below this
    OWED_MAX = 2 << 20,           // readers save up no more, and are never further ahead
    DEPTH_IDLE = 2 << 20,         // the least while there are no commits
    DEPTH_MAX = 8 << 20,
    // Volumes reach both limits at once with requests of 16 to 64 KiB. So a request weighs at least this, which is also the least depth.
    KNEE_BYTES = 32 << 10,
};

void disk_init(struct disk *d, uint64_t bytes, uint64_t requests)
{
    *d = (struct disk){.configured = {bytes, requests},
                       .depth = DISK_REQUEST_BYTES,
                       .budget_ns = DISK_BUDGET_US * US,
                       .overlap = 1,
                       .learner.backoff_ns = BACKOFF_NS};
}

void disk_set_budget(struct disk *d, uint64_t ns)
{
    STORE(d->budget_ns, ns);
}

uint64_t disk_tolerated_ns(const struct disk *d)
{
    return SL_MIN(TIMES_BUDGET * LOAD(d->budget_ns), TOLERATED_MAX_NS);
}

// ---- learning -----------------------------------------------------------------------------------------------------------
// What was completed in some time.
struct period {
    struct disk_totals did;
    uint64_t ns;
    uint64_t rate[DISK_UNITS];
    enum disk_unit binding; // the limit that this mix of requests meets first
};

// Since `*was` at `*was_at`; both move on to now.
static struct period period_end(const struct disk *d, uint64_t now, struct disk_totals *was, uint64_t *was_at)
{
    const struct disk_totals t = {.done = {LOAD(d->done[DISK_BYTES]), LOAD(d->done[DISK_REQUESTS])},
                                  .commits = LOAD(d->commits),
                                  .commit_ns = LOAD(d->commit_ns),
                                  .commit_bytes = LOAD(d->commit_bytes),
                                  .direct_ns = LOAD(d->direct_ns),
                                  .background = LOAD(d->background)};
    struct period p = {.did = {.commits = t.commits - was->commits,
                               .commit_ns = t.commit_ns - was->commit_ns,
                               .commit_bytes = t.commit_bytes - was->commit_bytes,
                               .direct_ns = t.direct_ns - was->direct_ns,
                               .background = t.background - was->background},
                       .ns = now - *was_at};
    for (int u = 0; u < DISK_UNITS; u++) {
        p.did.done[u] = t.done[u] - was->done[u];
        p.rate[u] = (uint64_t)((double)p.did.done[u] * (double)SECOND / (double)p.ns);
    }
    p.binding = p.did.done[DISK_BYTES] >= p.did.done[DISK_REQUESTS] * KNEE_BYTES ? DISK_BYTES : DISK_REQUESTS;
    *was = t;
    *was_at = now;
    return p;
}

// Whether no queue explains how long the commits took: there were few bytes, and the disk would have been faster even doing one
// request at a time at its usual speed. Background work does not hide that for long, because a slow disk allows it ever less.
static bool is_slower(const struct period *p, uint64_t usual)
{
    uint64_t other = p->did.done[DISK_BYTES] - SL_MIN(p->did.commit_bytes, p->did.done[DISK_BYTES]);
    return p->did.commit_bytes < p->did.commits * POLICY_SMALL_COMMIT &&
           other < p->ns * IDLE_BYTES_PER_MS / MS &&
           policy_exceeds_serial(SL_MIN(p->did.commit_ns, p->ns), p->did.done[DISK_REQUESTS], usual) &&
           !SL_CANARY(SLOWER_DISK_QUEUES);
}

// Else overlap would stay off just when it helps most.
static void follow_slower(struct disk *d, const struct period *p, uint64_t mean)
{
    struct disk_learner *l = &d->learner;
    uint64_t usual = LOAD(d->usual_ns);
    if (policy_queue(mean, usual) == QUEUE_NONE) {
        l->slower_windows = 0;
        return;
    }
    l->slower_ns = l->slower_windows > 1 ? SL_MIN(l->slower_ns, mean) : mean; // the first one is a mixture
    l->slower_windows += is_slower(p, usual);
    if (l->slower_windows < SLOWER_WINDOWS)
        return;
    l->slower_windows = 0;
    STORE(d->usual_ns, l->slower_ns);
}

// It follows a much faster disk within a few windows. A slightly slower one counts only when nothing but single, small commits was on
// it; at first any small ones do, since a broker may start into its load. So do somewhat larger ones, if the disk is known to carry many
// more bytes. Under load it cannot rise again, so a lucky window must not set it: a disk's jitter would count as delay from then on.
static uint64_t follow_usual(struct disk *d, const struct period *p, uint64_t mean)
{
    uint64_t usual = SL_MAX(LOAD(d->usual_ns), US);
    bool small = !p->did.direct_ns && p->did.commit_bytes < p->did.commits * POLICY_SMALL_COMMIT;
    bool unhindered = !p->did.direct_ns && p->did.commit_bytes < p->did.commits * 2 * POLICY_SMALL_COMMIT &&
                      (double)p->rate[DISK_BYTES] < 0.8 * d->path.capacity;
    bool early = (small || unhindered) && d->learner.samples < FIRST_WINDOWS;
    bool alone = small && !p->did.background && p->did.commit_ns <= p->ns + p->ns / 8;
    d->learner.samples += early;
    if (p->did.commits >= WINDOW_COMMITS && mean + SL_MAX(usual / 3, (uint64_t)POLICY_NOISE_NS) < usual) {
        usual = (usual + mean) / 2;
        // A queue would pass for the new round trip, unless it drains.
        STORE(d->depth_at, d->learner.window_at + WINDOW_NS);
    } else if (mean < usual) {
        // As slowly as it rises, unless it is still a first estimate that a queue may have lengthened.
        bool light = p->did.commits < WINDOW_COMMITS && p->did.commit_ns < p->ns / 4;
        usual -= (usual - mean) / (alone || light || d->learner.samples >= FIRST_WINDOWS ? 16 : 4);
    } else if (early || alone) {
        usual += SL_MIN(mean - usual, usual) / (early ? 2 : 16);
    }
    STORE(d->usual_ns, usual);
    return usual;
}

// A queue's time is shared by the bytes in it, so large commits are not held against background work. A record waits for the commit
// before its own too, so each gets half of the budget. A stall halves the depth once, which a dozen commits undo.
// A quarter of a round trip is within its jitter.
static void follow_budget(struct disk *d, uint64_t took_ns, float share)
{
    double delay = share * (double)(took_ns - SL_MIN(took_ns, LOAD(d->usual_ns))),
           most = (double)SL_MAX(LOAD(d->budget_ns), LOAD(d->usual_ns) / 2) / 2;
    uint64_t depth = LOAD(d->depth);
    SL_ASSERT(share >= 0 && share <= 1 && depth >= KNEE_BYTES && depth <= DEPTH_MAX);
    if (delay > most && !SL_CANARY(BACKGROUND_IN_BURSTS))
        depth -= (uint64_t)((double)depth * SL_MIN(delay / most / 16, 0.5));
    else if (LOAD(d->held))
        depth += depth / 16;
    STORE(d->held, false);
    STORE(d->depth, SL_MIN(SL_MAX(depth, (uint64_t)KNEE_BYTES), (uint64_t)DEPTH_MAX));
}

static bool near_configured(const struct disk *d, const struct period *p, enum disk_unit u)
{
    return policy_is_near_stated(p->rate[u], d->configured[u]);
}

// Overlap shortens the wait for a commit by less than half a round trip, so it must not lengthen the commit by much. A disk that
// does one sync at a time queues in every such window, and is tried ever more rarely. Write-back makes only some windows queue.
static void follow_overlap(struct disk *d, uint64_t now, uint64_t usual, bool queues)
{
    struct disk_learner *l = &d->learner;
    if (LOAD(d->overlap) > 1 && queues) {
        l->overlap_at = now + l->backoff_ns;
        l->backoff_ns = backoff_next(l->backoff_ns, BACKOFF_NS, BACKOFF_MAX_NS);
    } else if (LOAD(d->overlap) > 1) {
        l->backoff_ns = SL_MAX(l->backoff_ns / 2, BACKOFF_NS);
    }
    bool off = queues || now < l->overlap_at || l->samples < FIRST_WINDOWS;
    uint64_t n = off ? 1 : (usual + STAGGER_NS / 4) / STAGGER_NS;
    STORE(d->overlap, (uint32_t)SL_MAX(SL_MIN(n, (uint64_t)DISK_OVERLAP_MAX), 1u));
}

static void look_at_second(struct disk *d, uint64_t now)
{
    struct disk_learner *l = &d->learner;
    struct period p = period_end(d, now, &l->second, &l->second_at);
    bool saturated = policy_is_at_limit(l->slow_ns, p.did.commit_ns + p.did.direct_ns, p.ns);
    l->slow_ns = 0;
    bool stated = near_configured(d, &p, DISK_BYTES) || near_configured(d, &p, DISK_REQUESTS);
    for (enum disk_unit u = 0; u < DISK_UNITS; u++) {
        bool there = stated ? near_configured(d, &p, u) : saturated && u == p.binding;
        STORE(d->reached[u], there ? now + 2 * SECOND : 0);
        if (there)
            STORE(d->limit[u], p.rate[u]);
    }
}

static void look(struct disk *d, uint64_t now)
{
    struct disk_learner *l = &d->learner;
    uint64_t commits = LOAD(d->commits) - l->window.commits;
    if (now < l->window_at + (commits < WINDOW_COMMITS ? WINDOW_MAX_NS : WINDOW_NS) || !commits)
        return;
    struct period p = period_end(d, now, &l->window, &l->window_at);
    uint64_t mean = p.did.commit_ns / p.did.commits;
    follow_slower(d, &p, mean);
    uint64_t usual = follow_usual(d, &p, mean);
    enum disk_queue queue = policy_queue(mean, usual);
    bool slow = queue == QUEUE_SLOW, scarce = near_configured(d, &p, DISK_REQUESTS);
    follow_overlap(d, now, usual, scarce || queue != QUEUE_NONE);
    STORE(d->slow, slow);
    STORE(d->mean_ns, mean);
    l->slow_ns += slow ? p.ns : 0;
    bool waits = policy_commits_wait(p.did.commits, p.did.commit_bytes, p.did.commit_ns, p.ns, slow);
    write_path_observe(&d->path, now, waits ? SL_MIN(p.did.commit_ns, p.ns) : 0,
                       disk_at_limit(d, now, DISK_BYTES));
    if (now >= l->second_at + SECOND)
        look_at_second(d, now);
    STORE(d->look_at, now + WINDOW_NS);
}

// ---- counting -----------------------------------------------------------------------------------------------------------
// Moves a clock on by `ns`, from `from` at the earliest.
static void spend(_Atomic uint64_t *clock, uint64_t now, uint64_t from, uint64_t ns)
{
    uint64_t was = LOAD(*clock);
    while (!atomic_compare_exchange_weak(clock, &was, SL_MIN(SL_MAX(was, from) + ns, now + SPENT_NS)))
        continue;
}

// A small request costs the disk more than its bytes.
static uint64_t weight_of(uint64_t bytes)
{
    return SL_MAX(bytes, (uint64_t)KNEE_BYTES);
}

// An update that races with another may be lost, which changes a floor by one transfer.
static void owe(struct disk *d, int64_t bytes)
{
    int64_t was = LOAD(d->owed), owed = SL_MAX(SL_MIN(was + bytes, (int64_t)OWED_MAX), -(int64_t)OWED_MAX);
    if (owed != was)
        STORE(d->owed, owed);
}

void disk_count_group(struct disk *d, uint64_t bytes, uint64_t records, uint64_t arrived)
{
    write_path_count_group(&d->path, bytes, records);
    write_path_count(&d->path, FLOW_ARRIVED, arrived);
    owe(d, CHASE_FACTOR * (int64_t)records);
}

float disk_begin(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes)
{
    const uint64_t amount[DISK_UNITS] = {bytes, disk_requests_of(bytes)};
    for (enum disk_unit u = 0; u < DISK_UNITS; u++)
        if (d->configured[u])
            spend(&d->clock[u], now, now - SL_MIN(now, SAVED_NS),
                  amount[u] * SECOND / (d->configured[u] - d->configured[u] / 10));
    if (cls == IO_READ)
        owe(d, -(int64_t)bytes);
    ADD(*(cls == IO_COMMIT ? &d->commits_flying : &d->flying), weight_of(bytes));
    uint64_t flying = LOAD(d->flying);
    return (float)flying / (float)(flying + LOAD(d->commits_flying));
}

static void count_done(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes, uint64_t took_ns)
{
    ADD(d->done[DISK_BYTES], bytes);
    ADD(d->done[DISK_REQUESTS], disk_requests_of(bytes));
    bool writes = cls == IO_COMMIT || cls == IO_WRITEBACK;
    write_path_count(&d->path,
                     writes                                 ? FLOW_WRITTEN
                     : cls == IO_READ || cls == IO_CATCH_UP ? FLOW_CHASING
                                                            : FLOW_SPARE,
                     bytes);
    uint64_t flew = ADD(*(cls == IO_COMMIT ? &d->commits_flying : &d->flying), -weight_of(bytes));
    SL_ASSERT(flew >= weight_of(bytes));
    if (cls != IO_COMMIT) {
        ADD(d->background, 1);
        spend(&d->depth_at, now, now - took_ns,
              SL_MIN(took_ns, SECOND) * weight_of(bytes) / disk_depth(d, now));
        return;
    }
    STORE(d->commit_at, now);
    ADD(d->commit_bytes, bytes);
    write_path_count_commit(&d->path, took_ns);
}

void disk_end_direct(struct disk *d, uint64_t now, uint64_t bytes, uint64_t took_ns)
{
    count_done(d, now, IO_COMMIT, bytes, took_ns);
    ADD(d->direct_ns, took_ns);
}

void disk_end(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes, uint64_t took_ns, float share)
{
    count_done(d, now, cls, bytes, took_ns);
    if (cls != IO_COMMIT)
        return;
    ADD(d->commit_ns, took_ns);
    // The first ones may be large, or wait behind the journal's zeros. A full load that follows has no small ones to correct that.
    if (ADD(d->commits, 1) < FIRST_COMMITS)
        STORE(d->usual_ns, SL_MIN(took_ns, LOAD(d->usual_ns) ?: MS));
    follow_budget(d, took_ns, share);
    if (now < LOAD(d->look_at) || atomic_exchange_explicit(&d->looking, true, memory_order_acquire))
        return;
    look(d, now);
    atomic_store_explicit(&d->looking, false, memory_order_release);
}

bool disk_has_commits(const struct disk *d, uint64_t now)
{
    uint64_t at = LOAD(d->commit_at);
    return LOAD(d->commits_flying) || (at && now < at + COMMITS_NS);
}

bool disk_is_slow(const struct disk *d, uint64_t now)
{
    return LOAD(d->slow) && disk_has_commits(d, now);
}

uint64_t disk_depth(const struct disk *d, uint64_t now)
{
    return SL_MAX(LOAD(d->depth), disk_has_commits(d, now) ? 0 : (uint64_t)DEPTH_IDLE);
}

// A configured rate holds without commits too: the next one would pay for an overrun.
uint64_t disk_room_at(struct disk *d, uint64_t now)
{
    uint64_t at = LOAD(d->flying) < disk_depth(d, now) ? LOAD(d->depth_at) : now + SPENT_NS;
    if (at > now)
        STORE(d->held, true);
    return SL_MAX(at, SL_MAX(LOAD(d->clock[DISK_BYTES]), LOAD(d->clock[DISK_REQUESTS])));
}

// Behind long round trips or queues, one read at a time does not outrun the producers. That holds with configured limits too: the debt
// bounds the readers' rate, and other background work waits for what they have spent.
bool disk_owes_readers(const struct disk *d, uint64_t flying)
{
    return LOAD(d->owed) > (int64_t)flying && !SL_CANARY(READER_NOT_OWED);
}

bool disk_owes_much(const struct disk *d)
{
    return LOAD(d->owed) > OWED_MAX / 2 || SL_CANARY(READER_FORCES_DIRECT);
}

uint64_t disk_limit(const struct disk *d, enum disk_unit unit)
{
    return d->configured[unit] ? d->configured[unit] : LOAD(d->limit[unit]);
}

bool disk_at_limit(const struct disk *d, uint64_t now, enum disk_unit unit)
{
    return now < LOAD(d->reached[unit]);
}
