// The pure parts of the command line: text made safe, JSON, times and places, options, formats of records, keys' partitions.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "tools/cli/args.h"
#include "tools/cli/format.h"
#include "engine/base/json.h"
#include "tools/cli/lines.h"
#include "proto/message_json.h"
#include "engine/base/text.h"
#include "tools/cli/when.h"
#include "engine/client/writer.h"

// ---- text ---------------------------------------------------------------------------------------------------------
static void test_show(void **state)
{
    static const char turn[] = {(char)0xe2, (char)0x80, (char)0xae, 't', 'x', 't', '.', 'e', 'x', 'e', 0};
    static const struct {
        const char *in, *out;
        uint32_t width;
    } cases[] = {{"orders", "orders", 6},
                 {"a\tb\nc\r", "a\\tb\\nc\\r", 9},
                 {"\x1b]0;title\x07", "\\x1b]0;title\\x07", 16},
                 {"\xc2\x9b"
                  "31m",
                  "\\u009b31m", 9},            // one character that begins a control sequence
                 {turn, "\\u202etxt.exe", 13}, // written from right to left
                 {"caf\xc3\xa9", "caf\xc3\xa9", 4},
                 {"\xe6\x97\xa5\xe6\x9c\xac", "\xe6\x97\xa5\xe6\x9c\xac", 4},
                 {"\xff\xc0\xaf", "\\xff\\xc0\\xaf", 12}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct sbuf b;
        uint32_t width;
        sbuf_init(&b);
        text_show(&b, cases[i].in, strlen(cases[i].in), &width);
        assert_string_equal(sbuf_cstr(&b), cases[i].out);
        assert_int_equal(width, cases[i].width);
        sbuf_free(&b);
    }
}

// Whatever the bytes: what is shown is UTF-8 without control characters, and JSON reads back what text was.
static void test_random_bytes(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 7);
    for (int round = 0; round < 3000; round++) {
        uint8_t in[64];
        char err[256];
        uint32_t code;
        size_t n = sl_rand_below(&r, sizeof(in));
        sl_rand_bytes(&r, in, n);
        for (size_t i = 0; i < n && round % 2; i++)
            in[i] &= 0x7f;
        struct sbuf shown, json;
        struct arena a;
        sbuf_init(&shown);
        sbuf_init(&json);
        arena_init(&a, 0);
        text_show(&shown, in, n, NULL);
        assert_true(text_is_utf8(sbuf_cstr(&shown), shown.len));
        for (size_t at = 0; at < shown.len;) {
            at += sl_utf8_checked((const uint8_t *)shown.data + at, shown.len - at, &code);
            assert_true(code >= 0x20 && code != 0x7f && (code < 0x80 || code >= 0xa0));
        }
        text_json(&json, in, n);
        const struct json *j = json_parse(json.data, json.len, &a, err, sizeof(err));
        assert_non_null(j);
        if (text_is_utf8(in, n)) {
            assert_int_equal(j->text_n, n);
            assert_memory_equal(j->text, in, n);
        }
        sbuf_free(&shown);
        sbuf_free(&json);
        arena_free(&a);
    }
}

static void test_distance(void **state)
{
    assert_int_equal(text_distance("orders", "orders", 3), 0);
    assert_int_equal(text_distance("ordrs", "orders", 3), 1);
    assert_int_equal(text_distance("topic", "group", 2), 3);
    assert_int_equal(text_distance("", "abc", 9), 3);
}

