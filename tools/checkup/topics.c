// This file reads the partitions and their reassignments from one broker, and finds out whether ACLs hide any.
#include "tools/checkup/prober_private.h"

#include "engine/auth/acl.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "proto/checkup.h"
#include "proto/gen/describe_acls_request.h"
#include "proto/gen/describe_acls_response.h"
#include "proto/gen/list_partition_reassignments_request.h"
#include "proto/gen/metadata_request.h"

#define MIN_ISR "min.insync.replicas"

typedef struct kp_metadata_response_metadata_response_topic topic;

static int by_name(const void *a, const void *b)
{
    return kp_str_cmp(((const topic *)a)->name, ((const topic *)b)->name);
}

// -1: there is none.
static int32_t topic_index(const struct checkup *k, struct kp_str name)
{
    const struct kp_metadata_response *m = &k->metadata;
    int32_t at = SL_LOWER_BOUND(int32_t, i, m->topics_n, kp_str_cmp(m->topics[i].name, name) < 0);
    return at < m->topics_n && kp_str_eq(m->topics[at].name, name) ? at : -1;
}

// A null name asks for the topics that the user may describe.
static int ask_metadata(struct contact *to, struct kp_str name, struct kp_metadata_response *m)
{
    struct kp_metadata_request_metadata_request_topic wanted = {.name = name};
    const struct kp_metadata_request req = {.topics = &wanted, .topics_n = name.n < 0 ? -1 : 1};
    return contact_ask(to, KEY_METADATA, &req, m);
}

// ---- hidden topics, where the broker does not say ---------------------------------------------------------------------
static bool acls_are_off(struct contact *source)
{
    const struct kp_describe_acls_request req = {.resource_type_filter = ACL_TOPIC,
                                                 .resource_name_filter = KP_STR_LIT(KP_ALL_TOPICS),
                                                 .pattern_type_filter = ACL_LITERAL,
                                                 .principal_filter = KP_STR_NULL,
                                                 .host_filter = KP_STR_NULL,
                                                 .operation = ACL_ANY,
                                                 .permission_type = ACL_ANY};
    struct kp_describe_acls_response resp;
    return !contact_ask(source, KEY_DESCRIBE_ACLS, &req, &resp) && resp.error_code == KERR_SECURITY_DISABLED;
}

// A topic that the metadata lacks may also have just been created or deleted.
static bool is_hidden(struct contact *to, struct kp_str name)
{
    struct kp_metadata_response m;
    return topic_index(to->prober->k, name) < 0 && (ask_metadata(to, name, &m) || m.topics_n != 1 ||
                                                    m.topics->error_code == KERR_TOPIC_AUTHORIZATION_FAILED);
}

// DescribeLogDirs names every topic on a broker, whatever the topics' ACLs are.
static bool stores_no_hidden_topic(struct contact *to)
{
    log_dirs resp;
    if (client_describe_log_dirs(to->client, (struct client_to){.no_retry = true}, true, &resp,
                                 to->prober->k->arena))
        return false;
    for (int32_t d = 0; d < resp.results_n; d++)
        for (int32_t t = 0; t < resp.results[d].topics_n; t++)
            if (is_hidden(to, resp.results[d].topics[t].name))
                return false;
    return resp.results_n > 0;
}

// `wildcard`: the user may describe a topic that no ACL names. That has to do for the topics of brokers that are down.
static bool sees_all_topics(struct contact *source, bool wildcard)
{
    const struct checkup *k = source->prober->k;
    bool all = k->quorum.state != QUORUM_UNKNOWN;
    if (all && wildcard && acls_are_off(source))
        return true;
    for (uint32_t i = 0; i < k->nodes_n; i++)
        all &= wildcard || (!k->nodes[i].fenced && !k->nodes[i].no_response);
    for (struct contact *to = source->prober->contacts; all && to; to = to->next)
        all = to->visit.error || !to->visit.listed || stores_no_hidden_topic(to);
    return all;
}

// ---- min.insync.replicas ----------------------------------------------------------------------------------------------
static bool needs_min_isr(const topic *t, bool thorough)
{
    for (int32_t i = 0; i < t->partitions_n; i++)
        if (t->partitions[i].leader_id < 0 ||
            t->partitions[i].replica_nodes_n > (thorough ? 1 : t->partitions[i].isr_nodes_n))
            return true;
    return false;
}

