// A slow broker is the sum over its replicas that are out of their ISRs for slowness (slow_replicas.h). Storage threads publish the
// sums, so that a health check never waits for a shard. The commands add up those of all leaders.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_SLOW_BROKERS_H
#define SLUICE_ENGINE_SHARD_HEALTH_SLOW_BROKERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct health;
struct shard;

// A sum has the highest cause of its parts. The numbers are sent to other releases.
enum slow_broker_cause {
    SLOW_BROKER_RECOVERING,
    SLOW_BROKER_REPLICATION,
    SLOW_BROKER_NO_FETCH,
    SLOW_BROKER_DISK
};

// No field is negative.
struct slow_broker {
    int32_t id;
    enum slow_broker_cause cause;
    int64_t partitions;         // 0: it is not slow
    int64_t behind;             // records
    int64_t since_ms, age_ms;   // by the leader's wall clock, and how long ago that was
    int64_t write_us, usual_us; // of the slowest part with that cause; usual_us 0: not known
};

enum { SLOW_BROKERS_MAX = 16, SLOW_BROKER_TEXT_MAX = 192 };
enum { SLOW_FOLLOWER_MS = 500 }; // logs, metrics and health checks count a write that waits so long

struct slow_brokers {
    uint32_t n;
    struct slow_broker v[SLOW_BROKERS_MAX];
};

// ---- pure
// `sum` is zeroed, or of the same broker.
void slow_broker_add(struct slow_broker *sum, const struct slow_broker *part);
// A full list takes no further broker.
void slow_brokers_add(struct slow_brokers *all, const struct slow_broker *part);
// The value of the metrics' label.
const char *slow_broker_cause_name(enum slow_broker_cause cause);
// The fields in their order, as decimal numbers with a space between them. The parser ignores what follows another space, and reads a
// cause that it does not know as SLOW_BROKER_REPLICATION. False: the text is malformed.
void slow_broker_print(const struct slow_broker *b, char text[SLOW_BROKER_TEXT_MAX]);
bool slow_broker_parse(const char *text, size_t n, struct slow_broker *out);

// ---- slow_report.c
// The shard's reactor. Publishes what its leaders know. False: that cannot change before the metadata does.
bool slow_brokers_publish(struct shard *front);
// Any thread. The sums over all reactors; none if `h` is NULL.
void slow_brokers_read(struct health *h, struct slow_brokers *out);

// The topics that stay on a slow disk because they are fragile (fragile_topics.h), and the first of them.
struct slow_kept {
    uint32_t topics; // 0: the rest is not set
    bool no_acks;    // or else the client may be kafkajs
    char topic[250], client[64];
};
// Any thread. Those of the ten seconds before `now`, which is ns of the reactors' clock. `h` is not NULL.
void slow_kept_read(struct health *h, uint64_t now, struct slow_kept *out);

#endif
