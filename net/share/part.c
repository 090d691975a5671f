// The leader of a share partition keeps its window, and has the share coordinator store its state.
//
// One request to the coordinator is under way at a time; the next write takes all that has changed meanwhile. Acknowledgements
// are answered when their write is durable. If it fails they are answered with an error, stay in force all the same, and are
// written again. If the state has got another owner or epoch, the window is thrown away and read again.
#include "net/share/share_private.h"

#include "engine/base/canary.h"
#include "engine/config/dead_letters.h"

enum { PAUSE_MS = 500 };

struct share_store {
    struct share_call call;
    struct share_ask ask;
    struct share_part *part;
    bool stale;              // the window that it was for is gone
    struct list_node saving; // share_item.saving
    struct shard_offsets offsets;
    struct shard_offset_part offset[2];
    struct shard_epochs epochs;
    struct shard_epoch_part epoch;
    struct share_batch batches[];
};

static void answer_all(struct list_node *saving, int16_t error)
{
    struct list_node *node;
    while ((node = list_pop_front(saving))) {
        struct share_item *it = list_entry(node, struct share_item, saving);
        it->ack_error = error;
        share_job_let_go(it->job);
    }
}

static void unload(struct share_part *p)
{
    answer_all(&p->unsaved, KERR_NOT_LEADER_OR_FOLLOWER);
    share_window_load(&p->window, 0, NULL, 0);
    p->generation++;
    p->letters.read_deadline = 0;
    p->letters.failed_reads = p->letters.failed_writes = 0;
    p->phase = SHARE_UNLOADED;
    p->dry_at = -1;
    if (p->store)
        p->store->stale = true;
    share_part_touch(p);
}

// ---- asking the coordinator ------------------------------------------------------------------------------------------
static struct share_store *store_new(struct share_part *p, int16_t api, void (*done)(struct share_call *c))
{
    struct share_store *st = must_calloc(1, sizeof(*st) + p->window.n * sizeof(st->batches[0]));
    SL_ASSERT(!p->store);
    st->part = p;
    st->call = (struct share_call){.ask = &st->ask, .done = done, .owner = st};
    st->ask = (struct share_ask){.api = api,
                                 .group = kp_str_of(p->group->id),
                                 .in = {.topic = p->key.id,
                                        .partition = p->key.partition,
                                        .state_epoch = p->state_epoch,
                                        .leader_epoch = p->leader_epoch,
                                        .start = p->window.start,
                                        .batches = st->batches}};
    list_init(&st->saving);
    return p->store = st;
}

static void store_end(struct share_part *p)
{
    free(p->store);
    p->store = NULL;
    share_part_touch(p);
}

static int16_t for_clients(int16_t error)
{
    switch (error) {
    case KERR_NONE:
    case KERR_COORDINATOR_NOT_AVAILABLE:
    case KERR_UNKNOWN_TOPIC_OR_PARTITION:
    case KERR_KAFKA_STORAGE_ERROR:
        return error;
    case KERR_FENCED_LEADER_EPOCH:
    case KERR_FENCED_STATE_EPOCH:
    case KERR_NOT_LEADER_OR_FOLLOWER:
    case KERR_OFFSET_NOT_AVAILABLE:
        return KERR_NOT_LEADER_OR_FOLLOWER;
    default:
        return KERR_UNKNOWN_SERVER_ERROR;
    }
}

// Java's consumer takes a fetch that says COORDINATOR_NOT_AVAILABLE for a fault of its own: it is told nothing.
static void failed(struct share_part *p, int16_t error)
{
    const struct meta_topic *t = meta_find_topic_id(net_image(p->group->net), &p->key.id);
    bool passing = error == KERR_COORDINATOR_NOT_AVAILABLE;
    if (t && !p->group->net->stopping)
        SL_LOG_EVERY(10000, SL_WARN, "share", "group %s, %s-%d: its state cannot be %s now: %s", p->group->id,
                     t->name, p->key.partition, p->phase == SHARE_READY ? "written" : "loaded",
                     kerr_name(error));
    p->pause_until = share_after_ms(p->group->net, PAUSE_MS);
    p->error = passing ? KERR_NONE : for_clients(error);
    if (passing && p->phase == SHARE_READY)
        share_window_unsaved(&p->window);
    else
        unload(p);
}

