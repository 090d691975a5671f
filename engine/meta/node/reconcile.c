// Before an image is published, the logs on this broker's disks are made to match it. Who leads and follows is engine/repl's.
//
// Nothing is touched before the broker is admitted: an image from before its registration may lack topics that the last life has
// acknowledged records of. A log is deleted only for a record that says so. One of a topic that the image merely lacks is renamed to
// NAME.ID-stray and kept.
#include "engine/meta/node/node_private.h"

#include <stdlib.h>

enum { RETRY_MS = 1000, OPENING_MAX = 64 };

static void *must(void *p)
{
    if (!p)
        sl_panic("node: out of memory for the table of replicas");
    return p;
}

// ---- what is here -----------------------------------------------------------------------------------------
static struct held *held_find(const struct node *n, const struct sl_uuid *id)
{
    struct held *h = NULL;
    HASH_FIND(hh, n->held, id, sizeof(*id), h);
    return h;
}

static struct held *held_get(struct node *n, const struct sl_uuid *id, uint32_t parts_n)
{
    struct held *h = held_find(n, id);
    if (!h) {
        h = must(calloc(1, sizeof(*h)));
        h->id = *id;
        h->unsettled = true;
        HASH_ADD(hh, n->held, id, sizeof(h->id), h);
    }
    if (parts_n > h->parts_n) {
        h->parts = must(realloc(h->parts, parts_n * sizeof(*h->parts)));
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

const struct held_part *delta_find(const struct node *n, const struct sl_uuid *topic, uint32_t partition)
{
    const struct held *h = held_find(n, topic);
    return h && partition < h->parts_n && h->parts[partition].state != HELD_NONE ? &h->parts[partition]
                                                                                 : NULL;
}

// Of several copies, the one that was named last counts.
void node_found(struct node *n, const struct sl_uuid *topic, int32_t partition, uint32_t dir)
{
    struct held_part *x = &held_get(n, topic, (uint32_t)partition + 1)->parts[partition];
    *x = (struct held_part){.state = HELD_FOUND, .dir = (uint8_t)dir, .doubled = x->state != HELD_NONE};
}

bool node_moved(struct node *n, const struct sl_uuid *topic, uint32_t partition, uint32_t from, uint32_t to)
{
    const struct held_part *x = delta_find(n, topic, partition);
    if (!x || x->dir != from || x->doubled)
        return false;
    held_find(n, topic)->parts[partition].dir = (uint8_t)to;
    n->misplaced = true;
    node_wake(n);
    return true;
}

void node_topic_removed(struct node *n, const struct sl_uuid *topic)
{
    struct held *h = held_find(n, topic);
    if (h)
        h->removed = true;
}

// ---- directories ------------------------------------------------------------------------------------------
static bool is_ours(const struct node *n, const struct meta_topic *t, uint32_t partition)
{
    return t && partition < t->partitions_n &&
           meta_role_of(&t->partitions[partition], n->m->id.node_id) != META_ABSENT;
}

static bool is_placed(const struct meta_partition *p)
{
    return !dir_is(&p->directory, DIR_UNASSIGNED) && !dir_is(&p->directory, DIR_MIGRATING);
}

// Where a replica without a log gets one. -1: nowhere, for it may lie on a disk that is offline.
static int place(const struct meta *m, const struct meta_partition *p, struct placing *pl)
{
    int named = is_placed(p) ? dirs_of(m, p) : -1;
    return named >= 0 || (is_placed(p) && dirs_missing(m)) ? named : dirs_choose(m, pl);
}

// During a move the metadata may name one directory while the log is in the other.
static bool names_present(const struct meta *m, const struct meta_partition *p)
{
    return is_placed(p) && dirs_of(m, p) >= 0;
}

static bool is_lost(const struct meta *m, const struct meta_partition *p, const struct held_part *found)
{
    bool dir_gone = is_placed(p) && dirs_of(m, p) < 0;
    if (found) // in another directory: that may be an older copy
        return dir_gone && dirs_missing(m) && m->id.dirs[found->dir].online;
    // One that is UNASSIGNED has never led or followed.
    return dirs_missing(m) ? dir_is(&p->directory, DIR_MIGRATING) || names_present(m, p) : dir_gone;
}

bool delta_note_losses(struct node *n)
{
    bool any = false;
    const struct meta *m = n->m;
    const struct meta_image *img = &m->image->pub;
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++) {
            const struct meta_topic *t = img->topics[i];
            const struct meta_partition *p = &t->partitions[k];
            const struct held_part *found = delta_find(n, &t->id, k);
            if (!is_ours(n, t, k) || !is_lost(m, p, found))
                continue;
            any = true;
            if (found || p->replicas_n > 1 || !dirs_missing(m) || !names_present(m, p))
                continue;
            held_get(n, &t->id, k + 1)->parts[k].withheld = true;
            sl_log(SL_ERROR, "node",
                   "the only replica is not found, and stays offline while a log directory is missing "
                   "partition=%s-%u",
                   t->name, k);
        }
    return any;
}

static void count_logs(const struct node *n, struct placing *pl)
{
    for (const struct held *h = n->held; h && n->m->id.dirs_n > 1; h = h->hh.next)
        for (uint32_t i = 0; i < h->parts_n; i++)
            pl->counts[h->parts[i].dir] += h->parts[i].state != HELD_NONE;
}

// ---- logs that go -----------------------------------------------------------------------------------------
static void remove_of_topic(struct node *n, struct meta_drop *run, struct held *h, const struct meta_topic *t)
{
    uint32_t shards = n->m->placement.shards;
    bool stray = t ? h->parts_n > t->partitions_n : !h->removed;
    int32_t *ids = must(calloc(h->parts_n + 1, sizeof(*ids)));
    for (uint32_t first = 0; first < shards; first++) {
        uint32_t count = 0;
        for (uint32_t i = first; i < h->parts_n; i += shards) {
            if (h->parts[i].state == HELD_NONE || is_ours(n, t, i))
                continue;
            h->parts[i].state = HELD_NONE;
            ids[count++] = (int32_t)i;
            if (SL_CANARY(TIER_MOVE_DELETES) && t)
                tombstones_note(n->m, state_find_id(n->m, &t->id));
        }
        if (count)
            meta_drop_parts(run, &h->id, ids, count, stray && !SL_CANARY(DELETE_BY_ABSENCE), &h->error);
    }
    free(ids);
}

static void remove_doubles(struct node *n, struct held *h)
{
    for (int32_t i = 0; i < (int32_t)h->parts_n; i++) {
        if (!h->parts[i].doubled)
            continue;
        struct meta_drop run = {.m = n->m, .spared = 1u << h->parts[i].dir};
        h->parts[i].doubled = false;
        meta_drop_parts(&run, &h->id, &i, 1, true, &h->error);
        meta_drop_wait(&run);
    }
}

static void remove_logs(struct node *n, const struct meta_image *was, const struct meta_image *is)
{
    struct meta_drop run = {.m = n->m};
    for (struct held *h = n->held; h; h = h->hh.next) {
        const struct meta_topic *t = meta_find_topic_id(is, &h->id);
        h->unsettled |= t != meta_find_topic_id(was, &h->id);
        if (!h->unsettled)
            continue;
        remove_doubles(n, h);
        remove_of_topic(n, &run, h, t);
    }
    meta_drop_wait(&run);
    for (struct held *h = n->held, *next; h; h = next) {
        next = h->hh.next;
        h->error =
            KERR_NONE; // the shard has said what it could not remove, and the next start finds it again
        if (h->unsettled && !meta_find_topic_id(is, &h->id))
            held_drop(n, h);
    }
}

// ---- logs that come or change -----------------------------------------------------------------------------
static bool needs_settings(const struct meta_topic *was, const struct meta_topic *is, uint32_t i)
{
    return !was || i >= was->partitions_n || was->partitions[i].replicas_n != is->partitions[i].replicas_n;
}

// Takes those off `wanted` that go into one request with partition `first`. Returns how many.
static uint32_t gather(const struct node *n, const struct held *h, const struct meta_topic *t, uint32_t first,
                       bool *wanted, int32_t *ids)
{
    uint32_t count = 0;
    for (uint32_t i = first; i < t->partitions_n; i += n->m->placement.shards) {
        if (!wanted[i] || h->parts[i].state != h->parts[first].state ||
            h->parts[i].dir != h->parts[first].dir ||
            t->partitions[i].replicas_n != t->partitions[first].replicas_n)
            continue;
        wanted[i] = false;
        ids[count++] = (int32_t)i;
    }
    return count;
}

// `was`: the topic whose settings its logs have; NULL: they get them anew.
static void open_of_topic(struct node *n, struct meta_open *run, struct held *h, const struct meta_topic *was,
                          const struct meta_topic *t, struct placing *pl)
{
    const struct meta *m = n->m;
    bool *wanted = must(calloc(t->partitions_n + 1, sizeof(*wanted)));
    int32_t *ids = must(calloc(t->partitions_n + 1, sizeof(*ids)));
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        struct held_part *x = &h->parts[i];
        x->withheld &= is_ours(n, t, i);
        int dir =
            x->state == HELD_NONE && !x->withheld && is_ours(n, t, i) ? place(m, &t->partitions[i], pl) : -1;
        if (dir >= 0)
            *x = (struct held_part){.state = HELD_MAKING, .dir = (uint8_t)dir};
        if (x->state == HELD_NONE)
            continue;
        wanted[i] = m->id.dirs[x->dir].online && (x->state != HELD_OPEN || needs_settings(was, t, i));
        n->misplaced |= !sl_uuid_eq(&t->partitions[i].directory, &m->id.dirs[x->dir].id);
    }
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        if (!wanted[i])
            continue;
        run->configure = h->parts[i].state != HELD_MAKING;
        meta_open_parts(run, t, ids, gather(n, h, t, i, wanted, ids), h->parts[i].dir, &h->error);
        call_wait(&run->w, OPENING_MAX);
    }
    free(ids);
    free(wanted);
}

