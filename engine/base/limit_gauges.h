// These functions judge every pair of sluice_limit_used and sluice_limit_max, for the broker's log and for `sluice doctor`. A new limit
// needs only its two rows in the table of metrics. Any thread.
#ifndef SLUICE_BASE_LIMIT_GAUGES_H
#define SLUICE_BASE_LIMIT_GAUGES_H

#include "engine/base/log.h"
#include "engine/base/metrics.h"

struct state_budget;

enum { LIMIT_GAUGES_MAX = 32, LIMIT_TEXT_MAX = 400 };

enum limit_level {
    LIMIT_FAR,
    LIMIT_NEAR,    // from 80 % on, as the alert SluiceLimitNear
    LIMIT_REACHED, // from 99 % on: what is left is too little for most things
};

struct limit_gauge {
    char name[40];      // the label's value
    uint64_t used, max; // max 0: the limit is not in use
    enum limit_level level;
    bool refuses;        // at the limit, requests fail until an operator acts
    const char *largest; // of a limit that others share: the one that uses most of it; else NULL
};

// What was logged of one limit. Zeroed is nothing.
struct limit_warning {
    enum limit_level level; // the highest that was logged
    uint64_t quiet_until;   // monotonic ns: until then that level is not logged again
};

// Reads the limits from the metrics of `reactors` reactors, always in the same order. Returns how many there are.
uint32_t limit_gauges_read(const struct metrics *each, uint32_t reactors,
                           struct limit_gauge out[LIMIT_GAUGES_MAX]);
// The same for figures from elsewhere.
struct limit_gauge limit_gauge_make(const char *name, uint64_t used, uint64_t max);
// The same for the budget that the limits share. `b` may be NULL.
struct limit_gauge limit_gauge_of_state(const struct state_budget *b);
// Says how much is used, what happens at the limit, and what cures it. Requires a `max`.
void limit_gauge_print(const struct limit_gauge *g, char out[LIMIT_TEXT_MAX]);
// Logs a warning of `module` when the level has risen: once for a limit that stays near, and every ten minutes at most for one that comes
// and goes. `now`: monotonic ns. One thread for each `said`.
void limit_gauge_warn(const struct limit_gauge *g, const char *module, struct limit_warning *said,
                      uint64_t now);

// The gauges are judged once a second, which a burst outruns. So the code that admits things warns too, before its first refusal.
// It logs the same line at the same levels, each at most every ten minutes, and is cheap while the limit is far. `max` 0: no limit.
void limit_warn_early(const char *module, const char *name, uint64_t used, uint64_t max);

// The schema registry inside a broker has metrics of its own, so it leaves its figures here for that process's `sluice doctor`.
void limit_gauge_set_schemas(const struct limit_gauge *g);
struct limit_gauge limit_gauge_of_schemas(void);
#define LIMIT_SCHEMAS "schemas_bytes"

#endif
