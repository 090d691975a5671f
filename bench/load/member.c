// A member of a consumer group: a connection to the group's coordinator, one request at a time on it besides commits.
//
//   AWAY ──► JOIN ──► SYNC (classic) ──► OFFSETS ──► STABLE ──► GIVE_UP ──► JOIN | LEAVE ──► AWAY
//
// Classic: when the group rebalances, everything is committed, given up, and joined for again; if the coordinator makes
// this member the leader, it assigns by range (membership.h). KIP-848: heartbeats say what the member has and bring what it
// should have; what it should not have is committed and given up at once, what it should is read from the committed
// offset on (OFFSETS), and both are acknowledged by the next heartbeat.
//
// The coordinator is asked for again whenever it is not the one or its connection breaks. A member keeps its partitions
// meanwhile: fetching does not need the coordinator.
#include "engine/client/membership.h"
#include "bench/load/run.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "bench/load/reconciled.h"
#include "engine/base/backoff.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/rand.h"
#include "engine/base/sort.h"
#include "engine/base/time_units.h"
#include "proto/gen/all.h"
#include "proto/gen/keys.h"

enum { RETRY_NS = 50 * MS, CLOSING_NS = 5 * MS, DIAL_MAX_NS = 500 * MS };
enum { COMMITS_WAITING_MAX = 100000 }; // of polls; it bounds the memory while a coordinator hangs
enum {
    FORMING_BEAT_NS = 500 * MS
}; // before the load, so that each step of a KIP-848 assignment does not take an interval
#define NEVER UINT64_MAX

enum phase { AWAY, JOIN, SYNC, OFFSETS, STABLE, GIVE_UP, LEAVE };

struct mcall {
    struct link_call call;
    struct link_request request;
    struct member *m;
    bool busy;
    uint64_t sent_at;
    struct list_node node; // on member->poll_commits
};

struct position {
    uint32_t part;
    int64_t offset;
};

struct member {
    struct worker *w;
    const struct plan *plan;
    struct consumer *c;
    uint32_t index, turn;
    const struct subscription *subscription;
    const char *group;
    struct membership self;
    enum phase phase;
    bool kip848, found, leaving, ended, begun_once,
        tell;           // tell: the next KIP-848 heartbeat says what the member has
    bool rejoin;        // GIVE_UP: to join again, not to leave
    bool *has, *should; // by partition
    struct link link;
    int32_t coordinator; // -1: not known
    struct mcall ask, commit;
    struct list_node poll_commits; // in the order of their sending, and so of their responses
    struct position *polled;       // where the current poll ends
    uint32_t poll_commits_n, polled_n, polled_cap;
    int64_t polled_records;
    bool begun;
    bool forming,
        describes; // KIP-848, of a group's first member: see reconciled.h; it asks after each heartbeat
    struct timer timer;
    uint64_t dial_at, down_since, retry_at, beat_at, commit_at, leave_at, back_at, idle_since, beat_ns;
    uint32_t dials;
    struct arena arena;
    struct sl_rand rand;
};

static void step(struct member *m);

static uint64_t now_of(const struct member *m)
{
    return io_now_ns(reactor_io(m->w->r));
}

static const struct cluster *cluster_of(const struct member *m)
{
    return &m->w->run->cluster;
}

static int16_t version_of(const struct member *m, int16_t api)
{
    int16_t v = cluster_of(m)->versions[api];
    return api == KEY_OFFSET_COMMIT || api == KEY_OFFSET_FETCH ? SL_MIN(v, (int16_t)9)
                                                               : v; // above: topics by id
}

void member_group(const struct plan *p, uint32_t subscription, char *out, size_t cap)
{
    if (plan_has_own_groups(p))
        snprintf(out, cap, "%.230s-%08x-%u", p->topic, p->run_id, subscription);
    else if (p->subscriptions == 1 && !p->recorded)
        snprintf(out, cap, "%s", p->group);
    else
        snprintf(out, cap, "%s-%u", p->group, subscription);
}

// ---- calls ----------------------------------------------------------------------------------------------------------
static void send(struct member *m, struct mcall *q, int16_t api, const void *req,
                 void (*done)(struct link_call *, int, const uint8_t *, uint32_t))
{
    SL_ASSERT(!q->busy);
    link_encode(&m->link, &q->call, &q->request, api, version_of(m, api), req);
    q->call.done = done;
    q->m = m;
    q->busy = true;
    q->sent_at = now_of(m);
    link_send(&m->link, &q->call);
}

static void wake_in(struct member *m, uint64_t ns)
{
    timer_set(m->w->r, &m->timer, now_of(m) + ns);
}

