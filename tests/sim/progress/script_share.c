// A share consumer of partitions that all have new records at each fetch, and among them one batch far above the usual size.
#include "engine/batch/record.h"
#include "proto/gen/all.h"
#include "tests/sim/progress/client.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

enum { PARTITIONS = 3, LARGE_BYTES = 300000 };

struct sharer {
    struct crowd_client *c;
    int32_t member_epoch, session_epoch, max_bytes;
    int64_t acquired[PARTITIONS]; // the last offset
};

// One record to each partition. Returns their offset.
static int64_t produce(struct crowd_client *c, uint32_t bytes)
{
    struct kp_produce_request request;
    struct kp_produce_response response;
    struct batch_options options = BATCH_OPTIONS_DEFAULT;
    c->is.bytes = bytes;
    crowd_ask(c, crowd_make_produce(c, &options, &request), KEY_PRODUCE, CROWD_PRODUCE_VERSION, &request,
              &response);
    SL_ASSERT(!response.responses->partition_responses->error_code);
    return response.responses->partition_responses->base_offset;
}

static void heartbeat(struct sharer *s)
{
    struct kp_str topic = kp_str_of(s->c->is.topic), name = kp_str_of(s->c->name);
    struct kp_share_group_heartbeat_request request = {name, name, s->member_epoch, KP_STR_NULL, &topic, 1};
    struct kp_share_group_heartbeat_response response;
    crowd_ask(s->c, 1, KEY_SHARE_GROUP_HEARTBEAT, 1, &request, &response);
    if (!crowd_must_retry(s->c, response.error_code))
        s->member_epoch = response.member_epoch;
}

// Returns the offset up to which all partitions have been acquired.
static int64_t fetch(struct sharer *s)
{
    struct kp_share_fetch_request_fetch_partition parts[PARTITIONS] = {
        {0, NULL, 0}, {1, NULL, 0}, {2, NULL, 0}};
    struct kp_share_fetch_request_fetch_topic topic = {crowd_topic(s->c)->id, parts, PARTITIONS};
    struct kp_share_fetch_request request = {.group_id = kp_str_of(s->c->name),
                                             .member_id = kp_str_of(s->c->name),
                                             .share_session_epoch = s->session_epoch++,
                                             .min_bytes = 1,
                                             .max_bytes = s->max_bytes,
                                             .max_records = 500,
                                             .batch_size = 500,
                                             .topics = &topic,
                                             .topics_n = 1};
    struct kp_share_fetch_response response;
    int32_t bytes = 0;
    (void)produce(s->c, 100);
    crowd_ask(s->c, 1, KEY_SHARE_FETCH, 2, &request, &response);
    SL_ASSERT(!response.error_code);
    for (int32_t i = 0; response.responses_n && i < response.responses->partitions_n; i++) {
        const struct kp_share_fetch_response_partition_data *d = &response.responses->partitions[i];
        bytes += d->records.n;
        if (d->acquired_records_n > 0)
            s->acquired[d->partition_index] = d->acquired_records[d->acquired_records_n - 1].last_offset;
    }
    if (bytes > s->max_bytes)
        run_fail(s->c->crowd->r, "a share fetch of %d bytes gets %d", s->max_bytes, bytes);
    return SL_MIN(s->acquired[0], SL_MIN(s->acquired[1], s->acquired[2]));
}

static void check_large_batch(struct sharer *s, int32_t max_bytes, int fetches)
{
    s->max_bytes = max_bytes;
    (void)fetch(s);
    for (int64_t offset = produce(s->c, LARGE_BYTES); fetch(s) < offset;)
        if (--fetches == 0)
            run_fail(s->c->crowd->r,
                     "a share consumer does not get the large batch at offset %lld of every partition",
                     (long long)offset);
}

static void sharer_round(struct crowd_client *c)
{
    struct sharer s = {.c = c, .max_bytes = 50 << 20};
    do {
        heartbeat(&s);
        fiber_sleep(50 * MS);
    } while (fetch(&s) < 1);
    check_large_batch(&s, 50 << 20, 1);
    check_large_batch(&s, LARGE_BYTES * 3 / 2, PARTITIONS);
}

void script_share_large_batch(struct progress *p)
{
    static const struct crowd_role sharer = {.name = "sharer", .round = sharer_round};
    struct crowd *c = progress_begin(
        p, (struct progress_setup){.settings = {{"share.coordinator.state.topic.num.partitions", "2"}}});
    crowd_create_topic(c, "t", PARTITIONS, 0);
    crowd_add(c, (struct crowd_clients){&sharer, "t", .width = PARTITIONS});
    crowd_wait(c);
}
