// This file is the copier's fiber that keeps the leaders of both clusters current, and *locates* partitions: it finds where copying
// continues, which is at the target's high watermark. Each round:
// 1. reads both clusters' metadata, and resets the partitions whose leader or epoch has changed;
// 2. reads the target's log start and end for the partitions that are due, one leader at a time;
// 3. searches backwards from the end, past *fillers* (markers for unused offsets), for the last record, and notes its hash;
// 4. hands each partition to a lane (lane.c), which fetches the source from that record on, for follow.c to compare.
//
// A partition without a leader, or whose request fails, is located again after a pause. A source topic that is gone or was recreated
// becomes the topic's problem in the status. A *probe* is a partition's entry in a request; a reset of the partition invalidates it.
#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/point.h"
#include "engine/client/parts.h"
#include "tools/mirror/copier_private.h"
#include "proto/gen/keys.h"

enum { STEP_GROWTH = 8, TOPICS_AGAIN_MS = 1000 };

// ---- leaders ---------------------------------------------------------------------------------------------------------
// Reads one cluster's metadata. Its brokers take turns, because a broker that is cut off from its controller goes on naming the old
// leaders.
static int ask_leaders(struct mirror *m, enum mirror_side side, const struct mirror_names *names,
                       struct arena *a, struct kp_metadata_response *out)
{
    struct cluster *k = &m->cluster[side];
    struct client_to to = {.route = CLIENT_NODE, .node = k->asked, .no_retry = true};
    int rc = k->asked < 0 ? -ENOENT : mirror_metadata(k->control, to, names, out, a);
    if (rc)
        rc = mirror_metadata(k->control, (struct client_to){.no_retry = true}, names, out, a);
    k->up = !rc;
    k->asked = rc ? -1 : out->brokers[k->turn++ % (uint32_t)out->brokers_n].node_id;
    if (!rc)
        client_nodes_take(k->data, out);
    for (size_t i = 0; !rc && side == SIDE_SOURCE && i < SL_ARRAY_LEN(m->fetchers); i++)
        client_nodes_take(m->fetchers[i], out);
    return side == SIDE_SOURCE ? mirror_of_source(&m->s, rc) : mirror_of_target(&m->s, rc);
}

// Takes one cluster's leaders from `t`, which is NULL if that cluster has no such topic. A new leader or epoch resets a running
// partition, because it may come with a shorter log, on either side. A running partition ignores an older epoch, as stale metadata.
static void take_leaders(struct mirror *m, struct topic *topic, enum mirror_side side,
                         const mirror_topic_metadata *t)
{
    for (int32_t i = 0; i < topic->parts_n; i++) {
        struct part *p = topic->parts[i];
        bool there = t && !t->error_code && i < t->partitions_n;
        int32_t node = there ? t->partitions[i].leader_id : -1,
                epoch = there ? t->partitions[i].leader_epoch : -1;
        bool running = p->step != PART_LOCATING;
        if (running && there && epoch < p->leader[side].epoch)
            continue;
        if (running && (node != p->leader[side].node || epoch != p->leader[side].epoch) &&
            !(side == SIDE_TARGET && SL_CANARY(MIRROR_TRUSTS_CONFLICT)))
            mirror_part_reset(m, p);
        p->leader[side].node = node;
        p->leader[side].epoch = epoch;
    }
}

