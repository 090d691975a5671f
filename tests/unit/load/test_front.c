// The first page of a benchmark's report, on results that are made up.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "bench/load/capacity/report.h"

#define BOUND "With an end-to-end p99 of at most 50 ms, "

static struct comparison facts;
static struct capacity search;
static struct plan *plan;
static struct sbuf shown;

static void set_plan(const char *mode, const char *const *pairs)
{
    char err[256];
    if (plan)
        plan_free(plan);
    plan = plan_new();
    assert_int_equal(plan_set_mode(plan, mode, err, sizeof(err)), 0);
    for (; *pairs; pairs++)
        assert_int_equal(plan_set_pair(plan, *pairs, err, sizeof(err)), 0);
    compare_free(&facts);
    memset(&facts, 0, sizeof(facts));
    facts.targets[0] =
        (struct compare_target){"a:1", "one",           "min.insync.replicas=2,x=1",         3, 48,
                                3,     .sync = SYNC_NO, .product = "Kafka 4.4 or compatible"};
    facts.targets[1] =
        (struct compare_target){"b:1", "two", "", 1, 48, 1, .sync = SYNC_YES, .product = "Sluice 1.0"};
    facts.title = "title";
    facts.acks = "all";
    compare_new_load(&facts, NULL, plan);
}

#define SET_PLAN(mode, ...) set_plan(mode, (const char *[]){__VA_ARGS__, NULL})

static struct capacity_step *add_step(uint32_t side, enum capacity_phase phase, double rate, double p99_ms)
{
    struct capacity_side *s = &search.sides[side];
    s->steps[s->steps_n] =
        (struct capacity_step){.phase = phase,
                               .offered = rate,
                               .achieved = rate,
                               .mb_per_s = rate / 1000,
                               .wire_mb_per_s = rate / 2000,
                               .p50_ms = p99_ms / 2,
                               .p99_ms = p99_ms,
                               .batch_bytes = side ? 1500 : 6000,
                               .batch_records = side ? 3 : 12.5,
                               .failure = p99_ms > 50 ? CAPACITY_SLOW : CAPACITY_SUSTAINED};
    return &s->steps[s->steps_n++];
}

// A rate of 0 is none.
static void set_search(double a, double b, char winner)
{
    SET_PLAN("ramp", "producers=4", "consumers=2", "subscriptions=3", "own.groups=1", "partitions=48",
             "compression=lz4", "key.bytes=16", "record.bytes=300-2000");
    search = (struct capacity){.facts = &facts,
                               .plan = plan,
                               .sides_n = 2,
                               .bound_ms = 50,
                               .end_to_end = true,
                               .rounds = 3,
                               .round_s = 15,
                               .winner = winner};
    facts.capacity = &search;
    for (uint32_t side = 0; side < 2; side++) {
        struct capacity_side *s = &search.sides[side];
        s->rate = side ? b : a;
        s->steady = true;
        add_step(side, CAPACITY_WARM, 1000, 9000);
        s->failed = add_step(side, CAPACITY_SEARCH, 1000 + 1.5 * s->rate, 400);
        s->typical = s->rate > 0 ? add_step(side, CAPACITY_CONFIRM, s->rate, 20) : NULL;
    }
}

static int clean(void **state)
{
    compare_free(&facts);
    plan_free(plan);
    sbuf_free(&shown);
    return 0;
}

// The output with each run of spaces as one, until the next call.
static char *rendered(void (*render)(const struct comparison *, struct sbuf *))
{
    struct sbuf raw = {0};
    render(&facts, &raw);
    sbuf_reset(&shown);
    for (const char *p = sbuf_cstr(&raw); *p; p++)
        if (*p != ' ' || p[1] != ' ')
            sbuf_putc(&shown, *p);
    sbuf_free(&raw);
    return shown.data;
}

static void has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("no \"%s\" in:\n%s", part, text);
}

static void begins(const char *sentence)
{
    char *text = rendered(compare_text);
    text[strcspn(text, "\n")] = 0;
    assert_string_equal(text, sentence);
}

static char *first_sheet(void)
{
    char *page = rendered(compare_html);
    *strstr(page, "</section>") = 0;
    return page;
}

