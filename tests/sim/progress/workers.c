// The clients of a crowd that must make progress. See crowd.h.
#include "tests/sim/progress/client.h"

#include <string.h>

#include "engine/base/kerr.h"
#include "engine/batch/record.h"
#include "proto/gen/add_partitions_to_txn_request.h"
#include "proto/gen/add_partitions_to_txn_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/produce_response.h"

// ---- producers --------------------------------------------------------------------------------------------------------------
struct flight {
    struct ask ask;
    struct kp_produce_response response;
    struct crowd_client *client;
    struct fiber_wait *all;
    int16_t error;
};

static void on_produced(struct ask *a)
{
    struct flight *f = SL_CONTAINER_OF(a, struct flight, ask);
    SL_ASSERT(!a->err && f->response.responses_n == 1);
    for (int32_t i = 0; i < f->response.responses->partition_responses_n && !f->error; i++)
        f->error = f->response.responses->partition_responses[i].error_code;
    if (!f->error) {
        f->client->crowd->r->sum->batches_acked += (uint64_t)f->response.responses->partition_responses_n;
        crowd_advance(f->client);
    }
    ask_free(a);
    fiber_wait_done(f->all);
}

static void produce(struct crowd_client *c, const struct batch_options *options)
{
    struct flight *flights = crowd_alloc(c, c->is.in_flight * sizeof(*flights));
    for (uint32_t left = c->is.in_flight; left;) {
        struct kp_produce_request request;
        struct link *l = crowd_link(c, crowd_make_produce(c, options, &request), KEY_PRODUCE);
        struct fiber_wait all = {0};
        struct flight *end = flights + left;
        fiber_wait_add(&all, left);
        for (struct flight *f = flights; f < end; f++) {
            *f = (struct flight){.ask = {.done = on_produced,
                                         .resp = &f->response,
                                         .api = KEY_PRODUCE,
                                         .version = CROWD_PRODUCE_VERSION},
                                 .client = c,
                                 .all = &all};
            ask_send(l, &f->ask, &request);
        }
        fiber_wait(&all);
        int16_t retried = 0;
        for (struct flight *f = flights; f < end; f++) {
            left -= !f->error;
            if (f->error != retried && crowd_must_retry(c, f->error))
                retried = f->error;
        }
    }
}

static void producer_round(struct crowd_client *c)
{
    produce(c, &BATCH_OPTIONS_DEFAULT);
}

const struct crowd_role crowd_producer = {.name = "producer", .round = producer_round};

// ---- coordinators' clients --------------------------------------------------------------------------------------------------
static void committer_round(struct crowd_client *c)
{
    struct kp_offset_commit_request_offset_commit_request_partition part = {.committed_offset = c->round,
                                                                            .committed_leader_epoch = -1};
    struct kp_offset_commit_request_offset_commit_request_topic topic = {
        .name = kp_str_of(c->is.topic), .partitions = &part, .partitions_n = 1};
    struct kp_offset_commit_request request;
    struct kp_offset_commit_response response;
    kp_offset_commit_request_init(&request);
    request.group_id = kp_str_of(c->name);
    request.topics = &topic;
    request.topics_n = 1;
    do
        crowd_ask(c, crowd_coordinator(c, false), KEY_OFFSET_COMMIT, 8, &request, &response);
    while (crowd_must_retry(c, response.topics->partitions->error_code));
}

const struct crowd_role crowd_committer = {.name = "committer", .round = committer_round};

static struct batch_options init_producer_id(struct crowd_client *c)
{
    struct kp_init_producer_id_request request = {.transactional_id = kp_str_of(c->name),
                                                  .transaction_timeout_ms = 60000,
                                                  .producer_id = -1,
                                                  .producer_epoch = -1};
    struct kp_init_producer_id_response response;
    do
        crowd_ask(c, crowd_coordinator(c, true), KEY_INIT_PRODUCER_ID, 4, &request, &response);
    while (crowd_must_retry(c, response.error_code));
    crowd_advance(c);
    return (struct batch_options){.producer_id = response.producer_id,
                                  .producer_epoch = response.producer_epoch,
                                  .leader_epoch = -1,
                                  .transactional = true};
}

static void add_partition(struct crowd_client *c, const struct batch_options *as)
{
    int32_t partition = (int32_t)((c->index + c->round * c->is.count) % crowd_partitions(c));
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {
        .name = kp_str_of(c->is.topic), .partitions = &partition, .partitions_n = 1};
    struct kp_add_partitions_to_txn_request request = {.v3_and_below_transactional_id = kp_str_of(c->name),
                                                       .v3_and_below_producer_id = as->producer_id,
                                                       .v3_and_below_producer_epoch = as->producer_epoch,
                                                       .v3_and_below_topics = &topic,
                                                       .v3_and_below_topics_n = 1};
    struct kp_add_partitions_to_txn_response response;
    do
        crowd_ask(c, crowd_coordinator(c, true), KEY_ADD_PARTITIONS_TO_TXN, 3, &request, &response);
    while (crowd_must_retry(
        c, response.results_by_topic_v3_and_below->results_by_partition->partition_error_code));
    crowd_advance(c);
}

