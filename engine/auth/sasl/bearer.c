#include "engine/auth/sasl/bearer.h"

#include "engine/auth/poller.h"
#include "engine/base/base64.h"
#include "engine/auth/sasl/jwks_private.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/base/clock.h"
#include "engine/base/log.h"
#include "engine/config/config.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#define KEY           "sasl.oauthbearer.token.endpoint.url"
#define ASSERTION_KEY "sasl.oauthbearer.assertion.file"
enum { REFRESH_MIN_MS = 1000, UNKNOWN_LIFE_MS = 120000, WHY_MAX = 800, TREE_MAX = 16 << 20 };

struct bearer {
    struct bearer_config cfg;
    _Atomic bool stopping;
    struct poller *poller;
    // Of the poller's thread.
    bool has_run;
    int64_t pause_ms; // after the last failure; 0: the last request succeeded
    pthread_mutex_t lock;
    char *token;
    char why[WHY_MAX]; // of the last try
};

// The first word of a text, the caller's to free; NULL if it has none that could be a token.
static char *first_word(const char *text)
{
    text = text ? text + strspn(text, " \t\r\n") : "";
    struct span word = {text, strcspn(text, " \t\r\n")};
    return span_within(word, '!', '~') ? strndup(word.p, word.n) : NULL;
}

// ---- the request ----------------------------------------------------------------------------------------------------------
static void add_field(struct sbuf *form, const char *name, const char *value)
{
    if (!value)
        return;
    sbuf_printf(form, "%s%s=", form->len ? "&" : "", name);
    web_form_encode(form, value);
}

static int add_assertion(const struct bearer_config *cfg, struct sbuf *form, char *err, size_t cap)
{
    char why[WHY_MAX / 2] = "it holds no JWT";
    char *text = config_read_text(cfg->assertion_file, why, sizeof(why)), *jwt = first_word(text);
    free(text);
    if (!jwt)
        return sasl_refuse(err, cap, ASSERTION_KEY ": %s", why);
    if (cfg->jwt_grant) {
        add_field(form, "grant_type", BEARER_JWT_GRANT);
        add_field(form, "assertion", jwt);
    } else {
        add_field(form, "grant_type", "client_credentials");
        add_field(form, "client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer");
        add_field(form, "client_assertion", jwt);
        add_field(form, "client_id", cfg->id);
    }
    free(jwt);
    return 0;
}

static void add_secret(const struct bearer_config *cfg, struct sbuf *form, struct sbuf *basic)
{
    struct sbuf both = {0};
    if (cfg->urlencode) {
        web_form_encode(&both, cfg->id);
        sbuf_putc(&both, ':');
        web_form_encode(&both, cfg->secret);
    } else {
        sbuf_printf(&both, "%s:%s", cfg->id, cfg->secret);
    }
    base64_put(basic, both.data, both.len);
    sbuf_free(&both);
    add_field(form, "grant_type", "client_credentials");
}

static int ask_provider(const struct bearer *b, struct sbuf *body, char *err, size_t cap)
{
    struct sbuf form = {0}, basic = {0};
    int rc = 0;
    if (b->cfg.assertion_file)
        rc = add_assertion(&b->cfg, &form, err, cap);
    else
        add_secret(&b->cfg, &form, &basic);
    add_field(&form, "scope", b->cfg.scope);
    struct web_request request = {.to = &b->cfg.endpoint,
                                  .form = sbuf_cstr(&form),
                                  .basic = basic.len ? sbuf_cstr(&basic) : NULL,
                                  .cancel = &b->stopping};
    if (!rc)
        rc = web_fetch(&request, body, err, cap);
    sbuf_free(&form);
    sbuf_free(&basic);
    return rc;
}

// Returns as web_fetch does.
static int fetch(const struct bearer *b, char **token, char *err, size_t cap)
{
    struct sbuf body = {0};
    struct arena a;
    bool from_file = web_is_file(b->cfg.endpoint.url);
    arena_init(&a, TREE_MAX);
    int rc = from_file ? web_fetch(&(struct web_request){.to = &b->cfg.endpoint}, &body, err, cap)
                       : ask_provider(b, &body, err, cap);
    if (!rc) {
        const char *text = sbuf_cstr(&body);
        *token =
            first_word(from_file ? text : jwt_text(json_parse(text, body.len, &a, err, cap), "access_token"));
        rc = *token ? 0 : sasl_refuse(err, cap, "the response has no access token");
    }
    arena_free(&a);
    sbuf_free(&body);
    return rc;
}

