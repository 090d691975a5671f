#include "bench/load/at/ledger.h"

#include <string.h>

#include "engine/base/must.h"

// Of 64 records.
struct marks {
    uint64_t acknowledged, stored;
};

// One producer's records in one partition, by their sequence from 0.
struct account {
    struct marks *marks;
    uint64_t marks_n;
    uint64_t last_ack;
    int64_t lowest_offset;  // valid if it has marks
    uint64_t *window_first; // by window: the lowest sequence that is stored, or UINT64_MAX; NULL: none is
    uint64_t expired_below;
    bool expiring; // until its next stored record
};

struct ledger {
    struct ledger_config config;
    struct account *accounts; // by partition, then producer
    uint64_t twice[TIMELINE_COMMANDS_MAX + 1];
};

struct ledger *ledger_new(const struct ledger_config *config)
{
    struct ledger *l = must_calloc(1, sizeof(*l));
    l->config = *config;
    l->accounts = must_calloc((size_t)config->producers * config->parts, sizeof(*l->accounts));
    return l;
}

void ledger_free(struct ledger *l)
{
    if (!l)
        return;
    for (size_t i = 0; i < (size_t)l->config.producers * l->config.parts; i++) {
        free(l->accounts[i].marks);
        free(l->accounts[i].window_first);
    }
    free(l->accounts);
    free(l);
}

static struct account *account_of(const struct ledger *l, uint32_t part, uint32_t producer)
{
    SL_ASSERT(part < l->config.parts && producer < l->config.producers);
    return &l->accounts[(size_t)part * l->config.producers + producer];
}

void ledger_acknowledged(struct ledger *l, const struct ledger_batch *batch, uint64_t now)
{
    struct account *a = account_of(l, batch->part, batch->producer);
    uint64_t first = batch->sequence - l->config.first_sequence, end = first + batch->records;
    if (!a->marks)
        a->lowest_offset = INT64_MAX;
    if (end / 64 >= a->marks_n) {
        uint64_t n = end / 64 + end / 128 + 1;
        a->marks = must_have(realloc(a->marks, n * sizeof(*a->marks)));
        memset(a->marks + a->marks_n, 0, (n - a->marks_n) * sizeof(*a->marks));
        a->marks_n = n;
    }
    for (uint64_t i = first; i < end; i++)
        a->marks[i / 64].acknowledged |= UINT64_C(1) << i % 64;
    if (batch->offset >= 0)
        a->lowest_offset = SL_MIN(a->lowest_offset, batch->offset);
    a->last_ack = now;
}

int64_t ledger_lowest_offset(const struct ledger *l, uint32_t part)
{
    int64_t lowest = INT64_MAX;
    for (uint32_t producer = 0; producer < l->config.producers; producer++) {
        const struct account *a = account_of(l, part, producer);
        lowest = a->marks ? SL_MIN(lowest, a->lowest_offset) : lowest;
    }
    return lowest;
}

static uint32_t window_of(const struct ledger *l, uint64_t time)
{
    return timeline_window(l->config.starts, time + l->config.margin);
}

void ledger_stored(struct ledger *l, uint32_t part, uint32_t producer, uint64_t sequence, uint64_t due)
{
    struct account *a = producer < l->config.producers ? account_of(l, part, producer) : NULL;
    uint64_t i = sequence - l->config.first_sequence, bit = UINT64_C(1) << i % 64;
    if (!a || i / 64 >= a->marks_n)
        return;
    uint32_t window = window_of(l, due);
    if (!a->window_first) {
        size_t size = (timeline_window(l->config.starts, UINT64_MAX) + 1) * sizeof(*a->window_first);
        a->window_first = memset(must_have(malloc(size)), 0xff, size);
    }
    a->window_first[window] = SL_MIN(a->window_first[window], i);
    l->twice[window] += (a->marks[i / 64].stored & bit) != 0;
    a->marks[i / 64].stored |= bit;
    if (a->expiring)
        a->expired_below = SL_MAX(a->expired_below, i);
    a->expiring = false;
}

void ledger_expired(struct ledger *l, uint32_t part)
{
    for (uint32_t producer = 0; producer < l->config.producers; producer++)
        account_of(l, part, producer)->expiring = true;
}

// It goes backwards, so that `window` is that of the next record that is stored.
static void account_balance(const struct ledger *l, const struct account *a, struct ledger_balance *out)
{
    uint32_t window = window_of(l, a->last_ack),
             stored_window = timeline_window(l->config.starts, UINT64_MAX);
    for (uint64_t i = a->marks_n * 64; i--;) {
        const struct marks *m = &a->marks[i / 64];
        if (m->stored >> i % 64 & 1) {
            while (stored_window && a->window_first[stored_window] > i)
                stored_window--;
            window = stored_window;
        } else if (!(m->acknowledged >> i % 64 & 1)) {
            continue;
        } else if (a->expiring || i < a->expired_below) {
            out->expired++;
            out->expired_window = SL_MAX(out->expired_window, window);
        } else {
            out->lost[window]++;
        }
    }
}

struct ledger_balance ledger_balance(const struct ledger *l)
{
    struct ledger_balance balance = {0};
    memcpy(balance.twice, l->twice, sizeof(balance.twice));
    for (size_t i = 0; i < (size_t)l->config.producers * l->config.parts; i++)
        account_balance(l, &l->accounts[i], &balance);
    return balance;
}
