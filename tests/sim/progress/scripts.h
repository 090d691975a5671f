// The scripts of `sluice-sim --progress` (progress.h).
#ifndef SLUICE_TESTS_SIM_PROGRESS_SCRIPTS_H
#define SLUICE_TESTS_SIM_PROGRESS_SCRIPTS_H

#include "engine/base/canary_table.h"
#include "engine/base/canary_table.h"
#include "tests/sim/run.h"

struct progress;

struct progress_script {
    const char *name;
    void (*play)(struct progress *p);
    enum sl_canary canaries[4]; // each makes the script fail with every seed
};

// NULL beyond the last one, or if none matches.
const struct progress_script *progress_script_at(size_t i);
const struct progress_script *progress_script_named(const char *name);
const struct progress_script *progress_script_of(enum sl_canary canary);
void progress_script_play(const struct progress_script *script, struct run *r);

// Requests that wait
void script_many_waiting(struct progress *p);
void script_request_memory(struct progress *p);
void script_stuck_is_visible(struct progress *p);
void script_silent_follower(struct progress *p);

// Reads from disk
void script_wide_fetch(struct progress *p);
void script_wide_follower(struct progress *p);
void script_fetch_turns(struct progress *p);
void script_fetch_divided(struct progress *p);
void script_many_cold_fetches(struct progress *p);
void script_cache_loans(struct progress *p);
void script_share_large_batch(struct progress *p);
void script_dead_letters_offline(struct progress *p);
void script_dead_letters_damage(struct progress *p);
void script_dead_letters_memory(struct progress *p);

// Consumers of many partitions
void script_tracked_visits(struct progress *p);
void script_tracked_full_pass(struct progress *p);
void script_tracked_consumers(struct progress *p);
void script_untracked_consumers(struct progress *p);

// Unsent responses
void script_paused_on_disk(struct progress *p);
void script_paused_at_tail(struct progress *p);
void script_consumer_compacted(struct progress *p);
void script_consumer_expired(struct progress *p);
void script_follower_compacted(struct progress *p);

// More reactors than shards
void script_more_reactors(struct progress *p);
void script_one_write_per_replica(struct progress *p);
void script_fetch_window(struct progress *p);

// Validation in network threads
void script_validation_order(struct progress *p);
void script_validation_lanes(struct progress *p);
void script_validation_rules(struct progress *p);
void script_validation_damage(struct progress *p);

// Offset commits that are sent without waiting
void script_commits_share_writes(struct progress *p);
void script_commits_restarted(struct progress *p);
void script_commits_beside_producers(struct progress *p);

// Every role at once
void script_mixed_broker(struct progress *p);
void script_mixed_cluster(struct progress *p);
void script_drawn_broker(struct progress *p);
void script_drawn_cluster(struct progress *p);

#endif
