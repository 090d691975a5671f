#include "engine/base/budget.h"

uint64_t budget_holder_max(const struct budget *b)
{
    return b->limit / 3 * 2;
}

bool budget_take(struct budget *b, uint64_t has, uint64_t n)
{
    uint64_t used = budget_used(b), most = budget_holder_max(b);
    if (n > most || has > most - n)
        return false;
    uint64_t spare = SL_MIN(has + n, b->limit / 4);
    do {
        if (used + n + spare > b->limit)
            return false;
    } while (
        !__atomic_compare_exchange_n(&b->used, &used, used + n, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED));
    if (!has)
        __atomic_add_fetch(&b->holders, 1, __ATOMIC_RELAXED);
    return true;
}

void budget_force(struct budget *b, uint64_t has, uint64_t n)
{
    budget_adjust(b, (int64_t)n, !has);
}

void budget_release(struct budget *b, uint64_t has)
{
    if (has)
        budget_adjust(b, -(int64_t)has, -1);
}

void budget_adjust(struct budget *b, int64_t bytes, int64_t holders)
{
    __atomic_add_fetch(&b->used, (uint64_t)bytes, __ATOMIC_RELAXED);
    if (holders)
        __atomic_add_fetch(&b->holders, (uint64_t)holders, __ATOMIC_RELAXED);
}

uint64_t budget_used(const struct budget *b)
{
    return __atomic_load_n(&b->used, __ATOMIC_RELAXED);
}

uint64_t budget_average(const struct budget *b)
{
    uint64_t holders = __atomic_load_n(&b->holders, __ATOMIC_RELAXED);
    return holders ? budget_used(b) / holders : 0;
}
