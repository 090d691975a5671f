// See target.h.
#include "net/httpd/target.h"

#include <ctype.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/text.h"

// In place.
static bool decode(char *text, bool plus_is_space)
{
    char *to = text;
    for (const char *from = text; *from; to++) {
        if (*from != '%') {
            *to = *from == '+' && plus_is_space ? ' ' : *from;
            from++;
            continue;
        }
        if (!isxdigit((uint8_t)from[1]) || !isxdigit((uint8_t)from[2]))
            return false;
        *to = (char)strtoul((char[]){from[1], from[2], 0}, NULL, 16);
        if (!*to)
            return false;
        from += 3;
    }
    *to = 0;
    return text_is_utf8(text, (size_t)(to - text));
}

static bool parse_path(char *path, struct httpd_target *out)
{
    for (char *segment; (segment = strsep(&path, "/"));) {
        if (!*segment)
            continue;
        if (out->segments_n == HTTPD_SEGMENTS_MAX || !decode(segment, false))
            return false;
        out->segments[out->segments_n++] = segment;
    }
    return true;
}

static bool parse_query(char *query, struct httpd_target *out)
{
    for (char *value; (value = strsep(&query, "&"));) {
        char *name = strsep(&value, "=");
        if (!*name)
            continue;
        if (out->parameters_n == HTTPD_PARAMETERS_MAX || !decode(name, true) ||
            (value && !decode(value, true)))
            return false;
        out->parameters[out->parameters_n].name = name;
        out->parameters[out->parameters_n++].value = value ? value : "";
    }
    return true;
}

bool httpd_target_parse(const char *path, const char *query, struct arena *a, struct httpd_target *out)
{
    out->segments_n = out->parameters_n = 0;
    return parse_path(must_have(arena_strndup(a, path, strlen(path))), out) &&
           (!query || parse_query(must_have(arena_strndup(a, query, strlen(query))), out));
}

const char *httpd_target_parameter(const struct httpd_target *t, const char *name)
{
    for (uint32_t i = 0; i < t->parameters_n; i++)
        if (!strcmp(t->parameters[i].name, name))
            return t->parameters[i].value;
    return NULL;
}
