// Names the client that creates the most producers while their entries are near the limit (engine/shard/produce/producer_limit.h).
#ifndef SLUICE_NET_PRODUCE_PRODUCER_FLOOD_H
#define SLUICE_NET_PRODUCE_PRODUCER_FLOOD_H

struct req;

// On the request's reactor: it has brought a new producer to one partition.
void producer_flood_note(const struct req *r);

#endif
