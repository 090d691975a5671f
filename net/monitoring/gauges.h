// These functions report the limits of a net service as sluice_limit_used and sluice_limit_max. They are
// sampled by its tick, on its reactor, so that no request pays for them.
#ifndef SLUICE_NET_MONITORING_GAUGES_H
#define SLUICE_NET_MONITORING_GAUGES_H

#include <stdint.h>

struct net;

struct limit_use {
    uint64_t used, max;
};

void gauges_tick(struct net *n);

#endif
