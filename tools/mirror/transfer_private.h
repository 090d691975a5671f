// A transfer copies the records that one cluster has gained since a promotion to the other one, each once:
//
//   transfer.c          chooses the partitions, and repeats an attempt, which reads everything afresh, until all is copied
//   transfer_keys.c     finds the conflicting keys of compacted topics, and the records to leave out
//   transfer_batches.c  reads and writes the records, and saves their spans
//   transfer_groups.c   commits the groups' offsets at the source
//
// Functions that return an int do so as in session_private.h. -EBUSY: a condition does not hold yet.
#ifndef SLUICE_TOOLS_MIRROR_TRANSFER_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_TRANSFER_PRIVATE_H

#include "engine/client/reader.h"
#include "tools/mirror/session_private.h"

// A partition in both clusters.
struct pair {
    const char *topic;
    struct sl_uuid id; // on the target
    int32_t index;
    struct {
        int64_t start, stable, end;
        int32_t leader;
    } log[MIRROR_DIRECTIONS]; // of each direction's origin
    struct mirror_spans spans[MIRROR_DIRECTIONS];
    int32_t sequence;            // of this attempt's next batch
    uint32_t batch_bytes;        // less after the destination has refused a size; 0: it has not
    bool compacted;              // in either cluster
    struct transfer_key *keys;   // those with records to leave out, and those in `doomed`
    struct record_bytes *doomed; // keys that still need a tombstone
    size_t doomed_n, doomed_cap;
    int64_t watched_to; // the destination's offset below which its keys are known; -1: they do not matter
    struct mirror_copied *copied;
    int64_t counted_to,
        counted; // the last offset below which its span's records were counted, and their number
};

struct transfer {
    struct session s;
    const struct mirror_cutover *how;
    enum mirror_direction direction;
    struct arena *results;
    struct mirror_copied *copied; // in `results`
    bool surveyed;                // an attempt has chosen and compared the topics, and given its warnings
    bool doubted;                 // a pending batch that may be stored has been waited for
    uint64_t quiet_ns;            // the origin has had no writes since then; 0: not known
    // Of one attempt.
    struct arena arena;
    struct state_guard guard;
    struct pair *pairs; // by topic and index
    uint32_t pairs_n;
    bool advanced;
    uint64_t kept_bytes; // of all pairs' `keys`
};

static inline enum mirror_direction mirror_opposite(enum mirror_direction d)
{
    return d == MIRROR_FETCHED ? MIRROR_RETURNED : MIRROR_FETCHED;
}

// The cluster that a direction reads.
static inline struct client *mirror_origin(const struct transfer *x, enum mirror_direction d)
{
    return d == MIRROR_FETCHED ? x->s.source : x->s.target;
}

static inline const char *mirror_origin_name(enum mirror_direction d)
{
    return d == MIRROR_FETCHED ? "source" : "target";
}

static inline int mirror_of_origin(struct transfer *x, enum mirror_direction d, int rc)
{
    return d == MIRROR_FETCHED ? mirror_of_source(&x->s, rc) : mirror_of_target(&x->s, rc);
}

__attribute__((format(printf, 2, 3))) void mirror_transfer_warn(struct transfer *x, const char *fmt, ...);

// Adds the conflicts of copying a partition up to its last stable offset to `found`, and sets `keys`, `doomed` and `watched_to`.
int mirror_keys_judge(struct transfer *x, struct pair *p, enum mirror_direction d, struct conflicts *found);
// 1: the origin's record is copied. 0: it is left out. -EAGAIN: its key must be judged again. It does not suspend.
int mirror_keys_admit(struct transfer *x, const struct pair *p, const struct reader_record *r);
// Reads what the destination's producers have written since the verdict: up to the last copied record, or `to_end` of the log.
// -EEXIST: a copied record has replaced one of those values.
int mirror_keys_watch(struct transfer *x, struct pair *p, bool to_end);
void mirror_keys_free(struct transfer *x, struct pair *p);

// Confirms the pending span that an interrupted transfer has left, if the destination has its batch.
int mirror_transfer_search(struct transfer *x, struct pair *p, enum mirror_direction d);
// Otherwise, once its keys are judged, this sends the batch again, and confirms or drops the span.
int mirror_transfer_resend(struct transfer *x, struct pair *p, enum mirror_direction d);
// Copies all partitions up to their last stable offsets. No span may be pending.
int mirror_transfer_records(struct transfer *x);
// Everything must be back at the source.
int mirror_transfer_groups(struct transfer *x);

#endif
