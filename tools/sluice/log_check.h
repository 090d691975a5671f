/* What `sluice log check` finds, and its parts. One thread. */
#ifndef SLUICE_TOOLS_SLUICE_LOG_CHECK_H
#define SLUICE_TOOLS_SLUICE_LOG_CHECK_H

#include "engine/base/path_sizes.h"
#include "engine/log/format/epoch.h"
#include "engine/log/format/txn_walk.h"
#include "engine/log/journal/store.h"
#include "engine/log/recover/points.h"
#include "tools/cli/logfile.h"

struct check {
    bool repair;
    const char *dir; /* the log directory */
    enum store_kind kind;
    struct store *store;  /* NULL: without journals */
    struct points starts; /* log-start-offset-checkpoint */
    bool covered;         /* the start does not need what is being checked, so problems are notes */
    /* counted */
    uint64_t partitions, segments, batches, records, bytes, indexes;
    uint64_t problems, repaired, notes;
};

/* A partition under check. */
struct check_log {
    struct check *c;
    char path[SL_DIR_BYTES]; /* its directory */
    struct store_log *sl;    /* what the journals and checkpoints know of it; NULL: nothing */
    struct epoch_cache epochs;
    bool has_epochs;
    int64_t end; /* offset behind the last batch so far */
    int32_t last_epoch;
    int64_t start; /* the transaction index need not have markers below this offset */
    struct txn_walk txns;
    bool cut; /* a direct batch that nothing confirmed does not hold: recovery will end the log before it */
};

/* A segment: its bytes with what the journal holds laid over them. */
struct check_segment {
    struct check_log *log;
    int64_t base;
    const uint8_t *data;
    size_t len;   /* bytes that belong to the log */
    bool settled; /* no entry of a journal concerns it: its indexes must be whole */
    bool last;    /* of its log */
};

/* One line of the report about `path`; problems make the exit status 1, notes do not. */
void check_problem(struct check *c, const char *path, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void check_note(struct check *c, const char *path, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* log_check_dir.c: every partition directory, then what the journals know and the directory lacks. */
void check_directory(struct check *c);
void check_partition(struct check *c, const char *name, int32_t partition);
/* log_check_metadata.c: the metadata log, if it belongs here; and who wrote it last, once the journals are read. */
void check_metadata(struct check *c);
enum metadata_owner { METADATA_NONE, METADATA_STANDALONE, METADATA_CLUSTER };
enum metadata_owner check_metadata_owner(struct store *s);
/* log_check_segment.c: every batch of a segment and its records. Moves log->end. False: it is damaged. */
bool check_batches(struct check_segment *s);
/* log_check_txns.c: the .txnindex of each segment in turn, against the markers among its batches, which are sound. */
void check_txns_begin(struct check_log *l, int64_t first_base);
void check_txns(struct check_segment *s);
/* Replaces a file durably. 0 or -errno. */
int check_write_file(const char *path, const uint8_t *p, size_t n);
/* log_check_index.c: the segment's .index and .timeindex beside its batches, which are sound. */
void check_indexes(struct check_segment *s);

#endif
