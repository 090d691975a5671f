// Plots about a standalone broker whose operator removes or moves files; see stage.h. The broker has two log
// directories, and its metadata log on a third drive. The topic "t" is in the first directory.
#include "tests/sim/cluster/plots/stage.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/file_names.h"
#include "engine/log/format/textfiles.h"
#include "proto/gen/alter_replica_log_dirs_request.h"
#include "proto/gen/alter_replica_log_dirs_response.h"
#include "tests/sim/tier/scene.h"

#define METADATA_LOG  DISKS_METADATA_PATH "/" META_TOPIC_NAME "-0"
#define FIRST_SEGMENT "00000000000000000000.log"
enum { FIRST = 1, SECOND = 2 }; // as in struct machine's `unmounted`

static struct machine *begin(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.writeback.age.ms",
                                           "600000",
                                           "internal.metadata.log.segment.bytes",
                                           "1048576",
                                           "metadata.log.max.record.bytes.between.snapshots",
                                           "1000000",
                                           NULL};
    struct machine *m = stage_node(s, 1);
    s->settings = SETTINGS;
    s->c.standalone = m->metadata_drive = true;
    m->second_drive = 1;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    return m;
}

static void rename_by_hand(struct stage *s, const char *from, const char *to)
{
    struct sim_host *host = stage_node(s, 1)->host;
    STAGE_AWAIT(s, !sim_disk_busy(host), "the disk never rests");
    run_say(s->r, "%s is renamed to %s", from, to);
    SL_ASSERT(!sim_disk_rename(host, from, to));
    sim_disk_settle(host);
}

static bool serves_or_fails(void *broker)
{
    return broker_serving(broker) || broker_error(broker, NULL);
}

// Twice, because a service manager starts the broker again.
void stage_expect_refusal(struct stage *s, const char *words)
{
    for (int i = 0; i < 2; i++) {
        const char *text = "";
        stage_start(s, 1);
        sim_run(s->r->w, 10 * SEC, serves_or_fails, stage_node(s, 1)->b);
        if (broker_error(stage_node(s, 1)->b, &text) != -EUCLEAN || !strstr(text, words))
            run_fail(s->r, "the start is not refused with \"%s\": %s", words, text);
        stage_kill(s, 1);
    }
}

static void refuses_without(struct stage *s, const char *path, const char *words)
{
    rename_by_hand(s, path, "/removed");
    stage_expect_refusal(s, words);
    rename_by_hand(s, "/removed", path);
    stage_up(s, "1");
    stage_verify(s, "t");
}

// Of "t", to the second directory.
void stage_begin_move(struct stage *s)
{
    int32_t partition = 0;
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {KP_STR_LIT("t"), &partition,
                                                                                  1};
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir to = {KP_STR_LIT("/data2"), &topic, 1};
    struct kp_alter_replica_log_dirs_response response;
    SL_ASSERT(stage_ask(s, 1, KEY_ALTER_REPLICA_LOG_DIRS, 2,
                        &(struct kp_alter_replica_log_dirs_request){&to, 1}, &response));
}

// ---- partition.metadata -------------------------------------------------------------------------------------------------------
// A power failure may take a new segment, whose records are all in the journal (S9).
static void lose_power_and(struct stage *s, const char *segment)
{
    stage_power_cut(s, 1);
    (void)sim_disk_rename(stage_node(s, 1)->host, segment, "/lost");
}

// The file is removed while all of the metadata log is in the journal. Later it is empty, and then damaged.
void plot_unnamed_metadata_log(struct stage *s)
{
    static const char PATH[] = METADATA_LOG "/partition.metadata";
    struct machine *m = begin(s);
    lose_power_and(s, METADATA_LOG "/" FIRST_SEGMENT);
    for (int round = 0; round < 3; round++) {
        rename_by_hand(s, PATH, "/removed");
        SL_ASSERT(round < 1 || !sim_disk_create(m->host, PATH));
        SL_ASSERT(round < 2 || !sim_disk_poke(m->host, PATH, 0, "damage", strlen("damage")));
        stage_up(s, "1");
        stage_verify(s, "t");
        (round ? stage_kill : stage_stop)(s, 1);
    }
}

