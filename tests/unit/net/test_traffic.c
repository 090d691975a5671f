// traffic.h against a plain model, with far more clients than rows.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "net/monitoring/traffic.h"

enum { MEMORY = 4 << 20, HEAVY = 4, CLIENTS = 20000 };

struct sums {
    uint32_t rows;
    uint64_t in, out, requests, batches, records;
    uint64_t in_of[CLIENTS];
};
static struct sums got;

// A client's id is its number, in binary.
static void add_up(void *arg, const struct traffic_row *row)
{
    uint32_t client;
    got.rows++;
    got.in += row->bytes_in;
    got.out += row->bytes_out;
    got.requests += row->requests;
    got.batches += row->batches;
    got.records += row->records;
    if (row->client.n != sizeof(client))
        return;
    memcpy(&client, row->client.p, sizeof(client));
    got.in_of[client] += row->bytes_in;
}

static const struct sums *read_table(const struct traffic *t, enum traffic_by by, uint64_t now)
{
    memset(&got, 0, sizeof(got));
    traffic_each(t, by, now, add_up, NULL);
    assert_true(got.rows <= traffic_rows_max(t));
    return &got;
}

static void request(struct traffic *t, uint64_t now, uint32_t client, uint64_t bytes)
{
    const struct traffic_row r = {.user = KP_STR_LIT("alice"),
                                  .client = {(const char *)&client, sizeof(client)},
                                  .topic = sl_uuid_make(1, client % 3),
                                  .bytes_in = bytes,
                                  .bytes_out = 7,
                                  .batches = 2,
                                  .records = 5};
    traffic_count_topic(t, now, &r);
    traffic_count_request(t, now, &r);
}

// The heavy clients come when the tables are full, and their requests are no larger than the others'.
static void heavy_clients_stand_out_of_a_crowd(void **state)
{
    enum { REQUESTS = 40000 };
    static struct sums model;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        struct traffic *t = traffic_table_create(MEMORY, seed);
        struct sl_rand g;
        uint64_t now = 0;
        sl_rand_seed(&g, seed);
        memset(&model, 0, sizeof(model));
        for (uint32_t i = 0; i < REQUESTS; i++) {
            bool heavy = i > REQUESTS / 4 && sl_rand_chance(&g, 1, 10);
            uint32_t client = (uint32_t)sl_rand_below(&g, heavy ? HEAVY : CLIENTS);
            uint64_t bytes = sl_rand_below(&g, 10000);
            now = i * (2 * TRAFFIC_PERIOD_NS / REQUESTS);
            request(t, now, client, bytes);
            model.in += bytes;
            model.in_of[client] += bytes;
        }
        for (enum traffic_by by = 0; by < TRAFFIC_GROUPINGS; by++) {
            const struct sums *s = read_table(t, by, now);
            assert_int_equal(s->in, model.in);
            assert_int_equal(s->out, 7 * REQUESTS);
            assert_int_equal(s->requests, REQUESTS);
            assert_int_equal(s->batches, 2 * REQUESTS);
            assert_int_equal(s->records, 5 * REQUESTS);
            for (uint32_t c = 0; c < CLIENTS && traffic_has_client(by); c++)
                assert_in_range(s->in_of[c], c < HEAVY ? model.in_of[c] * 98 / 100 : 0, model.in_of[c]);
        }
        assert_int_equal(read_table(t, TRAFFIC_BY_USER, now)->rows, 1);
        assert_int_equal(read_table(t, TRAFFIC_BY_TOPIC, now)->rows, 3);
        assert_int_equal(read_table(t, TRAFFIC_BY_CLIENT, 3 * TRAFFIC_PERIOD_NS)->rows, 0);
        traffic_destroy(t);
    }
}

static void a_row_covers_two_periods(void **state)
{
    struct traffic *t = traffic_table_create(MEMORY, 1);
    for (uint64_t i = 0; i < 3; i++)
        request(t, i * TRAFFIC_PERIOD_NS, 0, UINT64_C(1) << i);
    assert_int_equal(read_table(t, TRAFFIC_BY_CLIENT, 3 * TRAFFIC_PERIOD_NS - 1)->in, 2 + 4);
    assert_int_equal(read_table(t, TRAFFIC_BY_CLIENT, 3 * TRAFFIC_PERIOD_NS)->in, 4);
    request(t, 4 * TRAFFIC_PERIOD_NS, 0, 8);
    assert_int_equal(read_table(t, TRAFFIC_BY_CLIENT, 4 * TRAFFIC_PERIOD_NS)->in, 8);
    traffic_destroy(t);
}

static void a_request_counts_once_for_each_topic(void **state)
{
    static const char long_name[1000];
    struct traffic *t = traffic_table_create(0, 1);
    struct traffic_row r = {.user = {long_name, sizeof(long_name)}, .client = KP_STR_NULL, .bytes_out = 10};
    for (uint64_t i = 0; i < 6; i++) {
        r.topic = sl_uuid_make(1, i % 2);
        traffic_count_topic(t, 0, &r);
    }
    traffic_count_request(t, 0, &r);
    assert_int_equal(read_table(t, TRAFFIC_BY_CLIENT_TOPIC, 0)->requests, 2);
    assert_int_equal(read_table(t, TRAFFIC_BY_TOPIC, 0)->out, 60);
    assert_int_equal(read_table(t, TRAFFIC_BY_CLIENT, 0)->requests, 1);
    traffic_destroy(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heavy_clients_stand_out_of_a_crowd),
        cmocka_unit_test(a_row_covers_two_periods),
        cmocka_unit_test(a_request_counts_once_for_each_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
