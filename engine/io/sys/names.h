// Host names for io_connect, looked up without holding up a reactor. A name server takes seconds to say that it does not know a
// container that is down, and that is when other nodes try to reach it.
#ifndef SLUICE_ENGINE_IO_SYS_NAMES_H
#define SLUICE_ENGINE_IO_SYS_NAMES_H

enum { SYS_ADDRESS_MAX = 64 };

// From now on io_connect of this process uses the address that a name had when it was last looked up, and has a thread look again.
// The first connection to a name fails with -EAGAIN: for programs that try again. Before other threads run.
void sys_names_in_background(void);

// Any thread. 1: `out` is the address as text. 0: `host` is to be used as it is. -EAGAIN: not known yet. -EADDRNOTAVAIL: it has none.
int sys_name_cached(const char *host, char out[SYS_ADDRESS_MAX]);

#endif
