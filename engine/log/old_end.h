// A standalone broker's log that has lost its last records gives new ones the offsets from its old end on. Otherwise they would get
// offsets that groups have committed, and be skipped.
//
// Until the next append the log ends where its files do, and only an empty file FROM-UPTO.lost keeps the old end. So retention,
// compaction and snapshots never pass the lost offsets, and the files may be put back. The next append first creates FROM-UPTO.skipped,
// and then rolls at the old end. From then on the log's state lacks the lost batches for good, and a start refuses their files.
//
// A cluster node ignores both files. On the log's reactor.
#ifndef SLUICE_ENGINE_LOG_OLD_END_H
#define SLUICE_ENGINE_LOG_OLD_END_H

#include "engine/base/err.h"

struct log;
struct recover_dir;

bool old_end_is_file(const char *name);
// Fiber, before recovery changes a segment. Reads the old end. `by_journal`: the journal says which segments the log has.
// 0; -EEXIST, with the remedy in `err`: lost records are back, and cannot be served; another -errno.
int old_end_load(struct log *l, const struct recover_dir *d, bool by_journal, char *err, size_t cap);
// Fiber, after recovery. Durably notes that the log once ended at `end`, or at a later offset that is known already. 0 or -errno.
int old_end_keep(struct log *l, int64_t end);

// The old end, if the next append has to move the log's end there; else -1.
int64_t old_end_ahead(const struct log *l);
// Fiber; holds space_lock. Before the roll at that offset. 0 or -errno.
int old_end_prepare_roll(struct log *l);
// Whether the log has rolled there, and no batch has followed. A consumer cannot reach such an end.
bool old_end_lacks_batch(const struct log *l);

#endif
