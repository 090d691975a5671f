/* An environment: variables behind each other, each with a NUL at its end. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "engine/config/config_env.h"
#include "engine/config/declared_topics.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { VARIABLES = 64 };

/* Its listeners as text, or the message of its refusal. */
static void outcome(const char *const *env, char *out, size_t cap)
{
    struct config *c = config_new();
    config_load_env(c, env);
    if (config_finish(c, out, cap) == 0) {
        struct cfg_view v;
        size_t n;
        config_view(c, CFG_LISTENERS, &v);
        SL_ASSERT(cfg_listeners(c, &n) && n > 0 && cfg_advertised(c, &n) && n > 0);
        strncpy(out, v.value, cap - 1);
        out[cap - 1] = '\0';
    }
    config_free(c);
}

/* Any two texts, as KAFKA_CREATE_TOPICS and its separators. */
static void declare(const char *text, const char *separators)
{
    struct arena a;
    arena_init(&a, 0);
    const struct declared_topic *list = declared_topics_read(text, separators, &a);
    for (const struct declared_topic *t = list; t; t = t->next) {
        SL_ASSERT(*t->entry && strstr(text, t->entry));
        SL_ASSERT(t->problem || (t->partitions && t->replicas &&
                                 declared_topics_find(list, t->name, strlen(t->name)) == t));
    }
    arena_free(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *env[VARIABLES + 1] = {0}, *noise[VARIABLES + 2] = {"KAFKA_HEAP_OPTS=x"};
    char *text = calloc(size + 1, 1), first[256] = "", second[256] = "";
    SL_ASSERT(text);
    if (size)
        memcpy(text, data, size);
    size_t n = 0;
    for (char *p = text; p < text + size && n < VARIABLES; p += strlen(p) + 1)
        env[n++] = p;
    memcpy(noise + 1, env, n * sizeof(env[0]));
    outcome(env, first, sizeof(first));
    outcome(noise, second, sizeof(second)); /* what is for Java changes nothing */
    SL_ASSERT(strcmp(first, second) == 0);
    declare(text, env[1]);
    free(text);
    return 0;
}
