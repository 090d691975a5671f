// Requests about partitions go to their leaders. Each leader gets one request, and partitions that have moved
// are retried. Fibers; see client.h.
#ifndef SLUICE_ENGINE_CLIENT_PARTS_H
#define SLUICE_ENGINE_CLIENT_PARTS_H

#include "engine/client/client.h"

enum { CLIENT_LATEST = -1, CLIENT_EARLIEST = -2 }; // times with a meaning of their own

struct client_part {
    const char *topic;
    int32_t partition;
    int16_t error;  // out: 0 or Kafka's
    int32_t leader; // out: below 0: there is none
    int64_t time;   // ms of the epoch
    int64_t offset;
    bool over; // parts.c's
};

// In `time`: a moment, CLIENT_LATEST or CLIENT_EARLIEST. Out: the offset of the first record that is not older, and its time; -1:
// there is none. `committed`: CLIENT_LATEST is the last stable offset. 0, with each partition's own error inside, or -errno.
int client_list_offsets(struct client *c, struct client_part *parts, uint32_t n, bool committed);

// The same for a report: a partition that has no leader gets KERR_LEADER_NOT_AVAILABLE at once, and is not waited for.
int client_peek_offsets(struct client *c, struct client_part *parts, uint32_t n);

// As client_list_offsets, up to the end of the leader's log, which may lie above the high watermark. Unlike that, it is known
// at once after an election.
int client_list_log_offsets(struct client *c, struct client_part *parts, uint32_t n);

// Deletes the records below `offset` (-1: all). Out: where the log begins now. As above.
int client_delete_records(struct client *c, struct client_part *parts, uint32_t n);

#endif
