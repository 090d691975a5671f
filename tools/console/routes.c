// This file routes a request to its handler, and decides who may send it. Files are GET and open to all: they
// hold nothing of a cluster. The rest is POST with JSON, which no foreign page can send without a preflight,
// and none is ever granted.
#include "tools/console/console_private.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/base/log.h"

// Only some requests of /api/call and /api/user destroy, so their handlers see to the consent.
static const struct route ROUTES[] = {
    {"/api/session", CONSOLE_NONE, serve_session, DESTROYS_NOTHING},
    {"/api/login", CONSOLE_NONE, serve_login, DESTROYS_NOTHING},
    {"/api/logout", CONSOLE_NONE, serve_logout, DESTROYS_NOTHING},
    {"/api/cluster", CONSOLE_READ, serve_cluster, DESTROYS_NOTHING},
    {"/api/topics", CONSOLE_READ, serve_topics, DESTROYS_NOTHING},
    {"/api/topic", CONSOLE_READ, serve_topic, DESTROYS_NOTHING},
    {"/api/groups", CONSOLE_READ, serve_groups, DESTROYS_NOTHING},
    {"/api/group", CONSOLE_READ, serve_group, DESTROYS_NOTHING},
    {"/api/offsets", CONSOLE_READ, serve_offsets, DESTROYS_NOTHING},
    {"/api/records", CONSOLE_READ, serve_records, DESTROYS_NOTHING},
    {"/api/export", CONSOLE_READ, serve_export, DESTROYS_NOTHING},
    {"/api/broker", CONSOLE_READ, serve_broker, DESTROYS_NOTHING},
    {"/api/clients", CONSOLE_READ, serve_clients, DESTROYS_NOTHING},
    {"/api/traffic", CONSOLE_READ, serve_traffic, DESTROYS_NOTHING},
    {"/api/headroom", CONSOLE_READ, serve_headroom, DESTROYS_NOTHING},
    {"/api/slow", CONSOLE_READ, serve_slow, DESTROYS_NOTHING},
    {"/api/call", CONSOLE_READ, serve_call, DESTROYS_IF_CONFIRMED},
    {"/api/produce", CONSOLE_WRITE, serve_produce, DESTROYS_AS_NAMED},
    {"/api/acl", CONSOLE_WRITE, serve_acl, DESTROYS_NOTHING},
    {"/api/user", CONSOLE_WRITE, serve_user, DESTROYS_IF_CONFIRMED},
    {"/api/reset", CONSOLE_WRITE, serve_reset, DESTROYS_NOTHING},
    {"/api/mirrors", CONSOLE_READ, serve_mirrors, DESTROYS_NOTHING},
    {"/api/subjects", CONSOLE_READ, serve_subjects, DESTROYS_NOTHING},
    {"/api/subject", CONSOLE_READ, serve_subject, DESTROYS_NOTHING},
    {"/api/schema", CONSOLE_READ, serve_schema, DESTROYS_NOTHING},
    {"/api/schema-check", CONSOLE_READ, serve_schema_check, DESTROYS_NOTHING, .large = true},
    {"/api/schema-save", CONSOLE_WRITE, serve_schema_save, DESTROYS_NOTHING, .large = true},
};

static void serve_file(struct exchange *x)
{
    const struct web_file *f = web_files;
    while (f->path && strcmp(f->path, x->head.path))
        f++;
    if (!f->path) {
        x_refuse(x, 404, "Page not found.");
    } else if (strcmp(x->head.method, "GET") && strcmp(x->head.method, "HEAD")) {
        x_refuse(x, 405, "Files must be requested with GET.");
    } else {
        x->status = x->head.tag && !strcmp(x->head.tag, f->tag) ? 304 : 200;
        x->type = f->type;
        x->tag = f->tag;
        sbuf_append(&x->out, f->bytes, f->n);
    }
}

static bool is_json(const char *type)
{
    static const char json[] = "application/json";
    return type && !strncasecmp(type, json, strlen(json)) && strcspn(type, "; ") == strlen(json);
}

