// The copier consists of these fibers:
//
//   topics.c     creates topics, follows partitions and settings, and watches promoted topics
//   positions.c  learns the leaders, and reads the end and the last record of the target's partitions
//   lane.c       one for each connection to the source: fetches, compares, and hands batches to send.c
//   followers.c  with client.rack, asks the leaders from which replicas to fetch
//   report.c     writes the status to the state topic
//   copier.c     saves the groups' offsets
//
// A partition goes from PART_LOCATING through PART_COMPARING to PART_COPYING. Every failure and every new leader, on either side,
// sends it back to the beginning, so it has no state that the two logs do not have.
//
// Topics and partitions are freed only when the copier stops. Whoever suspends while working on a partition notes its `attempt`, and
// drops the result if that has changed.
#ifndef SLUICE_TOOLS_MIRROR_COPIER_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_COPIER_PRIVATE_H

#include "engine/base/time_units.h"
#include "tools/mirror/batches.h"
#include "tools/mirror/fetch_size_private.h"
#include "tools/mirror/session_private.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/fetch_request.h"

enum mirror_side { SIDE_SOURCE, SIDE_TARGET, SIDES };
enum part_step { PART_LOCATING, PART_COMPARING, PART_COPYING };
enum { PART_SAMPLES = 12, MIRROR_FRESH_MS = 2000 };
enum { MIRROR_CONNECTIONS = 4 }; // to a distant leader, and as many to it as a follower

// A problem, and its message on the heap.
struct trouble {
    enum mirror_problem problem;
    char *message;
};

// The last record of the target's partition. There is no other record between it and the log end.
struct tail {
    int64_t offset; // -1: the log has no record
    uint64_t hash;
    bool matched; // the source has the same one
};

// The source's replica that a partition is fetched from instead of its leader.
struct follower {
    bool chosen;
    int32_t node;
    int64_t asked_ms, leader_stable, leader_end; // the leader had these ends at that time
    uint64_t ask_ns;                             // the leader is not asked for a follower before this time
};

struct part {
    struct topic *topic;
    int32_t index;
    enum part_step step;
    uint32_t attempt;
    struct list_node in_lane; // unless it is being located
    struct {
        int32_t node, epoch;
    } leader[SIDES];
    struct follower follower;
    int connection; // which of those to the source's broker; -1: its distance is not known yet

    int64_t next;       // the source's offset that is fetched next
    int64_t sent_end;   // the target's end after everything that was sent
    int64_t copied_end; // the target's committed end; -1: not known
    int64_t target_start;
    enum { FIRST_UNSENT, FIRST_FLYING, FIRST_ACKNOWLEDGED } first_append; // of this attempt
    struct tail tail;
    int64_t batch_end; // of the source's last batch in this attempt; 0: there was none
    // A batch after a gap, which is fetched once more, by its last offset, before it is believed. `size` 0: none.
    struct batch_info suspect;
    int64_t reread_at; // the last gap for which the batch before it was fetched again

    int64_t source_start, source_end; // the latter is the high watermark; -1: not known
    int64_t source_stable, seen_ms;   // see status.h
    int64_t held_ms;   // since when an open transaction keeps `source_stable` where it is; 0: none does
    int64_t stable_ms; // the copy then had all that the source could have compacted
    int64_t missed, skipped_to; // see status.h
    bool skip_unsaved;          // it waits until a report has those two
    int64_t acknowledged;       // how many of the missed offsets an operator has accepted
    int64_t caught_up_ms;       // everything that the source had at this time is copied
    struct {
        int64_t ms, end;
    } samples[PART_SAMPLES]; // later ends of the source, which are not copied yet
    uint32_t samples_n;

    uint32_t failures;             // since it last advanced
    uint64_t failing_ns, retry_ns; // when the first of them was, and when it is located again
    struct trouble failure;
    struct trouble halt; // MIRROR_STALE, MIRROR_DAMAGED or MIRROR_DIVERGED
    bool halt_unsaved;
};

