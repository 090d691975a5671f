// Detectors report a symptom, how long it has lasted, and the facts around it. One table (remedy.c) chooses what is done about it.
// docs/internals/slow-nodes.md has the reasons.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_REMEDY_H
#define SLUICE_ENGINE_SHARD_HEALTH_REMEDY_H

#include <stdint.h>

enum symptom {
    SYMPTOM_SLOW_FOLLOWER, // in the ISR
    SYMPTOM_ON_PROBATION,  // outside of it
    SYMPTOM_SLOW_LEADER,   // by its own disk
    SYMPTOM_FAILED_REPLICA, // this broker's: its directory is full or stalled, or storage has asked it to resign
    SYMPTOM_SLOW_CONTROLLER, // by its metadata disk
    SYMPTOM_CONTROLLER_LINK, // only the active controller misses a broker, since its fetch was due
    SYMPTOM_DEAD_LINK,       // a coordinator misses a broker that the controller hears
};

enum fact {
    FACT_OTHERS_SUFFICE = 1 << 0,      // without it (isr_census.h)
    FACT_WRITTEN = 1 << 1,             // the partition, within the last seconds
    FACT_FRAGILE_TOPIC = 1 << 2,       // fragile_topics.h
    FACT_RECOVERED = 1 << 3,           // it has caught up, and is fast
    FACT_MEMBER_FAILS = 1 << 4,        // of the ISR: it is slow, or shuts down
    FACT_SAME_BATCH = 1 << 5,          // the other voters were compared on it
    FACT_SLOW_LOG_DIR = 1 << 6,        // REMEDY_ALERT_QUORUM, within the last seconds
    FACT_NO_RECENT_HAND_OVER = 1 << 7, // of the quorum by this node, within a minute
};

enum remedy {
    REMEDY_NONE,
    REMEDY_EXCLUDE, // from the ISR
    REMEDY_END_PROBATION,
    REMEDY_ALERT_QUORUM, // the metadata log may share that disk
    REMEDY_HAND_OVER,
};

// Pure; any thread. `facts`: bits of enum fact.
enum remedy remedy_for(enum symptom symptom, uint64_t lasted_ns, unsigned facts);

#endif
