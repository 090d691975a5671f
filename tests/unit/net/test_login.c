// Logins in the simulated world: what a stranger may cost, the end of a session, and a link that logs in.
#include "tests/rig/net.h"
#include "login_test.h"

#include "engine/client/ask.h"
#include "engine/client/security.h"

static struct rig rig;

static void up(const char *const *cfg)
{
    sl_log_set_level(SL_ERROR);
    rig_up(&rig, &(struct rig_opts){.seed = 1, .cfg = cfg, .pool = 16 << 20});
}

static uint32_t connections(void)
{
    return net_limits_total(rig.limits);
}

static void pass(uint64_t ns)
{
    sim_run(rig.w, ns, NULL, NULL);
}

static void what_is_sent_behind_a_login_waits_for_it(void **state)
{
    up(LOGIN_CONFIG(NULL));
    struct client *good = client_login(client_up(&rig), true), *bad = client_login(client_up(&rig), false);
    client_produce(good, -1, 0, 100);
    client_login(bad, true);
    client_produce(bad, -1, 0, 100);
    pass(90 * MSEC);
    assert_int_equal(good->frames, 3);
    assert_int_equal(bad->frames, 1); // the refusal is delayed
    assert_true(client_wait_end(bad, SEC));
    assert_int_equal(bad->frames, 2);
    assert_int_equal(rig.appends, 1);
    client_produce(good, -1, 0, 900000); // a stranger's limit is gone
    assert_true(client_wait(good, 4, SEC));
    rig_down(&rig);
}

static void a_stranger_has_its_time(void **state)
{
    up(LOGIN_CONFIG("connection.failed.authentication.delay.ms=60000"));
    struct client *silent = client_up(&rig), *chatty = client_up(&rig),
                  *in = client_login(client_up(&rig), true);
    client_login(client_up(&rig), false); // the stop does not wait for its delay
    for (int i = 0; i < 9; i++) {
        client_ask_versions(chatty);
        pass(SEC);
    }
    assert_false(silent->ended || chatty->ended);
    pass(2 * SEC);
    assert_true(silent->ended && chatty->ended && !in->ended);
    rig_down(&rig);
}

static void strangers_are_few_and_make_room(void **state)
{
    up(LOGIN_CONFIG(NULL));
    for (int i = 0; i < 1300; i++)
        client_up(&rig);
    pass(10 * MSEC);
    assert_int_equal(connections(), 1024);
    assert_true(client_wait(client_login(client_up(&rig), true), 2, 2 * SEC));
    pass(10 * MSEC);
    assert_in_range(connections(), 1, 1025);
    rig_down(&rig);
}

// One process with thousands of connections takes seconds to get round to each. If all of them lost their places, and connected again,
// none would ever authenticate.
static void a_busy_client_makes_progress_in_a_crowd(void **state)
{
    struct client *first[100];
    up(LOGIN_CONFIG(NULL));
    for (int i = 0; i < 100; i++)
        first[i] = client_up(&rig);
    for (int i = 0; i < 1200; i++)
        client_up(&rig);
    pass(5 * SEC);
    for (int i = 0; i < 100; i++) {
        assert_false(first[i]->ended);
        assert_true(client_wait(client_login(first[i], true), 2, SEC));
    }
    rig_down(&rig);
}

static void a_listener_has_limits_of_its_own(void **state)
{
    up(LOGIN_CONFIG("listener.name.other.max.connections=2"));
    for (int i = 0; i < 5; i++) {
        client_new_at(&rig, OTHER_PORT);
        client_up(&rig);
    }
    pass(100 * MSEC);
    assert_int_equal(connections(), 5 + 2);
    struct config *altered =
        config_overlay(rig.cfg, NULL, 0, &(struct cfg_pair){"listener.name.other.max.connections", "4"}, 1);
    image.config = altered;
    pass(100 * MSEC);
    assert_int_equal(connections(), 5 + 4);
    image.config = NULL;
    config_free(altered);
    rig_down(&rig);

    up(LOGIN_CONFIG("listener.name.other.max.connection.creation.rate=1"));
    for (int i = 0; i < 40; i++) {
        client_new_at(&rig, OTHER_PORT);
        client_up(&rig);
    }
    pass(500 * MSEC);
    assert_in_range(connections(), 40 + 1, 40 + 12); // what the windows of the rate hold
    rig_down(&rig);
}

static struct client *announce(uint32_t bytes)
{
    uint8_t head[8] = {0};
    struct client *c = client_up(&rig);
    be32_store(head, bytes);
    client_send(c, head, sizeof(head));
    return c;
}

static void strangers_get_little_memory(void **state)
{
    up(LOGIN_CONFIG(NULL));
    assert_true(client_wait_end(announce(524289), 100 * MSEC));
    for (int i = 0; i < 100; i++)
        announce(500000);
    pass(100 * MSEC);
    assert_int_equal(connections(), REACTORS * 4); // an eighth of each pool
    assert_true(client_wait(client_login(client_up(&rig), true), 2, 100 * MSEC));
    pass(11 * SEC);
    assert_int_equal(rig.nets[0]->stranger_bytes + rig.nets[1]->stranger_bytes, 0);
    rig_down(&rig);
}

