// A broker runs as a child of `sluice dev` or `sluice crash-check`. It has a session of its own, so that a terminal's Ctrl-C reaches
// only its parent, and the kernel kills it when that parent ends. All functions are for the main thread.
#ifndef SLUICE_TOOLS_SLUICE_LAUNCHER_H
#define SLUICE_TOOLS_SLUICE_LAUNCHER_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

// A zeroed one is a broker that does not run.
struct launched {
    pid_t pid;    // 0: it does not run
    int reports;  // while it runs, the socket on which it reports its state (sd_notify(3))
    bool serving; // it has reported that its listeners are open
    int status;   // once it has ended, its exit status, or 128 + the signal that ended it
};

// Writes the path of the sluiced beside this program to `out`, and returns `out`.
const char *launcher_find_sluiced(char *out, size_t cap);

// Starts `sluiced` with `n` settings of the form KEY=VALUE, of which a later one wins, and appends its output to the file `log`.
// Returns 0 or -errno. A program that cannot be run ends with status 127, and has the reason in its log.
int launcher_start(struct launched *b, const char *sluiced, const char *const *settings, size_t n,
                   const char *log);
// Updates `serving`, and returns whether the broker still runs. It does not wait.
bool launcher_check(struct launched *b);
// Sends `sig` to the broker, if it runs.
void launcher_signal(const struct launched *b, int sig);
// Waits until the broker has ended, if it runs.
void launcher_wait(struct launched *b);

// Forks a child in which no signal is blocked, and which gets `death_signal` when this process ends. Returns as fork(2) does.
pid_t launcher_fork(int death_signal);
// The status that a shell would report for a result of waitpid(2).
int launcher_exit_status(int wait_status);

#endif
