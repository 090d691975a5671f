// Plots about wrong wall clocks; see stage.h. Records, offsets and transactional ids are kept for seven days and producers for
// one, as by default, and are checked several times a second.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/base/file_names.h"
#include "proto/gen/describe_producers_request.h"
#include "proto/gen/describe_producers_response.h"
#include "proto/gen/describe_transactions_request.h"
#include "proto/gen/describe_transactions_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"
#include "tests/sim/wrong_clocks.h"

#define CLOCK_PATH "/data/" CLOCK_FILE
#define TXN_TOPIC  "__transaction_state"
static const int64_t YEAR_MS = INT64_C(365) * 86400000;
static const uint64_t CHECKS_NS = 2 * SEC; // for the clock's next tick, and every kind of expiry after it

static void set_clocks(struct stage *s, const char *ids, int64_t error_ms)
{
    for (; *ids; ids++)
        wrong_clocks_set(s->r, stage_node(s, *ids - '0')->host, *ids - '0', error_ms);
}

static void await_suspect(struct stage *s, int32_t id, bool suspect)
{
    STAGE_AWAIT(s, stage_metric(s, id, METRIC_CLOCK_SUSPECT) == suspect, "node %d reports its clock as %s",
                id, suspect ? "sound" : "suspect");
}

// ---- what can expire --------------------------------------------------------------------------------------------------------
static void write_idempotently(struct stage *s)
{
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    struct kp_produce_request_partition_produce_data part = {0};
    struct kp_produce_request_topic_produce_data topic = {
        .name = KP_STR_LIT("t"), .partition_data = &part, .partition_data_n = 1};
    struct kp_produce_request q = {.transactional_id = KP_STR_NULL,
                                   .acks = -1,
                                   .timeout_ms = 100,
                                   .topic_data = &topic,
                                   .topic_data_n = 1};
    struct kp_produce_response m;
    size_t size = 0;
    o.producer_id = CLUSTER_PRODUCER_IDS;
    o.producer_epoch = 0;
    o.base_sequence = 0;
    SL_ASSERT(!batch_builder_append(&b, sim_wall_ms(s->r->w), RECORD_NULL, RECORD_NULL, NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, &o, NULL, &part.records.p, &size));
    part.records.n = (int32_t)size;
    STAGE_AWAIT(s,
                stage_ask(s, stage_leader(s, "t"), KEY_PRODUCE, 12, &q, &m) &&
                    !m.responses->partition_responses->error_code,
                "a record with the right time is refused");
    batch_builder_destroy(&b);
}

static void fill(struct stage *s)
{
    struct kp_find_coordinator_response found;
    struct kp_init_producer_id_request init = {.transactional_id = KP_STR_LIT("g"),
                                               .transaction_timeout_ms = 60000,
                                               .producer_id = -1,
                                               .producer_epoch = -1};
    struct kp_init_producer_id_response m;
    for (int8_t type = 0; type < 2; type++) {
        struct kp_find_coordinator_request find = {.key = KP_STR_LIT("g"), .key_type = type};
        STAGE_AWAIT(s, stage_ask(s, 1, KEY_FIND_COORDINATOR, 3, &find, &found) && !found.error_code,
                    "there is no coordinator");
    }
    STAGE_AWAIT(s, stage_commit(s, 1, -1), "a group cannot commit");
    STAGE_AWAIT(s,
                stage_ask(s, stage_leader(s, TXN_TOPIC), KEY_INIT_PRODUCER_ID, 4, &init, &m) && !m.error_code,
                "a transactional id gets no producer id");
    write_idempotently(s);
}

static void verify(struct stage *s)
{
    struct kp_str id = KP_STR_LIT("g");
    struct kp_describe_transactions_request txn = {.transactional_ids = &id, .transactional_ids_n = 1};
    struct kp_describe_transactions_response txns;
    struct kp_describe_producers_request_topic_request topic = {KP_STR_LIT("t"), (int32_t[]){0}, 1};
    struct kp_describe_producers_request producer = {.topics = &topic, .topics_n = 1};
    struct kp_describe_producers_response producers;
    stage_pass(s, CHECKS_NS);
    stage_verify(s, "t");
    stage_verify_offset(s, 1);
    STAGE_AWAIT(s,
                stage_ask(s, stage_leader(s, TXN_TOPIC), KEY_DESCRIBE_TRANSACTIONS, 0, &txn, &txns) &&
                    !txns.transaction_states->error_code,
                "a transactional id has expired early");
    STAGE_AWAIT(s,
                stage_ask(s, stage_leader(s, "t"), KEY_DESCRIBE_PRODUCERS, 0, &producer, &producers) &&
                    producers.topics->partitions->active_producers_n == 1,
                "a producer has expired early");
}

// Node 1 leads "t". Returns all nodes.
static const char *begin(struct stage *s, bool standalone, const char *replicas, const char *max_wait_ms)
{
    // clang-format off
    static const char *settings[] = {
        "sluice.clock.leap.max.wait.ms", NULL,
        "offsets.retention.check.interval.ms", "300",
        "producer.id.expiration.check.interval.ms", "300",
        "transaction.state.log.num.partitions", "1",
        "transaction.state.log.min.isr", "1",
        "transaction.state.log.replication.factor", "1",
        "offsets.topic.replication.factor", "1",
        NULL};
    // clang-format on
    const char *all = standalone ? "1" : "4123";
    settings[1] = max_wait_ms ? max_wait_ms : "86400000";
    s->settings = settings;
    s->c.standalone = standalone;
    stage_up(s, all);
    stage_create(s, "t", standalone ? "1" : replicas, "1");
    return all;
}