// Neither a large frame that it completed, nor answers that it does not read.
static void a_stranger_earns_no_memory(void **state)
{
    static uint8_t frame[400000] = {[5] = 18, [12] = 0xff, [13] = 0xff}; // ApiVersions 0 and a long rest
    struct buf_pool_stats st;
    be32_store(frame, sizeof(frame) - 4);
    up(LOGIN_CONFIG(NULL));
    for (int i = 0; i < 60; i++) {
        struct client *c = client_up(&rig);
        client_send(c, frame, sizeof(frame));
        client_wait(c, 1, 20 * MSEC);
        client_send(c, frame, 1);
    }
    pass(10 * MSEC);
    buf_pool_get_stats(rig.nets[0]->frames, &st);
    assert_in_range(st.in_use, 1, (16 << 20) / 8);
    struct client *asks = client_up(&rig);
    for (int i = 0; i < 100; i++)
        client_ask_versions(asks);
    assert_true(client_wait_end(asks, SEC));
    assert_in_range(asks->frames, 1, 16);
    rig_down(&rig);
}

static void a_source_fails_at_its_rate(void **state)
{
    struct login_failures *f = login_failures_create(10);
    const struct login_source bad = {"10.0.0.1", "A", 1}, whole = {"10.0.0.1", "A", 0};
    uint32_t tries = 0;
    for (uint64_t now = SEC; now < 101 * SEC; now += MSEC) { // a new connection each ms, however many wait
        uint64_t wait = login_failures_turn(f, bad, now);
        tries += wait != LOGIN_NO_TURN;
        if (!wait)
            login_failures_add(f, bad, now);
        login_failures_add(f, whole, now);
    }
    assert_in_range(tries, 1100, 1152); // 100 s, the burst, and those that still wait
    assert_int_equal(login_failures_turn(f, (struct login_source){"10.0.0.2", "A", 1}, 101 * SEC), 0);
    assert_int_equal(login_failures_turn(f, (struct login_source){"10.0.0.1", "A", 3}, 101 * SEC), 0);
    assert_int_equal(login_failures_turn(f, bad, 107 * SEC), 0);
    assert_int_equal(login_failures_turn(f, whole, 107 * SEC), 0); // however often it failed
    login_failures_destroy(f);
}

#define ONE_FAILURE_A_SECOND                                                                                 \
    "sluice.login.failures.per.ip=1", "connection.failed.authentication.delay.ms=0",                         \
        "sluice.users=alice=\"right\" bob=\"other\""

static void use_up_failures(void)
{
    for (int i = 0; i < 11; i++)
        assert_true(client_wait(client_login(client_up(&rig), false), 2, 20 * MSEC));
}

static struct client *bob_comes(void)
{
    struct client *c = client_up(&rig);
    client_handshake(c, 1, "PLAIN");
    client_say(c, "\0bob\0other", sizeof("\0bob\0other") - 1);
    return c;
}

static void a_name_that_fails_waits_alone(void **state)
{
    up(LOGIN_CONFIG(ONE_FAILURE_A_SECOND));
    for (int i = 0; i < 50; i++) // a load balancer's checks
        client_close(client_up(&rig));
    use_up_failures();
    struct client *next = client_login(client_up(&rig), true), *elsewhere = client_new_at(&rig, OTHER_PORT);
    pass(10 * MSEC);
    assert_true(client_wait(client_login(elsewhere, true), 2, 20 * MSEC));
    assert_true(client_wait(bob_comes(), 2, 20 * MSEC));
    assert_false(client_wait(next, 2, 500 * MSEC));
    assert_true(client_wait(next, 2, SEC));
    assert_true(client_wait(client_login(client_up(&rig), true), 2, 20 * MSEC)); // its turn was given back
    rig_down(&rig);
}

// Neither the time of a response nor a closed connection shows whether the password was right.
static void guesses_beyond_the_rate_learn_nothing(void **state)
{
    up(LOGIN_CONFIG(ONE_FAILURE_A_SECOND));
    use_up_failures();
    struct client *waiting[5];
    for (size_t i = 0; i < SL_ARRAY_LEN(waiting); i++)
        assert_false(client_wait(waiting[i] = client_login(client_up(&rig), i % 2), 2, 10 * MSEC));
    for (int right = 0; right < 2; right++) {
        struct client *c = client_login(client_up(&rig), right);
        assert_true(client_wait_end(c, 20 * MSEC));
        assert_int_equal(c->frames, 1);
    }
    assert_true(client_wait(bob_comes(), 2, 20 * MSEC));
    client_close(waiting[3]);
    assert_false(client_wait(waiting[4], 2, 4 * SEC));
    assert_true(client_wait(waiting[4], 2, 2 * SEC));
    assert_true(client_wait(client_login(client_up(&rig), true), 2, 5 * SEC));
    rig_down(&rig);
}

