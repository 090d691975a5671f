// A session of runs in topics of its own, shared by the files that run and report it.
#ifndef SLUICE_BENCH_LOAD_COMPARE_PRIVATE_H
#define SLUICE_BENCH_LOAD_COMPARE_PRIVATE_H

#include "bench/load/compare/compare.h"
#include "bench/load/compare/health.h"
#include "bench/load/run.h"

// One load on one cluster, with topics of its own.
struct contender {
    struct session *session;
    struct comparison *result;
    uint32_t load, side;
    struct plan *plan;
    struct link_security *security;
    char label[160]; // names it in messages
    bool created;
};

struct session {
    const struct compare_config *config;
    struct comparison result;
    struct contender contenders[COMPARE_LOADS_MAX][2];
    uint64_t tag; // makes the topics' names ours alone: they will be deleted
    uint32_t rounds;
    uint32_t runs;                        // so far
    char problems[2][HEALTH_PROBLEM_MAX]; // of each cluster before its latest round, or empty
    bool harmed;                          // a round with commands had errors, or did not recover
    struct ramp *ramp;                    // of a search
    void (*clean_up)(
        struct session *s); // NULL, or what runs after the report, and before the topics are deleted
};

// compare.c. Each int is an exit status, after a message unless that is 0.
// Runs `plan` on the contender's cluster; `done` is as in struct load, and gets the contender.
int compare_run_once(struct contender *k, struct plan *plan, int (*done)(const struct conduct *, void *));
// NULL, or why the plan's `topic` or `create` does not suit a session.
const char *compare_unsuitable_topic(const struct plan *given, bool may_exist);
// Waits up to so long for a healthy cluster, and otherwise adds a warning.
void compare_await_health(const struct contender *k, double seconds);
// Adds a warning on the whole, unless an earlier run had the same. `what` follows the cluster's name.
void compare_warn_once(const struct contender *k, const char *what, const char *line);
// A `done` that fails after a lost or corrupt record, an error or an interruption.
int compare_check_faults(const struct conduct *c, void *contender);
// Prints why the contender's run failed, and keeps that for the report. Returns 1.
int compare_fail(const struct contender *k, const char *why);

// output.c
// Adds what the configuration knows to the result, and writes the table, the page and the JSON.
int compare_present(const struct compare_config *config, struct comparison *result);

// ramp.c
// The whole search in an open session, which it closes. Returns as compare_run.
int compare_ramp(struct session *s, const struct plan *given);

// replay.c
// Before anything is created: refuses the recording's source and disks without room, and prepares the replay for the clusters.
int compare_replay_admit(struct session *s);
// One run on the only cluster, with the report of `sluice bench`.
int compare_replay_alone(struct session *s);

#endif
