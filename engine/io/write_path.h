// Chooses between the two ways in which records reach one disk: through the journal, or directly into their segments
// (engine/log/direct.h). All shards that use the disk share the choice.
//
// The journal has the shorter round trip, but every byte is written twice. A direct write saves those bytes, but costs a request
// for each log and waits for the file system's own journal. Which is faster depends on the disk, the file system and the load, so
// both are measured, in periods of 100 ms, or longer where commits take long. A period's *rate* is the bytes of records per second
// that its writes would sustain: it counts the write-back that the period leaves for later, and that which it catches up on.
//
// - Records take the journal until commits queue while write-back runs, and producers send all that it can sustain. Large commits
//   without a pause count as a queue. Without write-back the journal is as fast as the disk.
// - Then they go direct, for as long as that gives a higher mean rate than the journal's. So the journal takes over again when direct
//   writes are slow, and also when the load has fallen to what the journal can carry.
// - A trial that fails soon is repeated ever more rarely. So is a new measurement of the journal's rate, which a stall may have
//   made too low. It waits longest while direct writes seem to use all of the disk's bytes, since the journal would double them.
//
// Plain arithmetic, without I/O or a clock of its own; times are monotonic ns. A zeroed struct is ready for use.
#ifndef SLUICE_ENGINE_IO_WRITE_PATH_H
#define SLUICE_ENGINE_IO_WRITE_PATH_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct write_path {
    // Bytes completed in this period: of commits and write-back; of commit groups alone; of the batches that those describe.
    _Atomic uint64_t written, groups, records;
    _Atomic uint64_t longest_ns; // of a commit in this period
    _Atomic bool direct;
    // The rest belongs to the caller of write_path_observe.
    uint64_t period_at, queued_ns;
    uint64_t journal_rate, direct_rate;
    uint64_t produced;   // bytes of records a second on the current path: a mean
    double streak;       // periods for which commits have queued without a break
    uint32_t periods;    // since the path last changed
    uint64_t since;      // when the path last changed
    uint64_t limited_at; // when direct writes began, or last seemed to use all of the disk's bytes
    uint64_t trial_wait; // on the journal's path, before direct writes are tried again
    uint64_t check_wait; // from limited_at, before the journal is measured again
};

// Any thread. A commit or a write-back of `bytes` has completed.
static inline void write_path_count_write(struct write_path *p, uint64_t bytes)
{
    atomic_fetch_add_explicit(&p->written, bytes, memory_order_relaxed);
}

// Any thread. It was a commit, and took so long. An update that races with another may be lost, which only shortens a period.
static inline void write_path_count_commit(struct write_path *p, uint64_t took_ns)
{
    if (took_ns > atomic_load_explicit(&p->longest_ns, memory_order_relaxed))
        atomic_store_explicit(&p->longest_ns, took_ns, memory_order_relaxed);
}

// Any thread. That commit was a group of the journal, with entries for batches of `records` bytes.
static inline void write_path_count_group(struct write_path *p, uint64_t bytes, uint64_t records)
{
    atomic_fetch_add_explicit(&p->groups, bytes, memory_order_relaxed);
    atomic_fetch_add_explicit(&p->records, records, memory_order_relaxed);
}

// Any thread.
static inline bool write_path_is_direct(const struct write_path *p)
{
    return atomic_load_explicit(&p->direct, memory_order_relaxed);
}

// One thread at a time, while there are commits. `queued_ns`: for how long commits queued since the previous call.
// `at_byte_limit`: the disk is saturated, by requests that are large enough for bytes to be the cause.
void write_path_observe(struct write_path *p, uint64_t now, uint64_t queued_ns, bool at_byte_limit);

#endif
