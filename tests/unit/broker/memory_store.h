// A remote store in memory that never fails. Each request takes a few milliseconds.
#ifndef SLUICE_TESTS_UNIT_BROKER_MEMORY_STORE_H
#define SLUICE_TESTS_UNIT_BROKER_MEMORY_STORE_H

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/bucket/backend.h"
#include "engine/io/fiber.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { STORED_PIECE = 8192 };

struct stored {
    struct stored *next; // in the order of the keys
    char key[BUCKET_KEY_MAX + 1];
    uint64_t bytes;
    uint8_t data[];
};

// The link to the first object at or after `key`.
static inline struct stored **stored_seek(void *store, const char *key)
{
    struct stored **at = store;
    while (*at && strcmp((*at)->key, key) < 0)
        at = &(*at)->next;
    return at;
}

static inline void stored_unlink(struct stored **at)
{
    struct stored *o = *at;
    *at = o->next;
    free(o);
}

static inline int stored_remove(void *store, struct bucket_port *p, const char *key, struct bucket_why *why)
{
    fiber_sleep(5 * MS);
    struct stored **at = stored_seek(store, key);
    if (*at && !strcmp((*at)->key, key))
        stored_unlink(at);
    return 0;
}

static inline int stored_put(void *store, struct bucket_port *p, const char *key,
                             const struct bucket_source *source, struct bucket_why *why)
{
    struct stored *o = must_calloc(1, sizeof(*o) + source->bytes);
    o->bytes = source->bytes;
    (void)snprintf(o->key, sizeof(o->key), "%s", key);
    int rc = 0;
    for (uint64_t at = 0; at < o->bytes && !rc; at += STORED_PIECE)
        rc = source->read(source->arg, o->data + at, SL_MIN(o->bytes - at, (uint64_t)STORED_PIECE));
    if (rc) {
        free(o);
        return bucket_fail(why, rc, "the source failed");
    }
    (void)stored_remove(store, p, key, why);
    struct stored **at = stored_seek(store, key);
    o->next = *at;
    *at = o;
    return 0;
}

static inline int stored_get(void *store, struct bucket_port *p, const char *key, uint64_t pos, void *dst,
                             size_t n, struct bucket_why *why)
{
    fiber_sleep(5 * MS);
    const struct stored *o = *stored_seek(store, key);
    if (!o || strcmp(o->key, key) != 0)
        return bucket_fail(why, -ENOENT, "there is no such object");
    SL_ASSERT(pos + n <= o->bytes);
    memcpy(dst, o->data + pos, n);
    return 0;
}

static inline int stored_list(void *store, struct bucket_port *p, const char *prefix, const char *after,
                              bucket_list_fn fn, void *arg, struct bucket_why *why)
{
    char last[BUCKET_KEY_MAX + 1];
    int rc = 0;
    (void)snprintf(last, sizeof(last), "%s%s", prefix, after);
    fiber_sleep(5 * MS);
    while (!rc) { // `fn` may change the store
        const struct stored *o = *stored_seek(store, last);
        o = o && !strcmp(o->key, last) ? o->next : o;
        if (!o || strncmp(o->key, prefix, strlen(prefix)) != 0)
            break;
        memcpy(last, o->key, sizeof(last));
        rc = fn(arg, last + strlen(prefix), o->bytes);
    }
    return SL_MIN(rc, 0);
}

static inline void stored_close(void *store)
{
    while (*(struct stored **)store)
        stored_unlink(store);
    free(store);
}

// It begins empty, and bucket_close frees it.
static inline struct bucket *memory_store_open(void)
{
    static const struct bucket_ops OPS = {.get = stored_get,
                                          .put = stored_put,
                                          .list = stored_list,
                                          .remove = stored_remove,
                                          .close = stored_close};
    return bucket_from_ops("memory://store", &OPS, must_calloc(1, sizeof(struct stored *)));
}

#endif
