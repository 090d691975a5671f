// The brokers' cost: pages of metrics, and models of brokers whose true use is known.
#include "recorded.h"

#include <signal.h>
#include <sys/wait.h>

#include "bench/load/about.h"
#include "bench/load/compare/result.h"
#include "bench/load/cost/limits.h"
#include "bench/load/cost/reading.h"
#include "bench/load/merge.h"
#include "bench/load/run.h"

// ---- pages ----------------------------------------------------------------------------------------------------------
// These are lines that the Java agents of the JMX exporter 0.20.0 and 1.0.1 served.
static const char JMX_0_20[] =
    "# TYPE jvm_info gauge\n"
    "jvm_info{runtime=\"OpenJDK Runtime "
    "Environment\",vendor=\"Debian\",version=\"17.0.15+6-Debian-1deb12u1\",} 1.0\n"
    "# HELP process_cpu_seconds_total Total user and system CPU time spent in seconds.\n"
    "# TYPE process_cpu_seconds_total counter\n"
    "process_cpu_seconds_total 2.6\n"
    "# HELP process_start_time_seconds Start time of the process since unix epoch in seconds.\n"
    "process_start_time_seconds 1.799499829447E9\n"
    "process_open_fds 14.0\n"
    "process_virtual_memory_bytes 2.505633792E9\n"
    "process_resident_memory_bytes 9.1693056E7\n"
    "jmx_exporter_build_info{version=\"0.20.0\",name=\"jmx_prometheus_javaagent\",} 1.0\n";
static const char JMX_1_0[] =
    "# TYPE jmx_exporter_build_info gauge\n"
    "jmx_exporter_build_info{name=\"jmx_prometheus_javaagent\",version=\"1.0.1\"} 1\n"
    "# TYPE process_cpu_seconds_total counter\n"
    "process_cpu_seconds_total 1.32\n"
    "process_max_fds 20000.0\n"
    "process_resident_memory_bytes 6.4172032E7\n"
    "process_start_time_seconds 1.799499833021E9\n";

static void pages_of_the_jmx_exporter(void **state)
{
    struct reading old = reading_of_page(JMX_0_20), new = reading_of_page(JMX_1_0);
    assert_true(!old.error[0] && old.cpu_s == 2.6 && old.resident == 91693056 &&
                old.started_s == 1799499829.447);
    assert_true(!new.error[0] && new.cpu_s == 1.32 && new.resident == 64172032 &&
                new.started_s == 1799499833.021);
}

// Both take two seconds to respond. Only the newer one is known to have taken its figures before that.
static void a_slow_jmx_exporter(void **state)
{
    for (int is_new = 0; is_new < 2; is_new++) {
        struct reading_pair pair = {"b", reading_of_page(is_new ? JMX_1_0 : JMX_0_20)};
        struct cost cost = {0};
        struct sbuf text = {0};
        reading_time(&pair.from, 0.001, 2);
        pair.to = pair.from;
        pair.to.cpu_s += 15;
        reading_cost(&pair, 1, 1, 10, 10, &cost);
        cost_text(&cost, false, &text);
        has(sbuf_cstr(&text),
            is_new ? "1.50 cores, 64.2 MB of memory; up to 0.20 of those cores ran the JMX exporter"
                   : "unknown: reading b took 4002 ms");
        sbuf_free(&text);
    }
}

static const char *pick(struct sl_rand *rand, const char *const *texts, size_t n)
{
    return texts[sl_rand_below(rand, n)];
}

