// These functions decode text in the encodings that people save files in. Any thread.
#ifndef SLUICE_CONFIG_CONFIG_TEXT_H
#define SLUICE_CONFIG_CONFIG_TEXT_H

#include <stdbool.h>
#include <stddef.h>

#define CONFIG_NOT_TEXT "is binary, or UTF-16 without a byte order mark; save it as UTF-8"

// Whether it begins with a byte order mark of UTF-16.
bool config_is_utf16(const void *bytes, size_t len);

// Returns the text as `*out_len` bytes of UTF-8, which the caller frees. `*latin` says whether some of it was ISO-8859-1. `*fault` says
// what is wrong with it, or is NULL.
char *config_decode(const void *bytes, size_t len, size_t *out_len, bool *latin, const char **fault);

#endif
