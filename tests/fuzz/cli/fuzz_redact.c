// A file of a support bundle. JSON stays JSON.
#include "engine/base/json.h"
#include "engine/base/redact.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = size ? (const char *)data : "";
    char err[256];
    struct arena a;
    struct sbuf out = {0};
    arena_init(&a, 0);
    redact_urls(&out, text, size, false);
    sbuf_reset(&out);
    redact_urls(&out, text, size, true);
    if (json_parse(text, size, &a, err, sizeof(err)))
        SL_ASSERT(json_parse(sbuf_cstr(&out), out.len, &a, err, sizeof(err)));
    sbuf_free(&out);
    arena_free(&a);
    return 0;
}
