// This file sends the three requests about ACLs. See acl.h.
#include "tools/cli/commands/acl.h"

#include <stdlib.h>

#include "proto/gen/create_acls_request.h"
#include "proto/gen/create_acls_response.h"
#include "proto/gen/delete_acls_request.h"
#include "proto/gen/delete_acls_response.h"
#include "proto/gen/describe_acls_request.h"
#include "proto/gen/describe_acls_response.h"

enum { DESCRIBE_ACLS = 29, CREATE_ACLS = 30, DELETE_ACLS = 31 };

const struct acl acl_filter_all = {.resource = ACL_ANY,
                                   .pattern = ACL_ANY,
                                   .operation = ACL_ANY,
                                   .permission = ACL_ANY,
                                   .name.n = -1,
                                   .principal.n = -1,
                                   .host.n = -1};

static void *room(struct cli *c, size_t n, size_t size)
{
    void *p = arena_array(&c->arena, n + 1, size);
    if (!p)
        sl_panic("out of memory for ACLs");
    return p;
}

void acl_list_add(struct cli *c, struct acl_list *l, const struct acl *a)
{
    if (l->n == l->cap) {
        l->cap = l->cap * 2 + 16;
        struct acl *v = room(c, l->cap, sizeof(*v));
        for (uint32_t i = 0; i < l->n; i++)
            v[i] = l->v[i];
        l->v = v;
    }
    l->v[l->n++] = *a;
}

void acl_list_sort(struct acl_list *l)
{
    uint32_t kept = 0;
    if (l->n)
        qsort(l->v, l->n, sizeof(*l->v), acl_cmp);
    for (uint32_t i = 0; i < l->n; i++)
        if (!kept || acl_cmp(&l->v[kept - 1], &l->v[i]) != 0)
            l->v[kept++] = l->v[i];
    l->n = kept;
}

uint32_t acl_producer_needs(int8_t resource)
{
    uint32_t write = 1u << ACL_WRITE | 1u << ACL_DESCRIBE;
    return resource == ACL_TOPIC ? write | 1u << ACL_CREATE : resource == ACL_TXN_ID ? write : 0;
}

uint32_t acl_consumer_needs(int8_t resource)
{
    return resource == ACL_TOPIC   ? 1u << ACL_READ | 1u << ACL_DESCRIBE
           : resource == ACL_GROUP ? 1u << ACL_READ
                                   : 0;
}

// ---- requests --------------------------------------------------------------------------------------------------------
static struct kp_str str(struct acl_text t)
{
    return (struct kp_str){t.p, t.n};
}

static struct acl_text text(struct kp_str s)
{
    return (struct acl_text){s.p, s.n};
}

static bool sound(struct acl_fault *f, int16_t error, struct kp_str message)
{
    *f = (struct acl_fault){error, message};
    return !error;
}

static bool ask(struct cli *c, int16_t api, const void *req, void *resp, struct acl_fault *f)
{
    *f = (struct acl_fault){0};
    return cli_ask(c, (struct client_to){.route = CLIENT_ANY}, api, req, resp);
}

static void add_described(struct cli *c, const struct kp_describe_acls_response_describe_acls_resource *r,
                          struct acl_list *out)
{
    for (int32_t i = 0; i < r->acls_n; i++) {
        struct acl a = {.resource = r->resource_type,
                        .pattern = r->pattern_type,
                        .name = text(r->resource_name),
                        .principal = text(r->acls[i].principal),
                        .host = text(r->acls[i].host),
                        .operation = r->acls[i].operation,
                        .permission = r->acls[i].permission_type};
        acl_list_add(c, out, &a);
    }
}

static struct kp_describe_acls_request request_for(const struct acl *a)
{
    return (struct kp_describe_acls_request){.resource_type_filter = a->resource,
                                             .resource_name_filter = str(a->name),
                                             .pattern_type_filter = a->pattern,
                                             .principal_filter = str(a->principal),
                                             .host_filter = str(a->host),
                                             .operation = a->operation,
                                             .permission_type = a->permission};
}

