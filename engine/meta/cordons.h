// cordoned.log.dirs keeps new partitions off log directories (KIP-1066). A broker chooses among its own directories itself. The
// controller avoids a broker whose directories are all cordoned. It learns of that from heartbeats, from metadata.version 4.3-IV0 on.
// Any thread.
#ifndef SLUICE_ENGINE_META_CORDONS_H
#define SLUICE_ENGINE_META_CORDONS_H

#include "engine/meta/meta.h"

#define CORDONS_KEY "cordoned.log.dirs"
// The message for the case that cordons_need_level detects. Its argument is the broker's id.
#define CORDONS_NEED_LEVEL                                                                                   \
    "a cordon of all log directories needs metadata.version 4.3-IV0; below that the broker still gets new "  \
    "partitions. Raise metadata.version, or empty the broker with `sluice spread --without %d`"

// The cordons that this broker's heartbeats report: bit i stands for img->dirs[i]. 0 below 4.3-IV0.
uint32_t cordons_reported(const struct meta_image *img);
// Whether this broker's registration shows those cordons, so that the controller acts on them. True if the broker is not registered.
bool cordons_are_registered(const struct meta_image *img);
// Whether `cfg` cordons all of this broker's directories, while metadata.version is too low for the controller to learn of it.
bool cordons_need_level(const struct meta_image *img, const struct config *cfg);

#endif
