// `sluice broker` records an operator's decisions about a node as flags. A flag is a dynamic config of all brokers, named
// sluice.node.ID.FLAG, so it can be set while the node is down, and every controller stores it, Kafka's too. Only its presence counts:
// brokers hide the values of keys that are not in their table. Any thread.
#ifndef SLUICE_ENGINE_META_NODE_FLAGS_H
#define SLUICE_ENGINE_META_NODE_FLAGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct meta_image;

enum node_flag {
    NODE_FLAG_LEAVING, // the broker gets no new partitions, as if all its log directories were cordoned
    NODE_FLAG_REMOVED, // the node neither registers anew nor becomes a voter
    NODE_FLAG_DEMOTED, // the broker is elected only if no other replica can lead
};
enum { NODE_FLAG_KEY_MAX = 40 };

// Writes the config's key, and returns `out`.
const char *node_flag_key(int32_t node, enum node_flag flag, char out[NODE_FLAG_KEY_MAX]);
// Whether these `n` bytes are the key of a flag.
bool node_flag_is_key(const char *key, size_t n);
bool node_flag_is_set(const struct meta_image *img, int32_t node, enum node_flag flag);

#endif
