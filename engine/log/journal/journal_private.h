// The journal's own header: format helpers shared by writer and replay, and the writer's structures.
//
//   journal.c         the interface: room, add, flush, completion in sequence, failure, drain, close
//   journal_group.c   one group: its stream of aligned chunks, header and CRC, the write
//   journal_file.c    the ring of files: creation, placement, rotation, recycling
//   journal_erase.c   overwriting the groups that have removed records
//   journal_run.c     entries of direct batches, held until it is known which edges they need
//   journal_format.c  bytes
//
// A group's way:   open --seal--> pending --start--> in flight --written, and all before it--> durable
// The open group always exists and takes entries. It is *placed* when it has a file and a position; only
// groups of reserved entries (fences and the like) may wait without a place. Sealing fixes its length, and so
// the place of the next one: groups are placed, sealed, started and completed in sequence order, though
// writes may end in any order.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_PRIVATE_H
#define SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_PRIVATE_H

#include "engine/io/whole_write.h"
#include "engine/log/journal/journal.h"

#define JOURNAL_MAGIC 0x474a454349554c53ull // "SLUICEJG", little-endian

// ---- format (journal_format.c), pure -------------------------------------------------------------------------------
// Stores the crc field of an encoded header.
void jgroup_set_crc(uint8_t header[JOURNAL_HEADER], uint32_t crc);
// The initial value of every group's crc in a life.
uint32_t jgroup_crc_seed(const struct sl_uuid *life);
// The crc so far after the header, its crc field taken as zero.
uint32_t jgroup_crc_header(const uint8_t header[JOURNAL_HEADER], const struct sl_uuid *life);
// Bytes of payload that follow the entry, without padding.
uint64_t jentry_payload_len(const struct jentry *e);

// ---- the writer ----------------------------------------------------------------------------------------------------
enum {
    JOURNAL_CHUNK = 128 * 1024, // a group's stream is cut into buffers of this size
    JOURNAL_IOV_MAX = 1024,
    JOURNAL_GROUP_MAX = JOURNAL_CHUNK * JOURNAL_IOV_MAX,
};
SL_STATIC_ASSERT(JOURNAL_CHUNK % JOURNAL_BLOCK == 0, "chunks are written with O_DIRECT");

struct jchunk {
    struct jchunk *next;
    uint8_t *data;           // JOURNAL_CHUNK bytes, aligned to a block
    bool in_slab, owns_data; // of a slab's chunks the first owns the memory
};

enum jfile_state {
    JF_MISSING, // to be created by the background fiber
    JF_GROW, // recycled, but shorter than the others, not written to its end, or to be erased: for the background fiber
    JF_FREE,
    JF_USED,
    JF_REMOVED, // by journal_remove_free_files
};
struct jfile {
    enum jfile_state state;
    uint32_t n;
    io_file f;
    uint64_t bytes;
    uint64_t written;    // from its start; the rest is only allocated, and a synced write there takes longer
    uint64_t generation; // while JF_USED
    uint64_t last_sequence; // while JF_USED and no longer the current one: its last group
    uint64_t end;           // of the groups of `generation`, once it is no longer the current one
    // From `end`, or the cursor, up to `stale_end` it has groups of earlier uses, none of them older than `stale_generation`.
    uint64_t stale_end, stale_generation;
    bool full_told;
    struct list_node node; // journal.free_files
};

struct jgrp {
    struct list_node node; // journal.pending, in_flight or spare
    struct journal *j;
    uint64_t sequence;
    struct jfile *file; // NULL: not placed
    uint64_t position;
    uint64_t len;     // bytes of the stream so far, header included
    uint64_t held;    // bytes more that it may get from journal.held, while it is open
    uint32_t count;   // with those
    uint64_t records; // bytes of the batches that its entries describe
    uint32_t flags;
    uint32_t entries_crc; // of the entries' 128 bytes, combined with the header's at the end
    struct jchunk *first, *last;
    bool urgent;       // somebody waits for it who has nothing to add
    uint32_t slack_ns; // the least of its entries
    // in flight
    struct io_transfer transfer;
    struct io_op op;
    uint64_t started_ns;
    uint32_t length; // padded
    struct whole_write write;
    bool written;
    struct iovec *iov;
    uint32_t iov_cap;
};

struct journal_marker {
    struct journal_mark due;   // the last durable group with entries
    uint64_t written;          // the sequence that needs no further write
    uint64_t tried_generation; // of the last write
    uint64_t tried_at;
    bool writing;
    struct timer timer;
};

// A request of journal_erase, or several.
struct erasure {
    uint64_t generation; // 0: there is none
    uint64_t since;      // monotonic ns
};

struct journal_eraser {
    struct erasure first, later;
    struct timer timer;
};

