// The active controller tracks the *hand-overs* that it has asked leaders for (docs/internals/hand-over.md). In a hand-over, a leader
// lets its followers catch up, and then asks for the change of leader with AlterPartition.
//
// Normally that request soon comes, and the entry is dropped. A leader that needs longer reports every second what it waits for, which
// asked_obstacle explains to the operator.
//
// A leader that sends heartbeats but no report is *silent*. After about 5 s the controller writes its request again, and after about 10 s
// it changes the leader anyway, which may lose records written with acks=1. It does so only for an operator's election or a reassignment
// that removes the leader, and only if the successor is in sync and sends heartbeats.
//
// This state is only in memory. A new controller counts from zero, so a change then waits longer, and never goes ahead sooner.
#include "engine/meta/control/control_private.h"

#include "engine/base/must.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/alter_partition_request.h"

// These count runs of rule_watch_hand_overs, about one a second. They are not times, because a paused controller receives no reports.
enum { SUSPECT_AFTER = 3, REPEAT_AFTER = 5, GO_AHEAD_AFTER = 10 };

// The pending hand-over of one partition.
struct asked {
    UT_hash_handle hh;
    struct meta_replica_id key;
    int64_t offset; // of the controller's last request, in the metadata log
    // Consecutive checks without a report from the leader; and those at which its heartbeats showed that it had not applied `offset`.
    uint32_t silence, behind;
    int32_t follower; // if postponed: the follower that the leader waits for; -1: its own disk
    // An operator asked for the election; the request was written a second time; the leader has reported that it has to wait.
    bool requested, repeated, postponed;
};

static struct asked *find(const struct sessions *s, const struct sl_uuid *topic, int32_t index)
{
    const struct meta_replica_id key = {*topic, index};
    struct asked *a = NULL;
    _Static_assert(sizeof(key) == sizeof(*topic) + sizeof(index), "a key has no padding");
    HASH_FIND(hh, s->asked, &key, sizeof(key), a);
    return a;
}

static struct asked *get(struct sessions *s, const struct sl_uuid *topic, int32_t index)
{
    struct asked *a = find(s, topic, index);
    if (a)
        return a;
    a = must_calloc(1, sizeof(*a));
    a->key = (struct meta_replica_id){*topic, index};
    HASH_ADD(hh, s->asked, key, sizeof(a->key), a);
    return a;
}

static void drop(struct sessions *s, struct asked *a)
{
    HASH_DEL(s->asked,
             a); // NOLINT(clang-analyzer-unix.Malloc,clang-analyzer-core.NullDereference): it is in the table
    free(a);
}

void asked_clear(struct sessions *s)
{
    while (s->asked)
        drop(s, s->asked); // NOLINT(clang-analyzer-unix.Malloc): the head of the table moves on
}

// A return gives a restarted broker its leadership back. It is not tracked, because a leader may decline it by ignoring it.
static bool is_watched(int8_t hand_over)
{
    return hand_over != META_HAND_OVER_NONE && hand_over != META_HAND_OVER_RETURN;
}

void asked_begin(struct sessions *s, const struct meta_image *img)
{
    asked_clear(s);
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++)
            if (is_watched(img->topics[i]->partitions[k].hand_over))
                get(s, &img->topics[i]->id, (int32_t)k)->offset = img->offset;
}

void asked_note(const struct change *c)
{
    struct sessions *s = c->d->sessions;
    if (!s || c->d->trial)
        return;
    bool watched = is_watched(c->hand_over);
    struct asked *a = watched ? get(s, &c->topic->id, c->index) : find(s, &c->topic->id, c->index);
    if (a && !watched)
        drop(s, a);
    else if (a)
        a->offset = c->d->offset;
}

void asked_note_request(const struct change *c)
{
    SL_ASSERT(c->hand_over);
    if (c->d->sessions)
        get(c->d->sessions, &c->topic->id, c->index)->requested = true;
}

void asked_take_report(struct decision *d, const struct kp_alter_partition_request *in)
{
    if (!in->hands_over || !d->sessions)
        return;
    session_of(d->sessions, in->broker_id)->hands_over = true;
    for (int32_t i = 0; i < in->postponed_n; i++) {
        const struct kp_alter_partition_request_postponement *x = &in->postponed[i];
        const struct meta_partition *p =
            decision_partition(d, meta_find_topic_id(d->img, &x->topic_id), x->partition_index);
        struct asked *a =
            p && p->leader == in->broker_id ? find(d->sessions, &x->topic_id, x->partition_index) : NULL;
        if (!a)
            continue;
        a->postponed = true;
        a->follower = x->follower;
    }
}

int16_t asked_leader_version(const struct change *c)
{
    return meta_broker_feature_version(decision_broker(c->d, c->was->leader), META_FEATURE_HAND_OVER);
}

int32_t asked_laggard(const struct change *c)
{
    const struct asked *a = c->d->sessions ? find(c->d->sessions, &c->topic->id, c->index) : NULL;
    bool known = a && a->postponed && asked_leader_version(c) >= META_HAND_OVER_FURTHEST;
    return known && !SL_CANARY(FORCE_ELECTS_LAGGARD) ? a->follower : -1;
}

