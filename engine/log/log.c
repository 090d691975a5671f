// A log's memory: ends, segments, append on the data path. See log.h.
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/base/point.h"
#include "engine/log/log_private.h"

#include "engine/base/time_units.h"
#include "engine/base/canary.h"
#include "engine/log/format/producer_budget.h"
#include "engine/log/log_limits.h"
#include "engine/log/old_end.h"
#include "engine/base/vec.h"
#include "engine/log/stream.h"
#include "engine/log/reuse_pause.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CONFIRM_OTHERS = 2 };
enum { PAYLOAD_PIECES = DEFER_SMALL_RUN / IO_BLOCK + 1 }; // an extent has a block at least

struct segment *log_active(const struct log *l)
{
    return l->segments_n ? l->segments[l->segments_n - 1] : NULL;
}

void log_dir_path(const char *dir, const char *topic, int32_t partition, char *out, size_t cap)
{
    snprintf(out, cap, "%s/%s-%d", dir, topic, partition);
}

struct log *log_alloc(struct log_env *env, const char *dir, const char *topic, const struct sl_uuid *topic_id,
                      int32_t partition, const struct log_config *cfg)
{
    char path[SL_PATH_BYTES];
    struct log *l = calloc(1, sizeof(*l));
    if (!l)
        return NULL;
    log_dir_path(dir, topic, partition, path, sizeof(path));
    l->env = env;
    env->logs_n++;
    l->topic = strdup(topic);
    l->dir = strdup(path);
    l->topic_id = *topic_id;
    l->partition = partition;
    l->cfg = *cfg;
    l->leader_epoch = -1;
    l->torn_segment = -1;
    l->arrivals.last_ms = (int64_t)(io_now_ns(reactor_io(env->r)) / MS); // its reactor may not run yet
    fiber_mutex_init(&l->life_lock);
    fiber_mutex_init(&l->rewrite_lock);
    producer_state_init(&l->producers, 0);
    producer_budget_join(env->producers, &l->producers, 0);
    dirty_init(&l->dirty);
    defer_init(l);
    ring_stream_init(&l->cached.stream);
    list_init(&l->confirm_node);
    list_init(&l->directs);
    list_init(&l->streams);
    list_init(&l->old_files);
    fiber_mutex_init(&l->io_lock);
    fiber_mutex_init(&l->space_lock);
    fiber_mutex_init(&l->name_lock);
    ahead_init(l);
    log_room_init(l);
    log_index_init(l);
    if (l->topic && l->dir)
        return l;
    log_destroy(l);
    return NULL;
}

int log_push_segment(struct log *l, struct segment *s)
{
    if (!VEC_ROOM(l->segments, l->segments_n, l->segments_cap))
        return -ENOMEM;
    l->segments[l->segments_n++] = s;
    log_limits_count(l);
    return 0;
}

void log_destroy(struct log *l)
{
    if (!l)
        return;
    l->env->logs_n--;
    reactor_count(l->env->r, METRIC_PREALLOCATED_BYTES, -(uint64_t)l->preallocated);
    log_limits_forget(l);
    stream_drop_all(l);
    ahead_forget(l);
    defer_forget(l);
    cached_forget(l);
    reuse_forget(l);
    for (uint32_t i = 0; i < l->segments_n; i++)
        segment_free(l->segments[i]);
    log_mark_written(l, l->dirty.bytes);
    list_remove(&l->confirm_node);
    producer_state_destroy(&l->producers);
    aborted_list_free(&l->aborted);
    epoch_cache_destroy(&l->epochs);
    free(l->tier);
    free(l->segments);
    free(l->marks);
    arrivals_clear(&l->arrivals);
    free(l->topic);
    free(l->dir);
    free(l);
}

