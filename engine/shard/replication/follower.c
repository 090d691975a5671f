// The follower's side of replication: it appends its leader's batches unchanged, and truncates what the leader does not have. engine/repl
// does the fetching; replica.h has the interface.
//
// 1. follower_position gives the offset to fetch from.
// 2. follower_append checks the batches of the response and appends them. It pauses where a batch has to wait for memory, space or a
//    roll, and follower_resume continues.
// 3. The follower stays *busy* until the records are on disk or, with write caching, safe from a kill, because its next fetch
//    acknowledges them. It then calls replica_owner.idle.
//
// If the leader reports a divergence or an offset out of range, a fiber truncates the log, or restarts it empty. A follower on a full
// disk does not fetch, but still follows its leader's log start to free space.
//
// The bytes come from another broker, so a bad batch affects only this partition: the rest of the response is dropped, follower_position
// returns the error once, and the partition fetches again.
#include "engine/batch/legacy.h"
#include "engine/shard/produce/producer_limit.h"
#include "engine/log/cut/cut.h"
#include "engine/log/log_limits.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

bool follower_busy(const struct part *p)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    bool writes = log_safe_end(p->log) < e.appended_end && !p->s->env.failed && !SL_CANARY(REPORT_APPENDED);
    return writes || part_truncates(p) || p->replica->joining || p->replica->follow.bytes;
}

void follower_tell_idle(struct part *p)
{
    if (p->replica->role == REPLICA_FOLLOWS && !follower_busy(p))
        part_owner(p)->idle(part_owner(p), p);
}

void follower_follow_start(struct part *p, int64_t leader_start)
{
    if (!part_is_frozen(p))
        (tier_is_on(p->log) ? tier_follow_start : log_follow_start)(p->log, leader_start);
}

int follower_position(struct part *p, struct follower_position *out)
{
    struct following *x = &p->replica->follow;
    struct log_ends e;
    if (follower_busy(p))
        return -EBUSY;
    int rc = p->s->env.failed ? -EIO : x->error;
    x->error = 0;
    if (rc)
        return rc;
    follower_follow_start(p, x->leader_start);
    log_get_ends(p->log, &e);
    *out = (struct follower_position){.offset = e.appended_end,
                                      .log_start = e.log_start,
                                      .last_epoch = epoch_cache_latest(log_epochs(p->log))};
    return 0;
}

void follower_fail(struct part *p, int error)
{
    struct following *x = &p->replica->follow;
    list_remove(&p->replica->awaits_slice);
    free(x->kept);
    *x = (struct following){.leader_start = x->leader_start, .error = error};
    follower_tell_idle(p);
}

void follower_redirect(struct part *p, int32_t leader)
{
    struct replica *x = p->replica;
    bool begins = leader >= 0 && !x->redirects;
    x->redirects = leader >= 0;
    x->redirect_to = leader;
    if (begins)
        watch_fire_part(p);
}

// ---- truncations ------------------------------------------------------------------------------------------------------------
static void log_truncation(struct part *p, const struct log_ends *was)
{
    struct log_ends is;
    log_get_ends(p->log, &is);
    bool loses = !p->replica->cut_anew && is.appended_end < was->high_watermark;
    reactor_count(p->s->r, METRIC_LOG_CUTS, 1);
    sl_log(loses ? SL_WARN : SL_INFO, "repl",
           "log %s to match the leader partition=%s-%d offset=%lld previous_end=%lld%s",
           p->replica->cut_anew ? "reset" : "truncated", log_topic(p->log), p->key.partition,
           (long long)is.appended_end, (long long)was->appended_end,
           loses ? ": acknowledged records are lost, as after an unclean election" : "");
}

// Ends the fiber of a truncation or a roll. Continues the appends, or asks for the role that could not begin meanwhile.
static void truncation_end(struct part *p, int rc)
{
    struct shard *s = shard_front(p->s);
    log_release(p->log, LOG_OP_TRUNCATE);
    if (rc)
        follower_fail(p, rc);
    else
        follower_resume(p);
    if (p->replica->role == REPLICA_RESTS && !p->closing)
        part_owner(p)->wants_role(part_owner(p), p);
    shard_part_unref(p);
    shard_fiber_ends(s);
}

