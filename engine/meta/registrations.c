// Keeps the registrations of brokers and controllers: in the controller's state, as two arrays sorted by node id, and as copies in each
// immutable metadata image. A registration is packed into one allocation with all its strings and lists, and a change replaces it
// whole. Lack of memory gives -ENOMEM or NULL, and leaves the state unchanged.
//
// The last part reads a broker's *progress*: a counter that it registers in a feature's name, to detect a disk that was rolled back
// (node/progress.c). A registration that changes nothing else needs no new image.
#include "engine/meta/meta_private.h"

#include "engine/meta/replica_needs.h"

#include <stdlib.h>

// A cursor in the allocation that is being filled. If `memory` is NULL, packing only counts the bytes.
struct packing {
    char *memory;
    size_t used;
};

static void *put(struct packing *k, const void *p, size_t n)
{
    char *at = k->memory ? k->memory + k->used : NULL;
    k->used += SL_ALIGN_UP(n, (size_t)8);
    return at && n ? memcpy(at, p, n) : at;
}

static const char *put_text(struct packing *k, const char *s)
{
    return s ? put(k, s, strlen(s) + 1) : NULL;
}

// Returns a copy of `from` whose strings and lists are in the packing's memory.
static struct meta_broker pack(struct packing *k, const struct meta_broker *from)
{
    struct meta_broker b = *from;
    struct meta_endpoint *endpoints = put(k, b.endpoints, b.endpoints_n * sizeof(*endpoints));
    struct meta_range *features = put(k, b.features, b.features_n * sizeof(*features));
    for (uint32_t i = 0; i < b.endpoints_n; i++) {
        struct meta_endpoint e = b.endpoints[i];
        e.listener = put_text(k, e.listener);
        e.host = put_text(k, e.host);
        if (endpoints)
            endpoints[i] = e;
    }
    for (uint32_t i = 0; i < b.features_n; i++) {
        const char *name = put_text(k, b.features[i].name);
        if (features)
            features[i].name = name;
    }
    b.endpoints = endpoints;
    b.features = features;
    b.dirs = put(k, b.dirs, b.dirs_n * sizeof(*b.dirs));
    b.cordoned = put(k, b.cordoned, b.cordoned_n * sizeof(*b.cordoned));
    b.rack = put_text(k, b.rack);
    return b;
}

static size_t packed_size(const struct meta_broker *b)
{
    struct packing k = {0};
    pack(&k, b);
    return k.used + 1;
}

static int set(struct broker_state **all, uint32_t *n, const struct meta_broker *b)
{
    struct packing k = {.memory = malloc(packed_size(b))};
    if (!k.memory)
        return -ENOMEM;
    struct broker_state s = {.b = pack(&k, b), .memory = k.memory}, *v = *all;
    uint32_t i = 0;
    while (i < *n && v[i].b.id < s.b.id)
        i++;
    if (i < *n && v[i].b.id == s.b.id) {
        free(v[i].memory);
        v[i] = s;
        return 0;
    }
    v = realloc(v, (*n + 1) * sizeof(*v));
    if (!v) {
        free(s.memory);
        return -ENOMEM;
    }
    memmove(&v[i + 1], &v[i], (*n - i) * sizeof(*v));
    v[i] = s;
    *all = v;
    ++*n;
    return 0;
}

int state_set_broker(struct meta *m, const struct meta_broker *b)
{
    return set(&m->brokers, &m->brokers_n, b);
}

int state_set_controller(struct meta *m, const struct meta_broker *b)
{
    return set(&m->controllers, &m->controllers_n, b);
}

static struct broker_state *find(struct broker_state *all, uint32_t n, int32_t id)
{
    for (uint32_t i = 0; i < n; i++)
        if (all[i].b.id == id)
            return &all[i];
    return NULL;
}

static void drop(struct broker_state *all, uint32_t *n, int32_t id)
{
    struct broker_state *s = find(all, *n, id);
    if (!s)
        return;
    free(s->memory);
    --*n;
    memmove(s, s + 1, (size_t)(all + *n - s) * sizeof(*s));
}

