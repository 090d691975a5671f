// A transactor produces one transaction after another, with transaction.version 2 if the brokers have it. Each writes a
// batch to some of the partitions and commits. Its latency counts from the first batch to the commit's
// response, its service is the commit alone. It follows leaders and coordinators, and goes on after lost
// connections, as client.h does. With a rate, a transaction is due by the clock, and its latency counts from then.
#include "bench/load/run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/load/spread.h"
#include "engine/base/time_units.h"
#include "engine/client/client.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/io/fiber.h"
#include "proto/gen/add_partitions_to_txn_request.h"
#include "proto/gen/add_partitions_to_txn_response.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

enum { PAUSE_NS = 20 * MS, TIMEOUT_MS = 60000, TRANSACTIONAL = 0x10 };
enum { ADDS_SINCE = 12, ENDS_SINCE = 5, ADD_FOR_BROKERS = 4 };

struct piece { // of a transaction: what one partition gets
    uint32_t part, records, bytes, payload, cap;
    uint8_t *batch;
    bool there;
};

struct transactor {
    struct worker *w;
    const struct plan *plan;
    struct client *client;
    struct arena arena; // of the last answer
    char id[40];
    int64_t pid;
    int16_t epoch;
    uint32_t next, prep_turn; // next: partition
    struct spread spread;
    struct pace pace;
    uint32_t index;
    int64_t records_left; // its last transaction is a whole one all the same
    int32_t *sequences;
    struct piece *pieces;
    struct prep *growing; // if batches grow
    struct prep_feed feed;
    bool version_2; // a produce adds its partitions, and a commit raises the epoch
    bool stopped, done, dead;
};

static uint64_t now_ns(const struct transactor *t)
{
    return io_now_ns(reactor_io(t->w->r));
}

static int ask(struct transactor *t, struct client_to to, int16_t api, const void *req, void *resp)
{
    arena_reset(&t->arena);
    if (!t->version_2 && api != KEY_INIT_PRODUCER_ID)
        to.below = api == KEY_PRODUCE ? ADDS_SINCE : api == KEY_END_TXN ? ENDS_SINCE : ADD_FOR_BROKERS;
    int rc = client_ask(t->client, to, api, req, resp, &t->arena);
    if (rc && (rc != -EAGAIN || to.route != CLIENT_LEADER || t->stopped))
        stats_error(&t->w->now, "%s: %s", t->id, client_error(t->client));
    return rc;
}

// Whether to ask again: after a pause, as clients do.
static bool again(struct transactor *t, const char *what, int16_t error)
{
    if (!kerr_retriable(error)) {
        stats_error(&t->w->now, "%s of %s: %s", what, t->id, kerr_name(error));
        return false;
    }
    t->w->now.refused++;
    fiber_sleep(PAUSE_NS);
    return true;
}

static struct client_to coordinator(const struct transactor *t)
{
    return (struct client_to){.route = CLIENT_TXN, .key = t->id};
}

// ---- requests --------------------------------------------------------------------------------------------------------
static bool init(struct transactor *t)
{
    struct kp_init_producer_id_request req;
    struct kp_init_producer_id_response resp;
    kp_init_producer_id_request_init(&req);
    req.transactional_id = kp_str_of(t->id);
    req.transaction_timeout_ms = TIMEOUT_MS;
    do {
        if (ask(t, coordinator(t), KEY_INIT_PRODUCER_ID, &req, &resp))
            return false;
    } while (resp.error_code && again(t, "InitProducerId", resp.error_code));
    t->pid = resp.producer_id;
    t->epoch = resp.producer_epoch;
    return !resp.error_code;
}

int16_t transactor_add_error(const struct kp_add_partitions_to_txn_response *response)
{
    int16_t error = 0;
    for (int32_t i = 0; i < response->results_by_topic_v3_and_below_n; i++) {
        const struct kp_add_partitions_to_txn_response_add_partitions_to_txn_topic_result *topic =
            &response->results_by_topic_v3_and_below[i];
        for (int32_t k = 0; k < topic->results_by_partition_n; k++)
            if (!error || error == KERR_OPERATION_NOT_ATTEMPTED)
                error = topic->results_by_partition[k].partition_error_code;
    }
    return error;
}

