// This file commits consumer groups' offsets on the target, for a promotion or for `sluice mirror move`, which moves one group. cutover.c
// repeats an attempt, with a new comparison of the clusters, until it succeeds or the time is over.
//
// A commit takes the source's offsets that the target has not got yet, but at most the end of the copy. It warns of any rewind, commits,
// and saves the committed values in the state topic (placed/), by which later commands see which side has changed. A move first waits
// until the group has no members at the source and the copy has reached its offsets. Afterwards it checks that the source's offsets have
// not changed. A forced move skips these checks.
//
// Metadata that the target finds too large is dropped, with a warning. Other failures, such as members on the target, fail the attempt.
// The exceptions are in take_failure: above all, a forced promotion warns and leaves such a group behind.
#include <inttypes.h>

#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "tools/mirror/cutover_private.h"
#include "tools/mirror/offsets.h"

// ---- what is committed -----------------------------------------------------------------------------------------------
// Whether this command commits the offset. An offset that has changed at the source since a move is committed only by another move.
static bool needs_commit(const struct cutover *c, const struct compared_offset *o)
{
    const struct compared_topic *t = o->part->topic;
    if (!o->original || !t->id || o->part->index >= t->both->target->partitions_n)
        return false;
    if (t->state == TOPIC_PROMOTED && SL_CANARY(MIRROR_MOVE_SKIPS_PROMOTED))
        return false;
    return o->at.state == MIRROR_POSITION_MISSING || (o->at.state == MIRROR_POSITION_OUTDATED && c->group) ||
           SL_CANARY(MIRROR_REWINDS_GROUP);
}

// Warns if the commit makes the group skip records or read them again. This comes before the commit, which an interruption could
// otherwise hide.
static void announce(struct cutover *c, const struct compared_offset *o)
{
    const struct mirror_group_position *at = &o->at;
    bool skips = at->target >= 0 && at->target < o->wanted && at->target != o->placed;
    if ((at->target > o->wanted || skips) && !SL_CANARY(MIRROR_REWINDS_SILENTLY))
        MIRROR_WARN(c, "%s group %s in partition %s-%d from offset %" PRId64 " on the target to %" PRId64,
                    skips ? "advancing" : "rewinding", at->group, at->topic, at->partition, at->target,
                    o->wanted);
    if (o->wanted < at->source)
        MIRROR_WARN(c,
                    "rewinding group %s in partition %s-%d from offset %" PRId64 " at the source to %" PRId64
                    ", where the copy ends",
                    at->group, at->topic, at->partition, at->source, o->wanted);
    if (o->wanted < o->part->start)
        MIRROR_WARN(c,
                    "group %s is at offset %" PRId64 " of partition %s-%d, which starts at %" PRId64
                    " on the target",
                    at->group, o->wanted, at->topic, at->partition, o->part->start);
}

// Builds a group's commit, and marks its offsets as `chosen`. It has no leader epochs: a consumer would validate the source's epoch
// against the target's, and stall.
static struct mirror_group_offsets request_of(struct cutover *c, struct compared_group *g)
{
    struct mirror_group_offsets out = {.name = g->name,
                                       .coordinator = g->coordinator,
                                       .topics = must_array(&c->arena, g->offsets_n, sizeof(*out.topics))};
    struct mirror_offset *next = must_array(&c->arena, g->offsets_n, sizeof(*next));
    for (struct compared_offset *o = g->offsets; o < g->offsets + g->offsets_n; o++) {
        o->chosen = needs_commit(c, o);
        if (!o->chosen)
            continue;
        announce(c, o);
        if (!out.topics_n || out.topics[out.topics_n - 1].name != o->at.topic)
            out.topics[out.topics_n++] = (struct mirror_topic_offsets){.name = o->at.topic, .v = next};
        out.topics[out.topics_n - 1].n++;
        *next++ = (struct mirror_offset){.partition = o->at.partition,
                                         .epoch = SL_CANARY(MIRROR_COMMITS_EPOCH) ? o->original->epoch : -1,
                                         .offset = SL_CANARY(MIRROR_COMMITS_AHEAD) ? o->at.source : o->wanted,
                                         .metadata = o->original->metadata};
    }
    return out;
}

// ---- failures --------------------------------------------------------------------------------------------------------
// Commits all offsets with empty metadata, and then once more with their metadata. Of the second commit the target takes the partitions
// whose metadata fits, so only oversized metadata is lost.
static void commit_without_metadata(struct cutover *c, struct mirror_group_offsets *g)
{
    struct mirror_group_offsets whole = *g;
    MIRROR_WARN(c, "group %s loses the offset metadata that exceeds offset.metadata.max.bytes on the target",
                g->name);
    g->topics = must_array(&c->arena, g->topics_n, sizeof(*g->topics));
    for (uint32_t i = 0; i < g->topics_n; i++) {
        struct mirror_topic_offsets *t = &g->topics[i];
        *t = whole.topics[i];
        t->v = must_array(&c->arena, t->n, sizeof(*t->v));
        for (uint32_t k = 0; k < t->n; k++) {
            t->v[k] = whole.topics[i].v[k];
            t->v[k].metadata = KP_STR_LIT("");
        }
    }
    if (!mirror_offsets_commit(c->s.target, g, 1, &c->arena))
        (void)mirror_offsets_commit(c->s.target, &whole, 1, &c->arena);
}

