// What is learned about a disk from its commits, against a model of a volume with two limits and a fixed round trip.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/io/disk.h"
#include "engine/io/disk_use.h"

#define MS     1000000ull
#define SECOND (1000 * MS)
enum { STEP_NS = 20000, FLYING_MAX = 64 };

struct transfer {
    uint64_t began, due, bytes; // due 0: free
    enum io_class cls;
    float share;
};

struct world {
    struct disk d;
    uint64_t now;
    uint64_t round_trip, bytes_per_s, requests_per_s, bytes_clock, requests_clock;
    struct transfer flying[FLYING_MAX];
    // The load: so many commits in flight (0: as disk_commit_overlap allows), and two reads whenever there is room.
    uint32_t commits;
    uint64_t commit_bytes, read_bytes;
    uint64_t read, commit_count, commit_ns, overlapped_ns; // of the last run
};

static void world_init(struct world *w, uint64_t round_trip, uint64_t bytes_per_s, uint64_t requests_per_s)
{
    *w = (struct world){.now = SECOND,
                        .round_trip = round_trip,
                        .bytes_per_s = bytes_per_s,
                        .requests_per_s = requests_per_s,
                        .commits = 1,
                        .commit_bytes = 8192};
    disk_init(&w->d, 0, 0);
}

static void submit(struct world *w, enum io_class cls, uint64_t bytes)
{
    struct transfer *t = w->flying;
    while (t->due)
        t++;
    uint64_t saved = w->now - w->round_trip;
    w->bytes_clock = SL_MAX(w->bytes_clock, saved) + bytes * SECOND / w->bytes_per_s;
    w->requests_clock =
        SL_MAX(w->requests_clock, saved) + disk_requests_of(bytes) * SECOND / w->requests_per_s;
    uint64_t due = SL_MAX(SL_MAX(w->bytes_clock, w->requests_clock), w->now + w->round_trip);
    *t = (struct transfer){.began = w->now, .due = due, .bytes = bytes, .cls = cls};
    t->share = disk_begin(&w->d, w->now, cls, bytes);
}

static void run(struct world *w, uint64_t ns)
{
    w->read = w->commit_count = w->commit_ns = w->overlapped_ns = 0;
    for (uint64_t end = w->now + ns; w->now < end; w->now += STEP_NS) {
        uint32_t flying[IO_CLASSES] = {0};
        for (struct transfer *t = w->flying; t < w->flying + FLYING_MAX; t++) {
            if (t->due && t->due <= w->now) {
                disk_end(&w->d, w->now, t->cls, t->bytes, w->now - t->began, t->share);
                w->read += t->cls == IO_READ ? t->bytes : 0;
                w->commit_count += t->cls == IO_COMMIT;
                w->commit_ns += t->cls == IO_COMMIT ? w->now - t->began : 0;
                t->due = 0;
            }
            flying[t->cls] += t->due != 0;
        }
        w->overlapped_ns += disk_commit_overlap(&w->d) > 1 ? STEP_NS : 0;
        if (w->commit_bytes && flying[IO_COMMIT] < (w->commits ? w->commits : disk_commit_overlap(&w->d)))
            submit(w, IO_COMMIT, w->commit_bytes);
        if (w->read_bytes && flying[IO_READ] < 2 && disk_room_at(&w->d, w->now) <= w->now)
            submit(w, IO_READ, w->read_bytes);
    }
}

static void background_gets_what_commits_leave(void **state)
{
    struct world w;
    world_init(&w, MS, 131000000, 3000);
    run(&w, SECOND);
    w.read_bytes = 256 << 10;
    run(&w, 2 * SECOND);
    run(&w, 4 * SECOND);
    assert_in_range(w.read / 4, 85000000, 131000000);
    assert_in_range(w.commit_ns / w.commit_count, MS, 5 * MS / 2); // behind two reads it would be 4 ms

    w.commit_bytes = 0; // and without commits everything
    run(&w, SECOND);
    assert_in_range(w.read, 125000000, 132000000);
}