static bool add_partitions(struct transactor *t)
{
    const struct cluster *cl = &t->w->run->cluster;
    int32_t indexes[TRANSACTOR_PARTS_MAX];
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {
        .name = kp_str_of(cl->topics->name),
        .partitions = indexes,
        .partitions_n = (int32_t)t->plan->txn_partitions};
    struct kp_add_partitions_to_txn_request req = {.v3_and_below_transactional_id = kp_str_of(t->id),
                                                   .v3_and_below_producer_id = t->pid,
                                                   .v3_and_below_producer_epoch = t->epoch,
                                                   .v3_and_below_topics = &topic,
                                                   .v3_and_below_topics_n = 1};
    struct kp_add_partitions_to_txn_response resp;
    for (int32_t i = 0; i < topic.partitions_n; i++)
        indexes[i] = cl->parts[t->pieces[i].part].index;
    do {
        if (ask(t, coordinator(t), KEY_ADD_PARTITIONS_TO_TXN, &req, &resp))
            return false;
    } while (transactor_add_error(&resp) && again(t, "AddPartitionsToTxn", transactor_add_error(&resp)));
    return !transactor_add_error(&resp);
}

static bool commit(struct transactor *t)
{
    struct kp_end_txn_request req = {.transactional_id = kp_str_of(t->id),
                                     .producer_id = t->pid,
                                     .producer_epoch = t->epoch,
                                     .committed = true};
    struct kp_end_txn_response resp;
    do {
        if (ask(t, coordinator(t), KEY_END_TXN, &req, &resp))
            return false;
    } while (resp.error_code && again(t, "EndTxn", resp.error_code));
    if (!t->version_2)
        return !resp.error_code;
    t->pid = resp.producer_id;
    t->epoch = resp.producer_epoch;
    for (uint32_t i = 0; i < (uint32_t)t->plan->txn_partitions; i++)
        t->sequences[t->pieces[i].part] = 0;
    return !resp.error_code;
}

static const struct prep *next_records(struct transactor *t, uint32_t part)
{
    const struct run *run = t->w->run;
    if (!run->spec.growing)
        return run->preps[t->prep_turn++ % run->preps_n];
    t->growing = prep_reset(t->growing, part, run->cluster.parts_n);
    prep_fill(t->growing, &t->feed, (uint64_t)t->plan->txn_records);
    return t->growing;
}

// The partition of a transaction's piece number `n`, which none of its earlier pieces has.
static uint32_t part_choose(struct transactor *t, uint32_t n)
{
    if (t->spread.kind == PLAN_ROUND_ROBIN || t->spread.kind == PLAN_STICKY)
        return (t->next + n) % t->spread.n;
    for (;;) {
        uint32_t part = spread_next(&t->spread), i = 0;
        while (i < n && t->pieces[i].part != part)
            i++;
        if (i == n)
            return part;
    }
}

static void pieces_make(struct transactor *t)
{
    for (uint32_t i = 0; i < (uint32_t)t->plan->txn_partitions; i++) {
        struct piece *p = &t->pieces[i];
        p->part = part_choose(t, i);
        const struct prep *prep = next_records(t, p->part);
        uint32_t n = SL_MIN((uint32_t)t->plan->txn_records, prep->max_n);
        struct prep_header h = {.time_ms = reactor_wall_ms(t->w->r),
                                .producer_id = t->pid,
                                .epoch = t->epoch,
                                .sequence = t->sequences[p->part],
                                .attributes = TRANSACTIONAL};
        p->bytes = BATCH_HEADER_SIZE + prep->ends[n];
        p->records = n;
        p->payload = (uint32_t)prep->payload[n];
        p->there = false;
        if (p->cap < p->bytes) {
            p->cap = p->bytes;
            p->batch = must_have(realloc(p->batch, p->cap));
        }
        if (t->growing)
            prep_header_over(n, &h, prep->records, prep->ends[n], p->batch);
        else
            prep_header_plain(prep, n, &h, p->batch);
        memcpy(p->batch + BATCH_HEADER_SIZE, prep->records, prep->ends[n]);
        t->sequences[p->part] += (int32_t)n;
        t->w->now.made += n;
        t->records_left -= n;
    }
    t->next = (t->next + 1) % t->spread.n;
}

