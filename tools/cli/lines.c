#include "tools/cli/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { STEP = 256 << 10 };
#define LINE_MAX_BYTES (1ul << 30)

int lines_open(struct lines *l, const char *path, bool exact)
{
    *l = (struct lines){.exact = exact};
    if (path && strcmp(path, "-") != 0)
        l->fd = open(path, O_RDONLY | O_CLOEXEC);
    return l->fd < 0 ? -errno : 0;
}

void lines_close(struct lines *l)
{
    if (l->fd > 0)
        close(l->fd);
    free(l->buf);
    *l = (struct lines){.over = true};
}

bool lines_waits(const struct lines *l)
{
    struct pollfd p = {.fd = l->fd, .events = POLLIN};
    return !l->over && !memchr(l->buf ? l->buf + l->at : "", '\n', l->len - l->at) && poll(&p, 1, 0) == 0;
}

// Reads more behind what is there. False: there is no more, or l->error.
static bool more(struct lines *l)
{
    if (l->at && l->at == l->len)
        l->at = l->len = 0;
    if (l->at > STEP && l->at > l->len / 2) {
        memmove(l->buf, l->buf + l->at, l->len - l->at);
        l->len -= l->at;
        l->at = 0;
    }
    if (l->cap - l->len < STEP) {
        size_t cap = l->cap * 2 + 2 * STEP;
        char *grown = cap <= 2 * LINE_MAX_BYTES ? realloc(l->buf, cap) : NULL;
        if (!grown) {
            l->error = "a line is longer than 1 GiB";
            return false;
        }
        l->buf = grown;
        l->cap = cap;
    }
    ssize_t got;
    do
        got = read(l->fd, l->buf + l->len, l->cap - l->len);
    while (got < 0 && errno == EINTR);
    if (got < 0)
        l->error = strerror(errno);
    l->over = got <= 0;
    l->len += got > 0 ? (size_t)got : 0;
    return got > 0;
}

// The mark that some editors put in front of a file. UTF-16 would become nonsense.
static void begin(struct lines *l)
{
    l->begun = true;
    if (l->exact)
        return;
    while (l->len - l->at < 3 && !(l->len && l->buf[l->len - 1] == '\n') && more(l))
        continue;
    const uint8_t *p = (const uint8_t *)l->buf + l->at;
    size_t n = l->len - l->at;
    if (n >= 3 && memcmp(p, "\xef\xbb\xbf", 3) == 0)
        l->at += 3;
    else if (n >= 2 && ((p[0] == 0xff && p[1] == 0xfe) || (p[0] == 0xfe && p[1] == 0xff)))
        l->error = "is encoded in UTF-16: convert it to UTF-8 (iconv -f UTF-16 -t UTF-8); `sluice produce "
                   "--exact` sends the bytes unchanged";
}

bool lines_next(struct lines *l, const char **line, size_t *n)
{
    size_t looked = 0;
    if (!l->begun)
        begin(l);
    while (!l->error) {
        const char *from = l->buf + l->at;
        size_t have = l->len - l->at;
        const char *end = have > looked ? memchr(from + looked, '\n', have - looked) : NULL;
        if (!end && !l->over) {
            looked = have;
            more(l);
            continue;
        }
        if (!end && !have)
            return false;
        *line = from;
        *n = end ? (size_t)(end - from) : have;
        l->at += *n + (end != NULL);
        if (!l->exact && end && *n && from[*n - 1] == '\r')
            --*n;
        return true;
    }
    return false;
}

bool lines_all(struct lines *l, const char **text, size_t *n)
{
    if (!l->begun)
        begin(l);
    while (!l->over && !l->error)
        more(l);
    *text = l->buf ? l->buf + l->at : "";
    *n = l->len - l->at;
    return !l->error;
}
