// Makes the logs on this broker's disks match a new metadata image, before that image is published. Who leads and who follows is decided
// later, in engine/repl. node.held has an entry for each topic, and only *unsettled* topics, which have changed or need another try, are
// visited. node_reconcile does this:
//
// 1. It removes the logs of partitions that are no longer this broker's.
// 2. It asks identity.c which copy is each replica, removes the other copies, and has the shards create or configure the logs.
// 3. It lists in the image the replicas that are *withheld*, which must neither lead nor follow, and notes whether the controller has to
//    be sent directory assignments.
//
// Nothing is touched before the image has this run's registration, because an older image may lack topics for which the last run has
// acknowledged records. A log is deleted only for a record that says so, or a snapshot that proves it (history.c). If the image merely
// lacks the topic, the log becomes a *stray*: it is renamed to NAME.ID-stray and kept.
//
// A log that cannot be created, as on a full disk, is tried again within a second. One that cannot be removed is left for the next start.
#include "engine/meta/node/node_private.h"

#include "engine/base/must.h"

#include <stdlib.h>

// The longest pause before another try, and the most requests to open logs that may stay in flight.
enum { RETRY_MS = 1000, OPENING_MAX = 64 };

// ---- the table of local logs ------------------------------------------------------------------------------
struct held *held_find(const struct node *n, const struct sl_uuid *id)
{
    struct held *h = NULL;
    HASH_FIND(hh, n->held, id, sizeof(*id), h);
    return h;
}

// Returns the topic's entry with at least `parts_n` partitions. Growing it moves h->parts.
static struct held *held_get(struct node *n, const struct sl_uuid *id, uint32_t parts_n)
{
    struct held *h = held_find(n, id);
    if (!h) {
        h = must_calloc(1, sizeof(*h));
        h->id = *id;
        h->unsettled = true;
        HASH_ADD(hh, n->held, id, sizeof(h->id), h);
    }
    if (parts_n > h->parts_n) {
        h->parts = must_have(realloc(h->parts, parts_n * sizeof(*h->parts)));
        memset(h->parts + h->parts_n, 0, (parts_n - h->parts_n) * sizeof(*h->parts));
        h->parts_n = parts_n;
    }
    return h;
}

static void held_drop(struct node *n, struct held *h)
{
    HASH_DEL(n->held, h); // NOLINT(clang-analyzer-unix.Malloc): the head of the table moves on
    free(h->parts);
    free(h);
}

struct held_part *reconcile_find(const struct node *n, const struct sl_uuid *topic, uint32_t partition)
{
    struct held *h = held_find(n, topic);
    return h && partition < h->parts_n && h->parts[partition].copies ? &h->parts[partition] : NULL;
}

struct held *reconcile_topic(struct node *n, const struct meta_topic *t)
{
    return held_get(n, &t->id, t->partitions_n);
}

void node_found(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir)
{
    struct held_part *x = &held_get(m->node, &t->id, (uint32_t)partition + 1)->parts[partition];
    x->state = HELD_FOUND;
    x->dir = (uint8_t)dir;
    x->copies |= 1u << dir;
}

void node_note_gap(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir)
{
    held_get(m->node, &t->id, (uint32_t)partition + 1)->parts[partition].gap =
        (uint8_t)(PLACE_FIRST_DIR + dir);
}

void reconcile_note_last(struct node *n, struct held *h)
{
    const struct topic_state *s = state_find_id(n->m, &h->id);
    if (!s)
        return;
    h->partitions = s->draft ? s->draft->parts_n : s->frozen->partitions_n;
    for (uint32_t i = 0; i < SL_MIN(h->parts_n, h->partitions); i++) {
        const struct meta_partition *p = s->draft ? &s->draft->parts[i].p : &s->frozen->partitions[i];
        h->parts[i].sole = p->replicas_n == 1 && p->replicas[0] == n->m->id.node_id;
    }
}

void node_topic_removed(struct meta *m, const struct sl_uuid *topic)
{
    struct held *h = held_find(m->node, topic);
    if (!h)
        return;
    h->removed = true;
    reconcile_note_last(m->node, h);
}

bool reconcile_is_ours(const struct node *n, const struct meta_topic *t, uint32_t partition)
{
    return t && partition < t->partitions_n &&
           meta_role_of(&t->partitions[partition], n->m->id.node_id) != META_ABSENT;
}

