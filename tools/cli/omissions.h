// A command that reads to the end names the records that it did not get: those that were deleted first, and those that an open
// transaction hides from read_committed. The command's fibers.
#ifndef SLUICE_TOOLS_CLI_OMISSIONS_H
#define SLUICE_TOOLS_CLI_OMISSIONS_H

#include "engine/client/parts.h"
#include "engine/client/reader.h"
#include "tools/cli/cli.h"

// Makes the reader report deleted offsets: with cli_error if `fails`, else as a warning.
void omissions_watch(struct cli *c, struct reader *r, bool fails);

// Sets each partition's offset to where read_committed ends, at most its end at the time of the call, or sets its error. If a
// transaction hides records that may be committed, it is reported by cli_error, after a wait of up to --timeout for the
// transaction to end. 0, or -errno with client_error.
int omissions_committed_ends(struct cli *c, struct client_part *ends, uint32_t n);

// As reader_run, for partitions that have ends. A reader of committed records ends at open transactions: once it has taken all before
// them, they are awaited and reported in the same way. It lowers each `until` to where it has ended.
int omissions_read_to_ends(struct cli *c, struct reader *r);

#endif
