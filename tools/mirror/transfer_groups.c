// This file is the last step of `sluice mirror failback`: it moves consumer groups from the target back to the source. The records that
// were copied back have other offsets there, so each committed offset is translated by the *spans* (spans.h), which map those offsets. A
// group continues at the first record that it has not read: it may read some records again, but skips none.
//
// It reads the groups' offsets in both clusters, translates those that have changed on the target, and commits them at the source. Then
// it saves the target's offsets in the state topic (failback/), so that a repeated command does not rewind a group that runs at the
// source.
//
// If any offsets cannot be read, nothing is committed. A failed commit does not hold the other groups back, but fails the attempt; with
// -EEXIST if the group has members at the source.
#include <inttypes.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/offsets.h"
#include "tools/mirror/transfer_private.h"

enum { FETCH_FLAGS = MIRROR_OFFSETS_STABLE | MIRROR_OFFSETS_BY_TOPIC };

// ---- one offset ------------------------------------------------------------------------------------------------------
static int compare_pairs(const void *x, const void *y)
{
    const struct pair *a = x, *b = y;
    int order = strcmp(a->topic, b->topic);
    return order ? order : (a->index > b->index) - (a->index < b->index);
}

static struct pair *find_pair(const struct transfer *x, const char *topic, int32_t index)
{
    const struct pair key = {.topic = topic, .index = index};
    return bsearch(&key, x->pairs, x->pairs_n, sizeof(*x->pairs), compare_pairs);
}

// Returns a partition's offset, or -1 if there is none. `t` may be NULL.
static int64_t offset_in(const struct mirror_topic_offsets *t, int32_t partition)
{
    for (uint32_t i = 0; t && i < t->n; i++)
        if (t->v[i].partition == partition)
            return t->v[i].offset;
    return -1;
}

// Counts a record of the target, unless fetch-late has copied it there.
static bool count_record(void *arg, const struct reader_record *r)
{
    struct pair *p = arg;
    p->counted += mirror_spans_skip(&p->spans[MIRROR_FETCHED], r->offset) == r->offset;
    return true;
}

// Sets group->read: how many records of the span that contains the group's offset lie below that offset. If the span's offsets do not
// settle that, the target's records are counted. Compaction and retention can only lower the count, so that the group reads records
// again. Records that were left out of the copy would raise it, so an altered span is only estimated from its offsets.
static int count_read(struct transfer *x, struct pair *p, struct mirror_position *group)
{
    const struct mirror_span *span = mirror_spans_find(&p->spans[MIRROR_RETURNED], group->target);
    int rc = 0;
    group->read = span ? SL_MAX(span->count - (span->until - group->target), INT64_C(0)) : 0;
    if (!span || span->altered || group->read == SL_MIN(group->target - span->from, span->count))
        return 0;
    if (p->counted_to != group->target) {
        struct reader_part range = {
            .topic = p->topic, .partition = p->index, .at = span->from, .until = group->target};
        struct reader reader = {.client = x->s.target,
                                .parts = &range,
                                .parts_n = 1,
                                .committed = true,
                                .checks_offsets = true,
                                .take = count_record,
                                .arg = p};
        p->counted = 0;
        p->counted_to = group->target;
        rc = mirror_of_target(&x->s, reader_run(&reader));
    }
    group->read = SL_MAX(group->read, p->counted);
    return rc;
}

// Sets *offset to where the group continues at the source, and warns if it loses records or reads some again.
static int translate(struct transfer *x, const char *name, struct pair *p, struct mirror_position group,
                     int64_t *offset)
{
    int64_t before = group.source, start = p->log[MIRROR_FETCHED].start;
    bool again;
    int rc = count_read(x, p, &group);
    if (rc)
        return rc;
    group.source = SL_MIN(group.source, p->log[MIRROR_FETCHED].end);
    *offset = mirror_spans_translate(p->spans, group, &again);
    if (*offset < start) {
        mirror_transfer_warn(x,
                             "group %s has not read offsets %" PRId64 " to %" PRId64
                             " of partition %s-%d, which the source has deleted",
                             name, *offset, start - 1, p->topic, p->index);
        *offset = start; // an offset out of range would send most consumers to the end
    }
    if (again)
        mirror_transfer_warn(x,
                             "group %s may read records of partition %s-%d again, because late writes put "
                             "them in another order at the source",
                             name, p->topic, p->index);
    if (*offset < before)
        mirror_transfer_warn(
            x, "rewinding group %s in partition %s-%d at the source from offset %" PRId64 " to %" PRId64,
            name, p->topic, p->index, before, *offset);
    return 0;
}

// ---- one group -------------------------------------------------------------------------------------------------------
// Translates a group's offsets in one topic into `out`. An offset that has not changed on the target since the promotion or the last
// failback is left out if the source has one too, because the group may be running at the source.
static int translate_topic(struct transfer *x, const char *name, const struct mirror_topic_offsets *target,
                           const struct mirror_topic_offsets *source, struct mirror_topic_offsets *out)
{
    const struct pair *first = find_pair(x, target->name, 0);
    struct mirror_topic_offsets promoted =
                                    mirror_state_offsets(&x->s.state, &x->arena, "placed", &first->id, name),
                                returned = mirror_state_offsets(&x->s.state, &x->arena, "failback",
                                                                &first->id, name);
    int rc = 0;
    if (!promoted.v) // older builds committed the saved offsets, which may have changed since
        promoted = mirror_state_offsets(&x->s.state, &x->arena, "offsets", &first->id, name);
    *out = (struct mirror_topic_offsets){.name = target->name,
                                         .v = must_array(&x->arena, target->n, sizeof(*out->v))};
    for (uint32_t i = 0; i < target->n && !rc; i++) {
        struct mirror_offset o = target->v[i];
        struct pair *p = find_pair(x, target->name, o.partition);
        struct mirror_position group = {.target = o.offset, .source = offset_in(source, o.partition)};
        if (!p)
            continue;
        int64_t last = returned.n ? offset_in(&returned, o.partition)
                                  : SL_MIN(offset_in(&promoted, o.partition), p->spans->cut);
        if (group.source >= 0 && o.offset == last)
            continue;
        rc = translate(x, name, p, group, &o.offset);
        o.epoch = -1;
        if (o.offset != group.source)
            out->v[out->n++] = o;
    }
    return rc;
}

