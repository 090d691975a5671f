// This file implements PLAIN (RFC 4616), OAUTHBEARER (RFC 7628) and what all mechanisms share; see server.h.
//
//   PLAIN        [whom it acts for] NUL user NUL password
//   OAUTHBEARER  n,[a=NAME], ^A auth=Bearer TOKEN ^A { key=value ^A } ^A
//                A bad token is answered with a JSON object; the client says ^A, and only then the login fails.
//
// Texts for clients begin with upstream's words, which people search for and programs match.
#include "engine/auth/sasl/server_private.h"

#include "engine/auth/principal.h"
#include "engine/auth/sasl/kerberos.h"

#include <strings.h>

void sasl_server_init(struct sasl_server *s, const struct sasl_realm *realm, enum sasl_mechanism m)
{
    *s = (struct sasl_server){.realm = realm, .mechanism = m};
}

void sasl_server_free(struct sasl_server *s)
{
    struct sbuf *all[] = {&s->out, &s->user, &s->token, &s->auth_message, &s->nonce, &s->binding, &s->salt};
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++)
        sbuf_free(all[i]);
    scram_salting_end(&s->salting);
    kerberos_end(s->kerberos);
    s->kerberos = NULL;
}

enum sasl_step sasl_server_fail(struct sasl_server *s, const char *why, const char *told)
{
    s->why = why;
    sbuf_reset(&s->out);
    if (told)
        sbuf_puts(&s->out, told);
    else
        sbuf_printf(
            &s->out,
            "Authentication failed during authentication due to invalid credentials with SASL mechanism %s",
            sasl_name(s->mechanism));
    return SASL_FAILED;
}

enum sasl_step sasl_server_done(struct sasl_server *s)
{
    if (s->user.failed || s->token.failed || !principal_name_ok(sbuf_cstr(&s->user), s->user.len))
        return sasl_server_fail(
            s, "no user may have this name",
            "Authentication failed: a user's name must not be ANONYMOUS or *, or have control characters");
    return SASL_DONE;
}

// Who has given a user of sluice.users a new password in the metadata log takes the old one to be gone.
const char *sasl_server_password(const struct sasl_server *s, const struct sasl_world *w)
{
    const char *user = sbuf_cstr(&s->user);
    const char *password = s->mechanism == SASL_PLAIN ? jaas_find(s->realm->plain, "user_", user) : NULL;
    if (!password && !credentials_has(w->credentials, user))
        password = jaas_find(s->realm->users, "", user);
    return password && *password ? password : NULL;
}

// ---- PLAIN -------------------------------------------------------------------------------------------------------------
static enum sasl_step plain(struct sasl_server *s, const struct sasl_world *w, struct span rest)
{
    struct span acts_for = span_field(&rest, 0), user = span_field(&rest, 0), password = span_field(&rest, 0);
    if (!password.p || rest.p)
        return sasl_server_fail(s, "a malformed message", "Invalid SASL/PLAIN response: expected 3 tokens");
    if (!user.n)
        return sasl_server_fail(s, "no user name", "Authentication failed: username not specified");
    if (!password.n)
        return sasl_server_fail(s, "no password", "Authentication failed: password not specified");
    sbuf_append(&s->user, user.p, user.n);
    const char *right = sasl_server_password(s, w);
    s->known = right;
    right = right ? right : "";
    if (!sasl_same_secret(right, strlen(right), password.p, password.n))
        return sasl_server_fail(s,
                                s->known
                                    ? "wrong password"
                                    : "no such user in the listener's JAAS configuration or in sluice.users",
                                "Authentication failed: Invalid username or password");
    if (acts_for.n && !span_is(acts_for, sbuf_cstr(&s->user)))
        return sasl_server_fail(s, "the authorization id differs from the user name", SASL_OTHER_ID);
    return sasl_server_done(s);
}