// ---- JSON -----------------------------------------------------------------------------------------------------------
static void test_json(void **state)
{
    static const char *const bad[] = {
        "",    "{",   "[1,]",     "{\"a\":1,}", "{a:1}", "01", "1.", "+1", "\"\\x\"", "\"\\ud800\"", "\"\n\"",
        "nul", "1 2", "\"\xff\"", "{\"a\" 1}",  "[1 2]", "-",  "1e", "\"", "tru",     "\"\\u12\"",   "]"};
    char err[256], deep[300];
    struct arena a;
    arena_init(&a, 0);
    for (size_t i = 0; i < SL_ARRAY_LEN(bad); i++) {
        assert_null(json_parse(bad[i], strlen(bad[i]), &a, err, sizeof(err)));
        assert_non_null(strstr(err, " at character "));
    }
    memset(deep, '[', sizeof(deep));
    assert_null(json_parse(deep, sizeof(deep), &a, err, sizeof(err)));
    const char *text = " {\"a\" : [1, -2.5e3, true, null], \"b\":\"\\u00e9\\ud83d\\ude00\\n\", "
                       "\"big\":\"9007199254740993\"} ";
    const struct json *j = json_parse(text, strlen(text), &a, err, sizeof(err));
    int64_t v;
    assert_non_null(j);
    assert_int_equal(json_member(j, "a")->items_n, 4);
    assert_string_equal(json_member(j, "b")->text, "\xc3\xa9\xf0\x9f\x98\x80\n");
    assert_true(json_int(json_member(j, "big"), 0, INT64_MAX, &v));
    assert_int_equal(v, 9007199254740993);
    assert_false(json_int(&json_member(j, "a")->items[1], INT64_MIN, INT64_MAX, &v));
    assert_null(json_member(j, "c"));
    arena_free(&a);
}

// Every message of the protocol, at its defaults: printed, read, printed again.
static void test_messages(void **state)
{
    uint32_t n;
    const struct kp_message *all = kp_message_all(&n);
    for (uint32_t i = 0; i < n; i++) {
        for (int16_t v = all[i].min; v <= all[i].max; v++) {
            struct arena a;
            struct sbuf first, second;
            char err[1024];
            const struct kp_struct_info *info = kp_message_reflect(&all[i]);
            arena_init(&a, 0);
            sbuf_init(&first);
            sbuf_init(&second);
            void *m = arena_zalloc(&a, all[i].struct_size), *k = arena_zalloc(&a, all[i].struct_size);
            all[i].init(m);
            all[i].init(k);
            message_print(&first, info, m, v);
            const struct json *j = json_parse(first.data, first.len, &a, err, sizeof(err));
            assert_non_null(j);
            if (!message_read(j, info, k, v, &a, err, sizeof(err)))
                fail_msg("%s v%d: %s: %s", all[i].name, v, err, first.data);
            message_print(&second, info, k, v);
            assert_string_equal(first.data, second.data);
            sbuf_free(&first);
            sbuf_free(&second);
            arena_free(&a);
        }
    }
}

// ---- times ------------------------------------------------------------------------------------------------------------
static void test_when(void **state)
{
    static const int64_t now = 1769860800000; // 2026-01-31T12:00:00Z
    static const struct {
        const char *text;
        bool shift;
        int kind; // -1: refused
        int64_t n;
    } cases[] = {{"start", 0, WHEN_START, 0},
                 {"Earliest", 0, WHEN_START, 0},
                 {"end", 0, WHEN_END, 0},
                 {"1234", 0, WHEN_OFFSET, 1234},
                 {"-10", 0, WHEN_BACK, 10},
                 {"-10", 1, WHEN_SHIFT, -10},
                 {"+5", 1, WHEN_SHIFT, 5},
                 {"+5", 0, -1, 0},
                 {"2h", 0, WHEN_TIME, now - 7200000},
                 {"1.5d", 0, WHEN_TIME, now - 129600000},
                 {"@1769860800", 0, WHEN_TIME, now},
                 {"@1769860800000", 0, WHEN_TIME, now},
                 {"2026-01-31", 0, WHEN_TIME, now - 43200000},
                 {"2026-01-31T12:00Z", 0, WHEN_TIME, now},
                 {"2026-01-31 13:00:00.250+01:00", 0, WHEN_TIME, now + 250},
                 {"2026-02-30", 0, -1, 0},
                 {"2026-13-01", 0, -1, 0},
                 {"2026-01-31T25:00", 0, -1, 0},
                 {"yesterday", 0, -1, 0},
                 {"0x10", 0, -1, 0},
                 {"99999999999999999999", 0, -1, 0},
                 {"", 0, -1, 0},
                 {"-", 0, -1, 0}};
    setenv("TZ", "UTC", 1);
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct when w;
        bool ok = when_place(cases[i].text, now, cases[i].shift, &w);
        if (ok != (cases[i].kind >= 0) || (ok && ((int)w.kind != cases[i].kind || w.n != cases[i].n)))
            fail_msg("%s: %d, kind %d, %lld", cases[i].text, ok, w.kind, (long long)w.n);
    }
}

