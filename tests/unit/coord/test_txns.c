// The transactional ids of a partition, driven by hand: what is held and for how long, timeouts, expiry, a load at any point.
// Markers are played: they are there when the test says so.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/log.h"
#include "engine/base/rand.h"
#include "engine/coord/txn/txns.h"
#include "proto/gen/all.h"

typedef struct kp_add_partitions_to_txn_request_add_partitions_to_txn_transaction add_request;
typedef struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic add_topic;

enum { ASKS = 512, LOG = 2048 };
enum { INIT = 22, ADD = 24, END = 26, DESCRIBE = 65 };

struct question {
    struct coord_req q;
    struct kp_init_producer_id_request init;
    struct kp_end_txn_request end;
    add_request add;
    add_topic topic;
    int32_t part;
};
struct rec {
    uint8_t key[64], value[512];
    int32_t key_n, value_n;
};
struct rig {
    struct txns_env env;
    struct coord_topics topics;
    struct config *cfg;
    struct coord_ctx x;
    struct txns *ts;
    int64_t ms; // both clocks
    struct rec log[LOG];
    uint32_t log_n, asks_n, finishes;
    struct question asks[ASKS];
    struct txn_entry *marking;
    int16_t version;
    const char *id; // of what is asked for
};
static struct rig *now;

static int16_t feature(struct reactor *r, const char *name)
{
    return now->version;
}
static void finish(struct txns_env *env, struct txn_entry *e)
{
    now->marking = e;
    e->work->finish = (struct txn_finish *)e;
    now->finishes++;
}
static void finish_drop(struct txn_finish *f)
{
    now->marking = NULL;
}

static void begin(struct rig *t)
{
    coord_ctx_begin(&t->x, (uint64_t)t->ms * 1000000, t->ms);
}
static void end(struct rig *t)
{
    for (uint32_t i = 0; i < t->x.sink.n; i++) {
        const struct coord_record *r = &t->x.sink.v[i];
        struct rec *k = &t->log[t->log_n++];
        assert_true(t->log_n < LOG && r->key.n <= 64 && r->value.n <= 512);
        *k = (struct rec){.key_n = r->key.n, .value_n = r->value.n};
        memcpy(k->key, r->key.p, (size_t)r->key.n);
        if (r->value.n > 0)
            memcpy(k->value, r->value.p, (size_t)r->value.n);
    }
    coord_emit_undo(&t->x);
    while (list_pop_front(&t->x.answered))
        ;
}

static void load(struct rig *t)
{
    coord_ctx_init(&t->x, 4096);
    begin(t);
    t->ts = txns_ops.create(NULL, &t->x, &t->env);
    for (uint32_t i = 0; i < t->log_n; i++) {
        struct coord_record r = {.key = {t->log[i].key, t->log[i].key_n},
                                 .value = {t->log[i].value, t->log[i].value_n}};
        assert_int_equal(txns_ops.replay(t->ts, &r), 0);
    }
    txns_ops.loaded(t->ts);
    end(t);
}
static void unload(struct rig *t)
{
    begin(t);
    txns_ops.let_go(t->ts, KERR_NOT_COORDINATOR);
    end(t);
    txns_ops.destroy(t->ts);
    assert_true(heap_empty(&t->x.timers));
    coord_ctx_destroy(&t->x);
}
static struct rig *rig_up(int16_t version)
{
    struct rig *t = now = calloc(1, sizeof(*t));
    char err[256];
    t->cfg = config_new();
    config_set(t->cfg, "node.id", "1", CFG_FROM_FILE, err, sizeof(err));
    config_set(t->cfg, "log.dirs", "/data", CFG_FROM_FILE, err, sizeof(err));
    config_set(t->cfg, "listeners", "PLAINTEXT://127.0.0.1:9092", CFG_FROM_FILE, err, sizeof(err));
    assert_int_equal(config_finish(t->cfg, err, sizeof(err)), 0);
    t->version = version;
    t->id = "id";
    t->topics.feature = feature;
    t->env =
        (struct txns_env){.topics = &t->topics, .cfg = t->cfg, .finish = finish, .finish_drop = finish_drop};
    t->ms = 1700000000000;
    load(t);
    return t;
}
static void rig_down(struct rig *t)
{
    unload(t);
    for (uint32_t i = 0; i < t->asks_n; i++) {
        assert_true(t->asks[i].q.answered);
        arena_free(&t->asks[i].q.arena);
    }
    config_free(t->cfg);
    free(t);
}
static void pass(struct rig *t, int64_t ms)
{
    int64_t until = t->ms + ms;
    for (uint64_t at; (at = coord_timer_next(&t->x)) <= (uint64_t)until * 1000000;) {
        t->ms = SL_MAX(t->ms, (int64_t)(at / 1000000));
        begin(t);
        struct coord_timer *due = coord_timer_due(&t->x);
        due->fire(due, t->ts);
        end(t);
    }
    t->ms = until;
}
// Every partition has its marker.
static void marked(struct rig *t)
{
    struct txn_entry *e = t->marking;
    assert_non_null(e);
    t->marking = NULL;
    begin(t);
    txns_finished(t->ts, e);
    end(t);
    pass(t, 0);
}

