#include "engine/log/segment/cache_private.h"

#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/log/segment/retained.h"

#include <errno.h>
#include <stdlib.h>

enum { READ_STUCK_MAX = 64 }; // then the file ends inside that block

struct waiter {
    struct list_node node;
    struct fiber *f;
    bool done;
};

static void pump(struct cache *c);
static void pause_over(struct timer *t);

struct cache *cache_create(struct log_env *env, const struct cache_config *cfg)
{
    struct cache *c = calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    c->cfg = *cfg;
    c->env = env;
    cache_memory_init(c);
    SL_ASSERT(cfg->in_flight);
    SL_ASSERT(c->cfg.extent_bytes >= IO_BLOCK && !(c->cfg.extent_bytes & (c->cfg.extent_bytes - 1)));
    for (int i = 0; i < CACHE_CLASSES; i++)
        list_init(&c->classes[i]);
    list_init(&c->demand);
    list_init(&c->ahead);
    list_init(&c->all);
    timer_init(&c->pause, pause_over);
    return c;
}

void cache_destroy(struct cache *c)
{
    struct list_node *n;
    if (!c)
        return;
    growth_destroy(&c->growth);
    if (c->cfg.lender)
        lender_set_need(c->cfg.lender, &c->claim, LENDER_IDLE);
    struct cache_slot *slot = c->table;
    HASH_CLEAR(hh, c->table);
    for (struct cache_slot *next; slot; slot = next) {
        next = slot->hh.next;
        free(slot);
    }
    while ((n = list_pop_front(&c->all))) {
        struct cache_entry *e = list_entry(n, struct cache_entry, all);
        list_remove(&e->of_segment);
        buf_pool_free(c->cfg.pool, e->e.mem, e->e.cap);
        free(e);
    }
    free(c);
}

uint32_t cache_extent_bytes(const struct cache *c)
{
    return c->cfg.extent_bytes;
}

static void count(const struct cache *c, enum metric_id id, uint64_t n)
{
    reactor_count(c->env->r, id, n);
}

// ---- entries ------------------------------------------------------------------------------------------------------------
static bool in_flight(const struct cache_entry *e)
{
    return e->state == CACHE_QUEUED || e->state == CACHE_READING;
}

// It is on no class's list.
static void not_ahead(struct cache_entry *e)
{
    if (e->cls != CACHE_AHEAD)
        return;
    e->e.cache->ahead_bytes -= e->e.cap;
    e->cls = CACHE_FRESH;
}

// Takes it off its class's list, if it is on that.
static void unshelve(struct cache_entry *e)
{
    if (e->state != CACHE_READY || !list_linked(&e->node))
        return;
    list_remove(&e->node);
    e->e.cache->evictable[e->cls] -= e->e.cap;
}

// Freed when nothing leads to it any more.
static void maybe_free(struct cache_entry *e)
{
    struct cache *c = e->e.cache;
    if (e->slot || e->e.refs || in_flight(e))
        return;
    SL_ASSERT(!list_linked(&e->node) && list_empty(&e->waiters));
    buf_pool_free(c->cfg.pool, e->e.mem, e->e.cap);
    c->held -= e->e.cap;
    count(c, METRIC_COLD_HELD, (uint64_t) - (int64_t)e->e.cap);
    list_remove(&e->all);
    free(e);
}

// Out of the table; the caller goes on to maybe_free.
static void unindex(struct cache_entry *e)
{
    if (!e->slot)
        return;
    unshelve(e);
    not_ahead(e);
    list_remove(&e->of_segment);
    list_remove(&e->of_slot);
    if (list_empty(&e->slot->entries)) {
        HASH_DEL(e->e.cache->table, e->slot);
        free(e->slot);
    }
    e->slot = NULL;
}

// Returns the bytes of the class's oldest entry; 0: it has none.
static uint32_t evict_oldest(struct cache *c, enum cache_class cls)
{
    if (list_empty(&c->classes[cls]))
        return 0;
    struct cache_entry *e = list_entry(list_first(&c->classes[cls]), struct cache_entry, node);
    uint32_t bytes = e->e.cap;
    count(c, METRIC_COLD_EVICTIONS, 1);
    count(c, METRIC_COLD_WASTED, cls == CACHE_AHEAD ? e->e.len : 0);
    unindex(e);
    maybe_free(e);
    return bytes;
}

bool cache_evict(struct cache *c, enum cache_class last)
{
    for (enum cache_class cls = 0; cls <= last; cls++)
        if (evict_oldest(c, cls))
            return true;
    return false;
}

