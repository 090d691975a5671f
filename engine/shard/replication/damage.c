// Checks and repairs segments that are corrupt or lack records (*damage*). damage.h has the interface, and engine/log/clean/repair.h
// rewrites the files.
//
// 1. A sign of damage puts the partition on its reactor's list, which the reactor's first shard (the *front*) keeps. A fiber *visits*
//    each listed partition every 100 ms, until nothing is left to repair.
// 2. A visit reads each suspect segment, logs its damage, and repairs it locally if that is possible.
// 3. Otherwise the replica resigns from the ISR, and engine/repl calls damage_repair to fetch the records from other replicas. In one
//    *round* the replica asks once for each damaged segment.
// 4. If a follower's round finds no valid copy, the replica *tolerates* the damage: it rejoins the ISR, and readers get an error at those
//    offsets. Another round follows under each new leader, and after growing pauses.
//
// A *gap* is records that are missing at the end of a segment. If all followers ask the leader for the same gap, no replica has it. The
// leader then logs the loss and writes *fillers*, batches that stand in for those offsets. If a write of the repair fails with EIO, the
// log directory goes offline. After other errors, such as a full disk, the repair is tried again.
#include "engine/shard/shard_private.h"

#include "engine/base/backoff.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "engine/log/recover/judge.h"
#include "engine/log/summary.h"
#include "engine/shard/replication/damage_probe.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VISIT_NS    (SECOND / 10)
#define RETRY_NS    SECOND
#define GAP_WAIT_NS (2 * SECOND) // for a follower to show that it has a part of the missing records
// Until damage is checked again, since read errors may pass and damage may grow. The pause doubles each time.
#define RECHECK_NS     (10 * SECOND)
#define RECHECK_MAX_NS (3600 * SECOND)
// The longest pause between rounds, as a multiple of replica.lag.time.max.ms.
enum { NO_COPY_LAGS = 10 };

#define EACH_SUSPECT_OR_DAMAGED(s, p)                                                                        \
    for (struct segment * (s) = log_doubted_segment((p)->log, -1); (s);                                      \
         (s) = log_doubted_segment((p)->log, (s)->base_offset))

// The repair state of one partition. Times are monotonic ns.
struct damage {
    struct list_node node; // on damage_watch.parts
    struct part *part;
    uint32_t counted;                   // its damaged segments, as counted in METRIC_SEGMENTS_UNREPAIRED
    bool repairing;                     // a fiber is rewriting one of its segments
    uint64_t repair_after, alone_after; // the earliest next repair from other replicas, and local repair
    uint64_t recheck_at, recheck_ns;    // when the damaged segments are checked again, and that pause
    int32_t round_epoch;                // the leader epoch in which the last round began
    uint64_t next_round;                // when the next round begins; UINT64_MAX while one is under way
    // The pause after a round. It begins short, since other replicas may soon have more records, and doubles each time.
    uint64_t round_ns;
    // Not 0: a round has failed, and the replica serves as it is. A leader does so only until this time.
    uint64_t tolerated_until;
    // The earliest times at which a failed read makes a tolerating leader resign again, a gap is accepted as lost, and the aborted
    // transactions are read from the batches again.
    uint64_t pass_on_after, accept_after, aborts_after;
    struct offset_range give_up; // sluice.damage.give.up, as last seen
    int32_t followers[64];       // the broker id for each bit of segment_damage.lacking
    uint32_t followers_n;
};

static uint64_t now_of(const struct part *p)
{
    return reactor_now(p->s->r);
}

static uint64_t no_copy_ns(const struct part *p)
{
    return NO_COPY_LAGS * part_owner(p)->lag_ns;
}

// Returns whether this is a standalone broker's metadata log. That broker replaces the file from memory when no_copy is set.
static bool is_metadata(const struct part *p)
{
    return !strcmp(log_topic(p->log), METADATA_TOPIC);
}

