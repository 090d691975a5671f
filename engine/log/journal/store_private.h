// The store's own header: store.c opens and classifies a directory, store_life.c begins and ends lives.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_STORE_PRIVATE_H
#define SLUICE_ENGINE_LOG_JOURNAL_STORE_PRIVATE_H

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/io/reserve.h"
#include "engine/log/journal/replay.h"
#include "engine/log/journal/store.h"

#include <stdatomic.h>

struct store {
    struct reactor *r;
    char *dir;
    char *journal_dir;
    enum store_kind kind;
    int java_lock, flock; // -1: not held
    bool has_identity;
    struct store_identity identity;
    bool has_journal_dir, has_journal_flag, has_clean_file;
    bool no_ballast;       // it was freed for this start
    bool claimed;          // store_claim_ballast has made this run's
    bool takes_unreadable; // store_take_unreadable
    bool has_life;
    struct sl_uuid life; // in force
    uint32_t shards;
    bool has_next;
    struct sl_uuid next; // of the coming store_begin_life
    struct replay *replay;
    struct store_memory memory;
    struct sl_uuid first; // store_limit_memory
    uint64_t first_generations[REACTOR_MAX];
    _Atomic bool tiered, marking;                   // store_mark_tiered
    struct reserve ballast_file;                    // ballast.c
    _Atomic bool borrowing;                         // the holder of its lock has borrowed from it
    _Atomic uint64_t ballast;                       // its full size in bytes; 0: there is none
    _Atomic uint64_t checkpoint_bytes[REACTOR_MAX]; // of each shard's first checkpoint, if a start came now
    uint64_t ballast_base;                          // its bytes without those; written before `ballast`
    _Atomic uint64_t ballast_needed;                // the part of `ballast` that is not spare
    _Atomic int failed;
    _Atomic uint32_t bulk_syncs; // calls of syncfs in flight (bulk.c)
    _Atomic uint32_t bulks;      // that were entered, and have not ended
    _Atomic bool bulk_entering;  // one fiber at a time
    _Atomic uint64_t unsynced;   // bulk_note_unsynced
};

// <dir>/<name> and <journal dir>/<name>; out has SL_PATH_BYTES bytes.
void store_path(const struct store *s, const char *name, char *out);
void store_journal_path(const struct store *s, const char *name, char *out);
// Fiber. Once for a start: removes the ballast, and the files of every run but the one that `current` names. 0 or -errno.
int store_free_space(struct store *s);
// Fiber. If *present, removes <dir>/<name> durably and clears it. 0 or -errno.
int store_remove_file(struct store *s, const char *name, bool *present);
// <journal dir>/<life8>-s<shard>.<suffix>
void store_shard_path(const struct store *s, const struct sl_uuid *life, uint32_t shard, const char *suffix,
                      char *out, size_t cap);
// Fiber. Reads `current`, if there is one. 0, -EUCLEAN, -errno.
int store_read_current(struct store *s, char *err, size_t cap);

#endif