// Decides whether a group's failed commit fails the attempt, or is only a warning. No group holds a forced promotion back for longer than
// the time to wait. Nor does a group hold any promotion back by running on the target after it has moved.
static int take_failure(struct cutover *c, const struct compared_group *g,
                        const struct mirror_group_offsets *result)
{
    bool members = result->error == KERR_UNKNOWN_MEMBER_ID || result->error == KERR_ILLEGAL_GENERATION ||
                   result->error == KERR_REBALANCE_IN_PROGRESS;
    bool handed_over = true;
    for (uint32_t i = 0; i < g->offsets_n; i++)
        handed_over &= !g->offsets[i].chosen || g->offsets[i].handed_over;
    if (members && (c->group || !(c->how->force || handed_over)))
        return MIRROR_FAIL(&c->s, c->group ? -EEXIST : -EBUSY,
                           "group %s has members on the target, so its offsets cannot be committed: stop "
                           "them, or add it to groups.exclude",
                           g->name);
    if (members)
        MIRROR_WARN(c, "group %s has members on the target, and keeps its offsets there", g->name);
    else if (c->group || !c->how->force || (mirror_error_is_transient(result->rc) && !c->overdue))
        return MIRROR_FAIL(&c->s, result->rc, "target: %s", result->message);
    else
        MIRROR_WARN(c, "group %s is left behind, until `sluice mirror move --force` succeeds: %s", g->name,
                    result->message);
    return 0;
}

// ---- the record ------------------------------------------------------------------------------------------------------
// Adds the records placed/ and offsets/ for `v`, a group's offsets in one topic. An empty placed/ is written too, since a missing one
// means that an older build has committed the offsets.
static void record_topic(struct cutover *c, const struct compared_offset *v, uint32_t n,
                         struct state_changes *changes)
{
    struct arena *a = &c->arena;
    const struct sl_uuid *id = v->part->topic->id;
    struct mirror_offset *placed = must_array(a, n, sizeof(*placed)),
                         *source = must_array(a, n, sizeof(*source));
    uint32_t placed_n = 0, source_n = 0;
    bool chosen = false;
    for (const struct compared_offset *o = v; o < v + n; o++) {
        int64_t offset = o->original && o->at.target == o->wanted ? o->wanted : o->placed;
        if (offset >= 0)
            placed[placed_n++] = (struct mirror_offset){o->at.partition, -1, offset, KP_STR_LIT("")};
        if (o->original)
            source[source_n++] = *o->original;
        chosen |= o->chosen;
    }
    if (!id || !source_n)
        return;
    mirror_state_set(&c->s.state, changes, mirror_key(a, "placed", id, v->at.group),
                     mirror_offsets_write(a, placed, placed_n));
    if (chosen)
        mirror_state_set(&c->s.state, changes, mirror_key(a, "offsets", id, v->at.group),
                         mirror_offsets_write(a, source, source_n));
}

// Adds a group's records for all its topics. A move also marks the group as moved in each topic that is still being copied.
static void record_group(struct cutover *c, struct compared_group *g, bool committed,
                         struct state_changes *changes)
{
    for (uint32_t i = 0, first = 0; i < g->offsets_n; i++) {
        struct compared_offset *o = &g->offsets[i];
        if (o->chosen && committed)
            o->at.target = o->wanted;
        if (i + 1 < g->offsets_n && o[1].at.topic == o->at.topic)
            continue;
        record_topic(c, g->offsets + first, i + 1 - first, changes);
        first = i + 1;
    }
    for (uint32_t i = 0; c->group && committed && i < c->now.topics_n; i++)
        if (c->now.topics[i].state == TOPIC_COPYING)
            mirror_state_set(&c->s.state, changes,
                             mirror_key(&c->arena, "moved", c->now.topics[i].id, g->name), "{}");
}

static void report_moved(struct cutover *c, const struct compared_group *g)
{
    mirror_cutover_done(c, "group", g->name, "moved");
    if (g->active)
        MIRROR_WARN(c, "group %s still has members at the source; what they commit from now on is not copied",
                    g->name);
}

