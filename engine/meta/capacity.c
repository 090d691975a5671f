// Estimates how much memory the cluster metadata takes on each node, so that the controller can refuse what a node could not hold.
// capacity.h has the contract, and says where a node's limit comes from.
//
// The estimate adds up fixed costs and the lengths of names in one pass over the metadata image. Every node bears the costs of topics,
// partitions, configs, ACLs and users; a broker also those of its own replicas. capacity_admit makes that count once for a set of
// records, and adds each growth that it admits. If a node would exceed its limit, it returns POLICY_VIOLATION and logs a warning.
//
// tests/clients/floods compares these costs with the memory that a broker really takes.
#include "engine/meta/capacity.h"

#include "engine/auth/acl.h"
#include "engine/auth/sasl/credentials.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/node_flags.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define MAX_KEY "sluice.metadata.max.bytes"

// ---- costs --------------------------------------------------------------------------------------------------------------
// Bytes for each object, without its strings.
enum {
    TOPIC = 768,
    PARTITION = 384,
    ASSIGNMENT = 64,    // a replica's entry in its partition's lists, on every node
    REPLICA = 3456,     // on its broker: a log that has been written to, with its active segment
    REPLICATION = 1024, // added for a replicated partition: state of the other replicas, and fetches
    RESOURCE = 256,     // a broker, group or metrics subscription that has configs
    CONFIG = 128,
    CONFIG_VALUE = 32, // counted at least, so that changing a number is never growth
    ACL = 512,
    QUOTA = 768,
    LOGIN = 1024, // a SCRAM user or a delegation token
    // A text is in the state, in two images, and twice in a snapshot that is being written.
    SNAPSHOT_COPIES = 2,
    COPIES = 3 + SNAPSHOT_COPIES,
};

uint64_t capacity_of_topic(size_t name_len)
{
    return TOPIC + COPIES * name_len;
}

uint64_t capacity_of_resource(size_t name_len)
{
    return RESOURCE + COPIES * name_len;
}

uint64_t capacity_of_config(size_t resource_name_len, const char *key, const char *value)
{
    return CONFIG + SNAPSHOT_COPIES * resource_name_len +
           COPIES * (strlen(key) + SL_MAX(strlen(value), (size_t)CONFIG_VALUE));
}

uint64_t capacity_of_acl(const struct acl *a)
{
    return ACL + COPIES * ((uint64_t)a->name.n + (uint64_t)a->principal.n + (uint64_t)a->host.n);
}

// A snapshot repeats the names for each key.
uint64_t capacity_of_quota(const struct meta_quota *entity)
{
    uint64_t text = 0;
    for (int i = 0; i < META_QUOTA_TYPES; i++)
        text += entity->names[i] ? strlen(entity->names[i]) : 0;
    return QUOTA + text * (COPIES + SNAPSHOT_COPIES * (META_QUOTA_KEYS - 1));
}

uint64_t capacity_of_user(size_t name_len, size_t salt_len)
{
    return LOGIN + COPIES * (name_len + salt_len);
}

uint64_t capacity_of_token(const struct delegation_token *t)
{
    uint64_t text = strlen(t->owner) + strlen(t->requester);
    for (uint32_t i = 0; i < t->renewers_n; i++)
        text += strlen(t->renewers[i]) + 2 * sizeof(char *);
    return LOGIN + COPIES * text;
}

// A log stores its topic's name twice: by itself, and in its path.
static uint64_t of_replica(size_t topic_name_len, bool has_peers)
{
    return REPLICA + (has_peers ? REPLICATION : 0) + 2 * topic_name_len;
}

static uint64_t of_configs(size_t name_len, const struct meta_config_entry *configs, uint32_t n)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < n; i++)
        sum += capacity_of_config(name_len, configs[i].key, configs[i].value);
    return sum;
}

