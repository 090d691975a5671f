// Asks the leaders of partitions, on this broker and on others, where a leader epoch ends in their logs. A net service's reactor.
#ifndef SLUICE_NET_API_EPOCH_ENDS_H
#define SLUICE_NET_API_EPOCH_ENDS_H

#include "engine/shard/shard.h"
#include "net/net_private.h"

// The caller fills in topic_id, partition and leader_epoch, of partitions that exist in this turn's image. This sets the other
// fields, with an error where no leader has responded within a few seconds. `parts` is lent until done(r) runs, perhaps at once.
void epoch_ends_ask(struct req *r, struct shard_epoch_part *parts, uint32_t n, void (*done)(struct req *r));

#endif