static void a_configured_limit_is_never_overrun(void **state)
{
    struct world w;
    world_init(&w, MS, 1000000000, 100000);
    disk_init(&w.d, 100000000, 3000);
    w.read_bytes = 256 << 10;
    w.commit_bytes = 0;
    run(&w, 2 * SECOND);
    assert_in_range(w.read / 2, 88000000, 91000000);
    w.read_bytes = 4096;
    w.commit_bytes = 8192;
    run(&w, 2 * SECOND);
    assert_in_range((w.read / 4096 + w.commit_count) / 2, 2600, 2750);
    assert_int_equal(disk_limit(&w.d, DISK_REQUESTS), 3000);
}

static void the_limit_that_is_reached_is_named(void **state)
{
    for (enum disk_unit u = 0; u < DISK_UNITS; u++) {
        static const uint64_t LIMITS[] = {131000000, 3000};
        struct world w;
        world_init(&w, MS, LIMITS[DISK_BYTES], LIMITS[DISK_REQUESTS]);
        run(&w, 2 * SECOND);
        assert_false(disk_at_limit(&w.d, w.now, DISK_BYTES) || disk_at_limit(&w.d, w.now, DISK_REQUESTS));
        assert_int_equal(disk_limit(&w.d, u), 0);
        w.commits = 16;
        w.commit_bytes = u == DISK_BYTES ? 256 << 10 : 4096;
        run(&w, 30 * SECOND);
        assert_true(disk_at_limit(&w.d, w.now, u));
        assert_false(disk_at_limit(&w.d, w.now, u == DISK_BYTES ? DISK_REQUESTS : DISK_BYTES));
        assert_in_range(disk_limit(&w.d, u), LIMITS[u] / 100 * 97, LIMITS[u] / 100 * 103);
        assert_false(disk_at_limit(&w.d, w.now + 2 * SECOND, u));
        w.commits = 1;
        w.commit_bytes = 4096;
        run(&w, 3 * SECOND);
        assert_false(disk_at_limit(&w.d, w.now, u));
    }
}

struct shares {
    struct disk_share of[DISK_UNITS];
};

// Runs for so many seconds, and samples after each, as a broker does. Returns the last shares.
static struct shares watch(struct world *w, struct disk_use *use, int seconds)
{
    struct shares s = {0};
    for (int i = 0; i < seconds; i++) {
        run(w, SECOND);
        s = (struct shares){0};
        disk_use_sample(use, &w->d, w->now, s.of);
    }
    return s;
}

static void a_share_is_unknown_until_the_limit_is_measured(void **state)
{
    struct world w;
    struct disk_use use = {0};
    world_init(&w, MS, 131000000, 3000);
    struct shares s = watch(&w, &use, 3);
    assert_int_equal(s.of[DISK_BYTES].limit + s.of[DISK_REQUESTS].limit, 0);
    w.commits = 16;
    w.commit_bytes = 256 << 10;
    s = watch(&w, &use, 15);
    assert_in_range((uint64_t)s.of[DISK_BYTES].percent, 95, 100);
    assert_int_equal(s.of[DISK_REQUESTS].limit, 0);
    w.commits = 1;
    w.commit_bytes = 32 << 10; // in each ms, which is a quarter of the volume's bytes
    assert_in_range((uint64_t)watch(&w, &use, 20).of[DISK_BYTES].percent, 24, 26);
    w.commit_bytes = 0;
    s = watch(&w, &use, 20);
    assert_true(s.of[DISK_BYTES].limit && s.of[DISK_BYTES].percent < 0.5);
}

static void an_outgrown_limit_is_forgotten_unless_it_is_stated(void **state)
{
    for (uint64_t stated = 0; stated <= 20000000; stated += 20000000) {
        struct world w;
        struct disk_use use = {0};
        world_init(&w, MS, 20000000, 100000);
        disk_init(&w.d, stated, 0);
        watch(&w, &use, 2);
        w.commits = 16;
        w.commit_bytes = 64 << 10;
        assert_in_range(watch(&w, &use, 10).of[DISK_BYTES].limit, 19000000, 21000000);
        w.bytes_per_s = 1000000000;
        w.commits = 1;
        struct disk_share s = watch(&w, &use, 20).of[DISK_BYTES];
        assert_int_equal(s.limit, stated);
        assert_int_equal(disk_limit(&w.d, DISK_BYTES), stated);
        assert_true(!stated || (s.percent > 320 && s.percent < 330));
    }
}

