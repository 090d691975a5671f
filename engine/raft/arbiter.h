// An *arbiter* is a register outside the cluster that takes the place of a majority in the metadata quorum: ZooKeeper, or the
// simulator's model of it. It holds one *ruling*, which names the leader and changes only by compare-and-set.
//
// The implementation keeps a copy of the register up to date, and carries out the quorum's writes asynchronously. A write that fails
// may still have taken effect. arbiter.c has the rules for using the register. Everything here is for the quorum's reactor only.
#ifndef SLUICE_ENGINE_RAFT_ARBITER_H
#define SLUICE_ENGINE_RAFT_ARBITER_H

#include "engine/raft/raft.h"

// Identifies a voter: its node id and the directory id of its disk. A zero directory id matches any.
struct raft_key {
    int32_t id;
    struct sl_uuid dir;
};

// The register's value: the leader's node id and epoch, and the members, which have everything that is committed.
struct raft_ruling {
    int32_t epoch, leader;
    struct raft_key members[RAFT_VOTERS_MAX];
    uint32_t members_n;
};

// The register as it was last read. It may be out of date.
struct raft_view {
    bool known;  // false: there is no connection, and the other fields say nothing
    bool exists; // there is a ruling
    // Identifies this value of the register, or this absence of one. A register that was wiped never repeats an old version.
    int64_t version;
    struct raft_ruling ruling;
    int32_t seated; // the node that wrote the ruling, while its session lasts; otherwise -1
};

struct raft_arbiter {
    // The implementation sets the following fields, and calls `wake` when one has changed.
    struct raft_view view;
    struct raft_node nodes[RAFT_VOTERS_MAX]; // the nodes that have a session, the ruling's members first
    uint32_t nodes_n;
    // The last write's result: -EINPROGRESS, 0, or another -errno, with which it may have happened or may still happen.
    int result;
    // Begins to replace the ruling, if the register still has `version`, and makes this node `seated`. One write at a time.
    void (*write)(struct raft_arbiter *a, const struct raft_ruling *ruling, int64_t version);

    // The quorum sets these.
    void (*wake)(struct raft *q);
    struct raft *q;
};

#endif
