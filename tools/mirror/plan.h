// A plan says what a mirror would copy, and what it lacks for that. Making it changes nothing.
#ifndef SLUICE_TOOLS_MIRROR_PLAN_H
#define SLUICE_TOOLS_MIRROR_PLAN_H

#include "tools/mirror/mirror.h"

struct mirror_plan_topic {
    const char *name;
    const char *action;                       // "create", "continue", "promoted" or "none"
    int32_t partitions;                       // at the source
    int16_t source_replicas, target_replicas; // replication factors; 0: not known
    int64_t missing;      // number of the source's offsets that the target lacks; -1: not known
    int64_t offsets;      // number of offsets in the source's logs; -1: not known
    int64_t bytes;        // of one replica at the source; -1: not known
    const char *settings; // KEY=VALUE with blanks between them: what the target's topic would get
};

// A warning or an error for the operator.
struct mirror_plan_note {
    bool fatal; // something would not be copied or promoted
    const char *text;
    struct mirror_plan_note *next;
};

struct mirror_plan {
    struct mirror_plan_topic *topics; // by name
    uint32_t topics_n;
    const char **groups; // sorted
    uint32_t groups_n;
    // The space that the target needs for all replicas, beyond what it has of these topics already. -1: not known.
    int64_t needed_bytes;
    int64_t free_bytes; // in the target's log directories; -1: not known
    struct mirror_plan_note *notes;
};

// Fiber. Makes the plan, which lives in `a`. Returns 0, also with fatal notes; or -errno with `err`.
int mirror_plan(struct reactor *r, const struct mirror_config *cfg, struct arena *a, struct mirror_plan *out,
                char *err, size_t cap);

#endif
