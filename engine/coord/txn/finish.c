// Once a transaction's PREPARE record is durable, all its partitions get their markers at once, with retries
// until each has one. Then the entry is notified (txns_finished).
//
//   txns_changed ─► finish_begin ─(record durable)─► round ─► SHARD_APPEND, one a reactor ───────┐
//                                                     ▲   ├─► COORD_REQUEST to groups' partitions ┤
//                                                     │   └─► WriteTxnMarkers, one a broker ──────┤
//                                                     └──────── pause ◄── some failed ────────────┤
//                                                                         txns_finished ◄── all ──┘
//
// A marker counts as there when the log says that its producer has a newer epoch: the transaction has ended in it before. A
// partition that is gone needs none; whether it is gone only the metadata says, for one whose directory is offline is not.
// A log that has seen a higher coordinator epoch (from an administrator's marker) gets markers of that one on a lone
// broker, where no other coordinator could be meant. In a cluster it says that this coordinator has a successor.
#include "engine/coord/txn/txns.h"

#include "engine/base/backoff.h"
#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/point.h"
#include "engine/coord/groups/group.h"
#include "engine/coord/txn/remote.h"
#include "engine/batch/record.h"
#include "engine/io/expiry_clock.h"

#include <stdlib.h>
#include <string.h>

enum {
    FIRST_PAUSE_MS = 20,
    MOST_PAUSE_MS = 10000,
    CLUSTER_PAUSE_MS = 250,
    MARKER_MAX = 128,
    KEY_MARKERS = 27
};

struct target {
    char *topic; // terminated
    uint32_t len;
    int32_t partition;
    bool done;
};

struct txn_finish {
    struct list_node node; // on env->finishes
    struct txns_env *env;
    struct txn_entry *e;      // NULL: nobody wants to hear of it
    struct coord_req durable; // answered when the decision is
    struct coord_txn marker;
    struct target *targets;
    uint32_t n, out; // out: messages under way; the write of the record
    struct list_node sends;
    struct ready go;
    struct timer again;
    uint32_t pause_ms;
    char id[64]; // for logs
};

// One message: markers for the logs of a reactor, for one partition of groups, or for another broker.
struct txn_send {
    struct list_node node; // on the finish
    struct txn_finish *f;
    uint32_t to, n;
    bool groups, remote;
    uint32_t *targets;
    struct shard_append a;
    struct shard_append_part *parts;
    uint8_t (*bytes)[MARKER_MAX];
    struct coord_req q;
    struct remote_markers markers;
};

static void *want(void *p)
{
    if (!p)
        sl_panic("coordinator: out of memory for a transaction's markers");
    return p;
}

// ---- life ---------------------------------------------------------------------------------------------------------------
static void send_free(struct txn_send *s)
{
    list_remove(&s->node);
    arena_free(&s->q.arena);
    free(s->targets);
    free(s->parts);
    free(s->bytes);
    free(s);
}

static void finish_free(struct txn_finish *f)
{
    ready_cancel(f->env->r, &f->go);
    timer_cancel(f->env->r, &f->again);
    while (!list_empty(&f->sends))
        send_free(list_entry(list_first(&f->sends), struct txn_send, node));
    for (uint32_t i = 0; i < f->n; i++)
        free(f->targets[i].topic);
    arena_free(&f->durable.arena);
    free(f->targets);
    list_remove(&f->node);
    free(f);
}

// What has not left yet must not leave: it could end a later transaction of the same epoch.
static void finish_drop(struct txn_finish *f)
{
    f->e = NULL;
    ready_cancel(f->env->r, &f->go);
    timer_cancel(f->env->r, &f->again);
    list_foreach_safe(n, &f->sends)
    {
        struct txn_send *s = list_entry(n, struct txn_send, node);
        if (s->remote)
            peers_withdraw(&s->markers.call);
    }
    if (!f->out)
        finish_free(f);
}

// ---- a round ----------------------------------------------------------------------------------------------------------------
static void completed(void *co, void *arg)
{
    struct txn_finish *f = arg;
    txns_finished(co, f->e);
}

