// The table and the page of `sluice bench compare`.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "bench/load/about.h"
#include "bench/load/compare/result.h"
#include "bench/load/plot.h"
#include "bench/load/run.h"
#include "engine/base/json.h"
#include "engine/base/must.h"

// Nine rounds: these three, three times.
static void set(struct comparison *c, enum compare_metric metric, const double a[3], const double b[3])
{
    for (int i = 0; i < 9; i++) {
        c->loads[0].sides[0].values[metric][i] = a[i % 3];
        c->loads[0].sides[1].values[metric][i] = b[i % 3];
    }
}

// Until the next call.
static struct comparison *empty(void)
{
    static struct comparison c;
    compare_free(&c);
    memset(&c, 0, sizeof(c));
    c.targets[0] = (struct compare_target){"a:1", "one", "x=1,y=2", 3, 12, 3};
    c.targets[1] = (struct compare_target){"b:1", "two", "x=1", 1, 12, 1};
    c.title = "title";
    c.acks = "all";
    return &c;
}

static struct comparison *example(void)
{
    struct comparison *c = empty();
    c->loads_n = 1;
    c->loads[0].sides[0].rounds = c->loads[0].sides[1].rounds = 9;
    c->loads[0].drain_s = 10;
    set(c, COMPARE_MB_PER_S, (double[]){110, 100, 90}, (double[]){200, 300, 250});
    set(c, COMPARE_P50_MS, (double[]){1, 2, 3}, (double[]){4, 5, 6});
    set(c, COMPARE_P99_MS, (double[]){10, 20, 75}, (double[]){40, 50, 60});
    set(c, COMPARE_P999_MS, (double[]){100, 100, 100}, (double[]){100, 101, 100});
    return c;
}

// The output with each run of spaces as one, until the next call.
static const char *rendered(void (*render)(const struct comparison *, struct sbuf *),
                            const struct comparison *c)
{
    static char text[1 << 16];
    struct sbuf b;
    size_t n = 0;
    sbuf_init(&b);
    render(c, &b);
    assert_true(b.len < sizeof(text));
    for (const char *p = sbuf_cstr(&b); *p; p++)
        if (*p != ' ' || p[1] != ' ')
            text[n++] = *p;
    text[n] = 0;
    sbuf_free(&b);
    return text;
}

static void has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("no \"%s\" in:\n%s", part, text);
}

static void medians(void **state)
{
    (void)state;
    struct compare_spread s = compare_spread_of((double[]){9, 1, 4, 2}, 4);
    assert_true(s.median == 3 && s.low == 1 && s.high == 9);
    assert_true(compare_spread_of((double[]){9, 1, 4}, 3).median == 4);
    assert_true(compare_spread_of((double[]){7}, 1).median == 7);
}

static void ratios_and_verdicts(void **state)
{
    (void)state;
    const char *text = rendered(compare_text, example());
    has(text, "replicas 3 1\nacks all all\nsyncs before ack unknown unknown\ntopic settings x=1 x=1\n y=2\n");
    has(text, "produced MB/s 100 (90-110) 250 (200-300) 2.50 B is better\n");
    has(text, "latency p50 ms 2.00 (1.00-3.00) 5.00 (4.00-6.00) 2.50 A is better\n");
    has(text, "(40.0-60.0) 2.50 undecided: about 9 more rounds\n");
    has(text, "1.00 equal within 2 %\n");
    has(text, "Of 3 quantities, A wins 1 and B wins 1, with 95 % confidence for all of them together.");
    assert_null(strstr(text, "end-to-end"));
    assert_null(strstr(text, "Warning"));
}

static void one_quantity_is_one_win(void **state)
{
    struct comparison *c = example();
    const double low[] = {1, 1, 1}, high[] = {9, 9, 9};
    (void)state;
    set(c, COMPARE_RECORDS_PER_S, low, high);
    set(c, COMPARE_TRANSACTIONS_PER_S, low, high);
    set(c, COMPARE_READ_MB_PER_S, low, high);
    has(rendered(compare_text, c), "Of 3 quantities, A wins 1 and B wins 1,");
    set(c, COMPARE_P99_MS, high, low);
    set(c, COMPARE_P999_MS, high, low);
    c->loads[0].sides[0].flaws[COMPARE_LATE][0] = 2;
    has(rendered(compare_text, c), "A wins 1 and B wins 2, with 95 % confidence for all of them together. A "
                                   "warning weakens 2 of the wins.");
    set(c, COMPARE_P9999_MS, low, high);
    has(rendered(compare_text, c), "B wins 1, with 95 % confidence for all of them together. A warning "
                                   "weakens 1 of the wins. In 1, each side");
}

