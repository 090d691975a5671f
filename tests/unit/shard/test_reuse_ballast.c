// Reused files whose blocks a copy shares (engine/shard/space/reuse_ballast.c): a broker that crashes on a full disk starts on it (S8).
#include "tests/rig/shard.h"

#include "engine/base/file_names.h"
#include "engine/base/kerr.h"
#include "engine/base/text.h"
#include "engine/base/time_units.h"
#include "tests/rig/log_inside.h"
#include "tests/unit/base/sample.h"

// Half a segment is larger than the ordinary ballast.
enum { SEGMENT = 16 << 20, JOURNAL_FILE = 4 << 20, RING = 4 << 20, TICKS_MS = 3000 };
static const char BALLAST[] = "/data/" JOURNAL_DIR "/" REUSE_BALLAST_PREFIX "0";

static struct {
    uint32_t value; // bytes of each batch's record
    bool caching;
    bool copied_while_waiting; // otherwise when it is the active segment
} drawn;

static struct log *the_log(struct broker *b)
{
    return t_log(b, 0, 0);
}

static uint64_t reused(const struct broker *b)
{
    return metrics_value(b->metrics, METRIC_SEGMENTS_REUSED);
}

static bool append(struct broker *b)
{
    struct t_spec spec = {.records = 1, .value = drawn.value, .timestamp = reactor_wall_ms(b->r)};
    int16_t error = t_produce(b, 0, 0, &spec, NULL);
    assert_true(error == 0 || error == KERR_KAFKA_STORAGE_ERROR);
    return !error;
}

static void append_until_roll(struct broker *b)
{
    uint64_t rolled = metrics_value(b->metrics, METRIC_SEGMENTS_ROLLED);
    while (metrics_value(b->metrics, METRIC_SEGMENTS_ROLLED) == rolled)
        assert_true(append(b));
}

static void expire_first(struct broker *b)
{
    struct log_ends ends;
    t_log_assume_retention(the_log(b), -1, 1);
    assert_true(log_retain(the_log(b)) >= 0);
    t_log_assume_retention(the_log(b), -1, -1);
    log_get_ends(the_log(b), &ends);
    t_forget(b, 0, 0, ends.log_start);
    upkeep_trash_later(b->s);
    fiber_sleep(TICKS_MS * MS);
}

static void fill_first(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = SEGMENT;
    c.retention_ms = c.retention_bytes = -1;
    c.deletes = true;
    c.file_delete_delay_ms = 200;
    t_set_caching(&c, drawn.caching);
    assert_int_equal(t_open(b, 0, "shared", 1, &c), 0);
    assert_true(append(b));
    append_until_roll(b);
    fiber_sleep(TICKS_MS * MS);
}

static void share_file(void *broker, const char *path, uint64_t size)
{
    struct broker *b = broker;
    if (text_ends_with(path, drawn.copied_while_waiting ? ".log.deleted" : ".log"))
        sim_disk_share(b->host, path);
}

static void reuse_shared_file(struct broker *b)
{
    fill_first(b);
    expire_first(b);
    if (drawn.copied_while_waiting)
        sim_disk_walk(b->host, b->dir, share_file, b);
    append_until_roll(b);
    assert_int_equal(reused(b), 1);
    fiber_sleep(TICKS_MS * MS);
    if (!drawn.copied_while_waiting)
        sim_disk_walk(b->host, b->dir, share_file, b);
}

static void fill_disk(struct broker *b)
{
    sim_disk_set_capacity(b->host, sim_disk_used(b->host));
}

// A start on a real disk that is nearly full takes the ordinary ballast before it serves. A simulated one does not tell its free space.
static void append_to_full_disk(struct broker *b)
{
    fiber_sleep(200 * MS); // for that and the journal's files, but before the first check of deadlines
    assert_true(sim_disk_size(b->host, "/data/" JOURNAL_DIR "/" BALLAST_FILE) > 0);
    fill_disk(b);
    for (uint32_t bytes = 0; bytes < SEGMENT / 2 - drawn.value && append(b);)
        bytes += drawn.value;
}

static void verify(struct broker *b)
{
    t_verify_all(b, true);
}

static void space_returns(struct broker *b)
{
    sim_disk_set_capacity(b->host, 0);
    fiber_sleep(40 * T_SECOND);
    assert_true(append(b));
    verify(b);
}

static struct broker *up(uint64_t seed, bool reflinks)
{
    struct broker *b = malloc(sizeof(*b));
    t_sim(b, seed);
    drawn.value = 20000 + (uint32_t)sl_rand_below(&b->rand, 200000);
    drawn.caching = sl_rand_chance(&b->rand, 1, 3);
    drawn.copied_while_waiting = sl_rand_chance(&b->rand, 1, 2);
    b->cfg.reuse = (struct reuse_config){.bytes = SEGMENT, .ns = 300 * T_SECOND};
    b->cfg.journal.file_bytes = JOURNAL_FILE;
    b->cfg.ring.bytes = RING;
    if (reflinks)
        sim_disk_set_reflinks(b->host);
    t_boot_ok(b);
    return b;
}

