// The course of a mirror, beside whatever happens to the cluster; see mirroring.h.
//
//   topics - copying - the scene's mishap - copying - the promotion, with restarts of topics that have stopped - the comparison
#include "tests/sim/mirror/mirroring_private.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "engine/base/point.h"
#include "tests/sim/steer.h"

enum { SILENT_REPORTS = 6 };

struct director {
    struct mirroring *x;
    struct actor source, target;
    int64_t moved_to; // what the group "moves" has committed on the target since it moved; -1: it has not
    int64_t uncopied[PARTS]; // records of the source behind the last copied record
    char err[600];
};

static void sleep_between(struct run *r, uint32_t least_ms, uint32_t most_ms)
{
    fiber_sleep((least_ms + run_below(r, most_ms - least_ms)) * MS);
}

static void stop_copiers(struct mirroring *x, uint32_t ms)
{
    x->copiers_from = sim_now_ns(x->r->w) + ms * MS;
}

// Of the cluster's troubles there may be so many that nothing is copied before they end.
static void await_copy(struct mirroring *x)
{
    while (x->reached != (1u << PARTS) - 1)
        fiber_sleep(50 * MS);
}

static void stop_writers(struct mirroring *x)
{
    x->writing = false;
    while (x->writers)
        fiber_sleep(10 * MS);
}

// ---- before the promotion ---------------------------------------------------------------------------------------------------
static void move_group(struct director *d)
{
    struct mirroring *x = d->x;
    const struct mirror_cutover how = {.wait_ms = 1500};
    int64_t offset = x->acknowledged[0];
    while (!actor_commit(&d->source, "moves", 0, offset))
        actor_retry(&d->source);
    int rc = mirror_move_group(x->c->people, &x->cfg, &how, "moves", d->err, sizeof(d->err));
    run_say(x->r, "a group is to move at offset %" PRId64 ": %s", offset, rc ? d->err : "done");
    if (rc)
        return;
    d->moved_to = offset + 1;
    while (!actor_commit(&d->target, "moves", 0, d->moved_to))
        actor_retry(&d->target);
}

static void outrun_copiers(struct director *d)
{
    d->x->copiers_from = UINT64_MAX;
    fiber_sleep(100 * MS);
    source_outrun_copiers(&d->source);
    SL_POINT("copiers-outrun");
    d->x->copiers_from = 0;
    fiber_sleep(2 * SEC);
}

// A copier that is away meanwhile finds a source whose end has passed its own again.
static void mishap(struct director *d)
{
    struct mirroring *x = d->x;
    uint32_t away_ms = x->scene == SCENE_STALE || CHOICE("copiers-away", run_chance(x->r, 1, 2))
                           ? 2500 + run_below(x->r, 2000)
                           : 0;
    if (x->scene <= SCENE_FORCED) {
        if (CHOICE("source-outruns", run_chance(x->r, 1, 8)))
            outrun_copiers(d);
        move_group(d);
        return;
    }
    stop_copiers(x, away_ms);
    x->crash_source = x->scene == SCENE_TRUNCATED;
    if (x->scene == SCENE_RECREATED) {
        run_say(x->r, "the source's topic is deleted and created again");
        source_delete_topic(&d->source, PLAIN_TOPIC);
        source_create_topic(&d->source, PLAIN_TOPIC, false);
    }
    fiber_sleep(away_ms * MS);
}

// What was copied before the source changed stays, and nothing of the new history follows it.
static void check_unmixed(struct director *d, uint32_t part)
{
    struct view source, copy;
    reading_all(&d->source, part, &source);
    reading_all(&d->target, part, &copy);
    int64_t from = views_differ(&source, &copy, copy.end);
    for (const struct seen_record *s = copy.v; from >= 0 && s < copy.v + copy.n; s++) {
        const struct seen_record *same = view_at(&source, s->offset);
        if (s->offset >= from && same && same->hash == s->hash)
            PART_FAIL(d->x, part,
                      "the source differs from offset %" PRId64 " on, yet offset %" PRId64 " was copied",
                      from, s->offset);
    }
}

