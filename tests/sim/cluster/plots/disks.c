// Plots about which copy is the replica; see stage.h. Node 1 has two log directories, and its metadata log on a third drive.
#include "tests/sim/cluster/plots/stage.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "proto/gen/alter_replica_log_dirs_request.h"
#include "proto/gen/alter_replica_log_dirs_response.h"
#include "proto/gen/assign_replicas_to_dirs_request.h"
#include "proto/gen/assign_replicas_to_dirs_response.h"

enum { FIRST = 1, SECOND = 2 }; // as in struct machine's `unmounted`

// Creates "t" with min.insync.replicas=2. Node 1 has it in its first directory.
static struct machine *begin(struct stage *s, const char *nodes, const char *replicas)
{
    struct machine *m = stage_node(s, 1);
    m->second_drive = 1;
    m->metadata_drive = true;
    stage_up(s, nodes);
    stage_create(s, "t", replicas, "2");
    SL_ASSERT(sim_disk_size(m->host, "/data/t-0") != -ENOENT);
    return m;
}

static void restart_without(struct stage *s, struct machine *m, uint32_t dirs)
{
    stage_stop(s, m->id);
    m->unmounted = dirs;
    stage_up(s, "1");
}

// Node 1 is the first to return, and must not lead.
static void return_in_turn(struct stage *s)
{
    stage_up(s, "1");
    stage_pass(s, SEC);
    stage_up(s, "2");
    stage_verify(s, "t");
}

// Node 1 catches up on another disk. The old one is back when all have stopped.
void plot_returning_disk(struct stage *s)
{
    struct machine *m = begin(s, "412", "21");
    restart_without(s, m, FIRST);
    stage_await_sets(s, "t", "12", "");
    stage_write(s, "t");
    stage_stop(s, 2);
    restart_without(s, m, SECOND);
    return_in_turn(s);
}

// The directory of a partition is removed under its leader, which notices at the next roll.
void plot_leader_cannot_roll(struct stage *s)
{
    struct machine *m = begin(s, "412", "12");
    stage_set_min_isr(s, "t", "1");
    stage_set_config(s, "t", "internal.segment.bytes", "1024");
    stage_pass(s, SEC);
    STAGE_AWAIT(s, !sim_disk_busy(m->host), "the disk never rests");
    SL_ASSERT(!sim_disk_rename(m->host, "/data/t-0", "/removed"));
    for (int i = 0; i < 20; i++)
        stage_write(s, "t");
    if (stage_leader(s, "t") != 2)
        run_fail(s->r, "the leader has not rolled");
    stage_verify(s, "t");
}

void plot_only_replica_away(struct stage *s)
{
    struct machine *m = begin(s, "41", "1");
    restart_without(s, m, FIRST);
    stage_pass(s, SEC);
    // What a crash leaves of a replica's creation must go: Kafka would refuse the two directories.
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_mkdir(m->host, "/data2/t-0") &&
              !sim_disk_create(m->host, "/data2/t-0/partition.metadata.tmp"));
    m->unmounted = 0;
    stage_up(s, "1");
    stage_verify(s, "t");
    if (sim_disk_size(m->host, "/data2/t-0") != -ENOENT)
        run_fail(s->r, "an unfinished directory stays beside the replica");
}

// The log is moved by hand, to the disk that the next start lacks.
void plot_moved_to_missing_disk(struct stage *s)
{
    struct machine *m = begin(s, "41", "1");
    stage_stop(s, 1);
    SL_ASSERT(sim_disk_rename(m->host, "/data/t-0", "/data2/t-0") == 0);
    m->unmounted = SECOND;
    stage_up(s, "1");
    stage_pass(s, SEC);
    restart_without(s, m, 0);
    stage_verify(s, "t");
}

// It looks the same to node 1, but its log was removed. The other disk does not bring it back.
void plot_removed_beside_missing_disk(struct stage *s)
{
    struct machine *m = begin(s, "412", "12");
    stage_stop(s, 2);
    stage_stop(s, 1);
    stage_remove(s, 1, "/data/t-0");
    m->unmounted = SECOND;
    stage_up(s, "1");
    restart_without(s, m, 0);
    return_in_turn(s);
}

struct restoring {
    struct sim_host *from, *to;
};

