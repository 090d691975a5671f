// The storage service: message dispatch, the partition table, life cycle. See shard.h.
#include "engine/base/canary.h"
#include "engine/log/recover/points.h"
#include "engine/log/log_limits.h"
#include "engine/base/prefault.h"
#include "engine/log/journal/producer_file.h"
#include "engine/log/segment/cache.h"
#include "engine/io/shortage.h"
#include "engine/shard/fetch/pins.h"
#include "engine/shard/space/disk_space.h"
#include "engine/shard/fetch/fetch_cursor.h"
#include "engine/shard/produce/sequence_gaps.h"
#include "engine/shard/background/scrub.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// perf/BUDGET.md has the reasons for these sizes.
enum { CACHE_EXTENT = 256 << 10, CACHE_READS = 8 };
enum { RING_PINNED_SHARE = 8 };
enum { BALLAST_RECOVERY = 1 << 20, BALLAST_TICKS = 60 };
static const uint64_t BALLAST_TICK_NS = 500ull * 1000 * 1000;

struct part *shard_find(struct shard *s, const struct sl_uuid *topic_id, int32_t partition)
{
    struct part_key key = {.topic_id = *topic_id, .partition = partition};
    const struct shard_row *row = s->row;
    unsigned hash;
    HASH_VALUE(&key, sizeof(key), hash);
    for (uint32_t i = 0; i < row->n; i++) {
        struct part *p = NULL;
        HASH_FIND_BYHASHVALUE(hh, row->shards[i]->parts, &key, sizeof(key), hash, p);
        if (p && !p->closing)
            return p;
    }
    return NULL;
}

struct part *shard_add_part(struct shard *s, struct log *l)
{
    SL_ASSERT(shard_of(log_topic_id(l), log_partition(l), s->cfg.shards) == s->cfg.shard);
    struct part *p = calloc(1, sizeof(*p));
    if (!p)
        sl_panic("shard %u: out of memory for a partition", s->cfg.shard);
    p->key = (struct part_key){.topic_id = *log_topic_id(l), .partition = log_partition(l)};
    p->s = s;
    p->log = l;
    p->refs = 1;
    p->replicated = INT64_MAX;
    list_init(&p->held);
    list_init(&p->waiting);
    list_init(&p->replicating);
    list_init(&p->lagging_node);
    list_init(&p->watches);
    list_init(&p->hold_node);
    log_set_user(l, p);
    log_limits_count(l);
    reuse_note_deadline(l);
    HASH_ADD(hh, s->parts, key, sizeof(p->key), p);
    if (s->env.tier)
        tier_open(l, false);
    if (s->cfg.clustered)
        replica_open(p);
    return p;
}

static void part_free(struct part *p)
{
    move_forget(p);
    if (p->replica)
        replica_free(p);
    refusals_free(&p->refusals);
    sequence_gaps_free(p);
    free(p->unstable);
    damage_forget(p);
    tier_close(p->log);
    log_destroy(p->log);
    free(p);
}

void shard_part_unref(struct part *p)
{
    SL_ASSERT(p->refs > 0);
    if (--p->refs == 0)
        part_free(p);
    else if (sl_unlikely(p->closing || p->s->stopping)) // only these wait for references
        fiber_cond_broadcast(part_changed(p));
}

void part_read_ends(struct part *p)
{
    SL_ASSERT(p->readers > 0);
    if (--p->readers == 0)
        fiber_cond_broadcast(part_changed(p));
    shard_part_unref(p);
}

// `who`: the asking reactor and, above bit 16, its service's kind.
void shard_reply(struct shard *s, struct asker who, uint16_t op, void *req)
{
    reactor_reply(s->r, who.reactor, op, (enum service_kind)who.kind)->u[0] = (uint64_t)(uintptr_t)req;
}

static int16_t check_epoch(const struct part *p, int32_t current)
{
    struct log_ends e;
    if (current == -1)
        return KERR_NONE;
    log_get_ends(p->log, &e);
    if (current < e.leader_epoch)
        return KERR_FENCED_LEADER_EPOCH;
    return current > e.leader_epoch ? KERR_UNKNOWN_LEADER_EPOCH : KERR_NONE;
}

