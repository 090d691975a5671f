// The files of a deleted topic are kept for a delay, so that it can be restored. Its consumer groups' offsets are kept too, in a
// directory of their own, because the group coordinator may have no replica of the topic.
//
// That directory is named like a deleted one of partition 0, and has a sluice.removed file. So it is kept and deleted as the
// partitions' directories are (engine/log/segment/trash.h), the operator's shell pattern for those matches it, and Kafka and older
// releases remove it too. It gets that name only when it is complete, because the operator may move it at once
// (engine/log/format/groups_dir.h).
#ifndef SLUICE_ENGINE_SHARD_SPACE_KEPT_GROUPS_H
#define SLUICE_ENGINE_SHARD_SPACE_KEPT_GROUPS_H

#include "engine/base/sbuf.h"
#include "engine/base/uuid.h"
#include "engine/io/reactor.h"

struct kept_groups {
    const char *topic;
    struct sl_uuid topic_id;
    int32_t node;     // the coordinator's node id, which is part of the directory's name
    int64_t delay_ms; // for how long the directory is kept
    struct sbuf text; // the content of DELETED_GROUPS_FILE
};

// Writes the directory. Call this in a fiber on a shard's reactor; the fiber must end before the shard stops. A failure is only logged.
void kept_groups_write(struct reactor *r, const struct kept_groups *k);

#endif
