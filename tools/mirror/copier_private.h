// The copier continuously fetches a mirror's topics from the source, and appends their batches to the target at the same offsets. It runs
// on one reactor, and consists of these fibers:
//
//   topics.c     creates topics, follows partitions and settings, and watches promoted topics
//   positions.c  learns the leaders, and reads the end and the last record of the target's partitions
//   lane.c       one for each connection to the source: fetches, compares, and hands batches to send.c
//   followers.c  with client.rack, asks the leaders from which replicas to fetch
//   report.c     writes the status to the state topic
//   copier.c     saves the groups' offsets
//
// A partition goes from PART_LOCATING (its end on the target is read) through PART_COMPARING (the source must have the same last record)
// to PART_COPYING. Every failure and every new leader, on either side, *resets* it to PART_LOCATING, so the two logs are the only
// checkpoint. A partition is *halted* (stopped, with a saved reason) if continuing would give a wrong copy.
//
// Topics and partitions are freed only when the copier stops. A fiber that suspends while working on a partition notes its `attempt`, and
// drops the result if a reset has changed that.
//
// A *lane* is a connection to a source broker with the fiber that fetches on it. A *pin* is the saved cluster id and topic id of a copy's
// source. A *filler* is a marker with which the target covers unused offsets. Points in time are wall-clock ms (`_ms`), or ns on the
// reactor's clock (`_ns`).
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
// An idle partition that had caught up within MIRROR_FRESH_MS is reported without lag.
enum { PART_SAMPLES = 12, MIRROR_FRESH_MS = 2000 };
enum { MIRROR_CONNECTIONS = 4 }; // to a distant broker as leader, and as many to it as follower

// A problem, and its message on the heap.
struct trouble {
    enum mirror_problem problem;
    char *message;
};

// The last record of the target's partition. There is no other record between it and the log end.
struct tail {
    int64_t offset; // -1: the log has no record
    uint64_t hash;  // mirror_record_hash of the record
    bool matched;   // the source has shown the same record
};

// The source's replica that a partition is fetched from instead of its leader.
struct follower {
    bool chosen;  // false: the partition is fetched from its leader
    int32_t node; // the follower's broker id
    // The leader's last stable offset and high watermark at `asked_ms`.
    int64_t asked_ms, leader_stable, leader_end;
    uint64_t ask_ns; // the leader is not asked for a follower before this time
};

// A partition that is being copied.
struct part {
    struct topic *topic;
    int32_t index;
    enum part_step step;
    uint32_t attempt;         // increases with each reset
    struct list_node in_lane; // in its lane's list, except in PART_LOCATING
    struct {
        int32_t node, epoch; // broker id and leader epoch; -1: not known
    } leader[SIDES];
    struct follower follower;
    int connection; // index of its connection to the source's broker; -1: not assigned yet

    int64_t next;         // the source's offset that is fetched next
    int64_t sent_end;     // the target's end after everything that was sent
    int64_t copied_end;   // the target's committed end; -1: not known
    int64_t target_start; // the target's log start offset
    // The state of this attempt's first append. Further appends wait for its acknowledgement (send.c).
    enum { FIRST_UNSENT, FIRST_FLYING, FIRST_ACKNOWLEDGED } first_append;
    struct tail tail;
    int64_t batch_end; // the offset after the last batch taken in this attempt; 0: none
    // The header of a batch that follows a gap. The batch is fetched once more, by its last offset, before its base offset is believed.
    // `size` 0: there is none.
    struct batch_info suspect;
    int64_t reread_at; // offset of the last gap whose preceding batch was fetched again

    int64_t source_start, source_end; // the source's log start and high watermark; end -1: not known
    int64_t source_stable, seen_ms;   // the source's last stable offset, and when a fetch last showed it
    int64_t held_ms;   // since when an open transaction holds `source_stable` back; 0: none does
    int64_t stable_ms; // when the copy last reached the last stable offset, where compaction ends
    // How many offsets the source deleted before they were copied; and the offset at which copying began, or continued after the last
    // such loss (-1: it has not begun).
    int64_t missed, skipped_to;
    bool skip_unsaved;    // the partition waits until a report has saved those two fields
    int64_t acknowledged; // how many of the missed offsets an operator has accepted
    int64_t caught_up_ms; // everything that the source had at this time is copied
    struct {
        int64_t ms, end;
    } samples[PART_SAMPLES]; // ends that the source had at these times, and that are not copied yet
    uint32_t samples_n;

    uint32_t failures;             // since the partition last advanced
    uint64_t failing_ns, retry_ns; // when the first failure was, and when the next attempt is due
    struct trouble failure;        // the last failure
    struct trouble halt;           // why it is halted: MIRROR_STALE, MIRROR_DAMAGED or MIRROR_DIVERGED
    bool halt_unsaved;             // `halt` has changed, and the state topic does not have that yet
};

