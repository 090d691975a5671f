// Any bytes as a stored .proto text: its portable spelling differs only in blanks, colons, plus signs and the kind of brackets.
#include <string.h>

#include "engine/base/must.h"
#include "tools/registry/store/portable.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put_the_rest(struct sbuf *out, const struct registry_content *c)
{
    for (const char *at = c->text; at < c->text + c->text_n; at++)
        if (!*at || !strchr(" :+", *at))
            sbuf_append(out, *at == '<' ? "{" : *at == '>' ? "}" : at, 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena a;
    struct sbuf before = {0}, after = {0};
    char *text = must_calloc(size + 1, 1);
    if (size)
        memcpy(text, data, size);
    arena_init(&a, 0);
    const struct registry_content stored = {.type = "PROTOBUF", .text = text, .text_n = size};
    const struct registry_content served = registry_content_portable(&stored, &a);
    put_the_rest(&before, &stored);
    put_the_rest(&after, &served);
    SL_ASSERT(before.len == after.len && !memcmp(sbuf_cstr(&before), sbuf_cstr(&after), after.len));
    sbuf_free(&before);
    sbuf_free(&after);
    arena_free(&a);
    free(text);
    return 0;
}
