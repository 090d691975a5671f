// Creating topics, as upstream's ControllerApis and ReplicationControlManager do it: the same order of checks, the
// same errors, the same words.
#include "engine/meta/meta_private.h"

#include "engine/base/must.h"
#include "engine/config/config_tier.h"
#include "engine/meta/capacity.h"
#include "engine/meta/guard_rails.h"
#include "engine/meta/mirror_topic.h"
#include "engine/meta/registry_topic.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/config_record.h"
#include "proto/gen/producer_ids_record.h"
#include "proto/gen/topic_record.h"

#include <stdio.h>
#include <stdlib.h>

enum { CONFIG_VALUE_MAX = 32767 };

static int16_t refuse(struct meta_create_topic *t, int16_t error, const char *text)
{
    t->error = error;
    snprintf(t->message, sizeof(t->message), "%s", text);
    return error;
}

static bool too_many(const struct meta *m, const struct meta_create *c)
{
    int64_t total = 0;
    for (uint32_t i = 0; i < c->n; i++) {
        const struct meta_create_topic *t = &c->topics[i];
        total += t->assignments        ? (int64_t)t->assignments_n
                 : t->partitions == -1 ? cfg_int(m->cfg, CFG_NUM_PARTITIONS)
                                       : SL_MAX(t->partitions, 0);
    }
    return total > MAX_RECORDS_PER_OP;
}

// ---- one topic --------------------------------------------------------------------------------------------
static int16_t check_name(struct meta *m, struct meta_create_topic *t)
{
    int16_t e = topic_name_check(m, t->name, t->name_len, t->message, sizeof(t->message));
    if (t->name && t->name_len > 0 && state_find_name(m, t->name, (size_t)t->name_len)) {
        snprintf(t->message, sizeof(t->message), "Topic '%.*s' already exists.", t->name_len, t->name);
        e = KERR_TOPIC_ALREADY_EXISTS;
    }
    t->error = e;
    return e;
}

static int16_t check_configs(struct meta *m, struct meta_create_topic *t, unsigned *needs)
{
    struct topic_config tc;
    char nulls[256] = "";
    bool any = false;
    meta_resolve_config(m, NULL, 0, "", &tc);
    for (uint32_t i = 0; i < t->configs_n; i++)
        if (!t->configs[i].value) {
            snprintf(nulls + strlen(nulls), sizeof(nulls) - strlen(nulls), "%s%s", any ? "," : "",
                     t->configs[i].key);
            any = true;
        }
    if (any) {
        snprintf(t->message, sizeof(t->message), "Null value not supported for topic configs: %s", nulls);
        return t->error = KERR_INVALID_CONFIG;
    }
    for (uint32_t i = 0; i < t->configs_n; i++) {
        if (strlen(t->configs[i].value) > CONFIG_VALUE_MAX)
            return refuse(t, KERR_INVALID_CONFIG,
                          "The configuration value cannot be added because it exceeds the maximum value size "
                          "of 32767 bytes.");
        if (!strcmp(t->configs[i].key, MIRROR_TOPIC_KEY) &&
            !mirror_topic_may_create(t->name, (size_t)t->name_len, t->configs[i].value, t->message,
                                     sizeof(t->message)))
            return t->error = KERR_INVALID_CONFIG;
        if (topic_config_set(&tc, t->configs[i].key, t->configs[i].value, t->message, sizeof(t->message)))
            return t->error = KERR_INVALID_CONFIG;
    }
    if (topic_config_check(&tc, t->message, sizeof(t->message)) ||
        topic_config_check_tier(m->cfg, &tc, false, t->message, sizeof(t->message)))
        return t->error = KERR_INVALID_CONFIG;
    // The registry checks the number of partitions itself; here it may still be the default.
    if (!registry_topic_is_valid(&tc, 1, t->message, sizeof(t->message)))
        return t->error = KERR_INVALID_CONFIG;
    *needs = replica_needs(&tc);
    t->message[0] = 0;
    return KERR_NONE;
}

