// Decides when a replica in a cluster may use write caching, and so acknowledge records that are only in memory.
// docs/internals/replication.md has the rules.
//
// Such a replica may come back from a crash with less than it has acknowledged, and the next start has to know. So it has a *flag*: an
// entry in a small file of its shard (engine/log/journal/store.h). The log gets the topic's write.caching only once the flag is durable.
// When caching is turned off, the flag is removed only after the cached records are durable. One fiber for each shard rewrites the file.
//
// If that write fails for a lack of space or another resource, it is retried, and replicas without a flag keep syncing meanwhile. Any
// other error takes the log directory offline.
#include "engine/shard/shard_private.h"

#include "engine/base/must.h"

// The pause before the flags are checked or written again.
static const uint64_t AGAIN_NS = 50ull * 1000 * 1000;

static bool is_wanted(const struct caching *c)
{
    return c->configured && c->allowed;
}

static bool is_in_force(const struct caching *c)
{
    return is_wanted(c) && (c->flag == FLAG_DURABLE || SL_CANARY(CACHING_UNFLAGGED));
}

// Turns the log's write caching on or off to match is_in_force.
static void update_log(struct part *p)
{
    struct log_config cfg = *log_get_config(p->log);
    if (cfg.write_caching == is_in_force(&p->replica->caching))
        return;
    cfg.write_caching = !cfg.write_caching;
    log_set_config(p->log, &cfg);
}

// ---- the file ---------------------------------------------------------------------------------------------------------------
static bool has_cached_records(const struct part *p)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    return e.durable_end < SL_MIN(p->replica->caching.cached_end, e.appended_end);
}

struct flag_list {
    struct store_log_id *v;
    uint32_t n, cap;
    bool grows; // the list has a flag that is not durable yet
};

// Lists the partitions that need a flag. One that only waits for its cached records to become durable causes another pass.
static void list_flags(struct shard *s, struct flag_list *list)
{
    for (struct part *p = s->parts; p; p = p->hh.next) {
        struct caching *c = &p->replica->caching;
        if (!is_wanted(c) && (c->flag == FLAG_NONE || !has_cached_records(p))) {
            c->flag = FLAG_NONE;
            continue;
        }
        s->flags.stale |= !is_wanted(c);
        list->grows |= c->flag != FLAG_DURABLE;
        if (c->flag == FLAG_NONE)
            c->flag = FLAG_WRITING;
        MUST_ROOM(list->v, list->n, list->cap);
        list->v[list->n++] = (struct store_log_id){p->key.topic_id, p->key.partition};
    }
}

// Fiber. Rewrites the file if its flags have changed, and then turns caching on for the new ones. Returns 0 or -errno.
static int write_flags(struct shard *s)
{
    struct flag_list list = {0};
    list_flags(s, &list);
    bool differs = list.grows || list.n != s->flags.written;
    int rc = differs ? store_write_caching(s->store, s->cfg.shard, list.v, list.n) : 0;
    s->flags.written = rc ? UINT32_MAX : list.n;
    free(list.v);
    for (struct part *p = s->parts; p && !rc; p = p->hh.next)
        if (p->replica->caching.flag == FLAG_WRITING) {
            p->replica->caching.flag = FLAG_DURABLE;
            update_log(p);
        }
    return rc;
}

static void flags_fiber(void *arg)
{
    struct shard *s = arg;
    while (s->flags.stale && !s->stopping && !s->env.failed) {
        s->flags.stale = false;
        int rc = write_flags(s);
        s->flags.stale |= rc != 0;
        if (io_is_shortage(rc))
            SL_LOG_EVERY(10000, SL_WARN, "shard", "a change of write.caching has to wait dir=%s error=%s",
                         s->cfg.dir, strerror(-rc));
        else if (rc)
            background_fail(s, "writing the caching flags", rc);
        if (s->flags.stale)
            shard_pause(s, AGAIN_NS);
    }
    s->flags.writing = false;
    shard_fiber_ends(s);
}

static void write_soon(struct shard *s)
{
    s->flags.stale = true;
    if (s->flags.writing || s->stopping || s->env.failed)
        return;
    s->flags.writing = true;
    shard_spawn(s, flags_fiber, s);
}

// ---- changes ----------------------------------------------------------------------------------------------------------------
static void review(struct part *p)
{
    const struct caching *c = &p->replica->caching;
    update_log(p);
    if (is_wanted(c) != (c->flag != FLAG_NONE))
        write_soon(p->s);
}

void caching_configure(struct part *p, const struct log_config *cfg)
{
    struct log_config own = *cfg;
    p->replica->caching.configured = cfg->write_caching && !cfg->provisional;
    own.write_caching = is_in_force(&p->replica->caching);
    log_set_config(p->log, &own);
    review(p);
}

void replica_allow_caching(struct part *p, bool allowed)
{
    p->replica->caching.allowed = allowed;
    review(p);
}

bool replica_may_have_cached(const struct part *p)
{
    return p->replica->caching.flag != FLAG_NONE || is_wanted(&p->replica->caching);
}

void caching_change_shard(struct part *p, struct shard *from)
{
    SL_ASSERT(!has_cached_records(p));
    if (p->replica->caching.flag != FLAG_NONE)
        write_soon(from);
    p->replica->caching.flag = FLAG_NONE;
    review(p);
}

// ---- appends ----------------------------------------------------------------------------------------------------------------
// After a crash of all nodes the coordinator may have completed a transaction, so every electable replica needs its batches on disk.
bool caching_must_sync(const struct part *p, const struct batch_info *b)
{
    bool transactional = batch_info_is_transactional(b) && !SL_CANARY(TXN_REPLICATED_IN_MEMORY);
    // A follower that catches up may replace replicas that have these records on disk, when its reassignment completes.
    bool committed = b->base_offset < p->replicated && !SL_CANARY(COMMITTED_IN_MEMORY);
    return transactional || committed;
}

void caching_on_append(struct part *p, const struct log_append *la)
{
    struct caching *c = &p->replica->caching;
    // The minimum drops an end that a truncation has removed.
    c->cached_end = la->cached ? la->last_offset + 1 : SL_MIN(c->cached_end, la->base_offset);
}