// Counts the logs in each directory, for the placement of new ones.
static void count_logs(const struct node *n, struct placing *pl)
{
    for (const struct held *h = n->held; h && n->m->id.dirs_n > 1; h = h->hh.next)
        for (uint32_t i = 0; i < h->parts_n; i++)
            pl->counts[h->parts[i].dir] += h->parts[i].state != HELD_NONE;
}

// ---- logs that go -----------------------------------------------------------------------------------------
// Removes the topic's logs that are no longer this broker's. `t` is NULL if the image lacks the topic. One call takes only the partitions
// whose `sole` equals that of `run`. Returns whether a log becomes a stray.
static bool remove_of_topic(struct node *n, struct meta_drop *run, struct held *h, const struct meta_topic *t)
{
    uint32_t count = 0;
    bool stray = t ? h->parts_n > t->partitions_n || h->unproven : !h->removed;
    int32_t *ids = must_calloc(h->parts_n + 1, sizeof(*ids));
    for (uint32_t i = 0; i < h->parts_n; i++) {
        if (reconcile_is_ours(n, t, i) || h->parts[i].sole != run->sole)
            continue;
        bool found = h->parts[i].copies != 0;
        identity_forget(n, &h->parts[i]);
        if (!found)
            continue;
        ids[count++] = (int32_t)i;
        if (SL_CANARY(TIER_MOVE_DELETES) && t)
            tombstones_note(n->m, state_find_id(n->m, &t->id));
    }
    if (count)
        meta_drop_parts(run, &h->id, ids, count, stray && !SL_CANARY(DELETE_BY_ABSENCE), &h->error);
    free(ids);
    return count && stray;
}

// Deletes the copies of a partition, or renames them if `stray`, except in the directories whose bits are set in `spared`.
static void remove_copies(struct node *n, struct held *h, int32_t index, uint32_t spared, bool stray)
{
    struct held_part *x = &h->parts[index];
    struct meta_drop run = {.m = n->m, .spared = spared};
    if (!(x->copies & ~spared))
        return;
    x->copies &= spared;
    if (!x->copies)
        x->state = HELD_NONE;
    meta_drop_parts(&run, &h->id, &index, 1, stray, &h->error);
    meta_drop_wait(&run);
    n->strays.changed |= stray;
}

static void remove_logs(struct node *n, const struct meta_image *was, const struct meta_image *is)
{
    struct meta_drop run = {.m = n->m};
    bool sets_aside = false;
    for (struct held *h = n->held; h; h = h->hh.next) {
        const struct meta_topic *t = meta_find_topic_id(is, &h->id);
        h->unsettled |= t != meta_find_topic_id(was, &h->id) || h->caught_up;
        h->caught_up = false;
        if (!h->unsettled)
            continue;
        run.topic_deleted = !t;
        run.topic_partitions = h->partitions;
        for (int sole = 0; sole < 2; sole++) {
            run.sole = sole;
            sets_aside |= remove_of_topic(n, &run, h, t);
        }
    }
    meta_drop_wait(&run);
    n->strays.changed |= sets_aside;
    for (struct held *h = n->held, *next; h; h = next) {
        next = h->hh.next;
        h->unproven = false;
        // The shard has logged what it could not remove, and the next start finds it again.
        h->error = KERR_NONE;
        if (h->unsettled && !meta_find_topic_id(is, &h->id))
            held_drop(n, h);
    }
}

// ---- logs that come or change -----------------------------------------------------------------------------
static bool needs_settings(const struct meta_topic *was, const struct meta_topic *is, uint32_t i)
{
    return !was || i >= was->partitions_n || was->partitions[i].replicas_n != is->partitions[i].replicas_n;
}

// Moves the partitions that can be opened in one request with partition `first` from `wanted` to `ids`. Returns their number.
static uint32_t gather(const struct held *h, const struct meta_topic *t, uint32_t first, bool *wanted,
                       int32_t *ids)
{
    uint32_t count = 0;
    for (uint32_t i = first; i < t->partitions_n; i++) {
        if (!wanted[i] || h->parts[i].state != h->parts[first].state ||
            h->parts[i].dir != h->parts[first].dir ||
            t->partitions[i].replicas_n != t->partitions[first].replicas_n)
            continue;
        wanted[i] = false;
        ids[count++] = (int32_t)i;
    }
    return count;
}

