// The choice between the journal and direct writes, against drawn disks and loads whose rates on both paths are known.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/err.h"
#include "engine/base/rand.h"
#include "engine/io/write_path.h"

static const uint64_t MS = 1000ULL * 1000, SECOND = 1000 * MS, STEP_NS = 20 * MS;
static const double UNLIMITED = 1e12; // a demand of producers that wait for their responses
enum { SEEDS = 300 };

struct world {
    struct write_path p;
    struct sl_rand rng;
    uint64_t now;
    double journal, direct, demand; // bytes a second that each path can carry, and that the producers offer
    uint64_t direct_ns, changes;    // of the last run
    bool at_byte_limit;
    bool catches_up; // write-back takes all that a load in the journal leaves of the disk
};

static double between(struct world *w, double low, double high)
{
    return low + (high - low) * (double)sl_rand_below(&w->rng, 1001) / 1000;
}

static void world_init(struct world *w, uint64_t seed)
{
    *w = (struct world){.now = 5 * SECOND, .demand = UNLIMITED};
    sl_rand_seed(&w->rng, seed);
    w->journal = between(w, 20e6, 500e6);
}

// Returns the mean rate.
static double run(struct world *w, uint64_t ns)
{
    double sum = 0;
    w->direct_ns = w->changes = 0;
    for (uint64_t end = w->now + ns; w->now < end;) {
        bool direct = write_path_is_direct(&w->p);
        double most = direct ? w->direct : w->journal;
        double records = SL_MIN(most, w->demand) * between(w, 0.9, 1.1) * (double)STEP_NS / (double)SECOND;
        double groups = records * (direct ? 0.1 : 1.05);
        write_path_count_group(&w->p, (uint64_t)groups, (uint64_t)records);
        double offered = w->demand * (double)STEP_NS / (double)SECOND;
        write_path_count(&w->p, FLOW_ARRIVED, (uint64_t)(w->demand < UNLIMITED ? offered : records));
        bool catches_up = w->catches_up && !direct && w->demand < most,
             queued = w->demand >= most || catches_up;
        write_path_count(&w->p, FLOW_WRITTEN,
                         (uint64_t)((groups + records) * (catches_up ? most / w->demand : 1)));
        w->now += STEP_NS;
        write_path_observe(&w->p, w->now, queued ? STEP_NS : 0, w->at_byte_limit);
        w->direct_ns += direct ? STEP_NS : 0;
        w->changes += direct != write_path_is_direct(&w->p);
        sum += records;
    }
    return sum * (double)SECOND / (double)ns;
}

// A group with the records that have just arrived.
static void commit(struct world *w, uint64_t records)
{
    write_path_count_group(&w->p, records, records);
    write_path_count(&w->p, FLOW_ARRIVED, records);
}

static void stall(struct world *w, uint64_t ns)
{
    w->now += ns;
    write_path_observe(&w->p, w->now, ns, false);
}

static void takes_the_faster_path(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = w.journal * between(&w, 0.1, 2);
        assert_true(run(&w, 10 * SECOND) > 0.88 * SL_MAX(w.journal, w.direct));
        assert_true(run(&w, 300 * SECOND) > 0.9 * SL_MAX(w.journal, w.direct));
    }
}

static void follows_the_load(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        for (int phase = 0; phase < 6; phase++) {
            w.direct = w.journal * between(&w, 0.1, 2);
            (void)run(&w, 20 * SECOND);
            assert_true(run(&w, 20 * SECOND) > 0.88 * SL_MAX(w.journal, w.direct));
        }
    }
}

// Its latency is the lower one.
static void a_load_that_the_journal_carries_stays_there(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = 2 * w.journal;
        (void)run(&w, 5 * SECOND);
        assert_true(write_path_is_direct(&w.p));
        w.demand = w.journal * between(&w, 0.01, 0.9);
        (void)run(&w, SECOND);
        (void)run(&w, 60 * SECOND);
        assert_int_equal(w.direct_ns, 0);
    }
}

