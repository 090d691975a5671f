// See movers.h. That records survive is for the model to say: it does not know where a partition is.
#include "tests/sim/movers.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/kerr.h"
#include "engine/base/path_sizes.h"
#include "engine/log/move.h"
#include "proto/gen/all.h"
#include "proto/gen/keys.h"
#include "tests/sim/dial.h"
#include "tests/sim/model.h"
#include "tests/sim/people.h"
#include "tests/sim/story.h"

enum { ASK_MS = 30000, REPLICAS_MAX = 256 };

struct replica_at {
    struct kp_str topic;
    int32_t partition;
    uint32_t dir;
    bool future;
};

struct movers {
    struct run *r;
    struct io *io;
    struct reactor *re;
    struct link *link;
    struct arena arena;
    struct replica_at at[REPLICAS_MAX];
    uint32_t n;
    uint32_t drained;
    uint64_t look_at; // movers_run_to_step
    bool draining, gone, paused;
};

static bool ask(struct movers *m, int16_t api, const void *req, void *resp)
{
    struct ask a;
    struct link *l = dial(m->r, m->re, BROKER_PORT, &m->link);
    return l && ask_into(l, &a, api, 2, req, resp, &m->arena, ASK_MS) == 0;
}

static void check_listing(const struct movers *m)
{
    for (const struct replica_at *x = m->at; x < m->at + m->n; x++)
        for (const struct replica_at *y = m->at; y < x; y++)
            if (kp_str_eq(x->topic, y->topic) && x->partition == y->partition &&
                (x->future == y->future || x->dir == y->dir))
                run_fail(m->r, "%.*s-%d is listed in %s and in %s", x->topic.n, x->topic.p, x->partition,
                         run_dirs[x->dir], run_dirs[y->dir]);
}

static uint32_t dir_named(struct kp_str path)
{
    uint32_t dir = 0;
    while (dir + 1 < RUN_DIRS && !kp_str_eq(path, kp_str_of(run_dirs[dir])))
        dir++;
    return dir;
}

static bool describe(struct movers *m)
{
    const struct kp_describe_log_dirs_request req = {.topics_n = -1};
    struct kp_describe_log_dirs_response out;
    arena_reset(&m->arena);
    m->n = 0;
    if (!ask(m, KEY_DESCRIBE_LOG_DIRS, &req, &out))
        return false;
    for (int32_t d = 0; d < out.results_n; d++)
        for (int32_t t = 0; t < out.results[d].topics_n; t++) {
            const struct kp_describe_log_dirs_response_describe_log_dirs_topic *x = &out.results[d].topics[t];
            for (int32_t i = 0; i < x->partitions_n && m->n < REPLICAS_MAX; i++)
                m->at[m->n++] =
                    (struct replica_at){x->name, x->partitions[i].partition_index,
                                        dir_named(out.results[d].log_dir), x->partitions[i].is_future_key};
        }
    check_listing(m);
    return true;
}

static void move(struct movers *m, struct replica_at *x, uint32_t to)
{
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {x->topic, &x->partition, 1};
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir dir = {kp_str_of(run_dirs[to]), &topic, 1};
    const struct kp_alter_replica_log_dirs_request req = {&dir, 1};
    struct kp_alter_replica_log_dirs_response out;
    bool unlisted = m->r->unlisted >> to & 1;
    if (!ask(m, KEY_ALTER_REPLICA_LOG_DIRS, &req, &out))
        return;
    int16_t error = out.results[0].partitions[0].error_code;
    run_say(m->r, "  move %.*s-%d to %s: %s", x->topic.n, x->topic.p, x->partition, run_dirs[to],
            kerr_name(error));
    unlisted |= m->r->unlisted >> to & 1;
    if (error && !(unlisted && error == KERR_LOG_DIR_NOT_FOUND) && error != KERR_KAFKA_STORAGE_ERROR &&
        error != KERR_UNKNOWN_TOPIC_OR_PARTITION && error != KERR_REPLICA_NOT_AVAILABLE)
        run_fail(m->r, "a move is refused with %s", kerr_name(error));
    m->r->sum->moves += !error && to != x->dir;
}

// True: nothing is left to do.
static bool drain(struct movers *m)
{
    bool done = true;
    for (struct replica_at *x = m->at; x < m->at + m->n; x++) {
        done &= !x->future && x->dir != m->drained;
        if (x->dir == m->drained && !x->future)
            move(m, x, (m->drained + 1) % m->r->dirs);
    }
    return done;
}

