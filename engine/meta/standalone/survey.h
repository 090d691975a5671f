// What a standalone broker's metadata files hold, and whether that is all that was committed. The start and
// `sluice log check` both take their verdict from here, before recovery changes a file.
//
// The metadata is the newest sound snapshot and the log after it, with the journal's bytes laid over the segments. Damage anywhere
// else does not matter. It must reach the committed end, which is the highest of what these say:
//   - the names of the snapshots
//   - after a crash, the journal
//   - otherwise sluice.sizes, the names of producer snapshots and of segments, and sound batches after damage
#ifndef SLUICE_ENGINE_META_STANDALONE_SURVEY_H
#define SLUICE_ENGINE_META_STANDALONE_SURVEY_H

#include "engine/batch/batch.h"
#include "engine/log/journal/store.h"

// The end of each refusal. Its argument is the metadata log's log directory.
#define META_LOSS_REMEDY                                                                                     \
    "put the files back, restore a backup of all directories or, to keep all records without the lost "      \
    "metadata, run `sluice log give-up %s --metadata`"

struct meta_survey {
    struct store *store; // of metadata.log.dir, with its journals read
    // Gets each batch of the metadata in order; may be NULL. Records below `from` are in the snapshot. For the batches of the
    // snapshot, `from` is INT64_MIN. An error ends the survey.
    int (*visit)(struct meta_survey *s, const uint8_t *p, const struct batch_info *b, int64_t from);
    bool accepts_loss; // also visit what follows missing offsets, and do not fail for them

    // Results, which are current during a visit.
    int64_t snapshot;  // its offset; -1: there is no sound one
    int64_t end;       // the offset after the last record that was visited
    int64_t committed; // the log once reached this offset
    int32_t epoch;     // the highest
    uint32_t gaps;     // ranges of committed offsets that are missing
    bool fell_back;    // a newer snapshot is damaged or missing
};

// Fiber; changes no file. 0, or with a text: -EUCLEAN if committed metadata is missing, -EIO if it cannot be read, another -errno.
int meta_survey(struct meta_survey *s, char *err, size_t cap);
// After a survey that accepts a loss: whether there is anything to give up. Partitions in other directories may contradict an empty log.
static inline bool meta_survey_may_lack(const struct meta_survey *s)
{
    return s->gaps || !s->end || store_lost_journal(s->store);
}

// Fiber. 0 if a snapshot file is whole; -EBADMSG; -errno.
int meta_survey_snapshot(const char *path);

// Fiber. Reads quorum-state in log directory `dir`. Without the file *out is zeroed. 0, or -errno with a text.
struct quorum_state;
int meta_survey_quorum(const char *dir, struct quorum_state *out, char *err, size_t cap);

// Fibers. The operator accepts the loss of metadata in log directory `dir`, for one start (0 or -errno); and whether that is so.
int meta_give_up(const char *dir);
bool meta_is_given_up(const char *dir);

#endif
