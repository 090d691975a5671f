// Which readers get read-ahead, in logs that compaction has left with gaps. A reader pauses after each fetch, so that only a fetch
// that was not read ahead has to start a read. Those fetches are counted.
#include "engine/log/clean/compact.h"
#include "tests/rig/shard.h"

enum { RECORDS = 8, VALUE = 2000, FETCH = 200 * 1000, MB = 1 << 20 };

// What compaction removes.
enum gaps {
    GAPS_NONE,
    GAPS_BETWEEN, // every other batch, and those at the ends of a segment
    GAPS_INSIDE,  // the first and the last record of each batch
    GAPS_EMPTIED  // the records of every other batch, whose header stays for its producer
};

// Where a reader's next fetch begins.
enum step {
    STEP_BATCH,  // after the last whole batch, as with Java's consumer, a follower and a coordinator
    STEP_RECORD, // after the last record, as with Sarama
    STEP_HALF,   // after half of the response, as with a share group
    STEP_LOOK    // the same, but a small fetch comes first, as with a share group that has fetch.min.bytes
};

struct scenario {
    enum gaps gaps;
    enum step step;
    uint32_t segments, batches; // that are read; in each of those before compaction
    uint32_t first;             // the offset at which the reader begins
    bool committed; // the reader is read_committed, and a transaction is open after the last of these batches
    uint32_t waits; // fetches that may wait
};

static struct scenario now;
static int64_t end;    // of what is read
static uint32_t waits; // fetches that have waited

static bool is_removed(uint32_t batch, uint32_t record)
{
    if (now.gaps == GAPS_INSIDE)
        return record == 0 || record == RECORDS - 1;
    if (now.gaps == GAPS_BETWEEN && batch % now.batches == 0)
        return true;
    return now.gaps != GAPS_NONE && batch % 2;
}

// All batches have one size. The records that are to be removed share a key.
static uint8_t *make_batch(struct broker *b, uint32_t batch, bool transactional, uint32_t *bytes)
{
    static const uint8_t value[VALUE];
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *out = NULL;
    size_t n = 0;
    for (uint32_t i = 0; i < RECORDS; i++) {
        char key[16];
        (void)snprintf(key, sizeof(key), "%010u", is_removed(batch, i) ? 0 : 1 + batch * RECORDS + i);
        assert_int_equal(batch_builder_append(&bb, reactor_wall_ms(b->r), record_bytes_text(key),
                                              record_bytes_make(value, VALUE), NULL, 0),
                         0);
    }
    if (transactional || now.gaps == GAPS_EMPTIED) {
        o.producer_id = 1 + batch;
        o.producer_epoch = 0;
        o.base_sequence = 0;
        o.transactional = transactional;
    }
    assert_int_equal(batch_builder_finish(&bb, &o, NULL, &out, &n), 0);
    uint8_t *copy = malloc(n);
    memcpy(copy, out, n);
    batch_builder_destroy(&bb);
    *bytes = (uint32_t)n;
    return copy;
}

static void compact(struct broker *b)
{
    struct compactor_config c = {.map_bytes = MB, .load_factor = 0.9, .bytes_per_second = 1e300};
    struct compactor *compactor = compactor_create(b->r, &c);
    assert_int_equal(log_write_back(t_log(b, 0, 0), true), 0);
    fiber_sleep(T_SECOND / 20);
    assert_int_equal(log_compact(t_log(b, 0, 0), compactor), 1);
    assert_int_equal(log_first_dirty(t_log(b, 0, 0)), end);
    compactor_destroy(compactor);
}

static void fill(struct broker *b)
{
    struct log_config c = t_log_config();
    uint32_t bytes = 0, batches = now.segments * now.batches;
    free(make_batch(b, 0, false, &bytes));
    c.retention_ms = c.retention_bytes = -1;
    c.compacted = true;
    c.max_compaction_lag_ms = INT64_MAX;
    if (now.gaps != GAPS_NONE)
        c.segment_bytes = now.batches * bytes;
    assert_int_equal(t_open(b, 0, "table", 1, &c), 0);
    for (uint32_t i = 0; i < batches + 4; i++) {
        struct t_append x;
        uint8_t *batch = make_batch(b, i, now.committed && i == batches, &bytes);
        t_append_start(b, &x, 0, 0, batch, bytes, RECORDS, -1);
        assert_int_equal(t_append_end(b, &x), 0);
    }
    end = (int64_t)batches * RECORDS;
    if (now.gaps != GAPS_NONE)
        compact(b);
}

