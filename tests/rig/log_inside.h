// What tests of a shard do to a log that its public interface does not offer. Fibers of its reactor.
#ifndef SLUICE_TESTS_RIG_LOG_INSIDE_H
#define SLUICE_TESTS_RIG_LOG_INSIDE_H

#include "engine/log/log.h"

// Begins a new active segment. 0 or -errno.
int t_log_roll(struct log *l);
// As if it had always had this retention.
void t_log_assume_retention(struct log *l, int64_t ms, int64_t bytes);
// Its segment of that index; NULL behind the last one.
struct segment *t_log_segment(struct log *l, uint32_t i);
// The mutex that retention, a swap and a repair hold.
struct fiber_mutex *t_log_life_lock(struct log *l);
// Holds its first segment with the file open, as a fiber that reads it does, until t_log_release.
struct segment *t_log_hold_first(struct log *l);
void t_log_release(struct segment *s);

#endif
