// What may happen to a transactional id, against tables written down beside it: every state, request and epoch. Then random
// histories of producers that lose answers, with epochs near their end.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "engine/base/rand.h"
#include "engine/coord/txn/entry.h"

enum { PID = 10, PREVIOUS = 9, FRESH = 77, OTHER = 55 };
static const struct kp_str topic = {"t", 1};

static struct txn_meta entry(enum txn_state s, int16_t epoch)
{
    struct txn_meta m;
    txn_new(&m, PID);
    m.prev_pid = PREVIOUS;
    m.epoch = epoch;
    m.timeout_ms = 1000;
    if (s == TXN_ONGOING)
        txn_add(&m, topic, 3, 0, 100);
    m.prev_pid = PREVIOUS;
    m.state = s;
    m.updated_ms = 100;
    return m;
}

enum { OK, PF, MAP, ITS, ABORTABLE, TO_PC, TO_PA, AGAIN };
static const int16_t errors[] = {KERR_NONE,
                                 KERR_PRODUCER_FENCED,
                                 KERR_INVALID_PRODUCER_ID_MAPPING,
                                 KERR_INVALID_TXN_STATE,
                                 KERR_TRANSACTION_ABORTABLE,
                                 KERR_NONE,
                                 KERR_NONE,
                                 KERR_NONE};
static const enum txn_state states[] = {TXN_EMPTY, TXN_ONGOING, TXN_COMPLETE_COMMIT, TXN_COMPLETE_ABORT};

static void end_is(enum txn_state s, int16_t epoch, struct txn_claim c, bool commit, int8_t version, int want)
{
    struct txn_meta m = entry(s, epoch);
    struct txn_step got = txn_end(&m, &c, commit, version, FRESH, 200);
    bool turns = want == TO_PC || want == TO_PA;
    if (got.error != errors[want] || got.write != turns)
        fail_msg("%s epoch %d: EndTxn v%d pid %d epoch %d commit %d: %s, wanted %s", txn_state_name(s), epoch,
                 version, (int)c.pid, c.epoch, commit, kerr_name(got.error), kerr_name(errors[want]));
    if (!turns) {
        assert_int_equal(m.state, s);
        assert_int_equal(m.epoch, epoch);
    } else {
        assert_int_equal(m.state, want == TO_PC ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT);
        assert_int_equal(m.epoch, epoch + (version >= 2));
        assert_int_equal(m.next_pid, version >= 2 && epoch == TXN_LAST_EPOCH ? FRESH : -1);
        assert_int_equal(txn_has(&m, topic, 3), s == TXN_ONGOING);
        txn_complete(&m, 300);
        assert_int_equal(m.state, want == TO_PC ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT);
        bool turned = version >= 2 && epoch == TXN_LAST_EPOCH;
        assert_int_equal(m.pid, turned ? FRESH : PID);
        assert_int_equal(m.epoch, turned ? 0 : epoch + (version >= 2));
        assert_int_equal(m.topics_n, 0);
    }
    txn_free(&m);
}

static void ends(void **s)
{
    // Rows: EMPTY, ONGOING, COMPLETE_COMMIT, COMPLETE_ABORT; columns: abort, commit.
    static const int v1[4][2] = {{ITS, ITS}, {TO_PA, TO_PC}, {ITS, OK}, {OK, ITS}};
    static const int v2[4][2] = {{TO_PA, ITS}, {TO_PA, TO_PC}, {TO_PA, ITS}, {TO_PA, ITS}};
    static const int v2_behind[4][2] = {{PF, PF}, {PF, PF}, {ITS, OK}, {OK, ABORTABLE}};
    for (int i = 0; i < 4; i++)
        for (int commit = 0; commit < 2; commit++)
            for (int16_t epoch = 1; epoch > 0 && epoch <= TXN_LAST_EPOCH; epoch += TXN_LAST_EPOCH - 1)
                for (int16_t by = -2; by <= 1; by++) {
                    struct txn_claim c = {PID, (int16_t)(epoch + by)}, other = {OTHER, c.epoch};
                    end_is(states[i], epoch, c, commit, 0, by ? PF : v1[i][commit]);
                    end_is(states[i], epoch, c, commit, 2,
                           by == 0    ? v2[i][commit]
                           : by == -1 ? v2_behind[i][commit]
                                      : PF);
                    end_is(states[i], epoch, other, commit, 0, MAP);
                    end_is(states[i], epoch, other, commit, 2, MAP);
                }
    // The epochs were used up, and the answer with the new producer id was lost.
    struct txn_claim c = {PREVIOUS, TXN_LAST_EPOCH};
    for (int i = 0; i < 4; i++)
        for (int commit = 0; commit < 2; commit++) {
            end_is(states[i], 0, c, commit, 2, v2_behind[i][commit]);
            end_is(states[i], 5, c, commit, 2, MAP);
        }
}