const struct route *route_find(struct exchange *x)
{
    const struct route *to = NULL;
    for (size_t i = 0; i < SL_ARRAY_LEN(ROUTES); i++)
        if (!strcmp(ROUTES[i].path, x->head.path))
            to = &ROUTES[i];
    x->allow = to ? "POST" : "GET, HEAD";
    if (!access_identify(x))
        return NULL;
    if (!httpd_host_fits(x->head.host, x->k->cfg.hosts))
        x_refuse(x, 421, "This host name is not allowed. Use %s, or add the name to %s.",
                 x->k->inside ? "the broker's advertised name or its IP address" : "the console's IP address",
                 x->k->inside ? "sluice.console.hosts" : "--hosts");
    else if (!httpd_origin_fits(&x->head))
        x_refuse(x, 403, "Cross-origin request rejected. A proxy must forward the Host header unchanged.");
    else if (!to)
        serve_file(x);
    else if (strcmp(x->head.method, "POST"))
        x_refuse(x, 405, "API requests must use POST.");
    else if (!is_json(x->head.type))
        x_refuse(x, 415, "The API takes Content-Type: application/json.");
    else if (x_may(x, to->needs))
        return to;
    return NULL;
}

void route_serve(struct exchange *x, const struct route *to, const char *body)
{
    char err[256] = "it is another kind of value";
    size_t n = x->head.length;
    SL_ASSERT(to->destroys != DESTROYS_UNSAID);
    if (to->large)
        x->arena.limit = CONSOLE_ARENA_MAX;
    x->in = json_parse(n ? body : "{}", n ? n : 2, &x->arena, err, sizeof(err));
    if (!x->in || x->in->type != JSON_OBJECT) {
        x_refuse(x, 400, "The body must be a JSON object: %s", err);
        return;
    }
    sbuf_putc(&x->out, '{');
    to->serve(x);
    if (x->status == 200)
        sbuf_puts(&x->out, "}\n");
}

// ---- for handlers -------------------------------------------------------------------------------------------------------
void x_refuse(struct exchange *x, int status, const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    x_refuse_with(x, status, text);
}

void x_refuse_with(struct exchange *x, int status, const char *text)
{
    x->status = status;
    sbuf_reset(&x->out);
    sbuf_putc(&x->out, '{');
    json_put_text(&x->out, "error", text);
    sbuf_puts(&x->out, "}\n");
}

void x_lost(struct exchange *x)
{
    x_refuse(x, 502, "%s", client_error(x->view->client));
}

void x_lost_change(struct exchange *x)
{
    x_refuse(x, 502, "The change may or may not have been made: %s", client_error(x->view->client));
}

bool x_may(struct exchange *x, enum console_right need)
{
    if (x->right < need)
        x_refuse(x, 401, "Sign in to %s.", need == CONSOLE_WRITE ? "make changes" : "see this");
    return x->right >= need;
}

bool x_is_signed_in(struct exchange *x)
{
    if (!*x->user)
        x_refuse(x, 401, "Sign in to change ACLs and users.");
    return *x->user;
}

void x_changed(struct exchange *x, const char *what)
{
    x->view->changed = io_now_ns(reactor_io(x->k->r));
    sl_log(SL_INFO, "console", "change asked for: request=%s from=%s by=%s", what, x->peer,
           *x->user ? x->user : "a visitor");
}

struct kp_str x_string(const struct json *object, const char *name)
{
    const struct json *j = json_member(object, name);
    return j && j->type == JSON_STRING ? (struct kp_str){.p = j->text, .n = (int32_t)j->text_n} : KP_STR_NULL;
}

const char *x_text(const struct exchange *x, const char *name)
{
    struct kp_str s = x_string(x->in, name);
    return s.n >= 0 && strlen(s.p) == (size_t)s.n ? s.p : NULL;
}

bool x_flag(const struct exchange *x, const char *name)
{
    const struct json *j = json_member(x->in, name);
    return j && j->type == JSON_TRUE;
}

int64_t x_number(const struct json *object, const char *name, int64_t lo, int64_t hi, int64_t none)
{
    const struct json *j = json_member(object, name);
    int64_t v;
    return j && json_int(j, lo, hi, &v) ? v : none;
}

enum series_span x_span(const struct exchange *x)
{
    return kp_str_eq(x_string(x->in, "span"), KP_STR_LIT("day")) ? SPAN_DAY : SPAN_RECENT;
}

void put_text(struct sbuf *out, const char *name, struct kp_str text)
{
    json_put_bytes(out, name, text.p, text.n);
}

void put_count(struct sbuf *out, const char *name, int64_t v)
{
    if (v < 0)
        json_put_raw(out, name, NULL);
    else
        json_put_int(out, name, v);
}

void put_real(struct sbuf *out, const char *name, double v)
{
    json_put_real(out, name, v < 0 ? NAN : v, 6);
}
