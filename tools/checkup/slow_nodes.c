// This file adds up what the leaders report of a slow broker and what it reports of itself, and puts it into words.
#include "tools/checkup/checkup.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "engine/base/text.h"
#include "proto/checkup.h"

enum { THROTTLED_PERCENT = 25 }; // a burst, such as that of a start, stays below it

void checkup_note_slow(struct checkup *k, int32_t leader, const struct slow_broker *report)
{
    struct checkup_node *n = checkup_node(k, report->id);
    if (!n)
        return;
    slow_broker_add(&n->slow, report);
    n->slow_leaders =
        n->slow_leaders ? checkup_text(k, "%s, %d", n->slow_leaders, leader) : checkup_text(k, "%d", leader);
}

void checkup_note_own_slowness(const struct checkup *k, struct checkup_node *n, struct kp_str name,
                               struct kp_str value)
{
    bool kept = kp_str_eq(name, KP_STR_LIT(KP_SLOW_KEPT));
    struct sbuf shown;
    if (value.n <= 0 || (!kept && !kp_str_eq(name, KP_STR_LIT(KP_CPU_THROTTLED))))
        return;
    sbuf_init(&shown);
    text_show(&shown, value.p, (size_t)value.n, NULL);
    if (kept)
        n->kept = checkup_text(k, "%s", sbuf_cstr(&shown));
    else
        n->throttled = (uint32_t)SL_MIN(strtoul(sbuf_cstr(&shown), NULL, 10), 100UL);
    sbuf_free(&shown);
}

static const char *describe_throttling(const struct checkup *k, const struct checkup_node *n)
{
    return n->throttled < THROTTLED_PERCENT
               ? NULL
               : checkup_text(k, "its CPU is throttled in %u %% of the periods", n->throttled);
}

// Leaders take a follower that has died out of their ISRs as they do a slow one, seconds before the controller fences it.
static bool may_be_down(const struct checkup_node *n)
{
    return n->no_response != NULL;
}

const char *checkup_slow_predicate(const struct checkup_node *n)
{
    return may_be_down(n) ? "does not replicate" : "is slow";
}

static const char *describe_symptom(const struct checkup *k, const struct slow_broker *b)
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

static const char *describe_cause(const struct checkup *k, const struct checkup_node *n)
{
    const char *throttling = describe_throttling(k, n), *symptom = describe_symptom(k, &n->slow);
    return throttling ? checkup_text(k, "%s, and %s", throttling, symptom) : symptom;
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
                        "%s. %s %s, it is out of the ISR of %" PRId64
                        " partition%s led by broker%s %s, and %" PRId64 " record%s behind",
                        may_be_down(n) ? "it is down, paused or unreachable" : describe_cause(k, n),
                        may_be_down(n) ? "Since" : "Slow since", describe_start(k, b), b->partitions,
                        b->partitions == 1 ? "" : "s", strchr(n->slow_leaders, ',') ? "s" : "",
                        n->slow_leaders, b->behind, b->behind == 1 ? "" : "s");
}

// ---- slow brokers that still lead -------------------------------------------------------------------------------------
// A leader behind a slow link finds the others slow in turn, so its word is no reason to demote them.
static bool has_sound_witness(const struct checkup *k, const struct checkup_node *n)
{
    char *end = NULL;
    for (const char *p = n->slow_leaders; *p; p = end + (*end == ',')) {
        const struct checkup_node *leader = checkup_node(k, (int32_t)strtol(p, &end, 10));
        if (leader && !leader->slowness)
            return true;
    }
    return false;
}

// A slow disk is left out: such a leader hands over by itself, or reports what it keeps.
static void report_leading(struct checkup *k, const struct checkup_node *n)
{
    const char *cause = describe_throttling(k, n);
    if (!n->slowness || !n->movable || n->no_response)
        return;
    if (!cause && (n->slow.cause == SLOW_BROKER_RECOVERING || n->slow.cause == SLOW_BROKER_DISK ||
                   !has_sound_witness(k, n)))
        return;
    checkup_add_finding(
        k, CHECKUP_WARNING, n->id, "slow leader",
        checkup_text(
            k,
            "broker %d is slow and still leads %u partition%s, whose clients wait for it: %s. `sluice broker "
            "demote %d` moves the leaderships, and `sluice broker promote %d` returns them. With kafkajs or "
            "acks=0, a change of leader can lose records (docs/CLIENTS.md)",
            n->id, n->movable, n->movable == 1 ? "" : "s",
            cause ? cause : "the likely cause is a slow network link, or else a busy host", n->id, n->id));
}

static void report_kept(struct checkup *k, const struct checkup_node *n)
{
    char *client = (char *)checkup_text(k, "%s", n->kept); // a copy to cut up
    long count = strtol(strsep(&client, " "), NULL, 10);
    const char *reason = strsep(&client, " "), *topic = strsep(&client, " ");
    if (count <= 0 || !client)
        return;
    const char *why = "", *cure = "Change that client";
    if (!strcmp(reason, KP_KEPT_NO_ACKS)) {
        why = "writes with acks=0, and ";
        cure = "Use acks=all";
    } else if (!strcmp(reason, KP_KEPT_KAFKAJS)) {
        why = "may be kafkajs, and ";
        cure = "Use a maintained client";
    }
    checkup_add_finding(
        k, CHECKUP_WARNING, n->id, "slow leader",
        checkup_text(k,
                     "broker %d has a slow disk, but topic %s is not handed over (such topics: %ld): its "
                     "client '%s' %scould lose records at a change of leader. %s (docs/CLIENTS.md). `sluice "
                     "broker demote %d` moves the leaderships now, at the risk of that loss",
                     n->id, topic, count, client, why, cure, n->id));
}

void checkup_report_slow_leaders(struct checkup *k)
{
    for (const struct checkup_node *n = k->nodes; n < k->nodes + k->nodes_n; n++) {
        const char *throttling = describe_throttling(k, n);
        if (throttling)
            checkup_add_finding(
                k, CHECKUP_WARNING, n->id, "CPU",
                checkup_text(k,
                             "broker %d: %s, which delays its requests. Raise or remove its CPU limit: "
                             "resources.limits.cpu in Kubernetes, --cpus in Docker, CPUQuota in systemd",
                             n->id, throttling));
        if (n->kept && n->movable) // the report outlasts a demotion by some seconds
            report_kept(k, n);
        else
            report_leading(k, n);
    }
}
