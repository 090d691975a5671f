// What the recorder infers from batches, against models of producers whose requests and transactions are known.
#include "recorded.h"

#include <zlib.h>

#include "bench/load/record/capture.h"
#include "bench/load/record/source.h"
#include "bench/load/recording/summary.h"
#include "engine/client/writer.h"

enum { PARTITIONS = 12, LENGTH_MS = 20000 };

static struct {
    struct recording *r;
    struct capture *capture;
    struct sl_rand rand;
    int64_t clock_ms; // by which the producer's clock is ahead
    int16_t epoch;
    uint16_t attributes;
    struct recording_cursor cursor;
    struct summary *summary;
} t;

static void begin(uint32_t partitions, uint64_t seed)
{
    t.r = described(1, partitions, LENGTH_MS);
    t.capture = capture_new(t.r, "/tmp/sluice-test-capture");
    t.clock_ms = t.epoch = t.attributes = 0;
    assert_non_null(t.capture);
    sl_rand_seed(&t.rand, seed);
}

static const struct summary *finish(void)
{
    int fd = memfd_create("recording", 0);
    assert_int_equal(capture_write(t.capture, fd), 0);
    capture_free(t.capture);
    recording_free(t.r);
    t.r = opened(fd);
    recording_seek(&t.cursor, t.r, 0);
    return t.summary = summary_make(t.r);
}

static void end(void)
{
    summary_free(t.summary);
    recording_free(t.r);
}

static struct capture_arrival fetched_after(double ms)
{
    return (struct capture_arrival){.ms = ((uint32_t)ms / CAPTURE_FETCH_GAP_MS + 1) * CAPTURE_FETCH_GAP_MS};
}

struct open_batch {
    double first, last; // ms
    int32_t records;
};

static bool send_batch(int64_t id, uint32_t partition, struct open_batch b, double now)
{
    struct batch_info info = {.base_timestamp = (int64_t)START_MS + t.clock_ms + (int64_t)b.first,
                              .max_timestamp = (int64_t)START_MS + t.clock_ms + (int64_t)b.last,
                              .producer_id = id,
                              .producer_epoch = t.epoch,
                              .attributes = t.attributes,
                              .size = 100 + 10 * (uint32_t)b.records,
                              .record_count = b.records};
    return capture_batch(t.capture, partition, NULL, &info, fetched_after(now));
}

static void send_marker(int64_t id, uint32_t partition, bool commit, double now)
{
    struct batch_builder builder = {0};
    struct batch_options options = BATCH_OPTIONS_DEFAULT;
    struct batch_info info;
    const uint8_t *bytes;
    size_t n;
    options.producer_id = id;
    options.producer_epoch = t.epoch;
    options.control = options.transactional = true;
    assert_int_equal(batch_builder_end_txn(&builder, (int64_t)START_MS + (int64_t)now, commit, 0), 0);
    assert_int_equal(batch_builder_finish(&builder, &options, NULL, &bytes, &n), 0);
    assert_int_equal(batch_parse(bytes, n, &info), 0);
    capture_batch(t.capture, partition, bytes, &info, fetched_after(now));
    batch_builder_destroy(&builder);
}

// ---- requests -------------------------------------------------------------------------------------------------------
enum keys { NO_KEYS, MURMUR_KEYS, CRC_KEYS };

struct model {
    bool drains_all; // as Java's producer; else each partition lingers by itself
    enum keys keys;
    int64_t id;
    double rate, linger; // records a ms; ms
    double stall;        // ms for which it sends nothing, a twentieth of the time
};

static void sample_key(const struct model *m, uint32_t partition)
{
    uint64_t key;
    do
        key = sl_rand_u64(&t.rand);
    while ((m->keys == CRC_KEYS ? crc32(0, (uint8_t *)&key, 8) % PARTITIONS
                                : (uint32_t)writer_partition((uint8_t *)&key, 8, PARTITIONS)) != partition);
    capture_record(t.capture, &(struct record){.key = m->keys ? record_bytes_make(&key, 8) : RECORD_NULL});
}

