// A scan finds the logs on a broker's disks without the metadata. A node of a cluster recovers these: its
// copy of the metadata may be older than records that it has acknowledged.
#ifndef SLUICE_TOOLS_BROKER_LOG_SCAN_H
#define SLUICE_TOOLS_BROKER_LOG_SCAN_H

#include "tools/broker/broker_private.h"

struct found_log {
    struct meta_topic topic; // name and id alone; the id is zero where partition.metadata tells none
    int32_t partition;
    uint32_t dirs, linked; // bits: directories where it lies, and where as a symbolic link
    uint32_t copies;       // the same, with those of its other entries
    struct log *log;       // once it was recovered
    bool partial;          // it was copied by hand, and lacks segments
};
struct found {
    struct found_log *v; // sorted by name and partition
    uint32_t n, cap;
};

// The partition of a directory entry TOPIC-N, and the length of TOPIC; -1: it is something else.
int32_t scan_parse_name(const struct io_dirent *e, size_t *topic_len);
// Fiber. What the log's partition.metadata says. 0; -ENOENT or -EBADMSG: nothing; -errno.
int scan_read_id(const struct bdir *d, const char *topic, int32_t partition, struct sl_uuid *id);
// Fiber. Whether the log has or once had records: a segment is not empty, or begins after offset 0.
bool scan_has_records(const struct bdir *d, const char *topic, int32_t partition);

// Fiber. 0, or an error with its text; scan_free in any case.
int scan_list(struct broker *b, struct found *f);
// Fiber, before recovery. Notes the directories in which any log may be short, and the caching flags. 0, or an error with its text.
int scan_note_short_dirs(struct broker *b);
// After they were recovered: of a partition that has several copies, names the longest to the metadata last.
void scan_name_longest(struct broker *b, const struct found *f);
// Fiber, after they were recovered. Notes the logs that the last run has left, and that are missing or short. 0, or an error with its text.
int scan_note_short(struct broker *b, const struct found *f);
void scan_free(struct found *f);

#endif
