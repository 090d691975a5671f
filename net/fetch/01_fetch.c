// Fetch (key 1), versions 0-18: topics by name up to 12, by id from 13; sessions (KIP-227) from 7. Up to version 3 the records
// are down-converted (fetch_convert.c).
//
// A request runs in rounds, each of which asks every shard concerned, unless its last results are known to be current
// (docs/internals/fetch.md). So no response is older than its request. When a round brings less than min_bytes, no error and no backlog
// (shard_fetch_is_due), the shards keep one-shot watches under the connection's key, and the request waits. A shard never waits.
//
// Where any shard's records suffice (min_bytes of 1, or one shard only), a watch that fires pushes them with its notice (shard.h), and
// they complete the response. Else a next round runs when one fires. At the deadline a last round responds with whatever it brings.
// Records are spliced into the response from the shards' memory, which is pinned until they are sent (net/memory/pace.h).
//
// A consumer of many partitions visits only those that have changed (fetch_track.c).
//
// With several shards, records on disk are read in a second step of the round (fetch_divide.c).
//
// A follower's fetch tells the leader how far it has come, and that it lives: shards are not asked about the
// partitions that its session has parked (fetch_session.h). When one of those changes, a last round includes it.
//
// Deviations from upstream 4.3:
// - One response carries at most what the shards' fetch windows hold, so min_bytes counts up to MIN_BYTES_MAX only.
// - A fetch whose partition limit leaves records out responds at once, where Kafka waits until such limits add up to min_bytes.
// - A negative limit of bytes counts as 0, where Kafka returns UNKNOWN_SERVER_ERROR.
#include "net/api/quorum.h"
#include "net/fetch/fetch.h"

#include "engine/base/canary.h"
#include "engine/shard/health/health.h"
enum { MIN_BYTES_MAX = 2 << 20, BATCHES_SINCE = 4, RACKS_SINCE = 11 };

// ---- pins --------------------------------------------------------------------------------------------------------------
// Gives back the pins of the shard's last reply.
static void group_settle(struct fetch_state *st, struct fetch_group *g)
{
    struct net *n = st->r->net;
    if (g->pins && st->r->pins == PINS_SCARCE) // readers may be waiting there: this wakes the shard
        shard_settle(reactor_send(n->r, g->to, SHARD_SETTLE), g->pins, 0);
    else if (g->pins)
        net_settle(n, g->to, g->pins, 0);
    g->pins = NULL;
}

void fetch_release_pins(struct req *r)
{
    struct fetch_state *st = r->state;
    for (uint32_t i = 0; i < st->groups_n; i++)
        group_settle(st, &st->groups[i]);
}

#ifdef SLUICE_CANARIES
fetch_observer_fn fetch_observer;

static void observe(struct fetch_state *st, enum fetch_moment moment)
{
    for (struct fetch_group *g = st->groups; fetch_observer && g < st->groups + st->groups_n; g++) {
        if (moment == FETCH_BEGINS)
            g->observed = req_alloc_array(st->r, g->kept->f.n, sizeof(*g->observed));
        if (g->observed)
            fetch_observer(reactor_group_get(reactor_get_group(st->r->net->r), g->to), moment, &g->kept->f,
                           g->observed);
    }
}
#else
#define observe(st, moment) ((void)0)
#endif

// ---- the end -----------------------------------------------------------------------------------------------------------
static void converted(struct fetch_state *st, enum fetch_next next);

static void fetch_finish(struct fetch_state *st)
{
    struct req *r = st->r;
    timer_cancel(r->net->r, &st->deadline);
    ready_cancel(r->net->r, &st->go);
    if (r->conn->on_close) {
        r->conn->on_close = NULL;
        r->conn->close_arg = NULL;
    }
    r->on_free = fetch_release_pins;
    if (st->begin.session && st->begin.session->waiter == st)
        st->begin.session->waiter = NULL;
    fetch_keep_end(st);
    if (r->conn->closing) {
        if (st->begin.session)
            fetch_session_unref(st->begin.session);
        req_respond_none(r);
        return;
    }
    observe(st, FETCH_RESPONDS);
    if (sl_unlikely(r->version < BATCHES_SINCE)) {
        fetch_convert(st, converted);
        return;
    }
    if (sl_unlikely(st->hides_fillers) && fetch_hide_fillers(st)) {
        converted(st, FETCH_WAIT_AGAIN);
        return;
    }
    for (uint32_t i = 0; i < st->groups_n; i++)
        if (st->groups[i].pins)
            pace_note_pins(&r->pins, st->groups[i].kept->f.scarce);
    fetch_respond(st);
}

