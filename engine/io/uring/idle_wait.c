// This file lets a reactor wait without counting as waiting for I/O.
//
// The kernel counts a thread that waits in io_uring with any operation outstanding as iowait, and a reactor always has a receive
// outstanding. From Linux 6.15 on a flag of io_uring_enter(2) turns that off. liburing passes it only from 2.10 on, so the call is our own.
#include "engine/io/uring/uring_private.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

int up_submit_and_wait_idle(struct uring *u, struct __kernel_timespec *timeout)
{
    struct io_uring_sq *sq = &u->ring.sq;
    struct io_uring_getevents_arg arg = {.ts = (uint64_t)(uintptr_t)timeout};
    unsigned flags = IORING_ENTER_GETEVENTS | IORING_ENTER_EXT_ARG | UC_ENTER_NO_IOWAIT;
    // From 2.3 on liburing fills the array of indexes once, at setup, so the tail alone publishes the entries.
    sq->sqe_head = sq->sqe_tail;
    io_uring_smp_store_release(sq->ktail, sq->sqe_tail);
    long rc = syscall(__NR_io_uring_enter, u->ring.ring_fd, io_uring_sq_ready(&u->ring), 1, flags, &arg,
                      sizeof(arg));
    return rc < 0 ? -errno : (int)rc;
}
