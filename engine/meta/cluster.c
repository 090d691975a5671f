// Feature levels and broker registrations, as clients change them: upstream's FeatureControlManager and
// ClusterControlManager.
#include "engine/meta/meta_private.h"

#include "engine/base/canary.h"
#include "engine/meta/node_flags.h"
#include "proto/gen/config_record.h"
#include "proto/gen/feature_level_record.h"
#include "proto/gen/unregister_broker_record.h"
#include "proto/gen/unregister_controller_record.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define UPGRADE_IT  " Upgrade or remove it first; see \"Feature levels\" in UPGRADING.md."
#define NAME_OTHERS " Name the others with --feature, in place of --release-version."
#define MIN_ISR     "min.insync.replicas"
#define KRAFT       "kraft.version"

enum { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };

__attribute__((format(printf, 3, 4))) static int16_t
refuse(struct meta_update_features *u, const struct meta_feature_update *f, const char *fmt, ...)
{
    char why[256];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(why, sizeof(why), fmt, ap);
    va_end(ap);
    snprintf(u->message, sizeof(u->message),
             "The update failed for all features since the following feature had an error: Invalid update "
             "version %d "
             "for feature %s. %s",
             f->level, f->name, why);
    return u->error = KERR_INVALID_UPDATE_VERSION;
}

// The first of these nodes that cannot work at that level; NULL: all can.
static const struct meta_broker *first_unable(const struct broker_state *v, uint32_t n,
                                              const struct meta_feature_update *f)
{
    for (uint32_t i = 0; i < n; i++) {
        struct meta_range has = {0};
        for (uint32_t k = 0; k < v[i].b.features_n; k++)
            if (!strcmp(v[i].b.features[k].name, f->name))
                has = v[i].b.features[k];
        if (f->level < has.min || f->level > has.max)
            return &v[i].b;
    }
    return NULL;
}

static bool turns_elr_on(const struct meta *m, const struct meta_feature_update *f)
{
    return !strcmp(f->name, FEATURE_ELR) && f->level > state_feature(m, f->name);
}

// A decommissioned controller does not count: below 4.4-IV2 its registration cannot be removed, and would block the way there.
static int16_t check_controllers(struct meta *m, struct meta_update_features *u,
                                 const struct meta_feature_update *f)
{
    struct raft_node voters[RAFT_VOTERS_MAX];
    int32_t ids[RAFT_VOTERS_MAX] = {0};
    uint32_t n = m->backend->voters(m, voters);
    // Every release that runs at the ELR's metadata.version supports the ELR.
    bool needs_all = f->level > meta_feature_level(&m->image->pub, f->name) && !turns_elr_on(m, f) &&
                     state_feature(m, "metadata.version") >= MV_REGISTRATION;
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = voters[i].id;
        if (needs_all && ids[i] != m->id.node_id && !state_controller(m, ids[i]))
            return refuse(u, f, "Controller %d has not registered, and may not support this level.", ids[i]);
    }
    for (uint32_t i = 0; i < m->controllers_n; i++) {
        int32_t id = m->controllers[i].b.id;
        bool has_left = !meta_ids_have(ids, n, id) && node_flag_is_set(&m->image->pub, id, NODE_FLAG_REMOVED);
        if (!has_left && first_unable(&m->controllers[i], 1, f))
            return refuse(u, f, "Controller %d does not support this level." UPGRADE_IT, id);
    }
    return KERR_NONE;
}

static int16_t check_cluster(struct meta *m, struct meta_update_features *u,
                             const struct meta_feature_update *f)
{
    const struct meta_broker *broker = first_unable(m->brokers, m->brokers_n, f);
    int16_t level = state_feature(m, "metadata.version");
    if (broker)
        return refuse(u, f, "Broker %d does not support this level." UPGRADE_IT, broker->id);
    if (check_controllers(m, u, f))
        return u->error;
    for (uint32_t i = 0; i < u->n; i++)
        if (!strcmp(u->updates[i].name, "metadata.version"))
            level = u->updates[i].level;
    if (turns_elr_on(m, f) && level < MV_ELR)
        return refuse(u, f, "It depends on metadata.version level %d.", MV_ELR);
    return KERR_NONE;
}