// The coordinator is somewhere else, or not up yet.
static void look_again(struct member *m)
{
    m->found = false;
    m->coordinator = -1;
    m->retry_at = now_of(m) + RETRY_NS;
}

static void fault(struct member *m, const char *what, int16_t error)
{
    stats_error(&m->w->now, "group %s: %s: %s", m->group, what, kerr_name(error));
    m->retry_at = now_of(m) + SECOND;
}

// Errors that any request may bring. True: it was one.
static bool passing(struct member *m, const char *what, int16_t error)
{
    if (!error)
        return false;
    if (!m->plan->reconnect && error != KERR_COORDINATOR_LOAD_IN_PROGRESS) {
        fault(m, what, error);
        return true;
    }
    if (error == KERR_NOT_COORDINATOR || error == KERR_COORDINATOR_NOT_AVAILABLE)
        look_again(m);
    else if (kerr_retriable(error))
        m->retry_at = now_of(m) + RETRY_NS;
    else
        return false;
    m->w->now.refused++;
    return true;
}

// ---- what it reads --------------------------------------------------------------------------------------------------
static bool has_any(const struct member *m)
{
    for (uint32_t i = 0; i < cluster_of(m)->parts_n; i++)
        if (m->has[i])
            return true;
    return false;
}

static void give_up(struct member *m, uint32_t part)
{
    consumer_revoke(m->c, part);
    m->has[part] = false;
    m->w->now.revoked++;
}

static void give_up_all(struct member *m)
{
    for (uint32_t i = 0; i < cluster_of(m)->parts_n; i++)
        if (m->has[i])
            give_up(m, i);
    if (!m->idle_since)
        m->idle_since = now_of(m);
}

// It is out: what it has is no longer its own.
static void thrown_out(struct member *m)
{
    give_up_all(m);
    m->self.epoch = m->kip848 ? 0 : -1;
    m->phase = m->leaving ? AWAY : JOIN;
}

// ---- commits --------------------------------------------------------------------------------------------------------
static void commit_waited(struct member *m, const struct mcall *q)
{
    m->w->now.commit_max_ns = SL_MAX(m->w->now.commit_max_ns, now_of(m) - q->sent_at);
}

static void commit_done(struct link_call *call, int rc, const uint8_t *body, uint32_t n)
{
    struct mcall *q = SL_CONTAINER_OF(call, struct mcall, call);
    struct member *m = q->m;
    struct kp_offset_commit_response r;
    int16_t error = 0;
    q->busy = false;
    if (m->ended)
        return;
    commit_waited(m, q);
    if (rc)
        return;
    arena_reset(&m->arena);
    if (kp_offset_commit_response_decode(&r, body, n, call->version, &m->arena) < 0) {
        stats_error(&m->w->now, "group %s: commit: an answer that cannot be read", m->group);
        return;
    }
    for (int32_t t = 0; t < r.topics_n; t++)
        for (int32_t i = 0; i < r.topics[t].partitions_n; i++)
            error = error ? error : r.topics[t].partitions[i].error_code;
    m->w->now.commits += !error;
    m->w->now.commits_refused += error != 0;
    // The heartbeat will say the same of the generation.
    bool outdated = error == KERR_REBALANCE_IN_PROGRESS || error == KERR_ILLEGAL_GENERATION ||
                    error == KERR_UNKNOWN_MEMBER_ID || error == KERR_STALE_MEMBER_EPOCH;
    if (!outdated && !passing(m, "commit", error) && error)
        fault(m, "commit", error);
    step(m);
}

static void commit(struct member *m)
{
    const struct cluster *cl = cluster_of(m);
    m->commit_at = m->subscription->commit_ms ? now_of(m) + m->subscription->commit_ms * MS : NEVER;
    if (!m->subscription->commit_ms || !has_any(m) || m->link.broken)
        return;
    arena_reset(&m->arena);
    struct kp_offset_commit_request r = membership_commit(&m->self, cl->parts_n, &m->arena);
    for (uint32_t i = 0; i < cl->parts_n; i++) {
        int64_t at = m->has[i] ? consumer_position(m->c, i) : -1;
        if (at >= 0)
            membership_commit_add(&r, cl->topics[cl->parts[i].topic].name, cl->parts[i].index, at);
    }
    if (r.topics_n)
        send(m, &m->commit, KEY_OFFSET_COMMIT, &r, commit_done);
}

