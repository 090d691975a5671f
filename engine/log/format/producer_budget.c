// Enforces the broker-wide limit on producer entries (sluice.producer.entries.max). A log has one entry for each idempotent or
// transactional producer, in its *state* (struct producer_state). This file counts the entries of all logs in atomic counters, decides
// whether a log may add one, and evicts entries in slices. The shards drive that (engine/shard/produce/producer_limit.c); only during
// startup does the budget evict by itself. producer_budget.h has the rules for eviction.
//
//   - At 3/4 of the limit the budget is *near*: that is worth a warning, and an eviction goes on down to this level.
//   - At 15/16 it is *tight*: idle entries are evicted.
//   - From the limit on, large logs get no new producers. Small logs share a *reserve* of another eighth.
//   - Above the limit it is *overfull*: entries that were loaded or replicated may also be evicted by their records' timestamps.
//
// Nothing here fails. A refusal is a result of false, on which the caller rejects or delays the batch.
#include "engine/log/format/producer_budget.h"

#include "engine/base/canary.h"
#include "engine/base/sort.h"
#include "engine/base/state_budget.h"
#include "engine/log/format/producer_state_private.h"

enum { SAMPLES = 256 }; // entries from which a log's oldest quarter is estimated
static const int64_t IDLE_MS = PRODUCER_IDLE_S * INT64_C(1000);

// ---- counting -----------------------------------------------------------------------------------------------------------------
static uint64_t near_from(uint64_t limit)
{
    return limit - limit / 4;
}

static uint64_t tight_from(uint64_t limit)
{
    return limit - limit / 16;
}

// Returns the limit in force, but at least the configured one. The limit in force can fall when other state needs the memory. That alone
// must not cause evictions by timestamps, since those can be wrong.
static uint64_t unlowered(const struct producer_budget *b)
{
    uint64_t entries = b->limits.entries;
    return SL_MAX(entries, producer_budget_limit(b));
}

// Returns the number of entries from which the budget is overfull. That comes earlier while other state is short of memory.
static uint64_t overfull_from(const struct producer_budget *b)
{
    bool early = state_budget_is_crowded_by(b->state, STATE_PRODUCERS) || SL_CANARY(STAMPS_EVICT_EARLY);
    return early ? tight_from(unlowered(b)) : unlowered(b) + 1;
}

void producer_budget_set_limits(struct producer_budget *b, struct producer_limits limits)
{
    SL_ASSERT(limits.entries && limits.entries < limits.followed && limits.followed <= limits.loaded);
    if (b->loading.on || limits.followed > b->limits.followed)
        b->limits.followed = limits.followed;
    b->limits.entries = limits.entries;
    b->limits.loaded = limits.loaded;
    if (b->loading.on)
        b->loading.next = overfull_from(b);
}

void producer_budget_init(struct producer_budget *b, struct producer_limits limits, int64_t wall_ms)
{
    *b = (struct producer_budget){.loading = {.on = true, .wall_ms = wall_ms}};
    producer_budget_set_limits(b, limits);
    list_init(&b->loading.states);
}

void producer_budget_loaded(struct producer_budget *b, uint32_t now)
{
    b->loading.on = false;
    for (struct list_node *n; (n = list_pop_front(&b->loading.states));)
        list_entry(n, struct producer_state, loading)->inherited_at = now;
}

// If `to` is below `from`, the unsigned differences wrap around, so adding them subtracts.
void producer_budget_count(struct producer_budget *b, uint64_t from, uint64_t to)
{
    if (!b || from == to)
        return;
    uint64_t used = atomic_fetch_add(&b->used, to - from) + to - from;
    state_budget_set(b->state, STATE_PRODUCERS, used * STATE_PRODUCER_BYTES);
    b->squares += to * to - from * from;
}

void producer_budget_join(struct producer_budget *b, struct producer_state *s, uint32_t now)
{
    SL_ASSERT(!s->budget);
    if (!b)
        return;
    s->budget = b;
    s->inherited_at = now;
    b->states++;
    producer_budget_count(b, 0, s->count);
    list_init(&s->loading);
    if (b->loading.on)
        list_push_back(&b->loading.states, &s->loading);
}

void producer_budget_leave(struct producer_state *s)
{
    SL_ASSERT(!s->count);
    if (!s->budget)
        return;
    s->budget->states--;
    list_remove(&s->loading);
    s->budget = NULL;
}

// ---- admission ----------------------------------------------------------------------------------------------------------------
uint64_t producer_budget_limit(const struct producer_budget *b)
{
    return state_budget_limit(b->is_default ? b->state : NULL, STATE_PRODUCERS, b->limits.entries,
                              STATE_PRODUCER_BYTES);
}

bool producer_budget_is_near(const struct producer_budget *b)
{
    uint64_t used = b->used; // every batch calls this, so the first test is a cheap one for the usual case
    return used >= b->limits.entries / 16 && used >= near_from(producer_budget_limit(b));
}

