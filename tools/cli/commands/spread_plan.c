// While the plan is made, a partition's replicas are indexes of brokers instead of their ids.
#include "tools/cli/commands/spread_plan.h"

#include <stdbool.h>

struct brokers {
    struct spread_broker *v;
    int32_t n;
};

// How many of the partition's replicas, but for the one at `slot`, share a rack with broker `b`. -1: one of them is on it.
static int neighbours(struct brokers all, const struct spread_part *p, uint32_t slot, int32_t b)
{
    int n = 0;
    for (uint32_t i = 0; i < p->n; i++) {
        if (i != slot && p->replicas[i] == b)
            return -1;
        n += i != slot && all.v[p->replicas[i]].rack == all.v[b].rack;
    }
    return n;
}

static int32_t best_for(struct brokers all, const struct spread_part *p, uint32_t slot)
{
    int32_t best = 0;
    int fewest = -1;
    for (int32_t b = 0; b < all.n; b++) {
        int n = neighbours(all, p, slot, b);
        if (n >= 0 &&
            (fewest < 0 || n < fewest || (n == fewest && all.v[b].replicas < all.v[best].replicas))) {
            best = b;
            fewest = n;
        }
    }
    return best;
}

static void keep(struct brokers all, struct spread_part *p)
{
    uint32_t had = p->n;
    p->n = 0;
    for (uint32_t i = 0; i < had && p->n < p->wanted; i++) {
        int32_t b = 0;
        while (b < all.n && all.v[b].id != p->replicas[i])
            b++;
        if (b == all.n)
            continue;
        p->replicas[p->n++] = b;
        all.v[b].replicas++;
    }
}

static void fill(struct brokers all, struct spread_part *p)
{
    for (; p->n < p->wanted; p->n++) {
        p->replicas[p->n] = best_for(all, p, p->n);
        all.v[p->replicas[p->n]].replicas++;
    }
}

static bool move_replica(struct brokers all, struct spread_part *p)
{
    for (uint32_t slot = p->n; slot-- > 0;) {
        int32_t from = p->replicas[slot], to = best_for(all, p, slot);
        if (all.v[to].replicas + 1 >= all.v[from].replicas &&
            neighbours(all, p, slot, to) == neighbours(all, p, slot, from))
            continue;
        all.v[from].replicas--;
        all.v[to].replicas++;
        p->replicas[slot] = to;
        return true;
    }
    return false;
}

static bool move_lead(struct brokers all, struct spread_part *p)
{
    uint32_t best = 0;
    for (uint32_t i = 1; i < p->n; i++)
        if (all.v[p->replicas[i]].leads < all.v[p->replicas[best]].leads)
            best = i;
    int32_t from = p->replicas[0], to = p->replicas[best];
    if (all.v[to].leads + 1 >= all.v[from].leads)
        return false;
    all.v[from].leads--;
    all.v[to].leads++;
    p->replicas[0] = to;
    p->replicas[best] = from;
    return true;
}

// Ends, since each step makes racks or counts more even. It strides through the list, so that all topics take part.
static void improve(struct brokers all, struct spread_part *parts, uint32_t n,
                    bool (*step)(struct brokers, struct spread_part *))
{
    const uint64_t prime = 2654435761u; // above any n, so each partition comes once
    for (bool more = true; more;) {
        more = false;
        for (uint32_t i = 0; i < n; i++)
            more |= step(all, &parts[i * prime % n]);
    }
}

void spread_plan(struct spread_broker *brokers, uint32_t brokers_n, struct spread_part *parts,
                 uint32_t parts_n)
{
    struct brokers all = {brokers, (int32_t)brokers_n};
    for (uint32_t i = 0; i < brokers_n; i++)
        brokers[i].replicas = brokers[i].leads = 0;
    for (uint32_t i = 0; i < parts_n; i++)
        keep(all, &parts[i]);
    for (uint32_t i = 0; i < parts_n; i++)
        fill(all, &parts[i]);
    improve(all, parts, parts_n, move_replica);
    for (uint32_t i = 0; i < parts_n; i++)
        brokers[parts[i].replicas[0]].leads++;
    improve(all, parts, parts_n, move_lead);
    for (uint32_t i = 0; i < parts_n; i++)
        for (uint32_t k = 0; k < parts[i].n; k++)
            parts[i].replicas[k] = brokers[parts[i].replicas[k]].id;
}
