// See gauges.h.
#include "net/monitoring/gauges.h"

#include "engine/base/metrics.h"
#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"
#include "net/fetch/fetch_session.h"
#include "net/limits.h"
#include "net/login/login.h"
#include "net/quota.h"
#include "net/share/share.h"
#include "net/telemetry/telemetry.h"

static void set(struct metrics *m, enum metric_id used, enum metric_id max, struct limit_use u)
{
    metric_set(m, used, u.used);
    metric_set(m, max, u.max);
}

void gauges_tick(struct net *n)
{
    struct metrics *m = reactor_metrics(n->r);
    struct state_budget *state = memory_plan_state(n->cfg.cfg);
    struct pushed_store *pushed = http_series(n);
    if (n->cfg.limits)
        state_budget_set(state, STATE_CONNECTIONS,
                         (uint64_t)net_limits_total(n->cfg.limits) * STATE_CONNECTION_BYTES);
    if (pushed) {
        state_budget_set(state, STATE_CLIENT_METRICS, pushed->bytes);
        pushed->limit = pushed_limit(n->cfg.cfg);
    }
    if (!m)
        return;
    if (n->cfg.limits)
        set(m, METRIC_USED_CONNECTIONS, METRIC_MAX_CONNECTIONS,
            (struct limit_use){n->conns_n, net_limits_max(n->cfg.limits, net_config(n))});
    set(m, METRIC_USED_UNAUTHENTICATED, METRIC_MAX_UNAUTHENTICATED, login_unauthenticated(n));
    if (n->sessions)
        set(m, METRIC_USED_FETCH_SESSIONS, METRIC_MAX_FETCH_SESSIONS,
            fetch_sessions_use(n->sessions, reactor_now(n->r) / 1000000));
    struct share_use share = share_use(n);
    set(m, METRIC_USED_SHARE_SESSIONS, METRIC_MAX_SHARE_SESSIONS, share.sessions);
    set(m, METRIC_USED_SHARE_PARTITIONS, METRIC_MAX_SHARE_PARTITIONS, share.parts);
    set(m, METRIC_USED_SHARE_LINKS, METRIC_MAX_SHARE_LINKS, share.links);
    set(m, METRIC_USED_QUOTA_ENTITIES, METRIC_MAX_QUOTA_ENTITIES, quota_entities(n));
    if (pushed)
        set(m, METRIC_USED_CLIENT_METRICS, METRIC_MAX_CLIENT_METRICS,
            (struct limit_use){pushed->bytes, pushed->limit});
}