static void note_waits(struct share_store *st)
{
    uint64_t ns = reactor_now(st->call.net->r) - st->call.since;
    list_foreach(node, &st->saving)
    {
        struct share_job *j = list_entry(node, struct share_item, saving)->job;
        if (st->call.broker >= 0 && ns > j->storing_ns) {
            j->storing_ns = ns;
            j->coordinator = st->call.broker;
        }
    }
}

static void written(struct share_call *c)
{
    struct share_store *st = c->owner;
    note_waits(st);
    answer_all(&st->saving, for_clients(st->ask.error));
    if (!st->stale && st->ask.error) {
        failed(st->part, st->ask.error);
    } else if (!st->stale) {
        st->part->phase = SHARE_READY;
        share_window_saved(&st->part->window);
    }
    store_end(st->part);
}

static void write_state(struct share_part *p)
{
    struct share_store *st = store_new(p, KEY_WRITE_SHARE_GROUP_STATE, written);
    st->ask.in.batches_n = share_window_changes(&p->window, st->batches, &st->ask.in.complete);
    list_splice_back(&st->saving, &p->unsaved);
    share_call_send(p->group->net, &st->call);
}

// ---- loading ---------------------------------------------------------------------------------------------------------
// The start is durable before anything is given out: found anew after a restart, "latest" would skip what came in between.
static void start_found(struct call *c)
{
    struct share_store *st = SL_CONTAINER_OF(c, struct share_store, call.call);
    struct share_part *p = st->part;
    int16_t error = st->offset[0].error ? st->offset[0].error : st->offset[1].error;
    if (!st->stale && error) {
        failed(p, error);
    } else if (!st->stale) {
        share_window_load(&p->window, st->offset[st->offset[1].offset >= 0].offset, NULL, 0);
        if (SL_CANARY(SHARE_START_NOT_WRITTEN))
            p->phase = SHARE_READY;
        else
            share_window_unsaved(&p->window);
    }
    store_end(p);
}

// The log's end is asked for first: it stands where no record is young enough.
static void find_start(struct share_store *st)
{
    enum { LATEST = -1, EARLIEST = -2 };
    struct share_part *p = st->part;
    struct net *n = p->group->net;
    const struct share_settings *set = share_settings(p->group);
    st->offset[0] = st->offset[1] = (struct shard_offset_part){.topic_id = p->key.id,
                                                               .partition = p->key.partition,
                                                               .timestamp = LATEST,
                                                               .current_leader_epoch = -1};
    if (set->reset != SHARE_LATEST)
        st->offset[1].timestamp = set->reset == SHARE_EARLIEST
                                      ? EARLIEST
                                      : SL_MAX(reactor_wall_ms(n->r) - set->reset_ms, (int64_t)0);
    st->offsets = (struct shard_offsets){.parts = st->offset, .n = 2};
    call_begin(&st->call.call, n, p->shard_reactor, SHARD_LIST_OFFSETS, &st->offsets, start_found);
}

static void state_read(struct share_call *c)
{
    struct share_store *st = c->owner;
    struct share_part *p = st->part;
    const struct share_state *s = &st->ask.out;
    if (!st->stale && st->ask.error) {
        failed(p, st->ask.error);
    } else if (!st->stale) {
        p->error = KERR_NONE;
        p->state_epoch = s->state_epoch;
        if (s->start < 0) {
            find_start(st);
            return;
        }
        share_window_load(&p->window, SL_MIN(s->start, SHARE_OFFSET_MAX), s->batches, s->batches_n);
        p->phase = SHARE_READY;
    }
    store_end(p);
}

static void read_state(struct share_store *st)
{
    if (st->stale || st->part->group->net->stopping) {
        store_end(st->part);
        return;
    }
    st->ask.api = KEY_READ_SHARE_GROUP_STATE;
    st->call.done = state_read;
    share_call_send(st->part->group->net, &st->call);
}

