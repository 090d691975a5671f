// Host names for io_connect are resolved without blocking a reactor. A name server takes seconds to say that
// it does not know a container that is down, and that is when other nodes try to reach it.
#ifndef SLUICE_ENGINE_IO_SYS_NAMES_H
#define SLUICE_ENGINE_IO_SYS_NAMES_H

enum { SYS_ADDRESS_MAX = 64 };

// From now on io_connect of this process uses the address that a name had when it last resolved, and has a thread look again.
// The first connection to a name fails with -EAGAIN: for programs that try again. Before other threads run.
void sys_names_in_background(void);

// Any thread. Replaces `address` by the one of `host` that follows it, in a circle; an empty one by the preferred one. Returns how many
// the name has. 0: `host` is to be used as it is. -EAGAIN: not known yet. -ENXIO: the name has never resolved.
int sys_name_cached(const char *host, char address[SYS_ADDRESS_MAX]);
// Any thread. Connections to `host` begin with this address from now on; it came from sys_name_cached.
void sys_name_prefer(const char *host, const char address[SYS_ADDRESS_MAX]);

#endif
