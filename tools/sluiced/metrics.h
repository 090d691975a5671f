// The daemon runs its metrics endpoint (net/monitoring/endpoint.h) by these calls, in this order. Without
// sluice.metrics.listener they do nothing.
#ifndef SLUICE_TOOLS_SLUICED_METRICS_H
#define SLUICE_TOOLS_SLUICED_METRICS_H

#include "net/monitoring/endpoint.h"

// Before the boot: probes get responses from now on. False: the reason is logged, and the broker does not start.
bool daemon_metrics_open(const struct config *cfg);
struct endpoint *daemon_metrics_endpoint(void);
// After the boot. A port that was in use may have been that of the previous process, whose locks the boot has waited for: this tries it
// again. False: the reason is logged, and the broker must stop.
bool daemon_metrics_insist(void);
// After the broker is destroyed.
void daemon_metrics_close(void);

#endif
