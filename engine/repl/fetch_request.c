// Builds a follower's Fetch requests, and applies the responses to its partitions. fetcher.c runs the loop and the connection. A *round*:
//
//   1. round_ask adds the partitions whose position has changed to an incremental fetch session (KIP-227), and drops those that are busy,
//      throttled or backing off. Unchanged partitions are *parked*: they stay in the session, but rounds skip them.
//   2. round_take appends each partition's records, or truncates its log where the leader reports a diverging epoch.
//   3. round_find_ranges asks by ListOffsets where the leader's log lies, for partitions that were out of range or are in tiered storage.
//   4. round_prove reports replicas that had announced a possible loss of records, once they have reached the leader's log end.
//
// A partition with an error backs off alone, while the others go on. An error of the whole request is left to fetcher.c. If a replica that
// could be elected lacks committed records, it is in *doubt*: either the metadata is out of date, or the disk was rolled back. It then
// takes no records, and the node finds out which.
#include "engine/repl/repl_private.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/log/tier/tier.h"
#include "engine/shard/watch.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

typedef struct kp_fetch_request_fetch_topic out_topic;
typedef struct kp_fetch_request_fetch_partition out_part;
typedef struct kp_fetch_request_forgotten_topic out_forgotten;
typedef struct kp_fetch_response_partition_data in_part;

// How soon a partition is looked at again that is busy, or awaits a repair. RANGES_MAX: the most partitions for which one step of a round
// sends ListOffsets.
enum { BUSY_LOOK_MS = 5, REPAIR_LOOK_MS = 100, RANGES_MAX = 16 };
// How often a request visits the parked partitions too: for a log start that local retention has moved, and a repair that is due again.
enum { REFRESH_MS = 1000 };
// The longest wait of a request at the leader while this follower serves consumers and lacks the newest high watermark.
enum { COMMIT_WAIT_MS = 20 };
// For so long after a consumer was seen it is expected back, since it does not always have a fetch waiting.
enum { READER_MS = 10000 };

// Makes a partition back off after a failure, for longer each time. Only many failures in a row are logged.
static void set_back(struct followed *t, const char *why)
{
    if (!t->failures)
        t->failing_since = reactor_now(t->f->x->r);
    t->not_before = reactor_now(t->f->x->r) + fetcher_backoff(t->f, t->failures++);
    for (struct followed *o = t->f->by_key; SL_CANARY(ONE_STOPS_ALL) && o; o = o->hh.next)
        o->not_before = t->not_before + (o == t ? 0 : fetcher_backoff(t->f, t->failures));
    if (t->failures > REPL_QUIET_FAILURES)
        SL_LOG_EVERY(10000, SL_WARN, "repl", "replica fetch failed partition=%s-%d offset=%lld leader=%d: %s",
                     log_topic(replica_log(t->part)), t->key.partition, (long long)t->sent.offset,
                     t->f->leader, why);
}

// ---- the request ------------------------------------------------------------------------------------------------------------
// A request that is being built.
struct request_builder {
    struct kp_fetch_request *m;
    out_part *parts;    // the next free element for a partition
    int32_t *forgotten; // the next free element for a partition that leaves the session
    int32_t max_bytes;  // replica.fetch.max.bytes
};

static void *array(struct fetcher *f, uint32_t n, size_t size)
{
    return must_have(arena_alloc(&f->arena, (n + 1) * size));
}

// Returns the monotonic ns from which the partition may be fetched, or UINT64_MAX if it has left this fetcher. If that is not after `now`,
// *at is the position to fetch from. It also begins a repair of corrupt records that is due.
static uint64_t due_at(struct followed *t, uint64_t now, struct follower_position *at)
{
    uint64_t due = t->throttled && t->f->catches_up ? throttle_until(&t->f->x->follower_throttle) : 0;
    due = t->part ? SL_MAX(SL_MAX(due, t->not_before), catch_up_due_at(t)) : UINT64_MAX;
    if (t->part && damage_repair_due(t->part))
        repair_begin(t->f->x, t->part);
    if (t->part && !t->in_sync && damage_awaits_repair(t->part)) // by fetching it would rejoin the ISR
        due = SL_MAX(due, now + REPAIR_LOOK_MS * REPL_MS);
    int rc = due > now ? 0 : follower_position(t->part, at);
    if (!rc || rc == -EBUSY)
        return rc ? now + BUSY_LOOK_MS * REPL_MS : due;
    set_back(t, rc == -EBADMSG ? "a batch is damaged, or does not continue the log" : strerror(-rc));
    return t->not_before;
}

