// The verdict decides which copy of a partition is this node's replica. The rule is a pure function;
// docs/internals/dirs.md has it as a table.
//
// A copy is the replica only in the directory that the metadata names. No controller elects a replica whose directory is unregistered or
// LOST, so a node expresses doubt about one replica by leaving the name of a missing directory in place, or by assigning LOST.
// A replica that may have lost only cached records, or that still ends where it did, is assigned its directory's unsynced id (meta.h)
// instead: it is *marked*.
#ifndef SLUICE_ENGINE_META_NODE_VERDICT_H
#define SLUICE_ENGINE_META_NODE_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

// What the metadata names, if that is not the number of a directory that is online.
enum { NAMED_MISSING = -1, NAMED_NOTHING = -2, NAMED_LOST = -3 };
enum { VERDICT_ANY_DIR = -1 };

struct replica_facts {
    int named;
    uint32_t copies;    // bits: directories that have a copy
    int longest;        // the directory of the longest copy, if there is one
    bool dir_offline;   // a directory of log.dirs is offline
    bool is_short;      // the log in the named directory may lack records, or was removed from it
    bool unsynced;      // it may lack records that it had cached, or lacks some before its end
    bool marked;        // the metadata says so; `named` is the directory that its id stands for
    bool resumes;       // no electable replica is known to be complete, and it is this one's turn to lead
    bool given_up;      // the operator does not want to wait
    bool caught_up;     // under LOST or its mark it has reached its leader's log end
    bool has_leader;    // another broker leads
    bool sole;          // the partition has no other replica
    bool only_original; // all others are being added
    bool electable;     // it is in the ISR or the ELR
    bool in_sync;       // it is in the ISR
    bool led_last;      // it is the last known leader
};

enum verdict_action {
    VERDICT_SERVE,       // the log in `dir` is the replica, and is created if there is none
    VERDICT_WAIT,        // it stays offline, and the metadata keeps the name of its directory
    VERDICT_REPORT_LOST, // it stays idle until the metadata shows LOST
    VERDICT_CATCH_UP,    // as VERDICT_SERVE, but it only follows, and the metadata keeps LOST
};
struct verdict {
    enum verdict_action action;
    int dir;    // a directory's number, or VERDICT_ANY_DIR
    bool marks; // the unsynced id of `dir` takes the place of LOST
};

struct verdict verdict_of(const struct replica_facts *f);

#endif