static void down(struct broker *b)
{
    assert_int_equal(t_stop(b), 0);
    assert_int_equal(sim_disk_size(b->host, BALLAST), -ENOENT);
    t_down(b);
    free(b);
}

// The second run has no ballast for reused files, so it must put no record into the shared blocks.
static void start_replays_into_shared_blocks(void **state)
{
    for (uint64_t seed = 0; seed < sample_of(6, 30); seed++) {
        struct broker *b = up(seed, true);
        t_run(b, reuse_shared_file);
        for (int i = 0; i < 2; i++) {
            t_run(b, append_to_full_disk);
            t_crash(b, !drawn.caching && sl_rand_chance(&b->rand, 1, 2));
            fill_disk(b);
            t_boot_ok(b);
        }
        t_run(b, verify);
        t_run(b, space_returns);
        down(b);
    }
}

static void remove_ballast(struct broker *b)
{
    assert_int_equal(fio_unlink(BALLAST, false), 0);
}

// The same story needs that file.
static void start_fails_without_it(void **state)
{
    struct broker *b = up(1, true);
    t_run(b, reuse_shared_file);
    t_run(b, remove_ballast);
    t_run(b, append_to_full_disk);
    t_crash(b, false);
    fill_disk(b);
    assert_int_equal(t_boot(b), -ENOSPC);
    t_crash(b, false);
    sim_disk_set_capacity(b->host, 0);
    t_boot_ok(b);
    t_run(b, verify);
    down(b);
}

static void has_no_space_for_it(struct broker *b)
{
    fill_first(b);
    sim_disk_set_capacity(b->host, sim_disk_used(b->host) + JOURNAL_FILE);
    expire_first(b);
    assert_true(sim_disk_size(b->host, BALLAST) <= 0);
    sim_disk_set_capacity(b->host, 0);
    append_until_roll(b);
    assert_int_equal(reused(b), 0);
    fiber_sleep(10 * T_SECOND); // until it is tried again
    expire_first(b);
    append_until_roll(b);
    assert_int_equal(reused(b), 1);
}

static void no_reuse_without_ballast(void **state)
{
    struct broker *b = up(2, true);
    t_run(b, has_no_space_for_it);
    down(b);
}

static void follows_journal(struct broker *b)
{
    reuse_shared_file(b);
    assert_int_equal(sim_disk_size(b->host, BALLAST), 3 * JOURNAL_FILE + RING);
    journal_allow(b->s->journal, 2 * JOURNAL_FILE);
    fiber_sleep(TICKS_MS * MS);
    assert_true(journal_files_bytes(b->s->journal) > 3 * JOURNAL_FILE);
    assert_int_equal(sim_disk_size(b->host, BALLAST), journal_files_bytes(b->s->journal) + RING);
}

static void ballast_grows_with_the_journal(void **state)
{
    struct broker *b = up(3, true);
    t_run(b, follows_journal);
    down(b);
}

static void gives_way(struct broker *b)
{
    reuse_shared_file(b);
    append_to_full_disk(b);
    fiber_sleep(TICKS_MS * MS);
    assert_true(sim_disk_size(b->host, BALLAST) > 0); // records wait for their write-back
    sim_disk_set_capacity(b->host, sim_disk_used(b->host) + SEGMENT);
    fiber_sleep(TICKS_MS * MS);
    assert_int_equal(sim_disk_size(b->host, BALLAST), -ENOENT);
    space_returns(b);
    expire_first(b);
    assert_int_equal(sim_disk_size(b->host, BALLAST), -ENOENT);
    append_until_roll(b);
    fiber_sleep(b->cfg.reuse.ns);
    expire_first(b);
    assert_true(sim_disk_size(b->host, BALLAST) > 0);
}

static void ballast_goes_after_the_last_reused_segment(void **state)
{
    struct broker *b = up(4, true);
    t_run(b, gives_way);
    down(b);
}

static void reuses_without_it(struct broker *b)
{
    fill_first(b);
    expire_first(b);
    append_until_roll(b);
    assert_int_equal(reused(b), 1);
    assert_int_equal(sim_disk_size(b->host, BALLAST), -ENOENT);
}

static void no_ballast_without_reflinks(void **state)
{
    struct broker *b = up(5, false);
    t_run(b, reuses_without_it);
    down(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(start_replays_into_shared_blocks),
        cmocka_unit_test(start_fails_without_it),
        cmocka_unit_test(no_reuse_without_ballast),
        cmocka_unit_test(ballast_grows_with_the_journal),
        cmocka_unit_test(ballast_goes_after_the_last_reused_segment),
        cmocka_unit_test(no_ballast_without_reflinks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
