// Access to the previous metadata image, the immutable copy of the cluster metadata that a reactor reads. A service that has to act on
// removals, such as deleted topics, finds them by comparing the new image with the one before it.
#ifndef SLUICE_ENGINE_META_PREVIOUS_IMAGE_H
#define SLUICE_ENGINE_META_PREVIOUS_IMAGE_H

#include "engine/meta/meta.h"

// Returns the image that this reactor's current one has replaced, valid for this turn of the event loop. Only the first caller gets it,
// and that is guaranteed only in the turn in which the image changed. Otherwise the result is NULL.
const struct meta_image *meta_image_take_previous(struct reactor *r);

#endif
