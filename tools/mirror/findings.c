// This file turns a comparison of source and target into *findings*: messages for the operator about what the target lacks, and about
// what cannot be verified. Each has a kind (findings.h), by which `plan`, `status`, `move` and `promote` decide whether to wait, warn or
// fail.
//
// Each judge_ function checks one aspect, and adds a finding if something is amiss. For topics these are the copier's state, lag, open
// transactions, late writes and patterns without a match. For groups they are conflicting or outdated offsets, oversized metadata, and
// groups that may be missing. The few requests that are sent here only add detail, so their failures are ignored.
#include <inttypes.h>

#include "engine/auth/acl.h"
#include "engine/base/must.h"
#include "tools/mirror/compare_private.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"
#include "proto/gen/keys.h"

#define METADATA_KEY "offset.metadata.max.bytes"
enum { METADATA_DEFAULT = 4096 };

void mirror_add_finding(struct comparison *c, enum mirror_finding_kind kind, const struct compared_topic *t,
                        const char *text)
{
    struct mirror_finding *f = must_array(c->a, 1, sizeof(*f));
    *f = (struct mirror_finding){.kind = kind, .topic = t ? t->name : NULL, .text = text};
    *(c->last ? &c->last->next : &c->findings) = f;
    c->last = f;
}

bool mirror_error_is_transient(int rc)
{
    return rc == -EBUSY || rc == -EAGAIN || rc == -ETIMEDOUT || rc == -ECONNRESET || rc == -ENOENT;
}

enum mirror_finding_kind mirror_kind_of_error(int rc)
{
    return mirror_error_is_transient(rc) ? MIRROR_FOUND_UNSEEN : MIRROR_FOUND_BLOCKED;
}

// ---- partitions ------------------------------------------------------------------------------------------------------
// Reports an open transaction at the source. Looking up its owner costs round trips, so only the first one is named; *named records that.
static void judge_transaction(struct comparison *c, const struct compared_part *p, bool *named)
{
    struct client_part stable = {.topic = p->topic->name,
                                 .partition = p->index,
                                 .leader = p->source_leader,
                                 .offset = p->source_stable};
    if (p->source_stable < 0 || p->source_stable >= p->source_end)
        return;
    const char *owner = c->live && !*named ? mirror_transaction_owner(c->s->source, &stable, c->a).text : "";
    *named = true;
    mirror_add_finding(c, MIRROR_FOUND_BEHIND, p->topic, mirror_transaction_text(&stable, owner, c->a));
}

static void judge_ends(struct comparison *c, const struct compared_part *p)
{
    const struct compared_topic *t = p->topic;
    int64_t copied = SL_MAX(p->copied_end, INT64_C(0));
    if (p->source_end < 0) {
        if (!c->live)
            MIRROR_ADD_FINDING(c, MIRROR_FOUND_UNSEEN, t,
                               "no copier has reported where partition %s-%d ends at the source", t->name,
                               p->index);
    } else if (copied < p->source_end) {
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_BEHIND, t,
                           "partition %s-%d lacks %" PRId64 " offsets: it ends at %" PRId64
                           " at the source, and its copy at %" PRId64,
                           t->name, p->index, p->source_end - copied, p->source_end, copied);
    } else if (copied > p->source_end && c->live) {
        bool begun = mirror_state_get(&c->s->state, mirror_key(c->a, "cut", t->id, NULL));
        MIRROR_ADD_FINDING(
            c, MIRROR_FOUND_PENDING, t,
            "partition %s-%d ends at offset %" PRId64 " at the source, and its copy beyond that%s", t->name,
            p->index, p->source_end, begun ? ": if `promote --force` was interrupted, repeat it" : "");
    }
}

