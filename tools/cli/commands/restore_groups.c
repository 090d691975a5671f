// See restore_groups.h.
#include "tools/cli/commands/restore_groups.h"

#include <inttypes.h>
#include <strings.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/log/format/groups_dir.h"
#include "tools/mirror/offsets.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/logfile.h"

#define OFFSETS_TOPIC "__consumer_offsets"

// ---- the files ------------------------------------------------------------------------------------------------------------
const struct sl_uuid *restore_groups_read(struct restore_groups *g, const char *dir)
{
    struct arena *a = &g->c->arena;
    struct logfile f = {0};
    const char *path = arena_text(a, "%s/" DELETED_GROUPS_FILE, dir);
    if (!g->files)
        g->files = must_array(a, g->c->args->rest_n, sizeof(*g->files));
    int rc = logfile_open(&f, path);
    if (!rc)
        rc = groups_file_parse((const char *)f.data, f.len, a, &g->files[g->files_n]);
    logfile_close(&f);
    if (!rc)
        return &g->files[g->files_n++].topic_id;
    cli_warn("%s: %s", path, rc == -EBADMSG ? "the file is damaged" : strerror(-rc));
    return NULL;
}

// A broker without offsets of the topic saves no file, which looks like a lost one. But a cluster without coordinators had no offsets.
static bool check_coverage(struct restore_groups *g, bool *ask)
{
    const char *offsets_topic = OFFSETS_TOPIC;
    if (!g->files_n) {
        if (client_learn_topics(g->c->client, &offsets_topic, 1))
            return !cli_error(g->c, "%s", client_error(g->c->client));
        const struct client_topic *t = client_topic(g->c->client, offsets_topic);
        if (t && t->error == KERR_UNKNOWN_TOPIC_OR_PARTITION) {
            cli_note(g->c, "no group is set: the directories have no saved offsets");
            return true;
        }
    }
    int32_t all = 0;
    for (uint32_t i = 0; i < g->files_n; i++)
        all = SL_MAX(all, g->files[i].coordinators);
    bool *covered = must_array(&g->c->arena, (size_t)all, sizeof(*covered));
    int32_t lacking = all;
    for (const struct groups_file *f = g->files; f < g->files + g->files_n; f++) {
        for (uint32_t i = 0; i < f->covered_n; i++) {
            lacking -= !covered[f->covered[i]];
            covered[f->covered[i]] = true;
        }
    }
    if (all && !lacking)
        return true;
    cli_warn("the directories have no saved offsets for %s, so those are not set. That is right if none of "
             "them had committed in "
             "this topic. Otherwise look in the log directories of all brokers, also of those without a "
             "replica, for "
             "TOPIC-0" GROUPS_DIR_MARK
             "*-delete, which appears a moment after the deletion. A broker that crashed then, or ran "
             "Kafka or an older release, has none",
             all ? arena_text(&g->c->arena, "the groups of %d of the %d partitions of " OFFSETS_TOPIC,
                              lacking, all)
                 : "the cluster's groups");
    *ask = true;
    return true;
}

// ---- the plan -------------------------------------------------------------------------------------------------------------
// A deposed coordinator may have saved an older offset too, so the newest comes first.
static int by_group(const void *x, const void *y)
{
    const struct saved_offset *a = x;
    const struct saved_offset *b = y;
    int order = strcmp(a->group.p, b->group.p);
    if (order || a->partition != b->partition)
        return order ? order : a->partition - b->partition;
    if (a->pending != b->pending)
        return a->pending - b->pending;
    return (a->commit_ms < b->commit_ms) - (a->commit_ms > b->commit_ms);
}

// Those of the partitions that are restored, sorted.
static struct saved_offset *gather(const struct restore_groups *g, size_t *n)
{
    size_t most = 0;
    for (uint32_t i = 0; i < g->files_n; i++)
        most += g->files[i].offsets_n;
    struct saved_offset *all = must_array(&g->c->arena, most, sizeof(*all));
    *n = 0;
    for (const struct groups_file *f = g->files; f < g->files + g->files_n; f++)
        for (const struct saved_offset *o = f->offsets; o < f->offsets + f->offsets_n; o++)
            if (o->partition < g->partitions && g->logs[o->partition].dir && o->offset >= 0 &&
                strlen(o->group.p) == (size_t)o->group.n)
                all[(*n)++] = *o;
    if (*n)
        sl_sort(all, *n, sizeof(*all), by_group);
    return all;
}