static bool leads(const struct part *p)
{
    return p->replica && p->replica->role == REPLICA_LEADS;
}

static bool is_only_replica(const struct part *p)
{
    return !p->replica || (leads(p) && !p->replica->lead.peers_n);
}

// Returns whether no other replica could take over the leadership and supply a copy.
static bool is_on_its_own(const struct part *p)
{
    return !p->replica || (leads(p) && !p->replica->lead.peers_in_sync);
}

static bool is_available(const struct part *p)
{
    return !p->closing && !p->s->stopping && !p->s->env.failed && !part_truncates(p) && !part_is_frozen(p);
}

static bool has_work(const struct part *p)
{
    return log_doubted_segment(p->log, -1) || log_lacks_aborts(p->log);
}

// Returns the first damaged segment for which this round has not yet failed to find a copy, or NULL.
static struct segment *first_untried(const struct part *p)
{
    EACH_SUSPECT_OR_DAMAGED(s, p)
    {
        if (s->damage.cause && !s->damage.no_copy)
            return s;
    }
    return NULL;
}

// ---- reports ------------------------------------------------------------------------------------------------------------------
// Returns one range from the segment's first damaged byte and offset to its last.
static struct damaged_range extent_of(const struct segment *s)
{
    const struct segment_damage *d = &s->damage;
    if (!d->ranges_n)
        return (struct damaged_range){0};
    const struct damaged_range *last = &d->ranges[d->ranges_n - 1];
    return (struct damaged_range){d->ranges->position, last->end, d->ranges->from, last->upto};
}

static void report_found(struct part *p, const struct segment *s)
{
    char path[SL_PATH_BYTES], where[100] = "";
    struct damaged_range r = extent_of(s);
    segment_path(s, SEG_LOG, path, sizeof(path));
    if (r.from < r.upto)
        (void)snprintf(where, sizeof(where), " position=%u offsets=%lld-%lld", r.position, (long long)r.from,
                       (long long)r.upto - 1);
    sl_log(SL_ERROR, "shard", "damaged batch partition=%s-%d file=%s%s: %s", log_topic(p->log),
           p->key.partition, path, where, s->damage.cause);
    reactor_count(p->s->r, METRIC_SEGMENTS_DAMAGED, 1);
}

// No valid copy of the segment's damage was found, so this tells the operator what to do. If the batches are valid and only contradict
// leader-epoch-checkpoint, they are served instead.
static void note_no_copy(struct part *p, struct segment *s, const char *why)
{
    char path[SL_PATH_BYTES];
    const char *topic = log_topic(p->log);
    struct damaged_range r = extent_of(s);
    long long first = r.from, last = r.upto - 1;
    segment_path(s, SEG_LOG, path, sizeof(path));
    bool metadata = is_metadata(p);
    // With epochs_only, any other damage gets its turn after the next check.
    s->damage.no_copy = metadata || !s->damage.epochs_only;
    if (!s->damage.no_copy) {
        sl_log(SL_WARN, "shard",
               "leader-epoch-checkpoint does not match valid batches, which are served as they are "
               "partition=%s-%d file=%s",
               topic, p->key.partition, path);
        log_distrust_epochs(p->log);
        EACH_SUSPECT_OR_DAMAGED(other, p)
        {
            other->damage.suspect = true;
        }
    } else if (metadata) {
        sl_log(SL_ERROR, "shard", "a metadata file is damaged, and will be replaced from memory file=%s",
               path);
    } else if (first <= last) {
        const char *remote = log_get_config(p->log)->tiered
                                 ? "If the segment is uploaded, the remote copy soon takes its place. "
                                 : "";
        sl_log(SL_ERROR, "shard",
               "damaged records cannot be repaired: %s partition=%s-%d file=%s offsets=%lld-%lld; "
               "consumers stop there. %sTo give them up: "
               "sluice topic alter %s sluice.damage.give.up=%d:%lld-%lld",
               why, topic, p->key.partition, path, first, last, remote, topic, p->key.partition, first, last);
    }
}