struct topic {
    char *name;
    struct sl_uuid id[SIDES]; // the target's is zero unless it is, or was, a topic of this mirror
    struct mirror_pin pin;
    char *pinned_cluster; // owns the pin's text
    bool active;          // the topic is being copied: it is pinned, and not promoted
    bool promoted;
    bool listed;                          // the topic is part of the status
    bool compacted;                       // the source compacts the topic, or that is not known
    bool purged;                          // topics.purge lists it, so its log start follows the source's
    int64_t delete_retention_ms;          // the source's delete.retention.ms
    int64_t late;                         // offsets that the source has gained since the promotion
    struct trouble of_catalog, of_source; // problems that topics.c and positions.c have found
    enum mirror_problem logged;           // the problem that was logged last
    struct {
        const struct part *part; // NULL: none was looked up
        int64_t offset;          // the partition's last stable offset at the lookup
        int64_t asked_ms;        // the partition's `seen_ms` at the last lookup
        enum owner_ids known;
        char owner[256]; // the ids that were found, as text
    } transaction;       // the open transaction that the status names
    struct part **parts;
    // `parts_made` partitions are allocated. Those from `parts_n` on are unused, and left from an earlier topic of that name.
    int32_t parts_n, parts_made, parts_cap;
    UT_hash_handle hh;
};

// What a periodic fiber waits for between its rounds.
struct alarm {
    struct fiber_cond cond;
    uint64_t at_ns; // when the next round is due
};

// The copier.
struct mirror {
    struct session s;
    struct cluster {
        struct client *control; // the session's client, for metadata and other short requests
        struct client *data;    // has the connections on which fetches wait and appends queue
        int32_t asked;          // the broker that gets the next Metadata request; -1: any
        uint32_t turn;          // counts those requests, to rotate through the brokers
        bool up;                // the last such request succeeded
    } cluster[SIDES];
    // Further clients like the source's `data`, so that each lane of a broker has a connection of its own.
    struct client *fetchers[2 * MIRROR_CONNECTIONS - 1];
    uint32_t fetch_timeout_ms, append_timeout_ms; // limits on the time without a byte from the broker
    uint32_t nearby_bytes;                        // size of a fetch from a nearby broker
    struct topic *topics;                         // hash table, by name
    struct list_node lanes;
    uint32_t lanes_n;
    bool loaded, stopping;          // `loaded`: the state topic has been read at least once
    char refusal[MIRROR_ERROR_MAX]; // see mirror_refusal
    struct alarm topics_alarm, positions_alarm, groups_alarm, report_alarm, followers_alarm;
    struct fiber_cond work;   // wakes the lanes: a partition has joined one, or an append has ended
    struct fiber_wait fibers; // counts the running fibers
    struct mirror_scratch scratch;

    uint64_t flying_bytes;   // of appends without a response
    uint32_t flying;         // number of those appends
    uint64_t paced_ns;       // by the rate limit, nothing is fetched before this time
    uint64_t records, bytes; // acknowledged by the target since the copier started
    int64_t groups_ms;       // when all groups' offsets were last saved; 0: never
    struct trouble of_topics, of_positions, of_groups, of_report; // each periodic fiber's lasting failure
};

// ---- copier.c --------------------------------------------------------------------------------------------------------
// Starts a fiber that mirror_stop waits for. The fiber must end with fiber_wait_done(&m->fibers).
void mirror_spawn(struct mirror *m, fiber_fn fn, void *arg);
// Makes the next round of the alarm's fiber begin within `ms`.
void mirror_wake(struct mirror *m, struct alarm *alarm, uint64_t ms);
// The body of a periodic fiber. It calls `round`, with pauses of at most `ms`, until the copier stops, and then calls fiber_wait_done. A
// round returns 0, or -errno with the session's error. A failed round is repeated sooner, and repeated failures set `trouble`.
void mirror_repeat(struct mirror *m, struct alarm *alarm, uint32_t ms,
                   int (*round)(struct mirror *m, struct arena *a), struct trouble *trouble);
// Replaces the problem, and copies `message`, which is ignored for MIRROR_OK.
void mirror_trouble_set(struct trouble *t, enum mirror_problem problem, const char *message);

// ---- part.c ----------------------------------------------------------------------------------------------------------
// Resets a partition to PART_LOCATING, and makes its next attempt due at once.
void mirror_part_reset(struct mirror *m, struct part *p);
// Records a failure, and resets the partition with a pause that grows with each failure.
__attribute__((format(printf, 3, 4))) void mirror_part_fail(struct mirror *m, struct part *p, const char *fmt,
                                                            ...);
// Calls mirror_part_fail for a Kafka error code. `doing` is a phrase such as "fetching from the source".
void mirror_part_refused(struct mirror *m, struct part *p, const char *doing, int16_t error,
                         struct kp_str message);
