// The interface of a cluster node, which is a broker, a controller, or both. The node applies the metadata that the KRaft quorum has
// committed (engine/raft), keeps the local logs in line with it, and registers with the active controller. An *image* is the immutable
// copy of that metadata which every reactor reads. docs/internals/node.md describes startup and shutdown.
//
// The program calls node_load in place of meta_load, reports what recovery finds with the "at boot" functions below, and ends that with
// node_recovered. meta_start, meta_begin and meta_destroy follow as for a standalone broker. meta_begin does not wait for any other node:
// it returns with an image of what this node knew before.
//
// The node runs on one reactor, which is called the *controller's reactor* whatever the node's roles are. The functions that end in _wait
// send it a message from any reactor, and suspend the calling fiber until the reply. A fatal error at runtime is reported through
// node_host.failed. At boot, a function returns 0, or -errno with a message in `err`, which has `cap` bytes.
#ifndef SLUICE_ENGINE_META_NODE_NODE_H
#define SLUICE_ENGINE_META_NODE_NODE_H

#include "engine/meta/meta.h"
#include "engine/meta/node/doubt_file.h"

struct health;
struct log_limits;
struct raft_arbiter;
// What the program provides to the node. The callbacks run on the controller's reactor.
struct node_host {
    struct raft_arbiter *arbiter;    // elects the quorum's leader in place of a vote; NULL: the quorum votes
    struct health *health;           // must outlive the node
    const struct log_limits *limits; // must outlive the node
    void *arg;                       // passed to the callbacks
    // Called once, when clients may connect: the broker is registered and unfenced. A dedicated controller calls it at startup.
    void (*serving)(void *arg);
    // Fiber. In a controlled shutdown, called before the broker gives up its leaderships. The shutdown began at `since`, in ns on the
    // reactor's clock.
    void (*hand_over)(void *arg, uint64_t since);
    // Called once, if the node cannot continue. The program has to stop it. `rc` is -errno.
    void (*failed)(void *arg, int rc, const char *why);
};

// Fiber, at boot. Creates the node, and opens the metadata log in the directory of `st`.
int node_load(struct reactor *r, struct store *st, const struct config *cfg, const struct meta_identity *id,
              const struct node_host *host, struct meta **out, char *err, size_t cap);

// Sets *out to the settings for a log whose topic is not known yet. They delete and compact nothing.
void node_log_config(const struct meta *m, struct log_config *out);

// Fiber, at boot, any number of times. Durably adds `found`, the logs that may have lost records, to sluice.doubt. Call it before
// recovery removes the evidence of a loss, because this startup may be interrupted too.
int node_note_doubts(struct meta *m, const struct doubts *found, char *err, size_t cap);
// At boot. Notes that the log in directory number `dir` has a gap in its offsets, which is a loss unless the topic is compacted. The note
// is not stored, because every startup finds the gap again.
void node_note_gap(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir);

// Fiber, at boot, after meta_found was called for every log on the disks; of several copies of a log, the longest has to come last.
// `clean_epoch` is the broker epoch in which all directories were shut down cleanly, or -1.
int node_recovered(struct meta *m, int64_t clean_epoch, char *err, size_t cap);

// Fiber, at boot. If less than `bytes` is free on the metadata log's disk, frees the rest from that log's reserve file, as far as the
// reserve goes.
void node_make_room(struct meta *m, uint64_t bytes);

// A replica about which replication reports something to the node.
struct node_doubt {
    struct sl_uuid topic_id;
    int32_t partition, partition_epoch; // the epoch is from the image that the report is based on
};
// Fiber, on any reactor. The image lists this replica in the ISR or the ELR, but it lacks records that its leader has committed. Either
// the image is out of date, or the disk was rolled back. Returns when the node has found out which, or has given up. After a rollback the
// broker registers again, as one that may have lost records.
void node_doubt_wait(struct reactor *r, const struct node_doubt *d);

// Fiber, on any reactor. Reports that a replica which is assigned to LOST or to an unsynced id (verdict.h) has reached its leader's log
// end. The report is ignored if the partition epoch has changed.
void node_caught_up_wait(struct reactor *r, const struct node_doubt *d);

// Fiber, on any reactor. Returns true once the reactor's image has everything that was committed before the call, or false if that could
// not be established within some seconds.
bool node_present_wait(struct reactor *r);

// On any reactor of a cluster node. Narrows a range of versions to those of `api` that the active controller supports, as far as
// this node has heard. *max < *min if none is left.
void node_narrow_to_controller(struct reactor *r, int16_t api, int16_t *min, int16_t *max);

struct node_resignation {
    struct node_replica {
        struct sl_uuid topic_id;
        int32_t partition;
    } replica;
    const char *why; // a static string, for the log
};
// Fiber, on any reactor. Makes the broker leave the ISR of a partition, provided that another replica is in it. Returns as soon as the
// node has noted the request. The node then retries until the image shows the change.
void node_resign_wait(struct reactor *r, const struct node_resignation *what);

enum { NODE_HAND_OVERS_MAX = 1000 };
// A batch of leadership transfers. Each leader has *drained*: its followers have its log. See docs/internals/hand-over.md.
struct node_hand_overs {
    uint32_t n; // entries of `v`
    // The controller has asked for these transfers, and this broker stays in the ISRs. If false, the broker resigns: it leaves the ISRs.
    bool elects;
    bool stops;        // the broker resigns because it shuts down
    bool reports;      // tells the controller that the transfers it asked for are in progress, even if n is 0
    bool disk_is_slow; // makes an active controller on this node resign sooner, even if n is 0
    int32_t unsupported_in; // out: the controller's epoch if it does not support resignations; otherwise 0
    struct node_hand_over {
        struct node_replica replica;
        int32_t partition_epoch; // the request is valid only in this epoch
        bool refused;            // out: no copy of the request will be carried out
    } v[NODE_HAND_OVERS_MAX];
    uint32_t postponed_n; // entries of `postponed`, which are sent with `reports`
    struct node_postponement {
        struct node_replica replica;
        int32_t follower; // the broker that has not caught up; -1: the leader's own disk has not
    } postponed[NODE_HAND_OVERS_MAX];
};
// Fiber, on any reactor. Sends one AlterPartition for the batch. It waits for no disk of this node, unless the node is the active
// controller. On return every reactor's image shows the leaderships that are known to have ended. The other leaderships of the batch may
// still end at any time, unless they are `refused`.
void node_hand_over_wait(struct reactor *r, struct node_hand_overs *q);

#endif