void plot_unnamed_in_journal(struct stage *s)
{
    (void)begin(s);
    lose_power_and(s, "/data/t-0/" FIRST_SEGMENT);
    refuses_without(s, "/data/t-0/partition.metadata", "partition.metadata is missing or damaged");
}

// Retention has removed all records. Only the name of an empty segment says which offsets were given out.
void plot_unnamed_after_retention(struct stage *s)
{
    struct machine *m = begin(s);
    stage_set_config(s, "t", "retention.bytes", "0");
    STAGE_AWAIT(s, sim_disk_size(m->host, "/data/t-0/" FIRST_SEGMENT) == -ENOENT, "nothing expires");
    stage_set_config(s, "t", "retention.bytes", "-1");
    s->acks_n = 0;
    stage_stop(s, 1);
    refuses_without(s, "/data/t-0/partition.metadata", "partition.metadata is missing or damaged");
    if (s->acks[0].offset != 1)
        run_fail(s->r, "the log does not continue at its end");
}

// ---- damage -------------------------------------------------------------------------------------------------------------------
void plot_standalone_without_journal(struct stage *s)
{
    (void)begin(s);
    stage_kill(s, 1);
    refuses_without(s, "/data/sluice.journal.d", "is missing after an unclean shutdown");
}

static void note_first_journal_file(void *path, const char *file, uint64_t size)
{
    if (strstr(file, "-s0-f0.journal"))
        snprintf(path, 200, "%s", file);
}

// The file is removed, emptied, or has lost all its groups. The other files of that journal were never used.
void plot_journal_file_lost(struct stage *s)
{
    static uint8_t zeros[128 << 10];
    char path[200] = "";
    s->one_reactor = true;
    struct machine *m = begin(s);
    stage_pass(s, SEC);
    stage_power_cut(s, 1);
    struct sim_host *whole = stage_snapshot(s, 1);
    sim_disk_walk(m->host, "/data/sluice.journal.d", note_first_journal_file, path);
    uint32_t how = run_below(s->r, 3);
    if (how == 0)
        rename_by_hand(s, path, "/removed");
    else
        SL_ASSERT(how == 1 ? !sim_disk_truncate(m->host, path, 0)
                           : !sim_disk_poke(m->host, path, 0, zeros, sizeof(zeros)));
    stage_expect_refusal(s, "is missing, damaged or an older copy");
    stage_restore(s, 1, whole);
    stage_up(s, "1");
    stage_verify(s, "t");
}

// ---- a directory is missing ---------------------------------------------------------------------------------------------------
// The last clean shutdown has listed an earlier topic of that name. The new one's directory was not created before a crash.
void plot_recreated_topic(struct stage *s)
{
    struct machine *m = begin(s);
    stage_stop(s, 1);
    stage_up(s, "1");
    scene_delete_topic(s);
    s->acks_n = 0;
    SL_ASSERT(stage_create_at(s, "1", "t", "1", "1"));
    stage_kill(s, 1);
    rename_by_hand(s, "/data/t-0", "/removed");
    m->unmounted = SECOND;
    stage_up(s, "1");
    stage_verify(s, "t");
}

static bool has_journal(void *host)
{
    return sim_disk_size(host, "/data/sluice.journal.active") >= 0;
}

