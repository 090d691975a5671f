// The controller's rules over a bare state: each decision's records are encoded, applied and published at once.
#ifndef SLUICE_TESTS_UNIT_META_RULES_RIG_H
#define SLUICE_TESTS_UNIT_META_RULES_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "engine/base/rand.h"
#include "engine/meta/control/control_private.h"
#include "proto/gen/all.h"
#include "proto/gen/keys.h"
#include "tests/unit/meta/bare.h"

#define SECOND 1000000000ull
#define LIST(...)                                                                                            \
    ((struct ids){(const int32_t[]){__VA_ARGS__}, sizeof((int32_t[]){__VA_ARGS__}) / sizeof(int32_t)})
#define assert_ids(p, list, ...) assert_true(ids_equal(IDS(p, list), LIST(__VA_ARGS__)))

static struct config *cfg;
static struct meta *m;
static struct sessions sessions;
static struct arena answers;
static uint64_t now, incarnations;

static inline const struct meta_image *image(void)
{
    return &m->image->pub;
}

static inline const struct meta_broker *broker(int32_t id)
{
    return meta_find_broker(image(), id);
}

// There is one topic, "t".
static inline const struct meta_partition *part(int32_t index)
{
    return &image()->topics[0]->partitions[index];
}

static inline struct sl_uuid dir_of(int32_t id, uint64_t n)
{
    return sl_uuid_make(0x4000 + (uint64_t)id, n);
}

static inline void apply(const struct recs *rs)
{
    char err[256];
    assert_int_equal(rs->rc, 0);
    for (uint32_t i = 0; i < rs->n; i++)
        assert_int_equal(bare_apply(m, rs->v[i].p, rs->v[i].n, err, sizeof(err)), 0);
    bare_publish(m);
    m->image->pub.clustered = true;
}

static inline void put_record(enum meta_record type, int16_t version, const void *record)
{
    struct recs rs;
    recs_init(&rs);
    recs_add(&rs, type, version, record);
    apply(&rs);
    recs_free(&rs);
}

#define DECIDE(...)                                                                                          \
    do {                                                                                                     \
        struct decision d;                                                                                   \
        decision_begin(&d, m, &sessions, now);                                                               \
        __VA_ARGS__;                                                                                         \
        apply(&d.rs);                                                                                        \
        decision_end(&d);                                                                                    \
    } while (0)

// What a replica reports of its log. NULL: none responds.
static void (*log_of)(int32_t index, struct log_report *r);

// As control.c does: a trial shows which logs the rule wants, and it decides with the reports.
#define DECIDE_WITH_LOGS(rule)                                                                               \
    do {                                                                                                     \
        struct log_queries queries_;                                                                         \
        struct decision d;                                                                                   \
        decision_begin(&d, m, &sessions, now);                                                               \
        d.trial = true;                                                                                      \
        rule;                                                                                                \
        log_queries_init(&queries_, &d);                                                                     \
        decision_end(&d);                                                                                    \
        for (const struct log_query *x = queries_.all; x && log_of; x = x->hh.next)                          \
            for (uint32_t k_ = 0; k_ < x->reports_n; k_++)                                                   \
                log_of(x->index, &x->reports[k_]);                                                           \
        decision_begin(&d, m, &sessions, now);                                                               \
        d.logs = &queries_;                                                                                  \
        rule;                                                                                                \
        apply(&d.rs);                                                                                        \
        decision_end(&d);                                                                                    \
        log_queries_free(&queries_);                                                                         \
    } while (0)

// Sees each request before it is decided.
static void (*overhear)(int16_t api, const void *request);

static inline int16_t ask(int16_t api, const void *request, void *response)
{
    struct meta_control c = {.api = api, .request = request, .response = response, .arena = &answers};
    int16_t error;
    if (overhear)
        overhear(api, request);
    if (api == KEY_ELECT_LEADERS)
        DECIDE_WITH_LOGS(error = decision_make(&d, &c));
    else
        DECIDE(error = decision_make(&d, &c));
    return error;
}

static inline void cluster_begin(int16_t level, bool elr)
{
    char err[256];
    sl_log_set_level(SL_ERROR);
    cfg = config_new();
    assert_int_equal(config_finish(cfg, err, sizeof(err)), 0);
    m = bare_meta(cfg);
    snprintf(m->id.cluster_id, sizeof(m->id.cluster_id), "ours");
    arena_init(&answers, 0);
    now = 100 * SECOND;
    put_record(
        REC_FEATURE_LEVEL, 0,
        &(struct kp_feature_level_record){.name = KP_STR_LIT("metadata.version"), .feature_level = level});
    put_record(REC_FEATURE_LEVEL, 0,
               &(struct kp_feature_level_record){.name = KP_STR_LIT("eligible.leader.replicas.version"),
                                                 .feature_level = elr});
    sessions_begin(&sessions, image(), 9 * SECOND, now);
}

