// Decides which copy of a partition on this node's disks is its replica, and whether that replica may be elected. The decision is called
// the *verdict*. It is a pure function, which identity.c applies; docs/internals/dirs.md has it as a table.
//
// A copy is the replica only in the directory that the metadata names (KIP-858). No controller elects a replica whose directory is
// unregistered or LOST. So a node keeps a single replica from being elected by leaving the id of a missing directory in place, or by
// assigning LOST. A replica that may have lost only cached records, or that has a gap but still ends where it did, is instead assigned
// its directory's *unsynced id* (meta.h), which no broker registers. Such a replica is *marked*.
#ifndef SLUICE_ENGINE_META_NODE_VERDICT_H
#define SLUICE_ENGINE_META_NODE_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

// Values of replica_facts.named: a directory that is offline or unknown; UNASSIGNED or MIGRATING; LOST.
enum { NAMED_MISSING = -1, NAMED_NOTHING = -2, NAMED_LOST = -3 };
// The verdict names no directory. If a log is needed, the caller chooses where to create it.
enum { VERDICT_ANY_DIR = -1 };

// What the node knows about one of its replicas.
struct replica_facts {
    int named;          // the number of the online directory that the metadata names, or NAMED_*
    uint32_t copies;    // one bit for each directory that has a copy
    int longest;        // the directory of the longest copy, if there is one
    bool dir_offline;   // a directory of log.dirs is offline
    bool is_short;      // the log in the named directory may lack records, or was removed from it
    bool unsynced;      // the log may lack records that it had cached, or has a gap before its end
    bool marked;        // the metadata has an unsynced id, and `named` is the directory that it stands for
    bool resumes;       // no electable replica is known to be complete, and it is this one's turn to lead
    bool given_up;      // the operator, or the topic's unclean elections, prefer a leader to waiting
    bool caught_up;     // while LOST or marked, the replica has reached its leader's log end
    bool has_leader;    // another broker leads
    bool sole;          // the partition has no other replica
    bool only_original; // a reassignment is still adding all other replicas
    bool electable;     // the replica is in the ISR or the ELR
    bool in_sync;       // the replica is in the ISR
    bool led_last;      // the replica is the last known leader
};

enum verdict_action {
    VERDICT_SERVE,       // the log in `dir` is the replica, and is created if there is none
    VERDICT_WAIT,        // it stays offline, and the metadata keeps the name of its directory
    VERDICT_REPORT_LOST, // it stays idle until the metadata shows LOST or the mark
    VERDICT_CATCH_UP,    // as VERDICT_SERVE, but it only follows, and the metadata keeps LOST or the mark
};
struct verdict {
    enum verdict_action action;
    int dir;    // a directory's number, or VERDICT_ANY_DIR
    bool marks; // the unsynced id of `dir` takes the place of LOST
};

struct verdict verdict_of(const struct replica_facts *f);

#endif
