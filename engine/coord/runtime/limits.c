// See limits.h.
#include "engine/coord/runtime/limits.h"

#include "engine/config/memory_plan.h"
#include "engine/base/metrics.h"
#include "engine/base/state_budget.h"

#include <string.h>

// A large write of a group shows in its gauge for one to two periods.
static const uint64_t PERIOD_NS = UINT64_C(3600) * 1000 * 1000 * 1000;
// While nothing changes here, the state budget is read only so often.
static const uint64_t LOWER_NS = UINT64_C(100) * 1000 * 1000;

void coord_limits_configure(struct coord_limits *l, const struct config *cfg, uint32_t reactors)
{
    uint64_t planned = memory_plan_of(cfg).coordinators;
    uint64_t groups = (uint64_t)cfg_int(cfg, CFG_SLUICE_GROUPS_MAX_BYTES);
    uint64_t ids = (uint64_t)cfg_int(cfg, CFG_SLUICE_TRANSACTIONAL_IDS_MAX_BYTES);
    // Setting sluice.pool.bytes was the way to raise both limits up to 0.1, and such a file keeps its effect.
    bool pool_set = cfg_value_from(cfg, CFG_SLUICE_POOL_BYTES) != CFG_FROM_DEFAULT;
    if (!strcmp(cfg_str(cfg, CFG_SLUICE_PLACEMENT), "split"))
        reactors -= reactors / 2;
    uint64_t least = pool_set ? (uint64_t)cfg_int(cfg, CFG_SLUICE_POOL_BYTES) / 4 * reactors : 0;
    l->txns->memory_max = ids ? ids : SL_MAX(planned / 3, least);
    l->groups_max = groups ? groups : SL_MAX(planned, least);
    l->groups_least = groups ? groups : SL_MAX(planned - planned / 3, least);
    l->state = memory_plan_state(cfg);
    l->groups_asked = groups ? groups : least;
    l->ids_asked = ids ? ids : least;
    l->groups_fixed = groups;
    l->ids_fixed = ids;
    l->lower_at = 0;
}

// The reserve of existing groups lies above the part or the key. They also keep what they have borrowed, with room to grow, when other
// state lowers the limit for new ones.
static void limit_groups(struct coord_limits *l, uint64_t used, uint64_t part)
{
    struct groups_env *env = l->groups;
    uint64_t with_reserve = part + part / 7; // new groups get seven eighths of it
    if (l->groups_fixed) {
        env->memory_lowered = part;
        env->set.memory_max = with_reserve;
        return;
    }
    env->memory_lowered = SL_MAX(state_budget_limit(l->state, STATE_GROUPS, part, 1), l->groups_asked);
    uint64_t kept = SL_MIN(env->set.memory_max, used + used / 4);
    env->set.memory_max = SL_MAX(SL_MAX(with_reserve, kept), env->memory_lowered);
}

// What a key asks for is never taken away.
static void lower(struct coord_limits *l)
{
    uint64_t groups = l->groups->elsewhere + l->groups->memory, ids = l->txns->elsewhere + l->txns->memory;
    state_budget_set_led(l->state, STATE_GROUPS, &l->groups_led, l->groups->partitions_n);
    state_budget_set_led(l->state, STATE_TRANSACTIONAL_IDS, &l->ids_led, l->txns->partitions_n);
    state_budget_set(l->state, STATE_GROUPS, groups);
    state_budget_set(l->state, STATE_TRANSACTIONAL_IDS, ids);
    limit_groups(l, groups, l->groups_max - SL_MIN(ids, l->groups_max - l->groups_least));
    l->txns->memory_lowered = SL_MAX(
        state_budget_limit(l->ids_fixed ? NULL : l->state, STATE_TRANSACTIONAL_IDS, l->txns->memory_max, 1),
        l->ids_asked);
    l->lower_at = reactor_now(l->rt->r) + LOWER_NS;
}

// Brings this reactor's part of a total up to date, and returns the part of the others.
static uint64_t exchange(uint64_t *total, uint64_t *own,
                         uint64_t now) // NOLINT(readability-non-const-parameter): atomic
{
    if (now != *own)
        __atomic_add_fetch(total, now - *own, __ATOMIC_RELAXED);
    *own = now;
    return __atomic_load_n(total, __ATOMIC_RELAXED) - now;
}

static void publish(struct coord_limits *l, struct metrics *m)
{
    struct coord_writes *w = &l->rt->writes;
    uint64_t now = reactor_now(l->rt->r);
    if (now >= l->period_ends) {
        l->period_ends = now + PERIOD_NS;
        l->largest_before = w->largest;
        w->largest = 0;
    }
    metric_set(m, METRIC_USED_GROUP_RECORD, l->group_batch_limit ? SL_MAX(w->largest, l->largest_before) : 0);
    metric_set(m, METRIC_MAX_GROUP_RECORD, l->group_batch_limit);
    metric_set(m, METRIC_REFUSED_RECORD, w->refused);
    metric_set(m, METRIC_USED_GROUPS, l->groups->memory);
    metric_set(m, METRIC_MAX_GROUPS, groups_env_limit_for_new(l->groups));
    metric_set(m, METRIC_GROUPS, l->groups->count);
    metric_set(m, METRIC_REFUSED_GROUPS, l->groups->refused);
    metric_set(m, METRIC_USED_TXN_IDS, l->txns->memory);
    metric_set(m, METRIC_MAX_TXN_IDS, l->txns->memory_lowered);
    metric_set(m, METRIC_TXN_IDS, l->txns->count);
    metric_set(m, METRIC_TXN_IDS_EVICTED, l->txns->evicted);
    metric_set(m, METRIC_REFUSED_TXN_IDS, l->txns->refused);
}

void coord_limits_sync(struct coord_limits *l)
{
    struct metrics *m = reactor_metrics(l->rt->r);
    bool changed = l->own.groups != l->groups->memory || l->own.ids != l->txns->memory ||
                   l->groups_led != l->groups->partitions_n || l->ids_led != l->txns->partitions_n;
    l->groups->elsewhere = exchange(&l->totals->groups, &l->own.groups, l->groups->memory);
    l->txns->elsewhere = exchange(&l->totals->ids, &l->own.ids, l->txns->memory);
    if (changed || reactor_now(l->rt->r) >= l->lower_at)
        lower(l);
    if (m)
        publish(l, m);
}
