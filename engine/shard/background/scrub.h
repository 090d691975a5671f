// The scrubber of a shard reads all its logs again and again to find corruption (engine/log/scrub/scrub.h), and reports corrupt
// segments for repair (damage.h).
//
// A *pass* covers what the logs had when it began. One begins every half of sluice.scrub.interval.ms and ends before the next, so
// no byte goes unchecked for longer than the interval. Its reads are spread evenly:
//
//   the disk is idle   at the rate that takes an eighth of the interval
//   it is busy         at the lowest rate that still ends the pass in time, and last in the I/O scheduler's order
//   the pass is late   at twice the idle rate, and no faster: a broker that was down for long has other work
//
// The position is kept in SCRUB_FILE (engine/log/format/scrub_file.h), so a pass continues after a restart. The shard's thread only.
#ifndef SLUICE_ENGINE_SHARD_BACKGROUND_SCRUB_H
#define SLUICE_ENGINE_SHARD_BACKGROUND_SCRUB_H

struct shard;

// These do nothing for a shard without shard_config.scrub_interval_ms.
void scrub_start(struct shard *s);
void scrub_stop(struct shard *s);    // stores the position, in one of the shard's fibers
void scrub_destroy(struct shard *s); // only frees memory

#endif
