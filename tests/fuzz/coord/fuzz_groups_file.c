// Any bytes as the saved offsets of a deleted topic. What is accepted reads the same after it was written again.
#include <string.h>

#include "engine/coord/groups/groups_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_again(const struct groups_file *f, struct arena *a)
{
    struct groups_file again;
    struct sbuf text = {0};
    for (uint32_t i = 0; i < f->offsets_n; i++)
        groups_file_put(&text, &f->offsets[i]);
    groups_file_end(&text, f);
    SL_ASSERT(!groups_file_parse(text.data, text.len, a, &again));
    SL_ASSERT(again.offsets_n == f->offsets_n && again.covered_n == f->covered_n);
    for (uint32_t i = 0; i < f->offsets_n; i++) {
        const struct saved_offset *x = &f->offsets[i];
        const struct saved_offset *y = &again.offsets[i];
        SL_ASSERT(x->partition == y->partition && x->offset == y->offset && x->pending == y->pending &&
                  kp_str_eq(x->metadata, y->metadata));
    }
    SL_ASSERT(groups_file_parse(text.data, text.len - 1, a, &again));
    sbuf_free(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct groups_file f;
    struct arena a;
    arena_init(&a, 0);
    if (!groups_file_parse((const char *)data, size, &a, &f))
        write_again(&f, &a);
    arena_free(&a);
    return 0;
}
