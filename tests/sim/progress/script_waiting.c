// Producers and committers wait for followers, whose fetches must still be served.
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

void script_many_waiting(struct progress *p)
{
    struct crowd *c =
        progress_begin(p, (struct progress_setup){.cluster = true, .bounds = {.ring_slots = 4}});
    crowd_create_topic(c, "t", 3, 1);
    crowd_add(c, (struct crowd_clients){&crowd_producer, "t", .count = 40, .in_flight = 30});
    crowd_add(c, (struct crowd_clients){&crowd_committer, "t", .count = 60});
}

// Requests that await followers exhaust request memory. Then half-sent ones do, while commits have to be replicated.
void script_request_memory(struct progress *p)
{
    struct crowd *c =
        progress_begin(p, (struct progress_setup){.cluster = true, .bounds = {.requests = 2 << 20}});
    crowd_create_topic(c, "t", 3, 1);
    sim_process_pause(p->nodes[1].process, 1000 * MS);
    crowd_add(c, (struct crowd_clients){&crowd_producer, "t", .count = 150, .in_flight = 12, .bytes = 3000});
    crowd_wait(c);
    crowd_add(c, (struct crowd_clients){&crowd_paused_producer, "t", .count = 150, .bytes = 20000,
                                        .pause_ms = 7000});
    crowd_pass(c, 100 * MS);
    crowd_add(c, (struct crowd_clients){&crowd_committer, "t", .count = 10, .rounds = 3});
    crowd_wait(c);
    crowd_pass(c, 7000 * MS);
}

void script_silent_follower(struct progress *p)
{
    struct crowd *c =
        progress_begin(p, (struct progress_setup){.cluster = true, .bounds = {.requests = 2 << 20}});
    crowd_create_topic(c, "t", 1, 1);
    sim_process_pause(p->nodes[2].process, 6500 * MS);
    crowd_add(
        c, (struct crowd_clients){&crowd_paused_producer, "t", .count = 12, .bytes = 200000, .pause_ms = 1});
    crowd_pass(c, 100 * MS);
    crowd_add(c, (struct crowd_clients){&crowd_producer, "t", .bytes = 200000, .acks_one = true});
    crowd_wait(c);
    crowd_pass(c, 7000 * MS);
}
