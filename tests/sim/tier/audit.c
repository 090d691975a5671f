// A reader that jumps about in the logs, and compares all that it gets with what is known; see tiering.h.
#include "tests/sim/tier/tiering_private.h"

#include <inttypes.h>

#include "engine/io/fiber.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

typedef struct kp_fetch_response_partition_data fetched;

enum { EARLIEST = -2, MAX_TIMESTAMP = -3, EARLIEST_LOCAL = -4, LATEST_TIERED = -5 };
enum { WAIT_MS = 100, TRIES = 200, ABORTED_MAX = 256 };

struct reading {
    struct caller *c;
    struct ledger *l;
    int32_t node;
    int64_t offset;
    bool committed;
    uint32_t max_bytes;
    int16_t error;       // of the last request
    int64_t local_start; // of that node, at least, while it responded
};

// False: the node has no such replica.
static bool look_at(const struct reading *x, struct replica_view *out)
{
    ledgers_look(x->c->t);
    const struct replica_view *v = ledger_replica(x->l, x->node);
    *out = v ? *v : (struct replica_view){0};
    return v && !x->l->deleted;
}

// ---- fetches ----------------------------------------------------------------------------------------------------------------
// The consumer's part of read_committed: the producers that are within an aborted transaction.
struct aborted {
    int64_t ids[ABORTED_MAX];
    uint32_t n;
};

static uint32_t place_of(const struct aborted *a, int64_t producer_id)
{
    uint32_t i = 0;
    while (i < a->n && a->ids[i] != producer_id)
        i++;
    return i;
}

static void judge(struct reading *x, struct aborted *a, const fetched *in, const struct batch_info *b,
                  struct entry *e)
{
    for (int32_t i = 0; i < in->aborted_transactions_n; i++) {
        struct kp_fetch_response_aborted_transaction *txn = &in->aborted_transactions[i];
        if (txn->first_offset > batch_info_last_offset(b))
            continue;
        SL_ASSERT(a->n < ABORTED_MAX);
        if (place_of(a, txn->producer_id) == a->n)
            a->ids[a->n++] = txn->producer_id;
        txn->first_offset = INT64_MAX;
    }
    uint32_t i = place_of(a, b->producer_id);
    enum verdict verdict = i < a->n ? VERDICT_HIDDEN : VERDICT_SHOWN;
    if (e->kind == KIND_ABORT && i < a->n)
        a->ids[i] = a->ids[--a->n];
    if (e->kind != KIND_TRANSACTIONAL)
        return;
    if (e->verdict && e->verdict != verdict)
        LEDGER_FAIL(x->l, "offset %" PRId64 " is both committed and aborted, the latest by node %d",
                    b->base_offset, x->node);
    e->verdict = (uint8_t)verdict;
}

static void take_records(struct reading *x, const fetched *in)
{
    struct aborted aborted = {0};
    struct batch_info b;
    int64_t limit = x->committed ? in->last_stable_offset : in->high_watermark;
    for (int32_t at = 0;
         at < in->records.n && !batch_parse(in->records.p + at, (size_t)(in->records.n - at), &b);
         at += (int32_t)b.size) {
        if (!batch_info_holds(&b, x->offset) || b.base_offset >= limit)
            LEDGER_FAIL(x->l, "node %d serves the batch at %" PRId64 " for offset %" PRId64, x->node,
                        b.base_offset, x->offset);
        // Only what comes from the store has been verified.
        bool local = batch_info_last_offset(&b) >= x->local_start;
        bool rotten = local && x->l->rot.host && !batch_crc_ok(in->records.p + at);
        struct entry *e = rotten ? NULL : ledger_note(x->l, in->records.p + at, &b);
        if (rotten && batch_info_is_control(&b))
            x->error = KERR_CORRUPT_MESSAGE;
        if (e && x->committed && !x->error && !(local && x->l->misleads & 1u << x->node))
            judge(x, &aborted, in, &b, e);
        x->offset = batch_info_last_offset(&b) + 1;
        x->c->t->r->sum->batches_read++;
    }
}

// False: no response came.
static bool fetch(struct reading *x)
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic topic = {
        .topic_id = x->l->id, .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request request;
    struct kp_fetch_response m;
    struct replica_view was, is;
    bool there = look_at(x, &was);
    kp_fetch_request_init(&request);
    kp_fetch_request_fetch_partition_init(&part);
    part.partition = x->l->partition;
    part.fetch_offset = x->offset;
    part.partition_max_bytes = (int32_t)x->max_bytes;
    request.topics = &topic;
    request.topics_n = request.min_bytes = 1;
    request.max_wait_ms = (int32_t)run_below(x->c->t->r, WAIT_MS);
    request.isolation_level = x->committed;
    x->error = KERR_NETWORK_EXCEPTION;
    if (!caller_ask(x->c, x->node, KEY_FETCH, 15, &request, &m))
        return false;
    const fetched *in = m.responses[0].partitions;
    there &= look_at(x, &is);
    x->error = in->error_code;
    x->local_start = SL_MIN(was.ends.local_start, is.ends.local_start);
    if (x->error == KERR_OFFSET_OUT_OF_RANGE && there && !x->l->unstable && x->offset >= x->l->log_start &&
        x->offset <= SL_MIN(was.ends.high_watermark, is.ends.high_watermark))
        LEDGER_FAIL(x->l, "node %d says that offset %" PRId64 " is out of range", x->node, x->offset);
    if (!x->error && !x->l->deleted)
        take_records(x, in);
    return true;
}