static struct coord_req *ask(struct rig *t, int16_t api, int64_t pid, int16_t epoch, int what)
{
    struct question *a = &t->asks[t->asks_n++];
    assert_true(t->asks_n < ASKS);
    kp_init_producer_id_request_init(&a->init);
    a->init.transaction_timeout_ms = 5000;
    a->init.producer_id = a->end.producer_id = a->add.producer_id = pid;
    a->init.producer_epoch = a->end.producer_epoch = a->add.producer_epoch = epoch;
    a->end.committed = what;
    a->part = what & 0xff;
    a->add.verify_only = what >> 8;
    a->add.topics = &a->topic;
    a->add.topics_n = 1;
    a->topic = (add_topic){.name = KP_STR_LIT("t"), .partitions = &a->part, .partitions_n = 1};
    a->q = (struct coord_req){.api = api,
                              .group = kp_str_of(t->id),
                              .may_wait = true,
                              .txn_version = (int8_t)t->version,
                              .fresh_pid = 100 + t->asks_n,
                              .in = api == INIT  ? (const void *)&a->init
                                    : api == END ? (const void *)&a->end
                                                 : (const void *)&a->add};
    list_init(&a->q.node);
    arena_init(&a->q.arena, 0);
    begin(t);
    txns_ops.request(t->ts, &a->q);
    end(t);
    return &a->q;
}
static void answered(const struct coord_req *q, int16_t error)
{
    assert_true(q->answered);
    assert_int_equal(q->error, error);
}
static struct txn_claim inited(const struct coord_req *q)
{
    answered(q, 0);
    const struct kp_init_producer_id_response *r = q->out;
    return (struct txn_claim){r->producer_id, r->producer_epoch};
}
static enum txn_state state(struct rig *t)
{
    return t->ts->table->m.state;
}
enum { VERIFY = 1 << 8 };

// ---- tests ---------------------------------------------------------------------------------------------------------------
static void held_until_marked(void **s)
{
    struct rig *t = rig_up(0);
    struct txn_claim c = inited(ask(t, INIT, -1, -1, 0));
    struct coord_req *a = ask(t, ADD, c.pid, c.epoch, 1);
    answered(a, 0);
    answered(ask(t, ADD, c.pid, c.epoch, 1 | VERIFY), 0);
    answered(ask(t, END, c.pid, c.epoch, 1), 0);
    assert_int_equal(state(t), TXN_PREPARE_COMMIT);
    answered(ask(t, ADD, c.pid, c.epoch, 1 | VERIFY), KERR_CONCURRENT_TRANSACTIONS); // never held
    struct coord_req *again = ask(t, END, c.pid, c.epoch, 1), *next = ask(t, ADD, c.pid, c.epoch, 2);
    struct coord_req *left = ask(t, ADD, c.pid, c.epoch, 3);
    left->left = true;
    assert_false(again->answered || next->answered || left->answered);
    marked(t);
    answered(again, 0);
    answered(next, 0);
    answered(left, KERR_CONCURRENT_TRANSACTIONS);
    assert_int_equal(state(t), TXN_ONGOING);
    assert_true(next->ticket > a->ticket);
    assert_int_equal(t->ts->table->m.topics->n, 1);
    // A second is enough for a partition, ten for the end.
    answered(ask(t, END, c.pid, c.epoch, 0), 0);
    again = ask(t, END, c.pid, c.epoch, 0);
    next = ask(t, ADD, c.pid, c.epoch, 2);
    pass(t, 990);
    assert_false(next->answered);
    pass(t, 20);
    answered(next, KERR_CONCURRENT_TRANSACTIONS);
    assert_false(again->answered);
    pass(t, 9000);
    answered(again, KERR_CONCURRENT_TRANSACTIONS);
    marked(t);
    rig_down(t);
}

