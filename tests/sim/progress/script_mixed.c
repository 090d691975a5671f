// Clients of every role work side by side, on records that a restart has left on disk only.
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

static void play(struct progress *p, bool cluster)
{
    struct crowd *c =
        progress_begin(p, (struct progress_setup){.cluster = cluster, .bounds = {.reactors = 2}});
    crowd_create_topic(c, "t", 6, 0);
    crowd_fill(c, "t", 4, 40000);
    progress_stop(p, 1);
    progress_start(p, 1);
    progress_await_isr(p);

    crowd_add(c, (struct crowd_clients){&crowd_paused_consumer, "t", .count = 3, .offset_step = 1});
    crowd_add(c, (struct crowd_clients){&crowd_slow_consumer, "t", .count = 2, .pause_ms = 10});
    crowd_add(c, (struct crowd_clients){&crowd_vanishing_consumer, "t", .count = 2, .pause_ms = 50});
    crowd_add(c, (struct crowd_clients){&crowd_paused_producer, "t", .bytes = 40000});
    crowd_add(c, (struct crowd_clients){&crowd_vanishing_producer, "t", .in_flight = 5, .pause_ms = 1});
    crowd_pass(c, 200 * MS);

    crowd_add(c, (struct crowd_clients){&crowd_producer, "t", .count = 20, .in_flight = 5, .width = 2});
    crowd_add(c, (struct crowd_clients){&crowd_committer, "t", .count = 20, .rounds = 2});
    crowd_add(c, (struct crowd_clients){&crowd_transactor, "t", .count = 5});
    crowd_add(c, (struct crowd_clients){&crowd_consumer, "t", .count = 2});
}

void script_mixed_broker(struct progress *p)
{
    play(p, false);
}

void script_mixed_cluster(struct progress *p)
{
    play(p, true);
}
