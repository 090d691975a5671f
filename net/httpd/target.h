// A request's path and query (RFC 3986) are split first and then decoded once, so an encoded "/" or "&" is part of a name. Pure.
#ifndef SLUICE_NET_HTTPD_TARGET_H
#define SLUICE_NET_HTTPD_TARGET_H

#include "engine/base/arena.h"

enum { HTTPD_SEGMENTS_MAX = 16, HTTPD_PARAMETERS_MAX = 64 };

struct httpd_target {
    const char *segments[HTTPD_SEGMENTS_MAX]; // empty ones are left out
    struct {
        const char *name, *value;
    } parameters[HTTPD_PARAMETERS_MAX];
    uint32_t segments_n, parameters_n;
};

// `query` may be NULL; in it, "+" is a space. The texts live in `a`. False: there are too many parts, an escape is malformed, or a part is
// not UTF-8 or contains a NUL.
bool httpd_target_parse(const char *path, const char *query, struct arena *a, struct httpd_target *out);
// The value of the first parameter of that name, or NULL.
const char *httpd_target_parameter(const struct httpd_target *t, const char *name);

#endif
