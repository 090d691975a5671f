// See cpu_throttle.h. The state is global, as the control group is the whole process's.
#include "engine/base/cpu_throttle.h"

#include <pthread.h>
#include <string.h>

#include "engine/base/err.h"
#include "engine/base/time_units.h"

enum { SAMPLES = 4 };

struct sample {
    uint64_t at; // 0: none
    struct cpu_quotas quotas;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct sample samples[SAMPLES]; // the newest first
static uint32_t percent;

// Since the oldest sample that has the group. nr_periods is no measure of that time: it stands still while the group is idle.
static uint32_t percent_of(const struct cpu_quota *q)
{
    for (const struct sample *s = &samples[SAMPLES - 1]; s > samples; s--)
        for (const struct cpu_quota *was = s->quotas.v; was < s->quotas.v + s->quotas.n; was++) {
            if (was->group != q->group || was->throttled > q->throttled)
                continue;
            double ns = (double)(q->throttled - was->throttled) * (double)q->period_us * 1000;
            return (uint32_t)SL_MIN(100 * ns / (double)(samples->at - s->at), 100.0);
        }
    return 0;
}

void cpu_throttle_watch(const char *root, uint64_t now)
{
    pthread_mutex_lock(&lock);
    if (now >= samples->at + CPU_THROTTLE_EVERY_S * SECOND) {
        uint32_t most = 0;
        memmove(samples + 1, samples, sizeof(samples) - sizeof(*samples));
        samples->at = now;
        machine_read_cpu_quotas(&samples->quotas, root);
        for (uint32_t i = 0; i < samples->quotas.n; i++)
            most = SL_MAX(most, percent_of(&samples->quotas.v[i]));
        __atomic_store_n(&percent, most, __ATOMIC_RELAXED);
    }
    pthread_mutex_unlock(&lock);
}

uint32_t cpu_throttle_percent(void)
{
    return __atomic_load_n(&percent, __ATOMIC_RELAXED);
}