// In a cluster a partition that is not here may be elsewhere, or about to be made.
static int16_t check_role(const struct shard *s, const struct part *p, int32_t current, bool any_replica)
{
    if (!p)
        return s->cfg.clustered ? KERR_NOT_LEADER_OR_FOLLOWER : KERR_UNKNOWN_TOPIC_OR_PARTITION;
    const struct replica *x = p->replica;
    if (x && (x->role == REPLICA_RESTS || part_truncates(p)))
        return KERR_NOT_LEADER_OR_FOLLOWER;
    int16_t error = check_epoch(p, current);
    if (!error && x && x->role != REPLICA_LEADS && !any_replica)
        return KERR_NOT_LEADER_OR_FOLLOWER;
    return error;
}

static bool is_suspended(const struct part *p)
{
    return p && p->replica && part_owner(p) && part_owner(p)->suspended;
}

int16_t shard_check_role(const struct shard *s, const struct part *p, int32_t current, bool any_replica)
{
    return is_suspended(p) ? (int16_t)KERR_NOT_LEADER_OR_FOLLOWER : check_role(s, p, current, any_replica);
}

int16_t shard_check_serves(const struct shard *s, const struct part *p, int32_t current, bool any_replica)
{
    if (p && !tier_is_ready(p->log))
        return KERR_NOT_LEADER_OR_FOLLOWER;
    // No other broker can have newer records of a partition that has no other replica.
    if (is_suspended(p) &&
        (p->replica->role != REPLICA_LEADS || p->replica->lead.peers_n || SL_CANARY(SUSPENDED_SOLE_SILENT)))
        return KERR_NOT_LEADER_OR_FOLLOWER;
    return check_role(s, p, current, any_replica);
}

static void shard_on_msg(struct service *svc, uint32_t reactor, const struct spsc_msg *m)
{
    struct shard *s = SL_CONTAINER_OF(svc, struct shard_row, svc)->shards[0];
    struct asker from = asker_of(reactor, m);
    void *req = (void *)(uintptr_t)m->u[0];
    switch (m->op) {
    case SHARD_APPEND:
        append_handle(s, from, req);
        break;
    case SHARD_FETCH:
        fetch_handle(s, from, req);
        break;
    case SHARD_REREAD:
        pins_reread(s, from, req);
        break;
    case SHARD_SETTLE:
        watch_settle(s, from, m);
        break;
    case SHARD_LIST_OFFSETS:
        query_offsets(s, from, req);
        break;
    case SHARD_TIMES:
        query_times(s, from, req);
        break;
    case SHARD_EPOCH_END:
        query_epochs(s, from, req);
        break;
    case SHARD_OPEN:
        manage_open(s, from, req);
        break;
    case SHARD_DELETE:
        manage_delete(s, from, req);
        break;
    case SHARD_CONFIG:
        manage_config(s, from, req);
        break;
    case SHARD_DESCRIBE:
        query_describe(s, from, req);
        break;
    case SHARD_PRODUCERS:
        query_producers(s, from, req);
        break;
    case SHARD_DELETE_RECORDS:
        upkeep_delete_records(s, from, req);
        break;
    case SHARD_MOVE:
        move_request(s, from, req);
        break;
    case SHARD_FIRED_ACK:
        watch_ack(s, reactor, req);
        break;
    default:
        sl_panic("shard %u: unknown message %u", s->cfg.shard, m->op);
    }
}

static bool shard_on_flush(struct service *svc)
{
    struct shard_row *row = SL_CONTAINER_OF(svc, struct shard_row, svc);
    bool did = watch_flush(row->shards[0]);
    for (uint32_t i = 0; i < row->n; i++) {
        struct shard *s = row->shards[i];
        did |= s->env.tier && tier_env_flush(&s->env);
        did |= cleaner_flush(s);
        if (s->journal)
            did |= journal_flush(s->journal);
        if (s->env.ring)
            did |= cache_ring_flush(s->env.ring);
        did |= direct_flush(&s->env); // ranges may have waited for that group
    }
    reactor_nap(row->shards[0]->r, SHARD_APPEND, acks_nap_ns(row->shards[0]));
    return did;
}

// Space for the next start's first journal files and what recovery allocates again.
static uint64_t ballast_bytes(const struct shard *s)
{
    return s->cfg.shards * s->cfg.journal.first_file_bytes + BALLAST_RECOVERY;
}