static void restore_file(void *arg, const char *path, uint64_t size)
{
    const struct restoring *x = arg;
    char dir[256];
    uint8_t *bytes = must_calloc(1, size + 1);
    snprintf(dir, sizeof(dir), "%.*s", (int)(strrchr(path, '/') - path), path);
    (void)sim_disk_mkdir(x->to, dir);
    SL_ASSERT(sim_disk_read(x->from, path, 0, bytes, size) >= 0 && !sim_disk_create(x->to, path));
    SL_ASSERT(!size || !sim_disk_poke(x->to, path, 0, bytes, size));
    free(bytes);
}

// One disk of node 1 is replaced by a snapshot from an earlier run, while both replicas are down and eligible.
void plot_older_snapshot(struct stage *s)
{
    struct machine *m = begin(s, "412", "12");
    struct restoring x = {.from = stage_snapshot(s, 1), .to = m->host};
    stage_kill(s, 1);
    stage_up(s, "1");
    stage_write(s, "t");
    stage_stop(s, 2);
    stage_kill(s, 1);
    stage_await_sets(s, "t", "", "12");
    stage_remove(s, 1, "/data");
    SL_ASSERT(!sim_disk_mkdir(m->host, "/data"));
    sim_disk_walk(x.from, "/data", restore_file, &x);
    sim_disk_settle(m->host);
    return_in_turn(s);
}

// Both replicas are down and eligible. Node 1 has the last record in its journal alone, and loses that.
static void lose_journal(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.writeback.age.ms", "600000", NULL};
    s->settings = SETTINGS;
    (void)begin(s, "412", "12");
    stage_write(s, "t");
    stage_stop(s, 2);
    stage_kill(s, 1);
    stage_await_sets(s, "t", "", "12");
    stage_remove(s, 1, "/data/sluice.journal.d");
}

void plot_removed_journal(struct stage *s)
{
    lose_journal(s);
    return_in_turn(s);
}

// Both nodes stop with three segments, of one record each.
static struct machine *stop_with_segments(struct stage *s)
{
    struct machine *m = begin(s, "412", "12");
    stage_set_config(s, "t", "segment.ms", "1");
    for (int i = 0; i < 2; i++) {
        stage_pass(s, SEC);
        stage_write(s, "t");
    }
    stage_stop(s, 2);
    stage_stop(s, 1);
    return m;
}

static void remove_segment(struct stage *s, const char *dir, int base)
{
    static const char *const SUFFIXES[] = {"log", "index", "timeindex"};
    char path[128];
    for (size_t i = 0; i < SL_ARRAY_LEN(SUFFIXES); i++) {
        snprintf(path, sizeof(path), "%s/t-0/%020d.%s", dir, base, SUFFIXES[i]);
        stage_remove(s, 1, path);
    }
}

static void empty_segment_without_journal(struct stage *s, struct machine *m)
{
    stage_remove(s, 1, "/data/.kafka_cleanshutdown");
    stage_remove(s, 1, "/data/recovery-point-offset-checkpoint");
    stage_remove(s, 1, DISKS_METADATA_PATH "/sluice.sizes");
    remove_segment(s, "/data", 1);
    SL_ASSERT(!sim_disk_create(m->host, "/data/t-0/00000000000000000001.log") &&
              !sim_disk_create(m->host, "/data/sluice.journal.active"));
}

// Compaction has emptied two finished segments. A start that completes a swap removes the indexes, and a crash may lose snapshots.
static void start_after_compaction(struct stage *s, bool journal_removed)
{
    struct machine *m = stop_with_segments(s);
    empty_segment_without_journal(s, m);
    remove_segment(s, "/data", 0);
    SL_ASSERT(!sim_disk_create(m->host, "/data/t-0/00000000000000000000.log"));
    if (journal_removed) {
        stage_remove(s, 1, "/data/t-0/00000000000000000002.snapshot");
        stage_remove(s, 1, "/data/t-0/00000000000000000003.snapshot");
    } else {
        stage_remove(s, 1, "/data/sluice.journal.active");
    }
    stage_up(s, "1");
    if (stage_ends(s, 1, "t").appended_end != 3)
        run_fail(s->r, "the synced segments after a compacted one are removed");
}

