/* Properties files, and the configuration printed as one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/config/config.h"

static char err[512];

static int load_bytes(struct config *c, const char *text, size_t len)
{
    err[0] = '\0';
    return config_load_text(c, "f", text, len, err, sizeof(err));
}

static int load(struct config *c, const char *text)
{
    return load_bytes(c, text, strlen(text));
}

/* The value of broker.rack, a string without checks, after loading text. */
static void expect_rack_of(const char *text, size_t len, const char *value)
{
    struct config *c = config_new();
    if (load_bytes(c, text, len) || config_finish(c, err, sizeof(err)))
        fail_msg("%s", err);
    assert_string_equal(cfg_str(c, CFG_BROKER_RACK), value);
    config_free(c);
}

static void expect_rack(const char *text, const char *value)
{
    expect_rack_of(text, strlen(text), value);
}

/* The file must be refused, sooner or later, with this message. */
static void expect_refused(const char *text, const char *message)
{
    struct config *c = config_new();
    assert_int_not_equal(load(c, text) || config_finish(c, err, sizeof(err)), 0);
    assert_string_equal(err, message);
    config_free(c);
}

static void test_separators(void **state)
{
    expect_rack("broker.rack=a", "a");
    expect_rack("broker.rack = a b ", "a b");
    expect_rack("broker.rack:a=b", "a=b");
    expect_rack("  broker.rack  a", "a");
    expect_rack("broker.rack\t:\ta\r\n", "a");
    expect_rack("broker.rack", "");
    expect_rack("broker\\.rack=a", "a");
    expect_rack("broker.rack=a\nbroker.rack=b\n", "b");
}

static void test_comments_and_lines(void **state)
{
    expect_rack("# broker.rack=x\n\n! broker.rack=y\n \t# z\nbroker.rack=a # b", "a # b");
    expect_rack("broker.rack=a\\\n   b\\\r\n\tc\nnum.partitions=2", "abc");
    expect_rack("# not continued \\\nbroker.rack=a", "a");
    expect_rack("broker.rack=a\\\\\nnum.partitions=2", "a\\");
    expect_rack("broker.rack=a\\", "a");
    expect_rack("broker.rack=a\rnum.partitions=2", "a");
}

static void test_escapes(void **state)
{
    expect_rack("broker.rack=a\\tb\\nc\\fd\\qe\\:\\=\\#", "a\tb\nc\fdqe:=#");
    expect_rack("broker.rack=\\u0041\\u00e9\\u20AC", "A\xC3\xA9\xE2\x82\xAC");
    expect_rack("broker.rack=\\ud83d\\ude00", "\xF0\x9F\x98\x80");
    struct config *c = config_new();
    assert_int_equal(load(c, "num.partitions=1\nbroker.rack=\\u00zz\n"), -EINVAL);
    assert_string_equal(err, "f:2: malformed \\uXXXX escape");
    assert_int_equal(load(c, "broker.rack=\\u00"), -EINVAL);
    assert_int_equal(load(c, "broker.rack=\\u0000"), -EINVAL);
    assert_int_equal(load(c, "broker.rack=\\ud800"), -EINVAL);
    assert_int_equal(load(c, "broker.rack=\\ud83d\\u0041"), -EINVAL);
    config_free(c);
}

/* The same line as editors save it. */
static void test_encodings(void **state)
{
    static const char little[] = "\xFF\xFE"
                                 "b\0r\0o\0k\0e\0r\0.\0r\0a\0c\0k\0=\0\xE9\0\x3D\xD8\0\xDE\r\0\n";
    static const char big[] = "\xFE\xFF\0b\0r\0o\0k\0e\0r\0.\0r\0a\0c\0k\0=\0\xE9\xD8\x3D\xDE\0\0\r\0\n";
    static const char want[] = "\xC3\xA9\xF0\x9F\x98\x80";
    expect_rack("broker.rack=\xC3\xA9\xF0\x9F\x98\x80", want);
    expect_rack("\xEF\xBB\xBF"
                "broker.rack=\xC3\xA9\xF0\x9F\x98\x80\r\n",
                want);
    expect_rack_of(little, sizeof(little), want); /* its last 0 is the text's end */
    expect_rack_of(big, sizeof(big) - 1, want);
    expect_rack("broker.rack=\xE9t\xE9", "\xC3\xA9t\xC3\xA9");     /* ISO-8859-1 */
    expect_rack("broker.rack=\xE9t\xC3\xA9", "\xC3\xA9t\xC3\xA9"); /* and both */
    expect_rack("\xC2\xA0 broker.rack\xC2\xA0=\xC2\xA0"
                "a\xE2\x80\x8B",
                "a");
    struct config *c = config_new();
    static const char invalid[] = "f: is not valid UTF-16; save it as UTF-8",
                      binary[] = "f: is binary, or UTF-16 without a byte order mark; save it as UTF-8";
    const struct {
        const char *bytes;
        size_t len;
        const char *why;
    } refused[] = {
        {little, sizeof(little) - 1, invalid},    {"\xFF\xFE\x3D\xD8x\0", 6, invalid}, /* half of a pair */
        {"\xFF\xFE\0\xDEx\0", 6, invalid},                                             /* the other half */
        {"\xFF\xFE\0\0x\0\0\0", 8, invalid},                                           /* UTF-32 */
        {little + 2, sizeof(little) - 2, binary}, {big + 2, sizeof(big) - 3, binary},  {"a\0b", 3, binary},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(refused); i++) {
        assert_int_equal(load_bytes(c, refused[i].bytes, refused[i].len), -EINVAL);
        assert_string_equal(err, refused[i].why);
    }
    assert_int_equal(load_bytes(c, little, 2), 0);
    bool warning = false;
    assert_int_equal(load(c, "broker.rack=\xE9t\xC3\xA9\n"), 0);
    assert_non_null(strstr(config_notice(c, 0, &warning), "is not all in UTF-8"));
    assert_true(warning);
    config_free(c);
}

