// Those who use a simulated cluster; see cluster.h. Topic t0 has the transactions, t1 loses its front to DeleteRecords.
#include "tests/sim/cluster/cluster.h"

#include <stdio.h>

#include "engine/client/ask.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

enum { VALUE_MAX = 5000, RUSHERS = 6, SLOWER = 16 };

// ---- connections ------------------------------------------------------------------------------------------------------------
void visitor_init(struct visitor *v, struct cluster *c)
{
    *v = (struct visitor){.c = c, .node = 1 + (int32_t)run_below(c->r, c->n)};
    arena_init(&v->arena, 16 << 20);
}

void visitor_move_to(struct visitor *v, int32_t node)
{
    if (v->link.r)
        link_end(&v->link);
    v->link.r = NULL;
    v->node = node;
}

void visitor_move_on(struct visitor *v)
{
    visitor_move_to(v, v->node % (int32_t)v->c->n + 1);
    v->failures++;
    fiber_sleep((1 + run_below(v->c->r, v->failures > v->c->n && !v->c->restless ? 250 : 40)) * MS);
}

// Requests cost the most and say the least while all is well. So clients are busy before each trouble and after a failure of their
// own, and slow otherwise.
void visitor_pause(struct visitor *v)
{
    struct cluster *c = v->c;
    uint64_t now = sim_now_ns(c->r->w), ns = run_below(c->r, c->pause_us) * 1000ull;
    uint64_t until = now + ns * SLOWER;
    if (c->restless || v->failures)
        until = now + (run_chance(c->r, 1, 2) ? 0 : ns);
    for (const uint64_t *at = c->troubles_at; *at && *at < until; at++)
        if (*at > now && run_chance(c->r, 1, 2)) // a request is to be under way then, or just answered
            until = *at - SL_MIN(run_skewed(c->r, 0, 64) * run_below(c->r, 400000), *at - now);
    v->failures = SL_MIN(v->failures / 2, 2u);
    for (uint32_t calms = c->calms; now <= until && calms == c->calms && !c->ending;
         now = sim_now_ns(c->r->w))
        fiber_sleep(SL_MIN(until - now + 1, 150 * MS));
}

void visitor_end(struct visitor *v)
{
    visitor_move_to(v, 0);
    arena_free(&v->arena);
    batch_builder_destroy(&v->batch);
}

static void visitor_connect(struct visitor *v)
{
    char host[32];
    arena_reset(&v->arena);
    if (v->link.r)
        return;
    snprintf(host, sizeof(host), "10.0.0.%d", v->node);
    link_open(&v->link, v->c->people, "sim", host, CLUSTER_PORT);
}

static uint32_t patience_ms(const struct visitor *v)
{
    return v->timeout_ms ? 2 * (uint32_t)v->timeout_ms : CLUSTER_TIMEOUT_MS + 500;
}

bool visitor_ask(struct visitor *v, int16_t api, int16_t version, const void *request, void *response)
{
    struct ask a;
    visitor_connect(v);
    int rc = ask_into(&v->link, &a, api, version, request, response, &v->arena, patience_ms(v));
    ask_free(&a);
    if (rc == -EBADMSG)
        run_fail(v->c->r, "node %d's answer to API %d cannot be read", v->node, api);
    if (rc)
        visitor_move_on(v);
    return !rc;
}

