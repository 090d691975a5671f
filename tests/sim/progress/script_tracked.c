// Consumers that keep fetching the same partitions, so that only the changed ones are visited (net/fetch/fetch_track.c).
#include "engine/batch/record.h"
#include "proto/gen/produce_response.h"
#include "tests/sim/progress/client.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

enum { PARTITIONS_MAX = 150, NO_LIMIT = 1 << 24, BY_ID_VERSION = 16 };
enum { FOREVER_MS = 60000 }; // beyond the oracle's patience, so that no deadline hides a missed change

// Each seed has a process of its own.
static struct {
    struct progress *progress;
    int64_t acked[PARTITIONS_MAX]; // the end of each partition, as far as write_one knows
    uint32_t consumers;            // that are at work
} scene;

struct consumer {
    struct crowd_client *client;
    struct kp_fetch_request request;
    int16_t version;
    uint32_t partitions, first; // requests begin with `first`
    struct position {
        int64_t offset, high_watermark, last_stable;
        int64_t in_session; // the offset that the session has; -1: it lacks the partition
        int32_t bytes;      // in the last response
        bool paused;
    } at[PARTITIONS_MAX];
};

static uint32_t draw(struct crowd_client *c, uint32_t below)
{
    return (uint32_t)sl_rand_below(&c->crowd->rng, below);
}

static void write_one(struct crowd_client *c, uint32_t partition)
{
    struct kp_produce_request request;
    struct kp_produce_response response;
    int32_t node = crowd_make_produce(c, &BATCH_OPTIONS_DEFAULT, &request);
    request.topic_data->partition_data->index = (int32_t)partition;
    do
        crowd_ask(c, node, KEY_PRODUCE, CROWD_PRODUCE_VERSION, &request, &response);
    while (crowd_must_retry(c, response.responses->partition_responses->error_code));
    scene.acked[partition] =
        SL_MAX(scene.acked[partition], response.responses->partition_responses->base_offset + 1);
    crowd_advance(c);
}

static void name_partitions(struct consumer *x, struct kp_fetch_request_fetch_topic *topic,
                            struct kp_fetch_request_forgotten_topic *forgotten)
{
    bool incremental = x->request.session_epoch > 0;
    topic->partitions = crowd_alloc(x->client, x->partitions * sizeof(*topic->partitions));
    forgotten->partitions = crowd_alloc(x->client, x->partitions * sizeof(*forgotten->partitions));
    for (uint32_t k = 0; k < x->partitions; k++) {
        int32_t i = (int32_t)((x->first + k) % x->partitions);
        struct position *at = &x->at[i];
        if (at->paused && incremental && at->in_session >= 0)
            forgotten->partitions[forgotten->partitions_n++] = i;
        if (!at->paused && (!incremental || at->in_session != at->offset)) {
            struct kp_fetch_request_fetch_partition *p = &topic->partitions[topic->partitions_n++];
            kp_fetch_request_fetch_partition_init(p);
            p->partition = i;
            p->fetch_offset = at->offset;
            p->partition_max_bytes = 1 << 20;
        }
        at->in_session = at->paused ? -1 : at->offset;
        at->bytes = 0;
    }
}

static void take_partition(struct consumer *x, const struct kp_fetch_response_partition_data *data)
{
    struct position *at = &x->at[data->partition_index];
    if (data->error_code || at->paused || at->bytes || data->high_watermark < at->high_watermark ||
        (data->records.n > 0 && (int64_t)be64_load(data->records.p) != at->offset))
        run_fail(x->client->crowd->r, "%s gets a wrong response: partition=%d offset=%lld error=%d",
                 x->client->name, data->partition_index, (long long)at->offset, data->error_code);
    at->offset = crowd_check_records(x->client, data, at->offset);
    at->high_watermark = data->high_watermark;
    at->last_stable = data->last_stable_offset;
    at->bytes = data->records.n;
}

// Returns the bytes of records.
static int32_t fetch(struct consumer *x, int32_t wait_ms)
{
    struct crowd_client *c = x->client;
    struct kp_fetch_request_fetch_topic topic = {.topic = kp_str_of(c->is.topic),
                                                 .topic_id = crowd_topic(c)->id};
    struct kp_fetch_request_forgotten_topic forgotten = {.topic = topic.topic, .topic_id = topic.topic_id};
    struct kp_fetch_request request = x->request;
    struct kp_fetch_response response;
    int32_t bytes = 0;
    name_partitions(x, &topic, &forgotten);
    request.max_wait_ms = wait_ms;
    request.topics = &topic;
    request.topics_n = topic.partitions_n > 0;
    request.forgotten_topics_data = &forgotten;
    request.forgotten_topics_data_n = forgotten.partitions_n > 0;
    crowd_ask(c, 1, KEY_FETCH, x->version, &request, &response);
    SL_ASSERT(!response.error_code && (response.session_id || request.session_epoch < 0));
    x->request.session_id = response.session_id;
    x->request.session_epoch += request.session_epoch >= 0;
    for (int32_t t = 0; t < response.responses_n; t++)
        for (int32_t i = 0; i < response.responses[t].partitions_n; i++) {
            take_partition(x, &response.responses[t].partitions[i]);
            bytes += response.responses[t].partitions[i].records.n;
        }
    x->first++; // as librdkafka
    crowd_advance(c);
    return bytes;
}

