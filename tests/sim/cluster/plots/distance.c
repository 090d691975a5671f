// See distance.h.
#include "tests/sim/cluster/plots/distance.h"

#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"

static const char *const RACKS[] = {"replica.selector.class",
                                    "org.apache.kafka.common.replica.RackAwareReplicaSelector",
                                    "replica.fetch.wait.max.ms",
                                    "500",
                                    "max.incremental.fetch.session.cache.slots",
                                    "1000",
                                    NULL};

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
    uint64_t round_trip = begin(s, RACKS, 40), quick = 0;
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

// How much later than its producer's acknowledgement a record reaches a consumer that waits at this node.
static uint64_t consumer_delay(struct stage *s, int32_t node)
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic t = {
        .topic = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request request;
    struct kp_fetch_response response;
    kp_fetch_request_init(&request);
    kp_fetch_request_fetch_partition_init(&part);
    stage_pass(s, 100 * MS); // for the previous record
    part.fetch_offset = stage_ends(s, 1, "t").high_watermark;
    part.partition_max_bytes = request.topics_n = request.min_bytes = 1;
    request.max_wait_ms = 1000;
    request.topics = &t;
    struct stage_call *fetch = stage_begin_ask(s, node, KEY_FETCH, 12, &request, &response);
    stage_pass(s, (30 + run_below(s->r, 30)) * MS);
    stage_write(s, "t");
    uint64_t acknowledged = now(s);
    if (!stage_await_answer(fetch) || response.responses[0].partitions[0].records.n <= 0)
        run_fail(s->r, "a follower's consumer gets no record");
    run_say(s->r, "the consumer at node %d trails by %llu us", node,
            (unsigned long long)(now(s) - acknowledged) / 1000);
    return now(s) - acknowledged;
}

// Records are rare, so no later one brings the high watermark. Either follower may be the last to report.
void plot_consumer_at_follower(struct stage *s)
{
    enum { WRITES = 20 };
    uint32_t quick = 0;
    s->settings = RACKS;
    s->c.lag_ms = 30000;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "1");
    stage_pass(s, 3 * SEC);
    for (int i = 0; i < WRITES; i++)
        quick += consumer_delay(s, 2 + i % 2) < 6 * MS;
    if (quick < WRITES * 3 / 4)
        run_fail(s->r, "a follower's consumers trail the leader's");
}
