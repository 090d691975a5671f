// Plots about a standalone broker with damaged metadata files; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include <stdio.h>

#include "engine/base/file_names.h"
#include "engine/base/text.h"
#include "tests/sim/dir_mistakes.h"
#include "tests/sim/metadata_loss.h"

#define METADATA_LOG DISKS_METADATA_PATH "/" META_TOPIC_NAME "-0"
#define SEGMENT      METADATA_LOG "/00000000000000000000.log"
#define SIZES        DISKS_METADATA_PATH "/" LOG_SIZES_FILE
#define LOST         "has lost committed metadata"

#define SETTINGS(snapshot_bytes, ...)                                                                        \
    {                                                                                                        \
        "internal.metadata.log.segment.bytes", "1048576", "metadata.max.retention.bytes", "-1",              \
            "metadata.log.max.record.bytes.between.snapshots", snapshot_bytes, __VA_ARGS__                   \
    }
static const char *const NO_SNAPSHOTS[] = SETTINGS("1000000", NULL);
static const char *const SNAPSHOTS[] = SETTINGS("1", NULL);
static const char *const SCRUBBED[] = SETTINGS("1000000", "sluice.scrub.interval.ms", "2000", NULL);

static struct sim_host *begin(struct stage *s, const char *const *settings)
{
    struct machine *m = stage_node(s, 1);
    s->settings = settings;
    s->c.standalone = m->metadata_drive = true;
    m->second_drive = 1;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    return m->host;
}

struct newest {
    const char *ending;
    char path[128];
};

static void see_file(void *arg, const char *path, uint64_t size)
{
    struct newest *n = arg;
    if (text_ends_with(path, n->ending))
        (void)snprintf(n->path, sizeof(n->path), "%s", path);
}

static struct newest newest(struct sim_host *host, const char *ending)
{
    struct newest n = {.ending = ending};
    sim_disk_walk(host, METADATA_LOG, see_file, &n);
    SL_ASSERT(n.path[0]);
    return n;
}

static void flip(struct stage *s, uint64_t position)
{
    struct sim_host *host = stage_node(s, 1)->host;
    uint8_t byte;
    STAGE_AWAIT(s, !sim_disk_busy(host), "the disk never rests");
    SL_ASSERT(sim_disk_read(host, SEGMENT, position, &byte, 1) == 1);
    byte = (uint8_t)~byte;
    SL_ASSERT(!sim_disk_poke(host, SEGMENT, position, &byte, 1));
}

static void remove_producer_snapshot(struct stage *s)
{
    struct newest n = newest(stage_node(s, 1)->host, ".snapshot");
    stage_remove(s, 1, n.path);
}

static bool count_down(void *steps)
{
    uint32_t *left = steps;
    return !*left || !--*left;
}

// The power fails later in each start, until one serves.
static void start_with_power_cuts(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    sim_disk_settle(m->host);
    for (uint32_t steps = 1; steps < 100000; steps += 1 + run_below(s->r, 8 + steps / 8)) {
        const char *text = "";
        m->due = 0;
        machine_tend(&s->c, m, true);
        (void)sim_run(s->r->w, SEC, count_down, &(uint32_t){steps});
        if (broker_error(m->b, &text))
            run_fail(s->r, "the start is refused: %s", text);
        if (broker_serving(m->b))
            return;
        stage_power_cut(s, 1);
    }
    run_fail(s->r, "no start serves");
}

// ---- what is lost -------------------------------------------------------------------------------------------------------------
static void refuses_without_tail(struct stage *s, struct sim_host *host)
{
    dir_damage_tail(host, SEGMENT, (uint64_t)sim_disk_size(host, SEGMENT) - 2 - run_below(s->r, 300), false,
                    "/whole");
    stage_expect_refusal(s, LOST);
    SL_ASSERT(!sim_disk_rename(host, "/whole", SEGMENT));
    stage_up(s, "1");
    stage_verify(s, "t");
}

// As after a shutdown by Kafka or an earlier release.
void plot_metadata_tail_lost(struct stage *s)
{
    struct sim_host *host = begin(s, NO_SNAPSHOTS);
    stage_stop(s, 1);
    stage_remove(s, 1, SIZES);
    refuses_without_tail(s, host);
}

// Nothing in the log's own directory shows the loss, as in an older copy of it.
void plot_metadata_log_older(struct stage *s)
{
    struct sim_host *host = begin(s, NO_SNAPSHOTS);
    stage_stop(s, 1);
    remove_producer_snapshot(s);
    refuses_without_tail(s, host);
}

static void refuses_flipped(struct stage *s, uint64_t position)
{
    flip(s, position);
    stage_expect_refusal(s, LOST);
    flip(s, position);
    stage_up(s, "1");
    stage_verify(s, "t");
}

