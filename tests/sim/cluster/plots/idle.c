// Plots about partitions without traffic, which replica fetches leave out; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/repl/repl.h"
#include "engine/shard/replication/replica.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"

enum { IDLE_PARTITIONS = 200, SAMPLES = 12, TRIM_MS = 200 };

static const char *const QUIET[] = {"u", "v", "w"};
// Partitions are parked within PARKED_NS. A fetch of all of them comes once a second: too late for what the plots wait for.
static const char *const SETTINGS[] = {
    "replica.lag.time.max.ms",
    "10000",
    "replica.fetch.wait.max.ms",
    "20",
    "max.incremental.fetch.session.cache.slots",
    "1000",
    "sluice.slow.replica.removal", // it would remove a silent follower before the lag limit
    "false",
    NULL};
static const uint64_t PARKED_NS = 300 * MS;

static void create_idle(struct stage *s)
{
    int32_t ids[] = {1, 2, 3};
    struct kp_create_topics_request_creatable_replica_assignment on[IDLE_PARTITIONS];
    for (int32_t i = 0; i < IDLE_PARTITIONS; i++)
        on[i] = (struct kp_create_topics_request_creatable_replica_assignment){
            .partition_index = i, .broker_ids = ids, .broker_ids_n = SL_ARRAY_LEN(ids)};
    struct kp_create_topics_request_creatable_topic t = {.name = KP_STR_LIT("idle"),
                                                         .num_partitions = -1,
                                                         .replication_factor = -1,
                                                         .assignments = on,
                                                         .assignments_n = IDLE_PARTITIONS};
    struct kp_create_topics_request request = {.topics = &t, .topics_n = 1, .timeout_ms = 3000};
    struct kp_create_topics_response m;
    if (!stage_ask(s, 1, KEY_CREATE_TOPICS, 7, &request, &m) || m.topics[0].error_code)
        run_fail(s->r, "idle is not created");
    stage_write(s, "idle");
}

static uint64_t sum_over_replicas(struct stage *s, int32_t node, void (*add)(void *sum, struct part *p))
{
    const struct machine *m = stage_node(s, node);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < m->reactors; i++) {
        struct shard *front = shard_on(reactor_group_get(broker_group(m->b), i));
        if (front)
            replica_each(front, add, &sum);
    }
    return sum;
}

static void add_fetches(void *sum, struct part *p)
{
    *(uint64_t *)sum += replica_use(p)->fetches;
}

static void add_unparked(void *sum, struct part *p)
{
    *(uint64_t *)sum += repl_visits(p);
}

static void add_uncommitted(void *sum, struct part *p)
{
    struct log_ends e;
    log_get_ends(replica_log(p), &e);
    *(uint64_t *)sum += (uint64_t)(e.appended_end - e.high_watermark);
}

static void write_at_once(struct stage *s, const char *topic)
{
    if (!stage_try_write(s, topic, -1))
        run_fail(s->r, "a write to %s, which was idle, is not replicated at once", topic);
}

static void write_to_quiet(struct stage *s)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(QUIET); i++) {
        stage_pass(s, PARKED_NS);
        write_at_once(s, QUIET[i]);
    }
}

static void begin(struct stage *s)
{
    s->settings = SETTINGS;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    for (size_t i = 0; i < SL_ARRAY_LEN(QUIET); i++)
        stage_create(s, QUIET[i], "123", "2");
}

// A produce visits few partitions on the leader and on a follower, but for the few that meet a fetch of all.
void plot_idle_partitions(struct stage *s)
{
    uint32_t cheap = 0;
    begin(s);
    create_idle(s);
    stage_pass(s, 2 * SEC);
    for (int i = 0; i < SAMPLES; i++) {
        uint64_t before = sum_over_replicas(s, 1, add_fetches);
        write_at_once(s, "t");
        uint64_t leader = sum_over_replicas(s, 1, add_fetches) - before;
        uint64_t follower = sum_over_replicas(s, 2, add_unparked);
        run_say(s->r, "  partitions visited: leader %llu, follower %llu", (unsigned long long)leader,
                (unsigned long long)follower);
        cheap += leader < IDLE_PARTITIONS / 4 && follower <= 2;
    }
    if (cheap < SAMPLES * 2 / 3)
        run_fail(s->r, "only %u of %d produces leave the idle partitions alone", cheap, SAMPLES);
    write_to_quiet(s);
    write_at_once(s, "idle");
}

static bool trim(struct stage *s, const char *topic)
{
    struct kp_delete_records_request_delete_records_partition part = {.offset = -1};
    struct kp_delete_records_request_delete_records_topic t = {
        .name = kp_str_of(topic), .partitions = &part, .partitions_n = 1};
    struct kp_delete_records_request request = {.topics = &t, .topics_n = 1, .timeout_ms = TRIM_MS};
    struct kp_delete_records_response m;
    return stage_ask(s, 1, KEY_DELETE_RECORDS, 2, &request, &m) && !m.topics[0].partitions[0].error_code;
}

static void trim_at_once(struct stage *s, const char *topic)
{
    if (!trim(s, topic))
        run_fail(s->r, "the log start of %s, which was idle, does not reach the followers at once", topic);
}