// ---- topics ----------------------------------------------------------------------------------------------------------
void mirror_judge_replicas(struct comparison *c, const struct compared_topic *t, int16_t replicas)
{
    int16_t theirs = client_replicas_of(t->both->source);
    if (replicas > 0 && replicas < theirs)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_NOTE, t,
                           "topic %s has replication factor %d at the source, and only %d on the target: %s",
                           t->name, theirs, replicas,
                           t->id ? "a reassignment adds replicas"
                                 : "set replication.factor in the mirror's file");
}

// Returns why the copy will never equal the source, or NULL.
static const char *why_stopped(struct comparison *c, const struct compared_topic *t)
{
    struct mirror_halt halt;
    if (c->live && !t->both->source)
        return "the source has no such topic any more: use --force for it";
    for (int32_t i = 0; i < t->parts_n && !t->replaced; i++) {
        const char *key = mirror_key(c->a, "stop", t->id, arena_text(c->a, "%d", i));
        if (mirror_halt_read(c->a, mirror_state_get(&c->s->state, key), &halt))
            return halt.message;
    }
    return t->replaced;
}

// Reports a copy that has stopped, or that the copier does not follow in all partitions yet.
static void judge_copier(struct comparison *c, const struct compared_topic *t)
{
    const char *stopped = why_stopped(c, t);
    int32_t followed = 0;
    while (followed < t->report.partitions_n && t->report.partitions[followed].following)
        followed++;
    if (stopped)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_BLOCKED, t, "topic %s: %s", t->name, stopped);
    else if (t->both->source && t->both->source->partitions_n != t->both->target->partitions_n)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_PENDING, t,
                           "topic %s has %d partitions at the source, and %d on the target", t->name,
                           t->both->source->partitions_n, t->both->target->partitions_n);
    else if (t->report.problem >= MIRROR_FAILING)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_PENDING, t, "topic %s: %s", t->name, t->report.message);
    else if (followed < t->parts_n)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_PENDING, t, "the copier is not following partition %s-%d yet",
                           t->name, followed);
}

static void judge_copy(struct comparison *c, const struct compared_topic *t, bool *named)
{
    judge_copier(c, t);
    for (int32_t i = 0; i < t->parts_n && !t->replaced; i++) {
        judge_transaction(c, &t->parts[i], named);
        judge_ends(c, &t->parts[i]);
    }
    if (t->report.missed)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_NOTE, t,
                           "topic %s has missed %" PRId64
                           " offsets, which were gone at the source before they were copied",
                           t->name, t->report.missed);
    mirror_judge_replicas(c, t, client_replicas_of(t->both->target));
}

static void judge_promoted(struct comparison *c, const struct compared_topic *t)
{
    int64_t late = c->live ? 0 : t->report.late;
    for (const struct compared_part *p = t->parts; p < t->parts + t->parts_n && !t->replaced; p++)
        if (p->source_end >= 0)
            late = SL_MIN(late + mirror_late_offsets(c->s, &t->promotion, p->index, p->source_end, c->a),
                          MIRROR_OFFSET_MAX);
    if (t->replaced || (c->live && !t->both->source))
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_NOTE, NULL,
                           "topic %s is unverified: the source does not show the one that was promoted",
                           t->name);
    if (late)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_LATE, t,
                           "topic %s is promoted, but the source has %" PRId64
                           " later offsets: move its producers, and run `sluice mirror fetch-late`",
                           t->name, late);
}

// Reports each topic pattern that matches no topic.
static void judge_topic_patterns(struct comparison *c)
{
    const char *list = c->only_topics ? c->only_topics : c->s->cfg.topics, *begin, *end;
    while (!c->only_group && mirror_list_next(&list, &begin, &end)) {
        const char *pattern = arena_text(c->a, "%.*s", (int)(end - begin), begin);
        bool any = false,
             named = !strchr(pattern, '*') && !mirror_list_has(c->s->cfg.topics_exclude, pattern);
        for (uint32_t i = 0; i < c->topics_n && !any; i++)
            any = mirror_list_has(pattern, c->topics[i].name);
        if (any)
            continue;
        if (c->only_topics || !c->live)
            MIRROR_ADD_FINDING(c, c->only_topics ? MIRROR_FOUND_BLOCKED : MIRROR_FOUND_NOTE, NULL,
                               "no topic of mirror %s matches %s", c->s->cfg.name, pattern);
        else
            MIRROR_ADD_FINDING(
                c, named || !c->topics_n ? MIRROR_FOUND_BLOCKED : MIRROR_FOUND_NOTE, NULL,
                "source: %s selects no topic that this client may describe: check `topics` and the ACLs",
                pattern);
    }
}

