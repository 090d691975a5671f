// See log_quota.h.
#include "net/monitoring/log_quota.h"

#include "engine/base/err.h"
#include "engine/base/hash.h"
#include "engine/base/time_units.h"

static const uint64_t ROUND_NS = LOG_QUOTA_ROUND_S * SECOND;

static bool has_line_left(const struct log_quota *q, uint64_t now)
{
    return q->spent_until <= now + (LOG_QUOTA_BURST - 1) * ROUND_NS;
}

static void spend(struct log_quota *q, const struct log_event *e, uint64_t now)
{
    struct log_quota_line *oldest = q->recent;
    for (struct log_quota_line *l = q->recent; l < q->recent + LOG_QUOTA_RECENT; l++)
        oldest = l->quiet_until < oldest->quiet_until ? l : oldest;
    *oldest = (struct log_quota_line){e->key, e->source, now + LOG_QUOTA_REPEAT_S * SECOND};
    q->spent_until = SL_MAX(q->spent_until, now) + ROUND_NS;
}

// Waits are compared in whole rounds. Otherwise a flood of new connections would always have the first one of a round.
static bool beats_candidate(const struct log_quota *q, const struct log_event *e, uint32_t lines)
{
    const struct log_event *c = &q->candidate;
    if (lines != q->candidate_lines)
        return lines < q->candidate_lines;
    if (e->waiting_since / ROUND_NS != c->waiting_since / ROUND_NS)
        return e->waiting_since < c->waiting_since;
    return sl_hash_pair(e->key, q->spent_until) < sl_hash_pair(c->key, q->spent_until);
}

enum log_quota_result log_quota_offer(struct log_quota *q, const struct log_event *e, uint64_t now)
{
    uint32_t lines = 0;
    for (const struct log_quota_line *l = q->recent; l < q->recent + LOG_QUOTA_RECENT; l++) {
        if (l->key == e->key && now < l->quiet_until) {
            q->suppressed++;
            return LOG_QUOTA_DROP;
        }
        lines += l->source == e->source;
    }
    if (!q->has_candidate && has_line_left(q, now)) {
        spend(q, e, now);
        return LOG_QUOTA_WRITE;
    }
    q->suppressed += q->has_candidate; // this event or the one that it replaces
    if (q->has_candidate && !beats_candidate(q, e, lines))
        return LOG_QUOTA_DROP;
    q->has_candidate = true;
    q->candidate = *e;
    q->candidate_lines = lines;
    return LOG_QUOTA_KEEP;
}

bool log_quota_candidate_is_due(struct log_quota *q, uint64_t now)
{
    if (!q->has_candidate || !has_line_left(q, now))
        return false;
    q->has_candidate = false;
    spend(q, &q->candidate, now);
    return true;
}
