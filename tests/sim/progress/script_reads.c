// Fetches of records that are on disk only, with a read cache that is much smaller than they are.
#include "engine/batch/batch.h"
#include "tests/sim/progress/client.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

#define MIB (UINT64_C(1) << 20)

static void restart(struct progress *p)
{
    progress_stop(p, 1);
    progress_start(p, 1);
    crowd_pass(p->crowd, 500 * MS); // the coordinators load
}

// Runs the clients to their end, and fails if more than `most` bytes are read from disk for them.
static void check_reads(struct progress *p, struct crowd_clients clients, uint64_t most)
{
    uint64_t before = progress_metric(p, 1, METRIC_COLD_READ_BYTES);
    crowd_add(p->crowd, clients);
    crowd_wait(p->crowd);
    unsigned long long bytes = progress_metric(p, 1, METRIC_COLD_READ_BYTES) - before;
    run_say(p->r, "read from disk: bytes=%llu most=%llu", bytes, (unsigned long long)most);
    if (!bytes || bytes > most)
        run_fail(p->r, "%llu bytes were read from disk; at most %llu are needed", bytes,
                 (unsigned long long)most);
}

// A Fetch without a session, for all partitions from the client's offset.
static struct kp_fetch_request fetch_of_all(struct crowd_client *c)
{
    struct kp_fetch_request request;
    uint32_t partitions = crowd_partitions(c);
    int64_t *offsets = crowd_alloc(c, partitions * sizeof(*offsets));
    for (uint32_t i = 0; i < partitions; i++)
        offsets[i] = c->is.offset;
    SL_ASSERT(crowd_make_fetch(c, 1, offsets, partitions, &request));
    request.session_epoch = -1;
    return request;
}

// Returns the partitions of the response, in the order of the request. One of them must have records.
static const struct kp_fetch_response_partition_data *fetch_some(struct crowd_client *c,
                                                                 const struct kp_fetch_request *request)
{
    struct kp_fetch_response response;
    int64_t bytes = 0;
    crowd_ask(c, 1, KEY_FETCH, CROWD_FETCH_VERSION, request, &response);
    SL_ASSERT(response.responses_n == 1 && response.responses->partitions_n == request->topics->partitions_n);
    for (int32_t i = 0; i < response.responses->partitions_n; i++)
        bytes += response.responses->partitions[i].records.n;
    if (bytes <= 0)
        run_fail(c->crowd->r, "%s gets no records", c->name);
    crowd_advance(c);
    return response.responses->partitions;
}

// ---- one consumer of many partitions ----------------------------------------------------------------------------------------
void script_wide_fetch(struct progress *p)
{
    const uint64_t partitions = 150, batches = 3, bytes = 16000;
    struct crowd *c = progress_begin(p, (struct progress_setup){.bounds = {.read_cache = 2 * MIB}});
    crowd_create_topic(c, "t", partitions, 0);
    crowd_fill(c, "t", batches, bytes);
    crowd_fill(c, "t", 1, 1000);
    restart(p);
    check_reads(p, (struct crowd_clients){&crowd_consumer, "t", .offset = batches},
                partitions * 3 * IO_BLOCK);
    check_reads(p, (struct crowd_clients){&crowd_consumer, "t", .count = 1},
                partitions * batches * bytes * 12 / 10);
    if (progress_metric(p, 1, METRIC_COLD_WAITS))
        run_fail(p->r, "the only consumer has waited for memory");
}

void script_wide_follower(struct progress *p)
{
    struct crowd *c = progress_begin(
        p, (struct progress_setup){.cluster = true, .bounds = {.read_cache = 2 * MIB, .recent = 2 * MIB}});
    crowd_create_topic(c, "t", 80, 1);
    progress_await_isr(p);
    progress_stop(p, 3);
    crowd_fill(c, "t", 2, 36000);
    uint64_t waits = progress_metric(p, 1, METRIC_COLD_WAITS);
    progress_start(p, 3);
    progress_await_isr(p);
    SL_ASSERT(progress_metric(p, 1, METRIC_COLD_READ_BYTES) > 2 * MIB);
    if (progress_metric(p, 1, METRIC_COLD_WAITS) > waits)
        run_fail(p->r, "the only follower that reads from disk has waited for memory");
}

// ---- no partition starves ---------------------------------------------------------------------------------------------------
enum { TURN_PARTITIONS = 24, TURN_BATCHES = 3, TURN_BYTES = 60000 };

// Its offsets stay, as if the backlog had no end. Partition 0 has records from the second fetch on. Every other client moves the
// partitions that got records to the end, as sessions do.
static void repeater_round(struct crowd_client *c)
{
    struct kp_fetch_request request = fetch_of_all(c);
    struct kp_fetch_request_fetch_partition *parts = request.topics->partitions, moved[TURN_PARTITIONS];
    uint32_t unserved = (1U << TURN_PARTITIONS) - 1;
    for (int fetches = 0; unserved; fetches++) {
        if (fetches == TURN_PARTITIONS)
            run_fail(c->crowd->r, "%s never gets records of partition %d", c->name, __builtin_ctz(unserved));
        parts[0].fetch_offset = fetches ? 0 : TURN_BATCHES;
        const struct kp_fetch_response_partition_data *got = fetch_some(c, &request);
        uint32_t kept_n = 0, moved_n = 0;
        for (int i = 0; i < TURN_PARTITIONS; i++) {
            unserved &= ~((uint32_t)(got[i].records.n > 0) << got[i].partition_index);
            if (got[i].records.n > 0 && c->index % 2)
                moved[moved_n++] = parts[i];
            else
                parts[kept_n++] = parts[i];
        }
        memcpy(parts + kept_n, moved, moved_n * sizeof(*moved));
    }
}

