// Compaction or retention removes the segments of responses that a consumer and a follower have begun to read (S13).
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

// Keys have one random byte, so that among so many batches some recur.
enum { PARTITIONS = 2, BATCH = 5000, BATCHES = 80, PAUSE_MS = 4000 };

static struct crowd *begin(struct progress *p, bool cluster, const char *policy)
{
    struct crowd *c =
        progress_begin(p, (struct progress_setup){.cluster = cluster,
                                                  .patience_ms = 15000,
                                                  .settings = {{"log.cleanup.policy", policy},
                                                               {"log.segment.bytes", "500000"},
                                                               {"log.retention.bytes", "450000"},
                                                               {"log.retention.check.interval.ms", "100"},
                                                               {"log.cleaner.backoff.ms", "100"},
                                                               {"log.cleaner.dedupe.buffer.size", "1048576"},
                                                               {"replica.lag.time.max.ms", "1000"},
                                                               {"min.insync.replicas", "1"}}});
    crowd_create_topic(c, "busy", PARTITIONS, cluster ? 1 : 0);
    return c;
}

// To each partition, without waiting for the follower.
static void write_batches(struct crowd *c, uint32_t n)
{
    crowd_add(c, (struct crowd_clients){&crowd_producer, "busy", .count = PARTITIONS, .rounds = n,
                                        .bytes = BATCH, .acks_one = true});
}

static uint64_t removals(const struct progress *p)
{
    return progress_metric(p, 1, METRIC_COMPACTIONS) + progress_metric(p, 1, METRIC_SEGMENTS_REMOVED);
}

// The reader has stopped in the middle of a response, for PAUSE_MS.
static void replace_and_resume(struct progress *p)
{
    crowd_pass(p->crowd, 1200 * MS);
    uint64_t before = removals(p);
    if (!progress_metric(p, 1, METRIC_RESPONSES_UNPINNED))
        run_fail(p->r, "no response has waited for its reader");
    write_batches(p->crowd, 2 * BATCHES);
    crowd_pass(p->crowd, 2000 * MS);
    uint64_t reread = progress_metric(p, 1, METRIC_REREAD_BYTES);
    if (removals(p) < before + PARTITIONS)
        run_fail(p->r, "the segments were not replaced in time");
    crowd_pass(p->crowd, PAUSE_MS * MS);
    if (progress_metric(p, 1, METRIC_PAUSED_CLOSED))
        run_fail(p->r, "a response was given up although its file was still there");
    if (progress_metric(p, 1, METRIC_REREAD_BYTES) == reread)
        run_fail(p->r, "the reader did not get the rest of its response");
}

static void consumer(struct progress *p, const char *policy)
{
    struct crowd *c = begin(p, false, policy);
    crowd_fill(c, "busy", BATCHES, BATCH);
    crowd_add(c, (struct crowd_clients){&crowd_paused_consumer, "busy", .pause_ms = PAUSE_MS});
    replace_and_resume(p);
}

void script_consumer_compacted(struct progress *p)
{
    consumer(p, "compact");
}

void script_consumer_expired(struct progress *p)
{
    consumer(p, "delete");
}

struct pauser {
    struct progress *p;
    bool done;
};

// Only records make so large a send.
// NOLINTNEXTLINE(readability-non-const-parameter): a sim_alter_fn
static void pause_follower(void *arg, uint8_t *bytes, uint32_t n)
{
    struct pauser *x = arg;
    if (n < 4 * BATCH || x->done)
        return;
    sim_process_pause(x->p->nodes[2].process, PAUSE_MS * MS);
    x->done = true;
}

void script_follower_compacted(struct progress *p)
{
    struct crowd *c = begin(p, true, "compact");
    sim_process_pause(p->nodes[2].process, 1500 * MS);
    write_batches(c, BATCHES);
    crowd_wait(c);
    struct pauser pauser = {.p = p};
    sim_link_alter(p->r->w, 1, 3, pause_follower, &pauser);
    for (uint64_t until = sim_now_ns(p->r->w) + 10 * SEC; !pauser.done; crowd_pass(c, 10 * MS))
        if (sim_now_ns(p->r->w) > until)
            run_fail(p->r, "the follower does not fetch");
    sim_link_alter(p->r->w, 1, 3, NULL, NULL);
    replace_and_resume(p);
}
