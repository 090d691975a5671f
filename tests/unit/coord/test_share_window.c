// The pure parts of share groups, each against a model that goes offset by offset or counts: state batches, the window, the
// assignor.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

#include "engine/base/kerr.h"
#include "engine/base/rand.h"
#include "engine/coord/share/assign.h"
#include "engine/coord/share/window.h"

enum { OFFSETS = 400, BATCH = 8, LIMIT = 5, LOCKS = 40 };

static struct sl_rand rnd;

static int below(int n)
{
    return (int)sl_rand_below(&rnd, (uint64_t)n);
}

// Count and state of an offset as one number that orders them; 0: nothing is said.
static int progress_at(const struct share_batch *v, uint32_t n, int64_t offset)
{
    int most = 0;
    for (uint32_t i = 0; i < n; i++)
        if (v[i].first_offset <= offset && offset <= v[i].last_offset)
            most = SL_MAX(most, v[i].delivery_count * 8 + v[i].delivery_state);
    return most;
}

static void batches_merge_in_any_order(void **state)
{
    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct share_batch v[24];
        struct share_batches s = {0};
        sl_rand_seed(&rnd, seed);
        int start = below(20), cut = below(24);
        for (int i = 0; i < 24; i++) {
            int first = below(80);
            v[i] = (struct share_batch){first, first + below(12) - 1, (int8_t)(2 * below(3)),
                                        (int16_t)(1 + below(3))};
        }
        share_batches_merge(&s, v, (uint32_t)cut, 0);
        share_batches_merge(&s, v + cut, (uint32_t)(24 - cut), start);
        for (int o = 0; o < 100; o++)
            assert_int_equal(progress_at(s.v, s.n, o), o < start ? 0 : progress_at(v, 24, o));
        for (uint32_t i = 1; i < s.n; i++) {
            assert_true(s.v[i - 1].last_offset < s.v[i].first_offset);
            assert_int_not_equal(progress_at(s.v, s.n, s.v[i].first_offset - 1),
                                 progress_at(s.v, s.n, s.v[i].first_offset));
        }
        share_batches_free(&s);
    }
}

// ---- the window ------------------------------------------------------------------------------------------------------
struct model {
    struct share_window w;
    struct share_batches stored;
    struct share_range at[OFFSETS + BATCH];
    uint64_t now;
};

static void model_move(const struct model *m, struct share_range *r, int8_t to)
{
    r->state = to == SHARE_AVAILABLE && r->count >= LIMIT ? SHARE_ARCHIVED : to;
    if (r->state == SHARE_ARCHIVED && m->w.dead_letters)
        r->state = SHARE_ARCHIVING;
    r->rejected = r->state == SHARE_ARCHIVING && to == SHARE_ARCHIVED;
    r->holder = r->expires = 0;
}

// Every seventh batch of the log has nothing to deliver.
static void model_fetch(struct model *m, uint64_t holder)
{
    int wanted = 1 + below(20);
    struct share_grant g = {
        .holder = holder, .expires = m->now + 30, .left = wanted, .batch_size = 10, .strict = below(2)};
    int64_t next = share_window_next(&m->w), most = g.strict ? wanted : wanted + BATCH - 1;
    bool skipped = false;
    for (int64_t b = next / BATCH * BATCH; next >= 0 && b < SL_MIN(next + 30, (int64_t)OFFSETS); b += BATCH) {
        if (b % 7 != 3) {
            share_window_acquire(&m->w, &g, b, b + BATCH - 1);
            continue;
        }
        share_window_skip(&m->w, b, b + BATCH - 1);
        for (int k = 0; k < BATCH; k++)
            m->at[b + k].state = SHARE_ARCHIVED;
        skipped = true;
    }
    share_window_settle(&m->w);
    assert_in_range(g.taken, next >= 0 && next < OFFSETS && !skipped, most);
    for (uint32_t i = 0; i < g.got.n; i++)
        for (int64_t o = g.got.v[i].first_offset; o <= g.got.v[i].last_offset; o++) {
            struct share_range *r = &m->at[o];
            assert_int_equal(r->state, SHARE_AVAILABLE);
            *r = (struct share_range){.holder = holder,
                                      .expires = g.expires,
                                      .count = (int16_t)(r->count + 1),
                                      .state = SHARE_ACQUIRED};
            assert_int_equal(g.got.v[i].delivery_count, r->count);
            assert_true(r->count < LIMIT || (r->count == LIMIT && g.taken == 1));
            assert_true(o < m->w.start + LOCKS + BATCH);
        }
    share_batches_free(&g.got);
}

