// Produce on a shard: validation, sequence checks, room, the append itself, and the way to its answer (acks.c).
//
// Appends of one partition keep their order: while its head waits for room (a roll, space, memory, the journal) or is
// validated in slices, later ones are held behind it. Other partitions go on, in lanes by size (engine/batch/lane.h).
//
//   arrive ── validate_header ── walk ── convert ── room? ── sequence check ── log_append ── waiting ── durable ── answer
//                                 │ long    │ long   │ no
//                                 └───── held ───────┘
//
// `convert` is there for compression.type: the batch in the topic's codec (engine/batch/convert.h), in memory of the shard's
// until it is appended, or refused. A network thread may have done the first three steps already (prevalidated.h).
#include "engine/shard/shard_private.h"

#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/batch/filler.h"
#include "engine/io/expiry_clock.h"
#include "engine/io/shortage.h"
#include "engine/log/old_end.h"
#include "engine/shard/produce/expired_private.h"
#include "engine/shard/produce/prevalidated.h"
#include "engine/shard/produce/producer_limit.h"
#include "engine/shard/produce/sequence_gaps.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Bytes of record walk that one turn does without cutting it into slices, and bytes of a slice.
enum { WALK_INLINE = 2 << 20, WALK_SLICE = 256 << 10 };
// The same of a conversion.
enum { CONVERT_INLINE = 16 << 10, CONVERT_SLICE = 64 << 10 };
// Bytes of converted batches that may wait for room before a lane begins no other. The large lane counts all of them. The others
// leave out the batches above CONVERTED_LARGE, which only the large lane can make.
enum { CONVERTED_MAX = 24 << 20, CONVERTED_SMALL_MAX = 8 << 20, CONVERTED_LARGE = 2 * LANE_MEDIUM_MAX };

static bool lane_has_memory(const struct slice *l)
{
    const struct shard *s = l->s;
    return l == &s->lanes[LANE_LARGE] ? s->converted_bytes < CONVERTED_MAX
                                      : s->converted_bytes - s->converted_large < CONVERTED_SMALL_MAX;
}

static void lane_wake(struct slice *l)
{
    if (!list_empty(&l->queue))
        ready_push(l->s->r, &l->work);
}

static void converted_add(struct shard *s, uint32_t bytes)
{
    s->converted_bytes += bytes;
    s->converted_large += bytes > CONVERTED_LARGE ? bytes : 0;
}

static void converted_subtract(struct shard *s, uint32_t bytes)
{
    s->converted_bytes -= bytes;
    s->converted_large -= bytes > CONVERTED_LARGE ? bytes : 0;
    for (struct slice *l = s->lanes; l < s->lanes + LANE_COUNT; l++)
        lane_wake(l); // it may have waited for that memory
}

static void converted_drop(struct shard *s, struct shard_append_part *ap)
{
    if (!ap->converted)
        return;
    converted_subtract(s, ap->converted_bytes);
    free(ap->converted);
    ap->converted = NULL;
}

// Of a transaction: its records, or its marker. Whatever write.caching says, what follows counts on them.
static bool is_transactional(const struct shard_append_part *ap)
{
    return batch_attributes(ap->records) & BATCH_ATTR_TRANSACTIONAL;
}

bool append_is_marker(const struct shard_append_part *ap)
{
    return ap->req->internal && ap->bytes >= BATCH_HEADER_SIZE &&
           (batch_attributes(ap->records) & BATCH_ATTR_CONTROL) && batch_producer_id(ap->records) >= 0;
}

static bool is_copy(const struct shard_append_part *ap)
{
    return ap->at && ap->at->mirror;
}

// What is appended.
static uint8_t *batch_of(const struct shard_append_part *ap)
{
    if (ap->prevalidated && ap->prevalidated->recompressed)
        return ap->prevalidated->recompressed;
    return ap->converted ? ap->converted : ap->records;
}

static void explain_storage_error(struct shard *s, struct shard_append_part *ap)
{
    SL_STATIC_ASSERT(sizeof(ap->error_text) >= REFUSED_CAUSE_MAX, "it holds the cause");
    struct part *p = shard_find(s, &ap->topic_id, ap->partition);
    if (p && !ap->error_text[0])
        refused_writes_note_storage(p, !ap->refused, ap->error_text);
}

static void append_part_done(struct shard *s, struct shard_append_part *ap, int16_t error)
{
    struct shard_append *a = ap->req;
    converted_drop(s, ap);
    if (ap->checked) // free(NULL) takes jemalloc's slow path
        free(ap->checked);
    ap->checked = NULL;
    ap->error = error;
    if (error) {
        ap->base_offset = -1;
        ap->log_append_time = -1;
        if (error == KERR_KAFKA_STORAGE_ERROR)
            explain_storage_error(s, ap);
    }
    __atomic_store_n(&ap->stored, true, __ATOMIC_RELEASE);
    SL_ASSERT(a->pending > 0);
    a->pending--;
}

static void append_reply_if_done(struct shard *s, struct shard_append *a)
{
    if (a->pending)
        return;
    shard_reply(s, a->from, SHARD_APPEND, a);
}

