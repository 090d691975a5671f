// Plots about brokers that are alive and not healthy; see stage.h and docs/internals/health.md.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/base/file_names.h"
#include "engine/shard/health/health.h"
#include "engine/shard/replication/replica.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/heartbeat_request.h"
#include "proto/gen/heartbeat_response.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

static const uint64_t SESSION = STAGE_SESSION_MS * MS;

// Topic "t" on 1, 2 and 3. No follower is dropped for its lag within a plot's patience.
static void begin(struct stage *s)
{
    s->c.lag_ms = 60000;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
}

static void fill(struct stage *s, int32_t id, bool full)
{
    disks_fill(&s->c, stage_node(s, id), DISK_DATA, full);
}

// Logs have space allocated ahead, so a new one is what finds a disk full.
void stage_find_full(struct stage *s, const char *replicas)
{
    if (!stage_create_at(s, "1", "new", replicas, "1"))
        run_fail(s->r, "new is not created");
    // If these records needed a new block, the metadata log has just freed a part of its reserve, and the log may have got that.
    bool found_space = false;
    stage_pass(s, 20 * MS);
    for (int32_t id = 1; id <= 3; id++) {
        if (stage_node(s, id)->ails && inside_log(stage_node(s, id), "new", 0)) {
            fill(s, id, true);
            found_space = true;
        }
    }
    if (found_space && !stage_create_at(s, "1", "newer", replicas, "1"))
        run_fail(s->r, "newer is not created");
}

static void stays(struct stage *s, const char *topic, uint64_t ns)
{
    int32_t epoch = stage_partition(s, topic)->partition_epoch;
    for (uint64_t until = sim_now_ns(s->r->w) + ns; sim_now_ns(s->r->w) < until;)
        stage_pass(s, 100 * MS);
    if (stage_partition(s, topic)->partition_epoch != epoch)
        run_fail(s->r, "leader or ISR of %s have changed without cause", topic);
}

static bool names_itself(struct stage *s, int32_t id)
{
    struct kp_metadata_request_metadata_request_topic topic = {.name = KP_STR_LIT("t")};
    struct kp_metadata_request request = {.topics = &topic, .topics_n = 1};
    struct kp_metadata_response m;
    if (!stage_ask(s, id, KEY_METADATA, 12, &request, &m))
        run_fail(s->r, "node %d does not respond", id);
    return m.topics[0].partitions[0].leader_id == id;
}

// Node 1 has lost the lead, and clients that still ask it learn so.
static void await_deposed(struct stage *s)
{
    STAGE_AWAIT(s, stage_leader(s, "t") != 1, "node 1 goes on leading");
    STAGE_AWAIT(s, !names_itself(s, 1), "node 1 goes on naming itself leader");
    if (stage_try_write_at(s, 1, "t", 1))
        run_fail(s->r, "a deposed leader acknowledges a record");
    stage_verify(s, "t");
}

static void await_whole(struct stage *s)
{
    stage_await_sets(s, "t", "123", "");
    stage_verify(s, "t");
}

// ---- disks ------------------------------------------------------------------------------------------------------------------
static void full_leader(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = true;
    begin(s);
    stage_create(s, "alone", "1", "1");
    fill(s, 1, true);
    stage_find_full(s, "123");
    await_deposed(s);
    stage_write(s, "new"); // of which its first leader has no log
    stays(s, "t", 3 * SESSION);
    stage_await_sets(s, "alone", "1", "");
    stage_verify_reads(s, "alone");
    fill(s, 1, false);
    await_whole(s);
    stage_await_sets(s, "new", "123", "");
}

void plot_full_leader(struct stage *s)
{
    full_leader(s);
    if (stage_partition(s, "alone")->leader_epoch)
        run_fail(s->r, "a partition without other replicas has lost its leader");
}

void plot_old_controller(struct stage *s)
{
    sl_canary_old_controller = true;
    full_leader(s);
    if (stage_partition(s, "alone")->leader_epoch > 4)
        run_fail(s->r, "a broker has itself fenced again and again");
    sl_canary_old_controller = false;
}

void plot_full_follower(struct stage *s)
{
    stage_node(s, 3)->metadata_drive = true;
    begin(s);
    fill(s, 3, true);
    stage_find_full(s, "123");
    stage_write(s, "new");
    stage_await_sets(s, "t", "12", "");
    fill(s, 3, false);
    await_whole(s);
}

static void note_start(void *arg, struct part *p)
{
    struct log_ends e;
    log_get_ends(replica_log(p), &e);
    if (!strcmp(log_topic(replica_log(p)), "t"))
        *(int64_t *)arg = e.log_start;
}

