// This file is the copier's fiber that makes the target's topics follow the source's. Each round reads both clusters' topics and the
// state topic, and then handles each selected topic:
// - Missing on the target: it is created as a mirror topic.
// - A mirror topic: its source's ids are saved (the *pin*), partitions and settings follow the source, and the topic is activated, so
//   that the other fibers copy it. Settings that delete records sooner wait for retention.delay.ms.
// - Promoted: it is no longer copied, but the source's ends are read to count late writes.
// - Another topic of that name on the target: it is reported as name_taken, and not changed.
//
// Finally the round moves log starts, past the *fillers* (markers for unused offsets) with which a copy begins, or as topics.purge asks.
// No topic is ever deleted. A failure in one topic becomes that topic's problem in the status, and is retried; the other topics go on. If
// the catalog or the state cannot be read, the whole round is retried.
#include <inttypes.h>

#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/client/parts.h"
#include "tools/mirror/copier_private.h"

// The next round begins within CHANGED_MS after a topic was created or grown, and within FAILED_MS after a topic's failure.
// DELETE_RETENTION_MS is assumed until the source shows its own value.
enum { CHANGED_MS = 100, FAILED_MS = 5000, DELETE_RETENTION_MS = 86400000 };

// ---- in memory -------------------------------------------------------------------------------------------------------
// Finds a topic, or adds it.
static struct topic *topic_named(struct mirror *m, const char *name)
{
    struct topic *t;
    HASH_FIND(hh, m->topics, name, strlen(name), t);
    if (t)
        return t;
    t = must_calloc(1, sizeof(*t));
    t->name = must_have(strdup(name));
    t->compacted = true;
    t->purged = mirror_list_has(m->s.cfg.topics_purge, name);
    t->delete_retention_ms = DELETE_RETENTION_MS;
    HASH_ADD_KEYPTR(hh, m->topics, t->name, strlen(t->name), t);
    return t;
}

// Stops copying a topic, and forgets its partitions' problems.
static void deactivate(struct mirror *m, struct topic *t)
{
    for (int32_t i = 0; i < t->parts_n; i++) {
        mirror_part_reset(m, t->parts[i]);
        mirror_trouble_set(&t->parts[i]->failure, MIRROR_OK, NULL);
        mirror_trouble_set(&t->parts[i]->halt, MIRROR_OK, NULL);
    }
    t->parts_n = 0;
    t->active = false;
    mirror_trouble_set(&t->of_source, MIRROR_OK, NULL);
}

// Binds `t` to the target's topic `id`, and deactivates it if that is a change. `id` is NULL if the target has no topic of this mirror by
// that name.
static void bind_topic(struct mirror *m, struct topic *t, const struct sl_uuid *id)
{
    const struct sl_uuid none = {0};
    id = id ? id : &none;
    if (sl_uuid_eq(id, &t->id[SIDE_TARGET]))
        return;
    deactivate(m, t);
    t->id[SIDE_TARGET] = *id;
    t->promoted = false;
    t->late = 0;
}

// Restores a partition from the last report of an earlier copier, if there is one. When it last caught up is estimated on the early side.
static void recall(struct mirror *m, struct part *p, const struct mirror_progress *progress, struct arena *a)
{
    p->caught_up_ms = p->topic->pin.time_ms;
    if (progress && p->index < progress->topic.partitions_n) {
        const struct mirror_partition_status *was = &progress->topic.partitions[p->index];
        p->caught_up_ms = SL_MAX(p->caught_up_ms, progress->time_ms - was->lag_ms - MIRROR_FRESH_MS);
        p->source_end = was->source_end;
        p->source_stable = was->source_stable;
        p->seen_ms = was->seen_ms;
        p->copied_end = was->copied_end;
        p->missed = was->missed;
        p->skipped_to = was->skipped_to;
    }
    mirror_report_adopt(m, p, a);
}

