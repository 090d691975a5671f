// This file decides how runs of deferred batches begin and grow, and when they are flushed. See defer.h.
#include "engine/log/defer.h"

#include "engine/log/log_private.h"

enum {
    TARGET_MIN_WINDOWS = 2,
    TARGET_FIRST_WINDOWS = 4,
    ENTRY_BYTES = JOURNAL_ENTRY + 8, // with the padding of its payload
    // Besides its entries a direct run puts this into the journal: the block in which it begins, one more if a batch ends there
    // before the range has begun, and the block in which it ends.
    EDGE_BYTES = 3 * IO_BLOCK,
    TICK_MAX_NS = 1 << 25,
};

static void on_work(struct ready *w);
static void on_timer(struct timer *t);

static uint64_t window(const struct defer_env *d)
{
    return SL_MIN(d->most / 4, (uint64_t)DEFER_WINDOW);
}

static void set_target(struct defer_env *d, uint64_t bytes)
{
    d->target = SL_MIN(SL_MAX(bytes, TARGET_MIN_WINDOWS * window(d)), d->most - window(d));
}

void defer_env_init(struct log_env *env, uint64_t most, const struct defer_owner *owner)
{
    struct defer_env *d = &env->defer;
    *d = (struct defer_env){.owner = *owner, .most = most, .work.run = on_work};
    list_init(&d->runs);
    list_init(&d->due);
    set_target(d, TARGET_FIRST_WINDOWS * window(d));
}

void defer_init(struct log *l)
{
    list_init(&l->defer.node);
    list_init(&l->defer.due_node);
    timer_init(&l->defer.timer, on_timer);
}

static void schedule(struct log_env *env)
{
    ready_push(env->r, &env->defer.work);
}

static void make_due(struct log *l)
{
    if (!list_linked(&l->defer.due_node))
        list_push_back(&l->env->defer.due, &l->defer.due_node);
    schedule(l->env);
}

static void on_timer(struct timer *t)
{
    make_due(SL_CONTAINER_OF(t, struct log, defer.timer));
}

// ---- appending ----------------------------------------------------------------------------------------------------------
// The flush must be able to open a range, so all that this needs is checked now, and stays true: the run keeps the file open.
static bool may_begin(const struct log *l, const struct segment *s)
{
    const struct log_env *env = l->env;
    bool spare_files = !env->files.max || env->defer.runs_n <= env->files.max / 2;
    return env->defer.most && !env->stopping && spare_files && direct_is_possible(l, s);
}

// Each log takes its own share of flush.ms, from seven eighths up, so that runs which began together drift apart. The time is
// rounded down to a tick, so that several runs are due at once.
static uint64_t due_at(const struct log *l, uint64_t now)
{
    uint64_t ns = l->cfg.flush_ns, tick = TICK_MAX_NS;
    uint8_t own =
        (uint8_t)(l->topic_id.b[15] + (uint32_t)l->partition * 157); // 157: neighbours are far apart
    while (tick > 1 && tick > ns / 16)
        tick /= 2;
    return SL_ALIGN_DOWN(now + ns - ns / 2048 * own, tick) + (SL_CANARY(DEFER_LATE) ? 100 * ns : 0);
}

static void run_begin(struct log *l)
{
    struct defer *x = &l->defer;
    uint64_t now = reactor_now(l->env->r);
    x->base = l->appended.offset;
    x->position = log_active(l)->size;
    x->deadline = now + l->cfg.flush_ns;
    timer_set(l->env->r, &x->timer, due_at(l, now));
    list_push_back(&l->env->defer.runs, &x->node);
    l->env->defer.runs_n++;
}

static void run_end(struct log *l)
{
    struct defer *x = &l->defer;
    struct defer_env *d = &l->env->defer;
    timer_cancel(l->env->r, &x->timer);
    list_remove(&x->node);
    list_remove(&x->due_node);
    d->runs_n--;
    d->bytes -= x->bytes;
    reactor_count(l->env->r, METRIC_DEFERRED_BYTES, -(uint64_t)x->bytes);
    x->bytes = x->batches = 0;
    x->records = x->booked = 0;
}

void defer_forget(struct log *l)
{
    if (l->defer.bytes)
        run_end(l);
    if (l->defer.writing)
        l->env->defer.writing -= l->defer.writing;
}

// Journal space for a run at `pos` of a segment, with the entries for a prefix and a confirmation.
static uint64_t journal_need(uint32_t pos, uint64_t bytes, uint32_t batches, bool direct)
{
    uint64_t payload = pos % IO_BLOCK + bytes;
    return (uint64_t)(batches + 2) * ENTRY_BYTES + (direct ? SL_MIN(payload, (uint64_t)EDGE_BYTES) : payload);
}

static bool book(struct log *l, uint64_t need)
{
    if (!journal_book(l->env->journal, need - l->defer.booked))
        return false;
    l->defer.booked = need;
    return true;
}

static bool is_full(const struct log *l)
{
    return l->defer.bytes >= DEFER_RUN_MAX || (l->defer.bytes && l->defer.records >= l->cfg.flush_messages);
}

static bool run_add(struct log *l, const struct log_append *a)
{
    struct defer *x = &l->defer;
    struct defer_env *d = &l->env->defer;
    const struct segment *s = log_active(l);
    uint32_t position = x->bytes ? x->position : s->size;
    if (!x->bytes && !may_begin(l, s))
        return false;
    if (!book(l, journal_need(position, (uint64_t)x->bytes + a->bytes, x->batches + 1, true)))
        return false;
    if (!x->bytes)
        run_begin(l);
    x->bytes += a->bytes;
    x->batches++;
    x->records += (uint64_t)a->info.record_count;
    d->bytes += a->bytes;
    reactor_count(l->env->r, METRIC_DEFERRED_BYTES, a->bytes);
    if (is_full(l))
        make_due(l);
    else if (d->bytes >= d->target)
        schedule(l->env);
    return true;
}

