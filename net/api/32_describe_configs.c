// DescribeConfigs (key 32), versions 0-4: topics, this broker, its loggers, client metrics.
//
// Values come from the configuration in force: topics' own, dynamic configs of this broker and of all brokers, static ones,
// defaults. A broker's empty name asks for the dynamic configs of all brokers.
//
// Deviations from upstream 4.3:
// - Our own keys (sluice.*, write.caching) are listed as well; documentation is in our words.
// - Version 0 says which values are defaults; Kafka 3.9 says so of none.
// - inter.broker.protocol.version is listed as in Kafka 3, and the other keys of Kafka 3 when they are set.
// - The states for `sluice doctor`, such as sluice.disk.limit.reached, are no settings, and are described when asked for by name.
// - KP_HEALTH, KP_CHECKLIST and KP_CLOCK ask for reports (proto/checkup.h).
// - There is one logger, "root".
// - A resource that is named twice is answered once.
#include "net/api/common.h"
#include "net/api/long_list.h"

#include "engine/base/sbuf.h"
#include "engine/io/threads/threads.h"
#include "engine/shard/health/cpu_use.h"
#include "net/monitoring/checkup_report.h"
#include "proto/checkup.h"
#include "proto/gen/describe_configs_request.h"
#include "proto/gen/describe_configs_response.h"

#include <stdlib.h>
#include <string.h>

typedef struct kp_describe_configs_request_describe_configs_resource in_resource;
typedef struct kp_describe_configs_response_describe_configs_result out_resource;
typedef struct kp_describe_configs_response_describe_configs_resource_result out_config;

struct state {
    struct kp_describe_configs_request m;
    struct api_set seen;
    bool known;
    // Topics share what they do not override. By key; one that is not listed has no name.
    out_config *topic_defaults;
    out_config *configs; // of the resource that is being described
    size_t configs_cap;
};

static out_config *configs_room(struct req *r, size_t n)
{
    struct state *st = r->state;
    if (n > st->configs_cap) {
        st->configs = req_alloc_array(r, n, sizeof(*st->configs));
        st->configs_cap = n;
    }
    return st->configs;
}

static bool wanted(const in_resource *in, const char *name)
{
    if (in->configuration_keys_n <= 0)
        return true;
    for (int32_t i = 0; i < in->configuration_keys_n; i++)
        if (kp_str_eq(in->configuration_keys[i], kp_str_of(name)))
            return true;
    return false;
}

static bool asks_for(const in_resource *in, const char *report)
{
    return in->configuration_keys_n > 0 && kp_str_eq(in->configuration_keys[0], kp_str_of(report));
}

static void synonyms_fill(struct req *r, const struct cfg_view *v, out_config *o)
{
    o->synonyms_n = (int32_t)v->synonym_count;
    o->synonyms = req_alloc_array(r, v->synonym_count, sizeof(*o->synonyms));
    for (size_t i = 0; i < v->synonym_count; i++)
        o->synonyms[i] = (struct kp_describe_configs_response_describe_configs_synonym){
            .name = kp_str_of(v->synonyms[i].name),
            .value = api_copy(r, v->synonyms[i].value),
            .source = (int8_t)v->synonyms[i].origin};
}

static void config_add(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                       const struct cfg_view *v, out_resource *out)
{
    if (v->internal || !wanted(in, v->name))
        return;
    out_config *o = &out->configs[out->configs_n++];
    kp_describe_configs_response_describe_configs_resource_result_init(o);
    o->name = kp_str_of(v->name);
    o->value = v->sensitive ? KP_STR_NULL : api_copy(r, v->value); // the view's scratch does not stay
    o->read_only = v->read_only;
    o->config_source = (int8_t)v->origin;
    o->is_default = v->origin == CFG_ORIGIN_DEFAULT;
    o->is_sensitive = v->sensitive;
    o->config_type = (int8_t)v->type;
    o->documentation = m->include_documentation ? kp_str_of(v->doc) : KP_STR_NULL;
    if (m->include_synonyms)
        synonyms_fill(r, v, o);
}