// The truncation is completed even if the role changes meanwhile: what a leader has said to truncate was never acknowledged, whoever
// leads by now.
static void truncation_fiber(void *arg)
{
    struct part *p = arg;
    struct replica *x = p->replica;
    struct log_ends was;
    FIBER_AWAIT(part_changed(p), UINT64_MAX, !p->readers);
    int rc = log_acquire(p->log, LOG_OP_TRUNCATE, UINT64_MAX);
    // A leader never truncates, and a truncation would invalidate the positions of readers.
    SL_ASSERT(!replica_leads(p) && !p->readers);
    log_get_ends(p->log, &was);
    if (!rc)
        rc = x->cut_after  ? log_begin_after(p->log, x->cut_after)
             : x->cut_anew ? log_begin_anew(p->log, x->cut_at)
                           : log_cut(p->log, x->cut_at);
    if (x->cut_after)
        tier_history_free(x->cut_after);
    free(x->cut_after);
    x->cut_after = NULL;
    if (!rc) {
        p->journal_end = 0;
        p->uncleanable = false;
        damage_on_truncation(p);
        log_truncation(p, &was);
        upkeep_trash_later(p->s);
    }
    truncation_end(p, rc);
}

// Rolls to a new segment at replica.cut_at. Like a truncation this may move the log's end, so nothing is served and the replica cannot
// begin to lead meanwhile.
static void roll_fiber(void *arg)
{
    struct part *p = arg;
    int rc = log_acquire(p->log, LOG_OP_TRUNCATE, UINT64_MAX);
    rc = rc ? rc : log_roll_at(p->log, p->replica->cut_at);
    disk_watch_error(p->s, rc);
    truncation_end(p, rc);
}

static void truncation_spawn(struct part *p, fiber_fn fn, int64_t offset)
{
    log_claim(p->log, LOG_OP_TRUNCATE);
    p->replica->cut_at = offset;
    p->refs++;
    // The fiber belongs to the reactor's first shard, because the partition may move to another shard before it runs.
    shard_spawn(shard_front(p->s), fn, p);
}

// Starts to truncate the log to `offset` or, if `anew`, to drop it and restart it empty there.
static void truncation_begin(struct part *p, int64_t offset, bool anew)
{
    SL_ASSERT(p->replica->role == REPLICA_FOLLOWS);
    p->replica->cut_anew = anew;
    truncation_spawn(p, truncation_fiber, offset);
    watch_fire_part(p);
}

void follower_begin_anew(struct part *p, int64_t offset)
{
    truncation_begin(p, offset, true);
}

void follower_begin_after(struct part *p, struct log_history *h)
{
    p->replica->cut_after = h;
    truncation_begin(p, h->end, true);
}

void follower_out_of_range(struct part *p, int64_t start, int64_t end)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    if (end >= 0 && end < e.appended_end)
        truncation_begin(p, end, false);
    else if (start > e.appended_end && start < INT64_MAX)
        truncation_begin(p, start, true);
    else
        p->replica->follow.error = -ERANGE;
}

// If this log lacks that epoch, the next fetch names an earlier one, and the leader may ask for another truncation (KIP-279).
void follower_diverged(struct part *p, int32_t epoch, int64_t end)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    struct epoch_end own = epoch_cache_end_offset(log_epochs(p->log), epoch, e.appended_end);
    follower_out_of_range(p, 0, own.end_offset < 0 ? end : SL_MIN(end, own.end_offset));
}

// ---- on a full disk ---------------------------------------------------------------------------------------------------------
// Returns whether this log's records up to the leader's log start are the same as the leader's, and so committed.
static bool agrees_up_to(const struct part *p, const struct log_ends *e, const struct leader_start *start)
{
    if (start->offset >= e->appended_end)
        return start->offset == e->appended_end && start->electable;
    return start->epoch >= 0 && start->epoch == epoch_cache_for_offset(log_epochs(p->log), start->offset);
}

