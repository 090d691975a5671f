// Offload threads do work that would stall a reactor: signatures, key derivation and reading keystores.
//
// A job's `work` runs on a thread of a pool, first come first served, and its `done` afterwards on the reactor that submitted it,
// when the service that owns the inbox drains it. In between the job belongs to the pool. Jobs cannot be cancelled: a service stops
// when its inbox expects none. The simulator has one thread, and so only offload_run.
#ifndef SLUICE_ENGINE_IO_OFFLOAD_H
#define SLUICE_ENGINE_IO_OFFLOAD_H

#include "engine/base/list.h"
#include "engine/io/io.h"

#include <pthread.h>

struct offload;
struct offload_inbox {
    struct io *io;     // of its reactor, which is woken
    uint32_t expected; // submitted and not drained
    pthread_mutex_t lock;
    struct list_node done;
};
struct offload_job {
    void (*work)(struct offload_job *j);
    void (*done)(struct offload_job *j); // may free it, or submit it again
    struct list_node node;
    struct offload_inbox *inbox;
};

// The threads take no signals, and may run where the caller may: call it before that is pinned. `name`: at most 15 bytes.
// NULL, with errno set, if they cannot be had.
struct offload *offload_create(const char *name, uint32_t threads);
// Any thread. From now on up to so many jobs run at a time, at least one. Further threads start when jobs wait for them, up to
// OFFLOAD_GROWN_MAX, and may run where the first ones may.
enum { OFFLOAD_GROWN_MAX = 256 };
void offload_set_threads(struct offload *pool, uint32_t threads);
// Waits for work under way; jobs that have not begun are forgotten. May be NULL.
void offload_destroy(struct offload *pool);

// These on the inbox's reactor.
void offload_inbox_init(struct offload_inbox *in, struct io *io);
void offload_submit(struct offload *pool, struct offload_inbox *in, struct offload_job *j);
bool offload_drain(struct offload_inbox *in); // from a service's on_flush. True: some `done` ran
// Fiber. Returns when work(arg) has run as a job. Without a pool the fiber runs it itself, between delays that are drawn from its io.
void offload_run(struct offload *pool, struct offload_inbox *in, void (*work)(void *arg), void *arg);

#endif