// NULL: too many wait.
static struct mcall *poll_commit_get(struct member *m)
{
    struct list_node *oldest = list_first(&m->poll_commits);
    struct mcall *q = oldest ? list_entry(oldest, struct mcall, node) : NULL;
    if (!q || q->busy) {
        if (m->poll_commits_n == COMMITS_WAITING_MAX)
            return NULL;
        q = must_calloc(1, sizeof(*q));
        list_init(&q->node);
        m->poll_commits_n++;
    }
    list_remove(&q->node);
    list_push_back(&m->poll_commits, &q->node);
    return q;
}

// As commitAsync of Java's consumer: it waits for no earlier commit, and is not retried.
void member_poll_end(struct member *m)
{
    const struct cluster *cl = cluster_of(m);
    struct mcall *q = m->polled_n && m->found && !m->link.broken ? poll_commit_get(m) : NULL;
    if (q) {
        arena_reset(&m->arena);
        sl_sort(m->polled, m->polled_n, sizeof(*m->polled), sl_compare_u32);
        struct kp_offset_commit_request r = membership_commit(&m->self, m->polled_n, &m->arena);
        for (uint32_t i = 0; i < m->polled_n; i++) {
            const struct part *p = &cl->parts[m->polled[i].part];
            membership_commit_add(&r, cl->topics[p->topic].name, p->index, m->polled[i].offset);
        }
        send(m, q, KEY_OFFSET_COMMIT, &r, commit_done);
    }
    m->polled_records = m->polled_n = 0;
}

void member_polled(struct member *m, uint32_t part, int64_t from, int64_t to)
{
    while (from < to) {
        int64_t n = SL_MIN(to - from, m->plan->commit_records - m->polled_records);
        from += n;
        MUST_ROOM(m->polled, m->polled_n, m->polled_cap);
        m->polled[m->polled_n++] = (struct position){part, from};
        m->polled_records += n;
        if (m->polled_records == m->plan->commit_records)
            member_poll_end(m);
    }
}

// ---- answers --------------------------------------------------------------------------------------------------------
static void found(struct member *m, const struct kp_find_coordinator_response *r)
{
    int16_t error = r->coordinators_n == 1 ? r->coordinators[0].error_code : KERR_UNKNOWN_SERVER_ERROR;
    if (passing(m, "FindCoordinator", error))
        return;
    if (error) {
        fault(m, "FindCoordinator", error);
        return;
    }
    m->coordinator = r->coordinators[0].node_id;
    m->found = m->link.node_id == m->coordinator;
    m->tell = true;
    if (!m->found && !view_node(m->w->view, m->coordinator)) {
        view_want(m->w->view);
        look_again(m);
    } else if (!m->found) {
        link_close(&m->link);
    }
}

static void sync_send(struct member *m, const struct kp_join_group_response *joined);

static void joined(struct member *m, const struct kp_join_group_response *r)
{
    if (membership_joined(&m->self, r))
        return;
    if (r->error_code == KERR_REBALANCE_IN_PROGRESS) {
        m->retry_at = now_of(m) + RETRY_NS;
    } else if (passing(m, "JoinGroup", r->error_code)) {
        return;
    } else if (r->error_code) {
        fault(m, "JoinGroup", r->error_code);
    } else {
        m->phase = SYNC;
        sync_send(m, r);
    }
}

static void should_add(struct member *m, const struct topic *t, const int32_t *indexes, int32_t n)
{
    for (int32_t i = 0; i < n; i++)
        if (indexes[i] >= 0 && (uint32_t)indexes[i] < t->parts_n)
            m->should[t->first_part + (uint32_t)indexes[i]] = true;
}

static void synced(struct member *m, const struct kp_sync_group_response *r)
{
    const struct cluster *cl = cluster_of(m);
    struct kp_consumer_protocol_assignment a;
    int16_t e = r->error_code;
    if (membership_is_outdated(&m->self, e)) {
        thrown_out(m);
        return;
    }
    if (e) {
        m->phase = JOIN;
        if (!passing(m, "SyncGroup", e))
            fault(m, "SyncGroup", e);
        return;
    }
    if (assign_read(r->assignment, &a, &m->arena)) {
        stats_error(&m->w->now, "group %s: an assignment that cannot be read", m->group);
        m->phase = JOIN;
        return;
    }
    memset(m->should, 0, cl->parts_n * sizeof(*m->should));
    for (int32_t i = 0; i < a.assigned_partitions_n; i++)
        for (uint32_t t = 0; t < cl->topics_n; t++)
            if (kp_str_eq(a.assigned_partitions[i].topic, kp_str_of(cl->topics[t].name)))
                should_add(m, &cl->topics[t], a.assigned_partitions[i].partitions,
                           a.assigned_partitions[i].partitions_n);
    m->w->now.rebalances += m->begun_once;
    m->phase = OFFSETS;
}

