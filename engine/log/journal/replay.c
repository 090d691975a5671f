// What a life's journals and checkpoints say of each log: summed up, and its entries as far as they fit. See replay.h.
#include "engine/log/journal/replay_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/vec.h"
#include "engine/log/journal/journal_private.h"
#include "engine/log/journal/producer_file.h"

struct kept {
    void *memory;
    struct kept *next;
};

// Payloads lie in mappings of their own: an allocator would keep the memory for a while when the broker needs it to serve.
enum { CHUNK = 8 << 20, HUGE_FROM = 64 << 20 };
struct chunk {
    struct chunk *next;
    size_t len, used;
};
struct copies {
    struct chunk *chunks;
    uint64_t bytes; // with the entries' arrays
};

struct replay {
    struct replay_log *logs; // by key
    struct kept *kept;
    uint64_t limit; // of both `copies` together
    struct sl_uuid first_id;
    struct copies first, rest; // of the logs of that topic, and of the others
    bool overflowed;
    uint64_t peak;
    uint64_t awaited;          // entries that the pass under way has yet to see
    struct replay_log *cursor; // replay_window_next
};

// ---- memory ---------------------------------------------------------------------------------------------------------
static uint8_t *copies_add(struct copies *c, const uint8_t *payload, size_t n)
{
    struct chunk *k = c->chunks;
    if (!k || k->len - k->used < n) {
        size_t len = SL_MAX(sizeof(*k) + n, (size_t)CHUNK);
        k = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (k == MAP_FAILED)
            return NULL;
        if (c->bytes >= HUGE_FROM)
            (void)madvise(k, len, MADV_HUGEPAGE); // advice: nothing to do if refused
        *k = (struct chunk){.next = c->chunks, .len = len, .used = sizeof(*k)};
        c->chunks = k;
    }
    uint8_t *copy = memcpy((uint8_t *)k + k->used, payload, n);
    k->used += n;
    c->bytes += n;
    return copy;
}

static void copies_free(struct copies *c)
{
    while (c->chunks) {
        struct chunk *k = c->chunks;
        c->chunks = k->next;
        SL_ASSERT(munmap(k, k->len) == 0);
    }
    c->bytes = 0;
}

static void log_drop_entries(struct replay_log *l)
{
    free(l->entries);
    l->log.entries = l->entries = NULL;
    l->log.entries_n = l->cap = 0;
}

// Keeps the entry, with a copy of its payload.
static int log_hold(struct replay *r, struct copies *c, struct replay_log *l, struct store_entry se)
{
    uint32_t cap = l->cap;
    if (!VEC_ROOM(l->entries, l->log.entries_n, l->cap))
        return -ENOMEM;
    l->log.entries = l->entries;
    if (l->cap != cap) // the allocator may still hold the smaller array
        c->bytes += l->cap * sizeof(se);
    if (se.payload && !(se.payload = copies_add(c, se.payload, jentry_payload_len(&se.e))))
        return -ENOMEM;
    l->entries[l->log.entries_n++] = se;
    r->peak = SL_MAX(r->peak, r->first.bytes + r->rest.bytes);
    return 0;
}

static bool is_full(const struct replay *r)
{
    return r->first.bytes + r->rest.bytes > r->limit && !SL_CANARY(REPLAY_UNBOUNDED);
}

struct replay *replay_create(uint64_t limit, const struct sl_uuid *first)
{
    struct replay *r = calloc(1, sizeof(*r));
    if (!r)
        return NULL;
    r->limit = limit ? limit : UINT64_MAX;
    if (first)
        r->first_id = *first;
    return r;
}

void replay_destroy(struct replay *r)
{
    if (!r)
        return;
    struct replay_log *l = r->logs, *next;
    HASH_CLEAR(hh, r->logs);
    for (; l; l = next) {
        next = l->hh.next;
        free(l->entries);
        free(l->fences);
        free(l->spans);
        free(l->items);
        free(l->cut);
        free(l->snapshot);
        free(l);
    }
    while (r->kept) {
        struct kept *k = r->kept;
        r->kept = k->next;
        free(k->memory);
        free(k);
    }
    copies_free(&r->first);
    copies_free(&r->rest);
    free(r);
}