bool producer_budget_evicts(const struct producer_budget *b, enum producer_eviction_rule rule)
{
    uint64_t entries = b->limits.entries;
    return b->used >=
           near_from(rule == EVICT_IDLE ? SL_MIN(entries, producer_budget_limit(b)) : unlowered(b));
}

bool producer_budget_is_overfull(const struct producer_budget *b)
{
    return b->used >= overfull_from(b);
}

// The demand is raised in the last 64th before the limit. That margin lasts until the other shards have made room too.
void producer_budget_announce(struct producer_budget *b)
{
    uint64_t limit = producer_budget_limit(b);
    if (b->used >= limit - limit / 64)
        b->demand++;
}

bool producer_budget_borrows(const struct producer_budget *b)
{
    return b->used > b->limits.entries;
}

bool producer_budget_is_tight(const struct producer_budget *b)
{
    return b->used >= tight_from(producer_budget_limit(b));
}

static uint64_t reserve_of(const struct producer_budget *b)
{
    return b->limits.entries / 8 + 1;
}

// Returns how many entries any log may have however full the budget is: an equal part of the reserve, and at least PRODUCER_FEW.
static uint64_t small_share(const struct producer_budget *b)
{
    uint64_t states = b->states;
    return SL_MAX(reserve_of(b) / SL_MAX(states, UINT64_C(1)), (uint64_t)PRODUCER_FEW);
}

// Returns the number of entries from which a log counts as large: half of the size of the log that the average entry is in. The largest log
// is always above that, and so are logs that are filled evenly.
static uint64_t large_from(const struct producer_budget *b)
{
    uint64_t used = b->used;
    return b->squares / SL_MAX(used, UINT64_C(1)) / 2;
}

// Whether a log with `count` entries may add one. Beyond `limit` only a log that is not large may, and that bar falls to 0 as the reserve
// is used up.
static bool fits(const struct producer_budget *b, uint64_t count, uint64_t limit)
{
    uint64_t used = b->used, reserve = reserve_of(b);
    if (used < limit || count < small_share(b))
        return true;
    return used < limit + reserve && count * reserve < large_from(b) * (limit + reserve - used);
}

// Returning producers have a sixteenth above the limit. That has its own count, b->returned, because small logs, other leaders and a
// falling limit can each take b->used beyond the limit. Threads that race may miscount by an entry each.
bool producer_budget_admits(struct producer_budget *b, const struct producer_state *s,
                            enum producer_claim claim)
{
    // Entries with open transactions do not count here: the markers that would end them may be queued behind this batch.
    if (claim == CLAIM_FOLLOWED)
        return fits(b, s->count - s->ongoing.count, b->limits.followed);
    uint64_t used = b->used, limit = producer_budget_limit(b);
    uint64_t beyond = used - SL_MIN(used, limit);
    if (b->returned > beyond)
        b->returned = beyond;
    if (fits(b, s->count, limit))
        return true;
    if (claim == CLAIM_NEW || b->returned >= limit / 16 || used >= b->limits.followed)
        return false;
    b->returned++;
    return true;
}

bool producer_budget_allows_copy(const struct producer_budget *b, size_t bytes)
{
    uint64_t copies = b->copies, used = b->used, entries = b->limits.entries;
    uint64_t most =
        SL_MAX(used, entries + SL_MAX(entries / 2, (uint64_t)PRODUCER_SLICE)) * PRODUCER_SNAPSHOT_ENTRY_SIZE +
        b->states * PRODUCER_SNAPSHOT_HEADER;
    return !copies || copies + bytes <= most;
}

// ---- eviction -----------------------------------------------------------------------------------------------------------------
// Returns the last offset of the entry's last batch, by which entries are ordered by age. After a marker with a new epoch an entry has no
// batch that could be sent again, so it counts as the oldest (-1).
static int64_t offset_of(const struct producer_entry *e)
{
    return e->batch_count ? producer_entry_last_batch(e)->last_offset : -1;
}

// Estimates, from a sample, the offset up to which the oldest quarter of the entries without an open transaction reaches.
static int64_t oldest_quarter(const struct producer_state *s)
{
    int64_t offsets[SAMPLES];
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->count; i += s->count / SAMPLES + 1)
        if (producer_state_at(s, i)->txn_first_offset < 0)
            offsets[n++] = offset_of(producer_state_at(s, i));
    sl_sort(offsets, n, sizeof(*offsets), sl_compare_i64);
    return n ? offsets[(n - 1) / 4] : INT64_MIN;
}

static bool is_past(uint32_t seen, uint32_t now, uint32_t seconds)
{
    return seen < now && now - seen > seconds;
}

// Whether the eviction's rule can find anything in this log, so that a pass over it is worthwhile.
static bool is_concerned(const struct producer_state *s, const struct producer_eviction *x)
{
    if (x->rule == EVICT_IDLE)
        return is_past(s->oldest, x->now, x->idle_s);
    uint64_t evictable = s->count - s->ongoing.count;
    if (evictable <= small_share(s->budget) || (x->rule != EVICT_STAMPED && s->count < large_from(s->budget)))
        return false;
    return x->rule == EVICT_OLDEST || (x->wall_ms && !is_past(s->inherited_at, x->now, PRODUCER_IDLE_S));
}

