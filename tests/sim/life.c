// Booting, stopping and killing a storage-only broker. See life.h.
#include "tests/sim/life.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/cache_budget.h"
#include "engine/base/hash.h"
#include "engine/io/shortage.h"
#include "engine/shard/start.h"
#include "tests/sim/formats.h"
#include "tests/sim/keyed.h"
#include "tests/sim/reuse.h"
#include "tests/sim/shortages.h"
#include "tests/sim/steer.h"
#include "tests/sim/summaries.h"
#include "tests/sim/traffic.h"
#include "tests/sim/index_cache.h"
#include "tests/sim/alarms.h"

enum { RING_SLOTS = 16 };

void life_log_config(const struct run *r, const struct mtopic *t, struct log_config *c)
{
    *c = (struct log_config){
        .segment_bytes = r->k.segment_bytes,
        .segment_ms = INT64_MAX,
        .index_interval_bytes = index_knobs_of(r->seed, 512).interval_bytes,
        .segment_index_bytes = 4096,
        .max_message_bytes = r->k.max_batch,
        .timestamp_before_max_ms = INT64_MAX,
        .timestamp_after_max_ms = INT64_MAX,
        .producer_expiration_ms = INT64_MAX / 2,
        .min_insync_replicas = 1,
        .validate_records = true,
        .write_caching = t->caching,
        .flush_ns = model_flush_ms(t) * UINT64_C(1000000),
        .flush_may_wait = !t->flush_ms,
        .flush_messages = r->seed % 3 ? INT64_MAX : 20,
        .deletes = r->k.front,
        .retention_ms = -1,
        .retention_bytes = r->k.retention_bytes ? (int64_t)r->k.retention_bytes : -1,
        .file_delete_delay_ms = r->k.retention_ms / 2,
    };
    if (t->keyed && !r->follower)
        keyed_log_config(t, c);
    else if (t->keyed) {
        c->compacted = true;
        c->segment_ms = 100; // no key comes twice: only small segments give the cleaner something to swap
        c->max_compaction_lag_ms = INT64_MAX;
    }
}

static struct journal_config journal_settings(const struct run *r)
{
    const struct knobs *k = &r->k;
    return (struct journal_config){
        .clustered = r->follower,
        .file_bytes = k->journal_bytes,
        .first_file_bytes = k->journal_first,
        .files = k->journal_files,
        .bytes_most = CHOICE("journal-bytes-most", r->seed % 3 ? 0 : 1u << 20),
        .slots = r->seed % 11 ? k->slots : 0,
        .interval_us = r->seed % 2 ? JOURNAL_INTERVAL_US : 0,
        .max_group = k->max_group,
        .late_us = k->late_us,
        .large_group = k->large_group,
        .erase_ms = CHOICE("journal-erase-ms", r->seed % 5 < 2 ? 0 : 20u << r->seed % 4),
    };
}

uint32_t life_reactor_of(const struct life *l, const struct mpart *p)
{
    return l->first_shard + shard_of(&p->topic->id, p->n, l->shards_n);
}

static int fail(struct life *l, int rc, const char *what)
{
    char text[640];
    snprintf(text, sizeof(text), "%.600s", l->err);
    snprintf(l->err, sizeof(l->err), "%s: %s%s%s", what, strerror(-rc), text[0] ? ": " : "", text);
    return rc;
}

static void shard_ready(void *arg, int err)
{
    struct life *l = arg;
    if (err && !l->over) {
        l->rc = fail(l, err, "a shard could not open its journal");
        l->broken = true;
    }
    if (++l->ready < l->shards_n || l->broken)
        return;
    l->serving = true;
    l->extended = sim_world_stats(l->r->w)->extending_writes;
}

static int64_t scrub_interval_ms(void *life, struct reactor *reactor)
{
    const struct run *r = ((const struct life *)life)->r;
    return r->calm ? 0 : CHOICE("scrub-ms", (int64_t)((r->seed + r->life_no) % 3) * 300);
}

// The smallest take a few small batches, and no large one.
struct cache_ring_config life_ring(const struct run *r)
{
    static const uint32_t kib[] = {0, 20, 24, 48, 48, 128, 512, 4096}, ms[] = {0, 0, 2, 20, 200};
    uint64_t x = sl_hash_pair(run_salted_seed(r), r->life_no);
    return (struct cache_ring_config){
        .bytes = (uint64_t)CHOICE("ring-kb", kib[x % SL_ARRAY_LEN(kib)]) << 10,
        .file_ms = CHOICE("ring-file-ms", ms[x / SL_ARRAY_LEN(kib) % SL_ARRAY_LEN(ms)])};
}

