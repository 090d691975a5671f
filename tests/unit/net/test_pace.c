// What responses hold while their peers are paused, slow or unreachable (net/memory/pace.h).
#include "tests/rig/net.h"

#include "engine/base/log.h"

enum { PIECES = 3, SMALLEST_WINDOW = 16 << 10, SEEDS = 4 };

static char logged[512];

static void keep_line(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    if (level == SL_WARN)
        (void)snprintf(logged, sizeof(logged), "%.*s", (int)len, line);
}

static void up(struct rig *g, uint64_t seed, bool scarce)
{
    rig_up(g, &(struct rig_opts){
                  .seed = seed, .sock_buffer = 200000, .faults.short_send = seed % 2 ? 0 : 200000});
    g->fetch_pieces = PIECES;
    g->scarce = scarce;
}

static struct client *fetch_and_pause(struct rig *g)
{
    struct client *c = client_up(g);
    c->reading = false;
    client_fetch(c, 0);
    return c;
}

static void read_once(struct client *c)
{
    c->reading = true;
    client_read(c);
    c->reading = false;
}

static void resume(struct client *c)
{
    c->reading = true;
    client_read(c);
}

static void check_response(struct client *c, uint32_t number)
{
    uint32_t n = 0;
    struct arena a;
    struct kp_fetch_response m;
    assert_true(client_wait(c, number, 10 * SEC));
    const uint8_t *p = client_take(c, &n);
    arena_init(&a, 0);
    assert_int_equal(kp_fetch_response_decode(&m, p + 5, n - 5, 12, &a), n - 5);
    const struct kp_records *r = &m.responses[0].partitions[0].records;
    assert_int_equal(r->n, PIECES * FETCH_DATA);
    for (size_t i = 0; i < PIECES; i++)
        assert_int_equal(memcmp(r->p + i * FETCH_DATA, fetch_data, FETCH_DATA), 0);
    arena_free(&a);
}

static struct conn *the_conn(const struct rig *g)
{
    assert_int_equal(g->nets[0]->conns_n + g->nets[1]->conns_n, 1);
    return list_entry(g->nets[g->nets[1]->conns_n]->conns.next, struct conn, node);
}

static void keeping_up_costs_nothing(void **state)
{
    struct rig g;
    up(&g, 1, true);
    struct client *c = client_up(&g);
    client_fetch(c, 0);
    check_response(c, 1);
    sim_run(g.w, 5 * MSEC, NULL, NULL);
    assert_int_equal(g.reread, 0);
    assert_false(the_conn(&g)->pace.timer.armed);
    rig_down(&g);
}

static uint32_t window_calls;

static uint32_t count_window_call(struct io *io, io_sock s)
{
    window_calls++;
    return FETCH_DATA * 5 / 2;
}

static void the_receive_window_is_asked_for_when_it_is_used_up(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 1, .sock_buffer = 8 * FETCH_DATA});
    g.fetch_pieces = PIECES; // a send each
    const struct io_vtable *real = g.ios[0]->vt;
    struct io_vtable counting = *real;
    counting.send_window = count_window_call;
    g.ios[0]->vt = g.ios[1]->vt = &counting;
    struct client *c = client_up(&g);
    client_fetch(c, 0);
    check_response(c, 1);
    assert_int_equal(window_calls, 2);
    g.ios[0]->vt = g.ios[1]->vt = real;
    rig_down(&g);
}

static void paused_twice_and_resumed(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct rig g;
        up(&g, seed, seed <= SEEDS / 2);
        struct client *c = fetch_and_pause(&g);
        client_fetch(c, 1);
        sim_run(g.w, 30 * MSEC, NULL, NULL);
        assert_int_equal(g.pins, !g.scarce);
        sim_run(g.w, 60 * SEC, NULL, NULL);
        assert_int_equal(g.pins, 0);
        assert_in_range(g.reread, 1, SMALLEST_WINDOW);
        while (pace_window_bytes(the_conn(&g)) < 400000) {
            read_once(c);
            sim_run(g.w, MSEC, NULL, NULL);
        }
        sim_run(g.w, 2 * SEC, NULL, NULL);
        assert_in_range(pace_window_bytes(the_conn(&g)), 1, SMALLEST_WINDOW);
        assert_false(the_conn(&g)->pace.timer.armed);
        resume(c);
        check_response(c, 1);
        check_response(c, 2);
        rig_down(&g);
    }
}