// The bits of `kind`: 1 by id, 2 without a session, 4 read_committed. Its fetches are tracked when this returns.
static struct consumer *consumer_start(struct crowd_client *c, uint32_t kind)
{
    struct consumer *x = crowd_alloc(c, sizeof(*x));
    x->client = c;
    x->partitions = crowd_partitions(c);
    x->version = kind & 1 ? BY_ID_VERSION : CROWD_FETCH_VERSION;
    kp_fetch_request_init(&x->request);
    x->request.session_epoch = kind & 2 ? -1 : 0;
    x->request.isolation_level = (int8_t)(kind >> 2 & 1);
    x->request.min_bytes = 1;
    x->request.max_bytes = NO_LIMIT;
    for (uint32_t i = 0; i < x->partitions; i++)
        x->at[i].offset = scene.acked[i];
    for (int i = 0; i < 6; i++)
        (void)fetch(x, 0);
    return x;
}

static struct crowd *begin(struct progress *p, struct progress_setup setup, uint32_t partitions)
{
    scene.progress = p;
    setup.bounds.reactors = 1 + (uint32_t)(p->r->seed % 3);
    struct crowd *c = progress_begin(p, setup);
    crowd_create_topic(c, "t", partitions, 1);
    return c;
}

// ---- the cost of a record ----------------------------------------------------------------------------------------------------
static void counter_round(struct crowd_client *c)
{
    enum { RECORDS = 30, VISITS_MAX = 8 * RECORDS + 2 * PARTITIONS_MAX }; // with a full pass
    struct consumer *x = consumer_start(c, c->round);
    unsigned long long network = progress_metric(scene.progress, 1, METRIC_FETCH_NETWORK_VISITS);
    unsigned long long storage = progress_metric(scene.progress, 1, METRIC_FETCH_STORAGE_VISITS);
    for (int i = 0; i < RECORDS; i++) {
        if (draw(c, 2)) // leaves a watch, which pushes the record
            SL_ASSERT(!fetch(x, 2));
        write_one(c, draw(c, x->partitions));
        SL_ASSERT(fetch(x, draw(c, 3) ? FOREVER_MS : 0) > 0);
    }
    network = progress_metric(scene.progress, 1, METRIC_FETCH_NETWORK_VISITS) - network;
    storage = progress_metric(scene.progress, 1, METRIC_FETCH_STORAGE_VISITS) - storage;
    if (SL_MIN(network, storage) < RECORDS || SL_MAX(network, storage) > VISITS_MAX)
        run_fail(c->crowd->r, "visits for %d records: kind=%u network=%llu storage=%llu", RECORDS, c->round,
                 network, storage);
}

void script_tracked_visits(struct progress *p)
{
    static const struct crowd_role counter = {.name = "counter", .round = counter_round};
    struct crowd *c = begin(p, (struct progress_setup){0}, PARTITIONS_MAX);
    crowd_add(c, (struct crowd_clients){&counter, "t", .rounds = 8});
    crowd_wait(c);
}

// ---- the full pass as the only oracle ------------------------------------------------------------------------------------------
static void sleeper_round(struct crowd_client *c)
{
    struct consumer *x = consumer_start(c, 0);
    write_one(c, 5); // while the watch is idle
    (void)fetch(x, 0);
    (void)fetch(x, 50);
    write_one(c, 9); // is pushed, and discarded
    fiber_sleep(500 * MS);
    (void)fetch(x, 50);
    (void)fetch(x, 50);
    write_one(c, 13);
    (void)fetch(x, 50);
    fiber_sleep(3100 * MS);
    (void)fetch(x, 0);
    SL_ASSERT(x->at[5].offset == 1 && x->at[9].offset == 1 && x->at[13].offset == 1);
}

void script_tracked_full_pass(struct progress *p)
{
    static const struct crowd_role sleeper = {.name = "sleeper", .round = sleeper_round};
    struct crowd *c = begin(p, (struct progress_setup){0}, 20);
    crowd_add(c, (struct crowd_clients){&sleeper, "t", .count = 1});
    crowd_wait(c);
}

// ---- whatever a consumer may do ------------------------------------------------------------------------------------------------
static bool has_unread(const struct consumer *x, uint32_t partition)
{
    const struct position *at = &x->at[partition];
    return !at->paused && at->offset < (x->request.isolation_level ? at->last_stable : at->high_watermark);
}

