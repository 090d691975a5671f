// What holds for the schemas of every format. The input is up to three texts with a form feed between them: a schema, another version
// of it, and a reference named "r".
#ifndef SLUICE_TESTS_FUZZ_SCHEMA_PROPERTIES_H
#define SLUICE_TESTS_FUZZ_SCHEMA_PROPERTIES_H

#include <string.h>

#include "engine/base/text.h"
#include "tools/schema/schema.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct parsed_schema *parse(struct schema_work *w, enum schema_format format,
                                         struct schema_text reference, struct schema_text text)
{
    const struct schema_text texts[] = {reference, text};
    return reference.n ? schema_parse(w, format, texts, 2) : schema_parse(w, format, &text, 1);
}

// A printed text parses, prints as itself, and is UTF-8.
static void check_text(enum schema_format format, const struct parsed_schema *s, struct schema_text reference,
                       enum schema_form form)
{
    struct sbuf first = {0}, second = {0};
    struct schema_work w;
    schema_work_init(&w);
    if (schema_print(&w, s, form, &first) && form <= SCHEMA_NORMALIZED) {
        const struct parsed_schema *again =
            parse(&w, format, reference, (struct schema_text){"", first.data, first.len});
        if (!again || !schema_print(&w, again, form, &second) || strcmp(first.data, second.data) != 0)
            sl_panic("printed as\n%s\nand then as\n%s\n%s", first.data, sbuf_cstr(&second),
                     sbuf_cstr(&w.reasons));
    }
    SL_ASSERT(text_is_utf8(sbuf_cstr(&first), first.len));
    sbuf_free(&first);
    sbuf_free(&second);
    schema_work_free(&w);
}

static void check_properties(enum schema_format format, const uint8_t *data, size_t size)
{
    struct schema_text texts[3];
    struct schema_work w;
    const char *at = size ? (const char *)data : "", *end = at + size;
    for (int i = 0; i < 3; i++) {
        const char *stop = memchr(at, '\f', (size_t)(end - at));
        texts[i] = (struct schema_text){"r", at, (size_t)((stop ? stop : end) - at)};
        at = stop ? stop + 1 : end;
    }
    schema_work_init(&w);
    const struct parsed_schema *s = parse(&w, format, texts[2], texts[0]);
    for (int form = 0; s && form <= SCHEMA_UNIFORM; form++)
        check_text(format, s, texts[2], form);
    const struct parsed_schema *other = s ? parse(&w, format, texts[2], texts[1]) : NULL;
    w.lenient = size % 2;
    if (other)
        SL_ASSERT(schema_reads(&w, s, other, "") == (w.outcome == SCHEMA_OK));
    SL_ASSERT(!w.outcome == !w.reasons.len && text_is_utf8(sbuf_cstr(&w.reasons), w.reasons.len));
    SL_ASSERT(s || w.outcome >= SCHEMA_INVALID);
    schema_work_free(&w);
}

#endif
