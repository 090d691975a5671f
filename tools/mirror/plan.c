// This file makes the plan that `sluice mirror plan` prints: what a mirror would copy, and what stands in its way. It changes nothing. It
// compares the clusters (compare_private.h), tries the creation of each missing topic as a dry run, checks the client's rights on topics
// and groups, and compares the source's sizes with the target's free space. plan.h describes the result.
//
// Each obstacle becomes a note, which is fatal if something would not be copied or promoted. Sizes that a cluster does not reveal stay
// unknown, with a warning. Only a failure of the comparison, or of the Metadata requests for the rights, fails the call itself.
#include "tools/mirror/plan.h"

#include "engine/auth/acl.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/compare_private.h"
#include "tools/mirror/offsets.h"

#define RIGHTS_UNKNOWN INT32_MIN
#define STATE_RIGHTS   (1u << ACL_READ | 1u << ACL_WRITE)
#define TARGET_RIGHTS                                                                                        \
    (STATE_RIGHTS | 1u << ACL_DELETE | 1u << ACL_ALTER | 1u << ACL_DESCRIBE_CONFIGS | 1u << ACL_ALTER_CONFIGS)

struct planning {
    struct session s;
    struct arena *a;
    struct comparison now; // the comparison of the clusters
    struct mirror_plan *plan;
    struct mirror_plan_note **last; // where the next note is linked
    int16_t *replicas;              // by topic: replication factor on the target; 0: it is not copied
    int64_t **sizes;                // by topic and partition: bytes of the largest replica at the source
    int64_t there;                  // bytes that the target has of the copied topics already
};

static void note(struct planning *p, bool fatal, const char *text)
{
    *p->last = must_array(p->a, 1, sizeof(**p->last));
    **p->last = (struct mirror_plan_note){.fatal = fatal, .text = arena_text(p->a, "%s", text)};
    p->last = &(*p->last)->next;
}

// ---- rights ----------------------------------------------------------------------------------------------------------
// Adds a fatal note if `has` lacks operations of `needs`. Both have a bit for each ACL operation.
static void check_rights(struct planning *p, const char *cluster, const char *kind, const char *name,
                         int32_t has, uint32_t needs)
{
    const char *missing = "";
    for (int op = ACL_READ; has != RIGHTS_UNKNOWN && op < ACL_OPERATIONS; op++)
        if (needs & ~(uint32_t)has & 1u << op)
            missing =
                arena_text(p->a, "%s%s%s", missing, *missing ? ", " : "", acl_word(ACL_KIND_OPERATION, op));
    if (*missing)
        note(p, true, arena_text(p->a, "%s: missing rights on %s %s: %s", cluster, kind, name, missing));
}

static int check_topic_rights(struct planning *p)
{
    struct mirror_names names = {.v = must_array(p->a, p->plan->topics_n + 1, sizeof(*names.v)),
                                 .rights = true};
    struct kp_metadata_response m;
    for (uint32_t i = 0; i < p->plan->topics_n; i++)
        names.v[names.n++] = p->plan->topics[i].name;
    int rc = mirror_of_source(&p->s, mirror_metadata(p->s.source, (struct client_to){0}, &names, &m, p->a));
    for (int32_t i = 0; !rc && i < m.topics_n; i++)
        if (!m.topics[i].error_code)
            check_rights(p, "source", "topic",
                         arena_text(p->a, "%.*s", m.topics[i].name.n, m.topics[i].name.p),
                         m.topics[i].topic_authorized_operations, 1u << ACL_READ);
    names.v[names.n++] = MIRROR_STATE_TOPIC;
    if (!rc)
        rc = mirror_of_target(&p->s, mirror_metadata(p->s.target, (struct client_to){0}, &names, &m, p->a));
    for (int32_t i = 0; !rc && i < m.topics_n; i++) {
        const mirror_topic_metadata *t = &m.topics[i];
        const char *name = arena_text(p->a, "%.*s", t->name.n, t->name.p);
        bool missing = !mirror_find_topic(&p->now.all.target, name);
        uint32_t needs = strcmp(name, MIRROR_STATE_TOPIC) == 0 ? STATE_RIGHTS : TARGET_RIGHTS;
        // A client that may not describe a topic has none of these rights.
        bool denied =
            t->error_code && mirror_refused(p->s.target, "", "", t->error_code, KP_STR_NULL) == -EACCES;
        check_rights(p, "target", "topic", name, denied ? 0 : t->topic_authorized_operations, needs);
        if (missing && needs == STATE_RIGHTS &&
            mirror_of_target(&p->s,
                             mirror_create_topic(p->s.target, &(struct mirror_new_topic){name, 1, 1}, true)))
            note(p, true, p->s.error);
    }
    return rc;
}

