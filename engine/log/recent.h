// Decides how long recent records stay in memory for fetches, once they are written to their segments. The unit is the *extent*, a buffer
// from the shard's pool for appends (the *tail pool*).
//
// Extents stay until appends need their memory, and then the oldest go first, whoever has read them. The newest log_env.recent_bytes stay
// even when the machine is short of memory. Older extents are *retained* (segment/retained.h), and are freed in such a shortage.
//
//   dirty ──written──► log_env.lru ──old──► log_env.retained ──the pool has no spare memory──► freed
//
// Only memory that the prefault thread has touched counts as spare, so appends take no page faults to keep old records.
// Only the shard's reactor calls these functions, and none suspends.
#ifndef SLUICE_ENGINE_LOG_RECENT_H
#define SLUICE_ENGINE_LOG_RECENT_H

#include <stdbool.h>
#include <stdint.h>

struct lender;
struct log_env;

// Retains the extents that have become old, and frees the oldest if the pool is short. It is cheap enough for every append.
void log_env_trim(struct log_env *env);
// Gives back memory that the tail pool has borrowed and that other shards need. `lender`, which may be NULL, counts the memory that all
// shards share. Call it every second while it returns true.
bool log_env_balance(struct log_env *env, struct lender *lender);
// Frees at least `bytes` of written extents if there are so many, oldest first. Returns the bytes freed.
uint64_t log_env_reclaim(struct log_env *env, uint64_t bytes);
// For a machine that is short of memory: frees the oldest extent that can be spared. Returns its bytes, or 0 if there is none.
uint64_t log_env_shed(struct log_env *env);

#endif
