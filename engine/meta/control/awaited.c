// This file delays the response to a preferred ElectLeaders request until the old leaders have handed over, that is, have let their
// followers catch up and given up the leadership (docs/internals/hand-over.md). The controller handles other requests meanwhile.
//
// The election's rule gives each such partition the result REQUEST_TIMED_OUT. After every commit and tick, those results are compared
// with the new metadata, and become a success, or an error if the topic is gone or the hand-over was withdrawn. The response is sent
// when none is left.
//
// It is also sent after the request's timeout, or after PATIENCE_NS without progress. The remaining partitions then keep
// REQUEST_TIMED_OUT, with a message that names the obstacle. If this node stops being the active controller, the response is
// NOT_CONTROLLER.
#include "engine/meta/control/control_private.h"

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"

// How long a request waits while none of its partitions finishes. That covers one attempt of a leader that gets its metadata late.
static const uint64_t PATIENCE_NS = 8 * SECOND;
// The cap on a request's timeout, since other elections that the same broker forwards wait behind it.
enum { LONGEST_MS = 30000 };

// A request that waits. Times are ns of the reactor's clock.
struct awaited {
    struct list_node node;
    struct meta_job *job;
    uint32_t left;                  // partitions that are still pending
    uint64_t deadline, progress_at; // when the request times out; when it last made progress
};

// The outcome of one pass over a request's results.
struct review {
    struct arena *explains; // not NULL: partitions that still wait get their obstacle as the message
    uint32_t left;          // partitions that are still pending
    bool silent; // a leader does not respond, and asked.c is about to replace it: that counts as progress
};

static void settle_partition(struct decision *d, struct review *v, const struct meta_topic *t,
                             struct kp_elect_leaders_response_partition_result *o)
{
    struct change c;
    if (!decision_partition(d, t, o->partition_id)) {
        o->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
        o->error_message = KP_STR_LIT("The topic was deleted.");
        return;
    }
    change_begin(&c, d, t, o->partition_id);
    if (c.was->leader == change_preferred(&c)) {
        o->error_code = KERR_NONE;
        o->error_message = KP_STR_NULL;
    } else if (!c.was->hand_over) {
        o->error_code = KERR_PREFERRED_LEADER_NOT_AVAILABLE;
        o->error_message = KP_STR_LIT(NO_PREFERRED_REPLICA);
    } else {
        v->left++;
        v->silent |= asked_is_silent(&c);
        if (v->explains)
            o->error_message = asked_obstacle(&c, v->explains);
    }
}

// Updates the pending results of the response from the current image. The decision is only a view of that image, and gets no records.
static struct review settle(struct meta *m, struct sessions *s, const struct meta_control *c, bool explains)
{
    const struct kp_elect_leaders_response *out = c->response;
    struct decision d;
    struct review v = {.explains = explains ? c->arena : NULL};
    decision_begin(&d, m, NULL, reactor_now(m->r));
    d.sessions = s; // only to be read
    for (int32_t i = 0; i < out->replica_election_results_n; i++) {
        const struct kp_elect_leaders_response_replica_election_result *r = &out->replica_election_results[i];
        const struct meta_topic *t = meta_find_topic(d.img, r->topic.p, (size_t)r->topic.n);
        for (int32_t k = 0; k < r->partition_result_n; k++)
            if (r->partition_result[k].error_code == KERR_REQUEST_TIMED_OUT)
                settle_partition(&d, &v, t, &r->partition_result[k]);
    }
    decision_end(&d);
    return v;
}

bool awaited_add(struct meta *m, struct sessions *s, struct list_node *all, struct meta_job *job)
{
    const struct meta_control *c = job->req;
    int32_t timeout_ms = ((const struct kp_elect_leaders_request *)c->request)->timeout_ms;
    uint32_t left = settle(m, s, c, false).left;
    if (!left)
        return false;
    struct awaited *a = must_calloc(1, sizeof(*a));
    *a = (struct awaited){
        .job = job,
        .left = left,
        .deadline = job->queued_at +
                    (uint64_t)(timeout_ms > 0 && timeout_ms < LONGEST_MS ? timeout_ms : LONGEST_MS) * MS,
        .progress_at = reactor_now(m->r)};
    list_init(&a->node);
    list_push_back(all, &a->node);
    return true;
}

void awaited_review(struct meta *m, struct sessions *s, struct list_node *all, bool active)
{
    uint64_t now = reactor_now(m->r);
    list_foreach_safe(n, all)
    {
        struct awaited *a = list_entry(n, struct awaited, node);
        struct review v = settle(m, s, a->job->req, false);
        uint32_t left = v.left;
        if (left < a->left || v.silent)
            a->progress_at = now;
        a->left = left;
        if (left && active && now < SL_MIN(a->deadline, a->progress_at + PATIENCE_NS))
            continue;
        if (left && !active)
            decision_refuse(a->job->req, KERR_NOT_CONTROLLER);
        else if (left)
            (void)settle(m, s, a->job->req, true);
        list_remove(n);
        meta_job_finish(m, a->job);
        free(a);
    }
}