static inline void cluster_end(void)
{
    meta_destroy(m);
    config_free(cfg);
    arena_free(&answers);
    sessions_free(&sessions);
    log_of = NULL;
}

// ---- brokers ------------------------------------------------------------------------------------------------------------
// Of a new incarnation with two directories.
static inline struct kp_broker_registration_request registration(int32_t id, int64_t previous)
{
    struct kp_broker_registration_request q = {.broker_id = id,
                                               .cluster_id = KP_STR_LIT("ours"),
                                               .incarnation_id =
                                                   sl_uuid_make(sl_splitmix64(&incarnations), 1),
                                               .rack = KP_STR_NULL,
                                               .previous_broker_epoch = previous,
                                               .features_n = 2,
                                               .log_dirs_n = 2};
    q.features = control_array(&answers, 2, sizeof(*q.features));
    q.features[0].name = KP_STR_LIT("metadata.version");
    q.features[0].max_supported_version = MV_LATEST;
    q.features[1].name = KP_STR_LIT("eligible.leader.replicas.version");
    q.features[1].max_supported_version = 1;
    q.log_dirs = control_array(&answers, 2, sizeof(*q.log_dirs));
    q.log_dirs[0] = dir_of(id, 0);
    q.log_dirs[1] = dir_of(id, 1);
    return q;
}

static inline int16_t enrol(struct kp_broker_registration_request q)
{
    struct kp_broker_registration_response out;
    int16_t error = ask(KEY_BROKER_REGISTRATION, &q, &out);
    assert_true(error || out.broker_epoch == broker(q.broker_id)->epoch);
    return error;
}

static inline struct kp_broker_heartbeat_request heartbeat(int32_t id)
{
    return (struct kp_broker_heartbeat_request){.broker_id = id,
                                                .broker_epoch = broker(id)->epoch,
                                                .current_metadata_offset = m->next_offset - 1,
                                                .cordoned_log_dirs_n = -1};
}

static inline struct kp_broker_heartbeat_response send_beat(struct kp_broker_heartbeat_request q)
{
    struct kp_broker_heartbeat_response out;
    assert_int_equal(ask(KEY_BROKER_HEARTBEAT, &q, &out), 0);
    assert_int_equal(out.is_fenced, broker(q.broker_id)->fenced);
    return out;
}

enum wish { SERVE, FENCE, SHUT_DOWN };
// Whether it is told to shut down.
static inline bool beat(int32_t id, enum wish wish)
{
    struct kp_broker_heartbeat_request q = heartbeat(id);
    q.want_fence = wish == FENCE;
    q.want_shut_down = wish == SHUT_DOWN;
    return send_beat(q).should_shut_down;
}

static inline void join(int32_t id, const char *rack)
{
    struct kp_broker_registration_request q = registration(id, -1);
    q.rack = kp_str_of(rack);
    assert_int_equal(enrol(q), 0);
    beat(id, SERVE);
}

// It stays fenced. `whole`: it has all that it had.
static inline void restart(int32_t id, bool whole)
{
    beat(id, FENCE);
    now += 10 * SECOND;
    assert_int_equal(enrol(registration(id, whole ? broker(id)->epoch : -1)), 0);
}

// ---- partitions ---------------------------------------------------------------------------------------------------------
static inline void configure(const char *key, const char *value)
{
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_TOPIC,
                                          .resource_name = KP_STR_LIT("t"),
                                          .name = kp_str_of(key),
                                          .value = kp_str_of(value)});
}

static inline void set_min_isr(const char *value)
{
    DECIDE(control_clear_elr(image()->topics[0], &d.rs));
    configure("min.insync.replicas", value);
}

static inline void add_partition(struct ids replicas)
{
    struct kp_topic_record t = {.name = KP_STR_LIT("t"), .topic_id = sl_uuid_make(7, 7)};
    int32_t index = image()->topics_n ? (int32_t)image()->topics[0]->partitions_n : 0;
    struct recs rs;
    recs_init(&rs);
    if (!index)
        recs_add(&rs, REC_TOPIC, 0, &t);
    recs_add_partition(m, &rs, &t.topic_id, index, replicas.v, (int32_t)replicas.n);
    apply(&rs);
    recs_free(&rs);
}

static inline struct kp_alter_partition_request_partition_data proposal(int32_t index, struct ids isr)
{
    struct kp_alter_partition_request_partition_data p = {.partition_index = index,
                                                          .leader_epoch = part(index)->leader_epoch,
                                                          .partition_epoch = part(index)->partition_epoch,
                                                          .new_isr_with_epochs_n = (int32_t)isr.n};
    p.new_isr_with_epochs = control_array(&answers, isr.n, sizeof(*p.new_isr_with_epochs));
    for (uint32_t i = 0; i < isr.n; i++) {
        p.new_isr_with_epochs[i].broker_id = isr.v[i];
        p.new_isr_with_epochs[i].broker_epoch = broker(isr.v[i])->epoch;
    }
    return p;
}

