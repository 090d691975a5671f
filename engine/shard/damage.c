// See damage.h.
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
    REREADS = 3,       // of one offset, before its batches are checked
    NO_COPY_LAGS = 10, // times replica.lag.time.max.ms, until a repair without a sound copy is tried again
};
static const uint64_t SECOND = 1000ull * 1000 * 1000;
static const uint64_t CHECK_PAUSE_NS = SECOND / 10, RETRY_NS = SECOND;
// Consumers that read the same batches within this time are several that keep pace, not one that is stuck.
static const uint64_t REREAD_GAP_NS = SECOND / 5;

struct damage {
    bool checking, found;
    int64_t check_offset;
    uint64_t check_bytes, check_after;
    struct log_damage at;
    uint64_t repair_after;
    uint64_t
        no_copy_until; // the leader of no_copy_epoch had no sound copy: until then this replica serves as it is
    int32_t no_copy_epoch;
    uint64_t pass_on_after; // pass_on
    int64_t shared_gap;     // an offset plus one, at which the leader had no records either
};

static uint64_t now_of(const struct part *p)
{
    return reactor_now(p->s->r);
}

static uint64_t no_copy_ns(const struct part *p)
{
    return NO_COPY_LAGS * part_owner(p)->lag_ns;
}

// ---- noticing -----------------------------------------------------------------------------------------------------------------
static void report(struct part *p, const struct log_damage *at)
{
    char path[1500];
    log_damage_path(p->log, at, path, sizeof(path));
    sl_log(SL_ERROR, "shard", "damaged batch partition=%s-%d file=%s position=%u: %s", log_topic(p->log),
           p->key.partition, path, at->position,
           p->replica ? "it is repaired from another replica, if one is in sync"
                      : "there is no replica to repair it from");
    reactor_count(p->s->r, METRIC_SEGMENTS_DAMAGED, 1);
}

// Only the segment that was last found damaged is remembered: readers run into the others again.
static void check_fiber(void *arg)
{
    struct part *p = arg;
    struct damage *d = p->damage;
    struct shard *s = p->s;
    struct log_damage at;
    p->readers++;
    int rc = part_truncates(p) ? 0 : log_find_damage(p->log, d->check_offset, d->check_bytes, &at);
    if (rc > 0 && !(d->found && d->at.segment == at.segment)) {
        *d = (struct damage){.found = true, .at = at};
        report(p, &at);
    }
    d->checking = false;
    d->check_after = now_of(p) + (rc > 0 ? 100 : 1) * CHECK_PAUSE_NS;
    if (!p->closing && !s->stopping)
        damage_resign(p);
    part_read_ends(p);
    shard_fiber_ends(s);
}

void damage_suspect(struct part *p, int64_t offset, uint64_t bytes)
{
    if (!p->damage)
        p->damage = calloc(1, sizeof(*p->damage));
    struct damage *d = p->damage;
    if (!d || d->checking || now_of(p) < d->check_after || p->closing || part_is_frozen(p) ||
        p->s->stopping || SL_CANARY(DAMAGE_UNNOTICED))
        return;
    d->checking = true;
    d->check_offset = offset;
    d->check_bytes = bytes;
    p->refs++;
    shard_spawn(p->s, check_fiber, p);
}

bool damage_doubt_gap(struct part *p, int64_t from, int64_t upto)
{
    bool alone = !p->replica || (replica_leads(p) && !p->replica->lead.peers_n);
    if (!alone && !p->damage && !(p->damage = calloc(1, sizeof(*p->damage))))
        return true;
    struct damage *d = p->damage;
    if (alone || d->shared_gap == from + 1) {
        sl_log(SL_WARN, "shard",
               "a segment is uploaded without offsets that no replica has partition=%s-%d from=%lld to=%lld",
               log_topic(p->log), p->key.partition, (long long)from, (long long)upto - 1);
        return false;
    }
    struct log_damage at = log_gap_at(p->log, from);
    if (!d->checking && !(d->found && d->at.gap && d->at.segment == at.segment)) {
        *d = (struct damage){.found = true, .at = at};
        report(p, &at);
    }
    damage_resign(p);
    return true;
}

void damage_report(struct part *p, const struct log_damage *at)
{
    if (at->gap)
        (void)damage_doubt_gap(p, SL_MAX(at->segment, at->offset), INT64_MAX);
    else
        damage_suspect(p, at->segment, UINT64_MAX);
}

// Consumers share one count, which only reads from files touch. NULL: this read is not counted.
static struct reread *reread_of(struct part *p, int32_t follower, const struct log_read *rd)
{
    if (follower < 0)
        return rd->pieces[0].ext->cache ? &p->reread : NULL;
    for (uint32_t i = 0; i < p->replica->lead.peers_n; i++)
        if (p->replica->lead.peers[i].is.id == follower)
            return &p->replica->lead.peers[i].reread;
    return NULL;
}

