// What stories call, and the store's faults over time; see tiering.h.
#include "tests/sim/tier/tiering_private.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/io/fiber.h"
#include "tests/sim/cluster/cluster.h"

static const uint64_t LOOK_NS = 10 * MS, AFTERMATH_NS = 3 * SEC;
enum { RESPONSE_MS = 3000 };

static void look_again(void *tiering)
{
    struct tiering *t = tiering;
    ledgers_look(t);
    sim_at(t->r->w, LOOK_NS, look_again, t);
}

struct tiering *tiering_create(struct run *r, uint32_t batch_bytes, bool placed)
{
    struct tiering *t = calloc(1, sizeof(*t));
    struct sim_process *p = sim_process_create(r->w, NULL);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(t && g);
    sim_attach(p, g);
    t->r = r;
    t->people = reactor_group_get(g, 0);
    t->placed = placed;
    t->batch_bytes = batch_bytes;
    t->block_bytes = r->k.segment_bytes >> run_below(r, 4);
    t->interval_ms = (placed ? 50u : 15u) << run_below(r, 3);
    t->memory_bytes = run_chance(r, 1, 2) ? 8 * r->k.segment_bytes + 65536 : 4u << 20;
    t->delete_delay_ms = run_chance(r, 1, 2) ? 1 : 100;
    t->page = run_chance(r, 1, 2) ? 1 + run_below(r, 4) : UINT32_MAX;
    t->latency_ns = run_chance(r, 1, 2) ? MS / 5 : 4 * MS;
    t->metadata_offset = -1;
    t->calm = true;
    for (int32_t i = 0; i < TIERING_NODES; i++) {
        t->nodes[i].access = (struct access){.t = t, .node = i + 1, .store = &t->store};
        objects_open(&t->nodes[i].access);
    }
    look_again(t);
    return t;
}

// ---- the store's faults -----------------------------------------------------------------------------------------------------
static void heal(struct tiering *t)
{
    t->faults_percent = 0;
    t->refuses_deletions = false;
    for (int32_t i = 0; i < TIERING_NODES; i++)
        t->nodes[i].access.reach = REACH_WELL;
}

static void change_faults(void *tiering)
{
    static const char *const FAULT[] = {
        [REACH_FAILS] = "fails", [REACH_HANGS] = "hangs", [REACH_OTHER_STORE] = "is another one"};
    struct tiering *t = tiering;
    struct run *r = t->r;
    if (t->calm)
        return;
    heal(t);
    if (run_chance(r, 1, 2))
        t->faults_percent = 1u << run_below(r, 5);
    t->refuses_deletions = t->errs && run_chance(r, 1, 2);
    run_say(r, "the store: %u%% of faults%s", t->faults_percent,
            t->refuses_deletions ? ", no deletions" : "");
    if (run_chance(r, 1, 3)) {
        enum reach reach = REACH_FAILS + run_below(r, t->placed ? 3 : 2);
        bool all = !t->placed || (reach != REACH_OTHER_STORE && run_chance(r, 1, 3));
        for (int32_t i = 0; i < TIERING_NODES; i++)
            if (all || run_chance(r, 1, 3)) {
                run_say(r, "  for node %d it %s", i + 1, FAULT[reach]);
                t->nodes[i].access.reach = reach;
            }
    }
    sim_at(r->w, run_below(r, t->placed ? 1500 : 400) * MS, change_faults, t);
}

void tiering_spawn(struct tiering *t, fiber_fn fn, void *arg)
{
    SL_ASSERT(fiber_spawn(t->people, fn, arg, 0));
    io_doorbell(NULL, reactor_io(t->people));
}

void tiering_start(struct tiering *t, tiering_expendable_fn expendable)
{
    if (!t)
        return;
    t->expendable = expendable;
    t->calm = false;
    t->errs = t->r->seed / 4 % 2 && !t->r->mirror; // a recall needs a ledger of every topic
    if (!(t->r->without & WITHOUT_STORE_FAULTS))
        change_faults(t);
    tiering_spawn(t, audit_work, t);
    tiering_spawn(t, steer_work, t);
}

