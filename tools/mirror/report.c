// This file builds the copier's status from its topics and partitions, and has the fiber that writes this status to the state topic,
// where `sluice mirror status`, a promotion and a later copier read it. Each round:
// 1. looks up the owner of at most one open transaction that holds a partition back;
// 2. loads the state topic, and merges each partition's halt (the reason why it has stopped) and its count of missed offsets with what
//    other copiers have saved;
// 3. writes a progress record for each topic and one for the mirror, and logs the problems that have changed;
// 4. lets the partitions continue that waited for their skipped offsets to be saved.
//
// If the state topic cannot be read or written, the round is retried, and those partitions go on waiting.
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/point.h"
#include "engine/base/sort.h"
#include "tools/mirror/copier_private.h"

// A failure and an open transaction become problems when they have lasted for this many reports.
enum { FAILING_REPORTS = 2, HELD_REPORTS = 6 };

// ---- open transactions -----------------------------------------------------------------------------------------------
// Whether one open transaction has held the partition back for long enough to be reported.
static bool is_held(const struct mirror *m, const struct part *p)
{
    return p->held_ms && p->seen_ms - p->held_ms >= (int64_t)HELD_REPORTS * m->s.cfg.report_ms;
}

static struct client_part stable_offset(const struct part *p)
{
    return (struct client_part){.topic = p->topic->name,
                                .partition = p->index,
                                .leader = p->leader[SIDE_SOURCE].node,
                                .offset = p->source_stable};
}

static bool knows_transaction(const struct part *p)
{
    return p->topic->transaction.part == p && p->topic->transaction.offset == p->source_stable;
}

// Returns the topic's first held partition, which the topic's message is about, if a lookup of its transaction is due; otherwise NULL. A
// lookup that did not find both ids is repeated after HELD_REPORTS report intervals. That time passes only while the partition's fetches
// succeed, because a lookup at a source that has stopped responding would only delay the report.
static const struct part *to_look_up(const struct mirror *m, const struct topic *t)
{
    int32_t i = 0;
    while (i < t->parts_n && !is_held(m, t->parts[i]))
        i++;
    if (i == t->parts_n || t->parts[i]->step != PART_COPYING)
        return NULL;
    const struct part *p = t->parts[i];
    bool again = t->transaction.known != OWNER_BOTH_IDS &&
                 p->seen_ms - t->transaction.asked_ms >= (int64_t)HELD_REPORTS * m->s.cfg.report_ms;
    return !knows_transaction(p) || again ? p : NULL;
}

// Looks up one transaction in each round, so that the report is hardly delayed. Topics take turns, because some lookups may never
// succeed.
static void name_transaction(struct mirror *m, struct arena *a)
{
    const struct part *p = NULL;
    for (const struct topic *t = m->topics; t; t = t->hh.next) {
        const struct part *due = to_look_up(m, t);
        if (due && (!p || t->transaction.asked_ms < p->topic->transaction.asked_ms))
            p = due;
    }
    if (!p)
        return;
    struct topic *t = p->topic;
    struct client_part stable = stable_offset(p);
    bool is_same = knows_transaction(p);
    struct mirror_owner owner = mirror_transaction_owner(m->s.source, &stable, a);
    t->transaction.asked_ms = p->seen_ms;
    if (is_same && owner.known <= t->transaction.known)
        return;
    (void)snprintf(t->transaction.owner, sizeof(t->transaction.owner), "%s", owner.text);
    t->transaction.known = owner.known;
    t->transaction.part = p;
    t->transaction.offset = stable.offset;
}

// ---- the status ------------------------------------------------------------------------------------------------------
// Sets the topic's problem and message, unless it has a problem that is at least as severe.
static void worsen(struct mirror_topic_status *out, enum mirror_problem problem, const char *message,
                   struct arena *a)
{
    if (problem <= out->problem)
        return;
    out->problem = problem;
    out->message = arena_text(a, "%s", message);
}

