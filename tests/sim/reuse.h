// Reused segment files (S19): what a seed draws for them, and the oracles that look at their bytes. The simulated disk keeps a file's old
// contents as any disk does.
//
//  - A file in which a reader would meet a deleted batch has a valid marker.
//  - What the marker lets a reader take was written at that offset, and no acknowledged batch that the file holds is left out.
//  - Old bytes and waiting files are gone soon after their deadline.
#ifndef SLUICE_TESTS_SIM_REUSE_H
#define SLUICE_TESTS_SIM_REUSE_H

#include "engine/log/segment/reuse_env.h"
#include "tests/sim/run.h"

struct config;
struct metrics;

// Once for a story, after its other knobs. It draws nothing from the story's generator.
void reuse_knobs(struct run *r);
// For the broker that starts now. Most of a story's runs have reuse, or none has. In some, the story's disk reports copies.
struct reuse_config reuse_draw(const struct run *r);
void reuse_configure(const struct run *r, struct config *cfg);
// When a broker's run has ended.
void reuse_count(struct run *r, struct metrics *metrics, uint32_t reactors);
// After a crash, of a log directory whose files the story has not damaged.
void reuse_check_files(struct run *r, const char *dir);
// While a broker serves on a sound disk, and nobody writes: waits beyond every deadline, and checks.
void reuse_check_deadline(struct run *r, const char *dir);

#endif
