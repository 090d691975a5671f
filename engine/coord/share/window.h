// A window holds the in-flight records of one partition for a share group. All records below its start offset
// are done, and none from its end on was ever delivered. Pure: no clock, no I/O, any one thread.
//
//                 acquire: count + 1             accept
//     AVAILABLE ─────────────────────► ACQUIRED ────────► ACKNOWLEDGED
//         ▲                             │  │
//         └─────────────────────────────┘  └────────────► ARCHIVED
//       release, the lock or session ends    reject; a release at the delivery limit
//
// With a dead-letter topic, that last step leads to ARCHIVING. Such a record is due once its state is durable, and is ARCHIVED when
// its dead letter has been written.
//
// A change counts at once and is never taken back. What has to be stored is flagged until share_window_changes takes it; after
// a write that failed everything is flagged again. That a record is acquired is not stored.
//
// Invariants: ranges are ascending, and cover [start, end) without holes; the first one is not done with.
#ifndef SLUICE_ENGINE_COORD_SHARE_WINDOW_H
#define SLUICE_ENGINE_COORD_SHARE_WINDOW_H

#include "engine/coord/share/batches.h"

enum share_ack_type { SHARE_GAP, SHARE_ACCEPT, SHARE_RELEASE, SHARE_REJECT, SHARE_RENEW };

// A whole batch may take a window so far beyond its limit of locks: its snapshot has to fit into one record.
enum { SHARE_OVERSHOOT = 10000 };

struct share_range {
    int64_t first, last;
    uint64_t holder, expires; // of an acquired one, else 0
    int16_t count;            // deliveries
    uint16_t
        together; // how many records had failed with it when its deliveries began to shrink; 0: they have not
    int8_t state; // enum share_record_state
    bool changed;
    bool rejected, due; // of an archiving one, else false
};

// Zeroed is valid.
struct share_window {
    int64_t start, end;
    struct share_range *v;
    uint32_t n, cap;
    bool changed;           // something is to be stored
    int32_t delivery_limit; // the group's settings: the owner keeps them up to date
    int32_t max_locks;
    bool dead_letters;
    uint64_t accepted, released, rejected, given_up; // records, for the owner to count and zero
};

// Replaces the content by what was stored; start is within [0, SHARE_OFFSET_MAX].
void share_window_load(struct share_window *w, int64_t start, const struct share_batch *v, uint32_t n);
void share_window_free(struct share_window *w);
// The first offset that could be acquired; -1: none, the window is full.
int64_t share_window_next(const struct share_window *w);

// What one request acquires, over one window after the other.
struct share_grant {
    uint64_t holder;  // not 0
    uint64_t expires; // on the owner's clock
    int64_t left;     // records that it still wants; goes below 0 where a batch is given whole
    int64_t taken;
    int32_t batch_size; // a range of the answer ends at the first batch boundary from so many records on
    bool strict;        // never more than `left`
    int16_t suspect;    // it has records with so many failed deliveries, and takes no others; else 0
    struct share_batches got; // neighbours may be equal; the owner empties and frees it
};
// One batch of the log, in the log's order: acquires what is available of it. True if anything was.
//
// From half the delivery limit on records are given out apart from others and in ever smaller pieces, the last time one by one,
// so that a record that kills its consumer does not take its neighbours along.
bool share_window_acquire(struct share_window *w, struct share_grant *g, int64_t first, int64_t last);
// There is nothing to deliver at these offsets (removed, a marker, aborted): what is available of them is archived.
void share_window_skip(struct share_window *w, int64_t first, int64_t last);
// Restores the invariants after a row of acquire and skip.
void share_window_settle(struct share_window *w);

struct share_ack {
    int64_t first, last;
    const int8_t *types; // enum share_ack_type: one for all, or one for each offset
    int32_t types_n;
};
// Whether acknowledgements are ascending, disjoint, and of types up to `max_type`.
bool share_acks_valid(const struct share_ack *v, uint32_t n, enum share_ack_type max_type);
// Applies all of them, which are valid, or none: then the Kafka error is returned, with a static text in *why. `expires`: of
// renewed locks; 0: the group does not allow that.
int16_t share_window_ack(struct share_window *w, uint64_t holder, const struct share_ack *v, uint32_t n,
                         uint64_t expires, const char **why);
// Releases what `holder` has (0: nobody), and every lock that has run out by `now`.
void share_window_release(struct share_window *w, uint64_t holder, uint64_t now);
// When the first lock runs out; UINT64_MAX: nothing is acquired.
uint64_t share_window_expiry(const struct share_window *w);

// Takes what is to be stored: `out` has room for w->n; returns how many. *complete: records in the window that are done with.
uint32_t share_window_changes(struct share_window *w, struct share_batch *out, int32_t *complete);
// What was taken may not have been stored.
void share_window_unsaved(struct share_window *w);
// What was taken is durable.
void share_window_saved(struct share_window *w);

// Whether any record is due for its dead letter.
bool share_window_has_due(const struct share_window *w);
// Copies the first `most` due ranges to `out`. Returns how many.
uint32_t share_window_due(const struct share_window *w, struct share_range *out, uint32_t most);
// Archives the records below offset `end` of such ranges, which must still be due. Returns how many.
uint64_t share_window_archive(struct share_window *w, const struct share_range *due, uint32_t n, int64_t end);

#endif
