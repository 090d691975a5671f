#include "engine/auth/sasl/issuer.h"

#include "engine/auth/poller.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/auth/sasl/web.h"
#include "engine/base/log.h"

#include <pthread.h>
#include <stdlib.h>

#define KEY          "sasl.oauthbearer.jwks.endpoint.url"
#define WARN_MS      60000
#define PAUSE_MIN_MS INT64_C(100)

struct issuer {
    struct issuer_config cfg;
    struct poller *poller;
    int64_t pause_ms; // after the last failure; 0: the last fetch went well
    struct sl_log_every warned;
    pthread_mutex_t lock;
    struct jwks *keys;
};

static struct jwks *fetch(const struct issuer_config *cfg, char *err, size_t cap)
{
    struct sbuf body = {0};
    int rc = web_fetch(&(struct web_request){.url = cfg->url, .tls = cfg->tls}, &body, err, cap);
    struct jwks *keys = rc ? NULL : jwks_parse(sbuf_cstr(&body), body.len, err, cap);
    sbuf_free(&body);
    return keys;
}

static int64_t refresh(void *arg)
{
    struct issuer *i = arg;
    char why[512];
    struct jwks *keys = fetch(&i->cfg, why, sizeof(why)), *old = i->keys;
    if (!keys) {
        if (sl_log_every_due(&i->warned, WARN_MS, &(uint64_t){0}))
            sl_log(SL_WARN, "login", KEY ": %s; until it can be read %s", why,
                   old ? "the keys from before count" : "every OAUTHBEARER login fails");
        i->pause_ms = SL_MAX(SL_MIN(i->pause_ms ? 2 * i->pause_ms : i->cfg.retry_ms, i->cfg.retry_max_ms),
                             PAUSE_MIN_MS);
        return i->pause_ms;
    }
    pthread_mutex_lock(&i->lock);
    i->keys = keys;
    pthread_mutex_unlock(&i->lock);
    jwks_unref(old);
    if (i->pause_ms)
        sl_log(SL_INFO, "login", KEY ": the keys were read");
    i->pause_ms = 0;
    return SL_MAX(i->cfg.refresh_ms, PAUSE_MIN_MS);
}

struct issuer *issuer_start(const struct issuer_config *cfg, char *err, size_t cap)
{
    char why[512] = "must begin with https://, http:// or file:";
    struct jwks *keys = web_is_file(cfg->url) ? fetch(cfg, why, sizeof(why)) : NULL;
    if (web_is_file(cfg->url) ? !keys : !web_url_ok(cfg->url)) {
        sasl_refuse(err, cap, KEY ": %s", why);
        return NULL;
    }
    struct issuer *i = malloc(sizeof(*i));
    SL_ASSERT(i);
    *i = (struct issuer){.cfg = *cfg, .lock = PTHREAD_MUTEX_INITIALIZER, .keys = keys};
    i->poller = poller_start(refresh, i);
    if (i->poller)
        return i;
    sasl_refuse(err, cap, KEY ": there is no thread to fetch it (ulimit -u)");
    issuer_stop(i);
    return NULL;
}

void issuer_stop(struct issuer *i)
{
    if (!i)
        return;
    poller_stop(i->poller);
    jwks_unref(i->keys);
    free(i);
}

struct jwks *issuer_keys(struct issuer *i)
{
    pthread_mutex_lock(&i->lock);
    struct jwks *keys = jwks_ref(i->keys);
    pthread_mutex_unlock(&i->lock);
    return keys;
}

void issuer_ask_again(struct issuer *i)
{
    poller_hurry(i->poller, SL_MAX(SL_MIN(i->cfg.retry_max_ms, (int64_t)INT32_MAX), PAUSE_MIN_MS));
}