static int16_t fail(out_resource *out, int16_t error, struct kp_str why)
{
    out->error_code = error;
    out->error_message = why;
    return error;
}

static const char *override_of(const struct meta_topic *t, const char *key)
{
    for (uint32_t i = 0; i < t->configs_n; i++)
        if (!strcmp(t->configs[i].key, key))
            return t->configs[i].value;
    return NULL;
}

// As it was set: a small segment.bytes is stored under two keys.
static const char *own_value(const struct meta_topic *t, enum topic_key k)
{
    if (k != TOPIC_SEGMENT_BYTES && k != TOPIC_INTERNAL_SEGMENT_BYTES)
        return override_of(t, topic_key_name(k));
    const char *internal = override_of(t, topic_key_name(TOPIC_INTERNAL_SEGMENT_BYTES));
    const char *set =
        topic_config_segment_bytes(override_of(t, topic_key_name(TOPIC_SEGMENT_BYTES)), internal);
    if (k == TOPIC_SEGMENT_BYTES)
        return set;
    return set == internal ? NULL : internal;
}

static const out_config *topic_defaults(struct req *r)
{
    struct state *st = r->state;
    if (st->topic_defaults)
        return st->topic_defaults;
    st->topic_defaults = req_alloc_array(r, TOPIC_KEY_COUNT, sizeof(*st->topic_defaults));
    for (int k = 0; k < TOPIC_KEY_COUNT; k++) {
        struct cfg_view v;
        topic_config_view(net_config(r->net), (enum topic_key)k, NULL, &v);
        config_add(r, &st->m, &(in_resource){0}, &v, &(out_resource){.configs = &st->topic_defaults[k]});
    }
    return st->topic_defaults;
}

static void describe_topic(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                           out_resource *out)
{
    const char *bad = api_topic_name_error(r, in->resource_name);
    const struct meta_topic *t = api_topic(r, in->resource_name);
    if (bad) {
        fail(out, KERR_INVALID_TOPIC_EXCEPTION, kp_str_of(bad));
        return;
    }
    if (!t) {
        out->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
        return;
    }
    const out_config *defaults = topic_defaults(r);
    out->configs = configs_room(r, TOPIC_KEY_COUNT);
    for (int k = 0; k < TOPIC_KEY_COUNT; k++) {
        struct cfg_view v;
        const char *name = topic_key_name((enum topic_key)k);
        if (!wanted(in, name))
            continue;
        const char *own = own_value(t, (enum topic_key)k);
        if (own) {
            topic_config_view(net_config(r->net), (enum topic_key)k, own, &v);
            config_add(r, m, in, &v, out);
        } else if (defaults[k].name.p) {
            out->configs[out->configs_n++] = defaults[k];
        }
    }
}

// KERR_NONE if the resource's name is this broker's id.
static int16_t check_broker(struct req *r, const in_resource *in, bool may_be_empty, out_resource *out)
{
    int32_t own = net_image(r->net)->node_id;
    const char *name = api_cstr(r, in->resource_name);
    char *end;
    errno = 0;
    long id = strtol(name, &end, 10);
    if (end == name || *end || errno || id < INT32_MIN || id > INT32_MAX)
        return fail(out, KERR_INVALID_REQUEST,
                    api_text(r, "Broker id must be an integer, but it is: %s", name));
    if (id != own)
        return fail(out, KERR_INVALID_REQUEST,
                    api_text(r, "Unexpected broker id, expected %d%s but received %s", own,
                             may_be_empty ? " or empty string," : "", name));
    return KERR_NONE;
}

// The dynamic configs of all brokers, and nothing else.
static void describe_cluster(struct req *r, const struct kp_describe_configs_request *m,
                             const in_resource *in, out_resource *out)
{
    const struct meta_resource *c = meta_find_resource(net_image(r->net), META_RES_BROKER, "");
    out->configs = configs_room(r, c ? c->configs_n : 0);
    for (uint32_t i = 0; c && i < c->configs_n; i++) {
        struct cfg_view v;
        config_layer_view(net_config(r->net), c->configs[i].key, NULL, c->configs[i].value, false, &v);
        config_add(r, m, in, &v, out);
    }
}

