// This file drives `sluice mirror fetch-late` and `failback`. Both copy the records that promoted topics have gained in one cluster (the
// origin) to the other. The logs agree up to the *cut*, and saved *spans* say which later records were copied (transfer_private.h). An
// attempt reads everything afresh:
// 1. Choose the promoted partitions, and load their spans.
// 2. Check that both logs still reach the saved offsets, and, once per command, that they agree just below the cut.
// 3. Look for the batches that an interrupted command has left pending, check compacted topics for conflicting keys, and resend the
//    pending batches that were not found.
// 4. Copy the records (transfer_batches.c).
// 5. Require that nothing is left, and that the origin has been quiet. A failback then commits the groups' offsets at the source.
//
// Transient errors, and an origin that is still written to, cause another attempt until the time to wait is over. A topic that was
// truncated or recreated ends the command with -EINVAL, and conflicts that the operator has not resolved with -ECANCELED. What was copied
// stays, and the next command continues after it.
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/parts.h"
#include "tools/mirror/batches.h"
#include "tools/mirror/compare_private.h"
#include "tools/mirror/transfer_private.h"

enum { PAUSE_MS = 200, COMPARED_OFFSETS = 16, COMPARED_BYTES = 64 << 10 };
#define NO_CUT "so the cut does not apply: leave it out, and use `sluice copy`"

