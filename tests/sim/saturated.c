// All sizes are a quarter of a broker's on a default cloud volume, or thereabouts, but for the disk's largest request.
#include "tests/sim/saturated.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/canary_table.h"
#include "engine/batch/record.h"
#include "engine/io/disk.h"
#include "engine/shard/start.h"
#include "tests/sim/speed.h"
#include "tests/sim/steer.h"

enum {
    PARTITIONS_MAX = 96,
    WINDOW = 400,
    FLIGHTS_MAX = 1024,
    WAITS_MAX = 1 << 18,
    VALUE_BYTES = 6000,
    VALUE_MAX = 256 << 10,
    DISK_BYTES_PER_S = 32 << 20,
    BATCHES = 16000,
    BURST = 2500,          // of these, the first ones after a rest
    BURST_PARTITIONS = 48, // from which write-back waits for a burst
    WARM = 8000,           // of these, until write-back is in its steady state
};
static const uint64_t MS = 1000ull * 1000, SECOND = 1000 * MS;

struct flight {
    struct shard_append a;
    struct shard_append_part part;
    uint64_t sent;
    uint8_t *batch;
    bool busy;
};

// Typical figures.
static const struct disk_kind {
    const char *name;
    uint32_t min_us, max_us, mb_per_s, requests, burst_ms;
    double
        share; // of what producers leave, that a reader gets. 0: a request outlasts the budget, so it has only its floor
} DISK_KINDS[] = {
    {"NVMe", 25, 40, 2000, 300000, 0, 0.75},
    {"SSD", 200, 3000, 450, 20000, 0, 0.4}, // its jitter counts against the budget
    {"large volume", 500, 750, 1000, 16000, 10, 0.75},
    {"volume", 900, 1200, 131, 3000, 10, 0.75},
    {"volume with a burst", 900, 1200, 131, 3000, 1000, 0.75},
    {"hard disk", 4000, 12000, 180, 150},
};

struct load {
    const struct disk_kind *kind; // NULL: latency_ns, scale and requests describe the disk
    bool stated;                  // the shard is configured with that kind's limits
    uint64_t gap_ns;              // between batches, on average; 0: by `percent`
    uint32_t partitions, window, value_bytes;
    uint32_t batches; // in all
    uint64_t latency_ns;
    bool as_volume; // as perf/volume with ext4: a first write costs more, and unused bytes are kept for 10 ms
    struct direct_config direct;
    uint32_t scale;     // of the disk's bytes and the shard's sizes; 0: 1
    uint32_t max_group; // bytes; 0: 1 MiB
    uint32_t requests;  // a second, of the disk; 0: 1,000
    uint32_t
        percent;   // of the disk's bytes that arrive, whatever the latency; 0: as many as the window allows
    uint32_t keys; // that records draw from, in a compacted topic; 0: they have none
    bool compacts; // the cleaner runs
};

struct story {
    struct run *r;
    struct load load;
    struct reactor *re;
    struct service net;
    struct shard *shard;
    struct disk disk;
    struct sl_uuid topic;
    uint8_t batch[VALUE_MAX + 100];
    uint32_t batch_bytes;
    struct flight flights[FLIGHTS_MAX];
    uint32_t sent, acked;
    uint64_t began, burst_ns, warm_at, warm_written, longest;
    // Of a paced load.
    struct timer pace;
    uint64_t due; // of the next batch
    uint32_t waits_us[WAITS_MAX], waits_n;
    // A consumer that reads the first `backlog` offsets of each partition, again and again.
    struct shard_fetch fetch;
    struct shard_fetch_part fetched;
    int64_t backlog;
    uint64_t consumed;
};

static uint64_t disk_rate(const struct load *load)
{
    if (load->kind) // the model merges no requests
        return SL_MIN(load->kind->mb_per_s * UINT64_C(1000000),
                      (uint64_t)load->kind->requests * DISK_REQUEST_BYTES);
    return (uint64_t)DISK_BYTES_PER_S * SL_MAX(load->scale, 1U);
}

static void make_batch(struct story *x)
{
    static const uint8_t value[VALUE_MAX];
    const struct batch_options options = BATCH_OPTIONS_DEFAULT;
    struct batch_builder b = {0};
    const uint8_t *out;
    size_t n;
    uint32_t key = x->load.keys ? run_below(x->r, x->load.keys) : 0;
    SL_ASSERT(!batch_builder_append(&b, 1, x->load.keys ? record_bytes_make(&key, sizeof(key)) : RECORD_NULL,
                                    record_bytes_make(value, x->load.value_bytes), NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, &options, NULL, &out, &n) && n <= sizeof(x->batch));
    memcpy(x->batch, out, n);
    x->batch_bytes = (uint32_t)n;
    batch_builder_destroy(&b);
}