struct topic {
    char *name;
    struct sl_uuid id[SIDES]; // the target's is zero unless it is, or was, a topic of this mirror
    struct mirror_pin pin;
    char *pinned_cluster; // owns the pin's text
    bool active;          // it is pinned, and not promoted
    bool promoted;
    bool listed;    // it is part of the status
    bool compacted; // at the source, or that is not known
    bool purged;    // its log start follows the source's
    int64_t delete_retention_ms;
    int64_t late;
    struct trouble of_catalog, of_source; // set by topics.c and by positions.c
    enum mirror_problem logged;
    struct {
        const struct part *part; // NULL: none was looked up
        int64_t offset;
        int64_t asked_ms; // the partition's `seen_ms` at the last lookup
        enum owner_ids known;
        char owner[256];
    } transaction; // the open one that the status names
    struct part **parts;
    int32_t parts_n, parts_made,
        parts_cap; // those from parts_n on are left from an earlier topic of that name
    UT_hash_handle hh;
};

// What a periodic fiber waits for between its rounds.
struct alarm {
    struct fiber_cond cond;
    uint64_t at_ns;
};

struct mirror {
    struct session s;
    struct cluster {
        struct client *control; // the session's
        struct client *data;    // has the connections on which fetches wait and appends queue
        int32_t asked;          // the broker that gets the next request for leaders; -1: any
        uint32_t turn;
        bool up;
    } cluster[SIDES];
    // Further clients like the source's `data`, so that each lane of a broker has a connection of its own.
    struct client *fetchers[2 * MIRROR_CONNECTIONS - 1];
    uint32_t fetch_timeout_ms, append_timeout_ms; // without a byte from the broker
    uint32_t nearby_bytes;                        // of a fetch where distance does not matter
    struct topic *topics;
    struct list_node lanes;
    uint32_t lanes_n;
    bool loaded, stopping;
    char refusal[MIRROR_ERROR_MAX]; // see mirror_refusal
    struct alarm topics_alarm, positions_alarm, groups_alarm, report_alarm, followers_alarm;
    struct fiber_cond work; // for lanes: a partition has joined one, or an append has ended
    struct fiber_wait fibers;
    struct mirror_scratch scratch;

    uint64_t flying_bytes; // of appends without a response
    uint32_t flying;
    uint64_t paced_ns; // by the rate limit, nothing is fetched before this time
    uint64_t records, bytes;
    int64_t groups_ms;
    struct trouble of_topics, of_positions, of_groups, of_report;
};

// ---- copier.c --------------------------------------------------------------------------------------------------------
void mirror_spawn(struct mirror *m, fiber_fn fn,
                  void *arg); // the fiber ends with fiber_wait_done(&m->fibers)
// The fiber's next round begins within `ms`.
void mirror_wake(struct mirror *m, struct alarm *alarm, uint64_t ms);
// Runs rounds, at most `ms` apart, until the copier stops. A round returns 0, or -errno with the session's error, which becomes
// `trouble`, and is then repeated sooner. Ends the fiber's count.
void mirror_repeat(struct mirror *m, struct alarm *alarm, uint32_t ms,
                   int (*round)(struct mirror *m, struct arena *a), struct trouble *trouble);
// `message` is ignored for MIRROR_OK.
void mirror_trouble_set(struct trouble *t, enum mirror_problem problem, const char *message);

// ---- part.c ----------------------------------------------------------------------------------------------------------
// Makes it PART_LOCATING, and due at once.
void mirror_part_reset(struct mirror *m, struct part *p);
// The same after a pause that grows with each failure.
__attribute__((format(printf, 3, 4))) void mirror_part_fail(struct mirror *m, struct part *p, const char *fmt,
                                                            ...);
// The same for one of Kafka's errors; `doing` is as "fetching from the source".
void mirror_part_refused(struct mirror *m, struct part *p, const char *doing, int16_t error,
                         struct kp_str message);
