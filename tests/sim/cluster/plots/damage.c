// Plots about batches that were damaged on a replica's disk; see stage.h.
#include "tests/sim/cluster/plots/stage.h"
#include "tests/sim/tier/scene.h"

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

// Node 1 leads, and has none of these records in memory.
static void begin_cold(struct stage *s, const char *replicas, int records)
{
    begin(s, replicas);
    stage_set_config(s, "t", "index.interval.bytes", "100");
    for (int i = 0; i < records; i++)
        stage_write(s, "t");
    for (const char *id = replicas; *id; id++) {
        stage_stop(s, *id - '0');
        stage_up(s, replicas);
        stage_await_sets(s, "t", replicas, "");
    }
    STAGE_AWAIT(s, stage_leader(s, "t") == 1, "node 1 does not lead");
}

// Flips bits, because a fixed value may be the one that is there.
static void poke(struct stage *s, int32_t node, int64_t offset, uint32_t byte)
{
    struct sim_host *host = stage_node(s, node)->host;
    uint64_t position = (uint64_t)offset * BATCH_BYTES + byte;
    uint8_t value = 0;
    SL_ASSERT(sim_disk_read(host, SEGMENT, position, &value, 1) == 1);
    value ^= 0x21;
    SL_ASSERT(!sim_disk_poke(host, SEGMENT, position, &value, 1));
}

// A single fetch is enough.
static void expect_handover(struct stage *s)
{
    if (stage_serves_all(s, 1, "t") && !stage_metric(s, 1, METRIC_SEGMENTS_REPAIRED))
        run_fail(s->r, "a damaged batch is served");
    STAGE_AWAIT(s, stage_leader(s, "t") != 1, "a leader that cannot serve goes on leading");
    expect_all_sound(s);
}

void plot_unreadable_sector(struct stage *s)
{
    begin_cold(s, "123", 0);
    SL_ASSERT(!sim_disk_break(stage_node(s, 1)->host, SEGMENT, 0));
    expect_handover(s);
    if (!stage_metric(s, 1, METRIC_SEGMENT_READ_ERRORS))
        run_fail(s->r, "a failed read is not counted");
}

void plot_changed_byte(struct stage *s)
{
    begin_cold(s, "123", 0);
    poke(s, 1, 2, BATCH_RECORDS + 8);
    expect_handover(s);
}

// The only replica takes writes all the same.
void plot_damaged_first_batch(struct stage *s)
{
    begin_cold(s, "1", 4);
    poke(s, 1, 0, BATCH_MAGIC);
    stage_write(s, "t");
    STAGE_AWAIT(s, stage_metric(s, 1, METRIC_SEGMENTS_UNREPAIRED) == 1, "the damage is not reported");
}

// Each of two replicas has the only valid copy of a batch, right beside its own damage.
void plot_damage_side_by_side(struct stage *s)
{
    begin_cold(s, "12", 0);
    poke(s, 1, 1, 0);
    poke(s, 2, 2, 0);
    poke(s, 1, 3, 0);
    for (int32_t node = 1; node <= 2; node++)
        STAGE_AWAIT(s, stage_serves_all(s, node, "t"), "node %d is not repaired", node);
    stage_await_sets(s, "t", "12", "");
    stage_verify(s, "t");
}

// No replica has a valid copy. Only that batch is lost, and only when the operator says so.
void plot_damage_given_up(struct stage *s)
{
    begin_cold(s, "12", 0);
    poke(s, 1, 4, BATCH_RECORDS + 8);
    poke(s, 2, 4, BATCH_RECORDS + 8);
    (void)stage_serves_all(s, 1, "t");
    stage_pass(s, 8 * SEC);
    stage_write(s, "t");
    if (stage_metric(s, 1, METRIC_SEGMENTS_UNREPAIRED) + stage_metric(s, 2, METRIC_SEGMENTS_UNREPAIRED) != 2)
        run_fail(s->r, "damage without a valid copy is not reported on both replicas");
    stage_set_config(s, "t", "sluice.damage.give.up", "0:4-4");
    for (int32_t node = 1; node <= 2; node++)
        STAGE_AWAIT(s, !stage_metric(s, node, METRIC_SEGMENTS_UNREPAIRED),
                    "node %d does not give the batch up", node);
    s->acks[4] = s->acks[0];
    stage_await_sets(s, "t", "12", "");
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
}

// ---- overlapping damage -------------------------------------------------------------------------------------------------------
enum { IN_VALUE = BATCH_RECORDS + 8 };

// A consumer tries each of these nodes, so that they find their damage.
static void consume_at(struct stage *s, const char *nodes)
{
    for (; *nodes; nodes++)
        (void)stage_serves_all(s, *nodes - '0', "t");
    stage_pass(s, 3 * SEC);
}

