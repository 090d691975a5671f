// What is known of each partition, against the brokers' logs and the store; see tiering.h.
#include "tests/sim/tier/tiering_private.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/hash.h"
#include "engine/batch/record.h"
#include "engine/log/format/tier_footer.h"
#include "engine/log/tier/tier.h"
#include "engine/meta/meta.h"
#include "engine/shard/replication/replica.h"
#include "tests/sim/mirror/mirroring.h"
#include "tests/sim/wrong_clocks.h"

// At rest: the active one, one whose records have just left, and those that another replica's object ends in.
enum { RESTING_SEGMENTS = 4 };

#define each_ledger(l, t) for (struct ledger *l = (t)->ledgers; l; (l) = (l)->next)

struct ledger *ledger_find(struct tiering *t, const char *topic, int32_t partition)
{
    each_ledger(l, t)
    {
        if (!l->deleted && l->partition == partition && !strcmp(l->topic, topic))
            return l;
    }
    return NULL;
}

static struct ledger *find_id(struct tiering *t, const struct sl_uuid *id, int32_t partition)
{
    each_ledger(l, t)
    {
        if (l->partition == partition && sl_uuid_eq(&l->id, id))
            return l;
    }
    return NULL;
}

static struct ledger *find_key(struct tiering *t, const char *key)
{
    each_ledger(l, t)
    {
        if (!strncmp(key, l->prefix, strlen(l->prefix)))
            return l;
    }
    return NULL;
}

struct ledger *ledger_pick(struct tiering *t)
{
    struct ledger *pick = NULL;
    uint32_t n = 0;
    each_ledger(l, t)
    {
        if (!l->deleted && l->leader > 0 && !run_below(t->r, ++n))
            pick = l;
    }
    return pick;
}

const struct replica_view *ledger_replica(const struct ledger *l, int32_t node)
{
    return node > 0 && l->replicas[node - 1].look == l->t->looks ? &l->replicas[node - 1] : NULL;
}

// ---- entries ----------------------------------------------------------------------------------------------------------------
const struct entry *ledger_at(const struct ledger *l, int64_t offset)
{
    static const struct entry unknown;
    return offset >= 0 && offset < l->entries_n ? &l->entries[offset] : &unknown;
}

static enum batch_kind kind_of(const uint8_t *batch, const struct batch_info *b)
{
    if (batch_info_is_control(b))
        return record_control_of(batch, b) == RECORD_CONTROL_COMMIT ? KIND_COMMIT : KIND_ABORT;
    return batch_info_is_transactional(b) ? KIND_TRANSACTIONAL : KIND_PLAIN;
}

struct entry *ledger_note(struct ledger *l, const uint8_t *batch, const struct batch_info *b)
{
    int64_t end = batch_info_last_offset(b) + 1;
    if (!batch_crc_ok(batch) || b->base_offset < 0 || end > l->high_watermark)
        LEDGER_FAIL(l, "the batch at offset %" PRId64 " is damaged, or above every high watermark",
                    b->base_offset);
    if (l->unstable)
        return NULL;
    if (end > l->entries_n) {
        SL_ASSERT((l->entries = reallocarray(l->entries, (size_t)end * 2, sizeof(*l->entries))));
        memset(l->entries + l->entries_n, 0, (size_t)(end * 2 - l->entries_n) * sizeof(*l->entries));
        l->entries_n = end * 2;
    }
    struct entry *e = &l->entries[b->base_offset];
    if (e->kind && (e->kind == KIND_REST || e->crc != b->crc))
        LEDGER_FAIL(l, "offset %" PRId64 " has had another batch", b->base_offset);
    if (e->kind)
        return e;
    *e = (struct entry){.kind = (uint8_t)kind_of(batch, b),
                        .bytes = b->size,
                        .crc = b->crc,
                        .newest_ms = b->max_timestamp,
                        .producer_id = b->producer_id};
    for (int32_t i = 1; i <= b->last_offset_delta; i++)
        e[i] = (struct entry){.kind = KIND_REST, .newest_ms = b->max_timestamp};
    return e;
}