static uint64_t metric(struct broker *b, enum metric_id id)
{
    return metric_get(reactor_metrics(b->r), id);
}

// Returns the records, malloc'd.
static uint8_t *fetch(struct broker *b, int64_t offset, uint32_t max, uint32_t *bytes)
{
    struct t_call call;
    struct shard_fetch_part fp = {.topic_id = b->topics[0].id,
                                  .fetch_offset = offset,
                                  .max_bytes = (int32_t)max,
                                  .current_leader_epoch = -1,
                                  .last_fetched_epoch = -1};
    struct shard_fetch f = {.parts = &fp,
                            .n = 1,
                            .max_bytes = max,
                            .min_one = true,
                            .read_committed = now.committed,
                            .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_int_equal(fp.error, 0);
    assert_true(fp.bytes > 0);
    uint8_t *out = malloc(fp.bytes);
    *bytes = 0;
    for (uint32_t i = 0; i < fp.pieces_n; i++) {
        memcpy(out + *bytes, fp.pieces[i].p, fp.pieces[i].len);
        *bytes += fp.pieces[i].len;
    }
    shard_settle(reactor_send(b->r, 0, SHARD_SETTLE), f.pins, 0);
    fiber_sleep(T_SECOND / 50);
    return out;
}

// Takes the records of a response from *offset on, and moves it to the next fetch. Returns how many.
static uint32_t consume(const uint8_t *p, uint32_t bytes, int64_t *offset)
{
    struct batch_info info;
    int64_t after_batch = *offset, after_record = *offset;
    uint32_t records = 0, wanted = now.step >= STEP_HALF ? bytes / 2 : bytes;
    for (uint32_t at = 0; at < wanted && !batch_parse(p + at, bytes - at, &info); at += info.size) {
        struct record_iter it;
        struct record r;
        record_iter_init(&it, p + at + BATCH_RECORDS, info.size - BATCH_RECORDS, info.record_count);
        while (record_iter_next(&it, &r) == 1) {
            int64_t own = info.base_offset + r.offset_delta;
            records += own >= *offset && own < end;
            after_record = SL_MAX(after_record, own + 1);
        }
        after_batch = batch_info_last_offset(&info) + 1;
    }
    *offset = now.step == STEP_RECORD && after_record > *offset ? after_record : after_batch;
    return records;
}

// The last of the records that share a key stays too.
static uint32_t records_left(void)
{
    uint32_t n = now.gaps != GAPS_NONE;
    for (uint32_t i = now.first; i < end; i++)
        n += !is_removed(i / RECORDS, i % RECORDS);
    return n;
}

static void read_in_order(struct broker *b)
{
    uint32_t fetches = 0, records = 0, bytes = 0;
    for (int64_t offset = now.first; offset < end; fetches++) {
        uint64_t misses = metric(b, METRIC_COLD_MISSES);
        if (now.step == STEP_LOOK)
            free(fetch(b, offset, 1000, &bytes));
        uint8_t *p = fetch(b, offset, FETCH, &bytes);
        records += consume(p, bytes, &offset);
        free(p);
        waits += metric(b, METRIC_COLD_MISSES) > misses;
    }
    print_message("%u of %u fetches waited\n", waits, fetches);
    assert_int_equal(records, records_left());
    assert_true(fetches >= 4 * now.waits);
    assert_true(metric(b, METRIC_COLD_READ_BYTES) <= log_size_bytes(t_log(b, 0, 0)) + FETCH);
    if (now.segments == 1 && now.step != STEP_LOOK) // one pass must not count as two
        assert_int_equal(b->s->env.cache->evictable[CACHE_KEPT], 0);
    assert_in_range(b->s->env.streams_ahead, 0, 1);
}

// A tenth of these fetches and more begin inside one of the last few responses.
static void read_at_random(struct broker *b)
{
    uint32_t bytes = 0, read_ahead = 0;
    for (int i = 0; i < 300; i++) {
        // A fetch at the start of the log, or of a batch that follows a response, is sequential.
        int64_t batch = 1 + (int64_t)sl_rand_below(&b->rand, now.batches - 1);
        free(fetch(b, batch * RECORDS + 1, FETCH, &bytes));
        read_ahead += b->s->env.streams_ahead > 0;
    }
    assert_int_equal(read_ahead, 0);
}

// The log is read after a restart, so none of it is in memory.
static void run(struct scenario s, void (*reader)(struct broker *b))
{
    struct broker *b = malloc(sizeof(*b));
    now = s;
    waits = 0;
    t_sim(b, 1);
    b->cfg.read_pool_bytes = 4 * (uint64_t)MB;
    b->cfg.read_ahead = MB;
    t_boot_ok(b);
    t_run(b, fill);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, reader);
    assert_int_equal(t_stop(b), 0);
    t_down(b);
    free(b);
    assert_in_range(waits, 0, s.waits);
}

