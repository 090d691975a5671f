// Enforces sluice.producer.entries.max in one shard. An *entry* is the state of one idempotent producer in one partition, and all
// shards count theirs in one *budget*, whose thresholds are in engine/log/format/producer_budget.h.
//
// The shard checks the budget once a second, and for each new producer near the limit. When it is almost full, a fiber evicts this
// shard's entries that have been idle for five minutes or more, the longest idle first. If room is still needed, it also evicts entries
// that are idle only by their record timestamps.
//
// If there is still no room, a new producer's batch is refused with an error that clients retry, and a follower waits. A log accepts
// any sequence from an unknown producer, so a later batch could then overtake the refused one. Refusals are therefore remembered
// (refused_ids.h), and the producer's later batches are refused too, until the first is stored.
#include "engine/shard/produce/producer_limit.h"

#include "engine/base/must.h"
#include "engine/base/hash.h"
#include "engine/base/state_budget.h"
#include "engine/io/expiry_clock.h"
#include "engine/log/format/producer_budget.h"
#include "engine/log/log_limits.h"
#include "engine/shard/produce/refused_ids.h"
#include "engine/shard/shard_private.h"

#include <stdlib.h>

#define REMEDY "reuse producers, or raise sluice.producer.entries.max or the memory limit"

static const uint64_t TICK_NS = UINT64_C(1000000000);
enum { WARN_MS = 10 * 1000, REMIND_MS = 10 * 60 * 1000 };
enum { UNHURRIED_TICKS = 10 }; // between evictions that no new producer waits for

void producer_limit_loaded(struct reactor *r, struct producer_budget *b)
{
    producer_budget_loaded(b, producer_clock(io_now_ns(reactor_io(r))));
    reactor_count(r, METRIC_PRODUCERS_EVICTED, b->loading.idle + b->loading.young);
    if (b->loading.idle)
        sl_log(SL_INFO, "shard", "idle producer entries were not loaded entries=%llu limit=%llu",
               (unsigned long long)b->loading.idle, (unsigned long long)producer_budget_limit(b));
    if (b->loading.young)
        sl_log(SL_WARN, "shard",
               "producer entries that may be in use have been evicted to start within the memory limit "
               "entries=%llu kept=%llu: a batch that their producers send again is stored twice",
               (unsigned long long)b->loading.young, (unsigned long long)b->used);
}

// ---- eviction -----------------------------------------------------------------------------------------------------------------
struct eviction {
    struct shard *s;
    struct part_key *keys; // of the partitions that have entries
    uint32_t n;
};

// Whether an eviction by `rule` should continue.
static bool goes_on(const struct shard *s, enum producer_eviction_rule rule)
{
    return !s->stopping && producer_budget_evicts(s->cfg.producers, rule);
}

// Makes one pass over the partitions, yielding in between. Returns how many entries it has evicted.
static uint64_t evict_by(const struct eviction *v, enum producer_eviction_rule rule, uint32_t idle_s)
{
    struct shard *s = v->s;
    uint64_t evicted = 0;
    for (uint32_t i = 0; i < v->n && goes_on(s, rule); i++) {
        struct part *p = shard_take_part(s, &v->keys[i]);
        if (!p)
            continue;
        struct producer_eviction x = {.rule = rule,
                                      .now = producer_clock(reactor_now(s->r)),
                                      .idle_s = idle_s,
                                      .wall_ms = expiry_now_ms(s->r)};
        while (producer_evict_slice(log_producers(p->log), &x) && goes_on(s, rule))
            fiber_yield();
        evicted += x.evicted;
        shard_part_unref(p);
        if (reactor_turn_spent(s->r))
            fiber_yield();
    }
    reactor_count(s->r, METRIC_PRODUCERS_EVICTED, evicted);
    return evicted;
}

// Whether entries may be evicted by their timestamps: the budget is overfull, or a new producer has asked for room since the last
// eviction. Timestamps can be wrong, and a retry of an evicted producer is stored twice, so they decide only then.
static bool needs_room(const struct shard *s)
{
    const struct producer_budget *b = s->cfg.producers;
    return producer_budget_is_tight(b) && (producer_budget_is_overfull(b) || b->demand != s->eviction.demand);
}

