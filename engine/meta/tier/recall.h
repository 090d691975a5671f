// `sluice tier recall` downloads all remote records of a stopped broker into its log directories. Afterwards the logs are whole, and the
// directories are those of a broker without tiering, which Kafka can open too. A partition's *local start* is its first offset on the
// disk, and to *stage* a segment is to write it under a name that no broker reads (staging.h).
//
//   1. Plan each partition: choose objects with its leader epochs from its local start down to its log start. Nothing is written unless
//      all partitions have such objects.
//   2. Stage the objects as segments, and read these back. If a local segment begins below the local start, stage its *tail*, the batches
//      from the local start on, as a segment too.
//   3. For each partition: the tail gets its real name, all files below the local start are removed, and the staged segments get their
//      names. Before that, log-start-offset-checkpoint gets the local start if it lacks it.
//   4. In each directory that has a line for the partition, that file gets the log start. Only now do the new segments count.
//   5. The files sluice.tier say that no record is remote. Then meta.properties loses data format 5, and then those files are removed.
//
// A broker can start after a crash at any point. The next recall keeps what was staged, and repeats step 3 if step 4 did not follow.
#ifndef SLUICE_ENGINE_META_TIER_RECALL_H
#define SLUICE_ENGINE_META_TIER_RECALL_H

#include "engine/log/format/textfiles.h"
#include "engine/meta/tier/survey.h"

struct store;

// The result for one partition.
struct tier_recalled {
    const struct offset_checkpoint *partition; // its name, and its log start as `offset`
    int64_t records;                           // the number of offsets that were recalled
    uint32_t segments;
    uint64_t bytes; // the size of the objects that they came from
};

struct tier_recall {
    const struct config *cfg;
    struct store *const *dirs; // all of log.dirs: open, and cleanly stopped
    uint32_t dirs_n;
    // Sets `port`, `cluster_id` and `store_name`. It is called once, and only if the store is needed. Returns 0, or a -errno with `err`.
    int (*connect)(struct tier_recall *x);
    struct bucket_port *port;
    const char *cluster_id, *store_name;
    // These four may be NULL. `set_time` sets a file's modification time, in wall-clock ms, and returns 0 or -errno. `progress` gets the
    // bytes downloaded so far and their total. `report` is called for each partition that is done.
    int (*set_time)(const char *path, int64_t ms);
    int (*free_space)(const char *dir, uint64_t *size, uint64_t *usable); // as io_space
    void (*progress)(void *arg, uint64_t bytes, uint64_t of);
    void (*report)(void *arg, const struct tier_recalled *partition);
    void *arg;
    char err[2000];
};

// Fiber; it accesses files only through fio_*. Writes nothing to the store. Returns 0, or a -errno with a text in x->err.
int tier_recall(struct tier_recall *x);

#endif
