// See portable.h.
#include "tools/registry/store/portable.h"

#include <ctype.h>
#include <string.h>

#include "engine/base/must.h"

enum {
    BRACES_MAX =
        64, // as in the parser, which must still accept the text when angle brackets have become braces
    DEPTH_MAX = 2 * BRACES_MAX + 1, // with a list around and in each
};

// The kind of any other token is its one character.
enum { END = 0, NAME = 'a', NUMBER = '0', STRING = '"' };

struct token {
    char kind;
    const char *at, *end;
};

struct respelling {
    struct token last, token, next;
    char closers[DEPTH_MAX]; // of the brackets that are open in an option's value
    uint32_t depth;
    int braces;         // that are open in the file
    bool after_name;    // the last token has ended the name of a member
    bool in_name;       // within the brackets of an extension's name
    const char *copied; // `out` stands for the text up to here
    struct sbuf out;
};

// ---- tokens ----------------------------------------------------------------------------------------------------------
static const char *skip_blanks_and_comments(const char *at)
{
    for (;;) {
        if (isspace((uint8_t)*at)) {
            at++;
        } else if (at[0] == '/' && at[1] == '/') {
            at += strcspn(at, "\r\n");
        } else if (at[0] == '/' && at[1] == '*') {
            const char *end = strstr(at + 2, "*/");
            at = end ? end + 2 : at + strlen(at);
        } else {
            return at;
        }
    }
}

static bool is_in_name(char c)
{
    return isalnum((uint8_t)c) || c == '_';
}

static const char *end_of_number(const char *at)
{
    at += strspn(at, "0123456789.");
    if ((at[0] == 'e' || at[0] == 'E') && (at[1] == '+' || at[1] == '-') && isdigit((uint8_t)at[2]))
        at += 2;
    while (is_in_name(*at))
        at++;
    return at;
}

static struct token token_at(const char *at)
{
    at = skip_blanks_and_comments(at);
    const char *end = at + (*at != 0);
    if (isdigit((uint8_t)at[*at == '.']))
        return (struct token){NUMBER, at, end_of_number(at)};
    if (*at == '"' || *at == '\'') {
        while (*end && *end != *at)
            end += *end == '\\' && end[1] ? 2 : 1;
        return (struct token){STRING, at, end + (*end != 0)};
    }
    if (!is_in_name(*at))
        return (struct token){*at, at, end};
    while (is_in_name(*end))
        end++;
    return (struct token){NAME, at, end};
}

// ---- spelling --------------------------------------------------------------------------------------------------------
static void replace(struct respelling *r, const char *from, const char *to, const char *with)
{
    SL_ASSERT(from >= r->copied);
    sbuf_append(&r->out, r->copied, (size_t)(from - r->copied));
    sbuf_puts(&r->out, with);
    r->copied = to;
}

static bool is_word(char kind)
{
    return kind == NAME || kind == NUMBER;
}

// Wire reads letters, digits, dots and minus signs as one word. A dot never joins a number, of which it would become a part.
static bool continues_word(const struct respelling *r)
{
    char last = r->last.kind, kind = r->token.kind;
    if (kind == '.')
        return last == NAME && r->next.kind == NAME;
    if (kind == '-')
        return is_word(last) || last == '-';
    return last == '-' ? is_word(kind) : last == '.' && kind == NAME;
}

static bool open_bracket(struct respelling *r, char closer)
{
    if (r->depth == DEPTH_MAX)
        return false;
    r->closers[r->depth++] = closer;
    return true;
}

// A square bracket begins a list after a member's name, and an extension's name after a value.
static void follow_members(struct respelling *r)
{
    char last = r->last.kind, kind = r->token.kind;
    bool begins_member = r->closers[r->depth - 1] != ']' && !r->after_name && !strchr(":-.(", last);
    if (kind == '[' && r->after_name)
        replace(r, r->last.end, r->last.end, ":");
    r->after_name = kind == NAME ? begins_member : kind == ']' && r->in_name;
    if (kind == '[' || kind == ']')
        r->in_name = kind == '[' && begins_member;
}

// For a token within an option's braces. False: the brackets do not match.
static bool respell_in_value(struct respelling *r)
{
    const struct token *t = &r->token;
    if (t->at == r->last.end + 1 && *r->last.end == ' ' && continues_word(r))
        replace(r, r->last.end, t->at, "");
    follow_members(r);
    if (t->kind == '<' || t->kind == '>') {
        replace(r, t->at, t->end, t->kind == '<' ? "{" : "}");
        r->braces += t->kind == '<' ? 1 : -1;
    }
    switch (t->kind) {
    case '{':
        return open_bracket(r, '}');
    case '<':
        return open_bracket(r, '>');
    case '[':
        return open_bracket(r, ']');
    default:
        return !strchr("}>]", t->kind) || r->closers[--r->depth] == t->kind;
    }
}

static bool respell_token(struct respelling *r)
{
    const struct token *t = &r->token;
    bool ok = true;
    if (r->depth)
        ok = respell_in_value(r);
    else if (r->last.kind == '=' && t->kind == '{')
        ok = open_bracket(r, '}');
    const char *plus = t->kind == NUMBER ? memchr(t->at, '+', (size_t)(t->end - t->at)) : NULL;
    if (plus)
        replace(r, plus, plus + 1, "");
    if (r->last.kind == NAME && r->last.end == t->at && t->kind == '.' && r->next.kind == '(')
        replace(r, t->at, t->at, " ");
    r->braces += (t->kind == '{') - (t->kind == '}');
    return ok && r->braces <= BRACES_MAX;
}

struct registry_content registry_content_portable(const struct registry_content *c, struct arena *a)
{
    struct registry_content portable = *c;
    if (strcmp(c->type, "PROTOBUF") != 0 || !strpbrk(c->text, ";{"))
        return portable;
    struct respelling r = {.next = token_at(c->text), .copied = c->text};
    bool ok = true;
    while (ok && r.next.kind != END) {
        r.last = r.token;
        r.token = r.next;
        r.next = token_at(r.token.end);
        ok = respell_token(&r);
    }
    if (ok && !r.depth && r.copied != c->text) {
        replace(&r, c->text + c->text_n, c->text + c->text_n, "");
        portable.text = must_have(r.out.failed ? NULL : arena_strndup(a, r.out.data, r.out.len));
        portable.text_n = r.out.len;
    }
    sbuf_free(&r.out);
    return portable;
}
