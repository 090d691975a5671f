// This file plans by bytes. See spread_plan.h.
//
// First come the moves that are required: off brokers that leave, for a new replication factor, and into more racks. Then brokers are
// brought into a band around the mean. No plan can copy less than the bytes above the band, or those missing below it, whichever is
// more. The exact optimum is NP-hard, so the stages of `enum stage` try the moves that stay within that bound first, and moves that
// have become unnecessary are taken back. Each move of a stage lowers the variance, so the stage ends.
#include "tools/cli/commands/spread_plan.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"

enum { HAS = 1, HAD = 2 }; // a partition's replica on a broker: in the plan, and before it
enum { BAND_PERCENT = 10 };
#define NONE UINT32_MAX

enum stage {
    BOTH_OUTSIDE, // from above the band to below it: each byte helps twice
    ONE_OUTSIDE,  // the other broker stays in the band
    ANY_GAIN,     // it may leave the band, and a partition may be larger than needed
};

struct ranked {
    int64_t bytes;
    uint32_t index;
};

struct plan {
    struct spread_broker *brokers;
    struct spread_part *parts;
    uint32_t brokers_n, parts_n;
    uint8_t *state;                   // for each broker and partition
    struct ranked *largest, *fullest; // partitions and brokers
    int64_t mean, low, high;
};

static int by_bytes(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;
    return x->bytes != y->bytes ? sl_compare_i64(&y->bytes, &x->bytes) : sl_compare_u32(&x->index, &y->index);
}

static uint8_t *state(const struct plan *s, uint32_t p, uint32_t b)
{
    return &s->state[(size_t)b * s->parts_n + p];
}

static void toggle(struct plan *s, uint32_t p, uint32_t b)
{
    bool adds = (*state(s, p, b) ^= HAS) & HAS;
    int64_t bytes = adds ? s->parts[p].bytes : -s->parts[p].bytes;
    s->brokers[b].bytes += bytes;
    s->brokers[b].replicas += adds ? 1 : UINT32_MAX;
    if (!(*state(s, p, b) & HAD)) // a replica that leaves frees its space only when the copies are complete
        s->brokers[b].space -= bytes;
}

static void move(struct plan *s, uint32_t p, uint32_t from, uint32_t to)
{
    toggle(s, p, from);
    toggle(s, p, to);
}

// Counts the partition's replicas on the other brokers of this one's rack.
static uint32_t rack_mates(const struct plan *s, uint32_t p, uint32_t b)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->brokers_n; i++)
        n += i != b && s->brokers[i].rack == s->brokers[b].rack && (*state(s, p, i) & HAS);
    return n;
}

static bool accepts(const struct plan *s, uint32_t p, uint32_t b)
{
    return *state(s, p, b) == HAD ||
           (!*state(s, p, b) && !s->brokers[b].closed && s->brokers[b].space >= s->parts[p].bytes);
}

static bool may_move(const struct plan *s, uint32_t p, uint32_t from, uint32_t to)
{
    return (*state(s, p, from) & HAS) && accepts(s, p, to) &&
           (s->brokers[from].rack == s->brokers[to].rack || rack_mates(s, p, to) <= rack_mates(s, p, from));
}

// A broker that cannot grow to the mean does not count, since the others must hold the rest.
static void set_band(struct plan *s, int64_t total)
{
    s->mean = total / s->brokers_n;
    for (uint32_t round = 0; round < s->brokers_n; round++) {
        int64_t rest = total, n = s->brokers_n;
        for (const struct spread_broker *b = s->brokers; b < s->brokers + s->brokers_n; b++) {
            int64_t growth = b->closed ? 0 : b->space;
            if (growth < s->mean - s->mean * BAND_PERCENT / 100 - b->bytes) {
                rest -= b->bytes + growth;
                n--;
            }
        }
        s->mean = n ? rest / n : s->mean;
    }
    s->low = s->mean - s->mean * BAND_PERCENT / 100;
    s->high = s->mean + s->mean * BAND_PERCENT / 100;
}