// The first block and the first batch are then neither in the journal nor after the last index entry.
static void grow_and_crash(struct stage *s)
{
    for (int i = 0; i < 100; i++)
        stage_set_config(s, "t", "segment.ms", i % 2 ? "600000" : "700000");
    stage_stop(s, 1);
    stage_up(s, "1");
    stage_pass(s, SEC);
    stage_kill(s, 1);
}

// At first nothing has noted the end, as after a crash of Kafka.
void plot_hole_in_metadata(struct stage *s)
{
    struct sim_host *host = begin(s, NO_SNAPSHOTS);
    stage_stop(s, 1);
    stage_remove(s, 1, SIZES);
    remove_producer_snapshot(s);
    refuses_flipped(s, (uint64_t)sim_disk_size(host, SEGMENT) - 120);
    grow_and_crash(s);
    refuses_flipped(s, 2); // in the base offset, which no CRC covers
}

// Only the partitions in other directories show the loss.
void plot_emptied_metadata_log(struct stage *s)
{
    struct sim_host *host = begin(s, NO_SNAPSHOTS);
    stage_stop(s, 1);
    stage_remove(s, 1, SIZES);
    remove_producer_snapshot(s);
    SL_ASSERT(!sim_disk_rename(host, SEGMENT, "/whole"));
    stage_expect_refusal(s, "but the metadata log is empty");
    SL_ASSERT(!sim_disk_rename(host, "/whole", SEGMENT));
    stage_up(s, "1");
    stage_verify(s, "t");
}

// ---- what is covered ----------------------------------------------------------------------------------------------------------
void plot_short_metadata_snapshot(struct stage *s)
{
    struct sim_host *host = begin(s, SNAPSHOTS);
    uint8_t header[BATCH_HEADER_SIZE];
    stage_stop(s, 1);
    struct newest n = newest(host, ".checkpoint");
    SL_ASSERT(sim_disk_read(host, n.path, 0, header, sizeof(header)) == sizeof(header));
    dir_damage_tail(host, n.path, batch_size(header), false, "/whole");
    start_with_power_cuts(s);
    stage_verify(s, "t");
}

// Recovery passes over the first batch, and the first append would read it.
void plot_first_metadata_batch_damaged(struct stage *s)
{
    (void)begin(s, SNAPSHOTS);
    grow_and_crash(s);
    flip(s, BATCH_LENGTH);
    start_with_power_cuts(s);
    stage_verify(s, "t");
}

// The snapshot covers the damage, and the second topic is only in the same segment.
void plot_covered_metadata_hole(struct stage *s)
{
    (void)begin(s, SNAPSHOTS);
    stage_stop(s, 1);
    s->settings = NO_SNAPSHOTS;
    stage_up(s, "1");
    stage_create(s, "u", "1", "1");
    stage_stop(s, 1);
    flip(s, BATCH_RECORDS);
    start_with_power_cuts(s);
    stage_verify(s, "t");
    stage_verify(s, "u");
}

// ---- damage while it runs -----------------------------------------------------------------------------------------------------
static bool has_file(struct sim_host *host, const char *ending)
{
    struct newest n = {.ending = ending};
    sim_disk_walk(host, METADATA_LOG, see_file, &n);
    return n.path[0];
}

static bool writes_snapshot(void *host)
{
    return has_file(host, ".checkpoint.tmp") || has_file(host, ".checkpoint");
}

// The crash comes later in each repair. Without the snapshot the start is refused, and with it nothing is lost.
void plot_metadata_repair_interrupted(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    (void)begin(s, SCRUBBED);
    grow_and_crash(s);
    for (uint32_t steps = 1, repaired = 0; repaired < 2; steps += 1 + run_below(s->r, 8 + steps / 2)) {
        STAGE_AWAIT(s, !sim_disk_busy(m->host), "the disk never rests");
        struct sim_host *sound = stage_snapshot(s, 1);
        stage_up(s, "1");
        flip(s, BATCH_RECORDS);
        (void)sim_run(s->r->w, 20 * SEC, writes_snapshot, m->host);
        (void)sim_run(s->r->w, 20 * SEC, count_down, &(uint32_t){steps});
        if (steps > 100000)
            run_fail(s->r, "the repair does not end");
        (run_chance(s->r, 1, 2) ? stage_power_cut : stage_kill)(s, 1);
        STAGE_AWAIT(s, !sim_disk_busy(m->host), "the disk never rests");
        repaired += sim_disk_size(m->host, SEGMENT) < 0;
        if (!has_file(m->host, ".checkpoint")) {
            stage_expect_refusal(s, LOST);
            flip(s, BATCH_RECORDS);
        }
        stage_up(s, "1");
        stage_verify_reads(s, "t");
        stage_kill(s, 1);
        stage_restore(s, 1, sound);
    }
}

static bool is_gone(void *host)
{
    return sim_disk_size(host, SEGMENT) < 0;
}