uint32_t cache_evict_used(struct cache *c)
{
    uint32_t bytes = 0;
    for (enum cache_class cls = 0; cls < CACHE_CLASSES && !bytes; cls++)
        bytes = cls == CACHE_AHEAD ? 0 : evict_oldest(c, cls);
    return bytes;
}

// Ready, and nobody holds it.
static void shelve(struct cache_entry *e, enum cache_class cls)
{
    struct cache *c = e->e.cache;
    unshelve(e);
    e->cls = cls;
    list_push_back(&c->classes[cls], &e->node);
    c->evictable[cls] += e->e.cap;
}

// Its last holder has gone, or its read has ended.
static void settle(struct cache_entry *e)
{
    struct cache *c = e->e.cache;
    if (e->e.refs || in_flight(e))
        return;
    if (e->slot)
        shelve(e, e->cls);
    else
        maybe_free(e);
    while (c->evictable[CACHE_KEPT] > c->limit / 2)
        shelve(list_entry(list_first(&c->classes[CACHE_KEPT]), struct cache_entry, node), CACHE_ONCE);
    cache_memory_released(c);
}

static void hold(struct cache_entry *e)
{
    if (e->e.refs++)
        return;
    e->e.cache->pinned += e->e.cap;
    unshelve(e);
}

void cache_unhold(struct cache_entry *e)
{
    SL_ASSERT(e->e.refs > 0);
    if (--e->e.refs)
        return;
    e->e.cache->pinned -= e->e.cap;
    settle(e);
}

// ---- reading ------------------------------------------------------------------------------------------------------------
static void release_fiber(void *arg)
{
    struct segment *s = arg;
    struct log_home *l = s->log;
    segment_release(s);
    gate_leave(&l->gate);
}

// The read's own hold on segment and log. The last user of a segment that went closes its file, which is a fiber's work.
static void let_go(struct segment *s)
{
    struct log_home *l = s->log;
    if (segment_release_now(s))
        gate_leave(&l->gate);
    else if (!fiber_spawn(l->env->r, release_fiber, s, 0))
        sl_panic("%s: out of memory for a fiber", l->dir);
}

static void wake(struct cache_entry *e)
{
    struct list_node *n;
    while ((n = list_pop_front(&e->waiters))) {
        struct waiter *w = list_entry(n, struct waiter, node);
        w->done = true;
        fiber_wake(w->f);
    }
}

static void finish(struct cache_entry *e, int err)
{
    struct segment *s = e->seg;
    wake(e);
    e->err = err;
    e->state = err ? CACHE_FAILED : CACHE_READY;
    e->e.len = err ? 0 : e->want;
    if (err)
        unindex(e);
    settle(e);
    let_go(s);
}

static void read_go(struct cache_entry *e);

static void read_done(struct io_op *op, int32_t res)
{
    struct cache_entry *e = SL_CONTAINER_OF(op, struct cache_entry, op);
    struct cache *c = e->e.cache;
    if (res > 0) {
        e->got = SL_MIN(e->got + (uint32_t)res, e->e.cap);
        e->stuck = res < IO_BLOCK ? e->stuck + 1 : 0;
    }
    // One that ends inside a block is gone over again from that block on.
    bool more = (res > 0 && e->got < e->want && e->stuck < READ_STUCK_MAX) || res == -EINTR || res == -EAGAIN;
    if (more) {
        e->got = SL_ALIGN_DOWN(e->got, (uint32_t)IO_BLOCK);
        read_go(e);
        return;
    }
    c->flying--;
    iosched_end(&c->env->sched, &e->transfer);
    count(c, METRIC_COLD_READ_BYTES, e->got);
    int err = res < 0 ? res : e->got < e->want ? -EIO : 0;
    (void)segment_read_result(e->seg, e->e.pos + e->got, err);
    finish(e, err);
    pump(c);
}

static void read_go(struct cache_entry *e)
{
    uint32_t n = SL_ALIGN_UP(e->want, (uint32_t)IO_BLOCK) - e->got;
    e->op = (struct io_op){.done = read_done};
    io_read(reactor_io(e->e.cache->env->r), &e->op, e->seg->file, e->e.mem + e->got, n, e->e.pos + e->got);
}

static void pause_over(struct timer *t)
{
    pump(SL_CONTAINER_OF(t, struct cache, pause));
}

