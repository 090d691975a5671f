// How many copies a topic keeps of its records, by what Metadata and DescribeConfigs say. Pure.
#ifndef SLUICE_ENGINE_CLIENT_REPLICAS_H
#define SLUICE_ENGINE_CLIENT_REPLICAS_H

#include "engine/client/admin.h"
#include "proto/gen/metadata_response.h"

#define CLIENT_MIN_INSYNC "min.insync.replicas"

// The replication factor; 0: not known. `t` may be NULL.
int16_t client_replicas_of(const struct kp_metadata_response_metadata_response_topic *t);
// The replicas that acks=all needs: min.insync.replicas, but no more than the topic has. 0: not known.
int16_t client_min_insync_of(const config_list *settings, int16_t replicas);
// The most that a copy with `replicas` should take of its source's `min_insync`. Where the source bears a broker's restart, or
// `source_replicas` is 0 for unknown, so does the copy.
int16_t client_min_insync_for_copy(int16_t min_insync, int16_t source_replicas, int16_t replicas);

#endif
