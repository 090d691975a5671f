// An idempotent producer that behaves as Java's does with its defaults; see cluster.h.
//
// Up to five batches are in flight on one connection. Those that fail are sent again one at a time, in order, with their sequences.
// OUT_OF_ORDER_SEQUENCE_NUMBER for the oldest one would make Java's take a new epoch and write records twice: here it fails the seed.
#include "tests/sim/cluster/cluster.h"

#include "tests/sim/repeated_ids.h"

enum { REMEMBERED = 32 };

struct acknowledged {
    int64_t offset;
    int32_t sequence, records;
};

struct producer {
    struct visitor v;
    struct history *h;
    struct stamp stamp;
    struct batch_options options;
    uint32_t losses; // caching_renews
    struct batch_builder batches[CLUSTER_IN_FLIGHT];
    struct produced queue[CLUSTER_IN_FLIGHT]; // oldest first
    struct acknowledged past[REMEMBERED];     // a ring
    uint32_t past_n;
};

static void fill(struct producer *p, struct produced *b)
{
    struct batch_builder *own = &p->batches[b->batch - p->batches], spare = *own;
    p->stamp.number++;
    p->options.base_sequence += visitor_fill(&p->v, p->stamp, &p->options);
    *own = p->v.batch;
    p->v.batch = spare;
}

static void check(const struct producer *p, int16_t error, bool is_oldest)
{
    if (error && !clients_may_retry(p->v.c, error) &&
        (is_oldest || error != KERR_OUT_OF_ORDER_SEQUENCE_NUMBER))
        HISTORY_FAIL(p->h, "producer %u gets %s for its oldest batch in flight", p->stamp.writer,
                     kerr_name(error));
}

static void write_burst(struct producer *p)
{
    struct cluster *c = p->v.c;
    bool is_oldest = true;
    uint32_t n = visitor_produce_all(&p->v, p->h, -1, NULL, p->queue, CLUSTER_IN_FLIGHT);
    for (struct produced *b = p->queue; b < p->queue + n; b++) {
        check(p, b->error, is_oldest);
        is_oldest &= !b->error;
    }
    for (struct produced *b = p->queue; b < p->queue + n; b++) {
        while (b->error && !c->ending && p->losses == p->h->cache.losses) {
            (void)visitor_produce_all(&p->v, p->h, -1, NULL, b, 1);
            check(p, b->error, true);
        }
        if (!b->error && p->losses == p->h->cache.losses)
            p->h->retained = b->offset;
        if (!b->error)
            p->past[p->past_n++ % REMEMBERED] =
                (struct acknowledged){b->offset, batch_base_sequence(b->batch->buf), b->batch->count};
    }
    for (; n; n--) {
        struct produced done = p->queue[0];
        memmove(p->queue, p->queue + 1, sizeof(p->queue) - sizeof(done));
        p->queue[CLUSTER_IN_FLIGHT - 1] = done;
        fill(p, &done);
    }
}

// See repeated_ids.h. The batch may be among the last five of a deposed leader.
static void repeat_id(struct producer *p)
{
    struct history *h = p->h;
    struct run *r = h->c->r;
    struct batch_options options = p->options;
    if (p->past_n <= CLUSTER_IN_FLIGHT || h->cache.toggled || h->c->ending || !repeated_ids_due(r))
        return;
    uint32_t back =
        CLUSTER_IN_FLIGHT + run_below(r, SL_MIN(p->past_n, (uint32_t)REMEMBERED) - CLUSTER_IN_FLIGHT);
    const struct acknowledged *original = &p->past[(p->past_n - 1 - back) % REMEMBERED];
    int32_t node = p->v.node, epoch = h->leader_epoch;
    options.base_sequence = original->sequence;
    while (visitor_fill(&p->v, (struct stamp){.writer = p->stamp.writer}, &options) != original->records)
        continue;
    int16_t error = visitor_produce(&p->v, h, 1, NULL);
    if ((!error || error == KERR_DUPLICATE_SEQUENCE_NUMBER) && node == h->leader && epoch == h->leader_epoch)
        HISTORY_FAIL(h, "new records with the producer id and sequence of offset %lld were acknowledged",
                     (long long)original->offset);
}

void producer_work(void *history)
{
    struct history *h = history;
    struct cluster *c = h->c;
    struct producer p = {.h = h, .stamp.writer = c->writers++};
    p.options =
        (struct batch_options){.producer_id = CLUSTER_PRODUCER_IDS + p.stamp.writer, .leader_epoch = -1};
    visitor_init(&p.v, c);
    for (uint32_t i = 0; i < CLUSTER_IN_FLIGHT; i++) {
        p.queue[i].batch = &p.batches[i];
        fill(&p, &p.queue[i]);
    }
    h->retained = 0;
    while (!c->ending) {
        bool renews = caching_renews(h, &p.losses, &p.options);
        for (uint32_t i = 0; renews && i < CLUSTER_IN_FLIGHT; i++)
            fill(&p, &p.queue[i]);
        write_burst(&p);
        repeat_id(&p);
        if (h->acks >= CLUSTER_CALM_ACKS)
            visitor_pause(&p.v);
    }
    for (uint32_t i = 0; i < CLUSTER_IN_FLIGHT; i++)
        batch_builder_destroy(&p.batches[i]);
    visitor_end(&p.v);
    c->clients--;
}
