// Histories of tiered storage that chance hardly makes; see scene.h. The oracles of tiering.h watch all the time.
#include "tests/sim/tier/scene.h"

#include <stdio.h>

#include "engine/log/aborted.h"
#include "engine/log/format/tier_file.h"
#include "engine/meta/node/doubt_file.h"
#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/unregister_broker_request.h"
#include "proto/gen/unregister_broker_response.h"

static const struct batch_options IDEMPOTENT = {.producer_id = 1 << 20, .leader_epoch = -1};

static void restart(struct stage *s, const char *node)
{
    stage_stop(s, *node - '0');
    stage_up(s, node);
}

static void await_rest(struct stage *s)
{
    STAGE_AWAIT(s, ledgers_at_rest(s->r->tiering), "%s", tiering_awaited(s->r->tiering));
}

// ---- T3, T14: replicas that must keep their segments ------------------------------------------------------------------------
void plot_tier_other_store(struct stage *s)
{
    static struct objects other;
    scene_init(s);
    s->r->tiering->nodes[1].access.store = &other;
    scene_begin(s, "12");
    scene_fill(s, 10);
    scene_await_trim(s, "1", 6);
    scene_rounds(s);
    scene_audit(s, 2);
}

// For one life the store's path is an empty directory, as if it were not mounted.
static void unmount(struct stage *s, bool loses_file)
{
    static struct objects other;
    s->c.standalone = true;
    struct tiering *t = scene_begin(s, "1")->t;
    scene_fill(s, 7);
    scene_await_trim(s, "1", 6);
    stage_stop(s, 1);
    t->nodes[0].access.store = &other;
    if (!loses_file) // with the cluster's claim it passes for the right one, and only T3 protects the records
        objects_insert(&other, scene_object(s, OBJECT_CLAIM, 0));
    if (loses_file)
        stage_remove(s, 1, "/data/t-0/sluice.tier");
    stage_up(s, "1");
    scene_fill(s, 7);
    scene_rounds(s);
    t->nodes[0].access.store = &t->store;
    restart(s, "1");
    await_rest(s);
    scene_audit(s, 1);
}

void plot_tier_unmounted(struct stage *s)
{
    unmount(s, false);
}

void plot_tier_unmounted_without_file(struct stage *s)
{
    unmount(s, true);
}

static bool try_move(struct stage *s, int32_t node)
{
    int32_t ids[] = {1, node};
    struct kp_alter_partition_reassignments_request_reassignable_partition part = {.replicas = ids,
                                                                                   .replicas_n = 2};
    struct kp_alter_partition_reassignments_request_reassignable_topic topic = {KP_STR_LIT("t"), &part, 1};
    struct kp_alter_partition_reassignments_request request = {
        .timeout_ms = 1000, .allow_replication_factor_change = true, .topics = &topic, .topics_n = 1};
    struct kp_alter_partition_reassignments_response m;
    return stage_ask(s, STAGE_CONTROLLER, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &m) &&
           !m.error_code && !m.responses[0].partitions[0].error_code;
}

// Node 3 does not tier. Node 2 is unregistered, and may come back as any kind of broker.
void plot_tier_mixed(struct stage *s)
{
    struct kp_unregister_broker_response m;
    scene_init(s);
    s->r->tiering->nodes[2].plain = true;
    scene_begin(s, "12");
    if (try_move(s, 3))
        run_fail(s->r, "a tiered replica moves to a broker that does not tier");
    stage_stop(s, 2);
    if (!stage_ask(s, 1, KEY_UNREGISTER_BROKER, 0, &(struct kp_unregister_broker_request){2}, &m) ||
        m.error_code)
        run_fail(s->r, "node 2 is not unregistered");
    scene_fill(s, 10);
    scene_rounds(s);
    if (scene_ends(s, 1).local_start)
        run_fail(s->r, "local segments go, though a replica may be unable to follow");
    stage_up(s, "2");
    scene_await_trim(s, "12", 6);
    scene_audit(s, 1);
}

// ---- T4, T5, T7: unclean elections ------------------------------------------------------------------------------------------
// Node 2 has four records, and node 1 has tiered many more. Then node 2 leads, and those offsets get other records.
static struct ledger *lose_history(struct stage *s, int64_t deleted)
{
    struct ledger *l = scene_begin(s, "12");
    scene_fill(s, 4);
    stage_stop(s, 2);
    scene_fill(s, 12);
    scene_await_trim(s, "1", 12);
    if (deleted) {
        scene_delete_records(s, deleted);
        await_rest(s);
    }
    stage_stop(s, 1);
    ledger_forget(scene_ledger(s), 4);
    l->log_start = l->permits.asked = SL_MIN(deleted, (int64_t)4);
    stage_up(s, "2");
    scene_elect(s, 2);
    scene_fill(s, 1);
    stage_set_config(s, "t", "internal.segment.bytes", "1400");
    scene_fill(s, 17);
    scene_await_trim(s, "2", 14);
    scene_rounds(s);
    scene_audit(s, 2);
    return l;
}

