// The file sluice.groups has the offsets that one broker's coordinators dropped when a topic was deleted. Each line is JSON:
//
//   ["GROUP",PARTITION,OFFSET,COMMIT_MS,"METADATA IN BASE64",PENDING]                    for each offset
//   {"version":0,"topic_id":"ID","coordinators":50,"covered":[0,3],"offsets":2}          last, so a short file is no valid one
//
// Pure; any thread.
#ifndef SLUICE_ENGINE_COORD_GROUPS_GROUPS_FILE_H
#define SLUICE_ENGINE_COORD_GROUPS_GROUPS_FILE_H

#include "engine/base/arena.h"
#include "engine/base/sbuf.h"
#include "engine/base/uuid.h"
#include "proto/codec.h"

struct saved_offset {
    struct kp_str group; // a parsed one has a NUL behind it
    int32_t partition;
    int64_t offset, commit_ms;
    struct kp_str metadata; // never null
    bool pending;           // its transaction had not ended
};

struct groups_file {
    struct sl_uuid topic_id;
    int32_t coordinators; // partitions of __consumer_offsets
    int32_t *covered;     // those of them whose offsets are all in this file
    uint32_t covered_n;
    struct saved_offset *offsets; // set only by the parser
    uint32_t offsets_n;
};

// Appends one offset, and then the last line. A failure to grow stays in the buffer.
void groups_file_put(struct sbuf *out, const struct saved_offset *o);
void groups_file_end(struct sbuf *out, const struct groups_file *f);
// 0 or -EBADMSG. The text needs no NUL, and the result lives in the arena.
int groups_file_parse(const char *text, size_t n, struct arena *a, struct groups_file *out);

#endif
