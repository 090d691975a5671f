// This file runs SASL on a connection (KIP-43, KIP-152, KIP-368); see login.h.
//
//   OPENS ──SaslHandshake 1──► FRAMED ──SaslAuthenticate...──► SESSION ──SaslHandshake 1──► FRAMED ...
//     └────SaslHandshake 0──► BARE ────bare messages...───────►┘
//
// These are ordinary requests, which start in order; so a second login needs no machinery of its own. Any other request outside of a
// session ends the connection. A refusal is answered after connection.failed.authentication.delay.ms, and ends it too.
//
// Guessing is limited by address and user name (failures.h). Beyond the rate the outcome of an attempt, good or bad alike, waits for
// its turn; if there is none, the connection is closed without it.
//
// A session is checked when a request starts, not when it is read: what was sent ahead dies with it. At its end a waiting fetch is
// ended with what it has, and any other request that has started gets its response, as in Kafka: a JoinGroup may wait for minutes.
// A quiet connection stays, and may log in again.
#include "net/login/login_private.h"

#include "engine/auth/sasl/kerberos.h"
#include "engine/base/hash.h"
#include "engine/base/time_units.h"
#include "net/login/failures.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/sasl_authenticate_response.h"
#include "proto/gen/sasl_handshake_response.h"

#include <stdio.h>
#include <stdlib.h>

#define RENEW_APART_NS (1000 * MS)
#define LINGER_NS      (500 * MS)
#define LOOK_AGAIN_NS  (50 * MS)
#define SESSION_MAX_MS (INT64_C(1) << 40)
enum { OPENINGS_MAX = 16 };

// ---- answers -----------------------------------------------------------------------------------------------------------
static void answer_handshake(struct req *r, int16_t error, const struct sasl_realm *realm)
{
    struct kp_str names[SASL_MECHANISMS];
    struct kp_sasl_handshake_response m = {.error_code = error, .mechanisms = names};
    for (uint32_t i = 0; realm && i < realm->offered_n; i++)
        names[m.mechanisms_n++] = kp_str_of(sasl_name(realm->offered[i]));
    REQ_RESPOND(r, &m, sasl_handshake_response);
}

static void answer_error(struct req *r, int16_t error, const char *text)
{
    struct kp_sasl_authenticate_response m = {.error_code = error, .error_message = kp_str_of(text)};
    REQ_RESPOND(r, &m, sasl_authenticate_response);
}

static void refuse_api_versions(struct req *r, int16_t error)
{
    struct kp_api_versions_response m;
    kp_api_versions_response_init(&m);
    m.error_code = error;
    req_respond_as(r, &m, r->version < 0 || r->version > r->api->max ? 0 : r->version,
                   (kp_size_fn)kp_api_versions_response_size, (kp_encode_fn)kp_api_versions_response_encode);
}

static struct req *take_pending(struct login *g)
{
    struct req *r = g->pending;
    g->pending = NULL;
    g->conn->on_close = NULL;
    conn_wake(g->conn); // its next frame may be here already
    return r;
}

static void answer_message(struct login *g, int64_t session_ms)
{
    const struct sbuf *out = &g->sasl.out;
    struct kp_sasl_authenticate_response m = {
        .error_message = KP_STR_LIT(""),
        .auth_bytes = {(const uint8_t *)sbuf_cstr(out), (int32_t)out->len},
        .session_lifetime_ms = session_ms};
    struct req *r = take_pending(g);
    if (g->phase == LOGIN_BARE)
        req_respond_bare(r, m.auth_bytes.p, out->len);
    else
        REQ_RESPOND(r, &m, sasl_authenticate_response);
}

// ---- refusals ----------------------------------------------------------------------------------------------------------
static void delay_over(struct timer *t)
{
    struct login *g = SL_CONTAINER_OF(t, struct login, delay);
    struct conn *c = g->conn;
    if (g->phase == LOGIN_REFUSED) {
        conn_end(c, NULL, true);
        return;
    }
    struct req *r = take_pending(g);
    req_waited_as_asked(r, g->asked_at);
    c->ops++;
    if (g->phase == LOGIN_BARE)
        req_respond_none(r);
    else if (r->key == KEY_SASL_HANDSHAKE)
        answer_handshake(r, g->refusal, g->refusal == KERR_ILLEGAL_SASL_STATE ? NULL : g->listener->realm);
    else if (r->key == KEY_API_VERSIONS)
        refuse_api_versions(r, g->refusal);
    else
        answer_error(r, g->refusal, sbuf_cstr(&g->sasl.out));
    // kafka-python drops an answer that comes together with the end of its connection.
    timer_set(c->net->r, t, reactor_now(c->net->r) + (g->phase == LOGIN_BARE ? 0 : LINGER_NS));
    g->phase = LOGIN_REFUSED;
    c->ops--;
}

