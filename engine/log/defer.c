// Collects the batches of topics with write caching in memory, and decides when they are written. A log's waiting batches are its *run*,
// and a *flush* hands the run to the journal and the segment. defer.h has the rules.
//
// 1. defer_take adds a batch to the run, and reserves ("books") the journal space for its flush. The first batch starts a timer.
// 2. The run becomes due by that timer, or when it is full. The oldest run goes early if the cache ring (the copy of these batches in the
//    page cache) needs its space, if memory is short, or if the shard's deferred bytes reach the *target*, which adapts to the disk.
// 3. on_work flushes runs in waves, until a *window* of bytes is in flight. defer_on_durable makes room for the next wave.
//
// If no run can begin or the journal has no space to reserve, the run is flushed and the caller journals the batch at once. If the disk
// falls behind, defer_holds_back makes appends wait. After the log directory has failed, a flush only forgets the run.
#include "engine/log/defer.h"

#include "engine/log/log_private.h"

enum {
    TARGET_MIN_WINDOWS = 2,          // the lowest target, in windows
    TARGET_FIRST_WINDOWS = 4,        // the initial target, in windows
    ENTRY_BYTES = JOURNAL_ENTRY + 8, // a journal entry, with the padding of its payload
    // Besides its entries, a run that goes straight to the segment puts up to three blocks into the journal: the block in which it
    // begins, one more if a batch ends there before the direct write has begun, and the block in which it ends.
    EDGE_BYTES = 3 * IO_BLOCK,
    TICK_MAX_NS = 1 << 25, // about 34 ms; see due_at
};

static void on_work(struct ready *w);
static void on_timer(struct timer *t);

// Returns how many flushed bytes of the shard may be in flight.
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
// Returns whether a run may begin in `s`. Its flush must be able to start a direct write, so the conditions for that are checked now.
// They stay true because the run keeps the file open; runs may therefore take only half of the open files.
static bool may_begin(const struct log *l, const struct segment *s)
{
    const struct log_env *env = l->env;
    bool spare_files = !env->files.max || env->defer.runs_n <= env->files.max / 2;
    return env->defer.most && !env->stopping && spare_files && direct_is_possible(l, s);
}

// Returns when a run that begins `now` is due, in monotonic ns. Each log waits for its own fraction of flush.ms, seven eighths or more,
// so that runs which began together drift apart. The time is rounded down to a tick, so that several runs are due at once.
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

// Returns the journal bytes that a run at `pos` of a segment needs. Two further entries are counted: one for the earlier bytes of the
// run's first block, and one that later confirms the direct write.
static uint64_t journal_need(uint32_t pos, uint64_t bytes, uint32_t batches, bool direct)
{
    uint64_t payload = pos % IO_BLOCK + bytes;
    return (uint64_t)(batches + 2) * ENTRY_BYTES + (direct ? SL_MIN(payload, (uint64_t)EDGE_BYTES) : payload);
}

// Raises the run's reservation in the journal to `need` bytes. Returns false if the journal lacks the space.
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
// A small run goes into the journal with its bytes, if there is space for them. Any other run goes straight to the segment.
static enum direct_want choose_path(struct log *l, uint32_t pos)
{
    const struct defer *x = &l->defer;
    bool small = x->bytes < DEFER_SMALL_RUN && !direct_wants_small_run(l, x->bytes);
    return small && book(l, journal_need(pos, x->bytes, x->batches, false)) ? DIRECT_NEVER : DIRECT_ALWAYS;
}

// Adds an entry for each batch from `at` on, and returns their commit group. The batches' headers are read back from the log's memory, so
// a run needs no list of its own. The run becomes durable as a whole.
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
// Returns whether the cache ring wants the oldest run flushed: the run is in the ring's older half, or in a file that was replaced.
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
    if (ring_is_pressed(env)) // first, since the ring frees space only from the oldest run on
        return oldest(d);
    if (!list_empty(&d->due))
        return list_entry(list_first(&d->due), struct log, defer.due_node);
    return d->bytes >= d->target || env->short_of_memory ? oldest(d) : NULL;
}

// Called before each scheduled flush. The target follows what the disk writes within flush.ms: it rises while it causes flushes of runs
// that are not full, and falls when runs miss their deadline. So an overloaded disk slows the producers down, and does not keep their
// records at risk for longer.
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

// Starts a wave once a quarter of the window is free, and resumes waiting appends if the shard is below its limit.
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
