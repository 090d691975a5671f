#include "tools/access/vet.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/must.h"

enum { TEXT_MAX = 1024 };

void vet_add(struct vet *v, enum vet_level level, const char *fmt, ...)
{
    char text[TEXT_MAX];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    struct vet_finding **end = &v->first;
    v->worst = SL_MAX(v->worst, level);
    for (; *end; end = &(*end)->next)
        if (!strcmp((*end)->text, text))
            return;
    *end = must_array(v->arena, 1, sizeof(**end) + strlen(text) + 1);
    (*end)->level = level;
    memcpy((*end)->text, text, strlen(text) + 1);
}

bool vet_has_blanks(const char *name)
{
    for (const char *p = name; *p; p++)
        if ((uint8_t)*p < ' ' ||
            (*p == ' ' && (p == name || (!p[1] && p[-1] != '\\')))) // a distinguished name escapes one
            return true;
    return false;
}
