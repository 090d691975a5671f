// A meter reads the brokers at the moments that a run marks. Each address and process has a thread of its own, so that neither the
// load nor another reading waits for a slow one. One thread at a time calls these functions. A NULL meter does nothing.
#ifndef SLUICE_BENCH_LOAD_COST_METER_H
#define SLUICE_BENCH_LOAD_COST_METER_H

#include "bench/load/cost/cost.h"

struct run;
struct scrape;

// Returns NULL if the run's plan has neither `pids` nor `metrics`. It reads everything once, which blocks for up to ten seconds, and
// says on standard error what it could not read, unless `quiet`. `run` must have its cluster, and outlive the meter.
struct meter *meter_start(const struct run *run, bool quiet);

// Has everything read now, and returns the number of this moment. It never blocks, so a reactor may call it.
// After METER_MARKS_MAX calls it returns 0, for which the cost is unknown.
enum { METER_MARKS_MAX = 512 };
uint32_t meter_mark(struct meter *m);

// Waits for the readings that are under way, for some seconds at most. No mark may follow.
void meter_finish(struct meter *m);
// After meter_finish: the cost of `work`, which was done between two marks.
struct cost meter_cost(const struct meter *m, uint32_t from, uint32_t to, struct cost_work work);
// After meter_finish: the stages of the first address of `metrics`, at the first and the last mark. Without both it sets neither.
void meter_stages(const struct meter *m, struct scrape *before, struct scrape *after);

// Finishes it too.
void meter_free(struct meter *m);

#endif