static void model_ack(struct model *m)
{
    static const int8_t leads_to[] = {0, SHARE_ACKNOWLEDGED, SHARE_AVAILABLE, SHARE_ARCHIVED};
    int8_t types[6];
    const char *why;
    int n = 1 + below(6);
    int64_t first = SL_MIN(SL_MAX(m->w.start - 2 + below(LOCKS), (int64_t)0), (int64_t)OFFSETS);
    struct share_ack a = {first, first + n - 1, types, below(2) ? 1 : n};
    uint64_t holder = m->at[first].holder && below(8) ? m->at[first].holder : 1;
    bool owns = true;
    for (int i = 0; i < n; i++) {
        types[i] = i < a.types_n ? (int8_t)(1 + below(4)) : types[0];
        owns &= m->at[first + i].holder == holder;
    }
    assert_true(share_acks_valid(&a, 1, SHARE_RENEW));
    assert_int_equal(share_window_ack(&m->w, holder, &a, 1, m->now + 30, &why) == KERR_NONE, owns);
    for (int i = 0; owns && i < n; i++)
        if (types[i] == SHARE_RENEW)
            m->at[first + i].expires = m->now + 30;
        else
            model_move(m, &m->at[first + i], leads_to[types[i]]);
}

static void model_release(struct model *m, uint64_t holder)
{
    share_window_release(&m->w, holder, m->now);
    for (int o = 0; o < OFFSETS; o++)
        if (m->at[o].holder && (m->at[o].holder == holder || m->at[o].expires <= m->now))
            model_move(m, &m->at[o], SHARE_AVAILABLE);
}

// A write that may fail; after one that did not, perhaps a restart, which forgets the deliveries under way.
static void model_store(struct model *m)
{
    struct share_batch changes[OFFSETS];
    int32_t complete, done = 0;
    uint32_t n = share_window_changes(&m->w, changes, &complete);
    for (int64_t o = m->w.start; o < OFFSETS; o++)
        done += share_is_done(m->at[o].state);
    assert_int_equal(complete, done);
    if (!below(4)) {
        share_window_unsaved(&m->w);
        return;
    }
    share_batches_merge(&m->stored, changes, n, m->w.start);
    for (int o = 0; o < OFFSETS; o++)
        m->at[o].due = m->at[o].state == SHARE_ARCHIVING;
    bool restarts = !below(8);
    if (!restarts)
        model_ack(m); // while the write is in flight
    share_window_saved(&m->w);
    if (!restarts)
        return;
    share_window_load(&m->w, m->w.start, m->stored.v, m->stored.n);
    for (int o = 0; o < OFFSETS; o++)
        if (m->at[o].holder)
            m->at[o] = (struct share_range){.count = (int16_t)(m->at[o].count - 1)};
        else
            m->at[o].rejected = m->at[o].due && m->at[o].count < LIMIT;
}

static void model_write_letters(struct model *m)
{
    struct share_range due[3];
    uint32_t n = share_window_due(&m->w, due, SL_ARRAY_LEN(due)), records = 0;
    int64_t end = m->w.start + below(LOCKS);
    for (int64_t o = 0; n && o < end && o <= due[n - 1].last; o++)
        if (m->at[o].due) {
            m->at[o] = (struct share_range){.count = m->at[o].count, .state = SHARE_ARCHIVED};
            records++;
        }
    assert_int_equal(share_window_archive(&m->w, due, n, end), records);
}

static void model_compare(const struct model *m)
{
    int64_t o = 0;
    while (share_is_done(m->at[o].state))
        o++;
    assert_int_equal(m->w.start, o);
    for (const struct share_range *r = m->w.v; o < m->w.end; r++) {
        assert_int_equal(r->first, o);
        for (; o <= r->last; o++)
            assert_true(r->state == m->at[o].state && r->count == m->at[o].count &&
                        r->holder == m->at[o].holder && r->expires == m->at[o].expires &&
                        r->due == m->at[o].due && r->rejected == m->at[o].rejected);
    }
    assert_int_equal(m->at[o].count, 0);
}

static void the_window_follows_its_model_to_the_end(void **state)
{
    static struct model m;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        sl_rand_seed(&rnd, seed);
        m = (struct model){.w = {.delivery_limit = LIMIT, .max_locks = LOCKS, .dead_letters = seed % 2}};
        for (; m.w.start < OFFSETS; m.now++) {
            int what = below(11);
            assert_true(m.now < 20000);
            if (what < 3)
                model_fetch(&m, 1 + (uint64_t)below(3));
            else if (what < 8)
                model_ack(&m);
            else if (what < 9)
                model_release(&m, (uint64_t)below(6));
            else if (what < 10)
                model_store(&m);
            else
                model_write_letters(&m);
            model_compare(&m);
        }
        share_window_free(&m.w);
        share_batches_free(&m.stored);
    }
}