static void previous_end_found(struct call *c)
{
    struct share_store *st = SL_CONTAINER_OF(c, struct share_store, call.call);
    st->ask.in.previous.end = st->epoch.end_offset;
    read_state(st);
}

// The coordinator needs to know where the leader epoch of the stored state ends: cached records may have been lost there.
static void summary_read(struct share_call *c)
{
    struct share_store *st = c->owner;
    struct share_part *p = st->part;
    if (st->stale || st->ask.error) {
        state_read(c);
        return;
    }
    st->ask.in.previous =
        (struct share_previous){.given = true, .epoch = st->ask.out.leader_epoch, .end = -1};
    if (st->ask.out.leader_epoch >= p->leader_epoch) {
        read_state(st);
        return;
    }
    st->epoch = (struct shard_epoch_part){.topic_id = p->key.id,
                                          .partition = p->key.partition,
                                          .current_leader_epoch = p->leader_epoch,
                                          .leader_epoch = st->ask.out.leader_epoch};
    st->epochs = (struct shard_epochs){.parts = &st->epoch, .n = 1};
    call_begin(&st->call.call, p->group->net, p->shard_reactor, SHARD_EPOCH_END, &st->epochs,
               previous_end_found);
}

// ---- what others ask of it -------------------------------------------------------------------------------------------
int16_t share_part_check(struct share_part *p)
{
    const struct meta_image *img = net_image(p->group->net);
    if (p->image == img->version)
        return p->absent;
    const struct meta_topic *t = meta_find_topic_id(img, &p->key.id);
    const struct share_settings *set = share_settings(p->group);
    p->image = img->version;
    p->absent = !t                                                       ? KERR_UNKNOWN_TOPIC_ID
                : (uint32_t)p->key.partition >= t->partitions_n          ? KERR_UNKNOWN_TOPIC_OR_PARTITION
                : t->partitions[p->key.partition].leader != img->node_id ? KERR_NOT_LEADER_OR_FOLLOWER
                                                                         : KERR_NONE;
    int32_t epoch = p->absent ? -1 : t->partitions[p->key.partition].leader_epoch;
    if (epoch != p->leader_epoch)
        unload(p);
    if (set->read_committed != p->fetch.read_committed)
        p->dry_at = -1;
    p->leader_epoch = epoch;
    p->window.delivery_limit = set->delivery_limit;
    p->window.max_locks = set->max_locks;
    p->window.dead_letters =
        set->letter_topic[0] && !dead_letters_check_level(meta_feature_level(img, "share.version"));
    return p->absent;
}

static bool at_rest(const struct share_part *p)
{
    return !p->store && !p->reader && !p->window.changed && share_window_expiry(&p->window) == UINT64_MAX &&
           !p->letters.busy && !share_window_has_due(&p->window);
}

// A session that outlived its member may have kept it here while the group's offsets were altered.
void share_part_refresh(struct share_part *p)
{
    if (at_rest(p)) {
        unload(p);
    } else if (share_window_has_due(&p->window)) { // its letters go on, unless this write is fenced
        p->window.changed = true;
        share_part_touch(p);
    }
}

void share_part_ack(struct share_part *p, uint64_t holder, struct share_item *it)
{
    const struct share_settings *set = share_settings(p->group);
    uint64_t renewed = set->renew ? share_after_ms(p->group->net, set->lock_ms) : 0;
    it->ack_error = share_part_check(p);
    if (!it->ack_error)
        it->ack_error = share_window_ack(&p->window, holder, it->acks, it->acks_n, renewed, &it->ack_message);
    if (!it->ack_error && p->window.changed && !SL_CANARY(SHARE_ACK_EARLY)) {
        it->job->holds++;
        list_push_back(&p->unsaved, &it->saving);
    }
    share_part_touch(p);
}

// ---- its life --------------------------------------------------------------------------------------------------------
static void count(struct reactor *r, struct share_window *w)
{
    reactor_count(r, METRIC_SHARE_ACCEPTED, w->accepted);
    reactor_count(r, METRIC_SHARE_RELEASED, w->released);
    reactor_count(r, METRIC_SHARE_REJECTED, w->rejected);
    reactor_count(r, METRIC_SHARE_GIVEN_UP, w->given_up);
    w->accepted = w->released = w->rejected = w->given_up = 0;
}