// At first node 1 hears nothing from its leader, and still needs the objects of its own history.
static void rejoin(struct stage *s, struct ledger *l, int64_t deleted)
{
    l->log_start = l->permits.asked = deleted;
    stage_cut(s, 1, "2", true);
    stage_up(s, "1");
    scene_rounds(s);
    l->t->nodes[0].access.reach = REACH_FAILS; // it truncates, and cannot go on from the store yet
    stage_cut(s, 1, "2", false);
    STAGE_AWAIT(s, scene_ends(s, 1).appended_end <= 4, "node 1 does not truncate");
    l->t->nodes[0].access.reach = REACH_WELL;
    stage_await_sets(s, "t", "12", "");
    l->log_start = l->permits.asked = scene_ends(s, 2).log_start;
    stage_stop(s, 2);
    scene_fill(s, 1);
    scene_audit(s, 1);
}

void plot_tier_unclean(struct stage *s)
{
    rejoin(s, lose_history(s, 0), 0);
}

// The mark of the lost history is above offsets that the new one uses.
void plot_tier_old_mark(struct stage *s)
{
    rejoin(s, lose_history(s, 10), 10);
}

// The first segment of node 2 ends inside an object, which becomes unfit when node 3 leads with five records.
void plot_tier_cut_inside_object(struct stage *s)
{
    struct tiering *t = scene_begin(s, "123")->t;
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    stage_stop(s, 2);
    scene_fill(s, 5);
    stage_stop(s, 3);
    scene_fill(s, 2);
    stage_set_config(s, "t", "internal.segment.bytes", "1400");
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    stage_set_config(s, "t", "local.retention.bytes", "1");
    scene_await_trim(s, "12", 3);
    stage_stop(s, 2);
    stage_stop(s, 1);
    ledger_forget(scene_ledger(s), 5);
    t->nodes[2].access.reach = REACH_FAILS;
    stage_up(s, "3");
    scene_elect(s, 3);
    stage_up(s, "2");
    stage_await_sets(s, "t", "23", "");
    t->nodes[2].access.reach = REACH_WELL;
    scene_fill(s, 1);
    scene_audit(s, 2);
}

struct watched_file {
    struct sim_host *host;
    uint8_t image[TIER_FILE_BYTES];
};

// Whether sluice.tier has changed since the last call, be it only in the page cache.
static bool file_changed(void *arg)
{
    struct watched_file *f = arg, was = *f;
    (void)sim_disk_read(f->host, "/data/t-0/sluice.tier", 0, f->image, sizeof(f->image));
    return memcmp(was.image, f->image, sizeof(f->image)) != 0;
}

// The broker dies between the write that allows remote records and its sync. The next life removes segments, and loses power.
void plot_tier_killed_before_sync(struct stage *s)
{
    s->c.standalone = true;
    struct access *access = &scene_begin(s, "1")->t->nodes[0].access;
    struct watched_file f = {.host = stage_node(s, 1)->host};
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    scene_fill(s, 7);
    scene_rounds(s);
    access->reach = REACH_FAILS;
    stage_set_config(s, "t", "local.retention.bytes", "1");
    access->reach = REACH_WELL;
    (void)file_changed(&f);
    if (!sim_run(s->r->w, 10 * SEC, file_changed, &f))
        run_fail(s->r, "sluice.tier does not change");
    stage_kill(s, 1);
    stage_up(s, "1");
    scene_await_trim(s, "1", 6);
    stage_power_cut(s, 1);
    stage_up(s, "1");
    scene_audit(s, 1);
}

// Node 1 has other records than its leader, also below that one's local start. The leader has lost its file, and the store is away.
void plot_tier_leader_without_epochs(struct stage *s)
{
    struct access *access = &scene_begin(s, "12")->t->nodes[1].access;
    scene_fill(s, 4);
    stage_cut(s, 1, "24", true);
    for (int i = 0; i < 3; i++)
        STAGE_AWAIT(s, scene_try_put(s, &BATCH_OPTIONS_DEFAULT, 1) >= 0, "t takes no writes with acks=1");
    stage_kill(s, 1);
    scene_fill(s, 4);
    scene_await_trim(s, "2", 6);
    stage_kill(s, 2);
    stage_remove(s, 2, "/data/t-0/sluice.tier");
    scene_ledger(s)->lost_file = true;
    access->reach = REACH_FAILS;
    stage_up(s, "2");
    scene_fill(s, 1);
    stage_cut(s, 1, "24", false);
    stage_up(s, "1");
    scene_rounds(s);
    access->reach = REACH_WELL;
    stage_await_sets(s, "t", "12", "");
    scene_audit(s, 2);
    stage_stop(s, 2);
    scene_fill(s, 1);
    scene_audit(s, 1);
}

