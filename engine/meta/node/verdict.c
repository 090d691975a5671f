#include "engine/meta/node/verdict.h"

#include "engine/base/canary.h"

static struct verdict with_best_copy(enum verdict_action action, const struct replica_facts *f)
{
    if (f->named >= 0 && (!f->copies || f->copies >> f->named & 1))
        return (struct verdict){.action = action, .dir = f->named};
    return (struct verdict){.action = action, .dir = f->copies ? f->longest : VERDICT_ANY_DIR};
}

// Kafka's controllers keep a LOST replica in the ELR. It would be elected as soon as it names a directory.
// Kafka's also elect the last known leader once the ELR is empty, and up to 4.2 any assignment empties it.
static bool doubt_has_ended(const struct replica_facts *f)
{
    bool electable = f->electable || (f->led_last && !f->has_leader && !f->only_original);
    if (!electable || SL_CANARY(DOUBT_ENDS_ELIGIBLE))
        return true;
    return f->has_leader ? f->in_sync || f->caught_up : f->given_up;
}

// The missing directory may have records that no other replica has, and LOST would erase its name.
static bool awaits_directory(const struct replica_facts *f)
{
    if (f->given_up || (SL_CANARY(MISSING_DIR_IS_EMPTY) && !f->copies))
        return false;
    if (f->dir_offline)
        return true;
    return !f->has_leader && (f->sole || f->electable || f->led_last || f->only_original || f->copies);
}

// Without a copy in the named directory, a single one elsewhere was moved by hand, or its move was undone.
static bool is_intact(const struct replica_facts *f)
{
    bool several = (f->copies & (f->copies - 1)) != 0;
    return !f->is_short && (f->named == NAMED_NOTHING || f->copies >> f->named & 1 || !several);
}

static struct verdict of_unsynced(const struct replica_facts *f)
{
    struct verdict v = with_best_copy(VERDICT_REPORT_LOST, f);
    if (f->marked)
        v.action = doubt_has_ended(f) || f->resumes ? VERDICT_SERVE : VERDICT_CATCH_UP;
    v.marks = v.dir != VERDICT_ANY_DIR;
    return v;
}

struct verdict verdict_of(const struct replica_facts *f)
{
    if (f->named == NAMED_MISSING && f->copies && SL_CANARY(ANY_COPY_SERVES))
        return with_best_copy(VERDICT_SERVE, f);
    bool unknown_place = f->named == NAMED_LOST && f->sole && f->dir_offline && !f->copies;
    if ((f->named == NAMED_MISSING || unknown_place) && awaits_directory(f))
        return (struct verdict){.action = VERDICT_WAIT, .dir = VERDICT_ANY_DIR};
    if (f->sole) // whatever it has is all that is left of the partition
        return with_best_copy(VERDICT_SERVE, f);
    if (f->named == NAMED_LOST)
        return with_best_copy(doubt_has_ended(f) ? VERDICT_SERVE : VERDICT_CATCH_UP, f);
    if (f->named != NAMED_MISSING && is_intact(f))
        return f->marked || f->unsynced ? of_unsynced(f) : with_best_copy(VERDICT_SERVE, f);
    return (struct verdict){.action = VERDICT_REPORT_LOST, .dir = VERDICT_ANY_DIR};
}