// Dynamic configs of no key of the table: for one listener, or a plugin's. With `below`, those are of the stronger layer.
static void add_strangers(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                          const struct meta_resource *of, const struct meta_resource *below,
                          out_resource *out)
{
    const struct meta_resource *own =
        meta_find_resource(net_image(r->net), META_RES_BROKER, api_cstr(r, in->resource_name));
    bool broker = of == own;
    for (uint32_t i = 0; of && i < of->configs_n; i++) {
        const char *key = of->configs[i].key, *value = of->configs[i].value;
        struct cfg_view v;
        if (cfg_key_find(key) >= 0 || (!broker && meta_resource_config(own, key)))
            continue;
        config_layer_view(net_config(r->net), key, broker ? value : NULL,
                          broker ? meta_resource_config(below, key) : value, true, &v);
        config_add(r, m, in, &v, out);
    }
}

// For `sluice doctor`, which asks for these by name. The text is empty while all is well.
static void add_status(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                       out_resource *out, const char *name, const char *text, const char *doc)
{
    const struct cfg_view v = {.name = name,
                               .value = text,
                               .doc = doc,
                               .type = CFG_STRING,
                               .origin = CFG_ORIGIN_DEFAULT,
                               .read_only = true};
    if (in->configuration_keys_n > 0)
        config_add(r, m, in, &v, out);
}

static void add_disk_limit(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                           out_resource *out)
{
    char text[128] = "";
    if (report_metric(r->net, METRIC_DISK_AT_BYTES))
        snprintf(text, sizeof(text), "throughput limit, about %llu MB/s",
                 (unsigned long long)report_metric(r->net, METRIC_DISK_LIMIT_BYTES) / 1000000);
    else if (report_metric(r->net, METRIC_DISK_AT_REQUESTS))
        snprintf(text, sizeof(text), "IOPS limit, about %llu requests/s",
                 (unsigned long long)report_metric(r->net, METRIC_DISK_LIMIT_REQUESTS));
    add_status(r, m, in, out, "sluice.disk.limit.reached", text, "The limit that a data volume is at.");
}

static void add_shared_folders(struct req *r, const struct kp_describe_configs_request *m,
                               const in_resource *in, out_resource *out)
{
    struct sbuf text;
    sbuf_init(&text);
    threads_shared_folders(&text);
    add_status(r, m, in, out, "sluice.disk.shared.folders", sbuf_cstr(&text),
               "Log directories on FUSE, virtiofs or 9P that are used without io_uring.");
    sbuf_free(&text);
}

static void add_store_problem(struct req *r, const struct kp_describe_configs_request *m,
                              const in_resource *in, out_resource *out)
{
    const char *text = report_metric(r->net, METRIC_TIER_STORE_CHANGED)
                           ? "has changed, and lacks this broker's remote records"
                       : report_metric(r->net, METRIC_TIER_STORE_FOREIGN)
                           ? "belongs to another cluster with the same cluster id"
                       : report_metric(r->net, METRIC_TIER_STORE_FAILING)
                           ? "fails requests, or does not respond"
                           : "";
    add_status(r, m, in, out, "sluice.tier.store.problem", text, "Why the remote store cannot be used.");
}

static void add_shard_advice(struct req *r, const struct kp_describe_configs_request *m,
                             const in_resource *in, out_resource *out)
{
    char text[CPU_ADVICE_MAX];
    cpu_use_advise(r->net->cfg.placement, r->net->cfg.metrics, r->net->cfg.metrics_n, text);
    add_status(r, m, in, out, "sluice.shards.advice", text,
               "Why the number of shards does not suit the present load.");
}