// Nothing is under way: it is over, or begins again after a pause.
static void end_or_retry(struct txn_finish *f)
{
    bool all = true;
    if (f->out)
        return;
    for (uint32_t i = 0; i < f->n; i++)
        all &= f->targets[i].done;
    if (f->e && !all) {
        timer_set(f->env->r, &f->again, reactor_now(f->env->r) + f->pause_ms * 1000000ull);
        f->pause_ms =
            backoff_next(f->pause_ms, FIRST_PAUSE_MS, f->env->peers ? CLUSTER_PAUSE_MS : MOST_PAUSE_MS);
        return;
    }
    if (f->e)
        crt_call(f->e->of->part, completed, f);
    finish_free(f);
}

static void target_answered(struct txn_finish *f, struct target *t, int16_t error, int32_t fenced_by)
{
    bool away = error == KERR_KAFKA_STORAGE_ERROR || error == KERR_UNKNOWN_TOPIC_OR_PARTITION;
    t->done = !error || error == KERR_INVALID_PRODUCER_EPOCH || (SL_CANARY(TXN_OFFLINE_IS_DELETED) && away);
    if (t->done || !f->e)
        return;
    if (error == KERR_TRANSACTION_COORDINATOR_FENCED && !f->env->peers) {
        struct txns *ts = f->e->of;
        ts->coordinator_epoch = SL_MAX(ts->coordinator_epoch, fenced_by);
        f->marker.coordinator_epoch = ts->coordinator_epoch;
    }
    SL_LOG_EVERY(10000, SL_WARN, "coord", "transactional.id=%s waits for its marker in %s-%d: %s", f->id,
                 t->topic, t->partition, kerr_name(error));
}

static void send_home(struct txn_send *s)
{
    struct txn_finish *f = s->f;
    struct crt *rt = f->env->rt;
    for (uint32_t i = 0; i < s->n; i++) {
        struct target *t = &f->targets[s->targets[i]];
        if (s->remote)
            target_answered(f, t, remote_error(&s->markers, kp_str_of(t->topic), t->partition), -1);
        else if (s->groups)
            target_answered(f, t, s->q.error, s->q.fenced_by);
        else
            target_answered(f, t, s->parts[i].error, s->parts[i].fenced_by);
    }
    f->out--;
    send_free(s);
    end_or_retry(f);
    crt_idle(rt); // may end everything
}

void finish_appended(struct shard_append *a)
{
    send_home(SL_CONTAINER_OF(a, struct txn_send, a));
}

void finish_answered(struct coord_req *q)
{
    send_home(SL_CONTAINER_OF(q, struct txn_send, q));
}

static void remote_answered(struct peer_call *c)
{
    send_home(SL_CONTAINER_OF(c, struct txn_send, markers.call));
}

static void send_go(struct txn_send *s)
{
    struct txns_env *env = s->f->env;
    crt_busy(env->rt);
    if (s->remote) {
        peers_send(env->peers, &s->markers.call);
        return;
    }
    struct spsc_msg *m = reactor_request(env->r, s->to, s->groups ? COORD_REQUEST : SHARD_APPEND, SVC_COORD);
    m->u[0] = s->groups ? (uint64_t)(uintptr_t)&s->q : (uint64_t)(uintptr_t)&s->a;
}

static struct txn_send *send_make(struct txn_finish *f, uint32_t to, uint32_t room)
{
    struct txn_send *s = want(calloc(1, sizeof(*s)));
    s->f = f;
    s->to = to;
    s->targets = want(calloc(room, sizeof(*s->targets)));
    arena_init(&s->q.arena, 0);
    list_init(&s->q.node);
    list_push_back(&f->sends, &s->node);
    f->out++;
    return s;
}

