// This file gathers what both clusters have of each topic and partition, for `plan`, `status`, `move` and `promote`. compare_private.h
// has the interface. A comparison:
// 1. reads both clusters' topics and the state topic, and classifies each topic (enum compared_state);
// 2. fills in each partition from the copier's last report or, if it is promoted, from its *cut*, the saved end of the copied records;
// 3. replaces those offsets by current ones: the target's, and the source's if the comparison is `live`;
// 4. lets findings.c turn the result into findings.
//
// `status` has loaded the state already, and compares only what the copier has reported, without step 3. A failed request fails the
// comparison. An error for a single partition only becomes a finding, unless it hides the offsets of a copy on the target.
#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/compare_private.h"

// ---- topics ----------------------------------------------------------------------------------------------------------
struct compared_topic *mirror_compared_topic(const struct comparison *c, const char *name)
{
    return bsearch(&name, c->topics, c->topics_n, sizeof(*c->topics), sl_compare_text);
}

static int16_t target_error(const struct catalog_topic *t)
{
    return (int16_t)(t->target->error_code ? t->target->error_code : t->target_settings.error_code);
}

int mirror_compare_refusal(struct comparison *c, const struct compared_topic *t)
{
    return mirror_of_target(
        c->s, mirror_refused(c->s->target, "describing topic", t->name, target_error(t->both), KP_STR_NULL));
}

static enum compared_state state_of(struct comparison *c, struct compared_topic *t)
{
    if (t->both->target && target_error(t->both))
        return TOPIC_UNREADABLE;
    if (mirror_promotion_of(c->s, &c->all, t->both, c->a, &t->promotion))
        return t->promotion.deleted ? TOPIC_DELETED : TOPIC_PROMOTED;
    if (!t->both->target)
        return TOPIC_ABSENT;
    return t->both->mirrored ? TOPIC_COPYING : TOPIC_TAKEN;
}

// Takes from the state topic whether the source's topic was replaced, and the copier's last report on this copy.
static void recall_topic(struct comparison *c, struct compared_topic *t)
{
    const struct state_entry *e =
        mirror_state_find(&c->s->state, arena_text(c->a, "progress/%s/%s", c->s->cfg.name, t->name));
    struct mirror_progress progress;
    struct mirror_pin pin;
    if (t->both->source && mirror_pin_of(c->s, t->id, c->a, &pin))
        t->replaced = mirror_pin_broken(&pin, &c->all.source, t->both->source, c->a);
    if (!e || !mirror_progress_read(c->a, e->value, &progress) || !sl_uuid_eq(&progress.id, t->id))
        return;
    t->report = progress.topic;
    t->report_at = e->offset;
    mirror_topic_sum(&t->report);
}

// Whether a topic has nothing to do with the mirror, because only the target has it. If the source is not asked, only the copier's report
// tells such a topic from one whose name is taken.
static bool is_targets_own(const struct comparison *c, const struct compared_topic *t)
{
    struct mirror_progress p;
    if (t->state != TOPIC_TAKEN || t->both->source)
        return false;
    const char *saved =
        mirror_state_get(&c->s->state, arena_text(c->a, "progress/%s/%s", c->s->cfg.name, t->name));
    return c->live || !mirror_progress_read(c->a, saved, &p) || p.topic.problem != MIRROR_NAME_TAKEN;
}

static void add_topic(struct comparison *c, const struct catalog_topic *both)
{
    struct compared_topic *t = &c->topics[c->topics_n];
    *t = (struct compared_topic){.name = both->name,
                                 .both = both,
                                 .report_at = -1,
                                 .parts_n = both->source ? both->source->partitions_n : 0};
    t->state = state_of(c, t);
    if (is_targets_own(c, t))
        return;
    if (both->target && (t->state == TOPIC_COPYING || t->state == TOPIC_PROMOTED)) {
        t->id = &both->target->topic_id;
        t->parts_n = SL_MAX(t->parts_n, both->target->partitions_n);
        recall_topic(c, t);
    }
    c->topics_n++;
    c->parts_n += (uint32_t)t->parts_n;
}

