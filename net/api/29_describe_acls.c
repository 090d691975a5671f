// DescribeAcls (key 29), versions 0-3: the ACLs that match a filter, by resource pattern.
//
// Deviations from upstream 4.3: the answer is sorted.
#include "net/api/acls.h"

#include "proto/gen/describe_acls_request.h"
#include "proto/gen/describe_acls_response.h"

// The texts are the image's: the answer is encoded within this turn.
static void list(struct req *r, const struct acl *filter, struct kp_describe_acls_response *out)
{
    uint32_t n, count = 0;
    const struct acl *range = acl_set_range(auth_acls(r->net), filter, &n), *last = NULL;
    for (uint32_t i = 0; i < n; i++)
        count += acl_matches(filter, &range[i]);
    struct kp_describe_acls_response_acl_description *d = req_alloc_array(r, count, sizeof(*d));
    out->resources = req_alloc_array(r, count, sizeof(*out->resources));
    for (const struct acl *a = range; a < range + n; a++) {
        if (!acl_matches(filter, a))
            continue;
        if (!last || acl_resource_cmp(last, a) != 0)
            out->resources[out->resources_n++] =
                (struct kp_describe_acls_response_describe_acls_resource){.resource_type = a->resource,
                                                                          .resource_name = acls_str(a->name),
                                                                          .pattern_type = a->pattern,
                                                                          .acls = d};
        *d++ = (struct kp_describe_acls_response_acl_description){.principal = acls_str(a->principal),
                                                                  .host = acls_str(a->host),
                                                                  .operation = a->operation,
                                                                  .permission_type = a->permission};
        out->resources[out->resources_n - 1].acls_n++;
        last = a;
    }
}

static void start(struct req *r)
{
    struct kp_describe_acls_request m;
    struct kp_describe_acls_response out;
    if (!REQ_DECODE(r, &m, describe_acls_request))
        return;
    struct acl filter = {.resource = m.resource_type_filter,
                         .pattern = m.pattern_type_filter,
                         .operation = m.operation,
                         .permission = m.permission_type,
                         .name = acls_text(m.resource_name_filter),
                         .principal = acls_text(m.principal_filter),
                         .host = acls_text(m.host_filter)};
    if (!acls_admit(r, &filter))
        return;
    kp_describe_acls_response_init(&out);
    if (auth_enabled(r->net)) {
        list(r, &filter, &out);
    } else {
        out.error_code = KERR_SECURITY_DISABLED;
        out.error_message = KP_STR_LIT("No Authorizer is configured on the broker");
    }
    REQ_RESPOND(r, &out, describe_acls_response);
}

const struct api_handler api_describe_acls = {.key = 29, .min = 0, .max = 3, .start = start};
