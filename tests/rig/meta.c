// See meta.h.
#include "tests/rig/meta.h"

#include "tools/broker/broker.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#endif

static void rig_set(struct rig *r, const char *key, const char *value)
{
    char err[256];
    if (config_set(r->cfg, key, value, CFG_FROM_FILE, err, sizeof(err)))
        fail_msg("%s", err);
}

void rig_config(struct rig *r)
{
    char err[256];
    r->cfg = config_new();
    rig_set(r, "node.id", "1");
    rig_set(r, "listeners", "PLAINTEXT://127.0.0.1:9092");
    rig_set(r, "log.dirs", "/data");
    rig_set(r, "sluice.journal.file.bytes", "262144");
    rig_set(r, "sluice.placement", "fused");
    rig_set(r, "sluice.commit.max.bytes", "65536");
    rig_set(r, "message.max.bytes", "100000"); // or the journal files would grow at every start
    for (const char *const *s = r->settings; s && *s; s += 2)
        rig_set(r, s[0], s[1]);
    if (config_finish(r->cfg, err, sizeof(err)))
        fail_msg("%s", err);
}

// ---- the client -------------------------------------------------------------------------------------------
static void rig_on_msg(struct service *s, uint32_t from, const struct spsc_msg *m)
{
    struct rig *r = SL_CONTAINER_OF(s, struct rig, client);
    r->answered = true;
    fiber_wake(r->asking);
}

static uint32_t rig_controller(const struct rig *r)
{
    return r->pl.shard_reactor[shard_of(&meta_topic_uuid, 0, r->pl.shards)];
}

void rig_ask_at(struct rig *r, uint32_t to, uint16_t op, void *req)
{
    struct reactor *r0 = reactor_group_get(r->g, 0);
    r->answered = false;
    r->asking = fiber_current();
    reactor_request(r0, to, op, r->client.kind)->u[0] = (uint64_t)(uintptr_t)req;
    fiber_park_until(&r->answered);
    while (sim_process_dead(r->p)) // answers of the dead are not heard
        fiber_park();
}

void rig_ask(struct rig *r, uint16_t op, void *req)
{
    rig_ask_at(r, rig_controller(r), op, req);
}

// ---- boot -------------------------------------------------------------------------------------------------
bool rig_is(void *flag)
{
    return *(bool *)flag;
}

void rig_spawn(struct rig *r)
{
    r->p = sim_process_create(r->w, r->h);
    for (uint32_t i = 0; i < RIG_REACTORS; i++)
        r->ios[i] = sim_io_create(r->p);
    r->metrics = metrics_create(RIG_REACTORS);
    r->broker = broker_create(r->cfg, RIG_REACTORS, r->ios, r->metrics);
    broker_set_bucket(r->broker, r->bucket);
    r->g = broker_group(r->broker);
    placement_make(&r->pl, RIG_REACTORS, RIG_REACTORS, RIG_REACTORS);
    // A kind of service that a lone broker does not have.
    r->client = (struct service){.kind = SVC_REPL, .name = "client", .on_msg = rig_on_msg};
    reactor_add_service(reactor_group_get(r->g, 0), &r->client);
    sim_attach(r->p, r->g);
    assert_int_equal(broker_boot(r->broker), 0);
}

int rig_error(struct rig *r)
{
    const char *text;
    r->rc = broker_error(r->broker, &text);
    snprintf(r->err, sizeof(r->err), "%s", text);
    return r->rc;
}

static bool rig_started(void *arg)
{
    return broker_serving(arg) || broker_error(arg, NULL);
}

int rig_start(struct rig *r)
{
    rig_spawn(r);
    if (!sim_run(r->w, 60 * RIG_SEC, rig_started, r->broker))
        fail_msg("the boot does not end");
    r->meta = broker_meta(r->broker);
    return rig_error(r);
}

// ---- the end of a life ------------------------------------------------------------------------------------
void rig_free_life(struct rig *r)
{
    sim_detach(r->p);
    for (uint32_t i = 0; i < RIG_REACTORS; i++)
        fiber_abandon_all(reactor_group_get(r->g, i));
    broker_destroy(r->broker);
    metrics_destroy(r->metrics);
    for (uint32_t i = 0; i < RIG_REACTORS; i++)
        io_destroy(r->ios[i]);
    sim_process_free(r->p);
    r->meta = NULL;
    r->broker = NULL;
}