// ---- options ----------------------------------------------------------------------------------------------------------
static void test_args(void **state)
{
    static const struct cli_option own[] = {
        {"partitions", 'p', "N", "", 0}, {"config", 'c', "K=V", "", 0}, {"yes", 'y', NULL, "", 0}, {0}};
    static struct args a;
    char *good[] = {"-yp3", "x", "--conf=a=b", "-c", "c=d", "--", "-z"};
    uint32_t at = 0;
    a = (struct args){.own = own, .common = cli_common};
    assert_true(args_read(&a, 7, good));
    assert_string_equal(args_value(&a, "partitions"), "3");
    assert_string_equal(args_next(&a, "config", &at), "a=b");
    assert_string_equal(args_next(&a, "config", &at), "c=d");
    assert_null(args_next(&a, "config", &at));
    assert_non_null(args_value(&a, "yes"));
    assert_int_equal(a.rest_n, 2);
    assert_string_equal(a.rest[1], "-z");
    static char *const bad[] = {"--nothing", "-Q", "--yes=1", "--partitions", "-c", "--p"};
    for (size_t i = 0; i < SL_ARRAY_LEN(bad); i++) {
        char *one[] = {bad[i]};
        a = (struct args){.own = own, .common = cli_common};
        assert_false(args_read(&a, 1, one));
        assert_true(a.err[0] == '-');
    }
}

// The table itself: names and letters mean one thing in a command, everything has words.
static void test_table(void **state)
{
    for (const struct cli_command *k = cli_commands; k->name; k++) {
        bool letters[128] = {0};
        if (k->destroys == DESTROYS_UNSAID)
            fail_msg("%s does not say what it can destroy", k->name);
        assert_true(k->run && strlen(k->doc) > 5 && k->doc[strlen(k->doc) - 1] != '.');
        const struct cli_option *lists[] = {k->options, cli_common};
        for (size_t i = 0; i < 2; i++) {
            for (const struct cli_option *o = lists[i]; o && o->name; o++) {
                if (o->letter && letters[(int)o->letter])
                    fail_msg("%s: -%c means two things", k->name, o->letter);
                letters[(int)o->letter] = true;
                assert_true(strlen(o->doc) > 5);
            }
        }
        if (k->destroys == DESTROYS_IF_CONFIRMED && !letters['y'])
            fail_msg("%s asks, so a script needs --yes", k->name);
    }
}

// A command whose first word is in no section of help.c would not be listed at all.
static void test_help_lists_each_command_once(void **state)
{
    char text[16384] = "", line[64];
    FILE *to = fmemopen(text, sizeof(text) - 1, "w");
    cli_help(to, NULL, NULL, 0);
    assert_int_equal(fclose(to), 0);
    for (const struct cli_command *k = cli_commands; k->name; k++) {
        (void)snprintf(line, sizeof(line), "\n  %-20s ", k->name);
        const char *at = strstr(text, line);
        if (!at || strstr(at + 1, line))
            fail_msg("%s must be listed once", k->name);
    }
    assert_non_null(strstr(text, "\nHealth and diagnosis:\n  status "));
}

