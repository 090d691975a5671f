// A fetcher replicates a set of follower partitions from one leader, with one fiber and one connection. It exists as long as it has
// partitions. Replicas that are out of the ISR and below the high watermark have separate *catch-up* fetchers (catch_up.c). In each round
// the fetcher does this:
//
//   1. It connects if need be, and sends a Fetch. fetch_request.c builds the request and applies the response.
//   2. It appends the records straight from the receive buffer, for all partitions at once, so that they can share one commit group.
//   3. It waits until they are durable, because the next request's offsets acknowledge them. Partitions with write caching do not wait for
//      the disk.
//
// No partition holds up the others for long. One that is slow, or is being truncated, is left out of the next requests, which then wait
// only briefly at the leader. Such a partition needs a copy of its records, so the fetcher first waits for the disk: for 50 ms, or for 5 s
// with a large response or catch-up work. A large response also waits for its *turn*, a share of the memory that all fetchers have for
// those (large_responses.c).
//
// If the connection fails, the leader sends nothing for replica.socket.timeout.ms, or the response is refused or malformed, the fetcher
// backs off for up to replica.fetch.backoff.ms, and tries again with a new fetch session. It never gives up by itself.
#include "engine/repl/repl_private.h"

#include "engine/base/backoff.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"

#include <stdlib.h>

enum {
    DISK_WAIT_MS = 50,      // for a response's appends; then the other partitions go on
    LONG_WAIT_MS = 5000,    // the same for catch-up work and large responses, to bound their memory
    TURN_RECEIVE_MS = 5000, // after this a large response still arrives, but others no longer wait for it
    TURN_CHECK_MS = 5,      // interval at which a large response polls for its turn
    BRIEF_WAIT_MS = 20,     // a request's wait at the leader while partitions are being added
    BACKOFF_FIRST_MS = 2,   // short, because most failures only mean that one side lacks the newest metadata
    CONNECT_MS = 5000,      // the least timeout for opening a connection
    IDS_SINCE = 13,         // the first version of Fetch with topic ids; older leaders are not supported
    REPLICA_STATE_SINCE = 15, // the first version of Fetch with the follower's broker epoch
};

static int32_t setting(const struct fetcher *f, enum cfg_key key)
{
    return (int32_t)cfg_int(f->x->cfg, key);
}

uint64_t fetcher_backoff(const struct fetcher *f, uint32_t failures)
{
    uint64_t most = (uint64_t)SL_MAX(setting(f, CFG_REPLICA_FETCH_BACKOFF_MS), 1);
    return backoff_nth(failures, BACKOFF_FIRST_MS, most) * REPL_MS;
}

// ---- one round --------------------------------------------------------------------------------------------------------------
// The link's callback for the response, or for its failure. Holding the link keeps `body` valid in the receive buffer.
static void on_response(struct link_call *c, int rc, const uint8_t *body, uint32_t n)
{
    struct fetcher *f = SL_CONTAINER_OF(c, struct fetcher, call.call);
    f->result = rc;
    f->body = body;
    f->body_n = n;
    if (!rc)
        link_hold(&f->peer->link);
    fiber_cond_broadcast(&f->changed);
}

// The link's callback when it has the length of a large response, and has stopped reading.
static void announced(struct link_large_call *c)
{
    fiber_cond_broadcast(&SL_CONTAINER_OF(c, struct fetcher, call)->changed);
}

// Waits for the memory of a large response, and lets the link receive it. Returns the monotonic ns by which the response has to arrive to
// keep the turn.
static uint64_t wait_for_turn(struct fetcher *f)
{
    struct link *l = &f->peer->link;
    while (!l->broken && !large_turn_take(&f->x->all->large, &f->turn, f->call.announced))
        fiber_cond_wait(&f->changed, reactor_now(f->x->r) + TURN_CHECK_MS * REPL_MS);
    link_resume(l);
    return reactor_now(f->x->r) + TURN_RECEIVE_MS * REPL_MS;
}

static void end_turn(struct fetcher *f)
{
    if (f->call.announced)
        large_turn_end(&f->x->all->large, &f->turn);
}

// Opens the *spare*, a second connection to the leader, for replace_connection.
static void spare_fiber(void *arg)
{
    struct fetcher *f = arg;
    struct replicator *x = f->x;
    if (fetcher_reach(x, f->spare, f->leader) < 0 || !f->spare_wanted)
        peer_drop(f->spare);
    f->spare_opening = false;
    fiber_cond_broadcast(&f->changed);
    repl_fiber_ends(x);
}

