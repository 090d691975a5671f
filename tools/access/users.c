// This file finds passwords that replace another one unnoticed or cannot be used, and deletions that would stop half-way.
#include "tools/access/vet.h"

#include <errno.h>
#include <strings.h>

#include "engine/auth/principal.h"
#include "engine/auth/sasl/realm.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/client/admin.h"
#include "proto/gen/describe_user_scram_credentials_request.h"
#include "proto/gen/describe_user_scram_credentials_response.h"
#include "proto/gen/keys.h"

struct known_user {
    uint32_t stored; // mechanisms, as bits
    bool configured; // in sluice.users of the broker that was asked
};

static int look_up(struct vet *v, struct client *c, const char *user, struct known_user *out)
{
    struct kp_describe_user_scram_credentials_request_user_name one = {kp_str_of(user)};
    const struct kp_describe_user_scram_credentials_request q = {.users = &one, .users_n = 1};
    struct kp_describe_user_scram_credentials_response m;
    int rc = client_ask(c, (struct client_to){0}, KEY_DESCRIBE_USER_SCRAM_CREDENTIALS, &q, &m, v->arena);
    *out = (struct known_user){0};
    if (rc || m.results_n != 1)
        return rc == -EPROTONOSUPPORT ? 0 : rc;
    out->configured = kp_str_eq(m.results->error_message, KP_STR_LIT(SASL_IN_USERS));
    for (int32_t i = 0; i < m.results->credential_infos_n; i++)
        if (sasl_is_scram(m.results->credential_infos[i].mechanism))
            out->stored |= 1u << m.results->credential_infos[i].mechanism;
    return 0;
}

static const char *text_of(struct vet *v, struct kp_str s)
{
    return s.n > 0 ? must_have(arena_strndup(v->arena, s.p, (size_t)s.n)) : "";
}

// A broker that sets no mechanisms is not judged, since users are created before SASL is turned on.
static bool is_disabled(struct vet *v, struct client *c, const char *mechanism)
{
    config_list all;
    bool set = false;
    if (client_learn_nodes(c) || !client_nodes_n(c))
        return false;
    // That broker may be silent, and this is only for a warning.
    const struct config_query q = {
        .to = {.route = CLIENT_NODE, .node = client_node(c, 0)->id, .no_retry = true, .timeout_ms = 2000},
        .type = RESOURCE_BROKER};
    if (client_describe_configs(c, q, &all, v->arena))
        return false;
    for (int32_t i = 0; i < all.configs_n; i++) {
        const config_entry *e = &all.configs[i];
        if (e->config_source == SOURCE_DEFAULT ||
            !text_ends_with(text_of(v, e->name), "sasl.enabled.mechanisms"))
            continue;
        if (e->value.n < 0 || strcasestr(text_of(v, e->value), mechanism))
            return false;
        set = true;
    }
    return set;
}

int vet_password(struct vet *v, struct client *c, const char *user, int only, bool is_new)
{
    struct known_user known;
    enum sasl_mechanism other = only == SASL_SCRAM_256 ? SASL_SCRAM_512 : SASL_SCRAM_256;
    const char *mechanism = only ? sasl_name((enum sasl_mechanism)only) : "SCRAM";
    if (!principal_name_ok(user, strlen(user))) {
        vet_add(v, VET_REFUSAL,
                "user '%.100s' could not log in: a name has 1 to %d bytes and no control character, and is "
                "not ANONYMOUS or *",
                user, PRINCIPAL_NAME_MAX);
        return 0;
    }
    if (vet_has_blanks(user) || !strncasecmp(user, "User:", strlen("User:")))
        vet_add(v, VET_WARNING,
                "clients must log in as exactly '%s': a name needs no User: and no blank at either end",
                user);
    int rc = look_up(v, c, user, &known);
    if (rc)
        return rc;
    if (known.stored && is_new)
        vet_add(v, VET_REFUSAL, "user %s exists: set its password instead", user);
    else if (!known.stored && known.configured)
        vet_add(v, VET_WARNING,
                "user %s is in sluice.users: the password there stops working, also with PLAIN", user);
    else if (only && (known.stored & 1u << other))
        vet_add(v, VET_WARNING, "the old password of %s still works with %s", user, sasl_name(other));
    if (is_disabled(v, c, mechanism))
        vet_add(v, VET_WARNING, "%s is not in sasl.enabled.mechanisms, so this password cannot be used yet",
                mechanism);
    return 0;
}

// Brokers refuse to delete the last credential, but by then the other one is gone.
int vet_user_deletion(struct vet *v, struct client *c, const char *user)
{
    struct known_user known;
    int rc = look_up(v, c, user, &known);
    if (known.stored && known.configured)
        vet_add(v, VET_REFUSAL, "user %s is not deleted. " SASL_REVIVES, user);
    return rc;
}
