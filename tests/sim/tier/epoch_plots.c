// Plots about tiered logs whose leader-epoch-checkpoint is lost or out of date; see scene.h.
#include "tests/sim/tier/scene.h"

#include "tests/sim/alarms.h"

static const char EPOCHS[] = "/data/t-0/leader-epoch-checkpoint";

// Offset 4 begins a new leader epoch, inside the second segment.
static struct ledger *begin_second_epoch(struct stage *s, const char *local_bytes)
{
    s->c.standalone = true;
    struct ledger *l = scene_begin(s, "1");
    stage_set_config(s, "t", "local.retention.bytes", local_bytes);
    scene_rounds(s);
    scene_fill(s, 4);
    stage_stop(s, 1);
    stage_up(s, "1");
    return l;
}

// No object fits, and none begins at offset 0, where a log without sluice.tier begins to look for them.
void plot_tier_old_epochs_without_file(struct stage *s)
{
    struct ledger *l = begin_second_epoch(s, "1");
    struct sim_host *host = stage_node(s, 1)->host;
    scene_fill(s, 6);
    scene_await_trim(s, "1", 9);
    scene_delete_records(s, 3 + run_below(s->r, 4));
    scene_rounds(s);
    stage_stop(s, 1);
    const char *old = run_chance(s->r, 1, 2) ? "0\n1\n0 0\n" : "0\n1\n0 3\n";
    stage_remove(s, 1, EPOCHS);
    SL_ASSERT(!sim_disk_create(host, EPOCHS) && !sim_disk_poke(host, EPOCHS, 0, old, strlen(old)));
    alarms_allow(host, EPOCHS, ALARM_SEGMENT);
    l->lost_epochs = l->has_wrong_epochs = true;
    stage_up(s, "1");
    scene_fill(s, 1);
    stage_kill(s, 1); // after a clean shutdown a checksum would expose the old file
    stage_remove(s, 1, "/data/t-0/sluice.tier");
    l->lost_file = true;
    stage_up(s, "1");
    scene_rounds(s);
    scene_audit(s, 1);
}

// Local retention is due at once, so the epochs are compared with the batches while the log has no leader epoch yet.
void plot_tier_epochs_lost_before_role(struct stage *s)
{
    stage_node(s, 1)->metadata_drive = true;
    struct ledger *l = begin_second_epoch(s, "-2");
    struct access *access = &l->t->nodes[0].access;
    scene_fill(s, 5);
    scene_rounds(s);
    access->reach = REACH_FAILS;
    stage_set_config(s, "t", "local.retention.bytes", "1");
    scene_rounds(s);
    stage_stop(s, 1);
    stage_remove(s, 1, EPOCHS);
    l->lost_epochs = true;
    access->reach = REACH_WELL;
    disks_slow(&s->c, stage_node(s, 1), DISK_METADATA, (50 + run_below(s->r, 150)) * MS);
    stage_up(s, "1");
    disks_slow(&s->c, stage_node(s, 1), DISK_METADATA, 0);
    scene_fill(s, 4);
    scene_await_trim(s, "1", 12);
    scene_audit(s, 1);
}
