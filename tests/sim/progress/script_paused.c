// Consumers leave responses unread that together are larger than the memory they came from (S13).
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

enum { PARTITIONS = 4, BATCH = 100000, BATCHES = 10, MEMORY = 2 << 20, PAUSE_MS = 20000 };

static struct crowd *begin(struct progress *p)
{
    struct crowd *c = progress_begin(
        p, (struct progress_setup){.bounds = {.reactors = 1, .read_cache = MEMORY, .recent = MEMORY},
                                   .settings = {{"sluice.zero.copy.min.bytes", "1000"}}});
    crowd_create_topic(c, "wide", PARTITIONS, 0);
    return c;
}

// It asks for one batch of each partition.
static void pause_at(struct crowd *c, int64_t offset)
{
    crowd_add(c, (struct crowd_clients){&crowd_paused_consumer, "wide", .bytes = BATCH + 1000,
                                        .pause_ms = PAUSE_MS, .offset = offset});
    crowd_pass(c, 5 * MS);
}

// The consumers check what they get.
static void resume(struct progress *p)
{
    crowd_wait(p->crowd);
    crowd_pass(p->crowd, 3000 * MS);
    if (progress_metric(p, 1, METRIC_PAUSED_CLOSED))
        run_fail(p->r, "a consumer that only paused was disconnected");
    uint64_t reread = progress_metric(p, 1, METRIC_REREAD_BYTES);
    crowd_pass(p->crowd, PAUSE_MS * MS);
    if (progress_metric(p, 1, METRIC_PAUSED_CLOSED) || progress_metric(p, 1, METRIC_REREAD_BYTES) == reread)
        run_fail(p->r, "the paused consumers did not get their records");
}

void script_paused_on_disk(struct progress *p)
{
    struct crowd *c = begin(p);
    crowd_fill(c, "wide", BATCHES, BATCH);
    crowd_create_topic(c, "other", 1, 0);
    crowd_fill(c, "other", 1, 9 * BATCH);
    progress_stop(p, 1);
    progress_start(p, 1);
    for (int64_t offset = 0; offset < BATCHES; offset++)
        pause_at(c, offset);
    crowd_add(c, (struct crowd_clients){&crowd_consumer, "other", .count = 1});
    resume(p);
}

void script_paused_at_tail(struct progress *p)
{
    struct crowd *c = begin(p);
    for (int64_t offset = 0; offset < BATCHES; offset++) {
        crowd_fill(c, "wide", 1, BATCH);
        pause_at(c, offset);
    }
    resume(p);
}
