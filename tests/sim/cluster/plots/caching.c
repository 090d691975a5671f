// Plots about write caching in a cluster; see stage.h. Node 1 leads "t" at first. A disk that hangs keeps records in memory.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/base/canary.h"

enum { CACHED = 4 }; // records: more than the journal has writes in flight, which a kill does not stop

static void begin(struct stage *s, const char *nodes, const char *replicas, const char *min_isr)
{
    stage_allow_hangs(s);
    stage_up(s, nodes);
    stage_create(s, "t", replicas, min_isr);
    stage_set_config(s, "t", "write.caching", "true");
    stage_pass(s, 500 * MS);
}

static void hang(struct stage *s, int32_t id)
{
    disks_freeze(&s->c, stage_node(s, id), DISK_DATA, true);
}

static void write_past_disk(struct stage *s, int32_t id)
{
    hang(s, id);
    for (int i = 0; i < CACHED; i++)
        if (!stage_try_write(s, "t", -1))
            run_fail(s->r, "a topic with write caching waits for the disk of node %d", id);
}

static void crash(struct stage *s, int32_t id)
{
    (run_chance(s->r, 1, 2) ? stage_kill : stage_power_cut)(s, id);
    disks_repair(&s->c, stage_node(s, id));
}

// Node 2 has crashed and is eligible, and is back long before node 1, which has everything.
static void crashed_returns_first(struct stage *s)
{
    crash(s, 2);
    stage_await_sets(s, "t", "1", "2");
    stage_stop(s, 1);
    stage_up(s, "2");
    stage_pass(s, 3 * MS * STAGE_SESSION_MS);
    stage_up(s, "1");
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
}

void plot_cached_follower_crashes(struct stage *s)
{
    sl_canary_old_controller = run_chance(s->r, 1, 2);
    begin(s, "412", "12", "2");
    write_past_disk(s, 2);
    crashed_returns_first(s);
}

// Caching is turned on while the disk of node 2 hangs, so it cannot store its flag.
void plot_flag_is_late(struct stage *s)
{
    stage_allow_hangs(s);
    stage_up(s, "412");
    stage_create(s, "t", "12", "2");
    hang(s, 2);
    stage_set_config(s, "t", "write.caching", "true");
    stage_pass(s, 100 * MS);
    for (int i = 0; i < CACHED; i++)
        (void)stage_try_write(s, "t", -1);
    crashed_returns_first(s);
}

void plot_caching_turned_off(struct stage *s)
{
    begin(s, "412", "12", "2");
    write_past_disk(s, 2);
    stage_set_config(s, "t", "write.caching", "false");
    stage_pass(s, 100 * MS);
    crashed_returns_first(s);
}

// All lose power. The synced topic loses nothing, and neither does the other: one disk has it all.
void plot_power_failure_of_both_kinds(struct stage *s)
{
    int32_t complete = 1 + (int32_t)run_below(s->r, 3);
    begin(s, "4123", "123", "2");
    stage_create(s, "synced", "123", "2");
    hang(s, complete % 3 + 1);
    write_past_disk(s, (complete + 1) % 3 + 1);
    STAGE_AWAIT(s, stage_ends(s, complete, "t").durable_end == stage_ends(s, complete, "t").appended_end,
                "cached records stay in memory");
    for (int32_t id = 1; id <= STAGE_CONTROLLER; id++) {
        stage_power_cut(s, id);
        disks_repair(&s->c, stage_node(s, id));
    }
    stage_up(s, "4123");
    stage_verify(s, "synced");
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
    stage_compare(s, "t", 1, 3);
}

// Both are eligible. Node 2 lacks the last records, which may be lost.
static void crash_both(struct stage *s)
{
    begin(s, "412", "12", "2");
    write_past_disk(s, 2);
    s->acks_n -= CACHED;
    STAGE_AWAIT(s, stage_ends(s, 1, "t").durable_end == stage_ends(s, 1, "t").appended_end,
                "cached records stay in memory");
    stage_pass(s, 500 * MS); // node 1 stores its high watermark
    crash(s, 2);
    stage_await_sets(s, "t", "1", "2");
    crash(s, 1);
}

// Such a controller compares no logs.
static void crash_both_under_kafka(struct stage *s)
{
    sl_canary_old_controller = true;
    crash_both(s);
    stage_up(s, "12");
}

void plot_all_cached_crash_under_kafka(struct stage *s)
{
    crash_both_under_kafka(s);
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
}

