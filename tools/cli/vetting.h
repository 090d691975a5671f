// These functions print what tools/access has found.
#ifndef SLUICE_TOOLS_CLI_VETTING_H
#define SLUICE_TOOLS_CLI_VETTING_H

#include "tools/access/vet.h"
#include "tools/cli/cli.h"

// Refusals are warnings too, for Kafka's scripts, which store what they are given.
void vetting_warn(const struct cli *c, const struct vet *v);
// Each refusal is a failure. For a command that has more to check before it asks.
void vetting_print(struct cli *c, const struct vet *v);
// `rc` is the result of the check. A loss leads to cli_sure.
// Returns CLI_OK if the command may continue, and otherwise its exit status.
int vetting_report(struct cli *c, const struct vet *v, int rc);

#endif
