// Batches that a network thread validates for the shard (net/produce/prevalidate.h).
#include "tests/sim/progress/client.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

#include <string.h>

#include "engine/base/kerr.h"
#include "engine/batch/compress.h"
#include "engine/batch/record.h"
#include "proto/gen/incremental_alter_configs_request.h"
#include "proto/gen/incremental_alter_configs_response.h"
#include "proto/gen/produce_response.h"

enum { PARTITIONS = 12, LARGE = 4 << 20, TOO_LARGE = 9 << 20, RESOURCE_TOPIC = 2 };

struct produce {
    struct ask ask;
    struct kp_produce_response response;
    struct fiber_wait wait;
};

// A batch of one record without a key, whose value is `bytes` zeros. It lasts for the round.
static uint8_t *make_batch(struct crowd_client *c, uint8_t codec, uint32_t bytes)
{
    struct batch_builder builder = {0};
    struct compress_ctx ctx = {0};
    struct batch_options options = BATCH_OPTIONS_DEFAULT;
    const uint8_t *made = NULL;
    size_t size = 0;
    options.codec = codec;
    batch_builder_reset(&builder);
    SL_ASSERT(!batch_builder_append(&builder, sim_wall_ms(c->crowd->r->w), RECORD_NULL,
                                    record_bytes_make(crowd_alloc(c, bytes), bytes), NULL, 0));
    SL_ASSERT(!batch_builder_finish(&builder, &options, &ctx, &made, &size));
    uint8_t *batch = memcpy(crowd_alloc(c, size), made, size);
    batch_builder_destroy(&builder);
    compress_ctx_destroy(&ctx);
    return batch;
}

static void on_response(struct ask *a)
{
    SL_ASSERT(!a->err);
    ask_free(a);
    fiber_wait_done(&SL_CONTAINER_OF(a, struct produce, ask)->wait);
}

// Sends the batch to each of the first `width` partitions.
static struct produce *send_over(struct crowd_client *c, struct link *link, const uint8_t *batch,
                                 int32_t width)
{
    struct kp_produce_request_partition_produce_data parts[PARTITIONS] = {0};
    struct kp_produce_request_topic_produce_data topic = {
        .name = kp_str_of(c->is.topic), .partition_data = parts, .partition_data_n = width};
    struct kp_produce_request request = {.transactional_id = KP_STR_NULL,
                                         .acks = -1,
                                         .timeout_ms = 30000,
                                         .topic_data = &topic,
                                         .topic_data_n = 1};
    struct produce *p = crowd_alloc(c, sizeof(*p));
    for (int32_t i = 0; i < width; i++) {
        parts[i].index = i;
        parts[i].records = (struct kp_records){.p = batch, .n = (int32_t)batch_size(batch)};
    }
    p->ask = (struct ask){.done = on_response,
                          .resp = &p->response,
                          .api = KEY_PRODUCE,
                          .version = CROWD_PRODUCE_VERSION,
                          .into = &c->arena};
    fiber_wait_add(&p->wait, 1);
    ask_send(link, &p->ask, &request);
    return p;
}

static struct produce *send_batch(struct crowd_client *c, const uint8_t *batch, int32_t width)
{
    return send_over(c, crowd_link(c, 1, KEY_PRODUCE), batch, width);
}

static void open_second_link(struct crowd_client *c, struct link *link)
{
    link_open(link, c->crowd->reactor, c->name, crowd_host(c, 1), c->crowd->target.port);
    SL_ASSERT(!link_wait(link));
}

static void expect(struct run *r, const char *what, int64_t got, int64_t wanted)
{
    if (got != wanted)
        run_fail(r, "%s is %lld instead of %lld", what, (long long)got, (long long)wanted);
}

// Every partition must get `error`. Returns the offset in the first.
static int64_t await_response(struct crowd_client *c, struct produce *p, int16_t error)
{
    fiber_wait(&p->wait);
    const struct kp_produce_response_topic_produce_response *topic = p->response.responses;
    for (int32_t i = 0; i < topic->partition_responses_n; i++)
        expect(c->crowd->r, "a batch's error code", topic->partition_responses[i].error_code, error);
    return topic->partition_responses->base_offset;
}

static struct batch_info stored_at(struct crowd_client *c, int64_t offset)
{
    struct kp_fetch_request request;
    struct kp_fetch_response response;
    struct batch_info info;
    SL_ASSERT(crowd_make_fetch(c, 1, &offset, 1, &request));
    crowd_ask(c, 1, KEY_FETCH, CROWD_FETCH_VERSION, &request, &response);
    const struct kp_fetch_response_partition_data *data = response.responses->partitions;
    (void)crowd_check_records(c, data, offset);
    SL_ASSERT(!batch_parse(data->records.p, (size_t)data->records.n, &info));
    return info;
}

