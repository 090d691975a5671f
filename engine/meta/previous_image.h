// A service that acts on what a publication has removed compares the new image with the one before it.
#ifndef SLUICE_ENGINE_META_PREVIOUS_IMAGE_H
#define SLUICE_ENGINE_META_PREVIOUS_IMAGE_H

#include "engine/meta/meta.h"

// The image that this reactor's current one has replaced, valid for this turn. It is given out once, and surely only in the turn of
// the switch. Otherwise NULL.
const struct meta_image *meta_image_take_previous(struct reactor *r);

#endif
