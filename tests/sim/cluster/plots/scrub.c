// Plots about damage that no reader meets; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "tests/sim/metadata_loss.h"

#define SEGMENT      "/data/t-0/00000000000000000000.log"
#define METADATA_LOG "/data/__cluster_metadata-0/00000000000000000000.log"

static void flip(struct stage *s, int32_t node, const char *path)
{
    uint8_t byte = 0;
    struct sim_host *host = stage_node(s, node)->host;
    SL_ASSERT(sim_disk_read(host, path, BATCH_RECORDS + 8, &byte, 1) == 1);
    byte ^= 1;
    SL_ASSERT(!sim_disk_poke(host, path, BATCH_RECORDS + 8, &byte, 1));
}

// A follower's active segment, whose records are all in memory too. And the metadata log of a controller, which has no shard.
void plot_idle_damage(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.scrub.interval.ms", "2000", NULL};
    s->settings = SETTINGS;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "1");
    stage_write(s, "t");
    stage_pass(s, 2 * SEC); // for write-back
    flip(s, 2, SEGMENT);
    STAGE_AWAIT(s, stage_metric(s, 2, METRIC_SEGMENTS_REPAIRED) == 1, "idle damage is not repaired");
    stage_await_sets(s, "t", "123", "");
    stage_power_cut(s, 2);
    stage_up(s, "2");
    STAGE_AWAIT(s, stage_serves_all(s, 2, "t"), "the repaired replica does not serve all records");
    if (stage_metric(s, STAGE_CONTROLLER, METRIC_SCRUB_FOUND_METADATA))
        run_fail(s->r, "a valid metadata log is reported as damaged");
    flip(s, STAGE_CONTROLLER, METADATA_LOG);
    STAGE_AWAIT(s, stage_metric(s, STAGE_CONTROLLER, METRIC_SCRUB_FOUND_METADATA),
                "a damaged metadata log is not reported");
}

static uint64_t findings(struct stage *s, int32_t id)
{
    return stage_metric(s, id, METRIC_SCRUB_FOUND_METADATA) + stage_metric(s, id, METRIC_SEGMENTS_DAMAGED);
}

// In each round a node gets a new topic and drawn damage. It starts from the repaired files, in which nothing is found.
static void damage_metadata(struct stage *s, const char *nodes)
{
    static const char *const SETTINGS[] = {"sluice.scrub.interval.ms", "2000", NULL};
    static const char *const TOPICS[] = {"a", "b", "c", "d"}, *const FILES[] = {".log", ".checkpoint", NULL,
                                                                                NULL};
    s->settings = SETTINGS;
    stage_up(s, nodes);
    stage_stop(s, 1); // or a shard would have all records in its cache
    stage_up(s, nodes);
    for (size_t i = 0; i < SL_ARRAY_LEN(TOPICS); i++) {
        int32_t id = run_chance(s->r, 1, 2) ? 1 : stage_controller(s);
        stage_create(s, TOPICS[i], "1", "1");
        stage_pass(s, run_below(s->r, 4) * SEC); // write-back may cover the damage
        metadata_loss_strike(s->r, stage_node(s, id)->host, "/data", FILES[i]);
        stage_pass(s, 6 * SEC);
        (run_chance(s->r, 1, 2) ? stage_power_cut : stage_stop)(s, id);
        stage_up(s, nodes);
        stage_pass(s, 3 * SEC);
        if (findings(s, id))
            run_fail(s->r, "node %d has not repaired its metadata", id);
        for (size_t k = 0; k <= i; k++)
            stage_verify(s, TOPICS[k]);
    }
}

void plot_metadata_is_repaired(struct stage *s)
{
    damage_metadata(s, "41");
}

void plot_standalone_metadata_is_repaired(struct stage *s)
{
    s->c.standalone = true;
    damage_metadata(s, "1");
}

// No run of the broker is as long as a pass, which takes 4 s.
void plot_scrub_across_restarts(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.scrub.interval.ms", "32000", NULL};
    s->settings = SETTINGS;
    s->c.standalone = s->one_reactor = true;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    for (int run = 0; run < 16; run++) {
        stage_stop(s, 1);
        stage_up(s, "1");
        stage_pass(s, 2 * SEC);
        if (stage_metric(s, 1, METRIC_SCRUB_PASSES))
            return;
    }
    run_fail(s->r, "no pass of the scrubber ends within its interval");
}