// Whoever works on a file across suspensions holds the segment, or one of its log's locks, or has a direct write under way or to come;
// recovery, which holds nothing, runs before there is a journal.
static bool uses_file(const struct segment *s)
{
    const struct log *l = log_of(s->log);
    return s->name != SEG_NAMED || s->users || s->writing || s->retired || l->io_lock.held ||
           l->space_lock.held || !list_empty(&l->directs) || (l->defer.bytes && s == l->appended.seg);
}

void log_env_init(struct log_env *env, struct reactor *r, struct store *store)
{
    *env = (struct log_env){.r = r, .store = store, .trash_step = TRASH_STEP};
    env->reuse.due = env->reuse.short_since = UINT64_MAX;
    list_init(&env->reuse.waiting);
    list_init(&env->dirty);
    list_init(&env->ripe);
    list_init(&env->lru);
    list_init(&env->retained);
    list_init(&env->trash);
    list_init(&env->kept);
    list_init(&env->streams);
    list_init(&env->idle);
    fiber_cond_init(&env->changed);
    files_init(&env->files, 0, uses_file);
    later_init(&env->spares, 1);
    later_init(&env->names, 2);
    later_init(&env->seals, 2);
    later_init(&env->grows, 2);
    later_init(&env->index_writes, 1);
    index_cache_init(&env->indexes, r, log_index_write_later);
    iosched_init(&env->sched, r);
}

void log_env_destroy(struct log_env *env)
{
    fiber_cond_destroy(&env->changed);
    trash_forget(env);
    if (env->defer.work.queued)
        ready_cancel(env->r, &env->defer.work);
    if (env->files.again.armed)
        timer_cancel(env->r, &env->files.again);
}

bool log_env_wait(struct log_env *env, uint64_t until)
{
    enum { MOST_NS = 10 * 1000 * 1000 };
    uint64_t now = reactor_now(env->r);
    if (now < until)
        fiber_cond_wait(&env->changed, SL_MIN(until, now + MOST_NS));
    return now < until;
}

void log_adopt(struct log *l, struct log_env *env)
{
    SL_ASSERT(!l->dirty.bytes);
    log_index_move(l, env);
    l->env = env;
}

struct segment *log_segment_for(const struct log *l, int64_t offset, uint32_t *index)
{
    uint32_t lo = SL_LOWER_BOUND(uint32_t, i, l->segments_n, l->segments[i]->base_offset <= offset);
    if (!lo)
        return NULL;
    if (index)
        *index = lo - 1;
    return l->segments[lo - 1];
}

struct segment *log_segment_behind(const struct log *l, int64_t base)
{
    uint32_t i = 0;
    if (!log_segment_for(l, base, &i))
        return l->segments_n ? l->segments[0] : NULL;
    return i + 1 < l->segments_n ? l->segments[i + 1] : NULL;
}

int64_t log_segment_end(const struct log *l, const struct segment *s)
{
    const struct segment *next = log_segment_behind(l, s->base_offset);
    return next ? next->base_offset : -1;
}

struct segment *log_segment_next(const struct log *l, struct segment *s, int64_t end)
{
    int64_t base = s->base_offset;
    uint64_t id = s->file_id;
    segment_release(s); // first: it may suspend, and what follows may go meanwhile
    struct segment *at = log_segment_for(l, SL_MAX(end, base), NULL);
    return at && (at->file_id != id || at->base_offset != base)
               ? at
               : log_segment_behind(l, SL_MAX(base, end - 1));
}

// ---- what it is -----------------------------------------------------------------------------------------------------------
const struct sl_uuid *log_topic_id(const struct log *l)
{
    return &l->topic_id;
}

const char *log_topic(const struct log *l)
{
    return l->topic;
}

int32_t log_partition(const struct log *l)
{
    return l->partition;
}

// For tiered storage and open transactions. Out of line, so that other logs' ends take no call: each batch needs them several times.
static __attribute__((noinline)) void adjust_ends(const struct log *l, struct log_ends *e)
{
    e->log_start = log_start_offset(l);
    e->local_start = log_local_start(l);
    e->last_stable = producer_state_last_stable(&l->producers, l->visible.offset, e->log_start);
}

