// The operator of a simulated cluster, who goes on whatever its troubles are; see cluster.h.
#include "tests/sim/cluster/cluster.h"

#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/incremental_alter_configs_request.h"
#include "proto/gen/incremental_alter_configs_response.h"
#include "proto/gen/keys.h"

static void create(struct visitor *v, const struct history *h)
{
    struct run *r = v->c->r;
    struct kp_create_topics_request_creatable_topic_config configs[] = {
        {KP_STR_LIT("min.insync.replicas"), kp_str_of(run_chance(r, 1, 2) ? "1" : "2")},
        {KP_STR_LIT("internal.segment.bytes"), KP_STR_LIT("16384")},
        {KP_STR_LIT("unclean.leader.election.enable"), kp_str_of(h->unclean ? "true" : "false")}};
    struct kp_create_topics_request_creatable_topic topic = {.name = kp_str_of(h->topic),
                                                             .num_partitions = CLUSTER_PARTS,
                                                             .replication_factor =
                                                                 run_chance(r, 1, 4) ? 2 : 3,
                                                             .configs = configs,
                                                             .configs_n = SL_ARRAY_LEN(configs)};
    struct kp_create_topics_request request = {
        .topics = &topic, .topics_n = 1, .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct kp_create_topics_response m;
    if (visitor_ask(v, KEY_CREATE_TOPICS, 7, &request, &m) && m.topics[0].error_code) {
        run_say(r, "  %s is not created: %s", h->topic, kerr_name(m.topics[0].error_code));
        visitor_move_on(v);
    }
}

static void reassign(struct visitor *v, const char *name, int32_t partition)
{
    struct cluster *c = v->c;
    int32_t to[3], first = (int32_t)run_below(c->r, c->n);
    for (int32_t i = 0; i < 3; i++)
        to[i] = (first + i) % (int32_t)c->n + 1;
    struct kp_alter_partition_reassignments_request_reassignable_partition part = {
        .partition_index = partition, .replicas = to, .replicas_n = run_chance(c->r, 1, 3) ? 2 : 3};
    struct kp_alter_partition_reassignments_request_reassignable_topic topic = {
        .name = kp_str_of(name), .partitions = &part, .partitions_n = 1};
    struct kp_alter_partition_reassignments_request request = {.timeout_ms = CLUSTER_TIMEOUT_MS,
                                                               .allow_replication_factor_change = true,
                                                               .topics = &topic,
                                                               .topics_n = 1};
    struct kp_alter_partition_reassignments_response m;
    if (run_chance(c->r, 1, 6)) {
        part.replicas_n = -1;
        run_say(c->r, "%s-%d is to stay where it was", name, partition);
    } else {
        run_say(c->r, "%s-%d is to move to %d nodes from %d on", name, partition, part.replicas_n, to[0]);
    }
    (void)visitor_ask(v, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &m);
}

static void delete_records(struct visitor *v, struct history *h)
{
    h->deleted = SL_MAX(h->deleted, h->committed - (int64_t)run_skewed(v->c->r, 0, 200));
    struct kp_delete_records_request_delete_records_partition part = {.partition_index = h->partition,
                                                                      .offset = h->deleted};
    struct kp_delete_records_request_delete_records_topic topic = {
        .name = kp_str_of(h->topic), .partitions = &part, .partitions_n = 1};
    struct kp_delete_records_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = 500};
    struct kp_delete_records_response m;
    run_say(v->c->r, "%s-%d is to start at %lld", h->topic, h->partition, (long long)h->deleted);
    visitor_move_to(v, h->leader);
    v->c->r->sum->trims +=
        visitor_ask(v, KEY_DELETE_RECORDS, 2, &request, &m) && !m.topics[0].partitions[0].error_code;
}

static void change_min_isr(struct visitor *v, const struct history *h)
{
    const char *to = run_chance(v->c->r, 1, 2) ? "1" : "2";
    struct kp_incremental_alter_configs_request_alterable_config config = {
        .name = KP_STR_LIT("min.insync.replicas"), .value = kp_str_of(to)};
    struct kp_incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = META_RES_TOPIC,
        .resource_name = kp_str_of(h->topic),
        .configs = &config,
        .configs_n = 1};
    struct kp_incremental_alter_configs_request request = {.resources = &resource, .resources_n = 1};
    struct kp_incremental_alter_configs_response m;
    run_say(v->c->r, "%s is to have min.insync.replicas=%s", h->topic, to);
    (void)visitor_ask(v, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &request, &m);
}

// A node that was away finds another topic under the name. Nothing is asked of its records; its replicas have to come in sync.
static void make_anew(struct visitor *v)
{
    struct history h = {.c = v->c, .topic = "x"};
    struct kp_str name = kp_str_of(h.topic);
    struct kp_delete_topics_request request = {
        .topic_names = &name, .topic_names_n = 1, .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct kp_delete_topics_response m;
    run_say(v->c->r, "%s is to be deleted and made anew", h.topic);
    v->c->r->sum->deletes += visitor_ask(v, KEY_DELETE_TOPICS, 5, &request, &m) && !m.responses[0].error_code;
    create(v, &h);
    (void)visitor_fill(v, (struct stamp){0}, &BATCH_OPTIONS_DEFAULT);
    for (uint32_t tries = v->c->n; tries && visitor_produce(v, &h, 1, NULL);)
        tries--;
}

static void act(struct visitor *v, bool moves)
{
    struct cluster *c = v->c;
    struct history *h = &c->parts[run_below(c->r, SL_ARRAY_LEN(c->parts))];
    uint32_t what = run_below(c->r, 12);
    if (what < 5 && moves)
        reassign(v, h->topic, h->partition);
    else if (what == 5 && moves)
        reassign(v, h->partition ? "__consumer_offsets" : "__transaction_state", 0);
    else if (what == 6)
        change_min_isr(v, h);
    else if (what > 8 && c->remakes)
        make_anew(v);
    else if (h >= c->parts + CLUSTER_PARTS && !h->unclean && h->leader > 0)
        delete_records(v, h);
}

void operator_work(void *arg)
{
    struct cluster *c = arg;
    struct run *r = c->r;
    struct visitor v;
    visitor_init(&v, c);
    cluster_each_part(h, c)
    {
        while (!h->replicas)
            create(&v, h);
        clients_attend(h);
    }
    for (uint32_t n = run_below(r, 3); n; n--)
        clients_spawn(c, txns_writer, c);
    if (run_chance(r, 1, 2))
        clients_spawn(c, groups_client, c);
    c->created = true;
    for (bool moves = run_chance(r, 2, 3); !c->ending; fiber_sleep(run_below(r, 600) * MS))
        if (!c->hushed)
            act(&v, moves);
    visitor_end(&v);
    c->clients--;
}
