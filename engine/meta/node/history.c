// A topic that a snapshot lacks was deleted only if the quorum that wrote the snapshot once had it. Offsets and epochs do not show that,
// because a quorum that was restored or recovered reaches them again.
//
// This broker's registration does. It has a random incarnation id and the progress, which takes a random step with each report of
// appends (progress.c). A snapshot that has the very registration which this node last saw committed descends from the log up to that
// report. A topic that existed at such a report is *witnessed*. The node's own snapshot does not tell which came first.
#include "engine/meta/node/node_private.h"

#include "engine/meta/replica_needs.h"

static struct history_mark current_mark(const struct node *n)
{
    const struct broker_state *s = state_broker(n->m, n->m->id.node_id);
    return s ? (struct history_mark){s->b.incarnation, s->b.epoch, meta_broker_progress(&s->b)}
             : (struct history_mark){0};
}

void history_begin_snapshot(struct node *n, int64_t end)
{
    history_end_snapshot(n);
    n->history.before = current_mark(n);
    n->history.snapshot_end = end;
    n->history.has_new_topics = true;
}

void history_end_snapshot(struct node *n)
{
    if (!n->history.snapshot_end)
        return;
    const struct history_mark was = n->history.before, is = current_mark(n);
    bool continues = was.progress && was.progress == is.progress && was.epoch == is.epoch &&
                     sl_uuid_eq(&was.incarnation, &is.incarnation);
    n->history.snapshot_end = 0;
    n->history.progress = is.progress;
    for (struct held *h = n->held; h; h = h->hh.next) {
        h->witnessed &= continues || SL_CANARY(ANY_SNAPSHOT_DELETES);
        if (!h->witnessed || h->removed || state_find_id(n->m, &h->id))
            continue;
        char id[SL_UUID_TEXT_LEN + 1];
        sl_uuid_to_text(&h->id, id);
        sl_log(SL_INFO, "node", "a topic was deleted while this node was away topic_id=%s", id);
        h->removed = true;
    }
}

void history_note_record(struct node *n, uint8_t type)
{
    n->history.has_new_topics |= type == REC_TOPIC;
    if (type != REC_REGISTER_BROKER || n->history.snapshot_end)
        return;
    // A start's value is odd, and not random. A value that is registered a second time was there before the topics in between.
    int64_t progress = current_mark(n).progress;
    bool is_report = progress > n->history.progress && progress % 2 == 0;
    n->history.progress = SL_MAX(n->history.progress, progress);
    // A start replays thousands of reports, and gets no new logs meanwhile.
    if (!is_report || (!n->history.has_new_topics && !node_admitted(n)))
        return;
    n->history.has_new_topics = false;
    for (struct held *h = n->held; h; h = h->hh.next)
        h->witnessed = h->witnessed || state_find_id(n->m, &h->id);
}