struct journal {
    struct reactor *r;
    struct journal_config cfg;
    struct journal_owner owner;
    struct iosched *sched;
    struct jfile *files;          // room for files_most
    uint32_t files_most, files_n; // that there are, or are being made
    uint64_t wanted;              // bytes: journal_want
    uint64_t add_at;              // no file is added before, after the volume was short of space
    bool no_file;                 // journal_room found none to go on to
    struct list_node free_files;
    struct jfile *cur;
    uint64_t cursor;         // in cur: where the next group goes that is not placed yet
    uint64_t first_sequence; // of the groups in cur
    struct jgrp *open;
    uint64_t arrived; // bytes of batches since a group last ended, for FLOW_ARRIVED
    uint64_t booked;  // bytes that fit behind the open group, which has a place while there are any
    uint32_t resets;
    struct list_node held;      // entries of the open group that are not in its stream yet
    uint64_t held_round;        // +1 when all were released
    struct list_node pending;   // sealed, in sequence order
    struct list_node in_flight; // started, in sequence order; a written one waits here for those before it
    uint32_t in_flight_n;
    struct list_node spare;
    struct jchunk *free_chunks;
    uint32_t free_chunks_n;
    uint32_t keep_chunks;
    uint32_t single_chunks, slab_chunks; // that exist
    uint64_t durable;                    // sequence
    uint64_t last_started_ns;            // when the write of the last durable group began
    uint64_t last_done_ns;               // when the last group became durable
    uint64_t newest_ns;                  // when the write of the newest group began
    uint32_t last_crc;
    bool last_closing; // the last started group is a closing header
    bool stalled;      // journal_room said no since the last room callback
    bool room_due;
    bool starved; // it said so for lack of memory
    bool closing;
    bool shrinking; // journal_remove_free_files
    bool preparing; // the background fiber runs
    bool filling;   // and has the space for a file, which will be free when it is needed
    int failed;
    bool ending;
    struct timer late, idle;
    struct space_wait space; // while a group is in there, others find no room (S8)
    struct journal_marker marker;
    struct journal_eraser eraser;
    struct ready notify;
    struct fiber_cond changed;
    struct journal_stats stats;
    struct iosched own_sched;
};

// journal_group.c
struct jgrp *group_get(struct journal *j, uint64_t sequence); // NULL: out of memory
void group_put(struct journal *j, struct jgrp *g);
void group_destroy(struct jgrp *g);
// Makes sure that `bytes` more can be appended without allocating. False: out of memory.
bool group_reserve(struct journal *j, const struct jgrp *g, uint64_t bytes);
bool group_append(struct journal *j, struct jgrp *g, const struct jentry *e, const struct iovec *payload,
                  uint32_t n);
// Pads, writes the header, chains the crc, and starts the write.
bool group_start(struct journal *j, struct jgrp *g);
// Starts the write of what is left.
void group_write(struct journal *j, struct jgrp *g);
void chunk_free_all(struct journal *j);
static inline uint64_t group_padded(uint64_t len)
{
    return SL_ALIGN_UP(len, (uint64_t)JOURNAL_BLOCK);
}

// journal_file.c
io_file journal_file_open(const char *path); // fiber; to write groups to
uint64_t jfile_reserve(const struct jfile *f);
bool jfile_fits(const struct jfile *f, uint64_t position, uint64_t len, uint64_t reserve);
// A free file in which a group of `len` fits beside the reserve; NULL if there is none.
struct jfile *jfile_find_free(struct journal *j, uint64_t len, bool reserve);
// Whether the current file goes on with blocks that were never written, while a free one has written blocks for a group of `len`.
bool jfile_worth_leaving(struct journal *j, uint64_t len);
// Makes `next`, which is free, the current file. `sequence`: of the first group that will go there.
void jfile_rotate(struct journal *j, struct jfile *next, uint64_t sequence);
// Places what is not placed yet, in sequence order, rotating where needed. True if every pending group has
// its place.
bool journal_place(struct journal *j);
// Lets a free file grow that is shorter than the others, if there is one.
void journal_grow_one(struct journal *j);
// Starts the background fiber if a file is to be made, added or grown.
void journal_prepare(struct journal *j);
// Hands a free file to the background fiber, which returns it.
void jfile_prepare_again(struct journal *j, struct jfile *f);

// journal_erase.c
void journal_erase_init(struct journal *j);
// The groups of a free file's last use count as stale from now on.
void jfile_forget_use(struct jfile *f);
// Whether it is time to overwrite a part of this file, which is not in use. Its stale part is then all that has to go.
bool jfile_erase_is_due(struct journal *j, struct jfile *f);

// journal_mark.c
void journal_mark_init(struct journal *j);
void journal_mark_durable(struct journal *j, const struct jgrp *g); // that group has become durable

// journal_run.c
void journal_release_held(struct journal *j); // with all their edges

// journal.c
// Entry and payload with its padding.
static inline uint64_t journal_entry_need(uint64_t payload)
{
    return JOURNAL_ENTRY + SL_ALIGN_UP(payload, (uint64_t)8);
}
// Into the open group's stream, which has the space. The journal fails without memory.
void journal_put(struct journal *j, const struct jentry *e, const struct iovec *payload, uint32_t n);
void journal_seal(struct journal *j);
void journal_leave_file(struct journal *j); // goes on to a free file, if it can now
void journal_touch(struct journal *j);      // an idle journal writes a further closing header
void journal_fail(struct journal *j, int err);
void journal_write_done(struct io_op *op, int32_t res);
// Something changed that may give room: tells the owner at the next step (3) if it was refused before.
void journal_room_maybe(struct journal *j);

#endif
