// What survey.c has found in the metadata log's directory, for salvage.c to act on. Fiber; 0 or -errno.
#ifndef SLUICE_ENGINE_RAFT_SURVEY_PRIVATE_H
#define SLUICE_ENGINE_RAFT_SURVEY_PRIVATE_H

#include "engine/base/path_sizes.h"
#include "engine/log/format/textfiles.h"
#include "engine/raft/raft_private.h"

enum { SURVEY_STEP = 1 << 20 };

// A place between two batches.
struct survey_place {
    uint32_t segment; // index
    uint64_t pos;
    struct rlog_point at;
};

struct survey {
    // The caller sets these, and zeroes the rest.
    const char *dir;
    int32_t node_id;
    enum raft_company company;

    struct raft_survey result;
    struct raft_rejoin stored;
    struct rlog files;        // names, sizes and the tail; nothing is open
    char path[SL_PATH_BYTES]; // of the file in hand
    bool used;                // a cluster node has run here
    bool foreign;             // Kafka or a standalone broker had the log last
    bool sole_voter;
    enum raft_company logged; // by the last voter set that could be read
    int32_t epoch_limit;      // of the batches, by quorum-state
    bool has_tail, one_slot;
    bool rewritten; // the only segment is still named BASE.log.part

    bool state_damaged, tail_damaged, first_snapshot_damaged;
    uint32_t sound_snapshots;     // those from this index on are damaged
    struct rlog_point snapshot;   // the newest sound one
    bool drops_head, drops_end;   // of the log: before `from`, and after `to`
    bool keeps_log;               // else only the snapshot is left, and the places are not set
    struct survey_place from, to; // from: at the snapshot
};

// ---- survey.c
int survey_run(struct survey *s);
void survey_destroy(struct survey *s);
// Reads n bytes of a segment into files.scratch, with the tail's block laid over them. Missing bytes are zero.
int survey_read(struct survey *s, uint32_t segment, uint64_t pos, size_t n);

// ---- salvage.c
// Before rlog_open: leaves files that it accepts, or refuses the start with a sentence in err.
int raft_salvage(struct raft *q, bool *sole_voter, char *err, size_t cap);

// ---- state.c
// Reads quorum-state. 1: its checksum is right; 0: it has none; -EBADMSG: it is damaged.
int raft_state_read(const char *path, struct quorum_state *out);

#endif
