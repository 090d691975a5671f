// Times the writes of followers and of this broker's own disks, and takes a replica that is far slower than the others out of the ISR.
// See docs/internals/slow-nodes.md.
//
// 1. Each reactor keeps an *account* for each log directory of its followers and of its own broker. An account runs one *sample* at a
//    time, which times one write.
// 2. A follower's sample begins when records are ready for it, or are sent. It ends when the partition that was sent first reports
//    progress, so it measures one round and not the backlog. A sample of the own disk runs from an append until it could be acknowledged.
// 3. While samples run, a timer checks them every 25 ms. slowness.c decides whether an account is an *outlier*.
// 4. If enough replicas remain, as counted by a census (isr_census.h), leader.c proposes an ISR without an outlier. The follower then
//    stays out for a *probation*. If the own disk is the outlier, engine/repl hands the leaderships over. remedy.c has these rules.
//
// To avoid blaming a healthy follower, samples leave out pauses of this reactor, and replicas that are throttled or catch up in the
// background. A *row* is the shards of one reactor, and the *front* is the first of them.
#include "engine/shard/health/slow_replicas.h"

#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/shard/health/fragile_topics.h"
#include "engine/shard/replication/isr_census.h"
#include "engine/shard/shard_private.h"
#include "engine/shard/health/slowness.h"

#include <stdlib.h>

// The timer's period, and how late it has to be to show that this reactor was paused.
static const uint64_t CHECK_NS = 25 * MS, OWN_PAUSE_NS = 50 * MS;
// A sample is ended after this long, since its partition alone may have failed.
static const uint64_t SAMPLE_MAX_NS = 3 * SECOND;
// The time that a follower gets to find a new leader, and to create the log.
static const uint64_t NEW_ROLE_NS = 3 * SECOND;
// Partitions that were written within this time shrink their ISRs together.
static const uint64_t RECENT_NS = 5 * SECOND;
// A follower's last fetch, or its report of a slow disk, counts for this long.
static const uint64_t SILENT_NS = 3 * SECOND;
// A broker is missed if no storage thread has had a fetch from it for this long.
static const uint64_t MISSED_NS = 2 * SECOND;
// The longest time between two visits of an idle partition that a fetch session has parked.
static const uint64_t PARKED_NS = 3 * SECOND;
// The own disk stops counting as slow if it was not compared with followers for this long.
static const uint64_t UNCOMPARED_NS = 30 * SECOND;
// The `broker` of an account for one of this broker's own directories.
enum { SELF = -1 };

// The account of one log directory of one broker. Topics with write caching have a separate account, because they mostly wait only for
// the page cache. Times are monotonic ns.
struct slow_account {
    struct slowness s;
    struct slow_account *next;
    int32_t broker;           // a follower's id, or SELF
    struct sl_uuid directory; // the directory's id; for SELF, made from its number
    bool cached, was_outlier; // it is for topics with write caching; it was an outlier at the last check
    uint32_t slot;            // its index in health.slow_until
    int64_t broker_epoch;     // the follower's, at the last slow_attach; -1: none yet
    uint32_t behind;          // how many in-sync partitions lack records there
    uint64_t sample;          // the number of the running sample
    uint64_t sent_at;         // when that sample's records were sent; 0: not yet
    uint64_t reported_at;     // the follower's last fetch with SLOW_DISK_RACK
    uint64_t compared_at;     // for SELF: the last append as a leader, when it was compared with followers
};

// The accounts and the timer of one reactor.
struct slow_watch {
    struct shard *front;
    // The list of all accounts, and this broker's own by directory and by `cached`.
    struct slow_account *accounts, *own[SHARD_DIRS_MAX][2];
    // The leaders (struct replica) that wait for an outlier, or for a replica outside of the ISR. The timer checks their ISRs.
    struct list_node delayed;
    struct timer check;
    uint64_t due, checks; // when the timer should fire, in ns; a count of its runs
    bool stopped, is_off; // the shards are stopping; sluice.slow.replica.removal is off
};

// Returns the time, but never 0, which means "none" in an account.
static uint64_t now_of(const struct shard *s)
{
    return SL_MAX(reactor_now(s->r), UINT64_C(1));
}