// The start that misses a moved log ends after it has begun a journal, and before the metadata says that the log is missing.
void plot_miss_is_interrupted(struct stage *s)
{
    struct machine *m = begin(s);
    stage_stop(s, 1);
    rename_by_hand(s, "/data/t-0", "/data2/t-0");
    stage_remove(s, 1, DISKS_METADATA_PATH "/" LOG_SIZES_FILE); // as after a shutdown by Kafka
    m->unmounted = SECOND;
    m->due = 0;
    machine_tend(&s->c, m, true);
    SL_ASSERT(sim_run(s->r->w, 10 * SEC, has_journal, m->host));
    stage_kill(s, 1);
    stage_up(s, "1");
    if (stage_try_write(s, "t", -1))
        run_fail(s->r, "an empty log replaces one that is on a missing disk");
    stage_stop(s, 1);
    m->unmounted = 0;
    stage_up(s, "1");
    stage_verify(s, "t");
}

static void rename_segment(struct stage *s, int64_t base, const char *from, const char *to)
{
    static const char *const SUFFIXES[] = {"log", "index", "timeindex"};
    char old_path[128], new_path[128];
    for (size_t i = 0; i < SL_ARRAY_LEN(SUFFIXES); i++) {
        text_segment_path(old_path, sizeof(old_path), from, base, SUFFIXES[i]);
        text_segment_path(new_path, sizeof(new_path), to, base, SUFFIXES[i]);
        rename_by_hand(s, old_path, new_path);
    }
}

// Kafka and earlier releases do not note the sizes of the logs.
enum last_run { NOTES_SIZES, NOTES_SIZES_AND_COMPACTS, NOTES_NOTHING };

// A move by hand leaves one segment with its indexes behind, and the old disk is not mounted again.
static void move_all_but(struct stage *s, int64_t base, enum last_run last)
{
    struct machine *m = begin(s);
    stage_set_config(s, "t", "segment.ms", "1");
    for (int i = 0; i < 2; i++) {
        stage_pass(s, SEC);
        stage_write(s, "t");
    }
    if (last == NOTES_SIZES_AND_COMPACTS) { // the records have no keys, so the cleaner must keep off
        stage_set_config(s, "t", "min.compaction.lag.ms", "100000000000000");
        stage_set_config(s, "t", "cleanup.policy", "compact");
    }
    stage_stop(s, 1);
    if (last == NOTES_NOTHING)
        stage_remove(s, 1, DISKS_METADATA_PATH "/" LOG_SIZES_FILE);
    rename_by_hand(s, "/data/t-0", "/data2/t-0");
    rename_segment(s, base, "/data2/t-0", "/data");
    m->unmounted = FIRST;
    for (int run = 0; run < 2; run++) {
        stage_up(s, "1");
        if (stage_leader(s, "t") >= 0)
            run_fail(s->r, "a copy that lacks a segment is served");
        stage_stop(s, 1);
    }
    rename_segment(s, base, "/data", "/data2/t-0");
    stage_up(s, "1");
    if (last == NOTES_SIZES_AND_COMPACTS)
        stage_set_config(s, "t", "cleanup.policy", "delete");
    stage_verify(s, "t");
}

void plot_copy_lacks_middle(struct stage *s)
{
    move_all_but(s, 1, NOTES_NOTHING);
}

void plot_copy_lacks_end(struct stage *s)
{
    move_all_but(s, 2, NOTES_NOTHING);
}

void plot_copy_lacks_beginning(struct stage *s)
{
    move_all_but(s, 0, NOTES_SIZES);
}

void plot_compacted_copy_lacks_middle(struct stage *s)
{
    move_all_but(s, 1, NOTES_SIZES_AND_COMPACTS);
}

// ---- old contents of a directory ----------------------------------------------------------------------------------------------
// After a crash the log is moved by hand to the directory that the broker had moved it from, whose journal has it as deleted.
void plot_moved_back_by_hand(struct stage *s)
{
    struct machine *m = begin(s);
    stage_begin_move(s);
    STAGE_AWAIT(s, sim_disk_size(m->host, "/data/t-0") == -ENOENT, "the move does not end");
    stage_pass(s, SEC);
    stage_kill(s, 1);
    m->unmounted =
        FIRST; // so that journal stays, and the other one gets a checkpoint in place of its entries
    stage_up(s, "1");
    stage_kill(s, 1);
    m->unmounted = 0;
    rename_by_hand(s, "/data2/t-0", "/data/t-0");
    stage_expect_refusal(s, "move it back");
    rename_by_hand(s, "/data/t-0", "/data2/t-0");
    stage_up(s, "1");
    stage_verify(s, "t");
}

