// See broker_life.h.
#include "tests/sim/broker_life.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/config/memory_plan.h"
#include "engine/meta/meta.h"
#include "tests/sim/bounds.h"
#include "tests/sim/dir_mistakes.h"
#include "tests/sim/life.h"
#include "tests/sim/model.h"
#include "tests/sim/people.h"
#include "tests/sim/sharers.h"
#include "tests/sim/shortages.h"
#include "tests/sim/steer.h"
#include "tests/sim/tier/tiering.h"
#include "tests/sim/index_cache.h"
#include "tests/sim/alarms.h"
#include "tests/sim/reuse.h"

static void set(struct config *c, const char *key, const char *fmt, long long v)
{
    char text[128], err[512];
    snprintf(text, sizeof(text), fmt, v);
    if (config_set(c, key, text, CFG_FROM_FILE, err, sizeof(err)))
        sl_panic("sim: %s", err);
}

// In every other seed the metadata log is cut behind snapshots all the time. Draws from a generator of its own.
static void config_metadata(struct run *r, struct config *c)
{
    struct sl_rand g;
    sl_rand_seed(&g, run_salted_seed(r) * 53 + r->life_no); // another one for each run
    if (!CHOICE("metadata-trimmed", r->seed % 2 == 0))
        return;
    set(c, "internal.metadata.log.segment.bytes", "%lld", 4096 << sl_rand_below(&g, 3));
    set(c, "metadata.log.segment.ms", "%lld", sl_rand_chance(&g, 1, 2) ? 100 : 604800000);
    set(c, "metadata.log.max.record.bytes.between.snapshots", "%lld", 1 << sl_rand_below(&g, 13));
    set(c, "metadata.log.max.snapshot.interval.ms", "%lld", sl_rand_chance(&g, 1, 2) ? 200 : 0);
    set(c, "metadata.max.retention.bytes", "%lld",
        sl_rand_chance(&g, 1, 3) ? -1 : 1 << sl_rand_below(&g, 16));
    set(c, "metadata.max.retention.ms", "%lld", sl_rand_chance(&g, 1, 2) ? -1 : 300);
    set(c, "internal.metadata.delete.delay.millis", "%lld", sl_rand_below(&g, 100));
}

// Nothing changes any more once it is calm.
static void config_keyed(struct run *r, struct config *c)
{
    set(c, "log.cleaner.enable", r->calm && !r->compacts_in_calm ? "false" : "true", 0);
    set(c, "log.cleaner.backoff.ms", "%lld", r->k.cleaner_ms);
    set(c, "log.cleaner.dedupe.buffer.size", "%lld", r->k.map_bytes);
    set(c, "log.segment.delete.delay.ms", "%lld", r->k.retention_ms / 2);
    if (!r->calm && r->k.retention_ms)
        set(c, "log.retention.check.interval.ms", "%lld", r->k.retention_ms);
}

static void set_dirs(struct config *c, const struct run *r)
{
    char list[100] = "";
    for (uint32_t i = 0; i < r->dirs; i++)
        if (!(r->unlisted >> i & 1))
            snprintf(list + strlen(list), sizeof(list) - strlen(list), "%s%s", *list ? "," : "", run_dirs[i]);
    if (r->unopenable)
        snprintf(list + strlen(list), sizeof(list) - strlen(list), "," DIR_UNOPENABLE);
    set(c, "log.dirs", list, 0);
    if (r->meta_apart)
        set(c, "metadata.log.dir", "/meta", 0);
}

