// Which batches a producer sent at once, and where its transactions end.
//
// When one batch has lingered long enough, Java's producer and most others send the open batches of all partitions. So a *send* is a
// run of batches of different partitions that fits into the producer's linger time, and that time shows in which records shared a batch.
// librdkafka sends each batch by itself. It shows in where keys go, in batches that stay open across others' sends, or in the lack of
// idempotence, which is its default.
#include "bench/load/record/capture_private.h"

#include <math.h>

#include "engine/base/must.h"

enum {
    LINGER_MAX_MS = 1000,
    LINGER_STEPS = 10,  // of the search for it, which then is within 1 %
    SHARED_RARELY = 20, // if under one batch in so many has several records
    KEYS_NEEDED = 12,
    MARKERS_APART_MS = 20, // the markers of one transaction are written within this time
    END_TAKES_MS = 10,     // from a transaction's EndTxn to its markers
};
// Timestamps have whole milliseconds, so the search ends about this much too low; in proportion below one millisecond.
static const double ROUNDING_MS = 0.65;

// The batches of one producer, in the order of time.
struct batches {
    struct capture *c;
    struct spooled *v;
    size_t n;
    uint32_t producer, first_order;
    double linger; // ms
    // By partition: the last send and the last transaction that it was part of. Both are counted over all producers.
    uint64_t *in_send, *closed_in;
    uint64_t sends, transactions;
};

struct send {
    bool open;
    double first, last;        // ms
    size_t same_from, same_to; // the batches that have its last one's timestamp
};

static uint32_t partition_of(const struct batches *b, size_t i)
{
    return b->c->r->streams[b->v[i].stream].partition;
}

// The time of batch i, if those with its timestamp are spread over that millisecond.
static double fine_time(const struct batches *b, struct send *s, size_t i)
{
    if (i >= s->same_to)
        for (s->same_from = s->same_to = i; s->same_to < b->n && b->v[s->same_to].time == b->v[i].time;)
            s->same_to++;
    return (double)b->v[i].time + ((double)(i - s->same_from) + 0.5) / (double)(s->same_to - s->same_from);
}

static double first_time(const struct batches *b, size_t i, double last)
{
    return b->v[i].span ? (double)(b->v[i].time - b->v[i].span) + 0.5 : last;
}

// Adds batch i to the send, or begins a new one with it. Returns whether it was added: if it was open before the send's last record,
// or ends within the linger time.
static bool join(struct batches *b, struct send *s, size_t i)
{
    double last = fine_time(b, s, i), first = first_time(b, i, last);
    bool joins = s->open && b->in_send[partition_of(b, i)] != b->sends &&
                 (first + 0.5 < s->last || last <= s->first + b->linger);
    b->sends += !joins;
    b->in_send[partition_of(b, i)] = b->sends;
    s->open = true;
    s->first = joins ? SL_MIN(s->first, first) : first;
    s->last = last;
    return joins;
}

// The log shows the truth where a record follows another one of its partition: they shared a batch, or not. The linger time is too
// long if it joins more of those that did not than it parts of those that did.
static bool linger_is_too_long(struct batches *b)
{
    int64_t excess = 0;
    struct send s = {0};
    for (size_t i = 0; i < b->n; i++) {
        double last = fine_time(b, &s, i), first = first_time(b, i, last), end = s.first + b->linger;
        bool within = s.open && first <= end;
        excess += within && b->in_send[partition_of(b, i)] == b->sends;
        excess -= b->v[i].records > 1 && last > (within ? end : first + b->linger);
        (void)join(b, &s, i);
    }
    return excess > 0;
}

// A round-robin producer comes back to a partition only after a lap of all, so the search ends at the time of a lap. It shows in
// sends that take most partitions and most of that time, with one record for each. A burst for all partitions is shorter.
static bool linger_is_a_lap(struct batches *b)
{
    uint64_t before = b->sends, partitions = 0, shared = 0;
    double length = 0;
    struct send s = {0};
    for (size_t i = 0; i < b->n; i++) {
        double previous = s.last;
        partitions += b->in_send[partition_of(b, i)] <= before;
        shared += b->v[i].records > 1;
        length += join(b, &s, i) ? s.last - previous : 0;
    }
    uint64_t sends = b->sends - before;
    return shared * SHARED_RARELY < b->n && 2 * b->n > sends * partitions &&
           2 * length > (double)sends * b->linger;
}

static void estimate_linger(struct batches *b)
{
    double low = 0.05, high = LINGER_MAX_MS;
    for (int step = 0; step < LINGER_STEPS; step++) {
        b->linger = sqrt(low * high);
        *(linger_is_too_long(b) ? &high : &low) = b->linger;
    }
    b->linger = low;
    b->linger = linger_is_a_lap(b) ? 0 : low + ROUNDING_MS * SL_MIN(low, 1.0);
}

// Whether many batches were open while an earlier send left without them. Sends to different brokers are independent.
static bool partitions_linger_apart(struct batches *b)
{
    uint32_t broker = b->c->r->partitions[partition_of(b, 0)].broker;
    uint64_t sends = 0, crossed = 0;
    struct send s = {0};
    for (size_t i = 0; i < b->n; i++) {
        uint32_t leader = b->c->r->partitions[partition_of(b, i)].broker;
        double sent = s.last;
        if (leader != broker || join(b, &s, i))
            continue;
        sends++;
        crossed += s.first + 1 < sent;
    }
    return crossed > sends / 3;
}

