// Named points in the code, at which a script of the simulator can inject a fault (tests/sim/script.h).
// Without SLUICE_CANARIES, as in every release build, a point compiles to nothing.
#ifndef SLUICE_ENGINE_BASE_POINT_H
#define SLUICE_ENGINE_BASE_POINT_H

#include "engine/base/err.h"

// Only the simulator sets it, on its one thread. It suspends the calling fiber if the script says `hold`.
extern void (*sl_point_hook)(const char *name);

// `name` is a string literal, and `condition` has no side effect. The linker collects the names, so that the simulator can refuse a
// script whose point has been removed.
#ifdef SLUICE_CANARIES
#define SL_POINT_IF(condition, name)                                                                         \
    do {                                                                                                     \
        static const char *point_ __attribute__((section("sl_points"), used)) = (name);                      \
        if (sl_unlikely(sl_point_hook != NULL) && (condition))                                               \
            sl_point_hook(point_);                                                                           \
    } while (0)
#else
#define SL_POINT_IF(condition, name) ((void)sizeof(!(condition)))
#endif

#define SL_POINT(name) SL_POINT_IF(true, name)

#endif
