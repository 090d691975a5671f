// Plots about what a replica misses while it is away; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"
#include "tests/sim/wrong_clocks.h"

typedef struct kp_fetch_response_partition_data fetched;

enum {
    PRODUCER = 1 << 20,
    AHEAD_MS =
        20 * 60 *
        1000, // of any node's clock: a marker with a later timestamp would keep its segment from rolling
};
#define TXN_ID KP_STR_LIT("txn")

struct produce {
    struct batch_builder batch;
    struct kp_produce_request_partition_produce_data part;
    struct kp_produce_request_topic_produce_data topic;
    struct kp_produce_request request;
    struct kp_produce_response response;
};

// One record for "t"; `value` NULL: a tombstone. The caller destroys the batch.
static void produce_init(struct produce *p, struct stage *s, const char *key, const char *value,
                         const struct batch_options *o)
{
    size_t size = 0;
    *p = (struct produce){
        .topic = {.name = KP_STR_LIT("t"), .partition_data = &p->part, .partition_data_n = 1},
        .request = {.transactional_id = o->transactional ? TXN_ID : KP_STR_NULL,
                    .acks = -1,
                    .timeout_ms = 100,
                    .topic_data = &p->topic,
                    .topic_data_n = 1}};
    SL_ASSERT(!batch_builder_append(&p->batch, sim_wall_ms(s->r->w) + AHEAD_MS, record_bytes_text(key),
                                    value ? record_bytes_text(value) : RECORD_NULL, NULL, 0));
    SL_ASSERT(!batch_builder_finish(&p->batch, o, NULL, &p->part.records.p, &size));
    p->part.records.n = (int32_t)size;
}

// Sends such a record to the leader. Returns its offset, or -1.
static int64_t put(struct stage *s, const char *key, const char *value, const struct batch_options *o,
                   int16_t acks)
{
    struct produce p;
    produce_init(&p, s, key, value, o);
    p.request.acks = acks;
    bool responded = stage_ask(s, stage_leader(s, "t"), KEY_PRODUCE, 12, &p.request, &p.response);
    batch_builder_destroy(&p.batch);
    return responded ? p.response.responses[0].partition_responses[0].base_offset : -1;
}

void stage_put(struct stage *s, const char *key, const char *value)
{
    STAGE_AWAIT(s, put(s, key, value, &BATCH_OPTIONS_DEFAULT, -1) >= 0, "t takes no writes");
}

static bool try_fetch(struct stage *s, int32_t node, int64_t offset, const char *rack, fetched *out)
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic t = {
        .topic = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request request;
    struct kp_fetch_response m;
    kp_fetch_request_init(&request);
    kp_fetch_request_fetch_partition_init(&part);
    part.fetch_offset = offset;
    part.partition_max_bytes = 1 << 20;
    request.rack_id = kp_str_of(rack);
    request.isolation_level = (int8_t)s->reads_committed;
    request.topics = &t;
    request.topics_n = 1;
    if (!stage_ask(s, node, KEY_FETCH, 12, &request, &m))
        return false;
    *out = m.responses[0].partitions[0];
    return !out->error_code;
}

static fetched fetch(struct stage *s, int32_t node, int64_t offset, const char *rack)
{
    fetched in = {0};
    STAGE_AWAIT(s, try_fetch(s, node, offset, rack, &in), "node %d does not serve offset %lld", node,
                (long long)offset);
    return in;
}

// ---- tombstones ---------------------------------------------------------------------------------------------------------------
enum newest { NO_RECORD, VALUE, TOMBSTONE };

// What a consumer of the whole log on this node ends up with for the key "gone".
static enum newest newest_of_key(struct stage *s, int32_t node)
{
    enum newest newest = NO_RECORD;
    struct batch_info b;
    struct record_iter it;
    struct record r;
    int64_t offset = 0;
    for (fetched in; (in = fetch(s, node, offset, "")).records.n > 0;)
        for (size_t at = 0; !batch_parse(in.records.p + at, (size_t)in.records.n - at, &b); at += b.size) {
            record_iter_init(&it, in.records.p + at + BATCH_RECORDS, b.size - BATCH_RECORDS, b.record_count);
            while (record_iter_next(&it, &r) > 0)
                if (r.key.len == 4 && !memcmp(r.key.p, "gone", 4))
                    newest = r.value.len < 0 ? TOMBSTONE : VALUE;
            offset = batch_info_last_offset(&b) + 1;
        }
    return newest;
}