static int make_shards(struct life *l)
{
    static struct cache_budget no_headroom = {.is_short = true};
    const struct knobs *k = &l->r->k;
    cleaner_budget_init(&l->cleaner_budget, l->shards_n);
    l->r->retains = !l->r->calm && k->retention_ms > 0;
    for (uint32_t i = 0; i < l->shards_n; i++) {
        struct shard_config c = {.shard = i,
                                 .shards = l->shards_n,
                                 .tail_pool_bytes = k->tail_pool,
                                 .read_pool_bytes = k->read_pool,
                                 .ring = life_ring(l->r),
                                 .dirty_bytes = k->dirty_bytes,
                                 .writeback_age_ms = k->writeback_ms,
                                 .writeback_gap_ms = l->r->seed % 4 < 2 ? 20 : 0,
                                 .cache_budget = l->r->seed % 7 == 3 ? &no_headroom : NULL,
                                 .recent_bytes = l->r->seed % 5 < 3 ? 32 << 10 : 0,
                                 .retain_bytes = l->r->seed % 5 * (48 << 10),
                                 .retention_check_ms = l->r->retains ? k->retention_ms : 0,
                                 .cleaner_backoff_ms =
                                     l->r->calm && !l->r->compacts_in_calm ? 0 : k->cleaner_ms,
                                 .scrub_interval_ms = scrub_interval_ms,
                                 .compactor = {k->map_bytes, 0.9, 1e9, .budget = &l->cleaner_budget},
                                 .index_bytes = index_knobs_of(l->r->seed, 0).cache_bytes,
                                 .max_watches = 64,
                                 .fetch_window = k->fetch_window,
                                 .cache_bytes = k->cache_bytes,
                                 .cache_extent = k->cache_extent,
                                 .read_ahead = k->read_ahead,
                                 .cold_reads = k->cold_reads,
                                 .bulk_logs = k->bulk,
                                 .files_max = k->files_max,
                                 .journal = journal_settings(l->r),
                                 .clustered = l->r->follower,
                                 .reuse = reuse_draw(l->r),
                                 .direct = {.min = k->direct, .flying = 1 + i % 3, .random = true}};
        snprintf(c.dir, sizeof(c.dir), "%s", LIFE_DIR);
        snprintf(c.journal.dir, sizeof(c.journal.dir), "%s/sluice.journal.d", LIFE_DIR);
        c.journal.shard = i;
        l->shards[i] =
            shard_create(reactor_group_get(l->g, l->first_shard + i), l->store, &c, shard_ready, l);
        if (!l->shards[i])
            return fail(l, -ENOMEM, "shard_create");
        shard_env(l->shards[i])->trash_step = k->trash_step;
        if (k->late_names)
            shard_env(l->shards[i])->names.most = 0;
        if (k->late_seals)
            shard_env(l->shards[i])->seals.most = 0;
    }
    return 0;
}

// Half of all starts have too little for the journal. It takes no random number, so that the stories stay what they are.
uint64_t life_recovery_bytes(const struct run *r)
{
    uint64_t k = (r->seed / 2 + r->life_no) % 10;
    return CHOICE("recovery-bytes", k % 2 ? 0 : UINT64_C(8192) << k / 2);
}

static int open_store(struct life *l)
{
    const struct start_options how = {.unreadable_is_torn = l->torn,
                                      .memory = life_recovery_bytes(l->r),
                                      .first = l->r->model->topics ? &l->r->model->topics->id : NULL};
    int rc = start_open(LIFE_DIR, &how, &l->store, l->err, sizeof(l->err));
    if (!l->store)
        return fail(l, rc, "store_open");
    l->kind = store_kind(l->store);
    run_say(l->r, "  directory found %s",
            l->kind == STORE_EMPTY   ? "empty"
            : l->kind == STORE_CLEAN ? "clean"
            : l->kind == STORE_OURS  ? "dirty"
                                     : "as upstream leaves it");
    if (rc)
        return fail(l, rc, "store_read_journals");
    rc = store_mark_dirty(l->store);
    if (rc)
        return fail(l, rc, "store_mark_dirty");
    struct store_identity id = {.node_id = 1, .cluster_id = "AAAAAAAAAAAAAAAAAAAAAA"};
    memset(id.directory_id.b, 7, sizeof(id.directory_id.b));
    rc = l->kind == STORE_EMPTY ? store_write_identity(l->store, &id) : 0;
    return rc ? fail(l, rc, "store_write_identity") : 0;
}

