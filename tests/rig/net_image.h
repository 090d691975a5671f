// Metadata for tests of the net service alone: an image made by hand takes the place of the controller's, so that it can show
// what no lone broker has, such as partitions that another leads.
#ifndef SLUICE_TESTS_RIG_NET_IMAGE_H
#define SLUICE_TESTS_RIG_NET_IMAGE_H

#include "engine/meta/meta.h"

extern const struct meta_image *rig_image; // what meta_image_get gives on every reactor

#endif
