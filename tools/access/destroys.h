// Every command, and every request that the console serves, says in its table what it can destroy: records, offsets, schemas, or access.
// One that does not say is never run. tests/clients/cases/consent.py holds each against its word.
#ifndef SLUICE_TOOLS_ACCESS_DESTROYS_H
#define SLUICE_TOOLS_ACCESS_DESTROYS_H

enum destroys {
    DESTROYS_UNSAID,
    DESTROYS_NOTHING,
    DESTROYS_AS_NAMED,     // It removes or replaces only what its arguments spell out, and does not ask.
    DESTROYS_IF_CONFIRMED, // A use that would destroy something fails without consent, and changes nothing.
};

#endif