void log_get_ends(const struct log *l, struct log_ends *out)
{
    *out = (struct log_ends){.log_start = l->log_start,
                             .local_start = l->log_start,
                             .appended_end = l->appended.offset,
                             .durable_end = l->durable.offset,
                             .high_watermark = l->visible.offset,
                             .last_stable = l->visible.offset,
                             .leader_epoch = l->leader_epoch};
    if (l->tier || l->producers.ongoing.count || l->producers.unreplicated.count)
        adjust_ends(l, out);
}

const struct log_config *log_get_config(const struct log *l)
{
    return &l->cfg;
}

void log_set_config(struct log *l, const struct log_config *cfg)
{
    if (!cfg->write_caching || cfg->flush_ns != l->cfg.flush_ns ||
        cfg->flush_messages != l->cfg.flush_messages)
        log_flush(l);
    reuse_pause_if_lowered(l, cfg);
    l->cfg = *cfg;
    ahead_measure(l);
}

struct producer_state *log_producers(struct log *l)
{
    return &l->producers;
}

struct epoch_cache *log_epochs(struct log *l)
{
    return &l->epochs;
}

uint64_t log_size_bytes(const struct log *l)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < l->segments_n; i++)
        n += l->segments[i]->size;
    return n;
}

int64_t log_newest_time(const struct log *l)
{
    uint32_t n = l->segments_n - (l->segments_n && !log_active(l)->size);
    return n ? l->segments[n - 1]->max_timestamp : BATCH_NO_TIMESTAMP;
}

uint32_t log_segment_count(const struct log *l)
{
    return l->segments_n;
}

uint64_t log_memory_bytes(const struct log *l)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < l->segments_n; i++)
        n += l->segments[i]->size - l->segments[i]->mem_start;
    return n;
}

void *log_user(const struct log *l)
{
    return l->user;
}

void log_set_user(struct log *l, void *user)
{
    l->user = user;
}

int log_set_leader_epoch(struct log *l, int32_t epoch)
{
    if (epoch <= l->leader_epoch)
        return 0;
    int rc = epoch_cache_assign(&l->epochs, epoch, l->appended.offset);
    if (rc >= 0)
        l->leader_epoch = epoch;
    return SL_MIN(rc, 0);
}

// ---- append -----------------------------------------------------------------------------------------------------------------
// segment.ms; of a compacted log its records also get closed, so that they can be compacted, within max.compaction.lag.ms.
static bool is_old(const struct log *l, const struct segment *s, int64_t max_timestamp)
{
    int64_t most = l->cfg.segment_ms - s->jitter_ms;
    if (l->cfg.compacted && l->cfg.max_compaction_lag_ms > 0)
        most = SL_MIN(most, l->cfg.max_compaction_lag_ms);
    if (s->first_timestamp < 0)
        return reactor_wall_ms(l->env->r) - s->created_ms > most;
    return max_timestamp >= 0 && max_timestamp - s->first_timestamp > most;
}

static bool must_roll(const struct log *l, struct segment *s, uint32_t bytes, int64_t max_timestamp)
{
    if (s->size == 0)
        return false;
    if (s->sealed || s->damage.unindexed || !segment_admits(s, max_timestamp))
        return true;
    if (l->appended.offset - s->base_offset > INT32_MAX - BATCH_SPAN_MAX) // relative offsets could run out
        return true;
    bool due = (uint64_t)s->size + bytes > l->cfg.segment_bytes || segment_index_is_full(s) ||
               is_old(l, s, max_timestamp);
    return due && !log_limits_stretch(l, s, bytes);
}

bool log_wants_roll(const struct log *l, uint32_t bytes, int64_t max_timestamp)
{
    struct segment *s = log_active(l);
    return !s || must_roll(l, s, bytes, max_timestamp) || (sl_unlikely(l->old_end) && old_end_ahead(l) >= 0);
}

