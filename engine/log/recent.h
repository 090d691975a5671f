// These functions decide how long a log's extents stay in memory once they are in its segments.
//
// They stay until appends need their memory, and then the oldest go first, whoever has read them. The newest
// log_env.recent_bytes stay when the machine is short of memory. Older ones are retained (segment/retained.h), and go then.
//
//   dirty ──written──► log_env.lru ──old──► log_env.retained ──the pool has no spare memory──► freed
//
// Only memory that the prefault thread has touched counts as spare, so appends take no page faults to keep old records.
//
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_LOG_RECENT_H
#define SLUICE_ENGINE_LOG_RECENT_H

#include <stdbool.h>
#include <stdint.h>

struct lender;
struct log_env;

// Retains what has become old, and frees the oldest if the pool is short. Cheap enough for every append.
void log_env_trim(struct log_env *env);
// Returns what the tail pool has borrowed from `lender` (may be NULL) and other shards need. Call it every second while it
// returns true.
bool log_env_balance(struct log_env *env, struct lender *lender);
// Frees `bytes` of clean extents, oldest first. Returns the bytes freed.
uint64_t log_env_reclaim(struct log_env *env, uint64_t bytes);
// Frees the oldest extent that a machine which is short of memory should get back. Returns its bytes; 0: there is none.
uint64_t log_env_shed(struct log_env *env);

#endif