static void count_unrepaired(struct part *p)
{
    uint32_t n = 0;
    EACH_SUSPECT_OR_DAMAGED(s, p)
    {
        n += s->damage.cause != NULL;
    }
    reactor_count(p->s->r, METRIC_SEGMENTS_UNREPAIRED, (uint64_t)n - p->damage->counted);
    p->damage->counted = n;
}

// ---- missing records ----------------------------------------------------------------------------------------------------------
// Returns the broker's bit in segment_damage.lacking. Returns 0 if no bit is left, and that broker then never counts as lacking the
// records.
static uint64_t bit_of(struct damage *d, int32_t broker)
{
    for (uint32_t i = 0; i < SL_ARRAY_LEN(d->followers); i++) {
        if (i == d->followers_n)
            d->followers[d->followers_n++] = broker;
        if (d->followers[i] == broker)
            return UINT64_C(1) << i;
    }
    return 0;
}

// Returns the offsets that are missing after the segment's last byte, or NULL.
static const struct damaged_range *gap_of(const struct segment *s)
{
    const struct segment_damage *d = &s->damage;
    return d->lacks_end && d->ranges_n && d->ranges[d->ranges_n - 1].position == s->size
               ? &d->ranges[d->ranges_n - 1]
               : NULL;
}

bool damage_plan_probe(const struct part *p, int64_t *offset, int32_t *last_epoch)
{
    struct log_ends e;
    const struct segment *s = log_segment_at(p->log, *offset);
    log_get_ends(p->log, &e);
    for (uint32_t i = 0; s && i < s->damage.ranges_n; i++) {
        if (s->damage.ranges[i].upto <= *offset)
            continue;
        *offset = s->damage.ranges[i].upto;
        *last_epoch = epoch_cache_for_offset(log_epochs(p->log), *offset - 1);
        return *offset < e.appended_end;
    }
    return false;
}

void damage_on_failed_probe(struct part *p, int64_t offset)
{
    struct segment *s = log_segment_at(p->log, offset);
    const struct damaged_range *gap = s ? gap_of(s) : NULL;
    if (gap && offset > gap->from)
        s->damage.partly_held = true;
}

// A follower asks for the first offset that it lacks. So a fetch at the start of a gap shows that it lacks the gap too, and a fetch
// inside the gap shows that it has a part.
static void note_lacking(struct part *p, int32_t follower, int64_t offset)
{
    struct segment *s = log_segment_at(p->log, offset);
    const struct damaged_range *gap = s ? gap_of(s) : NULL;
    if (!gap)
        return;
    s->damage.partly_held |= offset > gap->from;
    if (offset == gap->from && !(s->damage.lacking & bit_of(p->damage, follower))) {
        s->damage.lacking |= bit_of(p->damage, follower);
        p->damage->accept_after = now_of(p) + GAP_WAIT_NS;
    }
}

// Lets readers skip the gap. That is not stored, so it lasts only until the next crash.
static void skip_gap(struct segment *s)
{
    s->damage.lacks_end = false;
    s->damage.suspect = true;
}

// Accepts a gap as lost once every follower lacks it. The local repair then puts fillers there, which survive a crash, and which the
// followers fetch. If it cannot, as on a full disk, readers skip the gap from the next visit on.
static void accept_if_all_lack(struct part *p, struct segment *s)
{
    const struct damaged_range *gap = p->damage->repairing ? NULL : gap_of(s);
    if (gap && s->damage.gap_accepted)
        skip_gap(s);
    if (!gap || s->damage.gap_accepted || !leads(p) || s->damage.partly_held ||
        now_of(p) < p->damage->accept_after)
        return;
    for (uint32_t i = 0; i < p->replica->lead.peers_n; i++)
        if (!(s->damage.lacking & bit_of(p->damage, p->replica->lead.peers[i].is.id)))
            return;
    sl_log(SL_ERROR, "shard",
           "missing records are lost: no replica has them, and consumers skip them partition=%s-%d "
           "offsets=%lld-%lld",
           log_topic(p->log), p->key.partition, (long long)gap->from, (long long)gap->upto - 1);
    s->damage.gap_accepted = true;
    if (gap->upto - s->base_offset > INT32_MAX) // more offsets than a segment can index
        skip_gap(s);
}

