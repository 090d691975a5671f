// See counters.h.
#include "tests/sim/counters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/hash.h"
#include "engine/base/kerr.h"
#include "engine/log/format/producer_state.h"
#include "engine/batch/record.h"
#include "proto/gen/all.h"
#include "tests/sim/dial.h"
#include "tests/sim/model.h"
#include "tests/sim/people.h"
#include "tests/sim/tier/tiering.h"

enum { IDS = 3, INSTANCES = 2, TOPICS = 2, PARTS = 2, PLACES = TOPICS * PARTS };
enum { TIMEOUT_MS = 1500, PRODUCERS_MAX = 512, PIECES = 5 };
static const char *const topics[TOPICS] = {"sums", "more-sums"};

struct counter {
    char name[8], group[8];
    int64_t acked[PLACES]; // numbers below were answered as committed
    uint64_t commits, settled_at;
    bool seen_settling;
    uint64_t inits; // InitProducerId sent, by any instance
    uint32_t asked; // those under way
    uint32_t lost;  // life in which one was left without an answer: it may come late
};

struct instance {
    struct counters *cs;
    struct counter *c;
    struct link *conn;
    int8_t version; // transaction.version by whose rules it writes
    bool ready;     // has a producer id, and knows where to go on
    int64_t pid;
    int16_t epoch;
    int32_t seq[PLACES];
    int64_t at[PLACES];
    uint64_t inits, began_ns; // when this transaction began; inits 0: it may be refused
    uint32_t life;
};

struct counters {
    struct run *r;
    struct sim_process *proc;
    struct io *io;
    struct reactor_group *group;
    struct reactor *re;
    struct counter ids[IDS];
    struct instance all[IDS * INSTANCES];
    uint32_t fibers;
    bool there, stop, verified;
    uint64_t content;
};

static void nap(struct counters *c, uint64_t lo_us, uint64_t hi_us)
{
    fiber_sleep(1000 * run_skewed(c->r, lo_us, hi_us));
}

static void spawn(struct counters *c, fiber_fn fn, void *arg)
{
    c->fibers++;
    SL_ASSERT(fiber_spawn(c->re, fn, arg, 64 << 10));
}

static struct kp_str text(const char *s)
{
    return kp_str_of(s);
}

static bool connected(struct instance *me)
{
    return dial(me->cs->r, me->cs->re, BROKER_PORT, &me->conn) != NULL;
}

// Neither another instance nor its timeout can have ended the transaction.
static bool is_alone(const struct instance *me)
{
    const struct run *r = me->cs->r;
    return me->inits && me->inits == me->c->inits && me->life == r->life_no && me->c->lost != me->life &&
           sim_now_ns(r->w) - me->began_ns < TIMEOUT_MS / 2 * 1000000ull;
}

// What a client need not understand fails the run. All others make it begin anew.
static void check(const struct instance *me, const char *what, int16_t e)
{
    switch (e) {
    case KERR_UNKNOWN_SERVER_ERROR:
    case KERR_CORRUPT_MESSAGE:
    case KERR_INVALID_REQUEST:
    case KERR_UNSUPPORTED_VERSION:
    case KERR_TRANSACTION_COORDINATOR_FENCED:
    case KERR_DUPLICATE_SEQUENCE_NUMBER:
        run_fail(me->cs->r, "%s: %s failed: %s", me->c->name, what, kerr_name(e));
    case KERR_PRODUCER_FENCED:
    case KERR_INVALID_PRODUCER_EPOCH:
    case KERR_INVALID_PRODUCER_ID_MAPPING:
    case KERR_INVALID_TXN_STATE:
    case KERR_TRANSACTION_ABORTABLE:
    case KERR_OUT_OF_ORDER_SEQUENCE_NUMBER:
        if (is_alone(me))
            run_fail(me->cs->r, "%s: %s of the only producer, %lld/%d, failed: %s", me->c->name, what,
                     (long long)me->pid, me->epoch, kerr_name(e));
        return;
    default:
        return;
    }
}

// ---- reading --------------------------------------------------------------------------------------------------------------
struct reader {
    int64_t next[IDS]; // number that each id has to write next
    int64_t aborted[PRODUCERS_MAX];
    uint32_t aborted_n;
};