// What the log says of a batch's producer or transaction: others are not concerned.
static bool of_producer(int16_t error)
{
    return error == KERR_INVALID_PRODUCER_EPOCH || error == KERR_INVALID_TXN_STATE ||
           error == KERR_TRANSACTION_COORDINATOR_FENCED || error == KERR_COORDINATOR_NOT_AVAILABLE;
}

// Upstream's failedProduceRequests leaves out what it calls known exceptions.
static void count_refused(struct shard *s, const struct shard_append_part *ap, int16_t error)
{
    struct part *p = shard_find(s, &ap->topic_id, ap->partition);
    if (!p || error == KERR_OFFSET_OUT_OF_RANGE) // a conflict is no failure
        return;
    p->use.appends++;
    p->use.bytes_rejected += error == KERR_MESSAGE_TOO_LARGE ? (uint64_t)ap->bytes : 0;
    p->use.appends_failed +=
        error != KERR_MESSAGE_TOO_LARGE && error != KERR_CORRUPT_MESSAGE && error != KERR_KAFKA_STORAGE_ERROR;
}

void append_finish(struct shard *s, struct shard_append_part *ap, int16_t error, const char *why)
{
    struct shard_append *a = ap->req;
    if (error && !of_producer(error))
        a->broken = error;
    if (error)
        count_refused(s, ap, error);
    if (error && why)
        snprintf(ap->error_text, sizeof(ap->error_text), "%s", why);
    ap->refused = error != 0;
    append_part_done(s, ap, error);
    append_reply_if_done(s, a);
}

void append_unsure(struct shard *s, struct shard_append_part *ap, int16_t error)
{
    struct shard_append *a = ap->req;
    append_part_done(s, ap, error);
    append_reply_if_done(s, a);
}

static void rules_fill(const struct shard *s, const struct log_config *c, const struct shard_append_part *ap,
                       struct validate_rules *r)
{
    const struct shard_append *a = ap->req;
    if (sl_unlikely(is_copy(ap))) { // the source has accepted it, and a refusal would stall the mirror
        *r = (struct validate_rules){.timestamp_before_max_ms = INT64_MAX,
                                     .timestamp_after_max_ms = INT64_MAX,
                                     .max_message_bytes =
                                         SL_CANARY(MIRROR_SIZE_CHECKED) ? c->max_message_bytes : UINT32_MAX,
                                     .segment_bytes = UINT32_MAX,
                                     .origin = VALIDATE_MIRROR,
                                     .header_only = !c->validate_records,
                                     .no_producer = true};
        return;
    }
    *r = producer_rules(c, a->api_version, expiry_stamp_ms(s->r));
    r->no_producer = ap->at != NULL;
    if (a->internal) {
        r->max_message_bytes = UINT32_MAX;
        r->origin = VALIDATE_COORDINATOR;
        r->compacted = false;
        r->header_only = true;
    }
}

// ---- one append --------------------------------------------------------------------------------------------------------
static void answer_invalid(struct shard *s, struct shard_append_part *ap, const struct validate_rules *r,
                           const struct validate_result *res)
{
    if (res->error_count) {
        ap->bad_n = SL_MIN(res->error_count, (uint32_t)SHARD_BAD_RECORDS);
        for (uint32_t i = 0; i < ap->bad_n; i++) {
            ap->bad_index[i] = res->errors[i].batch_index;
            ap->bad_fault[i] = res->errors[i].fault;
        }
        validate_record_error_text(r, &res->errors[0], ap->error_text, sizeof(ap->error_text));
        append_finish(s, ap, res->error, NULL);
    } else {
        append_finish(s, ap, res->error, res->reason);
    }
}

static uint32_t crc_of(const uint8_t *batch, uint32_t bytes)
{
    return crc32c(0, batch + BATCH_ATTRIBUTES, bytes - BATCH_ATTRIBUTES);
}

static void say_refused(struct part *p, const char *what, int err)
{
    refused_writes_note(p, REFUSED_STORAGE, "the log cannot grow", err);
    SL_LOG_EVERY(1000, SL_ERROR, "shard", "%s %s-%d in %s: %s%s: produce is refused", what, log_topic(p->log),
                 log_partition(p->log), p->s->cfg.dir, strerror(-err), shortage_hint(err));
}

// For a reason of the broker's own.
static void refuse_for(struct part *p, struct shard_append_part *ap, enum refused_kind kind, int16_t error,
                       const char *why)
{
    refused_writes_note(p, kind, why, 0);
    append_finish(p->s, ap, error, why);
}

// A client that aborts before it has a response may give the same sequences to its next transaction, even with the same records.
static bool repeats_ended_transaction(const struct part *p, const struct shard_append_part *ap,
                                      const struct producer_duplicate *original)
{
    if (!is_transactional(ap) || SL_CANARY(TXN_REPEATS_ENDED))
        return false;
    const struct producer_entry *e =
        producer_state_find(log_producers(p->log), batch_producer_id(ap->records));
    return !e || e->txn_first_offset < 0 || original->base_offset < e->txn_first_offset;
}

void append_duplicate(struct part *p, struct shard_append_part *ap, const struct producer_duplicate *original)
{
    if (repeats_ended_transaction(p, ap, original)) {
        append_finish(p->s, ap, KERR_INVALID_TXN_STATE,
                      "the batch has the sequences of one whose transaction has ended: abort and repeat it, "
                      "with kafkajs on a new producer");
        return;
    }
    ap->base_offset = original->base_offset;
    ap->log_append_time = original->timestamp;
    acks_wait(p, ap, original->last_offset + 1);
}

