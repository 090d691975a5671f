// The table that decides what a broker does about a slow or failed replica, disk or link. A rule applies if its symptom has lasted for
// `after_ms` and all its facts hold. The first such rule gives the remedy, and without one nothing is done. remedy.h explains each value.
#include "engine/shard/health/remedy.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"

// A change of leader costs clients something, so a brief slowdown must not cause one.
enum { LASTING_MS = 3000 };

static const struct rule {
    enum symptom symptom;
    uint32_t after_ms;
    unsigned facts;
    enum remedy remedy;
} RULES[] = {
    {SYMPTOM_SLOW_FOLLOWER, 0, FACT_OTHERS_SUFFICE | FACT_WRITTEN, REMEDY_EXCLUDE},
    {SYMPTOM_ON_PROBATION, 0, FACT_RECOVERED | FACT_MEMBER_FAILS, REMEDY_END_PROBATION},
    {SYMPTOM_ON_PROBATION, 0, FACT_OTHERS_SUFFICE, REMEDY_EXCLUDE},
    {SYMPTOM_SLOW_LEADER, LASTING_MS, FACT_FRAGILE_TOPIC, REMEDY_NONE},
    {SYMPTOM_SLOW_LEADER, LASTING_MS, FACT_OTHERS_SUFFICE, REMEDY_HAND_OVER},
    {SYMPTOM_SLOW_LEADER, 0, FACT_OTHERS_SUFFICE, REMEDY_ALERT_QUORUM},
    // The delay gives the broker's leaders time to begin draining (hand_over.h).
    {SYMPTOM_FAILED_REPLICA, 200, 0, REMEDY_HAND_OVER},
    {SYMPTOM_SLOW_CONTROLLER, 300, FACT_NO_RECENT_HAND_OVER | FACT_SAME_BATCH, REMEDY_HAND_OVER},
    {SYMPTOM_SLOW_CONTROLLER, 100, FACT_NO_RECENT_HAND_OVER | FACT_SLOW_LOG_DIR, REMEDY_HAND_OVER},
    {SYMPTOM_CONTROLLER_LINK, 1500, FACT_NO_RECENT_HAND_OVER | FACT_OTHERS_SUFFICE, REMEDY_HAND_OVER},
    {SYMPTOM_DEAD_LINK, LASTING_MS, 0, REMEDY_HAND_OVER},
};

enum remedy remedy_for(enum symptom symptom, uint64_t lasted_ns, unsigned facts)
{
    if (SL_CANARY(HICCUP_MOVES_LEADER) && symptom == SYMPTOM_SLOW_LEADER)
        lasted_ns = UINT64_MAX;
    for (const struct rule *r = RULES; r < RULES + SL_ARRAY_LEN(RULES); r++)
        if (r->symptom == symptom && lasted_ns >= r->after_ms * MS && (facts & r->facts) == r->facts)
            return r->remedy;
    return REMEDY_NONE;
}