static bool is_aborted(struct reader *rd, int64_t pid, bool forget)
{
    for (uint32_t i = 0; i < rd->aborted_n; i++)
        if (rd->aborted[i] == pid) {
            if (forget)
                rd->aborted[i] = rd->aborted[--rd->aborted_n];
            return true;
        }
    return false;
}

static void see(struct counters *c, struct reader *rd, int32_t place, const uint8_t *batch,
                const struct batch_info *b)
{
    struct record_iter it;
    struct record rec;
    record_iter_init(&it, batch + BATCH_HEADER_SIZE, b->size - BATCH_HEADER_SIZE, b->record_count);
    while (record_iter_next(&it, &rec) == 1) {
        SL_ASSERT(rec.value.len == 12);
        uint32_t id = be32_load(rec.value.p);
        int64_t n = (int64_t)be64_load(rec.value.p + 4);
        if (n != rd->next[id])
            run_fail(
                c->r,
                "%s: at place %d a reader of committed records sees %lld, and %lld was to come (offset %lld)",
                c->ids[id].name, place, (long long)n, (long long)rd->next[id], (long long)b->base_offset);
        rd->next[id]++;
    }
}

// The consumer's part of read_committed: what lies between an aborted transaction's first offset and its marker is passed over.
static int64_t take(struct counters *c, struct reader *rd, int32_t place, int64_t from,
                    const struct kp_fetch_response_partition_data *d)
{
    const uint8_t *p = d->records.p;
    struct batch_info b;
    rd->aborted_n = 0;
    for (int32_t left = SL_MAX(d->records.n, 0); left > 0 && batch_parse(p, (size_t)left, &b) == 0;
         left -= (int32_t)b.size, p += b.size) {
        for (int32_t i = 0; i < d->aborted_transactions_n; i++) { // in any order
            struct kp_fetch_response_aborted_transaction *a = &d->aborted_transactions[i];
            if (a->first_offset > batch_info_last_offset(&b))
                continue;
            if (!is_aborted(rd, a->producer_id, false))
                rd->aborted[rd->aborted_n++] = a->producer_id;
            a->first_offset = INT64_MAX;
        }
        SL_ASSERT(rd->aborted_n < PRODUCERS_MAX);
        struct producer_marker m;
        if (batch_info_is_control(&b)) {
            if (producer_marker_parse(p, b.size, &m) == 1 && !m.commit)
                is_aborted(rd, m.producer_id, true);
        } else if (b.producer_id >= 0 && !is_aborted(rd, b.producer_id, false)) {
            see(c, rd, place, p, &b);
        }
        from = batch_info_last_offset(&b) + 1;
    }
    return from;
}

// Reads a partition to its end. False: not now.
static bool read_place(struct instance *me, int32_t place, struct reader *rd, bool *open)
{
    int64_t at = 0, end = 1;
    *rd = (struct reader){.aborted_n = 0};
    while (at < end) {
        struct kp_fetch_request req;
        struct kp_fetch_request_fetch_topic t;
        struct kp_fetch_request_fetch_partition fp;
        struct kp_fetch_response resp;
        struct ask call;
        kp_fetch_request_init(&req);
        kp_fetch_request_fetch_topic_init(&t);
        kp_fetch_request_fetch_partition_init(&fp);
        fp.partition = place % PARTS;
        fp.fetch_offset = at;
        fp.partition_max_bytes = 1 << 16;
        t.topic = text(topics[place / PARTS]);
        t.partitions = &fp;
        t.partitions_n = req.topics_n = 1;
        req.topics = &t;
        req.isolation_level = 1;
        req.max_bytes = 1 << 16;
        int rc = ask_wait(me->conn, &call, 1, 11, &req, &resp, 0);
        bool ok = !rc && resp.responses_n == 1 && !resp.responses->partitions->error_code;
        if (ok) {
            const struct kp_fetch_response_partition_data *d = resp.responses->partitions;
            at = take(me->cs, rd, place, at, d);
            end = d->last_stable_offset;
            *open = d->last_stable_offset < d->high_watermark;
        }
        ask_free(&call);
        if (!ok)
            return false;
    }
    return true;
}