// Checks that the source still has the topic that was copied, and takes the leaders of both clusters.
static void take_topic(struct mirror *m, struct topic *t, const struct kp_metadata_response metadata[SIDES],
                       struct arena *a)
{
    const mirror_topic_metadata *source = mirror_find_topic(&metadata[SIDE_SOURCE], t->name);
    const mirror_topic_metadata *target = mirror_find_topic(&metadata[SIDE_TARGET], t->name);
    const char *broken = mirror_pin_broken(&t->pin, &metadata[SIDE_SOURCE], source, a);
    if (broken)
        mirror_trouble_set(&t->of_source, MIRROR_RECREATED, broken);
    else if (!source || (!source->error_code && source->partitions_n < t->parts_n))
        mirror_trouble_set(
            &t->of_source, MIRROR_SOURCE_GONE,
            source ? "the source has fewer partitions than the copy"
                   : "the source has no such topic any more: keep the copy with `sluice mirror promote "
                     "--force`, or delete it");
    else
        mirror_trouble_set(&t->of_source, source->error_code ? MIRROR_FAILING : MIRROR_OK,
                           arena_text(a, "source: %s", kerr_name(source->error_code)));
    if (source && !broken && !source->error_code)
        t->id[SIDE_SOURCE] = source->topic_id;
    if (target && !sl_uuid_eq(&target->topic_id, &t->id[SIDE_TARGET]))
        target = NULL;
    if (!target || (source && !broken && source->partitions_n > t->parts_n))
        mirror_wake(m, &m->topics_alarm, TOPICS_AGAIN_MS);
    take_leaders(m, t, SIDE_SOURCE, broken ? NULL : source);
    take_leaders(m, t, SIDE_TARGET, target);
}

static int refresh(struct mirror *m, struct arena *a)
{
    struct kp_metadata_response metadata[SIDES];
    uint32_t n = HASH_COUNT(m->topics);
    struct mirror_names names = {.v = must_array(a, n, sizeof(*names.v))};
    struct topic **asked = must_array(a, n, sizeof(struct topic *));
    for (struct topic *t = m->topics; t; t = t->hh.next) {
        asked[names.n] = t;
        names.v[names.n] = t->name;
        names.n += t->active;
    }
    int rc = ask_leaders(m, SIDE_TARGET, &names, a, &metadata[SIDE_TARGET]);
    const char *failure = rc ? arena_text(a, "%s", m->s.error) : NULL;
    rc = ask_leaders(m, SIDE_SOURCE, &names, a, &metadata[SIDE_SOURCE]);
    if (rc || failure)
        return rc ? rc : MIRROR_FAIL(&m->s, -EAGAIN, "%s", failure);
    for (uint32_t i = 0; i < names.n; i++)
        if (asked[i]->active)
            take_topic(m, asked[i], metadata, a);
    return 0;
}

// ---- the last record -------------------------------------------------------------------------------------------------
// The search reads the offsets from `from` to `until`. If they have only fillers, it goes on with a wider range before them.
struct search {
    int64_t start, end;  // the target's log start and high watermark
    int64_t from, until; // the current range; `until` is exclusive
    int64_t width;       // of the range, in offsets; it grows by the factor STEP_GROWTH
};

static void widen(struct search *s, struct probe *probe)
{
    s->until = s->from;
    s->width = s->width > MIRROR_OFFSET_MAX / STEP_GROWTH ? MIRROR_OFFSET_MAX
                                                          : SL_MAX(s->width * STEP_GROWTH, INT64_C(1));
    s->from = probe->offset = SL_MAX(s->until - s->width, s->start);
}

// Ends a search: the source is fetched from the copy's last record on, or from the copy's log start if it has no record.
static void found(struct mirror *m, struct part *p, const struct search *s)
{
    if (s->end < p->copied_end) // the target has lost records, so the samples say nothing about it
        p->samples_n = 0;
    mirror_part_copied(p, s->end);
    p->target_start = s->start;
    p->sent_end = s->end;
    p->next = p->tail.offset >= 0 ? p->tail.offset : s->start;
    if (!mirror_compares())
        p->next = s->end;
    mirror_lane_join(m, p);
}

