// A line of a file of offsets.
#include <string.h>

#include "engine/base/must.h"
#include "tools/cli/offsets_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// A row that is written again reads the same.
static void write_again(const struct offsets_row *row)
{
    struct offsets_row again;
    struct sbuf line = {0};
    offsets_row_write(&line, row);
    SL_ASSERT(offsets_row_read(line.data, &again) && strcmp(row->topic, again.topic) == 0);
    SL_ASSERT(row->partition == again.partition && row->offset == again.offset && !again.loose);
    SL_ASSERT(row->group ? again.group && strcmp(row->group, again.group) == 0 : !again.group);
    sbuf_free(&line);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct offsets_row row;
    char *line = must_calloc(size + 1, 1);
    if (size)
        memcpy(line, data, size);
    if (offsets_row_read(line, &row)) {
        SL_ASSERT(row.offset >= 0 && row.partition >= 0 && *row.topic && strlen(row.topic) < size);
        write_again(&row);
    }
    free(line);
    return 0;
}
