// These are the quorum's figures for monitoring, with the meanings of Kafka's raft-metrics (KIP-595).
#ifndef SLUICE_ENGINE_RAFT_STATS_H
#define SLUICE_ENGINE_RAFT_STATS_H

#include "engine/raft/raft.h"

// A message to the quorum's reactor with u[0] = struct raft_stats *. The reply brings the struct back filled, and never waits for the disk.
enum { RAFT_STATS = MSG_OP(SVC_RAFT, 2) };

// Totals of the requests that this node has sent to controllers since it started.
struct raft_traffic {
    uint64_t requests, responses, bytes_out, bytes_in;
};

// How far a voter is behind the leader.
struct raft_voter_lag {
    int32_t id;
    int64_t records; // that the voter lacks
    uint64_t ns;     // since the voter last had the whole log, or since the election
};

struct raft_stats {
    const char *state; // static text: Kafka's name of the role
    int32_t epoch;
    int32_t leader_id;                     // -1: none is known, or the leader does not respond
    int32_t voted_id;                      // -1: nobody in this epoch
    uint32_t voters;                       // how many there are
    int64_t high_watermark, end, read_end; // as in raft_status
    struct raft_traffic traffic;
    // Over the last 30 to 60 seconds: records a second, and the mean ms from an append to its commit (0: there was none).
    double append_rate, fetch_rate, commit_ms;
    struct raft_voter_lag lags[RAFT_VOTERS_MAX];
    uint32_t lags_n; // 0 unless this node leads
};

#endif
