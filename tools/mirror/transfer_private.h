// A transfer copies the records that one cluster (the *origin*) has gained since a promotion to the other (the *destination*), each once.
// `sluice mirror fetch-late` reads the source, and `sluice mirror failback` reads the target. These files take part:
//
//   transfer.c          chooses the partitions, and repeats an attempt, which reads everything afresh, until all is copied
//   transfer_keys.c     finds the conflicting keys of compacted topics, and the records to leave out
//   transfer_batches.c  reads and writes the records, and saves their spans
//   transfer_groups.c   commits the groups' offsets at the source
//
// The two logs of a partition agree up to the *cut*, where the promotion happened. A *span* (spans.h) maps a range of the origin's
// offsets to the offsets that its records got at the destination; it is *pending* until its batch is known to be stored.
//
// Functions that return an int suspend, and return 0, or -errno with the session's error. -EBUSY: a condition does not hold yet.
#ifndef SLUICE_TOOLS_MIRROR_TRANSFER_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_TRANSFER_PRIVATE_H

#include "engine/client/reader.h"
#include "tools/mirror/session_private.h"

// A partition in both clusters.
struct pair {
    const char *topic;
    struct sl_uuid id; // the topic's id on the target
    int32_t index;
    struct {
        int64_t start, stable, end; // log start, last stable offset and high watermark
        int32_t leader;             // broker id
    } log[MIRROR_DIRECTIONS];       // of each direction's origin: the source, then the target
    struct mirror_spans spans[MIRROR_DIRECTIONS];
    int32_t sequence;            // the producer sequence of this attempt's next batch
    uint32_t batch_bytes;        // a lower size limit, once the destination has refused a batch; 0: none
    bool compacted;              // in either cluster
    struct transfer_key *keys;   // hash table: keys to leave out or delete, or written during the copy
    struct record_bytes *doomed; // keys that still need a tombstone; they point into `keys`
    size_t doomed_n, doomed_cap;
    // The destination's offset up to which its writes were checked; -1: no check is needed.
    int64_t watched_to;
    struct mirror_copied *copied; // the topic's entry in the result
    // A cache for transfer_groups.c: the span that contains the target's offset `counted_to` has `counted` records below that offset.
    int64_t counted_to, counted;
};

struct transfer {
    struct session s;
    const struct mirror_cutover *how; // the caller's options and callbacks
    enum mirror_direction direction;
    struct arena *results;        // the caller's arena
    struct mirror_copied *copied; // the result: records copied, by topic; it lives in `results`
    bool surveyed;                // an attempt has chosen and compared the topics, and given its warnings
    bool doubted;      // an attempt was already spent waiting for a pending batch that may still be stored
    uint64_t quiet_ns; // since when the origin has had no writes, on the reactor's clock; 0: not known
    // The remaining fields belong to one attempt.
    struct arena arena;
    struct state_guard guard; // detects another transfer that saves spans at the same time
    struct pair *pairs;       // sorted by topic and index
    uint32_t pairs_n;
    bool advanced;       // a span was confirmed
    uint64_t kept_bytes; // the memory of all pairs' `keys`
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

// Passes a warning to the caller's callback. It does not suspend.
__attribute__((format(printf, 2, 3))) void mirror_transfer_warn(struct transfer *x, const char *fmt, ...);

// Decides for each key of a compacted partition what a copy up to the last stable offset does with it. Adds the conflicts to `found`, and
// sets `keys`, `doomed` and `watched_to`.
int mirror_keys_judge(struct transfer *x, struct pair *p, enum mirror_direction d, struct conflicts *found);
// Returns 1 if the origin's record is to be copied, 0 if it is left out, or -EAGAIN if the destination has written its key since
// mirror_keys_judge, which must then run again. With --conflicts keep or add, such a record is left out instead. It does not suspend.
int mirror_keys_admit(struct transfer *x, const struct pair *p, const struct reader_record *r);
// Reads what the destination's producers have written since mirror_keys_judge: up to the last copied record, or with `to_end` up to the
// end of the log. Returns -EEXIST if a copied record has replaced one of those values.
int mirror_keys_watch(struct transfer *x, struct pair *p, bool to_end);
void mirror_keys_free(struct transfer *x, struct pair *p);

// Confirms the pending span that an interrupted transfer has left, if the destination has its batch.
int mirror_transfer_search(struct transfer *x, struct pair *p, enum mirror_direction d);
// Sends the batch of a span that is still pending after that search again, and confirms or drops the span. The partition's keys must have
// been judged.
int mirror_transfer_resend(struct transfer *x, struct pair *p, enum mirror_direction d);
// Copies all partitions up to their last stable offsets. No span may be pending.
int mirror_transfer_records(struct transfer *x);
// Commits the target's groups at the source, for a failback. All records must have been copied back.
int mirror_transfer_groups(struct transfer *x);

#endif
