// This file is the retry loop of a *cut-over*, which moves clients from a mirror's source to its target. There are two kinds: `sluice
// mirror promote` opens the copied topics to producers (promote.c), and `sluice mirror move` commits one consumer group's offsets on the
// target (move.c). Each passes its steps to mirror_cutover_run as the function `attempt`. The loop:
// 1. compares the clusters afresh (compare.c). That yields *findings*: messages such as "this partition lacks 5 offsets", each with a
//    kind that gives its severity (findings.h);
// 2. calls `attempt`, which checks the findings with mirror_cutover_require, makes sure with mirror_cutover_confirmed that the copier
//    (`sluice mirror run`) is still checking the topics, and then changes the target;
// 3. after a transient error, such as -EBUSY for a copy that is behind, prints what it waits for, sleeps 200 ms and begins again.
//
// The command ends with success, with a permanent error, or with the last transient error when the time to wait is over. Nothing is
// rolled back: every step can be repeated, so the operator runs the command again. Each warning is printed only once.
//
// With `force`, for a source that is lost, the comparison uses the copier's last reports instead of asking the source. No finding then
// stops the command; all are printed as warnings, with the age of those reports.
#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "tools/mirror/cutover_private.h"

enum { PAUSE_MS = 200 };

// ---- messages --------------------------------------------------------------------------------------------------------
// An entry in the set of messages that were printed. Its hash key is the message's text.
struct said {
    UT_hash_handle hh;
};

// Adds `text` to that set. Returns false if it was there already.
static bool is_first_mention(struct cutover *c, const char *text)
{
    struct said *e;
    HASH_FIND(hh, c->said, text, strlen(text), e);
    if (e)
        return false;
    e = must_array(&c->lasting, 1, sizeof(*e));
    text = arena_text(&c->lasting, "%s", text);
    HASH_ADD_KEYPTR(hh, c->said, text, strlen(text), e);
    return true;
}

void mirror_cutover_done(struct cutover *c, const char *kind, const char *name, const char *what)
{
    if (c->how->done && is_first_mention(c, arena_text(&c->arena, "%s %s %s", what, kind, name)))
        c->how->done(c->how->arg, kind, name, what);
}

void mirror_cutover_warn(struct cutover *c, const char *text)
{
    if (c->how->note && is_first_mention(c, text))
        c->how->note(c->how->arg, true, text);
}

// ---- findings --------------------------------------------------------------------------------------------------------
// Whether a finding about `topic` (NULL: about no topic) matters to this command. All findings matter to a promotion. A move ignores the
// topics in which its group has no offset left to move. Names are compared as pointers, so `topic` must be a compared topic's own `name`.
static bool concerns(const struct cutover *c, const char *topic)
{
    const struct compared_group *g = c->now.groups;
    if (!c->group || !topic)
        return true;
    for (uint32_t i = 0; i < g->offsets_n; i++)
        if (g->offsets[i].at.topic == topic && g->offsets[i].at.state != MIRROR_POSITION_MOVED)
            return true;
    return false;
}

int mirror_cutover_require(struct cutover *c, enum mirror_finding_kind kind)
{
    const struct mirror_finding *worst = NULL;
    for (const struct mirror_finding *f = c->now.findings; f && !c->how->force; f = f->next)
        if (f->kind >= kind && (!worst || f->kind > worst->kind) && concerns(c, f->topic))
            worst = f;
    if (!worst)
        return 0;
    // A blocked cut-over needs the operator (-EINVAL), and so do late writes to the source (-ESTALE). The other kinds are waited for.
    int rc = worst->kind == MIRROR_FOUND_BLOCKED ? -EINVAL : -EBUSY;
    return MIRROR_FAIL(&c->s, worst->kind == MIRROR_FOUND_LATE ? -ESTALE : rc, "%s", worst->text);
}

// Whether the copier's last report on a topic is from before this command began. Only a newer report shows that a copier is running, and
// still finds the copy equal to the source.
static bool is_unconfirmed(const struct cutover *c, const struct compared_topic *t)
{
    return !c->how->force && t->state == TOPIC_COPYING && t->report_at < c->began_at;
}

int mirror_cutover_confirmed(struct cutover *c)
{
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n; t++)
        if (is_unconfirmed(c, t) && concerns(c, t->name))
            return MIRROR_FAIL(&c->s, -EBUSY, "the copier's next report has to confirm topic %s", t->name);
    return 0;
}

// Formats how long ago the wall-clock time `ms` was; 0 means never.
static const char *age_of(struct cutover *c, int64_t ms)
{
    int64_t age_ms = SL_MAX(reactor_wall_ms(c->s.r) - ms, INT64_C(0));
    return ms ? arena_text(&c->arena, "%.1f s ago", (double)age_ms / 1000) : "at an unknown time";
}

