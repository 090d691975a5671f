// See rounds.h.
#include "engine/shard/background/rounds.h"

enum {
    WORKERS = 16,    // their syncs share commits of the file system
    STEPS_MAX = 256, // of a round; also how soon the work notices commits that begin
    DOUBLINGS_MAX = 8,
};
static const uint64_t DOUBLE_NS = 1000ULL * 1000 * 1000;

struct round {
    void (*step)(void *arg);
    void *arg;
    uint32_t left;
    struct fiber_wait workers;
};

bool rounds_meet_commits(const struct log_env *env)
{
    return !env->failed && !env->stopping && disk_has_commits(env->sched.disk, reactor_now(env->r));
}

static void worker(void *arg)
{
    struct round *x = arg;
    while (x->left) {
        x->left--;
        x->step(x->arg);
    }
    fiber_wait_done(&x->workers);
}

static void run_steps(const struct log_env *env, struct round x)
{
    uint32_t workers = files_workers(&env->files, SL_MIN((uint32_t)WORKERS, x.left));
    fiber_wait_add(&x.workers, workers);
    for (uint32_t i = 0; i < workers; i++)
        if (!fiber_spawn(env->r, worker, &x, 0))
            sl_panic("out of memory for a fiber");
    fiber_wait(&x.workers);
}

// The steps are counted afterwards, as one request each, and the round's duration sets the pause at the floor. Transfers that stayed open
// meanwhile would deadlock: a deletion waits for a compaction or a move, which may remove a file in the same class.
void rounds_run(const struct rounds *r, struct log_env *env, uint32_t left, void (*step)(void *arg))
{
    struct round x = {.step = step, .arg = r->arg, .left = SL_MIN(left, (uint32_t)STEPS_MAX)};
    SL_ASSERT(left > 0 && r->first > 0 && r->first <= STEPS_MAX);
    if (!rounds_meet_commits(env)) {
        run_steps(env, x);
        return;
    }
    struct io_transfer turn = iosched_wait(&env->sched, r->cls, 0);
    iosched_end(&env->sched, &turn);
    uint64_t doublings = SL_MIN((reactor_now(env->r) - r->began) / DOUBLE_NS, (uint64_t)DOUBLINGS_MAX);
    x.left = SL_MIN(x.left, r->first << doublings);
    run_steps(env, x);
    for (uint32_t i = 0; i < x.left; i++) {
        struct io_transfer t = iosched_begin(&env->sched, r->cls, 0);
        t.began = turn.began;
        iosched_end(&env->sched, &t);
    }
}
