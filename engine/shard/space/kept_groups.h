// The groups' offsets of a deleted topic are kept in a directory of their own, because their coordinator may have no replica of it.
// That directory is named like one of partition 0, and has a sluice.removed. So it stays and goes as the partitions' directories do
// (trash.h), the operator's pattern for those matches it, and Kafka and older releases remove it as they remove those.
// It gets that name only when it is complete, because the operator may move it at once (engine/log/format/groups_dir.h).
#ifndef SLUICE_ENGINE_SHARD_SPACE_KEPT_GROUPS_H
#define SLUICE_ENGINE_SHARD_SPACE_KEPT_GROUPS_H

#include "engine/base/sbuf.h"
#include "engine/base/uuid.h"
#include "engine/io/reactor.h"

struct kept_groups {
    const char *topic;
    struct sl_uuid topic_id;
    int32_t node;
    int64_t delay_ms;
    struct sbuf text; // of DELETED_GROUPS_FILE
};

// A fiber on the reactor of a shard, which must end before the shard stops. A failure is logged.
void kept_groups_write(struct reactor *r, const struct kept_groups *k);

#endif