// The commit comes before its record in the state topic. After a failure between the two, nobody has started the group on the target, and
// the command is repeated.
int mirror_cutover_commit(struct cutover *c)
{
    struct compared_group *groups = c->now.groups;
    uint32_t n = c->now.groups_n;
    struct mirror_group_offsets *v = must_array(&c->arena, n, sizeof(*v));
    struct state_changes changes = {.arena = &c->arena};
    for (uint32_t i = 0; i < n; i++)
        if (groups[i].target_rc &&
            (c->group || (mirror_error_is_transient(groups[i].target_rc) && !c->overdue)))
            return MIRROR_FAIL(&c->s, groups[i].target_rc, "target: the offsets of group %s cannot be read",
                               groups[i].name);
    for (uint32_t i = 0; i < n; i++)
        v[i] = request_of(c, &groups[i]);
    (void)mirror_offsets_commit(c->s.target, v, n, &c->arena); // each has its own result
    for (uint32_t i = 0; i < n; i++) {
        if (v[i].error == KERR_OFFSET_METADATA_TOO_LARGE)
            commit_without_metadata(c, &v[i]);
        record_group(c, &groups[i], !v[i].rc, &changes);
    }
    int rc = mirror_of_target(&c->s, mirror_state_write(&c->s.state, &changes));
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = v[i].rc ? take_failure(c, &groups[i], &v[i]) : 0;
    for (uint32_t i = 0; i < n && !rc; i++)
        if (!v[i].rc && v[i].topics_n)
            report_moved(c, &groups[i]);
    return rc;
}

// ---- one group -------------------------------------------------------------------------------------------------------
// Fails if the target lacks the offset's partition, or if the copy has not reached the offset yet.
static int check_reached(struct cutover *c, const struct compared_offset *o)
{
    const struct compared_topic *t = o->part->topic;
    if (c->how->force || o->at.state == MIRROR_POSITION_MOVED)
        return 0;
    if (!needs_commit(c, o) && !SL_CANARY(MIRROR_MOVE_SKIPS_PROMOTED))
        return MIRROR_FAIL(&c->s, -EINVAL,
                           "group %s has an offset in partition %s-%d, which the target lacks: add it",
                           c->group, t->name, o->at.partition);
    if (t->state == TOPIC_COPYING && o->wanted < o->at.source)
        return MIRROR_FAIL(&c->s, -EBUSY,
                           "partition %s-%d is not copied up to the group's offset %" PRId64 " yet", t->name,
                           o->at.partition, o->at.source);
    return 0;
}

// Compares the group's offsets, and checks that it may move. Sets *work if there is something to commit.
static int check_group(struct cutover *c, bool *work)
{
    int rc = mirror_compare_groups(&c->now, true);
    if (!rc)
        rc = mirror_cutover_require(c, MIRROR_FOUND_PENDING);
    if (rc)
        return rc;
    const struct compared_group *g = c->now.groups;
    bool known = false;
    if (g->active)
        return MIRROR_FAIL(&c->s, -EBUSY, "group %s has members at the source: stop them first", g->name);
    *work = false;
    for (const struct compared_offset *o = g->offsets; o < g->offsets + g->offsets_n && !rc; o++) {
        known |= o->original || o->handed_over;
        *work |= needs_commit(c, o) && (o->at.state != MIRROR_POSITION_MOVED);
        rc = check_reached(c, o);
    }
    if (!rc && !known)
        return MIRROR_FAIL(&c->s, -EINVAL, "group %s has no offsets to move in the topics of mirror %s",
                           g->name, c->s.cfg.name);
    return rc ? rc : mirror_cutover_confirmed(c);
}

static const char *why_unchanged(const struct compared_group *g)
{
    for (uint32_t i = 0; i < g->offsets_n; i++)
        if (g->offsets[i].at.state == MIRROR_POSITION_CONFLICT)
            return "kept";
    return "already moved";
}

// One attempt of a move. A consumer that assigns its partitions itself is no member of its group, so only a second comparison, after the
// commit, shows that it still runs at the source.
static int move(struct cutover *c)
{
    bool work = false;
    int rc = check_group(c, &work);
    if (rc)
        return rc;
    mirror_cutover_tell(c);
    rc = mirror_cutover_commit(c);
    if (!rc && !work && !c->changed)
        mirror_cutover_done(c, "group", c->group, why_unchanged(c->now.groups));
    if (rc || !work || c->how->force)
        return rc;
    c->changed = true;
    rc = mirror_cutover_compare(c);
    if (!rc)
        rc = check_group(c, &work);
    return rc || !work
               ? rc
               : MIRROR_FAIL(&c->s, -EBUSY, "group %s still commits at the source: stop it first", c->group);
}

int mirror_move_group(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                      const char *group, char *err, size_t cap)
{
    struct cutover c = {.how = how, .group = group};
    if (!mirror_selects_group(cfg, group))
        return sl_fail(err, cap, -EINVAL, "group %s is not in the mirror's list of groups", group);
    return mirror_cutover_run(&c, r, cfg, move, how->wait_ms, err, cap);
}
