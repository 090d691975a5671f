// Partitions that roll into reused files together do not wait for each other's names (ahead.c).
#include "tests/rig/shard.h"

#include "engine/base/time_units.h"
#include "tests/rig/log_inside.h"

enum { SEGMENT = 64 << 10, VALUE = 40 << 10 }; // each batch has a segment to itself

// One batch for each partition, all at once. Returns the most logs that were being named at the same time.
static uint32_t roll_all(struct broker *b)
{
    struct t_append appends[T_PARTS];
    uint32_t most = 0;
    for (int32_t i = 0; i < T_PARTS; i++) {
        const struct t_spec spec = {.records = 1, .value = VALUE, .timestamp = reactor_wall_ms(b->r)};
        uint32_t bytes = 0;
        uint8_t *batch = t_batch(b, &spec, &bytes);
        t_append_start(b, &appends[i], 0, i, batch, bytes, 1, -1);
    }
    for (uint64_t until = reactor_now(b->r) + 100 * MS; reactor_now(b->r) < until; fiber_sleep(MS / 100))
        most = SL_MAX(most, b->s->env.names.running);
    for (int32_t i = 0; i < T_PARTS; i++)
        assert_int_equal(t_append_end(b, &appends[i]), 0);
    fiber_sleep(T_SECOND);
    return most;
}

static void roll_together(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = SEGMENT;
    c.retention_ms = c.retention_bytes = -1;
    c.deletes = true;
    c.file_delete_delay_ms = 200;
    assert_int_equal(t_open(b, 0, "even", T_PARTS, &c), 0);
    (void)roll_all(b);
    assert_int_equal(roll_all(b), b->s->env.names.most); // new files take turns
    for (int32_t i = 0; i < T_PARTS; i++) {
        t_log_assume_retention(t_log(b, 0, i), -1, 1);
        assert_true(log_retain(t_log(b, 0, i)) >= 0);
        t_forget(b, 0, i, 1);
    }
    upkeep_trash_later(b->s);
    fiber_sleep(3 * T_SECOND);
    assert_in_range(roll_all(b), b->s->env.names.most + 1, T_PARTS);
    assert_int_equal(metrics_value(b->metrics, METRIC_SEGMENTS_REUSED), T_PARTS);
    t_verify_all(b, false);
}

static void reused_files_are_named_side_by_side(struct broker *b)
{
    b->cfg.reuse = (struct reuse_config){.bytes = (uint64_t)T_PARTS * SEGMENT, .ns = 300 * T_SECOND};
    t_boot_ok(b);
    t_run(b, roll_together);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(reused_files_are_named_side_by_side, 1)

int main(void)
{
    const struct CMUnitTest tests[] = {T_SIM_ENTRY(reused_files_are_named_side_by_side)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
