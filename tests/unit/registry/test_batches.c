// How fetched bytes become the registry's store: old message formats, markers, damage, and the memory limit.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <zlib.h>

#include "engine/base/must.h"
#include "engine/batch/legacy.h"
#include "tools/registry/store/registry_private.h"

static struct registry g;
static struct sbuf fetched;

static int begin(void **state)
{
    char err[64];
    g = (struct registry){.cfg = {.topic = "_schemas", .memory = 1 << 20}, .doubt.offset = -1};
    g.reader =
        must_have(client_create(NULL, &(struct client_config){.brokers = "localhost"}, err, sizeof(err)));
    return 0;
}

static int end(void **state)
{
    client_destroy(g.reader);
    registry_store_free(&g.store);
    sbuf_free(&fetched);
    return 0;
}

static void add_batch(struct registry_batch *b, int64_t offset, bool control)
{
    struct batch_options options = BATCH_OPTIONS_DEFAULT;
    const uint8_t *p;
    size_t n;
    options.base_offset = offset;
    options.control = control;
    assert_int_equal(batch_builder_finish(&b->builder, &options, NULL, &p, &n), 0);
    sbuf_append(&fetched, p, n);
    batch_builder_destroy(&b->builder);
}

// The version, the id and the offset are one number.
static void add_version(int32_t number)
{
    struct registry_batch b = {0};
    registry_record_version(&b, "s", number, number, &(struct registry_content){"AVRO", "\"int\"", 5},
                            &(struct sl_uuid){0}, false);
    add_batch(&b, number, false);
}

static int apply(size_t missing)
{
    return registry_batches_apply(&g, (const uint8_t *)fetched.data, fetched.len - missing);
}

static void markers_gaps_and_repeats_are_skipped(void **state)
{
    struct registry_batch marker = {0};
    add_version(1);
    assert_int_equal(batch_builder_end_txn(&marker.builder, 0, false, 0), 0);
    add_batch(&marker, 2, true);
    add_version(7);
    assert_int_equal(apply(1), 0);
    assert_true(g.offset == 3 && g.store.versions == 1);
    assert_int_equal(apply(0), 0);
    assert_true(g.offset == 8 && g.store.versions == 2 && !g.store.unreadable);
}

static void messages_of_format_0_are_read(void **state)
{
    static const char key[] = "{\"subject\":\"old\",\"version\":1,\"magic\":0,\"keytype\":\"SCHEMA\"}",
                      value[] = "{\"id\":21,\"schema\":\"1\"}";
    uint8_t m[256] = {0}, *p = m + LEGACY_ATTRIBUTES + 1;
    be32_store(p, (uint32_t)strlen(key));
    p = mempcpy(p + 4, key, strlen(key));
    be32_store(p, (uint32_t)strlen(value));
    p = mempcpy(p + 4, value, strlen(value));
    be64_store(m, 4);
    be32_store(m + BATCH_LENGTH, (uint32_t)(p - m - BATCH_LOG_OVERHEAD));
    be32_store(m + BATCH_LOG_OVERHEAD, (uint32_t)crc32(0, m + BATCH_MAGIC, (uInt)(p - m - BATCH_MAGIC)));
    sbuf_append(&fetched, m, (size_t)(p - m));
    assert_int_equal(apply(0), 0);
    assert_int_equal(g.offset, 5);
    assert_string_equal(
        registry_id_schema(registry_find_id(registry_find_context(&g.store, ""), 21))->content.text, "1");
}

// Nobody knows which ids it has, so nothing after it may count.
static void a_damaged_batch_stops_the_reader(void **state)
{
    add_version(1);
    add_version(2);
    fetched.data[fetched.len - 3] ^= 1;
    add_version(3);
    assert_int_equal(apply(0), -EBADMSG);
    assert_true(g.offset == 2 && g.store.versions == 1);
}

static void the_reader_stops_at_its_memory_limit(void **state)
{
    g.cfg.memory = 10000;
    for (int32_t i = 1; i <= 1000; i++)
        add_version(i);
    assert_int_equal(apply(0), -ENOSPC);
    assert_in_range(g.store.bytes, 10001, 11000);
    assert_int_equal(g.offset, g.store.versions + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(markers_gaps_and_repeats_are_skipped, begin, end),
        cmocka_unit_test_setup_teardown(messages_of_format_0_are_read, begin, end),
        cmocka_unit_test_setup_teardown(a_damaged_batch_stops_the_reader, begin, end),
        cmocka_unit_test_setup_teardown(the_reader_stops_at_its_memory_limit, begin, end)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