// Sets the partition's `tail` to the response's last record between the log start and the range's end, and advances the probe. Returns 0
// or -errno.
static int scan(struct mirror *m, struct probe *probe, const struct search *s,
                struct kp_fetch_response_partition_data *response, struct arena *a)
{
    struct mirror_walk w = {.response = response, .scratch = &m->scratch, .arena = a}, last = {0};
    struct record_iter it;
    struct record r;
    int rc;
    while ((rc = mirror_walk_next(&w)) == 1 && w.info.base_offset < s->until) {
        probe->offset = SL_MAX(probe->offset, batch_info_last_offset(&w.info) + 1);
        if (mirror_walk_visible(&w))
            last = w;
    }
    if (rc == 1)
        probe->offset = SL_MAX(probe->offset, s->until);
    if (rc < 0 || !last.batch)
        return SL_MIN(rc, 0);
    rc = mirror_walk_records(&last, &it);
    while (rc >= 0 && (rc = record_iter_next(&it, &r)) == 1)
        if (last.info.base_offset + r.offset_delta >= s->start)
            probe->part->tail = (struct tail){.offset = last.info.base_offset + r.offset_delta,
                                              .hash = mirror_record_hash(&last.info, &r)};
    return rc;
}

// Returns whether the search has advanced, or ended.
static bool take_tail(struct mirror *m, struct probe *probe, struct search *s,
                      struct kp_fetch_response_partition_data *response, struct arena *a)
{
    struct part *p = probe->part;
    int64_t before = probe->offset;
    if (response->error_code || response->high_watermark < s->end) {
        mirror_part_refused(
            m, p, "reading the target's last record",
            (int16_t)(response->error_code ? response->error_code : KERR_OFFSET_NOT_AVAILABLE), KP_STR_NULL);
    } else if (scan(m, probe, s, response, a)) {
        mirror_part_fail(m, p, "the target's last batch cannot be read");
    } else if (probe->offset < s->until) {
        return probe->offset > before;
    } else if (p->tail.offset >= 0 || s->from == s->start) {
        found(m, p, s);
    } else {
        widen(s, probe);
    }
    return true;
}

// Whether the probe's partition is still being located, in the same attempt.
static bool is_open(const struct probe *probe)
{
    return mirror_probe_valid(probe) && probe->part->step == PART_LOCATING;
}

// Returns whether any search has advanced, or ended.
static bool take_tails(struct mirror *m, struct probes *probes, struct search *searches,
                       struct kp_fetch_response *resp, struct arena *a)
{
    bool advanced = false;
    for (int32_t t = 0; t < resp->responses_n; t++) {
        struct kp_fetch_response_fetchable_topic_response *topic = &resp->responses[t];
        for (int32_t i = 0; i < topic->partitions_n; i++) {
            struct probe *p = mirror_probes_find(probes, topic->topic, &topic->topic_id,
                                                 topic->partitions[i].partition_index);
            if (p && is_open(p))
                advanced |= take_tail(m, p, &searches[p - probes->v], &topic->partitions[i], a);
        }
    }
    return advanced;
}

// Sends one fetch for all open searches, and fails them if none advances. The fetch names topics by id, which confirms that the log end,
// which ListOffsets read by name, was not that of another topic with this name.
static void search_once(struct mirror *m, int32_t node, struct probes *probes, struct search *searches)
{
    struct client_to to = {.route = CLIENT_NODE, .node = node, .no_retry = true};
    struct kp_fetch_request req;
    struct kp_fetch_response resp;
    struct arena a;
    bool advanced = false;
    int rc = 0;
    arena_init(&a, 0);
    mirror_probes_fetch(probes, m->nearby_bytes, &a, &req);
    for (int tries = 0; !rc && !advanced && tries < MIRROR_LOOKUP_TRIES; tries++) {
        rc = mirror_of_target(&m->s, client_ask(m->s.target, to, KEY_FETCH, &req, &resp, &a));
        advanced = !rc && take_tails(m, probes, searches, &resp, &a);
        mirror_lookup_wait(&req);
    }
    if (!advanced)
        mirror_probes_fail(m, probes, rc ? m->s.error : "the target does not return its last record");
    arena_free(&a);
}