// ---- repairing ----------------------------------------------------------------------------------------------------------------
// Fiber. Runs log_repair on the segment, logs the outcome, and returns that function's result.
static int repair(struct part *p, const struct segment *segment, struct repair_source *from)
{
    char path[SL_PATH_BYTES];
    struct shard *s = p->s;
    struct compactor *c = compactor_create(s->r, &s->cfg.compactor);
    segment_path(segment, SEG_LOG, path, sizeof(path));
    SL_ASSERT(!p->damage->repairing);
    p->damage->repairing = true;
    int64_t base = segment->base_offset;
    int rc = c ? log_repair(p->log, base, c, from) : -ENOMEM;
    // Readers need to know where the remaining damage lies.
    if (rc == REPAIRED_PARTLY)
        (void)log_check_segment(log_segment_at(p->log, base));
    p->damage->repairing = false;
    compactor_destroy(c);
    count_unrepaired(p);
    if (rc > 0) {
        sl_log(SL_INFO, "shard", "damaged segment %s %s partition=%s-%d file=%s",
               rc == REPAIRED ? "repaired" : "partly repaired",
               from->replicas_n ? "from other replicas" : "locally", log_topic(p->log), p->key.partition,
               path);
        reactor_count(s->r, METRIC_SEGMENTS_REPAIRED, rc == REPAIRED);
        p->damage->round_ns = RETRY_NS;
        p->uncleanable = false;
        p->damage->aborts_after = 0;
        upkeep_trash_later(s);
    } else if (rc == -EIO && !s->env.failed) {
        // A write has failed. That is never retried, and takes the log directory offline (S8).
        background_fail(s, "repairing a segment", rc);
    } else if (rc && rc != -ECANCELED && rc != -ENODATA && rc != -ESTALE) {
        SL_LOG_EVERY(10000, SL_ERROR, "shard",
                     "repair of a damaged segment failed partition=%s-%d file=%s error=%s", log_topic(p->log),
                     p->key.partition, path, strerror(-rc));
    }
    return rc;
}

bool damage_awaits_repair(const struct part *p)
{
    const struct damage *d = p->damage;
    return d && !d->tolerated_until && (d->repairing || has_work(p));
}

// Returns the segment to repair next from other replicas, or NULL. A leader prefers to resign first. It repairs while leading only if it
// cannot resign, if resigning was of no use, or if the operator has given the records up.
static struct segment *next_to_repair(const struct part *p)
{
    if (is_only_replica(p))
        return NULL;
    bool still_leads = p->replica->resigned_at && now_of(p) >= p->replica->resigned_at + HAND_OVER_WAIT_NS;
    bool any = !leads(p) || is_on_its_own(p) || still_leads || p->damage->tolerated_until;
    EACH_SUSPECT_OR_DAMAGED(s, p)
    {
        if (s->damage.cause && !s->damage.no_copy && (any || log_may_give_up(s)))
            return s;
    }
    return NULL;
}

void damage_resign(struct part *p)
{
    const struct damage *d = p->damage;
    if (d && p->replica && d->counted && !d->tolerated_until &&
        !(leads(p) && (d->repairing || next_to_repair(p))))
        replica_resign(p, "its log has a damaged batch");
}

bool damage_repair_due(const struct part *p)
{
    const struct damage *d = p->damage;
    return d && !d->repairing && is_available(p) && now_of(p) >= d->repair_after && next_to_repair(p);
}

