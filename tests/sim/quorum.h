// The story of the metadata quorum alone (--quorum): engine/raft on several machines, without the rest of a broker.
#ifndef SLUICE_TESTS_SIM_QUORUM_H
#define SLUICE_TESTS_SIM_QUORUM_H

#include "engine/raft/arbiter.h"
#include "tests/sim/story.h"

enum { QUORUM_NODES = 6, QUORUM_PORT = 9093, QUORUM_OFFSETS = 1 << 16, QUORUM_EPOCHS = 1 << 12 };

enum { QUORUM_TEMPTER = 99 }; // the candidate that asks each new run for a second vote

enum quorum_kind {
    QUORUM_FORMED,  // by empty voters
    QUORUM_STATIC,  // kraft.version 0
    QUORUM_GROWN,   // from one voter
    QUORUM_ARBITER, // with ZooKeeper's model
    QUORUM_KINDS
};

// When a static quorum raises kraft.version.
enum quorum_upgrade { UPGRADE_NEVER, UPGRADE_IN_DRILL, UPGRADE_AMID_FAULTS, UPGRADE_KINDS };

struct qnode;

// One run of a node's process.
struct qlife {
    struct qnode *node;
    struct sim_process *process;
    struct reactor_group *group;
    struct reactor *r;
    struct service net;
    struct io_op accept;
    io_sock listener;
    uint64_t leads_until; // it does not hand over for a slow disk before
    struct raft *raft;    // NULL while it starts
    struct fiber *worker;
    struct raft_arbiter arbiter;
    bool dead, stopping, restoring;
    bool scrubbing, only_repairs, no_snapshots; // the last two: which snapshots its reader writes
    uint32_t busy_ms; // for which that reader goes on with other work after the next damage is found
    int64_t read_end;
    uint64_t digest;    // of everything before read_end
    int upgrade_result; // of raft_upgrade; 1 while that runs
    int32_t led_epoch;
    int64_t led_from, led_committed; // end and high watermark when it was elected
};

struct qnode {
    struct quorum *all;
    struct raft_key key; // the id is its place
    struct sim_host *host;
    struct config *cfg;
    struct qlife *life; // NULL: down
    bool was_voter;     // with this disk
    int32_t voted_epoch, voted_for;
    uint64_t no_arbiter_until;
    uint16_t port;
    bool damaged;     // it may report damage
    bool recovers;    // its next run is `sluice recover-quorum`; false again when that has succeeded
    bool rejoins;     // its metadata was damaged while it was down, and it has not caught up since
    bool must_refuse; // its next start; false again when it has
    bool emptied;     // it has lost all but meta.properties, and is not formatted again
    bool outdated;    // it has committed records that a recovery has dropped
    uint32_t writes;  // to the arbiter, under way
};

struct quorum {
    struct run *run;
    enum quorum_kind kind;
    struct qnode nodes[QUORUM_NODES]; // the controllers, then one broker
    uint32_t n, controllers;
    bool loses_disks;         // else voters are removed, or the arbiter is wiped
    bool quiet;               // nobody appends
    struct qnode *just_acted; // has voted or was elected: a good moment for a fault
    enum quorum_upgrade upgrades;
    // The truth.
    bool upgraded;                    // an upgrade has succeeded
    uint64_t digests[QUORUM_OFFSETS]; // of the log up to each offset; 0: nobody has read it
    uint64_t acked[QUORUM_OFFSETS];   // the record there
    int64_t read_end, acked_end;
    const struct qlife *leaders[QUORUM_EPOCHS];
    // The arbiter.
    struct raft_view ruling;
    const struct qlife *seated;
};

// quorum.c
void story_quorum(struct run *r);
void qnode_configure(struct qnode *n, bool bootstrap_servers); // by the ports of all nodes
void qnode_crash(struct qnode *n, bool power);
void qnode_new_disk(struct qnode *n);
void quorum_cut_off(const struct qnode *n, bool cut); // from all others, both ways
// All that are not outdated commit again, reach the end of the log, and have their roles.
void quorum_await_whole(struct quorum *all);
// quorum_drills.c: the last act of a run, as it may leave faults in place.
void quorum_drill(struct quorum *all);
void quorum_resume_appends(struct quorum *all); // after quorum_await_whole
// quorum_upgrade.c
void quorum_begin_upgrade(struct quorum *all);       // if there is a leader
void quorum_check_upgrade(const struct quorum *all); // of a whole quorum
void quorum_drill_upgrade(struct qnode *leader, struct qnode *follower);
// quorum_losses.c. The follower has the last records, and the leader goes down.
void quorum_lose_beside_stale_voter(struct qnode *leader, struct qnode *follower);
// The follower loses its epoch, and one voter cannot be asked for it.
void quorum_lose_beside_silent_voter(struct qnode *leader, struct qnode *follower);
void quorum_lose_sole_voter(struct qnode *n); // and gets its files back
// quorum_damage.c
void qnode_damage(struct qnode *n);           // returns when it is repaired
void qnode_damage_and_crash(struct qnode *n); // before the damage, before the repair or in it
void quorum_drill_repair(struct qnode *leader);
void quorum_drill_damaged_source(struct qnode *leader, struct qnode *follower, bool can_repair);
// quorum_node.c
void qnode_start(struct qnode *n);
void qnode_remove_voter(struct qlife *leader);
// quorum_check.c: each fails the run if what it is told cannot be true.
void quorum_check_status(struct qlife *l);
void quorum_check_read(struct qlife *l, int64_t end,
                       uint64_t last); // `last`: the record before `end`, 0 if it has no data
void quorum_check_snapshot(struct qlife *l, uint64_t digest);
void quorum_check_acked(struct qlife *l, int64_t offset, uint64_t value);
void quorum_check_vote(struct qnode *n, int32_t epoch, int32_t candidate);
// quorum_arbiter.c
void quorum_arbiter_attach(struct qlife *l);
void quorum_arbiter_wipe(struct quorum *all);

#endif