// As soon as there is space for it.
static void keep_ballast(struct shard *s)
{
    int rc = -ENOSPC;
    for (uint32_t tick = 0; io_is_no_space(rc) && !s->stopping && !s->env.failed; tick++) {
        if (tick % BALLAST_TICKS == 0)
            rc = store_make_ballast(s->store, ballast_bytes(s));
        if (io_is_no_space(rc))
            shard_pause(s, BALLAST_TICK_NS);
    }
    if (rc == -EIO && !s->env.failed)
        background_fail(s, "keeping space back", rc);
    else if (rc && !io_is_no_space(rc) && !s->stopping)
        sl_log(SL_WARN, "shard", "no space could be kept back for a start on a full disk dir=%s error=%s",
               s->cfg.dir, strerror(-rc));
}

static void use_booked(void *ctx)
{
    log_env_flush(shard_env(ctx));
}

static void on_ring_lost(void *ctx, struct ring_stream *stream)
{
    log_on_ring_lost(log_of_stream(stream));
}

static void on_ring_stalled(void *ctx, struct ring_stream *stream)
{
    log_flush(log_of_stream(stream));
}

static void on_ring_changed(void *ctx)
{
    defer_on_cached(shard_env(ctx));
    append_on_room(ctx);
}

static void on_ring_failed(void *ctx, int err)
{
    background_fail(ctx, "writing the cache ring", err);
}

static void ring_open(struct shard *s)
{
    const struct cache_ring_owner owner = {.ctx = s,
                                           .written = acks_on_ring_written,
                                           .lost = on_ring_lost,
                                           .stalled = on_ring_stalled,
                                           .changed = on_ring_changed,
                                           .release = log_on_ring_release,
                                           .failed = on_ring_failed};
    // A write of the ring can hang while the disk works, and the appends of synced topics need that pool meanwhile.
    s->cfg.ring.pinned_bytes = s->cfg.tail_pool_bytes / RING_PINNED_SHARE;
    s->env.ring = cache_ring_create(s->r, &s->cfg.ring, &s->cfg.journal, s->store, &owner);
    reactor_count(s->r, METRIC_CACHE_RING_BYTES, s->cfg.ring.bytes);
}

static void start_fiber(void *arg)
{
    struct shard *s = arg;
    struct journal_owner owner = {.ctx = s,
                                  .durable = acks_on_durable,
                                  .full = background_on_full,
                                  .room = append_on_room,
                                  .failed = background_on_failed,
                                  .sched = &s->env.sched,
                                  .use_booked = use_booked};
    int err = io_lock_register(reactor_io(s->r), store_lock(s->store));
    if (!err) {
        s->journal = journal_open(s->r, &s->cfg.journal, &owner, &err);
        s->env.journal = s->journal;
    }
    if (!err && s->cfg.ring.bytes)
        ring_open(s);
    if (!err)
        upkeep_start_timers(s);
    else
        background_fail(s, "opening the journal", err);
    s->ready(s->ready_arg, err);
    if (!err && s->cfg.shard == 0) // beside serving
        (void)trash_add_left(&s->env, s->cfg.dir);
    if (!err) {
        move_resume(s);
        trash_begin(&s->env);
        s->env.reuse.has_strays = s->cfg.shard == 0;
        upkeep_trash_later(s);
    }
    if (!err && s->cfg.shard == 0)
        keep_ballast(s);
    shard_fiber_ends(s);
}

static struct cache *cache_make(struct shard *s)
{
    const struct shard_config *cfg = &s->cfg;
    struct cache_config c = {.pool = s->env.read_pool,
                             .lender = cfg->read_lender,
                             .growth = cfg->growth,
                             .limit = cfg->cache_bytes,
                             .extent_bytes = cfg->cache_extent ? cfg->cache_extent : CACHE_EXTENT,
                             .in_flight = cfg->cold_reads ? cfg->cold_reads : CACHE_READS};
    s->env.read_ahead = cfg->read_ahead;
    return cache_create(&s->env, &c);
}

static struct shard_row *row_create(struct shard *front)
{
    struct shard_row *row = calloc(1, sizeof(*row));
    if (!row)
        return NULL;
    row->svc = (struct service){.kind = SVC_SHARD,
                                .name = "shard",
                                .on_msg = shard_on_msg,
                                .on_flush = shard_on_flush,
                                .on_stop = background_stop};
    row->shards[row->n++] = front;
    list_init(&row->proposals);
    list_init(&row->moves);
    fiber_mutex_init(&row->manage);
    for (uint32_t i = 0; i < REACTOR_MAX; i++)
        list_init(&row->fired[i].fired);
    return row;
}

