// A controller that has lost acknowledged records or quorum-state neither votes nor stands until it has
// rejoined. The state survives a crash, and ends by itself (rejoin.c). All functions run in a fiber that holds
// the quorum's lock, or before raft_start.
#ifndef SLUICE_ENGINE_RAFT_REJOIN_PRIVATE_H
#define SLUICE_ENGINE_RAFT_REJOIN_PRIVATE_H

#include "engine/raft/log_private.h"
#include "engine/raft/raft.h"
#include "engine/raft/survey.h"

enum raft_membership { MEMBER_NEW, MEMBER_UNKNOWN, MEMBER_SOLE_VOTER, MEMBER_WITH_OTHERS };

struct raft_rejoin {
    uint32_t lost;                   // RAFT_LOST_*, as sluice.rejoin has it
    enum raft_membership membership; // as sluice.quorum has it
    bool fetch_counts;               // the last fetch left after the loss, under this node's id
    uint64_t asking_since;           // for the voters' epochs; 0: not yet
    struct raft_witness {
        int32_t id;
        bool responded, vouches;
        uint64_t asked_at;
    } witnesses[RAFT_VOTERS_MAX]; // by the index in the voter set
};

// Durably notes a loss (RAFT_LOST_*). Call it before the evidence is removed, and not as leader or candidate.
// It does nothing on a node that is no controller. 0 or -errno.
int raft_rejoin_begin(struct raft *q, uint32_t lost);
// Durably ends that part of the state. 0 or -errno.
int raft_rejoin_end(struct raft *q, uint32_t regained);
void raft_rejoin_step(struct raft *q);
// The leader has accepted a fetch offset, and the records of its response are stored.
void raft_rejoin_fetched(struct raft *q);
// Whether this node may have lost everything, and must not vote for a candidate whose log ends there.
bool raft_may_be_emptied(const struct raft *q, struct rlog_point candidate);
// Before a follower stores records or a snapshot up to `end`. `committed`: the leader's high watermark, if above 0. 0 or -errno.
int raft_rejoin_before_store(struct raft *q, struct rlog_point end, int64_t committed);
// The replica id for a fetch from the leader: -1 while it must not count towards a commit.
int32_t raft_fetcher_id(const struct raft *q);
// Nanoseconds after which no candidate wins with the votes that it has collected.
uint64_t raft_candidacy_limit(const struct raft *q);
// Brings sluice.quorum up to date. An error fails the log.
void raft_membership_store(struct raft *q);
// Reads both files of the log directory `dir` into a zeroed `out`. 0 or -errno.
int raft_rejoin_load(const char *dir, struct raft_rejoin *out);

#endif