// Ends a request that waits at the leader while a new partition needs fetching, since that partition's producers would wait too. A request
// cannot be cancelled, so its connection is closed. But first a spare connection has to be ready, whose handshake may queue behind those of
// many clients. There is one attempt for each request. Returns true if the request has ended.
static bool replace_connection(struct fetcher *f)
{
    if ((f->spare_wanted && !f->spare_opening && peer_up(f->spare)) || SL_CANARY(CONNECTION_DROPPED_FIRST)) {
        link_fail(&f->peer->link, -ECANCELED);
        return true;
    }
    if (!f->spare_wanted && !f->spare_opening) {
        f->spare_opening = true;
        repl_spawn(f->x, spare_fiber, f);
    }
    f->spare_wanted = true;
    return false;
}

// Runs after each request. It switches to the spare if the request was ended for that, and closes the connection that is not needed. A
// spare that is still being opened goes on, for the next request.
static void settle_spare(struct fetcher *f)
{
    struct peer *old = f->peer;
    bool opened = f->spare_wanted && !f->spare_opening;
    f->spare_wanted = false;
    if (opened && f->result == -ECANCELED) {
        f->peer = f->spare;
        f->spare = old;
    }
    if (opened)
        peer_drop(f->spare);
}

// Sends the request and waits for the response, which is then in f->body. Returns 0 or -errno; -ECANCELED if the connection was replaced.
// The kernel reports a dead link (peer.h). The timeout here is for a leader that sends nothing, so any received byte restarts it, however
// slow the link is.
static int exchange(struct fetcher *f, const struct kp_fetch_request *m, int16_t version)
{
    struct link *l = &f->peer->link;
    uint64_t sent = reactor_now(f->x->r), added = f->added_at, got = l->bytes_in;
    uint64_t expected = sent + (uint64_t)m->max_wait_ms * REPL_MS;
    uint64_t timeout = (uint64_t)SL_MAX(setting(f, CFG_REPLICA_SOCKET_TIMEOUT_MS), 1) * REPL_MS;
    uint64_t deadline = expected + timeout, seen = got, turn_ends = UINT64_MAX;
    f->result = 1;
    f->call = (struct link_large_call){
        .done = on_response, .announce = announced, .ordinary = f->x->all->large.ordinary};
    link_encode(l, &f->call.call, &f->request, KEY_FETCH, version, m);
    link_send_large(l, &f->call);
    reactor_count(f->x->r, METRIC_REPLICA_FETCHES, 1);
    // Before the response is complete, the link is held only if it has announced a large one. It then needs link_resume even if it broke.
    while (f->result == 1 || (f->result && l->held)) {
        if (l->held) {
            turn_ends = wait_for_turn(f);
            deadline = reactor_now(f->x->r) + timeout;
            continue;
        }
        uint64_t now = reactor_now(f->x->r), quiet_at = f->added_at + BACKOFF_FIRST_MS * REPL_MS;
        if (now >= turn_ends) {
            end_turn(f);
            turn_ends = UINT64_MAX;
        }
        if (l->bytes_in != seen && !SL_CANARY(SLOW_FETCH_DROPPED))
            deadline = now + timeout;
        seen = l->bytes_in;
        // The request is in the way if a partition was added since it was sent, and it may still wait long at the leader. It is
        // replaced at `quiet_at`, when no further partition has come for a moment.
        bool in_the_way =
            f->added_at != added && l->bytes_in == got && expected > now + BRIEF_WAIT_MS * REPL_MS;
        uint64_t until = in_the_way && now < quiet_at ? quiet_at : deadline;
        if (l->broken)
            fiber_cond_wait(&f->changed, now + BRIEF_WAIT_MS * REPL_MS);
        else if (now >= deadline)
            link_fail(l, -ETIMEDOUT);
        else if (!in_the_way || now < quiet_at || !replace_connection(f))
            fiber_cond_wait(&f->changed, SL_MIN(SL_MIN(until, turn_ends), now + timeout / 8));
    }
    settle_spare(f);
    return f->result;
}

// Stops waiting for this partition's append.
static void settle(struct followed *t)
{
    SL_ASSERT(t->f->awaited >= t->awaited);
    t->f->awaited -= t->awaited;
    t->awaited = false;
}

