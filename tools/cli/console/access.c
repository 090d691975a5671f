// Who a request is from. It says so in Authorization, never in a cookie: browsers give cookies to every port of a host, and send them
// along with requests that other sites make.
#include "tools/cli/console/console_private.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "engine/base/log.h"

#define SESSION_NS (SECOND * 12 * 3600)
#define OPERATOR   "(token)"

const char *const console_rights[] = {"none", "read", "write"};

static const char *bearer(const struct exchange *x)
{
    const char *said = x->head.authorization;
    return said && !strncasecmp(said, "Bearer ", 7) ? said + 7 : "";
}

static struct console_session *session_of(const struct exchange *x)
{
    for (struct console_session *s = x->k->sessions; s < x->k->sessions + CONSOLE_SESSIONS; s++)
        if (console_secret_is(s->id, bearer(x)))
            return s;
    return NULL;
}

void access_identify(struct exchange *x)
{
    const struct console_session *s = session_of(x);
    struct console_view *v = s ? s->view : x->k->own;
    if (!v)
        return;
    bool known = s || console_secret_is(x->k->token, bearer(x));
    x->right = known ? CONSOLE_WRITE : x->k->anonymous;
    x->view = x->right ? view_hold(v) : NULL;
    snprintf(x->user, sizeof(x->user), "%s", s ? s->user : known ? OPERATOR : "");
}

static void session_end(struct console_session *s)
{
    view_release(s->view);
    *s = (struct console_session){0};
}

void access_expire(struct console *k, uint64_t now)
{
    for (struct console_session *s = k->sessions; s < k->sessions + CONSOLE_SESSIONS; s++)
        if (s->view && s->until <= now)
            session_end(s);
}

// Takes the reference to `v`, and the oldest session's place when none is free.
static void session_begin(struct exchange *x, struct console_view *v, const char *user)
{
    struct console_session *s = x->k->sessions;
    for (int i = 1; i < CONSOLE_SESSIONS; i++)
        if (x->k->sessions[i].until < s->until)
            s = &x->k->sessions[i];
    session_end(s);
    console_secret_new(s->id);
    snprintf(s->user, sizeof(s->user), "%s", user);
    s->until = reactor_now(x->k->r) + SESSION_NS;
    s->view = v;
    put_text(&x->out, "session", kp_str_of(s->id));
    sl_log(SL_INFO, "console", "signed in: from=%s by=%s", x->peer, user);
}

void serve_session(struct exchange *x)
{
    put_text(&x->out, "right", kp_str_of(console_rights[x->right]));
    put_text(&x->out, "user", kp_str_of(x->user));
    put_flag(&x->out, "inside", x->k->inside);
    put_flag(&x->out, "token", x->k->own);
}

static void login_by_token(struct exchange *x, const char *given)
{
    struct console *k = x->k;
    if (k->own && (console_secret_is(k->token, given) ||
                   console_link_spend(k->token, given, reactor_wall_ms(k->r), &k->last_link_ms)))
        session_begin(x, view_hold(k->own), OPERATOR);
    else
        x_refuse(x, 403, "This is not the token, or the link was used or is older than ten minutes.");
}

void serve_login(struct exchange *x)
{
    const char *token = x_text(x, "token");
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
