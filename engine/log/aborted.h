// The aborted transactions of a log, for read_committed fetches: upstream's transaction index.
//
// In memory they are one list of the log, in the order of their markers; on disk each lies in the .txnindex file of the
// segment that holds its marker (txnindex.h). Markers come with appends, and a file is written before the segment is
// finished, before a checkpoint speaks of the marker, and at the end of a recovery: what the journal no longer tells, a
// file does. A segment without aborted transactions has no file.
//
// An entry goes when its marker does, by the log start or by compaction: a reader that was told of a transaction skips
// its producer's records until it meets the marker, so one told of a marker that is not there would skip for ever.
//
// Kafka's entries have no checksum, and a missing file looks like a segment without aborted transactions. So ABORTED_SUMS_FILE has a row
// of 20 bytes for each segment with entries, big-endian: the offsets of the first and the last marker (8 each), and the CRC32C of the
// entries from the one to the other (4). It is written after the indexes. If a row does not match at a start, its segment is read.
// A row that is outdated or damaged only costs that time. Entries without a row, such as Kafka's, are taken as they are.
//
// A small index is replaced as a whole, and a large one is appended to. The appended entries get a second row for their segment, which
// is durable before the append begins, so a torn append is noticed. If the journal still has their markers, a start truncates the index
// to its first row and takes them from there, without reading any batches.
//
// A start would read one file for each segment, so ABORTED_COPY_FILE has the entries of the closed segments once more (aborted_copy.c).
#ifndef SLUICE_ENGINE_LOG_ABORTED_H
#define SLUICE_ENGINE_LOG_ABORTED_H

#include "engine/base/file_names.h"
#include "engine/log/format/producer_state.h"
#include "engine/log/format/txnindex.h"

struct log;

// A row of ABORTED_SUMS_FILE.
struct aborted_sum {
    int64_t lowest, highest;
    uint32_t crc;
};
struct aborted_sums {
    struct aborted_sum *v;
    uint32_t n, cap;
};

// The entries of the markers in [from, upto) have to be read from the batches.
struct aborted_doubt {
    int64_t from, upto;
    const char *why; // static
};

// Zeroed is empty.
struct aborted_list {
    struct aborted_txn *v; // last offsets rise
    uint32_t n, cap;
    int64_t written;           // the files have those whose last offset lies below
    int64_t appending;         // those from `written` to here may be in their file partly
    struct aborted_sums known; // rows that match the list, in order, and need not be computed again
    // Entries of markers below `loaded_end` may come from files without checksums. log_aborted_verify has confirmed those from
    // `verified_from` to `verified_end`, and no transaction that began below `verified_stable` was open there.
    int64_t loaded_end, verified_from, verified_end, verified_stable;
    struct aborted_doubt *doubts; // until log_aborted_recovered
    uint32_t doubts_n, doubts_cap;
    uint32_t uncopied;    // files that were written since ABORTED_COPY_FILE, about
    int64_t last_written; // the base offset of the last of them
    bool damaged;         // a file or a row was, so read_committed waits if a doubt remains
    bool lost;            // log_aborted_recovered reads all batches
    bool sums_stale;      // ABORTED_SUMS_FILE does not describe the files
};
void aborted_list_free(struct aborted_list *x);

// A marker was applied. One that the list has already, or that ended no transaction or committed it, adds nothing.
void log_aborted_add(struct log *l, const struct producer_completed *done);
// Forgets what lies below the log start, and what lies at or above `end`.
void log_aborted_cut_start(struct log *l, int64_t start);
void log_aborted_cut_end(struct log *l, int64_t end);
// Of the markers in [base, next) only `n` are left, at `offsets` (ascending): compaction removed the others.
void log_aborted_keep(struct log *l, int64_t base, int64_t next, const int64_t *offsets, uint32_t n);

// Where the first one begins whose marker is not below the high watermark; INT64_MAX: there is none. After a start or a cut the
// last stable offset may lie beyond it: the producers' state has no transactions that have ended.
int64_t log_aborted_first_unreplicated(const struct log *l);
// A copy of those that began below `end` and whose marker lies below the high watermark, by first offset; *out is malloc'd. 0 or -ENOMEM.
int log_aborted_begun(const struct log *l, int64_t end, struct aborted_txn **out, uint32_t *n);