static void put_other_lines(struct sl_rand *rand, struct sbuf *page)
{
    static const char *const LINES[] = {
        "\n",
        "# HELP process_cpu_seconds_total 7\n",
        "process_cpu_seconds_total_created 1.7E9\n",
        "process_cpu_seconds_created 1.7E9\n",
        "java_lang_operatingsystem_process_cpu_seconds_total 8.0\n",
        "kafka_log_log_size{topic=\"process_cpu_seconds_total\",partition=\"0\",} 9.0\n",
        "kafka_x{client=\"a\\nprocess_resident_memory_bytes 5\\n\"} NaN\n",
        "jvm_gc_collection_seconds_sum{gc=\"G1 Young Generation\",} +Inf\n"};
    for (uint64_t n = sl_rand_below(rand, 6); n; n--)
        sbuf_puts(page, pick(rand, LINES, SL_ARRAY_LEN(LINES)));
}

static void put_sample(struct sl_rand *rand, const char *name, double value, struct sbuf *page)
{
    static const char *const LABELS[] = {
        " ", "\t", "{} ", "{pod=\"kafka-0\",} ", " {a=\"} 3\"}", "{a=\"\\\"} 4\",b=\"\\\\\"}  "};
    static const char *const ENDS[] = {"\n", "\r\n", " 1799499829447\n", " # {trace=\"1\"} 5\n"};
    put_other_lines(rand, page);
    sbuf_printf(page, "%s%s", name, pick(rand, LABELS, SL_ARRAY_LEN(LABELS)));
    sbuf_printf(page, sl_rand_chance(rand, 1, 2) ? "%.16E" : "%.17g", value);
    sbuf_puts(page, pick(rand, ENDS, SL_ARRAY_LEN(ENDS)));
}

static void a_page_gives_its_numbers_and_a_cut_one_no_others(void **state)
{
    static const char *const NAMES[] = {"process_cpu_seconds_total", "process_resident_memory_bytes",
                                        "process_start_time_seconds"};
    for (uint32_t seed = 1; seed <= 300; seed++) {
        struct sl_rand rand;
        struct sbuf page = {0};
        double values[3];
        sl_rand_seed(&rand, seed);
        for (uint32_t i = seed; i < seed + 3; i++)
            put_sample(&rand, NAMES[i % 3], values[i % 3] = exp(30 * sl_rand_double(&rand) - 5), &page);
        put_other_lines(&rand, &page);
        assert_string_equal(reading_of_page(sbuf_cstr(&page)).error, "");
        for (size_t n = page.len + 1; n--;) {
            page.data[n] = 0;
            struct reading r = reading_of_page(page.data);
            assert_true(r.error[0] ||
                        (r.cpu_s == values[0] && r.resident == values[1] && r.started_s == values[2]));
        }
        sbuf_free(&page);
    }
}

static void pages_that_are_not_of_one_broker(void **state)
{
    static const char *const CASES[][2] = {
        {"", "has no process_cpu_seconds_total"},
        {"process_cpu_seconds_total NaN\n", "no valid number"},
        {"process_cpu_seconds_total -1\n", "no valid number"},
        {"process_cpu_seconds_total 1e999\n", "no valid number"},
        {"process_cpu_seconds_total 1,5\n", "no valid number"},
        {"process_cpu_seconds_total \n5\n", "no valid number"},
        {"process_cpu_seconds_total{a=\"\n\"} 5\n", "no valid number"},
        {"process_cpu_seconds_total{a=\"1\"} 1\nprocess_cpu_seconds_total{a=\"2\"} 1\n", "several processes"},
        {"process_cpu_seconds_total 1\nkafka_exporter_build_info{version=\"1.7.0\"} 1\n", "its own CPU"}};
    char page[512];
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        snprintf(page, sizeof(page), "%sprocess_resident_memory_bytes 1\nprocess_start_time_seconds 1\n",
                 CASES[i][0]);
        has(reading_of_page(page).error, CASES[i][1]);
    }
}

static void a_process_that_has_ended_cannot_be_read(void **state)
{
    siginfo_t info;
    pid_t child = fork();
    if (!child)
        _exit(0);
    assert_int_equal(waitid(P_PID, (id_t)child, &info, WEXITED | WNOWAIT), 0);
    has(reading_of_pid(child).error, "no such process");
    assert_int_equal(waitpid(child, NULL, 0), child);
    has(reading_of_pid(child).error, "no such process");
    assert_string_equal(reading_of_pid(getpid()).error, "");
}

