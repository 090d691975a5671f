// This file keeps the TLS listeners, and reloads their stores. See tls.h.
#include "net/tls/tls_private.h"

#include "engine/base/log.h"
#include "engine/client/peer.h"
#include "engine/client/security.h"
#include "engine/config/memory_plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
    RETRY_S = 60
}; // rejected stores may become good unchanged: a CA becomes valid, or a read failed by chance
enum { DEFAULT_THREADS_MAX = 16 };

struct tls_listeners {
    struct offload *stores; // apart from handshakes, so that a file system that hangs holds up no client
    pthread_mutex_t renewing;
    uint32_t n;
    struct tls_listener at[];
};

// ---- renewal ---------------------------------------------------------------------------------------------------------
static void lend(const struct tls_settings *s)
{
    for (const struct tls_borrower *b = s->of->borrowers; b; b = b->next)
        if (!strcmp(b->listener, s->of->l->name))
            tls_settings_lend(s, b);
}

// Puts the stores in use, in both directions, and leaves the previous ones in their place.
static void install(struct tls_listener *l, struct tls_stores *stores, const struct tls_settings *s)
{
    struct tls_stores old = l->stores;
    pthread_mutex_lock(&l->lock);
    l->stores = *stores;
    l->status.expiry = stores->not_after;
    l->status.stale = 0;
    pthread_mutex_unlock(&l->lock);
    for (size_t i = 0; i < SL_ARRAY_LEN(l->towards) && l->towards[i]; i++)
        link_security_use_tls(l->towards[i], stores->client);
    lend(s);
    l->in_force = s->fingerprint;
    l->keystore = s->keystore;
    l->refused = 0;
    if (*stores->damage)
        sl_log(SL_WARN, "net", "listener %s: %s", l->l->name, stores->damage);
    if (stores->server)
        tls_ctx_tell(l, stores->server);
    if (stores->client && old.client)
        sl_log(SL_INFO, "login", "connections to listener %s of other nodes use the renewed stores",
               l->l->name);
    *stores = old;
}

static void count(struct tls_listener *l, bool renewed, bool rejected)
{
    pthread_mutex_lock(&l->lock);
    l->status.renewed += renewed;
    l->status.rejected += rejected;
    l->status.stale = rejected;
    pthread_mutex_unlock(&l->lock);
}

// `now`: before the stores were tried.
static void keep_old(struct tls_listener *l, int64_t now, const struct tls_settings *s,
                     const struct tls_stores *next, const char *err)
{
    l->retry = next->not_before > now ? SL_MIN(next->not_before, now + RETRY_S) : now + RETRY_S;
    if (l->refused == s->fingerprint)
        return;
    l->refused = s->fingerprint;
    count(l, false, true);
    sl_log(SL_ERROR, "net", "%s; the previous stores stay in use, but a restart would use the rejected ones",
           err);
}

static int try_stores(const struct tls_settings *s, enum tls_renewal how, struct tls_stores *next, char *err,
                      size_t cap)
{
    char why[600];
    if (*s->fault) {
        snprintf(err, cap, "%s", s->fault);
        return -EINVAL;
    }
    int rc = tls_stores_make(s, next, err, cap);
    if (rc || how == TLS_FIRST || tls_vet_renewal(s, next, why, sizeof(why)))
        return rc;
    snprintf(err, cap, "listener %s: %s", s->of->l->name, why);
    return -EINVAL;
}

// One look at all listeners.
struct look {
    struct tls_listeners *all;
    const struct cfg_pair *dynamic;
    size_t n;
    enum tls_renewal how;
    char *err;
    size_t cap;
};

// Files that were replaced while they were read may have given a mixture. The next look reads them again.
static bool is_unchanged(const struct look *k, const struct tls_settings *s)
{
    struct tls_settings again;
    tls_settings_read(&again, s->of, k->dynamic, k->n);
    tls_settings_free(&again);
    return again.fingerprint == s->fingerprint;
}

// Only a listener between nodes can test a certificate. One for clients that has the same keystore follows its verdict.
// 0, -EINVAL with k->err, or -EAGAIN: there is no verdict yet.
static int follow_nodes(const struct look *k, const struct tls_settings *s)
{
    int rc = 0;
    if (s->of->towards[0] || s->keystore == s->of->keystore || k->how == TLS_FIRST)
        return 0;
    for (const struct tls_listener *l = k->all->at; l < k->all->at + k->all->n && !rc; l++) {
        struct tls_settings theirs;
        if (!l->towards[0] || l->keystore == s->keystore)
            continue;
        tls_settings_read(&theirs, l, k->dynamic, k->n);
        tls_settings_free(&theirs);
        if (theirs.keystore == s->keystore)
            rc = theirs.fingerprint == l->refused ? -EINVAL : k->how == TLS_APPLY ? -EAGAIN : 0;
        if (rc)
            snprintf(k->err, k->cap, "listener %s: listener %s has rejected the same keystore",
                     s->of->l->name, l->l->name);
    }
    return rc;
}