// Nothing is missing: it reads.
static void settle(struct member *m)
{
    uint64_t now = now_of(m);
    if (m->idle_since)
        stats_idle(&m->w->now, now - m->idle_since);
    m->idle_since = 0;
    m->begun_once = true;
    m->phase = STABLE;
    m->beat_at = m->kip848 && m->tell ? now : now + m->beat_ns;
}

static void offsets_got(struct member *m, const struct kp_offset_fetch_response *r)
{
    const struct cluster *cl = cluster_of(m);
    int16_t e = r->groups_n == 1 ? r->groups[0].error_code : KERR_UNKNOWN_SERVER_ERROR;
    for (int32_t t = 0; !e && t < r->groups[0].topics_n; t++)
        for (int32_t i = 0; i < r->groups[0].topics[t].partitions_n; i++)
            e = e ? e : r->groups[0].topics[t].partitions[i].error_code;
    if (e == KERR_STALE_MEMBER_EPOCH || e == KERR_UNKNOWN_MEMBER_ID || e == KERR_ILLEGAL_GENERATION) {
        m->phase = STABLE; // the heartbeat says more
        m->beat_at = 0;
        return;
    }
    if (e) {
        if (!passing(m, "OffsetFetch", e))
            fault(m, "OffsetFetch", e);
        return;
    }
    for (int32_t k = 0; k < r->groups[0].topics_n; k++) {
        const struct kp_offset_fetch_response_offset_fetch_response_topics *a = &r->groups[0].topics[k];
        uint32_t t = 0;
        while (t < cl->topics_n && !kp_str_eq(a->name, kp_str_of(cl->topics[t].name)))
            t++;
        for (int32_t i = 0; t < cl->topics_n && i < a->partitions_n; i++) {
            uint32_t part = cl->topics[t].first_part + (uint32_t)a->partitions[i].partition_index;
            int64_t at = a->partitions[i].committed_offset;
            if ((uint32_t)a->partitions[i].partition_index >= cl->topics[t].parts_n || m->has[part] ||
                !m->should[part])
                continue;
            m->has[part] = true;
            m->w->now.assigned++;
            consumer_assign(m->c, part, at >= 0 ? at : m->subscription->covers[part].start);
        }
    }
    m->tell = true;
    settle(m);
}

static void beaten(struct member *m, int16_t e)
{
    m->beat_at = now_of(m) + m->beat_ns;
    if (e == KERR_REBALANCE_IN_PROGRESS) {
        m->phase = GIVE_UP;
        m->rejoin = true;
    } else if (membership_is_outdated(&m->self, e)) {
        thrown_out(m);
    } else if (!passing(m, "Heartbeat", e) && e) {
        fault(m, "Heartbeat", e);
    }
}

static void should_take(struct member *m, const struct kp_consumer_group_heartbeat_response_assignment *a)
{
    const struct cluster *cl = cluster_of(m);
    memset(m->should, 0, cl->parts_n * sizeof(*m->should));
    for (int32_t i = 0; i < a->topic_partitions_n; i++)
        for (uint32_t t = 0; t < cl->topics_n; t++)
            if (sl_uuid_eq(&a->topic_partitions[i].topic_id, &cl->topics[t].id))
                should_add(m, &cl->topics[t], a->topic_partitions[i].partitions,
                           a->topic_partitions[i].partitions_n);
    m->w->now.rebalances += m->begun_once && memcmp(m->has, m->should, cl->parts_n * sizeof(*m->has)) != 0;
}

// KIP-848.
static void beaten_848(struct member *m, const struct kp_consumer_group_heartbeat_response *r)
{
    int16_t e = r->error_code;
    m->beat_at = now_of(m) + m->beat_ns;
    if (e == KERR_FENCED_MEMBER_EPOCH || e == KERR_UNKNOWN_MEMBER_ID) {
        thrown_out(m);
        return;
    }
    if (passing(m, "ConsumerGroupHeartbeat", e))
        return;
    if (e) {
        fault(m, "ConsumerGroupHeartbeat", e);
        return;
    }
    if (r->member_id.n > 0)
        membership_set_id(&m->self, r->member_id);
    m->self.epoch = r->member_epoch;
    m->beat_ns = (uint64_t)SL_MAX(r->heartbeat_interval_ms, 1) * MS;
    m->beat_at = now_of(m) + m->beat_ns;
    m->tell = false;
    m->describes = m->forming;
    if (m->phase == JOIN)
        m->phase = STABLE;
    if (r->assignment) {
        should_take(m, r->assignment);
        m->phase = OFFSETS;
    }
}