void plot_removed_journal_after_compaction(struct stage *s)
{
    start_after_compaction(s, true);
}

void plot_kafka_crashed_after_compaction(struct stage *s)
{
    start_after_compaction(s, false);
}

// The topic allows unclean elections, so node 1 leads without its last segment, and stays eligible. Then node 2 leads with all records.
void plot_short_leader_follows(struct stage *s)
{
    sl_canary_old_controller = true; // it keeps both in the ELR
    (void)stop_with_segments(s);
    stage_up(s, "12");
    stage_await_sets(s, "t", "12", "");
    stage_set_config(s, "t", "unclean.leader.election.enable", "true");
    stage_pass(s, SEC);
    stage_stop(s, 2);
    stage_stop(s, 1);
    remove_segment(s, "/data", 2);
    stage_remove(s, 1, "/data/t-0/00000000000000000003.snapshot"); // or the log would keep its end
    stage_up(s, "1");
    stage_await_sets(s, "t", "1", "2");
    stage_stop(s, 1);
    stage_cut(s, 1, "2", true);
    stage_up(s, "2");
    stage_up(s, "1");
    int64_t epoch = meta_find_broker(stage_image(s), 1)->epoch;
    stage_cut(s, 1, "2", false);
    stage_await_sets(s, "t", "12", "");
    if (meta_find_broker(stage_image(s), 1)->epoch != epoch)
        run_fail(s->r, "node 1 registers again, though its disk did not go back");
}

// After a crash a closed segment is gone or has lost its batch, also where that looks like the work of compaction.
void plot_segment_lost_in_crash(struct stage *s)
{
    struct machine *m = stop_with_segments(s);
    stage_up(s, "12");
    stage_await_sets(s, "t", "12", "");
    if (run_chance(s->r, 1, 2)) {
        stage_set_config(s, "t", "min.compaction.lag.ms", "100000000000000"); // the records have no keys
        stage_set_config(s, "t", "cleanup.policy", "compact");
    }
    stage_stop(s, 2);
    stage_power_cut(s, 1);
    stage_await_sets(s, "t", "", "12");
    uint32_t how = run_below(s->r, 3);
    if (how)
        SL_ASSERT(!sim_disk_truncate(m->host, "/data/t-0/00000000000000000001.log", how == 1 ? 0 : 30));
    else
        remove_segment(s, "/data", 1);
    stage_up(s, "1");
    for (int i = 0; i < 50; i++) {
        stage_pass(s, 40 * MS);
        if (stage_partition(s, "t")->leader == 1)
            run_fail(s->r, "a replica that lacks a segment is elected");
    }
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    STAGE_AWAIT(s, stage_serves_all(s, 1, "t"), "node 1 is in sync with a hole");
}

// Kafka has compacted the log since Sluice noted its size.
void plot_compacted_by_kafka(struct stage *s)
{
    static const char PATH[] = "/data/cleaner-offset-checkpoint", TEXT[] = "0\n1\nt 0 2\n";
    struct machine *m = stop_with_segments(s);
    remove_segment(s, "/data", 1);
    (void)sim_disk_create(m->host, PATH);
    SL_ASSERT(!sim_disk_poke(m->host, PATH, 0, TEXT, sizeof(TEXT) - 1));
    stage_up(s, "1");
    STAGE_AWAIT(s, stage_partition(s, "t")->leader == 1, "a compacted log counts as a partial copy");
}

// The journal is removed, and the power cut has left the second of three segments empty.
void plot_removed_journal_leaves_hole(struct stage *s)
{
    struct machine *m = stop_with_segments(s);
    empty_segment_without_journal(s, m);
    stage_remove(s, 1, "/data/t-0/00000000000000000002.snapshot"); // written once the segment is finished
    stage_remove(s, 1, "/data/t-0/00000000000000000003.snapshot");
    return_in_turn(s);
    stage_await_sets(s, "t", "12", "");
    stage_compare(s, "t", 1, 2);
}