// Replaces the offsets in `source` by those that are to be committed there.
static int translate_group(struct transfer *x, const struct mirror_group_offsets *target,
                           struct mirror_group_offsets *source)
{
    struct mirror_topic_offsets *v = must_array(&x->arena, target->topics_n, sizeof(*v));
    uint32_t n = 0;
    int rc = 0;
    for (uint32_t i = 0; i < target->topics_n && !rc; i++) {
        const struct mirror_topic_offsets *t = &target->topics[i], *theirs = NULL;
        if (source->topics_n)
            theirs = bsearch(&t->name, source->topics, source->topics_n, sizeof(*t), sl_compare_text);
        if (t->error || (theirs && theirs->error))
            return MIRROR_FAIL(&x->s, -EAGAIN, "%s: reading the offsets of group %s in topic %s: %s",
                               t->error ? "target" : "source", target->name, t->name,
                               kerr_name((t->error ? t : theirs)->error));
        rc = translate_topic(x, target->name, t, theirs, &v[n]);
        n += v[n].n > 0;
    }
    source->topics = v;
    source->topics_n = n;
    return rc;
}

// ---- all of them -----------------------------------------------------------------------------------------------------
// Reads the target's groups that have offsets in the chosen topics, and keeps only the offsets of those topics.
static int read_groups(struct transfer *x, struct mirror_group_offsets **out, uint32_t *n)
{
    struct mirror_groups listed = {0};
    int rc = mirror_of_target(&x->s, mirror_groups_of(x->s.target, &x->s.cfg, true, &listed, &x->arena));
    struct mirror_group_offsets *v = *out = must_array(&x->arena, listed.n, sizeof(*v));
    for (uint32_t i = 0; i < listed.n; i++)
        v[i] =
            (struct mirror_group_offsets){.name = listed.v[i].name, .coordinator = listed.v[i].coordinator};
    if (!rc)
        rc = mirror_of_target(&x->s, mirror_offsets_fetch(x->s.target, v, listed.n, FETCH_FLAGS, &x->arena));
    *n = 0;
    for (uint32_t i = 0; i < listed.n && !rc; i++) {
        struct mirror_group_offsets g = v[i];
        g.topics_n = 0;
        for (uint32_t k = 0; k < v[i].topics_n; k++)
            if (find_pair(x, g.topics[k].name, 0))
                g.topics[g.topics_n++] = g.topics[k];
        if (g.topics_n)
            v[(*n)++] = g;
        if (g.topics_n && listed.v[i].active)
            mirror_transfer_warn(
                x, "group %s still has members on the target; what they commit from now on is not copied",
                g.name);
    }
    return rc;
}

static void note_returned(struct transfer *x, const struct mirror_group_offsets *g,
                          struct state_changes *changes)
{
    for (const struct mirror_topic_offsets *t = g->topics; t < g->topics + g->topics_n; t++)
        mirror_state_set(&x->s.state, changes,
                         mirror_key(&x->arena, "failback", &find_pair(x, t->name, 0)->id, g->name),
                         mirror_offsets_write(&x->arena, t->v, t->n));
}

static int commit_failed(struct transfer *x, const struct mirror_group_offsets *g)
{
    if (g->error == KERR_UNKNOWN_MEMBER_ID || g->error == KERR_ILLEGAL_GENERATION ||
        g->error == KERR_REBALANCE_IN_PROGRESS)
        return MIRROR_FAIL(&x->s, -EEXIST,
                           "group %s has members at the source, so its offsets cannot be committed: stop "
                           "them, or add it to groups.exclude",
                           g->name);
    return MIRROR_FAIL(&x->s, g->rc, "source: %s", g->message);
}

int mirror_transfer_groups(struct transfer *x)
{
    struct state_changes changes = {.arena = &x->arena};
    struct mirror_group_offsets *target, *source, *failed = NULL;
    uint32_t n;
    int rc = read_groups(x, &target, &n);
    source = must_array(&x->arena, n, sizeof(*source));
    for (uint32_t i = 0; i < n; i++)
        source[i] = (struct mirror_group_offsets){.name = target[i].name, .coordinator = -1};
    if (!rc)
        rc = mirror_of_source(&x->s, mirror_offsets_fetch(x->s.source, source, n, FETCH_FLAGS, &x->arena));
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = translate_group(x, &target[i], &source[i]);
    if (rc)
        return rc;
    (void)mirror_offsets_commit(x->s.source, source, n, &x->arena); // each group has its result
    for (uint32_t i = 0; i < n; i++) {
        if (source[i].rc) {
            failed = &source[i];
            continue;
        }
        note_returned(x, &target[i], &changes);
        if (source[i].topics_n && x->how->done)
            x->how->done(x->how->arg, "group", source[i].name, "moved back");
    }
    rc = mirror_of_target(&x->s, mirror_state_write(&x->s.state, &changes));
    return rc || !failed ? rc : commit_failed(x, failed);
}