static void expect_identical(struct stage *s, const char *nodes)
{
    for (const char *id = nodes; *id; id++)
        STAGE_AWAIT(
            s, stage_serves_all(s, *id - '0', "t") && !stage_metric(s, *id - '0', METRIC_SEGMENTS_UNREPAIRED),
            "node %c stays damaged, or lacks a batch that a replica had", *id);
    stage_await_sets(s, "t", nodes, "");
    stage_verify(s, "t");
    for (const char *id = nodes + 1; *id; id++)
        stage_compare(s, "t", *nodes - '0', *id - '0');
}

static void expect_lost(struct stage *s, int64_t offset)
{
    for (uint32_t i = 0; i < s->acks_n; i++)
        if (s->acks[i].offset == offset)
            s->acks[i].topic = "";
}

// No replica has all that another lacks.
void plot_damage_in_a_ring(struct stage *s)
{
    begin_cold(s, "123", 2);
    for (int32_t node = 1; node <= 3; node++) {
        poke(s, node, 2 * node - 1, IN_VALUE);
        poke(s, node, 2 * (node % 3) + 1, IN_VALUE);
    }
    expect_identical(s, "123");
}

// Node 2 has the only copy of one batch, and cannot catch up because of another, which is lost.
void plot_copy_out_of_sync(struct stage *s)
{
    begin(s, "12");
    stage_stop(s, 2);
    stage_write(s, "t");
    stage_write(s, "t");
    rot(s, "1", 2);
    rot(s, "1", 5);
    stage_up(s, "2");
    stage_set_config(s, "t", "sluice.damage.give.up", "0:2-5");
    expect_lost(s, 5);
    expect_identical(s, "12");
}

// What can be repaired does not wait for the operator, and outlasts the replica that supplied it.
void plot_repair_in_part(struct stage *s)
{
    begin_cold(s, "12", 2);
    for (int64_t offset = 1; offset <= 3; offset++)
        poke(s, 1, offset, IN_VALUE);
    poke(s, 2, 2, IN_VALUE);
    consume_at(s, "12");
    stage_power_cut(s, 1);
    stage_up(s, "1");
    stage_await_sets(s, "t", "12", "");
    stage_stop(s, 2);
    expect_lost(s, 2);
    STAGE_AWAIT(s, stage_serves_all(s, 1, "t"), "node 1 has not kept the copies that it got");
}

void plot_give_up_beside_copy(struct stage *s)
{
    begin_cold(s, "12", 4);
    for (int64_t offset = 1; offset <= 6; offset++)
        for (int32_t node = 1; node <= 2; node++)
            if (offset != 3 * node - 1)
                poke(s, node, offset, BATCH_LAST_OFFSET_DELTA);
    consume_at(s, "12");
    stage_set_config(s, "t", "sluice.damage.give.up", "0:1-6");
    for (int64_t offset = 1; offset <= 6; offset++)
        if (offset % 3 != 2)
            expect_lost(s, offset);
    expect_identical(s, "12");
}

static void zero(struct stage *s, int32_t node, int64_t offset)
{
    static const uint8_t ZEROS[BATCH_BYTES];
    SL_ASSERT(!sim_disk_poke(stage_node(s, node)->host, SEGMENT, (uint64_t)offset * BATCH_BYTES, ZEROS,
                             sizeof(ZEROS)));
}

// No index entry follows the damage.
void plot_give_up_header(struct stage *s)
{
    static const char *const SETTINGS[] = {"log.index.interval.bytes", "4096", NULL};
    s->settings = SETTINGS;
    begin(s, "1");
    stage_stop(s, 1);
    stage_up(s, "1");
    poke(s, 1, 1, BATCH_LENGTH);
    zero(s, 1, 3);
    consume_at(s, "1");
    expect_lost(s, 1);
    expect_lost(s, 3);
    stage_verify_reads(s, "t");
    stage_set_config(s, "t", "sluice.damage.give.up", "0:1-4");
    expect_identical(s, "1");
}

// The only copy is on a node that is down. It returns, or the operator gives it up too.
void plot_give_up_waits(struct stage *s)
{
    begin_cold(s, "12", 0);
    stage_stop(s, 2);
    poke(s, 1, 2, IN_VALUE);
    stage_set_config(s, "t", "sluice.damage.give.up", "0:2-3");
    consume_at(s, "1");
    stage_up(s, "2");
    expect_identical(s, "12");
    stage_stop(s, 2);
    rot(s, "1", 3);
    consume_at(s, "1");
    stage_move(s, "t", "1");
    expect_lost(s, 3);
    expect_identical(s, "1");
}

// Node 2 learns that no replica has a batch. The leader cannot learn that, nor resign, and the fillers are for it to choose.
void plot_leader_gives_up_first(struct stage *s)
{
    begin_cold(s, "123", 0);
    stage_set_config(s, "t", "sluice.damage.give.up", "0:2-2");
    stage_pass(s, SEC);
    stage_cut(s, 1, "34", true);
    for (int32_t node = 1; node <= 3; node++)
        poke(s, node, 2, IN_VALUE);
    (void)stage_serves_all(s, 2, "t");
    stage_pass(s, SEC);
    if (stage_leader(s, "t") == 1 && stage_metric(s, 2, METRIC_SEGMENTS_REPAIRED))
        run_fail(s->r, "a follower has fillers that its leader lacks");
    stage_cut(s, 1, "34", false);
    expect_lost(s, 2);
    expect_identical(s, "123");
}

