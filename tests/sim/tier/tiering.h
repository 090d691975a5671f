// Tiered storage beneath any story with whole brokers: an object store in memory, an operator, a reader, and the oracles.
//
//   tiering.c  what a story calls, and the store's faults over time
//   objects.c  the store
//   ledger.c   what is known of each partition, against the brokers' logs and the store: oracles A, C, D, and F's memory
//   audit.c    a reader that compares all that it gets with what it got before: oracles B and F
//   restore.c  oracle E
//   steer.c    an operator who changes retention, switches tiering on and off, and deletes records
//   mistakes.c damaged and lost files, and recalls that are interrupted or miss a node
//
// A  Each replica has every record from its log start on, locally or in an object that fits it, unless a mark covers it.
// B  Clients see what an untiered log would show, in both isolation levels and by time.
// C  No log start or mark passes a record that no setting in force and no request let go. No object has an undecided record, or
//    a wrong list of aborted transactions. Switching tiering off lets nothing go while uploads are disabled.
// D  At rest nothing is left below a log start or of a deleted topic, and all but a few segments are remote only.
// E  A restore from the store as it was at any moment gives a committed prefix, and takes writes.
// F  With the store frozen, local work goes on. Memory for remote reads stays within its limit.
//
// Every function does nothing, or returns its neutral value, if `t` is NULL.
#ifndef SLUICE_TESTS_SIM_TIER_TIERING_H
#define SLUICE_TESTS_SIM_TIER_TIERING_H

#include "proto/gen/create_topics_request.h"
#include "tests/sim/run.h"
#include "tools/broker/broker.h"

enum { TIERING_NODES = 5, TIERING_TOPIC_CONFIGS = 1 };

struct tiering;

// Whether records of this topic may expire or be deleted. The others' are read from offset 0 by their own oracles.
typedef bool (*tiering_expendable_fn)(const char *topic);

// `batch_bytes`: of the largest batch that any client sends. `placed`: node n has the address 10.0.0.n.
struct tiering *tiering_create(struct run *r, uint32_t batch_bytes, bool placed);
// Starts the store's faults, the reader and the operator. A plot has none of them.
void tiering_start(struct tiering *t, tiering_expendable_fn expendable);

// ---- lives; nodes count from 1
void tiering_configure(struct tiering *t, int32_t node, struct config *cfg);
void tiering_attach(struct tiering *t, int32_t node, const struct config *cfg, struct broker *b,
                    struct metrics *metrics,
                    uint32_t reactors);               // before the boot
void tiering_detach(struct tiering *t, int32_t node); // when its reactors have ended, or it was killed
// Between two runs: now and then a partition loses its sluice.tier. In half of the seeds, after a clean shutdown, other files are damaged
// too, and the node is recalled, which takes time.
void tiering_before_start(struct tiering *t, int32_t node, struct sim_host *host);
bool tiering_wants_stop(struct tiering *t, int32_t node); // the operator, for that; true once
// Undoes damage to records that no broker has found, before the files are compared.
void tiering_mend(struct tiering *t);

// ---- clients
// Appends up to TIERING_TOPIC_CONFIGS settings of a new topic, and returns how many.
int32_t tiering_topic_configs(struct tiering *t, struct kp_create_topics_request_creatable_topic_config *out);
void tiering_records_deleted(struct tiering *t, const char *topic, int32_t partition,
                             int64_t offset); // before the request is sent
// The highest that any replica of the present topic of that name has had. Oracle C has accepted it.
int64_t tiering_log_start(struct tiering *t, const char *topic, int32_t partition);
// A replica without sluice.tier reports 0 as its log start, until it has listed the store.
bool tiering_lost_file(struct tiering *t, const char *topic, int32_t partition);
// Whether a batch with that CRC is stored, and has left a replica's disk.
bool tiering_may_be_remote(struct tiering *t, const char *topic, int32_t partition, uint32_t crc);
// Whether the story has falsified its leader epochs. A read that meets them fails until the broker has checked the segment.
bool tiering_has_wrong_epochs(struct tiering *t, const char *topic, int32_t partition);
// Whether a remote read may fail, because the store has had faults of late.
bool tiering_may_fail(const struct tiering *t);

// ---- the end of a story. Its time passes while it waits for the predicates.
void tiering_calm(struct tiering *t); // the store has no faults any more
// Oracle F. While it is frozen no request ends, and the story checks that its writes go on.
void tiering_freeze(struct tiering *t, bool frozen);
bool tiering_probed(struct tiering *t); // the reader got its responses in time
bool tiering_has_records(struct tiering *t);
// Once the story's clients are gone: retention ends, and the reader reads everything when the store is at rest.
void tiering_finish(struct tiering *t);
bool tiering_finished(struct tiering *t);
const char *tiering_awaited(struct tiering *t); // why one of these is false

// Oracle E, when all brokers are down; in one of four seeds.
void tiering_restore(struct tiering *t);

// After a clean stop, without the broker's code: the batches of [from, upto) in the objects that fit the epochs in a partition's `dir`.
typedef void (*tiering_batch_fn)(void *arg, const uint8_t *batch, uint32_t bytes);
struct tiering_range {
    const char *topic;
    int32_t partition;
    int64_t from, upto;
};
void tiering_walk(struct tiering *t, struct sim_host *host, const char *dir, struct tiering_range range,
                  tiering_batch_fn fn, void *arg);

#endif