// Whoever gets record 70 dies with all that it holds.
static void a_poison_record_takes_no_neighbour_along(void **state)
{
    struct share_window w = {.delivery_limit = LIMIT, .max_locks = 2000};
    const int8_t accept = SHARE_ACCEPT;
    const char *why;
    while (w.start < 200) {
        struct share_grant g = {.holder = 1, .expires = 1, .left = 500, .batch_size = 500};
        assert_true(share_window_acquire(&w, &g, 0, 199));
        share_window_settle(&w);
        struct share_ack a = {g.got.v->first_offset, g.got.v->last_offset, &accept, 1};
        if (a.first > 70 || a.last < 70)
            assert_int_equal(share_window_ack(&w, 1, &a, 1, 0, &why), KERR_NONE);
        share_window_release(&w, 1, 0);
        share_batches_free(&g.got);
    }
    assert_int_equal(w.accepted, 199);
    assert_int_equal(w.given_up, 1);
    share_window_free(&w);
}

// Every delivery is released. The sizes are Kafka's: a half, a quarter... of the 16 records that failed together.
static void redeliveries_halve_what_failed_together(void **state)
{
    static const int64_t sizes[] = {16, 16, 16, 8, 4, 1, 1, 1, 1, 4, 1, 1, 1,
                                    1,  8,  4,  1, 1, 1, 1, 4, 1, 1, 1, 1};
    struct share_window w = {.delivery_limit = 6, .max_locks = 2000};
    for (size_t i = 0; i < SL_ARRAY_LEN(sizes); i++) {
        struct share_grant g = {.holder = 1, .expires = 1, .left = 500, .batch_size = 500};
        for (int64_t first = 0; first < 16; first += 2) // the log's batches do not matter
            share_window_acquire(&w, &g, first, first + 1);
        assert_int_equal(g.taken, sizes[i]);
        share_window_release(&w, 1, 0);
        share_batches_free(&g.got);
    }
    assert_int_equal(w.given_up, 16);
    share_window_free(&w);
}

// ---- the assignor ----------------------------------------------------------------------------------------------------
enum { TOPICS = 3, PARTS_MAX = 9, MEMBERS_MAX = 24 };

static struct cg_parts some_topics(struct arena *a, int mask, int most)
{
    struct cg_parts s = {must_array(a, TOPICS * PARTS_MAX, sizeof(*s.v)), 0};
    for (int t = 0; t < TOPICS; t++) {
        struct sl_uuid id = sl_uuid_make(1, (uint64_t)t);
        for (int p = 0, n = mask >> t & 1 ? 1 + below(most) : 0; p < n; p++)
            cg_parts_push(&s, &id, p, 0);
    }
    return s;
}

static void check_assignment(const struct cg_parts *all, const struct share_assignee *v, uint32_t n,
                             bool alike)
{
    uint32_t least = UINT32_MAX, most = 0;
    for (uint32_t p = 0; p < all->n; p++) {
        uint32_t want = 0, have = 0;
        for (uint32_t i = 0; i < n; i++) {
            bool wants = cg_parts_find(&v[i].topics, &all->v[p].topic, 0);
            bool has = cg_parts_find(&v[i].gets, &all->v[p].topic, all->v[p].partition);
            assert_true(wants || !has);
            want += wants;
            have += has;
            least = SL_MIN(least, v[i].gets.n);
            most = SL_MAX(most, v[i].gets.n);
        }
        assert_int_equal(have > 0, want > 0);
        assert_true(!alike || have == (n + all->n - 1) / all->n);
    }
    assert_true(least >= 1);
    assert_true(!alike || most - least <= (n > all->n ? 2u : 1u));
}

// Members come one by one. While there are partitions enough, only the newcomer gets any that it did not have.
static void everybody_gets_a_fair_part_and_keeps_it(void **state)
{
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct share_assignee v[MEMBERS_MAX] = {0};
        struct arena a;
        bool alike = seed % 2;
        arena_init(&a, 0);
        sl_rand_seed(&rnd, seed);
        struct cg_parts all = some_topics(&a, 7, PARTS_MAX);
        for (uint32_t n = 1; n <= MEMBERS_MAX; n++) {
            v[n - 1].topics = some_topics(&a, alike ? 7 : 1 + below(7), 1);
            share_assign(&all, v, n, &a);
            check_assignment(&all, v, n, alike);
            for (uint32_t i = 0; i < n; v[i].had = v[i].gets, i++)
                assert_true(!alike || n > all.n || i == n - 1 || cg_parts_subset(&v[i].gets, &v[i].had));
        }
        for (uint32_t n = MEMBERS_MAX - 1; n > 0; n--) {
            v[below((int)n)] = v[n];
            share_assign(&all, v, n, &a);
            check_assignment(&all, v, n, alike);
            for (uint32_t i = 0; i < n; i++)
                v[i].had = v[i].gets;
        }
        arena_free(&a);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(batches_merge_in_any_order),
        cmocka_unit_test(the_window_follows_its_model_to_the_end),
        cmocka_unit_test(a_poison_record_takes_no_neighbour_along),
        cmocka_unit_test(redeliveries_halve_what_failed_together),
        cmocka_unit_test(everybody_gets_a_fair_part_and_keeps_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