static void describe_broker(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                            out_resource *out)
{
    if (in->resource_name.n <= 0) {
        describe_cluster(r, m, in, out);
        return;
    }
    if (check_broker(r, in, true, out))
        return;
    if (asks_for(in, KP_CHECKLIST)) {
        report_checklist(r, out);
        return;
    }
    const struct meta_resource *c = meta_find_resource(net_image(r->net), META_RES_BROKER, ""),
                               *own = meta_find_resource(net_image(r->net), META_RES_BROKER,
                                                         api_cstr(r, in->resource_name));
    size_t more = (c ? c->configs_n : 0) + (own ? own->configs_n : 0);
    struct cfg_view v;
    for (size_t i = 0; config_listener_view(net_config(r->net), i, &v); i++)
        more++;
    out->configs = configs_room(r, CFG_KEY_COUNT + more + 4);
    for (int k = 0; k < CFG_KEY_COUNT; k++) {
        config_view(net_config(r->net), (enum cfg_key)k, &v);
        config_add(r, m, in, &v, out);
    }
    for (size_t i = 0; config_listener_view(net_config(r->net), i, &v); i++)
        if (!meta_resource_config(own, v.name) && !meta_resource_config(c, v.name))
            config_add(r, m, in, &v, out);
    add_strangers(r, m, in, own, c, out);
    add_strangers(r, m, in, c, NULL, out);
    add_disk_limit(r, m, in, out);
    add_shared_folders(r, m, in, out);
    add_store_problem(r, m, in, out);
    add_shard_advice(r, m, in, out);
}

static const char *log_level(void)
{
    return sl_log_enabled(SL_DEBUG)  ? "DEBUG"
           : sl_log_enabled(SL_INFO) ? "INFO"
           : sl_log_enabled(SL_WARN) ? "WARN"
                                     : "ERROR";
}

static void describe_logger(struct req *r, const in_resource *in, out_resource *out)
{
    if (in->resource_name.n <= 0) {
        fail(out, KERR_INVALID_REQUEST, KP_STR_LIT("Broker id must not be empty"));
        return;
    }
    if (check_broker(r, in, false, out) || !wanted(in, "root"))
        return;
    out->configs = configs_room(r, 1);
    out->configs_n = 1;
    kp_describe_configs_response_describe_configs_resource_result_init(out->configs);
    out->configs->name = KP_STR_LIT("root");
    out->configs->value = kp_str_of(log_level());
    out->configs->config_source = CFG_ORIGIN_LOGGER;
    out->configs->documentation = KP_STR_NULL;
}

// A group's or a metrics subscription's.
static void describe_resource(struct req *r, const struct kp_describe_configs_request *m,
                              const in_resource *in, out_resource *out)
{
    bool group = in->resource_type == META_RES_GROUP;
    enum cfg_resource kind = group ? CFG_RESOURCE_GROUP : CFG_RESOURCE_METRICS;
    size_t n = config_resource_keys(kind);
    if (in->resource_name.n <= 0) {
        fail(out, KERR_INVALID_REQUEST,
             group ? KP_STR_LIT("Group name must not be empty")
                   : KP_STR_LIT("Client metrics subscription name must not be empty"));
        return;
    }
    const struct meta_resource *own =
        meta_find_resource(net_image(r->net), in->resource_type, api_cstr(r, in->resource_name));
    out->configs = configs_room(r, n);
    for (size_t i = 0; i < n; i++) {
        struct cfg_view v;
        config_resource_view(kind, net_config(r->net), i,
                             meta_resource_config(own, config_resource_key(kind, i)), &v);
        config_add(r, m, in, &v, out);
    }
}

