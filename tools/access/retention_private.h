// settings.c finds the topics whose retention gets shorter, and expired.c counts what they lose.
#ifndef SLUICE_TOOLS_ACCESS_RETENTION_PRIVATE_H
#define SLUICE_TOOLS_ACCESS_RETENTION_PRIVATE_H

#include "tools/access/lookup.h"
#include "tools/access/retention.h"

enum retention_key { RETENTION_MS, RETENTION_BYTES, CLEANUP_POLICY, RETENTION_KEYS };
#define RETENTION_KEY_NAMES "retention.ms", "retention.bytes", "cleanup.policy"

// False: it is malformed.
bool retention_read_number(struct kp_str text, int64_t *out);
// False: a limit is missing or malformed, and is taken to be none.
bool retention_read(const struct kp_str values[RETENTION_KEYS], struct retention *out);

struct shortened {
    const metadata_topic *topic; // partitions by index
    struct retention lower;      // only the limits that become stricter
    bool tiered, drops_remote;
    const char *settings; // that cause it, as KEY=VALUE
    // From retention_count_expired. Offsets are counted, so markers and compacted records are among them.
    int64_t records, expired, remote; // `remote`: with drops_remote, those that are not local
    bool uncounted;                   // some partition is missing from those
};

// `topics` are sorted by name. With a `broker` other than -1, only the partitions with a replica there count.
void retention_count_expired(struct client *c, struct shortened *topics, uint32_t n, int32_t broker,
                             struct arena *a);

#endif
