// Prints and parses sluice.removed, the text file that describes a deleted topic's partition while its directory is kept. removed_file.h
// has the format. The lines have a fixed order, and the later groups of lines are optional, because older releases did not write them. A
// malformed line, an unknown version or offsets out of order give -EBADMSG.
#include "engine/log/format/removed_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

size_t removed_file_print(const struct removed_file *f, char out[REMOVED_FILE_MAX])
{
    int n = snprintf(out, REMOVED_FILE_MAX,
                     "version=0\ndelay_ms=%lld\npartitions=%lld\nlog_start=%lld\nlocal_start=%lld\n"
                     "high_watermark=%lld\nlog_end=%lld\nbytes=%lld\ngaps=%lld\nleader=%lld\ncleanup=%lld\n"
                     "deleted_ms=%lld\nmin_lag_ms=%lld\nmax_lag_ms=%lld\ntombstone_ms=%lld\n"
                     "replicas=%lld\nmin_insync=%lld\n",
                     (long long)f->delay_ms, (long long)f->partitions, (long long)f->log_start,
                     (long long)f->local_start, (long long)f->high_watermark, (long long)f->log_end,
                     (long long)f->bytes, (long long)f->gaps, (long long)f->leader, (long long)f->cleanup,
                     (long long)f->deleted_ms, (long long)f->min_lag_ms, (long long)f->max_lag_ms,
                     (long long)f->tombstone_ms, (long long)f->replicas, (long long)f->min_insync);
    SL_ASSERT(n > 0 && n < REMOVED_FILE_MAX);
    return (size_t)n;
}

// Reads `key`, a decimal number and a newline at *at, and advances *at. Returns false if the text differs or the number overflows.
static bool take_line(const char **at, const char *end, const char *key, int64_t *value)
{
    size_t n = strlen(key);
    if ((size_t)(end - *at) <= n || memcmp(*at, key, n) != 0)
        return false;
    const char *digits = *at + n;
    const char *p = digits;
    for (*value = 0; p < end && *p >= '0' && *p <= '9'; p++)
        if (__builtin_mul_overflow(*value, 10, value) || __builtin_add_overflow(*value, *p - '0', value))
            return false;
    if (p == digits || p == end || *p != '\n')
        return false;
    *at = p + 1;
    return true;
}

int removed_file_parse(const char *text, size_t n, struct removed_file *out)
{
    int64_t version = -1;
    if (!n)
        return -EBADMSG;
    const char *end = text + n;
    *out = (struct removed_file){0};
    bool whole =
        take_line(&text, end, "version=", &version) && take_line(&text, end, "delay_ms=", &out->delay_ms) &&
        take_line(&text, end, "partitions=", &out->partitions) &&
        take_line(&text, end, "log_start=", &out->log_start) &&
        take_line(&text, end, "local_start=", &out->local_start) &&
        take_line(&text, end, "high_watermark=", &out->high_watermark) &&
        take_line(&text, end, "log_end=", &out->log_end) && take_line(&text, end, "bytes=", &out->bytes) &&
        take_line(&text, end, "gaps=", &out->gaps) && take_line(&text, end, "leader=", &out->leader);
    whole = whole && (text == end || take_line(&text, end, "cleanup=", &out->cleanup));
    if (whole && text != end)
        whole = take_line(&text, end, "deleted_ms=", &out->deleted_ms) &&
                take_line(&text, end, "min_lag_ms=", &out->min_lag_ms) &&
                take_line(&text, end, "max_lag_ms=", &out->max_lag_ms) &&
                take_line(&text, end, "tombstone_ms=", &out->tombstone_ms);
    if (whole && text != end)
        whole = take_line(&text, end, "replicas=", &out->replicas) &&
                take_line(&text, end, "min_insync=", &out->min_insync);
    bool sound = whole && !version && out->partitions <= INT32_MAX && out->log_start <= out->local_start &&
                 out->local_start <= out->high_watermark && out->high_watermark <= out->log_end;
    return sound ? 0 : -EBADMSG;
}
