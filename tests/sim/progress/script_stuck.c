// A broker whose requests make no progress reports that, recovers, and does not wait for them at shutdown.
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

static bool shutdown_abandoned;

static void abandon(void)
{
    shutdown_abandoned = true;
}

static void expect_after(struct progress *p, uint32_t seconds, bool stuck)
{
    crowd_pass(p->crowd, 1000 * MS * seconds);
    if (progress_metric(p, 1, METRIC_STUCK) != stuck)
        run_fail(p->r, "sluice_stuck is not %d after %u s more", stuck, seconds);
}

static void get_stuck(struct progress *p)
{
    sim_disk_freeze_drive(p->nodes[0].host, 0, true);
    crowd_add(p->crowd,
              (struct crowd_clients){&crowd_vanishing_producer, CROWD_CONTROL_TOPIC, .pause_ms = 100});
    expect_after(p, 25, false);
    if (progress_metric(p, 1, METRIC_RESOURCE_WAIT_INTERNAL_REQUESTS) < 23000 ||
        progress_metric(p, 1, METRIC_RESOURCE_USED_INTERNAL_REQUESTS) != 1)
        run_fail(p->r, "the metrics do not show the waiting request");
    expect_after(p, 10, true);
}

void script_stuck_is_visible(struct progress *p)
{
    progress_begin(p, (struct progress_setup){0});
    shutdown_abandoned = false;
    broker_on_stuck_shutdown(p->nodes[0].broker, abandon);
    get_stuck(p);
    sim_disk_freeze_drive(p->nodes[0].host, 0, false);
    expect_after(p, 2, false);
    expect_after(p, 40, false);
    get_stuck(p);
    if (shutdown_abandoned)
        run_fail(p->r, "the broker gave up without a signal");
    reactor_group_stop(broker_group(p->nodes[0].broker));
    expect_after(p, 7, true);
    if (!shutdown_abandoned)
        run_fail(p->r, "the shutdown waits for stuck requests");
    sim_disk_freeze_drive(p->nodes[0].host, 0, false);
    progress_stop(p, 1);
    progress_start(p, 1);
}
