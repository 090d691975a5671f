// After the promotion has been checked, both clusters are written to, and an operator runs `fetch-late` and `failback` in a drawn
// order; see mirroring.h. Offsets and timestamps now differ between the clusters, so a record is identified by its serial number.
#include "tests/sim/mirror/mirroring_private.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/base/must.h"

enum { GROUPS = 4, REREADS = 100, CALM_TRIES = 5 };
static const char *const NAMES[GROUPS] = {"stays", "billing", "audit", "newcomer"};
static const char *const COMMANDS[] = {[MIRROR_FETCHED] = "fetch-late", [MIRROR_RETURNED] = "failback"};

// A cluster has the index of the direction that reads it.
enum { SOURCE = MIRROR_FETCHED, TARGET = MIRROR_RETURNED, SIDES };

struct transfers {
    struct mirroring *x;
    struct sl_rand rng; // of the order, which thus does not depend on the story before it
    struct actor actors[SIDES];
    struct view views[SIDES];           // of the partition that is being checked
    int64_t written[SIDES][PARTS];      // behind the last record that was acknowledged
    int64_t read[SIDES][GROUPS][PARTS]; // a group's own position there; -1: none
    int64_t offered[SIDES];             // in KEYED_PART, `written` when a command last read that side
    int64_t checked[SIDES];             // the same, when its result was last found complete
    bool kept[SIDES];                   // such a command has had CONFLICTS_KEEP or CONFLICTS_ADD
    struct view given_up[SIDES]; // by a confirmed CONFLICTS_KEEP: keys of that side, each up to an offset
    bool source_refused;         // CONFLICTS_SOURCE was, and no command has succeeded since
    bool deleted[SIDES];         // with CONFLICTS_SOURCE, it has had a cause to delete keys
    bool unsettled[SIDES];       // the last one has failed, so its batch may still arrive
    // Of the last command.
    enum conflicts_choice choice;
    enum mirror_direction direction;
    uint64_t life_ns; // 0: it is not killed
    bool gives_up;    // the operator has confirmed that missing keys are left out
    int rc;
    char err[1024];
};

static uint32_t draw(struct transfers *t, uint32_t n)
{
    return (uint32_t)sl_rand_below(&t->rng, n);
}

// ---- the oracle -------------------------------------------------------------------------------------------------------------
static const struct seen_record *find_serial(const struct view *v, uint32_t serial)
{
    for (uint32_t i = 0; i < v->n; i++)
        if (v->v[i].serial == serial)
            return &v->v[i];
    return NULL;
}

static bool may_be_compacted(uint32_t part, const struct view *v, const struct seen_record *s)
{
    for (uint32_t i = 0; part == KEYED_PART && i < v->n; i++)
        if (v->v[i].key == s->key && v->v[i].offset > s->offset)
            return true;
    return false;
}

static const struct seen_record *last_of_key(const struct view *v, uint32_t key)
{
    for (uint32_t i = v->n; i--;)
        if (v->v[i].key == key)
            return &v->v[i];
    return NULL;
}

static bool same_value(const struct seen_record *a, const struct seen_record *b)
{
    if (!a || a->tombstone || !b || b->tombstone)
        return (!a || a->tombstone) == (!b || b->tombstone);
    return a->serial == b->serial;
}

static void read_and_check_unique(struct transfers *t, uint32_t side, uint32_t part)
{
    struct view *v = &t->views[side];
    free(v->v);
    reading_all(&t->actors[side], part, v);
    for (uint32_t i = 0; i < v->n; i++) {
        const struct seen_record *s = &v->v[i], *first = find_serial(v, s->serial);
        if (first != s)
            PART_FAIL(t->x, part, "the record at the %s's offset %" PRId64 " %s, at offset %" PRId64,
                      side == SOURCE ? "source" : "target", first->offset,
                      s->local == (side == TARGET) ? "has returned" : "was copied again", s->offset);
    }
}