// Segments roll and are compacted several times, over more than delete.retention.ms.
static void churn(struct stage *s)
{
    for (int i = 0; i < 6; i++) {
        stage_put(s, "other", "value");
        stage_pass(s, 300 * MS);
    }
}

static void expect_held(struct stage *s, int32_t node, uint64_t partitions)
{
    STAGE_AWAIT(s, stage_metric(s, node, METRIC_TOMBSTONES_HELD) == partitions,
                "node %d does not report %llu partitions that keep tombstones", node,
                (unsigned long long)partitions);
}

static void begin_compacted(struct stage *s)
{
    static const char *const SETTINGS[] = {"log.cleaner.backoff.ms",
                                           "100",
                                           "log.cleaner.delete.retention.ms",
                                           "300",
                                           "log.roll.ms",
                                           "200",
                                           "log.cleaner.min.cleanable.ratio",
                                           "0",
                                           NULL};
    s->settings = SETTINGS;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "1");
    stage_set_config(s, "t", "cleanup.policy", "compact");
}

// A key is deleted while node 3 is away for longer than delete.retention.ms. It returns when a former follower leads.
void plot_missed_tombstone(struct stage *s)
{
    begin_compacted(s);
    stage_put(s, "gone", "value");
    stage_stop(s, 3);
    stage_put(s, "gone", NULL);
    churn(s);
    if (!SL_CANARY(TOMBSTONE_NOT_HELD))
        expect_held(s, 2, 1);
    stage_stop(s, 1);
    stage_up(s, "13");
    stage_await_sets(s, "t", "123", "");
    if (newest_of_key(s, 3) == VALUE)
        run_fail(s->r, "a deleted key is back on node 3");
    churn(s);
    for (int32_t node = 1; node <= 2; node++) { // node 3 has a delete horizon by another node's clock
        expect_held(s, node, 0);
        if (newest_of_key(s, node) != NO_RECORD)
            run_fail(s->r, "node %d keeps a tombstone that all replicas had", node);
    }
}

// A tombstone that is to stay for a day is compacted while the clock is a month behind, right, and a month ahead.
void plot_tombstone_and_wrong_clock(struct stage *s)
{
    const int64_t month_ms = INT64_C(30) * 86400000;
    begin_compacted(s);
    stage_set_config(s, "t", "delete.retention.ms", "86400000");
    stage_put(s, "gone", "value");
    wrong_clocks_set(s->r, stage_node(s, 1)->host, 1, -month_ms);
    stage_put(s, "gone", NULL);
    for (int months = -1; months <= 1; months++) {
        wrong_clocks_set(s->r, stage_node(s, 1)->host, 1, months * month_ms);
        churn(s);
        if (newest_of_key(s, 1) != TOMBSTONE)
            run_fail(s->r, "a tombstone has expired early");
    }
}

// Node 3 is no replica meanwhile, so nobody keeps the tombstone for it. It is one again before it has heard of that.
void plot_reassigned_back(struct stage *s)
{
    begin_compacted(s);
    stage_put(s, "gone", "value");
    bool runs = run_chance(s->r, 1, 2);
    if (runs)
        stage_cut(s, 3, "124", true);
    else
        stage_stop(s, 3);
    stage_move(s, "t", "12");
    stage_put(s, "gone", NULL);
    STAGE_AWAIT(s, (churn(s), newest_of_key(s, 1) == NO_RECORD), "node 1 keeps the tombstone");
    stage_move(s, "t", "123");
    stage_cut(s, 3, "124", false);
    stage_up(s, "3");
    stage_await_sets(s, "t", "123", "");
    if (newest_of_key(s, 3) == VALUE)
        run_fail(s->r, "a deleted key is back on node 3");
}

