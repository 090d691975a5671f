// The *survey* reads a standalone broker's metadata files, and decides whether they hold everything that was committed. Startup and
// `sluice log check` both use it, before recovery changes any file.
//
// The metadata is the newest intact snapshot and the log after it, with the journal's bytes laid over the segments. Corruption anywhere
// else does not matter. The metadata must reach the *committed end*, which is the highest offset that any of these shows:
//   - the names of the snapshots
//   - after a crash, the journal
//   - otherwise the file sluice.sizes, the names of producer snapshots and of segments, and intact batches that follow corrupt bytes
#ifndef SLUICE_ENGINE_META_STANDALONE_SURVEY_H
#define SLUICE_ENGINE_META_STANDALONE_SURVEY_H

#include "engine/batch/batch.h"
#include "engine/log/journal/store.h"

// The end of each error message that refuses a start. Its argument is the log directory that holds the metadata log.
#define META_LOSS_REMEDY                                                                                     \
    "put the files back, restore a backup of all directories or, to keep all records without the lost "      \
    "metadata, run `sluice log give-up %s --metadata`"

// The caller zeroes it, and sets the first three members.
struct meta_survey {
    struct store *store; // the directory metadata.log.dir, with its journals read
    // Gets each batch of the metadata in order; may be NULL. The batch's records below the offset `from` are in the snapshot already. For
    // the batches of the snapshot itself, `from` is INT64_MIN. An error ends the survey.
    int (*visit)(struct meta_survey *s, const uint8_t *p, const struct batch_info *b, int64_t from);
    bool accepts_loss; // also visit what follows missing offsets, and do not fail for them

    // Results, which are current during a visit.
    int64_t snapshot;  // the offset of the snapshot that is used; -1: there is no intact one
    int64_t end;       // the offset after the last record that was visited
    int64_t committed; // the committed end: the log once reached this offset
    int32_t epoch;     // the highest leader epoch seen
    uint32_t gaps;     // the number of ranges of committed offsets that are missing
    bool fell_back;    // a newer snapshot is damaged or missing
};

// Fiber; changes no file. Returns 0, or with a text in `err`: -EUCLEAN if committed metadata is missing, -EIO if it cannot be read, or
// another -errno.
int meta_survey(struct meta_survey *s, char *err, size_t cap);
// After a survey with accepts_loss: whether metadata may be missing. That includes an empty log, which partitions in other directories
// may contradict.
static inline bool meta_survey_may_lack(const struct meta_survey *s)
{
    return s->gaps || !s->end || store_lost_journal(s->store);
}

// Fiber. Returns 0 if the snapshot file is whole, -EBADMSG if it is not, or another -errno.
int meta_survey_snapshot(const char *path);

// Fiber. Reads quorum-state in log directory `dir`. Without the file *out is zeroed. 0, or -errno with a text.
struct quorum_state;
int meta_survey_quorum(const char *dir, struct quorum_state *out, char *err, size_t cap);

// Fibers. meta_give_up notes that the operator accepts the loss of metadata in log directory `dir`, for one start, and returns 0 or
// -errno. meta_is_given_up returns whether that note exists.
int meta_give_up(const char *dir);
bool meta_is_given_up(const char *dir);

#endif
