#include "tools/access/lookup.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/pipeline.h"
#include "engine/io/expiry_clock.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"

typedef struct kp_metadata_response_metadata_response_partition metadata_partition;

bool id_list_has(struct id_list list, int32_t id)
{
    for (int32_t i = 0; i < list.n; i++)
        if (list.v[i] == id)
            return true;
    return false;
}

static int by_name(const void *x, const void *y)
{
    const metadata_topic *a = x, *b = y;
    return kp_str_cmp(a->name, b->name);
}

static int by_index(const void *x, const void *y)
{
    const metadata_partition *a = x, *b = y;
    return sl_compare_i32(&a->partition_index, &b->partition_index);
}

int lookup_topics(struct client *c, const char *const *names, uint32_t n, struct kp_metadata_response *out,
                  struct arena *a)
{
    struct kp_metadata_request req;
    kp_metadata_request_init(&req);
    req.allow_auto_topic_creation = false;
    req.topics_n = n ? (int32_t)n : -1;
    req.topics = must_array(a, n, sizeof(*req.topics));
    for (uint32_t i = 0; i < n; i++)
        req.topics[i].name = kp_str_of(names[i]);
    int rc = client_ask(c, (struct client_to){0}, KEY_METADATA, &req, out, a);
    if (rc)
        return rc;
    sl_sort(out->topics, (size_t)out->topics_n, sizeof(*out->topics), by_name);
    for (int32_t i = 0; i < out->topics_n; i++)
        sl_sort(out->topics[i].partitions, (size_t)SL_MAX(out->topics[i].partitions_n, 0),
                sizeof(metadata_partition), by_index);
    return 0;
}

static const config_list *describe(struct client *c, struct config_query q, struct arena *a)
{
    config_list *list = must_array(a, 1, sizeof(*list));
    q.synonyms = true;
    return client_describe_configs(c, q, list, a) || list->resource_type == RESOURCE_MISSING ? NULL : list;
}

const config_list *lookup_topic_configs(struct client *c, const char *topic, const char *const *keys,
                                        struct arena *a)
{
    return describe(c, (struct config_query){.type = RESOURCE_TOPIC, .name = topic, .keys = keys}, a);
}

const config_list *lookup_broker_configs(struct client *c, int32_t id, const char *const *keys,
                                         struct arena *a)
{
    const struct client_to to = {.route = CLIENT_NODE, .node = id, .no_retry = true};
    return describe(c, (struct config_query){.to = to, .type = RESOURCE_BROKER, .keys = keys}, a);
}

const char *lookup_value(const config_list *list, const char *key, struct arena *a)
{
    const config_entry *e = list ? config_list_find(list, key) : NULL;
    return e && e->value.n >= 0 ? must_have(arena_strndup(a, e->value.p, (size_t)e->value.n)) : NULL;
}

const struct client_setting *lookup_change(const struct client_setting *changes, uint32_t n, const char *key)
{
    while (n--)
        if (!strcmp(changes[n].key, key))
            return &changes[n];
    return NULL;
}

static void ask_clock(void *item)
{
    struct broker_clock *b = item;
    node_clock_query_init(&b->q, b->to.node);
    if (client_ask(b->client, b->to, KEY_DESCRIBE_CONFIGS, &b->q.request, &b->q.response, b->arena)) {
        const char *why = client_error(b->client);
        b->failure = must_have(arena_strndup(b->arena, why, strlen(why)));
    }
    b->known = !b->failure && node_clock_take(&b->q.response, &b->clock);
    b->untrusted = b->known && !kp_str_eq(b->clock.state, kp_str_of(clock_state_name(CLOCK_TRUSTED)));
}

const struct broker_clock *lookup_clocks(struct client *c, uint32_t timeout_ms, uint32_t *n, struct arena *a)
{
    *n = client_nodes_n(c);
    struct broker_clock *all = must_array(a, *n, sizeof(*all));
    for (uint32_t i = 0; i < *n; i++)
        all[i] = (struct broker_clock){
            .client = c,
            .arena = a,
            .to = {.route = CLIENT_NODE, .node = client_node(c, i)->id, .timeout_ms = timeout_ms},
            .clock = {-1, -1, KP_STR_NULL}};
    client_each_at_once(ask_clock, all, *n, sizeof(*all));
    return all;
}
