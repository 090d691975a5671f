// After a promotion, the source's and the target's log of a partition agree up to an offset, the *cut*, and then differ. `fetch-late` and
// `failback` later copy records from one cluster (the origin) to the other (the destination), where they get other offsets. A *span*
// (records.h) maps a range of the origin's offsets to the consecutive offsets that its records got. A span is *pending* until the
// destination is known to have stored its batch, and *confirmed* after that. Pure.
#ifndef SLUICE_TOOLS_MIRROR_SPANS_H
#define SLUICE_TOOLS_MIRROR_SPANS_H

#include "tools/mirror/records.h"

enum mirror_direction {
    MIRROR_FETCHED,  // late writes, from the source to the target
    MIRROR_RETURNED, // new records, from the target to the source
    MIRROR_DIRECTIONS
};

// The spans of one partition and direction. At the origin, each span begins where the previous one ends, and the first at the cut. Only
// the last can be pending.
struct mirror_spans {
    int64_t cut;
    struct mirror_span *v;
    uint32_t n, cap;
};

// Appends a span as it is.
void mirror_spans_add(struct mirror_spans *s, struct mirror_span span, struct arena *a);
// Returns the pending span, or NULL.
const struct mirror_span *mirror_spans_pending(const struct mirror_spans *s);
// Confirms that the last span's `count` records are stored from offset `at` on. The span may be merged into the previous one.
void mirror_spans_confirm(struct mirror_spans *s, int64_t at, int64_t count);
// The origin's offset below which everything is known to be copied.
int64_t mirror_spans_position(const struct mirror_spans *s);

// The functions below require that no span is pending.
// Returns the destination's offset after the last copied record, or the cut if there is no span.
int64_t mirror_spans_end(const struct mirror_spans *s);
// The destination's first offset from `offset` on that does not hold a copied record.
int64_t mirror_spans_skip(const struct mirror_spans *s, int64_t offset);
// The span that has this offset of the origin, or NULL.
const struct mirror_span *mirror_spans_find(const struct mirror_spans *s, int64_t offset);

// A group's position in a partition whose new records are all back at the source.
struct mirror_position {
    int64_t target; // the group's committed offset on the target
    int64_t read;   // records below `target` in the returned span that contains it; too few if not known
    int64_t source; // the group's committed offset at the source; -1: none
};
// Returns the source's offset of the first record that the group has not read. Sets *again if records that the group has read may follow
// that offset, so that it would read them again.
int64_t mirror_spans_translate(const struct mirror_spans both[MIRROR_DIRECTIONS],
                               struct mirror_position group, bool *again);

#endif