static bool is_given_up(const struct transfers *t, uint32_t side, const struct seen_record *s)
{
    const struct seen_record *last = last_of_key(&t->given_up[side], s->key);
    return last && s->offset <= last->offset;
}

// The origin's offset of a record that the destination lacks, or has with other contents; -1: none.
static int64_t first_missing(const struct transfers *t, uint32_t part)
{
    bool back = t->direction == MIRROR_RETURNED, restamped = t->x->append_time && part != KEYED_PART;
    const struct view *from = &t->views[t->direction], *to = &t->views[back ? SOURCE : TARGET];
    for (uint32_t i = 0; i < from->n && from->v[i].offset < t->written[t->direction][part]; i++) {
        const struct seen_record *s = &from->v[i], *copy = find_serial(to, s->serial);
        bool kept_out = part == KEYED_PART && t->kept[t->direction] &&
                        (last_of_key(to, s->key) || is_given_up(t, t->direction, s));
        // The destination has had it, and its applications have written the key since.
        const struct seen_record *last = part == KEYED_PART ? last_of_key(to, s->key) : NULL;
        bool replaced = last && s->offset < t->checked[t->direction] && last->serial > s->serial;
        if (s->local == back && (copy ? !restamped && copy->hash != s->hash
                                      : !kept_out && !replaced && !may_be_compacted(part, from, s)))
            return s->offset;
    }
    return -1;
}

// Whether a group that continues at the source's offset `at` misses a record that it has read in neither cluster.
static bool skips(const struct transfers *t, uint32_t g, uint32_t part, int64_t at)
{
    const struct view *source = &t->views[SOURCE];
    for (uint32_t i = 0; i < source->n && source->v[i].offset < at; i++) {
        const struct seen_record *s = &source->v[i], *copy = find_serial(&t->views[TARGET], s->serial);
        bool compacted = part == KEYED_PART && (s->local || may_be_compacted(part, source, s));
        bool given_up = part == KEYED_PART && is_given_up(t, SOURCE, s);
        if (s->offset >= t->read[SOURCE][g][part] &&
            (copy ? copy->offset >= t->read[TARGET][g][part] : !compacted && !given_up))
            return true;
    }
    return at > source->end;
}

// False, with `err`: something is wrong, or a deposed leader has served an old view.
static bool judge(struct transfers *t, uint32_t part)
{
    for (uint32_t side = 0; side < SIDES; side++)
        read_and_check_unique(t, side, part);
    int64_t missing = first_missing(t, part);
    if (missing >= 0)
        return !sl_fail(t->err, sizeof(t->err), -1, "the record at offset %" PRId64 " is not copied",
                        missing);
    for (uint32_t g = 0; g < GROUPS && t->direction == MIRROR_RETURNED; g++) {
        int64_t at = actor_committed(&t->actors[SOURCE], NAMES[g], part), own = t->read[TARGET][g][part];
        if (at < 0 ? own >= 0 : skips(t, g, part, at))
            return !sl_fail(t->err, sizeof(t->err), -1,
                            "group %s skips records: it goes from offset %" PRId64
                            " to the source's %" PRId64,
                            NAMES[g], own, at);
    }
    return true;
}

static void check_success(struct transfers *t)
{
    for (uint32_t part = 0; part < PARTS; part++)
        for (uint32_t tries = 0; !judge(t, part); tries++) {
            if (tries == REREADS)
                PART_FAIL(t->x, part, "%s has succeeded, but %s", COMMANDS[t->direction], t->err);
            actor_retry(&t->actors[TARGET]);
        }
    t->checked[t->direction] = t->written[t->direction][KEYED_PART];
}

