// A leader's report of a slow broker.
#include "engine/base/must.h"
#include "engine/shard/health/slow_brokers.h"
#include "tools/checkup/checkup.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slow_broker b, again;
    char text[SLOW_BROKER_TEXT_MAX];
    struct arena a;
    if (!slow_broker_parse((const char *)data, size, &b))
        return 0;
    slow_broker_print(&b, text);
    SL_ASSERT(slow_broker_parse(text, strlen(text), &again) && !memcmp(&b, &again, sizeof(b)));
    arena_init(&a, 0);
    struct checkup k = {.arena = &a};
    const struct checkup_node *n = checkup_add_node(&k, b.id);
    checkup_note_slow(&k, 1, &b);
    checkup_note_slow(&k, 2, &b);
    SL_ASSERT(n->slow.behind >= b.behind && checkup_describe_slow(&k, n));
    arena_free(&a);
    return 0;
}
