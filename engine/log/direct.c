// The direct path's ranges: opened by appends, written, completed. See direct.h.
#include "engine/log/direct.h"

#include "engine/base/canary.h"
#include "engine/base/point.h"
#include "engine/log/journal/bulk.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { BACKLOG_SPAN = 8 }; // appends over which a log's backlog is averaged

struct direct {
    struct list_node node;  // on the log's list, in order
    struct list_node queue; // on direct_env.waiting
    struct list_node all;
    struct log *l;
    struct segment *s;
    int64_t before, end; // offsets
    uint32_t from, to;
    struct whole_write write;
    uint64_t number;
    uint64_t sequence; // the group of its last batch
    bool flying, done;
    bool background;  // `transfer` is that of a piece, and it does not count in direct_env.flying
    bool syncs_later; // it is written without RWF_DSYNC
    struct io_transfer transfer;
    struct io_op op;
    struct iovec iov[DIRECT_IOV_MAX];
};

static void on_again(struct timer *t);

void direct_env_init(struct log_env *env, const struct direct_config *cfg)
{
    struct direct_env *d = &env->direct;
    d->cfg = *cfg;
    d->env = env;
    space_wait_init(&d->space, on_again);
    obj_pool_init(&d->pool, sizeof(struct direct), SIZE_MAX);
    list_init(&d->waiting);
    list_init(&d->all);
    list_init(&d->unconfirmed);
}

// Those in flight are forgotten: their io has gone.
void direct_env_destroy(struct direct_env *d)
{
    struct list_node *n;
    while ((n = list_pop_front(&d->all))) {
        struct direct *x = list_entry(n, struct direct, all);
        list_remove(&x->node);
        list_remove(&x->queue);
        (void)space_wait_remove(&x->write);
        obj_pool_free(&d->pool, x);
    }
    obj_pool_destroy(&d->pool);
}

// ---- which ------------------------------------------------------------------------------------------------------------
static struct direct *newest(const struct log *l)
{
    struct list_node *n = list_last(&l->directs);
    return n ? list_entry(n, struct direct, node) : NULL;
}

// The range that the batch would lengthen, or NULL.
static struct direct *range_open(const struct log *l, const struct segment *s, uint32_t most)
{
    struct direct *x = newest(l);
    return x && !x->flying && !x->done && x->s == s && x->to - x->from < most ? x : NULL;
}

// Where a new range begins.
static uint32_t range_from(const struct segment *s, uint32_t pos)
{
    uint32_t block = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK);
    uint32_t written = SL_MAX(SL_ALIGN_UP(s->flushed, (uint32_t)IO_BLOCK), s->wb_end);
    if (SL_CANARY(DIRECT_OVER_BLOCK))
        return block;
    return block >= written ? block : SL_ALIGN_UP(pos, (uint32_t)IO_BLOCK);
}

// The backlog from which a log is worth a request of its own.
static uint64_t backlog_needed(const struct log_env *env)
{
    const struct direct_env *d = &env->direct;
    if (!d->cfg.adaptive)
        return d->cfg.min;
    return policy_backlog_needed(write_path_is_direct(&env->sched.disk->path), d->backlog,
                                 env->sched.queues[IO_COMMIT].bytes);
}

// What a log has waiting for the disk is about what its next range would hold.
static bool by_backlog(struct log *l, const struct segment *s, uint32_t bytes)
{
    struct direct_env *d = &l->env->direct;
    uint64_t backlog = s->size - log_durable_position(l, s),
             weight = SL_MIN(bytes, (uint32_t)DIRECT_RANGE_MAX);
    d->backlog = (d->backlog * (DIRECT_RANGE_MAX - weight) + backlog * weight) / DIRECT_RANGE_MAX;
    l->backlog = l->direct ? l->backlog - l->backlog / BACKLOG_SPAN + backlog / BACKLOG_SPAN : backlog;
    uint64_t needed = backlog_needed(l->env);
    l->direct = backlog >= needed || (l->direct && l->backlog >= needed - needed / 4);
    return l->direct;
}

// One in two; in every other partition three in four, so that several small batches in a row are likely.
static bool by_chance(struct log *l)
{
    uint8_t coin;
    io_random(reactor_io(l->env->r), &coin, 1);
    return coin & (l->partition % 2 ? 1 : 3);
}

static bool has_file(const struct log *l, const struct segment *s)
{
    SL_POINT_IF(s->name != SEG_NAMED, "append-to-unnamed");
    if (s->name != SEG_NAMED && !SL_CANARY(DIRECT_UNNAMED))
        return false; // until its name is durable (S9)
    // A range needs the file, and keeps it open.
    return s->file >= 0 && !files_over_limit(&l->env->files);
}

