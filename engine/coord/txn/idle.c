// Idle transactional ids expire after transactional.id.expiration.ms, or earlier when new ids need their
// memory.
//
// The producer of a forgotten id gets INVALID_PRODUCER_ID_MAPPING. So an id with a transaction is never evicted, nor a recent
// one: Flink repeats the commits of its last checkpoint when it restores a job.
//
// Some clients recover from that error by InitProducerId with their old producer id and epoch (KIP-360). A forgotten id cannot
// tell its last producer from one that was fenced, which would then fence its successor. So an id that has fenced a producer is never
// evicted. Ids that were used once go first: they are what Flink leaves behind. The others go only where a new id would be refused
// otherwise.
#include "engine/coord/txn/txns.h"

#include "engine/base/limit_gauges.h"

#include <inttypes.h>

enum { IDS_A_STEP = 256, BACKLOG_PAUSE_MS = 5 };

static int64_t setting(const struct txns *ts, enum cfg_key key)
{
    return cfg_int(coord_config(ts->env->topics, ts->env->r, ts->env->cfg), key);
}

static int64_t now_ms(const struct txns *ts)
{
    return (int64_t)(ts->x->now_ns / 1000000);
}

static struct txn_entry *first_idle(const struct txns *ts, enum txn_idle_kind kind)
{
    struct list_node *n = list_first(&ts->idle[kind]);
    return n ? list_entry(n, struct txn_entry, idle) : NULL;
}

// Either may be NULL.
static struct txn_entry *older(struct txn_entry *a, struct txn_entry *b)
{
    return !a || (b && b->idle_since_ms < a->idle_since_ms) ? b : a;
}

static struct txn_entry *longest_idle(const struct txns *ts)
{
    struct txn_entry *e = NULL;
    for (int kind = 0; kind < TXN_IDLE_KINDS; kind++)
        e = older(e, first_idle(ts, (enum txn_idle_kind)kind));
    return e;
}

static void drop(void *co, void *entry)
{
    txns_emit_gone(entry);
    txns_forget(entry);
}

// ---- expiration ---------------------------------------------------------------------------------------------------------
void txns_idle(struct txn_entry *e, int64_t for_ms)
{
    enum txn_idle_kind kind = e->m.has_fenced        ? TXN_IDLE_HAS_FENCED
                              : txn_used_once(&e->m) ? TXN_IDLE_USED_ONCE
                                                     : TXN_IDLE_REUSED;
    list_remove(&e->idle);
    list_push_back(&e->of->idle[kind], &e->idle);
    e->idle_since_ms = now_ms(e->of) - for_ms;
}

void txns_expiry_arm(struct txns *ts)
{
    const struct txn_entry *e = longest_idle(ts);
    if (e)
        coord_timer_set(ts->x, &ts->expiry,
                        e->idle_since_ms + setting(ts, CFG_TRANSACTIONAL_ID_EXPIRATION_MS) - now_ms(ts));
}

void txns_expire(struct coord_timer *t, void *co)
{
    struct txns *ts = co;
    int64_t expired = now_ms(ts) - setting(ts, CFG_TRANSACTIONAL_ID_EXPIRATION_MS);
    struct txn_entry *e;
    if (coord_backlogged(ts->x)) {
        coord_timer_set(ts->x, t, BACKLOG_PAUSE_MS);
        return;
    }
    for (int n = 0; n < IDS_A_STEP && (e = longest_idle(ts)) && e->idle_since_ms <= expired; n++)
        drop(ts, e);
    txns_expiry_arm(ts);
}

// ---- eviction -----------------------------------------------------------------------------------------------------------
static uint64_t used(const struct txns_env *env)
{
    return env->memory + env->elsewhere;
}

// The longest idle id of a kind among this reactor's partitions that can write, unless it is a recent one.
static struct txn_entry *victim_of(const struct txns *asker, enum txn_idle_kind kind)
{
    struct txn_entry *oldest = NULL;
    for (const struct txns *ts = asker->env->partitions; ts; ts = ts->next) {
        const struct crt_part *p = ts->part;
        if (!p || (p->state == CRT_ACTIVE && !p->too_few && !p->held))
            oldest = older(oldest, first_idle(ts, kind));
    }
    int64_t recent = now_ms(asker) - setting(asker, CFG_SLUICE_TRANSACTIONAL_ID_MIN_IDLE_MS);
    return oldest && oldest->idle_since_ms <= recent ? oldest : NULL;
}

static uint64_t limit_of(const struct txns_env *env)
{
    return env->memory_lowered ? env->memory_lowered : env->memory_max;
}

// A flood of something else, which lowers the limit, must not cost an application its id.
static struct txn_entry *victim(const struct txns *asker)
{
    struct txn_entry *e = victim_of(asker, TXN_IDLE_USED_ONCE);
    return e || used(asker->env) < SL_MAX(asker->env->memory_max, limit_of(asker->env))
               ? e
               : victim_of(asker, TXN_IDLE_REUSED);
}

static void evict(struct txns *asker, struct txn_entry *e)
{
    struct txns_env *env = asker->env;
    SL_LOG_EVERY(60000, SL_WARN, "coord",
                 "a transactional id is evicted early to free memory: transactional.id=%s idle_ms=%" PRId64
                 " limit=%" PRIu64 "; raise sluice.transactional.ids.max.bytes or lower "
                 "transactional.id.expiration.ms, which needs no restart",
                 e->id, now_ms(asker) - e->idle_since_ms, limit_of(env));
    env->evicted++;
    if (e->of == asker)
        drop(asker, e);
    else
        crt_call(e->of->part, drop, e);
}

bool txns_make_room(struct txns *ts, struct kp_str id)
{
    struct txns_env *env = ts->env;
    uint64_t before = env->memory, need = txns_cost(id);
    struct txn_entry *e;
    if (!env->memory_max)
        return true;
    limit_warn_early("coord", "transactional_ids_bytes", used(env), limit_of(env));
    // Up to twice what is needed, so that a lowered limit is reached, and borrowed memory returned, in time.
    while (used(env) >= SL_MIN(env->memory_max, limit_of(env)) && before - env->memory < 2 * need &&
           (e = victim(ts)))
        evict(ts, e);
    if (used(env) < limit_of(env) || before - env->memory >= need)
        return true;
    env->refused++;
    SL_LOG_EVERY(10000, SL_ERROR, "coord",
                 "new transactional ids are refused, since all have fenced a producer or were used within "
                 "sluice.transactional.id.min.idle.ms: "
                 "bytes=%" PRIu64 " limit=%" PRIu64 "; raise sluice.transactional.ids.max.bytes or lower "
                 "transactional.id.expiration.ms, which needs no restart",
                 used(env), limit_of(env));
    return false;
}