// Appends a validated batch. The CRC is verified in the copying pass, unless the header had to change.
static void append_store(struct part *p, struct shard_append_part *ap, struct validate_result *res,
                         int64_t now_ms)
{
    struct shard *s = p->s;
    struct log_append la = {
        .batch = batch_of(ap), .bytes = res->info.size, .info = res->info, .check_crc = true};
    // A synced topic's followers and the end of a transaction wait for the commit, whatever the producer does.
    la.patient = ap->req->patient && p->replicated == INT64_MAX && !is_transactional(ap);
    if (res->header_changed) {
        if (validate_crc(res, crc_of(batch_of(ap), la.bytes))) {
            append_finish(s, ap, res->error, res->reason);
            return;
        }
        validate_apply(res, batch_of(ap));
        if (batch_parse(batch_of(ap), la.bytes, &la.info) != 0)
            sl_panic("batch_parse failed");
        la.check_crc = false;
    }
    la.own_offsets = is_copy(ap);
    la.must_sync = is_transactional(ap) && !SL_CANARY(TXN_CACHED) && !SL_CANARY(TXN_REPLICATED_IN_MEMORY);
    int rc = log_append(p->log, &la);
    if (rc) {
        bool crc = rc == -EBADMSG;
        if (!crc)
            say_refused(p, "a batch cannot be taken into", rc);
        append_finish(s, ap, crc ? KERR_CORRUPT_MESSAGE : KERR_KAFKA_STORAGE_ERROR,
                      crc ? "the batch's CRC does not match its contents" : NULL);
        return;
    }
    if (s->env.failed) { // the journal ran out of memory over this one
        append_unsure(s, ap, KERR_KAFKA_STORAGE_ERROR);
        return;
    }
    converted_drop(s, ap);
    ap->base_offset = la.base_offset;
    ap->log_append_time = res->log_append_time;
    ap->req->t_appended = SL_MAX(reactor_now(s->r), ap->req->t_taken); // append_handle reads the clock, once
    reactor_count(s->r, METRIC_APPEND_BATCHES, 1);
    reactor_count(s->r, METRIC_APPEND_RECORDS, (uint64_t)la.info.record_count);
    reactor_count(s->r, METRIC_APPEND_BYTES, la.bytes);
    p->use.appends++;
    p->use.records_in += (uint64_t)la.info.record_count;
    p->use.bytes_in += la.bytes;
    expired_check(p, &la.info, now_ms);
    if (append_is_marker(ap)) {
        producer_state_txn_ended(log_producers(p->log), la.info.producer_id, ap->txn_ticket);
        sequence_gaps_transaction_ended(p, batch_of(ap), la.bytes);
    }
    if (sl_unlikely(ap->at))
        append_at_reached(p, ap);
    acks_push(s, p, &la);
    acks_wait(p, ap, la.last_offset + 1);
}

// A marker ends the open transaction of its producer, or nothing if it comes again; one that is out of date is refused.
static int16_t check_marker(struct part *p, struct shard_append_part *ap)
{
    struct producer_state *ps = log_producers(p->log);
    struct producer_marker m;
    int rc = producer_marker_parse(batch_of(ap), (size_t)ap->bytes, &m);
    if (rc <= 0)
        return rc ? KERR_CORRUPT_MESSAGE : KERR_NONE;
    int16_t err = producer_state_check_marker(ps, &m, ap->txn_version);
    const struct producer_entry *e = producer_state_find(ps, m.producer_id);
    ap->fenced_by = e ? e->coordinator_epoch : -1;
    return err;
}

void append_expect_first_batches(struct part *p)
{
    static const uint64_t WAIT_NS =
        3ull * 1000 * 1000 * 1000; // a producer whose state has expired has to wait it out
    p->first_batches_until = reactor_now(p->s->r) + WAIT_NS;
}

// Whether a batch in front of this one was most likely refused a moment ago. `err`: what the producer state says of it.
static bool overtakes_refused(struct part *p, const struct batch_info *b, int16_t err)
{
    if (err)
        return err == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER && p->replica && leader_awaits_resends(p);
    return b->base_sequence > 0 && reactor_now(p->s->r) < p->first_batches_until &&
           !SL_CANARY(FIRST_BATCH_SKIPPED) && !producer_state_find(log_producers(p->log), b->producer_id);
}

