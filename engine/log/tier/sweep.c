// Deletes a partition's expired objects from the remote store (T7). The leader does that in two steps:
//   1. It writes a *mark*, an empty object whose name has its log start offset and its leader epoch. The mark *covers* the objects that
//      end at or below that offset, in that epoch or an earlier one. Other replicas learn of the expiry from it.
//   2. file.delete.delay.ms after a listing first showed a mark, it *sweeps*: it lists the partition from the beginning, and deletes the
//      objects that the mark covers, and then the marks that it supersedes.
//
// Nothing is deleted without a listed mark. After a failure the mark stays unswept, and work.c tries again after a backoff. An upload may
// land after its sweep, so tier_sweep_again makes a mark due again if a later listing shows something under it. Neither step is taken
// while the store may hold another history of any partition of this broker (T23).
#include "engine/log/tier/tier_private.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/time_units.h"

// While the store refuses deletions, old marks stay and lengthen every listing. A new mark is then written only once in so many task
// intervals.
enum { REFUSED_ROUNDS = 120 };

static bool mark_covers_mark(const struct tier_mark *a, const struct tier_mark *b)
{
    return a->offset >= b->offset && a->epoch >= b->epoch;
}

static struct tier_mark own_mark(const struct tier *t)
{
    return (struct tier_mark){.offset = log_start_offset(t->log), .epoch = t->led_epoch};
}

// Whether file.delete.delay.ms has passed since the mark was first listed. Downloads that began before it get that long to finish.
static bool is_ripe(const struct tier *t, const struct listed_mark *m)
{
    uint64_t waited_ms = (reactor_now(t->env->r) - m->seen_at) / MS;
    return waited_ms >= (uint64_t)SL_MAX(t->log->cfg.file_delete_delay_ms, (int64_t)0);
}

// Returns the highest mark that is due for a sweep, or NULL.
static const struct listed_mark *next_unswept(const struct tier *t)
{
    for (uint32_t i = t->marks_n; i-- > 0;)
        if (!t->marks[i].swept && is_ripe(t, &t->marks[i]))
            return &t->marks[i];
    return NULL;
}

// Whether the leader has to write its log start as a new mark.
static bool must_mark(const struct tier *t)
{
    const struct tier_mark own = own_mark(t);
    if (t->deletions_fail && next_unswept(t) &&
        reactor_now(t->env->r) - t->marked_at < REFUSED_ROUNDS * t->env->host->interval_ns)
        return false;
    for (uint32_t i = 0; i < t->marks_n; i++)
        if (mark_covers_mark(&t->marks[i].is, &own))
            return false;
    return own.offset > 0 && (t->log->cfg.tiered || t->objects_n);
}

// Whether deletions are forbidden. Even if this partition looks right, another may show that the broker is a copy of the one that owns
// the objects (T23).
static bool is_held(const struct tier *t)
{
    return t->halted || tier_holds_forbid(t->env->host->holds);
}

bool tier_sweep_is_due(const struct tier *t)
{
    return tier_may_write(t) && !is_held(t) && (must_mark(t) || next_unswept(t));
}

void tier_sweep_again(struct tier *t)
{
    for (struct listed_mark *m = t->marks; m < t->marks + t->marks_n; m++) {
        for (uint32_t i = 0; m->swept && i < t->objects_n && t->objects[i].end <= m->is.offset; i++)
            m->swept &= !tier_mark_covers(&m->is, &t->objects[i]);
        for (const struct listed_mark *other = t->marks; m->swept && other < t->marks + t->marks_n; other++)
            m->swept &= other == m || !mark_covers_mark(&m->is, &other->is);
    }
}

static void mark_key(const struct tier *t, const struct tier_mark *m, char out[BUCKET_KEY_MAX])
{
    char name[TIER_NAME_MAX];
    tier_mark_print(name, m);
    snprintf(out, BUCKET_KEY_MAX, "%s%s", tier_prefix(t), name);
}

// Step 1. The listing from INT64_MAX returns only the marks, and so brings the new one into the table.
static int write_mark(struct tier *t)
{
    const struct tier_mark own = own_mark(t);
    struct bucket_why why;
    char key[BUCKET_KEY_MAX];
    mark_key(t, &own, key);
    int rc = bucket_put_empty(t->env->port, key, &why);
    if (rc) {
        tier_expect_late(t);
        return tier_failed(t, rc, "writing the log start offset to the remote store", why.text);
    }
    t->marked_at = reactor_now(t->env->r);
    return tier_list(t, INT64_MAX);
}