struct broker_state *state_broker(struct meta *m, int32_t id)
{
    return find(m->brokers, m->brokers_n, id);
}

void state_drop_broker(struct meta *m, int32_t id)
{
    drop(m->brokers, &m->brokers_n, id);
}

struct broker_state *state_controller(struct meta *m, int32_t id)
{
    return find(m->controllers, m->controllers_n, id);
}

void state_drop_controller(struct meta *m, int32_t id)
{
    drop(m->controllers, &m->controllers_n, id);
}

void registrations_clear(struct meta *m)
{
    while (m->brokers_n)
        free(m->brokers[--m->brokers_n].memory);
    while (m->controllers_n)
        free(m->controllers[--m->controllers_n].memory);
    free(m->brokers);
    free(m->controllers);
    m->brokers = m->controllers = NULL;
}

struct meta_broker *registrations_freeze(const struct broker_state *v, uint32_t n, struct arena *a)
{
    struct meta_broker *out = arena_array(a, n + 1, sizeof(*out));
    for (uint32_t i = 0; out && i < n; i++) {
        struct packing k = {.memory = arena_alloc(a, packed_size(&v[i].b))};
        if (!k.memory)
            return NULL;
        out[i] = pack(&k, &v[i].b);
    }
    return out;
}

// ---- progress ---------------------------------------------------------------------------------------------
int64_t meta_progress_parse(const char *name, size_t n)
{
    enum { DIGITS_MAX = 18 };
    size_t at = strlen(META_FEATURE_PROGRESS);
    int64_t value = 0;
    if (n <= at || n > at + DIGITS_MAX || memcmp(name, META_FEATURE_PROGRESS, at) != 0)
        return -1;
    for (; at < n && name[at] >= '0' && name[at] <= '9'; at++)
        value = value * 10 + (name[at] - '0');
    return at == n ? value : -1;
}

static int64_t progress_in(const struct meta_range *f)
{
    return meta_progress_parse(f->name, strlen(f->name));
}

int64_t meta_broker_progress(const struct meta_broker *b)
{
    int64_t progress = 0;
    for (uint32_t i = 0; i < b->features_n; i++)
        progress = SL_MAX(progress, progress_in(&b->features[i]));
    return progress;
}

static bool same_ids(const struct sl_uuid *a, uint32_t a_n, const struct sl_uuid *b, uint32_t b_n)
{
    return a_n == b_n && (!a_n || !memcmp(a, b, a_n * sizeof(*a)));
}

bool registration_only_progresses(const struct meta_broker *was, const struct meta_broker *is)
{
    bool same = !was->fenced && !is->fenced && was->epoch == is->epoch &&
                sl_uuid_eq(&was->incarnation, &is->incarnation) && was->shutting_down == is->shutting_down &&
                (was->rack && is->rack ? !strcmp(was->rack, is->rack) : was->rack == is->rack) &&
                same_ids(was->dirs, was->dirs_n, is->dirs, is->dirs_n) &&
                same_ids(was->cordoned, was->cordoned_n, is->cordoned, is->cordoned_n) &&
                was->cordoned_known == is->cordoned_known && was->endpoints_n == is->endpoints_n &&
                was->features_n == is->features_n;
    for (uint32_t i = 0; same && i < is->endpoints_n; i++) {
        const struct meta_endpoint *a = &was->endpoints[i], *b = &is->endpoints[i];
        same = !strcmp(a->listener, b->listener) && !strcmp(a->host, b->host) && a->port == b->port &&
               a->security_protocol == b->security_protocol;
    }
    for (uint32_t i = 0; same && i < is->features_n; i++) {
        const struct meta_range *a = &was->features[i], *b = &is->features[i];
        same = a->min == b->min && a->max == b->max &&
               (!strcmp(a->name, b->name) || (progress_in(a) >= 0 && progress_in(b) >= 0));
    }
    return same;
}