static int64_t log_start(struct stage *s, int32_t id)
{
    int64_t start = -1;
    replica_each(shard_on(reactor_group_get(broker_group(stage_node(s, id)->b), 0)), note_start, &start);
    return start;
}

// The operator deletes records to free the disk of a follower that fetches no more.
void plot_trim_full_follower(struct stage *s)
{
    struct kp_delete_records_request_delete_records_partition part = {.offset = 1};
    struct kp_delete_records_request_delete_records_topic topic = {
        .name = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_delete_records_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = 2500};
    struct kp_delete_records_response m;
    s->one_reactor = true;
    begin(s);
    stage_pass(s, SESSION); // until the followers know the high watermark
    fill(s, 3, true);
    stage_find_full(s, "123");
    stage_await_sets(s, "t", "12", "");
    if (!stage_ask(s, 1, KEY_DELETE_RECORDS, 2, &request, &m) || m.topics[0].partitions[0].error_code)
        run_fail(s->r, "DeleteRecords fails while the disk of a follower is full");
    STAGE_AWAIT(s, log_start(s, 3) == 1, "a follower on a full disk keeps deleted records");
}

// Leadership comes to rest on one of them, which serves what there is.
void plot_all_full(struct stage *s)
{
    for (int32_t id = 1; id <= 3; id++)
        stage_node(s, id)->metadata_drive = true;
    begin(s);
    stage_pass(s, SESSION); // until the followers know the high watermark
    for (int32_t id = 1; id <= 3; id++)
        fill(s, id, true);
    stage_find_full(s, "123");
    STAGE_AWAIT(s, stage_partition(s, "t")->isr_n == 1, "replicas on full disks stay in sync");
    stage_pass(s, SESSION);
    stays(s, "t", 4 * SESSION);
    stage_verify_reads(s, "t");
    for (int32_t id = 1; id <= 3; id++)
        fill(s, id, false);
    await_whole(s);
}

// The metadata log shares the full disk, and grows by several blocks. The node goes on, also after a crash.
void plot_full_metadata(struct stage *s)
{
    begin(s);
    stage_pass(s, SESSION);
    fill(s, 1, true);
    stage_find_full(s, "123");
    await_deposed(s);
    for (int i = 0; i < 100; i++) {
        stage_set_min_isr(s, "new", i % 2 ? "1" : "2");
        stage_pass(s, 10 * MS);
        if (stage_node(s, 1)->state != MACHINE_UP)
            run_fail(s->r, "a node ends because its disk is full");
        if (i == 70) {
            stage_kill(s, 1);
            stage_up(s, "1");
        }
    }
    STAGE_AWAIT(s, inside_metadata_offset(stage_node(s, 1)) >= stage_image(s)->offset,
                "a node with a full disk applies no metadata");
    fill(s, 1, false);
    await_whole(s);
}

void plot_frozen_leader(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = true;
    begin(s);
    disks_freeze(&s->c, stage_node(s, 1), DISK_DATA, true);
    (void)stage_try_write(s, "t", -1);
    await_deposed(s);
    stays(s, "t", 2 * SESSION);
    if (!stage_create_at(s, "2", "new", "123", "2")) // node 1 cannot make its log, and publishes no image
        run_fail(s->r, "new is not created");
    stage_write(s, "new");
    disks_freeze(&s->c, stage_node(s, 1), DISK_DATA, false);
    await_whole(s);
}

static bool is_stalled(struct stage *s, int32_t id)
{
    return health_count_dirs(health_on(reactor_group_get(broker_group(stage_node(s, id)->b), 0)),
                             DIR_STALLED);
}

// A directory has the name of the probes' file, so they fail at once. Other errors would also reach the logs, and take them offline.
void plot_failing_probes(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    s->one_reactor = m->metadata_drive = true;
    begin(s);
    SL_ASSERT(!sim_disk_mkdir(m->host, "/data/" PROBE_FILE));
    disks_hang(&s->c, m, DISK_DATA);
    (void)stage_try_write(s, "t", -1);
    STAGE_AWAIT(s, is_stalled(s, 1), "probes that fail hide a stall");
    disks_freeze(&s->c, m, DISK_DATA, false);
    stage_pass(s, 2 * SESSION);
    if (!is_stalled(s, 1))
        run_fail(s->r, "a directory recovers although no probe has succeeded");
    stage_remove(s, 1, "/data/" PROBE_FILE);
    await_whole(s);
}

// The hand-over is committed, and never reaches the image of node 1.
void plot_frozen_metadata(struct stage *s)
{
    begin(s);
    disks_freeze(&s->c, stage_node(s, 1), DISK_ALL, true);
    (void)stage_try_write(s, "t", -1);
    await_deposed(s);
    stays(s, "t", 2 * SESSION);
    disks_freeze(&s->c, stage_node(s, 1), DISK_ALL, false);
    await_whole(s);
}

