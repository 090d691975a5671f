// The head of an HTTP/1.1 request (RFC 9112), read strictly: what two parsers could read in two ways is refused. Pure.
#ifndef SLUICE_TOOLS_CONSOLE_HTTP_H
#define SLUICE_TOOLS_CONSOLE_HTTP_H

#include "engine/base/err.h"

// Bytes. Browsers send the cookies of every other program on localhost along.
enum { WEB_HEAD_MAX = 32 << 10, WEB_BODY_MAX = 256 << 10 };

struct web_head {
    const char *method, *path;                              // the path without its query
    const char *host, *origin, *type, *authorization, *tag; // NULL: not sent. tag: If-None-Match
    uint32_t length;                                        // of the body
    bool close;                                             // no request follows
};

// `text`: n bytes up to and with the empty line; it is cut into the strings of *out. 0, or the status that refuses it.
int web_head_parse(char *text, size_t n, struct web_head *out);

// Splits host[:port] or [address][:port]; the port is 0 without one. False: it is neither.
bool web_address(const char *text, char host[256], uint16_t *port);
// Whether a Host is an address, localhost, or among `names` (with commas; may be NULL). A foreign name may be one that its owner has
// pointed at this machine (DNS rebinding).
bool web_host_fits(const char *host, const char *names);
// Whether the request comes from a page of its own Host, or from no page.
bool web_origin_fits(const struct web_head *h);
bool web_is_loopback(const char *host);

#endif
