// See state_call.h.
#include "net/share/state_call.h"

#include "engine/base/backoff.h"
#include "net/cluster/cluster.h"

enum { PAUSE_FIRST_MS = 5, PAUSE_MAX_MS = 200, CALLS_AT_ONCE = 32 };
enum { BATCHES_MAX = 250000 }; // that one request may read: it can name a large state any number of times

// ---- the end of a try ------------------------------------------------------------------------------------------------
static bool worth_another_try(int16_t error)
{
    return error == KERR_NOT_COORDINATOR || error == KERR_COORDINATOR_NOT_AVAILABLE ||
           error == KERR_COORDINATOR_LOAD_IN_PROGRESS || error == KERR_NOT_LEADER_OR_FOLLOWER ||
           error == KERR_REQUEST_TIMED_OUT || error == KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
}

static void end(struct share_call *c)
{
    struct net *n = c->net;
    struct arena answer = c->q.arena; // `done` may use the call again
    arena_init(&c->q.arena, 0);
    c->done(c);
    arena_free(&answer);
    n->calls_n--;
    net_maybe_stopped(n);
}

static void try_later(struct share_call *c)
{
    c->pause_ms = backoff_next(c->pause_ms, PAUSE_FIRST_MS, PAUSE_MAX_MS);
    timer_set(c->net->r, &c->again, reactor_now(c->net->r) + c->pause_ms * 1000000ull);
}

static void tried(struct share_call *c)
{
    if (!c->here_only && worth_another_try(c->ask->error))
        try_later(c);
    else
        end(c);
}

// ---- this broker -----------------------------------------------------------------------------------------------------
static void coordinator_answered(struct call *call)
{
    struct share_call *c = SL_CONTAINER_OF(call, struct share_call, call);
    c->ask->error = c->q.error;
    c->ask->message = c->q.message;
    if (c->q.out)
        c->ask->out = *(const struct share_state *)c->q.out;
    tried(c);
}

static void shard_answered(struct call *call)
{
    struct share_call *c = SL_CONTAINER_OF(call, struct share_call, call);
    const struct shard_offset_part *p = ((const struct shard_offsets *)call->ptr)->parts;
    c->ask->error = p->error;
    c->ask->out.start = p->offset;
    tried(c);
}

static void ask_here(struct share_call *c, const struct sl_uuid *topic, int32_t partition)
{
    uint32_t to = net_shard_reactor(c->net, net_shard_of(c->net, topic, partition));
    if (c->ask->api == KEY_LIST_OFFSETS) {
        struct shard_offsets *o = must_array(&c->q.arena, 1, sizeof(*o));
        *o = (struct shard_offsets){.parts = must_array(&c->q.arena, 1, sizeof(*o->parts)), .n = 1};
        *o->parts = (struct shard_offset_part){
            .topic_id = *topic, .partition = partition, .timestamp = -1, .current_leader_epoch = -1};
        call_begin(&c->call, c->net, to, SHARD_LIST_OFFSETS, o, shard_answered);
        return;
    }
    c->q.api = c->ask->api;
    c->q.group = c->ask->group;
    c->q.in = &c->ask->in;
    c->q.topic_id = *topic;
    c->q.partition = partition;
    call_begin(&c->call, c->net, to, COORD_REQUEST, &c->q, coordinator_answered);
}

// ---- another broker --------------------------------------------------------------------------------------------------
static void peer_answered(struct peer_call *p)
{
    struct share_call *c = SL_CONTAINER_OF(p, struct share_call, peer);
    struct share_ask *a = c->ask;
    a->error = KERR_COORDINATOR_NOT_AVAILABLE;
    if (!p->err)
        share_wire_response(a, p);
    const struct meta_topic *t = meta_find_topic_id(net_image(c->net), &a->in.topic);
    if (a->error == KERR_UNKNOWN_TOPIC_OR_PARTITION && t && (uint32_t)a->in.partition < t->partitions_n)
        a->error = KERR_COORDINATOR_NOT_AVAILABLE; // its metadata is behind ours
    tried(c);
}

static void ask_there(struct share_call *c, const char *topic, int32_t broker)
{
    c->peer =
        (struct peer_call){.node = broker,
                           .api = c->ask->api,
                           .arena = &c->q.arena,
                           .timeout_ms = (uint32_t)((c->deadline - reactor_now(c->net->r)) / 1000000) + 1,
                           .done = peer_answered};
    share_wire_request(c->ask, topic, &c->peer);
    peers_send(net_peers(c->net), &c->peer);
}

// ---- a try -----------------------------------------------------------------------------------------------------------
static void topic_created(struct call *call)
{
    const struct meta_create_topic *t = ((const struct meta_create *)call->ptr)->topics;
    if (t->error && t->error != KERR_TOPIC_ALREADY_EXISTS)
        SL_LOG_EVERY(10000, SL_WARN, "share", "%s cannot be created: %s %s", t->name, kerr_name(t->error),
                     t->message);
    try_later(SL_CONTAINER_OF(call, struct share_call, call));
}

