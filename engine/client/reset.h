// These functions compute the new offsets of a group's reset, for the command line, Kafka's scripts and the
// console. Nothing here commits them. Fibers; see client.h.
#ifndef SLUICE_ENGINE_CLIENT_RESET_H
#define SLUICE_ENGINE_CLIENT_RESET_H

#include "engine/client/parts.h"

enum reset_kind {
    RESET_START,
    RESET_END,
    RESET_OFFSET,  // offset `n` in every partition
    RESET_TIME,    // the first record of `n` (ms of the epoch) or later, else the end
    RESET_SHIFT,   // `n` records from the committed offset
    RESET_EACH,    // each partition's own `offset`
    RESET_CURRENT, // the committed offset, even outside of the log, else the end
};

struct reset {
    struct client *client;
    struct arena *arena;
    // The group's offsets, in `offset` (below 0: none), sorted with reset_compare.
    const struct client_part *committed;
    uint32_t committed_n;
    // The partitions to move, each once.
    struct client_part *parts;
    uint32_t parts_n;
    // Set by reset_place: the start and end offsets of `parts`, in their order.
    const struct client_part *begins, *ends;
    // May be NULL. It is called for each partition whose new `offset` is not the one that was asked for: `wanted` lies outside of the log,
    // or is -1 for a time without a record. A caller that reports this gets no -ERANGE.
    void (*adjusted)(const struct reset *r, const struct client_part *p, int64_t wanted);
};

// Orders structs that begin with a struct client_part by topic and partition.
int reset_compare(const void *x, const void *y);
// The group's committed offset for a partition; -1: none.
int64_t reset_committed(const struct reset *r, const struct client_part *p);

// Sets `parts` to all partitions of `topic`, or with NULL of all topics in `committed`. That includes the partitions without an offset,
// which the group would otherwise read from wherever auto.offset.reset says. 0, or -errno with client_error.
int reset_choose(struct reset *r, const char *topic);

// Sorts `parts`, and sets each `offset` within what the partition holds. RESET_SHIFT removes the partitions without a committed offset.
// 0, or -errno with client_error. -ERANGE: the offset is beyond the end of every partition, or with RESET_EACH of its own; such a number
// is usually a timestamp or from another cluster. -ENOENT: a partition does not exist.
int reset_place(struct reset *r, enum reset_kind kind, int64_t n);

#endif