static void cut_delay(struct conn *c)
{
    if (c->closing)
        timer_set(c->net->r, &c->login->delay, reactor_now(c->net->r));
}

// Each one is logged, until its address fails more often than it may.
static void note_failure(struct login *g, const char *mechanism, const char *why)
{
    static struct sl_log_every beyond_rate;
    struct conn *c = g->conn;
    uint64_t unlogged = 0;
    char more[48] = "";
    if (g->failed)
        return;
    reactor_count(c->net->r, METRIC_LOGINS_FAILED, 1);
    lockout_note_authentication(
        c,
        "check the client's sasl.mechanism and sasl.jaas.config. Search the broker's log for `login failed`");
    if (!login_failed(c) && !sl_log_every_due(&beyond_rate, 100, &unlogged))
        return;
    if (unlogged)
        snprintf(more, sizeof(more), " suppressed=%llu", (unsigned long long)unlogged);
    sl_log(SL_WARN, "login", "failed: %s; host=%s listener=%s mechanism=%s user=%.200s client=%s%s", why,
           c->peer, c->listener->name, mechanism, g->sasl.known ? sbuf_cstr(&g->sasl.user) : "?",
           g->pending->client, more);
}

static void refuse(struct login *g, int16_t error)
{
    struct net *n = g->conn->net;
    g->pending->body_len = 0;
    req_keep_body(g->pending); // its frame's memory does not wait with it
    g->refusal = error;
    g->conn->on_close = cut_delay;
    timer_set(n->r, &g->delay,
              g->asked_at +
                  (uint64_t)cfg_int(n->cfg.cfg, CFG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS) * MS);
}

// ---- the session -------------------------------------------------------------------------------------------------------
static const char *session_over(struct conn *c)
{
    reactor_count(c->net->r, METRIC_SESSIONS_EXPIRED, 1);
    return "its session has ended, and it did not re-authenticate (connections.max.reauth.ms, or its token's "
           "end)";
}

static bool is_fetch(const struct list_node *n)
{
    int16_t key = list_entry(n, struct req, node)->key;
    return key == KEY_FETCH || key == KEY_SHARE_FETCH;
}

// A fetch can be ended only once it waits, and is the first of its connection.
static void expired(struct timer *t)
{
    struct login *g = SL_CONTAINER_OF(t, struct login, expiry);
    struct conn *c = g->conn;
    bool fetches = false;
    list_foreach(n, &c->requests) fetches |= is_fetch(n);
    if (c->closing || g->pending || !fetches)
        return;
    timer_set(c->net->r, t, reactor_now(c->net->r) + LOOK_AGAIN_NS);
    if (c->on_close && is_fetch(list_first(&c->requests)))
        c->on_close(c);
}

// Revoked, or given an earlier end than the session was told.
static bool token_gone(const struct login *g)
{
    struct net *n = g->conn->net;
    const struct delegation_token *t =
        g->token ? credentials_token(net_image(n)->credentials, g->token) : NULL;
    return g->token && (!t || token_expired(t, reactor_wall_ms(n->r)));
}

// Kafka lets a deleted user go on. Here that holds only where nodes connect: without them, nobody could create their user again.
static bool ends_with_user(const struct login *g)
{
    const struct conn *c = g->conn;
    const struct meta_image *img = net_image(c->net);
    const struct cfg_listener *between = cfg_inter_broker(c->net->cfg.cfg);
    bool of_nodes = c->listener->controller || (between && strcmp(between->name, c->listener->name) == 0);
    return sasl_is_scram(g->sasl.mechanism) && !g->token && img &&
           credentials_has(img->credentials, c->user) && !(of_nodes && cfg_clustered(c->net->cfg.cfg));
}