// ---- T6 ---------------------------------------------------------------------------------------------------------------------
// The leader does not hear that retention was raised, and its log grows past the old limit.
void plot_tier_stale_retention(struct stage *s)
{
    scene_begin(s, "12");
    stage_set_config(s, "t", "retention.bytes", "4000");
    scene_fill(s, 10);
    scene_await_trim(s, "1", 6);
    stage_cut(s, 1, "4", true);
    stage_set_config(s, "t", "retention.bytes", "-1");
    stage_pass(s, 30 * MS);
    scene_fill(s, 10);
    scene_rounds(s);
    stage_cut(s, 1, "4", false);
    scene_rounds(s);
    scene_fill(s, 1);
    scene_audit(s, stage_leader(s, "t"));
}

// The uploads of node 1 land only when node 2, whose segments end at other offsets, has uploaded the same records.
void plot_tier_overlaps(struct stage *s)
{
    static struct objects held;
    scene_init(s);
    struct tiering *t = s->r->tiering;
    t->nodes[0].access.store = &held;
    scene_begin(s, "12");
    stage_stop(s, 2);
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    scene_fill(s, 25);
    scene_rounds(s);
    stage_set_config(s, "t", "internal.segment.bytes", "1400");
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    stage_stop(s, 1);
    scene_fill(s, 1);
    scene_rounds(s);
    for (uint32_t i = 0; i < held.n; i++)
        objects_insert(&t->store, &held.v[i]);
    t->nodes[0].access.store = &t->store;
    stage_set_config(s, "t", "local.retention.bytes", "1");
    restart(s, "2");
    scene_await_trim(s, "2", 20);
    stage_set_config(s, "t", "retention.bytes", "6000");
    STAGE_AWAIT(s, scene_ends(s, 2).log_start, "nothing expires");
    stage_up(s, "1");
    await_rest(s);
    scene_audit(s, 1);
}

// ---- T7, T8: what lands behind a sweep --------------------------------------------------------------------------------------
void plot_tier_late_upload(struct stage *s)
{
    s->c.standalone = true;
    scene_begin(s, "1");
    scene_fill(s, 10);
    scene_await_trim(s, "1", 6);
    struct object first = *scene_object(s, OBJECT_RECORDS, 0);
    scene_delete_records(s, 7);
    await_rest(s);
    scene_rounds(s);
    objects_insert(&s->r->tiering->store, &first);
    await_rest(s);
    scene_audit(s, 1);
}

// Node 2 hears nothing of the expiry, and then leads.
void plot_tier_unheard_expiry(struct stage *s)
{
    scene_begin(s, "12");
    scene_delete_records(s, scene_put(s, &BATCH_OPTIONS_DEFAULT) + 1);
    scene_fill(s, 15);
    scene_await_trim(s, "12", 12);
    stage_cut(s, 2, "1", true);
    stage_set_config(s, "t", "retention.bytes", "2000");
    STAGE_AWAIT(s, scene_object(s, OBJECT_RECORDS, 0)->records.base > 3, "nothing is deleted");
    stage_set_config(s, "t", "retention.bytes", "-1");
    stage_kill(s, 1);
    scene_elect(s, 2);
    scene_audit(s, 2);
}

// The broker dies before the store has heard of the deletion, and when a snapshot has taken the place of its record.
void plot_tier_deleted_in_outage(struct stage *s)
{
    static const char *const SETTINGS[] = {"metadata.log.max.record.bytes.between.snapshots", "1", NULL};
    s->settings = SETTINGS;
    s->c.standalone = true;
    scene_begin(s, "1");
    scene_fill(s, 10);
    scene_await_trim(s, "1", 6);
    s->r->tiering->nodes[0].access.reach = REACH_FAILS;
    scene_delete_topic(s);
    scene_rounds(s);
    stage_power_cut(s, 1);
    s->r->tiering->nodes[0].access.reach = REACH_WELL;
    stage_up(s, "1");
    await_rest(s);
}

// A broker with an empty disk and the old cluster id knows no topic.
void plot_tier_metadata_lost(struct stage *s)
{
    s->c.standalone = true;
    const struct tiering *t = scene_begin(s, "1")->t;
    scene_fill(s, 4);
    scene_await_trim(s, "1", 3);
    stage_power_cut(s, 1);
    machine_new_disk(&s->c, stage_node(s, 1));
    stage_up(s, "1");
    scene_rounds(s);
    if (t->store.removals || scene_object(s, OBJECT_TOMBSTONE, 0))
        run_fail(s->r, "a topic that nobody has deleted leaves the store");
}

