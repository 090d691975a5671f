// Connections that write with acks=0, whose clients never send a batch again. The net service's thread.
//
// Such a producer learns of a new leader only when the old one closes the connection. Kafka does that at the next batch, which is lost.
// Closing it at the change saves that batch, but only if the client watches its idle sockets. Any other, such as kafka-go, would write
// its next batch into the closed connection, whatever the topic. So only idle connections of known clients are closed early.
#ifndef SLUICE_NET_PRODUCE_UNACKED_H
#define SLUICE_NET_PRODUCE_UNACKED_H

#include <stdbool.h>
#include <stdint.h>

struct conn;
struct net;
struct req;
struct sl_uuid;

// This Produce has acks=0, and this broker leads that partition of it. It is noted only for a known client.
void unacked_note(const struct req *r, const struct sl_uuid *topic_id, int32_t partition);
// Once in a turn, while net.unacked_image is not 0.
void unacked_close_misdirected(struct net *n);
// Whether its last Produce had acks=0, or a request that waits to start is such a one.
bool unacked_is_writer(const struct conn *c);

#endif
