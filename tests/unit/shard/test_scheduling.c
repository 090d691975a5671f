// When a shard uses its disk and its memory: turns of background work, paced commits, write-back.
#include "tests/rig/shard.h"

enum { FIBERS = 50, PIECE = 64 << 10 };

struct writer {
    struct broker *b;
    uint32_t bytes;
    struct fiber *f;
    bool in, let_go, ended;
};

static void writer_fiber(void *arg)
{
    struct writer *w = arg;
    w->f = fiber_current();
    struct io_transfer t = iosched_wait(&w->b->s->env.sched, IO_WRITEBACK, w->bytes);
    w->in = true;
    fiber_park_until(&w->let_go);
    iosched_end(&w->b->s->env.sched, &t);
    w->ended = true;
}

static void start(struct broker *b, struct writer *w, uint32_t n, uint32_t bytes)
{
    memset(w, 0, n * sizeof(*w));
    for (uint32_t i = 0; i < n; i++) {
        w[i].b = b;
        w[i].bytes = bytes;
        assert_non_null(fiber_spawn(b->r, writer_fiber, &w[i], 0));
        fiber_yield();
    }
}

static uint32_t inside(const struct writer *w, uint32_t n)
{
    uint32_t in = 0;
    for (uint32_t i = 0; i < n; i++)
        in += w[i].in && !w[i].let_go;
    return in;
}

static void end(struct writer *w)
{
    w->let_go = true;
    fiber_wake(w->f);
    while (!w->ended)
        fiber_yield();
    fiber_yield();
}

static void turns(struct broker *b)
{
    struct writer w[FIBERS];
    struct log_env *env = &b->s->env;
    fiber_sleep(T_SECOND); // until the journal has its files
    start(b, w, FIBERS, PIECE);
    assert_int_equal(inside(w, FIBERS), IOSCHED_CALM_TRANSFERS);
    end(&w[0]);
    assert_int_equal(inside(w, FIBERS), IOSCHED_CALM_TRANSFERS);
    assert_true(w[IOSCHED_CALM_TRANSFERS].in && !w[IOSCHED_CALM_TRANSFERS + 1].in); // in order
    env->short_of_memory = 1;
    end(&w[1]);
    assert_int_equal(inside(w, FIBERS), IOSCHED_URGENT_TRANSFERS);
    env->short_of_memory = 0;
    for (uint32_t i = 2; i < FIBERS; i++)
        end(&w[i]);
    assert_int_equal(env->sched.queues[IO_WRITEBACK].transfers, 0);
    assert_int_equal(env->sched.queues[IO_WRITEBACK].bytes, 0);
}

// One that is larger than what may be in flight goes alone.
static void large_one(struct broker *b)
{
    struct writer w[3];
    start(b, w, 3, 2 * IOSCHED_CALM_BYTES);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(inside(w, 3), 1);
        end(&w[i]);
    }
}

static void pacing(struct broker *b)
{
    b->cfg.journal.files = 4;
    t_boot_ok(b);
    t_run(b, turns);
    t_run(b, large_one);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(pacing, 71)

// ---- memory -----------------------------------------------------------------------------------------------------------------
static void write_back(void *arg)
{
    struct broker *b = arg;
    assert_int_equal(log_write_back(t_log(b, 0, 0), false), 0);
    b->rc = 1;
}

static void produce_mib(struct broker *b, int n)
{
    for (int i = 0; i < 16 * n; i++) {
        struct t_spec s = {.records = 1, .value = 65000, .timestamp = 1};
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    }
}

static size_t in_use(const struct broker *b)
{
    struct buf_pool_stats s;
    buf_pool_get_stats(b->s->env.tail_pool, &s);
    return s.in_use;
}

// What is clean leaves memory while the rest is being written; what is being written stays.
static void reclaim(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    assert_int_equal(t_open(b, 0, "reclaim", 1, &c), 0);
    produce_mib(b, 4);
    assert_int_equal(log_write_back(t_log(b, 0, 0), false), 0);
    b->s->writeback.retry_at = UINT64_MAX; // no write-back of its own, though the log gets ripe
    b->s->writeback.left = 0;
    produce_mib(b, 2);
    size_t before = in_use(b);
    b->rc = 0;
    assert_non_null(fiber_spawn(b->r, write_back, b, 0));
    while (!b->s->env.sched.queues[IO_WRITEBACK].transfers && !b->rc)
        fiber_yield();
    log_env_reclaim(&b->s->env, 64 << 20);
    assert_false(b->rc);
    assert_true(b->s->env.sched.queues[IO_WRITEBACK].transfers);
    assert_in_range(before - in_use(b), 3 << 20, 4 << 20);
    while (!b->rc)
        fiber_yield();
    b->rc = 0;
    log_env_reclaim(&b->s->env, 64 << 20);
    t_verify_all(b, false);
}

static void verify_again(struct broker *b)
{
    t_verify_all(b, false);
}

static void leaving(struct broker *b)
{
    b->cfg.dirty_bytes = 64 << 20; // write-back comes when it is asked for
    b->cfg.writeback_age_ms = 100000;
    b->cfg.direct.min = 0;
    t_boot_ok(b);
    t_run(b, reclaim);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, verify_again);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(leaving, 72)

// ---- commits ------------------------------------------------------------------------------------------------------------
enum { INTERVAL_US = 20000, APPENDS = 100 };

// One small append a millisecond; returns the number of commit groups that they take.
static uint64_t groups_for(struct broker *b, bool patient)
{
    static struct t_append x[APPENDS];
    uint64_t before = journal_get_stats(b->s->journal)->groups;
    for (uint32_t i = 0; i < APPENDS; i++) {
        uint32_t n;
        uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 100, .timestamp = 1}, &n);
        t_append_start(b, &x[i], 0, 0, batch, n, 1, -1);
        x[i].a.patient = patient;
        fiber_sleep(T_SECOND / 1000);
    }
    for (uint32_t i = 0; i < APPENDS; i++) {
        assert_int_equal(t_append_end(b, &x[i]), 0);
        assert_true(x[i].a.t_written - x[i].a.t_appended <= INTERVAL_US * 1000ull + T_SECOND / 100);
    }
    return journal_get_stats(b->s->journal)->groups - before;
}

