// What a comparison of source and target has found. `plan`, `status`, `move` and `promote` differ only in which kinds they tolerate.
#ifndef SLUICE_TOOLS_MIRROR_FINDINGS_H
#define SLUICE_TOOLS_MIRROR_FINDINGS_H

#include <stdint.h>

// In the order of rising severity.
enum mirror_finding_kind {
    MIRROR_FOUND_NOTE,    // the operator should know it, and nothing waits for it
    MIRROR_FOUND_LATE,    // the source has records that a promoted topic lacks
    MIRROR_FOUND_BEHIND,  // the source has records that are not copied yet
    MIRROR_FOUND_PENDING, // the copier does not follow a topic yet
    MIRROR_FOUND_UNSEEN,  // something cannot be verified now
    MIRROR_FOUND_BLOCKED, // something would be left behind, until the operator acts
};

struct mirror_finding {
    enum mirror_finding_kind kind;
    const char *topic; // NULL: the finding is not about one topic
    const char *text;  // for the operator, with names and remedy; it may quote users' text
    struct mirror_finding *next;
};

// How a group's offset on the target relates to its offset at the source.
enum mirror_position_state {
    MIRROR_POSITION_MISSING,  // the target has not got it; a move or the promotion commits it
    MIRROR_POSITION_MOVED,    // the target has it, or the group has continued from it there
    MIRROR_POSITION_OUTDATED, // it has since changed at the source only; another move commits it
    MIRROR_POSITION_CONFLICT, // the group has committed on both sides
    MIRROR_POSITION_UNKNOWN,  // it may have moved, and the target's offsets were not read
};

// A group's committed offsets in one partition; -1: none.
struct mirror_group_position {
    const char *group, *topic;
    int32_t partition;
    int64_t source, target;
    enum mirror_position_state state;
};

#endif
