// A controller that has lost acknowledged records or quorum-state neither votes nor stands for election until it has *rejoined*: it has
// fetched the records again, and learned the epoch from the other voters. That state survives a crash, and ends by itself; rejoin.c has
// the rules. All functions run in a fiber that holds the quorum's lock, or before raft_start.
#ifndef SLUICE_ENGINE_RAFT_REJOIN_PRIVATE_H
#define SLUICE_ENGINE_RAFT_REJOIN_PRIVATE_H

#include "engine/raft/log_private.h"
#include "engine/raft/raft.h"
#include "engine/raft/survey.h"

// What the file sluice.quorum says. NEW: there is no such file. UNKNOWN: its content is invalid.
enum raft_membership { MEMBER_NEW, MEMBER_UNKNOWN, MEMBER_SOLE_VOTER, MEMBER_WITH_OTHERS };

struct raft_rejoin {
    uint32_t lost;                   // RAFT_LOST_* bits, as stored in sluice.rejoin; 0: nothing is lost
    enum raft_membership membership; // as stored in sluice.quorum
    bool fetch_counts;               // the last fetch was sent after the loss, under this node's id
    uint64_t asking_since;           // when it began to ask for epochs, ns on the reactor's clock; 0: not yet
    // Another voter, which is asked for its epoch.
    struct raft_witness {
        int32_t id;
        bool responded, vouches;  // vouches: it named a leader after all earlier candidacies had ended
        uint64_t asked_at;        // ns on the reactor's clock; 0: never
    } witnesses[RAFT_VOTERS_MAX]; // by the index in the voter set
};

// Durably notes a loss (RAFT_LOST_*). Call it before the evidence is removed, and not as leader or candidate. It does nothing on a node
// that is no controller. Returns 0 or -errno.
int raft_rejoin_begin(struct raft *q, uint32_t lost);
// Durably clears the RAFT_LOST_* bits in `regained`. Returns 0 or -errno.
int raft_rejoin_end(struct raft *q, uint32_t regained);
// After a loss of quorum-state: asks the voters for their epochs, and clears RAFT_LOST_VOTES once enough have responded.
void raft_rejoin_step(struct raft *q);
// Call it when the leader has accepted a fetch offset, and the records of its response are stored. It may clear RAFT_LOST_RECORDS.
void raft_rejoin_fetched(struct raft *q);
// Whether this node may have lost everything, and so must not vote for a candidate whose log ends at `candidate`.
bool raft_may_be_emptied(const struct raft *q, struct rlog_point candidate);
// Call it before a follower stores records or a snapshot up to `end`. An empty node that gets only a part of the committed log is noted
// as having lost records. `committed` is the leader's high watermark, if above 0. Returns 0 or -errno.
int raft_rejoin_before_store(struct raft *q, struct rlog_point end, int64_t committed);
// Returns the replica id for a fetch from the leader: -1 while the fetch must not count towards a commit.
int32_t raft_fetcher_id(const struct raft *q);
// Returns the ns after which a candidate may no longer win with the votes that it has collected.
uint64_t raft_candidacy_limit(const struct raft *q);
// Brings sluice.quorum up to date. An error fails the quorum.
void raft_membership_store(struct raft *q);
// Reads both files of the log directory `dir` into a zeroed `out`. Returns 0 or -errno.
int raft_rejoin_load(const char *dir, struct raft_rejoin *out);

#endif
