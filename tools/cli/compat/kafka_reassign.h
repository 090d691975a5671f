// The files of kafka-reassign-partitions share these declarations. Everything lives in the command's arena;
// false means reported.
#ifndef SLUICE_TOOLS_CLI_COMPAT_KAFKA_REASSIGN_H
#define SLUICE_TOOLS_CLI_COMPAT_KAFKA_REASSIGN_H

#include "engine/client/admin.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/compat/partition_file.h"

struct broker_ids {
    int32_t *v, n;
};

struct assignment {
    struct partition_name name;
    struct broker_ids replicas;
    const char **dirs;                  // of a file's entry: one for each replica, NULL for "any"
    struct broker_ids adding, removing; // of a running reassignment
};
struct assignments {
    struct assignment *v; // sorted by name
    uint32_t n;
};

struct reassign {
    struct cli *c;
    struct assignments wanted, running,
        current;                   // the file's; the controller's; all partitions of the file's topics
    struct kp_metadata_response m; // the live brokers, and the file's topics
    log_dirs **dirs;               // by index in m.brokers; NULL: not requested yet
};

bool reassign_has(struct broker_ids ids, int32_t id);
// NULL: there is none of that name.
const struct assignment *reassign_find(const struct assignments *all, const struct partition_name *name);

// The reassignments that are running. 0, Kafka's error with its `message`, or -errno with client_error; nothing is reported.
int reassign_list_running(struct cli *c, struct assignments *out, struct kp_str *message);

// kafka_reassign_dirs.c: moves between the log directories of a broker.
// Where a broker has a replica, or with `future` where it is moving it. NULL: nowhere, or unknown; a failed request is reported.
const char *reassign_dir_of(struct reassign *r, int32_t broker, const struct partition_name *name,
                            bool future);
// Starts the file's moves. With `cancel`, sends those that are running back to where they came from.
bool reassign_dirs_start(struct reassign *r, bool cancel);
// Prints the state of the file's moves. Returns whether all have ended.
bool reassign_dirs_verify(struct reassign *r);

// kafka_reassign_throttle.c. Rates are bytes a second; below 0: none.
bool reassign_throttles_set(struct reassign *r, int64_t between_brokers, int64_t between_dirs);
bool reassign_throttles_clear(struct reassign *r);

#endif
