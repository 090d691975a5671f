// See scene.h.
#include "tests/sim/tier/scene.h"

#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

enum { VALUE_BYTES = 250, INTERVAL_MS = 30, ROUNDS = 15, TIMEOUT_MS = 300 };

void scene_init(struct stage *s)
{
    struct run *r = s->r;
    r->k.segment_bytes = SCENE_SEGMENT_BYTES;
    r->tiering = tiering_create(r, SCENE_BATCH_BYTES, true);
    r->tiering->interval_ms = INTERVAL_MS;
    r->tiering->delete_delay_ms = 1;
    if (r->verbose)
        machines_say_logs(&s->c);
}

struct ledger *scene_ledger(struct stage *s)
{
    STAGE_AWAIT(s, ledger_find(s->r->tiering, "t", 0), "there is no topic t");
    return ledger_find(s->r->tiering, "t", 0);
}

static const struct replica_view *view(struct stage *s, int32_t node)
{
    const struct ledger *l = scene_ledger(s);
    ledgers_look(l->t);
    return ledger_replica(l, node);
}

struct ledger *scene_begin(struct stage *s, const char *replicas)
{
    if (!s->r->tiering)
        scene_init(s);
    stage_up(s, s->c.standalone ? "1" : "4123");
    if (!stage_create_at(s, "1", "t", replicas, "1"))
        run_fail(s->r, "t is not created");
    stage_set_config(s, "t", "internal.segment.bytes", "1024");
    stage_set_config(s, "t", "remote.storage.enable", "true");
    for (const char *id = replicas; *id; id++)
        STAGE_AWAIT(
            s, inside_metadata_offset(stage_node(s, *id - '0')) >= stage_image(s)->offset || s->c.standalone,
            "node %c does not get the topic's settings", *id);
    int32_t leader = *replicas - '0';
    STAGE_AWAIT(s, view(s, leader) && view(s, leader)->tiered, "the leader does not begin tiering");
    return scene_ledger(s);
}

struct log_ends scene_ends(struct stage *s, int32_t node)
{
    STAGE_AWAIT(s, view(s, node), "node %d has no replica", node);
    return view(s, node)->ends;
}

void scene_rounds(struct stage *s)
{
    stage_pass(s, MS * ROUNDS * INTERVAL_MS);
}

// ---- writing ----------------------------------------------------------------------------------------------------------------
static void note(struct stage *s, uint8_t *batch, size_t size, int64_t offset)
{
    struct batch_info b;
    batch_set_base_offset(batch, offset);
    SL_ASSERT(!batch_parse(batch, size, &b) && (size == SCENE_BATCH_BYTES || b.record_count > 1));
    ledgers_look(s->r->tiering);
    (void)ledger_note(scene_ledger(s), batch, &b);
    s->r->sum->batches_acked++;
}

static int64_t try_put(struct stage *s, const struct batch_options *o, int16_t acks, uint32_t records)
{
    struct batch_builder b = {0};
    uint8_t value[VALUE_BYTES] = {0};
    const uint8_t *batch = NULL;
    size_t size = 0;
    bool plain = o->producer_id < 0;
    if (plain)
        sl_rand_bytes(s->r->rng, value, sizeof(value));
    // Before every node's clock, so that no record is too young for retention.
    int64_t ms = plain ? sim_wall_ms(s->r->w) - 3600 * 1000 : 1;
    size_t bytes = records > 1 ? VALUE_BYTES / records / 2 : VALUE_BYTES;
    for (uint32_t i = 0; i < records; i++)
        SL_ASSERT(!batch_builder_append(&b, ms, RECORD_NULL, record_bytes_make(value, bytes), NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, o, NULL, &batch, &size));
    struct kp_produce_request_partition_produce_data part = {.records = {.p = b.buf, .n = (int32_t)size}};
    struct kp_produce_request_topic_produce_data topic = {
        .name = KP_STR_LIT("t"), .partition_data = &part, .partition_data_n = 1};
    struct kp_produce_request request = {.transactional_id =
                                             o->transactional ? KP_STR_LIT("txn") : KP_STR_NULL,
                                         .acks = acks,
                                         .timeout_ms = TIMEOUT_MS,
                                         .topic_data = &topic,
                                         .topic_data_n = 1};
    struct kp_produce_response m;
    int64_t offset = -1;
    const struct kp_produce_response_partition_produce_response *in =
        stage_ask(s, stage_leader(s, "t"), KEY_PRODUCE, 12, &request, &m) ? m.responses[0].partition_responses
                                                                          : NULL;
    if (in && in->error_code == KERR_DUPLICATE_SEQUENCE_NUMBER)
        run_fail(s->r, "a batch is acknowledged without an offset");
    if (in && !in->error_code)
        offset = in->base_offset;
    if (offset >= 0 && acks < 0)
        note(s, b.buf, size, offset);
    batch_builder_destroy(&b);
    return offset;
}

