#include "net/httpd/head.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"
#define TOKEN  "!#$%&'*+-.^_`|~" DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static bool made_of(const char *s, const char *letters)
{
    return *s && !s[strspn(s, letters)];
}

// Lines that end in CR LF, without other control characters, and an empty one last.
static bool is_lines(const char *text, size_t n)
{
    if (n < 4 || memmem(text, n, "\r\n\r\n", 4) != text + n - 4)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (text[i] == '\r' && text[i + 1] == '\n')
            i++;
        else if (((uint8_t)text[i] < ' ' && text[i] != '\t') || text[i] == 127)
            return false;
    }
    return true;
}

static char *next_line(char **at)
{
    char *line = *at, *end = rawmemchr(line, '\r');
    *end = 0;
    *at = end + 2;
    return line;
}

// Takes the scheme and the host off a target in absolute form (RFC 9112, 3.2.2). Returns the host; NULL: it is in another form.
static const char *take_authority(char **target)
{
    char *text = *target;
    size_t scheme = !strncasecmp(text, "http://", 7) ? 7 : !strncasecmp(text, "https://", 8) ? 8 : 0;
    size_t n = strcspn(text + scheme, "/?");
    if (!scheme || !n || memchr(text + scheme, '@', n))
        return NULL;
    memmove(text, text + scheme, n);
    text[n] = 0;
    *target += scheme + n;
    if (**target != '/')
        *--*target = '/';
    return text;
}

static int request_line(char *line, struct httpd_head *out, const char **authority)
{
    out->method = strsep(&line, " ");
    char *target = strsep(&line, " ");
    *authority = line ? take_authority(&target) : NULL;
    if (!line || !made_of(out->method, TOKEN) || *target != '/')
        return 400;
    out->path = strsep(&target, "?");
    out->query = target;
    out->close = out->http_1_0 = !strcmp(line, "HTTP/1.0");
    return out->close || !strcmp(line, "HTTP/1.1") ? 0 : 400;
}

static int field(char *line, bool takes_chunks, struct httpd_head *out, const char **length)
{
    const struct {
        const char *name, **to;
    } wanted[] = {{"host", &out->host},
                  {"origin", &out->origin},
                  {"content-type", &out->type},
                  {"content-length", length},
                  {"if-none-match", &out->tag},
                  {"authorization", &out->authorization},
                  {"sluice-session", &out->session}};
    const char *name = strsep(&line, ":");
    if (!line || !made_of(name, TOKEN))
        return 400;
    line += strspn(line, " \t");
    for (size_t n = strlen(line); n && strchr(" \t", line[n - 1]); n--)
        line[n - 1] = 0;
    if (!strcasecmp(name, "transfer-encoding")) {
        if (!takes_chunks || out->chunked || strcasecmp(line, "chunked"))
            return 411;
        out->chunked = true;
    }
    if (!strcasecmp(name, "accept"))
        out->accept = line;
    out->expects |= !out->http_1_0 && !strcasecmp(name, "expect") && !strcasecmp(line, "100-continue");
    out->close |= !strcasecmp(name, "connection") && strcasestr(line, "close");
    for (size_t i = 0; i < SL_ARRAY_LEN(wanted); i++) {
        if (strcasecmp(name, wanted[i].name))
            continue;
        if (*wanted[i].to)
            return 400;
        *wanted[i].to = line;
    }
    return 0;
}

int httpd_head_parse_up_to(char *text, size_t n, uint32_t body_max, struct httpd_head *out)
{
    const char *length = NULL, *authority = NULL;
    *out = (struct httpd_head){0};
    int status = is_lines(text, n) ? request_line(next_line(&text), out, &authority) : 400;
    while (!status && *text != '\r')
        status = field(next_line(&text), body_max, out, &length);
    if (status)
        return status;
    if (authority)
        out->host = authority;
    if (length && (out->chunked || !made_of(length, DIGITS)))
        return 400;
    unsigned long bytes = length ? strtoul(length, NULL, 10) : 0;
    if (bytes > (body_max ? body_max : HTTPD_BODY_MAX))
        return 413;
    out->length = (uint32_t)bytes;
    return 0;
}

bool httpd_address(const char *text, char host[256], uint16_t *port)
{
    bool brackets = *text == '[';
    text += brackets;
    size_t n = strcspn(text, brackets ? "]" : ":");
    if (n > 255 || (brackets && !text[n]))
        return false;
    memcpy(host, text, n);
    host[n] = 0;
    const char *rest = text + n + brackets;
    unsigned long number = *rest == ':' && made_of(rest + 1, DIGITS) ? strtoul(rest + 1, NULL, 10) : 0;
    *port = (uint16_t)number;
    return !*rest || (number >= 1 && number <= UINT16_MAX);
}

bool httpd_host_fits(const char *host, const char *names)
{
    char name[256];
    uint16_t port;
    struct in6_addr any;
    if (!httpd_address(host, name, &port) || !*name)
        return false;
    if (inet_pton(AF_INET, name, &any) == 1 || inet_pton(AF_INET6, name, &any) == 1 ||
        !strcasecmp(name, "localhost"))
        return true;
    while (names && *names) {
        size_t n = strcspn(names, ", ");
        if (n == strlen(name) && !strncasecmp(names, name, n))
            return true;
        names += n + (names[n] != 0);
    }
    return false;
}

bool httpd_origin_fits(const struct httpd_head *h)
{
    if (!h->origin)
        return true;
    const char *rest = strncmp(h->origin, "http", 4) ? "" : h->origin + 4;
    rest += *rest == 's'; // behind a proxy that speaks TLS
    return !strncmp(rest, "://", 3) && !strcasecmp(rest + 3, h->host);
}

bool httpd_is_loopback(const char *host)
{
    static const char MAPPED[] = "::ffff:"; // how a socket on all addresses names its IPv4 peers
    const char *ipv4 = strncasecmp(host, MAPPED, strlen(MAPPED)) ? host : host + strlen(MAPPED);
    struct in_addr a;
    return !strcasecmp(host, "localhost") || !strcmp(host, "::1") ||
           (inet_pton(AF_INET, ipv4, &a) == 1 && ntohl(a.s_addr) >> 24 == IN_LOOPBACKNET);
}
