#include "engine/auth/sasl/bearer.h"

#include "engine/auth/poller.h"
#include "engine/base/base64.h"
#include "engine/auth/sasl/jwks_private.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/base/log.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#define KEY "sasl.oauthbearer.token.endpoint.url"
enum { RETRY_MS = 1000, UNKNOWN_LIFE_MS = 120000, WHY_MAX = 800, TREE_MAX = 16 << 20 };

struct bearer {
    struct web_endpoint endpoint;
    struct web_request request;
    _Atomic bool stopping;
    struct sbuf form, basic;
    struct poller *poller;
    pthread_mutex_t lock;
    char *token;
    char why[WHY_MAX]; // of the last try
};

static char *fetch(const struct bearer *b, char *err, size_t cap)
{
    struct sbuf body = {0};
    struct arena a;
    char *token = NULL;
    arena_init(&a, TREE_MAX);
    if (!web_fetch(&b->request, &body, err, cap)) {
        const char *text = sbuf_cstr(&body);
        if (!web_is_file(b->endpoint.url))
            text = jwt_text(json_parse(text, body.len, &a, err, cap), "access_token");
        text = text ? text + strspn(text, " \t\r\n") : "";
        struct span word = {text, strcspn(text, " \t\r\n")};
        if (span_within(word, '!', '~'))
            token = strndup(word.p, word.n);
        else
            sasl_refuse(err, cap, "the response has no access token");
    }
    arena_free(&a);
    sbuf_free(&body);
    return token;
}

// At half of a token's life, so that whoever logs in again towards its end finds the next one.
static int64_t refresh(void *arg)
{
    struct bearer *b = arg;
    char why[WHY_MAX] = "";
    char *token = fetch(b, why, sizeof(why));
    pthread_mutex_lock(&b->lock);
    memcpy(b->why, why, sizeof(why));
    if (token) {
        free(b->token);
        b->token = token;
    }
    pthread_mutex_unlock(&b->lock);
    if (!token && b->token && !b->stopping)
        SL_LOG_EVERY(60000, SL_WARN, "login", KEY ": %s; the previous token stays in use", why);
    if (!token)
        return RETRY_MS;
    int64_t end = jwt_expiry_ms(token, strlen(token)),
            life = end ? end - (int64_t)time(NULL) * 1000 : UNKNOWN_LIFE_MS;
    return SL_MAX(life / 2, (int64_t)RETRY_MS);
}

static void make_grant(struct bearer *b, const struct bearer_config *cfg)
{
    struct sbuf both = {0};
    if (cfg->urlencode) {
        web_form_encode(&both, cfg->id);
        sbuf_putc(&both, ':');
        web_form_encode(&both, cfg->secret);
    } else {
        sbuf_printf(&both, "%s:%s", cfg->id, cfg->secret);
    }
    base64_put(&b->basic, both.data, both.len);
    sbuf_free(&both);
    sbuf_printf(&b->form, "grant_type=client_credentials%s", cfg->scope ? "&scope=" : "");
    web_form_encode(&b->form, cfg->scope ? cfg->scope : "");
    b->request.form = sbuf_cstr(&b->form);
    b->request.basic = sbuf_cstr(&b->basic);
}

struct bearer *bearer_start(const struct bearer_config *cfg, char *err, size_t cap)
{
    if (!cfg->endpoint.url || !web_url_ok(cfg->endpoint.url)) {
        sasl_refuse(err, cap,
                    "OAUTHBEARER needs " KEY
                    ": https://... of the identity provider, or file:... with a token");
        return NULL;
    }
    if (!web_is_file(cfg->endpoint.url) && (!cfg->id || !cfg->secret)) {
        sasl_refuse(err, cap, KEY " needs sasl.oauthbearer.client.credentials.client.id and .client.secret");
        return NULL;
    }
    struct bearer *b = malloc(sizeof(*b));
    SL_ASSERT(b);
    *b = (struct bearer){.endpoint = cfg->endpoint,
                         .request = {.to = &b->endpoint, .cancel = &b->stopping},
                         .lock = PTHREAD_MUTEX_INITIALIZER};
    if (cfg->id && cfg->secret)
        make_grant(b, cfg);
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
    sbuf_free(&b->form);
    sbuf_free(&b->basic);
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
