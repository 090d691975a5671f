// This file serves the schema registry's subjects and versions, and checks and saves a new version. The registry parses the schemas, and
// sluice-decode sends the requests, because they block.
#include "tools/console/console_private.h"

#include <string.h>

struct call {
    int status;
    const struct json *response;
    char why[900];
};

const char *x_registry_login(struct exchange *x)
{
    const struct link_security *as = x->view->login;
    if (x->login || !as || !rest_inherits_login(x->k->cfg.security))
        return x->login;
    const char *user = link_security_get(as, "sasl.username"),
               *password = link_security_get(as, "sasl.password");
    char *login = arena_alloc(&x->arena, strlen(user) + strlen(password) + 2);
    if (!login) // an empty one would stand for the console's own
        return ":";
    (void)stpcpy(stpcpy(stpcpy(login, user), ":"), password);
    return x->login = login;
}

// The path is `before`, the request's subject unless `after` is NULL, and `after`. A body is posted. NULL: see c->status.
static const struct json *ask(struct exchange *x, struct call *c, const char *before, const char *after,
                              const char *body)
{
    struct sbuf path = {0};
    const char *subject = x_text(x, "subject");
    c->response = NULL;
    x->arena.limit = CONSOLE_ARENA_MAX;
    if (after && !rest_subject_ok(subject)) {
        c->status = sl_fail(c->why, sizeof(c->why), 422, "subject: must be the name of a subject.");
        return NULL;
    }
    sbuf_puts(&path, before);
    if (after) {
        rest_put_name(&path, subject, strlen(subject));
        sbuf_puts(&path, after);
    }
    const struct rest_request q = {body ? "POST" : "GET", sbuf_cstr(&path), body, x_registry_login(x)};
    c->status = decoder_send(x->k->decoder, &q, &x->arena, &c->response, c->why, sizeof(c->why));
    sbuf_free(&path);
    return c->status == 200 ? c->response : NULL;
}

// The registry's 401 is not passed on, since the page would take it for the end of its session.
static void refuse(struct exchange *x, const struct call *c)
{
    const char *message = rest_text(c->response, "message");
    bool about_input = c->status == 404 || c->status == 409 || c->status == 422;
    x_refuse(x,
             about_input                            ? c->status
             : c->status == 401 || c->status == 403 ? 403
                                                    : 502,
             "%s", about_input && message ? message : c->why);
}

static void put_array(struct sbuf *out, const char *name, const struct json *array)
{
    json_put_name(out, name);
    if (array && array->type == JSON_ARRAY)
        sbuf_append(out, array->source, array->source_n);
    else
        sbuf_puts(out, "[]");
}

// ---- reading ------------------------------------------------------------------------------------------------------------
void serve_subjects(struct exchange *x)
{
    struct call c;
    if (ask(x, &c, "subjects", NULL, NULL))
        put_array(&x->out, "subjects", c.response);
    else
        refuse(x, &c);
}

void serve_subject(struct exchange *x)
{
    struct call c;
    if (!ask(x, &c, "subjects/", "/versions", NULL)) {
        refuse(x, &c);
        return;
    }
    put_array(&x->out, "versions", c.response);
    const char *level = rest_text(ask(x, &c, "config/", "?defaultToGlobal=true", NULL), "compatibilityLevel");
    if (!level && (c.status == 404 || c.status == 200))
        level = rest_text(ask(x, &c, "config", NULL, NULL), "compatibilityLevel");
    put_text(&x->out, "compatibility", level ? kp_str_of(level) : KP_STR_NULL);
}

void serve_schema(struct exchange *x)
{
    char version[32] = "/versions/latest";
    struct call c;
    if (json_member(x->in, "version"))
        (void)snprintf(version, sizeof(version), "/versions/%d",
                       (int)x_number(x->in, "version", 1, INT32_MAX, 0));
    if (!ask(x, &c, "subjects/", version, NULL)) {
        refuse(x, &c);
        return;
    }
    const char *type = rest_text(c.response, "schemaType"), *text = rest_text(c.response, "schema");
    put_count(&x->out, "version", rest_number(c.response, "version"));
    put_count(&x->out, "id", rest_number(c.response, "id"));
    json_put_text(&x->out, "type", type ? type : "AVRO");
    json_put_text(&x->out, "schema", text ? text : "");
    put_array(&x->out, "references", json_member(c.response, "references"));
}

