// A coordinator reads its whole log when it starts or takes over. That must cost its state, and not the commits that have passed.
#include "aged_node.h"

#include "engine/base/bytes.h"
#include "engine/coord/runtime/coord.h"
#include "tests/rig/meta.h"

enum { MIB = 1 << 20, METADATA = 4000, COMMITS = 12, PARTITIONS = 50 };

struct history {
    int64_t bytes; // to write
    int64_t last;  // the offset that was committed last
};

// In the formats OffsetCommitKey 1 and OffsetCommitValue 3.
static void add_commit(struct batch_builder *b, int64_t now, int32_t partition, int64_t offset)
{
    uint8_t key[12] = {0, 1, 0, 1, 'g', 0, 1, 't'}, value[24 + METADATA] = {0, 3};
    be32_store(key + 8, (uint32_t)partition);
    be64_store(value + 2, (uint64_t)offset);
    be16_store(value + 14, METADATA);
    memset(value + 16, 'm', METADATA);
    be64_store(value + 16 + METADATA, (uint64_t)now);
    assert_int_equal(batch_builder_append(b, now, record_bytes_make(key, sizeof(key)),
                                          record_bytes_make(value, sizeof(value)), NULL, 0),
                     0);
}

// As the first request for a coordinator does it.
static void create_internal(struct rig *r, void *name)
{
    struct meta_internal room;
    struct meta_create_topic t = {.name = name, .name_len = (int32_t)strlen(name), .partitions = -1};
    meta_fill_internal(r->cfg, &t, &room);
    rig_ask(r, META_CREATE_TOPICS, &(struct meta_create){.topics = &t, .n = 1, .auto_create = true});
    assert_int_equal(t.error, KERR_NONE);
}

static void commit(struct rig *r, void *history)
{
    struct history *h = history;
    const struct batch_options o = BATCH_OPTIONS_DEFAULT;
    assert_int_equal(rig_create(r, "t", 1, NULL), KERR_NONE);
    while (h->last * METADATA < h->bytes) {
        struct batch_builder b = {0};
        for (int i = 0; i < COMMITS; i++, h->last++)
            add_commit(&b, sim_wall_ms(r->w), (int32_t)((h->last + 1) % PARTITIONS), h->last + 1);
        (void)node_append(r, COORD_GROUP_TOPIC, 0, &b, &o);
    }
    fiber_sleep(40 * RIG_SEC); // two of the cleaner's pauses
}

// The largest offset that the group has committed; -1: the coordinator does not serve yet.
static int64_t newest_commit(struct rig *r)
{
    int64_t newest = -1;
    struct coord_req q = {.api = COORD_OVERVIEW,
                          .topic_id = node_topic_id(r, COORD_GROUP_TOPIC),
                          .group = KP_STR_LIT(""),
                          .fresh_pid = -1};
    arena_init(&q.arena, 0);
    rig_ask(r, COORD_REQUEST, &q);
    const struct coord_groups *g = q.error ? NULL : q.out;
    for (uint32_t i = 0; g && g->n && i < g->v->offsets_n; i++)
        newest = SL_MAX(newest, g->v->offsets[i].offset);
    arena_free(&q.arena);
    return newest;
}

static void await_load(struct rig *r, void *history)
{
    assert_true(NODE_AWAIT(r, newest_commit(r) == ((struct history *)history)->last));
}

static const char *const SETTINGS[] = {"offsets.topic.num.partitions",
                                       "1",
                                       "offsets.topic.replication.factor",
                                       "1",
                                       "transaction.state.log.num.partitions",
                                       "1",
                                       "transaction.state.log.replication.factor",
                                       "1",
                                       "transaction.state.log.min.isr",
                                       "1",
                                       "log.cleaner.dedupe.buffer.size",
                                       "1048576",
                                       NULL};

static void check_load(int64_t bytes)
{
    struct rig r;
    struct history h = {.bytes = bytes};
    node_new(&r, 1);
    node_configure(&r, SETTINGS, NULL);
    (void)node_start(&r);
    (void)node_run(&r, create_internal, COORD_GROUP_TOPIC);
    (void)node_run(&r, commit, &h);
    node_slow_disk(&r);
    for (int crash = 0; crash < 2; crash++) {
        if (crash)
            rig_kill(&r, false);
        else
            rig_stop(&r);
        rig_ignore_leaks(!crash); // in the run that is killed next
        struct cost before = cost_now(&r);
        (void)node_start(&r);
        (void)node_run(&r, await_load, &h);
        struct cost c = cost_since(&r, before);
        if (getenv("SLUICE_TEST_VERBOSE"))
            printf("%lld KiB of commits: %lld reads, %lld KiB, %lld ms\n", (long long)bytes >> 10,
                   (long long)c.reads, (long long)c.bytes >> 10, (long long)c.ms);
        assert_in_range(c.bytes, 1, 6 * MIB);
    }
    rig_stop(&r);
    rig_end(&r);
}

static void load_does_not_grow_with_commits(void **state)
{
    check_load(INT64_C(2300) << 10);
    check_load(INT64_C(23000) << 10);
}

static uint32_t segment_bytes(struct rig *r, const char *topic)
{
    struct log_config c;
    meta_log_config(meta_image_get(reactor_group_get(r->g, 0))->config, rig_find(r, 0, topic), 0, &c);
    return c.segment_bytes;
}

static void alter_sizes(struct rig *r, void *topic)
{
    assert_int_equal(segment_bytes(r, topic), 4 * MIB);
    node_alter(r, topic, PAIRS("max.message.bytes", "9000000")); // a batch must fit into a segment
    assert_true(NODE_AWAIT(r, segment_bytes(r, topic) == 9000000));
    node_alter(r, topic, PAIRS("segment.bytes", "50000000"));
    assert_true(NODE_AWAIT(r, segment_bytes(r, topic) == 50000000));
    node_alter(r, topic, PAIRS("segment.bytes", "104857600", "cleanup.policy", "delete"));
    assert_true(NODE_AWAIT(r, segment_bytes(r, topic) == 100 * MIB));
    node_alter(r, topic, PAIRS("cleanup.policy", "compact", "max.message.bytes", "100000"));
}

static void chosen_sizes_hold(void **state)
{
    static char *const TOPICS[] = {COORD_GROUP_TOPIC, COORD_TXN_TOPIC};
    static const char *const KEYS[] = {"offsets.topic.segment.bytes", "transaction.state.log.segment.bytes"};
    for (int i = 0; i < 2; i++) {
        struct rig r;
        node_new(&r, 1);
        node_configure(&r, SETTINGS, NULL);
        (void)node_start(&r);
        (void)node_run(&r, create_internal, TOPICS[i]);
        (void)node_run(&r, alter_sizes, TOPICS[i]);
        rig_stop(&r);
        node_configure(&r, SETTINGS, PAIRS(KEYS[i], "104857600"));
        (void)node_start(&r);
        assert_int_equal(segment_bytes(&r, TOPICS[i]), 100 * MIB);
        rig_stop(&r);
        rig_end(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(load_does_not_grow_with_commits),
                                       cmocka_unit_test(chosen_sizes_hold)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
