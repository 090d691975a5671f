// A survey is the state of every broker, topic and group of a cluster, as far as one client may see it. Asked
// for in slices, so that no request keeps a broker busy for long. A number that could not be learnt is -1.
#ifndef SLUICE_TOOLS_CONSOLE_SURVEY_H
#define SLUICE_TOOLS_CONSOLE_SURVEY_H

#include "tools/checkup/prober.h"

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
    struct survey_dir *dirs;
};
struct survey_part {
    int32_t leader, *replicas, replicas_n;
    bool under;               // it counts in its topic's `under`
    int64_t begin, end, size; // size: bytes of the largest replica
    int64_t remote;           // bytes in the remote store; -1: it is not tiered
};
struct survey_topic {
    struct kp_str name;
    bool internal;
    struct survey_part *parts;
    int32_t parts_n, replicas;
    uint32_t offline, under; // partitions without a leader, and with replicas out of sync that are not new
    uint32_t moving;         // partitions that are being reassigned
    uint32_t groups;
    int64_t records, ends, size; // sums over partitions
    int64_t remote;              // the same; -1: it is not tiered
    int64_t written_ms;          // when it was last seen to grow
    double rate;                 // records a second since the survey before
};
struct survey_offset {
    struct survey_topic *topic;
    int32_t partition;
    int64_t offset; // -1: it is assigned to a member, and has none
};
struct survey_group {
    struct kp_str id, state, type;
    int32_t node;
    bool fetched;                  // its committed offsets are known
    struct survey_offset *offsets; // by topic and partition
    uint32_t offsets_n, offsets_cap;
    int64_t lag;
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
    double rate;          // of topics that are not internal
    int64_t lag, size;
};

// Fiber. `before` may be NULL. NULL: no broker answers, see client_error.
struct survey *survey_take(struct client *c, struct prober *prober, const struct survey *before);
void survey_free(struct survey *s); // NULL is none

// NULL: there is none.
struct survey_topic *survey_topic(const struct survey *s, struct kp_str name);
struct survey_group *survey_group(const struct survey *s, struct kp_str id);
// As consumer_lag.
int64_t survey_lag(const struct survey_offset *o);

#endif