// The same with a producer snapshot after the hole, in a topic where it looks like the work of compaction.
void plot_removed_journal_hides_hole(struct stage *s)
{
    struct machine *m = stop_with_segments(s);
    stage_up(s, "12");
    stage_await_sets(s, "t", "12", "");
    stage_set_config(s, "t", "min.compaction.lag.ms", "100000000000000"); // the records have no keys
    stage_set_config(s, "t", "cleanup.policy", "compact");
    stage_stop(s, 2);
    stage_stop(s, 1);
    empty_segment_without_journal(s, m);
    stage_up(s, "1");
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    STAGE_AWAIT(s, stage_serves_all(s, 1, "t"), "node 1 is in sync with a hole");
}

// The start that notices the loss ends before it reaches the controller.
void plot_loss_unreported(struct stage *s)
{
    lose_journal(s);
    stage_cut(s, 1, "4", true);
    stage_start(s, 1);
    stage_kill(s, 1);
    stage_cut(s, 1, "4", false);
    return_in_turn(s);
}

// The heartbeat that would unfence node 1 overtakes its report.
void plot_report_is_late(struct stage *s)
{
    lose_journal(s);
    sim_hold_request(s->r->w, SIM_PLACES, SIM_PLACES, KEY_ASSIGN_REPLICAS_TO_DIRS);
    stage_start(s, 1);
    for (int i = 0; i < 100; i++) {
        stage_pass(s, 40 * MS);
        if (stage_partition(s, "t")->leader == 1)
            run_fail(s->r, "a replica that lacks records is elected");
    }
    sim_release_requests(s->r->w);
    return_in_turn(s);
}

static bool first_is_lost(struct stage *s)
{
    return meta_dir_is_lost(&stage_partition(s, "t")->directories[0]);
}

// Node 1 gives its copy up, and stays eligible with an empty log. When node 2 is elected first, that must not pass for a disk that was
// rolled back, which would cost node 1 all its replicas.
static void given_up_is_beaten(struct stage *s, const char *still_unclean)
{
    sl_canary_old_controller = true;
    struct machine *m = begin(s, "4123", "12");
    stage_create(s, "u", "31", "2"); // node 1 stays fenced for a moment, to ask that leader
    stage_write(s, "t");
    stage_pass(s, SEC);
    stage_stop(s, 2);
    stage_stop(s, 1);
    stage_set_config(s, "t", "unclean.leader.election.enable", "true");
    m->unmounted = FIRST;
    stage_start(s, 1);
    STAGE_AWAIT(s, first_is_lost(s), "node 1 does not report its loss");
    STAGE_AWAIT(s, !first_is_lost(s), "node 1 does not give its copy up");
    int64_t epoch = meta_find_broker(stage_image(s), 1)->epoch;
    stage_set_config(s, "t", "unclean.leader.election.enable", still_unclean);
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    if (meta_find_broker(stage_image(s), 1)->epoch != epoch)
        run_fail(s->r, "node 1 registers anew, though its disk did not go back");
    stage_verify(s, "t");
}

void plot_given_up_is_beaten(struct stage *s)
{
    given_up_is_beaten(s, "true");
}

// Without unclean elections an empty log is no excuse, so node 1 has to report its loss again.
void plot_given_up_is_beaten_cleanly(struct stage *s)
{
    given_up_is_beaten(s, "false");
}

// The second stray copy of a partition must not get the name of the first.
void plot_stray_twice(struct stage *s)
{
    struct machine *m = begin(s, "412", "21");
    for (int round = 0; round < 3; round++) {
        restart_without(s, m, round % 2 ? SECOND : FIRST);
        stage_await_sets(s, "t", "12", "");
        restart_without(s, m, 0);
        stage_await_sets(s, "t", "12", "");
    }
    if (sim_disk_size(m->host, "/data/t-0") != -ENOENT)
        run_fail(s->r, "a copy that is not the replica keeps its name");
    stage_verify(s, "t");
}

// The controller keeps a LOST replica eligible, as Kafka's does. With two replicas only catching up ends that.
void plot_lost_stays_eligible(struct stage *s)
{
    sl_canary_old_controller = true;
    lose_journal(s);
    return_in_turn(s);
    stage_pass(s, SEC); // node 1 learns the high watermark, which it cannot advance alone
    stage_stop(s, 2);
    stage_verify_reads(s, "t");
}