// Returns whether identity.c has decided that the replica leads or follows, and so needs a log.
static bool has_log(const struct held_part *x)
{
    return x->judged && (x->action == VERDICT_SERVE || x->action == VERDICT_CATCH_UP);
}

// Has identity.c judge the replica. If it is to lead or follow, leaves it with exactly one log, which may still have to be created.
static void choose_log(struct node *n, struct held *h, const struct meta_topic *t, uint32_t index,
                       struct placing *pl)
{
    const struct meta_partition *p = &t->partitions[index];
    struct identity_plan plan = identity_judge(n, t, index, &h->parts[index]);
    if (plan.discard) {
        remove_copies(n, h, (int32_t)index, 0, false);
        plan = identity_judge(n, t, index, &h->parts[index]);
    }
    if (plan.set_aside)
        remove_copies(n, h, (int32_t)index, 0, true);
    if (!has_log(&h->parts[index]))
        return;
    bool exists = plan.dir >= 0 && h->parts[index].copies >> plan.dir & 1;
    remove_copies(n, h, (int32_t)index, exists ? 1u << plan.dir : 0, true);
    struct held_part *x = &h->parts[index];
    int dir = plan.dir >= 0 ? plan.dir : dirs_place(n->m, pl, kp_str_of(t->name), (int32_t)index);
    if (dir < 0)
        return;
    x->dir = (uint8_t)dir;
    if (!exists) {
        x->state = HELD_MAKING;
        x->copies = 1u << dir;
        x->fresh = meta_ids_have(p->adding, p->adding_n, n->m->id.node_id);
        x->own_history = true;
    }
    identity_log_chosen(n, p, x);
}

// Has the shards create or configure the topic's logs. `was` is the topic in the previous image if its settings are unchanged, or else
// NULL, and then all logs get the settings again.
static void open_of_topic(struct node *n, struct meta_open *run, struct held *h, const struct meta_topic *was,
                          const struct meta_topic *t, struct placing *pl)
{
    const struct meta *m = n->m;
    bool *wanted = must_calloc(t->partitions_n + 1, sizeof(*wanted));
    int32_t *ids = must_calloc(t->partitions_n + 1, sizeof(*ids));
    h->in_line = false;
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        if (reconcile_is_ours(n, t, i))
            choose_log(n, h, t, i, pl);
        const struct held_part *x = &h->parts[i];
        h->in_line |= x->mark && x->action == VERDICT_CATCH_UP && t->partitions[i].leader == NO_LEADER;
        wanted[i] = has_log(x) && x->copies && m->id.dirs[x->dir].online &&
                    (x->state != HELD_OPEN || needs_settings(was, t, i));
    }
    h->unusual = true;
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        if (!wanted[i])
            continue;
        run->configure = h->parts[i].state != HELD_MAKING;
        meta_open_parts(run, t, ids, gather(h, t, i, wanted, ids), h->parts[i].dir, &h->error);
        call_wait(&run->w, OPENING_MAX);
    }
    free(ids);
    free(wanted);
}

// Marks the logs as open, and sets the retry timer for topics with an error, as on a full disk. The same timer serves replicas that wait
// for their turn to be elected (identity.c). Their turns are a session timeout apart and must not coincide, so it fires several times in
// a session.
static void settle(struct node *n)
{
    int64_t retry_ms = SL_MIN((int64_t)RETRY_MS, (int64_t)(node_session_ns(n) / 4 / 1000000) + 1);
    for (struct held *h = n->held; h; h = h->hh.next) {
        for (uint32_t i = 0; h->unsettled && !h->error && i < h->parts_n; i++)
            if (h->parts[i].copies && has_log(&h->parts[i]))
                h->parts[i].state = HELD_OPEN;
        h->unsettled = h->error != KERR_NONE || h->in_line;
        if (h->unsettled && n->phase != NODE_CLOSED)
            timer_set(n->m->r, &n->retry, node_in(n, retry_ms));
    }
}

