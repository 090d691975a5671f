// A cluster node (engine/meta/node/node.h) calls back into its program through these functions.
#include "tools/broker/broker_private.h"

#include "engine/meta/node/node.h"

#include <stdatomic.h>

static void serving(void *arg)
{
    struct broker *b = arg;
    const struct meta_image *img = meta_image_get(reactor_current());
    if (img) // the image of the start may have lacked brokers and dynamic keys
        limit_watch_configure(b, img);
    b->admitted = true;
}

static void hand_over(void *arg, uint64_t since)
{
    struct broker *b = arg;
    repl_hand_over(b->repl, since);
}

static void failed(void *arg, int rc, const char *why)
{
    struct broker *b = arg;
    int none = 0;
    sl_log(SL_ERROR, "broker", "the node ends: %s", why);
    atomic_compare_exchange_strong(&b->failed, &none, rc);
    reactor_group_stop(b->group);
}

int cluster_load(struct broker *b, const struct meta_identity *id)
{
    const struct node_host host = {.arbiter = b->arbiter,
                                   .health = &b->health,
                                   .limits = &b->limit_watch.logs,
                                   .arg = b,
                                   .serving = serving,
                                   .hand_over = hand_over,
                                   .failed = failed};
    return node_load(reactor_group_get(b->group, 0), b->dirs[b->meta_dir].store, b->cfg, id, &host, &b->meta,
                     b->text, sizeof(b->text));
}

// A clean stop removes the journals and their ballast, and on a full disk somebody else may have taken that space since.
void cluster_make_room(struct broker *b, const struct journal_config *jc)
{
    enum { BESIDE_JOURNAL = 256 << 10 }; // a checkpoint, directories
    node_make_room(b->meta, b->dirs[b->meta_dir].shards_n * (jc->first_file_bytes + BESIDE_JOURNAL));
}

void broker_set_arbiter(struct broker *b, struct raft_arbiter *a)
{
    b->arbiter = a;
}

struct reactor *broker_metadata_reactor(struct broker *b)
{
    return reactor_group_get(b->group,
                             b->placement.shard_reactor[shard_of(&meta_topic_uuid, 0, b->placement.shards)]);
}
