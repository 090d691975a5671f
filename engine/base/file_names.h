// This header names the files that Sluice adds to Kafka's layout of a log directory. The names are part of
// the data format and never change. docs/internals/files.md says who writes each file, how long it stays
// and what its absence means; the lint checks that page against this list.
//
// The functions do no I/O, and any thread may call them.
#ifndef SLUICE_ENGINE_BASE_FILE_NAMES_H
#define SLUICE_ENGINE_BASE_FILE_NAMES_H

#include "engine/base/err.h"

// In any log directory.
#define OWN_LOCK         "sluice.lock"
#define JOURNAL_DIR      "sluice.journal.d"
#define JOURNAL_FLAG     "sluice.journal.active"
#define JOURNAL_END_FILE "sluice.journal.end"
#define GENERATIONS_FILE "sluice.generation"
#define IOPS_FILE        "sluice.iops"
#define SCRUB_FILE       "sluice.scrub"
#define PROBE_FILE       "sluice.probe"
#define RESCUE_DIR       "rescue"

// In JOURNAL_DIR.
#define JOURNAL_CURRENT_FILE "current"
#define BALLAST_FILE         "ballast"
#define REUSE_BALLAST_PREFIX "ballast-reuse-" // and the shard's number

// In the first log directory, or in the one with the metadata log.
#define CONSOLE_TOKEN_FILE "sluice.token"
#define CONSOLE_URL_FILE   "sluice.console.url"
#define META_FIRST_USERS   "bootstrap-users.checkpoint"
#define RESERVE_FILE       "sluice.reserve"
#define MEMBERSHIP_FILE    "sluice.quorum"
#define REJOIN_FILE        "sluice.rejoin"
#define INCARNATION_FILE   "sluice.incarnation"
#define PROGRESS_FILE      "sluice.progress"
#define LOG_SIZES_FILE     "sluice.sizes"
#define CLOCK_FILE         "sluice.clock"
#define DOUBT_FILE_NAME    "sluice.doubt"
#define METADATA_LOST_FILE "sluice.metadata.lost"
#define KEEPER_MARK        "sluice.zookeeper"
#define TIER_BINDING_FILE  "sluice.remote.store"
#define TIER_OWN_DIR       "sluice.tier.d"
#define TOMBSTONES_FILE    "sluice.tier.deleted"
#define TIER_HOLDS_FILE    "sluice.tier.holds"
#define TIER_RUNS_FILE     "sluice.tier.runs"
#define TIER_STARTS_FILE   "sluice.tier.starts"

// In a partition's directory.
#define RLOG_TAIL         "sluice.tail"
#define TIER_FILE_NAME    "sluice.tier"
#define ABORTED_SUMS_FILE "sluice.aborted"
#define ABORTED_COPY_FILE "sluice.aborted.copy"
#define DELETED_FILE      "sluice.removed"
#define SPARE_SUFFIX      ".spare.deleted"
#define REUSED_SUFFIX     ".reused.deleted"
#define GIVEN_UP_SUFFIX   ".given-up"
#define LOST_SUFFIX       ".lost"
#define SKIPPED_SUFFIX    ".skipped"
#define MOVE_MARK         "00000000000000000000.moving.deleted"

// In the directory with a deleted topic's group offsets.
#define DELETED_GROUPS_FILE "sluice.groups"

SL_EXTERN_C_BEGIN

enum { FILE_OFFSET_DIGITS = 20 };
// Returns the offset that begins a name such as 00000000000000000042.log, or -1. The rest of the name is at
// FILE_OFFSET_DIGITS.
int64_t file_name_offset(const char *name);
// The same for the name of a segment's .log file; -1 for any other name.
int64_t file_segment_base(const char *name);

// A metadata snapshot is named by the offset after its last record and by that record's epoch (KIP-630).
// The parser returns false for any other name.
bool file_parse_snapshot(const char *name, int64_t *offset, int32_t *epoch);
void file_snapshot_path(char *out, size_t cap, const char *dir, int64_t offset, int32_t epoch);

SL_EXTERN_C_END

#endif