// The n offsets are one group's. One beyond the end would skip new records.
static struct mirror_topic_offsets *choose(const struct restore_groups *g, const struct saved_offset *v,
                                           size_t n, bool *ask)
{
    struct mirror_topic_offsets *t = must_array(&g->c->arena, 1, sizeof(*t));
    *t = (struct mirror_topic_offsets){.name = g->topic, .v = must_array(&g->c->arena, n, sizeof(*t->v))};
    for (const struct saved_offset *o = v; o < v + n; o++) {
        const struct mirror_offset *set =
            t->n && t->v[t->n - 1].partition == o->partition ? &t->v[t->n - 1] : NULL;
        int64_t offset = SL_MIN(o->offset, deleted_log_end(&g->logs[o->partition]));
        if (!set && !o->pending) {
            t->v[t->n++] = (struct mirror_offset){o->partition, -1, offset, o->metadata};
        } else if (o->pending && (!set || set->offset != offset)) {
            cli_warn("group %s had offset %" PRId64 " of partition %d in a transaction that was open at the "
                     "deletion. That offset is not set: if the transaction was committed, the group repeats "
                     "its records",
                     o->group.p, o->offset, o->partition);
            *ask = true;
        }
    }
    return t;
}

static const char *offsets_text(struct cli *c, const struct mirror_topic_offsets *t)
{
    struct sbuf text = {0};
    for (uint32_t i = 0; i < t->n; i++)
        sbuf_printf(&text, "%s%d:%" PRId64, i ? " " : "", t->v[i].partition, t->v[i].offset);
    const char *copy = cli_text(c, kp_str_of(sbuf_cstr(&text)));
    sbuf_free(&text);
    return copy;
}

static int by_name(const void *name, const void *group)
{
    return strcmp(name, ((const struct group_name *)group)->name);
}

static bool has_members(const char *name, const struct group_name *listed, uint32_t n)
{
    const struct group_name *found = n ? bsearch(name, listed, n, sizeof(*listed), by_name) : NULL;
    return found && found->state && strcmp(found->state, "Empty") != 0 && strcmp(found->state, "Dead") != 0;
}

// Their state belongs to the topic's id, and nothing says which of them had read it.
static void warn_of_share_groups(const struct group_name *listed, uint32_t n)
{
    uint32_t sharing = 0;
    for (uint32_t i = 0; i < n; i++)
        sharing += listed[i].type && !strcasecmp(listed[i].type, "share");
    if (sharing)
        cli_warn("share groups are not set, and the cluster has %u: reset those that read the topic, or they "
                 "begin where share.auto.offset.reset says",
                 sharing);
}

static bool has_old_name(const struct restore_groups *g)
{
    for (const struct deleted_log *l = g->logs; l < g->logs + g->partitions; l++)
        if (l->dir && !deleted_log_is_of(l, g->topic))
            return false;
    return true;
}

bool restore_groups_plan(struct restore_groups *g, bool *ask)
{
    struct group_name *listed = NULL;
    uint32_t listed_n = 0;
    size_t n = 0;
    const struct saved_offset *all = gather(g, &n);
    // Under another name it is a copy, which the groups have never read: they may be at work on a topic of the old name.
    bool sets = has_old_name(g);
    if (!sets)
        cli_note(g->c, "no group is set: the deleted topic had another name");
    else if (!check_coverage(g, ask) || (g->files_n && !group_names(g->c, &listed, &listed_n)))
        return false;
    warn_of_share_groups(listed, listed_n);
    g->groups = must_array(&g->c->arena, n, sizeof(*g->groups));
    for (size_t i = 0, k = 0; i < n; i = k) {
        const char *name = all[i].group.p;
        while (k < n && !strcmp(all[k].group.p, name))
            k++;
        struct mirror_topic_offsets *t = choose(g, all + i, k - i, ask);
        if (t->n && !sets) {
            cli_warn("group %s is not set in a topic of another name. By partition, its offsets were %s",
                     name, offsets_text(g->c, t));
            *ask = true;
        } else if (t->n && has_members(name, listed, listed_n)) {
            cli_warn(
                "group %s cannot be set while it has members: stop them first. By partition, its offsets "
                "were %s",
                name, offsets_text(g->c, t));
            *ask = true;
        } else if (t->n) {
            g->groups[g->groups_n++] =
                (struct mirror_group_offsets){.name = name, .coordinator = -1, .topics = t, .topics_n = 1};
        }
    }
    for (uint32_t i = 0; *ask && i < g->groups_n; i++)
        cli_note(g->c, "group %s will be set", g->groups[i].name);
    return true;
}

