#include "net/api/tokens.h"

#include "net/auth/audit.h"
#include "net/auth/auth.h"
#include "net/cluster/cluster.h"

struct state {
    struct call call;
    struct meta_alter_token ask;
    tokens_respond_fn *respond;
};

bool tokens_allowed(const struct req *r)
{
    struct acl_who who = auth_who(r);
    return !who.by_token && strcmp(who.user, USER_ANONYMOUS) != 0;
}

const char *tokens_principal(struct req *r, struct kp_str type, struct kp_str name)
{
    int type_n = SL_MAX(type.n, 0), n = type_n + 1 + name.n;
    char *text = req_alloc(r, (size_t)n + 1);
    return snprintf(text, (size_t)n + 1, "%.*s:%.*s", type_n, type_n ? type.p : "", name.n, name.p) == n
               ? text
               : "";
}

const char *tokens_asker(struct req *r)
{
    return tokens_principal(r, KP_STR_LIT("User"), kp_str_of(auth_who(r).user));
}

void tokens_split(const char *principal, struct kp_str *type, struct kp_str *name)
{
    size_t n = strcspn(principal, ":");
    *type = (struct kp_str){principal, (int32_t)n};
    *name = kp_str_of(principal + n + (principal[n] != 0));
}

static void answered(struct call *c)
{
    struct state *st = SL_CONTAINER_OF(c, struct state, call);
    static const char *const done[] = {"created", "renewed", "expired"};
    if (!st->ask.error)
        audit_credential(c->req, "token", kp_str_of(st->ask.id), done[st->ask.op]);
    st->respond(c->req, &st->ask);
}

void tokens_ask(struct req *r, struct meta_alter_token what, tokens_respond_fn *respond)
{
    what.by = tokens_asker(r);
    if (!tokens_allowed(r))
        what.error = KERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    if (what.error) {
        what.token.issued_ms = what.token.max_ms = what.token.expires_ms = TOKEN_NO_TIME;
        respond(r, &what);
        return;
    }
    if (req_for_controller(r)) {
        forward_start(r);
        return;
    }
    struct state *st = req_alloc(r, sizeof(*st));
    *st = (struct state){.ask = what, .respond = respond};
    call_send(&st->call, r, net_controller_reactor(r->net), META_ALTER_TOKEN, &st->ask, answered);
}
