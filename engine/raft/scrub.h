// These functions scrub a metadata log: they read its files to find *damage*, that is, a corrupt, unreadable or missing file
// (docs/DISKS.md). They run in a fiber on the log's reactor.
#ifndef SLUICE_ENGINE_RAFT_SCRUB_H
#define SLUICE_ENGINE_RAFT_SCRUB_H

#include "engine/base/err.h"

#include <errno.h>

struct raft;

// Lets the caller limit the rate of a pass, or end it.
struct raft_pace {
    // Called after each read, of about 64 KiB or one batch. No lock is held, so it may wait. Returning false ends the pass.
    bool (*after_read)(void *arg, size_t bytes);
    void *arg;
};

// Whether the result of reading a file that has to exist means that it is damaged, unreadable or missing.
static inline bool raft_is_damage(int rc)
{
    return rc == -EUCLEAN || rc == -EIO || rc == -ENOENT;
}
// Logs and counts such a result.
void raft_report_damage(int rc, const char *path);

// Checks that a snapshot's file is whole. With `pace` it reads from the disk, and with NULL through the page cache. Returns 0, -EUCLEAN
// if the file is corrupt, -ECANCELED if `pace` has ended the check, or another -errno.
int raft_scrub_snapshot(const char *path, const struct raft_pace *pace);
// Compares all files of a started quorum with its state in memory. After damage raft_snapshot_due is true, and that snapshot repairs it.
void raft_scrub(struct raft *q, const struct raft_pace *pace);

#endif
