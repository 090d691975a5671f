// Sends DescribeActivity to a cluster's brokers, adds up their traffic, and merges their slowest requests. On the client's thread.
#ifndef SLUICE_ENGINE_CLIENT_ACTIVITY_H
#define SLUICE_ENGINE_CLIENT_ACTIVITY_H

#include "engine/client/client.h"
#include "proto/gen/describe_activity_request.h"
#include "proto/gen/describe_activity_response.h"
#include "proto/traffic_by.h"

struct broker_activity {
    int32_t id;
    const char *error; // why the response has no rows, for a person; NULL: the broker reported
    struct kp_describe_activity_response response;
};
struct activity {
    struct broker_activity *brokers; // those that Metadata lists, by id
    uint32_t n, reported;
};

// Fiber. Asks broker b->id, in one try. Results live in `a`.
void activity_of_broker(struct client *c, const struct kp_describe_activity_request *req, struct arena *a,
                        struct broker_activity *b);
// Fiber. Asks all brokers at once. 0, even if none reports; or -errno with client_error, if they cannot be listed.
int activity_of_cluster(struct client *c, const struct kp_describe_activity_request *req, struct arena *a,
                        struct activity *out);

// How near a broker is to its limits, over the last few seconds. What is unknown is -1 or NULL. The strings are static.
struct headroom {
    int32_t thread_percent;  // CPU use of the busiest thread
    const char *thread_role; // "storage", "network" or "both"
    int32_t disk_percent;    // the highest share that a disk uses of a known limit
    const char *disk_limit;  // that limit: "throughput" or "iops"
    int64_t disk_per_second; // its bytes or requests
    const char *disk_source; // "stated" or "measured"
};
// From the response to any request. Kafka and releases up to 0.9.0 leave all of it unknown.
struct headroom activity_headroom(const struct broker_activity *b);

struct slow_row {
    int32_t broker;
    const struct kp_describe_activity_response_slow_request *request;
};
struct slow_report {
    struct activity from;
    struct slow_row *rows; // the slowest first
    uint32_t n;
};
// Fiber. The slowest requests of the brokers that report. Returns as activity_of_cluster.
int activity_slow(struct client *c, struct arena *a, struct slow_report *out);

enum traffic_order {
    TRAFFIC_MOST_BYTES,
    TRAFFIC_MOST_IN,
    TRAFFIC_MOST_OUT,
    TRAFFIC_MOST_REQUESTS,
    TRAFFIC_ORDERS
};
struct traffic_query {
    enum traffic_by by;
    enum traffic_order order;
    const char *const *topics; // only the records of these count, unless topics_n is 0
    uint32_t topics_n;
};
// Per second. A name is null if the query lacks it, and for traffic that the brokers did not attribute.
struct traffic_rate {
    struct kp_str user, client, topic;
    double bytes_in, bytes_out, requests;
    double batches, records; // that were produced and accepted; see traffic_records_per_batch
    bool batches_unknown;    // one of its brokers does not count them
    double rank;             // the figure of the query's order
};
// The mean size of the row's batches. -1: it has none, or they are unknown.
static inline double traffic_records_per_batch(const struct traffic_rate *r)
{
    return r->batches_unknown || r->batches <= 0 ? -1 : r->records / r->batches;
}
struct traffic_report {
    struct activity from;
    struct traffic_rate *rows; // the highest rank first
    uint32_t n;
};
// Fiber. The sums over the brokers that report. Returns as activity_of_cluster.
int activity_traffic(struct client *c, const struct traffic_query *q, struct arena *a,
                     struct traffic_report *out);

#endif
