// A fetch response *pins* the *extents*, the memory blocks that its records lie in, until it is sent. This file counts the pinned
// bytes, separately for recent records, the read cache and remote records, and reports when responses hold too much of one of them.
//
// A response to a slow client gives its pins back early, and later asks for the same bytes with SHARD_REREAD (pins.h). They are copied
// from memory if they are still there, and otherwise read from the segment's file in a fiber. The reply is -EAGAIN while the partition is
// being truncated or is in the last step of a move to another log directory, or remote bytes are not in memory; -ESTALE if the partition
// or the file is gone; and -EIO if the log directory has failed.
#include "engine/shard/fetch/pins.h"

#include "engine/log/reread.h"
#include "engine/log/segment/cache.h"
#include "engine/log/tier_host.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdlib.h>

enum { AMPLE_PART = 4 }; // pins are scarce above 1 / AMPLE_PART of the memory that they lie in

bool pins_count(struct shard *s, const struct log_piece *pieces, uint32_t n)
{
    bool scarce = false;
    for (uint32_t i = 0; i < n; i++) {
        struct extent *e = pieces[i].ext;
        uint64_t *pinned = &s->pinned_tail, memory = s->cfg.tail_pool_bytes;
        if (e->cache) {
            pinned = &s->pinned_cold;
            memory = e->cache->limit;
        } else if (e->release) {
            pinned = &s->pinned_remote;
            memory = s->cfg.tier->memory_bytes;
        }
        if (!e->pins++) {
            e->pinned = pinned;
            *pinned += e->cap;
            reactor_count(s->r, METRIC_PINNED_BYTES, e->cap);
        }
        scarce |= *pinned > memory / AMPLE_PART;
    }
    return scarce;
}

void pins_uncount(struct shard *s, const struct log_piece *pieces, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        struct extent *e = pieces[i].ext;
        SL_ASSERT(e->pins > 0 && *e->pinned >= e->cap);
        if (--e->pins)
            continue;
        *e->pinned -= e->cap;
        reactor_count(s->r, METRIC_PINNED_BYTES, -(uint64_t)e->cap);
    }
}

struct reread_job {
    struct files_job job;
    struct part *p;
    struct shard_reread *q;
};

static void reread_file(struct files_job *job)
{
    struct reread_job *x = SL_CONTAINER_OF(job, struct reread_job, job);
    struct shard_reread *q = x->q;
    struct part *p = x->p;
    free(x);
    q->err = log_reread_file(p->log, &q->span, q->to, q->bytes);
    shard_reply(p->s, q->from, SHARD_REREAD, q);
    part_read_ends(p);
}

// Returns the result, or -EINPROGRESS if reread_file will reply. The replica's role does not matter, because these bytes were right for
// the response when it was made.
static int reread_start(struct part *p, struct shard_reread *q)
{
    if (shard_failure(p->s))
        return -EIO;
    if (part_is_frozen(p) || part_truncates(p))
        return -EAGAIN;
    int rc = q->span.remote ? tier_reread(p->log, &q->span, q->to, &q->bytes)
                            : log_reread_memory(p->log, &q->span, q->to, &q->bytes);
    q->missed = rc == -EAGAIN;
    struct reread_job *x = q->missed && !q->span.remote ? malloc(sizeof(*x)) : NULL;
    if (!x)
        return rc;
    *x = (struct reread_job){.p = p, .q = q};
    p->refs++;
    p->readers++;
    files_submit(&p->s->env, FILES_FETCHES, &x->job, reread_file);
    return -EINPROGRESS;
}

void pins_reread(struct shard *s, struct asker from, struct shard_reread *q)
{
    struct part *p = shard_find(s, &q->topic_id, q->partition);
    q->from = from;
    q->missed = false;
    q->err = p ? reread_start(p, q) : -ESTALE;
    if (q->err != -EINPROGRESS)
        shard_reply(s, from, SHARD_REREAD, q);
}
