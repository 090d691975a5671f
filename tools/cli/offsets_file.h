// A file of offsets, for `sluice group reset --to-file` and for --export and --from-file of Kafka's group tools. A row is TOPIC
// PARTITION OFFSET, separated by blanks, tabs, commas or semicolons. All rows may have a GROUP in front. A field may stand in double
// quotes, within which a quote is doubled. Empty rows, # comments, and titles and a heading above the first row are skipped. Lines end
// in LF, CRLF or CR. A heading must name an offset after the partition, because a lag would look the same.
#ifndef SLUICE_TOOLS_CLI_OFFSETS_FILE_H
#define SLUICE_TOOLS_CLI_OFFSETS_FILE_H

#include "engine/client/parts.h"
#include "tools/cli/cli.h"

struct offsets_row {
    const char *group; // NULL: the row names none
    const char *topic;
    int32_t partition;
    int64_t offset;
    char separator;
    bool loose; // the group has that separator, but no quotes: it may be two columns
};

// Splits one line in place; `out` points into it. False: it is malformed. Pure.
bool offsets_row_read(char *line, struct offsets_row *out);
// Appends a line without its end, as Kafka's tool writes it. Pure.
void offsets_row_write(struct sbuf *out, const struct offsets_row *row);

enum {
    OFFSETS_GROUPED = 1, // each row must name its group
    OFFSETS_QUOTED = 2,  // no row may be loose
};
// All rows in the order of the file, at least one, in the arena. `path` "-" is standard input. NULL: reported.
struct offsets_row *offsets_file_rows(struct cli *c, const char *path, unsigned flags, uint32_t *n);
// The same for the offsets of `group`, sorted, each partition once.
struct client_part *offsets_file_read(struct cli *c, const char *path, const char *group, uint32_t *n);

#endif