// Returns whether the whole log may be dropped. For that it must have no record that it knows to be committed and that the leader still
// has.
static bool is_dispensable(const struct part *p, const struct log_ends *e, const struct leader_start *start)
{
    if (!start->offset || start->offset < e->high_watermark || !log_size_bytes(p->log))
        return false;
    // An electable replica that ends below the leader's start has stale metadata, or a disk that was rolled back. A fetch settles which.
    if (start->offset >= e->appended_end)
        return start->offset > e->high_watermark && !start->electable;
    int32_t last = epoch_cache_latest(log_epochs(p->log));
    // This log's epochs had all ended before the leader's start, so its records beyond that have diverged.
    if (last >= 0 && last < start->epoch)
        return true;
    // The remaining records keep their segment until the high watermark moves, and that in turn waits for a follower with free space.
    return start->spare && !SL_CANARY(FULL_FOLLOWERS_DEADLOCK);
}

// Without fetches the follower's high watermark stands still, and its log start cannot pass that. So this drops the log, or first raises
// the high watermark, where either is safe.
void follower_learn_start(struct part *p, const struct leader_start *start)
{
    struct log_ends e;
    log_get_ends(p->log, &e);
    upkeep_watch_space(p->s);
    if (!part_is_frozen(p) && !SL_CANARY(FULL_FOLLOWER_STOPS_AT_HW)) {
        if (is_dispensable(p, &e, start)) {
            follower_begin_anew(p, start->offset);
            return;
        }
        if (start->offset > e.high_watermark && agrees_up_to(p, &e, start))
            acks_replicated(p, start->offset);
    }
    follower_follow_start(p, start->offset);
}

// ---- appends ----------------------------------------------------------------------------------------------------------------
static int check_batch(struct part *p, const uint8_t *batch, const struct batch_info *b)
{
    struct producer_marker m;
    if (b->base_offset < 0 || b->last_offset_delta < 0 || b->base_offset >= INT64_MAX - INT32_MAX - 1)
        return -EBADMSG;
    if (batch_info_is_control(b) && batch_info_has_producer(b) &&
        producer_marker_parse(batch, b->size, &m) < 0)
        return -EBADMSG;
    // A leader that lost its leadership while it responded may send records that it has fetched since (KAFKA-18723).
    if (b->leader_epoch > p->replica->epoch && !SL_CANARY(TAKE_NEWER_EPOCH))
        return -ESTALE;
    return b->size > p->s->max_batch ? -EMSGSIZE : 0;
}

// Returns whether the next batch overlaps `b`. The CRC does not cover the base offset, and one that corruption has raised would otherwise
// look like a gap.
static bool is_displaced(const struct following *x, const struct batch_info *b)
{
    struct batch_info behind;
    return !stored_parse(x->records + b->size, x->bytes - b->size, &behind) &&
           behind.base_offset <= batch_info_last_offset(b);
}

