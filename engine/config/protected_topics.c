// See protected_topics.h.
#include "engine/config/protected_topics.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/crc32c.h"
#include "engine/base/text.h"
#include "engine/config/config_private.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
enum { NAME_LENGTH_MAX = 249 };

// The next entry of a list, which it cuts up; NULL at the end.
static char *next_entry(char **rest)
{
    while (*rest) {
        char *entry = config_trim(strsep(rest, ","));
        if (*entry)
            return entry;
    }
    return NULL;
}

static char *copy_of(const char *list)
{
    return list ? config_strndup(list, strlen(list)) : NULL;
}

// The bytes at `p` that stand for one character.
static size_t element_length(const char *p)
{
    if (*p != '[')
        return *p == '\\' && p[1] ? 2 : 1;
    const char *q = p + 1 + (p[1] == '!' || p[1] == '^');
    for (q += *q == ']'; *q && *q != ']'; q++) {
        const char *inner = *q == '[' && q[1] && strchr(":.=", q[1]) ? strchr(q, ']') : NULL;
        if (inner && inner[-1] == q[1]) // such as [:digit:]
            q = inner;
        else if (*q == '\\' && q[1])
            q++;
    }
    return *q ? (size_t)(q + 1 - p) : 1;
}

static bool element_can_match(const char *p, size_t n)
{
    char *element = config_strndup(p, n);
    const char *c = NAME_CHARACTERS;
    while (*c && fnmatch(element, (const char[]){*c, 0}, 0) != 0)
        c++;
    free(element);
    return *c != 0;
}

static bool can_match(const char *entry)
{
    size_t least = 0; // characters of a matching name
    for (const char *p = entry; *p; p += element_length(p))
        if (*p != '*' && (++least > NAME_LENGTH_MAX || !element_can_match(p, element_length(p))))
            return false;
    return strcmp(entry, ".") != 0 && strcmp(entry, "..") != 0;
}

static bool has_entry(const char *list, const char *wanted)
{
    char *copy = copy_of(list), *rest = copy;
    bool found = false;
    for (const char *entry; !found && (entry = next_entry(&rest));)
        found = !strcmp(entry, wanted);
    free(copy);
    return found;
}

bool protected_topics_find_useless(const char *list, const char *known, char text[PROTECTED_TOPICS_TEXT_MAX])
{
    char *copy = copy_of(list), *rest = copy;
    const char *entry = next_entry(&rest);
    while (entry && (can_match(entry) || has_entry(known, entry)))
        entry = next_entry(&rest);
    bool found = entry != NULL;
    if (found) {
        struct sbuf shown;
        sbuf_init(&shown);
        text_show(&shown, entry, strnlen(entry, 40), NULL); // each byte takes up to four
        (void)snprintf(text, PROTECTED_TOPICS_TEXT_MAX,
                       PROTECTED_TOPICS_KEY
                       ": no topic name can match '%.160s%s', so it protects nothing. Separate names with "
                       "commas, without quotes or brackets, and use * for any text, as in orders,prod-*",
                       sbuf_cstr(&shown), strlen(entry) > 40 ? "..." : "");
        sbuf_free(&shown);
    }
    free(copy);
    return found;
}

uint32_t protected_topics_digest(const char *list)
{
    char *copy = copy_of(list), *rest = copy;
    uint32_t sum = 0;
    for (const char *entry; (entry = next_entry(&rest));)
        sum += crc32c(0, entry, strlen(entry));
    free(copy);
    return sum;
}
