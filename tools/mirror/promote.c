// This file promotes mirror topics: it turns the target's copies into ordinary topics that take producers. cutover.c repeats the attempt
// below, with a new comparison of the clusters, until it succeeds or the time is over. A topic's *cut* is the record in the state topic
// that says where its copied records end.
// 1. Wait until everything is copied, the source has been quiet, and the copier has reported anew.
// 2. Commit the groups' offsets on the target, and copy the topics' settings.
// 3. Compare again, save provisional cuts, and *open* each topic by removing its setting sluice.mirror.
// 4. Wait until anything that a copier appended meanwhile is committed, raise the cuts over it, and save them as final.
// 5. Compare a last time. If the source was written to, the topics stay promoted, but the result is -ESTALE.
//
// A forced promotion does not contact the source. It saves provisional cuts, leaves a gap of unused offsets so that no offset of the
// source is reused, commits the offsets that the copier saved, opens the topics, and saves the cuts as final.
//
// Opening a topic cannot be undone. A promotion that is interrupted before or after it can be repeated, and continues from the saved
// cuts.
#include <inttypes.h>

#include "engine/base/canary.h"
#include "engine/base/hash.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "tools/mirror/append.h"
#include "tools/mirror/cutover_private.h"
#include "proto/gen/keys.h"

// How many times an append that leaves a gap is tried, and how many times a leader is asked whether it has noticed the promotion.
enum { CONFLICTS_MAX = 20, NOTICE_TRIES = 8 };

// Whether this attempt promotes the partition.
static bool is_copying(const struct compared_part *p)
{
    return p->topic->state == TOPIC_COPYING;
}

// ---- while the source is there ---------------------------------------------------------------------------------------
// Returns a partition whose end at the source has changed since the last call, or NULL. A change restarts the quiet period, as does the
// first call.
static const struct compared_part *find_written(struct cutover *c)
{
    const struct compared_part *written = NULL;
    if (!c->source_ends || c->source_ends_n != c->now.parts_n) {
        c->source_ends_n = c->now.parts_n;
        c->source_ends = must_array(&c->lasting, c->source_ends_n, sizeof(*c->source_ends));
    }
    for (uint32_t i = 0; i < c->now.parts_n; i++) {
        const struct compared_part *p = &c->now.parts[i];
        uint64_t hash = sl_hash64(p->topic->name, strlen(p->topic->name), (uint64_t)p->source_end) | 1;
        if (!is_copying(p) || p->source_end < 0 || hash == c->source_ends[i])
            continue;
        if (c->source_ends[i] && !written)
            written = p;
        c->source_ends[i] = hash;
        c->unchanged_ns = reactor_now(c->s.r);
    }
    return written;
}

// Checks the conditions of step 1. The source's ends are noted first, so that the time spent waiting for the copier counts as quiet.
static int check_source(struct cutover *c)
{
    const struct compared_part *written = find_written(c);
    int rc = mirror_cutover_require(c, MIRROR_FOUND_PENDING);
    if (rc || SL_CANARY(MIRROR_PROMOTES_EARLY))
        return rc;
    if (written)
        return MIRROR_FAIL(&c->s, -EBUSY,
                           "partition %s-%d is still written to at the source: stop its producers",
                           written->topic->name, written->index);
    rc = mirror_cutover_require(c, MIRROR_FOUND_BEHIND);
    if (!rc && c->how->quiet_ms && c->compared_ns < c->unchanged_ns + c->how->quiet_ms * MS)
        return MIRROR_FAIL(&c->s, -EBUSY, "the source has not been without writes for %.10g s yet",
                           c->how->quiet_ms / 1000.0);
    return rc ? rc : mirror_cutover_confirmed(c);
}

// Gives a topic the source's current settings, except those that would delete records sooner.
static int copy_settings(struct cutover *c, const struct compared_topic *t)
{
    struct client_setting *settings;
    uint32_t n = mirror_settings_wanted(&c->s.cfg, t->both, &c->arena, &settings);
    const char *held = mirror_settings_hold(&c->s.cfg, t->both, &c->arena, settings, &n);
    if (held)
        MIRROR_WARN(c,
                    "topic %s does not get the source's %s, which would delete records: set it by hand if it "
                    "is meant",
                    t->name, held);
    if (mirror_settings_denied(t->both))
        MIRROR_WARN(c,
                    "the source does not describe the settings of topic %s: set its cleanup.policy and "
                    "retention by hand",
                    t->name);
    for (uint32_t i = 0; i < n; i++)
        MIRROR_WARN(c, "topic %s gets the setting %s=%s", t->name, settings[i].key, settings[i].value);
    return n ? mirror_of_target(&c->s, mirror_alter_topic(c->s.target, t->name, settings, n)) : 0;
}

