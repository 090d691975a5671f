// *Guard rails* are an operator's limits on topics: which may not be deleted, the most partitions, and the least replication factor.
// guard_rails.h has the contracts. This file has three parts:
//
// 1. The checks that the active controller applies to a request. A violation is logged, and returns POLICY_VIOLATION.
// 2. The search for *gaps*: a guard rail that is set on this node, but that a controller may not enforce.
// 3. The comparison of all controllers' values, since only those of the active one apply. Each controller publishes the values of its
//    configuration file in the name of a feature that it registers, and dynamic configs override them.
//
// Parts 2 and 3 only produce texts for the operator.
#include "engine/meta/guard_rails.h"

#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/config/protected_topics.h"
#include "engine/meta/capacity.h"
#include "engine/meta/node_flags.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>

#define PARTITIONS_KEY  "sluice.max.partitions.per.topic"
#define REPLICATION_KEY "sluice.min.replication.factor"

static int16_t refuse(const char *msg)
{
    SL_LOG_EVERY(10000, SL_WARN, "controller", "request refused: %s", msg);
    return KERR_POLICY_VIOLATION;
}

int16_t guard_rails_check_deletion(const struct config *cfg, const char *topic, char *msg, size_t cap)
{
    const struct cfg_list *patterns = cfg_list(cfg, CFG_SLUICE_PROTECTED_TOPICS);
    for (size_t i = 0; i < patterns->count; i++) {
        if (fnmatch(patterns->items[i], topic, 0) != 0)
            continue;
        (void)snprintf(msg, cap, "Topic '%s' cannot be deleted while " PROTECTED_TOPICS_KEY " contains '%s'.",
                       topic, patterns->items[i]);
        return refuse(msg);
    }
    return KERR_NONE;
}

int16_t guard_rails_check_partitions(const struct config *cfg, int64_t count, char *msg, size_t cap)
{
    int64_t most = cfg_int(cfg, CFG_SLUICE_MAX_PARTITIONS_PER_TOPIC);
    if (!most || count <= most)
        return KERR_NONE;
    (void)snprintf(msg, cap, "%" PRId64 " partitions are more than " PARTITIONS_KEY "=%" PRId64 " allows.",
                   count, most);
    return refuse(msg);
}

int16_t guard_rails_check_replication(const struct config *cfg, int64_t factor, char *msg, size_t cap)
{
    int64_t least = cfg_int(cfg, CFG_SLUICE_MIN_REPLICATION_FACTOR);
    if (factor >= least)
        return KERR_NONE;
    (void)snprintf(msg, cap, "Replication factor %" PRId64 " is below " REPLICATION_KEY "=%" PRId64 ".",
                   factor, least);
    return refuse(msg);
}

// ---- gaps ---------------------------------------------------------------------------------------------------------------
// Whether `key` may go unenforced; `msg` then says why. `shared`: the value is a dynamic config of all brokers. A controller that
// states a capacity in its registration (capacity.h) also enforces guard rails.
static bool has_gap(const struct meta_image *img, const char *key, bool shared, char *msg, size_t cap)
{
    bool has_self = img->controller_id == img->node_id;
    uint32_t controllers = has_self;
    for (const struct meta_broker *b = img->controllers; b < img->controllers + img->controllers_n; b++) {
        if (node_flag_is_set(img, b->id, NODE_FLAG_REMOVED))
            continue;
        controllers++;
        has_self |= b->id == img->node_id;
        if (b->id == img->node_id || capacity_stated(b))
            continue;
        (void)snprintf(msg, cap,
                       "%s is not enforced while controller %d is active, which runs Kafka or an earlier "
                       "release. Upgrade it",
                       key, b->id);
        return true;
    }
    if (!controllers)
        (void)snprintf(msg, cap, "%s may not be enforced: no controller has registered that it does so", key);
    else if (!shared && !has_self)
        (void)snprintf(msg, cap,
                       "%s has no effect on a broker that is not a controller. Set it for all nodes with "
                       "`sluice config set broker default`",
                       key);
    return !controllers || (!shared && !has_self);
}

bool guard_rails_have_gap(const struct meta_image *img, char *msg, size_t cap)
{
    const struct config *cfg = img->config;
    if (!cfg)
        return false;
    const struct {
        enum cfg_key id;
        const char *key;
        bool on;
    } rails[] = {
        {CFG_SLUICE_PROTECTED_TOPICS, PROTECTED_TOPICS_KEY,
         cfg_list(cfg, CFG_SLUICE_PROTECTED_TOPICS)->count > 0},
        {CFG_SLUICE_MAX_PARTITIONS_PER_TOPIC, PARTITIONS_KEY,
         cfg_int(cfg, CFG_SLUICE_MAX_PARTITIONS_PER_TOPIC) > 0},
        {CFG_SLUICE_MIN_REPLICATION_FACTOR, REPLICATION_KEY,
         cfg_int(cfg, CFG_SLUICE_MIN_REPLICATION_FACTOR) > 1},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(rails); i++)
        if (rails[i].on &&
            has_gap(img, rails[i].key, cfg_value_from(cfg, rails[i].id) == CFG_FROM_CLUSTER, msg, cap))
            return true;
    return false;
}

// ---- the controllers' values --------------------------------------------------------------------------------------------
// Indexes of rails.values. STATED_USELESS is the flag that an entry of the protected topics can match no name.
enum { RAIL_PROTECTED, RAIL_PARTITIONS, RAIL_REPLICATION, RAILS, STATED_USELESS = RAILS, STATED };
static const char *const KEYS[RAILS] = {PROTECTED_TOPICS_KEY, PARTITIONS_KEY, REPLICATION_KEY};