// A load of 90 to 95 % of the journal's rate, on a disk that is saturated all the time.
static void begin_near_the_limit(struct world *w, uint64_t seed)
{
    world_init(w, seed);
    w->direct = 2 * w->journal;
    (void)run(w, 5 * SECOND);
    w->demand = w->journal * between(w, 0.9, 0.95);
    w->catches_up = true;
    (void)run(w, 30 * SECOND);
}

static void a_load_near_the_limit_stays_in_the_journal(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin_near_the_limit(&w, seed);
        (void)run(&w, 100 * SECOND);
        assert_in_range(w.direct_ns, 0, 2 * SECOND);
    }
}

static void a_load_that_fitted_may_grow_and_its_disk_slow_down(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin_near_the_limit(&w, seed);
        if (seed % 2)
            w.demand = w.journal * between(&w, 1.2, 2);
        else
            w.journal *= between(&w, 0.5, 0.8);
        uint64_t began = w.now;
        while (!write_path_is_direct(&w.p) && w.now < began + 3 * SECOND)
            (void)run(&w, STEP_NS);
        assert_true((double)(w.now - began) * (1 - w.journal / w.demand) < 60.0 * (double)MS);
        assert_true(run(&w, 10 * SECOND) > 0.95 * w.demand);
    }
}

// Write-back comes in bursts, during which the disk is saturated.
static void bursts_of_write_back_start_no_trial(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        double step = w.journal * (double)STEP_NS / (double)SECOND, records = step * between(&w, 0.3, 0.8),
               dirty = 0;
        double burst = step * between(&w, 10, 100);
        bool writing = false;
        for (int i = 0; i < 3000; i++) {
            writing = dirty > (writing ? 2 * step : burst);
            double back = writing ? 2 * step - records : 0;
            dirty += records - back;
            commit(&w, (uint64_t)records);
            write_path_count(&w.p, FLOW_WRITTEN, (uint64_t)(records + back));
            write_path_observe(&w.p, w.now += STEP_NS, writing ? STEP_NS : 0, writing);
            assert_false(write_path_is_direct(&w.p));
        }
    }
}

// The producers are at the journal's limit, but get most of their share while write-back pauses.
static void waves_of_write_back_do_not_hide_the_limit(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        double step = w.journal * (double)STEP_NS / (double)SECOND, slow = between(&w, 0.6, 0.8);
        for (int i = 0; i < 150 && !write_path_is_direct(&w.p); i++) {
            uint64_t records = (uint64_t)(step * (i / 5 % 3 ? slow : 3 - 2 * slow));
            commit(&w, records);
            write_path_count(&w.p, FLOW_WRITTEN, (uint64_t)(2 * step));
            write_path_observe(&w.p, w.now += STEP_NS, STEP_NS, true);
        }
        assert_true(write_path_is_direct(&w.p));
    }
}

// Write-back goes on after a load has ended. It must not keep that load's rate as the measure for the next one.
static void a_pause_forgets_the_previous_load(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = w.journal / 2;
        (void)run(&w, 10 * SECOND);
        uint64_t back = (uint64_t)(w.journal * between(&w, 0.3, 1) * (double)STEP_NS / (double)SECOND);
        for (uint64_t end = w.now + SECOND; w.now < end;) {
            commit(&w, 4096);
            write_path_count(&w.p, FLOW_WRITTEN, 4096 + back);
            write_path_observe(&w.p, w.now += STEP_NS, 0, false);
        }
        w.journal /= 2;
        w.direct = 2 * w.journal;
        (void)run(&w, SECOND);
        assert_true(write_path_is_direct(&w.p));
    }
}

// During a stall the journal looks saturated at a low rate, which slow direct writes would beat.
static void a_stall_does_not_leave_it_on_the_slow_path(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        double usual = w.journal;
        w.direct = usual / 4;
        (void)run(&w, (uint64_t)between(&w, 1, 40) * SECOND);
        stall(&w, (uint64_t)between(&w, 100, 2000) * MS);
        assert_true(run(&w, 5 * SECOND) > 0.88 * usual);
        w.journal = usual / 10;
        (void)run(&w, 20 * SECOND);
        w.journal = usual;
        (void)run(&w, 70 * SECOND);
        assert_true(run(&w, 20 * SECOND) > 0.88 * usual);
    }
}