void mirror_transfer_warn(struct transfer *x, const char *fmt, ...)
{
    char text[MIRROR_ERROR_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (x->how->note)
        x->how->note(x->how->arg, true, text);
}

// ---- partitions ------------------------------------------------------------------------------------------------------
// Finds a topic's entry in the result, or adds it.
static struct mirror_copied *result_of(struct transfer *x, const char *topic)
{
    struct mirror_copied **at = &x->copied;
    while (*at && strcmp((*at)->topic, topic) != 0)
        at = &(*at)->next;
    if (!*at) {
        *at = must_array(x->results, 1, sizeof(**at));
        (*at)->topic = arena_text(x->results, "%s", topic);
    }
    return *at;
}

// Adds a pair for each partition of the origin's topic. If the destination has fewer partitions, it creates the missing ones.
static int add_pairs(struct transfer *x, const struct catalog_topic *t,
                     const struct mirror_promotion *promotion)
{
    const int32_t counts[] = {
        [MIRROR_FETCHED] = t->source->partitions_n, [MIRROR_RETURNED] = t->target->partitions_n};
    enum mirror_direction to = mirror_opposite(x->direction);
    int32_t n = counts[x->direction];
    const struct pair common = {.topic = t->name,
                                .id = promotion->id,
                                .compacted = mirror_is_compacted(&t->source_settings) ||
                                             mirror_is_compacted(&t->target_settings),
                                .watched_to = -1,
                                .copied = result_of(x, t->name)};
    if (counts[to] < n) {
        int rc = mirror_of_origin(x, to, mirror_add_partitions(mirror_origin(x, to), t->name, n));
        if (rc)
            return rc;
        mirror_transfer_warn(x, "topic %s now has %d partitions at the %s too", t->name, n,
                             mirror_origin_name(to));
    }
    for (int32_t i = 0; i < n; i++) {
        struct pair *p = &x->pairs[x->pairs_n++];
        *p = common;
        p->index = i;
        if (!mirror_spans_load(&x->s, promotion, i, &x->arena, p->spans))
            return MIRROR_FAIL(
                &x->s, -EINVAL,
                "the records of partition %s-%d in " MIRROR_STATE_TOPIC " are damaged, " NO_CUT, t->name, i);
    }
    return 0;
}

// Adds a topic's partitions if it is promoted. Other topics are left out with a warning. It fails if the cut no longer applies.
static int choose(struct transfer *x, const struct catalog *all, const struct catalog_topic *t)
{
    struct session *s = &x->s;
    struct mirror_promotion promotion;
    struct mirror_pin pin;
    if (t->source && t->source->error_code)
        return mirror_of_source(
            s, mirror_refused(s->source, "describing topic", t->name, t->source->error_code, KP_STR_NULL));
    if (t->target && t->target->error_code)
        return mirror_of_target(
            s, mirror_refused(s->target, "describing topic", t->name, t->target->error_code, KP_STR_NULL));
    if (!(x->direction == MIRROR_FETCHED ? t->source : t->target))
        return 0;
    bool promoted = mirror_promotion_of(s, all, t, &x->arena, &promotion);
    if (!promoted || !t->target) {
        if (!x->surveyed)
            mirror_transfer_warn(x, "topic %s is left out, with its groups' offsets, because it %s", t->name,
                                 promoted    ? "was deleted on the target"
                                 : t->source ? "is not promoted"
                                             : "is only on the target: use `sluice copy`");
        return 0;
    }
    if (promotion.deleted)
        return MIRROR_FAIL(s, -EINVAL, "topic %s was created again on the target, " NO_CUT, t->name);
    if (!t->source || (mirror_pin_of(s, &promotion.id, &x->arena, &pin) &&
                       mirror_pin_broken(&pin, &all->source, t->source, &x->arena)))
        return MIRROR_FAIL(s, -EINVAL, "the source does not have the topic %s that was mirrored, " NO_CUT,
                           t->name);
    if (!promotion.cut.promoted)
        return MIRROR_FAIL(s, -EINVAL, "the cut of topic %s is not final: repeat `sluice mirror promote`",
                           t->name);
    return add_pairs(x, t, &promotion);
}

// Fails if one of the command's patterns matches no chosen topic.
static int check_patterns(struct transfer *x)
{
    const char *list = x->how->topics ? x->how->topics : "*", *begin, *end;
    while (mirror_list_next(&list, &begin, &end)) {
        const char *pattern = arena_text(&x->arena, "%.*s", (int)(end - begin), begin);
        uint32_t i = 0;
        while (i < x->pairs_n && !mirror_list_has(pattern, x->pairs[i].topic))
            i++;
        if (i == x->pairs_n)
            return MIRROR_FAIL(&x->s, -EINVAL, "no promoted topic of mirror %s matches %s", x->s.cfg.name,
                               pattern);
    }
    return 0;
}

static int choose_all(struct transfer *x)
{
    struct catalog all;
    size_t most = 0;
    int rc = mirror_catalog_read(&x->s, true, &x->arena, &all);
    if (rc)
        return rc;
    rc = mirror_of_target(&x->s, mirror_state_load(&x->s.state));
    if (rc)
        return rc == -ENOENT ? MIRROR_FAIL(&x->s, -EINVAL, "the target has never had a mirror") : rc;
    mirror_state_guard(&x->s.state, arena_text(&x->arena, "transfer/%s", x->s.cfg.name), &x->guard);
    for (uint32_t i = 0; i < all.topics_n; i++) {
        const mirror_topic_metadata *t =
            x->direction == MIRROR_FETCHED ? all.topics[i].source : all.topics[i].target;
        most += t ? (size_t)t->partitions_n : 0;
    }
    x->pairs = must_array(&x->arena, most, sizeof(*x->pairs));
    for (uint32_t i = 0; i < all.topics_n && !rc; i++)
        if (!x->how->topics || mirror_list_has(x->how->topics, all.topics[i].name))
            rc = choose(x, &all, &all.topics[i]);
    return rc ? rc : check_patterns(x);
}

// ---- their logs ------------------------------------------------------------------------------------------------------
static int list_offsets(struct transfer *x, enum mirror_direction d, int64_t time, bool committed,
                        struct client_part **out)
{
    struct client_part *v = *out = must_array(&x->arena, x->pairs_n, sizeof(*v));
    for (uint32_t i = 0; i < x->pairs_n; i++)
        v[i] = (struct client_part){.topic = x->pairs[i].topic, .partition = x->pairs[i].index, .time = time};
    int rc = client_list_offsets(mirror_origin(x, d), v, x->pairs_n, committed);
    for (uint32_t i = 0; i < x->pairs_n && !rc; i++)
        if (v[i].error)
            rc = mirror_refused(mirror_origin(x, d), "reading the offsets of topic", v[i].topic, v[i].error,
                                KP_STR_NULL);
    return mirror_of_origin(x, d, rc);
}

// Reads the offsets and leaders of the cluster that direction `d` reads. Fails if a log ends before what was copied from it or to it.
static int read_logs(struct transfer *x, enum mirror_direction d)
{
    struct client_part *starts, *stable, *ends;
    int rc = list_offsets(x, d, CLIENT_EARLIEST, false, &starts);
    if (!rc)
        rc = list_offsets(x, d, CLIENT_LATEST, true, &stable);
    if (!rc)
        rc = list_offsets(x, d, CLIENT_LATEST, false, &ends);
    for (uint32_t i = 0; i < x->pairs_n && !rc; i++) {
        struct pair *p = &x->pairs[i];
        struct mirror_spans written = p->spans[mirror_opposite(d)];
        written.n -= mirror_spans_pending(&written) != NULL;
        int64_t known = SL_MAX(mirror_spans_position(&p->spans[d]), mirror_spans_end(&written));
        p->log[d].start = starts[i].offset;
        p->log[d].stable = stable[i].offset;
        p->log[d].end = ends[i].offset;
        p->log[d].leader = ends[i].leader;
        if (ends[i].offset < known)
            rc = MIRROR_FAIL(&x->s, -EINVAL,
                             "the %s has truncated partition %s-%d from offset %" PRId64 " to %" PRId64
                             ", " NO_CUT,
                             mirror_origin_name(d), p->topic, p->index, known, ends[i].offset);
    }
    return rc;
}

// The comparison of the records just below each cut.
struct tails {
    struct reader reader;
    const struct pair *pairs;
    uint64_t (*hashes)[COMPARED_OFFSETS]; // by pair, and by offset modulo COMPARED_OFFSETS; 0: no record seen
    const struct pair *differs;           // a partition whose logs differ; NULL: none
};

static bool compare_record(void *arg, const struct reader_record *r)
{
    struct tails *t = arg;
    ptrdiff_t i = r->part - t->reader.parts;
    // A made-up batch header makes the hash use the record's absolute timestamp.
    const struct batch_info stamped = {.attributes = BATCH_ATTR_LOG_APPEND_TIME,
                                       .max_timestamp = r->timestamp};
    uint64_t *seen = &t->hashes[i][r->offset % COMPARED_OFFSETS], hash = mirror_record_hash(&stamped, &r->r);
    if (*seen && *seen != hash)
        t->differs = &t->pairs[i];
    *seen = hash;
    return true;
}

// Fails if the two logs differ just below a cut. A source that comes back after a forced promotion may have lost its end, and given those
// offsets to other records.
static int compare_tails(struct transfer *x)
{
    struct tails t = {.pairs = x->pairs, .hashes = must_array(&x->arena, x->pairs_n, sizeof(*t.hashes))};
    struct reader_part *parts = must_array(&x->arena, x->pairs_n, sizeof(*parts));
    int rc = 0;
    for (enum mirror_direction d = MIRROR_FETCHED; d < MIRROR_DIRECTIONS && !rc; d++) {
        for (uint32_t i = 0; i < x->pairs_n; i++) {
            const struct pair *p = &x->pairs[i];
            parts[i] = (struct reader_part){.topic = p->topic,
                                            .partition = p->index,
                                            .at = SL_MAX(p->spans[d].cut - COMPARED_OFFSETS, p->log[d].start),
                                            .until = p->spans[d].cut};
        }
        t.reader = (struct reader){.client = mirror_origin(x, d),
                                   .parts = parts,
                                   .parts_n = x->pairs_n,
                                   .part_bytes = COMPARED_BYTES,
                                   .checks_offsets = true,
                                   .take = compare_record,
                                   .arg = &t};
        rc = mirror_of_origin(x, d, reader_run(&t.reader));
    }
    if (!rc && t.differs)
        rc = MIRROR_FAIL(&x->s, -EINVAL,
                         "the source has other records in partition %s-%d than were mirrored, " NO_CUT,
                         t.differs->topic, t.differs->index);
    return rc;
}

// ---- keys ------------------------------------------------------------------------------------------------------------
// Resends a batch that the opposite command has left pending, but only if no key conflicts: this command's --conflicts option does not
// apply to that direction.
static int resend_opposite(struct transfer *x, struct pair *p)
{
    enum mirror_direction d = mirror_opposite(x->direction);
    struct conflicts found = {0};
    int rc = mirror_keys_judge(x, p, d, &found);
    if (!rc && conflicts_count(&found))
        return MIRROR_FAIL(
            &x->s, -EINVAL,
            "an interrupted command has left conflicting keys in topic %s: first repeat `sluice mirror %s`",
            p->topic, d == MIRROR_FETCHED ? "fetch-late" : "failback");
    return rc ? rc : mirror_transfer_resend(x, p, d);
}

// Checks all partitions for conflicting keys before the copy begins, and asks the caller to confirm the conflicts.
static int judge_keys(struct transfer *x)
{
    struct conflicts found = {0};
    int rc = 0;
    for (uint32_t i = 0; i < x->pairs_n && !rc; i++)
        rc = mirror_keys_judge(x, &x->pairs[i], x->direction, &found);
    if (rc || !conflicts_count(&found))
        return rc;
    // The target may never have had these keys, and tombstones for them would remove their only copy.
    if (x->how->conflicts == CONFLICTS_SOURCE && found.of[CONFLICT_PERHAPS_NEW].count)
        return MIRROR_FAIL(&x->s, -ECANCELED,
                           "--conflicts source would delete %" PRIu64
                           " keys that may be new in the original cluster: "
                           "first run `sluice mirror fetch-late`, or choose --conflicts add",
                           found.of[CONFLICT_PERHAPS_NEW].count);
    bool confirmed = !x->how->confirm || x->how->confirm(x->how->arg, &found);
    if (confirmed && x->how->conflicts != CONFLICTS_REFUSE)
        return 0;
    return MIRROR_FAIL(&x->s, -ECANCELED, "%" PRIu64 " keys conflict", conflicts_count(&found));
}

// ---- attempts --------------------------------------------------------------------------------------------------------
// Steps 1 to 3.
static int prepare(struct transfer *x)
{
    int rc = choose_all(x);
    for (enum mirror_direction d = MIRROR_FETCHED; d < MIRROR_DIRECTIONS && !rc; d++)
        rc = read_logs(x, d);
    if (!rc && !x->surveyed)
        rc = compare_tails(x);
    x->surveyed |= !rc;
    // The opposite direction's pending batches are searched for too, or their records would be taken for new ones.
    for (uint32_t i = 0; i < x->pairs_n && !rc; i++)
        for (enum mirror_direction d = MIRROR_FETCHED; d < MIRROR_DIRECTIONS && !rc; d++)
            if (mirror_spans_pending(&x->pairs[i].spans[d]))
                rc = mirror_transfer_search(x, &x->pairs[i], d);
    for (uint32_t i = 0; i < x->pairs_n && !rc; i++)
        if (mirror_spans_pending(&x->pairs[i].spans[mirror_opposite(x->direction)]))
            rc = resend_opposite(x, &x->pairs[i]);
    if (!rc && x->advanced)
        rc = read_logs(x, x->direction);
    if (!rc)
        rc = judge_keys(x);
    for (uint32_t i = 0; i < x->pairs_n && !rc; i++) {
        if (!mirror_spans_pending(&x->pairs[i].spans[x->direction]))
            continue;
        rc = mirror_transfer_resend(x, &x->pairs[i], x->direction);
        rc = rc ? rc : mirror_keys_watch(x, &x->pairs[i], false);
    }
    return rc;
}

// Returns -EBUSY if the origin has records that are not copied: new ones, or those of an open transaction.
static int check_complete(struct transfer *x)
{
    enum mirror_direction d = x->direction;
    int rc = read_logs(x, d);
    for (uint32_t i = 0; i < x->pairs_n && !rc; i++) {
        const struct pair *p = &x->pairs[i];
        int64_t position = mirror_spans_position(&p->spans[d]);
        if (position < p->log[d].stable)
            rc = MIRROR_FAIL(&x->s, -EBUSY, "topic %s is still written to at the %s: stop its producers",
                             p->topic, mirror_origin_name(d));
        else if (position < p->log[d].end)
            rc = MIRROR_FAIL(&x->s, -EBUSY,
                             "partition %s-%d has an open transaction at the %s, from offset %" PRId64,
                             p->topic, p->index, mirror_origin_name(d), position);
    }
    return rc;
}

static int attempt(struct transfer *x)
{
    x->pairs_n = 0;
    int rc = prepare(x);
    uint64_t prepared_ns = reactor_now(x->s.r);
    if (!rc)
        rc = mirror_transfer_records(x);
    for (uint32_t i = 0; i < x->pairs_n; i++)
        mirror_keys_free(x, &x->pairs[i]);
    if (x->advanced || !x->quiet_ns)
        x->quiet_ns = prepared_ns;
    if (!rc)
        rc = check_complete(x);
    if (!rc && reactor_now(x->s.r) < x->quiet_ns + x->how->quiet_ms * MS)
        rc = MIRROR_FAIL(&x->s, -EBUSY, "the %s has not been without writes for %.10g s yet",
                         mirror_origin_name(x->direction), x->how->quiet_ms / 1000.0);
    if (rc || x->direction == MIRROR_FETCHED)
        return rc;
    rc = mirror_transfer_groups(x);
    return rc ? rc : check_complete(x);
}

// Repeats the attempt. The first copy may take hours, so the time to wait begins after the first attempt, and again when a failure
// interrupts a copy that advances. -ERANGE, for records that the origin has deleted meanwhile, is retried too.
static int repeat(struct transfer *x)
{
    char noted[MIRROR_ERROR_MAX] = "";
    for (uint64_t deadline = 0;; fiber_sleep(PAUSE_MS * MS)) {
        uint64_t began = reactor_now(x->s.r);
        arena_reset(&x->arena);
        x->advanced = false;
        int rc = attempt(x);
        if (!deadline || (x->advanced && rc != -EBUSY))
            deadline = reactor_now(x->s.r) + ((uint64_t)x->how->wait_ms + x->how->quiet_ms) * MS;
        if (!(mirror_error_is_transient(rc) || rc == -ERANGE) || began >= deadline)
            return rc;
        if (x->how->note && strcmp(noted, x->s.error) != 0)
            x->how->note(x->how->arg, false, x->s.error);
        memcpy(noted, x->s.error, sizeof(noted));
    }
}

int mirror_transfer(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                    enum mirror_direction direction, struct arena *a, struct mirror_copied **out, char *err,
                    size_t cap)
{
    struct transfer x = {.how = how, .direction = direction, .results = a};
    arena_init(&x.arena, 0);
    int rc = mirror_session_open(&x.s, r, cfg);
    if (!rc)
        rc = repeat(&x);
    arena_free(&x.arena);
    *out = x.copied;
    return mirror_session_close(&x.s, rc, err, cap);
}
