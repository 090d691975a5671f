// Paces the appends of followers that are far behind their leaders, so that producers do not wait for them (catch_up.h).
//
// All such followers of a shard share one *slice*, a budget of journal bytes. Each batch is charged to it. When it is used up, further
// partitions queue, and are resumed in order once the slice's last commit group is durable. The shard also counts the bytes that it
// *owes* these followers: 1.5 times what arrives at their leaders, less what they have copied. That debt opens a *window* of bytes that
// may be in flight, and enlarges the slice, so that they always gain on their leaders.
#include "engine/shard/replication/catch_up.h"

#include "engine/shard/shard_private.h"

enum {
    SLICE_BYTES = 128 << 10, // lengthens a commit by about one round trip of a cloud volume
    // A batch that goes straight to its segment is charged this fraction of its bytes, so that a slice of large batches does not keep the
    // reactor long either.
    DIRECT_COST_PART = 32,
    WINDOW_SLICE_PART = 4, // the slice grows by the window divided by this
};

// A debt that is not updated for this long is dropped: its replicas have caught up. That is longer than a fetch round on a very slow
// disk.
static const uint64_t DEBT_NS = 15ULL * 1000 * 1000 * 1000;

void catch_up_set(struct part *p, bool background)
{
    p->replica->catches_up = background && !SL_CANARY(CATCH_UP_UNPACED);
    if (!p->replica->catches_up)
        log_set_priority(p->log, LOG_AWAITED);
}

// Copying 1.5 times the leader's rate costs the disk less than the same replica does in sync, when it writes each byte twice.
uint64_t catch_up_account(struct part *p, uint64_t arrived, uint64_t copied)
{
    struct catch_up *c = &p->s->catch_up;
    uint64_t due = SL_CANARY(CATCH_UP_WITHOUT_FLOOR) ? 0 : SL_MIN(arrived, (uint64_t)INT32_MAX) * 3 / 2;
    uint64_t now = reactor_now(p->s->r);
    int64_t owed = (now - c->counted_at < DEBT_NS ? c->owed : 0) + (int64_t)due - (int64_t)copied;
    c->counted_at = now;
    // The followers may be in credit by one response, so that the order of the partitions in it does not matter.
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
    SL_ASSERT(sequence); // such batches are never deferred, so a commit group will end the slice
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
