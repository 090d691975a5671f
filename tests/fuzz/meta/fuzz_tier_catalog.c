// A topic's description, its key, and a node's file that names its store. What is accepted is printed again as it was.
#include "engine/meta/tier/binding.h"
#include "engine/meta/tier/catalog.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_description(const uint8_t *data, size_t size)
{
    enum { BEHIND_FLAGS = 12 };
    struct tier_description d;
    struct sbuf again = {0};
    if (tier_description_decode(data, size, &d))
        return;
    const char *at = d.settings;
    while (at < d.settings + d.settings_bytes) {
        at += strlen(at) + 1;
        at += strlen(at) + 1;
    }
    tier_description_encode(&d, &again);
    SL_ASSERT(d.partitions > 0 && at == (const char *)data + size && again.len == size &&
              !memcmp(again.data + BEHIND_FLAGS, data + BEHIND_FLAGS, size - BEHIND_FLAGS));
    sbuf_free(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct catalog_entry e;
    struct tier_binding b;
    char key[BUCKET_KEY_MAX], *text = strndup(size ? (const char *)data : "", size);
    SL_ASSERT(text);
    check_description(data, size);
    if (catalog_entry_parse(text, 100, &e)) {
        catalog_entry_key(key, "c", &e);
        SL_ASSERT(!strcmp(key + strlen("c/writers/"), text));
    }
    tier_binding_parse(text, &b);
    SL_ASSERT(!strpbrk(b.store, "\r\n") && strstr(text, b.store));
    free(text);
    return 0;
}
