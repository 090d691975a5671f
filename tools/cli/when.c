#include "tools/cli/when.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "engine/base/err.h"
#include "engine/base/units.h"

bool when_duration(const char *text, int64_t *ms)
{
    return units_duration_ms(text, ms);
}

// `n` digits at *p, which moves on.
static bool digits(const char **p, int n, int lo, int hi, int *out)
{
    *out = 0;
    for (int i = 0; i < n; i++, (*p)++) {
        if (!isdigit((unsigned char)**p))
            return false;
        *out = *out * 10 + (**p - '0');
    }
    return *out >= lo && *out <= hi;
}

// Z, +01:00, +0100 or nothing, which is the local zone. Seconds east of Greenwich in *east.
static bool zone(const char *p, bool *local, int *east)
{
    int h, m = 0;
    *east = 0;
    *local = !*p;
    if (!*p || strcasecmp(p, "z") == 0)
        return true;
    char sign = *p++;
    if ((sign != '+' && sign != '-') || !digits(&p, 2, 0, 14, &h))
        return false;
    p += *p == ':';
    if (*p && !digits(&p, 2, 0, 59, &m))
        return false;
    *east = (h * 3600 + m * 60) * (sign == '-' ? -1 : 1);
    return !*p;
}

static bool date(const char *p, int64_t *ms)
{
    int year, month, day, hour = 0, minute = 0, second = 0, milli = 0, east;
    bool local;
    if (!digits(&p, 4, 1970, 9999, &year) || *p++ != '-' || !digits(&p, 2, 1, 12, &month) || *p++ != '-' ||
        !digits(&p, 2, 1, 31, &day))
        return false;
    if (*p == 'T' || *p == 't' || *p == ' ') {
        p++;
        if (!digits(&p, 2, 0, 23, &hour) || *p++ != ':' || !digits(&p, 2, 0, 59, &minute))
            return false;
        if (*p == ':') {
            p++;
            if (!digits(&p, 2, 0, 60, &second))
                return false;
        }
        if (*p == '.') {
            int scale = 100;
            for (p++; isdigit((unsigned char)*p); p++, scale /= 10)
                milli += (*p - '0') * scale;
        }
    }
    if (!zone(p, &local, &east))
        return false;
    struct tm tm = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
    tm.tm_hour = hour;
    tm.tm_min = minute;
    tm.tm_sec = second;
    tm.tm_isdst = -1;
    time_t t = local ? mktime(&tm) : timegm(&tm);
    if (tm.tm_mday != day) // the month has no such day
        return false;
    *ms = ((int64_t)t - east) * 1000 + milli;
    return true;
}

bool when_moment(const char *text, int64_t now_ms, int64_t *ms)
{
    int64_t ago;
    if (strcasecmp(text, "now") == 0) {
        *ms = now_ms;
        return true;
    }
    if (*text == '@') {
        char *end;
        errno = 0;
        long long v = strtoll(text + 1, &end, 10);
        // Microseconds or nanoseconds would pass for a time after every record.
        if (!isdigit((unsigned char)text[1]) || *end || errno || v >= 100000000000000)
            return false;
        *ms = v < 100000000000 ? v * 1000 : v; // seconds until the year 5138, milliseconds from 1973 on
        return true;
    }
    if (strlen(text) && isalpha((unsigned char)text[strlen(text) - 1]) && when_duration(text, &ago)) {
        *ms = SL_MAX(now_ms - ago, 0);
        return true;
    }
    return date(text, ms);
}

bool when_place(const char *text, int64_t now_ms, bool shift, struct when *out)
{
    *out = (struct when){0};
    if (!strcasecmp(text, "start") || !strcasecmp(text, "beginning") || !strcasecmp(text, "earliest"))
        out->kind = WHEN_START;
    else if (!strcasecmp(text, "end") || !strcasecmp(text, "latest"))
        out->kind = WHEN_END;
    else if (when_moment(text, now_ms, &out->n))
        out->kind = WHEN_TIME;
    else {
        bool sign;
        if (!units_offset(text, &out->n, &sign) || (*text == '+' && !shift))
            return false;
        out->kind = !sign ? WHEN_OFFSET : shift ? WHEN_SHIFT : WHEN_BACK;
        if (out->kind == WHEN_BACK)
            out->n = -out->n;
    }
    return true;
}