static uint64_t of_all_but_topics(const struct meta_image *img)
{
    const struct credentials *logins = img->credentials;
    uint32_t acls_n = 0;
    const struct acl *acls = img->acls ? acl_set_all(img->acls, &acls_n) : NULL;
    uint64_t sum = 0;
    for (uint32_t i = 0; i < acls_n; i++)
        sum += capacity_of_acl(&acls[i]);
    for (uint32_t i = 0; i < img->resources_n; i++) {
        const struct meta_resource *r = &img->resources[i];
        size_t name_len = strlen(r->name);
        sum += capacity_of_resource(name_len) + of_configs(name_len, r->configs, r->configs_n);
    }
    for (uint32_t i = 0; i < img->quotas_n; i++)
        sum += capacity_of_quota(&img->quotas[i]);
    for (uint32_t i = 0; i < logins->users_n; i++)
        sum += capacity_of_user(strlen(logins->users[i].name), logins->users[i].salt_n);
    for (uint32_t i = 0; i < logins->tokens_n; i++)
        sum += capacity_of_token(&logins->tokens[i]);
    return sum;
}

// ---- limits -------------------------------------------------------------------------------------------------------------
static uint64_t configured_max(const struct config *cfg)
{
    int64_t set = cfg_int(cfg, CFG_SLUICE_METADATA_MAX_BYTES);
    return set ? (uint64_t)set : memory_plan_of(cfg).metadata_max;
}

uint64_t capacity_own_max(const struct config *cfg)
{
    bool is_set = cfg_int(cfg, CFG_SLUICE_METADATA_MAX_BYTES);
    return state_budget_limit(is_set ? NULL : memory_plan_state(cfg), STATE_METADATA, configured_max(cfg), 1);
}

uint64_t capacity_own_lowered(const struct config *cfg)
{
    uint64_t max = capacity_own_max(cfg);
    return max < configured_max(cfg) ? max : 0;
}

const char *capacity_feature(const struct config *cfg, char out[CAPACITY_FEATURE_MAX])
{
    (void)snprintf(out, CAPACITY_FEATURE_MAX, META_FEATURE_CAPACITY "%" PRIu64, configured_max(cfg));
    return out;
}

// Parses a limit, and returns 0 for none. Kafka's controller does not validate the key, so the text may be anything.
static uint64_t bytes_in(const char *text)
{
    long long n = text ? strtoll(text, NULL, 10) : 0;
    return n > 0 ? (uint64_t)n : 0;
}

uint64_t capacity_stated(const struct meta_broker *node)
{
    const size_t n = strlen(META_FEATURE_CAPACITY);
    for (uint32_t i = 0; i < node->features_n; i++)
        if (!strncmp(node->features[i].name, META_FEATURE_CAPACITY, n))
            return bytes_in(node->features[i].name + n);
    return 0;
}

// The dynamic limit of this node, or else that of all brokers; 0: none is set.
static uint64_t dynamic_max(const struct meta_image *img, int32_t node)
{
    char id[16];
    (void)snprintf(id, sizeof(id), "%d", node);
    const char *own = meta_resource_config(meta_find_resource(img, META_RES_BROKER, id), MAX_KEY);
    return bytes_in(own ? own : meta_resource_config(meta_find_resource(img, META_RES_BROKER, ""), MAX_KEY));
}

// ---- what the nodes hold ------------------------------------------------------------------------------------------------
static struct capacity_node *find_broker(const struct capacity *c, int32_t id)
{
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, c->brokers_n, c->nodes[i].id < id);
    return at < c->brokers_n && c->nodes[at].id == id ? &c->nodes[at] : NULL;
}

const struct capacity_node *capacity_find(const struct capacity *c, int32_t node)
{
    for (uint32_t i = 0; i < c->nodes_n; i++)
        if (c->nodes[i].id == node)
            return &c->nodes[i];
    return NULL;
}

static void add_node(struct capacity *c, const struct meta_image *img, const struct meta_broker *node)
{
    uint64_t set = node->id == img->node_id ? configured_max(img->config) : dynamic_max(img, node->id);
    c->nodes[c->nodes_n++] = (struct capacity_node){.id = node->id, .max = set ? set : capacity_stated(node)};
}

// A node that is down counts too, because it has to hold the metadata when it starts again.
static void list_nodes(struct capacity *c, const struct meta_image *img)
{
    const struct meta_broker self = {.id = img->node_id};
    for (; c->brokers_n < img->brokers_n; c->brokers_n++)
        add_node(c, img, &img->brokers[c->brokers_n]);
    for (const struct meta_broker *b = img->controllers; b < img->controllers + img->controllers_n; b++)
        if (!find_broker(c, b->id) && !node_flag_is_set(img, b->id, NODE_FLAG_REMOVED))
            add_node(c, img, b);
    if (!capacity_find(c, self.id))
        add_node(c, img, &self);
}

