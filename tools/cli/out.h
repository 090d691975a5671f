// A command prints its result as rows. A table with headings for people on a terminal; values with tabs
// between them, without headings, in a pipe; one JSON object a line when asked for.
//
// Values are given one by one, a row ends with its last column. One thread; standard output.
#ifndef SLUICE_TOOLS_CLI_OUT_H
#define SLUICE_TOOLS_CLI_OUT_H

#include <stdio.h>

#include "engine/base/sbuf.h"

enum out_form { OUT_TABLE, OUT_TABS, OUT_JSON };
enum { OUT_COLUMNS = 16 };

struct out {
    enum out_form form;
    FILE *to;
    struct {
        char name[32]; // the key in JSON; the heading, in capitals
        bool number;   // to the right
        uint32_t width;
    } columns[OUT_COLUMNS];
    uint32_t columns_n, at;
    struct sbuf line;  // the row in JSON or with tabs
    struct sbuf cells; // OUT_TABLE: of all rows, each text with its NUL
    uint32_t *widths;  // of them
    size_t cells_n, cells_cap;
};

// Begins rows of these columns: names with blanks between them, "#" before those of numbers.
void out_begin(struct out *o, const char *columns);
void out_text(struct out *o, const char *s); // NULL: nothing is known
void out_bytes(struct out *o, const void *p, int32_t n);
void out_int(struct out *o, int64_t v);
void out_double(struct out *o, double v);
void out_bool(struct out *o, bool v);
void out_ints(struct out *o, const int32_t *v, int32_t n); // 1,2,3; an array in JSON
// Prints `v` with `print`, such as out_int; a negative number is unknown, and is printed as a NULL text.
void out_known(struct out *o, int64_t v, void (*print)(struct out *o, int64_t v));
void out_size(struct out *o, int64_t bytes); // 1.2 MiB for people, bytes for programs
void out_time(struct out *o, int64_t ms);    // of the epoch; below 0: none. For people in their time zone
void out_end(struct out *o);

// Writes a size for people, as in 1.2 MiB, and returns `text`.
enum { OUT_SIZE_MAX = 32 };
const char *out_size_text(int64_t bytes, char text[OUT_SIZE_MAX]);

// A line for people only: left out of pipes and JSON.
__attribute__((format(printf, 2, 3))) void out_say(struct out *o, const char *fmt, ...);

// Standard output can fail (a full disk, a closed pipe). A failure is permanent: nothing more is written after it.
// Writes and empties `text`, and flushes. False: this or earlier output was not written completely.
bool out_write(struct sbuf *text);
// 0, or the errno of the failure; EIO if that is unknown.
int out_error(void);
// Fails the output with EPIPE if it is a pipe that its reader has closed, for commands that have nothing to write.
void out_probe(void);
// For atexit: if output was lost, reports that and exits with status 1.
void out_check_at_exit(void);

#endif
