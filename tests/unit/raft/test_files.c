// The metadata log's files: against a list of batches, after damage, and after another program had them. Crashes are the
// simulation's (sluice-sim --quorum).
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include "rig.h"

#include <cmocka.h>

#include "engine/base/rand.h"

#define FIRST RIG_DIR "/00000000000000000000.log"

// A batch of two records; returns its size.
static uint32_t append(struct rig *g, size_t bytes)
{
    static uint8_t value[3 << 20];
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *p;
    size_t n;
    o.base_offset = g->q->log.end;
    o.leader_epoch = 1 + (int32_t)(o.base_offset / 20);
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(
            batch_builder_append(&b, 0, RECORD_NULL, record_bytes_make(value, i * bytes), NULL, 0), 0);
    assert_int_equal(batch_builder_finish(&b, &o, NULL, &p, &n), 0);
    assert_int_equal(rlog_append(&g->q->log, p, n), 0);
    batch_builder_destroy(&b);
    return (uint32_t)n;
}

static void holds_what_a_list_holds(struct rig *g)
{
    uint32_t sizes[600], n = 0;
    struct sbuf got = {0};
    struct sl_rand rng;
    sl_rand_seed(&rng, 7);
    for (size_t step = 0; step < SL_ARRAY_LEN(sizes); step++) {
        if (step % 50 == 0)
            assert_int_equal(rig_open(g), 0);
        if (n > 20 && sl_rand_chance(&rng, 1, 20)) {
            n -= (uint32_t)sl_rand_range(&rng, 1, 20);
            assert_int_equal(rlog_truncate(&g->q->log, (int64_t)n * 2 + (int64_t)(step % 2)), 0);
        }
        sizes[n++] = append(g, step == 549 ? 3 << 20 : sl_rand_below(&rng, step % 9 ? 300 : 9000));
        int64_t offset = (int64_t)sl_rand_below(&rng, (uint64_t)n * 2);
        assert_int_equal(g->q->log.end, n * 2);
        assert_int_equal(rlog_read(&g->q->log, offset, 1, &got), 0);
        assert_int_equal(got.len, sizes[offset / 2]);
        assert_int_equal(batch_base_offset((const uint8_t *)got.data), offset / 2 * 2);
        assert_int_equal(rlog_epoch_end(&g->q->log, 1 + (int32_t)(offset / 20)).end,
                         SL_MIN(offset / 20 * 20 + 20, (int64_t)n * 2));
    }
    sbuf_free(&got);
}

static void last_block_is_mended_and_other_damage_refused(struct rig *g)
{
    assert_int_equal(rig_open(g), 0);
    append(g, 5000);
    append(g, 10);
    assert_int_equal(sim_disk_poke(g->host, FIRST, 4500, "torn", 4), 0);
    assert_int_equal(rig_open(g), 0);
    assert_int_equal(g->q->log.end, 4);
    assert_int_equal(sim_disk_poke(g->host, FIRST, 100, "rot", 3), 0);
    assert_int_equal(rig_open(g), -EUCLEAN);
    assert_non_null(strstr(g->err, FIRST ": no valid batch at position 0; this node is the only voter"));
}

// The last block is written again, which can need space.
static void opens_on_a_full_disk(struct rig *g)
{
    g->reserve_bytes = 1 << 20;
    assert_int_equal(rig_open(g), 0);
    rlog_reserve_refill(&g->q->log, reactor_now(g->r));
    append(g, 10);
    assert_int_equal(fio_unlink(RIG_DIR "/partition.metadata", false), 0);
    sim_disk_set_cow(g->host, true);
    for (int i = 0; i < 2; i++) {
        sim_disk_fill_drive(g->host, 0, 0);
        assert_int_equal(rig_open(g), 0);
        assert_int_equal(g->q->log.end, 2);
    }
}