struct client *clients_connect(struct cluster *c)
{
    char err[200];
    struct client_config cfg = {
        .brokers = "10.0.0.1,10.0.0.2,10.0.0.3", .id = "sim", .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct client *client = client_create(c->people, &cfg, err, sizeof(err));
    SL_ASSERT(client);
    return client;
}

void clients_spawn(struct cluster *c, fiber_fn fn, void *arg)
{
    c->clients++;
    SL_ASSERT(fiber_spawn(c->people, fn, arg, 0));
}

// ---- writers ----------------------------------------------------------------------------------------------------------------
int32_t visitor_fill(struct visitor *v, struct stamp stamp, const struct batch_options *o)
{
    struct run *r = v->c->r;
    uint8_t value[VALUE_MAX];
    const uint8_t *bytes;
    size_t size;
    batch_builder_reset(&v->batch);
    for (uint32_t n = 1 + run_below(r, 3); n; n--) {
        size = v->c->rush   ? 1
               : r->tiering ? 1 + run_below(r, CLUSTER_TIERED_VALUE)
                            : run_skewed(r, 1, sizeof(value));
        sl_rand_bytes(r->rng, value, size);
        SL_ASSERT(!batch_builder_append(&v->batch, sim_wall_ms(r->w),
                                        (struct record_bytes){(uint8_t *)&stamp, sizeof(stamp)},
                                        (struct record_bytes){value, (int32_t)size}, NULL, 0));
    }
    SL_ASSERT(!batch_builder_finish(&v->batch, o, NULL, &bytes, &size) && bytes == v->batch.buf);
    return v->batch.count;
}

struct produce_call {
    struct ask ask;
    struct kp_produce_response response;
    struct fiber *waiter;
    bool over;
};

static void on_response(struct ask *a)
{
    struct produce_call *call = SL_CONTAINER_OF(a, struct produce_call, ask);
    call->over = true;
    if (call->waiter)
        fiber_wake(call->waiter);
}

static void on_timeout(struct timer *t)
{
    link_fail(&SL_CONTAINER_OF(t, struct visitor, timer)->link, -ETIMEDOUT);
}

// Returns how many it has sent, when all of them have ended.
static uint32_t send_batches(struct visitor *v, const struct history *h, struct kp_produce_request request,
                             const struct produced *batches, struct produce_call *calls, uint32_t n)
{
    struct kp_produce_request_partition_produce_data part = {.index = h->partition};
    struct kp_produce_request_topic_produce_data topic = {
        .name = kp_str_of(h->topic), .partition_data = &part, .partition_data_n = 1};
    uint32_t sent = 0;
    request.topic_data = &topic;
    request.topic_data_n = 1;
    visitor_connect(v);
    timer_init(&v->timer, on_timeout);
    timer_set(v->c->people, &v->timer, reactor_now(v->c->people) + patience_ms(v) * MS);
    do {
        struct produce_call *call = &calls[sent];
        part.records.p = batches[sent].batch->buf;
        part.records.n = (int32_t)batches[sent].batch->len;
        *call = (struct produce_call){.ask = {.done = on_response,
                                              .resp = &call->response,
                                              .api = KEY_PRODUCE,
                                              .version = 12,
                                              .into = &v->arena}};
        ask_send(&v->link, &call->ask, &request);
        if (++sent < n)
            fiber_sleep(run_skewed(v->c->r, 0, 30000) * 1000);
    } while (sent < n && !calls[sent - 1].over);
    for (struct produce_call *call = calls; call < calls + sent; call++) {
        call->waiter = fiber_current();
        fiber_park_until(&call->over);
    }
    timer_cancel(v->c->people, &v->timer);
    return sent;
}

static void acknowledged(struct history *h, const struct produced *p)
{
    struct totals *sum = h->c->r->sum;
    history_tell(h, p->offset, batch_crc(p->batch->buf));
    h->acks++;
    sum->batches_acked++;
    sum->records_acked += (uint64_t)p->batch->count;
    sum->bytes_acked += p->batch->len;
}

uint32_t visitor_produce_all(struct visitor *v, struct history *h, int16_t acks, const char *txn_id,
                             struct produced *batches, uint32_t n)
{
    struct kp_produce_request request = {.transactional_id = kp_str_of(txn_id), .acks = acks};
    struct produce_call calls[CLUSTER_IN_FLIGHT];
    int32_t epoch = h->leader_epoch, named_leader = 0;
    uint32_t losses = h->cache.losses;
    bool failed = false;
    request.timeout_ms = v->timeout_ms ? v->timeout_ms : run_chance(v->c->r, 1, 2) ? CLUSTER_TIMEOUT_MS : 100;
    n = send_batches(v, h, request, batches, calls, n);
    for (uint32_t i = 0; i < n; i++) {
        struct produced *p = &batches[i];
        if (calls[i].ask.err == -EBADMSG)
            run_fail(v->c->r, "node %d's response to a Produce cannot be read", v->node);
        p->error = KERR_NETWORK_EXCEPTION;
        if (!calls[i].ask.err) {
            const struct kp_produce_response_partition_produce_response *in =
                calls[i].response.responses[0].partition_responses;
            p->error = in->error_code;
            p->offset = in->base_offset;
            named_leader = in->current_leader.leader_id;
        }
        // It does not know yet that it was deposed, nor of the batches since.
        if (p->error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
            (v->node != h->leader || epoch != h->leader_epoch || losses != h->cache.losses))
            p->error = KERR_NOT_LEADER_OR_FOLLOWER;
        if (!p->error && acks < 0 && losses == h->cache.losses)
            acknowledged(h, p);
        // The original cannot be compared, so a real producer would store it again in a new epoch. This one goes on.
        if (p->error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
            tiering_may_be_remote(v->c->r->tiering, h->topic, h->partition, batch_crc(p->batch->buf))) {
            p->error = 0;
            p->offset = 0;
        }
        failed |= p->error != 0;
        ask_free(&calls[i].ask);
    }
    if (failed && named_leader > 0 && run_chance(v->c->r, 2, 3))
        visitor_move_to(v, named_leader);
    else if (failed)
        visitor_move_on(v);
    return n;
}

int16_t visitor_produce(struct visitor *v, struct history *h, int16_t acks, const char *txn_id)
{
    struct produced p = {.batch = &v->batch};
    (void)visitor_produce_all(v, h, acks, txn_id, &p, 1);
    return p.error;
}

bool clients_may_retry(const struct cluster *c, int16_t error)
{
    return error == KERR_NETWORK_EXCEPTION || error == KERR_NOT_LEADER_OR_FOLLOWER ||
           error == KERR_REQUEST_TIMED_OUT || error == KERR_NOT_ENOUGH_REPLICAS ||
           error == KERR_UNKNOWN_TOPIC_OR_PARTITION || (error == KERR_KAFKA_STORAGE_ERROR && c->disks_failed);
}

static void write_on(struct history *h, int16_t acks)
{
    struct cluster *c = h->c;
    struct stamp stamp = {.writer = c->writers++};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    struct visitor v;
    bool idempotent = acks < 0 && !h->unclean;
    uint32_t losses = 0;
    if (idempotent)
        o = (struct batch_options){.producer_id = CLUSTER_PRODUCER_IDS + stamp.writer, .leader_epoch = -1};
    visitor_init(&v, c);
    while (!c->ending) {
        stamp.number++;
        if (idempotent)
            (void)caching_renews(h, &losses, &o);
        int32_t records = visitor_fill(&v, stamp, &o);
        int16_t error;
        while ((error = visitor_produce(&v, h, acks, NULL)) && !c->ending) {
            if (!clients_may_retry(c, error))
                HISTORY_FAIL(h, "writer %u is told %s", stamp.writer, kerr_name(error));
            if (idempotent && caching_renews(h, &losses, &o))
                records = visitor_fill(&v, stamp, &o);
        }
        o.base_sequence += idempotent ? records : 0;
        if (acks > 0 || h->acks >= CLUSTER_CALM_ACKS)
            visitor_pause(&v);
    }
    visitor_end(&v);
    c->clients--;
}

static void careful_writer(void *arg)
{
    write_on(arg, -1);
}

// What it leaves on a leader that was cut off has to go again.
static void hasty_writer(void *arg)
{
    write_on(arg, 1);
}

static void rusher(void *arg)
{
    struct cluster *c = arg;
    struct visitor v;
    visitor_init(&v, c);
    for (v.node = c->parts->leader; c->rush; fiber_sleep(run_below(c->r, 3 * MS))) {
        (void)visitor_fill(&v, (struct stamp){0}, &BATCH_OPTIONS_DEFAULT);
        (void)visitor_produce(&v, c->parts, 1, NULL);
    }
    visitor_end(&v);
    c->clients--;
}

void clients_rush(struct cluster *c)
{
    c->rush = true;
    for (int i = 0; i < RUSHERS; i++)
        clients_spawn(c, rusher, c);
}

// ---- readers ----------------------------------------------------------------------------------------------------------------
static int64_t read_once(struct visitor *v, struct history *h, int64_t offset)
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic topic = {
        .topic = kp_str_of(h->topic), .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request request;
    struct kp_fetch_response m;
    struct batch_info b;
    kp_fetch_request_init(&request);
    kp_fetch_request_fetch_partition_init(&part);
    part.partition = h->partition;
    part.fetch_offset = offset;
    part.partition_max_bytes = 20000;
    request.topics = &topic;
    request.topics_n = request.min_bytes = 1;
    request.max_wait_ms = 200;
    request.rack_id = KP_STR_LIT("r2");
    if (!visitor_ask(v, KEY_FETCH, 12, &request, &m))
        return offset;
    if (!kp_str_eq(m.responses[0].topic, topic.topic))
        HISTORY_FAIL(h, "node %d responds with another topic's name", v->node);
    const struct kp_fetch_response_partition_data *in = m.responses[0].partitions;
    for (int32_t at = 0;
         at < in->records.n && !batch_parse(in->records.p + at, (size_t)(in->records.n - at), &b);
         at += (int32_t)b.size) {
        if (!batch_info_holds(&b, offset) || b.base_offset >= in->high_watermark)
            HISTORY_FAIL(h, "node %d answers offset %lld with %lld", v->node, (long long)offset,
                         (long long)b.base_offset);
        if (!caching_is_lost(h, b.leader_epoch, b.base_offset))
            history_tell(h, b.base_offset, b.crc);
        offset = batch_info_last_offset(&b) + 1;
        v->c->r->sum->batches_read++;
    }
    if (in->preferred_read_replica >= 0)
        visitor_move_to(v, in->preferred_read_replica);
    else if (in->error_code || run_chance(v->c->r, 1, 20))
        visitor_move_on(v);
    return offset;
}

// A leader of the newest epoch names no end below one that was committed before (KIP-207).
static void ask_end(struct visitor *v, struct history *h)
{
    int64_t committed = h->committed;
    uint32_t losses = h->cache.losses;
    struct kp_list_offsets_request_list_offsets_partition part = {
        .partition_index = h->partition, .current_leader_epoch = h->leader_epoch, .timestamp = -1};
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = kp_str_of(h->topic), .partitions = &part, .partitions_n = 1};
    struct kp_list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_n = 1};
    struct kp_list_offsets_response m;
    if (visitor_ask(v, KEY_LIST_OFFSETS, 7, &request, &m) && !m.topics[0].partitions[0].error_code &&
        !h->unclean && losses == h->cache.losses && m.topics[0].partitions[0].offset < committed)
        HISTORY_FAIL(h, "node %d says that it ends below %lld", v->node, (long long)committed);
}

