// See plain.h.
#include "tests/sim/cluster/latency/plain.h"

#include <stdio.h>

#include "proto/gen/keys.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

enum { TIMEOUT_MS = 30000, PAUSE_MS = 200 };

static struct producer {
    const char *topic;
    int16_t acks, version;
    bool tolerates_hand_over;
    struct trial *t;
    bool running, stops;
    int64_t written, failed;
    struct visitor v;
    struct link_call call;
    struct link_request bytes;
} producers[] = {{"acks-all", -1, 12, true}, {"acks-1", 1, 8, true}, {"acks-0", 0, 12}, {"kafkajs", -1, 7}};

static const struct meta_partition *partition_of(const struct producer *p)
{
    return meta_find_topic(cluster_image(&p->t->c), p->topic, strlen(p->topic))->partitions;
}

static void sent(struct link_call *c, int rc, const uint8_t *body, uint32_t n)
{
    struct producer *p = SL_CONTAINER_OF(c, struct producer, call);
    p->written += !rc;
    p->failed += rc != 0;
}

static void send_without_acks(struct producer *p, const struct kp_produce_request *request)
{
    char host[32];
    (void)snprintf(host, sizeof(host), "10.0.0.%d", p->v.node);
    if (!p->v.link.r)
        link_open(&p->v.link, p->t->c.people, "sim", host, CLUSTER_PORT);
    link_encode(&p->v.link, &p->call, &p->bytes, KEY_PRODUCE, p->version, request);
    p->call.no_answer = true;
    p->call.done = sent;
    int64_t before = p->written + p->failed;
    link_send(&p->v.link, &p->call);
    while (p->written + p->failed == before)
        fiber_sleep(10 * MS);
}

static void send_record(struct producer *p, const struct kp_produce_request *request)
{
    struct kp_produce_response m;
    int32_t leader = partition_of(p)->leader;
    if (leader > 0 && leader != p->v.node)
        visitor_move_to(&p->v, leader);
    if (!p->acks)
        send_without_acks(p, request);
    else if (!visitor_ask(&p->v, KEY_PRODUCE, p->version, request, &m) ||
             m.responses->partition_responses->error_code)
        p->failed++;
    else if (m.responses->partition_responses->base_offset != p->written++)
        run_fail(p->t->r, "%s: record %lld of %s has offset %lld", p->t->name, (long long)p->written - 1,
                 p->topic, (long long)m.responses->partition_responses->base_offset);
}

static void run_producer(void *producer)
{
    struct producer *p = producer;
    struct kp_produce_request_partition_produce_data part = {0};
    struct kp_produce_request_topic_produce_data topic = {
        .name = kp_str_of(p->topic), .partition_data = &part, .partition_data_n = 1};
    const struct kp_produce_request request = {.transactional_id = KP_STR_NULL,
                                               .acks = p->acks,
                                               .timeout_ms = TIMEOUT_MS,
                                               .topic_data = &topic,
                                               .topic_data_n = 1};
    size_t size = 0;
    visitor_init(&p->v, &p->t->c);
    p->v.timeout_ms = TIMEOUT_MS;
    (void)trial_create_topic(p->t, &p->v, p->topic, 1);
    SL_ASSERT(!batch_builder_append(&p->v.batch, sim_wall_ms(p->t->r->w), RECORD_NULL, RECORD_NULL, NULL, 0));
    SL_ASSERT(!batch_builder_finish(&p->v.batch, &BATCH_OPTIONS_DEFAULT, NULL, &part.records.p, &size));
    part.records.n = (int32_t)size;
    for (fiber_sleep(SEC); !p->stops; fiber_sleep(run_below(p->t->r, PAUSE_MS) * MS))
        send_record(p, &request);
    p->running = false;
}

void plain_start(struct trial *t)
{
    for (struct producer *p = producers; p < producers + SL_ARRAY_LEN(producers); p++) {
        p->t = t;
        p->running = true;
        clients_spawn(&t->c, run_producer, p);
    }
    trial_pass(t, 4000);
    trial_mark(t);
}

void plain_end(struct trial *t, bool handed_over)
{
    for (struct producer *p = producers; p < producers + SL_ARRAY_LEN(producers); p++) {
        for (p->stops = true; p->running;)
            trial_pass(t, PAUSE_MS);
        trial_pass(t, PAUSE_MS);
        const struct meta_partition *part = partition_of(p);
        bool moves = handed_over && p->tolerates_hand_over;
        if (part->leader_epoch != moves || (p->failed && !moves))
            run_fail(t->r, "%s: %s has had %d changes of leader, and %lld failed requests", t->name, p->topic,
                     part->leader_epoch, (long long)p->failed);
        int64_t end = inside_ends(&t->c.nodes[part->leader - 1], p->topic, 0).appended_end;
        if (!p->written || end != p->written)
            run_fail(t->r, "%s: %s has %lld records of %lld", t->name, p->topic, (long long)end,
                     (long long)p->written);
    }
}