void mirror_judge_topics(struct comparison *c)
{
    bool named = false;
    for (const struct compared_topic *t = c->topics; t < c->topics + c->topics_n; t++) {
        if (t->state == TOPIC_ABSENT) {
            MIRROR_ADD_FINDING(c, MIRROR_FOUND_PENDING, t,
                               "topic %s is not on the target yet; `sluice mirror run` creates it", t->name);
        } else if (t->state == TOPIC_TAKEN) {
            MIRROR_ADD_FINDING(c, MIRROR_FOUND_BLOCKED, t, "topic %s: %s", t->name,
                               mirror_name_taken(c->s, c->a));
        } else if (t->state == TOPIC_COPYING) {
            judge_copy(c, t, &named);
        } else if (t->state == TOPIC_PROMOTED) {
            judge_promoted(c, t);
        } else if (t->state == TOPIC_UNREADABLE && t->both->source) {
            int rc = mirror_compare_refusal(c, t);
            MIRROR_ADD_FINDING(c, mirror_kind_of_error(rc), t, "%s", c->s->error);
        }
    }
    judge_topic_patterns(c);
}

// ---- groups ----------------------------------------------------------------------------------------------------------
// Returns the target's offset.metadata.max.bytes, or Kafka's default if the target does not describe it.
static int64_t metadata_limit(struct comparison *c)
{
    const struct client_to to = {
        .route = CLIENT_NODE, .node = c->all.target.brokers->node_id, .no_retry = true};
    config_list list;
    (void)client_describe_configs(
        c->s->target, (struct config_query){to, RESOURCE_BROKER, .keys = CONFIG_KEYS(METADATA_KEY)}, &list,
        c->a);
    const config_entry *v = mirror_find_setting(&list, METADATA_KEY);
    return v ? strtoll(arena_text(c->a, "%.*s", v->value.n, v->value.p), NULL, 10) : METADATA_DEFAULT;
}

// Warns if offset metadata that is still to be committed is too long for the target. *limit caches the target's limit; -1: not read yet.
static void judge_metadata(struct comparison *c, const struct compared_group *g, int64_t *limit)
{
    int32_t longest = 0;
    for (const struct compared_offset *o = g->offsets; o < g->offsets + g->offsets_n; o++)
        if (o->at.state == MIRROR_POSITION_MISSING)
            longest = SL_MAX(longest, o->original->metadata.n);
    if (longest && *limit < 0)
        *limit = metadata_limit(c);
    if (longest && longest > *limit)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_NOTE, NULL,
                           "group %s has %d bytes of offset metadata, which is left out unless " METADATA_KEY
                           " on the target is raised from %" PRId64,
                           g->name, longest, *limit);
}

// Reports an offset that conflicts or is outdated. A move of that group is blocked by a conflict, but is itself the remedy for an
// outdated offset.
static void judge_offset(struct comparison *c, const struct compared_offset *o)
{
    const struct mirror_group_position *at = &o->at;
    if (at->state == MIRROR_POSITION_CONFLICT)
        MIRROR_ADD_FINDING(c, c->only_group ? MIRROR_FOUND_BLOCKED : MIRROR_FOUND_NOTE, o->part->topic,
                           "group %s has committed on both sides, and stays at offset %" PRId64
                           " of partition %s-%d on the target, while the source has %" PRId64
                           ": `sluice group reset` changes that",
                           at->group, at->target, at->topic, at->partition, at->source);
    if (at->state == MIRROR_POSITION_OUTDATED && !c->only_group)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_NOTE, o->part->topic,
                           "group %s has moved, but the target lacks its offset %" PRId64
                           " of partition %s-%d: run `sluice mirror move`",
                           at->group, at->source, at->topic, at->partition);
}

