// This file assembles the status of mirrors, for `sluice mirror status` and the console, from the reports that their copiers write to the
// target's state topic. It never contacts the source. status.h has the interface.
//
// It loads the state topic and the target's metadata, and builds one status for each record mirror/NAME from that mirror's records
// progress/. On request it adds the *findings* (messages about what the target lacks) and the groups' positions, by the comparison of
// compare_private.h.
//
// Reports that are malformed, or about a topic that no longer exists, are skipped. If no copier has reported lately, a topic gets the
// problem not_running. A target without the state topic has no mirrors; any other failure to read that topic or the metadata fails the
// call. A group whose offsets cannot be read only gets a finding.
#include "tools/mirror/status.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/compare_private.h"

// A topic's report is current if it is less than this much older than its mirror's. The margin is wide because two copiers may take turns
// in reporting, and their clocks differ.
enum { REPORTS_APART_MS = 60000 };

struct reading {
    struct session s; // has no client of the source
    struct kp_metadata_response metadata;
    struct arena *arena;
    int64_t now_ms; // on the wall clock
};

const char *mirror_topic_state(const struct mirror_topic_status *t)
{
    bool following = t->partitions_n > 0;
    for (int32_t i = 0; i < t->partitions_n; i++)
        following &= t->partitions[i].following;
    if (t->promoted)
        return "promoted";
    if (t->problem >= MIRROR_NOT_RUNNING)
        return "stopped";
    return following ? "copying" : "waiting";
}

static uint32_t count(const struct state *s, const char *prefix)
{
    uint32_t n = 0;
    for (const struct state_entry *e = NULL; (e = mirror_state_next(s, e, prefix));)
        n++;
    return n;
}

// Marks a topic that no copier reports any more. Its lag in time goes on growing.
static void age(struct reading *r, struct mirror_progress *p)
{
    struct mirror_topic_status *t = &p->topic;
    int64_t silence = SL_MAX(r->now_ms - p->time_ms, INT64_C(0));
    for (int32_t i = 0; i < t->partitions_n; i++) {
        t->partitions[i].lag_ms += silence;
        t->partitions[i].following = false;
    }
    if (t->problem >= MIRROR_NOT_RUNNING)
        return;
    t->problem = MIRROR_NOT_RUNNING;
    t->message =
        arena_text(r->arena, "no copier has reported this topic for %lld s: start `sluice mirror run`",
                   (long long)(silence / 1000));
}

// Reads one topic's report. Returns false if it is malformed, or is about a topic that no longer exists.
static bool read_topic(struct reading *r, const struct mirror_status *s, const char *name, const char *value,
                       struct mirror_topic_status *out)
{
    struct mirror_progress p;
    struct mirror_cut cut;
    if (!mirror_progress_read(r->arena, value, &p))
        return false;
    const mirror_topic_metadata *there = mirror_find_topic(&r->metadata, name);
    bool current = s->reported_ms - p.time_ms < REPORTS_APART_MS;
    if (sl_uuid_is_zero(&p.id) ? !current : !there || !sl_uuid_eq(&there->topic_id, &p.id))
        return false;
    // The topic may have been promoted since the copier's last report.
    if (!p.topic.promoted &&
        mirror_cut_read(r->arena, mirror_state_get(&r->s.state, mirror_key(r->arena, "cut", &p.id, NULL)),
                        &cut) &&
        cut.promoted)
        p.topic = (struct mirror_topic_status){.promoted = true, .message = ""};
    if (!p.topic.promoted && (!current || !s->running))
        age(r, &p);
    *out = p.topic;
    out->name = arena_text(r->arena, "%s", name);
    mirror_topic_sum(out);
    return true;
}

static void read_topics(struct reading *r, struct mirror_status *s)
{
    const char *prefix = arena_text(r->arena, "progress/%s/", s->name);
    s->topics = must_array(r->arena, count(&r->s.state, prefix), sizeof(*s->topics));
    for (const struct state_entry *e = NULL; (e = mirror_state_next(&r->s.state, e, prefix));)
        s->topics_n += read_topic(r, s, e->key + strlen(prefix), e->value, &s->topics[s->topics_n]);
    sl_sort(s->topics, s->topics_n, sizeof(*s->topics), sl_compare_text);
}

static void compare(struct reading *r, struct mirror_status *s, bool ask_groups)
{
    struct comparison c = {.s = &r->s, .a = r->arena};
    r->s.cfg = (struct mirror_config){.name = s->name,
                                      .target.brokers = "this cluster",
                                      .topics = s->topics_list,
                                      .topics_exclude = s->topics_exclude,
                                      .groups = s->topics_list ? s->groups_list : "*",
                                      .groups_exclude = s->groups_exclude};
    mirror_compare_reported(&c, s, &r->metadata);
    int rc = mirror_compare_groups(&c, ask_groups);
    SL_ASSERT(!rc); // only the source's list of groups can fail
    s->findings = c.findings;
    for (uint32_t i = 0; i < c.groups_n; i++)
        s->positions_n += c.groups[i].offsets_n;
    struct mirror_group_position *next = s->positions = must_array(r->arena, s->positions_n, sizeof(*next));
    for (const struct compared_group *g = c.groups; g < c.groups + c.groups_n; g++)
        for (uint32_t i = 0; i < g->offsets_n; i++)
            *next++ = g->offsets[i].at;
}

// How much is read: only the reports, also the findings, or also the groups' offsets on the target.
enum depth { REPORTS, FINDINGS, GROUPS };

static int read_all(struct client *target, enum depth depth, struct arena *a, struct mirror_status **out,
                    uint32_t *n)
{
    static const char prefix[] = "mirror/";
    struct reading r = {.s = {.r = reactor_current(), .target = target}, .arena = a};
    mirror_state_init(&r.s.state, target);
    int rc = mirror_state_load(&r.s.state);
    if (!rc)
        rc = mirror_metadata(target, (struct client_to){0}, &(struct mirror_names){.all = true}, &r.metadata,
                             a);
    r.now_ms = reactor_wall_ms(reactor_current());
    *out = must_array(a, count(&r.s.state, prefix), sizeof(**out));
    *n = 0;
    for (const struct state_entry *e = NULL; !rc && (e = mirror_state_next(&r.s.state, e, prefix));) {
        struct mirror_status *s = &(*out)[*n];
        if (!mirror_report_read(a, e->value, r.now_ms, s))
            continue;
        s->name = arena_text(a, "%s", e->key + strlen(prefix));
        read_topics(&r, s);
        ++*n;
    }
    sl_sort(*out, *n, sizeof(**out), sl_compare_text);
    for (uint32_t i = 0; i < *n && depth != REPORTS; i++)
        compare(&r, &(*out)[i], depth == GROUPS);
    mirror_state_free(&r.s.state);
    return rc == -ENOENT ? 0 : rc;
}

int mirror_status_read(struct client *target, struct arena *a, struct mirror_status **out, uint32_t *n)
{
    return read_all(target, REPORTS, a, out, n);
}

int mirror_status_compare(struct client *target, bool ask_groups, struct arena *a, struct mirror_status **out,
                          uint32_t *n)
{
    return read_all(target, ask_groups ? GROUPS : FINDINGS, a, out, n);
}
