// What the commands that report on a cluster's health share. All need the command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_HEALTH_H
#define SLUICE_TOOLS_CLI_COMMANDS_HEALTH_H

#include "engine/client/admin.h"
#include "tools/checkup/prober.h"
#include "tools/cli/cli.h"

// Takes one checkup, as prober_run, in the command's arena. False: the failure was reported.
bool health_check(struct cli *c, bool thorough, struct checkup *k);

// Prints a row of `sluice doctor`. A problem fails the command, and with --production all but CHECKUP_OK does.
void doctor_row(struct cli *c, const char *check, const char *where, enum checkup_level level,
                const char *text);
// A broker's settings, or only `key`. NULL: it does not respond.
const config_list *doctor_describe(struct cli *c, int32_t node, const char *key);
// Prints a problem for each group and topic with a committed offset beyond the end.
void doctor_offsets(struct cli *c, const struct checkup *k);
// Prints a warning for stored ACLs that no topic can match; nothing if the ACLs cannot be read.
void doctor_acls(struct cli *c, const struct checkup *k);
// Prints the rows of the production checklist, from a thorough checkup.
void doctor_checklist(struct cli *c, const struct checkup *k);

#endif
