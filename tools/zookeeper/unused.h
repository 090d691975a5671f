// Startup makes these checks even if it does not use ZooKeeper. Needs no client library.
#ifndef SLUICE_TOOLS_ZOOKEEPER_UNUSED_H
#define SLUICE_TOOLS_ZOOKEEPER_UNUSED_H

#include "engine/base/file_names.h"
#include "engine/config/config.h"

// 0, or -EINVAL with a sentence in `err`: the broker must not start without ZooKeeper. Reads the metadata directory; main thread.
int keeper_check_unused(const struct config *cfg, char *err, size_t cap);

#endif
