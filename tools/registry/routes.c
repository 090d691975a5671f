// This file finds the handler of a request. The subject is decoded once, and its context and alias are resolved before the handler
// asks for authorization (R14).
#include "tools/registry/server_private.h"

#include <stdio.h>

#include "engine/base/log.h"
#include "engine/base/must.h"
#include "tools/registry/store/names.h"

// In a path, S is a subject or an alias of one, N a subject's name as it is, C a context, and # the exchange's item.
static const struct registry_route ROUTES[] = {
    {"GET", "schemas/ids/#", registry_serve_id, ROUTE_HIT},
    {"GET", "schemas/ids/#/schema", registry_serve_id_text, ROUTE_HIT},
    {"GET", "schemas/ids/#/subjects", registry_serve_id_subjects, ROUTE_FRESH},
    {"GET", "schemas/ids/#/versions", registry_serve_id_versions, ROUTE_FRESH},
    {"GET", "schemas/guids/#", registry_serve_guid, ROUTE_HIT},
    {"GET", "schemas/guids/#/ids", registry_serve_guid_ids, ROUTE_FRESH},
    {"GET", "schemas/types", registry_serve_types, ROUTE_HIT},
    {"GET", "schemas", registry_serve_schemas, ROUTE_FRESH},
    {"GET", "subjects", registry_serve_subjects, ROUTE_FRESH},
    {"POST", "subjects/S", registry_serve_look_up, ROUTE_FRESH},
    {"DELETE", "subjects/S", registry_serve_delete_subject, ROUTE_FRESH, ACL_DELETE},
    {"GET", "subjects/S/metadata", registry_serve_by_metadata, ROUTE_FRESH},
    {"GET", "subjects/S/versions", registry_serve_versions, ROUTE_FRESH},
    {"POST", "subjects/S/versions", registry_serve_register, ROUTE_FRESH, ACL_WRITE},
    {"GET", "subjects/S/versions/#", registry_serve_version, ROUTE_FRESH},
    {"DELETE", "subjects/S/versions/#", registry_serve_delete_version, ROUTE_FRESH, ACL_DELETE},
    {"GET", "subjects/S/versions/#/schema", registry_serve_version_text, ROUTE_FRESH},
    {"GET", "subjects/S/versions/#/referencedby", registry_serve_referrers, ROUTE_FRESH},
    {"POST", "compatibility/subjects/S/versions", registry_serve_check, ROUTE_FRESH},
    {"POST", "compatibility/subjects/S/versions/#", registry_serve_check, ROUTE_FRESH},
    {"GET", "config", registry_serve_config, ROUTE_FRESH},
    {"PUT", "config", registry_serve_set_config, ROUTE_FRESH, ACL_ALTER},
    {"DELETE", "config", registry_serve_delete_config, ROUTE_FRESH, ACL_ALTER},
    {"GET", "config/N", registry_serve_config, ROUTE_FRESH},
    {"PUT", "config/N", registry_serve_set_config, ROUTE_FRESH, ACL_ALTER_CONFIGS},
    {"DELETE", "config/N", registry_serve_delete_config, ROUTE_FRESH, ACL_ALTER_CONFIGS},
    {"GET", "mode", registry_serve_mode, ROUTE_FRESH},
    {"PUT", "mode", registry_serve_set_mode, ROUTE_FRESH, ACL_ALTER},
    {"DELETE", "mode", registry_serve_delete_mode, ROUTE_FRESH, ACL_ALTER},
    {"GET", "mode/N", registry_serve_mode, ROUTE_FRESH},
    {"PUT", "mode/N", registry_serve_set_mode, ROUTE_FRESH, ACL_ALTER_CONFIGS},
    {"DELETE", "mode/N", registry_serve_delete_mode, ROUTE_FRESH, ACL_ALTER_CONFIGS},
    {"GET", "contexts", registry_serve_contexts, ROUTE_FRESH},
    {"DELETE", "contexts/C", registry_serve_delete_context, ROUTE_FRESH, ACL_ALTER},
    {"GET", "v1/metadata/id", registry_serve_cluster_id, ROUTE_PROBE},
    {"GET", "v1/metadata/version", registry_serve_release, ROUTE_HIT},
    {"GET", "sluice/settings", registry_serve_settings, ROUTE_FRESH},
    {"GET", "", registry_serve_root, ROUTE_HIT},
    {"POST", "", registry_serve_root, ROUTE_HIT},
    {"GET", "healthz", registry_serve_health, ROUTE_PROBE},
    {"GET", "readyz", registry_serve_ready, ROUTE_PROBE},
    {"GET", "metrics", registry_serve_metrics, ROUTE_PROBE},
};