static void the_page_begins_with_figures_and_a_plot_that_needs_no_color(void **state)
{
    struct comparison *c = example();
    (void)state;
    for (int side = 0; side < 2; side++)
        for (int round = 0; round < 9; round++)
            c->loads[0].sides[side].curves[0][0][round] = 1 + side;
    char *page = (char *)rendered(compare_html, c);
    *strstr(page, "<h2>") = 0;
    has(page, "<td>100</td><td class=\"b\">250</td><td class=\"dim\">MB/s produced</td><td "
              "class=\"a\">2.00</td><td>5.00</td>");
    has(page, "<g class=\"a\"><circle class=\"mark\"");
    has(page, "<g class=\"b\"><path class=\"mark\"");
    has(strstr(page, "<text class=\"letter a\""), "<text class=\"letter b\"");
}

static void warnings(void **state)
{
    struct comparison *c = example();
    (void)state;
    c->loads[0].sides[0].rounds = 1;
    c->loads[0].sides[1].flaws[COMPARE_LATE][0] = 3.5;
    snprintf(c->targets[1].cluster_id, sizeof(c->targets[1].cluster_id), "one");
    const char *text = rendered(compare_text, c);
    has(text, "produced MB/s 110 200 1.82 undecided: about 2 more rounds\n");
    has(text, "same cluster id");
    has(text, "B in 1 of 1 round: the generator itself was late, with a p99 of up to 3.50 ms");
}

static void a_backlog_stands_beside_the_times_that_it_flatters(void **state)
{
    struct comparison *c = example();
    (void)state;
    set(c, COMPARE_E2E_P99_MS, (double[]){9, 9, 9}, (double[]){1, 1, 1});
    has(rendered(compare_text, c), "0.11 B is better");
    c->loads[0].sides[1].flaws[COMPARE_UNREAD][8] = 42;
    const char *text = rendered(compare_text, c);
    has(text,
        "0.11 no winner: B's times are lower bounds\nWarning: B in 1 of 9 rounds: consumers left a backlog "
        "of up to 42 records");
    has(text, "drain.s=10");
    has(text, "2.50 B is better");
    has(rendered(compare_html, c), "(1.00-1.00)</span> <mark><abbr title=\"backlog\">");
    c->failed = true;
    assert_null(strstr(rendered(compare_text, c), "is better"));
}

static void a_lower_rate_wins_no_end_to_end_time(void **state)
{
    struct comparison *c = example();
    set(c, COMPARE_E2E_P99_MS, (double[]){9, 9, 9}, (double[]){1, 1, 1});
    c->loads[0].sides[1].flaws[COMPARE_HELD_BACK][0] = 50;
    has(rendered(compare_text, c), "0.11 no winner: B's times omit records");
}

// B has the shorter pauses, but one of them was cut short by the end of its round.
static void an_outage_without_an_end_leads_the_report_and_cannot_win(void **state)
{
    struct comparison *c = example();
    struct compare_side *sides = c->loads[0].sides;
    set(c, COMPARE_PAUSE_MS, (double[]){900, 900, 900}, (double[]){100, 200, 300});
    c->loads[0].commands_n = 1;
    for (int i = 0; i < 2 * 9; i++) {
        struct effect *e = sides[i % 2].commands[i / 2] = must_calloc(1, sizeof(*e));
        *e = (struct effect){"kill", .longest_pause_ms = sides[i % 2].values[COMPARE_PAUSE_MS][i / 2]};
    }
    has(rendered(compare_text, c), "200 (100-300) 0.22 B is better");
    has(rendered(compare_text, c), "1 B, round 3 kill 0.00 0.00 0 - 300.0 ");
    sides[1].flaws[COMPARE_UNACKNOWLEDGED][6] = sides[1].unrecovered = 1;
    sides[1].commands[6]->pause_at_least = true;
    const char *text = rendered(compare_text, c);
    assert_ptr_equal(strstr(text, "B did not recover in 1 of 9 rounds"), text);
    has(text, "ms 900 (900-900) at least 200 (100-300) 0.22 no winner: B's times are lower bounds");
    assert_null(strstr(text, "equal within"));
    has(text, "1 B, round 7 kill 0.00 0.00 0 - at least 100.0 ");
    has(rendered(compare_html, c), "</h1>\n<p class=\"warning outage\">B did not recover");
    sides[1].commands[1]->lost = 1;
    has(rendered(compare_text, c), "1 B, round 2 kill");
}