// It uses a connection of its own, so it does not wait for the client's Produce requests.
static void configure(struct crowd_client *c, const char *key, const char *value)
{
    struct kp_incremental_alter_configs_request_alterable_config config = {.name = kp_str_of(key),
                                                                           .value = kp_str_of(value)};
    struct kp_incremental_alter_configs_request_alter_configs_resource topic = {
        .resource_type = RESOURCE_TOPIC,
        .resource_name = kp_str_of(c->is.topic),
        .configs = &config,
        .configs_n = 1};
    struct kp_incremental_alter_configs_request request = {.resources = &topic, .resources_n = 1};
    struct kp_incremental_alter_configs_response response;
    struct link link;
    struct ask ask;
    open_second_link(c, &link);
    SL_ASSERT(!ask_wait(&link, &ask, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &request, &response, 0));
    expect(c->crowd->r, "the error code of a configuration change", response.responses->error_code,
           KERR_NONE);
    ask_free(&ask);
    link_end(&link);
}

// Turns are so slow that a large request outlasts several round trips.
static void slow_turns(struct sim_config *world)
{
    world->turn_min_ns = world->turn_max_ns = MS / 2;
}

// One network thread serves all connections. Returns how much the metric has grown during the round.
static int64_t play(struct progress *p, void (*round)(struct crowd_client *c), enum metric_id metric)
{
    const struct crowd_role role = {.name = "producer", .round = round};
    if (!p->crowd) {
        progress_begin(p, (struct progress_setup){.bounds.reactors = 2,
                                                  .settings = {{"sluice.placement", "split"}},
                                                  .world = slow_turns});
        crowd_create_topic(p->crowd, "t", PARTITIONS, 1);
    }
    uint64_t before = progress_metric(p, 1, metric);
    crowd_add(p->crowd, (struct crowd_clients){&role, "t", .count = 1});
    crowd_wait(p->crowd);
    return (int64_t)(progress_metric(p, 1, metric) - before);
}

static void send_large_and_small(struct crowd_client *c)
{
    const uint8_t *small = make_batch(c, BATCH_CODEC_NONE, 10);
    const uint8_t *batches[] = {
        make_batch(c, BATCH_CODEC_ZSTD, LARGE),     small, make_batch(c, BATCH_CODEC_GZIP, 10),
        make_batch(c, BATCH_CODEC_ZSTD, TOO_LARGE), small, small,
        make_batch(c, BATCH_CODEC_NONE, 5000)};
    struct produce *sent[SL_ARRAY_LEN(batches)];
    for (size_t i = 0; i < SL_ARRAY_LEN(batches); i++)
        sent[i] = send_batch(c, batches[i], 1);
    int64_t first = await_response(c, sent[0], KERR_NONE);
    for (size_t i = 1; i < SL_ARRAY_LEN(batches); i++)
        expect(c->crowd->r, "a pipelined batch's offset", await_response(c, sent[i], KERR_NONE),
               first + (int64_t)i);
}

static void send_for_recompression(struct crowd_client *c)
{
    configure(c, "compression.type", "lz4");
    send_large_and_small(c);
}

void script_validation_order(struct progress *p)
{
    expect(p->r, "the number of prevalidated batches",
           play(p, send_large_and_small, METRIC_PREVALIDATED_USED), 3);
    expect(p->r, "the number of recompressed batches",
           play(p, send_for_recompression, METRIC_PREVALIDATED_RECOMPRESSED), 6);
    // Transactions are validated after their coordinator's reply, and a shutdown finds requests in the queues.
    crowd_add(p->crowd, (struct crowd_clients){&crowd_transactor, "t", .count = 3, .in_flight = 3});
    crowd_wait(p->crowd);
    crowd_add(p->crowd, (struct crowd_clients){&crowd_vanishing_producer, "t", .count = 6, .in_flight = 4,
                                               .bytes = 300000});
    uint64_t before = progress_metric(p, 1, METRIC_PREVALIDATED_RECOMPRESSED);
    for (int ms = 0; ms < 1000 && progress_metric(p, 1, METRIC_PREVALIDATED_RECOMPRESSED) == before; ms++)
        crowd_pass(p->crowd, MS);
    progress_stop(p, 1);
    progress_start(p, 1);
}

// The offsets show in which order the network thread has finished with two connections' batches.
static void overtake(struct crowd_client *c, uint32_t first_bytes, uint64_t lead_ns, uint32_t second_bytes)
{
    struct link link;
    open_second_link(c, &link);
    struct produce *first = send_batch(c, make_batch(c, BATCH_CODEC_ZSTD, first_bytes), 1);
    fiber_sleep(lead_ns);
    struct produce *second = send_over(c, &link, make_batch(c, BATCH_CODEC_ZSTD, second_bytes), 1);
    if (await_response(c, second, KERR_NONE) > await_response(c, first, KERR_NONE))
        run_fail(c->crowd->r, "a batch of %u bytes has waited for one of %u", second_bytes, first_bytes);
    link_end(&link);
}