// ---- rounds ------------------------------------------------------------------------------------------------------------
static void gathered(struct fetch_state *st);
static inline void rounds_begin(struct fetch_state *st, bool may_wait);
static void watch_fired(struct net_watch *w, uint32_t from, struct shard_fired_key *f);

static void replied(struct call *c)
{
    struct fetch_group *g = SL_CONTAINER_OF(c, struct fetch_group, call);
    struct fetch_state *st = c->req->state;
    struct shard_fetch *f = &g->kept->f;
    g->watched = f->watched;
    g->pins = f->pins;
    f->pins = NULL;
    f->full_pass = false;
    fetch_track_collect(st, g);
    if (--st->pending == 0)
        gathered(st);
}

static void group_send(struct fetch_state *st, struct fetch_group *g)
{
    g->watched = false;
    g->asked = true;
    st->pending++;
    call_send(&g->call, st->r, g->to, SHARD_FETCH, &g->kept->f, replied);
}

// True: some shards go on to read from disk. They add to the pins that they have.
static bool round_continue(struct fetch_state *st)
{
    uint64_t shards = st->r->conn->closing ? 0 : fetch_divide(st);
    for (uint32_t i = 0; shards && i < st->groups_n; i++) {
        struct fetch_group *g = &st->groups[i];
        if (!(shards >> g->shard & 1))
            continue;
        g->kept->f.pins = g->pins;
        g->pins = NULL;
        group_send(st, g);
    }
    return shards != 0;
}

static void group_ask(struct fetch_state *st, struct fetch_group *g, uint32_t missing)
{
    struct shard_fetch *f = &g->kept->f;
    SL_ASSERT(!g->pins);
    f->watch_bytes =
        st->push ? SL_MAX(st->min_bytes, 1u) : f->total + (missing + st->groups_n - 1) / st->groups_n;
    f->min_bytes = st->phase == FETCH_LAST || st->min_bytes <= 1 ? 0 : st->min_bytes;
    f->watch_key = st->phase == FETCH_LAST ? 0 : st->keep->watch.key;
    if (f->track_key) {
        shard_fetch_forget_records(f);
        memcpy(f->visited, g->kept->changed, bitmap_bytes(f->n));
        bitmap_clear(g->kept->changed, f->n);
    }
    group_send(st, g);
}

// In place of asking. A request that ends without records has asked once, for what no watch signals, such as a new preferred replica.
static bool group_resume(struct fetch_state *st, struct fetch_group *g)
{
    if ((st->phase == FETCH_LAST && !g->asked) || !shard_fetch_is_current(&g->kept->f))
        return false;
    if (g->kept->pushed)
        shard_resume(reactor_send_lazy(st->r->net->r, g->to, SHARD_SETTLE), st->keep->watch.key);
    g->kept->pushed = false;
    g->watched = true;
    return true;
}

// `phase`: FETCH_ASKS or FETCH_LAST. Without `push` each shard watches for its part of what is missing, so that the sum
// suffices.
static void round_start(struct fetch_state *st, enum fetch_phase phase)
{
    struct req *r = st->r;
    uint32_t missing = st->min_bytes > st->total ? st->min_bytes - st->total : 0;
    req_stamp(r, REQ_QUEUED);
    st->phase = phase;
    st->delayed = false;
    st->pending = 1;
    for (struct fetch_group *g = st->groups; g < st->groups + st->groups_n; g++) {
        g->kept->f.pass =
            st->groups_n > 1 && !SL_CANARY(FETCH_UNDIVIDED) ? SHARD_READ_MEMORY : SHARD_READ_ALL;
        if (!group_resume(st, g))
            group_ask(st, g, missing);
    }
    if (--st->pending == 0)
        gathered(st);
}

