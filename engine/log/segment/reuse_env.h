// What a shard and a segment keep of the reuse of segment files; reuse.h describes it.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_REUSE_ENV_H
#define SLUICE_ENGINE_LOG_SEGMENT_REUSE_ENV_H

#include "engine/base/list.h"

struct log_env;

struct reuse_config {
    uint64_t bytes; // of the files that wait on one disk; 0: no file is reused
    uint64_t ns;    // from a segment's deletion until the removal of its bytes begins
};

struct reuse_env {
    struct reuse_config cfg;
    struct list_node waiting; // files of all logs, by their deadlines
    uint64_t due;             // no reused segment has an earlier deadline; UINT64_MAX: none has any
    uint64_t short_since;     // when space became short, which ends all deadlines; UINT64_MAX: it is not
    bool has_strays;          // its directory may have new ones (recover/reused.h)
    bool warned;              // that a file system does not overwrite in place
    bool may_share;   // a copy can share the blocks of its files, so none is reused without a ballast (S8)
    uint64_t ballast; // bytes; 0: it has none
    // Fiber. Makes the ballast, if there is space for it.
    void (*make_ballast)(struct log_env *env);
};

struct segment_reuse {
    bool marked;       // its file may hold old bytes, and has a marker. Otherwise all is 0
    int64_t old_ms;    // each of its batches has a later timestamp; INT64_MAX: it takes no more
    uint32_t written;  // the file's blocks below this position were written before
    uint64_t deadline; // for the old bytes, monotonic ns
    uint64_t number;   // in the file's name, while that is still the deleted segment's
};

#endif