static struct config *config_make(struct run *r, const struct bounds *bounds)
{
    const struct knobs *k = &r->k;
    struct config *c = config_new();
    char err[512];
    set(c, "node.id", "1", 0);
    set_dirs(c, r);
    set(c, "listeners", "PLAINTEXT://127.0.0.1:%lld", BROKER_PORT);
    set(c, "auto.create.topics.enable", "false", 0);
    set(c, "message.max.bytes", "%lld", SL_MAX(k->max_batch, 4096u));
    // The clock may go back ten minutes before each run, while a producer keeps a batch to resend. Kafka's default allows an hour.
    set(c, "log.message.timestamp.after.max.ms", "%lld", 3600000 + 600000ll * k->lives);
    set(c, "sluice.pool.bytes", "%lld", 16 << 20);
    set(c, "sluice.journal.file.bytes", "%lld", 256 << 10);
    set(c, "sluice.unreadable.is.torn", "true", 0); // power cuts leave sectors that cannot be read
    set(c, "sluice.journal.files", "%lld", k->journal_files);
    set(c, "sluice.journal.slots", "%lld", k->slots);
    set(c, "sluice.commit.max.bytes", "%lld", 65536);
    set(c, "sluice.coalesce.us", "%lld",
        r->seed % 3 ? 1000 : 100000); // the longer, the lower the rate that counts as busy
    set(c, "sluice.writeback.dirty.bytes", "%lld", SL_MAX(k->dirty_bytes, 65536u));
    if (k->caching && k->direct) // else no deferred run of these small segments would be worth a direct write
        set(c, "sluice.direct.min.bytes", "%lld", 4096);
    set(c, "sluice.cache.ring.bytes", "%lld", (long long)life_ring(r).bytes * bounds->reactors * r->dirs);
    set(c, "sluice.writeback.age.ms", "%lld", k->writeback_ms);
    set(c, "sluice.zero.copy.min.bytes", "%lld", run_chance(r, 1, 2) ? 0 : 1000);
    set(c, "sluice.placement", run_chance(r, 1, 2) ? "fused" : "split", 0);
    set(c, "log.index.interval.bytes", "%lld", index_knobs_of(r->seed, 4096).interval_bytes);
    config_metadata(r, c);
    if (k->keyed)
        config_keyed(r, c);
    if (r->groups) {
        set(c, "group.min.session.timeout.ms", "100", 0);
        set(c, "group.initial.rebalance.delay.ms", "%lld", (long long)run_below(r, 200));
        set(c, "offsets.topic.num.partitions", "3", 0);
        set(c, "group.consumer.heartbeat.interval.ms", "50", 0);
        set(c, "group.consumer.min.heartbeat.interval.ms", "50", 0);
        set(c, "group.consumer.min.session.timeout.ms", "100", 0);
        set(c, "group.consumer.session.timeout.ms", "300", 0);
        set(c, "group.consumer.assignment.interval.ms", "%lld", run_chance(r, 1, 2) ? 0 : 60);
    }
    if (r->shares)
        sharers_configure(r, c, 1);
    if (r->txns) {
        set(c, "transaction.state.log.num.partitions", "2", 0);
        set(c, "offsets.topic.num.partitions", "2", 0);
    }
    bounds_configure(bounds, c);
    reuse_configure(r, c);
    tiering_configure(r->tiering, 1, c);
    if (config_finish(c, err, sizeof(err)))
        sl_panic("sim: %s", err);
    struct memory_plan plan = memory_plan_of(c);
    plan.recovery = life_recovery_bytes(r);
    bounds_plan(bounds, &plan);
    memory_plan_adopt(c, &plan);
    return c;
}

struct blife *blife_start(struct run *r)
{
    struct blife *l = calloc(1, sizeof(*l));
    SL_ASSERT(l);
    l->r = r;
    l->no = ++r->life_no;
    struct bounds bounds = bounds_of_story(r, CHOICE("reactors", 1 + run_below(r, 4)), SL_ARRAY_LEN(l->ios));
    l->n = bounds.reactors;
    l->cfg = config_make(r, &bounds);
    l->p = sim_process_create(r->w, r->host);
    for (uint32_t k = 0; k < l->n; k++)
        l->ios[k] = sim_io_create(l->p);
    l->metrics = metrics_create(l->n);
    l->b = broker_create_with_rings(l->cfg, l->n, l->ios, l->metrics, bounds.ring_slots);
    SL_ASSERT(l->b && l->metrics);
    run_say(r, "life %u: %u reactors, %s", l->no, l->n, cfg_str(l->cfg, CFG_SLUICE_PLACEMENT));
    bounds_say(&bounds, r);
    r->blife = l;
    sim_trace(r->w, "life", l->no, l->n, 0);
    r->sum->lives++;
    sim_attach(l->p, broker_group(l->b));
    tiering_attach(r->tiering, 1, l->cfg, l->b, l->metrics, l->n);
    SL_ASSERT(broker_boot(l->b) == 0);
    return l;
}

