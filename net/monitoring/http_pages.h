// These pages of the metrics endpoint are implemented in files of their own.
#ifndef SLUICE_NET_MONITORING_HTTP_PAGES_H
#define SLUICE_NET_MONITORING_HTTP_PAGES_H

#include "engine/base/sbuf.h"
#include "net/monitoring/overview.h"

// What /metrics/kafka is printed from. A net service gathers it, and the endpoint's thread prints and frees it.
struct kafka_snapshot {
    struct overview overview;
    struct metrics *sum;
    uint32_t parts_max;
    uint32_t readers; // the endpoint's
};
void kafka_snapshot_free(struct kafka_snapshot *s); // NULL is allowed

// Appends the metrics by Kafka's names (engine/base/metrics_kafka.h). `sum`: of all reactors. With more than parts_max partitions
// there are sums by topic and group alone. `flush` runs between lines, and may empty `out`; if it returns false the rest is left out.
// 0 or -ENOMEM. Any thread.
int http_kafka_print(const struct overview *o, const struct metrics *sum, uint32_t parts_max,
                     struct sbuf *out, bool (*flush)(void *arg), void *arg);
// Appends the page /metrics. 0 or -ENOMEM. On n's reactor.
int http_print_metrics(const struct net *n, struct sbuf *out);
// Appends name="text", escaped; what is no UTF-8 becomes U+FFFD.
void http_label(struct sbuf *out, const char *name, const char *text);
// Whether /readyz fails for a reason that health_describe does not know; then it is in `why`, an empty buffer. On n's reactor.
bool http_not_ready(const struct net *n, struct sbuf *why);
// Whether /insyncz fails where /readyz does not; then the reason is appended to `why`. It names no topic. On n's reactor, with an image.
bool http_not_in_sync(const struct net *n, struct sbuf *why);

#endif
