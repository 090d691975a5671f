// ListOffsets, OffsetForLeaderEpoch and descriptions of partitions. Only followers get offsets above the durable end (S6).
#include "engine/shard/shard_private.h"

#include "engine/base/must.h"

#include <errno.h>
#include <stdlib.h>

enum {
    TS_LATEST = -1,
    TS_EARLIEST = -2,
    TS_MAX_TIMESTAMP = -3,
    TS_EARLIEST_LOCAL = -4,
    TS_LATEST_TIERED = -5,
    TS_EARLIEST_PENDING_UPLOAD = -6,
};

// ---- the partitions of a request, a few at a time ---------------------------------------------------------------------------
enum { SEARCHERS_MAX = 8, LANE_SHARE = 4 };

struct search {
    struct shard *s;
    uint32_t n;                                // partitions
    void (*one)(struct search *x, uint32_t i); // fiber
    void (*done)(struct search *x);            // may free it
    uint32_t next, working;
    struct searcher {
        struct files_job job;
        struct search *of;
    } searchers[SEARCHERS_MAX];
};

static void search_job(struct files_job *job)
{
    struct search *x = SL_CONTAINER_OF(job, struct searcher, job)->of;
    struct shard *s = x->s;
    while (x->next < x->n)
        x->one(x, x->next++);
    if (!--x->working)
        x->done(x);
    shard_fiber_ends(s);
}

// One request takes only a share of the lane, so that short ones pass a long one.
static void search_begin(struct search *x)
{
    uint32_t share = files_workers(&x->s->env.files, SEARCHERS_MAX * LANE_SHARE) / LANE_SHARE;
    x->working = SL_MAX(SL_MIN(x->n, share), 1u);
    x->s->fibers += x->working;
    for (struct searcher *y = x->searchers; y < x->searchers + x->working; y++) {
        y->of = x;
        files_submit(&x->s->env, FILES_READS, &y->job, search_job);
    }
}

// ---- offsets ------------------------------------------------------------------------------------------------------------------
// What the remote store has for one part.
struct remote_offset {
    struct tier_lookup *lookup; // while it is under way
    int rc;                     // of tier_lookup_end; -ENOENT also where nothing was asked
    struct tier_found found;
};

struct offsets_run {
    struct search search;
    struct shard *s;
    struct shard_offsets *q;
    bool again; // records left the disk between the two searches
    struct remote_offset remote[];
};

// A follower may have more than this disk. Given less, it would truncate records that it has acknowledged.
static int64_t end_for_followers(const struct log_ends *e)
{
    return SL_CANARY(FOLLOWER_GETS_DURABLE_END) ? e->durable_end : e->appended_end;
}

static int64_t offsets_limit(const struct shard_offsets *q, const struct log_ends *e)
{
    if (q->who.follower)
        return end_for_followers(e);
    if (q->who.any_replica)
        return SL_MAX(e->durable_end, e->high_watermark);
    return q->read_committed ? e->last_stable : e->high_watermark;
}

// A new leader's high watermark may be below what the last one has told clients (KIP-207).
static bool end_unknown(const struct part *p, const struct shard_offsets *q, const struct log_ends *e)
{
    return p->replica && !q->who.follower && !q->who.any_replica &&
           e->high_watermark < p->replica->lead.epoch_start;
}

// The controller compares the replicas of a partition that has no leader (meta/control/log_survey.h).
static bool is_surveyed(const struct part *p, const struct shard_offsets *q)
{
    return p && p->replica && p->replica->role == REPLICA_RESTS && q->who.any_replica;
}

static int16_t check_offsets(const struct shard *s, const struct part *p, const struct shard_offset_part *o,
                             const struct shard_offsets *q)
{
    if (is_surveyed(p, q) && !part_truncates(p))
        return KERR_NONE;
    return shard_check_serves(s, p, o->current_leader_epoch, q->who.any_replica);
}

static void bounds_from(struct part *p, struct shard_offset_part *o, const struct shard_offsets *q,
                        int64_t from)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    o->bounds_n = log_segment_bounds(p->log, SL_MIN(from, offsets_limit(q, &e)), o->bounds, o->bounds_max);
}

// The log's end counts as a segment of this moment.
static bool bounds_at_once(struct part *p, struct shard_offset_part *o, const struct shard_offsets *q)
{
    if (o->timestamp >= 0 && o->timestamp < reactor_wall_ms(p->s->r))
        return false;
    bounds_from(p, o, q, o->timestamp == TS_EARLIEST ? 0 : INT64_MAX);
    return true;
}

