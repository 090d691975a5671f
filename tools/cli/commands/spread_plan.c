// Placement is a minimum-cost flow. Each replica is a unit of flow along
//
//   partition -> (partition, rack) -> (topic, broker) -> broker -> sink
//
// The k-th unit on the first, third and fourth edge costs k times a weight, so even counts are cheapest; the second edge costs 1
// where the replica would have to be copied. The weights differ so much that they rank the goals strictly. A greedy pass comes close
// to the optimum, and cancelling the negative cycles that Bellman-Ford finds reaches it. Leaders are then the same problem: one unit
// for each partition, on a broker that has a replica.
#include "tools/cli/commands/spread_plan.h"

#include <stdbool.h>
#include <string.h>

#include "engine/base/must.h"

__extension__ typedef __int128 cost;
#define PER_RACK   ((cost)1 << 96)
#define PER_TOPIC  ((cost)1 << 64)
#define PER_BROKER ((cost)1 << 32)

enum { HAS = 1, HAD = 2, BARRED = 4 }; // a partition's unit on a broker: in the plan, before it, impossible
#define NONE UINT32_MAX

struct flow {
    const struct spread_part *parts;
    uint32_t parts_n, brokers_n, racks_n;
    uint32_t *rack; // of each broker, below racks_n
    uint8_t *state; // for each partition and broker
    // Nodes are numbered: the sink, brokers, (topic, broker), partitions, (partition, rack).
    uint32_t first_topic, first_part, first_rack, nodes_n;
    uint32_t *units; // through each node but the sink and partitions
    uint32_t *parent, *walk;
    cost *distance;
    bool relaxed;
};

static uint8_t *state(const struct flow *f, uint32_t p, uint32_t b)
{
    return &f->state[(size_t)p * f->brokers_n + b];
}

static uint32_t topic_node(const struct flow *f, uint32_t p, uint32_t b)
{
    return f->first_topic + f->parts[p].topic * f->brokers_n + b;
}

static uint32_t rack_node(const struct flow *f, uint32_t p, uint32_t b)
{
    return f->first_rack + p * f->racks_n + f->rack[b];
}

static void toggle(struct flow *f, uint32_t p, uint32_t b)
{
    uint32_t step = (*state(f, p, b) ^= HAS) & HAS ? 1 : UINT32_MAX;
    f->units[rack_node(f, p, b)] += step;
    f->units[topic_node(f, p, b)] += step;
    f->units[1 + b] += step;
}

// ---- the greedy pass ------------------------------------------------------------------------------------------------------
// Of the partition's unit on that broker, whether it is there or would be added.
static cost unit_cost(const struct flow *f, uint32_t p, uint32_t b)
{
    uint32_t own = *state(f, p, b) & HAS;
    return PER_RACK * (f->units[rack_node(f, p, b)] - own) +
           PER_TOPIC * (f->units[topic_node(f, p, b)] - own) + PER_BROKER * (f->units[1 + b] - own) +
           !(*state(f, p, b) & HAD);
}

// The broker with the partition's most expensive unit, or the cheapest one for another unit.
static uint32_t pick(const struct flow *f, uint32_t p, bool held)
{
    uint32_t best = NONE;
    cost least = 0;
    for (uint32_t b = 0; b < f->brokers_n; b++) {
        if ((*state(f, p, b) & (HAS | BARRED)) != (held ? HAS : 0))
            continue;
        cost c = held ? -unit_cost(f, p, b) : unit_cost(f, p, b);
        if (best == NONE || c < least) {
            best = b;
            least = c;
        }
    }
    return best;
}

// Makes the partition's best move if that saves at least `gain`.
static bool move_one(struct flow *f, uint32_t p, cost gain)
{
    uint32_t best_from = NONE, best_to = NONE;
    for (uint32_t from = 0; from < f->brokers_n; from++) {
        if (!(*state(f, p, from) & HAS))
            continue;
        toggle(f, p, from);
        uint32_t to = pick(f, p, false);
        cost saved = unit_cost(f, p, from) - unit_cost(f, p, to);
        toggle(f, p, from);
        if (saved >= gain) {
            gain = saved;
            best_from = from;
            best_to = to;
        }
    }
    if (best_from == NONE)
        return false;
    toggle(f, p, best_from);
    toggle(f, p, best_to);
    return true;
}

