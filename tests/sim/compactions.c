// See compactions.h.
#include "tests/sim/compactions.h"

#include "engine/base/time_units.h"

enum { PATIENCE_S = 60, PATIENCE_ROUNDS = 1000 }; // without a change of the bytes that are due

bool compactions_are_finished(const struct metrics *metrics, uint32_t reactors)
{
    for (const struct metrics *m = metrics; m < metrics + reactors; m++)
        if (metric_get(m, METRIC_COMPACTION_DUE_BYTES) || metric_get(m, METRIC_COMPACTION_FAILED) ||
            metric_get(m, METRIC_COMPACTION_MAP_BYTES))
            return false;
    return true;
}

static uint64_t sum_of(const struct metrics *metrics, uint32_t reactors, enum metric_id id)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < reactors; i++)
        sum += metric_get(&metrics[i], id);
    return sum;
}

void compactions_await(struct run *r, const struct metrics *metrics, uint32_t reactors)
{
    uint64_t due = 0, rounds_then = 0, changed_at = sim_now_ns(r->w);
    do {
        sim_run(r->w, (100 + 2 * (uint64_t)r->k.cleaner_ms) * MS, NULL, NULL);
        uint64_t left = sum_of(metrics, reactors, METRIC_COMPACTION_DUE_BYTES);
        uint64_t rounds = sum_of(metrics, reactors, METRIC_COMPACTIONS);
        if (left != due) {
            changed_at = sim_now_ns(r->w);
            rounds_then = rounds;
        }
        due = left;
        if (sum_of(metrics, reactors, METRIC_COMPACTION_FAILED))
            run_fail(r, "compaction fails although the faults have ended");
        if (sim_now_ns(r->w) - changed_at > PATIENCE_S * SECOND || rounds - rounds_then > PATIENCE_ROUNDS)
            run_fail(r, "compaction does not finish: %llu bytes stay due", (unsigned long long)due);
    } while (!compactions_are_finished(metrics, reactors));
}
