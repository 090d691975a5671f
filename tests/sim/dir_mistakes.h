// The operator of a standalone broker with several log directories errs between its runs: he mounts the wrong disks, leaves procedures
// half done, and files are damaged or removed. When a startup is refused, he does what its message says, or restores the file.
//
// Nothing of that destroys the last copy of a record. So a partition may be offline and a startup refused, but nothing may be lost.
// All dir_mistakes functions but dir_mistakes_idled take NULL, for a story without mistakes.
#ifndef SLUICE_TESTS_SIM_DIR_MISTAKES_H
#define SLUICE_TESTS_SIM_DIR_MISTAKES_H

#include "tests/sim/broker_life.h"

#define DIR_UNOPENABLE "/not-a-directory"

// NULL in two seeds of three, unless --with or --without says otherwise.
struct dir_mistakes *dir_mistakes_create(struct run *r);
// While no broker runs. When it is calm, he mounts all disks.
void dir_mistakes_before_start(struct dir_mistakes *m);
// True: he has mounted all disks, and wants to see a run serve before he gives up the partitions that still wait.
bool dir_mistakes_try_all_disks(struct dir_mistakes *m);
void dir_mistakes_served(struct dir_mistakes *m, struct blife *l);
// After a failed startup has ended. True: a mistake explains the error. A refusal without a cause fails the seed.
bool dir_mistakes_refused(struct dir_mistakes *m, int rc, const char *text);
// Whether partitions may be offline or unreadable in this run, although all disks work.
bool dir_mistakes_pending(const struct dir_mistakes *m);

// A file loses its bytes from `position` on, or gets zeros there. The whole one is kept as `saved`.
void dir_damage_tail(struct sim_host *host, const char *path, uint64_t position, bool zeroed,
                     const char *saved);

enum run_ending { ENDING_ANY, ENDING_CLEAN, ENDING_IDLE_KILL };
// How the run that serves is to end, for mistakes that need a clean shutdown or a journal without writes in flight.
enum run_ending dir_mistakes_ending(struct dir_mistakes *m);
void dir_mistakes_idled(struct dir_mistakes *m, struct blife *l); // before that kill

#endif