// ---- two readings ---------------------------------------------------------------------------------------------------
// A broker uses `cores` until the load ends, and perhaps afterwards. Each figure is taken at some time within its reading's delay.
static struct reading_pair drawn_pair(struct sl_rand *rand, double cores, double seconds)
{
    double delays[2] = {seconds * exp(-1 - 9 * sl_rand_double(rand)),
                        seconds * exp(-1 - 9 * sl_rand_double(rand))};
    double earlier = 1000 * sl_rand_double(rand), after = (double)sl_rand_below(rand, 2);
    double first = delays[0] * sl_rand_double(rand),
           last = seconds + after * delays[1] * sl_rand_double(rand);
    return (struct reading_pair){"b",
                                 {earlier + cores * first, 2e6, earlier, delays[0]},
                                 {earlier + cores * last, 1e6, earlier, delays[1]}};
}

static void the_cpu_is_right_within_five_percent_or_unknown(void **state)
{
    uint32_t known = 0;
    for (uint32_t seed = 1; seed <= 20000; seed++) {
        struct sl_rand rand;
        struct reading_pair pairs[3];
        struct cost cost = {0};
        sl_rand_seed(&rand, seed);
        uint32_t n = 1 + seed % 3;
        double seconds = 0.1 + 60 * sl_rand_double(&rand), cores = 0;
        for (uint32_t i = 0; i < n; i++) {
            double own = 0.01 + 8 * sl_rand_double(&rand);
            pairs[i] = drawn_pair(&rand, own, seconds);
            cores += own;
        }
        reading_cost(pairs, n, n, seconds, seconds, &cost);
        cost_divide(&cost, (struct cost_work){seconds, 1e6 * seconds, 5e8 * seconds});
        for (int figure = 0; figure <= COST_MEMORY_MB; figure++)
            assert_int_equal(cost.has[figure], cost.state == COST_KNOWN);
        if (cost.state != COST_KNOWN)
            continue;
        known++;
        assert_near(cost.figures[COST_CORES], cores, 0.05);
        assert_near(cost.figures[COST_US_PER_RECORD], cores, 0.05);
        assert_near(cost.figures[COST_MS_PER_MB], 2 * cores, 0.05);
        assert_near(cost.figures[COST_MEMORY_MB], 2 * n, 0);
    }
    assert_in_range(known, 10000, 19000);
}

static void assert_unknown(struct reading_pair second, uint32_t brokers, const char *why)
{
    struct reading_pair pairs[] = {{"first", {10, 1e6, 100}, {12, 1e6, 100}}, second};
    struct cost cost = {0};
    reading_cost(pairs, 2, brokers, 5, 5, &cost);
    assert_true(cost.state == COST_UNKNOWN && !cost.has[COST_CORES] && !cost.has[COST_MEMORY_MB]);
    has(cost.why, why);
}

static void one_doubtful_broker_makes_all_unknown(void **state)
{
    const struct reading from = {10, 3e6, 100}, to = {12, 3e6, 100};
    assert_unknown((struct reading_pair){"b", from, to}, 3, "only 2 of the cluster's 3 brokers");
    assert_unknown((struct reading_pair){"b", from, {12, 3e6, 101}}, 2, "b restarted");
    assert_unknown((struct reading_pair){"b", from, {9, 3e6, 100}}, 2, "b restarted");
    assert_unknown((struct reading_pair){"b", from, {.error = "gone"}}, 2, "b could not be read: gone");
    assert_unknown((struct reading_pair){"b", {.error = "late"}, to}, 2, "b could not be read: late");
    assert_unknown((struct reading_pair){"b", from, from, true}, 2, "b did not run at all");
}

