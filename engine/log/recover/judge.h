// Decides at startup whether a log has lost records, as when files were removed or an old copy was restored, and what to do about that:
// 1. The caller collects what the log should hold (log_expected), and measures what its files hold (log_found, measure.c).
// 2. log_compare gives the *finding*: what the log lacks.
// 3. log_verdict_of gives the *verdict*: whether to serve the log, warn, repair it, leave it offline, or refuse to start.
//
// The last two functions are pure; tools/broker/recover_judge.c acts on their results. docs/internals/dirs.md has both as tables.
#ifndef SLUICE_ENGINE_LOG_RECOVER_JUDGE_H
#define SLUICE_ENGINE_LOG_RECOVER_JUDGE_H

#include "engine/base/uuid.h"

// What the journal, sluice.sizes or Kafka's checkpoints know of a log. -1: not known.
struct log_expected {
    int dir;                          // the number of the log directory that knows the end
    int64_t start, end, bytes, epoch; // start and end offset, size of the segments, latest leader epoch
    int64_t first_dirty;              // the offset up to which the log was compacted when it had those bytes
    int64_t epochs_crc;               // the CRC of its leader epochs
    int64_t least_epoch;              // a copy whose latest epoch is lower has missed a run of the broker
    bool existed;                     // the log has had records
    bool by_journal;                  // the journal is the source, so the last run has crashed
    bool committed;                   // the high watermark was at the end
};
#define LOG_NOTHING_EXPECTED                                                                                 \
    ((struct log_expected){.dir = -1, .start = -1, .end = -1, .bytes = -1, .epoch = -1, .least_epoch = -1})

enum log_compaction { LOG_NOT_COMPACTED, LOG_COMPACTED, LOG_POLICY_UNKNOWN };

// What the files hold. Zeroed: there is no log.
struct log_found {
    bool exists;
    // These mean the same as in log_expected. `end` and `epoch` are -1 if not known.
    int64_t start, end, bytes, epoch, first_dirty;
    int64_t epochs_start; // the first offset in leader-epoch-checkpoint, which retention trims
    // The offset of the newest producer snapshot. A clean shutdown leaves one at the log's end.
    int64_t snapshot_end;
    int64_t gap_from, gap_upto; // the first range of offsets missing between segments; equal: none
    bool gap_is_unsure;         // compaction may have left that gap, and the loss may be in another
    bool lacks_bytes;           // the closed segments are smaller than the journal noted
    bool has_lone_index;        // an index file has no segment file
    int64_t lone_index;         // the base offset of that index
    enum log_compaction compaction;
};

enum log_finding {
    LOG_WHOLE,                // nothing is missing
    LOG_UNKNOWN,              // nothing is expected, and nothing is wrong
    LOG_FRONT_MISSING,        // the first records are missing
    LOG_GAP,                  // records are missing in the middle
    LOG_GAP_UNLESS_COMPACTED, // there is a gap, and the topic's cleanup.policy is not known yet
    LOG_END_EMPTY,            // the last records are missing, but the log still ends after them
    LOG_END_MISSING,          // the log ends earlier than it did
    LOG_ABSENT,               // the log has had records, and its directory is gone
    LOG_OLDER_COPY,           // the files are from before the broker's last run
    LOG_FINDINGS
};
struct log_loss {
    enum log_finding finding;
    int64_t from, upto; // the first range of offsets that is missing; equal: not known
};

enum log_mode {
    LOG_STANDALONE,
    LOG_DISPLACED, // standalone, and a missing log directory may have the real log
    LOG_REPLICA,   // on a cluster node
    LOG_MODES
};
enum log_verdict {
    LOG_SERVE,
    LOG_WARN,        // warn, and serve what is left
    LOG_OFFLINE,     // leave it offline until the directory returns, or `sluice log give-up`
    LOG_REFUSE,      // startup fails
    LOG_REPAIR,      // fetch the missing records from the other replicas, which are elected first
    LOG_ASK_POLICY,  // the same, unless the metadata says that the topic is compacted
    LOG_REPORT_LOST, // report the replica as LOST, so that it must catch up before it can lead
};

struct log_loss log_compare(const struct log_expected *e, const struct log_found *f);
// Finds out whether a data directory or the metadata log's directory was restored from an older copy. Each startup and clean shutdown
// raises a counter, the *generation*. `stored` is the data directory's, and `expected` its copy in the metadata log's directory (-1: not
// known). A crash may leave `stored` one ahead.
enum older_dir { OLDER_NONE, OLDER_DATA_DIR, OLDER_METADATA_DIR };
enum older_dir log_compare_generations(int64_t stored, int64_t expected);
enum log_verdict log_verdict_of(enum log_finding finding, enum log_mode mode, bool by_journal);
const char *log_finding_name(enum log_finding finding);
// Whether `found` is `id` with a few bytes changed. partition.metadata has no checksum, and two random ids are never that close.
bool log_id_is_garbled(const struct sl_uuid *found, const struct sl_uuid *id);

// ---- fibers, during recovery
struct log;
struct log_damage;
// Reads partition.metadata. *id is zero if that is missing or damaged. 0 or -errno.
int log_read_id(const char *dir, struct sl_uuid *id);
// Describes a log from its state in memory. It does no I/O, so it finds no gap.
struct log_found log_outline(const struct log *l);
// Describes a recovered log. Unless the topic is known to be compacted, it reads the end of each segment whose size neither `e` nor the
// journal confirms, and sets `lacks_end` in the segments that a gap follows.
struct log_found log_measure(struct log *l, const struct log_expected *e);
// Describes the files in a partition's directory, without changing them. A directory that cannot be listed has no log.
struct log_found log_measure_files(const char *dir, bool compacted);
// Returns whether an index without a segment, with the base offset `base`, lies in a gap of the log. Compaction leaves no index there, so
// the segment was removed, and the segment before the gap gets `lacks_end`.
bool log_note_lone_index(struct log *l, int64_t base);
// Lowers the start of a recovered log, with an empty segment for the repair to fill. 0 or -errno.
int log_reopen_front(struct log *l, int64_t start);
// Call it once the log has its topic's settings. Finds the next segment from index *i on that needs the repair, and advances *i. Returns
// false if none is left. If the first records are missing on a partition's only replica, the log start moves past them. No suspension.
bool log_next_finding(struct log *l, bool only_replica, uint32_t *i, struct log_damage *out);

#endif
