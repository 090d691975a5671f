// A Fetch under way, shared by its rounds (01_fetch.c), and by the code for its request and response (fetch_answer.c).
#ifndef SLUICE_NET_FETCH_FETCH_H
#define SLUICE_NET_FETCH_FETCH_H

#include "net/api/common.h"
#include "net/fetch/fetch_observer.h"
#include "net/fetch/fetch_session.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"

typedef void (*fetch_fired_fn)(struct net_watch *w, uint32_t from, struct shard_fired_key *f);

// A partition, in request or session order.
struct fetch_part {
    struct fetch_want want; // want.id: of the topic as it is now, also when it was named
    int16_t error;          // before any shard is asked
    uint32_t shard;
    struct shard_fetch_part *in;      // request to the shard, and its result; NULL with an error
    struct fetch_session_part *known; // of an incremental session
};
// What a connection's requests to a shard keep from one to the next (fetch_keep.c).
struct fetch_kept {
    struct shard_fetch f; // the last request and its results; the parts are ours
    uint32_t cap;
    // With a delay: the sum of the offsets behind the last response, less that of this request's. No order changes it. It wraps.
    uint64_t behind;
    bool pushed; // its watch waits behind a push, and was not resumed since
    // While f.track_key is set, by place in f.parts:
    uint64_t *changed; // a bitmap of those that requests have changed since the shard was last asked
    struct fetch_session_part **owners; // valid while the session has the keep's stamp
};
struct fetch_keep {
    struct net *net;
    struct net_watch watch;
    struct fetch_state *st; // the fetch under way, or NULL
    uint64_t not_before;    // monotonic ns: until then the next request that may wait is delayed
    bool once;              // of one request only, in its memory
    // fetch_track.c
    bool tracked;
    uint32_t repeats; // requests in a row with the same partitions, and no full response between them
    uint64_t stamp;   // unique in the net service; 0: the last request had no session, or was not tracked
    uint64_t image_version; // by which all partitions were last resolved and authorized
    uint64_t full_pass_at;  // monotonic ns: when the next one is due
    struct fetch_kept shards[];
};
// A shard's share of the request.
struct fetch_group {
    uint32_t shard, to; // `to`: its reactor
    struct fetch_kept *kept;
    struct call call;
    struct shard_pins *pins;         // of its records, which may outlive `kept`
    bool watched;                    // this round has left or resumed a watch there, which has not fired
    bool asked;                      // by this request
    struct fetch_observed *observed; // only in the simulator
};
// What a fetch is doing.
//
//   ASKS ──too little came──► WAITS ──a watch fired──► ASKS, or the response if it pushed
//    │                          │
//    │ enough came, or an error │ the deadline, or the peer shut its side down
//    ▼                          ▼
//  response ◄────────────── LAST (a last round; from ASKS, the round under way is the last)
enum fetch_phase {
    FETCH_ASKS,  // a round is under way, or about to begin
    FETCH_WAITS, // every shard watches; or it is `delayed`
    FETCH_LAST,  // whatever the round brings is the response
};
// What follows a down-conversion.
enum fetch_next {
    FETCH_RESPOND,
    FETCH_READ_AGAIN, // some offsets have moved on: a last round for the parts without an error
    FETCH_WAIT_AGAIN, // the same, but there is nothing to send yet: it may wait until its deadline
};
enum { FETCH_PART_CONVERTED = INT16_MIN }; // as a part's error during such a round: it has its records
struct fetch_state {
    struct req *r;
    struct fetch_begin begin;
    struct fetch_part *parts;
    uint32_t parts_n, parts_cap;
    bool partial; // `parts` lacks partitions that have not changed (fetch_track.c)
    // Of a partial request without a session, else NULL: its topics, and the places of all their partitions.
    struct kp_fetch_request_fetch_topic *topics;
    struct shard_fetch_part **places;
    uint32_t topics_n, places_n;
    struct fetch_group *groups;
    uint32_t groups_n;
    uint32_t max_bytes, min_bytes, total;
    bool read_committed;
    bool misled;        // a partition is not served here, and its reader should hear that at once
    bool hides_fillers; // kafka-go would deliver them as records
    int64_t hidden;     // the offsets of those that it has passed
    struct shard_reader who;
    bool as_node;          // its replica id is no consumer's
    uint64_t acls_version; // by which its parts were allowed
    struct fetch_keep *keep;
    // rounds
    uint32_t pending;
    bool push;    // any shard's records suffice, so that watches push them
    bool delayed; // its first round begins when `deadline` fires
    enum fetch_phase phase;
    struct timer deadline;
    struct ready go;
    uint64_t began;
    uint64_t wait_until;                 // monotonic ns; 0: it does not wait
    struct fetch_conversion *conversion; // fetch_convert.c
};

