#include "tools/cli/commands/transaction.h"

#include <string.h>

#include "engine/base/sort.h"
#include "engine/client/brokers.h"
#include "proto/gen/describe_producers_request.h"
#include "proto/gen/describe_transactions_request.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/list_transactions_request.h"
#include "proto/gen/list_transactions_response.h"
#include "proto/gen/write_txn_markers_request.h"
#include "proto/gen/write_txn_markers_response.h"
#include "tools/cli/commands/topic.h"

typedef struct kp_metadata_response_metadata_response_topic metadata_topic;
typedef struct kp_metadata_response_metadata_response_partition metadata_partition;

// Moves what was collected in `b` to the arena.
static void *collected(struct cli *c, struct sbuf *b, size_t size, uint32_t *n)
{
    void *all = arena_alloc(&c->arena, b->len + 1);
    SL_ASSERT(all && !b->failed);
    memcpy(all, sbuf_cstr(b), b->len + 1);
    *n = (uint32_t)(b->len / size);
    sbuf_free(b);
    return all;
}

// Whether `error` may pass and there is time for another try, after a pause.
static bool again(struct cli *c, int error, uint32_t *tries, uint64_t deadline)
{
    bool passes = error == KERR_NOT_LEADER_OR_FOLLOWER || error == KERR_LEADER_NOT_AVAILABLE ||
                  error == KERR_COORDINATOR_LOAD_IN_PROGRESS || error == KERR_CONCURRENT_TRANSACTIONS;
    return passes && client_pause(c->client, (*tries)++, deadline);
}

// 0; LEADER_NOT_AVAILABLE, after which the leader is to be looked up again; or -1, which was reported.
static int ask_leader(struct cli *c, int32_t node, int16_t api, const void *req, void *resp)
{
    const struct client_to to = {.route = CLIENT_LEADER, .node = node};
    int rc = node < 0 ? -EAGAIN : client_ask(c->client, to, api, req, resp, &c->arena);
    if (rc == -EAGAIN)
        return KERR_LEADER_NOT_AVAILABLE;
    if (rc)
        cli_lost(c, rc);
    return rc ? -1 : 0;
}

// ---- at the coordinators ----------------------------------------------------------------------------------------------
static int by_id(const void *a, const void *b)
{
    return strcmp(((const struct transaction_name *)a)->id, ((const struct transaction_name *)b)->id);
}

static int add_names(struct cli *c, int32_t node, const struct kp_list_transactions_response *r,
                     struct sbuf *all)
{
    for (int32_t i = 0; i < r->transaction_states_n; i++) {
        const struct transaction_name one = {cli_text(c, r->transaction_states[i].transactional_id),
                                             cli_text(c, r->transaction_states[i].transaction_state), node,
                                             r->transaction_states[i].producer_id};
        sbuf_append(all, &one, sizeof(one));
    }
    return r->error_code;
}

static int names_by(struct cli *c, const struct kp_list_transactions_request *req,
                    struct transaction_name **out, uint32_t *n)
{
    struct sbuf all = {0};
    if (!cli_connect(c))
        return -1;
    struct client_responses lists;
    int rc = client_ask_brokers(c->client, KEY_LIST_TRANSACTIONS, req, &lists, &c->arena);
    if (rc == -EINVAL)
        cli_error(c, "a broker is too old to filter transactions: omit the filter");
    else if (rc)
        cli_lost(c, rc);
    for (uint32_t i = 0; !rc && i < lists.n; i++)
        rc = add_names(c, lists.v[i].node, lists.v[i].message, &all);
    *out = collected(c, &all, sizeof(**out), n);
    sl_sort(*out, *n, sizeof(**out), by_id);
    return rc;
}

int transaction_names(struct cli *c, int64_t longer_ms, const char *pattern, struct transaction_name **out,
                      uint32_t *n)
{
    const struct kp_list_transactions_request req = {
        .duration_filter = SL_MAX(longer_ms, -1),
        .transactional_id_pattern = pattern && *pattern ? kp_str_of(pattern) : KP_STR_NULL};
    return names_by(c, &req, out, n);
}

int transaction_load(struct cli *c, const char *id, transaction_state *out)
{
    struct kp_str name = kp_str_of(id);
    const struct kp_describe_transactions_request req = {.transactional_ids = &name,
                                                         .transactional_ids_n = 1};
    struct kp_describe_transactions_response r;
    if (!cli_ask(c, (struct client_to){.route = CLIENT_TXN, .key = id}, KEY_DESCRIBE_TRANSACTIONS, &req, &r))
        return -1;
    if (r.transaction_states_n != 1)
        return KERR_UNKNOWN_SERVER_ERROR;
    *out = r.transaction_states[0];
    return out->error_code;
}

static int by_partition(const void *x, const void *y)
{
    const struct transaction_producer *a = x, *b = y;
    int order = strcmp(a->topic, b->topic);
    if (!order)
        order = (a->partition > b->partition) - (a->partition < b->partition);
    return order ? order
                 : (a->state.producer_id > b->state.producer_id) -
                       (a->state.producer_id < b->state.producer_id);
}

