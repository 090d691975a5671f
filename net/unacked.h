// A producer with acks=0 learns of a new leader only when the old one closes the connection. Kafka does that at the next batch, which is
// lost. Closing it at the change saves that batch, because most clients then fetch new metadata. The net service's thread.
#ifndef SLUICE_NET_UNACKED_H
#define SLUICE_NET_UNACKED_H

#include <stdint.h>

struct conn;
struct net;
struct sl_uuid;

// The connection's last Produce has acks=0, and this broker leads that partition of it.
void unacked_note(struct conn *c, const struct sl_uuid *topic_id, int32_t partition);
// Once in a turn, while net.unacked_image is not 0. Requests that were read are still served.
void unacked_close_misdirected(struct net *n);

#endif