static void another_instance(void **s)
{
    struct rig *t = rig_up(0);
    struct txn_claim c = inited(ask(t, INIT, -1, -1, 0));
    answered(ask(t, ADD, c.pid, c.epoch, 1), 0);
    struct coord_req *b = ask(t, INIT, -1, -1, 0), *d = ask(t, INIT, -1, -1, 0); // d is the newer one
    assert_int_equal(state(t), TXN_PREPARE_ABORT);
    answered(b, KERR_CONCURRENT_TRANSACTIONS);
    assert_false(d->answered);
    marked(t);
    struct txn_claim n = inited(d);
    assert_int_equal(n.pid, c.pid);
    assert_int_equal(n.epoch, c.epoch + 2); // one was given to nobody: it fenced
    answered(ask(t, ADD, c.pid, c.epoch, 1), KERR_PRODUCER_FENCED);
    answered(ask(t, END, c.pid, c.epoch, 1), KERR_PRODUCER_FENCED);
    // Its own producer, after an error, goes on.
    answered(ask(t, ADD, n.pid, n.epoch, 1), 0);
    b = ask(t, INIT, n.pid, n.epoch, 0);
    marked(t);
    assert_int_equal(inited(b).epoch, n.epoch + 1);
    rig_down(t);
}

static void out_of_time(void **s)
{
    struct rig *t = rig_up(0);
    struct txn_claim c = inited(ask(t, INIT, -1, -1, 0));
    answered(ask(t, ADD, c.pid, c.epoch, 1), 0);
    pass(t, 3000);
    unload(t);
    t->ms -= 100000; // the clock goes back: the timeout holds from the load on
    load(t);
    assert_int_equal(state(t), TXN_ONGOING);
    answered(ask(t, ADD, c.pid, c.epoch, 1 | VERIFY), 0);
    pass(t, 4900);
    assert_int_equal(state(t), TXN_ONGOING);
    pass(t, 200);
    assert_int_equal(state(t), TXN_PREPARE_ABORT);
    marked(t);
    answered(ask(t, END, c.pid, c.epoch, 1), KERR_PRODUCER_FENCED);
    // Nothing for a week: the id goes.
    pass(t, 7ll * 24 * 3600 * 1000 + 100001);
    assert_null(t->ts->table);
    answered(ask(t, ADD, c.pid, c.epoch, 1), KERR_INVALID_PRODUCER_ID_MAPPING);
    unload(t);
    load(t);
    assert_null(t->ts->table);
    rig_down(t);
}

static void loaded_undecided(void **s)
{
    for (int16_t version = 0; version <= 2; version++) {
        struct rig *t = rig_up(version);
        struct txn_claim c = inited(ask(t, INIT, -1, -1, 0));
        answered(ask(t, ADD, c.pid, c.epoch, 1), 0);
        answered(ask(t, ADD, c.pid, c.epoch, 7), 0);
        answered(ask(t, END, c.pid, c.epoch, 1), 0);
        struct txn_meta was = t->ts->table->m;
        unload(t);
        t->finishes = 0;
        load(t);
        const struct txn_meta *m = &t->ts->table->m;
        assert_int_equal(t->finishes, 1); // all markers again
        assert_int_equal(m->state, TXN_PREPARE_COMMIT);
        assert_int_equal(m->pid, was.pid);
        assert_int_equal(m->epoch, was.epoch);
        assert_int_equal(m->version, version ? was.version : 0);
        assert_true(txn_has(m, KP_STR_LIT("t"), 1) && txn_has(m, KP_STR_LIT("t"), 7));
        marked(t);
        unload(t);
        t->finishes = 0;
        load(t);
        assert_int_equal(t->finishes, 0);
        assert_int_equal(state(t), TXN_COMPLETE_COMMIT);
        rig_down(t);
    }
}

