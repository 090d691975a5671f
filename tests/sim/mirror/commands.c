// An operator runs the mirror's commands in a drawn order, with mistakes, open transactions and late writers; see mirroring.h.
// Whatever is then missing on the target, or was changed there, must be in what the commands printed.
#include "tests/sim/mirror/mirroring_private.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "engine/base/sbuf.h"
#include "tools/mirror/plan.h"
#include "tests/sim/steer.h"

enum { GROUPS = 2, WAIT_MS = 1200, REREADS = 100, STATUS_TRIES = 5 };
static const char *const NAMES[GROUPS] = {"billing", "audit"};

// The digits of `commands-before` and `commands-after`.
enum step { CONSUME = 1, CONSUME_ON_TARGET, MOVE, PROMOTE, TRANSACTION, LOOK, MISTAKE, TRIM, FORCE, STEPS };

// A group's last commits in a partition; -1: none. Those at the source are even and only rise, and its own are odd.
struct commits {
    int64_t source, own;
};

struct commands {
    struct mirroring *x;
    struct actor source, target;
    struct sbuf said; // the warnings of all commands
    size_t began;     // where those of the last one begin
    struct commits groups[GROUPS][PARTS];
    bool scripted, forced;
    bool open; // a transaction
    struct batch_options transaction;
    uint32_t late_writes;    // that are still to come
    int64_t written[PARTS];  // behind the last record that was acknowledged to this file
    int64_t promised[PARTS]; // becomes `verified` if the running promotion succeeds
    const struct mirror_cutover *how;
    char err[1024];
};

// ---- what was said ----------------------------------------------------------------------------------------------------------
// What follows that text, or NULL.
__attribute__((format(printf, 3, 4))) static const char *said(struct commands *k, size_t from,
                                                              const char *fmt, ...)
{
    char text[200];
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    const char *at = strstr(sbuf_cstr(&k->said) + from, text);
    return at ? at + n : NULL;
}

void commands_note(void *mirroring, bool warning, const char *text)
{
    struct mirroring *x = mirroring;
    run_say(x->r, "%s: %s", warning ? "warning" : "waiting", text);
    if (warning)
        sbuf_printf(&x->commands->said, "%s\n", text);
}

void commands_check_start(struct mirroring *x, uint32_t part, const struct view *source,
                          const struct view *copy)
{
    const struct view *shown = &x->shown[part];
    if (part != KEYED_PART && shown->n && copy->start > shown->v->offset)
        PART_FAIL(x, part, "the records below offset %" PRId64 " were deleted", copy->start);
    if (x->scene == SCENE_PLANNED && !x->late[part] &&
        copy->start < SL_MIN(x->deleted[part], source->start) &&
        !said(x->commands, 0, "partition %s-%u keeps the offsets %" PRId64 " ", PLAIN_TOPIC, part,
              copy->start))
        PART_FAIL(x, part, "the copy starts at offset %" PRId64 ", and the source at %" PRId64, copy->start,
                  source->start);
}

// What is wrong with a group's offset `at` on the target, or NULL. `verified`: the last command has vouched for it.
static const char *judge_offset(struct commands *k, uint32_t g, uint32_t part, int64_t at, bool verified)
{
    const struct commits *c = &k->groups[g][part];
    bool shortened = k->x->late[part] || k->x->scene != SCENE_PLANNED;
    if (c->own >= 0 && at == c->own)
        return NULL;
    // Its own offset may be the end of the copy, which a command has committed too.
    if (c->own >= 0 && !(at > c->own && (shortened || k->forced)) &&
        !said(k, 0, "group %s in partition %s-%d from offset %" PRId64 " on the target", NAMES[g],
              topic_of(part), index_of(part), c->own))
        return "nobody said that its own offset is replaced";
    if (at > c->source)
        return "it skips records";
    if (verified && at != c->source && !(shortened && at >= 0) &&
        !said(k, k->began, "group %s has moved, but", NAMES[g]) &&
        !said(k, k->began, "group %s has committed on both", NAMES[g]))
        return "nobody said that it is left behind";
    return NULL;
}

