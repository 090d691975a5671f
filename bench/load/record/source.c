#include "bench/load/record/source.h"

#include <errno.h>
#include <strings.h>
#include <fnmatch.h>
#include <regex.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/batch/batch.h"
#include "engine/client/admin.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

typedef struct kp_metadata_response_metadata_response_topic listed_topic;

static const struct client_to ANY = {.route = CLIENT_ANY};

bool source_selects(const char *pattern, const char *topic, bool internal)
{
    regex_t regex;
    regmatch_t match;
    if (internal || !strpbrk(pattern, "*?+|()[]{}\\^$"))
        return strcmp(pattern, topic) == 0;
    if (fnmatch(pattern, topic, 0) == 0)
        return true;
    if (regcomp(&regex, pattern, REG_EXTENDED))
        return false;
    bool whole = regexec(&regex, topic, 1, &match, 0) == 0 && match.rm_so == 0 && !topic[match.rm_eo];
    regfree(&regex);
    return whole;
}

static int by_name(const void *a, const void *b)
{
    return kp_str_cmp(((const listed_topic *)a)->name, ((const listed_topic *)b)->name);
}

static int name_to_topic(const void *name, const void *topic)
{
    return kp_str_cmp(*(const struct kp_str *)name, kp_str_of(((const struct recording_topic *)topic)->name));
}

int source_find(const struct recording *r, struct kp_str name)
{
    const struct recording_topic *t = bsearch(&name, r->topics, r->topics_n, sizeof(*t), name_to_topic);
    return t ? (int)(t - r->topics) : -1;
}

// ---- topics ---------------------------------------------------------------------------------------------------------
// Moves the selected topics to the front, and counts them and their partitions.
static int select_topics(struct client *client, const char *const *patterns, uint32_t patterns_n,
                         struct kp_metadata_response *m, struct recording *r, struct arena *a)
{
    bool *used = must_array(a, patterns_n, sizeof(*used));
    uint64_t partitions = 0;
    sl_sort(m->topics, (size_t)SL_MAX(m->topics_n, 0), sizeof(*m->topics), by_name);
    for (int32_t i = 0; i < m->topics_n; i++) {
        const listed_topic t = m->topics[i];
        if (t.name.n <= 0 || t.name.n > RECORDING_NAME_MAX || t.partitions_n <= 0)
            continue;
        const char *name = must_have(arena_strndup(a, t.name.p, (size_t)t.name.n));
        bool selected = false;
        for (uint32_t k = 0; k < patterns_n; k++)
            if (source_selects(patterns[k], name, t.is_internal))
                selected = used[k] = true;
        if (!selected)
            continue;
        m->topics[r->topics_n++] = t;
        partitions += (uint64_t)t.partitions_n;
    }
    for (uint32_t k = 0; k < patterns_n; k++)
        if (!used[k])
            return client_fail(client, -ENOENT,
                               "%s matches no topic that this user may see; `sluice topic list` shows them",
                               patterns[k]);
    if (r->topics_n > RECORDING_TOPICS_MAX || partitions > RECORDING_PARTITIONS_MAX)
        return client_fail(
            client, -E2BIG,
            "%u topics with %llu partitions match, and a recording holds %d with %d: select fewer",
            r->topics_n, (unsigned long long)partitions, RECORDING_TOPICS_MAX, RECORDING_PARTITIONS_MAX);
    r->partitions_n = (uint32_t)partitions;
    return 0;
}

static uint32_t broker_number(const struct kp_metadata_response *m, int32_t id, uint32_t brokers)
{
    uint32_t lower = 0;
    for (int32_t i = 0; i < m->brokers_n; i++)
        lower += m->brokers[i].node_id < id;
    return SL_MIN(lower, brokers - 1);
}

