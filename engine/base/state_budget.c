// See state_budget.h.
#include "engine/base/state_budget.h"

#include "engine/base/err.h"

static const char *const NAMES[STATE_KINDS] = {
    [STATE_METADATA] = "metadata_bytes",
    [STATE_GROUPS] = "groups_bytes",
    [STATE_TRANSACTIONAL_IDS] = "transactional_ids_bytes",
    [STATE_PRODUCERS] = "producer_entries",
    [STATE_ABORTED] = "aborted_transactions",
    [STATE_SHARE_PARTITIONS] = "share_partitions",
    [STATE_QUOTA_ENTITIES] = "quota_entities",
    [STATE_CLIENT_METRICS] = "client_metrics_bytes",
    [STATE_SEGMENTS] = "segments",
    [STATE_CONNECTIONS] = "connections",
};

static uint64_t reserve_of(const struct state_budget *b, enum state_kind kind)
{
    return kind < STATE_SEGMENTS ? b->defaults[kind] / 8 : 0;
}

// How many equal shares of a coordinator's partitions the broker leads; at least 1.
static double shares_led(const struct state_budget *b, enum state_kind kind)
{
    uint32_t replicas = b->replicas[kind], led = b->led[kind], price = b->prices[kind];
    double shares = replicas ? (double)SL_MIN(led, replicas) * price / STATE_AT_COST / replicas : 1;
    return SL_MAX(shares, 1.0);
}

// Two threads may store in the wrong order; the next figure corrects that.
static void count(struct state_budget *b, enum state_kind kind, uint64_t bytes)
{
    if (b->replicas[kind])
        bytes = (uint64_t)((double)bytes / shares_led(b, kind));
    uint64_t now = SL_MIN(SL_MAX(bytes, reserve_of(b, kind)), b->defaults[kind]);
    now += (bytes - SL_MIN(bytes, b->defaults[kind])) * b->prices[kind] / STATE_AT_COST;
    if (now != b->counted[kind])
        b->counted[kind] = now;
}

void state_budget_init(struct state_budget *b, uint64_t max, const uint64_t defaults[STATE_KINDS])
{
    *b = (struct state_budget){.max = max};
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        b->defaults[kind] = defaults[kind];
        count(b, kind, 0);
    }
}

void state_budget_lend(struct state_budget *b, enum state_kind kind, uint32_t price)
{
    SL_ASSERT(kind < STATE_SEGMENTS && (!price || price >= STATE_AT_COST));
    if (b)
        b->prices[kind] = price;
}

void state_budget_set_replicas(struct state_budget *b, enum state_kind kind, uint32_t replicas)
{
    if (b)
        b->replicas[kind] = replicas;
}

void state_budget_set_led(struct state_budget *b, enum state_kind kind, uint32_t *part, uint32_t led)
{
    if (b && led != *part)
        b->led[kind] += led - *part; // a fall wraps around, and so subtracts
    *part = led;
}

void state_budget_set(struct state_budget *b, enum state_kind kind, uint64_t bytes)
{
    if (b)
        count(b, kind, bytes);
}

void state_budget_set_part(struct state_budget *b, enum state_kind kind, uint64_t *part, uint64_t bytes)
{
    if (!b)
        return;
    uint64_t change = bytes - *part; // a fall wraps around, and so subtracts
    count(b, kind, atomic_fetch_add(&b->held[kind], change) + change);
    *part = bytes;
}

static uint64_t used_but(const struct state_budget *b, enum state_kind left_out)
{
    uint64_t sum = 0;
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++)
        sum += kind == left_out ? 0 : b->counted[kind];
    return sum;
}

uint64_t state_budget_used(const struct state_budget *b)
{
    return used_but(b, STATE_KINDS);
}

// A kind is refused when less than a seventh of its own use is free.
bool state_budget_is_crowded_by(const struct state_budget *b, enum state_kind kind)
{
    return b && b->max - SL_MIN(state_budget_used(b), b->max) < used_but(b, kind) / 4;
}

// What a borrowing kind may hold, if it may count `room` bytes.
static uint64_t with_loan(const struct state_budget *b, enum state_kind kind, uint64_t room, uint32_t price)
{
    uint64_t part = b->defaults[kind], most = SL_MIN(room, b->max / 3 * 2);
    return part + (most - SL_MIN(most, part)) * STATE_AT_COST / price;
}

uint64_t state_budget_ceiling(const struct state_budget *b, enum state_kind kind, uint64_t max, uint64_t unit,
                              uint32_t price)
{
    SL_ASSERT(unit && price >= STATE_AT_COST);
    return b ? SL_MAX(max, with_loan(b, kind, b->max, price) / unit) : max;
}

uint64_t state_budget_limit(const struct state_budget *b, enum state_kind kind, uint64_t max, uint64_t unit)
{
    SL_ASSERT(kind < STATE_SEGMENTS && unit);
    if (!b)
        return max;
    uint64_t left = b->max - SL_MIN(used_but(b, kind), b->max);
    uint64_t bytes = SL_MAX(left - left / 8, reserve_of(b, kind));
    double shares = shares_led(b, kind);
    uint64_t lowered = SL_MIN(SL_MAX(bytes / unit, UINT64_C(1)), max);
    if (bytes < b->defaults[kind])
        return (uint64_t)(shares * (double)lowered);
    uint32_t price = b->prices[kind];
    return price ? SL_MAX(max, (uint64_t)(shares * (double)with_loan(b, kind, bytes, price)) / unit) : max;
}

uint32_t state_budget_sockets(const struct state_budget *b)
{
    enum { STEPS = 16 }; // so that the limit does not follow every small change of the others
    if (!b)
        return UINT32_MAX;
    uint64_t part = b->defaults[STATE_CONNECTIONS], most = b->max + b->max / 3;
    uint64_t room = most - SL_MIN(used_but(b, STATE_CONNECTIONS), most);
    if (room >= part)
        return UINT32_MAX;
    uint64_t steps = SL_MAX(room * STEPS / part, (uint64_t)STEPS / 4);
    return (uint32_t)SL_MIN(part / STEPS * steps / STATE_CONNECTION_BYTES, (uint64_t)UINT32_MAX);
}

const char *state_budget_largest(const struct state_budget *b)
{
    enum state_kind largest = 0;
    for (enum state_kind kind = 1; kind < STATE_KINDS; kind++)
        if (b->counted[kind] > b->counted[largest])
            largest = kind;
    return NAMES[largest];
}