// Large differences first, so that few moves have to be taken back.
static void improve_greedily(struct flow *f)
{
    static const cost weights[] = {PER_TOPIC, PER_BROKER};
    for (size_t w = 0; w < SL_ARRAY_LEN(weights); w++) {
        for (uint32_t gap = f->parts_n; gap > 0; gap /= 2) {
            for (bool more = true; more;) {
                more = false;
                for (uint32_t p = 0; p < f->parts_n; p++)
                    more |= move_one(f, p, weights[w] * gap - weights[w] / 2);
            }
        }
    }
}

// ---- negative cycles ------------------------------------------------------------------------------------------------------
static void relax(struct flow *f, uint32_t from, uint32_t to, cost c)
{
    if (f->distance[from] + c >= f->distance[to])
        return;
    f->distance[to] = f->distance[from] + c;
    f->parent[to] = from;
    f->relaxed = true;
}

// One more unit on an edge that carries `units`; or, against its direction, one less.
static void relax_edge(struct flow *f, uint32_t from, uint32_t to, cost weight, uint32_t units)
{
    relax(f, from, to, weight * units);
    if (units)
        relax(f, to, from, -weight * (units - 1));
}

static void relax_partition(struct flow *f, uint32_t p)
{
    for (uint32_t b = 0; b < f->brokers_n; b++)
        if (*state(f, p, b) & HAS)
            relax(f, topic_node(f, p, b), rack_node(f, p, b), *state(f, p, b) & HAD ? 0 : -1);
    for (uint32_t r = 0; r < f->racks_n; r++) {
        uint32_t node = f->first_rack + p * f->racks_n + r;
        relax_edge(f, f->first_part + p, node, PER_RACK, f->units[node]);
    }
    for (uint32_t b = 0; b < f->brokers_n; b++)
        if (!(*state(f, p, b) & (HAS | BARRED)))
            relax(f, rack_node(f, p, b), topic_node(f, p, b), *state(f, p, b) & HAD ? 0 : 1);
}

static void relax_all(struct flow *f)
{
    for (uint32_t p = 0; p < f->parts_n; p++)
        relax_partition(f, p);
    for (uint32_t node = f->first_topic; node < f->first_part; node++)
        relax_edge(f, node, 1 + (node - f->first_topic) % f->brokers_n, PER_TOPIC, f->units[node]);
    for (uint32_t node = 1; node < f->first_topic; node++)
        relax_edge(f, node, 0, PER_BROKER, f->units[node]);
}

// Sends a unit around the cycle of parents through `start`.
static void cancel(struct flow *f, uint32_t start)
{
    uint32_t node = start;
    do {
        uint32_t lower = SL_MIN(node, f->parent[node]), higher = SL_MAX(node, f->parent[node]);
        if (higher >= f->first_rack && lower < f->first_part)
            toggle(f, (higher - f->first_rack) / f->racks_n, (lower - f->first_topic) % f->brokers_n);
        node = f->parent[node];
    } while (node != start);
}

// Any cycle of parents is negative. They share no node, so all can be cancelled; each has a (topic, broker) node.
static bool cancel_cycles(struct flow *f)
{
    bool any = false;
    memset(f->walk, 0, f->nodes_n * sizeof(*f->walk));
    for (uint32_t start = f->first_topic; start < f->first_part; start++) {
        uint32_t node = start;
        for (; node != NONE && !f->walk[node]; node = f->parent[node])
            f->walk[node] = start;
        if (node != NONE && f->walk[node] == start) {
            cancel(f, node);
            any = true;
        }
    }
    return any;
}

static void optimize(struct flow *f)
{
    improve_greedily(f);
    memset(f->distance, 0, f->nodes_n * sizeof(*f->distance));
    for (bool stale = true; stale || f->relaxed; stale = cancel_cycles(f)) {
        if (stale)
            memset(f->parent, 0xff, f->nodes_n * sizeof(*f->parent));
        f->relaxed = false;
        relax_all(f);
    }
}

// ---- replicas, then leaders -----------------------------------------------------------------------------------------------
uint32_t spread_index_of(const struct spread_broker *brokers, uint32_t n, int32_t id)
{
    uint32_t b = 0;
    while (b < n && brokers[b].id != id)
        b++;
    return b;
}

