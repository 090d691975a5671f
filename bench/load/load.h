// The load generator behind `sluice bench`, for any Kafka broker. See plan.h for what it can do, run.h for how.
// Call it from a thread without a reactor, one run at a time.
#ifndef SLUICE_BENCH_LOAD_LOAD_H
#define SLUICE_BENCH_LOAD_LOAD_H

#include "bench/load/plan.h"

struct conduct;
struct link_security;
struct replay;
struct schedule;

struct load {
    struct plan *plan;              // `partitions` and `replication` become what the topic has
    struct link_security *security; // finished
    const struct replay *replay; // the load, if the plan is of a recording; replay_size_plan has been applied
    const char *command;         // for the report; may be NULL
    struct schedule *schedule;   // NULL, or commands that run beside the load; schedule_fit has been applied
    bool
        catch_signals; // calls load_catch_signals when the load begins; until then there is nothing to report or end
    bool allow_backlog; // what a group has not read within drain.s is no fault
    bool quiet;         // no progress on standard error
    // Gets the result, which lives until it returns; returns the exit status. NULL: only create and check the topics.
    int (*done)(const struct conduct *c, void *arg);
    void *arg;
    // A topic was created, or may have been. The caller sets it for an earlier run of its session, and load_run for this one.
    bool created;
    char err[1024]; // out: why `done` was not called
};

// Returns what `done` returned; or, with `err`, 1 if the run could not begin and 2 if the plan is wrong.
int load_run(struct load *l);

// From now on SIGINT, SIGTERM and SIGHUP end the current run within about a second, and later ones at once.
void load_catch_signals(void);
bool load_interrupted(void);
uint32_t load_signals(void); // how many were caught
int load_last_signal(void);  // 0: none

// Writes all of `text` to a file, or to standard output for "-". 0, or 1 after a message.
int load_write(const char *path, const struct sbuf *text);
// Prints "sluice bench: ..." on standard error, without control characters.
__attribute__((format(printf, 1, 2))) void load_say(const char *fmt, ...);

#endif