static void a_slow_reader_is_unpinned_too(void **state)
{
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct rig g;
        up(&g, seed, seed == 1);
        struct client *c = fetch_and_pause(&g);
        for (uint64_t ms = 0; !c->frames; ms += 40) {
            assert_true(!g.pins || ms <= (g.scarce ? 0 : 1000));
            assert_false(c->ended);
            read_once(c);
            sim_run(g.w, 40 * MSEC, NULL, NULL);
        }
        check_response(c, 1);
        assert_in_range(g.reread, 1, PIECES * FETCH_DATA);
        rig_down(&g);
    }
}

static void reading_twice_makes_fetches_smaller_for_a_while(void **state)
{
    struct rig g;
    up(&g, 1, true);
    g.reread_misses = true;
    struct client *c = fetch_and_pause(&g);
    sim_run(g.w, SEC, NULL, NULL);
    resume(c);
    check_response(c, 1);
    client_fetch(c, 0);
    check_response(c, 2);
    assert_int_equal(g.fetch_max, 2 << 20);
    sim_run(g.w, SEC, NULL, NULL);
    client_fetch(c, 0);
    check_response(c, 3);
    assert_true(g.fetch_max > 2 << 20);
    rig_down(&g);
}

static void records_that_are_busy_or_gone(void **state)
{
    struct rig g;
    up(&g, 1, true);
    struct client *c = fetch_and_pause(&g), *d = fetch_and_pause(&g);
    sim_run(g.w, SEC, NULL, NULL);
    g.reread_error = -EAGAIN;
    resume(c);
    assert_false(client_wait(c, 1, SEC));
    g.reread_error = 0;
    check_response(c, 1);
    g.reread_error = -ESTALE;
    resume(d);
    assert_true(client_wait_end(d, SEC));
    assert_int_equal(d->frames, 0);
    assert_true(strstr(logged, "compacted") && strstr(logged, "client=tester"));
    rig_down(&g);
}

static void records_that_change_on_disk(void **state)
{
    struct rig g;
    up(&g, 1, true);
    struct client *c = fetch_and_pause(&g);
    sim_run(g.w, SEC, NULL, NULL);
    fetch_data[FETCH_DATA / 2] ^= 1;
    resume(c);
    assert_true(client_wait_end(c, SEC));
    assert_int_equal(c->frames, 0);
    fetch_data[FETCH_DATA / 2] ^= 1;
    rig_down(&g);
}

static bool is_pinned(void *arg)
{
    return ((const struct rig *)arg)->pins > 0;
}

static void an_unreachable_peer_is_reset(void **state)
{
    for (int returns = 0; returns < 2; returns++) {
        struct rig g;
        up(&g, 1, true);
        struct client *c = client_up(&g);
        client_fetch(c, 0);
        assert_true(sim_run(g.w, SEC, is_pinned, &g));
        sim_link_cut(g.w, 0, 0, true);
        sim_run(g.w, SEC, NULL, NULL);
        assert_int_equal(g.pins, 1); // the kernel has pointers into them
        sim_link_cut(g.w, 0, 0, !returns);
        sim_run(g.w, 1100 * MSEC, NULL, NULL);
        assert_int_equal(g.pins, 0);
        if (returns)
            check_response(c, 1);
        else
            assert_true(strstr(logged, "unreachable") && strstr(logged, "client=tester"));
        rig_down(&g);
    }
}

// rig_down checks that everything came back.
static void closed_in_every_state(void **state)
{
    for (uint64_t ms = 18; ms < 34; ms++) {
        struct rig g;
        up(&g, ms, true);
        g.delay_min = 3 * MSEC;
        g.reread_error = ms % 3 ? 0 : -EAGAIN;
        struct client *c = fetch_and_pause(&g);
        fetch_and_pause(&g);
        sim_run(g.w, ms * MSEC, NULL, NULL);
        client_close(c);
        sim_run(g.w, MSEC, NULL, NULL);
        rig_down(&g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keeping_up_costs_nothing),
        cmocka_unit_test(the_receive_window_is_asked_for_when_it_is_used_up),
        cmocka_unit_test(paused_twice_and_resumed),
        cmocka_unit_test(a_slow_reader_is_unpinned_too),
        cmocka_unit_test(reading_twice_makes_fetches_smaller_for_a_while),
        cmocka_unit_test(records_that_are_busy_or_gone),
        cmocka_unit_test(records_that_change_on_disk),
        cmocka_unit_test(an_unreachable_peer_is_reset),
        cmocka_unit_test(closed_in_every_state),
    };
    for (uint32_t i = 0; i < FETCH_DATA; i++)
        fetch_data[i] = (uint8_t)(i * 2654435761U >> 24);
    sl_log_set_sink(keep_line, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