// Watches and moves are linked to the partitions of the whole row, so they go before any of those.
static void row_destroy(struct shard_row *row)
{
    for (uint32_t i = 0; i < row->n; i++) // what is released arms no timer
        if (row->shards[i]->env.cache)
            row->shards[i]->env.cache->stopping = true;
    fetch_cursors_free(row->shards[0]);
    watch_destroy_all(row->shards[0]);
    for (uint32_t i = 0; i < row->n; i++) {
        for (struct part *p = row->shards[i]->parts; p; p = p->hh.next) {
            move_forget(p);
            damage_forget(p);
        }
        row->shards[i]->row = NULL;
    }
    slow_destroy(row);
    free(row);
}

struct shard *shard_create(struct reactor *r, struct store *store, const struct shard_config *cfg,
                           void (*ready)(void *arg, int err), void *arg)
{
    struct shard *s = calloc(1, sizeof(*s));
    if (!s || !(s->row = row_create(s))) {
        free(s);
        return NULL;
    }
    s->r = r;
    s->cfg = *cfg;
    SL_ASSERT(cfg->clustered == cfg->journal.clustered);
    s->store = store;
    s->ready = ready;
    s->ready_arg = arg;
    s->big_batch = journal_max_bytes(&cfg->journal);
    s->max_batch = SL_MAX(SL_MIN(s->big_batch, cfg->tail_pool_bytes / 2),
                          SL_MIN(journal_most_bytes(), (uint64_t)cfg->largest_batch));
    catch_up_init(s);
    for (int why = 0; why < HOLDS; why++)
        list_init(&s->holds[why]);
    list_init(&s->trims);
    list_init(&s->resends);
    append_init(s);
    background_init(s);
    acks_init(s);
    upkeep_init(s);
    log_env_init(&s->env, r, store);
    s->env.next_file_id += (uint64_t)cfg->dir_no
                           << 48; // a log that moves here must not get one of its old ids
    s->env.indexes.limit = cfg->index_bytes ? cfg->index_bytes : UINT64_MAX;
    s->env.limits = cfg->limits;
    s->env.reuse.cfg = cfg->reuse;
    reuse_ballast_init(s);
    s->env.files.max = cfg->files_max;
    s->env.producers = cfg->producers;
    s->env.recent_bytes = cfg->recent_bytes;
    s->env.retained_most = cfg->retain_bytes;
    if (cfg->disk)
        s->env.sched.disk = cfg->disk;
    writeback_init(s);
    direct_env_init(&s->env, &cfg->direct);
    s->env.stable_moved = watch_on_stable_moved;
    s->env.direct.ctx = s;
    s->env.direct.settled = acks_on_direct_done;
    s->env.direct.failed = background_direct_failed;
    defer_env_init(&s->env, cfg->dirty_bytes,
                   &(struct defer_owner){.ctx = s, .flushed = acks_on_flushed, .resume = append_on_room});
    pools_create(s);
    if (s->env.read_pool)
        s->env.cache = cache_make(s);
    if (s->env.tail_pool && s->env.cache &&
        !(cfg->tier && tier_env_create(&s->env, cfg->tier, &shard_tier_owner)))
        return s;
    shard_destroy(s);
    return NULL;
}

static void relieve_files(struct reactor *r)
{
    struct shard *front = shard_on(r);
    for (uint32_t i = 0; front && i < front->row->n; i++)
        files_relieve(&front->row->shards[i]->env);
}

int shard_start(struct shard *s)
{
    shortage_set_serving(s->r);
    shortage_set_relief(s->r, relieve_files);
    reactor_count(s->r, METRIC_OPEN_SEGMENTS_MAX, s->env.files.max);
    if (!fiber_spawn(s->r, start_fiber, s, 0))
        return -ENOMEM;
    s->fibers++;
    return 0;
}

struct service *shard_service(struct shard *s)
{
    SL_ASSERT(shard_front(s) == s);
    return &s->row->svc;
}