static struct transaction_producer *partitions_of(struct cli *c, const transaction_state *t, uint32_t *n)
{
    struct sbuf all = {0};
    for (int32_t i = 0; i < t->topics_n; i++) {
        struct transaction_producer one = {.topic = cli_text(c, t->topics[i].topic)};
        for (int32_t k = 0; k < t->topics[i].partitions_n; k++) {
            one.partition = t->topics[i].partitions[k];
            sbuf_append(&all, &one, sizeof(one));
        }
    }
    return collected(c, &all, sizeof(struct transaction_producer), n);
}

const char *transaction_partitions(struct cli *c, const transaction_state *t)
{
    struct sbuf text = {0};
    uint32_t n, bytes;
    struct transaction_producer *p = partitions_of(c, t, &n);
    sl_sort(p, n, sizeof(*p), by_partition);
    for (uint32_t i = 0; i < n; i++)
        sbuf_printf(&text, "%s%s-%d", i ? "," : "", p[i].topic, p[i].partition);
    return collected(c, &text, 1, &bytes);
}

int transaction_fence(struct cli *c, const char *id, int32_t timeout_ms)
{
    struct kp_init_producer_id_request req;
    struct kp_init_producer_id_response r;
    uint64_t deadline = client_deadline(c->client);
    uint32_t tries = 0;
    kp_init_producer_id_request_init(&req);
    req.transactional_id = kp_str_of(id);
    req.transaction_timeout_ms = timeout_ms;
    do {
        if (!cli_ask(c, (struct client_to){.route = CLIENT_TXN, .key = id}, KEY_INIT_PRODUCER_ID, &req, &r))
            return -1;
    } while (again(c, r.error_code, &tries, deadline));
    return r.error_code;
}

// ---- in the partitions ------------------------------------------------------------------------------------------------
static bool is_asked_on(struct transaction_scope where, const metadata_partition *p, int32_t node)
{
    if (where.partition >= 0 && p->partition_index != where.partition)
        return false;
    if (where.broker < 0)
        return p->leader_id == node;
    for (int32_t i = 0; i < p->replica_nodes_n; i++)
        if (p->replica_nodes[i] == node)
            return true;
    return false;
}

static int producers_on(struct cli *c, struct transaction_scope where, const metadata_topic *t, int32_t node,
                        struct sbuf *all)
{
    struct kp_describe_producers_request_topic_request topic = {
        .name = t->name,
        .partition_indexes = arena_array(&c->arena, (size_t)t->partitions_n, sizeof(int32_t))};
    const struct kp_describe_producers_request req = {.topics = &topic, .topics_n = 1};
    struct kp_describe_producers_response r;
    for (int32_t i = 0; i < t->partitions_n; i++)
        if (is_asked_on(where, &t->partitions[i], node))
            topic.partition_indexes[topic.partition_indexes_n++] = t->partitions[i].partition_index;
    if (!topic.partition_indexes_n)
        return where.broker >= 0 && where.partition >= 0 ? KERR_REPLICA_NOT_AVAILABLE : 0;
    int rc = ask_leader(c, node, KEY_DESCRIBE_PRODUCERS, &req, &r);
    if (rc)
        return rc;
    if (r.topics_n != 1)
        return KERR_UNKNOWN_SERVER_ERROR;
    struct transaction_producer one = {.topic = cli_text(c, t->name)};
    for (int32_t i = 0; i < r.topics->partitions_n; i++) {
        const struct kp_describe_producers_response_partition_response *p = &r.topics->partitions[i];
        if (p->error_code)
            return p->error_code;
        one.partition = p->partition_index;
        for (int32_t k = 0; k < p->active_producers_n; k++) {
            one.state = p->active_producers[k];
            sbuf_append(all, &one, sizeof(one));
        }
    }
    return 0;
}

static int producers_once(struct cli *c, struct transaction_scope where, struct sbuf *all)
{
    struct kp_metadata_response m;
    int rc = topic_metadata(c, &where.topic, where.topic != NULL, &m) ? 0 : -1;
    for (int32_t i = 0; !rc && i < m.topics_n; i++) {
        const metadata_topic *t = &m.topics[i];
        if (t->error_code || where.partition >= t->partitions_n)
            return t->error_code ? t->error_code : KERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (where.broker >= 0) {
            rc = producers_on(c, where, t, where.broker, all);
            continue;
        }
        for (int32_t k = 0; k < t->partitions_n; k++) // to skip it would hide its transactions
            if (is_asked_on(where, &t->partitions[k], -1))
                return KERR_LEADER_NOT_AVAILABLE;
        for (int32_t k = 0; !rc && k < m.brokers_n; k++)
            rc = producers_on(c, where, t, m.brokers[k].node_id, all);
    }
    return rc;
}