// ---- T9 ---------------------------------------------------------------------------------------------------------------------
static void expect_storage_error(struct stage *s, int64_t offset)
{
    STAGE_AWAIT(s, scene_read(s, 1, offset) == KERR_KAFKA_STORAGE_ERROR, "offset %lld gives no storage error",
                (long long)offset);
}

// A lifecycle rule takes an object, and another one rots.
void plot_tier_hole(struct stage *s)
{
    static uint8_t rotten[4 * SCENE_SEGMENT_BYTES];
    s->c.standalone = true;
    scene_begin(s, "1")->damaged = true;
    scene_fill(s, 16);
    scene_await_trim(s, "1", 12);
    struct object *o = scene_object(s, OBJECT_RECORDS, 3);
    o->data = memcpy(rotten, o->data, o->bytes);
    rotten[BATCH_RECORDS + 100] ^= 1;
    objects_remove(&s->r->tiering->store, scene_object(s, OBJECT_RECORDS, 1)->key);
    for (int life = 0; life < 2; life++) {
        expect_storage_error(s, 3);
        expect_storage_error(s, 9);
        scene_fill(s, 1);
        restart(s, "1");
    }
    scene_delete_records(s, 12);
    scene_audit(s, 1);
}

// ---- T10 --------------------------------------------------------------------------------------------------------------------
static void expect_duplicate(struct stage *s, int64_t offset)
{
    if (scene_put(s, &IDEMPOTENT) != offset)
        run_fail(s->r, "the batch of offset %lld is sent again, and stored twice", (long long)offset);
}

// Node 3 never had the producer's batch on its disk.
void plot_tier_joiner_leads(struct stage *s)
{
    scene_begin(s, "12");
    int64_t offset = scene_put(s, &IDEMPOTENT);
    scene_fill(s, 10);
    scene_await_trim(s, "1", 6);
    stage_move(s, "t", "3");
    stage_await_sets(s, "t", "3", "");
    if (!scene_ends(s, 3).local_start)
        run_fail(s->r, "a new replica has copied remote records");
    expect_duplicate(s, offset);
    stage_power_cut(s, 3);
    stage_up(s, "3");
    expect_duplicate(s, offset);
    restart(s, "3");
    expect_duplicate(s, offset);
    scene_audit(s, 3);
}

// The only local record of node 1 is one that its successor does not have.
void plot_tier_cut_to_local_start(struct stage *s)
{
    scene_begin(s, "12");
    int64_t offset = scene_put(s, &IDEMPOTENT);
    scene_fill(s, 4);
    stage_set_config(s, "t", "local.retention.ms", "1");
    scene_await_trim(s, "12", 5);
    stage_set_config(s, "t", "local.retention.ms", "-2");
    scene_rounds(s);
    stage_cut(s, 1, "24", true);
    STAGE_AWAIT(s, scene_try_put(s, &BATCH_OPTIONS_DEFAULT, 1) >= 0, "t takes no writes with acks=1");
    stage_kill(s, 1);
    scene_fill(s, 1);
    stage_cut(s, 1, "24", false);
    stage_up(s, "1");
    stage_await_sets(s, "t", "12", "");
    if (run_chance(s->r, 1, 2)) {
        stage_power_cut(s, 1);
        stage_up(s, "1");
        stage_await_sets(s, "t", "12", "");
    }
    stage_stop(s, 2);
    expect_duplicate(s, offset);
    scene_audit(s, 1);
}

// ---- T11 --------------------------------------------------------------------------------------------------------------------
static int32_t coordinator(struct stage *s)
{
    struct kp_find_coordinator_request find = {.key = KP_STR_LIT("txn"), .key_type = 1};
    struct kp_find_coordinator_response m;
    return stage_ask(s, 2, KEY_FIND_COORDINATOR, 3, &find, &m) && !m.error_code ? m.node_id : -1;
}

// Its record has that offset, and its marker lies in the third segment.
static void write_transaction(struct stage *s, bool commit, uint32_t offset)
{
    struct kp_init_producer_id_request init = {.transactional_id = KP_STR_LIT("txn"),
                                               .transaction_timeout_ms = 60000,
                                               .producer_id = -1,
                                               .producer_epoch = -1};
    struct kp_init_producer_id_response id = {0};
    struct kp_end_txn_response ended;
    STAGE_AWAIT(s, stage_ask(s, coordinator(s), KEY_INIT_PRODUCER_ID, 4, &init, &id) && !id.error_code,
                "there is no producer id");
    struct kp_end_txn_request end = {init.transactional_id, id.producer_id, id.producer_epoch, commit};
    scene_fill(s, offset);
    (void)scene_put(s, &(struct batch_options){.producer_id = id.producer_id,
                                               .producer_epoch = id.producer_epoch,
                                               .leader_epoch = -1,
                                               .transactional = true});
    scene_fill(s, 6 - offset);
    STAGE_AWAIT(s, stage_ask(s, coordinator(s), KEY_END_TXN, 5, &end, &ended) && !ended.error_code,
                "the transaction does not end");
}

