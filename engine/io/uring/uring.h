// The kernel's implementation of io.h, over io_uring (liburing 2.3 headers; Linux 6.1 or one that offers as much).
#ifndef SLUICE_ENGINE_IO_URING_URING_H
#define SLUICE_ENGINE_IO_URING_URING_H

#include "engine/io/make.h"

struct uring_probe {
    char kernel[64];
    uint32_t features; // UP_*
    char line[512];    // one line for the start-up log
    char why[512];     // if the probe failed: what is missing and what a person can do about it
};
enum {
    UP_DEFER_TASKRUN = 1,
    UP_SEND_ZC = 2,
    UP_SENDMSG_ZC = 4,
    UP_MSG_RING = 8,
    UP_PBUF_RING = 16,
    UP_RECV_MULTI = 32,
    UP_ZC_REPORT = 64,
    UP_NO_IOWAIT = 512,
    UP_FTRUNCATE = 256 // else a thread makes the call
};

// Checks what this kernel offers. 0, or -errno with `why` filled (kernel too old, kernel.io_uring_disabled, seccomp,
// memlock, ...).
int uring_probe(struct uring_probe *p);
// Makes an io on a ring of its own. Must be called, or first used, on the thread that will own it
// (SINGLE_ISSUER: the ring is enabled by the first io_poll). The CQ has 8 times cfg->entries, or more if the rest needs it.
// 0, or -errno with `err` filled.
int uring_create(const struct io_config *cfg, struct io **out, char *err, size_t err_cap);
// Its reactor is about to be pinned to `cpu`: the ring's workers take the other cores. On the thread that uses `io`, or before any does.
// It does nothing for an io of another kind.
void uring_keep_workers_off(struct io *io, size_t cpu);

#endif
