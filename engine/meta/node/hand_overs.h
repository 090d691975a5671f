// Leaders on a slow disk resign through the node; see docs/internals/slow-nodes.md.
#ifndef SLUICE_ENGINE_META_NODE_HAND_OVERS_H
#define SLUICE_ENGINE_META_NODE_HAND_OVERS_H

#include "engine/meta/node/node.h"

enum { NODE_HAND_OVERS_MAX = 1000 };

struct node_hand_overs {
    uint32_t n;
    int32_t unsupported_in; // out: the epoch of the controller, if it takes no resignation; else 0
    struct node_hand_over {
        struct node_replica replica;
        int32_t partition_epoch;
        bool refused; // out: no copy of the request will be carried out
    } v[NODE_HAND_OVERS_MAX];
};

// Fiber, on any reactor; waits for no disk of this node unless it is the active controller. Sends one request. On return every
// reactor's image shows the leaderships that are known to have ended. The others, unless refused, may still end at any time.
void node_hand_over_wait(struct reactor *r, struct node_hand_overs *q);

#endif
