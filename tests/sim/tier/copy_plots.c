// Plots in which a standalone broker's backup is started while the store has the original's later objects (T23), or while the
// original runs (T24); see scene.h.
#include "tests/sim/tier/scene.h"

#include "engine/base/crc32c.h"
#include "engine/base/file_names.h"
#include "engine/base/log.h"
#include "tests/sim/alarms.h"

enum { BACKUP_END = 7 };

static uint32_t count_objects(struct stage *s)
{
    uint32_t n = 0;
    while (scene_object(s, OBJECT_RECORDS, n))
        n++;
    return n;
}

// Leaves node 1 down, with the backup's disk. Returns how many objects the store had at the backup.
static uint32_t make_copy(struct stage *s)
{
    s->c.standalone = true;
    scene_begin(s, "1");
    scene_fill(s, BACKUP_END);
    scene_await_trim(s, "1", BACKUP_END - 1);
    stage_stop(s, 1);
    uint32_t objects = count_objects(s);
    struct sim_host *backup = stage_snapshot(s, 1);
    stage_up(s, "1");
    scene_fill(s, 12);
    scene_await_trim(s, "1", BACKUP_END + 6);
    stage_stop(s, 1);
    stage_restore(s, 1, backup);
    s->r->tiering->metadata_offset = -1;
    return objects;
}

static void expect_no_deletion(struct stage *s, uint32_t objects)
{
    for (int run = 0; run < 3; run++) {
        scene_rounds(s);
        if (count_objects(s) != objects)
            run_fail(s->r, "a copy deletes the original's objects");
        STAGE_AWAIT(s, stage_metric(s, 1, METRIC_TIER_HALTED), "the other history raises no alert");
        run_chance(s->r, 1, 2) ? stage_stop(s, 1) : stage_power_cut(s, 1);
        stage_up(s, "1");
    }
}

// The manual's remedy.
static void expect_cure(struct stage *s, uint32_t own_objects)
{
    for (const struct object *o; (o = scene_object(s, OBJECT_RECORDS, own_objects));)
        objects_remove(&s->r->tiering->store, o->key);
    STAGE_AWAIT(s, !count_objects(s), "the objects of a deleted topic stay");
    STAGE_AWAIT(s, !stage_metric(s, 1, METRIC_TIER_HALTED), "the alert stays");
}

void plot_tier_copy_deletes_topic(struct stage *s)
{
    uint32_t own_objects = make_copy(s), objects = count_objects(s);
    stage_up(s, "1");
    ledger_forget(scene_ledger(s), BACKUP_END);
    STAGE_AWAIT(s, stage_metric(s, 1, METRIC_TIER_HALTED), "the other history is not reported");
    scene_delete_topic(s);
    expect_no_deletion(s, objects);
    expect_cure(s, own_objects);
}

// The partition is gone before it has seen the store.
void plot_tier_copy_deletes_unseen(struct stage *s)
{
    uint32_t own_objects = make_copy(s), objects = count_objects(s);
    struct access *access = &s->r->tiering->nodes[0].access;
    access->reach = REACH_FAILS;
    stage_up(s, "1");
    ledger_forget(scene_ledger(s), BACKUP_END);
    scene_delete_topic(s);
    scene_rounds(s);
    if (run_chance(s->r, 1, 2)) {
        stage_stop(s, 1);
        stage_up(s, "1");
    }
    access->reach = REACH_WELL;
    expect_no_deletion(s, objects);
    expect_cure(s, own_objects);
}

// ---- T24 --------------------------------------------------------------------------------------------------------------------
// As engine/meta/tier/runs.h has them.
enum { SIGN_BYTES = 128, SIGN_SEQUENCE = 8, SIGN_SEEN = 16, PERIOD_ROUNDS = 2 };

static uint64_t period(struct stage *s)
{
    return MS * PERIOD_ROUNDS * s->r->tiering->interval_ms;
}

// Of a run of node 1, once only that one is left.
static struct object only_run(struct stage *s)
{
    STAGE_AWAIT(s, scene_object(s, OBJECT_RUN, 0) && !scene_object(s, OBJECT_RUN, 1),
                "the objects of dead runs stay");
    return *scene_object(s, OBJECT_RUN, 0);
}

// Writes the next object of a run that is not simulated. One that lives names the others.
static void write_sign(struct stage *s, struct object *run, bool lives)
{
    uint8_t *sign = malloc(SIGN_BYTES);
    const struct object *o;
    SL_ASSERT(sign && run->bytes == SIGN_BYTES);
    memcpy(sign, run->data, SIGN_BYTES);
    be64_store(sign + SIGN_SEQUENCE, be64_load(sign + SIGN_SEQUENCE) + 1);
    for (size_t i = 0; lives && (o = scene_object(s, OBJECT_RUN, (uint32_t)i)); i++)
        be64_store(sign + SIGN_SEEN + 8 * i, strtoull(strrchr(o->key, '/') + 1, NULL, 16));
    be32_store(sign, crc32c(0, sign + 4, SIGN_BYTES - 4));
    run->data = sign;
    objects_insert(&s->r->tiering->store, run);
}

struct other_run {
    struct stage *s;
    struct object object;
    uint32_t writes; // that are left
    bool lives;
};

static void write_again(void *arg)
{
    struct other_run *x = arg;
    if (!x->writes)
        return;
    x->writes--;
    write_sign(x->s, &x->object, x->lives);
    sim_at(x->s->r->w, period(x->s), write_again, x);
}

