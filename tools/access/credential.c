#include "tools/access/credential.h"

#include <errno.h>

#include "engine/base/kerr.h"
#include "proto/gen/alter_user_scram_credentials_request.h"
#include "proto/gen/alter_user_scram_credentials_response.h"
#include "proto/gen/keys.h"

void user_salt(struct user_credential *u, const char *password)
{
    if (!u->salt_n)
        u->salt_n = scram_word(NULL, (char *)u->salt);
    scram_salt(u->mechanism, password, u->salt, u->salt_n, u->iterations, u->salted);
}

// A request may name a user once, so each mechanism takes its own.
int user_send(struct client *c, struct client_to to, const struct user_credential *u, struct kp_str *message,
              struct arena *a)
{
    struct kp_alter_user_scram_credentials_request_scram_credential_deletion gone = {kp_str_of(u->name),
                                                                                     (int8_t)u->mechanism};
    struct kp_alter_user_scram_credentials_request_scram_credential_upsertion set = {
        .name = gone.name,
        .mechanism = gone.mechanism,
        .iterations = u->iterations,
        .salt = {u->salt, (int32_t)u->salt_n},
        .salted_password = {u->salted, (int32_t)scram_size(u->mechanism)}};
    struct kp_alter_user_scram_credentials_request q = {.deletions = &gone,
                                                        .deletions_n = !u->iterations,
                                                        .upsertions = &set,
                                                        .upsertions_n = u->iterations > 0};
    struct kp_alter_user_scram_credentials_response m;
    int rc = client_ask(c, to, KEY_ALTER_USER_SCRAM_CREDENTIALS, &q, &m, a);
    if (rc)
        return rc;
    *message = m.results_n > 0 ? m.results[0].error_message : KP_STR_NULL;
    if (m.results_n > 0 && m.results[0].error_code >= 0)
        return m.results[0].error_code;
    return client_fail(c, -EPROTO, "user %s: %s: %.*s", u->name, kerr_name(KERR_UNKNOWN_SERVER_ERROR),
                       SL_MAX(message->n, 0), message->n > 0 ? message->p : "");
}
