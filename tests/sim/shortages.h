// `--with shortages`: machines run short of descriptors and memory, now and then or altogether for up to 20 seconds, while
// their disks are sound. No directory goes offline for that, and no broker that serves ends; writes go on when it is over. A
// start or a stop may give up. That every acknowledged record is there is the model's to check, as always.
#ifndef SLUICE_TESTS_SIM_SHORTAGES_H
#define SLUICE_TESTS_SIM_SHORTAGES_H

#include "tests/sim/run.h"

static inline bool shortages_on(const struct run *r)
{
    return r->with & WITHOUT_SHORTAGES;
}

// From now on some calls fail, or none.
void shortages_scatter(struct run *r, struct sim_host *h);
// The same, and in one of `one_in` cases all that need a descriptor, memory, or either, for `most_ns` at most. Returns how long.
uint64_t shortages_strike(struct run *r, struct sim_host *h, uint32_t one_in, uint64_t most_ns);
void shortages_end(struct sim_host *h);

// Of a single broker. A life begins; it serves, and time passes. True: the story is to go on until the shortage has healed.
void shortages_at_start(struct run *r);
bool shortages_while_serving(struct run *r);
// Time passes until that shortage is over.
void shortages_outlast(struct run *r);
// `rc` is why a start or a stop failed: it has to be a shortage, and one that has lasted.
void shortages_check_gave_up(struct run *r, int rc, const char *text);

// Of a machine in a cluster, where a shortage may follow another at once.
struct shortage_spell {
    uint64_t since, until;
};
// A strike of `ns` has just begun.
void shortage_spell_add(const struct run *r, struct shortage_spell *s, uint64_t ns);
// Whether `rc` is a shortage, and the spell has lasted for as long as a start or a stop waits.
bool shortage_spell_explains(const struct run *r, const struct shortage_spell *s, int rc);

#endif
