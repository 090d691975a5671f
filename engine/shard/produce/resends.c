// Handles a batch that an idempotent producer sends again, when the producer state no longer lists its sequence, as after a restart.
// OUT_OF_ORDER_SEQUENCE_NUMBER would make the producer take a new epoch and store the batch twice. But success without proof could lose
// the records of another producer with the same id. So the log is searched for the original (engine/log/resend.h).
//
// The batch is queued, and up to four fibers of the shard search. If the original has the same records, the response is its offset,
// once that is as durable and replicated as `acks` asks. Such a batch is never appended, so the partition's other appends do not wait.
//
// If the original differs, is gone or cannot be compared, the response is OUT_OF_ORDER_SEQUENCE_NUMBER, with a warning. After a read
// error, a change of leader or a shutdown, it is an error that the client retries.
#include "engine/log/resend.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { SEARCHERS_MAX = 4 }; // fibers of a shard

// A batch that waits for its search.
struct resend {
    struct list_node node;        // on shard->resends
    struct part *part;            // the partition, on which it holds a reference and counts as a reader
    struct shard_append_part *ap; // the append that gets the response
    struct resent_batch batch;
};

// Returns the Kafka error if the partition no longer takes this append, or 0.
static int16_t refusal(const struct resend *x)
{
    const struct part *p = x->part;
    if (p->s->env.failed)
        return KERR_KAFKA_STORAGE_ERROR;
    // At a shutdown the net services stop first, and wait for their requests although they have closed the connections. A search
    // must not hold them up.
    if (p->closing || p->s->stopping || reactor_stops(p->s->r, SVC_NET))
        return p->closing && !p->replica ? KERR_UNKNOWN_TOPIC_OR_PARTITION : KERR_NOT_LEADER_OR_FOLLOWER;
    return p->replica ? replica_check_append(p, x->ap->req) : (int16_t)KERR_NONE;
}

// Logs the reason, and returns the error that Kafka gives for any batch that it does not list. Java's producer then sends the batch
// under a new epoch, and librdkafka reports a failure.
static int16_t reject(const struct resend *x, const char *reason)
{
    const struct batch_info *b = &x->batch.info;
    SL_LOG_EVERY(1000, SL_WARN, "shard",
                 "a batch with an old sequence is rejected, because %s. Two producers may have one id, as "
                 "after a restore: restart them; "
                 "partition=%s-%d producer=%lld epoch=%d sequence=%d error=OUT_OF_ORDER_SEQUENCE_NUMBER",
                 reason, log_topic(x->part->log), x->part->key.partition, (long long)b->producer_id,
                 b->producer_epoch, b->base_sequence);
    return KERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

static int16_t error_of(const struct resend *x, int result)
{
    const struct part *p = x->part;
    switch (result) {
    case RESEND_FOUND:
        return KERR_NONE;
    case RESEND_DIFFERS:
        return reject(x, "the stored batch has other records");
    case RESEND_TOO_FAR:
        return reject(x, "the stored batch is too far back to compare");
    case RESEND_TOO_LARGE:
        return reject(x, "the stored batch is too large to compare");
    case RESEND_NOT_STORED:
        if (SL_CANARY(RESEND_ASSUMED))
            return KERR_DUPLICATE_SEQUENCE_NUMBER;
        return reject(x, "the log does not have its records to compare");
    default:
        SL_LOG_EVERY(10000, SL_WARN, "shard", "search for a resent batch failed partition=%s-%d error=%s",
                     log_topic(p->log), p->key.partition, strerror(-result));
        return KERR_KAFKA_STORAGE_ERROR;
    }
}

// Searches a part of the log. Returns true if the append has been dealt with, and false if the search has to go on later.
static bool search(struct resend *x)
{
    struct part *p = x->part;
    struct producer_duplicate original = {0};
    int result = refusal(x) ? -ECANCELED : log_find_resent(p->log, &x->batch, &original);
    if (result == RESEND_UNFINISHED)
        return false;
    int16_t error = refusal(x);
    if (!error)
        error = error_of(x, result);
    if (!error)
        append_duplicate(p, x->ap, &original);
    else if (error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER)
        append_finish(p->s, x->ap, error, NULL);
    else
        append_unsure(p->s, x->ap, error);
    return true;
}

static void searcher(void *arg)
{
    struct shard *s = arg;
    for (struct list_node *n; (n = list_pop_front(&s->resends));) {
        struct resend *x = list_entry(n, struct resend, node);
        if (!search(x)) { // a log without snapshots must not hold up the searches of others
            list_push_back(&s->resends, &x->node);
            continue;
        }
        part_read_ends(x->part);
        free(x);
    }
    s->searchers--;
    shard_fiber_ends(s);
}

static void enqueue(const struct resend *resend)
{
    struct shard *s = resend->part->s;
    struct resend *x = malloc(sizeof(*x));
    if (!x)
        sl_panic("shard %u: out of memory for a resent batch", s->cfg.shard);
    *x = *resend;
    x->part->refs++;
    x->part->readers++;
    list_push_back(&s->resends, &x->node);
    if (s->searchers < SEARCHERS_MAX) {
        s->searchers++;
        shard_spawn(s, searcher, s);
    }
}

// Returns true if the out-of-sequence batch is older than all that the producer state lists. This file then sends its response.
bool resends_take(struct part *p, struct shard_append_part *ap, const uint8_t *batch,
                  const struct batch_info *b)
{
    const struct producer_entry *e = producer_state_find(log_producers(p->log), b->producer_id);
    struct producer_duplicate oldest;
    int32_t first = 0;
    if (!e || !producer_entry_oldest(e, &oldest, &first) || e->epoch != b->producer_epoch ||
        b->base_sequence < 0)
        return false;
    // Sequences wrap around, and each takes an offset. One that seems further behind than the log is long is really ahead.
    int32_t behind = batch_sequence_sub(first, b->base_sequence);
    if (behind <= b->last_offset_delta || behind > INT32_MAX / 2 || behind > oldest.base_offset)
        return false;
    struct resent_batch resent = {.bytes = batch,
                                  .info = *b,
                                  .before = oldest.base_offset,
                                  .memory_max = p->s->cfg.compactor.batch_bytes / SEARCHERS_MAX};
    if (SL_CANARY(RESEND_NOT_SEARCHED))
        append_finish(p->s, ap, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER, NULL);
    else
        enqueue(&(struct resend){.part = p, .ap = ap, .batch = resent});
    return true;
}
