// A recall makes the tiered logs of a stopped broker whole again, and its directories those of a broker
// without tiering.
//
//   1. Plan each partition: fitting objects from its local start down to its log start. Nothing is written unless all have them.
//   2. Stage them as segments, and read these back. A local segment that begins below the local start gets its tail staged.
//   3. For each partition: the tail takes its name, all files below the local start go, and the staged segments take their names.
//      Before that, log-start-offset-checkpoint gets the local start if it lacks it.
//   4. In each directory that has a row for the partition, that file gets the log start. Only now do the new segments count.
//   5. The files sluice.tier say that no record is remote. Then data format 5 goes, and then these files.
// A broker can start after a crash at any point. The next run keeps what was staged, and repeats step 3 if step 4 did not follow.
#ifndef SLUICE_ENGINE_META_TIER_RECALL_H
#define SLUICE_ENGINE_META_TIER_RECALL_H

#include "engine/log/format/textfiles.h"
#include "engine/meta/tier/survey.h"

struct store;

struct tier_recalled {
    const struct offset_checkpoint *partition; // with its log start
    int64_t records;
    uint32_t segments;
    uint64_t bytes;
};

struct tier_recall {
    const struct config *cfg;
    struct store *const *dirs; // all of log.dirs: open, and cleanly stopped
    uint32_t dirs_n;
    // Sets the next two; called once, if the store is needed. 0, or a -errno with `err`.
    int (*connect)(struct tier_recall *x);
    struct bucket_port *port;
    const char *cluster_id, *store_name;
    // These may be NULL. `set_time` sets a file's time of modification: 0 or -errno. `report` is called for each partition that is done.
    int (*set_time)(const char *path, int64_t ms);
    int (*free_space)(const char *dir, uint64_t *size, uint64_t *usable); // as io_space
    void (*progress)(void *arg, uint64_t bytes, uint64_t of);
    void (*report)(void *arg, const struct tier_recalled *partition);
    void *arg;
    char err[2000];
};

// Fiber; files only by fio_*. Writes nothing to the store. 0, or a -errno with x->err.
int tier_recall(struct tier_recall *x);

#endif
