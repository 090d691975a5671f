// This file cordons the brokers that leave, carries plans out, and verifies the result. See rebalance.h.
#include "tools/cli/commands/rebalance.h"

#include "engine/base/time_units.h"
#include "tools/cli/commands/moves.h"
#include "tools/cli/commands/overrides.h"
#include "tools/cli/commands/throttle.h"

enum { ROUNDS_MAX = 50, IDLE_ROUNDS_MAX = 10, PAUSE_NS = 200 * 1000 * 1000 };

// Our controllers act on the flag at once. Others learn of a cordon from the broker's next heartbeat.
bool rebalance_cordon(struct rebalance *r)
{
    struct layout *l = &r->layout;
    uint64_t heartbeat_ms = 0;
    if (!overrides_cordon(l, true, &heartbeat_ms))
        return false;
    r->cordoned_at = reactor_now(reactor_current()) + 2 * heartbeat_ms * MS;
    for (int32_t i = 0; i < l->named.n; i++)
        if (layout_broker(l, l->named.v[i]))
            cli_note(l->c, "broker %d is cordoned", l->named.v[i]);
    return true;
}

static bool end_running(struct rebalance *r)
{
    struct layout *l = &r->layout;
    uint32_t n = 0;
    for (struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        p->chosen = layout_first_named(l, p->adding) >= 0 && rebalance_covers(r, p);
        n += p->chosen;
    }
    if (n)
        cli_note(l->c, "cancelling the reassignments onto brokers that leave: %u", n);
    return moves_cancel(l) && throttle_apply(l, r->rate) && moves_await(l);
}

bool rebalance_run(struct rebalance *r)
{
    struct layout *l = &r->layout;
    for (int round = 0; round < ROUNDS_MAX; round++) {
        bool outdated = false;
        if (round && !rebalance_plan(r))
            return false;
        if (l->moving) {
            if (!end_running(r))
                return false;
            continue;
        }
        rebalance_print(r);
        if (!r->planned)
            return true;
        if (!throttle_apply(l, r->rate) || !moves_start(l, r->factor ? NULL : &outdated)) {
            if (r->rate && layout_read(l))
                throttle_restore(l);
            return false;
        }
        if (!moves_await(l))
            return false;
        if (!outdated)
            return true;
    }
    return !cli_error(l->c,
                      "the assignments keep changing: stop other reassignments, and run this command again");
}

// Returns a partition with a replica on a broker that leaves, or NULL.
static const struct layout_part *find_remaining(const struct rebalance *r, uint32_t *n)
{
    const struct layout *l = &r->layout;
    const struct layout_part *first = NULL;
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++)
        if (layout_first_named(l, p->replicas) >= 0 && rebalance_covers(r, p) && !(*n)++)
            first = p;
    return first;
}

static bool evacuate(struct rebalance *r)
{
    struct layout *l = &r->layout;
    r->goal = REBALANCE_EVACUATE;
    r->factor = 0;
    for (int round = 0, idle = 0; r->topics_n || layout_require_all_topics(l); round++) {
        uint32_t n = 0;
        const struct layout_part *p = find_remaining(r, &n);
        if (!p)
            return true;
        if (round == ROUNDS_MAX || idle == IDLE_ROUNDS_MAX)
            return !cli_error(
                l->c, "broker %d still has %s-%d (partitions left: %u), %s; then run this command again",
                layout_first_named(l, p->replicas), p->topic, p->index, n,
                p->leader < 0
                    ? "which has no leader to copy from: start a broker that has its records, run an unclean "
                      "leader election, or delete the topic"
                    : "because new replicas keep being assigned to it: stop that");
        fiber_sleep(PAUSE_NS);
        if (!layout_read(l) || !rebalance_plan(r))
            return false;
        idle = r->planned || l->moving ? 0 : idle + 1;
        if (!idle && !rebalance_run(r))
            return false;
    }
    return false;
}

bool rebalance_finish(struct rebalance *r)
{
    struct layout *l = &r->layout;
    uint64_t now = reactor_now(reactor_current());
    if (now < r->cordoned_at)
        fiber_sleep(r->cordoned_at - now);
    if (r->cordoned_at && !layout_read(l))
        return false;
    r->cordoned_at = 0;
    bool empty = !l->named.n || evacuate(r);
    // After a reading has failed, it is unknown whether partitions still move.
    return (empty || layout_read(l)) && throttle_restore(l) && empty;
}
