// All implementations of io.h over the kernel share these synchronous functions: those of its table that take
// no op, with the contract that io.h gives them, and two parts of those that do. `io` is not looked at.
#ifndef SLUICE_ENGINE_IO_SYS_SYS_H
#define SLUICE_ENGINE_IO_SYS_SYS_H

#include <sys/socket.h>

#include <sys/types.h>

#include "engine/io/io.h"

// file.c
int sys_open_flags(uint32_t flags); // of open(2), for those of io_open
// Whether the file system of this st_dev is 9P, for which statfs(2) may give the type of the server's: 1, 0 or -errno.
int sys_is_9p(dev_t device);
// As io_check_in_place, but it may wait for the disk.
int sys_check_in_place(int fd);
bool sys_can_syncfs(struct io *, io_file f);
int sys_listdir(struct io *, const char *path, io_dirent_fn fn, void *arg);
int sys_lock_file(struct io *, const char *path, bool java_lock, uint32_t wait_ms);
void sys_unlock(struct io *, int lock);

// sock.c
io_sock sys_listen(struct io *, const char *host, uint16_t port, uint32_t backlog);
// A socket for io_connect, not connected yet, and the address to connect it to. `type`: 0 or SOCK_NONBLOCK. The caller owns
// the socket. -errno: the name does not resolve, or no socket.
int sys_connect_socket(const char *host, uint16_t port, int type, struct sockaddr_storage *to,
                       uint32_t *to_len);
void sys_shutdown(struct io *, io_sock s);
void sys_keep_alive(struct io *, io_sock s, uint32_t timeout_ms);
void sys_abort(struct io *, io_sock s);
int sys_sock_name(struct io *, io_sock s, bool peer, char *host, size_t cap, uint16_t *port);

// window.c
uint32_t sys_send_window(struct io *, io_sock s);

// clock.c
uint64_t sys_now_ns(struct io *);
int64_t sys_wall_ms(struct io *);
uint64_t sys_cpu_ns(struct io *);
void sys_random(struct io *, void *buf, size_t len);

#endif
