// Plots about batches that were damaged on a replica's disk; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#define SEGMENT "/data/t-0/00000000000000000000.log"

enum { BATCH_BYTES = BATCH_RECORDS + 15 }; // of stage_write

// Damages the value of the record at `offset`, on a node that is stopped for it.
static void rot(struct stage *s, const char *node, int64_t offset)
{
    stage_stop(s, *node - '0');
    SL_ASSERT(!sim_disk_poke(stage_node(s, *node - '0')->host, SEGMENT,
                             (uint64_t)offset * BATCH_BYTES + BATCH_RECORDS + 8, "rot", 3));
    stage_up(s, node);
}

static void begin(struct stage *s, const char *replicas)
{
    stage_up(s, "4123");
    stage_create(s, "t", replicas, "1");
    for (int i = 0; i < 4; i++)
        stage_write(s, "t");
}

static void expect_all_sound(struct stage *s)
{
    stage_await_sets(s, "t", "123", "");
    for (int32_t node = 1; node <= 3; node++)
        STAGE_AWAIT(s, stage_serves_all(s, node, "t"),
                    "node %d does not serve all acknowledged records intact", node);
    stage_verify(s, "t");
}

// Nodes 1 and 3 each have another batch of one segment damaged, so a new replica can copy from neither.
void plot_damaged_leaders(struct stage *s)
{
    begin(s, "13");
    rot(s, "1", 1);
    stage_await_sets(s, "t", "13", "");
    rot(s, "3", 3);
    stage_await_sets(s, "t", "13", "");
    stage_move(s, "t", "132");
    STAGE_AWAIT(s, stage_metric(s, 1, METRIC_SEGMENTS_REPAIRED) == 1, "the leader's segment is not repaired");
    if (stage_metric(s, 1, METRIC_SEGMENTS_DAMAGED) != 1)
        run_fail(s->r, "one damaged segment is not counted once");
    expect_all_sound(s);
    stage_power_cut(s, 1);
    stage_up(s, "1");
    expect_all_sound(s);
}

// The only sound copy of a batch is on node 2, which is away when consumers find the others damaged.
void plot_last_sound_copy(struct stage *s)
{
    begin(s, "132");
    stage_stop(s, 2);
    rot(s, "1", 0);
    stage_await_sets(s, "t", "13", "");
    rot(s, "3", 0);
    stage_await_sets(s, "t", "13", "");
    STAGE_AWAIT(s, !stage_serves_all(s, 1, "t") && stage_metric(s, 1, METRIC_SEGMENTS_DAMAGED),
                "damage is not noticed");
    stage_pass(s, 2 * SEC);
    stage_write(s, "t");
    stage_up(s, "2");
    expect_all_sound(s);
}