// ---- requests -------------------------------------------------------------------------------------------------------------
// A producer that goes on names itself, mostly; whoever comes after another one does not.
static bool init(struct instance *me)
{
    bool claims = me->pid >= 0 && run_chance(me->cs->r, 1, 2);
    struct kp_init_producer_id_request req;
    struct kp_init_producer_id_response resp;
    struct ask call;
    kp_init_producer_id_request_init(&req);
    req.transactional_id = text(me->c->name);
    req.transaction_timeout_ms = TIMEOUT_MS;
    if (claims) {
        req.producer_id = me->pid;
        req.producer_epoch = me->epoch;
    }
    me->inits = 0;
    uint64_t mine = ++me->c->inits;
    bool alone = !me->c->asked;
    me->c->asked++;
    int rc = ask_wait(me->conn, &call, 22, 4, &req, &resp, 0);
    me->c->asked--;
    if (rc)
        me->c->lost = me->cs->r->life_no;
    bool ok = !rc && !resp.error_code;
    if (!rc)
        check(me, "InitProducerId", resp.error_code);
    if (ok) {
        me->pid = resp.producer_id;
        me->epoch = resp.producer_epoch;
        me->inits = alone && !me->c->asked ? mine : 0;
        memset(me->seq, 0, sizeof(me->seq));
    } else if (!rc && resp.error_code == KERR_PRODUCER_FENCED) {
        me->pid = -1;
    }
    ask_free(&call);
    return ok;
}

// How far the group is. False: not now, or undecided.
static bool offsets(struct instance *me, int64_t v[PLACES])
{
    int32_t parts[PARTS] = {0, 1};
    struct kp_offset_fetch_request_offset_fetch_request_topics t[TOPICS];
    struct kp_offset_fetch_request_offset_fetch_request_group g = {.group_id = text(me->c->group),
                                                                   .member_id = KP_STR_NULL,
                                                                   .member_epoch = -1,
                                                                   .topics = t,
                                                                   .topics_n = TOPICS};
    struct kp_offset_fetch_request req = {.groups = &g, .groups_n = 1, .require_stable = true};
    struct kp_offset_fetch_response resp;
    struct ask call;
    for (int k = 0; k < TOPICS; k++)
        t[k] = (struct kp_offset_fetch_request_offset_fetch_request_topics){
            .name = text(topics[k]), .partition_indexes = parts, .partition_indexes_n = PARTS};
    int64_t acked[PLACES]; // when it was asked: others may commit while the answer is under way
    memcpy(acked, me->c->acked, sizeof(acked));
    int rc = ask_wait(me->conn, &call, 9, 9, &req, &resp, 0);
    bool ok = !rc && !resp.groups->error_code;
    for (int32_t p = 0; ok && p < PLACES; p++) {
        const struct kp_offset_fetch_response_offset_fetch_response_partitions *o =
            &resp.groups->topics[p / PARTS].partitions[p % PARTS];
        ok = !o->error_code;
        v[p] = SL_MAX(o->committed_offset, (int64_t)0);
        if (ok && v[p] < acked[p])
            run_fail(me->cs->r,
                     "%s: %lld numbers at place %d were answered as committed, the group says %lld",
                     me->c->name, (long long)acked[p], p, (long long)v[p]);
    }
    ask_free(&call);
    return ok;
}

static bool add_parts(struct instance *me, uint32_t places)
{
    struct kp_add_partitions_to_txn_request req;
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic t[TOPICS];
    struct kp_add_partitions_to_txn_response resp;
    struct ask call;
    int32_t parts[PLACES], n = 0;
    kp_add_partitions_to_txn_request_init(&req);
    req.v3_and_below_transactional_id = text(me->c->name);
    req.v3_and_below_producer_id = me->pid;
    req.v3_and_below_producer_epoch = me->epoch;
    req.v3_and_below_topics = t;
    for (int k = 0; k < TOPICS; k++) {
        int32_t from = n;
        for (int32_t p = 0; p < PARTS; p++)
            if (places & (1u << (k * PARTS + p)))
                parts[n++] = p;
        if (n > from)
            t[req.v3_and_below_topics_n++] =
                (struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic){
                    .name = text(topics[k]), .partitions = parts + from, .partitions_n = n - from};
    }
    int rc = ask_wait(me->conn, &call, 24, 3, &req, &resp, 0);
    int16_t e = rc ? -1 : resp.results_by_topic_v3_and_below->results_by_partition->partition_error_code;
    ask_free(&call);
    if (!rc)
        check(me, "AddPartitionsToTxn", e);
    return !rc && !e;
}