static void numbers(void **state)
{
    assert_string_equal(words_figure(1234567.8).text, "1,234,568");
    assert_string_equal(words_figure(2.5).text, "2.50");
    assert_string_equal(words_amount(100000).text, "100,000");
    assert_string_equal(words_amount(2.5).text, "2.5");
    assert_string_equal(words_amount(0).text, "0");
    assert_string_equal(words_count(1, "group").text, "1 group");
    assert_string_equal(words_ratio(1.084, false).text, "1.08");
    assert_string_equal(words_ratio(2.49, false).text, "2.5");
    assert_string_equal(words_ratio(2.49, true).text, "at least 2.4");
    assert_string_equal(words_ratio(2.3, true).text, "at least 2.3");
}

static void a_winner_has_a_ratio(void **state)
{
    set_search(48000, 120000, 'B');
    begins(BOUND "Sluice 1.0 sustains 2.5 times the rate of Kafka 4.4: 120,000 against 48,000 records/s.");
    set_search(3000, 1000, 'A');
    facts.targets[0].label = "Old, on three i3.large";
    begins(BOUND "Old sustains 3.0 times the rate of Sluice 1.0: 3,000 against 1,000 records/s.");
}

static void lower_bounds(void **state)
{
    set_search(1000, 2490, 'B');
    search.sides[1].limit = CAPACITY_GENERATOR;
    begins(BOUND "Sluice 1.0 sustains at least 2.4 times the rate of Kafka 4.4: at least 2,490 against 1,000 "
                 "records/s.");
    has(first_sheet(), "Warning: on B, the generator was the limit.");
    search.winner = 0;
    search.sides[0].limit = CAPACITY_HIGHEST;
    begins(BOUND "Kafka 4.4 sustains at least 1,000 records/s and Sluice 1.0 sustains at least 2,490 "
                 "records/s, so there is no ratio.");
    search.sides[1].limit = CAPACITY_CLUSTER;
    begins(BOUND "Kafka 4.4 sustains at least 1,000 records/s and Sluice 1.0 sustains 2,490 records/s, which "
                 "shows no winner.");
}

static void without_a_rate_there_is_no_ratio(void **state)
{
    set_search(0, 2000, 0);
    begins(BOUND "Kafka 4.4 sustains none of the rates that were tried and Sluice 1.0 sustains 2,000 "
                 "records/s, so there is no ratio.");
    has(rendered(compare_text), "sustained rate none 2,000 records/s\n");
    search.sides[0].limit = CAPACITY_GENERATOR;
    has(rendered(compare_text), "Kafka 4.4 has no confirmed rate (the generator was the limit) and");
    set_search(0, 0, 0);
    has(first_sheet(),
        "neither Kafka 4.4 nor Sluice 1.0 sustains any of the rates that were tried, so there");
    search.sides[0].limit = search.sides[1].limit = CAPACITY_STOPPED;
    search.sides[0].unconfirmed = 700;
    search.sides[1].steps_n = 0;
    search.sides[1].failed = NULL;
    begins(BOUND "neither Kafka 4.4 nor Sluice 1.0 has a confirmed rate (the search ended early), so there "
                 "is no ratio.");
    has(rendered(compare_text), "sustained rate not confirmed; about 700 unknown\n");
    search.sides[0].steps_n = 0;
    assert_null(strstr(rendered(compare_html), "<svg"));
}

static void a_side_without_a_rate_has_its_cost(void **state)
{
    set_search(0, 0, 0);
    struct capacity_side *a = &search.sides[0], *b = &search.sides[1];
    struct cost cost = {COST_KNOWN, .has = {[COST_CORES] = true}, .figures = {[COST_CORES] = 0.75}};
    a->limit = CAPACITY_TIME;
    add_step(0, CAPACITY_CONFIRM, 700, 20)->cost = cost;
    add_step(0, CAPACITY_CONFIRM, 700, 90);
    cost.figures[COST_CORES] = 0.25;
    b->steps[0].cost = cost;
    b->unbounded = b->steps;
    b->unbounded_rate = 900;
    has(rendered(compare_text), "In one step, which confirms no rate\nrate 700 records/s 900 records/s\n");
    has(rendered(compare_text), "broker cores 0.75 0.25\n");
}

