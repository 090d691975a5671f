// These checks keep `sluice bench` from writing a file that was not meant. They block. False: after a message.
#ifndef SLUICE_TOOLS_SLUICE_BENCH_FILES_H
#define SLUICE_TOOLS_SLUICE_BENCH_FILES_H

#include <stdbool.h>

// Refuses an option's file name that is an option, a key=value or a mode. Other commands' --json takes no value, so it is easily left out.
bool bench_file_is_meant(const char *option, const char *path);

// Refuses an output that would replace `other`, or land in that directory of payloads. Both may be NULL.
bool bench_file_spares(const char *option, const char *path, const char *other);

#endif