bool log_has_room(struct log *l, uint32_t bytes, int64_t max_timestamp)
{
    struct segment *s = log_active(l);
    if (l->env->failed)
        return true; // the append itself will say so
    log_env_trim(l->env);
    if (l->rolling || log_wants_roll(l, bytes, max_timestamp) || (s->file < 0 && !s->evicted) ||
        !s->index.loaded || !segment_tail_in_memory(s))
        return false;
    if (!segment_has_space(s, bytes) || !segment_admits(s, max_timestamp))
        return false;
    if (segment_reserve(s, l->env->tail_pool, bytes))
        return true;
    log_env_reclaim(l->env, bytes + (1u << 20));
    return segment_tail_in_memory(s) && segment_reserve(s, l->env->tail_pool, bytes);
}

void log_unreserve(struct log *l)
{
    if (log_active(l))
        segment_unreserve(log_active(l));
}

// The ring's size is a power of two.
static struct log_mark *mark_at(const struct log *l, uint32_t i)
{
    return &l->marks[(l->marks_head + i) & (l->marks_cap - 1)];
}

static void marks_push(struct log *l, const struct log_mark *m)
{
    if (l->marks_n == l->marks_cap) {
        uint32_t cap = l->marks_cap ? l->marks_cap * 2 : 8;
        struct log_mark *p = malloc(cap * sizeof(*p));
        if (!p)
            sl_panic("%s-%d: out of memory for appends in flight", l->topic, l->partition);
        for (uint32_t i = 0; i < l->marks_n; i++)
            p[i] = *mark_at(l, i);
        free(l->marks);
        l->marks = p;
        l->marks_cap = cap;
        l->marks_head = 0;
    }
    *mark_at(l, l->marks_n++) = *m;
}

// Logs the head of the block that `pos` lies in, unless the open generation has it: `head` holds pos % IO_BLOCK bytes.
// Requires journal_room.
void log_journal_head(struct log *l, struct segment *s, uint32_t pos, const uint8_t *head)
{
    uint64_t generation = journal_open_generation(l->env->journal);
    uint32_t in = pos % IO_BLOCK;
    if (l->touched == generation)
        return;
    l->touched = generation;
    SL_POINT_IF(in, "block-reopened");
    if (!in || SL_CANARY(NO_PREFIX))
        return;
    struct jentry e = {.type = JE_PREFIX,
                       .flags = JE_INLINE,
                       .topic_id = l->topic_id,
                       .partition = l->partition,
                       .incarnation = l->incarnation,
                       .segment_base = s->base_offset,
                       .position = pos - in,
                       .bytes = in,
                       .base_offset = l->appended.offset,
                       .last_offset = l->appended.offset,
                       .producer_id = -1,
                       .base_sequence = -1,
                       .producer_epoch = -1,
                       .leader_epoch = l->leader_epoch};
    struct iovec iov = {.iov_base = (void *)head, .iov_len = in};
    s->tail_sequence = journal_add(l->env->journal, &e, &iov, 1);
}

// The first entry of a log in a journal file is the head of the block that it will rewrite (S5, journal.h).
static void journal_prefix(struct log *l, struct segment *s, uint32_t pos)
{
    uint8_t head[IO_BLOCK];
    uint32_t in = pos % IO_BLOCK;
    if (l->touched == journal_open_generation(l->env->journal))
        return;
    bool there = !in || segment_peek(s, pos - in, head, in);
    SL_ASSERT(there);
    log_journal_head(l, s, pos, head);
}

// Behind the prefix of what is appended.
static void journal_confirm(struct log *l)
{
    int64_t upto = direct_confirmed(l);
    list_remove(&l->confirm_node);
    if (l->confirmed >= upto)
        return;
    struct jentry e = log_entry(l, JE_CONFIRMED);
    e.base_offset = l->log_start;
    e.last_offset = upto;
    (void)journal_add(l->env->journal, &e, NULL, 0);
    l->confirmed = upto;
}