// A deposed coordinator serves old offsets for a while.
static void check_offset(struct commands *k, uint32_t g, uint32_t part, bool verified)
{
    const struct commits *c = &k->groups[g][part];
    for (uint32_t tries = 0; c->source >= 0; tries++) {
        int64_t at = actor_committed(&k->target, NAMES[g], part);
        const char *wrong = judge_offset(k, g, part, at, verified);
        if (!wrong)
            return;
        if (tries == REREADS)
            PART_FAIL(k->x, part,
                      "group %s is at offset %" PRId64 ", at the source at %" PRId64
                      ", and has committed %" PRId64 " itself: %s",
                      NAMES[g], at, c->source, c->own, wrong);
        actor_retry(&k->target);
    }
}

// ---- applications -----------------------------------------------------------------------------------------------------------
static void write_record(struct commands *k, uint32_t part)
{
    struct batch_options as = BATCH_OPTIONS_DEFAULT;
    int64_t end;
    while (actor_produce(&k->source, part, &as, NULL, (struct label){0}, &end))
        actor_retry(&k->source);
    k->written[part] = end;
}

// On the target it is a trial, or a group that has moved, or one that was started too early.
static void consume(struct commands *k, uint32_t g, bool on_target)
{
    struct run *r = k->x->r;
    struct actor *a = on_target ? &k->target : &k->source;
    for (uint32_t part = 0; part < PARTS; part++) {
        struct commits *c = &k->groups[g][part];
        int64_t offset = SL_MAX(k->x->acknowledged[part] - run_below(r, 8), INT64_C(0));
        if ((!k->scripted && run_chance(r, 1, 3)) || (on_target && c->source < 0))
            continue;
        offset = on_target ? offset | 1 : SL_MAX(offset & ~INT64_C(1), c->source);
        run_say(r, "group %s commits %" PRId64 " in %s-%d %s", NAMES[g], offset, topic_of(part),
                index_of(part), on_target ? "on the target" : "at the source");
        while (!actor_commit(a, NAMES[g], part, offset))
            actor_retry(a);
        *(on_target ? &c->own : &c->source) = offset;
    }
}

static void end_transaction(struct commands *k)
{
    if (k->open && !actor_end_transaction(&k->source, "forgotten", &k->transaction, true))
        while (!actor_begin_transactions(&k->source, "forgotten", &k->transaction))
            actor_retry(&k->source);
    k->open = false;
}

// It stays open during the next commands, with a record behind it.
static void open_transaction(struct commands *k)
{
    int64_t end;
    end_transaction(k);
    while (!actor_begin_transactions(&k->source, "forgotten", &k->transaction) ||
           actor_produce(&k->source, 0, &k->transaction, "forgotten", (struct label){0}, &end))
        actor_retry(&k->source);
    k->open = true;
    write_record(k, 0);
}

static int64_t acknowledged(const struct commands *k, uint32_t part)
{
    return k->x->scene <= SCENE_FORCED ? SL_MAX(k->x->acknowledged[part], k->written[part]) : 0;
}

// ---- commands ---------------------------------------------------------------------------------------------------------------
// Of the first partition; NULL: there is none now.
static const struct mirror_partition_status *read_status(struct commands *k)
{
    struct mirror_status *all = NULL;
    uint32_t n = 0;
    arena_reset(&k->target.arena);
    if (mirror_status_compare(k->target.client, run_chance(k->x->r, 1, 4), &k->target.arena, &all, &n) || !n)
        return NULL;
    for (const struct mirror_topic_status *t = all->topics; t < all->topics + all->topics_n; t++)
        if (strcmp(t->name, PLAIN_TOPIC) == 0 && t->partitions_n)
            return t->partitions;
    return NULL;
}

