// A checkup is what one client could learn of a cluster at one moment, and the verdict on it. It serves
// `sluice status`, `cluster`, `may-stop`, `doctor` and the console; docs/HEALTH.md has the rules.
//
// prober.h gathers the facts. The functions here are pure, and allocate from the checkup's arena.
#ifndef SLUICE_TOOLS_CHECKUP_CHECKUP_H
#define SLUICE_TOOLS_CHECKUP_CHECKUP_H

#include "engine/shard/health/slow_brokers.h"
#include "proto/gen/list_partition_reassignments_response.h"
#include "proto/gen/metadata_response.h"

// In ascending order of severity. A warning leaves the cluster healthy.
enum checkup_level { CHECKUP_OK, CHECKUP_WARNING, CHECKUP_DEGRADED, CHECKUP_UNKNOWN, CHECKUP_UNAVAILABLE };

// What a finding can say of a partition. The first four exclude each other: they tell what happens to a write with acks=all.
enum checkup_trouble {
    TROUBLE_NONE,
    TROUBLE_OFFLINE,
    TROUBLE_BELOW_MIN_ISR,
    TROUBLE_STALLED,
    TROUBLE_DOUBTFUL,
    TROUBLE_UNDER_REPLICATED,
    TROUBLE_MOVING,
    TROUBLES
};

struct checkup_finding {
    enum checkup_level level;
    int32_t node; // -1: it is about the cluster
    const char *check, *text;
    struct checkup_finding *next;
    enum checkup_trouble trouble; // of the partitions that it is about
};

enum checkup_state { NODE_UP, NODE_UNKNOWN, NODE_BEHIND, NODE_SLOW, NODE_SILENT, NODE_FENCED, NODE_SICK };

struct checkup_node {
    int32_t id;
    const char *address, *rack, *version; // NULL: not known
    // From the metadata. A broker that has replicas and is not registered counts as fenced.
    bool broker, fenced;
    bool demoted, cordoned; // false where no broker reports that
    // From the active controller.
    bool voter, observer;
    bool silent, lagging; // it has not fetched the metadata log lately, or not up to its end
    bool joining;         // it is to vote, and does not yet
    int64_t lag;          // records of the metadata log; -1: not known
    // From the broker itself.
    const char *no_response; // the reason; NULL: it responds, or is no broker
    const char *sickness;    // NULL: it reports none
    bool unready;            // it fails /readyz
    uint32_t refusing;       // KP_REFUSING
    uint32_t throttled;      // KP_CPU_THROTTLED
    const char *kept;        // KP_SLOW_KEPT; NULL: none
    // From the leaders of its partitions, through checkup_note_slow.
    struct slow_broker slow;
    const char *slow_leaders; // their ids, such as "1, 2"
    // From checkup_judge.
    enum checkup_state state;
    const char *slowness; // the cause, since when, and how far it is behind; NULL: it is not slow
    uint32_t leads, replicas, in_sync;
    uint32_t movable;          // of `leads`, those with another in-sync replica
    uint32_t adding, removing; // of those replicas, by reassignments
    uint32_t copying;          // of `adding`, those that are not in sync
};

enum checkup_quorum {
    QUORUM_UNKNOWN, // the user may not describe it
    QUORUM_LOST,
    QUORUM_ACTIVE, // without voters: Kafka with ZooKeeper
};

typedef struct kp_metadata_response_metadata_response_partition checkup_partition;

// Partitions that have something in common, and the first of them.
struct checkup_tally {
    uint32_t count;
    struct kp_str topic;
    int32_t partition;
};

typedef struct kp_list_partition_reassignments_response_ongoing_partition_reassignment checkup_reassignment;

struct checkup_move {
    struct kp_str topic;
    int32_t partition;
    const checkup_reassignment *replicas;
    bool ordinary; // from checkup_judge: all the replicas that it had before are in sync
};