// Adds the replicas to their brokers, and returns what every node holds of the topic.
static uint64_t count_topic(struct capacity *c, const struct meta_topic *t)
{
    uint64_t shared = capacity_of_topic(t->name_len) + of_configs(t->name_len, t->configs, t->configs_n);
    for (const struct meta_partition *p = t->partitions; p < t->partitions + t->partitions_n; p++) {
        shared += PARTITION + (uint64_t)ASSIGNMENT * p->replicas_n;
        for (uint32_t i = 0; i < p->replicas_n; i++) {
            struct capacity_node *n = find_broker(c, p->replicas[i]);
            if (n)
                n->used += of_replica(t->name_len, p->replicas_n > 1);
        }
    }
    return shared;
}

struct capacity *capacity_count(const struct meta_image *img, struct arena *a)
{
    struct capacity *c = must_array(a, 1, sizeof(*c));
    c->nodes = must_array(a, (size_t)img->brokers_n + img->controllers_n + 1, sizeof(*c->nodes));
    list_nodes(c, img);
    uint64_t shared = of_all_but_topics(img);
    for (uint32_t i = 0; i < img->topics_n; i++)
        shared += count_topic(c, img->topics[i]);
    for (uint32_t i = 0; i < c->nodes_n; i++)
        c->nodes[i].used += shared;
    return c;
}

// ---- the controller's check ---------------------------------------------------------------------------------------------
// Sets `asked` of each node: the bytes that the growth adds there. A reassignment is charged only to its new brokers, so that it can
// relieve a broker that is full.
static void divide(struct capacity *c, const struct capacity_growth *g)
{
    uint64_t lists = g->partitions ? (uint64_t)g->partitions * PARTITION + g->replicas_n * ASSIGNMENT : 0;
    for (uint32_t i = 0; i < c->nodes_n; i++)
        c->nodes[i].asked = g->shared + lists;
    for (size_t i = 0; i < g->replicas_n; i++) {
        struct capacity_node *n = find_broker(c, g->replicas[i]);
        if (n)
            n->asked += of_replica(g->topic_name_len, g->replicas_n > g->partitions);
    }
}

// The limit in force now, which a broker lowers while other state needs its memory. A dynamic value wins at once, also over the last
// report of a broker that is down.
static uint64_t lowered_max(const struct meta *m, const struct capacity_node *n)
{
    const struct meta_image *img = &m->image->pub;
    if (n->id == img->node_id)
        return capacity_own_max(img->config);
    uint64_t reported = control_lowered_capacity(m, n->id);
    return reported && !dynamic_max(img, n->id) ? reported : n->max;
}

int16_t capacity_admit(const struct meta *m, struct recs *rs, struct capacity_growth growth, char *msg,
                       size_t cap)
{
    const struct meta_image *img = &m->image->pub;
    if (!growth.shared && !growth.replicas_n)
        return KERR_NONE;
    if (!rs->capacity)
        rs->capacity = capacity_count(img, &rs->arena);
    struct capacity *c = rs->capacity;
    divide(c, &growth);
    for (const struct capacity_node *n = c->nodes; n < c->nodes + c->nodes_n; n++) {
        uint64_t max = growth.repairs || !n->asked ? n->max : lowered_max(m, n);
        if (!n->asked || !max || n->used + n->asked <= max)
            continue;
        (void)snprintf(
            msg, cap,
            "Node %d cannot hold more metadata: it has %" PRIu64 " of %" PRIu64
            " bytes, and this needs %" PRIu64 "%s. Delete unused topics, ACLs or configs, or raise "
            "that node's memory limit or " MAX_KEY ".",
            n->id, n->used, max, n->asked, max < n->max ? " (state_bytes has lowered the limit)" : "");
        SL_LOG_EVERY(10000, SL_WARN, "controller", "request refused: %s", msg);
        return KERR_POLICY_VIOLATION;
    }
    for (uint32_t i = 0; i < c->nodes_n; i++)
        c->nodes[i].used += c->nodes[i].asked;
    return KERR_NONE;
}

void capacity_take(const struct meta *m, const struct recs *rs)
{
    if (rs->capacity)
        state_budget_set(memory_plan_state(m->cfg), STATE_METADATA,
                         capacity_find(rs->capacity, m->image->pub.node_id)->used);
}
