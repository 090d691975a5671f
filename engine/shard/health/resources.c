// Detects bounded resources that are stuck, and samples those of the shards: append memory, the journal, the read cache and open segment
// files (resources.h).
//
// A sample has the resource's use, its oldest waiter, and a number that changes whenever a waiter is served. resource_is_stuck counts the
// samples that have waiters while that number stays the same. The shards of one reactor (its *row*) are added up, except those whose log
// directory has failed.
#include "engine/shard/health/resources.h"

#include "engine/log/segment/cache.h"
#include "engine/shard/health/health.h"
#include "engine/shard/shard_private.h"

// This many samples in a row without waiters reset the count. Waiters that time out and come again leave shorter gaps.
enum { CALM_SAMPLES = 3 };

const char *resource_name(enum bounded_resource which)
{
    static const char *const NAMES[BOUNDED_COUNT] = {"request_memory", "response_memory",  "receive_buffers",
                                                     "append_memory",  "journal",          "read_cache",
                                                     "segment_files",  "internal_requests"};
    SL_ASSERT(which < BOUNDED_COUNT);
    return NAMES[which];
}

void resource_note_waiter(struct resource_sample *s, uint64_t since)
{
    if (!s->waiting_since || since < s->waiting_since)
        s->waiting_since = since;
}

bool resource_is_stuck(struct resource_history *h, const struct resource_sample *s)
{
    h->calm = s->waiting_since ? 0 : h->calm + 1;
    if (s->progress != h->progress || s->excused || h->calm >= CALM_SAMPLES)
        h->blocked = 0;
    else if (s->waiting_since)
        h->blocked++;
    h->progress = s->progress;
    return h->blocked >= RESOURCE_STUCK_SAMPLES;
}

static void sample_appends(struct shard *s, struct resource_sample *memory, struct resource_sample *journal)
{
    struct buf_pool_stats pool;
    buf_pool_get_stats(s->env.tail_pool, &pool);
    memory->used += pool.in_use - s->env.retained_bytes;
    list_foreach(node, &s->holds[HOLD_ROOM])
        resource_note_waiter(memory, list_entry(node, struct part, hold_node)->room_since);
    journal->used += journal_used_bytes(s->journal);
    if (!list_empty(&s->holds[HOLD_JOURNAL]))
        resource_note_waiter(journal, s->journal_waits_since);
    memory->progress = journal->progress += journal_durable_sequence(s->journal) + s->pace.steps;
    // A full disk must not make the broker unready, so that consumers and deletions still reach it (S8).
    memory->excused = journal->excused |=
        background_short_since(s) || s->disk.health->dirs[s->cfg.dir_no].state == DIR_FULL;
}

// A wait for the cache ends soon, with or without memory. Only getting memory is progress, and a refusal counts as a waiter.
static void sample_cache(struct cache *c, struct resource_sample *s)
{
    struct list_node *first = list_first(&c->waiting);
    s->used += c->pinned;
    s->progress += c->moved_at;
    if (first)
        resource_note_waiter(s, list_entry(first, struct cache_ticket, node)->since);
    if (c->refused_since)
        resource_note_waiter(s, c->refused_since);
    c->refused_since = 0;
}

// Each lane is a queue of jobs that wait for a file. It has made progress if another job is first, which shows in that job's start time.
static void sample_files(struct files *f, struct resource_sample *s)
{
    s->used += f->n;
    for (int lane = 0; lane < FILES_LANES; lane++) {
        if (list_empty(&f->waiting[lane]))
            continue;
        uint64_t since = list_entry(f->waiting[lane].next, struct files_job, node)->since;
        resource_note_waiter(s, since);
        s->progress += since;
    }
}

void resources_sample_shards(struct reactor *r, struct resource_sample out[BOUNDED_COUNT])
{
    const struct shard *front = shard_on(r);
    for (uint32_t i = 0; front && i < front->row->n; i++) {
        struct shard *s = front->row->shards[i];
        if (!s->journal || s->env.failed)
            continue;
        sample_appends(s, &out[BOUNDED_APPEND_MEMORY], &out[BOUNDED_JOURNAL]);
        sample_cache(s->env.cache, &out[BOUNDED_READ_CACHE]);
        sample_files(&s->env.files, &out[BOUNDED_SEGMENT_FILES]);
    }
}