int64_t scene_try_put(struct stage *s, const struct batch_options *o, int16_t acks)
{
    return try_put(s, o, acks, 1);
}

int64_t scene_put_pair(struct stage *s)
{
    int64_t offset = -1;
    STAGE_AWAIT(s, (offset = try_put(s, &BATCH_OPTIONS_DEFAULT, -1, 2)) >= 0, "t takes no writes");
    return offset;
}

int64_t scene_put(struct stage *s, const struct batch_options *o)
{
    int64_t offset = -1;
    STAGE_AWAIT(s, (offset = scene_try_put(s, o, -1)) >= 0, "t takes no writes");
    return offset;
}

void scene_fill(struct stage *s, uint32_t records)
{
    while (records--)
        (void)scene_put(s, &BATCH_OPTIONS_DEFAULT);
}

void scene_await_trim(struct stage *s, const char *nodes, int64_t local_start)
{
    for (; *nodes; nodes++)
        STAGE_AWAIT(s, scene_ends(s, *nodes - '0').local_start >= local_start,
                    "node %c keeps local records below %lld", *nodes, (long long)local_start);
}

// ---- the operator -----------------------------------------------------------------------------------------------------------
void scene_delete_records(struct stage *s, int64_t offset)
{
    struct kp_delete_records_request_delete_records_partition part = {.offset = offset};
    struct kp_delete_records_request_delete_records_topic topic = {KP_STR_LIT("t"), &part, 1};
    struct kp_delete_records_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = TIMEOUT_MS};
    struct kp_delete_records_response m;
    tiering_records_deleted(s->r->tiering, "t", 0, offset);
    STAGE_AWAIT(s,
                stage_ask(s, stage_leader(s, "t"), KEY_DELETE_RECORDS, 2, &request, &m) &&
                    !m.topics[0].partitions[0].error_code,
                "records are not deleted");
}

void scene_delete_topic(struct stage *s)
{
    struct kp_str name = KP_STR_LIT("t");
    struct kp_delete_topics_request request = {.topic_names = &name, .topic_names_n = 1, .timeout_ms = 2000};
    struct kp_delete_topics_response m;
    if (!stage_ask(s, 1, KEY_DELETE_TOPICS, 5, &request, &m) || m.responses[0].error_code)
        run_fail(s->r, "t is not deleted");
}

static bool elect(struct stage *s, int32_t node)
{
    int32_t partition = 0;
    struct kp_elect_leaders_request_topic_partitions topic = {KP_STR_LIT("t"), &partition, 1};
    struct kp_elect_leaders_request request = {
        .election_type = 1, .topic_partitions = &topic, .topic_partitions_n = 1, .timeout_ms = TIMEOUT_MS};
    struct kp_elect_leaders_response m;
    if (stage_leader(s, "t") < 0)
        (void)stage_ask(s, node, KEY_ELECT_LEADERS, 2, &request, &m);
    return stage_leader(s, "t") == node;
}

void scene_elect(struct stage *s, int32_t node)
{
    STAGE_AWAIT(s, elect(s, node), "node %d is not elected", node);
}

// ---- reading ----------------------------------------------------------------------------------------------------------------
struct visit {
    struct ledger *l;
    int32_t node;
    int64_t offset; // -1: all
    int16_t error;
    bool over;
};

static void visit_fiber(void *arg)
{
    struct visit *v = arg;
    struct caller c;
    caller_init(&c, v->l->t);
    if (v->offset < 0)
        audit_partition(&c, v->l, v->node);
    else
        v->error = audit_offset(&c, v->l, v->node, v->offset);
    caller_end(&c);
    v->over = true;
}

int16_t scene_read(struct stage *s, int32_t node, int64_t offset)
{
    struct visit v = {.l = scene_ledger(s), .node = node, .offset = offset};
    tiering_spawn(v.l->t, visit_fiber, &v);
    while (!v.over)
        stage_pass(s, 20 * MS);
    return v.error;
}

void scene_audit(struct stage *s, int32_t node)
{
    (void)scene_read(s, node, -1);
    ledgers_check_again(s->r->tiering);
}

struct object *scene_object(struct stage *s, enum object_kind kind, uint32_t index)
{
    const struct objects *store = &s->r->tiering->store;
    for (struct object *o = store->v; o < store->v + store->n; o++)
        if (o->kind == kind && !index--)
            return o;
    return NULL;
}
