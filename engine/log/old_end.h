// Keeps a standalone broker from reusing offsets after a log has lost its last records, as when a segment file was removed. New records
// get offsets from the *old end* on, the log end offset before the loss. Otherwise they would get offsets that consumer groups have
// committed, and be skipped.
//
// Until the next append the log ends where its files do, and only an empty file FROM-UPTO.lost keeps the old end. So retention,
// compaction and snapshots never pass the lost offsets, and the operator may put the files back. The next append first creates
// FROM-UPTO.skipped, and then rolls at the old end. From then on the log's state lacks the lost batches for good, and startup refuses
// their files.
//
// A cluster node ignores both files. The functions run on the log's reactor, and are defined in recover/old_end.c.
#ifndef SLUICE_ENGINE_LOG_OLD_END_H
#define SLUICE_ENGINE_LOG_OLD_END_H

#include "engine/base/err.h"

struct log;
struct recover_dir;

// Returns whether `name` is that of a .lost or .skipped file.
bool old_end_is_file(const char *name);
// Fiber, before recovery changes a segment. Sets l->old_end from the file names. `by_journal` means that the last process crashed, so the
// journal says which segments the log has. Returns 0; -EEXIST, with the remedy in `err`, if lost records are back and cannot be served;
// or another -errno.
int old_end_load(struct log *l, const struct recover_dir *d, bool by_journal, char *err, size_t cap);
// Fiber, after recovery. Durably notes that the log once ended at `end`, or at a later offset that is known already. 0 or -errno.
int old_end_keep(struct log *l, int64_t end);

// Returns the old end if the next append has to move the log's end there, or else -1.
int64_t old_end_ahead(const struct log *l);
// Fiber; holds space_lock. Before the roll at the old end: creates the .skipped file, and removes the indexes and snapshots of the lost
// segments. 0 or -errno.
int old_end_prepare_roll(struct log *l);
// Returns whether the log has rolled at the old end, and no batch has followed. A consumer cannot reach such an end.
bool old_end_lacks_batch(const struct log *l);

#endif