uint64_t replay_peak(const struct replay *r)
{
    return r->peak;
}

// Until replay_destroy.
static int keep(struct replay *r, void *memory)
{
    struct kept *k = malloc(sizeof(*k));
    if (!k) {
        free(memory);
        return -ENOMEM;
    }
    *k = (struct kept){.memory = memory, .next = r->kept};
    r->kept = k;
    return 0;
}

// ---- logs and checkpoints ---------------------------------------------------------------------------------------------
struct replay_log *replay_logs(struct replay *r)
{
    return r->logs;
}

struct replay_log *replay_lookup(struct replay *r, const struct sl_uuid *topic_id, int32_t partition)
{
    struct log_key key = {.partition = partition};
    memcpy(key.topic_id, topic_id->b, sizeof(key.topic_id));
    struct replay_log *l;
    HASH_FIND(hh, r->logs, &key, sizeof(key), l);
    return l;
}

// The log's record, made if it is new. A log belongs to one shard for a whole life.
static int log_get(struct replay *r, const struct sl_uuid *topic_id, int32_t partition, uint32_t shard,
                   struct replay_log **out)
{
    struct replay_log *l = replay_lookup(r, topic_id, partition);
    *out = l;
    if (l)
        return l->shard == shard ? 0 : -EUCLEAN;
    l = calloc(1, sizeof(*l));
    if (!l)
        return -ENOMEM;
    memcpy(l->key.topic_id, topic_id->b, sizeof(l->key.topic_id));
    l->key.partition = partition;
    l->shard = shard;
    l->log.topic_id = *topic_id;
    l->log.partition = partition;
    HASH_ADD(hh, r->logs, key, sizeof(l->key), l);
    *out = l;
    return 0;
}

static int add_checkpoint_log(void *arg, const struct ckpt_head *h, const struct ckpt_log *c)
{
    struct replay_log *l;
    int rc = log_get(arg, &c->topic_id, c->partition, h->shard, &l);
    if (rc)
        return rc;
    if (l->log.has_checkpoint)
        return -EUCLEAN;
    l->log.has_checkpoint = true;
    l->log.ckpt = *c;
    return 0;
}

int replay_add_checkpoint(struct replay *r, uint8_t *image, size_t n, const struct sl_uuid *life,
                          uint32_t shard, uint64_t *first_generation)
{
    int rc = keep(r, image);
    if (rc)
        return rc;
    struct ckpt_head head;
    rc = ckpt_walk(image, n, &head, NULL, NULL);
    if (rc)
        return rc;
    if (!sl_uuid_eq(&head.life, life) || head.shard != shard || head.first_generation == 0)
        return -EBADMSG;
    *first_generation = head.first_generation;
    return ckpt_walk(image, n, &head, add_checkpoint_log, r);
}

// An entry that the file lacks keeps a producer id of -1.
static int snapshot_begin(struct replay_log *l, const struct ckpt_head *head)
{
    l->producers = le32_load(l->log.ckpt.producers);
    uint64_t bytes = (uint64_t)l->producers * PRODUCER_SNAPSHOT_ENTRY_SIZE;
    if (bytes > (uint64_t)head->producer_blocks * IO_BLOCK || bytes > UINT32_MAX - PRODUCER_SNAPSHOT_HEADER)
        return -EBADMSG;
    bytes += PRODUCER_SNAPSHOT_HEADER;
    l->snapshot = malloc(bytes);
    if (!l->snapshot)
        return -ENOMEM;
    l->log.ckpt.producers = memset(l->snapshot, 0xff, bytes);
    l->log.ckpt.producers_len = (uint32_t)bytes;
    return 0;
}