// Returns the number of requests.
static uint32_t send_lingered(const struct model *m, struct open_batch *open, double *due, double now)
{
    uint32_t requests = 0;
    bool any = false;
    for (uint32_t p = 0; p < PARTITIONS; p++)
        any |= open[p].records && due[p] <= now;
    for (uint32_t p = 0; any && p < PARTITIONS; p++) {
        if (!open[p].records || (!m->drains_all && due[p] > now))
            continue;
        if (send_batch(m->id, p, open[p], now))
            sample_key(m, p);
        open[p].records = 0;
        requests++;
    }
    return m->drains_all ? any : requests;
}

static uint32_t run_model(const struct model *m)
{
    struct open_batch open[PARTITIONS] = {0};
    double due[PARTITIONS] = {0}, now = 0;
    uint32_t requests = 0;
    while ((now -= log(1 - sl_rand_double(&t.rand)) / m->rate) < LENGTH_MS / 4.0) {
        if (fmod(now, 20 * m->stall + 1) >= m->stall)
            requests += send_lingered(m, open, due, now);
        uint32_t p = (uint32_t)sl_rand_below(&t.rand, PARTITIONS);
        if (!open[p].records++) {
            open[p].first = now;
            due[p] =
                now + m->linger + 0.1 + 0.3 * sl_rand_double(&t.rand); // the sending thread has to wake up
        }
        open[p].last = now;
    }
    return requests;
}

static void requests_are_inferred(void **state)
{
    static const double rates[] = {0.2, 1, 5, 20}, lingers[] = {0, 1, 5, 20, 100};
    static const struct model clients[] = {{true, MURMUR_KEYS, 7},  {true, NO_KEYS, 7},
                                           {true, MURMUR_KEYS, -1}, {false, CRC_KEYS, 7},
                                           {false, NO_KEYS, -1},    {false, MURMUR_KEYS, 7}};
    for (size_t i = 0; i < SL_ARRAY_LEN(clients) * SL_ARRAY_LEN(rates) * SL_ARRAY_LEN(lingers); i++) {
        struct model m = clients[i % SL_ARRAY_LEN(clients)];
        m.rate = rates[i / SL_ARRAY_LEN(clients) % SL_ARRAY_LEN(rates)];
        m.linger = lingers[i / SL_ARRAY_LEN(clients) / SL_ARRAY_LEN(rates)];
        begin(PARTITIONS, i);
        uint32_t requests = run_model(&m);
        double ratio = (double)finish()->requests / requests;
        // An idempotent librdkafka with Java's partitioner shows only while its batches have several records.
        bool shows = m.drains_all || m.keys != MURMUR_KEYS || m.rate * m.linger >= 5 * PARTITIONS;
        if (shows && fabs(ratio - 1) > (m.linger > 1 ? 0.05 : 0.16)) // timestamps have whole milliseconds
            fail_msg("case %zu, %g records/ms, linger %g: %.2f times the requests", i, m.rate, m.linger,
                     ratio);
        end();
    }
}

// Without linger only the sends that waited have batches of several records. Their spans are not the linger time.
static void stalls_are_not_linger(void **state)
{
    begin(PARTITIONS, 1);
    uint32_t requests = run_model(&(struct model){true, MURMUR_KEYS, 7, .rate = 0.2, .stall = 30});
    assert_in_range(finish()->requests, requests * 80 / 100, requests);
    end();
}

// One record for each partition in turn, `gap` ms apart, with a pause after each lap. Returns the requests for a lap.
static double requests_in_a_lap(double gap, double pause)
{
    uint32_t laps = 0;
    begin(PARTITIONS, 1);
    for (; (laps + 1) * (PARTITIONS * gap + pause) < LENGTH_MS / 4.0; laps++) {
        for (uint32_t p = 0; p < PARTITIONS; p++) {
            double now = laps * (PARTITIONS * gap + pause) + p * gap;
            send_batch(7, p, (struct open_batch){now, now, 1}, now);
        }
    }
    double requests = (double)finish()->requests / laps;
    end();
    return requests;
}