// The damaged batch is still in memory. The broker is killed as soon as the segment has lost its name.
void plot_metadata_segment_replaced(struct stage *s)
{
    struct sim_host *host = begin(s, SCRUBBED);
    stage_pass(s, 6 * SEC); // for the write-back
    flip(s, BATCH_RECORDS);
    if (!sim_run(s->r->w, 20 * SEC, is_gone, host))
        run_fail(s->r, "the damaged segment stays");
    stage_kill(s, 1);
    stage_up(s, "1");
    stage_verify(s, "t");
}

// As an earlier release repaired it: one batch that the snapshot holds is dropped. The second topic is only in the same segment.
void plot_gap_below_metadata_snapshot(struct stage *s)
{
    struct sim_host *host = begin(s, SNAPSHOTS);
    uint8_t bytes[IO_BLOCK];
    uint64_t dropped = 0;
    stage_stop(s, 1);
    int64_t snapshot = file_name_offset(strrchr(newest(host, ".checkpoint").path, '/') + 1);
    s->settings = NO_SNAPSHOTS;
    stage_up(s, "1");
    stage_create(s, "u", "1", "1");
    stage_stop(s, 1);
    uint64_t size = (uint64_t)sim_disk_read(host, SEGMENT, 0, bytes, sizeof(bytes));
    SL_ASSERT(size < sizeof(bytes));
    for (uint32_t at = 0, n = 1; batch_base_offset(bytes + at) < snapshot; at += batch_size(bytes + at), n++)
        dropped = run_below(s->r, n) ? dropped : at;
    uint64_t rest = dropped + batch_size(bytes + dropped);
    SL_ASSERT(!sim_disk_truncate(host, SEGMENT, dropped) &&
              !sim_disk_poke(host, SEGMENT, dropped, bytes + rest, size - rest));
    stage_remove(s, 1, SIZES);
    stage_up(s, "1");
    stage_verify(s, "t");
    stage_verify(s, "u");
}

// The scrubber notices, or else the shutdown. A second removal meets the empty segment that a repair leaves.
void plot_metadata_directory_removed(struct stage *s)
{
    static const char *const TOPICS[] = {"t", "a", "b", "c", "d"};
    struct sim_host *host = begin(s, SCRUBBED);
    for (size_t i = 1; i < SL_ARRAY_LEN(TOPICS); i++) {
        bool scrubbed = i % 2;
        for (uint32_t left = 1 + run_below(s->r, 2); left--;) {
            stage_pass(s, run_below(s->r, 2000) * (SEC / 1000));
            metadata_loss_remove(s->r, host, DISKS_METADATA_PATH, "");
            if (left || scrubbed)
                stage_pass(s, 6 * SEC);
        }
        if (scrubbed)
            stage_create(s, TOPICS[i], "1", "1");
        (scrubbed && run_chance(s->r, 1, 2) ? stage_power_cut : stage_stop)(s, 1);
        stage_up(s, "1");
        if (!scrubbed)
            stage_create(s, TOPICS[i], "1", "1");
        for (size_t k = 0; k <= i; k++)
            stage_verify(s, TOPICS[k]);
    }
}

// ---- sluice log give-up --metadata --------------------------------------------------------------------------------------------
static void give_up(struct stage *s, struct sim_host *host)
{
    stage_expect_refusal(s, "sluice log give-up " DISKS_METADATA_PATH " --metadata");
    SL_ASSERT(!sim_disk_create(host, DISKS_METADATA_PATH "/" METADATA_LOST_FILE));
    start_with_power_cuts(s);
    if (sim_disk_size(host, DISKS_METADATA_PATH "/" METADATA_LOST_FILE) >= 0)
        run_fail(s->r, "the decision would hold for a later loss too");
}

void plot_retention_change_given_up(struct stage *s)
{
    struct sim_host *host = begin(s, NO_SNAPSHOTS);
    SL_ASSERT(stage_create_at(s, "1", "u", "1", "1"));
    stage_set_config(s, "u", "retention.bytes", "0");
    stage_stop(s, 1);
    uint64_t before = (uint64_t)sim_disk_size(host, SEGMENT);
    stage_up(s, "1");
    stage_set_config(s, "u", "retention.bytes", "-1");
    stage_write(s, "u");
    stage_stop(s, 1);
    dir_damage_tail(host, SEGMENT, before, true, "/whole");
    give_up(s, host);
    stage_pass(s, 40 * SEC);
    stage_verify(s, "u");
}

void plot_metadata_log_given_up(struct stage *s)
{
    struct sim_host *host = begin(s, NO_SNAPSHOTS);
    stage_create(s, "u", "1", "1"); // in the second directory
    grow_and_crash(s);
    stage_up(s, "1");
    stage_write(s, "t");
    int32_t epoch = stage_partition(s, "t")->leader_epoch;
    stage_power_cut(s, 1);
    stage_remove(s, 1, METADATA_LOG);
    give_up(s, host);
    if (!stage_topic(s, "t") || stage_partition(s, "t")->leader_epoch <= epoch)
        run_fail(s->r, "the topic is gone, or uses a leader epoch again");
    stage_verify(s, "t");
    stage_verify(s, "u");
}
