// Injects faults at named points in the code: `--script STEP,STEP,...`. README.md describes the steps.
//
// A step is a point (engine/base/point.h), for which the script waits, or an action. The script repeats until the story's faults end.
// It only decides when things happen: the story's own oracles judge the result. A process plays one seed, so the script is global.
#ifndef SLUICE_TESTS_SIM_SCRIPT_H
#define SLUICE_TESTS_SIM_SCRIPT_H

#include "tests/sim/run.h"

// What only the story can do, because it must happen between two turns or in a client. The script waits until the story takes it.
enum script_request { SCRIPT_NOTHING, SCRIPT_KILL, SCRIPT_POWER_CUT, SCRIPT_STOP, SCRIPT_DELETE_TOPIC };

// Replaces the script; "" is none. False, with a message on stderr: a step is unknown.
bool script_load(const char *list);
// Prints the names of all points and actions to stderr.
void script_print_names(void);
void script_start(struct run *r);
bool script_is_playing(void);

// True if the script asks for `what`, which the caller then does at once.
bool script_take(enum script_request what);
// As sim_run, but it returns early, with the request, when the script wants the broker's run to end. `done` may be NULL.
enum script_request script_run(uint64_t max_ns, bool (*done)(void *arg), void *arg);
// For a broker that has begun to serve: runs until the script ends that. If its point does not come, it begins anew after a power cut.
enum script_request script_serve(void);
// Ends the faults that the script has injected.
void script_heal(void);

#endif