// One slow round of three makes the pooled p99 100 ms.
static void the_plot_agrees_with_the_table(void **state)
{
    static struct conduct result;
    struct plan *plan = plan_new();
    struct run run = {.plan = plan};
    struct comparison *c = empty();
    (void)state;
    c->alone = true;
    compare_new_load(c, NULL, plan);
    for (int round = 0; round < 3; round++) {
        result.run = &run;
        stats_init(&result.total);
        hist_record_n(&result.total.ack, round ? 10000 : 100000, 500);
        result.seconds = 1;
        result.total.acked = result.total.read = 500;
        result.total.acked_bytes = 2000000;
        result.total.read_wire = 3000000;
        compare_keep_round(c, 0, 0, &result);
    }
    result.run = NULL;
    plan_free(plan);
    const char *page = rendered(compare_html, c);
    has(page, "latency p99 ms</th><td>10.0 ");
    has(page, "consumed MB/s</th><td>2.00 ");
    has(page, "with 500 samples, p99.99 is just the slowest one");
    has(page, "M48 162.7H414\"/><text class=\"y\" x=\"42\" y=\"166.7\">10<");
    has(strstr(page, "<polyline"), " 216.1,162.7 ");
}

static void a_long_line_is_thinned_and_keeps_its_spike(void **state)
{
    struct plot p = {"title", "seconds"};
    struct sbuf svg = {0};
    (void)state;
    for (int t = 0; t < 86400; t++)
        plot_add(&p, (struct plot_point){.x = t, .y = t == 50000 ? 90 : t % 2});
    plot_finish(&p, &svg);
    assert_true(svg.len < 12000);
    has(sbuf_cstr(&svg), " 231.0,28.8 ");
    sbuf_free(&svg);
}

static void the_command_is_quoted_and_has_no_secrets(void **state)
{
    char *words[] = {"sluice bench",
                     "key.bytes=8",
                     "it's",
                     "",
                     "metrics=https://me:p@ss@host:1/x?sig=1",
                     "metrics=me:pw@host:1",
                     "topic.config=a=1,x.Password=p,q",
                     "http://me:p?w@host",
                     "Xeon @ 2 GHz",
                     "--between=sshpass -p x"};
    struct sbuf text = {0};
    (void)state;
    about_command(SL_ARRAY_LEN(words), words, (const char *[]){strchr(words[9], '=') + 1, NULL}, &text);
    assert_string_equal(
        sbuf_cstr(&text),
        "sluice bench key.bytes=8 'it'\\''s' '' 'metrics=https://***@host:1/x?***' 'metrics=***@host:1' "
        "'topic.config=a=1,x.Password=***' 'http://***' 'Xeon @ 2 GHz' '--between=sshpass ***'");
    sbuf_free(&text);
}

static void the_json_has_no_credentials(void **state)
{
    struct plan *plan = plan_new();
    struct sbuf json = {0};
    char err[64];
    assert_int_equal(plan_set(plan, "metrics", "https://me:pw@host:1", err, sizeof(err)), 0);
    plan_json(plan, &json);
    has(sbuf_cstr(&json), "\"https://***@host:1\"");
    sbuf_free(&json);
    plan_free(plan);
}

