// Pauses between attempts have full jitter. Their bound begins at 100 ms, and grows with the attempts and with the time for which nothing
// has succeeded, up to 20 s. Any success ends all pauses.
//
// A response that asks to slow down halves the requests in flight. The limit then grows with successes, and lapses after 20 s. Uploads are
// exempt: they are few, and one of them would keep the only place for long.
#include "engine/base/clock.h"
#include "engine/bucket/s3.h"

#include <unistd.h>

enum {
    PAUSE_MIN_MS = 100,
    PAUSE_MAX_MS = 20000,
    OUTAGE_GAP_MS = 60000,
    LIMIT_MS = 20000,
    SUCCESSES_PER_PLACE = 4
};

void s3_pace_init(struct s3_pace *p)
{
    *p = (struct s3_pace){0};
    pthread_mutex_init(&p->lock, NULL);
    bucket_cond_init(&p->changed);
    sl_rand_seed(&p->rand, (uint64_t)sl_monotonic_ms() * 65537 + (uint64_t)getpid());
}

void s3_pace_destroy(struct s3_pace *p)
{
    pthread_cond_destroy(&p->changed);
    pthread_mutex_destroy(&p->lock);
}

static bool takes_a_place(const struct job *j)
{
    return j->kind != JOB_PUT || !j->bytes;
}

static bool is_full(struct s3_pace *p)
{
    if (p->limit && sl_monotonic_ms() - p->limited_ms > LIMIT_MS)
        p->limit = 0;
    return p->limit && p->in_flight >= p->limit;
}

int64_t s3_pace_enter(struct s3_pace *p, const struct job *j)
{
    bool goes_on = !j->abandoned;
    pthread_mutex_lock(&p->lock);
    while (goes_on && takes_a_place(j) && is_full(p))
        goes_on = job_wait(j, &p->changed, &p->lock, INT64_MAX);
    p->in_flight += goes_on && takes_a_place(j);
    pthread_mutex_unlock(&p->lock);
    return goes_on ? sl_monotonic_ms() : 0;
}

void s3_pace_leave(struct s3_pace *p, const struct job *j, int64_t entered_ms, enum s3_verdict verdict,
                   bool success)
{
    int64_t now = sl_monotonic_ms();
    pthread_mutex_lock(&p->lock);
    // Requests that began before the last halving say nothing about its effect.
    if (verdict == S3_SLOW_DOWN && takes_a_place(j) && entered_ms >= p->limited_ms) {
        p->limit = SL_MAX((p->limit ? SL_MIN(p->limit, p->in_flight) : p->in_flight) / 2, 1u);
        p->limited_ms = now + 1;
    }
    p->in_flight -= takes_a_place(j);
    if (success) {
        p->limit += ++p->successes % SUCCESSES_PER_PLACE == 0 && p->limit;
        p->failed_ms = 0;
    } else if (verdict != S3_FINAL) {
        if (!p->failed_ms || now - p->failed_ms > OUTAGE_GAP_MS)
            p->failing_since_ms = now;
        p->failed_ms = now;
    }
    pthread_cond_broadcast(&p->changed);
    pthread_mutex_unlock(&p->lock);
}

void s3_pace_pause(struct s3_pace *p, const struct job *j, uint32_t attempt)
{
    pthread_mutex_lock(&p->lock);
    int64_t now = sl_monotonic_ms(), outage = p->failed_ms ? now - p->failing_since_ms : 0;
    int64_t bound = SL_MIN(SL_MAX((int64_t)PAUSE_MIN_MS << (attempt - 1), outage), (int64_t)PAUSE_MAX_MS);
    int64_t until = now + (int64_t)sl_rand_below(&p->rand, (uint64_t)bound);
    for (uint64_t before = p->successes;
         p->successes == before && job_wait(j, &p->changed, &p->lock, until);) {
    }
    pthread_mutex_unlock(&p->lock);
}
