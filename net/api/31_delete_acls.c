// DeleteAcls (key 31), versions 0-3: each filter is answered with the ACLs that it matched. The answer comes when the records are
// durable and every reactor has the new image.
//
// Deviations from upstream 4.3: a request has at most 10,000 filters.
#include "net/api/acls.h"

#include "proto/gen/delete_acls_request.h"
#include "proto/gen/delete_acls_response.h"

static void fill(struct req *r, const struct meta_acls *q, const struct meta_acl_item *it,
                 struct kp_delete_acls_response_delete_acls_filter_result *o)
{
    o->error_code = q->error;
    o->error_message = kp_str_of(q->message);
    if (!q->error && !acl_known(&it->acl)) {
        o->error_code = KERR_INVALID_REQUEST;
        o->error_message =
            KP_STR_LIT("The filter has an unknown resource type, pattern type, operation or permission.");
    }
    o->matching_acls = req_alloc_array(r, it->changed_n, sizeof(*o->matching_acls));
    for (uint32_t i = 0; i < it->changed_n; i++) {
        const struct acl *a = &it->changed[i];
        o->matching_acls[o->matching_acls_n++] =
            (struct kp_delete_acls_response_delete_acls_matching_acl){.error_message = KP_STR_NULL,
                                                                      .resource_type = a->resource,
                                                                      .resource_name = acls_str(a->name),
                                                                      .pattern_type = a->pattern,
                                                                      .principal = acls_str(a->principal),
                                                                      .host = acls_str(a->host),
                                                                      .operation = a->operation,
                                                                      .permission_type = a->permission};
    }
}

static void answer(struct req *r)
{
    const struct meta_acls *q = &((struct acls_change *)r->state)->q;
    struct kp_delete_acls_response out;
    kp_delete_acls_response_init(&out);
    out.filter_results_n = (int32_t)q->n;
    out.filter_results = req_alloc_array(r, q->n, sizeof(*out.filter_results));
    for (uint32_t i = 0; i < q->n; i++)
        fill(r, q, &q->items[i], &out.filter_results[i]);
    REQ_RESPOND(r, &out, delete_acls_response);
}

static void start(struct req *r)
{
    struct kp_delete_acls_request m;
    struct acls_change *c = req_alloc(r, sizeof(*c));
    r->state = c;
    if (!REQ_DECODE(r, &m, delete_acls_request))
        return;
    c->q.remove = true;
    c->q.n = (uint32_t)SL_MAX(m.filters_n, 0);
    c->q.items = req_alloc_array(r, c->q.n, sizeof(*c->q.items));
    for (uint32_t i = 0; i < c->q.n; i++) {
        const struct kp_delete_acls_request_delete_acls_filter *in = &m.filters[i];
        c->q.items[i].acl = (struct acl){.resource = in->resource_type_filter,
                                         .pattern = in->pattern_type_filter,
                                         .operation = in->operation,
                                         .permission = in->permission_type,
                                         .name = acls_text(in->resource_name_filter),
                                         .principal = acls_text(in->principal_filter),
                                         .host = acls_text(in->host_filter)};
        if (!acls_admit(r, &c->q.items[i].acl))
            return;
    }
    if (c->q.n > META_ACLS_MAX) {
        c->q.error = KERR_INVALID_REQUEST;
        c->q.message = "One request may have at most 10000 filters.";
    }
    acls_send(r, answer);
}

const struct api_handler api_delete_acls = {.key = 31, .min = 0, .max = 3, .start = start};