// The load is steady, and the disk queues it for a while. Afterwards it must not seem to be at its limit.
static void a_slow_spell_leaves_no_limit(void **state)
{
    for (int seconds = 2; seconds <= 8; seconds += 6) {
        struct world w;
        struct disk_use use = {0};
        world_init(&w, MS, 1000000000, 100000);
        w.commit_bytes = 64 << 10;
        watch(&w, &use, 10);
        w.commits = 16;
        w.bytes_per_s = 65000000;
        assert_int_equal(watch(&w, &use, seconds).of[DISK_BYTES].limit != 0, seconds > 2);
        assert_true(disk_at_limit(&w.d, w.now, DISK_BYTES));
        w.commits = 1;
        w.bytes_per_s = 1000000000;
        struct disk_share s = watch(&w, &use, 4).of[DISK_BYTES];
        assert_true(seconds > 2 ? s.percent > 95 && s.percent <= 100 : !s.limit);
        assert_int_equal(disk_limit(&w.d, DISK_BYTES), s.limit);
        assert_int_equal(watch(&w, &use, 10).of[DISK_BYTES].limit, 0);
        assert_int_equal(disk_limit(&w.d, DISK_BYTES), 0);
    }
}

// The disk with the most bytes has no known limit, and the one with the highest share has the fewest.
static void the_highest_known_share_counts(void **state)
{
    static const uint64_t LIMITS[] = {1000, 0, 100}, BYTES[] = {200, 5000, 60};
    for (size_t first = 0; first < 3; first++) {
        struct disk disks[3];
        struct disk_use uses[3] = {0};
        struct shares s = {0};
        for (size_t i = 0; i < 3; i++)
            disk_init(&disks[i], LIMITS[i], 0);
        for (uint64_t now = SECOND; now < 80 * SECOND; now += 2 * SECOND) {
            s = (struct shares){0};
            for (size_t i = first; i < first + 3; i++) {
                disks[i % 3].done[DISK_BYTES] += 2 * BYTES[i % 3];
                disk_use_sample(&uses[i % 3], &disks[i % 3], now, s.of);
            }
        }
        assert_int_equal(s.of[DISK_BYTES].limit, 100);
        assert_int_equal((uint64_t)(s.of[DISK_BYTES].percent + 0.5), 60);
    }
}

static void commits_overlap_only_where_it_pays(void **state)
{
    static const struct {
        uint64_t round_trip, requests_per_s;
        uint32_t overlap;
    } disks[] = {{MS / 5, 100000, 1}, {MS, 3000, 2}, {4 * MS, 3000, 4}, {4 * MS, 250, 1}};
    for (size_t i = 0; i < SL_ARRAY_LEN(disks); i++) {
        struct world w;
        world_init(&w, disks[i].round_trip, 131000000, disks[i].requests_per_s);
        w.commits = 0;
        run(&w, 20 * SECOND);
        run(&w, 10 * SECOND);
        assert_in_range(w.commit_ns / w.commit_count, w.round_trip, w.round_trip + w.round_trip / 8);
        if (disks[i].overlap > 1)
            assert_int_equal(disk_commit_overlap(&w.d), disks[i].overlap);
        else
            assert_in_range(w.overlapped_ns, 0, SECOND / 4);
    }
}

// Each burst makes commits queue for a moment, although the disk takes them side by side.
static void write_back_does_not_end_the_overlap(void **state)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct world w;
        struct sl_rand rng;
        uint64_t overlapped_ns = 0;
        sl_rand_seed(&rng, seed);
        world_init(&w, 3 * MS, 131000000, 3000);
        w.commits = 0;
        run(&w, 2 * SECOND);
        for (uint64_t end = w.now + 10 * SECOND; w.now < end; overlapped_ns += w.overlapped_ns) {
            submit(&w, IO_WRITEBACK, 3 << 20);
            run(&w, (100 + sl_rand_below(&rng, 100)) * MS);
        }
        assert_in_range(overlapped_ns, 4 * SECOND, 10 * SECOND);
    }
}