// Halts a partition. The message says what was found, and gets the remedy appended.
__attribute__((format(printf, 4, 5))) void
mirror_part_halt(struct mirror *m, struct part *p, enum mirror_problem problem, const char *fmt, ...);
// Records the last stable offset and high watermark that a fetch, sent at `ms`, has shown.
void mirror_part_seen(struct part *p, int64_t ms, int64_t stable, int64_t end);
// Records, for the lag in time, that the source's high watermark was at least `end` at `ms`.
void mirror_part_sample(struct part *p, int64_t ms, int64_t end);
// Records that the target has committed everything below `end`.
void mirror_part_copied(struct part *p, int64_t end);
// Whether the copy still has fillers below the offset at which it began.
bool mirror_part_needs_trim(const struct part *p);

// ---- probe.c ---------------------------------------------------------------------------------------------------------
// A probe is a partition's entry in a request.
struct probe {
    struct part *part;
    uint32_t attempt; // the partition's, when the request was made
    int64_t offset;   // where to fetch from, or the result of ListOffsets
    int16_t error;    // Kafka's error code
};
struct probes {
    enum mirror_side side; // the cluster that gets the request
    struct probe *v;
    uint32_t n, cursor; // `cursor`: the index at which the next search begins
};
// Whether the partition has not been reset since the probe was made.
static inline bool mirror_probe_valid(const struct probe *p)
{
    return p->attempt == p->part->attempt;
}
// Returns a copy of the list, in `a`.
struct probes mirror_probes_copy(const struct probes *of, struct arena *a);
// Finds the probe for a partition of a response, by the topic's name or else its id. It is quickest in the request's order. Returns NULL
// if there is none.
struct probe *mirror_probes_find(struct probes *probes, struct kp_str name, const struct sl_uuid *id,
                                 int32_t index);
// Builds a read_committed Fetch for about `bytes`, from each probe's `offset` on. The request does not wait for records.
void mirror_probes_fetch(const struct probes *probes, uint32_t bytes, struct arena *a,
                         struct kp_fetch_request *out);
// Fiber. Sets each probe's `offset` or `error` by one ListOffsets for CLIENT_EARLIEST or CLIENT_LATEST. Returns 0, or -errno with the
// session's error.
int mirror_probes_list(struct mirror *m, int32_t node, struct probes *probes, int64_t time, struct arena *a);
// Calls mirror_part_fail for each probe that is still valid.
void mirror_probes_fail(struct mirror *m, const struct probes *probes, const char *why);

// ---- follow.c --------------------------------------------------------------------------------------------------------
// A load is the batches of one fetch response that are to be appended to one partition of the target.
struct load {
    struct probe probe; // `offset` is the target's log end after the append
    int32_t node;       // the partition's leader on the target
    struct kp_append_at_request_batch *batches;
    uint32_t batches_n, batches_cap;
    uint64_t records, bytes; // set by send.c
};
// Whether the source is compared with the copy. It is true, except under two canaries (rules that tests break on purpose).
bool mirror_compares(void);
// Takes a partition's error-free response to a fetch that was sent at `asked_ms`: compares it with the copy, and puts the batches to
// append into `out`. `out` has no batches if there is nothing to send.
void mirror_follow(struct mirror *m, struct part *p, struct kp_fetch_response_partition_data *response,
                   int64_t asked_ms, struct arena *a, struct load *out);
// Handles a source that lacks the offsets that the partition asked for. `start` and `end` are the source's log start and end.
void mirror_follow_range(struct mirror *m, struct part *p, int64_t start, int64_t end);

// ---- followers.c -----------------------------------------------------------------------------------------------------
void mirror_followers_fiber(void *arg);
// Forgets the chosen follower. The partition is then fetched from its leader for at least cfg.topics_ms.
void mirror_follower_leave(struct mirror *m, struct part *p);
// Raises the ends in a follower's response to the leader's. Returns the time at which the leader was asked for those ends.
int64_t mirror_follower_correct(const struct part *p, struct kp_fetch_response_partition_data *response);

// ---- the others ------------------------------------------------------------------------------------------------------
// Fiber. Sends the loads to their leaders, and returns without waiting for the last responses. It sorts and consumes the loads.
void mirror_send(struct mirror *m, struct load *loads, uint32_t n, struct arena *a);
// Moves a located partition to PART_COMPARING, in the lane of its leader at the source.
void mirror_lane_join(struct mirror *m, struct part *p);
void mirror_lanes_free(struct mirror *m);
void mirror_topics_fiber(void *arg);
void mirror_topics_free(struct mirror *m);
void mirror_positions_fiber(void *arg);
void mirror_report_fiber(void *arg);
// Sets the partition's `halt` from its stop record in the state topic, unless `halt` has a change that is still to be written.
void mirror_report_adopt(struct mirror *m, struct part *p, struct arena *a);

#endif
