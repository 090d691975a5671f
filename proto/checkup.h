// Sluice's tools learn what they need to judge a cluster's health through these names in ordinary requests.
// No topic and no configuration key can have such a name, so Kafka and earlier releases ignore them, and
// other clients never see the responses.
#ifndef SLUICE_PROTO_CHECKUP_H
#define SLUICE_PROTO_CHECKUP_H

// As the only topic of a Metadata request, this asks for all topics or none. It needs Describe on the cluster, with which
// DescribeLogDirs names all partitions too, or on every topic. Otherwise the response has one topic, of this name, with an error.
#define KP_ALL_TOPICS "sluice:all"

// As the first key of a resource in DescribeConfigs, these ask for a report instead of settings.
// KP_HEALTH needs Describe on the cluster or on the topic. It returns a topic's min.insync.replicas, or a broker's KP_VERSION
// and KP_METADATA_END, with the other entries below and findings. KP_CHECKLIST needs DescribeConfigs on the cluster, and
// returns a broker's findings.
#define KP_HEALTH    "sluice:health"
#define KP_CHECKLIST "sluice:checklist"

#define KP_VERSION      "version"
#define KP_METADATA_END "metadata.end.offset"
// Followed by the id of a broker that this leader has taken out of ISRs. The value is that of slow_broker_print.
#define KP_SLOW_BROKER "slow.broker."
// The share of recent periods in which the broker was stopped at its CPU quota. Absent: none.
#define KP_CPU_THROTTLED "cpu.throttled.percent"
// Topics that the broker does not hand over although its disk is slow. With a space between them: their number, and of the first the
// reason, the name and the client's id, which may be any text. Absent: none.
#define KP_SLOW_KEPT    "slow.kept"
#define KP_KEPT_NO_ACKS "acks=0"
#define KP_KEPT_KAFKAJS "kafkajs"
// How many of the partitions that it leads the broker refuses writes to, for a reason of its own. Absent: none. The reason is a problem
// of the check KP_CHECK_WRITES, which makes the cluster unavailable.
#define KP_REFUSING     "refusing.partitions"
#define KP_CHECK_WRITES "writes"
// The ids of the registered brokers in that state, with commas between them. A cordoned broker gets no new partitions at all.
#define KP_DEMOTED  "demoted.brokers"
#define KP_CORDONED "cordoned.brokers"
// Of a topic, and followed by the number of a partition without a leader: the ids of the replicas that have reported a crash with
// write caching, with commas between them. Metadata lists those as offline. Absent: none.
#define KP_UNSYNCED "unsynced.replicas."
// Of a topic: why it syncs, whatever its write.caching says. Absent: that key decides.
#define KP_UNCACHED "uncached"

// Likewise, for a broker or a controller. It needs Describe or ClusterAction on the cluster, and returns two times in ms since
// 1970, and the name of a state (engine/base/steady_clock.h).
#define KP_CLOCK        "sluice:clock"
#define KP_CLOCK_WALL   "wall.ms"
#define KP_CLOCK_STEADY "steady.ms"
#define KP_CLOCK_STATE  "state"

// A finding's name is one of these, followed by the name of the check. Its value is a sentence for the operator.
#define KP_FINDING_OK      "ok:"
#define KP_FINDING_WARNING "warning:"
#define KP_FINDING_PROBLEM "problem:" // the cluster is degraded
// A warning that follows from the metadata, so that every broker has it. Tools take it from one.
#define KP_FINDING_SHARED "cluster-warning:"

#endif