// A leader that has given up on its own repair resigns all the same when a follower needs the batch. Else two damaged replicas
// would hand the leadership to each other, and never to a third. Not often: all copies may be damaged.
static void pass_on(struct part *p)
{
    struct damage *d = p->damage;
    if (!d || !d->no_copy_until || !p->replica->lead.peers_in_sync || now_of(p) < d->pass_on_after)
        return;
    d->pass_on_after = now_of(p) + no_copy_ns(p);
    d->no_copy_until = 0;
    damage_resign(p);
}

void damage_on_read(struct part *p, int32_t follower, const struct log_read *rd)
{
    bool stuck = rd->err == -EBADMSG;
    struct reread *x = rd->pieces_n ? reread_of(p, follower, rd) : NULL;
    if (x) {
        if (x->offset != rd->offset)
            *x = (struct reread){.offset = rd->offset};
        if (follower >= 0 || now_of(p) >= x->again_after) {
            x->again_after = now_of(p) + REREAD_GAP_NS;
            stuck = ++x->count >= REREADS;
        }
    }
    if (!stuck)
        return;
    damage_suspect(p, rd->offset, SL_MAX(rd->bytes, 1u));
    if (follower >= 0)
        pass_on(p);
}

// ---- repairing ----------------------------------------------------------------------------------------------------------------
bool damage_awaits_repair(const struct part *p)
{
    return p->damage && p->damage->found && !p->damage->no_copy_until;
}

void damage_resign(struct part *p)
{
    struct damage *d = p->damage;
    if (!d || !d->found || !p->replica || now_of(p) < d->no_copy_until)
        return;
    if (d->no_copy_until && !replica_leads(p)) // a follower tries again where it is
        return;
    d->no_copy_until = 0;
    replica_resign(p, "its log has a damaged batch");
}

bool damage_repair_due(const struct part *p)
{
    const struct damage *d = p->damage;
    return d && d->found && !part_truncates(p) && !part_is_frozen(p) && now_of(p) >= d->repair_after &&
           (now_of(p) >= d->no_copy_until || p->replica->epoch != d->no_copy_epoch);
}

void damage_on_truncation(struct part *p)
{
    if (p->damage)
        p->damage->no_copy_epoch = -1;
}

static void repair_ended(struct part *p, const struct log_damage *at, int rc)
{
    struct damage *d = p->damage;
    char path[1500];
    log_damage_path(p->log, at, path, sizeof(path));
    if (rc > 0) {
        sl_log(SL_INFO, "shard", "damaged segment repaired from the leader partition=%s-%d file=%s",
               log_topic(p->log), p->key.partition, path);
        reactor_count(p->s->r, METRIC_SEGMENTS_REPAIRED, 1);
        upkeep_trash_later(p->s);
    } else if (rc < 0 && rc != -ECANCELED) {
        SL_LOG_EVERY(10000, SL_ERROR, "shard",
                     "repair of a damaged segment failed partition=%s-%d file=%s error=%s", log_topic(p->log),
                     p->key.partition, path, rc == -ENODATA ? "the leader has no valid copy" : strerror(-rc));
    }
    if (d->at.segment != at->segment) // another one was found meanwhile
        return;
    bool shared = at->gap && rc == -ENODATA;
    if (rc >= 0 || shared) {
        *d = (struct damage){.checking = d->checking,
                             .check_offset = d->check_offset,
                             .check_bytes = d->check_bytes,
                             .shared_gap = shared ? at->offset + 1 : 0};
        p->uncleanable = false;
    } else if (rc == -ENODATA || rc == -EBADMSG) {
        d->no_copy_until = now_of(p) + no_copy_ns(p);
    } else {
        d->repair_after = now_of(p) + (rc == -ECANCELED ? CHECK_PAUSE_NS : RETRY_NS);
    }
}

void damage_repair(struct part *p, struct repair_source *leader)
{
    struct shard *s = p->s;
    struct log_damage at = p->damage->at;
    int32_t epoch = p->replica->epoch;
    struct compactor *c = compactor_create(s->r, &s->cfg.compactor);
    p->refs++;
    int rc = c ? log_repair(p->log, &at, c, leader) : -ENOMEM;
    compactor_destroy(c);
    if (rc == -EIO && !s->env.failed)
        background_fail(s, "repairing a segment", rc);
    if (rc == -ENODATA || rc == -EBADMSG)
        p->damage->no_copy_epoch = epoch;
    if (!p->closing)
        repair_ended(p, &at, rc);
    shard_part_unref(p);
}