// No partition comes twice within a lap, so nothing in the log limits the linger time.
static void a_lap_of_the_partitions_is_not_linger(void **state)
{
    static const double gaps[] = {0.02, 0.1, 1, 7, 100};
    for (size_t i = 0; i < SL_ARRAY_LEN(gaps); i++)
        if (requests_in_a_lap(gaps[i], 0) < PARTITIONS)
            fail_msg("records that are %g ms apart share requests", gaps[i]);
    assert_true(requests_in_a_lap(0.01, 50) < 1.1); // a burst for all partitions
}

// ---- times ----------------------------------------------------------------------------------------------------------
// One batch every 100 ms. Returns by how many ms the file's times differ from that at most.
static double largest_error(int64_t (*clock_ms)(uint32_t i))
{
    struct recording_event e;
    double largest = 0;
    for (uint32_t i = 1; i < LENGTH_MS / 100; i++) {
        t.clock_ms = clock_ms(i);
        send_batch(7, 0, (struct open_batch){i * 100 + 7, i * 100 + 7, (int32_t)i}, i * 100 + 7);
    }
    assert_int_equal(finish()->all.batches, LENGTH_MS / 100 - 1);
    while (recording_next(&t.cursor, &e) == 1)
        largest = fmax(largest, fabs((double)e.time_us / 1e3 - (e.records * 100 + 7)));
    return largest;
}

static int64_t right_clock(uint32_t i)
{
    return 0;
}

static int64_t clock_an_hour_ahead(uint32_t i)
{
    return i == 50 ? INT64_MAX / 2 : 3600000;
}

static int64_t event_times(uint32_t i)
{
    return -(int64_t)sl_rand_below(&t.rand, 86400000);
}

static int64_t some_late_and_a_run_ahead(uint32_t i)
{
    return i >= 50 && i < 70 ? 9000 : i % 16 == 8 ? -2000 : 0;
}

static void clocks_and_event_times(void **state)
{
    static const struct {
        int64_t (*clock_ms)(uint32_t i);
        bool past;
        double error_ms;
        uint32_t retimed_min, retimed_max;
    } cases[] = {
        {right_clock, false, 1, 0, 0},
        {clock_an_hour_ahead, false, CAPTURE_FETCH_GAP_MS, 1, 1},
        {event_times, false, CAPTURE_FETCH_GAP_MS, 195, 199},
        {right_clock, true, 1, 0, 0},
        {event_times, true, 110, 199, 199},
        {some_late_and_a_run_ahead, true, 110, 31, 31},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        begin(1, i);
        t.r->past = cases[i].past;
        assert_true(largest_error(cases[i].clock_ms) <= cases[i].error_ms);
        assert_in_range(t.r->retimed, cases[i].retimed_min, cases[i].retimed_max);
        end();
    }
}

// ---- transactions ---------------------------------------------------------------------------------------------------
// Each batch has its transaction's number as its record count, and every fifth transaction aborts. The next one begins before the
// markers are written, as in a busy application.
static uint32_t run_transactions(bool bumps)
{
    uint32_t n = 0;
    t.attributes = BATCH_ATTR_TRANSACTIONAL;
    for (double now = 0; now < LENGTH_MS - 200;) {
        uint64_t partitions = 1 + sl_rand_below(&t.rand, 15);
        n++;
        for (int round = 0; round < 2; round++)
            for (uint32_t p = 0; p < 4; p++) {
                if (partitions >> p & 1)
                    send_batch(7, p, (struct open_batch){now, now, (int32_t)n}, now);
                now += 3 + 5 * sl_rand_double(&t.rand);
            }
        t.epoch = (int16_t)(t.epoch + bumps);
        for (uint32_t p = 0; p < 4; p++)
            if (partitions >> p & 1)
                send_marker(7, p, n % 5, now + 2 + 3 * sl_rand_double(&t.rand));
    }
    return n;
}