// Records, high watermarks and log starts of parked partitions reach the followers. These stay in the ISR while they fetch, however
// long ago the last record was, and leave it when they do not.
void plot_parked_changes(struct stage *s)
{
    begin(s);
    write_to_quiet(s);
    stage_pass(s, PARKED_NS);
    if (sum_over_replicas(s, 2, add_uncommitted) || sum_over_replicas(s, 3, add_uncommitted))
        run_fail(s->r, "a high watermark does not reach the followers");
    trim_at_once(s, "t");
    stage_pass(s, 11 * SEC);
    stage_outrun(s, "u");
    stage_pass(s, 5 * SEC);
    if (stage_metric(s, 1, METRIC_ISR_SHRINKS))
        run_fail(s->r, "a follower leaves the ISR before replica.lag.time.max.ms has passed");
    stage_await_sets(s, "u", "13", "");
    stage_cut(s, 1, "2", false);
    stage_await_sets(s, "u", "123", "");
    stage_pass(s, PARKED_NS);
    stage_fail_over(s, "v");
}

// The response with the last high watermark is on its way to node 2 when the leader epoch changes, so it is dropped. No record follows.
void plot_epoch_overtakes_watermark(struct stage *s)
{
    static const char *const SESSIONS[] = {"max.incremental.fetch.session.cache.slots", "1000", NULL};
    s->settings = SESSIONS;
    s->one_reactor = true; // "u" keeps the fetch session of "t" alive
    s->c.racks = true;     // followers serve consumers, so they ask for each high watermark soon
    stage_allow_hangs(s);
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    stage_create(s, "u", "123", "2");
    stage_pass(s, SEC); // the first fetches of a partition wait only briefly
    disks_freeze(&s->c, stage_node(s, 3), DISK_DATA, true);
    stage_begin_write(s, "t");
    stage_pass(s, 100 * MS);
    sim_link_cut(s->r->w, 1, 2, true);
    disks_repair(&s->c, stage_node(s, 3));
    STAGE_AWAIT(s, !sum_over_replicas(s, 1, add_uncommitted), "the record is not committed");
    stage_pass(s, 500 * MS); // a fetch that is not overdue would be cancelled
    stage_move(s, "t", "12");
    stage_pass(s, 200 * MS);
    sim_link_cut(s->r->w, 1, 2, false);
    STAGE_AWAIT(s, !sum_over_replicas(s, 2, add_uncommitted), "the high watermark does not reach node 2");
}

// Afterwards both followers have a new fetch waiting at the leader, for as long as replica.fetch.wait.max.ms allows.
static void settle_fetches(struct stage *s)
{
    stage_pass(s, 3 * SEC);
    stage_write(s, "t");
    stage_pass(s, 100 * MS);
}

// DeleteRecords does not wait for a follower's fetch to expire. A follower that cannot store the new log start does not poll for long.
void plot_trim_beside_long_waits(struct stage *s)
{
    enum { FETCHES_MOST = 16 };
    // Only a fetch session lets the leader know which log start a follower has been sent.
    static const char *const LONG_WAIT[] = {"replica.fetch.wait.max.ms",
                                            "500",
                                            "replica.lag.time.max.ms",
                                            "10000",
                                            "max.incremental.fetch.session.cache.slots",
                                            "1000",
                                            NULL};
    s->settings = LONG_WAIT;
    s->one_reactor = true; // one fetcher
    stage_allow_hangs(s);
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    settle_fetches(s);
    trim_at_once(s, "t");
    settle_fetches(s);
    disks_freeze(&s->c, stage_node(s, 2), DISK_DATA, true);
    uint64_t before = stage_metric(s, 2, METRIC_REPLICA_FETCHES);
    (void)trim(s, "t");
    stage_pass(s, SEC);
    uint64_t fetches = stage_metric(s, 2, METRIC_REPLICA_FETCHES) - before;
    run_say(s->r, "  fetches while the log start is not durable: %llu", (unsigned long long)fetches);
    if (fetches > FETCHES_MOST)
        run_fail(s->r, "a follower polls with %llu fetches", (unsigned long long)fetches);
    disks_repair(&s->c, stage_node(s, 2));
}

// A follower that gains a partition replaces the connection on which its fetch waits. While the leader does not get to the new
// one, as behind the TLS handshakes of many clients, replication goes on over the old one.
void plot_new_connection_queues(struct stage *s)
{
    static const char *const LONG_WAITS[] = {"replica.lag.time.max.ms",
                                             "30000",
                                             "replica.fetch.wait.max.ms",
                                             "10000",
                                             "sluice.slow.replica.removal",
                                             "false",
                                             NULL};
    s->settings = LONG_WAITS;
    s->one_reactor = true;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    settle_fetches(s);
    uint64_t connections = stage_metric(s, 1, METRIC_NET_CONNECTIONS), began = sim_now_ns(s->r->w);
    stage_create(s, "u", "123", "2");
    if (sim_now_ns(s->r->w) - began > 3 * SEC)
        run_fail(s->r, "the first write to a new topic waits for the end of a fetch");
    settle_fetches(s);
    sim_hold_request(s->r->w, 2, 1, KEY_API_VERSIONS);
    if (!stage_create_at(s, "1", "v", "123", "2"))
        run_fail(s->r, "v is not created");
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 2 opens no new connection");
    if (!stage_try_write(s, "t", -1) || !stage_try_write(s, "v", -1))
        run_fail(s->r, "a write waits for a follower's new connection");
    sim_release_requests(s->r->w);
    settle_fetches(s);
    if (stage_metric(s, 1, METRIC_NET_CONNECTIONS) > connections)
        run_fail(s->r, "a follower keeps a connection that it does not use");
    stage_verify(s, "v");
}