// Also beside a reader, which gets its rate back.
static void a_disk_that_becomes_slower_keeps_its_overlap(void **state)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct world w;
        struct sl_rand rng;
        sl_rand_seed(&rng, seed);
        uint64_t before = (1 + sl_rand_below(&rng, 10)) * MS / 5;
        world_init(&w, before, 131000000, 3000 + 30000 * MS / before);
        w.commits = 0;
        w.commit_bytes = (1 + sl_rand_below(&rng, 8)) * 4096;
        run(&w, SECOND);
        w.read_bytes = seed % 2 ? 256 << 10 : 0;
        run(&w, SECOND);
        w.round_trip = (6 + sl_rand_below(&rng, 25)) * MS;
        run(&w, w.read_bytes ? 5 * SECOND : SECOND);
        run(&w, SECOND);
        assert_int_equal(w.overlapped_ns, SECOND);
        assert_int_equal(disk_commit_overlap(&w.d), DISK_OVERLAP_MAX);
        assert_false(disk_is_slow(&w.d, w.now));
        assert_true(w.read >= w.read_bytes * (SECOND / w.round_trip));
        w.round_trip = before;
        run(&w, SECOND);
        assert_in_range(disk_round_trip(&w.d), 0, 2 * before);
    }
}

// Neither stalls, nor a limit that has fallen under a load that stays.
static void a_queue_is_not_taken_for_a_slower_disk(void **state)
{
    for (uint64_t seed = 1; seed <= 9; seed++) {
        struct world w;
        struct sl_rand rng;
        sl_rand_seed(&rng, seed);
        world_init(&w, MS, 131000000, 3000);
        run(&w, SECOND);
        if (seed % 3 == 1) {
            w.commits = 4 + (uint32_t)sl_rand_below(&rng, 12);
            w.requests_per_s = 1000;
        } else if (seed % 3 == 2) {
            w.read_bytes = 256 << 10;
            w.bytes_per_s = (20 + sl_rand_below(&rng, 40)) * 1000000;
        }
        for (int i = 0; i < 10; i++) {
            if (seed % 3 == 0)
                w.bytes_clock = w.now + (20 + sl_rand_below(&rng, 200)) * MS;
            run(&w, 300 * MS);
            assert_in_range(disk_round_trip(&w.d), 0, 3 * MS / 2);
        }
    }
}

static void only_readers_are_owed_twice_the_records(void **state)
{
    struct disk d;
    uint64_t records = 0, got = 0;
    struct sl_rand rng;
    sl_rand_seed(&rng, 2);
    disk_init(&d, 0, 0);
    for (uint64_t now = SECOND; now < 2 * SECOND; now += MS) {
        uint64_t bytes = sl_rand_below(&rng, 200000);
        disk_count_group(&d, bytes, bytes, bytes);
        records += bytes;
        disk_begin(&d, now, IO_CATCH_UP, bytes);
        for (; disk_owes_readers(&d, 0); got += 65536)
            disk_begin(&d, now, IO_READ, 65536);
        assert_false(disk_owes_much(&d));
    }
    assert_in_range(got, 2 * records, 2 * records + 65536);
    disk_count_group(&d, records, records, records); // readers that had nothing to do save up little
    assert_true(disk_owes_much(&d));
    disk_begin(&d, 2 * SECOND, IO_READ, 4 << 20);
    assert_false(disk_owes_readers(&d, 0));
}

// On a fast disk any read doubles a commit's time, which no producer feels. On a slow one a higher budget buys throughput.
static void the_budget_decides(void **state)
{
    static const struct {
        uint64_t bytes_per_s, budget, percent_least, percent_most;
    } cases[] = {{800000000, 2 * MS, 90, 100}, {60000000, 2 * MS, 10, 80}, {60000000, 20 * MS, 90, 100}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct world w;
        world_init(&w, MS / 5, cases[i].bytes_per_s, 100000);
        disk_set_budget(&w.d, cases[i].budget);
        run(&w, SECOND);
        w.read_bytes = 256 << 10;
        run(&w, SECOND);
        run(&w, SECOND);
        assert_in_range(100 * w.read / w.bytes_per_s, cases[i].percent_least, cases[i].percent_most);
        assert_in_range(w.commit_ns / w.commit_count, 0, w.round_trip + cases[i].budget / 2);
    }
}