static void append_checked(struct part *p, struct shard_append_part *ap, const struct validate_rules *r,
                           struct validate_result *res)
{
    struct shard *s = p->s;
    struct log_ends e;
    log_get_ends(p->log, &e);
    ap->log_start = e.log_start;
    if (res->error) {
        // Upstream checks the CRC before it looks at records: a damaged batch is CORRUPT_MESSAGE, whatever else it is.
        if (res->error != KERR_CORRUPT_MESSAGE && crc_of(batch_of(ap), res->info.size) != res->info.crc)
            append_finish(s, ap, KERR_CORRUPT_MESSAGE, "the batch's CRC does not match its contents");
        else
            answer_invalid(s, ap, r, res);
        return;
    }
    if (res->info.producer_id >= 0 && !(res->info.attributes & BATCH_ATTR_CONTROL)) {
        struct producer_check c = {
            .origin = ap->req->internal ? PRODUCER_FROM_COORDINATOR : PRODUCER_FROM_CLIENT,
            .ticket = SL_CANARY(TXN_NO_TICKET) ? 0 : ap->txn_ticket,
            .txn_v2 = ap->txn_version >= 2 && (res->info.attributes & BATCH_ATTR_TRANSACTIONAL)};
        struct producer_duplicate dup;
        int16_t err = producer_state_check(log_producers(p->log), &res->info, &c, &dup);
        // A batch damaged in its producer fields is retriable, not out of order: the CRC speaks first.
        if (err && crc_of(batch_of(ap), res->info.size) != res->info.crc) {
            append_finish(s, ap, KERR_CORRUPT_MESSAGE, "the batch's CRC does not match its contents");
            return;
        }
        if (err == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER && resends_take(p, ap, batch_of(ap), &res->info))
            return;
        enum gap_verdict gap = err == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER && !c.txn_v2
                                   ? sequence_gaps_judge(p, &res->info)
                                   : GAP_NONE;
        if (gap == GAP_ACCEPTED) // all checks but that of the sequence
            err = producer_state_check(log_producers(p->log), &res->info,
                                       &(struct producer_check){.origin = PRODUCER_FROM_COORDINATOR}, &dup);
        bool held_back = !err && sl_unlikely(p->crowded) && producer_limit_holds_back(p, &res->info);
        if (!err && !held_back && sl_unlikely(p->refusals) &&
            refusals_forbid(&p->refusals, res->info.producer_id, res->info.producer_epoch,
                            res->info.base_sequence))
            err = KERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
        if (held_back || gap == GAP_SUSPECTED || overtakes_refused(p, &res->info, err)) {
            if (p->crowded && !err &&
                gap != GAP_SUSPECTED) // it may be the oldest batch of an evicted producer
                refusals_note(&p->refusals, res->info.producer_id, res->info.producer_epoch,
                              res->info.base_sequence);
            append_finish(s, ap, KERR_NOT_ENOUGH_REPLICAS, "an earlier batch has to be sent again first");
            return;
        }
        if (err == KERR_DUPLICATE_SEQUENCE_NUMBER) {
            append_duplicate(p, ap, &dup);
            return;
        }
        if (err) {
            append_finish(s, ap, err, NULL);
            return;
        }
    }
    int16_t err =
        append_is_marker(ap) && !SL_CANARY(TXN_MARKER_UNCHECKED) ? check_marker(p, ap) : (int16_t)KERR_NONE;
    if (err)
        append_finish(s, ap, err, NULL);
    else if (!producer_limit_admits(p, ap, &res->info))
        refuse_for(
            p, ap, REFUSED_LIMIT, KERR_NOT_ENOUGH_REPLICAS,
            "the partition has too many producers: reuse producers, or raise sluice.producer.entries.max");
    else
        append_store(p, ap, res, r->now_ms);
}

// ---- room ----------------------------------------------------------------------------------------------------------------
void part_hold(struct part *p, enum hold why)
{
    SL_ASSERT(p->hold == HOLD_NONE && why != HOLD_NONE);
    p->hold = why;
    list_push_back(&p->s->holds[why], &p->hold_node);
}

void part_resume(struct part *p, enum hold why)
{
    if (p->hold != why)
        return;
    p->hold = HOLD_NONE;
    list_remove(&p->hold_node);
    fiber_cond_broadcast(part_changed(p));
}

static void append_room_made(void *arg, int err)
{
    struct part *p = arg;
    part_resume(p, HOLD_ROOM);
    disk_watch_error(p->s, err);
    if (p->s->cfg.reuse.bytes) // a roll may have begun a deadline
        upkeep_watch_space(p->s);
    if (err == -ENOSPC)
        SL_LOG_EVERY(1000, SL_ERROR, "shard", "no space left in %s: produce is refused until space is freed",
                     p->s->cfg.dir);
    else if (err && err != -ECANCELED && !p->s->env.failed)
        say_refused(p, "no room can be made for", err);
    if (err == -ECANCELED && p->replica && p->replica->follow.bytes)
        follower_fail(p, err); // append_fail_all would report a full disk
    if (log_roll_fails_directory(err))
        background_fail(p->s, "making room in a log", err);
    else if (err && !SL_CANARY(HELD_ON_FULL_DISK))
        append_fail_all(p, KERR_KAFKA_STORAGE_ERROR);
    else if (!err)
        append_resume(p);
    shard_part_unref(p);
}

// For a batch that is larger than any so far: the journal's files are as large as that needs.
static void make_place(struct shard *s, uint32_t bytes)
{
    sl_log(SL_INFO, "shard", "a batch of %u bytes: the journal of shard %u grows for it", bytes,
           s->cfg.shard);
    journal_allow(s->journal, bytes);
    s->big_batch = bytes;
}