static void left(struct member *m)
{
    m->phase = AWAY;
    m->self.epoch = m->kip848 ? 0 : -1;
    if (!m->kip848)
        m->self.id[0] = 0;
}

union answer {
    struct kp_find_coordinator_response found;
    struct kp_join_group_response joined;
    struct kp_sync_group_response synced;
    struct kp_heartbeat_response beaten;
    struct kp_leave_group_response left;
    struct kp_consumer_group_heartbeat_response beaten_848;
    struct kp_consumer_group_describe_response described;
    struct kp_offset_fetch_response offsets;
};

static void ask_done(struct link_call *call, int rc, const uint8_t *body, uint32_t n)
{
    struct mcall *q = SL_CONTAINER_OF(call, struct mcall, call);
    struct member *m = q->m;
    union answer r;
    q->busy = false;
    if (m->ended || rc) {
        if (m->phase == SYNC)
            m->phase = JOIN;
        if (!m->ended && m->plan->reconnect) // the timer of on_broken may have fired while this call was busy
            wake_in(m, 0);
        return;
    }
    if (m->down_since)
        m->w->now.reconnects++;
    m->down_since = m->dials = 0;
    arena_reset(&m->arena);
    if (kp_message_find(KP_KIND_RESPONSE, call->api)->decode(&r, body, n, call->version, &m->arena) < 0) {
        stats_error(&m->w->now, "group %s: an answer that cannot be read", m->group);
        m->retry_at = now_of(m) + SECOND;
    } else if (call->api == KEY_FIND_COORDINATOR) {
        found(m, &r.found);
    } else if (call->api == KEY_JOIN_GROUP) {
        joined(m, &r.joined);
    } else if (call->api == KEY_SYNC_GROUP) {
        synced(m, &r.synced);
    } else if (call->api == KEY_OFFSET_FETCH) {
        offsets_got(m, &r.offsets);
    } else if (call->api == KEY_CONSUMER_GROUP_DESCRIBE) {
        m->forming = !reconciled(&r.described, m->self.id, m->subscription->members);
    } else if (call->api == KEY_HEARTBEAT) {
        beaten(m, r.beaten.error_code);
    } else if (m->phase == LEAVE) {
        left(m);
    } else {
        beaten_848(m, &r.beaten_848);
    }
    step(m);
}

// ---- questions ------------------------------------------------------------------------------------------------------
static void find_send(struct member *m)
{
    struct kp_find_coordinator_request r;
    struct kp_str key = kp_str_of(m->group);
    kp_find_coordinator_request_init(&r);
    r.coordinator_keys = &key;
    r.coordinator_keys_n = 1;
    send(m, &m->ask, KEY_FIND_COORDINATOR, &r, ask_done);
}

static struct kp_str *topic_names(struct member *m)
{
    const struct cluster *cl = cluster_of(m);
    const struct subscription *s = m->subscription;
    struct kp_str *names = arena_array(&m->arena, s->topics_n, sizeof(*names));
    SL_ASSERT(names);
    for (uint32_t i = 0; i < s->topics_n; i++)
        names[i] = kp_str_of(cl->topics[s->topics[i]].name);
    return names;
}

static void join_send(struct member *m)
{
    arena_reset(&m->arena);
    struct kp_join_group_request r =
        membership_join(&m->self, topic_names(m), (int32_t)m->subscription->topics_n,
                        (int32_t)m->plan->session_ms, &m->arena);
    send(m, &m->ask, KEY_JOIN_GROUP, &r, ask_done);
}

static void sync_send(struct member *m, const struct kp_join_group_response *joined)
{
    const struct cluster *cl = cluster_of(m);
    struct membership_plan plan;
    if (membership_plan(joined, &plan, &m->arena))
        stats_error(&m->w->now, "group %s: a subscription that cannot be read", m->group);
    for (uint32_t i = 0; i < plan.topics_n; i++)
        for (uint32_t t = 0; t < cl->topics_n; t++)
            if (kp_str_eq(kp_str_of(plan.topics[i]), kp_str_of(cl->topics[t].name)))
                plan.partitions[i] = cl->topics[t].parts_n;
    struct kp_sync_group_request r = membership_sync(&m->self, &plan, &m->arena);
    send(m, &m->ask, KEY_SYNC_GROUP, &r, ask_done);
}