// Adds partitions to the topic in memory until it has `count`.
static void grow(struct mirror *m, struct topic *t, int32_t count, struct arena *a)
{
    struct mirror_progress progress;
    if (t->parts_n >= count)
        return;
    const char *saved =
        mirror_state_get(&m->s.state, arena_text(a, "progress/%s/%s", m->s.cfg.name, t->name));
    bool known = mirror_progress_read(a, saved, &progress) && sl_uuid_eq(&progress.id, &t->id[SIDE_TARGET]);
    for (; t->parts_n < count; t->parts_n++) {
        if (t->parts_n == t->parts_made) {
            MUST_ROOM(t->parts, t->parts_made,
                      t->parts_cap); // NOLINT(bugprone-sizeof-expression): an array of pointers
            t->parts[t->parts_made++] = must_calloc(1, sizeof(struct part));
        }
        struct part *p = t->parts[t->parts_n];
        *p = (struct part){.topic = t,
                           .index = t->parts_n,
                           .attempt = p->attempt,
                           .leader = {{-1, -1}, {-1, -1}},
                           .copied_end = -1,
                           .source_end = -1,
                           .skipped_to = -1};
        recall(m, p, known ? &progress : NULL, a);
        mirror_part_reset(m, p);
    }
}

static void activate(struct mirror *m, struct topic *t, const struct mirror_pin *pin, int32_t count,
                     struct arena *a)
{
    if (!t->active) {
        sl_log(SL_INFO, "mirror", "copying topic=%s partitions=%d", t->name, count);
        mirror_wake(m, &m->groups_alarm, 0);
    }
    free(t->pinned_cluster);
    t->pin = *pin;
    t->pin.cluster = t->pinned_cluster = must_have(strdup(pin->cluster));
    t->active = true;
    t->promoted = false;
    grow(m, t, count, a);
}

void mirror_topics_free(struct mirror *m)
{
    struct topic *t = m->topics;
    HASH_CLEAR(hh, m->topics);
    for (struct topic *next; t; t = next) {
        next = t->hh.next;
        for (int32_t i = 0; i < t->parts_made; i++) {
            free(t->parts[i]->failure.message);
            free(t->parts[i]->halt.message);
            free(t->parts[i]);
        }
        free(t->parts);
        free(t->of_catalog.message);
        free(t->of_source.message);
        free(t->pinned_cluster);
        free(t->name);
        free(t);
    }
}

// ---- one topic -------------------------------------------------------------------------------------------------------
// The functions below that return an enum mirror_problem leave its message in the session's error.
static enum mirror_problem failing_if(int rc)
{
    return rc ? MIRROR_FAILING : MIRROR_OK;
}

static enum mirror_problem source_refuses(struct mirror *m, const struct catalog_topic *c, int16_t error)
{
    return failing_if(mirror_of_source(
        &m->s, mirror_refused(m->s.source, "describing topic", c->name, error, KP_STR_NULL)));
}

static enum mirror_problem create(struct mirror *m, const struct catalog_topic *c, struct arena *a)
{
    struct client_setting *settings;
    struct mirror_new_topic t = {
        .name = c->name, .partitions = c->source->partitions_n, .replicas = m->s.cfg.replicas};
    if (c->source->error_code)
        return source_refuses(m, c, c->source->error_code);
    if (c->source_settings.error_code && !mirror_settings_denied(c))
        return source_refuses(m, c, c->source_settings.error_code);
    t.settings_n = mirror_settings_wanted(&m->s.cfg, c, a, &settings);
    t.settings = settings;
    int rc = mirror_of_target(&m->s, mirror_create_topic(m->s.target, &t, false));
    if (!rc)
        sl_log(SL_INFO, "mirror", "created topic=%s partitions=%d", t.name, t.partitions);
    if (rc && rc != -EEXIST)
        return MIRROR_FAILING;
    mirror_wake(m, &m->topics_alarm, CHANGED_MS);
    return MIRROR_OK;
}