// ---- a new version ------------------------------------------------------------------------------------------------------
// Only these members are passed on, so that a request cannot choose an id. NULL: refused.
static const char *new_version(struct exchange *x)
{
    struct sbuf body = {0};
    if (!x_text(x, "type") || !x_text(x, "schema")) {
        x_refuse(x, 400, "A new version has subject, type and schema, and may have references.");
        return NULL;
    }
    sbuf_putc(&body, '{');
    put_text(&body, "schemaType", x_string(x->in, "type"));
    put_text(&body, "schema", x_string(x->in, "schema"));
    put_array(&body, "references", json_member(x->in, "references"));
    sbuf_putc(&body, '}');
    const char *kept = arena_strndup(&x->arena, sbuf_cstr(&body), body.len);
    sbuf_free(&body);
    if (!kept)
        x_refuse(x, 413, "The request has too many values.");
    return kept;
}

// The first path checks as a registration would, with the subject's level. Some registries have only the second.
void serve_schema_check(struct exchange *x)
{
    struct call c;
    const char *body = new_version(x);
    if (!body)
        return;
    const struct json *said = ask(x, &c, "compatibility/subjects/", "/versions?verbose=true", body);
    if (c.status == 404 || c.status == 405)
        said = ask(x, &c, "compatibility/subjects/", "/versions/latest?verbose=true", body);
    int64_t error = rest_number(c.response, "error_code");
    if (!said && error != REST_NO_SUBJECT && error != REST_NO_VERSION) {
        refuse(x, &c);
        return;
    }
    const struct json *verdict = said ? json_member(said, "is_compatible") : NULL;
    // With `verbose`, an invalid schema is reported as incompatible.
    if (verdict && verdict->type == JSON_FALSE && !ask(x, &c, "compatibility/subjects/", "/versions", body) &&
        rest_number(c.response, "error_code") == REST_INVALID_SCHEMA) {
        refuse(x, &c);
        return;
    }
    json_put_bool(&x->out, "compatible", !said || (verdict && verdict->type == JSON_TRUE));
    put_array(&x->out, "messages", said ? json_member(said, "messages") : NULL);
}

// A registry responds to a schema that the subject has already as it does to a new one. `before`: the versions, or NULL.
static void put_saved(struct exchange *x, int64_t id, const struct json *before, const char *body)
{
    struct call c;
    int64_t version = before ? rest_number(ask(x, &c, "subjects/", "", body), "version") : -1, old;
    put_count(&x->out, "id", id);
    for (uint32_t i = 0; before && i < before->items_n; i++)
        if (json_int(&before->items[i], 1, INT32_MAX, &old) && old == version)
            put_count(&x->out, "sameAs", version);
}

void serve_schema_save(struct exchange *x)
{
    struct call c;
    if (x->view->login &&
        !x_registry_login(x)) { // the console's own credentials would bypass this user's ACLs
        x_refuse(x, 403,
                 "Users who sign in with a password can save schemas only if the registry knows them: "
                 "set " REST_LOGIN_SOURCE "=" REST_LOGIN_INHERITED " in the console's client properties.");
        return;
    }
    const char *body = new_version(x);
    if (!body)
        return;
    const struct json *before = ask(x, &c, "subjects/", "/versions", NULL);
    if (x_flag(x, "new") && c.status != 404) {
        if (before)
            x_refuse(x, 409, "This subject exists. To change its schema, open it and choose New version.");
        else
            refuse(x, &c);
        return;
    }
    if (ask(x, &c, "subjects/", "/versions", body))
        put_saved(x, rest_number(c.response, "id"), before, body);
    else
        refuse(x, &c);
    x_changed(x, "RegisterSchema");
}