void ledger_forget(struct ledger *l, int64_t from)
{
    for (; from < l->entries_n; from++)
        l->entries[from] = (struct entry){0};
}

// ---- oracle C ---------------------------------------------------------------------------------------------------------------
// A record that nobody has seen counts as a batch of the largest size.
static int64_t permitted_by_size(const struct ledger *l, const struct permit *p)
{
    int64_t offset = p->end, bytes = p->tail * l->t->batch_bytes;
    while (offset > 0 && bytes < p->bytes) {
        const struct entry *e = ledger_at(l, --offset);
        bytes += e->kind ? e->bytes : l->t->batch_bytes;
    }
    return offset;
}

static void check_start(const struct ledger *l, const struct start_move *m)
{
    int64_t from = m->permits.asked, expired_ms = -1;
    for (const struct permit *p = m->permits.v; p < m->permits.v + m->permits.n; p++) {
        if (p->bytes >= 0)
            from = SL_MAX(from, permitted_by_size(l, p));
        if (p->ms >= 0)
            expired_ms = SL_MAX(expired_ms, p->wall_ms - p->ms);
    }
    for (; from < m->offset; from++)
        if (ledger_at(l, from)->newest_ms > expired_ms)
            LEDGER_FAIL(l, "the log start moves to %" PRId64 ", but nothing has let offset %" PRId64 " go",
                        m->offset, from);
}

static void start_moves(struct ledger *l, int64_t offset)
{
    if (offset <= l->log_start)
        return;
    struct start_move *m = malloc(sizeof(*m));
    SL_ASSERT(m);
    *m = (struct start_move){.offset = offset, .permits = l->permits, .next = l->moves};
    l->moves = m;
    l->log_start = offset;
    check_start(l, m);
}

static void permit(struct ledger *l, const struct log_config *cfg, int64_t tail, int64_t wall_ms)
{
    struct permits *all = &l->permits;
    struct permit *p = all->v;
    while (p < all->v + all->n && (p->bytes != cfg->retention_bytes || p->ms != cfg->retention_ms))
        p++;
    if (p == all->v + all->n) {
        SL_ASSERT(all->n++ < PERMITS);
        *p = (struct permit){.bytes = cfg->retention_bytes, .ms = cfg->retention_ms};
    }
    p->end = l->high_watermark;
    p->tail = SL_MAX(p->tail, tail);
    p->wall_ms = SL_MAX(p->wall_ms, wall_ms);
}

// ---- oracle A ---------------------------------------------------------------------------------------------------------------
// Where the records end, from `offset` on, whose epoch is at most `epoch`.
static int64_t end_of_epoch(const struct epoch_cache *epochs, int32_t epoch)
{
    for (uint32_t i = 0; i < epochs->count; i++)
        if (epochs->e[i].epoch > epoch)
            return epochs->e[i].start_offset;
    return INT64_MAX;
}

// Where a replica has lost its epochs, any object counts: it has to find them in the footers.
static int64_t covered_from(const struct ledger *l, struct log *log, const struct replica_view *v)
{
    const struct log_ends *e = &v->ends;
    const struct objects *store = &l->t->store;
    const struct epoch_cache *epochs = log_epochs(log);
    int64_t at = v->kept_from;
    objects_each(o, store, l->prefix)
    {
        if (o->kind == OBJECT_MARK)
            at = SL_MAX(at, SL_MIN(o->mark.offset, end_of_epoch(epochs, o->mark.epoch)));
    }
    objects_each(o, store, l->prefix) // by END
    {
        int32_t epoch = epoch_cache_for_offset(epochs, o->records.end - 1);
        if (o->kind == OBJECT_RECORDS && o->records.base <= at && o->records.end <= e->appended_end &&
            (epoch == o->records.epoch || epoch == EPOCH_UNDEFINED || l->lost_epochs))
            at = SL_MAX(at, o->records.end);
    }
    return at;
}