// Eligible leader replicas are sound only if leaders and controller count with the same min.insync.replicas: the cluster's.
static void pin_min_isr(struct meta *m, struct recs *rs)
{
    static const char key[] = MIN_ISR;
    const struct meta_image *img = &m->image->pub;
    char value[24];
    snprintf(value, sizeof(value), "%lld", (long long)m->base.min_insync_replicas);
    struct kp_config_record r = {.resource_type = META_RES_BROKER,
                                 .resource_name = KP_STR_LIT(""),
                                 .name = KP_STR_LIT(key),
                                 .value = kp_str_of(value)};
    if (!meta_resource_config(meta_find_resource(img, META_RES_BROKER, ""), key))
        recs_add(rs, REC_CONFIG, 0, &r);
    r.value = KP_STR_NULL;
    for (uint32_t i = 0; i < img->resources_n; i++) {
        const struct meta_resource *of = &img->resources[i];
        r.resource_name = kp_str_of(of->name);
        if (of->type == META_RES_BROKER && of->name[0] && meta_resource_config(of, key))
            recs_add(rs, REC_CONFIG, 0, &r);
    }
}

static int16_t check_one(struct meta *m, struct meta_update_features *u, const struct meta_feature_update *f)
{
    const struct meta_supported *s = features_find(kp_str_of(f->name));
    int16_t now = s && !strcmp(f->name, KRAFT) ? m->kraft_version : state_feature(m, f->name);
    int16_t max = s ? SL_MAX(m->backend->clustered ? s->known : s->max, now)
                    : 0; // a level that the directory came with stays
    if (f->type < UPGRADE || f->type > UNSAFE_DOWNGRADE)
        return refuse(u, f, "The controller does not support the given upgrade type.");
    if (f->level < 0)
        return refuse(u, f, "A feature version cannot be less than 0.");
    if (s && max <= 0)
        return refuse(u, f, "A standalone broker does not support this feature." NAME_OTHERS);
    if (!s)
        return refuse(u, f, "Local controller %d does not support this feature.", m->id.node_id);
    if (f->level < s->min || f->level > max)
        return refuse(u, f, "Local controller %d only supports versions %d-%d", m->id.node_id, s->min, max);
    if (f->level < now && f->type == UPGRADE)
        return refuse(
            u, f,
            "Can't downgrade the version of this feature without setting the upgrade type to either safe or "
            "unsafe downgrade.");
    // What was written under a higher transaction.version is read under a lower one, and each client's own counts.
    // Without share.version share groups are refused, and their state is kept.
    if (f->level < now && strcmp(f->name, "transaction.version") != 0 &&
        strcmp(f->name, "share.version") != 0)
        return refuse(u, f, "This controller keeps feature levels; it cannot go back from %d.", now);
    if (f->level > now && f->type != UPGRADE)
        return refuse(u, f, "Can't downgrade to a newer version.");
    if (f->level > now && !strcmp(f->name, KRAFT) && !m->backend->upgrade_quorum)
        return refuse(u, f, "A standalone broker has no quorum whose version it could raise." NAME_OTHERS);
    return m->backend->voters ? check_cluster(m, u, f) : KERR_NONE;
}

// The quorum stores this level itself, in a control batch.
static void upgrade_quorum(struct meta *m, struct meta_update_features *u,
                           const struct meta_feature_update *f)
{
    int32_t unable = -1;
    int rc = m->backend->upgrade_quorum(m, u->validate_only, &unable);
    if (rc == -EPROTONOSUPPORT)
        (void)refuse(
            u, f,
            "Not all of the voters support it: controller %d has not reported that. It must run Kafka 4.1 "
            "or Sluice 0.8.0 or later, and list itself in controller.quorum.voters with its advertised "
            "host, which all nodes can reach. After an election, try again.",
            unable);
    else if (rc)
        u->error = meta_error_of(rc);
    else if (!u->validate_only)
        meta_publish(m);
}

void op_update_features(struct meta *m, struct meta_update_features *u)
{
    const struct meta_feature_update *of_quorum = NULL;
    struct recs rs;
    recs_init(&rs);
    u->error = !meta_active(m) ? KERR_NOT_CONTROLLER : KERR_NONE;
    u->message[0] = 0;
    for (uint32_t i = 0; i < u->n && !u->error; i++) {
        const struct meta_feature_update *f = &u->updates[i];
        struct kp_feature_level_record r = {.name = kp_str_of(f->name), .feature_level = f->level};
        if (turns_elr_on(m, f))
            pin_min_isr(m, &rs);
        if (check_one(m, u, f))
            break;
        if (!strcmp(f->name, KRAFT))
            of_quorum = f->level > m->kraft_version ? f : NULL;
        else if (state_feature(m, f->name) != f->level)
            recs_add(&rs, REC_FEATURE_LEVEL, 0, &r);
    }
    if (!u->error && of_quorum) // after all other checks and before any record, since it may still refuse
        upgrade_quorum(m, u, of_quorum);
    if (!u->error && !u->validate_only && (rs.n || rs.rc)) {
        u->error = meta_error_of(meta_append(m, &rs, true));
        if (!u->error)
            meta_publish(m);
    }
    recs_free(&rs);
}

