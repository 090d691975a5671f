// The feature levels (KIP-584) that this release supports, and the checks that keep it from running on metadata with other levels. A
// check returns 0, or -EPROTONOSUPPORT with a message in `err` that names the Kafka release and what to do. Any thread.
#ifndef SLUICE_ENGINE_META_FEATURES_H
#define SLUICE_ENGINE_META_FEATURES_H

#include "proto/codec.h"

// The levels of metadata.version at which records or rules change. "Partition 1" means version 1 of that record.
enum {
    MV_MIN = 7,             // 3.3-IV3
    MV_MIGRATION = 8,       // 3.4-IV0: RegisterBroker 2
    MV_TRANSACTIONS = 13,   // 3.6-IV1
    MV_REGISTRATION = 15,   // 3.7-IV0: RegisterController
    MV_DIRECTORIES = 17,    // 3.7-IV2: Partition 1, PartitionChange 1, RegisterBroker 3
    MV_AMENDS = 20,         // 3.8-IV0: a running broker may register again
    MV_ELR = 23,            // 4.0-IV1: Partition 2, PartitionChange 2
    MV_CORDONS = 30,        // 4.3-IV0: RegisterBroker 4
    MV_ACL_NETWORKS = 32,   // 4.4-IV1: the host of an ACL may be a CIDR range
    MV_UNREGISTRATION = 33, // 4.4-IV2: UnregisterController
    MV_INITIAL = 30,        // the level of a new metadata log, which Kafka 4.3 must be able to open
    MV_LATEST = 33,
};

// The supported levels of one feature.
struct meta_supported {
    const char *name;
    int16_t min;
    int16_t max;     // the highest level that a standalone broker can be raised to
    int16_t known;   // the highest level that is read, and that a cluster can be raised to
    int16_t initial; // the level in a new metadata log; 0: not finalized
};
extern const struct meta_supported meta_supported[];
extern const uint32_t meta_supported_n;
const struct meta_supported *features_find(struct kp_str name); // NULL: unknown

// Checks one finalized level. Level 0 always passes.
int features_check_level(struct kp_str name, int16_t level, char *err, size_t cap);
// Checks the value of a metadata record. Other types, and bytes that cannot be decoded, pass.
int features_check_record(const uint8_t *p, size_t n, char *err, size_t cap);
// Fiber. Checks the metadata in a log directory, and only reads. What is missing or damaged passes: recovery reports that.
int features_check_dir(const char *log_dir, char *err, size_t cap);

#endif
