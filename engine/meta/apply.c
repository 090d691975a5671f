// What each record does to the state: the same for records replayed at start and for those just made durable.
#include "engine/meta/logins_private.h"
#include "engine/meta/meta_private.h"

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/time_units.h"
#include "engine/base/varint.h"
#include "proto/gen/broker_registration_change_record.h"
#include "proto/gen/clear_elr_record.h"
#include "proto/gen/client_quota_record.h"
#include "proto/gen/config_record.h"
#include "proto/gen/feature_level_record.h"
#include "proto/gen/fence_broker_record.h"
#include "proto/gen/partition_change_record.h"
#include "proto/gen/partition_record.h"
#include "proto/gen/producer_ids_record.h"
#include "proto/gen/register_broker_record.h"
#include "proto/gen/register_controller_record.h"
#include "proto/gen/remove_topic_record.h"
#include "proto/gen/topic_record.h"
#include "proto/gen/unfence_broker_record.h"
#include "proto/gen/unregister_broker_record.h"
#include "proto/gen/unregister_controller_record.h"

#include <errno.h>
#include <stdlib.h>

struct apply {
    struct meta *m;
    int64_t offset;
    enum meta_record type;
    char *err;
    size_t cap;
};

static int broken(const struct apply *x, const char *what)
{
    return sl_fail(x->err, x->cap, -EUCLEAN, "the metadata log is inconsistent at offset %lld: %s",
                   (long long)x->offset, what);
}

// ---- topics -----------------------------------------------------------------------------------------------
static int on_topic(struct apply *x, const void *msg)
{
    const struct kp_topic_record *r = msg;
    if (r->name.n <= 0 || memchr(r->name.p, 0, (size_t)r->name.n) ||
        memchr(r->name.p, '/', (size_t)r->name.n))
        return broken(x, "a topic without a sound name");
    if (state_find_name(x->m, r->name.p, (size_t)r->name.n) || state_find_id(x->m, &r->topic_id))
        return broken(x, "a topic is created twice");
    return state_add_topic(x->m, r->name.p, (size_t)r->name.n, &r->topic_id) ? 0 : -ENOMEM;
}

static int on_remove_topic(struct apply *x, const void *msg)
{
    const struct kp_remove_topic_record *r = msg;
    struct topic_state *t = state_find_id(x->m, &r->topic_id);
    if (!t)
        return broken(x, "an unknown topic is removed");
    BACKEND_CALL(x->m, topic_removed, x->m, &t->id);
    tombstones_note(x->m, t);
    state_remove_topic(x->m, t);
    return 0;
}

// A null list leaves what is there. False: no memory.
static bool copy_ids(struct meta *m, const int32_t *ids, int32_t n, const int32_t **out, uint32_t *out_n)
{
    if (n < 0)
        return true;
    int32_t *p = n ? arena_array(&m->drafts, (size_t)n, sizeof(*p)) : NULL;
    *out = p ? memcpy(p, ids, (size_t)n * sizeof(*p)) : NULL;
    *out_n = p ? (uint32_t)n : 0;
    return p || !n;
}

// A replica whose directory the record does not name keeps the one that it had in `was`. False: no memory.
static bool set_directories(struct meta *m, struct meta_partition *p, const struct meta_partition *was,
                            const struct sl_uuid *named, int32_t n)
{
    struct sl_uuid *dirs = arena_zalloc(&m->drafts, p->replicas_n * sizeof(*dirs));
    p->directories = dirs;
    p->directory = (struct sl_uuid){0};
    for (uint32_t i = 0; dirs && i < p->replicas_n; i++) {
        if ((int32_t)i < n)
            dirs[i] = named[i];
        for (uint32_t k = 0; (int32_t)i >= n && k < was->replicas_n; k++)
            if (was->replicas[k] == p->replicas[i])
                dirs[i] = was->directories[k];
        if (p->replicas[i] == m->id.node_id)
            p->directory = dirs[i];
    }
    return dirs != NULL;
}

// The lists that PartitionRecord and PartitionChangeRecord both have, under the same names.
#define COPY_LISTS(m, r, p, was)                                                                             \
    (copy_ids(m, (r)->replicas, (r)->replicas_n, &(p)->replicas, &(p)->replicas_n) &&                        \
     copy_ids(m, (r)->isr, (r)->isr_n, &(p)->isr, &(p)->isr_n) &&                                            \
     copy_ids(m, (r)->adding_replicas, (r)->adding_replicas_n, &(p)->adding, &(p)->adding_n) &&              \
     copy_ids(m, (r)->removing_replicas, (r)->removing_replicas_n, &(p)->removing, &(p)->removing_n) &&      \
     copy_ids(m, (r)->eligible_leader_replicas, (r)->eligible_leader_replicas_n, &(p)->elr, &(p)->elr_n) &&  \
     copy_ids(m, (r)->last_known_elr, (r)->last_known_elr_n, &(p)->last_known_elr,                           \
              &(p)->last_known_elr_n) &&                                                                     \
     set_directories(m, p, was, (r)->directories, (r)->directories_n))

