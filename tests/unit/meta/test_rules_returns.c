// When a broker that comes back gets its leaderships: random histories, against a model that watches the images.
#include "tests/unit/meta/rules_rig.h"

#include "engine/meta/node_flags.h"
#include "engine/meta/replica_needs.h"

enum { BROKERS = 3, PARTS = 4, SEEDS = 40, TICKS = 1500 };
static const uint64_t TICK = SECOND / 2, SETTLED = 30 * SECOND, INTERVAL = 300 * SECOND;

static struct model {
    uint64_t up_at, behind_at, heard_at, given_at;
    bool old, mute, demoted, repeats;
} of[BROKERS + 1];
static struct sl_rand dice;
static uint64_t seed, asked;
static uint32_t min_isr;

#define CHECK(rule)                                                                                          \
    do {                                                                                                     \
        if (!(rule))                                                                                         \
            fail_msg("seed %llu: %s", (unsigned long long)seed, #rule);                                      \
    } while (0)

static int32_t below(uint32_t n)
{
    return (int32_t)sl_rand_below(&dice, n);
}

// ---- what happens -----------------------------------------------------------------------------------------------------------
static void start(int32_t id)
{
    struct kp_broker_registration_request q = registration(id, broker(id) ? broker(id)->epoch : -1);
    struct kp_broker_registration_request_feature features[] = {
        q.features[0],
        q.features[1],
        {.name = KP_STR_LIT(META_FEATURE_HAND_OVER),
         .max_supported_version = of[id].old ? META_HAND_OVER_FURTHEST : META_HAND_OVER_DECLINES}};
    q.features = features;
    q.features_n = SL_ARRAY_LEN(features);
    CHECK(!enrol(q));
    beat(id, SERVE);
    of[id].up_at = of[id].heard_at = now;
    of[id].repeats = of[id].given_at && now + TICK < of[id].given_at + INTERVAL;
}

static void set_demoted(int32_t id, bool demoted)
{
    char key[NODE_FLAG_KEY_MAX];
    put_record(REC_CONFIG, 0,
               &(struct kp_config_record){.resource_type = META_RES_BROKER,
                                          .resource_name = KP_STR_LIT(""),
                                          .name = kp_str_of(node_flag_key(id, NODE_FLAG_DEMOTED, key)),
                                          .value = kp_str_of(demoted ? "true" : NULL)});
    of[id].demoted = demoted;
}

static void fail_over(void)
{
    sessions_begin(&sessions, image(), 9 * SECOND, now);
    for (int32_t id = 1; id <= BROKERS; id++) {
        of[id].up_at = now;
        of[id].given_at = of[id].repeats = 0;
    }
}

// All brokers that serve are in sync, except `laggard`.
static void set_isr(int32_t index, int32_t laggard)
{
    int32_t isr[BROKERS];
    uint32_t n = 0;
    for (const int32_t *id = part(index)->replicas; id < part(index)->replicas + part(index)->replicas_n;
         id++)
        if (broker_serves(broker(*id)) && (*id != laggard || *id == part(index)->leader))
            isr[n++] = *id;
    if (part(index)->leader != NO_LEADER && !part(index)->recovering)
        (void)propose(index, (struct ids){isr, n});
}

static void hand_over(int32_t index)
{
    const struct meta_partition *p = part(index);
    int32_t leader = p->leader, first = p->replicas[0];
    if (p->hand_over != META_HAND_OVER_RETURN)
        return;
    struct kp_alter_partition_request_partition_data q = proposal(index, IDS(p, isr));
    q.hand_over = true;
    (void)propose_as(leader, &q, 1);
    CHECK(!part(index)->hand_over);
    CHECK(part(index)->leader == leader || (part(index)->leader == first && !of[first].demoted));
}

static void strike(void)
{
    int32_t id = 1 + below(BROKERS), index = below(PARTS);
    switch (below(150)) {
    case 0:
    case 1:
        beat(id, FENCE);
        break;
    case 2:
        set_isr(index, id);
        break;
    case 3:
        set_demoted(id, !below(3));
        break;
    case 4:
        of[id].mute = !below(3);
        break;
    case 5:
        if (!below(3))
            fail_over();
        break;
    default:
        if (!below(8) && broker(id)->fenced)
            start(id);
        if (!below(2))
            set_isr(index, -1);
        if (!below(8))
            hand_over(index);
    }
}

// ---- what has to hold -------------------------------------------------------------------------------------------------------
static void check_new_return(const struct meta_partition *p)
{
    struct model *x = &of[p->replicas[0]];
    CHECK(p->hand_over == META_HAND_OVER_RETURN);
    CHECK(broker_serves(broker(p->replicas[0])) && !x->demoted && !x->repeats);
    CHECK(now >= SL_MAX(x->up_at, x->behind_at) + SETTLED && now <= x->heard_at + 5 * SECOND);
    CHECK(!of[p->leader].old && p->isr_n >= min_isr && ids_have(IDS(p, isr), p->replicas[0]));
    x->given_at = now;
    asked++;
}

static void tick(void)
{
    struct meta_partition was[PARTS];
    now += TICK;
    for (int32_t id = 1; id <= BROKERS; id++)
        if (!broker(id)->fenced && !of[id].mute) {
            beat(id, SERVE);
            of[id].heard_at = now;
        }
    for (int32_t i = 0; i < PARTS; i++) {
        was[i] = *part(i);
        for (int32_t id = 1; id <= BROKERS; id++)
            if (!ids_have(IDS(part(i), isr), id))
                of[id].behind_at = now;
    }
    DECIDE(rule_return_leaderships(&d));
    DECIDE(rule_watch_hand_overs(&d));
    for (int32_t i = 0; i < PARTS; i++) {
        CHECK(part(i)->leader == was[i].leader);
        if (part(i)->hand_over != was[i].hand_over)
            check_new_return(part(i));
    }
}

static void pass(uint64_t ns)
{
    for (uint64_t until = now + ns; now < until;)
        tick();
}

static void begin(bool one_is_old)
{
    cluster_begin(MV_LATEST, true);
    sessions.balance_interval = INTERVAL;
    memset(of, 0, sizeof(of));
    of[BROKERS].old = one_is_old;
    for (int32_t id = 1; id <= BROKERS; id++)
        start(id);
    for (int32_t i = 0; i < PARTS; i++)
        add_partition(LIST(1 + i % 3, 1 + (i + 1) % 3, 1 + (i + 2) % 3));
    set_min_isr(min_isr == 1 ? "1" : "2");
}

static void restart_and_catch_up(int32_t id)
{
    beat(id, FENCE);
    tick();
    start(id);
    for (int32_t i = 0; i < PARTS; i++)
        set_isr(i, -1);
}

static void no_history_returns_too_soon(void **state)
{
    for (seed = 0; seed < SEEDS; seed++) {
        sl_rand_seed(&dice, seed);
        min_isr = 1 + seed % 2;
        begin(seed % 3 == 0);
        for (int i = 1; i <= TICKS; i++) {
            strike();
            tick();
            if (i % 60 == 0)
                DECIDE(rule_repeat_hand_overs(&d));
        }
        cluster_end();
    }
    assert_true(asked > SEEDS);
}

// Broker 2 leads partition 0, and has been asked to give it back to broker 1.
static void begin_asked(bool fails_over)
{
    min_isr = 2;
    begin(false);
    restart_and_catch_up(1);
    if (fails_over)
        fail_over();
    pass(SETTLED + SECOND);
    assert_int_equal(part(0)->hand_over, META_HAND_OVER_RETURN);
}

static void a_return_outlasts_other_restarts(void **state)
{
    begin_asked(true);
    restart_and_catch_up(3);
    fail_over();
    pass(SETTLED + SECOND);
    hand_over(0);
    assert_int_equal(part(0)->leader, 1);
    cluster_end();
}

static void repeated_restarts_wait_for_a_quiet_interval(void **state)
{
    begin_asked(false);
    for (int i = 0; i < 5; i++) {
        hand_over(0);
        restart_and_catch_up(1);
        pass(INTERVAL / 2);
        assert_true(part(0)->leader == 2 && !part(0)->hand_over);
    }
    pass(INTERVAL / 2);
    restart_and_catch_up(1);
    pass(SETTLED + SECOND);
    assert_int_equal(part(0)->hand_over, META_HAND_OVER_RETURN);
    cluster_end();
}

static void a_return_that_is_ignored_ends(void **state)
{
    begin_asked(false);
    pass(SETTLED);
    assert_null(sessions.asked);
    DECIDE(rule_repeat_hand_overs(&d));
    pass(INTERVAL);
    assert_true(part(0)->leader == 2 && !part(0)->hand_over);
    cluster_end();
}

static void it_holds_up_no_election_or_move(void **state)
{
    begin_asked(false);
    assert_int_equal(elect(0, false), KERR_REQUEST_TIMED_OUT);
    assert_int_equal(part(0)->hand_over, META_HAND_OVER_ELECTION);
    assert_int_equal(reassign(3, LIST(1, 3)), 0);
    assert_int_equal(part(3)->hand_over, META_HAND_OVER_MOVE);
    cluster_end();
}

static void it_never_goes_ahead_below_min_isr(void **state)
{
    begin_asked(false);
    set_min_isr("3");
    beat(3, FENCE);
    assert_true(part(0)->leader == 2 && !part(0)->hand_over);
    cluster_end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_history_returns_too_soon),
                                       cmocka_unit_test(a_return_outlasts_other_restarts),
                                       cmocka_unit_test(repeated_restarts_wait_for_a_quiet_interval),
                                       cmocka_unit_test(a_return_that_is_ignored_ends),
                                       cmocka_unit_test(it_holds_up_no_election_or_move),
                                       cmocka_unit_test(it_never_goes_ahead_below_min_isr)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
