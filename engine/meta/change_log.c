// Writes the log lines about metadata changes: brokers that register or are fenced, topics that are created, grown or deleted, and new
// leaders, ISRs and reassignments. It finds them by comparing the metadata image with the one that is about to be published, and shows
// old and new values. Only the node that decided logs them: the active controller, or a standalone broker.
//
// After LINES_MAX lines about topics and partitions, one more line has the totals.
#include "engine/meta/meta_private.h"

#include <stdio.h>

enum { LINES_MAX = 100 }; // lines about topics and partitions, for one new image

// The totals of one comparison.
struct tally {
    uint32_t lines;                   // including those beyond LINES_MAX, which are not logged
    uint32_t created, deleted, grown; // topics
    // Changed partitions: all, and by kind of change.
    uint32_t partitions, leaders, offline, isrs, reassignments;
    const char *module; // the name under which the lines are logged
};

// Counts a line, and returns whether it may still be logged.
static bool has_line(struct tally *t)
{
    return t->lines++ < LINES_MAX;
}

// ---- partitions ---------------------------------------------------------------------------------------------------------
#define DIFFER(a, b, list) (!ids_equal(IDS(a, list), IDS(b, list)))

static void put_brokers(struct sbuf *out, struct ids a)
{
    sbuf_putc(out, '[');
    for (uint32_t i = 0; i < a.n; i++)
        sbuf_printf(out, i ? ",%d" : "%d", a.v[i]);
    sbuf_putc(out, ']');
}

// Prints " name=[old]->[new]". An unchanged list is printed once, and only if `always` is set.
static void put_change(struct sbuf *out, const char *name, struct ids was, struct ids is, bool always)
{
    if (!always && ids_equal(was, is))
        return;
    sbuf_printf(out, " %s=", name);
    if (!ids_equal(was, is)) {
        put_brokers(out, was);
        sbuf_puts(out, "->");
    }
    put_brokers(out, is);
}

static const char *reassignment_event(const struct meta_partition *was, const struct meta_partition *is)
{
    if (!DIFFER(was, is, replicas) && !DIFFER(was, is, adding) && !DIFFER(was, is, removing))
        return NULL;
    if (is->adding_n || is->removing_n)
        return "reassignment started";
    bool cancelled = false;
    for (uint32_t i = 0; i < was->adding_n; i++)
        cancelled |= !meta_ids_have(is->replicas, is->replicas_n, was->adding[i]);
    for (uint32_t i = 0; i < was->removing_n; i++)
        cancelled |= meta_ids_have(is->replicas, is->replicas_n, was->removing[i]);
    return cancelled ? "reassignment cancelled" : "reassignment completed";
}

static void log_partition_change(struct tally *t, const struct meta_topic *topic, uint32_t index,
                                 const struct meta_partition *was)
{
    const struct meta_partition *is = &topic->partitions[index];
    const char *moved = was->partition_epoch == is->partition_epoch ? NULL : reassignment_event(was, is);
    bool leader = was->leader != is->leader, isr = DIFFER(was, is, isr);
    struct sbuf text;
    if (!moved && !leader && !isr && !DIFFER(was, is, elr))
        return;
    t->partitions++;
    t->leaders += leader;
    t->offline += leader && is->leader == NO_LEADER;
    t->isrs += isr;
    t->reassignments += moved != NULL;
    if (!has_line(t))
        return;
    sbuf_init(&text);
    if (leader)
        sbuf_printf(&text, "%d->", was->leader);
    sbuf_printf(&text, "%d leader_epoch=", is->leader);
    if (was->leader_epoch != is->leader_epoch)
        sbuf_printf(&text, "%d->", was->leader_epoch);
    sbuf_printf(&text, "%d", is->leader_epoch);
    put_change(&text, "isr", IDS(was, isr), IDS(is, isr), true);
    put_change(&text, "elr", IDS(was, elr), IDS(is, elr), is->elr_n);
    put_change(&text, "replicas", IDS(was, replicas), IDS(is, replicas), moved != NULL);
    put_change(&text, "adding", IDS(was, adding), IDS(is, adding), false);
    put_change(&text, "removing", IDS(was, removing), IDS(is, removing), false);
    const char *event = leader ? "leader changed" : isr ? "ISR changed" : "ELR changed";
    sl_log(SL_INFO, t->module, "%s partition=%s-%u leader=%s partition_epoch=%d", moved ? moved : event,
           topic->name, index, sbuf_cstr(&text), is->partition_epoch);
    sbuf_free(&text);
}