// Leaves node 1 down. The object of its last run goes on changing.
static struct other_run *go_on_writing(struct stage *s, uint32_t writes, bool lives)
{
    struct other_run *x = malloc(sizeof(*x));
    s->c.standalone = true;
    scene_begin(s, "1");
    scene_fill(s, BACKUP_END);
    scene_await_trim(s, "1", BACKUP_END - 1);
    scene_rounds(s);
    SL_ASSERT(x);
    *x = (struct other_run){.s = s, .object = only_run(s), .writes = writes, .lives = lives};
    stage_power_cut(s, 1);
    write_again(x);
    return x;
}

// The original uploads nothing, so only its run's object tells of it. Then it ends, and the operator keeps the copy.
void plot_tier_copy_beside_original(struct stage *s)
{
    struct other_run *original = go_on_writing(s, UINT32_MAX, true);
    uint32_t objects = count_objects(s);
    s->r->tiering->refuses_runs = s->r->seed % 2;
    stage_up(s, "1");
    scene_delete_topic(s);
    scene_rounds(s);
    scene_rounds(s);
    original->writes = 0;
    s->r->tiering->refuses_runs = false;
    expect_no_deletion(s, objects);
    if (scene_object(s, OBJECT_TOMBSTONE, 0))
        run_fail(s->r, "a copy marks the original's topic as deleted");
    SL_ASSERT(!sim_disk_rename(stage_node(s, 1)->host, "/data/" TIER_RUNS_FILE, "/removed"));
    expect_cure(s, objects);
}

// Writes of the run before the crash land long after it.
void plot_tier_late_sign(struct stage *s)
{
    struct other_run *dead = go_on_writing(s, UINT32_MAX, false);
    stage_up(s, "1");
    scene_delete_topic(s);
    scene_rounds(s);
    dead->writes = 0;
    STAGE_AWAIT(s, !count_objects(s), "a dead run holds up deletions");
    (void)only_run(s);
}

// No run lasts for a whole watch.
void plot_tier_short_runs(struct stage *s)
{
    s->c.standalone = true;
    scene_init(s);
    s->r->tiering->interval_ms = 500;
    scene_begin(s, "1");
    scene_fill(s, BACKUP_END);
    scene_await_trim(s, "1", BACKUP_END - 1);
    stage_stop(s, 1);
    stage_up(s, "1");
    scene_delete_topic(s);
    for (int run = 0; count_objects(s); run++) {
        if (run == 10)
            run_fail(s->r, "a broker that restarts often never deletes");
        stage_pass(s, period(s) * 7 / 4);
        run_chance(s->r, 1, 2) ? stage_stop(s, 1) : stage_power_cut(s, 1);
        stage_up(s, "1");
    }
}

// The store hangs with a request of the watch, and one that deletes a topic's objects. The shutdown waits for the second one first, and
// meanwhile the fiber of engine/meta/tier/keeper.c may end by itself.
void plot_tier_stop_during_watch(struct stage *s)
{
    s->c.standalone = true;
    scene_begin(s, "1");
    struct access *access = &s->r->tiering->nodes[0].access;
    scene_fill(s, BACKUP_END);
    scene_await_trim(s, "1", BACKUP_END - 1);
    s->r->tiering->refuses_deletions = true;
    scene_delete_topic(s);
    for (int run = 0; run < 8; run++) {
        scene_rounds(s);
        access->reach = REACH_HANGS;
        stage_pass(s, 2 * period(s) + run_below(s->r, (uint32_t)period(s)));
        stage_stop(s, 1);
        if (access->hanging)
            run_fail(s->r, "a request to the store outlives a clean shutdown");
        access->reach = REACH_WELL;
        stage_up(s, "1");
    }
}

// Keeps the last warning about a failed look at the runs' objects, in SL_LOG_LINE_MAX + 1 bytes.
static void keep_warning(void *warning, enum sl_log_level level, const char *line, size_t len)
{
    alarms_see_line(line);
    if (level == SL_WARN && strstr(line, "for a copy of this broker"))
        memcpy(warning, line, len + 1);
}

// This clock is far in the future, and gains an hour with each reading, so that no warning is suppressed for following another.
static uint64_t racing_clock_us(void *hours)
{
    return ++*(uint64_t *)hours * 3600 * 1000 * 1000 + (UINT64_C(1) << 52);
}

// A failed look holds up deletions during a watch, but not after it. The warning says which is the case.
static void fail_look(struct stage *s, bool watching)
{
    static char warning[SL_LOG_LINE_MAX + 1];
    static uint64_t hours;
    s->c.standalone = true;
    scene_begin(s, "1");
    scene_rounds(s);
    if (watching) {
        stage_stop(s, 1);
        stage_up(s, "1");
    }
    sl_log_set_sink(keep_warning, warning);
    sl_log_set_clock(racing_clock_us, &hours);
    s->r->tiering->nodes[0].access.reach = watching ? REACH_NO_READS : REACH_FAILS;
    STAGE_AWAIT(s, *warning, "a failed look is not logged");
    if (watching != (strstr(warning, "nothing is deleted") != NULL))
        run_fail(s->r, "a warning is wrong about deletions: %s", warning);
}

void plot_tier_look_fails(struct stage *s)
{
    fail_look(s, false);
}

void plot_tier_look_fails_in_watch(struct stage *s)
{
    fail_look(s, true);
}
