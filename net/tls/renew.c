// See renew.h.
#include "net/tls/renew.h"

#include "engine/base/hash.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DAY_S = 24 * 3600 };

struct renewal {
    struct offload_job job;
    struct net *net;
    enum tls_renewal how;
    struct arena texts;
    struct req *r; // NULL: of the tick
    void (*done)(struct req *r, const char *why);
    int rc;
    char err[800];
    size_t n;
    struct cfg_pair pairs[];
};

static bool is_tls_key(const char *key)
{
    return config_base_key(key) != key && strncmp(config_base_key(key), "ssl.", 4) == 0;
}

static void own_name(const struct net *n, char name[16])
{
    snprintf(name, 16, "%d", net_image(n)->node_id);
}

static const struct meta_resource *own_configs(const struct net *n)
{
    static const struct meta_resource NONE = {0};
    char name[16];
    if (!net_image(n))
        return &NONE;
    own_name(n, name);
    const struct meta_resource *own = meta_find_resource(net_image(n), META_RES_BROKER, name);
    return own ? own : &NONE;
}

static void add(struct renewal *x, const char *key, const char *value)
{
    if (!is_tls_key(key))
        return;
    struct cfg_pair *p = &x->pairs[x->n++];
    p->key = arena_strndup(&x->texts, key, strlen(key));
    p->value = value ? arena_strndup(&x->texts, value, strlen(value)) : NULL;
    if (!p->key || (value && !p->value))
        sl_panic("out of memory for TLS");
}

static void work(struct offload_job *j)
{
    struct renewal *x = SL_CONTAINER_OF(j, struct renewal, job);
    x->rc = tls_listeners_renew(x->net->cfg.tls, x->pairs, x->n, x->how, x->err, sizeof(x->err));
}

static void finish(struct offload_job *j)
{
    struct renewal *x = SL_CONTAINER_OF(j, struct renewal, job);
    if (x->r)
        x->done(x->r, x->rc ? x->err : NULL);
    else if (x->how == TLS_APPLY)
        x->net->renew.busy = false;
    arena_free(&x->texts);
    free(x);
}

// With copies of the configs, since the image does not outlive the turn. The change, if any, comes first and so wins.
static struct renewal *renewal_new(struct net *n, enum tls_renewal how,
                                   const struct meta_alter_resource *change, bool keep)
{
    const struct meta_resource *own = own_configs(n);
    size_t more = change ? change->entries_n : 0;
    struct renewal *x = malloc(sizeof(*x) + (own->configs_n + more) * sizeof(struct cfg_pair));
    if (!x)
        sl_panic("out of memory for TLS");
    *x = (struct renewal){.job = {.work = work, .done = finish}, .net = n, .how = how};
    arena_init(&x->texts, 0);
    for (size_t i = 0; i < more; i++)
        add(x, change->entries[i].key,
            change->entries[i].op == META_DELETE ? NULL : change->entries[i].value);
    for (size_t i = 0; i < own->configs_n; i++)
        add(x, own->configs[i].key, keep ? own->configs[i].value : NULL);
    return x;
}

static void submit(struct renewal *x, struct req *r, void (*done)(struct req *r, const char *why))
{
    x->r = r;
    x->done = done;
    offload_submit(tls_listeners_thread(x->net->cfg.tls), &x->net->offloaded, &x->job);
}

void renew_first(struct net *n)
{
    if (!n->cfg.tls)
        return;
    struct renewal *x = renewal_new(n, TLS_FIRST, NULL, true);
    if (x->n)
        work(&x->job);
    finish(&x->job);
}

static uint64_t configs_hash(const struct meta_resource *own)
{
    uint64_t h = 0;
    for (uint32_t i = 0; i < own->configs_n; i++) {
        const struct meta_config_entry *e = &own->configs[i];
        if (is_tls_key(e->key))
            h = sl_hash64(e->value, strlen(e->value), sl_hash64(e->key, strlen(e->key), h));
    }
    return h;
}

static void report(struct net *n)
{
    struct tls_status status = tls_listeners_status(n->cfg.tls);
    struct metrics *m = reactor_metrics(n->r);
    int64_t left = status.expiry - reactor_wall_ms(n->r) / 1000;
    if (m) {
        metric_set(m, METRIC_TLS_EXPIRY, status.expiry == INT64_MAX ? 0 : (uint64_t)SL_MAX(status.expiry, 0));
        metric_set(m, METRIC_TLS_RENEWALS, status.renewed);
        metric_set(m, METRIC_TLS_RENEWALS_REJECTED, status.rejected);
        metric_set(m, METRIC_TLS_REJECTED, status.stale);
    }
    if (left / DAY_S < TLS_WARN_DAYS)
        SL_LOG_EVERY(DAY_S * 1000ull, SL_WARN, "net",
                     "a listener's certificate has to be renewed: days_left=%lld", (long long)(left / DAY_S));
}

void renew_tick(struct net *n)
{
    if (!n->cfg.tls || reactor_id(n->r) != n->cfg.placement->net_reactor[0])
        return;
    uint64_t now = reactor_now(n->r), configs = configs_hash(own_configs(n));
    uint64_t every = (uint64_t)cfg_int(n->cfg.cfg, CFG_SLUICE_TLS_RELOAD_MS) * 1000000;
    report(n);
    if (n->renew.busy || (configs == n->renew.configs && (!every || now - n->renew.last < every)))
        return;
    n->renew = (struct renew_state){.busy = true, .configs = configs, .last = now};
    submit(renewal_new(n, TLS_APPLY, NULL, true), NULL, NULL);
}

bool renew_concerns(const struct net *n, const struct meta_alter_resource *change)
{
    char name[16];
    own_name(n, name);
    if (!n->cfg.tls || change->type != META_RES_BROKER || strcmp(change->name, name) != 0)
        return false;
    for (uint32_t i = 0; i < change->entries_n; i++)
        if (is_tls_key(change->entries[i].key))
            return true;
    return false;
}

void renew_check(struct req *r, const struct meta_alter_resource *change, bool incremental,
                 void (*done)(struct req *r, const char *why))
{
    submit(renewal_new(r->net, TLS_CHECK, change, incremental), r, done);
}

void renew_now(struct req *r, void (*done)(struct req *r, const char *why))
{
    submit(renewal_new(r->net, TLS_APPLY, NULL, true), r, done);
}
