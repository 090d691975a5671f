// This file authenticates a request. It says so in Authorization, never in a cookie: browsers give cookies to
// every port of a host, and send them along with requests that other sites make.
#include "tools/console/console_private.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/base/log.h"

#define SESSION_NS   (SECOND * 12 * 3600)
#define RECHECK_NS   (10 * SECOND) // between checks of a password whose session is in use
#define UNCHECKED_NS (60 * SECOND) // a session is not served for longer without one that succeeded
#define OPERATOR     "(token)"

enum { SESSIONS_OF_USER = 8, LOGINS_MAX = 8 };

static const char *const MECHANISMS[] = {"SCRAM-SHA-512", "SCRAM-SHA-256",
                                         "PLAIN"}; // those that check a password
const char *const console_rights[] = {"none", "read", "write"};

// The pages leave Authorization to a proxy that has a login of its own.
static const char *bearer(const struct exchange *x)
{
    const char *said = x->head.authorization;
    if (x->head.session)
        return x->head.session;
    return said && !strncasecmp(said, "Bearer ", 7) ? said + 7 : "";
}

// Why this connection may not carry a password. NULL: it may.
static const char *password_refusal(const struct exchange *x)
{
    if (x->k->cfg.tls.context || x->k->cfg.plaintext_passwords || httpd_is_loopback(x->peer))
        return NULL;
    return x->k->inside
               ? "Passwords and tokens from other machines need HTTPS: set sluice.console.ssl.enable or, "
                 "behind a "
                 "proxy that terminates TLS, sluice.console.plaintext.passwords."
               : "Passwords and tokens from other machines need HTTPS: start the console with --tls-cert or, "
                 "behind a proxy that terminates TLS, with --plaintext-passwords.";
}

static bool is_secured(const struct console *k)
{
    return k->cfg.guarded || k->cfg.authenticates;
}

// False: refused. Of a cluster that is not secured, the token opens nothing that the brokers' own ports do not.
static bool may_carry_token(struct exchange *x)
{
    return !is_secured(x->k) || x_may_carry_password(x);
}

static struct console_session *session_of(const struct exchange *x)
{
    for (struct console_session *s = x->k->sessions; s < x->k->sessions + CONSOLE_SESSIONS; s++)
        if (console_secret_is(s->id, bearer(x)))
            return s;
    return NULL;
}

static void session_end(struct console_session *s)
{
    view_release(s->view);
    *s = (struct console_session){0};
}

// Authenticates on a new connection. 0 with a view; -EACCES: the cluster rejects the password; other errors are logged.
static int authenticate(struct console *k, const char *mechanism, const char *user, const char *password,
                        struct console_view **out)
{
    char err[1024];
    struct link_security *login =
        link_security_as(k->cfg.security, mechanism, user, password, err, sizeof(err));
    struct console_view *v = login ? view_open(k, login, err, sizeof(err)) : NULL;
    int rc = v ? client_learn_nodes(v->client) : -EINVAL;
    if (rc && rc != -EACCES)
        SL_LOG_EVERY(1000, SL_WARN, "console", "a password cannot be checked: %s",
                     v ? client_error(v->client) : err);
    if (rc)
        view_release(v);
    *out = rc ? NULL : v;
    return rc;
}

static bool is_due(const struct exchange *x, const struct console_session *s)
{
    return s && s->mechanism && !x->k->stopping && reactor_now(x->k->r) - s->checked >= RECHECK_NS;
}

// A broker keeps serving the connections of a user who was deleted, or whose password has changed. So the session's password is checked
// again. The session may end, and its place be taken, whenever the fiber waits.
static void recheck(struct exchange *x)
{
    struct console *k = x->k;
    fiber_lock(&k->logging_in);
    struct console_session *s = session_of(x);
    if (is_due(x, s)) {
        struct console_view *fresh;
        int rc = authenticate(k, s->mechanism, link_security_get(s->view->login, "sasl.username"),
                              link_security_get(s->view->login, "sasl.password"), &fresh);
        view_release(fresh);
        s = session_of(x);
        if (s && rc == -EACCES) {
            sl_log(SL_INFO, "console", "session ended, its password is no longer valid: user=%s", s->user);
            session_end(s);
        } else if (s) {
            s->checked = reactor_now(k->r);
            s->accepted = rc ? s->accepted : s->checked;
        }
    }
    fiber_unlock(&k->logging_in);
}

bool access_identify(struct exchange *x)
{
    bool leaves = !strcmp(x->head.path, "/api/logout");
    if (!leaves && is_due(x, session_of(x)))
        recheck(x);
    const struct console_session *s = session_of(x);
    if (!leaves && s && s->mechanism && reactor_now(x->k->r) - s->accepted >= UNCHECKED_NS) {
        x_refuse(x, 502, "The console cannot reach the cluster to check this session; see its log.");
        return false;
    }
    struct console_view *v = s ? s->view : x->k->own;
    if (!v)
        return true;
    bool known = s || console_secret_is(x->k->token, bearer(x));
    if (known && !s && !may_carry_token(x))
        return false;
    x->right = known ? CONSOLE_WRITE : x->k->anonymous;
    x->view = x->right ? view_hold(v) : NULL;
    snprintf(x->user, sizeof(x->user), "%s", s ? s->user : known ? OPERATOR : "");
    return true;
}