// Reports each entry of `groups` that matches no group with offsets. An ordinary entry gets a note, since a group without offsets loses
// none. What looks like one of MirrorMaker's regular expressions blocks, since it was meant to match groups that would be left behind.
static void judge_group_patterns(struct comparison *c)
{
    const char *list = c->s->cfg.groups, *begin, *end;
    while (mirror_list_next(&list, &begin, &end)) {
        const char *pattern = arena_text(c->a, "%.*s", (int)(end - begin), begin);
        bool any = strcmp(pattern, "*") == 0, expression = strpbrk(pattern, "|[(\\^+?") || end[-1] == '$';
        for (uint32_t i = 0; i < c->groups_n && !any; i++)
            any = c->groups[i].has_offsets && mirror_list_has(pattern, c->groups[i].name);
        if (!any)
            MIRROR_ADD_FINDING(
                c, expression ? MIRROR_FOUND_BLOCKED : MIRROR_FOUND_NOTE, NULL,
                "groups=%s: no offsets of such a group were found in the mirror's topics%s", pattern,
                expression ? "; patterns are not regular expressions, and commas separate them" : "");
    }
}

// Without Describe on the cluster, ListGroups silently omits the groups that the client may not describe.
static void judge_listing(struct comparison *c)
{
    struct kp_describe_cluster_request req;
    struct kp_describe_cluster_response resp;
    kp_describe_cluster_request_init(&req);
    req.include_cluster_authorized_operations = true;
    if (!strchr(c->s->cfg.groups, '*') || client_ask(c->s->source, (struct client_to){.no_retry = true},
                                                     KEY_DESCRIBE_CLUSTER, &req, &resp, c->a))
        return;
    if (resp.cluster_authorized_operations != INT32_MIN &&
        !(resp.cluster_authorized_operations & 1 << ACL_DESCRIBE))
        mirror_add_finding(
            c, MIRROR_FOUND_NOTE, NULL,
            "source: without DESCRIBE on the cluster, a pattern in `groups` finds only the groups "
            "that this client may describe: name those that must move");
}

// Reports saved offsets that the copier has not refreshed in time. Returns false in that case.
static bool judge_saved_offsets(struct comparison *c)
{
    int64_t age_ms = reactor_wall_ms(c->s->r) - c->copier.groups_ms;
    bool copying = false;
    for (uint32_t i = 0; i < c->topics_n; i++)
        copying |= c->topics[i].state == TOPIC_COPYING;
    if (!copying ||
        age_ms < (int64_t)c->copier.groups_interval_ms + c->copier.interval_ms + MIRROR_SILENCE_MS)
        return true;
    if (c->copier.groups_ms)
        MIRROR_ADD_FINDING(c, MIRROR_FOUND_UNSEEN, NULL,
                           "the offsets of all groups were last saved %" PRId64 " s ago", age_ms / 1000);
    else
        mirror_add_finding(c, MIRROR_FOUND_UNSEEN, NULL,
                           "the copier has not saved the offsets of all groups yet");
    return false;
}

void mirror_judge_groups(struct comparison *c)
{
    int64_t limit = -1;
    for (const struct compared_group *g = c->groups; g < c->groups + c->groups_n; g++) {
        judge_metadata(c, g, &limit);
        for (uint32_t i = 0; i < g->offsets_n; i++)
            judge_offset(c, &g->offsets[i]);
    }
    if (!c->s->cfg.groups || !*c->s->cfg.groups || (!c->live && !judge_saved_offsets(c)) || c->only_group)
        return;
    judge_group_patterns(c);
    if (c->live)
        judge_listing(c);
}
