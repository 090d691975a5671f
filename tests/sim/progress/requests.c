// The Produce and Fetch requests that workers and idlers share. See client.h.
#include "tests/sim/progress/client.h"

#include <errno.h>
#include <string.h>

#include "engine/batch/compress.h"
#include "engine/batch/record.h"

static void make_batch(struct crowd_client *c, const struct batch_options *options,
                       struct kp_produce_request_partition_produce_data *out)
{
    struct batch_builder builder = {0};
    struct compress_ctx ctx = {0};
    struct batch_options with_codec = *options;
    with_codec.codec = c->is.codec;
    const uint8_t *bytes = NULL;
    size_t size = c->is.bytes ? c->is.bytes : 100;
    uint8_t *value = crowd_alloc(c, size);
    sl_rand_bytes(&c->crowd->rng, value, size);
    batch_builder_reset(&builder);
    SL_ASSERT(!batch_builder_append(&builder, sim_wall_ms(c->crowd->r->w), (struct record_bytes){value, 1},
                                    (struct record_bytes){value, (int32_t)size}, NULL, 0));
    SL_ASSERT(!batch_builder_finish(&builder, &with_codec, &ctx, &bytes, &size));
    out->records.p = memcpy(crowd_alloc(c, size), bytes, size);
    out->records.n = (int32_t)size;
    batch_builder_destroy(&builder);
    compress_ctx_destroy(&ctx);
}

int32_t crowd_make_produce(struct crowd_client *c, const struct batch_options *options,
                           struct kp_produce_request *out)
{
    uint32_t partitions = crowd_partitions(c), first = (c->index + c->round * c->is.count) % partitions,
             n = 1;
    int32_t node = crowd_leader(c, first);
    struct kp_produce_request_topic_produce_data *topic = crowd_alloc(c, sizeof(*topic));
    struct kp_produce_request_partition_produce_data *parts = crowd_alloc(c, c->is.width * sizeof(*parts));
    make_batch(c, options, parts);
    parts->index = (int32_t)first;
    for (uint32_t i = (first + 1) % partitions; i != first && n < c->is.width; i = (i + 1) % partitions) {
        parts[n] = parts[0];
        parts[n].index = (int32_t)i;
        n += crowd_leader(c, i) == node;
    }
    topic->name = kp_str_of(c->is.topic);
    topic->partition_data = parts;
    topic->partition_data_n = (int32_t)n;
    *out = (struct kp_produce_request){.transactional_id = kp_str_of(options->transactional ? c->name : NULL),
                                       .acks = c->is.acks_one ? 1 : -1,
                                       .timeout_ms = 30000,
                                       .topic_data = topic,
                                       .topic_data_n = 1};
    return node;
}

bool crowd_make_fetch(struct crowd_client *c, int32_t node, const int64_t *offsets, uint32_t partitions,
                      struct kp_fetch_request *out)
{
    const struct meta_topic *t = crowd_topic(c);
    struct kp_fetch_request_fetch_topic *topic = crowd_alloc(c, sizeof(*topic));
    struct kp_fetch_request_fetch_partition *parts = crowd_alloc(c, partitions * sizeof(*parts));
    topic->topic = kp_str_of(c->is.topic);
    topic->partitions = parts;
    for (uint32_t i = 0; t && i < SL_MIN(partitions, t->partitions_n); i++) {
        if (offsets[i] < 0 || t->partitions[i].leader != node)
            continue;
        struct kp_fetch_request_fetch_partition *p = &parts[topic->partitions_n++];
        kp_fetch_request_fetch_partition_init(p);
        p->partition = (int32_t)i;
        p->fetch_offset = offsets[i];
        p->partition_max_bytes = c->is.bytes ? (int32_t)c->is.bytes : 1 << 20;
    }
    kp_fetch_request_init(out);
    out->topics = topic;
    out->topics_n = out->min_bytes = 1;
    out->max_wait_ms = 500;
    out->max_bytes = 50 << 20;
    out->session_epoch = c->index % 2 ? 0 : -1; // every other client takes a fetch session, and abandons it
    return topic->partitions_n > 0;
}

int64_t crowd_check_records(struct crowd_client *c, const struct kp_fetch_response_partition_data *data,
                            int64_t offset)
{
    struct batch_info b;
    for (int32_t at = 0; at < data->records.n; at += (int32_t)b.size) {
        const uint8_t *p = data->records.p + at;
        int rc = batch_parse(p, (size_t)(data->records.n - at), &b);
        if (rc == -EAGAIN) // a response may end within a batch
            break;
        if (rc || !batch_crc_ok(p) || batch_info_last_offset(&b) < offset)
            run_fail(c->crowd->r,
                     "%s gets a corrupt or misplaced batch: partition=%s-%d offset=%lld position=%d", c->name,
                     c->is.topic, data->partition_index, (long long)offset, at);
        offset = batch_info_last_offset(&b) + 1;
        c->crowd->r->sum->batches_read++;
    }
    return offset;
}
