#include "engine/auth/sasl/issuer.h"

#include "engine/auth/poller.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/base/log.h"

#include <pthread.h>
#include <stdlib.h>

#define KEY          "sasl.oauthbearer.jwks.endpoint.url"
#define WARN_MS      60000
#define START_MS     5000
#define PAUSE_MIN_MS INT64_C(100)

struct issuer {
    struct issuer_config cfg;
    struct poller *poller;
    int64_t pause_ms; // after the last failure; 0: the last fetch went well
    struct sl_log_every warned;
    pthread_mutex_t lock;
    struct jwks *keys;
    _Atomic uint64_t failures;
    _Atomic bool stopping;
};

static struct jwks *fetch(const struct issuer_config *cfg, const _Atomic bool *cancel, char *err, size_t cap)
{
    struct sbuf body = {0};
    int rc = web_fetch(&(struct web_request){.to = &cfg->endpoint, .cancel = cancel}, &body, err, cap);
    struct jwks *keys = rc ? NULL : jwks_parse(sbuf_cstr(&body), body.len, err, cap);
    sbuf_free(&body);
    return keys;
}

static int64_t refresh(void *arg)
{
    struct issuer *i = arg;
    char why[800];
    struct jwks *keys = fetch(&i->cfg, &i->stopping, why, sizeof(why)), *old = i->keys;
    bool withdrawn = keys && !jwks_count(keys) && jwks_count(old);
    if (keys) {
        pthread_mutex_lock(&i->lock);
        i->keys = keys;
        pthread_mutex_unlock(&i->lock);
        jwks_unref(old);
    }
    if (!jwks_count(keys)) {
        i->failures++;
        if (!i->stopping && (sl_log_every_due(&i->warned, WARN_MS, &(uint64_t){0}) || withdrawn))
            sl_log(SL_WARN, "login", KEY ": %s; meanwhile %s", why,
                   jwks_count(i->keys) ? "the previous keys stay in use"
                                       : "every OAUTHBEARER authentication fails");
        i->pause_ms = SL_MAX(SL_MIN(i->pause_ms ? 2 * i->pause_ms : i->cfg.retry_ms, i->cfg.retry_max_ms),
                             PAUSE_MIN_MS);
        return i->pause_ms;
    }
    if (i->pause_ms)
        sl_log(SL_INFO, "login", KEY ": the keys were read");
    i->pause_ms = 0;
    return SL_MAX(i->cfg.refresh_ms, PAUSE_MIN_MS);
}

struct issuer *issuer_start(const struct issuer_config *cfg, char *err, size_t cap)
{
    char why[512] = "must begin with https://, http:// or file:";
    const char *url = cfg->endpoint.url;
    struct jwks *keys = web_is_file(url) ? fetch(cfg, NULL, why, sizeof(why)) : NULL;
    if (web_is_file(url) ? !jwks_count(keys) : !web_url_ok(url)) {
        jwks_unref(keys);
        sasl_refuse(err, cap, KEY ": %s", why);
        return NULL;
    }
    struct issuer *i = malloc(sizeof(*i));
    SL_ASSERT(i);
    *i = (struct issuer){.cfg = *cfg, .lock = PTHREAD_MUTEX_INITIALIZER, .keys = keys};
    i->poller = poller_start(refresh, i, START_MS);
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
    i->stopping = true;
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

bool issuer_has_keys(struct issuer *i)
{
    pthread_mutex_lock(&i->lock);
    bool any = jwks_count(i->keys) > 0;
    pthread_mutex_unlock(&i->lock);
    return any;
}

uint64_t issuer_failures(const struct issuer *i)
{
    return i->failures;
}

void issuer_ask_again(struct issuer *i)
{
    poller_hurry(i->poller, SL_MAX(SL_MIN(i->cfg.retry_max_ms, (int64_t)INT32_MAX), PAUSE_MIN_MS));
}
