// These functions read durations and sizes as people write them. Pure.
#ifndef SLUICE_ENGINE_BASE_UNITS_H
#define SLUICE_ENGINE_BASE_UNITS_H

#include "engine/base/arena.h"

// "500ms", "30s", "2m", "1.5h", "7d"; a plain number is seconds. False: it is none.
bool units_duration_ms(const char *text, int64_t *ms);

// An offset such as "1234", or with *relative a distance such as "-10" or "+5". False: it is none.
bool units_offset(const char *text, int64_t *n, bool *relative);

// A quota's value: a number, or for a rate of bytes a size such as 10MiB. False: it is none.
bool units_quota(const char *key, const char *text, struct arena *a, double *value);

// The value that brokers take: 7d in milliseconds if `key` is a time, 1GiB in bytes if it is a size, in the arena. Any other is returned.
const char *units_setting(const char *key, const char *value, struct arena *a);

#endif
