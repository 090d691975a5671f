// A run with --at: it starts the commands, and reports what each did to the load. The conductor's thread calls these functions.
#ifndef SLUICE_BENCH_LOAD_AT_EFFECTS_H
#define SLUICE_BENCH_LOAD_AT_EFFECTS_H

#include "bench/load/at/ledger.h"
#include "bench/load/at/schedule.h"

struct conduct;
struct run;
struct view;

// How many of the load's partitions each broker leads, by node id. Further brokers are left out.
struct leaders {
    struct {
        int32_t id;
        uint32_t partitions;
    } brokers[256];
    uint32_t n;
};

// Of one command. What is not known is NAN.
struct effect {
    char label[SCHEDULE_LABEL_MAX + 1], command[SCHEDULE_LABEL_MAX + 1]; // neither is escaped
    double at_s, took_s, status, longest_pause_ms, normal_after_s, lost, repeated;
    struct timeline_level latency[TIMELINE_KINDS];
    bool pause_at_least;
    struct leaders leaders; // before it
};

struct effects {
    // Constant during the load, for the workers.
    struct schedule *schedule;
    struct timeline *timelines[16]; // each is its worker's until OP_END
    struct ledger *ledger;
    uint64_t first_sequence;
    _Atomic int64_t *newest_offset;                // by partition: of the batch that was acknowledged last
    uint64_t end;                                  // µs: of the load
    struct leaders leaders[TIMELINE_COMMANDS_MAX]; // before each command; the first worker's until OP_END
                                                   // The result.
    struct effect commands[TIMELINE_COMMANDS_MAX];
    uint32_t n;
    struct sbuf warnings; // one sentence a line
};

// When the run's times are set, and before its workers begin. `schedule` must outlive the result.
struct effects *effects_begin(const struct run *run, struct schedule *schedule);
// On the first worker's thread, ten times a second: keeps the leaders that its clients know, for the next command.
void effects_note_leaders(const struct run *run, const struct view *view);
// The measured time is over.
void effects_close(struct effects *e);
// Fiber, after OP_END. Waits up to drain.s for the commands, reads the log back, and ends what the commands have left running. Failed
// commands and lost records become errors of the run, and its rows get their latencies by due time.
void effects_finish(struct conduct *c);
void effects_free(struct effects *e);

// A command as a table's row: label, start, duration, status, leaders, pause, normal after, lost, repeated, and both latencies.
enum { EFFECT_CELLS = 11, EFFECT_CELL_MAX = 4 * SCHEDULE_LABEL_MAX + 1 };
extern const char *const effect_titles[EFFECT_CELLS];
// The cells have no control characters.
void effect_cells(const struct effect *e, char cells[EFFECT_CELLS][EFFECT_CELL_MAX]);
// Appends a table for a terminal. Each row begins with its `head`.
struct effect_row {
    char head[32];
    const struct effect *effect;
};
void effect_table(const struct effect_row *rows, uint32_t n, struct sbuf *out);
void effects_text(const struct effects *e, FILE *out);
// Appends the member "commands".
void effects_json(const struct effects *e, struct sbuf *out);

#endif
