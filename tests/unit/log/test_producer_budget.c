// The rules of producer_budget.h, against a model that knows when each producer really wrote.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/base/state_budget.h"
#include "engine/log/format/producer_budget.h"

enum { LOGS = 40, SEEDS = 12 };
static const int64_t WALL_MS = INT64_C(1800000000000), HOUR_MS = 3600000;

struct node {
    struct producer_budget b;
    struct producer_state logs[LOGS];
    struct sl_rand rand;
    int64_t next_id;
};

static void node_up(struct node *n, uint64_t seed, uint64_t limit)
{
    producer_budget_init(&n->b, (struct producer_limits){limit, limit + limit / 2, 4 * limit}, WALL_MS);
    sl_rand_seed(&n->rand, seed);
    n->next_id = 0;
    for (struct producer_state *s = n->logs; s < n->logs + LOGS; s++) {
        producer_state_init(s, 0);
        producer_budget_join(&n->b, s, 0);
    }
}

static void node_down(struct node *n)
{
    uint64_t used = 0;
    for (struct producer_state *s = n->logs; s < n->logs + LOGS; s++)
        used += s->count;
    assert_int_equal(n->b.used, used);
    for (struct producer_state *s = n->logs; s < n->logs + LOGS; s++)
        producer_state_destroy(s);
    assert_int_equal(n->b.used + n->b.squares + n->b.states, 0);
}

static int64_t put(struct producer_state *s, int64_t id, int64_t timestamp, bool transactional)
{
    const struct batch_info b = {.producer_id = id,
                                 .base_offset = s->end_offset,
                                 .max_timestamp = timestamp,
                                 .attributes = transactional ? BATCH_ATTR_TRANSACTIONAL : 0};
    assert_int_equal(producer_state_apply(s, &b), 0);
    return id;
}

static void fill(struct node *n, uint32_t log, uint32_t count, int64_t timestamp)
{
    while (count--)
        put(&n->logs[log], n->next_id++, timestamp, false);
}

static uint32_t evict(struct producer_state *s, struct producer_eviction x)
{
    while (producer_evict_slice(s, &x))
        continue;
    return x.evicted;
}

static bool admits(struct node *n, uint32_t log)
{
    return producer_budget_admits(&n->b, &n->logs[log], CLAIM_NEW);
}

static void the_largest_logs_refuse(void **state)
{
    static struct node n;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const uint64_t limit = 1000 * seed + 4000;
        node_up(&n, seed, limit);
        producer_budget_loaded(&n.b, 1);
        uint32_t flooded = 1 + (uint32_t)sl_rand_below(&n.rand, LOGS - 2), middling = LOGS - 2,
                 quiet = LOGS - 1;
        fill(&n, middling, (uint32_t)(limit / flooded / 4), 0);
        for (uint32_t i = 0; i < 2 * limit; i++)
            if (admits(&n, i % flooded))
                fill(&n, i % flooded, 1, 0);
        assert_int_equal(n.b.used, limit);
        assert_true(admits(&n, middling) && admits(&n, quiet));
        assert_true(producer_budget_admits(&n.b, &n.logs[0], CLAIM_FOLLOWED));
        for (uint32_t log = 0; log < quiet; log++) // the flood moves on
            while (admits(&n, log))
                fill(&n, log, 1, 0);
        assert_in_range(n.b.used, limit + 1, limit + limit / 4);
        for (uint32_t i = 0; i < limit / 8 / LOGS; i++) {
            assert_true(admits(&n, quiet));
            fill(&n, quiet, 1, 0);
        }
        uint64_t before = n.b.used; // none of that has taken the reserve
        while (producer_budget_admits(&n.b, &n.logs[0], CLAIM_RETURNING))
            fill(&n, 0, 1, 0);
        assert_int_equal(n.b.used - before, limit / 16);
        node_down(&n);
    }
}

// Otherwise a follower would wait for markers that lie behind the batch that it does not take.
static void open_transactions_never_stop_a_follower(void **state)
{
    static struct node n;
    node_up(&n, 1, 100);
    for (int64_t id = 0; id < 1000; id++)
        put(&n.logs[0], id, 0, true);
    assert_int_equal(n.logs[0].count, 1000);
    assert_false(admits(&n, 0));
    assert_true(producer_budget_admits(&n.b, &n.logs[0], CLAIM_FOLLOWED));
    node_down(&n);
}

