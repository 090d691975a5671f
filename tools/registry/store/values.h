// These functions read, merge and print the JSON that surrounds schemas: requests, records, metadata and settings. Pure.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_VALUES_H
#define SLUICE_TOOLS_REGISTRY_STORE_VALUES_H

#include "engine/base/json.h"
#include "engine/base/sbuf.h"

// Limit for an arena in which n bytes of untrusted JSON are parsed. Tiny values would otherwise take a hundred times their size.
static inline size_t registry_parse_limit(size_t n)
{
    return n + (4 << 20);
}

// NULL: `text` is NULL or not JSON.
const struct json *registry_parse(const char *text, struct arena *a);
// NULL: `object` is NULL, or the member is missing or null.
const struct json *registry_member(const struct json *object, const char *name);
// NULL also if it is not a string, or contains a NUL.
const char *registry_member_text(const struct json *object, const char *name);
// False: it is missing, or not an integer from `least` to INT32_MAX.
bool registry_member_int(const struct json *object, const char *name, int32_t least, int32_t *out);
bool registry_member_is_true(const struct json *object, const char *name);

// Compact text with sorted members, in which equal values are equal bytes. Members that are null are left out, and at the top also
// empty ones. NULL: `value` is NULL or an object of which nothing is left.
const char *registry_print(const struct json *value, struct arena *a);
// Objects are merged member by member, down to `depth` levels; otherwise `over` wins. Either may be NULL.
const struct json *registry_merge(const struct json *base, const struct json *over, uint32_t depth,
                                  struct arena *a);

#endif
