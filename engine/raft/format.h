// Lets the format tool and a standalone broker write the quorum's snapshots, and read its settings, without running a quorum. These
// functions do no I/O, and any thread may call them.
#ifndef SLUICE_ENGINE_RAFT_FORMAT_H
#define SLUICE_ENGINE_RAFT_FORMAT_H

#include "engine/raft/raft.h"

// Paths within a log directory. The first is the snapshot that names a quorum's first voters. Since 4.4 Kafka's format tool writes it
// for every controller, and adds the bootstrap records, which the first leader appends. Earlier releases have those records in the
// second file.
#define RAFT_FIRST_SNAPSHOT "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
#define RAFT_BOOTSTRAP_FILE "bootstrap.checkpoint"

// Returns the size in bytes at which a segment of the metadata log rolls.
int64_t raft_segment_bytes(const struct config *c);

// Parses id@host:port, or host:port, which gets the id -1. Returns false if the text is invalid.
bool raft_parse_node(const char *text, struct raft_node *out);

// The contents of a snapshot.
struct raft_format {
    const char *listener; // the name of the listener that the voters' addresses are on
    struct raft_node voters[RAFT_VOTERS_MAX];
    struct sl_uuid directories[RAFT_VOTERS_MAX]; // the directory id of each voter
    uint32_t voters_n;                           // may be 0
    const struct raft_record *records;
    uint32_t records_n;
    int32_t epoch;   // of the last log record that the snapshot covers; 0 when formatting
    int64_t last_ms; // that record's timestamp, wall-clock ms; 0 when formatting
};
// Appends the bytes of a snapshot to `out`, such as RAFT_FIRST_SNAPSHOT or, without voters, bootstrap.checkpoint. Returns 0, -ENOMEM,
// or -EFBIG beyond 1 GiB.
int raft_format_snapshot(const struct raft_format *f, struct sbuf *out);

#endif