struct checkup {
    struct arena *arena;
    struct kp_metadata_response metadata; // of the broker that has the newest; topics by name
    bool complete;                        // it is known to have every topic
    int32_t *min_isr;                     // min.insync.replicas of each of its topics; 0: not known
    struct kp_str **unsynced;   // KP_UNSYNCED, by its topics and their partitions; NULL on either level: none
    struct checkup_node *nodes; // by id; every replica's broker is among them
    uint32_t nodes_n, nodes_cap;
    struct checkup_move *moves; // running reassignments, by topic and partition
    uint32_t moves_n;
    struct {
        enum checkup_quorum state;
        const char *why;       // it is not active
        int32_t leader, epoch; // leader -1: not known
        int64_t end;           // the high watermark of the metadata log
    } quorum;
    struct checkup_finding *findings; // the most severe first

    // From checkup_judge.
    enum checkup_level verdict; // never CHECKUP_WARNING
    bool writable;              // every partition is known to take acks=all, and the quorum is not lost
    uint32_t partitions;
    uint32_t unwritable; // of those, the ones that are known not to
    struct checkup_tally offline, below_min_isr, stalled, doubtful, moving;
    struct checkup_tally under_replicated; // a replica that is being added does not count
    uint32_t moving_unwritable;            // ordinary moves that are below min.insync.replicas
};

// NULL: there is none.
struct checkup_node *checkup_node(const struct checkup *k, int32_t id);
// Adds the node if it is new, which invalidates pointers to other nodes.
struct checkup_node *checkup_add_node(struct checkup *k, int32_t id);
__attribute__((format(printf, 2, 3))) const char *checkup_text(const struct checkup *k, const char *fmt, ...);
// `check` and `text` must live as long as the arena.
struct checkup_finding *checkup_add_finding(struct checkup *k, enum checkup_level level, int32_t node,
                                            const char *check, const char *text);

// slow_nodes.c. Adds a leader's report, unless it is about a node that the checkup does not have.
void checkup_note_slow(struct checkup *k, int32_t leader, const struct slow_broker *report);
// The node's `slowness`, once its replicas are counted.
const char *checkup_describe_slow(const struct checkup *k, const struct checkup_node *n);
// What follows the name of a node with `slowness`: "is slow", unless it may be down.
const char *checkup_slow_predicate(const struct checkup_node *n);
// Takes an entry of the node's own report, if it is KP_CPU_THROTTLED or KP_SLOW_KEPT.
void checkup_note_own_slowness(const struct checkup *k, struct checkup_node *n, struct kp_str name,
                               struct kp_str value);
// For checkup_judge, once all nodes have their `slowness`: adds the warnings of throttled CPUs, and of slow brokers that still lead.
void checkup_report_slow_leaders(struct checkup *k);

// maintenance.c. Whether the value of KP_DEMOTED or KP_CORDONED has this id.
bool checkup_list_has(struct kp_str list, int32_t id);
// Adds reassignments, which replace those of the same partitions. `listed` must live as long as the arena.
void checkup_note_moves(struct checkup *k, const struct kp_list_partition_reassignments_response *listed);
// NULL: the partition is not being reassigned.
struct checkup_move *checkup_move(const struct checkup *k, struct kp_str topic, int32_t partition);
// For checkup_judge, once the partitions are counted: adds the warnings of demotions, cordons and reassignments.
void checkup_report_maintenance(struct checkup *k);

// Sets the verdict, the nodes' states and the tallies, and adds findings. Call it once.
void checkup_judge(struct checkup *k);
// Of a partition of a judged checkup, whose topic has that index in its metadata: a bit for each of its troubles.
uint32_t checkup_troubles(const struct checkup *k, int32_t topic, const checkup_partition *p);
const char *checkup_level_name(enum checkup_level level);
const char *checkup_state_name(enum checkup_state state);

// Something that refuses writes, or may, if a node stops.
struct checkup_risk {
    struct kp_str topic; // null: it is about the cluster
    int32_t partition;
    bool blocks; // waiting or a repair can remove the risk, so the node should not stop yet
    const char *why;
    struct checkup_risk *next;
};
// Whether node `id` of a judged checkup may stop now: it exists, and none of the *risks blocks.
bool checkup_may_stop(const struct checkup *k, int32_t id, struct checkup_risk **risks);

#endif
