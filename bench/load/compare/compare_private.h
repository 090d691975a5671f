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
    struct ramp ramps[2];
};

// compare.c. All return an exit status, after a message unless that is 0.
// Runs `plan` on the contender's cluster; `done` is as in struct load, and gets the contender.
int compare_run_once(struct contender *k, struct plan *plan, int (*done)(const struct conduct *, void *));
// An unmeasured run, if the configuration has one.
int compare_warm(struct contender *k);
// A `done` that fails after a lost or corrupt record, an error or an interruption.
int compare_check_faults(const struct conduct *c, void *contender);
// Prints why the contender's run failed, and keeps that for the report. Returns 1.
int compare_fail(const struct contender *k, const char *why);

// output.c
// Adds what the configuration knows to the result, and writes the table, the page and the JSON.
int compare_present(const struct compare_config *config, struct comparison *result);

// replay.c
// Before anything is created: refuses the recording's source and disks without room, and prepares the replay for the clusters.
int compare_replay_admit(struct session *s);
// Searches each cluster's largest scale, in alternating steps, and then compares both in rounds at the larger one.
int compare_replay_ramp(struct session *s, const struct plan *given);
// One run on the only cluster, with the report of `sluice bench`.
int compare_replay_alone(struct session *s);

#endif
