// The commands of --at, and the thread that runs them beside the load. Each is a /bin/sh -c in a session of its own, without input,
// and with its output on standard error. One thread calls these functions.
#ifndef SLUICE_BENCH_LOAD_AT_SCHEDULE_H
#define SLUICE_BENCH_LOAD_AT_SCHEDULE_H

#include <pthread.h>

#include "bench/load/at/timeline.h"
#include "bench/load/plan.h"

enum { SCHEDULE_LABEL_MAX = 100 };

struct scheduled {
    double at_s;        // since the measured time began
    const char *script; // the caller's
    char shown[SCHEDULE_LABEL_MAX + 1],
        label[SCHEDULE_LABEL_MAX + 1]; // `shown` is the script without its arguments
    // The thread's, until schedule_end.
    pid_t pid;      // 0: there is no process
    uint64_t ended; // µs; 0: not yet
    int status;     // as a shell reports it
};

// It begins as zeros, and runs once. Until then it may be copied.
struct schedule {
    struct scheduled commands[TIMELINE_COMMANDS_MAX]; // by time
    uint32_t n;
    struct timeline_starts starts;
    uint64_t zero; // µs
    pthread_t thread;
    pthread_mutex_t lock; // held while a command starts, and for `closed`
    bool closed;
    _Atomic bool over;
    _Atomic uint32_t ended_n;
};

// Adds SECONDS=COMMAND or SECONDS:LABEL=COMMAND, which must outlive the schedule. Its script, or NULL with `err`.
const char *schedule_add(struct schedule *s, const char *text, char *err, size_t cap);
// Whether both have their commands at the same times.
bool schedule_matches(const struct schedule *a, const struct schedule *b);
// Refuses a load in which the commands' effect cannot be measured, and otherwise sets its stamp=1. 0, or -EINVAL with `err`.
int schedule_fit(const struct schedule *s, struct plan *plan, char *err, size_t cap);

// Starts the thread. `zero`: when the measured time begins, in µs of the monotonic clock.
void schedule_begin(struct schedule *s, uint64_t zero);
// No further command starts.
void schedule_close(struct schedule *s);
// Whether a command is still to start.
bool schedule_has_pending(const struct schedule *s);
// Whether a command that has started is still running.
bool schedule_is_busy(const struct schedule *s);
// Ends the thread and what is left in the commands' process groups: SIGTERM, and three seconds later SIGKILL. It blocks.
void schedule_end(struct schedule *s);

#endif
