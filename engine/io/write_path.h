// Chooses between the two ways in which records reach one disk: through the journal, or directly into their segments
// (engine/log/direct.h). All shards that use the disk share the choice.
//
// The journal has the shorter round trip, but every byte is written twice. A direct write saves those bytes, but costs a request
// for each log and waits for the file system's own journal. So records go direct while the *demand* exceeds the *capacity*:
//
// - The demand is what the disk would have to transfer if all records took the journal: the commit groups, their write-back,
//   whenever that happens, and what is owed to readers and replicas that catch up (iosched.h). It can be computed on either path.
// - The capacity is the highest rate that the disk has kept up. It falls only on the journal's path.
//
// Direct writes that are slow lower the demand, and so end themselves. docs/internals/write-path.md has the rules and their reasons.
//
// Plain arithmetic, without I/O or a clock of its own; times are monotonic ns. A zeroed struct is ready for use.
#ifndef SLUICE_ENGINE_IO_WRITE_PATH_H
#define SLUICE_ENGINE_IO_WRITE_PATH_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

// What completed bytes are counted as. The first three add up to all that the disk transfers.
enum path_flow {
    FLOW_WRITTEN, // commit groups, direct writes and write-back
    FLOW_CHASING, // for readers and replicas that catch up: a demand up to CHASE_FACTOR times the records
    FLOW_SPARE,   // all other work: it shows the capacity, but is no demand
    FLOW_GROUPS,  // commit groups alone
    FLOW_RECORDS, // the batches that those describe
    FLOW_ARRIVED, // the same batches, but when they entered the journal's memory
    FLOWS
};

enum { CHASE_FACTOR = 2 };

enum path_state {
    // Records take the journal.
    PATH_JOURNAL,
    PATH_BACKOFF, // direct writes were slower, and are not tried for `retry_wait`
    PATH_CHECK,   // direct writes have paused, so that the capacity is measured again
    PATH_FITS, // direct writes have shown that this load needs just less than the capacity, so it needs no reserve
    PATH_FITTED, // that was long ago: another load with the same demand might gain by direct writes
    // They go direct.
    PATH_TRIAL, // for less than a second so far
    PATH_DIRECT,
    PATH_STATES
};

// What a sample shows. Several may hold at once.
enum path_event {
    PATH_LIGHT = 1 << 0,    // records are less than an eighth of the capacity
    PATH_OVERLOAD = 1 << 1, // the demand that a saturated disk did not meet adds up to a queue
    PATH_TIGHT = 1 << 2,    // the lasting demand is just below the capacity
    PATH_ROOM = 1 << 3,     // it is well below
    PATH_NEW_LOAD = 1 << 4, // it is no longer the one that was found to fit
    PATH_SLOWER = 1 << 5,   // demand or records are below those of the journal's path
    PATH_PROVEN = 1 << 6,   // the path has lasted for a second
    PATH_TIMEOUT = 1 << 7,  // the state's time is over
    PATH_EVENT_SETS = 1 << 8
};

struct write_path {
    // Of the current sample.
    _Atomic uint64_t bytes[FLOWS];
    _Atomic uint64_t longest_ns; // of a commit
    _Atomic bool reader_waited, writeback_waited;
    _Atomic bool direct, exceeds;
    // The rest belongs to the caller of write_path_observe. Rates are bytes a second.
    enum path_state state;
    uint64_t sample_at, queued_ns;
    double mean[FLOWS];                    // recent rates
    double weight;                         // of the samples in those means: it grows from 0 towards 1
    double lasting[FLOWS], lasting_weight; // the same over seconds, since direct writes were tried
    double capacity;
    struct path_overload {
        double seconds, transferred, demanded; // the latter two in bytes
    } overload;                                // the current stretch of saturation on the journal's path
    struct path_fit {
        double demand, most; // the lasting demand then, and up to which it is the same load
    } fit;                   // of PATH_FITS and PATH_FITTED
    double overhead;         // bytes of headers and padding in the journal for a byte of records
    double journal_rate;     // of records, that it sustained before direct writes began
    double limit;            // the demand that it did not meet then
    uint64_t since;          // when the path last changed
    uint64_t limited_at; // when direct writes began, last used all of the disk's bytes, or delayed write-back
    uint64_t retry_wait; // of PATH_BACKOFF; it grows while one trial after the other fails
    uint64_t check_wait; // from limited_at, before the capacity is measured again
};

// Any thread. A transfer has completed.
static inline void write_path_count(struct write_path *p, enum path_flow flow, uint64_t bytes)
{
    atomic_fetch_add_explicit(&p->bytes[flow], bytes, memory_order_relaxed);
}

// Any thread. It was a commit, and took so long. An update that races with another may be lost, which only shortens a sample.
static inline void write_path_count_commit(struct write_path *p, uint64_t took_ns)
{
    if (took_ns > atomic_load_explicit(&p->longest_ns, memory_order_relaxed))
        atomic_store_explicit(&p->longest_ns, took_ns, memory_order_relaxed);
}

// Any thread. That commit was a group of the journal, with entries for batches of `records` bytes.
static inline void write_path_count_group(struct write_path *p, uint64_t bytes, uint64_t records)
{
    write_path_count(p, FLOW_GROUPS, bytes);
    write_path_count(p, FLOW_RECORDS, records);
}

// Any thread. A reader or a replica gets less than it is owed, and waits for the disk.
static inline void write_path_reader_waits(struct write_path *p)
{
    atomic_store_explicit(&p->reader_waited, true, memory_order_relaxed);
}

// Any thread. Write-back has much to do, and holds back because it would delay the commits.
static inline void write_path_writeback_waits(struct write_path *p)
{
    atomic_store_explicit(&p->writeback_waited, true, memory_order_relaxed);
}

// Any thread. Whether the demand is well above all that the disk has kept up. Write-back that hurried then would only build a queue.
static inline bool write_path_demand_exceeds(const struct write_path *p)
{
    return atomic_load_explicit(&p->exceeds, memory_order_relaxed);
}

// Any thread.
static inline bool write_path_is_direct(const struct write_path *p)
{
    return atomic_load_explicit(&p->direct, memory_order_relaxed);
}

// One thread at a time, while there are commits. `queued_ns`: for how long commits queued since the previous call.
// `at_byte_limit`: the disk is saturated, by requests that are large enough for bytes to be the cause.
void write_path_observe(struct write_path *p, uint64_t now, uint64_t queued_ns, bool at_byte_limit);

// The state that follows on a set of events, by the table alone.
enum path_state write_path_next(enum path_state state, unsigned events);

#endif
