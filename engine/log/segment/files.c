#include "engine/log/segment/files.h"

#include "engine/log/segment/segment.h"

// A fiber costs two mappings, of which a process has 65,530 (vm.max_map_count).
enum { LANE_MAX = 256, WORKERS_PART = 8, WORKERS_MIN = 2 };
enum { FETCHES_MAX = 16 }; // twice as many as the read cache has reads in flight
static const uint64_t AGAIN_NS = 100ull * 1000 * 1000;

static void on_again(struct timer *t);

void files_init(struct files *f, uint32_t max, bool (*in_use)(const struct segment *s))
{
    *f = (struct files){.max = max, .in_use = in_use};
    list_init(&f->open);
    for (int lane = 0; lane < FILES_LANES; lane++)
        list_init(&f->waiting[lane]);
    timer_init(&f->again, on_again);
}

// ---- the limit ----------------------------------------------------------------------------------------------------------
// Each file is looked at once at most. Without a journal, logs are being recovered: see files_close_siblings.
static void close_down_to(struct log_env *env, uint32_t target)
{
    struct files *f = &env->files;
    for (uint32_t left = f->n; left && f->n && f->n + f->spares + f->opening > target; left--) {
        if (!env->journal || env->failed)
            return;
        struct segment *s = list_entry(list_first(&f->open), struct segment, files_node);
        struct log_home *l = s->log;
        files_used(s);
        if (f->in_use(s) || !gate_enter(&l->gate))
            continue;
        s->evicted = true;
        (void)segment_close(s); // what is not synced yet will be, through another descriptor
        gate_leave(&l->gate);
    }
}

void files_trim(struct log_env *env)
{
    if (env->files.max)
        close_down_to(env, env->files.max);
}

void files_relieve(struct log_env *env)
{
    const struct files *f = &env->files;
    if (f->n)
        close_down_to(env, f->n - SL_MAX(f->n / 8, 1u) + f->spares + f->opening);
}

void files_open_begin(struct log_env *env)
{
    env->files.opening++;
    files_trim(env);
}

void files_open_end(struct log_env *env)
{
    env->files.opening--;
}

static struct segment *open_sibling(const struct segment *s)
{
    list_foreach(n, &s->log->env->files.open)
    {
        struct segment *other = list_entry(n, struct segment, files_node);
        if (other->log == s->log && !other->users)
            return other;
    }
    return NULL;
}

void files_close_siblings(struct segment *s)
{
    const struct log_env *env = s->log->env;
    if (env->journal || !env->files.max || env->files.n < env->files.max)
        return;
    for (struct segment *other; (other = open_sibling(s));) {
        other->evicted = true;
        (void)segment_close(other);
    }
}

bool files_allow_spare(const struct files *f)
{
    return !f->max || (f->spares < SL_MAX(f->max / 4, 1u) && f->n + f->spares + f->opening < f->max);
}

uint32_t files_workers(const struct files *f, uint32_t wanted)
{
    return f->max ? SL_MIN(wanted, SL_MAX(f->max / WORKERS_PART, (uint32_t)WORKERS_MIN)) : wanted;
}

void files_opened(struct segment *s)
{
    struct log_env *env = s->log->env;
    SL_ASSERT(!list_linked(&s->files_node));
    list_push_back(&env->files.open, &s->files_node);
    env->files.n++;
    s->evicted = false;
    reactor_count(env->r, METRIC_OPEN_SEGMENTS, 1);
}

void files_closed(struct segment *s)
{
    if (!list_linked(&s->files_node))
        return;
    list_remove(&s->files_node);
    s->log->env->files.n--;
    reactor_count(s->log->env->r, METRIC_OPEN_SEGMENTS, (uint64_t)-1);
}

void files_used(struct segment *s)
{
    if (!list_linked(&s->files_node))
        return;
    list_remove(&s->files_node);
    list_push_back(&s->log->env->files.open, &s->files_node);
}

// ---- lanes --------------------------------------------------------------------------------------------------------------
static void start_jobs(struct log_env *env, enum files_lane lane);

static void job_fiber(void *arg)
{
    struct files_job *job = arg;
    struct log_env *env = job->env;
    enum files_lane lane = job->lane;
    if (files_over_limit(&env->files)) // first: once the job is done, a stop does not wait for this fiber
        files_trim(env);
    job->run(job);
    env->files.running[lane]--;
    start_jobs(env, lane);
}

static void start_jobs(struct log_env *env, enum files_lane lane)
{
    struct files *f = &env->files;
    uint32_t most =
        files_over_limit(f) ? 1 : files_workers(f, lane == FILES_FETCHES ? FETCHES_MAX : LANE_MAX);
    struct list_node *n;
    while (f->running[lane] < most && (n = list_first(&f->waiting[lane]))) {
        if (!fiber_spawn(env->r, job_fiber, list_entry(n, struct files_job, node), 0)) {
            timer_set(env->r, &f->again, reactor_now(env->r) + AGAIN_NS);
            return;
        }
        list_remove(n);
        f->running[lane]++;
    }
}

static void on_again(struct timer *t)
{
    for (int lane = 0; lane < FILES_LANES; lane++)
        start_jobs(SL_CONTAINER_OF(t, struct log_env, files.again), (enum files_lane)lane);
}

void files_submit(struct log_env *env, enum files_lane lane, struct files_job *job,
                  void (*run)(struct files_job *job))
{
    *job = (struct files_job){.env = env, .lane = lane, .since = reactor_now(env->r), .run = run};
    list_push_back(&env->files.waiting[lane], &job->node);
    start_jobs(env, lane);
    if (list_linked(&job->node))
        reactor_count(env->r, METRIC_SEGMENT_OPEN_WAITS, 1);
}

void files_put_first(struct files_job *job)
{
    if (!list_linked(&job->node))
        return;
    list_remove(&job->node);
    list_push_front(&job->env->files.waiting[job->lane], &job->node);
}
