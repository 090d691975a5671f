// These plots have what the story of a mirror lacks: an authorizer, and a broker of another release. See stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/config/mirror_setting.h"
#include "tools/mirror/acls.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/append_at_response.h"
#include "proto/gen/broker_registration_request.h"
#include "proto/gen/broker_registration_response.h"
#include "proto/gen/create_acls_request.h"
#include "proto/gen/create_acls_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"

enum { OLD_BROKER = 9, TIMEOUT_MS = 1000 };

// With replicas on node 1 and, unless that is 0, on `other`. A Kafka error.
static int16_t create(struct stage *s, const char *topic, int32_t other, bool mirror)
{
    int32_t ids[] = {1, other};
    struct kp_create_topics_request_creatable_replica_assignment on = {.broker_ids = ids,
                                                                       .broker_ids_n = other ? 2 : 1};
    struct kp_create_topics_request_creatable_topic_config config = {KP_STR_LIT(MIRROR_TOPIC_KEY),
                                                                     KP_STR_LIT("old")};
    struct kp_create_topics_request_creatable_topic t = {.name = kp_str_of(topic),
                                                         .num_partitions = -1,
                                                         .replication_factor = -1,
                                                         .assignments = &on,
                                                         .assignments_n = 1,
                                                         .configs = &config,
                                                         .configs_n = mirror};
    struct kp_create_topics_request request = {.topics = &t, .topics_n = 1, .timeout_ms = TIMEOUT_MS};
    struct kp_create_topics_response m;
    SL_ASSERT(stage_ask(s, 1, KEY_CREATE_TOPICS, 7, &request, &m));
    return m.topics->error_code;
}

static struct acl topic_acl(int8_t permission, int8_t operation, int8_t pattern, const char *name)
{
    return (struct acl){.resource = ACL_TOPIC,
                        .pattern = pattern,
                        .operation = operation,
                        .permission = permission,
                        .name = acl_text_of(name),
                        .principal = acl_text_of("User:ANONYMOUS"),
                        .host = ACL_WILDCARD};
}

static void create_acl(struct stage *s, struct acl a)
{
    struct kp_create_acls_request_acl_creation acl = {.resource_type = a.resource,
                                                      .resource_name = {.p = a.name.p, .n = a.name.n},
                                                      .resource_pattern_type = a.pattern,
                                                      .principal = {.p = a.principal.p, .n = a.principal.n},
                                                      .host = {.p = a.host.p, .n = a.host.n},
                                                      .operation = a.operation,
                                                      .permission_type = a.permission};
    struct kp_create_acls_request request = {.creations = &acl, .creations_n = 1};
    struct kp_create_acls_response m;
    SL_ASSERT(stage_ask(s, 1, KEY_CREATE_ACLS, 3, &request, &m) && !m.results->error_code);
}

static void allow(struct stage *s, const char *topic, int8_t operation)
{
    create_acl(s, topic_acl(ACL_ALLOW, operation, ACL_LITERAL, topic));
}