// The answer names a producer id that the entry gets only when the markers are there: requests with it wait for that.
static void the_last_epoch(void **s)
{
    struct rig *t = rig_up(2);
    struct txn_claim c = inited(ask(t, INIT, -1, -1, 0));
    t->ts->table->m.epoch = c.epoch = TXN_LAST_EPOCH;
    answered(ask(t, ADD, c.pid, c.epoch, 1), 0);
    struct coord_req *e = ask(t, END, c.pid, c.epoch, 1);
    answered(e, 0);
    const struct kp_end_txn_response *r = e->out;
    assert_int_not_equal(r->producer_id, c.pid);
    assert_int_equal(r->producer_epoch, 0);
    unload(t);
    load(t);
    struct coord_req *a = ask(t, ADD, r->producer_id, 0, 1), *b = ask(t, END, r->producer_id, 0, 0);
    struct coord_req *again = ask(t, END, c.pid, c.epoch, 1);
    assert_false(a->answered || b->answered || again->answered);
    marked(t);
    answered(a, 0);
    answered(b, 0);
    marked(t);
    answered(again, KERR_INVALID_PRODUCER_ID_MAPPING); // the next transaction has ended since
    rig_down(t);
}

// KAFKA-20090. No request has brought a producer id when the timeout comes.
static void a_timeout_at_the_last_epoch(void **s)
{
    struct rig *t = rig_up(2);
    struct txn_claim c = inited(ask(t, INIT, -1, -1, 0));
    t->ts->table->m.epoch = c.epoch = TXN_LAST_EPOCH;
    answered(ask(t, ADD, c.pid, c.epoch, 1), 0);
    pass(t, 5001);
    marked(t);
    answered(ask(t, END, c.pid, c.epoch, 1), KERR_TRANSACTION_ABORTABLE);
    const struct kp_end_txn_response *r = ask(t, END, c.pid, c.epoch, 0)->out;
    assert_int_not_equal(r->producer_id, c.pid);
    assert_int_equal(r->producer_epoch, 0);
    unload(t);
    load(t);
    const struct kp_end_txn_response *again = ask(t, END, c.pid, c.epoch, 0)->out;
    assert_int_equal(again->producer_id, r->producer_id);
    answered(ask(t, ADD, r->producer_id, 0, 1), 0);
    answered(ask(t, END, r->producer_id, 0, 1), 0);
    marked(t);
    answered(ask(t, END, r->producer_id, 0, 1), 0); // the commit's retry
    rig_down(t);
}

// A record that is larger than a batch should be, by its id or by what it listed before the limit fell, is written all the same.
static void large_records(void **s)
{
    struct rig *t = rig_up(0);
    static char id[8000];
    memset(id, 'i', sizeof(id));
    struct question *a = &t->asks[t->asks_n++];
    kp_init_producer_id_request_init(&a->init);
    a->init.transaction_timeout_ms = 5000;
    a->init.producer_id = a->init.producer_epoch = -1;
    a->q = (struct coord_req){.api = INIT, .group = {id, sizeof(id)}, .fresh_pid = 7, .in = &a->init};
    list_init(&a->q.node);
    arena_init(&a->q.arena, 0);
    begin(t);
    txns_ops.request(t->ts, &a->q);
    assert_int_equal(t->x.sink.n, 1);
    assert_true(t->x.sink.split); // as the runtime asks
    assert_int_equal(inited(&a->q).pid, 7);
    t->x.sink.n = 0;
    end(t);
    rig_down(t);
}