static void check_covered(struct ledger *l, const struct access *a, struct log *log)
{
    struct replica_view *v = &l->replicas[a->node - 1];
    const struct log_ends *e = &v->ends;
    uint64_t digest =
        sl_hash_pair((uint64_t)(e->log_start ^ e->local_start << 32),
                     l->t->store.removals << 32 ^ (uint64_t)e->leader_epoch << 16 ^ log_epochs(log)->count);
    if (e->log_start >= e->local_start || digest == v->checked || l->damaged)
        return;
    v->checked = digest;
    int64_t at = covered_from(l, log, v);
    if (at < e->local_start)
        LEDGER_FAIL(
            l, "node %d starts at %" PRId64 ", locally at %" PRId64 ", and no object has its offset %" PRId64,
            a->node, e->log_start, e->local_start, at);
}

// ---- looking ----------------------------------------------------------------------------------------------------------------
struct look {
    struct tiering *t;
    struct tiering_node *node;
    const struct meta_image *img; // the newest
    int64_t wall_ms;              // the latest
    uint32_t n;
    struct seen {
        struct ledger *l;
        struct tiering_node *node;
        struct log *log;
    } v[256];
};

// One that fails after its boot goes on for a while.
static bool runs(struct tiering_node *n)
{
    n->booted |= n->b && *broker_booted(n->b) && !broker_error(n->b, NULL);
    return n->b && n->booted && !reactor_group_stopped(broker_group(n->b));
}

static void open_ledger(struct look *k, const struct meta_topic *topic, int32_t partition)
{
    struct ledger *l = calloc(1, sizeof(*l));
    SL_ASSERT(l);
    *l = (struct ledger){.t = k->t, .id = topic->id, .partition = partition, .next = k->t->ledgers};
    snprintf(l->topic, sizeof(l->topic), "%s", topic->name);
    tier_prefix_print(l->prefix, k->img->cluster_id, topic->name, &topic->id, partition);
    meta_log_config(k->img->config, topic, partition, &l->cfg);
    k->t->ledgers = l;
}

static void open_ledgers(struct look *k)
{
    snprintf(k->t->cluster_id, sizeof(k->t->cluster_id), "%s", k->img->cluster_id);
    for (uint32_t i = 0; i < k->img->topics_n; i++) {
        const struct meta_topic *topic = k->img->topics[i];
        if (k->t->r->mirror && mirroring_owns_topic(topic->name))
            continue;
        for (int32_t p = 0; !topic->internal && p < (int32_t)topic->partitions_n; p++)
            if (!find_id(k->t, &topic->id, p))
                open_ledger(k, topic, p);
    }
}

static void see_metadata(struct look *k, struct ledger *l)
{
    const struct meta_topic *topic = meta_find_topic_id(k->img, &l->id);
    // Only a footer tells a restore of partitions without any names.
    l->deleted = !topic || (uint32_t)l->partition >= topic->partitions_n;
    if (l->deleted)
        return;
    meta_log_config(k->img->config, topic, l->partition, &l->cfg);
    l->cfg.tiered = topic->config->remote_storage_enable; // also by the image of a node that does not tier
    l->unstable |= l->cfg.write_caching || topic->config->unclean_leader_election_enable;
    l->leader = topic->partitions[l->partition].leader;
    l->leader_epoch = topic->partitions[l->partition].leader_epoch;
}