static int recover_part(struct life *l, struct start *st, struct mtopic *t, int32_t n)
{
    struct log_config c;
    struct start_log x = {.shard = l->shards[shard_of(&t->id, n, l->shards_n)],
                          .topic = t->name,
                          .topic_id = &t->id,
                          .partition = n,
                          .config = &c};
    life_log_config(l->r, t, &c);
    int rc = start_recover(st, &x, NULL, l->err, sizeof(l->err));
    if (rc == -ENOENT && t->parts[n].claimed_end && l->kind != STORE_EMPTY)
        snprintf(l->err, sizeof(l->err), "%s-%d has acknowledged records and no directory", t->name, n);
    else if (rc == -ENOENT)
        rc = start_create(st, &x, l->r->follower ? -1 : t->leader_epoch);
    return rc < 0 ? fail(l, rc, "log_recover") : 0;
}

static int recover_waiting(struct life *l, struct start *st)
{
    void *tag;
    int rc = start_stream(st, l->err, sizeof(l->err));
    if (rc)
        return fail(l, rc, "store_read_journals");
    while (st->waiting_n && !rc)
        rc = start_resume(st, &tag, NULL, l->err, sizeof(l->err));
    return rc ? fail(l, rc, "log_recover") : 0;
}

// The entries' share, and the one with which that is exceeded: its bytes, and a larger array for its log.
static void check_recovery_memory(struct life *l)
{
    uint64_t share = store_memory(l->store)->entries, held = store_memory_peak(l->store);
    if (share && held > 2 * share + l->r->k.max_batch + (uint64_t)2 * IO_BLOCK)
        run_fail(l->r, "recovery held %llu bytes of the journal, with a limit of %llu",
                 (unsigned long long)held, (unsigned long long)share);
}

static int recover_topics(struct life *l)
{
    struct start st;
    int rc = 0;
    start_begin(&st, l->store, 1, l->r->k.bulk);
    for (struct mtopic *t = l->r->model->topics; t; t = t->next)
        for (uint32_t n = 0; t->state != TOPIC_DELETED && n < t->parts_n && !rc; n++)
            rc = recover_part(l, &st, t, (int32_t)n);
    rc = rc ? rc : recover_waiting(l, &st);
    check_recovery_memory(l);
    int ended = start_end(&st, rc != 0);
    return ended ? fail(l, ended, "bulk_end") : rc;
}

static int check_summary(void *run, struct log *log)
{
    struct run *r = run;
    summaries_check_recovered(r, r->host, LIFE_DIR, log);
    return 0;
}

static int begin_life(struct life *l)
{
    for (uint32_t i = 0; i < l->shards_n; i++)
        (void)shard_each_log(l->shards[i], check_summary, l->r);
    struct journal_config jc = journal_settings(l->r);
    int rc = shards_begin_life(l->store, l->shards, l->shards_n, &jc, l->err, sizeof(l->err));
    return rc ? fail(l, rc, "store_begin_life") : 0;
}

// What a controller does at a start: every partition gets a higher leader epoch before its first append.
static int raise_epochs(struct life *l)
{
    for (struct mtopic *t = l->r->model->topics; t; t = t->next)
        if (t->state != TOPIC_DELETED)
            t->leader_epoch++;
    return 0;
}

static int boot(struct life *l)
{
    int rc = open_store(l);
    if (!rc)
        rc = make_shards(l);
    if (!rc)
        rc = recover_topics(l);
    if (!rc)
        rc = begin_life(l);
    if (!rc)
        rc = raise_epochs(l);
    for (uint32_t i = 0; i < l->shards_n && !rc; i++) {
        reactor_add_service(reactor_group_get(l->g, l->first_shard + i), shard_service(l->shards[i]));
        rc = shard_start(l->shards[i]);
    }
    return rc;
}

static void boot_fiber(void *arg)
{
    struct life *l = arg;
    struct reactor *first = reactor_group_get(l->g, 0);
    shortage_set_starting(first);
    int rc = boot(l);
    if (shortage_given_up(first))
        rc = shortage_given_up(first);
    if (rc && !l->over) {
        l->rc = rc;
        l->broken = true;
    }
}

