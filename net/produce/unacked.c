// See unacked.h.
#include "net/produce/unacked.h"

#include "net/net_private.h"
#include "proto/gen/keys.h"

#include <string.h>

// By the software name in ApiVersions. Confluent's clients wrap librdkafka. aiokafka and kafka-go send ApiVersions 0, which has no
// name. With acks=0 aiokafka then sends Produce 7, and kafka-go Produce 8. Sarama does not watch idle sockets, but it keeps its
// metadata for ten minutes: with a late close it loses the refused batch as well as its next write.
static bool gains_by_early_close(const struct req *r)
{
    static const char *const PREFIXES[] = {"apache-kafka-java ", "librdkafka ", "confluent-kafka-",
                                           "kafka-python ", "sarama "};
    const struct census_seen *seen = &r->conn->seen;
    for (size_t i = 0; i < SL_ARRAY_LEN(PREFIXES); i++)
        if (!strncmp(seen->software, PREFIXES[i], strlen(PREFIXES[i])))
            return true;
    return !seen->software[0] && seen->api_versions_v0 && r->version == 7;
}

void unacked_note(const struct req *r, const struct sl_uuid *topic_id, int32_t partition)
{
    struct conn *c = r->conn;
    if (!gains_by_early_close(r))
        return;
    c->unacked_topic = *topic_id;
    c->unacked_partition = partition;
    if (!c->net->unacked_image)
        c->net->unacked_image = UINT64_MAX; // the image may have changed since the request was checked
}

static bool has_other_leader(const struct meta_image *img, const struct conn *c)
{
    const struct meta_topic *t = meta_find_topic_id(img, &c->unacked_topic);
    if (!t || (uint32_t)c->unacked_partition >= t->partitions_n)
        return false;
    int32_t leader = t->partitions[c->unacked_partition].leader;
    return leader >= 0 && leader != img->node_id;
}

// Otherwise records for partitions that stay may be waiting, also in the socket.
static bool is_idle(const struct conn *c)
{
    return c->receiving && !c->throttled && !c->requests_n && !c->held_n && c->in_len == c->in_at;
}

void unacked_close_misdirected(struct net *n)
{
    const struct meta_image *img = net_image(n);
    if (n->unacked_image == img->version + 1)
        return;
    n->unacked_image = 0;
    list_foreach_safe(node, &n->conns)
    {
        struct conn *c = list_entry(node, struct conn, node);
        if (!c->without_acks)
            continue;
        if (is_idle(c) && has_other_leader(img, c))
            conn_end(c, "a partition that it writes to with acks=0 has a new leader", false);
        else
            n->unacked_image = img->version + 1;
    }
}

// A Produce begins with its acks, which from version 3 on follow a transactional id. That is null with acks=0.
static bool has_no_acks(const struct req *r)
{
    enum { ID_SINCE = 3, FLEXIBLE_SINCE = 9 };
    const char *start = r->version >= ID_SINCE && r->version < FLEXIBLE_SINCE ? "\xff\xff\0\0" : "\0\0\0";
    size_t n = r->version < ID_SINCE ? 2 : r->version < FLEXIBLE_SINCE ? 4 : 3;
    return r->key == KEY_PRODUCE && r->body_len >= n && !memcmp(r->body, start, n);
}

bool unacked_is_writer(const struct conn *c)
{
    list_foreach(node, &c->backlog)
    {
        if (has_no_acks(list_entry(node, struct req, node)))
            return true;
    }
    return c->without_acks;
}
