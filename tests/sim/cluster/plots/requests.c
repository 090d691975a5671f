// The clients and the operator of a plot; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include <stdio.h>

#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"
#include "tests/sim/cluster/setting.h"

enum { ANSWER_MS = 3000, PRODUCE_MS = 100 };

// One request on a connection of its own.
struct stage_call {
    struct stage *s;
    int32_t node;
    int16_t api, version;
    const void *request;
    void *response;
    int rc;
    bool over;
};

static void call_fiber(void *arg)
{
    struct stage_call *c = arg;
    struct link link;
    struct ask a;
    char host[32];
    snprintf(host, sizeof(host), "10.0.0.%d", c->node);
    link_open(&link, c->s->c.people, "plot", host, CLUSTER_PORT);
    c->rc = ask_into(&link, &a, c->api, c->version, c->request, c->response, &c->s->arena, ANSWER_MS);
    run_say(c->s->r, "  node %d, API %d: %s", c->node, c->api, c->rc ? strerror(-c->rc) : "answered");
    ask_free(&a);
    link_end(&link);
    c->over = true;
}

static void call_begin(struct stage_call *c)
{
    SL_ASSERT(fiber_spawn(c->s->c.people, call_fiber, c, 0));
    io_doorbell(NULL, reactor_io(c->s->c.people));
}

static bool call_is_over(void *arg)
{
    return ((struct stage_call *)arg)->over;
}

bool stage_await_answer(struct stage_call *c)
{
    SL_ASSERT(sim_run(c->s->r->w, 2 * MS * ANSWER_MS, call_is_over, c));
    return !c->rc;
}

struct stage_call *stage_begin_ask(struct stage *s, int32_t node, int16_t api, int16_t version,
                                   const void *request, void *response)
{
    struct stage_call *c = arena_alloc(&s->arena, sizeof(*c));
    *c = (struct stage_call){
        .s = s, .node = node, .api = api, .version = version, .request = request, .response = response};
    call_begin(c);
    return c;
}

bool stage_ask(struct stage *s, int32_t node, int16_t api, int16_t version, const void *request,
               void *response)
{
    return node >= 0 && stage_await_answer(stage_begin_ask(s, node, api, version, request, response));
}

// ---- the operator -----------------------------------------------------------------------------------------------------------
static int32_t parse_ids(const char *digits, int32_t out[CLUSTER_NODES])
{
    int32_t n = 0;
    for (; digits[n]; n++)
        out[n] = digits[n] - '0';
    return n;
}

uint32_t stage_create_at(struct stage *s, const char *nodes, const char *topic, const char *replicas,
                         const char *min_isr)
{
    int32_t ids[CLUSTER_NODES];
    struct kp_create_topics_request_creatable_replica_assignment on = {
        .broker_ids = ids, .broker_ids_n = parse_ids(replicas, ids)};
    struct kp_create_topics_request_creatable_topic_config config = {KP_STR_LIT("min.insync.replicas"),
                                                                     kp_str_of(min_isr)};
    struct kp_create_topics_request_creatable_topic t = {.name = kp_str_of(topic),
                                                         .num_partitions = -1,
                                                         .replication_factor = -1,
                                                         .assignments = &on,
                                                         .assignments_n = 1,
                                                         .configs = &config,
                                                         .configs_n = 1};
    struct kp_create_topics_request request = {.topics = &t, .topics_n = 1, .timeout_ms = ANSWER_MS};
    struct kp_create_topics_response m[CLUSTER_NODES];
    struct stage_call calls[CLUSTER_NODES];
    uint32_t n = 0, created = 0;
    for (; nodes[n]; n++) {
        calls[n] = (struct stage_call){.s = s,
                                       .node = nodes[n] - '0',
                                       .api = KEY_CREATE_TOPICS,
                                       .version = 7,
                                       .request = &request,
                                       .response = &m[n]};
        call_begin(&calls[n]);
    }
    while (n--)
        created += stage_await_answer(&calls[n]) && !m[n].topics[0].error_code;
    return created;
}

