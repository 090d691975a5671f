// A lender is a number of bytes that several threads borrow from, beyond a reserve that each has for itself. It only counts.
// Nobody waits for a loan: a thread that is refused goes on with its reserve. Any thread may call every function; a loan is
// one atomic operation, so borrow in large pieces such as slabs (pool.h).
//
// Borrowers that keep memory only because it might be useful, as caches do, also take part in fair division. Each states with
// a `struct lender_claim` whether it is at work, and whether it was refused below its share. While any was, the others stay
// within their shares, and give back what they have beyond them.
#ifndef SLUICE_BASE_LENDER_H
#define SLUICE_BASE_LENDER_H

#include "engine/base/err.h"

struct lender {
    uint64_t limit;   // bytes; set once, before it is shared
    uint64_t lent;    // bytes; never above the limit
    uint32_t active;  // claims that are not LENDER_IDLE
    uint32_t refused; // claims that are LENDER_REFUSED
};

enum lender_need { LENDER_IDLE, LENDER_ACTIVE, LENDER_REFUSED };
// One borrower's, and used by its thread only. It begins as zeros, and must be LENDER_IDLE again before it is freed.
struct lender_claim {
    enum lender_need need;
};

SL_EXTERN_C_BEGIN

// False: fewer than `bytes` are left, and nothing is taken.
bool lender_take(struct lender *l, uint64_t bytes);
void lender_give(struct lender *l, uint64_t bytes);
// Bytes that are not lent at this moment.
uint64_t lender_left(const struct lender *l);

void lender_set_need(struct lender *l, struct lender_claim *claim, enum lender_need need);
// The limit, divided equally among the borrowers that are at work.
uint64_t lender_share(const struct lender *l);
// The bytes that the borrower should have at most now: the limit, or while one is refused its share, which is 0 if it is idle.
uint64_t lender_allowance(const struct lender *l, const struct lender_claim *claim);

SL_EXTERN_C_END

#endif