void shard_join(struct shard *front, struct shard *s)
{
    struct shard_row *row = front->row;
    SL_ASSERT(shard_front(front) == front && s->row->n == 1 && front->r == s->r && row->n < SHARD_DIRS_MAX);
    free(s->row);
    s->row = row;
    row->shards[row->n++] = s;
}

void shard_give_up(struct shard *s, int err)
{
    SL_ASSERT(err < 0 && !s->journal);
    s->env.failed = err;
    store_fail(s->store, err);
}

uint32_t shard_dir_no(const struct shard *s)
{
    return s->cfg.dir_no;
}

struct reactor *shard_reactor(const struct shard *s)
{
    return s->r;
}

struct log_env *shard_env(struct shard *s)
{
    return &s->env;
}

int shard_adopt(struct shard *s, struct log *l)
{
    log_adopt(l, &s->env);
    shard_add_part(s, l);
    return 0;
}

static int drop_torn(void *arg, struct log *l)
{
    return log_drop_torn(l);
}

int shards_begin_life(struct store *store, struct shard *const *shards, uint32_t n,
                      const struct journal_config *jc, char *err, size_t cap)
{
    struct store_shard_begin begin[REACTOR_MAX];
    struct sbuf images[REACTOR_MAX];
    struct store_life life;
    int rc = 0;
    store_new_life(store, &life.life);
    for (uint32_t i = 0; i < n; i++) {
        sbuf_init(&images[i]);
        rc = rc ? rc : background_first_image(shards[i], &life.life, &images[i]);
        begin[i] = (struct store_shard_begin){.checkpoint = (const uint8_t *)images[i].data,
                                              .checkpoint_len = images[i].len};
    }
    if (!rc)
        rc = store_begin_life(store, jc, n, begin, &life, err, cap);
    else
        snprintf(err, cap, "first checkpoint: %s", strerror(-rc));
    for (uint32_t i = 0; i < n; i++) {
        sbuf_free(&images[i]);
        shards[i]->cfg.journal.life = life.life;
        if (!rc && (rc = shard_each_log(shards[i], drop_torn, NULL)))
            snprintf(err, cap, "removing a torn segment: %s", strerror(-rc));
    }
    if (!rc && !SL_CANARY(OLD_CLEANER_FILE_STAYS) && (rc = points_lower_first_dirty(store_dir(store))))
        snprintf(err, cap, "cannot replace " FIRST_DIRTY_FILE ": %s", strerror(-rc));
    uint64_t second_files = n * jc->file_bytes + BALLAST_RECOVERY; // the journals need those more
    if (!rc && n && (rc = store_claim_ballast(store, ballast_bytes(shards[0]), second_files)))
        snprintf(err, cap, "cannot make the ballast in %s: %s", store_dir(store), strerror(-rc));
    return rc;
}

int shard_stop_error(const struct shard *s)
{
    return s->stop_error;
}

int shard_each_log(struct shard *s, int (*fn)(void *arg, struct log *l), void *arg)
{
    struct part *p, *tmp;
    HASH_ITER(hh, s->parts, p, tmp)
    {
        int rc = fn(arg, p->log);
        if (rc)
            return rc;
    }
    return 0;
}

void shard_destroy(struct shard *s)
{
    if (!s)
        return;
    struct part *p, *tmp;
    s->stopping = true; // what is freed arms no timer
    SL_ASSERT(!s->row || shard_front(s) == s);
    if (s->row)
        row_destroy(s->row);
    direct_env_destroy(&s->env.direct);
    cache_destroy(s->env.cache);
    free(s->refused_ids);
    HASH_ITER(hh, s->parts, p, tmp)
    {
        HASH_DEL(s->parts, p);
        part_free(p);
    }
    tier_env_destroy(&s->env);
    cache_ring_destroy(s->env.ring);
    if (s->journal)
        journal_destroy(s->journal);
    decompress_ctx_destroy(&s->ctx);
    append_destroy(s);
    growth_destroy(&s->growth);
    if (s->cfg.tail_lender)
        lender_set_need(s->cfg.tail_lender, &s->env.claim, LENDER_IDLE);
    if (s->env.tail_pool)
        buf_pool_destroy(s->env.tail_pool);
    if (s->env.read_pool)
        buf_pool_destroy(s->env.read_pool);
    producer_file_destroy(s->producer_file);
    cleaner_destroy(s);
    scrub_destroy(s);
    log_env_destroy(&s->env);
    free(s->inflight);
    free(s);
}