static bool add_offsets(struct instance *me)
{
    struct kp_add_offsets_to_txn_request req = {.transactional_id = text(me->c->name),
                                                .producer_id = me->pid,
                                                .producer_epoch = me->epoch,
                                                .group_id = text(me->c->group)};
    struct kp_add_offsets_to_txn_response resp;
    struct ask call;
    int rc = ask_wait(me->conn, &call, 25, 3, &req, &resp, 0);
    int16_t e = rc ? 0 : resp.error_code;
    ask_free(&call);
    check(me, "AddOffsetsToTxn", e);
    return !rc && !e;
}

// A batch on its way. Of a place there are several at once, as clients have them.
struct piece {
    int64_t from, to;
    int32_t sequence;
    bool there;
    struct ask call;
    struct kp_produce_response resp;
    struct fiber_wait *all;
};

static void piece_done(struct ask *a)
{
    fiber_wait_done(SL_CONTAINER_OF(a, struct piece, call)->all);
}

static void piece_send(struct instance *me, int32_t place, struct piece *p)
{
    struct batch_builder b = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *bytes;
    size_t n;
    for (int64_t i = p->from; i < p->to; i++) {
        uint8_t v[12];
        be32_store(v, (uint32_t)(me->c - me->cs->ids));
        be64_store(v + 4, (uint64_t)i);
        SL_ASSERT(!batch_builder_append(&b, sim_wall_ms(me->cs->r->w), RECORD_NULL,
                                        record_bytes_make(v, sizeof(v)), NULL, 0));
    }
    o.producer_id = me->pid;
    o.producer_epoch = me->epoch;
    o.base_sequence = p->sequence;
    o.transactional = true;
    SL_ASSERT(!batch_builder_finish(&b, &o, NULL, &bytes, &n));
    struct kp_produce_request_partition_produce_data part = {.index = place % PARTS,
                                                             .records = {.p = bytes, .n = (int32_t)n}};
    struct kp_produce_request_topic_produce_data topic = {
        .name = text(topics[place / PARTS]), .partition_data = &part, .partition_data_n = 1};
    struct kp_produce_request req = {.transactional_id = text(me->c->name),
                                     .acks = -1,
                                     .timeout_ms = 30000,
                                     .topic_data = &topic,
                                     .topic_data_n = 1};
    p->call = (struct ask){.version = me->version >= 2 ? 12 : 11, .resp = &p->resp, .done = piece_done};
    fiber_wait_add(p->all, 1);
    ask_send(me->conn, &p->call, &req);
    batch_builder_destroy(&b);
}

// Sends what is not there, in order. The first error, for what comes behind it is out of order; -1: no answer.
static int16_t pieces_try(struct instance *me, int32_t place, struct piece *p, uint32_t n)
{
    struct fiber_wait all = {0};
    int16_t first = 0;
    bool sent[PIECES];
    for (uint32_t i = 0; i < n; i++) {
        sent[i] = !p[i].there;
        p[i].all = &all;
        if (sent[i])
            piece_send(me, place, &p[i]);
    }
    fiber_wait(&all);
    for (uint32_t i = 0; i < n; i++) {
        if (!sent[i])
            continue;
        int16_t e = p[i].call.err ? -1 : p[i].resp.responses->partition_responses->error_code;
        p[i].there = !e;
        first = first ? first : e;
        ask_free(&p[i].call);
    }
    return first;
}

// Numbers [from, to) of a place, in one batch or several; `patient`: again, while that helps.
static bool produce(struct instance *me, int32_t place, int64_t from, int64_t to, bool patient)
{
    struct piece p[PIECES];
    uint32_t n = 0;
    SL_ASSERT(to - from <= PIECES);
    for (int64_t i = from; i < to; i++) {
        if (!n || run_chance(me->cs->r, 1, 2))
            p[n++] = (struct piece){.from = i, .sequence = me->seq[place]};
        p[n - 1].to = i + 1;
        me->seq[place]++;
    }
    for (uint32_t tries = 0; n && tries < 20; tries++) {
        int16_t e = pieces_try(me, place, p, n);
        if (!e)
            return true;
        if (e > 0)
            check(me, "Produce", e);
        if (!patient || (e > 0 && !kerr_retriable(e)))
            return false;
        nap(me->cs, 100, 20 * 1000);
        if (!connected(me))
            return false;
    }
    return !n;
}

