// What the parts of mirroring.h share. Nothing is freed: a seed has a process of its own.
#ifndef SLUICE_TESTS_SIM_MIRROR_MIRRORING_PRIVATE_H
#define SLUICE_TESTS_SIM_MIRROR_MIRRORING_PRIVATE_H

#include "engine/config/mirror_setting.h"
#include "tools/mirror/mirror.h"
#include "proto/gen/keys.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/mirror/mirroring.h"

#define MIRROR_NAME "old"
#define PLAIN_TOPIC "ma"
#define KEYED_TOPIC "mc"
#define TAKEN_TOPIC "mt" // in some seeds both clusters have a topic of this name
enum { COPIERS = 2, PARTS = 3, KEYED_PART = 2, SOURCE_PLACE = CLUSTER_NODES + 1, SOURCE_EPOCH = 7 };

// The target's own limits. The source's larger batches exceed the first, and all its records, which are a month old, the second.
// What is produced to the target keeps both.
#define TARGET_BATCH_BYTES "600"
#define TARGET_AGE_MS      "1728000000" // 20 days

// Two partitions of PLAIN_TOPIC, and one of KEYED_TOPIC, which is compacted.
static inline const char *topic_of(uint32_t part)
{
    return part == KEYED_PART ? KEYED_TOPIC : PLAIN_TOPIC;
}
static inline int32_t index_of(uint32_t part)
{
    return part == KEYED_PART ? 0 : (int32_t)part;
}
#define PART_FAIL(x, part, fmt, ...)                                                                         \
    run_fail((x)->r, "mirror of %s-%d: " fmt, topic_of(part), index_of(part), __VA_ARGS__)

enum scene {
    SCENE_PLANNED,   // the source's producers stop, and the topics are promoted
    SCENE_FORCED,    // they are promoted while the source is written to, and mostly out of reach
    SCENE_TRUNCATED, // the source has write caching, and loses records that may have been copied
    SCENE_RECREATED, // a topic of the source is deleted and created again
    SCENE_STALE,     // tombstones expire soon, and the copiers are down for longer
};

// The one header of each record.
struct label {
    uint32_t serial;
    uint16_t doomed; // its transaction is going to be aborted
    uint16_t local;  // it was sent to the target
};

// A partition as a consumer has seen it.
struct seen_record {
    int64_t offset;
    uint64_t hash; // of key, value, header and timestamp
    uint32_t key, serial;
    bool tombstone, local;
};
struct view {
    struct sl_uuid id;
    int64_t start, end;
    struct seen_record *v; // by offset
    uint32_t n, cap;
};

// A process with a machine of its own.
struct station {
    struct sim_host *host;
    struct sim_process *p; // NULL: it is down
    uint64_t due;          // when it starts again
};

struct mirroring {
    struct cluster *c;
    struct run *r;
    enum scene scene;
    struct mirror_config cfg;
    bool append_time; // PLAIN_TOPIC has LogAppendTime
    bool namesake;    // there is a TAKEN_TOPIC, which a promotion of all topics refuses
    // machines.c
    struct station source, copiers[COPIERS], command;
    struct broker *broker;
    uint32_t copiers_n;
    uint64_t trouble_at;
    bool calm; // no more troubles
    // What the story asks of machines.c
    uint64_t copiers_from; // they are down until then
    bool crash_source, isolate_source;
    const struct mirror_cutover *doomed; // a command whose process is killed at some point; NULL once it is
    bool doomed_is_due;
    // source.c
    uint32_t serial, writers;
    int64_t acknowledged[PARTS]; // behind the newest record outside of transactions
    struct view stored[PARTS];   // of each such batch the offset of its last record, and its CRC as the hash
    int64_t deleted[PARTS];      // the highest log start that was acknowledged
    bool writing, paused;
    bool deletes; // a writer also deletes records
    // commands.c
    struct commands *commands;
    bool late[PARTS];        // the source may have been written to after a promotion without a gap
    int64_t verified[PARTS]; // a promotion has reported success for the records below this
    // transfers.c
    struct transfers *transfers;
    bool transferring, target_troubled;
    // target.c
    struct view shown[PARTS]; // all that the target has ever returned, of its last topic id
    uint32_t reached;         // bits: partitions of which the target has served a record
    bool restarting;          // from now on a topic may be replaced
    bool promoting;           // from now on a topic may be an ordinary one
    bool finishing, done;
};

