// A check at startup for log directories whose older records Apache Kafka has moved to remote storage (KIP-405). Those are in a plugin's
// own format, which Sluice cannot read. Serving such a directory would record the first local offset as the log start offset, and Kafka
// would later delete the remote segments. So startup fails instead.
#ifndef SLUICE_ENGINE_META_TIERED_H
#define SLUICE_ENGINE_META_TIERED_H

#include <stddef.h>

// Fiber. Changes no file, so it can run before recovery. `meta_dir` holds the metadata log; `dirs` are the log directories that have no
// journal of Sluice. Returns 0; -EINVAL if a partition of a topic with remote.storage.enable=true has no local segment for its log start
// offset, unless Sluice has tiered it; or -ENOMEM. Errors come with a text in `err`. Unreadable files are left to recovery, which reports
// them.
int tiered_check(const char *meta_dir, const char *const *dirs, size_t dirs_n, char *err, size_t cap);

#endif