void stage_create(struct stage *s, const char *topic, const char *replicas, const char *min_isr)
{
    if (!stage_create_at(s, "1", topic, replicas, min_isr))
        run_fail(s->r, "%s is not created", topic);
    stage_write(s, topic);
}

void stage_set_config(struct stage *s, const char *topic, const char *key, const char *value)
{
    struct setting_change c;
    setting_change_init(&c, topic, key, value);
    run_say(s->r, "%s gets %s=%s", topic, key, value);
    if (!stage_ask(s, stage_controller(s), KEY_INCREMENTAL_ALTER_CONFIGS, 1, &c.request, &c.response) ||
        c.response.responses[0].error_code)
        run_fail(s->r, "%s is not altered", topic);
}

void stage_set_min_isr(struct stage *s, const char *topic, const char *min_isr)
{
    stage_set_config(s, topic, "min.insync.replicas", min_isr);
}

void stage_move(struct stage *s, const char *topic, const char *replicas)
{
    int32_t ids[CLUSTER_NODES];
    struct kp_alter_partition_reassignments_request_reassignable_partition part = {
        .replicas = ids, .replicas_n = parse_ids(replicas, ids)};
    struct kp_alter_partition_reassignments_request_reassignable_topic t = {
        .name = kp_str_of(topic), .partitions = &part, .partitions_n = 1};
    struct kp_alter_partition_reassignments_request request = {
        .timeout_ms = ANSWER_MS, .allow_replication_factor_change = true, .topics = &t, .topics_n = 1};
    struct kp_alter_partition_reassignments_response m;
    run_say(s->r, "%s is to move to {%s}", topic, replicas);
    if (!stage_ask(s, STAGE_CONTROLLER, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &m) || m.error_code ||
        m.responses[0].partitions[0].error_code)
        run_fail(s->r, "%s is not moved", topic);
}

// ---- records ----------------------------------------------------------------------------------------------------------------
int32_t stage_leader(struct stage *s, const char *topic)
{
    int32_t id = stage_partition(s, topic)->leader;
    const struct meta_broker *b = meta_find_broker(stage_image(s), id);
    return b ? strrchr(b->endpoints->host, '.')[1] - '0' : -1;
}

struct write {
    struct stage_call call;
    struct kp_produce_request_partition_produce_data part;
    struct kp_produce_request_topic_produce_data topic;
    struct kp_produce_request request;
    struct kp_produce_response response;
};

// It lives in the stage's arena.
static struct write *write_begin(struct stage *s, int32_t node, const char *topic, int16_t acks)
{
    struct write *w = arena_zalloc(&s->arena, sizeof(*w));
    struct batch_builder b = {0};
    const uint8_t *batch = NULL;
    size_t size = 0;
    uint64_t value = sl_rand_u64(s->r->rng);
    SL_ASSERT(!batch_builder_append(&b, sim_wall_ms(s->r->w), RECORD_NULL,
                                    record_bytes_make(&value, sizeof(value)), NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, &BATCH_OPTIONS_DEFAULT, NULL, &batch, &size));
    w->part.records.p = memcpy(arena_alloc(&s->arena, size), batch, size);
    w->part.records.n = (int32_t)size;
    batch_builder_destroy(&b);
    w->topic = (struct kp_produce_request_topic_produce_data){
        .name = kp_str_of(topic), .partition_data = &w->part, .partition_data_n = 1};
    w->request = (struct kp_produce_request){.transactional_id = KP_STR_NULL,
                                             .acks = acks,
                                             .timeout_ms = PRODUCE_MS,
                                             .topic_data = &w->topic,
                                             .topic_data_n = 1};
    w->call = (struct stage_call){.s = s,
                                  .node = node,
                                  .api = KEY_PRODUCE,
                                  .version = 12,
                                  .request = &w->request,
                                  .response = &w->response};
    call_begin(&w->call);
    return w;
}

void stage_begin_write(struct stage *s, const char *topic)
{
    (void)write_begin(s, stage_leader(s, topic), topic, -1);
}