static bool commit_offsets(struct instance *me, const int64_t to[PLACES])
{
    struct kp_txn_offset_commit_request_txn_offset_commit_request_partition parts[PLACES];
    struct kp_txn_offset_commit_request_txn_offset_commit_request_topic t[TOPICS];
    struct kp_txn_offset_commit_request req = {.transactional_id = text(me->c->name),
                                               .group_id = text(me->c->group),
                                               .producer_id = me->pid,
                                               .producer_epoch = me->epoch,
                                               .generation_id_or_member_epoch = -1,
                                               .member_id = text(""),
                                               .group_instance_id = KP_STR_NULL,
                                               .topics = t,
                                               .topics_n = TOPICS};
    struct kp_txn_offset_commit_response resp;
    struct ask call;
    for (int32_t p = 0; p < PLACES; p++)
        parts[p] = (struct kp_txn_offset_commit_request_txn_offset_commit_request_partition){
            .partition_index = p % PARTS,
            .committed_offset = to[p],
            .committed_leader_epoch = -1,
            .committed_metadata = text("")};
    for (int k = 0; k < TOPICS; k++)
        t[k] = (struct kp_txn_offset_commit_request_txn_offset_commit_request_topic){
            .name = text(topics[k]), .partitions = &parts[k * PARTS], .partitions_n = PARTS};
    int rc = ask_wait(me->conn, &call, 28, me->version >= 2 ? 5 : 3, &req, &resp, 0);
    int16_t e = rc ? 0 : resp.topics->partitions->error_code;
    ask_free(&call);
    check(me, "TxnOffsetCommit", e);
    return !rc && !e;
}

// 1: done; 0: refused; -1: not known.
static int end(struct instance *me, bool commit)
{
    struct kp_end_txn_request req = {.transactional_id = text(me->c->name),
                                     .producer_id = me->pid,
                                     .producer_epoch = me->epoch,
                                     .committed = commit};
    struct kp_end_txn_response resp;
    struct ask call;
    int rc = ask_wait(me->conn, &call, 26, me->version >= 2 ? 5 : 4, &req, &resp, 0);
    int16_t e = rc ? 0 : resp.error_code;
    if (!rc && !e && me->version >= 2) {
        if (resp.producer_id != me->pid || resp.producer_epoch != me->epoch)
            memset(me->seq, 0, sizeof(me->seq));
        me->pid = resp.producer_id;
        me->epoch = resp.producer_epoch;
    }
    ask_free(&call);
    check(me, "EndTxn", e);
    bool again = rc || e == KERR_CONCURRENT_TRANSACTIONS || e == KERR_COORDINATOR_LOAD_IN_PROGRESS ||
                 e == KERR_NOT_COORDINATOR || e == KERR_COORDINATOR_NOT_AVAILABLE;
    return again ? -1 : !e;
}

// ---- a transaction ---------------------------------------------------------------------------------------------------------
static void committed(struct instance *me, const int64_t to[PLACES])
{
    struct counter *c = me->c;
    for (int32_t p = 0; p < PLACES; p++)
        c->acked[p] = SL_MAX(c->acked[p], to[p]);
    memcpy(me->at, to, sizeof(me->at));
    c->commits++;
    me->cs->r->sum->batches_acked++;
}

// Of the topic with write caching; 0: not set.
static uint32_t flush_ms(const struct run *r)
{
    return r->tiered || r->seed % 3 ? 0 : model_draw_flush_ms(r, 0);
}

