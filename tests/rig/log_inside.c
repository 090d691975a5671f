#include "tests/rig/log_inside.h"

#include "engine/log/log_private.h"

int t_log_roll(struct log *l)
{
    return log_roll(l);
}

struct fiber_mutex *t_log_life_lock(struct log *l)
{
    return &l->life_lock;
}