// Lists the selected groups, and checks the right to commit their offsets on the target.
static void plan_groups(struct planning *p)
{
    uint32_t n = 0;
    struct mirror_group_offsets *v = must_array(p->a, p->now.groups_n, sizeof(*v));
    p->plan->groups = must_array(p->a, p->now.groups_n, sizeof(*p->plan->groups));
    for (const struct compared_group *g = p->now.groups; g < p->now.groups + p->now.groups_n; g++) {
        if (!mirror_selects_group(&p->s.cfg, g->name))
            continue;
        p->plan->groups[n] = g->name;
        v[n++] = (struct mirror_group_offsets){.name = g->name, .coordinator = g->coordinator};
    }
    p->plan->groups_n = n;
    (void)mirror_groups_describe(p->s.target, v, n, p->a); // each has its own result
    for (uint32_t i = 0; i < n; i++) {
        if (v[i].rc)
            note(p, true, arena_text(p->a, "target: %s", v[i].message));
        else
            check_rights(p, "target", "group", v[i].name, v[i].rights, 1u << ACL_READ);
    }
}

// ---- topics ----------------------------------------------------------------------------------------------------------
// Returns what the mirror would do with a topic, and sets t->replicas to its replication factor on the target.
static const char *plan_action(struct planning *p, const struct compared_topic *c, struct mirror_new_topic *t)
{
    if (c->state == TOPIC_ABSENT) {
        if (!mirror_of_target(&p->s, mirror_create_topic(p->s.target, t, true))) {
            mirror_judge_replicas(&p->now, c, t->replicas);
            return "create";
        }
        note(p, true, p->s.error);
    }
    t->replicas = client_replicas_of(c->both->target);
    if (c->state == TOPIC_COPYING)
        return "continue";
    return c->state == TOPIC_PROMOTED || c->state == TOPIC_DELETED ? "promoted" : "none";
}

static void count_offsets(const struct compared_topic *t, struct mirror_plan_topic *out)
{
    for (const struct compared_part *p = t->parts; p < t->parts + out->partitions; p++) {
        if (p->source_start < 0 || p->source_end < 0) {
            out->offsets = out->missing = -1;
            return;
        }
        out->offsets += SL_MAX(p->source_end - p->source_start, INT64_C(0));
        out->missing += SL_MAX(p->source_end - SL_MAX(p->source_start, p->copied_end), INT64_C(0));
    }
    if (t->state == TOPIC_PROMOTED || t->state == TOPIC_DELETED || t->replaced)
        out->missing = -1;
}

static void plan_topic(struct planning *p, const struct compared_topic *compared)
{
    const struct catalog_topic *c = compared->both;
    uint32_t at = p->plan->topics_n++;
    struct mirror_plan_topic *out = &p->plan->topics[at];
    struct client_setting *settings;
    struct mirror_new_topic t = {
        .name = c->name, .partitions = c->source->partitions_n, .replicas = p->s.cfg.replicas};
    t.settings_n = mirror_settings_wanted(&p->s.cfg, c, p->a, &settings);
    t.settings = settings;
    *out = (struct mirror_plan_topic){.name = c->name,
                                      .action = plan_action(p, compared, &t),
                                      .partitions = t.partitions,
                                      .bytes = -1,
                                      .settings = ""};
    out->source_replicas = client_replicas_of(c->source);
    out->target_replicas = t.replicas;
    count_offsets(compared, out);
    p->sizes[at] = must_array(p->a, (size_t)t.partitions, sizeof(int64_t));
    if (strcmp(out->action, "create") != 0 && strcmp(out->action, "continue") != 0)
        return;
    p->replicas[at] = (int16_t)SL_MAX((int)t.replicas, 1);
    for (uint32_t i = 0; i < t.settings_n; i++)
        out->settings =
            arena_text(p->a, "%s%s%s=%s", out->settings, i ? " " : "", settings[i].key, settings[i].value);
    if (mirror_settings_denied(c))
        note(p, false,
             arena_text(p->a,
                        "source: without DESCRIBE_CONFIGS on topic %s, its copy deletes and compacts nothing",
                        c->name));
}

// ---- disks -----------------------------------------------------------------------------------------------------------
// Adds the partition sizes of one log directory to `sizes` or `there`.
static void take_dir(struct planning *p, bool source, const log_dir *d)
{
    for (int32_t i = 0; i < d->topics_n; i++) {
        const char *name = arena_text(p->a, "%.*s", d->topics[i].name.n, d->topics[i].name.p);
        const struct mirror_plan_topic *t =
            bsearch(&name, p->plan->topics, p->plan->topics_n, sizeof(*t), sl_compare_text);
        for (int32_t k = 0; t && k < d->topics[i].partitions_n; k++) {
            int32_t index = d->topics[i].partitions[k].partition_index;
            int64_t size = d->topics[i].partitions[k].partition_size, *sizes = p->sizes[t - p->plan->topics];
            if (source && index >= 0 && index < t->partitions)
                sizes[index] = SL_MAX(sizes[index], size);
            else if (!source && p->replicas[t - p->plan->topics])
                p->there += size;
        }
    }
}

