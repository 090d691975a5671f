// These are the quorum's figures for monitoring, with the meanings of Kafka's raft-metrics (KIP-595).
#ifndef SLUICE_ENGINE_RAFT_STATS_H
#define SLUICE_ENGINE_RAFT_STATS_H

#include "engine/raft/raft.h"

// A request to the log's reactor with u[0] = struct raft_stats *, which the reply brings back filled. It never waits for the disk.
enum { RAFT_STATS = MSG_OP(SVC_RAFT, 2) };

// Of the requests that this node has sent to controllers since it started.
struct raft_traffic {
    uint64_t requests, responses, bytes_out, bytes_in;
};

struct raft_voter_lag {
    int32_t id;
    int64_t records;
    uint64_t ns; // since it last had the whole log, or since the election
};

struct raft_stats {
    const char *state; // static text: Kafka's name of the role
    int32_t epoch;
    int32_t leader_id; // -1: none is known, or it does not respond
    int32_t voted_id;  // -1: nobody in this epoch
    uint32_t voters;
    int64_t high_watermark, end, read_end; // as in raft_status
    struct raft_traffic traffic;
    // Of the last 30 to 60 seconds: records a second, and the mean time from an append to its commit (0: there was none).
    double append_rate, fetch_rate, commit_ms;
    struct raft_voter_lag lags[RAFT_VOTERS_MAX];
    uint32_t lags_n; // 0 unless this node leads
};

#endif
