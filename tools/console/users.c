// /api/user sets or deletes a SCRAM credential. The password is salted here, since browsers can do that only
// over HTTPS.
#include "tools/console/console_private.h"

#include <string.h>

#include "engine/auth/sasl/scram.h"
#include "engine/base/kerr.h"
#include "proto/gen/alter_user_scram_credentials_request.h"
#include "proto/gen/alter_user_scram_credentials_response.h"
#include "proto/gen/keys.h"

enum { PASSWORD_MAX = 1024 };

void serve_user(struct exchange *x)
{
    const char *name = x_text(x, "user"), *password = x_text(x, "password");
    const struct json *remove = json_member(x->in, "delete");
    bool deletes = remove && remove->type == JSON_TRUE;
    int64_t mechanism = x_number(x->in, "mechanism", SASL_SCRAM_256, SASL_SCRAM_512, 0);
    char salt[SCRAM_WORD_MAX];
    uint8_t salted[SCRAM_KEY_MAX];
    if (!x_is_signed_in(x) || (!deletes && !x_may_carry_password(x)))
        return;
    if (!name || !*name || strlen(name) > INT16_MAX || !mechanism ||
        (!deletes && (!password || !*password || strlen(password) > PASSWORD_MAX))) {
        x_refuse(x, 400, "A user needs a name, a mechanism, and a password of 1 to %d bytes.", PASSWORD_MAX);
        return;
    }
    size_t salt_n = scram_word(NULL, salt);
    if (!deletes)
        scram_salt((enum sasl_mechanism)mechanism, password, (const uint8_t *)salt, salt_n,
                   SCRAM_ITERATIONS_MIN, salted);
    struct kp_alter_user_scram_credentials_request_scram_credential_deletion gone = {kp_str_of(name),
                                                                                     (int8_t)mechanism};
    struct kp_alter_user_scram_credentials_request_scram_credential_upsertion set = {
        .name = gone.name,
        .mechanism = gone.mechanism,
        .iterations = SCRAM_ITERATIONS_MIN,
        .salt = {(const uint8_t *)salt, (int32_t)salt_n},
        .salted_password = {salted, (int32_t)scram_size((enum sasl_mechanism)mechanism)}};
    struct kp_alter_user_scram_credentials_request q = {
        .deletions = &gone, .deletions_n = deletes, .upsertions = &set, .upsertions_n = !deletes};
    struct kp_alter_user_scram_credentials_response m;
    if (client_ask(x->view->client, (struct client_to){.once = true}, KEY_ALTER_USER_SCRAM_CREDENTIALS, &q,
                   &m, &x->arena)) {
        x_lost(x);
    } else if (m.results_n < 1 || m.results[0].error_code) {
        int16_t error = (int16_t)(m.results_n < 1 ? KERR_UNKNOWN_SERVER_ERROR : m.results[0].error_code);
        struct kp_str why = m.results_n > 0 && m.results[0].error_message.n > 0 ? m.results[0].error_message
                                                                                : kp_str_of(kerr_text(error));
        x_refuse(x, error == KERR_CLUSTER_AUTHORIZATION_FAILED ? 403 : 400, "%.*s (%s)", why.n, why.p,
                 kerr_name(error));
    }
    x_changed(x, "AlterUserScramCredentials");
}