static bool may_start(struct cache *c)
{
    struct iosched *sched = &c->env->sched;
    uint64_t now = reactor_now(c->env->r);
    if (c->flying >= c->cfg.in_flight)
        return false;
    uint64_t at = iosched_when(sched, IO_READ);
    if (at > now)
        timer_set(c->env->r, &c->pause, at);
    return at <= now;
}

bool cache_reads_at_once(struct cache *c)
{
    return list_empty(&c->demand) && may_start(c);
}

// Starts what may start.
static void pump(struct cache *c)
{
    while ((!list_empty(&c->demand) || !list_empty(&c->ahead)) && may_start(c)) {
        struct list_node *n = list_pop_front(list_empty(&c->demand) ? &c->ahead : &c->demand);
        struct cache_entry *e = list_entry(n, struct cache_entry, node);
        if (!e->e.refs && (!e->slot || gate_is_closed(&e->seg->log->gate))) { // nobody wants it any more
            finish(e, -ECANCELED);
            continue;
        }
        e->state = CACHE_READING;
        c->flying++;
        e->transfer = iosched_begin(&c->env->sched, IO_READ, e->want);
        read_go(e);
    }
}

// ---- finding --------------------------------------------------------------------------------------------------------------
static struct cache_key key_of(const struct cache *c, const struct segment *s, uint32_t pos)
{
    return (struct cache_key){.file_id = s->file_id, .index = pos / c->cfg.extent_bytes};
}

static struct cache_slot *slot_of(const struct cache *c, const struct segment *s, uint32_t pos)
{
    struct cache_key key = key_of(c, s, pos);
    struct cache_slot *slot = NULL;
    HASH_FIND(hh, c->table, &key, sizeof(key), slot);
    return slot;
}

// The entry with the byte at `pos`. If there is none, *upto is lowered to where the next one begins. Two entries share a block
// only where mem_start lay within it, or in a damaged segment.
static struct cache_entry *find(const struct cache *c, const struct segment *s, uint32_t pos, uint32_t *upto)
{
    const struct cache_slot *slot = slot_of(c, s, pos);
    if (!slot)
        return NULL;
    list_foreach(n, &slot->entries)
    {
        struct cache_entry *e = list_entry(n, struct cache_entry, of_slot);
        if (e->e.pos > pos)
            *upto = SL_MIN(*upto, e->e.pos);
        else if (cache_entry_end(e) > pos)
            return e;
    }
    return NULL;
}

// Where the pool has only small pieces left, a reader takes one of those. Read-ahead takes the place of nothing that somebody
// may be coming for.
static bool take_memory(struct cache *c, struct cache_entry *e, bool ahead)
{
    for (e->e.cap = (uint32_t)buf_pool_size(e->want); e->e.cap >= IO_BLOCK; e->want = e->e.cap /= 2)
        if ((e->e.mem = cache_memory_take(c, e->e.cap, ahead ? CACHE_FRESH : CACHE_KEPT)) || ahead)
            break;
    return e->e.mem != NULL;
}

static void enter_table(struct cache *c, struct cache_entry *e)
{
    e->slot = slot_of(c, e->seg, e->e.pos);
    if (!e->slot) {
        e->slot = must_calloc(1, sizeof(*e->slot));
        e->slot->key = key_of(c, e->seg, e->e.pos);
        list_init(&e->slot->entries);
        HASH_ADD(hh, c->table, key, sizeof(e->slot->key), e->slot);
    }
    list_push_front(&e->slot->entries, &e->of_slot);
    list_push_back(&e->seg->cached, &e->of_segment);
}

// Queued, in the table, and with its memory.
static struct cache_entry *make(struct cache *c, struct segment *s, uint32_t pos, uint32_t upto, bool ahead)
{
    uint32_t from = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK), step = c->cfg.extent_bytes;
    struct cache_entry *e = calloc(1, sizeof(*e));
    if (!e)
        return NULL;
    SL_ASSERT(s->file >= 0 && pos < upto && upto <= s->mem_start);
    e->want = SL_ALIGN_UP(SL_MIN(upto - from, step - from % step), (uint32_t)IO_BLOCK);
    e->want =
        SL_MIN(e->want, (s->damage.cause ? upto : s->mem_start) - from); // a cut file may end inside a block
    e->e = (struct extent){.cache = c, .file_id = s->file_id, .pos = from};
    if (!take_memory(c, e, ahead)) {
        free(e);
        return NULL;
    }
    c->held += e->e.cap;
    count(c, METRIC_COLD_HELD, e->e.cap);
    segment_hold(s);
    gate_join(&s->log->gate);
    e->seg = s;
    e->cls = ahead ? CACHE_AHEAD : CACHE_FRESH;
    c->ahead_bytes += ahead ? e->e.cap : 0;
    list_init(&e->e.node);
    list_init(&e->e.lru);
    list_init(&e->waiters);
    list_init(&e->node);
    list_push_back(&c->all, &e->all);
    enter_table(c, e);
    list_push_back(ahead ? &c->ahead : &c->demand, &e->node);
    return e;
}

