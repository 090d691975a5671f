// The format tool and a standalone broker write the quorum's snapshots without running a quorum. These
// functions do no I/O, and any thread may call them.
#ifndef SLUICE_ENGINE_RAFT_FORMAT_H
#define SLUICE_ENGINE_RAFT_FORMAT_H

#include "engine/raft/raft.h"

// Below a log directory: the snapshot that names a quorum's first voters. Since 4.4 Kafka's format tool writes it for every
// controller, and adds the bootstrap records, which the first leader appends. Earlier releases have those in the second file.
#define RAFT_FIRST_SNAPSHOT "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
#define RAFT_BOOTSTRAP_FILE "bootstrap.checkpoint"

// The size at which the metadata log rolls.
int64_t raft_segment_bytes(const struct config *c);

// Reads id@host:port, or host:port, whose id is -1.
bool raft_parse_node(const char *text, struct raft_node *out);

struct raft_format {
    const char *listener;
    struct raft_node voters[RAFT_VOTERS_MAX];
    struct sl_uuid directories[RAFT_VOTERS_MAX];
    uint32_t voters_n; // may be 0
    const struct raft_record *records;
    uint32_t records_n;
    int32_t epoch;   // of the last record; 0 when formatting
    int64_t last_ms; // likewise, its time
};
// Appends the bytes of a snapshot, such as RAFT_FIRST_SNAPSHOT or, without voters, bootstrap.checkpoint.
// 0, -ENOMEM, or -EFBIG beyond 1 GiB.
int raft_format_snapshot(const struct raft_format *f, struct sbuf *out);

#endif
