// See catch_up.h.
#include "engine/shard/replication/catch_up.h"

#include "engine/shard/shard_private.h"

enum {
    SLICE_BYTES = 128 << 10, // lengthen a commit by about a round trip of a cloud volume
    DIRECT_COST_PART = 32,   // of their bytes, so that a slice of large batches is a short turn too
    WINDOW_SLICE_PART = 4,
};

// Longer than a round on a very slow disk. An older debt was that of replicas which have caught up.
static const uint64_t DEBT_NS = 15ULL * 1000 * 1000 * 1000;

void catch_up_set(struct part *p, bool background)
{
    p->replica->catches_up = background && !SL_CANARY(CATCH_UP_UNPACED);
    if (!p->replica->catches_up)
        log_set_priority(p->log, LOG_AWAITED);
}

// Half as much again costs the disk less than the same replica does in sync, when it writes each byte twice.
uint64_t catch_up_account(struct part *p, uint64_t arrived, uint64_t copied)
{
    struct catch_up *c = &p->s->catch_up;
    uint64_t due = SL_CANARY(CATCH_UP_WITHOUT_FLOOR) ? 0 : SL_MIN(arrived, (uint64_t)INT32_MAX) * 3 / 2;
    uint64_t now = reactor_now(p->s->r);
    int64_t owed = (now - c->counted_at < DEBT_NS ? c->owed : 0) + (int64_t)due - (int64_t)copied;
    c->counted_at = now;
    // They may be ahead by a response: the order of its partitions must not matter.
    c->owed = SL_MIN(SL_MAX(owed, -(int64_t)CATCH_UP_RESPONSE_BYTES),
                     (int64_t)CATCH_UP_WINDOW_MAX * CATCH_UP_WINDOW_PART);
    return catch_up_window(c);
}

void catch_up_begin(struct part *p, uint32_t bytes)
{
    if (!p->replica->catches_up)
        return;
    bool direct = bytes >= DEFER_SMALL_RUN || direct_wants_small_run(p->log, bytes);
    log_set_priority(p->log, direct ? LOG_BACKGROUND_DIRECT : LOG_BACKGROUND_INLINE);
}

static bool is_spent(const struct catch_up *c)
{
    return c->spent >= SLICE_BYTES + catch_up_window(c) / WINDOW_SLICE_PART;
}

bool catch_up_admit(struct part *p)
{
    struct catch_up *c = &p->s->catch_up;
    list_remove(&p->replica->awaits_slice);
    if (!p->replica->catches_up || !is_spent(c))
        return true;
    list_push_back(&c->waiting, &p->replica->awaits_slice);
    return false;
}

void catch_up_count(struct part *p, uint32_t bytes, uint64_t sequence, bool direct)
{
    struct catch_up *c = &p->s->catch_up;
    if (!p->replica->catches_up)
        return;
    SL_ASSERT(sequence); // such batches are never deferred, so that group will end the slice
    c->spent += JOURNAL_ENTRY + (direct ? bytes / DIRECT_COST_PART : bytes);
    c->sequence = sequence;
}

void catch_up_on_durable(struct shard *s, uint64_t sequence)
{
    struct catch_up *c = &s->catch_up;
    struct list_node *n;
    if (!c->spent || sequence < c->sequence)
        return;
    c->spent = 0;
    while (!is_spent(c) && (n = list_pop_front(&c->waiting)))
        append_resume(list_entry(n, struct replica, awaits_slice)->part);
}

void catch_up_init(struct shard *s)
{
    list_init(&s->catch_up.waiting);
}
