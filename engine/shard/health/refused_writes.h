// This module tracks the partitions whose writes the broker refuses for a reason of its own, for `sluice status` and `doctor`.
// It only observes: readiness, hand-overs and the appends themselves do not depend on it.
//
// A partition is reported from its first refusal on, while this broker leads it. The kind of refusal decides when that ends:
//
// - REFUSED_STORAGE, its files cannot be written: when a later batch is durable, when a nearly full disk gains space, or after a minute
//   without a refusal if the disk has some space.
// - REFUSED_TIER, its tiered log is not ready: when it is ready. The first five seconds are not reported, since every new leader may need
//   a moment.
// - REFUSED_LIMIT, a limit refuses new producers or transactions: after ten seconds without a refusal. A refused client retries sooner.
//
// Partitions that could not be opened are reported too, until they are open or ten seconds pass without another attempt. A reactor
// remembers only its latest such failure. An offline log directory is not tracked, because its partitions have no leader. Nor is the
// metadata log.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_REFUSED_WRITES_H
#define SLUICE_ENGINE_SHARD_HEALTH_REFUSED_WRITES_H

#include <stdbool.h>
#include <stdint.h>

#include "engine/base/uuid.h"

struct health;
struct part;
struct shard;
struct shard_open;

// In rising severity.
enum refused_kind { REFUSED_NONE, REFUSED_LIMIT, REFUSED_TIER, REFUSED_STORAGE };
enum { REFUSED_CAUSE_MAX = 160, REFUSED_UNOPENED_MAX = 32 };

// A partition's state; zeroed at first. Times are ns of the reactors' clock.
struct part_refusal {
    uint64_t since, at;  // the times of the first and the latest refusal
    int64_t until;       // the durable end offset that would show that writes succeed again
    const char *why;     // static text
    int16_t err;         // -errno, or 0
    uint8_t kind;        // enum refused_kind
    uint32_t least_free; // the fewest free bytes on its disk since the latest refusal, up to 256 MiB
};

// The report of one reactor.
struct refused_writes {
    uint32_t partitions;     // how many partitions refuse writes; 0: none
    struct sl_uuid topic_id; // with `partition` and `cause`, one of them as an example
    int32_t partition;
    // If the partitions could not be opened, the first of their numbers. The shard does not know which of them this broker is to lead.
    uint32_t unopened_n;
    int32_t unopened[REFUSED_UNOPENED_MAX];
    char cause[REFUSED_CAUSE_MAX];
};

// On the shard's thread. Notes a refusal. `why` is static text without paths, since clients get it. `err` is the -errno behind it, or 0.
void refused_writes_note(struct part *p, enum refused_kind kind, const char *why, int err);
// On the shard's thread, for every append that ends with KAFKA_STORAGE_ERROR. Notes the refusal, unless one was noted in this turn of the
// reactor, and writes its text to `cause`. `appended`: the batch is in the log, and may yet become durable.
void refused_writes_note_storage(struct part *p, bool appended, char cause[REFUSED_CAUSE_MAX]);
// On the shard's thread. Notes that opening these partitions has failed with the -errno `err`.
void refused_writes_note_unopened(struct shard *s, const struct shard_open *o, int err);
// From the tick of disk_watch.c: publishes the partitions of all shards of this reactor. Returns whether it has to be called again.
bool refused_writes_review(struct shard *s);

// Any thread. Copies the report of one reactor, which is up to a second out of date.
void refused_writes_read(struct health *h, uint32_t reactor, struct refused_writes *out);

#endif
