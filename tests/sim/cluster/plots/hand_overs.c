// See hand_overs.h. The metadata log is on the slow disk too.
#include "tests/sim/cluster/plots/hand_overs.h"

#include "engine/meta/node/node.h"
#include "proto/gen/create_partitions_request.h"
#include "proto/gen/create_partitions_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/heartbeat_request.h"
#include "proto/gen/heartbeat_response.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"
#include "tests/sim/cluster/setting.h"
#include "tests/sim/speed.h"

#define OFFSETS "__consumer_offsets"
enum { HISTORY_WRITES = 16 };

static uint64_t now(const struct stage *s)
{
    return sim_now_ns(s->r->w);
}

static void start(struct stage *s)
{
    s->c.lag_ms = 60000;
    s->c.session_ms = 9000; // so that no slow write counts as a stall
    s->c.min_isr = 2;
    stage_up(s, "4123");
}

static void write_history(struct stage *s)
{
    for (int i = 0; i < HISTORY_WRITES; i++) {
        stage_write(s, "t");
        stage_pass(s, 20 * MS);
    }
}

// Node 1 leads "t", and knows the usual time of its disk.
static void begin(struct stage *s)
{
    start(s);
    stage_create(s, "t", "123", "2");
    write_history(s);
}

static void slow(struct stage *s, int32_t id, uint64_t ns)
{
    disks_slow(&s->c, stage_node(s, id), DISK_ALL, ns);
}

// After this, 200 ms more make the slowness of node 1 a lasting one.
static void stall(struct stage *s)
{
    disks_freeze(&s->c, stage_node(s, 1), DISK_ALL, true);
    stage_begin_write(s, "t");
    stage_pass(s, 2800 * MS);
    disks_freeze(&s->c, stage_node(s, 1), DISK_ALL, false);
    stage_pass(s, 20 * MS);
    if (stage_partition(s, "t")->leader_epoch)
        run_fail(s->r, "a stall of less than 3 s has changed the leader");
}

static void expect_successor_named(struct stage *s)
{
    struct kp_metadata_request_metadata_request_topic topic = {.name = KP_STR_LIT("t")};
    struct kp_metadata_request request = {.topics = &topic, .topics_n = 1};
    struct kp_metadata_response m;
    if (!stage_ask(s, 1, KEY_METADATA, 12, &request, &m))
        run_fail(s->r, "node 1 does not respond");
    for (int32_t i = 0; i < m.topics[0].partitions_n; i++) {
        const struct meta_partition *p = &stage_topic(s, "t")->partitions[i];
        int32_t named = m.topics[0].partitions[i].leader_id;
        if (named == 1 || named != p->leader || m.topics[0].partitions[i].leader_epoch != p->leader_epoch)
            run_fail(s->r, "the slow node sends clients of t-%d to node %d, and node %d leads", i, named,
                     p->leader);
    }
}

static void recover(struct stage *s)
{
    slow(s, 1, 0);
    stage_pass(s, 2 * SEC);
    write_history(s); // by which the successor sees that the disk is fast again
    stage_await_sets(s, "t", "123", "");
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
}

// All of it happens before the slow disk has completed one write.
void plot_slow_leader(struct stage *s)
{
    begin(s);
    stage_create(s, "pair", "12", "2");
    stall(s);
    slow(s, 1, 2 * SEC);
    uint64_t since = now(s);
    if (!stage_try_write(s, "t", -1))
        run_fail(s->r, "a request fails although the successors have its records");
    stage_pass(s, 10 * MS);
    expect_successor_named(s);
    stage_write(s, "t");
    if (now(s) - since > SEC)
        run_fail(s->r, "a producer has waited for the slow disk");
    stage_pass(s, 3 * SEC);
    if (stage_try_write_at(s, 1, "t", 1))
        run_fail(s->r, "a deposed leader acknowledges a record");
    if (stage_leader(s, "pair") != 1 || stage_metric(s, 1, METRIC_SLOW_HAND_OVERS) != 1)
        run_fail(s->r, "only t has enough replicas for a hand-over");
    recover(s);
}