bool defer_take(struct log *l, const struct log_append *a)
{
    if (a->cached && run_add(l, a))
        return true;
    if (!SL_CANARY(DEFER_OVERTAKEN))
        log_flush(l);
    return false;
}

static bool is_at_limit(const struct defer_env *d)
{
    return d->bytes + d->writing >= d->target + window(d);
}

bool defer_holds_back(struct log *l)
{
    struct defer_env *d = &l->env->defer;
    bool holds = l->cfg.write_caching && (is_full(l) || is_at_limit(d));
    d->holds |= holds;
    return holds;
}

// ---- flushing -----------------------------------------------------------------------------------------------------------
static enum direct_want choose_path(struct log *l, uint32_t pos)
{
    const struct defer *x = &l->defer;
    bool small = x->bytes < DEFER_SMALL_RUN && !direct_wants_small_run(l, x->bytes);
    return small && book(l, journal_need(pos, x->bytes, x->batches, false)) ? DIRECT_NEVER : DIRECT_ALWAYS;
}

// The batches' headers are read back from the extents, so a run needs no memory of its own. It becomes durable as a whole.
static uint64_t journal_run(struct log *l, struct log_mark at, enum direct_want want)
{
    uint64_t sequence = 0;
    while (at.pos < l->appended.pos) {
        uint8_t head[BATCH_HEADER_SIZE];
        struct batch_info b;
        bool sound = segment_peek(at.seg, at.pos, head, sizeof(head)) &&
                     !segment_header_check(at.seg, at.pos, head, &b);
        SL_ASSERT(sound);
        sequence = log_journal_batch(l, &at, &b, NULL, want);
        at.pos += b.size;
    }
    return sequence;
}

void log_flush(struct log *l)
{
    struct log_env *env = l->env;
    uint32_t bytes = l->defer.bytes;
    if (!bytes)
        return;
    const struct log_mark from = {l->defer.base, l->appended.seg, l->defer.position};
    enum direct_want want = choose_path(l, from.pos);
    journal_unbook(env->journal, l->defer.booked);
    run_end(l);
    l->defer.writing += bytes;
    env->defer.writing += bytes;
    log_note_journalled(l, bytes,
                        env->failed ? journal_open_sequence(env->journal) : journal_run(l, from, want));
    if (env->failed)
        return;
    env->defer.owner.flushed(env->defer.owner.ctx, l, l->appended.offset, l->last_sequence);
    if (env->defer.holds)
        schedule(env);
}

static struct log *oldest(const struct defer_env *d)
{
    return d->runs_n ? list_entry(list_first(&d->runs), struct log, defer.node) : NULL;
}

void log_env_flush(struct log_env *env)
{
    while (env->defer.runs_n)
        log_flush(oldest(&env->defer));
}

// ---- scheduling ---------------------------------------------------------------------------------------------------------
static bool ring_is_pressed(const struct log_env *env)
{
    return env->defer.runs_n && !cache_ring_keeps(env->ring, &oldest(&env->defer)->cached.stream);
}

void defer_on_cached(struct log_env *env)
{
    if (ring_is_pressed(env))
        schedule(env);
}

static struct log *next_to_flush(const struct log_env *env)
{
    const struct defer_env *d = &env->defer;
    if (ring_is_pressed(env)) // first, since its space returns only from the oldest run on
        return oldest(d);
    if (!list_empty(&d->due))
        return list_entry(list_first(&d->due), struct log, defer.due_node);
    return d->bytes >= d->target || env->short_of_memory ? oldest(d) : NULL;
}

// The target follows what the disk writes within flush.ms. It rises while it makes runs smaller than they may be, and falls when
// they miss their deadline. So an overloaded disk slows the producers down, and does not keep their records at risk for longer.
static void adjust_target(struct log *l)
{
    struct defer_env *d = &l->env->defer;
    const struct defer *x = &l->defer;
    if (reactor_now(l->env->r) > x->deadline && !l->cfg.flush_may_wait)
        set_target(d, d->target - SL_MIN(d->target, (uint64_t)x->bytes / 4));
    else if (d->bytes >= d->target && !is_full(l))
        set_target(d, d->target + x->bytes / 2);
}

static void flush_wave(struct log_env *env)
{
    struct defer_env *d = &env->defer;
    struct log *l;
    while (d->writing < window(d) && (l = next_to_flush(env))) {
        adjust_target(l);
        log_flush(l);
        log_confirm_others(env);
    }
}

static void on_work(struct ready *w)
{
    struct log_env *env = SL_CONTAINER_OF(w, struct log_env, defer.work);
    struct defer_env *d = &env->defer;
    if (d->writing <= window(d) - window(d) / 4)
        flush_wave(env);
    if (!d->holds || is_at_limit(d))
        return;
    d->holds = false;
    d->owner.resume(d->owner.ctx);
}

void defer_on_durable(struct log *l, uint64_t bytes)
{
    bytes = SL_MIN(bytes, l->defer.writing);
    l->defer.writing -= bytes;
    l->env->defer.writing -= bytes;
    schedule(l->env);
}

void defer_hurry(struct log_env *env)
{
    if (env->defer.runs_n)
        schedule(env);
}
