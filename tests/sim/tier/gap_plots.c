// A plot in which a log continues from the store, and must not give the offsets of its lost records out again (T11); see scene.h.
#include "tests/sim/tier/scene.h"

enum { UPLOADED = 6, LOST = 2 };

static bool has_continued(struct stage *s)
{
    const struct ledger *l = scene_ledger(s);
    ledgers_look(l->t);
    return ledger_replica(l, 1) && ledger_replica(l, 1)->ends.appended_end >= UPLOADED;
}

// The only replica's disk is replaced. The power fails while its log moves to the store's end, or soon after.
void plot_tier_gap_after_crash(struct stage *s)
{
    struct ledger *l = scene_begin(s, "1");
    struct access *access = &s->r->tiering->nodes[0].access;
    scene_fill(s, UPLOADED + LOST);
    scene_await_trim(s, "1", UPLOADED);
    stage_power_cut(s, 1);
    machine_new_disk(&s->c, stage_node(s, 1));
    ledger_forget(l, UPLOADED);
    access->reach = REACH_FAILS;
    stage_up(s, "1");
    stage_give_up(s, 1);
    scene_elect(s, 1);
    access->reach = REACH_WELL;
    for (uint64_t until = sim_now_ns(s->r->w) + 10 * SEC; !has_continued(s); stage_pass(s, MS / 10))
        if (sim_now_ns(s->r->w) > until)
            run_fail(s->r, "the log does not continue at the store's end");
    if (run_chance(s->r, 1, 2))
        stage_pass(s, run_skewed(s->r, 1, 50 * MS));
    stage_power_cut(s, 1);
    stage_up(s, "1");
    int64_t first = scene_put(s, &BATCH_OPTIONS_DEFAULT);
    if (first < UPLOADED + TIERING_GAP)
        run_fail(s->r, "a record gets offset %lld, which a lost one may have had", (long long)first);
    stage_power_cut(s, 1);
    stage_up(s, "1");
    if (scene_put(s, &BATCH_OPTIONS_DEFAULT) >= first + TIERING_GAP)
        run_fail(s->r, "a later start leaves another gap");
    scene_fill(s, 6);
    scene_await_trim(s, "1", first + 1);
    scene_audit(s, 1);
}