static void snapshot_put(void *arg, const struct store_log_id *id, uint32_t index, const uint8_t *entry)
{
    struct replay_log *l = replay_lookup(arg, &id->topic_id, id->partition);
    if (l && index < l->producers)
        memcpy(l->snapshot + PRODUCER_SNAPSHOT_HEADER + (size_t)index * PRODUCER_SNAPSHOT_ENTRY_SIZE, entry,
               PRODUCER_SNAPSHOT_ENTRY_SIZE);
}

int replay_add_producers(struct replay *r, const char *path, const struct ckpt_head *head)
{
    int rc = 0;
    for (struct replay_log *l = r->logs; l && !rc; l = l->hh.next)
        if (l->shard == head->shard)
            rc = snapshot_begin(l, head);
    if (!rc)
        rc = producer_file_read(path, head, snapshot_put, r);
    for (struct replay_log *l = r->logs; l && !rc; l = l->hh.next)
        if (l->shard == head->shard)
            rc = producer_snapshot_seal(l->snapshot, l->producers);
    return rc;
}

// ---- fences ---------------------------------------------------------------------------------------------------------
// A fence that voids nothing but what this later one does is forgotten: so a log has one as a rule, however many it wrote.
static int fence_add(struct replay_log *l, const struct jentry *e)
{
    const struct fence f = {l->total, e->base_offset, e->last_offset, e->segment_base};
    for (; l->fences_n; l->fences_n--) {
        const struct fence *top = &l->fences[l->fences_n - 1];
        if (top->floor > f.floor || top->end < f.end || top->settled > f.settled)
            break;
    }
    if (!VEC_ROOM(l->fences, l->fences_n, l->fences_cap))
        return -ENOMEM;
    l->fences[l->fences_n++] = f;
    l->gone |= f.floor == INT64_MAX;
    l->log.floor = SL_MAX(l->log.floor, f.floor);
    l->log.settled = SL_MAX(l->log.settled, f.settled);
    l->log.summary = jentry_summary(e);
    l->log.incarnation = SL_MAX(l->log.incarnation, e->incarnation);
    l->log.confirmed = SL_MIN(l->log.confirmed, f.end);
    if (l->log.confirmed <= f.floor)
        l->log.confirmed = 0;
    while (l->spans_n && l->spans[l->spans_n - 1].first >= f.end)
        l->spans_n--;
    if (l->spans_n && l->spans[l->spans_n - 1].last >= f.end)
        l->spans[l->spans_n - 1].last = f.end - 1;
    return 0;
}

// Each fence takes in those behind it.
static void fences_fold(struct replay_log *l)
{
    for (uint32_t i = l->fences_n; i-- > 1;) {
        struct fence *f = &l->fences[i - 1];
        f->floor = SL_MAX(f->floor, f[1].floor);
        f->end = SL_MIN(f->end, f[1].end);
        f->settled = SL_MAX(f->settled, f[1].settled);
    }
}

// After fences_fold. For the entries of a log in their order, from fence_next = 0 on.
static bool entry_survives(struct replay_log *l, uint64_t number, struct store_entry *se)
{
    static const struct fence none = {.end = INT64_MAX};
    while (l->fence_next < l->fences_n && l->fences[l->fence_next].number < number)
        l->fence_next++;
    const struct fence *m = l->fence_next < l->fences_n ? &l->fences[l->fence_next] : &none;
    struct jentry *e = &se->e;
    if (e->type != JE_FENCE && m->floor == INT64_MAX)
        return false; // the log was deleted later
    switch ((enum jentry_type)e->type) {
    case JE_FENCE:
    case JE_CUT:
    case JE_WATERMARK:
        return true;
    case JE_BATCH:
        se->state_only = e->segment_base < m->settled;
        return e->last_offset < m->end;
    case JE_PREFIX:
        return e->segment_base < m->end && e->segment_base >= m->settled;
    case JE_CONFIRMED:
        e->last_offset = SL_MIN(e->last_offset, m->end);
        return e->last_offset > m->floor;
    case JE_EPOCH:
        return e->base_offset < m->end;
    }
    return false;
}

