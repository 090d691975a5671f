// This file has the copier's bookkeeping for one partition: its failures, and its lag in time. copier_private.h has the interface.
//
// A reset takes the partition out of its lane (the fiber that fetches it), and makes positions.c find its position again from the
// target's log. A failure is a reset after a pause, which doubles from 20 ms up to about 5 s, and never exceeds the report interval. A
// halt is for a copy that would become wrong: it is logged and saved in the state topic. Only a partition that was halted as diverged is
// compared again later.
//
// For the lag in time, the partition keeps samples of the source's end, each with its time. When the copy reaches a sample's end, it has
// everything that the source had at that time.
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/backoff.h"
#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/log.h"
#include "tools/mirror/copier_private.h"

enum { RETRY_MS = 20, RETRY_MAX_MS = 5120, SAMPLES_PER_LAG = 8 };

// Invalidates the partition's requests that are under way, and schedules its next attempt in `ms`.
static void reset_after(struct mirror *m, struct part *p, uint64_t ms)
{
    if (p->step != PART_LOCATING)
        list_remove(&p->in_lane);
    p->step = PART_LOCATING;
    p->attempt++;
    p->first_append = FIRST_UNSENT;
    p->batch_end = p->suspect.size = 0;
    p->retry_ns = reactor_now(m->s.r) + ms * MS;
    mirror_wake(m, &m->positions_alarm, ms);
}

void mirror_part_reset(struct mirror *m, struct part *p)
{
    reset_after(m, p, 0);
}

void mirror_part_fail(struct mirror *m, struct part *p, const char *fmt, ...)
{
    char why[MIRROR_ERROR_MAX];
    va_list ap;
    int n = snprintf(why, sizeof(why), "partition %d: ", p->index);
    va_start(ap, fmt);
    (void)vsnprintf(why + n, sizeof(why) - (size_t)n, fmt, ap);
    va_end(ap);
    mirror_trouble_set(&p->failure, MIRROR_FAILING, why);
    if (!p->failures++)
        p->failing_ns = reactor_now(m->s.r);
    uint32_t pause = backoff_nth(p->failures - 1, RETRY_MS, RETRY_MAX_MS);
    reset_after(m, p, SL_MIN(pause, m->s.cfg.report_ms));
}

void mirror_part_refused(struct mirror *m, struct part *p, const char *doing, int16_t error,
                         struct kp_str message)
{
    if (message.n <= 0)
        message = kp_str_of(kerr_text(error));
    mirror_part_fail(m, p, "%s: %s: %.*s", doing, kerr_name(error), message.n, message.p);
}

void mirror_part_halt(struct mirror *m, struct part *p, enum mirror_problem problem, const char *fmt, ...)
{
    char found[MIRROR_ERROR_MAX / 2], message[MIRROR_ERROR_MAX];
    va_list ap;
    reset_after(m, p, m->s.cfg.topics_ms);
    p->failures = 0;
    if (p->halt.problem)
        return;
    va_start(ap, fmt);
    (void)vsnprintf(found, sizeof(found), fmt, ap);
    va_end(ap);
    (void)snprintf(
        message, sizeof(message),
        "partition %d has stopped: %s. The copy is unchanged: keep it with `sluice mirror promote --force`, "
        "or discard it with `sluice mirror restart`",
        p->index, found);
    mirror_trouble_set(&p->halt, problem, message);
    p->halt_unsaved = true;
    sl_log(SL_ERROR, "mirror", "partition stopped partition=%s-%d problem=%s reason=%s", p->topic->name,
           p->index, mirror_problem_name(problem), found);
    mirror_wake(m, &m->report_alarm, 0);
}

void mirror_part_seen(struct part *p, int64_t ms, int64_t stable, int64_t end)
{
    stable = SL_MIN(SL_MAX(stable, INT64_C(-1)), MIRROR_OFFSET_MAX);
    end = SL_CANARY(MIRROR_LAG_STABLE) ? stable : SL_MIN(SL_MAX(end, stable), MIRROR_OFFSET_MAX);
    if (stable == end)
        p->held_ms = 0;
    else if (!p->held_ms || stable != p->source_stable)
        p->held_ms = ms;
    p->source_stable = stable;
    p->source_end = end;
    p->seen_ms = ms;
}

// The samples are spread over the current lag, so they give that lag to within about an eighth.
void mirror_part_sample(struct part *p, int64_t ms, int64_t end)
{
    if (p->source_stable <= p->copied_end) {
        p->stable_ms = ms;
        p->failures = 0;
    }
    if (end <= p->copied_end) {
        p->caught_up_ms = SL_MAX(p->caught_up_ms, ms);
        p->samples_n = 0;
        return;
    }
    uint32_t n = p->samples_n;
    if (n && p->samples[n - 1].end == end) {
        p->samples[n - 1].ms = ms;
    } else if (!n ||
               (n < PART_SAMPLES && ms - p->samples[n - 1].ms >= (ms - p->caught_up_ms) / SAMPLES_PER_LAG)) {
        p->samples[n].ms = ms;
        p->samples[p->samples_n++].end = end;
    }
}

void mirror_part_copied(struct part *p, int64_t end)
{
    uint32_t reached = 0;
    if (end > p->copied_end)
        p->failures = 0;
    p->copied_end = end;
    for (; reached < p->samples_n && p->samples[reached].end <= end; reached++)
        p->caught_up_ms = SL_MAX(p->caught_up_ms, p->samples[reached].ms);
    p->samples_n -= reached;
    memmove(p->samples, p->samples + reached, p->samples_n * sizeof(p->samples[0]));
}

bool mirror_part_needs_trim(const struct part *p)
{
    return p->step == PART_COPYING && (!p->missed || SL_CANARY(MIRROR_COPIES_DELETIONS)) &&
           p->target_start < p->skipped_to && p->skipped_to <= p->copied_end;
}
