// Records are converted for clients of the old message formats (engine/batch/transcode.h), on their
// connection's reactor.
//
// A net service converts for one request at a time, in order of arrival, in a fiber that yields when the reactor's turn is
// spent. Its working memory and the results count in the budget for responses (budget.c). All functions: the service's thread.
#ifndef SLUICE_NET_CONVERSION_H
#define SLUICE_NET_CONVERSION_H

#include "engine/batch/transcode.h"
#include "net/net_private.h"

// In the request's memory.
struct conversion {
    struct list_node node;
    struct req *r;
    // In the fiber. The transcoder also fails with -ENOBUFS (other requests hold the memory), -EFBIG (no request may have so
    // much) and -ECANCELED (the connection is closed).
    void (*run)(struct conversion *c, struct transcoder *t);
    void (*done)(struct conversion *c); // afterwards; it may end the request, or submit `c` again
    bool wait;                          // for memory, if there is none; `run` may change it
    // It holds the shards' memory, so it neither waits for memory nor behind one that does. It is `starved` instead, and `done` may
    // come without `run`, even from conversion_submit.
    bool pins, starved;
};

// Commits the request (req_commit), and queues the conversion.
void conversion_submit(struct conversion *c);
// From `run`: copies t->out into the request's memory. 0, or an error as the transcoder's.
int conversion_keep(struct conversion *c, struct transcoder *t, uint8_t **out);
// Bytes of output that surely fit beside the working memory for them, if no other request holds any.
size_t conversion_output_max(const struct net *n);
void conversions_destroy(struct net *n); // tear-down

#endif