static int renew(const struct look *k, struct tls_listener *l)
{
    struct tls_settings s;
    struct tls_stores next = {0};
    tls_settings_read(&s, l, k->dynamic, k->n);
    int64_t now = time(NULL);
    bool same = s.fingerprint == l->in_force;
    bool due = !same && (s.fingerprint != l->refused || k->how != TLS_APPLY || now >= l->retry);
    int rc = due ? try_stores(&s, k->how, &next, k->err, k->cap) : 0;
    if (due && !rc)
        rc = follow_nodes(k, &s);
    bool decided = due && k->how != TLS_CHECK && rc != -EAGAIN && is_unchanged(k, &s);
    if (k->how == TLS_CHECK) {
        l->retry = rc ? l->retry : 0;
    } else if (same) {
        l->refused = 0;
        count(l, false, false);
    } else if (decided && rc) {
        keep_old(l, now, &s, &next, k->err);
    } else if (decided) {
        install(l, &next, &s);
        count(l, k->how == TLS_APPLY, false);
        tls_vet_in_use(l);
    }
    tls_stores_free(&next);
    tls_settings_free(&s);
    return rc;
}

// Whether a dynamic config is for this listener: another one's broken file is no reason to refuse a change.
static bool is_named(const struct tls_listener *l, const struct cfg_pair *dynamic, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (config_key_of_listener(dynamic[i].key, l->l->name))
            return true;
    return false;
}

int tls_listeners_renew(struct tls_listeners *all, const struct cfg_pair *dynamic, size_t n,
                        enum tls_renewal how, char *err, size_t cap)
{
    struct look k = {all, dynamic, n, how, err, cap};
    int rc = 0;
    pthread_mutex_lock(&all->renewing);
    for (int between_nodes = 1; between_nodes >= 0; between_nodes--) {
        for (struct tls_listener *l = all->at; l < all->at + all->n && !rc; l++) {
            if ((l->towards[0] != NULL) != between_nodes)
                continue;
            if (how != TLS_CHECK)
                (void)renew(&k, l); // logged
            else if (is_named(l, dynamic, n))
                rc = renew(&k, l);
        }
    }
    pthread_mutex_unlock(&all->renewing);
    return rc;
}

struct tls_status tls_listeners_status(struct tls_listeners *all)
{
    struct tls_status sum = {.expiry = INT64_MAX};
    for (struct tls_listener *l = all->at; l < all->at + all->n; l++) {
        pthread_mutex_lock(&l->lock);
        sum.expiry = SL_MIN(sum.expiry, l->status.expiry);
        sum.renewed += l->status.renewed;
        sum.rejected += l->status.rejected;
        sum.stale += l->status.stale;
        pthread_mutex_unlock(&l->lock);
    }
    return sum;
}

struct offload *tls_listeners_thread(struct tls_listeners *all)
{
    return all->stores;
}

// ---- the start -------------------------------------------------------------------------------------------------------
static bool speaks_tls(const struct cfg_listener *l)
{
    return l->protocol == CFG_SSL || l->protocol == CFG_SASL_SSL;
}

static int start_thread(struct offload **pool, const char *name, char *err, size_t cap)
{
    *pool = offload_create(name, 1);
    if (!*pool)
        snprintf(err, cap, "no threads for TLS: %s", strerror(errno));
    return *pool ? 0 : -EINVAL;
}

// Half of the cores stay for the connections that are open.
static uint32_t handshake_threads(const struct config *cfg)
{
    uint32_t set = (uint32_t)cfg_int(cfg, CFG_SLUICE_TLS_THREADS);
    return set ? set : SL_MIN((memory_plan_of(cfg).reactors + 1) / 2, (uint32_t)DEFAULT_THREADS_MAX);
}

// Finds the links that go to this listener of other nodes.
static void find_links(struct tls_listener *l, const struct peer_security *peers)
{
    const struct cfg_listener *of[] = {
        [PEER_BROKER] = cfg_inter_broker(l->cfg), [PEER_CONTROLLER] = cfg_controller(l->cfg)};
    for (size_t i = 0, n = 0; peers && i < SL_ARRAY_LEN(of); i++) {
        if (!peers->towards[i] || strcmp(of[i]->name, l->l->name) != 0)
            continue;
        l->towards[n++] = peers->towards[i];
        l->host = of[i]->host;
    }
}