// Warns that a forced command has not checked the source, and says when the copier last saw its records and its groups' offsets.
static void warn_unverified(struct cutover *c)
{
    const struct mirror_status *copier = &c->now.copier;
    bool copying = false, promoted = false;
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n; t++) {
        int64_t seen_ms = INT64_MAX;
        for (int32_t i = 0; i < t->parts_n; i++)
            seen_ms = SL_MIN(seen_ms, t->parts[i].seen_ms);
        copying |= t->state == TOPIC_COPYING;
        promoted |= t->state == TOPIC_PROMOTED;
        if (t->state == TOPIC_COPYING && !c->group)
            MIRROR_WARN(
                c,
                "topic %s is unverified: the copier last saw the source %s, and later records may be missing",
                t->name, age_of(c, seen_ms));
    }
    if (copying)
        MIRROR_WARN(c, "group offsets are unverified: the copier last saved all of them %s",
                    age_of(c, copier->groups_ms));
    if (promoted)
        mirror_cutover_warn(
            c, "topics that were promoted before are unverified: their groups' offsets were not saved since");
    if (copier->error && *copier->error)
        MIRROR_WARN(c, "the copier's last error: %s", copier->error);
}

void mirror_cutover_tell(struct cutover *c)
{
    if (c->how->force && SL_CANARY(MIRROR_FORCES_SILENTLY))
        return;
    // These warnings contain ages, which differ in each attempt. So a fixed key keeps them from being repeated.
    if (c->how->force && is_first_mention(c, "unverified"))
        warn_unverified(c);
    for (const struct mirror_finding *f = c->now.findings; f; f = f->next)
        if ((c->how->force || f->kind <= MIRROR_FOUND_LATE) && concerns(c, f->topic))
            mirror_cutover_warn(c, f->text);
}

// ---- attempts --------------------------------------------------------------------------------------------------------
int mirror_cutover_compare(struct cutover *c)
{
    bool any = false;
    c->now = (struct comparison){.s = &c->s,
                                 .a = &c->arena,
                                 .live = !c->how->force,
                                 .stable = true,
                                 .only_topics = c->how->topics,
                                 .only_group = c->group};
    c->compared_ns = reactor_now(c->s.r);
    c->unconfirmed = false;
    int rc = mirror_compare(&c->now, true);
    if (rc)
        return rc;
    if (c->began_at < 0)
        c->began_at = c->s.state.next;
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n; t++) {
        if (t->state == TOPIC_UNREADABLE)
            return mirror_compare_refusal(&c->now, t);
        c->unconfirmed |= is_unconfirmed(c, t);
        // With `force`, an unrelated topic of the same name is no match.
        any |= t->state != TOPIC_TAKEN || !c->how->force;
    }
    return any ? 0
               : MIRROR_FAIL(&c->s, -EINVAL, "no topic of mirror %s matches %s", c->s.cfg.name,
                             c->how->topics ? c->how->topics : c->s.cfg.topics);
}

// Extends an attempt's error with what the operator must do: start the copier, or repeat a promotion that is partly done. `last`: no
// further attempt follows.
static void add_advice(struct cutover *c, int rc, bool last)
{
    const char *error = arena_text(&c->arena, "%s", c->s.error);
    if (rc == -EBUSY && c->unconfirmed && (last || !c->now.copier.running))
        MIRROR_FAIL(&c->s, rc,
                    "%s; no copier has reported meanwhile, and `sluice mirror run` must be running", error);
    else if (rc && rc != -ESTALE && last && c->changed && !c->group)
        MIRROR_FAIL(&c->s, rc, "topics were promoted, but the command must be repeated: %s", error);
}

int mirror_cutover_run(struct cutover *c, struct reactor *r, const struct mirror_config *cfg,
                       int (*attempt)(struct cutover *c), uint64_t ms, char *err, size_t cap)
{
    char noted[MIRROR_ERROR_MAX] = ""; // the previous attempt's error, to print only changes
    int rc = mirror_session_open(&c->s, r, cfg);
    uint64_t deadline = reactor_now(r) + ms * MS;
    c->began_at = -1;
    arena_init(&c->lasting, 0);
    for (bool again = !rc; again;) {
        // With `force`, a last attempt begins after the deadline. In that attempt a promotion leaves failing groups behind instead of
        // waiting for them.
        c->overdue = reactor_now(r) >= deadline;
        arena_init(&c->arena, 0);
        rc = mirror_cutover_compare(c);
        if (!rc)
            rc = attempt(c);
        again = mirror_error_is_transient(rc) && (c->how->force ? !c->overdue : reactor_now(r) < deadline);
        add_advice(c, rc, !again);
        arena_free(&c->arena);
        if (again && c->how->note && strcmp(noted, c->s.error) != 0)
            c->how->note(c->how->arg, false, c->s.error);
        memcpy(noted, c->s.error, sizeof(noted));
        if (again)
            fiber_sleep(PAUSE_MS * MS);
    }
    HASH_CLEAR(hh, c->said);
    arena_free(&c->lasting);
    return mirror_session_close(&c->s, rc, err, cap);
}
