// A session makes HTTP/1.1 requests with streamed bodies, and keeps its connection between them. As in
// client.h, libcurl is loaded by the first request, calls block, and an HTTPS caller must block or ignore
// SIGPIPE. No redirect is followed, and no proxy variable applies.
#ifndef SLUICE_ENGINE_HTTP_SESSION_H
#define SLUICE_ENGINE_HTTP_SESSION_H

#include "engine/base/err.h"

// One thread's at a time. All zeros is one without a connection.
struct http_session {
    void *easy;
};
void http_session_close(struct http_session *s);

struct http_exchange {
    const char *method, *url;
    const char *const *headers; // "Name: value", up to a NULL; may be NULL. "Name:" removes one of libcurl's
    const char *proxy;          // a URL; NULL or "": none
    const char *ca_file;        // PEM, trusted instead of the system's authorities; may be NULL or ""
    uint32_t connect_ms;        // with the TLS handshake
    uint32_t silence_ms;        // after that, without a byte in either direction; noticed up to a second late
    const _Atomic bool *cancel; // ends the request within a second when it becomes true; may be NULL

    // The request's body, if `read` is set. That fills up to `cap` bytes and returns how many; 0 ends the request with -ECANCELED. It may
    // block. `rewind` is called if a kept connection turns out to be closed; NULL or false: the request fails.
    uint64_t body_bytes;
    size_t (*read)(void *arg, void *dst, size_t cap);
    bool (*rewind)(void *arg);
    // Each header of the final response; may be NULL. Long values are cut.
    void (*on_header)(void *arg, const char *name, const char *value);
    // False ends the request with -ECANCELED.
    bool (*on_body)(void *arg, const void *data, size_t n);
    void *arg;

    int status; // is set before the response's callbacks run; 0 until then
    // Is set by a `100 Continue`. With the header `Expect: 100-continue`, the body waits for that, but for a second at most.
    bool continued;
};

// 0 if the whole response has arrived. Otherwise the connection is closed, and `err` has the reason, and never credentials:
// -ENOPKG: libcurl is not installed. -EKEYREJECTED: the server's certificate was rejected, or ca_file is unusable.
// -ETIMEDOUT. -ECANCELED. -EIO: anything else.
int http_session_send(struct http_session *s, struct http_exchange *x, char *err, size_t cap);

#endif