static void a_hurried_confirmation_is_named(void **state)
{
    set_search(1000, 9000, 'B');
    search.sides[0].hurried = true;
    search.sides[0].rounds_held = 3;
    search.sides[0].rounds_run = 11;
    has(first_sheet(), "Warning: on A, rounds failed until the time was short");
    has(first_sheet(), "3 of 11");
    has(first_sheet(), "sustains roughly 9.0 times");
}

static void a_rate_that_says_little_gets_a_warning(void **state)
{
    set_search(10, 9000, 'B');
    struct capacity_side *a = &search.sides[0];
    a->limit = CAPACITY_TIME;
    a->unbounded = a->steps;
    a->unbounded_rate = 200000;
    a->steps[0].cost = (struct cost){COST_KNOWN, .has = {[COST_US_PER_RECORD] = true},
                                     .figures = {[COST_US_PER_RECORD] = 12.5}};
    search.sides[1].steps[1].crowded = true;
    has(first_sheet(), "Warning: on A, the p99 is above the bound even at a hundredth");
    has(first_sheet(), "Warning: on B, the brokers and the generator competed");
    assert_null(strstr(first_sheet(), "ramp.limit.s"));
    has(rendered(compare_text), "CPU us a record there 12.5 -\n");
}

static void twins_are_told_apart(void **state)
{
    set_search(1050, 1000, 0);
    facts.targets[0] = facts.targets[1];
    begins(BOUND "Sluice 1.0 (A) sustains 1,050 records/s and Sluice 1.0 (B) sustains 1,000 records/s; the "
                 "ratio of 1.05 could be noise, so there is no winner.");
}

static void a_quota_is_not_called_noise(void **state)
{
    set_search(9000, 1000, 0);
    search.sides[1].steps[1].throttled = true;
    has(first_sheet(), "1,000 records/s; a quota held back the slower one, so there is no winner.");
    has(first_sheet(), "Warning: on B, a quota throttled the load");
}

static void one_cluster_in_each_unit(void **state)
{
    set_search(2500, 0, 0);
    facts.alone = true;
    search.sides_n = 1;
    begins(BOUND "Kafka 4.4 sustains 2,500 records/s.");
    assert_null(strstr(rendered(compare_html), "Both sides"));
    facts.targets[0].product[0] = 0;
    search.end_to_end = false;
    search.unit = CAPACITY_OFFSETS;
    begins("With a p99 latency of at most 50 ms, a:1 sustains 2,500 offset commits/s.");
    search.unit = CAPACITY_TRANSACTIONS;
    begins("With a p99 latency of at most 50 ms, a:1 sustains 2,500 transactions/s.");
    search.unit = CAPACITY_SCALE;
    search.sides[0].rate = 3.1;
    facts.unit = "today's traffic";
    begins("With a p99 latency of at most 50 ms, a:1 sustains 3.1 times today's traffic.");
}

static void the_first_page_has_the_load_the_guarantees_and_the_cost(void **state)
{
    static const char *const PARTS[] = {"values of 300 to 2000 bytes",
                                        "keys of 16 bytes, drawn from 1,000,000; lz4 compression",
                                        "1 with 48 partitions",
                                        "3 groups of 2 consumers",
                                        "3 replicas, acks=all, min.insync.replicas=2",
                                        "1 replica, acks=all",
                                        "Kafka 4.4 or compatible, 3 brokers",
                                        "6.00 KB, 12.5 records",
                                        "1.50 KB, 3 records",
                                        "Both sides get the same bytes",
                                        "a p99 of 400 ms at 73,000",
                                        "bound: 50",
                                        "The cost of A is unknown: it restarted.",
                                        "On B at 181,000 records/s, disk throughput ran out",
                                        "only B syncs"};
    set_search(48000, 120000, 'B');
    has(first_sheet(), "The cost is not measured: ");
    struct capacity_step *a = search.sides[0].steps, *b = search.sides[1].steps;
    a[2].cost = (struct cost){COST_UNKNOWN, .why = "it restarted"};
    b[2].cost = (struct cost){COST_KNOWN, .has = {[COST_CORES] = true}, .figures = {[COST_CORES] = 0.75}};
    b[1].cost =
        (struct cost){COST_KNOWN, .has = {[COST_DISK_SHARE] = true}, .figures = {[COST_DISK_SHARE] = 1}};
    for (size_t i = 0; i < SL_ARRAY_LEN(PARTS); i++)
        has(first_sheet(), PARTS[i]);
    char *text = rendered(compare_text);
    *strstr(text, "\nDetails\n") = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(PARTS); i++)
        has(text, PARTS[i]);
    has(text, "syncs to disk later, in the background before the acknowledgement\n");
    has(text, "cores unknown 0.75\n");
}

