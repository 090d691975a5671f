// Bytes, requests and batches of the last seconds by user, client and topic, in tables of a fixed size (docs/internals/activity.md).
// Each net service has its own, and only its thread uses them. Counting takes no lock and allocates nothing.
#ifndef SLUICE_NET_MONITORING_TRAFFIC_H
#define SLUICE_NET_MONITORING_TRAFFIC_H

#include "engine/base/uuid.h"
#include "proto/codec.h"
#include "proto/traffic_by.h"

enum { TRAFFIC_NAME_MAX = 126 };               // bytes of a user name or a client id that tell it from others
#define TRAFFIC_PERIOD_NS UINT64_C(5000000000) // a table has the current period and the one before

struct traffic;
// In a row, the names that its table lacks are null or zero. All of them are in the row that sums up the evicted ones.
struct traffic_row {
    struct kp_str user, client;
    struct sl_uuid topic;
    uint64_t bytes_in, bytes_out, requests;
    uint64_t batches, records; // that were produced and accepted
};

// Takes at most a tenth of `request_memory` bytes, but at least 23 KiB and at most 2.8 MiB. Never NULL.
struct traffic *traffic_table_create(uint64_t request_memory, uint64_t seed);
void traffic_destroy(struct traffic *t);
// The most rows that traffic_each reports.
uint32_t traffic_rows_max(const struct traffic *t);

// Count one request: first its record bytes by topic, in any number of calls, and then its whole size. `now`: monotonic ns.
// `what->requests` is ignored.
void traffic_count_topic(struct traffic *t, uint64_t now, const struct traffic_row *what);
void traffic_count_request(struct traffic *t, uint64_t now, const struct traffic_row *what);

// The time up to `now` that the rows cover.
static inline uint64_t traffic_window_ns(uint64_t now)
{
    return TRAFFIC_PERIOD_NS + now % TRAFFIC_PERIOD_NS;
}
// Calls `fn` for each row with traffic. Its strings are valid during the call.
void traffic_each(const struct traffic *t, enum traffic_by by, uint64_t now,
                  void (*fn)(void *arg, const struct traffic_row *row), void *arg);

#endif