// ---- required moves -------------------------------------------------------------------------------------------------------
// Returns the worst broker that has the partition, or the best one that accepts it. Partitions that are too small to matter go by
// replica counts, or all empty ones would land on one broker.
static uint32_t pick(const struct plan *s, uint32_t p, bool held)
{
    bool small = s->parts[p].bytes <= (s->high - s->mean) / s->parts_n;
    int64_t sign = held ? -1 : 1, best_mates = 0, best_load = 0;
    uint32_t best = NONE;
    for (uint32_t b = 0; b < s->brokers_n; b++) {
        if (held ? !(*state(s, p, b) & HAS) : !accepts(s, p, b))
            continue;
        int64_t mates = sign * rack_mates(s, p, b);
        int64_t load = sign * (small ? s->brokers[b].replicas : s->brokers[b].bytes);
        if (best == NONE || mates < best_mates || (mates == best_mates && load < best_load)) {
            best = b;
            best_mates = mates;
            best_load = load;
        }
    }
    return best;
}

static bool set_replica_count(struct plan *s, uint32_t p)
{
    uint32_t n = 0;
    for (uint32_t b = 0; b < s->brokers_n; b++)
        n += *state(s, p, b) & HAS;
    for (; n > s->parts[p].wanted; n--)
        toggle(s, p, pick(s, p, true));
    for (; n < s->parts[p].wanted; n++) {
        uint32_t b = pick(s, p, false);
        if (b == NONE)
            return false;
        toggle(s, p, b);
    }
    return true;
}

static void span_racks(struct plan *s, uint32_t p)
{
    for (;;) {
        uint32_t from = pick(s, p, true), to = pick(s, p, false);
        if (to == NONE || rack_mates(s, p, to) >= rack_mates(s, p, from))
            return;
        move(s, p, from, to);
    }
}

// ---- balancing ------------------------------------------------------------------------------------------------------------
// Returns how many bytes are to go from one broker to the other; 0 or less: none.
static int64_t bytes_to_move(const struct plan *s, int64_t from, int64_t to, enum stage stage)
{
    int64_t surplus = from - s->high, deficit = s->low - to, half = (from - to) / 2;
    if (half <= s->mean / 100) // where racks keep both outside the band, this is even enough
        return 0;
    if (stage == BOTH_OUTSIDE)
        return SL_MIN(surplus, deficit);
    int64_t needed = SL_MAX(surplus, deficit), inside = SL_MIN(from - s->low, s->high - to);
    needed = SL_MIN(needed, half);
    return stage == ONE_OUTSIDE ? SL_MIN(needed, inside) : needed;
}

// A partition of nearly the difference between two brokers would only exchange their places.
static bool is_worth_moving(const struct plan *s, int64_t bytes, int64_t from, int64_t to)
{
    int64_t gap = from - to, deviation = SL_MAX(from - s->mean, s->mean - to);
    return bytes < gap && (bytes < deviation || bytes <= gap - gap / 10);
}

static bool transfer(struct plan *s, uint32_t from, uint32_t to, enum stage stage)
{
    int64_t source = s->brokers[from].bytes, target = s->brokers[to].bytes;
    int64_t wanted = bytes_to_move(s, source, target, stage), fitting = 0;
    const struct ranked *end = s->largest + s->parts_n, *larger = NULL;
    if (wanted <= 0)
        return false;
    for (const struct ranked *p = s->largest; p < end && p->bytes && fitting < wanted; p++) {
        if (!may_move(s, p->index, from, to))
            continue;
        if (p->bytes <= wanted)
            fitting += p->bytes;
        else
            larger = p;
    }
    if (stage == ANY_GAIN && fitting < wanted && larger &&
        is_worth_moving(s, larger->bytes, source, target)) {
        move(s, larger->index, from, to);
        return true;
    }
    if (fitting < wanted && fitting <= s->mean / 100) // many moves for no visible gain
        return false;
    for (const struct ranked *p = s->largest; p < end && p->bytes; p++) {
        if (p->bytes <= wanted && may_move(s, p->index, from, to)) {
            move(s, p->index, from, to);
            wanted -= p->bytes;
        }
    }
    return true;
}