// ---- offsets ----------------------------------------------------------------------------------------------------------------
typedef struct kp_list_offsets_response_list_offsets_partition_response listed;

// No record of [log start, upto) is from `ms` or later.
static void check_older(const struct reading *x, int64_t upto, int64_t ms, const listed *in)
{
    for (int64_t offset = x->l->log_start; offset < upto; offset++) {
        const struct entry *e = ledger_at(x->l, offset);
        if (e->kind > KIND_REST && e->newest_ms >= ms)
            LEDGER_FAIL(x->l, "node %d finds offset %" PRId64 " for the time %" PRId64 ", not %" PRId64,
                        x->node, in->offset, ms, offset);
    }
}

// As without tiering, the newest record is not found while it is above the high watermark, or once it is deleted.
static void check_newest(const struct reading *x, const struct log_ends *was, const listed *in)
{
    if (ledger_replica(x->l, x->node)->ends.appended_end != was->high_watermark)
        return;
    for (int64_t offset = 0; offset < x->l->log_start; offset++)
        if (!ledger_at(x->l, offset)->kind || ledger_at(x->l, offset)->newest_ms > in->timestamp)
            return;
    check_older(x, was->high_watermark, in->timestamp + 1, in);
}

// `was` and `deleted`, the offset that DeleteRecords had acknowledged, are from before the request.
static void check_listed(const struct reading *x, int64_t which, const struct log_ends *was, int64_t deleted,
                         const listed *in)
{
    const struct ledger *l = x->l;
    const struct entry *e = ledger_at(l, in->offset);
    if (which == EARLIEST &&
        (in->offset > l->log_start || (in->offset < deleted && (in->offset || !l->lost_file))))
        LEDGER_FAIL(l, "node %d says that the log starts at %" PRId64, x->node, in->offset);
    if (which == EARLIEST_LOCAL && !l->unstable && in->offset < was->local_start)
        LEDGER_FAIL(l, "node %d says that its disk has offset %" PRId64, x->node, in->offset);
    if (which == LATEST_TIERED && in->offset >= l->last_stable)
        LEDGER_FAIL(l, "node %d says that offset %" PRId64 " is tiered", x->node, in->offset);
    if (which == MAX_TIMESTAMP)
        check_newest(x, was, in);
    if (which < 0)
        return;
    check_older(x, in->offset < 0 ? was->high_watermark : in->offset, which, in);
    if (in->offset >= 0 && !l->unstable &&
        (in->offset < was->log_start || in->timestamp < which || (e->kind && e->newest_ms < in->timestamp)))
        LEDGER_FAIL(l, "node %d finds offset %" PRId64 " with the time %" PRId64 " for %" PRId64, x->node,
                    in->offset, in->timestamp, which);
}

// False: it has failed.
static bool list_offset(struct reading *x, int64_t which)
{
    struct kp_list_offsets_request_list_offsets_partition part = {
        .partition_index = x->l->partition, .current_leader_epoch = -1, .timestamp = which};
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = kp_str_of(x->l->topic), .partitions = &part, .partitions_n = 1};
    struct kp_list_offsets_request request = {
        .replica_id = -1, .topics = &topic, .topics_n = 1, .timeout_ms = 5 * WAIT_MS};
    struct kp_list_offsets_response m;
    int64_t deleted = x->l->acknowledged;
    struct replica_view was, is;
    x->error = KERR_NETWORK_EXCEPTION;
    if (!look_at(x, &was) || !caller_ask(x->c, x->node, KEY_LIST_OFFSETS, 10, &request, &m))
        return false;
    x->error = m.topics[0].partitions[0].error_code;
    if (!x->error && look_at(x, &is))
        check_listed(x, which, &was.ends, deleted, m.topics[0].partitions);
    return !x->error;
}

static int64_t any_offset(const struct ledger *l, int64_t from, int64_t upto)
{
    return from + run_below(l->t->r, (uint32_t)SL_MAX(upto - from, (int64_t)1));
}

static int64_t any_time(const struct ledger *l)
{
    return ledger_at(l, any_offset(l, l->log_start, l->high_watermark))->newest_ms + run_below(l->t->r, 2);
}

