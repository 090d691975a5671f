// See speed.h.
#include "tests/sim/speed.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/err.h"
#include "tests/sim/run.h"

enum { NAME_BYTES = 100, FIGURES_MAX = 1 << 20 };

struct figure {
    uint64_t seed;
    double value, bound;
    int sign;     // 1: more is worse; -1: less is
    bool is_rare; // of speed_rarely
    char name[NAME_BYTES];
};

// Shared by the processes of all seeds.
static struct {
    _Atomic size_t n;
    struct figure all[FIGURES_MAX];
} * figures;
static bool are_tests, searches_canary;

void speed_collect(void)
{
    figures = mmap(NULL, sizeof(*figures), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE,
                   -1, 0);
    SL_ASSERT(figures != MAP_FAILED);
}

void speed_begin_seed(bool is_fixed, bool for_canary)
{
    are_tests = is_fixed || for_canary;
    searches_canary = for_canary;
}

static bool misses(const struct figure *f)
{
    return !(f->sign * f->value <= f->sign * f->bound); // so does a value that is not a number
}

// Whether the figure counts towards the tenth of the seeds that may miss a bound.
static bool is_slow(const struct figure *f)
{
    return !f->is_rare && misses(f);
}

__attribute__((format(printf, 3, 0))) static void record(struct run *r, struct figure f, const char *fmt,
                                                         va_list args)
{
    (void)vsnprintf(f.name, sizeof(f.name), fmt, args);
    f.seed = r->seed;
    size_t at = figures ? atomic_fetch_add(&figures->n, 1) : FIGURES_MAX;
    if (at < FIGURES_MAX)
        figures->all[at] = f;
    bool fails = (f.is_rare ? searches_canary : are_tests) && misses(&f);
    if (fails || r->verbose)
        (void)fprintf(stderr, "%s seed=%" PRIu64 ": %s: %.4g; the bound is %.4g\n",
                      fails ? "FAILED" : "speed:", f.seed, f.name, f.value, f.bound);
    if (fails)
        _exit(SPEED_EXIT);
}

void speed_at_most(struct run *r, double value, double bound, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    record(r, (struct figure){.value = value, .bound = bound, .sign = 1}, fmt, args);
    va_end(args);
}

void speed_at_least(struct run *r, double value, double bound, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    record(r, (struct figure){.value = value, .bound = bound, .sign = -1}, fmt, args);
    va_end(args);
}

void speed_rarely(struct run *r, bool happened, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    record(r, (struct figure){.value = happened, .sign = 1, .is_rare = true}, fmt, args);
    va_end(args);
}

// By name, then from the best to the worst. The seed breaks ties, so that --jobs changes nothing.
static int in_order(const void *a, const void *b)
{
    const struct figure *x = a, *y = b;
    int by_name = strcmp(x->name, y->name);
    if (by_name)
        return by_name;
    if (x->value != y->value)
        return x->value > y->value ? x->sign : -x->sign;
    return (x->seed > y->seed) - (x->seed < y->seed);
}

static int by_seed(const void *a, const void *b)
{
    const struct figure *x = a, *y = b;
    return x->seed != y->seed ? (x->seed > y->seed) - (x->seed < y->seed) : is_slow(y) - is_slow(x);
}

struct seed_counts {
    uint64_t all, missing;
};

// Sorts the figures. A seed counts once, however many of them it has recorded.
static struct seed_counts count_seeds(struct figure *f, size_t n)
{
    struct seed_counts seeds = {0};
    qsort(f, n, sizeof(*f), by_seed);
    for (size_t i = 0; i < n; i++) {
        bool first = !i || f[i - 1].seed != f[i].seed;
        seeds.all += first;
        seeds.missing += first && is_slow(&f[i]);
    }
    return seeds;
}

// Of `n` figures of one name, in order. Few seeds may have this figure, so one unlucky seed is allowed beside the tenth.
static bool report_figure(struct figure *f, size_t n)
{
    size_t missed = 0;
    for (size_t i = 0; i < n; i++)
        missed += misses(&f[i]);
    printf("speed: %6zu %6zu %8.5g %8.5g %8.5g %8.5g %14" PRIu64 "  %s\n", n, missed, f[n / 2].value,
           f[n * 9 / 10].value, f[n - 1].value, f[n - 1].bound, f[n - 1].seed, f->name);
    struct seed_counts seeds = count_seeds(f, n);
    if (f->is_rare)
        seeds.missing = missed;
    if (seeds.missing <= (f->is_rare ? SL_MAX(seeds.all / 100, UINT64_C(1)) : seeds.all / 10 + 1))
        return true;
    printf("FAILED: %" PRIu64 " of %" PRIu64 " seeds miss the bound on %s\n", seeds.missing, seeds.all,
           f->name);
    return false;
}

static size_t recorded(void)
{
    return SL_MIN(atomic_load(&figures->n), (size_t)FIGURES_MAX);
}

uint64_t speed_seeds_needed(void)
{
    uint64_t missing = count_seeds(figures->all, recorded()).missing;
    return SL_MIN(missing * 10, UINT64_C(50));
}

bool speed_report(uint64_t ran)
{
    size_t total = recorded();
    uint64_t missing = count_seeds(figures->all, total).missing;
    bool holds = missing * 10 <= ran;
    qsort(figures->all, total, sizeof(figures->all[0]), in_order);
    if (total)
        printf("speed: %6s %6s %8s %8s %8s %8s %14s\n", "count", "missed", "median", "90 %", "worst", "bound",
               "worst seed");
    for (size_t first = 0, n; first < total; first += n) {
        struct figure *f = &figures->all[first];
        for (n = 1; first + n < total && !strcmp(f[n].name, f->name);)
            n++;
        holds &= report_figure(f, n);
    }
    if (missing * 10 > ran)
        printf("FAILED: %" PRIu64 " of %" PRIu64 " seeds miss a bound on speed\n", missing, ran);
    return holds;
}