// Returns 0 or -errno. -EINPROGRESS: the batch waits for memory or space, its turn to catch up (catch_up.h), a roll or a truncation.
static int append_batch(struct part *p, const uint8_t *batch, const struct batch_info *b)
{
    struct log_ends e;
    SL_ASSERT(p->replica->role == REPLICA_FOLLOWS); // the end of that role drops the fetched records
    int rc = p->s->env.failed ? p->s->env.failed : check_batch(p, batch, b);
    if (rc)
        return rc;
    log_get_ends(p->log, &e);
    // The leader's log may start inside a batch. An empty follower then restarts at that batch; any other overlap is an error.
    if (b->base_offset < e.appended_end) {
        if (e.log_start < e.appended_end || !batch_info_holds(b, e.appended_end) || SL_CANARY(BEGIN_AT_START))
            return -EBADMSG;
        truncation_begin(p, b->base_offset, true);
        return -EINPROGRESS;
    }
    if (b->base_offset > e.appended_end && batch == p->replica->follow.records &&
        is_displaced(&p->replica->follow, b))
        return -EBADMSG;
    if (!log_can_index(p->log, batch_info_last_offset(b))) {
        // The batch is too far from the segment's base offset for the index. The new segment's base becomes the log's end, so the present
        // end is preferred: if this replica led before it had the batch, nobody could fetch up to a higher one.
        bool is_near = batch_info_last_offset(b) - e.appended_end <= INT32_MAX;
        int64_t base = is_near ? e.appended_end : b->base_offset;
        if (e.log_start == e.appended_end) // an empty first segment would not survive a crash
            truncation_begin(p, base, true);
        else
            truncation_spawn(p, roll_fiber, base);
        return -EINPROGRESS;
    }
    if (!producer_limit_follows(p, b) || (batch_info_is_transactional(b) && !batch_info_is_control(b) &&
                                          log_limits_delay_transaction(p->log, b->producer_id)))
        return -ENOMEM;
    reuse_expect_offset(p->log, b->base_offset);
    if (!catch_up_admit(p) || !append_room(p, b->size, b->max_timestamp))
        return -EINPROGRESS;
    struct log_append la = {
        .batch = (uint8_t *)(uintptr_t)batch, .bytes = b->size, .info = *b, .check_crc = true, .as_is = true};
    la.late = b->base_offset < p->replicated;
    bool direct = log_writes_in_background(p->log);
    la.patient = p->replica->catches_up;
    la.must_sync = caching_must_sync(p, b);
    rc = log_append(p->log, &la);
    if (rc || p->s->env.failed)
        return rc ? rc : p->s->env.failed;
    catch_up_count(p, b->size, la.sequence, direct);
    acks_push(p->s, p, &la);
    reactor_count(p->s->r, METRIC_REPLICATION_IN_BYTES, b->size);
    return 0;
}

// A message of format 0 or 1 is stored as an equivalent record batch, since the journal supports no other format.
static int append_legacy(struct part *p, const uint8_t *message)
{
    struct legacy_unpack how = {.ctx = &p->s->ctx, .limit = p->s->max_batch};
    struct batch_info b;
    uint8_t *batch = NULL;
    size_t cap = 0;
    int rc = legacy_crc_ok(message) ? legacy_to_batch(&how, message, &batch, &cap) : -EBADMSG;
    if (!rc)
        rc = batch_parse(batch, batch_size(batch), &b);
    if (!rc)
        rc = append_batch(p, batch, &b);
    free(batch);
    return rc;
}

static int append_all(struct part *p)
{
    struct following *x = &p->replica->follow;
    struct batch_info b;
    int rc = 0;
    while (x->bytes && !rc) {
        if (p->hold || part_truncates(p))
            return -EINPROGRESS;
        rc = stored_parse(x->records, x->bytes, &b);
        if (!rc)
            rc = b.magic < BATCH_MAGIC_V2 ? append_legacy(p, x->records) : append_batch(p, x->records, &b);
        if (!rc) {
            x->records += b.size;
            x->bytes -= b.size;
        }
    }
    return rc;
}

void follower_resume(struct part *p)
{
    if (p->replica->follow.bytes)
        background_start(p->s);
    int rc = append_all(p);
    // Unless a batch waits, follower_fail ends this response, even after a success. -EAGAIN is no error: the response ended within a
    // batch, which the next fetch brings again.
    if (rc != -EINPROGRESS)
        follower_fail(p, rc == -EAGAIN ? 0 : rc);
}

void follower_append(struct part *p, const uint8_t *records, uint32_t bytes, int64_t high_watermark,
                     int64_t log_start)
{
    struct following *x = &p->replica->follow;
    SL_ASSERT(p->replica->role == REPLICA_FOLLOWS && !follower_busy(p));
    *x = (struct following){.records = records, .bytes = bytes, .leader_start = log_start};
    catch_up_begin(p, bytes);
    tier_confirm(p->log);
    acks_replicated(p, high_watermark);
    follower_resume(p);
}

void follower_keep(struct part *p)
{
    struct following *x = &p->replica->follow;
    if (!x->bytes || x->kept)
        return;
    x->kept = malloc(x->bytes);
    if (x->kept)
        x->records = memcpy(x->kept, x->records, x->bytes);
    else
        follower_fail(p, -ENOMEM);
}
