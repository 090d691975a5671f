// The metrics endpoint (sluice.metrics.listener) serves HTTP for Prometheus, for probes and for people.
//
//   GET /metrics          every row of engine/base/metrics_table.h, summed over reactors, text format 0.0.4
//   GET /metrics/kafka    topics and groups, by the names of kafka_exporter and the JMX exporter (http_kafka.c)
//   GET /metrics/clients  what clients have pushed (telemetry/)
//   GET /slow             the slowest requests of the last two minutes with what each stage took, one a line
//   GET /healthz          200 while the broker starts, runs or stops
//   GET /readyz           200 when clients are served, else 503 with the reason; the body of a 200 names lesser trouble
//   GET /insyncz          as /readyz, and 503 until the broker's replicas have been in sync once since it started
//
// Its server runs on a reactor of its own, so it can open before the broker has booted. Once the broker's reactors run, the first net
// service makes every response (http.c). For /healthz it waits for a turn of every reactor. One request a connection.
// /metrics/kafka can have hundreds of megabytes: the service only gathers its numbers, and the server prints them as the client reads.
#ifndef SLUICE_NET_MONITORING_ENDPOINT_H
#define SLUICE_NET_MONITORING_ENDPOINT_H

#include "engine/config/config.h"
#include "engine/base/sbuf.h"
#include "engine/io/reactor.h"

struct endpoint;

// Reads the address and the key store; `cfg` outlives it. 0 with *out NULL: none is configured. -EINVAL with `err`.
int endpoint_create(const struct config *cfg, struct endpoint **out, char *err, size_t cap);
// Fiber of the server's reactor. Binds the port and serves. 0, or -errno with `err`; it may then be called again.
int endpoint_open(struct endpoint *e, char *err, size_t cap);
// Fiber of the server's reactor.
void endpoint_close(struct endpoint *e);
// After endpoint_close, and after the net services. NULL is allowed.
void endpoint_destroy(struct endpoint *e);

// ---- for the net service, on its thread ---------------------------------------------------------------------------------
enum endpoint_page {
    PAGE_METRICS,
    PAGE_KAFKA,
    PAGE_CLIENTS,
    PAGE_SLOW,
    PAGE_HEALTH,
    PAGE_READY,
    PAGE_IN_SYNC
};

// Belongs to the net service from endpoint_take to endpoint_reply.
struct endpoint_call {
    struct list_node node;
    enum endpoint_page page;
    _Atomic bool abandoned; // nobody waits for it any more
    bool taken, done;
    int status;
    const char *why;                 // static text for the status line; may be NULL
    struct sbuf body;                // empty with a status other than 200: the status line's text
    struct kafka_snapshot *snapshot; // of PAGE_KAFKA, instead of `body`; freed with the call
    void *owner;                     // the net service's
};

// From now on calls wait for that service, and ring the doorbell of `io`.
void endpoint_attach(struct endpoint *e, struct io *io);
// It stops, and takes no more calls.
void endpoint_detach(struct endpoint *e);
// The next call, or NULL. Cheap enough for every turn.
struct endpoint_call *endpoint_take(struct endpoint *e);
void endpoint_reply(struct endpoint *e, struct endpoint_call *c);

#endif
