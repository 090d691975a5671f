// This file gathers each consumer group's offsets at the source and on the target, and decides for each partition which side has changed
// them (enum mirror_position_state). compare_private.h has the interface.
//
// The groups are those that the source lists, and those that the state topic mentions. The source's offsets are fetched if the comparison
// is live, and otherwise taken from the records offsets/ that the copier has saved. The records placed/ have what a move or a promotion
// has committed on the target. A side that differs from that value has changed since; if both do, there is a conflict.
//
// If the source's groups cannot be listed, the comparison fails. A group whose offsets cannot be read only gets a finding.
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/compare_private.h"
#include "tools/mirror/offsets.h"

// A key of the state topic that names a group: "KIND/ID/GROUP".
struct mention {
    const char *group;
    const struct compared_topic *topic; // NULL: the topic is not compared
};

// The target's id of a topic, as the keys of the state topic spell it.
struct topic_id {
    char text[SL_UUID_TEXT_LEN + 1];
    const struct compared_topic *topic; // NULL: the topic is not compared
};

struct gathering {
    struct comparison *c;
    struct mention *mentions; // sorted by group
    uint32_t mentions_n;
    struct mirror_group_offsets *theirs, *ours; // at the source and on the target, by group; NULL: not asked
    bool *involved;                             // by topic: the current group has offsets in it
};

// ---- which groups ----------------------------------------------------------------------------------------------------
static int compare_ids(const void *x, const void *y)
{
    return strncmp(x, y, SL_UUID_TEXT_LEN);
}

// Collects the groups that the state topic has records about, in the mirror's current topics.
static void find_mentions(struct gathering *g)
{
    static const char *const KINDS[] = {"offsets/", "placed/", "moved/"};
    struct comparison *c = g->c;
    struct topic_id *ids = must_array(c->a, c->all.topics_n, sizeof(*ids));
    uint32_t n = 0;
    for (const struct catalog_topic *t = c->all.topics; t < c->all.topics + c->all.topics_n; t++) {
        if (!t->target)
            continue;
        sl_uuid_to_text(&t->target->topic_id, ids[n].text);
        ids[n++].topic = mirror_compared_topic(c, t->name);
    }
    sl_sort(ids, n, sizeof(*ids), compare_ids);
    g->mentions = must_array(c->a, HASH_COUNT(c->s->state.entries), sizeof(*g->mentions));
    for (size_t i = 0; i < SL_ARRAY_LEN(KINDS); i++) {
        for (const struct state_entry *e = NULL; (e = mirror_state_next(&c->s->state, e, KINDS[i]));) {
            const char *rest = e->key + strlen(KINDS[i]);
            const struct topic_id *id = bsearch(rest, ids, n, sizeof(*ids), compare_ids);
            if (!id || rest[SL_UUID_TEXT_LEN] != '/')
                continue;
            const char *group = rest + SL_UUID_TEXT_LEN + 1;
            // A group that has moved reads the copy, also if it was excluded since.
            if (mirror_selects_group(&c->s->cfg, group) || strcmp(KINDS[i], "moved/") == 0)
                g->mentions[g->mentions_n++] = (struct mention){arena_text(c->a, "%s", group), id->topic};
        }
    }
    sl_sort(g->mentions, g->mentions_n, sizeof(*g->mentions), sl_compare_text);
}

static int list_groups(struct gathering *g, struct mirror_groups *out)
{
    struct comparison *c = g->c;
    struct mirror_config cfg = c->s->cfg;
    // A single group is put into the list by name, so that it is asked for even if the source does not list it. A name that contains a
    // comma cannot stand in a list.
    if (c->only_group && mirror_list_has(c->only_group, c->only_group))
        cfg.groups = c->only_group;
    int rc = c->live ? mirror_of_source(c->s, mirror_groups_of(c->s->source, &cfg, true, out, c->a)) : 0;
    if (c->only_group) {
        mirror_groups_add(out, (struct mirror_group){.name = c->only_group, .coordinator = -1}, c->a);
        out->v = must_have(bsearch(&c->only_group, out->v, out->n, sizeof(*out->v), sl_compare_text));
        out->n = 1;
    }
    for (uint32_t i = 0; i < g->mentions_n && !c->only_group; i++)
        mirror_groups_add(out, (struct mirror_group){.name = g->mentions[i].group, .coordinator = -1}, c->a);
    return rc;
}

