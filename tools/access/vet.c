#include "tools/access/vet.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/must.h"

enum { TEXT_MAX = 2048 };

__attribute__((format(printf, 4, 0))) static void add(struct vet *v, enum vet_level level, const char *gist,
                                                      const char *fmt, va_list ap)
{
    char text[TEXT_MAX];
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    struct vet_finding **end = &v->first;
    v->worst = SL_MAX(v->worst, level);
    for (; *end; end = &(*end)->next)
        if (!strcmp((*end)->text, text))
            return;
    *end = must_array(v->arena, 1, sizeof(**end) + strlen(text) + 1);
    (*end)->level = level;
    (*end)->gist = gist ?: (*end)->text;
    memcpy((*end)->text, text, strlen(text) + 1);
}

void vet_add(struct vet *v, enum vet_level level, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    add(v, level, NULL, fmt, ap);
    va_end(ap);
}

void vet_add_loss(struct vet *v, const char *gist, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    add(v, VET_LOSS, gist, fmt, ap);
    va_end(ap);
}

const char *vet_text(struct vet *v, const char *fmt, ...)
{
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    return must_have(arena_strndup(v->arena, text, strlen(text)));
}

bool vet_has_blanks(const char *name)
{
    for (const char *p = name; *p; p++)
        if ((uint8_t)*p < ' ' ||
            (*p == ' ' && (p == name || (!p[1] && p[-1] != '\\')))) // a distinguished name escapes one
            return true;
    return false;
}
