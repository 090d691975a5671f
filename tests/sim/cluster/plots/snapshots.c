// Plots in which all disks of node 1 go back within one incarnation; see stage.h. It is the first to return, so
// no leader can tell it what it lacks.
#include "tests/sim/cluster/plots/stage.h"

static void begin(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
}

static void restore_and_return(struct stage *s, struct sim_host *snapshot)
{
    stage_restore(s, 1, snapshot);
    if (run_chance(s->r, 1, 2))
        stage_power_cut(s, 1);
    stage_up(s, "1");
    stage_pass(s, SEC);
    stage_up(s, "2");
    stage_verify(s, "t");
}

static void cut_all_power(struct stage *s)
{
    stage_power_cut(s, 1);
    stage_power_cut(s, 2);
    stage_power_cut(s, STAGE_CONTROLLER);
    stage_up(s, "4");
}

// The broker has been busy for so long that it reports only once in a heartbeat interval.
void plot_snapshot_and_power_failure(struct stage *s)
{
    begin(s);
    for (uint32_t writes = run_below(s->r, 30); writes > 0; writes--) {
        stage_write(s, "t");
        stage_pass(s, 200 * MS);
    }
    struct sim_host *snapshot = stage_snapshot(s, 1);
    stage_write(s, "t");
    stage_pass(s, SEC);
    cut_all_power(s);
    restore_and_return(s, snapshot);
}

void plot_snapshot_and_shutdown(struct stage *s)
{
    begin(s);
    stage_pass(s, SEC);
    struct sim_host *snapshot = stage_snapshot(s, 1);
    stage_write(s, "t");
    stage_stop(s, 1);
    stage_stop(s, 2);
    restore_and_return(s, snapshot);
}

// The next run keeps the incarnation and the broker epoch.
void plot_snapshot_between_runs(struct stage *s)
{
    begin(s);
    stage_stop(s, 1);
    struct sim_host *snapshot = stage_snapshot(s, 1);
    stage_up(s, "1");
    stage_await_sets(s, "t", "12", "");
    stage_write(s, "t");
    cut_all_power(s);
    restore_and_return(s, snapshot);
}

// A report from before the snapshot arrives last.
void plot_snapshot_and_late_report(struct stage *s)
{
    begin(s);
    stage_pass(s, SEC);
    sim_hold_request(s->r->w, 1, SIM_PLACES, KEY_BROKER_REGISTRATION);
    stage_write(s, "t");
    stage_pass(s, 2 * SEC);
    struct sim_host *snapshot = stage_snapshot(s, 1);
    stage_write(s, "t");
    stage_pass(s, SEC);
    sim_release_requests(s->r->w);
    stage_pass(s, SEC);
    cut_all_power(s);
    restore_and_return(s, snapshot);
}

// A commit takes most of a heartbeat interval, and three brokers have progress to report all the time.
void plot_reports_to_slow_controller(struct stage *s)
{
    s->two_voters = true;
    stage_up(s, "45123");
    stage_create(s, "t", "123", "2");
    sim_link_delay(s->r->w, STAGE_CONTROLLER, STAGE_SPARE, 300 * MS);
    int32_t epoch = stage_partition(s, "t")->partition_epoch;
    for (uint64_t until = sim_now_ns(s->r->w) + 20 * SEC; sim_now_ns(s->r->w) < until;) {
        (void)stage_try_write(s, "t", 1);
        stage_pass(s, 100 * MS);
    }
    uint64_t asked = sim_now_ns(s->r->w);
    if (!stage_create_at(s, "1", "new", "1", "1") || sim_now_ns(s->r->w) - asked > 2 * SEC)
        run_fail(s->r, "the controller has no time to create a topic");
    if (stage_partition(s, "t")->partition_epoch != epoch)
        run_fail(s->r, "a broker was fenced while the controller was slow");
}

// A copy of node 1's machine waits to register, and gets its turn when the original has stopped.
void plot_clone_outlasts_original(struct stage *s)
{
    begin(s);
    stage_pass(s, SEC);
    stage_restore(s, STAGE_SPARE, stage_snapshot(s, 1));
    for (uint32_t starts = 1 + run_below(s->r, 5); starts > 0; starts--) {
        stage_power_cut(s, STAGE_SPARE);
        stage_start(s, STAGE_SPARE);
        stage_pass(s, SEC);
    }
    stage_write(s, "t");
    stage_stop(s, 2);
    stage_stop(s, 1);
    STAGE_AWAIT(s, broker_serving(stage_node(s, STAGE_SPARE)->b), "the clone does not register");
    stage_pass(s, SEC);
    stage_up(s, "2");
    stage_verify(s, "t");
}
