// The lock that gives one operation at a time exclusive use of a log: a truncation, a move to another log directory, a deletion or a
// close. All callers are fibers of the log's reactor, so two plain fields of the log's `gate` hold the state: `op` is the operation that
// has the log, and `claims` has a bit for each operation that has it or wants it.
//
// An operation sets its bit (log_claim), waits until the log is free and no claim with priority is set (log_acquire), and in the end
// clears the bit (log_release). It waits by itself for the fibers that were already at work on the log; exclusive.h has the whole
// protocol.
//
// A wait ends with -EAGAIN at its deadline, and with -ECANCELED once the log is deleted or closed, since those states are final. A
// transition that RULES does not list fails an assert.
#include "engine/log/log_private.h"

#include <errno.h>

#define OP(name) (1U << LOG_OP_##name)

// One entry for each state, which is named after the operation that has the log. Both fields are sets of OP bits.
static const struct {
    uint8_t next;      // the states that may follow; 0: this state is final
    uint8_t yields_to; // the claims that go before this operation, even if they come later
} RULES[] = {
    [LOG_OP_NONE] = {.next = OP(TRUNCATE) | OP(MOVE) | OP(DELETE) | OP(CLOSE)},
    // A move goes first, because it holds appends back while it waits.
    [LOG_OP_TRUNCATE] = {.next = OP(NONE), .yields_to = OP(MOVE)},
    [LOG_OP_MOVE] = {.next = OP(NONE) | OP(SWITCH)},
    // The last phase of a move, in which the log changes its directory.
    [LOG_OP_SWITCH] = {.next = OP(NONE)},
    // A deletion writes a fence, a journal entry that voids the log's earlier entries (S3). The entry of a truncation or a move must not
    // follow that fence, so those operations go first.
    [LOG_OP_DELETE] = {.yields_to = OP(TRUNCATE) | OP(MOVE)},
    [LOG_OP_CLOSE] = {.yields_to = OP(TRUNCATE) | OP(MOVE)},
};

void log_become(struct log *l, enum log_op op)
{
    SL_ASSERT(RULES[l->gate.op].next & 1U << op);
    l->gate.op = (uint8_t)op;
    fiber_cond_broadcast(&l->env->changed);
}

bool log_is_claimed(const struct log *l, enum log_op op)
{
    return l->gate.claims & 1U << op;
}

void log_claim(struct log *l, enum log_op op)
{
    SL_ASSERT(RULES[LOG_OP_NONE].next & 1U << op && !log_is_claimed(l, op));
    l->gate.claims |= 1U << op;
}

// Returns 0 if `op` may acquire the log now, -EAGAIN if it has to wait, and -ECANCELED if the log is in a final state.
static int turn_of(const struct gate *g, enum log_op op)
{
    if (!RULES[g->op].next)
        return -ECANCELED;
    return gate_is_taken(g) || g->claims & RULES[op].yields_to ? -EAGAIN : 0;
}

int log_acquire(struct log *l, enum log_op op, uint64_t deadline)
{
    if (!log_is_claimed(l, op))
        log_claim(l, op);
    FIBER_AWAIT(&l->env->changed, deadline, turn_of(&l->gate, op) != -EAGAIN);
    int rc = turn_of(&l->gate, op);
    if (rc)
        return rc;
    // A deletion or a close is the last chance to journal the batches that write caching keeps in memory (S12).
    if (!RULES[op].next)
        log_flush(l);
    log_become(l, op);
    return 0;
}

void log_release(struct log *l, enum log_op op)
{
    SL_ASSERT(log_is_claimed(l, op) && RULES[op].next);
    l->gate.claims &= ~(1U << op);
    // An operation that only had a claim leaves the state alone. SWITCH belongs to the move.
    if (op == (l->gate.op == LOG_OP_SWITCH ? LOG_OP_MOVE : l->gate.op))
        log_become(l, LOG_OP_NONE);
    fiber_cond_broadcast(&l->env->changed);
}

void log_await_idle(struct log *l, uint64_t deadline)
{
    FIBER_AWAIT(&l->env->changed, deadline, !l->gate.inside);
}