// ---- accounts ---------------------------------------------------------------------------------------------------------------
static struct slow_account *account_of(struct slow_watch *w, int32_t broker, struct sl_uuid directory,
                                       bool cached)
{
    struct slow_account *a = w->accounts;
    while (a && (a->broker != broker || a->cached != cached || !sl_uuid_eq(&a->directory, &directory)))
        a = a->next;
    if (!a) {
        a = must_calloc(1, sizeof(*a));
        *a = (struct slow_account){.next = w->accounts,
                                   .broker = broker,
                                   .directory = directory,
                                   .cached = cached,
                                   .broker_epoch = -1};
        a->slot = SHARD_DIRS_MAX +
                  sl_hash_u64(sl_uuid_hash(&directory) + 2ULL * broker + cached) % HEALTH_FOLLOWERS;
        w->accounts = a;
    }
    return a;
}

// Returns the account of the partition's own log directory. Its samples end when a response could be sent: when the log's safe end, up to
// which no kill loses a record, has passed the append.
static struct slow_account *own_disk(const struct part *p)
{
    struct slow_watch *w = p->s->row->slow;
    uint32_t dir = p->s->cfg.dir_no;
    bool cached = log_get_config(p->log)->write_caching;
    struct slow_account **own = &w->own[dir][cached];
    if (!*own) {
        *own = account_of(w, SELF, sl_uuid_make(0, dir), cached);
        (*own)->slot = dir;
        (*own)->s.heard_at = UINT64_MAX;
    }
    return *own;
}

static bool is_outlier(const struct slow_account *a, uint64_t now)
{
    return a && slowness_is_outlier(&a->s, now);
}

static bool on_probation(const struct slow_account *a, uint64_t now)
{
    return a && slowness_on_probation(&a->s, now);
}

static bool is_absent(const struct slow_account *a)
{
    return a->s.entered == SLOWNESS_ABSENT;
}

// ---- who may leave the ISR --------------------------------------------------------------------------------------------------
static uint32_t floor_of(const struct leading *x)
{
    return census_floor(x->peers_n + 1, x->min_in_sync);
}

// Returns whether the ISR suffices without its outliers, and whether a member fails, as bits of enum fact. If `outsider` is not NULL, the
// first fact says instead whether the whole ISR suffices without that follower.
static unsigned isr_facts(const struct part *p, const struct progress *outsider)
{
    const struct leading *x = &p->replica->lead;
    struct census all = {0}, rest = {0};
    uint64_t now = now_of(p->s);
    bool slow = is_outlier(own_disk(p), now), fails = slow || part_owner(p)->handing_over;
    census_add(&all, x->rack, true);
    if (outsider || !slow)
        census_add(&rest, x->rack, true);
    for (const struct progress *f = x->peers; f < x->peers + x->peers_n; f++) {
        slow = is_outlier(f->slow.account, now);
        fails |= f->is.in_sync && (slow || !f->is.eligible);
        if (f->is.in_sync || f == outsider)
            census_add(&all, f->is.rack, f->is.syncs);
        if (f->is.in_sync && (outsider || !slow))
            census_add(&rest, f->is.rack, f->is.syncs);
    }
    return (census_suffices(&rest, &all, floor_of(x)) ? FACT_OTHERS_SUFFICE : 0) |
           (fails ? FACT_MEMBER_FAILS : 0);
}

static enum remedy follower_remedy(const struct part *p, const struct progress *f)
{
    const struct slow_account *a = f->slow.account;
    uint64_t now = now_of(p->s), written = p->replica->lead.written_at;
    struct log_ends e;
    if (!(f->is.in_sync ? is_outlier(a, now) : on_probation(a, now)))
        return REMEDY_NONE;
    log_get_ends(p->log, &e);
    unsigned facts = isr_facts(p, f->is.in_sync ? NULL : f) |
                     (f->slow.behind || (written && now - written < RECENT_NS) ? FACT_WRITTEN : 0) |
                     (f->end >= e.high_watermark && slowness_is_fast(&a->s, now) ? FACT_RECOVERED : 0);
    return remedy_for(f->is.in_sync ? SYMPTOM_SLOW_FOLLOWER : SYMPTOM_ON_PROBATION, 0, facts);
}

bool slow_is_excluded(const struct part *p, const struct progress *f)
{
    return follower_remedy(p, f) == REMEDY_EXCLUDE;
}

bool slow_stays_out(const struct part *p, const struct progress *f)
{
    return on_probation(f->slow.account, now_of(p->s) + PARKED_NS) && slow_is_excluded(p, f);
}

// ---- samples ----------------------------------------------------------------------------------------------------------------
static void arm(struct slow_watch *w)
{
    if (w->check.armed || w->stopped)
        return;
    w->due = now_of(w->front) + CHECK_NS;
    timer_set(w->front->r, &w->check, w->due);
}

