// What a topic requires of the brokers that hold its replicas, in a cluster where some may run Kafka or an older release. A broker
// shows each ability by a feature in its registration; this header also names the features for other abilities. Any thread.
#ifndef SLUICE_ENGINE_META_REPLICA_NEEDS_H
#define SLUICE_ENGINE_META_REPLICA_NEEDS_H

#include "engine/meta/meta.h"

// These are registered at levels 0 to 1. They are never finalized, so every controller, Kafka's too, accepts and records them.
#define META_FEATURE_TIER   "sluice.tier"
#define META_FEATURE_MIRROR "sluice.mirror"
// The broker can *hand over* a leadership: when the controller asks, it lets its followers catch up, and then gives the leadership up.
#define META_FEATURE_HAND_OVER "sluice.handover"
// From these versions of it on, the broker:
enum {
    META_HAND_OVER_REPORTS = 2,  // also reports hand-overs that have to wait; 0.7.0 has this
    META_HAND_OVER_FURTHEST = 3, // names the follower that is furthest behind, not just any
    META_HAND_OVER_DECLINES = 4, // ignores META_HAND_OVER_RETURN where producers could lose records
};
// The node detects dead network links (node/reach.c).
#define META_FEATURE_LINKS "sluice.links"
// The broker's *progress* is appended to this name: a counter that detects a rolled-back disk (node/progress.c), and is too large for a
// feature level. A controller that knows the feature registers it with the number 1.
#define META_FEATURE_PROGRESS "sluice.progress."

bool meta_broker_has_feature(const struct meta_broker *b, const char *name);        // `b` may be NULL
int16_t meta_broker_feature_version(const struct meta_broker *b, const char *name); // highest level; 0: none
// Returns the progress in a feature's name of `n` bytes, or -1 if that is another feature.
int64_t meta_progress_parse(const char *name, size_t n);
int64_t meta_broker_progress(const struct meta_broker *b); // 0: it has none

// The needs of a topic, as bits.
enum {
    // A broker that cannot read the remote store would not follow a leader whose older records are only there, and as a leader would
    // report its local start as the log start (T14).
    NEEDS_TIER = 1,
    // A broker without AppendAt would accept Produce as the leader of a mirror topic (M16), or of the schema registry's.
    NEEDS_APPEND_AT = 2,
};
unsigned replica_needs(const struct topic_config *c);

// The bits of `needs` that the broker lacks; all of them for NULL.
unsigned meta_broker_lacks(const struct meta_broker *b, unsigned needs);

static inline bool meta_broker_tiers(const struct meta_broker *b)
{
    return !meta_broker_lacks(b, NEEDS_TIER);
}

// Whether all these brokers meet the needs. If not, `msg` says why. Always true on a standalone broker.
bool replica_needs_met(const struct meta_image *img, unsigned needs, const int32_t *ids, uint32_t n,
                       char *msg, size_t cap);

#endif
