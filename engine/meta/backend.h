// A backend is what differs between the metadata of a standalone broker (standalone/) and that of a cluster
// node (node/): where the log is stored, how the broker registers, and who opens its partitions. The state,
// the images and the controller's operations are common to both.
//
// Members are called on the controller's reactor. Those that return nothing may be NULL: see BACKEND_CALL. An *image* is an immutable
// copy of the metadata. The *worker* is the fiber that handles the controller's requests and tasks, one at a time.
#ifndef SLUICE_ENGINE_META_BACKEND_H
#define SLUICE_ENGINE_META_BACKEND_H

#include "engine/meta/meta.h"

struct image;
struct kp_str;
struct meta_control;
struct meta_agent;
struct meta_drop;
struct meta_open;
struct move_assignment;
struct placing;
struct raft_node;
struct raft_pace;
struct raft_record;
struct recs;

typedef void meta_task(struct meta *m);

struct meta_backend {
    bool clustered; // selects Kafka's rules where a standalone broker has more lenient ones

    // ---- startup and shutdown, in this order
    // For meta_found.
    void (*found)(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir);
    void (*start)(struct meta *m);                       // at the end of meta_start
    int (*begin)(struct meta *m, char *err, size_t cap); // implements meta_begin
    void (*stopping)(struct meta *m);                    // m->stopping was just set
    void (*stopped)(struct meta *m);                     // Fiber. The worker has finished
    int64_t (*clean_epoch)(const struct meta *m);        // implements meta_broker_epoch
    void (*destroy)(struct meta *m);

    // ---- the worker's fiber
    // Returns the backend's task that is due, or NULL. Unless the worker is `idle`, only one that takes
    // priority over requests.
    meta_task *(*next_task)(const struct meta *m, bool idle);
    void (*after_task)(struct meta *m); // after every task and request
    // Appends one batch, and returns when it is committed and applied. 0 or -errno. -ENOLINK: this is not
    // the active controller, or has ceased to be, and the batch may or may not be committed.
    int (*append)(struct meta *m, const struct raft_record *v, uint32_t count);
    // As raft_voters; NULL if there is no quorum.
    uint32_t (*voters)(const struct meta *m, struct raft_node *out);
    // Raises kraft.version, as raft_upgrade does; the state then has the new version. -ENOLINK means the same as for `append`. NULL if
    // there is no quorum.
    int (*upgrade_quorum)(struct meta *m, bool validate_only, int32_t *unable);
    // The active controller has accepted a heartbeat, and this may add to the response. May be NULL.
    void (*heartbeat)(struct meta *m, struct meta_control *c);
    // Completes a new image. 0 or -ENOMEM. May be NULL.
    int (*fill_image)(struct meta *m, struct image *img);
    // Brings the local logs in line with m->next_image, before it is published.
    void (*reconcile)(struct meta *m);
    void (*topic_removed)(struct meta *m, const struct sl_uuid *topic); // a record has deleted the topic
    // Decides a move between log directories. Returns the value for a->rc.
    int (*assign_dir)(struct meta *m, const struct move_assignment *a);

    // ---- partitions, for a backend that opens and deletes them per request and not in `reconcile`
    // Adds the record that assigns a new partition to a log directory, if its PartitionRecord does not.
    void (*place)(struct meta *m, struct recs *rs, struct placing *pl, const struct sl_uuid *topic,
                  struct kp_str name, int32_t partition);
    // Opens the partitions from `from` on, and raises the epochs of those that are open already.
    void (*open_topic)(struct meta_open *run, const struct meta_topic *t, uint32_t from, int16_t *error);
    // Has the topic's partitions opened again later, after an error.
    void (*open_later)(struct meta *m, const struct sl_uuid *topic);
    void (*drop_topic)(struct meta_drop *run, const struct sl_uuid *topic, uint32_t partitions,
                       int16_t *error);

    // ---- the fiber of the scrubber, which checks files for corruption
    void (*scrub)(struct meta *m, const struct raft_pace *pace); // meta_scrub

    // ---- messages
    void (*dir_offline)(struct meta *m, uint32_t dir); // a log directory has failed
    // On any reactor. Returns false if the message is not the backend's. May be NULL.
    bool (*on_msg)(struct meta_agent *a, uint32_t from, const struct spsc_msg *msg);
};

// Calls a member that returns nothing, if the backend has it.
#define BACKEND_CALL(m, member, ...) ((m)->backend->member ? (m)->backend->member(__VA_ARGS__) : (void)0)

#endif
