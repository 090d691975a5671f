// The state of a *survey*, the read-only check of the metadata log's directory at startup. survey.c fills it, and salvage.c then takes
// the corrupt files out. The functions run in a fiber, and return 0 or -errno unless they say otherwise. The *tail* is the file
// sluice.tail, which records the log's end in two slots.
#ifndef SLUICE_ENGINE_RAFT_SURVEY_PRIVATE_H
#define SLUICE_ENGINE_RAFT_SURVEY_PRIVATE_H

#include "engine/base/path_sizes.h"
#include "engine/log/format/textfiles.h"
#include "engine/raft/raft_private.h"

enum { SURVEY_STEP = 1 << 20 }; // bytes of one read

// A place between two batches.
struct survey_place {
    uint32_t segment;     // index into files.segments
    uint64_t pos;         // byte position in that segment
    struct rlog_point at; // the offset there, and the epoch of the batch before
};

struct survey {
    // The caller sets these, and zeroes the rest.
    const char *dir; // the log directory
    int32_t node_id;
    enum raft_company company; // whether the configuration names other voters

    struct raft_survey result;
    struct raft_rejoin stored; // what sluice.quorum and sluice.rejoin say
    struct rlog files;         // names, sizes and the tail; nothing is open
    char path[SL_PATH_BYTES];  // the file being worked on, which a finding names
    bool used;                 // a cluster node has run here
    bool foreign;              // Kafka or a standalone broker had the log last
    bool sole_voter;           // this node is the only voter
    enum raft_company logged;  // whether the last readable voter set has other voters
    int32_t epoch_limit;       // the highest epoch that a batch may have, by quorum-state; INT32_MAX: unknown
    bool has_tail, one_slot;   // the tail has a valid slot; it has only one
    bool rewritten;            // a repair was interrupted, and the only segment is still named BASE.log.part

    bool state_damaged, tail_damaged, first_snapshot_damaged;
    uint32_t sound_snapshots;     // the snapshots from this index on are corrupt
    struct rlog_point snapshot;   // the newest valid one; zeros: none
    bool drops_head, drops_end;   // the log is to be removed before `from`, and after `to`
    bool keeps_log;               // false: only the snapshot is left, and `from` and `to` mean nothing
    struct survey_place from, to; // the log that is kept: from the snapshot's offset to the valid end
};

// ---- survey.c
int survey_run(struct survey *s);
void survey_destroy(struct survey *s);
// Reads n bytes of a segment into files.scratch, with the tail's copy of the last block laid over them. Missing bytes are zero.
int survey_read(struct survey *s, uint32_t segment, uint64_t pos, size_t n);

// ---- salvage.c
// Call it before rlog_open. Leaves files that rlog_open accepts, or refuses the start with a message in `err`.
int raft_salvage(struct raft *q, bool *sole_voter, char *err, size_t cap);

// ---- state.c
// Reads quorum-state. Returns 1 if its checksum is right, 0 if it has none, -EBADMSG if it is corrupt, or another -errno.
int raft_state_read(const char *path, struct quorum_state *out);

#endif
