// The object store in memory, and what can happen to a request; see tiering.h.
//
// A change lands at a time of its own, so it may do that after its sender has given up or died.
#include "tests/sim/tier/tiering_private.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/vec.h"
#include "engine/bucket/backend.h"
#include "engine/io/fiber.h"

static const uint64_t HANG_LOOK_NS = 50 * MS, LATE_NS = 1500 * MS;
enum { PAGE_MAX = 64, PUT_PIECE = 8192 };

// ---- content ----------------------------------------------------------------------------------------------------------------
uint32_t objects_seek(const struct objects *s, const char *key)
{
    uint32_t low = 0, high = s->n;
    while (low < high) {
        uint32_t mid = (low + high) / 2;
        if (strcmp(s->v[mid].key, key) < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}

bool objects_has(const struct objects *s, uint32_t i, const char *prefix)
{
    return i < s->n && !strncmp(s->v[i].key, prefix, strlen(prefix));
}

static struct object *find(const struct objects *s, const char *key)
{
    uint32_t i = objects_seek(s, key);
    return i < s->n && !strcmp(s->v[i].key, key) ? &s->v[i] : NULL;
}

void objects_insert(struct objects *s, const struct object *o)
{
    uint32_t i = objects_seek(s, o->key);
    if (!find(s, o->key)) {
        SL_ASSERT(VEC_ROOM(s->v, s->n, s->cap));
        memmove(s->v + i + 1, s->v + i, (s->n++ - i) * sizeof(*s->v));
    }
    s->v[i] = *o;
}

void objects_remove(struct objects *s, const char *key)
{
    struct object *o = find(s, key);
    if (!o)
        return;
    memmove(o, o + 1, (size_t)(s->v + --s->n - o) * sizeof(*o));
    s->removals++;
}

struct objects objects_copy(const struct objects *s)
{
    struct objects copy = {.v = calloc(s->n + 1, sizeof(*s->v)), .n = s->n, .cap = s->n + 1};
    SL_ASSERT(copy.v);
    for (uint32_t i = 0; i < s->n; i++)
        copy.v[i] = s->v[i];
    return copy;
}

// ---- a request's way --------------------------------------------------------------------------------------------------------
static bool is_unlucky(const struct access *a)
{
    return a->t->faults_percent && run_chance(a->t->r, a->t->faults_percent, 100);
}

static uint64_t latency(const struct access *a)
{
    return 1000 + sl_rand_below(a->t->r->rng, a->t->latency_ns * (is_unlucky(a) ? 10 : 1));
}

static int travel(struct access *a, struct bucket_port *p, uint64_t ns, struct bucket_why *why)
{
    fiber_sleep(ns);
    a->hanging++;
    while ((a->t->frozen || a->reach == REACH_HANGS) && !bucket_port_cancelled(p))
        fiber_sleep(HANG_LOOK_NS);
    a->hanging--;
    if (bucket_port_cancelled(p))
        return bucket_fail(why, -ECANCELED, "the request is cancelled");
    if (a->reach == REACH_FAILS || is_unlucky(a))
        return bucket_fail(why, run_chance(a->t->r, 1, 4) ? -EACCES : -EIO, "the simulated store fails");
    return 0;
}

static const struct objects *seen_by(struct access *a)
{
    static const struct objects empty;
    a->saw_other_store |= a->reach == REACH_OTHER_STORE;
    return a->reach == REACH_OTHER_STORE ? &empty : a->store;
}

// ---- changes ----------------------------------------------------------------------------------------------------------------
struct change {
    struct tiering *t;
    struct objects *store;
    int32_t node;
    struct object o;
    bool removes;
};

static void land(void *arg)
{
    struct change *c = arg;
    struct tiering *t = c->t;
    run_say(t->r, "  store: node %d %s %s", c->node, c->removes ? "deletes" : "puts",
            c->o.key + strcspn(c->o.key, "/"));
    sim_trace(t->r->w, "store", c->removes, c->o.bytes, (uint64_t)c->node);
    t->landings--;
    if (c->removes) {
        t->r->sum->objects_deleted += find(c->store, c->o.key) != NULL;
        objects_remove(c->store, c->o.key);
        ledgers_look(t);
    } else {
        t->r->sum->objects_put += c->o.kind == OBJECT_RECORDS;
        objects_insert(c->store, &c->o);
    }
    if (!strstr(c->o.key, "/writers/runs/") && !run_below(t->r, ++t->changes))
        t->moment = objects_copy(&t->store);
}

static void land_in(struct change *c, uint64_t ns)
{
    c->t->landings++;
    sim_at(c->t->r->w, ns, land, c);
}

static int send_change(struct access *a, struct bucket_port *p, const struct object *o, bool removes,
                       struct bucket_why *why)
{
    struct run *r = a->t->r;
    struct change *c = malloc(sizeof(*c));
    uint64_t ns = latency(a);
    SL_ASSERT(c);
    *c = (struct change){.t = a->t, .store = a->store, .node = a->node, .o = *o, .removes = removes};
    if (a->reach == REACH_OTHER_STORE)
        return bucket_fail(why, -EACCES, "the simulated store refuses writes");
    if (is_unlucky(a)) {
        land_in(c, run_skewed(r, ns, LATE_NS));
        if (run_chance(r, 1, 2))
            return bucket_fail(why, -EIO, "the simulated store's response is lost");
    }
    land_in(c, ns);
    // Twice: the node's clock may run fast.
    return travel(a, p, 2 * ns, why);
}

static int put(void *access, struct bucket_port *p, const char *key, const struct bucket_source *source,
               struct bucket_why *why)
{
    struct access *a = access;
    uint8_t md5[BUCKET_MD5_SIZE], *data = malloc(source->bytes + 1);
    struct object o = {.key = strdup(key), .data = data, .bytes = source->bytes};
    int rc = 0;
    SL_ASSERT(data && o.key);
    ledgers_look(a->t); // its log may be closed before it is through
    for (uint64_t at = 0, n; at < o.bytes && !rc; at += n) {
        n = SL_MIN(o.bytes - at, (uint64_t)PUT_PIECE);
        rc = source->read(source->arg, data + at, n);
        rc = rc ? bucket_fail(why, rc, "the source failed") : travel(a, p, latency(a), why);
    }
    if (!rc && !o.bytes)
        rc = travel(a, p, latency(a), why);
    if (rc)
        return rc;
    bucket_md5_of(data, o.bytes, md5);
    if (o.bytes && memcmp(md5, source->md5, sizeof(md5)) != 0)
        return bucket_fail(why, -EIO, "the MD5 is wrong");
    const struct object *was = find(a->store, key);
    if (was && was->kind != OBJECT_RUN && (was->bytes != o.bytes || memcmp(was->data, data, o.bytes) != 0))
        run_fail(a->t->r, "node %d gives %s another content", a->node, key);
    ledgers_check_put(a->t, &o);
    if (o.kind == OBJECT_RUN && a->t->refuses_runs)
        return bucket_fail(why, -EACCES, "the simulated store refuses the object");
    return send_change(a, p, &o, false, why);
}

static int remove_key(void *access, struct bucket_port *p, const char *key, struct bucket_why *why)
{
    int rc = travel(access, p, latency(access), why);
    if (!rc && ((struct access *)access)->t->refuses_deletions)
        rc = bucket_fail(why, -EACCES, "the simulated store refuses deletions");
    return rc ? rc : send_change(access, p, &(struct object){.key = strdup(key)}, true, why);
}

// ---- reads ------------------------------------------------------------------------------------------------------------------
static int get(void *access, struct bucket_port *p, const char *key, uint64_t pos, void *dst, size_t n,
               struct bucket_why *why)
{
    struct access *a = access;
    struct run *r = a->t->r;
    int rc = travel(a, p, latency(a), why);
    const struct object *o = find(seen_by(a), key);
    if (!rc && a->reach == REACH_NO_READS)
        rc = bucket_fail(why, -EACCES, "the simulated store refuses reads");
    if (rc || !o)
        return rc ? rc : bucket_fail(why, -ENOENT, "there is no such object");
    if (pos + n > o->bytes)
        run_fail(r, "node %d reads beyond the end of %s", a->node, key);
    memcpy(dst, o->data + pos, n);
    if (is_unlucky(a))
        ((uint8_t *)dst)[run_below(r, (uint32_t)n)] ^= (uint8_t)(1u << run_below(r, 8));
    r->sum->objects_read++;
    return travel(a, p, latency(a), why);
}

// Each page shows the store at one moment.
static int list(void *access, struct bucket_port *p, const char *prefix, const char *after, bucket_list_fn fn,
                void *arg, struct bucket_why *why)
{
    struct access *a = access;
    char last[BUCKET_KEY_MAX + 1];
    snprintf(last, sizeof(last), "%s%s", prefix, after);
    for (bool more = true; more;) {
        struct {
            const char *key;
            uint64_t bytes;
        } page[PAGE_MAX];
        int rc = travel(a, p, latency(a), why);
        const struct objects *s = seen_by(a);
        uint32_t n = 0, i = objects_seek(s, last) + (find(s, last) != NULL);
        for (; n < SL_MIN(a->t->page, (uint32_t)PAGE_MAX) && objects_has(s, i, prefix); n++, i++) {
            page[n].key = s->v[i].key;
            page[n].bytes = s->v[i].bytes;
        }
        more = objects_has(s, i, prefix);
        if (!rc)
            fiber_sleep(latency(a));
        for (i = 0; i < n && !rc; i++)
            rc = fn(arg, page[i].key + strlen(prefix), page[i].bytes);
        if (rc)
            return SL_MIN(rc, 0);
        if (n)
            snprintf(last, sizeof(last), "%s", page[n - 1].key);
    }
    return 0;
}

void objects_open(struct access *a)
{
    static const struct bucket_ops OPS = {.get = get, .put = put, .list = list, .remove = remove_key};
    a->bucket = bucket_from_ops("sim://store", &OPS, a);
    SL_ASSERT(a->bucket);
}
