// Keys of the group coordinator whose values may name something that is not built in.
#ifndef SLUICE_BASE_CONFIG_GROUPS_H
#define SLUICE_BASE_CONFIG_GROUPS_H

#include "engine/base/config.h"

// "uniform" or "range" for an item of group.consumer.assignors, which is such a name or that of Kafka's class. NULL: neither.
const char *cfg_assignor_name(const char *item);
// Part of config_finish: a warning for each value that is left out.
void config_note_groups(struct config *c);

#endif