static void send_next(struct story *x, struct flight *f)
{
    if (x->load.keys)
        make_batch(x);
    SL_ASSERT(f->batch || (f->batch = malloc(x->batch_bytes)));
    memcpy(f->batch, x->batch, x->batch_bytes);
    f->part = (struct shard_append_part){.topic_id = x->topic,
                                         .partition = (int32_t)(x->sent++ % x->load.partitions),
                                         .records = f->batch,
                                         .bytes = (int32_t)x->batch_bytes};
    f->a = (struct shard_append){.parts = &f->part, .n = 1, .acks = -1, .api_version = 9, .owner = f};
    f->sent = sim_now_ns(x->r->w);
    reactor_request(x->re, 0, SHARD_APPEND, SVC_NET)->u[0] = (uint64_t)(uintptr_t)&f->a;
}

static void fetch_next(struct story *x)
{
    enum { FETCH_BYTES = 1 << 20 };
    int64_t offset = x->fetched.fetch_offset + x->fetched.bytes / x->batch_bytes;
    bool ends = offset >= x->backlog;
    x->fetched =
        (struct shard_fetch_part){.topic_id = x->topic,
                                  .partition = (x->fetched.partition + ends) % (int32_t)x->load.partitions,
                                  .fetch_offset = ends ? 0 : offset,
                                  .max_bytes = FETCH_BYTES,
                                  .current_leader_epoch = -1,
                                  .last_fetched_epoch = -1};
    x->fetch = (struct shard_fetch){.parts = &x->fetched, .n = 1, .max_bytes = FETCH_BYTES, .min_one = true};
    reactor_request(x->re, 0, SHARD_FETCH, SVC_NET)->u[0] = (uint64_t)(uintptr_t)&x->fetch;
}

static void on_fetched(struct story *x)
{
    if (x->fetched.error || !x->fetched.bytes)
        run_fail(x->r, "saturated: a fetch got no records: %s", kerr_name(x->fetched.error));
    struct spsc_msg *m = reactor_send(x->re, 0, SHARD_SETTLE);
    memset(m->u, 0, sizeof(m->u));
    m->u[0] = (uint64_t)(uintptr_t)x->fetch.pins;
    x->consumed += x->fetched.bytes;
    if (x->backlog)
        fetch_next(x);
}

// A batch that finds no room in the window is sent late, and its latency counts from when it was due.
static void on_pace(struct timer *t)
{
    struct story *x = SL_CONTAINER_OF(t, struct story, pace);
    uint64_t now = sim_now_ns(x->r->w),
             gap = SECOND * 100 * x->batch_bytes / (disk_rate(&x->load) * x->load.percent);
    for (struct flight *f; x->due <= now && !(f = &x->flights[x->sent % FLIGHTS_MAX])->busy; x->due += gap) {
        send_next(x, f);
        if (x->load.gap_ns)
            gap = 1 + sl_rand_below(x->r->rng, 2 * x->load.gap_ns);
        f->sent = x->due;
        f->busy = true;
    }
    if (x->backlog && !x->fetch.n)
        fetch_next(x);
    timer_set(x->re, t, reactor_now(x->re) + (x->due > now ? x->due - now : gap));
}

static void on_response(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct story *x = SL_CONTAINER_OF(svc, struct story, net);
    if (m->op == SHARD_FETCH) {
        on_fetched(x);
        return;
    }
    // NOLINTNEXTLINE(performance-no-int-to-ptr): messages carry pointers as numbers
    struct flight *f = ((struct shard_append *)(uintptr_t)m->u[0])->owner;
    uint64_t now = sim_now_ns(x->r->w);
    if (f->part.error)
        run_fail(x->r, "saturated: a batch was refused: %s", kerr_name(f->part.error));
    x->longest = SL_MAX(x->longest, now - f->sent);
    if (++x->acked == BURST)
        x->burst_ns = now - x->began;
    if (x->acked == WARM) {
        x->warm_at = now;
        x->warm_written = sim_world_stats(x->r->w)->bytes_written;
    }
    f->busy = false;
    if (x->waits_n < WAITS_MAX)
        x->waits_us[x->waits_n++] = (uint32_t)((now - f->sent) / 1000);
    if (x->sent < x->load.batches)
        send_next(x, f);
}

static void shard_ready(void *arg, int err)
{
    struct story *x = arg;
    SL_ASSERT(!err);
    fiber_sleep(2 * SECOND);
    x->began = x->due = sim_now_ns(x->r->w);
    timer_init(&x->pace, on_pace);
    if (x->load.percent)
        on_pace(&x->pace);
    for (uint32_t i = 0; i < x->load.window; i++)
        send_next(x, &x->flights[i]);
}