static void note_compaction(struct topic *t, const struct catalog_topic *c, struct arena *a)
{
    const config_entry *ms = mirror_find_setting(&c->source_settings, "delete.retention.ms");
    if (mirror_find_setting(&c->source_settings, "cleanup.policy"))
        t->compacted = mirror_is_compacted(&c->source_settings);
    if (ms)
        t->delete_retention_ms =
            SL_MAX(strtoll(arena_text(a, "%.*s", ms->value.n, ms->value.p), NULL, 10), (long long)0);
}

// Writes one record to the state topic. A NULL `value` deletes the key.
static int save(struct mirror *m, const char *key, const char *value, struct arena *a)
{
    struct state_changes changes = {.arena = a};
    mirror_state_set(&m->s.state, &changes, key, value);
    return mirror_of_target(&m->s, mirror_state_write(&m->s.state, &changes));
}

// Sets *left_ms to how much longer `settings` (NULL: none) are held back, and saves when the delay began. If the values change, the delay
// begins again.
static int time_held(struct mirror *m, const struct catalog_topic *c, const char *settings, struct arena *a,
                     int64_t *left_ms)
{
    const char *key = mirror_key(a, "held", &c->target->topic_id, NULL);
    int64_t now = reactor_wall_ms(m->s.r);
    struct mirror_held held;
    *left_ms = 0;
    if (!settings)
        return c->source_settings.error_code ? 0 : save(m, key, NULL, a);
    if (!mirror_held_read(a, mirror_state_get(&m->s.state, key), &held) ||
        strcmp(held.settings, settings) != 0)
        held = (struct mirror_held){settings, now};
    *left_ms = held.time_ms + m->s.cfg.retention_delay_ms - now;
    return save(m, key, mirror_held_write(a, &held), a);
}

// Copies the source's settings to the target, except those that would delete records sooner and whose delay has not passed.
static enum mirror_problem follow_settings(struct mirror *m, const struct catalog_topic *c, struct arena *a)
{
    struct client_setting *settings;
    uint32_t n = mirror_settings_wanted(&m->s.cfg, c, a, &settings);
    const char *held = mirror_settings_hold(&m->s.cfg, c, a, settings, &n);
    int64_t left_ms;
    if (time_held(m, c, held, a, &left_ms))
        return MIRROR_FAILING;
    if (held && left_ms <= 0)
        n = mirror_settings_wanted(&m->s.cfg, c, a, &settings);
    if (n && mirror_of_target(&m->s, mirror_alter_topic(m->s.target, c->name, settings, n)))
        return MIRROR_SETTINGS;
    for (uint32_t i = 0; i < n; i++)
        sl_log(SL_INFO, "mirror", "changed a setting topic=%s key=%s value=%s", c->name, settings[i].key,
               settings[i].value);
    if (left_ms > 0) {
        MIRROR_FAIL(
            &m->s, 0,
            "the source now has %s, with which the copy deletes records sooner; it follows in %" PRId64
            " s: undo the change, add it to settings.exclude, or set it on the target now",
            held, (left_ms + 999) / 1000);
        return MIRROR_RETENTION;
    }
    if (!mirror_settings_denied(c))
        return MIRROR_OK;
    MIRROR_FAIL(
        &m->s, 0,
        "the source does not describe the topic's settings (%s), so the copy deletes and compacts nothing: "
        "grant DescribeConfigs",
        kerr_name(c->source_settings.error_code));
    return MIRROR_SETTINGS;
}

// Saves the source's min.insync.replicas for the promotion. It is not set on the copy, where it would stall the mirror whenever the
// target lacks a replica. A failed write is repeated in the next round.
static void record_min_insync(struct mirror *m, const struct catalog_topic *c, struct arena *a)
{
    int16_t n = client_min_insync_of(&c->source_settings, client_replicas_of(c->source));
    if (n)
        (void)save(m, mirror_key(a, "insync", &c->target->topic_id, NULL), mirror_insync_write(a, n), a);
}