static struct mirror_group_offsets *fetch(struct comparison *c, const struct mirror_groups *groups,
                                          bool source, unsigned flags)
{
    struct mirror_group_offsets *v = must_array(c->a, groups->n, sizeof(*v));
    for (uint32_t i = 0; i < groups->n; i++)
        v[i] = (struct mirror_group_offsets){.name = groups->v[i].name,
                                             .coordinator = source ? groups->v[i].coordinator : -1};
    // Each group has its own result.
    (void)mirror_offsets_fetch(source ? c->s->source : c->s->target, v, groups->n, flags, c->a);
    return v;
}

// ---- one group in one topic ------------------------------------------------------------------------------------------
static struct mirror_topic_offsets fetched_in(const struct mirror_group_offsets *g,
                                              const struct compared_topic *t)
{
    const struct mirror_topic_offsets *found = NULL;
    if (g && !g->rc && g->topics_n)
        found = bsearch(&t->name, g->topics, g->topics_n, sizeof(*found), sl_compare_text);
    return found ? *found : (struct mirror_topic_offsets){0};
}

static const struct mirror_offset *entry_at(const struct mirror_topic_offsets *of, int32_t partition)
{
    return of->n ? bsearch(&partition, of->v, of->n, sizeof(*of->v), sl_compare_i32) : NULL;
}

static int64_t offset_at(const struct mirror_topic_offsets *of, int32_t partition)
{
    const struct mirror_offset *o = entry_at(of, partition);
    return o ? o->offset : -1;
}

// Classifies one offset. `own`: the group has itself committed in this topic on the target. Without a live source, an offset below
// `placed` is no change, because the saved offsets may be older than those that a move has read.
static enum mirror_position_state state_of(const struct comparison *c, const struct compared_offset *o,
                                           bool target_known, bool own)
{
    if (!o->original)
        return MIRROR_POSITION_MOVED;
    if (!o->handed_over)
        return MIRROR_POSITION_MISSING;
    if (!target_known)
        return MIRROR_POSITION_UNKNOWN;
    if (o->at.target < 0)
        return o->placed < 0 ? MIRROR_POSITION_MISSING : MIRROR_POSITION_OUTDATED;
    if (o->wanted == o->at.target || o->wanted == o->placed || (!c->live && o->wanted < o->placed))
        return MIRROR_POSITION_MOVED;
    return own ? MIRROR_POSITION_CONFLICT : MIRROR_POSITION_OUTDATED;
}

// Adds the offsets that the group with index `at` has in one topic.
static void compare_in(struct gathering *g, uint32_t at, const struct compared_topic *t)
{
    struct comparison *c = g->c;
    struct compared_group *group = &c->groups[at];
    struct mirror_topic_offsets saved =
                                    mirror_state_offsets(&c->s->state, c->a, "offsets", t->id, group->name),
                                placed =
                                    mirror_state_offsets(&c->s->state, c->a, "placed", t->id, group->name);
    struct mirror_topic_offsets ours = fetched_in(g->ours ? &g->ours[at] : NULL, t), theirs = {0};
    bool moved = t->id && mirror_state_get(&c->s->state, mirror_key(c->a, "moved", t->id, group->name)),
         own = false;
    uint32_t first = group->offsets_n;
    // Offsets vanish with their topic, and those of a later topic with that name mean other records. The saved offsets are used then.
    if (mirror_selects_group(&c->s->cfg, group->name))
        theirs = g->theirs && t->both->source && !t->replaced ? fetched_in(&g->theirs[at], t) : saved;
    if (theirs.error)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_UNSEEN, NULL,
                           "source: reading the offsets of group %s in topic %s: %s: %s", group->name,
                           t->name, kerr_name(theirs.error), kerr_text(theirs.error));
    for (const struct compared_part *p = t->parts; p < t->parts + t->parts_n; p++) {
        struct compared_offset o = {
            .at = {group->name, t->name, p->index, offset_at(&theirs, p->index), offset_at(&ours, p->index)},
            .part = p,
            .original = entry_at(&theirs, p->index),
            .placed = offset_at(&placed, p->index),
            .handed_over = moved || t->state == TOPIC_PROMOTED};
        int64_t end = SL_MAX(p->copied_end, INT64_C(0)),
                last_saved = SL_MIN(offset_at(&saved, p->index), end);
        o.wanted = SL_MIN(o.at.source, end);
        // Older builds committed the saved offsets, and kept no record of that.
        if (!placed.v && o.handed_over && o.at.target >= last_saved)
            o.placed = last_saved;
        own |= o.at.target >= 0 && o.at.target != o.placed && o.at.target != o.wanted;
        if (o.original || o.at.target >= 0 || o.placed >= 0)
            group->offsets[group->offsets_n++] = o;
    }
    for (uint32_t i = first; i < group->offsets_n; i++)
        group->offsets[i].at.state = state_of(c, &group->offsets[i], g->ours && !group->target_rc, own);
}

