// This function sends one request to an identity provider, or reads a file in its place. It blocks: for a
// poller's thread.
//
// A provider's certificate is checked against the first of these that is set: `ca_location`; the trust store in `tls`; the system's
// authorities together with -Djavax.net.ssl.trustStore of KAFKA_OPTS.
#ifndef SLUICE_ENGINE_AUTH_SASL_WEB_H
#define SLUICE_ENGINE_AUTH_SASL_WEB_H

#include "engine/auth/sasl/jaas.h"
#include "engine/base/sbuf.h"

// How a provider is reached. Its texts outlive the requests.
struct web_endpoint {
    const char *url;               // https://, http:// or file:
    const struct jaas_option *tls; // settings of tls_client.h, from the login module
    const char *ca_location; // librdkafka's https.ca.location: a file, a directory or "probe"; may be NULL
    const char *ca_pem;      // https.ca.pem; may be NULL
    int64_t connect_ms, read_ms; // 0: the default
};

struct web_request {
    const struct web_endpoint *to;
    const char *form;           // is posted; NULL: a GET
    const char *basic;          // credentials in base64, with a form; NULL: the form has them
    const _Atomic bool *cancel; // ends the request early
};

bool web_url_ok(const char *url);
bool web_is_file(const char *url);
// Appends the response's body. 0 for status 200; else `err` quotes the provider's error (RFC 6749, 5.2). -EAGAIN: Kafka would try again,
// as after a connection error, 429 or 503. -EINVAL: any other failure.
int web_fetch(const struct web_request *q, struct sbuf *body, char *err, size_t cap);
// http_send, with the TLS settings of `to` in place of those of `q`: for other servers than providers. -EINVAL: they are unusable.
struct http_request;
int web_send(const struct web_endpoint *to, struct http_request *q, struct sbuf *body, char *err, size_t cap);
// Appends text as a value of application/x-www-form-urlencoded. Pure.
void web_form_encode(struct sbuf *out, const char *text);

#endif
