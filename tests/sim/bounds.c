// See bounds.h.
#include "tests/sim/bounds.h"

#include "tests/sim/cluster/cluster.h"

// `least`, doubled up to so many times.
static uint32_t draw(struct sl_rand *g, uint32_t least, uint32_t doublings)
{
    return sl_rand_chance(g, 1, 4) ? least : least << sl_rand_below(g, doublings + 1);
}

struct bounds bounds_draw(const struct run *r, uint32_t reactors)
{
    struct sl_rand g;
    struct bounds b = {.reactors = reactors};
    uint64_t shards = (uint64_t)reactors * SL_MAX(r->dirs, 1U);
    sl_rand_seed(&g, run_salted_seed(r) * 1009 + r->life_no);
    b.ring_slots = draw(&g, 2, 7);
    b.requests = (uint64_t)reactors * draw(&g, 128 << 10, 5);
    b.read_cache = shards * draw(&g, 128 << 10, 6);
    b.recent = shards * draw(&g, 256 << 10, 5);
    b.responses = draw(&g, 1 << 20, 6);
    b.index_cache = draw(&g, 128, 7);
    b.journal_bytes = draw(&g, 128 << 10, 1);
    b.segment_files = draw(&g, 8, 7);
    b.fetch_sessions = draw(&g, 1, 10);
    b.recv_buffers = draw(&g, 2, 5);
    b.recv_bytes = draw(&g, 1024, 3);
    b.socket_bytes = draw(&g, 4096, 4);
    b.auto_placement = sl_rand_chance(&g, 1, 2);
    if (b.auto_placement && sl_rand_chance(&g, 1, 2))
        b.shards = (uint32_t)sl_rand_range(&g, 1, reactors);
    b.scrub_ms = draw(&g, 500, 6);
    return b;
}

struct bounds bounds_of_story(const struct run *r, uint32_t reactors, uint32_t most)
{
    struct sl_rand g;
    if (!r->bounded)
        return (struct bounds){.reactors = reactors};
    sl_rand_seed(&g, run_salted_seed(r) * 1013 + r->life_no);
    return bounds_draw(r, sl_rand_chance(&g, 1, 12) ? (uint32_t)sl_rand_range(&g, reactors, most) : reactors);
}

void bounds_say(const struct bounds *b, struct run *r)
{
    run_say(r,
            "  bounds: ring_slots=%u requests=%lu read_cache=%lu recent=%lu responses=%lu index_cache=%u "
            "journal_bytes=%u segment_files=%u fetch_sessions=%u auto_placement=%d shards=%u scrub_ms=%u",
            b->ring_slots, b->requests, b->read_cache, b->recent, b->responses, b->index_cache,
            b->journal_bytes, b->segment_files, b->fetch_sessions, b->auto_placement, b->shards, b->scrub_ms);
}

void bounds_world(const struct bounds *b, struct sim_config *world)
{
    if (b->recv_buffers)
        world->recv_buffers = b->recv_buffers;
    if (b->recv_bytes)
        world->recv_size = b->recv_bytes;
    if (b->socket_bytes)
        world->sock_buffer = b->socket_bytes;
}

static void set(struct config *cfg, const char *key, uint32_t value)
{
    if (value)
        machine_set(cfg, key, "%u", value);
}

void bounds_configure(const struct bounds *b, struct config *cfg)
{
    if (b->auto_placement)
        machine_set(cfg, "sluice.placement", "auto");
    set(cfg, "sluice.shards", b->shards);
    set(cfg, "sluice.scrub.interval.ms", b->scrub_ms);
    set(cfg, "sluice.index.cache.bytes", b->index_cache);
    set(cfg, "sluice.journal.file.bytes", b->journal_bytes);
    set(cfg, "sluice.open.segments.max", b->segment_files);
    set(cfg, "max.incremental.fetch.session.cache.slots", b->fetch_sessions);
}

void bounds_plan(const struct bounds *b, struct memory_plan *plan)
{
    if (b->requests) {
        plan->requests = b->requests;
        plan->spare_requests = SL_MIN(plan->spare_requests, b->requests / 4);
    }
    if (b->read_cache)
        plan->read_cache = b->read_cache;
    if (b->recent)
        plan->recent = b->recent;
    if (b->responses)
        plan->responses = b->responses;
    plan->pool = SL_MIN(plan->pool, SL_MIN(2 * plan->recent, 4 * plan->read_cache));
    plan->dirty = SL_MIN(plan->dirty, plan->recent / 4);
}
