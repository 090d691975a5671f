// See shortages.h.
#include "tests/sim/shortages.h"

#include "engine/io/shortage.h"
#include "tests/sim/steer.h"
#include "tests/sim/story.h"

static const uint64_t LONGEST_NS = 20 * SEC;
static const uint64_t BUSY_NS = 300 * MS;     // of it with clients at full speed, which is what a seed costs
static const uint64_t PATIENCE_NS = 10 * SEC; // of a start and a stop (engine/io/shortage.h)
// A time without a strike, in which the few retries may all meet scattered failures.
static const uint64_t UNNOTICED_NS = 500 * MS;

static struct sim_shortage scattered(struct run *r)
{
    static const uint32_t descriptors[] = {0, 5000, 50000, 200000}, memory[] = {0, 0, 1000, 20000};
    return (struct sim_shortage){.descriptors = descriptors[run_below(r, SL_ARRAY_LEN(descriptors))],
                                 .memory = memory[run_below(r, SL_ARRAY_LEN(memory))]};
}

void shortages_scatter(struct run *r, struct sim_host *h)
{
    struct sim_shortage s = scattered(r);
    sim_host_shortage(h, &s);
}

uint64_t shortages_strike(struct run *r, struct sim_host *h, uint32_t one_in, uint64_t most_ns)
{
    struct sim_shortage s = scattered(r);
    uint64_t ns = 0;
    if (run_chance(r, 1, one_in)) {
        uint32_t what = run_below(r, 4);
        ns = MS *
             (CHOICE("shortage-ms", 1 + run_below(r, run_chance(r, 1, 2) ? 300 : (uint32_t)(most_ns / MS))));
        s.no_descriptors_until = what < 3 ? sim_now_ns(r->w) + ns : 0;
        s.no_memory_until = what > 1 ? sim_now_ns(r->w) + ns : 0;
        r->shortage_lasted |= ns + UNNOTICED_NS >= PATIENCE_NS;
        run_say(r, "  no %s for %llu ms",
                what < 2    ? "descriptors"
                : what == 2 ? "descriptors or memory"
                            : "memory",
                (unsigned long long)(ns / MS));
    }
    sim_host_shortage(h, &s);
    return ns;
}

void shortages_end(struct sim_host *h)
{
    sim_host_shortage(h, &(struct sim_shortage){0});
}

static void strike_start(void *arg)
{
    struct run *r = arg;
    if (!r->calm)
        (void)shortages_strike(r, r->host, 1, LONGEST_NS);
}

void shortages_at_start(struct run *r)
{
    r->shortage_lasted = false;
    r->shortage_ends = 0;
    shortages_scatter(r, r->host);
    if (run_chance(r, 1, 6))
        sim_at(r->w, run_skewed(r, 1000, 100 * MS), strike_start, r);
}

// Half of the time the life goes on to its end in the middle of the shortage.
bool shortages_while_serving(struct run *r)
{
    uint64_t ns = shortages_strike(r, r->host, 2, LONGEST_NS);
    r->shortage_ends = sim_now_ns(r->w) + ns;
    sim_run(r->w, SL_MIN(ns, BUSY_NS), NULL, NULL);
    return run_chance(r, 1, 2);
}

void shortages_outlast(struct run *r)
{
    if (r->shortage_ends > sim_now_ns(r->w))
        sim_run(r->w, r->shortage_ends - sim_now_ns(r->w), NULL, NULL);
}

void shortages_check_gave_up(struct run *r, int rc, const char *text)
{
    if (shortages_on(r) && !(shortage_is_awaited(rc) && r->shortage_lasted))
        run_fail(r, "a shortage that %s has ended the broker with %d: %s",
                 r->shortage_lasted ? "lasted" : "passed", rc, text);
}

void shortage_spell_add(const struct run *r, struct shortage_spell *s, uint64_t ns)
{
    uint64_t now = sim_now_ns(r->w);
    if (now > s->until + UNNOTICED_NS)
        s->since = now;
    s->until = now + ns;
}

bool shortage_spell_explains(const struct run *r, const struct shortage_spell *s, int rc)
{
    uint64_t now = sim_now_ns(r->w);
    return shortage_is_awaited(rc) && now <= s->until + UNNOTICED_NS &&
           now + UNNOTICED_NS >= s->since + PATIENCE_NS;
}
