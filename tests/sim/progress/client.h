// One client of a crowd, for those who write a role (crowd.h). All functions run in the client's fiber.
#ifndef SLUICE_TESTS_SIM_PROGRESS_CLIENT_H
#define SLUICE_TESTS_SIM_PROGRESS_CLIENT_H

#include "engine/client/ask.h"
#include "engine/io/fiber.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/produce_request.h"
#include "tests/sim/progress/crowd.h"

enum { CROWD_PRODUCE_VERSION = 9, CROWD_FETCH_VERSION = 12 };

struct batch_options;

struct crowd {
    struct run *r;
    struct crowd_target target;
    struct reactor *reactor;
    struct sl_rand rng;
    struct list_node workers; // that have not finished; the first has waited longest
    uint32_t clients;         // so far
    bool dismissed;
};

struct crowd_client {
    struct list_node node;
    struct crowd *crowd;
    struct crowd_clients is;
    uint32_t index, round; // the index is below is.count
    char name[40];         // unique: its client id, group and transactional id
    struct arena arena;    // is reset after each round
    struct link *links[CROWD_NODES + 1];
    int32_t coordinator; // 0: not known
    // For the oracle and its message:
    uint64_t advanced_at;
    int32_t asked_node;
    int16_t asked_api, last_error;
};

// Tells the oracle that the client has advanced. The end of a round does so too.
void crowd_advance(struct crowd_client *c);
// Zeroed memory that lasts for the round.
void *crowd_alloc(struct crowd_client *c, size_t bytes);
const char *crowd_host(const struct crowd_client *c, int32_t node);
// The client's topic, valid until the fiber next waits; NULL if it is not known now.
const struct meta_topic *crowd_topic(const struct crowd_client *c);
// Waits until the topic is known.
uint32_t crowd_partitions(const struct crowd_client *c);
// Waits until the partition has one.
int32_t crowd_leader(const struct crowd_client *c, uint32_t partition);

// A worker's connection for a request of `api`.
struct link *crowd_link(struct crowd_client *c, int32_t node, int16_t api);
// Sends a worker's request and waits for the response, which lasts for the round.
void crowd_ask(struct crowd_client *c, int32_t node, int16_t api, int16_t version, const void *request,
               void *response);
// False for no error. True, after a pause, if a leader or coordinator is moving or not ready. Any other error fails the run.
bool crowd_must_retry(struct crowd_client *c, int16_t error);
// The coordinator of the group or transactional id that has the client's name.
int32_t crowd_coordinator(struct crowd_client *c, bool transactional);

// requests.c. The Produce request of this round. Returns the node to which it goes.
int32_t crowd_make_produce(struct crowd_client *c, const struct batch_options *options,
                           struct kp_produce_request *out);
// A Fetch for the partitions that `node` leads and whose offset is not negative. False if there is none.
bool crowd_make_fetch(struct crowd_client *c, int32_t node, const int64_t *offsets, uint32_t partitions,
                      struct kp_fetch_request *out);
// Checks the CRCs and the order of the batches that were fetched from `offset`. Returns the offset after them.
int64_t crowd_check_records(struct crowd_client *c, const struct kp_fetch_response_partition_data *data,
                            int64_t offset);

#endif
