// Decides what a cluster node does with one of its replicas, from the copies on its disks and the directory that the metadata names. The
// result is the *verdict*; verdict.h has the inputs. The first case that applies counts:
//
// 1. The named directory is missing, and may return or hold the only records: wait for it.
// 2. The partition has no other replica: serve whatever is left.
// 3. The metadata says LOST: follow the leader, and name a real directory again once that is safe.
// 4. The log is intact: serve it. If it may lack cached records or has a gap, treat it as in 3 and 5, but with the directory's *unsynced
//    id* in place of LOST. A replica with that id in the metadata is *marked*.
// 5. Otherwise the log may have lost records: report it as LOST, so that no controller elects it.
#include "engine/meta/node/verdict.h"

#include "engine/base/canary.h"

// Prefers the named directory, unless only other directories have a copy. Then the longest copy is taken.
static struct verdict with_best_copy(enum verdict_action action, const struct replica_facts *f)
{
    if (f->named >= 0 && (!f->copies || f->copies >> f->named & 1))
        return (struct verdict){.action = action, .dir = f->named};
    return (struct verdict){.action = action, .dir = f->copies ? f->longest : VERDICT_ANY_DIR};
}

// Returns whether a LOST or marked replica may name its directory again. Kafka's controllers keep such a replica in the ELR, and would
// elect it as soon as it does. They also elect the last known leader once the ELR is empty, and up to 4.2 any assignment empties it.
static bool doubt_has_ended(const struct replica_facts *f)
{
    bool electable = f->electable || (f->led_last && !f->has_leader && !f->only_original);
    if (!electable || SL_CANARY(DOUBT_ENDS_ELIGIBLE))
        return true;
    return f->has_leader ? f->in_sync || f->caught_up : f->given_up;
}

// Returns whether to wait for a missing directory. It may have records that no other replica has, and LOST would erase its id from the
// metadata.
static bool awaits_directory(const struct replica_facts *f)
{
    if (f->given_up || (SL_CANARY(MISSING_DIR_IS_EMPTY) && !f->copies))
        return false;
    if (f->dir_offline)
        return true;
    return !f->has_leader && (f->sole || f->electable || f->led_last || f->only_original || f->copies);
}

// Returns whether the log is not known to be short, and it is clear which copy to use. If the named directory has no copy, a single copy
// elsewhere was moved by hand, or its move was undone.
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
    // Whatever this node has is all that is left of the partition.
    if (f->sole)
        return with_best_copy(VERDICT_SERVE, f);
    if (f->named == NAMED_LOST)
        return with_best_copy(doubt_has_ended(f) ? VERDICT_SERVE : VERDICT_CATCH_UP, f);
    if (f->named != NAMED_MISSING && is_intact(f))
        return f->marked || f->unsynced ? of_unsynced(f) : with_best_copy(VERDICT_SERVE, f);
    return (struct verdict){.action = VERDICT_REPORT_LOST, .dir = VERDICT_ANY_DIR};
}
