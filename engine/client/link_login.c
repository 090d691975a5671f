// A link authenticates with SaslHandshake, and then SaslAuthenticate until the mechanism is done. Both are of
// version 1, which brokers have since Kafka 2.2. Where the broker names a lifetime, the first call after most
// of it has passed begins the next login (KIP-368).
#include "engine/base/time_units.h"
#include "engine/client/ask.h"
#include "engine/client/link_private.h"
#include "engine/client/security_private.h"
#include "engine/base/kerr.h"
#include "proto/gen/keys.h"
#include "proto/gen/sasl_authenticate_request.h"
#include "proto/gen/sasl_authenticate_response.h"
#include "proto/gen/sasl_handshake_request.h"
#include "proto/gen/sasl_handshake_response.h"

enum { VERSION = 1, AGAIN_MIN_MS = 1100, ANSWER_ARENA = 64 << 10 }; // upstream takes one login a second

struct link_login {
    struct link *link;
    struct sasl_client sasl;
    struct link_call call;
    struct link_request request;
    struct timer salting;
    // With GSSAPI, in place of `sasl`, which only holds the next message:
    struct kerberos_exchange *kerberos;
    struct timer poll;
    uint64_t asked_at;
    int64_t lifetime_ms; // by the last response
};

static void answered(struct link_call *c, int rc, const uint8_t *body, uint32_t n);

static void ask(struct link_login *g, int16_t api, const void *message)
{
    g->call = (struct link_call){.done = answered};
    link_encode(g->link, &g->call, &g->request, api, VERSION, message);
    link_send_now(g->link, &g->call);
}

static void say(struct link_login *g)
{
    struct kp_sasl_authenticate_request m = {
        .auth_bytes = {(const uint8_t *)sbuf_cstr(&g->sasl.out), (int32_t)g->sasl.out.len}};
    ask(g, KEY_SASL_AUTHENTICATE, &m);
}

static void salt(struct timer *t)
{
    struct link_login *g = SL_CONTAINER_OF(t, struct link_login, salting);
    struct link_security *s = g->link->security;
    struct scram_salting *work = &g->sasl.salting;
    bool done = scram_salting_slice(work);
    pthread_mutex_lock(&s->lock);
    if (done) {
        memcpy(s->salted_id, work->id, sizeof(work->id));
        memcpy(s->salted, work->salted, sizeof(work->salted));
    } else if (!memcmp(s->salted_id, work->id, sizeof(work->id))) {
        memcpy(work->salted, s->salted, sizeof(work->salted));
        done = true;
    }
    pthread_mutex_unlock(&s->lock);
    if (!done) {
        timer_set(g->link->r, t, reactor_now(g->link->r) + 1);
        return;
    }
    sasl_client_salted(&g->sasl);
    say(g);
}

static void logged_in(struct link *l, int64_t lifetime_ms)
{
    int64_t ms = SL_MIN(lifetime_ms, (int64_t)INT32_MAX);
    l->login_again =
        ms > 0 ? reactor_now(l->r) + (uint64_t)SL_MAX(ms * 3 / 4, (int64_t)AGAIN_MIN_MS) * MS : 0;
    link_login_free(l);
    link_logged_in(l);
}

static void poll_kerberos(struct timer *t)
{
    struct link_login *g = SL_CONTAINER_OF(t, struct link_login, poll);
    struct link *l = g->link;
    enum sasl_step step = kerberos_result(g->kerberos, &g->sasl.out);
    if (step == SASL_WAIT)
        timer_set(l->r, t, reactor_now(l->r) + kerberos_pause_ns(reactor_now(l->r) - g->asked_at));
    else if (step == SASL_MORE)
        say(g);
    else if (step == SASL_DONE)
        logged_in(l, g->lifetime_ms);
    else
        link_refuse(l, -EACCES, "the login failed: %s", sbuf_cstr(&g->sasl.out));
}

static void ask_kerberos(struct link_login *g, const void *message, size_t n)
{
    g->asked_at = reactor_now(g->link->r);
    kerberos_take(g->kerberos, message, n);
    timer_set(g->link->r, &g->poll, g->asked_at + kerberos_pause_ns(0));
}

