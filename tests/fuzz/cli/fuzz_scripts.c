// What Kafka's scripts read as Java does: patterns, times and numbers.
#include <string.h>

#include "tools/cli/compat/java.h"
#include "tools/cli/compat/pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// A pattern that stands for one name matches it.
static void read_pattern(struct arena *a, const char *text)
{
    struct pattern p;
    const char *literal = java_literal(a, text);
    if (pattern_compile(&p, text))
        return;
    bool matches = pattern_matches(&p, literal ? literal : "orders-1");
    SL_ASSERT(matches || !literal || literal[strspn(literal, "abcdefghijklmnopqrstuvwxyz0123456789._-")]);
    pattern_free(&p);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena a;
    int64_t number;
    uint32_t n;
    arena_init(&a, 0);
    const char *text = arena_strndup(&a, size ? (const char *)data : "", SL_MIN(size, (size_t)200));
    read_pattern(&a, text);
    read_pattern(&a, pattern_of_list(&a, text));
    java_datetime(text, &number);
    java_duration(text, &number);
    SL_ASSERT(!java_integer(text, INT32_MAX, &number) || number == (int32_t)number);
    char **pieces = java_split(&a, text, ',', &n);
    SL_ASSERT(!pieces[n]);
    arena_free(&a);
    return 0;
}
