// Chooses what a broker does about a slow or failed replica, disk or link. The detectors only report a *symptom*, how long it has lasted,
// and the *facts* around it. One table (remedy.c) maps these to a *remedy*, which the caller carries out. docs/internals/slow-nodes.md
// has the reasons.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_REMEDY_H
#define SLUICE_ENGINE_SHARD_HEALTH_REMEDY_H

#include <stdint.h>

enum symptom {
    SYMPTOM_SLOW_FOLLOWER,   // a follower in the ISR is far slower than the other replicas
    SYMPTOM_ON_PROBATION,    // a follower outside of the ISR was that slow recently
    SYMPTOM_SLOW_LEADER,     // the leader's own disk is far slower than its followers' disks
    SYMPTOM_FAILED_REPLICA,  // a local replica's directory is full or stalled, or storage asks it to resign
    SYMPTOM_SLOW_CONTROLLER, // the active controller's metadata disk is slow
    SYMPTOM_CONTROLLER_LINK, // only the active controller cannot reach a broker; timed from its due fetch
    SYMPTOM_DEAD_LINK,       // a broker cannot reach another one that the controller hears
};

enum fact {
    FACT_OTHERS_SUFFICE = 1 << 0, // enough replicas remain without the slow or unreachable one (isr_census.h)
    FACT_WRITTEN = 1 << 1,        // the partition was written within the last seconds
    FACT_FRAGILE_TOPIC = 1 << 2,  // its producers lose records when the leader changes (fragile_topics.h)
    FACT_RECOVERED = 1 << 3,      // the follower has caught up, and is fast again
    FACT_MEMBER_FAILS = 1 << 4,   // a member of the ISR is slow, or shuts down
    FACT_SAME_BATCH = 1 << 5,     // the other voters were faster on the same batch
    FACT_SLOW_LOG_DIR = 1 << 6,   // there was a REMEDY_ALERT_QUORUM within the last seconds
    FACT_NO_RECENT_HAND_OVER = 1 << 7, // this node has not handed the quorum over within a minute
};

enum remedy {
    REMEDY_NONE,
    REMEDY_EXCLUDE,       // remove the follower from the ISR, or keep it out
    REMEDY_END_PROBATION, // let the follower rejoin the ISR early
    REMEDY_ALERT_QUORUM,  // tell this node's controller, since the metadata log may share the slow disk
    REMEDY_HAND_OVER,     // give up the leadership of the partition or the quorum, or leave the ISR
};

// Pure; any thread. `facts` has bits of enum fact. Returns REMEDY_NONE if no rule applies.
enum remedy remedy_for(enum symptom symptom, uint64_t lasted_ns, unsigned facts);

#endif