// A context may be written as NAME, .NAME or :.NAME:.
static const char *context_prefix(const char *name, struct arena *a)
{
    name += *name == ':';
    name += *name == '.';
    size_t n = strcspn(name, ":");
    char *prefix = must_array(a, n + 4, 1);
    *(char *)mempcpy(stpcpy(prefix, ":."), name, n) = ':';
    return registry_name_normalize(prefix, a);
}

static bool is_placeholder(const char *word, size_t n)
{
    return n == 1 && strchr("SNC#", *word);
}

static bool path_matches(const char *path, const char *const *segments, uint32_t n)
{
    for (; *path && n; segments++, n--) {
        size_t length = strcspn(path, "/");
        if (!is_placeholder(path, length) && (strncmp(path, *segments, length) != 0 || (*segments)[length]))
            return false;
        path += length + (path[length] == '/');
    }
    return !*path && !n;
}

static void take_placeholders(struct exchange *x, const char *path, const char *const *segments)
{
    x->call.subject = x->context;
    for (; *path; segments++) {
        size_t length = strcspn(path, "/");
        if (*path == '#')
            x->item = *segments;
        else if (*path == 'C')
            x->call.subject = context_prefix(*segments, &x->call.arena);
        else if (is_placeholder(path, length))
            x->call.subject = registry_name_beside(x->context, *segments, &x->call.arena);
        path += length + (path[length] == '/');
    }
}

static void note_allowed(struct exchange *x, const char *method)
{
    size_t n = strlen(x->allow);
    if (!strstr(x->allow, method))
        (void)snprintf(x->allow + n, sizeof(x->allow) - n, "%s%s", n ? ", " : "",
                       strcmp(method, "GET") ? method : "GET, HEAD");
}

int registry_route_find(struct exchange *x, const struct registry_route **out)
{
    const char *const *segments = x->target.segments;
    const char *method = strcmp(x->request->head.method, "HEAD") ? x->request->head.method : "GET";
    uint32_t n = x->target.segments_n;
    x->context = "";
    if (n > 2 && !strcmp(segments[0], "contexts")) {
        x->context = context_prefix(segments[1], &x->call.arena);
        x->names_context = true;
        segments += 2;
        n -= 2;
    }
    for (*out = ROUTES; *out < ROUTES + SL_ARRAY_LEN(ROUTES); ++*out) {
        if (!path_matches((*out)->path, segments, n))
            continue;
        note_allowed(x, (*out)->method);
        if (strcmp((*out)->method, method) != 0)
            continue;
        take_placeholders(x, (*out)->path, segments);
        x->needs = (*out)->needs;
        return REGISTRY_OK;
    }
    *out = NULL;
    return *x->allow ? X_REFUSE(x, 405, "HTTP 405 Method Not Allowed")
                     : X_REFUSE(x, 404, "HTTP 404 Not Found");
}

static bool is_miss(int code)
{
    return code / 100 == 404;
}

int registry_route_serve(struct exchange *x, const struct registry_route *to)
{
    struct registry *g = x->call.registry;
    if (to->kind == ROUTE_HIT && !registry_status(g).loaded) // a schema's references may not be there yet
        (void)registry_catch_up(g);
    x->from_memory = true;
    int rc = to->kind <= ROUTE_HIT ? to->handler(x) : REGISTRY_OK;
    if (to->kind <= ROUTE_HIT && !is_miss(rc))
        return rc;
    x->from_memory = false;
    bool current = strchr(to->path, 'S') ? registry_call_resolve(&x->call) : registry_catch_up(g);
    if (!registry_status(g).loaded)
        return registry_refuse_unreadable(&x->call);
    rc = to->handler(x);
    if (!rc && x->authorized)
        sl_log(SL_INFO, "registry", "changed method=%s path=%s subject=%s user=%s from=%s", to->method,
               x->request->head.path, x->call.subject, *x->user ? x->user : "ANONYMOUS", x->request->peer);
    return is_miss(rc) && !current ? registry_refuse_unreadable(&x->call) : rc;
}
