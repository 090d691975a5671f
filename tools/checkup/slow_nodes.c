// This file adds up what the leaders report of a slow broker, and puts it into words.
#include "tools/checkup/checkup.h"

#include <inttypes.h>
#include <time.h>

void checkup_note_slow(struct checkup *k, int32_t leader, const struct slow_broker *report)
{
    struct checkup_node *n = checkup_node(k, report->id);
    if (!n)
        return;
    slow_broker_add(&n->slow, report);
    n->slow_leaders =
        n->slow_leaders ? checkup_text(k, "%s, %d", n->slow_leaders, leader) : checkup_text(k, "%d", leader);
}

static const char *describe_cause(const struct checkup *k, const struct slow_broker *b)
{
    if (b->cause == SLOW_BROKER_RECOVERING)
        return "no write has been slow lately, and it waits to rejoin or catches up";
    if (b->cause == SLOW_BROKER_NO_FETCH)
        return "its fetch requests do not arrive";
    return checkup_text(k, "its %s takes %.0f ms for a write%s",
                        b->cause == SLOW_BROKER_DISK ? "disk" : "disk, network or CPU",
                        (double)b->write_us / 1000,
                        b->usual_us ? checkup_text(k, " (usually %.1f ms)", (double)b->usual_us / 1000) : "");
}

static const char *describe_start(const struct checkup *k, const struct slow_broker *b)
{
    char date[64];
    struct tm tm;
    int64_t s = b->age_ms / 1000;
    bool dated = gmtime_r(&(time_t){b->since_ms / 1000}, &tm) &&
                 strftime(date, sizeof(date), "%Y-%m-%d %H:%M:%S UTC", &tm);
    return checkup_text(k, "%s (%" PRId64 " %s ago)", dated ? date : "an unknown date", s < 120 ? s : s / 60,
                        s < 120 ? "s" : "min");
}

const char *checkup_describe_slow(const struct checkup *k, const struct checkup_node *n)
{
    const struct slow_broker *b = &n->slow;
    // A report is up to half a second older than the metadata.
    if (!b->partitions || n->fenced || (k->complete && n->in_sync == n->replicas))
        return NULL;
    return checkup_text(k,
                        "%s. Slow since %s, it is out of the ISR of %" PRId64
                        " partition%s led by broker%s %s, and %" PRId64 " record%s behind",
                        describe_cause(k, b), describe_start(k, b), b->partitions,
                        b->partitions == 1 ? "" : "s", strchr(n->slow_leaders, ',') ? "s" : "",
                        n->slow_leaders, b->behind, b->behind == 1 ? "" : "s");
}