// Parks a partition whose position has not changed. It stays `asked`, so a response can still name it. It is not parked while its log start
// is below the leader's, because only a later follower_position moves that.
static void maybe_park(struct followed *t)
{
    if (t->f->catches_up || t->proving || t->failures || t->sent.log_start < t->leader_start)
        return;
    t->parked = true;
    list_remove(&t->node);
    list_push_back(&t->f->parked, &t->node);
}

// Shortens the request's wait at the leader if this follower serves consumers, and has records above the high watermark that it knows.
// Returns whether that is so. A leader does not respond just for a new high watermark, since the next write would then find no fetch
// waiting, and lose a round trip. While consumers are reading here, each request waits only as long as all requests since the last records
// did together: 1, 1, 2, 4 ms and so on.
static bool await_commit(struct followed *t, const struct follower_position *at)
{
    struct fetcher *f = t->f;
    if (!f->x->owner.followers_serve || at->offset <= t->committed)
        return false;
    uint64_t now = reactor_now(f->x->r), wait = COMMIT_WAIT_MS * REPL_MS;
    if (at->offset != t->sent.offset)
        t->reported_at = now;
    if (watch_has_reader(t->part))
        t->read_until = now + READER_MS * REPL_MS;
    if (now < t->read_until && !SL_CANARY(FOLLOWER_POLLS_SLOWLY))
        wait = SL_MIN(wait, SL_MAX(now - t->reported_at, (uint64_t)REPL_MS));
    f->commit_wait = SL_MIN(f->commit_wait, wait);
    return true;
}

// Shortens the request's wait, in the same steps as await_commit, while the log start is below the leader's. DeleteRecords waits until a
// fetch reports the new log start, which needs a write here first.
static void await_start(struct followed *t, const struct follower_position *at)
{
    if (at->log_start < t->leader_start)
        t->f->commit_wait =
            SL_MIN(t->f->commit_wait, SL_MAX(reactor_now(t->f->x->r) - t->lags_since, (uint64_t)REPL_MS));
}

// Adds the partition to the request, unless the session already has this position.
static void name_part(struct request_builder *q, struct followed *t, const struct follower_position *at)
{
    struct kp_fetch_request *m = q->m;
    bool awaits_commit = await_commit(t, at);
    await_start(t, at);
    if (t->in_session && t->sent_epoch == t->epoch && t->sent.offset == at->offset &&
        t->sent.last_epoch == at->last_epoch && t->sent.log_start == at->log_start) {
        if (!awaits_commit)
            maybe_park(t);
        return;
    }
    if (t->sent.offset != at->offset)
        t->failures = 0;
    t->in_session = true;
    t->sent = *at;
    t->sent_epoch = t->epoch;
    out_part *o = q->parts++;
    kp_fetch_request_fetch_partition_init(o);
    o->partition = t->key.partition;
    o->current_leader_epoch = t->epoch;
    o->fetch_offset = at->offset;
    o->last_fetched_epoch = at->last_epoch;
    o->log_start_offset = at->log_start;
    o->partition_max_bytes = q->max_bytes;
    if (!m->topics_n || !sl_uuid_eq(&m->topics[m->topics_n - 1].topic_id, &t->key.topic_id))
        m->topics[m->topics_n++] = (out_topic){.topic_id = t->key.topic_id, .partitions = o};
    m->topics[m->topics_n - 1].partitions_n++;
}

// Takes the partition out of the session, and frees `t` if the partition has left this fetcher.
static void forget_part(struct request_builder *q, struct followed *t)
{
    if (t->in_session) {
        *q->forgotten = t->key.partition;
        q->m->forgotten_topics_data[q->m->forgotten_topics_data_n++] =
            (out_forgotten){.topic_id = t->key.topic_id, .partitions = q->forgotten++, .partitions_n = 1};
    }
    t->in_session = false;
    if (!t->part)
        followed_free(t);
}

// Unparks all partitions for a new session, and every REFRESH_MS. Returns how many partitions the request visits: those in f->parts.
static uint32_t select_parts(struct fetcher *f, uint64_t now)
{
    uint32_t count = 0;
    if (!f->session_epoch || now - f->unparked_at >= REFRESH_MS * REPL_MS) {
        f->unparked_at = now;
        while (!list_empty(&f->parked))
            followed_unpark(list_entry(list_last(&f->parked), struct followed, node));
    }
    list_foreach(n, &f->parts)
    {
        count++;
    }
    return count;
}