static void begin(struct slow_watch *w, struct slow_account *a)
{
    if (is_absent(a))
        return;
    a->sample++;
    a->sent_at = 0;
    a->s.tolerated = disk_tolerated_ns(w->front->env.sched.disk);
    slowness_begin(&a->s, now_of(w->front));
    arm(w);
}

// A late timer shows that this reactor did not run. The followers' reports may have been waiting for it, so the running samples start
// over.
static void discard_own_pause(struct slow_watch *w)
{
    uint64_t now = now_of(w->front);
    if (now < w->due + OWN_PAUSE_NS)
        return;
    w->due = now;
    for (struct slow_account *a = w->accounts; a; a = a->next)
        slowness_discard(&a->s, now);
}

// Ends the running sample, and begins the next if the replica still lacks records.
static void finish(struct slow_watch *w, struct slow_account *a)
{
    discard_own_pause(w);
    slowness_end(&a->s, now_of(w->front));
    if (a->behind)
        begin(w, a);
}

// Chooses the accounts with which `a` is compared: those of the partition's replicas that are in sync or keep up. The own disk is
// compared only with followers that sync to disk. The leader always remains, so without its disk one replica less is needed. A partition
// with too few replicas does not replace the choice of a running sample.
static void compare_within(struct slow_account *a, const struct part *p)
{
    const struct leading *x = &p->replica->lead;
    const struct slow_account *own = own_disk(p);
    struct slowness_peers peers = {0};
    if (own != a)
        peers.v[peers.n++] = &own->s;
    for (const struct progress *f = x->peers; f < x->peers + x->peers_n && peers.n < SLOWNESS_OTHERS; f++)
        if ((f->is.in_sync || (!f->paced && f->current_until > now_of(p->s))) && f->slow.account != a &&
            (f->is.syncs || own != a))
            peers.v[peers.n++] = &f->slow.account->s;
    peers.remaining = own == a ? SL_MIN(floor_of(x), SL_MAX(peers.n, 2u)) : floor_of(x);
    if (peers.n >= peers.remaining || !a->s.since)
        a->s.others = peers;
}

// Returns whether the account's running sample waits for this partition.
static bool is_sampled(const struct slow_track *t)
{
    return t->account && t->account->s.since && t->account->sample == t->sample;
}

// Notes whether an in-sync follower lacks records of this partition. Begins a sample if so. Cancels a sample for which nothing was sent
// once the follower lacks nothing.
static void set_behind(const struct part *p, struct slow_track *t, bool behind)
{
    struct slow_account *a = t->account;
    if (behind != t->behind) {
        SL_ASSERT(behind || a->behind);
        a->behind = behind ? a->behind + 1 : a->behind - 1;
        t->behind = behind;
    }
    if (behind)
        compare_within(a, p);
    if (behind && !a->s.since)
        begin(p->s->row->slow, a);
    else if (!a->behind && !a->sent_at)
        a->s.since = 0;
}

void slow_refresh(struct part *p)
{
    struct leading *x = &p->replica->lead;
    struct slow_watch *w = p->s->row->slow;
    bool delayed = false;
    if (!x->removes_slow)
        return;
    int64_t end = leader_own_end(p);
    for (struct progress *f = x->peers; f < x->peers + x->peers_n; f++) {
        bool lacks = x->written_at && f->end < end;
        bool is_new = f->end < 0 && now_of(p->s) - x->began_at < NEW_ROLE_NS;
        enum remedy remedy = follower_remedy(p, f);
        if (remedy == REMEDY_END_PROBATION)
            slowness_forget(&f->slow.account->s, false);
        set_behind(p, &f->slow, lacks && f->is.in_sync && !is_new);
        if (f->is.in_sync)
            delayed |=
                remedy == REMEDY_EXCLUDE || (lacks && (is_new || is_outlier(f->slow.account, now_of(p->s))));
        else
            delayed |= lacks && f->end >= 0 && f->end == p->replicated;
    }
    if (delayed && !list_linked(&p->replica->delayed)) {
        list_push_back(&w->delayed, &p->replica->delayed);
        arm(w);
    }
}

