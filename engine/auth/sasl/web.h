// One request to an identity provider, over HTTP/1.1 with or without TLS, or to a file in its place. It blocks: for a poller's thread.
// Redirections are not followed, and no proxy is used. (OpenSSL's own client speaks HTTP/1.0, which Envoy refuses.)
#ifndef SLUICE_ENGINE_AUTH_SASL_WEB_H
#define SLUICE_ENGINE_AUTH_SASL_WEB_H

#include "engine/auth/tls_client.h"
#include "engine/base/sbuf.h"

enum { WEB_DEADLINE_MS = 5000, WEB_ANSWER_MAX = 1 << 20 };

struct web_request {
    const char *url;               // https://, http:// or file:
    const struct jaas_option *tls; // settings of tls_client.h
    const char *form;              // is posted; NULL: a GET
    const char *basic;             // credentials in base64, with a form
};

bool web_url_ok(const char *url);
bool web_is_file(const char *url);
// Appends the answer's body. 0 for status 200; else -EINVAL, with `err`.
int web_fetch(const struct web_request *q, struct sbuf *body, char *err, size_t cap);
// Pure. The status of the answer in these bytes, with its body appended; 0: more bytes are needed; -1: it is none. `ended`: no more
// will come.
int web_parse(const char *p, size_t n, bool ended, struct sbuf *body);

#endif
