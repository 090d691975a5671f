// Share groups reject all records of many partitions at once.
#include "engine/coord/share/window.h"
#include "proto/gen/all.h"
#include "tests/sim/cluster/setting.h"
#include "tests/sim/progress/client.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

#include <stdio.h>

enum { PARTITIONS = 8, RECORDS = 4, GROUPS = 5, LETTERS = PARTITIONS * RECORDS * GROUPS };

static char stalled_group[64]; // one of those that write to dlq.down

static void set(struct crowd_client *c, int8_t type, const char *name, const char *key, const char *value)
{
    struct setting_change change;
    setting_change_init(&change, name, key, value);
    change.resource.resource_type = type;
    do
        crowd_ask(c, 1, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &change.request, &change.response);
    while (crowd_must_retry(c, change.response.responses->error_code));
}

static void prepare_round(struct crowd_client *c)
{
    struct kp_update_features_request_feature_update_key level = {
        .feature = KP_STR_LIT("share.version"), .max_version_level = 2, .upgrade_type = 1};
    struct kp_update_features_request request = {
        .timeout_ms = 5000, .feature_updates = &level, .feature_updates_n = 1};
    struct kp_update_features_response response;
    crowd_ask(c, 1, KEY_UPDATE_FEATURES, 2, &request, &response);
    SL_ASSERT(!response.error_code);
    set(c, META_RES_TOPIC, "dlq.up", "errors.deadletterqueue.group.enable", "true");
    set(c, META_RES_TOPIC, "dlq.down", "errors.deadletterqueue.group.enable", "true");
    set(c, META_RES_TOPIC, "dlq.down", "min.insync.replicas", "3");
}

static void join(struct crowd_client *c)
{
    struct kp_str topic = kp_str_of(c->is.topic), name = kp_str_of(c->name);
    struct kp_share_group_heartbeat_request request = {name, name, 0, KP_STR_NULL, &topic, 1};
    struct kp_share_group_heartbeat_response response;
    if (c->index == GROUPS)
        snprintf(stalled_group, sizeof(stalled_group), "%s", c->name);
    set(c, META_RES_GROUP, c->name, "errors.deadletterqueue.topic.name",
        c->index < GROUPS ? "dlq.up" : "dlq.down");
    set(c, META_RES_GROUP, c->name, "errors.deadletterqueue.copy.record.enable", "true");
    set(c, META_RES_GROUP, c->name, "share.auto.offset.reset", "earliest");
    do
        crowd_ask(c, crowd_coordinator(c, false), KEY_SHARE_GROUP_HEARTBEAT, 1, &request, &response);
    while (crowd_must_retry(c, response.error_code) || !response.assignment->topic_partitions_n);
}

// The last request rejects everything and ends the session, so the letters are written without a member.
static void reject_round(struct crowd_client *c)
{
    int8_t reject = SHARE_REJECT;
    struct kp_share_fetch_request_acknowledgement_batch all = {0, RECORDS - 1, &reject, 1};
    struct kp_share_fetch_request_fetch_partition parts[PARTITIONS];
    struct kp_share_fetch_request_fetch_topic topic = {crowd_topic(c)->id, parts, PARTITIONS};
    struct kp_share_fetch_request request = {.group_id = kp_str_of(c->name),
                                             .member_id = kp_str_of(c->name),
                                             .max_wait_ms = 100,
                                             .max_bytes = 1 << 20,
                                             .max_records = 500,
                                             .batch_size = 500,
                                             .topics = &topic,
                                             .topics_n = 1};
    struct kp_share_fetch_response response;
    join(c);
    for (int32_t p = 0; p < PARTITIONS; p++)
        parts[p] = (struct kp_share_fetch_request_fetch_partition){p, &all, 0};
    for (int32_t held = 0; held < PARTITIONS; request.share_session_epoch++) {
        crowd_ask(c, 1, KEY_SHARE_FETCH, 2, &request, &response);
        for (int32_t i = 0; response.responses_n && i < response.responses->partitions_n; i++) {
            const struct kp_share_fetch_response_partition_data *d = &response.responses->partitions[i];
            held += d->acquired_records_n && d->acquired_records->last_offset == RECORDS - 1;
        }
    }
    for (int32_t p = 0; p < PARTITIONS; p++)
        parts[p].acknowledgement_batches_n = 1;
    request.share_session_epoch = -1;
    crowd_ask(c, 1, KEY_SHARE_FETCH, 2, &request, &response);
}

static void give_up_round(struct crowd_client *c)
{
    set(c, META_RES_GROUP, stalled_group, "errors.deadletterqueue.topic.name", "");
}

static void expect_after(struct progress *p, uint64_t ns, uint64_t letters, uint64_t dropped)
{
    crowd_pass(p->crowd, ns);
    unsigned long long written = progress_metric(p, 1, METRIC_SHARE_LETTERS),
                       lost = progress_metric(p, 1, METRIC_SHARE_LETTERS_DROPPED);
    if (written != letters || lost != dropped)
        run_fail(p->r, "%llu dead letters are written and %llu dropped, not %d and %d", written, lost,
                 (int)letters, (int)dropped);
}

static const struct crowd_role rejecter = {.name = "rejecter", .round = reject_round};