// These versions work with every transaction.version.
static void transactor_round(struct crowd_client *c)
{
    SL_ASSERT(c->is.width == 1);
    struct batch_options as = init_producer_id(c);
    struct kp_end_txn_request request = {.transactional_id = kp_str_of(c->name),
                                         .producer_id = as.producer_id,
                                         .producer_epoch = as.producer_epoch,
                                         .committed = true};
    struct kp_end_txn_response response;
    add_partition(c, &as);
    produce(c, &as);
    do
        crowd_ask(c, crowd_coordinator(c, true), KEY_END_TXN, 3, &request, &response);
    while (crowd_must_retry(c, response.error_code));
    crowd_advance(c);
    (void)init_producer_id(c); // it succeeds only when the markers are written
}

const struct crowd_role crowd_transactor = {.name = "transactor", .round = transactor_round};

// ---- consumers --------------------------------------------------------------------------------------------------------------
// Sets the offset of each partition that is read to its end to -1.
static void take_response(struct crowd_client *c, const struct kp_fetch_response *response, int64_t *offsets)
{
    int16_t error = response->error_code;
    for (int32_t t = 0; t < response->responses_n; t++)
        for (int32_t i = 0; i < response->responses[t].partitions_n; i++) {
            const struct kp_fetch_response_partition_data *data = &response->responses[t].partitions[i];
            if (data->error_code) {
                error = data->error_code;
                continue;
            }
            int64_t next = crowd_check_records(c, data, offsets[data->partition_index]);
            next = next < data->high_watermark ? next : -1;
            if (next != offsets[data->partition_index])
                crowd_advance(c);
            offsets[data->partition_index] = next;
        }
    (void)crowd_must_retry(c, error);
}

static void consumer_round(struct crowd_client *c)
{
    uint32_t partitions = crowd_partitions(c);
    int64_t *offsets = crowd_alloc(c, partitions * sizeof(*offsets));
    for (uint32_t i = 0; i < partitions; i++)
        offsets[i] = c->is.offset;
    for (uint32_t i = 0; i < partitions; i++)
        while (offsets[i] >= 0) {
            struct kp_fetch_request request;
            struct kp_fetch_response response;
            int32_t node = crowd_leader(c, i);
            uint64_t before = c->advanced_at;
            SL_ASSERT(crowd_make_fetch(c, node, offsets, partitions, &request));
            crowd_ask(c, node, KEY_FETCH, CROWD_FETCH_VERSION, &request, &response);
            take_response(c, &response, offsets);
            if (c->advanced_at == before)
                fiber_sleep(10 * MS);
        }
}

const struct crowd_role crowd_consumer = {.name = "consumer", .round = consumer_round};

// ---- steps of a script ------------------------------------------------------------------------------------------------------
static void creator_round(struct crowd_client *c)
{
    int32_t partitions = (int32_t)c->is.width, replicas = (int32_t)c->crowd->target.replicas;
    struct kp_create_topics_request_creatable_replica_assignment *parts =
        crowd_alloc(c, c->is.width * sizeof(*parts));
    int32_t ids[2 * CROWD_NODES];
    for (int32_t i = 0; i < 2 * replicas; i++)
        ids[i] = 1 + i % replicas;
    for (int32_t i = 0; i < partitions; i++) {
        parts[i].partition_index = i;
        parts[i].broker_ids = ids + (c->is.leader ? c->is.leader - 1 : i % replicas);
        parts[i].broker_ids_n = replicas;
    }
    struct kp_create_topics_request_creatable_topic topic = {.name = kp_str_of(c->is.topic),
                                                             .num_partitions = -1,
                                                             .replication_factor = -1,
                                                             .assignments = parts,
                                                             .assignments_n = partitions};
    struct kp_create_topics_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = 30000};
    struct kp_create_topics_response response;
    do
        crowd_ask(c, 1, KEY_CREATE_TOPICS, 7, &request, &response);
    while (response.topics->error_code != KERR_TOPIC_ALREADY_EXISTS &&
           crowd_must_retry(c, response.topics->error_code));
    (void)crowd_leader(c, c->is.width - 1);
}

void crowd_create_topic(struct crowd *c, const char *topic, uint32_t partitions, int32_t leader)
{
    static const struct crowd_role creator = {.name = "creator", .round = creator_round};
    crowd_add(c, (struct crowd_clients){&creator, topic, .width = partitions, .leader = leader});
    crowd_wait(c);
}

static uint32_t partitions_of(const struct crowd *c, const char *topic)
{
    const struct meta_topic *t = meta_find_topic(c->target.image(c->target.arg), topic, strlen(topic));
    SL_ASSERT(t);
    return t->partitions_n;
}

void crowd_fill(struct crowd *c, const char *topic, uint32_t batches, uint32_t bytes)
{
    crowd_add(c, (struct crowd_clients){&crowd_producer, topic, .rounds = partitions_of(c, topic),
                                        .in_flight = batches, .bytes = bytes});
    crowd_wait(c);
}

void crowd_check(struct crowd *c)
{
    const char *topic = CROWD_CONTROL_TOPIC;
    crowd_add(c, (struct crowd_clients){&crowd_consumer, topic, .count = 1});
    crowd_add(c, (struct crowd_clients){&crowd_committer, topic, .count = 1});
    crowd_add(c, (struct crowd_clients){&crowd_transactor, topic, .count = 1});
    crowd_fill(c, topic, 1, 3000);
}