void script_fetch_turns(struct progress *p)
{
    static const struct crowd_role repeater = {.name = "repeater", .round = repeater_round};
    struct crowd *c = progress_begin(p, (struct progress_setup){.bounds = {.read_cache = 2 * MIB}});
    crowd_create_topic(c, "t", TURN_PARTITIONS, 0);
    crowd_fill(c, "t", TURN_BATCHES, TURN_BYTES);
    for (uint32_t reactors = 1; reactors <= 2; reactors++) {
        p->setup.bounds.reactors = reactors;
        restart(p);
        crowd_add(c, (struct crowd_clients){&repeater, "t", .count = 2});
        crowd_wait(c);
    }
}

// ---- many shards ------------------------------------------------------------------------------------------------------------
// Fetches `width` bytes once, and must get half of that.
static void sampler_round(struct crowd_client *c)
{
    struct kp_fetch_request request = fetch_of_all(c);
    int32_t bytes = 0;
    request.max_bytes = (int32_t)c->is.width;
    const struct kp_fetch_response_partition_data *got = fetch_some(c, &request);
    for (int32_t i = 0; i < request.topics->partitions_n; i++)
        bytes += got[i].records.n;
    if (bytes < request.max_bytes / 2)
        run_fail(c->crowd->r, "%s gets only %d of %d bytes", c->name, bytes, request.max_bytes);
}

static const struct crowd_role sampler = {.name = "sampler", .round = sampler_round};

void script_fetch_divided(struct progress *p)
{
    struct crowd *c = progress_begin(p, (struct progress_setup){.bounds = {.reactors = 8}});
    crowd_create_topic(c, "t", 16, 0);
    crowd_fill(c, "t", 3, 60000);
    restart(p);
    check_reads(p, (struct crowd_clients){&sampler, "t", .offset = 2, .width = 400000}, 400000);
    // No batch fits its partition's limit. The first is read whole, and of the others a header.
    check_reads(p, (struct crowd_clients){&sampler, "t", .offset = 1, .bytes = 5000, .width = 100000},
                60000 + 16 * 3 * IO_BLOCK);
}

// ---- many readers -----------------------------------------------------------------------------------------------------------
// Each must be served by its only fetch, though together they want several times the cache.
void script_many_cold_fetches(struct progress *p)
{
    struct crowd *c = progress_begin(p, (struct progress_setup){.bounds = {.read_cache = 2 * MIB}});
    crowd_create_topic(c, "t", 2, 0);
    crowd_fill(c, "t", 60, 70000);
    for (uint32_t reactors = 1; reactors <= 2; reactors++) {
        p->setup.bounds.reactors = reactors;
        restart(p);
        crowd_add(c, (struct crowd_clients){&crowd_vanishing_consumer, "t", .count = 20, .pause_ms = 15,
                                            .offset_step = 2});
        crowd_add(c, (struct crowd_clients){&sampler, "t", .count = 60, .width = 140000, .offset_step = 1});
        crowd_wait(c);
        if (!progress_metric(p, 1, METRIC_COLD_WAITS))
            run_fail(p->r, "the script has not exhausted the read cache");
    }
}

// ---- loans ------------------------------------------------------------------------------------------------------------------
// Reads one batch of partition `leader` in each round, slowly, so that its read-ahead grows to the largest window.
static void scanner_round(struct crowd_client *c)
{
    struct kp_fetch_request request = fetch_of_all(c);
    request.topics->partitions += c->is.leader;
    request.topics->partitions_n = request.max_bytes = 1;
    request.topics->partitions->fetch_offset = c->round;
    (void)fetch_some(c, &request);
    fiber_sleep(50 * MS);
}

// The reactor whose shard has the loan after a scan of the partition.
static uint32_t borrower_after_scan(struct progress *p, int32_t partition)
{
    static const struct crowd_role scanner = {.name = "scanner", .round = scanner_round};
    crowd_add(p->crowd, (struct crowd_clients){&scanner, "t", .rounds = 30, .leader = partition});
    crowd_wait(p->crowd);
    struct reactor *second = reactor_group_get(broker_group(p->nodes[0].broker), 1);
    if (progress_metric(p, 1, METRIC_COLD_BORROWED) != 2 * MIB)
        run_fail(p->r, "the read cache has not borrowed the one slab that is to be lent");
    return metric_get(reactor_metrics(second), METRIC_COLD_BORROWED) > 0;
}

void script_cache_loans(struct progress *p)
{
    struct crowd *c =
        progress_begin(p, (struct progress_setup){.bounds = {.reactors = 2, .read_cache = 6 * MIB}});
    crowd_create_topic(c, "t", 2, 0);
    crowd_fill(c, "t", 40, 100000);
    restart(p);
    crowd_pass(c, 2000 * MS);
    uint32_t first = borrower_after_scan(p, 0);
    crowd_pass(c, 2000 * MS);
    if (borrower_after_scan(p, 1) == first)
        run_fail(p->r, "an idle shard keeps the memory that a busy one needs");
    crowd_pass(c, 31000 * MS);
    if (progress_metric(p, 1, METRIC_COLD_BORROWED))
        run_fail(p->r, "an idle broker keeps what its read cache has borrowed");
}