static void boot(void *arg)
{
    struct story *x = arg;
    struct store *store;
    struct start st;
    char err[600] = "";
    uint64_t mib = (uint64_t)SL_MAX(x->load.scale, 1U) << 20;
    struct shard_config c = {
        .shards = 1,
        .tail_pool_bytes = 64 * mib,
        .recent_bytes = 2 << 20,
        .read_pool_bytes = 8 << 20,
        .read_ahead = x->load.kind ? 4 << 20 : 1 << 20,
        .fetch_window = 4 << 20,
        .dirty_bytes = 24 * mib,
        .writeback_age_ms = 1000,
        .writeback_gap_ms = 20,
        .cleaner_backoff_ms = x->load.compacts ? 10 : 0,
        .compactor = {.map_bytes = 4 << 20, .load_factor = 0.9, .bytes_per_second = 1e12},
        .dir = "/data",
        .disk = x->load.stated ? &x->disk : NULL,
        .direct = x->load.direct,
        .journal = {.dir = "/data/sluice.journal.d",
                    .file_bytes = 4 * mib,
                    .first_file_bytes = 1 << 20,
                    .files = 3,
                    .bytes_most = 128 * mib,
                    .max_group = SL_MAX(x->load.max_group, 1U << 20),
                    .large_group = 64 << 10,
                    .interval_us = JOURNAL_INTERVAL_US}};
    const struct log_config config = {.segment_bytes = x->load.keys ? (int32_t)mib : 1 << 30,
                                      .compacted = x->load.keys,
                                      .max_compaction_lag_ms = INT64_MAX,
                                      .segment_ms = INT64_MAX,
                                      .index_interval_bytes = 4096,
                                      .segment_index_bytes = 1 << 20,
                                      .max_message_bytes = 1 << 20,
                                      .timestamp_before_max_ms = INT64_MAX,
                                      .timestamp_after_max_ms = INT64_MAX};
    const struct store_identity id = {.node_id = 1, .cluster_id = "AAAAAAAAAAAAAAAAAAAAAA"};
    if (x->load.stated)
        disk_init(&x->disk, x->load.kind->mb_per_s * UINT64_C(1000000), x->load.kind->requests);
    int rc = start_open(c.dir, &(struct start_options){0}, &store, err, sizeof(err));
    rc = rc ? rc : store_mark_dirty(store);
    rc = rc ? rc : store_write_identity(store, &id);
    SL_ASSERT(!rc && (x->shard = shard_create(x->re, store, &c, shard_ready, x)));
    start_begin(&st, store, x->load.partitions, 1);
    struct start_log log = {.shard = x->shard, .topic = "t", .topic_id = &x->topic, .config = &config};
    for (; log.partition < (int32_t)x->load.partitions && !rc; log.partition++)
        rc = start_create(&st, &log, 0);
    rc = rc ? rc : start_end(&st, false);
    rc = rc ? rc : shards_begin_life(store, &x->shard, 1, &c.journal, err, sizeof(err));
    if (rc)
        run_fail(x->r, "saturated: no start: %s %s", strerror(-rc), err);
    reactor_add_service(x->re, shard_service(x->shard));
    SL_ASSERT(!shard_start(x->shard));
}

static bool is_done(void *arg)
{
    return ((struct story *)arg)->acked == BATCHES;
}

// Each byte is written twice, so half of the disk is the producers' share.
static void judge(struct story *x)
{
    struct run *r = x->r;
    double produced = (double)(BATCHES - WARM) * x->batch_bytes;
    double share = produced / ((double)(sim_now_ns(r->w) - x->warm_at) / (double)SECOND) / DISK_BYTES_PER_S;
    double amplification = (double)(sim_world_stats(r->w)->bytes_written - x->warm_written) / produced;
    uint64_t usual = 2 * SECOND * WINDOW * x->batch_bytes / DISK_BYTES_PER_S;
    double burst = (double)BURST * x->batch_bytes / ((double)x->burst_ns / (double)SECOND) / DISK_BYTES_PER_S;
    run_say(r,
            "%u partitions: %.2f of the disk at first, then %.2f, amplification %.2f, longest wait %.1f "
            "times the usual",
            x->load.partitions, burst, share, amplification, (double)x->longest / (double)usual);
    if (x->load.partitions >= BURST_PARTITIONS)
        speed_at_least(r, burst, 0.7, "saturated: a burst's share of the disk");
    speed_at_least(r, share, 0.44, "saturated: the producers' share of the disk");
    speed_at_most(r, amplification, 2.4, "saturated: bytes written for a byte of records");
    speed_at_most(r, (double)x->longest / (double)usual, 3, "saturated: the longest wait over the usual one");
    r->sum->batches_acked += BATCHES;
    r->sum->virtual_ns += sim_now_ns(r->w);
    r->sum->hash = sim_trace_hash(r->w);
}