// ---- records ------------------------------------------------------------------------------------------------------------
static void test_format(void **state)
{
    char err[128];
    struct reader_part part = {.topic = "t", .partition = 2};
    struct reader_record r = {.part = &part, .offset = 7, .timestamp = 1769860800250};
    struct format f = {.text = "%t/%p/%o %k=%v %S %K %d%%\\x21\\n", .safe = true};
    struct sbuf b;
    sbuf_init(&b);
    r.r.key = RECORD_NULL;
    r.r.value = record_bytes_make("a\x1b\nb", 4);
    assert_true(format_check(f.text, err, sizeof(err)));
    format_record(&b, &f, &r);
    assert_string_equal(sbuf_cstr(&b), "t/2/7 =a\\x1b\nb 4 -1 2026-01-31T12:00:00.250Z%!\n");
    sbuf_reset(&b);
    f = (struct format){0};
    r.r.value = record_bytes_make("\xff\x00", 2);
    format_record(&b, &f, &r);
    assert_string_equal(
        sbuf_cstr(&b),
        "{\"topic\":\"t\",\"partition\":2,\"offset\":7,\"timestamp\":1769860800250,\"key\":null,"
        "\"value_base64\":\"/wA=\",\"headers\":[]}\n");
    assert_false(format_check("%x", err, sizeof(err)));
    assert_false(format_check("%", err, sizeof(err)));
    assert_false(format_check("\\x1", err, sizeof(err)));
    assert_false(format_check("\\", err, sizeof(err)));
    sbuf_free(&b);
}

// Values of upstream's own test of murmur2 (UtilsTest).
static void test_partitions_of_keys(void **state)
{
    static const struct {
        const char *key;
        int32_t hash;
    } cases[] = {{"21", -973932308},
                 {"foobar", -790332482},
                 {"a-little-bit-long-string", -985981536},
                 {"a-little-bit-longer-string", -1486304829},
                 {"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971},
                 {"abc", 479470107}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++)
        for (int32_t n = 1; n < 100; n++)
            assert_int_equal(writer_partition((const uint8_t *)cases[i].key, strlen(cases[i].key), n),
                             (cases[i].hash & INT32_MAX) % n);
}

static void test_lines(void **state)
{
    static const char text[] = "\xef\xbb\xbfone\r\n\ntwo\rx\nlast";
    static const char *const want[] = {"one", "", "two\rx", "last"};
    char path[] = "/tmp/sluice-lines-XXXXXX";
    int fd = mkstemp(path);
    struct lines l;
    const char *s;
    size_t n;
    assert_int_equal(write(fd, text, sizeof(text) - 1), sizeof(text) - 1);
    close(fd);
    assert_int_equal(lines_open(&l, path, false), 0);
    for (size_t i = 0; i < SL_ARRAY_LEN(want); i++) {
        assert_true(lines_next(&l, &s, &n));
        assert_int_equal(n, strlen(want[i]));
        assert_memory_equal(s, want[i], n);
    }
    assert_false(lines_next(&l, &s, &n));
    assert_null(l.error);
    lines_close(&l);
    assert_int_equal(lines_open(&l, path, true), 0);
    assert_true(lines_all(&l, &s, &n));
    assert_int_equal(n, sizeof(text) - 1);
    assert_memory_equal(s, text, n);
    lines_close(&l);
    unlink(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_show),
        cmocka_unit_test(test_random_bytes),
        cmocka_unit_test(test_distance),
        cmocka_unit_test(test_json),
        cmocka_unit_test(test_messages),
        cmocka_unit_test(test_when),
        cmocka_unit_test(test_args),
        cmocka_unit_test(test_table),
        cmocka_unit_test(test_help_lists_each_command_once),
        cmocka_unit_test(test_format),
        cmocka_unit_test(test_lines),
        cmocka_unit_test(test_partitions_of_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
