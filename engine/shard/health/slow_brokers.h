// The report on slow brokers, for metrics and health checks. A `struct slow_broker` sums up the replicas of one broker that leaders keep
// out of their ISRs for slowness (slow_replicas.h). Each storage thread publishes its sums in `struct health`, so that a health check
// never waits for a shard. The commands get the sums of all leaders as text, and add them up.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_SLOW_BROKERS_H
#define SLUICE_ENGINE_SHARD_HEALTH_SLOW_BROKERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct health;
struct shard;

// A sum has the highest cause of its parts. The numbers are sent to other releases.
enum slow_broker_cause {
    SLOW_BROKER_RECOVERING,  // it has not been slow lately, but is not back in the ISR yet
    SLOW_BROKER_REPLICATION, // it replicates slowly, for an unknown reason
    SLOW_BROKER_NO_FETCH,    // it has stopped fetching
    // It reports that its own disk is slow.
    SLOW_BROKER_DISK
};

// No field is negative.
struct slow_broker {
    int32_t id; // the slow broker's
    enum slow_broker_cause cause;
    int64_t partitions;       // how many of its replicas are out of their ISRs; 0: it is not slow
    int64_t behind;           // the records that those replicas lack
    int64_t since_ms, age_ms; // since when it is slow, by the leader's wall clock, and how long ago that was
    // The present and the usual duration of a write, of the slowest part with that cause. usual_us is 0 if it is not known.
    int64_t write_us, usual_us;
};

enum { SLOW_BROKERS_MAX = 16, SLOW_BROKER_TEXT_MAX = 192 };
enum { SLOW_FOLLOWER_MS = 500 }; // logs, metrics and health checks count a write that waits so long

struct slow_brokers {
    uint32_t n;
    struct slow_broker v[SLOW_BROKERS_MAX];
};

// ---- pure
// Adds `part` to `sum`, which is zeroed or belongs to the same broker.
void slow_broker_add(struct slow_broker *sum, const struct slow_broker *part);
// Adds `part` to its broker's sum in the list. A full list takes no further broker.
void slow_brokers_add(struct slow_brokers *all, const struct slow_broker *part);
// Returns the value of the metrics' label.
const char *slow_broker_cause_name(enum slow_broker_cause cause);
// The text has the fields in their order, as decimal numbers with a space between them. The parser ignores further fields, and reads a
// cause that it does not know as SLOW_BROKER_REPLICATION. It returns false if the text is malformed or has no partitions.
void slow_broker_print(const struct slow_broker *b, char text[SLOW_BROKER_TEXT_MAX]);
bool slow_broker_parse(const char *text, size_t n, struct slow_broker *out);

// ---- slow_report.c
// On the shard's reactor; `front` is its first shard. Publishes the sums of the reactor's leaders. Returns false if they cannot change
// before the metadata does.
bool slow_brokers_publish(struct shard *front);
// Any thread. Sets *out to the sums over all reactors, which are empty if `h` is NULL.
void slow_brokers_read(struct health *h, struct slow_brokers *out);

// The topics whose leaders stay on a slow disk because their producers would lose records in a transfer (fragile_topics.h).
struct slow_kept {
    uint32_t topics;             // their number; 0: the other fields are not set
    bool no_acks;                // the producer uses acks=0; otherwise it may be kafkajs
    char topic[250], client[64]; // the first topic by name, and its producer
};
// Any thread. Reports the topics that were kept in the ten seconds before `now`, which is ns on the reactors' clock. `h` is not NULL.
void slow_kept_read(struct health *h, uint64_t now, struct slow_kept *out);

#endif
