// Counts *dirty* bytes: records that a log holds in memory and in the journal, but not yet in its segment files. *Write-back* writes them
// there. This module only keeps the counts and two queues of logs; the shard decides when to write (engine/shard/background/writeback.c).
//
// One queue has all dirty logs, oldest first. The other has the *ripe* logs, for which waiting would not make the write any cheaper.
// Only the shard's reactor calls these functions. None suspends or fails.
#ifndef SLUICE_ENGINE_LOG_DIRTY_H
#define SLUICE_ENGINE_LOG_DIRTY_H

#include "engine/base/list.h"

#include <stdint.h>

struct log;
struct log_env;

enum { DIRTY_RIPE_BYTES = 1 << 20 };

// Roughly when the oldest dirty byte of a log was appended, by three measures.
struct dirty_age {
    uint64_t ns;            // the time on the reactor's clock
    uint64_t journal_bytes; // the bytes that the journal had written by then (journal_stats.bytes)
    uint64_t sequence;      // the last commit group (journal write) that was durable by then
};

// The dirty bytes of one log.
struct dirty {
    struct list_node node;      // on log_env.dirty, oldest first
    struct list_node ripe_node; // on log_env.ripe
    struct dirty_age age;
    uint64_t bytes; // 0: the log is clean, and on neither queue
    // The log's files have all its bytes from the commit groups up to this sequence number. Unlike `age`, this is exact.
    uint64_t written_through;
};

void dirty_init(struct dirty *d);
// Counts `bytes` that were appended. `sequence` is the commit group that carries them.
void log_mark_dirty(struct log *l, uint32_t bytes, uint64_t sequence);
// Counts `bytes` that have reached the segment. A log without dirty bytes leaves both queues.
void log_mark_written(struct log *l, uint64_t bytes);
// Moves a dirty log to the end of the queue, and resets its age. Call it when all its durable bytes are written, or are about to be.
void log_dirty_later(struct log *l);
// Call it when the log's durable end has moved. The log becomes ripe if it has DIRTY_RIPE_BYTES to write, or unwritten bytes in front of
// a range that was written straight to the segment (direct.h).
void log_check_ripe(struct log *l);

// These two return the log that has been dirty, or ripe, for the longest time, or NULL. They skip a log that is closing, and a log whose
// files are being written, sealed or checkpointed: that work may take long, and writes the dirty bytes itself.
struct log *log_env_oldest(const struct log_env *env);
struct log *log_env_ripest(const struct log_env *env);
const struct dirty_age *log_dirty_age(const struct log *l);
// Returns about how many bytes a write-back of the log would write: its dirty bytes without those that direct writes cover.
uint64_t log_unwritten_bytes(const struct log *l);

#endif