// The operator gives node 1's records up while node 2, which has them all, is only down. That alone elects nobody.
void plot_given_up_too_soon(struct stage *s)
{
    lose_journal(s);
    stage_up(s, "1");
    stage_give_up(s, 1);
    return_in_turn(s);
}

// An assignment that the run before the loss has sent arrives after the report, at a controller that keeps a LOST replica eligible.
void plot_late_assignment(struct stage *s)
{
    sl_canary_old_controller = true;
    lose_journal(s);
    struct kp_assign_replicas_to_dirs_request_partition_data part = {0};
    struct kp_assign_replicas_to_dirs_request_topic_data topic = {
        .topic_id = stage_topic(s, "t")->id, .partitions = &part, .partitions_n = 1};
    struct kp_assign_replicas_to_dirs_request_directory_data dir = {
        .id = stage_partition(s, "t")->directories[0], .topics = &topic, .topics_n = 1};
    const struct kp_assign_replicas_to_dirs_request late = {.broker_id = 1,
                                                            .broker_epoch =
                                                                meta_find_broker(stage_image(s), 1)->epoch,
                                                            .directories = &dir,
                                                            .directories_n = 1};
    struct kp_assign_replicas_to_dirs_response response;
    stage_up(s, "1");
    SL_ASSERT(stage_ask(s, STAGE_CONTROLLER, KEY_ASSIGN_REPLICAS_TO_DIRS, 0, &late, &response));
    return_in_turn(s);
}

// The target fails while a move waits for the controller, so its copy stays there. The assignment arrives when node 1 is down.
static void undo_move(struct stage *s, uint64_t metadata_write_ns)
{
    struct machine *m = begin(s, "41", "1");
    const struct sl_uuid source = stage_partition(s, "t")->directories[0];
    int32_t partition = 0;
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {KP_STR_LIT("t"), &partition,
                                                                                  1};
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir to = {KP_STR_LIT("/data2"), &topic, 1};
    struct kp_alter_replica_log_dirs_response response;
    sim_hold_request(s->r->w, SIM_PLACES, SIM_PLACES, KEY_ASSIGN_REPLICAS_TO_DIRS);
    SL_ASSERT(stage_ask(s, 1, KEY_ALTER_REPLICA_LOG_DIRS, 2,
                        &(struct kp_alter_replica_log_dirs_request){&to, 1}, &response));
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "the move does not ask the controller");
    disks_slow(&s->c, m, DISK_METADATA, metadata_write_ns);
    sim_disk_break_drive(m->host, 2, true);
    stage_write(s, "t");
    stage_kill(s, 1);
    disks_slow(&s->c, m, DISK_METADATA, 0);
    sim_release_requests(s->r->w);
    STAGE_AWAIT(s, !sl_uuid_eq(&stage_partition(s, "t")->directories[0], &source),
                "the assignment does not arrive");
    sim_disk_break_drive(m->host, 2, false);
    stage_up(s, "1");
    stage_verify(s, "t");
}

void plot_undone_move(struct stage *s)
{
    undo_move(s, 0);
}

// The record could be acknowledged long before sluice.doubt is durable.
void plot_undo_is_slow(struct stage *s)
{
    undo_move(s, 200 * MS);
}

// All disks of node 1 go back to before its last reboot, while both replicas are down and eligible.
void plot_snapshot_of_earlier_run(struct stage *s)
{
    (void)begin(s, "412", "12");
    struct sim_host *before = stage_snapshot(s, 1);
    stage_spoil_progress(before, DISKS_METADATA_PATH);
    stage_power_cut(s, 1);
    stage_up(s, "1");
    stage_await_sets(s, "t", "12", "");
    stage_write(s, "t");
    stage_stop(s, 2);
    stage_kill(s, 1);
    stage_await_sets(s, "t", "", "12");
    stage_restore(s, 1, before);
    return_in_turn(s);
}

// Both replicas are down and eligible, and node 1 has lost its partition.metadata.
void plot_unnamed_replica(struct stage *s)
{
    (void)begin(s, "412", "12");
    for (int round = 0; round < 2; round++) {
        stage_await_sets(s, "t", "12", "");
        stage_stop(s, 2);
        (round ? stage_stop : stage_power_cut)(s, 1);
        stage_await_sets(s, "t", "", "12");
        stage_remove(s, 1, "/data/t-0/partition.metadata");
        return_in_turn(s);
    }
}

