// Plots in which a standalone broker's backup is started while the store has the original's later objects (T23); see scene.h.
#include "tests/sim/tier/scene.h"

enum { BACKUP_END = 7 };

static uint32_t count_objects(struct stage *s)
{
    uint32_t n = 0;
    while (scene_object(s, OBJECT_RECORDS, n))
        n++;
    return n;
}

// Leaves node 1 down, with the backup's disk. Returns how many objects the store had at the backup.
static uint32_t make_copy(struct stage *s)
{
    s->c.standalone = true;
    scene_begin(s, "1");
    scene_fill(s, BACKUP_END);
    scene_await_trim(s, "1", BACKUP_END - 1);
    stage_stop(s, 1);
    uint32_t objects = count_objects(s);
    struct sim_host *backup = stage_snapshot(s, 1);
    stage_up(s, "1");
    scene_fill(s, 12);
    scene_await_trim(s, "1", BACKUP_END + 6);
    stage_stop(s, 1);
    stage_restore(s, 1, backup);
    s->r->tiering->metadata_offset = -1;
    return objects;
}

static void expect_no_deletion(struct stage *s, uint32_t objects)
{
    for (int run = 0; run < 3; run++) {
        scene_rounds(s);
        if (count_objects(s) != objects)
            run_fail(s->r, "a copy deletes the original's objects");
        STAGE_AWAIT(s, stage_metric(s, 1, METRIC_TIER_HALTED), "the other history raises no alert");
        run_chance(s->r, 1, 2) ? stage_stop(s, 1) : stage_power_cut(s, 1);
        stage_up(s, "1");
    }
}

// The manual's remedy.
static void expect_cure(struct stage *s, uint32_t own_objects)
{
    for (const struct object *o; (o = scene_object(s, OBJECT_RECORDS, own_objects));)
        objects_remove(&s->r->tiering->store, o->key);
    STAGE_AWAIT(s, !count_objects(s), "the objects of a deleted topic stay");
    STAGE_AWAIT(s, !stage_metric(s, 1, METRIC_TIER_HALTED), "the alert stays");
}

void plot_tier_copy_deletes_topic(struct stage *s)
{
    uint32_t own_objects = make_copy(s), objects = count_objects(s);
    stage_up(s, "1");
    ledger_forget(scene_ledger(s), BACKUP_END);
    STAGE_AWAIT(s, stage_metric(s, 1, METRIC_TIER_HALTED), "the other history is not reported");
    scene_delete_topic(s);
    expect_no_deletion(s, objects);
    expect_cure(s, own_objects);
}

// The partition is gone before it has seen the store.
void plot_tier_copy_deletes_unseen(struct stage *s)
{
    uint32_t own_objects = make_copy(s), objects = count_objects(s);
    struct access *access = &s->r->tiering->nodes[0].access;
    access->reach = REACH_FAILS;
    stage_up(s, "1");
    ledger_forget(scene_ledger(s), BACKUP_END);
    scene_delete_topic(s);
    scene_rounds(s);
    if (run_chance(s->r, 1, 2)) {
        stage_stop(s, 1);
        stage_up(s, "1");
    }
    access->reach = REACH_WELL;
    expect_no_deletion(s, objects);
    expect_cure(s, own_objects);
}
