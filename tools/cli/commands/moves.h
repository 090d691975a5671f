// These functions start, cancel and await reassignments (KIP-455), and elect preferred leaders. They act on the partitions of a layout
// that are `chosen`, and skip those that were deleted meanwhile. False: reported. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_MOVES_H
#define SLUICE_TOOLS_CLI_COMMANDS_MOVES_H

#include "tools/cli/commands/layout.h"

// Reassigns each to its `target`. If `outdated` is given, no replication factor may change. It is set if one would have, which means
// that the layout was out of date; that partition stays as it is, and is no longer chosen.
bool moves_start(struct layout *l, bool *outdated);
bool moves_cancel(struct layout *l);
// A partition whose preferred replica cannot lead yet keeps its leader. Each request waits up to 5 s for hand-overs, and then the
// command's --force replaces the leaders. Afterwards only those that still wait are chosen, and `obstacle` explains one, or is empty.
// It must be a string at the call; another one than that is printed as a warning.
enum { MOVES_CAUSE_MAX = 512 };
bool moves_elect(struct layout *l, char obstacle[MOVES_CAUSE_MAX]);
// Repeats that until none waits, or for 15 s without progress. It never forces: the preferred leader may be the replica that lags.
bool moves_elect_all(struct layout *l);
// Reads the layout until no partition is moving, and shows the progress. It fails if all that remain have waited for a broker or a
// leader for the timeout, if nothing was copied for ten times as long, or if a partition does not end on its target.
bool moves_await(struct layout *l);

#endif
