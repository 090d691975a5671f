// A replay is a recording that is prepared for the generator: the partitions that are played, the topics, producers and groups that a
// run needs, and the compressed bodies. It serves all runs on both clusters. It does not change during a run, so any thread may read it.
//
// `scale` runs copies of all producers, each from another place in the file. Its fraction is a further copy that leaves out requests,
// or whole transactions. The generator's producers are numbered copy by copy.
#ifndef SLUICE_BENCH_LOAD_REPLAY_REPLAY_H
#define SLUICE_BENCH_LOAD_REPLAY_REPLAY_H

#include "bench/load/plan.h"
#include "bench/load/replay/classes.h"

struct replay_topic {
    const struct recording_topic *recorded;
    uint32_t partitions;
    uint32_t largest;                  // batch, in bytes
    uint64_t bytes;                    // of one pass
    bool has_transactions, has_others; // among the batches, as they are played
};

// A recorded producer.
struct replay_producer {
    uint32_t flags; // RECORDING_*, as far as the plan allows them
    uint32_t first,
        width;        // the generator's producers that play it, in the first copy; width 0: it sends nothing
    uint32_t *places; // of its partitions among those of the run
    uint32_t places_n;
};

struct replay {
    const struct recording *file;
    uint32_t *places; // by recorded partition: its place among those of the run; UINT32_MAX: it is not played
    uint32_t partitions_n;
    struct replay_topic *topics;
    uint32_t topics_n;
    struct replay_producer *producers;
    uint32_t *slots;                // by stream: its place in its producer's `places`
    uint32_t *played;               // by the generator's producer in a copy: the recorded one
    uint32_t producers_n, slots_n;  // of the generator, in one copy
    struct recording_group *groups; // their topics are places in `topics`
    uint32_t groups_n, members_n;
    uint32_t brokers;         // no topic has more replicas; set by whoever knows the clusters
    uint64_t partition_bytes; // of the largest partition, in one pass
    uint64_t longest_txn_us;  // in the file
    struct classes *classes;  // after replay_compress
    struct arena arena;
};

// Applies the plan's share, seed and keys for producers and groups. NULL, with `err`, if nothing is left to play or the generator
// cannot run it at the plan's scale. `file` must outlive the replay.
struct replay *replay_new(const struct recording *file, const struct plan *plan, char *err, size_t cap);
void replay_free(struct replay *r);

// Makes the compressed bodies, before the first run. It blocks.
void replay_compress(struct replay *r, const struct plan *plan);

// Sets the defaults of a replay's times: a warm-up, then whole passes over the file for five minutes or more.
void replay_default_times(const struct replay *r, struct plan *plan);

// Sets the plan's numbers of topics, producers and consumers for a run at its scale. `run` makes the groups' names new.
void replay_size_plan(const struct replay *r, struct plan *plan, uint32_t run);

// The largest scale that the generator can run.
double replay_scale_max(const struct replay *r);

// The recorded producer that the generator's producer `index` plays.
const struct replay_producer *replay_producer_of(const struct replay *r, uint32_t index);

// The transactional id of the generator's producer `index`.
enum { REPLAY_ID_MAX = 256 };
void replay_transactional_id(const struct plan *plan, uint32_t index, char out[REPLAY_ID_MAX]);

uint32_t replay_replicas(const struct replay *r, const struct plan *plan, uint32_t topic);

// Appends a topic's settings as "key=value,...": the recorded ones, and on top of them the plan's topic.config.
// Without `caching` a recorded write.caching is left out.
void replay_topic_config(const struct replay *r, const struct plan *plan, uint32_t topic, bool caching,
                         struct sbuf *out);

// The bytes that so many seconds at the plan's scale and speed add to a cluster's logs, with all replicas.
double replay_bytes(const struct replay *r, const struct plan *plan, double seconds);

// The same for one replica of the largest partition.
double replay_partition_bytes(const struct replay *r, const struct plan *plan, double seconds);

// What a scale of 1 means in a sentence: "today's traffic", or the part of it that is played. Static storage.
const char *replay_unit(const struct replay *r, const struct plan *plan);

// Appends, one sentence a line, what a report has to say: assumptions, and how the run differs from the source.
void replay_notes(const struct replay *r, const struct plan *plan, struct sbuf *out);

#endif
