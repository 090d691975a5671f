// These functions detect log directories whose older records Apache Kafka has moved to remote storage
// (KIP-405), in a plugin's own format. Serving one would record the local log start as the log start offset,
// and Kafka would then delete the remote segments.
#ifndef SLUICE_ENGINE_META_TIERED_H
#define SLUICE_ENGINE_META_TIERED_H

#include <stddef.h>

// Fiber. Only reads, so it runs before recovery. `meta_dir` holds the metadata log; `dirs` are the log directories that have no
// journal of ours. 0; -EINVAL if a partition of a topic with remote.storage.enable=true has no local segment for its log start
// offset, unless Sluice has tiered it; -ENOMEM. Errors come with a text. Unreadable files are left to recovery, which reports them.
int tiered_check(const char *meta_dir, const char *const *dirs, size_t dirs_n, char *err, size_t cap);

#endif