// A client of one of the two clusters, for one fiber.
struct actor {
    struct mirroring *x;
    bool of_source;
    struct client *client;
    struct arena arena; // of the last response
    struct batch_builder batch;
    uint32_t crc;      // of the batch that it produced last
    struct sl_uuid id; // of the topic that actor_find has found
    int32_t leader;
};

// reading.c; fibers
void actor_init(struct actor *a, struct mirroring *x, bool of_source);
void actor_end(struct actor *a);
// False: no response came.
bool actor_ask(struct actor *a, struct client_to to, int16_t api, int16_t version, const void *request,
               void *response);
// Sets the topic id and the leader. False: there is none now.
bool actor_find(struct actor *a, uint32_t part);
// After actor_find.
bool actor_ask_leader(struct actor *a, int16_t api, int16_t version, const void *request, void *response);
// After a failure: forgets the leaders, and pauses.
void actor_retry(struct actor *a);
// One fetch from *offset on, which it moves behind what has come. Adds to `into`, and checks what the target returns. A Kafka error.
int16_t reading_fetch(struct actor *a, uint32_t part, int64_t *offset, struct view *into);
// All of a partition, however long that takes.
void reading_all(struct actor *a, uint32_t part, struct view *out);
// The first offset below `end` at which a partition of PLAIN_TOPIC and its copy differ; -1: there is none.
int64_t views_differ(const struct view *source, const struct view *copy, int64_t end);
const struct seen_record *view_at(const struct view *v, int64_t offset); // NULL: it has none there
// For KEYED_TOPIC, where either side may have removed a record that has a successor. `whole`: the copy has caught up.
void views_check_keyed(struct mirroring *x, const struct view *source, const struct view *copy, bool whole);

// source.c; fibers
void actor_create_topic(struct actor *a, const char *topic,
                        int32_t partitions); // an ordinary one, in either cluster
void source_create_topic(struct actor *a, const char *topic, bool starts_high);
void source_delete_topic(struct actor *a, const char *topic);
void source_start_writers(struct mirroring *x);
// While no copier runs: waits for new records in the first partition, and deletes them.
void source_outrun_copiers(struct actor *a);
// It counts as a writer until it has opened one transaction, which it commits two seconds later.
void source_start_slow_writer(struct mirroring *x);
// For sim_link_alter: now and then raises the base offset of a batch that the source sends, as a damaged replica would.
void source_damage_offset(void *mirroring, uint8_t *bytes, uint32_t n);
// One new batch, to either cluster. `txn_id` may be NULL. A Kafka error; *end: the offset behind it.
int16_t actor_produce(struct actor *a, uint32_t part, struct batch_options *as, const char *txn_id,
                      struct label label, int64_t *end);
bool actor_begin_transactions(struct actor *a, const char *id, struct batch_options *as);
bool actor_end_transaction(struct actor *a, const char *id, struct batch_options *as, bool commit);
bool actor_commit(struct actor *a, const char *group, uint32_t part, int64_t offset);
int64_t actor_committed(struct actor *a, const char *group, uint32_t part); // however long that takes
// AppendAt without records: a skip, and a wait for its end. A Kafka error; *end: the log's end, if it is reported.
int16_t actor_skip(struct actor *a, uint32_t part, int64_t from, int64_t to, int64_t *end);

// target.c
void target_start_clients(struct mirroring *x);
bool actor_set(struct actor *a, const char *topic, const char *key, const char *value); // Fiber

// commands.c; fibers
void commands_start(struct mirroring *x);
// A drawn order of steps, before or after the story's promotion.
void commands_run(struct mirroring *x);
// Whether the topics are promoted.
bool commands_promote(struct mirroring *x, struct mirror_cutover how);
// The `note` of a struct mirror_cutover.
void commands_note(void *mirroring, bool warning, const char *text);
// The copy starts where the source does, or a command has said what it keeps; and it has lost no record.
void commands_check_start(struct mirroring *x, uint32_t part, const struct view *source,
                          const struct view *copy);
void commands_end(struct mirroring *x);

// transfers.c; fibers
void transfers_direct(void *mirroring);
// Of the process that runs `doomed`.
void transfers_command_main(void *mirroring);
// Whether the operator has let a transfer write tombstones of its own to that cluster.
bool transfers_may_delete(const struct mirroring *x, bool at_source);

// machines.c; a fiber of the process that runs `doomed`, which is then killed
void mirroring_halt_command(struct mirroring *x);
// machines.c; on x->source.host
void mirroring_start_source(struct mirroring *x);

// story.c
void story_direct_mirror(void *mirroring);
void mirroring_spawn(struct mirroring *x, fiber_fn fn, void *arg);

#endif