// Waits, for a limited time, until the response's appends have ended. Partitions that are not done by then copy their records, so that the
// receive buffer is free again.
static void wait_for_disk(struct fetcher *f)
{
    uint64_t until =
        reactor_now(f->x->r) + (f->catches_up || f->call.announced ? LONG_WAIT_MS : DISK_WAIT_MS) * REPL_MS;
    while (f->awaited && reactor_now(f->x->r) < until)
        fiber_cond_wait(&f->changed, until);
    for (struct followed *t = f->by_key; t && f->awaited; t = t->hh.next) {
        if (t->awaited)
            follower_keep(t->part);
        settle(t);
    }
}

void fetcher_identify(const struct replicator *x, struct kp_fetch_request *m, int16_t version)
{
    const struct meta_image *img = meta_image_get(x->r);
    if (version < REPLICA_STATE_SINCE) {
        m->replica_id = img->node_id;
        return;
    }
    m->replica_state.replica_id = img->node_id;
    m->replica_state.replica_epoch = img->broker_epoch;
}

// Sets the request's waiting time, sizes and sender. `due` is when a partition that was left out can be fetched again.
static void request_fill(const struct fetcher *f, struct kp_fetch_request *m, int16_t version, uint64_t due)
{
    uint64_t now = reactor_now(f->x->r),
             wait = (uint64_t)SL_MAX(setting(f, CFG_REPLICA_FETCH_WAIT_MAX_MS), 0);
    // Wait only briefly after a partition was added: more may follow, and the leader may not know of it yet.
    if (now < f->added_at + 2 * fetcher_backoff(f, UINT32_MAX))
        wait = SL_MIN(wait, (uint64_t)BRIEF_WAIT_MS);
    wait = SL_MIN(wait, f->commit_wait / REPL_MS);
    m->max_wait_ms = (int32_t)SL_MIN(wait, (due - now) / REPL_MS + 1);
    // Not replica.fetch.min.bytes: each of a node's many fetchers would wait for all of it, and commit groups batch the writes anyway.
    m->min_bytes = 1;
    m->max_bytes = setting(f, CFG_REPLICA_FETCH_RESPONSE_MAX_BYTES);
    if (replica_reports_slow_disk(f->x->shard))
        m->rack_id = kp_str_of(SLOW_DISK_RACK);
    catch_up_fill(f, m);
    fetcher_identify(f->x, m, version);
}

// With TLS the timeout is longer. A handshake may queue behind those of clients, and a new attempt would go to the end of that queue.
static uint32_t connect_timeout_ms(const struct config *cfg)
{
    enum cfg_protocol protocol = cfg_inter_broker(cfg)->protocol;
    int64_t ms =
        protocol == CFG_SSL || protocol == CFG_SASL_SSL ? cfg_int(cfg, CFG_REPLICA_SOCKET_TIMEOUT_MS) : 0;
    return (uint32_t)SL_MAX(ms, (int64_t)CONNECT_MS);
}

int fetcher_reach(struct replicator *x, struct peer *peer, int32_t broker)
{
    const struct meta_broker *b = meta_find_broker(meta_image_get(x->r), broker);
    const struct meta_endpoint *at = meta_find_endpoint(b, cfg_inter_broker(x->cfg)->name);
    int rc = at ? peer_open(peer, broker, at->host, at->port, connect_timeout_ms(x->cfg)) : -EDESTADDRREQ;
    if (!rc)
        rc = peer_version(peer, KEY_FETCH);
    return rc >= 0 && rc < IDS_SINCE ? -EPROTONOSUPPORT : rc;
}

// Runs one round, or waits until a partition can be fetched. Returns 0 or -errno.
static int fetch_once(struct fetcher *f)
{
    struct kp_fetch_request request;
    struct kp_fetch_response response;
    uint64_t due;
    int rc = fetcher_reach(f->x, f->peer, f->leader);
    if (rc < 0 || !f->following)
        return SL_MIN(rc, 0);
    int16_t version = (int16_t)rc;
    arena_reset(&f->arena);
    if (!round_ask(f, &request, &due)) {
        if (f->following)
            fiber_cond_wait(&f->changed, due);
        return 0;
    }
    request_fill(f, &request, version, due);
    uint64_t sent_at = reactor_now(f->x->r);
    rc = exchange(f, &request, version);
    if (rc) {
        end_turn(f);
        return rc;
    }
    uint64_t received_at = reactor_now(f->x->r);
    health_note_response(f->x->all->health, f->leader, received_at);
    if (kp_fetch_response_decode(&response, f->body, f->body_n, version, &f->arena) < 0)
        rc = -EBADMSG;
    else if (!round_take(f, &response))
        rc = -EPROTO;
    wait_for_disk(f);
    f->disk_bound = reactor_now(f->x->r) - received_at > received_at - sent_at;
    if (f->call.announced)
        link_resume_and_free(&f->peer->link);
    else
        link_resume(&f->peer->link);
    end_turn(f);
    rc = rc ? rc : round_find_ranges(f);
    return rc ? rc : round_prove(f);
}

