// A connection that comes back: after it broke it is made anew, with pauses that grow from 20 to 500 ms, to where the
// worker's view says that the node is now. One reactor's thread.
#ifndef SLUICE_BENCH_LOAD_REDIAL_H
#define SLUICE_BENCH_LOAD_REDIAL_H

#include "engine/client/link.h"

struct worker;

struct redial {
    struct worker *w;
    struct link *link; // its node_id says where to
    struct timer timer;
    struct list_node queued; // in the worker's `to_connect`, then in `connecting`
    uint64_t connected;      // ns: when it began to connect
    uint64_t since;          // ns: when it broke; 0: it works
    uint32_t tries;
    bool waiting;
    void (*up)(struct redial *rd);   // it connects: calls may be sent
    void (*lost)(struct redial *rd); // it did not come back within timeout.ms; never with --at
};

// up, lost: run on the reactor's thread, from the timer.
void redial_init(struct redial *rd, struct worker *w, struct link *link, void (*up)(struct redial *),
                 void (*lost)(struct redial *));

// Opens the link for the first time, for `owner`, who hears when it breaks.
void redial_open(struct redial *rd, void *owner, void (*on_broken)(struct link *));

// The link broke, or was never open: opens it after a pause. Nothing, if that is under way.
void redial_start(struct redial *rd);

// The link is needed again. Its earlier outage ended when nobody needed it, so timeout.ms and the pauses begin anew.
void redial_renew(struct redial *rd);

// Breaks a link whose oldest request has had no response for `limit_ns`, and returns whether it did.
bool redial_time_out(struct link *link, uint64_t limit_ns);

// The same after timeout.ms and `extra_ns`. While a link that is `needed` is down, the view keeps looking for other leaders.
void redial_watch(struct redial *rd, bool needed, uint64_t extra_ns);

// Once in each turn: lets a few of the opened links connect. False: none has begun to.
bool redial_connect_some(struct worker *w);

// Behind redial_works: the end of an outage.
void redial_worked(struct redial *rd);

// Ends it for good.
void redial_cancel(struct redial *rd);

// An answer came.
static inline void redial_works(struct redial *rd)
{
    if (__builtin_expect(rd->since != 0, 0))
        redial_worked(rd);
}

#endif