// `before`: the destination's view from before the command. No command has carried these records across, so no user has chosen yet.
static void check_not_reverted(struct transfers *t, uint32_t side, const struct view *before)
{
    read_and_check_unique(t, side, KEYED_PART);
    for (const struct seen_record *s = before->v; s < before->v + before->n; s++) {
        const struct seen_record *now = last_of_key(&t->views[side], s->key);
        if (s->local == (side == TARGET) && s->offset >= t->offered[side] && now &&
            now->offset >= before->end && s == last_of_key(before, s->key) && !same_value(s, now))
            PART_FAIL(t->x, KEYED_PART, "%s has replaced the value at offset %" PRId64,
                      COMMANDS[t->direction], s->offset);
    }
}

static bool is_kept_out(const struct transfers *t, uint32_t key)
{
    const struct seen_record *source = last_of_key(&t->views[SOURCE], key);
    const struct seen_record *target = last_of_key(&t->views[TARGET], key);
    return source ? !target && is_given_up(t, SOURCE, source) : target && is_given_up(t, TARGET, target);
}

// Of the keys that were written during the transfers. NULL: all have the same value in both clusters.
static const struct seen_record *first_diverged(struct transfers *t, uint32_t first_serial)
{
    for (uint32_t side = 0; side < SIDES; side++)
        read_and_check_unique(t, side, KEYED_PART);
    for (const struct view *v = t->views; v < t->views + SIDES; v++)
        for (const struct seen_record *s = v->v; s < v->v + v->n; s++)
            if (s->serial > first_serial && !is_kept_out(t, s->key) &&
                !same_value(last_of_key(&t->views[SOURCE], s->key), last_of_key(&t->views[TARGET], s->key)))
                return s;
    return NULL;
}

static void check_converged(struct transfers *t, uint32_t first_serial)
{
    const struct seen_record *s;
    for (uint32_t tries = 0; (s = first_diverged(t, first_serial)); tries++) {
        if (tries == REREADS)
            PART_FAIL(t->x, KEYED_PART, "after both transfers the clusters differ in key %u", s->key);
        actor_retry(&t->actors[TARGET]);
    }
}

// ---- applications -----------------------------------------------------------------------------------------------------------
static void write_batch(struct transfers *t, uint32_t side, uint32_t part)
{
    struct batch_options as = BATCH_OPTIONS_DEFAULT;
    while (actor_produce(&t->actors[side], part, &as, NULL, (struct label){.local = side == TARGET},
                         &t->written[side][part]))
        actor_retry(&t->actors[side]);
}

// A group reads on the target, up to one of the last records that the target has served.
static void consume(struct transfers *t, uint32_t part)
{
    const struct view *v = &t->views[TARGET];
    uint32_t g = draw(t, GROUPS), behind = draw(t, 6);
    int64_t *offset = &t->read[TARGET][g][part];
    read_and_check_unique(t, TARGET, part);
    if (behind >= v->n)
        return;
    *offset = SL_MAX(*offset, v->v[v->n - 1 - behind].offset + 1);
    run_say(t->x->r, "group %s commits %" PRId64 " in %s-%d on the target", NAMES[g], *offset, topic_of(part),
            index_of(part));
    while (!actor_commit(&t->actors[TARGET], NAMES[g], part, *offset))
        actor_retry(&t->actors[TARGET]);
}

// Until then the target refuses the late writes for their age.
static void allow_old_records(struct transfers *t)
{
    struct actor *a = &t->actors[TARGET];
    for (uint32_t part = KEYED_PART - 1; part < PARTS; part++)
        while (!actor_set(a, topic_of(part), "message.timestamp.before.max.ms", TARGET_AGE_MS "0"))
            actor_retry(a);
}

// ---- commands ---------------------------------------------------------------------------------------------------------------
static void halt_later(void *mirroring)
{
    struct mirroring *x = mirroring;
    fiber_sleep(x->transfers->life_ns);
    mirroring_halt_command(x);
}

