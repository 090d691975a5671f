// Lets a producer continue after a gap in its sequences that the broker has caused: cached records that a crash lost, or a transaction
// that was refused. sequence_gaps.h explains why clients need that.
//
//   1. An out-of-sequence batch is checked for one of those causes. Without one it fails as in Kafka.
//   2. With one, its sequence is noted in the partition's hash table, and the batch is refused with an error that clients retry.
//   3. If a lower sequence arrives, the batch had only overtaken others, and the note is dropped.
//   4. If the same sequence arrives again, it is the producer's oldest. The gap is accepted, with a warning.
//
// The same table notes the transactions that the limit of aborted transactions has refused, until their marker. It is in memory only.
#include "engine/shard/produce/sequence_gaps.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/log/log_limits.h"
#include "engine/shard/shard_private.h"

struct sequence_gap {
    UT_hash_handle hh; // by producer id
    int64_t producer_id;
    int32_t sequence; // the lowest that was refused in this producer epoch
    int16_t epoch;    // the producer epoch
    bool refused;     // the producer's open transaction is refused; `sequence` then means nothing
};

static struct sequence_gap *find(const struct part *p, int64_t producer_id)
{
    struct sequence_gap *gap = NULL;
    HASH_FIND(hh, p->gaps, &producer_id, sizeof(producer_id), gap);
    return gap;
}

// Compares two sequences, which wrap around.
static bool is_after(int32_t sequence, int32_t other)
{
    return sequence != other && batch_sequence_sub(sequence, other) < INT32_MAX / 2;
}

static void forget(struct part *p, struct sequence_gap *gap)
{
    if (gap)
        HASH_DEL(p->gaps, gap);
    free(gap);
}

static struct sequence_gap *find_or_add(struct part *p, int64_t producer_id)
{
    struct sequence_gap *gap = find(p, producer_id);
    if (gap)
        return gap;
    gap = must_calloc(1, sizeof(*gap));
    gap->producer_id = producer_id;
    HASH_ADD(hh, p->gaps, producer_id, sizeof(gap->producer_id), gap);
    return gap;
}

// Whether the partition's topic has write caching.
static bool caches(const struct part *p)
{
    return p->replica ? p->replica->caching.configured : log_get_config(p->log)->write_caching;
}

// Whether a loss of cached records can explain the batch's sequence. Records are lost only between two leader epochs, and never those
// of a transaction.
static bool may_follow_loss(const struct part *p, const struct batch_info *b)
{
    const struct producer_entry *e = producer_state_find(log_producers(p->log), b->producer_id);
    const struct epoch_cache *epochs = log_epochs(p->log);
    if (!e || !e->batch_count || batch_info_is_transactional(b) || b->base_sequence < 0)
        return false;
    const struct producer_batch *last = producer_entry_last_batch(e);
    return (caches(p) || last->last_offset < p->caching_until) &&
           epoch_cache_for_offset(epochs, last->last_offset) < epoch_cache_latest(epochs) &&
           (b->producer_epoch > e->epoch || is_after(b->base_sequence, last->last_sequence));
}

static int64_t leader_epoch(const struct part *p)
{
    struct log_ends ends;
    log_get_ends(p->log, &ends);
    return SL_MAX(ends.leader_epoch, 0);
}

bool sequence_gaps_refuse_transaction(struct part *p, const struct shard_append_part *ap)
{
    int64_t id = batch_producer_id(ap->records);
    int16_t epoch = batch_producer_epoch(ap->records);
    struct sequence_gap *gap = find(p, id);
    if (gap && gap->refused && gap->epoch == epoch)
        return true;
    if (!log_limits_refuse_transaction(p->log, id))
        return false;
    if (ap->req->internal || ap->at) // coordinators and mirrors send the batch again
        return true;
    const struct producer_entry *e = producer_state_find(log_producers(p->log), id);
    if (e && ap->txn_ticket && ap->txn_ticket <= e->txn_ended)
        return false; // the batch's transaction has ended, so the producer state refuses it; the next one must not be refused
    gap = find_or_add(p, id);
    gap->epoch = epoch;
    gap->refused = true;
    return true;
}

void sequence_gaps_transaction_ended(struct part *p, const uint8_t *marker, size_t bytes)
{
    struct producer_marker m;
    struct sequence_gap *gap = find(p, batch_producer_id(marker));
    if (!gap || !gap->refused || producer_marker_parse(marker, bytes, &m) <= 0)
        return;
    forget(p, gap);
    if (!m.commit)
        p->txn_gaps_until = leader_epoch(p) + 1;
}

// Whether a refused transaction can explain the batch's sequence. Only a transaction's first batches in a partition are refused, and
// its marker leaves a producer entry with their producer epoch.
static bool may_follow_refusal(const struct part *p, const struct batch_info *b)
{
    const struct producer_entry *e = producer_state_find(log_producers(p->log), b->producer_id);
    if (!e || !batch_info_is_transactional(b) || b->base_sequence < 0 || leader_epoch(p) >= p->txn_gaps_until)
        return false;
    return e->txn_first_offset < 0 && e->epoch == b->producer_epoch &&
           (!e->batch_count || is_after(b->base_sequence, producer_entry_last_batch(e)->last_sequence));
}

enum gap_verdict sequence_gaps_judge(struct part *p, const struct batch_info *b)
{
    bool lost = may_follow_loss(p, b);
    if ((!lost && !may_follow_refusal(p, b)) || SL_CANARY(GAP_IS_FATAL))
        return GAP_NONE;
    struct sequence_gap *gap = find(p, b->producer_id);
    bool known = gap && !gap->refused && gap->epoch == b->producer_epoch;
    if ((known && gap->sequence == b->base_sequence) || SL_CANARY(GAP_TAKEN_AT_ONCE)) {
        SL_LOG_EVERY(1000, SL_WARN, "shard",
                     "producer continues after %s partition=%s-%d producer=%lld sequence=%d",
                     lost ? "lost cached records" : "a refused transaction", log_topic(p->log),
                     p->key.partition, (long long)b->producer_id, b->base_sequence);
        forget(p, gap);
        return GAP_ACCEPTED;
    }
    gap = find_or_add(p, b->producer_id);
    gap->refused = false;
    if (!known)
        gap->sequence = b->base_sequence;
    gap->epoch = b->producer_epoch;
    return GAP_SUSPECTED;
}

void sequence_gaps_observe(struct part *p, const uint8_t *batch, size_t bytes)
{
    struct batch_info b;
    if (!p->gaps || batch_parse(batch, bytes, &b) || b.base_sequence < 0)
        return;
    struct sequence_gap *gap = find(p, b.producer_id);
    if (gap && !gap->refused && is_after(gap->sequence, b.base_sequence))
        forget(p, gap);
}

void sequence_gaps_before_config(struct part *p)
{
    if (!caches(p))
        return;
    struct log_ends ends;
    log_get_ends(p->log, &ends);
    p->caching_until = ends.appended_end;
}

void sequence_gaps_free(struct part *p)
{
    struct sequence_gap *gap = p->gaps;
    HASH_CLEAR(hh, p->gaps);
    for (struct sequence_gap *next; gap; gap = next) {
        next = gap->hh.next;
        free(gap);
    }
}
