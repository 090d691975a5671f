#include "engine/io/disk.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"

#define LOAD(x)     atomic_load_explicit(&(x), memory_order_relaxed)
#define STORE(x, v) atomic_store_explicit(&(x), v, memory_order_relaxed)
#define ADD(x, v)   atomic_fetch_add_explicit(&(x), v, memory_order_relaxed)

// A window ends after WINDOW_NS if it has enough commits for a mean, else after WINDOW_MAX_NS.
static const uint64_t WINDOW_NS = 20 * MS, WINDOW_MAX_NS = 100 * MS;
static const uint64_t COMMITS_NS = 50 * MS;
static const uint64_t SAVED_NS = 2 * MS;  // of the allowed rate that was not used
static const uint64_t SPENT_NS = 20 * MS; // that commits may run ahead of it
static const uint64_t REST_NS = 5 * SECOND;
static const uint64_t NOISE_NS = 200 * US;
static const uint64_t INTERVAL_NS = 600 * US, INTERVAL_MAX_NS = 1 * MS;
static const uint64_t STAGGER_NS = 400 * US; // overlapping commits start about so far apart, at least
static const uint64_t BACKOFF_NS = 50 * MS, BACKOFF_MAX_NS = 10 * SECOND;
static const uint64_t ALLOWED_MIN[DISK_UNITS] = {4 << 20, 100};
enum {
    WINDOW_COMMITS = 8,
    FIRST_SAMPLES = 16, // windows in which the round trip is still being found
    SLOWER_WINDOWS = 3, // from which the disk counts as having become slower; a stall spoils two at most
    SMALL_COMMIT = 64 << 10,
    IDLE_BYTES_PER_MS = 20 << 10, // background work at its floors stays below this
    OWED_MAX = 2 << 20,           // a class saves up no more, and is never further ahead
    // Volumes reach both limits at once with requests of 16 to 64 KiB.
    KNEE_BYTES = 32 << 10,
};

void disk_init(struct disk *d, uint64_t bytes, uint64_t requests)
{
    *d = (struct disk){.configured = {bytes, requests},
                       .allowed = {bytes - bytes / 10, requests - requests / 10},
                       .interval_ns = INTERVAL_NS,
                       .overlap = 1,
                       .learner.backoff_ns = BACKOFF_NS};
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
    return p->did.commit_bytes < p->did.commits * SMALL_COMMIT && other < p->ns * IDLE_BYTES_PER_MS / MS &&
           SL_MIN(p->did.commit_ns, p->ns) > p->did.done[DISK_REQUESTS] * (usual + usual / 2 + NOISE_NS) &&
           !SL_CANARY(SLOWER_DISK_QUEUES);
}

// Else overlap would stay off just when it helps most. The rates that were allowed meanwhile came from a queue that did not exist.
static void follow_slower(struct disk *d, const struct period *p, uint64_t mean)
{
    struct disk_learner *l = &d->learner;
    uint64_t usual = LOAD(d->usual_ns);
    if (mean <= usual + usual / 2) {
        l->slower_windows = 0;
        return;
    }
    l->slower_ns = l->slower_windows > 1 ? SL_MIN(l->slower_ns, mean) : mean; // the first one is a mixture
    l->slower_windows += is_slower(p, usual);
    if (l->slower_windows < SLOWER_WINDOWS)
        return;
    l->slower_windows = 0;
    STORE(d->usual_ns, l->slower_ns);
    for (enum disk_unit u = 0; u < DISK_UNITS; u++)
        if (!d->configured[u])
            STORE(d->allowed[u], 0);
}