static void see_replica(void *arg, struct part *p)
{
    struct look *k = arg;
    struct log *log = replica_log(p);
    struct ledger *l = find_id(k->t, log_topic_id(log), log_partition(log));
    if (!l || log_get_config(log)->provisional) // it serves nobody yet
        return;
    struct replica_view *v = &l->replicas[k->node - k->t->nodes];
    v->look = k->t->looks;
    v->segments = log_segment_count(log);
    v->tiered = log_get_config(log)->tiered;
    v->stopped = tier_needs_operator(log);
    v->leads = !k->node->clustered || replica_leads(p);
    int64_t local_start = v->ends.local_start;
    log_get_ends(log, &v->ends);
    int64_t bounds[2];
    v->last_base =
        log_segment_bounds(log, v->ends.appended_end, bounds, 2) == 2 ? bounds[1] : v->ends.local_start;
    v->kept_from = SL_MAX(v->ends.log_start, v->ends.local_start == local_start ? v->kept_from : 0);
    // An empty log that begins anew at a lower offset lowers its log start first (T5). Two such resets may lie between two looks.
    if (v->ends.local_start == v->ends.appended_end && v->ends.local_start <= l->log_start)
        v->kept_from = v->ends.local_start;
    l->high_watermark = SL_MAX(l->high_watermark, v->ends.high_watermark);
    l->last_stable = SL_MAX(l->last_stable, v->ends.last_stable);
    if (v->ends.local_start > v->ends.log_start)
        l->local_start = SL_MAX(l->local_start, v->ends.local_start);
    SL_ASSERT(k->n < SL_ARRAY_LEN(k->v));
    k->v[k->n++] = (struct seen){l, k->node, log};
}

static void see_node(struct look *k)
{
    struct tiering_node *n = k->node;
    uint64_t memory = 0;
    for (uint32_t i = 0; i < n->reactors; i++) {
        struct reactor *r = reactor_group_get(broker_group(n->b), i);
        memory += metric_get(metrics_at(n->metrics, i), METRIC_TIER_CACHE_BYTES);
        if (shard_on(r))
            replica_each(shard_on(r), see_replica, k);
    }
    if (memory > k->t->memory_bytes)
        run_fail(k->t->r, "node %d has %" PRIu64 " bytes of remote records in memory; its limit is %u",
                 n->access.node, memory, k->t->memory_bytes);
}

static void see_images(struct look *k)
{
    for (struct tiering_node *n = k->t->nodes; n < k->t->nodes + TIERING_NODES; n++)
        for (uint32_t i = 0; runs(n) && i < n->reactors; i++) {
            struct reactor *r = reactor_group_get(broker_group(n->b), i);
            const struct meta_image *img = meta_image_get(r);
            int64_t wall_ms = reactor_wall_ms(r); // a wrong clock permits nothing that a sound one could not
            if (wrong_clocks_on(k->t->r))
                wall_ms = SL_MIN(wall_ms, sim_wall_ms(k->t->r->w) + WRONG_CLOCKS_TOLERANCE_MS);
            k->wall_ms = SL_MAX(k->wall_ms, wall_ms);
            if (img && img->offset > k->t->metadata_offset) {
                k->t->metadata_offset = img->offset;
                k->img = img;
            }
        }
}

// Without tiering there is no fence: a replica goes by the settings that it has.
static void grant_permits(const struct look *k)
{
    for (const struct seen *s = k->v; s < k->v + k->n; s++) {
        const struct log_ends *e = &s->l->replicas[s->node - k->t->nodes].ends;
        int64_t tail = e->durable_end - e->high_watermark;
        permit(s->l, &s->l->cfg, tail, k->wall_ms);
        const struct log_config *own = log_get_config(s->log); // a moment ahead of its node's image
        // A standalone broker does not wait for that image. Close looks follow the operator's request to switch off.
        bool acts_early = s->l->lost_file || (!s->node->clustered && k->t->close_looks);
        if ((!s->l->cfg.tiered && !s->l->cfg.copy_disabled) ||
            (acts_early && !own->tiered && own->was_tiered &&
             !own->copy_disabled)) // switching off expires what is remote only
            s->l->permits.asked = SL_MAX(s->l->permits.asked, s->l->local_start);
        if (!own->tiered && e->log_start == e->local_start)
            permit(s->l, own, tail, k->wall_ms);
    }
}

static void check_replica(const struct seen *s)
{
    struct ledger *l = s->l;
    const struct replica_view *v = &l->replicas[s->node->access.node - 1];
    start_moves(l, v->ends.log_start);
    check_covered(l, &s->node->access, s->log);
}

