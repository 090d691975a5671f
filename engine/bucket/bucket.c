// This file has the ports and what is the same for every store: argument checks, cancellation and metrics.
#include "engine/bucket/workers_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool bucket_key_ok(const char *key, size_t n)
{
    size_t part = 0;
    for (size_t i = 0; i <= n && n < BUCKET_KEY_MAX; i++) {
        char c = (char)(i < n ? key[i] : '/');
        if (c == '/' && i - part <= 2 && !strncmp(key + part, "..", i - part))
            return false;
        if (c == '/')
            part = i + 1;
        else if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') && c != '.' &&
                 c != '_' && c != '-')
            return false;
    }
    return n < BUCKET_KEY_MAX;
}

struct bucket *bucket_from_ops(const char *name, const struct bucket_ops *ops, void *store)
{
    struct bucket *b = calloc(1, sizeof(*b) + strlen(name) + 1);
    if (!b)
        return NULL;
    b->ops = ops;
    b->store = store;
    memcpy(b->name, name, strlen(name) + 1);
    return b;
}

void bucket_close(struct bucket *b)
{
    if (b && b->ops->close)
        b->ops->close(b->store);
    free(b);
}

const char *bucket_name(const struct bucket *b)
{
    return b->name;
}

// ---- ports --------------------------------------------------------------------------------------------------------------
struct bucket_port *bucket_port_create(struct bucket *b, struct reactor *r)
{
    struct bucket_port *p = calloc(1, sizeof(*p));
    if (!p)
        return NULL;
    p->bucket = b;
    p->r = r;
    list_init(&p->jobs);
    list_init(&p->news);
    return p;
}

void bucket_port_destroy(struct bucket_port *p)
{
    if (!p)
        return;
    SL_ASSERT(list_empty(&p->jobs));
    while (p->ringing)
        usleep(100);
    free(p);
}

bool bucket_port_flush(struct bucket_port *p)
{
    return p->has_news && workers_flush(p->bucket->workers, p);
}

void bucket_port_cancel(struct bucket_port *p)
{
    if (!atomic_exchange(&p->cancelled, true) && p->bucket->ops->cancel)
        p->bucket->ops->cancel(p->bucket->store, p);
}

bool bucket_port_cancelled(const struct bucket_port *p)
{
    return p->cancelled;
}

void port_count(struct bucket_port *p, enum metric_id id, uint64_t n)
{
    if (p->r)
        reactor_count(p->r, id, n);
}

// ---- requests -----------------------------------------------------------------------------------------------------------
static int cancelled(struct bucket_why *why)
{
    return bucket_fail(why, -ECANCELED, "the request was cancelled");
}

static int admit(struct bucket_port *p, const char *key, bool valid, bool writes, struct bucket_why *why)
{
    why->text[0] = 0;
    if (p->cancelled)
        return cancelled(why);
    if (!valid)
        return bucket_fail(
            why, -EACCES,
            "'%.200s' is not an object key: at most %d letters, digits and \"._-/\" are allowed", key,
            BUCKET_KEY_MAX - 1);
    if (writes && p->bucket->read_only)
        return bucket_fail(why, -EACCES, "sluice.tier.read.only=true forbids changes to %s", p->bucket->name);
    return 0;
}

// `callers`: what a callback of the caller returned, which is no failure of the store.
static int conclude(struct bucket_port *p, int rc, int callers, enum metric_id requests,
                    enum metric_id errors, struct bucket_why *why)
{
    port_count(p, requests, 1);
    if (rc == -ECANCELED)
        return cancelled(why);
    if (rc && rc == callers)
        return why->text[0] ? rc : bucket_fail(why, rc, "the request was given up: %s", strerror(-rc));
    port_count(p, errors, rc != 0);
    return rc;
}

int bucket_get(struct bucket_port *p, const char *key, uint64_t pos, void *dst, size_t n,
               struct bucket_why *why)
{
    struct bucket *b = p->bucket;
    int rc = admit(p, key, bucket_key_ok(key, strlen(key)), false, why);
    SL_ASSERT(n > 0);
    if (rc)
        return rc;
    if (pos > INT64_MAX || n > INT64_MAX - pos)
        return bucket_fail(why, -ERANGE, "the object %s is shorter than the requested range", key);
    rc = b->ops->get(b->store, p, key, pos, dst, n, why);
    port_count(p, METRIC_TIER_DOWNLOADED, rc ? 0 : n);
    return conclude(p, rc, 0, METRIC_TIER_REQUESTS_GET, METRIC_TIER_ERRORS_GET, why);
}

struct watched_source {
    const struct bucket_source *source;
    int rc;
};

static int read_source(void *arg, uint8_t *dst, size_t n)
{
    struct watched_source *w = arg;
    return w->rc = w->source->read(w->source->arg, dst, n);
}

int bucket_put(struct bucket_port *p, const char *key, const struct bucket_source *source,
               struct bucket_why *why)
{
    struct bucket *b = p->bucket;
    struct watched_source watched = {source, 0};
    struct bucket_source s = *source;
    int rc = admit(p, key, bucket_key_ok(key, strlen(key)), true, why);
    if (rc)
        return rc;
    s.read = read_source;
    s.arg = &watched;
    rc = b->ops->put(b->store, p, key, &s, why);
    port_count(p, METRIC_TIER_UPLOADED, rc ? 0 : s.bytes);
    return conclude(p, rc, watched.rc, METRIC_TIER_REQUESTS_PUT, METRIC_TIER_ERRORS_PUT, why);
}

int bucket_put_empty(struct bucket_port *p, const char *key, struct bucket_why *why)
{
    struct bucket_source nothing = {0};
    bucket_md5_of("", 0, nothing.md5);
    return bucket_put(p, key, &nothing, why);
}

struct watched_listing {
    struct bucket_port *port;
    bucket_list_fn fn;
    void *arg;
    int rc;
};

static int show_entry(void *arg, const char *name, uint64_t bytes)
{
    struct watched_listing *w = arg;
    return w->rc = w->port->cancelled ? -ECANCELED : w->fn(w->arg, name, bytes);
}

int bucket_list(struct bucket_port *p, const char *prefix, const char *after, bucket_list_fn fn, void *arg,
                struct bucket_why *why)
{
    struct bucket *b = p->bucket;
    struct watched_listing watched = {p, fn, arg, 0};
    size_t n = strlen(prefix);
    bool valid = !n || (prefix[n - 1] == '/' && bucket_key_ok(prefix, n - 1));
    int rc = admit(p, prefix, valid && n + strlen(after) < BUCKET_KEY_MAX, false, why);
    if (rc)
        return rc;
    rc = b->ops->list(b->store, p, prefix, after, show_entry, &watched, why);
    return conclude(p, SL_MIN(rc, 0), watched.rc, METRIC_TIER_REQUESTS_LIST, METRIC_TIER_ERRORS_LIST, why);
}

int bucket_delete(struct bucket_port *p, const char *key, struct bucket_why *why)
{
    struct bucket *b = p->bucket;
    int rc = admit(p, key, bucket_key_ok(key, strlen(key)), true, why);
    if (rc)
        return rc;
    rc = b->ops->remove(b->store, p, key, why);
    return conclude(p, rc, 0, METRIC_TIER_REQUESTS_DELETE, METRIC_TIER_ERRORS_DELETE, why);
}