// It follows a faster disk at once. A slightly slower one counts only when nothing but single, small commits was on it; at first any small
// ones do, since a broker may start into its load. So do somewhat larger ones, if the disk is known to carry many more bytes.
static uint64_t follow_usual(struct disk *d, const struct period *p, uint64_t mean)
{
    uint64_t usual = SL_MAX(LOAD(d->usual_ns), US);
    bool small = !p->did.direct_ns && p->did.commit_bytes < p->did.commits * SMALL_COMMIT;
    bool unhindered = !p->did.direct_ns && p->did.commit_bytes < p->did.commits * 2 * SMALL_COMMIT &&
                      (double)p->rate[DISK_BYTES] < 0.8 * d->path.capacity;
    bool early = (small || unhindered) && d->learner.samples < FIRST_SAMPLES;
    bool alone = small && !p->did.background && p->did.commit_ns <= p->ns + p->ns / 8;
    d->learner.samples += early;
    if (mean < usual)
        usual -= (usual - mean) / 4;
    else if (early || alone)
        usual += SL_MIN(mean - usual, usual) / (early ? 2 : 64);
    STORE(d->usual_ns, usual);
    return usual;
}

// Commits queue whenever the rate is probed, so after a queue it rests below the limit for a while. A queue during that rest had
// another cause. No rest follows then, or the stalls of a noisy disk would lower the rate step by step.
static void follow_allowed(struct disk *d, uint64_t now, const struct period *p, bool slow)
{
    struct disk_learner *l = &d->learner;
    bool held = atomic_exchange_explicit(&d->held, false, memory_order_relaxed);
    if (p->ns > 2 * WINDOW_MAX_NS || p->did.commits < 2) // its rate says nothing of the moment of a commit
        return;
    bool begins = slow && !LOAD(d->slow);
    if (begins)
        l->rest_until = now < l->rest_until ? 0 : now + REST_NS;
    for (enum disk_unit u = 0; u < DISK_UNITS; u++) {
        uint64_t allowed = LOAD(d->allowed[u]);
        if (d->configured[u])
            continue;
        bool falls = slow && u == p->binding && p->did.background;
        bool rises = held && (now >= l->rest_until || allowed < l->rest[u]);
        if (falls)
            allowed = SL_MAX((allowed ? SL_MIN(allowed, p->rate[u]) : p->rate[u]) / 8 * 7, ALLOWED_MIN[u]);
        else if (!slow && allowed)
            allowed = SL_MAX(allowed + (rises ? allowed / 100 : 0), p->rate[u] / 8 * 7);
        if (begins)
            l->rest[u] = falls ? allowed : UINT64_MAX;
        STORE(d->allowed[u], allowed);
    }
}

static bool near_configured(const struct disk *d, const struct period *p, enum disk_unit u)
{
    return d->configured[u] && p->rate[u] >= d->configured[u] - d->configured[u] / 8;
}

// Overlap shortens the wait for a commit by less than half a round trip, so it must not lengthen the commit by much. A disk that
// does one sync at a time queues in every such window, and is tried ever more rarely. Write-back makes only some windows queue.
static void follow_overlap(struct disk *d, uint64_t now, uint64_t usual, bool queues)
{
    struct disk_learner *l = &d->learner;
    if (LOAD(d->overlap) > 1 && queues) {
        l->overlap_at = now + l->backoff_ns;
        l->backoff_ns = SL_MIN(2 * l->backoff_ns, BACKOFF_MAX_NS);
    } else if (LOAD(d->overlap) > 1) {
        l->backoff_ns = SL_MAX(l->backoff_ns / 2, BACKOFF_NS);
    }
    bool off = queues || now < l->overlap_at || l->samples < FIRST_SAMPLES;
    uint64_t n = off ? 1 : (usual + STAGGER_NS / 4) / STAGGER_NS;
    STORE(d->overlap, (uint32_t)SL_MAX(SL_MIN(n, (uint64_t)DISK_OVERLAP_MAX), 1u));
}