static void start_with_authorizer(struct stage *s)
{
    static const char *const SETTINGS[] = {"authorizer.class.name",
                                           "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                           "allow.everyone.if.no.acl.found", "true", NULL};
    s->settings = SETTINGS;
    s->c.standalone = true;
    stage_up(s, "1");
}

// Takes the first offsets of the mirror. A Kafka error.
static int16_t take_offsets(struct stage *s, const char *topic)
{
    struct kp_append_at_request_batch entry = {.records = {.n = -1}, .skip_to = 10};
    struct kp_append_at_request_partition part = {.batches = &entry, .batches_n = 1};
    struct kp_append_at_request_topic t = {.topic_id = stage_topic(s, topic)->id,
                                           .mirror = KP_STR_LIT("old"),
                                           .partitions = &part,
                                           .partitions_n = 1};
    struct kp_append_at_request request = {.timeout_ms = TIMEOUT_MS, .topics = &t, .topics_n = 1};
    struct kp_append_at_response m;
    SL_ASSERT(stage_ask(s, 1, KEY_APPEND_AT, 0, &request, &m));
    return m.topics->partitions->error_code;
}

// An application has Write on the topic in advance of the promotion, and sends what a copier would.
void plot_mirror_written_by_application(struct stage *s)
{
    start_with_authorizer(s);
    SL_ASSERT(!create(s, "t", 0, true));
    allow(s, "t", ACL_WRITE);
    if (take_offsets(s, "t") != KERR_TOPIC_AUTHORIZATION_FAILED)
        run_fail(s->r, "Write is enough to append to a mirror");
    allow(s, "t", ACL_ALTER_CONFIGS);
    STAGE_AWAIT(s, !take_offsets(s, "t"), "a copier with both rights cannot append");
}

// An operator creates the listed ACLs one by one, after the promotion. The source lets an application write to all but its secrets.
void plot_mirror_acls(struct stage *s)
{
    struct mirror_plan_topic topics[] = {{.name = "namesake", .action = "none"},
                                         {.name = "orders", .action = "promoted"},
                                         {.name = "secret", .action = "promoted"}};
    static const char *const CLOSED[] = {"namesake", "secret", "unrelated"};
    const struct acl source[] = {topic_acl(ACL_ALLOW, ACL_WRITE, ACL_LITERAL, "*"),
                                 topic_acl(ACL_DENY, ACL_ALL, ACL_PREFIXED, "sec")};
    const struct mirror_plan plan = {.topics = topics, .topics_n = SL_ARRAY_LEN(topics)};
    start_with_authorizer(s);
    SL_ASSERT(!create(s, "orders", 0, false));
    for (size_t i = 0; i < SL_ARRAY_LEN(CLOSED); i++) {
        SL_ASSERT(!create(s, CLOSED[i], 0, false));
        stage_write(s, CLOSED[i]);
    }
    allow(s, "*", ACL_DESCRIBE); // from now on everything else needs a grant
    struct mirror_acls list = mirror_acls_select(&plan, source, SL_ARRAY_LEN(source), &s->arena);
    for (uint32_t k = 0; k < list.n; k++) {
        create_acl(s, list.v[k]);
        for (size_t i = 0; i < SL_ARRAY_LEN(CLOSED); i++)
            if (stage_try_write_at(s, 1, CLOSED[i], -1))
                run_fail(s->r, "the first %u of the listed ACLs open topic %s", k + 1, CLOSED[i]);
    }
    stage_write(s, "orders");
}

// It has the features of node 1, but for Sluice's own.
static void register_old_broker(struct stage *s)
{
    const struct meta_broker *b = meta_find_broker(stage_image(s), 1);
    struct sl_uuid id = {.b = {OLD_BROKER}};
    struct kp_broker_registration_request request = {
        .broker_id = OLD_BROKER,
        .cluster_id = kp_str_of(cfg_str(stage_node(s, 1)->cfg, CFG_SLUICE_CLUSTER_ID)),
        .incarnation_id = id,
        .features = arena_array(&s->arena, b->features_n, sizeof(*request.features)),
        .rack = KP_STR_NULL,
        .log_dirs = &id,
        .log_dirs_n = 1,
        .previous_broker_epoch = -1};
    struct kp_broker_registration_response m;
    for (const struct meta_range *f = b->features; f < b->features + b->features_n; f++)
        if (strncmp(f->name, "sluice.", strlen("sluice.")) != 0)
            request.features[request.features_n++] = (struct kp_broker_registration_request_feature){
                kp_str_of(arena_strndup(&s->arena, f->name, strlen(f->name))), f->min, f->max};
    SL_ASSERT(stage_ask(s, STAGE_CONTROLLER, KEY_BROKER_REGISTRATION, 4, &request, &m) && !m.error_code);
}

// Only its registration is played, because the simulator has no broker of another release. As a leader it would accept Produce.
void plot_mirror_on_old_broker(struct stage *s)
{
    stage_up(s, "412");
    register_old_broker(s);
    if (create(s, "ordinary", OLD_BROKER, false) || create(s, "new", 2, true))
        run_fail(s->r, "a topic with suitable replicas is not created");
    if (create(s, "old", OLD_BROKER, true) != KERR_INVALID_REPLICA_ASSIGNMENT)
        run_fail(s->r, "a broker that does not know mirror topics gets a replica of one");
}