// The only replica's disk is replaced, while the store is away.
static void replace_disk(struct stage *s)
{
    struct access *access = &s->r->tiering->nodes[0].access;
    scene_await_trim(s, "1", 6);
    scene_audit(s, 1);
    stage_power_cut(s, 1);
    machine_new_disk(&s->c, stage_node(s, 1));
    ledger_forget(scene_ledger(s), 6);
    access->reach = REACH_FAILS;
    stage_up(s, "1");
    stage_give_up(s, 1);
    scene_elect(s, 1);
    scene_rounds(s);
    (void)scene_try_put(s, &BATCH_OPTIONS_DEFAULT, -1);
    access->reach = REACH_WELL;
    if (scene_put(s, &BATCH_OPTIONS_DEFAULT) < 6 + TIERING_GAP)
        run_fail(s->r, "a record gets an offset that a lost one may have had");
    STAGE_AWAIT(s, scene_ends(s, 1).last_stable == scene_ends(s, 1).appended_end, "a transaction stays open");
    scene_audit(s, 1);
    scene_fill(s, 6);
    scene_await_trim(s, "1", 9 + TIERING_GAP);
    scene_audit(s, 1);
}

void plot_tier_new_disk_commits(struct stage *s)
{
    scene_begin(s, "1");
    write_transaction(s, true, 5);
    replace_disk(s);
}

void plot_tier_new_disk_aborts(struct stage *s)
{
    scene_begin(s, "1");
    write_transaction(s, false, 5);
    replace_disk(s);
}

// The transaction's record has left the disk when its index is rebuilt, and the object before its marker is uploaded after that.
void plot_tier_index_rebuilt(struct stage *s)
{
    scene_begin(s, "1");
    stage_set_config(s, "t", "local.retention.bytes", "1000");
    write_transaction(s, false, 2);
    scene_await_trim(s, "1", 3);
    scene_rounds(s);
    stage_stop(s, 1);
    objects_remove(&s->r->tiering->store, scene_object(s, OBJECT_RECORDS, 1)->key);
    SL_ASSERT(!sim_disk_poke(stage_node(s, 1)->host, "/data/t-0/00000000000000000006.txnindex", 0, "rot", 3));
    stage_up(s, "1");
    stage_set_config(s, "t", "local.retention.bytes", "1");
    replace_disk(s);
}

// With tiering off both disks are replaced, and the empty replicas get in sync. The store has a mark above their end.
void plot_tier_switched_on_again(struct stage *s)
{
    struct ledger *l = scene_begin(s, "12");
    scene_fill(s, 7);
    scene_await_trim(s, "12", 6);
    stage_set_config(s, "t", "remote.log.delete.on.disable", "true");
    stage_set_config(s, "t", "remote.storage.enable", "false");
    await_rest(s);
    for (int32_t node = 1; node <= 2; node++) {
        stage_power_cut(s, node);
        machine_new_disk(&s->c, stage_node(s, node));
    }
    ledger_forget(l, 0);
    stage_up(s, "1");
    stage_give_up(s, 1);
    scene_elect(s, 1);
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    stage_set_config(s, "t", "remote.storage.enable", "true");
    scene_rounds(s);
    if (scene_ends(s, 1).high_watermark)
        run_fail(s->r, "the high watermark moves past a follower that is in sync");
}

// ---- T13 --------------------------------------------------------------------------------------------------------------------
static struct sim_host *take_backup(struct stage *s)
{
    s->c.standalone = true;
    scene_begin(s, "1");
    scene_fill(s, run_chance(s->r, 1, 2) ? 1 : 7);
    scene_rounds(s);
    stage_stop(s, 1);
    struct sim_host *backup = stage_snapshot(s, 1);
    stage_up(s, "1");
    return backup;
}

static void put_back(struct stage *s, struct sim_host *backup, int64_t end)
{
    stage_stop(s, 1);
    stage_restore(s, 1, backup);
    s->r->tiering->metadata_offset = -1;
    stage_up(s, "1");
    ledger_forget(scene_ledger(s), end);
}

// The backup's next life has the epoch, and the offsets, of the one that is lost.
void plot_tier_backup(struct stage *s)
{
    struct sim_host *backup = take_backup(s);
    int64_t end = scene_ends(s, 1).appended_end;
    scene_fill(s, 12);
    scene_await_trim(s, "1", end + 6);
    put_back(s, backup, end);
    for (int life = 0; life < 2; life++) {
        scene_fill(s, 12);
        scene_rounds(s);
        scene_audit(s, 1);
        if (!stage_metric(s, 1, METRIC_TIER_HALTED))
            run_fail(s->r, "objects of a lost history are not reported");
        restart(s, "1");
    }
}