// The settings of the last look were in force until some moment since.
void ledgers_look(struct tiering *t)
{
    struct look k;
    k.t = t;
    k.img = NULL;
    k.wall_ms = k.n = 0;
    t->looks++;
    see_images(&k);
    if (k.img)
        open_ledgers(&k);
    for (k.node = t->nodes; k.node < t->nodes + TIERING_NODES; k.node++)
        if (runs(k.node))
            see_node(&k);
    grant_permits(&k);
    if (k.img) {
        each_ledger(l, t)
        {
            see_metadata(&k, l);
        }
        grant_permits(&k);
    }
    for (const struct seen *s = k.v; s < k.v + k.n; s++)
        if (!s->l->deleted)
            check_replica(s);
}

// ---- what is sent to the store ----------------------------------------------------------------------------------------------
// Of the transactional batch at `offset`; NULL: it was not seen.
static const struct entry *marker_of(const struct ledger *l, int64_t offset)
{
    const struct entry *e = ledger_at(l, offset), *marker;
    do
        marker = ledger_at(l, ++offset);
    while (marker->kind && (marker->kind < KIND_COMMIT || marker->producer_id != e->producer_id));
    return marker->kind ? marker : NULL;
}

static void check_records(struct ledger *l, const struct object *o)
{
    struct batch_info b = {0};
    int64_t next = o->records.base;
    if (o->records.end > l->last_stable)
        LEDGER_FAIL(l, "an object ends at %" PRId64 ", above every last stable offset", o->records.end);
    for (uint32_t at = 0; at < o->records.bytes; at += b.size) {
        if (batch_parse(o->data + at, o->records.bytes - at, &b) || !batch_info_holds(&b, next) ||
            (at && b.base_offset != next))
            LEDGER_FAIL(l, "%s has no batch with offset %" PRId64, o->key, next);
        (void)ledger_note(l, o->data + at, &b);
        next = batch_info_last_offset(&b) + 1;
    }
    if (next != o->records.end || b.leader_epoch != o->records.epoch)
        LEDGER_FAIL(l, "%s ends at %" PRId64 " with epoch %d", o->key, next, b.leader_epoch);
}

// Each transactional batch is listed as aborted if its marker says so, as far as that is known by now.
static void check_footer(const struct ledger *l, const struct object *o)
{
    struct tier_footer f;
    if (tier_footer_decode(o->data + o->records.bytes, &o->records, &f))
        LEDGER_FAIL(l, "the footer of %s cannot be read", o->key);
    for (int64_t offset = f.base; offset < f.end; offset++) {
        const struct entry *e = ledger_at(l, offset);
        const struct entry *marker = e->kind == KIND_TRANSACTIONAL ? marker_of(l, offset) : NULL;
        bool listed = false;
        for (const struct aborted_txn *a = f.aborted; marker && a < f.aborted + f.aborted_n; a++)
            listed |=
                a->producer_id == e->producer_id && a->first_offset <= offset && offset < a->last_offset;
        if (marker && listed != (marker->kind == KIND_ABORT))
            LEDGER_FAIL(l, "%s is wrong about the transaction of offset %" PRId64, o->key, offset);
    }
    tier_footer_free(&f);
}

// A topic that lived between two looks has no ledger.
static void check_tombstone(struct tiering *t, const char *key)
{
    each_ledger(l, t)
    {
        if (!l->deleted && strstr(l->prefix, strrchr(key, '/')))
            LEDGER_FAIL(l, "it is not deleted, and gets the tombstone %s", key);
    }
}

void ledgers_check_put(struct tiering *t, struct object *o)
{
    ledgers_look(t);
    struct ledger *l = find_key(t, o->key);
    const char *name = strrchr(o->key, '/') + 1;
    if (strstr(o->key, "/writers/")) {
        catalog_check_put(t, o);
    } else if (strstr(o->key, "/deleted/")) {
        o->kind = OBJECT_TOMBSTONE;
        check_tombstone(t, o->key);
    } else if (l && tier_mark_parse(name, &o->mark)) {
        o->kind = OBJECT_MARK;
        if (!l->deleted)
            start_moves(l, o->mark.offset);
    } else if (l && tier_object_parse(name, o->bytes, &o->records)) {
        o->kind = OBJECT_RECORDS;
        if (!l->deleted) {
            check_records(l, o);
            check_footer(l, o);
        }
    } else if (l || !t->r->mirror) {
        run_fail(t->r, "%s is no name of a partition's object", o->key);
    }
}

