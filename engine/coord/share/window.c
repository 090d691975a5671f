// See window.h.
#include "engine/coord/share/window.h"

#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/sort.h"

#include <string.h>

// ---- ranges ----------------------------------------------------------------------------------------------------------
static int64_t length(const struct share_range *r)
{
    return r->last - r->first + 1;
}

// Offsets up to `last` become part of the window, never delivered.
static void extend(struct share_window *w, int64_t last)
{
    if (last < w->end)
        return;
    MUST_ROOM(w->v, w->n, w->cap);
    w->v[w->n++] = (struct share_range){.first = w->end, .last = last};
    w->end = last + 1;
}

// The first range that ends at or behind the offset; w->n: none.
static uint32_t find(const struct share_window *w, int64_t offset)
{
    return SL_LOWER_BOUND(uint32_t, i, w->n, w->v[i].last < offset);
}

// The same, and that range does not begin before the offset. May move w->v.
static uint32_t split(struct share_window *w, int64_t offset)
{
    uint32_t i = find(w, offset);
    if (i == w->n || w->v[i].first >= offset)
        return i;
    MUST_ROOM(w->v, w->n, w->cap);
    memmove(&w->v[i + 1], &w->v[i], (w->n++ - i) * sizeof(*w->v));
    w->v[i].last = offset - 1;
    w->v[i + 1].first = offset;
    return i + 1;
}

static void move_to(struct share_window *w, struct share_range *r, enum share_record_state state)
{
    r->state = (int8_t)state;
    r->holder = r->expires = 0;
    r->rejected = r->due = false;
    r->changed = w->changed = true;
}

static void give_up(struct share_window *w, struct share_range *r, bool rejected)
{
    move_to(w, r, w->dead_letters ? SHARE_ARCHIVING : SHARE_ARCHIVED);
    r->rejected = w->dead_letters && rejected;
}

static bool alike(const struct share_range *a, const struct share_range *b)
{
    // A range that is being stored must become due, even if its neighbours keep being rejected.
    if (a->state == SHARE_ARCHIVING &&
        (a->changed != b->changed || a->due != b->due || a->rejected != b->rejected))
        return false;
    return a->state == b->state && a->count == b->count && a->holder == b->holder && a->expires == b->expires;
}

void share_window_settle(struct share_window *w)
{
    uint32_t i = 0, n = 0;
    for (; i < w->n && share_is_done(w->v[i].state); i++)
        w->start = w->v[i].last + 1;
    for (; i < w->n; i++) {
        if (n && alike(&w->v[n - 1], &w->v[i])) {
            w->v[n - 1].last = w->v[i].last;
            w->v[n - 1].changed |= w->v[i].changed;
            w->v[n - 1].together = SL_MAX(w->v[n - 1].together, w->v[i].together);
        } else {
            w->v[n++] = w->v[i];
        }
    }
    if (n && w->v[n - 1].state == SHARE_AVAILABLE && !w->v[n - 1].count)
        w->end = w->v[--n].first;
    w->n = n;
}

void share_window_load(struct share_window *w, int64_t start, const struct share_batch *v, uint32_t n)
{
    struct share_batches stored = {0};
    share_batches_merge(&stored, v, n, start);
    w->start = w->end = start;
    w->n = 0;
    w->changed = false;
    for (uint32_t i = 0; i < stored.n; i++) {
        const struct share_batch *b = &stored.v[i];
        extend(w, b->first_offset - 1);
        extend(w, b->last_offset);
        struct share_range *r = &w->v[w->n - 1];
        r->state = b->delivery_state > SHARE_ACQUIRED ? b->delivery_state : SHARE_AVAILABLE;
        r->count = b->delivery_count < 0 ? 0 : SL_MIN(b->delivery_count, INT16_MAX - 1);
        if (r->state == SHARE_ARCHIVING && SL_CANARY(SHARE_ARCHIVING_FORGOTTEN))
            move_to(w, r, SHARE_ARCHIVED);
        r->due = r->state == SHARE_ARCHIVING;
        r->rejected =
            r->due && r->count < w->delivery_limit; // the cause is not stored; Kafka infers the same
    }
    share_batches_free(&stored);
    share_window_settle(w);
}

void share_window_free(struct share_window *w)
{
    free(w->v);
    *w = (struct share_window){0};
}

// ---- acquiring -------------------------------------------------------------------------------------------------------
int64_t share_window_next(const struct share_window *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        if (w->v[i].state == SHARE_AVAILABLE && (w->v[i].count || w->v[i].first - w->start < w->max_locks))
            return w->v[i].first;
    return w->end - w->start < w->max_locks ? w->end : -1;
}

