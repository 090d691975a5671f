// Producers that share a thin link, beside local ones.
#include "tests/rig/net.h"

enum { REMOTE_MAX = 80, STEP_MS = 50, STEPS_PER_S = 1000 / STEP_MS, LOCAL_BATCH = 50000 };

struct remote {
    struct client *client;
    uint8_t *frame;
    size_t size, sent;
};

struct site {
    struct rig g;
    struct remote remotes[REMOTE_MAX];
    uint32_t count, batch, bytes_per_s;
    uint32_t spread; // a batch is smaller by up to so many bytes
    bool own_links;  // each has its share of the rate, and cannot use another's
};

static void connect_remotes(struct site *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        s->remotes[i].client = client_up(&s->g);
}

// The link is divided among the connections whose sockets take more.
static void step(struct site *s)
{
    uint32_t open = 0;
    for (uint32_t i = 0; i < s->count; i++)
        open += s->own_links || list_empty(&s->remotes[i].client->sends);
    for (struct remote *r = s->remotes; open && r < s->remotes + s->count; r++) {
        if (!list_empty(&r->client->sends))
            continue;
        if (r->sent == r->size) {
            free(r->frame);
            uint32_t less = s->spread ? (uint32_t)sl_rand_below(sim_rand(s->g.w), s->spread) : 0;
            r->frame = client_batch(r->client, -1, 0, s->batch - less, &r->size);
            r->sent = 0;
        }
        size_t n = SL_MIN(r->size - r->sent, (size_t)s->bytes_per_s / STEPS_PER_S / open);
        client_send(r->client, r->frame + r->sent, n);
        r->sent += n;
    }
    sim_run(s->g.w, STEP_MS * MSEC, NULL, NULL);
}

static void pass(struct site *s, uint32_t seconds)
{
    for (uint32_t i = 0; i < seconds * STEPS_PER_S; i++)
        step(s);
}

static void is_served(struct client *c, uint32_t batch)
{
    client_produce(c, -1, 1, batch);
    assert_true(client_wait(c, c->sent, 50 * MSEC));
}

static void is_served_at_once(struct client *c)
{
    is_served(c, LOCAL_BATCH);
}

static uint64_t seeds(uint64_t usual)
{
    const char *asked = getenv("SLUICE_SEEDS");
    return asked ? strtoull(asked, NULL, 10) : usual;
}

static uint32_t closed(const struct site *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->count; i++)
        count += s->remotes[i].client->ended;
    return count;
}

static uint32_t fewest_responses(const struct site *s)
{
    uint32_t least = UINT32_MAX;
    for (uint32_t i = 0; i < s->count; i++)
        least = SL_MIN(least, s->remotes[i].client->frames);
    return least;
}

static void site_down(struct site *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        free(s->remotes[i].frame);
    rig_down(&s->g);
}

// The link carries one batch of every producer in 8 s. Small socket buffers hold a part of one, large ones several.
static void local_producers_do_not_wait(void **state)
{
    for (uint64_t seed = 1; seed <= seeds(2); seed++) {
        struct site s = {0};
        rig_up(&s.g,
               &(struct rig_opts){.seed = seed, .pool = 4U << 20, .sock_buffer = seed % 2 ? 65536 : 2 << 20});
        s.count = (uint32_t)sl_rand_range(sim_rand(s.g.w), 40, REMOTE_MAX);
        s.batch = (uint32_t)sl_rand_range(sim_rand(s.g.w), 140000, 500000);
        s.bytes_per_s = s.count * s.batch / 8;
        struct client *local = client_up(&s.g);
        is_served_at_once(local);
        connect_remotes(&s);
        for (uint32_t i = 1; i <= 32 * STEPS_PER_S; i++) {
            step(&s);
            if (i % 5 == 0)
                is_served_at_once(local);
            if (i > 16 * STEPS_PER_S && i % STEPS_PER_S == 0) // by now the slow ones are known
                is_served_at_once(client_up(&s.g));
        }
        assert_int_equal(closed(&s), 0);
        assert_in_range(fewest_responses(&s), 1, 4);
        site_down(&s);
    }
}

// A request takes 20 s, so one that waits for another's memory misses a client's timeout. The first plan is that of 1 GiB.
static void slow_senders_do_not_wait_beside_free_memory(void **state)
{
    static const struct {
        uint64_t own, shared;
        uint32_t count;
    } PLANS[] = {{16U << 20, 32U << 20, 52}, {32U << 20, 0, 44}};
    for (size_t i = 0; i < SL_ARRAY_LEN(PLANS); i++) {
        struct site s = {.count = PLANS[i].count, .batch = 900000, .own_links = true};
        s.bytes_per_s = s.count * s.batch / 20;
        rig_up(&s.g, &(struct rig_opts){
                         .seed = 1, .pool = PLANS[i].own, .shared = PLANS[i].shared, .sock_buffer = 65536});
        connect_remotes(&s);
        pass(&s, 18);
        for (uint32_t k = 0; k < REACTORS; k++)
            is_served(client_up(&s.g), s.batch);
        pass(&s, 3);
        assert_int_equal(fewest_responses(&s), 1);
        site_down(&s);
    }
}