// A frozen file system holds the cache ring up too, so write caching is no reason to stay.
void plot_slow_cached_leader(struct stage *s)
{
    start(s);
    stage_create(s, "t", "123", "2");
    stage_set_config(s, "t", "write.caching", "true");
    stage_pass(s, 500 * MS);
    write_history(s);
    slow(s, 1, 100 * MS);
    for (int i = 0; i < HISTORY_WRITES; i++) {
        stage_write(s, "t");
        stage_pass(s, 280 * MS);
    }
    if (stage_partition(s, "t")->leader_epoch)
        run_fail(s->r, "a slow disk that delays no producer has changed the leader");
    disks_freeze(&s->c, stage_node(s, 1), DISK_ALL, true);
    stage_begin_write(s, "t");
    stage_pass(s, 3500 * MS);
    if (stage_leader(s, "t") == 1)
        run_fail(s->r, "a leader whose cache ring is frozen does not hand over");
    disks_freeze(&s->c, stage_node(s, 1), DISK_ALL, false);
    recover(s);
}

// "u" changes its account while a write of it is being timed. That sample must end, or it would count against "t".
void plot_caching_switched_in_sample(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = s->one_reactor = true;
    start(s);
    for (const char *const *t = (const char *const[]){"t", "u", NULL}; *t; t++) {
        stage_create(s, *t, "123", "2");
        stage_set_config(s, *t, "write.caching", "true");
    }
    stage_pass(s, 500 * MS);
    write_history(s);
    stage_write(s, "u");
    stage_pass(s, 500 * MS);
    disks_freeze(&s->c, stage_node(s, 1), DISK_DATA, true);
    stage_begin_write(s, "u");
    stage_pass(s, 5 * MS);
    stage_set_config(s, "u", "write.caching", "false");
    stage_pass(s, 20 * MS);
    stage_begin_write(s, "u");
    stage_pass(s, 5 * MS);
    disks_freeze(&s->c, stage_node(s, 1), DISK_DATA, false);
    write_history(s);
    stage_pass(s, 4 * SEC);
    if (stage_partition(s, "t")->leader_epoch)
        run_fail(s->r, "a change of write.caching has made a healthy leader resign");
}

static void expect_kept(struct stage *s, const char *topic, int64_t acknowledged_end)
{
    STAGE_AWAIT(s, stage_leader(s, topic) != 1, "node 1 goes on leading %s", topic);
    stage_pass(s, 500 * MS);
    if (stage_ends(s, stage_leader(s, topic), topic).appended_end < acknowledged_end)
        run_fail(s->r, "%s has lost a record that was acknowledged with acks=1", topic);
}

// The followers hear of a new topic late, so only its leader has its record when the disk slows down.
void plot_slow_leader_is_ahead(struct stage *s)
{
    s->one_reactor = true;
    begin(s);
    stall(s);
    stage_cut(s, STAGE_CONTROLLER, "23", true);
    if (!stage_create_at(s, "1", "new", "123", "2"))
        run_fail(s->r, "new is not created");
    STAGE_AWAIT(s, stage_try_write(s, "new", 1), "new takes no writes");
    slow(s, 1, SEC);
    (void)stage_try_write(s, "t", -1);
    slow(s, 1, 0);
    stage_cut(s, STAGE_CONTROLLER, "23", false);
    expect_kept(s, "new", 1);
}

static void hold_resignation(struct stage *s)
{
    stall(s);
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ALTER_PARTITION);
    slow(s, 1, SEC);
    stage_begin_write(s, "t");
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "the slow leader does not resign");
}

