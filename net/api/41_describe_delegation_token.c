// DescribeDelegationToken (key 41), versions 0-3, lists tokens (KIP-48, KIP-373).
//
// Deviations from Kafka 4.4: the HMAC is the token's password, so only its owner, its requester and its renewers get it. Who
// sees a token by a right to describe gets an empty one.
#include "net/api/tokens.h"

#include "net/auth/auth.h"
#include "proto/gen/describe_delegation_token_request.h"
#include "proto/gen/describe_delegation_token_response.h"

typedef struct kp_describe_delegation_token_response_described_delegation_token out_token;

static bool is_in(const struct api_set *principals, const char *one)
{
    return api_set_get(principals, one, strlen(one)) != UINT32_MAX;
}

static bool is_of_any(const struct delegation_token *t, const struct api_set *principals)
{
    for (uint32_t i = 0; i < t->renewers_n; i++)
        if (is_in(principals, t->renewers[i]))
            return true;
    return is_in(principals, t->owner) || is_in(principals, t->requester);
}

// `secret` NULL: without its HMAC.
static void show(struct req *r, const struct delegation_token *t, const char *secret, out_token *o)
{
    kp_describe_delegation_token_response_described_delegation_token_init(o);
    tokens_split(t->owner, &o->principal_type, &o->principal_name);
    if (r->version >= 3)
        tokens_split(t->requester, &o->token_requester_principal_type, &o->token_requester_principal_name);
    o->issue_timestamp = t->issued_ms;
    o->expiry_timestamp = t->expires_ms;
    o->max_timestamp = t->max_ms;
    o->token_id = kp_str_of(t->id);
    o->renewers = req_alloc_array(r, t->renewers_n, sizeof(*o->renewers));
    o->renewers_n = (int32_t)t->renewers_n;
    for (uint32_t i = 0; i < t->renewers_n; i++)
        tokens_split(t->renewers[i], &o->renewers[i].principal_type, &o->renewers[i].principal_name);
    if (secret) {
        uint8_t *hmac = req_alloc(r, TOKEN_HMAC);
        token_hmac(secret, t->id, hmac);
        o->hmac = (struct kp_bytes){hmac, TOKEN_HMAC};
    }
}

static void list(struct req *r, const struct kp_describe_delegation_token_request *m, const char *secret,
                 struct kp_describe_delegation_token_response *out)
{
    const struct credentials *c = net_image(r->net)->credentials;
    const char *asker = tokens_asker(r);
    int64_t gone_ms =
        reactor_wall_ms(r->net->r) - cfg_int(r->net->cfg.cfg, CFG_DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS);
    struct api_set owners;
    api_set_init(r, &owners, (uint32_t)SL_MAX(m->owners_n, 0));
    for (int32_t i = 0; i < m->owners_n; i++) {
        const char *one = tokens_principal(r, m->owners[i].principal_type, m->owners[i].principal_name);
        api_set_put(&owners, one, strlen(one), 0);
    }
    out->tokens = req_alloc_array(r, c->tokens_n, sizeof(*out->tokens));
    for (const struct delegation_token *t = c->tokens; t < c->tokens + c->tokens_n; t++) {
        if (token_expired(t, gone_ms) || (m->owners_n >= 0 && !is_of_any(t, &owners)))
            continue;
        bool his = token_renewed_by(t, asker) || !strcmp(t->requester, asker);
        if (his || auth_sees(r, ACL_DESCRIBE, ACL_TOKEN, kp_str_of(t->id)) ||
            auth_sees(r, ACL_DESCRIBE_TOKENS, ACL_USER, kp_str_of(t->owner)))
            show(r, t, his ? secret : NULL, &out->tokens[out->tokens_n++]);
    }
}

static void start(struct req *r)
{
    struct kp_describe_delegation_token_request m;
    struct kp_describe_delegation_token_response out = {0};
    const char *secret = cfg_str(r->net->cfg.cfg, CFG_DELEGATION_TOKEN_SECRET_KEY);
    if (!REQ_DECODE(r, &m, describe_delegation_token_request))
        return;
    if (!tokens_allowed(r))
        out.error_code = KERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    else if (!secret || !*secret)
        out.error_code = KERR_DELEGATION_TOKEN_AUTH_DISABLED;
    else
        list(r, &m, secret, &out);
    REQ_RESPOND(r, &out, describe_delegation_token_response);
}

const struct api_handler api_describe_delegation_token = {.key = 41, .min = 0, .max = 3, .start = start};
