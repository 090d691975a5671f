// The head of an HTTP/1.1 request (RFC 9112) is parsed strictly: what two parsers could read differently is
// refused. Pure.
#ifndef SLUICE_NET_HTTPD_HEAD_H
#define SLUICE_NET_HTTPD_HEAD_H

#include "engine/base/err.h"

// Bytes. Browsers send the cookies of every other program on localhost along, and proxies add tokens.
enum { HTTPD_HEAD_MAX = 32 << 10, HTTPD_BODY_MAX = 256 << 10 };

struct httpd_head {
    const char *method, *path;                              // the path without its query
    const char *query, *accept;                             // NULL: not sent
    const char *host, *origin, *type, *authorization, *tag; // NULL: not sent. tag: If-None-Match
    const char *session;                                    // Sluice-Session; NULL: not sent
    uint32_t length;                                        // of the body
    bool chunked;  // the body's length is not known, and `length` is 0
    bool expects;  // the client waits for 100 Continue
    bool http_1_0; // the client does not know chunked responses
    bool close;    // no request follows
};

// `text`: n bytes up to and with the empty line; it is cut into the strings of *out. 0, or the status that refuses it.
// Host may be missing, as in a load balancer's health check. The host of a target like http://host/path replaces it.
// Bodies may have up to `body_max` bytes, and may be chunked; with 0 the limit is HTTPD_BODY_MAX, and none is chunked.
int httpd_head_parse_up_to(char *text, size_t n, uint32_t body_max, struct httpd_head *out);

// Splits host[:port] or [address][:port]; the port is 0 without one. False: it is neither.
bool httpd_address(const char *text, char host[256], uint16_t *port);
// Whether a Host is an address, localhost, or among `names` (with commas; may be NULL). A foreign name may be one that its owner has
// pointed at this machine (DNS rebinding).
bool httpd_host_fits(const char *host, const char *names);
// Whether the request comes from a page of its own Host, or from no page.
bool httpd_origin_fits(const struct httpd_head *h);
bool httpd_is_loopback(const char *host);

#endif