// The same of a cluster, whose controller gives the lost run's epoch out again.
void plot_tier_cluster_backup(struct stage *s)
{
    scene_begin(s, "1");
    scene_fill(s, 7);
    scene_rounds(s);
    for (int32_t node = 1; node <= STAGE_CONTROLLER; node++)
        stage_stop(s, node);
    struct sim_host *broker = stage_snapshot(s, 1), *controller = stage_snapshot(s, STAGE_CONTROLLER);
    stage_up(s, "41");
    scene_fill(s, 12);
    scene_await_trim(s, "1", 13);
    stage_stop(s, 1);
    stage_stop(s, STAGE_CONTROLLER);
    stage_restore(s, 1, broker);
    stage_restore(s, STAGE_CONTROLLER, controller);
    s->r->tiering->metadata_offset = -1;
    stage_up(s, "41");
    ledger_forget(scene_ledger(s), 7);
    scene_rounds(s);
    for (int run = 0; run < 2; run++) {
        scene_fill(s, 12);
        scene_rounds(s);
        scene_audit(s, 1);
        if (!stage_metric(s, 1, METRIC_TIER_HALTED))
            run_fail(s->r, "objects of a lost history are not reported");
        restart(s, "1");
    }
}

// The backup has a topic whose tombstone is in the store.
void plot_tier_deleted_after_backup(struct stage *s)
{
    struct sim_host *backup = take_backup(s);
    struct ledger *l = scene_ledger(s);
    int64_t end = scene_ends(s, 1).appended_end;
    scene_delete_topic(s);
    await_rest(s);
    l->damaged = true;
    put_back(s, backup, end);
    scene_delete_records(s, end);
    l->damaged = false;
    scene_fill(s, 12);
    scene_rounds(s);
    restart(s, "1");
    scene_rounds(s);
    scene_audit(s, 1);
}

// ---- T15 --------------------------------------------------------------------------------------------------------------------
// Writes, DeleteRecords and the topic's deletion go on beside an upload that never ends.
void plot_tier_upload_hangs(struct stage *s)
{
    s->c.standalone = true;
    struct access *access = &scene_begin(s, "1")->t->nodes[0].access;
    scene_fill(s, 1);
    scene_rounds(s);
    access->reach = REACH_HANGS;
    scene_fill(s, 6);
    scene_rounds(s);
    scene_delete_records(s, 1);
    scene_fill(s, 3);
    scene_delete_topic(s);
    access->reach = REACH_WELL;
    await_rest(s);
}

// ---- T18: recalls -----------------------------------------------------------------------------------------------------------
static void begin_recall(struct stage *s, const char *replicas)
{
    scene_begin(s, replicas);
    scene_fill(s, 10);
    scene_await_trim(s, replicas, 9);
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    stage_set_config(s, "t", "remote.log.copy.disable", "true");
}

static void recall(struct stage *s, const char *node)
{
    int32_t id = *node - '0';
    stage_stop(s, id);
    if (tiering_recall(s->r->tiering, id, stage_node(s, id)->host, 10 * SEC))
        run_fail(s->r, "the recall of node %d fails", id);
    stage_up(s, node);
    stage_await_sets(s, "t", stage_partition(s, "t")->replicas_n > 1 ? "12" : "1", "");
}

static void end_recall(struct stage *s)
{
    scene_rounds(s);
    stage_set_config(s, "t", "remote.log.delete.on.disable", "true");
    stage_set_config(s, "t", "remote.storage.enable", "false");
    scene_rounds(s);
}

// Node 1 gets a new disk after its recall. In the end the store is deleted.
void plot_tier_new_disk_in_recall(struct stage *s)
{
    begin_recall(s, "12");
    recall(s, "1");
    stage_stop(s, 1);
    machine_new_disk(&s->c, stage_node(s, 1));
    stage_up(s, "1");
    stage_await_sets(s, "t", "12", "");
    recall(s, "2");
    end_recall(s);
    while (scene_object(s, OBJECT_RECORDS, 0))
        objects_remove(&s->r->tiering->store, scene_object(s, OBJECT_RECORDS, 0)->key);
    scene_audit(s, 1);
}

// Node 1, which leads, is missed. Node 2 is down for a while.
void plot_tier_half_recalled(struct stage *s)
{
    begin_recall(s, "12");
    recall(s, "2");
    end_recall(s);
    stage_stop(s, 2);
    restart(s, "1");
    scene_rounds(s);
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    recall(s, "1");
    scene_audit(s, 1);
}