// ---- OAUTHBEARER -------------------------------------------------------------------------------------------------------
// Its p is NULL if the message is malformed.
static struct span bearer_token(struct span rest, struct sbuf *acts_for)
{
    static const char scheme[] = "Bearer ";
    struct span token = {0}, none = {0}, pair;
    if (!span_gs2_header(&rest, acts_for) || !span_skip(&rest, "\1"))
        return none;
    while ((pair = span_field(&rest, '\1')).n) {
        if (!span_is_extension(pair))
            return none;
        if (span_skip(&pair, "auth="))
            token = pair;
    }
    if (!span_is(rest, "") || token.n < strlen(scheme) || strncasecmp(token.p, scheme, strlen(scheme)) != 0)
        return none;
    span_field(&token, ' ');
    while (span_skip(&token, " "))
        ;
    return token;
}

static enum sasl_step bearer_refusal(struct sasl_server *s, enum sasl_step step)
{
    sbuf_printf(&s->out, "{\"status\":\"invalid_token\", \"error_description\":\"The token is refused: %s\"}",
                s->why);
    return step;
}

static enum sasl_step bearer_check(struct sasl_server *s, const struct sasl_world *w, struct span token,
                                   const struct sbuf *acts_for)
{
    if (!token.p)
        return sasl_server_fail(s, "a malformed message", NULL);
    struct jwks *keys = issuer_keys(s->realm->issuer);
    s->why = jwt_check(keys, &s->realm->rules, token.p, token.n, w->now_ms, &s->user, &s->expires_ms);
    jwks_unref(keys);
    if (s->why == jwt_unknown_key)
        issuer_ask_again(s->realm->issuer);
    if (s->why)
        return bearer_refusal(s, SASL_MORE);
    s->known = true;
    if (s->expires_ms <= w->now_ms) // let in for the clocks' difference, so it has that time
        s->expires_ms += s->realm->rules.skew_ms;
    if (acts_for->len && strcmp(acts_for->data, s->user.data) != 0)
        return sasl_server_fail(s, "the authorization id differs from the user name", SASL_OTHER_ID);
    return sasl_server_done(s);
}

static enum sasl_step bearer(struct sasl_server *s, const struct sasl_world *w, struct span message)
{
    struct sbuf acts_for = {0};
    if (s->why) // whatever it says: a connection has one try
        return bearer_refusal(s, SASL_FAILED);
    enum sasl_step step = bearer_check(s, w, bearer_token(message, &acts_for), &acts_for);
    sbuf_free(&acts_for);
    return step;
}

// ---- GSSAPI ------------------------------------------------------------------------------------------------------------
static enum sasl_step gssapi(struct sasl_server *s, struct span message)
{
    if (!s->kerberos)
        s->kerberos = kerberos_begin(s->realm->kerberos, NULL);
    kerberos_take(s->kerberos, message.p, message.n);
    return SASL_WAIT;
}

enum sasl_step sasl_server_poll(struct sasl_server *s)
{
    struct sbuf *result = &s->auth_message; // only SCRAM needs that buffer
    enum sasl_step step = kerberos_result(s->kerberos, result);
    const char *text = sbuf_cstr(result);
    if (step == SASL_MORE)
        sbuf_append(&s->out, text, result->len);
    if (step != SASL_DONE)
        return step == SASL_FAILED ? sasl_server_fail(s, text, NULL) : step;
    s->known = true;
    if (strlen(text) == result->len &&
        !kerberos_rules_apply(s->realm->kerberos_rules, kerberos_default_realm(s->realm->kerberos), text,
                              &s->user))
        return sasl_server_done(s);
    sbuf_reset(&s->user);
    s->known = principal_name_ok(text, result->len) && !sbuf_puts(&s->user, text);
    return sasl_server_fail(
        s, "no rule in sasl.kerberos.principal.to.local.rules makes a name without / and @ of the principal",
        NULL);
}

enum sasl_step sasl_server_step(struct sasl_server *s, const struct sasl_world *w, const void *p, size_t n)
{
    struct span message = {n ? p : "", n};
    sbuf_reset(&s->out);
    s->steps++;
    if (s->mechanism == SASL_PLAIN)
        return plain(s, w, message);
    if (s->mechanism == SASL_GSSAPI)
        return gssapi(s, message);
    return s->mechanism == SASL_OAUTHBEARER ? bearer(s, w, message) : sasl_server_scram(s, w, message);
}