// A range that has failed often begins a grant, and sets its size; nothing else joins it. As in Kafka, that size is a half, a
// quarter... of the records that failed together, however many of them are left.
static void mind_suspects(const struct share_window *w, struct share_grant *g, struct share_range *r)
{
    int32_t from = SL_MAX((w->delivery_limit + 1) / 2, 2);
    int16_t suspect = r->count >= from ? r->count : 0;
    if (g->taken && suspect != g->suspect) {
        g->left = 0;
        g->strict = true;
    } else if (!g->taken && suspect) {
        r->together = (uint16_t)SL_MIN(SL_MAX(length(r), (int64_t)r->together), (int64_t)UINT16_MAX);
        int64_t whole = SL_MIN((int64_t)r->together, g->left);
        int64_t piece = r->count + 1 >= w->delivery_limit ? 1 : whole >> (r->count - from + 1);
        g->left = SL_MAX(SL_MIN(piece, length(r)), (int64_t)1);
        g->strict = true;
        g->suspect = suspect;
    }
}

// How many records of an available range the grant takes, up to offset `last`.
static int64_t portion(const struct share_window *w, struct share_grant *g, struct share_range *r,
                       int64_t last)
{
    int64_t n = SL_MIN(r->last, last) - r->first + 1;
    if (!r->count) {
        int64_t room = w->start + w->max_locks - r->first;
        if (room <= 0)
            return 0;
        n = SL_MIN(n, g->strict ? room : room + SHARE_OVERSHOOT);
    }
    mind_suspects(w, g, r);
    return g->strict ? SL_MIN(n, g->left) : n;
}

static void note_acquired(struct share_grant *g, const struct share_range *r)
{
    struct share_batches *s = &g->got;
    struct share_batch *before = s->n ? &s->v[s->n - 1] : NULL;
    g->left -= length(r);
    g->taken += length(r);
    if (before && before->last_offset + 1 == r->first && before->delivery_count == r->count &&
        (g->strict || r->first - before->first_offset < g->batch_size)) {
        before->last_offset = r->last;
        return;
    }
    MUST_ROOM(s->v, s->n, s->cap);
    s->v[s->n++] = (struct share_batch){r->first, r->last, SHARE_ACQUIRED, r->count};
}

bool share_window_acquire(struct share_window *w, struct share_grant *g, int64_t first, int64_t last)
{
    int64_t before = g->taken;
    if (g->left <= 0)
        return false;
    extend(w, last);
    for (uint32_t i = split(w, first); i < w->n && w->v[i].first <= last; i++) {
        int64_t n = w->v[i].state == SHARE_AVAILABLE ? portion(w, g, &w->v[i], last) : 0;
        if (n <= 0)
            continue;
        split(w, w->v[i].first + n);
        struct share_range *r = &w->v[i];
        r->state = SHARE_ACQUIRED;
        r->count++;
        r->holder = g->holder;
        r->expires = g->expires;
        note_acquired(g, r);
    }
    return g->taken > before;
}

void share_window_skip(struct share_window *w, int64_t first, int64_t last)
{
    if (first > last)
        return;
    extend(w, last);
    for (uint32_t i = split(w, first), end = split(w, last + 1); i < end; i++)
        if (w->v[i].state == SHARE_AVAILABLE)
            move_to(w, &w->v[i], SHARE_ARCHIVED);
    if (w->n && share_is_done(w->v[0].state)) // makes room for what follows
        share_window_settle(w);
}

// ---- acknowledging ---------------------------------------------------------------------------------------------------
static void release(struct share_window *w, struct share_range *r)
{
    bool spent = r->count >= w->delivery_limit;
    *(spent ? &w->given_up : &w->released) += (uint64_t)length(r);
    if (spent)
        give_up(w, r, false);
    else
        move_to(w, r, SHARE_AVAILABLE);
}

bool share_acks_valid(const struct share_ack *v, uint32_t n, enum share_ack_type max_type)
{
    int64_t last = -1;
    for (uint32_t i = 0; i < n; last = v[i++].last) {
        const struct share_ack *a = &v[i];
        if (a->first <= last || a->last < a->first || a->last > SHARE_OFFSET_MAX ||
            (a->types_n != 1 && a->types_n != a->last - a->first + 1))
            return false;
        for (int32_t k = 0; k < a->types_n; k++)
            if (a->types[k] < 0 || a->types[k] > (int8_t)max_type)
                return false;
    }
    return true;
}

// Offsets of one acknowledgement that have the same type.
struct run {
    int64_t first, last;
    enum share_ack_type type;
};

// Begin with r->last = a->first - 1.
static bool next_run(const struct share_ack *a, struct run *r)
{
    if (r->last == a->last)
        return false;
    r->first = r->last + 1;
    r->last = a->types_n == 1 ? a->last : r->first;
    r->type = (enum share_ack_type)a->types[r->first - a->first];
    while (r->last < a->last && a->types[r->last + 1 - a->first] == (int8_t)r->type)
        r->last++;
    return true;
}

