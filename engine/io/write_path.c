#include "engine/io/write_path.h"

#include "engine/base/canary.h"
#include "engine/base/err.h"

static const uint64_t MS = 1000ULL * 1000, SECOND = 1000 * MS;
static const uint64_t PERIOD_NS = 100 * MS;
// The waits begin at a second, and grow up to these.
static const uint64_t TRIAL_WAIT_MAX_NS = 16 * SECOND, CHECK_WAIT_MAX_NS = 512 * SECOND;
enum {
    STREAK = 2,        // a single period may hold a stall
    TRIAL_PERIODS = 8, // direct writes that end within so many have failed
};

struct period {
    uint64_t rate;
    uint64_t produced; // bytes of records a second
    double queued;     // the share of it for which commits did; 0 if that is less than half
    bool writes_back;  // segments got at least half as many bytes as arrived
};

static uint64_t take(_Atomic uint64_t *counter)
{
    return atomic_exchange_explicit(counter, 0, memory_order_relaxed);
}

// On either path a byte of records is written to its segment once, and the groups come on top of that.
static struct period period_end(struct write_path *p, uint64_t now)
{
    uint64_t ns = now - p->period_at, written = take(&p->written), groups = take(&p->groups),
             records = take(&p->records);
    double useful = records ? (double)records / (double)(records + groups) : 0;
    struct period done = {.rate = (uint64_t)((double)written * useful * (double)SECOND / (double)ns),
                          .produced = (uint64_t)((double)records * (double)SECOND / (double)ns),
                          .queued =
                              p->queued_ns >= ns / 2 ? SL_MIN((double)p->queued_ns / (double)ns, 1.0) : 0,
                          .writes_back = written >= groups + records / 2};
    p->period_at = now;
    p->queued_ns = 0;
    p->periods++;
    (void)take(&p->longest_ns);
    return done;
}

static void change(struct write_path *p, uint64_t now, bool direct)
{
    atomic_store_explicit(&p->direct, direct, memory_order_relaxed);
    p->since = now;
    p->streak = 0;
    p->periods = 0;
}

// Commits also queue while write-back catches up, under a load that the journal carries. Direct writes would only delay that load.
// Where it comes in waves, it slows the producers down in the very periods that could start a trial, so their mean counts too.
static bool needs_more(const struct write_path *p, const struct period *last)
{
    uint64_t mean = SL_CANARY(WAVES_DELAY_TRIAL) ? 0 : p->produced;
    return SL_MAX(last->produced, mean) >= p->journal_rate - p->journal_rate / 8;
}

// Only a saturated disk shows that the journal's rate has fallen. It falls slowly, because a stall looks the same.
static void observe_journal(struct write_path *p, uint64_t now, const struct period *last)
{
    bool queued = last->queued > 0;
    // The load has ended, and the next may be of another shape. Its rate does not show that, because write-back goes on.
    if (!queued && last->produced < p->journal_rate / 4)
        p->journal_rate = p->trial_wait = p->check_wait = 0;
    uint64_t mean = (p->journal_rate + last->rate) / 2;
    p->journal_rate = SL_MAX(mean, p->journal_rate - (queued ? p->journal_rate / 32 : 0));
    bool is_check = p->check_wait != 0; // of a load that has long outlasted what the journal can absorb
    p->streak = queued && (last->writes_back || is_check) ? p->streak + last->queued : 0;
    if (p->streak < STREAK - 0.5 || now < p->since + p->trial_wait || SL_CANARY(DIRECT_NOT_TRIED))
        return;
    p->journal_rate = SL_MAX(p->journal_rate, last->rate); // the mean may still be rising
    if (!is_check && !needs_more(p, last))
        return;
    p->check_wait = SL_MIN(8 * SL_MAX(p->check_wait, SECOND), CHECK_WAIT_MAX_NS);
    change(p, now, true);
}

// The mean of all periods on this path, later of about the last four.
static uint64_t mean_with(const struct write_path *p, uint64_t mean, uint64_t last)
{
    uint64_t n = SL_MIN(p->periods, (uint32_t)TRIAL_PERIODS / 2);
    return (mean * (n - 1) + last) / n;
}

// At equal rates the journal has the lower latency. The producers must get more too: write-back that catches up also raises the rate.
// Means decide, because a stall must not end the direct path: on the journal's, a backlog for write-back builds up again.
static void observe_direct(struct write_path *p, uint64_t now, const struct period *last, bool at_byte_limit)
{
    p->direct_rate = mean_with(p, p->direct_rate, last->rate);
    p->limited_at = at_byte_limit || p->periods == 1 ? now : p->limited_at;
    bool gains = p->direct_rate > p->journal_rate + p->journal_rate / 16 && p->produced > p->journal_rate;
    if (!gains && p->periods >= STREAK && !SL_CANARY(SLOW_DIRECT_KEPT)) {
        bool failed = p->periods <= TRIAL_PERIODS;
        p->trial_wait = failed ? SL_MIN(SL_MAX(4 * p->trial_wait, SECOND), TRIAL_WAIT_MAX_NS) : 0;
        p->check_wait = 0;
        change(p, now, false);
    } else if (now >= SL_MIN(p->limited_at + p->check_wait, p->since + CHECK_WAIT_MAX_NS)) {
        p->trial_wait = 0;
        change(p, now, false);
    }
}

void write_path_observe(struct write_path *p, uint64_t now, uint64_t queued_ns, bool at_byte_limit)
{
    p->queued_ns += queued_ns;
    // Behind a long queue, what arrives and what completes come in waves. A period holds at least two.
    if (now <
        p->period_at + SL_MAX(PERIOD_NS, 2 * atomic_load_explicit(&p->longest_ns, memory_order_relaxed)))
        return;
    const struct period last = period_end(p, now);
    p->produced = mean_with(p, p->produced, last.produced);
    if (write_path_is_direct(p))
        observe_direct(p, now, &last, at_byte_limit);
    else if (p->periods > 1) // in the first, direct writes still complete
        observe_journal(p, now, &last);
}