// A token that has only reached its end is no revocation: its session ends like any other.
void login_tick(struct conn *c)
{
    struct login *g = c->login;
    bool was_gone = g->user_was_gone; // One tick's grace lets a user who deletes themself finish that.
    g->user_was_gone = g->ends_with_user && !credentials_has(net_image(c->net)->credentials, c->user);
    if (was_gone && g->user_was_gone)
        conn_close(c, "its user was deleted");
    else if (token_gone(g) && reactor_wall_ms(c->net->r) < g->token_ends_ms && !list_empty(&c->requests) &&
             !g->pending)
        conn_close(c, session_over(c));
}

// 0: for ever.
static int64_t session_length_ms(const struct login *g)
{
    int64_t ms = SL_MAX(g->listener->realm->session_ms[g->sasl.mechanism], INT64_C(0));
    if (g->sasl.expires_ms) {
        int64_t rest = SL_MAX(g->sasl.expires_ms - reactor_wall_ms(g->conn->net->r), INT64_C(1));
        ms = ms ? SL_MIN(ms, rest) : rest;
    }
    return SL_MIN(ms, SESSION_MAX_MS);
}

static void begin_session(struct login *g)
{
    struct conn *c = g->conn;
    int64_t ms = session_length_ms(g);
    if (c->logs_in)
        conn_set_user(c, g->sasl.user.data, g->sasl.user.len);
    free(g->token);
    g->token = g->sasl.token.len ? sbuf_steal(&g->sasl.token) : NULL;
    g->token_ends_ms = g->sasl.expires_ms;
    g->ends_with_user = ends_with_user(g);
    c->by_token = g->token;
    c->mechanism = sasl_name(g->sasl.mechanism);
    c->logs_in = false;
    login_welcome(g);
    g->ends = ms ? reactor_now(c->net->r) + (uint64_t)ms * MS : 0;
    timer_cancel(c->net->r, &g->expiry);
    if (ms)
        timer_set(c->net->r, &g->expiry, g->ends);
    reactor_count(c->net->r, METRIC_LOGINS, 1);
    sl_log(SL_DEBUG, "login", "logged in: host=%s listener=%s mechanism=%s user=%s", c->peer,
           c->listener->name, c->mechanism, c->user);
    answer_message(g, ms);
    g->phase = LOGIN_SESSION;
    sasl_server_free(&g->sasl);
}

// ---- requests ----------------------------------------------------------------------------------------------------------
bool login_is_bare(const struct conn *c)
{
    return c->logs_in && c->login->phase == LOGIN_BARE;
}

static void take_request(struct login *g, struct req *r)
{
    g->pending = r;
    g->asked_at = reactor_now(r->net->r);
}

bool login_admits(struct req *r)
{
    struct conn *c = r->conn;
    struct login *g = c->login;
    if (g->phase == LOGIN_SESSION) {
        bool over = (g->ends && reactor_now(r->net->r) >= g->ends) || token_gone(g);
        if (!over || r->key == KEY_SASL_HANDSHAKE)
            return true;
        req_close(r, session_over(c));
        return false;
    }
    if (g->phase == LOGIN_REFUSED) {
        req_close(r, "a request after its authentication failed");
        return false;
    }
    if (g->phase == LOGIN_OPENS && ++g->openings > OPENINGS_MAX) {
        req_close(r, "it keeps sending ApiVersions and does not authenticate");
        return false;
    }
    r->counted = true; // it has no user whose quota it could use up
    bool is_opening = r->key == KEY_API_VERSIONS || r->key == KEY_SASL_HANDSHAKE;
    if (g->phase == LOGIN_OPENS ? is_opening : r->key == KEY_SASL_AUTHENTICATE)
        return true;
    SL_LOG_EVERY(1000, SL_WARN, "login",
                 "%s sent %s before authenticating on listener %s: it needs security.protocol=%s, a "
                 "sasl.mechanism and credentials; client=%s",
                 c->peer, kp_api_find(r->key)->name, c->listener->name,
                 c->wire.tls ? "SASL_SSL" : "SASL_PLAINTEXT", r->client);
    lockout_note_authentication(
        c, "the client does not authenticate: set its security.protocol and sasl.mechanism");
    if (is_opening) { // a client would take a bare close for a network fault, and try again
        take_request(g, r);
        refuse(g, KERR_ILLEGAL_SASL_STATE);
    } else {
        req_close(r, "a request before authentication");
    }
    return false;
}