static void an_address_waits_only_at_a_crowded_listener(void **state)
{
    up(LOGIN_CONFIG(ONE_FAILURE_A_SECOND, "max.connections=160"));
    use_up_failures();
    assert_true(client_wait(bob_comes(), 2, 20 * MSEC));
    for (int i = 0; i < 40; i++) // silent ones
        client_up(&rig);
    assert_false(client_wait(bob_comes(), 2, 500 * MSEC));
    pass(20 * SEC);
    assert_true(client_wait(bob_comes(), 2, 20 * MSEC));
    rig_down(&rig);
}

static void a_request_that_began_in_a_session_is_answered(void **state)
{
    up(LOGIN_CONFIG("connections.max.reauth.ms=20000"));
    struct client *waits = client_login(client_up(&rig), true), *quiet = client_login(client_up(&rig), true);
    rig.hold = true;
    client_produce(waits, -1, 0, 100);
    assert_false(client_wait_end(waits, 28 * SEC));
    rig_release(&rig);
    assert_true(client_wait(waits, 3, SEC));
    client_produce(waits, -1, 0, 100);
    assert_true(client_wait_end(waits, SEC));
    client_produce(client_login(quiet, true), -1, 0, 100);
    assert_true(client_wait(quiet, 5, SEC));
    assert_int_equal(waits->frames, 3);
    client_handshake(quiet, 1, "PLAIN"); // once a second
    assert_true(client_wait(quiet, 6, SEC));
    assert_int_equal(be16_load(quiet->in + quiet->in_n - 6), KERR_ILLEGAL_SASL_STATE);
    rig_down(&rig);
}

// ---- links -------------------------------------------------------------------------------------------------------------
enum { ASKS = 3 };
static struct asking {
    struct link link;
    struct ask asks[ASKS];
    struct kp_api_versions_response answer;
    struct timer begin;
    struct link_security *security;
    uint32_t sent, answered, failed;
} asking;

static void answered(struct ask *a)
{
    assert_ptr_equal(a, &asking.asks[(asking.answered + asking.failed) % ASKS]);
    ++*(a->err ? &asking.failed : &asking.answered);
    ask_free(a);
}

// A call each 100 us at first, so that some meet a login under way; then a pause.
static void ask_next(struct timer *t)
{
    struct reactor *r = reactor_current();
    struct ask *a = &asking.asks[asking.sent % ASKS];
    if (!asking.sent++) {
        link_open(&asking.link, r, "test", "127.0.0.1", PORT);
        link_secure(&asking.link, asking.security, NULL);
    }
    *a = (struct ask){.done = answered, .resp = &asking.answer, .api = 18};
    ask_send(&asking.link, a, &(struct kp_api_versions_request){0});
    timer_set(r, t, reactor_now(r) + (asking.sent % ASKS ? MSEC / 10 : 700 * MSEC));
}

static void ask_for(uint64_t ns, const char *mechanism, const char *password)
{
    char err[256];
    struct reactor *r = reactor_group_get(rig.cg, 0);
    struct link_security *base = link_security_new();
    link_security_set(base, "security.protocol", "SASL_PLAINTEXT");
    asking =
        (struct asking){.security = link_security_as(base, mechanism, "alice", password, err, sizeof(err))};
    link_security_free(base);
    timer_init(&asking.begin, ask_next);
    timer_set(r, &asking.begin, sim_now_ns(rig.w));
    pass(ns);
    timer_cancel(r, &asking.begin);
    link_close(&asking.link);
    pass(SEC);
    assert_true(link_closed(&asking.link));
    assert_int_equal(asking.answered + asking.failed, asking.sent);
    link_security_free(asking.security);
}

static void a_link_logs_in_again_and_again(void **state)
{
    up(LOGIN_CONFIG("connections.max.reauth.ms=2000", "sluice.login.failures.per.ip=0"));
    for (enum sasl_mechanism m = SASL_PLAIN; m <= SASL_SCRAM_512; m++) {
        ask_for(20 * SEC, sasl_name(m), "right");
        assert_int_equal(asking.answered, 29 * ASKS);
        ask_for(SEC, sasl_name(m), "wrong");
        assert_int_equal(asking.answered, 0);
        assert_int_equal(asking.link.why, -EACCES);
    }
    for (uint64_t ns = MSEC / 20; ns < 2 * MSEC; ns += MSEC / 20) // closed at any point of a login
        ask_for(ns, "SCRAM-SHA-256", "right");
    rig_down(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_sent_behind_a_login_waits_for_it),
        cmocka_unit_test(a_stranger_has_its_time),
        cmocka_unit_test(strangers_are_few_and_make_room),
        cmocka_unit_test(a_listener_has_limits_of_its_own),
        cmocka_unit_test(a_busy_client_makes_progress_in_a_crowd),
        cmocka_unit_test(strangers_get_little_memory),
        cmocka_unit_test(a_stranger_earns_no_memory),
        cmocka_unit_test(a_source_fails_at_its_rate),
        cmocka_unit_test(a_name_that_fails_waits_alone),
        cmocka_unit_test(guesses_beyond_the_rate_learn_nothing),
        cmocka_unit_test(an_address_waits_only_at_a_crowded_listener),
        cmocka_unit_test(a_request_that_began_in_a_session_is_answered),
        cmocka_unit_test(a_link_logs_in_again_and_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