static void log_apply_fences(struct replay_log *l)
{
    uint32_t n = 0;
    fences_fold(l);
    for (uint32_t i = 0; i < l->log.entries_n; i++)
        if (entry_survives(l, l->begin + i, &l->entries[i]))
            l->entries[n++] = l->entries[i];
    l->log.entries_n = n;
    l->log.deleted = l->log.floor == INT64_MAX;
    if (l->log.has_checkpoint && l->log.ckpt.incarnation >= l->log.incarnation) // each fence raises it
        l->log.summary = l->log.ckpt.summary;
    int64_t start = store_log_start(&l->log);
    l->log.start_segment = INT64_MIN;
    for (const struct span *s = l->spans; s && s < l->spans + l->spans_n; s++) {
        l->log.has_live_batch |= s->last >= start;
        if (s->last >= start && s->segment <= start)
            l->log.start_segment = SL_MAX(l->log.start_segment, s->segment);
    }
}

void replay_apply_fences(struct replay *r)
{
    for (struct replay_log *l = r->logs; l; l = l->hh.next)
        log_apply_fences(l);
}

int64_t replay_log_end(const struct store_log *log)
{
    const struct replay_log *l = (const void *)((const char *)log - offsetof(struct replay_log, log));
    int64_t end = log->has_checkpoint ? log->ckpt.end_offset : 0;
    for (uint32_t i = 0; i < l->spans_n; i++)
        end = SL_MAX(end, l->spans[i].last + 1);
    return end;
}

// ---- the first pass -------------------------------------------------------------------------------------------------
// A cut takes the place of all that is known so far; the checkpoint may be newer, but then the entries up to it follow. And a
// batch behind a deletion is one of a replica that came back to this broker.
static int log_begin_again(struct replay_log *l, const struct jentry *e, const uint8_t *payload)
{
    l->gone = false;
    l->begin = l->total;
    l->fences_n = l->spans_n = 0;
    l->tail = (struct log_tail){0};
    l->direct_end = 0;
    l->log = (struct store_log){.topic_id = l->log.topic_id,
                                .partition = l->log.partition,
                                .has_checkpoint = e->type == JE_CUT,
                                .streamed = l->log.streamed};
    free(l->cut);
    l->cut = NULL;
    if (e->type != JE_CUT)
        return 0;
    if (!payload)
        return -EUCLEAN;
    l->cut = malloc((size_t)e->bytes + 1);
    if (!l->cut)
        return -ENOMEM;
    memcpy(l->cut, payload, e->bytes);
    return ckpt_part_decode(&l->log.ckpt, l->cut, e->bytes) ? -EUCLEAN : 0;
}

static int span_add(struct replay_log *l, const struct jentry *e)
{
    struct span *s = l->spans_n ? &l->spans[l->spans_n - 1] : NULL;
    if (s && s->segment == e->segment_base) {
        s->last = SL_MAX(s->last, e->last_offset);
        return 0;
    }
    if (!VEC_ROOM(l->spans, l->spans_n, l->spans_cap))
        return -ENOMEM;
    l->spans[l->spans_n++] = (struct span){e->segment_base, e->last_offset, e->last_offset};
    return 0;
}

static int log_sum_up(struct replay_log *l, const struct jentry *e)
{
    l->reset = SL_MAX(l->reset, e->reset);
    if (e->type == JE_BATCH && e->last_offset < INT64_MAX) {
        l->tail = (struct log_tail){e->last_offset + 1, e->segment_base, (uint64_t)e->position + e->bytes};
        l->direct_end = e->flags & JE_INLINE ? l->direct_end : l->tail.end;
    }
    if (e->type == JE_CONFIRMED)
        l->log.confirmed = SL_MAX(l->log.confirmed, e->last_offset);
    if (e->type == JE_WATERMARK)
        l->log.watermark = SL_MAX(l->log.watermark, e->last_offset);
    return e->type == JE_FENCE ? fence_add(l, e) : e->type == JE_BATCH ? span_add(l, e) : 0;
}

static struct copies *copies_of(struct replay *r, const struct replay_log *l)
{
    return sl_uuid_eq(&l->log.topic_id, &r->first_id) ? &r->first : &r->rest;
}

