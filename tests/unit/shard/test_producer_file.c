// Checkpoints of a shard with many producers write only the entries that have changed, and a start finds exactly the state that the last
// one described (rule S16). Producers are put straight into the logs' state, so only a checkpoint can bring them back.
#include "engine/base/text.h"
#include "tests/rig/shard.h"

enum { PARTS = 3, MANY = 2 * PRODUCER_SLICE + 100, JOURNAL_FILE = 256 << 10, BATCH = 60000 };

static struct {
    uint8_t *image;
    size_t n;
} expected[PARTS];

static struct producer_state *state_of(struct broker *b, int32_t part)
{
    return log_producers(t_log(b, 0, part));
}

static void change(struct broker *b, int32_t part, int64_t id)
{
    const struct batch_info batch = {.producer_id = id,
                                     .base_sequence = (int32_t)sl_rand_below(&b->rand, 1 << 30),
                                     .max_timestamp = (int64_t)sl_rand_below(&b->rand, 1000)};
    assert_int_equal(producer_state_apply(state_of(b, part), &batch), 0);
}

static void change_all(struct broker *b)
{
    for (int32_t i = 0; i < PARTS * MANY; i++)
        change(b, i % PARTS, i / PARTS);
}

static void produce_elsewhere(struct broker *b)
{
    assert_int_equal(t_produce(b, 1, 0, &(struct t_spec){.records = 1, .value = BATCH}, NULL), 0);
    fiber_sleep(2 * T_SECOND);
}

static void checkpoint(struct broker *b)
{
    for (uint64_t oldest = journal_oldest_generation(b->s->journal);
         journal_oldest_generation(b->s->journal) == oldest;)
        produce_elsewhere(b);
    assert_false(b->s->checkpointing);
    for (int32_t i = 0; i < PARTS; i++) {
        free(expected[i].image);
        expected[i].image = log_snapshot_for_roll(t_log(b, 0, i), &expected[i].n);
    }
}

static void assert_expected(const struct producer_state *state, int32_t part)
{
    uint8_t *image = malloc(expected[part].n);
    assert_int_equal(producer_state_snapshot_size(state), expected[part].n);
    producer_state_snapshot_encode(state, image);
    assert_int_equal(memcmp(image, expected[part].image, expected[part].n), 0);
    free(image);
}

static void crash_and_compare(struct broker *b)
{
    t_crash(b, true);
    t_boot_ok(b);
    for (int32_t i = 0; i < PARTS; i++)
        assert_expected(state_of(b, i), i);
}

struct found {
    char path[256];
    uint64_t bytes;
    uint32_t n;
};

static void note_file(void *arg, const char *path, uint64_t size)
{
    struct found *f = arg;
    if (!text_ends_with(path, ".producers"))
        return;
    snprintf(f->path, sizeof(f->path), "%s", path);
    f->bytes += size;
    f->n++;
}

static struct found producer_files(struct broker *b)
{
    struct found f = {0};
    sim_disk_walk(b->host, b->dir, note_file, &f);
    return f;
}

static void fill(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "many", PARTS, &c), 0);
    assert_int_equal(t_open(b, 1, "other", 1, &c), 0);
    for (int32_t i = 0; i < PARTS; i++)
        assert_int_equal(t_produce(b, 0, i, &(struct t_spec){.records = 1}, NULL), 0);
    change(b, 0, 0);
    checkpoint(b);
    change_all(b);
    checkpoint(b);
}

static void begin(struct broker *b)
{
    b->cfg.journal.file_bytes = b->cfg.journal.first_file_bytes = JOURNAL_FILE;
    t_boot_ok(b);
    t_run(b, fill);
}

static void change_few(struct broker *b)
{
    uint64_t bytes = producer_files(b).bytes, written = sim_world_stats(b->w)->bytes_written;
    checkpoint(b);
    assert_int_equal(producer_files(b).bytes, bytes);
    assert_in_range(sim_world_stats(b->w)->bytes_written - written, JOURNAL_FILE, 3 * JOURNAL_FILE);
    for (int32_t i = 0; i < 60; i++)
        change(b, i % PARTS, (int64_t)i * 200);
    checkpoint(b);
    assert_int_equal(producer_files(b).bytes, bytes + IO_BLOCK);
}