// What could not be made, on a full disk say, is tried again.
static void settle(struct node *n)
{
    for (struct held *h = n->held; h; h = h->hh.next) {
        for (uint32_t i = 0; h->unsettled && !h->error && i < h->parts_n; i++)
            if (h->parts[i].state != HELD_NONE)
                h->parts[i].state = HELD_OPEN;
        h->unsettled = h->error != KERR_NONE;
        if (h->unsettled && n->phase != NODE_CLOSED)
            timer_set(n->m->r, &n->retry, node_in(n, RETRY_MS));
    }
}

// Images pass unseen while the broker is not admitted: the first one after that is compared with every log.
static void unsettle(struct node *n)
{
    for (struct held *h = n->held; h; h = h->hh.next) {
        h->unsettled = true;
        for (uint32_t i = 0; i < h->parts_n; i++)
            if (h->parts[i].state == HELD_OPEN)
                h->parts[i].state = HELD_FOUND;
    }
}

void node_delta(struct node *n)
{
    struct meta *m = n->m;
    const struct meta_image *was = &m->image->pub, *is = &m->next_image->pub;
    struct meta_open run = {.m = m};
    struct placing pl = {0};
    SL_ASSERT(is->version > was->version);
    m->reconfigured_n = 0;
    if (is->broker_epoch < 0 && !SL_CANARY(VOID_BY_OLD_IMAGE))
        return;
    if (was->broker_epoch < 0)
        unsettle(n);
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
}

static void on_retry(struct timer *t)
{
    stream_republish(SL_CONTAINER_OF(t, struct node, retry));
}

void delta_init(struct node *n)
{
    timer_init(&n->retry, on_retry);
}

void delta_destroy(struct node *n)
{
    while (n->held)
        held_drop(n, n->held);
}
