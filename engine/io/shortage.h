// A file operation waits and is retried when the kernel has no descriptor, memory or thread for it.
//
//   EMFILE, ENFILE   open(2), opendir(3), pipe(2): nothing was done
//   ENOMEM           calls on names, reads, fallocate(2), ftruncate(2): nothing was done, or doing it twice is harmless
//                    a write: all its bytes are written again from memory, with the sync that it asked for
//                    any operation that found no thread, syncs included: it never began
//
// ENOMEM that fsync(2), syncfs(2) or close(2) themselves return is not among these. Dirty pages may have been dropped, so it is
// -EIO (storage rule S8; file_error.h). A full disk is not waited for here: callers have their own ways to go on.
//
// A reactor that serves waits without limit, so no caller has to undo half of its work without the means to. While a broker
// starts or stops, the wait ends after ten seconds. From then on every operation of that reactor fails alike, as if the process
// had crashed there: nothing is decided on the strength of a file that only seemed to be absent. Other programs wait for a few
// seconds, and get the error.
//
// All functions: the reactor's thread, or any before the reactors run.
#ifndef SLUICE_ENGINE_IO_SHORTAGE_H
#define SLUICE_ENGINE_IO_SHORTAGE_H

#include "engine/io/reactor.h"

static inline bool shortage_is_awaited(int err)
{
    return err == -EMFILE || err == -ENFILE || err == -ENOMEM;
}

static inline bool io_is_no_space(int err)
{
    return err == -ENOSPC || err == -EDQUOT;
}

// The reactor belongs to a broker that starts; that serves, until its group is asked to stop.
void shortage_set_starting(struct reactor *r);
void shortage_set_serving(struct reactor *r);
// `relieve` closes files that the reactor can do without. It runs in a fiber that found no descriptor.
void shortage_set_relief(struct reactor *r, void (*relieve)(struct reactor *r));
// The -errno that the reactor gave up on; 0: it has not.
int shortage_given_up(const struct reactor *r);

// The -errno that some operation of the reactor is waiting on; 0: none is.
int shortage_now(struct reactor *r);

// The wait of one operation. Zeroed before its first attempt.
struct shortage_wait {
    uint32_t tries;
    uint64_t since;
};
// Fiber. `err`: the result of an attempt. True: it was a shortage, some time has passed, and the caller tries again.
bool shortage_wait(struct shortage_wait *w, int err);

// Names the limit behind -errno, to follow its strerror in a message; "" if there is none. Static storage; any thread.
const char *shortage_hint(int err);

#endif
