// See names.h.
#include "tools/registry/store/names.h"

#include <string.h>

#include "engine/base/must.h"
#include "engine/base/text.h"

static const char *join(struct arena *a, const char *first, size_t first_n, const char *second)
{
    size_t second_n = strlen(second) + 1;
    char *both = must_array(a, first_n + second_n, 1);
    memcpy(mempcpy(both, first, first_n), second, second_n);
    return both;
}

static bool has_context(const char *subject)
{
    return subject[0] == ':' && subject[1] == '.';
}

size_t registry_prefix_length(const char *subject)
{
    const char *end = has_context(subject) ? strchr(subject + 1, ':') : NULL;
    return end ? (size_t)(end + 1 - subject) : 0;
}

const char *registry_name_normalize(const char *subject, struct arena *a)
{
    while (!strncmp(subject, ":.:", 3))
        subject += 3;
    if (!strcmp(subject, ":."))
        return "";
    bool open = has_context(subject) && !registry_prefix_length(subject);
    return open ? join(a, subject, strlen(subject), ":") : subject;
}

const char *registry_name_beside(const char *from, const char *name, struct arena *a)
{
    size_t n = registry_prefix_length(from);
    return has_context(name) || !n ? registry_name_normalize(name, a) : join(a, from, n, name);
}

bool registry_name_is_context(const char *subject)
{
    return !subject[registry_prefix_length(subject)];
}

bool registry_name_is_valid(const char *subject)
{
    const char *local = subject + registry_prefix_length(subject);
    size_t n = strlen(subject);
    for (size_t i = 0; i < n; i++)
        if ((uint8_t)subject[i] < ' ' || subject[i] == 127)
            return false;
    if (*local && !strncmp(subject, REGISTRY_GLOBAL_CONTEXT, strlen(REGISTRY_GLOBAL_CONTEXT)))
        return false;
    // Confluent's registry reserves the last three.
    return n <= REGISTRY_NAME_MAX && text_is_utf8(subject, n) && strncmp(subject, ":*:", 3) != 0 &&
           strcmp(local, "__GLOBAL") != 0 && strcmp(local, "__EMPTY") != 0;
}
