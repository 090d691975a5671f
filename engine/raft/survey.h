// The *survey* checks a cluster node's metadata log for corrupt and missing files, and reaches a *verdict* on what a start does with
// it. It only reads, so an offline tool can run it too. The rules are in docs/internals/quorum.md, "Damage at startup".
#ifndef SLUICE_ENGINE_RAFT_SURVEY_H
#define SLUICE_ENGINE_RAFT_SURVEY_H

#include "engine/base/err.h"

// What a voter may have lost, as bits: its epoch and vote (quorum-state), or records that it has acknowledged.
enum { RAFT_LOST_VOTES = 1, RAFT_LOST_RECORDS = 2 };

enum raft_verdict {
    RAFT_START_SOUND,   // nothing is wrong, beyond what a crash normally leaves
    RAFT_START_REPAIRS, // the node's other files cover the damage, so nothing is lost
    RAFT_START_REJOINS, // the node starts, but needs the other voters, and does not vote meanwhile
    RAFT_START_REFUSED, // the start fails, as when the only voter has lost records
};

// Whether there are voters other than this node. As an argument it is what the configuration says, which counts only where the
// directory does not show who votes.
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

// Fiber. As raft_survey, for a *foreign* log, which Kafka or a standalone broker had last; any other log is reported as sound. Only
// .kafka_cleanshutdown shows that the end of a foreign log cannot be torn, and a start removes that file early. So the start calls this
// first, and after the removal calls raft_store_loss if records were lost.
int raft_survey_foreign(const char *dir, int32_t node_id, struct raft_survey *out);
// Fiber. Durably writes the RAFT_LOST_* bits to sluice.rejoin in `dir`. Returns 0 or -errno.
int raft_store_loss(const char *dir, uint32_t lost);

#endif