static void run_stage(struct plan *s, enum stage stage)
{
    for (bool moved = true; moved;) {
        moved = false;
        for (uint32_t b = 0; b < s->brokers_n; b++)
            s->fullest[b] = (struct ranked){s->brokers[b].bytes, b};
        sl_sort(s->fullest, s->brokers_n, sizeof(*s->fullest), by_bytes);
        for (uint32_t from = 0; from < s->brokers_n; from++)
            for (uint32_t to = s->brokers_n - 1; to > from; to--)
                moved |= transfer(s, s->fullest[from].index, s->fullest[to].index, stage);
    }
}

static void take_back(struct plan *s, uint32_t p)
{
    int64_t bytes = s->parts[p].bytes;
    for (uint32_t old = 0; old < s->brokers_n; old++)
        for (uint32_t b = 0; b < s->brokers_n && *state(s, p, old) == HAD; b++)
            if (*state(s, p, b) == HAS && s->brokers[b].bytes - bytes >= s->low &&
                s->brokers[old].bytes + bytes <= s->high && may_move(s, p, b, old))
                move(s, p, b, old);
}

static void balance(struct plan *s)
{
    for (uint32_t i = 0; i < s->parts_n; i++)
        span_racks(s, s->largest[i].index);
    run_stage(s, BOTH_OUTSIDE);
    run_stage(s, ONE_OUTSIDE);
    run_stage(s, ANY_GAIN);
    for (uint32_t i = 0; i < s->parts_n; i++)
        take_back(s, s->largest[i].index);
    run_stage(s, ANY_GAIN); // that has freed space
}

// ---- input and output -----------------------------------------------------------------------------------------------------
static void load(struct plan *s)
{
    int64_t total = 0;
    for (uint32_t b = 0; b < s->brokers_n; b++) {
        s->brokers[b].replicas = 0;
        total += s->brokers[b].bytes;
    }
    for (uint32_t p = 0; p < s->parts_n; p++) {
        s->largest[p] = (struct ranked){s->parts[p].bytes, p};
        total += s->parts[p].bytes * s->parts[p].wanted;
        for (uint32_t i = 0; i < s->parts[p].n; i++) {
            uint32_t b = spread_index_of(s->brokers, s->brokers_n, s->parts[p].replicas[i]);
            if (b < s->brokers_n && !*state(s, p, b)) {
                *state(s, p, b) = HAD;
                toggle(s, p, b);
            }
        }
    }
    sl_sort(s->largest, s->parts_n, sizeof(*s->largest), by_bytes);
    set_band(s, total);
}

static void store(const struct plan *s, uint32_t p)
{
    struct spread_part *part = &s->parts[p];
    uint32_t n = 0, added = 0;
    for (uint32_t i = 0; n < part->wanted; i++) {
        uint32_t b = i < part->n ? spread_index_of(s->brokers, s->brokers_n, part->replicas[i]) : NONE;
        while (added < s->brokers_n && *state(s, p, added) != HAS)
            added++;
        if (b < s->brokers_n && (*state(s, p, b) & HAS))
            part->replicas[n++] = s->brokers[b].id;
        else if (added < s->brokers_n)
            part->replicas[n++] = s->brokers[added++].id;
        else
            SL_ASSERT(i < part->n);
    }
    part->n = n;
}

const struct spread_part *spread_plan_bytes(struct spread_broker *brokers, uint32_t brokers_n,
                                            struct spread_part *parts, uint32_t parts_n, bool balanced)
{
    if (!parts_n || !brokers_n)
        return parts_n ? parts : NULL;
    const struct spread_part *unplaced = NULL;
    struct plan s = {.brokers = brokers,
                     .parts = parts,
                     .brokers_n = brokers_n,
                     .parts_n = parts_n,
                     .state = must_calloc(parts_n, brokers_n),
                     .largest = must_calloc(parts_n, sizeof(*s.largest)),
                     .fullest = must_calloc(brokers_n, sizeof(*s.fullest))};
    load(&s);
    for (uint32_t i = 0; i < parts_n && !unplaced; i++)
        if (!set_replica_count(&s, s.largest[i].index))
            unplaced = &parts[s.largest[i].index];
    if (!unplaced && balanced)
        balance(&s);
    for (uint32_t p = 0; p < parts_n && !unplaced; p++)
        store(&s, p);
    free(s.state);
    free(s.largest);
    free(s.fullest);
    return unplaced;
}
