// Scripts for brokers with more reactors than shards. They count writes, fetches and virtual time, and say nothing about CPU.
#include "tests/sim/progress/scripts.h"

#include <stdlib.h>

#include "tests/sim/progress/client.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/speed.h"
#include "tools/broker/disk_probe.h"

static const uint64_t MICROSECOND = 1000;

static uint64_t cluster_metric(const struct progress *p, enum metric_id id)
{
    uint64_t sum = 0;
    for (int32_t node = 1; node <= p->nodes_n; node++)
        sum += progress_metric(p, node, id);
    return sum;
}

static void expect(struct progress *p, const char *what, uint64_t got, uint64_t least, uint64_t most)
{
    run_say(p->r, "%s: %lu", what, got);
    if (got < least || got > most)
        run_fail(p->r, "%s: %lu, expected %lu to %lu", what, got, least, most);
}

// ---- latency on five disks --------------------------------------------------------------------------------------------------
enum { PRODUCERS = 48, ROUNDS = 20, REQUESTS = PRODUCERS * ROUNDS, WIDTH = 16, RECORD_BYTES = 500 };
enum { WARM_ROUNDS = 40 }; // commits overlap only once the broker has learnt the disk's round trip

// The seed selects one.
static const struct modelled_disk {
    uint64_t latency_us, iops, load_mb_per_s;
} DISKS[] = {{4000, 250, 2}, {1000, 3000, 10}, {1000, 16000, 30}, {50, 3000, 10}, {50, 200000, 30}}, *disk;

static uint64_t load_began, latencies[REQUESTS];

static void model_disk(struct sim_config *c)
{
    uint64_t ns = disk->latency_us * MICROSECOND;
    c->disk_read = c->disk_write = (struct sim_latency){.min_ns = ns - ns / 10, .max_ns = ns + ns / 10};
    c->disk_sync = (struct sim_latency){.min_ns = MICROSECOND, .max_ns = MICROSECOND};
    c->disk_requests_per_s = disk->iops;
}

// Latency counts from when the request was due, so a backlog shows. The last rounds overwrite those of the warm-up.
static void paced_round(struct crowd_client *c)
{
    uint32_t request = c->round * PRODUCERS + c->index;
    uint64_t due = load_began + request * MICROSECOND * WIDTH * RECORD_BYTES / disk->load_mb_per_s;
    fiber_sleep(due - SL_MIN(due, sim_now_ns(c->crowd->r->w)));
    crowd_producer.round(c);
    latencies[request % REQUESTS] = sim_now_ns(c->crowd->r->w) - due;
}

static int ascending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static uint64_t median_us(struct progress *p, uint32_t reactors, uint32_t shards)
{
    static const struct crowd_role paced = {.name = "paced", .round = paced_round};
    progress_stop(p, 1);
    p->setup.bounds.reactors = reactors;
    p->setup.bounds.shards = shards;
    progress_start(p, 1);
    crowd_fill(p->crowd, "t", 1, RECORD_BYTES);
    crowd_pass(p->crowd, 5 * SEC); // the journals are filled with zeros
    load_began = sim_now_ns(p->r->w);
    crowd_add(p->crowd,
              (struct crowd_clients){&paced, "t", .count = PRODUCERS, .rounds = WARM_ROUNDS + ROUNDS,
                                     .bytes = RECORD_BYTES, .width = WIDTH});
    crowd_wait(p->crowd);
    qsort(latencies, REQUESTS, sizeof(*latencies), ascending);
    return latencies[REQUESTS / 2] / MICROSECOND;
}

