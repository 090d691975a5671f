#include "engine/base/lender.h"

bool lender_take(struct lender *l, uint64_t bytes)
{
    uint64_t lent = __atomic_load_n(&l->lent, __ATOMIC_RELAXED);
    do {
        if (bytes > l->limit - lent)
            return false;
    } while (!__atomic_compare_exchange_n(&l->lent, &lent, lent + bytes, true, __ATOMIC_RELAXED,
                                          __ATOMIC_RELAXED));
    return true;
}

void lender_give(struct lender *l, uint64_t bytes)
{
    uint64_t before = __atomic_fetch_sub(&l->lent, bytes, __ATOMIC_RELAXED);
    SL_ASSERT(before >= bytes);
}

uint64_t lender_left(const struct lender *l)
{
    return l->limit - __atomic_load_n(&l->lent, __ATOMIC_RELAXED);
}

void lender_set_need(struct lender *l, struct lender_claim *claim, enum lender_need need)
{
    int active = (need != LENDER_IDLE) - (claim->need != LENDER_IDLE);
    int refused = (need == LENDER_REFUSED) - (claim->need == LENDER_REFUSED);
    if (active)
        __atomic_add_fetch(&l->active, (uint32_t)active, __ATOMIC_RELAXED);
    if (refused)
        __atomic_add_fetch(&l->refused, (uint32_t)refused, __ATOMIC_RELAXED);
    claim->need = need;
}

uint64_t lender_share(const struct lender *l)
{
    uint32_t active = __atomic_load_n(&l->active, __ATOMIC_RELAXED);
    return l->limit / SL_MAX(active, 1u);
}

uint64_t lender_allowance(const struct lender *l, const struct lender_claim *claim)
{
    if (!__atomic_load_n(&l->refused, __ATOMIC_RELAXED))
        return l->limit;
    return claim->need == LENDER_IDLE ? 0 : lender_share(l);
}