// Node 2 is being added, and restarts in the ELR. It must keep its copy when it leaves the ELR: a proposal to add it to the ISR
// may be under way.
void plot_added_and_eligible(struct stage *s)
{
    static const char LOG[] = "/data/t-0";
    stage_up(s, "4123");
    stage_create(s, "t", "1", "2");
    stage_set_config(s, "t", "cleanup.policy", "compact");
    stage_stop(s, 3);
    stage_move(s, "t", "123");
    stage_await_sets(s, "t", "12", "");
    stage_power_cut(s, 2);
    stage_await_sets(s, "t", "1", "2");
    int64_t copy = sim_disk_id(stage_node(s, 2)->host, LOG);
    stage_cut(s, 2, "1", true);
    stage_up(s, "2");
    stage_set_min_isr(s, "t", "1");
    stage_await_sets(s, "t", "1", "");
    stage_pass(s, SEC);
    if (sim_disk_id(stage_node(s, 2)->host, LOG) != copy)
        run_fail(s->r, "node 2 deletes a copy that belongs to its assignment");
}

// Node 2 has a key's newer value only in memory, while node 1 compacts. Both crash, and Kafka's controller elects node 2, which led last.
// The newer value may be lost, but then the older one has to be there.
void plot_cached_compaction(struct stage *s)
{
    static const char *const SETTINGS[] = {"log.cleaner.backoff.ms", "100", "log.cleaner.min.cleanable.ratio",
                                           "0", NULL};
    sl_canary_old_controller = true;
    s->settings = SETTINGS;
    stage_allow_hangs(s);
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    stage_set_config(s, "t", "cleanup.policy", "compact");
    stage_put(s, "gone", "older");
    stage_put(s, "kept", "so that the truncation ends behind the older value");
    stage_set_config(s, "t", "write.caching", "true");
    stage_pass(s, 500 * MS);
    disks_hang(&s->c, stage_node(s, 2), DISK_DATA);
    for (int i = 0; i < 4; i++) // the journal's writes that are in flight may land
        (void)put(s, "other", "value", &BATCH_OPTIONS_DEFAULT, -1);
    (void)put(s, "gone", "newer", &BATCH_OPTIONS_DEFAULT, -1);
    stage_set_config(s, "t", "segment.ms", "1");
    stage_pass(s, 100 * MS);
    (void)put(s, "other", "in a new segment", &BATCH_OPTIONS_DEFAULT, 1);
    stage_pass(s, 500 * MS);
    stage_kill(s, 1);
    stage_await_sets(s, "t", "2", "1");
    stage_power_cut(s, 2);
    disks_repair(&s->c, stage_node(s, 2));
    stage_up(s, "12");
    stage_put(s, "other", "value");
    for (int32_t node = 1; node <= 2; node++)
        STAGE_AWAIT(s, newest_of_key(s, node) == VALUE, "node %d has no value for a key that was synced",
                    node);
}

static int32_t coordinator(struct stage *s)
{
    struct kp_find_coordinator_request find = {.key = TXN_ID, .key_type = 1};
    struct kp_find_coordinator_response m;
    return stage_ask(s, 1, KEY_FIND_COORDINATOR, 3, &find, &m) && !m.error_code ? m.node_id : -1;
}

static struct batch_options transactional_producer(struct stage *s)
{
    struct kp_init_producer_id_request init = {
        .transactional_id = TXN_ID, .transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};
    struct kp_init_producer_id_response id = {0};
    STAGE_AWAIT(s, stage_ask(s, coordinator(s), KEY_INIT_PRODUCER_ID, 4, &init, &id) && !id.error_code,
                "there is no producer id");
    return (struct batch_options){.producer_id = id.producer_id,
                                  .producer_epoch = id.producer_epoch,
                                  .leader_epoch = -1,
                                  .transactional = true};
}

static void abort_transaction(struct stage *s, const struct batch_options *o, int16_t version)
{
    struct kp_end_txn_request end = {
        .transactional_id = TXN_ID, .producer_id = o->producer_id, .producer_epoch = o->producer_epoch};
    struct kp_end_txn_response ended;
    STAGE_AWAIT(s, stage_ask(s, coordinator(s), KEY_END_TXN, version, &end, &ended) && !ended.error_code,
                "the abort is refused");
}

