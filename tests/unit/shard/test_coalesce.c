// How many responses consumers at the tail get, and how long those wait (engine/shard/watch.c); which appends wake a shard.
#include "tests/rig/shard.h"

enum { MS = 1000 * 1000, READERS = 20, APPENDS = 1000, STEP_NS = MS / 5 };

static struct {
    uint32_t responses;
    int64_t next[READERS + 1]; // by key
    uint64_t appended_at[APPENDS], longest_wait;
} seen;

// Readers that take each response at once.
static void on_message(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct broker *b = SL_CONTAINER_OF(svc, struct broker, net);
    const struct shard_fired *f = (struct shard_fired *)(uintptr_t)m->u[0];
    for (uint32_t i = 0; m->op == SHARD_FIRED && i < f->n; i++) {
        const struct shard_fired_key *k = &f->keys[i];
        const struct shard_fetch_part *p = &k->answer->parts[0];
        assert_true(k->again);
        assert_int_equal(p->fetch_offset, seen.next[k->key]);
        seen.next[k->key] = p->next_offset;
        seen.responses++;
        if (seen.appended_at[p->fetch_offset])
            seen.longest_wait =
                SL_MAX(seen.longest_wait, reactor_now(b->r) - seen.appended_at[p->fetch_offset]);
        shard_settle(reactor_send(b->r, from, SHARD_SETTLE), NULL, 0, k->key);
    }
    t_message(svc, from, m);
}

static const struct load {
    uint32_t coalesce_ns, readers, appends, bytes, step_ns;
    bool coalesced;
} LOADS[] =
    {
        {MS, READERS, APPENDS, 100, STEP_NS, true},
        {0, READERS, 100, 100, STEP_NS, false},
        {MS, 1, APPENDS, 100, STEP_NS, false},      // a low rate
        {MS, READERS, 10, 100, STEP_NS, false},     // a burst
        {MS, READERS, 100, 100, MS * 5 / 4, false}, // a high rate, but not for any one reader
        {MS, READERS, 30, WATCH_SMALL_BYTES, STEP_NS, false},
},
  *load;

// Whether a fetch that finds the last records leaves a watch behind them.
static bool fetch_goes_on(struct broker *b, bool prompt, int32_t max_bytes)
{
    struct t_call call;
    struct shard_fetch_part p = {.topic_id = b->topics[0].id,
                                 .fetch_offset = load->appends - 2,
                                 .max_bytes = max_bytes,
                                 .current_leader_epoch = -1,
                                 .last_fetched_epoch = -1};
    struct shard_fetch f = {.parts = &p,
                            .n = 1,
                            .max_bytes = 1 << 20,
                            .min_one = true,
                            .watch_key = READERS + 1,
                            .watch_bytes = 1,
                            .push = true,
                            .prompt = prompt,
                            .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_true(f.total > 0 && (!f.again || p.next_offset == load->appends));
    assert_int_equal(b->s->row->watches_n, load->readers + f.again);
    t_settle(b, f.pins, f.watch_key, 0);
    return f.again;
}

static void run_load(struct broker *b)
{
    struct log_config c = t_log_config();
    c.write_caching = true; // so that the disk does not group the records
    assert_int_equal(t_open(b, 0, "tail", T_PARTS, &c), 0);
    fiber_sleep(T_SECOND);
    for (uint64_t key = 1; key <= load->readers; key++)
        t_watch(b, 0, T_PARTS, (int64_t[T_PARTS]){0}, key, false);
    for (uint32_t i = 0; i < load->appends; i++) {
        fiber_sleep(load->step_ns);
        assert_int_equal(
            t_produce(b, 0, 0, &(struct t_spec){.records = 1, .value = load->bytes, .timestamp = 1}, NULL),
            0);
        seen.appended_at[i] = reactor_now(b->r);
    }
    if (load->coalesced) {
        assert_true(fetch_goes_on(b, true, 1 << 20));
        assert_false(fetch_goes_on(b, false, 1 << 20));
        assert_false(fetch_goes_on(b, true, 1));
    }
    fiber_sleep(T_SECOND / 100);
    assert_false(fetch_goes_on(b, true, 1 << 20));
    for (uint64_t key = 1; key <= load->readers; key++)
        assert_int_equal(seen.next[key], load->appends);
    uint32_t all = load->readers * load->appends;
    assert_int_equal(metric_get(reactor_metrics(b->r), METRIC_FETCHES_COALESCED) > 0, load->coalesced);
    assert_in_range(seen.responses, load->coalesced ? all / 6 : all, load->coalesced ? all / 3 : all);
    assert_true(!load->coalesced || seen.longest_wait <= MS + STEP_NS);
}

static void only_frequent_small_responses_wait(void **state)
{
    static struct broker b;
    for (load = LOADS; load < LOADS + SL_ARRAY_LEN(LOADS); load++) {
        memset(&seen, 0, sizeof(seen));
        t_sim(&b, 1);
        b.cfg.max_watches = 2 * READERS;
        b.cfg.coalesce_ns = load->coalesce_ns;
        t_boot_ok(&b);
        b.net.on_msg = on_message;
        t_run(&b, run_load);
        assert_int_equal(t_stop(&b), 0);
        t_down(&b);
    }
}

// What the shard allows while the write of one append is in flight.
static uint64_t nap_during_write(struct broker *b, int topic, uint32_t bytes)
{
    struct t_append x;
    uint32_t n;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = bytes, .timestamp = 1}, &n);
    fiber_sleep(T_SECOND);
    assert_int_equal(acks_nap_ns(b->s), 0);
    t_append_start(b, &x, topic, 0, batch, n, 1, -1);
    while (!b->s->inflight_n || !journal_busy_for(b->s->journal))
        fiber_yield();
    uint64_t ns = acks_nap_ns(b->s);
    assert_int_equal(t_append_end(b, &x), 0);
    return ns;
}

static void run_appends(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "synced", 1, &c), 0);
    c.write_caching = true;
    assert_int_equal(t_open(b, 1, "cached", 1, &c), 0);
    assert_int_equal(nap_during_write(b, 0, 16000), 0);
    assert_int_equal(nap_during_write(b, 1, 100), 0);
    assert_in_range(nap_during_write(b, 0, 100), 1, MS);
}

static void naps_only_where_appends_wait_anyway(struct broker *b)
{
    b->cfg.coalesce_ns = MS;
    t_boot_ok(b);
    t_run(b, run_appends);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(naps_only_where_appends_wait_anyway, 2)

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_frequent_small_responses_wait),
                                       T_SIM_ENTRY(naps_only_where_appends_wait_anyway)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