static void describe_disk(struct sim_config *c, const struct disk_kind *k, uint64_t times_slower)
{
    uint64_t us = 1000 * times_slower;
    c->disk_write = (struct sim_latency){k->min_us * us, k->max_us * us, k->max_us * us + 30 * MS, 100};
    c->disk_read = (struct sim_latency){k->min_us * us, SL_MIN(k->max_us, 3 * k->min_us) * us, 0, 0};
    c->disk_sync = (struct sim_latency){k->min_us * us / 10, k->min_us * us / 5, 0, 0};
    c->disk_bytes_per_s = k->mb_per_s * UINT64_C(1000000) / times_slower;
    c->disk_requests_per_s = k->requests / times_slower;
    c->disk_burst_ns = k->burst_ms * MS;
}

// One for each process, which ends with it.
static struct story *story_begin(struct run *r, const struct load *load)
{
    static struct story story;
    struct story *x = &story;
    struct sim_config c;
    sim_config_default(&c, run_salted_seed(r));
    c.disk_write = c.disk_read =
        (struct sim_latency){load->latency_ns, load->latency_ns + load->latency_ns / 4, 0, 0};
    c.disk_sync = (struct sim_latency){MS / 10, MS / 5, 0, 0};
    c.disk_bytes_per_s = disk_rate(load);
    c.disk_requests_per_s = load->requests ? load->requests : 1000;
    c.first_writes_commit = load->as_volume;
    c.disk_burst_ns = load->as_volume ? 10 * MS : 0;
    if (load->kind)
        describe_disk(&c, load->kind, 1);
    r->w = sim_world_create(&c);
    SL_ASSERT(r->w);
    r->rng = sim_rand(r->w);
    r->host = sim_host_create(r->w);
    struct sim_process *p = sim_process_create(r->w, r->host);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, FLIGHTS_MAX, NULL);
    SL_ASSERT(g);
    x->r = r;
    x->load = *load;
    x->re = reactor_group_get(g, 0);
    x->net = (struct service){.kind = SVC_NET, .name = "producers", .on_msg = on_response};
    if (!load->partitions)
        x->load.partitions = 1 + run_below(r, PARTITIONS_MAX);
    sl_rand_bytes(r->rng, x->topic.b, sizeof(x->topic.b));
    make_batch(x);
    reactor_add_service(x->re, &x->net);
    sim_attach(p, g);
    SL_ASSERT(fiber_spawn(x->re, boot, x, 256 << 10));
    return x;
}

void story_saturated(struct run *r)
{
    const struct load load = {
        .window = WINDOW, .value_bytes = VALUE_BYTES, .batches = BATCHES, .latency_ns = MS};
    struct story *x = story_begin(r, &load);
    if (!sim_run(r->w, 600 * SECOND, is_done, x))
        run_fail(r, "saturated: only %u of %u batches were acknowledged", x->acked, BATCHES);
    judge(x);
}

// ---- shapes -------------------------------------------------------------------------------------------------------------
static bool has_begun(void *arg)
{
    return ((struct story *)arg)->began;
}

// What clients saw in some time.
struct seen {
    double produced, consumed; // shares of the disk's bytes
    double read;               // from the disk, likewise
    double p50_ms, p99_ms;
};

