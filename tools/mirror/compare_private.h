// The comparison gathers the topics, offsets and groups of source and target, and turns their differences into *findings* (findings.h).
// `plan`, `status`, `move` and `promote` decide on those findings. The comparison changes nothing in either cluster.
//
// It begins with what the copier has saved in the state topic, and replaces that by what the clusters say now, as far as it may ask them.
// Functions that return an int suspend, and return 0, or -errno with the session's error. All results live in the comparison's arena.
#ifndef SLUICE_TOOLS_MIRROR_COMPARE_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_COMPARE_PRIVATE_H

#include "tools/mirror/findings.h"
#include "tools/mirror/session_private.h"

// A partition in both clusters. An offset or a leader of -1 is not known.
struct compared_part {
    struct compared_topic *topic;
    int32_t index;
    int32_t source_leader, leader;                   // broker ids at the source and on the target
    int64_t source_start, source_stable, source_end; // log start, last stable offset and high watermark
    int64_t seen_ms;        // when the source had that end, in wall-clock ms; 0: never
    int64_t start, log_end; // on the target; `log_end` includes the gap of a forced promotion
    int64_t copied_end;     // where the copied records end; for a promoted topic, as saved in its cut
};

enum compared_state {
    TOPIC_ABSENT,     // only the source has it
    TOPIC_UNREADABLE, // the target does not describe it
    TOPIC_TAKEN,      // the target has another topic of that name
    TOPIC_DELETED,    // on the target, after its promotion
    TOPIC_COPYING,
    TOPIC_PROMOTED,
};

struct compared_topic {
    const char *name;
    enum compared_state state;
    const struct catalog_topic *both;  // metadata and settings in both clusters
    const struct sl_uuid *id;          // on the target; NULL unless it is copying or promoted
    struct mirror_promotion promotion; // if it is promoted
    const char *replaced;              // why the source's topic is not the one that was copied; NULL: it is
    struct mirror_topic_status report; // the copier's last report; zeros without one
    int64_t report_at;                 // that report's offset in the state topic; -1: there is none
    struct compared_part *parts;       // as many as either side has
    int32_t parts_n;
};

// A group's offsets in one partition.
struct compared_offset {
    struct mirror_group_position at;
    const struct compared_part *part;
    const struct mirror_offset *original; // the source's offset, with its metadata; NULL: it has none
    int64_t wanted;                       // the source's offset, but at most the end of the copy; -1: none
    int64_t placed;                       // what a move or a promotion has committed; -1: nothing
    bool handed_over;                     // the group has moved, or the topic is promoted
    bool chosen;                          // set by move.c if it commits this offset
};

struct compared_group {
    const char *name;
    bool active;                     // it has members at the source
    bool has_offsets;                // in any topic of the mirror, also one that is not compared
    int target_rc;                   // 0, or the -errno of reading its offsets on the target
    int32_t coordinator;             // on the target; -1: not known
    struct compared_offset *offsets; // by topic and partition
    uint32_t offsets_n;
};

struct comparison {
    // The caller sets the first six fields, and zeroes the rest.
    struct session *s;
    struct arena *a;
    bool live;               // the source is asked; otherwise the copier's reports stand in for it
    bool stable;             // offsets that a transaction has pending at the source are a finding
    const char *only_topics; // comma-separated patterns; NULL: all topics of the mirror
    const char *only_group;  // NULL: all groups of the mirror

    struct catalog all;
    struct mirror_status copier;   // the copier's last report, without topics; zeros without one
    struct compared_topic *topics; // by name
    uint32_t topics_n;
    struct compared_part *parts; // of all topics
    uint32_t parts_n;
    struct compared_group *groups; // by name
    uint32_t groups_n;
    struct mirror_finding *findings, *last; // a list, in the order of discovery
};

// ---- compare.c -------------------------------------------------------------------------------------------------------
// Compares topics and partitions. Without `needs_state` a state topic that is missing or denied counts as empty.
int mirror_compare(struct comparison *c, bool needs_state);
// Compares from a status and the target's metadata alone, which needs no further rights. It does not suspend.
void mirror_compare_reported(struct comparison *c, const struct mirror_status *status,
                             const struct kp_metadata_response *target);

enum compared_offset_kind { SOURCE_START, SOURCE_STABLE, SOURCE_END, TARGET_START, TARGET_END };
// Reads one kind of offset afresh for all partitions. mirror_compare reads all kinds but SOURCE_START.
int mirror_compare_offsets(struct comparison *c, enum compared_offset_kind kind);
// Raises `copied_end` to just after the last record below `log_end`, which must be a committed offset.
int mirror_compare_advance(struct comparison *c, struct compared_part *p, int64_t log_end);
// Sets the session's error to why a topic is TOPIC_UNREADABLE, and returns the -errno. It does not suspend.
int mirror_compare_refusal(struct comparison *c, const struct compared_topic *t);
// Finds a topic by name. Returns NULL if it is not compared.
struct compared_topic *mirror_compared_topic(const struct comparison *c, const char *name);

// ---- compare_groups.c ------------------------------------------------------------------------------------------------
// Adds the groups and the findings about them. With `ask_target` it also reads what they have committed on the target.
int mirror_compare_groups(struct comparison *c, bool ask_target);

// ---- findings.c ------------------------------------------------------------------------------------------------------
// These add a finding. `t` is NULL if the finding is not about one topic.
#define MIRROR_ADD_FINDING(c, kind, t, ...) mirror_add_finding(c, kind, t, arena_text((c)->a, __VA_ARGS__))
void mirror_add_finding(struct comparison *c, enum mirror_finding_kind kind, const struct compared_topic *t,
                        const char *text);
// Whether a request that failed with `rc` may succeed when it is repeated.
bool mirror_error_is_transient(int rc);
// The kind of finding for such a failure: MIRROR_FOUND_UNSEEN if it is transient, otherwise MIRROR_FOUND_BLOCKED.
enum mirror_finding_kind mirror_kind_of_error(int rc);
// Fiber. These add the findings about what was compared.
void mirror_judge_topics(struct comparison *c);
void mirror_judge_groups(struct comparison *c);
// Adds a note if `replicas`, the target's replication factor, is lower than the source's.
void mirror_judge_replicas(struct comparison *c, const struct compared_topic *t, int16_t replicas);

#endif
