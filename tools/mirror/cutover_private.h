// A *cut-over* moves clients from a mirror's source to its target. It is either a promotion (promote.c), which opens mirror topics to
// producers, or the move of one consumer group (move.c). Both use this context, and repeat an *attempt* until it succeeds. Each attempt
// compares the clusters afresh, which yields *findings* (findings.h): the differences, each with a severity.
//
// Functions that return an int suspend, and return 0, or -errno with the session's error. -EBUSY: a condition does not hold yet.
#ifndef SLUICE_TOOLS_MIRROR_CUTOVER_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_CUTOVER_PRIVATE_H

#include "tools/mirror/compare_private.h"

struct cutover {
    struct session s;
    const struct mirror_cutover *how; // the caller's options and callbacks
    const char *group;                // the group that moves; NULL in a promotion
    int64_t began_at;                 // the state topic's end offset at the first comparison; -1 until then
    struct said *said;                // the messages that were printed, so that none is repeated
    struct arena lasting;             // outlives the attempts; holds `said`, `source_ends` and `written`
    uint64_t *source_ends;            // for each partition, a hash of its last seen end at the source
    uint32_t source_ends_n;
    uint64_t unchanged_ns; // when one of those ends last changed, on the reactor's clock; 0: not read yet
    bool changed;          // this command has promoted a topic, or moved its group
    const char *written;   // a topic that was written to at the source during its promotion; NULL: none
    // The remaining fields belong to one attempt.
    struct arena arena;
    struct comparison now; // the latest comparison
    uint64_t compared_ns;  // when that comparison began, on the reactor's clock
    bool overdue;          // the attempt began after the time to wait was over
    bool unconfirmed;      // some topic has had no report from the copier since the command began
};

// ---- cutover.c -------------------------------------------------------------------------------------------------------
// Opens the session, and repeats mirror_cutover_compare and `attempt` until they succeed, fail permanently, or `ms` have passed. Then
// closes the session, and copies any error to `err`.
int mirror_cutover_run(struct cutover *c, struct reactor *r, const struct mirror_config *cfg,
                       int (*attempt)(struct cutover *c), uint64_t ms, char *err, size_t cap);
// Replaces `now` by a new comparison of topics and partitions. Groups are not compared.
int mirror_cutover_compare(struct cutover *c);
// Fails with the text of the most severe finding, if that is at least as severe as `kind`. A move regards only the topics in which its
// group still has to move. With `force` it always returns 0.
int mirror_cutover_require(struct cutover *c, enum mirror_finding_kind kind);
// Returns -EBUSY unless the copier has reported on each topic that the command is about since the command began. With `force`, returns 0.
int mirror_cutover_confirmed(struct cutover *c);
// Warns of the findings up to MIRROR_FOUND_LATE. With `force` it warns of all findings, and of how old the copier's reports are.
void mirror_cutover_tell(struct cutover *c);
// These pass a completed step, or a warning, to the caller's callback. Each text is passed only once.
void mirror_cutover_done(struct cutover *c, const char *kind, const char *name, const char *what);
#define MIRROR_WARN(c, ...) mirror_cutover_warn(c, arena_text(&(c)->arena, __VA_ARGS__))
void mirror_cutover_warn(struct cutover *c, const char *text);

// ---- move.c ----------------------------------------------------------------------------------------------------------
// Commits the compared offsets that the target lacks, and saves in the state topic what was committed.
int mirror_cutover_commit(struct cutover *c);

// ---- cut.c -----------------------------------------------------------------------------------------------------------
// Raises `copied_end` over the records that a copier appended while the topic was being promoted. `source_stable` and `log_end` must have
// been read after the promotion. `differs` tells whether a record that is not the source's was found, so that no copy can follow.
int mirror_cut_settle(struct session *s, struct compared_part *p, bool *differs);

#endif