static void only_the_broker_s_clock_makes_idle(void **state)
{
    enum { IDS = 3000 };
    static const int64_t SKEW[] = {0, -HOUR_MS, HOUR_MS, -WALL_MS - 1, INT64_MAX - WALL_MS};
    static struct node n;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        uint32_t seen[IDS] = {0}, now = 1;
        struct producer_state *s = &n.logs[0];
        node_up(&n, seed, 100);
        producer_budget_loaded(&n.b, now);
        for (int round = 0; round < 40; round++) {
            s->clock = now += (uint32_t)sl_rand_below(&n.rand, round % 10 ? 100 : 500);
            for (uint64_t k = sl_rand_below(&n.rand, 600); k; k--) {
                int64_t id = (int64_t)sl_rand_below(&n.rand, IDS);
                seen[put(s, id, WALL_MS + SKEW[id % SL_ARRAY_LEN(SKEW)], id % 997 == 0)] = now;
            }
            s->inherited_at = now;
            assert_int_equal(evict(s, (struct producer_eviction){EVICT_STAMPED, now, .wall_ms = WALL_MS}), 0);
            evict(s, (struct producer_eviction){EVICT_IDLE, now, .idle_s = PRODUCER_IDLE_S});
            for (int64_t id = 0; id < IDS; id++) {
                bool stays = seen[id] && (now - seen[id] <= PRODUCER_IDLE_S || id % 997 == 0);
                assert_int_equal(producer_state_find(s, id) != NULL, stays);
            }
        }
        node_down(&n);
    }
}

// Whichever log is loaded first.
static void loading_evicts_idle_entries_first(void **state)
{
    static struct node n;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const uint32_t limit = 2000, young = limit / 2, at = (uint32_t)seed * 3 % LOGS;
        node_up(&n, seed, limit);
        for (uint32_t log = 0; log < LOGS; log++) {
            put(&n.logs[log], INT64_MAX, WALL_MS - HOUR_MS, true);
            fill(&n, log, (uint32_t)sl_rand_below(&n.rand, 1000), WALL_MS - HOUR_MS);
            fill(&n, log, log == at ? young : 1, WALL_MS - 1000);
            put(&n.logs[log], INT64_MAX - 1, 5, false); // a wrong clock, behind a recent batch
            assert_true(n.b.used <= limit + 1);
        }
        for (uint32_t log = 0; log < LOGS; log++) {
            const struct producer_state *s = &n.logs[log];
            uint32_t recent = 0;
            for (uint32_t i = 0; i < s->count; i++)
                recent += producer_state_at(s, i)->last_timestamp == WALL_MS - 1000;
            assert_int_equal(recent, log == at ? young : 1);
            assert_true(producer_state_find(s, INT64_MAX) && producer_state_find(s, INT64_MAX - 1));
        }
        assert_true(n.b.loading.idle && !n.b.loading.young);
        node_down(&n);
    }
}

static void a_start_keeps_all_that_is_within_the_limit(void **state)
{
    static struct node n;
    node_up(&n, 1, 1000);
    fill(&n, 0, 1000, WALL_MS - HOUR_MS);
    assert_int_equal(n.b.used, 1000);
    fill(&n, 0, 2, WALL_MS - HOUR_MS);
    assert_in_range(n.b.used, 500, 800);
    node_down(&n);
}

// At their limit, entries leave the metadata room to grow, or else count as overfull.
static void other_state_keeps_room(void **state)
{
    enum { POOL = 10 * 1000 * 1000, ENTRIES = 1000 };
    static struct node n;
    static struct state_budget pool;
    const uint64_t parts[STATE_KINDS] = {
        [STATE_METADATA] = POOL, [STATE_PRODUCERS] = ENTRIES * STATE_PRODUCER_BYTES};
    for (uint64_t metadata = POOL / 50; metadata < POOL * 7 / 8; metadata += POOL / 50) {
        state_budget_init(&pool, POOL, parts);
        state_budget_lend(&pool, STATE_PRODUCERS, STATE_AT_COST);
        state_budget_set(&pool, STATE_METADATA, metadata);
        node_up(&n, 1, ENTRIES);
        n.b.state = &pool;
        n.b.is_default = true;
        producer_budget_loaded(&n.b, 1);
        fill(&n, 0, (uint32_t)producer_budget_limit(&n.b), WALL_MS - HOUR_MS);
        assert_true(producer_budget_is_overfull(&n.b) ||
                    state_budget_limit(&pool, STATE_METADATA, POOL, 1) > metadata);
        assert_true(metadata > POOL / 4 || !producer_budget_is_overfull(&n.b));
        node_down(&n);
    }
}

