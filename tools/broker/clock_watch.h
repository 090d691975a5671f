// This service keeps a node's expiry clock (engine/io/expiry_clock.h) going: it applies the settings, ticks, exports the
// metrics, and stores the time for the next run.
#ifndef SLUICE_TOOLS_BROKER_CLOCK_WATCH_H
#define SLUICE_TOOLS_BROKER_CLOCK_WATCH_H

#include "engine/base/path_sizes.h"
#include "engine/config/config.h"
#include "engine/io/reactor.h"

struct clock_watch {
    struct service svc;
    struct reactor *r;
    struct timer timer;
    char path[SL_PATH_BYTES];
    int64_t tried_ms; // the steady clock at the last attempt to write the file
    bool failed;      // that attempt
    bool saving, stopping;
};

// In the boot fiber. `dir` has the metadata log; the caller syncs it afterwards.
void clock_watch_load(struct clock_watch *x, const struct config *cfg, const char *dir);
// In the boot fiber, before anything can expire. The service runs on `r`, the reactor of the metadata log, and stops with it.
void clock_watch_start(struct clock_watch *x, struct reactor *r);

#endif