// As `sluice log give-up` does.
static void give_up_old_disk(struct stage *s)
{
    static const char PATH[] = "/data/" DOUBT_FILE_NAME, TEXT[] = "1\ngive-up * * 0\n";
    struct sim_host *host = stage_node(s, 1)->host;
    stage_stop(s, 1);
    (void)sim_disk_rename(host, PATH, "/removed");
    SL_ASSERT(!sim_disk_create(host, PATH) && !sim_disk_poke(host, PATH, 0, TEXT, strlen(TEXT)));
    stage_up(s, "1");
}

// The only replica gets a new disk after its recall, and continues from the store.
void plot_tier_only_disk_in_recall(struct stage *s)
{
    begin_recall(s, "1");
    recall(s, "1");
    stage_power_cut(s, 1);
    machine_new_disk(&s->c, stage_node(s, 1));
    ledger_forget(scene_ledger(s), 9);
    stage_up(s, "1");
    give_up_old_disk(s);
    scene_elect(s, 1);
    scene_fill(s, 1);
    restart(s, "1");
    end_recall(s);
    if (scene_ends(s, 1).log_start)
        run_fail(s->r, "recalled records expire with a disk that is replaced");
    recall(s, "1");
    scene_audit(s, 1);
}

// DeleteRecords puts the log start inside a batch, which is then uploaded.
void plot_tier_recall_inside_batch(struct stage *s)
{
    scene_begin(s, "1");
    scene_delete_records(s, scene_put_pair(s) + 1);
    scene_fill(s, 9);
    scene_await_trim(s, "1", 7);
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    recall(s, "1");
    scene_audit(s, 1);
    if (stage_metric(s, 1, METRIC_SEGMENTS_DAMAGED)) // the repair would hide that from the audit
        run_fail(s->r, "a recalled segment is damaged");
}

// ---- T19: damage before an upload -------------------------------------------------------------------------------------------
static void begin_without_uploads(struct stage *s, const char *replicas)
{
    scene_begin(s, replicas);
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    stage_set_config(s, "t", "remote.log.copy.disable", "true");
}

static void poke(struct stage *s, const char *file, uint64_t pos, const char *bytes)
{
    char path[100];
    snprintf(path, sizeof(path), "/data/t-0/%s", file);
    SL_ASSERT(!sim_disk_poke(stage_node(s, 1)->host, path, pos, bytes, strlen(bytes)));
}

// Node 1 leads when the uploads begin.
static void upload_all(struct stage *s, const char *replicas)
{
    stage_up(s, "1");
    if (replicas[1]) {
        stage_await_sets(s, "t", replicas, "");
        restart(s, "2");
        stage_await_sets(s, "t", replicas, "");
    }
    stage_set_config(s, "t", "remote.log.copy.disable", "false");
    stage_set_config(s, "t", "local.retention.bytes", "1");
    scene_await_trim(s, replicas, 9);
    scene_audit(s, replicas[1] ? 2 : 1);
}

// The entry is well-formed, and names another producer. As in a log that Kafka wrote, there are no checksums.
void plot_tier_wrong_abort(struct stage *s)
{
    begin_without_uploads(s, "12");
    write_transaction(s, false, 2);
    STAGE_AWAIT(s, stage_ends(s, 1, "t").last_stable == stage_ends(s, 1, "t").appended_end,
                "the transaction gets no marker");
    scene_fill(s, 3);
    stage_stop(s, 1);
    poke(s, "00000000000000000006.txnindex", 5, "!");
    stage_remove(s, 1, "/data/t-0/" ABORTED_SUMS_FILE);
    upload_all(s, "12");
}

void plot_tier_damaged_batch(struct stage *s)
{
    begin_without_uploads(s, "12");
    scene_fill(s, 10);
    stage_stop(s, 1);
    if (run_chance(s->r, 1, 2))
        poke(s, "00000000000000000003.log", SCENE_BATCH_BYTES + 100, "rot");
    else
        poke(s, "00000000000000000003.log", SCENE_BATCH_BYTES + 7, "\3"); // its base offset
    upload_all(s, "12");
}

// The start has to read the damaged batch for its producer.
void plot_tier_damage_without_snapshots(struct stage *s)
{
    begin_without_uploads(s, "12");
    scene_fill(s, 10);
    stage_stop(s, 1);
    poke(s, "00000000000000000006.log", SCENE_BATCH_BYTES + 100, "rot");
    poke(s, "00000000000000000009.snapshot", 2, "rot");
    poke(s, "00000000000000000010.snapshot", 2, "rot");
    upload_all(s, "12");
}