static void init_is(enum txn_state s, int16_t epoch, int16_t last, struct txn_claim c, int16_t error,
                    int64_t pid, int16_t now)
{
    struct txn_meta m = entry(s, epoch);
    m.last_epoch = last;
    struct txn_step got = txn_init(&m, &c, 5000, FRESH, 200);
    if (got.error != error)
        fail_msg("%s epoch %d last %d: InitProducerId pid %d epoch %d: %s, wanted %s", txn_state_name(s),
                 epoch, last, (int)c.pid, c.epoch, kerr_name(got.error), kerr_name(error));
    assert_int_equal(got.write, !error);
    assert_int_equal(m.pid, error ? PID : pid);
    assert_int_equal(m.epoch, error ? epoch : now);
    assert_int_equal(m.state, error ? s : TXN_EMPTY);
    txn_free(&m);
}

static void inits(void **state)
{
    const struct txn_claim none = {-1, -1};
    for (int i = 0; i < 4; i++) {
        enum txn_state s = states[i];
        bool open = s == TXN_ONGOING;
        int16_t busy = open ? KERR_CONCURRENT_TRANSACTIONS : KERR_NONE;
        init_is(s, 4, -1, none, busy, PID, 5);
        init_is(s, 4, 3, (struct txn_claim){PID, 4}, busy, PID, 5);
        init_is(s, 4, 3, (struct txn_claim){PID, 3}, open ? KERR_PRODUCER_FENCED : KERR_NONE, PID,
                4); // again
        init_is(s, 4, -1, (struct txn_claim){PID, 3}, KERR_PRODUCER_FENCED, 0, 0);
        init_is(s, 4, 3, (struct txn_claim){PID, 2}, KERR_PRODUCER_FENCED, 0, 0);
        init_is(s, 4, 3, (struct txn_claim){OTHER, 4}, KERR_PRODUCER_FENCED, 0, 0);
        init_is(s, TXN_LAST_EPOCH, -1, none, busy, FRESH, 0);
        init_is(s, TXN_LAST_EPOCH, 3, (struct txn_claim){PID, TXN_LAST_EPOCH}, busy, FRESH, 0);
        init_is(s, INT16_MAX, -1, none, busy, FRESH, 0); // fenced at the end
        init_is(s, INT16_MAX, TXN_LAST_EPOCH, (struct txn_claim){PID, TXN_LAST_EPOCH},
                open ? KERR_PRODUCER_FENCED : KERR_NONE, FRESH, 0);
        init_is(s, 0, TXN_LAST_EPOCH, (struct txn_claim){PREVIOUS, TXN_LAST_EPOCH},
                open ? KERR_PRODUCER_FENCED : KERR_NONE, PID, 0);
        init_is(s, 0, TXN_LAST_EPOCH, (struct txn_claim){PREVIOUS, 7}, KERR_PRODUCER_FENCED, 0, 0);
    }
    struct txn_meta m; // a new id, whoever the producer was
    txn_new(&m, FRESH);
    assert_true(txn_init(&m, &(struct txn_claim){OTHER, 9}, 5000, 78, 200).write);
    assert_int_equal(m.epoch, 0);
    assert_int_equal(m.pid, FRESH);
}