// The resignation arrives when the leader takes appends again.
void plot_late_resignation(struct stage *s)
{
    begin(s);
    hold_resignation(s);
    slow(s, 1, 0);
    int64_t before = stage_ends(s, 1, "t").appended_end;
    stage_begin_write(s, "t");
    stage_pass(s, 2 * SEC);
    if (stage_ends(s, 1, "t").appended_end != before)
        run_fail(s->r, "a leader takes appends while it resigns");
    stage_pass(s, SEC);
    STAGE_AWAIT(s, stage_try_write_at(s, 1, "t", 1), "t takes no writes while the controller is silent");
    stage_cut(s, 1, "23", true);
    int64_t end = stage_ends(s, 1, "t").appended_end;
    end += stage_try_write_at(s, 1, "t", 1);
    sim_release_requests(s->r->w);
    expect_kept(s, "t", end);
}

// It is carried out while a record waits that one of the successors lacks.
void plot_resignation_overtakes_records(struct stage *s)
{
    begin(s);
    hold_resignation(s);
    stage_pass(s, 3100 * MS);
    stage_cut(s, 1, run_chance(s->r, 1, 2) ? "2" : "3", true);
    sim_link_delay(s->r->w, STAGE_CONTROLLER, 1, 50 * MS);
    sim_release_requests(s->r->w);
    int64_t end = stage_ends(s, 1, "t").appended_end;
    if (stage_try_write_at(s, 1, "t", -1) || stage_ends(s, 1, "t").appended_end != end + 1)
        run_fail(s->r, "a record that a successor lacks is acknowledged, or was not appended");
    stage_power_cut(s, 1);
    stage_verify(s, "t");
}

// The first request is carried out, and the leader gets only the response to its second one.
void plot_resignation_response_lost(struct stage *s)
{
    static const char *const SETTINGS[] = {"controller.quorum.fetch.timeout.ms", "20000", NULL};
    s->settings = SETTINGS;
    begin(s);
    hold_resignation(s);
    stage_pass(s, 4 * SEC);
    sim_link_cut(s->r->w, STAGE_CONTROLLER, 1, true);
    sim_release_requests(s->r->w);
    stage_pass(s, 1200 * MS);
    sim_link_cut(s->r->w, STAGE_CONTROLLER, 1, false);
    stage_pass(s, 500 * MS);
    expect_successor_named(s);
    recover(s);
}

// ---- coordinators -----------------------------------------------------------------------------------------------------------
static int32_t coordinator_by(struct stage *s, int32_t id)
{
    struct kp_find_coordinator_request request = {.key = KP_STR_LIT("g")};
    struct kp_find_coordinator_response m;
    return stage_ask(s, id, KEY_FIND_COORDINATOR, 3, &request, &m) && !m.error_code ? m.node_id : -1;
}

static bool has_unloaded(struct stage *s, int32_t id)
{
    struct kp_heartbeat_request request = {
        .group_id = KP_STR_LIT("g"), .member_id = KP_STR_LIT("m"), .group_instance_id = KP_STR_NULL};
    struct kp_heartbeat_response m;
    return stage_ask(s, id, KEY_HEARTBEAT, 4, &request, &m) && m.error_code == KERR_NOT_COORDINATOR;
}

void plot_slow_coordinator(struct stage *s)
{
    start(s);
    stage_create(s, "t", "123", "2");
    STAGE_AWAIT(s, coordinator_by(s, 1) > 0, "a group gets no coordinator");
    int32_t id = stage_leader(s, OFFSETS);
    for (int i = 0; i < HISTORY_WRITES; i++)
        STAGE_AWAIT(s, stage_commit(s, 0, -1), "a group cannot commit");
    slow(s, id, 600 * MS);
    (void)stage_commit(s, 0, -1);
    slow(s, id, 0);
    stage_pass(s, 6 * SEC);
    if (stage_leader(s, OFFSETS) != id)
        run_fail(s->r, "one slow write has moved a coordinator");
    slow(s, id, SEC);
    uint64_t since = now(s);
    STAGE_AWAIT(s, !stage_commit(s, 1, -1) || stage_leader(s, OFFSETS) != id,
                "the coordinator stays on a slow disk");
    stage_pass(s, 50 * MS);
    int32_t named = coordinator_by(s, id);
    if (named != stage_leader(s, OFFSETS) || !has_unloaded(s, id))
        run_fail(s->r, "the slow node does not send a group to its new coordinator");
    stage_verify_offset(s, 1);
    STAGE_AWAIT(s, stage_commit(s, 1, -1), "the new coordinator takes no commit");
    speed_at_most(s->r, (double)(now(s) - since) / (double)MS, 5000,
                  "a slow coordinator: ms until commits recover");
}