void transfers_command_main(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct transfers *t = x->transfers;
    struct mirror_copied *copied;
    struct arena arena;
    arena_init(&arena, 0);
    if (t->life_ns)
        SL_ASSERT(fiber_spawn(reactor_current(), halt_later, x, 0));
    t->rc = mirror_transfer(reactor_current(), &x->cfg, x->doomed, t->direction, &arena, &copied, t->err,
                            sizeof(t->err));
    arena_free(&arena);
    mirroring_halt_command(x);
}

static bool note_conflicts(void *mirroring, const struct conflicts *found)
{
    struct transfers *t = ((struct mirroring *)mirroring)->transfers;
    t->gives_up |= t->choice == CONFLICTS_KEEP && found->of[CONFLICT_PERHAPS_DELETED].count;
    // No tombstone expires here, so an origin lacks an older key only if that was kept out of it.
    bool lacks = found->of[CONFLICT_ORIGIN_LACKS].count && t->given_up[SIDES - 1 - t->direction].n;
    t->deleted[t->direction] |= t->choice == CONFLICTS_SOURCE && lacks;
    return true;
}

// The origin's values of the keys that the destination lacked `before` the command. No application has written since.
static void note_given_up(struct transfers *t, const struct view *before)
{
    const struct view *origin = &t->views[t->direction];
    struct view *list = &t->given_up[t->direction];
    read_and_check_unique(t, t->direction, KEYED_PART);
    while (origin->end < t->written[t->direction][KEYED_PART]) { // from a deposed leader
        actor_retry(&t->actors[t->direction]);
        read_and_check_unique(t, t->direction, KEYED_PART);
    }
    for (const struct seen_record *s = origin->v; s < origin->v + origin->n; s++) {
        if (s->tombstone || s != last_of_key(origin, s->key) || last_of_key(before, s->key))
            continue;
        MUST_ROOM(list->v, list->n, list->cap);
        list->v[list->n++] = *s;
    }
}

bool transfers_may_delete(const struct mirroring *x, bool at_source)
{
    return x->transfers && x->transfers->deleted[at_source ? MIRROR_RETURNED : MIRROR_FETCHED];
}

// Whether it has succeeded.
static bool run_command(struct transfers *t, enum mirror_direction direction, uint64_t life_ns)
{
    struct mirroring *x = t->x;
    uint32_t destination = direction == MIRROR_FETCHED ? TARGET : SOURCE;
    struct view before = {0};
    t->choice = (enum conflicts_choice)(x->finishing ? CONFLICTS_KEEP + draw(t, 3) : draw(t, 4));
    // An interrupted failback keeps fetch-late from running, so the operator follows the refusal's other advice.
    if (x->finishing && t->source_refused && direction == MIRROR_RETURNED)
        t->choice = CONFLICTS_ADD;
    bool reverts_none = t->choice != CONFLICTS_SOURCE && !t->unsettled[direction];
    uint64_t judged_bytes = draw(t, 2); // several passes
    const struct mirror_cutover how = {.quiet_ms = 100 * draw(t, 2),
                                       .wait_ms = 800,
                                       .note = commands_note,
                                       .conflicts = t->choice,
                                       .judged_bytes = judged_bytes,
                                       .confirm = note_conflicts,
                                       .arg = x};
    if (reverts_none || t->choice == CONFLICTS_KEEP)
        reading_all(&t->actors[destination], KEYED_PART, &before);
    t->kept[direction] |= conflicts_keeps(t->choice);
    t->offered[direction] = t->written[direction][KEYED_PART];
    t->direction = direction;
    t->life_ns = life_ns;
    t->gives_up = false;
    t->rc = sl_fail(t->err, sizeof(t->err), -EINTR, "killed");
    for (x->doomed = &how; x->doomed;)
        fiber_sleep(10 * MS);
    run_say(x->r, "%s, choice %d: %s", COMMANDS[direction], t->choice, t->rc ? t->err : "done");
    x->r->sum->mirror_steps++;
    if (t->rc && strstr(t->err, "the cut does not apply"))
        run_fail(x->r, "%s gives up without a cause: %s", COMMANDS[direction], t->err);
    if (reverts_none && before.n)
        check_not_reverted(t, destination, &before);
    if (t->gives_up)
        note_given_up(t, &before);
    t->source_refused = t->rc && (t->source_refused || strstr(t->err, "first run"));
    free(before.v);
    t->unsettled[direction] = t->rc && (t->rc != -ECANCELED || t->unsettled[direction]);
    return !t->rc;
}