static void copy_to_second(void *from_and_to, const char *path, uint64_t size)
{
    struct sim_host **hosts = from_and_to;
    char copy[128], bytes[4096];
    snprintf(copy, sizeof(copy), "/data2%s", path + strlen("/data"));
    SL_ASSERT(sim_disk_read(hosts[0], path, 0, bytes, sizeof(bytes)) == (int64_t)size);
    SL_ASSERT(!sim_disk_create(hosts[1], copy) && (!size || !sim_disk_poke(hosts[1], copy, 0, bytes, size)));
}

// The log was copied by hand, and the original has got records since. Then its disk is missing.
void plot_outdated_copy(struct stage *s)
{
    struct machine *m = begin(s);
    stage_stop(s, 1);
    struct sim_host *backup = stage_snapshot(s, 1);
    stage_up(s, "1");
    stage_write(s, "t");
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_mkdir(m->host, "/data2/t-0"));
    sim_disk_walk(backup, "/data/t-0", copy_to_second, (struct sim_host *[]){backup, m->host});
    stage_remove(s, 1, DISKS_METADATA_PATH "/" LOG_SIZES_FILE); // so only the epoch shows it
    m->unmounted = FIRST;
    stage_up(s, "1");
    if (stage_leader(s, "t") >= 0)
        run_fail(s->r, "an outdated copy is served");
}

static bool is_set_aside(void *host)
{
    return sim_disk_size(host, "/data/t-0") == -ENOENT;
}

// A crash has left a new partition's directory empty. The second disk has that of a deleted namesake, and fails as it is renamed.
void plot_stray_on_failing_disk(struct stage *s)
{
    static const char PATH[] = "/data2/t-0/partition.metadata",
                      OTHER[] = "version: 0\ntopic_id: AAAAAAAAAAEAAAAAAAAABw";
    struct machine *m = begin(s);
    scene_delete_topic(s);
    s->acks_n = 0;
    SL_ASSERT(stage_create_at(s, "1", "t", "1", "1"));
    stage_kill(s, 1);
    rename_by_hand(s, "/data/t-0", "/removed");
    SL_ASSERT(!sim_disk_mkdir(m->host, "/data/t-0") && !sim_disk_mkdir(m->host, "/data2/t-0"));
    SL_ASSERT(!sim_disk_create(m->host, PATH) && !sim_disk_poke(m->host, PATH, 0, OTHER, strlen(OTHER)));
    m->due = 0;
    machine_tend(&s->c, m, true);
    SL_ASSERT(sim_run(s->r->w, 10 * SEC, is_set_aside, m->host));
    m->ails = m->ailed = true;
    sim_disk_break_drive(m->host, STAGE_SECOND_DRIVE, true);
    stage_up(s, "1");
    stage_verify(s, "t");
}

// ---- a move waits for the metadata log ----------------------------------------------------------------------------------------
static void move_until_assignment(struct stage *s, struct machine *m)
{
    disks_freeze(&s->c, m, DISK_METADATA, true);
    stage_begin_move(s);
    STAGE_AWAIT(s, sim_disk_size(m->host, "/data2/t-0") >= 0, "the copy never gets the partition's name");
}