// A client may name as a gap what it was not given: markers are archived without being acquired.
static const char *refusal(const struct share_window *w, uint64_t holder, const struct run *r, bool may_renew)
{
    static const char not_acquired[] = "The offset cannot be acknowledged. The offset is not acquired.";
    if (r->type == SHARE_GAP || SL_CANARY(SHARE_ANY_HOLDER))
        return NULL;
    if (r->first < w->start)
        return not_acquired;
    for (uint32_t i = find(w, r->first); i < w->n && w->v[i].first <= r->last; i++)
        if (w->v[i].holder != holder)
            return w->v[i].holder ? "Member is not the owner of offset" : not_acquired;
    return r->type == SHARE_RENEW && !may_renew ? "Renewing acquisition locks is not enabled for the group."
                                                : NULL;
}

static void apply(struct share_window *w, uint64_t holder, const struct run *run, uint64_t expires)
{
    for (uint32_t i = find(w, run->first); i < w->n && w->v[i].first <= run->last; i++) {
        if (w->v[i].holder != holder)
            continue;
        i = split(w, SL_MAX(run->first, w->v[i].first));
        split(w, SL_MIN(run->last, w->v[i].last) + 1);
        struct share_range *r = &w->v[i];
        w->accepted += run->type == SHARE_ACCEPT ? (uint64_t)length(r) : 0;
        w->rejected += run->type == SHARE_REJECT ? (uint64_t)length(r) : 0;
        if (run->type == SHARE_RENEW)
            r->expires = expires;
        else if (run->type == SHARE_RELEASE)
            release(w, r);
        else if (run->type == SHARE_REJECT)
            give_up(w, r, true);
        else
            move_to(w, r, run->type == SHARE_ACCEPT ? SHARE_ACKNOWLEDGED : SHARE_ARCHIVED);
    }
}

int16_t share_window_ack(struct share_window *w, uint64_t holder, const struct share_ack *v, uint32_t n,
                         uint64_t expires, const char **why)
{
    *why = NULL;
    if (n && v[n - 1].last >= w->end) {
        *why = "Batch record not found. The last offset in request is past acquired records.";
        return w->n ? KERR_INVALID_REQUEST : KERR_INVALID_RECORD_STATE;
    }
    for (uint32_t i = 0; i < n; i++)
        for (struct run r = {.last = v[i].first - 1}; !*why && next_run(&v[i], &r);)
            *why = refusal(w, holder, &r, expires != 0);
    if (*why)
        return KERR_INVALID_RECORD_STATE;
    for (uint32_t i = 0; i < n; i++)
        for (struct run r = {.last = v[i].first - 1}; next_run(&v[i], &r);)
            apply(w, holder, &r, expires);
    share_window_settle(w);
    return KERR_NONE;
}

void share_window_release(struct share_window *w, uint64_t holder, uint64_t now)
{
    for (uint32_t i = 0; i < w->n; i++)
        if (w->v[i].state == SHARE_ACQUIRED && (w->v[i].holder == holder || w->v[i].expires <= now))
            release(w, &w->v[i]);
    share_window_settle(w);
}

uint64_t share_window_expiry(const struct share_window *w)
{
    uint64_t first = UINT64_MAX;
    for (uint32_t i = 0; i < w->n; i++)
        if (w->v[i].state == SHARE_ACQUIRED)
            first = SL_MIN(first, w->v[i].expires);
    return first;
}

// ---- storing ---------------------------------------------------------------------------------------------------------
uint32_t share_window_changes(struct share_window *w, struct share_batch *out, int32_t *complete)
{
    uint32_t n = 0;
    int64_t done = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        struct share_range *r = &w->v[i];
        struct share_batch b = {r->first, r->last, r->state, r->count};
        if (r->state == SHARE_ACQUIRED) { // as it was before
            b.delivery_state = SHARE_AVAILABLE;
            b.delivery_count--;
        }
        if (r->changed && (b.delivery_count || share_is_done(r->state)))
            out[n++] = b;
        done += share_is_done(r->state) ? length(r) : 0;
        r->changed = false;
    }
    w->changed = false;
    *complete = (int32_t)SL_MIN(done, (int64_t)INT32_MAX);
    return n;
}

void share_window_unsaved(struct share_window *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        w->v[i].changed = true;
    w->changed = true;
}

void share_window_saved(struct share_window *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        w->v[i].due |= w->v[i].state == SHARE_ARCHIVING && !w->v[i].changed;
}

// ---- dead letters ----------------------------------------------------------------------------------------------------
uint32_t share_window_due(const struct share_window *w, struct share_range *out, uint32_t most)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < w->n && n < most; i++)
        if (w->v[i].due)
            out[n++] = w->v[i];
    return n;
}

bool share_window_has_due(const struct share_window *w)
{
    struct share_range first;
    return share_window_due(w, &first, 1);
}

uint64_t share_window_archive(struct share_window *w, const struct share_range *due, uint32_t n, int64_t end)
{
    uint64_t records = 0;
    for (; n && due->first < end; due++, n--)
        for (uint32_t i = split(w, due->first), after = split(w, SL_MIN(due->last + 1, end)); i < after;
             i++) {
            SL_ASSERT(w->v[i].due);
            records += (uint64_t)length(&w->v[i]);
            move_to(w, &w->v[i], SHARE_ARCHIVED);
        }
    share_window_settle(w);
    return records;
}
