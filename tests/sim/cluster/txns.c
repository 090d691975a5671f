// A writer of transactions in a simulated cluster. Its k-th one writes a batch to each partition of t0 and commits offset k for its
// group; coordinators and leaders are on any nodes, and move. After any trouble it begins anew, which aborts what is open.
#include "tests/sim/cluster/cluster.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_fetch_request.h"
#include "proto/gen/offset_fetch_response.h"
#include "proto/gen/txn_offset_commit_request.h"
#include "proto/gen/txn_offset_commit_response.h"

enum { PRODUCE_TRIES = 8 };

struct writer {
    struct cluster *c;
    struct client *client;
    struct visitor at[CLUSTER_PARTS];
    struct txn_history *history;
    struct stamp stamp;
    struct batch_options as;
    char id[16]; // of its transactions and of its group
};

static bool ask(struct writer *w, enum client_route route, int16_t api, int16_t version, const void *request,
                void *response)
{
    struct client_to to = {.route = route, .key = w->id, .below = (int16_t)(version + 1)};
    arena_reset(&w->at[0].arena);
    int rc = client_ask(w->client, to, api, request, response, &w->at[0].arena);
    if (rc)
        run_say(w->c->r, "  %s: API %d: %s", w->id, api, client_error(w->client));
    return !rc;
}

static void begin_anew(struct writer *w)
{
    struct kp_init_producer_id_request request = {.transactional_id = kp_str_of(w->id),
                                                  .transaction_timeout_ms = 5000,
                                                  .producer_id = -1,
                                                  .producer_epoch = -1};
    struct kp_init_producer_id_response m;
    while (!ask(w, CLIENT_TXN, KEY_INIT_PRODUCER_ID, 5, &request, &m) || m.error_code)
        fiber_sleep(50 * MS);
    w->as = (struct batch_options){.producer_id = m.producer_id,
                                   .producer_epoch = m.producer_epoch,
                                   .leader_epoch = -1,
                                   .transactional = true};
}

static bool write_batches(struct writer *w)
{
    for (uint32_t i = 0; i < CLUSTER_PARTS; i++) {
        (void)visitor_fill(&w->at[i], w->stamp, &w->as);
        for (uint32_t tries = 0; visitor_produce(&w->at[i], &w->c->parts[i], -1, w->id); tries++)
            if (tries == PRODUCE_TRIES)
                return false;
    }
    return true;
}

static bool write_offset(struct writer *w)
{
    struct kp_txn_offset_commit_request_txn_offset_commit_request_partition part = {
        .committed_offset = w->stamp.number, .committed_leader_epoch = -1};
    struct kp_txn_offset_commit_request_txn_offset_commit_request_topic topic = {
        .name = KP_STR_LIT("t0"), .partitions = &part, .partitions_n = 1};
    struct kp_txn_offset_commit_request request;
    struct kp_txn_offset_commit_response m;
    kp_txn_offset_commit_request_init(&request);
    request.transactional_id = request.group_id = kp_str_of(w->id);
    request.producer_id = w->as.producer_id;
    request.producer_epoch = w->as.producer_epoch;
    request.topics = &topic;
    request.topics_n = 1;
    return ask(w, CLIENT_GROUP, KEY_TXN_OFFSET_COMMIT, 5, &request, &m) &&
           !m.topics[0].partitions[0].error_code;
}

static bool finish(struct writer *w, bool commit)
{
    struct kp_end_txn_request request = {.transactional_id = kp_str_of(w->id),
                                         .producer_id = w->as.producer_id,
                                         .producer_epoch = w->as.producer_epoch,
                                         .committed = commit};
    struct kp_end_txn_response m;
    bool done = ask(w, CLIENT_TXN, KEY_END_TXN, 5, &request, &m) && !m.error_code;
    run_say(w->c->r, "  %s: transaction %u, epoch %d: %s%s", w->id, w->stamp.number, w->as.producer_epoch,
            commit ? "commit" : "abort", done ? "" : "?");
    if (commit)
        w->history->fate[w->stamp.number] = done ? FATE_COMMITTED : FATE_UNKNOWN;
    if (!done)
        return false;
    w->c->r->sum->commits += commit;
    w->as.producer_id = m.producer_id;
    w->as.producer_epoch = m.producer_epoch;
    return true;
}

static int64_t read_offset(struct writer *w)
{
    int32_t partition = 0;
    struct kp_offset_fetch_request_offset_fetch_request_topic topic = {
        .name = KP_STR_LIT("t0"), .partition_indexes = &partition, .partition_indexes_n = 1};
    struct kp_offset_fetch_request request = {
        .group_id = kp_str_of(w->id), .topics = &topic, .topics_n = 1, .require_stable = true};
    struct kp_offset_fetch_response m;
    while (!ask(w, CLIENT_GROUP, KEY_OFFSET_FETCH, 7, &request, &m) || m.error_code ||
           m.topics[0].partitions[0].error_code)
        fiber_sleep(50 * MS);
    return m.topics[0].partitions[0].committed_offset;
}

void txns_writer(void *cluster)
{
    struct cluster *c = cluster;
    struct writer w = {.c = c,
                       .client = clients_connect(c),
                       .history = calloc(1, sizeof(*w.history)),
                       .stamp.writer = c->writers++};
    SL_ASSERT(w.history);
    c->txns[w.stamp.writer] = w.history;
    snprintf(w.id, sizeof(w.id), "writer-%u", w.stamp.writer);
    for (uint32_t i = 0; i < CLUSTER_PARTS; i++)
        visitor_init(&w.at[i], c);
    begin_anew(&w);
    while (!c->ending && ++w.stamp.number < CLUSTER_TXNS) {
        if (!write_batches(&w) || !write_offset(&w) || !finish(&w, run_chance(c->r, 3, 4)))
            begin_anew(&w);
        visitor_pause(&w.at[0]);
    }
    w.history->offset = read_offset(&w);
    for (uint32_t i = 0; i < CLUSTER_PARTS; i++)
        visitor_end(&w.at[i]);
    client_destroy(w.client);
    c->clients--;
}