struct life *life_start(struct run *r)
{
    struct life *l = calloc(1, sizeof(*l));
    SL_ASSERT(l);
    l->r = r;
    l->no = ++r->life_no;
    l->torn = r->calm || r->unread || CHOICE("unreadable-is-torn", r->seed % 2);
    l->drivers = 1 + run_below(r, 2);
    l->shards_n = CHOICE("shards", 1 + run_below(r, LIFE_SHARDS));
    l->first_shard = run_chance(r, 1, 2) ? l->drivers : 0;
    l->reactors = SL_MAX(l->drivers, l->first_shard + l->shards_n);
    l->p = sim_process_create(r->w, r->host);
    for (uint32_t i = 0; i < l->reactors; i++)
        l->ios[i] = sim_io_create(l->p);
    l->g = reactor_group_create(l->reactors, l->ios, RING_SLOTS, metrics_create(l->reactors));
    SL_ASSERT(l->g);
    l->t = traffic_create(l);
    run_say(r, "life %u: %u drivers, %u shards", l->no, l->drivers, l->shards_n);
    sim_trace(r->w, "life", l->no, l->drivers, l->shards_n);
    r->sum->lives++;
    sim_attach(l->p, l->g);
    SL_ASSERT(fiber_spawn(reactor_group_get(l->g, 0), boot_fiber, l, 256 << 10));
    return l;
}

// Once it serves, no write makes a file longer: space is allocated before bytes are accepted (S8).
static void check_extending(struct life *l)
{
    uint64_t n = sim_world_stats(l->r->w)->extending_writes - l->extended;
    if (l->serving && n)
        run_fail(l->r, "%llu direct writes extended their file", (unsigned long long)n);
}

static void check_online(struct life *l)
{
    if (!l->serving || reactor_group_stopping(l->g) || !store_failed(l->store))
        return;
    if (shortages_on(l->r) || store_failed(l->store) == -ENOSPC)
        run_fail(l->r, "a shortage has taken the directory offline: %s", strerror(-store_failed(l->store)));
}

static void count_spare(void *arg, const char *path, uint64_t size)
{
    struct run *r = arg;
    (void)size;
    r->sum->spares += strstr(path, ".spare.") != NULL;
}

static struct metrics *metrics_of(const struct life *l)
{
    return reactor_metrics(reactor_group_get(l->g, 0));
}

static void life_ended(struct life *l, bool power_cut)
{
    alarms_check(l->r, l->r->host, metrics_of(l), l->reactors);
    if (reactor_group_stopping(l->g))
        alarms_on_broken_stop(l->r->host);
    check_online(l);
    check_extending(l);
    sim_disk_walk(l->r->host, LIFE_DIR, count_spare, l->r);
    reuse_count(l->r, metrics_of(l), l->reactors);
    reuse_check_files(l->r, LIFE_DIR);
    if (!l->serving)
        l->r->sum->boots_broken++;
    else if (l->r->seed % 3 == 2)
        formats_check(l->r);
    l->over = true;
    sim_detach(l->p);
    traffic_life_over(l->t);
    model_crashed(l->r->model, power_cut, l->serving);
}

void life_kill(struct life *l)
{
    run_say(l->r, "  killed%s", l->serving ? "" : " while it started");
    l->r->sum->kills++;
    sim_process_kill(l->p);
    life_ended(l, false);
}

void life_power_cut(struct life *l)
{
    run_say(l->r, "  power cut%s", l->serving ? "" : " while it started");
    l->r->sum->power_cuts++;
    sim_power_cut(l->r->host);
    life_ended(l, true);
}

// ---- clean stop ------------------------------------------------------------------------------------------------------
void life_stop(struct life *l)
{
    run_say(l->r, "  stops");
    check_online(l);
    reactor_group_stop(l->g);
}

bool life_stopped(void *life)
{
    return reactor_group_stopped(((struct life *)life)->g);
}

static void finish_fiber(void *arg)
{
    struct life *l = arg;
    int rc = shards_end_life(l->store, l->shards, l->shards_n, NULL, 1);
    if (rc && !l->over)
        l->rc = fail(l, rc, "clean stop");
    l->finished = true;
}

void life_finish(struct life *l)
{
    SL_ASSERT(fiber_spawn(reactor_group_get(l->g, 0), finish_fiber, l, 256 << 10));
}

bool life_finished(void *life)
{
    return ((struct life *)life)->finished;
}

bool life_booted(void *life)
{
    struct life *l = life;
    return l->serving || l->broken;
}

void life_free(struct life *l)
{
    struct metrics *metrics = metrics_of(l);
    alarms_check(l->r, l->r->host, metrics, l->reactors);
    reuse_count(l->r, metrics, l->reactors);
    sim_detach(l->p);
    traffic_free(l->t);
    check_extending(l);
    for (uint32_t i = 0; i < l->shards_n; i++)
        shard_destroy(l->shards[i]); // asserts that no buffer is out
    store_close(l->store);
    reactor_group_destroy(l->g);
    metrics_destroy(metrics);
    for (uint32_t i = 0; i < l->reactors; i++)
        io_destroy(l->ios[i]);
    sim_process_free(l->p);
    free(l);
}