// The error of the last one.
static inline int16_t propose_as(int32_t sender, struct kp_alter_partition_request_partition_data *p,
                                 int32_t n)
{
    struct kp_alter_partition_request_topic_data t = {
        .topic_id = image()->topics[0]->id, .partitions = p, .partitions_n = n};
    struct kp_alter_partition_request q = {
        .broker_id = sender, .broker_epoch = broker(sender)->epoch, .topics = &t, .topics_n = 1};
    struct kp_alter_partition_response out;
    assert_int_equal(ask(KEY_ALTER_PARTITION, &q, &out), 0);
    const struct kp_alter_partition_response_partition_data *o = &out.topics[0].partitions[n - 1];
    bool deposed = o->error_code == KERR_NEW_LEADER_ELECTED || o->error_code == KERR_FENCED_LEADER_EPOCH;
    if (deposed && ids_have(IDS(part(o->partition_index), elr), sender)) { // it must acknowledge nothing more
        assert_true(!o->leader_epoch && !o->isr_n);
    } else if (!o->error_code || deposed) {
        assert_int_equal(o->leader_id, part(o->partition_index)->leader);
        assert_int_equal(o->partition_epoch, part(o->partition_index)->partition_epoch);
        assert_int_equal(o->leader_epoch, part(o->partition_index)->leader_epoch);
        assert_true(ids_equal(IDS(o, isr), IDS(part(o->partition_index), isr)));
    }
    return o->error_code;
}

static inline int16_t propose(int32_t index, struct ids isr)
{
    struct kp_alter_partition_request_partition_data p = proposal(index, isr);
    return propose_as(part(index)->leader, &p, 1);
}

static struct kp_str refusal; // the message of the last reassignment
#define CANCEL ((struct ids){NULL, 0})
static inline int16_t reassign(int32_t index, struct ids to)
{
    struct kp_alter_partition_reassignments_request_reassignable_partition p = {
        .partition_index = index, .replicas = (int32_t *)to.v, .replicas_n = to.v ? (int32_t)to.n : -1};
    struct kp_alter_partition_reassignments_request_reassignable_topic t = {
        .name = KP_STR_LIT("t"), .partitions = &p, .partitions_n = 1};
    struct kp_alter_partition_reassignments_request q = {
        .allow_replication_factor_change = true, .topics = &t, .topics_n = 1};
    struct kp_alter_partition_reassignments_response out;
    assert_int_equal(ask(KEY_ALTER_PARTITION_REASSIGNMENTS, &q, &out), 0);
    refusal = out.responses[0].partitions[0].error_message;
    return out.responses[0].partitions[0].error_code;
}

static inline int16_t elect(int32_t index, bool unclean)
{
    struct kp_elect_leaders_request_topic_partitions t = {
        .topic = KP_STR_LIT("t"), .partitions = &index, .partitions_n = 1};
    struct kp_elect_leaders_request q = {
        .election_type = (int8_t)unclean, .topic_partitions = &t, .topic_partitions_n = 1};
    struct kp_elect_leaders_response out;
    assert_int_equal(ask(KEY_ELECT_LEADERS, &q, &out), 0);
    return out.replica_election_results[0].partition_result[0].error_code;
}

static inline int16_t assign(int32_t index, int32_t id, struct sl_uuid dir)
{
    struct kp_assign_replicas_to_dirs_request_partition_data p = {.partition_index = index};
    struct kp_assign_replicas_to_dirs_request_topic_data t = {
        .topic_id = image()->topics[0]->id, .partitions = &p, .partitions_n = 1};
    struct kp_assign_replicas_to_dirs_request_directory_data in = {.id = dir, .topics = &t, .topics_n = 1};
    struct kp_assign_replicas_to_dirs_request q = {
        .broker_id = id, .broker_epoch = broker(id)->epoch, .directories = &in, .directories_n = 1};
    struct kp_assign_replicas_to_dirs_response out;
    int16_t error = ask(KEY_ASSIGN_REPLICAS_TO_DIRS, &q, &out);
    return (int16_t)(error ? error : out.directories[0].topics[0].partitions[0].error_code);
}

static inline void fail_dir(int32_t id, struct sl_uuid dir)
{
    struct kp_broker_heartbeat_request q = heartbeat(id);
    q.offline_log_dirs = &dir;
    q.offline_log_dirs_n = 1;
    send_beat(q);
}

#endif
