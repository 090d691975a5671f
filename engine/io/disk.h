// A disk holds what was measured of one data volume: its throughput, and whether commits queue on it. Shared
// by all reactors that use it.
//
// Commits are never held back; they are the measure. Background work may have a *depth* of bytes in flight, on average over time, so
// a depth below one transfer means pauses. It shrinks with each commit that background work has delayed beyond the *budget*, and
// grows with each other one. That needs no estimate of the disk's rate. A configured limit holds besides.
//
// While commits take twice their usual time the disk is *slow*. If it has little to do then, that becomes their usual time.
//
// The same observations decide how many small commits may overlap. They also choose
// between the journal and direct writes (write_path.h).
//
// Plain arithmetic, without I/O or a clock of its own; times are monotonic ns. Any thread may call any function, and none waits.
#ifndef SLUICE_ENGINE_IO_DISK_H
#define SLUICE_ENGINE_IO_DISK_H

#include "engine/base/err.h"
#include "engine/io/policy.h"
#include "engine/io/write_path.h"

#include <stdatomic.h>

// The two limits of a rented volume, per second. Reads and writes share them.
enum disk_unit { DISK_BYTES, DISK_REQUESTS, DISK_UNITS };

enum {
    DISK_OVERLAP_MAX = 4,
    DISK_GAUGES = 8,       // iosched_report
    DISK_BUDGET_US = 2000, // until disk_set_budget
};

// Who asks for I/O, the most urgent first.
enum io_class {
    IO_COMMIT,      // journal groups and direct writes: producers wait for them
    IO_WRITEBACK,   // from memory to segments
    IO_READ,        // of records that have left memory
    IO_CATCH_UP,    // writes of a replica that is out of sync
    IO_COMPACTION,  // its reads and writes
    IO_DELETION,    // truncating and unlinking removed segments
    IO_PREPARATION, // zeros for journal files
    IO_UPLOAD,      // reads of segments for the remote store
    IO_MOVE,        // copying a partition to another log directory
    IO_SCRUB,       // reads that look for damage
    IO_CLASSES
};

// Totals of completed I/O; they only grow.
struct disk_totals {
    uint64_t done[DISK_UNITS];
    uint64_t commits, commit_ns;      // of journal groups
    uint64_t commit_bytes, direct_ns; // the former with direct writes
    uint64_t background;
};

// Belongs to whoever holds disk.looking.
struct disk_learner {
    struct disk_totals window, second; // at their beginnings
    uint64_t window_at, second_at;
    uint32_t samples;                // of the round trip
    uint32_t slower_windows;         // in which commits were slow without a queue, since they last were not
    uint64_t slower_ns;              // their least mean
    uint64_t slow_ns;                // of this second
    uint64_t overlap_at, backoff_ns; // when commits may overlap again, and the next such pause
};

struct disk {
    uint64_t configured[DISK_UNITS]; // 0: none
    _Atomic uint64_t done[DISK_UNITS], commits, commit_ns, commit_bytes, direct_ns, background;
    _Atomic uint64_t commit_at;         // when one last ended
    _Atomic uint64_t clock[DISK_UNITS]; // until when the configured rate is spent
    _Atomic uint64_t depth, depth_at;   // bytes, and until when they are spent
    _Atomic bool held;                  // that has made background work wait since the last commit
    _Atomic uint64_t usual_ns;          // a small commit on the idle disk; 0: not known
    _Atomic uint64_t mean_ns;           // of the latest commits
    _Atomic bool slow;                  // in the last window
    _Atomic uint32_t overlap;
    _Atomic int64_t owed;                    // bytes, to readers; negative: they are ahead
    _Atomic uint64_t flying, commits_flying; // bytes of background work, and of commits
    _Atomic uint64_t budget_ns;
    _Atomic uint64_t limit[DISK_UNITS];     // the rate at which it was last saturated; 0: none (disk_use.h)
    _Atomic uint64_t reached[DISK_UNITS];   // until when it counts as being there
    _Atomic uint64_t reported[DISK_GAUGES]; // what the gauges have
    _Atomic uint64_t reuse_bytes;           // of deleted segment files that wait for reuse
    _Atomic uint64_t reused_bytes; // behind the ends of active segments in reused files, and in their ballast
    _Atomic uint64_t ballast_coming; // bytes that shards are allocating for that ballast now
    _Atomic uint64_t kept_bytes;     // of deleted topics that wait for their delay
    _Atomic uint64_t look_at;
    _Atomic bool looking;
    struct disk_learner learner;
    struct write_path path;
};

// Limits per second as the provider states them; 0: none. Before other threads know `d`.
void disk_init(struct disk *d, uint64_t bytes, uint64_t requests);

static inline uint64_t disk_requests_of(uint64_t bytes)
{
    return bytes ? (bytes + DISK_REQUEST_BYTES - 1) / DISK_REQUEST_BYTES : 1;
}

// By how much background work may lengthen the median wait for a commit.
void disk_set_budget(struct disk *d, uint64_t ns);
// How long a single write may take because of that: the budget bounds only the median. At most 2 s.
uint64_t disk_tolerated_ns(const struct disk *d);

// A transfer of `bytes` is submitted. Returns the share of the bytes in flight that is background work.
float disk_begin(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes);
// It has completed, `took_ns` after that.
void disk_end(struct disk *d, uint64_t now, enum io_class cls, uint64_t bytes, uint64_t took_ns, float share);
// In place of disk_end for a direct write. It also waits for the file system, so its time must not count as a round trip.
void disk_end_direct(struct disk *d, uint64_t now, uint64_t bytes, uint64_t took_ns);
// Before disk_end for a group of the journal: it has `bytes`, and describes batches of `records` bytes. `arrived`: the bytes of
// batches that have entered the journal's memory since the previous call.
void disk_count_group(struct disk *d, uint64_t bytes, uint64_t records, uint64_t arrived);

// Readers are owed CHASE_FACTOR times the records. Whether that allows a read beside `flying` bytes of others, and whether they lack much.
bool disk_owes_readers(const struct disk *d, uint64_t flying);
bool disk_owes_much(const struct disk *d);
// The bytes that background work may have in flight now.
uint64_t disk_depth(const struct disk *d, uint64_t now);

// Whether commits were under way in the last 50 ms.
bool disk_has_commits(const struct disk *d, uint64_t now);
// Whether they queue: they took more than twice their usual time.
bool disk_is_slow(const struct disk *d, uint64_t now);
// At most `now` if background work may start. Otherwise when to ask again, unless a transfer ends before.
uint64_t disk_room_at(struct disk *d, uint64_t now);

// How many commits of one journal may be in flight: more than one if the round trip is long and overlap does not lengthen it.
static inline uint32_t disk_commit_overlap(const struct disk *d)
{
    return atomic_load_explicit(&d->overlap, memory_order_relaxed);
}
static inline uint64_t disk_round_trip(const struct disk *d)
{
    return atomic_load_explicit(&d->usual_ns, memory_order_relaxed);
}

// The configured or observed limit per second (0: not known), and whether the disk was at it for most of the last second.
uint64_t disk_limit(const struct disk *d, enum disk_unit unit);
bool disk_at_limit(const struct disk *d, uint64_t now, enum disk_unit unit);

#endif