// Drops the fetch session after a failed round, and backs off unless the round was cancelled on purpose.
static void failed(struct fetcher *f, int rc)
{
    f->session_epoch = 0;
    if (rc == -ECANCELED || !f->following)
        return;
    if (++f->failures > REPL_QUIET_FAILURES)
        SL_LOG_EVERY(10000, SL_WARN, "repl",
                     "broker %d leads %u partitions here and cannot be fetched from: %s", f->leader,
                     f->following,
                     rc == -EDESTADDRREQ ? "it has no listener named as inter.broker.listener.name"
                                         : link_strerror(rc));
    fiber_cond_wait(&f->changed, reactor_now(f->x->r) + fetcher_backoff(f, f->failures));
}

static void fetcher_fiber(void *arg)
{
    struct fetcher *f = arg;
    struct replicator *x = f->x;
    while (f->following) {
        int rc = fetch_once(f);
        if (rc)
            failed(f, rc);
        else
            f->failures = 0;
    }
    SL_ASSERT(!f->awaited); // no partition still uses the receive buffer
    while (f->spare_opening)
        fiber_cond_wait(&f->changed, UINT64_MAX);
    peer_end(f->peer);
    peer_end(f->spare);
    list_remove(&f->node);
    fetcher_free(f);
    repl_fiber_ends(x);
}

// ---- its partitions ---------------------------------------------------------------------------------------------------------
struct followed *fetcher_find(const struct fetcher *f, const struct sl_uuid *topic_id, int32_t partition)
{
    struct followed_key key = {.topic_id = *topic_id, .partition = partition};
    struct followed *t = NULL;
    HASH_FIND(hh, f->by_key, &key, sizeof(key), t);
    return t;
}

void followed_free(struct followed *t)
{
    HASH_DEL(t->f->by_key, t);
    list_remove(&t->node);
    free(t);
}

void followed_unpark(struct followed *t)
{
    if (!t->parked)
        return;
    t->parked = false;
    list_remove(&t->node);
    list_push_front(&t->f->parts, &t->node);
}

bool repl_visits(struct part *p)
{
    const struct followed *t = *replica_user(p);
    return t && !t->parked;
}

void fetcher_free(struct fetcher *f)
{
    HASH_CLEAR(hh, f->by_key);
    list_splice_back(&f->parts, &f->parked);
    list_foreach_safe(n, &f->parts)
    {
        free(list_entry(n, struct followed, node));
    }
    link_request_free(&f->request);
    arena_free(&f->arena);
    fiber_cond_destroy(&f->changed);
    free(f);
}

// Finds the fetcher for this leader, lane and kind, or starts one. A *lane* stands for one of num.replica.fetchers and a group of log
// directories. A fetcher that has lost its last partition is about to end, and is not used again.
static struct fetcher *fetcher_for(struct replicator *x, int32_t leader, uint32_t lane, bool catches_up)
{
    list_foreach(n, &x->fetchers)
    {
        struct fetcher *f = list_entry(n, struct fetcher, node);
        if (f->leader == leader && f->lane == lane && f->catches_up == catches_up && f->following)
            return f;
    }
    struct fetcher *f = malloc(sizeof(*f));
    if (!f)
        sl_panic("repl: out of memory for a fetcher");
    *f = (struct fetcher){
        .x = x, .leader = leader, .lane = lane, .catches_up = catches_up, .responded_at = reactor_now(x->r)};
    list_init(&f->parts);
    list_init(&f->parked);
    list_init(&f->turn.node);
    arena_init(&f->arena, REPL_ARENA_MAX);
    fiber_cond_init(&f->changed);
    f->peer = &f->peers[0];
    f->spare = &f->peers[1];
    peer_init(f->peer, x->r, x->cfg, PEER_BROKER, "replica");
    peer_init(f->spare, x->r, x->cfg, PEER_BROKER, "replica");
    list_push_back(&x->fetchers, &f->node);
    repl_spawn(x, fetcher_fiber, f);
    return f;
}

