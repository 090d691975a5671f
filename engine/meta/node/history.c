// Decides whether a topic that a fetched metadata snapshot lacks was really deleted. If so, reconcile.c deletes its logs. Without proof
// they are only renamed to -stray, because a quorum that has lost its metadata must not take the data with it.
//
// The topic was deleted only if the quorum that wrote the snapshot once had it. Offsets and epochs do not show that, because a restored
// or recovered quorum reaches them again. This broker's registration does. It has a random incarnation id and the *progress*, a counter
// that takes a random step with each *report*, a repeated registration after appends (progress.c). So:
//
// 1. A topic that existed at a report is *witnessed*. A report within the node's own snapshot witnesses nothing, because a snapshot does
//    not show which came first.
// 2. A fetched snapshot that has the last registration of this node's log descends from that log, at least up to the last report.
// 3. A witnessed topic that such a snapshot lacks was deleted.
//
// The node's log may itself join two histories, if a restored quorum had reached the log's epoch and offset when the node connected. So a
// report *counts* only if the quorum has named each topic on the node's disks since that connection, as it does when a replica rejoins
// its ISR. Until then the topic is *inherited*. The low bits of the progress say whether a report counts.
#include "engine/meta/node/node_private.h"

#include "engine/meta/replica_needs.h"
#include "engine/raft/peek.h"
#include "proto/gen/partition_change_record.h"
#include "proto/gen/register_broker_record.h"
#include "proto/gen/topic_record.h"

// The progress of a report that counts is a multiple of this. That of any other report is 2 more.
enum { WITNESS_UNIT = 64 };
// Each report takes the progress to the next multiple of this, plus a random part.
enum { STEP = 1 << 20 };

static bool has_inherited_log(const struct node *n)
{
    for (const struct held *h = n->held; h; h = h->hh.next)
        for (uint32_t i = 0; h->inherited && i < h->parts_n; i++)
            if (h->parts[i].copies)
                return true;
    return false;
}

// The random part is less than a step. So the first report after a start exceeds any that another copy of the disk has left unsent.
int64_t history_next_report(const struct node *n, int64_t last)
{
    uint32_t random;
    io_random(reactor_io(n->m->r), &random, sizeof(random));
    int64_t next = (last / STEP + 1 + last % 2) * STEP + random % (STEP / 2);
    return next - next % WITNESS_UNIT + 2;
}

// Only the first attempt to send a value can count, since a controller refuses a progress that decreases.
int64_t history_report_to_send(const struct node *n)
{
    const struct progress *x = &n->progress;
    bool counts = x->stored % WITNESS_UNIT == 2 && x->sent < x->stored && !has_inherited_log(n);
    return counts ? x->stored - 2 : x->stored;
}

void history_note_connection(struct node *n)
{
    n->history.fetched_from = n->status->end;
    for (struct held *h = n->held; h; h = h->hh.next)
        h->inherited = true;
}

// Notes this broker's registration, and returns whether it is a new report that counts. A repeated report does not, since it is older
// than the topics that were created in between. Releases up to 0.6.0 raise the progress in steps of two, which proves nothing.
static bool note_registration(struct node *n, struct history_mark mark)
{
    if (mark.progress <= n->history.last.progress)
        return false;
    int64_t last = n->history.last.progress;
    bool counted = last % WITNESS_UNIT == 0;
    bool counts = mark.progress % WITNESS_UNIT == 0 && last && mark.progress - last >= STEP / 2;
    n->history.last = mark;
    n->history.has_new_topics |= !counts;
    for (struct held *h = n->held; h && counted && !counts; h = h->hh.next)
        h->witnessed = false;
    return counts;
}

// ---- the stored log ---------------------------------------------------------------------------------------
static void note_stored_registration(struct node *n, const struct kp_register_broker_record *r,
                                     bool in_snapshot)
{
    struct history_mark mark = {r->incarnation_id, r->broker_epoch, 0};
    for (int32_t i = 0; i < r->features_n; i++)
        mark.progress =
            SL_MAX(mark.progress, meta_progress_parse(r->features[i].name.p, (size_t)r->features[i].name.n));
    if (!note_registration(n, mark) || in_snapshot || !n->history.has_new_topics)
        return;
    n->history.has_new_topics = false;
    for (struct held *h = n->held; h; h = h->hh.next)
        h->witnessed = h->created;
}