static bool may_renew(struct login *g, const struct req *r)
{
    uint64_t now = reactor_now(r->net->r);
    if (!g->ends || r->version == 0 || (g->renewed_at && now - g->renewed_at < RENEW_APART_NS))
        return false;
    g->renewed_at = now;
    return true;
}

void login_handshake(struct req *r, struct kp_str mechanism)
{
    struct conn *c = r->conn;
    struct login *g = c->login;
    if (!g)
        SL_LOG_EVERY(1000, SL_WARN, "login",
                     "%s tries to authenticate on listener %s, which has no SASL: it needs "
                     "security.protocol=%s, or another listener; client=%s",
                     c->peer, c->listener->name, c->wire.tls ? "SSL" : "PLAINTEXT", r->client);
    if (!g || (g->phase == LOGIN_SESSION && !may_renew(g, r))) {
        answer_handshake(r, KERR_ILLEGAL_SASL_STATE, NULL);
        return;
    }
    r->counted = true; // as in Kafka, no quota holds up a re-authentication, which a follower needs too
    int m = sasl_find(mechanism.p, (size_t)mechanism.n);
    if (!sasl_realm_offers(g->listener->realm, m)) {
        take_request(g, r);
        note_failure(g, m < 0 ? "?" : sasl_name((enum sasl_mechanism)m),
                     "the client's sasl.mechanism is not in sasl.enabled.mechanisms");
        refuse(g, KERR_UNSUPPORTED_SASL_MECHANISM);
        return;
    }
    sasl_server_init(&g->sasl, g->listener->realm, (enum sasl_mechanism)m);
    g->phase = r->version ? LOGIN_FRAMED : LOGIN_BARE;
    answer_handshake(r, KERR_NONE, g->listener->realm);
}

// A connection has one principal for all its life: fetch sessions and quotas count on that.
static enum sasl_step check_same(struct login *g)
{
    const struct conn *c = g->conn;
    struct sasl_server *s = &g->sasl;
    bool same_user = !strcmp(c->user, s->user.data);
    if (same_user && !strcmp(c->mechanism, sasl_name(s->mechanism)))
        return SASL_DONE;
    s->why = "it re-authenticated as another user or with another mechanism";
    sbuf_reset(&s->out);
    if (same_user)
        sbuf_printf(&s->out,
                    "SASL mechanism '%s' requested by client is not supported for re-authentication of "
                    "mechanism '%s'",
                    sasl_name(s->mechanism), c->mechanism);
    else
        sbuf_printf(&s->out,
                    "Cannot change principals during re-authentication from User.%.200s: User.%.200s",
                    c->user, s->user.data);
    return SASL_FAILED;
}

static void respond(struct login *g, enum sasl_step step)
{
    if (g->sasl.why) // of OAUTHBEARER a message before the end, which a client need not wait for
        note_failure(g, sasl_name(g->sasl.mechanism), g->sasl.why);
    if (step == SASL_DONE)
        begin_session(g);
    else if (step == SASL_MORE)
        answer_message(g, 0);
    else
        refuse(g, KERR_SASL_AUTHENTICATION_FAILED);
}

// ---- guessing ----------------------------------------------------------------------------------------------------------
static struct login_source name_of(const struct login *g)
{
    return (struct login_source){g->conn->peer, g->conn->listener->name,
                                 sl_hash64(g->sasl.user.data, g->sasl.user.len, 0) | 1};
}

static void name_turn_came(struct timer *t)
{
    struct login *g = SL_CONTAINER_OF(t, struct login, name_turn);
    req_waited_as_asked(g->pending, g->asked_at);
    if (g->conn->closing || g->outcome == SASL_DONE)
        login_failures_give_back(g->conn->net->cfg.failures, name_of(g));
    if (g->conn->closing)
        req_respond_none(take_pending(g));
    else
        respond(g, g->outcome);
}

static void cut_name_turn(struct conn *c)
{
    if (c->closing)
        timer_set(c->net->r, &c->login->name_turn, reactor_now(c->net->r));
}

