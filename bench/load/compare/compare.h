// A session runs the same loads on two clusters, A and B, in alternating rounds and in topics of its own, and makes one report of them.
// Call it from one thread without a reactor. Every int is an exit status, after a message unless it is 0.
#ifndef SLUICE_BENCH_LOAD_COMPARE_H
#define SLUICE_BENCH_LOAD_COMPARE_H

#include "bench/load/compare/result.h"

struct link_security;
struct replay;
struct session;

struct compare_config {
    const char *brokers[2];
    struct link_security *security[2]; // finished
    const char *topic_config[2];       // NULL, or "key=value,..." on top of the plan's topic.config
    const char *metrics[2], *pids[2];  // NULL, or these keys of the plan for each side
    const char *labels[2];             // NULL, or what the user calls the cluster
    const char *command;               // from about_command
    uint32_t rounds;                   // up to COMPARE_ROUNDS_MAX; 0: the default
    double warm_s;
    bool warm_given;                  // else a search warms until the speed is steady
    double settle_s;                  // the longest wait for a healthy cluster before a round
    const struct schedule *schedules; // NULL, or A's and B's commands for each round, at the same times
    const char *html, *json;          // paths, or NULL; "-" is standard output, in place of the table
    const char *between;              // NULL, or a shell command that runs before each run
    // NULL, or what gets each measured round.
    void (*on_round)(void *arg, uint32_t side, const struct conduct *run);
    void *arg;
    bool quiet;
    bool keep_topics;
    struct replay *replay; // the load, if the plan is of a recording
    bool same_cluster;     // it may run on the recording's source
    bool alone;            // it runs on A only
};

// A whole session with the load of `plan`, or with two default loads if it names none. Returns as compare_close, or 2: the plan is wrong.
// A search also returns BOUNDS_MISSED, or CHECKS_FAILED if a side has no confirmed rate. It uses SIGALRM to end the process in time.
int compare_run(const struct compare_config *config, const struct plan *plan);

// Whether the JSON and the page can be written. An earlier report stays until there is a new one. False after a message.
bool compare_can_write(const struct compare_config *config);

// Reports a single or a merged run: its summary with `notes` (one sentence a line, or NULL), and the configuration's JSON and page.
int compare_report_run(const struct compare_config *config, const struct conduct *run, const char *notes);

// ---- a session, step by step ----------------------------------------------------------------------------------------
// Handles SIGINT, SIGTERM and SIGHUP from now on, to delete its topics. `config` must outlive it. NULL unless compare_can_write.
struct session *compare_open(const struct compare_config *config);
// Adds one of up to COMPARE_LOADS_MAX loads, and returns its index. Copies its arguments; both texts may be NULL. Runs nothing.
uint32_t compare_add(struct session *s, const char *name, const char *purpose, const struct plan *plan);
// An unreported run in a load's topics, of its own plan if `other` is NULL. A faulty run fails. Otherwise `done` is as in struct load.
int compare_probe(struct session *s, uint32_t load, uint32_t side, const struct plan *other,
                  int (*done)(const struct conduct *, void *), void *arg);
// The warm-up and all rounds of a load. Without this the load is not reported.
int compare_measure(struct session *s, uint32_t load);
// Deletes a load's topics, unless they are to be kept.
int compare_drop(struct session *s, uint32_t load);
// Adds a sentence on a load, or on COMPARE_WHOLE. A warning begins with "Warning: ".
enum { COMPARE_WHOLE = COMPARE_LOADS_MAX };
__attribute__((format(printf, 3, 4))) void compare_note(struct session *s, uint32_t load, const char *fmt,
                                                        ...);
// Reports what was measured, without winners unless `status` is 0. Deletes the topics and frees the session.
// Returns `status`; or 1 if a file or a topic failed, or commands did lasting harm; or 128 + a signal's number.
int compare_close(struct session *s, int status);

#endif