static int on_partition(struct apply *x, const void *msg)
{
    const struct kp_partition_record *r = msg;
    struct topic_state *t = state_find_id(x->m, &r->topic_id);
    struct draft *d = t ? state_draft(x->m, t) : NULL;
    if (!t)
        return broken(x, "a partition of an unknown topic");
    struct draft_part *dp = d ? state_part(d, r->partition_id, true) : NULL;
    if (!dp)
        return d && r->partition_id < 0 ? broken(x, "a negative partition number") : -ENOMEM;
    struct meta_partition *p = &dp->p;
    dp->exists = true;
    *p = (struct meta_partition){.leader = r->leader,
                                 .leader_epoch = r->leader_epoch,
                                 .partition_epoch = r->partition_epoch,
                                 .recovering = r->leader_recovery_state > 0};
    return COPY_LISTS(x->m, r, p, &(struct meta_partition){0}) ? 0 : -ENOMEM;
}

// PartitionRegistration.merge: a leader that is named raises the leader epoch, even when it is the same one.
static int on_partition_change(struct apply *x, const void *msg)
{
    const struct kp_partition_change_record *r = msg;
    struct topic_state *t = state_find_id(x->m, &r->topic_id);
    struct draft *d = t ? state_draft(x->m, t) : NULL;
    if (t && !d)
        return -ENOMEM;
    struct draft_part *dp = d ? state_part(d, r->partition_id, false) : NULL;
    if (!dp)
        return broken(x, "a change of an unknown partition");
    struct meta_partition *p = &dp->p;
    const struct meta_partition was = *p;
    if (r->leader != NO_LEADER_CHANGE) {
        p->leader = r->leader;
        p->leader_epoch++;
    }
    p->partition_epoch++;
    p->hand_over = r->hand_over;
    if (r->leader_recovery_state >= 0)
        p->recovering = r->leader_recovery_state > 0;
    return COPY_LISTS(x->m, r, p, &was) ? 0 : -ENOMEM;
}

static int clear_elr(struct meta *m, struct topic_state *t)
{
    struct draft *d = state_draft(m, t);
    for (uint32_t i = 0; d && i < d->parts_n; i++)
        d->parts[i].p.elr_n = d->parts[i].p.last_known_elr_n = 0;
    return d ? 0 : -ENOMEM;
}

static int on_clear_elr(struct apply *x, const void *msg)
{
    const struct kp_clear_elr_record *r = msg;
    struct topic_state *t, *tmp;
    int rc = 0;
    if (r->topic_name.n > 0) {
        t = state_find_name(x->m, r->topic_name.p, (size_t)r->topic_name.n);
        return t ? clear_elr(x->m, t) : broken(x, "an unknown topic is changed");
    }
    HASH_ITER(by_name, x->m->by_name, t, tmp)
    {
        rc = rc ? rc : clear_elr(x->m, t);
    }
    return rc;
}

static int on_acl(struct apply *x, const void *msg)
{
    int rc = acls_on_entry(x->m, msg);
    return rc == -EUCLEAN ? broken(x, "an ACL of an unknown kind") : rc;
}

static int on_remove_acl(struct apply *x, const void *msg)
{
    return acls_on_remove(x->m, msg);
}

static int on_config(struct apply *x, const void *msg)
{
    const struct kp_config_record *r = msg;
    if (r->resource_type == META_RES_TOPIC) {
        struct topic_state *t =
            state_find_name(x->m, r->resource_name.p, (size_t)SL_MAX(r->resource_name.n, 0));
        return t ? state_set_config(x->m, t, r->name, r->value) : 0;
    }
    return settings_set(x->m, r->resource_type, r->resource_name, r->name, r->value);
}

// ---- brokers ----------------------------------------------------------------------------------------------
static const char *dup_str(struct arena *a, struct kp_str s)
{
    return arena_strndup(a, s.n > 0 ? s.p : "", (size_t)SL_MAX(s.n, 0));
}

// A registration while it is read from its record; its memory is that of the decoded record.
struct registration {
    struct meta_broker b;
    struct arena *arena;
    struct meta_endpoint *endpoints;
    struct meta_range *features;
    bool whole; // there was memory for all
};

