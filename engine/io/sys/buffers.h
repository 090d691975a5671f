// These functions size the socket buffers of the connections that this process accepts.
#ifndef SLUICE_ENGINE_IO_SYS_BUFFERS_H
#define SLUICE_ENGINE_IO_SYS_BUFFERS_H

enum sys_buffer { SYS_SEND_BUFFER, SYS_RECEIVE_BUFFER, SYS_BUFFERS };

// Listeners opened from now on use `bytes` (> 0). Returns the size that the kernel grants. If that is less, nothing is set: a fixed
// size turns automatic tuning off, which reaches much further than the kernel's limit for the option. Before other threads run.
int sys_listener_buffer(enum sys_buffer which, int bytes);
// Their connections take no more while `bytes` (> 0) wait in the kernel that are not on the wire yet (TCP_NOTSENT_LOWAT). Bytes in
// flight do not count, so a distant peer is as fast as without it. Before other threads run.
void sys_listener_unsent(int bytes);

#endif
