// The result of a search for the highest rate that one cluster or two sustain at a bound on the p99, and its presentation.
// Side 0 is A, or the only cluster. One thread; no I/O.
#ifndef SLUICE_BENCH_LOAD_CAPACITY_RESULT_H
#define SLUICE_BENCH_LOAD_CAPACITY_RESULT_H

#include "bench/load/cost/cost.h"
#include "engine/base/sbuf.h"

struct comparison;
struct plan;

enum { CAPACITY_STEPS_MAX = 256 }; // of one side

// What a rate counts in a second. A replay's rate is its scale, which is a multiple of comparison.unit.
enum capacity_unit { CAPACITY_RECORDS, CAPACITY_OFFSETS, CAPACITY_TRANSACTIONS, CAPACITY_SCALE };

enum capacity_phase { CAPACITY_WARM, CAPACITY_SEARCH, CAPACITY_CONFIRM };

// Why a step's rate was not sustained. Of several reasons, a step has the first.
enum capacity_failure {
    CAPACITY_SUSTAINED,
    CAPACITY_UNACKNOWLEDGED, // the acknowledgements fell behind the offered rate
    CAPACITY_UNREAD,         // the consumers fell behind
    CAPACITY_SLOW,           // the p99 was above the bound
};

// One run at one rate. The steps of the warm-up are not judged, and do not belong in a plot of the p99.
struct capacity_step {
    enum capacity_phase phase;
    double offered;
    double achieved; // acknowledged; in a replay, the part of the scale that was
    double consumed; // read by the mean subscription; `achieved` without consumers, and in a replay
    double records_per_s, mb_per_s, wire_mb_per_s; // acknowledged; MB of keys and values, and MB as sent
    double p50_ms, p99_ms;                         // those that the bound applies to: see capacity.end_to_end
    double p999_ms, max_ms;                        // likewise
    double ack_p99_ms;                             // until the acknowledgement
    double late_ms;                                // the p99 of the generator's own lateness
    double batch_bytes, batch_records; // the means of the batches that the cluster received, as sent; 0: none
    enum capacity_failure failure;
    bool generator; // the generator may have caused the failure
    bool throttled; // by a quota
    bool crowded;   // local brokers and the generator together kept the machine's cores busy
    bool pooled;    // some of its batches came from the generator's pool
    struct cost cost;
};

// What kept a side's rate from being higher. With all but the first, the cluster sustains "at least" that rate.
enum capacity_limit {
    CAPACITY_CLUSTER,
    CAPACITY_GENERATOR,
    CAPACITY_HIGHEST, // ramp.to, or the largest scale that the generator can play
    CAPACITY_DISK,    // the disks had no room for the next step
    CAPACITY_TIME,    // ramp.limit.s
    CAPACITY_STOPPED, // by a signal or an error
};

struct capacity_side {
    struct capacity_step steps[CAPACITY_STEPS_MAX]; // in the order in which they ran
    uint32_t steps_n;
    // The rate that was sustained in all rounds of a confirmation. 0: none, because no rate was sustained (then `limit` is
    // CAPACITY_CLUSTER or CAPACITY_GENERATOR), or because the search ended early.
    double rate;
    double unconfirmed; // if it ended early: its best estimate of the rate, or 0
    enum capacity_limit limit;
    // These point into `steps`, or are NULL.
    const struct capacity_step *typical;   // of the rounds that held at `rate`, the one with the median p99
    const struct capacity_step *failed;    // the last failure at the lowest rate that was too much
    const struct capacity_step *unbounded; // the step that shows `unbounded_rate`
    double unbounded_rate;   // acknowledged and read, whatever the latency; at least `rate`; 0: not measured
    bool unbounded_at_least; // the generator or ramp.to was its limit
    bool steady;             // its speed had stopped rising when the warm-up ended
    uint32_t lowered;        // confirmations that failed
    uint32_t rounds_run, rounds_held; // in all confirmations together
    bool hurried; // a confirmation failed when the time was short, so rounds at higher rates count for `rate`
};

// How the true ratio relates to the stated one.
enum capacity_ratio { CAPACITY_NO_RATIO, CAPACITY_ABOUT, CAPACITY_AT_LEAST, CAPACITY_AT_MOST };

struct capacity {
    // The clusters (`targets`, with labels and products), the date, the command, the machine, `notes` and `failed`. Its only load has
    // `keys`, and each side's `syncs`, but no rounds. A replay has `unit` and `recording`.
    const struct comparison *facts;
    const struct plan
        *plan; // the whole load, with its defaults; `rate` and the durations are those of no step
    uint32_t sides_n;
    enum capacity_unit unit;
    double bound_ms;
    bool
        end_to_end; // the bound applies until a consumer has a record, and not only until its acknowledgement
    uint32_t rounds;                 // of a confirmation
    double step_s, round_s, seconds; // the lengths of a step, of a round, and of the whole search
    uint32_t renewals;               // how often the topics were deleted to make room on the disks
    struct capacity_side sides[2];
    double
        ratio; // B's rate divided by A's; 0 with CAPACITY_NO_RATIO: a side has no rate, or both have only a lower bound
    enum capacity_ratio ratio_is;
    char
        winner; // 'A' or 'B'; 0 if the difference could be noise, or the lower rate is only a lower bound or a quota's
};

// ---- report*.c ------------------------------------------------------------------------------------------------------
// These append the one plain sentence with the result, the report for a terminal, and a whole page. The last two escape all text.
void capacity_sentence(const struct capacity *c, struct sbuf *out);
void capacity_text(const struct capacity *c, struct sbuf *out);
void capacity_html(const struct capacity *c, struct sbuf *out);

// ---- json.c ---------------------------------------------------------------------------------------------------------
// Appends the member "capacity" to an open object; for a replay also "ramp_a" and "ramp_b".
void capacity_json(const struct capacity *c, struct sbuf *out);

#endif