void damage_repair(struct part *p, struct repair_source *from)
{
    if (!damage_repair_due(p))
        return;
    struct damage *d = p->damage;
    struct segment *s = next_to_repair(p);
    int64_t base = s->base_offset;
    p->refs++;
    int rc = repair(p, s, from);
    s = log_segment_at(p->log, base);
    if ((rc == -ENODATA || rc == -EBADMSG) && s && s->damage.cause && !from->cancelled)
        note_no_copy(p, s, "the leader has no valid copy, nor has any replica that responds");
    else if (rc == -ESTALE && s && s->damage.cause && !from->cancelled)
        s->damage.no_copy = true; // the damage has diverged from the leader, so the next fetch truncates it
    else if (rc <= 0)
        d->repair_after = now_of(p) + (rc == -ECANCELED ? VISIT_NS : RETRY_NS);
    // The outcome of a transaction is unknown. The next leader may have an intact transaction index, so this counts as a failed read.
    if (from->needs_outcome)
        damage_on_failed_read(p, -1, base);
    shard_part_unref(p);
}

// Tries again at once if the operator has changed sluice.damage.give.up for this partition.
static void follow_setting(struct part *p)
{
    struct damage *d = p->damage;
    const struct offset_range *give_up = &log_get_config(p->log)->give_up;
    if (memcmp(give_up, &d->give_up, sizeof(*give_up)) != 0 && give_up->partition == p->key.partition) {
        d->next_round = d->alone_after = 0;
        d->round_ns = RETRY_NS;
    }
    d->give_up = *give_up;
}

// Begins a round under each new leader and after each pause. Ends the round when every damaged segment was tried in vain.
static void plan_rounds(struct part *p)
{
    struct damage *d = p->damage;
    if (leads(p) && now_of(p) >= d->tolerated_until)
        d->tolerated_until = 0;
    if (p->replica->role == REPLICA_RESTS || is_only_replica(p) || d->repairing)
        return;
    if (p->replica->epoch != d->round_epoch || now_of(p) >= d->next_round) {
        d->round_epoch = p->replica->epoch;
        d->next_round = UINT64_MAX;
        EACH_SUSPECT_OR_DAMAGED(s, p)
        {
            s->damage.no_copy = false;
        }
    } else if (d->counted && !first_untried(p) && d->next_round == UINT64_MAX) {
        d->next_round = now_of(p) + d->round_ns;
        d->round_ns = SL_MIN(2 * d->round_ns, no_copy_ns(p));
        if (!leads(p))
            d->tolerated_until = now_of(p) + no_copy_ns(p);
    }
}

// ---- visits -------------------------------------------------------------------------------------------------------------------
// Fiber. Reads the segment's file, and reports new damage. Returns false if the segment is not known to be damaged, and `s` may then
// be gone.
static bool check(struct part *p, struct segment *s)
{
    struct damage *d = p->damage;
    bool known = s->damage.cause;
    struct damaged_range was = extent_of(s);
    if (log_check_segment(s) <= 0)
        return false;
    struct damaged_range is = extent_of(s);
    // If the damage has changed, a new attempt has to be made, and its message has to name the new offsets.
    s->damage.no_copy &= is.from == was.from && is.upto == was.upto;
    if (!known) {
        report_found(p, s);
        d->tolerated_until = d->next_round = 0;
        d->round_ns = RETRY_NS;
        d->recheck_ns = RECHECK_NS;
        d->recheck_at = now_of(p) + RECHECK_NS;
    }
    return true;
}

// Fiber. Checks the segment if it is suspect, and repairs it if that needs no other replica.
static void visit_segment(struct part *p, struct segment *s)
{
    struct damage *d = p->damage;
    accept_if_all_lack(p, s);
    if ((s->damage.suspect && !check(p, s)) || d->repairing || !is_available(p))
        return;
    // Startup reads the metadata log before it finishes an interrupted repair. A snapshot replaces the damage instead.
    bool is_replaced = is_metadata(p) && !SL_CANARY(METADATA_REPAIRED_IN_PLACE);
    if (!is_replaced && log_can_repair_alone(s, is_only_replica(p))) {
        int rc = now_of(p) < d->alone_after ? 1 : repair(p, s, &(struct repair_source){0});
        if (rc <= 0)
            d->recheck_at = d->alone_after = now_of(p) + RECHECK_NS;
    } else if (is_only_replica(p) && !s->damage.no_copy) {
        note_no_copy(p, s, "there is no other replica");
    }
}