// A batch outside of any transaction, which waits in memory in front of the next batch or marker.
static void produce_plain(struct instance *me, int32_t place)
{
    static const uint8_t zeros[10000];
    struct run *r = me->cs->r;
    struct batch_builder b = {.limit = 0};
    const struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *bytes;
    size_t n;
    SL_ASSERT(!batch_builder_append(&b, sim_wall_ms(r->w), RECORD_NULL,
                                    record_bytes_make(zeros, run_skewed(r, 1, sizeof(zeros))), NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, &o, NULL, &bytes, &n));
    struct kp_produce_request_partition_produce_data part = {.index = place % PARTS,
                                                             .records = {.p = bytes, .n = (int32_t)n}};
    struct kp_produce_request_topic_produce_data topic = {
        .name = text(topics[place / PARTS]), .partition_data = &part, .partition_data_n = 1};
    const struct kp_produce_request req = {.transactional_id = KP_STR_NULL,
                                           .acks = -1,
                                           .timeout_ms = 30000,
                                           .topic_data = &topic,
                                           .topic_data_n = 1};
    struct kp_produce_response resp;
    struct ask call;
    (void)ask_wait(me->conn, &call, 0, 11, &req, &resp, 0);
    ask_free(&call);
    batch_builder_destroy(&b);
}

// Everything but the end. False: begin anew.
static bool fill(struct instance *me, uint32_t places, const int64_t to[PLACES])
{
    struct run *r = me->cs->r;
    if (me->version < 2 && !add_parts(me, places))
        return false;
    for (int32_t p = 0; p < PLACES; p++) {
        if (!(places & (1u << p)))
            continue;
        if (!produce(me, p, me->at[p], to[p], true))
            return false;
        if (p >= PARTS && flush_ms(r) && run_chance(r, 1, 3))
            produce_plain(me, p);
        if (!r->calm && run_chance(r, 1, 60)) // too late: the broker aborts it
            nap(me->cs, 1000, 2 * TIMEOUT_MS * 1000);
    }
    return (me->version >= 2 || add_offsets(me)) && commit_offsets(me, to);
}

// A batch that its producer no longer waits for, on a connection of its own: it may come to its log before or after the
// transaction has ended there.
struct late {
    struct instance as;
    int32_t place;
};

static void late_fiber(void *arg)
{
    struct late *l = arg;
    struct counters *c = l->as.cs;
    int32_t p = l->place;
    nap(c, 1, 200);
    (void)produce(&l->as, p, l->as.at[p], l->as.at[p] + 1, false);
    dial_end(&l->as.conn);
    free(l);
    c->fibers--;
}

// Gives up on a batch, and on the transaction.
static void give_up(struct instance *me, int32_t place)
{
    struct late *l = malloc(sizeof(*l));
    SL_ASSERT(l);
    *l = (struct late){.as = *me, .place = place};
    l->as.conn = NULL;
    l->as.inits = me->inits = 0;
    if (!connected(&l->as)) {
        free(l);
        return;
    }
    spawn(me->cs, late_fiber, l);
    nap(me->cs, 1, 200);
    (void)end(me, false);
}

static void transaction(struct instance *me)
{
    struct run *r = me->cs->r;
    uint32_t places = 1 + run_below(r, (1u << PLACES) - 1);
    bool commit = !run_chance(r, 1, 4);
    int64_t to[PLACES];
    me->began_ns = sim_now_ns(r->w);
    me->life = r->life_no;
    if (me->version < 2 && run_chance(r, 1, 10)) {
        me->ready = false;
        if (add_parts(me, places))
            give_up(me, __builtin_ctz(places));
        return;
    }
    for (int32_t p = 0; p < PLACES; p++)
        to[p] = me->at[p] + (places & (1u << p) ? 1 + run_below(r, PIECES) : 0);
    me->ready = fill(me, places, to);
    if (!me->ready)
        return;
    int done = end(me, commit);
    for (uint32_t tries = 0; done < 0 && tries < 200 && run_chance(r, 19, 20) && !me->cs->stop; tries++) {
        nap(me->cs, 100, 20 * 1000);
        if (connected(me))
            done = end(me, commit);
    }
    me->ready = done > 0;
    if (done > 0 && commit)
        committed(me, to);
}

static void step(struct instance *me)
{
    struct run *r = me->cs->r;
    if (!me->ready) {
        if (run_chance(r, 1, 2))
            nap(me->cs, 1000, 300 * 1000); // the other instance may get on
        me->version = run_chance(r, 1, 2) ? 2 : 0;
        me->ready = connected(me) && init(me) && offsets(me, me->at);
        return;
    }
    transaction(me);
    if (!r->calm && run_chance(r, 1, 30)) {
        nap(me->cs, 1000, 500 * 1000);
        dial_end(&me->conn);
    }
}

