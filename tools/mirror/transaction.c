// This file names the open transaction that holds a partition of the source back, for messages to the operator. The copier reads with
// read_committed, so it cannot pass such a transaction.
//
// DescribeProducers at the leader gives the producer id, and ListTransactions at each broker in turn gives the transactional id. If a
// request fails it is not retried, and the message just lacks those ids.
#include <inttypes.h>

#include "tools/mirror/session_private.h"
#include "proto/gen/describe_producers_request.h"
#include "proto/gen/describe_producers_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_transactions_request.h"
#include "proto/gen/list_transactions_response.h"

// Returns the id of the producer whose open transaction begins at or before p->offset, or -1 if that is not known.
static int64_t find_producer(struct client *source, const struct client_part *p, struct arena *a)
{
    int32_t index = p->partition;
    struct kp_describe_producers_request_topic_request topic = {
        .name = kp_str_of(p->topic), .partition_indexes = &index, .partition_indexes_n = 1};
    struct kp_describe_producers_request req = {.topics = &topic, .topics_n = 1};
    struct kp_describe_producers_response resp;
    struct client_to to = {.route = CLIENT_NODE, .node = p->leader, .no_retry = true};
    if (client_ask(source, to, KEY_DESCRIBE_PRODUCERS, &req, &resp, a) || resp.topics_n != 1 ||
        resp.topics->partitions_n != 1)
        return -1;
    const struct kp_describe_producers_response_partition_response *found = resp.topics->partitions;
    int64_t producer = -1;
    // The log start may have passed the transaction's first offset.
    for (int32_t i = 0; i < found->active_producers_n; i++) {
        int64_t first = found->active_producers[i].current_txn_start_offset;
        if (first >= 0 && first <= p->offset)
            producer = found->active_producers[i].producer_id;
    }
    return producer;
}

struct mirror_owner mirror_transaction_owner(struct client *source, const struct client_part *stable,
                                             struct arena *a)
{
    int64_t producer = find_producer(source, stable, a);
    struct kp_list_transactions_request req;
    struct kp_list_transactions_response resp;
    if (producer < 0)
        return (struct mirror_owner){OWNER_UNKNOWN, ""};
    kp_list_transactions_request_init(&req);
    req.producer_id_filters = &producer;
    req.producer_id_filters_n = 1;
    for (uint32_t i = 0; i < client_nodes_n(source); i++) {
        struct client_to to = {.route = CLIENT_NODE, .node = client_node(source, i)->id, .no_retry = true};
        if (client_ask(source, to, KEY_LIST_TRANSACTIONS, &req, &resp, a))
            break;
        if (resp.transaction_states_n < 1)
            continue;
        struct kp_str id = resp.transaction_states->transactional_id;
        const char *text =
            arena_text(a, " (producer id %" PRId64 ", transactional id %.*s)", producer, id.n, id.p);
        return (struct mirror_owner){OWNER_BOTH_IDS, text};
    }
    return (struct mirror_owner){OWNER_PRODUCER_ID, arena_text(a, " (producer id %" PRId64 ")", producer)};
}

const char *mirror_transaction_text(const struct client_part *stable, const char *owner, struct arena *a)
{
    return arena_text(
        a,
        "partition %s-%d has an open transaction at the source, from offset %" PRId64
        "%s, and nothing after that is copied: let it end, or use `sluice transaction abort` there",
        stable->topic, stable->partition, stable->offset, owner);
}
