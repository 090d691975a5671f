// These functions implement `sluice mirror`. The cluster of the command line is the target, and FILE describes the source.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_MIRROR_H
#define SLUICE_TOOLS_CLI_COMMANDS_MIRROR_H

#include "tools/mirror/mirror.h"
#include "tools/cli/cli.h"

// Reads the command's first argument, and calls `body` with the mirror's configuration. Without `source`, the source's keystores and
// tokens are not touched. Returns the exit status.
int mirror_with_file(struct cli *c, bool source, int (*body)(struct cli *c, struct mirror_config *cfg));

// Prints the source's ACLs for these topics and groups as commands for the target. Returns the exit status.
struct mirror_plan;
int mirror_print_acls(struct cli *c, const struct mirror_config *cfg, const struct mirror_plan *plan,
                      bool required);

extern const struct cli_option mirror_plan_options[], mirror_run_options[], mirror_status_options[],
    mirror_move_options[], mirror_promote_options[], mirror_transfer_options[];
int mirror_plan_command(struct cli *c);
int mirror_run_command(struct cli *c);
int mirror_status_command(struct cli *c);
int mirror_move_command(struct cli *c);
int mirror_promote_command(struct cli *c);
int mirror_fetch_late_command(struct cli *c);
int mirror_failback_command(struct cli *c);
int mirror_acknowledge_command(struct cli *c);
int mirror_restart_command(struct cli *c);

#endif
