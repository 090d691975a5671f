// CreateDelegationToken (key 38), versions 0-3, issues a token (KIP-48, KIP-373).
//
// Deviations from Kafka 4.4: an owner must be a User with a name that can log in; Kafka lets the token of Group:x in as
// User:x. POLICY_VIOLATION beyond the limits of engine/meta/tokens.c.
#include "net/api/tokens.h"

#include "engine/auth/principal.h"
#include "net/auth/auth.h"
#include "proto/gen/create_delegation_token_request.h"
#include "proto/gen/create_delegation_token_response.h"

static void respond(struct req *r, const struct meta_alter_token *a)
{
    struct kp_create_delegation_token_response out;
    kp_create_delegation_token_response_init(&out);
    out.error_code = a->error;
    tokens_split(a->token.owner, &out.principal_type, &out.principal_name);
    if (r->version >= 3)
        tokens_split(a->by, &out.token_requester_principal_type, &out.token_requester_principal_name);
    out.issue_timestamp_ms = a->token.issued_ms;
    out.expiry_timestamp_ms = a->token.expires_ms;
    out.max_timestamp_ms = a->token.max_ms;
    if (!a->error) {
        out.token_id = kp_str_of(a->id);
        out.hmac = (struct kp_bytes){a->new_hmac, TOKEN_HMAC};
    }
    REQ_RESPOND(r, &out, create_delegation_token_response);
}

static bool is_user(struct kp_str type, struct kp_str name)
{
    return kp_str_eq(type, KP_STR_LIT("User")) && principal_name_ok(name.p, (size_t)name.n);
}

static void start(struct req *r)
{
    struct kp_create_delegation_token_request m;
    if (!REQ_DECODE(r, &m, create_delegation_token_request))
        return;
    const char **renewers = req_alloc_array(r, (size_t)m.renewers_n, sizeof(*renewers)),
               *asker = tokens_asker(r);
    bool named = m.owner_principal_name.n > 0,
         users = !named || is_user(m.owner_principal_type, m.owner_principal_name);
    struct meta_alter_token a = {
        .op = META_TOKEN_CREATE,
        .period_ms = m.max_lifetime_ms,
        .token = {.owner =
                      named ? tokens_principal(r, m.owner_principal_type, m.owner_principal_name) : asker,
                  .renewers = renewers,
                  .renewers_n = (uint32_t)m.renewers_n}};
    for (int32_t i = 0; i < m.renewers_n; i++) {
        users &= is_user(m.renewers[i].principal_type, m.renewers[i].principal_name);
        renewers[i] = tokens_principal(r, m.renewers[i].principal_type, m.renewers[i].principal_name);
    }
    if (tokens_allowed(r) && strcmp(a.token.owner, asker) != 0 &&
        !auth_may(r, ACL_CREATE_TOKENS, ACL_USER, kp_str_of(a.token.owner)))
        a.error = KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    else if (!users)
        a.error = KERR_INVALID_PRINCIPAL_TYPE;
    tokens_ask(r, a, respond);
}

const struct api_handler api_create_delegation_token = {.key = 38, .min = 0, .max = 3, .start = start};
