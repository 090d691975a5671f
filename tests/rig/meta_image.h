// Metadata for tests of the net service alone. Records go through the controller's own state into its own images, without a log
// or its rules: so an image can show what no lone broker has, such as partitions that another leads.
#ifndef SLUICE_TESTS_RIG_META_IMAGE_H
#define SLUICE_TESTS_RIG_META_IMAGE_H

#include "engine/meta/meta.h"

struct rig_meta;
typedef void rig_controller_fn(void *arg, uint32_t from, const struct spsc_msg *m);

// `img` is what meta_image_get gives on every reactor of `g`. Each call below renews its topics, brokers and features; its other
// fields are the test's. `controller` gets the requests to the controller (NULL: none may come).
struct rig_meta *rig_meta_new(struct reactor_group *g, const struct config *cfg, struct meta_image *img,
                              rig_controller_fn *controller, void *arg);
void rig_meta_free(struct rig_meta *x);

// With one listener, PLAINTEXT. `rack` may be NULL.
void rig_meta_broker(struct rig_meta *x, int32_t id, const char *host, uint16_t port, const char *rack);
void rig_meta_feature(struct rig_meta *x, const char *name, int16_t level);

// A partition whose only replica is its leader.
struct rig_leader {
    int32_t id, epoch;
};
// The topic stays where it is until it is removed, and a test may change it there.
struct meta_topic *rig_meta_topic(struct rig_meta *x, const char *name, struct sl_uuid id,
                                  const struct rig_leader *partitions, uint32_t n);
void rig_meta_remove(struct rig_meta *x, struct sl_uuid id);

#endif
