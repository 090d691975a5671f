// The extra steps that engine/shard/append.c takes for conditional appends (the AppendAt request) and for mirror topics, which copy
// another cluster's records at their original offsets (docs/internals/mirror.md).
//
// A conditional append names the offset at which it expects the log to end. Rule M1 requires the check at the append itself, so it is
// repeated whenever a waiting append is tried again. If the source has a gap before a batch, the missing offsets are taken up by
// *fillers*, marker batches without user records (engine/batch/filler.h). A compacted topic simply keeps the gap, unless it is very wide.
//
// A log that ends elsewhere gives OFFSET_OUT_OF_RANGE, and reports its end. An ordinary Produce to a mirror or to the schema registry's
// topic gets POLICY_VIOLATION, and so does a conditional append to the wrong kind of topic. A batch below the log end, or after too
// wide a gap, gets INVALID_RECORD. Fillers that were appended stay, even if their batch then fails.
#include "engine/shard/shard_private.h"

#include "engine/base/canary.h"
#include "engine/batch/filler.h"

// The widest gap, in offsets. Each two billion offsets of a gap cost a segment.
static const int64_t GAP_MAX = INT64_C(1) << 42;
static const int64_t OFFSET_MAX = INT64_C(1) << 62;

// Responds to the append with `error`, and returns false for the caller to pass on.
static bool refuse(struct part *p, struct shard_append_part *ap, int16_t error, const char *why)
{
    append_finish(p->s, ap, error, why);
    return false;
}

// ---- appends without a condition ------------------------------------------------------------------------------------------------
// A producer that a mirror has refused still ends its transaction, and that marker would take an offset that belongs to the source. So
// the marker is acknowledged without being written, unless its transaction is open here. That is possible if this replica has not yet
// heard of the mirror's promotion to a writable topic, which the previous leader knew of.
static bool admit_marker(struct part *p, struct shard_append_part *ap)
{
    const struct producer_entry *e =
        producer_state_find(log_producers(p->log), batch_producer_id(ap->records));
    if ((e && e->txn_first_offset >= 0) || SL_CANARY(MIRROR_WRITES_MARKERS))
        return true;
    p->marker_skipped = io_now_ns(reactor_io(p->s->r));
    ap->base_offset = -1;
    return refuse(p, ap, KERR_NONE, NULL);
}

static bool admit_plain(struct part *p, struct shard_append_part *ap)
{
    bool mirror = log_get_config(p->log)->mirror;
    if (ap->req->internal)
        return !mirror || !append_is_marker(ap) || admit_marker(p, ap);
    if (mirror && !SL_CANARY(MIRROR_TAKES_PRODUCE))
        return refuse(p, ap, KERR_POLICY_VIOLATION,
                      "the topic is a mirror: run `sluice mirror promote` to write to it. "
                      "If it is an unfinished restore, see docs/RECOVERY.md");
    if (log_get_config(p->log)->registry && !SL_CANARY(REGISTRY_TAKES_PRODUCE))
        return refuse(p, ap, KERR_POLICY_VIOLATION,
                      "only Sluice's schema registry writes to this topic: see `sluice registry release`");
    // A marker that admit_marker skipped may have ended this batch's transaction, and no other would follow. So the producer has to
    // retry, and the coordinator then checks whether the transaction is still open.
    if (ap->txn_ticket && ap->req->t_received <= p->marker_skipped)
        return refuse(p, ap, KERR_NOT_ENOUGH_REPLICAS, "the topic was a mirror when the batch was sent");
    return true;
}

// ---- the condition --------------------------------------------------------------------------------------------------------------
bool append_at_admit(struct part *p, struct shard_append_part *ap)
{
    struct shard_condition *at = ap->at;
    struct log_ends e;
    if (!at)
        return admit_plain(p, ap);
    log_get_ends(p->log, &e);
    if (at->after && SL_CANARY(APPEND_AT_FIRST_ONLY))
        at->expected_end = e.appended_end;
    else if (at->after && at->after->refused)
        return refuse(p, ap, at->after->error, NULL);
    if (at->mirror != log_get_config(p->log)->mirror && !SL_CANARY(APPEND_AT_ANY_TOPIC))
        return refuse(p, ap, KERR_POLICY_VIOLATION,
                      at->mirror ? "the topic is not a mirror" : "the topic is a mirror");
    if (at->registry != log_get_config(p->log)->registry)
        return refuse(p, ap, KERR_POLICY_VIOLATION,
                      at->registry ? "the topic is not the schema registry's"
                                   : "the topic is the schema registry's");
    if (SL_CANARY(APPEND_AT_ANY_END) && at->expected_end > e.appended_end)
        at->expected_end = e.appended_end;
    if (at->expected_end == e.appended_end)
        return true;
    at->end = e.appended_end;
    at->leader_epoch = e.leader_epoch;
    return refuse(p, ap, KERR_OFFSET_OUT_OF_RANGE, "the log does not end at the expected offset");
}