// Other logs may get nothing for long, and what is not confirmed is read whole by a start after a crash. A few with each append:
// they come no faster, and the place reserved for such entries is small.
void log_confirm_others(struct log_env *env)
{
    struct list_node *n;
    for (uint32_t i = 0; i < CONFIRM_OTHERS && (n = list_first(&env->direct.unconfirmed)); i++)
        journal_confirm(list_entry(n, struct log, confirm_node));
}

// What the journal gets of a batch: all of it, or of a direct one its edges. A request's bytes are what was stored, and warm in the
// cache. Those of a deferred batch come from the extents.
static uint32_t payload_of(const struct jentry *e, struct segment *s, const struct log_append *a,
                           struct iovec out[PAYLOAD_PIECES])
{
    uint32_t head = e->bytes, tail = 0, end = e->position + e->bytes;
    bool direct = jentry_held_edges(e, &head, &tail);
    if (!head && !tail)
        return 0;
    if (!a) {
        uint32_t n = segment_iov(s, e->position, e->position + head, out, PAYLOAD_PIECES);
        return n + segment_iov(s, end - tail, end, out + n, PAYLOAD_PIECES - n);
    }
    out[0] = (struct iovec){.iov_base = a->batch, .iov_len = head};
    out[1] = (struct iovec){.iov_base = a->batch + e->bytes - tail, .iov_len = tail};
    return direct ? 2 : 1;
}

// Whether later batches of the same flush will lengthen the range over the block in which a deferred batch ends, at `end`. The journal
// would otherwise copy that edge out of memory which is in no cache, only to drop it.
static bool flush_covers_end(const struct log *l, const struct direct_choice *way, uint32_t end)
{
    uint32_t covered =
        SL_CANARY(FLUSH_OMITS_LAST_EDGE) ? UINT32_MAX : SL_ALIGN_DOWN(l->appended.pos, (uint32_t)IO_BLOCK);
    return (way->step == RUN_WAITS || (way->flags & JE_EDGES)) && end % IO_BLOCK && end < covered;
}

uint64_t log_journal_batch(struct log *l, const struct log_mark *at, const struct batch_info *b,
                           const struct log_append *a, enum direct_want want)
{
    struct segment *s = at->seg;
    bool background = l->priority != LOG_AWAITED;
    journal_prefix(l, s, at->pos);
    journal_confirm(l);
    const struct direct_choice way = direct_choose(l, s, at->pos, b->size, want);
    struct jentry e = jentry_of_batch(b);
    e.flags = way.flags;
    e.topic_id = l->topic_id;
    e.partition = l->partition;
    e.incarnation = l->incarnation;
    e.segment_base = s->base_offset;
    e.position = at->pos;
    e.slack_ns = way.slack_ns;
    e.background = background;
    e.patient = a && (a->patient || a->cached) && (way.flags == JE_INLINE || background);
    enum journal_run_step step = way.step;
    if (!a && flush_covers_end(l, &way, at->pos + b->size)) {
        jentry_omit_tail(&e);
        step = step == RUN_WAITS ? RUN_GROWS : step;
    }
    struct iovec iov[PAYLOAD_PIECES];
    uint32_t n = payload_of(&e, s, a, iov);
    uint64_t sequence = journal_add_batch(l->env->journal, &l->run, step, &e, iov, n);
    if (way.flags & JE_EDGES)
        direct_add(l, s, way.step, at->pos, b->size, at->offset, e.last_offset + 1, sequence);
    return sequence;
}

// Indexes and timestamps of a batch that now lies at `pos`. Also used by recovery.
void log_index_batch(struct log *l, struct segment *s, uint32_t pos, const struct batch_info *b)
{
    int64_t last = b->base_offset + b->last_offset_delta;
    if (s->first_timestamp < 0)
        s->first_timestamp = b->max_timestamp;
    if (b->max_timestamp > s->max_timestamp) {
        s->max_timestamp = b->max_timestamp;
        s->max_timestamp_offset = last;
    }
    segment_index_add(s, pos, b);
}

