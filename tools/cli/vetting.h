// These functions print what tools/access has found.
#ifndef SLUICE_TOOLS_CLI_VETTING_H
#define SLUICE_TOOLS_CLI_VETTING_H

#include "tools/access/vet.h"
#include "tools/cli/cli.h"

// Refusals are warnings too, for Kafka's scripts, which store what they are given.
void vetting_warn(const struct cli *c, const struct vet *v);
// `rc` is the result of the check. Returns CLI_OK if the command may continue, and otherwise its exit status.
int vetting_report(struct cli *c, const struct vet *v, int rc);

#endif
