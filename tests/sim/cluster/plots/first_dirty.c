// Plots about how far a log counts as compacted (rule S18); see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/log/summary.h"
#include "tests/sim/summaries.h"

#define CLEANER_FILE "/data/cleaner-offset-checkpoint"

static void start_with_cleaner(struct stage *s, const char *nodes, bool cleans)
{
    static const char *settings[] = {
        "log.cleaner.backoff.ms", "100", "log.roll.ms", "200", "log.cleaner.min.cleanable.ratio", "0",
        "log.cleaner.enable",     NULL,  NULL};
    settings[7] = cleans ? "true" : "false";
    s->settings = settings;
    stage_up(s, nodes);
}

static int64_t first_dirty(struct stage *s)
{
    return log_first_dirty(inside_log(stage_node(s, 1), "t", 0));
}

static void check(struct stage *s, const char *dir, int64_t offset)
{
    summaries_check_first_dirty(s->r, stage_node(s, 1)->host, dir, inside_log(stage_node(s, 1), "t", 0),
                                offset);
}

// What Kafka would find after the journal was given up.
static int64_t offset_in_file(struct stage *s)
{
    char text[64] = "";
    (void)sim_disk_read(stage_node(s, 1)->host, CLEANER_FILE, 0, text, sizeof(text) - 1);
    return strrchr(text, ' ') ? strtoll(strrchr(text, ' '), NULL, 10) : 0;
}

// One key gets several values, and is deleted. All that is in closed segments. Returns where they end.
static int64_t write_table(struct stage *s, const char *replicas)
{
    stage_create(s, "t", replicas, "1");
    stage_set_config(s, "t", "cleanup.policy", "compact");
    for (uint32_t i = 0, n = 2 + run_below(s->r, 5); i < n; i++)
        stage_put(s, "gone", "value");
    stage_put(s, "gone", NULL);
    stage_pass(s, 300 * MS);
    stage_put(s, "other", "value");
    return stage_ends(s, 1, "t").appended_end - 1;
}

static void compact(struct stage *s, int64_t end)
{
    start_with_cleaner(s, "1", true);
    STAGE_AWAIT(s, first_dirty(s) == end, "node 1 does not compact its log");
}

// Node 1 has compacted its log, and node 2 has not. Then node 1 needs the copies of node 2, which bring the old values back.
void plot_repair_from_less_compacted(struct stage *s)
{
    start_with_cleaner(s, "412", false);
    int64_t end = write_table(s, "21");
    stage_stop(s, 1);
    compact(s, end);
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_poke(stage_node(s, 1)->host, "/data/t-0/00000000000000000000.log", BATCH_RECORDS + 4,
                             "rot", 3));
    start_with_cleaner(s, "1", false);
    STAGE_AWAIT(s, (stage_serves_all(s, 1, "t"), stage_metric(s, 1, METRIC_SEGMENTS_REPAIRED)),
                "node 1 is not repaired");
    check(s, "/data", first_dirty(s));
    check(s, "/data", offset_in_file(s));
    (run_chance(s->r, 1, 2) ? stage_power_cut : stage_stop)(s, 1);
    stage_up(s, "1");
    check(s, "/data", first_dirty(s));
    if (!first_dirty(s))
        run_fail(s->r, "the log has forgotten that it was compacted");
    stage_stop(s, 1);
    compact(s, end);
    check(s, "/data", end);
}

static void copy_file(void *stage, const char *path, uint64_t size)
{
    struct sim_host *host = stage_node(stage, 1)->host;
    char to[128];
    uint8_t *bytes = calloc(1, size + 1);
    snprintf(to, sizeof(to), "/saved%s", strrchr(path, '/'));
    SL_ASSERT(sim_disk_read(host, path, 0, bytes, size) >= 0 && !sim_disk_create(host, to));
    SL_ASSERT(!size || !sim_disk_poke(host, to, 0, bytes, size));
    free(bytes);
}

// After the shutdown the log gets records that were never compacted, and cleaner-offset-checkpoint stays. Kafka does that as a follower
// whose cleaner is disabled, and so does an operator with a backup.
void plot_log_changed_behind_cleaner_file(struct stage *s)
{
    s->c.standalone = run_chance(s->r, 1, 2);
    start_with_cleaner(s, s->c.standalone ? "1" : "41", false);
    struct sim_host *host = stage_node(s, 1)->host;
    int64_t end = write_table(s, "1");
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_mkdir(host, "/saved"));
    sim_disk_walk(host, "/data/t-0", copy_file, s);
    compact(s, end);
    stage_stop(s, 1);
    start_with_cleaner(s, "1", false);
    if (first_dirty(s) != end)
        run_fail(s->r, "a clean shutdown forgets the first dirty offset");
    stage_stop(s, 1);
    stage_remove(s, 1, "/data/t-0");
    SL_ASSERT(!sim_disk_rename(host, "/saved", "/data/t-0"));
    stage_up(s, "1");
    check(s, "/data", first_dirty(s));
}

// It outlasts crashes, also after a move to another log directory.
void plot_first_dirty_is_moved(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    s->c.standalone = run_chance(s->r, 1, 2);
    m->second_drive = 1;
    m->metadata_drive = true;
    start_with_cleaner(s, s->c.standalone ? "1" : "41", true);
    int64_t end = write_table(s, "1");
    compact(s, end);
    for (int crash = 0; crash < 3; crash++) {
        if (crash == 1) {
            stage_begin_move(s);
            STAGE_AWAIT(s, sim_disk_size(m->host, "/data/t-0") == -ENOENT, "the move does not end");
        }
        stage_pass(s, 100 * MS);
        stage_power_cut(s, 1);
        start_with_cleaner(s, "1", false);
        if (first_dirty(s) != end)
            run_fail(s->r, "after a crash the first dirty offset is %lld, not %lld",
                     (long long)first_dirty(s), (long long)end);
        check(s, crash ? "/data2" : "/data", end);
        STAGE_AWAIT(s, stage_leader(s, "t") == 1, "node 1 does not lead");
    }
}