// ---- one group -------------------------------------------------------------------------------------------------------
// Marks a topic as one in which the current group has offsets. Returns how many partitions that adds.
static size_t involve(struct gathering *g, const struct compared_topic *t)
{
    if (!t || t->state == TOPIC_DELETED || g->involved[t - g->c->topics])
        return 0;
    g->involved[t - g->c->topics] = true;
    return (size_t)t->parts_n;
}

// Adds a finding if the group's offsets could not be read.
static void find_failure(struct comparison *c, const char *cluster, const struct mirror_group_offsets *g)
{
    if (g->rc)
        MIRROR_ADD_FINDING(c, mirror_kind_of_error(g->rc), NULL, "%s: %s%s", cluster, g->message,
                           mirror_error_is_transient(g->rc) ? "" : "; groups.exclude leaves a group behind");
}

static void compare_group(struct gathering *g, uint32_t at)
{
    struct comparison *c = g->c;
    struct compared_group *group = &c->groups[at];
    size_t parts = 0;
    memset(g->involved, 0, c->topics_n * sizeof(*g->involved));
    uint32_t first =
        SL_LOWER_BOUND(uint32_t, k, g->mentions_n, strcmp(g->mentions[k].group, group->name) < 0);
    for (uint32_t i = first; i < g->mentions_n && strcmp(g->mentions[i].group, group->name) == 0; i++) {
        group->has_offsets = true;
        parts += involve(g, g->mentions[i].topic);
    }
    for (uint32_t i = 0; g->theirs && i < g->theirs[at].topics_n; i++) {
        group->has_offsets |= mirror_selects_topic(&c->s->cfg, g->theirs[at].topics[i].name);
        parts += involve(g, mirror_compared_topic(c, g->theirs[at].topics[i].name));
    }
    if (g->theirs && mirror_selects_group(&c->s->cfg, group->name))
        find_failure(c, "source", &g->theirs[at]);
    if (g->ours && parts) {
        find_failure(c, "target", &g->ours[at]);
        group->target_rc = g->ours[at].rc;
        group->coordinator = g->ours[at].coordinator;
    }
    group->offsets = must_array(c->a, parts, sizeof(*group->offsets));
    for (uint32_t i = 0; i < c->topics_n; i++)
        if (g->involved[i])
            compare_in(g, at, &c->topics[i]);
}

int mirror_compare_groups(struct comparison *c, bool ask_target)
{
    struct gathering g = {.c = c, .involved = must_array(c->a, c->topics_n, sizeof(bool))};
    struct mirror_groups groups = {0};
    find_mentions(&g);
    int rc = list_groups(&g, &groups);
    if (rc)
        return rc;
    if (c->live)
        g.theirs = fetch(c, &groups, true, MIRROR_OFFSETS_BY_TOPIC | (c->stable ? MIRROR_OFFSETS_STABLE : 0));
    g.ours = ask_target ? fetch(c, &groups, false, 0) : NULL;
    c->groups = must_array(c->a, groups.n, sizeof(*c->groups));
    c->groups_n = groups.n;
    for (uint32_t i = 0; i < groups.n; i++) {
        c->groups[i] = (struct compared_group){
            .name = groups.v[i].name, .active = groups.v[i].active, .coordinator = -1};
        compare_group(&g, i);
    }
    mirror_judge_groups(c);
    return 0;
}
