// Names that Kafka gives its files are parsed, and nothing that only resembles them.
#include "engine/base/file_names.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_offsets(void **state)
{
    assert_int_equal(file_name_offset("00000000000000000000.log"), 0);
    assert_int_equal(file_name_offset("09223372036854775807.index"), INT64_MAX);
    static const char *const others[] = {"", "42.log", "000000000000000000042.log",
                                         "-0000000000000000042.log", " 0000000000000000042.log"};
    for (size_t i = 0; i < SL_ARRAY_LEN(others); i++)
        assert_int_equal(file_name_offset(others[i]), -1);
    assert_int_equal(file_segment_base("00000000000000000042.log"), 42);
    assert_int_equal(file_segment_base("00000000000000000042.log.part"), -1);
    assert_int_equal(file_segment_base("00000000000000000042.old.log"), -1);
    assert_int_equal(file_segment_base("42.log"), -1);
}

static void test_snapshots(void **state)
{
    char path[64];
    int64_t offset = 0;
    int32_t epoch = 0;
    file_snapshot_path(path, sizeof(path), "d", 5120793, 2);
    assert_string_equal(path, "d/00000000000005120793-0000000002.checkpoint");
    assert_true(file_parse_snapshot(path + 2, &offset, &epoch));
    assert_int_equal(offset, 5120793);
    assert_int_equal(epoch, 2);
    static const char *const others[] = {
        "bootstrap.checkpoint", "00000000000005120793", "00000000000005120793.checkpoint",
        "00000000000005120793-2.checkpoint", "00000000000005120793-0000000002.checkpoint.part"};
    for (size_t i = 0; i < SL_ARRAY_LEN(others); i++)
        assert_false(file_parse_snapshot(others[i], &offset, &epoch));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_offsets), cmocka_unit_test(test_snapshots)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
