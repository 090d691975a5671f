/* See duration.h. */
#include "engine/base/duration.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Takes a number and its letter, if that is what follows. */
static bool take_part(const char **p, char letter, double unit_ms, double *sum)
{
    size_t n = strspn(*p, "+-.0123456789");
    char *end;
    double v = strtod(*p, &end);
    if (!n || end != *p + n || toupper((unsigned char)*end) != letter)
        return false;
    *sum += v * unit_ms;
    *p = end + 1;
    return true;
}

bool iso_duration_ms(const char *text, int64_t *ms)
{
    const double most = 3.2e16;
    double sum = 0;
    if (toupper((unsigned char)*text++) != 'P')
        return false;
    bool any = take_part(&text, 'D', 8.64e7, &sum);
    if (toupper((unsigned char)*text) == 'T') {
        text++;
        any = take_part(&text, 'H', 3.6e6, &sum);
        any |= take_part(&text, 'M', 6e4, &sum);
        any |= take_part(&text, 'S', 1e3, &sum);
    }
    if (!any || text[strspn(text, " \t\r\n")] || !(sum > -most && sum < most))
        return false;
    *ms = (int64_t)(sum + (sum < 0 ? -0.5 : 0.5));
    return true;
}
