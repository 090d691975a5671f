// DescribeUserScramCredentials (key 50), version 0 (KIP-554): mechanisms and iterations of the metadata log's users.
//
// Deviation from Kafka: the result for a single name that is in sluice.users has the message SASL_IN_USERS, also without an error.
#include "net/api/common.h"

#include "engine/auth/sasl/credentials.h"
#include "engine/auth/sasl/realm.h"
#include "proto/gen/describe_user_scram_credentials_request.h"
#include "proto/gen/describe_user_scram_credentials_response.h"

typedef struct kp_describe_user_scram_credentials_response_describe_user_scram_credentials_result out_user;

typedef struct kp_describe_user_scram_credentials_response answer;

static out_user described(struct req *r, struct kp_str name)
{
    out_user o = {.user = name, .error_message = KP_STR_LIT("")};
    const char *text = api_cstr(r, name);
    o.credential_infos = req_alloc_array(r, 2, sizeof(*o.credential_infos));
    for (enum sasl_mechanism m = SASL_SCRAM_256; m <= SASL_SCRAM_512 && strlen(text) == (size_t)name.n; m++) {
        const struct scram_user *u = credentials_user(net_image(r->net)->credentials, text, m);
        if (!u)
            continue;
        o.credential_infos[o.credential_infos_n].mechanism = (int8_t)m;
        o.credential_infos[o.credential_infos_n++].iterations = u->iterations;
    }
    if (!o.credential_infos_n) {
        o.error_code = KERR_RESOURCE_NOT_FOUND;
        o.error_message = api_text(r, "Attempt to describe a user credential that does not exist: %s", text);
    }
    return o;
}

// It parses sluice.users, which would take too long for each of many names.
static out_user described_alone(struct req *r, struct kp_str name)
{
    out_user o = described(r, name);
    if (sasl_is_in_users(r->net->cfg.cfg, api_cstr(r, name)))
        o.error_message = KP_STR_LIT(SASL_IN_USERS);
    return o;
}

static void describe_all(struct req *r, answer *out)
{
    const struct credentials *c = net_image(r->net)->credentials;
    uint32_t n = c ? c->users_n : 0;
    out->results = req_alloc_array(r, n, sizeof(*out->results));
    for (uint32_t i = 0; i < n; i++)
        if (!i || strcmp(c->users[i - 1].name, c->users[i].name) != 0)
            out->results[out->results_n++] = described(r, kp_str_of(c->users[i].name));
}

static void describe_named(struct req *r, const struct kp_describe_user_scram_credentials_request *m,
                           answer *out)
{
    struct api_set seen;
    out->results = req_alloc_array(r, (size_t)m->users_n, sizeof(*out->results));
    api_set_init(r, &seen, (uint32_t)m->users_n);
    for (int32_t i = 0; i < m->users_n; i++) {
        struct kp_str name = m->users[i].name;
        uint32_t at = api_set_put(&seen, name.p, (size_t)name.n, (uint32_t)out->results_n);
        if (at == (uint32_t)out->results_n)
            out->results[out->results_n++] = m->users_n == 1 ? described_alone(r, name) : described(r, name);
        else
            out->results[at] = (out_user){
                .user = name,
                .error_code = KERR_DUPLICATE_RESOURCE,
                .error_message = api_text(
                    r, "Cannot describe SCRAM credentials for the same user twice in a single request: %.*s",
                    name.n, name.p)};
    }
}

static void start(struct req *r)
{
    struct kp_describe_user_scram_credentials_request m;
    answer out = {.error_message = KP_STR_LIT("")};
    if (!REQ_DECODE(r, &m, describe_user_scram_credentials_request))
        return;
    if (m.users_n > 0)
        describe_named(r, &m, &out);
    else
        describe_all(r, &out);
    REQ_RESPOND(r, &out, describe_user_scram_credentials_response);
}

const struct api_handler api_describe_user_scram_credentials = {
    .key = 50, .min = 0, .max = 0, .start = start};