// The active controller is a follower of "t". Its data disk hangs while a partition is created there, and its metadata disk works.
void plot_frozen_controller(struct stage *s)
{
    s->two_voters = s->combined = true;
    stage_node(s, 4)->metadata_drive = stage_node(s, 5)->metadata_drive = true;
    s->c.lag_ms = 60000;
    stage_up(s, "451");
    int32_t active = stage_image(s)->controller_id;
    stage_create(s, "t", active == 4 ? "14" : "15", "1");
    disks_freeze(&s->c, stage_node(s, active), DISK_DATA, true);
    (void)stage_create_at(s, "1", "new", active == 4 ? "4" : "5", "1");
    STAGE_AWAIT(s, stage_try_write_at(s, 1, "t", -1),
                "t takes no write while the controller's data disk hangs");
    disks_freeze(&s->c, stage_node(s, active), DISK_DATA, false);
    stage_await_sets(s, "t", active == 4 ? "14" : "15", "");
    stage_verify(s, "t");
}

// Writes are outstanding all the time, and each takes nearly a third of what counts as a stall.
void plot_slow_disk(struct stage *s)
{
    begin(s);
    int32_t epoch = stage_partition(s, "t")->partition_epoch;
    disks_slow(&s->c, stage_node(s, 1), DISK_ALL, SESSION / 5);
    for (uint64_t until = sim_now_ns(s->r->w) + 4 * SESSION; sim_now_ns(s->r->w) < until;)
        (void)stage_try_write(s, "t", 1);
    disks_slow(&s->c, stage_node(s, 1), DISK_ALL, 0);
    if (stage_partition(s, "t")->partition_epoch != epoch)
        run_fail(s->r, "a slow disk has cost a broker its place");
    stage_verify(s, "t");
}

// ---- followers --------------------------------------------------------------------------------------------------------------
void plot_blocked_port(struct stage *s)
{
    begin(s);
    for (uint32_t id = 2; id <= 3; id++)
        sim_link_block_port(s->r->w, id, 1, CLUSTER_PORT);
    await_deposed(s);
    await_whole(s); // its own fetches get out
}

// The controller's session is longer than the leader thinks, so the followers that have died are not fenced yet.
void plot_dead_followers(struct stage *s)
{
    s->c.session_ms = STAGE_SESSION_MS * 3 / 2;
    stage_up(s, "4");
    s->c.session_ms = STAGE_SESSION_MS;
    begin(s);
    stage_pass(s, SESSION);
    stage_cut(s, 2, "134", true);
    stage_cut(s, 3, "124", true);
    stage_pass(s, 3 * SESSION);
    if (stage_leader(s, "t") != 1)
        run_fail(s->r, "the only broker that runs has given its partition away");
    stage_verify_reads(s, "t");
}

// ---- the controller ---------------------------------------------------------------------------------------------------------
void plot_cut_from_controller(struct stage *s)
{
    begin(s);
    stage_cut(s, 1, "4", true);
    await_deposed(s);
    stage_cut(s, 1, "4", false);
    await_whole(s);
}

static bool heartbeat_gets(struct stage *s, int32_t id, int16_t error)
{
    struct kp_heartbeat_request request = {
        .group_id = KP_STR_LIT("g"), .member_id = KP_STR_LIT("m"), .group_instance_id = KP_STR_NULL};
    struct kp_heartbeat_response m;
    return stage_ask(s, id, KEY_HEARTBEAT, 4, &request, &m) && m.error_code == error;
}

// A member stays with its coordinator on any other response, until its session at the new one has expired.
void plot_cut_coordinator(struct stage *s)
{
    struct kp_find_coordinator_request find = {.key = KP_STR_LIT("g")};
    struct kp_find_coordinator_response found;
    begin(s);
    STAGE_AWAIT(s, stage_ask(s, 1, KEY_FIND_COORDINATOR, 3, &find, &found) && !found.error_code,
                "a group gets no coordinator");
    STAGE_AWAIT(s, heartbeat_gets(s, found.node_id, KERR_UNKNOWN_MEMBER_ID),
                "the coordinator does not serve");
    stage_cut(s, found.node_id, "4", true);
    STAGE_AWAIT(s, heartbeat_gets(s, found.node_id, KERR_NOT_COORDINATOR),
                "a fenced broker keeps its groups");
}

void plot_cut_from_all(struct stage *s)
{
    begin(s);
    stage_cut(s, 1, "234", true);
    await_deposed(s);
    stage_cut(s, 1, "234", false);
    await_whole(s);
}