// The sync of a range would wait for a syncfs in flight (S8), and the journal does not.
static bool may_open(const struct log *l, const struct segment *s)
{
    if (l->env->store && bulk_is_syncing(l->env->store))
        return false;
    return s->cov_n < DIRECT_COV_MAX && l->env->direct.pool.in_use < DIRECT_OPEN_MAX;
}

bool direct_is_possible(const struct log *l, const struct segment *s)
{
    return l->env->direct.cfg.min && has_file(l, s) && may_open(l, s);
}

bool direct_wants_small_run(struct log *l, uint32_t bytes)
{
    const struct direct_config *c = &l->env->direct.cfg;
    return c->random ? by_chance(l) : !c->adaptive && bytes >= c->min;
}

static bool is_wanted(struct log *l, const struct segment *s, uint32_t bytes)
{
    const struct direct_env *d = &l->env->direct;
    bool wanted = by_backlog(l, s, bytes);
    if (d->cfg.random)
        wanted = by_chance(l);
    return wanted && has_file(l, s);
}

// Ranges that are written and only wait behind a slow one do not count, or it would change how other logs write (S7).
static bool is_crowded(const struct log_env *env)
{
    return policy_is_crowded(env->direct.flying + env->direct.waiting_n);
}

// By this log's own ranges: another log's slow write must not count (S7).
// Not with write caching, where it limits what a crash can take (S12).
static uint32_t slack_ns(const struct log *l)
{
    return l->cfg.write_caching || l->priority != LOG_AWAITED ? 0 : policy_slack_ns(l->range_ns);
}

struct direct_choice direct_choose(struct log *l, struct segment *s, uint32_t pos, uint32_t bytes,
                                   enum direct_want want)
{
    const struct direct_env *d = &l->env->direct;
    bool joins = range_open(l, s, want == DIRECT_ALWAYS ? UINT32_MAX : DIRECT_RANGE_MAX) != NULL;
    struct direct_choice way = {.flags = JE_INLINE,
                                .step = joins && SL_CANARY(INLINE_INSIDE_RUN) ? RUN_GROWS : RUN_ENDS};
    if (want == DIRECT_NEVER || !d->cfg.min)
        return way;
    if (want == DIRECT_IF_FASTER && !(is_wanted(l, s, bytes) && (joins || may_open(l, s))))
        return way;
    uint32_t from = joins ? SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK) : range_from(s, pos);
    bool completes_block = SL_ALIGN_DOWN(pos + bytes, (uint32_t)IO_BLOCK) > from;
    bool headless = from < pos || (from > pos && SL_CANARY(HEAD_NOWHERE));
    SL_POINT_IF(completes_block && from > pos, "direct-write-after-head");
    if (completes_block)
        way.flags = headless ? JE_EDGES | JE_HEADLESS : JE_EDGES;
    way.step = !joins ? RUN_ENDS : completes_block ? RUN_GROWS : RUN_WAITS;
    way.slack_ns = completes_block || newest(l) ? slack_ns(l) : 0;
    return way;
}

// ---- opening ------------------------------------------------------------------------------------------------------------
static void cov_add(struct segment *s, uint32_t from, uint32_t to)
{
    struct segment_cov *last = s->cov_n ? &s->cov[s->cov_n - 1] : NULL;
    SL_ASSERT(from < to && (!last || from >= last->to));
    if (last && last->to == from) {
        last->to = to;
        return;
    }
    SL_ASSERT(s->cov_n < DIRECT_COV_MAX);
    s->cov[s->cov_n++] = (struct segment_cov){.from = from, .to = to};
}

static struct direct *range_new(struct log *l, struct segment *s, uint32_t pos, int64_t before)
{
    struct direct_env *d = &l->env->direct;
    struct direct *x = obj_pool_zalloc(&d->pool);
    if (!x)
        sl_panic("%s-%d: out of memory for a direct write", l->topic, l->partition);
    x->l = l;
    x->s = s;
    x->before = before;
    x->from = x->to = x->write.at = range_from(s, pos);
    x->number = ++d->opened;
    list_push_back(&l->directs, &x->node);
    list_push_back(&d->waiting, &x->queue);
    d->waiting_n++;
    list_push_back(&d->all, &x->all);
    gate_join(&l->gate); // until it has ended
    bulk_note_unsynced(l->env->store);
    return x;
}

void direct_add(struct log *l, struct segment *s, enum journal_run_step step, uint32_t pos, uint32_t bytes,
                int64_t before, int64_t end, uint64_t sequence)
{
    uint32_t to = SL_ALIGN_DOWN(pos + bytes, (uint32_t)IO_BLOCK);
    struct direct *x = step == RUN_GROWS ? newest(l) : range_new(l, s, pos, before);
    SL_ASSERT(to > x->to && pos + bytes <= s->size);
    cov_add(s, x->to, to);
    x->to = to;
    x->end = end;
    x->sequence = sequence;
}

