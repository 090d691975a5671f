// See drawn.h.
#include "tests/sim/progress/drawn.h"

#include "engine/base/canary.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

static const struct crowd_role *const IDLING_CONSUMERS[] = {&crowd_paused_consumer, &crowd_slow_consumer,
                                                            &crowd_vanishing_consumer};

// From `least` to `most`; each power of two is about equally likely.
static uint32_t draw(struct sl_rand *g, uint32_t least, uint32_t most)
{
    if (most <= least)
        return least;
    uint32_t low = least << sl_rand_below(g, 32 - (uint32_t)__builtin_clz(most / least));
    return (uint32_t)sl_rand_range(g, low, SL_MIN(2 * low - 1, most));
}

// ---- idlers beside a story --------------------------------------------------------------------------------------------------
void drawn_idlers_start(struct run *r, const struct crowd_target *target)
{
    struct sl_rand g;
    if (r->without & WITHOUT_CROWDS)
        return;
    sl_rand_seed(&g, run_salted_seed(r) * 103 + 17);
    r->idlers = crowd_create(r, target);
    for (size_t i = 0; i < SL_ARRAY_LEN(IDLING_CONSUMERS); i++) {
        uint32_t pause_ms =
            IDLING_CONSUMERS[i] == &crowd_slow_consumer ? draw(&g, 5, 300) : draw(&g, 30, 4000);
        crowd_add(r->idlers, (struct crowd_clients){IDLING_CONSUMERS[i], .rounds = 20, .pause_ms = pause_ms});
    }
    if (SL_CANARY_SMALL_STATE) // otherwise few stories have enough partitions for tracking
        crowd_add(r->idlers, (struct crowd_clients){&crowd_wide_consumer, .rounds = 30});
}

void drawn_idlers_stop(struct run *r)
{
    if (r->idlers)
        crowd_dismiss(r->idlers);
}

// ---- a crowd of its own -----------------------------------------------------------------------------------------------------
struct shape {
    struct sl_rand g;
    uint32_t partitions, batches, bytes; // of the backlog; batches for each partition
    uint32_t volume;                     // bytes of the backlog, and of what producers add
    uint32_t clients;                    // of one role, at most
};

// Most crowds are small, because their cost is that of every seed. A large one exceeds a pool's smallest size, which is one slab.
static struct shape draw_shape(const struct run *r, bool cluster)
{
    struct shape s;
    sl_rand_seed(&s.g, run_salted_seed(r) * 107 + 19);
    bool large = sl_rand_chance(&s.g, 1, cluster ? 8 : 4);
    s.volume = large ? draw(&s.g, 3 << 20, 6 << 20) : draw(&s.g, 64 << 10, 512 << 10);
    s.clients = large ? 128 : 16;
    s.partitions = draw(&s.g, 1, large ? 96 : 12);
    s.batches = draw(&s.g, 1, 16);
    s.bytes = SL_MIN(s.volume / s.partitions / s.batches, 900000U);
    return s;
}

static void add_idlers(struct crowd *c, struct shape *s)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(IDLING_CONSUMERS); i++) {
        struct crowd_clients idlers = {IDLING_CONSUMERS[i], "backlog", .count = draw(&s->g, 1, i ? 2 : 8)};
        idlers.offset_step = s->batches / idlers.count;
        idlers.pause_ms = i || sl_rand_chance(&s->g, 1, 4) ? draw(&s->g, 1, 1000) : 0;
        crowd_add(c, idlers);
    }
    if (sl_rand_chance(&s->g, 1, 4))
        crowd_add(c, (struct crowd_clients){&crowd_paused_producer, "backlog", .bytes = s->bytes});
    crowd_add(c, (struct crowd_clients){&crowd_vanishing_producer, "backlog", .in_flight = draw(&s->g, 1, 16),
                                        .pause_ms = 1, .codec = BATCH_CODEC_LZ4});
    crowd_pass(c, draw(&s->g, 1, 500) * MS);
}

static void add_workers(struct crowd *c, struct shape *s)
{
    struct crowd_clients producers = {&crowd_producer, "backlog", .count = draw(&s->g, 2, s->clients)};
    producers.in_flight = draw(&s->g, 1, SL_MIN(64U, 4 * s->clients / producers.count));
    producers.width = draw(&s->g, 1, 4);
    producers.bytes = SL_MIN(s->volume / producers.count / producers.in_flight / producers.width, 900000U);
    producers.codec = producers.count % 2 ? BATCH_CODEC_LZ4 : BATCH_CODEC_NONE;
    crowd_add(c, producers);
    crowd_add(c, (struct crowd_clients){&crowd_committer, "backlog", .count = draw(&s->g, 1, s->clients)});
    crowd_add(c, (struct crowd_clients){&crowd_transactor, "backlog", .count = draw(&s->g, 1, s->clients / 4),
                                        .codec = producers.codec});
    crowd_add(c, (struct crowd_clients){&crowd_consumer, "backlog", .bytes = draw(&s->g, 16 << 10, 1 << 20)});
}

static void play(struct progress *p, bool cluster)
{
    struct shape s = draw_shape(p->r, cluster);
    uint32_t reactors = draw(&s.g, 1, sl_rand_chance(&s.g, 1, 8) ? 16 : 3);
    struct progress_setup setup = {.cluster = cluster, .bounds = bounds_draw(p->r, reactors)};
    if (sl_rand_chance(&s.g, 1, 4)) {
        setup.settings[0][0] = "sluice.placement";
        setup.settings[0][1] = "split";
    }
    // Megabytes in pieces of a few hundred bytes would only cost time.
    setup.bounds.socket_bytes = SL_MAX(setup.bounds.socket_bytes, s.volume / 64);
    setup.bounds.recv_bytes = SL_MAX(setup.bounds.recv_bytes, s.volume / 512);
    struct crowd *c = progress_begin(p, setup);
    run_say(p->r, "backlog: %u partitions x %u batches x %u bytes", s.partitions, s.batches, s.bytes);
    crowd_create_topic(c, "backlog", s.partitions, sl_rand_chance(&s.g, 1, 2));

    bool follower_is_away = cluster && sl_rand_chance(&s.g, 1, 2);
    if (follower_is_away)
        progress_stop(p, 3);
    crowd_fill(c, "backlog", s.batches, s.bytes);
    if (!cluster && sl_rand_chance(&s.g, 2, 3)) {
        progress_stop(p, 1);
        progress_start(p, 1);
    }
    add_idlers(c, &s);
    add_workers(c, &s);
    if (follower_is_away)
        progress_start(p, 3);
}

void script_drawn_broker(struct progress *p)
{
    play(p, false);
}

void script_drawn_cluster(struct progress *p)
{
    play(p, true);
}

void drawn_epilogue(const struct run *story)
{
    bool variant = story->groups || story->txns || story->shares || story->several || story->tiered ||
                   story->mirror || story->registry || story->with || story->origin;
    if (!story->idlers || variant)
        return;
    struct totals sum = {0};
    struct run r = {.seed = story->seed,
                    .salt = story->salt,
                    .verbose = story->verbose,
                    .trace = story->trace,
                    .sum = &sum};
    progress_script_play(progress_script_named(story->cluster ? "drawn-cluster" : "drawn-broker"), &r);
    story->sum->hash ^= sum.hash;
}
