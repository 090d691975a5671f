// Many simple clients of simulated brokers, and the progress oracle.
//
// A worker has a fixed amount of work. The run fails if it does not advance for `patience_ms`, gets an error that is not due to a
// change of leader or coordinator, or loses its connection. An idler pauses, is slow or vanishes. The broker may close its connection, but
// any response that it receives in full must be intact.
#ifndef SLUICE_TESTS_SIM_PROGRESS_CROWD_H
#define SLUICE_TESTS_SIM_PROGRESS_CROWD_H

#include "engine/meta/meta.h"
#include "tests/sim/story.h"

enum { CROWD_NODES = 5 };
#define CROWD_CONTROL_TOPIC "control"

struct crowd;
struct crowd_client;

// The brokers that a crowd uses.
struct crowd_target {
    void *arg;
    const struct meta_image *(*image)(void *arg); // valid until time passes; NULL if no broker serves
    void (*pass)(void *arg, uint64_t ns);         // runs the world
    uint16_t port;
    bool loopback; // there is one broker, at 127.0.0.1; otherwise node N is at 10.0.0.N
    uint32_t replicas;
    uint32_t patience_ms;
};

// What a client does. client.h has what a new role needs.
struct crowd_role {
    const char *name;
    void (*round)(struct crowd_client *c); // runs in the client's fiber
    bool idles;
};

// Workers, and one round of each:
extern const struct crowd_role crowd_producer;   // sends `in_flight` requests at once, with acks=all
extern const struct crowd_role crowd_committer;  // commits an offset for a group of its own
extern const struct crowd_role crowd_transactor; // commits a transaction, and waits for its markers
extern const struct crowd_role crowd_consumer;   // reads all partitions from `offset` to their end
// Idlers. The consumers send one Fetch for all partitions of one leader.
extern const struct crowd_role crowd_paused_consumer;    // reads the response after `pause_ms`
extern const struct crowd_role crowd_slow_consumer;      // reads a sixteenth of it every `pause_ms`
extern const struct crowd_role crowd_vanishing_consumer; // resets its connection after `pause_ms`
extern const struct crowd_role crowd_paused_producer; // sends half a request, and the rest after `pause_ms`
extern const struct crowd_role
    crowd_vanishing_producer; // sends `in_flight` requests, and resets after `pause_ms`
// An idler that keeps fetching partitions of all topics from one node, so that it is tracked, and compares that with untracked fetches.
extern const struct crowd_role crowd_wide_consumer;

// Clients of one kind. Zero selects the default. A batch has one record, so offsets count batches.
struct crowd_clients {
    const struct crowd_role *role;
    const char *topic; // must outlive the clients. NULL, for idling consumers: any topic, from its log start
    uint32_t count;    // default 1
    uint32_t rounds;   // default 1
    uint32_t bytes; // of a producer's record (default 100), or a consumer's limit for each partition (1 MiB)
    uint32_t in_flight;  // default 1
    uint32_t width;      // partitions in a Produce request, if their leader has so many; default 1
    uint32_t pause_ms;   // default: an hour
    bool acks_one;       // a producer does not wait for the followers
    uint8_t codec;       // of a producer's batches; its records do not shrink
    int32_t leader;      // for crowd_create_topic
    int64_t offset;      // where the first consumer starts
    int64_t offset_step; // each further one starts so much later
};

struct crowd *crowd_create(struct run *r, const struct crowd_target *target);
// The clients start when the world next runs. Producers take the partitions in turn.
void crowd_add(struct crowd *c, struct crowd_clients clients);
// No client begins another round.
void crowd_dismiss(struct crowd *c);

// The remaining functions run the world, under the oracle.
void crowd_pass(struct crowd *c, uint64_t ns);
// Waits until all workers have finished, as do all that follow.
void crowd_wait(struct crowd *c);
// `leader`: the preferred leader of all partitions; 0 spreads them.
void crowd_create_topic(struct crowd *c, const char *topic, uint32_t partitions, int32_t leader);
// Appends so many batches to each partition.
void crowd_fill(struct crowd *c, const char *topic, uint32_t batches, uint32_t bytes);
// The control clients produce to CROWD_CONTROL_TOPIC, read all of it, commit an offset and commit a transaction.
void crowd_check(struct crowd *c);

#endif
