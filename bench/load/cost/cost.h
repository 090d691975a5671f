// What a load cost the brokers: their CPU and memory over the measured time, and for Sluice how much of its limits it used.
// The figures come from the plan's `pids`, or else from its `metrics`. A finished run has them in `cost` of struct conduct.
// This is plain data, and its functions do no I/O. Any thread may call them.
#ifndef SLUICE_BENCH_LOAD_COST_COST_H
#define SLUICE_BENCH_LOAD_COST_COST_H

#include "engine/base/sbuf.h"

struct json;

enum cost_state {
    COST_NOT_ASKED, // The plan has neither `pids` nor `metrics`. A struct of zeros is in this state.
    COST_UNKNOWN,   // A broker restarted, could not be read, or was left out.
    COST_KNOWN,
};

// In the order in which reports show them. Each is of all brokers together, unless its name says otherwise.
enum cost_figure {
    COST_CORES,
    COST_US_PER_RECORD, // CPU for an acknowledged record or offset; with consumers alone, for a record that was read
    COST_MS_PER_MB, // CPU for a MB, as the run's throughput counts them
    COST_MEMORY_MB, // resident, without the page cache; each broker's higher value at the two ends of the time
    COST_THREAD_SHARE, // 0 to 1: how busy the busiest thread of any broker was; only Sluice says
    COST_DISK_SHARE,   // of its limit, of the disk that came closest to it; only Sluice says
    COST_FIGURES
};

struct cost {
    enum cost_state state;
    uint32_t brokers; // processes that were read
    bool of_offsets;  // the load commits offsets, which stand for its records
    bool has[COST_FIGURES];
    double figures[COST_FIGURES]; // valid where `has` is set
    double
        exporter_cores; // The JMX exporter 1.x took up to so many of the cores to serve this program; 0: few or none.
    char thread[96]; // with COST_THREAD_SHARE: the thread and its broker
    char why[320];   // with COST_UNKNOWN: the reason, without a full stop
};

// From this share on, requests queue for a thread or a disk.
#define COST_RAN_OUT 0.85

// What the brokers did in the measured time. A count of 0 gives no figure.
struct cost_work {
    double seconds, records, bytes;
    bool of_offsets;
};

void cost_set(struct cost *cost, enum cost_figure figure, double value);
// Sets the reason, and removes all figures.
__attribute__((format(printf, 2, 3))) void cost_set_unknown(struct cost *cost, const char *fmt, ...);
// Sets the CPU for a record and for a MB, if the cores are known.
void cost_divide(struct cost *cost, struct cost_work work);

// The cost of `n` rounds of one load: the median of each figure. It is unknown unless more than half of the rounds are known.
struct cost cost_median(const struct cost *rounds, uint32_t n);

// A figure's name with its unit, for a table: "broker cores".
const char *cost_figure_name(enum cost_figure figure);
// Appends a figure without its unit, a share in percent, or "unknown".
void cost_figure_text(const struct cost *cost, enum cost_figure figure, struct sbuf *out);
// Appends the CPU and memory in one line without a full stop, or why they are unknown, or how to get them.
// `compared`: the advice names the options of a comparison.
void cost_text(const struct cost *cost, bool compared, struct sbuf *out);
// Appends what ran out, such as "disk throughput ran out: it was at 98 % of its limit", or else the shares that are known. It has no full
// stop. Returns false, and appends nothing, if no share is known.
bool cost_limit_text(const struct cost *cost, struct sbuf *out);
// Appends an object as the member `name`, or as an element for NULL.
void cost_json(const struct cost *cost, const char *name, struct sbuf *out);
// Reads such an object, which may be NULL or damaged: then the cost is not asked for, or unknown.
struct cost cost_read_json(const struct json *j);

#endif