// Both the stall and the period after it, in which write-back catches up, look slower than the journal.
static void a_stall_does_not_end_the_faster_direct_path(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        double usual = w.direct = w.journal * between(&w, 1.8, 2);
        (void)run(&w, 20 * SECOND);
        stall(&w, (uint64_t)between(&w, 100, 2000) * MS);
        w.direct = 0.9 * w.journal;
        (void)run(&w, 100 * MS);
        assert_int_equal(w.changes, 0);
        w.direct = usual;
        (void)run(&w, SECOND);
        assert_int_equal(w.direct_ns, SECOND);
    }
}

// Each visit to the other path costs latency.
static void a_steady_load_rarely_changes_its_path(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = w.journal * (seed % 2 ? between(&w, 0.1, 0.8) : between(&w, 1.4, 2));
        (void)run(&w, 100 * SECOND);
        (void)run(&w, 160 * SECOND);
        assert_in_range(w.changes, 0, seed % 2 ? 22 : 2);
    }
}

static void the_journal_is_rarely_measured_at_the_byte_limit(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = w.journal * between(&w, 1.4, 2);
        w.at_byte_limit = true;
        (void)run(&w, 100 * SECOND);
        assert_int_equal(w.changes, 1);
        w.journal = 4 * w.direct; // its rate was measured in a stall, and the limit is only a guess
        (void)run(&w, 420 * SECOND);
        assert_true(run(&w, 20 * SECOND) > 0.88 * w.journal);
    }
}

// Near the limit a second now and then does not look saturated.
static void a_second_below_the_byte_limit_starts_no_measurement(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = w.journal * between(&w, 1.4, 2);
        (void)run(&w, SECOND);
        for (int second = 0; second < 100; second++) {
            w.at_byte_limit = second % 5 == 0 || sl_rand_below(&w.rng, 2);
            (void)run(&w, SECOND);
            assert_int_equal(w.changes, 0);
        }
    }
}

// With many partitions write-back takes seconds to catch up, and producers get less than the journal's rate meanwhile.
static void a_measurement_does_not_wait_for_write_back(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = w.journal * between(&w, 1.4, 2);
        (void)run(&w, SECOND);
        while (write_path_is_direct(&w.p))
            (void)run(&w, STEP_NS);
        double step = w.journal * (double)STEP_NS / (double)SECOND;
        uint64_t records = (uint64_t)(step * between(&w, 0.4, 0.8));
        for (uint64_t end = w.now + SECOND; w.now < end && !write_path_is_direct(&w.p);) {
            commit(&w, records);
            write_path_count(&w.p, FLOW_WRITTEN, (uint64_t)(2 * step));
            write_path_observe(&w.p, w.now += STEP_NS, STEP_NS, false);
        }
        assert_true(write_path_is_direct(&w.p));
    }
}

// Returns the rate of a consumer that takes all that the producers leave of the disk.
static double run_with_reader(struct world *w, uint64_t ns)
{
    double sum = 0, disk = 2.05 * w->journal;
    for (uint64_t end = w->now + ns; w->now < end;) {
        double writes = write_path_is_direct(&w->p) ? 1.1 * SL_MIN(w->demand, w->direct) : 2.05 * w->demand;
        double read = (disk - writes) * (double)STEP_NS / (double)SECOND;
        write_path_count(&w->p, FLOW_CHASING, (uint64_t)read);
        write_path_reader_waits(&w->p);
        (void)run(w, STEP_NS);
        sum += read;
    }
    return sum * (double)SECOND / (double)ns;
}

static void a_reader_that_lacks_them_gets_the_bytes_of_the_second_write(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = 2 * w.journal;
        w.demand = w.journal * between(&w, 0.55, 0.9);
        (void)run(&w, 5 * SECOND);
        assert_true(run_with_reader(&w, 20 * SECOND) > 0.95 * (2.05 * w.journal - 1.1 * w.demand));
        (void)run(&w, SECOND);
        assert_false(write_path_is_direct(&w.p));
    }
}