void script_more_reactors(struct progress *p)
{
    disk = &DISKS[p->r->seed % SL_ARRAY_LEN(DISKS)];
    struct crowd *c = progress_begin(
        p, (struct progress_setup){.bounds = {.auto_placement = true, .journal_bytes = 8 << 20},
                                   .settings = {{"sluice.commit.max.bytes", "1048576"}},
                                   .world = model_disk});
    crowd_create_topic(c, "t", PRODUCERS, 0);
    double one = (double)median_us(p, 1, 0), most = one + SL_MAX(one / 10, 100.0);
    speed_at_least(p->r, one / (double)disk->latency_us, 1, "one reactor: p50 in round trips");
    speed_at_most(p->r, one, 4 * (double)disk->latency_us + 1000, "one reactor: p50, us");
    speed_at_most(p->r, (double)median_us(p, 4, 0), most, "4 reactors: p50, us");
    // Such a disk gets four shards, and a request waits for the last of four commits to start and to end.
    double slowest = disk->iops >= DISK_PROBE_VOLUME_IOPS ? (double)disk->latency_us / 4 : 0;
    speed_at_most(p->r, (double)median_us(p, 16, 0), SL_MAX(most, one + slowest), "16 reactors: p50, us");
    // A probe that errs leads to four shards at most. A request then waits for two writes of each, or about that.
    speed_at_most(p->r, (double)median_us(p, 16, 4), most + 12e6 / (double)disk->iops, "4 shards: p50, us");
}

// ---- what a replicated request costs ----------------------------------------------------------------------------------------
void script_one_write_per_replica(struct progress *p)
{
    const uint64_t requests = 50, links = (uint64_t)PROGRESS_NODES * (PROGRESS_NODES - 1);
    disk = &DISKS[1];
    struct crowd *c = progress_begin(
        p, (struct progress_setup){
               .cluster = true, .bounds = {.reactors = 16, .auto_placement = true}, .world = model_disk});
    crowd_create_topic(c, "t", WIDTH, 1);
    crowd_fill(c, "t", 1, 100);
    crowd_pass(c, 4 * SEC); // for two seconds after it gets a partition, an idle fetcher asks far more often
    uint64_t writes = cluster_metric(p, METRIC_COMMIT_GROUPS),
             fetches = cluster_metric(p, METRIC_REPLICA_FETCHES);
    crowd_add(c, (struct crowd_clients){&crowd_producer, "t", .rounds = (uint32_t)requests, .width = WIDTH});
    crowd_wait(c);
    // Timers add a few writes. The load is shorter than replica.fetch.wait.max.ms, so an idle link adds one fetch at most.
    expect(p, "synced writes", cluster_metric(p, METRIC_COMMIT_GROUPS) - writes, 3 * requests,
           3 * requests + links);
    expect(p, "replica fetches", cluster_metric(p, METRIC_REPLICA_FETCHES) - fetches, 2 * requests - links,
           2 * requests + links);
}

// ---- the fetch window -------------------------------------------------------------------------------------------------------
// Nine MB fit the default limits of consumers and followers, so one round trip must bring them.
void script_fetch_window(struct progress *p)
{
    const uint32_t partitions = 10, bytes = 900000;
    struct crowd *c = progress_begin(
        p, (struct progress_setup){.cluster = true, .bounds = {.reactors = 4, .auto_placement = true}});
    crowd_create_topic(c, "t", partitions, 1);
    progress_await_isr(p);
    progress_stop(p, 3);
    crowd_fill(c, "t", 1, bytes);

    uint64_t sent = progress_metric(p, 1, METRIC_FETCH_BYTES);
    crowd_add(c, (struct crowd_clients){&crowd_paused_consumer, "t", .pause_ms = 1});
    crowd_pass(c, 500 * MS);
    expect(p, "batches in a consumer's fetch", (progress_metric(p, 1, METRIC_FETCH_BYTES) - sent) / bytes,
           partitions, partitions);

    sent = progress_metric(p, 1, METRIC_REPLICATION_OUT_BYTES);
    sim_link_delay(p->r->w, 3, 1, 20 * MS);
    progress_start(p, 3);
    uint64_t batches = 0;
    for (int ms = 0; ms < 5000 && !batches; ms++) {
        crowd_pass(c, MS);
        batches = (progress_metric(p, 1, METRIC_REPLICATION_OUT_BYTES) - sent) / bytes;
    }
    expect(p, "batches in a follower's fetch", batches, partitions, partitions);
    sim_link_delay(p->r->w, 3, 1, 0);
    progress_await_isr(p);
}