static enum mirror_problem follow_source(struct mirror *m, struct topic *t, const struct catalog_topic *c,
                                         struct arena *a)
{
    note_compaction(t, c, a);
    if (c->source->partitions_n > c->target->partitions_n) {
        if (mirror_of_target(&m->s, mirror_add_partitions(m->s.target, c->name, c->source->partitions_n)))
            return MIRROR_FAILING;
        sl_log(SL_INFO, "mirror", "added partitions topic=%s partitions=%d", c->name,
               c->source->partitions_n);
        mirror_wake(m, &m->topics_alarm, CHANGED_MS);
    }
    record_min_insync(m, c, a);
    return follow_settings(m, c, a);
}

static int write_pin(struct mirror *m, const struct catalog *all, const struct catalog_topic *c,
                     struct arena *a, struct mirror_pin *pin)
{
    struct kp_str cluster = all->source.cluster_id.n > 0 ? all->source.cluster_id : KP_STR_LIT("");
    *pin = (struct mirror_pin){.cluster = arena_text(a, "%.*s", cluster.n, cluster.p),
                               .topic = c->source->topic_id,
                               .time_ms = reactor_wall_ms(m->s.r)};
    return save(m, mirror_key(a, "pin", &c->target->topic_id, NULL), mirror_pin_write(a, pin), a);
}

// Saves the id of the topic's copy under its name, so that a promotion can be found after the topic was deleted.
static int remember(struct mirror *m, const char *name, const struct sl_uuid *id, struct arena *a)
{
    return save(m, arena_text(a, "copy/%s", name), mirror_copy_write(a, id), a);
}

// Pins and activates a mirror topic. If the source's topic is gone or replaced, positions.c reports that, and nothing is copied.
static enum mirror_problem follow(struct mirror *m, struct topic *t, const struct catalog *all,
                                  const struct catalog_topic *c, struct arena *a)
{
    struct mirror_pin pin;
    enum mirror_problem problem = MIRROR_OK;
    bool usable = c->source && !c->source->error_code;
    if (!mirror_pin_of(&m->s, &c->target->topic_id, a, &pin)) {
        if (!usable) {
            MIRROR_FAIL(&m->s, 0, "the source does not list this topic");
            return MIRROR_SOURCE_GONE;
        }
        if (write_pin(m, all, c, a, &pin))
            return MIRROR_FAILING;
    }
    if (SL_CANARY(MIRROR_DELETES_TOPIC) &&
        (!c->source || mirror_pin_broken(&pin, &all->source, c->source, a)))
        return failing_if(mirror_delete_topic(m->s.target, c->name, &c->target->topic_id));
    if (usable && !mirror_pin_broken(&pin, &all->source, c->source, a))
        problem = follow_source(m, t, c, a);
    activate(m, t, &pin, c->target->partitions_n, a);
    return problem;
}

// Stops copying a promoted topic, and counts the offsets that the source has gained since the promotion.
static enum mirror_problem watch(struct mirror *m, struct topic *t, const struct catalog *all,
                                 const struct catalog_topic *c, const struct mirror_promotion *promotion,
                                 struct arena *a)
{
    struct mirror_pin pin;
    if (!t->promoted)
        sl_log(SL_INFO, "mirror", "promoted, watching the source topic=%s", t->name);
    deactivate(m, t);
    t->promoted = true;
    if (!c->source || SL_CANARY(MIRROR_LATE_UNSEEN) || !mirror_pin_of(&m->s, &promotion->id, a, &pin) ||
        mirror_pin_broken(&pin, &all->source, c->source, a))
        return MIRROR_OK;
    uint32_t n = (uint32_t)c->source->partitions_n;
    struct client_part *ends = must_array(a, n, sizeof(*ends));
    int64_t late = 0;
    bool complete = true;
    for (uint32_t i = 0; i < n; i++)
        ends[i] = (struct client_part){.topic = c->name, .partition = (int32_t)i, .time = CLIENT_LATEST};
    if (mirror_of_source(&m->s, client_list_offsets(m->s.source, ends, n, false)))
        return MIRROR_FAILING;
    for (int32_t i = 0; i < (int32_t)n; i++) {
        complete &= !ends[i].error;
        if (!ends[i].error)
            late +=
                SL_MIN(mirror_late_offsets(&m->s, promotion, i, ends[i].offset, a), MIRROR_OFFSET_MAX - late);
    }
    t->late = complete ? late : SL_MAX(t->late, late);
    return MIRROR_OK;
}