// A status that is newer than a record has it in the copy or in the lag.
static void run_status(struct commands *k)
{
    struct mirroring *x = k->x;
    int64_t end = acknowledged(k, 0), since_ms = sim_wall_ms(x->r->w);
    const struct mirror_partition_status *p = read_status(k);
    for (uint32_t tries = 0; !p || p->seen_ms <= since_ms; tries++) {
        if (x->promoting || tries == (k->scripted ? REREADS : STATUS_TRIES))
            return;
        fiber_sleep(500 * MS);
        p = read_status(k);
    }
    if (p->source_end < end || (!x->deletes && SL_MAX(p->copied_end, x->deleted[0]) + p->lag < end))
        PART_FAIL(x, 0,
                  "the status has a lag of %" PRId64 " at offset %" PRId64
                  ", but the source ends at %" PRId64,
                  p->lag, p->copied_end, end);
}

static int run_plan(struct commands *k, const struct mirror_config *cfg)
{
    struct mirror_plan plan;
    arena_reset(&k->target.arena);
    return mirror_plan(k->x->c->people, cfg, &k->target.arena, &plan, k->err, sizeof(k->err));
}

static void run_move(struct commands *k, uint32_t g, bool force)
{
    const struct mirror_cutover how = {
        .force = force, .wait_ms = WAIT_MS, .note = commands_note, .arg = k->x};
    k->began = k->said.len;
    k->forced |= force;
    int rc = mirror_move_group(k->x->c->people, &k->x->cfg, &how, NAMES[g], k->err, sizeof(k->err));
    run_say(k->x->r, "move %s%s: %s", NAMES[g], force ? " --force" : "", rc ? k->err : "done");
    if (!rc && force && !said(k, k->began, "unverified"))
        run_fail(k->x->r, "a forced move does not say what is unverified");
    for (uint32_t part = 0; part < PARTS; part++)
        check_offset(k, g, part, !rc && !force);
}

static void promise(struct commands *k)
{
    for (uint32_t part = 0; part < PARTS; part++)
        k->promised[part] = acknowledged(k, part);
}

// A late writer strikes between two steps of the promotion, and the copier may or may not be quicker than the next one.
static void step_done(void *mirroring, const char *kind, const char *name, const char *what)
{
    struct mirroring *x = mirroring;
    struct commands *k = x->commands;
    bool topic = strcmp(kind, "topic") == 0;
    run_say(x->r, "%s %s %s", what, kind, name);
    if (topic && k->how->force && !said(k, k->began, "topic %s is unverified", name))
        run_fail(x->r, "a forced promotion does not say that topic %s is unverified", name);
    if (k->late_writes && !k->how->force && CHOICE("late-write-now", run_chance(x->r, 1, 2))) {
        uint32_t part = CHOICE("late-part", run_below(x->r, PARTS));
        k->late_writes--;
        x->late[part] = true;
        write_record(k, part);
        fiber_sleep(run_skewed(x->r, 0, 300) * MS);
    }
    if (topic)
        promise(k);
}

static bool covers(const struct mirror_cutover *how, uint32_t part)
{
    return !how->topics || strstr(how->topics, topic_of(part));
}

bool commands_promote(struct mirroring *x, struct mirror_cutover how)
{
    struct commands *k = x->commands;
    bool late = x->scene == SCENE_FORCED;
    how.note = commands_note;
    how.done = step_done;
    how.arg = x;
    k->how = &how;
    k->began = k->said.len;
    x->promoting = true;
    promise(k);
    int rc = mirror_promote(x->c->people, &x->cfg, &how, k->err, sizeof(k->err));
    k->how = NULL;
    run_say(x->r, "promote %s%s: %s", how.topics ? how.topics : "", how.force ? " --force" : "",
            rc ? k->err : "done");
    for (uint32_t part = 0; part < PARTS; part++) {
        bool checked = !how.force && covers(&how, part);
        x->late[part] |= checked && x->writing;
        late |= x->late[part];
        if (checked && !rc)
            x->verified[part] = k->promised[part];
        for (uint32_t g = 0; g < GROUPS; g++)
            check_offset(k, g, part, checked && (!rc || rc == -ESTALE));
    }
    if (rc == -ESTALE && !late)
        run_fail(x->r, "nobody has written late, yet: %s", k->err);
    return !rc || rc == -ESTALE;
}

