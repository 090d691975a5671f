// A cluster node is a broker, a controller, or both. docs/internals/node.md describes its startup and
// shutdown.
//
// Its metadata is what the quorum has committed (engine/raft). In place of meta_load it begins with node_load; meta_start,
// meta_begin and meta_destroy follow as for a lone broker. meta_begin returns at once, with an image of what this node knew
// before, and does not wait for any other node.
#ifndef SLUICE_ENGINE_META_NODE_NODE_H
#define SLUICE_ENGINE_META_NODE_NODE_H

#include "engine/meta/meta.h"
#include "engine/meta/node/doubt_file.h"

// What the node needs of its program. Called on the controller's reactor.
struct health;
struct log_limits;
struct raft_arbiter;
struct node_host {
    struct raft_arbiter *arbiter;    // NULL: the quorum votes
    struct health *health;           // outlives the node
    const struct log_limits *limits; // likewise
    void *arg;
    void (*serving)(void *arg); // clients may come: the broker is registered and not fenced. Once
    // Fiber. The broker is about to give its leaderships away; its stop began at the reactor time `since`.
    void (*hand_over)(void *arg, uint64_t since);
    void (*failed)(void *arg, int rc, const char *why); // the node cannot go on, and has to be stopped
};

// Fiber, at boot. Opens the metadata log in the directory of `st`. 0, or -errno with a sentence.
int node_load(struct reactor *r, struct store *st, const struct config *cfg, const struct meta_identity *id,
              const struct node_host *host, struct meta **out, char *err, size_t cap);

// Settings for a log whose topic is not known yet: they delete and compact nothing.
void node_log_config(const struct meta *m, struct log_config *out);

// Fiber, at boot. Durably notes the logs that may be short, which is due before the evidence is removed: this start may be interrupted
// too. Any number of times. 0, or -errno with a sentence.
int node_note_doubts(struct meta *m, const struct doubts *found, char *err, size_t cap);
// At boot. The log in `dir` has a gap, which is a loss unless its topic is compacted. Every start finds that again.
void node_note_gap(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir);

// Fiber, at boot: after meta_found of every log on the disks; of several copies the longest is to be named last. `clean_epoch`: the
// broker epoch that all directories were stopped cleanly in, or -1. 0, or -errno with a sentence.
int node_recovered(struct meta *m, int64_t clean_epoch, char *err, size_t cap);

// Fiber, at boot. If less than `bytes` is free on the metadata log's disk, the rest is taken from that log's reserve, as far as it goes.
void node_make_room(struct meta *m, uint64_t bytes);

// A replica that the image counts among those that may lead lacks records which its leader has committed. Either that image is out
// of date, or the disk went back in time.
struct node_doubt {
    struct sl_uuid topic_id;
    int32_t partition, partition_epoch; // of that image
};
// Fiber, on any reactor. Returns when the node has found out which, or could not. If it is the disk, the broker registers anew.
void node_doubt_wait(struct reactor *r, const struct node_doubt *d);

// Fiber, on any reactor. A replica whose directory is LOST has reached its leader's log end, in that image.
void node_caught_up_wait(struct reactor *r, const struct node_doubt *d);

// Fiber, on any reactor. True: its image has all that was committed before the call. False: that could not be established in some seconds.
bool node_present_wait(struct reactor *r);

// On any reactor of a cluster node. Narrows a range of versions to those of `api` that the active controller supports, as far as
// this node has heard. *max < *min if none is left.
void node_narrow_to_controller(struct reactor *r, int16_t api, int16_t *min, int16_t *max);

struct node_resignation {
    struct node_replica {
        struct sl_uuid topic_id;
        int32_t partition;
    } replica;
    const char *why; // for the log; static
};
// Fiber, on any reactor. The broker is to leave the ISR of a partition, if another replica is in it. Returns when the node has taken
// note, and tries from then on until the image shows it.
void node_resign_wait(struct reactor *r, const struct node_resignation *what);

// Leaders that have drained: docs/internals/hand-over.md.
enum { NODE_HAND_OVERS_MAX = 1000 };
struct node_hand_overs {
    uint32_t n;
    bool elects;  // the controller has asked for them, and this broker stays in the ISR. Otherwise it resigns
    bool stops;   // it resigns because the broker stops
    bool reports; // the controller hears that requested hand-overs are in progress, also if n is 0
    bool disk_is_slow;      // alerts the quorum, also if n is 0
    int32_t unsupported_in; // out: the epoch of the controller, if it takes no resignation; else 0
    struct node_hand_over {
        struct node_replica replica;
        int32_t partition_epoch;
        bool refused; // out: no copy of the request will be carried out
    } v[NODE_HAND_OVERS_MAX];
    uint32_t postponed_n; // with `reports`
    struct node_postponement {
        struct node_replica replica;
        int32_t follower; // that has not caught up; -1: the leader's disk has not
    } postponed[NODE_HAND_OVERS_MAX];
};
// Fiber, on any reactor; waits for no disk of this node unless it is the active controller. Sends one request. On return every
// reactor's image shows the leaderships that are known to have ended. The others, unless refused, may still end at any time.
void node_hand_over_wait(struct reactor *r, struct node_hand_overs *q);

#endif