/* Of a key that is there twice the first value is as if it were not there. */
static void test_twice(void **state)
{
    expect_rack("num.partitions=0\nbroker.rack=a\nnum.partitions=2\n", "a");
    expect_refused("num.partitions=2\nbroker.rack=a\nnum.partitions=0\n",
                   "f:3: num.partitions=0: must be between 1 and 2147483647");
}

static void test_errors_name_the_line(void **state)
{
    expect_refused("# head\nbroker.rack=a\\\n b\n\nnum.partitions=0\n",
                   "f:5: num.partitions=0: must be between 1 and 2147483647");
    expect_refused("services:\n  kafka:\n    image: x\n", "f: has no key of a broker; is it the right file?");
    struct config *c = config_new();
    assert_int_equal(config_load_file(c, "/no/such/file", err, sizeof(err)), -ENOENT);
    assert_string_equal(err, "/no/such/file: No such file or directory");
    config_free(c);
}

/* Texts of the characters that the reader treats apart, cut anywhere: it must not read past the end. */
static void test_short_texts(void **state)
{
    static const char alphabet[] = "\\u#=\n a";
    enum { LEN = 5, LETTERS = 7, ALL = LETTERS * LETTERS * LETTERS * LETTERS * LETTERS };
    char *text = malloc(LEN); /* no terminator, so that a sanitizer sees one byte too many */
    assert_non_null(text);
    for (unsigned n = 0; n < ALL; n += 47) {
        unsigned v = n;
        for (int i = 0; i < LEN; i++, v /= LETTERS)
            text[i] = alphabet[v % LETTERS];
        struct config *c = config_new();
        int rc = config_load_text(c, "f", text, LEN, err, sizeof(err));
        assert_true(rc == 0 || rc == -EINVAL || rc == -ENOENT);
        config_free(c);
    }
    free(text);
}

/* A key that goes on over lines without a \ at their ends makes lines that no log may show. */
static void test_stray_lines_are_not_told(void **state)
{
    struct config *c = config_new();
    bool warning;
    const char *text;
    assert_int_equal(
        load(c, "broker.rack=a\nssl.keystore.key=-----BEGIN\nMIIEvQIBADANBgkqhkiG9w0BAQEFAASC\nhunter2==\n"
                "hunter2\nblue.whale=1\n"),
        0);
    assert_int_equal(config_finish(c, err, sizeof(err)), 0);
    for (size_t i = 0; (text = config_notice(c, i, &warning)); i++)
        if (strstr(text, "MII") || strstr(text, "hunter2"))
            fail_msg("%s", text);
    assert_string_equal(config_notice(c, 0, &warning), "f:3: a line that is not a setting has no effect");
    assert_string_equal(config_notice(c, 2, &warning), "f:6: blue.whale: unknown key, which has no effect");
    config_free(c);
}

/* What config_print writes reads back as the same configuration. */
static void test_print_reads_back(void **state)
{
    static const char text[] = "broker.rack=\\ a\\\\b\\nc\nlog.dirs=/a,/b\nnum.partitions=7\n"
                               "ssl.key.password=hunter2\n";
    struct config *a = config_new(), *b = config_new();
    char *printed = NULL;
    size_t len = 0;
    assert_int_equal(load(a, text), 0);
    assert_int_equal(config_finish(a, err, sizeof(err)), 0);
    FILE *f = open_memstream(&printed, &len);
    config_print(a, f);
    fclose(f);
    assert_null(strstr(printed, "hunter2"));
    assert_non_null(strstr(printed, "\nnum.partitions=7\n"));
    assert_non_null(strstr(printed, "\n#num.io.threads=8\n"));
    assert_int_equal(load(b, printed), 0);
    assert_int_equal(config_finish(b, err, sizeof(err)), 0);
    for (int i = 0; i < CFG_KEY_COUNT; i++) {
        struct cfg_view x, y;
        config_view(a, i, &x);
        config_view(b, i, &y);
        assert_true((x.value == NULL) == (y.value == NULL));
        if (x.value)
            assert_string_equal(x.value, y.value);
        if (!x.sensitive)
            assert_int_equal(x.origin, y.origin);
    }
    config_free(a);
    config_free(b);
    free(printed);
}

static void test_load_file(void **state)
{
    char path[] = "/tmp/sluice-config-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, "num.partitions=9\n", 17), 17);
    close(fd);
    struct config *c = config_new();
    assert_int_equal(config_load_file(c, path, err, sizeof(err)), 0);
    assert_int_equal(config_finish(c, err, sizeof(err)), 0);
    assert_int_equal(cfg_int(c, CFG_NUM_PARTITIONS), 9);
    assert_int_equal(cfg_value_from(c, CFG_NUM_PARTITIONS), CFG_FROM_FILE);
    config_free(c);
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_separators),  cmocka_unit_test(test_comments_and_lines),
        cmocka_unit_test(test_escapes),     cmocka_unit_test(test_errors_name_the_line),
        cmocka_unit_test(test_short_texts), cmocka_unit_test(test_print_reads_back),
        cmocka_unit_test(test_load_file),   cmocka_unit_test(test_encodings),
        cmocka_unit_test(test_twice),       cmocka_unit_test(test_stray_lines_are_not_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