static void refuse_mechanism(struct link *l, const struct kp_sasl_handshake_response *m)
{
    struct sbuf offered = {0};
    for (int32_t i = 0; i < m->mechanisms_n; i++)
        sbuf_printf(&offered, "%s%.*s", i ? ", " : "", m->mechanisms[i].n, m->mechanisms[i].p);
    if (m->error_code == KERR_UNSUPPORTED_SASL_MECHANISM)
        link_refuse(l, -EACCES, "it does not offer %s: sasl.mechanism must be one of %s",
                    sasl_name(l->security->who.mechanism), sbuf_cstr(&offered));
    else
        link_refuse(l, -EACCES, "this listener does not use SASL (%s): security.protocol must be %s",
                    kerr_name(m->error_code), l->tls ? "SSL" : "PLAINTEXT");
    sbuf_free(&offered);
}

static void shaken(struct link_login *g, const struct kp_sasl_handshake_response *m)
{
    struct link_security *s = g->link->security;
    char why[LINK_SAID_MAX];
    char *token = s->bearer ? bearer_token(s->bearer, why, sizeof(why)) : NULL;
    if (m->error_code) {
        refuse_mechanism(g->link, m);
    } else if (s->bearer && !token) {
        link_refuse(g->link, -EACCES, "%s", why);
    } else if (s->kerberos) {
        g->kerberos = kerberos_begin(s->kerberos, g->link->name);
        ask_kerberos(g, NULL, 0);
    } else {
        sasl_client_begin(&g->sasl, &s->who, token);
        say(g);
    }
    free(token);
}

static void challenged(struct link_login *g, const struct kp_sasl_authenticate_response *m)
{
    struct link *l = g->link;
    if (m->error_code) {
        struct kp_str text = m->error_message.n > 0 ? m->error_message : kp_str_of(kerr_name(m->error_code));
        link_refuse(
            l, -EACCES, "the authentication was rejected: %.*s; check %s, the broker's log says which",
            text.n, text.p,
            g->kerberos ? "clocks, the broker's keytab and its name rules" : "user, password and mechanism");
        return;
    }
    if (g->kerberos) {
        g->lifetime_ms = m->session_lifetime_ms;
        ask_kerberos(g, m->auth_bytes.p, (size_t)SL_MAX(m->auth_bytes.n, 0));
        return;
    }
    enum sasl_step step = sasl_client_step(&g->sasl, m->auth_bytes.p, (size_t)SL_MAX(m->auth_bytes.n, 0));
    if (step == SASL_SALT) {
        salt(&g->salting);
    } else if (step == SASL_DONE) {
        logged_in(l, m->session_lifetime_ms);
    } else {
        link_refuse(l, -EACCES, "the login failed: %s", sbuf_cstr(&g->sasl.out));
    }
}

static void answered(struct link_call *c, int rc, const uint8_t *body, uint32_t n)
{
    struct link_login *g = SL_CONTAINER_OF(c, struct link_login, call);
    union {
        struct kp_sasl_handshake_response handshake;
        struct kp_sasl_authenticate_response authenticate;
    } m;
    struct arena a;
    if (rc)
        return;
    arena_init(&a, ANSWER_ARENA);
    if (kp_message_find(KP_KIND_RESPONSE, c->api)->decode(&m, body, n, VERSION, &a) < 0)
        link_fail(g->link, -EBADMSG);
    else if (c->api == KEY_SASL_HANDSHAKE)
        shaken(g, &m.handshake);
    else
        challenged(g, &m.authenticate);
    arena_free(&a);
}

void link_login_begin(struct link *l)
{
    struct kp_sasl_handshake_request m = {.mechanism = kp_str_of(sasl_name(l->security->who.mechanism))};
    l->login = calloc(1, sizeof(*l->login));
    SL_ASSERT(l->login);
    l->login->link = l;
    l->login_again = 0;
    timer_init(&l->login->salting, salt);
    timer_init(&l->login->poll, poll_kerberos);
    ask(l->login, KEY_SASL_HANDSHAKE, &m);
}

void link_login_free(struct link *l)
{
    if (!l->login)
        return;
    timer_cancel(l->r, &l->login->salting);
    timer_cancel(l->r, &l->login->poll);
    kerberos_end(l->login->kerberos);
    sasl_client_free(&l->login->sasl);
    link_request_free(&l->login->request);
    free(l->login);
    l->login = NULL;
}
