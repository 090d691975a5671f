// Responses that consist of one list, with an element for each thing that the request names, are built over several turns. Each
// element is encoded as soon as it is made, so that the whole never exists as structures.
//
// The message must have a throttle time (or nothing) before the list, and only an empty set of tagged fields after it. The request
// must change nothing: each turn is an attempt (req_attempt), and may start it again.
#ifndef SLUICE_NET_API_LONG_LIST_H
#define SLUICE_NET_API_LONG_LIST_H

#include "net/net_private.h"

struct long_list;

// Calls LONG_LIST_ADD at most once. The metadata image may change between two calls.
typedef void (*long_list_fn)(struct req *r, struct long_list *l, uint32_t i);

// A handler's last action. Calls `element` for each i below n, then r->on_free, and responds. `has_throttle`: in this version.
void long_list_respond(struct req *r, uint32_t n, bool has_throttle, long_list_fn element);

// `m` is a whole response whose list has one element. Nothing of it is needed afterwards.
void long_list_add(struct long_list *l, const void *m, kp_size_fn size, kp_encode_fn encode);
#define LONG_LIST_ADD(l, m, message)                                                                         \
    long_list_add((l), (m), (kp_size_fn)kp_##message##_size, (kp_encode_fn)kp_##message##_encode)

#endif