bool round_ask(struct fetcher *f, struct kp_fetch_request *m, uint64_t *due)
{
    uint64_t now = reactor_now(f->x->r);
    uint32_t count = select_parts(f, now);
    bool asked = !list_empty(&f->parked);
    struct request_builder q = {.m = m,
                                .parts = array(f, count, sizeof(out_part)),
                                .forgotten = array(f, count, sizeof(int32_t)),
                                .max_bytes = (int32_t)cfg_int(f->x->cfg, CFG_REPLICA_FETCH_MAX_BYTES)};
    kp_fetch_request_init(m);
    m->topics = array(f, count, sizeof(out_topic));
    m->forgotten_topics_data = array(f, count, sizeof(out_forgotten));
    m->session_id = f->session_id; // with epoch 0 the leader ends this session, and begins a new one
    m->session_epoch = f->session_epoch;
    *due = UINT64_MAX;
    f->commit_wait = UINT64_MAX;
    list_foreach_safe(n, &f->parts)
    {
        struct followed *t = list_entry(n, struct followed, node);
        struct follower_position at = {0};
        uint64_t when = due_at(t, now, &at);
        if (when <= now && catch_up_must_switch(t, at.offset)) {
            (void)fetcher_switch(t);
            when = UINT64_MAX;
        }
        t->in_session &= f->session_epoch != 0;
        t->out_of_range = false;
        t->asked = when <= now;
        asked |= t->asked;
        if (t->asked) {
            name_part(&q, t, &at);
        } else {
            *due = SL_MIN(*due, when);
            forget_part(&q, t);
        }
    }
    if (!asked)
        f->session_epoch = 0;
    return asked;
}

// ---- the response -----------------------------------------------------------------------------------------------------------
static void doubt_fiber(void *arg)
{
    struct replicator *x = arg;
    node_doubt_wait(x->r, &x->doubt);
    x->doubting = false;
    repl_fiber_ends(x);
}

// Whether an election explains why an electable replica lacks records below `committed`, so that its disk is not suspected. Either it had
// them before a leader truncated it, or unclean elections are enabled. A copy that had lost records may have led, and Kafka's controllers
// keep both that copy and the ones that it truncated eligible.
static bool may_lack_by_election(const struct followed *t, int64_t committed)
{
    const struct meta_topic *topic = meta_find_topic_id(meta_image_get(t->f->x->r), &t->key.topic_id);
    return committed <= t->had_committed || (topic && topic->config->unclean_leader_election_enable);
}

// A replica that could be elected must have all records below `committed`. Returns true if it lacks some; the partition then backs off, and
// the node is asked to find the cause. It must take no records until the metadata changes: by catching up it would hide that the disk was
// rolled back, which concerns the broker's other partitions too.
static bool in_doubt(struct followed *t, int64_t committed)
{
    struct replicator *x = t->f->x;
    if (!t->electable || committed <= t->sent.offset || SL_CANARY(OLD_DISK_TRUSTED))
        return false;
    if (may_lack_by_election(t, committed) && !SL_CANARY(TRUNCATION_IS_ROLLBACK))
        return false;
    set_back(
        t, "it is behind the high watermark, and waits for metadata that shows whether it has left the ISR");
    if (!x->doubting) {
        x->doubting = true;
        x->doubt = (struct node_doubt){t->key.topic_id, t->key.partition, t->partition_epoch};
        repl_spawn(x, doubt_fiber, x);
    }
    return true;
}

// Hands a partition's records, high watermark and log start to the shard. The records stay in the receive buffer meanwhile.
static void take_records(struct followed *t, const in_part *in)
{
    struct fetcher *f = t->f;
    uint32_t bytes = (uint32_t)SL_MAX(in->records.n, 0);
    if (t->sent.log_start >= t->leader_start)
        t->lags_since = reactor_now(f->x->r);
    t->leader_start = in->log_start_offset;
    t->verified = true;
    if (!catch_up_on_response(t, bytes, in->high_watermark))
        bytes = 0;
    follower_append(t->part, in->records.p, bytes, in->high_watermark, in->log_start_offset);
    if (!bytes) {
        t->failures = 0;
        return;
    }
    t->awaited = follower_busy(t->part);
    f->awaited += t->awaited;
    if (t->throttled)
        throttle_count(&f->x->follower_throttle, reactor_now(f->x->r), bytes);
    // Move it to the end, for fairness: without a session the leader serves partitions in the request's order.
    list_remove(&t->node);
    list_push_back(&f->parts, &t->node);
}