// Whatever refuses calls append_on_room later.
static enum backpressure backpressure_of(struct part *p, uint32_t bytes)
{
    struct shard *s = p->s;
    const struct defer_env *d = &s->env.defer;
    if (writeback_is_behind(s)) {
        s->writeback.holds_appends = true;
        return BACKPRESSURE_WRITEBACK;
    }
    if (sl_unlikely(d->runs_n || d->writing) && defer_holds_back(p->log))
        return BACKPRESSURE_DEFERRED;
    if (sl_unlikely(log_get_config(p->log)->write_caching) && log_awaits_ring(p->log, bytes))
        return BACKPRESSURE_RING;
    bool room = journal_room(s->journal, bytes); // first: it may go on to another file
    return !checkpoint_pace_holds(s, bytes) && room ? BACKPRESSURE_NONE : BACKPRESSURE_JOURNAL;
}

// A deletion writes the log back first, and then fails the appends that have waited.
static bool is_claimed(const struct part *p)
{
    return part_is_frozen(p) || log_is_claimed(p->log, LOG_OP_DELETE);
}

// The queue's time limit begins with its first partition. Since append_on_room empties the queue, one that moves does not time out.
static void await_room(struct part *p)
{
    struct shard *s = p->s;
    // Otherwise each request that had queued behind a refused one would wait the whole time again.
    bool continues = s->journal_stays_full && journal_is_short(s->journal);
    if (list_empty(&s->holds[HOLD_JOURNAL]) && !continues)
        s->journal_waits_since = reactor_now(s->r);
    part_hold(p, HOLD_JOURNAL);
}

bool append_room(struct part *p, uint32_t bytes, int64_t max_timestamp)
{
    struct shard *s = p->s;
    if (is_claimed(p))
        return false;
    if (bytes > s->big_batch)
        make_place(s, bytes);
    bool admitted = pools_admit(p, bytes);
    if (admitted && !log_has_room(p->log, bytes, max_timestamp)) {
        part_hold(p, HOLD_ROOM);
        reactor_count(s->r, METRIC_SEGMENT_WAITS, 1);
        p->room_since = reactor_now(s->r);
        p->refs++;
        log_make_room(p->log, bytes, max_timestamp, append_room_made, p);
        return false;
    }
    p->backpressure = admitted ? backpressure_of(p, bytes) : BACKPRESSURE_GROWTH;
    if (p->backpressure) {
        reactor_count(
            s->r, p->backpressure == BACKPRESSURE_JOURNAL ? METRIC_JOURNAL_WAITS : METRIC_APPENDS_SLOWED, 1);
        reactor_count(s->r, METRIC_CACHE_RING_WAITS, p->backpressure == BACKPRESSURE_RING);
        await_room(p);
        return false;
    }
    s->journal_stays_full = p->uses_growth = false;
    return true;
}

// Once the cache ring has refused one batch it refuses all, and reports its next change. Without this check, each of its writes
// would cost an attempt for every waiting partition.
static bool still_awaits_ring(struct part *p)
{
    return p->backpressure == BACKPRESSURE_RING && log_awaits_ring(p->log, 0);
}

void append_on_room(void *ctx)
{
    struct shard *s = ctx;
    struct list_node again;
    fiber_cond_broadcast(&s->env.changed);
    list_init(&again);
    list_splice_back(&again, &s->holds[HOLD_JOURNAL]);
    struct list_node *n;
    while ((n = list_pop_front(&again))) {
        struct part *p = list_entry(n, struct part, hold_node);
        if (still_awaits_ring(p)) {
            p->hold = HOLD_NONE; // not part_resume, which wakes fibers in vain
            await_room(p);
        } else {
            part_resume(p, HOLD_JOURNAL);
            append_resume(p);
        }
    }
}

// ---- validation, in slices when long -----------------------------------------------------------------------------------
// The result of its walk, kept while it waits.
static void checked_keep(struct part *p, struct shard_append_part *ap, const struct validate_result *res)
{
    if (!ap->checked && !(ap->checked = malloc(sizeof(*ap->checked))))
        sl_panic("shard %u: out of memory for a validation result", p->s->cfg.shard);
    *ap->checked = *res;
}

// Framing and sizes. What does not fit the journal or the memory for appends at all would wait for ever.
static bool append_header(struct part *p, struct shard_append_part *ap, const struct validate_rules *r,
                          struct validate_result *res)
{
    struct shard *s = p->s;
    struct log_ends e;
    if (!validate_header(r, ap->records, ap->bytes > 0 ? (size_t)ap->bytes : 0, res) &&
        res->info.size > s->max_batch) {
        res->error = KERR_MESSAGE_TOO_LARGE;
        res->reason = "the batch is larger than the journal or the memory for appends can take";
    }
    if (!res->error)
        return true;
    log_get_ends(p->log, &e);
    if (res->of_log)
        ap->log_start = e.log_start;
    answer_invalid(s, ap, r, res);
    return false;
}

static void lane_join(struct slice *l, struct part *p)
{
    part_hold(p, HOLD_SLICE);
    list_remove(&p->hold_node);
    list_push_back(&l->queue, &p->hold_node);
    lane_wake(l);
}