// ---- the thread -----------------------------------------------------------------------------------------------------------
static int64_t next_pause(struct bearer *b)
{
    int64_t doubled = b->pause_ms ? 2 * b->pause_ms : b->cfg.backoff_ms;
    b->pause_ms = SL_MAX(SL_MIN(doubled, b->cfg.backoff_max_ms), (int64_t)1);
    return b->pause_ms;
}

static char *fetch_with_retries(struct bearer *b, int64_t for_ms, char *err, size_t cap)
{
    char *token = NULL;
    int64_t end_ms = sl_monotonic_ms() + for_ms, left_ms;
    while (fetch(b, &token, err, cap) == -EAGAIN && (left_ms = end_ms - sl_monotonic_ms()) > 0) {
        int64_t ms = next_pause(b);
        poll(NULL, 0, (int)SL_MIN(ms, left_ms));
    }
    return token;
}

// At half of a token's life, so that whoever logs in again towards its end finds the next one.
static int64_t refresh(void *arg)
{
    struct bearer *b = arg;
    char why[WHY_MAX] = "";
    int64_t patience_ms = b->has_run ? 0 : SL_MIN(b->cfg.patience_ms, b->cfg.backoff_max_ms);
    char *token = fetch_with_retries(b, patience_ms, why, sizeof(why));
    b->has_run = true;
    pthread_mutex_lock(&b->lock);
    memcpy(b->why, why, sizeof(why));
    if (token) {
        free(b->token);
        b->token = token;
    }
    pthread_mutex_unlock(&b->lock);
    if (!token && b->token && !b->stopping)
        SL_LOG_EVERY(60000, SL_WARN, "login", KEY ": %s; the previous token stays in use", why);
    if (!token) {
        int64_t pause_ms = web_is_file(b->cfg.endpoint.url) ? 0 : next_pause(b);
        return SL_MAX(pause_ms, (int64_t)REFRESH_MIN_MS);
    }
    b->pause_ms = 0;
    int64_t end = jwt_expiry_ms(token, strlen(token)),
            life = end ? end - (int64_t)time(NULL) * 1000 : UNKNOWN_LIFE_MS;
    return SL_MAX(life / 2, (int64_t)REFRESH_MIN_MS);
}

struct bearer *bearer_start(const struct bearer_config *cfg, char *err, size_t cap)
{
    if (!cfg->endpoint.url || !web_url_ok(cfg->endpoint.url)) {
        sasl_refuse(err, cap,
                    "OAUTHBEARER needs " KEY
                    ": https://... of the identity provider, or file:... with a token");
        return NULL;
    }
    if (!web_is_file(cfg->endpoint.url) && !cfg->assertion_file && (!cfg->id || !cfg->secret)) {
        sasl_refuse(
            err, cap,
            KEY " needs sasl.oauthbearer.client.credentials.client.id and .client.secret, or " ASSERTION_KEY
                "; signing an assertion with sasl.oauthbearer.assertion.private.key.file is not supported");
        return NULL;
    }
    struct bearer *b = malloc(sizeof(*b));
    SL_ASSERT(b);
    *b = (struct bearer){.cfg = *cfg, .lock = PTHREAD_MUTEX_INITIALIZER};
    b->poller = poller_start(refresh, b, INT32_MAX);
    if (b->poller)
        return b;
    sasl_refuse(err, cap, KEY ": there is no thread to fetch it (ulimit -u)");
    bearer_stop(b);
    return NULL;
}

void bearer_stop(struct bearer *b)
{
    if (!b)
        return;
    b->stopping = true;
    poller_stop(b->poller);
    free(b->token);
    free(b);
}

char *bearer_token(struct bearer *b, char *err, size_t cap)
{
    pthread_mutex_lock(&b->lock);
    char *token = b->token ? strdup(b->token) : NULL;
    if (!token)
        sasl_refuse(err, cap, KEY ": %s", b->why);
    pthread_mutex_unlock(&b->lock);
    return token;
}
