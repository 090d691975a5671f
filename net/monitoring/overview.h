// The overview is the current state of every topic and group. The pages for monitoring systems are printed
// from it (http_kafka.c). Gathered from the metadata image, the coordinators and the shards, in this order,
// so that no group is ahead of its topics.
//
// It is gathered on the first net service's reactor, in short turns. It points to nothing else, so any thread may then read and free it.
#ifndef SLUICE_NET_MONITORING_OVERVIEW_H
#define SLUICE_NET_MONITORING_OVERVIEW_H

#include "engine/io/usage.h"
#include "engine/raft/stats.h"
#include "engine/shard/health/slow_brokers.h"
#include "net/net_private.h"

struct overview_topic {
    const char *name;
    struct sl_uuid id;
    bool internal; // left out, except in counts and the state of replication
    uint32_t first, n;
    struct shard_use use; // of all its partitions
};
struct overview_part {
    uint32_t topic;
    int32_t index, leader;
    uint32_t replicas, isr, min_isr;
    uint32_t adding;      // among `replicas`
    uint32_t last_group;  // overview.c's: the number, from 1, of the last group that has listed it
    bool preferred, here; // here: a shard has told the rest
    bool end_known;       // that, or its leader has reported high_watermark and log_start
    bool reassigning;
    bool in_sync; // this broker is in its ISR
    bool late;    // its oldest open transaction should have been aborted long ago
    int64_t log_start, high_watermark, durable_end, last_stable;
    uint64_t size, at_risk;
    struct shard_use use;
};
struct overview_offset {
    uint32_t part;
    int64_t offset; // -1: the partition is assigned, and has none
    int64_t lag;    // records
    // when the first record came that the group has not read; -1: it has read all, or nobody knows
    int64_t since_ms;
};
struct overview_group {
    const char *id;
    struct overview_offset *offsets; // those of a topic follow each other
    uint32_t members, n;
};
struct overview_node {
    int32_t id;
    char address[300]; // host:port
};

struct overview_dir {
    const char *path;
    uint64_t size, free; // of its volume, in bytes
};

struct overview_listener {
    const char *name;
    uint32_t connections;
};

struct overview {
    int64_t max_lag; // records, of the partitions that this broker follows
    struct arena arena;
    int64_t now_ms;
    int64_t late_before_ms; // a transaction without a record since then hangs
    // There are too many offsets for a line each. Of a group's topic only the one with the greatest lag has its since_ms.
    bool offsets_summed;
    int32_t node_id, controller_id;
    bool is_broker;
    uint32_t offline_dirs, fenced_brokers;
    struct raft_stats quorum; // its `state` is NULL on a standalone broker
    struct slow_brokers slow;
    struct process_usage usage;
    double network_idle, storage_idle; // from 0 to 1
    struct overview_listener *listeners;
    struct overview_node *nodes;
    struct overview_dir *dirs;     // those that are online
    struct overview_topic *topics; // by name
    struct overview_part *parts;   // by topic and index
    struct overview_group *groups;
    uint32_t listeners_n, nodes_n, dirs_n, topics_n, parts_n, groups_n, groups_cap, offsets_n;
};

// Whether there is a lag in seconds. Without an offset nobody knows which record the group reads next.
static inline bool overview_has_time(const struct overview *o, const struct overview_offset *f)
{
    return o->parts[f->part].here && f->offset >= 0;
}

// When records came that groups had not read at the last look. A group that stands still costs one read of a disk, not one a look.
struct overview_times {
    struct partition_times *table; // NULL at first
};
void overview_times_free(struct overview_times *t);

// A topic's counters are sums over its partitions here, and fall when one leaves. Prometheus would take that for a restart, and
// the rest of the sum for new traffic. So they are carried on from one look to the next. Zeroed at first.
struct overview_counters {
    struct overview_counted *v; // by topic id; the owner frees it
    uint32_t n;
};
// Makes the `use` of o's topics never fall. To be called with each look, in their order. 0 or -ENOMEM.
int overview_carry_counters(struct overview_counters *c, struct overview *o);

// Fiber. Fills *o, to be freed whatever the result. 0; -EAGAIN: the metadata is not there yet; -ENOMEM.
int overview_gather(struct net *n, struct overview_times *known, struct overview_counters *counters,
                    struct overview *o);
void overview_free(struct overview *o);
const struct overview_topic *overview_topic(const struct overview *o,
                                            struct kp_str name); // NULL: there is none

// ---- for the steps of overview_gather, on its fiber ---------------------------------------------------------------------
// Lets a turn pass if this one has lasted long enough.
void overview_breathe(struct net *n);
// Sends a request to a reactor; `wait` counts it until its reply. `a` lives until then.
struct overview_call {
    struct call call;
    struct fiber_wait *wait;
};
void overview_ask(struct net *n, struct overview_call *a, struct fiber_wait *wait, uint32_t to, uint16_t op,
                  void *what);
// Sets `lag` and `since_ms` of all offsets, and renews `known` (overview_lag.c). 0 or -ENOMEM.
int overview_gather_lag(struct net *n, struct overview_times *known, struct overview *o);
// Fiber; a step of overview_gather in a cluster (cluster/ends.c). 0 or -ENOMEM.
int overview_ends_elsewhere(struct net *n, struct overview *o);

#endif
