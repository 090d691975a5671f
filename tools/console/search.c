#include "tools/console/search.h"

#include <locale.h>
#include <stdio.h>
#include <strings.h>
#include <wctype.h>

#include "engine/base/bytes.h"
#include "engine/base/json.h"
#include "engine/base/must.h"
#include "engine/base/text.h"

enum { STEPS_MAX = 16, CONDITIONS_MAX = 16, TREE_BYTES = 16 << 20, NUMBER_MAX = 80, EXACT_DIGITS = 18 };
enum root { ROOT_VALUE, ROOT_KEY, ROOT_HEADER };
enum op { OP_NE, OP_LE, OP_GE, OP_EQ, OP_LT, OP_GT, OP_HAS, OP_EXISTS };
static const char *const OPS[] = {"!=", "<=", ">=", "=", "<", ">", "~"};
static const char STRAIGHT_QUOTES[] = "a word, a number or text in straight double quotes";
static const char ONE_OPERATOR[] =
    "one of = != < <= > >= ~, and double quotes around a value with such signs,";

struct condition {
    enum root root;
    struct kp_str steps[STEPS_MAX]; // names, or indexes as digits
    uint32_t steps_n;
    enum op op;
    struct sbuf literal; // folded
    bool quoted, numeric;
    long double number;
};

struct search {
    struct sbuf text, tight; // folded; the second as tighten() leaves it, or empty
    struct condition conditions[CONDITIONS_MAX];
    uint32_t conditions_n;
    locale_t unicode; // 0: only ASCII is folded
    struct arena names, trees;
    struct sbuf folded, tightened;
    char digits[sizeof("-9223372036854775808")];
};

// ---- text ---------------------------------------------------------------------------------------------------------------
static void put_code(struct sbuf *out, uint32_t c)
{
    int more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    sbuf_putc(out, (char)(more ? 0xff80u >> more | c >> 6 * more : c));
    while (more--)
        sbuf_putc(out, (char)(0x80 | (c >> 6 * more & 0x3f)));
}

static void fold(const struct search *s, struct sbuf *out, const void *text, size_t n)
{
    const uint8_t *p = text;
    sbuf_reset(out);
    for (size_t at = 0; at < n && !sbuf_reserve(out, n - at);) {
        uint32_t c;
        char *to = out->data + out->len;
        for (; at < n && (p[at] < 0x80 || !s->unicode); at++)
            *to++ = (char)(p[at] >= 'A' && p[at] <= 'Z' ? p[at] + 'a' - 'A' : p[at]);
        out->len = (size_t)(to - out->data);
        *to = 0;
        uint32_t taken = at < n ? sl_utf8_checked(p + at, n - at, &c) : 0;
        if (taken) // through upper case, so that both forms of a letter such as sigma meet
            put_code(out, towlower_l(towupper_l(c, s->unicode), s->unicode));
        else if (at < n)
            sbuf_putc(out, (char)p[at++]);
        at += taken;
    }
}