// Somebody waits for it now.
static void urge(struct cache *c, struct cache_entry *e)
{
    if (e->state == CACHE_QUEUED && e->cls == CACHE_AHEAD) {
        list_remove(&e->node);
        list_push_back(&c->demand, &e->node);
    }
    not_ahead(e);
}

struct cache_entry *cache_want(struct cache *c, struct segment *s, uint32_t pos, uint32_t upto)
{
    struct cache_entry *e = find(c, s, pos, &upto);
    bool made = !e;
    if (made && !(e = make(c, s, pos, upto, false)))
        return NULL;
    count(c, made ? METRIC_COLD_MISSES : in_flight(e) ? METRIC_COLD_JOINED : METRIC_COLD_HITS, 1);
    hold(e);
    urge(c, e);
    if (made)
        pump(c);
    return e;
}

int cache_wait(struct cache_entry *e)
{
    struct waiter w = {.f = fiber_current()};
    SL_ASSERT(e->e.refs);
    if (in_flight(e)) {
        list_push_back(&e->waiters, &w.node);
        fiber_park_until(&w.done);
    }
    return e->err;
}

static struct cache_entry *find_ready(const struct cache *c, const struct segment *s, uint32_t pos)
{
    uint32_t unused = 0;
    struct cache_entry *e = find(c, s, pos, &unused);
    return e && e->state == CACHE_READY ? e : NULL;
}

bool cache_has(const struct cache *c, const struct segment *s, uint32_t pos, uint32_t upto)
{
    for (const struct cache_entry *e; pos < upto && (e = find_ready(c, s, pos));)
        pos = cache_entry_end(e);
    return pos >= upto;
}

struct cache_entry *cache_ready(struct cache *c, const struct segment *s, uint32_t pos, uint32_t upto)
{
    struct cache_entry *e = find_ready(c, s, pos);
    if (!e || cache_entry_end(e) < upto)
        return NULL;
    hold(e);
    not_ahead(e);
    return e;
}

void cache_passed(struct cache_entry *e)
{
    SL_ASSERT(e->e.refs);
    e->cls = e->cls == CACHE_FRESH ? CACHE_ONCE : CACHE_KEPT;
}

void cache_discard(struct cache_entry *e)
{
    SL_ASSERT(e->e.refs);
    unindex(e);
}

uint32_t cache_read_ahead(struct cache *c, struct segment *s, uint32_t pos)
{
    uint32_t upto = retained_start(s);
    uint64_t limit = SL_MIN(c->limit, c->fair_limit);
    if (gate_is_closed(&s->log->gate) || s->file < 0 || segment_is_doubted(s) || !list_empty(&c->waiting) ||
        c->ahead_bytes >= limit / 2 || c->ahead_bytes + c->pinned + c->promised >= limit / 4 * 3)
        return 0;
    struct cache_entry *e = find(c, s, pos, &upto);
    if (!e && !(e = make(c, s, pos, upto, true)))
        return 0;
    upto = cache_entry_end(e);
    pump(c);
    return upto;
}

static struct cache_entry *first_ahead(const struct cache_slot *slot)
{
    if (!slot)
        return NULL;
    list_foreach(n, &slot->entries)
    {
        struct cache_entry *e = list_entry(n, struct cache_entry, of_slot);
        if (e->cls == CACHE_AHEAD)
            return e;
    }
    return NULL;
}

void cache_not_wanted(struct cache *c, const struct segment *s, uint32_t pos)
{
    for (struct cache_entry *e; (e = first_ahead(slot_of(c, s, pos)));) {
        if (e->state != CACHE_READY) { // the queue drops it; a read under way ends first
            unindex(e);
            continue;
        }
        count(c, METRIC_COLD_WASTED, e->e.len);
        unshelve(e);
        not_ahead(e);
        shelve(e, CACHE_ONCE);
    }
}

void cache_forget(struct segment *s)
{
    list_foreach_safe(n, &s->cached)
    {
        struct cache_entry *e = list_entry(n, struct cache_entry, of_segment);
        SL_ASSERT(e->seg == s);
        unindex(e);
        maybe_free(e);
    }
}