// Stops copying. The message says what was found, and gets the remedy appended.
__attribute__((format(printf, 4, 5))) void
mirror_part_halt(struct mirror *m, struct part *p, enum mirror_problem problem, const char *fmt, ...);
// A fetch that was sent at `ms` has shown this last stable offset and high watermark.
void mirror_part_seen(struct part *p, int64_t ms, int64_t stable, int64_t end);
// The source's high watermark was at least `end` at that time.
void mirror_part_sample(struct part *p, int64_t ms, int64_t end);
// The target has committed everything below `end`.
void mirror_part_copied(struct part *p, int64_t end);
// Whether the copy still has fillers below the offset at which it began.
bool mirror_part_needs_trim(const struct part *p);

// ---- probe.c ---------------------------------------------------------------------------------------------------------
// A partition within a request.
struct probe {
    struct part *part;
    uint32_t attempt;
    int64_t offset;
    int16_t error;
};
struct probes {
    enum mirror_side side;
    struct probe *v;
    uint32_t n, cursor;
};
static inline bool mirror_probe_valid(const struct probe *p)
{
    return p->attempt == p->part->attempt;
}
// A copy with the same partitions.
struct probes mirror_probes_copy(const struct probes *of, struct arena *a);
// Finds a partition of a response, by the topic's name or else its id; quickest in the request's order. NULL: there is none.
struct probe *mirror_probes_find(struct probes *probes, struct kp_str name, const struct sl_uuid *id,
                                 int32_t index);
// A request for each partition from its `offset` on, which does not wait.
void mirror_probes_fetch(const struct probes *probes, uint32_t bytes, struct arena *a,
                         struct kp_fetch_request *out);
// Fiber. Sets each `offset` or `error`, by one ListOffsets for CLIENT_EARLIEST or CLIENT_LATEST. 0, or -errno with the session's error.
int mirror_probes_list(struct mirror *m, int32_t node, struct probes *probes, int64_t time, struct arena *a);
// Fails those that are still valid.
void mirror_probes_fail(struct mirror *m, const struct probes *probes, const char *why);

// ---- follow.c --------------------------------------------------------------------------------------------------------
// What one fetch response has for one partition of the target.
struct load {
    struct probe probe; // `offset` is the target's end afterwards
    int32_t node;
    struct kp_append_at_request_batch *batches;
    uint32_t batches_n, batches_cap;
    uint64_t records, bytes; // set by send.c
};
// True, but for two canaries.
bool mirror_compares(void);
// Compares and selects the batches of a response without an error, to a fetch that was sent at `asked_ms`. `out` is left without
// batches if there is nothing to send.
void mirror_follow(struct mirror *m, struct part *p, struct kp_fetch_response_partition_data *response,
                   int64_t asked_ms, struct arena *a, struct load *out);
// The source has not got the offsets that the partition asked for, and now begins and ends at these.
void mirror_follow_range(struct mirror *m, struct part *p, int64_t start, int64_t end);

// ---- followers.c -----------------------------------------------------------------------------------------------------
void mirror_followers_fiber(void *arg);
// The partition is fetched from its leader for a while.
void mirror_follower_leave(struct mirror *m, struct part *p);
// Raises the ends in a follower's response to the leader's. Returns the time at which the source had no more than that.
int64_t mirror_follower_correct(const struct part *p, struct kp_fetch_response_partition_data *response);

// ---- the others ------------------------------------------------------------------------------------------------------
// Fiber. Sends the loads to their leaders, and does not wait for the responses. It sorts and uses them up.
void mirror_send(struct mirror *m, struct load *loads, uint32_t n, struct arena *a);
// Gives a partition that was located to the lane of its leader at the source.
void mirror_lane_join(struct mirror *m, struct part *p);
void mirror_lanes_free(struct mirror *m);
void mirror_topics_fiber(void *arg);
void mirror_topics_free(struct mirror *m);
void mirror_positions_fiber(void *arg);
void mirror_report_fiber(void *arg);
// Takes over the stop record of a partition, unless its own is still to be written.
void mirror_report_adopt(struct mirror *m, struct part *p, struct arena *a);

#endif