static void a_topic_says_nothing_of_how_offsets_are_stored(void **state)
{
    set_search(1, 2, 0);
    facts.loads[0].commits = true;
    has(first_sheet(), "how it syncs and replicates offsets");
    assert_null(strstr(first_sheet(), "acks=all"));
}

static void the_plot_has_one_point_for_a_rate(void **state)
{
    set_search(2000, 0, 0);
    search.sides_n = 1;
    add_step(0, CAPACITY_CONFIRM, 2000, 30);
    add_step(0, CAPACITY_SEARCH, 500, 900); // This stall did not repeat.
    add_step(0, CAPACITY_SEARCH, 500, 5);
    struct plot p = capacity_plot(&search);
    const struct plot_point want[] = {
        {.x = 500, .y = 5}, {.x = 2000, .y = 20, .result = true}, {.x = 4000, .y = 400, .hollow = true}};
    assert_int_equal(p.points_n, SL_ARRAY_LEN(want));
    for (uint32_t i = 0; i < p.points_n; i++) {
        assert_true(p.points[i].x == want[i].x && p.points[i].y == want[i].y);
        assert_true(p.points[i].hollow == want[i].hollow && p.points[i].result == want[i].result);
    }
    free(p.points);
}

static void a_terminal_shows_a_point_on_its_side_of_the_bound(void **state)
{
    struct plot p = {"title", "rate", PLOT_LINEAR, PLOT_LOG, .bound = 50, .lettered = true};
    plot_add(&p, (struct plot_point){.x = 10, .y = 1});
    plot_add(&p, (struct plot_point){.side = 1, .x = 10, .y = 1});
    plot_add(&p, (struct plot_point){.x = 50, .y = 49.9});
    plot_add(&p, (struct plot_point){.side = 1, .x = 100, .y = 50.1, .hollow = true});
    plot_add(&p, (struct plot_point){.x = 100, .y = 9000, .hollow = true});
    sbuf_reset(&shown);
    plot_finish_text(&p, &shown);
    has(sbuf_cstr(&shown), " b\n");
    has(strstr(sbuf_cstr(&shown), " b\n"),
        "|..............................A.............................. bound: 50\n");
    has(sbuf_cstr(&shown), "|      #\n");
}

static void users_text_stays_text(void **state)
{
    static const char FOREIGN[] = "<script>\x1b\xff\nWarning: forged";
    set_search(1000, 2000, 'B');
    facts.targets[0].label = facts.targets[1].address = FOREIGN;
    facts.targets[1].product[0] = 0;
    struct cost *cost = &search.sides[0].steps[1].cost;
    *cost = (struct cost){COST_KNOWN, .has = {[COST_THREAD_SHARE] = true}, .thread = "<script>\x1b"};
    for (int html = 0; html < 2; html++) {
        const char *text = rendered(html ? compare_html : compare_text);
        assert_null(strpbrk(text, "\x1b\xff"));
        assert_null(strstr(text, "\nWarning: forged"));
        assert_true(!html || !strstr(text, "<script"));
    }
    facts.targets[0].label = "x\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac\u20ac"
                             "\u20ac\u20ac\u20ac\u20ac";
    has(front_name(&facts, 0).text, "\u20ac...");
    SET_PLAN("produce", "payload.file=a\nb: c");
    has(sbuf_cstr(&facts.loads[0].words), "values from a\\nb: c; no keys; no compression\n");
}

static void set_rounds(enum compare_metric metric, double a, double b)
{
    struct compare_side *sides = facts.loads[facts.loads_n - 1].sides;
    sides[0].rounds = sides[1].rounds = 8;
    for (int i = 0; i < 8; i++) {
        sides[0].values[metric][i] = a;
        sides[1].values[metric][i] = b;
    }
}

