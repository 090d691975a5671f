// json_write.h: the parser reads back documents that are drawn from a seed, and the spelling of stored records stays.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <math.h>
#include <stdlib.h>

#include "engine/base/json.h"
#include "engine/base/json_write.h"
#include "engine/base/rand.h"
#include "engine/base/uuid.h"

enum { SEEDS = 500, DEPTH = 4, PIECES_MAX = 6, TEXT_MAX = 4 * PIECES_MAX };
enum kind { NONE, FLAG, INTEGER, REAL, TEXT, ARRAY, OBJECT, KINDS };

// The same seed draws the same document twice: to write it, and to check what was parsed.
struct draw {
    enum kind kind;
    char name[TEXT_MAX], text[TEXT_MAX];
    int64_t number;
    uint32_t items;
    bool breaks;
};

// Punctuation in strings must neither bring a comma nor suppress one.
static void draw_text(struct sl_rand *r, char out[TEXT_MAX])
{
    static const char *const pieces[] = {"a", "\"", "\\",   "{",    "[",        ":",           ",",
                                         " ", "\n", "\x01", "\x7f", "\xc3\xa9", "\xe2\x80\xa8"};
    *out = 0;
    for (uint64_t n = sl_rand_below(r, PIECES_MAX); n; n--)
        out = stpcpy(out, pieces[sl_rand_below(r, SL_ARRAY_LEN(pieces))]);
}

static struct draw draw(struct sl_rand *r, uint32_t depth)
{
    struct draw d = {.kind = (enum kind)(depth ? sl_rand_below(r, depth < DEPTH ? KINDS : ARRAY) : OBJECT)};
    draw_text(r, d.name);
    draw_text(r, d.text);
    d.number = (int64_t)sl_rand_u64(r);
    d.items = d.kind >= ARRAY ? (uint32_t)sl_rand_below(r, 6) : 0;
    d.breaks = !sl_rand_below(r, 8);
    return d;
}

static void write_value(struct sbuf *out, struct sl_rand *r, uint32_t depth, bool named)
{
    struct draw d = draw(r, depth);
    const char *name = named ? d.name : NULL;
    if (d.breaks)
        json_break(out, "\n ");
    if (d.kind == NONE || d.kind == TEXT)
        json_put_text(out, name, d.kind == TEXT ? d.text : NULL);
    else if (d.kind == FLAG)
        json_put_bool(out, name, d.number < 0);
    else if (d.kind == INTEGER)
        json_put_int(out, name, d.number);
    else if (d.kind == REAL)
        json_put_real(out, name, (double)d.number / 7, 17);
    else
        json_open(out, name, d.kind == ARRAY ? '[' : '{');
    for (uint32_t i = 0; i < d.items; i++)
        write_value(out, r, depth + 1, d.kind == OBJECT);
    if (d.kind >= ARRAY)
        sbuf_putc(out, d.kind == ARRAY ? ']' : '}');
}

static void check_value(const struct json *j, struct sl_rand *r, uint32_t depth, bool named)
{
    static const enum json_type types[] = {JSON_NULL,   JSON_FALSE, JSON_NUMBER, JSON_NUMBER,
                                           JSON_STRING, JSON_ARRAY, JSON_OBJECT};
    struct draw d = draw(r, depth);
    assert_int_equal(j->type, d.kind == FLAG && d.number < 0 ? JSON_TRUE : types[d.kind]);
    if (named)
        assert_string_equal(j->name, d.name);
    if (d.kind == TEXT)
        assert_string_equal(j->text, d.text);
    if (d.kind == INTEGER)
        assert_int_equal(strtoll(j->text, NULL, 10), d.number);
    if (d.kind == REAL)
        assert_true(strtod(j->text, NULL) == (double)d.number / 7);
    assert_int_equal(j->items_n, d.items);
    for (uint32_t i = 0; i < d.items; i++)
        check_value(&j->items[i], r, depth + 1, d.kind == OBJECT);
}

static void test_the_parser_reads_it_back(void **state)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        char err[128];
        struct sbuf out = {0};
        struct arena a;
        struct sl_rand r;
        arena_init(&a, 0);
        sl_rand_seed(&r, seed);
        write_value(&out, &r, 0, false);
        if (seed % 2)
            json_space(&out, 0);
        const struct json *j = json_parse(out.data, out.len, &a, err, sizeof(err));
        if (!j)
            fail_msg("seed %d: %s: %s", (int)seed, err, out.data);
        sl_rand_seed(&r, seed);
        check_value(j, &r, 0, false);
        arena_free(&a);
        sbuf_free(&out);
    }
}

static void test_spelling(void **state)
{
    struct sbuf out = {0};
    json_open(&out, NULL, '{');
    json_put_bytes(&out, "a\"", "\0\t\xff/", 4);
    json_put_uuid(&out, "id", &(struct sl_uuid){0});
    json_put_uint(&out, "u", UINT64_MAX);
    json_put_name(&out, "v");
    json_put_ints(&out, NULL, (const int32_t[]){1, -2}, 2);
    json_put_raw(&out, "r", "{} ");
    json_open(&out, "f", '[');
    json_put_fixed(&out, NULL, 0.5, 3);
    json_put_fixed(&out, NULL, INFINITY, 3);
    json_put_real(&out, NULL, NAN, 6);
    sbuf_puts(&out, "]}");
    assert_string_equal(out.data,
                        "{\"a\\\"\":\"\\u0000\\t\xef\xbf\xbd/\",\"id\":\"AAAAAAAAAAAAAAAAAAAAAA\","
                        "\"u\":18446744073709551615,\"v\":[1,-2],\"r\":{} ,\"f\":[0.500,null,null]}");
    sbuf_free(&out);
}

static void test_spaces(void **state)
{
    struct sbuf out = {0};
    sbuf_puts(&out, "a,b{\"k:\\\\\":[1,\"\\\",\"], \"l\":2");
    json_break(&out, "\n ");
    json_put_int(&out, "m", 3);
    json_space(&out, 3);
    assert_string_equal(out.data, "a,b{\"k:\\\\\": [1, \"\\\",\"], \"l\": 2,\n \"m\": 3");
    sbuf_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_parser_reads_it_back),
        cmocka_unit_test(test_spelling),
        cmocka_unit_test(test_spaces),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
