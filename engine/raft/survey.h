// This header decides what the start of a cluster node does with its metadata log. The decision only reads,
// so an offline tool can make it too. The rules: docs/internals/quorum.md, "Damage at startup".
#ifndef SLUICE_ENGINE_RAFT_SURVEY_H
#define SLUICE_ENGINE_RAFT_SURVEY_H

#include "engine/base/err.h"

// What a voter may have lost; a bit set.
enum { RAFT_LOST_VOTES = 1, RAFT_LOST_RECORDS = 2 };

enum raft_verdict {
    RAFT_START_SOUND,   // also with what a crash leaves
    RAFT_START_REPAIRS, // the node's other files cover the damage, so nothing is lost
    RAFT_START_REJOINS, // the node starts, but needs the other voters, and does not vote meanwhile
    RAFT_START_REFUSED, // the only voter has lost records
};

// What the configuration says. It counts only where the directory does not tell who votes.
enum raft_company { RAFT_COMPANY_UNKNOWN, RAFT_COMPANY_NONE, RAFT_COMPANY_OTHERS };

struct raft_survey {
    enum raft_verdict verdict;
    uint32_t lost;      // RAFT_LOST_*, also from an earlier start
    int64_t end;        // the offset after the last record that a start keeps
    int32_t epoch;      // of that record
    bool sole_voter;    // the node is the only voter
    char finding[1600]; // "FILE: what is wrong"; empty if the log is sound
    const char *remedy; // static: what the start does, or what the operator has to do
};

// Fiber. `dir` is the log directory that holds, or held, __cluster_metadata-0. Returns 0, or -errno if a file
// cannot be read or is from a later version: then a start fails too, and `finding` and `remedy` are set.
int raft_survey(const char *dir, int32_t node_id, enum raft_company company, struct raft_survey *out);

// Fiber. Only .kafka_cleanshutdown shows that the end of a log from Kafka or a standalone broker cannot be torn, and a start removes
// that file early. So it first makes this survey, which takes any other log for sound, and after the removal stores a loss.
int raft_survey_foreign(const char *dir, int32_t node_id, struct raft_survey *out);
int raft_store_loss(const char *dir, uint32_t lost); // durably; 0 or -errno

#endif