void append_at_reached(struct part *p, struct shard_append_part *ap)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    ap->at->expected_end = ap->at->end = e.appended_end;
    ap->at->leader_epoch = e.leader_epoch;
}

// ---- gaps -----------------------------------------------------------------------------------------------------------------------
static int append_filler(struct part *p, struct shard_append_part *ap, int64_t upto, int64_t time)
{
    uint8_t batch[FILLER_BYTES_MAX];
    int64_t from = ap->at->expected_end;
    struct log_append la = {.batch = batch};
    la.bytes = filler_make(batch, from, (int32_t)SL_MIN(upto - from, (int64_t)BATCH_SPAN_MAX), time);
    int rc = batch_parse(batch, la.bytes, &la.info);
    if (!rc)
        rc = log_append(p->log, &la);
    if (rc || p->s->env.failed)
        return rc ? rc : p->s->env.failed;
    acks_push(p->s, p, &la);
    append_at_reached(p, ap);
    return 0;
}

// Appends fillers up to the offset `upto`. Those that are appended stay if the rest has to wait or fails.
static enum append_step fill(struct part *p, struct shard_append_part *ap, int64_t upto)
{
    while (ap->at->expected_end < upto) {
        int64_t time = SL_CANARY(FILLER_STAMPED_NOW) ? reactor_wall_ms(p->s->r) : log_newest_time(p->log);
        if (!append_room(p, FILLER_BYTES_MAX, time))
            return APPEND_HELD;
        if (append_filler(p, ap, upto, time)) {
            append_finish(p->s, ap, KERR_KAFKA_STORAGE_ERROR, NULL);
            return APPEND_ANSWERED;
        }
    }
    return APPEND_GOES_ON;
}

static bool may_continue_at(struct part *p, struct shard_append_part *ap, int64_t offset)
{
    int64_t end = ap->at->expected_end;
    if (offset < end)
        return refuse(p, ap, KERR_INVALID_RECORD, "the batch begins below the log end");
    if (offset - end > GAP_MAX || offset > OFFSET_MAX)
        return refuse(p, ap, KERR_INVALID_RECORD,
                      "a gap may have 2^42 offsets, and an offset may be 2^62, at most");
    return true;
}

enum append_step append_at_bridge(struct part *p, struct shard_append_part *ap, const struct batch_info *b)
{
    if (!may_continue_at(p, ap, b->base_offset))
        return APPEND_ANSWERED;
    if (SL_CANARY(MIRROR_TIME_CHECKED) &&
        reactor_wall_ms(p->s->r) - b->max_timestamp > log_get_config(p->log)->timestamp_before_max_ms) {
        append_finish(p->s, ap, KERR_INVALID_TIMESTAMP, NULL);
        return APPEND_ANSWERED;
    }
    // Every reader of a compacted log expects gaps. A segment's index can express a gap that fits the span of one batch.
    bool narrow = batch_info_last_offset(b) - ap->at->expected_end < BATCH_SPAN_MAX;
    if ((log_get_config(p->log)->compacted && narrow) || SL_CANARY(MIRROR_LEAVES_GAPS)) {
        reuse_expect_offset(p->log, b->base_offset);
        return APPEND_GOES_ON;
    }
    // The append checks the CRC too, but fillers cannot be taken back.
    if (b->base_offset > ap->at->expected_end && !batch_crc_ok(ap->records)) {
        append_finish(p->s, ap, KERR_CORRUPT_MESSAGE, "the batch's CRC does not match its contents");
        return APPEND_ANSWERED;
    }
    return fill(p, ap, b->base_offset);
}

enum append_step append_at_skip(struct part *p, struct shard_append_part *ap)
{
    int64_t upto = ap->at->skip_to;
    enum append_step step = may_continue_at(p, ap, upto) ? fill(p, ap, upto) : APPEND_ANSWERED;
    if (step != APPEND_GOES_ON)
        return step;
    append_at_reached(p, ap);
    acks_wait(p, ap, upto);
    return APPEND_ANSWERED;
}