// The metadata log could be in the same directory, and wait for room in its journal. So checkpoints must go on.
void plot_checkpoint_beside_move(struct stage *s)
{
    s->one_reactor = true;
    struct machine *m = begin(s);
    stage_create(s, "u", "1", "1");
    stage_create(s, "v", "1", "1");
    SL_ASSERT(sim_disk_size(m->host, "/data/v-0") >= 0);
    move_until_assignment(s, m);
    uint64_t before = stage_metric(s, 1, METRIC_CHECKPOINTS), until = sim_now_ns(s->r->w) + SEC;
    while (stage_metric(s, 1, METRIC_CHECKPOINTS) == before)
        if (!stage_try_write(s, "v", 1) || sim_now_ns(s->r->w) > until)
            run_fail(s->r, "no checkpoint ends while a move waits for the metadata log");
    disks_repair(&s->c, m);
    stage_verify(s, "t");
}

// Both directories have the partition.
void plot_crash_in_move(struct stage *s)
{
    struct machine *m = begin(s);
    move_until_assignment(s, m);
    stage_pass(s, 100 * MS);
    stage_power_cut(s, 1);
    disks_repair(&s->c, m);
    stage_up(s, "1");
    stage_verify(s, "t");
}

static bool has_second_copy(void *host)
{
    return sim_disk_size(host, "/data2/t-0") >= 0;
}

// The partition is empty. A run without its directory leaves doubt whether it was moved by hand.
void plot_unnamed_in_move(struct stage *s)
{
    struct machine *m = begin(s);
    scene_delete_topic(s);
    s->acks_n = 0;
    SL_ASSERT(stage_create_at(s, "1", "t", "1", "1"));
    stage_pass(s, SEC);
    stage_begin_move(s);
    SL_ASSERT(sim_run(s->r->w, 10 * SEC, has_second_copy, m->host));
    stage_kill(s, 1);
    m->unmounted = FIRST;
    stage_up(s, "1");
    stage_stop(s, 1);
    m->unmounted = 0;
    refuses_without(s, "/data/t-0/partition.metadata", "partition.metadata is missing or damaged");
}

// Records that wait in memory for flush.ms must not hold the move up.
void plot_move_of_deferred_records(struct stage *s)
{
    struct machine *m = begin(s);
    stage_set_config(s, "t", "write.caching", "true");
    stage_set_config(s, "t", "flush.ms", "600000");
    stage_pass(s, SEC);
    stage_write(s, "t");
    stage_begin_move(s);
    stage_pass(s, CACHE_RING_FILE_MS / 2 * MS); // a new file of the ring would flush them
    if (sim_disk_size(m->host, "/data/t-0") != -ENOENT)
        run_fail(s->r, "the move does not end");
    stage_verify(s, "t");
}

// The files of a finished segment are copied beforehand, and the others during the switch.
void plot_move_of_unreadable_files(struct stage *s)
{
    static const char *const FILES[] = {
        "/data/t-0/00000000000000000000.index", "/data/t-0/00000000000000000013.timeindex",
        "/data/t-0/00000000000000000013.snapshot", "/data/t-0/00000000000000000026.index",
        "/data/t-0/leader-epoch-checkpoint"};
    struct machine *m = begin(s);
    stage_set_config(s, "t", "index.interval.bytes", "100");
    stage_set_config(s, "t", "segment.bytes", "1024");
    for (int i = 0; i < 32; i++)
        stage_write(s, "t");
    stage_stop(s, 1);
    stage_up(s, "1");
    for (size_t i = 0; i < SL_ARRAY_LEN(FILES); i++)
        SL_ASSERT(!sim_disk_break(m->host, FILES[i], 0));
    stage_begin_move(s);
    stage_pass(s, 15 * SEC); // each failed read is retried for some seconds
    STAGE_AWAIT(s, sim_disk_size(m->host, "/data/t-0") == -ENOENT, "the move does not end");
    if (!stage_metric(s, 1, METRIC_SCRUB_FOUND_AUXILIARY))
        run_fail(s->r, "the unreadable files are not reported");
    stage_verify(s, "t");
    stage_power_cut(s, 1);
    stage_up(s, "1");
    stage_verify(s, "t");
}