bool acl_describe_quietly(struct cli *c, int32_t node, const struct acl *filter, struct acl_list *out)
{
    const struct client_to to = {.route = CLIENT_NODE, .node = node, .no_retry = true};
    const struct kp_describe_acls_request req = request_for(filter);
    struct kp_describe_acls_response resp;
    if (client_ask(c->client, to, DESCRIBE_ACLS, &req, &resp, &c->arena) || resp.error_code)
        return false;
    for (int32_t k = 0; k < resp.resources_n; k++)
        add_described(c, &resp.resources[k], out);
    acl_list_sort(out);
    return true;
}

bool acl_describe(struct cli *c, const struct acl *filters, uint32_t n, struct acl_list *out,
                  struct acl_fault *f)
{
    for (uint32_t i = 0; i < n; i++) {
        const struct kp_describe_acls_request req = request_for(&filters[i]);
        struct kp_describe_acls_response resp;
        if (!ask(c, DESCRIBE_ACLS, &req, &resp, f) || !sound(f, resp.error_code, resp.error_message))
            return false;
        for (int32_t k = 0; k < resp.resources_n; k++)
            add_described(c, &resp.resources[k], out);
    }
    acl_list_sort(out);
    return true;
}

bool acl_create(struct cli *c, const struct acl *acls, uint32_t n, struct acl_fault *f)
{
    struct kp_create_acls_request req = {.creations = room(c, n, sizeof(*req.creations))};
    struct kp_create_acls_response resp;
    for (uint32_t i = 0; i < n; i++) {
        const struct acl *a = &acls[i];
        req.creations[req.creations_n++] =
            (struct kp_create_acls_request_acl_creation){.resource_type = a->resource,
                                                         .resource_name = str(a->name),
                                                         .resource_pattern_type = a->pattern,
                                                         .principal = str(a->principal),
                                                         .host = str(a->host),
                                                         .operation = a->operation,
                                                         .permission_type = a->permission};
    }
    bool ok = ask(c, CREATE_ACLS, &req, &resp, f);
    for (int32_t i = 0; ok && i < resp.results_n; i++)
        ok = sound(f, resp.results[i].error_code, resp.results[i].error_message);
    return ok;
}

bool acl_delete(struct cli *c, const struct acl *filters, uint32_t n, struct acl_list *out,
                struct acl_fault *f)
{
    struct kp_delete_acls_request req = {.filters = room(c, n, sizeof(*req.filters))};
    struct kp_delete_acls_response resp;
    for (uint32_t i = 0; i < n; i++) {
        const struct acl *a = &filters[i];
        req.filters[req.filters_n++] =
            (struct kp_delete_acls_request_delete_acls_filter){.resource_type_filter = a->resource,
                                                               .resource_name_filter = str(a->name),
                                                               .pattern_type_filter = a->pattern,
                                                               .principal_filter = str(a->principal),
                                                               .host_filter = str(a->host),
                                                               .operation = a->operation,
                                                               .permission_type = a->permission};
    }
    bool ok = ask(c, DELETE_ACLS, &req, &resp, f);
    for (int32_t i = 0; ok && i < resp.filter_results_n; i++) {
        ok = sound(f, resp.filter_results[i].error_code, resp.filter_results[i].error_message);
        for (int32_t k = 0; ok && k < resp.filter_results[i].matching_acls_n; k++) {
            const struct kp_delete_acls_response_delete_acls_matching_acl *m =
                &resp.filter_results[i].matching_acls[k];
            struct acl a = {.resource = m->resource_type,
                            .pattern = m->pattern_type,
                            .name = text(m->resource_name),
                            .principal = text(m->principal),
                            .host = text(m->host),
                            .operation = m->operation,
                            .permission = m->permission_type};
            ok = sound(f, m->error_code, m->error_message);
            acl_list_add(c, out, &a);
        }
    }
    acl_list_sort(out);
    return ok;
}