static void withhold(struct login *g, enum sasl_step outcome, uint64_t wait)
{
    struct conn *c = g->conn;
    SL_LOG_EVERY(
        10000, SL_WARN, "login",
        "authentications wait or are closed, since too many have failed (sluice.login.failures.per.ip): "
        "host=%s listener=%s user=%.200s",
        c->peer, c->listener->name, g->sasl.known ? sbuf_cstr(&g->sasl.user) : "?");
    if (wait == LOGIN_NO_TURN) {
        reactor_count(c->net->r, METRIC_LOGINS_FAILED, 1);
        lockout_note_authentication(c, "more have failed than sluice.login.failures.per.ip allows. Search "
                                       "the broker's log for `login failed`");
        (void)login_failed(c);
        g->phase = LOGIN_REFUSED;
        req_close(take_pending(g), "too many authentications of its user name have failed");
        return;
    }
    g->pending->body_len = 0;
    req_keep_body(g->pending);
    g->outcome = outcome;
    c->on_close = cut_name_turn;
    timer_set(c->net->r, &g->name_turn, reactor_now(c->net->r) + wait);
}

// A token or ticket cannot be guessed, and a session that renews itself has proved its name before.
static bool may_be_guess(const struct login *g, enum sasl_step step)
{
    return step != SASL_MORE && g->sasl.mechanism != SASL_OAUTHBEARER && g->sasl.mechanism != SASL_GSSAPI &&
           g->sasl.user.len && (g->conn->logs_in || strcmp(g->conn->user, g->sasl.user.data) != 0);
}

static void go_on(struct login *g, enum sasl_step step)
{
    struct net *n = g->conn->net;
    bool guess = may_be_guess(g, step);
    uint64_t wait = guess ? login_failures_turn(n->cfg.failures, name_of(g), reactor_now(n->r)) : 0;
    if (step == SASL_DONE && !g->conn->logs_in)
        step = check_same(g);
    if (wait) {
        withhold(g, step, wait);
        return;
    }
    if (guess && step != SASL_DONE)
        (void)login_failures_add(n->cfg.failures, name_of(g), reactor_now(n->r));
    respond(g, step);
}

void login_salted(struct login *g)
{
    if (g->conn->closing)
        req_respond_none(take_pending(g));
    else
        go_on(g, sasl_server_salted(&g->sasl));
}

static void poll_kerberos(struct timer *t)
{
    struct login *g = SL_CONTAINER_OF(t, struct login, poll);
    struct reactor *r = g->conn->net->r;
    enum sasl_step step = sasl_server_poll(&g->sasl);
    if (g->conn->closing)
        req_respond_none(take_pending(g));
    else if (step == SASL_WAIT)
        timer_set(r, t, reactor_now(r) + kerberos_pause_ns(reactor_now(r) - g->asked_at));
    else
        go_on(g, step);
}

void login_authenticate(struct req *r, struct kp_bytes message)
{
    struct login *g = r->conn->login;
    if (!g || g->phase == LOGIN_SESSION) {
        answer_error(r, KERR_ILLEGAL_SASL_STATE,
                     "SaslAuthenticate request received after successful authentication");
        return;
    }
    const struct meta_image *img = net_image(r->net);
    struct sasl_world w = {.credentials = img ? img->credentials : NULL,
                           .cluster_id = img ? img->cluster_id : "",
                           .now_ms = reactor_wall_ms(r->net->r)};
    take_request(g, r);
    enum sasl_step step = sasl_server_step(&g->sasl, &w, message.p, (size_t)message.n);
    explicit_bzero((void *)r->body, r->body_len); // the frame's memory serves others next
    if (step == SASL_SALT)
        login_salt(g);
    else if (step == SASL_WAIT)
        timer_set(r->net->r, &g->poll, g->asked_at + kerberos_pause_ns(0));
    else
        go_on(g, step);
}

void login_sasl_init(struct login *g)
{
    g->conn->logs_in = g->listener->realm;
    list_init(&g->salting);
    timer_init(&g->delay, delay_over);
    timer_init(&g->poll, poll_kerberos);
    timer_init(&g->name_turn, name_turn_came);
    timer_init(&g->expiry, expired);
}

void login_sasl_free(struct login *g)
{
    list_remove(&g->salting);
    timer_cancel(g->conn->net->r, &g->delay);
    timer_cancel(g->conn->net->r, &g->poll);
    timer_cancel(g->conn->net->r, &g->name_turn);
    timer_cancel(g->conn->net->r, &g->expiry);
    sasl_server_free(&g->sasl);
    free(g->token);
}