// Whether a partition that it left out has changed.
static bool lacks_parts(const struct fetch_state *st)
{
    const struct fetch_session *s = st->begin.session;
    return s && !st->partial && s->unparked && s->epoch == st->begin.expect_epoch;
}

// No round is under way.
static void last_round_start(struct fetch_state *st)
{
    if (lacks_parts(st)) {
        fetch_release_pins(st->r);
        fetch_keep_end(st);
        st->keep = NULL;
        st->groups_n = 0;
        fetch_replan(st);
        fetch_groups_make(st, watch_fired);
    }
    round_start(st, FETCH_LAST);
}

static bool worth_responding(const struct fetch_state *st)
{
    if (st->phase == FETCH_LAST || st->groups_n == 0 || st->r->conn->eof || st->total >= st->min_bytes)
        return true;
    for (uint32_t i = 0; i < st->groups_n; i++)
        if (shard_fetch_is_due(&st->groups[i].kept->f, st->total))
            return true;
    return false;
}

static bool all_watch(const struct fetch_state *st)
{
    for (uint32_t i = 0; i < st->groups_n; i++)
        if (!st->groups[i].watched)
            return false;
    return true;
}

// A response with nothing in it waits for records from the remote store, even beyond the request's own time. True: it does so now.
static bool await_download(struct fetch_state *st)
{
    struct req *r = st->r;
    bool downloading = false;
    if (st->total || !st->min_bytes || st->phase != FETCH_LAST || r->conn->closing || r->conn->eof ||
        st->misled)
        return false;
    for (uint32_t i = 0; i < st->groups_n; i++)
        for (uint32_t k = 0; (k = shard_fetch_next(&st->groups[i].kept->f, k)) < st->groups[i].kept->f.n;
             k++) {
            if (shard_fetch_urgent(&st->groups[i].kept->f.parts[k]))
                return false;
            downloading |= st->groups[i].kept->f.parts[k].downloading;
        }
    if (!downloading)
        return false;
    uint64_t until =
        st->began + (uint64_t)cfg_int(net_config(r->net), CFG_REMOTE_FETCH_MAX_WAIT_MS) * 1000000;
    if (until <= SL_MAX(reactor_now(r->net->r), st->wait_until))
        return false;
    fetch_release_pins(r);
    st->wait_until = until;
    rounds_begin(st, true);
    return true;
}

static void gathered(struct fetch_state *st)
{
    st->total = 0;
    for (uint32_t i = 0; i < st->groups_n; i++)
        st->total += st->groups[i].kept->f.total;
    if (st->places)
        fetch_track_list_visited(st);
    if (round_continue(st) || await_download(st))
        return;
    if (st->r->conn->closing || worth_responding(st)) {
        req_stamp(st->r, REQ_STORED);
        fetch_finish(st);
        return;
    }
    for (uint32_t i = 0; i < st->groups_n; i++)
        group_settle(st, &st->groups[i]);
    if (lacks_parts(st))
        last_round_start(st);
    else if (all_watch(st))
        st->phase = FETCH_WAITS;
    else
        round_start(st, FETCH_ASKS); // more came meanwhile
}

static struct fetch_group *group_of(struct fetch_state *st, uint32_t reactor)
{
    for (uint32_t i = 0; st && i < st->groups_n; i++)
        if (st->groups[i].to == reactor)
            return &st->groups[i];
    return NULL;
}

// Only the watch that this request has left or resumed speaks for it.
// Other notices are an earlier request's or round's, and may only end a delay.
static void watch_fired(struct net_watch *w, uint32_t from, struct shard_fired_key *f)
{
    struct fetch_keep *keep = SL_CONTAINER_OF(w, struct fetch_keep, watch);
    struct fetch_state *st = keep->st;
    struct fetch_group *g = group_of(st, from);
    if (f->ends_delay)
        keep->not_before = 0;
    if (f->ends_delay && g && st->delayed && st->phase == FETCH_WAITS) {
        rounds_begin(st, true);
        return;
    }
    if (!g || !g->watched)
        return;
    g->watched = false;
    if (f->push) {
        fetch_take_push(g, f);
        fetch_track_collect(st, g);
    }
    if (st->phase != FETCH_WAITS)
        return;
    if (f->push) {
        st->r->t[REQ_QUEUED] = reactor_now(st->r->net->r); // until this turn it waited
        gathered(st);
    } else {
        round_start(st, FETCH_ASKS);
    }
}