static void load_or_write(struct share_part *p, uint64_t now)
{
    if (p->store || (now < p->pause_until && list_empty(&p->unsaved)))
        return;
    if (p->window.changed) {
        write_state(p);
    } else if (p->phase == SHARE_UNLOADED && p->wanted && !list_empty(&p->links)) {
        p->phase = SHARE_LOADING;
        p->wanted = false;
        share_call_send(p->group->net, &store_new(p, KEY_READ_SHARE_GROUP_STATE_SUMMARY, summary_read)->call);
    }
}

static void set_timer(struct share_part *p, uint64_t now)
{
    uint64_t at = share_window_expiry(&p->window);
    if (p->pause_until > now)
        at = SL_MIN(at, p->pause_until);
    if (p->letters.pause_until > now)
        at = SL_MIN(at, p->letters.pause_until);
    if (p->dry_at >= 0)
        at = SL_MIN(at, p->dry_until);
    if (at == UINT64_MAX)
        timer_cancel(p->group->net->r, &p->timer);
    else
        timer_set(p->group->net->r, &p->timer, at);
}

static void step(struct ready *w)
{
    struct share_part *p = SL_CONTAINER_OF(w, struct share_part, step);
    struct share_group *g = p->group;
    struct net *n = g->net;
    uint64_t now = reactor_now(n->r);
    if (n->stopping) {
        answer_all(&p->unsaved, KERR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    if (now >= p->dry_until)
        p->dry_at = -1;
    if (!share_part_check(p)) {
        share_window_release(&p->window, 0, now);
        share_fetch_offer(p);
        load_or_write(p, now);
        share_part_write_letters(p);
    }
    if (!p->window.dead_letters && (p->window.rejected || p->window.given_up))
        share_part_skipped_letters(p, p->window.rejected + p->window.given_up);
    count(n->r, &p->window);
    set_timer(p, now);
    if (!list_empty(&p->links) || !at_rest(p))
        return;
    if (p->fetch.watch_key)
        net_settle(n, p->shard_reactor, NULL, p->watch.key);
    net_watch_remove(n, &p->watch);
    share_part_free(p);
    share_group_collect(g);
}

void share_part_touch(struct share_part *p)
{
    ready_push(p->group->net->r, &p->step);
}

static void timer_fired(struct timer *t)
{
    share_part_touch(SL_CONTAINER_OF(t, struct share_part, timer));
}

static void records_came(struct net_watch *w, uint32_t from, struct shard_fired_key *f)
{
    struct share_part *p = SL_CONTAINER_OF(w, struct share_part, watch);
    p->dry_at = -1;
    share_part_touch(p);
}

struct share_part *share_part_find(struct share_group *g, const struct api_part_key *key, bool make)
{
    struct net *n = g->net;
    struct share_part *p = NULL;
    HASH_FIND(hh, g->parts, key, sizeof(*key), p);
    if (p || !make)
        return p;
    p = must_calloc(1, sizeof(*p));
    *p = (struct share_part){.key = *key,
                             .group = g,
                             .shard_reactor = net_shard_reactor(n, net_shard_of(n, &key->id, key->partition)),
                             .leader_epoch = -1,
                             .dry_at = -1,
                             .step.run = step,
                             .watch.fired = records_came};
    list_init(&p->links);
    list_init(&p->unsaved);
    list_init(&p->step.node);
    timer_init(&p->timer, timer_fired);
    net_watch_add(n, &p->watch);
    HASH_ADD(hh, g->parts, key, sizeof(p->key), p);
    n->share->parts_n++;
    return p;
}

void share_part_free(struct share_part *p)
{
    struct net *n = p->group->net;
    if (p->store)
        share_call_destroy(&p->store->call);
    free(p->store);
    share_writer_free(p->letters.writer);
    timer_cancel(n->r, &p->timer);
    ready_cancel(n->r, &p->step);
    share_window_free(&p->window);
    HASH_DEL(p->group->parts, p);
    n->share->parts_n--;
    free(p);
}
