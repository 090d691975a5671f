// This queue holds operations in order of arrival. It links them through the start of io_op.priv, so an implementation's
// view of that must begin with a `struct io_op *`. An operation is in one queue at most. The owner does any locking.
#ifndef SLUICE_ENGINE_IO_SYS_FIFO_H
#define SLUICE_ENGINE_IO_SYS_FIFO_H

#include "engine/base/err.h"
#include "engine/io/io.h"

struct sys_fifo {
    struct io_op *first;
    struct io_op *last;
};

// may_alias: the implementations read and write the same bytes through their own types.
struct __attribute__((may_alias)) sys_link {
    struct io_op *next;
};

static inline struct sys_link *sys_link_of(struct io_op *op)
{
    return (struct sys_link *)(void *)op->priv;
}

static inline void sys_fifo_push(struct sys_fifo *q, struct io_op *op)
{
    sys_link_of(op)->next = NULL;
    if (q->last)
        sys_link_of(q->last)->next = op;
    else
        q->first = op;
    q->last = op;
}

// NULL if the queue is empty.
static inline struct io_op *sys_fifo_pop(struct sys_fifo *q)
{
    struct io_op *op = q->first;
    if (!op)
        return NULL;
    q->first = sys_link_of(op)->next;
    if (!q->first)
        q->last = NULL;
    return op;
}

// Takes `op`, which is in the queue, out: cold, cancels only.
static inline void sys_fifo_remove(struct sys_fifo *q, struct io_op *op)
{
    struct io_op *prev = NULL;
    for (struct io_op *i = q->first; i != op; i = sys_link_of(i)->next) {
        SL_ASSERT(i);
        prev = i;
    }
    if (prev)
        sys_link_of(prev)->next = sys_link_of(op)->next;
    else
        q->first = sys_link_of(op)->next;
    if (q->last == op)
        q->last = prev;
}

#endif
