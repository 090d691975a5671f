// Batches larger than a core's share of memory, and than a journal file, several at a time: each is taken, acknowledged when it
// is durable, and read again, also after a crash and by a shard whose memory has not grown yet.
#include "tests/rig/shard.h"

enum { MB = 1 << 20, LARGE = 4 * MB };

// As one of many cores has it.
static void little(struct broker *b)
{
    b->cfg.tail_pool_bytes = b->cfg.read_pool_bytes = 2 * MB;
    b->cfg.dirty_bytes = 512 << 10;
    b->cfg.largest_batch = 8 * MB;
    b->cfg.journal.file_bytes = MB;
    b->cfg.journal.first_file_bytes = 256 << 10;
    b->cfg.journal.max_group = 64 << 10;
    b->cfg.journal.large_group = 16 << 10;
}

static struct log_config config(void)
{
    struct log_config c = t_log_config();
    c.max_message_bytes = 8 * MB;
    return c;
}

static void produce_large(struct broker *b)
{
    struct log_config c = config();
    struct t_append x[4];
    assert_int_equal(t_open(b, 0, "large", 4, &c), 0);
    for (int i = 0; i < 2; i++) {
        for (int k = 0; k < 4; k++) { // all at once, between small ones
            uint32_t n, value = k == 1 ? 100 : k == 2 ? MB + 5000 : LARGE + (uint32_t)i;
            uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = value, .timestamp = 1}, &n);
            t_append_start(b, &x[k], 0, k, batch, n, 1, -1);
        }
        for (int k = 0; k < 4; k++)
            assert_int_equal(t_append_end(b, &x[k]), 0);
    }
}

static void whole(struct broker *b)
{
    t_verify_all(b, false);
    for (int k = 0; k < 4; k++)
        t_cool(b, 0, k);
    t_verify_all(b, false);
}

static void large(struct broker *b)
{
    little(b);
    t_boot_ok(b);
    t_run(b, produce_large);
    t_run(b, whole);
    for (int i = 0; i < 2; i++) {
        if (i)
            assert_int_equal(t_stop(b), 0);
        else
            t_crash(b, true);
        t_boot_ok(b);
        t_run(b, whole);
        t_run(b, produce_large);
    }
    t_run(b, whole);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(large, 300)

int main(void)
{
    const struct CMUnitTest tests[] = {T_BOTH_ENTRIES(large)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
