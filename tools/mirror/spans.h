// After a promotion the two logs of a partition agree up to the cut, and then differ. Records that are copied across later get other
// offsets, and spans say which. Pure.
#ifndef SLUICE_TOOLS_MIRROR_SPANS_H
#define SLUICE_TOOLS_MIRROR_SPANS_H

#include "tools/mirror/records.h"

enum mirror_direction {
    MIRROR_FETCHED,  // late writes, from the source to the target
    MIRROR_RETURNED, // new records, from the target to the source
    MIRROR_DIRECTIONS
};

// Of one partition and direction. Each span begins where the one before it ends, and the first at the cut. Only the last can be pending.
struct mirror_spans {
    int64_t cut;
    struct mirror_span *v;
    uint32_t n, cap;
};

// Appends a span as it is.
void mirror_spans_add(struct mirror_spans *s, struct mirror_span span, struct arena *a);
// NULL: no span is pending.
const struct mirror_span *mirror_spans_pending(const struct mirror_spans *s);
// The last span's `count` records are stored from offset `at` on. It may merge with the one before it.
void mirror_spans_confirm(struct mirror_spans *s, int64_t at, int64_t count);
// The origin's offset below which everything is known to be copied.
int64_t mirror_spans_position(const struct mirror_spans *s);

// The others need all spans confirmed.
// The destination's offset behind the last copied record; the cut without one.
int64_t mirror_spans_end(const struct mirror_spans *s);
// The destination's first offset from `offset` on that does not hold a copied record.
int64_t mirror_spans_skip(const struct mirror_spans *s, int64_t offset);
// The span that has this offset of the origin, or NULL.
const struct mirror_span *mirror_spans_find(const struct mirror_spans *s, int64_t offset);

// A group's position in a partition whose new records are all back at the source.
struct mirror_position {
    int64_t target; // its offset there
    int64_t read;   // how many records lie below that in its returned span; fewer if that is not known
    int64_t source; // its offset there; -1: none
};
// The source's offset of the first record that the group has not read. *again: some that it has read may follow that one.
int64_t mirror_spans_translate(const struct mirror_spans both[MIRROR_DIRECTIONS],
                               struct mirror_position group, bool *again);

#endif
