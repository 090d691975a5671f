// Removes credentials from text that leaves the operator's hands. Pure.
#ifndef SLUICE_ENGINE_BASE_REDACT_H
#define SLUICE_ENGINE_BASE_REDACT_H

#include "engine/base/sbuf.h"

// Appends the n bytes of `text`, with "[redacted]" for the user, password and query of each URL. A URL ends at white space, and
// in `json` also with its string, so that JSON stays valid.
void redact_urls(struct sbuf *out, const char *text, size_t n, bool json);

#endif