void slow_on_append(struct part *p, int64_t end)
{
    struct replica *x = p->replica;
    struct slow_watch *w = p->s->row->slow;
    struct slow_account *a = w && !x->catches_up ? own_disk(p) : NULL;
    uint64_t now = now_of(p->s);
    // A disk that has counted as slow for so long without a comparison may only be under a higher load, like all replicas.
    if (a && x->lead.removes_slow) {
        if (now - a->compared_at >= UNCOMPARED_NS)
            slowness_forget(&a->s, false);
        a->compared_at = now;
        compare_within(a, p);
    }
    if (SL_CANARY(CACHED_DISK_UNTIMED) && a && a->cached)
        a = NULL;
    // Only this partition can end a sample that it began, even one in the account that it had before a change of write.caching.
    bool is_busy = is_sampled(&x->own_disk) && !SL_CANARY(OWN_SAMPLE_REPLACED);
    // A disk on probation is sampled in any role, so that after a hand-over its writes as a follower show when it has recovered.
    if (a && !a->s.since && !is_busy && (x->lead.removes_slow || on_probation(a, now))) {
        begin(w, a);
        x->own_disk = (struct slow_track){.account = a, .sample = a->sample, .offset = end};
    }
    if (!x->lead.removes_slow)
        return;
    x->lead.written_at = now;
    slow_refresh(p);
}

void slow_on_stored(struct part *p, uint64_t bytes, bool durable)
{
    struct slow_watch *w = p->s->row->slow;
    const struct slow_track *t = &p->replica->own_disk;
    if (!w)
        return;
    // A cached batch may wait for the ring or for the disk, a synced one only for the disk.
    struct slow_account *synced = w->own[p->s->cfg.dir_no][false], *cached = w->own[p->s->cfg.dir_no][true];
    if (synced && durable)
        synced->s.bytes += bytes;
    if (cached)
        cached->s.bytes += bytes;
    if (is_sampled(t) && log_safe_end(p->log) >= t->offset)
        finish(w, t->account);
}

void slow_on_sent(struct part *p, struct progress *f, uint32_t bytes)
{
    struct slow_account *a = f->slow.account;
    uint64_t now = now_of(p->s);
    if (!a || !bytes)
        return;
    // A partition that fails on the follower is sent again and again from the same offset, which says nothing about the disk, so it is
    // not sampled again. Nor is a partition that waits for its throttle, or catches up in the background.
    bool throttled = !f->is.in_sync && p->replica->lead.followers_throttle;
    bool paced =
        (throttled || (f->catches_up && !SL_CANARY(CATCH_UP_IS_SLOW))) && !SL_CANARY(THROTTLED_IS_SLOW);
    if (!paced && !(a->s.since && a->sent_at) && f->slow.offset != f->end) {
        compare_within(a, p);
        if (!a->s.since)
            begin(p->s->row->slow, a);
        a->sent_at = now;
        f->slow.sample = a->sample;
        f->slow.offset = f->end;
    }
    a->s.bytes += bytes;
}

void slow_on_fetch(struct part *p, struct progress *f, uint64_t rack)
{
    struct slow_account *a = f->slow.account;
    if (!a || is_absent(a))
        return;
    a->s.heard_at = now_of(p->s);
    if (rack && rack == shard_rack(SLOW_DISK_RACK, sizeof(SLOW_DISK_RACK) - 1))
        a->reported_at = a->s.heard_at;
    // Each storage thread of the follower reports for itself, so one fetch without the report does not cancel it.
    a->s.admits_slow = a->reported_at && a->s.heard_at - a->reported_at < SILENT_NS;
    // A slow leader that has just handed over has the whole log, and would rejoin the ISR before its first sample.
    if (a->s.admits_slow && !f->is.in_sync && a->s.heard_at - p->replica->lead.began_at < NEW_ROLE_NS &&
        !on_probation(a, a->s.heard_at))
        slowness_declare(&a->s, a->s.heard_at);
    f->slow.known_end = f->end;
    if (is_sampled(&f->slow) && f->end != f->slow.offset)
        finish(p->s->row->slow, a);
}

// ---- the timer --------------------------------------------------------------------------------------------------------------
static void refresh(void *arg, struct part *p)
{
    slow_refresh(p);
}

// Shares an outlier with the other storage threads, which then need only one slow sample. A producer that waits for one thread writes
// nothing to the others, so each would otherwise begin to count only after the previous one.
static void share_verdict(struct slow_watch *w, struct slow_account *a, uint64_t now)
{
    struct health *h = w->front->disk.health;
    if (!h || is_absent(a) || SL_CANARY(SLOW_VERDICT_UNSHARED))
        return;
    if (is_outlier(a, now) && h->slow_until[a->slot] < a->s.clear_at)
        h->slow_until[a->slot] = a->s.clear_at;
    a->s.suspect_until = h->slow_until[a->slot];
}