bool asked_is_silent(const struct change *c)
{
    const struct asked *a = find(c->d->sessions, &c->topic->id, c->index);
    return a && a->silence >= SUSPECT_AFTER && a->behind < SUSPECT_AFTER;
}

struct kp_str asked_obstacle(const struct change *c, struct arena *a)
{
    const struct asked *x = find(c->d->sessions, &c->topic->id, c->index);
    int32_t leader = c->was->leader;
    if (x && x->behind >= SUSPECT_AFTER)
        return control_text(
            a, "The leader, broker %d, has not applied the latest metadata. Its log may say why.", leader);
    if (!broker_heard_lately(c->d, leader))
        return control_text(
            a, "The leader, broker %d, sends no heartbeats. It is replaced after broker.session.timeout.ms.",
            leader);
    if (x && x->silence > GO_AHEAD_AFTER)
        return control_text(
            a, "The leader, broker %d, does not respond, and its successor sends no heartbeats.", leader);
    if (asked_is_silent(c))
        return control_text(a,
                            "The leader, broker %d, does not respond to the controller. It is replaced after "
                            "%d s of silence.",
                            leader, GO_AHEAD_AFTER);
    if (x && x->postponed && x->follower >= 0)
        return control_text(a, "Broker %d, a follower, has not caught up with the leader, broker %d.",
                            x->follower, leader);
    if (x && x->postponed && c->was->isr_n > (uint32_t)c->topic->config->min_insync_replicas)
        return control_text(
            a, "The disk of the leader, broker %d, is slow. `sluice broker demote %d` does not wait for it.",
            leader, leader);
    if (x && x->postponed)
        return control_text(
            a, "The disk of the leader, broker %d, is slow, and min.insync.replicas needs it.", leader);
    return control_text(a, "The leader, broker %d, has not handed over yet, and has reported no obstacle.",
                        leader);
}

// Updates `behind` and `silence`. A leader that is busy with earlier metadata, such as many new logs, has not seen the request yet, and
// still acknowledges acks=1 alone. So it must not be replaced.
static void count_silence(const struct change *c, struct asked *a, bool counts)
{
    bool is_alive = broker_heard_lately(c->d, c->was->leader);
    const struct session *s = session_of(c->d->sessions, c->was->leader);
    a->behind = is_alive && s->applied < a->offset ? a->behind + 1 : 0;
    a->silence = s->hands_over ? 0 : a->silence + counts;
    if (a->behind) // the leader will need time to respond once it has caught up
        a->silence = SL_MIN(a->silence, (uint32_t)(GO_AHEAD_AFTER - SUSPECT_AFTER - 1));
}

// Checks one hand-over, and repeats the request or replaces the leader if that is due. Returns whether the leader was replaced. May
// free `a`.
static bool watch(struct change *c, struct asked *a)
{
    int32_t leader = c->was->leader;
    // A leader without heartbeats is not replaced here: it would not learn of its successor, and would acknowledge acks=1 until its
    // session ends.
    bool counts = broker_heard_lately(c->d, leader) || SL_CANARY(CUT_OFF_LEADER_REPLACED);
    count_silence(c, a, counts);
    if (!counts || a->silence < REPEAT_AFTER || SL_CANARY(SILENT_LEADER_STAYS))
        return false;
    struct change ahead = *c;
    ahead.drained = true;
    ahead.laggard = asked_laggard(c);
    change_settle(&ahead);
    if (!a->requested && ids_have(ahead.replicas, leader)) // an automatic election is never forced
        return false;
    if (!a->repeated) { // a leader that has loaded a snapshot has not seen the request
        a->repeated = c->touch = true;
        a->silence = REPEAT_AFTER;
        change_settle(c);
        change_record(c);
        return false;
    }
    if (a->silence < GO_AHEAD_AFTER || !ids_have(IDS(c->was, isr), ahead.leader) ||
        !broker_heard_lately(c->d, ahead.leader))
        return false;
    return change_record(&ahead) && ahead.leader != leader;
}

void rule_watch_hand_overs(struct decision *d)
{
    struct sessions *s = d->sessions;
    struct change c;
    for (struct asked *a = s->asked, *next = NULL; a; a = next) {
        const struct meta_topic *t = meta_find_topic_id(d->img, &a->key.topic_id);
        const struct meta_partition *p = decision_partition(d, t, a->key.partition);
        next = a->hh.next;
        if (!p || !p->hand_over) {
            drop(s, a);
            continue;
        }
        change_begin(&c, d, t, a->key.partition);
        if (watch(&c, a))
            SL_LOG_EVERY(1000, SL_WARN, "controller",
                         "replacing a silent leader, which may lose records written with acks=1 "
                         "partition=%s-%d leader=%d",
                         t->name, c.index, p->leader);
    }
    for (uint32_t i = 0; i < s->n; i++)
        s->v[i].hands_over = false;
}
