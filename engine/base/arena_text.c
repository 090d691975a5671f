#include "engine/base/arena_text.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/must.h"

char *arena_text(struct arena *a, const char *fmt, ...)
{
    va_list ap, again;
    va_start(ap, fmt);
    va_copy(again, ap);
    size_t cap = (size_t)vsnprintf(NULL, 0, fmt, ap) + 1;
    char *text = must_have(arena_alloc(a, cap));
    (void)vsnprintf(text, cap, fmt, again);
    va_end(again);
    va_end(ap);
    return text;
}
