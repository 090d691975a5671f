#include "bench/load/events.h"

#include <string.h>

#include "engine/base/rand.h"

// Copying all of its room is faster than copying its length.
struct text {
    char bytes[31];
    uint8_t len;
};
// clang-format off
#define TEXT(s) {s, sizeof(s) - 1}
// clang-format on

// A field is its text, and then a value: random digits, random hexadecimal digits, or one of the words.
struct field {
    struct text text;
    enum { DIGITS, HEX, WORD } kind;
    uint32_t digits; // up to 16
};

static const struct text WORDS[] = {
    TEXT("shoes"),    TEXT("books"),   TEXT("garden"),   TEXT("toys"),     TEXT("kitchen"), TEXT("office"),
    TEXT("outdoor"),  TEXT("music"),   TEXT("standard"), TEXT("express"),  TEXT("pickup"),  TEXT("premium"),
    TEXT("black"),    TEXT("white"),   TEXT("green"),    TEXT("silver"),   TEXT("small"),   TEXT("medium"),
    TEXT("large"),    TEXT("cotton"),  TEXT("leather"),  TEXT("wireless"), TEXT("compact"), TEXT("classic"),
    TEXT("reserved"), TEXT("shipped"), TEXT("pending"),  TEXT("returned"), TEXT("north"),   TEXT("south"),
    TEXT("central"),  TEXT("harbor"),
};
static const struct field ORDER[] = {
    {TEXT("{\"order_id\":\""), HEX, 16},
    {TEXT("\",\"created_at\":1799000"), DIGITS, 6},
    {TEXT(",\"customer_id\":\"c-"), DIGITS, 7},
    {TEXT("\",\"session_id\":\""), HEX, 12},
    {TEXT("\",\"currency\":\"EUR\",\"status\":\""), WORD, 0},
    {TEXT("\",\"shipping_method\":\""), WORD, 0},
};
static const struct field ITEM[] = {
    {TEXT("{\"product_id\":\"p-"), DIGITS, 6}, {TEXT("\",\"category\":\""), WORD, 0},
    {TEXT("\",\"description\":\""), WORD, 0},  {TEXT(" "), WORD, 0},
    {TEXT("\",\"quantity\":1"), DIGITS, 1},    {TEXT(",\"unit_price_cents\":1"), DIGITS, 3},
    {TEXT(",\"warehouse\":\""), WORD, 0},
};
static const struct field FILLER = {TEXT(" "), WORD, 0};
static const struct text ITEMS = TEXT("\",\"items\":["), ITEM_END = TEXT("\"},"),
                         NOTE = TEXT("],\"note\":\""), SHORT = TEXT("{\"note\":\""), END = TEXT("\"}");

static uint8_t *put(uint8_t *at, const struct text *t)
{
    memcpy(at, t, sizeof(*t));
    return at + t->len;
}

static uint8_t *put_fields(uint8_t *at, const struct field *fields, size_t n, uint64_t *seed)
{
    for (const struct field *f = fields; f < fields + n; f++) {
        uint64_t bits = sl_splitmix64(seed);
        at = put(at, &f->text);
        if (f->kind == WORD)
            at = put(at, &WORDS[bits % SL_ARRAY_LEN(WORDS)]);
        for (uint32_t i = 0; i < f->digits; i++, bits = f->kind == HEX ? bits >> 4 : bits / 10)
            *at++ = (uint8_t) "0123456789abcdef"[f->kind == HEX ? bits & 15 : bits % 10];
    }
    return at;
}

// Writes the order and as many items as fit before `end`. Returns where the note's text begins, or NULL if not even the order fits.
static uint8_t *put_order(uint8_t *out, const uint8_t *end, uint64_t *seed)
{
    uint8_t *first = put(put_fields(out, ORDER, SL_ARRAY_LEN(ORDER), seed), &ITEMS), *at = first;
    if (end - at < NOTE.len)
        return NULL;
    for (;;) {
        uint8_t *next = put(put_fields(at, ITEM, SL_ARRAY_LEN(ITEM), seed), &ITEM_END);
        if (end - next < NOTE.len)
            return put(at > first ? at - 1 : at, &NOTE); // over the last comma
        at = next;
    }
}

void events_write(uint8_t *out, uint32_t n, uint64_t seed)
{
    if (n < (uint32_t)SHORT.len + END.len) { // too short for an object, so it is a number
        for (uint32_t i = 0; i < n; i++)
            out[i] = (uint8_t)('1' + sl_splitmix64(&seed) % 9);
        return;
    }
    uint8_t *end = out + n - END.len, *at = put_order(out, end, &seed);
    at = at ? at : put(out, &SHORT);
    while (at < end)
        at = put_fields(at, &FILLER, 1, &seed);
    (void)put(end, &END);
}