static void a_paced_load_is_about_its_latency(void **state)
{
    SET_PLAN("e2e", "rate=4000");
    set_rounds(COMPARE_MB_PER_S, 4, 4);
    set_rounds(COMPARE_P99_MS, 5, 5);
    begins("With 4,000 records/s offered, the p99 latency is 5.00 ms on Kafka 4.4 and 5.00 ms on Sluice 1.0, "
           "which is equal within 2 %.");
    set_rounds(COMPARE_E2E_P99_MS, 25, 10);
    begins("With 4,000 records/s offered, the end-to-end p99 of Kafka 4.4 is 2.5 times that of Sluice 1.0: "
           "25.0 ms against 10.0 ms.");
    facts.loads[0].sides[0].flaws[COMPARE_UNREAD][0] = 1;
    has(first_sheet(), "Kafka 4.4 is at least 2.5 times that of Sluice 1.0: at least 25.0 ms against");
    facts.failed = true;
    has(first_sheet(), "the end-to-end p99 of Kafka 4.4 and Sluice 1.0 is not compared: ended early.");
}

static void a_load_at_full_speed_is_about_its_rate(void **state)
{
    SET_PLAN("txn", "txn.records=2");
    set_rounds(COMPARE_MB_PER_S, 1, 6);
    set_rounds(COMPARE_TRANSACTIONS_PER_S, 800, 4800);
    begins("At full speed, the rate of Sluice 1.0 is 6.0 times that of Kafka 4.4: 4,800 transactions/s "
           "against 800 transactions/s.");
    has(first_sheet(), "a transaction writes 2 records to each of 8 partitions");
    facts.loads[0].sides[0].rounds = 1;
    has(first_sheet(),
        "800 transactions/s on Kafka 4.4 and 4,800 transactions/s on Sluice 1.0; the rounds show no winner.");
    facts.alone = true;
    begins("At full speed, the rate of Kafka 4.4 is 800 transactions/s.");
}

static void many_loads_get_one_sentence(void **state)
{
    SET_PLAN("produce", "rate=0");
    set_rounds(COMPARE_MB_PER_S, 1, 6);
    for (int i = 0; i < 2; i++) {
        compare_new_load(&facts, NULL, plan);
        set_rounds(COMPARE_MB_PER_S, 4, i ? 2 : 8);
    }
    begins("Over 3 loads, Kafka 4.4 is better in 1 of 3 measures, and Sluice 1.0 in 2.");
}

static void warnings_that_do_not_fit_follow_in_the_details(void **state)
{
    set_search(1000, 2000, 'B');
    for (int i = 0; i < 30; i++)
        sbuf_printf(&facts.notes, "Warning: number %d.\n", i);
    has(first_sheet(), "More warnings follow in the details.");
    assert_null(strstr(first_sheet(), "number 29"));
    has(rendered(compare_html), "number 29");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers),
        cmocka_unit_test(a_winner_has_a_ratio),
        cmocka_unit_test(lower_bounds),
        cmocka_unit_test(without_a_rate_there_is_no_ratio),
        cmocka_unit_test(a_side_without_a_rate_has_its_cost),
        cmocka_unit_test(a_hurried_confirmation_is_named),
        cmocka_unit_test(a_rate_that_says_little_gets_a_warning),
        cmocka_unit_test(twins_are_told_apart),
        cmocka_unit_test(a_quota_is_not_called_noise),
        cmocka_unit_test(one_cluster_in_each_unit),
        cmocka_unit_test(the_first_page_has_the_load_the_guarantees_and_the_cost),
        cmocka_unit_test(a_topic_says_nothing_of_how_offsets_are_stored),
        cmocka_unit_test(the_plot_has_one_point_for_a_rate),
        cmocka_unit_test(a_terminal_shows_a_point_on_its_side_of_the_bound),
        cmocka_unit_test(users_text_stays_text),
        cmocka_unit_test(a_paced_load_is_about_its_latency),
        cmocka_unit_test(a_load_at_full_speed_is_about_its_rate),
        cmocka_unit_test(many_loads_get_one_sentence),
        cmocka_unit_test(warnings_that_do_not_fit_follow_in_the_details),
    };
    return cmocka_run_group_tests(tests, NULL, clean);
}