// A transaction at the source may stay open during the command, with a record behind it.
static void take_step(struct transfers *t)
{
    struct actor *source = &t->actors[SOURCE];
    struct label label = {.doomed = (uint16_t)draw(t, 2)};
    struct batch_options as;
    int64_t end;
    for (uint32_t n = draw(t, 8); n; n--) {
        uint32_t what = draw(t, SIDES + 1), part = draw(t, PARTS);
        if (what == SIDES)
            consume(t, part);
        else
            write_batch(t, what, part);
    }
    bool open = !draw(t, 6) && actor_begin_transactions(source, "late", &as);
    if (open && !actor_produce(source, 0, &as, "late", label, &end))
        write_batch(t, SOURCE, 0);
    uint32_t longest_ns = (uint32_t)(16 * MS) << draw(t, 5), life_ns = draw(t, 2) ? draw(t, longest_ns) : 0;
    bool succeeded = run_command(t, (enum mirror_direction)draw(t, SIDES), life_ns);
    if (open && !actor_end_transaction(source, "late", &as, !label.doomed))
        while (!actor_begin_transactions(source, "late", &as))
            actor_retry(source);
    if (succeeded)
        check_success(t);
}

// Without faults both commands must succeed, whatever the earlier ones have left.
static void finish(struct transfers *t)
{
    struct mirror_cutover again = {.topics = t->x->namesake ? PLAIN_TOPIC "," KEYED_TOPIC : NULL};
    allow_old_records(t);
    for (uint32_t i = 0, first = draw(t, SIDES); i <= SIDES; i++) {
        for (uint32_t tries = 1; !run_command(t, (enum mirror_direction)((first + i) % SIDES), 0); tries++) {
            if (tries == CALM_TRIES)
                run_fail(t->x->r, "%s keeps failing: %s", COMMANDS[t->direction], t->err);
            if (strstr(t->err, "is not final")) // after an interrupted failover; the message asks for this
                (void)mirror_promote(t->x->c->people, &t->x->cfg, &again, t->err, sizeof(t->err));
            else if (strstr(t->err, "first repeat") || strstr(t->err, "first run"))
                (void)run_command(t, (enum mirror_direction)((first + i + 1) % SIDES), 0);
        }
        check_success(t);
    }
}

static void read_positions(struct transfers *t, uint32_t side)
{
    for (uint32_t part = 0; part < PARTS; part++) {
        read_and_check_unique(t, side, part);
        t->written[side][part] = t->views[side].end;
        for (uint32_t g = 0; g < GROUPS; g++)
            t->read[side][g][part] = actor_committed(&t->actors[side], NAMES[g], part);
    }
}

void transfers_direct(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct transfers *t = x->transfers = must_calloc(1, sizeof(*t));
    uint32_t first_serial = x->serial;
    t->x = x;
    sl_rand_seed(&t->rng, ~x->r->seed);
    for (uint32_t side = 0; side < SIDES; side++) {
        actor_init(&t->actors[side], x, side == SOURCE);
        read_positions(t, side);
        t->offered[side] = t->written[side][KEYED_PART];
    }
    if (draw(t, 6))
        allow_old_records(t);
    x->finishing = false;
    for (uint32_t n = 3 + draw(t, 6); n; n--)
        take_step(t);
    for (x->finishing = true; x->target_troubled;)
        fiber_sleep(10 * MS);
    finish(t);
    check_converged(t, first_serial);
    for (uint32_t side = 0; side < SIDES; side++)
        actor_end(&t->actors[side]);
    x->transferring = false;
}
