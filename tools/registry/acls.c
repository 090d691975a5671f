// This file reads the cluster's ACLs, and the settings that go with them, as the registry's own user.
#include "tools/registry/server_private.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/client/acl_policy.h"
#include "proto/gen/describe_acls_request.h"
#include "proto/gen/describe_acls_response.h"
#include "proto/gen/keys.h"

static int refused(struct client *c, const char *request, int16_t error)
{
    return client_fail(c, -EPROTO, "%s: %s%s", request, kerr_name(error),
                       error == KERR_CLUSTER_AUTHORIZATION_FAILED
                           ? ": the registry's own user needs Describe and DescribeConfigs on the cluster"
                           : "");
}

static struct acl_set *make_set(const struct kp_describe_acls_response *m, const struct acl_policy *policy)
{
    struct acl *acls = NULL;
    uint32_t n = 0, cap = 0;
    for (int32_t i = 0; i < m->resources_n; i++) {
        const struct kp_describe_acls_response_describe_acls_resource *r = &m->resources[i];
        for (int32_t k = 0; k < r->acls_n; k++) {
            MUST_ROOM(acls, n, cap);
            acls[n] = (struct acl){.resource = r->resource_type,
                                   .pattern = r->pattern_type,
                                   .operation = r->acls[k].operation,
                                   .permission = r->acls[k].permission_type,
                                   .name = {r->resource_name.p, r->resource_name.n},
                                   .principal = {r->acls[k].principal.p, r->acls[k].principal.n},
                                   .host = {r->acls[k].host.p, r->acls[k].host.n}};
            n += acl_concrete(&acls[n]);
        }
    }
    struct acl_set *set = must_have(acl_set_make(acls, n, policy));
    free(acls);
    return set;
}

static int read_acls(struct registry_acls *acls, struct arena *a)
{
    struct kp_describe_acls_request req = {.resource_type_filter = ACL_ANY,
                                           .resource_name_filter = KP_STR_NULL,
                                           .pattern_type_filter = ACL_ANY,
                                           .principal_filter = KP_STR_NULL,
                                           .host_filter = KP_STR_NULL,
                                           .operation = ACL_ANY,
                                           .permission_type = ACL_ANY};
    struct kp_describe_acls_response resp;
    struct client_acl_policy settings;
    int rc = client_ask(acls->client, (struct client_to){0}, KEY_DESCRIBE_ACLS, &req, &resp, a);
    if (rc)
        return rc;
    acls->authorizer = resp.error_code == KERR_SECURITY_DISABLED ? AUTHORIZER_NONE : AUTHORIZER_PRESENT;
    if (resp.error_code)
        return acls->authorizer == AUTHORIZER_NONE ? 0
                                                   : refused(acls->client, "DescribeAcls", resp.error_code);
    rc = client_read_acl_policy(acls->client, &settings, a);
    if (rc || settings.error)
        return rc ? rc : refused(acls->client, "DescribeConfigs", settings.error);
    acl_set_free(acls->set);
    acls->set = make_set(&resp, &settings.policy);
    return 0;
}

void registry_acls_refresh(struct registry_server *s, uint64_t age_ns)
{
    struct registry_acls *acls = &s->acls;
    struct arena a;
    uint64_t asked = reactor_now(s->r);
    if (s->cfg.no_authorizer)
        return;
    fiber_lock(&acls->lock);
    uint64_t began = reactor_now(s->r);
    if (!acls->tried || acls->tried + age_ns <= asked) {
        arena_init(&a, 0);
        int rc = read_acls(acls, &a);
        arena_free(&a);
        (void)snprintf(acls->error, sizeof(acls->error), "%s", rc ? client_error(acls->client) : "");
        acls->read = rc ? acls->read : began;
        // Those who have waited meanwhile share a failure, but want a success to have begun after their arrival.
        acls->tried = rc ? reactor_now(s->r) : began;
    }
    fiber_unlock(&acls->lock);
}