static int16_t search_error(int rc)
{
    switch (rc) {
    case -E2BIG:
        return KERR_INVALID_RECORD;
    case -ETIMEDOUT:
        return KERR_REQUEST_TIMED_OUT;
    case -ECANCELED:
        return KERR_NOT_LEADER_OR_FOLLOWER;
    default:
        return KERR_KAFKA_STORAGE_ERROR;
    }
}

static void bounds_from_log(struct part *p, struct shard_offset_part *o, const struct shard_offsets *q)
{
    int64_t from = 0;
    int rc = log_segment_before(p->log, o->timestamp, &from);
    if (!rc)
        bounds_from(p, o, q, from);
    else if (rc != -ENOENT)
        o->error = search_error(rc);
}

// As Kafka: none at or above the end that the asker may see, none where the leader has not listed the store yet, and none once
// tiering is off. A follower may still need the tiered end until the remote records have expired.
static void tiered_offset(struct part *p, struct shard_offset_part *o, const struct shard_offsets *q,
                          const struct log_ends *e)
{
    struct tier_extent x = tier_get_extent(p->log);
    int64_t offset = x.end > 0 ? x.end - 1 : -1;
    if (o->timestamp == TS_EARLIEST_PENDING_UPLOAD)
        offset = x.listed && log_get_config(p->log)->tiered ? SL_MAX(x.end, e->log_start) : -1;
    if (offset < 0 || offset >= offsets_limit(q, e) ||
        !(log_get_config(p->log)->tiered || e->log_start < e->local_start))
        return;
    o->offset = offset;
    o->leader_epoch = epoch_cache_for_offset(log_epochs(p->log), offset);
}

// True when the answer needs no look into the log.
static bool offset_at_once(struct part *p, struct shard_offset_part *o, const struct shard_offsets *q)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    o->leader_epoch = -1;
    o->offset = -1;
    o->found_timestamp = -1;
    if (o->bounds)
        return bounds_at_once(p, o, q);
    switch (o->timestamp) {
    case TS_LATEST:
        if (end_unknown(p, q, &e))
            o->error = KERR_OFFSET_NOT_AVAILABLE;
        o->offset = offsets_limit(q, &e);
        o->leader_epoch =
            is_surveyed(p, q) ? epoch_cache_for_offset(log_epochs(p->log), o->offset - 1) : e.leader_epoch;
        return true;
    case TS_EARLIEST:
    case TS_EARLIEST_LOCAL:
        // One that fetches learns the start from the responses (engine/repl/log_starts.c). Without ClusterAction it has no id.
        if (q->who.follower && q->who.broker >= 0 && o->timestamp == TS_EARLIEST &&
            !SL_CANARY(LEADER_IGNORES_FULL_FOLLOWER)) {
            p->s->follower_is_full = true;
            upkeep_watch_space(p->s);
        }
        o->offset = o->timestamp == TS_EARLIEST ? e.log_start : e.local_start;
        o->leader_epoch = epoch_cache_for_offset(log_epochs(p->log), o->offset);
        return true;
    case TS_LATEST_TIERED:
    case TS_EARLIEST_PENDING_UPLOAD:
        tiered_offset(p, o, q, &e);
        return true;
    case TS_MAX_TIMESTAMP:
        return false;
    default:
        if (o->timestamp < 0)
            o->error = KERR_INVALID_REQUEST;
        return o->timestamp < 0;
    }
}

// A remote record comes before every local one, so it wins unless a local one is newer and the newest is asked for.
static int search_both(struct log *l, struct shard_offset_part *o, int64_t limit,
                       const struct remote_offset *remote)
{
    int rc = remote->rc;
    if (rc && rc != -ENOENT)
        return rc;
    if (o->timestamp == TS_MAX_TIMESTAMP)
        rc = log_offset_of_max_time(l, &o->offset, &o->found_timestamp, &o->leader_epoch);
    else if (rc)
        rc = log_offset_for_time(l, o->timestamp, limit, &o->offset, &o->found_timestamp, &o->leader_epoch);
    if (remote->rc || (rc && rc != -ENOENT) || (!rc && o->found_timestamp > remote->found.timestamp))
        return rc;
    o->offset = remote->found.offset;
    o->found_timestamp = remote->found.timestamp;
    o->leader_epoch = epoch_cache_for_offset(log_epochs(l), o->offset);
    return 0;
}