static enum cost_state state_of_two(struct reading_pair a, struct reading_pair b)
{
    struct cost cost = {0};
    reading_cost((struct reading_pair[]){a, b}, 2, 1, 5, 5, &cost);
    return cost.state;
}

static void two_addresses_of_one_broker_do_not_count_twice(void **state)
{
    struct reading_pair sluice = {"a", {10, 1e6, 100, .thread_ns = 7}, {12, 1e6, 100, .thread_ns = 8}},
                        other = sluice;
    other.to.thread_ns++; // A second has ended between the two requests.
    assert_int_equal(state_of_two(sluice, other), COST_UNKNOWN);
    other.from.thread_ns++;
    assert_int_equal(state_of_two(sluice, other), COST_KNOWN);
    struct reading_pair jvm = {"a", {10, 1e6, 100.123}, {12, 1e6, 100.123}};
    other = (struct reading_pair){"b", {10.01, 2e6, 100.123}, {12.01, 2e6, 100.123}};
    assert_int_equal(state_of_two(jvm, other), COST_UNKNOWN);
    other.from.cpu_s = 9;
    assert_int_equal(state_of_two(jvm, other), COST_KNOWN);
}

static struct cost known(double cores)
{
    struct cost cost = {.state = COST_KNOWN, .brokers = 3};
    cost_set(&cost, COST_CORES, cores);
    cost_set(&cost, COST_MEMORY_MB, 700);
    return cost;
}

static void a_median_needs_most_rounds(void **state)
{
    const struct cost unknown = {.state = COST_UNKNOWN, .why = "gone"};
    const struct cost rounds[] = {known(9), unknown, known(1), unknown, known(2)};
    assert_true(cost_median(rounds, 0).state == COST_NOT_ASKED);
    assert_true(cost_median(rounds, 3).figures[COST_CORES] == 5);
    assert_true(cost_median(rounds, 5).figures[COST_CORES] == 2 &&
                cost_median(rounds, 5).state == COST_KNOWN);
    assert_true(cost_median(rounds, 4).state == COST_UNKNOWN && !cost_median(rounds, 4).has[COST_CORES]);
    assert_string_equal(cost_median(rounds, 4).why, "gone");
}

// ---- what ran out ---------------------------------------------------------------------------------------------------
static struct limits_broker broker_at(int32_t id, double thread, double disk)
{
    return (struct limits_broker){id, {(int32_t)thread, "storage", (int32_t)disk, "iops", 3000, "stated"}};
}

static void an_earlier_load_is_taken_out_of_the_shares(void **state)
{
    for (uint32_t seed = 1; seed <= 2000; seed++) {
        struct sl_rand rand;
        struct cost cost = known(1);
        sl_rand_seed(&rand, seed);
        double thread = 100 * sl_rand_double(&rand), disk = 100 * sl_rand_double(&rand);
        double gauges[2] = {100 * sl_rand_double(&rand), 100 * sl_rand_double(&rand)};
        uint32_t seconds = 2 + seed % 20;
        struct limits_broker from[] = {broker_at(1, 0, 0), broker_at(7, gauges[0], gauges[1])};
        for (uint32_t i = 0; i < seconds; i++) {
            gauges[0] += (thread - gauges[0]) / 4;
            gauges[1] += (disk - gauges[1]) / 4;
        }
        struct limits_broker to[] = {broker_at(1, 0, 0), broker_at(7, gauges[0], gauges[1])};
        limits_cost(&(struct limits){from, 2}, &(struct limits){to, 2}, seconds, &cost);
        assert_true(cost.has[COST_THREAD_SHARE] && cost.has[COST_DISK_SHARE]);
        assert_true(fabs(100 * cost.figures[COST_THREAD_SHARE] - thread) <= 2.5);
        assert_true(fabs(100 * cost.figures[COST_DISK_SHARE] - disk) <= 2.5);
        if (thread > 5)
            assert_string_equal(cost.thread, "storage on broker 7");
    }
}