// Turns that are less than a second apart must not coincide: node 2 would be eligible without the cached records.
void plot_short_turns(struct stage *s)
{
    s->c.session_ms = 400;
    crash_both_under_kafka(s);
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ASSIGN_REPLICAS_TO_DIRS);
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 1 does not resume");
    stage_pass(s, 150 * MS);
    if (meta_find_topic(stage_image(s), "t", 1)->partitions[0].leader == 2)
        run_fail(s->r, "node 2 resumes in the turn of node 1");
    sim_release_requests(s->r->w);
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
}

// Node 1 is first in line, but its assignment is held until node 2 has sent its own, and the controller gets both.
void plot_two_resume(struct stage *s)
{
    crash_both_under_kafka(s);
    int64_t broker_epoch = meta_find_broker(stage_image(s), 2)->epoch;
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ASSIGN_REPLICAS_TO_DIRS);
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 1 does not resume");
    sim_hold_request(s->r->w, 2, STAGE_CONTROLLER, KEY_ASSIGN_REPLICAS_TO_DIRS);
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 2 does not resume");
    sim_link_delay(s->r->w, 2, STAGE_CONTROLLER, 20 * MS);
    stage_cut(s, 1, "2", true);
    sim_release_requests(s->r->w);
    stage_pass(s, 200 * MS);
    stage_cut(s, 1, "2", false);
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
    if (meta_find_broker(stage_image(s), 2)->epoch != broker_epoch)
        run_fail(s->r, "node 2 registers as a broker whose disk went back, which costs all of its replicas "
                       "their eligibility");
}

// Node 1 is first in line, but is down until shortly before the turn of node 2. If both resumed, the shorter log would be eligible.
void plot_first_in_line_returns(struct stage *s)
{
    sl_canary_old_controller = true;
    crash_both(s);
    stage_up(s, "1");
    stage_stop(s, 1);
    stage_up(s, "2");
    stage_pass(s, MS * STAGE_SESSION_MS * 5 / 4);
    stage_up(s, "1");
    STAGE_AWAIT(s, meta_find_topic(stage_image(s), "t", 1)->partitions[0].leader > 0, "no replica resumes");
    if (meta_find_topic(stage_image(s), "t", 1)->partitions[0].leader == 2)
        run_fail(s->r, "node 2 resumes in the turn of node 1");
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
}

// The turn of node 2 comes while it is cut off, and does not know that node 1 has resumed.
void plot_turn_while_cut_off(struct stage *s)
{
    crash_both_under_kafka(s);
    stage_pass(s, 200 * MS);
    stage_cut(s, 2, "14", true);
    stage_await_sets(s, "t", "1", "2");
    stage_pass(s, 3 * MS * STAGE_SESSION_MS);
    stage_stop(s, 1);
    stage_cut(s, 2, "14", false);
    stage_pass(s, 3 * MS * STAGE_SESSION_MS);
    if (stage_partition(s, "t")->leader == 2)
        run_fail(s->r, "node 2 leads without records that node 1 has served since the crash");
    stage_up(s, "1");
    stage_verify(s, "t");
    stage_compare(s, "t", 1, 2);
}

// Node 2 catches up while its disk hangs, and is to become the only replica. The records have long been on the disk of node 1.
void plot_old_records_only_in_memory(struct stage *s)
{
    begin(s, "412", "12", "1");
    stage_cut(s, 2, "14", true);
    stage_await_sets(s, "t", "1", "");
    for (int i = 0; i < CACHED; i++)
        stage_write(s, "t");
    stage_move(s, "t", "2");
    hang(s, 2);
    stage_cut(s, 2, "14", false);
    stage_pass(s, 2 * MS * STAGE_SESSION_MS);
    stage_power_cut(s, 2);
    disks_repair(&s->c, stage_node(s, 2));
    stage_up(s, "2");
    stage_verify(s, "t");
}

// Node 2 catches up in memory and restarts. Then the proposal to add it to the ISR arrives, and its leader stops.
void plot_caught_up_in_memory(struct stage *s)
{
    begin(s, "412", "12", "1");
    stage_stop(s, 2);
    sim_hold_request(s->r->w, 1, STAGE_CONTROLLER, KEY_ALTER_PARTITION);
    stage_up(s, "2");
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "node 2 is never proposed");
    stage_write(s, "t"); // opens its segment
    stage_pass(s, 200 * MS);
    write_past_disk(s, 2);
    stage_cut(s, 1, "2", true);
    stage_kill(s, 2);
    disks_repair(&s->c, stage_node(s, 2));
    stage_up(s, "2");
    sim_release_requests(s->r->w);
    stage_pass(s, 100 * MS);
    stage_stop(s, 1);
    stage_cut(s, 1, "2", false);
    stage_up(s, "1");
    stage_verify(s, "t");
}