static void look_at_second(struct disk *d, uint64_t now)
{
    struct disk_learner *l = &d->learner;
    struct period p = period_end(d, now, &l->second, &l->second_at);
    bool saturated = l->slow_ns >= p.ns / 4 * 3 && p.did.commit_ns + p.did.direct_ns >= p.ns / 4 * 3;
    l->slow_ns = 0;
    bool stated = near_configured(d, &p, DISK_BYTES) || near_configured(d, &p, DISK_REQUESTS);
    for (enum disk_unit u = 0; u < DISK_UNITS; u++) {
        bool there = stated ? near_configured(d, &p, u) : saturated && u == p.binding;
        STORE(d->reached[u], there ? now + 2 * SECOND : 0);
        if (there)
            STORE(d->limit[u], p.rate[u]);
    }
}

// Large commits, one after the other. They need not look slow: if the load has no others, `usual` includes the time of their bytes.
static bool waits_for_bytes(const struct period *p)
{
    return p->did.commit_bytes >= p->did.commits * 2 * SMALL_COMMIT && p->did.commit_ns >= p->ns - p->ns / 8;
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
    bool slow = mean > 2 * usual + NOISE_NS, scarce = near_configured(d, &p, DISK_REQUESTS);
    uint64_t interval = LOAD(d->interval_ns);
    interval = slow || scarce ? interval + interval / 8 : interval - interval / 16;
    STORE(d->interval_ns, SL_MAX(SL_MIN(interval, INTERVAL_MAX_NS), INTERVAL_NS));
    // On a disk that has become much faster a queue looks like the new round trip, until it has drained once.
    follow_allowed(d, now, &p, slow || 2 * mean + NOISE_NS < usual);
    follow_overlap(d, now, usual, scarce || mean > usual + usual / 2);
    STORE(d->slow, slow);
    l->slow_ns += slow ? p.ns : 0;
    write_path_observe(&d->path, now, slow || waits_for_bytes(&p) ? SL_MIN(p.did.commit_ns, p.ns) : 0,
                       disk_at_limit(d, now, DISK_BYTES));
    STORE(d->capacity, (uint64_t)SL_MAX(d->path.capacity, 0.0));
    if (now >= l->second_at + SECOND)
        look_at_second(d, now);
    STORE(d->look_at, now + WINDOW_NS);
}

// ---- counting -----------------------------------------------------------------------------------------------------------
static void spend(struct disk *d, uint64_t now, enum disk_unit u, uint64_t amount)
{
    uint64_t allowed = LOAD(d->allowed[u]), clock = LOAD(d->clock[u]), next;
    if (!allowed)
        return;
    do
        next = SL_MIN(SL_MAX(clock + SAVED_NS, now) - SAVED_NS + amount * SECOND / allowed, now + SPENT_NS);
    while (!atomic_compare_exchange_weak_explicit(&d->clock[u], &clock, next, memory_order_relaxed,
                                                  memory_order_relaxed));
}

// An update that races with another may be lost, which changes a floor by one transfer.
static void owe(struct disk *d, enum io_class cls, int64_t bytes)
{
    int64_t was = LOAD(d->owed[cls]),
            owed = SL_MAX(SL_MIN(was + bytes, (int64_t)OWED_MAX), -(int64_t)OWED_MAX);
    if (owed != was)
        STORE(d->owed[cls], owed);
}

void disk_count_group(struct disk *d, uint64_t bytes, uint64_t records, uint64_t arrived)
{
    write_path_count_group(&d->path, bytes, records);
    write_path_count(&d->path, FLOW_ARRIVED, arrived);
    for (enum io_class cls = IO_READ; disk_class_chases(cls); cls++)
        owe(d, cls, CHASE_FACTOR * (int64_t)records);
}

void disk_begin(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes)
{
    if (disk_class_chases(cls))
        owe(d, cls, -(int64_t)bytes);
    if (cls == IO_COMMIT)
        ADD(d->committing, 1);
    spend(d, now, DISK_BYTES, bytes);
    spend(d, now, DISK_REQUESTS, disk_requests_of(bytes));
}