static void assert_limit(struct limits_broker second, const char *expected)
{
    struct limits_broker brokers[] = {broker_at(1, 10, 20), second};
    struct limits both = {brokers, 2};
    struct cost cost = known(1);
    struct sbuf text = {0};
    limits_cost(&both, &both, 5, &cost);
    assert_int_equal(cost_limit_text(&cost, &text), expected[0] != 0);
    assert_string_equal(sbuf_cstr(&text), expected);
    sbuf_free(&text);
}

static void what_ran_out_is_named_and_unknown_is_not_zero(void **state)
{
    assert_limit(broker_at(2, 97, 30), "a thread ran out: the busiest thread (storage on broker 2) was 97 % "
                                       "busy; the disk was at 30 % of its limit");
    assert_limit(broker_at(2, 5, 99),
                 "disk throughput ran out: the busiest thread (storage on broker 1) was 10 % "
                 "busy; the disk was at 99 % of its limit");
    assert_limit(broker_at(2, 50, -1),
                 "the busiest thread (storage on broker 2) was 50 % busy; the disk's limit is unknown");
    assert_limit(broker_at(2, -1, -1), "");
}

// ---- runs -----------------------------------------------------------------------------------------------------------
static struct run run;
static struct conduct result;

// A finished run of five seconds, which acknowledged so many records of 1,000 bytes.
static struct conduct *finished(struct plan *plan, uint64_t acked)
{
    run = (struct run){.plan = plan, .t_end = 1};
    result = (struct conduct){.run = &run, .seconds = 5, .started_ms = plan->start_ms};
    stats_init(&result.total);
    stats_init(&result.drained);
    result.total.made = result.total.acked = acked;
    result.total.acked_bytes = 1000 * acked;
    return &result;
}

static void a_merge_counts_each_broker_once(void **state)
{
    const struct cost shares[] = {{0}, known(2), {.state = COST_UNKNOWN, .why = "gone"}, known(2)};
    char err[256];
    struct merge *m = merge_new();
    for (int i = 0; i < 4; i++) {
        struct plan *p = plan_new();
        struct sbuf text = {0};
        p->generator = i;
        p->producers = p->generators = 4;
        p->start_ms = (int64_t)START_MS;
        struct conduct *c = finished(p, 250000);
        c->cost = shares[i];
        cost_divide(&c->cost, report_work(c));
        assert_false(c->cost.has[COST_US_PER_RECORD] || c->cost.has[COST_MS_PER_MB]);
        report_json(c, &text);
        assert_int_equal(merge_add(m, "file", &text, err, sizeof(err)), 0);
        sbuf_free(&text);
        plan_free(p);
    }
    struct sbuf text = {0};
    cost_text(&merge_finish(m, "", err, sizeof(err))->cost, false, &text);
    assert_string_equal(sbuf_cstr(&text),
                        "2.00 cores on 3 brokers, 10.0 us of CPU a record, 10.0 ms a MB, 700 MB of memory");
    sbuf_free(&text);
    merge_free(m);
}

// Both sides are offered 4,000 records a second, and A carries them. B's latency is 120 times as high.
static struct comparison *compared(uint64_t acked_by_b, uint64_t read_by_b)
{
    static struct comparison c;
    struct plan *p = plan_new();
    p->rate = 4000;
    p->producers = p->consumers = 1;
    compare_free(&c);
    memset(&c, 0, sizeof(c));
    compare_new_load(&c, "paced", p);
    for (uint32_t i = 0; i < 2 * 9; i++) {
        struct conduct *round = finished(p, i % 2 ? acked_by_b : 20000);
        round->total.read = i % 2 ? read_by_b : 20000;
        hist_record(&round->total.ack, i % 2 ? 120000 : 1000);
        hist_record(&round->total.e2e, i % 2 ? 120000 : 1000);
        compare_keep_round(&c, 0, i % 2, round);
    }
    plan_free(p);
    return &c;
}