void tiering_calm(struct tiering *t)
{
    if (!t || t->calm)
        return;
    run_say(t->r, "the store is well");
    heal(t);
    t->calm = true;
    t->calm_at = sim_now_ns(t->r->w);
}

bool tiering_may_fail(const struct tiering *t)
{
    return t && (!t->calm || t->frozen || sim_now_ns(t->r->w) < t->calm_at + AFTERMATH_NS);
}

void tiering_freeze(struct tiering *t, bool frozen)
{
    run_say(t->r, "the store %s", frozen ? "freezes" : "thaws");
    t->frozen = frozen;
    t->probed = false;
    t->calm_at = sim_now_ns(t->r->w);
}

bool tiering_probed(struct tiering *t)
{
    return t->probed;
}

// ---- lives ------------------------------------------------------------------------------------------------------------------
void tiering_configure(struct tiering *t, int32_t node, struct config *cfg)
{
    if (!t || t->nodes[node - 1].plain)
        return;
    machine_set(cfg, "remote.log.storage.system.enable", "true");
    machine_set(cfg, "sluice.tier.url", "file:///replaced");
    machine_set(cfg, "remote.log.manager.task.interval.ms", "%u", t->interval_ms);
    machine_set(cfg, "remote.fetch.max.wait.ms", "100");
    machine_set(cfg, "sluice.tier.memory.bytes", "%u", t->memory_bytes);
    machine_set(cfg, "log.local.retention.bytes", "1");
    machine_set(cfg, "log.retention.ms", "-1");
    machine_set(cfg, "log.retention.check.interval.ms", "300");
    machine_set(cfg, "log.segment.delete.delay.ms", "%u", t->delete_delay_ms);
    if (t->r->seed % 3 == 0)
        machine_set(cfg, "follower.fetch.last.tiered.offset.enable", "true");
}

void tiering_attach(struct tiering *t, int32_t node, const struct config *cfg, struct broker *b,
                    struct metrics *metrics, uint32_t reactors)
{
    if (!t)
        return;
    struct tiering_node *n = &t->nodes[node - 1];
    n->b = b;
    n->booted = false;
    n->clustered = cfg_clustered(cfg);
    n->metrics = metrics;
    n->reactors = reactors;
    n->metadata_dir = strdup(cfg_str(cfg, CFG_METADATA_LOG_DIR));
    n->dirs_n = (uint32_t)cfg_list(cfg, CFG_LOG_DIRS)->count;
    SL_ASSERT(n->dirs_n <= TIERING_DIRS);
    for (uint32_t i = 0; i < n->dirs_n; i++)
        n->dirs[i] = strdup(cfg_list(cfg, CFG_LOG_DIRS)->items[i]);
    if (n->plain)
        return;
    broker_set_bucket(b, n->access.bucket);
    broker_set_tier_block_bytes(b, t->block_bytes);
    broker_set_tier_gap(b, TIERING_GAP);
}

void tiering_detach(struct tiering *t, int32_t node)
{
    if (!t)
        return;
    ledgers_look(t);
    t->nodes[node - 1].b = NULL;
}

bool tiering_has_wrong_epochs(struct tiering *t, const char *topic, int32_t partition)
{
    const struct ledger *l = t ? ledger_find(t, topic, partition) : NULL;
    return l && l->has_wrong_epochs;
}

bool tiering_lost_file(struct tiering *t, const char *topic, int32_t partition)
{
    const struct ledger *l = t ? ledger_find(t, topic, partition) : NULL;
    return l && l->lost_file && !t->finished;
}

bool tiering_may_be_remote(struct tiering *t, const char *topic, int32_t partition, uint32_t crc)
{
    if (t)
        ledgers_look(t);
    const struct ledger *l = t ? ledger_find(t, topic, partition) : NULL;
    for (int64_t offset = 0; l && offset < l->local_start; offset++)
        if (l->unstable || (ledger_at(l, offset)->kind && ledger_at(l, offset)->crc == crc))
            return true;
    return false;
}

// ---- clients ----------------------------------------------------------------------------------------------------------------
void caller_init(struct caller *c, struct tiering *t)
{
    *c = (struct caller){.t = t};
    arena_init(&c->arena, 16 << 20);
}

