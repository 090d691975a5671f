// What the tests of this module share: a bucket from settings, objects of known content, and a port with or without a reactor.
#ifndef SLUICE_TESTS_UNIT_BUCKET_BUCKET_TEST_H
#define SLUICE_TESTS_UNIT_BUCKET_BUCKET_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/sbuf.h"
#include "engine/bucket/backend.h"
#include "engine/io/fiber.h"
#include "engine/io/make.h"

#include <errno.h>
#include <ftw.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MIB = 1 << 20 };

static struct {
    char folder[64]; // scratch
    struct config *cfg;
    struct bucket *bucket;
    struct bucket_port *port;
    struct io *io;
    struct metrics *metrics;
    struct reactor_group *group;
    struct reactor *r; // NULL: calls block
    struct service service;
    char err[400];
} rig;
static struct bucket_why why;

#define assert_says(text, part)                                                                              \
    do {                                                                                                     \
        if (!strstr(text, part))                                                                             \
            fail_msg("no \"%s\" in \"%s\"", part, text);                                                     \
    } while (0)
#define assert_result(call, expected)                                                                        \
    do {                                                                                                     \
        int rc_ = (call);                                                                                    \
        if (rc_ != (expected))                                                                               \
            fail_msg("%s gave %d, not %s: %s", #call, rc_, #expected, why.text);                             \
    } while (0)

// Valid until the fourth call after it.
__attribute__((format(printf, 1, 2))) static inline char *text(const char *fmt, ...)
{
    static char ring[4][4096];
    static unsigned next;
    char *out = ring[next++ % 4];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(out, sizeof(ring[0]), fmt, ap);
    va_end(ap);
    return out;
}

static inline int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    return remove(path);
}

static inline void scratch_make(void)
{
    snprintf(rig.folder, sizeof(rig.folder), "/tmp/sluice-bucket-XXXXXX");
    assert_non_null(mkdtemp(rig.folder));
}

static inline void scratch_remove(void)
{
    assert_int_equal(nftw(rig.folder, remove_entry, 16, FTW_DEPTH | FTW_PHYS), 0);
}

static inline bool flush_port(struct service *s)
{
    return rig.port && bucket_port_flush(rig.port);
}

static inline void reactor_make(void)
{
    struct io_made made;
    assert_int_equal(io_make(&(struct io_config){.entries = 16}, &rig.io, 1, &made), 0);
    rig.metrics = metrics_create(1);
    rig.group = reactor_group_create(1, &rig.io, 4, rig.metrics);
    rig.r = reactor_group_get(rig.group, 0);
    rig.service = (struct service){.kind = SVC_SHARD, .name = "test", .on_flush = flush_port};
    reactor_add_service(rig.r, &rig.service);
}

static inline void reactor_remove(void)
{
    reactor_group_destroy(rig.group);
    io_destroy(rig.io);
    metrics_destroy(rig.metrics);
    rig.r = NULL;
}

static inline void store_close(void)
{
    bucket_port_destroy(rig.port);
    bucket_close(rig.bucket);
    config_free(rig.cfg);
    rig.port = NULL;
    rig.bucket = NULL;
    rig.cfg = NULL;
}

// `settings` are lines of a properties file.
static inline int store_try(const char *settings, const char *embedded)
{
    store_close();
    rig.cfg = config_new();
    int rc = config_load_text(rig.cfg, "test", settings, strlen(settings), rig.err, sizeof(rig.err));
    if (!rc)
        rc = config_finish(rig.cfg, rig.err, sizeof(rig.err));
    if (!rc)
        rc = bucket_open(rig.cfg, embedded, &rig.bucket, rig.err, sizeof(rig.err));
    if (!rc)
        rig.port = bucket_port_create(rig.bucket, rig.r);
    return rc;
}

static inline void store_open(const char *settings)
{
    if (store_try(settings, NULL))
        fail_msg("%s", rig.err);
}

struct spawned {
    void (*fn)(void *arg);
    void *arg;
    bool done;
};

static inline void run_spawned(void *arg)
{
    struct spawned *s = arg;
    s->fn(s->arg);
    s->done = true;
}

static inline void spawn(struct spawned *s, void (*fn)(void *), void *arg)
{
    *s = (struct spawned){fn, arg};
    assert_non_null(fiber_spawn(rig.r, run_spawned, s, 0));
}

// A missed wake-up makes this hang.
static inline void join(const struct spawned *s)
{
    while (!s->done)
        reactor_turn(rig.r, UINT64_C(3600) * 1000000000);
}

// In a fiber, if there is a reactor.
static inline void perform(void (*fn)(void *), void *arg)
{
    struct spawned s;
    if (!rig.r) {
        fn(arg);
        return;
    }
    spawn(&s, fn, arg);
    join(&s);
}

// ---- objects: the byte at each position is a function of it ---------------------------------------------------------------
static inline void fill(uint8_t *dst, uint64_t pos, size_t n)
{
    for (uint64_t at = pos; at < pos + n; at++)
        *dst++ = (uint8_t)(at ^ at >> 8 ^ at >> 17);
}

struct content {
    struct bucket_source source;
    uint64_t at, fails_at; // 0: it does not
};

static inline int read_content(void *arg, uint8_t *dst, size_t n)
{
    struct content *c = arg;
    SL_ASSERT(n && n <= MIB && c->at + n <= c->source.bytes);
    if (rig.r)
        fiber_yield();
    fill(dst, c->at, n);
    c->at += n;
    return c->fails_at && c->at >= c->fails_at ? -ESTALE : 0;
}

static inline void content_init(struct content *c, size_t bytes)
{
    uint8_t *all = malloc(bytes + 1);
    *c = (struct content){.source = {.bytes = bytes, .read = read_content, .arg = c}};
    fill(all, 0, bytes);
    assert_true(EVP_Digest(all, bytes, c->source.md5, NULL, EVP_md5(), NULL));
    free(all);
}

static inline int put(const char *key, size_t bytes)
{
    struct content c;
    content_init(&c, bytes);
    return bucket_put(rig.port, key, &c.source, &why);
}

// Checks the content too.
static inline int get(const char *key, uint64_t pos, size_t n)
{
    uint8_t *got = malloc(n), *expected = malloc(n);
    int rc = bucket_get(rig.port, key, pos, got, n, &why);
    fill(expected, pos, n);
    bool same = rc || !memcmp(got, expected, n);
    free(got);
    free(expected);
    assert_true(same);
    return rc;
}

static inline int note_entry(void *arg, const char *name, uint64_t bytes)
{
    return sbuf_printf(arg, "%s=%llu ", name, (unsigned long long)bytes);
}

// "name=size " for each, or the error's number.
static inline const char *listing(const char *prefix, const char *after)
{
    struct sbuf b = {0};
    int rc = bucket_list(rig.port, prefix, after, note_entry, &b, &why);
    const char *all = rc ? text("%d", rc) : text("%s", sbuf_cstr(&b));
    sbuf_free(&b);
    return all;
}

#endif
