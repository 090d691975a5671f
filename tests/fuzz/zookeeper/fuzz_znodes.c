// What anybody may have written into ZooKeeper's nodes. The input is read as it is, and in place of a part of a sound text.
#include "tools/zookeeper/znodes.h"

#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/elect_leaders_request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void read_all(const char *p, size_t n)
{
    struct kp_alter_partition_reassignments_request moves;
    struct kp_elect_leaders_request elections;
    struct raft_ruling ruling, again;
    struct sbuf text = {0};
    struct arena a;
    arena_init(&a, 0);
    const struct json *j = znode_parse(p, n, &a);
    struct znode_cluster cluster = znode_read_cluster(j);
    znode_print_cluster(&text, &cluster);
    struct znode_cluster back = znode_read_cluster(znode_parse(text.data, text.len, &a));
    SL_ASSERT(!strcmp(cluster.id, back.id) && !strcmp(cluster.lineage, back.lineage) &&
              cluster.founder == back.founder);
    (void)znode_read_broker(j);
    (void)znode_read_controller(j);
    if (znode_read_ruling(j, &ruling)) {
        sbuf_reset(&text);
        znode_print_ruling(&text, &ruling);
        SL_ASSERT(znode_read_ruling(znode_parse(text.data, text.len, &a), &again) &&
                  !memcmp(&ruling, &again, sizeof(again)));
    }
    if (znode_read_moves(j, &a, &moves))
        SL_ASSERT(kp_alter_partition_reassignments_request_size(&moves, 0) > 0);
    if (znode_read_elections(j, &a, &elections))
        SL_ASSERT(kp_elect_leaders_request_size(&elections, 2) > 0);
    sbuf_free(&text);
    arena_free(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const char sound[] = "{\"version\":1,\"id\":\"c\",\"sluice\":{\"lineage\":\"l\",\"founder\":1,"
                                "\"place\":\"p\",\"peer\":\"h:1\"},"
                                "\"brokerid\":1,\"leader\":1,\"leader_epoch\":2,\"isr\":[1],\"directories\":["
                                "\"AAAAAAAAAAAAAAAAAAAAAQ\"],"
                                "\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"replicas\":[1]}]}";
    struct sbuf text = {0};
    if (n < 2)
        return 0;
    size_t from = data[0] % sizeof(sound), to = SL_MIN(from + data[1] % 32, sizeof(sound) - 1);
    sbuf_append(&text, sound, from);
    sbuf_append(&text, data + 2, n - 2);
    sbuf_puts(&text, sound + to);
    read_all(text.data, text.len);
    read_all((const char *)data, n);
    sbuf_free(&text);
    return 0;
}