// The slow ones ask for far more than there is, in buffers of several sizes. Each thread has a local producer.
static void slow_senders_leave_shared_memory_for_every_thread(void **state)
{
    for (uint64_t seed = 1; seed <= seeds(1); seed++) {
        struct site s = {.count = REMOTE_MAX, .batch = 1000000, .spread = 700000, .bytes_per_s = 4000000};
        struct client *locals[REACTORS];
        rig_up(&s.g,
               &(struct rig_opts){.seed = seed, .pool = 8U << 20, .shared = 16U << 20, .sock_buffer = 65536});
        for (uint32_t k = 0; k < REACTORS; k++)
            locals[k] = client_up(&s.g);
        connect_remotes(&s);
        for (uint32_t i = 0; i < 30 * STEPS_PER_S; i++) {
            for (uint32_t k = 0; k < REACTORS && i % 15 == 0; k++)
                is_served(locals[k], 600000);
            step(&s);
        }
        for (uint32_t k = 0; k < REACTORS; k++) // by now the slow ones are known
            is_served(client_up(&s.g), 600000);
        assert_true(s.g.shared.lent >= s.g.shared.limit / 4);
        assert_int_equal(closed(&s), 0);
        site_down(&s);
    }
}

// Its first request stops halfway for a second.
static void a_local_producer_recovers_from_a_pause(void **state)
{
    struct site s = {.count = 40, .batch = 200000, .bytes_per_s = 2000000};
    rig_up(&s.g, &(struct rig_opts){.seed = 1, .pool = 4U << 20, .sock_buffer = 65536});
    connect_remotes(&s);
    pass(&s, 8);
    struct client *local = client_up(&s.g);
    size_t n;
    uint8_t *frame = client_batch(local, -1, 1, LOCAL_BATCH, &n);
    client_send(local, frame, n / 2);
    pass(&s, 1);
    client_send(local, frame + n / 2, n - n / 2);
    free(frame);
    for (int i = 0; i < 10 * STEPS_PER_S; i++) {
        if (i > 8 * STEPS_PER_S)
            is_served_at_once(local);
        else if (local->frames == local->sent)
            client_produce(local, -1, 1, LOCAL_BATCH);
        step(&s);
    }
    site_down(&s);
}

// A request takes over a minute, while others of the same kind wait.
static void progress_keeps_a_connection_open(void **state)
{
    struct site s = {.count = 16, .batch = 900000, .bytes_per_s = 100000};
    rig_up(&s.g, &(struct rig_opts){.seed = 1, .pool = 4U << 20, .sock_buffer = 65536});
    connect_remotes(&s);
    pass(&s, 200);
    assert_int_equal(closed(&s), 0);
    assert_in_range(fewest_responses(&s), 1, 2);
    site_down(&s);
}

static void a_trickle_is_no_progress(void **state)
{
    struct site s = {.count = 16, .batch = 900000, .bytes_per_s = 1600000};
    rig_up(&s.g, &(struct rig_opts){.seed = 1, .pool = 4U << 20, .sock_buffer = 65536});
    connect_remotes(&s);
    pass(&s, 3);
    s.bytes_per_s = 1000;
    pass(&s, 15);
    assert_in_range(closed(&s), 1, s.count - 1);
    site_down(&s);
}

// The producers were fast until now, so they get the whole pool.
static void spare_memory_absorbs_a_link_that_turns_slow(void **state)
{
    struct site s = {.count = 40, .batch = 250000, .bytes_per_s = 1000000};
    rig_up(&s.g, &(struct rig_opts){.seed = 1, .pool = 4U << 20});
    s.g.budget.spare.limit = 16U << 20;
    connect_remotes(&s);
    for (uint32_t i = 0; i < s.count; i++) {
        client_produce(s.remotes[i].client, -1, 0, s.batch);
        assert_true(client_wait(s.remotes[i].client, 1, SEC));
    }
    for (int i = 0; i < 25; i++) {
        pass(&s, 1);
        is_served_at_once(client_up(&s.g));
    }
    assert_int_equal(fewest_responses(&s), 3);
    assert_true(s.g.budget.spare.lent > 0);
    site_down(&s);
    assert_int_equal(s.g.budget.spare.lent, 0);
}

static void spare_memory_is_no_queue_for_slow_disks(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 1, .pool = 4U << 20});
    g.budget.spare.limit = 16U << 20;
    g.delay_min = g.delay_max = SEC;
    for (uint32_t i = 0; i < 120; i++)
        client_produce(i < 40 ? client_up(&g) : g.clients[i % 40], -1, 0, 250000);
    for (int i = 0; i < 100; i++) {
        sim_run(g.w, 100 * MSEC, NULL, NULL);
        assert_int_equal(g.budget.spare.lent, 0);
    }
    assert_int_equal(g.appends, 120);
    rig_down(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(local_producers_do_not_wait),
        cmocka_unit_test(slow_senders_do_not_wait_beside_free_memory),
        cmocka_unit_test(slow_senders_leave_shared_memory_for_every_thread),
        cmocka_unit_test(a_local_producer_recovers_from_a_pause),
        cmocka_unit_test(progress_keeps_a_connection_open),
        cmocka_unit_test(a_trickle_is_no_progress),
        cmocka_unit_test(spare_memory_absorbs_a_link_that_turns_slow),
        cmocka_unit_test(spare_memory_is_no_queue_for_slow_disks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
