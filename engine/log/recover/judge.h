// Startup judges each log once: log_compare says what it lacks, and log_verdict_of what to do about that.
// Both are pure. docs/internals/dirs.md has them as tables.
#ifndef SLUICE_ENGINE_LOG_RECOVER_JUDGE_H
#define SLUICE_ENGINE_LOG_RECOVER_JUDGE_H

#include "engine/base/uuid.h"

// What the journal, sluice.sizes or Kafka's checkpoints know of a log. -1: not known.
struct log_expected {
    int dir; // the number of the log directory that knows the end
    int64_t start, end, bytes, epoch;
    int64_t first_dirty; // how far it was compacted when it had those bytes
    int64_t epochs_crc;  // of its leader epochs
    int64_t least_epoch; // a copy with an earlier one has missed a run
    bool existed;        // it has had records
    bool by_journal;     // the journal is the source, so the last run has crashed
    bool committed;      // the high watermark was at the end
};
#define LOG_NOTHING_EXPECTED                                                                                 \
    ((struct log_expected){.dir = -1, .start = -1, .end = -1, .bytes = -1, .epoch = -1, .least_epoch = -1})

enum log_compaction { LOG_NOT_COMPACTED, LOG_COMPACTED, LOG_POLICY_UNKNOWN };

// What the files hold. Zeroed: there is no log.
struct log_found {
    bool exists;
    int64_t start, end, bytes, epoch, first_dirty; // end and epoch -1: not known
    int64_t epochs_start;                          // of leader-epoch-checkpoint, which retention trims
    int64_t snapshot_end;                          // a clean shutdown leaves a producer snapshot at the end
    int64_t gap_from, gap_upto; // the first offsets between segments; equal: there are none
    bool gap_is_unsure;         // compaction may have left that gap, and the loss be in another
    bool lacks_bytes;           // the closed segments are smaller than the journal noted
    bool has_lone_index;        // an index has no segment
    int64_t lone_index;         // its base offset
    enum log_compaction compaction;
};

enum log_finding {
    LOG_WHOLE,
    LOG_UNKNOWN, // nothing is expected, and nothing is wrong
    LOG_FRONT_MISSING,
    LOG_GAP,
    LOG_GAP_UNLESS_COMPACTED,
    LOG_END_EMPTY, // the last records are missing, but the log still ends after them
    LOG_END_MISSING,
    LOG_ABSENT,
    LOG_OLDER_COPY,
    LOG_FINDINGS
};
struct log_loss {
    enum log_finding finding;
    int64_t from, upto; // the first offsets that are missing; equal: not known
};

enum log_mode {
    LOG_STANDALONE,
    LOG_DISPLACED, // standalone, and a missing directory may have the real log
    LOG_REPLICA,   // on a cluster node
    LOG_MODES
};
enum log_verdict {
    LOG_SERVE,
    LOG_WARN,       // and serve what is left
    LOG_OFFLINE,    // until the directory returns, or `sluice log give-up`
    LOG_REFUSE,     // to start
    LOG_REPAIR,     // from the other replicas, which are elected first
    LOG_ASK_POLICY, // the same, unless the metadata says that the topic is compacted
    LOG_REPORT_LOST,
};

struct log_loss log_compare(const struct log_expected *e, const struct log_found *f);
// Which of two log directories is LOG_OLDER_COPY, by the generation that one stores and the one that the metadata log's expects of it
// (-1: not known). A crash may leave the former one ahead.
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
// Without I/O, so it finds no gap.
struct log_found log_outline(const struct log *l);
// Of a recovered log. This reads the end of each segment whose size neither `e` nor the journal confirms, and sets `lacks_end`.
struct log_found log_measure(struct log *l, const struct log_expected *e);
// Of a partition's directory, which is not changed. One that cannot be listed has no log.
struct log_found log_measure_files(const char *dir, bool compacted);
// Whether an index without a segment lies in a gap of the log. Compaction leaves none there, so its segment was removed,
// and the one before it gets `lacks_end`.
bool log_note_lone_index(struct log *l, int64_t base);
// Lowers the start of a recovered log, with an empty segment for the repair to fill. 0 or -errno.
int log_reopen_front(struct log *l, int64_t start);
// Once the log has its settings: the next segment from index *i on that needs the repair. No suspension.
// An only replica starts after a missing front instead.
bool log_next_finding(struct log *l, bool only_replica, uint32_t *i, struct log_damage *out);

#endif
