// JAAS texts, files and bare options. A refusal says where.
#include "engine/auth/sasl/jaas.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size), err[256] = "line ";
    const struct jaas_module *m;
    const struct jaas_option *options;
    struct arena a;
    arena_init(&a, 0);
    if (!jaas_parse(text, &a, &m, err, sizeof(err)) || !jaas_parse_file(text, "S", &a, &m, err, sizeof(err)))
        for (; m; m = m->next)
            for (const struct jaas_option *o = m->options; o; o = o->next)
                SL_ASSERT(strlen(jaas_find(m->options, "", o->key)) + strlen(m->name) < size);
    (void)jaas_parse_options(text, &a, &options, err, sizeof(err));
    SL_ASSERT(!strncmp(err, "line ", 5));
    arena_free(&a);
    free(text);
    return 0;
}
