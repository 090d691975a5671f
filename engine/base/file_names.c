#include "engine/base/file_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
enum { EPOCH_DIGITS = 10 };

int64_t file_name_offset(const char *name)
{
    return strspn(name, DIGITS) == FILE_OFFSET_DIGITS ? strtoll(name, NULL, 10) : -1;
}

int64_t file_segment_base(const char *name)
{
    int64_t base = file_name_offset(name);
    return base >= 0 && !strcmp(name + FILE_OFFSET_DIGITS, ".log") ? base : -1;
}

bool file_parse_snapshot(const char *name, int64_t *offset, int32_t *epoch)
{
    *offset = file_name_offset(name);
    if (*offset < 0 || name[FILE_OFFSET_DIGITS] != '-')
        return false;
    const char *rest = name + FILE_OFFSET_DIGITS + 1;
    *epoch = (int32_t)strtol(rest, NULL, 10);
    return strspn(rest, DIGITS) == EPOCH_DIGITS && !strcmp(rest + EPOCH_DIGITS, ".checkpoint");
}

void file_snapshot_path(char *out, size_t cap, const char *dir, int64_t offset, int32_t epoch)
{
    snprintf(out, cap, "%s/%020lld-%010d.checkpoint", dir, (long long)offset, epoch);
}