static void parts(void **state)
{
    struct txn_meta m = entry(TXN_EMPTY, 4);
    struct txn_claim c = {PID, 4}, old = {PID, 3}, other = {OTHER, 4};
    const struct kp_str u = {"u", 1};
    assert_int_equal(txn_verify(&m, &c, topic, 1), KERR_TRANSACTION_ABORTABLE);
    assert_int_equal(txn_may_add(&m, &old), KERR_PRODUCER_FENCED);
    assert_int_equal(txn_may_add(&m, &other), KERR_INVALID_PRODUCER_ID_MAPPING);
    assert_int_equal(txn_may_add(&m, &c), KERR_NONE);
    assert_true(txn_add(&m, topic, 5, 0, 90)); // the clock went back
    assert_int_equal(m.start_ms, 100);
    assert_true(txn_add(&m, topic, 1, 0, 200));
    assert_true(txn_add(&m, u, 1, 0, 200));
    assert_false(txn_add(&m, topic, 5, 0, 200));
    assert_int_equal(m.start_ms, 100);
    assert_int_equal(txn_verify(&m, &c, topic, 1), KERR_NONE);
    assert_int_equal(txn_verify(&m, &c, topic, 2), KERR_TRANSACTION_ABORTABLE);
    assert_int_equal(txn_verify(&m, &old, topic, 1), KERR_PRODUCER_FENCED);
    assert_int_equal(txn_verify(&m, &other, topic, 1), KERR_INVALID_PRODUCER_ID_MAPPING);
    txn_fence(&m, 1, 300);
    assert_int_equal(m.epoch, 5);
    assert_int_equal(m.last_epoch, -1);
    assert_int_equal(txn_verify(&m, &c, topic, 1), KERR_CONCURRENT_TRANSACTIONS);
    txn_complete(&m, 300);
    assert_true(txn_add(&m, topic, 5, 2, 400));
    txn_fence(&m, 2, 400);
    assert_int_equal(m.epoch, 6); // raised once, too
    assert_int_equal(m.last_epoch, 5);
    txn_free(&m);
}

// A producer by version 2's rules, whose answers get lost: it asks again, and must get through, each epoch used once.
static void histories(void **state)
{
    struct sl_rand r;
    for (uint32_t seed = 1; seed <= 300; seed++) {
        struct txn_meta m = entry(TXN_EMPTY, (int16_t)(32760 + seed % 7));
        struct txn_claim c = {PID, m.epoch};
        int64_t fresh = 1000, last_pid = -1;
        int16_t last_epoch = -1;
        sl_rand_seed(&r, seed);
        for (int i = 0; i < 40; i++) {
            bool commit = sl_rand_below(&r, 2), adds = commit || sl_rand_below(&r, 4);
            assert_int_equal(txn_may_add(&m, &c), KERR_NONE);
            assert_false(c.pid == last_pid && c.epoch <= last_epoch);
            last_pid = c.pid;
            last_epoch = c.epoch;
            if (adds)
                txn_add(&m, topic, i, 2, i);
            struct txn_step s = txn_end(&m, &c, commit, 2, fresh, i);
            assert_true(!s.error && s.write);
            struct txn_claim next = {m.next_pid >= 0 ? m.next_pid : m.pid, m.next_pid >= 0 ? 0 : m.epoch};
            fresh += m.next_pid >= 0;
            txn_complete(&m, i);
            if (sl_rand_below(&r, 3) == 0) { // the answer was lost
                s = txn_end(&m, &c, commit, 2, fresh, i);
                assert_true(!s.error && !s.write);
                assert_int_equal(next.pid, m.pid);
                assert_int_equal(next.epoch, m.epoch);
            }
            c = next;
        }
        txn_free(&m);
    }
}

// Each topic is found in the same time, however many there are.
static void many_topics(void **state)
{
    enum { MANY = 30000 };
    struct txn_meta m = entry(TXN_EMPTY, 0);
    struct timespec begun, over;
    char name[16];
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &begun);
    for (int life = 0; life < 2; life++) {
        for (int i = 0; i < 2 * MANY; i++) { // all of them twice
            struct kp_str t = {name, snprintf(name, sizeof(name), "topic-%d", i % MANY)};
            assert_int_equal(txn_has(&m, t, 3), i >= MANY);
            assert_int_equal(txn_add(&m, t, 3, 0, 100), i < MANY);
        }
        assert_int_equal(m.topics_n, MANY);
        txn_clear_parts(&m);
        m.state = TXN_EMPTY;
    }
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &over);
    assert_true(over.tv_sec - begun.tv_sec < 3);
    txn_free(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ends),        cmocka_unit_test(inits),     cmocka_unit_test(parts),
        cmocka_unit_test(many_topics), cmocka_unit_test(histories),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
