// Probes let the controller fence a crashed broker before its session expires. A broken heartbeat connection proves nothing, since the
// controller's own network may be at fault. It only makes the broker a *suspect*, whose listener is then probed. The broker is *gone*
// when it refuses two connections in a row, at an address where this controller has reached it in its present broker epoch. A host that
// is down or unreachable refuses nothing, so its broker is left to the session timeout.
//
// Standby controllers connect to the brokers too, so that refusals count as soon as they take over. Runs on the controller's reactor.
#ifndef SLUICE_ENGINE_META_CONTROL_PROBE_H
#define SLUICE_ENGINE_META_CONTROL_PROBE_H

#include "engine/meta/meta.h"

struct probes;
struct probes *probes_create(struct reactor *r); // panics on lack of memory
// Call this several times a second. It takes the results of the last connection attempts, and begins the next ones.
void probes_step(struct probes *p, const struct meta_image *img);
void probes_suspect(struct probes *p, int32_t broker); // starts probing a broker that may have crashed
void probes_heard(struct probes *p, int32_t broker);   // a heartbeat has come, which ends the suspicion
// Returns a broker that is gone, or -1. Each finding is returned once.
int32_t probes_take_gone(struct probes *p);
void probes_end(struct probes *p); // fiber: waits until nothing is in flight
void probes_destroy(struct probes *p);

#endif