// Whether the replica is in the ISR, or in the ELR without having reported a loss. Also true if the image lacks the partition.
static bool can_be_elected(const struct followed *t)
{
    const struct meta_image *img = meta_image_get(t->f->x->r);
    const struct meta_topic *topic = meta_find_topic_id(img, &t->key.topic_id);
    if (t->in_sync || !topic || (uint32_t)t->key.partition >= topic->partitions_n)
        return true;
    const struct meta_partition *p = &topic->partitions[t->key.partition];
    return meta_ids_have(p->elr, p->elr_n, img->node_id) && !meta_dir_is_lost(&p->directory);
}

// Truncates to where the leader says that the logs diverge. A leader knows no epochs below its log start, so they may diverge earlier than
// it says. A replica that can be elected has the committed records there. Any other keeps only what it knows to be committed, and then
// begins anew at the leader's log start.
static void take_divergence(struct followed *t, const in_part *in)
{
    int64_t end = in->diverging_epoch.end_offset;
    struct log_ends e;
    log_get_ends(replica_log(t->part), &e);
    if (end <= in->log_start_offset && !can_be_elected(t))
        end = SL_MIN(end, e.high_watermark);
    follower_diverged(t->part, in->diverging_epoch.epoch, end);
}

// Whether a replica that cannot be elected has to discard its log, because that ends exactly at the leader's log start with records above
// its high watermark. The leader has no epochs there, so it reports no divergence. It has deleted those offsets either way, but the
// producer state here would remember batches that may never have been committed.
static bool ends_unverified(const struct followed *t, int64_t leader_start)
{
    struct log_ends e;
    if (t->sent.offset != leader_start || SL_CANARY(DIVERGED_AT_START))
        return false;
    log_get_ends(replica_log(t->part), &e);
    return e.high_watermark < leader_start && !can_be_elected(t);
}

// Whether an empty replica of a tiered topic begins at the end of the remote store, although its leader still has earlier records locally
// (KIP-1023). This is tried only once.
static bool skips_local(struct followed *t, const in_part *in)
{
    const struct log *l = replica_log(t->part);
    if (in->error_code || t->electable || t->tried_tier || !log_get_config(l)->tiered ||
        tier_serves_followers(l) || log_size_bytes(l) || in->high_watermark <= t->sent.offset)
        return false;
    t->tried_tier = true;
    return cfg_bool(meta_image_get(t->f->x->r)->config, CFG_FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE);
}

// Remembers the high watermark, for may_lack_by_election.
static void before_truncation(struct followed *t)
{
    struct log_ends e;
    log_get_ends(replica_log(t->part), &e);
    t->had_committed = SL_MAX(t->had_committed, e.high_watermark);
}

// Applies one partition of a response. One that is out of range is only noted, for round_find_ranges.
static void take_part(struct followed *t, const in_part *in)
{
    if (!SL_CANARY(FOLLOWER_STAYS_PARKED))
        followed_unpark(t);
    // Note the first high watermark now, because the session does not repeat it after a truncation.
    if (!in->error_code && t->committed == INT64_MAX)
        t->committed = in->high_watermark;
    t->tiered = in->error_code == KERR_OFFSET_MOVED_TO_TIERED_STORAGE || skips_local(t, in);
    t->out_of_range = t->tiered || in->error_code == KERR_OFFSET_OUT_OF_RANGE;
    t->f->out_of_range |= t->out_of_range;
    t->verified = false;
    if (t->out_of_range || in->diverging_epoch.end_offset >= 0)
        before_truncation(t);
    if (t->out_of_range)
        return;
    t->asked = false; // if the response names the partition twice, only the first counts
    if (in->error_code)
        set_back(t, kerr_name(in->error_code));
    else if (in->diverging_epoch.end_offset >= 0)
        take_divergence(t, in);
    else if (ends_unverified(t, in->log_start_offset))
        follower_begin_anew(t->part, in->log_start_offset);
    else if (!in_doubt(t, in->high_watermark))
        take_records(t, in);
}

bool round_take(struct fetcher *f, const struct kp_fetch_response *m)
{
    if (m->error_code)
        return false;
    f->responded_at = reactor_now(f->x->r);
    f->session_id = m->session_id;
    f->session_epoch = !m->session_id ? 0 : f->session_epoch % INT32_MAX + 1;
    for (int32_t k = 0; k < m->responses_n; k++)
        for (int32_t i = 0; i < m->responses[k].partitions_n; i++) {
            const in_part *in = &m->responses[k].partitions[i];
            struct followed *t = fetcher_find(f, &m->responses[k].topic_id, in->partition_index);
            if (t && t->asked)
                take_part(t, in);
            else if (t && !SL_CANARY(HW_NOT_RESENT))
                // The partition's epoch or leader has changed, so its part is ignored. The session would not send that high
                // watermark again, so begin a new one.
                f->session_epoch = 0;
        }
    return true;
}

