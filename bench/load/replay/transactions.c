#include "bench/load/replay/transactions.h"

#include "bench/load/producer_private.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/time_units.h"
#include "engine/client/client.h"
#include "engine/io/fiber.h"
#include "proto/gen/add_partitions_to_txn_request.h"
#include "proto/gen/add_partitions_to_txn_response.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/keys.h"

// From these versions on, Produce adds its partitions itself, EndTxn raises the epoch, and AddPartitionsToTxn is for brokers.
enum { PRODUCE_ADDS = 12, END_BUMPS = 5, ADD_FOR_BROKERS = 4 };
enum {
    BACKOFF_NS = 20 * MS
}; // as Java's and librdkafka's, while the previous transaction's markers are written

struct queued {
    struct list_node node;
    enum recording_kind kind;
    struct due_batch batch;
};

struct transactions {
    struct worker *w;
    struct producer *producer;
    struct client *client;
    struct arena arena; // of the last request and its response
    char id[REPLAY_ID_MAX];
    struct list_node queue;
    struct fiber_cond changed;
    bool *is_open; // by the producer's slot: the transaction has the partition
    uint32_t *open, open_n;
    uint64_t ended_at,
        delay;   // ns: the end of the previous transaction, and by how much this one is postponed
    bool within; // the first batch of a transaction was seen, and its end was not
    bool bumps, finished, cancelled;
    enum transactions_state state;
};

static uint64_t now_ns(const struct transactions *t)
{
    return io_now_ns(reactor_io(t->w->r));
}

// ---- requests -------------------------------------------------------------------------------------------------------
static bool ask(struct transactions *t, int16_t api, int16_t below, const void *request, void *response)
{
    struct client_to to = {.route = CLIENT_TXN, .key = t->id, .below = below};
    int rc = client_ask(t->client, to, api, request, response, &t->arena);
    if (rc && !t->cancelled)
        stats_error(&t->w->now, "%s: %s", t->id, client_error(t->client));
    return !rc;
}

// Returns true after a pause if the request is to be sent again.
static bool retries(struct transactions *t, const char *what, int16_t error)
{
    if (!kerr_retriable(error)) {
        stats_error(&t->w->now, "%s of %s: %s", what, t->id, kerr_name(error));
        return false;
    }
    t->w->now.refused += error != KERR_CONCURRENT_TRANSACTIONS;
    fiber_sleep(BACKOFF_NS);
    return true;
}

// Adds the open partitions from `first` on.
static bool add_partitions(struct transactions *t, uint32_t first)
{
    const struct cluster *cluster = &t->w->run->cluster;
    uint32_t n = t->open_n - first;
    arena_reset(&t->arena);
    int64_t *places = must_array(&t->arena, n, sizeof(*places));
    int32_t *indexes = must_array(&t->arena, n, sizeof(*indexes)), topics_n = 0;
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic *topics =
        must_array(&t->arena, n, sizeof(*topics));
    for (uint32_t i = 0; i < n; i++)
        places[i] = t->producer->parts[t->open[first + i]].part - cluster->parts;
    sl_sort(places, n, sizeof(*places), sl_compare_i64);
    for (uint32_t i = 0; i < n; i++) {
        const struct part *part = &cluster->parts[places[i]];
        if (!i || part->topic != cluster->parts[places[i - 1]].topic) {
            topics[topics_n].name = kp_str_of(cluster->topics[part->topic].name);
            topics[topics_n++].partitions = &indexes[i];
        }
        indexes[i] = part->index;
        topics[topics_n - 1].partitions_n++;
    }
    struct kp_add_partitions_to_txn_request request = {.v3_and_below_transactional_id = kp_str_of(t->id),
                                                       .v3_and_below_producer_id = t->producer->id,
                                                       .v3_and_below_producer_epoch = t->producer->epoch,
                                                       .v3_and_below_topics = topics,
                                                       .v3_and_below_topics_n = topics_n};
    struct kp_add_partitions_to_txn_response response;
    do {
        if (!ask(t, KEY_ADD_PARTITIONS_TO_TXN, ADD_FOR_BROKERS, &request, &response))
            return false;
    } while (transactor_add_error(&response) &&
             retries(t, "AddPartitionsToTxn", transactor_add_error(&response)));
    return !transactor_add_error(&response);
}

static bool end_transaction(struct transactions *t, bool commit)
{
    struct producer *p = t->producer;
    struct kp_end_txn_request request = {kp_str_of(t->id), p->id, p->epoch, commit};
    struct kp_end_txn_response response;
    if (!t->open_n)
        return true;
    while (p->held && !t->cancelled)
        fiber_cond_wait(&t->changed, UINT64_MAX);
    do {
        arena_reset(&t->arena);
        if (t->cancelled || !ask(t, KEY_END_TXN, t->bumps ? 0 : END_BUMPS, &request, &response))
            return false;
    } while (response.error_code && retries(t, "EndTxn", response.error_code));
    if (response.error_code)
        return false;
    if (t->bumps) {
        p->id = response.producer_id;
        p->epoch = response.producer_epoch;
    }
    while (t->open_n) {
        uint32_t slot = t->open[--t->open_n];
        t->is_open[slot] = false;
        p->parts[slot].sequence = t->bumps ? 0 : p->parts[slot].sequence;
    }
    t->w->now.transactions++;
    t->ended_at = now_ns(t);
    return true;
}