static void instance_fiber(void *arg)
{
    struct instance *me = arg;
    struct counters *c = me->cs;
    uint64_t life = 0, since = 0;
    while (!c->stop) {
        if (life != c->r->life_no) {
            life = c->r->life_no;
            since = sim_now_ns(c->r->w);
        }
        nap(c, 10, 10 * 1000);
        if (c->r->tiering) // a few segments will do
            fiber_sleep(run_below(c->r, 200) * 1000000ull);
        // A life that lasts mostly waits for its disk to heal: thousands of transactions would say no more there than dozens.
        if (sim_now_ns(c->r->w) - since > 1500 * 1000000ull)
            nap(c, 50 * 1000, 500 * 1000);
        if (c->there && connected(me))
            step(me);
    }
    dial_end(&me->conn);
    c->fibers--;
}

// ---- topics ----------------------------------------------------------------------------------------------------------------
static bool find(struct instance *me, int8_t type, struct kp_str key)
{
    struct kp_find_coordinator_request req;
    struct kp_find_coordinator_response resp;
    struct ask call;
    kp_find_coordinator_request_init(&req);
    req.key_type = type;
    req.coordinator_keys = &key;
    req.coordinator_keys_n = 1;
    int rc = ask_wait(me->conn, &call, 10, 4, &req, &resp, 0);
    bool ok = !rc && !resp.coordinators->error_code;
    ask_free(&call);
    return ok;
}

static bool make(struct instance *me)
{
    struct kp_create_topics_request_creatable_topic t[TOPICS];
    struct kp_create_topics_request req = {.topics = t, .topics_n = TOPICS, .timeout_ms = 30000};
    struct kp_create_topics_response resp;
    struct kp_create_topics_request_creatable_topic_config configs[3 + TIERING_TOPIC_CONFIGS];
    char ms[16];
    struct ask call;
    int32_t n = tiering_topic_configs(me->cs->r->tiering, configs);
    if (me->cs->r->tiering)
        configs[n++] = (struct kp_create_topics_request_creatable_topic_config){
            text("internal.segment.bytes"), text("1024")};
    configs[n] =
        (struct kp_create_topics_request_creatable_topic_config){text("write.caching"), text("true")};
    snprintf(ms, sizeof(ms), "%u", flush_ms(me->cs->r));
    configs[n + 1] = (struct kp_create_topics_request_creatable_topic_config){text("flush.ms"), text(ms)};
    int32_t caching_n = flush_ms(me->cs->r) ? 2 : 1;
    for (int k = 0; k < TOPICS; k++)
        t[k] = (struct kp_create_topics_request_creatable_topic){.name = text(topics[k]),
                                                                 .num_partitions = PARTS,
                                                                 .replication_factor = -1,
                                                                 .configs = configs,
                                                                 .configs_n = n + (k > 0 ? caching_n : 0)};
    int rc = ask_wait(me->conn, &call, 19, 7, &req, &resp, 0);
    bool ok = !rc;
    for (int k = 0; ok && k < TOPICS; k++)
        ok = !resp.topics[k].error_code || resp.topics[k].error_code == KERR_TOPIC_ALREADY_EXISTS;
    ask_free(&call);
    return ok;
}

static void topics_fiber(void *arg)
{
    struct counters *c = arg;
    struct instance me = {.cs = c, .c = c->ids};
    while (!c->there && !c->stop) {
        nap(c, 1000, 20 * 1000);
        c->there = connected(&me) && make(&me) && find(&me, 0, text("g")) && find(&me, 1, text("t"));
    }
    dial_end(&me.conn);
    c->fibers--;
}

