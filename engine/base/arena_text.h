// This function formats a text of any length into an arena. Any thread that owns the arena.
#ifndef SLUICE_BASE_ARENA_TEXT_H
#define SLUICE_BASE_ARENA_TEXT_H

#include "engine/base/arena.h"

// The text lives until the arena is reset. Never NULL: the process stops when memory runs out, as in must.h.
__attribute__((format(printf, 2, 3))) char *arena_text(struct arena *a, const char *fmt, ...);

#endif