static void assert_comparison(const struct comparison *c, const char *first_words, bool latency, bool e2e)
{
    struct sbuf text = {0};
    struct compare_figure f;
    compare_outages(c, &text);
    assert_true(first_words[0] ? strncmp(sbuf_cstr(&text), first_words, strlen(first_words)) == 0
                               : !text.len);
    sbuf_free(&text);
    for (enum compare_metric metric = COMPARE_P50_MS; metric <= COMPARE_E2E_P9999_MS; metric++) {
        bool is_compared = metric < COMPARE_E2E_P50_MS ? latency : e2e;
        if (!compare_figure(c, c->loads, metric, &f))
            continue;
        assert_int_equal(f.ratio > 0, is_compared);
        assert_true(is_compared ||
                    (f.verdict.kind == VERDICT_NONE && strstr(f.text, "B did not carry the load")));
    }
    assert_true(compare_figure(c, c->loads, COMPARE_RECORDS_PER_S, &f) && f.ratio > 0);
}

static void a_side_that_did_not_carry_the_load_has_no_latency_to_compare(void **state)
{
    assert_comparison(
        compared(5 * UINT64_C(747), 5 * UINT64_C(747)),
        "B did not carry the offered load in 9 of 9 rounds of the load paced: it acknowledged only 18 % ",
        false, false);
    assert_comparison(
        compared(20000, 5000),
        "B did not carry the offered load in 9 of 9 rounds of the load paced: its consumers read only 25 % ",
        true, false);
    assert_comparison(compared(19000, 18000), "", true, true); // A quarter of a second is still under way.
}

static void lists_of_brokers(void **state)
{
    static const char *const CASES[][2] = {
        {"metrics=a:1,:2,[::1]:3,::1:4,https://me:p%2Cw@b/metrics,http://[::1]", ""},
        {"pids=1,22", ""},
        {"pids=1,22,1", "twice"},
        {"pids=1,01", "item 2 must be a process id"},
        {"pids=1 2", "item 1 must be a process id"},
        {"pids=1,", "must not end"},
        {"metrics=a:1,,b:1", "item 2 must be"},
        {"metrics=http://me:hunter,2@b:1", "%2C"}};
    struct plan *p = plan_new();
    struct sbuf shown = {0};
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        char err[256] = "";
        assert_int_equal(plan_set_pair(p, CASES[i][0], err, sizeof(err)) != 0, CASES[i][1][0] != 0);
        has(err, CASES[i][1]);
        assert_null(strstr(err, "hunter"));
    }
    about_hide_secrets("metrics=me:hunter@a:1,https://me:hunter@b:1", &shown);
    assert_null(strstr(sbuf_cstr(&shown), "hunter"));
    sbuf_free(&shown);
    plan_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_of_the_jmx_exporter),
        cmocka_unit_test(a_slow_jmx_exporter),
        cmocka_unit_test(a_page_gives_its_numbers_and_a_cut_one_no_others),
        cmocka_unit_test(pages_that_are_not_of_one_broker),
        cmocka_unit_test(a_process_that_has_ended_cannot_be_read),
        cmocka_unit_test(the_cpu_is_right_within_five_percent_or_unknown),
        cmocka_unit_test(one_doubtful_broker_makes_all_unknown),
        cmocka_unit_test(two_addresses_of_one_broker_do_not_count_twice),
        cmocka_unit_test(a_median_needs_most_rounds),
        cmocka_unit_test(an_earlier_load_is_taken_out_of_the_shares),
        cmocka_unit_test(what_ran_out_is_named_and_unknown_is_not_zero),
        cmocka_unit_test(a_merge_counts_each_broker_once),
        cmocka_unit_test(a_side_that_did_not_carry_the_load_has_no_latency_to_compare),
        cmocka_unit_test(lists_of_brokers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
