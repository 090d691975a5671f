// AlterReplicaLogDirs may name a replica that this broker does not have yet (KIP-113). The directory is remembered until the replica is
// created. As in Kafka it is kept in memory only. Beyond FUTURE_DIRS_MAX replicas the oldest request is forgotten.
#ifndef SLUICE_ENGINE_META_FUTURE_DIRS_H
#define SLUICE_ENGINE_META_FUTURE_DIRS_H

#include "engine/meta/meta.h"
#include "proto/codec.h"

enum { FUTURE_DIRS_MAX = 10000 }; // 3.5 MB with the longest names

// A request to the controller's reactor, sent like those of meta.h; its argument is a struct meta_future_dirs. Replicas that exist by
// then are skipped, and the sender's image has them when the reply comes.
enum { META_FUTURE_DIRS = MSG_OP(SVC_META, 13) };
struct meta_future_dir {
    struct kp_str topic;
    int32_t partition;
    uint32_t dir; // an index into meta_image.dirs
};
struct meta_future_dirs {
    struct meta_future_dir *v;
    uint32_t n;
};

// Whether the image has that replica on this broker. Any thread.
bool future_dirs_has_replica(const struct meta_image *img, struct kp_str topic, int32_t partition);

// These three are for the controller's reactor.
void future_dirs_remember(struct meta *m, const struct meta_future_dirs *q);
// Returns the requested directory and forgets the request; -1: there is none.
int future_dirs_take(struct meta *m, struct kp_str topic, int32_t partition);
void future_dirs_free(struct meta *m);

#endif