static void commit(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "paced", 1, &c), 0);
    assert_in_range(groups_for(b, false), APPENDS * 3 / 4, APPENDS);
    assert_in_range(groups_for(b, true), 5, 7);
    t_set_caching(&c, true); // without a ring its producer waits for the commit too
    assert_int_equal(t_open(b, 0, "paced", 1, &c), 0);
    assert_in_range(groups_for(b, false), APPENDS * 3 / 4, APPENDS);
}

static void only_patient_batches_wait(struct broker *b)
{
    b->cfg.journal.interval_us = INTERVAL_US;
    b->cfg.ring.bytes = 0;
    t_boot_ok(b);
    t_run(b, commit);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(only_patient_batches_wait, 74)

// ---- a checkpoint during a roll -------------------------------------------------------------------------------------------
static struct {
    const struct io_vtable *real;
    struct io_op *op;
    io_file f;
    uint64_t pos, len;
} stuck;

static void fallocate_later(struct io *io, struct io_op *op, io_file f, uint64_t pos, uint64_t len)
{
    io->vt = stuck.real;
    stuck.op = op;
    stuck.f = f;
    stuck.pos = pos;
    stuck.len = len;
}

// Truncating the full segment writes its last block again, so a journal file that is still needed must have that block (S5).
static void roll_slowly(struct broker *b)
{
    struct log_config c = t_log_config();
    struct io_vtable slow = *b->io->vt;
    struct t_append x;
    uint32_t n;
    c.segment_bytes = 200000;
    assert_int_equal(t_open(b, 0, "other", 1, &c), 0);
    assert_int_equal(t_open(b, 1, "rolls", 1, &c), 0);
    assert_int_equal(t_produce(b, 1, 0, &(struct t_spec){.records = 1, .value = 5000, .timestamp = 1}, NULL),
                     0);
    fiber_sleep(T_SECOND);
    stuck.real = b->io->vt;
    slow.fallocate = fallocate_later;
    b->io->vt = &slow;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 199000, .timestamp = 1}, &n);
    t_append_start(b, &x, 1, 0, batch, n, 1, -1);
    while (!stuck.op)
        fiber_yield();
    produce_mib(b, 2);
    fiber_sleep(T_SECOND);
    assert_true(journal_oldest_generation(b->s->journal) > 1);
    uint64_t before = journal_get_stats(b->s->journal)->inline_bytes;
    io_fallocate(b->io, stuck.op, stuck.f, stuck.pos, stuck.len);
    assert_int_equal(t_append_end(b, &x), 0);
    assert_in_range(journal_get_stats(b->s->journal)->inline_bytes - before - n, 5000 - IO_BLOCK, IO_BLOCK);
}

static void the_tail_outlives_a_checkpoint(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, roll_slowly);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(the_tail_outlives_a_checkpoint, 75)

int main(void)
{
    const struct CMUnitTest tests[] = {T_BOTH_ENTRIES(pacing), T_BOTH_ENTRIES(leaving),
                                       T_SIM_ENTRY(only_patient_batches_wait),
                                       T_SIM_ENTRY(the_tail_outlives_a_checkpoint)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