// Warns if the copy has records below the source's log start. They are not deleted: the source may have deleted them by mistake, and then
// this is their last copy.
static void warn_of_kept_records(struct cutover *c, const struct compared_part *p)
{
    const config_entry *policy = mirror_find_setting(&p->topic->both->target_settings, "cleanup.policy");
    int64_t theirs = SL_MIN(p->source_start, p->copied_end);
    // A topic that is only compacted refuses DeleteRecords.
    if (theirs <= p->start || (policy && kp_str_eq(policy->value, KP_STR_LIT("compact"))) ||
        SL_CANARY(MIRROR_KEEPS_SILENTLY))
        return;
    MIRROR_WARN(c,
                "partition %s-%d keeps the offsets %" PRId64 " to %" PRId64
                ", which the source has deleted: if that was meant, run `sluice topic trim %s --partition %d "
                "--before %" PRId64 "` on the target",
                p->topic->name, p->index, p->start, theirs - 1, p->topic->name, p->index, theirs);
    if (SL_CANARY(MIRROR_PROMOTION_TRIMS))
        (void)client_delete_records(
            c->s.target,
            &(struct client_part){.topic = p->topic->name, .partition = p->index, .offset = theirs}, 1);
}

static int prepare_topics(struct cutover *c)
{
    int rc = 0;
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n && !rc; t++) {
        if (t->state != TOPIC_COPYING)
            continue;
        rc = copy_settings(c, t);
        for (const struct compared_part *p = t->parts; p < t->parts + t->parts_n && !rc; p++)
            warn_of_kept_records(c, p);
    }
    return rc;
}

// ---- the cut ---------------------------------------------------------------------------------------------------------
// Whether a topic lacks its final cut. That includes a topic that an interrupted promotion has opened already.
static bool needs_cut(const struct compared_topic *t)
{
    return t->state == TOPIC_COPYING || (t->state == TOPIC_PROMOTED && !t->promotion.cut.promoted);
}

// Whether a topic's cut may be saved as final; warns if not. Without the source, only a gap or an unchanged log proves that no copier has
// appended after the cut.
static bool is_cut_exact(struct cutover *c, const struct compared_topic *t)
{
    bool grown = false;
    for (int32_t i = 0; i < t->parts_n; i++)
        grown |= t->parts[i].log_end != t->parts[i].copied_end;
    if ((t->both->source && !t->replaced) || !grown || (t->state == TOPIC_COPYING && c->how->gap))
        return true;
    MIRROR_WARN(c,
                "where the copied records of topic %s end is unverified: if the source returns, run `sluice "
                "mirror promote` without --force",
                t->name);
    return false;
}

// Saves each partition's `copied_end` as the cut: as final with `promoted`, otherwise as provisional.
static int write_cuts(struct cutover *c, bool promoted)
{
    struct arena *a = &c->arena;
    struct state_changes changes = {.arena = a};
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n; t++) {
        if (!needs_cut(t) || (promoted && !is_cut_exact(c, t)))
            continue;
        struct mirror_cut cut = {promoted, must_array(a, (size_t)t->parts_n, sizeof(*cut.ends)), t->parts_n};
        for (int32_t i = 0; i < t->parts_n; i++)
            cut.ends[i] = t->parts[i].copied_end;
        mirror_state_set(&c->s.state, &changes, mirror_key(a, "cut", t->id, NULL), mirror_cut_write(a, &cut));
    }
    return mirror_of_target(&c->s, mirror_state_write(&c->s.state, &changes));
}

// Sends an AppendAt without records, which moves the log end from `from` to `to`, and conflicts if the log does not end at `from`. With
// equal offsets it only waits for the commit; a `from` of -1 always conflicts, and so reads the end. `mirror` is NULL for an ordinary
// topic.
static int skip(struct cutover *c, const struct compared_part *p, const char *mirror, int64_t from,
                int64_t to, struct kp_append_at_response_partition *out)
{
    struct kp_append_at_request_batch batch = {.expected_end = from, .records = {.n = -1}, .skip_to = to};
    const struct mirror_append what = {
        *p->topic->id, mirror, p->leader, {.index = p->index, .batches = &batch, .batches_n = 1}};
    int rc = mirror_append_at(c->s.target, what, out, &c->arena);
    return mirror_of_target(&c->s, rc && rc != -EPROTONOSUPPORT ? -EAGAIN : rc);
}

