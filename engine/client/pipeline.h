// These functions are for a broker at the end of a long or slow link: many requests share one round trip, and a response that is still
// arriving does not time out. One reactor's thread.
#ifndef SLUICE_ENGINE_CLIENT_PIPELINE_H
#define SLUICE_ENGINE_CLIENT_PIPELINE_H

#include "engine/client/client.h"

// Breaks a link with -ETIMEDOUT once it has received nothing for `ms`, or for up to a quarter more. Between the two calls it must not
// move, and the link must live.
struct idle_limit {
    struct timer timer;
    struct link *link;
    uint64_t received, step_ns;
    uint32_t idle_steps;
};
void idle_limit_begin(struct idle_limit *limit, struct link *link, uint32_t ms);
void idle_limit_end(struct idle_limit *limit);
// From now on the client's timeout is such a limit for each response.
void client_limit_idle_time(struct client *c);

// A client with the settings of `c` and connections of its own, whose CLIENT_ANY is that broker. The caller destroys it. NULL: `c` does
// not know the broker.
struct client *client_clone_for(struct client *c, int32_t node);

struct client_call {
    const void *req; // the structs of the API's messages
    void *resp;
    int rc; // 0: `resp` is filled. Otherwise -errno, and the request may or may not have been done
};
// Fiber. Sends all requests at once, and waits for their responses, which live in `a`. Nothing is retried. `to` is CLIENT_ANY or
// CLIENT_NODE, and `version` what client_version has just returned for it. 0, or a failed call's `rc` with client_error.
int client_ask_all(struct client *c, struct client_to to, int16_t api, int16_t version,
                   struct client_call *calls, uint32_t n, struct arena *a);

// Whether a request that failed with this -errno may succeed on a new connection. Pure.
bool client_connection_lost(int rc);

// Fiber. Calls `fn` for each of the `n` items of `size` bytes, each in a fiber of its own, and waits for all.
void client_each_at_once(void (*fn)(void *item), void *items, uint32_t n, size_t size);

#endif