// Fiber. Visits each suspect or damaged segment of the partition, and frees the partition's state when no work is left.
static void visit(struct part *p)
{
    struct damage *d = p->damage;
    bool rechecks = d->counted && !d->repairing && now_of(p) >= d->recheck_at;
    if (rechecks) {
        d->recheck_ns = backoff_next(d->recheck_ns, RECHECK_NS, RECHECK_MAX_NS);
        d->recheck_at = now_of(p) + d->recheck_ns;
    }
    follow_setting(p);
    int64_t base = -1;
    for (struct segment *s; is_available(p) && (s = log_doubted_segment(p->log, base));) {
        uint32_t counted = d->counted;
        base = s->base_offset;
        s->damage.suspect |= rechecks;
        visit_segment(p, s);
        count_unrepaired(p);
        if (is_available(p) && (leads(p) || d->counted > counted))
            damage_resign(p);
    }
    // Rebuilds a lost list of aborted transactions. A transaction may span several gaps, so this waits for the last repair.
    if (log_lacks_aborts(p->log) && is_available(p) && !d->repairing && !first_untried(p) &&
        now_of(p) >= d->aborts_after && log_restore_aborts(p->log))
        d->aborts_after = now_of(p) + d->recheck_ns;
    if (!d->repairing && is_available(p) && !has_work(p))
        log_note_repaired(p->log);
    if (!d->repairing && (p->closing || p->s->env.failed || !has_work(p)))
        damage_forget(p);
    else if (p->replica && is_available(p))
        plan_rounds(p);
}

static void visit_later(struct shard *front, uint64_t ns)
{
    struct damage_watch *w = &front->damage;
    if (!w->running && !front->stopping && !list_empty(&w->parts))
        timer_set(front->r, &w->timer, reactor_now(front->r) + ns);
}

static void visit_all(void *arg)
{
    struct shard *front = arg;
    struct damage_watch *w = &front->damage;
    uint32_t left = 0;
    list_foreach(n, &w->parts)
    {
        left++;
    }
    for (struct list_node *n; left-- && (n = list_pop_front(&w->parts));) {
        struct part *p = list_entry(n, struct damage, node)->part;
        list_push_back(&w->parts, n);
        p->refs++;
        visit(p);
        shard_part_unref(p);
        if (reactor_turn_spent(front->r))
            fiber_yield();
    }
    w->running = false;
    visit_later(front, VISIT_NS);
    shard_fiber_ends(front);
}

static void visit_due(struct timer *t)
{
    struct shard *front = SL_CONTAINER_OF(t, struct shard, damage.timer);
    front->damage.running = true;
    shard_spawn(front, visit_all, front);
}

// ---- signs of damage ----------------------------------------------------------------------------------------------------------
static void watch(struct part *p)
{
    if (!p || p->damage)
        return;
    p->damage = must_calloc(1, sizeof(*p->damage));
    *p->damage = (struct damage){.part = p, .recheck_ns = RECHECK_NS, .round_ns = RETRY_NS};
    list_push_back(&shard_front(p->s)->damage.parts, &p->damage->node);
    visit_later(shard_front(p->s), 0);
}

static void on_suspected(struct log_home *home)
{
    watch(log_user(log_of_home(home)));
}

