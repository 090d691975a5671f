// The I/O scheduler decides when a reactor's background work may use a disk. What it knows of the disk is
// shared (disk.h).
//
// One rule shares a disk: background work may delay commits by a budget, and takes all that fits within it (the depth of disk.h).
//
// So that it finishes, it has a floor: a class with nothing in flight may start after a pause of a few times its last transfer's time.
// Readers of old records finish only if they outrun the producers, so they are owed CHASE_FACTOR times the records that arrive, and may
// have that debt in flight. Only that much counts as demand for the choice of the write path (write_path.h).
//
// Work takes the rank of its waiter: write-back that appends wait for, or soon will, is not held back (`urgency`).
//
// Belongs to one reactor's thread.
#ifndef SLUICE_ENGINE_IO_IOSCHED_H
#define SLUICE_ENGINE_IO_IOSCHED_H

#include "engine/io/disk.h"
#include "engine/io/reactor.h"

enum {
    IOSCHED_CALM_TRANSFERS = 2, // in flight: of write-back, and of work without bytes
    IOSCHED_CALM_BYTES = DISK_REQUEST_BYTES,
    IOSCHED_URGENT_TRANSFERS = 32,
    IOSCHED_URGENT_BYTES = 8 << 20,
};

struct iosched_queue {
    struct list_node waiters;
    uint64_t bytes; // in flight
    uint32_t transfers;
    uint64_t floor_at; // from when it may start regardless of the depth
};

struct iosched {
    struct reactor *r;
    struct disk *disk;
    // Bytes of the class that may be in flight regardless of the depth, up to IOSCHED_URGENT_BYTES. NULL or 0: none.
    uint64_t (*urgency)(const struct iosched *s, enum io_class cls);
    struct iosched_queue queues[IO_CLASSES];
    struct timer timer;
    struct disk own;
};

// One transfer between its begin and its end.
struct io_transfer {
    enum io_class cls;
    uint64_t bytes, began;
    bool direct; // a commit that goes to a segment: the caller sets it
    float share; // disk_begin
};

// It has a disk of its own, with no configured limits, until `disk` is pointed at a shared one. Needs no destruction once nobody
// waits in it.
void iosched_init(struct iosched *s, struct reactor *r);

// Counts a transfer that starts now, unasked: a commit, or one that iosched_when has allowed.
struct io_transfer iosched_begin(struct iosched *s, enum io_class cls, uint64_t bytes);
// Fiber. Waits for its turn, in the order of its class, and begins.
struct io_transfer iosched_wait(struct iosched *s, enum io_class cls, uint64_t bytes);
// It has ended, well or not. Outside of fibers too.
void iosched_end(struct iosched *s, const struct io_transfer *t);

// For a caller with a queue and a depth of its own: from when (monotonic ns) the class may start a further transfer.
uint64_t iosched_when(struct iosched *s, enum io_class cls);
// The largest write of the class to ask for now, in bytes.
uint32_t iosched_write_max(const struct iosched *s, enum io_class cls);
// The largest transfer of background work to ask for now, in bytes: a multiple of IOSCHED_CALM_BYTES, up to 1 MiB.
uint32_t iosched_piece_max(const struct iosched *s);
// The urgency has risen: starts what may start.
void iosched_pump(struct iosched *s);
// Brings the disk's gauges up to date, on any reactor `r`. True while it is at a limit: call again then, or the gauge stays.
bool iosched_report(struct reactor *r, struct disk *d);

#endif