static void reader(void *arg)
{
    struct history *h = arg;
    struct visitor v;
    visitor_init(&v, h->c);
    for (int64_t offset = 0; !h->c->ending; visitor_pause(&v)) {
        offset -= run_chance(h->c->r, 1, 10) ? run_below(h->c->r, 100) : 0;
        offset = read_once(&v, h, SL_MAX(offset, h->deleted));
        if (run_chance(h->c->r, 1, 4))
            ask_end(&v, h);
    }
    visitor_end(&v);
    h->c->clients--;
}

// ---- all of them ------------------------------------------------------------------------------------------------------------
void clients_attend(struct history *h)
{
    if (cluster_is_backdrop(h->c->r)) { // it only has to show when the cluster takes writes
        clients_spawn(h->c, careful_writer, h);
        return;
    }
    bool pipelines = !h->unclean && cluster_has(h->c, WITHOUT_PIPELINING) && run_chance(h->c->r, 3, 4);
    // Retention does not wait for batches that a producer may send again.
    pipelines &= !h->c->r->tiering || h < h->c->parts + CLUSTER_PARTS;
    clients_spawn(h->c, pipelines ? producer_work : careful_writer, h);
    clients_spawn(h->c, run_chance(h->c->r, 1, 3) ? careful_writer : hasty_writer, h);
    clients_spawn(h->c, reader, h);
}

void clients_init(struct cluster *c)
{
    struct sim_process *p = sim_process_create(c->r->w, NULL);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(g);
    sim_attach(p, g);
    c->people = reactor_group_get(g, 0);
}

void clients_start(struct cluster *c)
{
    clients_init(c);
    clients_spawn(c, operator_work, c);
}