static void missing_segment_is_refused(struct rig *g)
{
    assert_int_equal(rig_open(g), 0);
    for (int i = 0; i < 3; i++)
        append(g, 5000);
    assert_int_equal(fio_unlink(RIG_DIR "/00000000000000000002.log", false), 0);
    assert_int_equal(rig_open(g), -EUCLEAN);
    assert_non_null(strstr(g->err, "ends at offset 2"));
    assert_int_equal(fio_unlink(FIRST, false), 0);
    assert_int_equal(rig_open(g), -EUCLEAN);
    assert_non_null(strstr(g->err, "no snapshot holds what was before"));
}

static void what_kafka_appended_stays(struct rig *g)
{
    uint8_t old[2 * RLOG_SLOT];
    assert_int_equal(rig_open(g), 0);
    uint64_t size = append(g, 10);
    assert_int_equal(sim_disk_read(g->host, RIG_DIR "/" RLOG_TAIL, 0, old, sizeof(old)), sizeof(old));
    append(g, 10);
    append(g, 10);
    assert_int_equal(sim_disk_poke(g->host, RIG_DIR "/" RLOG_TAIL, 0, old, sizeof(old)), 0);
    assert_int_equal(sim_disk_poke(g->host, FIRST, 3 * size - 4, "torn", 4), 0);
    assert_int_equal(sim_disk_create(g->host, RIG_DIR "/00000000000000000000.index"), 0);
    assert_int_equal(rig_open(g), 0);
    assert_int_equal(g->q->log.end, 4);
    assert_int_equal(sim_disk_size(g->host, FIRST), 2 * size);
}

static void retention_keeps_the_newest_snapshot(struct rig *g)
{
    assert_int_equal(rig_open(g), 0);
    struct rlog *l = &g->q->log;
    for (int i = 0; i < 5; i++) {
        append(g, 5000);
        assert_int_equal(rlog_add_snapshot(l, rlog_end(l), "x", 1, false), 0);
    }
    assert_int_equal(rlog_trim(l, -1, INT64_MIN), 0);
    assert_int_equal(l->segments_n, 5);
    assert_int_equal(rlog_trim(l, 11000, INT64_MIN), 0);
    assert_int_equal(l->segments[0].base, 6);
    assert_int_equal(l->snapshots[0].end, 6);
    assert_int_equal(rlog_trim(l, -1, INT64_MAX), 0);
    assert_int_equal(l->snapshots_n, 1);
    assert_int_equal(sim_disk_size(g->host, FIRST), -ENOENT);
    assert_int_equal(rig_open(g), -EUCLEAN); // "x" is no snapshot
}

// A start reads all segments, and only whole ones expire.
static void default_segments_let_retention_work(struct rig *g)
{
    enum { MIB = 1 << 20, KEPT = 4 * MIB };
    config_free(g->cfg);
    g->cfg = config_new();
    static const char TEXT[] = "process.roles=controller\ncontroller.listener.names=C\nlisteners=C://h:1\n"
                               "controller.quorum.voters=1@h:1\n";
    assert_int_equal(config_load_text(g->cfg, "test", TEXT, strlen(TEXT), g->err, sizeof(g->err)), 0);
    assert_int_equal(config_finish(g->cfg, g->err, sizeof(g->err)), 0);
    assert_int_equal(rig_open(g), 0);
    struct rlog *l = &g->q->log;
    for (int i = 0; i < 20; i++) {
        uint64_t bytes = 0;
        append(g, MIB);
        assert_int_equal(rlog_add_snapshot(l, rlog_end(l), "x", 1, false), 0);
        assert_int_equal(rlog_trim(l, KEPT, INT64_MIN), 0);
        for (uint32_t k = 0; k < l->segments_n; k++)
            bytes += l->segments[k].size;
        assert_in_range(bytes, 1, KEPT + 8 * MIB);
    }
}

