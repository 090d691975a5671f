// Damages or removes files in the metadata log's directory.
#ifndef SLUICE_TESTS_SIM_METADATA_LOSS_H
#define SLUICE_TESTS_SIM_METADATA_LOSS_H

#include "tests/sim/run.h"

// `dir` is the log directory. All are durable at once.
// One to three files get a flipped bit, zeros, a shorter length or are removed; or the whole directory is removed.
void metadata_loss_draw(struct run *r, struct sim_host *host, const char *dir);
// One file whose name ends in `suffix` (NULL: any), which may also get an unreadable sector.
void metadata_loss_strike(struct run *r, struct sim_host *host, const char *dir, const char *suffix);
// `name` is "/FILE", or "" for the directory.
void metadata_loss_remove(struct run *r, struct sim_host *host, const char *dir, const char *name);

#endif
