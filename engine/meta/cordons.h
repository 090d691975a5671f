// cordoned.log.dirs keeps new partitions off log directories (KIP-1066). A broker chooses among its directories itself. The controller
// avoids a broker that has none left, which it learns from heartbeats, from metadata.version 4.3-IV0 on. Any thread.
#ifndef SLUICE_ENGINE_META_CORDONS_H
#define SLUICE_ENGINE_META_CORDONS_H

#include "engine/meta/meta.h"

#define CORDONS_KEY "cordoned.log.dirs"
// What to say where cordons_need_level holds. It takes the broker's id.
#define CORDONS_NEED_LEVEL                                                                                   \
    "a cordon of all log directories needs metadata.version 4.3-IV0; below that the broker still gets new "  \
    "partitions. Raise metadata.version, or empty the broker with `sluice spread --without %d`"

// What this broker's heartbeats report: one bit for each of img->dirs.
uint32_t cordons_reported(const struct meta_image *img);
// Whether this broker's registration agrees with that, so that the controller acts on it. True if the broker is not registered.
bool cordons_are_registered(const struct meta_image *img);
// Whether `cfg` cordons all of this broker's directories, and the controller cannot learn of it.
bool cordons_need_level(const struct meta_image *img, const struct config *cfg);

#endif