// Returns whether no storage thread has had a fetch from the broker lately. One thread alone hears nothing from a live follower while its
// partitions are parked, or while a fetch waits. If fetches may wait longer than usual, silence proves nothing, and a follower that was
// removed would return only with its next fetch.
static bool is_missed(const struct slow_watch *w, const struct slow_account *a, uint64_t now)
{
    const struct health *h = w->front->disk.health;
    if (!h || a->broker == SELF || w->front->row->owner->fetch_wait_ns > HEALTH_USUAL_WAIT_MS * MS)
        return false;
    return !h->waits_long[health_follower(a->broker)] &&
           now >= h->fetched_at[health_follower(a->broker)] + MISSED_NS;
}

// Checks the account's running sample. Returns whether the account has just become an outlier, and logs that.
static bool check_account(struct slow_watch *w, struct slow_account *a, uint64_t now)
{
    a->s.is_missed = is_missed(w, a, now);
    slowness_check(&a->s, now);
    share_verdict(w, a, now);
    if (a->s.since && now - a->s.since >= SAMPLE_MAX_NS)
        finish(w, a);
    bool was = a->was_outlier;
    a->was_outlier = is_outlier(a, now);
    if (was || !a->was_outlier)
        return false;
    double ms = (double)slowness_time(&a->s, now) / MS, usual = (double)a->s.usual / MS;
    if (a->broker == SELF)
        sl_log(SL_WARN, "repl",
               "a log directory is far slower than the followers write_ms=%.1f usual_ms=%.1f", ms, usual);
    else if (!a->s.admits_slow) // this early, a dead follower looks the same as a slow one
        sl_log(SL_WARN, "repl",
               "a follower does not keep up: it may be down, unreachable or slow follower=%d write_ms=%.1f "
               "usual_ms=%.1f",
               a->broker, ms, usual);
    else
        sl_log(SL_WARN, "repl",
               "a follower is far slower than the other replicas follower=%d write_ms=%.1f usual_ms=%.1f",
               a->broker, ms, usual);
    return true;
}

static void check(struct timer *t)
{
    struct slow_watch *w = SL_CONTAINER_OF(t, struct slow_watch, check);
    struct replica_owner *o = w->front->row->owner;
    uint64_t now = now_of(w->front);
    bool found = false, again = false, own = false;
    discard_own_pause(w);
    for (struct slow_account *a = w->accounts; a; a = a->next) {
        found |= check_account(w, a, now);
        again |= a->s.since || a->was_outlier;
        own |= a->broker == SELF && a->was_outlier;
    }
    if (found)
        replica_each(w->front, refresh, NULL);
    // Without a new outlier, the waiting leaders are checked only every second run, so that the ISR changes of 50 ms share one request,
    // and so one metadata image.
    if (found || ++w->checks % 2 == 0) {
        struct list_node due, *n;
        list_init(&due);
        list_splice_back(&due, &w->delayed);
        while ((n = list_pop_front(&due)))
            leader_check_lag(list_entry(n, struct replica, delayed)->part);
    }
    if (own && o->disk_is_slow)
        o->disk_is_slow(o);
    if (again || !list_empty(&w->delayed))
        arm(w);
}

// ---- roles ------------------------------------------------------------------------------------------------------------------
static struct slow_watch *watch_of(struct shard_row *row)
{
    if (!row->slow) {
        row->slow = must_calloc(1, sizeof(*row->slow));
        row->slow->front = row->shards[0];
        row->slow->stopped = row->shards[0]->stopping;
        list_init(&row->slow->delayed);
        timer_init(&row->slow->check, check);
    }
    return row->slow;
}

void slow_detach(const struct part *p, struct progress *f)
{
    struct slow_account *a = f->slow.account;
    if (a)
        set_behind(p, &f->slow, false);
    if (a && is_sampled(&f->slow)) {
        a->s.since = 0;
        if (a->behind)
            begin(p->s->row->slow, a);
    }
    f->slow = (struct slow_track){.offset = -1};
}

// Forgets that the account was slow when its broker is fenced, shuts down or registers again. A new process may keep its broker epoch, but
// it always begins fenced. Each storage thread clears the shared suspicion, since another thread may have had the older image for longer.
static void follow_broker(const struct shard *s, struct slow_account *a, const struct replica_peer *is)
{
    bool was_absent = is_absent(a), replaced = a->broker_epoch >= 0 && a->broker_epoch != is->broker_epoch;
    if (!was_absent && (!is->eligible || replaced))
        slowness_leave(&a->s);
    if (s->disk.health && (replaced || was_absent == is->eligible))
        s->disk.health->slow_until[a->slot] = 0;
    if (is_absent(a) && is->eligible)
        slowness_return(&a->s);
    a->broker_epoch = is->broker_epoch;
}