static void hang_up(struct caller *c)
{
    if (c->node)
        link_end(&c->link);
    c->node = 0;
}

bool caller_ask(struct caller *c, int32_t node, int16_t api, int16_t version, const void *request,
                void *response)
{
    char host[32] = "127.0.0.1";
    struct ask a;
    if (node <= 0)
        return false;
    if (node != c->node || c->link.broken) {
        hang_up(c);
        if (c->t->placed)
            snprintf(host, sizeof(host), "10.0.0.%d", node);
        link_open(&c->link, c->t->people, "tiering", host, CLUSTER_PORT);
        c->node = node;
    }
    arena_reset(&c->arena);
    int rc = ask_into(&c->link, &a, api, version, request, response, &c->arena, RESPONSE_MS);
    ask_free(&a);
    if (rc == -EBADMSG)
        run_fail(c->t->r, "node %d's response to API %d cannot be read", node, api);
    if (rc)
        hang_up(c);
    return !rc;
}

void caller_end(struct caller *c)
{
    hang_up(c);
    arena_free(&c->arena);
}

int32_t tiering_topic_configs(struct tiering *t, struct kp_create_topics_request_creatable_topic_config *out)
{
    if (!t || (!t->calm && run_chance(t->r, 1, 4))) // the operator switches it on later
        return 0;
    *out = (struct kp_create_topics_request_creatable_topic_config){KP_STR_LIT("remote.storage.enable"),
                                                                    KP_STR_LIT("true")};
    return 1;
}

void tiering_records_deleted(struct tiering *t, const char *topic, int32_t partition, int64_t offset)
{
    struct ledger *l = t ? ledger_find(t, topic, partition) : NULL;
    if (l)
        l->permits.asked = SL_MAX(l->permits.asked, offset);
}

int64_t tiering_log_start(struct tiering *t, const char *topic, int32_t partition)
{
    const struct ledger *l = t ? ledger_find(t, topic, partition) : NULL;
    return l ? l->log_start : 0;
}

bool tiering_has_records(struct tiering *t)
{
    for (const struct ledger *l = t->ledgers; l; l = l->next)
        if (!l->deleted && l->high_watermark && t->expendable(l->topic))
            return true;
    return false;
}

// ---- the end ----------------------------------------------------------------------------------------------------------------
void tiering_finish(struct tiering *t)
{
    tiering_calm(t);
    t->finishing = true;
}

bool tiering_finished(struct tiering *t)
{
    return t->finished;
}

const char *tiering_awaited(struct tiering *t)
{
    return t ? t->awaited : "";
}

static void read_epochs(const struct ledger *l, struct sim_host *host, const char *dir,
                        struct epoch_cache *out)
{
    char path[160], text[16384];
    snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", dir);
    int64_t n = sim_disk_read(host, path, 0, text, sizeof(text));
    if (n < 0 || epoch_cache_parse(out, text, (size_t)n))
        LEDGER_FAIL(l, "%s cannot be read after a clean stop", path);
}

void tiering_walk(struct tiering *t, struct sim_host *host, const char *dir, struct tiering_range range,
                  tiering_batch_fn fn, void *arg)
{
    const struct ledger *l = t ? ledger_find(t, range.topic, range.partition) : NULL;
    struct epoch_cache epochs = {0};
    struct batch_info b;
    if (!l || range.from >= range.upto)
        return;
    read_epochs(l, host, dir, &epochs);
    objects_each(o, &t->store, l->prefix)
    {
        if (o->kind != OBJECT_RECORDS || // an offset below the first epoch counts as one of epoch 0
            o->records.epoch != SL_MAX(epoch_cache_for_offset(&epochs, o->records.end - 1), 0))
            continue;
        for (uint32_t at = 0; at < o->records.bytes && !batch_parse(o->data + at, o->records.bytes - at, &b);
             at += b.size)
            if (range.from < range.upto && batch_info_holds(&b, range.from)) {
                fn(arg, o->data + at, b.size);
                range.from = batch_info_last_offset(&b) + 1;
            }
    }
    epoch_cache_destroy(&epochs);
}