static void take_topics(const struct kp_metadata_response *m, struct recording *r)
{
    uint32_t first = 0;
    r->cluster = recording_cluster_hash(m->cluster_id.p, (size_t)SL_MAX(m->cluster_id.n, 0));
    r->brokers = (uint32_t)SL_MIN(SL_MAX(m->brokers_n, 1), (int32_t)RECORDING_BROKERS_MAX);
    r->topics = must_array(&r->arena, r->topics_n, sizeof(*r->topics));
    r->partitions = must_array(&r->arena, r->partitions_n, sizeof(*r->partitions));
    for (uint32_t i = 0; i < r->topics_n; i++) {
        const listed_topic *t = &m->topics[i];
        int32_t replicas = RECORDING_REPLICAS_MAX; // the fewest: a partition that is being moved has more
        for (int32_t k = 0; k < t->partitions_n; k++) {
            uint32_t index = (uint32_t)t->partitions[k].partition_index;
            replicas = SL_MIN(replicas, SL_MAX(t->partitions[k].replica_nodes_n, 1));
            r->partitions[first + (uint32_t)k].topic = i;
            if (index < (uint32_t)t->partitions_n)
                r->partitions[first + index].broker =
                    broker_number(m, t->partitions[k].leader_id, r->brokers);
        }
        r->topics[i] = (struct recording_topic){
            .name = must_have(arena_strndup(&r->arena, t->name.p, (size_t)t->name.n)),
            .partitions = (uint32_t)t->partitions_n,
            .replicas = (uint32_t)replicas,
            .first_partition = first};
        first += (uint32_t)t->partitions_n;
    }
}

// ---- settings -------------------------------------------------------------------------------------------------------
// The largest value is the default, and stands for "not set".
static uint64_t flush_setting(const char *value)
{
    long long n = strtoll(value, NULL, 10);
    return n < 0 || n == INT64_MAX ? 0 : 1 + (uint64_t)n;
}

static void take_setting(struct recording_topic *t, struct kp_str key, const char *value)
{
    if (kp_str_eq(key, kp_str_of("min.insync.replicas"))) {
        t->min_isr = (uint32_t)SL_MIN(SL_MAX(strtol(value, NULL, 10), 1L), (long)RECORDING_REPLICAS_MAX);
    } else if (kp_str_eq(key, kp_str_of("cleanup.policy"))) {
        t->policy = (strstr(value, "delete") ? RECORDING_DELETE : 0) |
                    (strstr(value, "compact") ? RECORDING_COMPACT : 0);
    } else if (kp_str_eq(key, kp_str_of("compression.type"))) {
        int codec =
            strcmp(value, "uncompressed") ? batch_codec_from_name(value, strlen(value)) : BATCH_CODEC_NONE;
        t->compression = codec < 0 ? 0 : 1 + (uint32_t)codec;
    } else if (kp_str_eq(key, kp_str_of("write.caching"))) {
        t->write_caching = strcasecmp(value, "true") == 0;
    } else if (kp_str_eq(key, kp_str_of("flush.messages"))) {
        t->flush_messages = flush_setting(value);
    } else if (kp_str_eq(key, kp_str_of("flush.ms"))) {
        t->flush_ms = flush_setting(value);
    }
}

// Reading a topic does not include the right to see its settings, so a failure only leaves them unknown.
static void describe_settings(struct client *client, struct recording *r, struct arena *a)
{
    config_list *topics = must_array(a, r->topics_n, sizeof(*topics));
    for (uint32_t i = 0; i < r->topics_n; i++)
        topics[i].resource_name = kp_str_of(r->topics[i].name);
    client_describe_topics(client, ANY,
                           CONFIG_KEYS("min.insync.replicas", "cleanup.policy", "compression.type",
                                       "write.caching", "flush.messages", "flush.ms"),
                           topics, r->topics_n, a);
    for (uint32_t topic = 0; topic < r->topics_n; topic++) {
        const config_list *found = &topics[topic];
        for (int32_t k = 0; !found->error_code && k < found->configs_n; k++) {
            struct kp_str value = found->configs[k].value;
            if (value.n > 0)
                take_setting(&r->topics[topic], found->configs[k].name,
                             must_have(arena_strndup(a, value.p, (size_t)value.n)));
        }
    }
}

int source_describe(struct client *client, const char *const *patterns, uint32_t patterns_n,
                    struct recording *r)
{
    struct kp_metadata_request request = {.topics_n = -1}; // all of them
    struct kp_metadata_response response;
    struct arena a;
    arena_init(&a, 0);
    int rc = client_ask(client, ANY, KEY_METADATA, &request, &response, &a);
    if (!rc) {
        client_nodes_take(client, &response);
        rc = select_topics(client, patterns, patterns_n, &response, r, &a);
    }
    if (!rc)
        take_topics(&response, r);
    if (!rc)
        describe_settings(client, r, &a);
    arena_free(&a);
    return rc;
}