// A fetch knows of all that was acknowledged before it. One that does not wait has records if there are any.
static void check_current(struct consumer *x, int32_t wait_ms)
{
    int64_t *acked = memcpy(crowd_alloc(x->client, sizeof(scene.acked)), scene.acked, sizeof(scene.acked));
    int32_t bytes = fetch(x, wait_ms);
    for (uint32_t i = 0; i < x->partitions; i++)
        if ((!x->at[i].paused && x->at[i].high_watermark < acked[i]) ||
            (!wait_ms && !bytes && has_unread(x, i)))
            run_fail(x->client->crowd->r, "%s misses records of partition %u", x->client->name, i);
}

static void check_minimum(struct consumer *x)
{
    bool backlog = false;
    x->request.min_bytes = 300 + (int32_t)draw(x->client, 500);
    int32_t bytes = fetch(x, FOREVER_MS);
    for (uint32_t i = 0; i < x->partitions; i++)
        backlog |= has_unread(x, i);
    if (bytes < x->request.min_bytes && !backlog)
        run_fail(x->client->crowd->r, "%s gets %d of %d bytes", x->client->name, bytes, x->request.min_bytes);
    x->request.min_bytes = 1;
}

// Each response has room for one batch, and two partitions never run out of them.
static void check_turns(struct consumer *x)
{
    struct position *a = &x->at[draw(x->client, x->partitions)], *b = &x->at[draw(x->client, x->partitions)];
    bool a_served = a->paused, b_served = b->paused;
    x->request.max_bytes = 1;
    for (uint32_t i = 0; !a_served || !b_served; i++) {
        if (i > 2 * x->partitions)
            run_fail(x->client->crowd->r, "a partition of %s does not get its turn", x->client->name);
        a->offset = b->offset = 0;
        (void)fetch(x, 0);
        a_served |= a->bytes > 0;
        b_served |= b->bytes > 0;
    }
    x->request.max_bytes = NO_LIMIT;
}

static void change_something(struct consumer *x)
{
    struct crowd_client *c = x->client;
    struct position *at = &x->at[draw(c, x->partitions)];
    uint32_t what = draw(c, 200);
    if (what < 10)
        at->offset = draw(c, (uint32_t)at->offset + 1);
    else if (what < 13)
        at->paused = !at->paused;
    else if (what < 15)
        x->request.isolation_level = (int8_t)!x->request.isolation_level;
    else if (what < 16 && x->request.session_id)
        x->request.session_epoch = 0;
    else if (what < 17)
        check_turns(x);
    else if (what < 20)
        fiber_sleep(300 * MS);
    else if (what < 60)
        fiber_sleep(draw(c, 20) * MS);
    else if (what < 70) // it discards the last response
        for (at = x->at; at < x->at + x->partitions; at++)
            at->offset = at->bytes ? at->in_session : at->offset;
}

static void consumer_round(struct crowd_client *c)
{
    struct consumer *x = consumer_start(c, c->index);
    for (int i = 0; i < 250; i++) {
        change_something(x);
        uint32_t how = draw(c, 8);
        if (how == 0)
            check_current(x, 0);
        else if (how == 1)
            check_minimum(x);
        else
            check_current(x, how == 2 ? 1 + (int32_t)draw(c, 10) : FOREVER_MS);
    }
    scene.consumers--;
}

static void writer_round(struct crowd_client *c)
{
    while (scene.consumers) {
        write_one(c, draw(c, crowd_partitions(c)));
        fiber_sleep(draw(c, 2) ? 0 : draw(c, 120) * MS);
    }
}

static void play_consumers(struct progress *p, uint32_t partitions)
{
    static const struct crowd_role consumer = {.name = "consumer", .round = consumer_round};
    static const struct crowd_role writer = {.name = "writer", .round = writer_round};
    struct crowd *c = begin(p, (struct progress_setup){.cluster = p->r->seed % 4 == 0}, partitions);
    crowd_fill(c, "t", 1, 5000);
    for (uint32_t i = 0; i < partitions; i++)
        scene.acked[i] = 1;
    if (!p->setup.cluster) { // a seek then reads from disk
        progress_stop(p, 1);
        progress_start(p, 1);
    }
    scene.consumers = 8;
    crowd_add(c, (struct crowd_clients){&consumer, "t", .count = scene.consumers});
    crowd_add(c, (struct crowd_clients){&writer, "t", .count = 2});
    crowd_add(c, (struct crowd_clients){&crowd_transactor, "t", .count = 2, .rounds = 30});
    crowd_wait(c);
}

void script_tracked_consumers(struct progress *p)
{
    play_consumers(p, 30 + (uint32_t)(sl_hash_u64(p->r->seed) % 50));
}

void script_untracked_consumers(struct progress *p)
{
    play_consumers(p, 6);
}