static void offset_from_log(struct offsets_run *run, struct part *p, struct shard_offset_part *o)
{
    const struct remote_offset *remote = &run->remote[o - run->q->parts];
    struct log_ends e, after;
    log_get_ends(p->log, &e);
    int64_t limit = offsets_limit(run->q, &e);
    int rc = search_both(p->log, o, limit, remote);
    log_get_ends(p->log, &after);
    if ((!rc || rc == -ENOENT) && after.local_start > SL_MAX(after.log_start, remote->found.searched)) {
        run->again = reactor_now(p->s->r) < run->q->remote_until;
        rc = run->again ? -ENOENT : -ETIMEDOUT;
    }
    if (rc == 0 && o->offset < limit)
        return;
    o->offset = -1;
    o->found_timestamp = -1;
    o->leader_epoch = -1;
    if (rc && rc != -ENOENT)
        o->error = search_error(rc);
    else if (end_unknown(p, run->q, &e))
        o->error = KERR_OFFSET_NOT_AVAILABLE;
}

static void offsets_begin(struct offsets_run *run);

static void offsets_search(struct search *x, uint32_t i)
{
    struct offsets_run *run = SL_CONTAINER_OF(x, struct offsets_run, search);
    struct shard_offset_part *o = &run->q->parts[i];
    struct part *p = shard_find_thawed(run->s, &o->topic_id, o->partition);
    if (!o->error)
        o->error = check_offsets(run->s, p, o, run->q);
    if (!p || o->error || offset_at_once(p, o, run->q))
        return;
    p->refs++;
    p->readers++;
    if (o->bounds)
        bounds_from_log(p, o, run->q);
    else
        offset_from_log(run, p, o);
    part_read_ends(p);
}

static void offsets_done(struct search *x)
{
    struct offsets_run *run = SL_CONTAINER_OF(x, struct offsets_run, search);
    if (run->again) {
        struct offsets_run *next = must_calloc(1, sizeof(*next) + run->q->n * sizeof(next->remote[0]));
        *next = (struct offsets_run){.s = run->s, .q = run->q};
        offsets_begin(next);
    } else {
        shard_reply(run->s, run->q->from, SHARD_LIST_OFFSETS, run->q);
    }
    free(run);
}

static void search_locally(struct offsets_run *run)
{
    run->search = (struct search){.s = run->s, .n = run->q->n, .one = offsets_search, .done = offsets_done};
    search_begin(&run->search);
}

static void await_lookups(void *arg)
{
    struct offsets_run *run = arg;
    for (struct remote_offset *x = run->remote; x < run->remote + run->q->n; x++)
        if (x->lookup)
            x->rc = tier_lookup_end(x->lookup, run->q->remote_until, &x->found);
    shard_fiber_ends(run->s);
    search_locally(run);
}

// The store is asked first, for all parts at a time, and with nothing of their logs held (T15).
static void offsets_begin(struct offsets_run *run)
{
    bool any = false;
    for (uint32_t i = 0; i < run->q->n; i++) {
        const struct shard_offset_part *o = &run->q->parts[i];
        struct remote_offset *x = &run->remote[i];
        struct part *p = shard_find(run->s, &o->topic_id, o->partition);
        struct log_ends e;
        x->rc = -ENOENT;
        if (!p || o->error || o->bounds || (o->timestamp < 0 && o->timestamp != TS_MAX_TIMESTAMP))
            continue;
        log_get_ends(p->log, &e);
        if (e.log_start == e.local_start)
            continue;
        x->lookup = tier_lookup_begin(p->log, o->timestamp < 0 ? TIER_NEWEST : o->timestamp);
        x->rc = -ETIMEDOUT;
        any = true;
    }
    if (any)
        shard_spawn(run->s, await_lookups, run);
    else
        search_locally(run);
}

void query_offsets(struct shard *s, struct asker from, struct shard_offsets *q)
{
    bool all = true;
    q->from = from;
    for (uint32_t i = 0; i < q->n; i++) {
        struct shard_offset_part *o = &q->parts[i];
        struct part *p = shard_find(s, &o->topic_id, o->partition);
        o->offset = o->found_timestamp = -1;
        o->leader_epoch = -1;
        o->error = check_offsets(s, p, o, q);
        if (!o->error)
            all &= offset_at_once(p, o, q);
    }
    if (all) {
        shard_reply(s, from, SHARD_LIST_OFFSETS, q);
        return;
    }
    struct offsets_run *run = must_calloc(1, sizeof(*run) + q->n * sizeof(run->remote[0]));
    *run = (struct offsets_run){.s = s, .q = q};
    offsets_begin(run);
}

// ---- times, epochs and descriptions -------------------------------------------------------------------------------------------
struct times_run {
    struct search search;
    struct shard_times *q;
};