static void transactions_end_where_they_did(void **state)
{
    for (int round = 0; round < 4; round++) {
        struct recording_event e;
        begin(4, (uint64_t)round);
        t.clock_ms = round < 2 ? 0 : -600000;
        send_marker(8, 0, true, 0); // of a transaction from before the recording
        uint32_t n = run_transactions(round % 2), current = 1;
        assert_int_equal(finish()->aborts, n / 5);
        assert_int_equal(t.r->producers_n, 1);
        assert_int_equal(t.r->producers[0] & (RECORDING_TRANSACTIONAL | RECORDING_BUMPS_EPOCH),
                         RECORDING_TRANSACTIONAL | (round % 2 ? RECORDING_BUMPS_EPOCH : 0));
        while (recording_next(&t.cursor, &e) == 1) {
            if (e.kind == RECORDING_BATCH)
                assert_int_equal(e.records, current);
            else
                assert_int_equal(e.kind, current++ % 5 ? RECORDING_COMMIT : RECORDING_ABORT);
        }
        assert_int_equal(current - 1, n);
        end();
    }
}

// ---- sizes and limits -----------------------------------------------------------------------------------------------
static void samples_of_a_compacted_topic(void **state)
{
    static const uint8_t value[300];
    begin(1, 1);
    t.r->topics[0].policy = RECORDING_COMPACT;
    t.attributes = BATCH_CODEC_ZSTD;
    for (uint64_t i = 0; i < 20000; i++) {
        uint64_t key = i % 15000;
        assert_true(send_batch(7, 0, (struct open_batch){(double)i, (double)i, 1}, (double)i));
        capture_record(t.capture, &(struct record){.key = record_bytes_make(&key, 8),
                                                   .value = record_bytes_make(value, 100 + i % 2 * 200),
                                                   .size = 3 * (110 - BATCH_HEADER_SIZE)});
    }
    finish();
    assert_true(t.r->topics[0].key_bytes == 8 && t.r->topics[0].value_bytes == 200 &&
                t.r->topics[0].ratio == 300);
    assert_in_range(t.r->topics[0].repeats, 220, 280);
    end();
}

// They are also more than the spool sorts in one piece.
static void too_many_ids_and_skipped_partitions(void **state)
{
    enum { IDS = RECORDING_IDS_MAX + 500, N = 8 * IDS };
    uint32_t sampled = 0;
    begin(2, 1);
    for (uint32_t i = 0; i < N; i++) {
        double now = (double)i * LENGTH_MS / N;
        sampled += send_batch(i % IDS, 0, (struct open_batch){now, now, 1}, now);
        sampled += send_batch(0, 1, (struct open_batch){now, now, 1}, now) ? N : 0;
    }
    assert_in_range(sampled / N, N / 200, N / 50);
    t.r->partitions[1].skipped = 1;
    const struct summary *s = finish();
    assert_true(s->partitions[0].batches == N && s->partitions[1].batches == 0);
    assert_true(s->with_id == RECORDING_IDS_MAX && s->without_id == 1 && t.r->folded == 8 * 500);
    end();
}

static void patterns(void **state)
{
    assert_true(source_selects("orders.*", "orders", false) &&
                source_selects("orders.*", "orders-eu", false));
    assert_true(source_selects("*-eu", "orders-eu", false) &&
                source_selects("a|orders-(eu|us)", "orders-us", false));
    assert_false(source_selects("orders.*", "old-orders", false) ||
                 source_selects("orders-(eu|us)", "orders-eu2", false));
    assert_false(source_selects("a.b", "a-b", false) || source_selects("(", "a", false));
    assert_false(source_selects("*", "__consumer_offsets", true));
    assert_true(source_selects("__consumer_offsets", "__consumer_offsets", true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_inferred),
        cmocka_unit_test(stalls_are_not_linger),
        cmocka_unit_test(a_lap_of_the_partitions_is_not_linger),
        cmocka_unit_test(clocks_and_event_times),
        cmocka_unit_test(transactions_end_where_they_did),
        cmocka_unit_test(samples_of_a_compacted_topic),
        cmocka_unit_test(too_many_ids_and_skipped_partitions),
        cmocka_unit_test(patterns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
