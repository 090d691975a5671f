// The pure parts of a mirror against slow and obvious models: patterns, batches, and the lag in time.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <fnmatch.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "engine/base/rand.h"
#include "tools/mirror/copier_private.h"

enum { RECORDS_MAX = 200, PRODUCERS = 3, BATCHES = 40 };

static void patterns_match_as_fnmatch_does(void **state)
{
    struct sl_rand rand;
    sl_rand_seed(&rand, 1);
    for (int round = 0; round < 20000; round++) {
        char words[3][8] = {""}, list[32];
        for (int w = 0; w < 3; w++)
            for (uint64_t i = 0, n = sl_rand_range(&rand, 1, 6); i < n; i++)
                words[w][i] = "ab.*"[sl_rand_below(&rand, w < 2 ? 4 : 3)];
        (void)snprintf(list, sizeof(list), " %s ,,\t%s", words[0], words[1]);
        assert_int_equal(mirror_list_has(list, words[2]),
                         !fnmatch(words[0], words[2], 0) || !fnmatch(words[1], words[2], 0));
    }
    assert_false(mirror_list_has(NULL, "a"));
}

// Appends a batch of `n` records to `log`, or with `n` 0 a marker.
static void add_batch(struct sl_rand *rand, struct sbuf *log, struct batch_options o, int32_t n, bool commit)
{
    struct batch_builder b = {0};
    struct compress_ctx pack = {0};
    uint8_t bytes[300];
    const uint8_t *batch;
    size_t size;
    sl_rand_bytes(rand, bytes, sizeof(bytes));
    for (int32_t i = 0; i < n; i++) {
        struct record_header h = {record_bytes_text("h"), record_bytes_make(bytes + i, 3)};
        struct record_bytes value =
            i % 7 ? record_bytes_make(bytes, sl_rand_below(rand, sizeof(bytes))) : RECORD_NULL;
        int64_t time = (int64_t)sl_rand_below(rand, 1000000);
        assert_int_equal(
            batch_builder_append(&b, time, record_bytes_make(bytes + i, 2), value, &h, (size_t)i % 2), 0);
    }
    o.control = !n;
    if (!n)
        assert_int_equal(batch_builder_end_txn(&b, 0, commit, 0), 0);
    assert_int_equal(batch_builder_finish(&b, &o, &pack, &batch, &size), 0);
    sbuf_append(log, batch, size);
    batch_builder_destroy(&b);
    compress_ctx_destroy(&pack);
}

// The hashes of the current batch's records, by their offset from `base`. Returns the newest timestamp.
static int64_t hash_records(struct mirror_walk *w, int64_t base, uint64_t out[RECORDS_MAX])
{
    struct record_iter it;
    struct record r;
    int64_t newest = -1;
    int rc;
    assert_int_equal(mirror_walk_records(w, &it), 0);
    while ((rc = record_iter_next(&it, &r)) == 1) {
        out[w->info.base_offset + r.offset_delta - base] = mirror_record_hash(&w->info, &r);
        newest = SL_MAX(newest, w->info.base_timestamp + r.timestamp_delta);
    }
    assert_int_equal(rc, 0);
    return newest;
}

static void a_trimmed_and_detached_batch_keeps_its_records(void **state)
{
    struct mirror_scratch scratch = {0};
    struct sl_rand rand;
    sl_rand_seed(&rand, 2);
    for (int round = 0; round < 100; round++) {
        struct sbuf log = {0};
        struct arena a;
        uint64_t before[RECORDS_MAX] = {0}, after[RECORDS_MAX] = {0};
        int32_t n = (int32_t)sl_rand_range(&rand, 2, RECORDS_MAX),
                cut = (int32_t)sl_rand_range(&rand, 1, (uint64_t)n - 1);
        struct batch_options o = {.base_offset = INT64_C(1) << 33,
                                  .producer_id = 9,
                                  .codec = round % BATCH_CODEC_COUNT,
                                  .transactional = true};
        add_batch(&rand, &log, o, n, false);
        struct kp_fetch_response_partition_data response = {
            .records = {.p = (uint8_t *)log.data, .n = (int32_t)log.len}};
        struct mirror_walk w = {.response = &response, .scratch = &scratch, .arena = &a};
        arena_init(&a, 0);
        assert_int_equal(mirror_walk_next(&w), 1);
        hash_records(&w, o.base_offset, before);
        memset(before, 0, (size_t)cut * sizeof(*before));
        assert_int_equal(mirror_walk_trim(&w, o.base_offset + cut), 0);
        mirror_batch_detach(w.batch);
        assert_int_equal(hash_records(&w, o.base_offset, after),
                         w.info.max_timestamp); // which checks the CRC
        assert_memory_equal(before, after, sizeof(before));
        assert_int_equal(batch_info_last_offset(&w.info), o.base_offset + n - 1);
        assert_int_equal(batch_producer_id(w.batch), BATCH_NO_PRODUCER_ID);
        assert_int_equal(batch_attributes(w.batch), o.codec);
        // Damage on the way from the source must stay visible to the target.
        log.data[log.len - 1] ^= 1;
        mirror_batch_detach((uint8_t *)log.data);
        assert_false(batch_crc_ok((uint8_t *)log.data));
        arena_free(&a);
        sbuf_free(&log);
    }
    mirror_scratch_free(&scratch);
}

