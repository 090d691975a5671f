// Plots about when records leave a broker's disk, and come back to it; see scene.h.
#include "tests/sim/tier/scene.h"

#include "engine/log/tier/listed.h"

void plot_tier_idle_partition(struct stage *s)
{
    s->c.standalone = true;
    scene_begin(s, "1");
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    stage_set_config(s, "t", "segment.ms", "200");
    scene_fill(s, 1);
    STAGE_AWAIT(s, scene_object(s, OBJECT_RECORDS, 0), "a record is not uploaded within segment.ms");
}

// Tiering is turned on to relieve a full disk, and needs new files for that.
void plot_tier_full_disk(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    s->c.standalone = m->metadata_drive = true;
    scene_init(s);
    stage_up(s, "1");
    SL_ASSERT(stage_create_at(s, "1", "t", "1", "1"));
    stage_set_config(s, "t", "internal.segment.bytes", "1024");
    stage_set_config(s, "t", "remote.storage.enable", "false");
    scene_fill(s, 10);
    scene_rounds(s);
    disks_fill(&s->c, m, DISK_DATA, true);
    stage_set_config(s, "t", "remote.storage.enable", "true");
    scene_await_trim(s, "1", 9);
    disks_fill(&s->c, m, DISK_DATA, false);
    scene_audit(s, 1);
}

void plot_tier_quota_exceeded(struct stage *s)
{
    sim_world_faults(s->r->w)->quota = true;
    plot_tier_full_disk(s);
}

// So many segments get into the store, and the leader reports the other closed ones as delayed, not as a backlog.
static void expect_uploads(struct stage *s, uint32_t uploaded, uint64_t delayed)
{
    int32_t leader = stage_leader(s, "t");
    STAGE_AWAIT(s, !uploaded || scene_object(s, OBJECT_RECORDS, uploaded - 1),
                "a segment that is due is not uploaded");
    scene_rounds(s);
    if (scene_object(s, OBJECT_RECORDS, uploaded))
        run_fail(s->r, "segment %u is uploaded before its copy lag is reached", uploaded);
    STAGE_AWAIT(s,
                !stage_metric(s, leader, METRIC_TIER_LAG_BYTES) &&
                    stage_metric(s, leader, METRIC_TIER_DELAYED_BYTES) == delayed * 3 * SCENE_BATCH_BYTES,
                "the gauges do not show the delay");
}

// The scene's records are an hour old, and a segment has 960 bytes.
void plot_tier_delayed_uploads(struct stage *s)
{
    scene_begin(s, "123");
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    stage_set_config(s, "t", "remote.copy.lag.ms", "7200000");
    scene_rounds(s);
    scene_fill(s, 10);
    expect_uploads(s, 0, 3);
    stage_set_config(s, "t", "remote.copy.lag.bytes", "1281");
    expect_uploads(s, 1, 2);
    stage_set_config(s, "t", "remote.copy.lag.bytes", "1280");
    expect_uploads(s, 2, 1);
    stage_kill(s, 1);
    scene_elect(s, 2);
    expect_uploads(s, 2, 1);
    stage_set_config(s, "t", "remote.copy.lag.ms", "1800000");
    expect_uploads(s, 3, 0);
    scene_audit(s, 2);
}

// Records that wait for their upload can be deleted, and a lower local retention still relieves a full disk.
void plot_tier_delay_on_full_disk(struct stage *s)
{
    struct machine *m = stage_node(s, 1);
    s->c.standalone = m->metadata_drive = true;
    scene_begin(s, "1");
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    stage_set_config(s, "t", "remote.copy.lag.ms", "-1");
    scene_fill(s, 13);
    expect_uploads(s, 0, 4);
    scene_delete_records(s, 3);
    expect_uploads(s, 0, 3);
    disks_fill(&s->c, m, DISK_DATA, true);
    stage_set_config(s, "t", "local.retention.bytes", "1");
    scene_await_trim(s, "1", 12);
    disks_fill(&s->c, m, DISK_DATA, false);
    scene_audit(s, 1);
}