// ---- eligible leader replicas in a cluster that began as a standalone broker --------------------------------------------
static const struct meta_feature_update ELR_ON = {.name = FEATURE_ELR, .level = 1, .type = UPGRADE};

static const char *cluster_min_isr(const struct meta_image *img)
{
    return meta_resource_config(meta_find_resource(img, META_RES_BROKER, ""), MIN_ISR);
}

// Why only an operator may enable the feature; NULL: nothing speaks against it. Enabling it makes one min.insync.replicas that of
// all brokers, which must not lower anybody's unasked.
static const char *elr_obstacle(const struct meta *m)
{
    const struct meta_image *img = &m->image->pub;
    if (m->elr_declined)
        return "the feature was disabled";
    if (m->has_bootstrap)
        return "the cluster was formatted without the feature";
    if (state_feature(m, "metadata.version") < MV_ELR)
        return "it needs metadata.version 4.0-IV1";
    // A controller that joined a Kafka cluster later has no bootstrap records, and Kafka 4.4 deletes its own in time.
    if (!m->was_standalone)
        return "a cluster keeps its stored feature levels";
    for (const struct meta_resource *r = img->resources; r < img->resources + img->resources_n; r++)
        if (r->type == META_RES_BROKER && r->name[0] && meta_resource_config(r, MIN_ISR))
            return "a broker has a dynamic " MIN_ISR " of its own";
    if (!cluster_min_isr(img) && !cfg_is_broker(m->cfg) &&
        cfg_value_from(m->cfg, CFG_MIN_INSYNC_REPLICAS) == CFG_FROM_DEFAULT)
        return "this controller does not know the brokers' " MIN_ISR ", so set that cluster-wide first";
    return NULL;
}

// The registrations that a standalone broker left lack the feature: it is due when they have been replaced.
bool features_elr_is_due(const struct meta *m)
{
    return !state_feature(m, FEATURE_ELR) && !SL_CANARY(GROWN_WITHOUT_ELR) && !elr_obstacle(m) &&
           !first_unable(m->brokers, m->brokers_n, &ELR_ON) &&
           !first_unable(m->controllers, m->controllers_n, &ELR_ON);
}

// A standalone broker gives these topics a min.insync.replicas of 1 of their own, a cluster 2. They get no more than ordinary
// topics have: two brokers must go on when one is down.
static int raise_coordinators_min_isr(struct meta *m)
{
    static const struct {
        const char *topic;
        enum cfg_key key;
    } TOPICS[] = {{"__transaction_state", CFG_TRANSACTION_STATE_LOG_MIN_ISR},
                  {"__share_group_state", CFG_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR}};
    struct recs rs;
    recs_init(&rs);
    for (size_t i = 0; i < SL_ARRAY_LEN(TOPICS); i++) {
        const struct meta_topic *t =
            meta_find_topic(&m->image->pub, TOPICS[i].topic, strlen(TOPICS[i].topic));
        int64_t wanted = SL_MIN(cfg_int(m->cfg, TOPICS[i].key), m->base.min_insync_replicas);
        char value[24];
        if (!t || t->config->min_insync_replicas != 1 || wanted <= 1)
            continue;
        snprintf(value, sizeof(value), "%lld", (long long)wanted);
        recs_add(&rs, REC_CONFIG, 0,
                 &(struct kp_config_record){.resource_type = META_RES_TOPIC,
                                            .resource_name = kp_str_of(t->name),
                                            .name = KP_STR_LIT(MIN_ISR),
                                            .value = kp_str_of(value)});
        sl_log(SL_INFO, "controller", "raising " MIN_ISR " topic=%s value=1->%s", t->name, value);
    }
    int rc = meta_append(m, &rs, true);
    if (!rc && rs.n)
        meta_publish(m);
    recs_free(&rs);
    return rc;
}

void features_enable_elr(struct meta *m)
{
    struct meta_update_features u = {.updates = &ELR_ON, .n = 1};
    if (raise_coordinators_min_isr(m))
        return;
    op_update_features(m, &u);
    if (!u.error)
        sl_log(SL_INFO, "controller", "enabled eligible leader replicas (ELR) cluster-wide " MIN_ISR "=%s",
               cluster_min_isr(&m->image->pub));
}