// ---- controllers that take no resignation -------------------------------------------------------------------------------------
// The leader finds that out once. Afterwards it refuses no append, however briefly.
void plot_slow_leader_under_kafka(struct stage *s)
{
    sl_canary_old_controller = true;
    begin(s);
    stall(s);
    slow(s, 1, 500 * MS);
    for (int i = 0; i < 3; i++)
        (void)stage_try_write(s, "t", 1);
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ALTER_PARTITION); // another attempt would last
    for (uint64_t until = now(s) + 12 * SEC; now(s) < until;)
        if (!stage_try_write_at(s, 1, "t", 1))
            run_fail(s->r, "a slow leader that has to stay refuses an append");
    if (stage_partition(s, "t")->leader_epoch)
        run_fail(s->r, "a slow leader was fenced");
    sl_canary_old_controller = false;
}

// ---- more partitions than one request holds ------------------------------------------------------------------------------------
static void grow(struct stage *s, int32_t count)
{
    int32_t replicas[] = {1, 2, 3};
    struct kp_create_partitions_request_create_partitions_topic t = {
        .name = KP_STR_LIT("t"), .count = count, .assignments_n = count - 1};
    struct kp_create_partitions_request request = {.topics = &t, .topics_n = 1, .timeout_ms = 3000};
    struct kp_create_partitions_response m;
    t.assignments = arena_zalloc(&s->arena, (size_t)count * sizeof(*t.assignments));
    for (int32_t i = 0; i < t.assignments_n; i++) {
        t.assignments[i].broker_ids = replicas;
        t.assignments[i].broker_ids_n = SL_ARRAY_LEN(replicas);
    }
    if (!stage_ask(s, STAGE_CONTROLLER, KEY_CREATE_PARTITIONS, 3, &request, &m) || m.results[0].error_code)
        run_fail(s->r, "t gets no more partitions");
    int64_t offset = stage_image(s)->offset;
    for (int32_t id = 1; id <= 3; id++)
        STAGE_AWAIT(s, inside_metadata_offset(stage_node(s, id)) >= offset, "node %d creates no logs", id);
}

void plot_slow_leader_of_many(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.journal.file.bytes", "2097152", NULL};
    s->settings = SETTINGS;
    s->one_reactor = true;
    begin(s);
    grow(s, NODE_HAND_OVERS_MAX + 50);
    stage_pass(s, SEC);
    stall(s);
    slow(s, 1, 2 * SEC);
    stage_begin_write(s, "t");
    stage_pass(s, SEC);
    expect_successor_named(s);
    stage_verify(s, "t");
}

// ---- who stays in the ISR -----------------------------------------------------------------------------------------------------
static void write_for(struct stage *s, uint64_t ns)
{
    uint32_t acks = s->acks_n;
    for (uint64_t until = now(s) + ns; now(s) < until; stage_pass(s, 100 * MS)) {
        s->acks_n = acks; // the stage remembers only a few
        stage_write(s, "t");
    }
}

static void expect_in_sync(struct stage *s, const char *topic, uint32_t replicas)
{
    if (stage_partition(s, topic)->isr_n != replicas)
        run_fail(s->r, "%s has %u in-sync replicas instead of %u", topic, stage_partition(s, topic)->isr_n,
                 replicas);
}

static void set_removal_of_brokers(struct stage *s, const char *value)
{
    struct setting_change c;
    setting_change_init(&c, "", "sluice.slow.replica.removal", value);
    c.resource.resource_type = META_RES_BROKER;
    if (!stage_ask(s, STAGE_CONTROLLER, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &c.request, &c.response) ||
        c.response.responses[0].error_code)
        run_fail(s->r, "the brokers' setting is not altered");
}

