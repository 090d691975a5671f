// A promotion and a group's move share this context. Each repeats an attempt, which compares the clusters afresh, until it succeeds.
//
// Functions that return an int suspend, and return as in session_private.h. -EBUSY: a condition does not hold yet.
#ifndef SLUICE_TOOLS_MIRROR_CUTOVER_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_CUTOVER_PRIVATE_H

#include "tools/mirror/compare_private.h"

struct cutover {
    struct session s;
    const struct mirror_cutover *how;
    const char *group;     // that moves; NULL in a promotion
    int64_t began_at;      // the state topic's end before the first attempt
    struct said *said;     // what was printed, so that another attempt does not repeat it
    struct arena lasting;  // has those, and the next
    uint64_t *source_ends; // a hash for each partition, from the last comparison
    uint32_t source_ends_n;
    uint64_t unchanged_ns; // since when they are so; 0: they were not read yet
    bool changed;          // this command has promoted a topic, or moved its group
    const char *written;   // a topic that the source gained records in meanwhile; NULL: none
    // Of one attempt.
    struct arena arena;
    struct comparison now;
    uint64_t compared_ns; // when that began
    bool overdue;         // it began after the time to wait was over
    bool unconfirmed;     // the copier has not reported a topic since the command began
};

// ---- cutover.c -------------------------------------------------------------------------------------------------------
// Repeats mirror_cutover_compare and `attempt` for `ms`.
int mirror_cutover_run(struct cutover *c, struct reactor *r, const struct mirror_config *cfg,
                       int (*attempt)(struct cutover *c), uint64_t ms, char *err, size_t cap);
// Replaces `now`, without groups.
int mirror_cutover_compare(struct cutover *c);
// Fails with the most severe finding, if that is at least of this kind. A move regards only its group's topics. With `force` it is 0.
int mirror_cutover_require(struct cutover *c, enum mirror_finding_kind kind);
// Fails unless the copier has checked those topics since the command began.
int mirror_cutover_confirmed(struct cutover *c);
// Prints the findings that the command goes on with, and with `force` how old its knowledge is.
void mirror_cutover_tell(struct cutover *c);
void mirror_cutover_done(struct cutover *c, const char *kind, const char *name, const char *what);
#define MIRROR_WARN(c, ...) mirror_cutover_warn(c, arena_text(&(c)->arena, __VA_ARGS__))
void mirror_cutover_warn(struct cutover *c, const char *text);

// ---- move.c ----------------------------------------------------------------------------------------------------------
// Commits the compared offsets that the target lacks, and records that.
int mirror_cutover_commit(struct cutover *c);

// ---- cut.c -----------------------------------------------------------------------------------------------------------
// Raises `copied_end` over what a copier has appended while the topic was promoted. `source_stable` and `log_end` are from after that.
int mirror_cut_settle(struct session *s, struct compared_part *p);

#endif