static int16_t check_assignments(struct meta *m, struct meta_create_topic *t, unsigned needs)
{
    uint32_t n = t->assignments_n;
    int32_t factor = -1;
    if (t->replication_factor != -1)
        return refuse(
            t, KERR_INVALID_REQUEST,
            "A manual partition assignment was specified, but replication factor was not set to -1.");
    if (t->partitions != -1)
        return refuse(t, KERR_INVALID_REQUEST,
                      "A manual partition assignment was specified, but numPartitions was not set to -1.");
    bool *seen = calloc(n + 1, sizeof(*seen));
    if (!seen)
        return t->error = KERR_UNKNOWN_SERVER_ERROR;
    bool gap = false;
    for (uint32_t i = 0; i < n && !t->error; i++) {
        int32_t id = t->assignment_ids ? t->assignment_ids[i] : (int32_t)i;
        bool in_range = id >= 0 && (uint32_t)id < n;
        bool twice = in_range && seen[id];
        // An id out of range is refused anyway; only the message depends on this search, so it is short.
        for (uint32_t k = 0; k < SL_MIN(i, 100u) && !in_range && !twice; k++)
            twice = t->assignment_ids[k] == id;
        if (in_range)
            seen[id] = true;
        gap |= !in_range;
        if (twice) {
            snprintf(t->message, sizeof(t->message),
                     "Found multiple manual partition assignments for partition %d", id);
            t->error = KERR_INVALID_REPLICA_ASSIGNMENT;
        } else {
            t->error = assignment_check(m, t->assignments[i], t->assignment_n[i], factor, id, needs,
                                        t->message, sizeof(t->message));
            factor = t->assignment_n[i];
        }
    }
    free(seen);
    if (!t->error && gap)
        refuse(t, KERR_INVALID_REPLICA_ASSIGNMENT,
               "partitions should be a consecutive 0-based integer sequence");
    t->out_partitions = (int32_t)n;
    t->out_replication = (int16_t)factor;
    return t->error;
}

// `own`: the factor is from this broker's settings. These are often those of a cluster; a lone broker has one replica of each
// partition, which is what min.insync.replicas counts, too. What a client asks for is made as asked, or refused.
static int16_t check_numbers(struct meta *m, struct meta_create_topic *t, bool own, unsigned needs)
{
    if (t->replication_factor < -1 || t->replication_factor == 0)
        return refuse(t, KERR_INVALID_REPLICATION_FACTOR,
                      "Replication factor must be larger than 0, or -1 to use the default value.");
    if (t->partitions < -1 || t->partitions == 0)
        return refuse(t, KERR_INVALID_PARTITIONS,
                      "Number of partitions was set to an invalid non-positive value.");
    t->out_partitions = t->partitions == -1 ? (int32_t)cfg_int(m->cfg, CFG_NUM_PARTITIONS) : t->partitions;
    t->out_replication = t->replication_factor == -1
                             ? (int16_t)SL_MIN(cfg_int(m->cfg, CFG_DEFAULT_REPLICATION_FACTOR), INT16_MAX)
                             : t->replication_factor;
    if (!m->backend->clustered && (own || t->replication_factor == -1))
        t->out_replication = SL_MIN(t->out_replication, (int16_t)1);
    return t->error = replication_check(m, t->out_replication, needs, t->message, sizeof(t->message));
}

static void add_configs(const struct meta_create_topic *t, struct recs *rs)
{
    struct cfg_pair *pairs = arena_array(&rs->arena, t->configs_n + 1u, sizeof(*pairs));
    if (!pairs) {
        rs->rc = -ENOMEM;
        return;
    }
    for (uint32_t i = 0; i < t->configs_n; i++)
        pairs[i] = (struct cfg_pair){t->configs[i].key, t->configs[i].value};
    size_t n = topic_config_to_stored(pairs, t->configs_n);
    for (size_t i = 0; i < n; i++) {
        struct kp_config_record r = {.resource_type = META_RES_TOPIC,
                                     .resource_name = {t->name, t->name_len},
                                     .name = kp_str_of(pairs[i].key),
                                     .value = kp_str_of(pairs[i].value)};
        recs_add(rs, REC_CONFIG, 0, &r);
    }
}