bool stage_try_write_at(struct stage *s, int32_t node, const char *topic, int16_t acks)
{
    struct write *w = node < 0 ? NULL : write_begin(s, node, topic, acks);
    bool done =
        w && stage_await_answer(&w->call) && !w->response.responses[0].partition_responses[0].error_code;
    if (done && acks < 0) {
        SL_ASSERT(s->acks_n < STAGE_ACKS);
        s->acks[s->acks_n++] = (struct stage_ack){
            topic, w->response.responses[0].partition_responses[0].base_offset, batch_crc(w->part.records.p)};
        s->r->sum->batches_acked++;
        s->r->sum->records_acked++;
    }
    return done;
}

bool stage_try_write(struct stage *s, const char *topic, int16_t acks)
{
    return stage_try_write_at(s, stage_leader(s, topic), topic, acks);
}

void stage_write(struct stage *s, const char *topic)
{
    STAGE_AWAIT(s, stage_try_write(s, topic, -1), "%s takes no writes; its leader is %d", topic,
                stage_leader(s, topic));
}

void stage_outrun(struct stage *s, const char *topic)
{
    stage_cut(s, 1, "2", true);
    STAGE_AWAIT(s, stage_try_write(s, topic, 1), "%s takes no writes with acks=1", topic);
}

// The CRC of the batch at that offset; -1: the node serves no sound one.
static int64_t served_crc(struct stage *s, int32_t node, const char *topic, int64_t offset)
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic t = {
        .topic = kp_str_of(topic), .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request request;
    struct kp_fetch_response m;
    struct batch_info b;
    kp_fetch_request_init(&request);
    kp_fetch_request_fetch_partition_init(&part);
    part.fetch_offset = offset;
    part.partition_max_bytes = request.topics_n = request.min_bytes = 1;
    request.max_wait_ms = PRODUCE_MS;
    request.topics = &t;
    if (!stage_ask(s, node, KEY_FETCH, 12, &request, &m))
        return -1;
    const struct kp_fetch_response_partition_data *in = m.responses[0].partitions;
    s->r->sum->batches_read++;
    if (in->records.n <= 0 || batch_parse(in->records.p, (size_t)in->records.n, &b) ||
        !batch_crc_ok(in->records.p))
        return -1;
    return b.crc;
}

static bool is_served(struct stage *s, int32_t node, const struct stage_ack *a)
{
    return served_crc(s, node, a->topic, a->offset) == a->crc;
}

void stage_compare(struct stage *s, const char *topic, int32_t a, int32_t b)
{
    STAGE_AWAIT(s,
                stage_ends(s, a, topic).high_watermark == stage_ends(s, b, topic).appended_end &&
                    stage_ends(s, b, topic).high_watermark == stage_ends(s, a, topic).appended_end,
                "nodes %d and %d do not reach the same end of %s", a, b, topic);
    for (int64_t offset = 0; offset < stage_ends(s, a, topic).high_watermark; offset++) {
        int64_t crc = served_crc(s, a, topic, offset);
        if (crc < 0 || crc != served_crc(s, b, topic, offset))
            run_fail(s->r, "nodes %d and %d differ at offset %lld of %s", a, b, (long long)offset, topic);
    }
}

void stage_verify_reads(struct stage *s, const char *topic)
{
    for (const struct stage_ack *a = s->acks; a < s->acks + s->acks_n; a++)
        if (!strcmp(a->topic, topic) && !is_served(s, stage_leader(s, topic), a))
            run_fail(s->r, "%s has lost the record that was acknowledged at offset %lld", topic,
                     (long long)a->offset);
}

bool stage_serves_all(struct stage *s, int32_t node, const char *topic)
{
    for (const struct stage_ack *a = s->acks; a < s->acks + s->acks_n; a++)
        if (!strcmp(a->topic, topic) && !is_served(s, node, a))
            return false;
    return true;
}

void stage_verify(struct stage *s, const char *topic)
{
    stage_write(s, topic);
    stage_verify_reads(s, topic);
}

void stage_fail_over(struct stage *s, const char *topic)
{
    stage_kill(s, 1);
    STAGE_AWAIT(s, stage_leader(s, topic) != 1, "a dead node goes on leading %s", topic);
    stage_cut(s, 1, "24", false);
    stage_up(s, "1");
    stage_verify(s, topic);
}
