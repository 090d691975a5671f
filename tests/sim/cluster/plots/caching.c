// Plots about write caching in a cluster; see stage.h. Node 1 leads "t" at first. A disk that hangs keeps records in the page cache.
#include "tests/sim/cluster/plots/stage.h"

#include "engine/base/canary.h"
#include "tests/sim/stray.h"

enum { CACHED = 4 }; // records: more than the journal has writes in flight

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
    disks_hang(&s->c, stage_node(s, id), DISK_DATA);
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
    stage_power_cut(s, id);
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

// Node 2 catches up in memory. It restarts without a reboot, but its volume was detached and has lost the page cache.
// Then the proposal to add it to the ISR arrives, and its leader stops.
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
    stray_empty_rings(stage_node(s, 2)->host);
    disks_repair(&s->c, stage_node(s, 2));
    stage_up(s, "2");
    sim_release_requests(s->r->w);
    stage_pass(s, 100 * MS);
    stage_stop(s, 1);
    stage_cut(s, 1, "2", false);
    stage_up(s, "1");
    stage_verify(s, "t");
}

// No disk has the last records. The nodes return in any order, also to a controller that compares no logs.
void plot_all_cached_are_killed(struct stage *s)
{
    sl_canary_old_controller = run_chance(s->r, 1, 2);
    begin(s, "412", "12", "2");
    stage_set_config(s, "t", "flush.ms", "600000");
    stage_pass(s, 500 * MS);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < CACHED; i++)
            stage_write(s, "t");
        if (stage_ends(s, 1, "t").durable_end == stage_ends(s, 1, "t").appended_end)
            run_fail(s->r, "the plot has no cached record");
        stage_kill(s, 1);
        stage_kill(s, 2);
        stage_up(s, run_chance(s->r, 1, 2) ? "1" : "2");
        stage_pass(s, (uint64_t)run_below(s->r, 3 * STAGE_SESSION_MS) * MS);
        stage_up(s, "12");
        stage_verify(s, "t");
        stage_compare(s, "t", 1, 2);
        stage_await_sets(s, "t", "12", "");
        stage_pass(s, 500 * MS);
    }
}

// One reactor serves both directories. The frozen one's ring takes nothing, so its topic has to wait.
void plot_cached_beside_frozen_directory(struct stage *s)
{
    static const char *const SETTINGS[] = {"write.caching.default", "true", NULL};
    struct machine *m = stage_node(s, 1);
    s->settings = SETTINGS;
    s->c.standalone = s->one_reactor = m->metadata_drive = true;
    m->second_drive = 1;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    stage_create(s, "u", "1", "1");
    bool t_is_second = sim_disk_size(m->host, "/data2/t-0") >= 0;
    const char *frozen = t_is_second ? "t" : "u", *other = t_is_second ? "u" : "t";
    SL_ASSERT(t_is_second != (sim_disk_size(m->host, "/data2/u-0") >= 0));
    stage_write(s, frozen);
    disks_freeze(&s->c, m, DISK_SECOND, true);
    int64_t visible = stage_ends(s, 1, frozen).high_watermark;
    for (int i = 0; i < 24; i++) { // beyond the lifetime of a ring's file
        stage_begin_write(s, frozen);
        stage_pass(s, (i < 8 ? 50 : 800) * MS);
        uint64_t since = sim_now_ns(s->r->w);
        if (!stage_try_write(s, other, -1) || sim_now_ns(s->r->w) - since > 100 * MS)
            run_fail(s->r, "a cached topic waits for another directory");
        if (i < 8 && stage_ends(s, 1, frozen).high_watermark > visible)
            run_fail(s->r, "consumers get a record that a kill would take");
    }
    stage_kill(s, 1);
    disks_repair(&s->c, m);
    stage_up(s, "1");
    stage_verify(s, "t");
    stage_verify(s, "u");
}