// Locates the partitions that one broker of the target leads.
static void locate_at(struct mirror *m, int32_t node, struct probes *probes, struct arena *a)
{
    struct probes starts = mirror_probes_copy(probes, a);
    struct search *searches = must_array(a, probes->n, sizeof(*searches));
    SL_POINT("mirror-locating");
    if (mirror_probes_list(m, node, &starts, CLIENT_EARLIEST, a) ||
        mirror_probes_list(m, node, probes, CLIENT_LATEST, a))
        mirror_probes_fail(m, probes, m->s.error);
    for (uint32_t i = 0; i < probes->n; i++) {
        struct probe *p = &probes->v[i];
        int16_t error = (int16_t)(p->error ? p->error : starts.v[i].error);
        if (error && is_open(p))
            mirror_part_refused(m, p->part, "reading the target's offsets", error, KP_STR_NULL);
        if (!is_open(p))
            continue;
        searches[i] = (struct search){
            .start = SL_MIN(starts.v[i].offset, p->offset), .end = p->offset, .from = p->offset};
        widen(&searches[i], p);
        p->part->tail = (struct tail){.offset = -1};
    }
    while (probes->n) {
        uint32_t open = 0;
        for (uint32_t i = 0; i < probes->n; i++) {
            searches[open] = searches[i];
            probes->v[open] = probes->v[i];
            open += is_open(&probes->v[open]);
        }
        probes->n = open;
        if (open)
            search_once(m, node, probes, searches);
    }
}

// ---- rounds ----------------------------------------------------------------------------------------------------------
// Returns the partitions that are to be located now, and sets the alarm for those that are due later. A halted partition is tried again
// only if it has diverged, since a deposed leader can cause that.
static struct probes collect_due(struct mirror *m, struct arena *a)
{
    uint64_t now = reactor_now(m->s.r);
    size_t all = 0;
    for (struct topic *t = m->topics; t; t = t->hh.next)
        all += (size_t)t->parts_n;
    struct probes due = {.side = SIDE_TARGET, .v = must_array(a, all, sizeof(*due.v))};
    for (struct topic *t = m->topics; t; t = t->hh.next) {
        for (int32_t i = 0; t->active && i < t->parts_n; i++) {
            struct part *p = t->parts[i];
            if (p->step != PART_LOCATING || p->skip_unsaved ||
                (p->halt.problem && p->halt.problem != MIRROR_DIVERGED))
                continue;
            if (p->retry_ns <= now)
                due.v[due.n++] = (struct probe){.part = p, .attempt = p->attempt};
            else
                mirror_wake(m, &m->positions_alarm, (p->retry_ns - now) / MS + 1);
        }
    }
    return due;
}

// One round. The due partitions are collected first, so that each is located with metadata that is newer than its failure.
static int locate(struct mirror *m, struct arena *a)
{
    struct probes due = collect_due(m, a), some = mirror_probes_copy(&due, a);
    int rc = refresh(m, a);
    if (rc) {
        mirror_probes_fail(m, &due, m->s.error);
        return rc;
    }
    for (uint32_t i = 0; i < due.n; i++) {
        struct part *p = due.v[i].part;
        if (is_open(&due.v[i]) && (p->leader[SIDE_SOURCE].node < 0 || p->leader[SIDE_TARGET].node < 0))
            mirror_part_fail(m, p, "it has no leader at the %s",
                             p->leader[SIDE_SOURCE].node < 0 ? "source" : "target");
    }
    for (uint32_t i = 0; i < due.n; i++) {
        int32_t node = due.v[i].part->leader[SIDE_TARGET].node;
        if (!is_open(&due.v[i]))
            continue;
        some.n = 0;
        for (uint32_t k = i; k < due.n; k++)
            if (is_open(&due.v[k]) && due.v[k].part->leader[SIDE_TARGET].node == node)
                some.v[some.n++] = due.v[k];
        locate_at(m, node, &some, a);
    }
    return 0;
}

void mirror_positions_fiber(void *arg)
{
    struct mirror *m = arg;
    mirror_repeat(m, &m->positions_alarm, m->s.cfg.report_ms, locate, &m->of_positions);
}