// ---- committing -----------------------------------------------------------------------------------------------------------
// The deletion has removed the group's offsets, so whichever it has now is newer, or is that of an earlier round. Both lists are sorted.
static void leave_out_committed(struct cli *c, struct mirror_group_offsets *saved,
                                const struct mirror_group_offsets *now)
{
    struct mirror_topic_offsets *t = saved->topics;
    const struct mirror_topic_offsets *has = now->topics;
    while (has < now->topics + now->topics_n && strcmp(has->name, t->name) != 0)
        has++;
    if (has == now->topics + now->topics_n)
        return;
    uint32_t kept = 0;
    for (uint32_t i = 0, k = 0; i < t->n; i++) {
        while (k < has->n && has->v[k].partition < t->v[i].partition)
            k++;
        if (k == has->n || has->v[k].partition != t->v[i].partition)
            t->v[kept++] = t->v[i];
        else if (has->v[k].offset != t->v[i].offset)
            cli_warn("group %s keeps its newer commit of offset %" PRId64
                     " in partition %d: at the deletion it had %" PRId64,
                     saved->name, has->v[k].offset, t->v[i].partition, t->v[i].offset);
    }
    t->n = kept;
}

static bool may_pass(const struct mirror_group_offsets *o)
{
    return o->rc && (!o->error || kerr_retriable(o->error));
}

// Leaves the groups whose failure may pass. False: another one was refused.
static bool commit_round(struct restore_groups *g)
{
    uint32_t failures = g->c->failures;
    struct cli *c = g->c;
    struct mirror_group_offsets *now = must_array(&c->arena, g->groups_n, sizeof(*now));
    for (uint32_t i = 0; i < g->groups_n; i++)
        now[i] = (struct mirror_group_offsets){.name = g->groups[i].name, .coordinator = -1};
    (void)mirror_offsets_fetch(c->client, now, g->groups_n, MIRROR_OFFSETS_STABLE, &c->arena);
    for (uint32_t i = 0; i < g->groups_n; i++) {
        struct mirror_group_offsets *o = &g->groups[i];
        if (!now[i].rc)
            leave_out_committed(c, o, &now[i]);
        o->coordinator = now[i].coordinator;
        o->topics_n = !now[i].rc && o->topics->n;
    }
    (void)mirror_offsets_commit(c->client, g->groups, g->groups_n, &c->arena);
    uint32_t left = 0;
    for (uint32_t i = 0; i < g->groups_n; i++) {
        struct mirror_group_offsets o = g->groups[i];
        const struct mirror_group_offsets *result = now[i].rc ? &now[i] : &o;
        o.message = result->message;
        if (may_pass(result))
            g->groups[left++] = o;
        else if (result->rc)
            cli_error(c, "%s. By partition, its offsets were %s", o.message, offsets_text(c, o.topics));
        else if (o.topics_n)
            cli_note(c, "group %s has its offsets again", o.name);
    }
    g->groups_n = left;
    return c->failures == failures;
}

// A coordinator may not have heard of the new topic yet.
bool restore_groups_commit(struct restore_groups *g)
{
    uint64_t deadline = client_deadline(g->c->client);
    bool accepted = true;
    for (uint32_t tries = 0; g->groups_n; tries++) {
        accepted &= commit_round(g);
        if (g->groups_n && !client_pause(g->c->client, tries, deadline))
            break;
    }
    for (uint32_t i = 0; i < g->groups_n; i++)
        cli_error(g->c, "%s", g->groups[i].message);
    return accepted && !g->groups_n;
}
