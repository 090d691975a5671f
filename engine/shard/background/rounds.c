// Runs the file operations of creating or deleting many partitions in *rounds*, so that they do not delay the journal's commits
// (rounds.h). A *step* is one call of the caller's function, and up to WORKERS fibers share the steps of a round.
//
// On a disk without commits a round takes up to STEPS_MAX steps at once. Otherwise it first waits for its turn in the I/O scheduler,
// and takes only rounds.first steps, doubled for each second that the work has lasted. Steps handle their own errors.
#include "engine/shard/background/rounds.h"

enum {
    WORKERS = 16,    // their concurrent syncs share commits of the file system's own journal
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

// The I/O scheduler learns of the steps only afterwards, as one request each, and the round's duration sets its pause when it grants
// only the minimum rate. Keeping transfers open during the steps would deadlock: a deletion waits for a compaction or a move, which may
// have to remove a file in the same I/O class.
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
