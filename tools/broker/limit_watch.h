// The limit watch reports the limits that belong to no single reactor, puts their dynamic settings in force, and logs a warning when any
// limit of the broker is near or reached.
#ifndef SLUICE_TOOLS_BROKER_LIMIT_WATCH_H
#define SLUICE_TOOLS_BROKER_LIMIT_WATCH_H

#include "engine/base/limit_gauges.h"
#include "engine/log/log_limits.h"

struct broker;
struct meta_image;
struct reactor;

// Zeroed is ready.
struct limit_watch {
    struct log_limits logs;
    uint64_t metadata, counted_version; // bytes, and the version of the image that has them
    struct limit_warning warnings[LIMIT_GAUGES_MAX], state_warning;
};

// At boot, before any log opens: sets up the budget of producer entries.
void limit_watch_init(struct broker *b);
// Puts the limits of `img` in force: before the partitions are recovered, so that they load what those admitted, and then on any reactor.
void limit_watch_configure(struct broker *b, const struct meta_image *img);
// Once a second, always for the same reactor: on its thread, or before that runs.
void limit_watch_sample(struct broker *b, struct reactor *r);

#endif