static struct piece *piece_of(struct transactor *t, int32_t index)
{
    for (uint32_t i = 0; i < (uint32_t)t->plan->txn_partitions; i++)
        if (t->w->run->cluster.parts[t->pieces[i].part].index == index)
            return &t->pieces[i];
    return NULL;
}

// The last error of any of them.
static int16_t answer_take(struct transactor *t, const struct kp_produce_response *m)
{
    int16_t error = 0;
    for (int32_t k = 0; m->responses_n == 1 && k < m->responses->partition_responses_n; k++) {
        const struct kp_produce_response_partition_produce_response *a =
            &m->responses->partition_responses[k];
        struct piece *p = piece_of(t, a->index);
        bool there = !a->error_code || a->error_code == KERR_DUPLICATE_SEQUENCE_NUMBER;
        if (p)
            p->there |= there;
        if (!there)
            error = a->error_code;
    }
    return m->responses_n == 1 ? error : (int16_t)KERR_UNKNOWN_SERVER_ERROR;
}

// One request, with all that this leader is to get.
static bool produce_to(struct transactor *t, int32_t leader)
{
    const struct cluster *cl = &t->w->run->cluster;
    struct kp_produce_request_partition_produce_data parts[TRANSACTOR_PARTS_MAX];
    struct kp_produce_request_topic_produce_data topic = {
        .name = kp_str_of(cl->topics->name), .topic_id = cl->topics->id, .partition_data = parts};
    struct kp_produce_request req = {.transactional_id = kp_str_of(t->id),
                                     .acks = -1,
                                     .timeout_ms = (int32_t)t->plan->timeout_ms,
                                     .topic_data = &topic,
                                     .topic_data_n = 1};
    struct kp_produce_response resp;
    for (uint32_t i = 0; i < (uint32_t)t->plan->txn_partitions; i++) {
        const struct piece *p = &t->pieces[i];
        if (!p->there && view_leader(t->w->view, p->part) == leader)
            parts[topic.partition_data_n++] = (struct kp_produce_request_partition_produce_data){
                .index = cl->parts[p->part].index, .records = {.p = p->batch, .n = (int32_t)p->bytes}};
    }
    int rc = ask(t, (struct client_to){.route = CLIENT_LEADER, .node = leader}, KEY_PRODUCE, &req, &resp);
    if (rc && (rc != -EAGAIN || t->stopped))
        return false;
    if (!rc)
        stats_throttle(&t->w->now, resp.throttle_time_ms);
    int16_t error = rc ? KERR_LEADER_NOT_AVAILABLE : answer_take(t, &resp);
    if (!error)
        return true;
    view_want(t->w->view);
    return again(t, "Produce", error);
}

static bool produce(struct transactor *t)
{
    pieces_make(t);
    if (!t->version_2 && !add_partitions(t))
        return false;
    for (uint32_t i = 0; i < (uint32_t)t->plan->txn_partitions;) {
        int32_t leader = view_leader(t->w->view, t->pieces[i].part);
        if (t->pieces[i].there)
            i++;
        else if (leader < 0)
            fiber_sleep(PAUSE_NS); // the view asks
        else if (!produce_to(t, leader))
            return false;
        if (t->stopped && leader < 0)
            return false;
    }
    return true;
}

// ---- transactions ----------------------------------------------------------------------------------------------------
static void committed(struct transactor *t, uint64_t begun, uint64_t produced)
{
    struct stats *s = &t->w->now;
    uint64_t now = now_ns(t);
    for (uint32_t i = 0; i < (uint32_t)t->plan->txn_partitions; i++) {
        s->acked_wire += t->pieces[i].bytes;
        s->acked_bytes += t->pieces[i].payload;
        s->acked += t->pieces[i].records;
    }
    s->batches += (uint64_t)t->plan->txn_partitions;
    s->requests++;
    s->t_last_ack = now;
    worker_acked(t->w, now);
    if (begun < t->w->run->t_measure)
        return;
    hist_record(&s->ack, (now - begun) / 1000);
    hist_record(&s->service, (now - produced) / 1000);
}