static void markers_and_aborted_batches_are_hidden(void **state)
{
    struct sl_rand rand;
    sl_rand_seed(&rand, 3);
    for (int round = 0; round < 200; round++) {
        struct kp_fetch_response_aborted_transaction aborted[BATCHES];
        struct kp_fetch_response_partition_data response = {.aborted_transactions = aborted};
        struct sbuf log = {0};
        bool open[PRODUCERS] = {0}, commits[PRODUCERS], visible[BATCHES];
        for (int64_t at = 0; at < BATCHES; at++) {
            int64_t k = (int64_t)sl_rand_below(&rand, PRODUCERS);
            bool ends = open[k] && sl_rand_chance(&rand, 1, 2);
            if (!open[k] && !(commits[k] = sl_rand_chance(&rand, 1, 2)))
                aborted[response.aborted_transactions_n++] =
                    (struct kp_fetch_response_aborted_transaction){k, at};
            add_batch(&rand, &log,
                      (struct batch_options){.base_offset = at, .producer_id = k, .transactional = true},
                      !ends, commits[k]);
            open[k] = !ends;
            visible[at] = !ends && commits[k];
        }
        response.records =
            (struct kp_records){.p = (uint8_t *)log.data, .n = (int32_t)log.len - 1}; // the last one is cut
        struct mirror_walk w = {.response = &response};
        for (int at = 0; at < BATCHES - 1; at++) {
            assert_int_equal(mirror_walk_next(&w), 1);
            assert_int_equal(mirror_walk_visible(&w), visible[at]);
        }
        assert_int_equal(mirror_walk_next(&w), 0);
        sbuf_free(&log);
    }
}

// The source gains an offset every ms, and the copy stays `lag` behind.
static void the_lag_in_time_is_never_understated(void **state)
{
    for (int64_t lag = 10; lag <= 10000; lag *= 10) {
        struct part p = {0};
        for (int64_t now = 1; now < 20 * lag; now++) {
            mirror_part_sample(&p, now, now);
            mirror_part_copied(&p, SL_MAX(now - lag, INT64_C(0)));
            assert_true(p.caught_up_ms <= p.copied_end);
            if (now > 10 * lag)
                assert_in_range(now - p.caught_up_ms, lag, lag + lag / 4);
        }
    }
}

// A target keeps new records in memory for a fetch that waits for bytes or for time, and the copier does not return for them.
static void a_probe_of_the_target_is_a_lookup(void **state)
{
    struct topic topic = {.name = (char[]){"t"}};
    struct part part = {.topic = &topic};
    struct probes probes = {.side = SIDE_TARGET, .v = &(struct probe){.part = &part}, .n = 1};
    struct kp_fetch_request req;
    struct arena a;
    arena_init(&a, 0);
    mirror_probes_fetch(&probes, 1 << 20, &a, &req);
    assert_int_equal(req.topics_n, 1);
    assert_int_equal(req.min_bytes, 0);
    assert_int_equal(req.max_wait_ms, 0);
    arena_free(&a);
}

// Links of 100 kbit/s to 800 Mbit/s, with round trips of up to 300 ms, whose bandwidth then drops to a tenth.
static void fetches_fit_the_link(void **state)
{
    struct sl_rand rand;
    sl_rand_seed(&rand, 1);
    for (int link = 0; link < 2000; link++) {
        uint64_t ns_per_byte = UINT64_C(10) << sl_rand_below(&rand, 14);
        uint64_t trip_ns = sl_rand_range(&rand, 1, 300) * MS >> sl_rand_below(&rand, 8);
        struct fetch_size s = {trip_ns, MIRROR_FETCH_FIRST};
        for (int change = 0; change < 2; change++, ns_per_byte *= 10) {
            for (int fetch = 0; fetch < 4; fetch++)
                mirror_fetch_size_learn(&s, s.bytes, s.bytes, trip_ns + s.bytes * ns_per_byte);
            uint64_t bytes = s.bytes, busy_ns = bytes * ns_per_byte;
            assert_true(busy_ns >= 5 * trip_ns);
            assert_true(busy_ns <= 5000 * MS || bytes <= 16 << 10);
            assert_true(trip_ns > 4 * MS || bytes <= MIRROR_FETCH_NEARBY);
            // A source that has no backlog does not look like a slow link.
            mirror_fetch_size_learn(&s, bytes, 100, trip_ns + 500 * MS);
            assert_int_equal(s.bytes, bytes);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(patterns_match_as_fnmatch_does),
        cmocka_unit_test(a_trimmed_and_detached_batch_keeps_its_records),
        cmocka_unit_test(markers_and_aborted_batches_are_hidden),
        cmocka_unit_test(the_lag_in_time_is_never_understated),
        cmocka_unit_test(a_probe_of_the_target_is_a_lookup),
        cmocka_unit_test(fetches_fit_the_link),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