void rig_ignore_leaks(bool ignore)
{
#ifdef __SANITIZE_ADDRESS__
    if (ignore)
        __lsan_disable();
    else
        __lsan_enable();
#endif
}

void rig_kill(struct rig *r, bool power)
{
    if (power)
        sim_power_cut(r->h);
    else
        sim_process_kill(r->p);
    sim_run(r->w, RIG_SEC, NULL, NULL); // what was in flight comes home
    rig_free_life(r);
}

bool rig_stopped(void *arg)
{
    return reactor_group_stopped(((struct rig *)arg)->g);
}

void rig_stop(struct rig *r)
{
    reactor_group_stop(r->g);
    if (!sim_run(r->w, 60 * RIG_SEC, rig_stopped, r))
        fail_msg("the stop does not end");
    assert_int_equal(broker_finish(r->broker), 0);
    if (!sim_run(r->w, 60 * RIG_SEC, rig_is, (void *)broker_finished(r->broker)))
        fail_msg("the finish does not end");
    assert_int_equal(rig_error(r), 0);
    rig_free_life(r);
}

static void rig_script_fiber(void *arg)
{
    struct rig *r = arg;
    r->script(r, r->arg);
    r->script_done = true;
}

void rig_launch(struct rig *r, void (*script)(struct rig *r, void *arg), void *arg)
{
    r->script = script;
    r->arg = arg;
    r->script_done = false;
    assert_non_null(fiber_spawn(reactor_group_get(r->g, 0), rig_script_fiber, r, 0));
}

void rig_do(struct rig *r, void (*script)(struct rig *r, void *arg), void *arg)
{
    rig_launch(r, script, arg);
    if (!sim_run(r->w, 60 * RIG_SEC, rig_is, &r->script_done))
        fail_msg("the client gets no answer");
}

void rig_new_with(struct rig *r, uint64_t seed, const char *const *settings)
{
    struct sim_config sc;
    memset(r, 0, sizeof(*r));
    r->settings = settings;
    sim_config_default(&sc, seed);
    sc.unstable_buffers = true;
    r->w = sim_world_create(&sc);
    r->h = sim_host_create(r->w);
    rig_config(r);
}

void rig_new(struct rig *r, uint64_t seed)
{
    rig_new_with(r, seed, NULL);
}

void rig_end(struct rig *r)
{
    sim_world_destroy(r->w);
    config_free(r->cfg);
}

// ---- requests ---------------------------------------------------------------------------------------------
int16_t rig_create(struct rig *r, const char *name, int32_t partitions, struct meta_create_topic *out)
{
    struct meta_create_topic t = {
        .name = name, .name_len = (int32_t)strlen(name), .partitions = partitions, .replication_factor = 1};
    struct meta_create c = {.topics = &t, .n = 1};
    rig_ask(r, META_CREATE_TOPICS, &c);
    if (out)
        *out = t;
    return t.error;
}

int16_t rig_delete(struct rig *r, const char *name)
{
    struct meta_delete_topic t = {.name = name, .name_len = (int32_t)strlen(name)};
    struct meta_delete d = {.topics = &t, .n = 1};
    rig_ask(r, META_DELETE_TOPICS, &d);
    return t.error;
}

int16_t rig_describe(struct rig *r, const struct sl_uuid *id, int32_t p, struct log_ends *ends)
{
    struct shard_describe_part part = {.topic_id = *id, .partition = p};
    struct shard_describe d = {.parts = &part, .n = 1};
    rig_ask_at(r, r->pl.shard_reactor[shard_of(id, p, r->pl.shards)], SHARD_DESCRIBE, &d);
    *ends = part.ends;
    return part.error;
}

const struct meta_topic *rig_find(struct rig *r, uint32_t reactor, const char *name)
{
    const struct meta_image *img = meta_image_get(reactor_group_get(r->g, reactor));
    assert_non_null(img);
    return meta_find_topic(img, name, strlen(name));
}