static void set_producer_clock(struct log *l, bool late)
{
    uint32_t now = producer_clock(reactor_now(l->env->r));
    l->producers.clock = late ? 0 : now;
    if (late)
        l->producers.inherited_at = now;
}

// What is in the journal cannot be taken back: state that does not follow it is the end.
static void apply_state(struct log *l, const uint8_t *batch, const struct batch_info *b)
{
    struct producer_completed done = {.first_offset = -1};
    int rc = 0;
    if (b->producer_id >= 0 && (b->attributes & BATCH_ATTR_CONTROL))
        rc = producer_state_apply_batch(&l->producers, batch, b->size, &done);
    else
        rc = producer_state_apply(&l->producers, b);
    if (!rc && b->leader_epoch >= 0 && b->leader_epoch != epoch_cache_latest(&l->epochs)) {
        rc = SL_MIN(epoch_cache_assign(&l->epochs, b->leader_epoch, b->base_offset), 0);
        log_limits_count(l);
    }
    log_aborted_add(l, &done);
    if (rc)
        sl_panic("%s-%d: producer state: %s", l->topic, l->partition, strerror(-rc));
}

void log_note_journalled(struct log *l, uint32_t bytes, uint64_t sequence)
{
    l->last_sequence = sequence;
    marks_push(l, &l->appended);
    log_mark_dirty(l, bytes, sequence);
}

void log_set_priority(struct log *l, enum log_priority priority)
{
    l->priority = priority;
}

bool log_writes_in_background(const struct log *l)
{
    return l->priority == LOG_BACKGROUND_DIRECT && direct_is_possible(l, log_active(l));
}

static enum direct_want wanted_path(const struct log *l, const struct batch_info *b)
{
    // Damage to an unconfirmed direct batch looks like a torn write (S2), and a start must notice any loss of metadata.
    if (batch_info_is_control(b) || (l->topic[0] == '_' && !strcmp(l->topic, "__cluster_metadata")))
        return DIRECT_NEVER;
    if (sl_likely(l->priority == LOG_AWAITED))
        return DIRECT_IF_FASTER;
    return log_writes_in_background(l) ? DIRECT_ALWAYS : DIRECT_NEVER;
}

// Another log's compaction has left it. A repair accepts it, also if the cleanup policy changes.
static void note_gap(struct log *l, bool deferred)
{
    if (!l->cfg.compacted || l->was_compacted)
        return;
    log_note_compaction(l);
    if (!deferred) // a fence would flush the batch
        log_journal_summary(l);
}

