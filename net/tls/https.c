#include "net/tls/https.h"

#include "engine/base/err.h"
#include "net/tls/tls.h"

#include <stdlib.h>
#include <time.h>

struct https {
    struct cfg_listener listener;
    struct tls_listeners *stores;
    time_t looked; // at the files: once a second at most
};

struct https *https_load(const struct config *cfg, const char *name, char *err, size_t cap)
{
    struct https *h = calloc(1, sizeof(*h));
    SL_ASSERT(h);
    snprintf(h->listener.name, sizeof(h->listener.name), "%s", name);
    h->listener.protocol = CFG_SASL_SSL;
    if (!tls_listeners_load_one(cfg, &h->listener, &h->stores, err, cap))
        return h;
    free(h);
    return NULL;
}

static struct ssl_ctx_st *context(void *arg)
{
    struct https *h = arg;
    char err[1024];
    time_t now = time(NULL);
    if (now != h->looked)
        (void)tls_listeners_renew(h->stores, NULL, 0, TLS_APPLY, err, sizeof(err)); // it logs
    h->looked = now;
    return tls_listener_context(tls_listener(h->stores, h->listener.name));
}

struct httpd_tls https_source(struct https *h)
{
    return (struct httpd_tls){h ? context : NULL, h};
}

void https_free(struct https *h)
{
    if (h)
        tls_listeners_free(h->stores);
    free(h);
}