int transaction_producers(struct cli *c, struct transaction_scope where, struct transaction_producer **out,
                          uint32_t *n)
{
    struct sbuf all = {0};
    uint32_t tries = 0;
    int rc;
    if (!cli_connect(c))
        return -1;
    uint64_t deadline = client_deadline(c->client);
    int version =
        where.broker < 0
            ? 0
            : client_version(c->client, (struct client_to){.route = CLIENT_NODE, .node = where.broker},
                             KEY_DESCRIBE_PRODUCERS);
    if (version < 0) { // a mistyped broker id must not look like a broker without transactions
        cli_lost(c, version);
        return -1;
    }
    do {
        sbuf_reset(&all);
        rc = producers_once(c, where, &all);
    } while (again(c, rc, &tries, deadline));
    *out = collected(c, &all, sizeof(**out), n);
    sl_sort(*out, *n, sizeof(**out), by_partition);
    return rc;
}

// Whether a coordinator has this partition in the producer's transaction.
static int is_coordinated(struct cli *c, const struct transaction_producer *p, bool *out)
{
    int64_t producer = p->state.producer_id;
    const struct kp_list_transactions_request req = {.producer_id_filters = &producer,
                                                     .producer_id_filters_n = 1,
                                                     .duration_filter = -1,
                                                     .transactional_id_pattern = KP_STR_NULL};
    struct transaction_name *names;
    transaction_state t;
    uint32_t n;
    int rc = names_by(c, &req, &names, &n);
    *out = false;
    if (rc || !n)
        return rc;
    rc = transaction_load(c, names->id, &t);
    if (rc)
        return rc == KERR_TRANSACTIONAL_ID_NOT_FOUND ? 0 : rc;
    const struct transaction_producer *parts = partitions_of(c, &t, &n);
    for (uint32_t i = 0; i < n; i++)
        *out |= parts[i].partition == p->partition && strcmp(parts[i].topic, p->topic) == 0;
    return 0;
}

int transaction_find_hanging(struct cli *c, struct transaction_scope where, int64_t idle_ms,
                             struct transaction_producer **out, uint32_t *n)
{
    uint32_t all = 0;
    int rc = transaction_producers(c, where, out, &all);
    int64_t now = reactor_wall_ms(reactor_current());
    *n = 0;
    for (uint32_t i = 0; !rc && i < all; i++) {
        const struct transaction_producer p = (*out)[i];
        bool coordinated;
        if (p.state.current_txn_start_offset < 0 || (idle_ms >= 0 && p.state.last_timestamp >= now - idle_ms))
            continue;
        rc = is_coordinated(c, &p, &coordinated);
        if (!coordinated)
            (*out)[(*n)++] = p;
    }
    return rc;
}

int transaction_starting_at(struct cli *c, struct transaction_scope where, int64_t offset,
                            struct transaction_producer **out)
{
    struct transaction_producer *all;
    uint32_t n;
    int rc = transaction_producers(c, where, &all, &n);
    *out = NULL;
    for (uint32_t i = 0; !rc && offset >= 0 && i < n; i++)
        if (all[i].state.current_txn_start_offset == offset)
            *out = &all[i];
    return rc;
}

static int write_abort_once(struct cli *c, const struct transaction_producer *p)
{
    int32_t partition = p->partition;
    struct kp_write_txn_markers_request_writable_txn_marker_topic topic = {
        .name = kp_str_of(p->topic), .partition_indexes = &partition, .partition_indexes_n = 1};
    struct kp_write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = p->state.producer_id,
        .producer_epoch = (int16_t)p->state.producer_epoch,
        .topics = &topic,
        .topics_n = 1,
        .coordinator_epoch = SL_MAX(p->state.coordinator_epoch, 0)};
    const struct kp_write_txn_markers_request req = {.markers = &marker, .markers_n = 1};
    struct kp_write_txn_markers_response r;
    struct kp_metadata_response m;
    if (!topic_metadata(c, &p->topic, 1, &m))
        return -1;
    if (m.topics_n != 1 || m.topics->error_code || partition >= m.topics->partitions_n)
        return m.topics_n == 1 && m.topics->error_code ? m.topics->error_code
                                                       : KERR_UNKNOWN_TOPIC_OR_PARTITION;
    int rc = ask_leader(c, m.topics->partitions[partition].leader_id, KEY_WRITE_TXN_MARKERS, &req, &r);
    if (rc)
        return rc;
    bool one = r.markers_n == 1 && r.markers->topics_n == 1 && r.markers->topics->partitions_n == 1;
    return one ? r.markers->topics->partitions->error_code : KERR_UNKNOWN_SERVER_ERROR;
}

int transaction_write_abort(struct cli *c, const struct transaction_producer *p)
{
    uint64_t deadline = client_deadline(c->client);
    uint32_t tries = 0;
    int rc;
    do
        rc = write_abort_once(c, p);
    while (again(c, rc, &tries, deadline));
    return rc;
}
