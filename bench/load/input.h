// These functions read the files that users give to the generator: workloads, payloads and results. They block.
#ifndef SLUICE_BENCH_LOAD_INPUT_H
#define SLUICE_BENCH_LOAD_INPUT_H

#include "engine/base/sbuf.h"

enum { INPUT_MAX = 256 << 20 };

// Appends a file to `out`, which may grow to INPUT_MAX bytes. 0, or -errno with `err`.
int input_read(const char *path, struct sbuf *out, char *err, size_t cap);

// Removes a byte order mark and DOS's end-of-file mark, converts UTF-16 to UTF-8, and ends lines with \n. Other bytes stay. Returns NULL,
// or what is wrong with the text, as words that follow the file's name.
const char *input_decode(struct sbuf *text);

#endif