// ---- writing ------------------------------------------------------------------------------------------------------------
static void range_done(struct io_op *op, int32_t res);

static void range_submit(struct direct *x, uint32_t to, uint32_t flags)
{
    uint32_t n = segment_iov(x->s, x->write.at, to, x->iov, DIRECT_IOV_MAX);
    SL_ASSERT(n > 0 && to <= x->to && x->to <= x->s->allocated);
    x->op = (struct io_op){.done = range_done};
    io_writev(reactor_io(x->l->env->r), &x->op, x->s->file, x->iov, n, x->write.at, flags);
}

static void range_spawn(struct direct *x, fiber_fn fn)
{
    if (!fiber_spawn(x->l->env->r, fn, x, 0))
        sl_panic("%s-%d: out of memory for a fiber", x->l->topic, x->l->partition);
}

static void range_write_piece(void *arg)
{
    struct direct *x = arg;
    struct iosched *sched = &x->l->env->sched;
    uint32_t bytes = SL_MIN(x->to - x->write.at, iosched_write_max(sched, IO_CATCH_UP));
    x->transfer = (x->l->priority == LOG_AWAITED ? iosched_begin : iosched_wait)(sched, IO_CATCH_UP, bytes);
    if (x->l->env->failed)
        range_done(&x->op, x->l->env->failed);
    else
        range_submit(x, x->write.at + bytes, IO_WRITE_BUSY);
}

static void range_write(struct direct *x)
{
    if (x->background) {
        range_spawn(x, range_write_piece);
        return;
    }
    uint32_t flags = journal_write_flags(x->l->env->journal);
    range_submit(x, x->to, x->syncs_later ? flags & ~(uint32_t)IO_WRITE_DSYNC : flags);
}

static bool syncs_later(const struct direct *x)
{
    const struct log_env *env = x->l->env;
    const struct direct *oldest = list_entry(list_first(&x->l->directs), struct direct, node);
    for (const struct direct *y = oldest; y != x; y = list_entry(y->node.next, struct direct, node))
        if (y->syncs_later && !y->done) // RWF_DSYNC could take the error that is meant for that sync (S8)
            return true;
    if (env->direct.cfg.random)
        return by_chance(x->l);
    if (x->to <= x->s->reuse.written) // no commit of the file system's journal to share
        return false;
    return policy_range_syncs_later(x->to - x->from, is_crowded(env), disk_round_trip(env->sched.disk));
}

static void commit_begin(struct direct *x)
{
    x->l->env->direct.flying++;
    x->l->env->direct.flying_bytes += x->to - x->from;
    x->transfer = iosched_begin(&x->l->env->sched, IO_COMMIT, x->to - x->from);
    x->transfer.direct = true;
}

static void commit_end(struct direct *x)
{
    struct log *l = x->l;
    struct direct_env *d = &l->env->direct;
    d->flying--;
    d->flying_bytes -= x->to - x->from;
    iosched_end(&l->env->sched, &x->transfer);
    uint64_t took = SL_MAX(reactor_now(l->env->r), x->transfer.began) - x->transfer.began;
    l->range_ns = l->range_ns ? (7 * l->range_ns + took) / 8 : took;
}

static void range_start(struct direct *x)
{
    x->background = x->l->priority != LOG_AWAITED;
    x->syncs_later = x->background || syncs_later(x);
    list_remove(&x->queue);
    x->l->env->direct.waiting_n--;
    x->flying = true;
    if (!x->background)
        commit_begin(x);
    range_write(x);
}

// Takes those that have ended off the front: what lies below the first that has not is confirmed.
static void ranges_end(struct log *l)
{
    struct direct_env *d = &l->env->direct;
    struct list_node *n;
    while ((n = list_first(&l->directs)) && list_entry(n, struct direct, node)->done) {
        struct direct *x = list_entry(n, struct direct, node);
        if (!l->env->failed)
            l->direct_end = x->end;
        if (!gate_is_closed(&l->gate) && !list_linked(&l->confirm_node))
            list_push_back(&d->unconfirmed, &l->confirm_node);
        list_remove(&x->node);
        list_remove(&x->all);
        obj_pool_free(&d->pool, x);
        bulk_note_synced(l->env->store);
        gate_leave(&l->gate);
    }
}

static void range_over(struct direct *x, int rc)
{
    struct log *l = x->l;
    struct direct_env *d = &l->env->direct;
    x->flying = false;
    x->done = true;
    if (!x->background)
        commit_end(x);
    (void)space_wait_remove(&x->write);
    if (rc && rc != -EAGAIN && !l->env->failed)
        d->failed(d->ctx, rc);
    gate_join(&l->gate); // it outlives this call
    ranges_end(l);
    if (!l->env->failed)
        d->settled(d->ctx, l);
    gate_leave(&l->gate);
}