static bool sends_singly(struct batches *b)
{
    const struct capture_producer *p = b->c->producers[b->producer];
    bool known = p->keys >= KEYS_NEEDED && p->keys_by_crc != p->keys_by_murmur;
    if (known && p->keys_by_crc == p->keys)
        return true;
    if (!(p->flags & RECORDING_HAS_ID) && !(known && p->keys_by_murmur == p->keys))
        return true;
    return partitions_linger_apart(b);
}

// Timestamps have whole milliseconds. Without an offset within them, all producers of a replay would send in step.
static int64_t microseconds(const struct batches *b, int64_t ms)
{
    return ms * 1000 + (int64_t)(sl_hash_pair(b->producer, (uint64_t)ms) % 1000);
}

// Times the sends among the batches from `from` to before `to`.
static void time_sends(struct batches *b, size_t from, size_t to, bool single)
{
    struct send s = {0};
    for (size_t i = from; i < to; i++)
        if (!single && join(b, &s, i))
            b->v[i - 1].more = true;
    for (size_t i = to; i-- > from;) {
        b->v[i].time = b->v[i].more ? b->v[i + 1].time : microseconds(b, b->v[i].time);
        b->v[i].order = b->first_order + 2 * (uint32_t)i;
    }
}

// Where the transaction that begins with batch `from` ends: before a batch with a later marker, or behind a marker of its own. Times
// are not exact, so a batch of the previous transaction can be among its batches.
static size_t transaction_end(struct batches *b, size_t from)
{
    int64_t end = b->v[from].txn_end;
    size_t i = from;
    b->transactions++;
    for (; i < b->n && b->v[i].txn_end <= end + MARKERS_APART_MS; i++) {
        if (b->closed_in[partition_of(b, i)] == b->transactions)
            break;
        if (b->v[i].closes && b->v[i].txn_end >= end - MARKERS_APART_MS)
            b->closed_in[partition_of(b, i)] = b->transactions;
    }
    return i;
}

// A transaction that was still open at the end of the recording commits there.
static void time_transaction(struct batches *b, size_t from, size_t to, bool single)
{
    const struct spooled *first = &b->v[from], *last = &b->v[to - 1];
    int64_t next = to < b->n ? b->v[to].time : (int64_t)b->c->r->length_ms - 1;
    int64_t ms = SL_MAX(last->time, SL_MIN((int64_t)first->txn_end - END_TAKES_MS, next));
    time_sends(b, from, to, single);
    spool_add(&b->c->spool, &(struct spooled){.time = microseconds(b, ms),
                                              .stream = last->stream,
                                              .order = last->order + 1,
                                              .kind = first->aborts ? RECORDING_ABORT : RECORDING_COMMIT});
}

static void time_producer(struct batches *b)
{
    uint32_t *flags = &b->c->r->producers[b->producer];
    estimate_linger(b);
    bool single = sends_singly(b);
    *flags |= single ? RECORDING_SINGLE : 0;
    if (!(*flags & RECORDING_TRANSACTIONAL)) {
        time_sends(b, 0, b->n, single);
        return;
    }
    for (size_t from = 0, to; from < b->n; from = to) {
        to = transaction_end(b, from);
        time_transaction(b, from, to, single);
    }
}

// What was dropped comes last.
static uint32_t producer_of(const struct recording *r, const struct spooled *item)
{
    return item->kind == SPOOL_DROPPED ? UINT32_MAX : r->streams[item->stream].producer;
}

static int by_producer(const void *a, const void *b, void *arg)
{
    const struct spooled *x = a, *y = b;
    uint32_t p = producer_of(arg, x), q = producer_of(arg, y);
    if (p != q)
        return p < q ? -1 : 1;
    if (x->time != y->time)
        return x->time < y->time ? -1 : 1;
    if (x->txn_end != y->txn_end)
        return x->txn_end < y->txn_end ? -1 : 1;
    if (x->span != y->span) // what was opened earlier was sent earlier
        return x->span > y->span ? -1 : 1;
    return (x->order > y->order) - (x->order < y->order);
}

void sends_infer(struct capture *c)
{
    struct spool *s = &c->spool;
    struct batches b = {.c = c,
                        .in_send = must_calloc(c->r->partitions_n, sizeof(*b.in_send)),
                        .closed_in = must_calloc(c->r->partitions_n, sizeof(*b.closed_in))};
    size_t at = 0;
    spool_sort(s, by_producer, c->r);
    for (; at < s->n && s->v[at].kind != SPOOL_DROPPED; at += b.n) {
        b.v = &s->v[at];
        b.producer = producer_of(c->r, b.v);
        b.first_order = 2 * (uint32_t)at;
        for (b.n = 1; at + b.n < s->n && producer_of(c->r, &b.v[b.n]) == b.producer;)
            b.n++;
        time_producer(&b);
    }
    for (; at < s->n; at++)
        s->v[at].order = 2 * (uint32_t)at;
    free(b.in_send);
    free(b.closed_in);
}