// The partitions that it should have and has not. False: there are none.
static bool offsets_send(struct member *m)
{
    const struct cluster *cl = cluster_of(m);
    struct kp_offset_fetch_request r;
    struct kp_offset_fetch_request_offset_fetch_request_group g;
    arena_reset(&m->arena);
    kp_offset_fetch_request_init(&r);
    kp_offset_fetch_request_offset_fetch_request_group_init(&g);
    g.group_id = kp_str_of(m->group);
    if (m->kip848) {
        g.member_id = kp_str_of(m->self.id);
        g.member_epoch = m->self.epoch;
    }
    g.topics = arena_array(&m->arena, cl->topics_n, sizeof(*g.topics));
    int32_t *indexes = arena_array(&m->arena, cl->parts_n, sizeof(*indexes));
    SL_ASSERT(g.topics && indexes);
    g.topics_n = 0;
    uint32_t k = 0, last = UINT32_MAX;
    for (uint32_t i = 0; i < cl->parts_n; i++) {
        if (!m->should[i] || m->has[i])
            continue;
        if (cl->parts[i].topic != last) {
            last = cl->parts[i].topic;
            kp_offset_fetch_request_offset_fetch_request_topics_init(&g.topics[g.topics_n]);
            g.topics[g.topics_n].name = kp_str_of(cl->topics[last].name);
            g.topics[g.topics_n++].partition_indexes = &indexes[k];
        }
        indexes[k++] = cl->parts[i].index;
        g.topics[g.topics_n - 1].partition_indexes_n++;
    }
    r.groups = &g;
    r.groups_n = 1;
    r.require_stable = true;
    if (k)
        send(m, &m->ask, KEY_OFFSET_FETCH, &r, ask_done);
    return k > 0;
}

static void beat_send(struct member *m)
{
    struct kp_heartbeat_request r = membership_heartbeat(&m->self);
    send(m, &m->ask, KEY_HEARTBEAT, &r, ask_done);
}

static void describe_send(struct member *m)
{
    struct kp_str group = kp_str_of(m->group);
    struct kp_consumer_group_describe_request r = {.group_ids = &group, .group_ids_n = 1};
    m->describes = false;
    send(m, &m->ask, KEY_CONSUMER_GROUP_DESCRIBE, &r, ask_done);
}

static void has_fill(struct member *m, struct kp_consumer_group_heartbeat_request *r)
{
    const struct cluster *cl = cluster_of(m);
    int32_t *indexes = arena_array(&m->arena, cl->parts_n, sizeof(*indexes));
    r->topic_partitions = arena_array(&m->arena, cl->topics_n, sizeof(*r->topic_partitions));
    SL_ASSERT(indexes && r->topic_partitions);
    r->topic_partitions_n = 0;
    uint32_t k = 0, last = UINT32_MAX;
    for (uint32_t i = 0; i < cl->parts_n; i++) {
        if (!m->has[i])
            continue;
        if (cl->parts[i].topic != last) {
            last = cl->parts[i].topic;
            r->topic_partitions[r->topic_partitions_n++] =
                (struct kp_consumer_group_heartbeat_request_topic_partitions){.topic_id = cl->topics[last].id,
                                                                              .partitions = &indexes[k]};
        }
        indexes[k++] = cl->parts[i].index;
        r->topic_partitions[r->topic_partitions_n - 1].partitions_n++;
    }
}

// epoch: 0 joins, -1 leaves.
static void beat_848_send(struct member *m, int32_t epoch)
{
    struct kp_consumer_group_heartbeat_request r;
    arena_reset(&m->arena);
    kp_consumer_group_heartbeat_request_init(&r);
    r.group_id = kp_str_of(m->group);
    r.member_id = kp_str_of(m->self.id);
    r.member_epoch = epoch;
    if (epoch == 0) {
        r.rebalance_timeout_ms = MEMBERSHIP_REBALANCE_MS;
        r.subscribed_topic_names = topic_names(m);
        r.subscribed_topic_names_n = (int32_t)m->subscription->topics_n;
    }
    if (epoch == 0 || m->tell)
        has_fill(m, &r);
    send(m, &m->ask, KEY_CONSUMER_GROUP_HEARTBEAT, &r, ask_done);
}

static void leave_send(struct member *m)
{
    struct kp_leave_group_request r;
    struct kp_leave_group_request_member_identity one;
    if (m->kip848) {
        beat_848_send(m, -1);
        return;
    }
    kp_leave_group_request_init(&r);
    kp_leave_group_request_member_identity_init(&one);
    r.group_id = kp_str_of(m->group);
    one.member_id = kp_str_of(m->self.id);
    r.members = &one;
    r.members_n = 1;
    send(m, &m->ask, KEY_LEAVE_GROUP, &r, ask_done);
}