static void count_done(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes, uint64_t took_ns)
{
    ADD(d->done[DISK_BYTES], bytes);
    ADD(d->done[DISK_REQUESTS], disk_requests_of(bytes));
    bool writes = cls == IO_COMMIT || cls == IO_WRITEBACK;
    write_path_count(&d->path,
                     writes                   ? FLOW_WRITTEN
                     : disk_class_chases(cls) ? FLOW_CHASING
                                              : FLOW_SPARE,
                     bytes);
    if (cls != IO_COMMIT) {
        ADD(d->background, 1);
        return;
    }
    STORE(d->commit_at, now);
    ADD(d->committing, -1u);
    ADD(d->commit_bytes, bytes);
    write_path_count_commit(&d->path, took_ns);
}

void disk_end_direct(struct disk *d, uint64_t now, uint64_t bytes, uint64_t took_ns)
{
    count_done(d, now, IO_COMMIT, bytes, took_ns);
    ADD(d->direct_ns, took_ns);
}

void disk_end(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes, uint64_t took_ns)
{
    count_done(d, now, cls, bytes, took_ns);
    if (cls != IO_COMMIT)
        return;
    ADD(d->commit_ns, took_ns);
    if (ADD(d->commits, 1) == 0) // it may be a large one, or have waited
        STORE(d->usual_ns, SL_MIN(took_ns, 1 * MS));
    if (now < LOAD(d->look_at) || atomic_exchange_explicit(&d->looking, true, memory_order_acquire))
        return;
    look(d, now);
    atomic_store_explicit(&d->looking, false, memory_order_release);
}

bool disk_has_commits(const struct disk *d, uint64_t now)
{
    uint64_t at = LOAD(d->commit_at);
    return LOAD(d->committing) || (at && now < at + COMMITS_NS);
}

bool disk_is_slow(const struct disk *d, uint64_t now)
{
    return LOAD(d->slow) && disk_has_commits(d, now);
}

// A learned rate only protects commits. A configured one holds without them too: the next commit would pay for an overrun.
uint64_t disk_room_at(struct disk *d, uint64_t now)
{
    uint64_t at = 0;
    for (enum disk_unit u = 0; u < DISK_UNITS; u++)
        if (d->configured[u] || disk_has_commits(d, now))
            at = SL_MAX(at, LOAD(d->clock[u]));
    if (at > now)
        STORE(d->held, true);
    return at;
}

bool disk_owes(const struct disk *d, enum io_class cls)
{
    if (cls == IO_READ ? SL_CANARY(READER_NOT_OWED) : SL_CANARY(CATCH_UP_WITHOUT_FLOOR))
        return false;
    return LOAD(d->owed[cls]) > 0;
}

bool disk_owes_much(const struct disk *d, enum io_class cls)
{
    return LOAD(d->owed[cls]) > OWED_MAX / 2 || (cls == IO_READ && SL_CANARY(READER_FORCES_DIRECT));
}

uint64_t disk_cost_ns(const struct disk *d, uint64_t bytes, uint64_t took_ns)
{
    uint64_t capacity = LOAD(d->capacity);
    return capacity && !SL_CANARY(BACKGROUND_IN_BURSTS) ? SL_MAX(took_ns, bytes * SECOND / capacity)
                                                        : took_ns;
}

// The capacity is only what the disk has been asked for so far, so there is room for it to grow.
uint64_t disk_depth(const struct disk *d)
{
    return (uint64_t)(2.5 * (double)LOAD(d->capacity) * (double)LOAD(d->usual_ns) / (double)SECOND);
}

uint64_t disk_limit(const struct disk *d, enum disk_unit unit)
{
    return d->configured[unit] ? d->configured[unit] : LOAD(d->limit[unit]);
}

bool disk_at_limit(const struct disk *d, uint64_t now, enum disk_unit unit)
{
    return now < LOAD(d->reached[unit]);
}