static struct coord_req *ask_new(struct rig *t, const char *id)
{
    t->id = id;
    return ask(t, INIT, -1, -1, 0);
}

// What ids take is bounded: those that are there go on, and new ones come when others have expired.
static void too_many_ids(void **s)
{
    struct rig *t = rig_up(0);
    t->env.memory_max = t->env.memory + 1;
    struct txn_claim c = inited(ask_new(t, "a"));
    answered(ask_new(t, "b"), KERR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(inited(ask_new(t, "a")).epoch, c.epoch + 1);
    pass(t, 7ll * 24 * 3600 * 1000 + 1);
    assert_int_equal(t->env.memory, 0);
    (void)inited(ask_new(t, "b"));
    rig_down(t);
}

// Against a model: a new id takes the place of one that has been idle for an hour, or is refused. It is the longest idle of
// those that were initialized once: in the others a producer was fenced.
enum { MODEL_IDS = 12, MODEL_ROOM = 6, HOUR_MS = 3600 * 1000 };
struct model_id {
    char name[4];
    bool there, open;
    int64_t used_ms;
    struct txn_claim claim;
};

static bool model_admits(struct model_id *ids, int64_t ms)
{
    struct model_id *oldest = NULL;
    uint32_t n = 0;
    for (struct model_id *m = ids; m < ids + MODEL_IDS; m++) {
        n += m->there;
        if (m->there && !m->open && !m->claim.epoch && ms - m->used_ms >= HOUR_MS &&
            (!oldest || m->used_ms < oldest->used_ms))
            oldest = m;
    }
    if (n >= MODEL_ROOM && oldest)
        oldest->there = false;
    return n < MODEL_ROOM || oldest;
}

static void model_step(struct rig *t, struct model_id *ids, struct model_id *m, bool opens)
{
    t->id = m->name;
    if (m->open) {
        answered(ask(t, END, m->claim.pid, m->claim.epoch, 1), 0);
        marked(t);
        m->open = false;
    } else if (!m->there && !model_admits(ids, t->ms)) {
        answered(ask(t, INIT, -1, -1, 0), KERR_COORDINATOR_NOT_AVAILABLE);
    } else {
        m->claim = inited(ask(t, INIT, -1, -1, 0));
        m->there = true;
        m->open = opens;
        txns_find(t->ts, kp_str_of(m->name))->m.timeout_ms = TXN_NO_TIMEOUT;
        if (opens)
            answered(ask(t, ADD, m->claim.pid, m->claim.epoch, 1), 0);
    }
    m->used_ms = t->ms;
}

static void the_longest_idle_id_makes_room(void **s)
{
    uint64_t evicted = 0, refused = 0;
    sl_log_set_level(SL_ERROR);
    for (uint32_t seed = 1; seed <= 30; seed++) {
        struct rig *t = rig_up(0);
        struct model_id ids[MODEL_IDS] = {0};
        struct sl_rand r;
        sl_rand_seed(&r, seed);
        for (int i = 0; i < MODEL_IDS; i++)
            ids[i].name[0] = (char)('a' + i);
        t->env.memory_max = MODEL_ROOM * txns_cost(KP_STR_LIT("a"));
        for (int step = 0; step < 200; step++) {
            pass(t, 1 + (int64_t)sl_rand_below(&r, HOUR_MS / 3));
            if (!sl_rand_below(&r, 20)) {
                unload(t);
                load(t);
            }
            struct model_id *chosen = &ids[sl_rand_below(&r, MODEL_IDS)];
            model_step(t, ids, chosen, !sl_rand_below(&r, 3));
            for (const struct model_id *m = ids; m < ids + MODEL_IDS; m++)
                assert_int_equal(txns_find(t->ts, kp_str_of(m->name)) != NULL, m->there);
        }
        evicted += t->env.evicted;
        refused += t->env.refused;
        rig_down(t);
    }
    assert_true(evicted > 100 && refused > 100);
}

// Ids as Flink takes them pass through a full table for hours, also over a load.
static void a_fenced_producer_stays_fenced_while_ids_are_evicted(void **s)
{
    for (int16_t version = 0; version <= 2; version += 2) {
        struct rig *t = rig_up(version);
        char names[MODEL_IDS][2] = {0};
        t->env.memory_max = 3 * txns_cost(KP_STR_LIT("a"));
        struct txn_claim fenced = inited(ask_new(t, "z")), successor = inited(ask_new(t, "z"));
        for (int i = 0; i < MODEL_IDS; i++) {
            names[i][0] = (char)('a' + i);
            pass(t, HOUR_MS);
            struct txn_claim c = inited(ask_new(t, names[i]));
            answered(ask(t, ADD, c.pid, c.epoch, 1), 0);
            answered(ask(t, END, c.pid, c.epoch, 1), 0);
            marked(t);
            if (i == MODEL_IDS / 2) {
                unload(t);
                load(t);
            }
        }
        assert_int_equal(t->env.evicted, MODEL_IDS - 2);
        t->id = "z";
        answered(ask(t, INIT, fenced.pid, fenced.epoch, 0), KERR_PRODUCER_FENCED);
        assert_int_equal(inited(ask(t, INIT, successor.pid, successor.epoch, 0)).pid, successor.pid);
        t->id = names[0]; // evicted: its producer recovers
        assert_int_equal(inited(ask(t, INIT, 7, version ? 1 : 0, 0)).epoch, 0);
        rig_down(t);
    }
}

// Each id has had several epochs, so the epoch does not show whether it has fenced a producer.
static void only_ids_that_have_fenced_nobody_are_evicted(void **s)
{
    for (int loads = 0; loads <= 1; loads++) {
        struct rig *t = rig_up(2);
        char names[MODEL_IDS][2] = {0};
        t->env.memory_max = 3 * txns_cost(KP_STR_LIT("a"));
        struct txn_claim fenced = inited(ask_new(t, "z"));
        (void)inited(ask_new(t, "z"));
        for (int i = 0; i < MODEL_IDS; i++) {
            names[i][0] = (char)('a' + i);
            pass(t, HOUR_MS);
            struct txn_claim c = inited(ask_new(t, names[i]));
            for (int k = 0; k < 3; k++)
                c = inited(
                    ask(t, INIT, c.pid, c.epoch, 0)); // raises the epoch, as the end of a transaction does
            if (loads) {
                unload(t);
                load(t);
            }
        }
        assert_int_equal(t->env.evicted, MODEL_IDS - 2);
        t->id = "z";
        answered(ask(t, INIT, fenced.pid, fenced.epoch, 0), KERR_PRODUCER_FENCED);
        rig_down(t);
    }
}

static void a_lowered_limit_evicts_only_ids_that_were_used_once(void **s)
{
    struct rig *t = rig_up(0);
    t->env.memory_max = 100 * txns_cost(KP_STR_LIT("a"));
    t->env.memory_lowered = 2 * txns_cost(KP_STR_LIT("a"));
    for (const char *const *id = (const char *const[]){"z", "z", "a", NULL}; *id; id++)
        (void)inited(ask_new(t, *id));
    pass(t, HOUR_MS);
    (void)inited(ask_new(t, "b"));
    answered(ask_new(t, "c"), KERR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(t->env.evicted, 1);
    assert_int_equal(inited(ask_new(t, "z")).epoch, 2);
    rig_down(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(held_until_marked),
        cmocka_unit_test(another_instance),
        cmocka_unit_test(out_of_time),
        cmocka_unit_test(loaded_undecided),
        cmocka_unit_test(the_last_epoch),
        cmocka_unit_test(large_records),
        cmocka_unit_test(too_many_ids),
        cmocka_unit_test(only_ids_that_have_fenced_nobody_are_evicted),
        cmocka_unit_test(a_lowered_limit_evicts_only_ids_that_were_used_once),
        cmocka_unit_test(a_timeout_at_the_last_epoch),
        cmocka_unit_test(the_longest_idle_id_makes_room),
        cmocka_unit_test(a_fenced_producer_stays_fenced_while_ids_are_evicted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
