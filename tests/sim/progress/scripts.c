// See scripts.h.
#include "tests/sim/progress/scripts.h"

#include <string.h>

#include "tests/sim/progress/progress.h"

static const struct progress_script SCRIPTS[] = {
    // Requests that wait
    {"many-waiting", script_many_waiting, {SL_CANARY_CALLS_RATIONED}},
    {"request-memory", script_request_memory, {SL_CANARY_FETCH_BEHIND_PRODUCE}},
    {"stuck-is-visible", script_stuck_is_visible, {SL_CANARY_NONE}},
    {"silent-follower", script_silent_follower, {SL_CANARY_WAITING_KEEPS_FRAME}},

    // Reads from disk
    {"wide-fetch", script_wide_fetch, {SL_CANARY_FETCH_AWAITS_ITSELF}},
    {"wide-follower", script_wide_follower, {SL_CANARY_NONE}},
    {"fetch-turns", script_fetch_turns, {SL_CANARY_FETCH_NO_CURSOR}},
    {"fetch-divided", script_fetch_divided, {SL_CANARY_FETCH_UNDIVIDED}},
    {"many-cold-fetches", script_many_cold_fetches, {SL_CANARY_NONE}},
    {"cache-loans", script_cache_loans, {SL_CANARY_CACHE_KEEPS_LOAN}},
    {"share-large-batch", script_share_large_batch, {SL_CANARY_SHARE_SKIPS_LARGE}},
    {"dead-letters-offline", script_dead_letters_offline, {SL_CANARY_SHARE_LETTER_NOT_RETRIED}},
    {"dead-letters-damage", script_dead_letters_damage, {SL_CANARY_SHARE_LETTERS_STRIPPED}},
    {"dead-letters-memory", script_dead_letters_memory, {SL_CANARY_NONE}},

    // Consumers of many partitions
    {"tracked-visits", script_tracked_visits, {SL_CANARY_NONE}},
    {"tracked-full-pass",
     script_tracked_full_pass,
     {SL_CANARY_FETCH_CHANGE_UNMARKED, SL_CANARY_FETCH_PUSH_FORGOTTEN, SL_CANARY_FETCH_STAYS_PARKED}},
    {"tracked-consumers", script_tracked_consumers, {SL_CANARY_NONE}},
    {"untracked-consumers", script_untracked_consumers, {SL_CANARY_FETCH_CHANGE_UNCOUNTED}},

    // Unsent responses
    {"paused-on-disk",
     script_paused_on_disk,
     {SL_CANARY_PAUSED_PINS_CACHE, SL_CANARY_ZERO_COPY_BEYOND_WINDOW}},
    {"paused-at-tail", script_paused_at_tail, {SL_CANARY_PAUSED_PINS_TAIL}},
    {"consumer-compacted", script_consumer_compacted, {SL_CANARY_REPLACED_NOT_READ}},
    {"consumer-expired", script_consumer_expired, {SL_CANARY_NONE}},
    {"follower-compacted", script_follower_compacted, {SL_CANARY_NONE}},

    // More reactors than shards
    {"more-reactors", script_more_reactors, {SL_CANARY_NONE}},
    {"one-write-per-replica", script_one_write_per_replica, {SL_CANARY_NONE}},
    {"fetch-window", script_fetch_window, {SL_CANARY_NONE}},

    // Validation in network threads
    {"validation-order", script_validation_order, {SL_CANARY_PREVALIDATION_OVERTAKEN}},
    {"validation-lanes", script_validation_lanes, {SL_CANARY_NONE}},
    {"validation-rules", script_validation_rules, {SL_CANARY_PREVALIDATION_STALE}},
    {"validation-damage", script_validation_damage, {SL_CANARY_PREVALIDATION_REFUSES}},

    // Offset commits that are sent without waiting
    {"commits-share-writes", script_commits_share_writes, {SL_CANARY_COMMITS_SERIAL}},
    {"commits-restarted", script_commits_restarted, {SL_CANARY_RESTART_OVERTAKEN}},
    {"commits-beside-producers", script_commits_beside_producers, {SL_CANARY_COMMITS_UNBOUNDED}},

    // Every role at once
    {"mixed-broker", script_mixed_broker, {SL_CANARY_NONE}},
    {"mixed-cluster", script_mixed_cluster, {SL_CANARY_NONE}},
    {"drawn-broker", script_drawn_broker, {SL_CANARY_NONE}},
    {"drawn-cluster", script_drawn_cluster, {SL_CANARY_NONE}},
};

const struct progress_script *progress_script_at(size_t i)
{
    return i < SL_ARRAY_LEN(SCRIPTS) ? &SCRIPTS[i] : NULL;
}

const struct progress_script *progress_script_named(const char *name)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(SCRIPTS); i++)
        if (strcmp(SCRIPTS[i].name, name) == 0)
            return &SCRIPTS[i];
    return NULL;
}

const struct progress_script *progress_script_of(enum sl_canary canary)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(SCRIPTS); i++)
        for (size_t k = 0; k < SL_ARRAY_LEN(SCRIPTS[i].canaries); k++)
            if (SCRIPTS[i].canaries[k] == canary)
                return &SCRIPTS[i];
    return NULL;
}

void progress_script_play(const struct progress_script *script, struct run *r)
{
    struct progress p = {.r = r};
    script->play(&p);
    progress_end(&p);
    r->sum->events = sim_world_stats(r->w)->events;
    r->sum->virtual_ns = sim_now_ns(r->w);
    r->sum->hash = sim_trace_hash(r->w);
}
