// How a topic's leaders and followers are spread over the storage threads of 1 to 24 brokers.
#include "tests/unit/meta/rules_rig.h"

#include <math.h>

#include "engine/shard/shard.h"

enum { BROKERS = 24, THREADS = 16, SEEDS = 10 };

static struct sl_rand dice;

static uint32_t below(uint32_t n)
{
    return (uint32_t)sl_rand_below(&dice, n);
}

static struct sl_uuid any_topic(void)
{
    return sl_uuid_make(below(UINT32_MAX), 1);
}

// By how many the busiest thread of any broker exceeds an even share of that broker's leaders, or followers.
static uint32_t excess(const int32_t *replicas, uint32_t parts, uint32_t factor, bool leaders,
                       uint32_t threads)
{
    uint32_t on[BROKERS][THREADS] = {0}, all[BROKERS] = {0}, worst = 0;
    struct sl_uuid topic = any_topic();
    for (uint32_t i = 0; i < parts * factor; i++) {
        uint32_t counts = (i % factor == 0) == leaders;
        on[replicas[i]][shard_of(&topic, (int32_t)(i / factor), threads)] += counts;
        all[replicas[i]] += counts;
    }
    for (uint32_t b = 0; b < BROKERS; b++)
        for (uint32_t t = 0, even = (all[b] + threads - 1) / threads; t < threads; t++)
            worst = SL_MAX(worst, on[b][t] - SL_MIN(even, on[b][t]));
    return worst;
}

// Racks are missing, of one size, or of any sizes.
static void join_brokers(uint32_t brokers)
{
    static const char *const names[] = {"a", "b", "c", "d", "e"};
    uint32_t racks = below(6), equal = below(2);
    for (uint32_t id = 0; id < brokers; id++)
        join((int32_t)id, racks ? names[equal ? id % racks : below(racks)] : NULL);
}

static void place_a_topic(uint32_t brokers, uint64_t seed)
{
    uint32_t factor = 1 + below(SL_MIN(brokers, 3U)), parts = 1 + below(below(2) ? 64 * brokers : 256);
    cluster_begin(MV_LATEST, true);
    join_brokers(brokers);
    for (int32_t id = 0; id < (int32_t)SL_MIN(brokers, 6U) && seed % 2;
         id++) // earlier leaders break ties alike each time
        for (int32_t k = 0; k < id; k++)
            add_partition((struct ids){&id, 1});
    const int32_t *v = placer_place(placer_make(image(), &answers, seed), &answers, NULL, parts, factor);
    for (uint32_t threads = 2; threads <= THREADS; threads++) {
        // Other numbers than powers of two, which only sluice.shards gives, are left to chance: five standard deviations.
        uint32_t most =
            3 + (threads & (threads - 1) ? (uint32_t)(5 * sqrt(2.0 * parts / brokers / threads)) : 0);
        uint32_t leaders = excess(v, parts, factor, true, threads),
                 followers = excess(v, parts, factor, false, threads);
        if (SL_MAX(leaders, followers) > most)
            fail_msg("brokers=%u partitions=%u factor=%u threads=%u: %u leaders and %u followers too many",
                     brokers, parts, factor, threads, leaders, followers);
    }
    cluster_end();
}

static void the_controller_spreads_a_topic(void **state)
{
    sl_rand_seed(&dice, 1);
    for (uint32_t brokers = 1; brokers <= BROKERS; brokers++)
        for (uint64_t seed = 0; seed < SEEDS; seed++)
            place_a_topic(brokers, seed);
}

static void a_topic_that_grows_is_spread(void **state)
{
    enum { PARTS = 128 };
    int32_t all[PARTS];
    sl_rand_seed(&dice, 2);
    cluster_begin(MV_LATEST, true);
    for (int32_t id = 0; id < 4; id++)
        join(id, NULL);
    for (uint32_t had = 0; had < PARTS;) {
        uint32_t more = 1 + below(SL_MIN(PARTS - had, 20U));
        const int32_t *v = placer_place(placer_make(image(), &answers, had), &answers,
                                        had ? image()->topics[0] : NULL, more, 1);
        for (uint32_t i = 0; i < more; i++) {
            add_partition((struct ids){v + i, 1});
            all[had++] = v[i];
        }
    }
    for (uint32_t threads = 2; threads <= THREADS; threads *= 2)
        assert_in_range(excess(all, PARTS, 1, true, threads), 0, 2);
    cluster_end();
}

static void many_topics_stay_even_over_brokers(void **state)
{
    sl_rand_seed(&dice, 3);
    for (uint32_t brokers = 3; brokers <= BROKERS; brokers += 3) {
        uint32_t leads[BROKERS] = {0}, holds[BROKERS] = {0}, all = 0;
        cluster_begin(MV_LATEST, true);
        for (uint32_t id = 0; id < brokers; id++)
            join((int32_t)id, brokers % 2 ? NULL : (const char *[]){"a", "b", "c"}[id % 3]);
        struct placer *pl = placer_make(image(), &answers, brokers);
        for (uint32_t topic = 0, parts; topic < 100; topic++, all += parts) {
            parts = 1 + below(50);
            const int32_t *v = placer_place(pl, &answers, NULL, parts, 3);
            for (uint32_t i = 0; i < 3 * parts; i++) {
                leads[v[i]] += i % 3 == 0;
                holds[v[i]]++;
            }
        }
        for (uint32_t id = 0; id < brokers; id++) {
            assert_in_range(leads[id], all / brokers, all / brokers + 1);
            assert_in_range(holds[id], 3 * all / brokers - 3, 3 * all / brokers + 3);
        }
        cluster_end();
    }
}

