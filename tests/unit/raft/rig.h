// One controller in a simulated world, for a test that runs in a fiber and plays the other nodes.
#ifndef SLUICE_TESTS_UNIT_RAFT_RIG_H
#define SLUICE_TESTS_UNIT_RAFT_RIG_H

#include "engine/base/time_units.h"
#include "engine/io/sim/sim.h"
#include "engine/raft/raft_private.h"

#define RIG_DIR "/d/__cluster_metadata-0"

struct rig {
    struct sim_host *host;
    struct reactor *r;
    struct config *cfg;
    struct raft *q;
    struct service net;
    struct fiber *fiber;
    struct arena arena;
    void (*body)(struct rig *g);
    uint64_t reserve_bytes;
    bool answered;
    char err[2048];
};

static inline int rig_open(struct rig *g)
{
    struct raft_options o = {
        .cfg = g->cfg, .dir = "/d", .cluster_id = "c", .node_id = 1, .directory_id = sl_uuid_make(1, 1)};
    o.reserve_bytes = g->reserve_bytes;
    if (g->q)
        (void)rlog_close(&g->q->log);
    raft_destroy(g->q);
    g->q = NULL;
    return raft_open(&o, &g->q, g->err, sizeof(g->err));
}

static inline void rig_start(struct rig *g)
{
    SL_ASSERT(!rig_open(g));
    raft_start(g->q, g->r);
    fiber_sleep(200 * MS);
}

static inline void rig_on_reply(struct service *s, uint32_t from, const struct spsc_msg *m)
{
    struct rig *g = SL_CONTAINER_OF(s, struct rig, net);
    g->answered = true;
    fiber_wake(g->fiber);
}

// The response, in the rig's arena, or NULL.
static inline void *rig_call(struct rig *g, int16_t api, int16_t version, const uint8_t *body, size_t n)
{
    const struct kp_message *k = kp_message_find(KP_KIND_RESPONSE, api);
    struct raft_call c = {.api = api, .version = version, .body = body, .n = n};
    g->answered = false;
    reactor_request(g->r, 0, RAFT_CALL, SVC_NET)->u[0] = (uint64_t)(uintptr_t)&c;
    fiber_park_until(&g->answered);
    void *m = c.rc ? NULL : arena_alloc(&g->arena, k->struct_size);
    if (m)
        SL_ASSERT(k->decode(m, (const uint8_t *)arena_strndup(&g->arena, c.answer.data, c.answer.len),
                            c.answer.len, version, &g->arena) == (int64_t)c.answer.len);
    sbuf_free(&c.answer);
    return m;
}

// NULL too if the version cannot carry the request.
static inline void *rig_ask(struct rig *g, int16_t api, int16_t version, const void *request)
{
    uint8_t body[1024];
    struct kp_writer w = {.buf = body, .cap = sizeof(body)};
    if (kp_message_find(KP_KIND_REQUEST, api)->encode(request, version, &w))
        return NULL;
    void *m = rig_call(g, api, version, body, w.len);
    SL_ASSERT(m);
    return m;
}

static inline void rig_fiber(void *arg)
{
    struct rig *g = arg;
    SL_ASSERT(!fio_mkdir("/d", 0700));
    g->body(g);
    reactor_group_stop(reactor_get_group(g->r));
}

static inline bool rig_stopped(void *group)
{
    return reactor_group_stopped(group);
}

// `voters`: the setting. This node is 1@h:1.
static inline void rig_run(const char *voters, void (*body)(struct rig *g))
{
    const char *const settings[] = {"process.roles=controller",
                                    "controller.listener.names=C",
                                    "listeners=C://h:1",
                                    "advertised.listeners=C://h:1",
                                    "internal.metadata.log.segment.bytes=8192",
                                    voters};
    struct sim_config c;
    sim_config_default(&c, 1);
    c.recv_buffers = 1;
    sl_log_set_level(SL_ERROR);
    struct sim_world *w = sim_world_create(&c);
    struct rig g = {.host = sim_host_create(w),
                    .cfg = config_new(),
                    .body = body,
                    .net = {.kind = SVC_NET, .on_msg = rig_on_reply}};
    for (size_t i = 0; i < SL_ARRAY_LEN(settings); i++)
        SL_ASSERT(!config_set_pair(g.cfg, settings[i], CFG_FROM_FILE, g.err, sizeof(g.err)));
    SL_ASSERT(!config_finish(g.cfg, g.err, sizeof(g.err)));
    struct sim_process *p = sim_process_create(w, g.host);
    struct io *io = sim_io_create(p);
    struct reactor_group *group = reactor_group_create(1, &io, 16, NULL);
    g.r = reactor_group_get(group, 0);
    arena_init(&g.arena, 0);
    reactor_add_service(g.r, &g.net);
    g.fiber = fiber_spawn(g.r, rig_fiber, &g, 512 << 10);
    sim_attach(p, group);
    SL_ASSERT(sim_run(w, 3600000 * MS, rig_stopped, group));
    sim_detach(p);
    raft_destroy(g.q);
    reactor_group_destroy(group);
    sim_world_destroy(w);
    arena_free(&g.arena);
    config_free(g.cfg);
}

#endif