// 0: res is complete (res->error says how). -EAGAIN: the walk goes on in slices, the partition is held.
static int append_walk(struct part *p, struct shard_append_part *ap, const struct validate_rules *r,
                       struct validate_result *res)
{
    struct shard *s = p->s;
    struct validator v;
    int rc = 0;
    res->error = validator_begin(&v, r, &s->ctx, ap->records + BATCH_RECORDS, res);
    if (!res->error)
        rc = validator_step(&v, WALK_INLINE);
    validator_end(&v);
    if (rc != -EAGAIN)
        return 0;
    lane_join(&s->lanes[LANE_LARGE], p);
    return -EAGAIN;
}

static struct shard_append_part *held_head(struct part *p)
{
    struct list_node *n = list_first(&p->held);
    return n ? list_entry(n, struct shard_append_part, node) : NULL;
}

// ---- conversion, in slices when long ------------------------------------------------------------------------------------
// What coordinators write stays as it is: markers always do, and their records have the coordinator's codec.
static bool convert_wanted(const struct part *p, const struct shard_append_part *ap,
                           const struct validate_result *res)
{
    const struct log_config *c = log_get_config(p->log);
    return !res->error && c->converts && !SL_CANARY(CONVERT_IGNORED) && batch_of(ap) == ap->records &&
           !ap->req->internal && !is_copy(ap) && batch_attr_codec(res->info.attributes) != c->codec;
}

static void convert_start(struct slice *l, struct part *p, struct shard_append_part *ap,
                          struct validate_result *res)
{
    const struct log_config *c = log_get_config(p->log);
    (void)convert_begin(&l->converter, &l->convert, ap->records, c->codec, c->codec_level,
                        SL_MIN(c->max_message_bytes, l->s->max_batch), res);
}

static void convert_finish(struct slice *l, struct shard_append_part *ap, const struct validate_result *res)
{
    ap->converted = convert_end(&l->converter);
    ap->converted_bytes = ap->converted ? res->info.size : 0;
    converted_add(l->s, ap->converted_bytes);
}

// 0: res tells of the converted batch, or of the error. -EAGAIN: it goes on in slices, the partition is held.
static int append_convert(struct part *p, struct shard_append_part *ap, struct validate_result *res)
{
    struct shard *s = p->s;
    const struct log_config *c = log_get_config(p->log);
    // With record.validation=header nothing has measured the records, and the size of compressed ones stays unknown.
    if (batch_attr_codec(res->info.attributes) == BATCH_CODEC_NONE)
        res->records_bytes = res->info.size - BATCH_RECORDS;
    uint64_t bytes = res->records_bytes ? res->records_bytes : UINT64_MAX;
    struct slice *l = &s->lanes[lane_of(bytes, c->codec, c->codec_level)];
    if (bytes <= CONVERT_INLINE && !l->part && lane_has_memory(l)) {
        convert_start(l, p, ap, res);
        int rc = convert_step(&l->converter, UINT64_MAX);
        SL_ASSERT(rc == 0);
        convert_finish(l, ap, res);
        return 0;
    }
    checked_keep(p, ap, res);
    lane_join(l, p);
    return -EAGAIN;
}

static void slice_begin(struct slice *l, struct part *p)
{
    struct shard_append_part *ap = held_head(p);
    SL_ASSERT(ap && p->hold == HOLD_SLICE && p->s == l->s);
    rules_fill(l->s, log_get_config(p->log), ap, &l->rules);
    l->part = p;
    if (ap->checked) { // to be converted only
        l->out = *ap->checked;
        return;
    }
    l->out.error = validate_header(&l->rules, ap->records, (size_t)ap->bytes, &l->out);
    l->walking = !l->out.error;
    l->ctx.memory_max = l->s->cfg.compactor.batch_bytes;
    if (l->walking)
        l->out.error = validator_begin(&l->v, &l->rules, &l->ctx, ap->records + BATCH_RECORDS, &l->out);
}

static void slice_end(struct slice *l)
{
    if (l->walking)
        validator_end(&l->v);
    if (l->converting)
        free(convert_end(&l->converter));
    l->walking = l->converting = false;
    part_resume(l->part, HOLD_SLICE);
    l->part = NULL;
    lane_wake(l);
}

// True while there is more to do: the walk, then the conversion.
static bool slice_step(struct slice *l, struct part *p)
{
    struct shard_append_part *ap = held_head(p);
    if (l->walking) {
        if (!l->out.error && validator_step(&l->v, WALK_SLICE) == -EAGAIN)
            return true;
        validator_end(&l->v);
        l->walking = false;
    }
    if (!l->converting) {
        if (!convert_wanted(p, ap, &l->out))
            return false;
        convert_start(l, p, ap, &l->out);
        l->converting = true;
    }
    if (convert_step(&l->converter, CONVERT_SLICE) == -EAGAIN)
        return true;
    l->converting = false;
    convert_finish(l, ap, &l->out);
    return false;
}

static void lane_run(struct ready *w)
{
    struct slice *l = SL_CONTAINER_OF(w, struct slice, work);
    if (!l->part) {
        struct list_node *n = lane_has_memory(l) ? list_pop_front(&l->queue) : NULL;
        if (!n)
            return; // what is converted and waits for room comes first; converted_drop goes on here
        slice_begin(l, list_entry(n, struct part, hold_node));
    }
    struct part *p = l->part;
    if (slice_step(l, p)) {
        ready_push(l->s->r, w);
        return;
    }
    slice_end(l);
    checked_keep(p, held_head(p), &l->out);
    append_resume(p);
}