// A log without gaps is one active segment. Its last extent is not read ahead, and two fetches wait for that.
static void without_gaps(void **state)
{
    run((struct scenario){GAPS_NONE, STEP_BATCH, 1, 400, .waits = 3}, read_in_order);
}

static void gaps_between_batches(void **state)
{
    run((struct scenario){GAPS_BETWEEN, STEP_BATCH, 1, 800, .waits = 1}, read_in_order);
}

// Read-ahead ends with a segment, so the first fetch of each waits.
static void gaps_between_segments(void **state)
{
    run((struct scenario){GAPS_BETWEEN, STEP_BATCH, 4, 200, .waits = 4}, read_in_order);
}

static void gaps_inside_batches(void **state)
{
    run((struct scenario){GAPS_INSIDE, STEP_BATCH, 1, 500, .waits = 1}, read_in_order);
}

static void empty_batches(void **state)
{
    run((struct scenario){GAPS_EMPTIED, STEP_BATCH, 1, 800, .waits = 1}, read_in_order);
}

static void read_committed(void **state)
{
    run((struct scenario){GAPS_NONE, STEP_BATCH, 1, 400, .committed = true, .waits = 3}, read_in_order);
}

static void read_committed_with_gaps(void **state)
{
    run((struct scenario){GAPS_BETWEEN, STEP_BATCH, 1, 800, .committed = true, .waits = 1}, read_in_order);
}

static void resumes_after_its_last_record(void **state)
{
    run((struct scenario){GAPS_INSIDE, STEP_RECORD, 1, 500, .waits = 1}, read_in_order);
}

static void resumes_before_empty_batches(void **state)
{
    run((struct scenario){GAPS_EMPTIED, STEP_RECORD, 1, 800, .waits = 1}, read_in_order);
}

static void takes_half_of_each_response(void **state)
{
    run((struct scenario){GAPS_NONE, STEP_HALF, 1, 400, .waits = 3}, read_in_order);
}

static void takes_half_from_the_middle(void **state)
{
    run((struct scenario){GAPS_NONE, STEP_HALF, 1, 400, .first = 801, .waits = 7}, read_in_order);
}

static void takes_half_across_segments(void **state)
{
    run((struct scenario){GAPS_BETWEEN, STEP_HALF, 4, 200, .waits = 4}, read_in_order);
}

static void looks_before_it_reads(void **state)
{
    run((struct scenario){GAPS_NONE, STEP_LOOK, 1, 400, .waits = 3}, read_in_order);
}

static void random_reader_gets_none(void **state)
{
    run((struct scenario){GAPS_NONE, STEP_BATCH, 1, 800, .waits = 0}, read_at_random);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_gaps),
        cmocka_unit_test(gaps_between_batches),
        cmocka_unit_test(gaps_between_segments),
        cmocka_unit_test(gaps_inside_batches),
        cmocka_unit_test(empty_batches),
        cmocka_unit_test(read_committed),
        cmocka_unit_test(read_committed_with_gaps),
        cmocka_unit_test(resumes_after_its_last_record),
        cmocka_unit_test(resumes_before_empty_batches),
        cmocka_unit_test(takes_half_of_each_response),
        cmocka_unit_test(takes_half_from_the_middle),
        cmocka_unit_test(takes_half_across_segments),
        cmocka_unit_test(looks_before_it_reads),
        cmocka_unit_test(random_reader_gets_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
