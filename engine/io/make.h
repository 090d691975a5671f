// These functions create one io for each reactor of a program, all of the same kind, to suit the running
// kernel.
#ifndef SLUICE_ENGINE_IO_MAKE_H
#define SLUICE_ENGINE_IO_MAKE_H

#include "engine/io/io.h"

enum io_kind {
    IO_AUTO,    // io_uring, or threads where it cannot be set up
    IO_URING,   // engine/io/uring
    IO_THREADS, // engine/io/threads
};

struct io_config {
    enum io_kind kind;
    uint32_t entries;      // operations on files in flight before others queue behind them; a power of two
    uint32_t recv_buffers; // provided buffers for io_recv_multi: a power of two, at most 32768; 0: none
    uint32_t recv_size;    // and bytes of each
    uint32_t sockets;      // sizes the completion queue; 0: as `entries`. More sockets work too
    uint32_t sharing;      // ios of the process, which share its limits; io_make fills it in
};

// What io_make tells of it, in words for a person.
struct io_made {
    enum io_kind kind; // IO_URING or IO_THREADS
    char line[512];    // what the ios are, for the log
    char warn[1024];   // IO_AUTO could not use io_uring: why, what it costs, what allows it; or ""
    char err[512];     // if it failed: what is missing and what to do about it
};

// Makes `n` ios into `ios`, each to be used first, then always, by the thread that will own it; call it before threads are
// pinned to processors. 0, or -errno with `err` filled and no io left.
int io_make(const struct io_config *cfg, struct io **ios, uint32_t n, struct io_made *out);

#endif