static void end_somehow(struct stage *s)
{
    (run_chance(s->r, 1, 2) ? stage_stop : stage_power_cut)(s, 1);
}

void plot_unnamed_only_replica(struct stage *s)
{
    static const char PATH[] = "/data/t-0/partition.metadata";
    struct machine *m = begin(s, "41", "1");
    for (int round = 0; round < 3; round++) {
        end_somehow(s);
        SL_ASSERT(
            !sim_disk_poke(m->host, PATH, strlen("version: 0\ntopic_id: ") + run_below(s->r, 16), "bad", 3));
        stage_up(s, "1");
        stage_verify(s, "t");
    }
}

// The operator does what a refused start suggests, although there is no other replica. Later starts are cut short.
void plot_only_copy_set_aside(struct stage *s)
{
    struct machine *m = begin(s, "41", "1");
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_rename(m->host, "/data/t-0", "/data/t-0.1-stray"));
    for (int round = 0; round < 3; round++) {
        stage_start(s, 1);
        stage_pass(s, run_below(s->r, 300) * MS);
        stage_power_cut(s, 1);
    }
    stage_up(s, "1");
    stage_pass(s, SEC);
    if (stage_partition(s, "t")->leader == 1 || stage_metric(s, 1, METRIC_STRAY_LOGS) != 1)
        run_fail(s->r, "the only copy is set aside, but the partition has a leader or the metric is wrong");
    end_somehow(s);
    SL_ASSERT(!sim_disk_rename(m->host, "/data/t-0.1-stray", "/data/t-0"));
    stage_up(s, "1");
    stage_verify(s, "t");
}

// The log counts as once compacted, and node 1 restarts while no other replica can supply its lost segment.
void plot_loss_outlives_restarts(struct stage *s)
{
    static const char PATH[] = "/data/cleaner-offset-checkpoint", TEXT[] = "0\n1\nt 0 1\n";
    struct machine *m = stop_with_segments(s);
    (void)sim_disk_create(m->host, PATH);
    SL_ASSERT(!sim_disk_poke(m->host, PATH, 0, TEXT, sizeof(TEXT) - 1));
    stage_up(s, "12");
    stage_await_sets(s, "t", "12", "");
    stage_stop(s, 2);
    end_somehow(s);
    remove_segment(s, "/data", 1);
    for (int round = 0; round < 3; round++) {
        stage_up(s, "1");
        end_somehow(s);
    }
    return_in_turn(s);
    STAGE_AWAIT(s, stage_serves_all(s, 1, "t"), "node 1 has forgotten its loss");
}

static void partial_copy_returns_first(struct stage *s, struct machine *m)
{
    stage_up(s, "1");
    if (run_chance(s->r, 1, 2))
        restart_without(s, m, 0);
    stage_pass(s, SEC);
    if (stage_partition(s, "t")->leader == 1)
        run_fail(s->r, "a partial copy leads, although a whole one is eligible");
    return_in_turn(s);
    stage_await_sets(s, "t", "12", "");
    stage_compare(s, "t", 1, 2);
    stage_stop(s, 2);
    stage_up(s, "2");
    stage_verify(s, "t");
}

// A move by hand leaves node 1's first segment behind, and maybe its last. Following does not bring the first back, and as the leader
// node 1 would expire it.
void plot_partial_copy_on_node(struct stage *s)
{
    struct machine *m = stop_with_segments(s);
    SL_ASSERT(!sim_disk_rename(m->host, "/data/t-0", "/data2/t-0"));
    for (int base = run_chance(s->r, 1, 2) ? 2 : 0; base >= 0; base -= 2)
        remove_segment(s, "/data2", base);
    partial_copy_returns_first(s, m);
}

// The whole log directory of node 1 is copied to a new disk, without one segment. Its directory.id stays the same.
void plot_partial_copy_of_disk(struct stage *s)
{
    struct machine *m = stop_with_segments(s);
    remove_segment(s, "/data", 1);
    partial_copy_returns_first(s, m);
}

