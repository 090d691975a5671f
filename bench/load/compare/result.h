// The result of loads that ran in rounds on the clusters A and B, or on A alone, and its presentation as text, JSON and HTML.
// A single run is one round of one load on A. One thread; no I/O.
#ifndef SLUICE_BENCH_LOAD_COMPARE_RESULT_H
#define SLUICE_BENCH_LOAD_COMPARE_RESULT_H

#include "bench/load/at/effects.h"
#include "bench/load/checks.h"
#include "bench/load/cost/cost.h"
#include "bench/load/existing.h"
#include "bench/load/verdict.h"

struct capacity;
struct conduct;

enum { COMPARE_ROUNDS_MAX = VERDICT_ROUNDS_MAX, COMPARE_LOADS_MAX = 16 };

// In the table's order. Warnings and plots refer to ranges of them.
enum compare_metric {
    COMPARE_HIGHEST_RATE,
    COMPARE_MB_PER_S,
    COMPARE_RECORDS_PER_S,
    COMPARE_OFFSETS_PER_S,
    COMPARE_TRANSACTIONS_PER_S,
    COMPARE_P50_MS,
    COMPARE_P99_MS,
    COMPARE_P999_MS,
    COMPARE_P9999_MS,
    COMPARE_SERVICE_P99_MS,
    COMPARE_COMMIT_P99_MS,
    COMPARE_PAUSE_MS,
    COMPARE_E2E_P50_MS,
    COMPARE_E2E_P99_MS,
    COMPARE_E2E_P999_MS,
    COMPARE_E2E_P9999_MS,
    COMPARE_READ_MB_PER_S,
    COMPARE_CATCHUP_MB_PER_S,
    COMPARE_DRAIN_MB_PER_S,
    COMPARE_METRICS
};

// What can weaken a round's figures, and the unit of its amount.
enum compare_flaw {
    COMPARE_LATE,           // ms, the generator's p99
    COMPARE_OUTAGE,         // reconnects and retries
    COMPARE_UNACKNOWLEDGED, // records
    COMPARE_UNREAD,         // records
    COMPARE_HELD_BACK,      // percent of a recording's records
    COMPARE_NOT_CARRIED,    // percent of the offered records, by report_carried
    COMPARE_NOT_READ,       // percent of the acknowledged ones, by report_read_share
    COMPARE_UNHEALTHY,      // 1
    COMPARE_FAULTY,         // 1
    COMPARE_THROTTLED,      // requests
    COMPARE_FEW_SAMPLES,    // records
    COMPARE_FEW_E2E_SAMPLES,
    COMPARE_FLAWS
};

enum compare_series {
    SERIES_PRODUCED,
    SERIES_CONSUMED,
    SERIES_P99_MS,
    SERIES_E2E_P99_MS,
    SERIES_MAX_MS, // only with --at, where latencies are by the time at which records were due
    SERIES_BACKLOG,
    SERIES_RECORDS,
    SERIES_COUNT
};

// An interval of a round's measured time, mostly a second.
struct compare_point {
    uint32_t round;                // from 0
    double t;                      // s, of its middle
    double values[SERIES_COUNT];   // the first two in MB/s, the last in records/s
    bool at_least[TIMELINE_KINDS]; // its latencies, with --at
};

// One rate of a rising load, in all rounds that reached it.
struct compare_step {
    double rate, p99_ms[COMPARE_ROUNDS_MAX];
    uint32_t runs, held;
};

// A curve has the latencies from p50 to p99.99. Point i lies at so many nines: 1 is p90, 2 is p99.
enum { COMPARE_CURVE = 38 };
double compare_nines(uint32_t i);

// The batches that a cluster acknowledged. Their bytes are as on the wire.
struct compare_batches {
    double batches, records, wire_bytes;
    bool pooled; // some came from the generator's pool
};

