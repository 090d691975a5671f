// Adds up, prints and parses the reports on brokers whose replicas are out of their ISRs for slowness (slow_brokers.h). All functions are
// pure.
//
// A sum adds the partitions and the missing records, keeps the earliest start, and takes the write times of the slowest part with the
// highest cause. The text comes from other brokers, perhaps of other releases, so the parser rejects malformed or overflowing numbers,
// but accepts further fields and unknown causes.
#include "engine/shard/health/slow_brokers.h"

#include <inttypes.h>
#include <stdio.h>

static int64_t saturated_sum(int64_t a, int64_t b)
{
    return a > INT64_MAX - b ? INT64_MAX : a + b;
}

void slow_broker_add(struct slow_broker *sum, const struct slow_broker *part)
{
    if (!sum->partitions) {
        *sum = *part;
        return;
    }
    sum->partitions = saturated_sum(sum->partitions, part->partitions);
    sum->behind = saturated_sum(sum->behind, part->behind);
    if (part->age_ms > sum->age_ms) {
        sum->since_ms = part->since_ms;
        sum->age_ms = part->age_ms;
    }
    if (part->cause > sum->cause || (part->cause == sum->cause && part->write_us > sum->write_us)) {
        sum->cause = part->cause;
        sum->write_us = part->write_us;
        sum->usual_us = part->usual_us;
    }
}

void slow_brokers_add(struct slow_brokers *all, const struct slow_broker *part)
{
    uint32_t i = 0;
    while (i < all->n && all->v[i].id != part->id)
        i++;
    if (i < all->n)
        slow_broker_add(&all->v[i], part);
    else if (i < SLOW_BROKERS_MAX)
        all->v[all->n++] = *part;
}

const char *slow_broker_cause_name(enum slow_broker_cause cause)
{
    static const char *const NAMES[] = {"recovering", "replication", "no_fetch", "disk"};
    return NAMES[cause];
}

void slow_broker_print(const struct slow_broker *b, char text[SLOW_BROKER_TEXT_MAX])
{
    (void)snprintf(text, SLOW_BROKER_TEXT_MAX,
                   "%d %d %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64, b->id,
                   (int)b->cause, b->partitions, b->behind, b->since_ms, b->age_ms, b->write_us, b->usual_us);
}

// Parses the decimal number at *at, and moves *at past the space after it. Returns false if there is no valid number.
static bool take_number(const char *text, size_t n, size_t *at, int64_t *out)
{
    size_t first = *at;
    for (*out = 0; *at < n && text[*at] != ' '; ++*at) {
        int digit = text[*at] - '0';
        if (digit < 0 || digit > 9 || *out > (INT64_MAX - digit) / 10)
            return false;
        *out = *out * 10 + digit;
    }
    return (*at)++ > first;
}

bool slow_broker_parse(const char *text, size_t n, struct slow_broker *out)
{
    int64_t id = 0, cause = 0;
    int64_t *const fields[] = {&id,          &cause,         &out->partitions, &out->behind, &out->since_ms,
                               &out->age_ms, &out->write_us, &out->usual_us,   NULL};
    for (size_t i = 0, at = 0; fields[i]; i++)
        if (!take_number(text, n, &at, fields[i]))
            return false;
    out->id = (int32_t)id;
    out->cause = cause > SLOW_BROKER_DISK ? SLOW_BROKER_REPLICATION : (enum slow_broker_cause)cause;
    return id <= INT32_MAX && out->partitions;
}
