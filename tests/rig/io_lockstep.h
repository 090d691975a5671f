// Real files on a clock that knows nothing of the machine. The kernel makes every operation, but each counts as taking a seeded
// fraction of a millisecond, and the clock stands still until the kernel has caught up. So no deadline, the test's or the engine's,
// passes because a disk is slow or a thread stood still; completions come in the same order in every run; and sleeping is free.
#ifndef SLUICE_TESTS_RIG_IO_LOCKSTEP_H
#define SLUICE_TESTS_RIG_IO_LOCKSTEP_H

#include "engine/io/io.h"

// Takes over a new io of io_make, until io_destroy. One at a time, on one thread, without sockets. The clock and the random numbers
// go on from one io to the next.
void lockstep_attach(struct io *io);

#endif
