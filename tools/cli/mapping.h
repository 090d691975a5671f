// These functions map a file for reading. An access raises SIGBUS if the page cannot be read, or if a running broker
// has truncated the file meanwhile. By default the program then names the file and the position, and exits with 2. One thread.
#ifndef SLUICE_TOOLS_CLI_MAPPING_H
#define SLUICE_TOOLS_CLI_MAPPING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Maps the first `bytes` (> 0) of the open file `fd`, which is at `path`. NULL: errno has the reason.
const uint8_t *mapping_open(int fd, size_t bytes, const char *path);
void mapping_close(const uint8_t *data);

// For programs that only print. From now on such a page reads as zeros, and the first one of each file is reported on standard error.
void mapping_continue_with_zeros(void);
// Whether zeros have stood in for a page that could not be read. Pages that a truncation has removed do not count.
bool mapping_found_unreadable(void);

#endif