struct sweep_run {
    struct tier *t;
    struct tier_mark mark;
    struct bucket_why why; // why a deletion failed; empty if none did
};

static bool may_delete(const struct sweep_run *run, const struct tier_object *o)
{
    const struct chain c = tier_chain(run->t);
    if (SL_CANARY(TIER_DELETE_UNFIT) && !chain_fits(&c, o))
        return true;
    if (SL_CANARY(TIER_DELETE_UNMARKED) && o->end <= log_start_offset(run->t->log))
        return true;
    return tier_mark_covers(&run->mark, o) || (SL_CANARY(TIER_MARK_NO_EPOCH) && o->end <= run->mark.offset);
}

// Deletes a listed object if the mark covers it. Names are sorted by END, so the listing ends at the first object beyond the mark.
static int on_name(void *arg, const char *name, uint64_t bytes)
{
    struct sweep_run *run = arg;
    struct tier_object o;
    char key[BUCKET_KEY_MAX];
    if (!tier_alive(run->t) || is_held(run->t))
        return -ECANCELED;
    if (!tier_object_parse(name, bytes, &o))
        return 0;
    if (!may_delete(run, &o))
        return o.end > run->mark.offset && !SL_CANARY(TIER_DELETE_UNFIT);
    tier_object_key(run->t, &o, key);
    return bucket_delete(run->t->env->port, key, &run->why);
}

static void forget_objects(struct tier *t, const struct tier_mark *mark)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < t->objects_n; i++)
        if (!tier_mark_covers(mark, &t->objects[i]))
            t->objects[n++] = t->objects[i];
    t->objects_n = n;
}

// Removes from the table the lowest mark that `mark` supersedes, and stores it in *lower. Returns false if there is none.
static bool forget_lower_mark(struct tier *t, const struct tier_mark *mark, struct tier_mark *lower)
{
    for (uint32_t i = 0; i < t->marks_n; i++) {
        *lower = t->marks[i].is;
        if (mark_covers_mark(mark, lower) && !mark_covers_mark(lower, mark)) {
            memmove(&t->marks[i], &t->marks[i + 1], (--t->marks_n - i) * sizeof(*t->marks));
            return true;
        }
    }
    return false;
}

// Step 2, for one mark.
static int sweep_under(struct tier *t, struct tier_mark mark)
{
    struct sweep_run run = {.t = t, .mark = mark};
    struct bucket_why why = {{0}};
    struct tier_mark lower;
    char key[BUCKET_KEY_MAX];
    int rc = bucket_list(t->env->port, tier_prefix(t), "", on_name, &run, &why);
    if (!rc)
        forget_objects(t, &mark);
    // Go on to the old marks even if a deletion has failed: a bucket's retention policy protects young objects, and may let old marks go.
    int marks_rc = run.why.text[0] ? 0 : rc;
    while (!marks_rc && forget_lower_mark(t, &mark, &lower)) {
        mark_key(t, &lower, key);
        marks_rc = is_held(t) ? -ECANCELED : bucket_delete(t->env->port, key, &run.why);
    }
    rc = rc ? rc : marks_rc;
    t->deletions_fail = rc == -EACCES && run.why.text[0];
    for (uint32_t i = 0; i < t->marks_n && !rc; i++)
        t->marks[i].swept |= mark_covers_mark(&mark, &t->marks[i].is);
    return tier_failed(t, rc, "deleting expired objects", run.why.text[0] ? run.why.text : why.text);
}

int tier_sweep(struct tier *t)
{
    int rc = tier_begin_write(t);
    if (!rc && SL_CANARY(TIER_DELETE_UNMARKED))
        rc = sweep_under(t, (struct tier_mark){0});
    if (!rc && tier_alive(t) && t->leads && !is_held(t) && must_mark(t))
        rc = write_mark(t);
    for (const struct listed_mark *m; !rc && tier_alive(t) && !is_held(t) && (m = next_unswept(t));)
        rc = sweep_under(t, m->is);
    return rc == -EPERM ? 0 : rc;
}
