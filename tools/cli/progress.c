#include "tools/cli/progress.h"

#include <unistd.h>

#define EVERY_NS UINT64_C(500000000)

// There is one terminal.
static uint64_t began, last, counted;
static bool shown;

void progress_show(const struct cli *c, uint64_t records, uint64_t total)
{
    uint64_t now = reactor_now(reactor_current());
    if (!began || records < counted) // another pass
        began = last = now;
    counted = records;
    if (now - last < EVERY_NS)
        return;
    last = now;
    if (c->quiet || !records || !isatty(STDERR_FILENO))
        return;
    double rate = (double)records * 1e9 / (double)(now - began);
    fprintf(stderr, "\r\033[K%llu records, %.0f per second", (unsigned long long)records, rate);
    if (total > records)
        fprintf(stderr, "; %.0f %%, about %.0f s left", 100 * (double)records / (double)total,
                (double)(total - records) / rate);
    shown = true;
}

void progress_end(void)
{
    if (shown)
        fputs("\r\033[K", stderr);
    shown = false;
}