void append_init(struct shard *s)
{
    for (struct slice *l = s->lanes; l < s->lanes + LANE_COUNT; l++) {
        l->s = s;
        l->work.run = lane_run;
        list_init(&l->queue);
    }
}

void append_destroy(struct shard *s)
{
    for (struct slice *l = s->lanes; l < s->lanes + LANE_COUNT; l++) {
        if (l->walking)
            validator_end(&l->v);
        if (l->converting)
            free(convert_end(&l->converter));
        decompress_ctx_destroy(&l->ctx);
        convert_ctx_destroy(&l->convert);
    }
}

// ---- order ---------------------------------------------------------------------------------------------------------------
// It is not taken now; the next one of its producer might be.
static void note_refusal(struct part *p, const struct shard_append_part *ap)
{
    struct batch_info b;
    if (batch_parse(ap->records, ap->bytes, &b) || b.producer_id < 0 || b.base_sequence < 0)
        return;
    sequence_gaps_observe(p, ap->records, ap->bytes);
    const struct producer_entry *e = producer_state_find(log_producers(p->log), b.producer_id);
    if (!e || e->epoch != b.producer_epoch)
        refusals_note(&p->refusals, b.producer_id, b.producer_epoch, b.base_sequence);
}

// Whether the partition takes no such append now, whatever its batch is. Then it has its response.
static bool append_turned_away(struct part *p, struct shard_append_part *ap)
{
    struct shard *s = p->s;
    const struct log_config *c = log_get_config(p->log);
    if (s->env.failed) {
        append_finish(s, ap, KERR_KAFKA_STORAGE_ERROR, "the log directory is offline");
        return true;
    }
    if (ap->req->in_order && ap->req->broken) {
        append_finish(s, ap, ap->req->broken, "a batch in front of it was not appended");
        return true;
    }
    if (!ap->req->internal && reactor_group_stopping(reactor_get_group(s->r)) && !hand_over_is_pending(p)) {
        // Its connection closes: what has not begun is not worth a stop's time. Retries find the next leader.
        append_finish(s, ap, KERR_NOT_LEADER_OR_FOLLOWER, NULL);
        return true;
    }
    int16_t refusal = p->replica ? replica_check_append(p, ap->req) : (int16_t)KERR_NONE;
    const char *why = !refusal && !tier_is_ready(p->log) ? "the log waits for the remote store" : NULL;
    if (why) {
        refused_writes_note(p, REFUSED_TIER, why, 0);
        refusal = KERR_NOT_LEADER_OR_FOLLOWER;
    }
    if (!refusal && !ap->req->internal && tier_refuses_producers(p->log)) {
        append_finish(
            s, ap, KERR_POLICY_VIOLATION,
            "the topic was restored read-only: run `sluice tier restore --take-over` to write to it");
        return true;
    }
    if (refusal) {
        if (p->replica)
            leader_expect_resends(p);
        note_refusal(p, ap);
        append_finish(s, ap, refusal, why);
        return true;
    }
    if (ap->bytes >= BATCH_HEADER_SIZE && is_transactional(ap) && !append_is_marker(ap) &&
        sequence_gaps_refuse_transaction(p, ap)) {
        // An offset commit gets the error of the groups' other limit, which clients retry.
        refuse_for(
            p, ap, REFUSED_LIMIT, ap->req->internal ? KERR_COORDINATOR_NOT_AVAILABLE : KERR_POLICY_VIOLATION,
            "too many aborted transactions: delete old records, or raise sluice.aborted.transactions.max");
        return true;
    }
    if (!p->replica && ap->req->acks == -1 && c->min_insync_replicas > 1 && !append_is_marker(ap)) {
        append_finish(s, ap, KERR_NOT_ENOUGH_REPLICAS, NULL);
        return true;
    }
    return sl_unlikely(ap->at || c->mirror || c->registry || p->marker_skipped) && !append_at_admit(p, ap);
}

// Fills *res if the batch has been validated already, here or by its sender.
static bool earlier_result(struct part *p, struct shard_append_part *ap, const struct validate_rules *r,
                           struct validate_result *res)
{
    const struct prevalidated *sent = ap->prevalidated;
    if (ap->checked) {
        *res = *ap->checked;
        return true;
    }
    if (!sent)
        return false;
    if (!prevalidated_take(sent, log_get_config(p->log), r, p->s->max_batch, res)) {
        reactor_count(p->s->r, METRIC_PREVALIDATED_REPEATED, 1);
        ap->prevalidated = NULL;
        return false;
    }
    reactor_count(p->s->r, sent->recompressed ? METRIC_PREVALIDATED_RECOMPRESSED : METRIC_PREVALIDATED_USED,
                  1);
    return true;
}