void damage_report(struct part *p, const struct log_damage *at)
{
    struct segment *s = log_segment_at(p->log, at->segment);
    if (!s)
        return;
    // Without another replica to ask, readers skip the gap, and each start reports it.
    s->lacks_end |= at->gap && is_only_replica(p);
    if (at->gap && !s->damage.lacks_end && !s->damage.gap_accepted && !is_only_replica(p)) {
        s->damage.lacks_end = s->damage.suspect = true;
        s->damage.lacking = 0;
        on_suspected(s->log);
    }
    (void)segment_suspect(s);
}

bool damage_doubt_gap(struct part *p, int64_t from, int64_t upto)
{
    if (is_only_replica(p) || log_segment_at(p->log, from)->damage.gap_accepted) {
        sl_log(SL_WARN, "shard",
               "a segment is uploaded without offsets that no replica has partition=%s-%d from=%lld to=%lld",
               log_topic(p->log), p->key.partition, (long long)from, (long long)upto - 1);
        return false;
    }
    damage_report(p, &(struct log_damage){.segment = from, .gap = true});
    return true;
}

// A leader whose own repair has failed resigns all the same when a reader needs the batch, because a replica of Kafka or of an older
// release may serve more as the leader. It does so rarely, since all copies may be damaged.
void damage_on_failed_read(struct part *p, int32_t follower, int64_t offset)
{
    struct damage *d = p->damage;
    if (!d || !leads(p))
        return;
    if (follower >= 0)
        note_lacking(p, follower, offset);
    if (d->tolerated_until && !is_on_its_own(p) && now_of(p) >= d->pass_on_after) {
        d->pass_on_after = now_of(p) + no_copy_ns(p);
        d->tolerated_until = 0;
    }
}

int64_t damage_end(struct part *p, int64_t offset)
{
    const struct segment *s = log_segment_at(p->log, offset);
    if (!s || !p->damage || s->damage.epochs_only)
        return offset;
    for (uint32_t i = 0; i < s->damage.ranges_n; i++)
        if (s->damage.ranges[i].from <= offset && offset < s->damage.ranges[i].upto)
            return s->damage.ranges[i].upto;
    // No known range has this offset, so the damage has grown and needs another check soon.
    p->damage->recheck_at = SL_MIN(p->damage->recheck_at, now_of(p) + RECHECK_NS);
    return offset;
}

bool damage_is_final(const struct part *p, int64_t offset)
{
    const struct segment *s = log_segment_at(p->log, offset);
    return is_only_replica(p) && s && s->damage.no_copy && !log_can_repair_alone(s, true) &&
           !log_get_config(p->log)->tiered;
}

void damage_on_truncation(struct part *p)
{
    if (!p->damage)
        return;
    p->damage->next_round = 0;
    // The last segment is a new object after a truncation and knows of no damage, so it is checked again.
    damage_report(p, &(struct log_damage){.segment = INT64_MAX});
}

// ---- start and stop -----------------------------------------------------------------------------------------------------------
void damage_init(struct shard *s)
{
    list_init(&s->damage.parts);
    timer_init(&s->damage.timer, visit_due);
}

void damage_start(struct shard *s)
{
    s->env.suspected = on_suspected;
    for (struct part *p = s->parts; p; p = p->hh.next) {
        struct log_damage at;
        if (log_lacks_aborts(p->log))
            watch(p);
        // In a cluster, a replica reports what recovery has found when it gets its first role (replica.c).
        for (uint32_t i = 0; !s->cfg.clustered && log_next_finding(p->log, false, &i, &at);)
            damage_report(p, &at);
    }
}

void damage_stop(struct shard *s)
{
    timer_cancel(s->r, &s->damage.timer);
}

void damage_forget(struct part *p)
{
    if (!p->damage)
        return;
    // During a shutdown the reactor may already be gone.
    if (!shard_front(p->s)->stopping)
        reactor_count(p->s->r, METRIC_SEGMENTS_UNREPAIRED, -(uint64_t)p->damage->counted);
    list_remove(&p->damage->node);
    free(p->damage);
    p->damage = NULL;
}
