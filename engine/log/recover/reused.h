// Reused segment files (S19) in a directory that no running log owns: at a start, and in strays. Fibers.
#ifndef SLUICE_ENGINE_LOG_RECOVER_REUSED_H
#define SLUICE_ENGINE_LOG_RECOVER_REUSED_H

#include <stdint.h>

struct log;
struct log_env;
struct recover_dir;

// Marks those of the log's segments that have a marker in `d`. Their deadline is now, since it is not stored. 0 or -errno.
int reused_mark_segments(struct log *l, const struct recover_dir *d);
// At the end of a recovery. Leaves no marker but that of the active segment, and of a torn one (log_drop_torn). 0 or -errno.
int reused_settle(struct log *l, const struct recover_dir *d);
// Where the new batches end in the marked segment `base` of `dir`, whose file has `bytes`; or -errno.
int64_t reused_measure(const char *dir, int64_t base, uint64_t bytes);

// Removes what the strays and deleted topics in the log directory `dir` hold of deleted segments: their files, and the old bytes of
// reused ones. A failure is logged, and the next start tries again. Only while the shard runs: until then a journal may need the bytes
// behind a hole.
void reused_clean_strays(struct log_env *env, const char *dir);

#endif