// ---- the whole ---------------------------------------------------------------------------------------------------------------
struct counters *counters_create(struct run *r)
{
    struct counters *c = calloc(1, sizeof(*c));
    SL_ASSERT(c);
    c->r = r;
    c->proc = sim_process_create(r->w, NULL);
    c->io = sim_io_create(c->proc);
    c->group = reactor_group_create(1, &c->io, 4, NULL);
    SL_ASSERT(c->group);
    c->re = reactor_group_get(c->group, 0);
    for (uint32_t i = 0; i < IDS; i++) {
        snprintf(c->ids[i].name, sizeof(c->ids[i].name), "tx%u", i);
        snprintf(c->ids[i].group, sizeof(c->ids[i].group), "txg%u", i);
    }
    for (uint32_t i = 0; i < SL_ARRAY_LEN(c->all); i++)
        c->all[i] = (struct instance){.cs = c, .c = &c->ids[i % IDS], .pid = -1};
    // In half of the seeds the epochs of every id come to their end.
    sl_canary_first_epoch = r->seed % 2 ? 0 : (int16_t)(32760 + r->seed / 2 % 8);
    sim_attach(c->proc, c->group);
    return c;
}

void counters_start(struct counters *c)
{
    spawn(c, topics_fiber, c);
    for (uint32_t i = 0; i < SL_ARRAY_LEN(c->all); i++)
        spawn(c, instance_fiber, &c->all[i]);
}

bool counters_settled(void *counters)
{
    struct counters *c = counters;
    bool all = true;
    for (uint32_t i = 0; i < IDS; i++) {
        struct counter *x = &c->ids[i];
        if (!x->seen_settling)
            x->settled_at = x->commits;
        x->seen_settling = true;
        all &= x->commits > x->settled_at;
    }
    return all;
}

void counters_stop(struct counters *c)
{
    c->stop = true;
}

bool counters_gone(void *counters)
{
    return ((struct counters *)counters)->fibers == 0;
}

// Each place: all numbers in order, and as many as the groups say.
static bool verify_all(struct counters *c, struct instance *me)
{
    int64_t said[IDS][PLACES];
    for (uint32_t i = 0; i < IDS; i++) {
        me->c = &c->ids[i];
        if (!connected(me) || !find(me, 0, text(me->c->group)) || !offsets(me, said[i]))
            return false;
    }
    c->content = 1;
    for (int32_t p = 0; p < PLACES; p++) {
        struct reader rd;
        bool open = true;
        if (!connected(me) || !read_place(me, p, &rd, &open) || open)
            return false;
        for (uint32_t i = 0; i < IDS; i++) {
            if (rd.next[i] != said[i][p])
                run_fail(c->r, "%s: %lld numbers are to be seen at place %d, the group says %lld",
                         c->ids[i].name, (long long)rd.next[i], p, (long long)said[i][p]);
            c->content = sl_hash_pair(c->content, (uint64_t)rd.next[i]);
        }
    }
    return true;
}

// Producers have gone: what they left open, the broker ends within their timeout.
static void verify_fiber(void *arg)
{
    struct counters *c = arg;
    struct instance me = {.cs = c, .c = c->ids};
    // A coordinator loads only after the reads of its log's unreadable files have been repeated: six in 3.1 s, or 207 tries.
    const uint64_t *unreadable = &sim_world_stats(c->r->w)->unreadable_reads, before = *unreadable;
    for (uint32_t tries = 0; !verify_all(c, &me); tries++) {
        if (tries > 400 + SL_MIN(*unreadable - before, UINT64_C(60)) * 207 / 6)
            run_fail(c->r, "a transaction stays open, or its offsets unstable");
        nap(c, 10 * 1000, 20 * 1000);
    }
    dial_end(&me.conn);
    c->verified = true;
    c->fibers--;
}

void counters_verify(struct counters *c)
{
    c->verified = false;
    spawn(c, verify_fiber, c);
}

bool counters_verified(void *counters)
{
    return ((struct counters *)counters)->verified;
}

uint64_t counters_content(const struct counters *c)
{
    return c->content;
}

void counters_describe(const struct counters *c, char *out, size_t cap)
{
    size_t n = 0;
    out[0] = 0;
    for (uint32_t i = 0; i < SL_ARRAY_LEN(c->all) && n < cap; i++) {
        const struct instance *x = &c->all[i];
        n += (size_t)snprintf(out + n, cap - n, " %s/%u v%d%s %lld/%d", x->c->name, i, x->version,
                              x->ready ? "" : " begins", (long long)x->pid, x->epoch);
    }
}