void slow_attach(struct part *p, struct progress *f)
{
    struct slow_account *a = NULL;
    if (p->replica->lead.removes_slow)
        a = account_of(watch_of(p->s->row), f->is.id, f->is.directory, log_get_config(p->log)->write_caching);
    if (a != f->slow.account)
        slow_detach(p, f);
    f->slow.account = a;
    if (a)
        follow_broker(p->s, a, &f->is);
}

void replica_configure_removal(struct shard *front, bool on)
{
    struct slow_watch *w = front->row->slow;
    if (!w || w->is_off == !on)
        return;
    w->is_off = !on;
    for (struct slow_account *a = w->accounts; a && !on; a = a->next) {
        if (a->broker != SELF || !SL_CANARY(OWN_VERDICT_KEPT))
            slowness_forget(&a->s, true);
        a->reported_at = 0;
    }
}

void slow_stop(struct shard_row *row)
{
    if (!row->slow)
        return;
    row->slow->stopped = true;
    timer_cancel(row->slow->front->r, &row->slow->check);
}

void slow_destroy(struct shard_row *row)
{
    for (struct slow_account *a = row->slow ? row->slow->accounts : NULL, *next; a; a = next) {
        next = a->next;
        free(a);
    }
    free(row->slow);
}

// ---- queries of other modules -----------------------------------------------------------------------------------------------
bool replica_reports_slow_disk(const struct shard *front)
{
    for (const struct slow_account *a = front->row->slow ? front->row->slow->accounts : NULL; a; a = a->next)
        if (a->broker == SELF && on_probation(a, now_of(front)))
            return true;
    return false;
}

uint32_t replica_disk_group(const struct part *p)
{
    return p->s->cfg.dir_no % SLOW_DISK_GROUPS;
}

enum remedy leader_disk_remedy(const struct part *p)
{
    const struct slow_account *a = p->replica->lead.removes_slow ? own_disk(p) : NULL;
    uint64_t now = now_of(p->s);
    if (!is_outlier(a, now) || now - a->compared_at >= UNCOMPARED_NS)
        return REMEDY_NONE;
    uint64_t lasted = slowness_lasted(SL_MAX(a->s.clear_at, a->s.suspect_until), now);
    enum remedy remedy = remedy_for(SYMPTOM_SLOW_LEADER, lasted, isr_facts(p, NULL));
    if (remedy == REMEDY_HAND_OVER && fragile_topics_keep(p->s->disk.health, now, &p->key.topic_id))
        return remedy_for(SYMPTOM_SLOW_LEADER, lasted, FACT_FRAGILE_TOPIC);
    return remedy;
}

bool leader_add_slow_brokers(const struct part *p, struct slow_brokers *sum)
{
    const struct leading *x = &p->replica->lead;
    uint64_t now = now_of(p->s);
    bool any = false;
    for (const struct progress *f = x->peers; x->removes_slow && f < x->peers + x->peers_n; f++) {
        const struct slowness *s = &f->slow.account->s;
        any |= !f->is.in_sync && f->is.alive;
        if (f->is.in_sync || !f->is.alive || !s->slow_at ||
            !(f->slow.removed || slowness_on_probation(s, now)))
            continue;
        int64_t age_ms = (int64_t)((now - s->slow_since) / MS);
        int64_t behind = leader_own_end(p) - (f->slow.known_end ? f->slow.known_end : x->epoch_start);
        struct slow_broker b = {.id = f->is.id,
                                .cause = now - s->heard_at >= SILENT_NS ? SLOW_BROKER_NO_FETCH
                                         : !slowness_is_outlier(s, now) ? SLOW_BROKER_RECOVERING
                                         : s->admits_slow               ? SLOW_BROKER_DISK
                                                                        : SLOW_BROKER_REPLICATION,
                                .partitions = 1,
                                .behind = SL_MAX(behind, (int64_t)0),
                                .since_ms = SL_MAX(reactor_wall_ms(p->s->r) - age_ms, (int64_t)0),
                                .age_ms = age_ms,
                                .write_us = (int64_t)(slowness_time(s, now) / 1000),
                                .usual_us = (int64_t)(s->usual / 1000)};
        slow_brokers_add(sum, &b);
    }
    return any;
}