// One replica's disk hangs. If all crashed after the commit, that replica could be elected without the batch.
void plot_cached_transaction(struct stage *s)
{
    static const char *const SETTINGS[] = {"write.caching.default", "true", NULL};
    s->settings = SETTINGS;
    stage_allow_hangs(s);
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    struct batch_options o = transactional_producer(s);
    STAGE_AWAIT(s, put(s, "key", "first", &o, -1) >= 0, "t takes no transaction");
    struct machine *m = stage_node(s, 1 + (int32_t)run_below(s->r, 3));
    disks_hang(&s->c, m, DISK_DATA);
    stage_put(s, "key", "outside of the transaction");
    int64_t committed = stage_ends(s, 1, "t").high_watermark;
    o.base_sequence++;
    (void)put(s, "key", "second", &o, -1);
    if (stage_ends(s, 1, "t").high_watermark > committed)
        run_fail(s->r, "a transaction's batch is committed, and the disk of node %d lacks it", m->id);
    disks_repair(&s->c, m);
    STAGE_AWAIT(s, put(s, "key", "second", &o, -1) == committed, "the batch is never acknowledged");
}

// Node 3 has the record of a transaction that is aborted while it is away. Without the marker its readers would wait for ever.
void plot_missed_marker(struct stage *s)
{
    begin_compacted(s);
    struct batch_options o = transactional_producer(s);
    STAGE_AWAIT(s, put(s, "gone", "aborted", &o, -1) >= 0, "t takes no transaction");
    stage_stop(s, 3);
    abort_transaction(s, &o, 5);
    churn(s);
    churn(s);
    stage_up(s, "3");
    stage_await_sets(s, "t", "123", "");
    fetched in = fetch(s, 3, 0, "");
    if (in.last_stable_offset != in.high_watermark)
        run_fail(s->r, "an aborted transaction stays open on node 3");
    churn(s);
    if (newest_of_key(s, 3) != NO_RECORD)
        run_fail(s->r, "node 3 keeps an aborted record as if it were committed");
}

static const char *const ONE_COORDINATOR[] = {"transaction.state.log.replication.factor", "1",
                                              "transaction.state.log.min.isr", "1", NULL};

// The only replica of "t" is on another node than the coordinator.
static struct batch_options begin_remote_transaction(struct stage *s)
{
    s->settings = ONE_COORDINATOR;
    s->one_reactor = true;
    stage_up(s, "4123");
    struct batch_options o = transactional_producer(s);
    int32_t leader = coordinator(s) % 3 + 1;
    stage_create(s, "t", (char[]){(char)('0' + leader), 0}, "1");
    STAGE_AWAIT(s, put(s, "key", "first", &o, -1) >= 0, "t takes no transaction");
    o.base_sequence++;
    return o;
}

// A coordinator that crashed now would abort the transaction.
void plot_commit_on_frozen_disk(struct stage *s)
{
    stage_allow_hangs(s);
    struct batch_options o = begin_remote_transaction(s);
    struct kp_end_txn_request commit = {TXN_ID, o.producer_id, o.producer_epoch, true};
    struct kp_end_txn_response ended;
    struct machine *m = stage_node(s, coordinator(s));
    int32_t leader = stage_leader(s, "t");
    int64_t stable = fetch(s, leader, 0, "").last_stable_offset;
    disks_freeze(&s->c, m, DISK_DATA, true);
    struct stage_call *call = stage_begin_ask(s, m->id, KEY_END_TXN, 5, &commit, &ended);
    stage_pass(s, 300 * MS);
    if (fetch(s, leader, 0, "").last_stable_offset != stable)
        run_fail(s->r, "consumers see a transaction whose commit is not durable");
    disks_repair(&s->c, m);
    SL_ASSERT(stage_await_answer(call));
    STAGE_AWAIT(s, fetch(s, leader, 0, "").last_stable_offset > stable, "the transaction does not end");
}

// The coordinator has verified a batch, and its marker overtakes that response. Under the rules of transaction.version 0 the epoch
// stays the same, so the batch would open a transaction that nobody ends.
void plot_marker_overtakes_batch(struct stage *s)
{
    struct produce late;
    struct batch_options o = begin_remote_transaction(s);
    int32_t from = coordinator(s), leader = stage_leader(s, "t");
    produce_init(&late, s, "key", "late", &o);
    sim_link_delay(s->r->w, (uint32_t)from, (uint32_t)leader, 500 * MS);
    struct stage_call *call = stage_begin_ask(s, leader, KEY_PRODUCE, 11, &late.request, &late.response);
    stage_pass(s, 20 * MS);
    sim_link_delay(s->r->w, (uint32_t)from, (uint32_t)leader, 0);
    abort_transaction(s, &o, 4);
    SL_ASSERT(stage_await_answer(call));
    batch_builder_destroy(&late.batch);
    stage_pass(s, SEC);
    fetched in = fetch(s, leader, 0, "");
    if (in.last_stable_offset != in.high_watermark)
        run_fail(s->r, "a batch after its transaction's marker has opened another one");
}

