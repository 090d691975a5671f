// See assign.h.
#include "engine/coord/share/assign.h"

#include "engine/base/must.h"

#include <string.h>

struct hand {
    struct share_assignee *of;
    struct cg_parts gets; // on the heap, in any order
    uint32_t cap;
    uint32_t before; // gets.n when this deal began
    uint32_t looked; // how much of of->had
};

// Partitions that the same members subscribe to.
struct deal {
    struct cg_parts parts;
    uint32_t *holders; // of each, so far
    uint32_t sharing;  // and in the end
    struct hand **hands;
    uint32_t n;
};

static uint32_t load(const struct hand *h)
{
    return h->gets.n - h->before;
}

static void give(struct deal *d, struct hand *h, const struct cg_part *p)
{
    MUST_ROOM(h->gets.v, h->gets.n, h->cap);
    h->gets.v[h->gets.n++] = *p;
    d->holders[p - d->parts.v]++;
}

// Lets a member keep one more of what it had. Deals go up by topic, as its set does.
static bool keep_one(struct deal *d, struct hand *h)
{
    const struct cg_parts *had = &h->of->had;
    while (h->looked < had->n && cg_part_cmp(&had->v[h->looked], &d->parts.v[d->parts.n - 1]) <= 0) {
        const struct cg_part *old = &had->v[h->looked++];
        const struct cg_part *p = cg_parts_find(&d->parts, &old->topic, old->partition);
        if (p && d->holders[p - d->parts.v] < d->sharing) {
            give(d, h, p);
            return true;
        }
    }
    return false;
}

// Asked only where partitions are shared: then a member has two or three at most.
static bool holds(const struct hand *h, const struct cg_part *p)
{
    for (uint32_t i = h->before; i < h->gets.n; i++)
        if (!cg_part_cmp(&h->gets.v[i], p))
            return true;
    return false;
}

static struct hand *least_loaded(const struct deal *d, const struct cg_part *p)
{
    struct hand *best = NULL;
    for (uint32_t i = 0; i < d->n; i++) {
        struct hand *h = d->hands[i];
        bool less = !best || load(h) < load(best) || (load(h) == load(best) && h->before < best->before);
        if (less && (d->sharing == 1 || !holds(h, p)))
            best = h;
    }
    return best;
}

static void deal_out(struct deal *d, struct arena *a)
{
    if (!d->n || !d->parts.n)
        return;
    d->sharing = (d->n + d->parts.n - 1) / d->parts.n;
    d->holders = must_array(a, d->parts.n, sizeof(*d->holders));
    uint32_t each = d->parts.n * d->sharing / d->n, spare = d->parts.n * d->sharing % d->n;
    for (uint32_t i = 0; i < d->n; i++) {
        d->hands[i]->before = d->hands[i]->gets.n;
        while (load(d->hands[i]) < each && keep_one(d, d->hands[i]))
            continue;
    }
    for (uint32_t i = 0; i < d->n && spare; i++)
        spare -= keep_one(d, d->hands[i]);
    for (uint32_t i = 0; i < d->parts.n; i++)
        while (d->holders[i] < d->sharing)
            give(d, least_loaded(d, &d->parts.v[i]), &d->parts.v[i]);
}

void share_assign(const struct cg_parts *partitions, struct share_assignee *members, uint32_t n,
                  struct arena *a)
{
    struct hand *hands = must_array(a, n, sizeof(*hands));
    struct deal d = {.hands = must_array(a, n, sizeof(*d.hands))};
    bool together = n > 0;
    for (uint32_t i = 0; i < n; i++) {
        hands[i].of = &members[i];
        d.hands[d.n++] = &hands[i];
        together = together && cg_parts_same(&members[i].topics, &members[0].topics);
    }
    if (together) {
        d.parts.v = must_array(a, partitions->n, sizeof(*d.parts.v));
        for (uint32_t i = 0; i < partitions->n; i++)
            if (cg_parts_find(&members[0].topics, &partitions->v[i].topic, 0))
                d.parts.v[d.parts.n++] = partitions->v[i];
        deal_out(&d, a);
    }
    for (uint32_t from, to = 0; !together && cg_parts_next_topic(partitions, &from, &to);) {
        d.parts = (struct cg_parts){partitions->v + from, to - from};
        d.n = 0;
        for (uint32_t i = 0; i < n; i++)
            if (cg_parts_find(&members[i].topics, &d.parts.v->topic, 0))
                d.hands[d.n++] = &hands[i];
        deal_out(&d, a);
    }
    for (uint32_t i = 0; i < n; i++) {
        struct cg_parts *out = &members[i].gets;
        *out = (struct cg_parts){must_array(a, hands[i].gets.n, sizeof(*out->v)), hands[i].gets.n};
        if (out->n)
            memcpy(out->v, hands[i].gets.v, out->n * sizeof(*out->v));
        cg_parts_sort(out);
        free(hands[i].gets.v);
    }
}
