// This file maps offsets between the two logs of a promoted partition. The logs agree up to the *cut*. Each *span* says which offsets a
// range of later records got when it was copied from one cluster (the origin) to the other. spans.h has the interface.
//
// Spans are appended in order, and adjacent ones are merged to keep the state small. mirror_spans_translate uses the spans of both
// directions to find where a group continues at the source after a failback. Where that is uncertain it chooses a lower offset, so a
// group may read records again but skips none. Nothing here does I/O or can fail.
#include "tools/mirror/spans.h"

#include "engine/base/must.h"

// In a span that has offsets without a record, a group's position is found by reading the records. So merging limits such a span to this
// many records.
enum { SPARSE_RECORDS_MAX = 100000 };

void mirror_spans_add(struct mirror_spans *s, struct mirror_span span, struct arena *a)
{
    MUST_ARENA_ROOM(a, s->v, s->n, s->cap);
    s->v[s->n++] = span;
}

const struct mirror_span *mirror_spans_pending(const struct mirror_spans *s)
{
    return s->n && s->v[s->n - 1].pending ? &s->v[s->n - 1] : NULL;
}

void mirror_spans_confirm(struct mirror_spans *s, int64_t at, int64_t count)
{
    SL_ASSERT(s->n);
    struct mirror_span span = s->v[--s->n], *before = s->n ? &s->v[s->n - 1] : NULL;
    int64_t end = mirror_spans_end(s);
    span = (struct mirror_span){.from = span.from,
                                .until = span.until,
                                .at = count ? at : end,
                                .count = count,
                                .altered = span.altered};
    if (before && span.at == end && !before->altered && !span.altered &&
        (before->count + count <= SPARSE_RECORDS_MAX || before->count + count == span.until - before->from)) {
        before->until = span.until;
        before->count += count;
    } else {
        s->v[s->n++] = span;
    }
}

int64_t mirror_spans_position(const struct mirror_spans *s)
{
    uint32_t confirmed = s->n - (mirror_spans_pending(s) != NULL);
    return confirmed ? s->v[confirmed - 1].until : s->cut;
}

int64_t mirror_spans_end(const struct mirror_spans *s)
{
    return s->n ? s->v[s->n - 1].at + s->v[s->n - 1].count : s->cut;
}

int64_t mirror_spans_skip(const struct mirror_spans *s, int64_t offset)
{
    uint32_t lo = 0;
    for (uint32_t hi = s->n; lo < hi;) {
        uint32_t mid = (lo + hi) / 2;
        if (s->v[mid].at + s->v[mid].count <= offset)
            lo = mid + 1;
        else
            hi = mid;
    }
    for (; lo < s->n && s->v[lo].at <= offset; lo++)
        offset = s->v[lo].at + s->v[lo].count;
    return offset;
}

const struct mirror_span *mirror_spans_find(const struct mirror_spans *s, int64_t offset)
{
    for (uint32_t i = 0; i < s->n; i++)
        if (s->v[i].from <= offset && offset < s->v[i].until)
            return &s->v[i];
    return NULL;
}

// If copied records lie directly below the destination's `offset`, returns the offset at which they begin; otherwise `offset`.
static int64_t skip_back(const struct mirror_spans *s, int64_t offset)
{
    for (uint32_t i = s->n; i-- && offset <= s->v[i].at + s->v[i].count;)
        offset = SL_MIN(offset, s->v[i].at);
    return offset;
}

// Of `count` records that lie at the source between `from` and `until`, the group has read the first `read`. Lowers *unread to a bound
// for the first unread record, and raises *read_end to a bound for the end of the records that were read.
static void note_records(int64_t from, int64_t until, int64_t count, int64_t read, int64_t *unread,
                         int64_t *read_end)
{
    if (read < count)
        *unread = SL_MIN(*unread, from + read);
    if (count && read)
        *read_end = SL_MAX(*read_end, until - SL_MAX(count - read, INT64_C(0)));
}

int64_t mirror_spans_translate(const struct mirror_spans both[MIRROR_DIRECTIONS],
                               struct mirror_position group, bool *again)
{
    const struct mirror_spans *fetched = &both[MIRROR_FETCHED], *returned = &both[MIRROR_RETURNED];
    // The first late write that the group has seen in neither cluster, or else the source's end.
    int64_t unread = mirror_spans_skip(returned, SL_MAX(mirror_spans_position(fetched), group.source)),
            read_end = 0;
    // Three kinds of records can lower that: those below the cut, the target's new records, and the late writes that were fetched.
    note_records(0, returned->cut, returned->cut, group.target, &unread, &read_end);
    for (uint32_t i = 0; i < returned->n; i++) {
        const struct mirror_span *s = &returned->v[i];
        int64_t read = group.target >= s->until ? s->count : group.target > s->from ? group.read : 0;
        note_records(s->at, s->at + s->count, s->count, read, &unread, &read_end);
    }
    for (uint32_t i = 0; i < fetched->n; i++) {
        const struct mirror_span *s = &fetched->v[i];
        // The span's range at the source may begin and end with records that a failback has copied there. Its `count` excludes them.
        note_records(mirror_spans_skip(returned, s->from), skip_back(returned, s->until), s->count,
                     SL_MAX(group.target - s->at, INT64_C(0)), &unread, &read_end);
    }
    *again = unread < read_end;
    return unread;
}