// ---- out of range -----------------------------------------------------------------------------------------------------------
// Fiber. Asks the leader for one offset by ListOffsets. Returns 0, or -errno if the request failed. The results are valid only if t->asked
// is still set afterwards; a change of role or epoch, or an error for the partition, clears it.
static int list_offset(struct followed *t, int64_t which, int64_t *offset, int32_t *epoch)
{
    struct fetcher *f = t->f;
    if (!t->asked)
        return 0;
    struct kp_list_offsets_request_list_offsets_partition part = {
        .partition_index = t->key.partition, .current_leader_epoch = t->epoch, .timestamp = which};
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = kp_str_of(log_topic(replica_log(t->part))), .partitions = &part, .partitions_n = 1};
    struct kp_list_offsets_request request = {
        .replica_id = meta_image_get(f->x->r)->node_id, .topics = &topic, .topics_n = 1};
    struct kp_list_offsets_response m;
    int rc = peer_ask(f->peer, KEY_LIST_OFFSETS, &request, &m, &f->arena,
                      (uint32_t)cfg_int(f->x->cfg, CFG_REPLICA_SOCKET_TIMEOUT_MS));
    if (rc || m.topics_n != 1 || m.topics[0].partitions_n != 1)
        return rc ? rc : -EBADMSG;
    *offset = m.topics[0].partitions[0].offset;
    *epoch = m.topics[0].partitions[0].leader_epoch;
    if (t->asked && m.topics[0].partitions[0].error_code) {
        t->asked = false;
        set_back(t, kerr_name(m.topics[0].partitions[0].error_code));
    }
    return 0;
}

// Restarts the log after `last`, the last offset in the remote store. `start` is the leader's log start.
static void take_tiered_end(struct followed *t, int64_t start, int64_t last, int32_t epoch)
{
    if (last < t->sent.offset || last == INT64_MAX)
        set_back(t, "the leader has not listed the remote store yet");
    else if (!in_doubt(t, last + 1))
        follower_join(t->part, start, last + 1, epoch);
}

// Handles only a few partitions in each round, because the producers of the fetcher's other partitions wait meanwhile.
int round_find_ranges(struct fetcher *f)
{
    uint32_t left = f->out_of_range ? RANGES_MAX : 0;
    int rc = 0;
    f->out_of_range = false;
    for (struct followed *t = f->by_key; t && left && !rc; t = t->hh.next) {
        int64_t start = -1, end = -1;
        if (!t->out_of_range)
            continue;
        left--;
        int32_t end_epoch = -1, start_epoch;
        rc = list_offset(t, t->tiered ? OFFSET_LATEST_TIERED : OFFSET_LATEST, &end, &end_epoch);
        if (!rc)
            rc = list_offset(t, OFFSET_EARLIEST, &start, &start_epoch);
        if (!rc && t->asked && t->tiered)
            take_tiered_end(t, start, end, end_epoch);
        else if (!rc && t->asked && !in_doubt(t, start))
            follower_out_of_range(t->part, start, end);
    }
    return rc;
}

// ---- a replica that has reported a loss, and is still eligible ---------------------------------------------------------------
static bool is_proving(const struct followed *t)
{
    return t->part && t->proving && t->verified && t->sent_epoch == t->epoch;
}

// Reports to the node when the replica has reached the log end that the leader had when it was first asked. The high watermark stands still
// while there are eligible replicas outside of the ISR. A new leader's high watermark may be too low, but its log end is not.
static int prove(struct followed *t)
{
    const struct node_doubt d = {t->key.topic_id, t->key.partition, t->partition_epoch};
    if (t->leader_end < 0) {
        int64_t end = -1;
        int32_t epoch;
        t->asked = true;
        int rc = list_offset(t, OFFSET_LATEST, &end, &epoch);
        if (rc || !t->asked || !is_proving(t) || t->partition_epoch != d.partition_epoch)
            return rc;
        t->leader_end = end;
    }
    if (t->leader_end >= 0 && t->sent.offset >= t->leader_end) {
        t->proving = false;
        node_caught_up_wait(t->f->x->r, &d);
    }
    return 0;
}

int round_prove(struct fetcher *f)
{
    uint32_t left = RANGES_MAX;
    int rc = 0;
    if (!f->proving)
        return 0;
    f->proving = false;
    for (struct followed *t = f->by_key; t; t = t->hh.next) {
        if (!rc && is_proving(t) && (t->leader_end >= 0 || left)) {
            left -= t->leader_end < 0;
            rc = prove(t);
        }
        f->proving |= t->part && t->proving;
    }
    return rc;
}