static struct mirror_partition_status status_of_part(struct mirror *m, const struct part *p,
                                                     struct mirror_topic_status *topic, struct arena *a)
{
    int64_t behind_ms = SL_MAX(reactor_wall_ms(m->s.r) - p->caught_up_ms, INT64_C(0));
    int64_t from = SL_MAX(SL_MAX(p->copied_end, p->source_start), INT64_C(0));
    struct mirror_partition_status s = {.source_end = p->source_end,
                                        .source_stable = p->source_stable,
                                        .seen_ms = p->seen_ms,
                                        .copied_end = p->copied_end,
                                        .lag = SL_MAX(p->source_end - from, INT64_C(0)),
                                        .lag_ms = behind_ms,
                                        .missed = p->missed,
                                        .skipped_to = p->skipped_to,
                                        .following = p->step == PART_COPYING,
                                        .problem = p->missed > p->acknowledged ? MIRROR_MISSED : MIRROR_OK};
    // An idle fetch returns only twice a second, which must not show as lag.
    if (s.following && !s.lag && behind_ms < MIRROR_FRESH_MS)
        s.lag_ms = 0;
    if (!s.problem && is_held(m, p)) {
        struct client_part stable = stable_offset(p);
        s.problem = MIRROR_OPEN_TRANSACTION;
        worsen(topic, s.problem,
               mirror_transaction_text(&stable, knows_transaction(p) ? p->topic->transaction.owner : "", a),
               a);
    }
    if (p->failures && reactor_now(m->s.r) - p->failing_ns >= MS * FAILING_REPORTS * m->s.cfg.report_ms) {
        s.problem = MIRROR_FAILING;
        worsen(topic, s.problem, p->failure.message, a);
    }
    worsen(topic, p->halt.problem, p->halt.message, a);
    s.problem = SL_MAX(s.problem, SL_MAX(p->halt.problem, p->topic->of_source.problem));
    return s;
}

static struct mirror_topic_status status_of_topic(struct mirror *m, const struct topic *t, struct arena *a)
{
    struct mirror_topic_status s = {.name = arena_text(a, "%s", t->name),
                                    .promoted = t->promoted,
                                    .late = t->late,
                                    .message = "",
                                    .partitions = must_array(a, (size_t)t->parts_n, sizeof(*s.partitions)),
                                    .partitions_n = t->parts_n};
    worsen(&s, t->of_source.problem, t->of_source.message, a);
    worsen(&s, t->of_catalog.problem, t->of_catalog.message, a);
    for (int32_t i = 0; i < t->parts_n; i++)
        s.partitions[i] = status_of_part(m, t->parts[i], &s, a);
    mirror_topic_sum(&s);
    int64_t missed = s.missed;
    for (int32_t i = 0; i < t->parts_n; i++)
        missed -= SL_MIN(t->parts[i]->acknowledged, t->parts[i]->missed);
    if (missed > 0)
        worsen(&s, MIRROR_MISSED,
               arena_text(a,
                          "%" PRId64 " offsets were gone at the source before they were copied, usually by "
                          "its retention: accept the gap with `sluice mirror acknowledge`",
                          missed),
               a);
    if (s.late)
        worsen(&s, MIRROR_LATE_WRITES,
               arena_text(a,
                          "the source has %" PRId64
                          " offsets beyond the promotion, which are not copied: move its "
                          "producers, and run `sluice mirror fetch-late`",
                          s.late),
               a);
    return s;
}

