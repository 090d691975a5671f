// The CPU metrics of the reactors, and the advice for sluice.shards.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "engine/shard/health/cpu_use.h"

enum { REACTORS = 4 };

struct load {
    uint32_t shards, seconds;
    uint64_t percent[REACTORS];
    bool at_iops, at_throughput;
};

// The advice, a line feed, and the metrics page. The caller frees it.
static struct sbuf report(struct load l)
{
    struct metrics *each = metrics_create(REACTORS), *sum = metrics_create(1);
    struct placement p;
    struct sbuf text = {0};
    placement_make(&p, REACTORS, l.shards, l.shards < REACTORS ? REACTORS - l.shards : REACTORS);
    for (uint32_t id = 0; id < REACTORS; id++) {
        struct cpu_use use = {0};
        for (uint64_t s = 0; s <= l.seconds; s++)
            cpu_use_sample(&use, &p, id, (s + 1) * 1000000000, s * l.percent[id] * 10000000, &each[id]);
    }
    metric_set(each, METRIC_DISK_AT_REQUESTS, l.at_iops);
    metric_set(each, METRIC_DISK_AT_BYTES, l.at_throughput);
    metrics_snapshot(each, REACTORS, sum);
    char advice[CPU_ADVICE_MAX];
    cpu_use_advise(&p, each, REACTORS, advice);
    sbuf_printf(&text, "%s\n", advice);
    assert_int_equal(metrics_print_reactors(sum, each, REACTORS, &text), 0);
    metrics_destroy(each);
    metrics_destroy(sum);
    return text;
}

// NULL: there is no advice.
static void expect(struct load l, const char *words)
{
    struct sbuf text = report(l);
    assert_true(words ? strstr(sbuf_cstr(&text), words) != NULL : sbuf_cstr(&text)[0] == '\n');
    sbuf_free(&text);
}

static void each_thread_has_a_series(void **state)
{
    const struct load l = {2, 20, .percent = {10, 31, 51, 20}};
    expect(l, "\nsluice_reactor_cpu_ns_total{reactor=\"0\"} 2000000000\n");
    expect(l, "\nsluice_reactor_cpu_ns_total{reactor=\"3\"} 4000000000\n");
    expect(l, "\nsluice_busiest_reactor_cpu_percent{role=\"network\"} 30\n");
    expect(l, "\nsluice_busiest_reactor_cpu_percent{role=\"storage\"} 50\n");
}

static void more_shards_for_a_busy_storage_thread(void **state)
{
    expect((struct load){1, 20, .percent = {0, 0, 0, 80}}, "sluice.shards=2");
    expect((struct load){4, 20, .percent = {0, 0, 0, 80}}, "raise sluice.reactors");
    expect((struct load){1, 20, .percent = {99, 99, 99, 65}}, NULL);
    expect((struct load){1, 2, .percent = {0, 0, 0, 100}}, NULL);
    expect((struct load){1, 20, {0, 0, 0, 80}, .at_throughput = true}, NULL);
}

static void fewer_shards_at_the_iops_limit(void **state)
{
    expect((struct load){2, 20, {0, 0, 0, 80}, .at_iops = true}, "sluice.shards=1\n");
    expect((struct load){1, 20, {0, 0, 0, 80}, .at_iops = true}, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_thread_has_a_series),
        cmocka_unit_test(more_shards_for_a_busy_storage_thread),
        cmocka_unit_test(fewer_shards_at_the_iops_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