// Only Sluice reports them, and it lists partitions in the order of their numbers.
static void take_unsynced(struct checkup *k, int32_t at, const config_list *r)
{
    const int32_t prefix = sizeof(KP_UNSYNCED) - 1, partitions = k->metadata.topics[at].partitions_n;
    for (int32_t i = 0; i < r->configs_n; i++) {
        struct kp_str name = r->configs[i].name;
        if (name.n <= prefix || memcmp(name.p, KP_UNSYNCED, (size_t)prefix) != 0)
            continue;
        long index = strtol(checkup_text(k, "%.*s", name.n - prefix, name.p + prefix), NULL, 10);
        if (!k->unsynced[at])
            k->unsynced[at] = must_array(k->arena, (size_t)partitions, sizeof(struct kp_str));
        if (index >= 0 && index < partitions)
            k->unsynced[at][index] = r->configs[i].value;
    }
}

static void take_topic_report(struct checkup *k, const config_list *r)
{
    int32_t at = topic_index(k, r->resource_name);
    struct kp_str value = config_list_value(r, MIN_ISR);
    if (at < 0 || value.n <= 0)
        return;
    take_unsynced(k, at, r);
    long n = strtol(checkup_text(k, "%.*s", value.n, value.p), NULL, 10);
    k->min_isr[at] = n > 0 && n <= INT32_MAX ? (int32_t)n : 0;
}

static void ask_min_isr(struct contact *source, bool thorough)
{
    struct checkup *k = source->prober->k;
    config_list *topics = must_array(k->arena, (size_t)k->metadata.topics_n, sizeof(*topics));
    uint32_t n = 0;
    k->min_isr = must_array(k->arena, (size_t)k->metadata.topics_n, sizeof(*k->min_isr));
    k->unsynced = must_array(k->arena, (size_t)k->metadata.topics_n, sizeof(struct kp_str *));
    for (int32_t t = 0; t < k->metadata.topics_n; t++)
        if (needs_min_isr(&k->metadata.topics[t], thorough))
            topics[n++].resource_name = k->metadata.topics[t].name;
    (void)client_describe_topics(source->client, (struct client_to){.no_retry = true},
                                 CONFIG_KEYS(KP_HEALTH, MIN_ISR), topics, n, k->arena);
    for (uint32_t i = 0; i < n; i++)
        take_topic_report(k, &topics[i]);
}

// ---- reassignments ----------------------------------------------------------------------------------------------------
// The request goes to the controller, and needs the same permission as DescribeQuorum.
static void ask_moves(struct contact *source)
{
    struct checkup *k = source->prober->k;
    const struct kp_list_partition_reassignments_request req = {
        .timeout_ms = (int32_t)source->prober->cfg.timeout_ms, .topics_n = -1};
    struct kp_list_partition_reassignments_response resp;
    if (k->quorum.state == QUORUM_ACTIVE &&
        !contact_ask(source, KEY_LIST_PARTITION_REASSIGNMENTS, &req, &resp) && !resp.error_code)
        checkup_note_moves(k, &resp);
}

static bool has_replica_out_of_sync(const struct kp_metadata_response *m)
{
    for (int32_t t = 0; t < m->topics_n; t++)
        if (needs_min_isr(&m->topics[t], false))
            return true;
    return false;
}

// ---- the whole --------------------------------------------------------------------------------------------------------
static void add_unlisted_brokers(struct checkup *k, const topic *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        for (int32_t r = 0; r < t->partitions[i].replica_nodes_n; r++) {
            struct checkup_node *n = checkup_add_node(k, t->partitions[i].replica_nodes[r]);
            n->fenced |= !n->broker;
            n->broker = true;
        }
    }
}

int prober_ask_topics(struct contact *source, bool thorough)
{
    struct checkup *k = source->prober->k;
    struct kp_metadata_response *m = &k->metadata;
    ask_moves(source); // before and after the metadata, since one may end or begin in between
    int rc = ask_metadata(source, KP_STR_LIT(KP_ALL_TOPICS), m);
    if (rc)
        return rc;
    bool refused = m->topics_n == 1 && kp_str_eq(m->topics->name, KP_STR_LIT(KP_ALL_TOPICS));
    bool wildcard = refused && m->topics->error_code != KERR_TOPIC_AUTHORIZATION_FAILED;
    rc = refused ? ask_metadata(source, KP_STR_NULL, m) : 0;
    if (rc)
        return rc;
    sl_sort(m->topics, (size_t)m->topics_n, sizeof(*m->topics), by_name);
    for (int32_t t = 0; t < m->topics_n; t++) {
        if (m->topics[t].name.n < 0)
            return client_fail(source->client, -EBADMSG, "%s: a topic in the metadata has no name",
                               source->address);
        add_unlisted_brokers(k, &m->topics[t]);
    }
    if (has_replica_out_of_sync(m))
        ask_moves(source);
    k->complete = !refused || sees_all_topics(source, wildcard);
    ask_min_isr(source, thorough);
    return 0;
}