static void deadline_passed(struct timer *t)
{
    struct fetch_state *st = SL_CONTAINER_OF(t, struct fetch_state, deadline);
    bool waits = st->phase == FETCH_WAITS;
    if (waits && st->delayed) {
        rounds_begin(st, true);
        return;
    }
    st->phase = FETCH_LAST;
    if (waits)
        round_start(st, FETCH_LAST);
}

// The connection is gone. Or only its peer's side is, or a parked partition has changed: then the response leaves now, with what a
// last round brings.
static void interrupted(struct ready *w)
{
    struct fetch_state *st = SL_CONTAINER_OF(w, struct fetch_state, go);
    st->r->t[REQ_QUEUED] = reactor_now(st->r->net->r); // until this turn it waited
    if (st->r->conn->closing)
        fetch_finish(st);
    else
        last_round_start(st);
}

static void interrupt(struct fetch_state *st)
{
    if (st->phase != FETCH_WAITS)
        return;                                 // the round under way ends it
    for (uint32_t i = 0; i < st->groups_n; i++) // a round follows, so no push is taken meanwhile
        st->groups[i].watched = false;
    st->phase = FETCH_ASKS;
    ready_push(st->r->net->r, &st->go);
}

static void conn_closed(struct conn *c)
{
    interrupt(c->close_arg);
}

void fetch_on_changes(struct net *n, const struct shard_changes *changed)
{
    for (uint32_t i = 0; n->sessions && i < changed->n; i++) {
        const struct shard_change *c = &changed->at[i];
        struct fetch_want w = {.id = c->topic_id, .partition = c->partition};
        struct fetch_session *s = fetch_session_changed(n->sessions, c->session, &w);
        if (s && s->waiter)
            interrupt(s->waiter);
    }
}

// ---- start -------------------------------------------------------------------------------------------------------------
static void limits_set(struct fetch_state *st, const struct kp_fetch_request *m)
{
    int32_t replica = st->r->version >= 15 ? m->replica_state.replica_id : m->replica_id;
    st->as_node = replica != -1 && replica != -2;
    uint64_t id = st->r->conn->id * REACTOR_MAX + reactor_id(st->r->net->r) + 1;
    st->who = (struct shard_reader){.follower = replica >= 0,
                                    .connection = id,
                                    .any_replica = replica == API_DEBUGGING_REPLICA ||
                                                   (replica < 0 && st->r->version >= RACKS_SINCE),
                                    .broker = replica,
                                    .broker_epoch = m->replica_state.replica_epoch,
                                    .rack = shard_rack(m->rack_id.p, (size_t)SL_MAX(m->rack_id.n, 0))};
    int64_t own = cfg_int(st->r->net->cfg.cfg, CFG_FETCH_MAX_BYTES);
    if (!st->who.follower)
        own = SL_MIN(own, (int64_t)quota_window_bytes(st->r, META_QUOTA_CONSUME)); // more could never be sent
    if (st->r->conn->pace.fetch_max)
        own = SL_MIN(own, (int64_t)st->r->conn->pace.fetch_max);
    st->max_bytes = (uint32_t)SL_MAX(SL_MIN((int64_t)m->max_bytes, own), 0);
    st->min_bytes = SL_MIN((uint32_t)SL_MAX(m->min_bytes, 0), SL_MIN(st->max_bytes, (uint32_t)MIN_BYTES_MAX));
    st->read_committed = m->isolation_level == API_READ_COMMITTED;
    st->hides_fillers = fetch_must_hide_fillers(st->r, m);
}