static void restart_topic(struct director *d, const struct mirror_topic_status *t)
{
    struct mirroring *x = d->x;
    bool keyed = !strcmp(t->name, KEYED_TOPIC);
    enum scene cause = t->problem == MIRROR_STALE      ? SCENE_STALE
                       : t->problem == MIRROR_DIVERGED ? SCENE_TRUNCATED
                                                       : SCENE_RECREATED;
    // A copier may find the new topic shorter before it finds its new id.
    if (keyed != (cause == SCENE_STALE) ||
        (x->scene != cause && !(cause == SCENE_TRUNCATED && x->scene == SCENE_RECREATED)))
        run_fail(x->r, "the mirror of %s has stopped without a cause: %s", t->name, t->message);
    run_say(x->r, "the mirror of %s is to restart: %s", t->name, t->message);
    for (uint32_t part = 0; !keyed && part < KEYED_PART; part++)
        check_unmixed(d, part);
    x->restarting = true;
    x->r->sum->mirror_restarts += !mirror_restart(d->target.client, keyed ? KEYED_TOPIC : PLAIN_TOPIC);
    actor_retry(&d->target);
}

static void restart_stopped(struct director *d)
{
    struct mirror_status *all = NULL;
    struct arena arena;
    uint32_t n = 0;
    arena_init(&arena, 0);
    if (mirror_status_read(d->target.client, &arena, &all, &n))
        n = 0;
    for (uint32_t i = 0; n && i < all->topics_n; i++)
        if (all->topics[i].problem >= MIRROR_STALE && !all->topics[i].promoted)
            restart_topic(d, &all->topics[i]);
    arena_free(&arena);
}

// The newest acknowledged record that the source deleted before it was copied, although an earlier one was copied. -1: none.
static int64_t newest_missed(const struct view *stored, const struct view *copy)
{
    for (uint32_t i = stored->n; copy->n && i--;) {
        int64_t offset = stored->v[i].offset;
        if (offset > copy->v->offset && offset < copy->end && !view_at(copy, offset))
            return offset;
    }
    return -1;
}

// Reports may have been under way, and a deposed leader serves old ones. So several new ones must be silent. Two copiers take
// turns, so one report that has the count is not enough.
static void check_missed(struct director *d, uint32_t part)
{
    struct view copy;
    reading_all(&d->target, part, &copy);
    int64_t missed = newest_missed(&d->x->stored[part], &copy), newest_ms = 0;
    for (uint32_t silent = 0, in_a_row = 0; missed >= 0 && in_a_row < 3; actor_retry(&d->target)) {
        struct mirror_status *all = NULL;
        uint32_t n = 0;
        arena_reset(&d->target.arena);
        if (mirror_status_read(d->target.client, &d->target.arena, &all, &n) || !n)
            continue;
        for (const struct mirror_topic_status *t = all->topics; t < all->topics + all->topics_n; t++) {
            if (strcmp(t->name, PLAIN_TOPIC) != 0 || (int32_t)part >= t->partitions_n)
                continue;
            if (all->reported_ms <= newest_ms)
                continue;
            newest_ms = all->reported_ms;
            in_a_row = t->partitions[part].missed ? in_a_row + 1 : 0;
            silent += !in_a_row && t->partitions[part].copied_end > missed;
        }
        if (silent > SILENT_REPORTS)
            PART_FAIL(d->x, part, "nobody reports that offset %" PRId64 " was not copied", missed);
    }
}

// The source has a few thousand offsets beyond the copy at most. The wider gaps take several fillers.
static int64_t draw_gap(struct run *r)
{
    static const int64_t GAPS[] = {100000, 30000000, MIRROR_GAP, 3 * MIRROR_GAP};
    return GAPS[run_below(r, SL_ARRAY_LEN(GAPS))];
}