static void a_start_under_load_finds_the_round_trip(void **state)
{
    for (uint64_t bytes = 8 << 10; bytes < 64 << 10; bytes += 8 << 10) {
        struct world w;
        world_init(&w, 4 * MS, 131000000, 3000);
        w.commits = 3;
        w.commit_bytes = bytes;
        run(&w, SECOND);
        assert_in_range(disk_round_trip(&w.d), 39 * MS / 10, 41 * MS / 10);
        assert_false(disk_is_slow(&w.d, w.now));
    }
}

// The commits of a start wait behind the journal's zeros. One creates a topic, and then only large ones follow.
static void a_slow_start_does_not_pass_for_the_round_trip(void **state)
{
    for (uint64_t round_trip = MS / 10; round_trip <= MS / 2; round_trip += MS / 10) {
        struct world w;
        world_init(&w, round_trip, 400000000, 100000);
        w.commit_bytes = 0;
        for (int i = 0; i < 4; i++) {
            if (i < 3)
                submit(&w, IO_PREPARATION, 2 << 20);
            submit(&w, IO_COMMIT, 4096);
            run(&w, 200 * MS);
        }
        w.commit_bytes = 2 << 20;
        run(&w, SECOND);
        assert_in_range(disk_round_trip(&w.d), round_trip, round_trip + STEP_NS);
    }
}

// Reads have shown that the disk carries far more bytes than these commits have.
static void a_start_under_medium_commits_finds_the_round_trip(void **state)
{
    for (uint64_t bytes = 64 << 10; bytes < 128 << 10; bytes += 16 << 10) {
        struct world w;
        world_init(&w, 4 * MS, 131000000, 3000);
        w.commit_bytes = bytes;
        w.read_bytes = 256 << 10;
        run(&w, SECOND / 2);
        w.read_bytes = 0;
        run(&w, SECOND);
        assert_in_range(disk_round_trip(&w.d), 39 * MS / 10, 41 * MS / 10);
        assert_false(disk_is_slow(&w.d, w.now));
    }
}

static void one_slow_commit_after_a_rest_sets_no_limit(void **state)
{
    struct world w;
    world_init(&w, MS, 131000000, 3000);
    run(&w, SECOND);
    w.commit_bytes = 0;
    submit(&w, IO_WRITEBACK, 4096);
    run(&w, 10 * SECOND);
    submit(&w, IO_COMMIT, 1 << 20);
    run(&w, 20 * MS);
    w.commit_bytes = 4096;
    w.read_bytes = 4096;
    run(&w, SECOND / 2);
    assert_in_range(w.read / 4096 * 2, 1500, 2000);
}

// Beside background work the estimate cannot rise, so one that followed the lucky windows would take the jitter for a queue for good.
static void jitter_does_not_shorten_the_round_trip(void **state)
{
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct disk d;
        struct sl_rand rng;
        disk_init(&d, 0, 0);
        sl_rand_seed(&rng, seed);
        for (uint64_t now = SECOND, took; now < 5 * SECOND; now += took) {
            took = sl_rand_range(&rng, 200 * MS / 1000, 3 * MS);
            disk_begin(&d, now, IO_COMMIT, 4096);
            if (now > 3 * SECOND) {
                disk_begin(&d, now, IO_READ, 4096);
                disk_end(&d, now + took, IO_READ, 4096, took, 0);
            }
            disk_end(&d, now + took, IO_COMMIT, 4096, took, 0);
        }
        assert_in_range(disk_round_trip(&d), MS, 2 * MS);
    }
}

// One commit after the other, each with as much write-back. Returns whether direct writes were tried.
static bool goes_direct(struct disk *d, uint64_t from, uint64_t bytes, uint64_t took_ns, uint64_t every_ns)
{
    for (uint64_t now = from; now < from + 4 * SECOND && !write_path_is_direct(&d->path); now += every_ns) {
        disk_begin(d, now, IO_COMMIT, bytes);
        disk_begin(d, now, IO_WRITEBACK, bytes);
        disk_count_group(d, bytes, bytes, bytes);
        disk_end(d, now + took_ns, IO_WRITEBACK, bytes, took_ns, 0);
        disk_end(d, now + took_ns, IO_COMMIT, bytes, took_ns, 0);
    }
    return write_path_is_direct(&d->path);
}

