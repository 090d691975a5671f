// Keeps the journal entries of *direct* batches small. Such a batch is written straight to its segment, as part of a *range* of whole 4 KiB
// blocks (direct.h). Its entry carries only its *edges*: its bytes in partial blocks at its two ends (JE_EDGES). JE_HEADLESS omits the
// first edge, and JE_TAILLESS the last, where the range writes that block anyway. An *inline* batch is in the journal as a whole.
//
// A *run* is the batches of one log that follow each other in one commit group and one range. Only their bytes in the run's last, partial
// block need the journal. But when a batch ends in a block, it is not yet known whether a later batch will complete that block. So the
// entry is *held* outside the group's byte stream, with its space reserved. If the run grows, the held entries enter the group without
// their tails. If the run ends, or the group is sealed, they enter it with their tails.
//
// Without memory to hold an entry, the run ends and the entry is added as it is. After the journal has failed, entries are dropped.
#include "engine/log/journal/journal_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"

// An entry that is held back from the open commit group.
struct jheld {
    struct list_node node; // on journal.held
    struct jheld *next;    // the next held entry of the same run
    struct jentry e;
    uint64_t reserved; // bytes reserved for the entry in the open group
    uint8_t payload[]; // the partial blocks, or all of an inline batch
};

void jentry_omit_tail(struct jentry *e)
{
    e->flags = (e->flags & JE_INLINE ? JE_EDGES | JE_HEADLESS : e->flags) | JE_TAILLESS;
}

// Puts a held entry into the group. `end_in_range`: the range includes the block in which the batch ends.
static void release(struct journal *j, struct jheld *h, bool end_in_range)
{
    if (end_in_range)
        jentry_omit_tail(&h->e);
    const struct iovec payload = {.iov_base = h->payload, .iov_len = jentry_payload_len(&h->e)};
    list_remove(&h->node);
    j->open->held -= h->reserved;
    j->open->count--;
    if (!j->failed)
        journal_put(j, &h->e, &payload, 1);
    free(h);
}

void journal_release_held(struct journal *j)
{
    struct list_node *n;
    while ((n = list_first(&j->held))) {
        struct jheld *h = list_entry(n, struct jheld, node);
        release(j, h, h->e.flags & JE_INLINE ? SL_CANARY(SMALL_BATCH_NOWHERE) : SL_CANARY(RUN_OPEN_AT_SEAL));
    }
    j->held_round++;
}

// Copies the entry and its payload, and counts them in the open group. Returns NULL without memory.
static struct jheld *hold(struct journal *j, const struct jentry *e, const struct iovec *payload, uint32_t n)
{
    uint64_t bytes = jentry_payload_len(e), at = 0;
    struct jheld *h = malloc(sizeof(*h) + bytes);
    if (!h)
        return NULL;
    *h = (struct jheld){.e = *e, .reserved = journal_entry_need(bytes)};
    for (uint32_t i = 0; i < n; at += payload[i++].iov_len)
        memcpy(h->payload + at, payload[i].iov_base, payload[i].iov_len);
    SL_ASSERT(at == bytes && j->open->file);
    list_push_back(&j->held, &h->node);
    j->open->held += h->reserved;
    j->open->count++;
    j->open->urgent = true;
    j->open->slack_ns = SL_MIN(j->open->slack_ns, e->slack_ns);
    return h;
}

static void run_release(struct journal *j, struct journal_run *run, bool end_in_range)
{
    while (run->first) {
        struct jheld *h = run->first;
        run->first = h->next;
        release(j, h, end_in_range);
    }
}

uint64_t journal_add_batch(struct journal *j, struct journal_run *run, enum journal_run_step step,
                           const struct jentry *e, const struct iovec *payload, uint32_t n)
{
    uint32_t head, tail;
    if (run->round != j->held_round) // journal_release_held has freed the run's entries meanwhile
        *run = (struct journal_run){.round = j->held_round};
    if (step != RUN_WAITS)
        run_release(j, run, step == RUN_GROWS);
    bool undecided = step == RUN_WAITS || (jentry_held_edges(e, &head, &tail) && tail);
    struct jheld *h = undecided && !j->failed ? hold(j, e, payload, n) : NULL;
    if (!h) {
        run_release(j, run, false);
        return journal_add(j, e, payload, n);
    }
    *(run->first ? &run->last->next : &run->first) = h;
    run->last = h;
    return j->open->sequence;
}