// One load on one cluster.
struct compare_side {
    uint32_t rounds;
    double values[COMPARE_METRICS][COMPARE_ROUNDS_MAX];  // 0: none
    double curves[2][COMPARE_CURVE][COMPARE_ROUNDS_MAX]; // ms: to the acknowledgement, and end to end
    double flaws[COMPARE_FLAWS][COMPARE_ROUNDS_MAX];     // 0: the round is free of it
    bool throttled;                                      // in any run, also in a step of a ramp
    uint32_t unrecovered;                                // rounds: see report_recovered
    struct existing_syncs syncs;
    struct compare_batches batches;              // of all rounds
    struct cost costs[COMPARE_ROUNDS_MAX];       // cost_median sums them up
    bool invalid[COMPARE_ROUNDS_MAX];            // the round failed a check
    const char *why_invalid;                     // of the first such round, or NULL: see checks_reason
    char failed_check[CHECK_TEXT_MAX];           // and the message
    struct effect *commands[COMPARE_ROUNDS_MAX]; // of --at; each round has the load's `commands_n`
    struct compare_point *points;
    struct compare_step *steps; // by rate
    uint32_t points_n, points_cap, steps_n, steps_cap;
    struct sbuf runs; // the JSON of each, with commas
};

struct compare_load {
    char name[128], purpose[256], description[384];
    struct sbuf keys;                       // all of its plan
    struct sbuf words;                      // see words_load
    struct sbuf notes;                      // one sentence a line; a warning begins with "Warning: "
    const char *load_warning, *e2e_warning; // as a run's `warnings`
    double seconds;                         // of the longest round
    double drain_s, bound_ms, rate;         // as in its plan
    bool commits;                           // it writes offsets, and no records
    uint32_t commands_n;
    struct compare_side sides[2];
};

// A cluster and the first load's topics, as found.
struct compare_target {
    const char *address;
    char cluster_id[128], settings[512];
    uint32_t brokers, partitions, replicas;
    uint32_t default_replicas; // as in struct cluster
    enum existing_sync sync;
    char product[192];
    const char *label, *protocol; // or NULL
};

// It begins as zeros, and takes a few MB.
struct comparison {
    const char *title, *acks;
    char date[32];
    struct sbuf command, machine;
    struct compare_target targets[2];
    bool alone;  // there is no B
    bool failed; // it ended early, or records were lost
    struct compare_load loads[COMPARE_LOADS_MAX];
    uint32_t loads_n;
    struct sbuf notes;               // as a load's
    struct sbuf outage;              // of a single run: see report_alarms
    const struct capacity *capacity; // of a search, in place of the rounds; else NULL
    struct sbuf run_json; // of a search on one cluster without a recording: its JSON, but for `capacity`
    // Of a replay; else NULL or empty.
    const char *unit;      // what a scale of 1 is
    struct sbuf recording; // as `sluice bench show` prints it
};

static inline uint32_t compare_sides(const struct comparison *c)
{
    return c->alone ? 1 : 2;
}

// ---- result.c: collecting -------------------------------------------------------------------------------------------
// Without a name it takes the plan's.
struct compare_load *compare_new_load(struct comparison *c, const char *name, const struct plan *plan);
// Keeps a run's JSON, and from a cluster's first run its facts.
void compare_keep_run(struct comparison *c, uint32_t load, uint32_t side, const struct conduct *run);
// The same, and its figures as that side's next round.
void compare_keep_round(struct comparison *c, uint32_t load, uint32_t side, const struct conduct *run);
// Frees what it holds, but not `c`.
void compare_free(struct comparison *c);

// ---- figures.c: judging ---------------------------------------------------------------------------------------------
// The rounds that all sides have finished. Nothing else is presented.
uint32_t compare_rounds(const struct comparison *c, const struct compare_load *load);
bool compare_is_measured(const struct comparison *c, const struct compare_load *load);

struct compare_spread {
    double median, low, high;
};
// Of up to COMPARE_ROUNDS_MAX values; zeros if there are none.
struct compare_spread compare_spread_of(const double *values, uint32_t n);
// The same without the zeros, which are rounds without a sample.
struct compare_spread compare_spread_of_times(const double *values, uint32_t n);

struct compare_figure {
    const char *name;
    struct compare_spread sides[2];
    bool at_least[2];  // a round ended without some of the records
    bool incomparable; // it is a time, and a side did not carry the load
    double ratio;      // of the medians, B/A; 0: none
    struct verdict verdict;
    char text[96]; // the verdict in words
};
// False if the load has no such figure.
bool compare_figure(const struct comparison *c, const struct compare_load *load, enum compare_metric metric,
                    struct compare_figure *out);

