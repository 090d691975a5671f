// See regex_scan.h.
#include "engine/coord/modern/regex_scan.h"

#include "engine/base/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

enum { DEPTH_MAX = 1000, COUNT_MAX = 1000 }; // RE2's own limits

struct scan {
    const char *p, *end;
    char *out;
    bool ascii;
    bool folds; // (?i) may be in force
    uint32_t classes, sets, copies, depth;
    uint32_t repeats;           // so far
    uint32_t last;              // of them, those within the last item, which a {n,m} multiplies
    uint32_t before[DEPTH_MAX]; // `repeats` at each open parenthesis
};

static bool at(const struct scan *s, const char *text)
{
    size_t n = strlen(text);
    return (size_t)(s->end - s->p) >= n && memcmp(s->p, text, n) == 0;
}

static void copy(struct scan *s, size_t n)
{
    n = SL_MIN(n, (size_t)(s->end - s->p));
    memcpy(s->out, s->p, n);
    s->out += n;
    s->p += n;
}

// Copies the n bytes that spell character `c`. True if that is beyond ASCII.
static bool copy_char(struct scan *s, size_t n, uint32_t c)
{
    if (c > 0x7f && s->ascii) {
        *s->out++ = (char)0xff;
        s->p += n;
    } else {
        copy(s, n);
    }
    return c > 0x7f;
}

static bool literal(struct scan *s)
{
    uint32_t c;
    size_t n = sl_utf8_next((const uint8_t *)s->p, (size_t)(s->end - s->p), &c);
    return copy_char(s, n, c);
}

// The digits from *p on, as a number of at most `most`.
static uint32_t number(const char **p, const char *end, uint32_t base, uint32_t most)
{
    uint32_t v = 0;
    for (; *p < end && (base == 16 ? isxdigit((uint8_t) * *p) : isdigit((uint8_t) * *p)); ++*p) {
        int c = tolower((uint8_t) * *p);
        v = SL_MIN(v * base + (uint32_t)(isdigit(c) ? c - '0' : c - 'a' + 10), most);
    }
    return v;
}

// A character or an escape. True if it is a character beyond ASCII.
static bool element(struct scan *s)
{
    if (*s->p != '\\')
        return literal(s);
    if (at(s, "\\x{")) {
        const char *p = s->p + 3;
        uint32_t c = number(&p, s->end, 16, 0x110000);
        if (p < s->end && *p == '}')
            return copy_char(s, (size_t)(p + 1 - s->p), c);
    }
    s->classes += at(s, "\\p") || at(s, "\\P");
    copy(s, 2);
    return false;
}

static void quoted(struct scan *s)
{
    copy(s, 2);
    while (s->p < s->end && !at(s, "\\E"))
        literal(s);
    copy(s, 2);
}

// [:alpha:] and its kin, whose ] does not end the class around them.
static bool named_class(struct scan *s)
{
    const char *p = s->p;
    if (!at(s, "[:"))
        return false;
    for (p += 2; p < s->end && (*p == '^' || isalpha((uint8_t)*p));)
        p++;
    if (s->end - p < 2 || p[0] != ':' || p[1] != ']') {
        s->classes++; // RE2 searches the rest of the pattern for its end
        return false;
    }
    copy(s, (size_t)(p + 2 - s->p));
    return true;
}

static void char_class(struct scan *s)
{
    bool dash = false;
    copy(s, at(s, "[^") ? 2 : 1);
    for (bool first = true; s->p < s->end && (first || *s->p != ']'); first = false) {
        bool ends_range = dash;
        dash = *s->p == '-';
        if (!named_class(s) && element(s) && ends_range && s->folds)
            s->classes++;
    }
    copy(s, 1);
}

// False: too deep.
static bool open_group(struct scan *s)
{
    if (s->depth == DEPTH_MAX)
        return false;
    s->before[s->depth++] = s->repeats;
    if (!at(s, "(?")) {
        copy(s, 1);
        return true;
    }
    copy(s, 2);
    if (at(s, "<") && !at(s, "<=") && !at(s, "<!"))
        *s->out++ = 'P';
    while (s->p < s->end && *s->p && strchr("imsU-", *s->p)) {
        s->folds |= *s->p == 'i';
        copy(s, 1);
    }
    s->repeats += at(s, ":|");
    return true;
}

// {n}, {n,} or {n,m}, as RE2 writes it out. Any other { is a literal.
static void counted(struct scan *s)
{
    const char *p = s->p + 1;
    uint32_t low = number(&p, s->end, 10, COUNT_MAX), high = low;
    bool digits = p > s->p + 1;
    if (p < s->end && *p == ',') {
        p++;
        high = number(&p, s->end, 10, COUNT_MAX);
    }
    if (!digits || p == s->end || *p != '}') {
        s->last = 0;
        copy(s, 1);
        return;
    }
    uint32_t copies = SL_MAX(SL_MAX(low, high), 1u), all = s->last * copies + SL_MAX(copies - low, 1u);
    s->repeats += all - s->last;
    s->last = all;
    s->copies += copies;
    copy(s, (size_t)(p + 1 - s->p));
}

static bool item(struct scan *s)
{
    char c = *s->p;
    if (c == '{') {
        counted(s);
        return true;
    }
    s->last = c == ')' && s->depth ? s->repeats - s->before[--s->depth] : 0;
    s->repeats += c == '?' || c == '*' || c == '+' || at(s, "||") || at(s, "|)") || at(s, "(|");
    s->sets += c == '.' || c == '[' || (c == '\\' && s->end - s->p > 1 && strchr("dDsSwW", s->p[1]));
    if (c == '(')
        return open_group(s);
    if (c == '[')
        char_class(s);
    else if (at(s, "\\Q"))
        quoted(s);
    else
        element(s);
    return true;
}

ssize_t regex_scan(const char *pattern, size_t n, bool ascii, char *out)
{
    struct scan s = {.p = pattern, .end = pattern + n, .out = out, .ascii = ascii};
    if (n > REGEX_SCAN_BYTES_MAX)
        return -E2BIG;
    while (s.p < s.end)
        if (!item(&s) || s.classes > REGEX_SCAN_CLASSES_MAX || s.sets > REGEX_SCAN_SETS_MAX ||
            s.copies > REGEX_SCAN_COPIES_MAX || s.repeats > REGEX_SCAN_REPEATS_MAX)
            return -E2BIG;
    return s.out - out;
}