void mirror_snapshot(struct mirror *m, struct arena *a, struct mirror_status *out)
{
    const struct trouble *troubles[] = {&m->of_report, &m->of_groups, &m->of_topics, &m->of_positions};
    *out = (struct mirror_status){.name = m->s.cfg.name,
                                  .source = m->s.cfg.source.brokers,
                                  .reported_ms = reactor_wall_ms(m->s.r),
                                  .groups_ms = m->groups_ms,
                                  .running = true,
                                  .source_up = m->cluster[SIDE_SOURCE].up,
                                  .target_up = m->cluster[SIDE_TARGET].up,
                                  .error = "",
                                  .records = m->records,
                                  .bytes = m->bytes,
                                  .topics_list = m->s.cfg.topics,
                                  .topics_exclude = m->s.cfg.topics_exclude,
                                  .groups_list = m->s.cfg.groups,
                                  .groups_exclude = m->s.cfg.groups_exclude,
                                  .groups_interval_ms = m->s.cfg.groups_ms,
                                  .topics = must_array(a, HASH_COUNT(m->topics), sizeof(*out->topics))};
    for (size_t i = 0; i < SL_ARRAY_LEN(troubles); i++)
        if (troubles[i]->problem)
            out->error = arena_text(a, "%s", troubles[i]->message);
    for (const struct topic *t = m->topics; t; t = t->hh.next)
        if (t->listed)
            out->topics[out->topics_n++] = status_of_topic(m, t, a);
    sl_sort(out->topics, out->topics_n, sizeof(*out->topics), sl_compare_text);
}

const char *mirror_refusal(const struct mirror *m)
{
    return *m->refusal ? m->refusal : NULL;
}

// ---- stopped partitions ----------------------------------------------------------------------------------------------
static const char *halt_key(const struct part *p, struct arena *a)
{
    return mirror_key(a, "stop", &p->topic->id[SIDE_TARGET], arena_text(a, "%d", p->index));
}

void mirror_report_adopt(struct mirror *m, struct part *p, struct arena *a)
{
    struct mirror_halt halt = {0};
    if (p->halt_unsaved)
        return;
    if (!mirror_halt_read(a, mirror_state_get(&m->s.state, halt_key(p, a)), &halt))
        halt.problem = MIRROR_OK;
    if (halt.problem == p->halt.problem)
        return;
    mirror_trouble_set(&p->halt, halt.problem, halt.message);
    mirror_part_reset(m, p);
}

// Adopts the saved halt, or adds the partition's own to `changes`. `halt_unsaved` stays set until the state has that record, so a write
// that fails is repeated.
static void exchange_halt(struct mirror *m, struct part *p, struct state_changes *changes)
{
    struct arena *a = changes->arena;
    const struct state_change *last = changes->last;
    const struct mirror_halt halt = {p->halt.problem, p->halt.message};
    mirror_report_adopt(m, p, a);
    if (!p->halt_unsaved)
        return;
    mirror_state_set(&m->s.state, changes, halt_key(p, a), halt.problem ? mirror_halt_write(a, &halt) : NULL);
    p->halt_unsaved = changes->last != last;
}

// ---- missed offsets ---------------------------------------------------------------------------------------------------
// Merges the partition's count of missed offsets with the saved one, and reads how many were acknowledged. Of two copiers only one may
// have met the deleted offsets, and their reports replace each other. So both take the higher count.
static void exchange_missed(struct mirror *m, struct part *p, struct state_changes *changes)
{
    struct arena *a = changes->arena;
    const char *key = mirror_key(a, "missed", &p->topic->id[SIDE_TARGET], arena_text(a, "%d", p->index));
    struct mirror_missed saved;
    if (mirror_missed_read(a, mirror_state_get(&m->s.state, key), &saved) &&
        !SL_CANARY(MIRROR_MISSED_REPLACED)) {
        p->missed = SL_MAX(p->missed, saved.count);
        p->skipped_to = SL_MAX(p->skipped_to, saved.until);
    }
    if (p->missed)
        mirror_state_set(&m->s.state, changes, key,
                         mirror_missed_write(a, &(struct mirror_missed){p->missed, p->skipped_to}));
    key = mirror_key(a, "acknowledged", &p->topic->id[SIDE_TARGET], arena_text(a, "%d", p->index));
    p->acknowledged = mirror_missed_read(a, mirror_state_get(&m->s.state, key), &saved) ? saved.count : 0;
}