// ---- topics -------------------------------------------------------------------------------------------------------------
static void log_topic_event(struct tally *t, const struct meta_topic *topic, const char *event)
{
    char id[SL_UUID_TEXT_LEN + 1];
    if (!has_line(t))
        return;
    sl_uuid_to_text(&topic->id, id);
    sl_log(SL_INFO, t->module, "topic %s topic=%s id=%s partitions=%u replication_factor=%u", event,
           topic->name, id, topic->partitions_n, topic->partitions_n ? topic->partitions->replicas_n : 0);
}

static void log_topic_change(struct tally *t, const struct meta_topic *was, const struct meta_topic *is)
{
    if (!was) {
        t->created++;
        log_topic_event(t, is, "created");
        return;
    }
    t->grown += was->partitions_n != is->partitions_n;
    if (was->partitions_n != is->partitions_n && has_line(t))
        sl_log(SL_INFO, t->module, "partitions added topic=%s partitions=%u->%u", is->name, was->partitions_n,
               is->partitions_n);
    for (uint32_t i = 0; i < SL_MIN(was->partitions_n, is->partitions_n); i++)
        log_partition_change(t, is, i, &was->partitions[i]);
}

// Images share the topics that did not change, and have them in the same order: only the others are looked up.
static void log_topics(struct tally *t, const struct meta_image *was, const struct meta_image *is)
{
    uint32_t i = 0, k = 0;
    while (i < was->topics_n || k < is->topics_n) {
        const struct meta_topic *a = i < was->topics_n ? was->topics[i] : NULL;
        const struct meta_topic *b = k < is->topics_n ? is->topics[k] : NULL;
        if (a && a != b && !meta_find_topic_id(is, &a->id)) {
            t->deleted++;
            log_topic_event(t, a, "deleted");
            i++;
        } else if (b) {
            const struct meta_topic *before = a == b ? a : meta_find_topic_id(was, &b->id);
            if (before != b)
                log_topic_change(t, before, b);
            i += before != NULL;
            k++;
        } else {
            break;
        }
    }
}

// ---- brokers ------------------------------------------------------------------------------------------------------------
static void log_broker(const struct meta_broker *was, const struct meta_broker *is)
{
    const char *event = NULL;
    if (!was || was->epoch != is->epoch) {
        sl_log(SL_INFO, "controller", "broker registered broker=%d epoch=%lld->%lld", is->id,
               was ? (long long)was->epoch : -1, (long long)is->epoch);
        return;
    }
    if (was->fenced != is->fenced)
        event = is->fenced ? "fenced" : "unfenced";
    else if (was->shutting_down != is->shutting_down)
        event = "in controlled shutdown";
    if (event)
        sl_log(SL_INFO, "controller", "broker %s broker=%d epoch=%lld", event, is->id, (long long)is->epoch);
}

static void log_brokers(const struct meta_image *was, const struct meta_image *is)
{
    for (uint32_t i = 0; i < is->brokers_n; i++)
        log_broker(meta_find_broker(was, is->brokers[i].id), &is->brokers[i]);
    for (uint32_t i = 0; i < was->brokers_n; i++)
        if (!meta_find_broker(is, was->brokers[i].id))
            sl_log(SL_INFO, "controller", "broker unregistered broker=%d epoch=%lld", was->brokers[i].id,
                   (long long)was->brokers[i].epoch);
}

void meta_log_changes(const struct meta *m)
{
    const struct meta_image *was = &m->image->pub, *is = &m->next_image->pub;
    struct tally t = {.module = m->backend->clustered ? "controller" : "meta"};
    if (!meta_active(m) || m->beginning || !sl_log_enabled(SL_INFO))
        return;
    log_brokers(was, is);
    log_topics(&t, was, is);
    if (t.lines > LINES_MAX)
        sl_log(SL_INFO, t.module,
               "%u more changes not logged, in total: topics_created=%u topics_deleted=%u topics_grown=%u "
               "partitions_changed=%u leader_changes=%u now_leaderless=%u isr_changes=%u reassignments=%u",
               t.lines - LINES_MAX, t.created, t.deleted, t.grown, t.partitions, t.leaders, t.offline, t.isrs,
               t.reassignments);
}