void features_check_elr(const struct meta *m)
{
    const char *why = state_feature(m, FEATURE_ELR) ? NULL : elr_obstacle(m);
    if (why)
        sl_log(SL_WARN, "controller",
               "eligible leader replicas (ELR) are off: %s. Without them a partition may need all its "
               "replicas back "
               "after a disk is lost. To enable them: kafka-features.sh --bootstrap-server HOST:PORT upgrade "
               "--feature " FEATURE_ELR "=1",
               why);
}

void features_check_min_isr(struct meta *m)
{
    const struct meta_image *img = &m->next_image->pub;
    const char *text = img->acls ? cluster_min_isr(img) : NULL; // without ACLs the image is not current yet
    int64_t cluster = text ? strtoll(text, NULL, 10) : 0, own = cfg_int(m->cfg, CFG_MIN_INSYNC_REPLICAS);
    if (cluster == m->checked_min_isr)
        return;
    m->checked_min_isr = cluster;
    if (text && cluster != own && cfg_value_from(m->cfg, CFG_MIN_INSYNC_REPLICAS) != CFG_FROM_DEFAULT)
        sl_log(
            SL_WARN, "meta",
            MIN_ISR
            "=%lld in this node's configuration has no effect: the cluster-wide value %lld overrides it. To "
            "change that: sluice config set broker default " MIN_ISR "=%lld",
            (long long)own, (long long)cluster, (long long)own);
}

// ---- registrations ------------------------------------------------------------------------------------------------------
static int16_t append_one(struct meta *m, enum meta_record type, const void *record)
{
    struct recs rs;
    recs_init(&rs);
    recs_add(&rs, type, 0, record);
    int rc = meta_append(m, &rs, true);
    if (!rc)
        meta_publish(m);
    recs_free(&rs);
    return meta_error_of(rc);
}

static void unregister_broker(struct meta *m, struct meta_unregister *u)
{
    struct broker_state *b = state_broker(m, u->id);
    struct kp_unregister_broker_record r = {.broker_id = u->id, .broker_epoch = b ? b->b.epoch : 0};
    u->error = !meta_active(m) ? KERR_NOT_CONTROLLER : !b ? KERR_BROKER_ID_NOT_REGISTERED : KERR_NONE;
    snprintf(u->message, sizeof(u->message), "Broker ID %d is not currently registered", u->id);
    if (!u->error && m->backend->clustered) {
        u->error = control_unregister(m, u->id);
        snprintf(u->message, sizeof(u->message), "The metadata log could not be written.");
        return;
    }
    if (!u->error && u->id == m->id.node_id) {
        snprintf(u->message, sizeof(u->message), "Broker ID %d is the controller itself, and serves.", u->id);
        u->error = KERR_INVALID_REQUEST;
    }
    if (!u->error)
        u->error = append_one(m, REC_UNREGISTER_BROKER, &r);
}

static int unregister_controller(struct meta *m, int32_t id, char *why, size_t cap)
{
    const struct kp_unregister_controller_record r = {.controller_id = id};
    if (!meta_active(m))
        return sl_fail(why, cap, KERR_NOT_CONTROLLER, "%s", meta_inactive_why(m));
    if (id == m->id.node_id)
        return sl_fail(why, cap, KERR_INVALID_REQUEST,
                       "Controller cannot unregister itself while it is active.");
    if (state_feature(m, "metadata.version") < MV_UNREGISTRATION)
        return sl_fail(why, cap, KERR_UNSUPPORTED_VERSION,
                       "The current MetadataVersion is too old to support controller unregistration.");
    if (!state_controller(m, id))
        return sl_fail(why, cap, KERR_CONTROLLER_ID_NOT_REGISTERED,
                       "Controller ID %d is not currently registered.", id);
    int16_t error = append_one(m, REC_UNREGISTER_CONTROLLER, &r);
    if (error)
        return sl_fail(why, cap, error, "The metadata log could not be written.");
    sl_log(SL_INFO, "controller", "unregistered controller=%d", id);
    return KERR_NONE;
}

void op_unregister(struct meta *m, struct meta_unregister *u)
{
    if (u->controller)
        u->error = (int16_t)unregister_controller(m, u->id, u->message, sizeof(u->message));
    else
        unregister_broker(m, u);
}
