// Units of time. Clocks and timers count unsigned nanoseconds: `5 * MS` is a duration, and `ns / MS` its milliseconds.
//
// The names are short, so only .c files and private headers include this one.
#ifndef SLUICE_ENGINE_BASE_TIME_UNITS_H
#define SLUICE_ENGINE_BASE_TIME_UNITS_H

#include <stdint.h>

#define US     UINT64_C(1000)
#define MS     (1000 * US)
#define SECOND (1000 * MS)
#define MINUTE (60 * SECOND)
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)

#endif