static void marker_make(const struct txn_finish *f, uint8_t *to, struct shard_append_part *p)
{
    struct batch_builder b = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *out;
    size_t n;
    o.producer_id = f->marker.producer_id;
    o.producer_epoch = f->marker.epoch;
    o.transactional = o.control = true;
    if (batch_builder_end_txn(&b, expiry_stamp_ms(f->env->r), f->marker.kind == COORD_TXN_COMMIT,
                              f->marker.coordinator_epoch) ||
        batch_builder_finish(&b, &o, NULL, &out, &n))
        sl_panic("coordinator: a marker cannot be built");
    SL_ASSERT(n <= MARKER_MAX);
    memcpy(to, out, n);
    batch_builder_destroy(&b);
    p->records = to;
    p->bytes = (int32_t)n;
    p->txn_ticket = f->marker.ticket;
    p->txn_version = f->marker.version;
}

static void to_log(struct txn_finish *f, struct txn_send **sends, uint32_t i, const struct coord_topic *t)
{
    const struct placement *pl = f->env->pl;
    uint32_t to = pl->shard_reactor[shard_of(&t->id, f->targets[i].partition, pl->shards)];
    struct txn_send *s = sends[to];
    if (!s) {
        s = sends[to] = send_make(f, to, f->n);
        s->parts = want(calloc(f->n, sizeof(*s->parts)));
        s->bytes = want(calloc(f->n, sizeof(*s->bytes)));
        s->a = (struct shard_append){.parts = s->parts, .acks = -1, .api_version = 13, .internal = true};
    }
    marker_make(f, s->bytes[s->n], &s->parts[s->n]);
    s->parts[s->n].topic_id = t->id;
    s->parts[s->n].partition = f->targets[i].partition;
    s->targets[s->n++] = i;
    s->a.n = s->n;
}

static void to_groups(struct txn_finish *f, uint32_t i, const struct coord_topic *t)
{
    const struct placement *pl = f->env->pl;
    int32_t p = f->targets[i].partition;
    struct txn_send *s = send_make(f, pl->shard_reactor[shard_of(&t->id, p, pl->shards)], 1);
    s->groups = true;
    s->n = 1;
    s->targets[0] = i;
    s->q.api = KEY_MARKERS;
    s->q.topic_id = t->id;
    s->q.partition = p;
    s->q.group = KP_STR_LIT("");
    s->q.txn = &f->marker;
}

static struct txn_send *send_to_broker(struct txn_finish *f, int32_t broker)
{
    list_foreach(n, &f->sends)
    {
        struct txn_send *s = list_entry(n, struct txn_send, node);
        if (s->remote && s->markers.call.node == broker)
            return s;
    }
    struct txn_send *s = send_make(f, 0, f->n);
    s->remote = true;
    remote_begin(&s->markers, broker, &f->marker, f->n, &s->q.arena);
    s->markers.call.done = remote_answered;
    return s;
}

static void to_leader(struct txn_finish *f, uint32_t i, const struct coord_topic *topic)
{
    struct target *t = &f->targets[i];
    int32_t leader = f->env->topics->leader(f->env->r, &topic->id, t->partition);
    if (leader < 0) {
        target_answered(f, t, KERR_LEADER_NOT_AVAILABLE, -1);
        return;
    }
    struct txn_send *s = send_to_broker(f, leader);
    remote_add(&s->markers, kp_str_of(t->topic), t->partition);
    s->targets[s->n++] = i;
}

// Topics are looked up anew each time: one of the name may have been deleted, and made again.
static void round_begin(struct txn_finish *f)
{
    struct txns_env *env = f->env;
    struct txn_send *sends[REACTOR_MAX] = {0};
    if (env->rt->stopping) // the next start goes on
        return;
    if (SL_CANARY(TXN_NEXT_EARLY) && f->e) {
        crt_call(f->e->of->part, completed, f);
        f->e = NULL;
    }
    f->out++; // ours, until all have left
    for (uint32_t i = 0; i < f->n; i++) {
        struct target *t = &f->targets[i];
        struct coord_topic topic;
        bool there = env->topics->by_name(env->r, t->topic, t->len, &topic);
        if (t->done)
            continue;
        if (!there || t->partition < 0 || t->partition >= topic.partitions)
            t->done = true;
        else if (env->peers && !env->topics->leads(env->r, &topic.id, t->partition))
            to_leader(f, i, &topic);
        else if (!strcmp(t->topic, COORD_GROUP_TOPIC))
            to_groups(f, i, &topic);
        else
            to_log(f, sends, i, &topic);
    }
    list_foreach_safe(n, &f->sends) send_go(list_entry(n, struct txn_send, node));
    f->out--;
    end_or_retry(f);
}