// Handles one topic, by the cases at the top of this file.
static enum mirror_problem reconcile(struct mirror *m, const struct catalog *all,
                                     const struct catalog_topic *c, struct topic *t, struct arena *a)
{
    struct mirror_promotion promotion;
    int16_t error = 0;
    if (c->target)
        error = (int16_t)(c->target->error_code ? c->target->error_code : c->target_settings.error_code);
    if (error) {
        t->listed = c->source || t->active;
        mirror_of_target(&m->s, mirror_refused(m->s.target, "describing topic", c->name, error, KP_STR_NULL));
        return t->listed ? MIRROR_FAILING : MIRROR_OK;
    }
    if (mirror_promotion_of(&m->s, all, c, a, &promotion)) {
        bool failed = remember(m, c->name, &promotion.id, a);
        bind_topic(m, t, promotion.deleted && !failed ? NULL : &promotion.id);
        return failed ? MIRROR_FAILING : watch(m, t, all, c, &promotion, a);
    }
    bind_topic(m, t, c->mirrored ? &c->target->topic_id : NULL);
    t->promoted = false;
    t->late = 0;
    if (!c->target)
        return create(m, c, a);
    if (c->mirrored)
        return remember(m, c->name, &c->target->topic_id, a) ? MIRROR_FAILING : follow(m, t, all, c, a);
    t->listed = c->source != NULL;
    if (SL_CANARY(MIRROR_ADOPTS) && c->source)
        return follow_source(m, t, c, a);
    MIRROR_FAIL(&m->s, 0, "%s", mirror_name_taken(&m->s, a));
    return MIRROR_NAME_TAKEN;
}

// ---- all of them -----------------------------------------------------------------------------------------------------
// Sets *trim if the copy has only fillers below `until`, where it seems to have begun. There can be records: a copier that found the log
// empty may have been overtaken, by another copier or by appends that were under way. Then nothing is trimmed, and the offsets between
// those records and `until` count as missed.
static int check_beginning(struct mirror *m, struct part *p, int64_t until, bool *trim)
{
    const struct mirror_range range = {.topic = p->topic->name,
                                       .id = p->topic->id[SIDE_TARGET],
                                       .partition = p->index,
                                       .leader = p->leader[SIDE_TARGET].node,
                                       .from = p->target_start,
                                       .until = until};
    int64_t end;
    int rc = mirror_records_end(&m->s, &range, &end);
    *trim = end == range.from || SL_CANARY(MIRROR_COPIES_DELETIONS);
    if (!rc && !*trim) {
        p->missed = SL_MAX(p->missed, SL_CANARY(MIRROR_MISSED_UNSEEN) ? 0 : until - end);
        p->target_start = until;
    }
    return rc;
}

