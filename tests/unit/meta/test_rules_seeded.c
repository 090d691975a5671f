// The controller's rules in random histories, against a model that knows which replicas have every acknowledged record; and
// placement on random clusters. SLUICE_RULES_SEEDS sets the number of histories.
#include "tests/unit/meta/rules_rig.h"

enum { BROKERS = 5, PARTS = 3, STEPS = 300 };

struct model {
    uint32_t whole; // bits: brokers that have every acknowledged record
    int32_t leader, epoch;
};
static struct model models[PARTS];
static struct sl_rand dice;
static uint64_t seed, unclean_seen, elr_seen;
static bool disks_fail;
static uint64_t first_session_ends; // of a controller that has taken over; 0: that is past

#define CHECK(rule)                                                                                          \
    do {                                                                                                     \
        if (!(rule))                                                                                         \
            fail_msg("seed %llu: %s", (unsigned long long)seed, #rule);                                      \
    } while (0)

static int32_t below(uint32_t n)
{
    return (int32_t)sl_rand_below(&dice, n);
}

static uint32_t bits(struct ids a)
{
    uint32_t all = 0;
    for (uint32_t i = 0; i < a.n; i++)
        all |= 1u << a.v[i];
    CHECK((uint32_t)__builtin_popcount(all) == a.n);
    return all;
}

static struct ids shuffled(uint32_t set)
{
    int32_t *v = control_array(&answers, BROKERS, sizeof(*v));
    uint32_t n = 0;
    for (int32_t id = 0; id < BROKERS; id++) {
        if (!(set & 1u << id))
            continue;
        int32_t at = below(n + 1);
        v[n++] = v[at];
        v[at] = id;
    }
    return (struct ids){v, n};
}

static uint32_t usable(const struct meta_partition *p)
{
    uint32_t all = 0;
    for (uint32_t i = 0; i < p->replicas_n; i++)
        if (broker_serves(broker(p->replicas[i])) &&
            meta_dir_online(broker(p->replicas[i]), &p->directories[i]))
            all |= 1u << p->replicas[i];
    return all;
}

static uint32_t silent(void)
{
    uint32_t all = 0;
    for (int32_t id = 0; id < BROKERS; id++)
        all |= (uint32_t)session_of(&sessions, id)->silent << id;
    return all;
}

static bool awaits_own_broker(const struct meta_partition *p)
{
    int32_t own = image()->node_id;
    return now < first_session_ends && broker(own)->fenced && !p->isr_n && ids_have(IDS(p, elr), own) &&
           ids_equal(IDS(p, last_known_elr), LIST(own));
}

// Checks a partition after a step; then its leader acknowledges a record, if it may.
static void check(int32_t index, bool unclean_asked)
{
    const struct meta_partition *p = part(index);
    struct model *x = &models[index];
    uint32_t isr = bits(IDS(p, isr)), elr = bits(IDS(p, elr));
    x->whole &= bits(IDS(p, replicas));
    if (x->leader < 0 && p->leader >= 0 && p->recovering && (unclean_asked || (disks_fail && !x->whole))) {
        x->whole |= 1u << p->leader;
        unclean_seen++;
    }
    elr_seen += elr != 0;
    CHECK(!((isr | elr) & ~x->whole) && !(isr & elr));
    CHECK(disks_fail || (isr | elr));
    CHECK(ids_within(IDS(p, adding), IDS(p, replicas)) && ids_within(IDS(p, removing), IDS(p, replicas)));
    CHECK(p->leader < 0 ? !((isr | elr) & usable(p) & ~silent()) || awaits_own_broker(p)
                        : (isr & 1u << p->leader) && !(isr & ~usable(p)));
    CHECK(p->leader_epoch >= x->epoch + (p->leader != x->leader));
    x->leader = p->leader;
    x->epoch = p->leader_epoch;
    if (p->leader >= 0 &&
        (p->isr_n == p->replicas_n || p->isr_n >= image()->topics[0]->config->min_insync_replicas))
        x->whole = isr;
}

// A follower falls behind, or has caught up.
static void toggle(int32_t index, int32_t id)
{
    const struct meta_partition *p = part(index);
    if (p->leader < 0 || meta_role_of(p, id) != META_FOLLOWER)
        return;
    bool may = usable(p) & 1u << id;
    int16_t error = propose(index, shuffled(bits(IDS(p, isr)) ^ 1u << id));
    CHECK(may ? !error || error == KERR_NEW_LEADER_ELECTED : error == KERR_INELIGIBLE_REPLICA);
    models[index].whole |= (uint32_t)may << id;
}

static void broker_step(int32_t id)
{
    int32_t what = below(14);
    bool lost = what == 0 && disks_fail;
    if (what < 2)
        restart(id, !lost);
    else if (what == 2)
        DECIDE(rule_fence(&d, id));
    else if (what == 3)
        fail_dir(id, dir_of(id, (uint64_t)below(2)));
    else
        beat(id, what == 4 ? SHUT_DOWN : SERVE);
    for (int i = 0; i < PARTS && lost; i++)
        models[i].whole &= ~(1u << id);
}

static void take_over(void)
{
    sessions_begin(&sessions, image(), 9 * SECOND, now);
    first_session_ends = now + 9 * SECOND;
}

static void step(void)
{
    int32_t what = below(24), id = below(BROKERS), index = below(PARTS);
    bool unclean = what == 0 && disks_fail;
    if (what < 2)
        elect(index, unclean);
    else if (what < 4)
        reassign(index, shuffled(1 + (uint32_t)below((1u << BROKERS) - 1)));
    else if (what == 4)
        reassign(index, CANCEL);
    else if (what == 5)
        set_min_isr((const char *[]){"1", "2", "3"}[below(3)]);
    else if (what == 6)
        assign(index, id, dir_of(id, (uint64_t)below(2)));
    else if (what == 7)
        take_over();
    else if (what < 15)
        broker_step(id);
    else
        toggle(index, id);
    if (first_session_ends && now >= first_session_ends) {
        DECIDE(rule_leaderless(&d));
        first_session_ends = 0;
    }
    for (int32_t i = 0; i < PARTS; i++)
        check(i, unclean && i == index);
}

// Variants of a request with a few bytes changed are decided too, and not committed: records and answer must be encodable.
static void decide_damaged(int16_t api, const void *request)
{
    const struct kp_message *in = kp_message_find(KP_KIND_REQUEST, api),
                            *out = kp_message_find(KP_KIND_RESPONSE, api);
    struct sessions apart = {0};
    for (int i = 0; i < 20; i++) {
        uint8_t bytes[512];
        struct kp_writer w = {.buf = bytes, .cap = sizeof(bytes)};
        struct decision d;
        CHECK(in->encode(request, in->max, &w) == 0);
        for (int k = below(3); k >= 0; k--)
            bytes[below((uint32_t)w.len)] = (uint8_t)(below(8) - 1);
        decision_begin(&d, m, &apart, now);
        void *damaged = control_array(&d.rs.arena, 1, in->struct_size);
        struct meta_control c = {api, damaged, control_array(&d.rs.arena, 1, out->struct_size), &d.rs.arena};
        if (in->decode(damaged, bytes, w.len, in->max, c.arena) >= 0) {
            CHECK(!decision_make(&d, &c) || !d.rs.n);
            CHECK(!d.rs.rc && out->size(c.response, out->max) >= 0);
        }
        decision_end(&d);
    }
    sessions_free(&apart);
}

static void test_no_history_loses_a_record(void **state)
{
    const char *asked = getenv("SLUICE_RULES_SEEDS");
    uint64_t seeds = asked ? strtoull(asked, NULL, 10) : 100;
    for (seed = 0; seed < seeds; seed++) {
        sl_rand_seed(&dice, seed);
        first_session_ends = 0;
        bool elr = seed % 4 != 0;
        disks_fail = seed % 4 == 1 || seed % 8 == 4;
        overhear = seed % 25 == 0 ? decide_damaged : NULL;
        cluster_begin((int16_t)(elr ? MV_LATEST : MV_MIN + below(MV_LATEST - MV_MIN)), elr);
        for (int32_t id = 0; id < BROKERS; id++)
            join(id, NULL);
        for (int32_t i = 0; i < PARTS; i++) {
            add_partition(shuffled(7u << i));
            models[i] = (struct model){.whole = 7u << i, .leader = part(i)->leader};
        }
        for (int i = 0; i < STEPS; i++)
            step();
        cluster_end();
    }
    assert_true(unclean_seen > 0 && elr_seen > 0);
}

// ---- placement ----------------------------------------------------------------------------------------------------------
static uint32_t spread(const uint32_t *counts, uint32_t n)
{
    uint32_t least = UINT32_MAX, most = 0;
    for (uint32_t i = 0; i < n; i++) {
        least = SL_MIN(least, counts[i]);
        most = SL_MAX(most, counts[i]);
    }
    return most - least;
}

static void test_placement_is_even_and_spans_racks(void **state)
{
    for (seed = 0; seed < 200; seed++) {
        sl_rand_seed(&dice, seed);
        uint32_t racks = 1 + (uint32_t)below(4), n = racks * (1 + (uint32_t)below(4));
        uint32_t factor = 1 + (uint32_t)below(SL_MIN(n, 5u)), parts = 1 + (uint32_t)below(60);
        uint32_t leads[16] = {0}, holds[16] = {0};
        cluster_begin(MV_LATEST, true);
        for (uint32_t id = 0; id < n; id++)
            join((int32_t)id, (const char *[]){NULL, "a", "b", "c"}[id % racks]);
        const int32_t *v = placer_place(placer_make(image(), &answers, seed), &answers, NULL, parts, factor);
        for (uint32_t p = 0; p < parts; p++, v += factor) {
            uint32_t in_rack[4] = {0};
            bits((struct ids){v, factor});
            leads[v[0]]++;
            for (uint32_t i = 0; i < factor; i++) {
                holds[v[i]]++;
                in_rack[(uint32_t)v[i] % racks]++;
            }
            CHECK(spread(in_rack, racks) <= 1);
        }
        CHECK(spread(leads, n) <= 1);
        CHECK(spread(holds, n) <= 2);
        cluster_end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_history_loses_a_record),
        cmocka_unit_test(test_placement_is_even_and_spans_racks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
