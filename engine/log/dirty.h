// Dirty bytes are what logs hold in memory and in the journal, but not yet in their segments. This keeps the
// accounts; the shard decides when to write (engine/shard/background/writeback.c).
//
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_LOG_DIRTY_H
#define SLUICE_ENGINE_LOG_DIRTY_H

#include "engine/base/list.h"

#include <stdint.h>

struct log;
struct log_env;

enum { DIRTY_RIPE_BYTES = 1 << 20 };

// About when the oldest dirty byte of a log was appended.
struct dirty_age {
    uint64_t ns;            // the reactor's clock
    uint64_t journal_bytes; // journal_stats.bytes
    uint64_t sequence;      // the last durable commit group
};

// What a log has of it.
struct dirty {
    struct list_node node;      // on log_env.dirty, oldest first
    struct list_node ripe_node; // on log_env.ripe
    struct dirty_age age;
    uint64_t bytes;
    // Exact, unlike `age`: no group up to this one has bytes of the log that are not in its files.
    uint64_t written_through;
};

void dirty_init(struct dirty *d);
// `sequence`: of the commit group that carries them.
void log_mark_dirty(struct log *l, uint32_t bytes, uint64_t sequence);
void log_mark_written(struct log *l, uint64_t bytes);
// All that was durable has been written, or is about to be: the rest has its turn after the other logs.
void log_dirty_later(struct log *l);
// Its durable end has moved. A log is *ripe* when waiting would not make its write any cheaper: it has DIRTY_RIPE_BYTES to write,
// or a gap in front of a direct write.
void log_check_ripe(struct log *l);

// The log that has been dirty, or ripe, for the longest time; NULL: none. One whose files are being written, sealed or
// checkpointed is passed over: that may take long, and writes what it has.
struct log *log_env_oldest(const struct log_env *env);
struct log *log_env_ripest(const struct log_env *env);
const struct dirty_age *log_dirty_age(const struct log *l);
// About how many bytes its write-back would write.
uint64_t log_unwritten_bytes(const struct log *l);

#endif
