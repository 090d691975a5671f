// With client telemetry (KIP-714), clients ask which of their metrics are wanted, and push them. An operator
// subscribes with configs of the type client-metrics; what comes in is shown at /metrics/clients. A client
// may come over any connection, so all is kept on the reactor of the metrics endpoint, and the others ask it.
#ifndef SLUICE_NET_TELEMETRY_TELEMETRY_H
#define SLUICE_NET_TELEMETRY_TELEMETRY_H

#include "net/api/common.h"
#include "net/telemetry/pushed.h"
#include "proto/gen/push_telemetry_request.h"

enum { NET_TELEMETRY = MSG_OP(SVC_NET, 230) }; // struct telemetry_ask *

// What all subscriptions that match a client want of it together.
struct telemetry_subscription {
    int32_t id, interval_ms;
    struct kp_str *prefixes; // of the names of metrics; "*" alone: all
    int32_t prefixes_n;
};
struct telemetry_ask {
    struct call call;
    struct sl_uuid instance;
    const struct kp_push_telemetry_request *push; // NULL: it asks for its subscription
    // out
    struct telemetry_subscription wanted; // in the request's arena
    int16_t error;
    // under way
    const char *client_id, *software;
    struct kp_bytes metrics; // decompressed
};

// Whether the two APIs are served: only where there is a metrics endpoint.
bool telemetry_served(const struct net *n);
// Whether any subscription exists, by this turn's image.
bool telemetry_has_subscriptions(struct net *n);
// On the request's reactor; `ask` lies in its arena. `done` may run at once.
void telemetry_ask(struct req *r, struct telemetry_ask *ask, void (*done)(struct call *c));
void telemetry_subscription(struct req *r, const struct sl_uuid *instance,
                            struct telemetry_subscription *out);
// On the endpoint's reactor.
void telemetry_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m);
struct pushed_store *http_series(struct net *n); // NULL: the endpoint is not open

#endif
