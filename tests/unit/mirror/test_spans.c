// Spans against a model: two logs of numbered records, which are written to and copied in a drawn order.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "tools/mirror/spans.h"

enum { STEPS = 40, OFFSETS = 128, MARKER = 0, SOURCE = MIRROR_FETCHED, TARGET = MIRROR_RETURNED };

struct model {
    struct arena arena;
    int log[MIRROR_DIRECTIONS][OFFSETS], end[MIRROR_DIRECTIONS], records;
    struct mirror_spans spans[MIRROR_DIRECTIONS];
};

static bool is_own(const struct model *m, int side, int64_t offset)
{
    return m->log[side][offset] != MARKER && mirror_spans_skip(&m->spans[!side], offset) == offset;
}

static void copy(struct model *m, int side, int64_t most)
{
    int64_t from = mirror_spans_position(&m->spans[side]), until = SL_MIN(from + most, (int64_t)m->end[side]),
            at = m->end[!side];
    for (int64_t o = from; o < until; o++)
        if (is_own(m, side, o))
            m->log[!side][m->end[!side]++] = m->log[side][o];
    mirror_spans_add(&m->spans[side], (struct mirror_span){.from = from, .until = until, .pending = true},
                     &m->arena);
    assert_int_equal(from, mirror_spans_position(&m->spans[side]));
    mirror_spans_confirm(&m->spans[side], at, m->end[!side] - at);
}

static int occurrences(const struct model *m, int side, int64_t until, int record)
{
    int n = 0;
    for (int o = 0; o < until; o++)
        n += m->log[side][o] == record;
    return n;
}

static void check_group(const struct model *m, int64_t at, bool late)
{
    struct mirror_position group = {.target = at, .source = -1};
    const struct mirror_span *span = mirror_spans_find(&m->spans[TARGET], at);
    bool again, repeats = false;
    for (int64_t o = span ? span->from : at; o < at; o++)
        group.read += is_own(m, TARGET, o);
    int64_t position = mirror_spans_translate(m->spans, group, &again);
    assert_in_range(position, 0, m->end[SOURCE]);
    for (int record = 1; record <= m->records; record++) {
        bool read = occurrences(m, TARGET, at, record), passed = occurrences(m, SOURCE, position, record);
        assert_true(read || !passed);
        repeats |= read && !passed;
    }
    assert_true(again || !repeats);
    assert_true(late || !again);
}

static void each_record_returns_once_and_no_group_skips_one(void **state)
{
    struct sl_rand rand;
    sl_rand_seed(&rand, 1);
    for (int round = 0; round < 1000; round++) {
        struct model m = {
            .log = {{1, 2}, {1, 2}}, .end = {2, 2}, .records = 2, .spans = {{.cut = 2}, {.cut = 2}}};
        bool late = round % 4;
        arena_init(&m.arena, 0);
        for (int step = 0; step < STEPS; step++) {
            int side = sl_rand_chance(&rand, 1, 2);
            if (sl_rand_chance(&rand, 1, 3))
                copy(&m, side, (int64_t)sl_rand_range(&rand, 1, 8));
            else if (side == TARGET || late)
                m.log[side][m.end[side]++] = sl_rand_chance(&rand, 1, 4) ? MARKER : ++m.records;
        }
        copy(&m, TARGET, OFFSETS);
        for (int64_t at = 0; at <= m.end[TARGET]; at++)
            check_group(&m, at, late);
        copy(&m, SOURCE, OFFSETS);
        for (int record = 1; record <= m.records; record++)
            for (int side = 0; side < MIRROR_DIRECTIONS; side++)
                assert_int_equal(1, occurrences(&m, side, m.end[side], record));
        arena_free(&m.arena);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_record_returns_once_and_no_group_skips_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