// Returns the offset at which new records begin after a forced promotion. The source may have delivered offsets beyond the copy's end.
// New records must not get those, or a job that is restored from a checkpoint would skip them. So they begin a gap after the highest
// offset that is known of the partition.
static int64_t resume_at(const struct cutover *c, const struct compared_part *p, int64_t end)
{
    return c->how->gap ? SL_MAX(end, p->source_end) + c->how->gap : end;
}

// Moves a partition's log end past the gap. The log may have a gap from an earlier attempt, which is only widened. A copier may still be
// appending, so after a conflict the copy's end is read from the log.
static int leave_gap(struct cutover *c, struct compared_part *p)
{
    struct kp_append_at_response_partition r;
    int64_t expected = p->log_end;
    bool conflict = false;
    for (int tries = 0; tries < CONFLICTS_MAX; tries++) {
        int64_t next = resume_at(c, p, p->copied_end);
        if (next < expected) // a second gap does no harm, unlike one that is too narrow
            next = conflict ? resume_at(c, p, expected) : expected;
        int rc = skip(c, p, c->s.cfg.name, expected, next, &r);
        if (rc)
            return rc;
        if (r.error_code == KERR_OFFSET_OUT_OF_RANGE) {
            conflict = true;
            expected = r.end_offset;
            continue;
        }
        if (r.error_code)
            return mirror_of_target(&c->s, mirror_refused(c->s.target, "leaving a gap in topic",
                                                          p->topic->name, r.error_code, r.error_message));
        // An election may have removed records since the end was read.
        p->copied_end = SL_MIN(p->copied_end, expected);
        rc = conflict ? mirror_compare_advance(&c->now, p, expected) : 0;
        if (rc || next >= resume_at(c, p, p->copied_end))
            return rc;
        expected = next;
    }
    return MIRROR_FAIL(&c->s, -EBUSY, "a copier is still appending to topic %s: stop it", p->topic->name);
}

static int leave_gaps(struct cutover *c)
{
    int rc = write_cuts(c, false);
    for (struct compared_part *p = c->now.parts; p < c->now.parts + c->now.parts_n && !rc; p++) {
        if (!is_copying(p) || SL_CANARY(MIRROR_NO_GAP))
            continue;
        if (p->source_end < 0 && !p->copied_end)
            MIRROR_WARN(c,
                        "partitions of topic %s were never copied, so their new records may get offsets that "
                        "the source has used",
                        p->topic->name);
        rc = leave_gap(c, p);
    }
    return rc;
}

// Waits until the partition's leader has noticed the promotion, and so takes no more copies. Returns its log end, or -1 on failure.
static int64_t wait_for_leader(struct cutover *c, const struct compared_part *p)
{
    struct kp_append_at_response_partition r;
    for (uint32_t tries = 0; tries < NOTICE_TRIES; tries++)
        if (skip(c, p, NULL, -1, -1, &r) || r.error_code != KERR_POLICY_VIOLATION ||
            !client_pause(c->s.target, tries, client_deadline(c->s.target)))
            break;
    return r.error_code == KERR_OFFSET_OUT_OF_RANGE ? r.end_offset : -1;
}

// Returns the source's min.insync.replicas, or else the value that the copier saved; 0 if neither is known.
static int16_t source_min_insync(struct cutover *c, const struct compared_topic *t)
{
    const char *saved = mirror_state_get(&c->s.state, mirror_key(&c->arena, "insync", t->id, NULL));
    int16_t n = client_min_insync_of(&t->both->source_settings, client_replicas_of(t->both->source));
    if (!n)
        (void)mirror_insync_read(&c->arena, saved, &n);
    return n;
}

static int32_t fewest_in_sync(const mirror_topic_metadata *t)
{
    int32_t n = INT32_MAX;
    for (int32_t i = 0; i < t->partitions_n; i++)
        n = SL_MIN(n, t->partitions[i].isr_nodes_n);
    return n;
}