// The replicas of all its partitions, in their order.
static const int32_t *choose_replicas(struct meta *m, const struct meta_create_topic *t, unsigned needs,
                                      struct recs *rs, struct placer **pl)
{
    size_t factor = (size_t)t->out_replication;
    if (!t->assignments)
        return replicas_choose(m, rs, pl, NULL, (uint32_t)t->out_partitions, (uint32_t)factor, needs);
    int32_t *all = must_array(&rs->arena, t->assignments_n * factor, sizeof(*all));
    for (uint32_t i = 0; i < t->assignments_n; i++) {
        size_t partition = t->assignment_ids ? (size_t)t->assignment_ids[i] : i;
        memcpy(all + partition * factor, t->assignments[i], factor * sizeof(*all));
    }
    return all;
}

// Groups and transactions need their topics, also on a full node and against the guard rails.
// The broker that asks may be configured differently.
static bool is_always_admitted(const struct meta *m, const struct meta_create_topic *t)
{
    enum { USUAL_PARTITIONS_MAX = 256 };
    struct meta_create_topic own = {.name = t->name, .name_len = t->name_len, .partitions = -1};
    meta_fill_internal(m->cfg, &own, &(struct meta_internal){0}); // any other topic keeps -1
    return own.partitions > 0 && t->out_partitions <= SL_MAX(own.partitions, (int32_t)USUAL_PARTITIONS_MAX);
}

static int16_t check_guard_rails(const struct meta *m, struct meta_create_topic *t)
{
    const struct config *cfg = m->image->pub.config;
    if (is_always_admitted(m, t))
        return t->error;
    t->error = guard_rails_check_partitions(cfg, t->out_partitions, t->message, sizeof(t->message));
    if (!t->error)
        t->error = guard_rails_check_replication(cfg, t->out_replication, t->message, sizeof(t->message));
    return t->error;
}

static int16_t check_capacity(const struct meta *m, struct meta_create_topic *t, const int32_t *replicas,
                              struct recs *rs)
{
    struct capacity_growth g = {.shared = capacity_of_topic((size_t)t->name_len),
                                .topic_name_len = (size_t)t->name_len,
                                .partitions = (uint32_t)t->out_partitions,
                                .replicas = replicas,
                                .replicas_n = (size_t)t->out_partitions * (size_t)t->out_replication};
    for (uint32_t i = 0; i < t->configs_n; i++)
        g.shared += capacity_of_config((size_t)t->name_len, t->configs[i].key, t->configs[i].value);
    return t->error = capacity_admit(m, rs, g, t->message, sizeof(t->message));
}

static void add_records(struct meta *m, struct meta_create_topic *t, const int32_t *replicas, struct recs *rs)
{
    struct kp_topic_record r = {.name = {t->name, t->name_len}, .topic_id = t->id};
    recs_add(rs, REC_TOPIC, 0, &r);
    add_configs(t, rs);
    for (int32_t p = 0; p < t->out_partitions && !rs->rc; p++)
        recs_add_partition(m, rs, &t->id, p, replicas + (ptrdiff_t)p * t->out_replication,
                           t->out_replication);
}

// ---- the request ------------------------------------------------------------------------------------------
static void create_one(struct meta *m, struct meta_create *c, struct meta_create_topic *t, struct recs *rs,
                       struct placer **pl)
{
    struct meta_internal d;
    unsigned needs = 0;
    if (t->name && t->name_len == sizeof(META_TOPIC_NAME) - 1 &&
        !memcmp(t->name, META_TOPIC_NAME, (size_t)t->name_len)) {
        refuse(t, KERR_INVALID_REQUEST, "Creation of internal topic __cluster_metadata is prohibited.");
        return;
    }
    if (check_name(m, t))
        return;
    if (c->auto_create)
        meta_fill_internal(m->cfg, t, &d);
    if (check_configs(m, t, &needs) ||
        (t->assignments ? check_assignments(m, t, needs) : check_numbers(m, t, c->auto_create, needs)) ||
        check_guard_rails(m, t))
        return;
    if (mutations_count(m, &c->quota,
                        (uint32_t)t->out_partitions)) { // also of what is only validated, as upstream
        refuse(t, KERR_THROTTLING_QUOTA_EXCEEDED, "");
        return;
    }
    meta_random_id(m, &t->id);
    const int32_t *replicas = choose_replicas(m, t, needs, rs, pl);
    if (!is_always_admitted(m, t) && check_capacity(m, t, replicas, rs))
        t->id = (struct sl_uuid){0};
    else if (!c->validate_only)
        add_records(m, t, replicas, rs);
}

