// The values of record.format=json: orders of a shop, whose names repeat and whose ids and numbers are random. Codecs find many short
// matches in them, as in real JSON. Pure; any thread.
#ifndef SLUICE_BENCH_LOAD_EVENTS_H
#define SLUICE_BENCH_LOAD_EVENTS_H

#include <stdint.h>

enum { EVENTS_SLACK = 256 };

// Writes n bytes, which are valid JSON unless n is 0, and which the seed decides. It overwrites up to EVENTS_SLACK more.
void events_write(uint8_t *out, uint32_t n, uint64_t seed);

#endif