// ---- steps ----------------------------------------------------------------------------------------------------------
static void on_broken(struct link *l)
{
    struct member *m = l->owner;
    uint64_t now = now_of(m);
    if (m->ended)
        return;
    if (m->coordinator >= 0 && !m->found) { // closed to go to the coordinator
        timer_set(m->w->r, &m->timer, now);
        return;
    }
    m->found = false;
    m->coordinator = -1;
    if (!m->plan->reconnect) {
        consumer_fail(m->c, "a connection to a group's coordinator broke");
        return;
    }
    if (!m->down_since)
        m->down_since = now;
    m->dial_at = now + backoff_nth(m->dials, RETRY_NS, DIAL_MAX_NS);
    m->dials++;
    view_want(m->w->view);
    timer_set(m->w->r, &m->timer, m->dial_at);
}

// True: requests may be sent.
static bool dialled(struct member *m, uint64_t now)
{
    const struct node *n = m->coordinator >= 0 ? view_node(m->w->view, m->coordinator) : NULL;
    if (m->link.r && !m->link.broken)
        return true;
    if (!m->w->run->effects && m->down_since && now - m->down_since > (uint64_t)m->plan->timeout_ms * MS) {
        consumer_fail(m->c, "a group's coordinator does not come back");
        return false;
    }
    if (now < m->dial_at || (m->link.r && !link_closed(&m->link))) {
        wake_in(m, now < m->dial_at ? m->dial_at - now : CLOSING_NS);
        return false;
    }
    n = n ? n : view_any_node(m->w->view, m->turn++);
    link_open(&m->link, m->w->r, LOAD_CLIENT_ID, n->host, n->port);
    link_secure(&m->link, m->w->run->security, NULL);
    m->link.node_id = n->id;
    m->link.owner = m;
    m->link.on_broken = on_broken;
    m->found = m->coordinator == n->id;
    return true;
}

// Commits and gives up what it should not have; all of it before it joins again or leaves.
static bool gave_up(struct member *m, bool all)
{
    const struct cluster *cl = cluster_of(m);
    bool any = false;
    for (uint32_t i = 0; i < cl->parts_n; i++)
        any |= m->has[i] && (all || !m->should[i]);
    if (any && m->commit.busy)
        return false;
    if (any)
        commit(m);
    for (uint32_t i = 0; i < cl->parts_n; i++)
        if (m->has[i] && !all && !m->should[i])
            give_up(m, i);
    if (all)
        give_up_all(m);
    m->tell |= any;
    return true;
}

static void step_offsets(struct member *m)
{
    if (!gave_up(m, false) || offsets_send(m))
        return;
    settle(m);
    step(m);
}

static void step_give_up(struct member *m)
{
    if (!gave_up(m, true))
        return;
    m->phase = m->rejoin && !m->leaving ? JOIN : LEAVE;
    m->rejoin = false;
    if (m->phase == LEAVE && m->idle_since)
        m->idle_since = 0; // by itself
    step(m);
}

static void step_stable(struct member *m, uint64_t now)
{
    if (m->leaving || now >= m->leave_at) {
        if (!m->leaving)
            m->back_at = now + (uint64_t)(m->plan->churn_s * 5e8);
        m->leave_at += (uint64_t)(m->plan->churn_s * 1e9) * (uint64_t)m->plan->consumers;
        m->phase = GIVE_UP;
        m->rejoin = false;
        step(m);
        return;
    }
    if (now >= m->commit_at && !m->commit.busy)
        commit(m);
    if (m->describes) {
        describe_send(m);
        return;
    }
    if (now >= m->beat_at) {
        if (m->kip848)
            beat_848_send(m, m->self.epoch);
        else
            beat_send(m);
        return;
    }
    uint64_t at = SL_MIN(m->beat_at, m->leave_at);
    at = m->commit.busy ? at : SL_MIN(at, m->commit_at);
    wake_in(m, at > now ? at - now : 0);
}

static void step_join(struct member *m, uint64_t now)
{
    if (m->leaving) {
        m->phase = m->self.id[0] && !m->kip848 ? LEAVE : AWAY;
        step(m);
        return;
    }
    if (!m->idle_since)
        m->idle_since = now;
    if (m->kip848)
        beat_848_send(m, 0);
    else
        join_send(m);
}

static void step(struct member *m)
{
    uint64_t now = now_of(m);
    if (m->ended || m->ask.busy)
        return;
    if (m->phase == AWAY) {
        if (m->leaving)
            return;
        if (now < m->back_at) {
            wake_in(m, m->back_at - now);
            return;
        }
        m->phase = JOIN;
    }
    if (!dialled(m, now))
        return;
    if (now < m->retry_at) {
        wake_in(m, m->retry_at - now);
        return;
    }
    if (!m->found)
        find_send(m);
    else if (m->phase == JOIN || m->phase == SYNC)
        step_join(m, now);
    else if (m->phase == OFFSETS)
        step_offsets(m);
    else if (m->phase == STABLE)
        step_stable(m, now);
    else if (m->phase == GIVE_UP)
        step_give_up(m);
    else
        leave_send(m);
}