static void mover_fiber(void *arg)
{
    struct movers *m = arg;
    uint64_t pause = run_skewed(m->r, 2 * MS, 100 * MS);
    while (!m->gone) {
        fiber_sleep(m->draining ? 50 * MS : run_skewed(m->r, MS / 10, pause));
        bool draining = m->draining;
        if (m->paused || !describe(m))
            continue;
        if (draining)
            m->gone = drain(m);
        else if (m->n)
            move(m, &m->at[run_below(m->r, m->n)], run_below(m->r, m->r->dirs));
    }
    dial_end(&m->link);
}

struct movers *movers_start(struct run *r)
{
    struct movers *m = must_calloc(1, sizeof(*m));
    struct sim_process *proc = sim_process_create(r->w, NULL);
    m->r = r;
    m->io = sim_io_create(proc);
    struct reactor_group *group = must_have(reactor_group_create(1, &m->io, 4, NULL));
    m->re = reactor_group_get(group, 0);
    arena_init(&m->arena, 1 << 24);
    sim_attach(proc, group);
    (void)must_have(fiber_spawn(m->re, mover_fiber, m, 0));
    return m;
}

// ---- the disk -----------------------------------------------------------------------------------------------------------------
struct search {
    const char *part_of_path;
    char found[200];
};

static void note_match(void *arg, const char *path, uint64_t size)
{
    struct search *s = arg;
    (void)size;
    if (strstr(path, s->part_of_path))
        snprintf(s->found, sizeof(s->found), "%s", path);
}

static bool any_file(const struct run *r, struct search *s)
{
    for (uint32_t i = 0; i < r->dirs; i++)
        sim_disk_walk(r->host, run_dirs[i], note_match, s);
    return s->found[0] != 0;
}

// That file is copied when the log is frozen.
static bool is_frozen(const struct run *r, const struct mtopic *t, int32_t partition)
{
    char future[SL_PATH_BYTES], path[SL_PATH_BYTES + 32];
    for (uint32_t i = 0; i < r->dirs; i++) {
        log_future_path(run_dirs[i], t->name, &t->id, partition, future);
        snprintf(path, sizeof(path), "%s/partition.metadata", future);
        if (sim_disk_size(r->host, path) >= 0)
            return true;
    }
    return false;
}

static bool is_switching(void *arg)
{
    struct movers *m = arg;
    if (sim_now_ns(m->r->w) < m->look_at)
        return false;
    m->look_at = sim_now_ns(m->r->w) + MS / 2;
    for (const struct mtopic *t = m->r->model->topics; t; t = t->next)
        for (uint32_t k = 0; t->state == TOPIC_SERVING && k < t->parts_n; k++)
            if (is_frozen(m->r, t, (int32_t)k))
                return true;
    return false;
}

void movers_run_to_step(struct movers *m)
{
    if (sim_run(m->r->w, 100 * MS, is_switching, m))
        sim_run(m->r->w, 1 + run_below(m->r, (uint32_t)run_skewed(m->r, MS, 60 * MS)), NULL, NULL);
}

void movers_pause(struct movers *m, bool paused)
{
    m->paused = paused;
}

void movers_drain(struct movers *m)
{
    m->drained = run_below(m->r, m->r->dirs);
    m->draining = true;
}

bool movers_gone(void *movers)
{
    return ((struct movers *)movers)->gone;
}

static void check_copies(const struct movers *m, const struct mtopic *t, uint32_t partition)
{
    char path[128];
    uint32_t copies = 0;
    for (uint32_t i = 0; i < m->r->dirs; i++) {
        snprintf(path, sizeof(path), "%s/%s-%u", run_dirs[i], t->name, partition);
        copies += sim_disk_size(m->r->host, path) != -ENOENT;
    }
    if (copies != 1)
        run_fail(m->r, "%s-%u has %u directories", t->name, partition, copies);
}

void movers_check_files(struct movers *m)
{
    struct search future = {.part_of_path = "-future/"};
    if (any_file(m->r, &future))
        run_fail(m->r, "a move has left %s", future.found);
    for (const struct mtopic *t = m->r->model->topics; t; t = t->next)
        for (uint32_t k = 0; t->state == TOPIC_SERVING && k < t->parts_n; k++)
            check_copies(m, t, k);
}