// ---- oracle D ---------------------------------------------------------------------------------------------------------------
bool ledger_is_covered(const struct ledger *l, const struct object *o)
{
    objects_each(m, &l->t->store, l->prefix)
    {
        if (m->kind != OBJECT_MARK || m == o)
            continue;
        if (o->kind == OBJECT_RECORDS ? tier_mark_covers(&m->mark, &o->records)
                                      : m->mark.offset >= o->mark.offset && m->mark.epoch >= o->mark.epoch)
            return true;
    }
    return false;
}

static bool awaits(const struct ledger *l, const char *what, const char *detail)
{
    snprintf(l->t->awaited, sizeof(l->t->awaited), "%s-%d %s %s", l->topic, l->partition, what, detail);
    return false;
}

// The local start moves only to the end of an object (T4). Each replica closes idle segments by its own clock, so one object may have
// any number of them.
static bool is_inside_last_object(const struct ledger *l, const struct replica_view *v)
{
    objects_each(o, &l->t->store, l->prefix) // by END
    {
        if (o->kind == OBJECT_RECORDS && o->records.base <= v->ends.local_start &&
            o->records.end > v->ends.local_start)
            return o->records.end > v->last_base;
    }
    return false;
}

static bool is_at_rest(const struct ledger *l)
{
    const struct replica_view *leader = ledger_replica(l, l->leader);
    if (!l->deleted && (!leader || !leader->leads))
        return awaits(l, "has no leader", "");
    objects_each(o, &l->t->store, l->prefix)
    {
        if (l->deleted || ledger_is_covered(l, o) ||
            (o->kind == OBJECT_RECORDS && o->records.end <= leader->ends.log_start))
            return awaits(l, "leaves behind", o->key);
    }
    if (catalog_awaited(l))
        return awaits(l, catalog_awaited(l), "");
    for (int32_t node = 1; node <= TIERING_NODES && !l->deleted; node++) {
        const struct replica_view *v = ledger_replica(l, node);
        if (v && v->ends.log_start < leader->ends.log_start)
            return awaits(l, "has a follower whose log start stays behind", "");
        if (v && l->cfg.tiered && v->segments > RESTING_SEGMENTS && !is_inside_last_object(l, v)) {
            char detail[100];
            snprintf(detail, sizeof(detail), "on node %d: %u, from %" PRId64 " to %" PRId64, node,
                     v->segments, v->ends.local_start, v->ends.appended_end);
            return awaits(l, "keeps local segments", detail);
        }
        if (v && !l->cfg.tiered && v->leads && v->ends.log_start < v->ends.local_start)
            return awaits(l, "keeps remote records, though tiering is off", "");
    }
    return true;
}

bool ledgers_at_rest(struct tiering *t)
{
    ledgers_look(t);
    each_ledger(l, t)
    {
        if (!is_at_rest(l))
            return false;
    }
    return !t->landings;
}

// ---- in the end -------------------------------------------------------------------------------------------------------------
static void check_verdict(const struct ledger *l, int64_t offset)
{
    const struct entry *e = ledger_at(l, offset), *marker = marker_of(l, offset);
    if (marker && (marker->kind == KIND_COMMIT) != (e->verdict == VERDICT_SHOWN))
        LEDGER_FAIL(l, "readers of committed records %s offset %" PRId64 ", against the marker at %" PRId64,
                    e->verdict == VERDICT_SHOWN ? "get" : "do not get", offset, offset + (marker - e));
}

void ledgers_check_again(struct tiering *t)
{
    each_ledger(l, t)
    {
        for (const struct start_move *m = l->moves; m; m = m->next)
            check_start(l, m);
        for (int64_t offset = 0; offset < l->entries_n; offset++)
            if (l->entries[offset].verdict)
                check_verdict(l, offset);
    }
}