int blife_error(struct blife *l, const char **text)
{
    return broker_error(l->b, text);
}

bool blife_serving(struct blife *l)
{
    if (!broker_serving(l->b))
        return false;
    if (!l->boot_said)
        l->extended = sim_world_stats(l->r->w)->extending_writes;
    l->boot_said = true;
    return true;
}

const struct meta_image *blife_image(void *run)
{
    const struct blife *l = ((struct run *)run)->blife;
    bool serves = l && broker_serving(l->b) && !reactor_group_stopping(broker_group(l->b));
    return serves ? meta_image_get(reactor_group_get(broker_group(l->b), 0)) : NULL;
}

bool blife_up(void *blife)
{
    struct blife *l = blife;
    return blife_serving(l) || blife_error(l, NULL);
}

static void check_extending(struct blife *l)
{
    uint64_t n = sim_world_stats(l->r->w)->extending_writes - l->extended;
    if (l->boot_said && n)
        run_fail(l->r, "%llu direct writes extended their file", (unsigned long long)n);
}

bool blife_has_offline_dir(struct blife *l)
{
    for (uint32_t k = 0; k < l->n; k++)
        if (metric_get(metrics_at(l->metrics, k), METRIC_OFFLINE_DIRS))
            return true;
    return false;
}

static void check_online(struct blife *l)
{
    const char *text = "";
    if (!shortages_on(l->r) || !l->boot_said || l->stops)
        return;
    int rc = blife_error(l, &text);
    if (rc || blife_has_offline_dir(l))
        run_fail(l->r, "a shortage has taken a directory offline, or ended the broker: %d %s", rc, text);
}

static void check_alarms(struct blife *l)
{
    struct run *r = l->r;
    if (r->several &&
        (r->sum->drives_broken || r->k.faults)) // a start misses the logs of a directory that fails
        alarms_allow(r->host, ALARM_WHOLE_DISK, ALARM_MISSING);
    alarms_check(r, r->host, l->metrics, l->n);
    reuse_count(r, l->metrics, l->n);
    if (l->stops && (r->sum->drives_broken || blife_has_offline_dir(l)))
        alarms_on_broken_stop(r->host);
}

static void ended(struct blife *l, bool power_cut)
{
    check_alarms(l);
    if (l->stops)
        alarms_on_broken_stop(l->r->host);
    check_online(l);
    check_extending(l);
    l->r->sum->boots_broken += !l->boot_said;
    l->over = true;
    l->r->blife = NULL;
    tiering_detach(l->r->tiering, 1);
    sim_detach(l->p);
    model_crashed(l->r->model, power_cut, l->boot_said);
}

void blife_kill(struct blife *l)
{
    run_say(l->r, "  killed%s", l->boot_said ? "" : " while it started");
    l->r->sum->kills++;
    sim_process_kill(l->p);
    ended(l, false);
}

void blife_power_cut(struct blife *l)
{
    run_say(l->r, "  power cut%s", l->boot_said ? "" : " while it started");
    l->r->sum->power_cuts++;
    sim_power_cut(l->r->host);
    ended(l, true);
}

void blife_stop(struct blife *l)
{
    run_say(l->r, "  stops");
    check_online(l);
    l->stops = true;
    l->r->blife = NULL;
    reactor_group_stop(broker_group(l->b));
}

bool blife_stopped(void *blife)
{
    return reactor_group_stopped(broker_group(((struct blife *)blife)->b));
}

void blife_finish(struct blife *l)
{
    tiering_detach(l->r->tiering, 1);
    SL_ASSERT(broker_finish(l->b) == 0);
}

bool blife_finished(void *blife)
{
    return *broker_finished(((struct blife *)blife)->b);
}

void blife_free(struct blife *l)
{
    check_alarms(l);
    check_extending(l);
    sim_detach(l->p);
    broker_destroy(l->b);
    for (uint32_t k = 0; k < l->n; k++)
        io_destroy(l->ios[k]);
    sim_process_free(l->p);
    metrics_destroy(l->metrics);
    config_free(l->cfg);
    free(l);
}