// Each batch is damaged on a drawn set of replicas. In half of the seeds that may be all of them.
void plot_drawn_overlaps(struct stage *s)
{
    enum { BATCHES = 16 };
    static const uint32_t PLACES[] = {0, BATCH_LENGTH, BATCH_MAGIC, BATCH_LAST_OFFSET_DELTA, BATCH_RECORDS};
    const char *nodes = run_chance(s->r, 1, 2) ? "12" : "123";
    uint32_t all = (1u << strlen(nodes)) - 1, lost = 0;
    bool loses = run_chance(s->r, 1, 2);
    begin_cold(s, nodes, BATCHES - 4);
    for (int64_t offset = 0; offset < BATCHES; offset++) {
        uint32_t set = (uint32_t)sl_rand_below(s->r->rng, all + loses);
        lost |= (uint32_t)(set == all) << offset;
        for (int32_t node = 1; set; node++, set >>= 1) {
            uint64_t kind = sl_rand_below(s->r->rng, SL_ARRAY_LEN(PLACES) + 1);
            if (!(set & 1))
                continue;
            run_say(s->r, "offset %d gets damage %d on node %d", (int)offset, (int)kind, node);
            if (kind < SL_ARRAY_LEN(PLACES))
                poke(s, node, offset, PLACES[kind]);
            else
                zero(s, node, offset);
        }
    }
    consume_at(s, nodes);
    if (run_chance(s->r, 1, 3)) {
        stage_power_cut(s, 2);
        stage_up(s, nodes);
        consume_at(s, nodes);
    }
    if (lost)
        stage_set_config(s, "t", "sluice.damage.give.up", "0:0-99");
    for (int64_t offset = 0; offset < BATCHES; offset++)
        if (lost >> offset & 1)
            expect_lost(s, offset);
    expect_identical(s, nodes);
}

// ---- damage beside other faults -----------------------------------------------------------------------------------------------
// Node 1 has to truncate at offset 5 when its link to node 2 heals.
static void diverge(struct stage *s)
{
    begin_cold(s, "12", 0);
    stage_cut(s, 1, "2", true);
    for (int i = 0; i < 4; i++) {
        stage_begin_write(s, "t");
        stage_pass(s, 20 * MS);
    }
    stage_kill(s, 1);
    STAGE_AWAIT(s, stage_leader(s, "t") == 2, "node 2 does not take over");
    stage_write(s, "t");
    stage_up(s, "1");
}

// The damaged batch is one that only the old leader has, and that it has to truncate.
void plot_damage_in_diverged_tail(struct stage *s)
{
    diverge(s);
    poke(s, 1, 5, BATCH_MAGIC);
    stage_cut(s, 1, "2", false);
    stage_await_sets(s, "t", "12", "");
    if (!stage_metric(s, 1, METRIC_LOG_CUTS) || stage_metric(s, 1, METRIC_SEGMENTS_REPAIRED))
        run_fail(s->r, "the damage is not simply truncated");
    stage_compare(s, "t", 1, 2);
    stage_verify(s, "t");
}

// The truncation needs the batches before it, and the leader has no copy of those after it.
void plot_damage_across_divergence(struct stage *s)
{
    diverge(s);
    stage_stop(s, 1);
    stage_up(s, "1");
    for (int64_t offset = 3; offset <= 6; offset++)
        poke(s, 1, offset, BATCH_MAGIC);
    stage_cut(s, 1, "2", false);
    STAGE_AWAIT(s, stage_metric(s, 1, METRIC_SEGMENTS_REPAIRED), "the common records are not repaired");
    if (run_chance(s->r, 1, 2)) {
        stage_power_cut(s, 1);
        stage_up(s, "1");
    }
    stage_await_sets(s, "t", "12", "");
    STAGE_AWAIT(s, !stage_metric(s, 1, METRIC_SEGMENTS_UNREPAIRED), "damage outlasts the truncation");
    stage_compare(s, "t", 1, 2);
    stage_verify(s, "t");
}

// The only other copy is in the remote store.
void plot_damage_after_upload(struct stage *s)
{
    scene_begin(s, "1");
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    scene_fill(s, 10);
    scene_rounds(s);
    stage_stop(s, 1);
    poke(s, 1, 0, BATCH_RECORDS + 8);
    stage_up(s, "1");
    STAGE_AWAIT(s, !scene_read(s, 1, 0) && scene_ends(s, 1).local_start == 3,
                "the remote copy does not replace a damaged segment");
    scene_audit(s, 1);
}