// Node 2 stays in the ISR, so writes wait until it has connected again.
void plot_forgotten_connections(struct stage *s)
{
    static const char *const SETTINGS[] = {"replica.socket.timeout.ms", "30000", NULL};
    s->settings = SETTINGS;
    begin(s);
    sim_link_forget(s->r->w, 1, 2);
    stays(s, "t", SESSION + SEC);
    if (!stage_try_write(s, "t", -1))
        run_fail(s->r, "a follower still waits on a dead connection");
}

void plot_sole_replica_cut_off(struct stage *s)
{
    begin(s);
    stage_create(s, "sole", "1", "1");
    stage_cut(s, 1, "234", true);
    STAGE_AWAIT(s, !names_itself(s, 1), "node 1 goes on naming itself leader");
    if (!stage_serves_all(s, 1, "sole"))
        run_fail(s->r, "a suspended broker does not serve a partition that has no other replica");
}

static void serves_on(struct stage *s)
{
    for (uint64_t until = sim_now_ns(s->r->w) + 3 * SESSION; sim_now_ns(s->r->w) < until;) {
        if (!names_itself(s, 1) || !stage_try_write_at(s, 1, "t", 1))
            run_fail(s->r, "a leader stops serving though it has no successor");
        stage_pass(s, SESSION / 4);
    }
}

void plot_no_controller(struct stage *s)
{
    begin(s);
    stage_cut(s, STAGE_CONTROLLER, "123", true);
    serves_on(s);
    stage_kill(s, 2);
    stage_kill(s, 3);
    serves_on(s);
}

// Node 2 last heard of node 1 when that was fenced. Then the controller goes away.
void plot_stale_witness(struct stage *s)
{
    s->c.lag_ms = 60000;
    s->c.session_ms = 5 * STAGE_SESSION_MS; // node 2 stays in sync meanwhile
    stage_up(s, "4");
    s->c.session_ms = STAGE_SESSION_MS;
    stage_up(s, "12");
    stage_stop(s, 1);
    stage_pass(s, 100 * MS);
    sim_link_cut(s->r->w, STAGE_CONTROLLER, 2, true);
    stage_up(s, "1");
    if (!stage_create_at(s, "1", "t", "12", "1"))
        run_fail(s->r, "t is not created");
    STAGE_AWAIT(s, stage_try_write(s, "t", 1), "t takes no writes");
    stage_cut(s, STAGE_CONTROLLER, "12", true);
    serves_on(s);
}

// The link heals, and its heartbeats are heard long before its slow disk has the new metadata.
void plot_heard_before_image(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = true;
    begin(s);
    stage_cut(s, 1, "4", true);
    await_deposed(s);
    disks_slow(&s->c, stage_node(s, 1), DISK_METADATA, SESSION / 5);
    stage_cut(s, 1, "4", false);
    for (uint64_t until = sim_now_ns(s->r->w) + SESSION; sim_now_ns(s->r->w) < until;) {
        stage_pass(s, 20 * MS);
        if (stage_try_write_at(s, 1, "t", 1))
            run_fail(s->r, "a deposed leader acknowledges a record");
    }
}

// A fenced broker's heartbeat waits behind a slow commit, and the broker dies meanwhile.
void plot_heartbeat_outlives_broker(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "1", "1");
    stage_create(s, "u", "2", "1");
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_BROKER_HEARTBEAT);
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 1 sends no heartbeat");
    stage_power_cut(s, 1);
    STAGE_AWAIT(s, meta_find_broker(stage_image(s), 1)->fenced, "node 1 is not fenced");
    int32_t epoch = stage_partition(s, "t")->leader_epoch;
    disks_freeze(&s->c, stage_node(s, STAGE_CONTROLLER), DISK_ALL, true);
    stage_write(s, "u"); // node 2's progress report is the commit
    stage_pass(s, SESSION / 4);
    sim_release_requests(s->r->w);
    stage_pass(s, SESSION * 6 / 10);
    disks_freeze(&s->c, stage_node(s, STAGE_CONTROLLER), DISK_ALL, false);
    stage_pass(s, SESSION);
    if (stage_partition(s, "t")->leader_epoch != epoch)
        run_fail(s->r, "a dead broker is elected");
}

// A proposal to add node 2 is delayed. Its copy is refused while 2 is fenced, and it arrives when 2 is back, without the newest record.
void plot_refused_proposal(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    stage_outrun(s, "t");
    stage_await_sets(s, "t", "1", "");
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ALTER_PARTITION);
    stage_cut(s, 1, "2", false);
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 2 is never proposed");
    stage_cut(s, 2, "14", true);
    stage_write(s, "t");
    stage_cut(s, 2, "4", false);
    STAGE_AWAIT(s, !meta_find_broker(stage_image(s), 2)->fenced, "node 2 stays fenced");
    sim_release_requests(s->r->w);
    stage_pass(s, 50 * MS);
    stage_fail_over(s, "t");
}