static void create_topic(struct share_call *c)
{
    struct meta_create *m = must_array(&c->q.arena, 1, sizeof(*m));
    *m = (struct meta_create){
        .topics = must_array(&c->q.arena, 1, sizeof(*m->topics)), .n = 1, .auto_create = true};
    *m->topics = (struct meta_create_topic){.name = COORD_SHARE_TOPIC,
                                            .name_len = sizeof(COORD_SHARE_TOPIC) - 1,
                                            .partitions = -1,
                                            .replication_factor = -1};
    net_create_topics(&c->call, c->net, NULL, m, topic_created);
}

static void try_now(struct share_call *c)
{
    const struct meta_image *img = net_image(c->net);
    const struct share_ask *a = c->ask;
    bool of_state = a->api != KEY_LIST_OFFSETS;
    const struct meta_topic *t = of_state ? meta_find_topic(img, COORD_SHARE_TOPIC, strlen(COORD_SHARE_TOPIC))
                                          : meta_find_topic_id(img, &a->in.topic);
    int32_t partition = t && of_state ? share_state_partition(a->group, &a->in.topic, a->in.partition,
                                                              (int32_t)t->partitions_n)
                                      : a->in.partition;
    int32_t leader = t && (uint32_t)partition < t->partitions_n ? t->partitions[partition].leader : -1;
    arena_reset(&c->q.arena);
    c->broker = leader == img->node_id ? -1 : leader;
    if (leader == img->node_id)
        ask_here(c, &t->id, partition);
    else if (leader >= 0 && !c->here_only)
        ask_there(c, t->name, leader);
    else if (!t && of_state && !c->here_only)
        create_topic(c);
    else
        try_later(c);
}

static void pause_over(struct timer *t)
{
    struct share_call *c = SL_CONTAINER_OF(t, struct share_call, again);
    if (!c->here_only && !c->net->stopping && reactor_now(c->net->r) < c->deadline) {
        try_now(c);
        return;
    }
    c->ask->error = c->here_only ? KERR_NOT_COORDINATOR : KERR_COORDINATOR_NOT_AVAILABLE;
    end(c);
}

void share_call_send(struct net *n, struct share_call *c)
{
    c->net = n;
    c->since = reactor_now(n->r);
    c->deadline =
        reactor_now(n->r) + (uint64_t)cfg_int(n->cfg.cfg, CFG_SHARE_COORDINATOR_WRITE_TIMEOUT_MS) * 1000000;
    c->pause_ms = 0;
    c->ask->message = NULL;
    c->ask->out = (struct share_state){.start = -1, .complete = -1};
    c->q = (struct coord_req){0};
    arena_init(&c->q.arena, 0);
    timer_init(&c->again, pause_over);
    n->calls_n++;
    try_now(c);
}

void share_call_destroy(struct share_call *c)
{
    timer_cancel(c->net->r, &c->again);
    arena_free(&c->q.arena);
}

// ---- many ------------------------------------------------------------------------------------------------------------
struct many {
    struct req *r;
    struct share_ask *v;
    uint32_t n, next, running;
    size_t batches;
    bool give_up; // the rest is told to come again: too much was read, or one has waited in vain
    void (*done)(struct req *r);
};

static void send_next(struct many *m, struct share_call *c)
{
    while (m->next < m->n) {
        c->ask = &m->v[m->next++];
        if (c->ask->api && (m->give_up || m->r->net->stopping)) {
            c->ask->error = KERR_COORDINATOR_NOT_AVAILABLE;
        } else if (c->ask->api) {
            m->running++;
            share_call_send(m->r->net, c);
            return;
        }
    }
}

static void one_done(struct share_call *c)
{
    struct many *m = c->owner;
    const struct share_batch *lent = c->ask->out.batches;
    SHARE_BATCHES_COPY(&m->r->arena, c->ask->out.batches, lent, c->ask->out.batches_n);
    m->batches += c->ask->out.batches_n;
    m->give_up |= c->ask->error == KERR_COORDINATOR_NOT_AVAILABLE || m->batches > BATCHES_MAX;
    send_next(m, c);
    if (--m->running == 0)
        m->done(m->r);
}

void share_ask_all(struct req *r, struct share_ask *v, uint32_t n, bool here_only,
                   void (*done)(struct req *r))
{
    struct many *m = req_alloc(r, sizeof(*m));
    req_commit(r);
    *m = (struct many){.r = r, .v = v, .n = n, .done = done};
    while (m->next < n && m->running < CALLS_AT_ONCE) {
        struct share_call *c = req_alloc(r, sizeof(*c));
        *c = (struct share_call){.here_only = here_only, .done = one_done, .owner = m};
        send_next(m, c);
    }
    if (!m->running)
        done(r);
}