// Neither from a load that leaves it more than twice as much, nor from one that direct writes would slow down.
static void a_reader_does_not_gain_at_any_price(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        bool light = seed % 2;
        w.demand = w.journal * (light ? between(&w, 0.01, 0.4) : between(&w, 0.5, 0.9));
        w.direct = light ? 2 * w.journal : w.demand * between(&w, 0.3, 0.75);
        (void)run(&w, 5 * SECOND);
        (void)run_with_reader(&w, 10 * SECOND);
        uint64_t direct_ns = 0;
        for (uint64_t end = w.now + 60 * SECOND; w.now < end; direct_ns += w.direct_ns)
            (void)run_with_reader(&w, STEP_NS);
        assert_in_range(direct_ns, 0, light ? 0 : SECOND);
    }
}

// Compaction, for example, saturates the disk with whatever the producers leave.
static void other_work_starts_no_trial(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        double step = w.journal * (double)STEP_NS / (double)SECOND, records = step * between(&w, 0.01, 0.85);
        for (int i = 0; i < 1000; i++) {
            commit(&w, (uint64_t)records);
            write_path_count(&w.p, FLOW_WRITTEN, (uint64_t)(2 * records));
            write_path_count(&w.p, FLOW_SPARE, (uint64_t)(2 * (step - records)));
            write_path_observe(&w.p, w.now += STEP_NS, STEP_NS, true);
            assert_false(write_path_is_direct(&w.p));
        }
    }
}

// Records queue for as long as a load beyond the journal's rate is on its path.
static void a_paced_load_visits_the_journal_only_briefly(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = 2 * w.journal;
        w.demand = w.journal * between(&w, 1.1, 1.8);
        (void)run(&w, 5 * SECOND);
        for (uint64_t end = w.now + 100 * SECOND, visit_ns = 0; w.now < end;) {
            (void)run(&w, STEP_NS);
            visit_ns = w.direct_ns ? 0 : visit_ns + STEP_NS;
            assert_true((double)visit_ns * (1 - w.journal / w.demand) < 30.0 * (double)MS);
        }
    }
}

static void a_slow_moment_does_not_end_the_direct_path(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = 2 * w.journal;
        w.demand = w.journal * between(&w, 1.4, 1.8);
        (void)run(&w, 10 * SECOND);
        w.direct = 0.7 * w.journal;
        (void)run(&w, SECOND / 2);
        assert_int_equal(w.changes, 0);
    }
}

// The disk has not shown its capacity yet, and commits are slow for a moment just as write-back begins.
static void an_early_slow_moment_is_soon_corrected(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        w.direct = 2 * w.journal;
        w.demand = w.journal * between(&w, 0.1, 0.8);
        uint64_t records = (uint64_t)(w.demand * (double)STEP_NS / (double)SECOND);
        for (int i = 0; i < 25; i++) {
            bool slow = i >= 20;
            commit(&w, records);
            write_path_count(&w.p, FLOW_WRITTEN, slow ? records * 8 / 5 : records);
            write_path_observe(&w.p, w.now += STEP_NS, slow ? STEP_NS : 0, false);
        }
        (void)run(&w, 2 * SECOND);
        assert_false(write_path_is_direct(&w.p));
    }
}

// A volume whose burst credits run out, and come back.
static void follows_a_disk_that_changes_its_rate(void **state)
{
    struct world w;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        world_init(&w, seed);
        double base = w.journal, burst = base * between(&w, 2, 10);
        w.journal = burst;
        w.direct = 1.8 * burst;
        (void)run(&w, 20 * SECOND);
        w.journal = base;
        w.direct = 1.8 * base;
        w.demand = 1.5 * base;
        (void)run(&w, 5 * SECOND);
        assert_true(run(&w, 5 * SECOND) > 0.95 * w.demand);
        w.journal = burst;
        (void)run(&w, 70 * SECOND);
        assert_false(write_path_is_direct(&w.p));
    }
}

