// The *gate* of a log counts the fibers that work on the log across suspensions, and records which operation has the log to itself. Such an
// operation waits until the gate is empty, and some also close it to new fibers. engine/log/exclusive.h has that protocol. A fiber enters
// with gate_enter or gate_join, and leaves with gate_leave, which is in env.h. The log's thread only.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_GATE_H
#define SLUICE_ENGINE_LOG_SEGMENT_GATE_H

#include "engine/base/err.h"

#include <stdbool.h>
#include <stdint.h>

// The operations that need a log to themselves.
enum log_op {
    LOG_OP_NONE,
    LOG_OP_TRUNCATE, // or any other change of the log's end that is not an append
    LOG_OP_MOVE,     // a move to another log directory waits for the gate to empty
    // In these states the gate is closed.
    LOG_OP_SWITCH, // that move is alone with the log, and changes its directory
    LOG_OP_DELETE, // the log is being deleted
    LOG_OP_CLOSE,  // the log is being closed
};

// All zeros is an open and empty gate.
struct gate {
    uint32_t inside; // number of fibers that have entered and not left
    uint8_t op;      // the operation that has the log (enum log_op)
    uint8_t claims;  // a bit for each operation that has the log or waits for it
};

// Whether an operation has the log. Work that can be repeated later, such as compaction, then gives way.
static inline bool gate_is_taken(const struct gate *g)
{
    return g->op != LOG_OP_NONE;
}

static inline bool gate_is_closed(const struct gate *g)
{
    return g->op >= LOG_OP_SWITCH;
}

// Enters even if the gate is closed. This is for work that belongs to something already under way.
static inline void gate_join(struct gate *g)
{
    g->inside++;
}

// Enters, or returns false if the gate is closed.
static inline bool gate_enter(struct gate *g)
{
    if (gate_is_closed(g))
        return false;
    gate_join(g);
    return true;
}

#endif
