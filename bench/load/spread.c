#include "bench/load/spread.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"

void spread_init(struct spread *s, const struct plan *plan, uint32_t client, uint32_t n)
{
    // At full rate a draw is a whole batch, so a short run has few.
    *s = (struct spread){
        .kind = (enum plan_spread)plan->spread, .n = n, .last = n ? client % n : 0, .even = plan->rate == 0};
    sl_rand_seed(&s->rand, ~((uint64_t)plan->seed + client)); // never the seed of keys or arrivals
    if (s->kind != PLAN_ZIPF)
        return;
    s->phase = sl_rand_u64(&s->rand);
    s->zipf = must_calloc(n, sizeof(*s->zipf));
    for (uint32_t k = 0; k < n; k++)
        s->zipf[k] = (k ? s->zipf[k - 1] : 0) + 1.0 / (k + 1);
}

void spread_destroy(struct spread *s)
{
    free(s->zipf);
}

uint32_t spread_next(struct spread *s)
{
    if (s->kind == PLAN_ZIPF) {
        double x = (s->even ? spread_evenly(&s->phase) : sl_rand_double(&s->rand)) * s->zipf[s->n - 1];
        s->last = SL_LOWER_BOUND(uint32_t, i, s->n - 1, s->zipf[i] < x);
    } else if (s->kind == PLAN_RANDOM || s->kind == PLAN_UNIFORM_STICKY) {
        s->last = (uint32_t)sl_rand_below(&s->rand, s->n);
    } else {
        s->last = s->last + 1 == s->n ? 0 : s->last + 1;
    }
    return s->last;
}