static void expect_refused_recall(struct stage *s, const char *where)
{
    if (!tiering_recall(s->r->tiering, 1, stage_node(s, 1)->host, 10 * SEC))
        run_fail(s->r, "a recall succeeds without the records that are %s", where);
}

static void flip_footers(struct stage *s, const struct ledger *l)
{
    objects_each(o, &s->r->tiering->store, l->prefix)
    {
        if (o->kind == OBJECT_RECORDS)
            ((uint8_t *)o->data)[o->bytes - 20] ^= 1;
    }
}

// Without sluice.tier the log looks as if it began at its first local record.
void plot_tier_recall_without_file(struct stage *s)
{
    s->c.standalone = true;
    struct ledger *l = scene_begin(s, "1");
    scene_fill(s, 10);
    scene_await_trim(s, "1", 9);
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    stage_set_config(s, "t", "remote.log.copy.disable", "true");
    stage_stop(s, 1);
    stage_remove(s, 1, "/data/t-0/sluice.tier");
    l->lost_file = true;
    expect_refused_recall(s, "in the store");
    s->r->tiering->nodes[0].access.reach = REACH_OTHER_STORE;
    expect_refused_recall(s, "in another store");
    s->r->tiering->nodes[0].access.reach = REACH_WELL;
    flip_footers(s, l);
    expect_refused_recall(s, "in objects whose footers arrive damaged");
    flip_footers(s, l);
    stage_up(s, "1");
    scene_rounds(s);
    scene_audit(s, 1);
}

// The first segments are uploaded, and then removed by hand, in a directory of Kafka's format. The store is away or another one for
// some runs, which record the local start.
void plot_tier_front_removed(struct stage *s)
{
    static struct objects other;
    s->c.standalone = run_chance(s->r, 1, 2);
    struct ledger *l = scene_begin(s, "1");
    struct access *access = &l->t->nodes[0].access;
    stage_set_config(s, "t", "local.retention.bytes", "-2");
    scene_rounds(s);
    scene_fill(s, 10);
    STAGE_AWAIT(s, scene_object(s, OBJECT_RECORDS, 2), "closed segments are not uploaded");
    stage_stop(s, 1);
    struct sim_host *host = stage_node(s, 1)->host;
    SL_ASSERT(!sim_disk_rename(host, "/data/t-0/00000000000000000000.log", "/first"));
    SL_ASSERT(!sim_disk_rename(host, "/data/t-0/00000000000000000003.log", "/second"));
    l->lost_file = run_chance(s->r, 1, 2) && !sim_disk_rename(host, "/data/t-0/sluice.tier", "/tier");
    if (run_chance(s->r, 1, 2))
        access->reach = REACH_FAILS;
    else
        access->store = &other;
    for (int run = 0; run < 3 && run_chance(s->r, 3, 4); run++) {
        stage_up(s, "1");
        scene_rounds(s);
        (run_chance(s->r, 1, 2) ? stage_stop : stage_power_cut)(s, 1);
    }
    access->reach = REACH_WELL;
    access->store = &l->t->store;
    stage_up(s, "1");
    scene_fill(s, 3);
    scene_rounds(s);
    scene_audit(s, 1);
}

// Each round uploads two segments, and deletes those of the round before.
void plot_tier_follower_forgets(struct stage *s)
{
    enum { ROUND = 6, ROUNDS = 5 };
    scene_begin(s, "12");
    scene_fill(s, 1);
    for (int64_t start = 0; start < ROUND * ROUNDS; start += ROUND) {
        scene_delete_records(s, start);
        STAGE_AWAIT(s, scene_ends(s, 2).log_start == start, "the follower's log start does not follow");
        scene_fill(s, ROUND);
        scene_await_trim(s, "12", start + ROUND);
    }
    uint32_t listed = tier_count_listed(inside_log(stage_node(s, 2), "t", 0));
    if (listed > 4)
        run_fail(s->r, "a follower remembers %u remote segments, of which two have records", listed);
    stage_kill(s, 1);
    scene_elect(s, 2);
    scene_audit(s, 2);
}
