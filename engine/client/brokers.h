// Some requests go to all brokers, because each has a part of the result: its groups, its transactions, its logs.
#ifndef SLUICE_ENGINE_CLIENT_BROKERS_H
#define SLUICE_ENGINE_CLIENT_BROKERS_H

#include "engine/client/client.h"

struct client_responses {
    struct client_response {
        int32_t node;
        void *message; // the struct of the API's response
    } * v;
    uint32_t n;
};

// Fiber. Asks every broker that the metadata lists. If one is lost or still loads, it starts over until the deadline, since the
// others may have taken over its part. *out lives in `a`. 0, or -errno with client_error.
int client_ask_brokers(struct client *c, int16_t api, const void *req, struct client_responses *out,
                       struct arena *a);

#endif