static struct registration registration_begin(struct arena *a, int32_t endpoints, int32_t features)
{
    struct registration g = {.arena = a};
    g.b.endpoints = g.endpoints = arena_array(a, (size_t)SL_MAX(endpoints, 1), sizeof(*g.endpoints));
    g.b.features = g.features = arena_array(a, (size_t)SL_MAX(features, 1), sizeof(*g.features));
    g.whole = g.endpoints && g.features;
    return g;
}

static void add_endpoint(struct registration *g, struct kp_str name, struct kp_str host, uint16_t port,
                         int16_t protocol)
{
    struct meta_endpoint e = {dup_str(g->arena, name), dup_str(g->arena, host), port, protocol};
    g->whole &= e.listener && e.host;
    if (g->whole)
        g->endpoints[g->b.endpoints_n++] = e;
}

static void add_range(struct registration *g, struct kp_str name, int16_t min, int16_t max)
{
    struct meta_range f = {dup_str(g->arena, name), min, max};
    g->whole &= f.name != NULL;
    if (g->whole)
        g->features[g->b.features_n++] = f;
}

// What RegisterBrokerRecord and RegisterControllerRecord both have, under the same names.
#define READ_REGISTRATION(g, r)                                                                              \
    do {                                                                                                     \
        (g)->b.incarnation = (r)->incarnation_id;                                                            \
        for (int32_t i = 0; i < (r)->end_points_n; i++)                                                      \
            add_endpoint(g, (r)->end_points[i].name, (r)->end_points[i].host, (r)->end_points[i].port,       \
                         (r)->end_points[i].security_protocol);                                              \
        for (int32_t i = 0; i < (r)->features_n; i++)                                                        \
            add_range(g, (r)->features[i].name, (r)->features[i].min_supported_version,                      \
                      (r)->features[i].max_supported_version);                                               \
    } while (0)

static void set_dirs(struct meta_broker *b, const struct sl_uuid *online, int32_t online_n,
                     const struct sl_uuid *cordoned, int32_t cordoned_n)
{
    if (online_n > 0) {
        b->dirs = online;
        b->dirs_n = (uint32_t)online_n;
    }
    if (cordoned_n >= 0) {
        b->cordoned = cordoned;
        b->cordoned_n = (uint32_t)cordoned_n;
        b->cordoned_known = true;
    }
}

static int on_register_broker(struct apply *x, const void *msg)
{
    const struct kp_register_broker_record *r = msg;
    struct registration g = registration_begin(&x->m->decode, r->end_points_n, r->features_n);
    READ_REGISTRATION(&g, r);
    g.b.id = r->broker_id;
    g.b.registered_at = x->offset;
    g.b.epoch = r->broker_epoch;
    g.b.rack = r->rack.n < 0 ? NULL : dup_str(g.arena, r->rack);
    g.b.fenced = r->fenced;
    g.b.shutting_down = r->in_controlled_shutdown;
    set_dirs(&g.b, r->log_dirs, r->log_dirs_n, r->cordoned_log_dirs, r->cordoned_log_dirs_n);
    if (!g.whole || (r->rack.n >= 0 && !g.b.rack))
        return -ENOMEM;
    const struct broker_state *was = state_broker(x->m, g.b.id);
    if (was && was->b.epoch == g.b.epoch) // a broker that lingers reports its progress
        g.b.listed_until = was->b.listed_until;
    x->m->only_progress = was && registration_only_progresses(&was->b, &g.b);
    return state_set_broker(x->m, &g.b);
}

static int on_register_controller(struct apply *x, const void *msg)
{
    const struct kp_register_controller_record *r = msg;
    struct registration g = registration_begin(&x->m->decode, r->end_points_n, r->features_n);
    READ_REGISTRATION(&g, r);
    g.b.id = r->controller_id;
    bool has_elr = false;
    for (int32_t i = 0; i < r->features_n; i++)
        has_elr |= kp_str_eq(r->features[i].name, KP_STR_LIT(FEATURE_ELR));
    x->m->was_standalone |= !has_elr && state_feature(x->m, "metadata.version") >= MV_ELR;
    return g.whole ? state_set_controller(x->m, &g.b) : -ENOMEM;
}

static int on_unregister_broker(struct apply *x, const void *msg)
{
    state_drop_broker(x->m, ((const struct kp_unregister_broker_record *)msg)->broker_id);
    return 0;
}

