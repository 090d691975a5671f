// Any bytes as records of the registry's topic: lines that are a key, a tab and a value, or only a key for a tombstone. The store's tables
// must agree, and a store that is written out and read again must have the same versions.
#include "tools/registry/store/content.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/records.h"
#include "tools/registry/store/settings.h"
#include "tools/registry/store/store.h"
#include "tools/registry/store/values.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void apply_lines(struct registry_store *s, const uint8_t *at, const uint8_t *end)
{
    for (int64_t offset = 0; at < end; offset++) {
        const uint8_t *newline = memchr(at, '\n', (size_t)(end - at)), *stop = newline ? newline : end;
        const uint8_t *tab = memchr(at, '\t', (size_t)(stop - at));
        registry_record_apply(s, offset, 0, record_bytes_make(at, (size_t)((tab ? tab : stop) - at)),
                              tab ? record_bytes_make(tab + 1, (size_t)(stop - tab - 1)) : RECORD_NULL);
        at = newline ? newline + 1 : end;
    }
}

static void check_version(const struct registry_store *s, const struct registry_version *v)
{
    struct registry_store copy = {0};
    struct registry_batch b = {0};
    struct record r;
    const char *name = v->subject->name;
    SL_ASSERT(registry_find_version(v->subject, v->number, true) == v &&
              registry_find_id(v->subject->context, v->id));
    SL_ASSERT(registry_find_content(s, &v->schema->content) == v->schema &&
              v->id <= registry_highest_id(s, name));
    registry_record_version(&b, name, v->number, v->id, &v->schema->content, &v->schema->guid, v->deleted);
    const uint8_t *p = b.builder.buf + BATCH_HEADER_SIZE;
    SL_ASSERT(!record_parse(&p, b.builder.buf + b.builder.len, &r));
    registry_record_apply(&copy, 0, 0, r.key, r.value);
    const struct registry_version *again =
        registry_find_version(registry_find_subject(&copy, name), v->number, true);
    SL_ASSERT(again && again->id == v->id && again->deleted == v->deleted &&
              sl_uuid_eq(&again->schema->guid, &v->schema->guid));
    SL_ASSERT(again->schema->content.text_n == v->schema->content.text_n &&
              registry_same_references(&again->schema->content, &v->schema->content));
    batch_builder_destroy(&b.builder);
    registry_store_free(&copy);
}

static bool count_referrer(void *count, const struct registry_version *referrer, int32_t number)
{
    return ++*(uint32_t *)count < 100;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct registry_store s = {0};
    struct arena a;
    uint64_t versions = 0;
    arena_init(&a, 0);
    if (size)
        apply_lines(&s, data, data + size);
    for (const struct registry_subject *subject = s.subjects; subject; subject = subject->hh.next) {
        uint32_t referrers = 0;
        SL_ASSERT(!strcmp(subject->name, registry_name_normalize(subject->name, &a)));
        SL_ASSERT(registry_mode_of(&s, subject->name, &a) && registry_resolve_alias(&s, subject->name, &a));
        const struct json *config = registry_config_of(&s, subject->name, &a);
        (void)registry_print(config, &a);
        for (uint32_t i = 0; config && i < config->items_n; i++)
            (void)registry_setting_is_unsupported(subject->name, &config->items[i]);
        registry_each_referrer(&s, subject->name, count_referrer, &referrers);
        for (uint32_t i = 0; i < subject->versions_n; i++, versions++)
            check_version(&s, subject->versions[i]);
    }
    SL_ASSERT(versions == s.versions);
    registry_store_free(&s); // it asserts that all memory is accounted for
    arena_free(&a);
    return 0;
}
