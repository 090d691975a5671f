// A free TCP port can be reserved, so that its number is known before anything listens on it.
#ifndef SLUICE_ENGINE_IO_SYS_PORTS_H
#define SLUICE_ENGINE_IO_SYS_PORTS_H

#include <stdint.h>

// Chooses a port that is free on every address. Until this process ends, the kernel gives that port to no other socket that asks for
// any port, and to no outgoing connection. io_listen can listen on it, also in another process; until then connections are refused.
// Returns 0 or -errno. Any thread.
int sys_reserve_port(uint16_t *port);

#endif