int log_append(struct log *l, struct log_append *a)
{
    struct segment *s = log_active(l);
    if (l->env->failed)
        return l->env->failed;
    SL_ASSERT(!gate_is_taken(&l->gate));
    if (!a->as_is && !a->own_offsets)
        batch_set_base_offset(a->batch, l->appended.offset);
    if (!a->as_is)
        batch_set_leader_epoch(a->batch, l->leader_epoch);
    struct batch_info b = a->info;
    b.base_offset = batch_base_offset(a->batch);
    b.leader_epoch = batch_leader_epoch(a->batch);
    SL_ASSERT(b.base_offset >= l->appended.offset && s->size + a->bytes <= s->allocated &&
              b.size == a->bytes);
    SL_ASSERT(segment_admits(s, b.max_timestamp) &&
              (!s->reuse.marked || b.base_offset == l->appended.offset));
    uint32_t pos = s->size;
    segment_copy_in(s, pos, a->batch, BATCH_ATTRIBUTES, 0, false);
    uint32_t crc = segment_copy_in(s, pos + BATCH_ATTRIBUTES, a->batch + BATCH_ATTRIBUTES,
                                   a->bytes - BATCH_ATTRIBUTES, 0, a->check_crc);
    if (a->check_crc && crc != b.crc)
        return -EBADMSG; // what was copied lies behind the end: the next append goes over it
    a->cached = sl_unlikely(l->cfg.write_caching) && cached_admits(l, a);
    bool deferred = sl_unlikely(l->cfg.write_caching) && defer_take(l, a);
    const struct log_mark at = {.offset = l->appended.offset, .seg = s, .pos = pos};
    segment_publish(s, a->bytes);
    a->base_offset = b.base_offset;
    a->last_offset = b.base_offset + b.last_offset_delta;
    a->sequence = deferred ? 0 : log_journal_batch(l, &at, &b, a, wanted_path(l, &b));
    l->appended = (struct log_mark){.offset = a->last_offset + 1, .seg = s, .pos = s->size};
    l->arrivals.last_ms = (int64_t)(reactor_now(l->env->r) / MS);
    log_index_batch(l, s, pos, &b);
    log_index_write_if_due(l, s);
    if (batch_info_has_producer(&b))
        set_producer_clock(l, a->late);
    apply_state(l, a->batch, &b);
    if (!deferred) {
        log_note_journalled(l, a->bytes, a->sequence);
        log_confirm_others(l->env);
    }
    cached_append(l, &at, a, deferred && l->defer.batches > 1);
    if (a->cached)
        defer_on_cached(l->env);
    if (s->allocated - s->size < SL_MIN(s->allocated, s->step.limit) / 2)
        log_allocate_ahead(l);
    if (s->size >= l->ahead.at && s->base_offset != l->ahead.asked_for)
        ahead_later(l);
    if (sl_unlikely(b.base_offset > at.offset))
        note_gap(l, deferred);
    return 0;
}

uint32_t log_durable_position(const struct log *l, const struct segment *s)
{
    const struct segment *at = l->durable.seg;
    if (at == s)
        return l->durable.pos;
    return at && s->base_offset < at->base_offset ? s->size : 0;
}

uint64_t log_at_risk_bytes(const struct log *l)
{
    const struct log_mark *before = &l->durable;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < l->marks_n && before->offset < l->visible.offset; i++) {
        const struct log_mark *m = mark_at(l, i);
        bytes += m->seg == before->seg ? m->pos - before->pos : m->pos;
        before = m;
    }
    return before->offset < l->visible.offset ? bytes + l->defer.bytes : bytes;
}

uint64_t log_durable_to(struct log *l, int64_t end_offset)
{
    uint64_t bytes = 0;
    end_offset = direct_durable_end(l, end_offset);
    while (l->marks_n && l->marks[l->marks_head].offset <= end_offset) {
        const struct log_mark *m = &l->marks[l->marks_head];
        bytes += m->seg == l->durable.seg ? m->pos - l->durable.pos : m->pos;
        l->durable = *m;
        l->marks_head = (l->marks_head + 1) & (l->marks_cap - 1);
        l->marks_n--;
    }
    SL_ASSERT(l->durable.offset == end_offset || !bytes);
    if (bytes && l->durable.seg->cov_n)
        log_pass_direct(l, l->durable.seg);
    if (bytes)
        log_check_ripe(l);
    if (sl_unlikely(l->defer.writing) && bytes)
        defer_on_durable(l, bytes);
    if (sl_unlikely(!list_empty(&l->cached.stream.holds)) && bytes)
        cache_ring_release(l->env->ring, &l->cached.stream, l->durable.offset);
    return bytes;
}

void log_set_high_watermark(struct log *l, int64_t hw)
{
    if (hw <= l->visible.offset)
        return;
    SL_ASSERT(hw <= l->appended.offset);
    if (hw == l->durable.offset)
        l->visible = l->durable;
    else if (hw == l->appended.offset)
        l->visible = l->appended;
    else // where it lies is looked up when somebody reads there
        l->visible = (struct log_mark){.offset = hw};
    producer_state_on_high_watermark(&l->producers, hw);
}