// True when the append is past the point of holding: answered, or waiting for the disk.
static bool append_try(struct part *p, struct shard_append_part *ap)
{
    struct validate_rules r;
    struct validate_result res;
    sequence_gaps_observe(p, ap->records, ap->bytes);
    if (append_turned_away(p, ap))
        return true;
    if (sl_unlikely(ap->at) && ap->at->skips)
        return append_at_skip(p, ap) == APPEND_ANSWERED;
    rules_fill(p->s, log_get_config(p->log), ap, &r);
    if (!earlier_result(p, ap, &r, &res)) {
        if (!append_header(p, ap, &r, &res))
            return true;
        if (append_walk(p, ap, &r, &res))
            return false;
    }
    if (convert_wanted(p, ap, &res) && append_convert(p, ap, &res))
        return false;
    enum append_step step = !res.error && is_copy(ap) ? append_at_bridge(p, ap, &res.info) : APPEND_GOES_ON;
    if (step == APPEND_ANSWERED)
        return true;
    if (step == APPEND_HELD || (!res.error && !append_room(p, res.info.size, res.max_timestamp))) {
        checked_keep(p, ap, &res);
        return false;
    }
    append_checked(p, ap, &r, &res);
    return true;
}

// The log has rolled at its old end for a batch that was then refused, or was a duplicate.
static void fill_old_end(struct part *p)
{
    uint8_t batch[FILLER_BYTES_MAX];
    int64_t now_ms = expiry_stamp_ms(p->s->r);
    struct log_append la = {.batch = batch, .bytes = filler_make(batch, 0, 1, now_ms)};
    if (append_room(p, la.bytes, now_ms) && !batch_parse(batch, la.bytes, &la.info) &&
        !log_append(p->log, &la) && !p->s->env.failed) {
        acks_push(p->s, p, &la);
        background_start(p->s);
    }
}

void append_resume(struct part *p)
{
    struct shard_append_part *ap;
    p->refs++;
    if (p->replica && p->replica->follow.bytes)
        follower_resume(p);
    while (!p->hold && !is_claimed(p) && (ap = held_head(p))) {
        list_remove(&ap->node);
        if (!append_try(p, ap)) {
            list_push_front(&p->held, &ap->node);
            break;
        }
    }
    if (!p->hold && !is_claimed(p) && old_end_lacks_batch(p->log))
        fill_old_end(p);
    shard_part_unref(p);
}

void append_change_shard(struct part *p, struct shard *to)
{
    const struct shard_append_part *ap = held_head(p);
    if (!ap || !ap->converted)
        return;
    converted_subtract(p->s, ap->converted_bytes);
    converted_add(to, ap->converted_bytes);
}

void append_fail_all(struct part *p, int16_t error)
{
    bool refused = error == KERR_KAFKA_STORAGE_ERROR && !p->s->env.failed;
    struct list_node *n;
    if (p->replica && p->replica->follow.bytes)
        follower_fail(p, shortage_now(p->s->r) ? shortage_now(p->s->r) : -ENOSPC);
    for (struct slice *l = p->s->lanes; l < p->s->lanes + LANE_COUNT; l++)
        if (l->part == p) // a walk in progress reads the head's bytes: it ends first
            slice_end(l);
    part_resume(p, HOLD_SLICE);
    while ((n = list_pop_front(&p->held))) {
        struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
        if (refused)
            note_refusal(p, ap);
        append_finish(p->s, ap, error, NULL);
    }
}

// Clients retry the errors of a failed verification at the same broker, which is of no use if that does not lead any more.
static int16_t withheld_error(const struct part *p, const struct shard_append_part *ap)
{
    bool deposed = p->replica && replica_check_append(p, ap->req) == KERR_NOT_LEADER_OR_FOLLOWER;
    return deposed && !SL_CANARY(SUSPENDED_KEEPS_TXNS) ? KERR_NOT_LEADER_OR_FOLLOWER : ap->withheld;
}

static void append_one(struct shard *s, struct shard_append_part *ap)
{
    struct part *p = shard_find(s, &ap->topic_id, ap->partition);
    ap->bad_n = 0;
    ap->refused = ap->crowds = false;
    ap->converted = NULL;
    ap->checked = NULL;
    ap->error_text[0] = 0;
    ap->log_start = -1;
    ap->log_append_time = -1;
    if (!p || ap->withheld) {
        if (p && !SL_CANARY(TXN_REFUSAL_FORGOTTEN))
            note_refusal(p, ap);
        append_finish(s, ap, p ? withheld_error(p, ap) : shard_check_serves(s, NULL, -1, false), NULL);
        return;
    }
    if (p->replica && p->replica->role == REPLICA_FOLLOWS) { // not behind what that waits for
        append_finish(s, ap, KERR_NOT_LEADER_OR_FOLLOWER, NULL);
        return;
    }
    if (sl_unlikely(hand_over_holds_back(p, ap)))
        return;
    list_push_back(&p->held, &ap->node);
    struct shard *owner = p->s;
    if (p->held.next == &ap->node)
        append_resume(p);
    background_start(owner);
}

void append_handle(struct shard *s, struct asker from, struct shard_append *a)
{
    a->from = from;
    a->t_taken = io_now_ns(reactor_io(s->r));
    a->t_appended = a->t_written = a->t_durable = a->t_replicated = 0;
    a->broken = KERR_NONE;
    a->pending = a->n + 1; // one more, so that the answer cannot leave before all parts were looked at
    for (uint32_t i = 0; i < a->n; i++) {
        append_prefetch(s, a, i);
        a->parts[i].req = a;
        append_one(s, &a->parts[i]);
    }
    if (a->t_appended)
        a->t_appended = io_now_ns(reactor_io(s->r));
    a->pending--;
    append_reply_if_done(s, a);
}
