// Connects a shard's partitions to tiered storage, whose work is done in engine/log/tier. This file has:
//
// - The callbacks (struct tier_owner) by which that code wakes fetches, restarts an empty log at the remote store's end, appends a lost
//   transaction marker or a batch that skips offsets, and reports corruption. A callback that cannot proceed now, as during a move
//   between log directories or without room to append, returns -EAGAIN.
// - part_configure, which applies new log settings, and starts tiering if they ask for it.
// - The *join* of a follower whose next records are only in the remote store. A fiber loads the log's history from there, and the log
//   then begins at the leader's tiered end. If loading fails, the follower gets -EREMOTEIO.
#include "engine/base/must.h"
#include "engine/batch/filler.h"
#include "engine/batch/record.h"
#include "engine/io/expiry_clock.h"
#include "engine/shard/produce/sequence_gaps.h"
#include "engine/shard/shard_private.h"

#include <errno.h>

enum { ROOM_WAIT_NS = 1000 * 1000 * 1000 };

static void on_changed(struct log *l)
{
    struct part *p = log_user(l);
    watch_fire_part(p);
    upkeep_trash_later(p->s);
}

// Makes an empty log continue at the remote store's end, so that offsets are not used twice (T11). In a cluster the replica gives its
// role up meanwhile, and then leads anew from the new end.
static int begin_after(struct log *l, struct log_history *h)
{
    struct part *p = log_user(l);
    struct replica *x = p->replica;
    struct log_ends e;
    if (part_is_frozen(p) || part_truncates(p))
        return -EAGAIN;
    log_get_ends(l, &e);
    p->refs++;
    if (x)
        replica_rest(p);
    int rc = log_acquire(l, LOG_OP_TRUNCATE, 0);
    rc = rc ? rc : log_begin_after(l, h);
    log_release(l, LOG_OP_TRUNCATE);
    p->journal_end = 0;
    if (!rc && !x)
        rc = log_lead(l, e.leader_epoch);
    if (x) {
        if (!rc)
            tier_confirm(l);
        if (x->role == REPLICA_FOLLOWS)
            follower_tell_idle(p);
        else if (!p->closing)
            part_owner(p)->wants_role(part_owner(p), p);
    }
    shard_part_unref(p);
    return rc;
}

static bool leads(const struct part *p)
{
    return !p->closing && !p->s->stopping && !p->s->env.failed && (!p->replica || replica_leads(p));
}

// Appends a batch that the broker has built itself. Returns -EAGAIN if the leadership changes, or there is no room within ROOM_WAIT_NS.
static int append_marker(struct part *p, const uint8_t *batch, size_t n)
{
    struct log_append la = {.bytes = (uint32_t)n};
    struct log_ends was, is;
    la.batch = (uint8_t *)(uintptr_t)batch; // NOLINT(performance-no-int-to-ptr): it is only copied
    log_get_ends(p->log, &was);
    int rc = batch_parse(batch, n, &la.info);
    for (uint64_t until = reactor_now(p->s->r) + ROOM_WAIT_NS; !rc; log_env_wait(&p->s->env, until)) {
        log_get_ends(p->log, &is);
        if (!leads(p) || is.leader_epoch != was.leader_epoch || reactor_now(p->s->r) >= until)
            return -EAGAIN;
        if (!p->hold && append_room(p, la.bytes, la.info.max_timestamp))
            break;
    }
    rc = rc ? rc : log_append(p->log, &la);
    if (rc || p->s->env.failed)
        return rc ? rc : p->s->env.failed;
    acks_push(p->s, p, &la);
    background_start(p->s);
    return 0;
}

// The marker has the producer epoch and coordinator epoch that the log already knows, so that it fences neither of them.
static int end_transaction(struct log *l, int64_t producer_id, bool commit)
{
    struct part *p = log_user(l);
    const struct producer_entry *e = producer_state_find(log_producers(l), producer_id);
    struct batch_builder b = {0};
    struct batch_options how = BATCH_OPTIONS_DEFAULT;
    const uint8_t *batch = NULL;
    size_t n = 0;
    how.producer_id = producer_id;
    how.producer_epoch = e->epoch;
    how.transactional = how.control = true;
    int rc = batch_builder_end_txn(&b, expiry_stamp_ms(p->s->r), commit, SL_MAX(e->coordinator_epoch, 0));
    rc = rc ? rc : batch_builder_finish(&b, &how, NULL, &batch, &n);
    p->refs++;
    rc = rc ? rc : append_marker(p, batch, n);
    shard_part_unref(p);
    batch_builder_destroy(&b);
    return rc;
}

