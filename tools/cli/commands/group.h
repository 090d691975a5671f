// The commands for consumer groups share these functions.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_GROUP_H
#define SLUICE_TOOLS_CLI_COMMANDS_GROUP_H

#include "engine/client/reset.h"
#include "proto/gen/keys.h"
#include "tools/cli/cli.h"

// A partition that a group has committed an offset for, or reads.
struct group_part {
    const char *topic;
    int32_t partition;
    int64_t committed; // -1: none
    int32_t epoch;     // of the leader, with the offset; -1: none
    int64_t begin, end;
    bool missing;                       // the partition does not exist
    const char *member, *client, *host; // who reads it; NULL: nobody
};

struct group_member {
    const char *id, *instance, *client, *host;
    uint32_t parts;
    int32_t epoch; // KIP-848; -1: classic
};

// A group of either protocol, in the arena.
struct group_state {
    const char *name, *state, *type, *assignor;
    int32_t epoch, assignment_epoch; // KIP-848; -1: classic
    struct group_member *members;
    uint32_t members_n;
    struct group_part *parts; // sorted by topic and partition
    uint32_t parts_n;
};

struct group_name {
    const char *name, *state, *type; // NULL: an older broker does not tell
    const char *protocol;            // "consumer", or what Connect and others call theirs
};
// All groups of all brokers, sorted. False: told.
bool group_names(struct cli *c, struct group_name **out, uint32_t *n);

// A group of any kind; of a share group `committed` is the start offset. False: told. `lag`: begin and end of each partition, too.
bool group_load(struct cli *c, const char *name, bool lag, struct group_state *out);
// The same for consumer groups only, and an error that the broker answers is returned, and not told. Below 0: told.
int16_t group_find(struct cli *c, const char *name, bool lag, struct group_state *out);

// The partitions of a topic that a group's lag leaves out, because it has neither an offset nor an assignment there.
struct group_uncounted {
    uint32_t partitions;
    int64_t records; // -1: unknown
};
// `parts` are all of a group's in one topic. False: reported.
bool group_count_rest(struct cli *c, const struct group_part *parts, uint32_t n, struct group_uncounted *out);

// Commits `offset` of each partition for a group without members; they are sorted by topic. 0, Kafka's error, or -errno with
// client_error.
int group_commit(struct cli *c, const char *group, const struct client_part *p, uint32_t n);
// The same for the start offsets of a share group.
int group_commit_share(struct cli *c, const char *group, const struct client_part *p, uint32_t n);
// The group's partitions with `committed` as their offset, sorted, in the arena. `known`: only those that have an offset.
struct client_part *group_offsets(struct cli *c, const struct group_state *g, bool known, uint32_t *n);

// For partitions of one topic: a message with the remedy, in the arena, if an offset is beyond the end. Otherwise NULL.
const char *group_beyond_end(struct cli *c, const char *group, const struct group_part *parts, uint32_t n);

int group_list(struct cli *c);
int group_describe(struct cli *c);
int group_lag(struct cli *c);
int group_reset(struct cli *c);
int group_delete(struct cli *c);

#endif
