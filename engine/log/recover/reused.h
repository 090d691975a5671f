// Handles reused segment files in a directory that no running log owns: at startup, and in *strays*, the partition directories that were
// set aside with the suffix -stray. All functions run in fibers.
//
// A reused file is a deleted segment's file that a new segment overwrites (engine/log/reuse.h). After a crash it still has *old bytes*,
// deleted batches, behind the new ones. Its *marker*, a small file beside it, has the timestamp that distinguishes the two (S19).
#ifndef SLUICE_ENGINE_LOG_RECOVER_REUSED_H
#define SLUICE_ENGINE_LOG_RECOVER_REUSED_H

#include <stdint.h>

struct log;
struct log_env;
struct recover_dir;

// Flags the log's segments that have a marker in the listing `d` as reused. The deadline for removing their old bytes is not stored, so
// it is now. 0 or -errno.
int reused_mark_segments(struct log *l, const struct recover_dir *d);
// At the end of a recovery. Truncates closed segments to their records, and removes all markers except that of the active segment and
// that of a torn one (log_drop_torn). 0 or -errno.
int reused_settle(struct log *l, const struct recover_dir *d);
// Returns the byte position at which the new batches end in the reused segment `base` of `dir`, whose file has `bytes`; or -errno.
int64_t reused_measure(const char *dir, int64_t base, uint64_t bytes);

// Removes deleted records from the strays and the deleted topics in the log directory `dir`: the files of deleted segments, and the old
// bytes of reused files. A failure is logged, and the next startup tries again. Call it only while the shard runs: until then a journal
// may need the bytes behind a hole.
void reused_clean_strays(struct log_env *env, const char *dir);

#endif