// Offsets, lengths and epochs are outside of the CRC.
static void no_flipped_header_bit_is_read(struct rig *g)
{
    struct sbuf got = {0};
    uint8_t sound[1000];
    assert_int_equal(rig_open(g), 0);
    struct rlog *l = &g->q->log;
    size_t size = append(g, 10);
    for (int i = 0; i < 3; i++)
        append(g, i < 2 ? 10 : 5000);
    rlog_unread_release(l, l->end);
    assert_int_equal(sim_disk_read(g->host, FIRST, 0, sound, sizeof(sound)), sizeof(sound));
    for (size_t bit = size * 8; bit < (size + BATCH_HEADER_SIZE) * 8; bit++) {
        uint8_t wrong = (uint8_t)(sound[bit / 8] ^ 1 << bit % 8);
        assert_int_equal(sim_disk_poke(g->host, FIRST, bit / 8, &wrong, 1), 0);
        assert_int_equal(rlog_read(l, 2, 1, &got), -EUCLEAN);
        assert_true(l->damaged);
        if (!rlog_read(l, 4, 1, &got))
            assert_memory_equal(got.data, sound + 2 * size, size);
        assert_int_equal(sim_disk_poke(g->host, FIRST, bit / 8, sound + bit / 8, 1), 0);
    }
    sbuf_free(&got);
}

static void unread_batches_outlive_their_files(struct rig *g)
{
    struct sbuf bytes = {0};
    assert_int_equal(rig_open(g), 0);
    struct rlog *l = &g->q->log;
    for (int i = 0; i < 8; i++)
        append(g, 2500);
    assert_int_equal(fio_unlink(FIRST, false), 0);
    assert_int_equal(fio_unlink(RIG_DIR "/00000000000000000006.log", false), 0);
    assert_int_equal(rlog_truncate(l, 10), 0);
    assert_true(l->damaged);
    append(g, 10);
    assert_int_equal(raft_snapshot_encode(&bytes, 1, 0, NULL, NULL, 0), 0);
    assert_int_equal(rlog_add_snapshot(l, (struct rlog_point){2, 1}, bytes.data, bytes.len, false), 0);
    assert_int_equal(rlog_rewrite(l), 0);
    assert_int_equal(rig_open(g), 0);
    l = &g->q->log;
    assert_int_equal(l->end, 12);
    assert_true(rlog_can_rewrite(l, 2));
    for (int i = 0; i < 6; i++)
        append(g, 3 << 20);
    assert_false(rlog_can_rewrite(l, 12)); // beyond RLOG_UNREAD_MAX
    assert_true(rlog_can_rewrite(l, 14));
    sbuf_free(&bytes);
}

static void run(void **body)
{
    rig_run("controller.quorum.voters=1@h:1", (void (*)(struct rig *)) * body);
}

static void has_advertised_address(struct rig *g)
{
    assert_int_equal(rig_open(g), 0);
    assert_string_equal(g->q->self.address.host, "h");
}

static void has_listed_address(struct rig *g)
{
    assert_int_equal(rig_open(g), 0);
    assert_int_equal(g->q->self.address.port, 7);
}

// It goes into the voter set, by which other nodes connect.
static void own_address(void **state)
{
    rig_run("controller.quorum.voters=1@localhost:1,2@b:1,3@c:1", has_advertised_address);
    rig_run("controller.quorum.voters=1@0.0.0.0:1,2@b:1,3@c:1", has_advertised_address);
    rig_run("controller.quorum.voters=1@a:7,2@b:1,3@c:1", has_listed_address);
    rig_run("controller.quorum.voters=1@localhost:7,2@127.0.0.1:8", has_listed_address);
}

#define CASE(f)                                                                                              \
    {                                                                                                        \
#f, run, NULL, NULL, (void *)(f)                                                                     \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(own_address),
                                       CASE(holds_what_a_list_holds),
                                       CASE(last_block_is_mended_and_other_damage_refused),
                                       CASE(opens_on_a_full_disk),
                                       CASE(missing_segment_is_refused),
                                       CASE(what_kafka_appended_stays),
                                       CASE(no_flipped_header_bit_is_read),
                                       CASE(unread_batches_outlive_their_files),
                                       CASE(default_segments_let_retention_work),
                                       CASE(retention_keeps_the_newest_snapshot)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