void plot_tier_segment_deleted(struct stage *s)
{
    begin_without_uploads(s, "12");
    scene_fill(s, 10);
    stage_stop(s, 1);
    stage_remove(s, 1, "/data/t-0/00000000000000000003.log");
    // The sizes fit what is left, or the start would notice it before the upload does.
    char id[SL_UUID_TEXT_LEN + 1], sizes[128];
    struct sim_host *host = stage_node(s, 1)->host;
    sl_uuid_to_text(&stage_topic(s, "t")->id, id);
    snprintf(sizes, sizeof(sizes), "0\n2\n%s.bytes 0 %d\n%s.end 0 10\n", id, 7 * SCENE_BATCH_BYTES, id);
    stage_remove(s, 1, "/data/" LOG_SIZES_FILE);
    SL_ASSERT(!sim_disk_create(host, "/data/" LOG_SIZES_FILE) &&
              !sim_disk_poke(host, "/data/" LOG_SIZES_FILE, 0, sizes, strlen(sizes)));
    upload_all(s, "12");
}

// The epoch of a segment's last batch, which names its object.
void plot_tier_damaged_epoch(struct stage *s)
{
    begin_without_uploads(s, "12");
    scene_fill(s, 10);
    stage_stop(s, 1);
    poke(s, "00000000000000000003.log", 2 * SCENE_BATCH_BYTES + BATCH_LEADER_EPOCH + 1, "!");
    upload_all(s, "12");
}

// The files of the last clean shutdown know neither the local start nor the later epochs.
void plot_tier_journal_given_up(struct stage *s)
{
    s->c.standalone = true;
    struct ledger *l = scene_begin(s, "1");
    scene_fill(s, 4);
    restart(s, "1");
    for (int64_t local_start = 9; local_start <= 15; local_start += 6) {
        scene_fill(s, 6);
        scene_await_trim(s, "1", local_start);
        stage_pass(s, 3 * SEC); // the segments have it all
        stage_kill(s, 1);
        if (local_start == 9)
            stage_up(s, "1");
    }
    struct sim_host *host = stage_node(s, 1)->host;
    stage_remove(s, 1, "/data/sluice.journal.d");
    (void)sim_disk_rename(host, "/data/sluice.journal.active", "/flag");
    stage_up(s, "1");
    scene_audit(s, 1);

    // After a clean shutdown only the objects show that such a file is old.
    static const char PATH[] = "/data/t-0/leader-epoch-checkpoint", OLD[] = "0\n1\n0 0\n";
    stage_stop(s, 1);
    l->lost_epochs = true;
    SL_ASSERT(!sim_disk_rename(host, PATH, "/epochs") && !sim_disk_create(host, PATH) &&
              !sim_disk_poke(host, PATH, 0, OLD, sizeof(OLD) - 1));
    stage_up(s, "1");
    scene_audit(s, 1);
}

// No record is only remote, so the directory has Kafka's format. Nothing but the journal knew that the first segment was deleted.
void plot_tier_journal_and_file_lost(struct stage *s)
{
    struct ledger *l = scene_begin(s, "12");
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    scene_rounds(s);
    scene_fill(s, 7);
    scene_delete_records(s, 3);
    stage_pass(s, 3 * SEC);
    stage_kill(s, 1);
    stage_remove(s, 1, "/data/sluice.journal.d");
    SL_ASSERT(!sim_disk_rename(stage_node(s, 1)->host, "/data/t-0/sluice.tier", "/tier"));
    l->lost_file = true;
    stage_up(s, "1");
    stage_await_sets(s, "t", "12", "");
    scene_audit(s, 1);
}

// ---- T7: a store that refuses deletions -------------------------------------------------------------------------------------
void plot_tier_deletions_refused(struct stage *s)
{
    s->c.standalone = true;
    struct tiering *t = scene_begin(s, "1")->t;
    t->refuses_deletions = true;
    scene_fill(s, 7);
    scene_await_trim(s, "1", 6);
    scene_delete_records(s, 4);
    scene_rounds(s);
    scene_fill(s, 9);
    scene_await_trim(s, "1", 15);
    t->refuses_deletions = false;
    await_rest(s);
    scene_audit(s, 1);
}

// The leader uploads what its own disk has below the high watermark. After a crash of all nodes a follower with less could be elected.
void plot_tier_caching(struct stage *s)
{
    stage_allow_hangs(s);
    scene_begin(s, "12");
    stage_set_config(s, "t", "write.caching", "true");
    scene_fill(s, 1);
    scene_rounds(s);
    disks_hang(&s->c, stage_node(s, 2), DISK_DATA);
    if (scene_try_put(s, &BATCH_OPTIONS_DEFAULT, -1) >= 0)
        run_fail(s->r, "a record of a tiered topic is committed, and the follower's disk lacks it");
    disks_repair(&s->c, stage_node(s, 2));
    scene_fill(s, 1);
}