// Node 1 lacks its first segment, and node 2 the last record. Node 1 has to lead before it can be repaired.
void plot_last_leader_lacks_front(struct stage *s)
{
    (void)stop_with_segments(s);
    stage_up(s, "1");
    stage_set_min_isr(s, "t", "1");
    stage_write(s, "t");
    stage_stop(s, 1);
    stage_up(s, "1");
    (run_chance(s->r, 1, 2) ? stage_stop : stage_power_cut)(s, 1);
    remove_segment(s, "/data", 0);
    stage_up(s, "1");
    stage_write(s, "t");
    stage_power_cut(s, 1);
    stage_up(s, "1");
    stage_write(s, "t");
    stage_stop(s, 1); // with a gap that awaits its repair
    stage_up(s, "12");
    STAGE_AWAIT(s, stage_serves_all(s, 1, "t") && stage_serves_all(s, 2, "t"), "the first segment is lost");
}

// Without the ELR a broker-wide loss leaves no sign that node 1 has led, except that node 2 is only being added.
void plot_original_away_while_adding(struct stage *s)
{
    stage_format_without_elr(s);
    struct machine *m = begin(s, "412", "1");
    stage_cut(s, 1, "2", true);
    stage_move(s, "t", "12");
    stage_kill(s, 1);
    stage_remove(s, 1, DISKS_METADATA_PATH "/sluice.incarnation");
    stage_cut(s, 1, "2", false);
    m->unmounted = FIRST;
    stage_up(s, "1");
    stage_pass(s, 2 * MS * STAGE_SESSION_MS);
    restart_without(s, m, 0);
    stage_await_sets(s, "t", "12", "");
    stage_verify(s, "t");
}

// Node 1 is eligible and knows that it is short, first before the metadata does and then as LOST. Node 2's high watermark must not
// pass for the sign of a disk that was rolled back, which would cost node 1 all its replicas.
void plot_short_replica_is_no_rollback(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.writeback.age.ms", "600000", NULL};
    sl_canary_old_controller = true;
    s->settings = SETTINGS;
    (void)begin(s, "412", "21");
    stage_write(s, "t");
    stage_kill(s, 1);
    stage_await_sets(s, "t", "2", "1");
    stage_remove(s, 1, "/data/sluice.journal.d");
    int64_t epoch = meta_find_broker(stage_image(s), 1)->epoch;
    sim_hold_request(s->r->w, SIM_PLACES, SIM_PLACES, KEY_ASSIGN_REPLICAS_TO_DIRS);
    stage_start(s, 1);
    STAGE_AWAIT(s, meta_find_broker(stage_image(s), 1)->epoch != epoch, "node 1 does not register");
    epoch = meta_find_broker(stage_image(s), 1)->epoch;
    stage_pass(s, SEC);
    sim_release_requests(s->r->w);
    stage_await_sets(s, "t", "12", "");
    if (meta_find_broker(stage_image(s), 1)->epoch != epoch)
        run_fail(s->r, "node 1 registers anew, though its disk did not go back");
    stage_verify(s, "t");
}

// Node 1 crashes before the metadata has the new replica's directory, and starts once without that directory.
void plot_directory_not_named_yet(struct stage *s)
{
    struct machine *m = begin(s, "41", "1");
    sim_hold_request(s->r->w, SIM_PLACES, SIM_PLACES, KEY_ASSIGN_REPLICAS_TO_DIRS);
    SL_ASSERT(stage_create_at(s, "1", "new", "1", "1"));
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 1 does not name the directory");
    (void)stage_try_write(s, "new", -1);
    stage_kill(s, 1);
    m->unmounted = SECOND;
    stage_up(s, "1");
    stage_pass(s, SEC);
    restart_without(s, m, 0);
    stage_verify(s, "new");
}

// Kafka does not read sluice.doubt. If it took the directory over now, only the broker epoch would keep it out of the ELR.
void plot_stop_in_doubt(struct stage *s)
{
    char text[128] = "";
    sl_canary_old_controller = true;
    lose_journal(s);
    stage_up(s, "1");
    stage_stop(s, 1);
    (void)sim_disk_read(stage_node(s, 1)->host, "/data/.kafka_cleanshutdown", 0, text, sizeof(text) - 1);
    if (*text && !strstr(text, "-1"))
        run_fail(s->r, "a broker with a short replica leaves the record of a clean shutdown: %s", text);
    return_in_turn(s);
}
