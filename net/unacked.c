// See unacked.h.
#include "net/unacked.h"

#include "net/net_private.h"

void unacked_note(struct conn *c, const struct sl_uuid *topic_id, int32_t partition)
{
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

void unacked_close_misdirected(struct net *n)
{
    const struct meta_image *img = net_image(n);
    if (n->unacked_image == img->version + 1)
        return;
    n->unacked_image = 0;
    list_foreach_safe(node, &n->conns)
    {
        struct conn *c = list_entry(node, struct conn, node);
        if (c->without_acks && has_other_leader(img, c))
            conn_end(c, "a partition that it writes to with acks=0 has a new leader", false);
        else if (c->without_acks)
            n->unacked_image = img->version + 1;
    }
}