static struct crowd *begin(struct progress *p, struct progress_setup setup, uint32_t record_bytes)
{
    static const struct crowd_role admin = {.name = "admin", .round = prepare_round};
    setup.settings[0][0] = "share.coordinator.state.topic.num.partitions";
    setup.settings[1][0] = "share.coordinator.state.topic.replication.factor";
    setup.settings[0][1] = setup.settings[1][1] = "2";
    struct crowd *c = progress_begin(p, setup);
    crowd_create_topic(c, "t", PARTITIONS, 1);
    crowd_create_topic(c, "dlq.up", 3, 0);
    crowd_create_topic(c, "dlq.down", 3, 0);
    crowd_fill(c, "t", RECORDS, record_bytes);
    crowd_add(c, (struct crowd_clients){.role = &admin, .topic = "t"});
    crowd_wait(c);
    return c;
}

// The dead-letter topic of half of the groups has too few in-sync replicas for a long time. An operator gives up the
// letters of one group.
void script_dead_letters_offline(struct progress *p)
{
    static const struct crowd_role impatient = {.name = "impatient", .round = give_up_round};
    struct crowd *c = begin(p, (struct progress_setup){.cluster = true}, 100);
    progress_stop(p, 3);
    crowd_add(c, (struct crowd_clients){&rejecter, "t", .count = 2 * GROUPS});
    crowd_wait(c);
    expect_after(p, SEC, LETTERS, 0);
    expect_after(p, 70 * SEC, LETTERS, 0);
    crowd_add(c, (struct crowd_clients){.role = &impatient, .topic = "t"});
    crowd_wait(c);
    expect_after(p, 2 * SEC, LETTERS, LETTERS / GROUPS);
    progress_start(p, 3);
    expect_after(p, 10 * SEC, 2 * LETTERS - LETTERS / GROUPS, LETTERS / GROUPS);
}

static void unreplicate_round(struct crowd_client *c)
{
    int32_t only = 1;
    struct kp_alter_partition_reassignments_request_reassignable_partition part = {.replicas = &only,
                                                                                   .replicas_n = 1};
    struct kp_alter_partition_reassignments_request_reassignable_topic topic = {kp_str_of(c->is.topic), &part,
                                                                                1};
    struct kp_alter_partition_reassignments_request request = {
        .timeout_ms = 5000, .allow_replication_factor_change = true, .topics = &topic, .topics_n = 1};
    struct kp_alter_partition_reassignments_response response;
    crowd_ask(c, 1, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &response);
    SL_ASSERT(!response.error_code && !response.responses->partitions->error_code);
}

// The leader loads a share partition when a member asks for it.
static void return_round(struct crowd_client *c)
{
    struct kp_share_fetch_request_fetch_partition part = {0};
    struct kp_share_fetch_request_fetch_topic topic = {crowd_topic(c)->id, &part, 1};
    struct kp_share_fetch_request request = {.group_id = kp_str_of(stalled_group),
                                             .member_id = kp_str_of(stalled_group),
                                             .max_wait_ms = 1000,
                                             .max_bytes = 1 << 20,
                                             .max_records = 1,
                                             .batch_size = 1,
                                             .topics = &topic,
                                             .topics_n = 1};
    struct kp_share_fetch_response response;
    crowd_ask(c, 1, KEY_SHARE_FETCH, 2, &request, &response);
}

// One batch is damaged on its only replica while the letters of one group wait for their topic.
void script_dead_letters_damage(struct progress *p)
{
    static const struct crowd_role member = {.name = "member", .round = return_round};
    static const struct crowd_role mover = {.name = "mover", .round = unreplicate_round};
    struct crowd *c = begin(p, (struct progress_setup){.cluster = true}, 100);
    crowd_add(c, (struct crowd_clients){.role = &mover, .topic = "t"});
    crowd_wait(c);
    progress_stop(p, 3);
    crowd_add(c, (struct crowd_clients){&rejecter, "t", .count = GROUPS + 1});
    crowd_wait(c);
    expect_after(p, SEC, LETTERS, 0);
    progress_stop(p, 1);
    SL_ASSERT(!sim_disk_poke(p->nodes[0].host, "/data/t-0/00000000000000000000.log", 100, "rot", 3));
    progress_start(p, 1);
    progress_start(p, 3);
    crowd_pass(c, 5 * SEC);
    crowd_add(c, (struct crowd_clients){.role = &member, .topic = "t"});
    crowd_wait(c);
    expect_after(p, 35 * SEC, RECORDS, 0);
    if (progress_metric(p, 1, METRIC_SHARE_LETTERS_UNCOPIED) != 1)
        run_fail(p->r, "not just the damaged record's letter lacks its copy");
}

// The copies are eight times the size of the memory for responses.
void script_dead_letters_memory(struct progress *p)
{
    struct crowd *c =
        begin(p, (struct progress_setup){.bounds = {.responses = 1 << 20}}, (8 << 20) / LETTERS);
    crowd_add(c, (struct crowd_clients){&rejecter, "t", .count = GROUPS});
    crowd_wait(c);
    expect_after(p, 10 * SEC, LETTERS, 0);
    if (progress_metric(p, 1, METRIC_SHARE_LETTERS_UNCOPIED))
        run_fail(p->r, "dead letters lack their copies");
}