static struct batch_options begin_standalone_transaction(struct stage *s)
{
    s->settings = ONE_COORDINATOR;
    s->c.standalone = true;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    struct batch_options o = transactional_producer(s);
    STAGE_AWAIT(s, put(s, "key", "first", &o, -1) >= 0, "t takes no transaction");
    o.base_sequence++;
    return o;
}

// The commit could become durable without the batch.
void plot_standalone_cached_transaction(struct stage *s)
{
    struct batch_options o = begin_standalone_transaction(s);
    stage_set_config(s, "t", "write.caching", "true");
    stage_pass(s, SEC);
    disks_hang(&s->c, stage_node(s, 1), DISK_DATA);
    if (put(s, "key", "second", &o, -1) >= 0)
        run_fail(s->r, "a transaction's batch is acknowledged, and the disk lacks it");
    disks_repair(&s->c, stage_node(s, 1));
    STAGE_AWAIT(s, put(s, "key", "second", &o, -1) >= 0, "the batch is never acknowledged");
}

// The marker must wait for the partition's disk.
void plot_marker_for_failed_disk(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    m->metadata_drive = true;
    struct batch_options o = begin_standalone_transaction(s);
    stage_stop(s, 1);
    m->second_drive = 1;
    stage_up(s, "1");
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_rename(m->host, "/data/t-0", "/data2/t-0"));
    stage_up(s, "1");
    stage_write(s, "t");
    m->ails = m->ailed = true;
    sim_disk_break_drive(m->host, STAGE_SECOND_DRIVE, true);
    (void)stage_try_write(s, "t", -1); // the directory goes offline
    abort_transaction(s, &o, 5);
    stage_pass(s, SEC);
    stage_power_cut(s, 1);
    sim_disk_break_drive(m->host, STAGE_SECOND_DRIVE, false);
    stage_up(s, "1");
    STAGE_AWAIT(s, fetch(s, 1, 0, "").last_stable_offset > 1, "the transaction stays open");
}

void plot_transaction_index_removed(struct stage *s)
{
    struct batch_options o = begin_standalone_transaction(s);
    abort_transaction(s, &o, 5);
    stage_pass(s, SEC);
    stage_stop(s, 1);
    stage_remove(s, 1, "/data/t-0/00000000000000000000.txnindex");
    stage_up(s, "1");
    s->reads_committed = true;
    if (fetch(s, 1, 0, "").aborted_transactions_n != 1)
        run_fail(s->r, "a fetch does not list an aborted transaction");
}

// ---- lost markers -------------------------------------------------------------------------------------------------------------
// Node 1 alone gets two transactions of one producer, with opposite outcomes: records at offsets 1 and 3, markers at 2 and 4.
// Then a flipped bit turns the first marker into its opposite, and the operator gives it up.
static void lose_marker(struct stage *s, bool commit, bool loses_index)
{
    s->settings = ONE_COORDINATOR;
    stage_up(s, "4123");
    stage_create(s, "t", "1", "1");
    for (int i = 0; i < 2; i++) {
        struct batch_options o = transactional_producer(s);
        struct kp_end_txn_request end = {.transactional_id = TXN_ID,
                                         .producer_id = o.producer_id,
                                         .producer_epoch = o.producer_epoch,
                                         .committed = commit == !i};
        struct kp_end_txn_response ended;
        STAGE_AWAIT(s, put(s, "key", "value", &o, -1) >= 0, "t takes no transaction");
        STAGE_AWAIT(s, stage_ask(s, coordinator(s), KEY_END_TXN, 5, &end, &ended) && !ended.error_code,
                    "the transaction does not end");
        stage_pass(s, SEC);
    }
    uint64_t marker = (uint64_t)(fetch(s, 1, 0, "").records.n - fetch(s, 1, 2, "").records.n);
    uint8_t type = commit ? RECORD_CONTROL_ABORT : RECORD_CONTROL_COMMIT;
    fetched in;
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_poke(stage_node(s, 1)->host, "/data/t-0/00000000000000000000.log",
                             marker + BATCH_RECORDS + 8, &type, 1));
    if (loses_index)
        stage_remove(s, 1, "/data/t-0/00000000000000000000.txnindex");
    else if (run_chance(s->r, 1, 2)) // after an interrupted repair the start reads the markers
        SL_ASSERT(!sim_disk_create(stage_node(s, 1)->host,
                                   "/data/t-0/00000000000000000000.00000000000000000005.cleaned"));
    stage_up(s, "1");
    STAGE_AWAIT(s, !try_fetch(s, 1, 2, "", &in) && stage_metric(s, 1, METRIC_SEGMENTS_DAMAGED),
                "the damage is not noticed");
    stage_set_config(s, "t", "sluice.damage.give.up", "0:2-2");
    stage_pass(s, SEC);
}