static int on_unregister_controller(struct apply *x, const void *msg)
{
    int32_t id = ((const struct kp_unregister_controller_record *)msg)->controller_id;
    uint8_t key[sizeof(id)];
    be32_store(key, (uint32_t)id);
    state_drop_controller(x->m, id);
    return settings_keep(x->m, REC_REGISTER_CONTROLLER, key, sizeof(key), NULL, 0);
}

static int set_fenced(struct apply *x, int32_t id, bool fenced)
{
    struct broker_state *b = state_broker(x->m, id);
    if (!b)
        return broken(x, "a change of an unregistered broker");
    b->b.fenced = fenced;
    return 0;
}

static int on_fence(struct apply *x, const void *msg)
{
    return set_fenced(x, ((const struct kp_fence_broker_record *)msg)->id, true);
}

static int on_unfence(struct apply *x, const void *msg)
{
    return set_fenced(x, ((const struct kp_unfence_broker_record *)msg)->id, false);
}

// A node that is not registered yet replays stops that may be long over.
static uint64_t listed_until(const struct meta *m, bool lingers)
{
    bool is_current = m->image && (m->image->pub.broker_epoch >= 0 || SL_CANARY(OLD_STOP_LISTED));
    return lingers && is_current ? reactor_now(m->r) + META_LISTED_MS * MS : 0;
}

static int on_registration_change(struct apply *x, const void *msg)
{
    const struct kp_broker_registration_change_record *r = msg;
    struct broker_state *b = state_broker(x->m, r->broker_id);
    if (!b)
        return broken(x, "a change of an unregistered broker");
    struct meta_broker changed = b->b;
    set_dirs(&changed, r->log_dirs, r->log_dirs_n, r->cordoned_log_dirs, r->cordoned_log_dirs_n);
    changed.shutting_down |= r->in_controlled_shutdown > 0;
    if (r->fenced) {
        changed.fenced = r->fenced > 0;
        changed.listed_until = listed_until(x->m, r->lingers);
    }
    return state_set_broker(x->m, &changed);
}

// ---- the rest ---------------------------------------------------------------------------------------------
static int on_feature(struct apply *x, const void *msg)
{
    const struct kp_feature_level_record *r = msg;
    int rc = features_check_level(r->name, r->feature_level, x->err, x->cap);
    return rc ? rc : state_set_feature(x->m, r->name, SL_MAX(r->feature_level, (int16_t)0));
}

static int on_producer_ids(struct apply *x, const void *msg)
{
    const struct kp_producer_ids_record *r = msg;
    x->m->next_pid = SL_MAX(x->m->next_pid, r->next_producer_id);
    return 0;
}

// Of a type that comes twice the last counts.
static int on_quota(struct apply *x, const void *msg)
{
    const struct kp_client_quota_record *r = msg;
    struct meta_quota q = {0};
    for (int32_t i = 0; i < r->entity_n; i++) {
        int t = 0;
        while (t < META_QUOTA_TYPES && !kp_str_eq(r->entity[i].entity_type, kp_str_of(meta_quota_types[t])))
            t++;
        if (t == META_QUOTA_TYPES)
            return 0; // of no kind that Kafka knows
        q.has[t] = true;
        q.names[t] = r->entity[i].entity_name.n < 0 ? NULL : dup_str(&x->m->decode, r->entity[i].entity_name);
        if (r->entity[i].entity_name.n >= 0 && !q.names[t])
            return -ENOMEM;
    }
    return settings_set_quota(x->m, &q, r->key, r->value, r->remove);
}

static int on_login(struct apply *x, const void *msg)
{
    return logins_apply(x->m, x->type, msg);
}

typedef int (*apply_fn)(struct apply *x, const void *msg);

static apply_fn handler(uint32_t type)
{
    static const apply_fn table[] = {[REC_REGISTER_BROKER] = on_register_broker,
                                     [REC_REGISTER_CONTROLLER] = on_register_controller,
                                     [REC_UNREGISTER_BROKER] = on_unregister_broker,
                                     [REC_UNREGISTER_CONTROLLER] = on_unregister_controller,
                                     [REC_TOPIC] = on_topic,
                                     [REC_PARTITION] = on_partition,
                                     [REC_CONFIG] = on_config,
                                     [REC_PARTITION_CHANGE] = on_partition_change,
                                     [REC_FENCE_BROKER] = on_fence,
                                     [REC_UNFENCE_BROKER] = on_unfence,
                                     [REC_REMOVE_TOPIC] = on_remove_topic,
                                     [REC_FEATURE_LEVEL] = on_feature,
                                     [REC_PRODUCER_IDS] = on_producer_ids,
                                     [REC_ACL] = on_acl,
                                     [REC_REMOVE_ACL] = on_remove_acl,
                                     [REC_BROKER_REGISTRATION_CHANGE] = on_registration_change,
                                     [REC_CLIENT_QUOTA] = on_quota,
                                     [REC_SCRAM_USER] = on_login,
                                     [REC_REMOVE_SCRAM_USER] = on_login,
                                     [REC_TOKEN] = on_login,
                                     [REC_REMOVE_TOKEN] = on_login,
                                     [REC_CLEAR_ELR] = on_clear_elr};
    return type < SL_ARRAY_LEN(table) ? table[type] : NULL;
}