// Returns the min.insync.replicas that the topic is to get, or NULL for no change. The value is never lowered, never raised so far that
// producers would be refused, and left alone if it was set on the topic itself.
static const char *choose_min_insync(struct cutover *c, const struct compared_topic *t)
{
    const config_entry *set = mirror_find_setting(&t->both->target_settings, CLIENT_MIN_INSYNC);
    int16_t replicas = client_replicas_of(t->both->target), theirs = source_min_insync(c, t);
    int16_t ours = client_min_insync_of(&t->both->target_settings, replicas);
    bool chosen = set && mirror_setting_is_own(set);
    if (mirror_list_has(c->s.cfg.settings_exclude, CLIENT_MIN_INSYNC))
        return NULL;
    if (!theirs && !chosen && ours == 1 && replicas > 1)
        MIRROR_WARN(c, "topic %s has " CLIENT_MIN_INSYNC "=1, and the source's value is not known: check it",
                    t->name);
    int32_t most = client_min_insync_for_copy(theirs, client_replicas_of(t->both->source), replicas);
    int32_t n = chosen ? ours : SL_MAX(SL_MIN(most, fewest_in_sync(t->both->target)), (int32_t)ours);
    if (n > ours)
        MIRROR_WARN(c, "topic %s gets the setting " CLIENT_MIN_INSYNC "=%d", t->name, n);
    if (n < theirs)
        MIRROR_WARN(c,
                    "topic %s acknowledges records with %d of the source's %d copies: once it has as many "
                    "replicas as the source, all in sync, run `sluice topic alter %s " CLIENT_MIN_INSYNC
                    "=%d` on the target",
                    t->name, n, theirs, t->name, theirs);
    return n > ours ? arena_text(&c->arena, "%d", n) : NULL;
}

// Sets sluice.mirror to "promote:NAME", which makes the target remove that setting (engine/meta/mirror_topic.c), and raises
// min.insync.replicas. One request makes both changes, so that no producer's record is acknowledged with fewer copies in between. If the
// target refuses that request, the topic is opened without the second change.
static int open_topic(struct cutover *c, const struct compared_topic *t)
{
    const struct client_setting v[] = {
        {MIRROR_TOPIC_KEY, arena_text(&c->arena, MIRROR_PROMOTE "%s", c->s.cfg.name)},
        {CLIENT_MIN_INSYNC, choose_min_insync(c, t)}};
    int rc = mirror_alter_topic(c->s.target, t->name, v, v[1].value ? 2 : 1);
    if (rc == -EPROTO && v[1].value) {
        MIRROR_WARN(c, "topic %s does not get " CLIENT_MIN_INSYNC "=%s: %s", t->name, v[1].value,
                    client_error(c->s.target));
        rc = mirror_alter_topic(c->s.target, t->name, v, 1);
    }
    return mirror_of_target(&c->s, rc);
}

static int open_topics(struct cutover *c)
{
    int rc = write_cuts(c, false);
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n && !rc; t++) {
        if (t->state != TOPIC_COPYING)
            continue;
        rc = open_topic(c, t);
        c->changed |= !rc;
        if (!rc)
            mirror_cutover_done(c, "topic", t->name, "promoted");
    }
    // Producers do not retry the error of a leader that has not heard of the promotion yet. So wait for each leader of each topic.
    for (const struct compared_part *p = c->now.parts; p < c->now.parts + c->now.parts_n && !rc; p++) {
        const struct compared_part *first = p->topic->parts;
        while (first->leader != p->leader)
            first++;
        if (first == p && is_copying(p))
            (void)wait_for_leader(c, p);
    }
    return rc;
}

// Step 4. If the source was written to after the last check, a copier may have appended some of those records before the topic was
// opened. Only committed records can be compared, so the attempt fails with -EAGAIN while one that may be a copy is not.
static int settle_cuts(struct cutover *c)
{
    struct kp_append_at_response_partition r;
    // By partition: the offset below which records may be copies; 0 if the cut cannot rise.
    int64_t *copies_below = must_array(&c->arena, c->now.parts_n, sizeof(*copies_below));
    int rc = mirror_compare_offsets(&c->now, SOURCE_STABLE);
    for (struct compared_part *p = c->now.parts; p < c->now.parts + c->now.parts_n && !rc; p++) {
        if (!needs_cut(p->topic) || p->topic->replaced || p->source_stable <= p->copied_end || p->leader < 0)
            continue;
        if (is_copying(p) && !SL_CANARY(MIRROR_NO_RECHECK))
            c->written = arena_text(&c->lasting, "%s", p->topic->name);
        int64_t end = wait_for_leader(c, p);
        copies_below[p - c->now.parts] = SL_MIN(end, p->source_stable);
        // The empty append waits until the copied records are committed. But it may time out, and it conflicts at once if producers have
        // begun. So the high watermark decides below, and not this request's error code.
        rc = end < 0 ? MIRROR_FAIL(&c->s, -EAGAIN,
                                   "target: the leader of partition %s-%d has not confirmed the promotion",
                                   p->topic->name, p->index)
                     : skip(c, p, NULL, end, end, &r);
    }
    if (!rc)
        rc = mirror_compare_offsets(&c->now, TARGET_END);
    if (!rc)
        rc = mirror_cutover_require(c, MIRROR_FOUND_UNSEEN);
    for (struct compared_part *p = c->now.parts; p < c->now.parts + c->now.parts_n && !rc; p++) {
        bool differs = false;
        int64_t below = copies_below[p - c->now.parts];
        if (needs_cut(p->topic) && !p->topic->replaced)
            rc = mirror_cut_settle(&c->s, p, &differs);
        // Busy producers keep the log end ahead of the high watermark. But once one of their records is committed, so is every copy.
        if (!rc && below && p->log_end < below && !differs && !SL_CANARY(MIRROR_CUT_UNCOMMITTED))
            rc = MIRROR_FAIL(
                &c->s, -EAGAIN,
                "target: the in-sync replicas of partition %s-%d do not have all copied records yet",
                p->topic->name, p->index);
    }
    return rc;
}