static void checkpoint_writes_changes(struct broker *b)
{
    begin(b);
    t_run(b, change_few);
    crash_and_compare(b);
    assert_int_equal(producer_files(b).n, 0);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(checkpoint_writes_changes, 1)

static void churn(struct broker *b)
{
    uint64_t whole = producer_files(b).bytes;
    for (int round = 0; round < 8; round++) {
        for (int32_t i = 0; i < 2 * MANY; i++)
            change(b, i % PARTS, (int64_t)sl_rand_below(&b->rand, MANY));
        assert_true(producer_state_expire(state_of(b, round % PARTS), round == 2 ? 1000 : 300, 0) > 0);
        checkpoint(b);
        assert_int_equal(producer_files(b).n, 1);
        assert_true(producer_files(b).bytes <= 4 * whole);
    }
    assert_null(strstr(producer_files(b).path, ".1.producers"));
    // Expiry alone moves entries, and frees indexes for new ones.
    assert_true(producer_state_expire(state_of(b, 0), 500, 0) > 0);
    change(b, 0, MANY);
    checkpoint(b);
}

static void outdated_file_is_replaced(struct broker *b)
{
    begin(b);
    t_run(b, churn);
    crash_and_compare(b);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(outdated_file_is_replaced, 2)

static void fail_checkpoint(struct broker *b)
{
    uint64_t bytes = producer_files(b).bytes;
    change_all(b);
    while (!journal_generation_through(b->s->journal, UINT64_MAX))
        assert_int_equal(t_produce(b, 1, 0, &(struct t_spec){.records = 1, .value = BATCH}, NULL), 0);
    sim_disk_set_capacity(b->host, sim_disk_used(b->host) + (300 << 10));
    fiber_sleep(3 * T_SECOND);
    assert_true(b->s->checkpointing && producer_files(b).bytes > bytes);
    sim_disk_set_capacity(b->host, 0);
}

static void failed_checkpoint_loses_nothing(struct broker *b)
{
    begin(b);
    t_run(b, fail_checkpoint);
    t_run(b, checkpoint);
    t_run(b, fail_checkpoint); // its blocks do not count
    crash_and_compare(b);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(failed_checkpoint_loses_nothing, 3)

static void wait_for_ballast(struct broker *b)
{
    while (sim_disk_size(b->host, "/data/sluice.journal.d/ballast") <= 0)
        fiber_sleep(T_SECOND);
    fiber_sleep(T_SECOND);
}

// A run's first checkpoint holds all producers, which are more than the ballast's fixed part.
static void ballast_holds_the_checkpoint(struct broker *b)
{
    begin(b);
    for (int i = 0; i < 2; i++) {
        t_run(b, wait_for_ballast);
        sim_disk_set_capacity(b->host, sim_disk_used(b->host));
        crash_and_compare(b);
        sim_disk_set_capacity(b->host, 0);
    }
    assert_int_equal(t_stop(b), 0);
}
T_SIM(ballast_holds_the_checkpoint, 6)

static void damaged_file_is_refused(struct broker *b)
{
    begin(b);
    t_crash(b, true);
    struct found f = producer_files(b);
    assert_int_equal(sim_disk_poke(b->host, f.path, f.bytes / 2 + 100, "damage", 6), 0);
    assert_int_equal(t_boot(b), -EUCLEAN);
    assert_non_null(strstr(b->err, f.path));
    t_crash(b, false);
}
T_SIM(damaged_file_is_refused, 4)

static void expire_half(void *arg)
{
    struct log *l = arg;
    log_expire_producers(l, log_get_config(l)->producer_expiration_ms + 500);
}

// Each takes several turns, so the snapshot sees the expiry half done.
static void snapshot_beside_expiry(struct broker *b)
{
    assert_non_null(fiber_spawn(b->r, expire_half, t_log(b, 0, 0), 0));
    free(expected[0].image);
    expected[0].image = log_snapshot_for_roll(t_log(b, 0, 0), &expected[0].n);
    assert_in_range(state_of(b, 0)->count, MANY / 3, MANY * 2 / 3);
    assert_expected(state_of(b, 0), 0);
}

static void roll_and_expiry_are_sliced(struct broker *b)
{
    begin(b);
    t_run(b, snapshot_beside_expiry);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(roll_and_expiry_are_sliced, 5)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_SIM_ENTRY(checkpoint_writes_changes),       T_SIM_ENTRY(outdated_file_is_replaced),
        T_SIM_ENTRY(failed_checkpoint_loses_nothing), T_SIM_ENTRY(damaged_file_is_refused),
        T_SIM_ENTRY(ballast_holds_the_checkpoint),    T_SIM_ENTRY(roll_and_expiry_are_sliced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
