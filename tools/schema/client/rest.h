// This client sends requests to any schema registry that has Confluent's REST API. Calls block, and the caller must ignore SIGPIPE.
// One thread.
#ifndef SLUICE_TOOLS_SCHEMA_CLIENT_REST_H
#define SLUICE_TOOLS_SCHEMA_CLIENT_REST_H

#include "engine/base/json.h"
#include "engine/base/sbuf.h"

#define REST_PREFIX          "schema.registry."
#define REST_LOGIN_SOURCE    "basic.auth.credentials.source"
#define REST_LOGIN_INHERITED "SASL_INHERIT"

// Values of error_code.
enum { REST_NO_SUBJECT = 40401, REST_NO_VERSION = 40402, REST_INVALID_SCHEMA = 42201 };

struct http_session;
struct jaas_option;
struct link_security;

struct rest_client {
    const struct jaas_option *settings; // of rest_settings
    struct http_session *session;       // keeps the connection between requests; may be NULL
    uint32_t timeout_ms;                // for each of the URLs
};

struct rest_request {
    const char *method, *path; // the path has no leading slash
    const char *body;          // JSON; NULL or "": none
    const char *login;         // USER:PASSWORD; NULL or "": that of the settings
};

// The registry's part of a client's settings, without REST_PREFIX; they point into `all`, and live in the arena. `url` may be NULL, and
// otherwise overrides schema.registry.url. The cluster's password is among them only with SASL_INHERIT. False: `err` says why.
bool rest_settings(struct link_security *all, const char *url, struct arena *a,
                   const struct jaas_option **out, char *err, size_t cap);
// Whether the settings ask that the registry get the user name and password of the cluster.
bool rest_inherits_login(const struct link_security *all);

// Tries the URLs in turn until one responds without a server error. Replaces *body, and returns the status. Otherwise it returns an
// error of http_send, with `why`.
int rest_send(const struct rest_client *c, const struct rest_request *q, struct sbuf *body, char *why,
              size_t cap);

// The functions below are pure.
// Appends n bytes as one segment of a path, or as the value of a parameter.
void rest_put_name(struct sbuf *out, const char *name, size_t n);
// Whether a subject can be a segment: URLs have no way to spell "", "." or "..".
bool rest_subject_ok(const char *subject);
// The length of ":.CONTEXT:" at the start of a subject, which may be NULL; 0 for the default context.
size_t rest_context_length(const char *subject);
// Members of a response, which may be NULL or of any type. NULL or -1: there is none.
const char *rest_text(const struct json *object, const char *name);
int64_t rest_number(const struct json *object, const char *name);
// What a response with an error status means, as one line.
void rest_explain(int status, const struct json *response, const char *path, char *why, size_t cap);

#endif