void access_expire(struct console *k, uint64_t now)
{
    for (struct console_session *s = k->sessions; s < k->sessions + CONSOLE_SESSIONS; s++)
        if (s->view && s->until <= now)
            session_end(s);
}

// A free place, else the oldest session's. One user cannot push all others out.
static struct console_session *place_for(struct console *k, const char *user)
{
    struct console_session *oldest = k->sessions, *own = NULL;
    int owned = 0;
    for (struct console_session *s = k->sessions; s < k->sessions + CONSOLE_SESSIONS; s++) {
        if (s->until < oldest->until)
            oldest = s;
        if (!strcmp(s->user, user) && (!owned++ || s->until < own->until))
            own = s;
    }
    return owned >= SESSIONS_OF_USER ? own : oldest;
}

// Takes the reference to `v`.
static void session_begin(struct exchange *x, struct console_view *v, const char *user, const char *mechanism)
{
    struct console_session *s = place_for(x->k, user);
    session_end(s);
    console_secret_new(s->id);
    snprintf(s->user, sizeof(s->user), "%s", user);
    s->until = reactor_now(x->k->r) + SESSION_NS;
    s->view = v;
    s->mechanism = mechanism;
    s->checked = s->accepted = reactor_now(x->k->r);
    json_put_text(&x->out, "session", s->id);
    sl_log(SL_INFO, "console", "signed in: from=%s by=%s", x->peer, user);
}

static bool offered(const struct console *k, const char *mechanism)
{
    const char *list =
        k->cfg.mechanisms ? k->cfg.mechanisms : link_security_get(k->cfg.security, "sasl.mechanism");
    return cfg_protocol_sasl(link_security_protocol(k->cfg.security)) &&
           (!list || strcasestr(list, mechanism));
}

bool x_may_carry_password(struct exchange *x)
{
    const char *why = password_refusal(x);
    if (why)
        x_refuse(x, 403, "%s", why);
    return !why;
}

void serve_session(struct exchange *x)
{
    json_put_text(&x->out, "right", console_rights[x->right]);
    json_put_text(&x->out, "user", x->user);
    json_put_bool(&x->out, "inside", x->k->inside);
    json_put_bool(&x->out, "registry", decoder_has_registry(x->k->decoder));
    json_put_bool(&x->out, "token", x->k->own);
    bool password = false;
    for (size_t i = 0; i < SL_ARRAY_LEN(MECHANISMS); i++)
        password |= offered(x->k, MECHANISMS[i]);
    json_put_bool(&x->out, "password", password);
    json_put_bool(&x->out, "secured", is_secured(x->k));
    // The pages then ask for no password or token: a refusal would come after it has crossed the network.
    const char *why = password_refusal(x);
    json_put_text(&x->out, "insecure", why ? why : "");
}

static void login_by_token(struct exchange *x, const char *given)
{
    struct console *k = x->k;
    if (!may_carry_token(x))
        return;
    if (k->own && (console_secret_is(k->token, given) ||
                   console_link_spend(k->token, given, reactor_wall_ms(k->r), &k->links)))
        session_begin(x, view_hold(k->own), OPERATOR, NULL);
    else
        x_refuse(x, 403,
                 "The token is invalid, or the link was already used, or is older than ten minutes or than "
                 "the console's start.");
}

// The cluster checks the password, and the connection that it let in is the session's. False: it said no.
static bool try_mechanism(struct exchange *x, const char *mechanism, const char *user, const char *password)
{
    struct console_view *v;
    int rc = authenticate(x->k, mechanism, user, password, &v);
    if (!rc) {
        struct sbuf name = {0};
        text_show(&name, user, strlen(user), NULL);
        session_begin(x, v, sbuf_cstr(&name), mechanism);
        sbuf_free(&name);
    } else if (rc != -EACCES) {
        x_refuse(x, 502, "The console cannot reach the cluster; see its log.");
    }
    return rc != -EACCES;
}

// One at a time, and a pause after a wrong one: brokers see all guesses come from the console's address, and would slow that down.
static void login_by_password(struct exchange *x, const char *user, const char *password)
{
    struct console *k = x->k;
    bool over = false;
    if (!x_may_carry_password(x))
        return;
    if (k->logins == LOGINS_MAX) {
        x_refuse(x, 429, "Too many sign-in attempts. Try again in a moment.");
        return;
    }
    k->logins++;
    fiber_lock(&k->logging_in);
    for (size_t i = 0; i < SL_ARRAY_LEN(MECHANISMS) && !over && !k->stopping; i++)
        over = *user && password && *password && offered(k, MECHANISMS[i]) &&
               try_mechanism(x, MECHANISMS[i], user, password);
    if (!over)
        x_refuse(x, 403, "Invalid user name or password.");
    if (!over && !k->stopping)
        fiber_sleep(400 * MS);
    fiber_unlock(&k->logging_in);
    k->logins--;
}

void serve_login(struct exchange *x)
{
    const char *token = x_text(x, "token"), *user = x_text(x, "user");
    if (user)
        login_by_password(x, user, x_text(x, "password"));
    else
        login_by_token(x, token ? token : "");
    if (x->status != 200)
        SL_LOG_EVERY(1000, SL_WARN, "console", "sign-in refused: from=%s", x->peer);
}

void serve_logout(struct exchange *x)
{
    struct console_session *s = session_of(x);
    if (s)
        session_end(s);
}
