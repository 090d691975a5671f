// A poller is a thread that periodically fetches one resource, such as signing keys or a token. What waits
// for a network or a disk has a thread to itself, so that an identity provider that hangs holds up nothing
// else.
#ifndef SLUICE_ENGINE_AUTH_POLLER_H
#define SLUICE_ENGINE_AUTH_POLLER_H

#include "engine/base/err.h"

struct poller;

// Runs on the thread. Returns the ms until it is to run again.
typedef int64_t poller_fn(void *arg);

// Returns when `fn` has run once, or after wait_ms: for a start, not for a reactor that serves. NULL: there is no thread for it.
struct poller *poller_start(poller_fn *fn, void *arg, int32_t wait_ms);
// Any thread. Has `fn` run soon, but `apart_ms` after its last run at the earliest.
void poller_hurry(struct poller *p, int64_t apart_ms);
// Waits for a run that is under way. NULL is allowed.
void poller_stop(struct poller *p);

#endif