// Images without this run's registration are skipped. So the first image that has it must be compared with every log.
static void unsettle(struct node *n)
{
    for (struct held *h = n->held; h; h = h->hh.next) {
        h->unsettled = true;
        for (uint32_t i = 0; i < h->parts_n; i++)
            if (h->parts[i].state == HELD_OPEN)
                h->parts[i].state = HELD_FOUND;
    }
}

// ---- what the controller and the reactors have to know ------------------------------------------------------
struct summary {
    struct meta_replica_id *withheld;
    uint32_t withheld_n, withheld_cap, waiting; // `waiting`: replicas that wait for a missing directory
};

// Collects the topic's withheld replicas, and notes whether the metadata lacks the directory that one of its replicas should have.
static void sum_up_topic(struct node *n, struct held *h, const struct meta_topic *t, struct summary *s)
{
    h->unusual = false;
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        const struct held_part *x = &h->parts[i];
        const struct meta_partition *p = &t->partitions[i];
        uint8_t place = identity_wanted_place(x);
        bool withheld = x->judged && !has_log(x);
        bool misplaced = place && !sl_uuid_eq(&p->directory, &n->identity.places[place]);
        h->unusual |= withheld || misplaced || identity_repeats(p, x);
        n->misplaced |= misplaced || identity_repeats(p, x);
        // Kafka's controller holds no election after an assignment, but does when it unfences the broker. So the broker stays fenced until
        // the assignment is in the metadata.
        n->identity.unreported |=
            misplaced && version_partition(n->m) >= 1 && (withheld || p->leader == NO_LEADER);
        s->waiting += withheld && x->action == VERDICT_WAIT;
        if (!withheld)
            continue;
        MUST_ROOM(s->withheld, s->withheld_n, s->withheld_cap);
        s->withheld[s->withheld_n++] = (struct meta_replica_id){t->id, (int32_t)i};
    }
}

static void sum_up(struct node *n, struct image *img)
{
    struct summary s = {0};
    n->identity.unreported = false;
    for (struct held *h = n->held; h; h = h->hh.next) {
        const struct meta_topic *t = h->unusual ? meta_find_topic_id(&img->pub, &h->id) : NULL;
        if (t)
            sum_up_topic(n, h, t, &s);
    }
    if (reactor_metrics(n->m->r))
        metric_set(reactor_metrics(n->m->r), METRIC_WAITING_REPLICAS, s.waiting);
    if (!s.withheld_n)
        return;
    qsort(s.withheld, s.withheld_n, sizeof(*s.withheld), meta_replica_id_cmp);
    img->pub.withheld = memcpy(must_array(&img->arena, s.withheld_n, sizeof(*s.withheld)), s.withheld,
                               s.withheld_n * sizeof(*s.withheld));
    img->pub.withheld_n = s.withheld_n;
    free(s.withheld);
}

void node_reconcile(struct meta *m)
{
    struct node *n = m->node;
    const struct meta_image *was = &m->image->pub, *is = &m->next_image->pub;
    struct meta_open run = {.m = m};
    struct placing pl = {0};
    SL_ASSERT(is->version > was->version);
    m->reconfigured_n = 0;
    if (is->broker_epoch < 0 && !SL_CANARY(VOID_BY_OLD_IMAGE))
        return;
    if (was->broker_epoch < 0)
        unsettle(n);
    n->identity.logged = 0;
    if (is->broker_epoch >= 0) {
        identity_apply_notes(n, is);
        strays_apply(n, is);
    }
    resign_complete_moves(n, was, is);
    remove_logs(n, was, is);
    count_logs(n, &pl);
    for (uint32_t i = 0; i < is->topics_n; i++) {
        const struct meta_topic *t = is->topics[i];
        struct held *h = held_get(n, &t->id, t->partitions_n);
        if (!h->unsettled)
            continue;
        const struct meta_topic *before = meta_find_topic_id(was, &t->id);
        open_of_topic(n, &run, h, before && meta_same_config(before, t) ? before : NULL, t, &pl);
    }
    meta_open_wait(&run);
    settle(n);
    (void)identity_store(n);
    sum_up(n, m->next_image);
}

static void on_retry(struct timer *t)
{
    loader_republish(SL_CONTAINER_OF(t, struct node, retry));
}

void reconcile_init(struct node *n)
{
    timer_init(&n->retry, on_retry);
}

void reconcile_destroy(struct node *n)
{
    while (n->held)
        held_drop(n, n->held);
}
