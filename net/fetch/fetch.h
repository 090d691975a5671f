// A fetch under way, shared by its rounds (01_fetch.c) and its question and answer (fetch_answer.c).
#ifndef SLUICE_NET_FETCH_FETCH_H
#define SLUICE_NET_FETCH_FETCH_H

#include "net/api/common.h"
#include "net/fetch/fetch_session.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"

typedef void (*fetch_fired_fn)(struct net_watch *w, uint32_t from, struct shard_fired_key *f);

// A partition, in request or session order.
struct fetch_part {
    struct fetch_want want; // want.id: of the topic as it is now, also when it was named
    int16_t error;          // before any shard is asked
    uint32_t shard;
    struct shard_fetch_part *in;      // question and answer; NULL with an error
    struct fetch_session_part *known; // of an incremental session
};
// What is known of a shard's answer to the question that stands in fetch_kept.f.
//
//   OLD ──reply──► ANSWERED ◄──reply──► EMPTY
//    ▲                 │ a watch brings an answer, and no fetch waits
//    │                 ▼ (from EMPTY, too)
//    ├──time over──── HELD ──the next fetch asks for it──► EMPTY, if the watch waits on behind it; else OLD
//    │                 │ the next fetch asks for something else
//    └────────────── HELD_OLD
//
// From ANSWERED and EMPTY a changed question leads to OLD, and so does a watch that fired and brought no answer.
enum fetch_known {
    FETCH_OLD,      // nothing: the shard has to be asked
    FETCH_ANSWERED, // the question is the one that was answered last, and that the watch stands for
    FETCH_EMPTY,    // the same, without an error, and there was nothing to be had
    FETCH_HELD,     // the answer came by itself and waits for a fetch, with its pins
    FETCH_HELD_OLD, // it does, and is none to what is asked now
};
// What a connection's fetches leave at a shard, from one to the next (fetch_keep.c).
struct fetch_kept {
    struct shard_fetch f; // the question and its last answer; the parts are ours
    uint32_t cap;
    enum fetch_known known;
    bool watched;            // a watch is alive there under the keep's key
    bool again;              // FETCH_HELD: the watch waits on behind that answer
    struct shard_pins *pins; // FETCH_HELD
    uint64_t held_until;     // FETCH_HELD: monotonic ns
    bool unseen;             // f has results of a push that no request has used
    // While f.track_key is set, by place in f.parts:
    uint64_t *changed; // a bitmap of those that requests have changed since the shard was last asked
    struct fetch_session_part **owners; // valid while the session has the keep's stamp
};
struct fetch_keep {
    struct net *net;
    struct net_watch watch;
    struct fetch_state *st; // the fetch under way, or NULL
    struct timer hold;      // until when answers are held
    uint64_t hold_until;    // when that fires
    uint64_t ended_at;      // of the last fetch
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
    struct shard_pins *pins; // of the answer
    bool asked;              // it was, by this request,
    bool busy;               // and has not replied yet
    uint64_t pusher;         // the watch whose notice brought the answer, or 0; the answer may outlive `kept`
};
// What a fetch is doing.
//
//   ASKS ──too little came──► WAITS ──a watch fired──► ASKS, or the answer if it came along
//    │                          │
//    │ enough came, or an error │ the deadline, or the peer shut its side down
//    ▼                          ▼
//   answer ◄─────────────── ANSWERS (a last round; from ASKS, the round under way is the last)
enum fetch_phase {
    FETCH_ASKS,    // a round is under way, or about to begin
    FETCH_WAITS,   // every shard watches
    FETCH_ANSWERS, // whatever the round brings is the answer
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
    bool misled; // a partition is not served here, and its reader should hear that at once
    struct shard_reader who;
    bool as_node;          // its replica id is no consumer's
    uint64_t acls_version; // by which its parts were allowed
    struct fetch_keep *keep;
    // rounds
    uint32_t pending;
    bool push; // any shard's answer suffices, so that watches push it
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
// What was left at the shard of this reactor.
struct fetch_kept *fetch_kept_at(struct fetch_keep *keep, uint32_t reactor);
// An answer that a watch brought becomes the shard's last one; false: it is none to the question as it stands. Then it is the
// group's, or held.
bool fetch_answer_keep(struct fetch_kept *k, struct shard_fired_key *f);
void fetch_hold(struct fetch_keep *keep, struct fetch_kept *k, uint32_t to, bool again);
// The question moves behind the answer: the watch waits on there, if it does.
void fetch_go_on(struct fetch_kept *k, bool again);
// An answer that is held is the group's, if it is one to its question; else it is given back.
void fetch_held_use(struct fetch_state *st, struct fetch_group *g, bool use);
// The answer of a group's shard was taken over, or cannot come any more: nothing is kept of a request with many partitions.
void fetch_keep_end(struct fetch_state *st);

// The request to a shard changes, so its last response no longer stands for it.
static inline void fetch_outdate(struct fetch_kept *k)
{
    k->known = k->known < FETCH_HELD ? FETCH_OLD : FETCH_HELD_OLD;
}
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
// Takes the records of the last response out of the parts.
void fetch_forget_records(struct fetch_kept *k);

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
// For any other, with `counts` parts at each shard: starts, continues or stops tracking. If st->keep is tracked then, the parts have
// their places.
void fetch_track_update(struct fetch_state *st, const uint32_t *counts, uint32_t total);
// Stops tracking, if there is any. `tell`: and drops the shards' watches.
void fetch_track_stop(struct fetch_keep *keep, bool tell);
// Adds the parked partitions that the group's shard has just visited to st->parts, which may move.
void fetch_track_collect(struct fetch_state *st, const struct fetch_group *g);

// Makes the parts of the request, or of its session. A session error to answer with, or KERR_NONE.
int16_t fetch_plan(struct fetch_state *st, const struct kp_fetch_request *m);
// Makes the parts of its session again, which no other request has used since.
void fetch_replan(struct fetch_state *st);
// With an authorizer (fetch_auth.c): takes the parts out that may not be read, before the first round, and again before the answer
// if the ACLs have changed.
void fetch_authorize(struct fetch_state *st);
// Gives the shards' pins back.
void fetch_release_pins(struct req *r);
// Down-converts what the last round brought, and calls `done`, at once or later. The pins must last until then.
void fetch_convert(struct fetch_state *st, void (*done)(struct fetch_state *st, enum fetch_next next));
// Answers the request with what the last round brought; the session, if any, is let go.
void fetch_answer(struct fetch_state *st);
void fetch_answer_error(struct fetch_state *st, int16_t error);
// Answers the request and, up to version 12, each of its partitions with the error.
void fetch_refuse(struct fetch_state *st, const struct kp_fetch_request *m, int16_t error);

#endif
