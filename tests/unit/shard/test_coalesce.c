// How many responses consumers at the tail get, and how long those wait (engine/shard/fetch.c); which appends wake a shard.
#include "tests/rig/shard.h"

enum { MS = 1000 * 1000, READERS = 20, APPENDS = 1000, STEP_NS = MS / 5 };

static struct {
    uint32_t responses, delays, notices, readers;
    int64_t next[READERS + 2];              // by key
    struct shard_fetch pushed[READERS + 2]; // the same; without a total: nothing was
    uint64_t appended_at[APPENDS], longest_wait;
    struct fiber_cond changed;
    struct broker *b;
} seen;

static void take(uint64_t key, const struct shard_fetch *f)
{
    uint64_t appended_at = seen.appended_at[seen.next[key]];
    assert_int_equal(f->parts[0].fetch_offset, seen.next[key]);
    seen.next[key] = f->parts[0].high_watermark;
    seen.responses++;
    seen.delays += f->not_before != 0;
    assert_true(!f->not_before || (int64_t)f->advance == seen.next[key] - f->parts[0].fetch_offset);
    if (appended_at)
        seen.longest_wait = SL_MAX(seen.longest_wait, reactor_now(seen.b->r) - appended_at);
}

static void on_message(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    const struct shard_fired *f = (struct shard_fired *)(uintptr_t)m->u[0];
    for (uint32_t i = 0; m->op == SHARD_FIRED && i < f->n; i++) {
        seen.notices += !f->keys[i].push && f->keys[i].ends_delay;
        if (!f->keys[i].push)
            continue;
        assert_int_equal(f->keys[i].ends_delay, !f->keys[i].push->not_before);
        take(f->keys[i].key, f->keys[i].push);
        seen.pushed[f->keys[i].key] = *f->keys[i].push;
        fiber_cond_broadcast(&seen.changed);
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
        {MS, READERS, 30, FETCH_SMALL_BYTES, STEP_NS, false},
},
  *load;

// One request and its response. Returns when the next one may begin.
static uint64_t fetch(uint64_t key, int32_t max_bytes)
{
    struct broker *b = seen.b;
    struct t_call call;
    struct shard_fetch_part p = {.topic_id = b->topics[0].id,
                                 .fetch_offset = seen.next[key],
                                 .max_bytes = max_bytes,
                                 .current_leader_epoch = -1,
                                 .last_fetched_epoch = -1};
    struct shard_fetch f = {.parts = &p,
                            .n = 1,
                            .max_bytes = 1 << 20,
                            .min_one = true,
                            .watch_key = key,
                            .watch_bytes = 1,
                            .push = true,
                            .owner = &call};
    seen.pushed[key].total = 0;
    t_ask(b, SHARD_FETCH, &f, &call);
    if (f.watched) {
        FIBER_AWAIT(&seen.changed, UINT64_MAX, seen.pushed[key].total);
        return seen.pushed[key].not_before;
    }
    if (max_bytes > 1)
        take(key, &f);
    shard_settle(reactor_send(b->r, 0, SHARD_SETTLE), f.pins, 0);
    return f.not_before;
}

// It comes back as soon as the net service would let it.
static void reader(void *arg)
{
    uint64_t key = ++seen.readers;
    while (seen.next[key] < load->appends) {
        uint64_t not_before = fetch(key, 1 << 20), now = reactor_now(seen.b->r);
        if (not_before > now)
            fiber_sleep(not_before - now);
    }
}

static void produce(struct broker *b, uint32_t bytes)
{
    assert_int_equal(t_produce(b, 0, 0, &(struct t_spec){.records = 1, .value = bytes, .timestamp = 1}, NULL),
                     0);
}

// It reads the last record again and again, until it is delayed. The other readers have ended by then.
static void much_ends_a_delay(struct broker *b)
{
    fiber_sleep(T_SECOND / 100);
    uint32_t responses = seen.responses, notices = seen.notices;
    seen.appended_at[APPENDS - 1] = 0;
    for (uint64_t key = 1; key <= READERS; key++)
        t_settle(b, NULL, key);
    do
        seen.next[READERS + 1] = APPENDS - 1;
    while (!fetch(READERS + 1, 1 << 20));
    produce(b, 100);
    fiber_sleep(STEP_NS);
    assert_int_equal(seen.notices, notices);
    produce(b, FETCH_SMALL_BYTES);
    fiber_sleep(STEP_NS);
    assert_int_equal(seen.notices, notices + 1);
    seen.responses = responses;
}

static void run_load(struct broker *b)
{
    struct log_config c = t_log_config();
    t_set_caching(&c, true); // so that the disk does not group the records
    assert_int_equal(t_open(b, 0, "tail", T_PARTS, &c), 0);
    fiber_sleep(T_SECOND);
    for (uint32_t i = 0; i < load->readers; i++)
        assert_non_null(fiber_spawn(b->r, reader, NULL, 256 << 10));
    for (uint32_t i = 0; i < load->appends; i++) {
        fiber_sleep(load->step_ns);
        produce(b, load->bytes);
        seen.appended_at[i] = reactor_now(b->r);
    }
    assert_int_equal(fetch(READERS + 1, 1), 0); // with a backlog
    if (load->coalesced)
        much_ends_a_delay(b);
    fiber_sleep(T_SECOND / 100);
    for (uint64_t key = 1; key <= load->readers; key++)
        assert_int_equal(seen.next[key], load->appends);
    uint32_t all = load->readers * load->appends;
    assert_true(!load->coalesced || seen.delays);
    assert_true(load->coalesced || seen.longest_wait < STEP_NS);
    assert_in_range(seen.responses, load->coalesced ? all / 6 : all, load->coalesced ? all / 3 : all);
    assert_true(!load->coalesced || seen.longest_wait <= MS + STEP_NS);
}

static void only_frequent_small_responses_wait(void **state)
{
    static struct broker b;
    for (load = LOADS; load < LOADS + SL_ARRAY_LEN(LOADS); load++) {
        memset(&seen, 0, sizeof(seen));
        fiber_cond_init(&seen.changed);
        seen.b = &b;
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
    t_set_caching(&c, true);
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