// What a start has found of a log.
struct aborted_files {
    const int64_t *bases; // of the segments that have a file, ascending
    uint32_t n;
    int64_t first;    // the base offset of the first segment
    int64_t replayed; // the journal will add the markers from this offset on; INT64_MAX: none
    bool has_sums;    // the directory has ABORTED_SUMS_FILE
    bool has_copy;    // and ABORTED_COPY_FILE
};

// Fibers. 0 or -errno.
// Before log_aborted_recovered, which reads the segments of these offsets, and logs `why`. No suspension.
int log_aborted_doubt(struct log *l, int64_t from, int64_t upto, const char *why);
// Reads the files, once, and compares them with their checksums. Those that are damaged become doubts.
int log_aborted_load(struct log *l, const struct aborted_files *files);
// Holds io_lock, or is the recovery. Brings ABORTED_SUMS_FILE up to date. A shortage is no error: the next call tries again.
int log_aborted_write_sums(struct log *l);
// At a start. Reads the entries of the segments at the places [first, end) from their batches. The caller frees `out` (aborted_scan.c).
int log_aborted_scan_segments(struct log *l, uint32_t first, uint32_t end, struct aborted_list *out);
// Holds life_lock. As log_aborted_between for [from, upto), which lies in one finished segment and below the last stable offset, but
// checked against the markers: wrong entries are reported, and corrected in the list and its files. `at_upto`: the producers there.
// -EBADMSG: a batch is damaged; -ECANCELED: the log is closed or truncated.
int log_aborted_verify(struct log *l, int64_t from, int64_t upto, const struct producer_state *at_upto,
                       struct aborted_txn **out, uint32_t *n);
// Holds rewrite_lock, but not life_lock, so retention goes on. The same for all entries of transactions that began below `end`, once
// in a run. 1: the list has changed.
int log_aborted_verify_below(struct log *l, int64_t end);
// Holds life_lock. The same for all entries, whatever was verified before.
int log_aborted_verify_all(struct log *l);
// The entry whose marker is at `offset`; NULL: there is none. No suspension.
const struct aborted_txn *log_aborted_at(const struct log *l, int64_t offset);
// Holds life_lock. Makes `v` the entries of the markers in [from, upto). 1: they were others, and their files are written anew.
int log_aborted_replace(struct log *l, int64_t from, int64_t upto, const struct aborted_txn *v, uint32_t n);
// At the end of a recovery: the list is what the log holds, and the files have all of it.
int log_aborted_recovered(struct log *l);
// Writes the files of segments with durable entries that no file has yet, durably; holds io_lock, or is the recovery.
int log_aborted_write(struct log *l);
// The log lost its end: the file of its active segment has what the list has, or goes, durably.
int log_aborted_rewrite_active(struct log *l);
// Writes the file of the segment [base, next) as the list has it, durably, whatever was there.
int log_aborted_write_segment(struct log *l, int64_t base, int64_t next);

// aborted_copy.c; fibers. ABORTED_COPY_FILE as a start has read it. Zeroed: there is none.
struct aborted_copy {
    uint8_t *p;
    size_t n;
    int64_t modified_ms;
};
// The caller frees out->p. One that cannot be read counts as missing.
void log_aborted_read_copy(const struct log *l, struct aborted_copy *out);
// What the index `path` of the segment [base, next) holds, *n bytes of the copy. NULL: the file has to be read.
const uint8_t *log_aborted_find_copy(const struct log *l, const struct aborted_copy *copy, const char *path,
                                     int64_t base, int64_t next, size_t *n);
// Counts an index of that size which the copy lacks. No suspension.
void log_aborted_note_uncopied(struct log *l, int64_t base, size_t bytes);
// Holds io_lock, or is the recovery. Writes the copy if enough indexes are missing in it. 0 or -errno; a shortage is no error.
int log_aborted_refresh_copy(struct log *l);
// The same in any case, into the directory `dir`, which has all the log's indexes.
int log_aborted_write_copy(struct log *l, const char *dir);

// For the scrubber. Whether the `n` bytes at `p` are right for the file of the segment [base, next), or for ABORTED_SUMS_FILE. A
// missing file has 0 bytes. No suspension. Without io_lock a file that is being replaced may seem wrong.
bool log_aborted_file_matches(const struct log *l, int64_t base, int64_t next, const uint8_t *p, size_t n);
bool log_aborted_sums_match(const struct log *l, const uint8_t *p, size_t n);
// Fiber; holds io_lock. Replaces the file of the segment [base, next), or removes it if it should have no entries. 0 or -errno.
int log_aborted_restore(struct log *l, int64_t base, int64_t next);

#endif
