// The metrics that clients have pushed are kept as series for Prometheus. Of one reactor.
//
// A metric org.apache.kafka.producer.record.send.total is kafka_client_producer_record_send_total: behind that prefix no client can
// speak for the broker. Attributes become labels, and deltas are summed.
#ifndef SLUICE_NET_TELEMETRY_PUSHED_H
#define SLUICE_NET_TELEMETRY_PUSHED_H

#include "engine/config/config.h"
#include "engine/base/sbuf.h"
#include "engine/base/table.h"
#include "net/telemetry/otlp.h"

enum {
    SERIES_OF_CLIENT_MAX = 4096,
    SERIES_TEXT_MAX = 255
}; // bytes of a name or a label; longer ones are cut

struct pushed_client {
    UT_hash_handle hh;
    struct sl_uuid id;
    char *labels; // that all its series have
    struct pushed_series *series;
    // the caller's
    uint64_t asked_at, pushed_at, expires_at; // ns, monotonic; 0: never
    uint64_t keep_ns;                         // how long a series outlives its last point
    int32_t subscription;
    bool ask_again, terminating;
};
// Zeroed is valid but for `limit`.
struct pushed_store {
    size_t bytes, limit; // about; at the limit no client and no series is added
    uint64_t dropped;    // points that found no room
    struct pushed_client *clients;
    struct pushed_family *families;
    uint64_t swept_at;
    bool printing; // nothing is removed meanwhile
};

// For pushed_store.limit: it follows the memory that the process may have, and that other state leaves.
size_t pushed_limit(const struct config *cfg);

// Found or made; NULL: no room. client_id and software count when it is made.
struct pushed_client *pushed_client(struct pushed_store *s, const struct sl_uuid *id, const char *client_id,
                                    const char *software);
// At the time c->pushed_at.
void pushed_put(struct pushed_store *s, struct pushed_client *c, const struct otlp_point *p);
// Removes what has expired; does nothing more often than once in ten seconds. UINT64_MAX frees everything.
void pushed_expire(struct pushed_store *s, uint64_t now);
// Appends the text format 0.0.4, one caller at a time. `breathe` runs between lines, and may let the other functions run.
void pushed_print(struct pushed_store *s, struct sbuf *out, void (*breathe)(void *arg), void *arg);

#endif