// When a broker stops, each partition that it leads goes to its second replica. Racks are missing, or three of one size.
// With two replicas an even number of them on each broker comes first.
static void successors_are_spread(uint32_t brokers, bool racks, uint32_t factor, uint32_t parts,
                                  uint64_t seed)
{
    uint32_t follows[BROKERS][BROKERS] = {0}, leads[BROKERS] = {0},
             heirs = racks ? brokers * 2 / 3 : brokers - 1;
    const int32_t *v = placer_place(placer_make(image(), &answers, seed), &answers, NULL, parts, factor);
    for (const int32_t *p = v; p < v + parts * factor; p += factor) {
        leads[p[0]]++;
        follows[p[0]][p[1]]++;
    }
    for (uint32_t a = 0; a < brokers; a++)
        for (uint32_t b = 0; b < brokers; b++)
            if (follows[a][b] > (factor == 2 ? leads[a] * 2 / 3 : (leads[a] + heirs - 1) / heirs) + 2)
                fail_msg("brokers=%u racks=%d factor=%u partitions=%u: broker %u gets %u of the %u "
                         "leaderships of broker %u",
                         brokers, racks, factor, parts, b, follows[a][b], leads[a], a);
}

static void leaderships_of_a_stopped_broker_are_spread(void **state)
{
    sl_rand_seed(&dice, 4);
    for (uint32_t brokers = 3; brokers <= 12; brokers++)
        for (uint64_t seed = 0; seed < 20; seed++) {
            bool racks = brokers % 3 == 0 && seed % 4;
            cluster_begin(MV_LATEST, true);
            for (uint32_t id = 0; id < brokers; id++)
                join((int32_t)id, racks ? (const char *[]){"a", "b", "c"}[id % 3] : NULL);
            successors_are_spread(brokers, racks, 3, 16 * brokers, seed);
            successors_are_spread(brokers, racks, 2 + below(2), 1 + below(64 * brokers), seed);
            cluster_end();
        }
}

static void two_replicas_are_even_over_uneven_racks(void **state)
{
    enum { PARTS = 240 };
    uint32_t holds[4] = {0};
    cluster_begin(MV_LATEST, true);
    for (int32_t id = 0; id < 4; id++)
        join(id, (const char *[]){"a", "a", "b", "c"}[id]);
    const int32_t *v = placer_place(placer_make(image(), &answers, 1), &answers, NULL, PARTS, 2);
    for (int i = 0; i < 2 * PARTS; i++)
        holds[v[i]]++;
    for (int id = 0; id < 4; id++)
        assert_in_range(holds[id], PARTS / 2 - 2, PARTS / 2 + 2);
    cluster_end();
}

// As Kafka's tools assign them, and earlier releases often did.
static void a_topic_assigned_in_turn_is_spread(void **state)
{
    enum { PARTS = 1024 };
    static int32_t v[PARTS * 2];
    for (uint32_t brokers = 2; brokers <= BROKERS; brokers++) {
        for (uint32_t i = 0; i < PARTS * 2; i++)
            v[i] = (int32_t)((i / 2 + i % 2) % brokers);
        for (uint32_t threads = 2; threads <= THREADS; threads *= 2)
            for (uint32_t parts = 32; parts <= PARTS; parts += 32) {
                uint32_t e = SL_MAX(excess(v, parts, 2, true, threads), excess(v, parts, 2, false, threads));
                if (e > 8)
                    fail_msg("brokers=%u partitions=%u threads=%u: %u too many", brokers, parts, threads, e);
            }
    }
}

static void one_broker_is_even_and_followers_meet_few_threads(void **state)
{
    struct sl_uuid topic = any_topic();
    for (uint32_t threads = 1; threads <= REACTOR_MAX; threads++) {
        uint32_t on[REACTOR_MAX] = {0};
        for (int32_t p = 0; p < 5000; p++) {
            uint32_t shard = shard_of(&topic, p, threads);
            assert_int_equal(on[shard]++, (uint32_t)p / threads);
            if (32 % threads == 0)
                assert_int_equal(shard, shard_of(&topic, p, 32) % threads);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_controller_spreads_a_topic),
        cmocka_unit_test(a_topic_that_grows_is_spread),
        cmocka_unit_test(many_topics_stay_even_over_brokers),
        cmocka_unit_test(leaderships_of_a_stopped_broker_are_spread),
        cmocka_unit_test(two_replicas_are_even_over_uneven_racks),
        cmocka_unit_test(a_topic_assigned_in_turn_is_spread),
        cmocka_unit_test(one_broker_is_even_and_followers_meet_few_threads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