static void interrupt_promotions(struct mirroring *x, struct mirror_cutover *how)
{
    for (uint32_t n = CHOICE("killed-promotions", run_below(x->r, 4)); n; n--) {
        how->gap = draw_gap(x->r);
        for (x->doomed = how; x->doomed;)
            fiber_sleep(10 * MS);
        fiber_sleep(run_skewed(x->r, 0, 500) * MS);
    }
    how->gap = draw_gap(x->r);
}

static void promote(struct director *d)
{
    struct mirroring *x = d->x;
    struct mirror_cutover how = {.force = x->scene == SCENE_FORCED,
                                 .topics = x->namesake ? PLAIN_TOPIC "," KEYED_TOPIC : NULL,
                                 .quiet_ms = 100,
                                 .wait_ms = 2000};
    for (uint32_t part = 0; part < KEYED_PART && x->scene <= SCENE_FORCED; part++)
        if (x->deleted[part])
            check_missed(d, part);
    commands_run(x);
    if (CHOICE("copy-behind", run_chance(x->r, 1, 3))) { // so that the copy is behind
        stop_copiers(x, 1000);
        sleep_between(x->r, 100, 500);
    }
    if (!how.force && CHOICE("open-transaction", run_chance(x->r, 1, 4)))
        source_start_slow_writer(x);
    if (how.force)
        x->isolate_source = CHOICE("source-isolated", run_chance(x->r, 2, 3));
    else
        stop_writers(x);
    x->promoting = true;
    if (how.force)
        interrupt_promotions(x, &how);
    while (!commands_promote(x, how)) {
        if (!how.force)
            restart_stopped(d);
        actor_retry(&d->target);
    }
    run_say(x->r, "the topics are promoted");
    x->isolate_source = false;
    stop_writers(x);
}

// ---- afterwards -------------------------------------------------------------------------------------------------------------
static void check_groups(struct director *d, uint32_t part, const struct view *source,
                         const struct view *copy)
{
    struct mirroring *x = d->x;
    int64_t theirs = actor_committed(&d->source, "stays", part),
            ours = actor_committed(&d->target, "stays", part);
    // A source that has lost records may have a committed offset beyond its end.
    if (x->scene == SCENE_FORCED || x->late[part]
            ? ours > theirs || (part != KEYED_PART && views_differ(source, copy, ours) >= 0)
            : ours != theirs && ours != SL_MIN(theirs, source->end))
        PART_FAIL(x, part, "a group is at offset %" PRId64 ", and at the source at %" PRId64, ours, theirs);
    if (!part && d->moved_to >= 0 && actor_committed(&d->target, "moves", 0) != d->moved_to)
        PART_FAIL(x, part, "the group that has moved is no longer at offset %" PRId64, d->moved_to);
}

static void check_records(struct mirroring *x, uint32_t part, const struct view *source,
                          const struct view *copy)
{
    bool whole = x->scene != SCENE_FORCED && !x->late[part];
    int64_t end = whole ? INT64_MAX : x->verified[part];
    for (const struct seen_record *s = copy->v; s < copy->v + copy->n; s++) {
        if (s->local && s->offset < (x->late[part] ? x->verified[part] : source->end))
            PART_FAIL(x, part, "a new record has offset %" PRId64 ", which the source has served", s->offset);
        end = s->local ? end : SL_MAX(end, s->offset + 1);
    }
    int64_t differs = part == KEYED_PART ? -1 : views_differ(source, copy, end);
    if (differs >= 0)
        PART_FAIL(x, part, "source and copy differ at offset %" PRId64, differs);
    if (part == KEYED_PART)
        views_check_keyed(x, source, copy, whole);
    commands_check_start(x, part, source, copy);
    x->r->sum->mirrored += copy->n;
}

