// The status of mirrors, as their copiers report it in the target's topic _sluice_mirror.
#ifndef SLUICE_TOOLS_MIRROR_STATUS_H
#define SLUICE_TOOLS_MIRROR_STATUS_H

#include "engine/client/client.h"
#include "tools/mirror/findings.h"

#define MIRROR_STATE_TOPIC "_sluice_mirror"

// In the order of rising severity. The state topic and the metrics have their names.
enum mirror_problem {
    MIRROR_OK,
    MIRROR_OPEN_TRANSACTION, // "open_transaction": one transaction has held a partition back for several reports
    MIRROR_SETTINGS,         // "settings": the source's settings cannot be read, or the target refuses them
    MIRROR_RETENTION,        // "retention": the source has shortened its retention, and the copy will follow
    MIRROR_MISSED,           // "missed": the source deleted records before they were copied
    MIRROR_LATE_WRITES,      // "late_writes": the source was written to after the promotion
    MIRROR_FAILING,          // "failing": a request fails, and is being retried
    MIRROR_NOT_RUNNING,      // "not_running": no copier has reported lately
    MIRROR_SOURCE_GONE,      // "source_gone": the source has no such topic or partition any more
    MIRROR_NAME_TAKEN,       // "name_taken": the target has a topic of that name that is not of this mirror
    // From here on, copying has stopped, and `sluice mirror restart` begins again.
    MIRROR_STALE,     // "stale": the source may have compacted tombstones away before they were copied
    MIRROR_DAMAGED,   // "damaged": a batch of the source overlaps the one before it
    MIRROR_DIVERGED,  // "diverged": the source was truncated, or has other records at copied offsets
    MIRROR_RECREATED, // "recreated": the source has another topic id or cluster id
    MIRROR_PROBLEMS
};
const char *mirror_problem_name(enum mirror_problem p); // "ok" for MIRROR_OK

struct mirror_partition_status {
    int64_t source_end; // the source's high watermark; -1: not known
    int64_t copied_end; // the target's committed end; -1: not known
    int64_t lag;        // offsets between those two ends, without any that the source has deleted
    int64_t lag_ms;     // everything that the source had this long ago is copied
    int64_t missed;     // offsets that the source deleted before they were copied
    // The offset at which copying began, or continued after the last missed offsets. -1: it has not begun.
    int64_t skipped_to;
    bool following; // the copier has compared the partition with the source, and is fetching
    enum mirror_problem problem;
    int64_t source_stable; // the source's last stable offset, up to which it can be copied
    int64_t seen_ms;       // when the source showed that offset and its end, in wall-clock ms; 0: never
};

struct mirror_topic_status {
    const char *name;
    bool promoted;
    int64_t lag, missed;         // sums over its partitions
    int64_t lag_ms;              // the largest of its partitions
    int64_t late;                // offsets that the source has gained since the promotion
    enum mirror_problem problem; // the most severe of the topic and its partitions
    // That problem and its remedy, for the operator; "" without a problem. It may quote users' text.
    const char *message;
    struct mirror_partition_status *partitions;
    int32_t partitions_n;
};

// Returns "promoted", "stopped", "copying", or "waiting" while a partition is not being fetched. Pure.
const char *mirror_topic_state(const struct mirror_topic_status *t);
// False for a topic that has no copy, as when its name is taken. Its lag is not known, and 0 would look like a complete copy. Pure.
static inline bool mirror_topic_has_lag(const struct mirror_topic_status *t)
{
    return t->promoted || t->partitions_n > 0;
}

struct mirror_status {
    const char *name;
    const char *source;                 // the source's bootstrap servers
    int64_t reported_ms;                // when a copier last reported, in wall-clock ms
    int64_t groups_ms;                  // when it last saved all groups' offsets; 0: never
    bool running;                       // the last report is recent
    bool source_up, target_up;          // the copier's last Metadata requests succeeded
    const char *error;                  // a failure that is not of one topic; "" without one
    uint64_t records, bytes;            // copied since that copier started
    struct mirror_topic_status *topics; // by name
    uint32_t topics_n;
    // These are from the copier's configuration, so that its report can be checked without its file. NULL or 0: not set, or not reported.
    const char *topics_list, *topics_exclude, *groups_list, *groups_exclude;
    uint32_t interval_ms, groups_interval_ms; // between two reports, and between two saves of the groups
    // Set by mirror_status_compare.
    const struct mirror_finding *findings;
    struct mirror_group_position *positions; // by group, topic and partition
    uint32_t positions_n;
};

// Fiber. Reads the status of all mirrors, sorted by name, into `a`. It needs Read on MIRROR_STATE_TOPIC, and lists the topics that the
// client may describe. A cluster without that topic has no mirrors. 0, or -errno with client_error.
int mirror_status_read(struct client *target, struct arena *a, struct mirror_status **out, uint32_t *n);
// Fiber. As mirror_status_read, but adds the findings and the groups' saved offsets. With `ask_groups` it also reads the groups' offsets
// on the target, which needs Describe on those groups.
int mirror_status_compare(struct client *target, bool ask_groups, struct arena *a, struct mirror_status **out,
                          uint32_t *n);

// Appends the status in Prometheus's text format. Pure.
struct sbuf;
void mirror_status_metrics(const struct mirror_status *s, struct sbuf *out);

#endif