// Reads the log directories of a cluster. Returns their usable bytes, or -1 if a broker does not describe them. Directories of one broker
// that report the same size and nearly the same free space are counted as one file system.
static int64_t read_dirs(struct planning *p, bool source)
{
    const struct kp_metadata_response *m = source ? &p->now.all.source : &p->now.all.target;
    int64_t usable = 0;
    for (int32_t i = 0; i < m->brokers_n; i++) {
        log_dirs resp;
        struct client_to to = {.route = CLIENT_NODE, .node = m->brokers[i].node_id};
        if (client_describe_log_dirs(source ? p->s.source : p->s.target, to, true, &resp, p->a) ||
            resp.error_code || resp.results_n < 1)
            return -1;
        for (int32_t k = 0; k < resp.results_n; k++) {
            const log_dir *d = &resp.results[k], *first = resp.results;
            while (first->total_bytes != d->total_bytes ||
                   llabs(first->usable_bytes - d->usable_bytes) > (64 << 20))
                first++;
            usable += first == d ? SL_MAX(d->usable_bytes, INT64_C(0)) : 0;
            take_dir(p, source, d);
        }
    }
    return usable;
}

static void plan_disks(struct planning *p)
{
    struct mirror_plan *plan = p->plan;
    plan->free_bytes = read_dirs(p, false);
    plan->needed_bytes = -1;
    if (plan->free_bytes < 0)
        note(p, false, "target: without DESCRIBE on the cluster, its free space is not known");
    if (read_dirs(p, true) < 0) {
        note(p, false,
             "source: it does not describe its log directories (DESCRIBE on the cluster), so sizes are not "
             "known");
        return;
    }
    plan->needed_bytes = -p->there;
    for (uint32_t i = 0; i < plan->topics_n; i++) {
        plan->topics[i].bytes = 0;
        for (int32_t k = 0; k < plan->topics[i].partitions; k++)
            plan->topics[i].bytes += p->sizes[i][k];
        plan->needed_bytes += plan->topics[i].bytes * p->replicas[i];
    }
    plan->needed_bytes = SL_MAX(plan->needed_bytes, INT64_C(0));
    if (plan->free_bytes >= 0 && plan->needed_bytes > plan->free_bytes)
        note(p, true, "target: its log directories have less free space than the copy needs");
}

// ---- all of it -------------------------------------------------------------------------------------------------------
// Turns the comparison's findings into notes, except those about a copy that has not begun or is behind, which a plan expects.
static void take_findings(struct planning *p)
{
    int64_t bytes = 0;
    for (uint32_t i = 0; i < p->plan->topics_n; i++)
        bytes = p->plan->topics[i].bytes < 0 ? -1 : bytes + p->plan->topics[i].bytes;
    for (const struct compared_topic *t = p->now.topics; t < p->now.topics + p->now.topics_n; t++) {
        bool copied = t->both->source && (t->state == TOPIC_ABSENT || t->state == TOPIC_COPYING);
        const char *advice = copied ? mirror_topic_advice(&p->s.cfg, t->both, bytes, p->a) : NULL;
        if (advice)
            note(p, false, advice);
    }
    for (const struct mirror_finding *f = p->now.findings; f; f = f->next)
        if (f->kind != MIRROR_FOUND_BEHIND && f->kind != MIRROR_FOUND_PENDING)
            note(p, f->kind >= MIRROR_FOUND_UNSEEN, f->text);
}

static int make(struct planning *p)
{
    p->now = (struct comparison){.s = &p->s, .a = p->a, .live = true};
    int rc = mirror_compare(&p->now, false);
    if (!rc)
        rc = mirror_compare_offsets(&p->now, SOURCE_START);
    if (!rc)
        rc = mirror_compare_groups(&p->now, true);
    if (rc)
        return rc;
    p->plan->topics = must_array(p->a, p->now.topics_n, sizeof(*p->plan->topics));
    p->replicas = must_array(p->a, p->now.topics_n, sizeof(*p->replicas));
    p->sizes = must_array(p->a, p->now.topics_n, sizeof(*p->sizes));
    for (uint32_t i = 0; i < p->now.topics_n; i++) {
        const struct catalog_topic *c = p->now.topics[i].both;
        if (c->source)
            plan_topic(p, &p->now.topics[i]);
        if (c->source && mirror_find_setting(&c->source_settings, "remote.storage.enable") &&
            kp_str_eq(mirror_find_setting(&c->source_settings, "remote.storage.enable")->value,
                      KP_STR_LIT("true")))
            note(p, false,
                 arena_text(
                     p->a,
                     "source: topic %s is tiered; its remote records are copied, but not counted in its size",
                     c->name));
    }
    rc = check_topic_rights(p);
    if (rc)
        return rc;
    plan_groups(p);
    plan_disks(p);
    take_findings(p);
    return 0;
}

int mirror_plan(struct reactor *r, const struct mirror_config *cfg, struct arena *a, struct mirror_plan *out,
                char *err, size_t cap)
{
    struct planning p = {.a = a, .plan = out, .last = &out->notes};
    *out = (struct mirror_plan){0};
    int rc = mirror_session_open(&p.s, r, cfg);
    return mirror_session_close(&p.s, rc ? rc : make(&p), err, cap);
}
