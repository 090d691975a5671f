// Where a new topic's value comes from, as CreateTopics reports it.
#ifndef SLUICE_ENGINE_CONFIG_TOPIC_ORIGIN_H
#define SLUICE_ENGINE_CONFIG_TOPIC_ORIGIN_H

#include "engine/config/config.h"

// Of a key that the topic does not set. Unlike in DescribeConfigs, a broker key in another unit counts too, such as log.roll.hours
// for segment.ms. Any thread.
enum cfg_origin topic_default_origin(const struct config *c, enum topic_key key);

#endif
