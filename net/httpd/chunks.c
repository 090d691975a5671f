// See chunks.h.
#include "net/httpd/chunks.h"

#include <ctype.h>

enum { SKIPPED_MAX = 32 << 10 };
enum state {
    SIZE_FIRST,
    SIZE,
    EXTENSION,
    SIZE_LF,
    DATA,
    DATA_CR,
    DATA_LF,
    TRAILER_FIRST,
    TRAILER,
    TRAILER_LF,
    END_LF
};

static void expect(struct httpd_chunks *c, char byte, char wanted, enum state next)
{
    c->status = byte == wanted ? 0 : 400;
    c->state = (uint8_t)next;
}

static void skip_line(struct httpd_chunks *c, char byte, enum state within, enum state after)
{
    c->state = (uint8_t)(byte == '\r' ? after : within);
    if (byte != '\r' && (++c->skipped > SKIPPED_MAX || ((uint8_t)byte < ' ' && byte != '\t')))
        c->status = 400;
}

static void take_size(struct httpd_chunks *c, char byte, size_t room)
{
    if (isxdigit((uint8_t)byte)) {
        c->left = c->left * 16 + (size_t)(byte <= '9' ? byte - '0' : tolower((uint8_t)byte) - 'a' + 10);
        c->state = SIZE;
        c->status = c->left > room ? 413 : !c->left && ++c->skipped > SKIPPED_MAX ? 400 : 0;
    } else if (c->state == SIZE && (byte == ';' || byte == '\r')) {
        skip_line(c, byte, EXTENSION, SIZE_LF);
    } else {
        c->status = 400;
    }
}

static void take_framing(struct httpd_chunks *c, char byte, size_t room)
{
    switch ((enum state)c->state) {
    case EXTENSION:
        return skip_line(c, byte, EXTENSION, SIZE_LF);
    case SIZE_LF:
        return expect(c, byte, '\n', c->left ? DATA : TRAILER_FIRST);
    case DATA_CR:
        return expect(c, byte, '\r', DATA_LF);
    case DATA_LF:
        return expect(c, byte, '\n', SIZE_FIRST);
    case TRAILER_FIRST:
        return skip_line(c, byte, TRAILER, END_LF);
    case TRAILER:
        return skip_line(c, byte, TRAILER, TRAILER_LF);
    case TRAILER_LF:
        return expect(c, byte, '\n', TRAILER_FIRST);
    case END_LF:
        c->done = byte == '\n';
        return expect(c, byte, '\n', END_LF);
    default:
        return take_size(c, byte, room);
    }
}

size_t httpd_chunks_feed(struct httpd_chunks *c, const char *bytes, size_t n, struct sbuf *body)
{
    size_t at = 0;
    while (at < n && !c->done && !c->status) {
        if (c->state != DATA) {
            take_framing(c, bytes[at++], c->body_max - body->len);
            continue;
        }
        size_t data = SL_MIN(c->left, n - at);
        c->status = sbuf_append(body, bytes + at, data) ? 413 : 0;
        at += data;
        c->left -= data;
        if (!c->left)
            c->state = DATA_CR;
    }
    return at;
}
