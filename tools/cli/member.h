// A member of a consumer group (the classic protocol, range assignor, as every broker has it): reads what it is given, commits what it
// has read, and leaves when it is asked to end.
#ifndef SLUICE_TOOLS_CLI_MEMBER_H
#define SLUICE_TOOLS_CLI_MEMBER_H

#include "tools/cli/cli.h"
#include "engine/client/reader.h"

// Reads the command's topics as a member of `group`, through r->take, until that has enough or SIGINT or SIGTERM comes. Partitions
// without a committed offset begin at their first record, or `late` at their end. 0 or -errno with client_error.
int member_run(struct cli *c, const char *group, bool late, struct reader *r);

#endif