static bool tries_direct(uint64_t bytes, uint64_t took_ns, uint64_t every_ns)
{
    struct disk d;
    disk_init(&d, 0, 0);
    return goes_direct(&d, SECOND, bytes, took_ns, every_ns);
}

// The same on a disk whose commits have taken 0.15 ms so far.
static bool fast_disk_tries_direct(uint64_t bytes, uint64_t took_ns, uint64_t every_ns)
{
    struct disk d;
    disk_init(&d, 0, 0);
    assert_false(goes_direct(&d, SECOND, 48 << 10, 150000, MS / 2));
    return goes_direct(&d, 5 * SECOND, bytes, took_ns, every_ns);
}

// If a load has only large commits, their time becomes the usual one, and they never look slow.
static void large_commits_without_a_pause_try_direct_writes(void **state)
{
    for (uint64_t took = MS / 4; took <= 2 * MS; took *= 2) {
        assert_true(tries_direct(200 << 10, took, took));
        assert_false(tries_direct(200 << 10, took, 2 * took));
        assert_false(tries_direct(48 << 10, took, took));
    }
}

// Their time is that of the disk's bytes. Taken for the round trip, it would hide that the disk is saturated.
static void a_full_load_of_medium_commits_tries_direct_writes(void **state)
{
    for (uint64_t bytes = 64 << 10; bytes < 128 << 10; bytes += 16 << 10)
        assert_true(tries_direct(bytes, 7 * MS, 7 * MS));
}

// Short stalls and waits for a core make a fast disk's commits slow. But it rests between them.
static void jitter_of_a_fast_disk_is_no_overload(void **state)
{
    struct sl_rand rng;
    sl_rand_seed(&rng, 1);
    for (int i = 0; i < 50; i++) {
        uint64_t bytes = 4096 * (12 + sl_rand_below(&rng, 19)), took = 3 * MS / 4 + sl_rand_below(&rng, MS);
        assert_false(fast_disk_tries_direct(bytes, took, took * (120 + sl_rand_below(&rng, 70)) / 100));
        assert_true(fast_disk_tries_direct(bytes, took, took));
    }
}

// While it pauses, write-back has the disk.
static void a_producer_that_waits_and_then_pauses_tries_direct_writes(void **state)
{
    assert_true(fast_disk_tries_direct(1 << 20, 13 * MS, 16 * MS));
    assert_true(fast_disk_tries_direct(1 << 20, MS, 3 * MS / 2));
    assert_true(fast_disk_tries_direct(100 << 10, 3 * MS, 5 * MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(background_gets_what_commits_leave),
        cmocka_unit_test(the_budget_decides),
        cmocka_unit_test(jitter_does_not_shorten_the_round_trip),
        cmocka_unit_test(a_slow_start_does_not_pass_for_the_round_trip),
        cmocka_unit_test(a_configured_limit_is_never_overrun),
        cmocka_unit_test(the_limit_that_is_reached_is_named),
        cmocka_unit_test(a_share_is_unknown_until_the_limit_is_measured),
        cmocka_unit_test(an_outgrown_limit_is_forgotten_unless_it_is_stated),
        cmocka_unit_test(a_slow_spell_leaves_no_limit),
        cmocka_unit_test(the_highest_known_share_counts),
        cmocka_unit_test(commits_overlap_only_where_it_pays),
        cmocka_unit_test(write_back_does_not_end_the_overlap),
        cmocka_unit_test(a_disk_that_becomes_slower_keeps_its_overlap),
        cmocka_unit_test(a_queue_is_not_taken_for_a_slower_disk),
        cmocka_unit_test(only_readers_are_owed_twice_the_records),
        cmocka_unit_test(a_start_under_load_finds_the_round_trip),
        cmocka_unit_test(a_start_under_medium_commits_finds_the_round_trip),
        cmocka_unit_test(large_commits_without_a_pause_try_direct_writes),
        cmocka_unit_test(a_full_load_of_medium_commits_tries_direct_writes),
        cmocka_unit_test(jitter_of_a_fast_disk_is_no_overload),
        cmocka_unit_test(a_producer_that_waits_and_then_pauses_tries_direct_writes),
        cmocka_unit_test(one_slow_commit_after_a_rest_sets_no_limit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