// Also on a new replica, which has only the batches to go by.
static void expect_outcome(struct stage *s, bool commit)
{
    stage_move(s, "t", "12");
    stage_await_sets(s, "t", "12", "");
    stage_compare(s, "t", 1, 2);
    s->reads_committed = true;
    for (int32_t node = 1; node <= 2; node++) {
        fetched in = fetch(s, node, 0, "");
        if (in.last_stable_offset != 5 || in.aborted_transactions_n != 1 ||
            in.aborted_transactions->first_offset != (commit ? 3 : 1))
            run_fail(s->r, "a transaction has changed its outcome on node %d", node);
    }
}

void plot_commit_given_up(struct stage *s)
{
    lose_marker(s, true, false);
    expect_outcome(s, true);
}

static void state_outcome(struct stage *s, bool commit)
{
    fetched in;
    lose_marker(s, commit, true);
    s->reads_committed = true;
    if (try_fetch(s, 1, 0, "", &in))
        run_fail(s->r, "a transaction is served whose outcome is unknown");
    stage_set_config(s, "t", "sluice.damage.give.up", commit ? "0:2-2:commit" : "0:2-2:abort");
    expect_outcome(s, commit);
}

void plot_outcome_stated(struct stage *s)
{
    state_outcome(s, false);
}

void plot_marker_and_index_damaged(struct stage *s)
{
    state_outcome(s, true);
}