// ---- rounds ----------------------------------------------------------------------------------------------------------
static struct topic *topic_of(struct mirror *m, const struct mirror_topic_status *status)
{
    struct topic *t;
    HASH_FIND(hh, m->topics, status->name, strlen(status->name), t);
    SL_ASSERT(t);
    return t;
}

static void report_topic(struct mirror *m, const struct mirror_topic_status *status,
                         struct state_changes *changes)
{
    struct arena *a = changes->arena;
    struct topic *t = topic_of(m, status);
    struct mirror_progress progress = {t->id[SIDE_TARGET], reactor_wall_ms(m->s.r), *status};
    mirror_state_set(&m->s.state, changes, arena_text(a, "progress/%s/%s", m->s.cfg.name, t->name),
                     mirror_progress_write(a, &progress));
    if (status->problem && status->problem != t->logged)
        sl_log(SL_WARN, "mirror", "problem topic=%s problem=%s message=%s", t->name,
               mirror_problem_name(status->problem), status->message);
    else if (status->problem != t->logged)
        sl_log(SL_INFO, "mirror", "problem ended topic=%s", t->name);
    t->logged = status->problem;
}

// Resumes the partitions that waited for this report to save their `skipped_to`.
static void reported(struct mirror *m, const struct mirror_topic_status *status)
{
    const struct topic *t = topic_of(m, status);
    for (int32_t i = 0; i < SL_MIN(t->parts_n, status->partitions_n); i++) {
        struct part *p = t->parts[i];
        if (!p->skip_unsaved || p->skipped_to != status->partitions[i].skipped_to)
            continue;
        p->skip_unsaved = false;
        mirror_part_reset(m, p);
    }
}

// Whether topics.c has work that should not wait for its next round: a log start to advance, or a promotion to notice.
static bool needs_attention(struct mirror *m, const struct topic *t, struct arena *a)
{
    struct mirror_cut cut;
    for (int32_t i = 0; i < t->parts_n; i++)
        if (mirror_part_needs_trim(t->parts[i]))
            return true;
    const char *saved = mirror_state_get(&m->s.state, mirror_key(a, "cut", &t->id[SIDE_TARGET], NULL));
    return t->active && mirror_cut_read(a, saved, &cut) && cut.promoted;
}

static int report(struct mirror *m, struct arena *a)
{
    struct state_changes changes = {.arena = a};
    struct mirror_status status;
    if (!m->loaded)
        return 0;
    SL_POINT("mirror-reporting");
    name_transaction(m, a);
    int rc = mirror_state_load(&m->s.state);
    if (rc)
        return mirror_of_target(&m->s, rc);
    for (struct topic *t = m->topics; t; t = t->hh.next) {
        for (int32_t i = 0; i < t->parts_n; i++) {
            exchange_halt(m, t->parts[i], &changes);
            exchange_missed(m, t->parts[i], &changes);
        }
        if (needs_attention(m, t, a))
            mirror_wake(m, &m->topics_alarm, 0);
    }
    mirror_snapshot(m, a, &status);
    for (uint32_t i = 0; i < status.topics_n; i++)
        report_topic(m, &status.topics[i], &changes);
    mirror_state_set(&m->s.state, &changes, arena_text(a, "mirror/%s", status.name),
                     mirror_report_write(a, &status, m->s.cfg.report_ms));
    rc = mirror_of_target(&m->s, mirror_state_write(&m->s.state, &changes));
    for (uint32_t i = 0; i < status.topics_n && !rc; i++)
        reported(m, &status.topics[i]);
    return rc;
}

void mirror_report_fiber(void *arg)
{
    struct mirror *m = arg;
    mirror_repeat(m, &m->report_alarm, m->s.cfg.report_ms, report, &m->of_report);
}