static void times_search(struct search *x, uint32_t i)
{
    struct shard_time_part *o = &SL_CONTAINER_OF(x, struct times_run, search)->q->parts[i];
    struct part *p = shard_find_thawed(x->s, &o->topic_id, o->partition);
    o->timestamp = -1;
    if (shard_check_serves(x->s, p, -1, true))
        return;
    p->refs++;
    p->readers++;
    struct log_ends e;
    log_get_ends(p->log, &e);
    bool remote = SL_MAX(o->offset, e.log_start) < e.local_start;
    if ((remote ? tier_time_of : log_time_of)(p->log, o->offset, &o->timestamp))
        o->timestamp = -1;
    part_read_ends(p);
}

static void times_done(struct search *x)
{
    struct times_run *run = SL_CONTAINER_OF(x, struct times_run, search);
    shard_reply(x->s, run->q->from, SHARD_TIMES, run->q);
    free(run);
}

void query_times(struct shard *s, struct asker from, struct shard_times *q)
{
    struct times_run *run = must_calloc(1, sizeof(*run));
    q->from = from;
    *run = (struct times_run){.search = {.s = s, .n = q->n, .one = times_search, .done = times_done}, .q = q};
    search_begin(&run->search);
}

void query_epochs(struct shard *s, struct asker from, struct shard_epochs *q)
{
    q->from = from;
    for (uint32_t i = 0; i < q->n; i++) {
        struct shard_epoch_part *o = &q->parts[i];
        struct part *p = shard_find(s, &o->topic_id, o->partition);
        o->end_epoch = -1;
        o->end_offset = -1;
        o->error = shard_check_serves(s, p, o->current_leader_epoch, false);
        if (!o->error && o->leader_epoch >= 0 && !shard_knows_epoch(p, o->leader_epoch))
            o->error = KERR_NOT_LEADER_OR_FOLLOWER;
        if (o->error)
            continue;
        struct log_ends e;
        log_get_ends(p->log, &e);
        struct epoch_end end = epoch_cache_end_offset(log_epochs(p->log), o->leader_epoch,
                                                      p->replica ? end_for_followers(&e) : e.high_watermark);
        o->end_epoch = end.epoch;
        o->end_offset = end.end_offset;
    }
    shard_reply(s, from, SHARD_EPOCH_END, q);
}

void query_describe(struct shard *s, struct asker from, struct shard_describe *q)
{
    q->from = from;
    for (uint32_t i = 0; i < q->n; i++) {
        struct shard_describe_part *o = &q->parts[i];
        struct part *p = shard_find(s, &o->topic_id, o->partition);
        o->error = p ? 0 : KERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (!p)
            continue;
        o->dir = p->s->cfg.dir_no;
        o->future = move_describe(p);
        log_get_ends(p->log, &o->ends);
        o->size = log_size_bytes(p->log);
        o->remote_size = tier_get_extent(p->log).bytes;
        o->at_risk = log_at_risk_bytes(p->log);
        o->use = p->use;
        o->oldest_txn_ms = producer_state_oldest_txn_timestamp(log_producers(p->log));
        bool lags = p->replica && p->replica->role == REPLICA_FOLLOWS && p->replicated > o->ends.appended_end;
        o->lag = lags ? p->replicated - o->ends.appended_end : 0;
    }
    shard_reply(s, from, SHARD_DESCRIBE, q);
}

static void list_producers(const struct producer_state *ps, struct shard_producers_part *o)
{
    o->producers = malloc((ps->count + 1) * sizeof(*o->producers));
    if (!o->producers)
        sl_panic("shard: out of memory for a list of producers");
    for (uint32_t i = 0; i < ps->count; i++) {
        const struct producer_entry *e = producer_state_at(ps, i);
        uint32_t last =
            (e->batch_first + e->batch_count + PRODUCER_BATCHES_KEPT - 1u) % PRODUCER_BATCHES_KEPT;
        o->producers[o->producers_n++] =
            (struct shard_producer){.producer_id = e->producer_id,
                                    .last_timestamp = e->last_timestamp,
                                    .txn_first_offset = e->txn_first_offset,
                                    .last_sequence = e->batch_count ? e->batches[last].last_sequence : -1,
                                    .coordinator_epoch = e->coordinator_epoch,
                                    .epoch = e->epoch};
    }
}

void query_producers(struct shard *s, struct asker from, struct shard_producers *q)
{
    q->from = from;
    for (uint32_t i = 0; i < q->n; i++) {
        struct shard_producers_part *o = &q->parts[i];
        struct part *p = shard_find(s, &o->topic_id, o->partition);
        o->error = p ? KERR_NONE : KERR_UNKNOWN_TOPIC_OR_PARTITION;
        o->producers = NULL;
        o->producers_n = 0;
        if (p)
            list_producers(log_producers(p->log), o);
    }
    shard_reply(s, from, SHARD_PRODUCERS, q);
}
