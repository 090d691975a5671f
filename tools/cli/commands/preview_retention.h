// preview_retention.c finds the topics whose retention gets shorter, and preview_count.c counts what they lose.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_PREVIEW_RETENTION_H
#define SLUICE_TOOLS_CLI_COMMANDS_PREVIEW_RETENTION_H

#include "tools/cli/commands/preview.h"

typedef struct kp_metadata_response_metadata_response_topic metadata_topic;

struct retention {
    int64_t ms, bytes; // -1: no limit
    bool compacts;
};

struct shortened {
    const metadata_topic *topic; // partitions by index
    struct retention lower;      // only the limits that become stricter
    bool tiered;
    const char *settings; // that cause it, as KEY=VALUE
    // From preview_count_expired. Offsets are counted, so markers and compacted records are among them.
    int64_t records, expired;
    bool uncounted; // some partition is missing from those
};

// `topics` are sorted by name. With a `broker` other than -1, only the partitions with a replica there count. A partition that does not
// respond costs a few seconds, or --timeout.
void preview_count_expired(struct cli *c, struct shortened *topics, uint32_t n, int32_t broker);

#endif