static struct compared_part recall_part(struct compared_topic *t, int32_t index)
{
    struct compared_part p = {.topic = t,
                              .index = index,
                              .source_leader = -1,
                              .leader = -1,
                              .source_start = -1,
                              .source_stable = -1,
                              .source_end = -1,
                              .start = -1,
                              .log_end = -1,
                              .copied_end = -1};
    if (t->state == TOPIC_PROMOTED) {
        p.copied_end = index < t->promotion.cut.ends_n ? t->promotion.cut.ends[index] : 0;
    } else if (index < t->report.partitions_n) {
        const struct mirror_partition_status *was = &t->report.partitions[index];
        p.source_stable = was->source_stable;
        p.source_end = was->source_end;
        p.seen_ms = was->seen_ms;
        p.copied_end = was->copied_end;
    }
    return p;
}

// Builds the lists of topics and partitions from the catalog and the state topic, without any request.
static void recall(struct comparison *c)
{
    const char *report = mirror_state_get(&c->s->state, arena_text(c->a, "mirror/%s", c->s->cfg.name));
    if (!mirror_report_read(c->a, report, reactor_wall_ms(c->s->r), &c->copier))
        c->copier = (struct mirror_status){0};
    c->topics = must_array(c->a, c->all.topics_n, sizeof(*c->topics));
    for (uint32_t i = 0; i < c->all.topics_n; i++)
        if (!c->only_topics || mirror_list_has(c->only_topics, c->all.topics[i].name))
            add_topic(c, &c->all.topics[i]);
    struct compared_part *next = c->parts = must_array(c->a, c->parts_n, sizeof(*c->parts));
    for (struct compared_topic *t = c->topics; t < c->topics + c->topics_n; t++) {
        t->parts = next;
        for (int32_t i = 0; i < t->parts_n; i++)
            *next++ = recall_part(t, i);
    }
}

// ---- offsets ---------------------------------------------------------------------------------------------------------
// Whether this kind of offset is read for the partition.
static bool has_offset(const struct compared_part *p, enum compared_offset_kind kind)
{
    const struct compared_topic *t = p->topic;
    if (kind >= TARGET_START)
        return t->id && p->index < t->both->target->partitions_n;
    // Nothing waits for the transactions of a promoted topic.
    if (kind == SOURCE_STABLE && t->promotion.cut.promoted)
        return false;
    return t->both->source && p->index < t->both->source->partitions_n;
}

// Stores one result of ListOffsets. An error becomes a finding. For a copy on the target it is also returned, because without those
// offsets not even a forced promotion can continue.
static int take_offset(struct comparison *c, struct compared_part *p, enum compared_offset_kind kind,
                       const struct client_part *got)
{
    int64_t *const fields[] = {[SOURCE_START] = &p->source_start,
                               [SOURCE_STABLE] = &p->source_stable,
                               [SOURCE_END] = &p->source_end,
                               [TARGET_START] = &p->start,
                               [TARGET_END] = &p->log_end};
    bool source = kind < TARGET_START;
    *fields[kind] = got->error ? -1 : SL_MIN(got->offset, MIRROR_OFFSET_MAX);
    *(source ? &p->source_leader : &p->leader) = got->leader;
    if (kind == SOURCE_END)
        p->seen_ms = got->error ? 0 : reactor_wall_ms(c->s->r);
    if (!got->error)
        return 0;
    int rc = mirror_refused(source ? c->s->source : c->s->target, "reading the offsets of partition",
                            arena_text(c->a, "%s-%d", got->topic, got->partition), got->error, KP_STR_NULL);
    rc = source ? mirror_of_source(c->s, rc) : mirror_of_target(c->s, rc);
    MIRROR_ADD_FINDING(c, mirror_kind_of_error(rc), p->topic, "%s", c->s->error);
    return !source && p->topic->state == TOPIC_COPYING ? rc : 0;
}

