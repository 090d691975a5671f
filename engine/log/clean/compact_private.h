// The compactor's own structures; see compact.h.
#ifndef SLUICE_ENGINE_LOG_CLEAN_COMPACT_PRIVATE_H
#define SLUICE_ENGINE_LOG_CLEAN_COMPACT_PRIVATE_H

#include "engine/base/table.h"
#include "engine/log/check.h"
#include "engine/log/clean/compact.h"
#include "engine/batch/compress.h"
#include "engine/log/log_private.h"
#include "engine/batch/record.h"

// ---- the map (compact_map.c), pure ------------------------------------------------------------------------------------
struct compact_slot {
    uint64_t hash[2];
    int64_t offset; // + 1; 0: the slot is free
};
struct compact_map {
    struct compact_slot *slots;
    size_t bytes; // mapped
    uint64_t n, used, most;
    uint64_t seed[2];
    int64_t latest; // every key up to this offset is in it; -1: none
};
// Slots for as many keys as there can be in so many bytes of batches with offsets in [first, end), of which `load_factor` may be
// taken.
uint64_t compact_map_slots(uint64_t dirty_bytes, int64_t first, int64_t end, double load_factor);
// Room for `most` keys, in `n` slots. -ENOMEM.
int compact_map_init(struct compact_map *m, uint64_t n, double load_factor, const uint64_t seed[2]);
// Gives back a part of its memory, no more than a turn has time for; nothing else may be asked of it then. False: it was the last.
bool compact_map_drop_some(struct compact_map *m);
// False: it is full.
bool compact_map_put(struct compact_map *m, const uint8_t *key, uint32_t len, int64_t offset);
int64_t compact_map_get(const struct compact_map *m, const uint8_t *key, uint32_t len); // -1: not there

// ---- transactions (compact_txn.c) ---------------------------------------------------------------------------------------
// A producer whose transaction is being walked through.
struct compact_open {
    int64_t producer_id;
    int64_t last;      // of an aborted one: its marker
    bool observed;     // of an aborted one: a batch of it was seen
    UT_hash_handle hh; // by producer id
};
struct compact_txns {
    const struct aborted_txn *aborted; // by first offset
    uint32_t n, next;
    int64_t from;
    struct compact_open *ongoing, *committed;
};
// A walk that begins at offset `from`; the list stays the caller's.
void compact_txns_begin(struct compact_txns *t, const struct aborted_txn *list, uint32_t n, int64_t from);
void compact_txns_end(struct compact_txns *t);
// A data batch: true if its transaction was aborted.
bool compact_txns_batch(struct compact_txns *t, const struct batch_info *b);
// A control batch; type -1: it is empty. True if no data of its transaction was seen: it may go.
bool compact_txns_marker(struct compact_txns *t, const struct batch_info *b, int type);

// ---- jobs (compact_batch.c) -------------------------------------------------------------------------------------------------
// Of one round. A job reads neither `txns` nor `producers`.
struct compact_rules {
    struct compact_map *map;
    struct compact_txns *txns;
    const struct producer_state *producers;
    int64_t now_ms, delete_retention_ms;
    bool defers_horizons; // the clock is not trusted, so a later round sets them
    int64_t first_dirty;
    int64_t end;               // of the part that may be compacted
    int64_t keep_deletes;      // compactor_keep_deletes
    uint64_t batch_bytes;      // compactor_config
    uint32_t max_record_bytes; // log_config
};

// A stored batch in a job.
struct compact_item {
    const uint8_t *batch; // in the read window
    struct batch_info info;
    // What the log knows of it.
    bool skipped;      // its records are not looked at
    bool retain_empty; // its header stays, if no record does
    bool no_data;      // a marker whose transaction has no data left
    // What is left of it: itself, or so many bytes of the job's output.
    bool unchanged;
    uint32_t size;
};

// What a job needs only while it runs.
struct compact_scratch {
    struct decompress_ctx unpack;
    struct compress_ctx pack;
    uint8_t *legacy; // the batch that a wrapper of old was made into
    uint8_t *plain;  // decompressed records of a batch
    uint8_t *keep;   // a bit for each of them
    uint8_t *kept;   // those that stay, before they are compressed
    size_t legacy_cap, plain_cap, keep_cap, kept_cap;
};