static inline void rounds_begin(struct fetch_state *st, bool may_wait)
{
    struct req *r = st->r;
    if (!may_wait) {
        round_start(st, FETCH_LAST);
        return;
    }
    r->conn->on_close = conn_closed;
    r->conn->close_arg = st;
    uint64_t not_before = st->min_bytes == 1 && !r->conn->eof ? fetch_not_before(st) : 0;
    if (not_before > reactor_now(r->net->r)) { // sluice.coalesce.us
        reactor_count(r->net->r, METRIC_FETCHES_COALESCED, 1);
        st->keep->not_before = 0;
        st->phase = FETCH_WAITS;
        st->delayed = true;
        timer_set(r->net->r, &st->deadline, SL_MIN(not_before, st->wait_until));
        return;
    }
    timer_set(r->net->r, &st->deadline, st->wait_until);
    round_start(st, st->min_bytes == 0 || r->conn->eof ? FETCH_LAST : FETCH_ASKS);
}

static void converted(struct fetch_state *st, enum fetch_next next)
{
    if (next == FETCH_RESPOND) {
        fetch_respond(st);
        return;
    }
    for (uint32_t i = 0; i < st->parts_n; i++)
        if (st->parts[i].in) // those that have their records are not read again
            shard_fetch_note_sent(st->parts[i].in,
                                  st->parts[i].error == FETCH_PART_CONVERTED ? st->parts[i].in->bytes : 0);
    fetch_release_pins(st->r);
    st->keep = NULL;
    st->groups_n = st->total = 0;
    fetch_groups_make(st, watch_fired);
    rounds_begin(st, next == FETCH_WAIT_AGAIN && st->wait_until > reactor_now(st->r->net->r));
}

static void start(struct req *r)
{
    struct kp_fetch_request m;
    struct fetch_state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    st->r = r;
    st->began = reactor_now(r->net->r);
    if (!REQ_DECODE(r, &m, fetch_request) || quorum_fetch(r, &m))
        return;
    reactor_count(r->net->r, METRIC_FETCH_REQUESTS, 1);
    if (m.isolation_level != API_READ_UNCOMMITTED && m.isolation_level != API_READ_COMMITTED) {
        fetch_refuse(st, &m, KERR_UNKNOWN_SERVER_ERROR);
        return;
    }
    limits_set(st, &m);
    if (st->who.follower)
        health_note_fetch(r->net->cfg.health, st->who.broker, m.max_wait_ms, reactor_now(r->net->r));
    int16_t error = fetch_plan(st, &m);
    if (error) {
        fetch_respond_error(st, error);
        return;
    }
    fetch_groups_make(st, watch_fired);
    observe(st, FETCH_BEGINS);
    req_stamp(r, REQ_PARSED);
    timer_init(&st->deadline, deadline_passed);
    st->go.run = interrupted;
    list_init(&st->go.node);
    if (m.max_wait_ms > 0 && !st->misled && st->groups_n)
        st->wait_until = reactor_now(r->net->r) + (uint64_t)m.max_wait_ms * 1000000;
    rounds_begin(st, st->wait_until != 0);
}

static bool detach(struct req *r)
{
    struct fetch_state *st = r->state;
    if (st->conversion) // its fiber may have a name at hand
        return false;
    if (SL_CANARY(DETACHED_READS_NAME))
        return true;
    for (uint32_t i = 0; i < st->topics_n; i++)
        st->topics[i].topic = req_keep_str(r, st->topics[i].topic);
    for (uint32_t i = 0; i < st->parts_n; i++) {
        struct fetch_part *p = &st->parts[i];
        bool same = i && kp_str_eq(p[-1].want.name, p->want.name);
        p->want.name = same ? p[-1].want.name : req_keep_str(r, p->want.name);
        if (st->begin.kind == FETCH_FULL) // its session is made of these, which lie in the request's arena
            ((struct fetch_want *)st->begin.wants)[i].name = p->want.name;
    }
    if (st->begin.kind != FETCH_FULL) {
        st->begin.wants = NULL;
        st->begin.wants_n = 0;
    }
    st->begin.forgotten = NULL;
    st->begin.forgotten_n = 0;
    return true;
}

const struct api_handler api_fetch = {.key = 1, .min = 0, .max = 18, .start = start, .detach = detach};
