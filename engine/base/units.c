#include "engine/base/units.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/text.h"

bool units_duration_ms(const char *text, int64_t *ms)
{
    static const struct {
        const char *name;
        double ms;
    } units[] = {{"", 1e3},    {"ms", 1},    {"s", 1e3},    {"m", 6e4},
                 {"min", 6e4}, {"h", 3.6e6}, {"d", 8.64e7}, {"w", 6.048e8}};
    char *end;
    if (!isdigit((unsigned char)*text) && *text != '.')
        return false;
    if (text[strspn(text, "0123456789.")] && strchr("xXeEpP", text[strspn(text, "0123456789.")]))
        return false; // what strtod would take for another kind of number
    double v = strtod(text, &end);
    for (size_t i = 0; end != text && i < SL_ARRAY_LEN(units); i++) {
        if (strcmp(end, units[i].name) == 0 && v * units[i].ms < 9e15) {
            *ms = (int64_t)(v * units[i].ms);
            return true;
        }
    }
    return false;
}

// As du and dd have them: K and KiB are 1024, KB is 1000.
static bool read_size(const char *text, int64_t *bytes)
{
    static const char units[] = "KMGT";
    const char *unit = text + strspn(text, "0123456789.");
    const char *power = *unit ? strchr(units, toupper((unsigned char)*unit)) : NULL;
    char *end;
    double v = strtod(text, &end);
    if (!power || end != unit || end == text)
        return false;
    bool decimal = strcmp(unit + 1, "B") == 0;
    if (unit[1] && !decimal && strcmp(unit + 1, "i") != 0 && strcmp(unit + 1, "iB") != 0)
        return false;
    for (const char *p = units; p <= power; p++)
        v *= decimal ? 1000 : 1024;
    *bytes = v < 9e18 ? (int64_t)(v + 0.5) : 0;
    return v < 9e18;
}

const char *units_setting(const char *key, const char *value, struct arena *a)
{
    char text[32];
    int64_t n;
    if (!value[strspn(value, "0123456789.")]) // without a unit
        return value;
    bool size = text_ends_with(key, ".bytes") || text_ends_with(key, "_byte_rate") ||
                text_ends_with(key, ".throttled.rate");
    if (!(size ? read_size(value, &n) : text_ends_with(key, ".ms") && units_duration_ms(value, &n)))
        return value;
    return must_have(arena_strndup(a, text, (size_t)snprintf(text, sizeof(text), "%lld", (long long)n)));
}

bool units_offset(const char *text, int64_t *n, bool *relative)
{
    char *end;
    *relative = *text == '-' || *text == '+';
    errno = 0;
    *n = strtoll(text, &end, 10);
    return !errno && !*end && isdigit((unsigned char)text[*relative]);
}

bool units_quota(const char *key, const char *text, struct arena *a, double *value)
{
    const char *plain = units_setting(key, text, a);
    char *end;
    *value = strtod(plain, &end);
    return end != plain && !*end && isfinite(*value);
}