// Evicts in passes with ever shorter idle times, so that the longest idle go first. If that is in vain, the next attempt waits a second.
static void evict_fiber(void *arg)
{
    static const uint32_t IDLE_S[] = {16 * 3600, 4 * 3600, 3600, 900, PRODUCER_IDLE_S};
    struct shard *s = arg;
    bool tight = producer_budget_is_tight(s->cfg.producers);
    struct eviction v = {.s = s, .keys = must_calloc(HASH_COUNT(s->parts) + 1, sizeof(*v.keys))};
    for (struct part *p = s->parts; p; p = p->hh.next)
        if (log_producers(p->log)->count)
            v.keys[v.n++] = p->key;
    for (size_t i = 0; i < SL_ARRAY_LEN(IDLE_S); i++)
        (void)evict_by(&v, EVICT_IDLE, IDLE_S[i]);
    bool needed = needs_room(s), found = needed;
    s->eviction.demand = s->cfg.producers->demand;
    // A round takes each log's oldest quarter. Rounds repeat only while the budget is overfull. Otherwise one shard that makes room for
    // all would lose its newest entries too.
    for (bool more = needed; more; more = found && producer_budget_is_overfull(s->cfg.producers))
        found = evict_by(&v, EVICT_STAMPED_LARGE, 0) || evict_by(&v, EVICT_STAMPED, 0);
    free(v.keys);
    s->eviction.by_timestamps = needed;
    s->eviction.not_before =
        tight && !found && producer_budget_is_near(s->cfg.producers) ? reactor_now(s->r) + TICK_NS : 0;
    s->eviction.running = false;
    shard_fiber_ends(s);
}

static void publish(const struct shard *s, uint64_t used)
{
    struct metrics *m = reactor_metrics(s->r);
    if (!m)
        return;
    metric_set(m, METRIC_USED_PRODUCERS, used);
    metric_set(m, METRIC_MAX_PRODUCERS, producer_budget_limit(s->cfg.producers));
}

static void evict(struct shard *s)
{
    bool in_vain =
        reactor_now(s->r) < s->eviction.not_before && (s->eviction.by_timestamps || !needs_room(s));
    if (s->eviction.running || s->stopping || in_vain)
        return;
    s->eviction.running = true;
    shard_spawn(s, evict_fiber, s);
}

// Publishes the use of the budget, warns near the limit, and starts an eviction if one is needed.
static void check_budget(struct shard *s)
{
    const struct producer_budget *b = s->cfg.producers;
    // Set again, because the shards may have stored their updates of this total out of order.
    state_budget_set(b->state, STATE_PRODUCERS, b->used * STATE_PRODUCER_BYTES);
    publish(s, b->used);
    if (producer_budget_is_near(b))
        SL_LOG_EVERY(REMIND_MS, SL_WARN, "shard",
                     "producer entries are near their limit, at which new producers have to wait: " REMEDY
                     " used=%llu limit=%llu",
                     (unsigned long long)b->used, (unsigned long long)producer_budget_limit(b));
    if (producer_budget_is_tight(b))
        evict(s);
    else
        s->eviction.demand = b->demand;
}

// Every shard checks each second, even without appends, because another shard's new producers may need the room of its idle entries.
static void tick(struct timer *t)
{
    producer_limit_start(SL_CONTAINER_OF(t, struct shard, eviction.tick));
}

void producer_limit_init(struct shard *s)
{
    timer_init(&s->eviction.tick, tick);
}

void producer_limit_start(struct shard *s)
{
    if (!s->cfg.producers || s->stopping)
        return;
    check_budget(s);
    if (++s->eviction.ticks % UNHURRIED_TICKS == 0 && producer_budget_borrows(s->cfg.producers))
        evict(s);
    refused_ids_trim(&s->refused_ids, reactor_now(s->r));
    timer_set(s->r, &s->eviction.tick, reactor_now(s->r) + TICK_NS);
}

void producer_limit_stop(struct shard *s)
{
    timer_cancel(s->r, &s->eviction.tick);
}

// ---- refused batches ----------------------------------------------------------------------------------------------------------
// The Bloom filter has the sequences that must wait in a partition. After the refusal of a producer's first batch those are all but 0
// (ALL_LATER), and after any other batch the next sequence. So no refusal bars the refused batch itself.
enum { ALL_LATER = -1 };

static uint64_t detail_of(const struct part *p, int32_t sequence)
{
    return sl_hash64(&p->key, sizeof(p->key), (uint64_t)sequence);
}