static void overtake_validation(struct crowd_client *c)
{
    overtake(c, 7 << 20, 3 * MS, 200);
}

// The first batch is validated before the second arrives.
static void overtake_recompression(struct crowd_client *c)
{
    configure(c, "compression.type", "lz4");
    overtake(c, 7 << 20, 50 * MS, 200);
    overtake(c, 7 << 20, 50 * MS, 500000);
    overtake(c, 1000000, 4 * MS, 200);
}

void script_validation_lanes(struct progress *p)
{
    expect(p->r, "the number of prevalidated batches", play(p, overtake_validation, METRIC_PREVALIDATED_USED),
           2);
    expect(p->r, "the number of recompressed batches",
           play(p, overtake_recompression, METRIC_PREVALIDATED_RECOMPRESSED), 6);
}

// The change comes after the first batch was validated and before the last. It can only get there if the work is done in slices.
static int64_t change_meanwhile(struct crowd_client *c, const char *key, const char *value, int16_t error)
{
    struct produce *sent = send_batch(c, make_batch(c, BATCH_CODEC_ZSTD, LARGE), PARTITIONS);
    fiber_sleep(40 * MS);
    configure(c, key, value);
    return await_response(c, sent, error);
}

static void drop_codec(struct crowd_client *c)
{
    configure(c, "compression.type", "lz4");
    struct batch_info stored = stored_at(c, change_meanwhile(c, "compression.type", "producer", KERR_NONE));
    expect(c->crowd->r, "the stored codec", batch_attr_codec(stored.attributes), BATCH_CODEC_ZSTD);
}

// With the time of validation, a partition's append times could go backwards.
static void stamp_late(struct crowd_client *c)
{
    configure(c, "message.timestamp.type", "LogAppendTime");
    configure(c, "compression.type", "lz4");
    int64_t sent_ms = sim_wall_ms(c->crowd->r->w);
    int64_t offset = await_response(c, send_batch(c, make_batch(c, BATCH_CODEC_ZSTD, LARGE), 2), KERR_NONE);
    struct batch_info stored = stored_at(c, offset);
    expect(c->crowd->r, "the stored attributes", stored.attributes,
           BATCH_CODEC_LZ4 | BATCH_ATTR_LOG_APPEND_TIME);
    if (stored.max_timestamp < sent_ms + 80)
        run_fail(c->crowd->r, "a batch has the time of its validation as its append time");
}

static void become_compacted(struct crowd_client *c)
{
    (void)change_meanwhile(c, "cleanup.policy", "compact", KERR_INVALID_RECORD);
}

void script_validation_rules(struct progress *p)
{
    if (!play(p, drop_codec, METRIC_PREVALIDATED_REPEATED) ||
        !play(p, stamp_late, METRIC_PREVALIDATED_RECOMPRESSED) ||
        !play(p, become_compacted, METRIC_PREVALIDATED_REPEATED))
        run_fail(p->r, "the network thread has not validated a batch before the change");
}

// Damage to a record's framing fails the validation, and damage to its value passes it.
static void send_damaged(struct crowd_client *c)
{
    for (unsigned codec = 0; codec < BATCH_CODEC_COUNT; codec++) {
        uint8_t *batch = make_batch(c, (uint8_t)codec, 5000);
        const size_t places[] = {BATCH_RECORDS, BATCH_RECORDS - 1, batch_size(batch) - 2,
                                 sl_rand_range(&c->crowd->rng, BATCH_RECORDS, batch_size(batch) - 1)};
        for (size_t i = 0; i < SL_ARRAY_LEN(places); i++) {
            batch[places[i]] ^= 4;
            (void)await_response(c, send_batch(c, batch, 1), KERR_CORRUPT_MESSAGE);
            batch[places[i]] ^= 4;
        }
        (void)stored_at(c, await_response(c, send_batch(c, batch, 1), KERR_NONE));
    }
}

static void send_damaged_for_recompression(struct crowd_client *c)
{
    configure(c, "compression.type", "gzip");
    send_damaged(c);
}

void script_validation_damage(struct progress *p)
{
    expect(p->r, "the number of stored batches", play(p, send_damaged, METRIC_APPEND_BATCHES),
           BATCH_CODEC_COUNT);
    expect(p->r, "the number of recompressed batches",
           play(p, send_damaged_for_recompression, METRIC_PREVALIDATED_RECOMPRESSED), BATCH_CODEC_COUNT - 1);
}