static int read_first(struct tls_listener *l, char *err, size_t cap)
{
    struct tls_settings s;
    struct tls_stores stores;
    tls_settings_read(&s, l, NULL, 0);
    if (*s.fault) { // a pipe, which the configuration has read already
        l->fixed = true;
        tls_settings_free(&s);
        tls_settings_read(&s, l, NULL, 0);
    }
    int rc = tls_stores_make(&s, &stores, err, cap);
    if (!rc)
        install(l, &stores, &s);
    tls_stores_free(&stores);
    tls_settings_free(&s);
    return rc;
}

static int add(struct tls_listeners *all, struct tls_listener first, const struct peer_security *peers,
               char *err, size_t cap)
{
    tls_prepare();
    if (!all->stores && start_thread(&all->stores, "sluice-stores", err, cap))
        return -EINVAL;
    find_links(&first, peers);
    if (!first.listens && !first.towards[0])
        return 0;
    struct tls_listener *l = &all->at[all->n++];
    *l = first;
    pthread_mutex_init(&l->lock, NULL);
    if (read_first(l, err, cap) || (l->listens && start_thread(&l->handshakes, "sluice-tls", err, cap)))
        return -EINVAL;
    if (l->listens)
        offload_set_threads(l->handshakes, handshake_threads(l->cfg));
    if (l->listens && l->l->protocol == CFG_SSL &&
        SSL_CTX_get_verify_mode(l->stores.server) != SSL_VERIFY_NONE) {
        const char *rules = cfg_listener_str(l->cfg, l->l->name, CFG_SSL_PRINCIPAL_MAPPING_RULES);
        if (!(l->rules = principal_rules_parse(rules ? rules : "", err, cap)))
            return -EINVAL;
    }
    tls_vet_in_use(l);
    return 0;
}

int tls_listeners_load(const struct config *cfg, const struct peer_security *peers,
                       struct tls_listeners **out, char *err, size_t cap)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n), *controller = cfg_controller(cfg);
    struct tls_listeners *all = calloc(1, sizeof(*all) + (n + 1) * sizeof(all->at[0]));
    bool uses_controller_listener = cfg_clustered(cfg);
    int rc = 0;
    *out = NULL;
    if (!all)
        sl_panic("out of memory for TLS");
    pthread_mutex_init(&all->renewing, NULL);
    for (size_t i = 0; i < n && !rc; i++)
        if (speaks_tls(&l[i]) && (!l[i].controller || uses_controller_listener))
            rc = add(all, (struct tls_listener){.cfg = cfg, .l = &l[i], .listens = true}, peers, err, cap);
    if (!rc && uses_controller_listener && speaks_tls(controller) && !tls_listener(all, controller->name))
        rc = add(all, (struct tls_listener){.cfg = cfg, .l = controller}, peers, err, cap);
    if (!rc && all->stores)
        *out = all;
    else
        tls_listeners_free(all);
    return rc;
}

// The files may have been replaced since the borrowers read them.
void tls_listeners_lend(struct tls_listeners *all, const struct tls_borrower *list)
{
    for (uint32_t i = 0; all && list && i < all->n; i++) {
        struct tls_settings s;
        all->at[i].borrowers = list;
        tls_settings_read(&s, &all->at[i], NULL, 0);
        if (!*s.fault)
            lend(&s);
        tls_settings_free(&s);
    }
}

int tls_listeners_load_one(const struct config *cfg, const struct cfg_listener *l, struct tls_listeners **out,
                           char *err, size_t cap)
{
    struct tls_listeners *all = calloc(1, sizeof(*all) + sizeof(all->at[0]));
    if (!all)
        sl_panic("out of memory for TLS");
    pthread_mutex_init(&all->renewing, NULL);
    all->at[all->n++] =
        (struct tls_listener){.cfg = cfg, .l = l, .listens = true, .lock = PTHREAD_MUTEX_INITIALIZER};
    int rc = read_first(all->at, err, cap);
    if (rc)
        tls_listeners_free(all);
    *out = rc ? NULL : all;
    return rc;
}

SSL_CTX *tls_listener_context(struct tls_listener *l)
{
    pthread_mutex_lock(&l->lock);
    SSL_CTX *ctx = SSL_CTX_up_ref(l->stores.server) ? l->stores.server : NULL;
    pthread_mutex_unlock(&l->lock);
    return ctx;
}

void tls_listeners_free(struct tls_listeners *all)
{
    if (!all)
        return;
    offload_destroy(all->stores);
    for (uint32_t i = 0; i < all->n; i++) {
        offload_destroy(all->at[i].handshakes);
        tls_stores_free(&all->at[i].stores);
        principal_rules_free(all->at[i].rules);
    }
    free(all);
}

struct tls_listener *tls_listener(struct tls_listeners *all, const char *name)
{
    for (uint32_t i = 0; all && i < all->n; i++)
        if (all->at[i].listens && strcmp(all->at[i].l->name, name) == 0)
            return &all->at[i];
    return NULL;
}
