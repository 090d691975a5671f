// See producers.h.
#include "tests/sim/cluster/plots/producers.h"

#include "engine/batch/record.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

enum { PRODUCERS = 62, FIRST_ID = 1 << 20, AGE_MS = 3600 * 1000, TIMEOUT_MS = 2000 };
static const char *const NEAR_THE_LIMIT[] = {"sluice.producer.entries.max", "64", NULL};

// Sends a producer's only batch. Returns its offset, or -1 after an error.
static int64_t try_put(struct stage *s, int64_t producer_id, int64_t timestamp)
{
    struct batch_builder b = {0};
    const uint8_t *batch = NULL;
    size_t size = 0;
    const struct batch_options options = {.producer_id = producer_id, .leader_epoch = -1};
    int rc = batch_builder_append(&b, timestamp, RECORD_NULL, RECORD_NULL, NULL, 0);
    if (!rc)
        rc = batch_builder_finish(&b, &options, NULL, &batch, &size);
    SL_ASSERT(!rc);
    struct kp_produce_request_partition_produce_data part = {.records = {.p = batch, .n = (int32_t)size}};
    struct kp_produce_request_topic_produce_data topic = {
        .name = KP_STR_LIT("t"), .partition_data = &part, .partition_data_n = 1};
    struct kp_produce_request request = {KP_STR_NULL, -1, TIMEOUT_MS, &topic, 1};
    struct kp_produce_response m;
    int32_t leader = stage_leader(s, "t");
    bool answered = leader >= 0 && stage_ask(s, leader, KEY_PRODUCE, 12, &request, &m);
    batch_builder_destroy(&b);
    return answered ? m.responses->partition_responses->base_offset : -1;
}

// The offsets follow that of the topic's first record, whether the batches are new or retries.
static void put_all(struct stage *s, int64_t timestamp)
{
    for (int64_t i = 0; i < PRODUCERS; i++) {
        int64_t offset = -1;
        STAGE_AWAIT(s, (offset = try_put(s, FIRST_ID + i, timestamp)) >= 0, "a producer is refused");
        if (offset != i + 1)
            run_fail(s->r, "the batch at offset %lld is stored again at %lld", (long long)i + 1,
                     (long long)offset);
    }
}

// Only their old timestamps say that these producers are idle.
void plot_backfill_is_retried(struct stage *s)
{
    s->c.standalone = true;
    s->settings = NEAR_THE_LIMIT;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    int64_t timestamp = sim_wall_ms(s->r->w) - AGE_MS;
    put_all(s, timestamp);
    (run_chance(s->r, 1, 2) ? stage_power_cut : stage_kill)(s, 1);
    stage_up(s, "1");
    stage_pass(s, 3 * SEC);
    put_all(s, timestamp);
}

// Nor has a follower that catches up seen them arrive.
void plot_backfill_is_retried_at_follower(struct stage *s)
{
    s->settings = NEAR_THE_LIMIT;
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    stage_stop(s, 2);
    int64_t timestamp = sim_wall_ms(s->r->w) - AGE_MS;
    put_all(s, timestamp);
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    stage_kill(s, 1);
    STAGE_AWAIT(s, stage_leader(s, "t") == 2, "the follower never leads");
    stage_pass(s, 3 * SEC);
    put_all(s, timestamp);
}