int mirror_compare_offsets(struct comparison *c, enum compared_offset_kind kind)
{
    struct client_part *v = must_array(c->a, c->parts_n, sizeof(*v));
    int64_t time = kind == SOURCE_START || kind == TARGET_START ? CLIENT_EARLIEST : CLIENT_LATEST;
    uint32_t n = 0;
    for (const struct compared_part *p = c->parts; p < c->parts + c->parts_n; p++)
        if (has_offset(p, kind))
            v[n++] = (struct client_part){.topic = p->topic->name, .partition = p->index, .time = time};
    int rc = kind < TARGET_START
                 ? mirror_of_source(c->s, client_list_offsets(c->s->source, v, n, kind == SOURCE_STABLE))
                 : mirror_of_target(c->s, client_list_offsets(c->s->target, v, n, false));
    for (struct compared_part *p = c->parts; p < c->parts + c->parts_n && !rc; p++)
        if (has_offset(p, kind))
            rc = take_offset(c, p, kind, v++);
    return rc;
}

int mirror_compare_advance(struct comparison *c, struct compared_part *p, int64_t log_end)
{
    const struct mirror_range range = {p->topic->name, *p->topic->id, p->index,
                                       p->leader,      p->copied_end, log_end};
    return mirror_records_end(c->s, &range, &p->copied_end);
}

// Sets each `copied_end`, normally to the target's log end. But an interrupted forced promotion may have left a gap of unused offsets, or
// a part of one, and a copier may have appended before that gap. The promotion has saved the ends first, so of the offsets after those
// ends only records count as copied. A live comparison does not search: there the gap shows as a copy that is too long.
static int find_copied_ends(struct comparison *c, struct compared_topic *t)
{
    struct mirror_cut cut;
    int rc = 0;
    bool begun =
        !c->live &&
        mirror_cut_read(c->a, mirror_state_get(&c->s->state, mirror_key(c->a, "cut", t->id, NULL)), &cut);
    for (struct compared_part *p = t->parts; p < t->parts + t->parts_n && !rc; p++) {
        p->copied_end = p->log_end;
        if (!begun || SL_CANARY(MIRROR_GAP_IS_COPIED))
            continue;
        p->copied_end = SL_MIN(p->index < cut.ends_n ? cut.ends[p->index] : 0, p->log_end);
        rc = mirror_compare_advance(c, p, p->log_end);
    }
    return rc;
}

// The source's end comes last, so nothing that was read before can lie beyond it.
static int read_offsets(struct comparison *c)
{
    static const enum compared_offset_kind ORDER[] = {TARGET_START, TARGET_END, SOURCE_STABLE, SOURCE_END};
    int rc = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(ORDER) && !rc; i++)
        rc = mirror_compare_offsets(c, ORDER[i]);
    if (!rc && !c->live) // another promotion may have begun meanwhile
        rc = mirror_of_target(c->s, mirror_state_load(&c->s->state));
    for (uint32_t i = 0; i < c->topics_n && !rc; i++)
        if (c->topics[i].state == TOPIC_COPYING)
            rc = find_copied_ends(c, &c->topics[i]);
    return rc;
}

// ---- all of it -------------------------------------------------------------------------------------------------------
int mirror_compare(struct comparison *c, bool needs_state)
{
    int rc = mirror_catalog_read(c->s, c->live, c->a, &c->all);
    if (rc)
        return rc;
    rc = mirror_of_target(c->s, mirror_state_load(&c->s->state));
    if (!needs_state && (rc == -ENOENT || rc == -EACCES))
        rc = 0;
    if (rc == -ENOENT)
        return MIRROR_FAIL(c->s, -EINVAL, "the target has no mirror: `sluice mirror run` starts one");
    if (rc)
        return rc;
    recall(c);
    rc = read_offsets(c);
    if (!rc)
        mirror_judge_topics(c);
    return rc;
}

void mirror_compare_reported(struct comparison *c, const struct mirror_status *status,
                             const struct kp_metadata_response *target)
{
    c->all = (struct catalog){.target = *target,
                              .topics = must_array(c->a, status->topics_n, sizeof(*c->all.topics))};
    for (const struct mirror_topic_status *t = status->topics; t < status->topics + status->topics_n; t++)
        c->all.topics[c->all.topics_n++] =
            (struct catalog_topic){.name = t->name,
                                   .target = mirror_find_topic(target, t->name),
                                   .mirrored = !t->promoted && t->problem != MIRROR_NAME_TAKEN};
    recall(c);
    mirror_judge_topics(c);
}