// ---- while the story goes on ------------------------------------------------------------------------------------------------
static void read_somewhere(struct reading *x)
{
    struct run *r = x->c->t->r;
    struct ledger *l = x->l;
    uint32_t what = run_below(r, 8);
    if (what < 2) {
        (void)list_offset(x, what ? any_time(l) : EARLIEST - (int64_t)run_below(r, 4));
        return;
    }
    x->offset = any_offset(l, SL_MAX(l->log_start - 2, (int64_t)0), l->high_watermark);
    if (what < 4) // what it has not seen yet, before that leaves the disk
        for (x->offset = l->log_start; ledger_at(l, x->offset)->kind;)
            x->offset++;
    if (what >= 6 && l->t->placed)
        x->node = 1 + (int32_t)run_below(r, TIERING_NODES);
    for (uint32_t n = 1 + run_below(r, 4); n && ledger_replica(l, x->node) && x->offset < l->high_watermark;
         n--)
        if (!fetch(x) || x->error)
            return;
}

// A fetch of remote records gets its response, and one of local records gets them.
static void probe(struct caller *c, struct ledger *l)
{
    struct reading x = {.c = c, .l = l, .node = l->leader, .offset = l->log_start, .max_bytes = 1};
    struct replica_view v;
    for (uint32_t tries = 0; look_at(&x, &v) && v.ends.log_start < v.ends.local_start && !fetch(&x); tries++)
        if (tries == 3)
            LEDGER_FAIL(l, "a fetch from node %d waits for the frozen store", x.node);
    for (uint32_t tries = 0; look_at(&x, &v) && v.leads && v.ends.local_start < v.ends.high_watermark;
         tries++) {
        x.offset = v.ends.high_watermark - 1;
        if (fetch(&x) && x.offset >= v.ends.high_watermark)
            return;
        if (tries == TRIES / 4)
            LEDGER_FAIL(l, "node %d serves no local records while the store is frozen", x.node);
        fiber_sleep(20 * MS);
    }
}

// ---- all of a partition -----------------------------------------------------------------------------------------------------
static void count_failure(const struct reading *x, uint32_t *failures)
{
    if (++*failures > TRIES)
        LEDGER_FAIL(x->l, "node %d does not serve offset %" PRId64 " or its time: %s", x->node, x->offset,
                    kerr_name(x->error));
    fiber_sleep(*failures * MS / 2);
}

static void read_all(struct reading *x)
{
    struct replica_view v;
    uint32_t failures = 0;
    x->offset = 0;
    while (!look_at(x, &v) || SL_MAX(x->offset, v.ends.log_start) <
                                  (x->committed ? v.ends.last_stable : v.ends.high_watermark)) {
        int64_t from = x->offset = SL_MAX(x->offset, v.ends.log_start);
        if (fetch(x) && x->offset > from)
            failures = 0;
        else
            count_failure(x, &failures);
    }
}

void audit_partition(struct caller *c, struct ledger *l, int32_t node)
{
    struct reading x = {.c = c, .l = l, .node = node, .committed = true, .max_bytes = 1 << 20};
    uint32_t failures = 0;
    read_all(&x);
    const int64_t questions[] = {EARLIEST, MAX_TIMESTAMP, any_time(l), any_time(l)};
    for (size_t i = 0; i < SL_ARRAY_LEN(questions); i++)
        for (x.node = l->leader; !list_offset(&x, questions[i]); x.node = l->leader)
            count_failure(&x, &failures);
}

int16_t audit_offset(struct caller *c, struct ledger *l, int32_t node, int64_t offset)
{
    struct reading x = {.c = c, .l = l, .node = node, .offset = offset, .max_bytes = 1};
    (void)list_offset(&x, ledger_at(l, offset)->newest_ms);
    (void)fetch(&x);
    return x.error;
}

static void audit_all(struct caller *c)
{
    struct tiering *t = c->t;
    for (; !t->steered || !ledgers_at_rest(t); fiber_sleep(20 * MS))
        for (struct ledger *l = t->ledgers; l && t->steered; l = l->next)
            steer_trim_to_doubted_mark(c, l);
    for (struct ledger *l = t->ledgers; l; l = l->next) {
        int32_t node = 1 + (int32_t)run_below(t->r, TIERING_NODES);
        if (!l->deleted)
            audit_partition(c, l, ledger_replica(l, node) ? node : l->leader);
    }
    ledgers_check_again(t);
}

void audit_work(void *tiering)
{
    struct tiering *t = tiering;
    struct run *r = t->r;
    struct caller c;
    caller_init(&c, t);
    while (!t->finishing) {
        struct reading x = {.c = &c, .l = ledger_pick(t), .committed = run_chance(r, 1, 2)};
        if (t->frozen && !t->probed) {
            for (struct ledger *l = t->ledgers; l; l = l->next)
                probe(&c, l);
            t->probed = true;
        } else if (x.l && !t->frozen) {
            x.node = x.l->leader;
            x.max_bytes = (uint32_t)run_skewed(r, 1, 1 << 16);
            read_somewhere(&x);
        }
        fiber_sleep(run_below(r, t->placed ? 200 : 60) * MS);
    }
    audit_all(&c);
    caller_end(&c);
    t->finished = true;
}