static bool must_wait(const struct part *p, const struct batch_info *b, int32_t sequence)
{
    return refused_ids_has(p->s->refused_ids, b->producer_id, detail_of(p, sequence), reactor_now(p->s->r));
}

// Notes the refusal both in the Bloom filter and in the partition's exact list (refusals.h). The exact note does not expire, but a
// flood of producers displaces it.
static void remember_refusal(struct part *p, const struct batch_info *b)
{
    int32_t next = (int32_t)(((int64_t)b->base_sequence + b->last_offset_delta + 1) & INT32_MAX);
    refused_ids_add(&p->s->refused_ids, b->producer_id, detail_of(p, b->base_sequence ? next : ALL_LATER),
                    reactor_now(p->s->r));
    refusals_note(&p->refusals, b->producer_id, b->producer_epoch, b->base_sequence);
    p->crowded = true;
}

bool producer_limit_holds_back(struct part *p, const struct batch_info *b)
{
    if (!p->s->refused_ids || b->base_sequence <= 0 ||
        producer_state_find(log_producers(p->log), b->producer_id) ||
        !(must_wait(p, b, ALL_LATER) || must_wait(p, b, b->base_sequence)))
        return false;
    remember_refusal(p, b);
    return true;
}

// ---- new producers ------------------------------------------------------------------------------------------------------------
// Whether the batch would add an entry while the budget is near its limit.
static bool crowds(const struct part *p, const struct batch_info *b)
{
    const struct producer_budget *budget = p->s->cfg.producers;
    return budget && producer_budget_is_near(budget) && batch_info_has_producer(b) &&
           !producer_state_find(log_producers(p->log), b->producer_id);
}

// Tells a returning producer, which may exceed the limit a little, from a new one. A sequence above 0 means that it has written before.
// So does an epoch above 0, since each transaction of version 2 begins at sequence 0 with a higher epoch. But a new producer that gave
// up on its refused batch looks the same, so a recent refusal makes it count as new.
static enum producer_claim claim_of(const struct part *p, const struct batch_info *b)
{
    return b->base_sequence > 0 || (b->producer_epoch > 0 && !must_wait(p, b, ALL_LATER)) ? CLAIM_RETURNING
                                                                                          : CLAIM_NEW;
}

static bool has_room(struct part *p, enum producer_claim claim)
{
    if (claim != CLAIM_FOLLOWED)
        producer_budget_announce(p->s->cfg.producers);
    check_budget(p->s);
    if (producer_budget_admits(p->s->cfg.producers, log_producers(p->log), claim) ||
        log_limits_exempt(p->log))
        return true;
    reactor_count(p->s->r, METRIC_PRODUCERS_REFUSED, 1);
    return false;
}

// A marker may be refused too, at the followers' higher limit: that of an unknown producer ends no transaction here, so no consumer
// waits for it.
bool producer_limit_admits(struct part *p, struct shard_append_part *ap, const struct batch_info *b)
{
    const struct producer_budget *budget = p->s->cfg.producers;
    bool marker = append_is_marker(ap);
    ap->crowds = (marker || !ap->req->internal) && crowds(p, b);
    if (!ap->crowds || has_room(p, marker ? CLAIM_FOLLOWED : claim_of(p, b)))
        return true;
    if (!marker)
        remember_refusal(p, b);
    SL_LOG_EVERY(WARN_MS, SL_WARN, "shard",
                 "new producers are refused until entries have been idle for five minutes: " REMEDY
                 " partition=%s-%d entries=%u used=%llu limit=%llu",
                 log_topic(p->log), p->key.partition, log_producers(p->log)->count,
                 (unsigned long long)budget->used, (unsigned long long)producer_budget_limit(budget));
    return false;
}

// A follower that forgot producers in use would store duplicates once it leads. Falling behind loses nothing.
bool producer_limit_follows(struct part *p, const struct batch_info *b)
{
    const struct producer_budget *budget = p->s->cfg.producers;
    if (!crowds(p, b) || has_room(p, CLAIM_FOLLOWED))
        return true;
    SL_LOG_EVERY(WARN_MS, SL_WARN, "shard",
                 "replication waits until producer entries have been idle for five minutes: " REMEDY
                 " partition=%s-%d entries=%u used=%llu limit=%llu",
                 log_topic(p->log), p->key.partition, log_producers(p->log)->count,
                 (unsigned long long)budget->used, (unsigned long long)budget->limits.followed);
    return false;
}
