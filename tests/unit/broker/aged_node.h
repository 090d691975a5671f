// A standalone broker in the simulator, with one shard on a disk like a cloud volume, and what a test asks of it.
// Each batch has one record.
#ifndef SLUICE_TESTS_UNIT_BROKER_AGED_NODE_H
#define SLUICE_TESTS_UNIT_BROKER_AGED_NODE_H

#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "engine/batch/record.h"
#include "engine/shard/shard.h"
#include "tests/rig/meta.h"

enum { PATIENCE_S = 300, SETTINGS_MAX = 64 };
#define PAIRS(...) ((const char *const[]){__VA_ARGS__, NULL})

// What the disk has done, and the simulated time.
struct cost {
    int64_t reads, bytes, ms;
};

static inline struct cost cost_now(const struct rig *r)
{
    const struct sim_stats *s = sim_world_stats(r->w);
    return (struct cost){(int64_t)s->reads, (int64_t)s->bytes_read, (int64_t)(sim_now_ns(r->w) / MS)};
}

static inline struct cost cost_since(const struct rig *r, struct cost then)
{
    struct cost now = cost_now(r);
    return (struct cost){now.reads - then.reads, now.bytes - then.bytes, now.ms - then.ms};
}

// ---- runs ---------------------------------------------------------------------------------------------------------------------
static inline void node_new(struct rig *r, uint64_t seed)
{
    if (!getenv("SLUICE_TEST_LOG"))
        sl_log_set_sink(rig_quiet, NULL);
    rig_new(r, seed);
}

// From now on. The files are made on a fast disk, so that the simulation has fewer idle turns.
static inline void node_slow_disk(struct rig *r)
{
    struct sim_config *c = sim_world_config(r->w);
    c->disk_read = (struct sim_latency){.min_ns = 900000, .max_ns = 1100000};
    c->meta = (struct sim_latency){.min_ns = 10000, .max_ns = 30000};
    c->disk_write.slow_ppm = c->disk_sync.slow_ppm = 0;
    c->disk_requests_per_s = 3000;
    c->disk_bytes_per_s = 125 << 20;
}

// Both lists have keys and values by turns, and the second wins.
static inline void node_configure(struct rig *r, const char *const *first, const char *const *second)
{
    const char *all[SETTINGS_MAX] = {"sluice.shards", "1"};
    size_t n = 2;
    for (; first && *first; first++)
        all[n++] = *first;
    for (; second && *second; second++)
        all[n++] = *second;
    assert_true(n < SETTINGS_MAX);
    config_free(r->cfg);
    r->settings = all;
    rig_config(r);
    r->settings = NULL;
}

static inline struct cost node_start(struct rig *r)
{
    struct cost before = cost_now(r);
    if (rig_start(r))
        fail_msg("%s", r->err);
    placement_make(&r->pl, RIG_REACTORS, 1, RIG_REACTORS);
    return cost_since(r, before);
}

static inline struct cost node_run(struct rig *r, void (*script)(struct rig *r, void *arg), void *arg)
{
    struct cost before = cost_now(r);
    rig_launch(r, script, arg);
    assert_true(sim_run(r->w, 10 * PATIENCE_S * RIG_SEC, rig_is, &r->script_done));
    return cost_since(r, before);
}

// ---- requests (fibers) --------------------------------------------------------------------------------------------------------
static inline struct sl_uuid node_topic_id(struct rig *r, const char *name)
{
    const struct meta_topic *t = rig_find(r, 0, name);
    assert_non_null(t);
    return t->id;
}

// `settings`: keys and values by turns.
static inline void node_alter(struct rig *r, const char *topic, const char *const *settings)
{
    struct meta_alter_entry entries[SETTINGS_MAX];
    struct meta_alter_resource resource = {.type = META_RES_TOPIC, .name = topic, .entries = entries};
    for (; *settings; settings += 2)
        entries[resource.entries_n++] = (struct meta_alter_entry){settings[0], settings[1], META_SET};
    rig_ask(r, META_ALTER_CONFIGS, &(struct meta_alter){.resources = &resource, .n = 1, .incremental = true});
    if (resource.error)
        fail_msg("%s", resource.message);
}

static inline struct log_ends node_ends(struct rig *r, const char *topic, int32_t partition)
{
    struct log_ends e;
    struct sl_uuid id = node_topic_id(r, topic);
    assert_int_equal(rig_describe(r, &id, partition, &e), KERR_NONE);
    return e;
}

// Destroys the builder. Returns the batch's offset.
static inline int64_t node_append(struct rig *r, const char *topic, int32_t partition,
                                  struct batch_builder *b, const struct batch_options *o)
{
    const uint8_t *p = NULL;
    size_t n = 0;
    assert_int_equal(batch_builder_finish(b, o, NULL, &p, &n), 0);
    struct shard_append_part part = {.topic_id = node_topic_id(r, topic),
                                     .partition = partition,
                                     .records = (uint8_t *)(uintptr_t)p,
                                     .bytes = (int32_t)n};
    rig_ask(r, SHARD_APPEND,
            &(struct shard_append){.parts = &part, .n = 1, .acks = -1, .api_version = 9, .internal = true});
    assert_int_equal(part.error, KERR_NONE);
    batch_builder_destroy(b);
    return part.base_offset;
}

// Waits until the expression is true, or else for PATIENCE_S. Yields its last value.
#define NODE_AWAIT(r, holds)                                                                                 \
    ({                                                                                                       \
        uint64_t until_ = sim_now_ns((r)->w) + PATIENCE_S * RIG_SEC;                                         \
        bool held_;                                                                                          \
        for (uint64_t pause_ = MS; !(held_ = (holds)) && sim_now_ns((r)->w) < until_; pause_ += pause_ / 16) \
            fiber_sleep(pause_);                                                                             \
        held_;                                                                                               \
    })

#endif