// Appends a *filler*, a batch that only takes up `offsets` offsets.
static int leave_gap(struct log *l, int32_t offsets)
{
    struct part *p = log_user(l);
    uint8_t batch[FILLER_BYTES_MAX];
    p->refs++;
    int rc = append_marker(p, batch, filler_make(batch, 0, offsets, log_newest_time(l)));
    shard_part_unref(p);
    return rc;
}

static void on_damaged(struct log *l, int64_t offset)
{
    damage_report(log_user(l), &(struct log_damage){.segment = offset});
}

static bool on_lacks(struct log *l, int64_t from, int64_t upto)
{
    return damage_doubt_gap(log_user(l), from, upto);
}

const struct tier_owner shard_tier_owner = {.changed = on_changed,
                                            .begin_after = begin_after,
                                            .end_transaction = end_transaction,
                                            .leave_gap = leave_gap,
                                            .damaged = on_damaged,
                                            .lacks = on_lacks};

void part_configure(struct part *p, const struct log_config *cfg)
{
    bool known_local = !log_get_config(p->log)->provisional;
    if (log_get_config(p->log)->mirror && !cfg->mirror) // fetches beyond the end are out of range from now on
        watch_fire_part(p);
    sequence_gaps_before_config(p);
    if (p->replica)
        caching_configure(p, cfg);
    else
        log_set_config(p->log, cfg);
    if (p->s->env.tier)
        tier_open(p->log, known_local);
    if (p->replica)
        tier_lead(p->log, replica_leads(p));
    upkeep_watch_space(p->s);
}

// While the epochs below the local start are lost, the first known epoch seems to begin there. A follower with an older epoch would get
// a wrong end for it, and keep its own diverging records below that offset.
bool shard_knows_epoch(const struct part *p, int32_t epoch)
{
    const struct epoch_cache *epochs = log_epochs(p->log);
    return tier_has_epochs(p->log) || (epochs->count && epoch >= epochs->e[0].epoch) ||
           SL_CANARY(TIER_JUDGES_BLIND);
}

// ---- a follower ---------------------------------------------------------------------------------------------------------------
// The arguments of follower_join, for its fiber.
struct join {
    struct shard *s;
    struct part_key key;
    uint64_t id;            // equals replica->joining while this join is still wanted
    int64_t log_start, end; // the leader's log start offset, and the end of its remote records
    int32_t epoch;          // the leader epoch of the last remote record
};

// Looks the partition up again; NULL if the join is no longer wanted. The fiber holds no reference, so that the partition can be
// deleted while the remote store hangs (T15).
static struct part *joiner(const struct join *j)
{
    struct part *p = shard_find(j->s, &j->key.topic_id, j->key.partition);
    return p && p->replica->joining == j->id && !j->s->stopping ? p : NULL;
}

static void join_fiber(void *arg)
{
    struct join *j = arg;
    struct log_history *h = must_calloc(1, sizeof(*h));
    struct part *p = joiner(j);
    int rc = p ? tier_load_history(p->log, j->log_start, j->end, j->epoch, h) : -ECANCELED;
    if ((p = joiner(j))) {
        p->replica->joining = 0;
        if (rc)
            follower_fail(p, -EREMOTEIO);
        else
            follower_begin_after(p, h);
    }
    if (!p || rc) {
        tier_history_free(h);
        free(h);
    }
    shard_fiber_ends(j->s);
    free(j);
}

void follower_join(struct part *p, int64_t log_start, int64_t end, int32_t epoch)
{
    struct join *j = must_calloc(1, sizeof(*j));
    SL_ASSERT(p->replica->role == REPLICA_FOLLOWS && !follower_busy(p));
    p->replica->joining = ++p->s->row->joins;
    *j = (struct join){p->s, p->key, p->replica->joining, log_start, end, epoch};
    shard_spawn(p->s, join_fiber, j);
}