// The guard rails of one controller.
struct rails {
    int32_t node;
    int64_t values[STATED]; // as in META_FEATURE_GUARD_RAILS; negative: not known
    const char *protected;  // the list of protected topics; NULL: only its digest is known
};

static void take_value(struct rails *r, size_t rail, const char *text)
{
    char unused[PROTECTED_TOPICS_TEXT_MAX];
    if (!text)
        return;
    r->values[rail] = rail == RAIL_PROTECTED ? protected_topics_digest(text) : strtoll(text, NULL, 10);
    if (rail != RAIL_PROTECTED)
        return;
    r->protected = text;
    r->values[STATED_USELESS] = protected_topics_find_useless(text, NULL, unused);
}

static void take_file(struct rails *r, const struct config *cfg)
{
    const char *text = NULL;
    for (size_t i = 0; i < RAILS; i++)
        if (!config_static_text(cfg, KEYS[i], &text))
            take_value(r, i, text);
}

const char *guard_rails_feature(const struct config *file, char out[GUARD_RAILS_FEATURE_MAX])
{
    struct rails r = {0};
    take_file(&r, file);
    (void)snprintf(out, GUARD_RAILS_FEATURE_MAX,
                   META_FEATURE_GUARD_RAILS ".%" PRId64 ".%" PRId64 ".%" PRId64 ".%" PRId64,
                   r.values[RAIL_PROTECTED], r.values[RAIL_PARTITIONS], r.values[RAIL_REPLICATION],
                   r.values[STATED_USELESS]);
    return out;
}

static void take_feature(struct rails *r, const char *name)
{
    const size_t n = strlen(META_FEATURE_GUARD_RAILS);
    const char *p = strncmp(name, META_FEATURE_GUARD_RAILS, n) ? "" : name + n;
    char *end = NULL;
    for (size_t i = 0; i < STATED && *p == '.'; i++, p = end)
        r->values[i] = strtoll(p + 1, &end, 10);
}

// Returns what controller `b` would enforce: its file's values, overridden by the cluster-wide dynamic ones, and then by its own.
static struct rails rails_of(const struct meta_image *img, const struct meta_broker *b)
{
    struct rails r = {.node = b->id, .values = {-1, -1, -1, -1}};
    char id[16];
    (void)snprintf(id, sizeof(id), "%d", b->id);
    for (uint32_t i = 0; i < b->features_n; i++)
        take_feature(&r, b->features[i].name);
    if (b->id == img->node_id && img->config)
        take_file(&r, img->config);
    for (size_t i = 0; i < RAILS; i++) {
        take_value(&r, i, meta_resource_config(meta_find_resource(img, META_RES_BROKER, ""), KEYS[i]));
        take_value(&r, i, meta_resource_config(meta_find_resource(img, META_RES_BROKER, id), KEYS[i]));
    }
    return r;
}

static bool differs(const struct rails *all, uint32_t n, size_t rail, char text[META_MESSAGE_MAX])
{
    const struct rails *first = NULL;
    for (const struct rails *r = all; r < all + n; r++) {
        if (r->values[rail] < 0)
            continue;
        first = first ? first : r;
        if (r->values[rail] == first->values[rail])
            continue;
        (void)snprintf(text, META_MESSAGE_MAX,
                       "%s differs between controllers %d and %d, and only the active one's value applies. "
                       "Set it with `sluice config set broker default`, and unset it for single nodes",
                       KEYS[rail], first->node, r->node);
        return true;
    }
    return false;
}

static bool protects_nothing(const struct rails *all, uint32_t n, char text[META_MESSAGE_MAX])
{
    char entry[PROTECTED_TOPICS_TEXT_MAX] = PROTECTED_TOPICS_KEY
        " has an entry that no topic name can match. That node's log names it at startup";
    for (const struct rails *r = all; r < all + n; r++) {
        if (r->values[STATED_USELESS] <= 0)
            continue;
        (void)protected_topics_find_useless(r->protected, NULL, entry);
        (void)snprintf(text, META_MESSAGE_MAX, "on controller %d, %s", r->node, entry);
        return true;
    }
    return false;
}

// A broker that is down counts, since it can be given replicas.
static bool lacks_brokers(const struct rails *all, uint32_t n, uint32_t brokers, char text[META_MESSAGE_MAX])
{
    int64_t least = 0;
    for (uint32_t i = 0; i < n; i++)
        least = SL_MAX(least, all[i].values[RAIL_REPLICATION]);
    (void)snprintf(text, META_MESSAGE_MAX,
                   REPLICATION_KEY
                   "=%" PRId64
                   " cannot be met with %u broker%s, so no topic can be created. Lower it, or add brokers",
                   least, brokers, brokers == 1 ? "" : "s");
    return least > brokers;
}

void guard_rails_review(const struct meta_image *img, void (*found)(void *arg, const char *text), void *arg)
{
    struct rails *all = must_calloc(img->controllers_n + 1, sizeof(*all));
    char text[META_MESSAGE_MAX];
    uint32_t n = 0;
    for (uint32_t i = 0; i < img->controllers_n; i++)
        if (!node_flag_is_set(img, img->controllers[i].id, NODE_FLAG_REMOVED))
            all[n++] = rails_of(img, &img->controllers[i]);
    if (!n) // a standalone broker, or a metadata version without registrations
        all[n++] = rails_of(img, &(struct meta_broker){.id = img->node_id});
    for (size_t i = 0; i < RAILS; i++)
        if (differs(all, n, i, text))
            found(arg, text);
    if (protects_nothing(all, n, text))
        found(arg, text);
    if (lacks_brokers(all, n, SL_MAX(img->brokers_n, 1u), text))
        found(arg, text);
    free(all);
}