// Adds the partition to the fetcher. An entry that the partition has left there, and that is not freed yet, is used again.
static struct followed *join(struct fetcher *f, struct part *p)
{
    const struct log *l = replica_log(p);
    struct followed *t = fetcher_find(f, log_topic_id(l), log_partition(l));
    if (!t) {
        t = malloc(sizeof(*t));
        if (!t)
            sl_panic("repl: out of memory for a partition");
        *t = (struct followed){.key = {.topic_id = *log_topic_id(l), .partition = log_partition(l)},
                               .f = f,
                               .committed = INT64_MAX};
        HASH_ADD(hh, f->by_key, key, sizeof(t->key), t);
        list_push_back(&f->parts, &t->node);
    }
    t->part = p;
    t->epoch = -1;
    f->following++;
    *replica_user(p) = t;
    return t;
}

// Detaches the partition. Its entry stays until a request has removed it from the session. After the last partition the connections are
// shut, which ends the fiber.
static void leave(struct followed *t)
{
    follower_keep(t->part);
    settle(t);
    followed_unpark(t);
    t->part = NULL;
    t->asked = false;
    if (--t->f->following == 0) {
        peer_shut(t->f->peer);
        peer_shut(t->f->spare);
    }
    fiber_cond_broadcast(&t->f->changed);
}

static void announce_addition(struct fetcher *f)
{
    f->added_at = reactor_now(f->x->r);
    fiber_cond_broadcast(&f->changed);
}

// The entry's state moves along. The other fetcher's session may still have the partition, at any position, so the next request there has
// to name it.
struct followed *fetcher_switch(struct followed *t)
{
    struct part *p = t->part;
    struct fetcher *f = fetcher_for(t->f->x, t->f->leader, t->f->lane, !t->f->catches_up);
    leave(t);
    struct followed *to = join(f, p), there = *to;
    *to = *t;
    to->hh = there.hh;
    to->node = there.node;
    to->f = f;
    to->part = p;
    to->in_session = there.in_session;
    to->sent_epoch = -1;
    to->out_of_range = false;
    f->proving |= to->proving;
    catch_up_set(p, false);
    announce_addition(f);
    return to;
}

struct followed *fetcher_add(struct replicator *x, struct part *p, int32_t leader, int32_t epoch,
                             bool in_sync)
{
    const struct log *l = replica_log(p);
    uint64_t lanes = (uint64_t)cfg_int(meta_image_get(x->r)->config, CFG_NUM_REPLICA_FETCHERS);
    uint32_t lane =
        (uint32_t)(sl_hash_u64(sl_uuid_hash(log_topic_id(l)) + (uint32_t)log_partition(l)) % lanes);
    lane = lane * SLOW_DISK_GROUPS + replica_disk_group(p);
    struct followed *t = *replica_user(p);
    SL_ASSERT(!replica_leads(p) && (!t || t->part == p));
    if (!t || t->f->leader != leader || t->f->lane != lane) {
        fetcher_remove(p);
        t = join(fetcher_for(x, leader, lane, !in_sync && !SL_CANARY(CATCH_UP_SHARES_FETCH)), p);
    } else if (in_sync && t->f->catches_up) {
        t = fetcher_switch(t);
    }
    t->in_sync = in_sync;
    followed_unpark(t);
    if (t->epoch == epoch)
        return t;
    t->epoch = epoch;
    t->leader_start = 0;
    t->asked = t->verified = false;
    t->not_before = t->failures = t->f->failures = 0;
    announce_addition(t->f);
    return t;
}

void fetcher_remove(struct part *p)
{
    struct followed *t = *replica_user(p);
    if (!t)
        return;
    *replica_user(p) = NULL;
    repair_cancel(t->f->x, p);
    leave(t);
}

void fetcher_idle(struct part *p)
{
    struct followed *t = *replica_user(p);
    if (!t)
        return;
    settle(t);
    catch_up_on_progress(t);
    if (!SL_CANARY(FOLLOWER_STAYS_PARKED))
        followed_unpark(t);
    if (!t->f->awaited)
        fiber_cond_broadcast(&t->f->changed);
}

void fetcher_check_readers(struct part *p)
{
    const struct followed *t = *replica_user(p);
    if (!t)
        return;
    uint64_t since = t->failures ? SL_MIN(t->failing_since, t->f->responded_at) : t->f->responded_at;
    bool stuck = reactor_now(t->f->x->r) - since > t->f->x->owner.lag_ns;
    follower_redirect(p, (stuck || !t->in_sync) && !SL_CANARY(STALE_FOLLOWER_SERVES) ? t->f->leader : -1);
}
