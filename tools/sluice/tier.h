// The subcommands of `sluice tier` share these declarations. They run in one fiber, and their requests to the
// store block.
#ifndef SLUICE_TOOLS_SLUICE_TIER_H
#define SLUICE_TOOLS_SLUICE_TIER_H

#include "engine/meta/tier/survey.h"
#include "tools/cli/out.h"

enum { TIER_EXIT_FAILED = 1, TIER_EXIT_UNABLE = 2 };

struct tier_tool {
    struct config *cfg;
    const char *const *args; // what follows the subcommand
    size_t args_n;
    bool quick, take_over, quiet, force;
    const char *owner; // --owner
    struct out out;
    struct bucket *bucket;
    struct bucket_port *port;
    char cluster_id[TEXT_CLUSTER_ID_MAX + 1];
    bool own_cluster; // that of the configuration's directories
    struct bucket_why why;
    char err[2000];
};

// Keeps the message for the end, and returns `rc`.
#define tier_fail(t, rc, ...) sl_fail((t)->err, sizeof((t)->err), rc, __VA_ARGS__)
// Opens the store, and finds the cluster id. 0, or a -errno with its message.
int tier_connect(struct tier_tool *t);
// The broker could not write to files that root has made. 0, or -EPERM with its message.
int tier_check_user(struct tier_tool *t, const char *dir);
// One line on a terminal's standard error, which is written over. `unit` NULL: bytes.
void tier_progress(const struct tier_tool *t, uint64_t done, uint64_t total, const char *unit);
void tier_progress_end(void);
void tier_out_id(struct out *o, const struct sl_uuid *id);

// These return the exit status.
int tier_command_check(struct tier_tool *t);  // tier_check.c
int tier_command_purge(struct tier_tool *t);  // tier_check.c
int tier_command_claim(struct tier_tool *t);  // tier_check.c
int tier_command_recall(struct tier_tool *t); // tier_recall.c

#endif
