// A survey is the state of every broker, topic and group of a cluster, as far as one client may see it. Asked
// for in slices, so that no request keeps a broker busy for long. A number that could not be learnt is -1.
#ifndef SLUICE_TOOLS_CONSOLE_SURVEY_H
#define SLUICE_TOOLS_CONSOLE_SURVEY_H

#include "tools/checkup/prober.h"

// A sum of which parts may be unknown. It is then a lower bound, and must never be shown as the whole.
struct survey_sum {
    int64_t known;
    bool partial;
};

struct survey_dir {
    struct kp_str path;
    int16_t error;
    int64_t total, usable, size; // bytes: of its volume, free there, of partitions
    struct survey_dir *next;
};
struct survey_node {
    int32_t id, port;
    struct kp_str host, rack;
    uint32_t leaders, replicas, behind; // behind: replicas that are not in sync
    const char *error;                  // why it does not answer, or NULL
    struct survey_dir *dirs;            // NULL: it has not reported them
};
struct survey_part {
    int32_t leader, *replicas, replicas_n;
    bool under;               // it counts in its topic's `under`
    int64_t begin, end, size; // size: bytes of the largest replica
    int64_t remote;           // bytes in the remote store; -1: it is not tiered
};
struct survey_topic {
    struct kp_str name;
    struct sl_uuid id;
    bool internal;
    struct survey_part *parts;
    int32_t parts_n, replicas;
    uint32_t offline, under; // partitions without a leader, and with replicas out of sync that are not new
    uint32_t moving;         // partitions that are being reassigned
    uint32_t groups;         // that have an offset or an assignment in it
    int32_t unknown;         // partitions whose offsets are not known
    struct survey_sum records, size; // over its partitions
    struct survey_sum added;         // records since the survey before
    struct survey_sum remote;        // bytes, if it is tiered
    bool tiered;
    int64_t written_ms; // when it was last seen to grow
};
struct survey_offset {
    struct survey_topic *topic;
    int32_t partition;
    int64_t offset; // -1: it is assigned to a member, and has none
    int64_t lag;    // as consumer_lag, or as a share group reports it
    bool beyond_end;
    bool idle; // a share group has not begun to read it, so it has no lag
};
struct survey_group {
    struct kp_str id, state, type;
    int32_t node;
    bool share;
    bool fetched;                  // its committed offsets are known
    struct survey_offset *offsets; // by topic and partition
    uint32_t offsets_n, offsets_cap;
    struct survey_sum lag;
};
// A partition that a finding is about.
struct survey_troubled {
    struct kp_str topic;
    int32_t partition, leader, *replicas, replicas_n, *isr, isr_n;
    uint32_t troubles; // checkup_troubles
    bool internal;
};

struct survey {
    struct arena arena;
    uint64_t at;     // ns of the reactor's clock
    int64_t wall_ms; // the same
    struct kp_str cluster;
    struct survey_node *nodes;   // by id
    struct survey_topic *topics; // by name
    struct survey_group *groups; // by id
    uint32_t nodes_n, topics_n, groups_n;
    struct { // offline replicas on running brokers, of partitions without a leader; and the first of them
        int32_t count, partition, node;
        struct kp_str topic;
    } waiting;
    struct kp_str health; // a checkup, as JSON
    struct survey_troubled *troubled;
    uint32_t troubled_n, troubled_cap;
    bool groups_missing;         // a coordinator has not listed its groups
    bool readers_missing;        // that, or the offsets of a group are not known
    uint64_t since_ns;           // since the survey before; 0: there is none
    struct survey_sum added;     // records in that time, of topics that are not internal
    struct survey_sum lag, size; // of all groups, and all log directories
    int64_t
        grown; // bytes since the first survey, below 0 if they shrank; only directories that were seen twice in a row count
};

// Fiber. `before` may be NULL. NULL: no broker answers, see client_error.
struct survey *survey_take(struct client *c, struct prober *prober, const struct survey *before);
void survey_free(struct survey *s); // NULL is none

// NULL: there is none.
struct survey_topic *survey_topic(const struct survey *s, struct kp_str name);
struct survey_group *survey_group(const struct survey *s, struct kp_str id);
#define SURVEY_GROUP_AWAY "The group cannot be found, and some group coordinators are unavailable."

// -1: not known.
int64_t survey_records(const struct survey_part *p);
// A `part` below 0 is not known.
void survey_add(struct survey_sum *sum, int64_t part);
// As JSON: a number, {"atLeast":NUMBER} if it is partial, or null if that number would be 0.
struct sbuf;
void put_sum(struct sbuf *out, const char *name, struct survey_sum sum);
// Per second, of records that were added since the survey before.
double survey_rate(const struct survey *s, struct survey_sum added);

#endif