// It counts quantities: a load's figures that measure the same thing, such as MB/s and records/s, count once. A side wins a quantity if it
// wins one of its figures, and the other side none.
struct compare_tally {
    uint32_t quantities, kinds[VERDICT_B + 1];
    uint32_t figures;     // of all quantities
    uint32_t split;       // of the open ones: each side wins a figure
    uint32_t weakened;    // of the wins: a warning applies to each figure that was won
    uint32_t more_rounds; // the fewest that would name another winner, or 0
};
// Of one load, or of all for NULL.
struct compare_tally compare_tally(const struct comparison *c, const struct compare_load *load);
// Appends a line for each load in which a side did not carry the load, failed a check, or did not recover. A report begins with them.
void compare_outages(const struct comparison *c, struct sbuf *out);
// Appends the outcome of the whole comparison, with its confidence; nothing if no figure is compared.
void compare_summary(const struct comparison *c, struct sbuf *out);

// Appends, one a line, the warnings whose last weakened figure in the table is `metric`.
void compare_warnings(const struct comparison *c, const struct compare_load *load, enum compare_metric metric,
                      struct sbuf *out);
// Appends a few words for each flaw that weakens this figure of a side, with commas.
void compare_flaws(const struct comparison *c, const struct compare_load *load, enum compare_metric metric,
                   uint32_t side, struct sbuf *out);
// Appends, one a line, the notes and warnings on the whole.
void compare_notes(const struct comparison *c, struct sbuf *out);
// 'A' or 'B' if only that side syncs before it acknowledges, else 0.
char compare_only_synced(const struct comparison *c);

// ---- table.c --------------------------------------------------------------------------------------------------------
// Cells are label, A, B, ratio and verdict, never NULL, not escaped, and valid during the call.
// A COMPARE_SECTION has a load's name and description, and the kinds after it have one sentence.
enum { COMPARE_CELLS = 5 };
struct compare_row {
    enum compare_kind {
        COMPARE_FACT,
        COMPARE_FIGURE,
        COMPARE_SECTION,
        COMPARE_RESULT,
        COMPARE_NOTE,
        COMPARE_WARNING
    } kind;
    const char *cells[COMPARE_CELLS];
    const char *flaws[2]; // of a figure's A and B; may be NULL
    struct verdict verdict;
};
struct compare_rows {
    const struct comparison *c;
    void (*row)(void *arg, const struct compare_row *row);
    void *arg;
};
// One row, and one for each line. A line that begins with "Warning: " is a COMPARE_WARNING.
void compare_emit(const struct compare_rows *r, enum compare_kind kind, const char *label, const char *a,
                  const char *b);
void compare_emit_lines(const struct compare_rows *r, enum compare_kind kind, const struct sbuf *lines);
void compare_fact_rows(const struct compare_rows *r);
void compare_load_rows(const struct compare_rows *r, const struct compare_load *load);
// The commands of --at, by command and side: of every round, or only of the worst. The caller frees the `*n` rows.
struct effect_row *compare_command_rows(const struct comparison *c, const struct compare_load *load,
                                        bool every_round, uint32_t *n);
// What goes before a figure that is a lower bound.
#define COMPARE_AT_LEAST "at least "
// The outcome, and the notes on the whole.
void compare_result_rows(const struct compare_rows *r);

// Appends the rows that `rows` emits, escaped and in columns, for a terminal. It calls `rows` twice.
void compare_print(const struct comparison *c, void (*rows)(const struct compare_rows *r), struct sbuf *out);

// These append the table for a terminal, one JSON object, and a whole page without scripts that loads nothing. All escape all text.
void compare_text(const struct comparison *c, struct sbuf *out);
void compare_json(const struct comparison *c, struct sbuf *out);
void compare_html(const struct comparison *c, struct sbuf *out);
// Appends a load's plots from number `from` to before `to`. The most telling come first.
void compare_plots(const struct comparison *c, const struct compare_load *load, uint32_t from, uint32_t to,
                   struct sbuf *out);

#endif