static void young_entries_go_only_to_fit_in_memory(void **state)
{
    static struct node n;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        const int64_t timestamp = WALL_MS + (int64_t)(seed % 2) * 1000 * HOUR_MS;
        node_up(&n, seed, 1000);
        fill(&n, LOGS - 1, 20, timestamp);
        while (n.b.used < n.b.limits.loaded)
            fill(&n, (uint32_t)sl_rand_below(&n.rand, seed), 1, timestamp);
        assert_int_equal(n.b.loading.idle + n.b.loading.young, 0);
        for (uint32_t i = 0; i < 20000; i++) {
            fill(&n, (uint32_t)sl_rand_below(&n.rand, seed), 1, timestamp);
            assert_in_range(n.b.used, n.b.limits.loaded / 2, n.b.limits.loaded);
        }
        assert_true(n.b.loading.young && n.logs[LOGS - 1].count == 20);
        for (int64_t id = n.next_id - 1000; id < n.next_id; id++) {
            uint32_t found = 0;
            for (uint32_t log = 0; log < LOGS; log++)
                found += producer_state_find(&n.logs[log], id) != NULL;
            assert_int_equal(found, 1);
        }
        producer_budget_loaded(&n.b, 1000); // from here on the broker's clock counts
        assert_int_equal(evict(&n.logs[0], (struct producer_eviction){EVICT_IDLE, 1300, .idle_s = 300}), 0);
        evict(&n.logs[0], (struct producer_eviction){EVICT_IDLE, 1301, .idle_s = 300});
        assert_int_equal(n.logs[0].count, 0);
        node_down(&n);
    }
}

static void a_flooded_log_gives_its_memory_back(void **state)
{
    static struct node n;
    struct producer_state *s = &n.logs[0];
    node_up(&n, 1, 100000);
    s->clock = 1;
    fill(&n, 0, 50000, 0);
    s->clock = 1000;
    fill(&n, 0, 10, 0);
    assert_int_equal(evict(s, (struct producer_eviction){EVICT_IDLE, 1000, .idle_s = 300}), 50000);
    assert_true(s->cap <= 43 && s->index.mask < 512);
    for (int64_t id = 50000; id < 50010; id++)
        assert_non_null(producer_state_find(s, id));
    node_down(&n);
}

static void a_rebuilt_state_stays_near_the_live_one(void **state)
{
    struct producer_state live, rebuilt;
    producer_state_init(&live, 0);
    producer_state_init(&rebuilt, 0);
    for (int64_t id = 0; id < 30000; id += 100)
        put(&live, id, 0, false);
    for (int64_t id = 0; id < 30000; id++) {
        producer_state_prune(&rebuilt, &live);
        put(&rebuilt, id, 0, id == 1);
        assert_true(rebuilt.count < 2 * PRODUCER_SLICE);
    }
    for (int64_t id = 0; id < 30000; id += 100)
        assert_non_null(producer_state_find(&rebuilt, id));
    assert_non_null(producer_state_find(&rebuilt, 1));
    producer_state_destroy(&live);
    producer_state_destroy(&rebuilt);
}

static void a_lowered_limit_holds_back_only_clients(void **state)
{
    enum { LIMIT = 8000, BYTES = LIMIT * STATE_PRODUCER_BYTES };
    static struct node n;
    struct state_budget shared;
    state_budget_init(&shared, BYTES,
                      (uint64_t[STATE_KINDS]){[STATE_PRODUCERS] = BYTES, [STATE_METADATA] = BYTES});
    state_budget_set(&shared, STATE_METADATA, BYTES / 2);
    node_up(&n, 1, LIMIT);
    producer_budget_loaded(&n.b, 1);
    n.b.state = &shared;
    assert_int_equal(producer_budget_limit(&n.b), LIMIT); // by a key
    n.b.is_default = true;
    while (producer_budget_admits(&n.b, &n.logs[0], CLAIM_NEW))
        fill(&n, 0, 1, 0);
    assert_int_equal(n.b.used, LIMIT / 2 * 7 / 8);
    assert_int_equal(shared.counted[STATE_PRODUCERS], n.b.used * STATE_PRODUCER_BYTES);
    assert_true(admits(&n, 1) && producer_budget_admits(&n.b, &n.logs[0], CLAIM_FOLLOWED));
    assert_true(producer_budget_is_tight(&n.b) && producer_budget_evicts(&n.b, EVICT_IDLE));
    assert_false(producer_budget_evicts(&n.b, EVICT_STAMPED));
    node_down(&n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_logs_refuse),
        cmocka_unit_test(a_lowered_limit_holds_back_only_clients),
        cmocka_unit_test(open_transactions_never_stop_a_follower),
        cmocka_unit_test(only_the_broker_s_clock_makes_idle),
        cmocka_unit_test(loading_evicts_idle_entries_first),
        cmocka_unit_test(a_start_keeps_all_that_is_within_the_limit),
        cmocka_unit_test(other_state_keeps_room),
        cmocka_unit_test(young_entries_go_only_to_fit_in_memory),
        cmocka_unit_test(a_flooded_log_gives_its_memory_back),
        cmocka_unit_test(a_rebuilt_state_stays_near_the_live_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