// Divides the parts among their shards, in request order: makes the groups.
void fetch_groups_make(struct fetch_state *st, fetch_fired_fn fired);
// After all replies: prepares the next pass (shard_read_pass) of the shards that are to read from disk. Returns them, a bit for each.
uint64_t fetch_divide(struct fetch_state *st);
// The records and results that a watch has pushed replace those of the group's last reply.
void fetch_take_push(struct fetch_group *g, struct shard_fired_key *f);
// Until when coalescing delays the request, in monotonic ns. 0 unless it goes on just behind the last response.
uint64_t fetch_not_before(const struct fetch_state *st);
// No further round follows. A keep that is the request's alone ends here.
void fetch_keep_end(struct fetch_state *st);

static inline struct fetch_want fetch_want_of(const struct kp_fetch_request_fetch_topic *t,
                                              const struct kp_fetch_request_fetch_partition *p)
{
    return (struct fetch_want){.name = t->topic,
                               .id = t->topic_id,
                               .partition = p->partition,
                               .max_bytes = p->partition_max_bytes,
                               .offset = p->fetch_offset,
                               .log_start = p->log_start_offset,
                               .current_leader_epoch =
                                   SL_MAX(p->current_leader_epoch, -1), // as upstream, of Fetch only
                               .last_fetched_epoch = p->last_fetched_epoch};
}
static inline bool fetch_part_equals(const struct shard_fetch_part *in, const struct fetch_want *w)
{
    return in->partition == w->partition && sl_uuid_eq(&in->topic_id, &w->id) &&
           in->fetch_offset == w->offset && in->max_bytes == w->max_bytes &&
           in->current_leader_epoch == w->current_leader_epoch &&
           in->last_fetched_epoch == w->last_fetched_epoch;
}
// Replaces `in`, which is one of k->f.parts.
void fetch_part_change(struct fetch_kept *k, struct shard_fetch_part *in, struct fetch_want w);

// fetch_track.c. Whether this request of a session may leave out the parked partitions. If not, the session loses its stamp.
bool fetch_track_continues(struct fetch_state *st);
// For such a request: finds the places of its parts. False: one has none, so all have to be planned.
bool fetch_track_find_places(struct fetch_state *st);
// Whether a request without a session, of `count` partitions, has just the tracked ones. Then it is partial, and they are up to date.
bool fetch_track_repeats(struct fetch_state *st, const struct kp_fetch_request *m, uint32_t count);
// For such a request, after all replies: makes st->parts of the partitions that the shards have visited, or of all. The latter leaves
// an ordinary request.
void fetch_track_list_visited(struct fetch_state *st);
void fetch_track_list_all(struct fetch_state *st);
// For any other, with `counts` parts at each shard: starts, continues or stops tracking. True: the parts have the places of the last
// request, as always when st->keep is tracked.
bool fetch_track_update(struct fetch_state *st, const uint32_t *counts, uint32_t total);
// Stops tracking, if there is any. `tell`: and drops the shards' watches.
void fetch_track_stop(struct fetch_keep *keep, bool tell);
// Adds the parked partitions that the group's shard has just visited to st->parts, which may move.
void fetch_track_collect(struct fetch_state *st, const struct fetch_group *g);

// Makes the parts of the request, or of its session. A session error to respond with, or KERR_NONE.
int16_t fetch_plan(struct fetch_state *st, const struct kp_fetch_request *m);
// Makes the parts of its session again, which no other request has used since.
void fetch_replan(struct fetch_state *st);
// With an authorizer (fetch_auth.c): takes the parts out that may not be read, before the first round, and again before the response
// if the ACLs have changed.
void fetch_authorize(struct fetch_state *st);
// Gives the shards' pins back.
void fetch_release_pins(struct req *r);
// Down-converts what the last round brought, and calls `done`, at once or later. The pins must last until then.
void fetch_convert(struct fetch_state *st, void (*done)(struct fetch_state *st, enum fetch_next next));

// Whether the request is that of a client that would deliver fillers as records.
bool fetch_must_hide_fillers(const struct req *r, const struct kp_fetch_request *m);
// Takes the fillers out of the records of the last round. True: there was nothing else, so the offset has moved, and a round is due.
bool fetch_hide_fillers(struct fetch_state *st);
// Responds with what the last round brought; the session, if any, is let go.
void fetch_respond(struct fetch_state *st);
void fetch_respond_error(struct fetch_state *st, int16_t error);
// Responds with the error, up to version 12 also for each partition.
void fetch_refuse(struct fetch_state *st, const struct kp_fetch_request *m, int16_t error);

#endif