static void count_uncopied(struct director *d, uint32_t part, const struct view *source,
                           const struct view *copy)
{
    int64_t end = 0;
    for (const struct seen_record *s = copy->v; s < copy->v + copy->n; s++)
        end = s->local ? end : s->offset + 1;
    for (uint32_t i = 0; i < source->n; i++)
        d->uncopied[part] += source->v[i].offset >= end;
}

// A leader that is cut off from the controller may not have heard of the promotion; none is by now.
static void check_partition(struct director *d, uint32_t part)
{
    struct batch_options as = BATCH_OPTIONS_DEFAULT;
    struct view source, copy;
    int64_t end = 0, ignored;
    int16_t error;
    while (actor_produce(&d->target, part, &as, NULL, (struct label){.local = true}, &end))
        actor_retry(&d->target);
    while ((error = actor_skip(&d->target, part, end, end + 1, &ignored)) != KERR_POLICY_VIOLATION) {
        if (!error)
            PART_FAIL(d->x, part, "after the promotion a copier appends at offset %" PRId64, end);
        actor_retry(&d->target);
    }
    reading_all(&d->source, part, &source);
    for (reading_all(&d->target, part, &copy); copy.end < end; reading_all(&d->target, part, &copy))
        actor_retry(&d->target); // a new leader's high watermark lags
    check_records(d->x, part, &source, &copy);
    check_groups(d, part, &source, &copy);
    count_uncopied(d, part, &source, &copy);
}

// Whether the status counts every record that a promoted topic lacks.
static bool reports_late_writes(struct director *d)
{
    struct mirror_status *all = NULL;
    uint32_t n = 0;
    int64_t plain = 0, keyed = 0;
    arena_reset(&d->target.arena);
    if (mirror_status_read(d->target.client, &d->target.arena, &all, &n))
        n = 0;
    for (uint32_t i = 0; n && i < all->topics_n; i++)
        if (all->topics[i].problem == MIRROR_LATE_WRITES)
            *(strcmp(all->topics[i].name, PLAIN_TOPIC) == 0 ? &plain : &keyed) = all->topics[i].late;
    return plain > d->uncopied[0] + d->uncopied[1] && keyed >= d->uncopied[KEYED_PART];
}

// A producer that nobody has moved.
static void check_late_writes(struct director *d)
{
    struct batch_options as = BATCH_OPTIONS_DEFAULT;
    int64_t end;
    while (actor_produce(&d->source, 0, &as, NULL, (struct label){0}, &end))
        actor_retry(&d->source);
    uint64_t deadline = sim_now_ns(d->x->r->w) + 30 * SEC;
    for (; !reports_late_writes(d); fiber_sleep(400 * MS))
        if (sim_now_ns(d->x->r->w) > deadline)
            PART_FAIL(d->x, 0, "nobody reports that the source was written to, up to offset %" PRId64, end);
}

void story_direct_mirror(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct director d = {.x = x, .moved_to = -1};
    run_say(x->r, "the mirror: scene %d, %u copiers", x->scene, x->copiers_n);
    actor_init(&d.source, x, true);
    actor_init(&d.target, x, false);
    commands_start(x);
    source_create_topic(&d.source, PLAIN_TOPIC, CHOICE("starts-high", run_chance(x->r, 1, 3)));
    source_create_topic(&d.source, KEYED_TOPIC, run_chance(x->r, 1, 6));
    source_start_writers(x);
    target_start_clients(x);
    stop_copiers(x, run_below(x->r, 1000));
    await_copy(x);
    sleep_between(x->r, 200, 1500);
    mishap(&d);
    sleep_between(x->r, 500, 3000);
    promote(&d);
    commands_run(x);
    while (!x->calm)
        fiber_sleep(50 * MS);
    for (uint32_t part = 0; part < PARTS; part++)
        check_partition(&d, part);
    if (x->scene <= SCENE_FORCED)
        check_late_writes(&d);
    commands_end(x);
    actor_end(&d.source);
    actor_end(&d.target);
    x->done = true;
}