static void foreign_text_is_escaped(void **state)
{
    static const char foreign[] = "<script>'\"&\x1b\xff";
    struct comparison *c = example();
    (void)state;
    struct compare_load *load = c->loads;
    char *texts[] = {c->targets[0].cluster_id,
                     c->targets[0].product,
                     c->targets[1].settings,
                     c->date,
                     load->name,
                     load->purpose,
                     load->description};
    struct sbuf *lines[] = {&c->command, &c->machine, &c->notes, &c->recording, &load->keys, &load->notes};
    c->title = c->targets[0].address = c->targets[1].label = c->targets[1].protocol = load->load_warning =
        foreign;
    c->loads_n = 3;
    for (size_t i = 0; i < SL_ARRAY_LEN(texts); i++)
        memcpy(texts[i], foreign, sizeof(foreign));
    for (size_t i = 0; i < SL_ARRAY_LEN(lines); i++)
        sbuf_puts(lines[i], foreign);
    assert_null(strpbrk(rendered(compare_text, c), "\x1b\xff"));
    const char *page = rendered(compare_html, c);
    has(page, "<td>&#60;script&#62;&#39;&#34;&#38;\\x1b\\xff</td>");
    assert_null(strstr(page, "<script"));
    assert_null(strpbrk(page, "\x1b\xff"));
    struct arena arena;
    char err[128];
    const char *json = rendered(compare_json, c);
    arena_init(&arena, 0);
    assert_non_null(json_parse(json, strlen(json), &arena, err, sizeof(err)));
    arena_free(&arena);
}

static void a_replay_is_judged_without_its_late_rounds(void **state)
{
    struct comparison *c = example();
    (void)state;
    c->unit = "today's traffic";
    sbuf_puts(&c->notes, "First note.\nSecond note.\n");
    const char *text = rendered(compare_text, c);
    has(text, "1.00-3.00) 5.00 (4.00-6.00) 2.50 A is better");
    has(text, "\nFirst note.\nSecond note.\n");
    c->loads[0].sides[1].flaws[COMPARE_LATE][4] = 7;
    c->loads[0].sides[1].values[COMPARE_P999_MS][4] = 900;
    text = rendered(compare_text, c);
    has(text, "2.50 A is better");
    has(text, "(100-900) 1.00 equal within 2 %");
    has(text, "The verdicts use the 8 rounds");
    for (int round = 0; round < 4; round++)
        c->loads[0].sides[0].flaws[COMPARE_LATE][round] = 2;
    text = rendered(compare_text, c);
    has(text, "2.50 no winner: generator late by 7.00 ms");
    assert_null(strstr(text, "is better"));
}

static void a_round_that_failed_a_check_is_in_no_verdict(void **state)
{
    struct comparison *c = example();
    struct compare_side *b = &c->loads[0].sides[1];
    (void)state;
    b->why_invalid = checks_reason(CHECK_CPU);
    strcpy(b->failed_check, "Why.");
    b->invalid[0] = true;
    b->values[COMPARE_MB_PER_S][0] = 0.001; // it would leave the figure undecided
    const char *text = rendered(compare_text, c);
    assert_ptr_equal(strstr(text, "NOT VALID on B: 1 of 9 rounds"), text);
    has(text, "B is better\n");
    for (int i = 0; i < 5; i++)
        b->invalid[i] = true;
    text = rendered(compare_text, c);
    has(text, "no winner: the generator was the limit\n");
    has(text, "The throughput of B in that load is therefore a lower bound.\n");
    assert_null(strstr(text, "The throughput of A"));
    assert_true(!strstr(text, "is better") && !strstr(text, "equal within"));
    has(rendered(compare_json, c), "{\"valid\": false");
    has(rendered(compare_html, c), "from which no verdict is drawn. Why.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(medians),
        cmocka_unit_test(ratios_and_verdicts),
        cmocka_unit_test(one_quantity_is_one_win),
        cmocka_unit_test(the_page_begins_with_figures_and_a_plot_that_needs_no_color),
        cmocka_unit_test(warnings),
        cmocka_unit_test(a_backlog_stands_beside_the_times_that_it_flatters),
        cmocka_unit_test(an_outage_without_an_end_leads_the_report_and_cannot_win),
        cmocka_unit_test(the_plot_agrees_with_the_table),
        cmocka_unit_test(a_long_line_is_thinned_and_keeps_its_spike),
        cmocka_unit_test(the_command_is_quoted_and_has_no_secrets),
        cmocka_unit_test(foreign_text_is_escaped),
        cmocka_unit_test(a_lower_rate_wins_no_end_to_end_time),
        cmocka_unit_test(the_json_has_no_credentials),
        cmocka_unit_test(a_replay_is_judged_without_its_late_rounds),
        cmocka_unit_test(a_round_that_failed_a_check_is_in_no_verdict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