// Takes one record of the stored log, for history_load.
static void on_stored(void *node, const uint8_t *p, size_t len, bool in_snapshot)
{
    struct node *n = node;
    struct kp_topic_record topic;
    struct kp_register_broker_record broker;
    arena_reset(&n->m->decode);
    struct held *h =
        stored_record_decode(p, len, REC_TOPIC, &topic, &n->m->decode) ? held_find(n, &topic.topic_id) : NULL;
    if (h)
        h->created = n->history.has_new_topics = true;
    if (stored_record_decode(p, len, REC_REGISTER_BROKER, &broker, &n->m->decode) &&
        broker.broker_id == n->m->id.node_id)
        note_stored_registration(n, &broker, in_snapshot);
}

// Scans the stored log itself, rather than relying on loader.c: a fetched snapshot may replace the log before the loader has read it, and
// after a crash the last registration is not known to be committed. A read error only means that fewer deletions can be proven.
void history_load(struct node *n)
{
    n->history.stored_end = n->status->high_watermark;
    history_note_connection(n);
    if (n->held)
        (void)raft_peek(n->raft, on_stored, n);
}

// ---- what the loader reads --------------------------------------------------------------------------------
static struct history_mark current_mark(const struct node *n)
{
    const struct broker_state *s = state_broker(n->m, n->m->id.node_id);
    return s ? (struct history_mark){s->b.incarnation, s->b.epoch, meta_broker_progress(&s->b)}
             : (struct history_mark){0};
}

// The state now holds a fetched snapshot. If that continues this node's history, marks the witnessed topics that it lacks as deleted.
static void judge_fetched_snapshot(struct node *n)
{
    const struct history_mark was = n->history.last, is = current_mark(n);
    bool continues =
        was.progress == is.progress && was.epoch == is.epoch && sl_uuid_eq(&was.incarnation, &is.incarnation);
    n->history.last = is;
    for (struct held *h = n->held; h; h = h->hh.next) {
        h->inherited &= !state_find_id(n->m, &h->id);
        h->unproven |= !continues || !was.progress;
        h->witnessed &= continues || SL_CANARY(ANY_SNAPSHOT_DELETES);
        if (!h->witnessed || h->removed || state_find_id(n->m, &h->id))
            continue;
        char id[SL_UUID_TEXT_LEN + 1];
        sl_uuid_to_text(&h->id, id);
        sl_log(SL_INFO, "node", "a topic was deleted while this node was away topic_id=%s", id);
        h->removed = true;
    }
}

void history_begin_snapshot(struct node *n, int64_t end)
{
    history_end_snapshot(n);
    n->history.snapshot_end = end;
    for (struct held *h = n->held; h; h = h->hh.next)
        reconcile_note_last(n, h);
}

void history_end_snapshot(struct node *n)
{
    if (n->history.snapshot_end > n->history.stored_end)
        judge_fetched_snapshot(n);
    else if (n->history.snapshot_end)
        (void)note_registration(n, current_mark(n));
    n->history.snapshot_end = 0;
}

// The present quorum has named this topic, so the topic is no longer inherited.
static void note_partition_change(struct node *n, const uint8_t *p, size_t len)
{
    struct kp_partition_change_record r;
    arena_reset(&n->m->decode);
    struct held *h = stored_record_decode(p, len, REC_PARTITION_CHANGE, &r, &n->m->decode)
                         ? held_find(n, &r.topic_id)
                         : NULL;
    if (h)
        h->inherited = false;
}

void history_note_record(struct node *n, int64_t offset, const uint8_t *p, size_t len)
{
    if (p[1] == REC_PARTITION_CHANGE && offset >= n->history.fetched_from)
        note_partition_change(n, p, len);
    if (p[1] != REC_REGISTER_BROKER || n->history.snapshot_end || !note_registration(n, current_mark(n)))
        return;
    for (struct held *h = n->held; h; h = h->hh.next)
        h->witnessed = h->witnessed || state_find_id(n->m, &h->id);
}
