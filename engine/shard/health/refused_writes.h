// This module tracks the partitions whose writes the broker refuses for a reason of its own, for `sluice status` and `doctor`.
// It only observes: readiness, hand-overs and the appends themselves do not depend on it.
//
// A partition counts from a refusal on, while this broker leads it, until:
//
//   REFUSED_STORAGE       a later batch is durable; or a nearly full disk gains space; or a minute has no refusal, while it has some
//   REFUSED_TIER          its log is ready. The first five seconds do not count, since every new leader may need a moment
//   REFUSED_LIMIT         ten seconds have no refusal of a new producer or transaction; a client that is refused retries sooner
//
// Partitions that could not be opened count too, until they are open or ten seconds have no further attempt. A reactor knows only of
// its latest such failure. An offline log directory is not tracked: its partitions have no leader. Nor does the metadata log count.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_REFUSED_WRITES_H
#define SLUICE_ENGINE_SHARD_HEALTH_REFUSED_WRITES_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/base/uuid.h"

struct health;
struct part;
struct shard;
struct shard_open;

enum refused_kind { REFUSED_NONE, REFUSED_LIMIT, REFUSED_TIER, REFUSED_STORAGE };
enum { REFUSED_CAUSE_MAX = 160, REFUSED_UNOPENED_MAX = 32 };

// A partition's state; zeroed at first. Times are ns of the reactors' clock.
struct part_refusal {
    uint64_t since, at; // the first and the latest refusal
    int64_t until;      // the durable end that shows that writes succeed again
    const char *why;
    int16_t err; // -errno, or 0
    uint8_t kind;
    uint32_t least_free; // bytes on its disk since the latest refusal, up to a bound
};

struct refused_writes {
    uint32_t partitions;
    struct sl_uuid topic_id; // with `partition` and `cause`, one of them
    int32_t partition;
    // If they have no log, the first of them. The shard does not know which of those this broker is to lead.
    uint32_t unopened_n;
    int32_t unopened[REFUSED_UNOPENED_MAX];
    char cause[REFUSED_CAUSE_MAX];
};

// The shard's thread. `why`: static text without paths, since clients get it. `err`: a -errno behind it, or 0.
void refused_writes_note(struct part *p, enum refused_kind kind, const char *why, int err);
// The shard's thread, for every append that ends with KAFKA_STORAGE_ERROR. Notes it, unless its cause was noted in this turn, and
// writes that cause. `appended`: the batch is in the log, and may yet become durable.
void refused_writes_note_storage(struct part *p, bool appended, char cause[REFUSED_CAUSE_MAX]);
// The shard's thread. Opening these partitions has failed with the -errno `err`.
void refused_writes_note_unopened(struct shard *s, const struct shard_open *o, int err);
// From the tick of disk_watch.c: publishes the partitions of all shards of this reactor. Returns whether it has to be called again.
bool refused_writes_review(struct shard *s);

// Any thread: those of one reactor, up to a second out of date.
void refused_writes_read(struct health *h, uint32_t reactor, struct refused_writes *out);

#endif
