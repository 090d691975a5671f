// A standalone broker's partition loses its last segments, or its directory; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/log/format/textfiles.h"

enum { SEGMENTS = 4 }; // of one record each

static void remove_from(struct stage *s, int64_t first)
{
    static const char *const SUFFIXES[] = {"log", "index", "timeindex", "snapshot"};
    char path[128];
    size_t kinds = 1 + run_below(s->r, SL_ARRAY_LEN(SUFFIXES));
    for (int64_t base = first; base <= SEGMENTS; base++) {
        for (size_t i = 0; i < kinds; i++) {
            text_segment_path(path, sizeof(path), "/data/t-0", base, SUFFIXES[i]);
            if (sim_disk_size(stage_node(s, 1)->host, path) >= 0)
                stage_remove(s, 1, path);
        }
    }
}

static bool serves(void *broker)
{
    return broker_serving(broker);
}

// Starts are cut off ever later, until one serves.
static void interrupt_starts(struct stage *s)
{
    bool served = false;
    for (uint64_t ns = 1000 + run_below(s->r, 100000); !served; ns += ns / 4) {
        stage_start(s, 1);
        served = sim_run(s->r->w, ns, serves, stage_node(s, 1)->b);
        if (ns > 60 * SEC)
            run_fail(s->r, "the broker does not start");
        run_chance(s->r, 1, 2) ? stage_kill(s, 1) : stage_power_cut(s, 1);
    }
}

// The first write moves the log's end.
static void interrupt_write(struct stage *s)
{
    stage_up(s, "1");
    stage_begin_write(s, "t");
    stage_pass(s, 1 + run_below(s->r, 10000u << run_below(s->r, 13)));
    run_chance(s->r, 1, 2) ? stage_kill(s, 1) : stage_power_cut(s, 1);
}

void plot_standalone_end_lost(struct stage *s)
{
    s->c.standalone = true;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    stage_set_config(s, "t", "segment.ms", "1");
    while (stage_ends(s, 1, "t").appended_end < SEGMENTS) {
        stage_pass(s, SEC);
        stage_write(s, "t");
    }
    int64_t end = stage_ends(s, 1, "t").appended_end;
    stage_stop(s, 1);
    uint32_t left = run_below(s->r, SEGMENTS);
    if (!left && run_chance(s->r, 1, 2))
        stage_remove(s, 1, "/data/t-0");
    else
        remove_from(s, left);
    s->acks_n = left;
    if (run_chance(s->r, 3, 4))
        interrupt_starts(s);
    if (run_chance(s->r, 2, 3))
        interrupt_write(s);
    for (int run = 0; run < 4; run++) {
        stage_up(s, "1");
        if (run == 3 || run_chance(s->r, 1, 2)) {
            stage_verify(s, "t"); // it writes a record
            if (s->acks[s->acks_n - 1].offset < end)
                run_fail(s->r, "the offsets of lost records are given out again");
            end = stage_ends(s, 1, "t").appended_end;
        }
        run_chance(s->r, 1, 2) ? stage_stop(s, 1) : stage_power_cut(s, 1);
    }
}