// Advances the target's log starts with DeleteRecords. A copy that began above offset 0 begins with fillers, which are removed. Later
// deletions at the source may be mistakes, and are copied only for the topics in topics.purge.
static int move_starts(struct mirror *m, struct arena *a)
{
    const char *failure = NULL; // one partition's failure does not hold the others back
    for (struct topic *t = m->topics; t; t = t->hh.next) {
        struct client_part *starts = must_array(a, (size_t)t->parts_n, sizeof(*starts));
        uint32_t n = 0;
        for (int32_t i = 0; i < t->parts_n; i++) {
            struct part *p = t->parts[i];
            int64_t start =
                t->purged ? SL_MIN(SL_MAX(p->source_start, p->skipped_to), p->copied_end) : p->skipped_to;
            bool trim =
                t->purged ? p->step == PART_COPYING && p->target_start < start : mirror_part_needs_trim(p);
            starts[n] = (struct client_part){.topic = t->name, .partition = i, .offset = start};
            if (trim && !t->purged && check_beginning(m, p, start, &trim))
                failure = arena_text(a, "%s", m->s.error);
            else
                n += trim;
        }
        if (n && mirror_of_target(&m->s, client_delete_records(m->s.target, starts, n)))
            return -EAGAIN;
        for (uint32_t i = 0; i < n; i++) {
            // A topic that is only compacted refuses DeleteRecords, and has no use for a log start.
            struct part *p = t->parts[starts[i].partition];
            int16_t error = starts[i].error;
            if (!kerr_retriable(error))
                p->target_start = error ? p->skipped_to : starts[i].offset;
            if (t->purged && !error)
                sl_log(SL_INFO, "mirror", "deleted records as the source did partition=%s-%d before=%" PRId64,
                       t->name, p->index, starts[i].offset);
            else if (t->purged && error != KERR_POLICY_VIOLATION)
                failure = arena_text(a, "target: purging topic %s: %s", t->name, kerr_name(error));
        }
    }
    return failure ? MIRROR_FAIL(&m->s, -EAGAIN, "%s", failure) : 0;
}

// Loads the state topic, and creates it if it is missing.
static int load_state(struct mirror *m)
{
    int rc = mirror_state_load(&m->s.state);
    if (rc == -ENOENT) {
        rc = mirror_state_create(&m->s.state, m->s.cfg.replicas);
        if (!rc)
            rc = mirror_state_load(&m->s.state);
    }
    m->loaded |= !rc;
    return mirror_of_target(&m->s, rc);
}

// Checks that the addresses are neither swapped nor the same, before anything is written. If only the source is down, it cannot be the
// target; so the state is loaded anyway, which lets the status report that failure.
static int begin(struct mirror *m, struct arena *a)
{
    struct catalog all;
    int rc = mirror_catalog_read(&m->s, true, a, &all);
    if (rc == -EXDEV)
        memcpy(m->refusal, m->s.error, sizeof(m->refusal));
    return rc == -EXDEV || !m->s.target_checked ? rc : load_state(m);
}

// One round. The state is read after the catalog, because a promotion writes its record before it removes the setting sluice.mirror. So a
// promoted topic is never taken for a foreign one.
static int follow_topics(struct mirror *m, struct arena *a)
{
    struct catalog all;
    int rc = m->loaded ? 0 : begin(m, a);
    if (!rc)
        rc = mirror_catalog_read(&m->s, true, a, &all);
    if (!rc)
        rc = load_state(m);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < all.topics_n && !m->stopping; i++) {
        struct topic *t = topic_named(m, all.topics[i].name);
        t->listed = all.topics[i].source || t->listed;
        enum mirror_problem problem = reconcile(m, &all, &all.topics[i], t, a);
        mirror_trouble_set(&t->of_catalog, problem, m->s.error);
        t->listed |= !sl_uuid_is_zero(&t->id[SIDE_TARGET]);
        if (problem == MIRROR_FAILING)
            mirror_wake(m, &m->topics_alarm, FAILED_MS);
    }
    for (struct topic *t = m->topics; t; t = t->hh.next) {
        if (mirror_find_topic(&all.source, t->name) || mirror_find_topic(&all.target, t->name))
            continue;
        bind_topic(m, t, NULL);
        t->listed = false;
    }
    return move_starts(m, a);
}

void mirror_topics_fiber(void *arg)
{
    struct mirror *m = arg;
    mirror_repeat(m, &m->topics_alarm, m->s.cfg.topics_ms, follow_topics, &m->of_topics);
}