void plot_slower_disk_is_accepted(struct stage *s)
{
    // With the simulator's smaller size, every change of the brokers' settings is refused.
    static const char *const SETTINGS[] = {"log.cleaner.dedupe.buffer.size", "2097152", NULL};
    s->settings = SETTINGS;
    begin(s);
    stage_create(s, "other", "123", "2");
    slow(s, 1, 30 * MS);
    write_for(s, 6 * SEC);
    stage_set_config(s, "other", "sluice.slow.replica.removal", "false");
    write_for(s, 2 * SEC);
    expect_in_sync(s, "t", 2);
    set_removal_of_brokers(s, "false");
    write_for(s, 6 * SEC);
    set_removal_of_brokers(s, "true");
    write_for(s, 12 * SEC);
    expect_in_sync(s, "t", 3);
}

void plot_throttled_move(struct stage *s)
{
    static const char *const SETTINGS[] = {"follower.replication.throttled.rate", "10", NULL};
    s->settings = SETTINGS;
    s->one_reactor = true;
    begin(s);
    stage_create(s, "moved", "12", "2");
    stage_set_config(s, "moved", "follower.replication.throttled.replicas", "0:3");
    stage_move(s, "moved", "123");
    write_for(s, 3 * SEC);
    expect_in_sync(s, "moved", 2);
    expect_in_sync(s, "t", 3);
}

// The large one keeps the throttle in debt, so the small one is never in two requests in a row.
void plot_throttled_replicas_join_in_turn(struct stage *s)
{
    static const char *const SETTINGS[] = {"follower.replication.throttled.rate", "200",
                                           "replica.fetch.max.bytes", "50", NULL};
    static const char *const TOPICS[] = {"large", "small"};
    s->settings = SETTINGS;
    s->one_reactor = true;
    begin(s);
    for (size_t i = 0; i < SL_ARRAY_LEN(TOPICS); i++) {
        stage_create(s, TOPICS[i], "12", "2");
        stage_set_config(s, TOPICS[i], "follower.replication.throttled.replicas", "0:3");
    }
    for (int i = 0; i < 30; i++)
        stage_write(s, "large");
    for (size_t i = 0; i < SL_ARRAY_LEN(TOPICS); i++)
        stage_move(s, TOPICS[i], "123");
    stage_await_sets(s, "small", "123", "");
    expect_in_sync(s, "large", 2);
}

void plot_written_partitions_shrink_together(struct stage *s)
{
    s->one_reactor = true; // each has its own verdict
    begin(s);
    stage_create(s, "idle", "123", "2");
    stage_create(s, "recent", "123", "2");
    stage_pass(s, 6 * SEC);
    stage_write(s, "recent");
    slow(s, 3, 2 * SEC);
    stage_write(s, "t");
    expect_in_sync(s, "t", 2);
    expect_in_sync(s, "recent", 2);
    expect_in_sync(s, "idle", 3);
}

// The producer waits for one storage thread, and only then writes to the other.
void plot_slow_follower_of_two_shards(struct stage *s)
{
    static char other[] = "a";
    s->two_shards = true;
    begin(s);
    uint32_t first = shard_of(&stage_topic(s, "t")->id, 0, 2);
    for (stage_create(s, other, "123", "2"); shard_of(&stage_topic(s, other)->id, 0, 2) == first;) {
        other[0]++;
        stage_create(s, other, "123", "2");
    }
    for (int i = 0; i < HISTORY_WRITES; i++)
        stage_write(s, other);
    slow(s, 3, 2 * SEC);
    stage_write(s, "t");
    uint64_t since = now(s);
    stage_write(s, other);
    if (now(s) - since > 230 * MS)
        run_fail(s->r, "a producer waits for a second storage thread as long as for the first");
    expect_in_sync(s, other, 2);
}

void plot_slow_follower_without_elr(struct stage *s)
{
    stage_format_without_elr(s);
    begin(s);
    slow(s, 3, 30 * MS);
    write_for(s, 4 * SEC);
    expect_in_sync(s, "t", 3);
}