// The topics are in the log: opens their partitions. The frozen topics exist only once the image does.
static void open_created(struct meta *m, struct meta_create *c)
{
    struct meta_open run = {.m = m};
    bool *fresh = calloc(c->n + 1, sizeof(*fresh));
    if (!fresh)
        sl_panic("meta: out of memory for opening partitions");
    meta_publish_begin(m);
    for (uint32_t i = 0; i < c->n; i++) {
        struct topic_state *s = c->topics[i].error ? NULL : state_find_id(m, &c->topics[i].id);
        fresh[i] = s != NULL;
        if (s)
            BACKEND_CALL(m, open_topic, &run, s->frozen, 0, &c->topics[i].error);
    }
    meta_open_wait(&run);
    for (uint32_t i = 0; i < c->n; i++) {
        if (!fresh[i] || !c->topics[i].error)
            continue;
        refuse(&c->topics[i], c->topics[i].error,
               "The topic was created, but its partitions could not be opened yet.");
        BACKEND_CALL(m, open_later, m, &c->topics[i].id);
    }
    free(fresh);
    meta_publish_end(m);
}

// Where the new partitions are: after all their records, as it is told upstream's controller.
static void add_directories(struct meta *m, const struct meta_create *c, struct recs *rs)
{
    struct placing pl;
    dirs_count(m, &pl);
    for (uint32_t i = 0; i < c->n && !c->validate_only; i++)
        for (int32_t p = 0; p < c->topics[i].out_partitions && !c->topics[i].error; p++)
            BACKEND_CALL(m, place, m, rs, &pl, &c->topics[i].id,
                         (struct kp_str){c->topics[i].name, c->topics[i].name_len}, p);
}

static void fail_rest(struct meta_create *c, int16_t error, const char *text)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (!c->topics[i].error)
            refuse(&c->topics[i], error, text);
}

void op_create_topics(struct meta *m, struct meta_create *c)
{
    struct recs rs;
    struct placer *pl = NULL;
    recs_init(&rs);
    for (uint32_t i = 0; i < c->n; i++) {
        c->topics[i].error = KERR_NONE;
        c->topics[i].message[0] = 0;
        memset(&c->topics[i].id, 0, sizeof(c->topics[i].id));
    }
    if (!meta_active(m))
        fail_rest(c, KERR_NOT_CONTROLLER, meta_inactive_why(m));
    else if (too_many(m, c))
        fail_rest(c, KERR_POLICY_VIOLATION, "Excessively large number of partitions per request.");
    for (uint32_t i = 0; i < c->n; i++)
        if (!c->topics[i].error)
            create_one(m, c, &c->topics[i], &rs, &pl);
    if (rs.n || rs.rc) {
        add_directories(m, c, &rs);
        int rc = meta_append(m, &rs, true);
        if (rc)
            fail_rest(c, meta_error_of(rc), "The metadata log could not be written.");
        else
            open_created(m, c);
    }
    recs_free(&rs);
}

// ---- producer ids -----------------------------------------------------------------------------------------
void op_alloc_pids(struct meta *m, struct meta_pids *p)
{
    struct kp_producer_ids_record r = {.broker_id = m->id.node_id, .broker_epoch = m->broker_epoch};
    struct recs rs;
    int64_t first = m->next_pid;
    p->first = -1;
    p->count = 0;
    if (!meta_active(m) || first > INT64_MAX - PID_BLOCK) {
        p->error = !meta_active(m) ? KERR_NOT_CONTROLLER : KERR_UNKNOWN_SERVER_ERROR;
        return;
    }
    r.next_producer_id = first + PID_BLOCK;
    recs_init(&rs);
    recs_add(&rs, REC_PRODUCER_IDS, 0, &r);
    int rc = meta_append(m, &rs, true);
    recs_free(&rs);
    p->error = meta_error_of(rc);
    if (!rc) {
        p->first = first;
        p->count = PID_BLOCK;
    }
}