// A refusal is not audited: the console asks every few seconds, for any user.
static void describe_health(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                            out_resource *out)
{
    struct kp_str key = kp_str_of(topic_key_name(TOPIC_MIN_INSYNC_REPLICAS));
    bool topic = in->resource_type == META_RES_TOPIC;
    if (!auth_sees(r, ACL_DESCRIBE, AUTH_CLUSTER) &&
        !(topic && auth_sees(r, ACL_DESCRIBE, ACL_TOPIC, in->resource_name)))
        out->error_code = topic ? KERR_TOPIC_AUTHORIZATION_FAILED : KERR_CLUSTER_AUTHORIZATION_FAILED;
    else if (topic)
        describe_topic(r, m, &(in_resource){META_RES_TOPIC, in->resource_name, &key, 1}, out);
    else if (!check_broker(r, in, false, out))
        report_health(r, out);
    if (topic && !out->error_code)
        report_topic(r, api_topic(r, in->resource_name), out);
}

static void describe_clock(struct req *r, const in_resource *in, out_resource *out)
{
    if (!auth_sees(r, ACL_DESCRIBE, AUTH_CLUSTER) && !auth_sees(r, ACL_CLUSTER_ACTION, AUTH_CLUSTER))
        out->error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
    else if (!check_broker(r, in, false, out))
        report_clock(r, out);
}

static void describe(struct req *r, const struct kp_describe_configs_request *m, const in_resource *in,
                     out_resource *out)
{
    if (asks_for(in, KP_HEALTH)) {
        describe_health(r, m, in, out);
        return;
    }
    if (in->resource_type == META_RES_BROKER && asks_for(in, KP_CLOCK)) {
        describe_clock(r, in, out);
        return;
    }
    int16_t denied = auth_configs(r, ACL_DESCRIBE_CONFIGS, in->resource_type, in->resource_name);
    if (denied) {
        fail(out, denied, kp_str_of(kerr_text(denied)));
        return;
    }
    switch (in->resource_type) {
    case META_RES_TOPIC:
        describe_topic(r, m, in, out);
        break;
    case META_RES_BROKER:
        describe_broker(r, m, in, out);
        break;
    case META_RES_LOGGER:
        describe_logger(r, in, out);
        break;
    default:
        describe_resource(r, m, in, out);
        break;
    }
}

// A kind that nobody knows spoils the whole request, as upstream has it.
static bool known_kinds(const struct kp_describe_configs_request *m)
{
    for (int32_t i = 0; i < m->resources_n; i++) {
        int8_t t = m->resources[i].resource_type;
        if (t != META_RES_TOPIC && t != META_RES_BROKER && t != META_RES_LOGGER && t != META_RES_METRICS &&
            t != META_RES_GROUP)
            return false;
    }
    return true;
}

static bool repeated(struct req *r, struct api_set *seen, const in_resource *in, uint32_t i)
{
    size_t n = (size_t)SL_MAX(in->resource_name.n, 0);
    char *key = req_alloc(r, n + 1);
    key[0] = (char)in->resource_type;
    if (n)
        memcpy(key + 1, in->resource_name.p, n);
    return api_set_put(seen, key, n + 1, i) != i;
}

static void add_resource(struct req *r, struct long_list *l, uint32_t i)
{
    struct state *st = r->state;
    const in_resource *in = &st->m.resources[i];
    out_resource out;
    const struct kp_describe_configs_response one = {.results = &out, .results_n = 1};
    if (repeated(r, &st->seen, in, i))
        return;
    kp_describe_configs_response_describe_configs_result_init(&out);
    out.resource_type = in->resource_type;
    out.resource_name = in->resource_name;
    if (st->known)
        describe(r, &st->m, in, &out);
    else
        fail(&out, KERR_INVALID_REQUEST, kp_str_of(kerr_text(KERR_INVALID_REQUEST)));
    LONG_LIST_ADD(l, &one, describe_configs_response);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, describe_configs_request) || !api_require_image(r))
        return;
    uint32_t n = (uint32_t)SL_MAX(st->m.resources_n, 0);
    st->known = known_kinds(&st->m);
    api_set_init(r, &st->seen, n);
    long_list_respond(r, n, true, add_resource);
}

const struct api_handler api_describe_configs = {.key = 32, .min = 0, .max = 4, .start = start};