// The logs that have their entries there are streamed from now on.
static void give_up(struct replay *r, struct copies *c)
{
    for (struct replay_log *l = r->logs; l; l = l->hh.next)
        if (copies_of(r, l) == c) {
            l->log.streamed |= l->log.entries_n > 0;
            log_drop_entries(l);
        }
    copies_free(c);
}

int replay_add_entry(void *arg, const struct jgroup *g, const struct jentry *e, const uint8_t *payload)
{
    struct replay *r = arg;
    struct replay_log *l;
    int rc = log_get(r, &e->topic_id, e->partition, g->shard, &l);
    if (!rc && (e->type == JE_CUT || (l->gone && e->type == JE_BATCH)))
        rc = log_begin_again(l, e, payload);
    rc = rc ? rc : log_sum_up(l, e);
    if (rc)
        return rc;
    l->total++;
    struct copies *c = copies_of(r, l);
    l->log.streamed |= r->overflowed && c == &r->rest;
    if (l->log.streamed)
        return 0;
    rc = log_hold(r, c, l, (struct store_entry){.e = *e, .payload = payload});
    if (!r->overflowed && is_full(r)) {
        r->overflowed = true;
        give_up(r, &r->rest);
    }
    if (r->overflowed && r->first.bytes > r->limit / 2) // the windows need the other half
        give_up(r, &r->first);
    return rc;
}

// ---- further passes -------------------------------------------------------------------------------------------------
bool replay_pass_begin(struct replay *r, uint32_t shard)
{
    r->awaited = 0;
    for (struct replay_log *l = r->logs; l; l = l->hh.next)
        if (l->shard == shard && replay_is_wanted(l)) {
            l->seen = l->fence_next = 0;
            l->due = l->total - l->from_ring;
            r->awaited += l->total;
        }
    return r->awaited > 0;
}

int replay_pass_entry(struct replay *r, const struct jentry *e, const uint8_t *payload)
{
    struct replay_log *l = replay_lookup(r, &e->topic_id, e->partition);
    if (!l || !replay_is_wanted(l) || l->seen == l->due)
        return 0;
    struct store_entry se = {.e = *e, .payload = payload};
    uint64_t number = l->seen++;
    int rc = number >= l->begin && entry_survives(l, number, &se) ? log_hold(r, &r->rest, l, se) : 0;
    r->cursor = r->logs;
    return rc ? rc : --r->awaited == 0 ? REPLAY_PASS_DONE : is_full(r) ? REPLAY_WINDOW_FULL : 0;
}

struct store_log *replay_window_next(struct replay *r)
{
    while (r->cursor) {
        struct replay_log *l = r->cursor;
        r->cursor = l->hh.next;
        if (l->log.streamed && l->log.entries_n)
            return &l->log;
    }
    return NULL;
}

void replay_window_clear(struct replay *r)
{
    if (!r->overflowed)
        return;
    for (struct replay_log *l = r->logs; l; l = l->hh.next)
        if (l->log.streamed)
            log_drop_entries(l);
    copies_free(&r->rest);
}

// ---- questions ------------------------------------------------------------------------------------------------------
struct store_log *replay_find(struct replay *r, const struct sl_uuid *topic_id, int32_t partition)
{
    struct replay_log *l = replay_lookup(r, topic_id, partition);
    return l ? &l->log : NULL;
}

struct store_log *replay_log_at(struct replay *r, uint32_t i)
{
    struct replay_log *l = r->logs;
    while (l && i-- > 0)
        l = l->hh.next;
    return l ? &l->log : NULL;
}

uint32_t replay_logs_unused(const struct replay *r, store_log_fn each, void *arg)
{
    uint32_t n = 0;
    for (const struct replay_log *l = r->logs; l; l = l->hh.next) {
        bool had_records =
            store_log_has_entries(&l->log) || (l->log.has_checkpoint && l->log.ckpt.end_offset > 0);
        if (l->log.used || l->log.deleted || !had_records)
            continue;
        n++;
        if (each)
            each(arg, &l->log);
    }
    return n;
}