static void on_go(struct ready *w)
{
    round_begin(SL_CONTAINER_OF(w, struct txn_finish, go));
}

static void on_again(struct timer *t)
{
    round_begin(SL_CONTAINER_OF(t, struct txn_finish, again));
}

// ---- the beginning ----------------------------------------------------------------------------------------------------------
// The decision is durable, or its partition went away. Not from here: an operation may be under way.
static void decided(struct coord_req *q)
{
    struct txn_finish *f = SL_CONTAINER_OF(q, struct txn_finish, durable);
    f->out--;
    if (f->e)
        ready_push(f->env->r, &f->go);
    else if (!f->out)
        finish_free(f);
}

static void targets_copy(struct txn_finish *f, const struct txn_meta *m)
{
    uint32_t n = 0;
    for (int32_t i = 0; i < m->topics_n; i++)
        n += (uint32_t)m->topics[i].n;
    f->targets = want(calloc(n + 1, sizeof(*f->targets)));
    for (int32_t i = 0; i < m->topics_n; i++)
        for (int32_t k = 0; k < m->topics[i].n; k++)
            f->targets[f->n++] = (struct target){
                .topic = group_strdup((struct kp_str){m->topics[i].name, m->topics[i].name_len}),
                .len = (uint32_t)m->topics[i].name_len,
                .partition = m->topics[i].parts[k]};
}

static void finish_begin(struct txns_env *env, struct txn_entry *e)
{
    struct txn_finish *f = want(calloc(1, sizeof(*f)));
    const struct txn_meta *m = &e->m;
    SL_ASSERT(!e->work->finish && txn_undecided(m));
    e->work->finish = f;
    f->env = env;
    f->e = e;
    f->marker =
        (struct coord_txn){.kind = m->state == TXN_PREPARE_COMMIT ? COORD_TXN_COMMIT : COORD_TXN_ABORT,
                           .producer_id = m->pid,
                           .epoch = m->epoch,
                           .version = m->version,
                           .coordinator_epoch = SL_CANARY(COORD_EPOCH_KEPT) ? 0 : e->of->coordinator_epoch,
                           .ticket = e->work->ticket};
    snprintf(f->id, sizeof(f->id), "%s", e->id);
    targets_copy(f, m);
    f->pause_ms = FIRST_PAUSE_MS;
    f->go.run = on_go;
    list_init(&f->go.node);
    list_init(&f->sends);
    timer_init(&f->again, on_again);
    list_push_back(&env->finishes, &f->node);
    list_init(&f->durable.node);
    arena_init(&f->durable.arena, 0);
    f->durable.home = decided;
    SL_POINT("transaction-deciding");
    if (SL_CANARY(TXN_MARKER_EARLY)) {
        ready_push(env->r, &f->go);
        return;
    }
    f->out = 1;
    coord_answer(e->of->x, &f->durable);
}

void txns_env_init(struct txns_env *env, struct crt *rt, const struct placement *pl,
                   const struct coord_topics *topics, const struct config *cfg)
{
    *env = (struct txns_env){.topics = topics,
                             .r = rt->r,
                             .rt = rt,
                             .pl = pl,
                             .cfg = cfg,
                             .finish = finish_begin,
                             .finish_drop = finish_drop};
    list_init(&env->finishes);
    if (cfg_clustered(cfg))
        env->peers = want(peers_create(rt->r, cfg, topics->locate));
}

static void peers_stopped(void *rt)
{
    crt_idle(rt);
}

void txns_env_stop(struct txns_env *env)
{
    if (!env->peers)
        return;
    crt_busy(env->rt);
    peers_stop(env->peers, peers_stopped, env->rt);
}

void txns_env_destroy(struct txns_env *env)
{
    peers_destroy(env->peers);
    while (!list_empty(&env->finishes)) // of a simulated kill
        finish_free(list_entry(list_first(&env->finishes), struct txn_finish, node));
}
