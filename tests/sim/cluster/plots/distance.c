// See distance.h.
#include "tests/sim/cluster/plots/distance.h"

static uint64_t now(const struct stage *s)
{
    return sim_now_ns(s->r->w);
}

// Returns the round trip between node 3 and the leader of "t".
static uint64_t begin(struct stage *s, const char *const *settings, uint32_t most_ms)
{
    uint64_t round_trip = (20 + run_below(s->r, most_ms - 19)) * MS;
    s->settings = settings;
    s->c.lag_ms = 30000;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "1");
    sim_link_delay(s->r->w, 1, 3, round_trip / 2);
    sim_link_delay(s->r->w, 3, 1, round_trip / 2);
    return round_trip;
}

// A response holds ten records, and six to eight arrive in a round trip.
void plot_distant_replica_rejoins(struct stage *s)
{
    static const char *const SETTINGS[] = {"replica.fetch.max.bytes", "770", NULL};
    uint64_t round_trip = begin(s, SETTINGS, 100), gap = round_trip / (6 + run_below(s->r, 3));
    stage_stop(s, 3);
    stage_start(s, 3);
    for (uint64_t until = now(s) + 2 * SEC + 80 * round_trip; stage_partition(s, "t")->isr_n < 3;
         stage_pass(s, gap)) {
        if (now(s) > until)
            run_fail(s->r, "a distant replica does not rejoin");
        stage_begin_write(s, "t");
    }
}

// A write takes one round trip, and consumers of the follower still get the last record soon.
void plot_distant_racks(struct stage *s)
{
    enum { WRITES = 40 };
    static const char *const SETTINGS[] = {"replica.selector.class",
                                           "org.apache.kafka.common.replica.RackAwareReplicaSelector",
                                           "replica.fetch.wait.max.ms",
                                           "500",
                                           "max.incremental.fetch.session.cache.slots",
                                           "1000",
                                           NULL};
    uint64_t round_trip = begin(s, SETTINGS, 40), quick = 0;
    stage_pass(s, 3 * SEC);
    for (int i = 0; i < WRITES; i++) {
        uint64_t since = now(s);
        stage_write(s, "t");
        quick += now(s) - since < round_trip * 3 / 2;
    }
    if (quick < WRITES / 2)
        run_fail(s->r, "writes take two round trips");
    stage_pass(s, 150 * MS);
    if (stage_ends(s, 3, "t").high_watermark != stage_ends(s, 1, "t").appended_end)
        run_fail(s->r, "a follower learns of the high watermark late");
}