static int by_value(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static struct seen watch(struct story *x, uint64_t warm_ns, uint64_t ns)
{
    (void)sim_run(x->r->w, warm_ns, NULL, NULL);
    uint32_t before = x->acked;
    uint64_t read = sim_world_stats(x->r->w)->bytes_read;
    x->consumed = x->waits_n = 0;
    (void)sim_run(x->r->w, ns, NULL, NULL);
    if (x->acked == before || (x->backlog && !x->consumed))
        run_fail(x->r, "shapes: the %s no progress",
                 x->acked == before ? "producers make" : "consumer makes");
    qsort(x->waits_us, x->waits_n, sizeof(x->waits_us[0]), by_value);
    uint32_t p50 = x->waits_us[x->waits_n / 2], p99 = x->waits_us[x->waits_n * 99 / 100];
    double disk = (double)disk_rate(&x->load) * (double)ns / (double)SECOND;
    return (struct seen){.produced = (double)(x->acked - before) * x->batch_bytes / disk,
                         .consumed = (double)x->consumed / disk,
                         .read = (double)(sim_world_stats(x->r->w)->bytes_read - read) / disk,
                         .p50_ms = p50 / 1e3,
                         .p99_ms = p99 / 1e3};
}

// A load at full rate has only the first.
enum phase { HEAVY, READING, LIGHT, PHASES };
enum { LIGHT_PERCENT = 30 };

typedef void play_fn(struct story *x, struct seen *seen);

static void play_shape(struct story *x, struct seen *seen)
{
    struct run *r = x->r;
    seen[HEAVY] = watch(x, 4 * SECOND, CHOICE("measured-s", x->load.percent ? 8U : 3U) * SECOND);
    if (x->load.percent) {
        x->load.percent = LIGHT_PERCENT;
        x->due = sim_now_ns(r->w); // what a path could not carry is dropped
        (void)sim_run(r->w, 2 * SECOND, NULL, NULL);
        x->backlog = x->acked / x->load.partitions / 2;
        seen[READING] = watch(x, 2 * SECOND, 3 * SECOND);
        x->backlog = 0;
        seen[LIGHT] = watch(x, SECOND, 2 * SECOND);
    }
}

enum { FLYING = 64 };
static const struct direct_config JOURNAL = {.flying = FLYING}, DIRECT = {.min = 1, .flying = FLYING},
                                  CHOSEN = {.min = 64 << 10, .flying = FLYING, .adaptive = true};

// One result for each phase, valid until the process ends.
static const struct seen *play_in_child(struct run *r, struct load load, struct direct_config direct,
                                        play_fn *play)
{
    struct seen *seen =
        mmap(NULL, PHASES * sizeof(*seen), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int status;
    load.direct = direct;
    pid_t pid = fork();
    SL_ASSERT(seen != MAP_FAILED && pid >= 0);
    if (!pid) {
        if (!direct.adaptive) // a canary that also slowed the fixed paths would raise the bound
            sl_canary_active = SL_CANARY_NONE;
        struct story *x = story_begin(r, &load);
        SL_ASSERT(sim_run(r->w, 60 * SECOND, has_begun, x));
        play(x, seen);
        r->sum->batches_acked += x->acked;
        r->sum->virtual_ns += sim_now_ns(r->w);
        r->sum->hash ^= sim_trace_hash(r->w);
        _exit(0);
    }
    if (waitpid(pid, &status, 0) != pid || status)
        _exit(WIFEXITED(status) && WEXITSTATUS(status) ? WEXITSTATUS(status) : 1);
    return seen;
}

// Evenly over the logarithms.
static uint32_t draw(struct sl_rand *g, double low, double high)
{
    return (uint32_t)(low * pow(high / low, (double)sl_rand_below(g, 1000) / 1000));
}

// A disk is saturated, and write-back comes in waves, in which the producers are slow. A drawn load seldom keeps such a rhythm, so the
// measurements are made up: for three periods commits have the disk, and for two a fifth of it.
static void check_waves(struct run *r)
{
    enum { PERIODS_A_SECOND = 10, BYTES = DISK_BYTES_PER_S / PERIODS_A_SECOND };
    struct write_path path = {0};
    for (uint64_t i = 0; !write_path_is_direct(&path); i++) {
        uint64_t records = i % 5 < 3 ? BYTES : BYTES / 5, ns = SECOND / PERIODS_A_SECOND;
        write_path_count(&path, FLOW_WRITTEN, BYTES);
        write_path_count_group(&path, records, records);
        write_path_count(&path, FLOW_ARRIVED, records);
        write_path_observe(&path, (i + 1) * ns, ns, true);
        if (i > PERIODS_A_SECOND) {
            fprintf(stderr, "FAILED seed=%llu: direct writes are not tried while write-back comes in waves\n",
                    (unsigned long long)r->seed);
            _exit(1);
        }
    }
}

// First a load near or beyond what the journal carries, then a light one beside a consumer that catches up, then that one alone.
static void check_paced(struct run *r, struct sl_rand *g, struct load load)
{
    load.partitions = CHOICE("partitions", draw(g, 1, 24));
    load.value_bytes = CHOICE("value-bytes", draw(g, 16000, 64000));
    load.latency_ns = CHOICE("latency-us", draw(g, 500, 4000)) * 1000ULL;
    load.percent = CHOICE("load-percent", draw(g, 40, 70));
    const struct seen *journal = play_in_child(r, load, JOURNAL, play_shape),
                      *direct = play_in_child(r, load, DIRECT, play_shape),
                      *chosen = play_in_child(r, load, CHOSEN, play_shape);
    if (r->verbose)
        fprintf(stderr,
                "seed=%llu: %u %% in batches of %u bytes to %u partitions, %llu us a request; journal, "
                "direct, default: "
                "p99 %.0f, %.0f, %.0f ms; the consumer %.2f, %.2f, %.2f; then p50 %.1f, %.1f, %.1f ms\n",
                (unsigned long long)r->seed, load.percent, load.value_bytes, load.partitions,
                (unsigned long long)load.latency_ns / 1000, journal[HEAVY].p99_ms, direct[HEAVY].p99_ms,
                chosen[HEAVY].p99_ms, journal[READING].consumed, direct[READING].consumed,
                chosen[READING].consumed, journal[LIGHT].p50_ms, direct[LIGHT].p50_ms, chosen[LIGHT].p50_ms);
    speed_at_most(r, chosen[HEAVY].p99_ms / (SL_MIN(journal[HEAVY].p99_ms, direct[HEAVY].p99_ms) + 10), 2,
                  "paced: p99 over that of the better path plus 10 ms");
    speed_at_least(r, chosen[READING].consumed / SL_MAX(journal[READING].consumed, direct[READING].consumed),
                   0.85, "paced: the consumer's rate over that of the better path");
    speed_at_most(r, chosen[LIGHT].p50_ms / journal[LIGHT].p50_ms, 1.25,
                  "paced: p50 of a light load over the journal's");
}

static void play_new_load(struct story *x, struct seen *seen)
{
    seen[HEAVY] = watch(x, 0, 10 * SECOND);
}

// The journal has no room for this load, which the broker has yet to find out.
static void check_new_load(struct run *r, struct sl_rand *g, struct load load)
{
    load.scale = CHOICE("disk-scale", 4U);
    load.requests = CHOICE("disk-requests", 3000U);
    load.max_group = load.scale << 20;
    load.partitions = CHOICE("partitions", draw(g, 4, PARTITIONS_MAX));
    load.value_bytes = CHOICE("value-bytes", draw(g, 50000, 200000));
    load.latency_ns = CHOICE("latency-us", draw(g, 700, 2000)) * 1000ULL;
    load.percent = CHOICE("load-percent", draw(g, 55, 82));
    double direct = play_in_child(r, load, DIRECT, play_new_load)->p99_ms;
    double chosen = play_in_child(r, load, CHOSEN, play_new_load)->p99_ms;
    if (r->verbose)
        fprintf(
            stderr,
            "seed=%llu: %u %% in batches of %u bytes to %u partitions, %llu us a request; direct, default: "
            "p99 %.0f, %.0f ms\n",
            (unsigned long long)r->seed, load.percent, load.value_bytes, load.partitions,
            (unsigned long long)load.latency_ns / 1000, direct, chosen);
    speed_at_most(r, chosen / (direct + 10), 2.5,
                  "a new load: p99 of its first ten seconds over that of direct writes plus 10 ms");
}

// ---- producers go first -------------------------------------------------------------------------------------------------
enum { BUDGET_MS = 2 };
enum neighbor { NO_NEIGHBOR, READER, COMPACTION, SLOWER_DISK, READER_ON_ANY_DISK };

// The calm latency has no client and no network in it here. On a small disk the three pieces that the neighbor and write-back may have
// in flight take longer than a few times that.
static void check_latency(struct run *r, const struct load *load, const struct seen *calm,
                          const struct seen *beside, const char *name)
{
    double pieces_ms = 3e3 * DISK_REQUEST_BYTES / (double)disk_rate(load);
    speed_at_most(r, beside->p50_ms - calm->p50_ms, BUDGET_MS, "%s: p50 above the calm one, ms", name);
    speed_at_most(r, beside->p99_ms / calm->p99_ms, SL_MAX(1 + pieces_ms / calm->p99_ms, 4.0),
                  "%s: p99 over the calm one", name);
}

static void play_steady(struct story *x, struct seen *seen)
{
    seen[HEAVY] = watch(x, 2 * SECOND, 6 * SECOND);
    if (x->load.compacts && seen[HEAVY].read == 0)
        run_fail(x->r, "shapes: compaction makes no progress");
}

static void play_reader(struct story *x, struct seen *seen)
{
    seen[LIGHT] = watch(x, 2 * SECOND, 2 * SECOND);
    x->backlog = x->acked / x->load.partitions / 3 * 2;
    seen[READING] = watch(x, SECOND, 6 * SECOND);
}

// Up to a fifth of the disk the journal leaves a reader more than twice what arrives. Above that the producers may have to pay.
static void check_reader(struct run *r, struct load load)
{
    const struct seen *seen = play_in_child(r, load, CHOSEN, play_reader), *calm = &seen[LIGHT],
                      *beside = &seen[READING];
    double share = load.percent / 100.0;
    speed_at_least(r, beside->produced / share, 0.97, "reader: the share of the load that is served");
    speed_at_least(r, beside->consumed / SL_MIN(2 * share, 1 - 1.3 * share), 0.9,
                   "reader: its rate over twice the load, or over what direct writes leave");
    if (load.percent > 20)
        return;
    speed_at_least(r, beside->consumed / (1 - 2 * share), 0.7, "reader: its share of what producers leave");
    check_latency(r, &load, calm, beside, "reader");
}

// There is always something to remove, from about three seconds of records.
static void check_compaction(struct run *r, struct load load)
{
    load.keys = (uint32_t)(3 * disk_rate(&load) * load.percent / 100 / load.value_bytes / load.partitions);
    const struct seen *calm = play_in_child(r, load, CHOSEN, play_steady);
    load.compacts = true;
    const struct seen *beside = play_in_child(r, load, CHOSEN, play_steady);
    speed_at_least(r, beside->read, 0.125, "compaction: its reads' share of the disk");
    check_latency(r, &load, calm, beside, "compaction");
}

static void play_slower(struct story *x, struct seen *seen)
{
    uint64_t extra = CHOICE("slow-ms", 5 + run_below(x->r, 26)) * MS;
    (void)watch(x, 0, 3 * SECOND);
    sim_disk_slow_drive(x->r->host, 0, extra);
    double round_trip_ms = ((double)extra + 1.125 * (double)x->load.latency_ns) / (double)MS;
    // Without overlap a batch waits for half a commit and then for its own.
    speed_at_most(x->r, watch(x, SECOND, 2 * SECOND).p50_ms / round_trip_ms, 1.25,
                  "a slower disk: p50 in round trips");
}

static void check_beside(struct run *r, struct sl_rand *g, struct load load, enum neighbor neighbor)
{
    load.scale = CHOICE("disk-scale", draw(g, 2, 5));
    load.requests = CHOICE("disk-requests", SL_MAX(750 * load.scale, 3000U));
    load.partitions = CHOICE("partitions", draw(g, 1, 12));
    load.value_bytes =
        CHOICE("value-bytes", neighbor == SLOWER_DISK ? draw(g, 1000, 2000) : draw(g, 4000, 32000));
    load.latency_ns = CHOICE("latency-us", draw(g, 800, 2000)) * 1000ULL;
    load.percent =
        CHOICE("load-percent", neighbor == SLOWER_DISK ? 1 : draw(g, 8, neighbor == READER ? 34 : 21));
    if (r->verbose)
        fprintf(stderr,
                "seed=%llu: %u %% of %llu MB/s in batches of %u bytes to %u partitions, %llu us a request\n",
                (unsigned long long)r->seed, load.percent, (unsigned long long)disk_rate(&load) / 1000000,
                load.value_bytes, load.partitions, (unsigned long long)load.latency_ns / 1000);
    if (neighbor == READER)
        check_reader(r, load);
    else if (neighbor == COMPACTION)
        check_compaction(r, load);
    else
        (void)play_in_child(r, load, CHOSEN, play_slower);
}

// ---- a reader on any disk ------------------------------------------------------------------------------------------------
static double share_of_load(const struct story *x)
{
    return (double)x->batch_bytes * (double)SECOND / (double)x->load.gap_ns / (double)disk_rate(&x->load);
}

// The journal, write-back and a reader that just keeps up each transfer the load once, so at a third of the disk nothing is left to
// gain with, or for padding. The bounds are those of docs/SIZING.md. Write-back also takes a few requests a second for each partition,
// which counts on a disk that has only 150. With 10, one partition's count.
static bool reader_must_gain(const struct story *x, uint32_t times_slower)
{
    bool few_requests = x->load.kind->requests < 25 * SL_MAX(x->load.partitions, times_slower);
    return share_of_load(x) * times_slower <= (few_requests ? 0.25 : 0.3);
}

// In a quarter of the seeds the disk then becomes fifteen times slower, and the load as much lighter.
static void play_any_disk(struct story *x, struct seen *seen)
{
    enum { BACKLOG_BYTES = 40 << 20, WATCHED_BYTES = 200 << 20, TIMES_SLOWER = 15 };
    struct run *r = x->r;
    const struct disk_kind *k = x->load.kind;
    uint64_t ns = SL_MAX(WATCHED_BYTES * SECOND / disk_rate(&x->load), SECOND / 4);
    while ((uint64_t)x->acked * x->batch_bytes < BACKLOG_BYTES)
        (void)sim_run(r->w, 10 * MS, NULL, NULL);
    int64_t backlog = x->acked / x->load.partitions / 4 * 3;
    uint64_t most = disk_rate(&x->load) / 2 / x->batch_bytes;
    x->load.gap_ns = SECOND / 20;
    (void)sim_run(r->w, 3 * SECOND, NULL, NULL); // the backlog leaves memory
    x->load.gap_ns = SECOND / CHOICE("records-per-s", draw(r->rng, 20, (double)most));
    struct seen calm = watch(x, ns / 2, ns / 2);
    x->backlog = backlog;
    struct seen beside = watch(x, ns / 2 + k->burst_ms * MS, ns);
    double share = share_of_load(x), got = SL_MIN(beside.consumed, beside.read);
    run_say(r, "%s, load %.3f in batches of %u: reader %.2f; p50 %.2f to %.2f, p99 %.1f to %.1f ms", k->name,
            share, x->batch_bytes, got, calm.p50_ms, beside.p50_ms, calm.p99_ms, beside.p99_ms);
    bool must_gain = reader_must_gain(x, 1);
    if (CHOICE("must-gain", false) && !must_gain)
        run_fail(r, "%s: a reader's gain is not checked at a load of %.3f", k->name, share);
    if (must_gain && beside.consumed <= beside.produced)
        run_fail(r, "%s: a reader does not gain on the producers", k->name);
    if (share <= 0.2 && k->share > 0) {
        speed_at_least(r, got / (1 - 2 * share), k->share, "%s: a reader's share of what producers leave",
                       k->name);
        speed_at_most(r, beside.p50_ms - calm.p50_ms, BUDGET_MS, "%s: p50 above the calm one, ms", k->name);
    }
    if (!CHOICE("slows-down", run_chance(r, 1, 4)))
        return;
    describe_disk(sim_world_config(r->w), k, TIMES_SLOWER);
    x->load.gap_ns *= TIMES_SLOWER;
    beside = watch(x, 5 * SECOND, 30 * SECOND); // a hard disk then serves one fetch a second
    must_gain = reader_must_gain(x, TIMES_SLOWER);
    run_say(r, "slower: reader %.3f, producers %.3f, p50 %.1f ms", beside.consumed * TIMES_SLOWER,
            beside.produced * TIMES_SLOWER, beside.p50_ms);
    if (must_gain && beside.consumed <= beside.produced)
        run_fail(r, "%s: a reader does not gain once the disk is slower", k->name);
}

static void check_any_disk(struct run *r, struct sl_rand *g, struct load load)
{
    load.kind = &DISK_KINDS[CHOICE("disk-kind", r->seed) % SL_ARRAY_LEN(DISK_KINDS)];
    load.stated = CHOICE("stated-limits", false);
    load.scale = 4;
    load.percent = 30; // for the backlog
    uint32_t most_partitions = CHOICE("most-partitions", 12U);
    load.partitions = CHOICE("partitions", draw(g, 1, most_partitions));
    load.value_bytes = CHOICE("value-bytes", draw(g, 2000, VALUE_MAX));
    (void)play_in_child(r, load, CHOSEN, play_any_disk);
}

void story_shapes(struct run *r)
{
    enum { WINDOW_BYTES_MAX = 4 << 20 };
    struct sl_rand g;
    if (CHOICE("waves", false)) {
        check_waves(r);
        return;
    }
    sl_rand_seed(&g, run_salted_seed(r));
    struct load load = {
        .as_volume = true, .scale = CHOICE("disk-scale", 1U), .requests = CHOICE("disk-requests", 1000U)};
    enum neighbor neighbor = CHOICE("beside", NO_NEIGHBOR);
    if (neighbor == READER_ON_ANY_DISK) {
        check_any_disk(r, &g, load);
        return;
    }
    if (neighbor != NO_NEIGHBOR) {
        check_beside(r, &g, load, neighbor);
        return;
    }
    if (CHOICE("new-load", false)) {
        check_new_load(r, &g, load);
        return;
    }
    if (CHOICE("paced", false)) {
        check_paced(r, &g, load);
        return;
    }
    load.batches = UINT32_MAX;
    load.partitions = CHOICE("partitions", draw(&g, 1, PARTITIONS_MAX));
    load.value_bytes = CHOICE("value-bytes", draw(&g, 1000, VALUE_MAX));
    uint32_t window_max = SL_MIN((uint32_t)FLIGHTS_MAX, WINDOW_BYTES_MAX / load.value_bytes);
    load.window = CHOICE("in-flight", draw(&g, 5, window_max));
    load.latency_ns = CHOICE("latency-us", draw(&g, 500, 4000)) * 1000ULL;
    double journal = play_in_child(r, load, JOURNAL, play_shape)->produced,
           direct = play_in_child(r, load, DIRECT, play_shape)->produced,
           chosen = play_in_child(r, load, CHOSEN, play_shape)->produced;
    if (r->verbose)
        fprintf(stderr,
                "seed=%llu: %u batches of %u bytes in flight to %u partitions, %llu us a request: the "
                "journal gives %.2f of "
                "the disk, direct writes %.2f, the default %.2f\n",
                (unsigned long long)r->seed, load.window, load.value_bytes, load.partitions,
                (unsigned long long)load.latency_ns / 1000, journal, direct, chosen);
    speed_at_least(r, chosen / journal, 0.85, "shapes: the rate over the journal's");
    // Producers that respond in no time can fall into step with the file system's commits, which costs any direct run up to a
    // fifth. The wrong path costs up to a half, or more.
    speed_at_least(r, chosen / direct, 0.75, "shapes: the rate over that of direct writes");
}