// ---- plots ------------------------------------------------------------------------------------------------------------------
// A bad time server: all nodes agree on the wrong time.
void plot_clocks_leap(struct stage *s)
{
    const char *all = begin(s, run_chance(s->r, 1, 2), "123", NULL);
    fill(s);
    set_clocks(s, all, YEAR_MS);
    stage_pass(s, 6 * SEC); // they compare their clocks
    verify(s);
    await_suspect(s, 1, true);
    set_clocks(s, all, 0);
    await_suspect(s, 1, false);
}

void plot_start_with_wrong_clock(struct stage *s)
{
    begin(s, true, NULL, NULL);
    fill(s);
    for (int i = 0; i < 2; i++) {
        (run_chance(s->r, 1, 2) ? stage_stop : stage_power_cut)(s, 1);
        set_clocks(s, "1", YEAR_MS);
        stage_up(s, "1");
        verify(s);
        await_suspect(s, 1, true);
    }
}

// It starts without the last run's time, as after an upgrade, and stays wrong for longer than a leap has to wait.
void plot_clock_disagrees(struct stage *s)
{
    begin(s, false, "1", "3000");
    fill(s);
    stage_stop(s, 1);
    stage_remove(s, 1, CLOCK_PATH);
    set_clocks(s, "1", YEAR_MS);
    stage_up(s, "1");
    stage_pass(s, 4 * SEC);
    verify(s);
    await_suspect(s, 1, true);
    await_suspect(s, 2, false);
    set_clocks(s, "1", 0);
    await_suspect(s, 1, false);
}

void plot_clock_file_damaged(struct stage *s)
{
    begin(s, true, NULL, NULL);
    fill(s);
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_poke(stage_node(s, 1)->host, CLOCK_PATH, run_below(s->r, 29), "rot", 3));
    set_clocks(s, "1", YEAR_MS);
    stage_up(s, "1");
    verify(s);
}

// All is written while the clock is behind. The restart makes the coordinators read their timestamps.
void plot_clock_behind(struct stage *s)
{
    const char *all = begin(s, run_chance(s->r, 1, 2), "1", NULL);
    stage_set_config(s, "t", "message.timestamp.type", "LogAppendTime");
    set_clocks(s, all, -YEAR_MS);
    stage_stop(s, 1);
    stage_up(s, "1");
    fill(s);
    stage_set_config(s, "t", "message.timestamp.type", "CreateTime");
    set_clocks(s, all, 0);
    stage_stop(s, 1);
    stage_up(s, "1");
    verify(s);
}

void plot_real_leap(struct stage *s)
{
    const char *all = begin(s, run_chance(s->r, 1, 2), "123", "4000");
    fill(s);
    set_clocks(s, all, YEAR_MS);
    verify(s);
    int64_t end = stage_ends(s, 1, "t").appended_end;
    for (int32_t id = 1; id <= (s->c.standalone ? 1 : 3); id++) {
        STAGE_AWAIT(s,
                    stage_ends(s, id, "t").log_start == end && stage_metric(s, id, METRIC_SEGMENTS_REMOVED),
                    "node %d keeps records that are a year old", id);
        await_suspect(s, id, false);
    }
    stage_pass(s, CHECKS_NS);
    stage_verify_offset(s, -1);
}

// The difference is within the tolerance, and beyond the topic's retention.
void plot_follower_clock_ahead(struct stage *s)
{
    for (int32_t id = 1; id <= STAGE_CONTROLLER; id++)
        sim_host_clock(stage_node(s, id)->host, 0, 0);
    begin(s, false, "12", NULL);
    stage_set_config(s, "t", "retention.ms", "600000");
    set_clocks(s, "2", WRONG_CLOCKS_TOLERANCE_MS / 2);
    stage_pass(s, CHECKS_NS);
    set_clocks(s, "2", 0);
    stage_fail_over(s, "t");
}

// Lets node 1's next poll of the controller's clock time out. Returns how long it took for that poll to begin.
static uint64_t fail_poll(struct stage *s)
{
    uint64_t since = sim_now_ns(s->r->w);
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_DESCRIBE_CONFIGS);
    while (sim_hold_pending(s->r->w)) {
        stage_pass(s, 20 * MS);
        if (sim_now_ns(s->r->w) - since > 70 * SEC)
            run_fail(s->r, "node 1 does not poll the controller's clock");
    }
    uint64_t waited = sim_now_ns(s->r->w) - since;
    stage_pass(s, 2600 * MS); // just over the poll's timeout
    sim_release_requests(s->r->w);
    return waited;
}

// A poll that succeeds ends the backoff of those before it.
void plot_clock_poll_fails_again(struct stage *s)
{
    stage_up(s, "41");
    for (int i = 0; i < 4; i++)
        (void)fail_poll(s);
    stage_pass(s, 4 * SEC);
    (void)fail_poll(s);
    if (fail_poll(s) > SEC)
        run_fail(s->r, "a failed poll is repeated with the backoff of an earlier outage");
}
