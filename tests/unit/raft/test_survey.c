// A start after drawn damage, against a model: it keeps a prefix of what was written, it knows when that is not
// all, and it does what the read-only survey has said.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include "rig.h"

#include <cmocka.h>

#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/base/rand.h"
#include "engine/base/text.h"
#include "engine/log/format/textfiles.h"

enum { BATCHES = 24, SEEDS = 800 };

static struct model {
    struct sl_rand rng;
    bool sole, foreign, rewriting;
    int64_t end, snapshot;
    struct {
        int64_t segment;
        uint32_t pos, size, sum;
    } batches[BATCHES];
} m;

static uint32_t below(int64_t n)
{
    return (uint32_t)sl_rand_below(&m.rng, (uint64_t)n);
}

static void append(struct rlog *l)
{
    uint8_t value[5000];
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *p = NULL;
    size_t n = 0;
    memset(value, 'v', sizeof(value));
    o.base_offset = l->end;
    o.leader_epoch = 1;
    struct record_bytes bytes = record_bytes_make(value, below(below(4) ? 500 : 5000));
    assert_int_equal(batch_builder_append(&b, 0, RECORD_NULL, bytes, NULL, 0), 0);
    assert_int_equal(batch_builder_finish(&b, &o, NULL, &p, &n), 0);
    assert_int_equal(rlog_append(l, p, n), 0);
    m.batches[o.base_offset] =
        (__typeof__(*m.batches)){l->tail.base, (uint32_t)(l->tail.size - n), (uint32_t)n, crc32c(0, p, n)};
    batch_builder_destroy(&b);
}

// As a crash leaves a repair (rewrite.c) whose new segment the tail names. Some of the old segments are still there.
static void interrupt_rewrite(struct rig *g)
{
    struct rlog *l = &g->q->log;
    char path[SL_PATH_BYTES], part[SL_PATH_BYTES];
    assert_int_equal(rlog_rewrite(l), 0);
    rlog_segment_path(l, m.snapshot, path);
    text_segment_path(part, sizeof(part), l->dir, m.snapshot, "log.part");
    assert_int_equal(fio_rename(path, part), 0);
    uint32_t pos = 0;
    for (int64_t i = m.snapshot; i < m.end; pos += m.batches[i++].size) {
        rlog_segment_path(l, m.batches[i].segment, path);
        if (below(2))
            assert_int_equal(fio_write_file(path, "old", 3), 0);
        m.batches[i].pos = pos;
    }
}

static void fill(struct rig *g)
{
    struct sbuf bytes = {0};
    assert_int_equal(rig_open(g), 0);
    struct raft *q = g->q;
    q->epoch = 1;
    q->is_static = q->static_dir = true;
    q->unlogged = q->named;
    raft_state_store(q);
    assert_int_equal(raft_snapshot_encode(&bytes, 1, 0, NULL, NULL, 0), 0);
    m.end = 2 + below(BATCHES - 1);
    m.snapshot = below(m.end + 1);
    while (q->log.end < m.end) {
        append(&q->log);
        if (q->log.end == m.snapshot)
            assert_int_equal(rlog_add_snapshot(&q->log, rlog_end(&q->log), bytes.data, bytes.len, false), 0);
    }
    sbuf_free(&bytes);
    m.rewriting &= m.snapshot > 0 && m.snapshot < m.end;
    if (m.rewriting)
        interrupt_rewrite(g);
    if (m.foreign) {
        assert_int_equal(sim_disk_create(g->host, RIG_DIR "/00000000000000000000.index"), 0);
        assert_int_equal(sim_disk_create(g->host, "/d/.kafka_cleanshutdown"), 0);
    }
}

// True: the other files certainly cover it.
static bool damage(struct rig *g)
{
    char path[SL_PATH_BYTES];
    uint32_t first = m.rewriting ? (uint32_t)m.snapshot : 0;
    uint32_t batch = first + below(m.end - first), how = below(m.foreign ? 2 : 4);
    uint32_t pos = m.batches[batch].pos + below(how ? m.batches[batch].size : 27);
    bool covered = how < 2 && batch < m.snapshot && batch + 1 < m.end;
    uint8_t byte = 0;
    rlog_segment_path(&g->q->log, m.batches[batch].segment, path);
    if (m.rewriting)
        text_segment_path(path, sizeof(path), RIG_DIR, m.snapshot, "log.part");
    if (m.snapshot && !below(6)) {
        rlog_snapshot_path(&g->q->log, (struct rlog_point){m.snapshot, 1}, path);
        pos = below(sim_disk_size(g->host, path));
        covered = !m.rewriting;
    } else if (!below(6)) {
        rlog_path(&g->q->log, RLOG_TAIL, path);
        pos = below(2) * RLOG_SLOT + below(100);
        covered = how < 2;
    }
    if (how < 2) {
        assert_int_equal(sim_disk_read(g->host, path, pos, &byte, 1), 1);
        byte ^= (uint8_t)(2u << below(7));
        assert_int_equal(sim_disk_poke(g->host, path, pos, &byte, 1), 0);
    } else if (how == 2) {
        io_file f = fio_open(path, IO_RDWR, 0);
        assert_int_equal(fio_ftruncate(f, pos), 0);
        assert_int_equal(fio_close(f), 0);
    } else {
        assert_int_equal(fio_unlink(path, false), 0);
    }
    return covered;
}

static void add_size(void *sum, const char *file, uint64_t size)
{
    *(uint64_t *)sum += text_ends_with(file, RLOG_TAIL) ? 0 : size;
}

static uint64_t stored_bytes(struct rig *g)
{
    uint64_t sum = 0;
    sim_disk_walk(g->host, RIG_DIR, add_size, &sum);
    return sum;
}

static void check_log(struct rlog *l, int64_t end)
{
    struct sbuf got = {0};
    assert_int_equal(l->end, end);
    for (int64_t i = l->segments[0].base; i < end; i++) {
        assert_int_equal(rlog_read(l, i, 1, &got), 0);
        assert_int_equal(crc32c(0, got.data, got.len), m.batches[i].sum);
    }
    sbuf_free(&got);
}

static void one_start(struct rig *g)
{
    struct raft_survey s;
    fill(g);
    bool covered = damage(g);
    uint64_t before = stored_bytes(g);
    assert_int_equal(raft_survey("/d", 1, RAFT_COMPANY_UNKNOWN, &s), 0);
    assert_true(s.end == m.end || s.lost == RAFT_LOST_RECORDS);
    assert_false(covered && s.lost);
    assert_int_equal(s.verdict == RAFT_START_REFUSED, m.sole && s.lost);
    if (s.verdict == RAFT_START_REFUSED) {
        assert_int_equal(rig_open(g), -EUCLEAN);
        assert_non_null(strstr(g->err, "recover-quorum"));
        assert_int_equal(stored_bytes(g), before);
        return;
    }
    for (int i = 0; i < 2; i++) {
        assert_int_equal(rig_open(g), 0);
        assert_int_equal(raft_may_stand(g->q), !s.lost);
        check_log(&g->q->log, s.end);
    }
    assert_true(stored_bytes(g) >= before || m.rewriting);
}

static void drawn_damage(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        m = (struct model){.sole = seed % 3 == 0, .foreign = seed % 4 == 0, .rewriting = seed % 4 == 1};
        sl_rand_seed(&m.rng, seed);
        rig_run(m.sole ? "controller.quorum.voters=1@h:1" : "controller.quorum.voters=1@h:1,2@h:2,3@h:3",
                one_start);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(drawn_damage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
