// Runs: direct batches of one log that follow each other in one commit group and one range (direct.h). Only the last one's tail
// edge goes to the journal. Whether a batch is the last is not known when it is added, so its entry is *held* outside the group's
// stream, with its space reserved, until the log's next entry comes or the group is sealed.
#include "engine/log/journal/journal_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/canary.h"

struct jheld {
    struct list_node node;
    struct jentry e;
    uint64_t reserved; // in the open group
    uint8_t edges[];
};

static void release(struct journal *j, struct jheld *h, bool continued)
{
    if (continued)
        h->e.flags |= JE_TAILLESS;
    const struct iovec edges = {.iov_base = h->edges, .iov_len = jentry_payload_len(&h->e)};
    list_remove(&h->node);
    j->open->held -= h->reserved;
    j->open->count--;
    if (!j->failed)
        journal_put(j, &h->e, &edges, 1);
    free(h);
}

void journal_release_held(struct journal *j)
{
    struct list_node *n;
    while ((n = list_first(&j->held)))
        release(j, list_entry(n, struct jheld, node), SL_CANARY(RUN_OPEN_AT_SEAL));
    j->held_round++;
}

static struct jheld *hold(struct journal *j, const struct jentry *e, const struct iovec *payload, uint32_t n)
{
    uint64_t bytes = jentry_payload_len(e), at = 0;
    struct jheld *h = malloc(sizeof(*h) + bytes);
    if (!h)
        return NULL;
    *h = (struct jheld){.e = *e, .reserved = journal_entry_need(bytes)};
    for (uint32_t i = 0; i < n; at += payload[i++].iov_len)
        memcpy(h->edges + at, payload[i].iov_base, payload[i].iov_len);
    SL_ASSERT(at == bytes && j->open->file);
    list_push_back(&j->held, &h->node);
    j->open->held += h->reserved;
    j->open->count++;
    j->open->urgent = true;
    return h;
}

uint64_t journal_add_batch(struct journal *j, struct journal_run *run, bool joins, const struct jentry *e,
                           const struct iovec *payload, uint32_t n)
{
    uint32_t head, tail;
    if (run->held && run->round == j->held_round)
        release(j, run->held, joins && (e->flags & JE_EDGES || SL_CANARY(INLINE_INSIDE_RUN)));
    bool may_go_on = !j->failed && jentry_held_edges(e, &head, &tail) && tail;
    *run = (struct journal_run){.held = may_go_on ? hold(j, e, payload, n) : NULL, .round = j->held_round};
    return run->held ? j->open->sequence : journal_add(j, e, payload, n);
}
