// This file decides who sends a request, and what that principal may do (R13, R14).
#include "tools/registry/server_private.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <strings.h>

#include "engine/base/base64.h"
#include "engine/base/log.h"
#include "engine/base/text.h"
#include "tools/registry/store/names.h"

#define ACLS_OLDEST_NS (60 * SECOND)
enum { CREDENTIALS_MAX = 2048 };

// ---- authentication --------------------------------------------------------------------------------------------------
static int refuse_unknown_rights(struct exchange *x)
{
    return X_REFUSE(x, REGISTRY_UNAVAILABLE, "The registry cannot read the cluster's ACLs: %s.",
                    x->server->acls.error);
}

// A registry outside a broker has to ask whether the cluster has an authorizer. Reads wait for that only until it is known.
static int admit_anonymous(struct exchange *x)
{
    struct registry_server *s = x->server;
    bool open = s->anonymous != ANONYMOUS_NONE;
    if (s->anonymous == ANONYMOUS_AUTO) {
        bool known = s->acls.authorizer != AUTHORIZER_UNKNOWN;
        if (!known || !s->acls.lock.held)
            registry_acls_refresh(s, known ? ACLS_OLDEST_NS : 0);
        if (s->acls.authorizer == AUTHORIZER_UNKNOWN)
            return refuse_unknown_rights(x);
        open = s->acls.authorizer == AUTHORIZER_NONE;
    }
    return open ? REGISTRY_OK
                : X_REFUSE(x, 401,
                           "The registry needs the name and password of a user of the cluster, or the "
                           "setting sluice.registry.anonymous.");
}

static int check_credentials(struct exchange *x, char *user, size_t n)
{
    char *password = memchr(user, ':', n);
    if (!password || memchr(user, 0, n) || password == user || password - user >= USER_MAX ||
        password + 1 == user + n)
        return X_REFUSE(x, 401, "Invalid user name or password.");
    user[n] = *password++ = 0;
    int rc = registry_login(x->server, user, password);
    if (rc == -EACCES) {
        SL_LOG_EVERY(1000, SL_WARN, "registry", "authentication failed from=%s", x->request->peer);
        return X_REFUSE(x, 401, "Invalid user name or password.");
    }
    if (rc)
        return X_REFUSE(x, REGISTRY_UNAVAILABLE,
                        "The registry cannot reach the cluster to check the password; see its log.");
    memcpy(x->user, user, (size_t)(password - user));
    return REGISTRY_OK;
}

static int sign_in(struct exchange *x, const char *authorization)
{
    const struct registry_server_config *cfg = &x->server->cfg;
    char credentials[CREDENTIALS_MAX + 1];
    if (strncasecmp(authorization, "Basic ", 6) != 0)
        return X_REFUSE(x, 401, "The registry supports only Basic authentication.");
    if (!cfg->tls.context && !cfg->plaintext_passwords && !httpd_is_loopback(x->request->peer))
        return X_REFUSE(x, REGISTRY_FORBIDDEN,
                        "Passwords from other machines need HTTPS: set sluice.registry.ssl.enable, or "
                        "sluice.registry.plaintext.passwords.");
    const char *encoded = authorization + 6 + strspn(authorization + 6, " ");
    ssize_t n = base64_get(BASE64_ANY, encoded, strlen(encoded), (uint8_t *)credentials, CREDENTIALS_MAX);
    int rc = check_credentials(x, credentials, (size_t)SL_MAX(n, 0));
    OPENSSL_cleanse(credentials, sizeof(credentials));
    return rc;
}

int registry_authenticate(struct exchange *x)
{
    const struct httpd_head *head = &x->request->head;
    // The registry has no pages. A page that seems to be its own has a name that points here (DNS rebinding), or is behind a proxy.
    if (head->origin && !(head->host && httpd_origin_fits(head) && httpd_host_fits(head->host, NULL)))
        return X_REFUSE(
            x, REGISTRY_FORBIDDEN,
            "The registry does not accept requests from web pages. A proxy must remove the Origin header.");
    // A cluster without passwords cannot check any. Clients often have some left from another registry.
    if (!head->authorization || !cfg_protocol_sasl(link_security_protocol(x->server->cfg.logins.security)))
        return admit_anonymous(x);
    return sign_in(x, head->authorization);
}

// ---- authorization ---------------------------------------------------------------------------------------------------
static struct acl_text topic_of(const char *subject)
{
    size_t suffix = text_ends_with(subject, "-value") ? strlen("-value")
                    : text_ends_with(subject, "-key") ? strlen("-key")
                                                      : 0;
    return (struct acl_text){subject, (int32_t)(strlen(subject) - suffix)};
}

static int check_acls(struct exchange *x, bool of_cluster)
{
    static const char *const operations[] = {
        [ACL_WRITE] = "Write", [ACL_DELETE] = "Delete", [ACL_ALTER_CONFIGS] = "AlterConfigs"};
    char host[ACL_HOST_MAX];
    acl_host(x->request->peer, host);
    const struct acl_who who = {.user = *x->user ? x->user : "ANONYMOUS", .host = host};
    const struct acl_set *set = x->server->acls.set;
    struct acl_text topic = topic_of(x->call.subject + registry_prefix_length(x->call.subject));
    if (of_cluster ? acl_may(set, &who, ACL_ALTER, ACL_CLUSTER, acl_text_of(ACL_CLUSTER_NAME), NULL)
                   : acl_may(set, &who, x->needs, ACL_TOPIC, topic, NULL))
        return REGISTRY_OK;
    SL_LOG_EVERY(1000, SL_WARN, "registry", "authorization failed user=%s from=%s subject=%s", who.user, host,
                 x->call.subject);
    if (of_cluster)
        return X_REFUSE(x, REGISTRY_FORBIDDEN, "User:%s needs Alter on the cluster for this change.",
                        who.user);
    return X_REFUSE(x, REGISTRY_FORBIDDEN, "User:%s needs %s on topic '%.*s' to change subject '%s'.",
                    who.user, operations[x->needs], topic.n, topic.p, x->call.subject);
}

int registry_authorize_exchange(struct registry_call *c, bool importing)
{
    struct exchange *x = SL_CONTAINER_OF(c, struct exchange, call);
    struct registry_server *s = x->server;
    SL_ASSERT(x->needs);
    if (!*x->user && s->anonymous == ANONYMOUS_READ)
        return X_REFUSE(x, 401, "A change needs the name and password of a user of the cluster.");
    registry_acls_refresh(s, 0);
    if (!s->cfg.no_authorizer && (!s->acls.read || reactor_now(s->r) - s->acls.read > ACLS_OLDEST_NS))
        return refuse_unknown_rights(x);
    int rc = REGISTRY_OK;
    if (s->acls.authorizer != AUTHORIZER_NONE && !s->acls.set)
        rc = refuse_unknown_rights(x);
    else if (s->acls.authorizer != AUTHORIZER_NONE)
        rc = check_acls(x, importing || x->needs == ACL_ALTER || registry_name_is_context(c->subject));
    x->authorized = !rc;
    return rc;
}