// ---- the fiber ------------------------------------------------------------------------------------------------------
// Sends the batches that are due before the next end. One request adds all their new partitions.
static bool send_batches(struct transactions *t, uint64_t now)
{
    uint32_t first = t->open_n, n = 0;
    list_foreach(node, &t->queue)
    {
        const struct queued *q = list_entry(node, struct queued, node);
        if (q->kind != RECORDING_BATCH || q->batch.due + t->delay > now)
            break;
        uint32_t slot = q->batch.slot;
        if (!t->is_open[slot])
            t->open[t->open_n++] = slot;
        t->is_open[slot] = true;
        n++;
    }
    if ((!t->bumps && first < t->open_n && !add_partitions(t, first)) || t->cancelled)
        return false;
    while (n--) {
        struct queued *q = list_entry(list_pop_front(&t->queue), struct queued, node);
        q->batch.due += t->delay;
        if (q->batch.due >= t->w->run->t_end)
            t->w->now.overdue += q->batch.records;
        producer_add(t->producer, &q->batch);
        free(q);
    }
    producer_flush(t->producer);
    return true;
}

static bool play_batch(struct transactions *t, struct queued *q)
{
    struct worker *w = t->w;
    uint64_t now = now_ns(t);
    if (!t->within)
        t->delay = t->ended_at - SL_MIN(t->ended_at, q->batch.due);
    t->within = true;
    w->now.postponed_max_ns = SL_MAX(w->now.postponed_max_ns, t->delay);
    if ((double)t->delay > w->run->plan->drain_s * 1e9 / 2) {
        w->now.skipped += q->batch.records;
        w->backlog--;
        list_remove(&q->node);
        free(q);
        return true;
    }
    if (q->batch.due + t->delay <= now)
        return send_batches(t, now);
    fiber_cond_wait(&t->changed, q->batch.due + t->delay);
    return true;
}

static bool play_next(struct transactions *t)
{
    struct queued *q = list_entry(list_first(&t->queue), struct queued, node);
    enum recording_kind kind = q->kind;
    if (kind == RECORDING_BATCH)
        return play_batch(t, q);
    t->within = false;
    list_remove(&q->node);
    free(q);
    return end_transaction(t, kind == RECORDING_COMMIT);
}

static void transactions_fiber(void *arg)
{
    struct transactions *t = arg;
    bool ok = true;
    while (ok && !t->cancelled && !(t->finished && list_empty(&t->queue))) {
        if (list_empty(&t->queue))
            fiber_cond_wait(&t->changed, UINT64_MAX);
        else
            ok = play_next(t);
    }
    ok = ok && end_transaction(t, true);
    if (!t->cancelled)
        producer_set_rate(t->producer, 0);
    struct client *client = t->client;
    t->client = NULL;
    client_destroy(client);
    t->state = ok || t->cancelled ? TRANSACTIONS_OVER : TRANSACTIONS_FAILED;
}

// ---- for the player -------------------------------------------------------------------------------------------------
struct transactions *transactions_create(struct worker *w, struct producer *producer, uint32_t index)
{
    const int16_t *versions = w->run->cluster.versions;
    struct transactions *t = must_calloc(1, sizeof(*t));
    t->w = w;
    t->producer = producer;
    t->is_open = must_calloc(producer->parts_n, sizeof(*t->is_open));
    t->open = must_calloc(producer->parts_n, sizeof(*t->open));
    t->bumps = replay_producer_of(w->run->replay, index)->flags & RECORDING_BUMPS_EPOCH &&
               versions[KEY_PRODUCE] >= PRODUCE_ADDS && versions[KEY_END_TXN] >= END_BUMPS;
    replay_transactional_id(w->run->plan, index, t->id);
    arena_init(&t->arena, 0);
    list_init(&t->queue);
    fiber_cond_init(&t->changed);
    producer->transactional_id = t->id;
    producer->idle = &t->changed;
    if (!t->bumps)
        producer->version = SL_MIN(producer->version, (int16_t)(PRODUCE_ADDS - 1));
    return t;
}

void transactions_begin(struct transactions *t)
{
    const struct run *run = t->w->run;
    struct client_config config = {.brokers = run->plan->brokers,
                                   .id = LOAD_CLIENT_ID,
                                   .security = run->security,
                                   .timeout_ms = (uint32_t)run->plan->timeout_ms,
                                   .resolve = client_resolve};
    char err[256];
    t->client = client_create(t->w->r, &config, err, sizeof(err));
    SL_ASSERT(t->client && fiber_spawn(t->w->r, transactions_fiber, t, 0));
}

static void enqueue(struct transactions *t, struct queued item)
{
    struct queued *q = must_have(malloc(sizeof(*q)));
    *q = item;
    list_init(&q->node);
    list_push_back(&t->queue, &q->node);
    fiber_cond_broadcast(&t->changed);
}

void transactions_add(struct transactions *t, const struct due_batch *batch)
{
    enqueue(t, (struct queued){.kind = RECORDING_BATCH, .batch = *batch});
}

void transactions_end(struct transactions *t, bool commit)
{
    enqueue(t, (struct queued){.kind = commit ? RECORDING_COMMIT : RECORDING_ABORT});
}

void transactions_finish(struct transactions *t)
{
    t->finished = true;
    fiber_cond_broadcast(&t->changed);
}

void transactions_cancel(struct transactions *t)
{
    t->cancelled = true;
    if (t->client)
        client_give_up(t->client);
    fiber_cond_broadcast(&t->changed);
}

enum transactions_state transactions_state(const struct transactions *t)
{
    return t->state;
}

void transactions_destroy(struct transactions *t)
{
    if (!t)
        return;
    for (struct list_node *node; (node = list_pop_front(&t->queue));)
        free(list_entry(node, struct queued, node));
    fiber_cond_destroy(&t->changed);
    arena_free(&t->arena);
    free(t->is_open);
    free(t->open);
    free(t);
}