static bool is_blank(int c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

// \uXXXX at p, or 0.
static uint32_t escape_at(const char *p, size_t n)
{
    char hex[5] = "";
    if (n >= 6 && p[0] == '\\' && p[1] == 'u')
        memcpy(hex, p + 2, 4);
    return *hex && strspn(hex, "0123456789abcdefABCDEF") == 4 ? (uint32_t)strtoul(hex, NULL, 16) : 0;
}

// JSON as any writer may have laid it out: without blanks around its punctuation, and with characters for their escapes.
static void tighten(struct sbuf *out, const char *p, size_t n)
{
    static const char marks[] = ":,{}[]";
    sbuf_reset(out);
    for (size_t at = 0, end; at < n; at = end) {
        uint32_t c = escape_at(p + at, n - at), low = c >> 10 == 0x36 ? escape_at(p + at + 6, n - at - 6) : 0;
        if (c) {
            end = at + (low >> 10 == 0x37 ? 12 : 6);
            put_code(out, low >> 10 == 0x37 ? 0x10000 + ((c & 0x3ff) << 10 | (low & 0x3ff)) : c);
            continue;
        }
        bool blank = is_blank(p[at]);
        for (end = at + 1; end < n && is_blank(p[end]) == blank && p[end] != '\\';)
            end++;
        if (!blank || !((at && memchr(marks, p[at - 1], sizeof(marks) - 1)) ||
                        (end < n && memchr(marks, p[end], sizeof(marks) - 1))))
            sbuf_append(out, p + at, end - at);
    }
}

static bool contains(const struct sbuf *text, const struct sbuf *part)
{
    return !part->len || (text->len && memmem(text->data, text->len, part->data, part->len));
}

static bool holds_text(struct search *s, struct record_bytes b)
{
    if (b.len <= 0)
        return false;
    fold(s, &s->folded, b.p, (size_t)b.len);
    if (contains(&s->folded, &s->text) || !s->tight.len)
        return contains(&s->folded, &s->text);
    tighten(&s->tightened, (const char *)b.p, (size_t)b.len);
    fold(s, &s->folded, s->tightened.data, s->tightened.len);
    return contains(&s->folded, &s->tight);
}

// The number that the page shows for a binary key of four or eight bytes (record.js), in s->digits. Empty for any other key.
static struct record_bytes key_as_number(struct search *s, struct record_bytes key)
{
    if (key.len != 4 && key.len != 8)
        return record_bytes_make("", 0);
    bool binary = !text_is_utf8(key.p, (size_t)key.len);
    for (int32_t i = 0; i < key.len; i++)
        binary |= key.p[i] < '\t';
    long long number = key.len == 4 ? (int32_t)be32_load(key.p) : (int64_t)be64_load(key.p);
    return record_bytes_make(s->digits,
                             binary ? (size_t)snprintf(s->digits, sizeof(s->digits), "%lld", number) : 0);
}

static bool finds_text(struct search *s, const struct record *r)
{
    struct record_header h;
    if (!s->text.len || holds_text(s, r->key) || holds_text(s, key_as_number(s, r->key)) ||
        holds_text(s, r->value))
        return true;
    for (const uint8_t *at = r->headers; record_header_next(r, &at, &h);)
        if (holds_text(s, h.key) || holds_text(s, h.value))
            return true;
    return false;
}

// ---- reading a filter ---------------------------------------------------------------------------------------------------
static bool number_of(const char *text, size_t n, long double *out)
{
    char *end;
    if (!n || n > NUMBER_MAX || strspn(text, "0123456789+-.e") != n)
        return false;
    *out = strtold(text, &end);
    return end == text + n;
}

static bool orders(enum op op)
{
    return op == OP_LT || op == OP_LE || op == OP_GT || op == OP_GE;
}

// A number with separators, a currency or a unit, such as 1,000, $100 or 10k. A date, a time or an id such as order-7 is none.
static bool is_amount(const char *text)
{
    text += *text == '-';
    while (*text == '$' || (uint8_t)*text >= 0x80)
        text++;
    text += *text == '-';
    return *text >= '0' && *text <= '9' && !strpbrk(text, "-:/");
}

// Digits that are more than their value: a postcode such as 01234, a phone number, an id in hex such as 12e4.
static bool is_code(const char *text)
{
    return (text[0] == '0' && text[1] >= '0' && text[1] <= '9') || strpbrk(text, "+e");
}

static void skip_blanks(const char **p)
{
    while (is_blank(**p))
        (*p)++;
}

// Only straight double quotes delimit text. Others, as a word processor makes them, would become a part of the word.
static bool begins_with_other_quote(const char *p)
{
    static const char *const quotes[] = {"'",      "`",      "\u2018", "\u2019", "\u201a",
                                         "\u201c", "\u201d", "\u201e", "\u00ab", "\u00bb"};
    for (size_t i = 0; i < SL_ARRAY_LEN(quotes); i++)
        if (!strncmp(p, quotes[i], strlen(quotes[i])))
            return true;
    return false;
}

// Whether a word has one of the signs for !=, <= and >=.
static bool has_comparison_sign(struct kp_str word)
{
    static const char *const signs[] = {"\u2260", "\u2264", "\u2265"};
    for (size_t i = 0; i < SL_ARRAY_LEN(signs); i++)
        if (memmem(word.p, (size_t)word.n, signs[i], strlen(signs[i])))
            return true;
    return false;
}

// A JSON string, or a word up to one of `ends`.
static bool read_text(struct search *s, const char **p, const char *ends, struct kp_str *out)
{
    char why[100];
    const char *from = *p;
    if (*from != '"') {
        *p += strcspn(from, ends);
        *out = (struct kp_str){from, (int32_t)(*p - from)};
        return out->n;
    }
    const char *end = from + 1;
    while (*end && *end != '"')
        end += *end == '\\' && end[1] ? 2 : 1;
    const struct json *j =
        *end ? json_parse(from, (size_t)(end + 1 - from), &s->names, why, sizeof(why)) : NULL;
    if (j) {
        *out = (struct kp_str){j->text, (int32_t)j->text_n};
        *p = end + 1;
    }
    return j;
}

// These return what was expected at *p, or NULL.
static const char *read_path(struct search *s, const char **p, struct condition *c)
{
    static const char *const roots[] = {"value", "key", "header"};
    for (bool first = true; first || **p == '.' || **p == '['; first = false) {
        bool bracket = **p == '[', is_root = false;
        *p += bracket || !first;
        bool quoted = **p == '"';
        if (c->steps_n == STEPS_MAX)
            return "a path of at most 16 names";
        if (begins_with_other_quote(*p))
            return STRAIGHT_QUOTES;
        if (!read_text(s, p, " \t\r\n.[]=!<>~\"", &c->steps[c->steps_n]))
            return "a field's name";
        if (!quoted && has_comparison_sign(c->steps[c->steps_n])) {
            *p = c->steps[c->steps_n].p;
            return ONE_OPERATOR;
        }
        if (bracket && **p != ']')
            return "]";
        *p += bracket;
        for (enum root r = ROOT_VALUE; r <= ROOT_HEADER && first && !quoted && !bracket; r++) {
            if (kp_str_eq(c->steps[0], kp_str_of(roots[r]))) {
                c->root = r;
                is_root = true;
            }
        }
        c->steps_n += !is_root;
    }
    return c->root == ROOT_HEADER && c->steps_n != 1 ? "header.NAME or header[\"NAME\"]" : NULL;
}

static const char *read_condition(struct search *s, const char **p, struct condition *c)
{
    struct kp_str literal;
    const char *expected = read_path(s, p, c);
    if (expected)
        return expected;
    skip_blanks(p);
    while (c->op < OP_EXISTS && strncmp(*p, OPS[c->op], strlen(OPS[c->op])) != 0)
        c->op++;
    if (c->op == OP_EXISTS)
        return NULL;
    const char *op = *p;
    *p += strlen(OPS[c->op]);
    *p += c->op == OP_EQ && **p == '=';
    bool seeks_text = c->op == OP_HAS && is_blank(**p); // such as `value ~ <order>`
    skip_blanks(p);
    if (**p && strchr("=!<>~", **p) && !seeks_text) { // `=>100` would be equality with the text `>100`
        *p = op;
        return ONE_OPERATOR;
    }
    c->quoted = **p == '"';
    if (begins_with_other_quote(*p) || !read_text(s, p, " \t\r\n", &literal))
        return STRAIGHT_QUOTES;
    fold(s, &c->literal, literal.p, (size_t)literal.n);
    c->numeric = !c->quoted && number_of(sbuf_cstr(&c->literal), c->literal.len, &c->number);
    if (orders(c->op) && !c->quoted && !c->numeric && is_amount(sbuf_cstr(&c->literal))) {
        *p = literal.p;
        return "a plain number such as 1000.5, or text in double quotes,";
    }
    skip_blanks(p);
    return NULL;
}

static const char *read_filter(struct search *s, const char **p)
{
    for (skip_blanks(p); **p || s->conditions_n; skip_blanks(p)) {
        if (s->conditions_n == CONDITIONS_MAX)
            return "at most 16 conditions";
        const char *expected = read_condition(s, p, &s->conditions[s->conditions_n++]);
        if (expected || !**p)
            return expected;
        if (strncasecmp(*p, "and", 3) != 0 || !is_blank((*p)[3]))
            return "= != < <= > >= ~ or `and`";
        *p += 3;
    }
    return NULL;
}

// Loaded from a file by the first search that needs it, and kept.
static locale_t unicode_locale(void)
{
    static locale_t kept;
    if (!kept)
        kept = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
    return kept;
}

static bool is_ascii(struct kp_str text)
{
    for (int32_t i = 0; i < text.n; i++)
        if ((uint8_t)text.p[i] >= 0x80)
            return false;
    return true;
}

struct search *search_new(struct kp_str text, struct kp_str filter, char *err, size_t cap)
{
    text = text.n > 0 ? text : KP_STR_LIT("");
    while (text.n && is_blank(*text.p))
        text = (struct kp_str){text.p + 1, text.n - 1};
    while (text.n && is_blank(text.p[text.n - 1]))
        text.n--;
    filter = filter.n > 0 ? filter : KP_STR_LIT("");
    if (text.n > SEARCH_BYTES_MAX || filter.n > SEARCH_BYTES_MAX || memchr(filter.p, 0, (size_t)filter.n)) {
        (void)snprintf(err, cap, "Search and filter are limited to %d bytes each, and a filter has no NUL.",
                       SEARCH_BYTES_MAX);
        return NULL;
    }
    struct search *s = must_calloc(1, sizeof(*s));
    arena_init(&s->names, 0);
    arena_init(&s->trees, TREE_BYTES);
    if (!is_ascii(text) || !is_ascii(filter))
        s->unicode = unicode_locale();
    fold(s, &s->text, text.p, (size_t)text.n);
    if (!is_ascii(text) || strpbrk(sbuf_cstr(&s->text), ":,{}[]")) {
        tighten(&s->tightened, text.p, (size_t)text.n);
        fold(s, &s->tight, s->tightened.data, s->tightened.len);
    }
    const char *at = must_have(arena_strndup(&s->names, filter.p, (size_t)filter.n)),
               *expected = read_filter(s, &at);
    if (!expected)
        return s;
    (void)snprintf(err, cap, "Filter: expected %s %s%.40s. Example: status = PAID and total > 10", expected,
                   *at ? "at " : "at its end", at);
    search_free(s);
    return NULL;
}

void search_free(struct search *s)
{
    for (uint32_t i = 0; i < s->conditions_n; i++)
        sbuf_free(&s->conditions[i].literal);
    sbuf_free(&s->text);
    sbuf_free(&s->tight);
    sbuf_free(&s->folded);
    sbuf_free(&s->tightened);
    arena_free(&s->names);
    arena_free(&s->trees);
    free(s);
}

bool search_takes_all(const struct search *s)
{
    return !s->text.len && !s->conditions_n;
}

// ---- applying it --------------------------------------------------------------------------------------------------------
// OP_NE is judged as OP_EQ. `is_number`: the field is a number, and no text that may look like one.
static bool compares_as(struct search *s, const struct condition *c, const void *text, size_t n,
                        bool is_number)
{
    long double number;
    int order;
    if (c->op == OP_EXISTS)
        return true;
    fold(s, &s->folded, text, n);
    if (c->op == OP_HAS)
        return contains(&s->folded, &c->literal);
    const char *have = sbuf_cstr(&s->folded), *want = sbuf_cstr(&c->literal);
    bool long_ids = n > EXACT_DIGITS && n == c->literal.len && !have[strspn(have, "0123456789")] &&
                    !want[strspn(want, "0123456789")];
    bool codes = !is_number && !orders(c->op) && (is_code(have) || is_code(want));
    if (is_number && !c->numeric && !c->quoted)
        return false;
    if (c->numeric && !long_ids && !codes) {
        if (!number_of(have, s->folded.len, &number))
            return false;
        order = (number > c->number) - (number < c->number);
    } else {
        order = memcmp(have, want, SL_MIN(s->folded.len, c->literal.len));
        order = order ? order : (s->folded.len > c->literal.len) - (s->folded.len < c->literal.len);
    }
    return order < 0 ? c->op == OP_LT || c->op == OP_LE
           : order   ? c->op == OP_GT || c->op == OP_GE
                     : c->op != OP_LT && c->op != OP_GT;
}

static bool compares(struct search *s, const struct condition *c, const void *text, size_t n)
{
    return compares_as(s, c, text, n, false);
}

static bool is_name(struct kp_str step, const void *name, size_t n)
{
    return (size_t)step.n == n && (!n || !strncasecmp(step.p, name, n));
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the JSON, which json_parse limits
static bool holds_at(struct search *s, const struct condition *c, uint32_t step, const struct json *j)
{
    static const char *const words[] = {[JSON_NULL] = "null", [JSON_FALSE] = "false", [JSON_TRUE] = "true"};
    bool last = step == c->steps_n, nests = j->type == JSON_ARRAY || j->type == JSON_OBJECT;
    if (last && (c->op == OP_EXISTS || (j->type == JSON_NULL && c->op != OP_EQ && c->op != OP_NE)))
        return j->type != JSON_NULL;
    if (last && j->type <= JSON_TRUE)
        return compares(s, c, words[j->type], strlen(words[j->type]));
    if (!nests)
        return last && compares_as(s, c, j->text, j->text_n, j->type == JSON_NUMBER);
    if (last && j->type == JSON_OBJECT)
        return c->op == OP_HAS && compares(s, c, j->source, j->source_n);
    // A step ends before a character that is no digit, or before the NUL of its string.
    bool indexed = !last && j->type == JSON_ARRAY && c->steps[step].n &&
                   strspn(c->steps[step].p, "0123456789") == (size_t)c->steps[step].n;
    if (indexed) {
        unsigned long long i = strtoull(c->steps[step].p, NULL, 10);
        return i < j->items_n && holds_at(s, c, step + 1, &j->items[i]);
    }
    for (uint32_t i = 0; i < j->items_n; i++) {
        const struct json *item = &j->items[i];
        if (j->type == JSON_ARRAY
                ? holds_at(s, c, step, item)
                : is_name(c->steps[step], item->name, item->name_n) && holds_at(s, c, step + 1, item))
            return true;
    }
    return false;
}

static bool holds_in_headers(struct search *s, const struct condition *c, const struct record *r)
{
    struct record_header h;
    for (const uint8_t *at = r->headers; record_header_next(r, &at, &h);)
        if (h.key.len >= 0 && h.value.len >= 0 && is_name(c->steps[0], h.key.p, (size_t)h.key.len) &&
            compares(s, c, h.value.p, (size_t)h.value.len))
            return true;
    return false;
}

static bool holds_for_number(struct search *s, const struct condition *c, struct record_bytes key)
{
    const struct record_bytes number = key_as_number(s, key);
    return number.len && compares_as(s, c, number.p, (size_t)number.len, true);
}

// Whether a condition on the key or value `b` holds, with OP_NE as OP_EQ. *tree is its JSON, which the first condition parses.
static enum search_verdict judge_part(struct search *s, const struct condition *c, struct record_bytes b,
                                      bool undecoded, bool may_be_number, const struct json **tree)
{
    static const struct json null = {.type = JSON_NULL};
    char why[200] = "";
    bool whole = !c->steps_n;
    if (whole && may_be_number && holds_for_number(s, c, b))
        return SEARCH_YES;
    if (whole && may_be_number && c->numeric && key_as_number(s, b).len) // a large one looks like a schema id
        undecoded = false;
    if (whole && !c->quoted && !strcmp(sbuf_cstr(&c->literal), "null")) // a tombstone needs no schema
        undecoded = false;
    if (!*tree && b.len)
        *tree = b.len < 0 ? &null : json_parse((const char *)b.p, (size_t)b.len, &s->trees, why, sizeof(why));
    if ((!*tree && !whole && strstr(why, "memory")) || (undecoded && orders(c->op)))
        return SEARCH_UNKNOWN;
    if (*tree ? holds_at(s, c, 0, *tree) : whole && compares(s, c, b.p, (size_t)b.len))
        return SEARCH_YES;
    return undecoded ? SEARCH_UNKNOWN : SEARCH_NO;
}

// One condition that is known to fail decides, whatever else is unknown.
enum search_verdict search_judge(struct search *s, const struct record *r, struct search_undecoded undecoded)
{
    const struct json *trees[2] = {NULL, NULL}; // by root
    bool unknown = !finds_text(s, r);
    // Beside a value that has a schema, a key that begins like a schema id probably has one too.
    bool may_be_number = !(undecoded.key && undecoded.value && r->value.len != r->key.len);
    if (unknown && !undecoded.value && !(undecoded.key && !key_as_number(s, r->key).len))
        return SEARCH_NO;
    arena_reset(&s->trees);
    for (const struct condition *c = s->conditions; c < s->conditions + s->conditions_n; c++) {
        enum search_verdict holds;
        if (c->root == ROOT_HEADER)
            holds = holds_in_headers(s, c, r) ? SEARCH_YES : SEARCH_NO;
        else if (c->root == ROOT_KEY)
            holds = judge_part(s, c, r->key, undecoded.key, may_be_number, &trees[ROOT_KEY]);
        else
            holds = judge_part(s, c, r->value, undecoded.value, false, &trees[ROOT_VALUE]);
        if (holds == (c->op == OP_NE ? SEARCH_YES : SEARCH_NO))
            return SEARCH_NO;
        unknown |= holds == SEARCH_UNKNOWN;
    }
    return unknown ? SEARCH_UNKNOWN : SEARCH_YES;
}
