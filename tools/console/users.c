// /api/acl adds an ACL, and /api/user sets or deletes a SCRAM user. They take what a person has typed, and check it as the commands do.
// The password is salted here, since browsers can do that only over HTTPS.
#include "tools/console/console_private.h"

#include "engine/base/kerr.h"
#include "proto/gen/create_acls_request.h"
#include "proto/gen/create_acls_response.h"
#include "proto/gen/keys.h"
#include "tools/access/credential.h"
#include "tools/access/vet.h"

// `done`: what was changed before.
static void refuse(struct exchange *x, int16_t error, struct kp_str message, const char *done)
{
    struct kp_str why = message.n > 0 ? message : kp_str_of(kerr_text(error));
    x_refuse(x, error == KERR_CLUSTER_AUTHORIZATION_FAILED ? 403 : 400, "%s%.*s (%s)", done, why.n, why.p,
             kerr_name(error));
}

static void create_acl(struct exchange *x, const struct acl *a)
{
    struct kp_create_acls_request_acl_creation one = {.resource_type = a->resource,
                                                      .resource_name = {a->name.p, a->name.n},
                                                      .resource_pattern_type = a->pattern,
                                                      .principal = {a->principal.p, a->principal.n},
                                                      .host = {a->host.p, a->host.n},
                                                      .operation = a->operation,
                                                      .permission_type = a->permission};
    const struct kp_create_acls_request q = {.creations = &one, .creations_n = 1};
    struct kp_create_acls_response m;
    if (client_ask(x->view->client, (struct client_to){.once = true}, KEY_CREATE_ACLS, &q, &m, &x->arena))
        x_lost_change(x);
    else if (m.results_n != 1)
        refuse(x, KERR_UNKNOWN_SERVER_ERROR, KP_STR_NULL, "");
    else if (m.results->error_code)
        refuse(x, m.results->error_code, m.results->error_message, "");
    x_changed(x, "CreateAcls");
}

// NULL: it is missing, or too long for a request.
static const char *word(const struct exchange *x, const char *name)
{
    return x_string(x->in, name).n < INT16_MAX - (int)sizeof("User:") ? x_text(x, name) : NULL;
}

void serve_acl(struct exchange *x)
{
    struct vet v = {.arena = &x->arena};
    const char *principal = word(x, "principal"), *host = word(x, "host"), *name = word(x, "name");
    int8_t resource = (int8_t)x_number(x->in, "resource", ACL_TOPIC, ACL_RESOURCES - 1, 0);
    struct acl a = {.operation = (int8_t)x_number(x->in, "operation", ACL_ALL, ACL_OPERATIONS - 1, 0),
                    .permission = (int8_t)x_number(x->in, "permission", ACL_DENY, ACL_ALLOW, 0)};
    if (!x_is_signed_in(x))
        return;
    if (!principal || !host || !name || !resource || !a.operation || !a.permission) {
        x_refuse(x, 400,
                 "An ACL has principal, host and name, and the protocol's numbers for resource, operation "
                 "and permission.");
        return;
    }
    a.principal = vet_read_principal(&v, principal);
    a.host = vet_read_host(&v, host);
    vet_read_resource(&a, resource, name);
    vet_acl(&v, &a);
    if (x_vetted(x, &v, 0))
        create_acl(x, &a);
}

// Without a password it deletes. `only`: a mechanism, or 0 for both.
static void alter_user(struct exchange *x, const char *name, const char *password, int only)
{
    char done[64] = "";
    for (enum sasl_mechanism m = SASL_SCRAM_256; m <= SASL_SCRAM_512 && x->status == 200; m++) {
        struct user_credential u = {
            .name = name, .mechanism = m, .iterations = password ? SCRAM_ITERATIONS_MIN : 0};
        struct kp_str message;
        if (only && only != (int)m)
            continue;
        if (password)
            user_salt(&u, password);
        int error = user_send(x->view->client, (struct client_to){.once = true}, &u, &message, &x->arena);
        if (error < 0)
            x_lost_change(x);
        else if (!error)
            (void)snprintf(done, sizeof(done), "Only %s was %s. ", sasl_name(m),
                           password ? "set" : "deleted");
        else if (error != KERR_RESOURCE_NOT_FOUND)
            refuse(x, (int16_t)error, message, done);
    }
    if (x->status == 200 && !*done)
        x_refuse(x, 404, "There is no such SCRAM user.");
    x_changed(x, "AlterUserScramCredentials");
}

void serve_user(struct exchange *x)
{
    struct vet v = {.arena = &x->arena};
    bool deletes = x_flag(x, "delete");
    const char *name = word(x, "user"), *password = deletes ? NULL : x_text(x, "password");
    int only = (int)x_number(x->in, "mechanism", SASL_SCRAM_256, SASL_SCRAM_512, 0);
    if (!x_is_signed_in(x) || (!deletes && !x_may_carry_password(x)))
        return;
    if (!name || !*name || (!only && json_member(x->in, "mechanism")) ||
        (!deletes && (!password || !*password || strlen(password) > USER_PASSWORD_MAX))) {
        x_refuse(x, 400, "A user needs a name and a password of 1 to %d bytes, and may name one mechanism.",
                 USER_PASSWORD_MAX);
        return;
    }
    int rc = deletes ? vet_user_deletion(&v, x->view->client, name)
                     : vet_password(&v, x->view->client, name, only, x_flag(x, "new"));
    if (x_vetted(x, &v, rc) && (!deletes || x_confirmed(x)))
        alter_user(x, name, password, only);
}
