// A build takes a journal entry that it does not know for a torn tail, and drops it without a word. So the data format in the file
// `current` must be one that only builds accept which know every entry of the journals.
#ifndef SLUICE_TESTS_SIM_FORMATS_H
#define SLUICE_TESTS_SIM_FORMATS_H

#include "tests/sim/run.h"

// After a life that served and was not stopped cleanly.
void formats_check(struct run *r);

#endif