// ---- the log start ------------------------------------------------------------------------------------------------------------
static bool delete_all(struct stage *s)
{
    struct kp_delete_records_request_delete_records_partition part = {.offset = -1};
    struct kp_delete_records_request_delete_records_topic t = {
        .name = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_delete_records_request request = {.topics = &t, .topics_n = 1, .timeout_ms = 500};
    struct kp_delete_records_response m;
    return stage_ask(s, stage_leader(s, "t"), KEY_DELETE_RECORDS, 2, &request, &m) &&
           !m.topics[0].partitions[0].error_code;
}

// Node 1 alone has a producer's batch. The next leader gives that offset to another record and deletes it. Then 1 leads again.
void plot_diverged_at_start(struct stage *s)
{
    const struct batch_options idempotent = {.producer_id = PRODUCER, .leader_epoch = -1};
    int64_t offset = -1;
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    stage_cut(s, 1, "2", true);
    int64_t lost = put(s, "key", "resent", &idempotent, 1);
    stage_kill(s, 1);
    stage_await_sets(s, "t", "2", "");
    STAGE_AWAIT(s, put(s, "key", "other", &BATCH_OPTIONS_DEFAULT, 1) >= 0, "t takes no writes");
    STAGE_AWAIT(s, delete_all(s), "records are not deleted");
    stage_cut(s, 1, "2", false);
    stage_up(s, "1");
    stage_await_sets(s, "t", "12", "");
    stage_stop(s, 2);
    STAGE_AWAIT(s, (offset = put(s, "key", "resent", &idempotent, -1)) >= 0, "t takes no writes");
    if (offset <= lost)
        run_fail(s->r, "a batch is acknowledged at offset %lld, which another record had", (long long)offset);
}

static void put_second_batch_first(struct stage *s)
{
    const struct batch_options first = {.producer_id = PRODUCER, .leader_epoch = -1};
    const struct batch_options second = {.producer_id = PRODUCER, .base_sequence = 1, .leader_epoch = -1};
    stage_write(s, "t");
    (void)put(s, "key", "second", &second, -1);
    int64_t offset = put(s, "key", "first", &first, -1);
    if (offset < 0 || put(s, "key", "second", &second, -1) != offset + 1)
        run_fail(s->r, "a producer's first two batches are not stored in order");
}

// A new producer's first batch went to the leader that died. Its second one reaches the next leader before the first comes again.
void plot_second_batch_first(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    stage_kill(s, 1);
    put_second_batch_first(s);
}

// The same on a standalone broker, which refused the first batch because it had no space to create the partition.
void plot_second_batch_after_full_disk(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    s->c.standalone = m->metadata_drive = true;
    stage_up(s, "1");
    disks_fill(&s->c, m, DISK_DATA, true);
    (void)stage_create_at(s, "1", "t", "1", "1");
    if (!stage_topic(s, "t") || stage_try_write(s, "t", -1))
        run_fail(s->r, "the topic is not created, or takes a write on a full disk");
    disks_fill(&s->c, m, DISK_DATA, false);
    put_second_batch_first(s);
}

// ---- lost cached records, and links -------------------------------------------------------------------------------------------
static int16_t produce_error(struct stage *s, int32_t node, const struct batch_options *o)
{
    struct produce p;
    produce_init(&p, s, "key", "value", o);
    bool responded = stage_ask(s, node, KEY_PRODUCE, 12, &p.request, &p.response);
    batch_builder_destroy(&p.batch);
    return responded ? p.response.responses[0].partition_responses[0].error_code : KERR_NETWORK_EXCEPTION;
}

static void expect_batch(struct stage *s, int16_t epoch, int32_t sequence, int16_t expected)
{
    struct batch_options o = {
        .producer_id = PRODUCER, .producer_epoch = epoch, .base_sequence = sequence, .leader_epoch = -1};
    int16_t error = produce_error(s, stage_leader(s, "t"), &o);
    if (error != expected)
        run_fail(s->r, "sequence %d gets %s, and not %s", sequence, kerr_name(error), kerr_name(expected));
}

static void expect_sequence(struct stage *s, int32_t sequence, int16_t expected)
{
    expect_batch(s, 0, sequence, expected);
}

// The batch is refused before its sequence is checked.
static void send_oversized(struct stage *s, int32_t sequence)
{
    stage_set_config(s, "t", "max.message.bytes", "10");
    stage_pass(s, 500 * MS);
    expect_sequence(s, sequence, KERR_MESSAGE_TOO_LARGE);
    stage_set_config(s, "t", "max.message.bytes", "10000");
    stage_pass(s, 500 * MS);
}

// Sequences 1 and 2 are lost, and 4 overtakes 3 twice.
void plot_gap_after_loss(struct stage *s)
{
    stage_begin_deferring(s);
    expect_sequence(s, 0, KERR_NONE);
    stage_defer(s);
    expect_sequence(s, 1, KERR_NONE);
    expect_sequence(s, 2, KERR_NONE);
    stage_lose_deferred(s);
    stage_pass(s, 11 * SEC); // a new leader takes every gap for a refused batch at first
    expect_sequence(s, 4, KERR_NOT_ENOUGH_REPLICAS);
    send_oversized(s, 3);
    expect_sequence(s, 4, KERR_NOT_ENOUGH_REPLICAS);
    expect_sequence(s, 3, KERR_NOT_ENOUGH_REPLICAS);
    expect_sequence(s, 4, KERR_NOT_ENOUGH_REPLICAS);
    for (int i = 0; i < 4; i++)
        expect_sequence(s, 3 + i % 2, KERR_NONE);
    for (int i = 0; i < 2; i++) // nothing was lost in this leader epoch
        expect_sequence(s, 6, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    if (stage_ends(s, stage_leader(s, "t"), "t").appended_end != 4)
        run_fail(s->r, "a batch after the gap is missing, or stored twice");
}

void plot_standalone_gap_after_loss(struct stage *s)
{
    s->c.standalone = true;
    plot_gap_after_loss(s);
}

// The start of a producer epoch is lost, and the next batch comes while the ISR is too small.
void plot_gap_in_new_epoch(struct stage *s)
{
    stage_begin_deferring(s);
    expect_batch(s, 0, 0, KERR_NONE);
    stage_defer(s);
    expect_batch(s, 1, 0, KERR_NONE);
    stage_lose_deferred(s);
    stage_set_min_isr(s, "t", "2");
    stage_stop(s, 3 - stage_leader(s, "t"));
    stage_pass(s, 500 * MS);
    expect_batch(s, 1, 1, KERR_NOT_ENOUGH_REPLICAS);
    stage_set_min_isr(s, "t", "1");
    stage_pass(s, 500 * MS);
    expect_batch(s, 1, 1, KERR_NOT_ENOUGH_REPLICAS);
    expect_batch(s, 1, 1, KERR_NONE);
    expect_batch(s, 1, 2, KERR_NONE);
}

// The operator reacts to the loss before the producer writes again.
void plot_gap_after_caching_ends(struct stage *s)
{
    s->c.standalone = run_below(s->r, 2);
    stage_begin_deferring(s);
    expect_sequence(s, 0, KERR_NONE);
    stage_defer(s);
    expect_sequence(s, 1, KERR_NONE);
    stage_lose_deferred(s);
    stage_set_config(s, "t", "write.caching", "false");
    stage_pass(s, 11 * SEC);
    expect_sequence(s, 2, KERR_NOT_ENOUGH_REPLICAS);
    expect_sequence(s, 2, KERR_NONE);
    stage_stop(s, stage_leader(s, "t"));
    stage_up(s, s->c.standalone ? "1" : "12");
    stage_pass(s, 11 * SEC);
    expect_sequence(s, 4, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER); // synced records cannot have been lost
}

void plot_transaction_cut_off(struct stage *s)
{
    static const char *const REPLICAS[] = {"123", "231", "312"}, *const OTHERS[] = {"234", "134", "124"};
    stage_up(s, "4123");
    struct batch_options o = transactional_producer(s);
    int32_t leader = 1 + (int32_t)run_below(s->r, 3); // the coordinator, or another node
    stage_create(s, "t", REPLICAS[leader - 1], "2");
    stage_cut(s, leader, OTHERS[leader - 1], true);
    stage_pass(s, 2 * MS * STAGE_SESSION_MS);
    int16_t error = produce_error(s, leader, &o);
    if (error != KERR_NOT_LEADER_OR_FOLLOWER)
        run_fail(s->r, "a broker that is cut off responds to a transaction with %s", kerr_name(error));
    STAGE_AWAIT(s, put(s, "key", "value", &o, -1) >= 0, "the next leader does not take the transaction");
}

// The link carries one socket buffer in each delay, so the response takes longer than replica.socket.timeout.ms.
void plot_slow_link(struct stage *s)
{
    static char value[300000];
    memset(value, 'v', sizeof(value) - 1);
    s->c.lag_ms = 60000;
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    stage_set_config(s, "t", "segment.bytes", "2000000");
    stage_set_config(s, "t", "max.message.bytes", "1000000");
    sim_link_delay(s->r->w, 1, 2, 600 * MS);
    STAGE_AWAIT(s, put(s, "key", value, &BATCH_OPTIONS_DEFAULT, 1) >= 0, "t takes no large record");
    STAGE_AWAIT(s, stage_ends(s, 2, "t").appended_end > 1, "a follower on a slow link does not advance");
}

// ---- consumers of a follower --------------------------------------------------------------------------------------------------
static void await_preferred(struct stage *s, int32_t node, int32_t preferred)
{
    STAGE_AWAIT(s, fetch(s, node, 0, "r2").preferred_read_replica == preferred,
                "node %d does not name %d as the replica to read from", node, preferred);
}

// Node 2 cannot reach its leader; the second time it does not learn from the controller that it has left the ISR either.
void plot_stale_follower(struct stage *s)
{
    s->c.racks = true;
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    for (int deaf = 0; deaf < 2; deaf++) {
        await_preferred(s, 1, 2);
        await_preferred(s, 2, -1);
        stage_cut(s, 2, deaf ? "14" : "1", true);
        await_preferred(s, 2, 1);
        await_preferred(s, 1, -1);
        stage_write(s, "t");
        stage_cut(s, 2, "14", false);
    }
}