// Of one application, whose producers may only have paused.
static void promote_one(struct commands *k, bool force)
{
    struct mirroring *x = k->x;
    x->paused = run_chance(x->r, 3, 4);
    (void)commands_promote(x, (struct mirror_cutover){.force = force,
                                                      .topics = topic_of(run_below(x->r, PARTS)),
                                                      .gap = MIRROR_GAP,
                                                      .quiet_ms = 100,
                                                      .wait_ms = WAIT_MS});
    x->paused = false;
}

static void make_mistake(struct commands *k)
{
    struct mirroring *x = k->x;
    struct mirror_config cfg = x->cfg;
    struct mirror_cutover how = {0};
    uint32_t which = run_below(x->r, 5);
    int rc;
    if (which < 2) // the same address twice
        cfg.source = cfg.target;
    if (which == 2) {
        cfg.source = x->cfg.target;
        cfg.target = x->cfg.source;
    }
    if (which == 3)
        how.topics = PLAIN_TOPIC ",mistyped";
    if (which == 0)
        rc = run_plan(k, &cfg);
    else if (which == 4)
        rc = mirror_move_group(x->c->people, &cfg, &how, "mistyped", k->err, sizeof(k->err));
    else
        rc = mirror_promote(x->c->people, &cfg, &how, k->err, sizeof(k->err));
    if (!rc)
        run_fail(x->r, "the operator's mistake %u ends with success", which);
    run_say(x->r, "mistake %u: %s", which, k->err);
}

// In the scenes in which a copy is restarted, groups and topics wait for the story's promotion.
static void take_step(struct commands *k, enum step step)
{
    struct mirroring *x = k->x;
    uint32_t g = k->scripted ? 0 : run_below(x->r, GROUPS);
    if (step == MISTAKE) {
        make_mistake(k);
    } else if (step == LOOK || (x->writing && x->scene > SCENE_FORCED)) {
        (void)run_plan(k, &x->cfg);
        if (run_chance(x->r, 1, 4))
            run_status(k);
    } else if (step == CONSUME || step == CONSUME_ON_TARGET) {
        consume(k, g, step == CONSUME_ON_TARGET);
    } else if (step == PROMOTE || (step == FORCE && x->scene == SCENE_FORCED && run_chance(x->r, 1, 2))) {
        promote_one(k, step == FORCE);
    } else if (step == TRANSACTION && x->writing) {
        open_transaction(k);
        run_status(k);
    } else if (step == TRIM && x->writing) {
        source_outrun_copiers(&k->source);
    } else {
        run_move(k, g, step == FORCE);
    }
}

// Most orders begin with a group that consumes, so that there are offsets to lose.
static uint64_t draw_order(struct run *r)
{
    uint64_t order = run_chance(r, 3, 4) ? CONSUME : 0;
    for (uint32_t n = 1 + run_below(r, 6); n; n--)
        order = order * 10 + 1 + run_below(r, run_chance(r, 1, 3) ? MOVE : STEPS - 1);
    return order;
}

void commands_run(struct mirroring *x)
{
    struct commands *k = x->commands;
    char digits[24];
    uint64_t drawn = draw_order(x->r);
    uint64_t order = x->writing ? CHOICE("commands-before", drawn) : CHOICE("commands-after", drawn);
    k->scripted = order != drawn;
    (void)snprintf(digits, sizeof(digits), "%" PRIu64, order);
    run_say(x->r, "the operator's steps: %s", digits);
    for (const char *d = digits; *d > '0'; d++) {
        take_step(k, (enum step)(*d - '0'));
        x->r->sum->mirror_steps++;
    }
    end_transaction(k);
}

void commands_start(struct mirroring *x)
{
    struct commands *k = x->commands = must_calloc(1, sizeof(*k));
    k->x = x;
    k->late_writes = CHOICE("late-writes", x->scene <= SCENE_FORCED && run_chance(x->r, 1, 3) ? 2u : 0u);
    memset(k->groups, -1, sizeof(k->groups));
    actor_init(&k->source, x, true);
    actor_init(&k->target, x, false);
}

void commands_end(struct mirroring *x)
{
    actor_end(&x->commands->source);
    actor_end(&x->commands->target);
}