// A registration as it came, under its id, which is its first field.
static int keep(struct apply *x, uint32_t type, uint32_t version, const uint8_t *p, size_t n)
{
    uint8_t *rec = arena_alloc(&x->m->decode, n + 3);
    if (!rec || n < 4)
        return rec ? broken(x, "a registration without an id") : -ENOMEM;
    rec[0] = 1;
    rec[1] = (uint8_t)type;
    rec[2] = (uint8_t)version;
    memcpy(rec + 3, p, n);
    return settings_keep(x->m, (uint8_t)type, p, sizeof(int32_t), rec, n + 3);
}

static int apply_one(struct apply *x, uint32_t type, uint32_t version, const uint8_t *p, size_t n)
{
    const struct kp_message *k = type <= INT16_MAX ? kp_message_find(KP_KIND_METADATA, (int16_t)type) : NULL;
    if (!k || version > (uint32_t)k->max || version < (uint32_t)k->min)
        return sl_fail(x->err, x->cap, -EPROTONOSUPPORT,
                       "unknown metadata record type %u version %u at offset %lld", type, version,
                       (long long)x->offset);
    apply_fn fn = handler(type);
    if (!fn) { // kept in the log, without effect here
        x->m->beyond_snapshots |= type != REC_NO_OP && type != REC_ZK_MIGRATION_STATE;
        return 0;
    }
    int rc =
        type == REC_REGISTER_BROKER || type == REC_REGISTER_CONTROLLER ? keep(x, type, version, p, n) : 0;
    if (rc)
        return rc;
    arena_reset(&x->m->decode);
    void *msg = arena_alloc(&x->m->decode, k->struct_size);
    if (!msg)
        return -ENOMEM;
    int64_t got = k->decode(msg, p, n, (int16_t)version, &x->m->decode);
    if (got < 0)
        return got == -ENOMEM ? -ENOMEM : broken(x, "a record cannot be decoded");
    x->type = (enum meta_record)type;
    return fn(x, msg);
}

// ---- transactions -----------------------------------------------------------------------------------------
static int end_txn(struct apply *x, bool commit)
{
    struct meta *m = x->m;
    struct recs held = m->txn_recs;
    int rc = 0;
    if (!m->in_txn)
        return broken(x, "the end of no transaction");
    m->in_txn = false;
    recs_init(&m->txn_recs);
    for (uint32_t i = 0; i < held.n && commit && !rc; i++)
        rc = meta_apply(m, x->offset, held.v[i].p, held.v[i].n, x->err, x->cap);
    recs_free(&held);
    return rc;
}

int meta_apply(struct meta *m, int64_t offset, const uint8_t *p, size_t n, char *err, size_t cap)
{
    struct apply x = {.m = m, .offset = offset, .err = err, .cap = cap};
    const uint8_t *at = p, *end = p + n;
    uint32_t frame, type, version;
    if (sl_uvarint32_get(&at, end, &frame) || sl_uvarint32_get(&at, end, &type) ||
        sl_uvarint32_get(&at, end, &version))
        return broken(&x, "a record without a header");
    if (frame != 1)
        return sl_fail(err, cap, -EPROTONOSUPPORT, "unknown metadata frame version %u at offset %lld", frame,
                       (long long)offset);
    switch (type) {
    case REC_BEGIN_TRANSACTION:
        if (m->in_txn)
            return broken(&x, "a transaction within a transaction");
        m->in_txn = true;
        return 0;
    case REC_END_TRANSACTION:
        return end_txn(&x, true);
    case REC_ABORT_TRANSACTION:
        return end_txn(&x, false);
    default:
        if (m->in_txn)
            return recs_add_raw(&m->txn_recs, p, n);
        int rc = apply_one(&x, type, version, at, (size_t)(end - at));
        if (rc == -ENOMEM)
            sl_fail(err, cap, rc, "out of memory for metadata");
        return rc;
    }
}