// Consecutive batches. While it runs, the job, its map and the read window belong to the thread that runs it.
struct compact_job {
    const struct compact_rules *rules;
    struct compact_item *items;
    uint32_t n, cap;
    // A run goes on with the item `done`, and may end before the last, so that it is short.
    uint32_t done;
    int rc;
    bool full;    // the map
    uint8_t *out; // the batches that this run has written anew
    size_t out_n, out_cap;
    size_t unpacked; // bytes, in this run
    struct compact_scratch scratch;
    size_t scratch_kept; // more bytes than this do not stay between runs
};
// The reactor's thread. Fills in what the log knows of a batch, for compact_job_filter.
void compact_item_prepare(const struct compact_rules *k, struct compact_item *item);
// Any thread; `job` is a struct compact_job. The first puts the keys into the map, and the second decides what stays. rc -EMSGSIZE:
// a batch exceeds batch_bytes; -E2BIG: a record exceeds max_record_bytes.
void compact_job_map(void *job);
void compact_job_filter(void *job);
void compact_job_free(struct compact_job *j); // and zeroes it

// ---- the compactor (compact.c) --------------------------------------------------------------------------------------------
struct compactor {
    struct reactor *r;
    struct compactor_config cfg;
    struct compactor_owner owner;
    struct cleaner_budget *budget, alone;
    struct cleaner_share share;
    bool counted_waiting; // in METRIC_COMPACTIONS_WAITING
    uint64_t paced_bytes, paced_since;
    uint64_t slice_turn,
        slice_began;          // reactor_now of the turn in which it last worked, and when it began there
    int64_t keep_deletes;     // compactor_keep_deletes
    const char *interruption; // compactor_interruption
    // grown as needed, and given back after a log
    uint8_t *in; // read window, aligned
    uint32_t in_cap;
    struct compact_job job;
};
// Fiber. Waits as long as the rate demands after n more bytes, and lets others have their turn.
void compactor_pace(struct compactor *c, uint64_t n);
// Fiber. Yields if the compactor has used up its slice of this turn.
void compactor_end_slice(struct compactor *c);
// Bytes that it reads at once, a multiple of IO_BLOCK. It writes twice as many.
uint32_t compactor_window(const struct compactor *c);
// Grows a buffer to `want` at least, keeping its content. -ENOMEM.
int compactor_grow(uint8_t **buf, size_t *cap, size_t want);

// ---- reading (compact_read.c) ---------------------------------------------------------------------------------------------
// Whole batches of a finished segment, from its file. It begins as zeros, but for the first two.
struct compact_reader {
    struct compactor *c;
    struct segment *s;
    struct batch_check check; // its position is that of the next batch
    uint32_t pos, len;        // of the file, in c->in
};
// Fiber. Makes the next batches, checked, the items of the compactor's job; none at the end. 0, -EBADMSG or -errno.
int compact_read(struct compact_reader *rd);

// ---- files (compact_swap.c) ---------------------------------------------------------------------------------------------------
// A segment that is being written: <base>.<next>.cleaned in the log's directory.
struct compact_out {
    struct compactor *c;
    struct log *l;
    int64_t next;      // where the segments end that it stands for
    struct segment *s; // indexes, size; its file is open
    uint8_t *buf;      // from the last whole block written on
    uint32_t fill, cap;
    // While this is set, all bytes so far are the beginning of that segment, and were only counted. The caller holds it.
    struct segment *same;
    uint32_t same_crc, copied_crc;
    int64_t *markers; // offsets of the control batches with a record in it
    uint32_t markers_n, markers_cap;
};
int compact_out_begin(struct compact_out *o, struct compactor *c, struct log *l, int64_t base, int64_t next);
// The same without a file, for as long as it gets the batches of `first` unchanged.
int compact_out_begin_same(struct compact_out *o, struct compactor *c, struct segment *first, int64_t next);
// Copies a piece of those into the file. The last call clears o->same. -EBADMSG: they now read differently.
int compact_out_copy_some(struct compact_out *o);
int compact_out_put(struct compact_out *o, const uint8_t *batch, const struct batch_info *b);
// Bytes that are no batch; and an offset among them whose entry in the transaction index stays.
int compact_out_put_bytes(struct compact_out *o, const uint8_t *p, uint32_t n);
int compact_out_note_marker(struct compact_out *o, int64_t offset);
// It stands only for the segments below `next`.
int compact_out_shorten(struct compact_out *o, int64_t next);
int compact_out_finish(struct compact_out *o); // whole, cut and synced
void compact_out_drop(struct compact_out *o);  // and its file goes
// Puts it in the place of the log's segments of its range. It is the log's afterwards.
int compact_swap(struct compact_out *o);

#endif