// Lowers x->cutoff below the entry if that is recent. Batches arrive in the order of their offsets, so all batches after a recent one are
// recent too, whatever their timestamps say. A timestamp far in the future does not count as recent.
static void lower_cutoff(const struct producer_entry *e, struct producer_eviction *x)
{
    bool recent = e->seen
                      ? !is_past(e->seen, x->now, PRODUCER_IDLE_S)
                      : e->last_timestamp > x->wall_ms - IDLE_MS && e->last_timestamp < x->wall_ms + IDLE_MS;
    if (recent && e->batch_count)
        x->cutoff = SL_MIN(x->cutoff, offset_of(e) - 1);
}

// Whether the entry is to be evicted. Under EVICT_IDLE it also tracks, in x->oldest, the oldest entry that stays.
static bool should_evict(const struct producer_state *s, const struct producer_entry *e,
                         struct producer_eviction *x)
{
    if (e->txn_first_offset >= 0)
        return false;
    if (x->rule != EVICT_IDLE)
        return offset_of(e) <= x->cutoff &&
               (x->rule == EVICT_OLDEST || (!e->seen && e->last_timestamp <= x->wall_ms - IDLE_MS));
    uint32_t seen = e->seen ? e->seen : s->inherited_at;
    if (is_past(seen, x->now, x->idle_s))
        return true;
    x->oldest = SL_MIN(x->oldest, seen);
    return false;
}

// The rules that go by timestamps take two passes: EVICTION_SURVEYS only finds the cutoff, and EVICTION_REMOVES evicts. A pass goes
// backwards, because a removal moves the last entry into the gap, and that entry has then been looked at already.
bool producer_evict_slice(struct producer_state *s, struct producer_eviction *x)
{
    if (x->phase == EVICTION_NEW) {
        if (!s->count || !is_concerned(s, x))
            return false;
        x->phase = x->rule == EVICT_IDLE || x->rule == EVICT_OLDEST ? EVICTION_REMOVES : EVICTION_SURVEYS;
        x->cutoff = x->rule == EVICT_IDLE ? INT64_MAX : oldest_quarter(s);
        x->oldest = x->now;
        x->below = s->count;
    }
    x->below = SL_MIN(x->below, s->count);
    for (uint32_t n = 0; x->below && n < PRODUCER_SLICE; n++) {
        const struct producer_entry *e = producer_state_at(s, --x->below);
        if (x->phase == EVICTION_SURVEYS) {
            lower_cutoff(e, x);
        } else if (should_evict(s, e, x)) {
            producer_table_remove(s, x->below);
            x->evicted++;
        }
    }
    if (!x->below && x->phase == EVICTION_SURVEYS) {
        x->phase = EVICTION_REMOVES;
        x->below = s->count;
    }
    if (!x->below && x->rule == EVICT_IDLE)
        s->oldest = x->oldest;
    return x->below > 0;
}

void producer_state_prune(struct producer_state *s, const struct producer_state *live)
{
    if (s->count - s->ongoing.count <= (uint64_t)live->count + live->count / 8 + PRODUCER_SLICE)
        return;
    for (uint32_t i = s->count; i-- > 0;) {
        const struct producer_entry *e = producer_state_at(s, i);
        if (e->txn_first_offset < 0 && !producer_state_find(live, e->producer_id))
            producer_table_remove(s, i);
    }
}

// ---- loading ------------------------------------------------------------------------------------------------------------------
// Evicts from all logs by `rule`, until fewer than `goal` entries are left or the rule finds no more. Returns how many it evicted.
static uint64_t evict_loaded(struct producer_budget *b, enum producer_eviction_rule rule, uint64_t goal)
{
    uint64_t was = b->used;
    for (uint64_t before = UINT64_MAX; b->used >= goal && b->used < before;) {
        before = b->used;
        for (struct list_node *n = b->loading.states.next; n != &b->loading.states; n = n->next) {
            struct producer_eviction x = {.rule = rule, .wall_ms = b->loading.wall_ms};
            while (producer_evict_slice(list_entry(n, struct producer_state, loading), &x))
                continue;
        }
    }
    return was - b->used;
}

// During startup, evicts entries that are idle by their timestamps, and from limits.loaded on the oldest ones even if they are not idle. A
// search that finds nothing is repeated only when the entries have grown by an eighth, so loading takes linear time.
void producer_budget_make_room(struct producer_budget *b)
{
    if (!b || !b->loading.on || b->used < b->loading.next)
        return;
    uint64_t goal = near_from(unlowered(b)), most = b->limits.loaded;
    b->loading.idle += evict_loaded(b, EVICT_STAMPED_LARGE, goal);
    b->loading.idle += evict_loaded(b, EVICT_STAMPED, goal);
    if (b->used >= most)
        b->loading.young += evict_loaded(b, EVICT_OLDEST, most - most / 8);
    uint64_t next = SL_MAX(b->used + b->used / 8 + 1, overfull_from(b));
    b->loading.next = b->used < most ? SL_MIN(next, most) : next;
}