// ---- the steps -------------------------------------------------------------------------------------------------------
static int move_groups(struct cutover *c)
{
    int rc = mirror_compare_groups(&c->now, true);
    if (!rc)
        rc = mirror_cutover_require(c, MIRROR_FOUND_PENDING);
    if (rc)
        return rc;
    mirror_cutover_tell(c);
    return mirror_cutover_commit(c);
}

// Reads the log ends for is_cut_exact. A high watermark that has not moved may hide copies that are not committed yet, so the leader is
// then asked for its log end. If it does not respond, the end is -1, and the cut stays provisional.
static int read_log_ends(struct cutover *c)
{
    int rc = mirror_compare_offsets(&c->now, TARGET_END);
    for (struct compared_part *p = c->now.parts; p < c->now.parts + c->now.parts_n && !rc; p++)
        if (needs_cut(p->topic) && p->leader >= 0 && p->log_end == p->copied_end &&
            !SL_CANARY(MIRROR_CUT_UNCOMMITTED))
            p->log_end = wait_for_leader(c, p);
    return rc;
}

static int promote_by_force(struct cutover *c)
{
    int rc = leave_gaps(c);
    if (!rc)
        rc = move_groups(c);
    if (!rc)
        rc = open_topics(c);
    if (!rc && !c->how->gap)
        rc = read_log_ends(c);
    return rc ? rc : write_cuts(c, true);
}

// Steps 1 to 3. The groups take time, so the source is checked again just before the topics are opened.
static int hand_over(struct cutover *c)
{
    int rc = check_source(c);
    if (!rc)
        rc = mirror_compare_offsets(&c->now, SOURCE_START);
    if (!rc)
        rc = move_groups(c);
    if (!rc)
        rc = prepare_topics(c);
    if (!rc && !SL_CANARY(MIRROR_NO_RECHECK))
        rc = mirror_cutover_compare(c);
    if (!rc)
        rc = check_source(c);
    return rc ? rc : open_topics(c);
}

// Step 5. Success rests on a comparison that was made after the topics were opened.
static int verify(struct cutover *c)
{
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n; t++)
        if (t->state == TOPIC_COPYING)
            return MIRROR_FAIL(&c->s, -EBUSY, "topic %s is not promoted yet", t->name);
    int rc = move_groups(c);
    if (!rc)
        rc = mirror_cutover_require(c, MIRROR_FOUND_LATE);
    if (!rc && c->written)
        return MIRROR_FAIL(
            &c->s, -ESTALE,
            "topic %s is promoted and complete, but the source was written to meanwhile: move its producers",
            c->written);
    return rc;
}

// One attempt without `force`. It skips the steps that an earlier attempt or command has completed.
static int promote(struct cutover *c)
{
    bool copying = false, unfinished = false;
    for (const struct compared_topic *t = c->now.topics; t < c->now.topics + c->now.topics_n; t++) {
        copying |= t->state == TOPIC_COPYING;
        unfinished |= needs_cut(t);
    }
    if (!unfinished)
        return verify(c);
    int rc = copying ? hand_over(c) : 0;
    if (!rc)
        rc = settle_cuts(c);
    if (!rc)
        rc = write_cuts(c, true);
    if (rc || SL_CANARY(MIRROR_NO_RECHECK))
        return rc;
    rc = mirror_cutover_compare(c);
    return rc ? rc : verify(c);
}

int mirror_promote(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                   char *err, size_t cap)
{
    struct cutover c = {.how = how};
    return mirror_cutover_run(&c, r, cfg, how->force ? promote_by_force : promote,
                              (uint64_t)how->wait_ms + (how->force ? 0 : how->quiet_ms), err, cap);
}
