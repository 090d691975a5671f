// See batches.h.
#include "engine/coord/share/batches.h"

static int compare_progress(const struct share_batch *a, const struct share_batch *b)
{
    int by_count = a->delivery_count - b->delivery_count;
    return by_count ? by_count : a->delivery_state - b->delivery_state;
}

static void append(struct share_batches *s, const struct share_batch *like, int64_t first, int64_t last)
{
    struct share_batch *before = s->n ? &s->v[s->n - 1] : NULL;
    if (before && before->last_offset + 1 == first && !compare_progress(before, like)) {
        before->last_offset = last;
        return;
    }
    MUST_ROOM(s->v, s->n, s->cap);
    s->v[s->n++] = (struct share_batch){first, last, like->delivery_state, like->delivery_count};
}

// The batch that holds offset `at`, or NULL; *i moves up to it. *until is lowered to where that answer ends.
static const struct share_batch *batch_at(const struct share_batch *v, uint32_t n, uint32_t *i, int64_t at,
                                          int64_t *until)
{
    while (*i < n && v[*i].last_offset < at)
        ++*i;
    if (*i == n)
        return NULL;
    bool holds = v[*i].first_offset <= at;
    *until = SL_MIN(*until, holds ? v[*i].last_offset : v[*i].first_offset - 1);
    return holds ? &v[*i] : NULL;
}

static void merge_ordered(struct share_batches *s, const struct share_batch *v, uint32_t n, int64_t at)
{
    struct share_batches out = {0};
    uint32_t i = 0, k = 0;
    while (at <= SHARE_OFFSET_MAX) {
        int64_t until = SHARE_OFFSET_MAX;
        const struct share_batch *a = batch_at(s->v, s->n, &i, at, &until);
        const struct share_batch *b = batch_at(v, n, &k, at, &until);
        if (a || b)
            append(&out, !b || (a && compare_progress(a, b) > 0) ? a : b, at, until);
        at = until + 1;
    }
    share_batches_free(s);
    *s = out;
}

static bool in_order(const struct share_batch *v, uint32_t n)
{
    int64_t last = -1;
    for (uint32_t i = 0; i < n; last = v[i++].last_offset)
        if (v[i].first_offset <= last || v[i].last_offset < v[i].first_offset ||
            v[i].last_offset > SHARE_OFFSET_MAX)
            return false;
    return true;
}

void share_batches_merge(struct share_batches *s, const struct share_batch *v, uint32_t n, int64_t start)
{
    struct share_batches ordered = {0};
    if (!in_order(v, n)) {
        if (n > 1) {
            share_batches_merge(&ordered, v, n / 2, start);
            share_batches_merge(&ordered, v + n / 2, n - n / 2, start);
        }
        v = ordered.v;
        n = ordered.n;
    }
    merge_ordered(s, v, n, SL_MAX(start, (int64_t)0));
    share_batches_free(&ordered);
}

void share_batches_free(struct share_batches *s)
{
    free(s->v);
    *s = (struct share_batches){0};
}
