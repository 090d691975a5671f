// The option --conflicts, and the report of the keys that it decides: for `copy`, `mirror fetch-late` and `mirror failback`.
// The command's fibers. A function that returns false has reported why.
#ifndef SLUICE_TOOLS_CLI_CONFLICTS_H
#define SLUICE_TOOLS_CLI_CONFLICTS_H

#include "engine/client/conflicts.h"
#include "tools/cli/cli.h"

#define CONFLICTS_OPTION                                                                                     \
    {                                                                                                        \
        "conflicts", 0, "WHICH",                                                                             \
            "For conflicting keys of a compacted topic: keep leaves them as they are, add also copies the "  \
            "missing ones, source makes them as on the side that is read (default: fail)",                   \
            CLI_WORD                                                                                         \
    }

// False: the command ends with CLI_WRONG.
bool conflicts_read_option(struct cli *c, enum conflicts_choice *out);

// What the report calls the two sides, as in "the source".
struct conflicts_sides {
    const char *origin, *destination;
    bool final; // what is left out cannot be copied by another run
};
// Shows the conflicts, if there are any, and asks before keys are deleted or lost. Returns whether the command may write.
bool conflicts_settle(struct cli *c, const struct conflicts *all, enum conflicts_choice choice,
                      struct conflicts_sides sides);

#endif