static void fire(struct timer *t)
{
    step(SL_CONTAINER_OF(t, struct member, timer));
}

// ---- life -----------------------------------------------------------------------------------------------------------
struct member *member_create(struct worker *w, struct consumer *c, const struct subscription *s,
                             uint32_t index)
{
    struct member *m = calloc(1, sizeof(*m));
    uint32_t parts = w->run->cluster.parts_n;
    SL_ASSERT(m);
    m->w = w;
    m->plan = w->run->plan;
    m->c = c;
    m->index = m->turn = index;
    m->subscription = s;
    m->kip848 = s->kip848;
    m->self.epoch = m->kip848 ? 0 : -1;
    m->coordinator = -1;
    m->beat_ns = (uint64_t)m->plan->heartbeat_ms * MS;
    m->has = calloc(parts + 1, sizeof(*m->has));
    m->should = calloc(parts + 1, sizeof(*m->should));
    SL_ASSERT(m->has && m->should);
    m->self.group = m->group = s->group;
    arena_init(&m->arena, 0);
    list_init(&m->poll_commits);
    timer_init(&m->timer, fire);
    return m;
}

static void first_join(struct member *m)
{
    uint64_t now = now_of(m);
    m->begun = true;
    if (m->kip848) { // the member names itself
        struct sl_uuid id;
        char text[SL_UUID_TEXT_LEN + 1];
        sl_rand_seed(&m->rand, now + m->plan->run_id + (uintptr_t)m);
        for (size_t i = 0; i < sizeof(id); i++)
            ((uint8_t *)&id)[i] = (uint8_t)sl_rand_u64(&m->rand);
        memcpy(&id, &m->plan->run_id, sizeof(m->plan->run_id)); // see RECONCILED_ID_PREFIX
        sl_uuid_to_text(&id, text);
        m->forming = m->index == 0 && version_of(m, KEY_CONSUMER_GROUP_DESCRIBE) >= 0;
        membership_set_id(&m->self, kp_str_of(text));
    }
    m->leave_at = m->commit_at = NEVER;
    m->idle_since = now;
    step(m);
}

bool member_join(struct member *m)
{
    if (!m->begun)
        first_join(m);
    if (m->kip848 && m->phase == STABLE && m->beat_at > now_of(m) + FORMING_BEAT_NS) {
        m->beat_at = now_of(m) + FORMING_BEAT_NS;
        step(m);
    }
    return m->phase == STABLE && !m->forming;
}

void member_begin(struct member *m)
{
    uint64_t now = now_of(m);
    if (m->plan->churn_s > 0)
        m->leave_at = m->w->run->t_begin + (uint64_t)(m->plan->churn_s * 1e9 * (m->index + 1));
    if (m->subscription->commit_ms)
        m->commit_at = now + m->subscription->commit_ms * MS;
    if (m->idle_since)
        m->idle_since = now;
    step(m);
}

void member_leave(struct member *m)
{
    list_foreach(n, &m->poll_commits) // their responses may never come
    {
        if (list_entry(n, struct mcall, node)->busy)
            commit_waited(m, list_entry(n, struct mcall, node));
    }
    m->leaving = true;
    if (m->phase == STABLE)
        m->beat_at = NEVER;
    step(m);
}

void member_watch(struct member *m)
{
    bool joining = m->ask.busy && (m->ask.call.api == KEY_JOIN_GROUP || m->ask.call.api == KEY_SYNC_GROUP);
    redial_time_out(&m->link, (uint64_t)(m->plan->timeout_ms + (joining ? MEMBERSHIP_REBALANCE_MS : 0)) * MS);
}

bool member_left(const struct member *m)
{
    return m->phase == AWAY;
}

void member_end(struct member *m)
{
    m->ended = true;
    timer_cancel(m->w->r, &m->timer);
    m->link.on_broken = NULL;
    if (m->link.r)
        link_close(&m->link);
}

void member_destroy(struct member *m)
{
    link_request_free(&m->ask.request);
    link_request_free(&m->commit.request);
    for (struct list_node *n; (n = list_pop_front(&m->poll_commits));) {
        link_request_free(&list_entry(n, struct mcall, node)->request);
        free(list_entry(n, struct mcall, node));
    }
    free(m->polled);
    free(m->has);
    free(m->should);
    arena_free(&m->arena);
    free(m);
}