static void flow_init(struct flow *f, const struct spread_broker *brokers)
{
    uint32_t topics_n = 0;
    f->rack = must_calloc(f->brokers_n, sizeof(*f->rack));
    for (uint32_t b = 0; b < f->brokers_n; b++) {
        uint32_t first = 0;
        while (brokers[first].rack != brokers[b].rack)
            first++;
        f->rack[b] = first < b ? f->rack[first] : f->racks_n++;
    }
    for (uint32_t p = 0; p < f->parts_n; p++)
        topics_n = SL_MAX(topics_n, f->parts[p].topic + 1);
    f->first_topic = 1 + f->brokers_n;
    f->first_part = f->first_topic + topics_n * f->brokers_n;
    f->first_rack = f->first_part + f->parts_n;
    f->nodes_n = f->first_rack + f->parts_n * f->racks_n;
    f->state = must_calloc(f->parts_n, f->brokers_n);
    f->units = must_calloc(f->nodes_n, sizeof(*f->units));
    f->parent = must_calloc(f->nodes_n, sizeof(*f->parent));
    f->walk = must_calloc(f->nodes_n, sizeof(*f->walk));
    f->distance = must_calloc(f->nodes_n, sizeof(*f->distance));
}

static void flow_free(struct flow *f)
{
    free(f->rack);
    free(f->state);
    free(f->units);
    free(f->parent);
    free(f->walk);
    free(f->distance);
}

static void place_replicas(struct flow *f, const struct spread_broker *brokers, struct spread_part *parts)
{
    for (uint32_t p = 0; p < f->parts_n; p++) {
        for (uint32_t i = 0; i < parts[p].n; i++) {
            uint32_t b = spread_index_of(brokers, f->brokers_n, parts[p].replicas[i]);
            if (b < f->brokers_n && !*state(f, p, b)) {
                *state(f, p, b) = HAD;
                toggle(f, p, b);
            }
        }
    }
    for (uint32_t p = 0; p < f->parts_n; p++) {
        uint32_t n = 0;
        for (uint32_t b = 0; b < f->brokers_n; b++) {
            n += *state(f, p, b) & HAS;
            if (brokers[b].closed && !*state(f, p, b))
                *state(f, p, b) = BARRED;
        }
        for (; n > parts[p].wanted; n--)
            toggle(f, p, pick(f, p, true));
        for (; n < parts[p].wanted; n++)
            toggle(f, p, pick(f, p, false));
    }
    optimize(f);
}

// Rewrites the partition's list, those that stay first and in their order, and prepares its row of `state` for the choice of leaders.
static void take_replicas(struct flow *f, struct spread_broker *brokers, struct spread_part *part, uint32_t p)
{
    uint32_t had = part->n, leader = had ? spread_index_of(brokers, f->brokers_n, part->replicas[0]) : NONE;
    part->n = 0;
    for (uint32_t i = 0; i < had; i++) {
        uint32_t b = spread_index_of(brokers, f->brokers_n, part->replicas[i]);
        if (b < f->brokers_n && (*state(f, p, b) & HAS))
            part->replicas[part->n++] = brokers[b].id;
    }
    for (uint32_t b = 0; b < f->brokers_n; b++) {
        uint8_t *s = state(f, p, b);
        if (*s == HAS)
            part->replicas[part->n++] = brokers[b].id;
        brokers[b].replicas += *s & HAS;
        *s = !(*s & HAS) ? BARRED : b == leader ? HAD : 0;
    }
}

static void place_leaders(struct flow *f, struct spread_broker *brokers, struct spread_part *parts)
{
    memset(f->units, 0, f->nodes_n * sizeof(*f->units));
    for (uint32_t p = 0; p < f->parts_n; p++)
        toggle(f, p, spread_index_of(brokers, f->brokers_n, parts[p].replicas[0]));
    optimize(f);
    for (uint32_t p = 0; p < f->parts_n; p++) {
        struct spread_broker *leader = &brokers[pick(f, p, true)];
        uint32_t i = 0;
        while (parts[p].replicas[i] != leader->id)
            i++;
        parts[p].replicas[i] = parts[p].replicas[0];
        parts[p].replicas[0] = leader->id;
        leader->leads++;
    }
}

void spread_plan(struct spread_broker *brokers, uint32_t brokers_n, struct spread_part *parts,
                 uint32_t parts_n)
{
    struct flow f = {.parts = parts, .parts_n = parts_n, .brokers_n = brokers_n};
    for (uint32_t b = 0; b < brokers_n; b++)
        brokers[b].replicas = brokers[b].leads = 0;
    if (!parts_n || !brokers_n)
        return;
    flow_init(&f, brokers);
    place_replicas(&f, brokers, parts);
    for (uint32_t p = 0; p < parts_n; p++)
        take_replicas(&f, brokers, &parts[p], p);
    place_leaders(&f, brokers, parts);
    flow_free(&f);
}