static void on_again(struct timer *t)
{
    struct direct_env *d = SL_CONTAINER_OF(t, struct direct_env, space.again);
    bool ends = space_wait_is_over(&d->space, d->env->r, d->env->stopping);
    struct whole_write *w;
    while ((w = space_wait_next(&d->space))) {
        struct direct *x = SL_CONTAINER_OF(w, struct direct, write);
        if (ends || d->env->failed)
            range_over(x, d->space.error);
        else
            range_write(x);
    }
}

// Syncs meet at ticks of the clock, so that none waits for another log's write (S7).
static void range_sync(void *arg)
{
    struct direct *x = arg;
    fiber_sleep(POLICY_SYNC_TICK_NS - reactor_now(x->l->env->r) % POLICY_SYNC_TICK_NS);
    range_over(x, SL_CANARY(RANGE_NOT_SYNCED) ? 0 : segment_sync_file(x->s, true));
}

static void range_done(struct io_op *op, int32_t res)
{
    struct direct *x = SL_CONTAINER_OF(op, struct direct, op);
    struct log *l = x->l;
    int rc = whole_write_advance(&x->write, x->to, res);
    if (x->background)
        iosched_end(&l->env->sched, &x->transfer);
    if (rc == -EAGAIN && !l->env->failed)
        range_write(x);
    else if (io_is_shortage(rc) && !l->env->failed)
        space_wait_add(&l->env->direct.space, l->env->r, &x->write, x->number, rc);
    else if (rc || !x->syncs_later)
        range_over(x, rc);
    else
        range_spawn(x, range_sync);
}

static bool may_start(const struct direct *x)
{
    const struct log *l = x->l;
    return policy_range_may_start(
        &(struct policy_range){.bytes = x->to - x->from,
                               .backlog = l->backlog,
                               .range_ns = l->range_ns,
                               .crowded = is_crowded(l->env),
                               .has_slack = slack_ns(l) != 0,
                               .group_is_open = x->sequence == journal_open_sequence(l->env->journal),
                               .can_grow = list_first(&l->directs) != &x->node && newest(l) == x});
}

// What was not started when the directory failed never will be.
static void waiting_drop(struct log_env *env)
{
    struct list_node *n;
    while ((n = list_pop_front(&env->direct.waiting))) {
        struct direct *x = list_entry(n, struct direct, queue);
        env->direct.waiting_n--;
        x->done = true;
        ranges_end(x->l);
    }
}

bool direct_flush(struct log_env *env)
{
    struct direct_env *d = &env->direct;
    bool did = false;
    if (list_empty(&d->waiting))
        return false;
    if (env->failed) {
        waiting_drop(env);
        return false;
    }
    list_foreach_safe(n, &d->waiting)
    {
        struct direct *x = list_entry(n, struct direct, queue);
        if (!policy_has_slot(d->flying, d->flying_bytes, d->cfg.flying))
            break;
        if (!may_start(x))
            continue;
        range_start(x);
        did = true;
    }
    return did;
}

// ---- what is durable ----------------------------------------------------------------------------------------------------
int64_t direct_durable_end(const struct log *l, int64_t end)
{
    struct list_node *n = list_first(&l->directs);
    if (!n || SL_CANARY(DIRECT_NOT_AWAITED))
        return end;
    return SL_MIN(end, list_entry(n, struct direct, node)->before);
}

int64_t direct_confirmed(const struct log *l)
{
    const struct direct *x = SL_CANARY(CONFIRM_EARLY) ? newest(l) : NULL;
    return x ? x->end : l->direct_end;
}

int direct_wait(struct log *l)
{
    const struct direct *x = newest(l);
    uint64_t upto = x ? x->number : 0;
    FIBER_AWAIT(&l->env->changed, UINT64_MAX,
                list_empty(&l->directs) || list_entry(l->directs.next, struct direct, node)->number > upto ||
                    l->env->failed);
    return l->env->failed;
}

int direct_drain(struct log_env *env)
{
    const struct list_node *all = &env->direct.all;
    uint64_t upto = env->direct.opened;
    FIBER_AWAIT(&env->changed, UINT64_MAX,
                !env->direct.cfg.min || list_empty(all) ||
                    list_entry(all->next, struct direct, all)->number > upto || env->failed);
    return env->failed;
}

uint32_t direct_pass(struct segment *s, uint32_t durable)
{
    uint32_t old = s->flushed;
    while (s->cov_n && s->cov[0].from <= s->flushed && !s->writing) {
        uint32_t to = SL_MIN(s->cov[0].to, SL_ALIGN_DOWN(durable, (uint32_t)IO_BLOCK));
        s->flushed = SL_MAX(s->flushed, to);
        if (to < s->cov[0].to)
            break;
        s->cov_n--;
        memmove(s->cov, s->cov + 1, s->cov_n * sizeof(s->cov[0]));
    }
    return s->flushed - old;
}