// Waits until the next transaction is due, and returns that time; 0 if the load ends first.
static uint64_t await_turn(struct transactor *t)
{
    const struct run *run = t->w->run;
    uint64_t now = now_ns(t), due = t->plan->rate > 0 ? t->pace.next : now;
    bool in_time = due > now;
    if (run->t_end && SL_MAX(due, now) >= run->t_end)
        return 0;
    for (; now < due && !t->stopped; now = now_ns(t))
        fiber_sleep(SL_MIN(due - now, (uint64_t)PAUSE_NS));
    if (t->stopped)
        return 0;
    if (in_time && due >= run->t_measure)
        hist_record(&t->w->now.late, (now - due) / 1000);
    if (t->plan->rate > 0)
        pace_advance(&t->pace);
    return due;
}

static void transactor_fiber(void *arg)
{
    struct transactor *t = arg;
    const struct run *run = t->w->run;
    t->version_2 =
        run->cluster.versions[KEY_PRODUCE] >= ADDS_SINCE && run->cluster.versions[KEY_END_TXN] >= ENDS_SINCE;
    bool ok = init(t);
    fiber_sleep(run->t_begin - SL_MIN(run->t_begin, now_ns(t)));
    for (uint64_t begun, produced; ok && t->records_left > 0 && (begun = await_turn(t));) {
        ok = produce(t);
        produced = now_ns(t);
        ok = ok && commit(t);
        if (ok)
            committed(t, begun, produced);
    }
    t->dead = !ok && !t->stopped;
    client_destroy(t->client);
    t->client = NULL;
    t->done = true;
}

// ---- life ------------------------------------------------------------------------------------------------------------
struct transactor *transactor_create(struct worker *w, uint32_t index)
{
    const struct run *run = w->run;
    struct transactor *t = calloc(1, sizeof(*t));
    SL_ASSERT(t);
    t->w = w;
    t->index = index;
    t->plan = run->plan;
    spread_init(&t->spread, t->plan, index, prep_partitions_used(&run->spec, run->cluster.parts_n));
    t->next = t->prep_turn = t->spread.last;
    t->records_left = t->plan->records ? (t->plan->records + index) / t->plan->transactors : INT64_MAX;
    snprintf(t->id, sizeof(t->id), "bench-%u", index);
    arena_init(&t->arena, 0);
    t->sequences = calloc(run->cluster.parts_n, sizeof(*t->sequences));
    t->pieces = calloc((size_t)t->plan->txn_partitions, sizeof(*t->pieces));
    SL_ASSERT(t->sequences && t->pieces);
    if (run->spec.growing)
        prep_feed_init(&t->feed, &run->spec, index, (uint32_t)t->plan->transactors);
    return t;
}

void transactor_begin(struct transactor *t)
{
    struct client_config cfg = {.brokers = t->plan->brokers,
                                .id = LOAD_CLIENT_ID,
                                .security = t->w->run->security,
                                .timeout_ms = (uint32_t)t->plan->timeout_ms,
                                .resolve = client_resolve};
    char err[256];
    if (t->plan->rate > 0)
        pace_init(&t->pace, t->plan->rate / (double)t->plan->transactors,
                  t->w->run->t_begin + (uint64_t)(1e9 / t->plan->rate * t->index), t->plan->arrival == 1,
                  (uint64_t)t->plan->seed * 7919 + t->index);
    t->client = client_create(t->w->r, &cfg, err, sizeof(err));
    SL_ASSERT(t->client && fiber_spawn(t->w->r, transactor_fiber, t, 0));
}

void transactor_stop(struct transactor *t)
{
    t->stopped = true;
}

bool transactor_done(const struct transactor *t)
{
    return t->done;
}

bool transactor_dead(const struct transactor *t)
{
    return t->dead;
}

void transactor_destroy(struct transactor *t)
{
    for (uint32_t i = 0; i < (uint32_t)t->plan->txn_partitions; i++)
        free(t->pieces[i].batch);
    arena_free(&t->arena);
    free(t->sequences);
    free(t->pieces);
    spread_destroy(&t->spread);
    prep_free(t->growing);
    prep_feed_destroy(&t->feed);
    free(t);
}