// ---- the table ----------------------------------------------------------------------------------------------------------
static bool goes_direct(enum path_state s)
{
    return s == PATH_TRIAL || s == PATH_DIRECT;
}

static void each_event_has_its_documented_effect(void **state)
{
    static const char LETTERS[PATH_STATES + 1] = "JBCFOTD"; // O: fitted
    // By event: light, overload, tight, room, new load, slower, proven, timeout.
    static const char *const NEXT[PATH_STATES] = {
        [PATH_JOURNAL] = "JTJJJJJJ", [PATH_BACKOFF] = "JBBBBBBJ", [PATH_CHECK] = "JTFJCCCJ",
        [PATH_FITS] = "JTFFJFFO",    [PATH_FITTED] = "JTOOJOOO",  [PATH_TRIAL] = "TTFJTBDC",
        [PATH_DIRECT] = "DDFJDJDC"};
    for (enum path_state s = 0; s < PATH_STATES; s++) {
        assert_int_equal(write_path_next(s, 0), s);
        for (unsigned e = 0; 1U << e < PATH_EVENT_SETS; e++)
            assert_int_equal(LETTERS[write_path_next(s, 1U << e)], NEXT[s][e]);
    }
}

static void no_combination_of_events_traps_a_load(void **state)
{
    for (enum path_state s = 0; s < PATH_STATES; s++)
        for (unsigned events = 0; events < PATH_EVENT_SETS; events++) {
            enum path_state next = write_path_next(s, events);
            if (goes_direct(s)) {
                assert_true(goes_direct(next) !=
                            (bool)(events & (PATH_SLOWER | PATH_TIGHT | PATH_ROOM | PATH_TIMEOUT)));
                continue;
            }
            if (events & PATH_LIGHT)
                assert_int_equal(next, PATH_JOURNAL);
            if (goes_direct(next))
                assert_true(next == PATH_TRIAL && events & PATH_OVERLOAD && s != PATH_BACKOFF);
            // An overload that lasts ends on the direct path.
            unsigned lasting = PATH_OVERLOAD | PATH_TIMEOUT | (events & PATH_NEW_LOAD);
            next = write_path_next(s, lasting);
            assert_true(goes_direct(next) || goes_direct(write_path_next(next, lasting)));
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_event_has_its_documented_effect),
        cmocka_unit_test(no_combination_of_events_traps_a_load),
        cmocka_unit_test(takes_the_faster_path),
        cmocka_unit_test(follows_the_load),
        cmocka_unit_test(a_load_that_the_journal_carries_stays_there),
        cmocka_unit_test(a_load_near_the_limit_stays_in_the_journal),
        cmocka_unit_test(a_load_that_fitted_may_grow_and_its_disk_slow_down),
        cmocka_unit_test(bursts_of_write_back_start_no_trial),
        cmocka_unit_test(waves_of_write_back_do_not_hide_the_limit),
        cmocka_unit_test(a_pause_forgets_the_previous_load),
        cmocka_unit_test(a_stall_does_not_leave_it_on_the_slow_path),
        cmocka_unit_test(a_stall_does_not_end_the_faster_direct_path),
        cmocka_unit_test(a_steady_load_rarely_changes_its_path),
        cmocka_unit_test(the_journal_is_rarely_measured_at_the_byte_limit),
        cmocka_unit_test(a_second_below_the_byte_limit_starts_no_measurement),
        cmocka_unit_test(a_measurement_does_not_wait_for_write_back),
        cmocka_unit_test(a_reader_that_lacks_them_gets_the_bytes_of_the_second_write),
        cmocka_unit_test(other_work_starts_no_trial),
        cmocka_unit_test(a_reader_does_not_gain_at_any_price),
        cmocka_unit_test(a_paced_load_visits_the_journal_only_briefly),
        cmocka_unit_test(a_slow_moment_does_not_end_the_direct_path),
        cmocka_unit_test(an_early_slow_moment_is_soon_corrected),
        cmocka_unit_test(follows_a_disk_that_changes_its_rate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
